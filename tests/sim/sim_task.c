// One task of a client: it takes a lock, a permit, a leadership or several locks together, holds
// them for a while, and releases them. See sim_client.c. Most acquires yield a grant, and the
// others a bare token, as with conclave_call().
//
// Some clients are hasty: they do not wait for the answer to a release, for the end of a
// wait that they gave up, or for the end of a lease, but request the same again at once. A client
// that does not know whether it got the lock asks again, ends its lease, or keeps the lease and
// leaves the lock to the engine. conclave.h allows all of this.
#include <stdlib.h>
#include <string.h>

#include "sim_client.h"
#include "sim_security.h"

static const struct target targets[SIM_ALL_TARGETS] = {
    {"lock/0", WIRE_SPACE_LOCK, 0},      {"lock/1", WIRE_SPACE_LOCK, 0},
    {"lock/2", WIRE_SPACE_LOCK, 0},      {"lock/3", WIRE_SPACE_LOCK, 0},
    {"sema/0", WIRE_SPACE_LOCK, 2},      {"sema/1", WIRE_SPACE_LOCK, 3},
    {"elect/0", WIRE_SPACE_ELECTION, 0}, {"elect/1", WIRE_SPACE_ELECTION, 0},
    {"lock/f0", WIRE_SPACE_LOCK, 0},     {"lock/f1", WIRE_SPACE_LOCK, 0},
};
#define FIRST_SEMAPHORE SIM_NAMES
#define FIRST_ELECTION  (SIM_NAMES + 2u)

const struct target *client_target(uint32_t number) {
    return &targets[number];
}

uint32_t sim_workload_name(uint32_t number, char name[16]) {
    uint32_t length = (uint32_t)strlen(targets[number].name);
    memcpy(name, targets[number].name, length + 1);
    return length;
}

uint8_t sim_workload_space(uint32_t number) {
    return targets[number].space;
}

struct call *task_begin_call(struct task *task) {
    struct call *call = &task->calls[++task->call_number % CLIENT_CALLS];
    *call = (struct call){.task = task, .number = task->call_number, .name = task->name};
    task->begun_ns = task->client->sim->now_ns;
    return call;
}

struct task *client_holds(struct client *client, uint32_t target) {
    for (uint32_t i = 0; i < client->task_count; i++) {
        struct task *task = &client->tasks[i];
        if (task->stage != STAGE_HOLDING) continue;
        if (task->name == target) return task;
        for (uint32_t k = 0; k < task->more_count; k++)
            if (task->more[k] == target) return task;
    }
    return NULL;
}

uint64_t task_token(const struct task *task, uint32_t target) {
    struct client *client = task->client;
    uint64_t now_ns = client_clock(client);
    if (task->bare)
        return engine_lease_remaining_ns(client->engine, now_ns, task->lease->id) ? task->token : 0;
    uint32_t index = 0;
    for (uint32_t i = 0; i < task->more_count; i++)
        if (task->more[i] == target) index = i + 1;
    return engine_hold_token(client->engine, now_ns, task->hold, index);
}

bool call_is_open(const struct call *call, enum stage stage) {
    return call->number == call->task->call_number && call->task->stage == stage;
}

void task_rest(struct task *task, uint64_t rest_ns) {
    struct sim *sim = task->client->sim;
    if (sim->busy) rest_ns /= 100;
    task->next_ns = sim->now_ns + sim_draw(sim, rest_ns);
}

static void finished(struct task *task, enum stage stage, uint64_t rest_ns) {
    task->stage = stage;
    task_rest(task, rest_ns);
    if (task->begun_ns > task->client->completed_from_ns)
        task->client->completed_from_ns = task->begun_ns;
}

// ---------------------------------------------------------------- what the engine calls back

static void remember(struct client *client, const struct task *task, uint32_t target) {
    uint32_t at = client->old_count++ % CLIENT_OLD;
    client->old[at].token = task->token;
    client->old[at].lease = task->lease->id;
    client->old[at].name = target;
}

// A leader that can be preempted outlasts several channels. Its rivals don't wait that long.
static uint64_t longest_hold_ns(const struct task *task) {
    const struct sim_workload *workload = task->client->workload;
    bool lasts = sim_channels_age_fast(workload->sim) && workload->healed_ns == 0 &&
                 targets[task->name].space == WIRE_SPACE_ELECTION &&
                 task->mode == WIRE_POLICY_PREEMPT;
    return (lasts ? 1500 : 300) * SIM_MS;
}

void task_on_granted(struct task *task, const struct engine_result *result) {
    struct client *client = task->client;
    struct sim *sim = client->sim;
    const char *name = targets[task->name].name;
    uint64_t token = result->token;
    if (task->bare != (result->hold == 0))
        sim_broken(sim, "client %u has not got the kind of hold that it asked for", client->number);
    kept_check_grant(task, token);
    if (task->name < SIM_NAMES) task->lease->granted[task->name] = token;
    task->converts = false;
    sim->stats.grants++;
    task->token = token;
    task->hold = result->hold;
    task->doubled = false;
    finished(task, STAGE_HOLDING, longest_hold_ns(task));
    remember(client, task, task->name);
    for (uint32_t i = 0; i < task->more_count; i++) remember(client, task, task->more[i]);
    sim_trace(sim, "client %u holds %s with token %lu", client->number, name, (unsigned long)token);
    uint64_t held = task_token(task, task->name);
    if (held != 0 && held != token) // 0: the grant came too late to be used
        sim_broken(sim, "client %u was told token %lu but holds %lu", client->number,
                   (unsigned long)token, (unsigned long)held);
}

// A release that is denied leaves the grant with the lease, so the lease must end. sim_access_rules.c
// checks the denial.
static void end_lease_if_denied(void *client, const struct engine_result *result) {
    struct lease *lease = client_lease(client, result->lease);
    if (result->status == WIRE_DENIED && lease != NULL) client_give_up_lease(lease);
}

// Requests the same as last time, without a delay.
static void ask_again(struct task *task) {
    task->stage = STAGE_FREE;
    task->again = true;
    task->next_ns = task->client->sim->now_ns;
}

static void on_unknown(struct task *task) {
    struct sim *sim = task->client->sim;
    sim->stats.unknown++;
    sim_trace(sim, "client %u does not know whether it got %s", task->client->number,
              targets[task->name].name);
    switch (sim_draw(sim, 4)) {
    case 0:
        client_give_up_lease(task->lease);
        return;
    case 1:
        ask_again(task);
        return;
    default: // a later request for the name would bring a hidden grant to light
        task->lease->shunned = &targets[task->name];
        task->stage = STAGE_FREE;
        task_rest(task, 50 * SIM_MS);
    }
}

static void on_acquired(void *context, const struct engine_result *result) {
    const struct call *call = context;
    struct task *task = call->task;
    struct sim *sim = task->client->sim;
    if (!call_is_open(call, STAGE_ACQUIRING)) return; // its lease is gone
    switch (result->status) {
    case WIRE_OK:
        task_on_granted(task, result);
        return;
    case WIRE_WOULD_BLOCK:
    case WIRE_WAIT_TIMEOUT:
        sim->stats.refused++;
        sim_trace(sim, "client %u does not get %s", task->client->number, targets[task->name].name);
        finished(task, STAGE_FREE, 50 * SIM_MS);
        return;
    case WIRE_UNKNOWN:
        on_unknown(task);
        return;
    default:
        finished(task, STAGE_FREE, 50 * SIM_MS);
        return;
    }
}

static void given_back(struct task *task) {
    finished(task, STAGE_FREE, 50 * SIM_MS);
}

static bool is_contested(const struct task *task) {
    bool contested = belief_is_contested(task->client, task->name);
    for (uint32_t i = 0; i < task->more_count; i++)
        contested |= belief_is_contested(task->client, task->more[i]);
    return contested;
}

static void on_released(void *context, const struct engine_result *result) {
    const struct call *call = context;
    struct task *task = call->task;
    struct client *client = task->client;
    struct sim *sim = client->sim;
    end_lease_if_denied(client, result);
    if (!call_is_open(call, STAGE_RELEASING)) return;
    if (result->status == WIRE_OK) {
        sim->stats.releases++;
        sim_trace(sim, "client %u has given token %lu back", client->number,
                  (unsigned long)task->token);
        given_back(task);
        return;
    }
    if (result->status == WIRE_UNKNOWN || result->status == ENGINE_TIMEOUT ||
        result->status == WIRE_DENIED) {
        sim->stats.unknown++;
        client_give_up_lease(task->lease);
        return;
    }
    // The lease was alive when the release was sent. So the grant must have existed, unless the
    // lease expired on the way, a second release was faster, somebody took the lock, or the cluster
    // was restored.
    sim_trace(sim, "client %u: release of token %lu answered %u", client->number,
              (unsigned long)task->token, result->status);
    bool alive =
        engine_lease_remaining_ns(client->engine, client_clock(client), task->lease->id) > 0;
    if (alive && task->lease->id > sim->restored.number && !task->doubled &&
        !client_in_doubt(client) && !is_contested(task))
        sim_broken(sim, "client %u: an acknowledged grant (token %lu) was gone: status %u",
                   client->number, (unsigned long)task->token, result->status);
    given_back(task);
}

// Taken by an operator, or by a candidate with a higher priority.
void task_on_taken(void *context, uint8_t space, const char *name, uint32_t length, uint64_t token,
                   enum wire_status_code reason) {
    struct client *client = context;
    struct sim *sim = client->sim;
    sim_trace(sim, "client %u: token %lu is taken away (%u)", client->number, (unsigned long)token,
              reason);
    for (uint32_t i = 0; i < SIM_TARGETS; i++) {
        if (targets[i].space != space || strlen(targets[i].name) != length ||
            memcmp(targets[i].name, name, length) != 0)
            continue;
        if (!belief_is_contested(client, i))
            sim_broken(sim, "client %u is told that %s was taken from it (%u), which nobody did",
                       client->number, targets[i].name, reason);
        for (struct task *task = client->tasks; task < client->tasks + client->task_count; task++)
            if (task->stage == STAGE_HOLDING && task->bare && task->name == i &&
                task->token == token)
                given_back(task);
    }
}

// A lost grant of several locks may still have some of them, until it is released.
void task_on_notice(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                    enum wire_status_code reason) {
    struct client *client = context;
    struct task *task = user->context;
    if (reason == WIRE_WANTED || task->stage != STAGE_HOLDING || task->hold != hold) return;
    uint64_t now_ns = client_clock(client);
    sim_trace(client->sim, "client %u loses token %lu (%u)", client->number, (unsigned long)token,
              reason);
    if (engine_lease_remaining_ns(client->engine, now_ns, task->lease->id) > 0 &&
        !is_contested(task) && !(reason == WIRE_UNKNOWN && task->has_upgraded))
        sim_broken(client->sim, "client %u loses %s without a cause (%u)", client->number,
                   targets[task->name].name, reason);
    (void)engine_hold_release(client->engine, now_ns, hold, NULL, NULL);
    given_back(task);
}

// ---------------------------------------------------------------- what it asks for

bool client_uses(const struct client *client, uint32_t name) {
    if (client->program != NULL) return program_uses(client->program, name);
    for (uint32_t i = 0; i < client->task_count; i++) {
        const struct task *task = &client->tasks[i];
        if (task->stage < STAGE_ACQUIRING) continue;
        if (task->name == name) return true;
        for (uint32_t k = 0; k < task->more_count; k++)
            if (task->more[k] == name) return true;
    }
    return false;
}

static bool may_ask_for(const struct task *task, uint32_t name) {
    return !client_uses(task->client, name) && task->lease->shunned != &targets[name];
}

// With acquire flags, the tasks of one lease can want the same lock, because the engine lets them
// take turns.
static bool may_take_turns(const struct task *task) {
    const struct client *client = task->client;
    for (const struct task *other = client->tasks; other < client->tasks + client->task_count;
         other++) {
        if (other->stage < STAGE_ACQUIRING) continue;
        if (other->more_count > 0 ||
            (other->name == task->name && (!other->has_flags || other->lease != task->lease)))
            return false;
    }
    return task->has_flags && task->lease->shunned != &targets[task->name];
}

// How the task wants to use the name. Some tasks use it in another way than the other clients, and
// are refused.
static void choose(struct task *task) {
    struct sim *sim = task->client->sim;
    task->name = (uint32_t)sim_draw(sim, SIM_NAMES);
    task->mode = sim_strikes(sim, SIM_SHARE) ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE;
    task->permits = 0;
    if (sim_strikes(sim, SIM_PERMIT)) {
        task->name = FIRST_SEMAPHORE + (uint32_t)sim_draw(sim, 2);
        task->mode = WIRE_MODE_PERMIT;
        task->permits = targets[task->name].permits;
        if (sim_strikes(sim, SIM_MISCHIEF) && sim_draw(sim, 4) == 0) task->permits++;
    } else if (sim_strikes(sim, SIM_CAMPAIGN)) {
        task->name = FIRST_ELECTION + (uint32_t)sim_draw(sim, 2);
        task->mode = task->client->workload->policies[task->name];
    }
}

static struct engine_acquire_options draw_acquire_options(const struct task *task) {
    struct sim *sim = task->client->sim;
    static const uint64_t waits_ms[] = {0, 0, 100, 1000, 5000, WIRE_WAIT_FOREVER};
    const struct target *target = &targets[task->name];
    struct engine_acquire_options want = {.space = target->space,
                                          .mode = task->mode,
                                          .permits = task->permits,
                                          .name = target->name,
                                          .name_length = (uint32_t)strlen(target->name),
                                          .lease = task->lease->id,
                                          .wait_ms = waits_ms[sim_draw(sim, 6)]};
    if (target->space == WIRE_SPACE_ELECTION) {
        want.priority = (uint32_t)sim_draw(sim, 4);
        want.value = targets[task->client->number % SIM_TARGETS].name;
        want.value_length = (uint16_t)strlen(want.value);
    }
    return want;
}

static uint16_t take_several(struct task *task, const struct engine_acquire_options *want,
                             struct call *call) {
    struct client *client = task->client;
    uint8_t wanted[CLIENT_AT_ONCE * 16];
    uint32_t length = 0;
    task->mode = WIRE_MODE_EXCLUSIVE;
    for (uint32_t i = 0; i < CLIENT_AT_ONCE; i++) {
        uint32_t name = i == 0 ? task->name : (task->name + i) % SIM_NAMES;
        if (i > 0 && (!may_ask_for(task, name) || sim_draw(client->sim, 4) == 0)) continue;
        struct wire_wanted one = {.name_length = (uint8_t)strlen(targets[name].name)};
        memcpy(&wanted[length], &one, sizeof one);
        memcpy(&wanted[length + sizeof one], targets[name].name, one.name_length);
        length += (uint32_t)sizeof one + one.name_length;
        if (i > 0) task->more[task->more_count++] = name;
    }
    return engine_acquire_all(client->engine, client_clock(client), wanted, length, task->lease->id,
                              want->wait_ms, want->user, on_acquired, call);
}

static bool reuse_kept(struct task *task, const struct engine_acquire_options *want) {
    struct client *client = task->client;
    struct engine_result kept = {0};
    kept.token = engine_reuse_kept(client->engine, client_clock(client), want, &kept.hold);
    if (kept.token == 0) return false;
    task->again = false;
    task->cancel_ns = 0;
    task_on_granted(task, &kept);
    return true;
}

void task_take(struct task *task) {
    struct client *client = task->client;
    struct sim *sim = client->sim;
    if (!task->again) choose(task);
    task->more_count = 0;
    task->has_upgraded = false;
    task->has_flags = task->name < SIM_NAMES && sim_strikes(sim, SIM_KEEP);
    client->has_sent_flags |= task->has_flags;
    if (!may_ask_for(task, task->name) && !may_take_turns(task)) {
        task->again &= task->lease->shunned != &targets[task->name];
        task_rest(task, 20 * SIM_MS);
        return;
    }
    struct engine_acquire_options want = draw_acquire_options(task);
    struct engine_user user = {.context = task};
    if (task->has_flags) kept_draw_flags(task, &want, &user);
    struct call *call = task_begin_call(task);
    sim->stats.requests++;
    sim_trace(sim, "client %u asks for %s (%u), for %ld ms", client->number, want.name, want.mode,
              (long)want.wait_ms);
    bool several =
        task->name < SIM_NAMES && !task->again && !task->has_flags && sim_strikes(sim, SIM_SEVERAL);
    task->bare = !several && !task->has_flags && sim_draw(sim, 3) == 0;
    want.user = task->bare ? NULL : &user;
    if (task->has_flags && sim_draw(sim, 2) == 0 && reuse_kept(task, &want)) return;
    // A client that wants several locks has no place in a queue, and may wait as long as others
    // want one of them. The same holds for a candidate, as long as there are stronger ones.
    bool ranked = want.space == WIRE_SPACE_ELECTION && want.mode != WIRE_POLICY_FIFO;
    if ((several || ranked) && want.wait_ms > 1000) want.wait_ms = 100;
    uint16_t status =
        several ? take_several(task, &want, call)
                : engine_acquire(client->engine, client_clock(client), &want, on_acquired, call);
    // An earlier wait may still be open here, or the engine may be full.
    task->stage = status == WIRE_OK ? STAGE_ACQUIRING : STAGE_FREE;
    if (status != WIRE_OK) task_rest(task, 50 * SIM_MS);
    if (status == WIRE_OK) task->again = false;
    bool cancels = want.wait_ms != 0 && sim_strikes(sim, SIM_CANCEL);
    task->cancel_ns = cancels ? sim->now_ns + sim_draw(sim, 100 * SIM_MS) : 0;
}

// The release has been sent, and that is enough.
static void not_awaited(struct task *task) {
    if (task->name < SIM_NAMES) // perhaps a different use than before
        task->mode =
            sim_strikes(task->client->sim, SIM_SHARE) ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE;
    ask_again(task);
}

static uint16_t release_token(const struct task *task, engine_done_fn done, struct call *call) {
    struct client *client = task->client;
    const char *name = targets[task->name].name;
    struct engine_release_options grant = {.space = targets[task->name].space,
                                           .name = name,
                                           .name_length = (uint32_t)strlen(name),
                                           .token = task->token};
    // Several holders that share may have got it in one entry, with one token. They may even be two
    // leases of one client.
    if (task->mode == WIRE_MODE_SHARED || done == NULL) grant.lease = task->lease->id;
    return engine_release(client->engine, client_clock(client), &grant, done, call);
}

void task_give(struct task *task) {
    struct client *client = task->client;
    struct sim *sim = client->sim;
    uint64_t now_ns = client_clock(client);
    if (task->has_upgraded) { // without an answer, that may have changed its token, or ended it
        uint64_t token = task_token(task, task->name);
        if (token == 0) { // the next tick brings the notice
            task_rest(task, SIM_MS);
            return;
        }
        task->lease->granted[task->name] = token;
    }
    task->stage = STAGE_RELEASING;
    struct call *call = task_begin_call(task);
    if (task->has_flags && sim_draw(sim, 2) &&
        engine_hold_release_kept(client->engine, now_ns, task->hold, &(bool){false})) {
        given_back(task);
        return;
    }
    uint16_t status =
        task->bare ? release_token(task, on_released, call)
                   : engine_hold_release(client->engine, now_ns, task->hold, on_released, call);
    if (status != WIRE_OK) {
        task->stage = STAGE_HOLDING;
        task_rest(task, 50 * SIM_MS);
    } else if (!task->has_flags && sim_strikes(sim, SIM_MISCHIEF)) {
        task->doubled = release_token(task, NULL, NULL) == WIRE_OK;
        sim->stats.mischief += task->doubled;
    }
    if (task->stage == STAGE_RELEASING && sim_strikes(sim, SIM_HASTY)) not_awaited(task);
}

void task_give_up(struct task *task) {
    struct client *client = task->client;
    const struct target *target = &targets[task->name];
    task->cancel_ns = 0;
    if (task->stage != STAGE_ACQUIRING) return;
    sim_trace(client->sim, "client %u no longer waits for %s", client->number, target->name);
    struct call *call = &task->calls[task->call_number % CLIENT_CALLS];
    if (!engine_give_up_claim(client->engine, client_clock(client), call)) return;
    if (task->more_count > 0 || !sim_strikes(client->sim, SIM_HASTY)) return;
    // The engine has yet to withdraw the acquire at the cluster.
    struct lease *other = &client->leases[sim_draw(client->sim, CLIENT_LEASES)];
    if (other->id != 0) task->lease = other;
    ask_again(task);
}

static uint32_t list_claims(const struct machine *machine, uint16_t op, uint32_t target,
                            struct wire_claim holders[SIM_HOLDERS_MAX]) {
    struct {
        struct wire_request request;
        char name[16];
    } query = {.request = {.op = op, .mode = targets[target].space}};
    query.request.name_length = (uint8_t)sim_workload_name(target, query.name);
    struct machine_reply reply;
    uint32_t bytes = machine_query(machine, machine_time(machine), &query.request, &reply, holders);
    return bytes / (uint32_t)sizeof *holders;
}

uint32_t sim_holders(const struct machine *machine, uint32_t target,
                     struct wire_claim holders[SIM_HOLDERS_MAX]) {
    return list_claims(machine, WIRE_OP_HOLDERS, target, holders);
}

bool sim_has_waiters(const struct machine *machine, uint32_t target) {
    struct wire_claim waiters[SIM_HOLDERS_MAX];
    return list_claims(machine, WIRE_OP_QUEUE, target, waiters) > 0;
}

bool sim_token_holds(const struct machine *machine, uint32_t target, uint64_t token) {
    struct wire_claim holders[SIM_HOLDERS_MAX];
    for (uint32_t i = 0, count = sim_holders(machine, target, holders); i < count; i++)
        if (holders[i].token == token) return true;
    return false;
}
