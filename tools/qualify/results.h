// What one host has measured. The hosts send each other this struct as it is, so a change of it
// needs a new MESSAGE_VERSION.
#ifndef CONCLAVE_QUALIFY_RESULTS_H
#define CONCLAVE_QUALIFY_RESULTS_H

#include <assert.h>

#include "spread.h"

#define HOSTS_MAX 9u
#define CPUS_MAX  48u // three stages of 16 groups
#define CPU_ANY   1024u

enum step { STEP_MEET, STEP_NETWORK, STEP_DISK, STEP_CPUS, STEP_CLUSTER, STEP_LOCKS, STEPS };
const char *step_name(uint64_t step); // "measuring the disk"

enum contact {    // whether another host takes part in this run, or why it does not
    CONTACT_NONE, // nothing has come from that host
    CONTACT_GOOD,
    CONTACT_DEAF,      // the other host was heard, but does not hear this one
    CONTACT_BUSY,      // the other host has begun without this one
    CONTACT_NODE,      // a node runs at its address
    CONTACT_MISPLACED, // the other host's messages come from another address
    CONTACT_VERSION,   // the other host's messages have another format
    CONTACT_LOST,      // the other host fell silent in the middle
    CONTACT_LEFT,      // the other host was stopped in the middle
    CONTACTS
};

enum probe_kind : uint16_t {
    PROBE_SHORT, // as long as the append of one lock
    PROBE_FULL,  // the longest frame that a node sends
    PROBE_BURST, // several full frames in one burst
    PROBE_SIZED, // of any length, to find the longest one that arrives
    PROBE_KINDS
};
#define PROBE_TIMED PROBE_SIZED // the kinds before PROBE_SIZED have round trips

struct link_results {               // between this host and another one
    uint64_t peer;                  // the peer's node id
    uint64_t contact, step;         // enum contact; the peer's last step
    uint64_t sent[PROBE_KINDS];     // probes to the peer
    uint64_t answered[PROBE_KINDS]; // the answered ones among them
    uint64_t received[PROBE_KINDS]; // probes from the peer
    // Lengths of IP packets: of a full frame, of the longest answered single probe, and the MTU of
    // the kernel's route. route_bytes is 0 if it is not known.
    uint64_t full_bytes, longest_bytes, route_bytes;
    struct spread round_trips[PROBE_TIMED];
};

struct disk_results {
    struct spread plain;  // blocking writes on a CPU without a stage
    struct spread ring;   // as the wal stage makes them
    uint64_t in_memory;   // the file system does not survive a restart
    uint64_t skips_syncs; // of files without a name
    uint64_t knows_space, free_bytes;
    uint64_t log_bytes; // of the log that the node has yet to create
};

struct cpu_results {
    uint64_t cpu;                   // or CPU_ANY
    uint64_t watched_ns, paused_ns; // how long a loop read the clock, and the sum of its pauses
    uint64_t queued_ns;             // time in which the kernel ran other threads on this CPU
    uint64_t round_ns;              // of the watching loop, without pauses
    struct spread pauses;
};

struct lock_results {              // of the host that ran the client
    uint64_t leader;               // node id
    uint64_t elections, resent;    // during the measurement: new terms, and repeated requests
    struct spread acquires, pairs; // pair: an acquire and its release
};

struct results {
    struct numbers {
        uint64_t node, groups, election_ns;
        uint64_t is_dpdk, is_durable, is_secure, is_byzantine;
        uint64_t quota; // of the cgroup, in thousandths of a CPU. 0: none
        uint64_t link_count, cpu_count;
        struct link_results links[HOSTS_MAX - 1];
        struct disk_results disk;
        struct cpu_results cpus[CPUS_MAX];
        struct lock_results locks;
    } is; // the numbers
    struct qualify_texts {
        char setup[192];     // port and idle policies
        char directory[256]; // whose file system was measured
        char drops[256];     // the port's counters of drops and errors
        char links[256];     // the states of its cards, if one of them is not up
        char failure[256];   // why a step has failed on this host
        char settings[1024]; // lines that must be the same on all hosts
    } says;                  // the texts
    // Writes per second that avoid the disk's limit. 0: none was found.
    uint64_t write_budget;
};

// A failure that begins like this concerns all hosts. The host with the client only notices it.
#define CLUSTER_FAILURE "the temporary cluster "
bool results_blame_cluster(const struct results *results);

// Makes any bytes safe to check and to print: counts fit their arrays, sums cannot overflow, and
// texts end and have only printable ASCII.
void results_clean(struct results *results);
const struct link_results *results_link(const struct results *results, uint64_t peer); // or NULL

struct gathered {        // what one host knows at the end
    uint32_t count, own; // own: this host's index in `hosts`
    struct gathered_host {
        uint16_t node;
        char address[272];
        const struct results *results; // clean. NULL: they have not arrived; never for `own`
    } hosts[HOSTS_MAX];                // by rising node id
};
const struct results *gathered_results(const struct gathered *gathered, uint64_t node); // or NULL

#endif
