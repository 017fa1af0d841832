// Decides when the gateways' common time of day is stepped or slewed. See day.h.
#include "day.h"

#include <glib.h>
#include <stdlib.h>

#include "common/bytes.h"

#define MS            ((int64_t)1000000)
#define DRIFT_DIVISOR 1000u // the bound of docs/reference/semantics.md
#define SLEW_NS       (100 * MS)
#define RETURN_NS     (24 * 3600 * 1000 * MS)

int64_t day_carry_on(int64_t day_ns, uint64_t elapsed_ns) {
    return day_ns + (int64_t)(elapsed_ns - elapsed_ns / DRIFT_DIVISOR);
}

bool day_is_current(const struct registry_clock *clock, uint64_t cluster_uid, uint64_t term) {
    return clock != NULL && clock->cluster_uid == cluster_uid && clock->term == term;
}

struct day_baseline day_track(struct day_baseline baseline, uint64_t epoch, int64_t skew_ns) {
    bool is_off_baseline = baseline.is_known && baseline.epoch == epoch &&
                           ABS(skew_ns - baseline.skew_ns) > DAY_RIGHT_NS;
    return is_off_baseline && ABS(skew_ns) > DAY_RIGHT_NS
               ? baseline
               : (struct day_baseline){true, epoch, skew_ns};
}

bool day_has_jumped(struct day_baseline baseline, uint64_t epoch, int64_t skew_ns) {
    return skew_ns > day_track(baseline, epoch, skew_ns).skew_ns;
}

static int compare_skews(const void *a, const void *b) {
    return ORDER_OF(*(const int64_t *)a, *(const int64_t *)b);
}

// Between two middle values it takes what is closest to 0. So one of two clocks changes nothing.
static int64_t median_of(const int64_t *sorted, size_t count) {
    return count == 0 ? 0 : CLAMP(0, sorted[(count - 1) / 2], sorted[count / 2]);
}

// A gateway that has missed a term still counts the time that the others have given up then.
static int64_t lead_ns(const struct registry_clock *clock, const struct day_view *view) {
    return view->has_time ? MAX(clock->doubt_ns - view->doubt_ns, 0) : 0;
}

// How far the clock may step back: by as much as it has lately followed the machines' clocks.
static int64_t returnable_ns(const struct registry_clock *clock, int64_t shown_ns) {
    return shown_ns - clock->followed_at_ns < RETURN_NS ? MIN(clock->followed_ns, shown_ns - 1) : 0;
}

// By how much the clocks of all machines have jumped. It is at least -back_ns.
static int64_t find_jump_ns(const struct day_view *view, int64_t back_ns) {
    if (view->skew_count == 0) return 0;
    int64_t lowest_ns = view->skews_ns[0], highest_ns = view->skews_ns[view->skew_count - 1];
    if (lowest_ns > 2 * DAY_RIGHT_NS)
        return view->was_right && view->all_have_jumped ? lowest_ns : 0;
    return highest_ns < -2 * DAY_RIGHT_NS ? MAX(highest_ns, -back_ns) : 0;
}

// Sets the time of `next`, and returns its step.
static int64_t take_step(const struct registry_clock *clock, const struct day_view *view,
                         struct registry_clock *next) {
    int64_t shown_ns = MIN(registry_clock_day_ns(clock, view->cluster_ns), REGISTRY_TIME_NS_MAX);
    int64_t lost_ns = view->own_ns - shown_ns - lead_ns(clock, view);
    int64_t back_ns = returnable_ns(clock, shown_ns);
    bool has_lost =
        lost_ns > (day_is_current(clock, view->cluster_uid, view->term) ? DAY_NOISE_NS : 0);
    int64_t step_ns = has_lost ? lost_ns : find_jump_ns(view, back_ns);
    next->day_ns = MIN(shown_ns + step_ns, REGISTRY_TIME_NS_MAX);
    int64_t followed_ns = has_lost && view->has_time ? 0 : next->day_ns - shown_ns;
    next->followed_ns = back_ns + followed_ns;
    next->followed_at_ns = followed_ns != 0 ? next->day_ns : clock->followed_at_ns;
    next->epoch += step_ns < 0;
    return step_ns;
}

bool day_revise(const struct registry_clock *clock, const struct day_view *view,
                struct registry_clock *next) {
    bool is_current = day_is_current(clock, view->cluster_uid, view->term);
    *next = (struct registry_clock){
        view->cluster_uid, view->term, MAX(view->epoch, clock != NULL ? clock->epoch : 0),
        (int64_t)view->cluster_ns, CLAMP(view->own_ns, 1, REGISTRY_TIME_NS_MAX)};
    next->epoch += view->must_set;
    if (clock != NULL)
        next->doubt_ns =
            MIN(clock->doubt_ns + (is_current ? 0 : view->error_ns), REGISTRY_TIME_NS_MAX);
    if (view->must_set) return true;
    if (!view->has_time && (is_current || view->others_have_time)) return false;
    if (clock == NULL) return true;
    if (view->skew_count > 1)
        qsort(view->skews_ns, view->skew_count, sizeof *view->skews_ns, compare_skews);
    int64_t step_ns = take_step(clock, view, next);
    int64_t left_ns = clock->slew_ns - registry_clock_slewed_ns(clock, view->cluster_ns);
    next->slew_ns = ABS(step_ns) <= DAY_NOISE_NS ? median_of(view->skews_ns, view->skew_count) : 0;
    return !is_current || step_ns != 0 || ABS(next->slew_ns - left_ns) > SLEW_NS;
}
