// Any bytes as the stream of a snapshot, for the code that walks its units without loading them:
// the survey of a backup.
#include "fuzz.h"
#include "machine/machine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (machine_survey_stream(data, size).is_whole)
        MUST(!machine_survey_stream(data, size - 1).is_whole);
    return 0;
}
