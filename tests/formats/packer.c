// Sends several commands in one datagram, so that the leader puts them into a pack.
//
//     packer PREFIX
#include <conclave.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAMES = 3 };

static conclave_t *c;
static uint32_t open_calls;

static void must(enum conclave_status status) {
    if (status != CONCLAVE_OK) errx(1, "%s", conclave_status_sentence(status));
}

static void on_result(void *grant, const struct conclave_result *result) {
    must(result->status);
    if (grant != NULL) *(struct conclave_grant *)grant = result->grant;
    open_calls--;
}

static void finish_batch(uint32_t calls) {
    open_calls = calls;
    conclave_batch_end(c);
    while (open_calls > 0) conclave_pump(c, 1000);
}

int main(int argc, char **argv) {
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                       .timeout_ms = 30000};
    if (argc != 2 || conclave_open(&options, &c, NULL) != CONCLAVE_OK) return 2;
    char names[NAMES][CONCLAVE_NAME_MAX + 1];
    struct conclave_grant_options lock = {0};
    struct conclave_grant grants[NAMES];
    must(conclave_lease_open(c, &(struct conclave_lease_options){.ttl_ms = 86400000}, &lock.lease));
    conclave_batch_begin(c);
    for (int i = 0; i < NAMES; i++) {
        (void)snprintf(names[i], sizeof names[i], "%s/%d", argv[1], i);
        must(conclave_grant_acquire_start(c, names[i], &lock, on_result, &grants[i]));
        must(conclave_key_put_start(c, names[i], strlen(names[i]), "first", 5, NULL, on_result,
                                    NULL));
    }
    finish_batch(2 * NAMES);
    conclave_batch_begin(c);
    must(conclave_grant_release_start(&grants[0], on_result, NULL));
    must(conclave_key_put_start(c, names[0], strlen(names[0]), "second", 6, NULL, on_result, NULL));
    finish_batch(2);
    return 0;
}
