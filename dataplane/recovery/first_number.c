// See first_number.h.
#include "first_number.h"

// The highest number that the data's cluster can have reached: data that was ahead of the clock may
// have kept its lead. The date of the data counts too, in case this machine's clock is behind.
static uint64_t highest_reached(const struct number_facts *facts, uint64_t clock) {
    if (!number_clock_covers((uint64_t)facts->written_s)) return max_u64(facts->number, clock);
    uint64_t then = number_clock((uint64_t)facts->written_s * SECOND_NS);
    uint64_t lead = facts->number - min_u64(facts->number, then + NUMBERS_PER_SECOND);
    return max_u64(facts->number, min_u64(max_u64(clock, then) + lead, NUMBER_CLOCK_MAX));
}

static struct first_number beyond_doubt(enum number_doubt doubt, uint64_t reached, uint64_t above) {
    return (struct first_number){doubt, max_u64(reached + NUMBER_LEAP, number_above(above, 0))};
}

struct first_number first_number_choose(const struct number_facts *facts, uint64_t now_ns) {
    if (facts->are_small) return beyond_doubt(NUMBER_DOUBT_SMALL, facts->number, facts->above);
    uint64_t clock = number_clock(now_ns), reached = highest_reached(facts, clock);
    if (reached > clock + NUMBER_LEAP || !number_clock_covers(now_ns / SECOND_NS))
        return beyond_doubt(NUMBER_DOUBT_AHEAD, reached, facts->above);
    uint64_t least = max_u64(reached + FIRST_NUMBER_LEAP_MIN,
                             facts->has_old_gateways ? facts->number + NUMBER_LEAP : 0);
    if (facts->above > clock)
        return (struct first_number){.least = max_u64(least, number_above(facts->above, clock))};
    return (struct first_number){.least = least,
                                 .wait_ns = (least - clock) * SECOND_NS / NUMBERS_PER_SECOND + 1};
}
