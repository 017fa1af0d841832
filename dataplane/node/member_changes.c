// See member_changes.h. wire/members_steps.c chooses the steps. This file tells it what the leader
// knows, and proposes the tables.
#include <string.h>

#include "members.h"
#include "stage_consensus.h"

// A transfer that fails stops proposals for an election timeout. So the next one waits for a few.
#define TRANSFER_PAUSE_ELECTIONS 3u

static bool works(const struct stage_consensus *stage, uint16_t id) {
    return id == stage->core.options.id || raft_peer_works(stage->raft, id, stage->core.now_ns);
}

static void propose_table(struct stage_consensus *stage, const struct wire_members *table) {
    struct consensus_members *members = &stage->members;
    members->next = *table;
    members->proposed = true;
    core_add_event(&stage->core, RAFT_EVENT_CHANGE_MEMBERS)->members = &members->next;
}

void consensus_members_stepped(struct stage_consensus *stage) {
    struct consensus_members *members = &stage->members;
    members->proposed = false;
    comms_follow_table(stage->comms);
    const struct wire_member *own = members_find(raft_members(stage->raft), stage->core.options.id);
    members->own_is_recorded |=
        own != NULL && comms_member_endpoint(stage->comms, own) == comms_own_endpoint(stage->comms);
    core_ask_for_review(&stage->core);
    stage->roll_call.due_ns = 0;
}

void consensus_hand_over(struct stage_consensus *stage, uint16_t to) {
    struct consensus_members *members = &stage->members;
    uint64_t pause_ns = TRANSFER_PAUSE_ELECTIONS * stage->core.options.election_ns;
    if (members->transferred_ns != 0 && stage->core.now_ns - members->transferred_ns < pause_ns)
        return;
    members->transferred_ns = stage->core.now_ns;
    core_add_event(&stage->core, RAFT_EVENT_TRANSFER_LEADERSHIP)->transfer.peer = to;
}

// ---------------------------------------------------------------- addresses

static void record_address(const struct stage_consensus *stage, struct wire_member *member,
                           uint64_t endpoint) {
    if (endpoint != 0 && endpoint_ip(endpoint, member->ip))
        member->port = (uint16_t)(endpoint - wire_group_number(stage->core.options.group));
}

// The first table gets the addresses in use. Later ones get those of nodes that have moved.
static void record_addresses(const struct stage_consensus *stage, struct wire_members *table) {
    bool first = table->version == 0;
    for (struct wire_member *member = table->list; member < table->list + table->count; member++) {
        const struct peer *peer = comms_find_peer(stage->comms, member->id);
        if (peer == NULL && (first || !stage->members.own_is_recorded))
            record_address(stage, member, comms_own_endpoint(stage->comms));
        if (peer != NULL && (first || (peer->moved && raft_peer_answers(stage->raft, peer->id,
                                                                        stage->core.now_ns))))
            record_address(stage, member, peer->endpoint);
    }
    table->version += first || memcmp(table, raft_members(stage->raft), sizeof *table) != 0;
}

// ---------------------------------------------------------------- voters

// Thesis 4.2.1: each round ends when the learner has what the leader had at its beginning.
static void time_round(struct stage_consensus *stage, struct peer *peer) {
    uint64_t match = raft_match(stage->raft, peer->id), last = raft_last(stage->raft);
    bool in_time = stage->core.now_ns - peer->round.began_ns <= stage->core.options.election_ns;
    bool ended = match != 0 && match >= min_u64(peer->round.index, last);
    if (ended || !in_time) peer->round.short_enough = ended && in_time && peer->round.index != 0;
    if (!ended) return;
    peer->round.index = last;
    peer->round.began_ns = stage->core.now_ns;
}

static bool has_caught_up(const struct stage_consensus *stage, uint16_t id) {
    const struct peer *peer = comms_find_peer(stage->comms, id);
    return peer != NULL && peer->round.short_enough && works(stage, id);
}

static struct members_view view_of(const struct stage_consensus *stage,
                                   const struct wire_members *table) {
    struct members_view view = {.leader = stage->core.options.id};
    for (uint32_t i = 0; i < table->count; i++) {
        uint16_t id = table->list[i].id;
        view.answer |= (uint32_t)raft_peer_answers(stage->raft, id, stage->core.now_ns) << i;
        view.work |= (uint32_t)works(stage, id) << i;
        view.caught_up |= (uint32_t)has_caught_up(stage, id) << i;
    }
    return view;
}

// `candidates`: bit i stands for table->list[i].
static void hand_over_to_best(struct stage_consensus *stage, const struct wire_members *table,
                              uint32_t candidates) {
    uint16_t best = 0;
    for (uint32_t i = 0; i < table->count; i++) {
        uint16_t id = table->list[i].id;
        if (candidates >> i & 1 &&
            (best == 0 || raft_match(stage->raft, id) > raft_match(stage->raft, best)))
            best = id;
    }
    if (best != 0) consensus_hand_over(stage, best);
}

// ---------------------------------------------------------------- the leader's steps

void stage_consensus_follow_members(struct stage_consensus *stage,
                                    const struct wire_members *first) {
    struct consensus_members *members = &stage->members;
    if (atomic_load(&members->offered_is_full)) return;
    members->offered = *first;
    atomic_store(&members->offered_is_full, true);
    core_ask_for_review(&stage->core);
}

static bool has_work(const struct stage_consensus *stage, const struct wire_members *table) {
    bool work = !raft_members_committed(stage->raft) || members_lag(table, &stage->members.first);
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++) {
        const struct peer *peer = comms_find_peer(stage->comms, m->id);
        work |= m->goal == WIRE_GOAL_GONE || (m->goal == WIRE_GOAL_VOTER && !member_votes(m));
        work |= member_is_unheard(m);
        work |= peer != NULL && peer->moved && wire_group_number(stage->core.options.group) == 0;
    }
    return work;
}

static void plan_table(struct stage_consensus *stage, struct wire_members *next) {
    struct consensus_members *members = &stage->members;
    if (atomic_load(&members->offered_is_full)) {
        members->first = members->offered;
        atomic_store(&members->offered_is_full, false);
    }
    const struct members_view view = view_of(stage, next);
    if (next->version == 0 || wire_group_number(stage->core.options.group) == 0) {
        record_addresses(stage, next);
        members_note_answers(next, &view);
    } else {
        members_follow(next, &members->first);
    }
    if (memcmp(next, raft_members(stage->raft), sizeof *next) == 0)
        hand_over_to_best(stage, next, members_step(next, &view));
}

uint64_t consensus_members_due_ns(const struct stage_consensus *stage) {
    bool due = atomic_load_explicit(&stage->core.review_due, memory_order_relaxed);
    return due ? stage->members.due_ns : UINT64_MAX;
}

void consensus_members_step(struct stage_consensus *stage) {
    const struct wire_members *table = raft_members(stage->raft);
    stage->members.due_ns = stage->core.now_ns + stage->core.options.heartbeat_ns;
    // Entries that are not applied yet may raise the level, or limit the state.
    atomic_store(&stage->core.review_due,
                 machine_applied(stage->machine) < raft_commit(stage->raft));
    if (machine_level(stage->machine) < MACHINE_LEVEL_MEMBERS) return;
    EACH_MEMBER(stage->comms, table, member, peer) {
        if (!member_votes(member)) time_round(stage, peer);
    }
    bool may_change = raft_may_change_members(stage->raft);
    struct wire_members next = *table;
    if (may_change) plan_table(stage, &next);
    if (memcmp(&next, table, sizeof next) != 0) propose_table(stage, &next);
    bool short_of_space = consensus_limit_state(stage);
    if (!may_change || short_of_space || has_work(stage, table)) core_ask_for_review(&stage->core);
}

// ---------------------------------------------------------------- requests of operators

static struct wire_progress progress_of(const struct stage_consensus *stage,
                                        const struct wire_member *member) {
    const struct raft *raft = stage->raft;
    if (member->id == stage->core.options.id)
        return (struct wire_progress){.state = WIRE_PROGRESS_LEADS};
    bool lags = !raft_peer_works(raft, member->id, stage->core.now_ns) ||
                (!member_votes(member) && member->goal == WIRE_GOAL_VOTER &&
                 !has_caught_up(stage, member->id));
    uint64_t received = min_u64(raft_received(raft, member->id), raft_commit(raft));
    return (struct wire_progress){
        .behind = (uint32_t)min_u64(raft_commit(raft) - received, UINT32_MAX),
        .state = !raft_peer_answers(raft, member->id, stage->core.now_ns) ? WIRE_PROGRESS_SILENT
                 : lags                                                   ? WIRE_PROGRESS_CATCHES_UP
                                                                          : WIRE_PROGRESS_WORKS};
}

// An operator has moved the member, but it still runs where it was.
static bool is_at_old_address(const struct stage_consensus *stage,
                              const struct wire_member *member) {
    uint64_t recorded = comms_member_endpoint(stage->comms, member);
    const struct peer *peer = comms_find_peer(stage->comms, member->id);
    if (recorded == 0) return false;
    if (peer == NULL)
        return stage->members.own_is_recorded && recorded != comms_own_endpoint(stage->comms);
    return recorded != peer->endpoint && !peer->moved &&
           raft_peer_answers(stage->raft, peer->id, stage->core.now_ns);
}

void consensus_answer_member_list(struct stage_consensus *stage, uint64_t endpoint,
                                  const struct wire_request *request) {
    const struct wire_members *table = machine_members(stage->machine);
    if (table == NULL || raft_role(stage->raft) != WIRE_ROLE_LEADER) {
        comms_refuse(stage->comms, endpoint, request, table == NULL ? WIRE_BUSY : WIRE_NOT_LEADER);
        return;
    }
    struct wire_member_list list = {.members = members_for_clients(table)};
    for (uint32_t i = 0; i < table->count; i++) {
        list.progress[i] = progress_of(stage, &table->list[i]);
        list.at_old_address |= (uint64_t)is_at_old_address(stage, &table->list[i]) << i;
    }
    const struct machine_reply reply = {.sequence = request->sequence, .op = request->op};
    comms_send_reply(stage->comms, endpoint, &reply, machine_number(stage->machine), &list,
                     sizeof list);
}

// WIRE_OK: the table is as requested, and committed.
static uint16_t try_change(struct stage_consensus *stage, const struct wire_request *request,
                           uint16_t *refusal) {
    const struct wire_members *table = raft_members(stage->raft);
    struct wire_members next = *table;
    struct wire_member_change change;
    memcpy(&change, wire_request_value(request), sizeof change);
    if (request->mode != WIRE_CHANGE_LEAD && wire_group_number(stage->core.options.group) != 0)
        return WIRE_OTHER_GROUP;
    if (table->version == 0 || stage->members.proposed || !raft_may_change_members(stage->raft))
        return WIRE_BUSY;
    const struct members_rules rules = {
        .groups = wire_group_count(stage->core.options.group),
        .marks_unheard = machine_level(stage->machine) >= MACHINE_LEVEL_7,
        .overtaken = request->version != 0 && request->version != table->version};
    const struct members_view view = view_of(stage, table);
    *refusal = members_apply_change(&next, request->mode, &change, rules);
    if (*refusal == 0) *refusal = members_check_change(table, &view, request->mode, &change);
    bool changes = next.version != table->version;
    if (*refusal != 0) return WIRE_MISMATCH;
    if (changes && rules.overtaken) return WIRE_CONFLICT;
    if (changes)
        propose_table(stage, &next);
    else if (request->mode == WIRE_CHANGE_LEAD && change.id != stage->core.options.id)
        consensus_hand_over(stage, change.id);
    else
        return WIRE_OK;
    return WIRE_BUSY;
}

void consensus_change_members(struct stage_consensus *stage, uint64_t endpoint,
                              const struct wire_request *request) {
    struct machine_reply reply = {.sequence = request->sequence, .op = request->op};
    bool proposed = stage->members.proposed;
    if (request->mode != WIRE_CHANGE_NOTHING)
        reply.status = try_change(stage, request, &reply.detail);
    if (stage->members.proposed && !proposed) audit_members(stage->audit, endpoint, request);
    core_count(&stage->core, CONSENSUS_COUNT_CHANGES_REFUSED,
               reply.status != WIRE_OK && reply.status != WIRE_BUSY);
    if (reply.status == WIRE_OK)
        consensus_queue_read(stage, endpoint, request);
    else
        comms_send_reply(stage->comms, endpoint, &reply, 0, NULL, 0);
}
