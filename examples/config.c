// Configuration rollout: applies the current value at the start, and then every change in order.
// Lost packets and restarts of nodes don't interrupt it.
//
//     ./config &
//     conclave put config/mode green
//
// In this example, the mode "off" ends the program.
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct config {
    char mode[CONCLAVE_VALUE_MAX + 1];
    bool watched;
    enum conclave_status status;
};

static void on_event(void *context, const struct conclave_event *event) {
    struct config *config = context;
    if (event->what != CONCLAVE_PUT) return; // if the key is deleted, the last mode stays in effect
    (void)snprintf(config->mode, sizeof config->mode, "%s", (const char *)event->value);
    fprintf(stderr, "mode %s, version %" PRIu64 "\n", config->mode, event->version);
}

// CONCLAVE_COMPACTED: this program was disconnected for so long that the cluster no longer has the
// next change, or the cluster was set up again. Start again with a new watch.
static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    struct config *config = context;
    (void)revision;
    config->watched = false;
    if (status != CONCLAVE_COMPACTED) config->status = status;
}

// With `present`, the first event has the value that the key has now.
static void watch(conclave_t *c, struct config *config) {
    const struct conclave_keys_watch_options options = {CONCLAVE_NAMED("config/mode"),
                                                        .present = true, .on_event = on_event,
                                                        .on_end = on_end, .context = config};
    config->watched = true;
    config->status = conclave_keys_watch(c, &options, NULL);
}

int main(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct config config = {.mode = "blue"}; // until the cluster has a value
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    while (config.status == CONCLAVE_OK && strcmp(config.mode, "off") != 0) {
        if (!config.watched) watch(c, &config);
        conclave_pump(c, 100); // do the program's own work here
    }
    enum conclave_status status = config.status;
    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    conclave_close(c);
    return status == CONCLAVE_OK ? 0 : 1;
}
