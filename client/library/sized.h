// The field `size` of the structs that callers fill in: see "Structs" in conclave.h.
//
// All fields that exist today are in the first version with a size. A later field must be read only if
// `size` includes it, and its struct must not end with padding.
#ifndef CONCLAVE_CLIENT_SIZED_H
#define CONCLAVE_CLIENT_SIZED_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define SIZED_BYTES_MAX 4096u
#define SIZED_REFUSAL                                                                              \
    "The field `size` of the options is wrong, or the options have fields that this version of "   \
    "the library does not know."

static inline bool sized_fits(const void *given, size_t size, size_t known) {
    if (size == 0 || size == known) return true;
    if (size < known || size > SIZED_BYTES_MAX) return false;
    for (size_t at = known; at < size; at++)
        if (((const char *)given)[at] != 0) return false;
    return true;
}
#define SIZED_FITS(given) sized_fits(given, (given)->size, sizeof *(given))

// Turns a struct of the time before `size` into today's, which is valid until the end of the block.
#define SIZED_COPY(type, old)                                                                      \
    ((struct type *)memcpy(&(struct type){0}, old, offsetof(struct type, size)))
// Defines a function with the symbol `name`, which the headers no longer use.
#define UNSIZED(result, name, ...)                                                                 \
    result unsized_##name(__VA_ARGS__) __asm__(#name);                                             \
    result unsized_##name(__VA_ARGS__)

#endif
