// Rollback detection: what this node can prove about the disks of other nodes.
//
// A node whose machine was restored from a snapshot cannot tell that it has lost entries. So each
// tick records how much of the log every voter has, and the other nodes tell that node (hello.c).
//
// There are three sources: the ticks that were applied, the ticks after them in the
// log, and the replies that a leader has received. The second matters most after a restart, when a
// node applies nothing until it has a leader.
#include "membership_internal.h"

static struct raft_log_end entry_at(const struct raft *raft, uint64_t index) {
    uint64_t term = index != 0 ? raft_term_at(raft, index) : 0;
    return (struct raft_log_end){term, term != 0 ? index : 0};
}

static struct raft_log_end newer(struct raft_log_end a, struct raft_log_end b) {
    return raft_log_end_before(a, b) ? b : a;
}

uint32_t membership_list_seen(const struct membership *membership,
                              struct wire_seen seen[WIRE_SEEN_MAX]) {
    const struct wire_members *table = raft_members(membership->raft);
    uint32_t count = 0;
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++) {
        bool own = m->id == membership->core->options.id;
        struct raft_log_end has =
            entry_at(membership->raft,
                     own ? raft_durable(membership->raft) : raft_match(membership->raft, m->id));
        if (has.term != 0 && member_votes(m))
            seen[count++] = (struct wire_seen){.node = m->id, .term = has.term, .index = has.index};
    }
    return count;
}

// NULL: the entry is something else.
static const struct wire_request *tick_at(const struct raft *raft, uint64_t index) {
    struct raft_entry entry = raft_entry_at(raft, index);
    const struct wire_request *tick = entry.data;
    return entry.type == RAFT_ENTRY_COMMAND && entry.length >= sizeof *tick &&
                   tick->op == WIRE_OP_TICK && entry.length >= sizeof *tick + tick->value_length
               ? tick
               : NULL;
}

// This tick may never be committed, and then a later leader may replace the entries that it names. So
// only those entries count that the tick's leader had applied.
static void read_tick(struct membership *membership, const struct wire_request *tick) {
    for (uint32_t i = 0; i < tick->value_length / sizeof(struct wire_seen); i++) {
        struct wire_seen seen;
        memcpy(&seen, (const uint8_t *)(tick + 1) + i * sizeof seen, sizeof seen);
        struct peer *peer = comms_find_peer(membership->comms, seen.node);
        struct raft_log_end had = seen.index <= tick->applied
                                      ? (struct raft_log_end){seen.term, seen.index}
                                      : entry_at(membership->raft, tick->applied);
        if (peer != NULL) peer->known_end = newer(peer->known_end, had);
    }
}

// Reads each entry once, unless it has been replaced.
static void read_unapplied_ticks(struct membership *membership) {
    const struct raft *raft = membership->raft;
    struct raft_log_end *read = &membership->rollback.read;
    uint64_t index = machine_applied(membership->machine) + 1, last = raft_last(raft);
    if (read->index >= index && entry_at(raft, read->index).term == read->term)
        index = read->index + 1;
    if (index < raft_first(raft)) index = raft_first(raft);
    for (; index <= last; index++) {
        const struct wire_request *tick = tick_at(raft, index);
        if (tick != NULL) read_tick(membership, tick);
    }
    *read = entry_at(raft, last);
}

struct raft_log_end rollback_known_end(struct membership *membership, uint16_t node) {
    const struct peer *peer = comms_find_peer(membership->comms, node);
    struct raft_log_end newest = {0};
    (void)machine_acknowledged(membership->machine, node, &newest.term, &newest.index);
    read_unapplied_ticks(membership);
    if (peer != NULL) newest = newer(newest, peer->known_end);
    return newer(newest, entry_at(membership->raft, raft_match(membership->raft, node)));
}
