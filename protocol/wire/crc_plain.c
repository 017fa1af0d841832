// CRC32C for libconclave, which needs no other library and can therefore be linked statically. The
// first call chooses between the processor's instructions and tables.
#include <endian.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>

#include "crc.h"

#define POLYNOMIAL 0x82f63b78u // Castagnoli's, reflected

typedef uint32_t crc_fn(const uint8_t *bytes, int length, uint32_t crc);

static inline uint64_t load_word(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    return le64toh(word);
}

// ---------------------------------------------------------------- instructions

#if defined(__x86_64__)
#include <cpuid.h>
#include <nmmintrin.h>

__attribute__((target("sse4.2"))) static uint32_t by_instructions(const uint8_t *bytes, int length,
                                                                  uint32_t crc) {
    uint64_t wide = crc;
    for (; length >= 128; length -= 128, bytes += 128) {
#pragma GCC unroll 16
        for (int at = 0; at < 128; at += 8) wide = _mm_crc32_u64(wide, load_word(bytes + at));
    }
    for (; length >= 8; length -= 8, bytes += 8) wide = _mm_crc32_u64(wide, load_word(bytes));
    crc = (uint32_t)wide;
    for (; length > 0; length--) crc = _mm_crc32_u8(crc, *bytes++);
    return crc;
}

static crc_fn *find_instructions(void) {
    unsigned a, b, c, d;
    return __get_cpuid(1, &a, &b, &c, &d) && c & bit_SSE4_2 ? by_instructions : NULL;
}
#elif defined(__aarch64__)
#include <sys/auxv.h>

// Before version 16, clang declares the intrinsics only if the whole file may use them.
static uint32_t by_instructions(const uint8_t *bytes, int length, uint32_t crc) {
    for (; length >= 8; length -= 8, bytes += 8)
        __asm__(".arch_extension crc\ncrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(load_word(bytes)));
    for (; length > 0; length--)
        __asm__(".arch_extension crc\ncrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(*bytes++));
    return crc;
}

static crc_fn *find_instructions(void) {
    return getauxval(AT_HWCAP) & HWCAP_CRC32 ? by_instructions : NULL;
}
#else
static crc_fn *find_instructions(void) {
    return NULL;
}
#endif

// ---------------------------------------------------------------- tables ("slicing by 8")

static uint32_t tables[8][256]; // [n][b]: the CRC of the byte b and n zero bytes

static void fill_tables(void) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (int n = 0; n < 8; n++) {
            for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1 ? POLYNOMIAL : 0);
            tables[n][byte] = crc;
        }
    }
}

static uint32_t by_tables(const uint8_t *bytes, int length, uint32_t crc) {
    for (; length >= 8; length -= 8, bytes += 8) {
        uint64_t word = load_word(bytes) ^ crc;
        crc = 0;
#pragma GCC unroll 8
        for (int n = 7; n >= 0; n--, word >>= 8) crc ^= tables[n][word & 0xff];
    }
    for (; length > 0; length--) crc = crc >> 8 ^ tables[0][(crc ^ *bytes++) & 0xff];
    return crc;
}

// ---------------------------------------------------------------- the choice

// musl has no indirect functions, and a constructor could run after the program's first call.
static crc_fn choose_and_run;
static crc_fn *_Atomic chosen = choose_and_run;

static uint32_t choose_and_run(const uint8_t *bytes, int length, uint32_t crc) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    crc_fn *best = find_instructions();
    if (best == NULL) {
        pthread_once(&once, fill_tables);
        best = by_tables;
    }
    atomic_store_explicit(&chosen, best, memory_order_release);
    return best(bytes, length, crc);
}

unsigned int crc32_iscsi(const unsigned char *bytes, int length, unsigned int crc) {
    return atomic_load_explicit(&chosen, memory_order_acquire)(bytes, length, crc);
}
