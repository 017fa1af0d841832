// The state of bft_service.h, and the files that share it:
//
//   requests.c  requests, and committed entries
//   maintenance.c    the primary's own commands
//   status.c    what this node says about itself and the others
#ifndef CONCLAVE_NODE_BFT_SERVICE_INTERNAL_H
#define CONCLAVE_NODE_BFT_SERVICE_INTERNAL_H

#include "bft_service.h"
#include "serve/serve_protocol.h"

struct bft_maintenance {
    uint64_t view;          // of the last tick that this node has proposed
    uint64_t ticked_ns;     // when it proposed that tick
    uint64_t next_raise_ns; // no higher level or limits are proposed before this time
    uint64_t awaited; // index of the last checkpoint or state limit that it proposed in `view`
    uint64_t excused_until_ns; // the primary is known to be busy with expiries until then
    uint64_t watch_ns; // when a backup next looks for commands that the primary has left out
};

struct bft_service {
    struct service *shared;
    struct core *core;
    struct machine *machine;
    struct comms *comms;
    struct audit *audit;
    struct watches *watches;
    struct checkpoints *checkpoints;
    struct bft_io *io;
    struct order *order;
    struct bft_maintenance maintenance;
};

// ---- The hooks (struct service_hooks). A caller_stamp says which identity has sent the request

bool bft_service_admit(void *context, uint64_t endpoint, struct wire_request *request,
                       const struct caller_stamp *caller);
void bft_service_route(void *context, uint64_t endpoint, const struct wire_request *request);
void bft_service_health(const void *context, struct wire_health *health);
struct wire_progress bft_service_progress(const void *context, const struct wire_members *table,
                                          uint32_t voter);
bool bft_service_is_silent(const void *context, const struct wire_members *table, uint32_t voter);

// ---- maintenance.c

void bft_service_note_expiries(struct bft_service *service, uint64_t work); // that were applied

#endif
