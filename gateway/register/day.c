// See day.h.
#include "day.h"

#include <glib.h>
#include <stdlib.h>

#include "common/bytes.h"

#define MS            ((int64_t)1000000)
#define DRIFT_DIVISOR 1000u // the bound of docs/reference/semantics.md
#define SLEW_NS       (100 * MS)

int64_t day_carry_on(int64_t day_ns, uint64_t elapsed_ns) {
    return day_ns + (int64_t)(elapsed_ns - elapsed_ns / DRIFT_DIVISOR);
}

bool day_is_current(const struct register_clock *clock, uint64_t birth, uint64_t term) {
    return clock != NULL && clock->birth == birth && clock->term == term;
}

static int compare_skews(const void *a, const void *b) {
    return ORDER_OF(*(const int64_t *)a, *(const int64_t *)b);
}

// Between two middle values it takes what is closest to 0. So one of two clocks changes nothing.
static int64_t median_of(const int64_t *sorted, size_t count) {
    return count == 0 ? 0 : CLAMP(0, sorted[(count - 1) / 2], sorted[count / 2]);
}

// A gateway that has missed a term still counts the time that the others have given up then.
static int64_t lead_ns(const struct register_clock *clock, const struct day_view *view) {
    return view->has_time ? MAX(clock->doubt_ns - view->doubt_ns, 0) : 0;
}

static int64_t find_step_ns(const struct day_view *view, bool is_current, int64_t lost_ns) {
    if (lost_ns > (is_current ? DAY_NOISE_NS : 0)) return lost_ns;
    bool all_are_ahead = view->skew_count > 0 && view->skews_ns[0] > 2 * DAY_RIGHT_NS;
    return all_are_ahead && view->was_right ? view->skews_ns[0] : 0;
}

bool day_revise(const struct register_clock *clock, const struct day_view *view,
                struct register_clock *next) {
    bool is_current = day_is_current(clock, view->birth, view->term);
    *next = (struct register_clock){
        view->birth, view->term, MAX(view->epoch, clock != NULL ? clock->epoch : 0),
        (int64_t)view->cluster_ns, CLAMP(view->own_ns, 1, REGISTER_TIME_NS_MAX)};
    next->epoch += view->must_set;
    if (clock != NULL)
        next->doubt_ns =
            MIN(clock->doubt_ns + (is_current ? 0 : view->error_ns), REGISTER_TIME_NS_MAX);
    if (view->must_set) return true;
    if (!view->has_time && (is_current || view->others_have_time)) return false;
    if (clock == NULL) return true;
    if (view->skew_count > 1)
        qsort(view->skews_ns, view->skew_count, sizeof *view->skews_ns, compare_skews);
    int64_t shown_ns = MIN(register_clock_day_ns(clock, view->cluster_ns), REGISTER_TIME_NS_MAX);
    int64_t step_ns =
        find_step_ns(view, is_current, view->own_ns - shown_ns - lead_ns(clock, view));
    int64_t left_ns = clock->slew_ns - register_clock_slewed_ns(clock, view->cluster_ns);
    next->day_ns = MIN(shown_ns + step_ns, REGISTER_TIME_NS_MAX);
    next->slew_ns = step_ns <= DAY_NOISE_NS ? median_of(view->skews_ns, view->skew_count) : 0;
    return !is_current || step_ns != 0 || ABS(next->slew_ns - left_ns) > SLEW_NS;
}
