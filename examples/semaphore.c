// A semaphore: at most two downloads at the same time, on all machines together.
//
//     for i in 1 2 3 4; do ./semaphore & done
//
// If a process dies, its permit becomes free when its lease ends. If a process is paused for longer
// than its lease, a third download can run when it continues, until it checks its lease again. This
// program checks it between two parts of the download.
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>

#define PERMITS 2 // all users of the name must pass the same number

// Downloads one part, which must take less time than the lease's margin (see leader.c). False: the
// download is complete.
static bool download_a_part(void) {
    static int parts = 5;
    return parts-- > 0;
}

int main(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct conclave_lease_options keep = {.ttl_ms = 3000};
    struct conclave_grant_options permit = {
        .kind = CONCLAVE_PERMIT, .permits = PERMITS, .wait_ms = CONCLAVE_WAIT_FOREVER};
    struct conclave_grant grant;
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    enum conclave_status status = conclave_lease_open(c, &keep, &permit.lease);
    if (status == CONCLAVE_OK) status = conclave_grant_acquire(c, "downloads", &permit, &grant);
    bool held = status == CONCLAVE_OK;
    if (!held) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    while (held && download_a_part()) {
        conclave_pump(c, 10); // renews the lease
        held = conclave_grant_held(&grant);
    }
    if (status == CONCLAVE_OK) fprintf(stderr, held ? "downloaded\n" : "lost the permit\n");
    (void)conclave_lease_close(c, permit.lease); // this also releases the permit
    conclave_close(c);
    return held ? 0 : 1;
}
