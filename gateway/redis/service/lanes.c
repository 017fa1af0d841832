// Decides when the sessions that wait with commands for keys begin a batch.
//
// Each user has a lane for reading and one for writing, and the identities take turns. A lane
// begins a batch at once unless it has too many, so a lone command does not wait, and under load
// the batches grow.
//
// A script first gets a short trial. If that is not enough, it runs again with the whole [redis] script_time. Only one
// such script runs at a time, and a pause as long as its work follows, so that they leave half of the time to others.
// An identity with the quota `requests` has a place of its own for one, because its commit can take
// seconds. The pauses are for all.
#include "clocks.h"
#include "service.h"

#define BATCHES_MAX 8u // of a lane

static void end_pause(int fd, short what, void *context) {
    ((struct lanes *)context)->pause_end_ns = 0;
}

void lanes_open(struct redis *redis) {
    redis->lanes = (struct lanes){.by_upstream = {g_hash_table_new_full(NULL, NULL, NULL, g_free),
                                                  g_hash_table_new_full(NULL, NULL, NULL, g_free)},
                                  .slow_owners = g_hash_table_new(NULL, NULL),
                                  .pause = evtimer_new(redis->loop, end_pause, &redis->lanes)};
}

void lanes_close(struct redis *redis) {
    for (size_t i = 0; i < G_N_ELEMENTS(redis->lanes.by_upstream); i++)
        g_hash_table_unref(redis->lanes.by_upstream[i]);
    fair_clear(&redis->lanes.due);
    fair_clear(&redis->lanes.slow);
    g_hash_table_unref(redis->lanes.slow_owners);
    event_free(redis->lanes.pause);
}

// It may free the lane.
static void review(struct lane *lane) {
    struct lanes *lanes = &lane->redis->lanes;
    if (lane->is_due) return;
    lane->is_due = lane->sessions.length > 0 && lane->batches < BATCHES_MAX;
    if (lane->is_due)
        g_queue_push_tail_link(fair_line(&lanes->due, lane->upstream->share), &lane->in_due);
    else if (lane->batches == 0)
        g_hash_table_remove(lanes->by_upstream[lane->is_reading], lane->upstream);
}

void lanes_add(struct redis_session *session) {
    struct lanes *lanes = &session->redis->lanes;
    const struct request *request = session_head(session);
    if (request->is_slow) {
        session_wait_in(session, fair_line(&lanes->slow, session_share(session)));
        return;
    }
    bool is_reading = request->command->flags & COMMAND_READS;
    struct lane *lane = g_hash_table_lookup(lanes->by_upstream[is_reading], session->upstream);
    if (lane == NULL) {
        lane = g_new(struct lane, 1);
        *lane = (struct lane){session->redis, session->upstream, is_reading, .in_due = {lane}};
        g_hash_table_insert(lanes->by_upstream[is_reading], session->upstream, lane);
    }
    session_wait_in(session, &lane->sessions);
    review(lane);
}

// NULL: its scripts run in the common place.
static struct share *owner_of(const GQueue *line) {
    struct share *share = session_share(line->head->data);
    return share_is_paced(share) ? share : NULL;
}

// The first line whose slow script can begin, or NULL.
static GQueue *next_slow(const struct lanes *lanes) {
    if (lanes->pause_end_ns != 0) return NULL;
    for (const GList *link = lanes->slow.rotation.head; link != NULL; link = link->next) {
        GQueue *line = link->data;
        if (line->length > 0 && !g_hash_table_contains(lanes->slow_owners, owner_of(line)))
            return line;
    }
    return NULL;
}

// Only those who share a place take turns.
static void begin_slow(struct redis *redis, GQueue *line) {
    struct share *owner = owner_of(line);
    while (owner == NULL && fair_next(&redis->lanes.slow) != line) continue;
    g_hash_table_add(redis->lanes.slow_owners, owner);
    batch_begin(redis, NULL, line);
}

bool lanes_have_work(const struct lanes *lanes) {
    return !fair_is_empty(&lanes->due) || next_slow(lanes) != NULL;
}

void lanes_begin_batch(struct redis *redis) {
    struct lanes *lanes = &redis->lanes;
    GQueue *slow = next_slow(lanes);
    if (slow != NULL) {
        begin_slow(redis, slow);
        return;
    }
    struct lane *lane = g_queue_pop_head_link(fair_next(&lanes->due))->data;
    if (lane->sessions.length > 0) { // they may have ended meanwhile
        lane->batches++;
        batch_begin(redis, lane, &lane->sessions);
    }
    lane->is_due = false;
    review(lane);
}

void lanes_end_batch(struct lane *lane) {
    lane->batches--;
    review(lane);
}

void lanes_end_slow(struct redis *redis, const struct share *owner, uint64_t busy_ns) {
    struct lanes *lanes = &redis->lanes;
    uint64_t now_ns = node_clock_ns();
    g_hash_table_remove(lanes->slow_owners, owner);
    (void)fair_first(&lanes->slow); // so that next_slow() need not pass empty lines
    lanes->pause_end_ns = max_u64(lanes->pause_end_ns, now_ns) + busy_ns;
    event_base_update_cache_time(redis->loop);
    timer_start(lanes->pause, lanes->pause_end_ns - now_ns);
}
