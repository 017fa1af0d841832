// The watches of an agent. One whose events are not read pauses by itself, so it takes bounded
// memory and delays no other.
#include "agent_parts.h"

#define EVENT_OVERHEAD_BYTES 256u // about what the queue and a binding need beside the texts

static bool is_behind(const struct agent_item *item) {
    return item->watch.unread_bytes > CONCLAVE_QUEUE_BYTES;
}

static void set_unread(struct agent_item *item, size_t bytes) {
    bool was_behind = is_behind(item);
    item->watch.unread_bytes = bytes;
    if (is_behind(item) != was_behind)
        handle_find_watch(item->group->handle, item->watch.id)->held_back = !was_behind;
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
    agent_item_free(item);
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

enum conclave_status agent_watch_start(struct agent_item *item,
                                       const struct conclave_agent_call *call) {
    char name[CONCLAVE_NAME_MAX + 1];
    item->state = AGENT_WATCHING;
    item->watch.unread_bytes = 0;
    if (call->space == CONCLAVE_SPACE_KEY) return watch_keys(item, call);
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

void agent_watch_read(struct agent_item *item, size_t bytes) {
    set_unread(item, item->watch.unread_bytes - min_u64(bytes, item->watch.unread_bytes));
}

void agent_watch_end(struct agent_item *item) {
    (void)conclave_watch_close(item->group->handle, item->watch.id);
    agent_item_free(item);
}
