// A simple client for measurements and cluster tests. It polls, and has one request in flight, over
// any port.
//
// It uses the wire format directly, and only yields the CPU after an empty round. So it measures
// the service without the waiting of a client library. If there is no reply, it sends the request
// again to the next node, with the same sequence number, until the patience is over. After
// not_leader or busy, it waits for a millisecond. It allocates no memory: the packets are part of
// the struct.
#ifndef CONCLAVE_WIRE_CLIENT_H
#define CONCLAVE_WIRE_CLIENT_H

#include <stdint.h>

#include "conclave_ops.h"
#include "port/port.h"
#include "yielding.h"

#define WIRE_CLIENT_NODES_MAX 9u

struct wire_client {
    struct port *port;
    uint64_t nodes[WIRE_CLIENT_NODES_MAX];
    uint32_t node_count;
    uint32_t at;          // index of the current node
    uint64_t retry_ns;    // send a request again after this time
    uint64_t patience_ns; // for one request
    uint64_t cluster;
    // In a cluster with several groups: set the number of the group before adding the nodes. After
    // the first reply, this field contains wire_group_pack().
    uint32_t group;
    uint64_t session;
    uint64_t sequence;       // of requests in the session
    uint64_t other_sequence; // of other requests
    uint64_t resent;
    struct yielding yielding;
    struct packet out;
    struct packet in[PACKET_BURST];
    struct packet *burst[PACKET_BURST];
};

uint64_t wire_client_now_ns(void);                    // CLOCK_MONOTONIC
const char *wire_client_status_name(uint16_t status); // "not_leader" ...
// Converts "ADDRESS:PORT" to an endpoint; 0: it is not valid.
uint64_t wire_client_parse(const char *text);
// Adds the nodes of a comma-separated list, and modifies the list. Returns NULL, or the invalid
// part.
const char *wire_client_add_nodes(struct wire_client *client, char *list);
// Names that begin with this letter in braces belong to the client's group.
char wire_client_letter(const struct wire_client *client);
// Finds out the id of the cluster, and opens a session. Returns 0, or the status of the refusal.
uint16_t wire_client_begin(struct wire_client *client);
// Opens another session and uses it instead. The previous one stays open. Returns the same.
uint16_t wire_client_session(struct wire_client *client);
// After not_leader: continues with the node that the reply names as the leader, or with the next
// one.
void wire_client_follow(struct wire_client *client, const struct wire_reply *refusal);
// Sends a request and waits for its final reply. name may be "". Status WIRE_UNKNOWN: the patience
// is over, and the request may or may not be executed. Copies the value of the reply to `value`
// (WIRE_VALUE_MAX bytes), unless that is NULL.
struct wire_reply wire_client_call(struct wire_client *client, struct wire_request request,
                                   const char *name, void *value);

#endif
