// The watches of a client: one name, or all names with the same beginning, from now on or from an
// earlier revision. Records all reported events in the history, for the checkers.
#include <string.h>

#include "sim_client.h"

static void on_happened(void *context, const struct wire_happened *happened) {
    struct watch *watch = context;
    struct sim *sim = watch->client->sim;
    if (happened->space == WIRE_SPACE_INTERNAL || happened->what == WIRE_WHAT_PART ||
        happened->what == WIRE_WHAT_DROPPED) {
        if (!watch->mirrors) sim_broken(sim, "watch %u gets an event for mirrors", watch->number);
        return;
    }
    if (happened->space == WIRE_SPACE_KEY) watch->changed = happened->revision;
    recorder_told(&sim->recorder, watch->number, sim->now_ns, happened);
}

// The checkers then miss each event up to `complete` that has not been reported.
static void on_progress(void *context, const struct engine_progress *progress) {
    struct watch *watch = context;
    struct sim *sim = watch->client->sim;
    if (progress->changed > progress->complete ||
        (progress->changed != 0 && progress->changed < watch->changed))
        sim_broken(sim, "watch %u is complete up to %lu with a change at %lu, but is told %lu",
                   watch->number, (unsigned long)progress->complete, (unsigned long)watch->changed,
                   (unsigned long)progress->changed);
    if (watch->mirrors) recorder_complete(&sim->recorder, watch->number, progress->complete);
}

static void on_end(void *context, enum wire_status_code status, uint64_t revision) {
    struct watch *watch = context;
    struct sim *sim = watch->client->sim;
    watch->open = false;
    sim_trace(sim, "client %u: a watch ends (%u, %lu)", watch->client->number, status,
              (unsigned long)revision);
    if (status == WIRE_COMPACTED) recorder_compacted(&sim->recorder, watch->number, revision);
}

static const struct {
    const char *name;
    uint8_t space;
    bool prefix;
} views[] = {
    {"lock/0", WIRE_SPACE_LOCK, false},
    {"", WIRE_SPACE_LOCK, true},
    {"elect/0", WIRE_SPACE_ELECTION, false},
    {"", WIRE_SPACE_ELECTION, true},
    {"key/0", WIRE_SPACE_KEY, false},
    {"key/", WIRE_SPACE_KEY, true},
    {"", WIRE_SPACE_KEY, true},
    {"fact/", WIRE_SPACE_DECISION, true},
};
#define VIEWS (sizeof views / sizeof views[0])

void watch_do(struct client *client) {
    struct sim *sim = client->sim;
    struct watch *watch = &client->watches[sim_draw(sim, CLIENT_WATCHES)];
    if (watch->open) {
        watch->open = false;
        (void)engine_watch_close(client->engine, watch->id);
        return;
    }
    uint32_t view = (uint32_t)sim_draw(sim, VIEWS);
    for (uint32_t i = 0; i < CLIENT_WATCHES; i++) // two equal ones could not be distinguished
        if (client->watches[i].open && client->watches[i].view == view) return;
    // The answer to the first request decides what "from now on" means. The recorder cannot
    // distinguish a watch of a single lock from the engine's own (recorder.c).
    bool now = view != 0 && sim_draw(sim, 2) == 0;
    uint64_t back = sim_draw(sim, 4) == 0 ? sim_draw(sim, 500) : 0;
    struct engine_watch_options look = {
        .space = views[view].space,
        .prefix = views[view].prefix,
        .name = views[view].name,
        .name_length = (uint32_t)strlen(views[view].name),
        .from = now                    ? 0
                : client->index > back ? client->index - back + 1
                                       : 1,
        .on_event = on_happened,
        .on_end = on_end,
        .context = watch,
        .mirrors = views[view].space == WIRE_SPACE_KEY && client->number % 2 == 1,
        .on_progress = on_progress,
    };
    *watch = (struct watch){.client = client, .view = view, .mirrors = look.mirrors};
    watch->number = recorder_watch(&sim->recorder, (uint8_t)client->number, sim->now_ns, &look);
    if (watch->number == RECORDER_NONE) return;
    watch->open =
        engine_watch_open(client->engine, client_clock(client), &look, &watch->id) == WIRE_OK;
    sim_trace(sim, "client %u watches \"%s\" from %lu", client->number, look.name,
              (unsigned long)look.from);
}

// A watch that has not started yet cannot know how long ago it was opened.
void watch_stop_clock(struct client *client, uint64_t until_ns) {
    for (uint32_t i = 0; i < CLIENT_WATCHES; i++) {
        if (!client->watches[i].open) continue;
        struct history_watch *seen =
            &client->sim->recorder.history->watches[client->watches[i].number];
        if (seen->from == 0) seen->opened_ns = until_ns;
    }
}

void watch_forget(struct client *client) {
    memset(client->watches, 0, sizeof client->watches);
}

// A request waits for a second, and the next one goes to the next node.
#define TIMEOUT_NS (4000 * SIM_MS)
void watch_check(struct client *client) {
    struct sim *sim = client->sim;
    const struct sim_workload *workload = client->workload;
    for (uint32_t i = 0; i < CLIENT_WATCHES && client->engine != NULL; i++) {
        const struct watch *watch = &client->watches[i];
        const struct history_watch *seen = &sim->recorder.history->watches[watch->number];
        // The position of watches of single locks is not known (recorder.c).
        if (!watch->open || watch->view == 0 || seen->opened_ns > workload->healed_ns) continue;
        if (sim->now_ns < workload->healed_ns + TIMEOUT_NS || seen->next > workload->healed_index)
            continue;
        sim_broken(sim, "watch %u of client %u stands still at %lu, %lu was there at healing",
                   watch->number, client->number, (unsigned long)seen->next,
                   (unsigned long)workload->healed_index);
    }
}
