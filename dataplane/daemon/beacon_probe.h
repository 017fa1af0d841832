// Finds out whether the leader's process has ended, long before an election timeout would.
//
// A node's *beacon* is a UDP port of its kernel that stays open while the node runs. A *knock* is an empty datagram to
// it. After the process has ended, the kernel refuses a knock with "port unreachable".
//
// A firewall can send the same refusal, and anybody can forge it. So each new leader gets one knock as a test. If a
// refusal comes while the leader is not missed, none counts for the rest of the term.
//
// Kernels limit the rate of their refusals. So one refusal counts for all groups that follow the same node, and for a while.
#ifndef CONCLAVE_BEACON_PROBE_H
#define CONCLAVE_BEACON_PROBE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define BEACON_PROBE_SLOTS 64u

struct beacon_probe_refusals { // shared by the probes of a process. It starts with zeros
    _Atomic uint64_t
        last[BEACON_PROBE_SLOTS]; // a time in ns, with the node's id as its low 16 bits
};

struct beacon_probe { // for one thread
    struct beacon_probe_refusals *refusals;
    uint64_t valid_ns; // for how long a refusal counts
    int fd;            // -1: there is no beacon that can be trusted
    uint16_t leader;
    uint64_t beacon, aimed_ns;
    uint64_t knock_ns, look_ns; // of the next ones; 0: there was only the test
    // The last beacon that has refused without cause. Any thread may take it.
    _Atomic uint64_t distrusted;
};

void beacon_probe_init(struct beacon_probe *probe, struct beacon_probe_refusals *refusals,
                       uint64_t valid_ns);
void beacon_probe_close(struct beacon_probe *probe);
// A leader has just been heard. beacon 0: it has none. False, with errno: this host cannot send to the beacon.
bool beacon_probe_aim(struct beacon_probe *probe, uint64_t now_ns, uint16_t leader,
                      uint64_t beacon);
// `missed_ns`: the time from which the leader's answer is overdue, or UINT64_MAX.
uint64_t beacon_probe_due_ns(const struct beacon_probe *probe, uint64_t missed_ns);
// Call it when it is due. True: the leader's process has ended.
bool beacon_probe_step(struct beacon_probe *probe, uint64_t now_ns, uint64_t missed_ns);

// For a node whose own port is not the kernel's. Returns a socket, or -1 with errno.
int beacon_open(uint64_t endpoint);
void beacon_drain(int fd); // now and then, or the kernel counts the knocks as lost

#endif
