// The field `size` of the structs that callers fill in: see "Structs" in docs/reference/c.md.
//
// A struct must not end with padding. When a struct grows, its functions get new symbols, and the
// released ones must convert the shorter form.
#ifndef CONCLAVE_CLIENT_SIZED_H
#define CONCLAVE_CLIENT_SIZED_H

#include <conclave.h>
#include <stddef.h>

#define SIZED_BYTES_MAX 4096u
#define SIZED_REFUSAL                                                                              \
    "The field `size` of the options is wrong, or the options have fields that this version of "   \
    "the library does not know."

// Can we use the caller's struct of `size` bytes? Beyond the `known` bytes, it must be zero.
static inline bool sized_fits(const void *given, size_t size, size_t known) {
    if (size == 0 || size == known) return true;
    if (size < known || size > SIZED_BYTES_MAX) return false;
    for (size_t at = known; at < size; at++)
        if (((const char *)given)[at] != 0) return false;
    return true;
}
#define SIZED_FITS(given) sized_fits(given, (given)->size, sizeof *(given))

#endif
