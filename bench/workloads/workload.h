// For the workloads that use the public library directly, because they need more than the drivers
// of the load generator offer. After a failure, these functions end the program with status 1.
#ifndef CONCLAVE_WORKLOAD_H
#define CONCLAVE_WORKLOAD_H

#include <conclave.h>

#include "tool.h"

static inline void workload_require(enum conclave_status status, const char *what) {
    if (status != CONCLAVE_OK) errx(1, "%s: %s", what, conclave_status_sentence(status));
}

static inline conclave_t *workload_open(struct conclave_options options) {
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) errx(1, "%s", error);
    return handle;
}

#endif
