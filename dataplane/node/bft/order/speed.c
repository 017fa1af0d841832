// A primary can be a thousand times slower than it should be, and still never reach the timeout. So each backup
// measures how long requests wait for their proposal, and compares the primaries with each other.
//
// More load also makes a correct primary look slow. That costs a few changes of view, until the others have
// been measured under the same load.
#include "order_internal.h"

#define SLOWER       5u
#define NOISE_SHARE  128u // of the timeout: shorter waits are never too long
#define SLOW_WINDOWS 2u   // in a row, of one timeout each

// A stamp from the future delays the vote. A request counts once, so that repeating it does not lower the mean.
void speed_note(struct order *order, struct slot *slot, uint64_t time_ns) {
    uint64_t allowed_ns = bft_time(order->bft, order->core->now_ns) + MACHINE_GRACE_NS;
    if (slot->delay_ns != 0 || slot->measured) return;
    slot->measured = true;
    if (time_ns > allowed_ns)
        order->speed.sum_ns += min_u64(time_ns - allowed_ns, bft_timeout_ns(order->bft));
    order->speed.sum_ns += order->core->now_ns - max_u64(slot->arrived_ns, order->view_ns);
    order->speed.count++;
}

// What f + 1 primaries have needed at least, so that slow liars can't raise it. One that has not led yet counts as fast.
static uint64_t usual_ns(const struct order *order) {
    return bft_reached_by(order->speed.mean_ns, BFT_NODES_MAX, order->faults + 1);
}

void speed_step(struct order *order) {
    struct order_speed *speed = &order->speed;
    uint64_t now_ns = order->core->now_ns, window_ns = order->core->options.election_ns;
    if (now_ns < speed->began_ns + window_ns || speed->count == 0 ||
        order->view != bft_view(order->bft))
        return;
    uint64_t mean_ns = speed->mean_ns[bft_primary(order->bft)] = speed->sum_ns / speed->count;
    speed->slow_windows =
        mean_ns > SLOWER * usual_ns(order) + window_ns / NOISE_SHARE ? speed->slow_windows + 1 : 0;
    speed->began_ns = now_ns;
    speed->sum_ns = speed->count = 0;
    if (speed->slow_windows >= SLOW_WINDOWS && order_may_blame(order))
        order_blame(order, ORDER_COUNT_SLOW_PRIMARIES);
}
