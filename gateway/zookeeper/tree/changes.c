// The operations that change znodes, within one transaction. A znode's *record* is a hidden key
// with its metadata. See changes.h.
#include "changes.h"

#define SEQUENCE_BYTES sizeof "-2147483648"

static uint64_t zxid_of_request(const struct zk_writer *writer) {
    return ZXID_PENDING | writer->index;
}

// ---------------------------------------------------------------- reading

// False: it does not exist, or roles forbid to know that.
static bool read_node(struct zk_writer *writer, struct bytes path, struct zk_node *node) {
    if (!zk_path_is_valid(path)) return false;
    bool exists = zk_node_read(&writer->view, path, node);
    store_read(writer->view.store, node->slot);
    if (!exists || writer->view.store->failure != STORE_GOOD) return false;
    zk_node_count_children(&writer->view, node);
    return true;
}

static bool may(const struct zk_writer *writer, const struct zk_node *node, uint32_t permission) {
    return zk_node_allows(&writer->view, node, writer->caller, permission);
}

// Clients of other protocols change the version through the key.
static bool has_version(struct zk_writer *writer, struct zk_node *node, int32_t version) {
    zk_node_read_data(&writer->view, node);
    if (version == ZK_ANY_VERSION) return true;
    store_read(writer->view.store, node->key_slot);
    return (int32_t)node->record.version == version;
}

// An ephemeral child ends without a write to its parent. So one child gets a guard of its own.
static bool has_children(struct zk_writer *writer, const struct zk_node *node) {
    if (node->record.children == 0) return false;
    const struct zk_entry *entry = zk_index_find(writer->view.tree, node->path);
    struct zk_node child;
    for (const GList *link = entry != NULL ? entry->children.head : NULL; link != NULL;
         link = link->next)
        if (read_node(writer, ((const struct zk_entry *)link->data)->path, &child)) break;
    return true;
}

// ---------------------------------------------------------------- writing

static void write_record(struct zk_writer *writer, const struct zk_node *node) {
    uint8_t room[WIRE_VALUE_MAX];
    store_put(writer->view.store, node->slot, zk_record_write(&node->record, room), 0);
}

// An empty ACL only deletes the parts of the present one.
static void replace_acl(struct zk_writer *writer, struct zk_node *node, struct bytes acl) {
    struct key_store *store = writer->view.store;
    uint32_t old_parts = zk_record_parts(&node->record);
    zk_record_set_acl(&node->record, acl);
    uint32_t parts = zk_record_parts(&node->record);
    uint64_t lease = node->slot->now.has_new_ttl ? node->slot->now.lease
                     : node->slot->base != NULL  ? node->slot->base->lease
                                                 : 0;
    zk_view_count_parts(&writer->view, parts);
    for (uint32_t i = 0; i < MAX(parts, old_parts); i++) {
        struct key_slot *slot = store_find_internal(
            store, zk_name_of_part(&writer->view.tree->layout, node->path, (uint8_t)i));
        if (i >= parts) {
            store_delete(store, slot);
            continue;
        }
        store_put(store, slot, zk_acl_part(acl, (uint8_t)i), 0);
        store_set_lease(store, slot, lease);
    }
}

// A commit has one event for each node, in the order of the records' ranks. Its count of sets
// stands for further ones, so only those of the last node can follow in other requests.
static void order_watch_event(struct zk_writer *writer, const struct zk_node *node,
                              bool only_sets) {
    struct key_store *store = writer->view.store;
    uint32_t rank = node->slot->now.rank;
    writer->must_wait |= node->slot->before.rank != 0 && !(only_sets && rank == store->ranks);
    if (!only_sets || rank == 0) store_rank(store, node->slot);
}

static void write_data(struct zk_writer *writer, struct zk_node *node, struct bytes data) {
    struct zk_record *record = &node->record;
    bool is_first = !node->key_slot->now.has_new_value;
    store_put(writer->view.store, node->key_slot, data, 0);
    node->data = data;
    record->key_version = node->key_version + is_first;
    record->modified = zxid_of_request(writer);
    record->modified_ms = writer->now_ms;
    record->imported = 0;
    record->flags = (record->flags & ~(uint64_t)ZK_RECORD_NULL_DATA) |
                    (data.data == NULL ? ZK_RECORD_NULL_DATA : 0);
}

// A deletion must not need a quota, and any client may be the one that sweeps a container.
static void update_parent(struct zk_writer *writer, struct zk_node *parent, bool is_added) {
    uint8_t room[WIRE_VALUE_MAX];
    parent->record.creates += is_added;
    parent->record.children += is_added ? 1 : -MIN(parent->record.children, 1);
    parent->record.children_changed = zxid_of_request(writer);
    if (is_added)
        write_record(writer, parent);
    else
        store_amend(writer->view.store, parent->slot, zk_record_write(&parent->record, room));
}

static void write_stat(struct zk_writer *writer, const struct zk_node *node) {
    size_t at = writer->reply->len;
    // No guard notices the end of an ephemeral child.
    writer->view.store->wants_barrier |=
        node->record.children > 0 && writer->view.tree->ephemerals > 0;
    const struct zk_stat stat = zk_node_stat(node);
    zk_write_stat(writer->reply, &stat);
    g_array_append_val(writer->stats, at);
}

void zk_resolve_stats(GByteArray *reply, const GArray *stats, uint64_t revision) {
    g_autoptr(GByteArray) resolved = stats->len > 0 ? g_byte_array_new() : NULL;
    for (guint i = 0; i < stats->len; i++) {
        uint8_t *bytes = reply->data + g_array_index(stats, size_t, i);
        struct zk_stat stat = zk_read_stat(&(struct jute_reader){{bytes, ZK_STAT_BYTES}});
        stat.created = zxid_resolve(stat.created, revision);
        stat.modified = zxid_resolve(stat.modified, revision);
        stat.children_changed = zxid_resolve(stat.children_changed, revision);
        zk_write_stat(g_byte_array_set_size(resolved, 0), &stat);
        memcpy(bytes, resolved->data, ZK_STAT_BYTES);
    }
}

// ---------------------------------------------------------------- creating

static bool has_parent(struct bytes path) {
    return path.length > 0 && path.length <= ZK_PATH_MAX &&
           memchr(path.data, '/', path.length) != NULL && memchr(path.data, 0, path.length) == NULL;
}

// The key may be there without a record. It then begins anew.
static void add_node(struct zk_writer *writer, const struct zk_operation *operation,
                     struct zk_node *node, struct bytes acl) {
    struct key_store *store = writer->view.store;
    bool is_container = operation->type == ZK_CREATE_CONTAINER;
    bool is_ephemeral = !is_container && operation->number & ZK_MODE_EPHEMERAL;
    node->record = (struct zk_record){.created = zxid_of_request(writer),
                                      .children_changed = zxid_of_request(writer),
                                      .created_ms = writer->now_ms,
                                      .owner = is_ephemeral ? (uint64_t)writer->session : 0,
                                      .flags = is_container ? ZK_RECORD_CONTAINER : 0};
    node->key_slot = store_find(store, zk_name_of_key(&writer->view.tree->layout, node->path));
    store_delete(store, node->key_slot);
    node->key_version = 1;
    write_data(writer, node, operation->data);
    store_set_lease(store, node->key_slot, is_ephemeral ? writer->lease : 0);
    store_set_lease(store, node->slot, is_ephemeral ? writer->lease : 0);
    replace_acl(writer, node, acl);
    write_record(writer, node);
    order_watch_event(writer, node, false);
    // A client from before a restore may still believe that it holds such a lock.
    if (is_ephemeral && store->upstream->keyspace->barrier.flags & WIRE_BARRIER_CLOSED)
        store_fail(store, STORE_LOCK_DELAY);
}

static enum zk_error create_child(struct zk_writer *writer, const struct zk_operation *operation,
                                  struct zk_node *parent, struct bytes acl) {
    char sequence[SEQUENCE_BYTES] = "";
    struct zk_node node;
    if (operation->number & ZK_MODE_SEQUENTIAL) {
        bool has_ended = parent->record.creates >= INT32_MAX && !writer->wraps_sequences;
        metrics[COUNT_ZOOKEEPER_SEQUENCES_ENDED] += has_ended;
        if (has_ended) return ZK_QUOTA_EXCEEDED;
        g_snprintf(sequence, sizeof sequence, "%010d", (int32_t)parent->record.creates);
    }
    g_autofree struct bytes *path =
        store_make_name(operation->path, bytes_of_text(sequence), (struct bytes){0});
    if (!zk_path_is_valid(*path)) return ZK_BAD_ARGUMENTS;
    if (zk_node_read(&writer->view, *path, &node)) { // otherwise the parent's guard is enough
        store_read(writer->view.store, node.slot);
        return ZK_NODE_EXISTS;
    }
    if (parent->record.owner != 0) return ZK_PARENT_IS_EPHEMERAL;
    if (bytes_begin_with(*path, bytes_of_text("/zookeeper/quota/"))) return ZK_UNIMPLEMENTED;
    add_node(writer, operation, &node, acl);
    update_parent(writer, parent, true);
    jute_write_bytes(writer->reply, *path);
    if (operation->type != ZK_CREATE) write_stat(writer, &node);
    return ZK_OK;
}

// Recipes create all ancestors of their nodes, and go on if those exist. So the root of a subtree
// says so to a role for that subtree, which may not read its parent.
static bool is_root_of_role(struct zk_writer *writer, const struct zk_operation *operation) {
    const struct upstream *upstream = writer->view.store->upstream;
    const struct zk_layout *layout = &writer->view.tree->layout;
    if (!upstream->secure || operation->number & ZK_MODE_SEQUENTIAL ||
        !zk_path_is_valid(operation->path))
        return false;
    g_autofree struct bytes *parent = zk_name_of_record(layout, zk_path_parent(operation->path));
    return !store_may(upstream, WIRE_MAY_READ, *parent) &&
           read_node(writer, operation->path, &(struct zk_node){0});
}

static enum zk_error create(struct zk_writer *writer, const struct zk_operation *operation) {
    struct zk_node parent;
    if (operation->number < 0 || operation->number > ZK_MODE_LAST) return ZK_BAD_ARGUMENTS;
    if (operation->number > ZK_MODE_CONTAINER) return ZK_UNIMPLEMENTED;
    if (operation->type == ZK_CREATE_TTL || !has_parent(operation->path)) return ZK_BAD_ARGUMENTS;
    bool is_open = bytes_equal(operation->list, zk_open_acl());
    g_autoptr(GByteArray) acl = is_open ? NULL : g_byte_array_new();
    if (!is_open && !zk_acl_normalize(operation->list, writer->caller, acl)) return ZK_INVALID_ACL;
    if (is_root_of_role(writer, operation)) return ZK_NODE_EXISTS;
    if (!read_node(writer, zk_path_parent(operation->path), &parent)) return ZK_NO_NODE;
    if (!may(writer, &parent, ZK_MAY_CREATE)) return ZK_NO_AUTH;
    return create_child(writer, operation, &parent,
                        is_open ? zk_open_acl() : (struct bytes){acl->data, acl->len});
}

// ---------------------------------------------------------------- the others

static void remove_node(struct zk_writer *writer, struct zk_node *parent, struct zk_node *node) {
    // Its event is checked with the ACL from before the commit.
    writer->must_wait |= node->slot->before.has_new_value;
    replace_acl(writer, node, (struct bytes){0});
    store_delete(writer->view.store, node->key_slot);
    store_delete(writer->view.store, node->slot);
    order_watch_event(writer, node, false);
    update_parent(writer, parent, false);
}

static enum zk_error delete_node(struct zk_writer *writer, const struct zk_operation *operation) {
    struct zk_node parent, node;
    if (!has_parent(operation->path) || zk_path_is_built_in(operation->path))
        return ZK_BAD_ARGUMENTS;
    if (!read_node(writer, zk_path_parent(operation->path), &parent)) return ZK_NO_NODE;
    if (!may(writer, &parent, ZK_MAY_DELETE)) return ZK_NO_AUTH;
    if (!read_node(writer, operation->path, &node)) return ZK_NO_NODE;
    if (!has_version(writer, &node, operation->number)) return ZK_BAD_VERSION;
    if (has_children(writer, &node)) return ZK_NOT_EMPTY;
    remove_node(writer, &parent, &node);
    return ZK_OK;
}

void zk_sweep_container(struct zk_writer *writer, struct bytes path) {
    struct zk_node parent, node;
    if (!read_node(writer, zk_path_parent(path), &parent) || !read_node(writer, path, &node) ||
        !(node.record.flags & ZK_RECORD_CONTAINER) || node.record.creates == 0 ||
        node.record.children > 0)
        return;
    zk_node_read_data(&writer->view, &node);
    remove_node(writer, &parent, &node);
}

static enum zk_error set_data(struct zk_writer *writer, const struct zk_operation *operation) {
    struct zk_node node;
    if (!zk_path_is_valid(operation->path)) return ZK_BAD_ARGUMENTS;
    if (!read_node(writer, operation->path, &node)) return ZK_NO_NODE;
    if (!may(writer, &node, ZK_MAY_WRITE)) return ZK_NO_AUTH;
    if (!has_version(writer, &node, operation->number)) return ZK_BAD_VERSION;
    store_read(writer->view.store, node.key_slot); // the record will have its version
    write_data(writer, &node, operation->data);
    node.record.version = (uint32_t)(node.record.version + 1);
    node.record.sets++;
    write_record(writer, &node);
    order_watch_event(writer, &node, true);
    write_stat(writer, &node);
    return ZK_OK;
}

static enum zk_error set_acl(struct zk_writer *writer, const struct zk_operation *operation) {
    struct zk_node node;
    g_autoptr(GByteArray) acl = g_byte_array_new();
    if (!zk_path_is_valid(operation->path)) return ZK_BAD_ARGUMENTS;
    if (!zk_acl_normalize(operation->list, writer->caller, acl)) return ZK_INVALID_ACL;
    if (!read_node(writer, operation->path, &node)) return ZK_NO_NODE;
    if (!may(writer, &node, ZK_MAY_ADMIN)) return ZK_NO_AUTH;
    if (operation->number != ZK_ANY_VERSION &&
        (int32_t)node.record.acl_version != operation->number)
        return ZK_BAD_VERSION;
    // Events are checked with the ACL at the end of their commit.
    writer->must_wait |= writer->view.store->ranks > 0;
    replace_acl(writer, &node, (struct bytes){acl->data, acl->len});
    node.record.acl_version = (uint32_t)(node.record.acl_version + 1);
    write_record(writer, &node);
    zk_node_read_data(&writer->view, &node);
    write_stat(writer, &node);
    return ZK_OK;
}

static enum zk_error check(struct zk_writer *writer, const struct zk_operation *operation) {
    struct zk_node node;
    if (!zk_path_is_valid(operation->path)) return ZK_BAD_ARGUMENTS;
    if (!read_node(writer, operation->path, &node)) return ZK_NO_NODE;
    if (!may(writer, &node, ZK_MAY_READ)) return ZK_NO_AUTH;
    return has_version(writer, &node, operation->number) ? ZK_OK : ZK_BAD_VERSION;
}

// ---------------------------------------------------------------- requests

static enum zk_error run_operation(struct zk_writer *writer, const struct zk_operation *operation) {
    switch (operation->type) {
    case ZK_DELETE:
        return delete_node(writer, operation);
    case ZK_SET_DATA:
        return set_data(writer, operation);
    case ZK_SET_ACL:
        return set_acl(writer, operation);
    case ZK_CHECK:
        return check(writer, operation);
    default:
        return create(writer, operation);
    }
}

static bool is_creation(int32_t type) {
    return type == ZK_CREATE || type == ZK_CREATE_2 || type == ZK_CREATE_CONTAINER ||
           type == ZK_CREATE_TTL;
}

bool zk_is_change(int32_t type) {
    return is_creation(type) || type == ZK_DELETE || type == ZK_SET_DATA || type == ZK_SET_ACL ||
           type == ZK_MULTI;
}

// In a multi, the mode decides whether a node is a container, and whether it has a TTL.
static enum zk_error run_operations(struct zk_writer *writer, struct bytes operations) {
    struct jute_reader list = {operations};
    writer->view.acl_parts = &writer->acl_parts;
    for (struct zk_operation next; zk_next_operation(&list, &next); writer->operation++) {
        if (next.type == ZK_CREATE_TTL) next.type = ZK_CREATE;
        if (is_creation(next.type) && next.number == ZK_MODE_CONTAINER)
            next.type = ZK_CREATE_CONTAINER;
        zk_write_result(writer->reply, next.type == ZK_CREATE_CONTAINER ? ZK_CREATE_2 : next.type);
        enum zk_error error = run_operation(writer, &next);
        const struct store_totals *totals = &writer->view.store->totals;
        if (totals->guards + totals->actions > WIRE_LONG_STEPS_MAX ||
            writer->acl_parts > ZK_REQUEST_PARTS_MAX)
            store_fail(writer->view.store, STORE_TOO_MANY_CHANGES);
        if (error != ZK_OK || writer->view.store->failure != STORE_GOOD) return error;
    }
    zk_end_results(writer->reply);
    return ZK_OK;
}

enum zk_error zk_refuse_change(const struct zk_operation *operation, uint32_t failed,
                               enum zk_error error, GByteArray *reply) {
    struct jute_reader list = {operation->list};
    uint32_t count = 0;
    if (operation->type != ZK_MULTI) return error;
    while (zk_next_operation(&list, &(struct zk_operation){0})) count++;
    failed = MIN(failed, count - 1);
    for (uint32_t i = 0; i < count; i++)
        zk_write_failure(reply, i < failed ? ZK_OK : i == failed ? error : ZK_NOT_TRIED);
    zk_end_results(reply);
    return ZK_OK;
}

enum zk_error zk_run_change(struct zk_writer *writer, const struct zk_operation *operation) {
    guint reply_length = writer->reply->len, stats = writer->stats->len;
    if (operation->type != ZK_MULTI) return run_operation(writer, operation);
    enum zk_error error = run_operations(writer, operation->list);
    if (error == ZK_OK) return ZK_OK;
    store_undo_changes(writer->view.store);
    writer->must_wait = false;
    g_byte_array_set_size(writer->reply, reply_length);
    g_array_set_size(writer->stats, stats);
    return zk_refuse_change(operation, writer->operation, error, writer->reply);
}
