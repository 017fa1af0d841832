// Driver for ZooKeeper, with its own single-threaded C client. A lock is an ephemeral node. The
// session is the lease, and the library keeps it alive. The driver zookeeper-lock uses the recipe
// in ZooKeeper's documentation: ephemeral sequential nodes, where each client watches the node
// before its own.
#include "zookeeper_servers.h"

#define PATH_BYTES 128u

struct zookeeper_slot {
    struct zookeeper_driver *owner;
    zhandle_t *handle;
    bool exists;             // LOAD_PUT: its node exists
    char path[PATH_BYTES];   // of a lock, or of the parent of a queue
    char node[PATH_BYTES];   // this client's node in the queue
    char before[PATH_BYTES]; // the node before it, which this client watches
};

struct zookeeper_driver {
    struct load_driver driver; // must be first
    struct driver_options options;
    struct zookeeper_servers servers;
    zhandle_t **handles;                // one for each connection
    char parent[DRIVER_BASE_BYTES + 1]; // of all nodes of the run
    struct zookeeper_slot *slots;
    bool queues; // zookeeper-lock
    bool closing;
};

// ---------------------------------------------------------------- answers

static void end_operation(struct zookeeper_slot *slot, int rc) {
    struct zookeeper_driver *z = slot->owner;
    enum load_outcome outcome = rc == ZOK ? LOAD_DONE : rc == ZNODEEXISTS ? LOAD_HELD : LOAD_FAILED;
    if (z->closing) return; // the library reports an error for every open request
    if (outcome == LOAD_FAILED) remote_say(z->driver.trouble, "%s", zerror(rc));
    z->driver.done(z->driver.context, (uint32_t)(slot - z->slots), outcome);
}

static void on_done(int rc, const void *data) {
    end_operation((struct zookeeper_slot *)(uintptr_t)data, rc);
}

static void on_created(int rc, const char *path, const void *data) {
    struct zookeeper_slot *slot = (struct zookeeper_slot *)(uintptr_t)data;
    slot->exists = rc == ZOK;
    end_operation(slot, rc);
}

static void on_value(int rc, const char *value, int length, const struct Stat *stat,
                     const void *data) {
    on_done(rc, data);
}

static void on_stat(int rc, const struct Stat *stat, const void *data) {
    on_done(rc, data);
}

// ---------------------------------------------------------------- the lock recipe

static void check_queue(struct zookeeper_slot *slot);

// The names of sequential nodes end with ten digits.
static long number_of(const char *node) {
    size_t length = strlen(node);
    return length < 10 ? -1 : strtol(node + length - 10, NULL, 10);
}

static void on_gone(zhandle_t *handle, int type, int state, const char *path, void *data) {
    struct zookeeper_slot *slot = data;
    if (type != ZOO_SESSION_EVENT && !slot->owner->closing) check_queue(slot);
}

static void on_watched(int rc, const char *value, int length, const struct Stat *stat,
                       const void *data) {
    struct zookeeper_slot *slot = (struct zookeeper_slot *)(uintptr_t)data;
    if (rc == ZNONODE)
        check_queue(slot); // the node has gone in the meantime, so there is no watch
    else if (rc != ZOK)
        end_operation(slot, rc);
}

static void on_queue(int rc, const struct String_vector *nodes, const void *data) {
    struct zookeeper_slot *slot = (struct zookeeper_slot *)(uintptr_t)data;
    long own = number_of(slot->node), before = -1;
    if (rc != ZOK) {
        end_operation(slot, rc);
        return;
    }
    for (int32_t i = 0; i < nodes->count; i++) {
        long number = number_of(nodes->data[i]);
        if (number >= own || number <= before) continue;
        before = number;
        snprintf(slot->before, sizeof slot->before, "%.100s/%.20s", slot->path, nodes->data[i]);
    }
    if (before < 0) {
        end_operation(slot, ZOK);
        return;
    }
    rc = zoo_awget(slot->handle, slot->before, on_gone, slot, on_watched, slot);
    if (rc != ZOK) end_operation(slot, rc);
}

static void check_queue(struct zookeeper_slot *slot) {
    int rc = zoo_aget_children(slot->handle, slot->path, 0, on_queue, slot);
    if (rc != ZOK) end_operation(slot, rc);
}

static void join(struct zookeeper_slot *slot);

static void on_directory(int rc, const char *path, const void *data) {
    struct zookeeper_slot *slot = (struct zookeeper_slot *)(uintptr_t)data;
    if (rc == ZOK || rc == ZNODEEXISTS)
        join(slot);
    else
        end_operation(slot, rc);
}

static void on_joined(int rc, const char *path, const void *data) {
    struct zookeeper_slot *slot = (struct zookeeper_slot *)(uintptr_t)data;
    if (rc == ZOK) {
        snprintf(slot->node, sizeof slot->node, "%s", path);
        check_queue(slot);
        return;
    }
    if (rc == ZNONODE) // the parent does not exist yet
        rc = zoo_acreate(slot->handle, slot->path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_CONTAINER,
                         on_directory, slot);
    if (rc != ZOK) end_operation(slot, rc);
}

static void join(struct zookeeper_slot *slot) { // enters the queue: a sequential child
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%.100s/p-", slot->path);
    int rc = zoo_acreate(slot->handle, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL,
                         on_joined, slot);
    if (rc != ZOK) end_operation(slot, rc);
}

// ---------------------------------------------------------------- asking

static int create(struct zookeeper_slot *slot) {
    return zoo_acreate(slot->handle, slot->path, DRIVER_VALUE, sizeof DRIVER_VALUE - 1,
                       &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL, on_created, slot);
}

static void zookeeper_start(struct load_driver *driver, const struct load_call *call) {
    struct zookeeper_driver *z = (struct zookeeper_driver *)driver;
    struct zookeeper_slot *slot = &z->slots[call->slot];
    zhandle_t *handle = slot->handle;
    int rc = ZOK;
    snprintf(slot->path, sizeof slot->path, "%s/%" PRIu32, z->parent, call->name);
    switch (call->op) {
    case LOAD_TAKE:
    case LOAD_TRY:
    case LOAD_WAIT:
    case LOAD_CAMPAIGN:
        if (z->queues)
            join(slot);
        else
            rc = create(slot);
        break;
    case LOAD_RELEASE:
    case LOAD_RESIGN:
        rc = zoo_adelete(handle, z->queues ? slot->node : slot->path, -1, on_done, slot);
        break;
    case LOAD_HOLDER:
        rc = zoo_aget(handle, z->queues ? slot->node : slot->path, 0, on_value, slot);
        break;
    default:
        assert(call->op == LOAD_PUT);
        rc = !slot->exists ? create(slot)
                           : zoo_aset(handle, slot->path, DRIVER_VALUE, sizeof DRIVER_VALUE - 1, -1,
                                      on_stat, slot);
    }
    if (rc != ZOK) end_operation(slot, rc);
}

static void zookeeper_poll(struct load_driver *driver, uint64_t wait_ns) {
    struct zookeeper_driver *z = (struct zookeeper_driver *)driver;
    zookeeper_drive(z->handles, z->options.connections, wait_ns);
    for (uint32_t i = 0; i < z->options.connections; i++) {
        if (is_unrecoverable(z->handles[i]) == ZOK) continue;
        remote_say(driver->trouble, "the session was lost");
        driver->lost = true;
    }
}

// ---------------------------------------------------------------- opening

// Closing a session deletes its ephemeral nodes.
static void close_sessions(struct zookeeper_driver *z) {
    z->closing = true;
    for (uint32_t i = 0; i < z->options.connections; i++) {
        if (z->handles[i] != NULL) zookeeper_close(z->handles[i]);
        z->handles[i] = NULL;
    }
}

static bool zookeeper_sweep(struct load_driver *driver) {
    struct zookeeper_driver *z = (struct zookeeper_driver *)driver;
    close_sessions(z);
    return zookeeper_remove_tree(&z->servers, z->parent);
}

static void zookeeper_end(struct load_driver *driver) {
    struct zookeeper_driver *z = (struct zookeeper_driver *)driver;
    close_sessions(z);
    free(z->handles);
    free(z->slots);
    free(z);
}

// "bench-RUN" instead of "bench/RUN", so that runs share no node.
static void name_parent(struct zookeeper_driver *z) {
    char base[DRIVER_BASE_BYTES];
    driver_base(base, &z->options);
    *strrchr(base, '/') = 0;
    *strrchr(base, '/') = '-';
    snprintf(z->parent, sizeof z->parent, "/%s", base + (base[0] == '/'));
}

static bool connect_all(struct zookeeper_driver *z, char error[256]) {
    if (!zookeeper_servers_find(&z->servers, &z->options, &z->driver.about, error)) return false;
    for (uint32_t i = 0; i < z->options.connections; i++) {
        z->handles[i] = zookeeper_connect(&z->servers, z->options.to_leader, error);
        if (z->handles[i] == NULL) return false;
    }
    for (uint32_t i = 0; i < z->options.slots; i++) {
        z->slots[i].owner = z;
        z->slots[i].handle = z->handles[i % z->options.connections];
    }
    return zookeeper_make_parent(z->handles[0], z->parent, error);
}

static struct load_driver *open_any(const struct driver_options *options, bool queues,
                                    char error[256]) {
    struct zookeeper_driver *z = driver_allocate(1, sizeof *z);
    z->options = *options;
    z->queues = queues;
    z->handles = driver_allocate(options->connections, sizeof(zhandle_t *));
    z->slots = driver_allocate(options->slots, sizeof *z->slots);
    name_parent(z);
    if (connect_all(z, error)) return &z->driver;
    zookeeper_end(&z->driver);
    return NULL;
}

static struct load_driver *open_nodes(const struct driver_options *options, char error[256]) {
    return open_any(options, false, error);
}

static struct load_driver *open_queues(const struct driver_options *options, char error[256]) {
    return open_any(options, true, error);
}

#define SESSIONS "a session is the lease, and the library keeps it alive by itself"

const struct driver_kind driver_zookeeper = {
    .name = "zookeeper",
    .summary = "the C client; acquire: create an ephemeral node, release: delete",
    .lacks = {[LOAD_GRANT] = SESSIONS,
              [LOAD_RENEW] = SESSIONS,
              [LOAD_RENEW_MANY] = SESSIONS,
              [LOAD_REVOKE] = SESSIONS,
              [LOAD_WAIT] = "a node does not queue; see zookeeper-lock",
              [LOAD_CAMPAIGN] = "a node does not queue; see zookeeper-lock",
              [LOAD_RESIGN] = "a node does not queue; see zookeeper-lock"},
    .open = open_nodes,
    .start = zookeeper_start,
    .poll = zookeeper_poll,
    .sweep = zookeeper_sweep,
    .close = zookeeper_end,
};

const struct driver_kind driver_zookeeper_lock = {
    .name = "zookeeper-lock",
    .summary = "the C client; acquire and release: the lock recipe with sequential nodes",
    .lacks = {[LOAD_GRANT] = SESSIONS,
              [LOAD_RENEW] = SESSIONS,
              [LOAD_RENEW_MANY] = SESSIONS,
              [LOAD_REVOKE] = SESSIONS,
              [LOAD_TRY] = "the recipe always waits; see zookeeper"},
    .open = open_queues,
    .start = zookeeper_start,
    .poll = zookeeper_poll,
    .sweep = zookeeper_sweep,
    .close = zookeeper_end,
};
