// The simulator: a whole cluster of production code in one thread, driven by one seed.
//
// Real: wire format, Raft core, state machine, store, stages and the client engine. Simulated,
// behind the interfaces that production uses: port (sim_net.c), disk (sim_disk.c) and clock
// (virtual, with an offset and a drift for each machine). The same seed always gives the same run
// and the same trace hash. sim_check.c checks invariants during the run.
//
// Begin with sim_world.c, which performs one run. check.h has the checks of a run's history, and
// scenario.h the scripted runs.
#ifndef CONCLAVE_SIM_H
#define CONCLAVE_SIM_H

#include <stdbool.h>
#include <stdint.h>

#include "disk.h"
#include "node.h"
#include "port/port.h"
#include "sealed.h"
#include "sim_faults.h"
#include "ticket.h"

#define SIM_NODES_MAX    5u // with Raft
#define SIM_MACHINES_MAX 7u
#define SIM_CLIENTS_MAX  8u
#define SIM_MS           1000000ull
#define SIM_SECTOR       512u

struct sim;
struct sim_machine;

struct sim_credentials { // of a client
    struct identity identity;
    uint64_t fingerprint;
};

// ---------------------------------------------------------------- chance and trace (sim_world.c)
uint64_t sim_draw(struct sim *sim, uint64_t below); // 0 .. below - 1
bool sim_chance(struct sim *sim, uint32_t per_million);
// Adds the event to the trace hash. With --verbose, also prints it with the simulated time.
void sim_trace(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
// A rule is broken: prints the seed, the rule and how to replay the run, and ends this run.
void sim_broken(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3), noreturn));

// ---------------------------------------------------------------- network (sim_net.c)
struct sim_net;
struct sim_net *sim_net_create(struct sim *sim);
void sim_net_destroy(struct sim_net *net);
// The net owns the port. It tells the actor when a datagram is on its way.
struct port *sim_net_port(struct sim_net *net, uint64_t endpoint, uint32_t actor);
uint64_t sim_net_next(const struct port *port);              // next arrival; UINT64_MAX: none
void sim_net_forget(struct sim_net *net, uint64_t endpoint); // its machine crashed
void sim_net_clear(struct sim_net *net); // nothing that was sent so far reaches a node
void sim_net_cut(struct sim_net *net, uint64_t a, uint64_t b, bool cut); // a to b, one way
void sim_net_heal(struct sim_net *net);
void sim_net_move(struct sim_net *net, uint64_t from, uint64_t to); // the port gets another address
void sim_net_narrow(struct sim_net *net, uint64_t endpoint);        // its link drops long datagrams
bool sim_net_is_narrow(struct sim_net *net, uint64_t from, uint64_t to);
// Until sim_net_heal(), datagrams of `sender` for `a` arrive at `b`, and those for `b` at `a`. `disguised`
// says which datagrams of these two to the sender seem to come from the other one.
enum sim_disguise {
    DISGUISE_NOTHING,
    DISGUISE_ANSWERS,
    DISGUISE_ALL,
    DISGUISES
}; // answers to openers
void sim_net_detour(struct sim_net *net, uint64_t sender, uint64_t a, uint64_t b,
                    enum sim_disguise disguised);
// The client's next datagram opens a new channel with these credentials. The caller keeps them.
void sim_net_give_credentials(struct sim_net *net, uint64_t endpoint,
                              const struct sim_credentials *credentials);
// For clients. In a sealed run it seals the frame, and sim_net_receive() opens frames.
void sim_net_send(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                  uint32_t length);
// Called for each datagram that is sent. False: the net does not deliver it. The filter may keep
// it.
typedef bool (*sim_net_filter)(void *context, uint64_t from, uint64_t to, const void *bytes,
                               uint32_t length);
void sim_net_set_filter(struct sim_net *net, sim_net_filter filter, void *context);
// Asks the filter. In a sealed run, it gets the frames of nodes before they are sealed.
bool sim_net_passes(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length);
// Delivers a kept datagram, even over a link that is cut now.
void sim_net_inject(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length);
// Length of the next datagram that has arrived at this endpoint; 0: none.
uint32_t sim_net_receive(struct sim_net *net, uint64_t to, uint64_t *from, void *bytes,
                         uint32_t capacity);
// sim_net_receive() calls this for each RESET that the library would report to its engine.
typedef void (*sim_net_reset_fn)(void *context, uint64_t from);
void sim_net_tell_resets(struct sim_net *net, uint64_t endpoint, sim_net_reset_fn tell,
                         void *context);

// ---------------------------------------------------------------- disk (sim_disk.c)
struct disk *sim_disk_create(struct sim *sim, struct sim_machine *machine);
void sim_disk_destroy(struct disk *disk);
uint64_t sim_disk_next(const struct disk *disk); // next completion; UINT64_MAX: none
// Power fails: a random set of sectors of each write in flight survives.
void sim_disk_crash(struct disk *disk);
// The next crash ends only the process. Its writes in flight land at this time, or when the next process
// waits for them.
void sim_disk_outlive(struct disk *disk, uint64_t until_ns);
bool sim_disk_writing(struct disk *disk);        // there are such writes
bool sim_disk_appended(const struct disk *disk); // to the log, since the last crash
// The disk is full: snapshots cannot be written, because only they grow. Not even reserved space
// helps, as on a file system that copies on write.
void sim_disk_set_full(struct disk *disk, bool full);
// No snapshot file can grow beyond this. From SIM_ROOM_LEAST on, the node must work as usual.
#define SIM_ROOM_LEAST (2u << 20)
void sim_disk_set_room(struct disk *disk, uint64_t bytes);
// The same before a start. Unlike a real disk, it takes reserved space away. A node that must work as
// usual keeps up to SIM_ROOM_LEAST of that space behind its files, because it may have a merge to end.
void sim_disk_tighten(struct disk *disk, uint64_t bytes);
void sim_disk_set_slow(struct disk *disk, uint64_t least_ns, uint64_t broadcast_ns);
// Begins so many writes in each slice of time, and holds the others until the next one.
void sim_disk_limit(struct disk *disk, uint32_t writes, uint64_t slice_ns);
// The run fails if the log gets more writes a second than that. 0: any number.
void sim_disk_expect_budget(struct disk *disk, uint32_t rate);
void sim_disk_stall(struct disk *disk, uint64_t until_ns);
// Damages a sector, or makes it unreadable until it is written again. False: there was no data.
bool sim_disk_damage(struct disk *disk, bool rot);
struct sim_disk_range { // of entries
    uint64_t from, to;
};
// Damages entries outside of these ranges, and adds their range. False: there were none.
bool sim_disk_damage_apart(struct disk *disk, bool rot, bool spare_newest,
                           struct sim_disk_range *ranges, uint32_t count);
struct sim_batch {
    struct sim_disk_range entries;
    uint64_t term; // of the last entry
    bool newest;   // of its log
};
typedef bool (*sim_batch_fn)(void *context, const struct sim_batch *batch);
// Damages the batch with this entry, if `allowed` says so. False also if there is none, if some of its
// entries were replaced, or if the damage would leave no trace.
bool sim_disk_damage_entry(struct disk *disk, uint64_t index, bool rot, sim_batch_fn allowed,
                           void *context);
// The same for the newest batch of the log whose damage leaves a trace.
bool sim_disk_damage_newest(struct disk *disk, bool rot);
bool sim_disk_stalled(const struct disk *disk);
bool sim_disk_well(const struct disk *disk);    // it works, even if slowly
bool sim_disk_faulty(const struct disk *disk);  // it has failed or returned wrong data before
bool sim_disk_damaged(const struct disk *disk); // it may have damage that no node has read yet
// Of the newest hard state that its node knows to be durable.
uint64_t sim_disk_term(const struct disk *disk);
bool sim_disk_recovering(const struct disk *disk);
bool sim_disk_has_entries(const struct disk *disk);
bool sim_disk_doomed(const struct disk *disk); // a durable write has failed: the node must stop
bool sim_disk_blind(const struct disk *disk);  // damage without a trace: see sim_ledger.c

// Files and whole disks (sim_files.c). Their machines must be down, except for sim_disk_remember().
uint64_t sim_disk_identity(struct disk *disk);
void sim_disk_empty(struct disk *disk);    // a new disk
void sim_disk_remember(struct disk *disk); // keeps a copy of the disk as it is now
bool sim_disk_remembers(const struct disk *disk);
// Restores that copy. In place: no file shows that it was restored, as when a whole machine is set
// back.
void sim_disk_set_back(struct disk *disk, bool in_place);
void sim_disk_move(struct disk *disk); // copied unchanged
void sim_disk_copy(struct disk *to, const struct disk *from);
void sim_disk_exchange(struct disk *a, struct disk *b);
void sim_disk_drop_copy(struct disk *disk);
void sim_disk_forget(struct disk *disk);                          // frees the files and the copy
bool sim_disk_some_file(const struct disk *disk, char name[64]);  // false: there is none
uint64_t sim_disk_file_size(struct disk *disk, const char *name); // 0: no such file
// False: no such file.
bool sim_disk_lose_file(struct disk *disk, const char *name);
bool sim_disk_cut_file(struct disk *disk, const char *name, uint64_t size);
bool sim_disk_take_others_file(struct disk *disk, const struct disk *other, const char *name,
                               bool in_place);
bool sim_disk_set_back_file(struct disk *disk, const char *name, bool in_place);

// For scenarios, which control the disk. Holds operations on files whose name begins with this;
// NULL: none. sim_disk_let_go() lets the oldest of them continue.
void sim_disk_hold(struct disk *disk, const char *prefix);
void sim_disk_let_go(struct disk *disk, uint32_t count);
// The next write to such a file fails when it would complete, and writes nothing.
void sim_disk_fail_next(struct disk *disk, const char *prefix);
// Power fails: only the first `sectors` sectors of each write in flight survive.
void sim_disk_crash_keeping(struct disk *disk, uint32_t sectors);
// Reads the beginning of a file. Returns the number of bytes; 0: no such file.
uint64_t sim_disk_peek(struct disk *disk, const char *name, void *buffer, uint32_t bytes);
uint64_t sim_disk_snapshot_index(struct disk *disk); // the highest in any header of a part
void sim_disk_poke(struct disk *disk, const char *name, uint64_t offset,
                   uint8_t byte); // damages it

// ---------------------------------------------------------------- statistics
// Counters that show whether the runs have reached the rarer paths of snapshots.
#define SIM_COUNTED 6u
extern const char *const sim_counted[SIM_COUNTED];

enum sim_access_count {
    SIM_ACCESS_CHANGED,
    SIM_ROTATED,
    SIM_REVOKED_RETIRED,
    SIM_REVOKED_IN_USE,
    SIM_REVOKED_FINGERPRINT,
    SIM_DENIED_ROLE,
    SIM_DENIED_LEASE,
    SIM_DENIED_REVOKED,
    SIM_DENIED_IDENTITY,
    SIM_OVER_QUOTA,
    SIM_ACCESS_COUNTS
};

enum sim_key_count {
    SIM_CLIENT_TICKETS,
    SIM_NODE_TICKETS,
    SIM_SECRET_LINKS,
    SIM_KEY_FILES,
    SIM_EXPELLED,
    SIM_TOLD_REMOVED,
    SIM_ROBBED,
    SIM_FORGED_FROM_FILES,
    SIM_FORGED_AFTER_GRACE,
    SIM_KEY_COUNTS
};

enum sim_hold_count { // what programs do: sim_program.h
    SIM_HOLD_TOKEN,
    SIM_HOLD_GRANT,
    SIM_HOLD_KEPT_TOKEN,
    SIM_HOLD_KEPT_GRANT,
    SIM_HOLD_WITHOUT_PACKET,
    SIM_HOLD_READERS_TOGETHER,
    SIM_HOLD_CACHE_HIT,
    SIM_HOLD_TOKEN_WRITE,
    SIM_HOLD_GRANT_WRITE,
    SIM_HOLD_LARGE_WRITE,
    SIM_HOLD_BRANCHES,
    SIM_HOLD_OPEN_WRITE,
    SIM_HOLD_UNKNOWN_WRITE,
    SIM_HOLD_LATE_WRITE,
    SIM_HOLD_DOWNGRADE,
    SIM_HOLD_EARLY_DOWNGRADE,
    SIM_HOLD_UPGRADE,
    SIM_HOLD_ABANDONED,
    SIM_HOLD_LEFT_UPGRADE,
    SIM_HOLD_RELEASED_UPGRADE,
    SIM_HOLD_SECOND_RELEASE,
    SIM_HOLD_OVERDUE_RELEASE,
    SIM_HOLD_NOTICE,
    SIM_HOLD_HANDOVER,
    SIM_HOLD_FORK,
    SIM_HOLD_MARKED_HIT,
    SIM_HOLD_PLAIN_WRITE,
    SIM_HOLD_WAITING_WRITE,
    SIM_HOLD_WAITING_EXPIRY,
    SIM_HOLD_REFUSED_MARK,
    SIM_HOLD_EARLY_MARK,
    SIM_HOLD_MARK_AFTER_HOLD,
    SIM_HOLD_COUNTS
};

enum sim_delay_count {
    SIM_CHANNELS_AGED,
    SIM_NOTICES_IN_TIME,
    SIM_IDLE_BEYOND_HISTORY,
    SIM_DELAYS
};

enum sim_path_act { // what the party on the path does with a datagram
    SIM_PATH_REPLAY,
    SIM_PATH_REDIRECT,
    SIM_PATH_SWAP,
    SIM_PATH_REFLECT,
    SIM_PATH_RESET,
    SIM_PATH_REFUSE,
    SIM_PATH_RELABEL,
    SIM_PATH_CUT,
    SIM_PATH_FLIP,
    SIM_PATH_ADVANCE,
    SIM_PATH_ACTS
};
#define SIM_SEALED_KINDS (SEALED_TLS_ANSWER + 1u) // with 0 for other datagrams

struct sim_stats {
    uint64_t faults[SIM_FAULTS];   // how often each one struck
    uint64_t counted[SIM_COUNTED]; // sums of the nodes' counters in sim_counted
    uint64_t datagrams, cut_off, writes, no_space, sectors_torn;
    uint64_t restarts, stops, refused_starts, recoveries, spared, plots, replaced;
    uint64_t rollbacks_to_detect; // machines put back from a snapshot, which others had to notice
    uint64_t voters_changed, backups; // committed; checked
    uint64_t beyond, halted;          // runs with damage anywhere, and how many of them halted
    uint64_t busy;                    // answers
    uint64_t slowest_ms; // until the slowest client made progress after healing: the maximum
    uint64_t requests, grants, reads, releases, refused, unknown, lost_leases, expired;
    uint64_t elections, applied; // each command of a pack counts
    uint64_t interruptions;      // rounds that have left an entry unfinished
    uint64_t packed;             // commands that have joined another in a pack
    uint64_t lists[2];           // of one revision: in one answer, and in parts
    uint64_t checked, unchecked; // operations that the replay checked, and could not check
    uint64_t histories_cut;      // runs that were too long for a history
    uint64_t opened, forged; // sealed frames that were accepted; datagrams of a party without keys
    uint64_t access[SIM_ACCESS_COUNTS], keys[SIM_KEY_COUNTS], holds[SIM_HOLD_COUNTS];
    uint64_t delays[SIM_DELAYS];
    uint64_t path_acts[SIM_PATH_ACTS], searched;
    uint64_t path_taken[SIM_SEALED_KINDS], path_sent[SIM_SEALED_KINDS]; // before and after the act
    uint64_t lying, twins, lies[16]; // runs with them; by enum lie
    uint64_t planning, plans[16];    // the same for enum adversary_plan
    uint64_t checked_views;          // by the rule of tests/adversary/progress.h
    uint64_t mischief;               // misuse by clients, for example repeated releases
};

#endif
