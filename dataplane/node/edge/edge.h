// The port stage. It takes frames from the port, checks them completely, and passes them to
// consensus. In the other direction, it sends the frames of consensus. It also answers probes,
// and cuts and joins frames for narrow paths, whose MTU is too small (path.h). With [security],
// frames pass its gate (gate.h).
//
// Load is shed only here. When consensus falls behind, frames of other nodes take precedence, and
// requests of clients get the reply BUSY, also if a follower has passed them on. Sealed renewals
// and releases rank between these two classes.
//
// Members also come first when the node sends. While the port is congested, frames for clients wait
// here. Events and the answers to watches keep their packets, so consensus soon holds back further
// ones, and none is lost. Other replies wait as copies, so that no flood of requests can do that.
// The handshakes of clients wait in a queue of their own, and the two queues alternate. So a new
// client does not wait behind all events, and a flood of handshakes displaces no reply.
//
// This stage may run on a thread of its own. It sees only the port, its rings and the node's options.
#ifndef CONCLAVE_NODE_EDGE_H
#define CONCLAVE_NODE_EDGE_H

#include <rte_cycles.h>

#include "gate.h"
#include "node_counters.def"
#include "path.h"
#include "port/port.h"
#include "rings/pool.h"
#include "wire.h"

// Packets for receiving.
#define STAGE_RX_PACKETS 1024u
// When only this many packets are free, they are reserved for frames of other nodes. Clients get
// BUSY.
#define STAGE_RX_RESERVE 128u

// Replies that can wait for the port, and all frames that can.
#define STAGE_HELD_COPIES     512u
#define STAGE_HELD_PACKETS    (STAGE_HELD_COPIES + 1024u)
#define STAGE_HELD_HANDSHAKES 512u // datagrams
// How soon a thread that sleeps must look again. The queue of a link of 1 Gbit/s lasts longer.
#define STAGE_HELD_RETRY_NS (250 * US_NS)

enum stage_port_counter {
    FRAME_COUNTER_ROWS(COUNTER_SYMBOL)
        STAGE_PORT_COUNT_VERDICTS, // from here on, one for each enum wire_verdict except WIRE_VALID
    STAGE_PORT_COUNTERS = STAGE_PORT_COUNT_VERDICTS + WIRE_VERDICTS - 1
};

#define STAGE_HALVES 64u // that can wait for their other halves

struct stage_narrow { // for narrow paths
    struct packet sending[PACKET_BURST];
    struct path_half waiting[STAGE_HALVES];
};

struct stage_handshakes { // a ring of the gate's datagrams that wait for the port
    uint32_t first, count;
    bool went_last;
    struct packet packets[STAGE_HELD_HANDSHAKES];
};

struct stage_port {
    struct port *port;
    struct gate *gate;                   // NULL: the node is open
    struct stage_handshakes *handshakes; // only with a gate
    uint64_t cluster;
    uint32_t group;
    uint16_t node;
    struct packet_pool pool; // for receiving
    struct packet *busy;     // for the replies of this stage
    struct stage_narrow *narrow;
    struct { // a ring of the frames that wait for the port
        uint32_t first, count;
        uint64_t retry_ns;
        struct packet_pool copies;
        struct packet *packets[STAGE_HELD_PACKETS];
    } held;
    struct rte_ring *to_consensus;
    struct rte_ring *from_consensus_empty;
    struct rte_ring *from_consensus;
    struct rte_ring *to_consensus_empty;
    _Atomic uint32_t traced; // set by consensus: note in each packet when it passes this stage
    uint64_t (*ticks)(void); // node_options.ticks
    _Atomic uint64_t counters[STAGE_PORT_COUNTERS];
    // The last node that has sent frames of another cluster, or of another group of this one, and
    // the id of its cluster. The thread that writes the node's log takes them. 0: none since then.
    _Atomic uint64_t stranger;
    _Atomic uint64_t stranger_cluster;
};

// The counter for the moments in traces. `ticks` is node_options.ticks.
static inline uint64_t trace_ticks(uint64_t (*ticks)(void)) {
    return ticks != NULL ? ticks() : rte_rdtsc();
}

// Makes the stage use this gate. `handshakes` is zeroed memory.
void stage_port_set_gate(struct stage_port *stage, struct gate *gate,
                         struct stage_handshakes *handshakes);
// Whether frames wait for the port. The stage must then be polled at held.retry_ns.
bool stage_port_holds_frames(const struct stage_port *stage);
uint32_t stage_port_poll(struct stage_port *stage, uint64_t now_ns);
uint32_t stage_port_send(struct stage_port *stage,
                         uint64_t now_ns); // only the sending part of a poll
const char *stage_port_counter_name(uint32_t counter);

#endif
