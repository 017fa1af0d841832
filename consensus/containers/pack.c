// See pack.h. One byte shuffle moves the differing bytes of a word together, or apart again.
#include "containers/pack.h"

#include <string.h>

// For each of the 256 masks, the order of bytes that shuffle() needs.
#define RANK(mask, i)     __builtin_popcount((mask) & ((1u << (i)) - 1))
#define TOGETHER(mask, i) ((uint64_t)((mask) >> (i)&1 ? (i) : 0) << 8 * RANK(mask, i))
#define APART(mask, i)    ((uint64_t)((mask) >> (i)&1 ? RANK(mask, i) : 0x80) << 8 * (i))
#define ORDER(f, m)       (f(m, 0) | f(m, 1) | f(m, 2) | f(m, 3) | f(m, 4) | f(m, 5) | f(m, 6) | f(m, 7))
#define ORDERS_4(f, m)    ORDER(f, m), ORDER(f, m + 1), ORDER(f, m + 2), ORDER(f, m + 3)
#define ORDERS_16(f, m)   ORDERS_4(f, m), ORDERS_4(f, m + 4), ORDERS_4(f, m + 8), ORDERS_4(f, m + 12)
#define ORDERS_64(f, m)                                                                            \
    ORDERS_16(f, m), ORDERS_16(f, m + 16), ORDERS_16(f, m + 32), ORDERS_16(f, m + 48)
#define ORDERS(f) ORDERS_64(f, 0), ORDERS_64(f, 64), ORDERS_64(f, 128), ORDERS_64(f, 192)
static const uint64_t together[256] = {ORDERS(TOGETHER)};
static const uint64_t apart[256] = {ORDERS(APART)};

// One word in the low half of a vector register.
typedef uint64_t word __attribute__((vector_size(16)));
typedef char word_bytes __attribute__((vector_size(16)));

static word load(const void *from, size_t number) {
    uint64_t value;
    memcpy(&value, (const uint8_t *)from + number * sizeof value, sizeof value);
    return (word){value};
}

static void store(void *to, size_t number, word from) {
    uint64_t value = from[0];
    memcpy((uint8_t *)to + number * sizeof value, &value, sizeof value);
}

// Byte i of the result is byte order[i] of the value, or 0 if order[i] is 0x80.
static word shuffle(word value, word order) {
#ifdef __SSSE3__
    return (word)__builtin_ia32_pshufb128((word_bytes)value, (word_bytes)order);
#else
    word_bytes result = {0}, from = (word_bytes)order;
    for (int i = 0; i < 8; i++) result[i] = from[i] & 0x80 ? 0 : ((word_bytes)value)[from[i] & 7];
    return (word)result;
#endif
}

// Bit i: byte i is not 0.
static uint8_t nonzero_bytes(word value) {
    word_bytes zero = (word_bytes)((word_bytes)value == 0);
#ifdef __SSSE3__
    return (uint8_t)~__builtin_ia32_pmovmskb128(zero);
#else
    return (uint8_t)((~((word)zero)[0] & 0x8040201008040201ull) * 0x0101010101010101ull >> 56);
#endif
}

uint32_t pack_object(uint8_t *packed, const void *object, const void *previous, uint32_t bytes) {
    size_t words = bytes / 8, length = words;
    for (size_t i = 0; i < words; i++) {
        word difference = load(object, i) ^ load(previous, i);
        uint8_t mask = packed[i] = nonzero_bytes(difference);
        store(packed + length, 0, shuffle(difference, load(together, mask)));
        length += (size_t)__builtin_popcount(mask);
    }
    return (uint32_t)length;
}

uint32_t unpack_object(const uint8_t *packed, void *object, const void *previous, uint32_t bytes) {
    size_t words = bytes / 8, length = words;
    for (size_t i = 0; i < words; i++) {
        uint8_t mask = packed[i];
        store(object, i, shuffle(load(packed + length, 0), load(apart, mask)) ^ load(previous, i));
        length += (size_t)__builtin_popcount(mask);
    }
    return (uint32_t)length;
}
