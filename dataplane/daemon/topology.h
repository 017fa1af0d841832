// Puts stages on threads. An lcore is a thread that polls a list of stages again and again. A fast
// machine can have one lcore for each stage. A small machine has one lcore for all three stages of
// its node, and `conclave dev` has one for the stages of all nodes.
//
// In each round, an lcore reads the clock once and polls each stage once. If no stage had work, the
// idle policy decides what happens next:
//   spin   the next round, at once: for a CPU that runs nothing else. Even there, the kernel has
//          workers that only this CPU can run, and that would wait for the next tick. One of them
//          finishes each direct write, on whichever CPU gets the disk's interrupt. So all spinning
//          threads yield while any stage waits for the disk, and otherwise every TOPOLOGY_SPIN_MAX_NS
//   yield  sched_yield(), then the next round: takes all idle time, but lets other programs run.
//          If all stages permit it (quiet_until_ns), the thread waits for their descriptors instead
//   sleep  yields a few times, then waits for the stages' file descriptors. It waits at most
//          TOPOLOGY_SLEEP_MAX_NS, because the stages also have timers. Work can also arrive without
//          a descriptor: from a stage on another thread, or on a port that must be polled. Then the
//          first wait is short, and each further one is twice as long
//
// No policy yields to a busy neighbour (yielding.h), or spins beside one. The thread waits for its
// descriptors instead, or takes the shortest nap if work can arrive without one.
//
// If a stage reports a failure, all stages of its owner are no longer polled. A thread without
// stages ends.
#ifndef CONCLAVE_TOPOLOGY_H
#define CONCLAVE_TOPOLOGY_H

#include <stdint.h>

#include "base.h"
#include "node_counters.def"

// 16 groups with three stages each. Nine nodes in one process have 27 stages.
#define TOPOLOGY_LCORES_MAX 48u
#define TOPOLOGY_STAGES_MAX 48u
// Timers can be late by this much. The shortest heartbeat interval is 1 ms, and the shortest
// election timeout is 10 ms.
#define TOPOLOGY_SLEEP_MAX_NS MS_NS
// The kernel's timer slack makes shorter sleeps this long.
#define TOPOLOGY_SLEEP_MIN_NS (50 * US_NS)
// A yield takes under 1 us, so it delays about one request in a hundred, and by no more than that.
#define TOPOLOGY_SPIN_MAX_NS (50 * US_NS)
// The longest sleep of quiet stages. Another thread's request, such as to stop, can wait this long.
#define TOPOLOGY_QUIET_MAX_NS (10 * MS_NS)
// Yields before the first sleep: enough for a reply from a local process. With 2, a single client
// waits a third longer. With 32, it gains nothing, and 2,300 requests a second take triple the CPU.
#define TOPOLOGY_YIELDS_FIRST 4u

enum topology_idle { TOPOLOGY_SPIN, TOPOLOGY_YIELD, TOPOLOGY_SLEEP };

struct topology_stage {
    const char *name; // "port", "consensus", "wal"
    uint16_t owner;   // node id. If one stage fails, all stages of its owner end
    void *context;    // for the functions below
    uint32_t (*poll)(void *context, uint64_t now_ns); // returns the amount of work done
    // Optional. A later stage of the same owner had work and may have left some for this stage.
    // This function handles it in the same round: messages leave before the node's own disk write
    // starts, and replies do not wait for the next round. It is called for the earlier stages in
    // reverse order.
    uint32_t (*finish_round)(void *context, uint64_t now_ns);
    const char *(*failure)(void *context); // NULL unless the stage has failed. Any thread
    // Optional. Returns a descriptor that is readable when there is work; -1: none at the moment.
    int (*wait_fd)(void *context);
    // Optional. The stage need not be polled before this time, unless a descriptor of its thread is
    // readable. Never set it for a stage that gets work from another thread.
    uint64_t (*quiet_until_ns)(void *context, uint64_t now_ns);
    // Optional. Whether the stage has an operation in flight that the kernel must finish.
    bool (*waits_for_disk)(void *context);
};

enum topology_counter { TOPOLOGY_COUNTER_ROWS(COUNTER_SYMBOL) TOPOLOGY_COUNTERS };

struct topology; // opaque

struct topology *topology_create(void);           // NULL: not enough memory
void topology_destroy(struct topology *topology); // after topology_stop()

// Returns the number of the lcore on this CPU, and creates it if there is none yet. `idle` applies
// only to a new lcore. cpu -1 creates an lcore that may run on any CPU. Returns -1 if there are
// TOPOLOGY_LCORES_MAX already.
int topology_lcore(struct topology *topology, int cpu, enum topology_idle idle);
// The same, but always creates a new lcore.
int topology_new_lcore(struct topology *topology, int cpu, enum topology_idle idle);
// Adds a stage to an lcore. False: there are TOPOLOGY_STAGES_MAX stages already.
bool topology_bind(struct topology *topology, int lcore, const struct topology_stage *stage);
// Each thread calls fn first, for example dpdk_eal_adopt_thread().
void topology_on_start(struct topology *topology, void (*fn)(void));

// Starts all threads, with all signals blocked. False with a sentence in error; then none runs.
bool topology_start(struct topology *topology, char error[256]);
// Stops all threads after their current round, and joins them. Harmless if none is running.
void topology_stop(struct topology *topology);
// How many lcores still poll a stage.
uint32_t topology_running(const struct topology *topology);

uint32_t topology_lcores(const struct topology *topology);
// Writes "cpu 2, spin: port 1, consensus 1". `automatic`: the configuration has idle = auto.
void topology_describe(const struct topology *topology, uint32_t lcore, bool automatic, char *text,
                       uint32_t bytes);
uint64_t topology_counter(const struct topology *topology, uint32_t lcore,
                          enum topology_counter counter);
const char *topology_counter_name(enum topology_counter counter);

const char *topology_idle_name(enum topology_idle idle);
// Whether the kernel keeps this CPU free of other programs (isolcpus). `list` has the format of
// /sys/devices/system/cpu/isolated, for example "2-5,8". NULL: read that file.
bool topology_cpu_isolated(int cpu, const char *list);

#endif
