// Keeps keys out of the core dumps of a program that uses the library. Conclave's own programs make
// no dumps when they have keys, but those of another program are not ours to turn off.
#ifndef CONCLAVE_SECURITY_UNDUMPED_H
#define CONCLAVE_SECURITY_UNDUMPED_H

#include <stddef.h>

// Returns zeroed pages that core dumps leave out, or NULL with errno.
void *undumped_alloc(size_t bytes);
void undumped_free(void *pages, size_t bytes); // `pages` may be NULL

// Overwrites what the functions that the caller has called may have left of a key: their part of
// the stack, and the vector registers in which memcpy() has moved it.
void undumped_wipe_traces(void);

#endif
