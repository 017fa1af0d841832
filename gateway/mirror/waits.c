// Those who wait until the mirror has reached a revision.
#include "engine.h"
#include "mirror_internal.h"

static void end_wait(struct mirror *mirror, struct mirror_wait *wait) {
    struct mirror_state *state = &mirror->state;
    // The newest change may be of a key that the mirror does not have.
    if (state->open) state->revision = max_u64(state->revision, wait->changed);
    wait->done(wait->context, state->open ? WIRE_OK : WIRE_COMPACTED);
}

static bool is_over(const struct mirror *mirror, const struct mirror_wait *wait) {
    return !mirror->state.open || wait->position <= mirror->state.complete;
}

void mirror_await(struct mirror *mirror, struct mirror_wait *wait) {
    if (is_over(mirror, wait)) {
        end_wait(mirror, wait);
        return;
    }
    GList *before = mirror->waits.tail;
    while (before != NULL && ((struct mirror_wait *)before->data)->position > wait->position)
        before = before->prev;
    wait->link = (GList){.data = wait};
    g_queue_insert_after_link(&mirror->waits, before, &wait->link);
}

void waits_wake(struct mirror *mirror) {
    while (mirror->waits.head != NULL && is_over(mirror, mirror->waits.head->data))
        end_wait(mirror, g_queue_pop_head_link(&mirror->waits)->data);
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
