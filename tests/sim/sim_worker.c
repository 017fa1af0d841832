// One task of a program (sim_program.h). It acquires a lock, works under it, may convert it, and
// releases it. It often stops waiting for an answer. Checked at once:
//   - a grant ends exactly once. After its release or its notice, no notice comes and no release
//     succeeds. If it is no longer held, the next tick brings the notice;
//   - a grant is lost only with its lease, by force, or because its upgrade had no answer;
//   - a release does not succeed without the cluster once the lease has run out;
//   - when the cluster grants a shared lock, the readers that wait directly behind it under the
//     same lease get in at once, with the same token.
#include <string.h>

#include "sim_program.h"

#define U(number) ((unsigned long)(number))

static const uint64_t waits_ms[] = {0, 20, 300, 1000, WIRE_WAIT_FOREVER};
#define WAITS (sizeof waits_ms / sizeof *waits_ms)

static uint32_t number_of(const struct worker *worker) {
    return worker->program->client->number;
}

static const char *name_of(const struct worker *worker) {
    return client_target(worker->lock)->name;
}

static void trace(const struct worker *worker, const char *what, uint64_t number) {
    sim_trace(worker_sim(worker), "client %u, worker %u, %s: %s %lu", number_of(worker),
              (uint32_t)(worker - worker->program->workers), name_of(worker), what, U(number));
}

// ---------------------------------------------------------------- errands and times

void errand_leave(struct worker *worker) {
    if (worker->awaited != NULL) worker->awaited->worker = NULL;
    worker->awaited = NULL;
    worker->upgrades = false;
}

struct errand *errand_begin(struct worker *worker) {
    struct errand *errand = worker->program->errands;
    while (errand->open) errand++;
    errand_leave(worker);
    *errand = (struct errand){worker->program, worker, .open = true};
    return worker->awaited = errand;
}

struct worker *errand_end(struct errand *errand) {
    struct worker *worker = errand->worker;
    if (errand->program->is_child) return NULL;
    errand->open = false;
    if (worker != NULL) errand_leave(worker);
    return worker;
}

struct key_task *errand_task(const struct errand *errand) {
    return client_key_task(errand->program->client, (size_t)(errand - errand->program->errands));
}

bool errand_started(struct errand *errand, uint16_t status) {
    if (status != WIRE_OK) (void)errand_end(errand);
    return status == WIRE_OK;
}

// Most steps follow each other faster than the cluster answers.
static void sleep_for(struct worker *worker, uint64_t long_ns, uint32_t one_in) {
    struct sim *sim = worker_sim(worker);
    bool is_long = sim_draw(sim, one_in) == 0;
    worker->next_ns = sim->now_ns + sim_draw(sim, is_long ? long_ns : 100 * SIM_US);
}

void worker_pause(struct worker *worker) {
    sleep_for(worker, 60 * SIM_MS, 4);
}

static void rest(struct worker *worker) {
    worker->stage = STAGE_FREE;
    sleep_for(worker, 600 * SIM_MS, 3);
}

void worker_await(struct worker *worker, uint64_t timeout_ns, uint32_t one_in) {
    struct sim *sim = worker_sim(worker);
    bool is_hasty = sim_draw(sim, one_in) == 0;
    worker->next_ns = is_hasty ? sim->now_ns + sim_draw(sim, timeout_ns) : UINT64_MAX;
}

// ---------------------------------------------------------------- what it believes

struct history_hold *worker_record(const struct worker *worker) {
    static struct history_hold unrecorded;
    struct history *history = worker_sim(worker)->recorder.history;
    return worker->record != 0 ? &history->holds[worker->record - 1] : &unrecorded;
}

static uint64_t lease_left_ns(const struct worker *worker) {
    return engine_lease_remaining_ns(worker_engine(worker), worker_clock(worker), worker->lease_id);
}

bool worker_holds(const struct worker *worker) {
    if (worker->bare) return lease_left_ns(worker) > 0;
    return engine_hold_is_held(worker_engine(worker), worker_clock(worker), worker->hold);
}

static void end_record(const struct worker *worker) {
    struct history_hold *record = worker_record(worker);
    record->to_ns = min_u64(record->to_ns, worker_sim(worker)->now_ns);
}

void worker_end_hold(struct worker *worker) {
    if (fenced_is_written(worker)) program_count(worker->program, SIM_HOLD_OPEN_WRITE);
    end_record(worker);
    errand_leave(worker);
    worker->ended_hold = worker->hold;
    rest(worker);
}

// Until it is noted again, the hold lasts as long as its lease. The client's clock may drift.
void worker_note(struct worker *worker) {
    struct client *client = worker->program->client;
    if (worker->stage != STAGE_HOLDING) return;
    if (!worker_holds(worker)) {
        end_record(worker);
        if (worker->bare) worker_end_hold(worker);
        return;
    }
    int64_t left_ns = (int64_t)lease_left_ns(worker);
    left_ns -= left_ns / 1000000 * client->machine.drift_ppm;
    worker_record(worker)->to_ns = client->sim->now_ns + (uint64_t)left_ns;
    worker_record(worker)->doubted |= client_in_doubt(client);
}

// A conversion begins a new record.
static void begin_record(struct worker *worker, uint8_t mode, uint32_t origin) {
    struct sim *sim = worker_sim(worker);
    struct history *history = sim->recorder.history;
    const char *name = name_of(worker);
    worker->stage = STAGE_HOLDING;
    worker->mode = mode;
    worker->has_worked = false;
    worker->record = worker_holds(worker) && history_add_hold(history) ? history->hold_count : 0;
    *worker_record(worker) = (struct history_hold){
        .from_ns = sim->now_ns,
        .token = worker->token,
        .origin = origin,
        .name = history_name(history, WIRE_SPACE_LOCK, name, (uint32_t)strlen(name)),
        .mode = mode,
        .client = (uint8_t)number_of(worker)};
    trace(worker, mode == WIRE_MODE_SHARED ? "reads with" : "writes with", worker->token);
    worker_pause(worker);
    worker_note(worker);
}

void worker_check(struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    if (worker->due_token != 0)
        sim_broken(sim, "a reader of client %u still waits for %s beside token %lu",
                   number_of(worker), name_of(worker), U(worker->due_token));
    bool is_lost = worker->stage == STAGE_HOLDING && !worker->bare && !worker_holds(worker);
    if (is_lost && worker->is_owed)
        sim_broken(sim, "client %u is not told that it has lost %s", number_of(worker),
                   name_of(worker));
    worker->is_owed = is_lost;
}

void worker_on_notice(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason) {
    struct client *client = context;
    struct worker *worker = user->context;
    if (client->program->is_child) return;
    if (worker->stage != STAGE_HOLDING || worker->hold != hold)
        sim_broken(client->sim, "client %u gets notice %u for token %lu after the end of its grant",
                   client->number, reason, U(token));
    if (reason == WIRE_WANTED) return;
    trace(worker, "lost, status", reason);
    if (lease_left_ns(worker) > 0 && !client->workload->forced[worker->lock] &&
        !(reason == WIRE_UNKNOWN && worker->has_upgraded))
        sim_broken(client->sim, "client %u loses %s without a cause (%u)", client->number,
                   name_of(worker), reason);
    program_count(worker->program, SIM_HOLD_NOTICE);
    worker_end_hold(worker);
}

// ---------------------------------------------------------------- releasing

struct engine_release_options worker_grant(const struct worker *worker) {
    return (struct engine_release_options){WIRE_SPACE_LOCK, (uint32_t)strlen(name_of(worker)),
                                           name_of(worker), worker->token, worker->lease_id};
}

// After a refusal the lease still has the lock, so it must end. That never happens to a grant.
static void on_released(void *context, const struct engine_result *result) {
    struct errand *errand = context;
    struct program *program = errand->program;
    struct client *client = program->client;
    if (program->is_child) return;
    (void)errand_end(errand);
    program->releases--;
    if (result->status == WIRE_OK && errand->must_fail)
        sim_broken(client->sim, "client %u releases a grant that it has lost", client->number);
    if (result->status == WIRE_OK && errand->fence.token != 0) program->ended = errand->fence;
    if (result->status == WIRE_OK || result->status == WIRE_NOT_HOLDER ||
        result->status == WIRE_UNKNOWN || !errand->is_bare)
        return;
    struct lease *lease = client_lease(client, errand->fence.lease);
    if (lease != NULL) client_give_up_lease(lease);
}

bool worker_release_kept(const struct worker *worker) {
    return !worker->bare && engine_hold_release_kept(worker_engine(worker), worker_clock(worker),
                                                     worker->hold, &(bool){false});
}

static bool start_release(struct worker *worker, struct fence fence, bool holds) {
    const struct engine_release_options grant = worker_grant(worker);
    struct engine *engine = worker_engine(worker);
    struct errand *errand = errand_begin(worker);
    uint64_t now_ns = worker_clock(worker);
    errand->fence = fence;
    errand->is_bare = worker->bare;
    errand->must_fail = !worker->bare && !holds;
    errand_leave(worker);
    bool started = errand_started(
        errand, worker->bare
                    ? engine_release(engine, now_ns, &grant, on_released, errand)
                    : engine_hold_release(engine, now_ns, worker->hold, on_released, errand));
    worker->program->releases += started;
    return started;
}

static void abandon(struct worker *worker) {
    program_count(worker->program, worker->upgrades ? SIM_HOLD_LEFT_UPGRADE : SIM_HOLD_ABANDONED);
    (void)engine_give_up_claim(worker_engine(worker), worker_clock(worker), worker->awaited);
}

void worker_release(struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    struct engine *engine = worker_engine(worker);
    if (worker->upgrades) program_count(worker->program, SIM_HOLD_RELEASED_UPGRADE);
    bool holds = worker_holds(worker), succeeds = holds;
    const struct fence fence = {holds && worker->mode == WIRE_MODE_EXCLUSIVE ? worker->token : 0,
                                worker->lease_id,
                                worker->hold,
                                engine_counter(engine, ENGINE_COUNT_KEPT_EVICTED),
                                worker->lock,
                                worker->record};
    uint64_t way = sim_draw(sim, 3);
    trace(worker, "releases in way", way);
    if (way == 0 && worker_release_kept(worker)) {
        succeeds = true;
        if (fence.token != 0) worker->program->ended = fence;
    } else if ((way == 1 && !worker->bare) || !start_release(worker, fence, holds)) {
        if (worker->bare) { // the engine is at a limit
            worker->next_ns = sim->now_ns + SIM_MS;
            return;
        }
        succeeds =
            engine_hold_release(engine, worker_clock(worker), worker->hold, NULL, NULL) == WIRE_OK;
    }
    if (succeeds != holds)
        sim_broken(sim, "client %u %s %s, but its release %s", number_of(worker),
                   holds ? "holds" : "has lost", name_of(worker), succeeds ? "succeeds" : "fails");
    worker_end_hold(worker);
}

static void release_again(const struct worker *worker) {
    struct engine *engine = worker_engine(worker);
    uint64_t now_ns = worker_clock(worker);
    program_count(worker->program, SIM_HOLD_SECOND_RELEASE);
    if (engine_hold_release_kept(engine, now_ns, worker->ended_hold, &(bool){false}) ||
        engine_hold_release(engine, now_ns, worker->ended_hold, NULL, NULL) != WIRE_NOT_HOLDER)
        sim_broken(worker_sim(worker), "client %u releases a grant twice", number_of(worker));
}

// ---------------------------------------------------------------- acquiring

static bool waits_behind(const struct worker *first, const struct worker *other) {
    return other != first && other->stage == STAGE_ACQUIRING && other->lock == first->lock &&
           other->lease_id == first->lease_id;
}

// A bare token does not hear of a waiting writer, so no reader joins it.
static bool can_join(const struct worker *first, const struct worker *other) {
    return other->mode == WIRE_MODE_SHARED && !first->bare;
}

static void expect_readers(const struct worker *first) {
    struct worker *begin = first->program->workers, *end = begin + first->program->worker_count;
    for (struct worker *reader = begin; reader < end; reader++) {
        bool is_next = waits_behind(first, reader);
        for (const struct worker *ahead = begin; ahead < end; ahead++)
            if (waits_behind(first, ahead) && ahead->order <= reader->order)
                is_next &= can_join(first, ahead);
        if (!is_next) continue;
        reader->due_token = first->token;
        program_count(first->program, SIM_HOLD_READERS_TOGETHER);
    }
}

static void begin_hold(struct worker *worker, const struct engine_result *result) {
    enum sim_hold_count token = result->index == 0 ? SIM_HOLD_KEPT_TOKEN : SIM_HOLD_TOKEN;
    enum sim_hold_count grant = worker->keeps ? SIM_HOLD_KEPT_GRANT : SIM_HOLD_GRANT;
    worker->token = result->token;
    worker->hold = result->hold;
    worker->has_upgraded = worker->is_owed = false;
    program_count(worker->program, worker->bare ? token : grant);
    if (result->index == 0) program_count(worker->program, SIM_HOLD_WITHOUT_PACKET);
    begin_record(worker, worker->mode, 0);
    if (worker->stage != STAGE_HOLDING) return;
    if (worker->mode == WIRE_MODE_SHARED) {
        if (result->index != 0) expect_readers(worker);
        worker->has_worked = fenced_use_cache(worker);
        cached_check(worker);
    }
    if (sim_draw(worker_sim(worker), 8) == 0) worker_release(worker);
}

static void take_result(struct worker *worker, const struct engine_result *result) {
    struct client *client = worker->program->client;
    if (worker->due_token != 0 && (result->status != WIRE_OK || result->token != worker->due_token))
        sim_broken(client->sim, "a reader of client %u does not get %s beside token %lu",
                   client->number, name_of(worker), U(worker->due_token));
    worker->due_token = 0;
    if (result->status == WIRE_OK || result->status == WIRE_WOULD_BLOCK ||
        result->status == WIRE_WAIT_TIMEOUT)
        client->completed_from_ns = max_u64(client->completed_from_ns, worker->begun_ns);
    if (result->status == WIRE_OK) {
        begin_hold(worker, result);
        return;
    }
    trace(worker, "not acquired, status", result->status);
    rest(worker);
}

static void on_acquired(void *errand, const struct engine_result *result) {
    struct worker *worker = errand_end(errand);
    if (worker != NULL) take_result(worker, result);
}

static void ignore_wanted_grant(void *context, const struct conclave_grant *grant) {}

// Bare tokens under one lease would not exclude each other: the second acquire re-enters.
static void choose(struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    enum style own = worker->program->style;
    enum style style = own == STYLE_MIXED ? (enum style)sim_draw(sim, STYLE_MIXED) : own;
    worker->bare = style == STYLE_LONG_WAY && (own == style || worker == worker->program->workers);
    worker->keeps = style == STYLE_KEPT_GRANTS;
    worker->listens = !worker->bare && sim_draw(sim, 4) == 0;
    worker->lock = SIM_TARGETS + (number_of(worker) + (sim_draw(sim, 4) == 0)) % SIM_FENCED;
    worker->mode = sim_draw(sim, 2) == 0 ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE;
    worker->lease_id = worker->lease->id;
    worker->order = ++worker->program->acquires;
    worker->begun_ns = sim->now_ns;
}

static void acquire(struct worker *worker) {
    static const uint64_t keeps_ns[] = {30 * SIM_MS, 500 * SIM_MS, UINT64_MAX};
    struct sim *sim = worker_sim(worker);
    struct engine *engine = worker_engine(worker);
    choose(worker);
    const struct engine_user user = {NULL, worker->listens ? ignore_wanted_grant : NULL, worker};
    uint64_t keep_ns = worker->keeps ? keeps_ns[sim_draw(sim, 3)] : 0;
    const struct engine_acquire_options want = {.mode = worker->mode,
                                                .name = name_of(worker),
                                                .name_length = (uint32_t)strlen(name_of(worker)),
                                                .lease = worker->lease_id,
                                                .wait_ms = waits_ms[sim_draw(sim, WAITS)],
                                                .keep_ns = keep_ns,
                                                .user = worker->bare ? NULL : &user};
    struct engine_result reused = {0};
    trace(worker, "asks in mode", worker->mode);
    if (worker->keeps && sim_draw(sim, 2) == 0)
        reused.token = engine_reuse_kept(engine, worker_clock(worker), &want, &reused.hold);
    if (reused.token != 0) {
        take_result(worker, &reused);
        return;
    }
    struct errand *errand = errand_begin(worker);
    worker->stage = STAGE_ACQUIRING;
    worker_await(worker, sim_draw(sim, 2) == 0 ? SIM_MS : 50 * SIM_MS, 6);
    if (!errand_started(errand,
                        engine_acquire(engine, worker_clock(worker), &want, on_acquired, errand)))
        rest(worker);
}

// ---------------------------------------------------------------- converting

static struct engine_convert_options conversion(const struct worker *worker, uint8_t mode) {
    return (struct engine_convert_options){.hold = worker->hold, .mode = mode};
}

bool worker_convert_down(const struct worker *worker) {
    const struct engine_convert_options down = conversion(worker, WIRE_MODE_SHARED);
    return !worker->bare && engine_convert(worker_engine(worker), worker_clock(worker), &down, NULL,
                                           NULL) == WIRE_OK;
}

static void downgrade(struct worker *worker) {
    if (!worker_convert_down(worker)) return;
    program_count(worker->program,
                  fenced_is_written(worker) ? SIM_HOLD_EARLY_DOWNGRADE : SIM_HOLD_DOWNGRADE);
    end_record(worker);
    begin_record(worker, WIRE_MODE_SHARED, worker->record);
}

static void on_upgraded(void *errand, const struct engine_result *result) {
    struct worker *worker = errand_end(errand);
    if (worker == NULL) return;
    trace(worker, "upgrade, status", result->status);
    worker_pause(worker);
    if (result->status != WIRE_OK) return;
    if (result->token <= worker->token || result->hold != worker->hold)
        sim_broken(worker_sim(worker), "an upgrade has kept its token, or changed its grant");
    program_count(worker->program, SIM_HOLD_UPGRADE);
    end_record(worker);
    worker->token = result->token;
    begin_record(worker, WIRE_MODE_EXCLUSIVE, 0);
}

static void upgrade(struct worker *worker) {
    struct engine_convert_options up = conversion(worker, WIRE_MODE_EXCLUSIVE);
    struct errand *errand = errand_begin(worker);
    up.wait_ms = waits_ms[sim_draw(worker_sim(worker), WAITS)];
    trace(worker, "upgrades", worker->token);
    if (!errand_started(errand, engine_convert(worker_engine(worker), worker_clock(worker), &up,
                                               on_upgraded, errand)))
        return;
    worker->upgrades = worker->has_upgraded = true;
    worker_await(worker, 300 * SIM_US, 2);
}

// ---------------------------------------------------------------- its steps

static void stop_waiting(struct worker *worker) {
    bool releases = worker->upgrades && sim_draw(worker_sim(worker), 3) == 0;
    trace(worker, "stops waiting, and releases:", releases);
    worker->next_ns = UINT64_MAX;
    (releases ? worker_release : abandon)(worker);
}

static void work(struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    bool writes = worker->mode == WIRE_MODE_EXCLUSIVE, has_worked = worker->has_worked;
    if (worker->awaited != NULL && sim_draw(sim, 2) == 0)
        engine_give_up_task(errand_task(worker->awaited));
    errand_leave(worker);
    worker_pause(worker);
    worker->has_worked = true;
    if (!writes && !worker->has_upgraded) cached_check(worker);
    if (!has_worked && !writes && sim_draw(sim, 2) == 0)
        cached_load(worker);
    else if (!has_worked)
        (writes ? fenced_write : fenced_load)(worker);
    else if (!worker->bare && sim_draw(sim, 4) == 0)
        (writes ? downgrade : upgrade)(worker);
    else
        worker_release(worker);
}

void worker_act(struct worker *worker) {
    struct sim *sim = worker_sim(worker);
    if (worker->ended_hold != 0 && sim_draw(sim, 8) == 0) release_again(worker);
    if (worker->stage == STAGE_ACQUIRING || worker->upgrades) {
        stop_waiting(worker);
    } else if (worker->stage == STAGE_HOLDING) {
        work(worker);
    } else {
        if (sim_draw(sim, 4) == 0) fenced_write_late(worker);
        if (sim_draw(sim, 4) == 0) cached_write(worker);
        acquire(worker);
    }
}

void worker_stop(struct worker *worker) {
    if (worker->stage == STAGE_ACQUIRING) abandon(worker);
    if (worker->stage == STAGE_HOLDING) worker_release(worker);
}
