// CRC32C for libconclave, which needs no other library and can therefore be linked statically.
#include <stdint.h>
#include <string.h>

#include "crc.h"

#if defined(__SSE4_2__)
#include <nmmintrin.h>
#define ADD_WORD(crc, word) (uint32_t) _mm_crc32_u64(crc, word)
#define ADD_BYTE            _mm_crc32_u8
#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>
#define ADD_WORD __crc32cd
#define ADD_BYTE __crc32cb
#else
static uint32_t add_bits(uint64_t bits, uint32_t count) {
    while (count-- > 0) bits = bits >> 1 ^ (bits & 1 ? 0x82f63b78u : 0);
    return (uint32_t)bits;
}
#define ADD_WORD(crc, word) add_bits((crc) ^ (word), 64)
#define ADD_BYTE(crc, byte) add_bits((crc) ^ (byte), 8)
#endif

unsigned int crc32_iscsi(const unsigned char *bytes, int length, unsigned int crc) {
    uint64_t word;
    for (; length >= (int)sizeof word; length -= (int)sizeof word, bytes += sizeof word) {
        memcpy(&word, bytes, sizeof word);
        crc = ADD_WORD(crc, word);
    }
    for (; length > 0; length--) crc = ADD_BYTE(crc, *bytes++);
    return crc;
}
