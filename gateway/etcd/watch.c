// Watch: one stream carries any number of watches. Each is a watcher of the mirror.
#include "long_call.h"
#include "mirror/watchers.h"

#define NO_WATCH (-1)
#define CHECKED_WATCHES_MAX                                                                        \
    10000u               // beyond this, the next tick answers all requests for progress together
#define WATCH_BYTES 512u // without its range
#define EVENT_BYTES 96u  // at most what an event's encoding adds to names and values

struct watch_stream {
    struct long_call long_call;
    GHashTable *watches; // by id
    int64_t next_id;
    struct watch *unchecked;        // it is created as soon as the rights are current
    bool owes_progress, has_paused; // a request for progress is open; a watcher was paused
    // What the gateway had acknowledged when progress was asked for, and when notifications were
    // due. The mirror can be behind that, and a client must not see the revision go back.
    uint64_t asked_revision, due_revision;
    struct upstream_wait wait; // for `asked_revision`
    uint64_t checked_watches;  // for requests for progress since the last tick
    uint64_t notify_ns;        // when watches next get their notifications
    uint64_t rights_seen;      // for upstream_review()
};

struct watch {
    struct watcher watcher; // first, so that a watcher is a watch
    struct watch_stream *stream;
    int64_t id, start;
    bool no_put, no_delete, previous, fragment, notify;
    bool had_events; // since the last notification
    uint8_t names[];
};

static struct mirror *mirror_of(const struct watch_stream *stream) {
    return stream->long_call.etcd->mirror;
}

static void send_response(struct watch_stream *stream, Etcd__WatchResponse *response, int64_t id,
                          uint64_t revision) {
    Etcd__ResponseHeader header = etcd_header(stream->long_call.etcd, revision);
    response->header = &header;
    response->watch_id = id;
    rpc_send(stream->long_call.call, &response->base);
    response->header = NULL;
}

static uint64_t bytes_of(const struct watch *watch) {
    return WATCH_BYTES + 2 * watch->watcher.range.from.length + watch->watcher.range.to.length;
}

static void charge(const struct watch *watch, int64_t sign) { // 1 or -1, to its identity
    int64_t bytes = (int64_t)bytes_of(watch);
    share_hold(watch->watcher.share, SHARE_WATCHES, sign);
    share_hold(watch->watcher.share, SHARE_WATCH_BYTES, sign * bytes);
    metrics[GAUGE_WATCH_BYTES] = shares_total(SHARE_WATCH_BYTES);
}

static void free_watch(gpointer watch) {
    charge(watch, -1);
    watcher_remove(mirror_of(((struct watch *)watch)->stream), watch);
    g_free(watch);
}

static void cancel(struct watch *watch, uint64_t compacted, const char *reason) {
    struct watch_stream *stream = watch->stream;
    g_autofree char *text = g_strdup(reason);
    Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
    response.canceled = true;
    response.compact_revision = (int64_t)compacted;
    response.cancel_reason = text;
    send_response(stream, &response, watch->id,
                  compacted != 0 ? 0 : etcd_revision(stream->long_call.etcd));
    g_hash_table_remove(stream->watches, &watch->id);
}

// ---------------------------------------------------------------- events

struct event_message {
    Etcd__Event event;
    Etcd__KeyValue now, previous;
};

// The version before an event at the horizon is not exact, and etcd does not have it either.
static size_t describe(const struct watch *watch, const struct version *version,
                       struct event_message *out) {
    bool is_old = watch->watcher.state != WATCHER_CURRENT &&
                  version->modified <= mirror_state(mirror_of(watch->stream))->horizon;
    const struct version *previous = watch->previous && !is_old ? version_before(version) : NULL;
    etcd__event__init(&out->event);
    out->event.type =
        version->number != 0 ? ETCD__EVENT__EVENT_TYPE__PUT : ETCD__EVENT__EVENT_TYPE__DELETE;
    out->now = view_key_value(version);
    out->event.kv = &out->now;
    size_t bytes = EVENT_BYTES + out->now.key.len + out->now.value.len;
    if (previous == NULL) return bytes;
    out->previous = view_key_value(previous);
    out->event.prev_kv = &out->previous;
    return bytes + out->previous.key.len + out->previous.value.len;
}

// Programs continue after the header's revision, so it must not be ahead of events that follow.
static void send_events(struct watch *watch, const struct version *const *events, size_t count) {
    g_autofree struct event_message *messages = g_new(struct event_message, count);
    g_autofree Etcd__Event **list = g_new(Etcd__Event *, count);
    uint64_t revision = events[count - 1]->modified;
    Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
    response.events = list;
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        if (events[i]->number != 0 ? watch->no_put : watch->no_delete) continue;
        size_t more = describe(watch, events[i], &messages[i]);
        if (watch->fragment && response.n_events > 0 && bytes + more >= ETCD_REQUEST_BYTES) {
            response.fragment = true;
            send_response(watch->stream, &response, watch->id, revision);
            response.n_events = bytes = 0;
        }
        list[response.n_events++] = &messages[i].event;
        bytes += more;
    }
    if (response.n_events == 0) return;
    response.fragment = false;
    send_response(watch->stream, &response, watch->id, revision);
    watch->had_events = true;
}

#define DENIED_TEXT "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

// False: it has cancelled the watch.
static bool check_permission(struct watch *watch) {
    if (denials_check(watch->stream->long_call.upstream, WIRE_MAY_READ, watch->watcher.range))
        return true;
    metrics[COUNT_WATCHES_REFUSED]++;
    cancel(watch, 0, DENIED_TEXT);
    return false;
}

static bool deliver(struct watcher *watcher, const struct version *const *events, size_t count) {
    struct watch *watch = (struct watch *)watcher;
    struct watch_stream *stream = watch->stream;
    if (!long_call_can_send(&stream->long_call)) {
        stream->has_paused = true;
        return false;
    }
    if (check_permission(watch)) send_events(watch, events, count);
    return true;
}

static void compacted(struct watcher *watcher) {
    struct watch *watch = (struct watch *)watcher;
    cancel(watch, mirror_state(mirror_of(watch->stream))->floor, "");
}

// ---------------------------------------------------------------- progress

// A client continues after the revision of a notification. So all its events must be sent, and the watch must
// not begin later.
static gboolean is_behind(gpointer id, gpointer value, gpointer unused) {
    const struct watch *watch = value;
    return !watcher_has_all(&watch->watcher) ||
           watch->start > (int64_t)mirror_state(mirror_of(watch->stream))->revision + 1;
}

static void send_progress(struct watch_stream *stream, int64_t id) {
    Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
    send_response(stream, &response, id, mirror_state(mirror_of(stream))->revision);
}

// A restore takes back what was acknowledged.
static bool has_reached(const struct watch_stream *stream, uint64_t revision) {
    return mirror_state(mirror_of(stream))->revision >=
           min_u64(revision, stream->long_call.etcd->keyspace->acknowledged);
}

// Answers the client's request for progress, once all its watches are up to date.
static void try_progress(struct watch_stream *stream) {
    if (!stream->owes_progress || !has_reached(stream, stream->asked_revision) ||
        g_hash_table_find(stream->watches, is_behind, NULL) != NULL)
        return;
    stream->owes_progress = false;
    if (g_hash_table_size(stream->watches) > 0) send_progress(stream, NO_WATCH);
}

static void try_progress_now(struct watch_stream *stream) {
    if (stream->checked_watches < CHECKED_WATCHES_MAX) try_progress(stream);
    stream->checked_watches += g_hash_table_size(stream->watches);
}

static void on_acknowledged(void *context, enum wire_status_code status) {
    struct watch_stream *stream = context;
    if (!long_call_let_go(&stream->long_call)) return;
    rpc_pause(stream->long_call.call, false);
    try_progress_now(stream);
}

// The stream's further requests wait meanwhile, or they could put the answer off for ever.
static void ask_for_progress(struct watch_stream *stream) {
    struct long_call *long_call = &stream->long_call;
    stream->owes_progress = true;
    stream->asked_revision = long_call->etcd->keyspace->acknowledged;
    if (has_reached(stream, stream->asked_revision)) {
        try_progress_now(stream);
        return;
    }
    rpc_pause(long_call->call, true);
    long_call_hold(long_call);
    stream->wait = (struct upstream_wait){.done = on_acknowledged, .context = stream};
    upstream_await(long_call->upstream, &stream->wait, stream->asked_revision,
                   stream->asked_revision);
}

static void notify(gpointer id, gpointer value, gpointer unused) {
    struct watch *watch = value;
    if (watch->notify && !watch->had_events && !is_behind(id, watch, NULL))
        send_progress(watch->stream, watch->id);
    watch->had_events = false;
}

static void tick(struct long_call *long_call) {
    struct watch_stream *stream = (struct watch_stream *)long_call;
    uint64_t now_ns = upstream_now_ns(long_call->upstream);
    if (upstream_review(long_call->upstream, &stream->rights_seen) != ACCESS_SAME) {
        g_autoptr(GList) watches = g_hash_table_get_values(stream->watches);
        for (GList *each = watches; each != NULL; each = each->next)
            (void)check_permission(each->data);
    }
    stream->checked_watches = 0;
    if (rpc_is_congested(long_call->call)) return;
    try_progress(stream);
    if (now_ns < stream->notify_ns) return;
    if (stream->due_revision == 0) stream->due_revision = long_call->etcd->keyspace->acknowledged;
    if (!has_reached(stream, stream->due_revision)) return;
    stream->due_revision = 0;
    g_hash_table_foreach(stream->watches, notify, NULL);
    stream->notify_ns = now_ns + long_call->etcd->options->progress_ms * MS_NS;
}

// ---------------------------------------------------------------- creating

static const char *find_refusal(const struct watch_stream *stream, const struct watch *watch) {
    if (watch->start < 0) return etcd_error_text(ETCD_COMPACTED);
    if (!denials_check(stream->long_call.upstream, WIRE_MAY_READ, watch->watcher.range))
        return DENIED_TEXT;
    if (range_is_empty(watch->watcher.range)) return "mvcc: watcher range is empty";
    if (watch->id != 0 && g_hash_table_contains(stream->watches, &watch->id))
        return "mvcc: duplicate watch ID provided on the WatchStream";
    if (!share_may_watch(watch->watcher.share, 1)) return etcd_error_text(ETCD_WATCH_QUOTA);
    return share_has_room(watch->watcher.share, SHARE_WATCH_BYTES, bytes_of(watch),
                          SHARE_WATCH_BYTES_MAX)
               ? NULL
               : "conclave: watches take too much memory. Close some, or use another gateway";
}

static void create(struct watch_stream *stream, struct watch *watch) {
    uint64_t revision = etcd_revision(stream->long_call.etcd);
    g_autofree char *refusal = g_strdup(find_refusal(stream, watch));
    Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
    response.created = true;
    if (refusal != NULL) {
        metrics[COUNT_WATCHES_REFUSED]++;
        response.canceled = true;
        response.cancel_reason = refusal;
        send_response(stream, &response, NO_WATCH, revision);
        g_free(watch);
        return;
    }
    if (watch->id == 0) {
        while (g_hash_table_contains(stream->watches, &stream->next_id)) stream->next_id++;
        watch->id = stream->next_id++;
    }
    if (watch->start == 0) watch->start = (int64_t)revision + 1;
    watch->watcher.next = (uint64_t)watch->start;
    g_hash_table_insert(stream->watches, &watch->id, watch);
    charge(watch, 1);
    watcher_add(mirror_of(stream), &watch->watcher);
    send_response(stream, &response, watch->id, revision);
}

static struct range copy_range(struct range range, uint8_t *room) {
    memcpy(room, range.from.data, range.from.length);
    if (range.to.length > 0) memcpy(room + range.from.length, range.to.data, range.to.length);
    return (struct range){{room, range.from.length}, {room + range.from.length, range.to.length}};
}

static struct watch *read_request(struct watch_stream *stream,
                                  const Etcd__WatchCreateRequest *request) {
    static const struct watcher_hooks hooks = {deliver, compacted};
    uint8_t lowest = 0;
    struct view view = {0};
    struct range range =
        view_range(&view, request->key.len > 0 ? request->key : (ProtobufCBinaryData){1, &lowest},
                   request->range_end);
    struct watch *watch = g_malloc(sizeof *watch + range.from.length + range.to.length);
    *watch = (struct watch){.watcher = {&hooks, .share = stream->long_call.upstream->share},
                            .stream = stream,
                            .id = request->watch_id,
                            .start = request->start_revision,
                            .previous = request->prev_kv,
                            .fragment = request->fragment,
                            .notify = request->progress_notify};
    watch->watcher.range = copy_range(range, watch->names);
    view_clear(&view);
    for (size_t i = 0; i < request->n_filters; i++) {
        watch->no_put |= request->filters[i] == ETCD__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
        watch->no_delete |=
            request->filters[i] == ETCD__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE;
    }
    return watch;
}

// ---------------------------------------------------------------- the stream

static void try_creating(struct watch_stream *stream) {
    if (stream->unchecked == NULL) return;
    if (!mirror_state(mirror_of(stream))->open) long_call_end(&stream->long_call, ETCD_LOADING);
    bool can = long_call_has_rights(&stream->long_call);
    rpc_pause(stream->long_call.call, !can);
    if (can) create(stream, g_steal_pointer(&stream->unchecked));
}

static void resume_watch(gpointer id, gpointer watch, gpointer mirror) {
    watcher_resume(mirror, watch);
}

static void resume(struct long_call *long_call) {
    struct watch_stream *stream = (struct watch_stream *)long_call;
    if (stream->has_paused) g_hash_table_foreach(stream->watches, resume_watch, mirror_of(stream));
    stream->has_paused = false;
    try_creating(stream);
}

static void stop(struct long_call *long_call) {
    g_hash_table_remove_all(((struct watch_stream *)long_call)->watches);
}

static void clear(struct long_call *long_call) {
    struct watch_stream *stream = (struct watch_stream *)long_call;
    g_hash_table_unref(stream->watches);
    g_free(stream->unchecked);
}

static struct watch_stream *begin(struct rpc_call *call) {
    static const struct long_call_hooks hooks = {resume, tick, .stop = stop, .clear = clear};
    struct watch_stream *stream = long_call_begin(call, &hooks, sizeof *stream);
    stream->watches = table_of_numbers(free_watch);
    stream->notify_ns = upstream_now_ns(stream->long_call.upstream) +
                        stream->long_call.etcd->options->progress_ms * MS_NS;
    return stream;
}

void watch_on_request(struct rpc_call *call, const ProtobufCMessage *message) {
    const Etcd__WatchRequest *request = (const void *)message;
    struct watch_stream *stream = rpc_state(call) != NULL ? rpc_state(call) : begin(call);
    if (stream->long_call.over) return;
    if (request->request_union_case == ETCD__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST) {
        stream->unchecked = read_request(stream, request->create_request);
        try_creating(stream);
    } else if (request->request_union_case == ETCD__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST) {
        struct watch *watch =
            g_hash_table_lookup(stream->watches, &request->cancel_request->watch_id);
        if (watch != NULL) cancel(watch, 0, "");
    } else if (request->request_union_case == ETCD__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST) {
        ask_for_progress(stream);
    }
}
