// The public functions of an agent, including opening and closing. Closing shuts the gate (gate.h),
// wakes the calls inside, and waits until they have left. That is quick.
#include <time.h>

#include "gate.h"

#define LEAVE_PAUSE_NS  50000
#define LIMITS_MAX      4000u
#define SIGNS_PER_LIMIT 4u
#define DEV_ENDPOINTS   "127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102"

static _Thread_local const conclave_agent_t *running; // this thread is in conclave_agent_run()

// ---------------------------------------------------------------- opening

static const char *take_options(conclave_agent_t *agent,
                                const struct conclave_agent_options *given) {
    if (!SIZED_FITS(given)) return SIZED_REFUSAL;
    struct conclave_agent_options *options = &agent->options;
    const char *variable = secure_getenv("CONCLAVE_ENDPOINTS");
    *options = *given;
    if (!options->endpoints || !*options->endpoints)
        options->endpoints = variable && *variable ? variable : DEV_ENDPOINTS;
    options->operations = options->operations ?: 512;
    options->waits = options->waits ?: 1024;
    options->locks = options->locks ?: 8192;
    options->watches = options->watches ?: 1024;
    agent->leases_max = min_u32(options->locks, ENGINE_LEASES_MAX);
    if ((uint64_t)options->operations + options->waits + options->watches > LIMITS_MAX)
        return "The limits of operations, waits and watches may be 4,000 together: lower one.";
    if (!options->polled && (options->deliver || options->port))
        return "Only a polled client can have a DPDK port, or a function for all completions.";
    return options->port && !options->open_on_port ? "A DPDK port needs `open_on_port`." : NULL;
}

// Watches of keys need an operation now and then. The rest is for tries beyond `waits`, for closing
// leases, and for releases of several names.
static enum conclave_status open_handles(conclave_agent_t *agent, char *error) {
    const struct conclave_agent_options *from = &agent->options;
    const struct conclave_options options = {
        .endpoints = from->endpoints,
        .cluster = from->cluster,
        .timeout_ms = from->timeout_ms,
        .operations =
            from->operations + from->waits + from->watches + (ENGINE_OPERATIONS_MAX - LIMITS_MAX),
        .leases = agent->leases_max,
        .locks = from->locks,
        .watches = from->watches,
        .background = !from->polled,
        .polled = from->polled,
        .credentials = from->credentials,
        .accept_open = from->accept_open,
        .revoke_on_exit = from->revoke_on_exit,
    };
    return from->port ? from->open_on_port(from->port, &options, &agent->handles, error)
                      : conclave_handles_open(&options, &agent->handles, error);
}

static bool allocate_parts(conclave_agent_t *agent) {
    agent->group_count = conclave_handles_count(agent->handles);
    // The agent's callbacks never wait, and change its state without the mutex. So no notifier may
    // report a loss beside one of them (background.h).
    conclave_handles_at(agent->handles, 0)->standby->has_loop = true;
    for (uint32_t i = 0; i < agent->group_count; i++) {
        struct agent_group *group = &agent->groups[i];
        group->agent = agent;
        group->handle = conclave_handles_at(agent->handles, i);
        group->leases = malloc(agent->leases_max * sizeof *group->leases);
        if (!group->leases) return false;
    }
    agent->steps = malloc(CONCLAVE_LONG_STEPS_MAX * sizeof *agent->steps);
    return agent->steps && agent_items_open(agent) &&
           (agent->options.deliver || conclave_queue_open(&agent->queue) == CONCLAVE_OK);
}

static void free_parts(conclave_agent_t *agent) {
    conclave_handles_close(agent->handles);
    for (uint32_t i = 0; i < agent->group_count; i++) {
        agent_wait_close(&agent->groups[i]);
        free(agent->groups[i].leases);
    }
    free(agent->steps);
    agent_items_close(agent);
}

static enum conclave_status refuse(enum conclave_status status, const char *sentence, char *error) {
    if (error) (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%s", sentence);
    return status;
}

enum conclave_status conclave_agent_open(const struct conclave_agent_options *options,
                                         conclave_agent_t **result, char *error) {
    static const char no_memory[] = "Not enough memory for a client: lower its limits.";
    conclave_agent_t *agent = calloc(1, sizeof *agent);
    *result = NULL;
    if (!agent) return refuse(CONCLAVE_SYSTEM, no_memory, error);
    const char *problem = take_options(agent, options);
    enum conclave_status status =
        problem ? refuse(CONCLAVE_BAD_REQUEST, problem, error) : open_handles(agent, error);
    if (status == CONCLAVE_OK && !allocate_parts(agent))
        status = refuse(CONCLAVE_SYSTEM, no_memory, error);
    if (status == CONCLAVE_OK) {
        *result = agent;
    } else {
        free_parts(agent);
        free(agent);
    }
    return status;
}

// ---------------------------------------------------------------- closing

static enum conclave_status end_item(struct agent_item *item) {
    if (item) agent_item_end_wait(item);
    switch (item ? item->state : AGENT_FREE) {
    case AGENT_PARKED:
    case AGENT_RUNNING:
        agent_run_cancel(item);
        return CONCLAVE_CANCELLED;
    case AGENT_QUEUED:
    case AGENT_LEASING:
    case AGENT_ACQUIRING:
        agent_hold_cancel(item);
        return CONCLAVE_CANCELLED;
    case AGENT_WATCHING:
        agent_watch_end(item);
        return CONCLAVE_OK;
    default:
        return agent_hold_end(item);
    }
}

static bool is_open_call(const struct agent_item *item) {
    return item->state == AGENT_PARKED || item->state == AGENT_RUNNING ||
           item->state == AGENT_QUEUED || item->state == AGENT_LEASING ||
           item->state == AGENT_ACQUIRING;
}

// A grant or lease is only told, so it keeps its lease from being revoked.
static void close_item(struct agent_item *item) {
    static const struct conclave_result closed = {CONCLAVE_CLOSED, .step = CONCLAVE_NO_STEP};
    struct conclave_completion last =
        agent_completion(item, CONCLAVE_COMPLETION_END, closed.status);
    conclave_agent_fn done = NULL;
    if (item->state == AGENT_HELD) {
        last.kind = item->operation == CONCLAVE_AGENT_ACQUIRE ? CONCLAVE_COMPLETION_GRANT_LOST
                                                              : CONCLAVE_COMPLETION_LEASE_LOST;
    } else if (is_open_call(item)) {
        last.kind = CONCLAVE_COMPLETION_DONE;
        last.result = &closed;
        done = item->done;
    } else if (item->state != AGENT_WATCHING) {
        return;
    }
    if (item->state != AGENT_HELD) (void)end_item(item);
    if (done)
        done(last.context, &last);
    else
        agent_tell(item->agent, &last);
}

static void close_items(conclave_agent_t *agent) {
    HANDLE_USE(agent->groups[0].handle);
    for (uint32_t i = 0; i < agent->chunk_count * AGENT_CHUNK_ITEMS; i++)
        close_item(&agent->chunks[i / AGENT_CHUNK_ITEMS][i % AGENT_CHUNK_ITEMS]);
    for (uint32_t i = 0; i < agent->group_count; i++) agent_pool_revoke_idle(&agent->groups[i]);
    agent->has_ended = true;
}

static void post_close(conclave_agent_t *agent) {
    if (agent->queue)
        queue_add(agent->queue,
                  &(struct conclave_completion){CONCLAVE_COMPLETION_POST, CONCLAVE_CLOSED});
}

static void finish_closing(conclave_agent_t *agent) {
    if (is_inherited(agent))
        agent->has_ended = true;
    else
        close_items(agent);
    free_parts(agent);
    post_close(agent);
}

static void wake_callers(conclave_agent_t *agent) {
    HANDLE_USE(agent->groups[0].handle);
    EACH(agent_caller, caller, &agent->callers, link) {
        if (caller->item) agent_item_end_wait(caller->item);
    }
}

void conclave_agent_close(conclave_agent_t *agent) {
    POSTPONE_CANCEL();
    if (atomic_fetch_or(&agent->gate, AGENT_CLOSED) & AGENT_CLOSED) return;
    const conclave_t *handle = agent->groups[0].handle;
    if (agent->options.polled && handle_calls_back(handle)) return; // the poll finishes it
    if (running == agent) { // a signal handler has called exit(), so that call never leaves
        agent->is_abandoned = true;
        post_close(agent);
        return;
    }
    if (!agent->options.polled && !is_inherited(agent)) wake_callers(agent);
    // In a child of fork(), the threads inside the gate may not exist.
    while (atomic_load(&agent->gate) != AGENT_CLOSED && !is_inherited(agent))
        (void)nanosleep(&(struct timespec){.tv_nsec = LEAVE_PAUSE_NS}, NULL);
    finish_closing(agent);
}

void conclave_agent_free(conclave_agent_t *agent) {
    if (!agent) return;
    conclave_agent_close(agent);
    if (agent->is_abandoned) return;
    conclave_queue_close(agent->queue);
    free(agent);
}

// ---------------------------------------------------------------- calls

static enum conclave_status begin_item(conclave_agent_t *agent,
                                       const struct conclave_agent_call *call,
                                       struct conclave_receipt *receipt, struct agent_item **item) {
    struct agent_group *group;
    enum conclave_status status = agent_check_call(agent, call, &group, &receipt->reason);
    if (status != CONCLAVE_OK) return status;
    *item = agent_item_new(group, call);
    if (*item) return CONCLAVE_OK;
    if (call->operation != CONCLAVE_AGENT_RELEASE) return CONCLAVE_LIMIT;
    return agent_hold_end(agent_item_find(agent, call->item)) ?: CONCLAVE_UNKNOWN;
}

static bool is_watch(const struct conclave_agent_call *call) {
    return call->operation == CONCLAVE_AGENT_WATCH || call->operation == CONCLAVE_AGENT_OBSERVE;
}

static enum conclave_status
start_item(struct agent_item *item, const struct conclave_agent_call *call, const char **reason) {
    if (call->operation == CONCLAVE_AGENT_ACQUIRE || call->operation == CONCLAVE_AGENT_OPEN_LEASE ||
        call->operation == CONCLAVE_AGENT_UPGRADE)
        return agent_hold_start(item, call, reason);
    return is_watch(call) ? agent_watch_start(item, call) : agent_run_start(item, call, reason);
}

// `item` may be NULL after a refusal.
static enum conclave_status finish_start(conclave_agent_t *agent, struct agent_item *item,
                                         enum conclave_status status,
                                         struct conclave_receipt *receipt) {
    if (status == CONCLAVE_LIMIT)
        engine_note(agent->groups[0].handle->engine, ENGINE_COUNT_CALLS_REFUSED);
    if (item && status == CONCLAVE_OK) receipt->item = item->id;
    if (item && status != CONCLAVE_OK) agent_item_free(item);
    return status;
}

enum conclave_status conclave_agent_start(conclave_agent_t *agent,
                                          const struct conclave_agent_call *call,
                                          struct conclave_receipt *receipt) {
    struct agent_item *item = NULL;
    *receipt = (struct conclave_receipt){0};
    AGENT_USE_WITH_STATUS(agent);
    enum conclave_status status = begin_item(agent, call, receipt, &item);
    if (item) status = start_item(item, call, &receipt->reason);
    return finish_start(agent, item, status, receipt);
}

// A binding that has given `done` has a wait of its own, whose end needs no lock.
static void await_item(conclave_t *handle, const struct agent_caller *caller, uint32_t wait_ms) {
    uint64_t now_ns = handle_now_ns(), end_ns = now_ns + wait_ms * MS_NS;
    handle_begin_polling(handle);
    while (caller->item && now_ns < end_ns &&
           (caller->result || background_is_receiver(handle->background)) &&
           handle_await(handle, end_ns - now_ns))
        now_ns = handle_now_ns();
}

static enum conclave_status run_call(conclave_agent_t *agent,
                                     const struct conclave_agent_call *call, uint32_t wait_ms,
                                     struct conclave_receipt *receipt,
                                     const struct conclave_result **result) {
    struct agent_caller caller = {.thread = pthread_self()};
    AGENT_USE_WITH_STATUS(agent);
    // The close may have woken all callers since this one has passed the gate.
    if (atomic_load(&agent->gate) & AGENT_CLOSED) return CONCLAVE_CLOSED;
    enum conclave_status status = begin_item(agent, call, receipt, &caller.item);
    struct agent_item *item = caller.item;
    if (!item) return finish_start(agent, NULL, status, receipt);
    conclave_t *handle = item->group->handle;
    caller.result = call->done ? NULL : result;
    item->caller = &caller;
    list_append(&agent->callers, &caller.link);
    if (!is_watch(call)) background_begin_receiving(handle, true);
    status = finish_start(agent, item, start_item(item, call, &receipt->reason), receipt);
    if (!is_watch(call)) await_item(handle, &caller, wait_ms);
    handle_end_waiting(handle);
    if (caller.item) agent_item_end_wait(caller.item);
    list_remove(&caller.link);
    return status;
}

enum conclave_status conclave_agent_run(conclave_agent_t *agent,
                                        const struct conclave_agent_call *call, uint32_t wait_ms,
                                        struct conclave_receipt *receipt,
                                        const struct conclave_result **result) {
    if (result) *result = NULL;
    if (wait_ms == 0 || agent->options.polled) return conclave_agent_start(agent, call, receipt);
    POSTPONE_CANCEL();
    *receipt = (struct conclave_receipt){0};
    running = agent;
    enum conclave_status status = run_call(agent, call, wait_ms, receipt, result);
    running = NULL;
    return status;
}

enum conclave_status conclave_agent_reuse(conclave_agent_t *agent,
                                          const struct conclave_agent_call *call,
                                          struct conclave_receipt *receipt) {
    *receipt = (struct conclave_receipt){0};
    AGENT_USE_WITH_STATUS(agent);
    struct agent_group *group = agent_check_reuse(agent, call);
    struct agent_item *item = group ? agent_item_new(group, call) : NULL;
    if (!item) return CONCLAVE_WOULD_BLOCK;
    if (!agent_hold_reuse(item, call)) {
        agent_item_free(item);
        return CONCLAVE_WOULD_BLOCK;
    }
    *receipt = (struct conclave_receipt){item->id, item->grant.token};
    return CONCLAVE_OK;
}

// ---------------------------------------------------------------- items

enum conclave_status conclave_agent_end(conclave_agent_t *agent, uint64_t item) {
    AGENT_USE_WITH_STATUS(agent);
    return end_item(agent_item_find(agent, item));
}

enum conclave_status conclave_agent_check(conclave_agent_t *agent, uint64_t item) {
    AGENT_USE_WITH_STATUS(agent);
    return agent_hold_check(agent_item_find(agent, item));
}

static const struct agent_item *find_held(const conclave_agent_t *agent, uint64_t id) {
    const struct agent_item *item = agent_item_find(agent, id);
    return item && item->state == AGENT_HELD ? item : NULL;
}

uint64_t conclave_agent_token(conclave_agent_t *agent, uint64_t item) {
    AGENT_USE(agent, 0, 0);
    const struct agent_item *held = find_held(agent, item);
    return held ? conclave_grant_token(&held->grant, 0) : 0;
}

uint64_t conclave_agent_remaining_ms(conclave_agent_t *agent, uint64_t item) {
    AGENT_USE(agent, 0, 0);
    const struct agent_item *held = find_held(agent, item);
    return held ? conclave_lease_remaining_ms(held->group->handle, held->lease->number) : 0;
}

void conclave_agent_give_back(conclave_agent_t *agent, uint64_t item) {
    AGENT_USE(agent, NOTHING);
    const struct agent_item *held = find_held(agent, item);
    // An acquire without keep_ms can use a kept lock too.
    if (held && held->operation == CONCLAVE_AGENT_ACQUIRE &&
        held->claim.options.kind <= CONCLAVE_SHARED)
        (void)conclave_lock_give_back(held->group->handle, held->claim.name, held->lease->number);
}

void conclave_agent_read(conclave_agent_t *agent, uint64_t item, size_t bytes) {
    AGENT_USE(agent, NOTHING);
    struct agent_item *watch = agent_item_find(agent, item);
    if (watch && watch->state == AGENT_WATCHING) agent_watch_read(watch, bytes);
}

// ---------------------------------------------------------------- the watchdog

static void give_sign(conclave_agent_t *agent) {
    __attribute__((cleanup(leave_gate))) struct passage passage = pass_gate(agent);
    if (!passage.refused) conclave_watchdog(agent->groups[0].handle, agent->watchdog_ms);
}

// A polled agent needs no signs of its own, because it renews nothing unless the program runs.
static bool take_is_a_sign(const conclave_agent_t *agent) {
    return agent->watchdog_ms != 0 && !agent->options.polled && !agent->program_gives_signs;
}

enum conclave_status conclave_agent_use_watchdog(conclave_agent_t *agent, uint64_t limit_ms) {
    if (limit_ms != 0 && (limit_ms < CONCLAVE_TTL_MS_MIN || limit_ms > CONCLAVE_TTL_MS_MAX))
        return CONCLAVE_BAD_REQUEST;
    AGENT_USE_WITH_STATUS(agent);
    agent->watchdog_ms = (uint32_t)limit_ms;
    conclave_watchdog(agent->groups[0].handle, take_is_a_sign(agent) ? (uint32_t)limit_ms : 0);
    return CONCLAVE_OK;
}

void conclave_agent_alive(conclave_agent_t *agent) {
    if (agent->watchdog_ms == 0) return;
    agent->program_gives_signs = true;
    give_sign(agent);
}

// ---------------------------------------------------------------- driving

const struct conclave_completion *conclave_agent_take(conclave_agent_t *agent, uint64_t wait_ms) {
    if (take_is_a_sign(agent)) {
        give_sign(agent);
        wait_ms = min_u64(wait_ms, agent->watchdog_ms / SIGNS_PER_LIMIT);
    }
    return agent->queue ? conclave_queue_take(agent->queue, wait_ms) : NULL;
}

void conclave_agent_post(conclave_agent_t *agent, void *context) {
    if (agent->queue) conclave_queue_post(agent->queue, context);
}

static enum conclave_status drive(conclave_agent_t *agent, uint32_t wait_ms) {
    AGENT_USE_WITH_STATUS(agent);
    conclave_t *handle = agent->groups[0].handle;
    if (!agent->options.polled || handle_calls_back(handle)) return CONCLAVE_BAD_REQUEST;
    if (wait_ms == 0)
        handle_process_ring(handle);
    else
        (void)handle_round(handle, wait_ms * MS_NS);
    return CONCLAVE_OK;
}

enum conclave_status conclave_agent_poll(conclave_agent_t *agent, uint32_t wait_ms) {
    enum conclave_status status = drive(agent, wait_ms);
    if (status != CONCLAVE_OK || atomic_load(&agent->gate) != AGENT_CLOSED) return status;
    finish_closing(agent);
    return CONCLAVE_CLOSED;
}

void conclave_agent_batch(conclave_agent_t *agent, bool begins) {
    AGENT_USE(agent, NOTHING);
    for (uint32_t i = 0; agent->options.polled && i < agent->group_count; i++)
        (begins ? conclave_batch_begin : conclave_batch_end)(agent->groups[i].handle);
}

int conclave_agent_fd(conclave_agent_t *agent, uint32_t group) {
    AGENT_USE(agent, -1, -1);
    return group < agent->group_count ? conclave_fd(agent->groups[group].handle) : -1;
}

int conclave_agent_timeout_ms(conclave_agent_t *agent) {
    AGENT_USE(agent, -1, -1);
    uint32_t shortest_ms = UINT32_MAX; // -1 is the longest of all as an unsigned number
    for (uint32_t i = 0; i < agent->group_count; i++)
        shortest_ms = min_u32(shortest_ms, (uint32_t)conclave_timeout_ms(agent->groups[i].handle));
    return (int)shortest_ms;
}

uint64_t conclave_agent_counter(conclave_agent_t *agent, uint32_t index) {
    AGENT_USE(agent, 0, 0);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < agent->group_count; i++)
        sum += conclave_client_counter(agent->groups[i].handle, index);
    return sum;
}
