// Repairs a log that damage on the disk has cut, if no other node has a whole log.
//
// An example: the logs of nodes 1 and 2 are damaged in different places, and node 3 lacks the
// newest entries. Every entry is intact on two disks, but no node can lead. Nodes 1 and 2 do not
// reach their floors, the newest entries that they had, and node 3 is too far behind for their
// votes. But node 1 can still read the entries behind the damage (its tail), and another node has
// those inside the damage.
//
// So a node below its floor that has no leader asks the other nodes in turn for the missing
// entries. It names the first entry of its tail, and a node that has the same entry answers.
// (recovery.c in consensus/raft explains why these answers can be trusted.) Then the node appends
// the tail from memory, and can take part in elections again. If a leader appears earlier, it sends
// all missing entries.
//
// The appended entries overwrite the tail on disk. If power fails meanwhile, the node still knows
// its floor, and continues with what it has. The nodes begin one after the other. So usually one
// node has written its whole log before the next one changes its own.
#include <string.h>

#include "stage_consensus.h"

#define TAIL_EVENTS 64u // entries of the tail that a round appends
// Each node has this many election timeouts to get its missing entries and win an election, before
// the next node begins.
#define TURN_ELECTIONS 3u

// ---------------------------------------------------------------- at start

struct tail_reader {
    struct consensus_mend *mend;
    uint8_t *at, *end;
    uint32_t room; // entries that still fit
};

static bool read_tail_entry(void *context, uint64_t index, const struct raft_entry *entry) {
    struct tail_reader *reader = context;
    uint32_t bytes = consensus_entry_bytes(entry->length);
    if (reader->room == 0 || reader->end - reader->at < (ptrdiff_t)bytes) {
        reader->mend->next = NULL;
        return false;
    }
    if (reader->mend->next == reader->at) reader->mend->index = index;
    consensus_write_entry(reader->at, entry);
    reader->at += bytes;
    reader->room--;
    return true;
}

size_t consensus_mend_bytes(const struct stage_consensus *stage) {
    const struct node_options *o = &stage->options;
    if (o->memory || raft_recovering(stage->raft) || !raft_below_floor(stage->raft)) return 0;
    return o->log_bytes + (size_t)o->log_entries * sizeof(struct wire_entry);
}

bool consensus_mend_begin(struct stage_consensus *stage, struct store *store, void *memory) {
    struct consensus_mend *mend = &stage->mend;
    struct tail_reader reader = {mend, memory, (uint8_t *)memory + consensus_mend_bytes(stage),
                                 stage->options.log_entries};
    uint32_t place = 0;
    const struct wire_members *table = raft_members(stage->raft);
    while (place < table->count && table->list[place].id != stage->options.id) place++;
    *mend =
        (struct consensus_mend){.next = memory, .turn = place - 1, .end = raft_last(stage->raft)};
    if (!store_tail(store, read_tail_entry, &reader)) mend->next = NULL;
    mend->stop = reader.at;
    mend->due_ns = stage->now_ns + (1 + TURN_ELECTIONS * place) * stage->options.election_ns;
    return mend->next != NULL;
}

// ---------------------------------------------------------------- asking

static const struct wire_entry *tail_entry(const struct consensus_mend *mend) {
    return (const struct wire_entry *)(const void *)mend->next;
}

// Skips the entries of the tail that the log contains by now. False: the log has a different entry
// at one of these places.
static bool skip_present(struct stage_consensus *stage, uint64_t last) {
    struct consensus_mend *mend = &stage->mend;
    for (; mend->next != mend->stop && mend->index <= last; mend->index++) {
        const struct wire_entry *entry = tail_entry(mend);
        if (mend->index + 1 >= raft_first(stage->raft) &&
            raft_term_at(stage->raft, mend->index) != entry->term)
            return false;
        mend->joined = true;
        mend->next += consensus_entry_bytes(entry->length);
    }
    return true;
}

// Removes the last entry of the log, the one before `index`: the damaged part had replaced it.
static void drop_last(struct stage_consensus *stage, uint64_t index, uint64_t prev_term) {
    struct raft_event *event = consensus_add_event(stage, RAFT_EVENT_REPAIR_LOG);
    event->repair.index = index;
    event->repair.prev_term = prev_term;
}

static void append_entry(struct stage_consensus *stage, uint64_t index, uint64_t prev_term,
                         const struct wire_entry *entry) {
    struct raft_event *event = consensus_add_event(stage, RAFT_EVENT_REPAIR_LOG);
    event->repair.index = index;
    event->repair.prev_term = prev_term;
    event->repair.entry = (struct raft_entry){.term = entry->term,
                                              .time_ns = entry->time_ns,
                                              .data = entry + 1,
                                              .length = entry->length,
                                              .type = entry->type};
}

static void append_tail(struct stage_consensus *stage, uint64_t prev_term) {
    const struct consensus_mend *mend = &stage->mend;
    const uint8_t *at = mend->next;
    for (uint32_t i = 0; i < TAIL_EVENTS && at != mend->stop; i++) {
        const struct wire_entry *entry = (const struct wire_entry *)(const void *)at;
        append_entry(stage, mend->index + i, prev_term, entry);
        prev_term = entry->term;
        at += consensus_entry_bytes(entry->length);
    }
}

// Asks a node for the entries after `last`. `progress`: its last answer had some, so ask the same
// node again. Any known node may be asked, because the damage can hide changes of the members.
static void ask_for_entries(struct stage_consensus *stage, uint64_t last, bool progress) {
    struct consensus_mend *mend = &stage->mend;
    if (stage->peers.count == 0) return;
    mend->turn = (mend->turn + !progress) % stage->peers.count;
    struct consensus_route route = consensus_route_to(stage, stage->peers.list[mend->turn].id);
    consensus_flush(stage); // the message gets its own frame
    struct wire_mend *out = consensus_node_message(stage, route, WIRE_MEND, 0, sizeof *out);
    if (out == NULL) return; // the next step asks again
    out->first = last + 1;
    out->prev_term = raft_term_at(stage->raft, last);
    out->next = mend->index;
    out->next_term = tail_entry(mend)->term;
    out->birth = stage->birth;
    consensus_flush(stage);
    consensus_count(stage, CONSENSUS_COUNT_MENDS_ASKED, 1);
}

uint32_t consensus_mend(struct stage_consensus *stage) {
    struct consensus_mend *mend = &stage->mend;
    const struct raft *raft = stage->raft;
    uint64_t last = raft_last(raft);
    bool progress = last != mend->end;
    if (raft_leader(raft) != 0 || raft_recovering(raft) || !raft_below_floor(raft)) {
        mend->next = NULL;
        return 0;
    }
    if (!progress && stage->now_ns < mend->due_ns) return 0;
    mend->end = last;
    mend->due_ns = stage->now_ns + stage->options.heartbeat_ns;
    if (!skip_present(stage, last))
        drop_last(stage, last + 1, raft_term_at(raft, last));
    else if (mend->next == mend->stop)
        mend->next = NULL;
    else if (mend->joined && mend->index == last + 1)
        append_tail(stage, raft_term_at(raft, last));
    else
        ask_for_entries(stage, last, progress);
    return 1;
}

// ---------------------------------------------------------------- answering

static void answer_with_entries(struct stage_consensus *stage, const struct wire_mend *in,
                                struct consensus_route back) {
    const struct raft *raft = stage->raft;
    uint32_t bytes = 0, count = 0;
    if (in->birth != stage->birth || in->first < raft_first(raft) ||
        raft_term_at(raft, in->next) != in->next_term) {
        consensus_count(stage, CONSENSUS_COUNT_MENDS_REFUSED, 1);
        return;
    }
    bool follows = raft_term_at(raft, in->first - 1) == in->prev_term;
    for (; follows && in->first + count <= in->next; count++) {
        uint32_t more = consensus_entry_bytes(raft_entry_at(raft, in->first + count).length);
        if (bytes + more > WIRE_APPEND_ENTRY_BYTES) break;
        bytes += more;
    }
    if (stage->peers.have_table)
        back.endpoint |= ENDPOINT_NARROW; // without a leader, nobody probes the path
    consensus_flush(stage);               // the message gets its own frame
    struct wire_mend *out = consensus_node_message(stage, back, WIRE_MEND, WIRE_MEND_ANSWER,
                                                   (uint32_t)sizeof *out + bytes);
    if (out == NULL) return; // the other node asks again
    out->first = in->first;
    out->prev_term = in->prev_term;
    out->next = in->next;
    out->next_term = in->next_term;
    out->birth = in->birth;
    out->count = count;
    consensus_write_entries(raft, out + 1, in->first, count);
    consensus_flush(stage);
    consensus_count(stage, CONSENSUS_COUNT_MENDS_ANSWERED, 1);
}

void consensus_on_mend(struct stage_consensus *stage, const struct wire_mend *in,
                       struct consensus_route back) {
    const struct consensus_mend *mend = &stage->mend;
    uint32_t offset = 0;
    uint64_t index = in->first, prev_term = in->prev_term;
    if ((in->head.flags & WIRE_MEND_ANSWER) == 0) {
        answer_with_entries(stage, in, back);
        return;
    }
    // Ignore answers that are not for this tail.
    if (mend->next == NULL || in->next != mend->index || in->next_term != tail_entry(mend)->term ||
        in->birth != stage->birth)
        return;
    if (in->count == 0) drop_last(stage, index, prev_term);
    for (const struct wire_entry *entry; (entry = wire_next_mended(in, &offset)) != NULL;) {
        append_entry(stage, index++, prev_term, entry);
        prev_term = entry->term;
    }
}
