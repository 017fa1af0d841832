// Cursors into long lists of holders and waiters, so that listing one takes linear time.
//
// A page is asked for by its position, and a linked list can reach that only from its beginning.
// So a cursor remembers where a page has ended, and follows the changes of its list. It is a hint
// of this node, and never changes an answer.
#include "machine/locks/locks.h"

#define EACH_CURSOR(m, cursor)                                                                     \
    for (struct list_cursor *cursor = (m)->cursors->all;                                           \
         cursor < (m)->cursors->all + LIST_CURSORS; cursor++)

static bool points_into(const struct list_cursor *cursor, uint32_t lock, bool of_holders) {
    return cursor->lock == lock && cursor->of_holders == of_holders;
}

static uint32_t distance(uint32_t a, uint32_t b) {
    return a > b ? a - b : b - a;
}

uint32_t listing_seek(const struct machine *m, uint32_t lock, bool of_holders, uint32_t position) {
    uint32_t slot = of_holders ? lock_at(m, lock)->first_holder : lock_at(m, lock)->first_waiter;
    uint32_t at = 0;
    struct list_cursor *nearest = NULL;
    if (position == 0) return slot;
    EACH_CURSOR(m, cursor) {
        if (!points_into(cursor, lock, of_holders) ||
            distance(cursor->position, position) >= distance(at, position))
            continue;
        nearest = cursor;
        slot = cursor->claim;
        at = cursor->position;
    }
    // A cursor that is further away belongs to another reader.
    if (nearest != NULL && distance(at, position) < LIST_CURSOR_MIN) nearest->lock = 0;
    m->cursors->passed += distance(at, position);
    for (; at < position; at++) slot = claim_at(m, slot)->next;
    for (; at > position; at--) slot = claim_at(m, slot)->prev;
    return slot;
}

void listing_end_page(const struct machine *m, uint32_t lock, bool of_holders, uint32_t claim,
                      uint32_t position) {
    struct list_cursors *cursors = m->cursors;
    struct list_cursor *oldest = cursors->all;
    if (claim == 0 || position < LIST_CURSOR_MIN) return;
    EACH_CURSOR(m, cursor) {
        if (oldest->lock != 0 &&
            (cursor->lock == 0 || cursors->uses - cursor->used > cursors->uses - oldest->used))
            oldest = cursor;
    }
    *oldest = (struct list_cursor){lock, claim, position, ++cursors->uses, of_holders};
}

enum list_side { BEFORE_CURSOR, BEHIND_CURSOR, UNKNOWN_SIDE };

// Holders are sorted by falling tokens. Waiters are sorted by falling priority if they have one,
// and then by rising ids, apart from a conversion at the front.
static enum list_side side_of(const struct machine *m, const struct claim *claim,
                              const struct claim *pointed) {
    if (claim->prev == 0 || pointed->next == 0) return BEFORE_CURSOR;
    if (claim->next == 0 || pointed->prev == 0) return BEHIND_CURSOR;
    if (claim->token != pointed->token)
        return claim->token > pointed->token ? BEFORE_CURSOR : BEHIND_CURSOR;
    if (claim->token != 0) return UNKNOWN_SIDE; // one entry has granted both
    if (lock_at(m, claim->lock)->policy != WIRE_POLICY_FIFO && claim->priority != pointed->priority)
        return claim->priority > pointed->priority ? BEFORE_CURSOR : BEHIND_CURSOR;
    return claim->id < pointed->id ? BEFORE_CURSOR : BEHIND_CURSOR;
}

static void shift(const struct machine *m, struct list_cursor *cursor, const struct claim *claim,
                  int32_t by) {
    enum list_side side = side_of(m, claim, claim_at(m, cursor->claim));
    if (side == BEFORE_CURSOR) cursor->position += (uint32_t)by;
    if (side == UNKNOWN_SIDE) cursor->lock = 0;
}

void listing_note_added(struct machine *m, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    EACH_CURSOR(m, cursor) {
        if (points_into(cursor, claim->lock, claim->token != 0)) shift(m, cursor, claim, 1);
    }
}

void listing_note_removal(struct machine *m, uint32_t slot, uint32_t count) {
    const struct claim *claim = claim_at(m, slot);
    EACH_CURSOR(m, cursor) {
        if (!points_into(cursor, claim->lock, claim->token != 0)) continue;
        if (cursor->claim != slot)
            shift(m, cursor, claim, -1);
        else
            cursor->claim = claim->next;
        if (cursor->claim == 0 || count == LIST_CURSOR_MIN) cursor->lock = 0;
    }
}
