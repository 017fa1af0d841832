// The functions that programs call if they were built before the structs had a field `size`, or grew.
#include "dpdk_internal.h"
#include "sized.h"

UNSIZED(enum conclave_status, conclave_dpdk_start, const void *old, conclave_dpdk_t **dpdk,
        char *error) {
    struct conclave_dpdk_options *options = SIZED_COPY(conclave_dpdk_options, old);
    options->queue = options->queue ? SIZED_COPY(conclave_dpdk_queue, options->queue) : NULL;
    return conclave_dpdk_start(options, dpdk, error);
}

UNSIZED(enum conclave_status, conclave_dpdk_open, conclave_dpdk_t *dpdk, const void *old,
        conclave_t **handle, char *error) {
    return conclave_dpdk_open(dpdk, SIZED_COPY(conclave_options, old), handle, error);
}

UNSIZED(enum conclave_status, conclave_dpdk_handles_open, conclave_dpdk_t *dpdk, const void *old,
        conclave_handles_t **handles, char *error) {
    return conclave_dpdk_handles_open(dpdk, SIZED_COPY(conclave_options, old), handles, error);
}

SIZED_V1(enum conclave_status, conclave_dpdk_start, const struct conclave_dpdk_options *old,
         conclave_dpdk_t **dpdk, char *error) {
    struct conclave_dpdk_options grown = {0};
    return conclave_dpdk_start(old->size == 0 ? options_grow(old, &grown) : old, dpdk, error);
}

SIZED_V1(enum conclave_status, conclave_dpdk_open, conclave_dpdk_t *dpdk, const void *old,
         conclave_t **handle, char *error) {
    return conclave_dpdk_open(dpdk, SIZED_OPTIONS(old), handle, error);
}

SIZED_V1(enum conclave_status, conclave_dpdk_handles_open, conclave_dpdk_t *dpdk, const void *old,
         conclave_handles_t **handles, char *error) {
    return conclave_dpdk_handles_open(dpdk, SIZED_OPTIONS(old), handles, error);
}
