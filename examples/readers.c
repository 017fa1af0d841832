// A read-write lock: many processes read together, or one writes alone.
//
//     ./readers read & ./readers read & ./readers write
//
// Requests are served in order, so readers can't starve a writer.
//
// Exit status: 0 done; 1 the lock was not acquired, or was lost during the work. After a loss, the
// data that was read may be partly old and partly new.
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv) {
    bool write = argc > 1 && strcmp(argv[1], "write") == 0;
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct conclave_lease_options keep = {.ttl_ms = 3000};
    struct conclave_grant_options lock = {.kind = write ? CONCLAVE_EXCLUSIVE : CONCLAVE_SHARED,
                                          .wait_ms = 10000};
    struct conclave_grant grant;
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    enum conclave_status status = conclave_lease_open(c, &keep, &lock.lease);
    if (status == CONCLAVE_OK) status = conclave_grant_acquire(c, "catalogue", &lock, &grant);
    bool held = status == CONCLAVE_OK;
    if (held) {
        for (int page = 0; page < 5 && held; page++) {
            conclave_pump(c, 10); // do the work on a page here; this also renews the lease
            held = conclave_grant_held(&grant);
        }
        fprintf(stderr, "%s with token %" PRIu64 "%s\n", write ? "written" : "read", grant.token,
                held ? "" : ", but the lock was lost: once more");
    } else {
        fprintf(stderr, "%s\n", conclave_status_sentence(status));
    }
    (void)conclave_lease_close(c, lock.lease); // this also releases the lock
    conclave_close(c);
    return held ? 0 : 1;
}
