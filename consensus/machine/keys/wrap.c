// How uploaded steps of a level above SNAPSHOT_MASK_LEVEL are stored.
//
// A part with such steps is stored as if it were a single older step that fills the whole part.
// That takes two words of the first step, which the part's record keeps: the first word in
// `wrapped`, and `amount` in the place of a deadline.
#include "machine/keys/keys.h"

#define FIRST_WORD_BYTES offsetof(struct wire_step, number)
static_assert(FIRST_WORD_BYTES == sizeof(uint64_t), "it fits into `wrapped`, and is never 0");

void steps_wrap(struct key *part, uint8_t *steps) {
    struct wire_step first, wrapper = {.kind = WIRE_GUARD_RANGE}; // which needs no name
    uint32_t rest = part->value_length - (uint32_t)sizeof first;
    memcpy(&first, steps, sizeof first);
    memcpy(&part->wrapped, &first, FIRST_WORD_BYTES);
    key_store_deadline(part, first.amount);
    if (rest > 0)
        wrapper = (struct wire_step){
            .kind = WIRE_ACTION_PUT, .name_length = 1, .value_length = (uint16_t)(rest - 1)};
    wrapper.number = first.number;
    memcpy(steps, &wrapper, sizeof wrapper);
}

void steps_unwrap(const struct key *part, uint8_t *steps) {
    uint64_t amount = key_deadline(part);
    memcpy(steps, &part->wrapped, FIRST_WORD_BYTES);
    memcpy(steps + offsetof(struct wire_step, amount), &amount, sizeof amount);
}
