// Memory that core dumps leave out. See undumped.h.
#include "undumped.h"

#include <string.h>
#include <sys/mman.h>

// More than OpenSSL needs to read a key or to sign with it.
#define TRACES_BYTES (16u << 10)

void *undumped_alloc(size_t bytes) {
    void *pages = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (pages == MAP_FAILED) return NULL;
    (void)madvise(pages, bytes, MADV_DONTDUMP);
    return pages;
}

void undumped_free(void *pages, size_t bytes) {
    if (pages != NULL) (void)munmap(pages, bytes);
}

// libc chooses its registers by the length, and the compiler must not copy in its place.
[[gnu::noinline]] void undumped_wipe_traces(void) {
    static void *(*const volatile copy)(void *, const void *, size_t) = memcpy;
    char stack[TRACES_BYTES];
    explicit_bzero(stack, sizeof stack);
    for (size_t bytes = 16; bytes <= 2048; bytes *= 2) copy(stack, stack + sizeof stack / 2, bytes);
}
