// Creates, closes and ticks the engine. Also: what the other files have in common, counters, and
// messages.
//
// Time only goes forward. If the caller's clock steps back, the engine keeps the latest time that
// it has seen. After a long pause of the whole process, the engine must report lost leases before
// it accepts a reply that has arrived meanwhile. So engine_receive() begins with engine_tick(), and
// engine_tick() with the leases.
#include "conclave_random.h"
#include "engine_internal.h"

struct layout {
    size_t zeroed;
    uint8_t *memory; // NULL: only count the bytes
    size_t bytes;
};

static void *take_array(struct layout *layout, size_t count, size_t size) {
    void *array = layout->memory ? layout->memory + layout->bytes : NULL;
    layout->bytes += ROUND_UP(count * size, CACHE_LINE_BYTES);
    return array;
}

static struct hash_table take_hash_table(struct layout *layout, uint32_t objects) {
    return (struct hash_table){take_array(layout, objects + 1, sizeof(struct list)), objects + 1};
}

static struct timers take_timers(struct layout *layout, uint32_t objects) {
    return (struct timers){.heap = take_array(layout, objects + 1, sizeof(struct timer_entry))};
}

static uint32_t orphans_max(const struct engine_options *options) {
    return options->operations + ORPHANS_SPARE;
}

static uint32_t blocks_max(const struct engine_options *options) {
    return orphans_max(options) + transfer_slots(options);
}

static void place_agreement(struct engine *engine, struct layout *layout) {
    struct agreement *agreement = &engine->agreement;
    uint32_t nodes = engine->options.voter_count;
    agreement->agreed = take_array(layout, 1, sizeof *agreement->agreed);
    agreement->replies =
        take_array(layout, engine->request_count, nodes * sizeof *agreement->replies);

    agreement->events = take_array(layout, AGREE_EVENTS, nodes * sizeof *agreement->events);
}

// Places all tables in the memory behind the engine. Returns the blocks for values.
static uint8_t *place_tables(struct engine *engine, struct layout *layout) {
    const struct engine_options *options = &engine->options;
    uint32_t sessions = 1 + options->more_sessions;
    uint32_t orphans = orphans_max(options), slots = transfer_slots(options);
    // One for each operation of the caller or orphan, slot, lease, watch, session, check and return.
    // Two more ask for the leader, one for the members, and one for the cluster's id.
    engine->request_count = orphans + slots + options->leases + options->watches + sessions +
                            GRANT_CHECKS_MAX + KEPT_RETURNS_MAX + 4;
    (void)take_array(layout, 1, sizeof *engine);
    engine->sessions = take_array(layout, sessions, sizeof *engine->sessions);
    engine->requests = take_array(layout, engine->request_count, sizeof *engine->requests);
    engine->open_requests = take_hash_table(layout, engine->request_count + WIRE_SESSION_WINDOW);
    engine->open_requests.size -= WIRE_SESSION_WINDOW; // see request_bucket()
    engine->releases = take_hash_table(layout, options->operations);
    engine->request_timers = take_timers(layout, engine->request_count);
    engine->transfers.slots = take_array(layout, slots, sizeof *engine->transfers.slots);
    engine->claims = take_array(layout, options->operations, sizeof *engine->claims);
    engine->claims_by_name = take_hash_table(layout, options->operations);
    engine->claims_by_lease = take_hash_table(layout, options->operations);
    engine->claims_by_id = take_hash_table(layout, options->operations);
    engine->claim_timers = take_timers(layout, options->operations);
    engine->orphan_slots = take_array(layout, orphans, sizeof *engine->orphan_slots);
    engine->grants = take_array(layout, options->locks, sizeof *engine->grants);
    engine->grants_by_name = take_hash_table(layout, options->locks);
    engine->grants_by_lease = take_hash_table(layout, options->leases);
    engine->kept.by_token = take_hash_table(layout, options->locks);
    engine->kept.timers = take_timers(layout, options->locks);
    engine->leases = take_array(layout, options->leases, sizeof *engine->leases);
    engine->leases_by_id = take_hash_table(layout, options->leases);
    engine->lease_timers = take_timers(layout, options->leases);
    engine->lost = take_array(layout, options->leases, LOST_PER_LEASE * sizeof *engine->lost);
    engine->watches = take_array(layout, options->watches, sizeof *engine->watches);
    engine->watch_timers = take_timers(layout, options->watches);
    if (options->voter_count != 0) place_agreement(engine, layout);
    uint8_t *blocks = take_array(layout, blocks_max(options), WIRE_VALUE_MAX);
    layout->zeroed = layout->bytes;
    engine->agreement.values = take_array(layout, engine->request_count,
                                          options->voter_count * sizeof(struct agree_value));
    return blocks;
}

static void list_free_slots(struct engine *engine, uint8_t *blocks) {
    const struct engine_options *options = &engine->options;
    for (uint32_t i = engine->request_count; i-- > 0;)
        list_append(&engine->free_requests, &engine->requests[i].queue);
    for (uint32_t i = options->operations; i-- > 0;)
        list_append(&engine->free_claims, &engine->claims[i].by_name);
    for (uint32_t i = orphans_max(options); i-- > 0;)
        list_append(&engine->free_orphans, &engine->orphan_slots[i].link);
    for (uint32_t i = blocks_max(options); i-- > 0;)
        engine_free_block(engine, blocks + (size_t)i * WIRE_VALUE_MAX);
    for (uint32_t i = transfer_slots(options); i-- > 0;)
        list_append(&engine->transfers.free_slots, &engine->transfers.slots[i].link);
    for (uint32_t i = options->locks; i-- > 0;)
        list_append(&engine->free_grants, &engine->grants[i].by_name);
    for (uint32_t i = options->leases; i-- > 0;)
        list_append(&engine->free_leases, &engine->leases[i].by_id);
    for (uint32_t i = options->more_sessions; i > 0; i--)
        list_append(&engine->more_sessions.unused, &engine->sessions[i].link);
}

static struct layout measure(const struct engine_options *options) {
    struct engine engine = {.options = *options};
    struct layout layout = {0};
    (void)place_tables(&engine, &layout);
    return layout;
}

size_t engine_bytes(const struct engine_options *options) {
    return measure(options).bytes;
}

size_t engine_bytes_to_zero(const struct engine_options *options) {
    return measure(options).zeroed;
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
    engine->options = *options;
    if (options->window == 0) engine->options.window = WIRE_SESSION_WINDOW;
    list_free_slots(engine, place_tables(engine, &(struct layout){.memory = memory}));

    engine->now_ns = now_ns;
    members_begin(engine);
    engine->members.supported = engine_agrees(engine); // and so are probes
    engine->random = options->seed;
    engine->sessions->nonce = options->nonce;
    // Replies to an earlier client with the same address must not match these requests.
    engine->read_sequence = engine_random(engine) >> 1;
    for (uint32_t i = 0; i < options->endpoint_count; i++) {
        engine->endpoints[i].address = options->endpoints[i];
    }
    engine->endpoint_count = options->endpoint_count;
    if (options->cluster != 0 && options->groups != 0)
        (void)route_set_cluster(engine, options->cluster, options->groups);
    // Clients with the same list of endpoints should not all ask the same node first.
    engine->leader = (uint32_t)(engine_random(engine) % options->endpoint_count);
    engine->leader_confirmed = ROUTE_MAX;
    if (!route_is_worth_trying(engine, engine->leader))
        engine->leader = route_after(engine, engine->leader);
    return engine;
}

void engine_close(struct engine *engine) {
    engine->closed = true;
    lease_close_all(engine);
    orphan_drop_all(engine);
    claim_close_all(engine);
    watch_end_all(engine, ENGINE_CLOSED);
    transfer_close_all(engine);
    request_close_all(engine);
}

uint64_t engine_random(struct engine *engine) {
    return random_next(&engine->random);
}

uint64_t engine_jitter(struct engine *engine, uint64_t ns) {
    return ns - ns / 4 + engine_random(engine) % (ns / 2 + 1);
}

uint64_t engine_backoff(struct engine *engine, uint64_t first_ns, uint64_t max_ns, uint32_t times) {
    uint64_t ns = first_ns;
    for (uint32_t i = 0; i < times && ns < max_ns; i++) ns *= 2;
    return engine_jitter(engine, ns < max_ns ? ns : max_ns);
}

void *engine_take_block(struct engine *engine) {
    void *block = engine->block;
    assert(block); // there is one for each operation of the caller, orphan and slot
    memcpy(&engine->block, block, sizeof engine->block);
    return block;
}

void engine_free_block(struct engine *engine, void *block) {
    memcpy(block, &engine->block, sizeof engine->block);
    engine->block = block;
}

void engine_advance(struct engine *engine, uint64_t now_ns) {
    if (now_ns > engine->now_ns) engine->now_ns = now_ns;
}

// Callbacks may set timers that are due at once. The limit keeps them from doing so for ever.
static inline void fire_timers(struct engine *engine, struct timers *timers,
                               void (*tick)(struct engine *, struct timer *)) {
    for (uint32_t left = timers->count; left > 0 && timers_next_ns(timers) <= engine->now_ns;
         left--)
        tick(engine, timers_take_next(timers));
}

void engine_tick(struct engine *engine, uint64_t now_ns) {
    engine_advance(engine, now_ns);
    engine->wake_ns = NEVER; // from here on engine_is_due() finds the next time again
    fire_timers(engine, &engine->lease_timers, lease_tick); // first: see the top of this file
    if (engine->suspects.first) grant_tick(engine);
    fire_timers(engine, &engine->claim_timers, claim_tick);
    fire_timers(engine, &engine->kept.timers, keep_tick);
    if (engine->kept.due.first) keep_start_returns(engine);
    if (engine->held_polls.first) claim_poll_held(engine);
    fire_timers(engine, &engine->watch_timers, watch_tick);
    if (engine->transfers.all.first) transfer_tick(engine);
    seek_tick(engine);
    if (engine->open_watches | engine->lease_timers.count) members_tick(engine);
    while (request_young_ns(engine) <= engine->now_ns) request_start_timer(engine);
    fire_timers(engine, &engine->request_timers, request_tick);
    if (engine->finished.first) request_report_finished(engine);
}

static uint64_t earlier(uint64_t time_ns, const struct timers *timers) {
    return timers_next_ns(timers) < time_ns ? timers_next_ns(timers) : time_ns;
}

uint64_t engine_next_timeout(const struct engine *engine) {
    uint64_t next_ns = earlier(engine->wake_ns, &engine->lease_timers);
    next_ns = earlier(next_ns, &engine->claim_timers);
    next_ns = earlier(next_ns, &engine->kept.timers);
    next_ns = earlier(next_ns, &engine->watch_timers);
    if (request_young_ns(engine) < next_ns) next_ns = request_young_ns(engine);
    return earlier(next_ns, &engine->request_timers);
}

uint64_t engine_cluster(const struct engine *engine) {
    return engine->cluster ? engine->cluster : engine->options.cluster;
}
uint32_t engine_groups(const struct engine *engine) {
    return engine->cluster ? wire_group_count(engine->group) : 0;
}
uint32_t engine_group(const struct engine *engine) {
    return wire_group_number(engine->group);
}
void engine_learn_cluster(struct engine *engine) {
    engine->learn_requested = true;
}
uint64_t engine_session(const struct engine *engine) {
    return engine->sessions->id;
}
bool engine_has_results(const struct engine *engine) {
    return engine->finished.first != NULL;
}
uint64_t engine_leader(const struct engine *engine) {
    return engine->endpoints[engine->leader].address;
}

#define QUOTA(name)                                                                                \
    "This identity has used up its quota of " name ": free some, or ask the operator for more."
static const char *full_table(uint16_t table) {
    static const char *const quotas[] = {
        QUOTA("sessions"), QUOTA("leases"),
        QUOTA("claims"),   QUOTA("keys") " A forgotten decision counts for 60 s.",
        QUOTA("bytes"),    QUOTA("watches")};
    switch (table) {
    case WIRE_TABLE_SESSION:
        return "The cluster has reached its limit of clients ([limits] sessions): a client that "
               "ends makes room at once, a client that was killed after a minute.";
    case WIRE_TABLE_LEASE:
        return "The cluster has reached its limit of leases ([limits] leases): revoke some.";
    case WIRE_TABLE_LOCK:
        return "The cluster has reached its limit of names that are locked or waited for ([limits] "
               "locks): release some.";
    case WIRE_TABLE_CLAIM:
        return "The cluster has reached its limit of holders and waiters ([limits] claims): "
               "release some locks, or try without waiting.";
    case WIRE_TABLE_KEY:
        return "The cluster has reached its limit of keys ([limits] keys): delete "
               "some keys.";
    case WIRE_TABLE_DECISION:
        return "The cluster has reached its limit of decisions (an eighth of [limits] keys and "
               "pieces): forget some.";
    case WIRE_TABLE_PIECE:
        return "The cluster has no more space for values and long names ([limits] pieces): delete "
               "some keys.";
    case WIRE_TABLE_LEASE_CLAIMS:
        return "This lease has reached the limit of 65,536 locks, waits and candidacies: use "
               "several leases.";
    case WIRE_TABLE_LEASE_KEYS:
        return "This lease has reached the limit of 65,536 keys: use several leases.";
    case WIRE_TABLE_DISK:
        return "The disks of the cluster are full, so it takes no new data: free space on the "
               "nodes "
               "that 'conclave status' names, or delete keys.";
    case WIRE_TABLE_PRINCIPAL:
        return "The cluster has reached its limit of roles and identities: remove some.";
    case WIRE_TABLE_REVOCATION:
        return "The cluster has reached its limit of revocations: remove the identity. If this was "
               "a fingerprint, you can also revoke the whole name.";
    default:
        return table >= WIRE_TABLE_QUOTA && table < WIRE_TABLE_QUOTA + WIRE_QUOTA_REQUESTS
                   ? quotas[table - WIRE_TABLE_QUOTA]
                   : NULL;
    }
}

#define LACKS(permission, what)                                                                    \
    "This identity lacks the permission '" permission "'" what                                     \
    ": an operator can add it with 'conclave role set'."
static const char *denial(uint16_t detail) {
    static const char *const permissions[] = {LACKS("read", " for this name"),
                                              LACKS("write", " for this name"),
                                              LACKS("lock", " for this name"),
                                              LACKS("force", " for this name"),
                                              LACKS("monitor", ""),
                                              LACKS("admin", "")};
    if (detail > 0 && detail < WIRE_DENIED_IDENTITY) return permissions[__builtin_ctz(detail)];
    if (detail == WIRE_DENIED_REVOKED)
        return "These credentials were revoked: ask the operator for new ones.";
    if (detail == WIRE_DENIED_IN_BFT)
        return "A cluster in the Byzantine mode cannot change its members, choose its leader, hold "
               "an upgrade or trace requests. 'conclave status' lists its nodes. For others, "
               "restore a backup into a new cluster.";
    if (detail == WIRE_DENIED_NO_VOTERS)
        return "The cluster is in the Byzantine mode, but these credentials lack its list of "
               "voters: append the cluster's file voters.pem to them, and restart the program.";
    if (detail == WIRE_DENIED_OWNER)
        return "The lease belongs to another identity, and using it needs the permission 'admin'.";
    return "The credentials are valid, but the cluster does not have their identity: an operator "
           "can add it with 'conclave identity set'.";
}

const char *engine_problem(const struct engine *engine) {
    static const char *const sentences[] = {
        [TROUBLE_NONE] = NULL,
        [TROUBLE_SILENT] = "The last node that was asked is silent: check that the nodes run, that "
                           "the endpoints are right, and that no firewall blocks UDP.",
        [TROUBLE_NO_LEADER] =
            "Some nodes answer, but none of them leads: an election is in progress, or too few "
            "nodes can reach each other. More than half are needed.",
        [TROUBLE_NO_AGREEMENT] =
            "Too few nodes have given the same answer. In the Byzantine mode, more than two thirds "
            "must run and reach each other, and the endpoints must name all nodes.",
        [TROUBLE_BUSY] = "The leader is overloaded, or this identity has reached its quota of "
                         "requests: send fewer.",
        [TROUBLE_CLUSTER] = "An endpoint belongs to another cluster: check the list of endpoints "
                            "and the cluster id.",
        [TROUBLE_NO_BACKUP] = LACKS("backup", ", which is part of 'admin'"),
        [TROUBLE_TOO_OLD] =
            "The cluster is too old for this request: upgrade all nodes to the release of this "
            "client. "
            "'conclave status' must show feature level 10 for commits, 11 for a put that begins "
            "anew, and 12 for kept locks and conversions.",
        [TROUBLE_GROUP] = "The cluster has fewer groups than requested: use a lower number.",
    };
    if (engine->trouble == TROUBLE_BUSY && engine_agrees(engine))
        return "The nodes are overloaded or not ready, or this identity has reached its quota of "
               "requests: see 'conclave status --check'.";
    if (engine->trouble == TROUBLE_DENIED) return denial(engine->detail);
    return engine->trouble == TROUBLE_FULL ? full_table(engine->detail)
                                           : sentences[engine->trouble];
}

bool engine_is_outdated(const struct engine *engine, uint64_t *issued_s, uint64_t *before_s) {
    *issued_s = engine->dates >> 32;
    *before_s = (uint32_t)engine->dates;
    return engine->trouble == TROUBLE_DENIED && engine->detail == WIRE_DENIED_REVOKED &&
           engine->dates != 0;
}

uint64_t engine_counter(const struct engine *engine, enum engine_counter counter) {
    return engine->counters[counter];
}

void engine_note(struct engine *engine, enum engine_counter counter) {
    engine_count(engine, counter);
}

static const char *const counter_names[] = {
    [ENGINE_COUNT_DATAGRAMS_SENT] = "datagrams_sent",
    [ENGINE_COUNT_DATAGRAMS_RECEIVED] = "datagrams_received",
    [ENGINE_COUNT_REQUESTS_SENT] = "requests_sent",
    [ENGINE_COUNT_REQUESTS_RESENT] = "requests_resent",
    [ENGINE_COUNT_REPLIES] = "replies",
    [ENGINE_COUNT_DROP_FRAME] = "drop_frame",
    [ENGINE_COUNT_DROP_SOURCE] = "drop_source",
    [ENGINE_COUNT_DROP_CLUSTER] = "drop_cluster",
    [ENGINE_COUNT_DROP_GROUP] = "drop_group",
    [ENGINE_COUNT_DROP_TYPE] = "drop_type",
    [ENGINE_COUNT_DROP_STALE] = "drop_stale",
    [ENGINE_COUNT_DROP_STATUS] = "drop_status",
    [ENGINE_COUNT_NOT_LEADER] = "not_leader",
    [ENGINE_COUNT_HINTS_FOLLOWED] = "hints_followed",
    [ENGINE_COUNT_HINTS_IGNORED] = "hints_ignored",
    [ENGINE_COUNT_ENDPOINTS_ADDED] = "endpoints_added",
    [ENGINE_COUNT_ROTATIONS] = "rotations",
    [ENGINE_COUNT_LEADER_QUESTIONS] = "leader_questions",
    [ENGINE_COUNT_LEADER_CHANGES] = "leader_changes",
    [ENGINE_COUNT_BUSY] = "busy",
    [ENGINE_COUNT_WINDOW_FULL] = "window_full",
    [ENGINE_COUNT_LIMIT] = "limit",
    [ENGINE_COUNT_TIMEOUTS] = "timeouts",
    [ENGINE_COUNT_UNKNOWN] = "unknown",
    [ENGINE_COUNT_SESSIONS_OPENED] = "sessions_opened",
    [ENGINE_COUNT_SESSIONS_LOST] = "sessions_lost",
    [ENGINE_COUNT_STALE_SEQUENCE] = "stale_sequence",
    [ENGINE_COUNT_EVENTS] = "events",
    [ENGINE_COUNT_EVENTS_STALE] = "events_stale",
    [ENGINE_COUNT_POLLS] = "polls",
    [ENGINE_COUNT_GRANTS_BY_POLL] = "grants_by_poll",
    [ENGINE_COUNT_REENTRIES] = "reentries",
    [ENGINE_COUNT_TAKEN] = "taken",
    [ENGINE_COUNT_RETRIES_ALL] = "retries_all",
    [ENGINE_COUNT_WATCH_QUESTIONS] = "watch_questions",
    [ENGINE_COUNT_WATCH_EVENTS] = "watch_events",
    [ENGINE_COUNT_WATCH_REPEATED] = "watch_repeated",
    [ENGINE_COUNT_KEEPALIVES] = "keepalives",
    [ENGINE_COUNT_KEEPALIVES_FAILED] = "keepalives_failed",
    [ENGINE_COUNT_LEASES_LOST] = "leases_lost",
    [ENGINE_COUNT_SENDS_FAILED] = "sends_failed",
    [ENGINE_COUNT_SESSIONS_SHARED] = "sessions_shared",
    [ENGINE_COUNT_SESSIONS_REFUSED] = "sessions_refused",
    [ENGINE_COUNT_RETRIES_HELD] = "retries_held",
    [ENGINE_COUNT_TRAINS_LOST] = "trains_lost",
    [ENGINE_COUNT_POLLS_HELD] = "polls_held",
    [ENGINE_COUNT_MEMBERS_LEARNED] = "members_learned",
    [ENGINE_COUNT_RELAYS] = "relays",
    [ENGINE_COUNT_PROBES] = "probes",
    [ENGINE_COUNT_PATHS_NARROW] = "paths_narrow",
    [ENGINE_COUNT_NOTES_REFUSED] = "notes_refused",
    [ENGINE_COUNT_ORPHANS] = "orphans",
    [ENGINE_COUNT_ORPHANS_GRANTED] = "orphans_granted",
    [ENGINE_COUNT_ORPHANS_REFUSED] = "orphans_refused",
    [ENGINE_COUNT_DENIALS_POSTPONED] = "denials_postponed",
    [ENGINE_COUNT_CREDENTIALS_REPLACED] = "credentials_replaced",
    [ENGINE_COUNT_RETIRED_REFUSED] = "retired_refused",
    [ENGINE_COUNT_RETIRED_FORGOTTEN] = "retired_forgotten",
    [ENGINE_COUNT_HANDSHAKES] = "handshakes",
    [ENGINE_COUNT_HANDSHAKES_FAILED] = "handshakes_failed",
    [ENGINE_COUNT_HANDSHAKES_REPEATED] = "handshakes_repeated",
    [ENGINE_COUNT_TRAINS_REFUSED] = "trains_refused",
    [ENGINE_COUNT_FEED_GAPS] = "feed_gaps",
    [ENGINE_COUNT_FEEDS_REFUSED] = "feeds_refused",
    [ENGINE_COUNT_COMMITS_REPEATED] = "commits_repeated",
    [ENGINE_COUNT_UPLOADS_REPEATED] = "uploads_repeated",
    [ENGINE_COUNT_UPLOADS_DROPPED] = "uploads_dropped",
    [ENGINE_COUNT_WANTED] = "wanted",
    [ENGINE_COUNT_WANTED_SEARCHES] = "wanted_searches",
    [ENGINE_COUNT_KEPT_REUSED] = "kept_reused",
    [ENGINE_COUNT_KEPT_RETURNS] = "kept_returns",
    [ENGINE_COUNT_KEPT_RETURNS_REFUSED] = "kept_returns_refused",
    [ENGINE_COUNT_KEPT_EVICTED] = "kept_evicted",
    [ENGINE_COUNT_DISAGREEMENTS] = "disagreements",
};
static_assert(sizeof counter_names / sizeof *counter_names == ENGINE_COUNTERS,
              "every counter has a name");

const char *engine_counter_name(uint32_t counter) {
    return counter < ENGINE_COUNTERS ? counter_names[counter] : NULL;
}
