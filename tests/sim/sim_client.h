// The state of a simulated client. These files share it: start and crash (sim_client.c), tasks with
// locks (sim_task.c), the locks that the client believes it holds (sim_belief.c), keys
// (sim_keys.c), large values (sim_commits.c), watches (sim_watch.c) and misuse (sim_mischief.c).
// Some clients run a program (sim_program.h) instead of tasks.
#ifndef CONCLAVE_SIM_CLIENT_H
#define CONCLAVE_SIM_CLIENT_H

#include "engine.h"
#include "sim_internal.h"

#define CLIENT_OPERATIONS  16u
#define CLIENT_KEY_TASKS   (CLIENT_OPERATIONS + 1u)
#define CLIENT_LOCKS       8u
#define CLIENT_CALLS       128u // of one task; more than can be open
#define CLIENT_TASKS       3u
#define CLIENT_LEASES      2u
#define CLIENT_OLD         8u // tokens remembered for mischief
#define CLIENT_AT_ONCE     3u // names in a task that takes several
#define CLIENT_KEYS        6u
#define CLIENT_ABANDONED   8u // changes remembered after they were given up
#define CLIENT_WATCHES     2u
#define CLIENT_COMMITS     256u
#define CLIENT_LARGE_BYTES 5000u

enum stage { STAGE_NO_LEASE, STAGE_FREE, STAGE_ACQUIRING, STAGE_HOLDING, STAGE_RELEASING };

struct client;
struct task;

// The purpose of an operation. If its lease expires, a task starts something new. Then the late
// answer must not count for the newer operation.
struct call {
    struct task *task;
    uint64_t number;
    uint32_t name; // of a target
};

struct lease_answer { // of one node, which has granted or renewed a lease
    uint64_t lease, at_ns;
    uint64_t node, channel; // from which it came
};

struct renewal { // the newest one of a lease
    uint64_t deadline_ns;
    uint64_t session, sequence;                    // of its request
    struct lease_answer answers[SIM_MACHINES_MAX]; // by machine
};

struct loss {            // of a grant, which its holder has yet to hear of: sim_notices.c
    uint64_t token;      // 0: none
    struct loss_sender { // a correct node that has applied the loss, and serves
        uint64_t at_ns;  // 0: this machine is none
        struct lease_answer answer;
    } senders[SIM_MACHINES_MAX];
};

struct lease {
    struct client *client;
    uint64_t id;                  // 0: none
    uint64_t lost;                // the previous one, which the engine still remembers; 0: none
    bool leasing;                 // requested
    uint64_t next_ns;             // when to request the next one
    const struct target *shunned; // not requested again under this lease; or NULL
    uint64_t granted[SIM_NAMES], wanted[SIM_NAMES]; // the last tokens that the engine has heard so
    struct renewal renewal;
};

struct target { // a name for which clients compete
    const char *name;
    uint8_t space;
    uint16_t permits; // 0: a lock, or an election
};

struct task { // one lock at a time, or several together
    struct client *client;
    struct lease *lease;
    enum stage stage;
    uint32_t name;                     // acquiring, holding or releasing: number of the target
    uint32_t more[CLIENT_AT_ONCE - 1]; // and these with it
    uint32_t more_count;
    uint8_t mode;
    uint16_t permits; // as it requested; other clients may use another number
    uint32_t priority;
    uint64_t token;
    uint64_t hold;        // the id of its grant; 0: it has a bare token
    bool bare;            // it acquires as conclave_call() does
    bool doubled;         // its release was sent twice
    bool has_flags;       // it keeps the lock, or listens
    bool converts;        // up, and has no answer yet
    bool has_upgraded;    // or has tried to, so its token may have changed without an answer
    bool again;           // requests the same again at once
    uint64_t next_ns;     // when it acts again
    uint64_t begun_ns;    // of the open operation
    uint64_t cancel_ns;   // when it stops waiting; 0: never
    uint64_t call_number; // of the open operation
    struct loss loss;
    struct call calls[CLIENT_CALLS];
};

struct belief { // token 0: it believes nothing
    uint64_t token, from_ns, until_ns;
    uint8_t mode;
    uint16_t permits;
};

struct watch {
    struct client *client;
    uint64_t id;      // of the engine
    uint32_t number;  // of the history
    uint32_t view;    // what it sees
    uint64_t changed; // revision of its last event of a key
    bool mirrors;
    bool open;
};

typedef void (*key_task_fn)(struct client *client, const struct conclave_result *result);

struct key_call {
    struct client *client;      // NULL: the slot is free
    engine_done_fn done;        // of a single request
    key_task_fn task_done;      // of a get, list or transaction
    uint64_t order;             // rises with each call
    uint64_t session, sequence; // once it is abandoned
    uint64_t begun_ns;
    uint32_t record;                 // of a list or transaction: its number in the history; 0: none
    uint32_t conditions, actions[2]; // of a transaction; by result.succeeded
    bool changes, is_single, needs_no_results, reads_values;
    bool is_page, has_parts; // of a list: the cluster's level is too low; it has needed READ_LIST
};

enum fate { FATE_READ = 1, FATE_REFUSED = 2 };

struct commits {
    bool writing;
    uint16_t count;                // also the number of the newest one
    uint8_t fates[CLIENT_COMMITS]; // bits of enum fate
};

struct engine_owner { // what the net needs to tell an engine of a reset
    struct client *client;
    struct engine *engine;
};

struct deputy {
    struct engine *engine; // NULL until the client was too busy to renew
    struct engine_owner owner;
    struct port *port;
    uint64_t cover_ns; // of its next round, by the client's clock
    bool new_credentials;
};

struct client {
    struct sim *sim;
    struct sim_workload *workload;
    uint32_t number;
    uint64_t endpoint;
    struct port *port;
    struct engine *engine; // NULL while the client is down
    struct engine_owner owner;
    size_t engine_bytes;
    char *key_tasks;            // memory for CLIENT_KEY_TASKS gets, lists and transactions
    struct program *program;    // NULL: it has tasks
    struct sim_machine machine; // only its clock is used
    uint64_t next_ns;           // when the client acts again
    uint64_t suspended_ns;      // it does nothing until then
    uint64_t doubt_ns;          // its clock stood still: its beliefs do not count until then
    uint64_t completed_from_ns; // start of the newest operation that succeeded
    bool deaf;                  // see SIM_DEAF
    bool is_busy;               // its suspension stops only the thread that drives the engine
    struct deputy deputy;
    bool has_sent_flags;
    bool new_credentials; // its engine has yet to be told
    struct lease leases[CLIENT_LEASES];
    uint32_t task_count;
    struct task tasks[CLIENT_TASKS];
    struct {
        uint64_t token, lease;
        uint32_t name;
    } old[CLIENT_OLD]; // what it held earlier
    uint32_t old_count;
    struct belief beliefs[SIM_TARGETS];
    struct {                      // a grant that it does not know of (sim_belief.c)
        uint64_t token, since_ns; // 0: none
        uint64_t look_ns;         // when to look again
        bool was_absent;          // at some time after healing
    } hidden;
    uint64_t versions[CLIENT_KEYS]; // of keys, as last reported
    uint64_t writes;
    struct key_call key_calls[CLIENT_OPERATIONS], abandoned[CLIENT_ABANDONED];
    uint64_t key_call_count, abandoned_count;
    struct commits commits;
    uint64_t index; // newest index that it was told
    struct watch watches[CLIENT_WATCHES];
    struct { // a lease that nobody renews, with a place in a queue
        uint64_t id;
        uint64_t ttl_ms;
        uint64_t asked_ns, over_ns;
        bool asked;
        uint64_t return_ns; // of the next mischief_return_to_gateway()
    } ghost;
};

struct sim_workload {
    struct sim *sim;
    uint32_t client_count;
    struct client clients[SIM_CLIENTS_MAX];
    uint64_t newest_token[SIM_TARGETS]; // of an exclusive holder that believed
    const struct client *newest_holder[SIM_TARGETS];
    uint8_t policies[SIM_TARGETS]; // of elections
    bool forced[SIM_ALL_TARGETS];  // an operator has forced it at least once
    bool has_pausable_leases;
    uint64_t healed_ns, healed_index; // when all faults had ended, and the index then
};

uint64_t client_clock(struct client *client);
uint64_t client_when(const struct client *client, uint64_t clock_ns); // in the world's time
// Draws the seed and the nonce, and adds the nodes and the heap. The caller sets the limits.
struct engine_options client_draw_options(struct sim *sim);
// The engine hears of the resets at this port until `owner` is reused. free() it.
struct engine *client_open_engine(struct client *client, const struct engine_options *options,
                                  const struct port *port, struct engine_owner *owner);
struct key_task *client_key_task(const struct client *client, size_t number);
void client_send(struct client *client, const struct engine_datagram *datagram);
void client_end_incarnation(struct client *client, uint64_t down_ns); // at most for this time
void client_take_lease(struct lease *lease, uint64_t id);             // 0: a new one
void client_give_up_lease(struct lease *lease);
struct lease *client_lease(struct client *client, uint64_t id); // NULL: it does not have it
bool client_in_doubt(const struct client *client);              // its beliefs do not count now
bool client_is_covered(const struct client *client);            // it is busy now
const struct target *client_target(uint32_t number);
// The task that holds this name; NULL: none.
struct task *client_holds(struct client *client, uint32_t target);
bool client_uses(const struct client *client, uint32_t target); // acquires, holds or releases it
// The holders of the name, according to this node. Returns their number.
#define SIM_HOLDERS_MAX (WIRE_ANSWER_MAX / sizeof(struct wire_claim))
uint32_t sim_holders(const struct machine *machine, uint32_t target,
                     struct wire_claim holders[SIM_HOLDERS_MAX]);
bool sim_has_waiters(const struct machine *machine, uint32_t target);
// Does this token hold the name, according to this node?
bool sim_token_holds(const struct machine *machine, uint32_t target, uint64_t token);

// sim_task.c
void task_rest(struct task *task, uint64_t rest_ns); // at most for this time
struct call *task_begin_call(struct task *task);
bool call_is_open(const struct call *call, enum stage stage);
void task_on_granted(struct task *task, const struct engine_result *result);
// The token with which it believes to hold this name. 0: its grant or its lease is lost.
uint64_t task_token(const struct task *task, uint32_t target);
void task_take(struct task *task);
void task_give(struct task *task);
void task_give_up(struct task *task); // stops waiting
void task_on_taken(void *client, uint8_t space, const char *name, uint32_t length, uint64_t token,
                   enum wire_status_code reason); // engine_taken_fn
void task_on_notice(void *client, const struct engine_user *user, uint64_t hold, uint64_t token,
                    enum wire_status_code reason);

// sim_abandoned.c
// Like engine_start(), with the client as the context. A hasty client gives up an older call.
void abandoned_start_call(struct client *client, const struct engine_call *call,
                          engine_done_fn done);
// The same for tasks. False: `done` will not be called.
bool abandoned_get(struct client *client, const struct engine_get_options *options,
                   key_task_fn done);
bool abandoned_list(struct client *client, enum wire_listing listing,
                    const struct conclave_list_options *options, key_task_fn done);
bool abandoned_transact(struct client *client, const struct engine_transaction *transaction,
                        key_task_fn done);
void abandoned_check_frame(const struct client *client, const void *frame); // that it sends

// sim_deputy.c
void deputy_step(struct client *client);
uint64_t deputy_wakes(const struct client *client);
void deputy_end(struct client *client);

// sim_notices.c
void notices_observe(struct sim_workload *workload); // NULL: no longer
void notices_note_sent(struct client *client, const void *frame);
// After the engine has taken the frame.
void notices_note_frame(struct client *client, uint64_t from, const void *frame, uint32_t length);
void notices_note_reset(struct client *client, uint64_t from);
void notices_check(struct client *client); // before the client does anything

// sim_told.c
void told_begin(struct key_call *call, const struct engine_transaction *transaction);
void told_end(const struct key_call *call, const struct conclave_result *result);
void told_list_begin(struct key_call *call, enum wire_listing listing,
                     const struct conclave_list_options *options);
void told_entries(const struct key_call *call, const struct conclave_result *result); // of a read

// sim_heap.c
void *heap_allocate(size_t bytes);
void heap_release(void *memory);
void heap_share(bool with_child); // meanwhile nothing is freed
void heap_release_all(void);

// sim_kept.c
void kept_draw_flags(struct task *task, struct engine_acquire_options *want,
                     struct engine_user *user);
// After the engine has taken this frame, and has counted so many more grants as wanted.
void kept_note_wanted(struct client *client, const void *frame, uint64_t count);
void kept_check_grant(struct task *task, uint64_t token);
bool kept_converts(struct task *task); // instead of releasing its lock
// Has the cluster granted a conversion of which the client has not heard yet?
bool kept_is_converted(const struct machine *machine, struct client *client, uint32_t target);
void kept_lose_wanted(uint8_t *bytes, uint32_t length); // of a frame

// sim_program.c
struct program *program_create(struct sim *sim);                           // free() it
void program_begin(struct client *client, struct engine_options *options); // of its next engine
void program_end(struct program *program);
void program_resume(struct program *program); // before the engine runs
void program_act(struct program *program);    // after that. It may end the client's incarnation
void program_note(struct program *program);   // whenever its beliefs may have changed
uint64_t program_wakes(const struct program *program);
bool program_uses(const struct program *program, uint32_t target);
bool program_keeps(const struct program *program);
void program_describe(const struct program *program);

// sim_belief.c
uint64_t belief_of(struct client *client, uint32_t target); // token; 0: none
void belief_note(struct client *client);                    // whenever it may have changed
void belief_end(struct client *client, uint32_t target);
void belief_check_hidden(struct client *client); // after healing: does it hold more than it knows?
// Could another client have taken it while its lease is alive?
bool belief_is_contested(const struct client *client, uint32_t target);

// sim_keys.c: starts one operation and does not wait for it.
void keys_do(struct client *client);
void keys_decide(struct client *client);
void keys_transact(struct client *client);

// sim_commits.c: the same.
void commits_do(struct client *client);

// sim_watch.c
void watch_do(struct client *client); // opens or closes a watch
void watch_stop_clock(struct client *client, uint64_t until_ns);
void watch_forget(struct client *client);
// At the end: watches that were open long enough must have reached the index at healing.
void watch_check(struct client *client);

// sim_mischief.c
void mischief_do(struct client *client);
void mischief_force(struct client *client);
void mischief_proclaim(struct client *client);
void mischief_return_to_gateway(struct client *client);
void mischief_renew_ghost(struct client *client);     // if it is time
uint64_t mischief_wakes(const struct client *client); // when; UINT64_MAX: never

#endif
