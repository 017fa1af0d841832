// Watches of the public API: converts the engine's events, and adds a zero to their texts.
#include "common/entry.h"
#include "handle.h"

#define QUORUM_CHECK_NS SECOND_NS

#define WATCH_SAME(name, wire) static_assert((int)CONCLAVE_##name == (int)WIRE_##wire, #name)
WATCH_SAME(SPACE_LOCK, SPACE_LOCK);
WATCH_SAME(SPACE_ELECTION, SPACE_ELECTION);
WATCH_SAME(SPACE_KEY, SPACE_KEY);
WATCH_SAME(SPACE_DECISION, SPACE_DECISION);
WATCH_SAME(GRANTED, WHAT_GRANTED);
WATCH_SAME(RELEASED, WHAT_RELEASED);
WATCH_SAME(ENDED, WHAT_ENDED);
WATCH_SAME(WAS_FORCED, WHAT_FORCED);
WATCH_SAME(WAS_PREEMPTED, WHAT_PREEMPTED);
WATCH_SAME(PROCLAIMED, WHAT_PROCLAIMED);
WATCH_SAME(PUT, WHAT_PUT);
WATCH_SAME(DELETED, WHAT_DELETED);
WATCH_SAME(DECIDED, WHAT_DECIDED);

const char *conclave_what_name(enum conclave_what what) {
    static const char *const names[] = {
        [CONCLAVE_GRANTED] = "granted",
        [CONCLAVE_RELEASED] = "released",
        [CONCLAVE_ENDED] = "ended",
        [CONCLAVE_WAS_FORCED] = "forced",
        [CONCLAVE_WAS_PREEMPTED] = "preempted",
        [CONCLAVE_PROCLAIMED] = "proclaimed",
        [CONCLAVE_PUT] = "put",
        [CONCLAVE_DELETED] = "deleted",
        [CONCLAVE_DECIDED] = "decided",
    };
    static_assert(sizeof names / sizeof *names == WIRE_WHAT_PART,
                  "every event of a watch has a name");
    if (what == CONCLAVE_PUT_UNREAD) return "put_unread";
    if (what == CONCLAVE_LEADER_UNKNOWN) return "leader_unknown";
    bool known = what >= CONCLAVE_GRANTED && (uint32_t)what < WIRE_WHAT_PART;
    return known ? names[what] : "unknown";
}

struct watch_news {            // the arguments of a callback. Each uses only some of them
    struct handle_watch watch; // a copy, because the callback may close the watch
    const struct conclave_event *event;
    enum conclave_status status;
    uint64_t revision;
    bool is_queued; // on_event has added to the queue
};

static void call_on_event(void *context) {
    struct watch_news *news = context;
    HANDLE_CALLBACK(news->watch.handle);
    news->watch.on_event(news->watch.context, news->event);
    news->is_queued = callback.filler.has_added;
}

static void call_on_end(void *context) {
    const struct watch_news *news = context;
    HANDLE_CALLBACK(news->watch.handle);
    if (news->watch.on_end) news->watch.on_end(news->watch.context, news->status, news->revision);
}

static void call_on_quorum(void *context) {
    const struct watch_news *news = context;
    HANDLE_CALLBACK(news->watch.handle);
    news->watch.on_quorum(news->watch.context, news->status != CONCLAVE_TIMEOUT);
}

void handle_tell_event(struct handle_watch *watch, struct conclave_event event) {
    char name[WIRE_NAME_MAX + 1];
    char value[WIRE_VALUE_MAX + 1];
    if (watch->handle->closing) return;
    event.name = memcpy(name, event.name, event.name_length);
    name[event.name_length] = 0;
    if (event.value_length <= WIRE_VALUE_MAX) {
        event.value = memcpy(value, event.value, event.value_length);
        value[event.value_length] = 0;
    }
    struct watch_news news = {*watch, &event};
    handle_wake(watch->handle, watch->waiter);
    handle_call_back(watch->handle, call_on_event, &news);
    if (news.is_queued && watch->id == news.watch.id) watch->queued = true;
}

bool handle_watch_is_paused(const struct handle_watch *watch) {
    return watch->held_back || (watch->queued && queue_is_full(watch->handle->queue));
}

void handle_end_watch(struct handle_watch *slot, enum wire_status_code status, uint64_t revision) {
    if (slot->handle->closing) status = ENGINE_CLOSED;
    struct watch_news news = {*slot, .status = (enum conclave_status)status, .revision = revision};
    slot->id = 0;
    handle_wake(slot->handle, slot->waiter);
    handle_call_back(slot->handle, call_on_end, &news);
}

void handle_close_watch(struct handle_watch *watch) {
    conclave_t *handle = watch->handle;
    if (watch->of_keys) {
        key_watch_close(&handle->key_watches[watch - handle->watches]);
        return;
    }
    (void)engine_watch_close(handle->engine, watch->id);
    watch->id = 0;
}

static void handle_watch_on_event(void *context, const struct wire_happened *from) {
    struct handle_watch *watch = context;
    struct wire_large large;
    struct conclave_event event = entry_event(from, &large);
    if (event.what != CONCLAVE_PUT_UNREAD) {
        handle_tell_event(watch, event);
        return;
    }
    // The program may not know large values, and would take this one for empty.
    handle_close_watch(watch);
    handle_end_watch(watch, WIRE_TOO_LARGE, from->revision);
}

static void handle_watch_on_end(void *context, enum wire_status_code status, uint64_t revision) {
    handle_end_watch(context, status, revision);
}

static bool owner_is_paused(void *context) {
    return handle_watch_is_paused(context);
}

struct handle_watch *handle_find_watch(const conclave_t *handle, uint64_t id) {
    for (uint32_t i = 0; i < handle->watch_count; i++) {
        if (handle->watches[i].id == id) return &handle->watches[i];
    }
    return NULL;
}

enum conclave_status conclave_watch_open(conclave_t *handle, const struct conclave_watch *watch,
                                         uint64_t *id) {
    if (!SIZED_FITS(watch)) return CONCLAVE_BAD_REQUEST;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    size_t length = watch->name ? strnlen(watch->name, CONCLAVE_NAME_MAX + 1) : 0;
    if (length > CONCLAVE_NAME_MAX || !watch->on_event) return CONCLAVE_BAD_REQUEST;
    handle_enter(handle);
    struct handle_watch *slot = handle_find_watch(handle, 0);
    if (!slot) return CONCLAVE_LIMIT;
    struct engine_watch_options look = {
        .space = (uint8_t)watch->space,
        .prefix = watch->prefix,
        .name = watch->name,
        .name_length = (uint32_t)length,
        .from = watch->from,
        .on_event = handle_watch_on_event,
        .on_end = handle_watch_on_end,
        .is_paused = owner_is_paused,
        .context = slot,
    };
    uint64_t opened = 0;
    enum wire_status_code status =
        engine_watch_open(handle->engine, handle_now_ns(), &look, &opened);
    if (status != WIRE_OK) return (enum conclave_status)status;
    *slot = (struct handle_watch){.handle = handle,
                                  .waiter = handle->starts_blocking ? pthread_self() : 0,
                                  .id = opened,
                                  .on_event = watch->on_event,
                                  .on_end = watch->on_end,
                                  .context = watch->context};
    if (id) *id = opened;
    return CONCLAVE_OK;
}

static struct handle_watch *handle_watch_find_open(const conclave_t *handle, uint64_t id) {
    return id && id != HANDLE_WATCH_CLOSING ? handle_find_watch(handle, id) : NULL;
}

enum conclave_status conclave_watch_close(conclave_t *handle, uint64_t id) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    struct handle_watch *slot = handle_watch_find_open(handle, id);
    if (!slot) return CONCLAVE_NOT_FOUND;
    handle_close_watch(slot);
    return CONCLAVE_OK;
}

// ---------------------------------------------------------------- silent clusters

static bool is_open(const struct handle_watch *watch) {
    return watch->id != 0 && watch->id != HANDLE_WATCH_CLOSING;
}

static void on_quorum_checked(void *context, const struct engine_result *answer) {
    conclave_t *handle = context;
    bool is_silent = answer->status == ENGINE_TIMEOUT;
    handle->quorum_check_ns = handle_now_ns() + QUORUM_CHECK_NS;
    for (uint32_t i = 0; i < handle->watch_count && !handle->closing && !handle->closed; i++) {
        struct handle_watch *watch = &handle->watches[i];
        if (!is_open(watch) || !watch->awaits_quorum) continue;
        if (is_silent && watch->requires_quorum) {
            handle_close_watch(watch);
            handle_end_watch(watch, ENGINE_TIMEOUT, 0);
        } else if (watch->on_quorum) {
            struct watch_news news = {*watch, .status = (enum conclave_status)answer->status};
            handle_call_back(handle, call_on_quorum, &news);
        }
    }
}

// The answers to a watch prove nothing, because a node that is cut off gives them too. A read needs
// a majority, and this one is the shortest.
void handle_check_quorum(conclave_t *handle) {
    const struct engine_call read = {.op = WIRE_OP_LEASE_TTL, .spare = true, .lease = 1};
    bool is_needed = false;
    for (uint32_t i = 0; i < handle->watch_count; i++) {
        struct handle_watch *watch = &handle->watches[i];
        is_needed |= watch->awaits_quorum =
            is_open(watch) && (watch->requires_quorum || watch->on_quorum);
    }
    uint64_t now_ns = handle_now_ns();
    handle->quorum_check_ns = is_needed ? now_ns + QUORUM_CHECK_NS : 0;
    if (is_needed &&
        engine_start(handle->engine, now_ns, &read, on_quorum_checked, handle) == WIRE_OK)
        handle->quorum_check_ns = UINT64_MAX;
}

void handle_tell_quorum(conclave_t *handle, uint64_t id, void (*on_quorum)(void *, bool)) {
    HANDLE_USE(handle);
    struct handle_watch *slot = handle_watch_find_open(handle, id);
    if (slot) slot->on_quorum = on_quorum;
    if (handle->quorum_check_ns == 0) handle->quorum_check_ns = handle_now_ns() + QUORUM_CHECK_NS;
}

enum conclave_status conclave_watch_require_quorum(conclave_t *handle, uint64_t id) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_watch *slot = handle_watch_find_open(handle, id);
    if (!slot) return CONCLAVE_NOT_FOUND;
    slot->requires_quorum = true;
    if (handle->quorum_check_ns == 0) handle->quorum_check_ns = handle_now_ns();
    return CONCLAVE_OK;
}
