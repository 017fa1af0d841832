// What the comparisons of transactions and the guards of commits ask about keys and tokens.
//
// A condition can ask whether a fencing token still holds a lock or a leadership. So a client can
// write only while it holds the lock, with one request.
#include "machine/apply/apply.h"
#include "machine/locks/locks.h"

static int compare_numbers(uint64_t a, uint64_t b) {
    return (a > b) - (a < b);
}

static bool relation_holds(uint8_t relation, int order) {
    switch (relation) {
    case WIRE_EQUAL:
        return order == 0;
    case WIRE_NOT_EQUAL:
        return order != 0;
    case WIRE_LESS:
        return order < 0;
    default:
        return order > 0;
    }
}

// Either value can be in an upload, so they are compared part by part.
__attribute__((noinline)) static int compare_values(const struct machine *m, const struct key *key,
                                                    const struct condition *condition) {
    uint8_t ours[WIRE_VALUE_MAX], uploaded[WIRE_VALUE_MAX];
    uint32_t operand = condition->operand;
    uint32_t large =
        key->form & WIRE_FORM_LARGE ? upload_find(m, key_large(m, key).upload, UPLOAD_HEAD) : 0;
    uint32_t our_length = large != 0 ? key->length : key->value_length;
    uint32_t their_length = operand != 0 ? key_at(m, operand)->length : condition->value_length;
    uint32_t shorter = min_u32(our_length, their_length);
    const uint8_t *theirs = operand != 0 ? uploaded : condition->name + condition->name_length;
    if (large == 0) text_copy(m, key->value, ours, our_length);
    for (uint32_t part = 0; part < wire_large_parts(shorter); part++) {
        if (large != 0) (void)upload_copy_part(m, large, part, ours);
        if (operand != 0) (void)upload_copy_part(m, operand, part, uploaded);
        int order = memcmp(ours, theirs, min_u32(shorter - part * WIRE_VALUE_MAX, WIRE_VALUE_MAX));
        if (order != 0) return order;
    }
    return compare_numbers(our_length, their_length);
}

static bool token_holds(struct machine *m, const struct condition *condition) {
    uint8_t space = condition->what == WIRE_COMPARE_LEADER ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK;
    uint32_t lock = lock_find(m, space, condition->name, condition->name_length);
    return lock != 0 && lock_holds_now(m, lock, condition->number) &&
           (condition->what != WIRE_COMPARE_EXCLUSIVE || lock_is_exclusive(m, lock));
}

bool condition_holds(struct machine *m, const struct condition *condition) {
    uint8_t what = condition->what, relation = condition->relation;
    if (what >= WIRE_COMPARE_LOCK) return token_holds(m, condition) == (relation == WIRE_EQUAL);
    uint32_t slot = key_find(m, condition->space, condition->name, condition->name_length);
    const struct key *key = slot != 0 ? key_at(m, slot) : NULL;
    if (what == WIRE_COMPARE_VALUE)
        return key != NULL && relation_holds(relation, compare_values(m, key, condition));
    uint64_t number = 0;
    if (key != NULL) number = what == WIRE_COMPARE_VERSION ? key->version : key->modified;
    return relation_holds(relation, compare_numbers(number, condition->number));
}
