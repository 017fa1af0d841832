// Driver for Redis. A lock is a key with a timeout: SET NX PX. A script deletes it if it still
// belongs to the client. Redis has no leases, so a lease is a key that PEXPIRE keeps alive. There
// is no queue.
//
// Commands are pipelined, and replies come in order. So each connection has a ring with the slots
// that wait. With `replicas`, a WAIT follows each burst of writes (from 7.2 on WAITAOF, which also
// waits for the disks). The writes are done when it is answered. WAIT blocks its connection, so
// commands that arrive in the meantime form the next burst.
#include "redis_server.h"

#define WAIT_MS "1000"     // timeout for the replicas
#define NO_SLOT UINT32_MAX // marks the reply to a WAIT in the ring

struct redis_waiting {
    uint32_t slot;
    uint8_t op;
    uint8_t outcome; // reported only when the replicas have the write
};

struct redis_load_connection {
    struct redis_client client;
    struct redis_waiting *ring; // one entry for each slot, and room for WAITs
    uint32_t first, answered,
        end;     // [first, answered) wait for replicas, [answered, end) have no reply yet
    bool unsent; // there are commands to send
    bool begun;  // the socket has accepted only a part of them
    bool waits;  // a WAIT is open
    bool wrote;  // there were writes since the last WAIT
};

struct redis_driver {
    struct load_driver driver; // must be first
    struct driver_options options;
    struct redis_load_connection *connections;
    uint32_t ring_length; // a power of two
    struct redis_server server;
    char base[DRIVER_BASE_BYTES];
};

static struct redis_waiting *ring_entry(const struct redis_driver *r,
                                        struct redis_load_connection *c, uint32_t index) {
    return &c->ring[index & (r->ring_length - 1)];
}

static void expect(const struct redis_driver *r, struct redis_load_connection *c, uint32_t slot,
                   enum load_op op) {
    assert(c->end - c->first < r->ring_length);
    *ring_entry(r, c, c->end++) = (struct redis_waiting){.slot = slot, .op = (uint8_t)op};
    c->unsent = true;
}

// ---------------------------------------------------------------- asking

static void redis_start(struct load_driver *driver, const struct load_call *call) {
    struct redis_driver *r = (struct redis_driver *)driver;
    struct redis_load_connection *c = &r->connections[call->slot % r->options.connections];
    char name[DRIVER_NAME_BYTES], lease[DRIVER_NAME_BYTES], owner[16];
    driver_name(name, r->base, "", call->name);
    driver_name(lease, r->base, "lease-", call->lease);
    snprintf(owner, sizeof owner, "%" PRIu32, call->slot);
    unsigned long long ttl_ms = r->options.ttl_ms;
    switch (call->op) {
    case LOAD_GRANT:
        redis_queue(&c->client, "SET %s %s PX %llu", lease, owner, ttl_ms);
        break;
    case LOAD_RENEW:
        redis_queue(&c->client, "PEXPIRE %s %llu", lease, ttl_ms);
        break;
    case LOAD_REVOKE: // also the name that was last used with it: it has only one at a time
        redis_queue(&c->client, "DEL %s %s", lease, name);
        break;
    case LOAD_TAKE:
    case LOAD_TRY:
        redis_queue(&c->client, "SET %s %s NX PX %llu", name, owner, ttl_ms);
        break;
    case LOAD_RELEASE:
        redis_queue(&c->client, "EVALSHA %s 1 %s %s", r->server.script, name, owner);
        break;
    case LOAD_HOLDER:
        redis_queue(&c->client, "GET %s", name);
        break;
    default:
        assert(call->op == LOAD_PUT);
        redis_queue(&c->client, "SET %s %s PX %llu", name, DRIVER_VALUE, ttl_ms);
    }
    c->wrote = c->wrote || call->op != LOAD_HOLDER;
    expect(r, c, call->slot, call->op);
}

static void ask_replicas(struct redis_driver *r, struct redis_load_connection *c) {
    if (r->server.waits_for_disks)
        redis_queue(&c->client, "WAITAOF 1 %u " WAIT_MS, r->options.replicas);
    else
        redis_queue(&c->client, "WAIT %u " WAIT_MS, r->options.replicas);
    expect(r, c, NO_SLOT, LOAD_OPS);
    c->waits = true;
    c->wrote = false;
}

static void flush(struct redis_driver *r, struct redis_load_connection *c) {
    if (!c->begun && c->waits) return;
    if (!c->begun && c->wrote && r->options.replicas > 0) ask_replicas(r, c);
    c->begun = tcp_send(c->client.tcp);
    c->unsent = c->begun || (c->wrote && r->options.replicas > 0);
}

// ---------------------------------------------------------------- answers

static enum load_outcome evaluate(struct redis_driver *r, uint8_t op, const redisReply *reply) {
    if (reply->type == REDIS_REPLY_ERROR) {
        remote_say(r->driver.trouble, "%s%s", reply->str,
                   strncmp(reply->str, "NOPERM", 6) == 0 ? ". --prefix chooses other keys" : "");
        return LOAD_FAILED;
    }
    if (reply->type == REDIS_REPLY_NIL && (op == LOAD_TAKE || op == LOAD_TRY)) return LOAD_HELD;
    bool missed = reply->type == REDIS_REPLY_NIL ||
                  (reply->type == REDIS_REPLY_INTEGER && reply->integer == 0);
    if (!missed || op == LOAD_REVOKE) return LOAD_DONE;
    remote_say(r->driver.trouble, "a key has disappeared");
    return LOAD_FAILED;
}

// WAIT was answered. All writes before it are done, if enough replicas have them.
static void finish_replicated_writes(struct redis_driver *r, struct redis_load_connection *c,
                                     const redisReply *reply) {
    // WAITAOF returns [local, replicas], and WAIT returns replicas.
    const redisReply *replicas =
        r->server.waits_for_disks && reply->elements == 2 ? reply->element[1] : reply;
    bool enough = replicas->type == REDIS_REPLY_INTEGER &&
                  replicas->integer >= (long long)r->options.replicas;
    if (!enough) remote_say(r->driver.trouble, "too few replicas have acknowledged");
    while (c->first != c->answered) {
        struct redis_waiting held = *ring_entry(r, c, c->first++);
        bool measured = held.op != LOAD_GRANT && held.op != LOAD_REVOKE;
        enum load_outcome outcome =
            enough || !measured ? (enum load_outcome)held.outcome : LOAD_FAILED;
        if (held.slot != NO_SLOT) r->driver.done(r->driver.context, held.slot, outcome);
    }
}

static void on_reply(struct redis_driver *r, struct redis_load_connection *c,
                     const redisReply *reply) {
    struct redis_waiting *waiting = ring_entry(r, c, c->answered++);
    if (waiting->slot == NO_SLOT) {
        c->waits = false;
        finish_replicated_writes(r, c, reply);
        return;
    }
    waiting->outcome = (uint8_t)evaluate(r, waiting->op, reply);
    if (r->options.replicas > 0 && waiting->op != LOAD_HOLDER) return;
    struct redis_waiting answered = *waiting;
    // A read between such writes keeps its entry in the ring, although it is finished already.
    waiting->slot = NO_SLOT;
    if (c->first + 1 == c->answered) c->first++;
    r->driver.done(r->driver.context, answered.slot, (enum load_outcome)answered.outcome);
}

static void receive(struct redis_driver *r, struct redis_load_connection *c) {
    redis_receive(&c->client);
    for (redisReply *reply; (reply = redis_next_reply(&c->client)) != NULL;) {
        if (c->answered == c->end)
            tcp_break(c->client.tcp, "a reply came without a command");
        else
            on_reply(r, c, reply);
        freeReplyObject(reply);
    }
}

static void redis_poll(struct load_driver *driver, uint64_t wait_ns) {
    struct redis_driver *r = (struct redis_driver *)driver;
    struct pollfd files[DRIVER_CONNECTIONS_MAX];
    uint32_t count = r->options.connections;
    for (uint32_t i = 0; i < count; i++) {
        struct redis_load_connection *c = &r->connections[i];
        if (c->unsent) flush(r, c);
        files[i] = tcp_poll_for(c->client.tcp);
        if (!c->begun) files[i].events = POLLIN; // the next burst stays here until WAIT is answered
        if (files[i].fd >= 0) continue;
        remote_say(driver->trouble, "the connection was lost: %s", tcp_trouble(c->client.tcp));
        driver->lost = true;
    }
    driver_wait(files, count, wait_ns);
    for (uint32_t i = 0; i < count; i++)
        if (files[i].revents & (POLLIN | POLLERR | POLLHUP)) receive(r, &r->connections[i]);
}

// ---------------------------------------------------------------- opening

static void redis_close(struct load_driver *driver) {
    struct redis_driver *r = (struct redis_driver *)driver;
    for (uint32_t i = 0; i < r->options.connections; i++) {
        redis_disconnect(&r->connections[i].client);
        free(r->connections[i].ring);
    }
    free(r->connections);
    free(r);
}

static bool connect_all(struct redis_driver *r, char error[256]) {
    bool good = redis_server_find(&r->server, &r->options, &r->driver.about, error);
    for (uint32_t i = 0; good && i < r->options.connections; i++) {
        struct redis_load_connection *c = &r->connections[i];
        redis_disconnect(&c->client);
        *c = (struct redis_load_connection){.ring = c->ring};
        if (c->ring == NULL) c->ring = driver_allocate(r->ring_length, sizeof *c->ring);
        good = redis_connect(&c->client, &r->server, error);
    }
    return good;
}

static bool redis_reconnect(struct load_driver *driver) {
    struct redis_driver *r = (struct redis_driver *)driver;
    char error[256];
    r->options.replicas = 0; // cleaning up needs none
    return connect_all(r, error);
}

static struct load_driver *redis_open(const struct driver_options *options, char error[256]) {
    struct redis_driver *r = driver_allocate(1, sizeof *r);
    r->options = *options;
    r->ring_length = 2;
    while (r->ring_length < 2 * options->slots + 2) r->ring_length *= 2;
    r->connections = driver_allocate(options->connections, sizeof *r->connections);
    driver_base(r->base, options);
    if (connect_all(r, error)) return &r->driver;
    redis_close(&r->driver);
    return NULL;
}

const struct driver_kind driver_redis = {
    .name = "redis",
    .summary = "pipelined TCP to the primary; acquire: SET NX PX, release: a script that compares",
    .lacks = {[LOAD_RENEW_MANY] = DRIVER_ONE_EACH,
              [LOAD_WAIT] = "Redis has no queue for a lock; clients try again",
              [LOAD_CAMPAIGN] = "Redis has no elections",
              [LOAD_RESIGN] = "Redis has no elections"},
    .open = redis_open,
    .start = redis_start,
    .poll = redis_poll,
    .reconnect = redis_reconnect,
    .close = redis_close,
};
