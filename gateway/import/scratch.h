// A temporary file without a name, in TMPDIR or else /var/tmp, which is seldom in memory. Errors
// end the program.
#ifndef CONCLAVE_IMPORT_SCRATCH_H
#define CONCLAVE_IMPORT_SCRATCH_H

#include <stdint.h>
#include <stdio.h>

struct scratch {
    FILE *file;
    uint64_t length, flushed;
};

struct scratch scratch_open(void);
void scratch_close(struct scratch *scratch);
void scratch_append(struct scratch *scratch, const void *data, size_t length);
void scratch_read(struct scratch *scratch, uint64_t offset, void *data, size_t length);

#endif
