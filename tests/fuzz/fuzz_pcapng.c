// Any bytes as the stream that `conclave capture` reads from a node.
#include <stdbool.h>
#include <stdlib.h>

#include "fuzz.h"
#include "pcapng.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    for (size_t at = 0;;) {
        struct pcapng_block block = pcapng_read(data + at, size - at);
        bool whole = block.kind != PCAPNG_INCOMPLETE && block.kind != PCAPNG_DAMAGED;
        if (whole != (block.length != 0) || block.length > size - at) abort();
        if (block.kind == PCAPNG_INCOMPLETE && size - at >= PCAPNG_BLOCK_MAX) abort();
        if (!whole) return 0;
        at += block.length;
    }
}
