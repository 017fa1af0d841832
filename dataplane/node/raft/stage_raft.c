// The consensus stage with Raft: how it opens, and its round. See stage_consensus.h.
#include <stdio.h>
#include <string.h>

#include "raft/serve/raft_service.h"

// ---------------------------------------------------------------- opening

#define BACKLOG_BYTES_MAX (1u << 30)

// Enough for the largest state and its snapshot.
static uint32_t largest_backlog(const struct node_options *o) {
    uint32_t bytes = o->log_bytes;
    while (bytes < 2 * machine_bytes(&o->limits) && bytes != 0 && bytes < BACKLOG_BYTES_MAX)
        bytes *= 2;
    return bytes;
}

static bool open_core(struct stage_consensus *stage, const struct store_recovered *found,
                      char error[256]) {
    const struct node_options *o = &stage->core.options;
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
        .lease_reads = o->lease_reads,
        .memory = o->memory,
        .backlog_bytes = largest_backlog(o),
        .seed = o->seed,
        .noop = &o->limits,
        .noop_length = sizeof o->limits,
        .recovering = found->condition != STORE_WHOLE,
        .floor_term = found->floor_term,
        .floor_index = found->floor_index,
        .promise_ns = found->promise_us * 1000ull,
    };
    memcpy(options.nodes, found->nodes, sizeof options.nodes);
    void *memory = core_take(&stage->core, raft_bytes(&options), error);
    if (memory == NULL) return false;
    options.backlog = node_memory_reserve(&stage->core.memory,
                                          raft_backlog_memory(options.backlog_bytes), false, error);
    if (options.backlog == NULL) return false;
    stage->raft = stage->core.replica.raft = raft_create(memory, &options);
    if (stage->raft != NULL)
        raft_restore_hard_state(stage->raft, found->term, found->vote);
    else
        snprintf(error, 256,
                 "the [raft] settings contradict each other: log_entries and log_size must be "
                 "powers of two, and heartbeat at most a third of election");
    return stage->raft != NULL;
}

static bool open_own_parts(struct stage_consensus *stage, char error[256]) {
    stage->membership = membership_open(&stage->core, stage->comms, stage->audit, stage->raft,
                                        stage->machine, error);
    stage->raft_snapshots = raft_snapshots_open(stage, error);
    if (stage->membership == NULL || stage->raft_snapshots == NULL) return false;
    const struct raft_service_parts parts = {.tracer = stage->tracer,
                                             .snapshots = stage->raft_snapshots,
                                             .membership = stage->membership};
    stage->raft_service = raft_service_open(stage, &parts, error);
    return stage->raft_service != NULL;
}

static void restore_snapshot(struct stage_consensus *stage, const struct store_recovered *found) {
    raft_restore_snapshot(stage->raft, found->snapshot_index, found->snapshot_term,
                          found->snapshot_time_ns);
    raft_restore_members(stage->raft, machine_members(stage->machine));
}

static bool restore_entry(struct stage_consensus *stage, uint64_t index,
                          const struct raft_entry *entry) {
    return raft_restore_entry(stage->raft, index, entry);
}

static void start(struct stage_consensus *stage, struct store *store,
                  const struct store_recovered *found) {
    raft_start(stage->raft, stage->core.now_ns);
    comms_begin(stage->comms);
    stage->core.birth = found->birth;
    stage->core.founder = found->founder;
    membership_begin(stage->membership, store, found);
}

// ---------------------------------------------------------------- the round

static void take_command(struct stage_consensus *stage) {
    if (atomic_load_explicit(&stage->command, memory_order_relaxed) == 0) return;
    uint32_t command = atomic_exchange(&stage->command, 0);
    if (command == STAGE_COMMAND_REMOVED)
        membership_note_removed(stage->membership);
    else
        core_add_event(&stage->core, RAFT_EVENT_TRANSFER_LEADERSHIP)->transfer.peer =
            (uint16_t)command;
}

static uint32_t step_raft(struct stage_consensus *stage) {
    raft_step(stage->raft, stage->core.now_ns, stage->core.events, stage->core.event_count,
              &stage->core.effects);
    uint32_t work = stage->core.event_count + stage->core.effects.message_count;
    stage->core.event_count = 0; // events that are added from here on are for the next round
    membership_stepped(stage->membership);
    return work;
}

static void send_raft_messages(struct stage_consensus *stage) {
    for (uint32_t i = 0; i < stage->core.effects.message_count; i++) {
        const struct raft_message *message = &stage->core.effects.messages[i];
        comms_send_raft_message(stage->comms, message, snapshots_room_kib(stage->snapshots));
        if (tracer_is_open(stage->tracer)) tracer_message(stage->tracer, message);
    }
}

// Notes the cluster's birth id once it is known, and the end of a founder's task.
static void learn_birth(struct stage_consensus *stage) {
    uint64_t birth = stage->core.birth != 0 ? stage->core.birth : machine_birth(stage->machine);
    // After the founder has committed an entry of its own term, a majority has its state. A blank
    // disk that appears later is one that has lost its data.
    bool founder = stage->core.founder && !raft_leader_ready(stage->raft);
    if (birth == stage->core.birth && founder == stage->core.founder) return;
    stage->core.birth = birth;
    stage->core.founder = founder;
    writer_save_birth(stage->writer);
}

static uint32_t poll_round(struct stage_consensus *stage) {
    if (tracer_round_due(stage->tracer, stage->core.now_ns)) tracer_begin_round(stage->tracer);

    uint32_t work = writer_collect(stage->writer, raft_snapshots_completed, stage->raft_snapshots);
    take_command(stage);
    raft_service_upkeep(stage->raft_service);
    raft_service_release_held(stage->raft_service);
    raft_service_release_tries(stage->raft_service);
    uint32_t received = stage_consensus_receive(stage);
    // Read the clock again after the last message was taken, see raft_step().
    if (received > 0) stage_consensus_read_clock(stage);
    work += received + step_raft(stage);
    if (stage->core.options.security.handshakes != NULL) comms_tell_gate_who_leads(stage->comms);
    if (tracer_is_on(stage->tracer)) {
        tracer_stepped(stage->tracer);
        tracer_time_followers(stage->tracer);
    }
    raft_service_stepped(stage->raft_service);
    send_raft_messages(stage); // before this node's own write begins (thesis 10.2.1)
    comms_flush(stage->comms);
    uint32_t writes =
        writer_persist(stage->writer, raft_snapshots_log_rules(stage->raft_snapshots));
    raft_snapshots_stepped(stage->raft_snapshots);

    uint32_t applied =
        raft_service_apply(stage->raft_service, writes + stage->core.effects.message_count > 0);
    if (applied > 0) watches_note_past(stage->watches, raft_last(stage->raft));
    work += writes + applied;
    if (stage->core.birth == 0 || stage->core.founder) learn_birth(stage);
    work += raft_service_answer_reads(stage->raft_service);
    work += watches_answer(stage->watches, raft_role(stage->raft) == WIRE_ROLE_LEADER);
    work += raft_snapshots_step(stage->raft_snapshots, work > 0);
    work += membership_step(stage->membership);
    if (stage->core.effects.heartbeat) comms_probe_paths(stage->comms);
    work += snapshots_scrub(stage->snapshots);
    service_search_waits(stage->service);
    if (stage->core.now_ns >= stage->reports.due_ns) {
        tracer_switch_on(stage->tracer);
        reports_step(&stage->reports);
        work++;
    }
    return work;
}

static uint64_t round_wake_ns(const struct stage_consensus *stage) {
    if (stage->core.event_count > 0 ||
        writer_is_due(stage->writer, raft_snapshots_log_rules(stage->raft_snapshots)))
        return 0;
    uint64_t wake_ns =
        min_u64(raft_wake_ns(stage->raft), raft_service_wake_ns(stage->raft_service));
    wake_ns = min_u64(wake_ns, membership_wake_ns(stage->membership));
    return min_u64(wake_ns, raft_snapshots_wake_ns(stage->raft_snapshots));
}

static const char *check_parts(const struct stage_consensus *stage) {
    const char *broken = raft_snapshots_check(stage->raft_snapshots);
    if (broken == NULL) broken = membership_check(stage->membership);
    return broken != NULL ? broken : raft_service_check(stage->raft_service);
}

const struct protocol protocol_raft = {open_core, open_own_parts, restore_snapshot, restore_entry,
                                       start,     poll_round,     round_wake_ns,    check_parts};
