// Changes of members. An operator only sets goals in the table. The leader then moves towards them, one
// log entry at a time, so a command that is cut off or a leader that dies leaves nothing half done.
//
// protocol/wire/members_steps.c chooses the steps. This file tells it what the leader knows,
// and proposes the tables.
#include "membership_internal.h"

// A transfer that fails stops proposals for an election timeout. So the next one waits for a few.
#define TRANSFER_PAUSE_ELECTIONS 3u

static bool works(const struct membership *membership, uint16_t id) {
    return id == membership->core->options.id ||
           raft_peer_works(membership->raft, id, membership->core->now_ns);
}

static void propose_table(struct membership *membership, const struct wire_members *table) {
    struct member_changes *changes = &membership->changes;
    changes->next = *table;
    changes->proposed = true;
    raft_io_add_event(membership->io, RAFT_EVENT_CHANGE_MEMBERS)->members = &changes->next;
}

void changes_follow_table(struct membership *membership) {
    struct member_changes *changes = &membership->changes;
    changes->proposed = false;
    comms_follow_table(membership->comms);
    ranking_follow_table(membership);
    const struct wire_member *own =
        members_find(raft_members(membership->raft), membership->core->options.id);
    changes->own_is_recorded |= own != NULL && comms_member_endpoint(membership->comms, own) ==
                                                   comms_own_endpoint(membership->comms);
    core_ask_for_review(membership->core);
    membership->hello_exchange.due_ns = 0;
}

bool membership_hand_over(struct membership *membership, uint16_t to) {
    struct member_changes *changes = &membership->changes;
    uint64_t pause_ns = TRANSFER_PAUSE_ELECTIONS * membership->core->options.election_ns;
    if (changes->transferred_ns != 0 &&
        membership->core->now_ns - changes->transferred_ns < pause_ns)
        return false;
    changes->transferred_ns = membership->core->now_ns;
    raft_io_add_event(membership->io, RAFT_EVENT_TRANSFER_LEADERSHIP)->transfer.peer = to;
    return true;
}

// ---------------------------------------------------------------- addresses

static void record_address(const struct membership *membership, struct wire_member *member,
                           uint64_t endpoint) {
    if (endpoint != 0 && endpoint_ip(endpoint, member->ip))
        member->port = (uint16_t)(endpoint - wire_group_number(membership->core->options.group));
}

// The first table gets the addresses in use. Later ones get those of nodes that have moved.
static void record_addresses(const struct membership *membership, struct wire_members *table) {
    bool first = table->version == 0;
    for (struct wire_member *member = table->list; member < table->list + table->count; member++) {
        const struct peer *peer = comms_find_peer(membership->comms, member->id);
        if (peer == NULL && (first || !membership->changes.own_is_recorded))
            record_address(membership, member, comms_own_endpoint(membership->comms));
        if (peer != NULL && (first || (peer->moved && raft_peer_answers(membership->raft, peer->id,
                                                                        membership->core->now_ns))))
            record_address(membership, member, peer->endpoint);
    }
    table->version += first || memcmp(table, raft_members(membership->raft), sizeof *table) != 0;
}

// ---------------------------------------------------------------- voters

// Thesis 4.2.1: each round ends when the learner has what the leader had at its beginning.
static void time_catch_up_round(struct membership *membership, struct peer *peer) {
    uint64_t match = raft_match(membership->raft, peer->id), last = raft_last(membership->raft);
    bool in_time =
        membership->core->now_ns - peer->round.began_ns <= membership->core->options.election_ns;
    bool ended = match != 0 && match >= min_u64(peer->round.index, last);
    if (ended || !in_time) peer->round.short_enough = ended && in_time && peer->round.index != 0;
    if (!ended) return;
    peer->round.index = last;
    peer->round.began_ns = membership->core->now_ns;
}

static bool has_caught_up(const struct membership *membership, uint16_t id) {
    const struct peer *peer = comms_find_peer(membership->comms, id);
    return peer != NULL && peer->round.short_enough && works(membership, id);
}

static struct members_view view_of(const struct membership *membership,
                                   const struct wire_members *table) {
    struct members_view view = {.leader = membership->core->options.id};
    for (uint32_t i = 0; i < table->count; i++) {
        uint16_t id = table->list[i].id;
        view.answer |= (uint32_t)raft_peer_answers(membership->raft, id, membership->core->now_ns)
                       << i;
        view.work |= (uint32_t)works(membership, id) << i;
        view.caught_up |= (uint32_t)has_caught_up(membership, id) << i;
    }
    return view;
}

// `candidates`: bit i stands for table->list[i].
static void hand_over_to_best(struct membership *membership, const struct wire_members *table,
                              uint32_t candidates) {
    uint16_t best = 0, preferred = membership_next_leader(membership);
    for (uint32_t i = 0; i < table->count; i++) {
        uint16_t id = table->list[i].id;
        if (!(candidates >> i & 1)) continue;
        if (best == 0 || id == preferred ||
            raft_match(membership->raft, id) > raft_match(membership->raft, best))
            best = id;
        if (id == preferred) break;
    }
    if (best != 0) membership_hand_over(membership, best);
}

// ---------------------------------------------------------------- the leader's steps

void membership_follow(struct membership *membership, const struct wire_members *first) {
    struct member_changes *changes = &membership->changes;
    if (atomic_load(&changes->offered_is_full)) return;
    changes->offered = *first;
    atomic_store(&changes->offered_is_full, true);
    core_ask_for_review(membership->core);
}

static bool has_work(const struct membership *membership, const struct wire_members *table) {
    bool work =
        !raft_members_committed(membership->raft) || members_lag(table, &membership->changes.first);
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++) {
        const struct peer *peer = comms_find_peer(membership->comms, m->id);
        work |= m->goal == WIRE_GOAL_GONE || (m->goal == WIRE_GOAL_VOTER && !member_votes(m));
        work |= member_is_unheard(m);
        work |=
            peer != NULL && peer->moved && wire_group_number(membership->core->options.group) == 0;
    }
    return work;
}

// Moves `next` one step towards the operator's goals, or hands over if another member must lead.
static void plan_table(struct membership *membership, struct wire_members *next) {
    struct member_changes *changes = &membership->changes;
    if (atomic_load(&changes->offered_is_full)) {
        changes->first = changes->offered;
        atomic_store(&changes->offered_is_full, false);
    }
    const struct members_view view = view_of(membership, next);
    if (next->version == 0 || wire_group_number(membership->core->options.group) == 0) {
        record_addresses(membership, next);
        members_note_answers(next, &view);
    } else {
        members_follow(next, &changes->first);
    }
    if (memcmp(next, raft_members(membership->raft), sizeof *next) != 0) return;
    uint32_t leaders = members_step(next, &view);
    if (leaders == 0 && memcmp(next, raft_members(membership->raft), sizeof *next) == 0)
        leaders = members_better_informed(next, &changes->first, &view);
    hand_over_to_best(membership, next, leaders);
}

uint64_t membership_review_due_ns(const struct membership *membership) {
    bool due = atomic_load_explicit(&membership->core->review_due, memory_order_relaxed);
    return due ? membership->changes.due_ns : UINT64_MAX;
}

void membership_review(struct membership *membership) {
    const struct wire_members *table = raft_members(membership->raft);
    membership->changes.due_ns = membership->core->now_ns + membership->core->options.heartbeat_ns;
    // Entries that are not applied yet may raise the level, or limit the state.
    atomic_store(&membership->core->review_due,
                 machine_applied(membership->machine) < raft_commit(membership->raft));
    EACH_MEMBER(membership->comms, table, member, peer) {
        if (!member_votes(member)) time_catch_up_round(membership, peer);
    }
    bool may_change = raft_may_change_members(membership->raft);
    struct wire_members next = *table;
    if (may_change) plan_table(membership, &next);
    if (memcmp(&next, table, sizeof next) != 0) propose_table(membership, &next);
    if (!may_change || has_work(membership, table)) core_ask_for_review(membership->core);
}

// ---------------------------------------------------------------- requests of operators

struct wire_progress membership_progress(const struct membership *membership,
                                         const struct wire_member *member) {
    const struct raft *raft = membership->raft;
    if (member->id == membership->core->options.id)
        return (struct wire_progress){.state = WIRE_PROGRESS_LEADS};
    bool lags = !raft_peer_works(raft, member->id, membership->core->now_ns) ||
                (!member_votes(member) && member->goal == WIRE_GOAL_VOTER &&
                 !has_caught_up(membership, member->id));
    uint64_t received = min_u64(raft_received(raft, member->id), raft_commit(raft));
    return (struct wire_progress){
        .behind = (uint32_t)min_u64(raft_commit(raft) - received, UINT32_MAX),
        .state = !raft_peer_answers(raft, member->id, membership->core->now_ns)
                     ? WIRE_PROGRESS_SILENT
                 : lags ? WIRE_PROGRESS_CATCHES_UP
                        : WIRE_PROGRESS_WORKS};
}

// An operator has moved the member, but it still runs where it was.
static bool is_at_old_address(const struct membership *membership,
                              const struct wire_member *member) {
    uint64_t recorded = comms_member_endpoint(membership->comms, member);
    const struct peer *peer = comms_find_peer(membership->comms, member->id);
    if (recorded == 0) return false;
    if (peer == NULL)
        return membership->changes.own_is_recorded &&
               recorded != comms_own_endpoint(membership->comms);
    return recorded != peer->endpoint && !peer->moved &&
           raft_peer_answers(membership->raft, peer->id, membership->core->now_ns);
}

void membership_send_list(struct membership *membership, uint64_t endpoint,
                          const struct wire_request *request) {
    const struct wire_members *table = machine_members(membership->machine);
    if (table == NULL || raft_role(membership->raft) != WIRE_ROLE_LEADER) {
        comms_refuse(membership->comms, endpoint, request,
                     table == NULL ? WIRE_BUSY : WIRE_NOT_LEADER);
        return;
    }
    struct wire_member_list list = {.members = members_for_clients(table)};
    for (uint32_t i = 0; i < table->count; i++) {
        list.progress[i] = membership_progress(membership, &table->list[i]);
        list.at_old_address |= (uint64_t)is_at_old_address(membership, &table->list[i]) << i;
        list.precedence[i] =
            preference_precedence(&membership->ranking.preference, table->list[i].id);
    }
    const struct machine_reply reply = {.sequence = request->sequence, .op = request->op};
    comms_send_reply(membership->comms, endpoint, &reply, machine_number(membership->machine),
                     &list, sizeof list);
}

// WIRE_OK: the table is as requested, and committed.
static enum wire_status_code try_change(struct membership *membership,
                                        const struct wire_request *request, uint16_t *refusal) {
    const struct wire_members *table = raft_members(membership->raft);
    struct wire_members next = *table;
    struct wire_member_change change;
    memcpy(&change, wire_request_value(request), sizeof change);
    if (request->mode != WIRE_CHANGE_LEAD &&
        wire_group_number(membership->core->options.group) != 0)
        return WIRE_OTHER_GROUP;
    if (table->version == 0 || membership->changes.proposed ||
        !raft_may_change_members(membership->raft))
        return WIRE_BUSY;
    const struct members_rules rules = {.groups = wire_group_count(membership->core->options.group),
                                        .overtaken = request->version != 0 &&
                                                     request->version != table->version};
    const struct members_view view = view_of(membership, table);
    *refusal = members_apply_change(&next, request->mode, &change, rules);
    if (*refusal == 0) *refusal = members_check_change(table, &view, request->mode, &change);
    bool changes = next.version != table->version;
    if (*refusal != 0) return WIRE_MISMATCH;
    if (changes && rules.overtaken) return WIRE_CONFLICT;
    if (changes)
        propose_table(membership, &next);
    else if (request->mode == WIRE_CHANGE_LEAD && change.id != membership->core->options.id)
        membership_hand_over(membership, change.id);
    else
        return WIRE_OK;
    return WIRE_BUSY;
}

bool membership_change(struct membership *membership, uint64_t endpoint,
                       const struct wire_request *request) {
    struct machine_reply reply = {.sequence = request->sequence, .op = request->op};
    bool proposed = membership->changes.proposed;
    uint64_t transferred_ns = membership->changes.transferred_ns;
    if (request->mode != WIRE_CHANGE_NOTHING)
        reply.status = try_change(membership, request, &reply.detail);
    if (request->mode == WIRE_CHANGE_LEAD && reply.status == WIRE_OK)
        preference_keep_leader(&membership->ranking.preference);
    if (membership->changes.proposed && !proposed)
        audit_change(membership->audit, endpoint, request);
    if (membership->changes.transferred_ns != transferred_ns)
        audit_action(membership->audit, endpoint, request);
    core_count(membership->core, CONSENSUS_COUNT_CHANGES_REFUSED,
               reply.status != WIRE_OK && reply.status != WIRE_BUSY);
    if (reply.status != WIRE_OK) comms_send_reply(membership->comms, endpoint, &reply, 0, NULL, 0);
    return reply.status == WIRE_OK;
}
