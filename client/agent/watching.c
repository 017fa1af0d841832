// The watches of an agent. One whose events are not read pauses by itself, so it takes bounded
// memory and delays no other.
#include "agent_parts.h"

#define EVENT_OVERHEAD_BYTES 256u // about what the queue and a binding need beside the texts

static bool is_behind(const struct agent_item *item) {
    return item->watch.unread_bytes > CONCLAVE_QUEUE_BYTES;
}

static bool observes(const struct agent_item *item) {
    return item->operation == CONCLAVE_AGENT_OBSERVE;
}

// An observer has no watch while it reads the leader, and a new one afterwards.
static void set_unread(struct agent_item *item, size_t bytes) {
    bool was_behind = is_behind(item);
    item->watch.unread_bytes = bytes;
    if (!was_behind && !is_behind(item)) return;
    uint64_t id = observes(item) ? item->watch.observer.watch : item->watch.id;
    if (id != 0) handle_find_watch(item->group->handle, id)->held_back = is_behind(item);
}

static void free_watch(struct agent_item *item) {
    item->group->watching--;
    agent_item_free(item);
}

static void on_event(void *context, const struct conclave_event *event) {
    struct agent_item *item = context;
    struct conclave_completion completion =
        agent_completion(item, CONCLAVE_COMPLETION_EVENT, CONCLAVE_OK);
    completion.event = event;
    completion.bytes = EVENT_OVERHEAD_BYTES + event->name_length + event->value_length;
    if (!item->agent->options.polled) set_unread(item, item->watch.unread_bytes + completion.bytes);
    agent_tell(item->agent, &completion);
}

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    struct agent_item *item = context;
    if (item->agent->has_ended) return;
    struct conclave_completion completion = agent_completion(item, CONCLAVE_COMPLETION_END, status);
    completion.revision = revision;
    free_watch(item);
    agent_tell(item->agent, &completion);
}

static enum conclave_status watch_keys(struct agent_item *item,
                                       const struct conclave_agent_call *call) {
    const struct conclave_keys_watch_options options = {
        .name = call->name.data,
        .name_length = call->name.length,
        .prefix = (call->flags & CONCLAVE_AGENT_PREFIX) != 0,
        .present = (call->flags & CONCLAVE_AGENT_PRESENT) != 0,
        .from = call->revision,
        .on_event = on_event,
        .on_end = on_end,
        .context = item,
    };
    return conclave_keys_watch(item->group->handle, &options, &item->watch.id);
}

static enum conclave_status watch_names(struct agent_item *item,
                                        const struct conclave_agent_call *call) {
    char name[CONCLAVE_NAME_MAX + 1];
    const struct conclave_watch watch = {
        .space = (enum conclave_space)call->space,
        .name = agent_copy_text(name, call->name),
        .prefix = (call->flags & CONCLAVE_AGENT_PREFIX) != 0,
        .from = call->revision,
        .on_event = on_event,
        .on_end = on_end,
        .context = item,
    };
    return conclave_watch_open(item->group->handle, &watch, &item->watch.id);
}

static enum conclave_status watch(struct agent_item *item, const struct conclave_agent_call *call) {
    enum conclave_status status =
        call->space == CONCLAVE_SPACE_KEY ? watch_keys(item, call) : watch_names(item, call);
    if (status == CONCLAVE_OK && call->flags & CONCLAVE_AGENT_REQUIRE_QUORUM)
        (void)conclave_watch_require_quorum(item->group->handle, item->watch.id);
    return status;
}

static enum conclave_what state_of(const struct conclave_observer *observer) {
    if (!observer->known) return CONCLAVE_LEADER_UNKNOWN;
    return observer->token != 0 ? CONCLAVE_GRANTED : CONCLAVE_RELEASED;
}

static void on_change(void *context, const struct conclave_observer *observer) {
    const struct agent_item *item = context;
    const struct conclave_event event = {
        .what = state_of(observer),
        .space = CONCLAVE_SPACE_ELECTION,
        .name = observer->name,
        .name_length = (uint32_t)strlen(observer->name),
        .value = observer->value,
        .value_length = observer->value_length,
        .token = observer->token,
        .lease = observer->lease,
    };
    if (observer->status != CONCLAVE_OK)
        on_end(context, observer->status, 0);
    else if (!item->agent->has_ended)
        on_event(context, &event);
}

static enum conclave_status observe(struct agent_item *item,
                                    const struct conclave_agent_call *call) {
    char name[CONCLAVE_NAME_MAX + 1];
    struct conclave_observer *observer = &item->watch.observer;
    enum conclave_status status = conclave_observer_start(
        item->group->handle, agent_copy_text(name, call->name), observer, on_change, item);
    if (status == CONCLAVE_OK && call->flags & CONCLAVE_AGENT_REQUIRE_QUORUM)
        conclave_observer_require_quorum(observer);
    return status;
}

// The handle's own limit would not count observers that are still reading.
enum conclave_status agent_watch_start(struct agent_item *item,
                                       const struct conclave_agent_call *call) {
    if (item->group->watching == item->agent->options.watches) return CONCLAVE_LIMIT;
    item->state = AGENT_WATCHING;
    item->watch.unread_bytes = 0;
    enum conclave_status status = observes(item) ? observe(item, call) : watch(item, call);
    item->group->watching += status == CONCLAVE_OK;
    return status;
}

void agent_watch_read(struct agent_item *item, size_t bytes) {
    set_unread(item, item->watch.unread_bytes - min_u64(bytes, item->watch.unread_bytes));
}

void agent_watch_end(struct agent_item *item) {
    if (!observes(item))
        (void)conclave_watch_close(item->group->handle, item->watch.id);
    else if (!conclave_observer_stop(&item->watch.observer))
        (void)conclave_abandon(item->group->handle, &item->watch.observer);
    free_watch(item);
}
