// See lasting.h. A call is in etcd->lasting until it is over, and in etcd->ended when nothing holds it any more.
#include "lasting.h"

#include <event2/event.h>

#include "common/metrics.h"

static void run_hook(struct lasting *lasting, void (*hook)(struct lasting *lasting)) {
    if (hook != NULL && !lasting->over) hook(lasting);
}

static void on_drained(void *state) {
    run_hook(state, ((struct lasting *)state)->hooks->resume);
}

static void on_ended(void *state) {
    run_hook(state, ((struct lasting *)state)->hooks->ended);
}

static void on_gone(void *state) {
    lasting_end(state, ETCD_CANCELED);
}

void *lasting_begin(struct rpc_call *call, const struct lasting_hooks *hooks, size_t bytes) {
    static const struct rpc_hooks rpc_hooks = {on_drained, on_ended, on_gone};
    struct lasting *lasting = g_malloc0(bytes);
    *lasting = (struct lasting){rpc_context(call), call, rpc_user(call), .hooks = hooks,
                                .node.data = lasting};
    g_queue_push_tail_link(&lasting->etcd->lasting, &lasting->node);
    rpc_set_state(call, &rpc_hooks, lasting);
    return lasting;
}

void lasting_hold(struct lasting *lasting) {
    lasting->holds++;
}

bool lasting_let_go(struct lasting *lasting) {
    if (--lasting->holds == 0 && lasting->over) {
        if (lasting->node.data != NULL) g_queue_push_tail(&lasting->etcd->ended, lasting);
        lasting->node.data = NULL;
        event_active(lasting->etcd->sweep, EV_TIMEOUT, 0);
    }
    return !lasting->over;
}

void lasting_end(struct lasting *lasting, enum etcd_error error) {
    if (lasting->over) return;
    lasting->over = true;
    lasting->error = error;
    g_queue_unlink(&lasting->etcd->lasting, &lasting->node);
    lasting_hold(lasting);
    if (lasting->hooks->stop != NULL) lasting->hooks->stop(lasting);
    (void)lasting_let_go(lasting);
}

void lasting_stop_again(struct lasting *lasting) {
    metrics[COUNT_CLEANUPS_REPEATED]++;
    lasting_hold(lasting);
    g_queue_push_tail(&lasting->etcd->unfinished, lasting);
}

void lasting_retry(struct etcd *etcd, bool gives_up) {
    for (guint left = etcd->unfinished.length; left > 0; left--) {
        struct lasting *lasting = g_queue_pop_head(&etcd->unfinished);
        if (!gives_up) lasting->hooks->stop(lasting);
        (void)lasting_let_go(lasting);
    }
}

void lasting_sweep(struct etcd *etcd) {
    for (struct lasting *lasting; (lasting = g_queue_pop_head(&etcd->ended)) != NULL;) {
        lasting->node.data = lasting;
        if (lasting->holds > 0) continue; // it has begun to clean up, and comes again
        if (lasting->hooks->clear != NULL) lasting->hooks->clear(lasting);
        etcd_finish(lasting->call, lasting->error);
        g_free(lasting);
    }
}

// ---------------------------------------------------------------- rights

// While the cluster does not answer, the call stays open, and the next tick asks again.
static void take_rights(void *context, uint16_t status) {
    struct lasting *lasting = context;
    lasting->awaits_rights = false;
    lasting->owes_resume = status != WIRE_OK;
    if (!lasting_let_go(lasting)) return;
    if (status == WIRE_OK)
        run_hook(lasting, lasting->hooks->resume);
    else if (status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED)
        lasting_end(lasting, etcd_error_of(status));
}

bool lasting_has_rights(struct lasting *lasting) {
    if (lasting->awaits_rights || lasting->over) return false;
    if (link_rights_are_current(lasting->link)) return true;
    lasting->awaits_rights = true;
    lasting->wait = (struct link_wait){.done = take_rights, .context = lasting};
    lasting_hold(lasting);
    link_await_rights(lasting->link, &lasting->wait);
    return false;
}

bool lasting_can_send(struct lasting *lasting) {
    return lasting_has_rights(lasting) && !rpc_is_congested(lasting->call);
}

static void tick(struct lasting *lasting) {
    bool resumes = lasting->owes_resume;
    lasting->owes_resume = false;
    if (resumes) run_hook(lasting, lasting->hooks->resume);
    run_hook(lasting, lasting->hooks->tick);
}

void lasting_tick(struct etcd *etcd) {
    bool has_leader = keyspace_has_leader(etcd->keyspace);
    for (GList *node = etcd->lasting.head, *next; node != NULL; node = next) {
        struct lasting *lasting = node->data;
        next = node->next;
        if (!has_leader && rpc_requires_leader(lasting->call))
            lasting_end(lasting, ETCD_NO_LEADER);
        else if (lasting_has_rights(lasting))
            tick(lasting);
    }
}
