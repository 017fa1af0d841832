// What queries read: an entry, the entries or names with a prefix, and sessions. See service.h.
//
// A client whose index is older than what the mirror knows of deletions may have missed one, and is
// answered at once. For a tree with keys, tombstones reach back to the mirror's load. For a missing
// key or an empty tree, only the history does, so their index is the present revision.
#include "commit/denials.h"
#include "serve/message.h"
#include "service.h"

#define OLD_TREES_MAX 1024u     // that get an index of their own
#define LIGHT_BYTES   (4 * KIB) // that a list may hold while it takes turns with others

static const struct consul_layout *layout_of(const struct consul_query *query) {
    return &query->call.consul->layout;
}

static uint64_t present_of(const struct mirror_state *state) {
    return MAX(state->revision, state->horizon);
}

// ---------------------------------------------------------------- one entry

static void read_entry(struct consul_query *query) {
    const struct mirror *mirror = layout_of(query)->mirror;
    const struct mirror_state *state = mirror_state(mirror);
    if (!denials_check(query->call.pipeline.upstream, WIRE_MAY_READ, query->range)) {
        consul_fail(&query->call, WIRE_DENIED);
        return;
    }
    const struct version *key = mirror_get(mirror, *query->name, state->revision);
    uint64_t changed = key != NULL
                           ? key->modified
                           : MIN(mirror_last_change(mirror, *query->name), present_of(state));
    if (query->index != 0 &&
        (query->index == changed || query->index >= MAX(changed, state->horizon))) {
        consul_query_block(query, state->revision);
        return;
    }
    struct rest_response response = {key != NULL ? 200 : 404};
    if (key != NULL && consul_has(&query->call, "raw")) {
        buffer_add(&response.body, version_value(key));
    } else if (key != NULL) {
        const struct consul_entry entry = consul_entry_in_mirror(mirror, key, state->revision);
        response.content_type = CONSUL_JSON_TYPE;
        buffer_add_text(&response.body, "[");
        consul_entry_to_json(layout_of(query), &entry, &response.body);
        buffer_add_text(&response.body, "]");
    }
    consul_query_answer(query, key != NULL ? changed : present_of(state), &response);
}

// ---------------------------------------------------------------- a prefix

struct consul_listing {
    struct mirror_task mirror_task;
    struct consul_query *query;
    struct mirror_state state; // at its beginning
    struct mirror_pin pin;
    struct walk walk;      // all zeros: it has not begun
    const char *separator; // NULL: it lists entries, and not only their names
    struct bytes *last;    // the last name that it has listed, if that was cut
    uint64_t changed;
    struct buffer out;
};

static void begin_item(struct buffer *out) {
    buffer_add_text(out, buffer_length(out) > 0 ? "," : "[");
}

// Names that are the same up to a separator follow each other.
static void list_name(struct consul_listing *listing, struct bytes name) {
    struct bytes rest = bytes_after(name, listing->query->name->length);
    size_t length = strlen(listing->separator);
    const uint8_t *found =
        length > 0 ? memmem(rest.data, rest.length, listing->separator, length) : NULL;
    if (found != NULL) {
        name = bytes_head(name, (size_t)(found - name.data) + length);
        if (listing->last != NULL && bytes_equal(*listing->last, name)) return;
        g_free(listing->last);
        listing->last = bytes_copy(name);
    }
    begin_item(&listing->out);
    name_to_json(bytes_after(name, layout_of(listing->query)->prefix.length), &listing->out);
}

static void list_key(struct consul_listing *listing, const struct mirror_key *key) {
    const struct consul_query *query = listing->query;
    const struct version *version = key->newest;
    while (version != NULL && version->modified > listing->state.revision) version = version->older;
    if (version == NULL || key->name.length == layout_of(query)->prefix.length ||
        !store_may(query->call.pipeline.upstream, WIRE_MAY_READ, key->name))
        return;
    listing->changed = MAX(listing->changed, version->modified);
    if (query->index != 0 || version->number == 0) return;
    if (listing->separator != NULL) {
        list_name(listing, key->name);
        return;
    }
    const struct consul_entry entry =
        consul_entry_in_mirror(layout_of(query)->mirror, version, listing->state.revision);
    begin_item(&listing->out);
    consul_entry_to_json(layout_of(query), &entry, &listing->out);
}

// A client with this index has seen all changes of the tree.
static uint64_t oldest_current_index(const struct consul_listing *listing) {
    const struct mirror *mirror = layout_of(listing->query)->mirror;
    if (listing->changed == 0) return mirror_state(mirror)->horizon;
    const struct tree_deletions deletions = mirror_tree_deletions(mirror, *listing->query->name);
    return MAX(listing->changed, MAX(deletions.newest, deletions.since));
}

// Any revision from `since` to the present is true for a tree that is older. Apache ShenYu ignores
// an index that it knows from another tree, so each gets its own.
static uint64_t index_of_old_tree(const struct consul_listing *listing, uint64_t since) {
    GHashTable *offsets = listing->query->call.consul->old_trees;
    const struct bytes *name = listing->query->name;
    guint offset = GPOINTER_TO_UINT(g_hash_table_lookup(offsets, name));
    guint next = g_hash_table_size(offsets) + 1;
    if (offset == 0 && next <= OLD_TREES_MAX && since + next <= listing->state.complete)
        g_hash_table_insert(offsets, bytes_copy(*name), GUINT_TO_POINTER(offset = next));
    return since + offset;
}

// Gateways that have loaded at different times give an old tree different indexes. Programs take
// each new index for a change, so a client keeps its own one while that is current.
static uint64_t index_of(const struct consul_listing *listing) {
    const struct mirror *mirror = layout_of(listing->query)->mirror;
    uint64_t present = present_of(&listing->state), seen = listing->query->seen_index;
    if (listing->changed == 0) return present;
    uint64_t index = oldest_current_index(listing);
    if (index > listing->state.horizon) return index;
    if (seen >= index && seen <= MAX(present, listing->state.complete)) return seen;
    bool is_old = index == mirror_tree_deletions(mirror, *listing->query->name).since;
    return is_old ? index_of_old_tree(listing, index) : index;
}

static void answer_listing(struct consul_listing *listing) {
    struct consul_query *query = listing->query;
    bool is_empty = buffer_length(&listing->out) == 0;
    bool is_found = !is_empty || (listing->separator != NULL && query->call.subject[0] == 0);
    if (is_found) buffer_add_text(&listing->out, is_empty ? "[]" : "]");
    struct rest_response response = {is_found ? 200 : 404, is_found ? CONSUL_JSON_TYPE : NULL,
                                     .body = listing->out};
    listing->out = (struct buffer){0};
    consul_query_answer(query, index_of(listing), &response);
}

static void forget_walk(struct consul_listing *listing) {
    walk_clear(&listing->walk);
    listing->walk = (struct walk){0};
    buffer_clear(&listing->out);
    g_clear_pointer(&listing->last, g_free);
}

// With an index, it has only looked for a change. The pin keeps no earlier deletion, so what
// the mirror has forgotten by the end of the walk counts.
static void end_listing(struct consul_listing *listing, enum wire_status_code status) {
    struct consul_query *query = listing->query;
    struct mirror *mirror = query->call.consul->keyspace->mirror;
    mirror_unpin(mirror, &listing->pin);
    if (status != WIRE_OK) {
        consul_fail(&query->call, status);
    } else if (query->index == 0) {
        answer_listing(listing);
    } else if (query->index >= oldest_current_index(listing)) {
        consul_query_block(query, listing->state.revision);
    } else {
        query->index = 0;
        consul_later(&query->call, consul_query_look);
    }
    forget_walk(listing);
    g_free(listing);
}

// [limits] buffers counts only finished lists. So large ones are made one after the other, and hold
// nothing while they wait.
static void become_heavy(struct consul_listing *listing) {
    listing->mirror_task.is_heavy = true;
    forget_walk(listing);
}

static bool list_slice(struct mirror_task *mirror_task, struct slice *slice) {
    struct consul_listing *listing = (struct consul_listing *)mirror_task;
    const struct consul_query *query = listing->query;
    enum wire_status_code status =
        rpc_is_abandoned(query->call.rpc)
            ? ENGINE_CLOSED
            : mirror_check(layout_of(query)->mirror, listing->state.generation);
    if (listing->walk.mirror == NULL)
        listing->walk = walk_begin(layout_of(query)->mirror, query->range);
    for (const struct mirror_key *key;
         status == WIRE_OK && (key = walk_next(&listing->walk, slice)) != NULL;) {
        size_t before = buffer_length(&listing->out);
        list_key(listing, key);
        slice_spend(slice, (buffer_length(&listing->out) - before) / (UNIT_BYTES / 8));
    }
    if (status != WIRE_OK || listing->walk.has_ended) {
        end_listing(listing, status);
        return false;
    }
    if (!mirror_task->is_heavy && buffer_length(&listing->out) > LIGHT_BYTES) become_heavy(listing);
    return true;
}

static void read_prefix(struct consul_query *query) {
    struct mirror *mirror = query->call.consul->keyspace->mirror;
    const struct consul_target *target = &query->call.target;
    struct consul_listing *listing = g_new(struct consul_listing, 1);
    *listing = (struct consul_listing){
        {list_slice, .share = query->call.pipeline.upstream->share}, query, *mirror_state(mirror)};
    if (consul_has(&query->call, "keys")) {
        const char *separator = consul_parameter(target, "separator");
        if (separator == NULL) separator = consul_parameter(target, "seperator"); // Consul has both
        listing->separator = separator != NULL ? separator : "";
    }
    mirror_pin(mirror, &listing->pin, listing->state.revision);
    mirror_task_start(mirror, &listing->mirror_task);
}

static void get_keys(struct consul_call *call) {
    struct consul_query *query = (struct consul_query *)call;
    bool is_prefix = consul_has(call, "keys") || consul_has(call, "recurse");
    if (!is_prefix && call->subject[0] == 0) {
        consul_refuse(call, 400, "Missing key name");
        return;
    }
    query->name = consul_name_of_entry(layout_of(query), call->subject);
    query->end = is_prefix ? g_malloc(query->name->length) : NULL;
    query->range =
        is_prefix ? range_of_prefix(*query->name, query->end) : range_of_name(*query->name);
    consul_query_begin(query, is_prefix ? read_prefix : read_entry);
}

// ---------------------------------------------------------------- sessions

// False: it blocks.
static bool has_news(struct consul_query *query, uint64_t changed) {
    if (query->index == 0 || query->index < changed) return true;
    consul_query_block(query, changed);
    return false;
}

static void answer_sessions(struct consul_query *query, struct buffer out) {
    buffer_add_text(&out, buffer_length(&out) > 0 ? "]" : "[]");
    consul_query_answer(query, query->call.consul->sessions_changed,
                        &(struct rest_response){200, CONSUL_JSON_TYPE, .body = out});
}

static void read_session(struct consul_query *query) {
    struct consul_session session;
    struct buffer out = {0};
    bool exists = consul_session_find(layout_of(query), query->session, &session);
    if (!has_news(query, exists ? session.created : query->call.consul->sessions_changed)) return;
    if (exists) {
        begin_item(&out);
        consul_session_to_json(&session, &out);
    }
    answer_sessions(query, out);
}

// A user sees the sessions of others only if it may read all entries.
static void read_sessions(struct consul_query *query) {
    const struct consul_layout *layout = layout_of(query);
    const struct upstream *upstream = query->call.pipeline.upstream;
    const char *node = query->call.subject;
    struct stored_name room[2];
    struct consul_session session;
    struct buffer out = {0};
    if (!has_news(query, query->call.consul->sessions_changed)) return;
    bool sees_all =
        upstream_may(upstream, WIRE_MAY_READ, range_of_prefix(layout->prefix, room->data));
    struct cursor cursor = consul_session_cursor(layout, room);
    for (const struct version *key;
         (key = cursor_next(&cursor, mirror_state(layout->mirror)->complete));) {
        if (!consul_session_read(layout, key, &session) ||
            (node[0] != 0 && g_ascii_strcasecmp(node, session.node) != 0) ||
            (!sees_all &&
             session.head.owner != consul_owner_of(session.id.proof, upstream->identity)))
            continue;
        begin_item(&out);
        consul_session_to_json(&session, &out);
    }
    answer_sessions(query, out);
}

static void get_session(struct consul_call *call) {
    struct consul_query *query = (struct consul_query *)call;
    const char *error = consul_id_read(call->subject, &query->session);
    if (error != NULL)
        consul_refuse(call, 500, "%s", error);
    else
        consul_query_begin(query, read_session);
}

static void get_sessions(struct consul_call *call) {
    consul_query_begin((struct consul_query *)call, read_sessions);
}

const struct consul_handler consul_get_keys = {sizeof(struct consul_query), get_keys},
                            consul_get_session = {sizeof(struct consul_query), get_session},
                            consul_get_sessions = {sizeof(struct consul_query), get_sessions};
