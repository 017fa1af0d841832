// Repairs a log that damage on the disk has cut, if no other node has a whole log.
//
// An example: each of three logs is damaged in two places. Every entry is intact on some disk, but no
// node can lead, because none reaches its floor, the newest entry that it had. So each node rebuilds
// the log that ended with its floor, the wanted log. It uses the entries that it can still read (its
// remnants), and asks the other nodes for the rest. They answer from their logs and their remnants.
//
// Disks also have entries that were replaced later, so each entry must be shown to belong to the
// wanted log. That works backwards from the floor. If an entry belongs to it, so do
//   - the entry before it in any log that has it (thesis 3.5, Log Matching), and
//   - all earlier entries of its term, because one leader has appended all of them to one log.
// A question names the oldest entry that is known in this way, and the gap before it. The node that
// answers applies the same two rules. When the wanted log has been traced back to the present one, the
// node appends it, and can take part in elections again (consensus/raft/recovery.c). If a leader
// appears earlier, it sends all missing entries.
//
// The appended entries overwrite the remnants on disk. If power fails meanwhile, the node still knows
// its floor, and continues with what it has. To keep the other copies for that case, the nodes write one
// after the other.
#include "membership_internal.h"

#define APPEND_EVENTS 64u // entries that a round appends
// Each node has this many election timeouts to write its log and win an election, before the next node
// begins to write.
#define SLICE_ELECTIONS 3u
#define STUCK_SLICES    3u // after the time slice of the last node

// Indexes and terms identify entries only within one cluster. If power fails just after a cluster
// has begun, a node may have the UID only in its log.
static bool is_own_cluster(const struct membership *membership, uint64_t cluster_uid) {
    const struct raft *raft = membership->raft;
    uint64_t own = membership->core->cluster_uid;
    if (own == cluster_uid) return true;
    for (uint64_t i = raft_first(raft); own == 0 && i <= raft_last(raft); i++) {
        struct raft_entry entry = raft_entry_at(raft, i);
        own = machine_entry_cluster_uid(entry.type, entry.data, entry.length);
    }
    return own == cluster_uid;
}

// ---------------------------------------------------------------- at start

// Memory for the remnants. 0: the log was not cut, or can't be repaired.
static size_t memory_wanted(const struct membership *membership) {
    const struct node_options *o = &membership->core->options;
    uint64_t floor = raft_hard_state(membership->raft).floor_index,
             base = raft_first(membership->raft) - 1;
    if (o->memory || !raft_below_floor(membership->raft) || floor <= base ||
        floor - base > o->log_entries)
        return 0;
    return remnants_bytes(floor - base, o->log_bytes);
}

static void keep_remnant(void *context, const struct store_remnant *remnant) {
    (void)remnants_add(context, remnant);
}

// Reads the entries behind the damage that has cut the log, before new entries overwrite them. If
// there is no memory for them, the node continues without them.
void repair_begin(struct membership *membership, struct store *store) {
    struct log_repair *repair = &membership->repair;
    const struct raft_hard_state hard = raft_hard_state(membership->raft);
    const struct wire_members *table = raft_members(membership->raft);
    uint64_t base = raft_first(membership->raft) - 1,
             election_ns = membership->core->options.election_ns;
    uint32_t place = 0;
    while (place < table->count && table->list[place].id != membership->core->options.id) place++;
    *repair = (struct log_repair){
        .active = !membership->core->options.memory && raft_below_floor(membership->raft),
        .next = hard.floor_index,
        .next_term = hard.floor_term,
        .end = raft_last(membership->raft),
        .due_ns = membership->core->now_ns + election_ns,
        .write_ns = membership->core->now_ns + (1 + SLICE_ELECTIONS * place) * election_ns,
        .progress_ns = membership->core->now_ns,
    };
    char ignored[256];
    size_t bytes = memory_wanted(membership);
    void *memory = bytes > 0 ? core_take(membership->core, bytes, ignored) : NULL;
    if (memory == NULL) return;
    remnants_create(&repair->remnants, memory, base, hard.floor_index - base,
                    membership->core->options.log_bytes);
    store_remnants(store, keep_remnant, &repair->remnants);
}

// ---------------------------------------------------------------- collecting

// The term of the entry before this one of the wanted log. 0: not known.
static uint64_t term_before(const struct membership *membership,
                            const struct store_remnant *known) {
    const struct store_remnant *before =
        remnants_at(&membership->repair.remnants, known->index - 1);
    uint64_t term = known->entry.term;
    if (known->prev_term != 0) return known->prev_term;
    if (before != NULL && (before->written == REMNANT_CONFIRMED || before->entry.term == term))
        return before->entry.term;
    return raft_term_at(membership->raft, known->index - 1) == term ? term : 0;
}

// Follows the wanted log backwards, as far as the remnants show it. True: up to the present log.
static bool trace_back(struct membership *membership) {
    struct log_repair *repair = &membership->repair;
    while (raft_term_at(membership->raft, repair->next) != repair->next_term) {
        const struct store_remnant *known = remnants_at(&repair->remnants, repair->next);
        if (known == NULL || known->entry.term != repair->next_term) return false;
        uint64_t term = term_before(membership, known);
        if (term == 0 && repair->next > 1) return false;
        repair->next--;
        repair->next_term = term;
    }
    return true;
}

// Asks all known nodes, because the damage can hide changes of the members.
static void ask_for_gap(struct membership *membership) {
    const struct log_repair *repair = &membership->repair;
    const struct remnants *remnants = &repair->remnants;
    uint64_t before = repair->next - 1;
    if (repair->next <= remnants->base) return; // the wanted log contradicts the snapshot
    while (before > remnants->base && remnants_at(remnants, before) == NULL) before--;
    comms_flush(membership->comms); // each message gets its own frame
    EACH_PEER(membership->comms, peer) {
        struct route route = comms_route_to(membership->comms, peer->id);
        struct wire_repair *out =
            comms_node_message(membership->comms, route, WIRE_REPAIR, 0, sizeof *out);
        if (out == NULL) continue; // the next step asks again
        out->first = before + 1;
        out->prev_term = before > remnants->base ? remnants_term(remnants, before)
                                                 : raft_term_at(membership->raft, before);
        out->next = repair->next;
        out->next_term = repair->next_term;
        uint64_t theirs = peer->hello.said.cluster_uid;
        out->cluster_uid =
            is_own_cluster(membership, theirs) ? theirs : membership->core->cluster_uid;
        comms_flush(membership->comms);
        core_count(membership->core, CONSENSUS_COUNT_REPAIRS_ASKED, 1);
    }
}

// False: the answer has nothing new.
static bool take_answer(struct remnants *remnants, const struct wire_repair *in) {
    struct store_remnant remnant = {in->first, in->prev_term, REMNANT_CONFIRMED};
    uint32_t offset = 0;
    bool news = in->count == 0 && in->prev_term != 0 &&
                remnants_term(remnants, in->first - 1) == in->prev_term;
    if (news) remnants_remove(remnants, in->first - 1); // the damaged part had replaced it
    for (const struct wire_entry *entry; (entry = wire_next_repaired(in, &offset)) != NULL;) {
        remnant.entry = (struct raft_entry){.term = entry->term,
                                            .time_ns = entry->time_ns,
                                            .data = entry + 1,
                                            .length = entry->length,
                                            .type = entry->type};
        if (remnant.index <= in->next) news |= remnants_add(remnants, &remnant);
        remnant.index++;
        remnant.prev_term = entry->term;
    }
    return news;
}

// ---------------------------------------------------------------- writing

// Without an entry: removes the one before `index`.
static void add_repair_event(struct membership *membership, uint64_t index, uint64_t prev_term,
                             const struct raft_entry *entry) {
    struct raft_event *event = raft_io_add_event(membership->io, RAFT_EVENT_REPAIR_LOG);
    event->repair.index = index;
    event->repair.prev_term = prev_term;
    if (entry != NULL) event->repair.entry = *entry;
}

// Appends the next remnants to the log, or first removes a last entry that the wanted log lacks.
static void continue_log(struct membership *membership, uint64_t last) {
    const struct log_repair *repair = &membership->repair;
    uint64_t term = raft_term_at(membership->raft, last);
    if (last > repair->next && remnants_term(&repair->remnants, last) != term) {
        add_repair_event(membership, last + 1, term, NULL);
        return;
    }
    for (uint64_t i = last + 1; i <= last + APPEND_EVENTS && i <= repair->remnants.last; i++) {
        const struct raft_entry *entry = &remnants_at(&repair->remnants, i)->entry;
        add_repair_event(membership, i, term, entry);
        term = entry->term;
    }
}

// The leader may be gone before it has sent everything. Then the repair begins again, with the same
// remnants and the log as the leader has left it.
static void leave_it_to_leader(struct membership *membership) {
    struct log_repair *repair = &membership->repair;
    const struct raft_hard_state hard = raft_hard_state(membership->raft);
    repair->next = hard.floor_index;
    repair->next_term = hard.floor_term;
    repair->joined = false;
    if (membership->core->now_ns < repair->due_ns) return;
    repair->progress_ns = membership->core->now_ns;
    repair->due_ns = membership->core->now_ns + membership->core->options.heartbeat_ns;
}

uint32_t repair_step(struct membership *membership) {
    struct log_repair *repair = &membership->repair;
    const struct raft *raft = membership->raft;
    uint64_t last = raft_last(raft);
    if (!raft_below_floor(raft)) {
        *repair = (struct log_repair){0};
        return 0;
    }
    if (raft_leader(raft) != 0) {
        leave_it_to_leader(membership);
        return 0;
    }
    if (last == repair->end && membership->core->now_ns < repair->due_ns) return 0;
    repair->end = last;
    repair->due_ns = membership->core->now_ns + membership->core->options.heartbeat_ns;
    // A node that does not vote only offers its remnants to the others.
    if (raft_recovering(raft) || repair->remnants.slots == NULL) return 0;
    repair->joined = repair->joined || trace_back(membership);
    if (!repair->joined)
        ask_for_gap(membership);
    else if (membership->core->now_ns >= repair->write_ns)
        continue_log(membership, last);
    return 1;
}

bool repair_is_stuck(const struct membership *membership) {
    uint64_t slices = raft_members(membership->raft)->count + STUCK_SLICES;
    return membership->repair.active &&
           membership->core->now_ns - membership->repair.progress_ns >
               slices * SLICE_ELECTIONS * membership->core->options.election_ns;
}

// ---------------------------------------------------------------- answering

struct offer {            // what this node has of the log that another node wants
    uint64_t first, last; // the oldest entries without a gap; 0: there are none
    uint64_t logged;      // up to this index they are in the log, and the rest are remnants
    uint64_t prev_term;   // of the entry before them; 0: not known
    uint64_t asked_term;  // of the entry before the first one that was asked for; 0: not known
};

// The wanted log has this term at this index.
static void offer_term(struct offer *offer, const struct wire_repair *in, uint64_t index,
                       uint64_t term) {
    if (index + 1 == offer->first) offer->prev_term = term;
    if (index + 1 == in->first) offer->asked_term = term;
}

static void offer_entries(struct offer *offer, const struct wire_repair *in, uint64_t first,
                          uint64_t last, uint64_t prev_term) {
    if (last + 1 != offer->first) offer->last = last;
    offer->first = first;
    offer_term(offer, in, first - 1, prev_term);
}

static struct offer find_offer(const struct membership *membership, const struct wire_repair *in) {
    const struct raft *raft = membership->raft;
    const struct remnants *remnants = &membership->repair.remnants;
    struct offer offer = {0};
    uint64_t first = in->first > raft_first(raft) ? in->first : raft_first(raft);
    uint64_t newest = raft_last(raft) > remnants->last ? raft_last(raft) : remnants->last;
    uint64_t term = in->next_term; // the wanted log has this term at index i or later
    for (uint64_t i = in->next < newest ? in->next : newest; i > 0 && i + 1 >= first; i--) {
        bool logged = raft_term_at(raft, i) == term;
        if (!logged && remnants_term(remnants, i) != term) continue;
        offer_term(&offer, in, i, term);
        if (i < first) break;
        if (logged) {
            offer_entries(&offer, in, first, i, raft_term_at(raft, first - 1));
            offer.logged = i;
            break;
        }
        uint64_t prev_term = remnants_at(remnants, i)->prev_term;
        offer_entries(&offer, in, i, i, prev_term);
        if (prev_term != 0) term = prev_term;
    }
    return offer;
}

static struct raft_entry offered_entry(const struct membership *membership,
                                       const struct offer *offer, uint64_t index) {
    return index <= offer->logged ? raft_entry_at(membership->raft, index)
                                  : remnants_at(&membership->repair.remnants, index)->entry;
}

static void answer_with_entries(struct membership *membership, const struct wire_repair *in,
                                struct route back) {
    struct offer offer = is_own_cluster(membership, in->cluster_uid) ? find_offer(membership, in)
                                                                     : (struct offer){0};
    bool differs = offer.asked_term != 0 && offer.asked_term != in->prev_term;
    uint32_t bytes = 0, count = 0;
    if (offer.first == 0 && !differs) {
        core_count(membership->core, CONSENSUS_COUNT_REPAIRS_REFUSED, 1);
        return;
    }
    for (; !differs && offer.first + count <= offer.last; count++) {
        uint32_t more =
            comms_entry_bytes(offered_entry(membership, &offer, offer.first + count).length);
        if (bytes + more > WIRE_APPEND_ENTRY_BYTES) break;
        bytes += more;
    }
    back.endpoint |= ENDPOINT_NARROW; // without a leader, nobody probes the path
    comms_flush(membership->comms);   // the message gets its own frame
    struct wire_repair *out = comms_node_message(membership->comms, back, WIRE_REPAIR,
                                                 WIRE_REPAIR_ANSWER, (uint32_t)sizeof *out + bytes);
    if (out == NULL) return; // the other node asks again
    out->first = differs ? in->first : offer.first;
    out->prev_term = differs ? in->prev_term : offer.prev_term;
    out->next = in->next;
    out->next_term = in->next_term;
    out->cluster_uid = in->cluster_uid;
    out->count = count;
    uint8_t *at = (uint8_t *)(out + 1);
    for (uint32_t i = 0; i < count; i++) {
        struct raft_entry entry = offered_entry(membership, &offer, offer.first + i);
        comms_write_entry(at, &entry);
        at += comms_entry_bytes(entry.length);
    }
    comms_flush(membership->comms);
    core_count(membership->core, CONSENSUS_COUNT_REPAIRS_ANSWERED, 1);
}

void membership_on_repair(struct membership *membership, const struct wire_repair *in,
                          struct route back) {
    struct log_repair *repair = &membership->repair;
    if ((in->head.flags & WIRE_REPAIR_ANSWER) == 0) {
        answer_with_entries(membership, in, back);
        return;
    }
    // Ignore answers that are not for this gap.
    if (!repair->active || repair->joined || in->next != repair->next ||
        in->next_term != repair->next_term || !is_own_cluster(membership, in->cluster_uid) ||
        !take_answer(&repair->remnants, in))
        return;
    repair->progress_ns = repair->due_ns = membership->core->now_ns;
}
