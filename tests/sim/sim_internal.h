// The state of one simulation run (struct sim): its machines, network, clients and faults. Private
// to the simulator's files.
#ifndef CONCLAVE_SIM_INTERNAL_H
#define CONCLAVE_SIM_INTERNAL_H

#include <setjmp.h>

#include "recorder.h"
#include "sim.h"
#include "sim_bft.h"

#define SIM_NAMES         4u // of locks
#define SIM_TARGETS       8u // locks, semaphores and elections
#define SIM_FENCED        2u // locks that only programs use. They follow the targets
#define SIM_ALL_TARGETS   (SIM_TARGETS + SIM_FENCED)
#define SIM_HASHES        65536u // applied index -> state hash, for the newest indices
#define SIM_CLUSTER       0x51u
#define SIM_FIRST_NUMBER  (1ull << 50) // in most clusters: numbers are far from log indices
#define SIM_TERMS         4096u
#define SIM_ELECTION_NS   (100 * SIM_MS)
#define SIM_STEADY_NS     (400 * SIM_MS) // for a ranked node
#define SIM_LATE_NS       (2 * SIM_MS)
#define CLIENT_TTL_MAX_MS 2200u // of the leases that clients take

struct sim_voters { // machines that vote in all, or in any, of the tables that may be in force
    uint32_t sure, possible;
};

struct sim_proof { // that a machine has had more than the copy of its disk: sim_rollback.c
    uint64_t copy_end, copy_term;
    uint64_t term, after, from_ns; // while it is under way
    uint64_t index;                // 0: not complete
};

struct sim_machine { // a host with its node
    struct sim *sim;
    uint16_t id;
    uint64_t endpoint;
    struct disk *disk;
    struct port *port;
    struct node *node;  // NULL while down
    bool retired;       // stays down until its disk is replaced: sim_losses.c
    bool absent;        // not installed, or switched off for good: sim_members.c
    bool been;          // has started before
    bool lacks;         // its node has been incomplete since its disk was struck, or first used
    bool set_back;      // in time, and incomplete since then
    bool swapped;       // has another machine's disk
    uint64_t lacks_to;  // its log must reach this index again; 0: the node knows itself
    char complaint[24]; // first word of the reason why its node did not start
    bool must_tell;     // a file that its node needs is missing: it must say so when it starts
    uint64_t back_ns;   // when it restarts
    struct sim_voters remembered; // at the time to which its disk can be set back
    struct sim_proof proof;
    uint64_t keeps;              // its disk has the committed entries up to here
    uint64_t paused_ns;          // not polled until then
    uint64_t stage_paused_ns[3]; // the same for port, consensus and wal
    uint64_t busy_ns;            // its consensus stage works until then: sim_work.c
    uint64_t full_ns;            // its disk is full until then; 0: it is not
    uint64_t tight_ns;           // the same if it has only little room
    uint64_t unwell_ns;          // last time something was wrong with it: sim_liveness.c
    uint64_t away_ns;            // last time it was down, paused or could not write
    uint64_t crash_ns;  // its disk was damaged and it restarts then to notice; 0: not planned
    bool ambushed;      // it has just promised something: it crashes now
    uint64_t doomed_ns; // it keeps running after a failed durable write since then; 0: none
    int64_t drift_ppm;  // of its clock
    uint64_t clock_base_ns;
    uint64_t clock_last_ns;
    uint64_t looked_ns;    // time that its consensus stage read before it was paused; 0: none
    uint64_t checked;      // index at which its state was last compared
    bool unequal;          // it has other settings from the next start on
    uint32_t larger;       // how much larger its lease limit is from the next start on
    uint16_t listed_count; // its [cluster] nodes; 0: it has never started
    uint16_t listed[SIM_MACHINES_MAX];
    bool readdressed;     // it has changed its address at some time
    uint64_t resolves_to; // what its name resolves to
    uint64_t resolves_ns; // until then; 0: it is up to date
};

// Actors: everything that can be polled, by number. See sim_loop.c.
#define SIM_STAGES        3u // of a node: port, consensus, wal
#define SIM_ACTOR_FAULTS  0u
#define SIM_ACTOR_READER  1u
#define SIM_ACTOR_CLIENTS 2u
#define SIM_ACTOR_NODES   (SIM_ACTOR_CLIENTS + SIM_CLIENTS_MAX)
#define SIM_ACTORS        (SIM_ACTOR_NODES + SIM_STAGES * SIM_MACHINES_MAX)
#define SIM_LEAVES        32u
static_assert(SIM_ACTORS <= SIM_LEAVES, "a leaf for each actor");
// How often the simulator strikes faults and checks progress.
#define SIM_FAULTS_NS (1 * SIM_MS)

struct sim_loop {
    uint64_t wake_ns[SIM_ACTORS];   // when an actor next has work
    uint64_t due_ns[SIM_LEAVES];    // when it is polled: a little later
    uint64_t poll_ns[SIM_ACTORS];   // usual delay
    uint32_t first[2 * SIM_LEAVES]; // a tree that finds the earliest actor; the winner is [1]
    uint64_t polls, idle_polls;
};

// The newest events, printed if a rule breaks.
#define SIM_EVENTS          30u
#define SIM_EVENT_ARGUMENTS 8u
#define SIM_EVENT_TEXTS     2u
#define SIM_EVENT_TEXT      24u
struct sim_event {
    uint64_t at_ns;
    const char *format;
    uint64_t arguments[SIM_EVENT_ARGUMENTS];     // text: its hash
    char texts[SIM_EVENT_TEXTS][SIM_EVENT_TEXT]; // by argument, used in turn
};

struct sim_options {
    uint64_t seed;
    uint64_t faulty_ns;    // simulated time with faults
    uint64_t calm_ns;      // then without faults: progress is required
    sim_fault_set without; // faults that are switched off
    sim_fault_set with;    // faults that strike at their highest rate
    uint32_t nodes;        // 0: drawn from the seed
    uint32_t clients;      // 0: drawn from the seed
    uint32_t more_keys;    // than the few that the tables usually have room for
    uint32_t more_pieces;
    uint32_t write_budget;               // the nodes' setting. 0: the seed decides
    uint32_t slice_work;                 // the nodes' option, unless the seed decides
    uint32_t work_ns;                    // the time of a unit of work, in the same way
    bool open;                           // no security. Otherwise the seed decides
    bool bft;                            // the Byzantine mode
    bool extra_adversary;                // one more than it tolerates
    bool plans;                          // f adversaries follow plans, whatever the seed says
    const struct sim_bft_script *script; // may be NULL
    bool verbose;
    bool check_wake;     // checks that polls before the due time do nothing
    const char *history; // file for the history, as JSON lines; NULL: none
};

// sim_liveness.c: nodes that can work together must do so.
struct sim_liveness {
    uint64_t cut_ns[SIM_MACHINES_MAX]
                   [SIM_MACHINES_MAX]; // last time the link was cut in either direction
    uint64_t commit;
    uint64_t worked_ns; // last time an entry was committed
    uint64_t next_ns;   // next check
    uint64_t healed_ns;
    uint64_t progressed_ns;                      // every client had made progress since then
    uint64_t snapshot_held_ns[SIM_MACHINES_MAX]; // a write of its snapshot is delayed until then
    // By set of machines: for how long since `worked_ns` it has had such a write.
    uint64_t excused_ns[1u << SIM_MACHINES_MAX];
};

#define SIM_FIRST_TABLES 16u
struct sim_members {           // sim_members.c
    struct wire_members table; // the newest committed one; version 0: none yet
    struct wire_members asked; // what the operator's open request would make of it; version 0: none
    uint32_t seed_nodes;       // set of machines
    uint16_t highest_id;
    uint32_t moves;       // of nodes to other addresses
    uint32_t first_count; // the newest tables of the first group, if this is the second one
    struct wire_members first[SIM_FIRST_TABLES];
    struct sim_orders {
        uint64_t removed, successors; // sets of ids: what commands have ever named
        uint32_t spare; // successors that have come, minus voters that they have replaced
    } orders;
};

struct sim_restored {   // sim_restore.c
    struct disk *saved; // the backup; NULL: none yet
    uint64_t at_ns;     // 0: the cluster has not been restored
    uint64_t number;    // the old cluster's numbers go up to here at most
};

struct sim_operator; // sim_operator.c
struct sim_workload; // sim_client.c
struct sim_reader;   // sim_reader.c
struct sim_logs;     // sim_logs.c

struct sim {
    struct sim_options options;
    uint64_t random;
    uint64_t now_ns;
    struct sim_loop loop;
    uint64_t trace_hash;
    struct sim_stats stats;
    struct sim_net *net;
    uint32_t node_count;
    struct sim_machine machines[SIM_MACHINES_MAX];
    bool memory;    // durability of this run
    uint32_t group; // wire_group_encode(): the only one, or the second of two
    bool lease_reads;
    uint64_t answer_ns;
    bool busy;       // clients hardly rest, and the log is small: there are always snapshots
    bool small_logs; // many snapshots, and nodes are down so long that they need one
    uint64_t slow_snapshots_ns; // until then, snapshots take so long that the log fills meanwhile
    uint32_t snapshot_percent;  // of the log, or of the WAL, at which a snapshot is taken
    uint64_t inodes;            // number of files created so far
    struct sim_workload *workload;
    struct sim_reader *reader;
    struct sim_logs *logs;
    struct sim_operator *admin;
    struct sim_access *access; // NULL: all clients are administrators
    struct sim_seal *seal;     // NULL: this run is open
    struct sim_stranger *stranger;
    struct sim_bft *bft; // NULL: this run uses Raft
    struct sim_members members;
    struct sim_restored restored;
    struct recorder recorder;
    uint64_t sampled; // index of the newest sample of the state
    struct sim_faults faults;
    struct sim_liveness liveness;
    uint64_t answered;           // highest index of an answer that a node has sent
    uint16_t leaders[SIM_TERMS]; // by term
    uint64_t event_count;
    struct sim_event events[SIM_EVENTS];
    jmp_buf broken;
    const char *broken_kind; // the same for each failure of one rule, without its numbers
    char broken_rule[512];
    // Must be last: only the used part is cleared.
    struct {
        uint64_t index;
        uint64_t hash;
    } hashes[SIM_HASHES];
};

static inline bool sim_shares_thread(const struct sim *sim) { // see node_share_thread()
    return sim->options.seed % 5 == 3;
}

// Sets of machines are bit masks.
static inline uint32_t sim_bit(const struct sim *sim, const struct sim_machine *machine) {
    return 1u << (machine - sim->machines);
}

// The clock of a machine: monotonic, with its own start and rate.
uint64_t sim_clock(struct sim *sim, struct sim_machine *machine);
uint64_t sim_clock_at(const struct sim_machine *machine, uint64_t at_ns);

// sim_client.c: clients that take, hold and release locks, compared with each other.
struct sim_workload *sim_workload_create(struct sim *sim);
uint32_t sim_workload_clients(const struct sim_workload *workload);
// Returns when it is due next.
uint64_t sim_workload_step(struct sim_workload *workload, uint32_t client);
// Datagrams that it sends.
uint32_t sim_workload_idle(struct sim_workload *workload, uint32_t client);
// One of the clients crashes, or is paused until then. clock_too: its clock stops as well, so it
// learns too late that its lease has expired.
// False: there is no such client.
bool sim_workload_kill(struct sim_workload *workload);
bool sim_workload_suspend(struct sim_workload *workload, uint64_t until_ns, bool clock_too);
void sim_workload_resolve(struct sim_workload *workload,
                          uint32_t machine); // its name has a new address
void sim_workload_replace_credentials(struct sim_workload *workload, uint32_t client);
void sim_workload_wake(struct sim_workload *workload);
// 0: no such client.
uint64_t sim_workload_endpoint(const struct sim_workload *workload, uint32_t client);
// After healing: has every client completed an operation that began after `since_ns`?
bool sim_workload_progressed(const struct sim_workload *workload, uint64_t since_ns);
void sim_workload_describe(const struct sim_workload *workload);
void sim_workload_final_check(struct sim_workload *workload);
void sim_workload_destroy(struct sim_workload *workload);
// A number below SIM_TARGETS; returns the length.
uint32_t sim_workload_name(uint32_t number, char name[16]);
uint8_t sim_workload_space(uint32_t number);
// Newest token that a client believed in.
uint64_t sim_workload_token(const struct sim_workload *workload, uint32_t name);

// sim_fenced.c
void sim_fenced_observe(struct sim *sim); // NULL: no longer
void sim_fenced_applied(const struct machine *machine, uint64_t index,
                        const struct wire_request *command, const struct machine_reply *reply);
void sim_mark_refusals(const struct sim *sim); // what the model is told, see struct history_entry

// sim_level.c
uint64_t sim_hold_end_ns(const struct sim *sim); // 0: this run holds no feature level
bool sim_holds_level(const struct sim *sim);
void sim_level_step(struct sim *sim, struct sim_machine *machine); // after its start and each poll

// sim_reader.c
struct sim_reader *sim_reader_create(struct sim *sim);
uint64_t sim_reader_step(struct sim_reader *reader); // returns when it is due next
// Sends more at once than a node has packets.
void sim_reader_flood(struct sim_reader *reader, const struct sim_machine *machine);
void sim_reader_destroy(struct sim_reader *reader);

// sim_members.c
struct sim_voters sim_voters(const struct sim *sim);
bool sim_is_majority_of(struct sim_voters voters, uint32_t set); // in all of these tables
bool sim_is_majority(const struct sim *sim, uint32_t set);
uint32_t sim_machines_voting(const struct sim *sim, const struct wire_members *table);
bool sim_is_member(const struct sim *sim, const struct sim_machine *machine); // and not absent
void sim_members_begin(struct sim *sim, uint32_t seed_nodes);
void sim_members_committed(struct sim *sim, uint64_t index, const void *table);
bool sim_members_settled(const struct sim *sim); // all have reached their goals
void sim_members_step(struct sim *sim);
// A mistyped id. No node ever has it.
#define SIM_TYPO_LEAST 1000u
static inline bool sim_is_typo(uint16_t id) {
    return id >= SIM_TYPO_LEAST;
}
bool sim_waits_for_typo(const struct wire_members *table,
                        const struct wire_member *member); // a voter that stays for that reason
// sim_orders.c
void sim_orders_note(struct sim *sim, uint8_t mode, const struct wire_member_change *change);
// For two tables in a row of the group that operators change.
void sim_orders_check(struct sim *sim, const struct wire_members *before,
                      const struct wire_members *after);
void sim_configure(struct sim *sim, struct sim_machine *machine, struct node_options *options);
void sim_install(struct sim *sim,
                 struct sim_machine *machine); // a new node, with a new id and disk
bool sim_readdress(struct sim *sim);

// sim_restore.c
bool sim_restore(struct sim *sim); // false: not now
// With its disk as it is now. All machines are down, and the others get empty disks.
void sim_restore_on(struct sim *sim, struct sim_machine *seed_node, uint32_t closed_ms);
void sim_restore_step(struct sim *sim);

// sim_rollback.c
void sim_rollback_begin(struct sim_machine *machine); // its disk has just been copied
void sim_rollback_step(struct sim *sim);
// The other machines that would notice if this one were put back to that copy.
uint32_t sim_rollback_detectors(const struct sim *sim, const struct sim_machine *machine);

// sim_first_group.c
const struct wire_members *sim_first_table(const struct sim *sim); // the one that operators change
// False: the second group lags too far.
bool sim_first_group_commit(struct sim *sim, const struct wire_members *table);
void sim_first_group_step(struct sim *sim);
bool sim_first_group_is_followed(const struct sim *sim);
// Tables and clients' configurations name a machine by the port of its first group.
static inline uint64_t sim_first_port(const struct sim *sim, uint64_t endpoint) {
    return endpoint - wire_group_number(sim->group);
}
struct engine;
struct engine_options;
// sim_members.c: what the machines' names resolve to, for a new client and for a running one.
void sim_tell_endpoints(const struct sim *sim, struct engine_options *options);
void sim_tell_address(const struct sim *sim, struct engine *engine, uint32_t machine);

// sim_operator.c
struct sim_operator *sim_operator_create(struct sim *sim);
bool sim_operator_begin(struct sim_operator *op, enum sim_fault task); // false: not now
void sim_operator_step(struct sim_operator *op);
void sim_operator_destroy(struct sim_operator *op);

// sim_access.c and sim_access_rules.c
struct sim_access *sim_access_create(struct sim *sim); // after the clients
void sim_access_step(struct sim_access *access);
void sim_access_restored(struct sim_access *access);
void sim_access_mark_refusals(const struct sim_access *access, struct history *history);
void sim_access_destroy(struct sim_access *access);

// sim_seal.c
struct sim_seal *sim_seal_create(struct sim *sim);
void sim_seal_destroy(struct sim_seal *seal);
void sim_seal_configure(struct sim_machine *machine, struct node_options *options);
void sim_seal_use_secret(struct sim_seal *seal); // for nodes that start from now on
void sim_seal_name_clients(struct sim_seal *seal, const char *name); // those that begin from now on
void sim_seal_step(struct sim_seal *seal);
void sim_seal_sent(struct sim_seal *seal, const void *bytes, uint32_t length);
uint64_t sim_seal_hash(const void *bytes, uint32_t length); // before it is opened
void sim_seal_opened(struct sim_seal *seal, uint64_t hash);

// sim_handshaker.c
struct handshake_queue *sim_handshaker_create(struct sim_machine *machine,
                                              const struct node_options *node);
void sim_handshaker_begin(struct sim_machine *machine);           // its node has been opened
void sim_handshaker_poll(struct sim_machine *machine);            // after its port stage
void sim_handshaker_lose_file(const struct sim_machine *machine); // while its node is down
uint64_t sim_handshaker_wake_ns(const struct sim_machine *machine);
bool sim_seal_rotate(struct sim_seal *seal); // false: not now
bool sim_seal_skip_hours(struct sim_seal *seal);

// sim_dialer.c. Without credentials, the client is an administrator. free() the dialer.
struct sim_dialer *sim_dialer_create(struct sim_seal *seal,
                                     const struct sim_credentials *credentials, sealed_send_fn send,
                                     void *context);
void sim_dialer_send(struct sim_dialer *dialer, uint64_t to, const void *frame, uint32_t length);
// True: `bytes` now is a frame.
bool sim_dialer_receive(struct sim_dialer *dialer, uint64_t from, void *bytes, uint32_t length);
uint64_t sim_dialer_resets(const struct sim_dialer *dialer); // DIALER_COUNT_RESETS

// sim_stranger.c
struct sim_stranger *sim_stranger_create(struct sim *sim); // free() it
void sim_stranger_hears(struct sim_stranger *stranger, uint64_t from, uint64_t to,
                        const void *bytes, uint32_t length);
void sim_stranger_step(struct sim_stranger *stranger);
bool sim_swap_destinations(struct sim *sim); // false: not now

// sim_trace.c
void sim_print_events(const struct sim *sim);
static inline void sim_fold(struct sim *sim, uint64_t a, uint64_t b) { // adds to the trace hash
    uint64_t z = (sim->trace_hash ^ a) * 0x9e3779b97f4a7c15ull;
    z = (z ^ (z >> 32) ^ b) * 0xd6e8feb86659fd93ull;
    sim->trace_hash = z ^ (z >> 32);
}

// sim_world.c
bool sim_simulate(struct sim *sim, const struct sim_options *options); // false: a rule is broken
struct sim_machine *sim_leader(struct sim *sim); // a running leader; NULL: none

void sim_boot(struct sim *sim, struct sim_machine *machine);
void sim_describe(const struct sim *sim); // prints what helps to understand a broken rule
void sim_destroy(struct sim *sim);
// A node was polled: checks what it did. `before` is its role before that.
void sim_polled(struct sim *sim, struct sim_machine *machine, enum wire_role before);

struct node_allocator *sim_allocator(void); // sim_memory.c

// sim_loop.c
void sim_loop_begin(struct sim *sim); // before anything can arrive
void sim_loop_start(struct sim *sim); // all actors exist, or everything may have changed
void sim_loop_run(struct sim *sim, uint64_t until_ns);
// There will be something for the actor to do at this time.
void sim_arrives(struct sim *sim, uint32_t actor, uint64_t at_ns);
// Something changed for this machine other than by polling: up or down, pause, clock or disk.
void sim_machine_changed(struct sim *sim, const struct sim_machine *machine);
void sim_client_changed(struct sim *sim, uint32_t client); // the same for a client
uint32_t sim_machine_actor(const struct sim *sim, const struct sim_machine *machine);
// Converts a machine's clock to simulated time.
uint64_t sim_when(const struct sim_machine *machine, uint64_t clock_ns);

// sim_work.c
void sim_work_configure(struct sim *sim, struct node_options *options);
uint32_t sim_poll_consensus(struct sim *sim, struct sim_machine *machine, uint64_t clock_ns);
// The command that machine_apply_packed() will run, and its number. Nodes take turns within a pack.
const struct wire_request *sim_next_packed(const struct machine *machine, uint64_t *number);
void sim_work_end_run(void); // which may have been in the middle of a round

// sim_liveness.c
void sim_liveness_step(struct sim *sim);
void sim_liveness_final(struct sim *sim);
// The simulator delays a write of a snapshot by this time, which is returned.
uint64_t sim_liveness_hold_snapshot(struct sim *sim, const struct sim_machine *machine,
                                    uint64_t ns);
// All its stages are polled.
bool sim_machine_runs(const struct sim *sim, const struct sim_machine *machine);
// It still has everything that it has acknowledged.
bool sim_machine_whole(const struct sim_machine *machine);

// sim_check.c
// Is this number still in the session's window? False also if no node can tell at present.
bool sim_would_accept(const struct sim *sim, uint64_t session, uint64_t sequence);
void sim_check_hash(struct sim *sim, struct sim_machine *machine);
void sim_check_node(struct sim *sim, const struct sim_machine *machine);
// For each datagram that leaves a node: its promises must be true. Some machines crash right after.
void sim_check_sent(struct sim *sim, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length);
void sim_check_final(struct sim *sim);
void sim_check_history(struct sim *sim); // all checkers, over the whole run

// sim_logs.c: log matching and leader completeness. Also records the committed log.
struct sim_logs *sim_logs_create(void);
void sim_logs_destroy(struct sim_logs *logs);
void sim_logs_forget(struct sim *sim, const struct sim_machine *machine); // it is a new node
void sim_logs_check(struct sim *sim, const struct sim_machine *machine);

// ---- sim_merges.c
void sim_merges_set_real(bool real);

#endif
