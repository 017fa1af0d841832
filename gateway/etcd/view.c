// See view.h.
#include "view.h"

void view_clear(struct view *view) {
    g_clear_pointer(&view->written, g_array_unref);
    g_clear_pointer(&view->memory, g_ptr_array_unref);
}

void *view_take(struct view *view, size_t bytes) {
    if (view->memory == NULL) view->memory = g_ptr_array_new_with_free_func(g_free);
    void *memory = g_malloc(bytes);
    g_ptr_array_add(view->memory, memory);
    return memory;
}

struct range view_range(struct view *view, ProtobufCBinaryData key, ProtobufCBinaryData end) {
    if (end.len == 1 && end.data[0] == 0) return (struct range){etcd_bytes(key)};
    if (end.len > 0) return (struct range){etcd_bytes(key), etcd_bytes(end)};
    uint8_t *next = view_take(view, key.len + 1);
    if (key.len > 0) memcpy(next, key.data, key.len);
    next[key.len] = 0;
    return (struct range){{next, key.len}, {next, key.len + 1}};
}

void view_note_written(struct view *view, struct range range) {
    if (view->written == NULL) view->written = g_array_new(FALSE, FALSE, sizeof range);
    g_array_append_val(view->written, range);
}

static const struct version *see(const struct view *view, const struct key *key) {
    const struct version *before = key_version(key, view->before);
    if (view->written == NULL || key_version(key, view->after) == before) return before;
    for (guint i = 0; i < view->written->len; i++)
        if (range_contains(g_array_index(view->written, struct range, i), key->name))
            return key_version(key, view->after);
    return before;
}

Etcd__KeyValue view_key_value(const struct version *version) {
    Etcd__KeyValue message = ETCD__KEY_VALUE__INIT;
    message.key = etcd_data(version->key->name);
    message.value = etcd_data(version_value(version));
    message.create_revision = (int64_t)version->created;
    message.mod_revision = (int64_t)version->modified;
    message.version = (int64_t)version->number;
    message.lease = version->lease_id;
    return message;
}

enum etcd_error view_check_revision(const struct mirror *mirror, int64_t revision) {
    const struct mirror_state *state = mirror_state(mirror);
    if (revision <= 0) return ETCD_OK;
    if ((uint64_t)revision > state->revision) return ETCD_FUTURE_REVISION;
    return (uint64_t)revision < state->horizon ? ETCD_COMPACTED : ETCD_OK;
}

// ---------------------------------------------------------------- ranges

bool view_is_sorted(const Etcd__RangeRequest *request) {
    return request->sort_order == ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND ||
           (request->sort_order == ETCD__RANGE_REQUEST__SORT_ORDER__ASCEND &&
            request->sort_target != ETCD__RANGE_REQUEST__SORT_TARGET__KEY);
}

bool view_is_filtered(const Etcd__RangeRequest *request) {
    return (request->min_mod_revision | request->max_mod_revision | request->min_create_revision |
            request->max_create_revision) != 0;
}

static bool is_between(uint64_t revision, int64_t least, int64_t most) {
    return (int64_t)revision >= least && (most == 0 || (int64_t)revision <= most);
}

static bool passes_filters(const Etcd__RangeRequest *request, const struct version *version) {
    return is_between(version->modified, request->min_mod_revision, request->max_mod_revision) &&
           is_between(version->created, request->min_create_revision, request->max_create_revision);
}

static int compare_by(Etcd__RangeRequest__SortTarget target, const struct version *a,
                      const struct version *b) {
    switch (target) {
    case ETCD__RANGE_REQUEST__SORT_TARGET__VERSION:
        return ORDER_OF(a->number, b->number);
    case ETCD__RANGE_REQUEST__SORT_TARGET__CREATE:
        return ORDER_OF(a->created, b->created);
    case ETCD__RANGE_REQUEST__SORT_TARGET__MOD:
        return ORDER_OF(a->modified, b->modified);
    case ETCD__RANGE_REQUEST__SORT_TARGET__VALUE:
        return bytes_compare(version_value(a), version_value(b));
    default:
        return bytes_compare(a->key->name, b->key->name);
    }
}

static gint compare_versions(gconstpointer left, gconstpointer right, gpointer context) {
    const Etcd__RangeRequest *request = *(const Etcd__RangeRequest **)context;
    const struct version *a = *(const struct version *const *)left,
                         *b = *(const struct version *const *)right;
    bool descends = request->sort_order == ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND;
    return compare_by(request->sort_target, descends ? b : a, descends ? a : b);
}

// NULL at the end.
static const struct version *see_next(const struct view *view, struct cursor *cursor,
                                      int64_t revision) {
    if (revision > 0) return cursor_next(cursor, (uint64_t)revision);
    for (const struct key *key; (key = cursor_next_key(cursor)) != NULL;) {
        const struct version *version = see(view, key);
        if (version != NULL) return version;
    }
    return NULL;
}

// `found` has a page of the range, and the first key of the next one. The cursor is behind them.
static int64_t count_after_page(struct view *view, struct cursor *cursor, int64_t revision,
                                const GArray *found) {
    struct counted keys = {
        mirror_state(view->mirror)->generation,
        revision > 0 ? (uint64_t)revision : view->before,
        {g_array_index(found, struct version *, 0)->key->name, cursor->range.to}};
    bool is_revision = revision > 0 || view->written == NULL;
    int64_t count = is_revision ? counts_find(view->counts, keys) : 0;
    if (count == 0)
        for (count = found->len; see_next(view, cursor, revision) != NULL;) count++;
    keys.range.from = g_array_index(found, struct version *, found->len - 1)->key->name;
    if (is_revision) counts_add(view->counts, keys, count - (found->len - 1));
    return count;
}

// If a request names a target but no order, etcd cuts the range before it sorts. Clients get the same here.
static GArray *gather(struct view *view, const Etcd__RangeRequest *request, int64_t *count) {
    bool is_page = request->limit > 0 && !view_is_sorted(request) && !view_is_filtered(request);
    GArray *found = g_array_new(FALSE, FALSE, sizeof(const struct version *));
    struct cursor cursor =
        mirror_cursor(view->mirror, view_range(view, request->key, request->range_end), false);
    for (const struct version *version; (version = see_next(view, &cursor, request->revision));) {
        ++*count;
        if (!request->count_only && passes_filters(request, version))
            g_array_append_val(found, version);
        if (is_page && found->len > request->limit) {
            *count = count_after_page(view, &cursor, request->revision, found);
            break;
        }
    }
    return found;
}

void view_read(struct view *view, const Etcd__RangeRequest *request,
               Etcd__RangeResponse *response) {
    g_autoptr(GArray) found = gather(view, request, &response->count);
    if (view_is_sorted(request) || request->sort_target != ETCD__RANGE_REQUEST__SORT_TARGET__KEY)
        g_array_sort_with_data(found, compare_versions, &request);
    response->more = request->limit > 0 && found->len > request->limit;
    size_t count = response->n_kvs = response->more ? (size_t)request->limit : found->len;
    if (count == 0) return;
    Etcd__KeyValue *messages = view_take(view, count * sizeof *messages);
    response->kvs = view_take(view, count * sizeof *response->kvs);
    for (size_t i = 0; i < count; i++) {
        messages[i] = view_key_value(g_array_index(found, const struct version *, i));
        if (request->keys_only) messages[i].value.len = 0;
        response->kvs[i] = &messages[i];
    }
}
