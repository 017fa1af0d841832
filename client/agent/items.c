// The table of items. It grows in chunks, so items never move. An id consists of the agent's serial
// number, the number of earlier uses of the slot, and the slot's index.
#include "agent_parts.h"
#include "result_copy.h"

#define INDEX_MASK   ((1ull << AGENT_INDEX_BITS) - 1)
#define SERIAL_SHIFT 52u
#define SERIAL_MASK  (UINT64_MAX << SERIAL_SHIFT)
#define SERIALS      2047u // so that an id is positive in a language without unsigned numbers
#define LOST_MAX     1024u

static bool add_chunk(conclave_agent_t *agent) {
    struct agent_item *chunk =
        agent->chunk_count < AGENT_CHUNKS_MAX ? malloc(AGENT_CHUNK_ITEMS * sizeof *chunk) : NULL;
    if (!chunk) return false;
    for (uint32_t i = AGENT_CHUNK_ITEMS; i-- > 0;) {
        memset(&chunk[i], 0, offsetof(struct agent_item, claim));
        chunk[i].agent = agent;
        chunk[i].id = agent->serial | (agent->chunk_count * AGENT_CHUNK_ITEMS + i);
        list_append(&agent->free_items, &chunk[i].link);
    }
    agent->chunks[agent->chunk_count++] = chunk;
    return true;
}

bool agent_items_open(conclave_agent_t *agent) {
    static atomic_uint opened;
    const struct conclave_agent_options *limits = &agent->options;
    uint32_t each = limits->operations + limits->waits + limits->locks + limits->watches;
    uint32_t ahead = limits->polled ? agent->group_count * each + LOST_MAX : 0;
    agent->serial = (uint64_t)(1 + atomic_fetch_add(&opened, 1) % SERIALS) << SERIAL_SHIFT;
    agent->chunks = malloc(AGENT_CHUNKS_MAX * sizeof(struct agent_item *));
    bool has_memory = agent->chunks != NULL;
    while (has_memory && agent->free_items.count < min_u32(ahead, INDEX_MASK))
        has_memory = add_chunk(agent);
    return has_memory;
}

void agent_items_close(conclave_agent_t *agent) {
    while (agent->chunk_count > 0) free(agent->chunks[--agent->chunk_count]);
    free(agent->chunks);
}

struct agent_item *agent_item_new(struct agent_group *group,
                                  const struct conclave_agent_call *call) {
    conclave_agent_t *agent = group->agent;
    if (!agent->free_items.last && (agent->options.polled || !add_chunk(agent))) return NULL;
    struct agent_item *item = OBJECT_OF(list_pop(&agent->free_items), agent_item, link);
    item->group = group;
    item->operation = (uint8_t)call->operation;
    item->context = call->context;
    item->done = call->done;
    return item;
}

struct agent_item *agent_item_find(const conclave_agent_t *agent, uint64_t id) {
    uint32_t index = (uint32_t)(id & INDEX_MASK);
    if (index / AGENT_CHUNK_ITEMS >= agent->chunk_count) return NULL;
    struct agent_item *item = &agent->chunks[index / AGENT_CHUNK_ITEMS][index % AGENT_CHUNK_ITEMS];
    return item->id == id && item->state != AGENT_FREE ? item : NULL;
}

bool agent_item_is_foreign(const conclave_agent_t *agent, uint64_t id) {
    return (id & SERIAL_MASK) != agent->serial;
}

void agent_item_end_wait(struct agent_item *item) {
    struct agent_caller *caller = item->caller;
    if (!caller) return;
    item->caller = NULL;
    caller->item = NULL;
    if (caller->thread == pthread_self()) return;
    HANDLE_USE(item->group->handle); // a callback has only reserved the lock
    handle_wake(item->group->handle, caller->thread);
}

void agent_item_leave_lease(struct agent_item *item) {
    struct agent_lease *lease = item->lease;
    if (!lease) return;
    item->lease = NULL;
    if (lease->owner == item) lease->owner = NULL;
    agent_pool_leave(lease);
}

static void tell_waiters(struct agent_item *item) {
    if (item->line_key || item->dependents.first) agent_wait_note_end(item);
}

void agent_item_free(struct agent_item *item) {
    conclave_agent_t *agent = item->agent;
    tell_waiters(item);
    agent_item_end_wait(item);
    item->state = AGENT_FREE;
    item->id = agent->serial | ((item->id + INDEX_MASK + 1) & ~SERIAL_MASK);
    list_append(&agent->free_items, &item->link);
    agent_item_leave_lease(item);
}

void agent_item_remember(struct agent_item *item) {
    struct list *lost = &item->agent->lost_items;
    if (lost->count == LOST_MAX) agent_item_free(OBJECT_OF(lost->first, agent_item, link));
    tell_waiters(item);
    item->state = AGENT_LOST;
    list_append(lost, &item->link);
    agent_item_leave_lease(item);
}

// ---------------------------------------------------------------- completions

struct conclave_completion agent_completion(const struct agent_item *item,
                                            enum conclave_completion_kind kind,
                                            enum conclave_status status) {
    return (struct conclave_completion){kind, status, item->context, .item = item->id};
}

void agent_tell(conclave_agent_t *agent, const struct conclave_completion *completion) {
    if (agent->queue)
        queue_add(agent->queue, completion);
    else
        agent->options.deliver(agent->options.context, completion);
}

void agent_finish(struct agent_item *item, const struct conclave_result *result) {
    struct conclave_completion completion =
        agent_completion(item, CONCLAVE_COMPLETION_DONE, result->status);
    conclave_agent_fn done = item->done;
    struct conclave_result failure;
    if (result->status != CONCLAVE_OK && item->operation != CONCLAVE_AGENT_TRANSACT &&
        item->operation != CONCLAVE_AGENT_COMMIT) { // the program has given no steps
        failure = *result;
        failure.step = CONCLAVE_NO_STEP;
        result = &failure;
    }
    completion.result = result;
    const struct conclave_result **copy = item->caller ? item->caller->result : NULL;
    bool is_copied = copy && (*copy = copy_result_to_heap(result)) != NULL;
    agent_item_end_wait(item);
    if (item->state != AGENT_HELD) agent_item_free(item);
    if (done)
        done(completion.context, &completion);
    else if (!is_copied)
        agent_tell(item->agent, &completion);
}
