// Clients of a simulated cluster. Each has a machine with its own clock and runs the real client
// engine (client/engine/engine.h). It uses locks as programs do: takes leases, tries or waits for
// several locks at once, holds them for a while and releases them; some clients crash while they
// hold. It also does what programs should not do: releases what it no longer holds, renews expired
// leases, closes a lease while it holds. Many clients share locks, campaign, cancel, write keys and
// watch as well (sim_faults.h). Checked during the run:
//   - no two clients believe at the same moment that they alone hold the same lock, and tokens rise
//     from one holder to the next (sim_belief.c);
//   - a grant still exists when it is released under a lease that is alive;
//   - after healing, no lease holds a lock for long that its client does not know of;
//   - at the end, the cluster agrees with what each client believes.
// Everything else is checked in the history (recorder.h, check.h).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim_client.h"
#include "sim_security.h"
#include "wire.h"

uint64_t client_clock(struct client *client) {
    return sim_clock(client->sim, &client->machine);
}

// If healing ends a suspension early, the clock still stands at its last reading.
uint64_t client_when(const struct client *client, uint64_t clock_ns) {
    return clock_ns <= client->machine.clock_last_ns ? 0 : sim_when(&client->machine, clock_ns);
}

struct key_task *client_key_task(const struct client *client, size_t number) {
    return (void *)(client->key_tasks + number * engine_task_bytes());
}

// Does this client's belief count? Not if its clock, or a node's clock, has broken the limits that
// leases rely on (docs/reference/semantics.md). Until the leases of that time have certainly ended,
// only tokens count.
bool client_in_doubt(const struct client *client) {
    return client->sim->now_ns < client->doubt_ns ||
           client->sim->now_ns < client->sim->faults.doubt_ns;
}

bool client_is_covered(const struct client *client) {
    return client->is_busy && client->sim->now_ns < client->suspended_ns;
}

// ---------------------------------------------------------------- leases

static void lease_is_gone(struct lease *lease) {
    struct client *client = lease->client;
    lease->id = 0;
    lease->next_ns = client->sim->now_ns + sim_draw(client->sim, 50 * SIM_MS);
    for (uint32_t i = 0; i < client->task_count; i++)
        if (client->tasks[i].lease == lease) client->tasks[i].stage = STAGE_NO_LEASE;
}

static void on_lost(void *context, uint64_t id, enum conclave_status reason) {
    struct lease *lease = context;
    struct client *client = lease->client;
    client->sim->stats.lost_leases++;
    sim_trace(client->sim, "client %u loses lease %lu (%u)", client->number, (unsigned long)id,
              reason);
    if (lease->id != id) return;
    lease_is_gone(lease);
    lease->lost = id;
}

static void on_leased(void *context, const struct engine_result *result) {
    struct lease *lease = context;
    struct sim *sim = lease->client->sim;
    lease->leasing = false;
    if (result->status != WIRE_OK) {
        lease->next_ns = sim->now_ns + sim_draw(sim, 100 * SIM_MS);
        return;
    }
    lease->id = result->lease;
    lease->shunned = NULL;
    for (uint32_t i = 0; i < lease->client->task_count; i++) {
        struct task *task = &lease->client->tasks[i];
        if (task->lease != lease) continue;
        task->stage = STAGE_FREE;
        if (!task->again) task_rest(task, 10 * SIM_MS);
    }
}

void client_give_up_lease(struct lease *lease) {
    struct client *client = lease->client;
    if (lease->id == 0) return;
    // At one of its limits the engine starts nothing new, but still renews the lease.
    uint64_t now_ns = client_clock(client);
    if (engine_lease_close(client->engine, now_ns, lease->id, NULL, NULL) != WIRE_OK)
        (void)engine_lease_forget(client->engine, now_ns, lease->id);
    bool at_once = sim_strikes(client->sim, SIM_HASTY);
    for (uint32_t i = 0; i < client->task_count && at_once; i++) {
        struct task *task = &client->tasks[i];
        if (task->lease == lease && task->stage >= STAGE_ACQUIRING) task->again = true;
    }
    lease_is_gone(lease);
    if (at_once) lease->next_ns = client->sim->now_ns;
}

struct lease *client_lease(struct client *client, uint64_t id) {
    for (uint32_t i = 0; i < CLIENT_LEASES; i++)
        if (client->leases[i].id == id && id != 0) return &client->leases[i];
    return NULL;
}

void client_take_lease(struct lease *lease, uint64_t id) {
    struct client *client = lease->client;
    struct engine_lease_options keep = {.lease = id,
                                        .ttl_ms =
                                            200 + sim_draw(client->sim, CLIENT_TTL_MAX_MS - 200),
                                        .lost = on_lost,
                                        .lost_context = lease};
    if (sim_strikes(client->sim, SIM_LOCK_DELAY)) keep.delay_ms = sim_draw(client->sim, 300);
    // A lost lease keeps its slot in the engine until it is closed or forgotten.
    if (lease->lost != 0)
        (void)engine_lease_forget(client->engine, client_clock(client), lease->lost);
    lease->lost = 0;
    lease->leasing =
        engine_lease_keep(client->engine, client_clock(client), &keep, on_leased, lease) == WIRE_OK;
    if (!lease->leasing) lease->next_ns = client->sim->now_ns + sim_draw(client->sim, 50 * SIM_MS);
}

// ---------------------------------------------------------------- what a client does

// Hasty clients (SIM_HASTY) give up while retries and answers are still on their way, so results
// are unknown.
static uint64_t timeout_ns(struct sim *sim) {
    return sim_strikes(sim, SIM_HASTY) ? 10 * SIM_MS + sim_draw(sim, 300 * SIM_MS) : 2000 * SIM_MS;
}

struct engine_options client_draw_options(struct sim *sim) {
    struct engine_options options = {.allocate = heap_allocate, .release = heap_release};
    options.seed = sim_draw(sim, UINT32_MAX);
    options.nonce = sim_draw(sim, UINT64_MAX - 1) + 1;
    sim_tell_endpoints(sim, &options);
    return options;
}

static void take_reset(void *context, uint64_t from) {
    const struct engine_owner *owner = context;
    notices_note_reset(owner->client, from);
    engine_take(owner->engine, client_clock(owner->client),
                &(struct engine_datagram){from, .opened = true});
}

struct engine *client_open_engine(struct client *client, const struct engine_options *options,
                                  const struct port *port, struct engine_owner *owner) {
    size_t bytes = ROUND_UP(engine_bytes(options), 64);
    void *memory = memset(aligned_alloc(64, bytes), 0, bytes);
    *owner = (struct engine_owner){client, engine_create(memory, options, client_clock(client))};
    sim_net_tell_resets(client->sim->net, port->endpoint, take_reset, owner);
    return owner->engine;
}

static void begin_incarnation(struct client *client) {
    struct sim *sim = client->sim;
    client->endpoint =
        wire_endpoint_encode(0x0a000100u + client->number, (uint16_t)(1000 + client->number));
    client->port = sim_net_port(sim->net, client->endpoint, SIM_ACTOR_CLIENTS + client->number - 1);
    sim_net_forget(sim->net, client->endpoint);
    if (sim_strikes(sim, SIM_NARROW)) sim_net_narrow(sim->net, client->endpoint);
    recorder_begin(&sim->recorder, (uint8_t)client->number);
    client->commits.writing = false;
    struct engine_options options = client_draw_options(sim);
    options.timeout_ns = timeout_ns(sim);
    options.operations = CLIENT_OPERATIONS;
    options.leases = 4;
    options.locks = CLIENT_LOCKS;
    options.watches = CLIENT_WATCHES;
    options.taken = task_on_taken;
    options.tell_user = task_on_notice;
    options.context = client;
    if (options.seed % 3 == 0) { // with so small a window, a few changes need several sessions
        options.window = 1 + (uint32_t)(options.seed % 2);
        options.more_sessions = 3;
    }
    if (client->program != NULL) program_begin(client, &options);
    client->engine_bytes = engine_bytes(&options);
    client->engine = client_open_engine(client, &options, client->port, &client->owner);
    client->task_count = client->program != NULL ? 0 : 1 + (uint32_t)sim_draw(sim, CLIENT_TASKS);
    memset(&client->ghost, 0, sizeof client->ghost);
    memset(client->key_calls, 0, sizeof client->key_calls);
    memset(client->abandoned, 0, sizeof client->abandoned);
    watch_forget(client);
    for (uint32_t i = 0; i < CLIENT_LEASES; i++)
        client->leases[i] = (struct lease){.client = client, .next_ns = sim->now_ns};
    for (uint32_t i = 0; i < client->task_count; i++) {
        struct task *task = &client->tasks[i];
        memset(task, 0, sizeof *task);
        task->client = client;
        task->lease = &client->leases[i / 2];
    }
}

void client_end_incarnation(struct client *client, uint64_t down_ns) {
    if (client->program != NULL) program_end(client->program);
    for (uint32_t i = 0; i < client->task_count; i++) client->tasks[i].stage = STAGE_NO_LEASE;
    belief_note(client);
    deputy_end(client);
    free(client->engine); // without closing: its leases expire
    client->engine = NULL;
    client->next_ns = client->sim->now_ns + sim_draw(client->sim, down_ns);
}

// Besides locks. Starts operations and does not wait for them.
static void do_more(struct client *client) {
    struct sim *sim = client->sim;
    if (sim_strikes(sim, SIM_MISCHIEF)) mischief_do(client);
    if (sim_strikes(sim, SIM_FORCE)) mischief_force(client);
    if (sim_strikes(sim, SIM_CAMPAIGN)) mischief_proclaim(client);
    if (sim_strikes(sim, SIM_KEYS)) keys_do(client);
    if (sim_strikes(sim, SIM_DECIDE)) keys_decide(client);
    if (sim_strikes(sim, SIM_TXN)) (sim_draw(sim, 3) == 0 ? commits_do : keys_transact)(client);
    if (sim_strikes(sim, SIM_WATCH)) watch_do(client);
}

static void act(struct client *client) {
    struct sim *sim = client->sim;
    mischief_renew_ghost(client);
    mischief_return_to_gateway(client);
    for (uint32_t i = 0; i < (client->task_count + 1) / 2; i++) {
        struct lease *lease = &client->leases[i];
        if (lease->id == 0 && !lease->leasing && sim->now_ns >= lease->next_ns)
            client_take_lease(lease, 0);
    }
    for (uint32_t i = 0; i < client->task_count; i++) {
        struct task *task = &client->tasks[i];
        if (task->cancel_ns != 0 && sim->now_ns >= task->cancel_ns) task_give_up(task);
        if (sim->now_ns < task->next_ns) continue;
        if (task->stage != STAGE_FREE && task->stage != STAGE_HOLDING) continue; // engine answers
        do_more(client);
        if (task->stage == STAGE_FREE)
            task_take(task);
        else if (task->stage == STAGE_HOLDING && !kept_converts(task))
            task_give(task);
    }
}

// ---------------------------------------------------------------- its round

void client_send(struct client *client, const struct engine_datagram *datagram) {
    struct sim *sim = client->sim;
    recorder_sent(&sim->recorder, (uint8_t)client->number, sim->now_ns, datagram->bytes);
    abandoned_check_frame(client, datagram->bytes);
    notices_note_sent(client, datagram->bytes);
    sim_net_send(sim->net, client->endpoint, datagram->endpoint, datagram->bytes, datagram->length);
}

static void step_client(struct client *client) {
    struct sim *sim = client->sim;
    uint8_t number = (uint8_t)client->number;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    if (client->engine == NULL) {
        if (sim->now_ns < client->next_ns) return;
        begin_incarnation(client);
    }
    if (sim->now_ns < client->suspended_ns) return;
    notices_check(client);
    if (client->new_credentials) engine_credentials_replaced(client->engine, client_clock(client));
    client->new_credentials = false;
    if (client->program != NULL) program_resume(client->program);
    for (uint32_t length;
         (length = sim_net_receive(sim->net, client->endpoint, &from, bytes, sizeof bytes)) > 0;) {
        recorder_received(&sim->recorder, number, sim->now_ns, bytes, length);
        if (client->deaf) kept_lose_wanted(bytes, length);
        uint64_t before = engine_counter(client->engine, ENGINE_COUNT_WANTED);
        engine_receive(client->engine, client_clock(client), from, bytes, length);
        notices_note_frame(client, from, bytes, length);
        uint64_t wanted = engine_counter(client->engine, ENGINE_COUNT_WANTED) - before;
        if (wanted > 0 && wire_check(bytes, length) == WIRE_VALID)
            kept_note_wanted(client, bytes, wanted);
    }
    engine_tick(client->engine, client_clock(client));
    belief_note(client); // record grants before they are released
    act(client);
    if (client->program != NULL) program_act(client->program);
    if (client->engine == NULL) return;
    belief_note(client);
    belief_check_hidden(client);
    struct engine_datagram datagram;
    while (engine_send(client->engine, client_clock(client), &datagram))
        client_send(client, &datagram);
    const char *broken = engine_check(client->engine);
    if (broken != NULL) sim_broken(sim, "in client %u, %s", client->number, broken);
}

// When the client acts again on its own: for the engine, a free or holding task, a new lease, or
// the lease that nobody renews.
static uint64_t client_wakes(const struct client *client) {
    if (client->engine == NULL) return client->next_ns;
    if (client->new_credentials || client_is_covered(client)) return client->suspended_ns;
    uint64_t wake_ns = client_when(client, engine_next_timeout(client->engine));
    uint64_t arrives_ns = sim_net_next(client->port), ghost_ns = mischief_wakes(client);
    if (arrives_ns < wake_ns) wake_ns = arrives_ns;
    if (ghost_ns < wake_ns) wake_ns = ghost_ns;
    if (client->program != NULL) wake_ns = min_u64(wake_ns, program_wakes(client->program));
    for (uint32_t i = 0; i < (client->task_count + 1) / 2; i++) {
        const struct lease *lease = &client->leases[i];
        if (lease->id == 0 && !lease->leasing && lease->next_ns < wake_ns) wake_ns = lease->next_ns;
    }
    for (uint32_t i = 0; i < client->task_count; i++) {
        const struct task *task = &client->tasks[i];
        bool acts = task->stage == STAGE_FREE || task->stage == STAGE_HOLDING;
        if (acts && task->next_ns < wake_ns) wake_ns = task->next_ns;
        bool waits = task->stage == STAGE_ACQUIRING && task->cancel_ns != 0;
        if (waits && task->cancel_ns < wake_ns) wake_ns = task->cancel_ns;
    }
    return wake_ns > client->suspended_ns ? wake_ns : client->suspended_ns;
}

static bool has_running_threads(const struct client *client) {
    return client->engine != NULL &&
           (client->is_busy || client->sim->now_ns >= client->suspended_ns);
}

uint64_t sim_workload_step(struct sim_workload *workload, uint32_t number) {
    struct client *client = &workload->clients[number];
    if (has_running_threads(client)) deputy_step(client);
    step_client(client);
    if (!has_running_threads(client)) return client_wakes(client);
    return min_u64(client_wakes(client), deputy_wakes(client));
}

uint32_t sim_workload_idle(struct sim_workload *workload, uint32_t number) {
    struct client *client = &workload->clients[number];
    struct engine_datagram datagram;
    uint32_t sent = 0;
    if (number >= workload->client_count || client->engine == NULL) return 0;
    if (workload->sim->now_ns < client->suspended_ns) return 0;
    engine_tick(client->engine, client_clock(client));
    while (engine_send(client->engine, client_clock(client), &datagram)) sent++;
    return sent;
}

uint32_t sim_workload_clients(const struct sim_workload *workload) {
    return workload->client_count;
}

static struct client *some_client(struct sim_workload *workload) {
    struct client *client = &workload->clients[sim_draw(workload->sim, workload->client_count)];
    return client->engine == NULL ? NULL : client;
}

bool sim_workload_kill(struct sim_workload *workload) {
    struct client *client = some_client(workload);
    if (client == NULL) return false;
    sim_trace(workload->sim, "client %u dies", client->number);
    client_end_incarnation(client, 500 * SIM_MS);
    sim_client_changed(workload->sim, client->number - 1);
    return true;
}

bool sim_workload_suspend(struct sim_workload *workload, uint64_t until_ns, bool clock_too) {
    struct client *client = some_client(workload);
    uint64_t now_ns = workload->sim->now_ns;
    if (client == NULL || client->suspended_ns > now_ns) return false;
    client->is_busy = !clock_too && sim_draw(workload->sim, 2) == 0;
    sim_trace(workload->sim, "client %u is %s%s", client->number,
              client->is_busy ? "busy" : "suspended", clock_too ? ", and its clock with it" : "");
    client->suspended_ns = until_ns;
    sim_client_changed(workload->sim, client->number - 1);
    if (!clock_too) return true;
    (void)client_clock(client);
    client->machine.clock_base_ns -= until_ns - now_ns; // it continues from where it stopped
    watch_stop_clock(client, until_ns);
    client->doubt_ns = until_ns + 2 * CLIENT_TTL_MAX_MS * SIM_MS;
    return true;
}

void sim_workload_resolve(struct sim_workload *workload, uint32_t machine) {
    for (uint32_t i = 0; i < workload->client_count; i++) {
        if (workload->clients[i].engine == NULL) continue;
        struct engine *deputy = workload->clients[i].deputy.engine;
        sim_tell_address(workload->sim, workload->clients[i].engine, machine);
        if (deputy != NULL) sim_tell_address(workload->sim, deputy, machine);
        sim_client_changed(workload->sim, i);
    }
}

void sim_workload_replace_credentials(struct sim_workload *workload, uint32_t client) {
    workload->clients[client].new_credentials = true;
    workload->clients[client].deputy.new_credentials = true;
    sim_client_changed(workload->sim, client);
}

void sim_workload_wake(struct sim_workload *workload) {
    workload->healed_ns = workload->sim->now_ns;
    workload->healed_index = workload->sim->restored.at_ns != 0 ? workload->sim->restored.number
                                                                : workload->sim->stats.applied;
    for (uint32_t i = 0; i < workload->client_count; i++) workload->clients[i].suspended_ns = 0;
}

uint64_t sim_workload_endpoint(const struct sim_workload *workload, uint32_t client) {
    return client < workload->client_count ? workload->clients[client].endpoint : 0;
}

void sim_workload_describe(const struct sim_workload *workload) {
    static const char *const names[] = {"has no lease", "is free", "acquires", "holds", "releases"};
    for (uint32_t i = 0; i < workload->client_count; i++) {
        const struct client *c = &workload->clients[i];
        printf("client %u%s:", c->number, c->engine == NULL ? " is dead" : "");
        for (uint32_t k = 0; k < c->task_count; k++)
            printf(" %s %s (token %lu, lease %lu) since %.6f s;", names[c->tasks[k].stage],
                   client_target(c->tasks[k].name)->name, (unsigned long)c->tasks[k].token,
                   (unsigned long)c->tasks[k].lease->id, (double)c->tasks[k].begun_ns / 1e9);
        if (c->program != NULL) program_describe(c->program);
        printf("\n");
    }
}

bool sim_workload_progressed(const struct sim_workload *workload, uint64_t since_ns) {
    for (uint32_t i = 0; i < workload->client_count; i++) {
        const struct client *client = &workload->clients[i];
        if (client->completed_from_ns < since_ns || !client->hidden.was_absent) return false;
    }
    return true;
}

uint64_t sim_workload_token(const struct sim_workload *workload, uint32_t name) {
    return workload->newest_token[name];
}

void sim_workload_final_check(struct sim_workload *workload) {
    struct sim *sim = workload->sim;
    const struct sim_machine *leader = sim_leader(sim);
    if (leader == NULL) sim_broken(sim, "no leader at the end of the calm phase");
    for (uint32_t i = 0; i < workload->client_count; i++) {
        struct client *client = &workload->clients[i];
        watch_check(client);
        for (uint32_t target = 0; target < SIM_TARGETS; target++) {
            uint64_t held = belief_of(client, target);
            belief_end(client, target);
            if (held == 0 || client_in_doubt(client) || belief_is_contested(client, target))
                continue;
            if (!sim_token_holds(node_machine(leader->node), target, held) &&
                !kept_is_converted(node_machine(leader->node), client, target))
                sim_broken(sim, "client %u holds %s with token %lu, the cluster says it does not",
                           client->number, client_target(target)->name, (unsigned long)held);
        }
    }
}

// In half of the runs with short channels, many leaders are preempted. See sim_notices.c.
static void favour_preemption(struct sim_workload *workload) {
    struct sim *sim = workload->sim;
    if (!sim_channels_age_fast(sim) || sim->options.seed % 2 != 0 ||
        sim->options.without & SIM_FAULT_BIT(SIM_CAMPAIGN))
        return;
    sim->faults.rate[SIM_CAMPAIGN] = max_u32(sim->faults.rate[SIM_CAMPAIGN], 300000);
    memset(workload->policies, WIRE_POLICY_PREEMPT, sizeof workload->policies);
}

struct sim_workload *sim_workload_create(struct sim *sim) {
    struct sim_workload *workload = sim->workload = calloc(1, sizeof *workload);
    workload->sim = sim;
    workload->client_count = 2 + (uint32_t)sim_draw(sim, SIM_CLIENTS_MAX - 1);
    if (sim->options.clients != 0) workload->client_count = sim->options.clients;
    for (uint32_t i = 0; i < SIM_TARGETS; i++)
        workload->policies[i] = (uint8_t)sim_draw(sim, WIRE_POLICIES);
    favour_preemption(workload);
    for (uint32_t i = 0; i < workload->client_count; i++) {
        struct client *client = &workload->clients[i];
        client->sim = sim;
        client->workload = workload;
        client->number = i + 1;
        client->key_tasks = malloc(CLIENT_KEY_TASKS * engine_task_bytes());
        client->deaf = sim->faults.rate[SIM_KEEP] != 0 && sim_strikes(sim, SIM_DEAF);
        if (sim_strikes(sim, SIM_PROGRAMS)) client->program = program_create(sim);
        if (sim_strikes(sim, SIM_DRIFT))
            client->machine.drift_ppm = (int64_t)sim_draw(sim, 801) - 400;
        client->machine.clock_base_ns =
            (100000 + sim_draw(sim, 1000)) * SIM_MS; // it may stop for a while
        begin_incarnation(client);
    }
    notices_observe(workload);
    return workload;
}

void sim_workload_destroy(struct sim_workload *workload) {
    for (uint32_t i = 0; i < workload->client_count; i++) {
        free(workload->clients[i].deputy.engine);
        free(workload->clients[i].engine);
        free(workload->clients[i].program);
        free(workload->clients[i].key_tasks);
    }
    heap_release_all();
    sim_fenced_observe(NULL);
    notices_observe(NULL);
    free(workload);
}
