// Each lock of the programs (sim_program.h) protects one key. Only its exclusive holders write it,
// fenced with their grant or token. Each value names the hold that has written it. The history gets
// each write at the moment when the first node applies it, whether or not its client hears of that.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim_program.h"

#define KEY_BYTES 6u
#define LARGE_KEY "key/fL"

static const char *const keys[SIM_FENCED] = {"key/f0", "key/f1"};

static const char *key_of(uint32_t lock) {
    return keys[lock - SIM_TARGETS];
}

// ---------------------------------------------------------------- writing

enum form {
    FORM_PUT,      // conclave_key_put()
    FORM_TTL_PUT,  // the same, but too much for a TXN
    FORM_LARGE,    // a transaction that uploads a value
    FORM_BRANCHES, // a transaction with `else` and gets
    FORMS
};

static void on_written(void *context, struct conclave_result *result, uint16_t detail) {
    struct errand *errand = context;
    struct program *program = errand->program;
    if (program->is_child) return;
    sim_trace(program->client->sim, "client %u: write %s ends with %u", program->client->number,
              errand->stamp, result->status);
    bool has_written = result->status == CONCLAVE_OK && result->succeeded;
    if (result->status == CONCLAVE_UNKNOWN) program_count(program, SIM_HOLD_UNKNOWN_WRITE);
    if (has_written)
        program_count(program, errand->fence.hold ? SIM_HOLD_GRANT_WRITE : SIM_HOLD_TOKEN_WRITE);
    if (has_written && errand->form == FORM_LARGE) program_count(program, SIM_HOLD_LARGE_WRITE);
    if (has_written && errand->form == FORM_BRANCHES) program_count(program, SIM_HOLD_BRANCHES);
    struct worker *worker = errand_end(errand);
    if (worker != NULL) worker_pause(worker);
}

static struct conclave_step named_step(uint8_t kind, const char *name) {
    return (struct conclave_step){kind, .name = name, .name_length = strlen(name)};
}

// Returns their number.
static uint32_t list_actions(const struct errand *errand, struct conclave_step *actions) {
    static const uint8_t large[2500];
    const char *key = key_of(errand->fence.lock);
    actions[0] = named_step(CONCLAVE_DO_PUT, key);
    actions[0].value = errand->stamp;
    actions[0].value_length = strlen(errand->stamp);
    if (errand->form == FORM_TTL_PUT) actions[0].ttl_ms = 3600000; // longer than any run
    if (errand->form == FORM_LARGE) {
        actions[1] = named_step(CONCLAVE_DO_PUT, LARGE_KEY);
        actions[1].value = large;
        actions[1].value_length = sizeof large;
        return 2;
    }
    if (errand->form != FORM_BRANCHES) return 1;
    actions[1] = named_step(CONCLAVE_DO_GET, LARGE_KEY);
    actions[2] = named_step(CONCLAVE_DO_GET, key);
    actions[2].flags = CONCLAVE_STEP_ELSE;
    return 3;
}

static uint16_t start_transaction(struct client *client, struct errand *errand) {
    const struct conclave_grant grant = {.id = errand->fence.hold};
    struct conclave_step steps[4] = {{CONCLAVE_IF_GRANT, .grant = &grant}};
    if (grant.id == 0) {
        steps[0] = named_step(CONCLAVE_IF_LOCK, client_target(errand->fence.lock)->name);
        steps[0].token = errand->fence.token;
    }
    uint32_t actions = list_actions(errand, &steps[1]);
    const struct engine_transaction transaction = {steps, 1 + actions, .is_single = actions == 1};
    const struct engine_task task = {errand_task(errand), on_written, errand};
    return engine_transact(client->engine, client_clock(client), &transaction, &task);
}

static bool start_write(struct worker *worker, struct fence fence, bool late) {
    struct client *client = worker->program->client;
    struct errand *errand = errand_begin(worker);
    errand->fence = fence;
    errand->form = (uint8_t)sim_draw(client->sim, FORMS);
    snprintf(errand->stamp, sizeof errand->stamp, "%u%s", fence.record, late ? "l" : "");
    sim_trace(client->sim, "client %u writes %s in form %u", client->number, errand->stamp,
              errand->form);
    return errand_started(errand, start_transaction(client, errand));
}

void fenced_write(struct worker *worker) {
    struct fence fence = {worker->token, .lock = worker->lock, .record = worker->record};
    if (sim_draw(worker_sim(worker), 4) != 0) fence.hold = worker->hold;
    if (start_write(worker, fence, false)) worker_await(worker, 100 * SIM_US, 3);
}

// The engine can refuse a token only while it has the lock, and no later hold has that token.
static bool knows_end_of_token(const struct worker *worker, const struct fence *ended) {
    const struct program *program = worker->program;
    struct engine *engine = worker_engine(worker);
    if (engine_counter(engine, ENGINE_COUNT_KEPT_EVICTED) != ended->evicted ||
        engine_lease_remaining_ns(engine, worker_clock(worker), ended->lease) == 0)
        return false;
    for (uint32_t i = 0; i < program->worker_count; i++)
        if (program->workers[i].stage == STAGE_HOLDING && program->workers[i].token == ended->token)
            return false;
    return true;
}

void fenced_write_late(struct worker *worker) {
    struct program *program = worker->program;
    struct fence ended = program->ended;
    if (ended.token == 0) return;
    if (knows_end_of_token(worker, &ended)) {
        if (sim_draw(worker_sim(worker), 2) == 0) ended.hold = 0;
    } else if (ended.hold == 0) {
        return;
    }
    program->ended.token = 0;
    if (start_write(worker, ended, true)) program_count(program, SIM_HOLD_LATE_WRITE);
    errand_leave(worker);
}

bool fenced_is_written(const struct worker *worker) {
    const struct errand *errands = worker->program->errands;
    for (const struct errand *errand = errands; errand < errands + PROGRAM_ERRANDS; errand++)
        if (errand->open && errand->stamp[0] != 0 && errand->fence.record == worker->record)
            return true;
    return false;
}

// ---------------------------------------------------------------- caches, as in recipes/cache.c

bool fenced_use_cache(struct worker *worker) {
    struct program *program = worker->program;
    if (program->caches[worker->lock - SIM_TARGETS].token != worker->token) return false;
    program_count(program, SIM_HOLD_CACHE_HIT);
    worker_record(worker)->has_cache = true;
    worker_record(worker)->cached = program->caches[worker->lock - SIM_TARGETS].revision;
    return true;
}

// The lock may be kept exclusively. The conversion gives its next writer a new token.
static void on_loaded(void *errand, struct conclave_result *result, uint16_t detail) {
    struct worker *worker = errand_end(errand);
    if (worker == NULL) return;
    worker_pause(worker);
    if ((result->status != CONCLAVE_OK && result->status != CONCLAVE_NOT_FOUND) ||
        !worker_convert_down(worker))
        return;
    worker->program->caches[worker->lock - SIM_TARGETS].token = worker->token;
    worker->program->caches[worker->lock - SIM_TARGETS].revision = result->revision;
}

void fenced_load(struct worker *worker) {
    const struct engine_get_options get = {key_of(worker->lock), KEY_BYTES};
    if (sim_draw(worker_sim(worker), 3) == 0) return; // it reads something else
    struct errand *errand = errand_begin(worker);
    const struct engine_task task = {errand_task(errand), on_loaded, errand};
    if (errand_started(errand,
                       engine_get(worker_engine(worker), worker_clock(worker), &get, &task)))
        worker->next_ns = UINT64_MAX;
}

// ---------------------------------------------------------------- what has taken effect

static struct {
    struct sim *sim; // NULL: this run has no programs
    uint64_t index, revisions[SIM_FENCED];
} observed;

void sim_fenced_observe(struct sim *sim) {
    memset(&observed, 0, sizeof observed);
    observed.sim = sim;
    if (sim != NULL) cached_observe();
}

static void look_at_key(const struct machine *machine, uint32_t number) {
    struct sim *sim = observed.sim;
    struct {
        struct wire_request request;
        char name[KEY_BYTES];
    } get = {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY, .name_length = KEY_BYTES}};
    _Alignas(8) char value[WIRE_ANSWER_MAX];
    const struct wire_key *key = (const void *)value;
    struct machine_reply reply;
    memcpy(get.name, keys[number], KEY_BYTES);
    if (machine_query(machine, machine_time(machine), &get.request, &reply, value) == 0 ||
        key->modified == observed.revisions[number])
        return;
    observed.revisions[number] = key->modified;
    char *stamp = value + sizeof *key + KEY_BYTES;
    stamp[key->value_length] = 0;
    sim_trace(sim, "write %s takes effect", stamp);
    struct history_effect *effect = history_add_effect(sim->recorder.history);
    if (effect == NULL) return;
    *effect =
        (struct history_effect){sim->now_ns, key->modified, (uint32_t)strtoul(stamp, NULL, 10),
                                .late = strchr(stamp, 'l') != NULL};
}

void sim_fenced_applied(const struct machine *machine, uint64_t index,
                        const struct wire_request *command, const struct machine_reply *reply) {
    if (observed.sim == NULL || index <= observed.index || observed.sim->restored.at_ns != 0)
        return;
    observed.index = index;
    cached_applied(observed.sim, machine, index, reply);
    if (command->op != WIRE_OP_TXN && command->op != WIRE_OP_COMMIT) return;
    for (uint32_t i = 0; i < SIM_FENCED; i++) look_at_key(machine, i);
}

void sim_mark_refusals(const struct sim *sim) {
    if (sim->access != NULL) sim_access_mark_refusals(sim->access, sim->recorder.history);
    if (observed.sim != NULL) cached_mark_refusals(sim->recorder.history);
}
