// See watch_past.h.
#include "watch_past.h"

static struct watch_moment *at(struct watch_ring *ring, uint64_t number) {
    return &ring->moments[number % WATCH_PAST_MOMENTS];
}

// Adds a moment. It replaces the newest one if that is too close to the one before. So the last
// change before a pause is always exact. True: the moment before the new one is now final, and goes
// to the next ring as well.
static bool add_moment(struct watch_ring *ring, struct watch_moment *moment, uint64_t step_ns) {
    uint64_t count = ring->count;
    if (count > 1 && moment->time_ns - at(ring, count - 2)->time_ns < step_ns) {
        *at(ring, count - 1) = *moment;
        return false;
    }
    struct watch_moment stays = *at(ring, count + WATCH_PAST_MOMENTS - 1);
    *at(ring, ring->count++) = *moment;
    *moment = stays;
    return count > 0;
}

void watch_past_add(struct watch_past *past, uint64_t now_ns, uint64_t revision) {
    struct watch_moment moment = {now_ns, revision};
    uint64_t step_ns = WATCH_PAST_STEP_NS;
    past->newest = revision;
    for (uint32_t i = 0; i < WATCH_PAST_RINGS; i++, step_ns *= 8)
        if (!add_moment(&past->rings[i], &moment, step_ns)) return;
}

static uint64_t oldest(const struct watch_ring *ring) {
    return ring->count > WATCH_PAST_MOMENTS ? ring->count - WATCH_PAST_MOMENTS : 0;
}

uint32_t watch_past_list(const struct watch_past *past, uint64_t now_ns, uint64_t ago_ns,
                         struct wire_moment *out, uint32_t max) {
    const struct watch_ring *ring = past->rings, *last = ring + WATCH_PAST_RINGS - 1;
    uint64_t time_ns = now_ns > ago_ns ? now_ns - ago_ns : 0;
    while (ring < last && oldest(ring) > 0 && ring[1].count > 0 &&
           ring->moments[oldest(ring) % WATCH_PAST_MOMENTS].time_ns > time_ns)
        ring++;
    uint64_t number = ring->count;
    while (number > oldest(ring)) {
        if (ring->moments[--number % WATCH_PAST_MOMENTS].time_ns <= time_ns) break;
    }
    uint32_t count = 0;
    for (; number < ring->count && count < max; number++) {
        const struct watch_moment *moment = &ring->moments[number % WATCH_PAST_MOMENTS];
        out[count++] = (struct wire_moment){now_ns - moment->time_ns, moment->revision};
    }
    return count;
}
