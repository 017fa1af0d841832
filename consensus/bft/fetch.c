// Batches from other nodes. The primary sends each one once. A node that misses one asks for it, and so does
// a node that the primary leaves out on purpose. It asks one node at a time, and all of them in turn.
//
// Whatever arrives is only a draft, until votes or commits of others name its digest.
#include "bft_internal.h"

static uint64_t mark_of(const struct bft_point *point) {
    uint64_t mark;
    memcpy(&mark, point->digest, sizeof mark);
    return mark;
}

// ---------------------------------------------------------------- sending

uint32_t bft_send_batch(struct bft *bft, uint32_t voters, const struct chain *chain,
                        uint64_t height, uint32_t offset, uint32_t budget) {
    struct bft_batch batch = chain_batch(chain, height);
    struct bft_effects *effects = bft->effects;
    uint32_t total = (uint32_t)(batch.end - batch.at), sent = 0;
    for (; offset < total && sent < budget; offset += WIRE_BFT_BATCH_BYTES, sent++) {
        uint32_t bytes = min_u32(total - offset, WIRE_BFT_BATCH_BYTES);
        assert(effects->message_count < BFT_MESSAGES_MAX);
        struct wire_bft_batch *part = &bft->out.parts[effects->message_count];
        *part = (struct wire_bft_batch){{WIRE_BFT_BATCH, (uint16_t)(sizeof *part + bytes)},
                                        *chain_at(chain, height - 1),
                                        mark_of(&batch.point),
                                        offset,
                                        total};
        effects->messages[effects->message_count++] =
            (struct bft_message){voters, bytes, &part->head, batch.at + offset};
    }
    return sent;
}

// The answer goes beyond its goal, because the log has grown meanwhile.
static void answer(struct bft *bft, uint32_t voter, const struct wire_bft_fetch *question) {
    const struct bft_point *goal = &question->goal;
    if (bft_descends(bft, &bft->newest.point, goal)) goal = &bft->newest.point;
    if (bft_descends(bft, bft_last_vote(bft->self), goal)) goal = bft_last_vote(bft->self);
    uint64_t height =
        bft_descends(bft, goal, &question->have) ? question->have.height : question->commit;
    uint32_t budget = BFT_BURST;
    if (!bft_holds(bft, goal) || height < bft->log.base) return;
    while (height++ < goal->height && budget > 0) {
        const struct chain *chain = bft_way_to(bft, goal, height);
        uint32_t offset = mark_of(chain_at(chain, height)) == question->mark
                              ? (uint32_t)question->offset & ~7u
                              : 0;
        budget -= bft_send_batch(bft, 1u << voter, chain, height, offset, budget);
    }
    if (budget < BFT_BURST)
        bft->out.parts[bft->effects->message_count - 1].head.flags = WIRE_BFT_LAST;
}

// ---------------------------------------------------------------- receiving

// The primary must not be able to undo what another node is sending.
static bool is_welcome(const struct bft *bft, uint32_t voter, const struct bft_point *parent) {
    if (!bft_descends(bft, parent, &bft->commit)) return false;
    if (voter == bft->fetch.source) return true;
    return voter == bft_primary(bft) &&
           (bft->fetch.source == BFT_NOBODY || bft->draft.base == bft->draft.end ||
            bft_point_equals(parent, chain_at(&bft->draft, bft->draft.end)));
}

// Parts count only in their order.
static bool assemble(struct bft_assembly *assembly, const struct wire_bft_batch *part) {
    uint32_t bytes = part->head.length - (uint32_t)sizeof *part;
    if (part->offset == 0 && part->total <= sizeof assembly->bytes &&
        (part->mark != assembly->first.mark || assembly->have == 0)) {
        assembly->first = *part;
        assembly->have = 0;
    }
    if (part->mark != assembly->first.mark || part->total != assembly->first.total ||
        part->offset != assembly->have)
        return false;
    memcpy(assembly->bytes + assembly->have, part + 1, bytes);
    assembly->have += bytes;
    return true;
}

void bft_on_part(struct bft *bft, struct bft_voter *from, const struct wire_bft_batch *part) {
    struct bft_fetch *fetch = &bft->fetch;
    uint32_t voter = bft_number_of(bft, from);
    struct bft_batch batch;
    bool taken = is_welcome(bft, voter, &part->parent) && assemble(&from->assembly, part);
    if (taken && from->assembly.have == part->total) {
        bool sound = bft_link(bft, &part->parent, &from->assembly, &batch) &&
                     mark_of(&batch.point) == part->mark;
        if (!sound) bft_accuse(bft, voter, BFT_LIE_BATCH);
        taken = sound && bft_draft(bft, &part->parent, &batch);
        if (taken && !bft_descends(bft, &fetch->at, &batch.point)) fetch->at = batch.point;
        from->assembly.have = 0;
    }
    bft_count(bft, BFT_COUNT_DROP_PARTS, !taken);
    if (voter != fetch->source) return;
    fetch->gained |= taken;
    fetch->answered |= (part->head.flags & WIRE_BFT_LAST) != 0;
}

// ---------------------------------------------------------------- asking

static bool lacks(const struct bft *bft, const struct bft_point *point) {
    return point != NULL && point->height > bft->commit.height && !bft_holds(bft, point);
}

static bool lacks_vote(const struct bft *bft, const struct bft_voter *voter,
                       const struct bft_point *point) {
    return point->view == bft->view && bft_ranks_below(&bft->newest.point, point) &&
           lacks(bft, point) &&
           (bft_number_of(bft, voter) == bft_primary(bft) ||
            bft_count_voters(bft_voters(bft, point)) >= bft->witnesses);
}

// What this node needs of that one. NULL: nothing.
static const struct bft_point *goal_at(const struct bft *bft, const struct bft_voter *voter) {
    if (voter == bft->self || voter->state.oldest > max_u64(bft->log.end, bft->draft.end))
        return NULL;
    if (bft_leads(bft) && bft_last_vote(bft->self)->view < bft->view &&
        lacks(bft, bft_candidate(bft, voter)))
        return bft_candidate(bft, voter);
    for (uint32_t i = 0; i < 2; i++)
        if (lacks_vote(bft, voter, &voter->votes[i].point)) return &voter->votes[i].point;
    const struct bft_point *commit = &voter->state.commit;
    return lacks(bft, commit) &&
                   BFT_REACHED(bft, commit.height, bft->witnesses) > bft->commit.height
               ? commit
               : NULL;
}

static void ask(struct bft *bft, const struct bft_point *goal) {
    struct bft_fetch *fetch = &bft->fetch;
    const struct bft_assembly *assembly = &bft->voters[fetch->source].assembly;
    bft->out.fetch = (struct wire_bft_fetch){{WIRE_BFT_FETCH, sizeof bft->out.fetch},
                                             *goal,
                                             fetch->at,
                                             bft->commit.height,
                                             assembly->first.mark,
                                             assembly->have};
    bft_emit(bft, 1u << fetch->source, &bft->out.fetch.head);
    bft_count(bft, BFT_COUNT_FETCHES, 1);
    fetch->answered = fetch->gained = false;
    fetch->due_ns = bft->now_ns + bft_timeout_ns(bft) / 8;
}

// A liar could answer for ever, so no node is the source for longer than half a timeout.
static void continue_with_source(struct bft *bft) {
    struct bft_fetch *fetch = &bft->fetch;
    const struct bft_point *goal = goal_at(bft, &bft->voters[fetch->source]);
    if (goal != NULL && !fetch->answered && bft->now_ns < fetch->due_ns) return;
    if (fetch->gained) bft->out.asks = bft->others; // they vouch for what has arrived
    if (goal != NULL && fetch->gained && bft->now_ns < fetch->chosen_ns + bft_timeout_ns(bft) / 2) {
        ask(bft, goal);
        return;
    }
    bft_count(bft, BFT_COUNT_FETCHES_FAILED, goal != NULL && !fetch->gained);
    fetch->next = fetch->source + 1;
    fetch->source = BFT_NOBODY;
    fetch->due_ns = BFT_NEVER;
}

// A batch that is missing for a moment is probably on its way.
static void choose_source(struct bft *bft) {
    struct bft_fetch *fetch = &bft->fetch;
    for (uint32_t i = 0; i < bft->options.node_count; i++) {
        uint32_t voter = (fetch->next + i) % bft->options.node_count;
        const struct bft_point *goal = goal_at(bft, &bft->voters[voter]);
        if (goal == NULL) continue;
        fetch->due_ns = min_u64(fetch->due_ns, bft->now_ns + bft_timeout_ns(bft) / 128);
        if (bft->now_ns < fetch->due_ns) return;
        fetch->source = voter;
        fetch->chosen_ns = bft->now_ns;
        ask(bft, goal);
        return;
    }
    fetch->due_ns = BFT_NEVER;
}

void bft_fetch_step(struct bft *bft) {
    EACH_VOTER(bft, voter) {
        if (voter->question != NULL) answer(bft, bft_number_of(bft, voter), voter->question);
        voter->question = NULL;
    }
    if (!bft_descends(bft, &bft->fetch.at, &bft->commit))
        bft->fetch.at = *chain_at(&bft->log, bft->log.end);
    if (bft->fetch.source != BFT_NOBODY) continue_with_source(bft);
    if (bft->fetch.source == BFT_NOBODY) choose_source(bft);
}

uint64_t bft_fetch_due_ns(const struct bft *bft) {
    return bft->fetch.due_ns;
}

bool bft_is_behind(const struct bft *bft) {
    return BFT_REACHED(bft, commit.height, bft->witnesses) > bft->log.end;
}

// A liar may claim to have the missing batches, so a wait without progress counts too.
bool bft_needs_checkpoint(const struct bft *bft, uint64_t now_ns) {
    return BFT_REACHED(bft, oldest, bft->witnesses) > bft->log.end ||
           now_ns >= bft->fetch.advanced_ns + bft->options.timeout_ns;
}
