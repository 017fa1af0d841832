// Manages the calls that stay open: streams, and waits for locks. A call is in etcd->long_calls
// until it is over, and in etcd->ended when nothing holds it any more. See long_call.h.
#include "long_call.h"

#include <event2/event.h>

static void run_hook(struct long_call *long_call, void (*hook)(struct long_call *long_call)) {
    if (hook != NULL && !long_call->over) hook(long_call);
}

static void on_drained(void *state) {
    run_hook(state, ((struct long_call *)state)->hooks->resume);
}

static void on_ended(void *state) {
    run_hook(state, ((struct long_call *)state)->hooks->ended);
}

static void on_gone(void *state) {
    long_call_end(state, ETCD_CANCELED);
}

void *long_call_begin(struct rpc_call *call, const struct long_call_hooks *hooks, size_t bytes) {
    static const struct rpc_hooks rpc_hooks = {on_drained, on_ended, on_gone};
    struct long_call *long_call = g_malloc0(bytes);
    *long_call = (struct long_call){rpc_context(call), call, rpc_user(call), .hooks = hooks,
                                    .node.data = long_call};
    g_queue_push_tail_link(&long_call->etcd->long_calls, &long_call->node);
    rpc_set_state(call, &rpc_hooks, long_call);
    return long_call;
}

void long_call_hold(struct long_call *long_call) {
    long_call->holds++;
}

bool long_call_let_go(struct long_call *long_call) {
    if (--long_call->holds == 0 && long_call->over) {
        if (long_call->node.data != NULL) g_queue_push_tail(&long_call->etcd->ended, long_call);
        long_call->node.data = NULL;
        event_active(long_call->etcd->sweep, EV_TIMEOUT, 0);
    }
    return !long_call->over;
}

void long_call_end(struct long_call *long_call, enum etcd_error error) {
    if (long_call->over) return;
    long_call->over = true;
    long_call->error = error;
    g_queue_unlink(&long_call->etcd->long_calls, &long_call->node);
    long_call_hold(long_call);
    if (long_call->hooks->stop != NULL) long_call->hooks->stop(long_call);
    (void)long_call_let_go(long_call);
}

void long_call_stop_again(struct long_call *long_call) {
    metrics[COUNT_CLEANUPS_REPEATED]++;
    long_call_hold(long_call);
    g_queue_push_tail(&long_call->etcd->unfinished, long_call);
}

void long_call_retry(struct etcd *etcd, bool gives_up) {
    for (guint left = etcd->unfinished.length; left > 0; left--) {
        struct long_call *long_call = g_queue_pop_head(&etcd->unfinished);
        if (!gives_up) long_call->hooks->stop(long_call);
        (void)long_call_let_go(long_call);
    }
}

void long_call_sweep(struct etcd *etcd) {
    for (struct long_call *long_call; (long_call = g_queue_pop_head(&etcd->ended)) != NULL;) {
        long_call->node.data = long_call;
        if (long_call->holds > 0) continue; // it has begun to clean up, and comes again
        if (long_call->hooks->clear != NULL) long_call->hooks->clear(long_call);
        etcd_finish(long_call->call, long_call->error);
        g_free(long_call);
    }
}

// ---------------------------------------------------------------- rights

// While the cluster does not answer, the call stays open, and the next tick asks again.
static void on_rights(void *context, enum wire_status_code status) {
    struct long_call *long_call = context;
    long_call->awaits_rights = false;
    long_call->owes_resume = status != WIRE_OK;
    if (!long_call_let_go(long_call)) return;
    if (status == WIRE_OK)
        run_hook(long_call, long_call->hooks->resume);
    else if (status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED)
        long_call_end(long_call, etcd_error_of(status));
}

bool long_call_has_rights(struct long_call *long_call) {
    if (long_call->awaits_rights || long_call->over) return false;
    if (upstream_rights_are_current(long_call->upstream)) return true;
    long_call->awaits_rights = true;
    long_call->wait = (struct upstream_wait){.done = on_rights, .context = long_call};
    long_call_hold(long_call);
    upstream_await_rights(long_call->upstream, &long_call->wait);
    return false;
}

bool long_call_can_send(struct long_call *long_call) {
    return long_call_has_rights(long_call) && !rpc_is_congested(long_call->call);
}

static void tick(struct long_call *long_call) {
    bool resumes = long_call->owes_resume;
    long_call->owes_resume = false;
    if (resumes) run_hook(long_call, long_call->hooks->resume);
    run_hook(long_call, long_call->hooks->tick);
}

void long_call_tick(struct etcd *etcd) {
    bool has_leader = keyspace_has_leader(etcd->keyspace);
    for (GList *node = etcd->long_calls.head, *next; node != NULL; node = next) {
        struct long_call *long_call = node->data;
        next = node->next;
        if (!has_leader && rpc_requires_leader(long_call->call))
            long_call_end(long_call, ETCD_NO_LEADER);
        else if (long_call_has_rights(long_call))
            tick(long_call);
    }
}
