// A scenario reproduces a published bug, with a simulated cluster and scripted faults.
//
// A scenario controls links, disks, elections and clients step by step. Only one fixed seed adds
// chance. Each scenario states the rule that it guards. It ends with a message if the rule breaks:
// scenario_broken(), a failed AWAIT or MUST, or a check in sim_check.c. Nodes have the ids 1 to n.
//
//   scenario.c         the list, and running them
//   scenario_world.c   time, nodes, links, held messages, disks
//   scenario_caller.c  clients that send exactly the given requests
//   scenario_program.h a client with the engine, whose packets can be delayed or lost
//   scenario_*.c       the scenarios, listed in scenarios.h
#ifndef CONCLAVE_SIM_SCENARIO_H
#define CONCLAVE_SIM_SCENARIO_H

#include "sim_internal.h"
#include "wire.h"

#define SCENARIO_RULES   8u
#define SCENARIO_KEPT    512u
#define SCENARIO_CALLERS 64u
#define CALLER_ANSWERS   128u

enum scenario_action {
    LET_PASS,
    DROP,
    KEEP,     // held until scenario_deliver_kept()
    KEEP_COPY // delivered, and a copy is held
};

enum scenario_what { ANYTHING, WITH_ENTRIES, REAL_VOTE }; // appends with entries; no PreVote

struct scenario_rule { // for datagrams between nodes; the first match decides
    uint16_t from, to; // 0: any
    uint16_t type;     // enum wire_type of a message in it; 0: any
    enum scenario_what what;
    enum scenario_action action;
    uint32_t times; // number of matches; 0: no limit
};

struct answer {
    uint64_t sequence;
    uint64_t token, amount, index;
    uint16_t op, status;
    uint32_t claims; // of the value, if it is a list
    struct wire_claim claim[8];
    uint32_t value_length;
    uint8_t value[WIRE_ANSWER_MAX];
};

struct caller { // a client without the library: one request at a time
    struct scenario *scenario;
    uint64_t endpoint;
    uint64_t session, lease;
    uint64_t sequence;                     // newest used
    uint64_t read_from;                    // reads have their own sequence
    struct answer answers[CALLER_ANSWERS]; // by sequence % CALLER_ANSWERS
    uint32_t answer_count;
    struct wire_event event; // newest
    uint32_t event_count;
    uint32_t late_grants; // grants to a lease that the scenario has marked dead
    bool lease_dead;
};

struct kept {
    uint64_t from, to;
    uint32_t length;
    uint8_t *bytes;
};

struct scenario {
    struct sim *sim;
    uint16_t only_candidate; // 0: every node may ask for votes
    bool paused[SIM_NODES_MAX + 1];
    bool may_fail[SIM_NODES_MAX + 1];
    struct scenario_rule rules[SCENARIO_RULES];
    uint32_t rule_count;
    struct kept kept[SCENARIO_KEPT];
    uint32_t kept_count;
    struct caller *callers[SCENARIO_CALLERS];
    uint32_t caller_count;
};

struct scenario_entry {
    const char *name;
    const char *rule; // the rule that must hold
    void (*play)(struct scenario *s);
};

// scenario.c: runs --scenario NAME or --scenarios. Returns the exit status; -1: neither option was
// given.
int scenario_arguments(int argc, char **argv);

// ---------------------------------------------------------------- scenario_world.c
enum scenario_logs { LARGE_LOGS, SMALL_LOGS };
void scenario_begin(struct scenario *s, uint32_t nodes, enum scenario_logs logs);
// The machines after the seed nodes are absent.
void scenario_begin_with_spares(struct scenario *s, uint32_t seed_nodes, uint32_t nodes,
                                enum scenario_logs logs);
void scenario_seal(struct scenario *s); // before it begins. Rules can then only drop datagrams
void scenario_end(struct scenario *s);
// Three nodes, of which node 1 leads.
void scenario_three(struct scenario *s);
// So many nodes with this leader, and a client with a session and a lease. All logs are equal.
struct caller *scenario_cluster(struct scenario *s, uint32_t nodes, enum scenario_logs logs,
                                uint16_t leader);
void scenario_step(struct scenario *s); // 50 us, and polls each node once
void scenario_run(struct scenario *s, uint32_t ms);
#define scenario_broken(s, ...) sim_broken((s)->sim, __VA_ARGS__)
// Steps until the condition holds. The time limit in ms is part of the scenario.
#define AWAIT(s, ms, condition)                                                                    \
    do {                                                                                           \
        uint64_t limit_ns = (s)->sim->now_ns + (ms)*SIM_MS;                                        \
        while (!(condition)) {                                                                     \
            if ((s)->sim->now_ns > limit_ns)                                                       \
                scenario_broken(s, "%s:%d: waited %u ms in vain for: %s", __FILE__, __LINE__,      \
                                (unsigned)(ms), #condition);                                       \
            scenario_step(s);                                                                      \
        }                                                                                          \
    } while (0)
// The rule itself. `words` explain what it means if the condition does not hold.
#define MUST(s, condition, ...)                                                                    \
    do {                                                                                           \
        if (!(condition)) scenario_broken(s, __VA_ARGS__);                                         \
    } while (0)
// A precondition: without it, the scenario would prove nothing.
#define GIVEN(s, condition)                                                                        \
    do {                                                                                           \
        if (!(condition))                                                                          \
            scenario_broken(s, "%s:%d: the scenario did not get there: %s", __FILE__, __LINE__,    \
                            #condition);                                                           \
    } while (0)

struct sim_machine *scenario_machine(struct scenario *s, uint16_t id);
const struct raft *scenario_raft(struct scenario *s, uint16_t id);
uint64_t scenario_applied(struct scenario *s, uint16_t id);
bool scenario_leads(struct scenario *s, uint16_t id);
uint16_t scenario_leader(struct scenario *s);         // which has committed in its term; 0: none
void scenario_elect(struct scenario *s, uint16_t id); // the others wait until it leads
// Of three nodes led by node 3, node 2 votes for node 1 in a new term. Then all three are down.
// Returns this term.
uint64_t scenario_vote(struct scenario *s);
// Power fails: the first `sectors` of 512 bytes of each write in flight survive.
#define NOTHING_LANDS 0u
#define ALL_LANDS     UINT32_MAX
void scenario_crash(struct scenario *s, uint16_t id, uint32_t sectors);
void scenario_restart(struct scenario *s, uint16_t id);
void scenario_isolate(struct scenario *s, uint16_t id); // from nodes, not from clients
void scenario_heal(struct scenario *s);
void scenario_cut(struct scenario *s, uint16_t from, uint16_t to);
void scenario_rule(struct scenario *s, struct scenario_rule rule);
void scenario_no_rules(struct scenario *s);
void scenario_deliver_kept(struct scenario *s); // in order, with a step after each
void scenario_forget_kept(struct scenario *s);
// Index of the newest durable snapshot; 0: none.
uint64_t scenario_snapshot(struct scenario *s, uint16_t id);
// The node's counter whose name ends like this.
uint64_t scenario_counter(struct scenario *s, uint16_t id, const char *name);
// All nodes are up, have equal states and agree with all answers; otherwise the scenario is broken.
void scenario_settle(struct scenario *s);

// ---------------------------------------------------------------- scenario_caller.c
struct caller *caller_create(struct scenario *s);
// A new client with a session, and a lease if ttl_ms is not 0.
struct caller *caller_join(struct scenario *s, uint64_t ttl_ms);
void caller_receive(struct caller *c);
struct ask {
    uint16_t op;
    uint8_t mode;
    uint16_t count, value_length;
    const char *name;
    const void *value;
    uint64_t token, amount;
    uint64_t sequence; // 0: the next one; otherwise this one is used again
    bool relayed;      // a follower is asked to pass it on
    bool other_lease;  // use `lease` instead of the caller's own
    uint64_t lease;
};
uint64_t caller_send(struct caller *c, uint16_t node, const struct ask *ask);  // its sequence
const struct answer *caller_answer(const struct caller *c, uint64_t sequence); // NULL: none yet
// Sends and waits for the answer. If a node refuses the request unexecuted, asks the leader again.
const struct answer *caller_call(struct caller *c, const struct ask *ask);
uint64_t caller_acquire(struct caller *c, const char *name); // a free lock; returns the token
// Sends this number of acquires for one long name to this node at once: commands of about 330
// bytes.
void caller_fill(struct caller *c, uint16_t node, uint32_t count);
// The same, but each gets a log entry of its own. Meanwhile, only the leader's port and consensus
// run.
void caller_fill_entries(struct caller *c, uint16_t leader, uint32_t count);
// The token of the lock's holder, according to the leader; 0: nobody holds it.
uint64_t caller_holder(struct caller *c, const char *name);

#endif
