// Creates, drives and closes the engine, and connects its parts.
//
// Time only goes forward. If the caller's clock steps back, the engine keeps the latest time that
// it has seen. After a long pause of the whole process, the engine must report lost leases before
// it accepts a reply that has arrived meanwhile. So engine_receive() begins with engine_tick(), and
// engine_tick() with the leases.
#include "parts.h"
#include "transfers/task.h"

// ---------------------------------------------------------------- the hooks of requests/

static struct engine *engine_of(struct engine_requests *requests) {
    return OBJECT_OF(requests, engine, requests);
}

static void on_leader_changed(struct engine_requests *requests) {
    locks_leader_changed(&engine_of(requests)->locks);
}

static void on_cluster_replaced(struct engine_requests *requests) {
    watch_end_all(&engine_of(requests)->watches, ENGINE_TIMEOUT);
}

static void on_copied(struct engine_requests *requests) {
    locks_copied(&engine_of(requests)->locks);
}

static bool engine_on_event(struct engine_requests *requests, const struct wire_event *event) {
    return locks_event(&engine_of(requests)->locks, event);
}

// Also for the parts that a fetch reads. `feed` is NULL if their request has ended.
static void on_feed_frame(struct engine_requests *requests, struct engine_request *feed,
                          const struct wire_reply *reply) {
    if (reply->op == WIRE_OP_FEED)
        feed_take_frame(&engine_of(requests)->watches, feed, reply);
    else if (feed)
        fetch_take_frame(feed, reply);
    else
        fetch_take_late_frame(&engine_of(requests)->transfers, reply);
}

// True: the acquire has been queued behind an *orphan*, which is an unanswered acquire of the same
// name and lease that is being withdrawn.
static bool holds_back(struct engine_requests *requests, struct engine_request *acquire) {
    return orphan_blocks(&engine_of(requests)->locks, acquire);
}

static bool renews(const struct engine_requests *requests, uint64_t lease) {
    return lease_remaining_ns(&((const struct engine *)requests)->locks, requests->now_ns, lease) >
           0;
}

static void on_commit_abandoned(struct engine_requests *requests, const struct wire_request *wire) {
    cleanup_await_commit(&engine_of(requests)->transfers, wire);
}

static void on_late_commit(struct engine_requests *requests, const struct wire_reply *reply) {
    cleanup_take_reply(&engine_of(requests)->transfers, reply);
}

static const struct requests_hooks hooks = {
    .leader_changed = on_leader_changed,
    .cluster_replaced = on_cluster_replaced,
    .process_copied = on_copied,
    .event = engine_on_event,
    .feed_frame = on_feed_frame,
    .feed_ended = feed_ended,
    .holds_back = holds_back,
    .renews = renews,
    .commit_abandoned = on_commit_abandoned,
    .late_commit = on_late_commit,
    .watch_opened_ago_ns = watch_opened_ago_ns,
};

// ---------------------------------------------------------------- the beginning and the end

// Places all tables in the memory behind the engine. Returns how many bytes must be zero.
static size_t place_parts(struct engine *engine, struct layout *layout,
                          const struct engine_options *options) {
    const struct requests_room locks = locks_room(options), watches = watches_room(options),
                               transfers = transfers_room(options);
    const struct requests_room room = {locks.requests + watches.requests + transfers.requests,
                                       locks.blocks + watches.blocks + transfers.blocks};
    engine->requests.options = *options;
    if (options->window == 0) engine->requests.options.window = WIRE_SESSION_WINDOW;
    (void)layout_array(layout, 1, sizeof *engine);
    locks_place(&engine->locks, layout, &engine->requests);
    watches_place(&engine->watches, layout, &engine->requests);
    transfers_place(&engine->transfers, layout, &engine->requests);
    return requests_place(&engine->requests, layout, room);
}

size_t engine_bytes(const struct engine_options *options) {
    struct layout layout = {0};
    (void)place_parts(&(struct engine){0}, &layout, options);
    return layout.bytes;
}

size_t engine_bytes_to_zero(const struct engine_options *options) {
    return place_parts(&(struct engine){0}, &(struct layout){0}, options);
}

struct engine *engine_create(void *memory, const struct engine_options *options, uint64_t now_ns) {
    assert((uintptr_t)memory % 64 == 0);
    assert(options->endpoint_count >= 1 && options->endpoint_count <= ENGINE_ENDPOINTS_MAX);
    assert(options->operations >= 1 && options->operations <= ENGINE_OPERATIONS_MAX);
    assert(options->leases <= ENGINE_LEASES_MAX && options->locks <= ENGINE_LOCKS_MAX);
    assert(options->watches <= ENGINE_WATCHES_MAX);
    assert(options->timeout_ns > 0);
    assert(options->more_sessions <= ENGINE_OPERATIONS_MAX &&
           options->window <= WIRE_SESSION_WINDOW);
    struct engine *engine = memory;
    (void)place_parts(engine, &(struct layout){.memory = memory}, options);
    requests_begin(&engine->requests, &hooks, now_ns);
    locks_begin(&engine->locks);
    return engine;
}

void engine_close(struct engine *engine) {
    engine->requests.closed = true;
    locks_close(&engine->locks);
    watch_end_all(&engine->watches, ENGINE_CLOSED);
    transfer_close_all(&engine->transfers);
    request_close_all(&engine->requests);
}

bool engine_close_session(struct engine *engine, struct engine_datagram *datagram) {
    return session_close_next(&engine->requests, datagram);
}

void engine_forked(struct engine *engine, uint64_t now_ns, uint64_t seed) {
    requests_advance(&engine->requests, now_ns);
    session_begin_in_child(&engine->requests, seed);
    claim_abandon_all(&engine->locks);
    transfer_leave_changes_to_parent(&engine->transfers);
    watch_ask_again(&engine->watches);
    session_leave_changes_to_parent(&engine->requests);
}

// ---------------------------------------------------------------- driving

void engine_tick(struct engine *engine, uint64_t now_ns) {
    struct engine_requests *requests = &engine->requests;
    requests_advance(requests, now_ns);
    requests->wake_ns = NEVER; // from here on requests_is_due() finds the next time again
    locks_tick(&engine->locks);
    TIMERS_FIRE(&engine->watches.timers, requests->now_ns, watch_tick, &engine->watches);
    if (engine->transfers.all.first) transfer_tick(&engine->transfers);
    requests_tick(requests, locks_expect_events(&engine->locks));
}

void engine_take(struct engine *engine, uint64_t now_ns, const struct engine_datagram *datagram) {
    engine_tick(engine, now_ns);
    receive_datagram(&engine->requests, datagram);
}

bool engine_send(struct engine *engine, uint64_t now_ns, struct engine_datagram *datagram) {
    struct engine_requests *requests = &engine->requests;
    requests_advance(requests, now_ns);
    if (requests->closed) return false;
    if (send_rest(requests, datagram)) return true;
    retry_requests(requests);
    if (requests->abandoned.sessions.first) abandoned_start_skips(requests);
    if (engine->locks.due_orphans.first) orphan_start_steps(&engine->locks);
    if (transfers_are_ready(&engine->transfers)) transfer_start_requests(&engine->transfers);
    return send_next(requests, datagram);
}

void engine_mark_paced(struct engine *engine, uint64_t secret) {
    engine->requests.pacing_secret = secret;
}

bool engine_postpone_send(struct engine *engine) {
    return admit_postpones(&engine->requests);
}

// The first watch or claim needs a tick, which asks for the members and subscribes.
static bool has_begun_to_listen(const struct engine *engine) {
    const struct engine_requests *requests = &engine->requests;
    return (!requests->had_watches && requests->open_watches > 0) ||
           (!requests->expected_events && locks_expect_events(&engine->locks));
}

uint64_t engine_next_timeout(const struct engine *engine) {
    if (has_begun_to_listen(engine)) return engine->requests.now_ns;
    return min_u64(min_u64(requests_next_ns(&engine->requests), locks_next_ns(&engine->locks)),
                   timers_next_ns(&engine->watches.timers));
}

uint64_t engine_next_timeout_of_holder(const struct engine *engine) {
    return engine->locks.lease_timers.count > 0 ? engine_next_timeout(engine) : NEVER;
}

// ---------------------------------------------------------------- invariants

// A count that is too high would refuse the caller's operations for good.
static bool operations_are_counted(const struct engine *engine) {
    const struct engine_requests *requests = &engine->requests;
    uint32_t owned = engine->locks.used_claims + engine->transfers.all.count +
                     max_u32(engine->locks.orphans.count, ORPHANS_SPARE) - ORPHANS_SPARE;
    for (uint32_t i = 0; i < requests->request_count; i++)
        owned += requests->slots[i].state != REQUEST_FREE && requests->slots[i].owned;
    return owned == requests->owned;
}

const char *engine_check(const struct engine *engine) {
    if (!operations_are_counted(engine)) return "the caller's operations are miscounted";
    return requests_check(&engine->requests)
               ?: locks_check(&engine->locks) ?: watch_check_all(&engine->watches);
}
