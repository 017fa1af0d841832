// A node whose disk is new, emptied, copied or damaged may have forgotten votes and certificates. It
// follows the log, but does not vote.
//
// It has never been more than one view ahead of a quorum (views.c). So it asks a quorum for their views,
// and waits for a commit that is two views later. That point ranks above all that it has forgotten.
#include "bft_internal.h"

static bool has_answered(const struct bft *bft, const struct bft_voter *voter) { // since this start
    return voter != bft->self && voter->state.echo == bft->options.start;
}

// R2: the lowest view that a quorum has not passed, plus two. A faulty node can delay that, but not
// raise it for good.
static uint64_t find_first_view(const struct bft *bft) {
    uint64_t views[BFT_NODES_MAX];
    uint32_t count = 0;
    EACH_VOTER(bft, voter) {
        if (has_answered(bft, voter) && bft_voter_has_its_data(voter))
            views[count++] = voter->state.view;
    }
    if (count < bft->quorum) return BFT_NEVER;
    return min_u64(bft_reached_by(views, count, count - bft->quorum + 1), BFT_NEVER - 3) + 2;
}

static bool all_have_answered(const struct bft *bft) {
    EACH_VOTER(bft, voter) {
        if (voter != bft->self && !has_answered(bft, voter)) return false;
    }
    return true;
}

// R3: no node has ever had a certificate. A damaged disk without any state may have lost them, but
// not without a quorum of whole disks showing it.
static bool cluster_is_new(const struct bft *bft) {
    uint32_t whole = 0;
    bool damaged = false;
    EACH_VOTER(bft, voter) {
        const struct wire_bft_state *state = &voter->state;
        if (state->durable.round != 0) return false;
        damaged |= state->head.flags & WIRE_BFT_DAMAGED && state->commit.index == 0;
        whole += bft_voter_has_its_data(voter);
    }
    return (!damaged || whole >= bft->quorum) && all_have_answered(bft);
}

static bool all_begin_alike(const struct bft *bft) { // with the same commit point
    EACH_VOTER(bft, voter) {
        if (!bft_point_equals(&voter->state.commit, &bft->commit)) return false;
    }
    return true;
}

// An operator restores a backup on one node, and empties the others.
uint32_t bft_vouchers_needed(const struct bft *bft, const struct bft_point *point) {
    return bft->recovering && bft->commit.index == 0 && point->round == 0 && cluster_is_new(bft)
               ? 1
               : bft->weak_quorum;
}

static void end_recovery(struct bft *bft, uint64_t first_view) {
    bft->recovering = false;
    bft->first_view = first_view;
    bft->writes.hard_sequence++;
    bft->out.asks = bft->others;
    bft->steps_again = true;
}

void bft_order_founding(struct bft *bft) {
    bft->is_ordered = true;
    bft->wake_ns = 0;
}

void bft_recovery_step(struct bft *bft) { // lets the node vote again as soon as that is safe
    bool may_begin = !bft->options.never_founds || bft->is_ordered || bft->commit.index != 0;
    bft->is_ordered = false;
    if (!bft->recovering) return;
    bft_describe_self(bft);
    bft->first_view = min_u64(bft->first_view, find_first_view(bft));
    if (bft->writes.commit.view >= bft->first_view) {
        end_recovery(bft, bft->first_view);
    } else if (bft->commit.view >= bft->first_view) {
        bft->writes.wanted = bft->commit.index;
        bft->steps_again = bft->options.memory;
    } else if (may_begin && cluster_is_new(bft) && all_begin_alike(bft)) {
        assert(bft->self->state.durable.round == 0 && "R3");
        end_recovery(bft, bft->view + 1);
    } else if (bft->options.disk == BFT_DISK_COPIED && bft->first_view == BFT_NEVER &&
               all_have_answered(bft)) {
        end_recovery(bft, bft->view + 1); // most disks were copied together, so nobody knows more
    }
}
