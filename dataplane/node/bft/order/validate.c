// Validates a proposed batch before a backup votes for it. Each entry must be a request that its
// client has sent, or a command of the primary that can do no harm. An entry that the state machine
// cannot apply would stop all nodes.
#include "number_clock.h"
#include "operations.h"
#include "order_internal.h"

#define DATES_DIFFER_S 60u // at most, between the primary and a backup when a cluster begins

enum validation { VALIDATION_GOOD, VALIDATION_UNKNOWN, VALIDATION_LIE };

static enum validation good_if(bool known) {
    return known ? VALIDATION_GOOD : VALIDATION_UNKNOWN;
}

static bool are_own_limits(const struct order *order, const void *bytes, uint32_t length) {
    const struct machine_limits *own = &order->core->options.limits;
    return length == sizeof *own && memcmp(bytes, own, length) == 0;
}

// A silent node is taken to support FEATURE_LEVEL_OLDEST_SERVED. So is every node of a new cluster,
// or a faulty one could prevent its start.
struct order_common order_common(const struct order *order) {
    struct order_common common = {FEATURE_LEVEL_NEWEST, true};
    uint32_t least = machine_level(order->machine) == 0 ? FEATURE_LEVEL_OLDEST_SERVED : 0;
    const struct wire_members *voters = &order->core->replica.voters;
    for (uint32_t voter = 0; voter < voters->count; voter++) {
        const struct wire_bft_state *peer = bft_peer(order->bft, voter, order->core->now_ns);
        uint32_t level = peer != NULL ? max_u32(peer->level, least) : FEATURE_LEVEL_OLDEST_SERVED;
        if (level < FEATURE_LEVEL_OLDEST_SERVED) common.too_old = voters->list[voter].id;
        common.level = min_u32(common.level, level);
        common.limits &= peer != NULL && peer->limits == order->core->limits_mark;
    }
    return common;
}

// A faulty primary must not begin below the tokens of an earlier cluster. There is no upper limit,
// so the cluster starts at the latest when the node with the highest date or setting leads.
static bool begins_high_enough(const struct order *order, const struct wire_request *request) {
    struct wire_level level;
    memcpy(&level, request + 1, sizeof level);
    return level.first_number >= order->core->options.first_number &&
           level.first_number + DATES_DIFFER_S * NUMBERS_PER_SECOND >=
               core_number_clock(order->core);
}

// A correct primary of release 0.8.0 may propose a level that is not served, so that is no lie.
static enum validation check_feature_level(const struct order *order,
                                           const struct wire_request *request) {
    if (request->level < FEATURE_LEVEL_OLDEST_SERVED) return VALIDATION_UNKNOWN;
    bool has_begun = machine_level(order->machine) != 0;
    return good_if(request->level <= order_common(order).level &&
                   (has_begun || begins_high_enough(order, request)));
}

// A checkpoint and a limit of the state are validated against the effect of the previous such
// entry. So they begin their batch, and wait until all earlier entries are applied.
static enum validation check_first_in_batch(const struct order *order, bool agrees) {
    if (order->checked.bytes != 0) return VALIDATION_LIE;
    return good_if(agrees && machine_applied(order->machine) == bft_last(order->bft));
}

// The limit may move towards one that this node has wanted. Other nodes may have been told other
// sizes, so no limit proves a lie.
static enum validation check_state_limit(const struct order *order,
                                         const struct wire_request *request) {
    const struct bft_consent *consent = &order->io->consent;
    if (request->room_kib >= ROOM_UNLIMITED) return VALIDATION_LIE;
    uint32_t kib = room_unlimited_if_0((uint32_t)request->room_kib),
             present = room_unlimited_if_0(machine_room_kib(order->machine));
    bool lowers = kib < present && consent->least_kib != 0 && kib >= consent->least_kib;
    return check_first_in_batch(order, lowers || (kib > present && kib <= consent->most_kib));
}

static enum validation check_checkpoint(const struct order *order, const struct raft_entry *entry) {
    if (!machine_has(order->machine, FEATURE_VOTED_CHECKPOINTS)) return VALIDATION_GOOD;
    return check_first_in_batch(order, entry->time_ns >= order->io->consent.checkpoint_ns);
}

// An expiry has no effect before its time, so it can be validated without the state.
static enum validation check_own_command(const struct order *order,
                                         const struct raft_entry *entry) {
    const struct wire_request *request = entry->data;
    if (wire_request_check(request, entry->length, true) != WIRE_OK || request->head.flags != 0)
        return VALIDATION_LIE;
    // The level never falls, so the command is still valid when it is applied.
    if (machine_level_of(request) > machine_level(order->machine)) return VALIDATION_UNKNOWN;
    switch (request->op) {
    case WIRE_OP_EXPIRE_LEASES:
    case WIRE_OP_EXPIRE_WAITS:
    case WIRE_OP_EXPIRE_KEYS:
        return VALIDATION_GOOD;
    case WIRE_OP_TICK:
        return (request->applied | request->state_hash | request->value_length | request->count) ==
                       0
                   ? VALIDATION_GOOD
                   : VALIDATION_LIE;
    case WIRE_OP_RAISE_LIMITS:
        return good_if(are_own_limits(order, request + 1, request->value_length) &&
                       order_common(order).limits);
    case WIRE_OP_RAISE_LEVEL:
        return check_feature_level(order, request);
    case WIRE_OP_LIMIT_STATE:
        return check_state_limit(order, request);
    default:
        return VALIDATION_LIE;
    }
}

// The proposal counts as the primary's copy. An applied request needs new copies: its client may be
// revoked by now.
static enum validation check_request(struct order *order, const struct raft_entry *entry) {
    struct slot *slot = slot_find(order, entry->data, entry->length);
    if (slot == NULL) return VALIDATION_UNKNOWN;
    if (slot->state == SLOT_WAITING) speed_note(order, slot, entry->time_ns);
    return good_if(slot->state == SLOT_WAITING || slot->state == SLOT_SET_ASIDE || slot->repeated ||
                   bft_count_voters(slot->holders | 1u << bft_primary(order->bft)) > order->faults);
}

// `batch` has been read up to the end of the entry.
static enum validation check_entry(struct order *order, const struct bft_batch *batch,
                                   const struct raft_entry *entry) {
    const struct wire_request *request = entry->data;
    if (batch->point.round == 1)
        return good_if(batch->point.index > 1 || are_own_limits(order, entry->data, entry->length));
    if (entry->type == BFT_ENTRY_CHECKPOINT) return check_checkpoint(order, entry);
    if (entry->length < sizeof *request) return VALIDATION_LIE;
    if (entry->type == RAFT_ENTRY_COMMAND && wire_op_is_internal(request->op))
        return check_own_command(order, entry);
    if (entry->type != entry_type_of(request) ||
        (request_revokes(request) && batch->at != batch->end))
        return VALIDATION_LIE;
    return check_request(order, entry);
}

void validate_step(struct order *order) {
    struct bft_batch batch;
    struct raft_entry entry;
    if (!bft_unchecked(order->bft, &batch) ||
        (batch.point.round > 1 && order_awaits_revocation(order)))
        return;
    if (!bft_point_equals(&batch.point, &order->checked.point))
        order->checked = (struct order_checked){batch.point};
    if (order->checked.refused) return;
    const uint8_t *first = batch.at;
    for (batch.at += order->checked.bytes; bft_next_entry(&batch, &entry);
         order->checked.bytes = (size_t)(batch.at - first)) {
        enum validation result = check_entry(order, &batch, &entry);
        if (result == VALIDATION_GOOD) continue;
        order->checked.refused = result == VALIDATION_LIE;
        if (order->checked.refused)
            bft_io_accuse(order->io, bft_primary(order->bft), BFT_LIE_BATCH);
        return;
    }
    bft_io_add_event(order->io, BFT_EVENT_APPROVE)->point = batch.point;
    speed_step(order);
}
