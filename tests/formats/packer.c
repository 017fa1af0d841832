// Sends several commands in one datagram, so that the leader puts them into a pack.
//
//     packer PREFIX
#include <conclave.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAMES = 3 };

static conclave_t *c;
static uint32_t open_calls;

static void must(enum conclave_status status) {
    if (status != CONCLAVE_OK) errx(1, "%s", conclave_status_sentence(status));
}

static void on_result(void *token, const struct conclave_result *result) {
    must(result->status);
    if (token != NULL) *(uint64_t *)token = result->token;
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
    uint64_t lease, tokens[NAMES];
    must(conclave_lease_grant(c, 86400000, &lease));
    conclave_batch_begin(c);
    for (int i = 0; i < NAMES; i++) {
        (void)snprintf(names[i], sizeof names[i], "%s/%d", argv[1], i);
        must(conclave_lock_acquire_start(c, names[i], lease, 0, on_result, &tokens[i]));
        must(conclave_put_start(c, names[i], "first", 5, NULL, on_result, NULL));
    }
    finish_batch(2 * NAMES);
    conclave_batch_begin(c);
    must(conclave_lock_release_start(c, names[0], tokens[0], on_result, NULL));
    must(conclave_put_start(c, names[0], "second", 6, NULL, on_result, NULL));
    finish_batch(2);
    return 0;
}
