// What the files of a host share: host.c (disk, port and node), host_stages.c (threads and NUMA),
// host_status.c (status for other threads), host_report.c (log lines), host_hold.c (holds the
// feature level), host_beacons.c (detects a crashed leader), host_adopt.c (overridden settings).
#ifndef CONCLAVE_HOST_INTERNAL_H
#define CONCLAVE_HOST_INTERNAL_H

#include <errno.h>
#include <stdatomic.h>

#include "activity.h"
#include "beacon_probe.h"
#include "daemon_internal.h"
#include "host.h"
#include "host_report.h"
#include "published.h"

struct host_snapshot { // what the consensus thread publishes for other threads
    struct wire_status status;
    struct wire_health health;
    struct wire_release release;
    struct wire_members members;     // version 0: none yet
    uint64_t former_nodes;           // the highest node id from before a restore or a recovery
    uint64_t unretired_from;         // no id from this one on was removed. 0: not known
    struct node_misplaced misplaced; // a node's packet from an unexpected address
    uint64_t state_bytes;
    uint64_t number;         // the newest token or revision
    uint64_t damages;        // how many the background check of the disk has found
    uint64_t too_old_member; // see node_too_old_member()
    int32_t snapshot_error;
    struct node_byzantine_faults lies; // faulty nodes in the Byzantine mode
    struct node_hand_over hand_over;   // the last transfer of leadership to a better rank
    uint16_t silent[WIRE_MEMBERS_MAX], knows_silent; // ids that don't answer, if known
    uint16_t lossy[WIRE_MEMBERS_MAX];                // ids whose links lose packets
};
static_assert(sizeof(struct host_snapshot) % sizeof(uint64_t) == 0, "it is copied by words");

struct host_published { // host_status.c
    uint64_t written_ns;
    _Atomic uint64_t words[PUBLISHED_WORDS(struct host_snapshot)];
};

// What host_report.c has already reported.
struct host_reported_wait { // why the node does not vote, and for which nodes it waits
    uint16_t wait;
    uint16_t on[WIRE_HEALTH_NODES];
    uint64_t since_ns;
    bool logged;
};
struct host_reported_place {   // about packets of a node from an unexpected address
    uint64_t heard_ns, due_ns; // the last such packet; the earliest next warning
};
struct host_reported_silence {
    uint16_t id; // 0: the slot is free
    bool logged;
    uint64_t since_ns;
};
struct host_reported {
    bool any; // whether status is valid
    struct wire_status status;
    bool spare, disk_full; // spare: its [limits] are larger than the cluster's
    bool closed, holds;    // no lock is granted after a restore; the feature level is held
    bool low_tokens;       // the tokens are below [cluster] tokens_above
    uint64_t ahead_number; // in the last warning. 0: the numbers are behind the clock
    uint32_t held_level, hand_overs; // the feature level; transfers of leadership
    uint64_t damages, write_budget, too_old_member;
    int32_t snapshot_error;
    struct node_byzantine_faults lies;
    struct wire_members members;
    uint64_t compared;    // version of the members that the configuration was last compared with
    uint64_t stranger_ns; // the last line about packets of another cluster; 0: none yet
    uint16_t lost[WIRE_HEALTH_NODES]; // nodes without all of their data
    struct host_reported_wait wait;
    struct host_reported_place place;
    struct host_reported_silence silent[WIRE_MEMBERS_MAX];
};

// The ways out for a cluster with a member that is older than the oldest level that is served.
const char *host_upgrade_ways(const struct node_options *options);

struct host {
    struct config config;
    struct port *port;
    struct disk *disk;
    struct node *node;
    struct host_security *security;        // NULL: the node is open
    char name[32];                         // see host_name()
    char stage_names[STAGES][24];          // "port", or "port 2" for group 2
    int numa_nodes[STAGES];                // of each stage's memory. -1: the kernel chooses
    char settings[WIRE_VALUE_MAX];         // see config_shared_settings()
    struct host_snapshot seen;             // as the last host_tend() saw it
    uint64_t lacking_bytes;                // disk space that was missing at that time
    bool has_level_file;                   // see host_releases.c
    bool has_hold;                         // HOLD_FILE exists, so the feature level stays
    atomic_bool has_moved_tables;          // since host_place_moved_tables()
    int beacon;                            // a socket. -1: the node has no separate beacon
    struct beacon_probe_refusals refusals; // all groups use those of the first
    struct host_reported reported;
    _Alignas(64) struct host_published published;
    _Alignas(64) struct activity activity; // this and the rest: for the consensus thread
    struct beacon_probe beacon_probe;
    uint64_t knocked_term, aim_again_ns; // the probe's term; when to retry a failed aim
    _Atomic uint64_t unreachable_beacon; // this host cannot send to it. 0: none
    _Atomic int unreachable_errno;
};

static inline bool ids_contain(const uint16_t *ids, uint32_t count, uint16_t id) {
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == id) return true;
    return false;
}

// Writes a line for the log, which begins with the host's name. Returns `level`.
enum log_level host_say(const struct host *host, char text[HOST_REPORT_BYTES], enum log_level level,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));
bool host_has_other_groups(const struct host *host);
void host_find_numa_nodes(struct host *host);  // from the stages' CPUs
void host_place_memory(struct host *host);     // moves it to the stages' NUMA nodes, once open
void host_prepare_adoption(struct host *host); // before the node is created
void host_log_adopted_sizes(const struct host *host);  // those that the log on disk needs
void host_publish(struct host *host, uint64_t now_ns); // on the consensus thread
struct host_snapshot host_snapshot(const struct host *host);
// Tells the node whether to hold the feature level. The first group's directory decides for all.
void host_follow_hold(struct host *host, const struct host *first);
enum log_level host_report_hold(struct host *host, char text[HOST_REPORT_BYTES]);
enum log_level host_report_too_old(struct host *host, char text[HOST_REPORT_BYTES]);
// Call it when the port is open, and before the node is. False: the node must not start.
bool host_check_releases(struct host *host, char error[256]);
void host_note_level(struct host *host);                    // after `seen` has changed
void host_open_beacon(struct host *host);                   // one for all groups
void host_watch_leader(struct host *host, uint64_t now_ns); // after each poll of consensus
enum log_level host_report_beacon(struct host *host, char text[HOST_REPORT_BYTES]);

#endif
