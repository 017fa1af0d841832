// large: replaces a value of the largest size ten times per second, until it is killed. It prints a
// line after the first time. `scripts/bench etcd` measures other clients meanwhile.
#include <conclave/commit.h>
#include <err.h>
#include <stdio.h>
#include <unistd.h>

#define PAUSE_US 100000u

int main(int argc, char **argv) {
    if (argc != 2) errx(2, "usage: large HOST:PORT,...");
    struct conclave_options options = {.endpoints = argv[1]};
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) errx(1, "%s", error);

    static char value[CONCLAVE_LARGE_MAX];
    const struct conclave_step put = {.kind = CONCLAVE_DO_PUT,
                                      .name = "large",
                                      .name_length = sizeof "large" - 1,
                                      .value = value,
                                      .value_length = sizeof value};
    for (bool first = true;; first = false) {
        enum conclave_status status = conclave_commit(handle, &put, 1, NULL, NULL);
        if (status != CONCLAVE_OK) errx(1, "a put has failed: %s", conclave_status_name(status));
        if (first) dprintf(STDOUT_FILENO, "writing\n");
        usleep(PAUSE_US);
    }
}
