// The round of the consensus stage. See stage_consensus.h.
#include "stage_consensus.h"

#include <stdatomic.h>

// ---------------------------------------------------------------- orders of other threads

#define ORDER_TRANSFER (1u << 16) // to the node in the lower bits; 0: to any
#define ORDER_REMOVED  (1u << 17) // then there is nothing to transfer

void stage_consensus_transfer_leadership(struct stage_consensus *stage, uint16_t to) {
    atomic_store(&stage->order, ORDER_TRANSFER | to);
}

void stage_consensus_tell_removed(struct stage_consensus *stage) {
    atomic_store(&stage->order, ORDER_REMOVED);
}

static void take_order(struct stage_consensus *stage) {
    if (atomic_load_explicit(&stage->order, memory_order_relaxed) == 0) return;
    uint32_t order = atomic_exchange(&stage->order, 0);
    if (order == ORDER_REMOVED)
        membership_note_removed(stage->membership);
    else
        core_add_event(&stage->core, RAFT_EVENT_TRANSFER_LEADERSHIP)->transfer.peer =
            (uint16_t)order;
}

// ---------------------------------------------------------------- the round

// The stage may have read the clock after the caller did, in the round before. Its time never goes
// back.
static void set_clock(struct stage_consensus *stage, uint64_t now_ns) {
    if (now_ns > stage->core.now_ns) stage->core.now_ns = now_ns;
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

uint32_t stage_consensus_poll(struct stage_consensus *stage, uint64_t now_ns) {
    if (stage->core.failure != NULL) return 0;
    set_clock(stage, now_ns);
    comms_begin_round(stage->comms);
    if (tracer_round_due(stage->tracer, now_ns)) tracer_begin_round(stage->tracer);

    uint32_t work = writer_collect(stage->writer, snapshots_completed, stage->snapshots);
    take_order(stage);
    service_upkeep(stage->service);
    service_release_held(stage->service);
    service_release_tries(stage->service);
    uint32_t received = stage_consensus_receive(stage);
    // Read the clock again after the last message was taken, see raft_step().
    if (received > 0 && stage->core.options.clock != NULL)
        set_clock(stage, stage->core.options.clock(stage->core.options.clock_context));
    work += received + step_raft(stage);
    if (stage->core.options.security.handshakes != NULL) comms_tell_gate_who_leads(stage->comms);
    if (tracer_is_on(stage->tracer)) {
        tracer_stepped(stage->tracer);
        tracer_time_followers(stage->tracer);
    }
    service_stepped(stage->service);
    send_raft_messages(stage); // before this node's own write begins (thesis 10.2.1)
    comms_flush(stage->comms);
    uint32_t writes = writer_persist(stage->writer, snapshots_log_rules(stage->snapshots));
    snapshots_stepped(stage->snapshots);

    uint32_t applied =
        service_apply(stage->service, writes + stage->core.effects.message_count > 0);
    if (applied > 0) watches_note_past(stage->watches, raft_last(stage->raft));
    work += writes + applied;
    if (stage->core.birth == 0 || stage->core.founder) learn_birth(stage);
    work += service_answer_reads(stage->service);
    work += watches_answer(stage->watches, raft_role(stage->raft) == WIRE_ROLE_LEADER);
    work += snapshots_step(stage->snapshots, work > 0);
    work += membership_step(stage->membership);
    if (stage->core.effects.heartbeat) comms_probe_paths(stage->comms);
    work += snapshots_scrub(stage->snapshots);
    service_search_waits(stage->service);
    if (stage->core.now_ns >= stage->reports.due_ns) {
        tracer_switch_on(stage->tracer);
        reports_step(&stage->reports);
        work++;
    }
    comms_end_round(stage->comms);
    return work;
}

// Every part of the round that can continue by itself, or at a certain time, must report it here.
// Too early is harmless, too late is a bug. `sim --check-wake` finds it: the simulator also polls
// stages that are not due, and checks that nothing happens.
uint64_t stage_consensus_wake_ns(const struct stage_consensus *stage) {
    if (stage->core.failure != NULL) return UINT64_MAX;
    if (comms_has_packets(stage->comms) || writer_has_completions(stage->writer) ||
        atomic_load_explicit(&stage->order, memory_order_relaxed) != 0 ||
        stage->core.event_count > 0 ||
        writer_is_due(stage->writer, snapshots_log_rules(stage->snapshots)))
        return 0;
    uint64_t wake_ns = min_u64(raft_wake_ns(stage->raft), service_wake_ns(stage->service));
    wake_ns = min_u64(wake_ns, watches_wake_ns(stage->watches));
    wake_ns = min_u64(wake_ns, membership_wake_ns(stage->membership));
    wake_ns = min_u64(wake_ns, stage->reports.due_ns);
    return min_u64(wake_ns, snapshots_wake_ns(stage->snapshots));
}

const char *stage_consensus_check(const struct stage_consensus *stage) {
    if (stage->core.failure != NULL) return NULL; // it has stopped in the middle of a round
    const char *broken[] = {comms_check(stage->comms),           writer_check(stage->writer),
                            watches_check(stage->watches),       snapshots_check(stage->snapshots),
                            membership_check(stage->membership), service_check(stage->service)};
    for (size_t i = 0; i < sizeof broken / sizeof *broken; i++)
        if (broken[i] != NULL) return broken[i];
    return NULL;
}
