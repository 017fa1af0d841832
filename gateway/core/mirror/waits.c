// Calls back when the mirror (the local copy of the keys) has all events up to a revision.
#include "engine.h"
#include "mirror_internal.h"

#define WAIT_UNITS 32u // of a callback that answers a small request

static bool is_over(const struct mirror *mirror, const struct mirror_wait *wait) {
    return !mirror->state.open || wait->awaited_revision <= mirror->state.complete;
}

// Only a mirror that has stopped ends a wait that is not over.
static void end_wait(struct mirror *mirror, struct mirror_wait *wait) {
    struct mirror_state *state = &mirror->state;
    enum wire_status_code status = !state->open            ? WIRE_COMPACTED
                                   : is_over(mirror, wait) ? WIRE_OK
                                                           : ENGINE_CLOSED;
    // The newest change may be of a key that the mirror does not have.
    if (status == WIRE_OK) state->revision = max_u64(state->revision, wait->changed_revision);
    slice_spend(&mirror->work.waits, WAIT_UNITS);
    wait->done(wait->context, status);
}

// After a reset, no wait may be left for the next generation.
static bool may_run(const struct mirror *mirror) {
    return !slice_is_over(&mirror->work.waits) || !mirror->state.open || mirror->work.has_stopped;
}

void waits_run(struct mirror *mirror) {
    struct work *work = &mirror->work;
    if (work->runs_waits) return;
    work->runs_waits = true;
    for (GQueue *line; may_run(mirror) && (line = fair_next(&work->due)) != NULL;)
        end_wait(mirror, g_queue_pop_head_link(line)->data);
    work->runs_waits = false;
}

static void make_due(struct mirror *mirror, struct mirror_wait *wait) {
    g_queue_push_tail_link(fair_line(&mirror->work.due, wait->share), &wait->link);
}

void mirror_await_later(struct mirror *mirror, struct mirror_wait *wait) {
    wait->link = (GList){.data = wait};
    if (is_over(mirror, wait) || mirror->work.has_stopped) {
        make_due(mirror, wait);
        if (mirror->work.has_stopped) waits_run(mirror);
        return;
    }
    GList *before = mirror->waits.tail;
    while (before != NULL &&
           ((struct mirror_wait *)before->data)->awaited_revision > wait->awaited_revision)
        before = before->prev;
    g_queue_insert_after_link(&mirror->waits, before, &wait->link);
}

void mirror_await(struct mirror *mirror, struct mirror_wait *wait) {
    if (is_over(mirror, wait) && fair_is_empty(&mirror->work.due) && may_run(mirror))
        end_wait(mirror, wait);
    else
        mirror_await_later(mirror, wait);
}

void waits_wake(struct mirror *mirror) {
    while (mirror->waits.head != NULL && is_over(mirror, mirror->waits.head->data))
        make_due(mirror, g_queue_pop_head_link(&mirror->waits)->data);
    waits_run(mirror);
}

void mirror_end_late_waits(struct mirror *mirror, uint64_t now_ns) {
    GQueue late = G_QUEUE_INIT;
    for (GList *link = mirror->waits.head, *next; link != NULL; link = next) {
        next = link->next;
        if (((struct mirror_wait *)link->data)->deadline_ns > now_ns) continue;
        g_queue_unlink(&mirror->waits, link);
        g_queue_push_tail_link(&late, link);
    }
    for (GList *link; (link = g_queue_pop_head_link(&late)) != NULL;) {
        struct mirror_wait *wait = link->data;
        metrics[COUNT_MIRROR_WAITS_LATE]++;
        wait->done(wait->context, ENGINE_TIMEOUT);
    }
}
