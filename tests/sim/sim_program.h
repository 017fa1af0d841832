// A program is a simulated client that tests whether the client library's conveniences are as safe
// as its basic calls. All programs run the same code, but some keep their locks after a release,
// and some use grants instead of bare tokens.
//
//   sim_program.c  a program's lifecycle: its leases, handovers and children
//   sim_worker.c   its tasks, which acquire, convert and release
//   sim_fenced.c   the key that each lock protects: writes, caches, and what has taken effect
//   sim_cached.c   the key with each lock's name: marked caches, and writes without the lock
//
// check_holds.c checks what programs record. Each file above names the rules that it checks itself.
#ifndef CONCLAVE_SIM_PROGRAM_H
#define CONCLAVE_SIM_PROGRAM_H

#include "sim_client.h"

#define PROGRAM_WORKERS 3u
#define PROGRAM_ERRANDS CLIENT_KEY_TASKS
#define SIM_US          1000ull

enum style {
    STYLE_LONG_WAY, // bare tokens, and a lease for each worker. In other styles they share one
    STYLE_GRANTS,
    STYLE_KEPT_GRANTS,
    STYLE_MIXED, // each acquire has another one, but only the first worker takes bare tokens
    STYLES
};

struct fence { // an exclusive hold, for its writes
    uint64_t token, lease;
    uint64_t hold;    // the id of its grant; 0: it has a bare token
    uint64_t evicted; // ENGINE_COUNT_KEPT_EVICTED at its release
    uint32_t lock;    // number of the target
    uint32_t record;  // number of the hold in the history; 0: there was no room
};

struct errand { // an open operation, and the context of its callback
    struct program *program;
    struct worker *worker; // waits for it; or NULL
    bool open;
    bool is_bare; // a release by token
    bool is_plain_write;
    bool must_fail;     // the release of a grant that was no longer held
    uint8_t form;       // of a write
    struct fence fence; // of a write or a release. Token 0: it ends no exclusive hold
    char stamp[24];
};

struct worker {
    struct program *program;
    struct lease *lease;
    enum stage stage; // STAGE_FREE, _ACQUIRING or _HOLDING
    uint32_t lock;    // number of the target
    uint8_t mode;
    bool bare, keeps, listens; // how it has acquired
    bool has_worked;           // in this mode
    bool has_upgraded;
    bool upgrades;     // `awaited` is a conversion up
    bool is_owed;      // a notice
    bool leaves_token; // to a child, which tries to release it
    uint32_t record;
    uint64_t lease_id, token, hold;
    uint64_t ended_hold;
    uint64_t due_token; // it must be admitted now, with this token
    uint64_t order;     // of its acquire
    uint64_t begun_ns, next_ns;
    struct errand *awaited; // or NULL
};

enum phase {
    PHASE_WORKING,
    PHASE_LEAVING,   // its workers give up what they have
    PHASE_RETURNING, // it has forgotten its lease, and the engine gives back what it keeps
    PHASE_ADOPTING,
    PHASE_LOOKING, // at the holders of its locks
};

struct program {
    struct client *client;
    enum style style;
    enum phase phase;
    bool is_child;
    uint32_t worker_count, lease_count;
    uint32_t releases, questions; // that are open
    uint64_t acquires;
    uint64_t handed;   // the lease that it hands over, or adopts
    uint64_t heritage; // for the next program on this machine
    uint64_t leave_ns;
    struct fence ended; // the newest hold whose release was confirmed; token 0: none
    struct cached_value {
        uint64_t token, revision;
    } caches[SIM_FENCED], marked[SIM_FENCED];
    struct worker workers[PROGRAM_WORKERS];
    struct errand errands[PROGRAM_ERRANDS];
};

static inline struct sim *worker_sim(const struct worker *worker) {
    return worker->program->client->sim;
}
static inline struct engine *worker_engine(const struct worker *worker) {
    return worker->program->client->engine;
}
static inline uint64_t worker_clock(const struct worker *worker) {
    return client_clock(worker->program->client);
}
static inline void program_count(const struct program *program, enum sim_hold_count what) {
    program->client->sim->stats.holds[what]++;
}

// sim_worker.c
struct errand *errand_begin(struct worker *worker); // and the worker waits for it
bool errand_started(struct errand *errand, uint16_t status);
struct key_task *errand_task(const struct errand *errand); // its memory, if it reads or writes
struct worker *errand_end(struct errand *errand);          // that has waited; or NULL
void errand_leave(struct worker *worker);                  // it goes on without the result
void worker_pause(struct worker *worker);
// It stops waiting for its errand after less than this time, in one of so many cases.
void worker_await(struct worker *worker, uint64_t timeout_ns, uint32_t one_in);
struct history_hold *worker_record(const struct worker *worker);
struct engine_release_options worker_grant(const struct worker *worker);
bool worker_holds(const struct worker *worker); // as far as the engine knows
bool worker_release_kept(const struct worker *worker);
bool worker_convert_down(const struct worker *worker);
void worker_act(struct worker *worker);
void worker_stop(struct worker *worker); // gives up what it has, as far as it can now
void worker_release(struct worker *worker);
void worker_end_hold(struct worker *worker);
void worker_note(struct worker *worker);  // whenever its belief may have changed
void worker_check(struct worker *worker); // after a tick
void worker_on_notice(void *client, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason);

// sim_fenced.c
void fenced_write(struct worker *worker);
// With the grant or the token of program.ended, if rule 3 of check_holds.c covers that write.
void fenced_write_late(struct worker *worker);
bool fenced_is_written(const struct worker *worker); // a write of its hold is open
bool fenced_use_cache(struct worker *worker);        // false: it has no value for this token
void fenced_load(struct worker *worker);

// sim_cached.c
void cached_write(struct worker *worker); // nobody waits for it
void cached_load(struct worker *worker);
void cached_check(const struct worker *worker); // a hold has begun, or goes on
void cached_observe(void);
void cached_applied(struct sim *sim, const struct machine *machine, uint64_t index,
                    const struct machine_reply *reply);
void cached_mark_refusals(struct history *history);

#endif
