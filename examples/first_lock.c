// The shortest program: takes a lock, prints its fencing token, and gives the lock back.
//
//     cc first_lock.c -o first_lock $(pkg-config --cflags --libs conclave)
//     CONCLAVE_ENDPOINTS=127.0.0.1:7100 ./first_lock
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

int main(void) {
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *c;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) {
        fprintf(stderr, "%s\n", error);
        return 1;
    }

    struct conclave_lease_options lease = {.ttl_ms = 5000};
    struct conclave_grant_options lock = {.wait_ms = CONCLAVE_WAIT_FOREVER};
    struct conclave_grant grant;
    enum conclave_status status = conclave_lease_open(c, &lease, &lock.lease);
    if (status == CONCLAVE_OK) status = conclave_grant_acquire(c, "backup", &lock, &grant);
    if (status == CONCLAVE_OK)
        printf("token %" PRIu64 "\n", grant.token);
    else
        fprintf(stderr, "%s\n", conclave_status_sentence(status));

    conclave_lease_close(c, lock.lease); // releases the lock too
    conclave_close(c);
    return status != CONCLAVE_OK;
}
