// A buffer that grows and is reused. Its owner frees `data`.
#ifndef CONCLAVE_LOAD_BYTES_H
#define CONCLAVE_LOAD_BYTES_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

struct bytes { // all zeros: empty
    uint8_t *data;
    uint32_t length, capacity;
};

static inline void bytes_append(struct bytes *bytes, const void *data, uint32_t length) {
    if (bytes->length + length > bytes->capacity) {
        bytes->capacity = 2 * (bytes->length + length);
        bytes->data = realloc(bytes->data, bytes->capacity);
        if (bytes->data == NULL) abort();
    }
    if (length > 0) memcpy(bytes->data + bytes->length, data, length);
    bytes->length += length;
}

static inline void bytes_drop_front(struct bytes *bytes, uint32_t length) {
    bytes->length -= length;
    if (bytes->length > 0) memmove(bytes->data, bytes->data + length, bytes->length);
}

#endif
