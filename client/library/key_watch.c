// Watches of keys with values of any size.
//
// The parts of a large value arrive as events before its put, and are joined in a buffer. That has
// room for one value. If a put needs another one, the watch closes the engine's watch, fetches the
// value, and continues behind that put. So events stay in order without a queue.
//
// With `present` it first lists the keys, and then watches from the revision of the first page, like a
// follower. It lists with RANGE, and uses SCAN where that refuses a large value.
#include "common/entry.h"
#include "feed.h"
#include "handle.h"

#define OWN_IDS (1ull << 63) // apart from those of the engine

static void proceed(struct key_watch *watch);

static struct engine *key_watch_engine_of(const struct key_watch *watch) {
    return watch->slot->handle->engine;
}

static void set_name(struct key_watch_name *name, const void *bytes, size_t length) {
    name->length = (uint8_t)length;
    if (length) memcpy(name->bytes, bytes, length);
}

// False: the callback has closed the watch.
static bool key_watch_tell(struct key_watch *watch, struct conclave_event event) {
    uint64_t id = watch->id;
    handle_tell_event(watch->slot, event);
    return watch->slot->id == id;
}

// False: a value of this length can't be read.
static bool key_watch_make_room(struct key_watch *watch, uint32_t length) {
    if (length < watch->buffer_bytes) return true;
    char *larger =
        watch->reads_large && length <= WIRE_LARGE_MAX ? realloc(watch->buffer, length + 1u) : NULL;
    if (!larger) return false;
    watch->buffer = larger;
    watch->buffer_bytes = length + 1u;
    return true;
}

// Forgets what the buffer has. Returns the memory to free, if any.
static char *take_buffer(struct key_watch *watch) {
    char *buffer = watch->buffer;
    watch->joining.upload = 0;
    watch->buffer = NULL;
    watch->buffer_bytes = 0;
    return buffer;
}

// The buffer has the value of this event. The callback may close the watch.
static bool tell_whole(struct key_watch *watch, struct conclave_event event) {
    watch->buffer[event.unread_length] = 0;
    event.what = CONCLAVE_PUT;
    event.value = watch->buffer;
    event.value_length = event.unread_length;
    event.unread_length = 0;
    char *own = take_buffer(watch);
    bool is_open = key_watch_tell(watch, event);
    free(own);
    return is_open;
}

static void key_watch_end(struct key_watch *watch, enum wire_status_code status,
                          uint64_t revision) {
    free(take_buffer(watch));
    handle_end_watch(watch->slot, status, revision);
}

static void stop_watching(struct key_watch *watch) {
    if (watch->watching) (void)engine_watch_close(key_watch_engine_of(watch), watch->watching);
    watch->watching = 0;
}

// For each answer. False: the watch was closed meanwhile, and its slot is free now.
static bool key_watch_take_answer(struct key_watch *watch) {
    watch->asking = false;
    if (watch->slot->id != HANDLE_WATCH_CLOSING) return true;
    watch->slot->id = 0;
    return false;
}

// ---------------------------------------------------------------- large values

static void join_part(struct key_watch *watch, const struct wire_happened *part) {
    struct key_watch_joining *joining = &watch->joining;
    uint32_t length = (uint32_t)(part->token >> 32), number = (uint32_t)part->token;
    if (length > WIRE_LARGE_MAX || !key_watch_make_room(watch, length)) return;
    if (joining->upload == 0)
        *joining = (struct key_watch_joining){part->lease, length, wire_large_parts(length)};
    if (joining->upload != part->lease || joining->length != length ||
        number >= wire_large_parts(length) || joining->seen[number / 64] >> number % 64 & 1)
        return;
    uint32_t offset = number * WIRE_VALUE_MAX;
    if (part->value_length != min_u32(WIRE_VALUE_MAX, length - offset)) return;
    memcpy(watch->buffer + offset, (const char *)(part + 1) + part->name_length,
           part->value_length);
    joining->seen[number / 64] |= 1ull << number % 64;
    joining->missing--;
}

static void start_fetch(struct key_watch *watch);

static void key_watch_on_fetched(void *context, const struct engine_result *answer) {
    struct key_watch *watch = context;
    if (!key_watch_take_answer(watch)) return;
    switch (answer->status) {
    case WIRE_OK:
        if (tell_whole(watch, watch->fetched)) proceed(watch);
        return;
    case WIRE_NOT_FOUND: // a listed key is left to the event of its change
        free(take_buffer(watch));
        if (watch->listing || key_watch_tell(watch, watch->fetched)) proceed(watch);
        return;
    case ENGINE_TIMEOUT: // no majority of nodes at present
        start_fetch(watch);
        return;
    default:
        key_watch_end(watch, answer->status, 0);
    }
}

static void start_fetch(struct key_watch *watch) {
    enum wire_status_code status =
        engine_fetch(key_watch_engine_of(watch), handle_now_ns(), watch->last.bytes,
                     watch->last.length, watch->large, watch->buffer, key_watch_on_fetched, watch);
    watch->asking = status == WIRE_OK;
    if (!watch->asking) key_watch_end(watch, status, 0);
}

// False: the watch does not continue now, because it fetches the value or was closed.
static bool report(struct key_watch *watch, struct conclave_event event, struct wire_large large) {
    struct key_watch_joining *joining = &watch->joining;
    if (event.what != CONCLAVE_PUT_UNREAD || !key_watch_make_room(watch, large.length))
        return key_watch_tell(watch, event);
    bool joined =
        joining->upload == large.upload && joining->length == large.length && !joining->missing;
    joining->upload = 0;
    if (joined) return tell_whole(watch, event);
    stop_watching(watch);
    set_name(&watch->last, event.name, event.name_length);
    watch->fetched = event;
    watch->fetched.name = watch->last.bytes;
    watch->fetched.value = "";
    watch->large = large;
    start_fetch(watch);
    return false;
}

// ---------------------------------------------------------------- events

static void key_watch_on_event(void *context, const struct wire_happened *from) {
    struct key_watch *watch = context;
    if (from->revision == watch->revision && from->number < watch->number) return;
    watch->revision = from->revision;
    watch->number = from->number + 1;
    if (from->what == WIRE_WHAT_PART) {
        join_part(watch, from);
    } else if (from->what == WIRE_WHAT_DROPPED) {
        if (from->lease == watch->joining.upload) free(take_buffer(watch));
    } else {
        struct wire_large large = {0};
        struct conclave_event event = entry_event(from, &large);
        (void)report(watch, event, large);
    }
}

static void key_watch_on_end(void *context, enum wire_status_code status, uint64_t revision) {
    key_watch_end(context, status, revision);
}

static bool is_paused(void *context) {
    return handle_watch_is_paused(((struct key_watch *)context)->slot);
}

static enum wire_status_code start_watching(struct key_watch *watch) {
    const struct engine_watch_options options = {
        .space = WIRE_SPACE_KEY,
        .prefix = watch->prefix,
        .name = watch->name.bytes,
        .name_length = watch->name.length,
        .from = watch->revision,
        .parts = watch->reads_large,
        .on_event = key_watch_on_event,
        .on_end = key_watch_on_end,
        .is_paused = is_paused,
        .context = watch,
    };
    return engine_watch_open(key_watch_engine_of(watch), handle_now_ns(), &options,
                             &watch->watching);
}

// ---------------------------------------------------------------- the keys that exist

static void key_watch_on_page(void *context, const struct engine_result *page);

static enum wire_status_code key_watch_ask_for_page(struct key_watch *watch, uint16_t op) {
    const struct key_watch_name *name = &watch->name, *last = &watch->last;
    struct engine_call call = {.op = op, .name = name->bytes, .name_length = name->length};
    char bound[CONCLAVE_NAME_MAX];
    if (op == WIRE_OP_RANGE) {
        call.count = watch->prefix ? 0 : 1;
        call.value = last->bytes;
        call.value_length = last->length;
    } else {
        call.value = bound;
        call.value_length = (uint16_t)(watch->prefix ? conclave_prefix_end : conclave_name_end)(
            name->bytes, name->length, bound);
        if (last->length > 0) {
            call.mode = WIRE_SCAN_AFTER;
            call.name = last->bytes;
            call.name_length = last->length;
        }
    }
    enum wire_status_code status =
        engine_start(key_watch_engine_of(watch), handle_now_ns(), &call, key_watch_on_page, watch);
    watch->asking = status == WIRE_OK;
    return status;
}

static void key_watch_take_page(struct key_watch *watch, const struct engine_result *page) {
    struct conclave_entry entry;
    struct wire_large large = {0};
    uint32_t listed = 0;
    if (watch->revision == 0) watch->revision = page->index + 1;
    for (uint32_t at = 0; entry_next(page, &at, &entry, &large); listed++) {
        set_name(&watch->last, entry.name, entry.name_length);
        bool wanted = watch->prefix || entry.name_length == watch->name.length;
        if (wanted && entry.modified < watch->revision &&
            !report(watch, entry_present(&entry, CONCLAVE_SPACE_KEY), large))
            return;
    }
    watch->listing = watch->prefix && listed > 0 && listed < page->total;
    proceed(watch);
}

static void key_watch_on_page(void *context, const struct engine_result *page) {
    struct key_watch *watch = context;
    enum wire_status_code status = page->status;
    if (!key_watch_take_answer(watch)) return;
    if (status == WIRE_OK) key_watch_take_page(watch, page);
    if (status == WIRE_TOO_LARGE || status == ENGINE_TIMEOUT)
        status = key_watch_ask_for_page(watch, status == WIRE_TOO_LARGE ? WIRE_OP_SCAN : page->op);
    if (status != WIRE_OK) key_watch_end(watch, status, 0);
}

// ---------------------------------------------------------------- opening and closing

static enum wire_status_code start_next(struct key_watch *watch) {
    return watch->listing ? key_watch_ask_for_page(watch, WIRE_OP_RANGE) : start_watching(watch);
}

static void proceed(struct key_watch *watch) {
    enum wire_status_code status = start_next(watch);
    if (status != WIRE_OK) key_watch_end(watch, status, 0);
}

static bool key_watch_is_sound(const struct conclave_keys_watch_options *wanted) {
    if (!wanted || !SIZED_FITS(wanted)) return false;
    if (wanted->flags & ~CONCLAVE_READ_NO_LARGE || wanted->reserved != 0) return false;
    return wanted->on_event && name_fits(wanted->name, wanted->name_length) &&
           (wanted->prefix || wanted->name_length > 0) && !(wanted->present && wanted->from);
}

enum conclave_status conclave_keys_watch(conclave_t *handle,
                                         const struct conclave_keys_watch_options *wanted,
                                         uint64_t *id) {
    if (!key_watch_is_sound(wanted)) return CONCLAVE_BAD_REQUEST;
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    struct handle_watch *slot = handle_find_watch(handle, 0);
    if (!slot) return CONCLAVE_LIMIT;
    *slot = (struct handle_watch){.handle = handle,
                                  .waiter = handle->starts_blocking ? pthread_self() : 0,
                                  .on_event = wanted->on_event,
                                  .on_end = wanted->on_end,
                                  .context = wanted->context,
                                  .of_keys = true};
    struct key_watch *watch = &handle->key_watches[slot - handle->watches];
    *watch = (struct key_watch){.slot = slot,
                                .id = OWN_IDS + ++handle->key_watches_opened,
                                .prefix = wanted->prefix != 0,
                                .listing = wanted->present != 0,
                                .reads_large = !(wanted->flags & CONCLAVE_READ_NO_LARGE),
                                .revision = wanted->from};
    set_name(&watch->name, wanted->name, wanted->name_length);
    enum wire_status_code status = start_next(watch);
    if (status != WIRE_OK) return (enum conclave_status)status;
    slot->id = watch->id;
    if (id) *id = watch->id;
    if (watch->listing) handle_flush(handle);
    return CONCLAVE_OK;
}

void key_watch_close(struct key_watch *watch) {
    stop_watching(watch);
    watch->slot->id = watch->asking ? HANDLE_WATCH_CLOSING : 0;
    if (watch->asking) engine_give_up_call(key_watch_engine_of(watch), watch); // it uses the buffer
    free(take_buffer(watch));
}
