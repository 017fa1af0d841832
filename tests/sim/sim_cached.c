// The key that has the name of a program's lock (sim_program.h). Readers cache it as the library
// does, and programs write it without any lock. Checked at once, against the first node that
// applies each entry:
//   - a reader that finds a value under the token of its marked grant has the key's present one;
//   - no mark succeeds while the feature level is held.
// The exceptions to the first rule are those of rule 4 in check_holds.c. The reference model checks
// that a change waits exactly while a living cache has its key.
#include <string.h>

#include "sim_program.h"

#define NAME_BYTES 7u

static struct {
    uint64_t revisions[SIM_FENCED]; // 0: there is no such key
    uint8_t refusals[HISTORY_ENTRIES];
} observed;

static const char *name_of(uint32_t lock) {
    return client_target(lock)->name;
}

// ---------------------------------------------------------------- writing

static void on_written(void *context, struct conclave_result *result, uint16_t detail) {
    struct errand *errand = context;
    if (errand->program->is_child) return;
    if (result->status == CONCLAVE_OK) program_count(errand->program, SIM_HOLD_PLAIN_WRITE);
    (void)errand_end(errand);
}

static struct conclave_step draw_change(const struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    struct conclave_step step = {CONCLAVE_DO_PUT, .name = name_of(worker->lock),
                                 .name_length = NAME_BYTES, .value = "v", .value_length = 1};
    uint64_t dice = sim_draw(sim, 6);
    if (dice == 0) step.ttl_ms = 10 + sim_draw(sim, 500);
    if (dice == 1) step.lease = worker->lease->id;
    if (dice < 4) return step;
    return (struct conclave_step){dice == 4 ? CONCLAVE_DO_DELETE : CONCLAVE_DO_DELETE_PREFIX,
                                  .name = step.name, .name_length = NAME_BYTES - (dice == 5)};
}

static bool has_open_write(const struct program *program) {
    for (uint32_t i = 0; i < PROGRAM_ERRANDS; i++)
        if (program->errands[i].open && program->errands[i].is_plain_write) return true;
    return false;
}

void cached_write(struct worker *worker) {
    if (has_open_write(worker->program)) return;
    const struct conclave_step step = draw_change(worker);
    const struct engine_transaction transaction = {&step, 1, .is_single = true};
    struct errand *errand = errand_begin(worker);
    const struct engine_task task = {errand_task(errand), on_written, errand};
    errand->is_plain_write = true;
    errand_leave(worker);
    (void)errand_started(
        errand, engine_transact(worker_engine(worker), worker_clock(worker), &transaction, &task));
}

// ---------------------------------------------------------------- reading

static void on_loaded(void *errand, struct conclave_result *result, uint16_t detail) {
    struct worker *worker = errand_end(errand);
    if (worker == NULL) return;
    worker_pause(worker);
    if (result->status != CONCLAVE_OK && result->status != CONCLAVE_NOT_FOUND) return;
    worker->program->marked[worker->lock - SIM_TARGETS] =
        (struct cached_value){worker->token, result->status == CONCLAVE_OK ? result->revision : 0};
}

static void on_marked(void *context, const struct engine_result *result) {
    struct worker *worker = errand_end(context);
    if (worker == NULL) return;
    struct sim *sim = worker_sim(worker);
    worker_pause(worker);
    if (result->status == WIRE_BAD_REQUEST) program_count(worker->program, SIM_HOLD_EARLY_MARK);
    if (result->status == WIRE_WOULD_BLOCK) program_count(worker->program, SIM_HOLD_REFUSED_MARK);
    if (result->status != WIRE_OK) return;
    if (sim_holds_level(sim)) sim_broken(sim, "a cache is marked while the level is held");
    if (sim_hold_end_ns(sim) != 0) program_count(worker->program, SIM_HOLD_MARK_AFTER_HOLD);
    const struct engine_get_options get = {name_of(worker->lock), NAME_BYTES};
    struct errand *errand = errand_begin(worker);
    const struct engine_task task = {errand_task(errand), on_loaded, errand};
    if (errand_started(errand,
                       engine_get(worker_engine(worker), worker_clock(worker), &get, &task)))
        worker->next_ns = UINT64_MAX;
}

void cached_load(struct worker *worker) {
    const struct engine_call mark = {.op = WIRE_OP_CACHE,
                                     .name = name_of(worker->lock),
                                     .name_length = NAME_BYTES,
                                     .lease = worker->lease_id,
                                     .token = worker->token};
    if (!worker_convert_down(worker)) return;
    struct errand *errand = errand_begin(worker);
    if (errand_started(errand, engine_start(worker_engine(worker), worker_clock(worker), &mark,
                                            on_marked, errand)))
        worker->next_ns = UINT64_MAX;
}

void cached_check(const struct worker *worker) {
    struct client *client = worker->program->client;
    const struct cached_value *value = &worker->program->marked[worker->lock - SIM_TARGETS];
    uint64_t present = observed.revisions[worker->lock - SIM_TARGETS];
    if (value->token != worker->token || !worker_holds(worker) || client_in_doubt(client) ||
        client->workload->forced[worker->lock] || client->sim->restored.at_ns != 0)
        return;
    program_count(worker->program, SIM_HOLD_MARKED_HIT);
    if (value->revision != present)
        sim_broken(client->sim, "client %u reads revision %lu of %s from its cache, but it has %lu",
                   client->number, (unsigned long)value->revision, name_of(worker->lock),
                   (unsigned long)present);
}

// ---------------------------------------------------------------- what has taken effect

void cached_observe(void) {
    memset(&observed, 0, sizeof observed);
}

static uint64_t revision_of(const struct machine *machine, uint32_t lock) {
    struct {
        struct wire_request request;
        char name[NAME_BYTES];
    } get = {{.op = WIRE_OP_GET, .mode = WIRE_SPACE_KEY, .name_length = NAME_BYTES}};
    _Alignas(8) char value[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    memcpy(get.name, name_of(lock), NAME_BYTES);
    bool exists = machine_query(machine, machine_time(machine), &get.request, &reply, value) != 0;
    return exists ? ((const struct wire_key *)(const void *)value)->modified : 0;
}

void cached_applied(struct sim *sim, const struct machine *machine, uint64_t index,
                    const struct machine_reply *reply) {
    bool waits = reply->status == WIRE_BUSY;
    sim->stats.holds[SIM_HOLD_WAITING_WRITE] += waits && !wire_op_is_internal(reply->op);
    sim->stats.holds[SIM_HOLD_WAITING_EXPIRY] += waits && wire_op_is_internal(reply->op);
    if ((waits || (reply->op == WIRE_OP_CACHE && reply->status == WIRE_WOULD_BLOCK)) &&
        index <= HISTORY_ENTRIES)
        observed.refusals[index - 1] = (uint8_t)reply->status;
    if (machine_changes(machine).changed != machine_number(machine)) return;
    for (uint32_t i = 0; i < SIM_FENCED; i++)
        observed.revisions[i] = revision_of(machine, SIM_TARGETS + i);
}

void cached_mark_refusals(struct history *history) {
    for (uint32_t i = 0; i < history->entry_count; i++)
        if (observed.refusals[i] != 0) history->entries[i].refusal = observed.refusals[i];
}
