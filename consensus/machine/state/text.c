// Storage of names and values. Values and the ends of long names are lists of pieces, which come
// from one pool. Callers check that there are enough pieces before they change anything, so storing
// can't fail.
#include "machine/format/hash.h"
#include "machine/state/state.h"

static const struct piece *piece_at(const struct machine *m, uint32_t slot) {
    return pool_at(&m->pools[TABLE_PIECE], slot);
}

uint32_t text_store(struct machine *m, const void *bytes, uint32_t length) {
    uint32_t first = 0, *link = &first;
    for (uint32_t done = 0; done < length; done += PIECE_BYTES) {
        uint32_t slot = pool_take(&m->pools[TABLE_PIECE]);
        assert(slot != 0 && "the caller has checked that there is room");
        struct piece *piece = pool_at(&m->pools[TABLE_PIECE], slot);
        *piece = (struct piece){0};
        memcpy(piece->bytes, (const uint8_t *)bytes + done, min_u32(length - done, PIECE_BYTES));
        *link = slot;
        link = &piece->next;
    }
    return first;
}

void text_free_chain(struct machine *m, uint32_t first) {
    while (first != 0) {
        uint32_t next = piece_at(m, first)->next;
        pool_free(&m->pools[TABLE_PIECE], first);
        first = next;
    }
}

uint32_t text_replace(struct machine *m, uint32_t first, const void *bytes, uint32_t length) {
    uint32_t *link = &first, done = 0;
    for (; done < length && *link != 0; done += PIECE_BYTES) {
        struct piece *piece = pool_edit(&m->pools[TABLE_PIECE], *link);
        memcpy(piece->bytes, (const uint8_t *)bytes + done, min_u32(length - done, PIECE_BYTES));
        link = &piece->next;
    }
    text_free(m, *link);
    *link = done < length ? text_store(m, (const uint8_t *)bytes + done, length - done) : 0;
    return first;
}

bool text_equals(const struct machine *m, uint32_t first, const void *bytes, uint32_t length) {
    for (uint32_t done = 0; done < length; done += PIECE_BYTES) {
        const struct piece *piece = piece_at(m, first);
        if (memcmp(piece->bytes, (const uint8_t *)bytes + done,
                   min_u32(length - done, PIECE_BYTES)))
            return false;
        first = piece->next;
    }
    return true;
}

void text_copy(const struct machine *m, uint32_t first, void *out, uint32_t length) {
    for (uint32_t done = 0; done < length; done += PIECE_BYTES) {
        const struct piece *piece = piece_at(m, first);
        memcpy((uint8_t *)out + done, piece->bytes, min_u32(length - done, PIECE_BYTES));
        first = piece->next;
    }
}

void text_digits(uint64_t number, uint8_t out[WIRE_SEQUENTIAL_DIGITS]) {
    for (uint32_t i = WIRE_SEQUENTIAL_DIGITS; i > 0; i--, number /= 10)
        out[i - 1] = (uint8_t)('0' + number % 10);
}

uint32_t text_number(int64_t number, uint8_t out[TEXT_NUMBER_MAX]) {
    uint8_t digits[WIRE_SEQUENTIAL_DIGITS];
    uint32_t skip = 0, sign = number < 0;
    text_digits(sign ? 0 - (uint64_t)number : (uint64_t)number, digits);
    while (skip < sizeof digits - 1 && digits[skip] == '0') skip++;
    out[0] = '-';
    memcpy(out + sign, digits + skip, sizeof digits - skip);
    return sign + (uint32_t)sizeof digits - skip;
}

// Does not check the digits one by one. If the text is not a number, the result is written as a
// different text.
bool text_read_number(const struct machine *m, uint32_t first, uint32_t length, int64_t *number) {
    uint8_t text[TEXT_NUMBER_MAX], again[TEXT_NUMBER_MAX];
    uint64_t value = 0;
    if (length == 0 || length > sizeof text) return false;
    text_copy(m, first, text, length);
    bool minus = text[0] == '-';
    for (uint32_t i = minus; i < length; i++) value = value * 10 + text[i] - '0';
    *number = (int64_t)(minus ? 0 - value : value);
    return text_number(*number, again) == length && memcmp(text, again, length) == 0;
}

// ---------------------------------------------------------------- names

uint64_t label_hash(uint8_t space, const void *name, uint32_t length) {
    return hash_bytes(space, name, length);
}

void label_store(struct machine *m, struct label *label, uint64_t hash, uint8_t space,
                 const void *name, uint32_t length) {
    uint32_t here = label_here(length);
    label->hash = (uint32_t)hash;
    label->space = space;
    label->length = (uint8_t)length;
    memcpy(label->bytes, name, here);
    if (length > here) label->more = text_store(m, (const uint8_t *)name + here, length - here);
}

void label_copy(const struct machine *m, const struct label *label, uint8_t out[WIRE_NAME_MAX]) {
    uint32_t here = label_here(label->length);
    memcpy(out, label->bytes, here);
    if (label->more != 0) text_copy(m, label->more, out + here, label->length - here);
}
