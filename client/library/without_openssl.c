// For a build without OpenSSL's headers: such a library uses only open clusters.
#include <errno.h>
#include <stdio.h>

#include "transport.h"

enum conclave_status transport_seal(struct transport **transport, const char *credentials,
                                    bool accepts_open, char error[CONCLAVE_ERROR_BYTES]) {
    (void)snprintf(
        error, CONCLAVE_ERROR_BYTES,
        "This libconclave cannot use credentials: install libssl-dev, and build it again.");
    errno = EINVAL;
    return CONCLAVE_BAD_REQUEST;
}

const char *transport_counter_name(uint32_t index) {
    return NULL;
}

uint64_t transport_counter(const struct transport *transport, uint32_t index) {
    return 0;
}
