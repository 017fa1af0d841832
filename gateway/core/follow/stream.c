// Applies the cluster's events to the mirror (the local copy of the keys), in their order.

#include "follow_internal.h"
#include "mirror/work.h"

#define QUEUE_BYTES_MAX (1024 * MIB) // beyond this, the stream ends with ENGINE_LIMIT
#define ITEM_UNITS      8u           // of applying an event

struct stream_item { // of the queue
    bool is_event;
    union {
        struct engine_progress progress;
        struct wire_happened event; // name and value follow
    };
};
static_assert(sizeof(struct wire_happened) >= sizeof(struct engine_progress), "no gap follows");

struct stream { // a counted box of GLib: tasks and callbacks can outlast stream_close()
    struct mirror_task mirror_task; // first. It drains a long queue
    struct upstream *upstream;
    const struct stream_hooks *hooks; // NULL: it is closed
    void *context;
    uint64_t watch; // 0: it has ended
    GHashTable *uploads;
    GQueue queue;
    uint64_t queued_bytes; // of events, since the queue was last empty
    bool held, fetching, has_task;
    uint8_t *fetched; // the value of the queue's first event
};

static void clear_stream(gpointer box) {
    struct stream *stream = box;
    g_hash_table_unref(stream->uploads);
    g_queue_clear_full(&stream->queue, g_free);
    g_free(stream->fetched);
}

static void let_go(struct stream *stream) {
    g_rc_box_release_full(stream, clear_stream);
}

static struct bytes name_of(const struct wire_happened *event) {
    return (struct bytes){(const uint8_t *)(event + 1), event->name_length};
}

static struct bytes value_of(const struct wire_happened *event) {
    return (struct bytes){(const uint8_t *)(event + 1) + event->name_length, event->value_length};
}

// ---------------------------------------------------------------- applying

static struct record record_of(const struct wire_happened *event, struct bytes value) {
    bool is_put = event->what == WIRE_WHAT_PUT;
    return (struct record){
        .name = name_of(event),
        .value = value,
        .modified = event->revision,
        .number = is_put ? event->token : 0,
        .lease = event->lease,
        .form = event->what == WIRE_WHAT_ENDED ? WIRE_FORM_EXPIRES : event->form & ~WIRE_FORM_LARGE,
        .internal = event->space == WIRE_SPACE_INTERNAL,
        .upload = is_put && (event->form & WIRE_FORM_LARGE) ? large_of(value_of(event)).upload : 0};
}

static void apply(struct stream *stream, const struct wire_happened *event, struct bytes value) {
    const struct record record = record_of(event, value);
    mirror_apply(stream->upstream->keyspace->mirror, &record);
}

// A put that changes only a lease or a TTL has no parts, and the cluster may have freed the value by now.
static bool try_applying_large(struct stream *stream, const struct wire_happened *event) {
    struct mirror *mirror = stream->upstream->keyspace->mirror;
    struct wire_large large = large_of(value_of(event));
    g_autofree uint8_t *value = uploads_take(stream->uploads, large);
    const struct record record = record_of(event, (struct bytes){value, large.length});
    if (value == NULL) return mirror_apply_kept(mirror, &record);
    mirror_apply(mirror, &record);
    return true;
}

// False: its value must be read from the cluster.
static bool try_applying(struct stream *stream, const struct wire_happened *event) {
    if (event->what == WIRE_WHAT_PART) {
        uploads_add_part(stream->uploads, event);
    } else if (event->what == WIRE_WHAT_DROPPED) {
        uploads_drop(stream->uploads, event->lease);
    } else if (event->what == WIRE_WHAT_PUT && (event->form & WIRE_FORM_LARGE)) {
        return try_applying_large(stream, event);
    } else {
        apply(stream, event, value_of(event));
    }
    return true;
}

static void on_fetched(void *context, const struct engine_result *result);

static void fetch(struct stream *stream, const struct wire_happened *event) {
    metrics[COUNT_VALUES_FETCHED]++;
    enum wire_status_code status =
        large_fetch(stream->upstream, name_of(event), large_of(value_of(event)), &stream->fetched,
                    on_fetched, stream);
    stream->fetching = true;
    if (status == WIRE_OK)
        (void)g_rc_box_acquire(stream);
    else
        stream->hooks->ended(stream->context, status);
}

static bool can_drain(const struct stream *stream) {
    return stream->hooks != NULL && !stream->held && !stream->fetching && stream->queue.length > 0;
}

static void drain_some(struct stream *stream, struct slice *slice) {
    for (; can_drain(stream) && !slice_is_over(slice); slice_spend(slice, ITEM_UNITS)) {
        struct stream_item *item = g_queue_peek_head(&stream->queue);
        if (!item->is_event) {
            stream->hooks->progress(stream->context, &item->progress);
        } else if (!try_applying(stream, &item->event)) {
            fetch(stream, &item->event);
            break;
        }
        g_free(g_queue_pop_head(&stream->queue));
    }
}

static bool drain_slice(struct mirror_task *mirror_task, struct slice *slice) {
    struct stream *stream = (struct stream *)mirror_task;
    drain_some(stream, slice);
    if (can_drain(stream)) return true;
    stream->has_task = false;
    let_go(stream);
    return false;
}

// Each new event takes two from the queue, so the queue gets shorter however busy the tasks are.
static void drain(struct stream *stream) {
    (void)g_rc_box_acquire(stream);
    drain_some(stream, &(struct slice){2 * ITEM_UNITS});
    if (stream->has_task || !can_drain(stream)) {
        let_go(stream);
        return;
    }
    stream->has_task = true;
    mirror_task_start(stream->upstream->keyspace->mirror, &stream->mirror_task);
}

static void on_fetched(void *context, const struct engine_result *result) {
    struct stream *stream = context;
    bool gone = result->status == WIRE_NOT_FOUND;
    bool usable = gone || result->status == WIRE_OK;
    if (stream->hooks != NULL && gone) stream->hooks->missed(stream->context);
    if (stream->hooks != NULL && usable) {
        g_autofree struct stream_item *item = g_queue_pop_head(&stream->queue);
        g_assert(item != NULL && item->is_event);
        size_t length = gone ? 0 : large_of(value_of(&item->event)).length;
        apply(stream, &item->event, (struct bytes){stream->fetched, length});
        g_clear_pointer(&stream->fetched, g_free);
    }
    stream->fetching = false;
    if (stream->hooks != NULL && !usable && result->status != ENGINE_TIMEOUT)
        stream->hooks->ended(stream->context, result->status);
    drain(stream); // after a timeout, this asks again
    let_go(stream);
}

// ---------------------------------------------------------------- the engine's watch

static bool must_queue(const struct stream *stream) {
    return stream->held || stream->queue.length > 0;
}

static void on_event(void *context, const struct wire_happened *event) {
    struct stream *stream = context;
    if (!must_queue(stream) && try_applying(stream, event)) return;
    size_t rest = (size_t)event->name_length + event->value_length;
    struct stream_item *item = g_malloc(sizeof *item + rest);
    *item = (struct stream_item){.is_event = true, .event = *event};
    memcpy(item + 1, event + 1, rest);
    if (stream->queue.length == 0) stream->queued_bytes = 0;
    stream->queued_bytes += sizeof *item + rest;
    g_queue_push_tail(&stream->queue, item);
    if (stream->queued_bytes > QUEUE_BYTES_MAX)
        stream->hooks->ended(stream->context, ENGINE_LIMIT);
    else
        drain(stream);
}

static void on_progress(void *context, const struct engine_progress *progress) {
    struct stream *stream = context;
    const struct stream_item item = {.progress = *progress};
    if (must_queue(stream))
        g_queue_push_tail(&stream->queue, g_memdup2(&item, sizeof item));
    else
        stream->hooks->progress(stream->context, progress);
}

static void on_end(void *context, enum wire_status_code status, uint64_t revision) {
    struct stream *stream = context;
    stream->watch = 0;
    stream->hooks->ended(stream->context, status);
}

struct stream *stream_open(struct upstream *upstream, uint64_t from, bool held,
                           const struct stream_hooks *hooks, void *context) {
    struct stream *stream = g_rc_box_new(struct stream);
    *stream = (struct stream){{drain_slice}, upstream, hooks, context, .uploads = uploads_create(),
                              .held = held};
    struct bytes prefix = mirror_prefix(upstream->keyspace->mirror);
    const struct engine_watch_options options = {.space = WIRE_SPACE_KEY,
                                                 .prefix = true,
                                                 .mirrors = true,
                                                 .name = (const char *)prefix.data,
                                                 .name_length = (uint32_t)prefix.length,
                                                 .from = from,
                                                 .on_event = on_event,
                                                 .on_progress = on_progress,
                                                 .on_end = on_end,
                                                 .context = stream};
    upstream->wake(upstream);
    if (engine_watch_open(upstream->engine, upstream_now_ns(upstream), &options, &stream->watch) ==
        WIRE_OK)
        return stream;
    let_go(stream);
    return NULL;
}

void stream_release(struct stream *stream) {
    stream->held = false;
    drain(stream);
}

void stream_close(struct stream *stream) {
    if (stream->watch != 0) (void)engine_watch_close(stream->upstream->engine, stream->watch);
    stream->hooks = NULL;
    if (stream->fetching) engine_give_up_call(stream->upstream->engine, stream);
    let_go(stream);
}
