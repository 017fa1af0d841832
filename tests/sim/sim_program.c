// The lifecycle of a program (sim_program.h). Until the faults end, it forks, closes a lease that
// is in use, and hands its lease over to the next program on its machine. Checked at once:
//   - a child of fork() holds nothing, and while it cleans up, it asks for no change at all;
//   - once engine_give_back_all() has returned 0, the lease holds no lock. The exception is an
//     acquire without an answer that the engine was not allowed to settle.
#include "sim_program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "wire.h"

#define LEAVE_NS (500 * SIM_MS) // then it ends without a successor for its lease

#define EACH_WORKER(worker, program)                                                               \
    for (struct worker *worker = (program)->workers;                                               \
         worker < (program)->workers + (program)->worker_count; worker++)

// ---------------------------------------------------------------- beginning and ending

struct program *program_create(struct sim *sim) {
    sim_fenced_observe(sim);
    return calloc(1, sizeof(struct program));
}

void program_begin(struct client *client, struct engine_options *options) {
    struct sim *sim = client->sim;
    struct program *program = client->program;
    uint64_t heritage = program->heritage;
    *program = (struct program){client, (enum style)sim_draw(sim, STYLES), .handed = heritage};
    bool shares = program->style != STYLE_LONG_WAY;
    program->phase = heritage != 0 ? PHASE_ADOPTING : PHASE_WORKING;
    program->worker_count = shares ? 2 + (uint32_t)sim_draw(sim, 2) : CLIENT_LEASES;
    program->lease_count = shares ? 1 : CLIENT_LEASES;
    for (uint32_t i = 0; i < program->worker_count; i++)
        program->workers[i] =
            (struct worker){program, &client->leases[shares ? 0 : i], STAGE_FREE, SIM_TARGETS};
    options->taken = NULL;
    options->tell_user = worker_on_notice;
    if (sim_draw(sim, 4) == 0) options->locks = SIM_FENCED; // an upgrade evicts the other one
    sim_trace(sim, "client %u runs a program in style %u", client->number, program->style);
}

void program_end(struct program *program) {
    EACH_WORKER(worker, program) {
        if (worker->stage == STAGE_HOLDING) worker_end_hold(worker);
    }
}

// ---------------------------------------------------------------- fork()

// The release of a stale token goes to the cluster like that of any other client, and ends nothing.
static bool has_present_token(const struct worker *worker) {
    if (worker->stage != STAGE_HOLDING || worker->program->client->workload->forced[worker->lock])
        return false;
    if (worker->bare) return worker_holds(worker);
    return engine_hold_token(worker_engine(worker), worker_clock(worker), worker->hold, 0) ==
           worker->token;
}

static void release_in_child(struct worker *worker) {
    struct client *client = worker->program->client;
    const struct engine_release_options grant = worker_grant(worker);
    uint64_t now_ns = client_clock(client);
    if (worker_holds(worker) || worker_release_kept(worker) || worker_convert_down(worker) ||
        engine_hold_release(client->engine, now_ns, worker->hold, NULL, NULL) == WIRE_OK)
        sim_broken(client->sim, "the child of client %u holds %s", client->number, grant.name);
    if (worker->leaves_token) (void)engine_release(client->engine, now_ns, &grant, NULL, NULL);
}

static void clean_up_in_child(struct program *program, const struct lease *leases) {
    struct client *client = program->client;
    uint64_t now_ns = client_clock(client);
    if (sim_draw(client->sim, 2) == 0) engine_tick(client->engine, now_ns);
    EACH_WORKER(worker, program) {
        if (worker->awaited != NULL)
            (void)engine_give_up_claim(client->engine, now_ns, worker->awaited);
        if (worker->stage == STAGE_HOLDING) release_in_child(worker);
    }
    for (const struct lease *lease = leases; lease < leases + CLIENT_LEASES; lease++) {
        if (sim_draw(client->sim, 3) == 0)
            (void)engine_lease_forget(client->engine, now_ns, lease->id);
        else
            (void)engine_lease_close(client->engine, now_ns, lease->id, NULL, NULL);
    }
    (void)engine_give_back_all(client->engine, now_ns);
    engine_tick(client->engine, now_ns);
}

// A child needs a session of its own for any change.
static void check_child_is_silent(struct client *client) {
    struct engine_datagram datagram;
    while (engine_send(client->engine, client_clock(client), &datagram)) {
        uint32_t offset = 0;
        for (const struct wire_head *head; (head = wire_next(datagram.bytes, &offset)) != NULL;)
            if (head->type == WIRE_REQUEST &&
                wire_op_is_logged(((const struct wire_request *)head)->op))
                sim_broken(client->sim, "the child of client %u asks for a change", client->number);
    }
}

// The engine's pointers are absolute. So the child runs in its place, and the parent comes back.
static void fork_child(struct program *program) {
    struct client *client = program->client;
    struct sim *sim = client->sim;
    // At a limit, it may have forgotten a lease. Both would give back its unused locks.
    if (engine_counter(client->engine, ENGINE_COUNT_LIMIT) != 0) return;
    void *parent = memcpy(malloc(client->engine_bytes), client->engine, client->engine_bytes);
    size_t task_bytes = CLIENT_KEY_TASKS * engine_task_bytes();
    void *tasks = memcpy(malloc(task_bytes), client->key_tasks, task_bytes);
    struct lease leases[CLIENT_LEASES];
    uint64_t lost_leases = sim->stats.lost_leases;
    memcpy(leases, client->leases, sizeof leases);
    sim_trace(sim, "client %u forks", client->number);
    program_count(program, SIM_HOLD_FORK);
    EACH_WORKER(worker, program) worker->leaves_token = has_present_token(worker);
    program->is_child = true;
    heap_share(true);
    engine_forked(client->engine, client_clock(client), sim_draw(sim, UINT32_MAX));
    clean_up_in_child(program, leases);
    check_child_is_silent(client);
    heap_share(false);
    program->is_child = false;
    sim_trace(sim, "the child of client %u ends", client->number);
    sim->stats.lost_leases = lost_leases;
    memcpy(client->leases, leases, sizeof leases);
    memcpy(client->engine, parent, client->engine_bytes);
    memcpy(client->key_tasks, tasks, task_bytes);
    free(parent);
    free(tasks);
}

// ---------------------------------------------------------------- handing over

static void close_engine(struct program *program) {
    struct client *client = program->client;
    sim_trace(client->sim, "client %u ends, and leaves lease %lu", client->number,
              (unsigned long)program->heritage);
    program_end(program);
    for (struct engine_datagram datagram; engine_close_session(client->engine, &datagram);)
        client_send(client, &datagram);
    engine_close(client->engine);
    client_end_incarnation(client, 20 * SIM_MS);
}

// It waits for its releases, because one that is refused ends the lease.
static void forget_lease(struct program *program) {
    struct client *client = program->client;
    struct lease *lease = &client->leases[0];
    bool is_idle = !lease->leasing;
    EACH_WORKER(worker, program) {
        worker_stop(worker);
        is_idle &= worker->stage == STAGE_FREE;
    }
    if (!is_idle || program->releases > 0) return;
    client_give_up_lease(&client->leases[1]);
    (void)engine_lease_forget(client->engine, client_clock(client), lease->id);
    program->handed = lease->id;
    program->phase = PHASE_RETURNING;
    lease->id = 0;
}

static void leave(struct program *program) {
    struct client *client = program->client;
    if (program->phase == PHASE_LEAVING) forget_lease(program);
    bool is_done = program->phase == PHASE_RETURNING &&
                   engine_give_back_all(client->engine, client_clock(client)) == 0;
    if (is_done && engine_counter(client->engine, ENGINE_COUNT_ORPHANS_REFUSED) == 0)
        program->heritage = program->handed;
    if (is_done || client->sim->now_ns >= program->leave_ns) close_engine(program);
}

// A restore may bring back older grants.
static void on_holders(void *context, const struct engine_result *result) {
    struct client *client = context;
    struct program *program = client->program;
    uint64_t lease = client->leases[0].id;
    struct wire_claim holder;
    if (--program->questions == 0) program->phase = PHASE_WORKING;
    if (result->status != WIRE_OK || lease <= client->sim->restored.number) return;
    for (uint32_t at = 0; at < result->value_length; at += sizeof holder) {
        memcpy(&holder, (const uint8_t *)result->value + at, sizeof holder);
        if (holder.lease == lease)
            sim_broken(client->sim, "client %u has adopted lease %lu, which still holds token %lu",
                       client->number, (unsigned long)lease, (unsigned long)holder.token);
    }
    if (program->questions == 0) program_count(program, SIM_HOLD_HANDOVER);
}

static void adopt(struct program *program) {
    struct client *client = program->client;
    struct lease *lease = &client->leases[0];
    if (program->handed != 0) client_take_lease(lease, program->handed);
    program->handed = 0;
    if (lease->leasing) return;
    for (uint32_t lock = SIM_TARGETS; lock < SIM_ALL_TARGETS && lease->id != 0; lock++) {
        const char *name = client_target(lock)->name;
        const struct engine_call holders = {WIRE_OP_HOLDERS, WIRE_SPACE_LOCK, (uint8_t)strlen(name),
                                            .name = name};
        program->questions += engine_start(client->engine, client_clock(client), &holders,
                                           on_holders, client) == WIRE_OK;
    }
    program->phase = program->questions > 0 ? PHASE_LOOKING : PHASE_WORKING;
}

// ---------------------------------------------------------------- its round

static void force(const struct worker *worker) {
    struct client *client = worker->program->client;
    const char *name = client_target(worker->lock)->name;
    const struct engine_call call = {WIRE_OP_FORCE_RELEASE, WIRE_SPACE_LOCK, (uint8_t)strlen(name),
                                     .name = name};
    client->workload->forced[worker->lock] = true;
    sim_trace(client->sim, "client %u takes %s by force", client->number, name);
    (void)engine_start(client->engine, client_clock(client), &call, NULL, NULL);
}

// Just after a step of this worker, when most is in flight.
static void disturb(struct program *program, const struct worker *worker) {
    struct sim *sim = program->client->sim;
    if (sim_strikes(sim, SIM_FORCE)) force(worker);
    uint64_t dice = sim_draw(sim, 200);
    if (dice < 4) {
        fork_child(program);
    } else if (dice < 6) {
        program->phase = PHASE_LEAVING;
        program->leave_ns = sim->now_ns + LEAVE_NS;
    } else if (dice < 7) {
        client_give_up_lease(worker->lease);
    }
}

static bool needs_lease(const struct lease *lease) {
    return lease->id == 0 && !lease->leasing;
}

static uint64_t worker_wakes(const struct worker *worker) {
    return worker->stage == STAGE_FREE && worker->lease->id == 0 ? UINT64_MAX : worker->next_ns;
}

void program_note(struct program *program) {
    EACH_WORKER(worker, program) worker_note(worker);
}

static void work(struct program *program) {
    struct client *client = program->client;
    uint64_t now_ns = client->sim->now_ns;
    for (struct lease *lease = client->leases; lease < client->leases + program->lease_count;
         lease++)
        if (needs_lease(lease) && now_ns >= lease->next_ns) client_take_lease(lease, 0);
    EACH_WORKER(worker, program) {
        if (program->phase != PHASE_WORKING || now_ns < worker_wakes(worker)) continue;
        worker_act(worker);
        if (client->workload->healed_ns == 0) disturb(program, worker);
        program_note(program);
    }
}

void program_resume(struct program *program) {
    struct client *client = program->client;
    EACH_WORKER(worker, program) {
        if (worker->stage != STAGE_HOLDING ||
            engine_lease_remaining_ns(client->engine, client_clock(client), worker->lease_id) > 0 ||
            sim_draw(client->sim, 2) == 0)
            continue;
        program_count(program, SIM_HOLD_OVERDUE_RELEASE);
        worker_release(worker);
    }
}

void program_act(struct program *program) {
    EACH_WORKER(worker, program) worker_check(worker);
    program_note(program);
    if (program->phase == PHASE_ADOPTING) adopt(program);
    if (program->phase == PHASE_WORKING) work(program);
    if (program->phase == PHASE_LEAVING || program->phase == PHASE_RETURNING) leave(program);
}

uint64_t program_wakes(const struct program *program) {
    const struct lease *leases = program->client->leases;
    uint64_t wake_ns = UINT64_MAX;
    if (program->phase == PHASE_LEAVING || program->phase == PHASE_RETURNING)
        return program->leave_ns;
    if (program->phase == PHASE_ADOPTING && program->handed != 0) return 0;
    if (program->phase != PHASE_WORKING) return UINT64_MAX;
    for (uint32_t i = 0; i < program->lease_count; i++)
        if (needs_lease(&leases[i])) wake_ns = min_u64(wake_ns, leases[i].next_ns);
    for (uint32_t i = 0; i < program->worker_count; i++)
        wake_ns = min_u64(wake_ns, worker_wakes(&program->workers[i]));
    return wake_ns;
}

bool program_uses(const struct program *program, uint32_t target) {
    for (uint32_t i = 0; i < program->worker_count; i++)
        if (program->workers[i].stage != STAGE_FREE && program->workers[i].lock == target)
            return true;
    return false;
}

bool program_keeps(const struct program *program) {
    return program->style != STYLE_LONG_WAY && program->style != STYLE_GRANTS;
}

void program_describe(const struct program *program) {
    printf(" program in style %u and phase %u;", program->style, program->phase);
    for (const struct worker *w = program->workers; w < program->workers + program->worker_count;
         w++)
        printf(" stage %u, %s, mode %u, token %lu, lease %lu;", w->stage,
               client_target(w->lock)->name, w->mode, (unsigned long)w->token,
               (unsigned long)w->lease_id);
}
