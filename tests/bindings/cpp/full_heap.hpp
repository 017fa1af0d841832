// Lets `new` fail in all threads. A program includes this once.
#ifndef CONCLAVE_TESTS_FULL_HEAP_HPP
#define CONCLAVE_TESTS_FULL_HEAP_HPP

#include <atomic>
#include <cstdlib>
#include <new>

inline std::atomic<bool> is_heap_full;
inline std::atomic<int> refused_allocations;

#ifdef __cpp_exceptions
// NOLINTBEGIN(misc-definitions-in-headers)
void *operator new(std::size_t bytes) {
    if (void *memory = is_heap_full ? nullptr : std::malloc(bytes ? bytes : 1)) return memory;
    refused_allocations++;
    throw std::bad_alloc();
}
void *operator new(std::size_t bytes, const std::nothrow_t &) noexcept {
    return is_heap_full ? nullptr : std::malloc(bytes ? bytes : 1);
}
void operator delete(void *memory) noexcept {
    std::free(memory);
}
void operator delete(void *memory, std::size_t) noexcept {
    std::free(memory);
}
// NOLINTEND(misc-definitions-in-headers)
#endif

#endif
