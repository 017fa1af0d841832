// Limits the calls in flight. A group runs `operations` calls at a time. Further calls of a shared
// agent are *parked*: they wait in their order, with a copy of their arguments.
#include "extension.h"
#include "result_copy.h"

#define PARKED_BYTES_MAX (256 * MIB)

// A release that cannot be started ends the grant without an answer.
static enum conclave_status give_up(const struct agent_item *item, uint64_t subject,
                                    enum conclave_status status) {
    if (item->operation != CONCLAVE_AGENT_RELEASE) return status;
    status = agent_hold_end(agent_item_find(item->agent, subject));
    return status == CONCLAVE_OK ? CONCLAVE_UNKNOWN : status;
}

static void on_done(void *context, const struct conclave_result *answer);

// A release takes an operation of the handle for each name. A shared agent counts them all, so that
// further calls wait, and the handle refuses none.
static uint8_t operations_of(conclave_agent_t *agent, const struct conclave_agent_call *call) {
    if (call->operation != CONCLAVE_AGENT_RELEASE || agent->options.polled) return 1;
    const struct agent_item *held = agent_item_find(agent, call->item);
    if (!held || held->operation != CONCLAVE_AGENT_ACQUIRE) return 1;
    return 1 + (uint8_t)held->claim.options.more_count;
}

static enum conclave_status run(struct agent_item *item, const struct conclave_agent_call *call,
                                const char **reason) {
    item->state = AGENT_RUNNING;
    item->weight = operations_of(item->agent, call);
    enum conclave_status status = agent_send(item, call, on_done, reason);
    if (status == CONCLAVE_OK) item->group->running += item->weight;
    return status == CONCLAVE_LIMIT ? give_up(item, call->item, status) : status;
}

// ---------------------------------------------------------------- parking

// The first pass has no memory, and only counts.
static void copy_text_of(struct copier *copier, struct conclave_bytes *text) {
    if (copier->memory && text->length > 0)
        text->data = memcpy(copier->memory + copier->bytes, text->data, text->length);
    copier->bytes += text->length;
}

static size_t copy_call(struct conclave_agent_call call, struct conclave_agent_call *copy) {
    struct conclave_agent_step *steps = copy ? (void *)(copy + 1) : NULL;
    struct copier copier = {(char *)copy, sizeof call + call.step_count * sizeof *steps};
    copy_text_of(&copier, &call.name);
    copy_text_of(&copier, &call.value);
    copy_text_of(&copier, &call.after);
    for (size_t i = 0; i < call.step_count; i++) {
        struct conclave_agent_step step = call.steps[i];
        copy_text_of(&copier, &step.name);
        copy_text_of(&copier, &step.value);
        if (copy) steps[i] = step;
    }
    call.steps = steps;
    if (copy) *copy = call;
    return copier.bytes;
}

static bool park(struct agent_item *item, const struct conclave_agent_call *call) {
    size_t bytes = copy_call(*call, NULL);
    if (bytes > PARKED_BYTES_MAX - item->agent->parked_bytes) return false;
    item->parked.call = malloc(bytes);
    if (!item->parked.call) return false;
    (void)copy_call(*call, item->parked.call);
    item->agent->parked_bytes += item->parked.bytes = bytes;
    item->parked.since_ns = handle_now_ns();
    item->state = AGENT_PARKED;
    list_append(&item->group->parked, &item->link);
    engine_note(item->group->handle->engine, ENGINE_COUNT_CALLS_DELAYED);
    return true;
}

// The caller frees the result.
static struct conclave_agent_call *unpark(struct agent_item *item) {
    list_remove(&item->link);
    item->agent->parked_bytes -= item->parked.bytes;
    return item->parked.call;
}

static void run_parked(struct agent_group *group) {
    while (group->parked.first && group->running < group->agent->options.operations) {
        struct agent_item *item = OBJECT_OF(group->parked.first, agent_item, link);
        struct conclave_agent_call *call = unpark(item);
        struct conclave_result refusal = {.step = CONCLAVE_NO_STEP};
        refusal.status = run(item, call, &refusal.reason);
        free(call);
        if (refusal.status != CONCLAVE_OK) agent_finish(item, &refusal);
    }
}

// Otherwise each of them would wait for the timeouts of all calls before it.
static void expire_parked(struct agent_group *group, const char *reason) {
    uint64_t now_ns = handle_now_ns();
    EACH(agent_item, item, &group->parked, link) {
        if (now_ns - item->parked.since_ns < group->handle->timeout_ns / 2) return;
        struct conclave_agent_call *call = unpark(item);
        enum conclave_status status = give_up(item, call->item, CONCLAVE_TIMEOUT);
        free(call);
        agent_finish(item, &(struct conclave_result){
                               .status = status, .reason = reason, .step = CONCLAVE_NO_STEP});
    }
}

// ---------------------------------------------------------------- starting and ending

// The release has succeeded, and a lease that was not revoked expires.
static void on_lease_ended(void *context, const struct conclave_result *answer) {
    on_done(context, &(struct conclave_result){.status = CONCLAVE_OK});
}

// True: the release goes on until its separated lease has ended, and with it the keys.
static bool revoke_after_release(struct agent_item *item, enum conclave_status status) {
    struct agent_lease *lease = item->lease; // only a release has one here
    return lease && item->agent->is_extended && status == CONCLAVE_OK && lease->sole &&
           !lease->pooled && lease->state == AGENT_LEASE_OPEN &&
           agent_pool_revoke(lease, on_lease_ended, item) == CONCLAVE_OK;
}

// The caller of an extended agent also learns which fence has failed, and why a name was lost.
static void finish_extended(struct agent_item *item, struct conclave_result result) {
    bool writes = item->operation == CONCLAVE_AGENT_PUT || item->operation == CONCLAVE_AGENT_DELETE;
    if (writes && result.status == CONCLAVE_STALE_TOKEN) result.count = result.step;
    if (item->operation == CONCLAVE_AGENT_RELEASE) result.status = item->loss ?: result.status;
    agent_finish(item, &result);
}

static void on_done(void *context, const struct conclave_result *answer) {
    struct agent_item *item = context;
    struct agent_group *group = item->group;
    if (item->agent->has_ended || revoke_after_release(item, answer->status)) return;
    group->running -= item->weight;
    if (item->state == AGENT_DROPPED) {
        agent_item_free(item);
    } else if (item->operation == CONCLAVE_AGENT_ADD || item->operation == CONCLAVE_AGENT_COMMIT) {
        struct conclave_result result = *answer;
        agent_adapt_result(item, &result);
        agent_finish(item, &result);
    } else if (item->agent->is_extended) {
        finish_extended(item, *answer);
    } else {
        agent_finish(item, answer);
    }
    if (!group->parked.first) return;
    if (answer->status == CONCLAVE_TIMEOUT || answer->status == CONCLAVE_UNKNOWN)
        expire_parked(group, answer->reason);
    run_parked(group);
}

enum conclave_status agent_run_start(struct agent_item *item,
                                     const struct conclave_agent_call *call, const char **reason) {
    const struct conclave_agent_options *limits = &item->agent->options;
    if (item->group->running < limits->operations) return run(item, call, reason);
    if (!limits->polled && park(item, call)) return CONCLAVE_OK;
    return give_up(item, call->item, CONCLAVE_LIMIT);
}

// Releases and downgrades go on. They keep their slots in the handle, and so still count as
// running.
void agent_run_cancel(struct agent_item *item) {
    struct agent_group *group = item->group;
    if (item->state == AGENT_PARKED) {
        struct conclave_agent_call *call = unpark(item);
        (void)give_up(item, call->item, CONCLAVE_CANCELLED);
        free(call);
        agent_item_free(item);
    } else if (item->operation == CONCLAVE_AGENT_RELEASE ||
               item->operation == CONCLAVE_AGENT_DOWNGRADE) {
        item->state = AGENT_DROPPED;
    } else {
        (void)conclave_abandon(group->handle, item);
        group->running -= item->weight;
        agent_item_free(item);
        if (!(atomic_load(&group->agent->gate) & AGENT_CLOSED)) run_parked(group);
    }
}
