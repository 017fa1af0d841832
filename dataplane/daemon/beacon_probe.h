// Finds out whether the leader's process has ended, long before an election timeout would.
//
// A node's *beacon* is a kernel UDP port that stays open while the node runs. A *knock* is an empty
// datagram to a beacon. Once the process has ended, the kernel refuses a knock (port unreachable).
//
// A firewall can send the same refusal, and anybody can forge it. So each new leader gets a test
// knock. If one is refused while the leader is not overdue, refusals are ignored for that term.
//
// Kernels rate-limit refusals. So a refusal counts for a while, in all groups with the same leader.
#ifndef CONCLAVE_BEACON_PROBE_H
#define CONCLAVE_BEACON_PROBE_H

#include <stdatomic.h>
#include <stdint.h>

#define BEACON_PROBE_SLOTS 64u

struct beacon_probe_refusals { // shared by the probes of a process. Zero at first
    // The time of the last refusal in ns, with the node's id as its low 16 bits.
    _Atomic uint64_t last[BEACON_PROBE_SLOTS];
};

struct beacon_probe { // for one thread
    struct beacon_probe_refusals *refusals;
    uint64_t valid_ns; // for how long a refusal counts
    int fd;            // -1: there is no beacon that can be trusted
    uint16_t leader;
    uint64_t beacon, aimed_ns;  // the leader's beacon as an endpoint, and when it was set
    uint64_t knock_ns, look_ns; // the next knock and check for a refusal. 0: only the test so far
    // The last beacon that refused while its node was alive. Any thread may read and clear it.
    _Atomic uint64_t distrusted;
};

void beacon_probe_init(struct beacon_probe *probe, struct beacon_probe_refusals *refusals,
                       uint64_t valid_ns);
void beacon_probe_close(struct beacon_probe *probe);
// Points the probe at a leader that has just been heard, and sends the test knock. beacon 0: the
// leader has no beacon. False, with errno: this host cannot send to the beacon.
bool beacon_probe_aim(struct beacon_probe *probe, uint64_t now_ns, uint16_t leader,
                      uint64_t beacon);
// When to call beacon_probe_step(). The leader is overdue from `missed_ns` on (UINT64_MAX: never).
uint64_t beacon_probe_due_ns(const struct beacon_probe *probe, uint64_t missed_ns);
// Knocks, and checks for a refusal. True: the leader's process has ended.
bool beacon_probe_step(struct beacon_probe *probe, uint64_t now_ns, uint64_t missed_ns);

// Opens the beacon of a node whose port bypasses the kernel. Returns a socket, or -1 with errno.
int beacon_open(uint64_t endpoint);
void beacon_drain(int fd); // call it regularly, or the kernel counts the knocks as drops

#endif
