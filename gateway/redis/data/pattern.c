// See pattern.h.
#include "pattern.h"

#include <glib.h>

static uint8_t take(struct bytes *pattern) {
    uint8_t c = pattern->data[0];
    *pattern = bytes_after(*pattern, 1);
    return c;
}

// From after the [ to the ], or to the end of the pattern.
static bool take_class(struct bytes *pattern, uint8_t c) {
    bool is_negated = pattern->length > 0 && pattern->data[0] == '^', has_it = false;
    *pattern = bytes_after(*pattern, is_negated);
    while (pattern->length > 0) {
        uint8_t first = take(pattern), last = first;
        if (first == ']') break;
        if (first == '\\' && pattern->length > 0) {
            first = last = take(pattern);
        } else if (pattern->length >= 2 && pattern->data[0] == '-') {
            (void)take(pattern);
            last = take(pattern);
        }
        has_it |= c >= MIN(first, last) && c <= MAX(first, last);
    }
    return has_it != is_negated;
}

// Takes the element that stands for one byte.
static bool take_element(struct bytes *pattern, uint8_t c) {
    uint8_t first = take(pattern);
    if (first == '[') return take_class(pattern, c);
    if (first == '\\' && pattern->length > 0) return take(pattern) == c;
    return first == '?' || first == c;
}

// After a mismatch, only the last star needs to take more.
bool pattern_matches(struct bytes pattern, struct bytes text) {
    struct bytes after_star = {0};
    size_t star_end = SIZE_MAX;
    for (size_t at = 0; at < text.length;) {
        if (pattern.length > 0 && pattern.data[0] == '*') {
            after_star = pattern = bytes_after(pattern, 1);
            star_end = at;
            if (pattern.length == 0) return true;
        } else if (pattern.length > 0 && take_element(&pattern, text.data[at])) {
            at++;
        } else if (star_end != SIZE_MAX) {
            pattern = after_star;
            at = ++star_end;
        } else {
            return false;
        }
    }
    while (pattern.length > 0 && pattern.data[0] == '*') (void)take(&pattern);
    return pattern.length == 0;
}

struct bytes pattern_prefix(struct bytes pattern) {
    size_t length = 0;
    while (length < pattern.length && strchr("*?[\\", pattern.data[length]) == NULL) length++;
    return bytes_head(pattern, length);
}
