// Decides when the sessions that wait with commands for keys begin a batch.
//
// Each user has a lane for reading and one for writing, and the identities take turns. A lane
// begins a batch at once unless it has too many, so a lone command does not wait, and under load
// the batches grow.
//
// A script first gets a short trial. If that is not enough, it runs again with the whole [redis] script_time. Only one
// such script runs at a time, and a pause as long as its work follows, so that they leave half of the time to others.
#include "service.h"

#define BATCHES_MAX 8u // of a lane

static void end_pause(int fd, short what, void *context) {
    ((struct lanes *)context)->is_slow_busy = false;
}

void lanes_open(struct redis *redis) {
    redis->lanes = (struct lanes){.by_link = {g_hash_table_new_full(NULL, NULL, NULL, g_free),
                                              g_hash_table_new_full(NULL, NULL, NULL, g_free)},
                                  .pause = evtimer_new(redis->loop, end_pause, &redis->lanes)};
}

void lanes_close(struct redis *redis) {
    for (size_t i = 0; i < G_N_ELEMENTS(redis->lanes.by_link); i++)
        g_hash_table_unref(redis->lanes.by_link[i]);
    fair_clear(&redis->lanes.due);
    fair_clear(&redis->lanes.slow);
    event_free(redis->lanes.pause);
}

// It may free the lane.
static void review(struct lane *lane) {
    struct lanes *lanes = &lane->redis->lanes;
    if (lane->is_due) return;
    lane->is_due = lane->sessions.length > 0 && lane->batches < BATCHES_MAX;
    if (lane->is_due)
        g_queue_push_tail_link(fair_line(&lanes->due, lane->link->share), &lane->in_due);
    else if (lane->batches == 0)
        g_hash_table_remove(lanes->by_link[lane->is_reading], lane->link);
}

void lanes_add(struct session *session) {
    struct lanes *lanes = &session->redis->lanes;
    const struct request *request = session_head(session);
    if (request->is_slow) {
        session_wait_in(session, fair_line(&lanes->slow, session_share(session)));
        return;
    }
    bool is_reading = request->command->flags & COMMAND_READS;
    struct lane *lane = g_hash_table_lookup(lanes->by_link[is_reading], session->link);
    if (lane == NULL) {
        lane = g_new(struct lane, 1);
        *lane = (struct lane){session->redis, session->link, is_reading, .in_due = {lane}};
        g_hash_table_insert(lanes->by_link[is_reading], session->link, lane);
    }
    session_wait_in(session, &lane->sessions);
    review(lane);
}

static bool slow_is_due(const struct lanes *lanes) {
    return !fair_is_empty(&lanes->slow) && !lanes->is_slow_busy;
}

bool lanes_have_work(const struct lanes *lanes) {
    return !fair_is_empty(&lanes->due) || slow_is_due(lanes);
}

void lanes_begin_batch(struct redis *redis) {
    struct lanes *lanes = &redis->lanes;
    if (slow_is_due(lanes)) {
        lanes->is_slow_busy = true;
        batch_begin(redis, NULL);
        return;
    }
    struct lane *lane = g_queue_pop_head_link(fair_next(&lanes->due))->data;
    if (lane->sessions.length > 0) { // they may have ended meanwhile
        lane->batches++;
        batch_begin(redis, lane);
    }
    lane->is_due = false;
    review(lane);
}

void lanes_end_batch(struct redis *redis, struct lane *lane, uint64_t busy_ns) {
    if (lane == NULL) {
        event_base_update_cache_time(redis->loop);
        timer_start(redis->lanes.pause, busy_ns);
        return;
    }
    lane->batches--;
    review(lane);
}
