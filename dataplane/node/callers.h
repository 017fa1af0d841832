// Who has sent a request. The node that opens a client's frame looks its identity up, and stamps the
// requests (conclave_ops.h). The state machine checks the stamp when it applies or answers a request. The
// few requests that the node serves itself are checked here.
#ifndef CONCLAVE_NODE_CALLERS_H
#define CONCLAVE_NODE_CALLERS_H

#include "packet.h"

struct caller_stamp {
    uint32_t stamp;
    uint16_t denial;                    // enum wire_denial. 0: the identity is accepted
    const struct packet_sender *sender; // NULL: a follower has stamped the request
};

struct machine_reply;
struct stage_consensus;
struct wire_request;

// For a packet whose endpoint is a channel.
struct caller_stamp consensus_identify(struct stage_consensus *stage, const struct packet *packet);
// Stamps a checked request. False: it was refused.
bool consensus_admit_caller(struct stage_consensus *stage, uint64_t endpoint,
                            struct wire_request *request, const struct caller_stamp *caller);
// For the state machine's reply. It denies a request whose stamp has become outdated on the way, although the
// credentials may still be valid. The reply then becomes WIRE_BUSY, so the next attempt is stamped anew.
void consensus_excuse_old_stamp(struct stage_consensus *stage, const struct wire_request *request,
                                struct machine_reply *reply);
// Stamps the requests of a frame for the leader. False: it must not be passed on.
bool consensus_stamp_frame(struct stage_consensus *stage, struct packet *packet);

#endif
