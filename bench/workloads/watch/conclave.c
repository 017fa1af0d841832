// system.h for Conclave, with the public library.
#include <conclave.h>
#include <err.h>

#include "system.h"

static conclave_t *handles[CLIENTS];

static void require(enum conclave_status status) {
    if (status != CONCLAVE_OK) errx(1, "%s", conclave_status_sentence(status));
}

static void on_event(void *context, const struct conclave_event *event) {
    on_heard(WATCHER);
}

static void on_put(void *context, const struct conclave_result *result) {
    require(result->status);
    on_heard(WRITER);
}

void system_open(char *const endpoints[CLIENTS]) {
    for (enum client client = 0; client < CLIENTS; client++) {
        struct conclave_options options = {.endpoints = endpoints[client]};
        char error[CONCLAVE_ERROR_BYTES];
        if (conclave_open(&options, &handles[client], error) != CONCLAVE_OK) errx(2, "%s", error);
    }
    // A watch from a known revision does not ask the leader, so it stays with its one node.
    struct conclave_watch watch = {
        .space = CONCLAVE_SPACE_KEY, .name = WATCHED_KEY, .on_event = on_event};
    require(conclave_put(handles[WRITER], WATCHED_KEY, "x", 1, NULL, &watch.from, NULL));
    require(conclave_watch_open(handles[WATCHER], &watch, NULL));
}

void system_start_put(void) {
    require(conclave_put_start(handles[WRITER], WATCHED_KEY, "x", 1, NULL, on_put, NULL));
}

int system_fd(enum client client) {
    return conclave_fd(handles[client]);
}

void system_process(enum client client) {
    conclave_process(handles[client]);
}
