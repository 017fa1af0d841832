// The checksum of backups, for programs that do not link ISA-L.
#include "backup_format.h"

#define POLYNOMIAL 0xc96c5795d7870f42ull // of ECMA-182, reflected

uint64_t backup_crc(uint64_t crc, const void *bytes, uint64_t length) {
    static uint64_t table[256];
    for (uint32_t i = 1; table[255] == 0; i++) {
        table[i] = i;
        for (int bit = 0; bit < 8; bit++)
            table[i] = table[i] >> 1 ^ (table[i] & 1 ? POLYNOMIAL : 0);
    }
    crc = ~crc;
    for (const uint8_t *at = bytes; length > 0; length--)
        crc = crc >> 8 ^ table[(crc ^ *at++) & 255];
    return ~crc;
}
