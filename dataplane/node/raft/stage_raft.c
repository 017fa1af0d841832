// The consensus stage with Raft: how it opens, and its round. See raft_protocol.h.
#include "stage_raft.h"

#include <stdio.h>

#include "raft_protocol.h"

// ---------------------------------------------------------------- opening

#define BACKLOG_BYTES_MAX (1u << 30)

static void *create(struct stage_consensus *shared, char error[256]) {
    struct stage_raft *stage = core_take(&shared->core, sizeof *stage, error);
    if (stage == NULL) return NULL;
    stage->shared = shared;
    stage->core = &shared->core;
    return stage;
}

// Raft needs only the index and the term of a snapshot, and the store reports them.
static void begin_loading(void *context) {}
static void load_bytes(void *context, const void *bytes, uint32_t length) {}

// Enough for the largest state and its snapshot.
static uint32_t largest_backlog(uint32_t bytes, const struct machine_limits *limits) {
    while (bytes < 2 * machine_bytes(limits) && bytes != 0 && bytes < BACKLOG_BYTES_MAX) bytes *= 2;
    return bytes;
}

// The old memory stays, because a backlog may be in it. So this happens only once.
static bool grow(void *context, const struct machine_limits *limits, char error[256]) {
    struct stage_raft *stage = context;
    const struct node_options *o = &stage->core->options;
    if (stage->raft == NULL || stage->has_largest_backlog ||
        largest_backlog(o->log_bytes, limits) == largest_backlog(o->log_bytes, &o->limits))
        return true;
    void *memory = node_memory_reserve(&stage->core->memory, raft_backlog_memory(BACKLOG_BYTES_MAX),
                                       false, error);
    if (memory != NULL) raft_set_backlog(stage->raft, memory, BACKLOG_BYTES_MAX);
    return stage->has_largest_backlog = memory != NULL;
}

static bool open_core(struct stage_raft *stage, const struct store_recovered *found,
                      char error[256]) {
    const struct node_options *o = &stage->core->options;
    struct raft_options options = {
        .id = o->id,
        .node_count = found->node_count,
        .election_ns = o->election_ns,
        .heartbeat_ns = o->heartbeat_ns,
        .log_entries = o->log_entries,
        .log_bytes = o->log_bytes,
        .window_entries = o->window_entries,
        .answer_ns = o->answer_ns,
        .pause_ns = o->pause_ns,
        .late_ns = o->late_ns,
        .resend_ns = RAFT_RESEND_NS,
        .lease_reads = o->lease_reads,
        .memory = o->memory,
        .backlog_bytes = largest_backlog(o->log_bytes, &o->limits),
        .seed = o->seed,
        .noop = &o->limits,
        .noop_length = sizeof o->limits,
        .recovering = found->condition != STORE_WHOLE,
        .floor_term = found->floor_term,
        .floor_index = found->floor_index,
        .promise_ns = found->promise_us * 1000ull,
    };
    memcpy(options.nodes, found->nodes, sizeof options.nodes);
    void *memory = core_take(stage->core, raft_bytes(&options), error);
    if (memory == NULL) return false;
    options.backlog = node_memory_reserve(&stage->core->memory,
                                          raft_backlog_memory(options.backlog_bytes), false, error);
    if (options.backlog == NULL) return false;
    stage->core->replica.answers = &raft_answers;
    stage->raft = stage->core->replica.raft = raft_create(memory, &options);
    if (stage->raft != NULL)
        raft_restore_hard_state(stage->raft, found->term, found->vote);
    else
        snprintf(error, 256,
                 "the [raft] settings contradict each other: log_entries and log_size must be "
                 "powers of two, and heartbeat at most a third of election");
    return stage->raft != NULL;
}

static bool open_modules(void *context, const struct consensus_links *links,
                         const struct store_recovered *found, char error[256]) {
    struct stage_raft *stage = context;
    struct stage_consensus *shared = stage->shared;
    stage->comms = shared->comms;
    if (!open_core(stage, found, error)) return false;
    raft_io_open(&stage->io, shared);
    stage->io.own_log_size =
        wire_log_size(stage->core->options.log_entries, stage->core->options.log_bytes);
    stage->tracer = tracer_open(shared, &stage->io, links->port_traced, error);
    stage->membership = membership_open(shared, &stage->io, error);
    stage->snapshots = raft_snapshots_open(shared, &stage->io, error);
    if (stage->tracer == NULL || stage->membership == NULL || stage->snapshots == NULL)
        return false;
    const struct raft_service_parts parts = {.io = &stage->io,
                                             .tracer = stage->tracer,
                                             .snapshots = stage->snapshots,
                                             .membership = stage->membership};
    stage->service = raft_service_open(shared, &parts, error);
    return stage->service != NULL;
}

static void restore_snapshot(void *context, const struct store_recovered *found) {
    struct stage_raft *stage = context;
    raft_restore_snapshot(stage->raft, found->snapshot_index, found->snapshot_term,
                          found->snapshot_time_ns);
    raft_restore_members(stage->raft, machine_members(stage->shared->machine));
}

static bool restore_entry(void *context, uint64_t index, const struct raft_entry *entry) {
    struct stage_raft *stage = context;
    return raft_restore_entry(stage->raft, index, entry);
}

static void start(void *context, struct store *store, const struct store_recovered *found) {
    struct stage_raft *stage = context;
    raft_start(stage->raft, stage->core->now_ns);
    comms_begin(stage->comms);
    stage->core->cluster_uid = found->cluster_uid;
    stage->core->seed_node = found->seed_node;
    membership_begin(stage->membership, store, found);
}

// ---------------------------------------------------------------- the round

static void take_command(struct stage_raft *stage) { // that another thread has left
    if (atomic_load_explicit(&stage->shared->command, memory_order_relaxed) == 0) return;
    uint32_t command = atomic_exchange(&stage->shared->command, 0);
    if (command == STAGE_COMMAND_REMOVED)
        membership_note_removed(stage->membership);
    else
        raft_io_add_event(&stage->io, RAFT_EVENT_TRANSFER_LEADERSHIP)->transfer.peer =
            (uint16_t)command ?: membership_next_leader(stage->membership);
}

// A watch leaves the table with each answer, and its client then asks again.
#define SERVED_LINGER_NS SECOND_NS

// A deferred follower gets its entries late, and sleeps. So a node allows that only while no client
// watches at it, or reaches the leader through it.
static void allow_deferral(struct stage_raft *stage) {
    const struct core *core = stage->core;
    uint64_t count =
        core->counters[CONSENSUS_COUNT_WATCHES] + core->counters[CONSENSUS_COUNT_RELAYED];
    if (count != stage->served.count || watches_count(stage->shared->watches) > 0)
        stage->served.until_ns = core->now_ns + SERVED_LINGER_NS;
    stage->served.count = count;
    bool deferrable = core->now_ns >= stage->served.until_ns && !core->restoring;
    if (deferrable != raft_is_deferrable(stage->raft) && stage->io.event_count < RAFT_EVENTS_MAX)
        raft_io_add_event(&stage->io, RAFT_EVENT_DEFERRABLE)->deferrable = deferrable;
}

// After entries were applied. All nodes use as much of their logs as the smallest one has.
static void follow_log_size(struct stage_raft *stage) {
    uint16_t size = machine_log_size(stage->shared->machine);
    if (size == stage->log_size) return;
    stage->log_size = size;
    raft_io_add_event(&stage->io, RAFT_EVENT_LIMIT_LOG)->log_limit =
        (struct raft_log_size){wire_log_entries(size), wire_log_bytes(size)};
}

static uint32_t step_raft(struct stage_raft *stage) {
    raft_step(stage->raft, stage->core->now_ns, stage->io.events, stage->io.event_count,
              &stage->io.effects);
    uint32_t work = stage->io.event_count + stage->io.effects.message_count;
    stage->io.event_count = 0; // events that are added from here on are for the next round
    membership_stepped(stage->membership);
    return work;
}

// The frames for one node leave before those for the next one are written.
static void send_raft_messages(struct stage_raft *stage) {
    const struct raft_effects *effects = &stage->io.effects;
    for (uint32_t i = 0; i < effects->message_count; i++) {
        const struct raft_message *message = &effects->messages[i];
        raft_io_send(&stage->io, message, snapshots_room_kib(stage->shared->snapshots));
        if (tracer_is_open(stage->tracer)) tracer_message(stage->tracer, message);
        if (i + 1 == effects->message_count || message[1].peer != message->peer)
            comms_send_now(stage->comms);
    }
}

// Notes the cluster UID once it is known, and when this node stops being the seed node.
static void learn_cluster_uid(struct stage_raft *stage) {
    uint64_t cluster_uid = stage->core->cluster_uid != 0
                               ? stage->core->cluster_uid
                               : machine_cluster_uid(stage->shared->machine);
    // After the seed node has committed an entry of its own term, a majority has its state. A blank
    // disk that appears later is one that has lost its data.
    bool seed_node = stage->core->seed_node && !raft_leader_ready(stage->raft);
    if (cluster_uid == stage->core->cluster_uid && seed_node == stage->core->seed_node) return;
    stage->core->cluster_uid = cluster_uid;
    stage->core->seed_node = seed_node;
    writer_save_cluster_uid(stage->shared->writer);
}

static uint32_t poll_round(void *context, bool due) {
    struct stage_raft *stage = context;
    struct stage_consensus *shared = stage->shared;
    if (tracer_round_due(stage->tracer, stage->core->now_ns)) tracer_begin_round(stage->tracer);

    uint32_t work = writer_collect(shared->writer, raft_snapshots_completed, stage->snapshots);
    take_command(stage);
    if (due) raft_service_maintenance(stage->service);
    raft_service_release_paced(stage->service);
    raft_service_release_tries(stage->service);
    uint32_t received = stage_raft_receive(stage);
    // Read the clock again after the last message was taken, see raft_step().
    if (received > 0) stage_consensus_read_clock(shared);
    if (received > 0 && stage->core->options.late_ns != 0) allow_deferral(stage);
    work += received + step_raft(stage);
    if (stage->core->options.security.handshakes != NULL) comms_tell_gate_who_leads(stage->comms);
    if (tracer_is_on(stage->tracer)) {
        tracer_stepped(stage->tracer);
        tracer_time_followers(stage->tracer);
    }
    raft_service_stepped(stage->service);
    send_raft_messages(stage); // before this node's own write begins (thesis 10.2.1)
    uint32_t writes = raft_io_persist(&stage->io, raft_snapshots_log_rules(stage->snapshots));
    raft_snapshots_stepped(stage->snapshots);

    uint32_t applied = raft_service_apply(stage->service, writes > 0);
    if (applied > 0) {
        watches_note_past(shared->watches);
        follow_log_size(stage);
    }
    work += writes + applied;
    if (stage->core->cluster_uid == 0 || stage->core->seed_node) learn_cluster_uid(stage);
    work += raft_service_answer_reads(stage->service);
    work += watches_answer(shared->watches, raft_role(stage->raft) == WIRE_ROLE_LEADER);
    comms_send_now(stage->comms); // no client waits for the rest of the round
    work += raft_snapshots_step(stage->snapshots, work > 0);
    work += membership_step(stage->membership);
    if (stage->io.effects.heartbeat) raft_io_probe_paths(&stage->io);
    work += snapshots_scrub(shared->snapshots);
    service_step(shared->service);
    if (stage->core->now_ns >= shared->reports.due_ns) {
        tracer_switch_on(stage->tracer);
        reports_step(&shared->reports);
        work++;
    }
    return work;
}

static uint64_t round_wake_ns(const void *context) {
    const struct stage_raft *stage = context;
    if (stage->io.event_count > 0) return 0;
    uint64_t wake_ns = raft_io_write_due_ns(&stage->io, raft_snapshots_log_rules(stage->snapshots));
    wake_ns = min_u64(wake_ns, raft_wake_ns(stage->raft));
    wake_ns = min_u64(wake_ns, raft_service_wake_ns(stage->service));
    wake_ns = min_u64(wake_ns, membership_wake_ns(stage->membership));
    return min_u64(wake_ns, raft_snapshots_wake_ns(stage->snapshots));
}

static const char *check_invariants(const void *context) {
    const struct stage_raft *stage = context;
    const char *broken = raft_snapshots_check(stage->snapshots);
    if (broken == NULL) broken = membership_check(stage->membership);
    return broken != NULL ? broken : raft_service_check(stage->service);
}

// ---------------------------------------------------------------- for the host

static const char *counter_name(uint32_t i) {
    return raft_counter_name((enum raft_counter)i);
}

static uint64_t counter_value(const void *raft, uint32_t i) {
    return raft_counter(raft, (enum raft_counter)i);
}

static struct counter_group core_counters(const void *context) {
    const struct stage_raft *stage = context;
    return (struct counter_group){"raft", RAFT_COUNTERS, counter_name, counter_value, stage->raft};
}

// The modules around Raft count in core->counters.
static void add_counters(const void *context, struct counters *counters) {}

static const struct wire_members *members(const void *context) {
    const struct stage_raft *stage = context;
    return membership_table(stage->membership);
}

static void follow_members(void *context, const struct wire_members *first) {
    struct stage_raft *stage = context;
    membership_follow(stage->membership, first);
}

static struct node_leader followed_leader(const void *context) {
    const struct stage_raft *stage = context;
    const struct raft *raft = stage->raft;
    return (struct node_leader){raft_role(raft) == WIRE_ROLE_LEADER ? 0 : raft_leader(raft),
                                raft_term(raft), raft_leader_overdue_ns(raft),
                                raft_is_deferred(raft)};
}

static void tell_leader_gone(void *context, uint64_t term) {
    struct stage_raft *stage = context;
    raft_io_add_event(&stage->io, RAFT_EVENT_LEADER_GONE)->gone.term = term;
}

// Raft trusts every node.
static struct node_byzantine_faults lies(const void *context) {
    return (struct node_byzantine_faults){0};
}

const struct node_protocol raft_protocol = {
    .store_mark = 0,
    .members_may_change = true,
    .logs_may_differ = true,
    .create = create,
    .begin_loading = begin_loading,
    .load_bytes = load_bytes,
    .open = open_modules,
    .restore_snapshot = restore_snapshot,
    .restore_entry = restore_entry,
    .start = start,
    .core_counters = core_counters,
    .add_counters = add_counters,
    .grow = grow,
    .poll = poll_round,
    .wake_ns = round_wake_ns,
    .check = check_invariants,
    .members = members,
    .follow_members = follow_members,
    .followed_leader = followed_leader,
    .tell_leader_gone = tell_leader_gone,
    .lies = lies,
};
