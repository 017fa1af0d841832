// Copies, compares and computes checksums for instructions.c, in place of the libraries, whose code
// depends on the processor. Each loop handles eight bytes at a time, so longer data takes more
// instructions, as in the libraries.
#include <stddef.h>
#include <stdint.h>

// The compiler calls these functions by their names. No header declares all of them.
void *memcpy(void *to, const void *from, size_t bytes);
void *memmove(void *to, const void *from, size_t bytes);
void *memset(void *to, int byte, size_t bytes);
int memcmp(const void *a, const void *b, size_t bytes);
void *__memcpy_chk(void *to, const void *from, size_t bytes, size_t room);
void *__memmove_chk(void *to, const void *from, size_t bytes, size_t room);
void *__memset_chk(void *to, int byte, size_t bytes, size_t room);
unsigned int crc32_iscsi(unsigned char *bytes, int length, unsigned int crc);

// Reads eight bytes from any address, aligned or not.
struct word {
    uint64_t value;
} __attribute__((packed, may_alias));

void *memcpy(void *to, const void *from, size_t bytes) {
    uint8_t *target = to;
    const uint8_t *source = from;
    for (; bytes >= 8; bytes -= 8, target += 8, source += 8)
        ((struct word *)target)->value = ((const struct word *)source)->value;
    for (; bytes > 0; bytes--) *target++ = *source++;
    return to;
}

void *memmove(void *to, const void *from, size_t bytes) {
    uint8_t *target = to;
    const uint8_t *source = from;
    if ((uintptr_t)target - (uintptr_t)source >= bytes) return memcpy(to, from, bytes);
    for (; bytes >= 8; bytes -= 8)
        ((struct word *)(target + bytes - 8))->value =
            ((const struct word *)(source + bytes - 8))->value;
    for (; bytes > 0; bytes--) target[bytes - 1] = source[bytes - 1];
    return to;
}

void *memset(void *to, int byte, size_t bytes) {
    uint8_t *target = to;
    const uint64_t word = (uint8_t)byte * 0x0101010101010101ull;
    for (; bytes >= 8; bytes -= 8, target += 8) ((struct word *)target)->value = word;
    for (; bytes > 0; bytes--) *target++ = (uint8_t)byte;
    return to;
}

int memcmp(const void *a, const void *b, size_t bytes) {
    const uint8_t *x = a, *y = b;
    for (; bytes >= 8; bytes -= 8, x += 8, y += 8)
        if (((const struct word *)x)->value != ((const struct word *)y)->value) break;
    for (; bytes > 0; bytes--, x++, y++)
        if (*x != *y) return *x - *y;
    return 0;
}

// With _FORTIFY_SOURCE, the compiler calls these if it knows the size of the destination, but not
// the length.
void *__memcpy_chk(void *to, const void *from, size_t bytes, size_t room) {
    return memcpy(to, from, bytes);
}
void *__memmove_chk(void *to, const void *from, size_t bytes, size_t room) {
    return memmove(to, from, bytes);
}
void *__memset_chk(void *to, int byte, size_t bytes, size_t room) {
    return memset(to, byte, bytes);
}

// This is not the real CRC32C, but the same bytes always give the same result. No other program
// sees it.
unsigned int crc32_iscsi(unsigned char *bytes, int length, unsigned int crc) {
    uint64_t sum = crc;
    for (; length >= 8; length -= 8, bytes += 8)
        sum = (sum ^ ((const struct word *)bytes)->value) * 0x9e3779b97f4a7c15ull;
    for (; length > 0; length--) sum = (sum ^ *bytes++) * 0x9e3779b97f4a7c15ull;
    return (unsigned int)(sum >> 32);
}
