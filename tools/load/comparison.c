// Evaluates a comparison. Ratios are taken within each round, so a slow minute affects both sides.
#include <math.h>
#include <stdarg.h>

#include "report.h"

#define CLEAR_ROUNDS  3u
#define STEAL_PERCENT 5
#define BUSY_PERCENT  90
#define WIDE_SPREAD   2

struct run_options comparison_load(const struct load_arguments *arguments, enum load_shape shape) {
    struct run_options run = arguments->run;
    if (shape == SHAPE_ONE) run.slots = 1;
    if (shape != SHAPE_RATE) run.rate = 0;
    return run;
}

const char *comparison_load_text(const struct load_arguments *arguments, enum load_shape shape,
                                 char text[COMPARISON_TEXT_BYTES]) {
    struct run_options run = comparison_load(arguments, shape);
    if (shape == SHAPE_RATE)
        snprintf(text, COMPARISON_TEXT_BYTES, "%.10g per second, open loop", run.rate);
    else
        snprintf(text, COMPARISON_TEXT_BYTES, "%u client%s, closed loop", run.slots,
                 run.slots == 1 ? "" : "s");
    return text;
}

bool comparison_add(struct load_series *series, const struct measurement *m) {
    const struct run_result *result = &m->result;
    // A name that nobody else uses is only held if its release has failed.
    uint64_t wrongly_held = m->run.mix->shares ? 0 : result->held;
    series->errors += result->failed + wrongly_held;
    bool none_done = result->whole.count == result->late;
    if (none_done && (result->late == 0 || result->failed + wrongly_held > 0)) return false;
    series->late += result->late;
    series->round[series->rounds++] =
        (struct round_figures){.p50_us = latency_us(&result->first, 500000),
                               .rate = report_achieved(&m->run, result),
                               .steal_percent = report_steal_percent(result),
                               .own_percent = report_own_percent(&m->run, result)};
    latency_merge(&series->first, &result->first);
    return true;
}

// ---------------------------------------------------------------- spreads

static struct load_spread spread_of(double *values, uint32_t count) {
    if (count == 0) return (struct load_spread){0};
    qsort(values, count, sizeof *values, compare_doubles);
    return (struct load_spread){.count = count,
                                .median = (values[(count - 1) / 2] + values[count / 2]) / 2,
                                .least = values[0],
                                .most = values[count - 1]};
}

struct load_spread comparison_figure(const struct load_series *series, enum load_shape shape) {
    double values[ROUNDS_MAX];
    for (uint32_t i = 0; i < series->rounds; i++)
        values[i] = shape == SHAPE_MANY ? series->round[i].rate : series->round[i].p50_us;
    return spread_of(values, series->rounds);
}

struct load_spread comparison_ratio(const struct comparison *comparison, uint32_t system,
                                    enum load_shape shape) {
    const struct load_series *ours = &comparison->systems[0].series[shape];
    const struct load_series *theirs = &comparison->systems[system].series[shape];
    double values[ROUNDS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; system > 0 && i < ours->rounds && i < theirs->rounds; i++) {
        double above = shape == SHAPE_MANY ? ours->round[i].rate : theirs->round[i].p50_us;
        double below = shape == SHAPE_MANY ? theirs->round[i].rate : ours->round[i].p50_us;
        if (below > 0) values[count++] = above / below;
    }
    return spread_of(values, count);
}

bool comparison_is_clear(struct load_spread ratio) {
    return ratio.count >= CLEAR_ROUNDS && (ratio.least > 1 || ratio.most < 1);
}

// ---------------------------------------------------------------- notes

const char *comparison_durability(const struct driver_about *about,
                                  char text[COMPARISON_TEXT_BYTES]) {
    static const char *const where[] = {[SYNC_UNKNOWN] = "in memory or on disk (it does not tell)",
                                        [SYNC_MEMORY] = "only in memory",
                                        [SYNC_DISK] = "synced to disk",
                                        [SYNC_ASSUMED] = "synced to disk (assumed)"};
    if (about->copies == 0)
        snprintf(text, COMPARISON_TEXT_BYTES, "%s on a majority", where[about->sync]);
    else
        snprintf(text, COMPARISON_TEXT_BYTES, "%s on %u node%s", where[about->sync], about->copies,
                 about->copies == 1 ? "" : "s");
    return text;
}

__attribute__((format(printf, 2, 3))) static void note(struct notes *notes, const char *format,
                                                       ...) {
    va_list arguments;
    if (notes->count == COMPARISON_NOTES_MAX) return;
    va_start(arguments, format);
    vsnprintf(notes->text[notes->count++], COMPARISON_TEXT_BYTES, format, arguments);
    va_end(arguments);
}

static void note_inequality(const struct compared *ours, const struct compared *theirs,
                            struct notes *notes) {
    const struct driver_about *a = &ours->about, *b = &theirs->about;
    const char *title = theirs->target->title;
    char text[2][COMPARISON_TEXT_BYTES];
    // An unknown number is that of a majority of several nodes.
    bool copies_differ =
        a->copies > 0 && b->copies > 0 ? a->copies != b->copies : a->copies == 1 || b->copies == 1;
    if (a->sync == SYNC_UNKNOWN || b->sync == SYNC_UNKNOWN)
        note(notes,
             "The durability may not be equal: %s does not tell whether it syncs its changes.",
             a->sync == SYNC_UNKNOWN ? "Conclave" : title);
    else if ((a->sync == SYNC_MEMORY) != (b->sync == SYNC_MEMORY) || copies_differ)
        note(notes,
             "The durability is not equal. Conclave answers when a change is %s, and %s when it is "
             "%s. A system that promises less has less to do.",
             comparison_durability(a, text[0]), title, comparison_durability(b, text[1]));
    if (a->encrypted != b->encrypted)
        note(notes, "%s encrypts its traffic, and %s does not.", a->encrypted ? "Conclave" : title,
             a->encrypted ? title : "Conclave");
    if (a->polls) note(notes, "Conclave's client uses DPDK, and that of %s the kernel.", title);
}

static void note_measurements(const struct compared *system, struct notes *notes) {
    const char *title = system->target->title;
    uint64_t errors = 0;
    double busy = 0;
    bool wide = false;
    for (enum load_shape shape = 0; shape < SHAPES; shape++) {
        const struct load_series *series = &system->series[shape];
        struct load_spread spread = comparison_figure(series, shape);
        wide = wide || spread.most > WIDE_SPREAD * spread.least;
        errors += series->errors;
        for (uint32_t i = 0; i < series->rounds; i++)
            busy = fmax(busy, series->round[i].own_percent);
    }
    if (errors > 0)
        note(notes,
             "%s: %" PRIu64 " operations failed, and the latencies leave them out. The last: %s",
             title, errors, system->last_error);
    // A few are due just before the end, while this program is not running.
    if (system->series[SHAPE_RATE].late > system->series[SHAPE_RATE].first.count / 50)
        note(notes,
             "%s fell behind the fixed rate: %" PRIu64
             " operations were never begun, and count with the time that they waited.",
             title, system->series[SHAPE_RATE].late);
    if (wide)
        note(notes, "%s: the rounds differ by more than a factor of 2. Try more --seconds.", title);
    if (busy >= BUSY_PERCENT && !system->about.polls)
        note(notes, "%s: this program used a whole CPU, so the system may be able to do more.",
             title);
}

static double most_steal(const struct comparison *comparison) {
    double percent = 0;
    for (uint32_t i = 0; i < comparison->count * SHAPES; i++) {
        const struct load_series *series = &comparison->systems[i / SHAPES].series[i % SHAPES];
        for (uint32_t round = 0; round < series->rounds; round++)
            percent = fmax(percent, series->round[round].steal_percent);
    }
    return percent;
}

void comparison_notes(const struct comparison *comparison, struct notes *notes) {
    notes->count = 0;
    if (comparison->interrupted)
        note(notes, "The comparison was interrupted, so rounds are missing.");
    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct compared *system = &comparison->systems[i];
        const char *title = system->target->title;
        bool measured = system->series[SHAPE_ONE].rounds > 0;
        if (system->left_out[0] != 0)
            note(notes, "%s was not measured%s: %s", title, measured ? " to the end" : "",
                 system->left_out);
        if (system->left_behind) note(notes, "%s has not confirmed the cleanup.", title);
        if (!measured) continue;
        if (i > 0) note_inequality(&comparison->systems[0], system, notes);
        if (system->about.remark[0] != 0) note(notes, "%s: %s.", title, system->about.remark);
        note_measurements(system, notes);
    }
    if (most_steal(comparison) >= STEAL_PERCENT)
        note(notes, "Other virtual machines took up to %.0f %% of this machine's time.",
             most_steal(comparison));
}

bool comparison_is_complete(const struct comparison *comparison) {
    bool complete = !comparison->interrupted;
    for (uint32_t i = 0; i < comparison->count; i++) {
        const struct compared *system = &comparison->systems[i];
        complete = complete && system->left_out[0] == 0 && !system->left_behind;
        for (enum load_shape shape = 0; shape < SHAPES; shape++)
            complete = complete && system->series[shape].errors == 0;
    }
    return complete;
}
