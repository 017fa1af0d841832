// A node has two chains. The *log* has what is certified or committed, and goes to the disk. The *draft*
// branches off from it, and has what only one node has said so far. So no liar can make a node drop the
// entries of its newest certificate: only a newer certificate or a commit replaces them.
#include "bft_internal.h"

// What is certified but not committed must fit into one write, see persist.c.
#define WINDOW_BYTES (128u << 10)

bool bft_has(const struct bft *bft, const struct bft_point *point) {
    return chain_has(&bft->log, point);
}

bool bft_holds(const struct bft *bft, const struct bft_point *point) {
    return chain_has(&bft->log, point) || chain_has(&bft->draft, point);
}

const struct chain *bft_way_to(const struct bft *bft, const struct bft_point *point,
                               uint64_t height) {
    return height > bft->draft.base && chain_has(&bft->draft, point) ? &bft->draft : &bft->log;
}

bool bft_descends(const struct bft *bft, const struct bft_point *point,
                  const struct bft_point *from) {
    return from->height <= point->height && bft_holds(bft, point) &&
           chain_has(bft_way_to(bft, point, from->height), from);
}

const struct bft_point *bft_parent(const struct bft *bft, const struct bft_point *point) {
    return chain_at(bft_way_to(bft, point, point->height), point->height - 1);
}

bool bft_link(const struct bft *bft, const struct bft_point *parent,
              const struct bft_assembly *assembly, struct bft_batch *batch) {
    if (!chain_measure(parent, assembly->bytes, assembly->have, &batch->point)) return false;
    bft->options.crypto.hash(parent, assembly->bytes, assembly->have, batch->point.digest);
    batch->at = assembly->bytes;
    batch->end = assembly->bytes + assembly->have;
    return true;
}

bool bft_draft(struct bft *bft, const struct bft_point *parent, const struct bft_batch *batch) {
    if (bft_holds(bft, &batch->point)) return true;
    if (chain_has(&bft->log, parent)) chain_reset(&bft->draft, *parent);
    if (!chain_fits(&bft->draft, &batch->point)) return false;
    bft->draft.end = batch->point.height - 1;
    chain_append(&bft->draft, batch);
    return true;
}

// Batches leave the log only when their room is needed, because other nodes may still ask for them.
const struct bft_point *bft_settle(struct bft *bft, struct bft_point point) {
    struct chain *log = &bft->log, *draft = &bft->draft;
    if (chain_has(log, &point)) return chain_at(log, point.height);
    assert(chain_has(draft, &point) && draft->base >= bft->commit.height);
    if (log->end > draft->base) {
        log->end = draft->base;
        bft_cut_writes(bft);
    }
    while (draft->base < point.height) {
        struct bft_batch batch = chain_batch(draft, draft->base + 1);
        if (batch.point.weight - bft->checkpoint.weight > log->capacity) break;
        while (!chain_fits(log, &batch.point)) log->base++;
        chain_append(log, &batch);
        draft->base++;
    }
    return chain_at(log, log->end);
}

// The last quarter of the log is left for the batches that open views.
uint64_t bft_weight_limit(const struct bft *bft) {
    uint64_t quarter = bft->options.log_bytes / 4;
    return min_u64(bft->commit.weight + min_u64(WINDOW_BYTES, quarter / 2),
                   bft->checkpoint.weight + 3 * quarter);
}
