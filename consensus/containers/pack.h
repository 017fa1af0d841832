// Packs an object by storing only the bytes in which it differs from the previous one.
//
// Objects of one table are much alike: the high bytes of their numbers and times, the beginnings of
// their names, and unused fields are equal. So a packed object usually has a third of its size. This
// takes a few nanoseconds for 64 bytes. A general compressor takes ten times as long, which a
// polling thread can't afford.
//
// Format: one mask byte for each 8 bytes of the object, then for each set bit the XOR of the two
// objects' bytes. Object sizes are multiples of 8.
#ifndef CONCLAVE_CONTAINERS_PACK_H
#define CONCLAVE_CONTAINERS_PACK_H

#include <stdint.h>

// Both functions may access this many bytes of `packed`, even if they return less.
#define PACK_BYTES_MAX(object_bytes) ((object_bytes) + (object_bytes) / 8)

// Both return the number of packed bytes. `object` and `previous` may be the same.
uint32_t pack_object(uint8_t *packed, const void *object, const void *previous, uint32_t bytes);
uint32_t unpack_object(const uint8_t *packed, void *object, const void *previous, uint32_t bytes);

#endif
