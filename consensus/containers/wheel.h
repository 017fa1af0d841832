// A hierarchical timing wheel (Varghese and Lauck, SOSP 1987) for deadlines. Adding, changing and
// removing one takes constant time.
//
// Time is divided into ticks of 2^16 ns. Level n has 256 slots of 256^n ticks each. The level of an
// item is that of the highest byte in which its tick differs from the wheel's current tick. So an
// item moves down at most once per level, when the wheel reaches its slot. Six levels cover 64 bits
// of time.
//
// A slot can have a million items with similar deadlines. Moving them down can take several calls
// (`budget`). Until the move is finished, that slot comes first.
//
// Invariant, except for the slot that is being moved down: on level 0, used slots are at or after
// the current tick, and on higher levels after it. So the lowest used slot of the lowest used level
// comes next.
#ifndef CONCLAVE_CONTAINERS_WHEEL_H
#define CONCLAVE_CONTAINERS_WHEEL_H

#include <stddef.h>
#include <stdint.h>

#define WHEEL_TICK_SHIFT 16u // 65.5 us: far below the shortest TTL of 10 ms
#define WHEEL_LEVELS     6u
#define WHEEL_SLOTS      256u

struct wheel_link {
    uint64_t when_ns; // 0: not in the wheel
    uint32_t prev, next;
    uint16_t level, digit; // the item's slot
    uint32_t reserved;
};

struct wheel {
    uint64_t tick;            // current tick: all earlier items were taken out
    struct wheel_link *links; // by item, 1 to capacity
    uint32_t capacity;
    uint32_t moving_level; // of the slot that is being moved down; 0: none
    uint32_t moving_digit;
    uint32_t occupied_words; // a bit for each word of `occupied` that is not 0
    uint64_t occupied[WHEEL_LEVELS][WHEEL_SLOTS / 64];
    uint32_t heads[WHEEL_LEVELS][WHEEL_SLOTS];
};

size_t wheel_bytes(uint32_t capacity); // for wheel_create()
void wheel_create(struct wheel *wheel, uint32_t capacity, uint8_t **memory);
void wheel_clear(struct wheel *wheel, uint64_t now_ns);
// Moves to the memory of `larger`, which was just created.
void wheel_move(struct wheel *wheel, const struct wheel *larger);

// Adds an item, or changes its deadline, which may be in the past.
void wheel_put(struct wheel *wheel, uint32_t item, uint64_t when_ns);
// Like wheel_put(), but an earlier deadline stays. In that case no other item is touched.
static inline void wheel_put_by(struct wheel *wheel, uint32_t item, uint64_t when_ns) {
    uint64_t earlier_ns = wheel->links[item].when_ns;
    if (earlier_ns == 0 || earlier_ns > when_ns) wheel_put(wheel, item, when_ns);
}
void wheel_remove(struct wheel *wheel, uint32_t item); // if it is in the wheel
// Removes and returns an item with when_ns <= now_ns. Each item that it checks or moves costs 1 of
// *budget. 0: none is due, or the budget is used up.
uint32_t wheel_pop(struct wheel *wheel, uint64_t now_ns, uint32_t *budget);
static inline bool wheel_is_empty(const struct wheel *wheel) {
    return wheel->occupied_words == 0;
}
// Nothing is due before this time. 0: there may be work now. UINT64_MAX: the wheel is empty.
uint64_t wheel_next(const struct wheel *wheel);

#endif
