// Runs long work on the local copy of the keys in *slices* of about a millisecond. See work.h.
#include "engine.h"
#include "mirror_internal.h"

#define FIRST_PART 8u // a new task gets an eighth of a slice at once

void mirror_set_slice(struct mirror *mirror, uint32_t units) {
    g_assert(units >= FIRST_PART);
    mirror->work.units = units;
    mirror->work.waits = mirror->watchers.slice = work_slice(mirror);
}

void mirror_charge(struct mirror *mirror, uint64_t ns) {
    slice_spend(&mirror->work.waits, ns / UNIT_NS);
}

enum wire_status_code mirror_check(const struct mirror *mirror, uint64_t generation) {
    if (mirror->work.has_stopped) return ENGINE_CLOSED;
    return mirror->state.generation == generation ? WIRE_OK : WIRE_COMPACTED;
}

// ---------------------------------------------------------------- tasks

static bool run_task(struct mirror_task *mirror_task, struct slice *slice) {
    struct share *share = mirror_task->share;
    int64_t before = slice->left;
    bool goes_on = mirror_task->run(mirror_task, slice);
    share_charge(share, (uint64_t)(before - slice->left) * UNIT_NS);
    return goes_on;
}

static void put_off(struct work *work, struct mirror_task *mirror_task) {
    metrics[COUNT_WORK_PAUSES]++;
    mirror_task->link = (GList){.data = mirror_task};
    g_queue_push_tail_link(
        fair_line(mirror_task->is_heavy ? &work->heavy : &work->light, mirror_task->share),
        &mirror_task->link);
}

static void run_light(struct mirror *mirror) {
    struct work *work = &mirror->work;
    GQueue *line;
    for (struct slice slice = work_slice(mirror);
         !slice_is_over(&slice) && (line = fair_next(&work->light)) != NULL;
         slice_spend(&slice, 1)) {
        struct mirror_task *mirror_task = g_queue_pop_head_link(line)->data;
        if (run_task(mirror_task, &slice)) put_off(work, mirror_task);
    }
}

static void run_heavy(struct mirror *mirror) {
    struct slice slice = work_slice(mirror);
    struct mirror_task *mirror_task = g_queue_pop_head_link(fair_next(&mirror->work.heavy))->data;
    if (!run_task(mirror_task, &slice)) return;
    metrics[COUNT_WORK_PAUSES]++;
    g_queue_push_head_link(fair_line(&mirror->work.heavy, mirror_task->share), &mirror_task->link);
}

static bool has_tasks(const struct work *work) {
    return !fair_is_empty(&work->light) || !fair_is_empty(&work->heavy);
}

static void run_tasks(struct mirror *mirror) {
    struct work *work = &mirror->work;
    work->was_heavy =
        !fair_is_empty(&work->heavy) && (fair_is_empty(&work->light) || !work->was_heavy);
    if (work->was_heavy)
        run_heavy(mirror);
    else
        run_light(mirror);
}

void mirror_task_start(struct mirror *mirror, struct mirror_task *mirror_task) {
    struct work *work = &mirror->work;
    const int64_t first = work->units / FIRST_PART;
    struct slice slice = {first};
    bool goes_on = run_task(mirror_task, &slice);
    slice_spend(&work->waits, (uint64_t)(first - slice.left));
    for (; goes_on && work->has_stopped; goes_on = mirror_task->run(mirror_task, &slice))
        slice = work_slice(mirror);
    if (goes_on) put_off(work, mirror_task);
}

// The slices that are left at the end serve what happens before the next call.
bool mirror_work(struct mirror *mirror) {
    struct work *work = &mirror->work;
    const struct slice slice = work_slice(mirror);
    if (mirror->state.open) watchers_work(mirror);
    work->waits = slice;
    if (!fair_is_empty(&work->due)) waits_run(mirror);
    if (has_tasks(work)) run_tasks(mirror);
    bool more = history_trim(mirror);
    work->waits = mirror->watchers.slice = slice;
    metrics[GAUGE_LONG_WORK] = fair_length(&work->light) + fair_length(&work->heavy);
    return more || has_tasks(work) || !fair_is_empty(&work->due) ||
           (mirror->state.open && watchers_have_work(&mirror->watchers));
}

void mirror_stop(struct mirror *mirror) {
    mirror->work.has_stopped = true;
    mirror_end_late_waits(mirror, UINT64_MAX);
    waits_run(mirror);
    while (has_tasks(&mirror->work)) run_tasks(mirror);
}

// ---------------------------------------------------------------- walks

struct walk walk_begin(const struct mirror *mirror, struct range range) {
    return (struct walk){mirror, mirror_cursor(mirror, range, false)};
}

const struct mirror_key *walk_next(struct walk *walk, struct slice *slice) {
    if (walk->has_ended) return NULL;
    if (walk->next != NULL) {
        walk->cursor.position = catalog_seek(&walk->mirror->keys, *walk->next);
        walk_clear(walk);
    }
    const struct mirror_key *key = cursor_next_key(&walk->cursor);
    walk->has_ended = key == NULL;
    if (key != NULL && slice_is_over(slice)) {
        walk->next = bytes_copy(key->name);
        return NULL;
    }
    slice_spend(slice, 1);
    return key;
}

void walk_clear(struct walk *walk) {
    g_clear_pointer(&walk->next, g_free);
}
