// A locker (locker.h) that uses the blocking calls of libconclave, with a socket or a DPDK port.
#include <err.h>
#include <math.h>
#include <string.h>

#include "conclave/dpdk.h"
#include "locker.h"

static conclave_dpdk_t *dpdk;
static conclave_t *handle;

static enum conclave_status open_handle(const struct locker_options *from, char *error) {
    struct conclave_options options = {
        .endpoints = from->endpoints,
        .timeout_ms = (uint32_t)fmin(ceil(from->patience * 1e3), CONCLAVE_TTL_MS_MAX),
    };
    if (from->eal == NULL) return conclave_open(&options, &handle, error);
    struct conclave_dpdk_options port = {.address = from->own,
                                         .handles = 1,
                                         .yield = true,
                                         .eal = from->eal,
                                         .device = from->device};
    enum conclave_status status = conclave_dpdk_start(&port, &dpdk, error);
    return status == CONCLAVE_OK ? conclave_dpdk_open(dpdk, &options, &handle, error) : status;
}

static int library_open(const struct locker_options *options, uint64_t *lease) {
    char error[CONCLAVE_ERROR_BYTES];
    enum conclave_status status = open_handle(options, error);
    if (status != CONCLAVE_OK)
        errx(status == CONCLAVE_BAD_REQUEST ? EXIT_USAGE : EXIT_UNFINISHED, "%s", error);
    struct conclave_lease_options keep = {.ttl_ms = LOCKER_LEASE_MS};
    return conclave_lease_open(handle, &keep, lease);
}

static int library_acquire(const char *name, uint64_t lease, uint64_t *token) {
    return conclave_lock_acquire(handle, name, lease, 0, token);
}

static int library_release(const char *name, uint64_t token) {
    return conclave_lock_release(handle, name, token);
}

static uint64_t counter(const char *wanted) {
    const char *name;
    for (uint32_t i = 0; (name = conclave_client_counter_name(i)) != NULL; i++)
        if (strcmp(name, wanted) == 0) return conclave_client_counter(handle, i);
    errx(EXIT_UNFINISHED, "the library has no counter %s", wanted);
}

static uint64_t library_resent(void) {
    return counter("requests_resent");
}

static uint64_t library_leader_changes(void) {
    return counter("leader_changes");
}

static int library_close(uint64_t lease) {
    enum conclave_status status = conclave_lease_close(handle, lease);
    conclave_close(handle);
    conclave_dpdk_stop(dpdk);
    return status;
}

const struct locker_kind locker_library = {
    .open = library_open,
    .acquire = library_acquire,
    .release = library_release,
    .resent = library_resent,
    .leader_changes = library_leader_changes,
    .close = library_close,
};
