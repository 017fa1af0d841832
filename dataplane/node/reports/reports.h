// Nodes exchange their reports (protocol/wire/node_report.h), so that each status port can show and judge the
// whole cluster. The host cannot ask as a client does, because its kernel may not reach a DPDK port.
//
// A node with a status port asks all members four times a second, and publishes their answers for other
// threads, with a copy of the register of gateways. Every node answers.
// This part changes nothing else in the node.
#ifndef CONCLAVE_NODE_REPORTS_H
#define CONCLAVE_NODE_REPORTS_H

#include "key_copier.h"
#include "member_reports.h"

struct reports {
    struct core *core;
    struct comms *comms;
    struct service *service;
    const struct machine *machine;
    uint64_t due_ns; // UINT64_MAX: the node has no status port, and the last three fields are NULL
    uint64_t steps, commits[2 * SECOND_NS / REPORTS_EVERY_NS]; // of the last steps, in a circle
    struct member_reports *known;
    _Atomic uint64_t *published;
    struct key_copier *copier;
};

// False: `error` says what to do.
bool reports_open(struct reports *reports, struct core *core, struct comms *comms,
                  struct service *service, const struct machine *machine, char error[256]);
void reports_on_message(struct reports *reports, struct peer *peer, const struct wire_head *head);
void reports_step(struct reports *reports); // when due_ns has come
void reports_read(const struct reports *reports, struct member_reports *copy); // for any thread

#endif
