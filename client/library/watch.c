// Watches of the public API: converts the engine's events, and adds a zero to their texts.
#include <string.h>

#include "handle.h"

#define SAME(name, wire) static_assert((int)CONCLAVE_##name == (int)WIRE_##wire, #name)
SAME(SPACE_LOCK, SPACE_LOCK);
SAME(SPACE_ELECTION, SPACE_ELECTION);
SAME(SPACE_KEY, SPACE_KEY);
SAME(SPACE_DECISION, SPACE_DECISION);
SAME(GRANTED, WHAT_GRANTED);
SAME(RELEASED, WHAT_RELEASED);
SAME(ENDED, WHAT_ENDED);
SAME(WAS_FORCED, WHAT_FORCED);
SAME(WAS_PREEMPTED, WHAT_PREEMPTED);
SAME(PROCLAIMED, WHAT_PROCLAIMED);
SAME(PUT, WHAT_PUT);
SAME(DELETED, WHAT_DELETED);
SAME(DECIDED, WHAT_DECIDED);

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
    bool known = what >= CONCLAVE_GRANTED && (uint32_t)what < WIRE_WHAT_PART;
    return known ? names[what] : "unknown";
}

static void tell_event(void *context, const struct wire_happened *from) {
    const struct handle_watch *watch = context;
    char name[WIRE_NAME_MAX + 1];
    char value[WIRE_VALUE_MAX + 1];
    uint32_t bytes = from->value_length < WIRE_VALUE_MAX ? from->value_length : WIRE_VALUE_MAX;
    const char *text = (const char *)(from + 1);
    memcpy(name, text, from->name_length);
    memcpy(value, text + from->name_length, bytes);
    name[from->name_length] = 0;
    value[bytes] = 0;
    bool versioned = from->space == WIRE_SPACE_KEY;
    struct conclave_event event = {
        .what = (enum conclave_what)from->what,
        .space = (enum conclave_space)from->space,
        .name = name,
        .value = value,
        .value_length = bytes,
        .revision = from->revision,
        .token = versioned ? 0 : from->token,
        .version = versioned ? from->token : 0,
        .lease = from->lease,
    };
    struct handle_watch copy = *watch;
    HANDLE_CALLBACK(copy.handle);
    copy.on_event(copy.context, &event);
}

static void tell_end(void *context, uint16_t status, uint64_t revision) {
    struct handle_watch watch = *(struct handle_watch *)context;
    ((struct handle_watch *)context)->id = 0;
    HANDLE_CALLBACK(watch.handle);
    if (watch.on_end) watch.on_end(watch.context, (enum conclave_status)status, revision);
}

static struct handle_watch *find_watch(const conclave_t *handle, uint64_t id) { // 0: a free slot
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
    struct handle_watch *slot = find_watch(handle, 0);
    if (!slot) return CONCLAVE_LIMIT;
    struct engine_watch_options look = {
        .space = (uint8_t)watch->space,
        .prefix = watch->prefix,
        .name = watch->name,
        .name_length = (uint32_t)length,
        .from = watch->from,
        .on_event = tell_event,
        .on_end = tell_end,
        .context = slot,
    };
    uint64_t opened = 0;
    uint16_t status = engine_watch_open(handle->engine, handle_now_ns(), &look, &opened);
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

enum conclave_status conclave_watch_close(conclave_t *handle, uint64_t id) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    struct handle_watch *slot = id ? find_watch(handle, id) : NULL;
    if (!slot || !engine_watch_close(handle->engine, id)) return CONCLAVE_NOT_FOUND;
    slot->id = 0;
    return CONCLAVE_OK;
}
