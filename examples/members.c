// Group membership: joins a group and prints its members whenever they change.
//
//     ./members ann & ./members bob &
//
// A member that dies leaves the group when its lease ends, here after three seconds. A member that
// was only disconnected joins again by itself.
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct group {
    bool watched;
    bool changed;
};

static void on_event(void *context, const struct conclave_event *event) {
    (void)event; // it tells who joined or left; this program reads the whole list again
    ((struct group *)context)->changed = true;
}

// CONCLAVE_COMPACTED: this program was disconnected for so long that the cluster no longer has the
// next event. Open a new watch.
static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    (void)status;
    (void)revision;
    ((struct group *)context)->watched = false;
}

// CONCLAVE_CONFLICT: another member has this name. It may be an earlier run of this process whose
// lease has not ended yet.
static enum conclave_status join(conclave_t *c, const char *me, uint64_t *lease) {
    struct conclave_lease_options keep = {.ttl_ms = 3000};
    enum conclave_status status = conclave_lease_open(c, &keep, lease);
    if (status != CONCLAVE_OK) return status;
    status = conclave_group_join(c, "web", me, "10.0.0.5:80", 11, *lease);
    if (status != CONCLAVE_OK) (void)conclave_lease_close(c, *lease);
    return status;
}

static bool print_members(conclave_t *c) {
    const struct conclave_list_options options = {CONCLAVE_NAMED("web/"),
                                                  .flags = CONCLAVE_READ_NO_VALUES};
    const struct conclave_result *page; // only the first ones of a larger group
    enum conclave_status status = conclave_keys_list(c, &options, &page);
    if (status == CONCLAVE_OK) {
        fprintf(stderr, "here are");
        for (uint32_t i = 0; i < page->listed; i++)
            fprintf(stderr, " %s", page->entries[i].name + strlen("web/"));
        fprintf(stderr, "\n");
    }
    conclave_free(page);
    return status == CONCLAVE_OK;
}

int main(int argc, char **argv) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct group group = {0};
    struct conclave_keys_watch_options watch = {CONCLAVE_NAMED("web/"), .prefix = true,
                                                .on_event = on_event, .on_end = on_end,
                                                .context = &group};
    uint64_t lease = 0;
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    for (;; conclave_pump(c, 100)) { // do the program's own work here
        if (conclave_lease_remaining_ms(c, lease) == 0) {
            enum conclave_status status = join(c, argc > 1 ? argv[1] : "ann", &lease);
            if (status != CONCLAVE_OK && status != CONCLAVE_CONFLICT)
                fprintf(stderr, "%s\n", conclave_status_sentence(status));
            if (status != CONCLAVE_OK) continue; // try again in the next round
        }
        if (!group.watched) {
            group.watched = group.changed = conclave_keys_watch(c, &watch, NULL) == CONCLAVE_OK;
        }
        if (group.changed) group.changed = !print_members(c);
    }
}
