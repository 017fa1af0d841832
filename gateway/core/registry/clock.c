// The service's time of day at this gateway. day.h says when the clock is changed.
//
// Each barrier gives a lower bound: the clock at the barrier's cluster time. The gateway keeps the
// highest, and carries it on with its monotonic clock, also through an outage.
//
// In each new term, one gateway stores its count. That is always a little low, because nobody knows
// when exactly a barrier was answered. A new gateway has only the stored clock, so all others give
// up their own counts for it too. Redis' clients wait for that.
#include "registrar.h"

#define LATELY_NS (10 * SECOND_NS)
#define WAIT_NS   (2 * SECOND_NS) // of clients, for the clock of a new term
#define SLOW_NS   (100 * MS_NS)   // a barrier that takes longer is repeated

static struct registry_name name_of_clock(const struct mirror *mirror) {
    struct bytes prefix = mirror_prefix(mirror);
    return registry_name_of_clock(prefix.data, prefix.length);
}

enum finding { CLOCK_UNKNOWN, CLOCK_MISSING, CLOCK_FOUND };

// A barrier from before the clock's last change may have a cluster time that was lost since.
static enum finding find_clock(const struct keyspace *keyspace, struct registry_clock *clock) {
    if (!mirror_state(keyspace->mirror)->open ||
        keyspace->cluster_uid != keyspace->barrier.cluster_uid)
        return CLOCK_UNKNOWN;
    struct registry_name name = name_of_clock(keyspace->mirror);
    const struct version *version = mirror_get_internal(keyspace->mirror, registrar_name(&name));
    if (version == NULL || version->lease != 0) return CLOCK_MISSING;
    // `touched` is the revision of the last change that the barrier has seen.
    if (version->modified > keyspace->barrier.touched) return CLOCK_UNKNOWN;
    return registry_read_clock(version->value, version->length, clock) ? CLOCK_FOUND
                                                                       : CLOCK_MISSING;
}

// ---------------------------------------------------------------- telling the time

// Updates the gateway's time of day from the stored clock, at the newest barrier's cluster time.
static void use_barrier(struct registrar *registrar) {
    const struct keyspace *keyspace = registrar->keyspace;
    const struct wire_barrier *barrier = &keyspace->barrier;
    struct timekeeper *time = &registrar->time;
    struct registry_clock clock;
    if (time->barrier_ns == keyspace->barrier_ns) return;
    time->barrier_ns = keyspace->barrier_ns;
    time->is_current = false;
    if (find_clock(keyspace, &clock) != CLOCK_FOUND || clock.cluster_uid != barrier->cluster_uid)
        return;
    time->is_current = day_is_current(&clock, barrier->cluster_uid, barrier->term);
    if (!time->has_time && !time->is_current) return;
    bool is_new = clock.epoch > time->epoch;
    if (time->is_current) {
        is_new |= !day_is_current(&time->clock, clock.cluster_uid, clock.term);
        time->clock = clock;
        time->has_failed = false;
        time->wait.cluster_uid = 0;
    }
    int64_t day_ns = registry_clock_day_ns(&clock, barrier->time_ns);
    if (!is_new && day_ns <= day_carry_on(time->day_ns, keyspace->barrier_ns - time->at_ns)) return;
    time->has_time = true;
    time->epoch = max_u64(time->epoch, clock.epoch);
    time->day_ns = day_ns;
    time->at_ns = keyspace->barrier_ns;
}

int64_t registry_day_ns(struct registrar *registrar) {
    const struct timekeeper *time = &registrar->time;
    use_barrier(registrar);
    if (!time->has_time) return registrar->options->wall_ns();
    return day_carry_on(time->day_ns, keyspace_now_ns(registrar->keyspace) - time->at_ns);
}

bool registry_day_is_pending(struct registrar *registrar) {
    const struct wire_barrier *barrier = &registrar->keyspace->barrier;
    struct timekeeper *time = &registrar->time;
    use_barrier(registrar);
    if (time->is_current || !time->has_time || time->has_failed) return false;
    uint64_t now_ns = keyspace_now_ns(registrar->keyspace);
    if (time->wait.cluster_uid != barrier->cluster_uid || time->wait.term != barrier->term) {
        time->wait.cluster_uid = barrier->cluster_uid;
        time->wait.term = barrier->term;
        time->wait.end_ns = now_ns + WAIT_NS;
        time->retry_ns = 0;
    }
    if (now_ns >= time->wait.end_ns) return false;
    registrar->work_ns = 0;
    metrics[COUNT_CLOCK_RETRIES]++;
    return true;
}

// The gateway can be stopped between two readings of clocks, so it reads one of them twice.
int64_t clock_skew_ns(struct registrar *registrar) {
    int64_t before_ns = registrar->options->wall_ns(), day_ns = registry_day_ns(registrar);
    int64_t skew_ns = MAX(before_ns - day_ns, MIN(registrar->options->wall_ns() - day_ns, 0));
    return registrar->time.has_time ? CLAMP(skew_ns, -REGISTRY_TIME_NS_MAX, REGISTRY_TIME_NS_MAX)
                                    : 0;
}

// ---------------------------------------------------------------- changing the clock

// `sent_ns` is not later than the moment for which the newest barrier has the cluster time.
static struct day_view view_of(struct registrar *registrar, uint64_t sent_ns) {
    const struct timekeeper *time = &registrar->time;
    const struct keyspace *keyspace = registrar->keyspace;
    int64_t day_ns = time->must_set ? registrar->options->wall_ns() : registry_day_ns(registrar);
    uint64_t now_ns = keyspace_now_ns(registrar->keyspace);
    // A first time should be accurate. A later one must not be too high.
    if (!time->has_time || time->must_set) sent_ns += (keyspace->barrier_ns - sent_ns) / 2;
    const GPtrArray *members = registry_roster(registrar);
    struct day_view view = {keyspace->barrier.cluster_uid,
                            keyspace->barrier.term,
                            keyspace->barrier.time_ns,
                            time->epoch,
                            day_ns - (int64_t)(now_ns - sent_ns),
                            .error_ns = (int64_t)(now_ns - sent_ns),
                            .doubt_ns = time->clock.doubt_ns,
                            .has_time = time->has_time,
                            .was_right = time->right_ns != 0 && now_ns < time->right_ns + LATELY_NS,
                            .all_have_jumped = true,
                            .must_set = time->must_set,
                            .skews_ns = g_new(int64_t, members->len + 1)};
    for (guint i = 0; i < members->len; i++) {
        const struct registry_member *member = members->pdata[i];
        if (member->is_own || !member->entry.has_time) continue;
        view.skews_ns[view.skew_count++] = member->entry.skew_ms * (int64_t)MS_NS;
        view.all_have_jumped &= member->entry.has_jumped != 0;
    }
    view.others_have_time = view.skew_count > 0;
    if (!time->has_time) return view;
    int64_t skew_ns = clock_skew_ns(registrar);
    view.skews_ns[view.skew_count++] = skew_ns;
    view.all_have_jumped &= day_has_jumped(time->baseline, time->epoch, skew_ns);
    return view;
}

// False: the clock stays as it is. Otherwise time->step_ns says how far it moves.
static bool revise(struct registrar *registrar, uint64_t sent_ns, struct registry_clock *next) {
    struct registry_clock clock;
    enum finding finding = find_clock(registrar->keyspace, &clock);
    if (finding == CLOCK_UNKNOWN) return false;
    struct day_view view = view_of(registrar, sent_ns);
    bool changes = day_revise(finding == CLOCK_FOUND ? &clock : NULL, &view, next);
    registrar->time.step_ns =
        finding == CLOCK_FOUND ? next->day_ns - registry_clock_day_ns(&clock, view.cluster_ns) : 0;
    g_free(view.skews_ns);
    return changes;
}

static struct registrar *registrar_of(struct job *job) {
    return OBJECT_OF(job, registrar, time.job);
}

// The time of day would lose as much as the barrier has taken. On a line that is always slow,
// the growing timeout ends the repetition.
static void repeat_slow_barrier(struct timekeeper *time, uint64_t now_ns) {
    if (now_ns - time->began_ns <= time->timeout_ns) return;
    metrics[COUNT_CLOCK_RETRIES]++;
    time->timeout_ns *= 2;
    time->began_ns = now_ns;
    time->job.synced = false;
}

static void plan_clock(struct job *job) {
    struct registrar *registrar = registrar_of(job);
    struct registry_name name = name_of_clock(job->plan.mirror);
    struct registry_clock next;
    uint8_t value[REGISTRY_VALUE_BYTES];
    registrar->time.sets = registrar->time.must_set;
    repeat_slow_barrier(&registrar->time, keyspace_now_ns(registrar->keyspace));
    if (!job->synced || !revise(registrar, registrar->time.began_ns, &next)) return;
    (void)plan_read_internal(&job->plan, registrar_name(&name));
    plan_put(&job->plan, registrar_name(&name),
             (struct bytes){value, registry_write_clock(&next, value)}, 0, CONCLAVE_STEP_INTERNAL);
}

static void finish_review(struct job *job, enum wire_status_code status) {
    struct registrar *registrar = registrar_of(job);
    struct timekeeper *time = &registrar->time;
    time->is_reviewing = false;
    time->has_failed = status == WIRE_FULL || status == WIRE_DENIED;
    time->retry_ns = time->has_failed    ? keyspace_now_ns(registrar->keyspace) + PAUSE_NS
                     : status != WIRE_OK ? keyspace_now_ns(registrar->keyspace) + RETRY_NS
                                         : 0;
    metrics[COUNT_REGISTRY_FAILURES] += status != WIRE_OK;
    if (!job->committed) return;
    registrar->work_ns = 0;
    if (time->sets) time->must_set = false;
    if (!time->sets && ABS(time->step_ns) <= DAY_NOISE_NS) return;
    metrics[COUNT_CLOCK_STEPS]++;
    log_line(LEVEL_INFO, "moved the gateways' time of day by %+.3f s, %s",
             (double)time->step_ns / SECOND_NS,
             time->sets          ? "to this machine's"
             : time->step_ns < 0 ? "because the clocks that it had followed were corrected"
                                 : "which the cluster's time has missed");
}

void registry_set_day(struct registrar *registrar) {
    if (registry_membership(registrar) == REGISTRY_BARRED) {
        log_line(LEVEL_WARNING, "cannot set the time of day: this gateway is not registered");
        return;
    }
    registrar->time.must_set = true;
    registrar->work_ns = 0;
}

// ---------------------------------------------------------------- work

// Without a leader the time is only carried on, and falls behind.
static void compare_machine(struct registrar *registrar, uint64_t now_ns) {
    struct timekeeper *time = &registrar->time;
    int64_t skew_ns = clock_skew_ns(registrar);
    if (!time->has_time || !keyspace_has_leader(registrar->keyspace)) return;
    metrics[GAUGE_CLOCK_SKEW] = (uint64_t)ABS(skew_ns) / MS_NS;
    time->baseline = day_track(time->baseline, time->epoch, skew_ns);
    if (ABS(skew_ns) <= DAY_RIGHT_NS) time->right_ns = now_ns;
    if (ABS(skew_ns) <= DAY_RIGHT_NS / 2) time->is_wrong = false;
    if (time->is_wrong || ABS(skew_ns) <= DAY_RIGHT_NS) return;
    time->is_wrong = true;
    log_line(LEVEL_WARNING,
             "this machine's clock is %.1f s %s the gateways' time of day, which their clients "
             "get. Correct the clock. If it is the right one, send SIGUSR2 to this gateway",
             (double)ABS(skew_ns) / SECOND_NS, skew_ns > 0 ? "ahead of" : "behind");
}

// The last barrier may have arrived late. So it only tells whether a new one is worth its price.
static bool needs_review(struct registrar *registrar) {
    const struct keyspace *keyspace = registrar->keyspace;
    struct registry_clock clock;
    if (find_clock(keyspace, &clock) == CLOCK_UNKNOWN) return !registrar->time.has_time;
    return revise(registrar, keyspace->barrier_ns, &clock);
}

void clock_work(struct registrar *registrar, uint64_t now_ns) {
    struct timekeeper *time = &registrar->time;
    if (!mirror_state(registrar->keyspace->mirror)->open || registrar->listing.leave_ns != 0 ||
        registry_membership(registrar) == REGISTRY_BARRED)
        return;
    compare_machine(registrar, now_ns);
    if (time->is_reviewing || now_ns < time->retry_ns || !needs_review(registrar)) return;
    time->is_reviewing = true;
    time->timeout_ns = SLOW_NS;
    time->began_ns = now_ns;
    time->job = (struct job){registrar->keyspace->own, plan_clock, finish_review, .is_own = true};
    job_run(&time->job);
}
