// CRC32C for nodes. ISA-L chooses the fastest instructions that the processor has.
#include <isa-l/crc.h>

#include "wire.h"

uint32_t wire_crc32c(uint32_t crc, const void *bytes, uint32_t length) {
    // ISA-L does not change the bytes, but the type of its parameter lacks `const`.
    unsigned char *data = (unsigned char *)(uintptr_t)bytes;
    return ~crc32_iscsi(data, (int)length, ~crc);
}
