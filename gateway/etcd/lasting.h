// Calls that stay open: streams, and locks that are waited for.
//
// Such a call can end at any time, also in the middle of its own work. So it is freed only in a later step of the
// event loop, and only when nothing holds it.
#ifndef CONCLAVE_GATEWAY_ETCD_LASTING_H
#define CONCLAVE_GATEWAY_ETCD_LASTING_H

#include "service.h"

struct lasting;

struct lasting_hooks {                       // each may be NULL. None but `clear` runs after `stop`
    void (*resume)(struct lasting *lasting); // lasting_can_send() may be true again
    void (*tick)(struct lasting *lasting);   // ten times a second, while its rights are current
    void (*ended)(struct lasting *lasting);  // the client will send no more messages
    void (*stop)(struct lasting *lasting);   // the call is over
    void (*clear)(struct lasting *lasting);  // it is about to be freed
};

struct lasting { // the first member of the state of a call
    struct etcd *etcd;
    struct rpc_call *call;
    struct link *link;
    bool over;

    // Only lasting.c uses these.
    const struct lasting_hooks *hooks;
    enum etcd_error error;
    uint32_t holds;
    bool awaits_rights, owes_resume;
    struct link_wait wait;
    GList node;
};

// Returns zeroed memory of this size, with a struct lasting at its beginning.
void *lasting_begin(struct rpc_call *call, const struct lasting_hooks *hooks, size_t bytes);
void lasting_end(struct lasting *lasting, enum etcd_error error); // only the first call counts

// For a call that is over and held: the next tick runs `stop` again.
void lasting_stop_again(struct lasting *lasting);

// Hold the call while a request to the cluster is open. False: the call is over.
void lasting_hold(struct lasting *lasting);
bool lasting_let_go(struct lasting *lasting);

// After false, `resume` is called when that has changed.
bool lasting_has_rights(struct lasting *lasting); // are they current?
bool lasting_can_send(struct lasting *lasting);   // ... and does the client keep up?

void lasting_tick(struct etcd *etcd);
void lasting_retry(struct etcd *etcd, bool gives_up); // what lasting_stop_again() has asked for
void lasting_sweep(struct etcd *etcd);

#endif
