// Names, values and ranges of names. None of these structs owns its bytes.
// This folder has what all parts of the gateway use: these types, tables.h and metrics.h.
#ifndef CONCLAVE_GATEWAY_BYTES_H
#define CONCLAVE_GATEWAY_BYTES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct bytes {
    const uint8_t *data;
    size_t length;
};

struct range { // from `from` up to, but not including, `to`. An empty `to` means no end
    struct bytes from, to;
};

// Like memcmp(), for numbers.
#define ORDER_OF(a, b) (((a) > (b)) - ((a) < (b)))

static inline struct bytes bytes_of_text(const char *text) {
    return (struct bytes){(const uint8_t *)text, strlen(text)};
}

static inline struct bytes bytes_head(struct bytes bytes, size_t most) {
    return (struct bytes){bytes.data, bytes.length < most ? bytes.length : most};
}

static inline struct bytes bytes_after(struct bytes bytes, size_t skipped) {
    return (struct bytes){skipped > 0 ? bytes.data + skipped : bytes.data, bytes.length - skipped};
}

static inline int bytes_compare(struct bytes a, struct bytes b) {
    size_t shorter = bytes_head(a, b.length).length;
    int order = shorter > 0 ? memcmp(a.data, b.data, shorter) : 0;
    return order != 0 ? order : ORDER_OF(a.length, b.length);
}

static inline bool bytes_equal(struct bytes a, struct bytes b) {
    return a.length == b.length && bytes_compare(a, b) == 0;
}

static inline bool bytes_begin_with(struct bytes bytes, struct bytes prefix) {
    return bytes_equal(bytes_head(bytes, prefix.length), prefix);
}

static inline size_t bytes_count_shared(struct bytes a, struct bytes b) { // at their beginning
    size_t count = 0;
    while (count < a.length && count < b.length && a.data[count] == b.data[count]) count++;
    return count;
}

static inline bool range_ends_after(struct range range, struct bytes name) {
    return range.to.length == 0 || bytes_compare(name, range.to) < 0;
}

static inline bool range_contains(struct range range, struct bytes name) {
    return bytes_compare(range.from, name) <= 0 && range_ends_after(range, name);
}

static inline bool range_is_empty(struct range range) {
    return !range_ends_after(range, range.from);
}

// Does the range contain only the name `from`?
static inline bool range_is_one_name(struct range range) {
    return range.to.length == range.from.length + 1 && range.to.data[range.from.length] == 0 &&
           bytes_begin_with(range.to, range.from);
}

// All names with this prefix. `end` needs prefix.length bytes.
static inline struct range range_of_prefix(struct bytes prefix, uint8_t *end) {
    size_t length = prefix.length;
    while (length > 0 && prefix.data[length - 1] == 0xff) length--;
    if (length > 0) {
        memcpy(end, prefix.data, length);
        end[length - 1]++;
    }
    return (struct range){prefix, {end, length}};
}

#endif
