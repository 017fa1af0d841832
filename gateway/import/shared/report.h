// What an import prints to standard output. docs/reference/importing.md explains the fields.
#ifndef CONCLAVE_IMPORT_REPORT_H
#define CONCLAVE_IMPORT_REPORT_H

#include "copy.h"
#include "writer.h"

struct import_report {
    const char *result;
    const struct copy *copy;
    struct written written;
    uint64_t overwritten, deleted;
    struct differences differences;
    json_t *accounts;
};

void report_print(const struct import_report *report);

#endif
