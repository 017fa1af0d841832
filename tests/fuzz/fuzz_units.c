// Any bytes as the stream of a snapshot, for the code that walks its units without loading them:
// the survey of a backup, and the mask of a node that serves one.
#include <string.h>

#include "fuzz.h"
#include "machine/machine.h"

#define BLOCK_BYTES 64u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct machine_mask mask;
    uint8_t once[BLOCK_BYTES], twice[BLOCK_BYTES];
    if (machine_survey_stream(data, size).is_whole)
        MUST(!machine_survey_stream(data, size - 1).is_whole);
    mask.next = mask.count = 0;
    for (size_t at = 0; at < size; at += BLOCK_BYTES) {
        uint32_t bytes = size - at < BLOCK_BYTES ? (uint32_t)(size - at) : BLOCK_BYTES;
        machine_mask_block(&mask, at, memcpy(once, data + at, bytes), bytes);
        machine_mask_block(&mask, at, memcpy(twice, data + at, bytes), bytes);
        MUST(memcmp(once, twice, bytes) == 0); // a client may ask for a block again
    }
    return 0;
}
