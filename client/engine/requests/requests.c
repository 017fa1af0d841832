// Creates the engine's table of requests, and runs its timers. Also: random numbers and blocks.
#include "conclave_random.h"
#include "private.h"

static void place_agreement(struct engine_requests *requests, struct layout *layout) {
    struct agreement *agreement = &requests->agreement;
    uint32_t nodes = requests->options.voter_count;
    agreement->agreed = layout_array(layout, 1, sizeof *agreement->agreed);
    agreement->replies =
        layout_array(layout, requests->request_limit, nodes * sizeof *agreement->replies);
    agreement->frame_owners =
        layout_array(layout, WIRE_FEED_FRAMES_MAX, sizeof *agreement->frame_owners);
    agreement->events = layout_array(layout, AGREE_EVENTS, nodes * sizeof *agreement->events);
}

size_t requests_place(struct engine_requests *requests, struct layout *layout,
                      struct requests_room room) {
    const struct engine_options *options = &requests->options;
    uint32_t calls = options->operations + ENGINE_SPARE_CALLS;
    uint32_t sessions = session_count(options), blocks = calls + room.blocks;
    // Two for each session open it, and skip what was abandoned. Three more ask for the leader, the
    // members and the cluster's id.
    uint32_t count = requests->request_limit = calls + 2 * sessions + room.requests + 3;
    requests->sessions = layout_array(layout, sessions, sizeof *requests->sessions);
    requests->open_requests = layout_clist_table(layout, count);
    requests->releases = layout_clist_table(layout, options->operations);
    requests->request_timers = layout_timers(layout, count);
    requests->acknowledgements.ids =
        layout_array(layout, subscription_ids_max(options), sizeof(uint32_t));
    if (options->voter_count != 0) place_agreement(requests, layout);
    size_t zeroed = layout->bytes;
    // Most handles use few slots and blocks, so each is touched only when it is first needed.
    requests->slots = layout_array(layout, count, sizeof *requests->slots);
    requests->new_blocks = layout_array(layout, blocks, WIRE_VALUE_MAX);
    requests->new_block_count = blocks;
    requests->agreement.values =
        layout_array(layout, count, options->voter_count * sizeof(struct agree_value));
    requests->agreement.frames = layout_array(
        layout, options->voter_count != 0 ? WIRE_FEED_FRAMES_MAX : 0, sizeof(struct agreed));
    return zeroed;
}

void requests_begin(struct engine_requests *requests, const struct requests_hooks *hooks,
                    uint64_t now_ns) {
    const struct engine_options *options = &requests->options;
    clist_init(&requests->young_requests);
    clist_init(&requests->old_requests);
    for (uint32_t i = 0; i < ROUTE_MAX; i++) clist_init(&requests->silences[i]);
    for (uint32_t i = options->more_sessions; i > 0; i--)
        list_append(&requests->more_sessions.unused, &requests->sessions[i].link);
    requests->hooks = hooks;
    requests->abandoned.order = NEVER;
    requests->now_ns = now_ns;
    congestion_begin(requests);
    early_copy_begin(requests);
    members_begin(requests);
    requests->random = options->seed;
    requests->sessions->nonce = options->nonce;
    // Replies to an earlier client with the same address must not match these requests.
    requests->read_sequence = requests_random(requests) >> 1;
    requests->subscription.sequence = requests->read_sequence;
    for (uint32_t i = 0; i < options->endpoint_count; i++) {
        requests->endpoints[i].address = options->endpoints[i];
    }
    requests->endpoint_count = options->endpoint_count;
    if (options->cluster != 0 && options->groups != 0)
        (void)route_set_cluster(requests, options->cluster, options->groups);
    // Clients with the same list of endpoints should not all ask the same node first.
    requests->leader = (uint32_t)(requests_random(requests) % options->endpoint_count);
    requests->leader_confirmed = ROUTE_MAX;
    if (!route_is_worth_trying(requests, requests->leader))
        requests->leader = route_after(requests, requests->leader);
}

void requests_tick(struct engine_requests *requests, bool expects_events) {
    seek_tick(requests);
    requests->early.is_due = requests->early.due_ns <= requests->now_ns;
    requests->had_watches = requests->open_watches > 0;
    requests->expected_events = expects_events;
    if (requests->had_watches || expects_events) members_tick(requests);
    // In the Byzantine mode all nodes know the client's address, and all of them send each event.
    requests->subscription.is_due = expects_events && !requests_agree(requests) &&
                                    requests_is_due(requests, requests->subscription.next_ns);
    while (request_young_ns(requests) <= requests->now_ns) request_start_timer(requests);
    TIMERS_FIRE(&requests->request_timers, requests->now_ns, request_tick, requests);
    if (requests->finished.first) request_report_finished(requests);
}

uint64_t requests_random(struct engine_requests *requests) {
    return random_next(&requests->random);
}

uint64_t requests_jitter(struct engine_requests *requests, uint64_t ns) {
    return ns - ns / 4 + requests_random(requests) % (ns / 2 + 1);
}

uint64_t requests_routine_time(struct engine_requests *requests, uint64_t ns) {
    uint64_t time_ns = requests->now_ns + requests_jitter(requests, ns);
    return time_ns - time_ns % (20 * MS_NS);
}

uint64_t requests_backoff(struct engine_requests *requests, uint64_t first_ns, uint64_t max_ns,
                          uint32_t times) {
    uint64_t ns = first_ns;
    for (uint32_t i = 0; i < times && ns < max_ns; i++) ns *= 2;
    return requests_jitter(requests, ns < max_ns ? ns : max_ns);
}

void *requests_take_block(struct engine_requests *requests) {
    void *block = requests->block;
    if (!block) {
        assert(requests->new_block_count > 0); // one for each operation, orphan and slot
        return requests->new_blocks + (size_t)--requests->new_block_count * WIRE_VALUE_MAX;
    }
    memcpy(&requests->block, block, sizeof requests->block);
    return block;
}

void requests_free_block(struct engine_requests *requests, void *block) {
    memcpy(block, &requests->block, sizeof requests->block);
    requests->block = block;
}
