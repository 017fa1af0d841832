// system.h for Conclave, with the public library.
#include "system.h"
#include "workloads/workload.h"

static conclave_t *handles[CLIENTS];

static void on_event(void *context, const struct conclave_event *event) {
    on_heard(WATCHER);
}

static void on_put(void *context, const struct conclave_result *result) {
    workload_require(result->status, "put");
    on_heard(WRITER);
}

void system_open(char *const endpoints[CLIENTS]) {
    for (enum client client = 0; client < CLIENTS; client++)
        handles[client] = workload_open((struct conclave_options){.endpoints = endpoints[client]});
    // A watch from a known revision does not ask the leader, so it stays with its one node.
    struct conclave_watch watch = {
        .space = CONCLAVE_SPACE_KEY, .name = WATCHED_KEY, .on_event = on_event};
    workload_require(conclave_put(handles[WRITER], WATCHED_KEY, "x", 1, NULL, &watch.from, NULL),
                     "put");
    workload_require(conclave_watch_open(handles[WATCHER], &watch, NULL), "watch");
}

void system_start_put(void) {
    workload_require(conclave_put_start(handles[WRITER], WATCHED_KEY, "x", 1, NULL, on_put, NULL),
                     "put");
}

int system_fd(enum client client) {
    return conclave_fd(handles[client]);
}

void system_process(enum client client) {
    conclave_process(handles[client]);
}
