// Limits the memory that requests and responses hold while they wait.
//
// Output slows its source down first: a call is congested if it has much output, or if its
// connection has. Beyond that, response.c decides. Large messages lose their room earlier than
// small ones, so that locks and leases keep working. If all memory for output is taken, slow
// readers lose their connections.
//
// What one response has beyond the usual size is bulk. Bulk counts only against other bulk, so a
// large list does not stop the calls beside it.
#include "clocks.h"
#include "serve/call.h"

#define FULL_BYTES  (256 * KIB) // of one call's output
#define CATCH_UP_NS SECOND_NS
#define SMALL_BYTES (16 * KIB)
#define USUAL_BYTES CALL_MESSAGE_BYTES // enough for any single key
// A reader is not slow while it takes this part of its output in CATCH_UP_NS.
#define PROGRESS_PARTS 16u

size_t budget_share(const struct connection *connection) {
    return connection->server->options->buffer_bytes / 4;
}

// A client cannot be behind with a response that does not exist yet.
static size_t readable(struct held held) {
    return held.output - held.reserved;
}

static void note_progress(struct connection *connection) {
    connection->behind_since_ns = clock_read_ns(CLOCK_MONOTONIC_COARSE);
    connection->taken_bytes = 0;
}

void budget_note_taken(struct connection *connection, size_t bytes) {
    connection->taken_bytes += bytes;
    if (connection->taken_bytes >= readable(connection->held) / PROGRESS_PARTS)
        note_progress(connection);
}

// What counts against a message of `own` bytes.
static size_t amount(struct held held, enum direction direction, size_t own) {
    if (direction == INPUT) return held.input;
    return own > USUAL_BYTES ? held.output : held.output - held.bulk;
}

void budget_hold(struct connection *connection, struct held now) {
    struct held *total = &connection->server->held;
    if (readable(now) > 0 && readable(connection->held) == 0) note_progress(connection);
    metrics[GAUGE_REQUEST_BYTES] = total->input += now.input - connection->held.input;
    metrics[GAUGE_RESPONSE_BYTES] = total->output += now.output - connection->held.output;
    total->bulk += now.bulk - connection->held.bulk;
    g_assert(now.bulk <= now.output && now.reserved <= now.output && total->bulk <= total->output);
    connection->held = now;
}

static void set_held(struct rpc_call *call, struct held now) {
    struct held all = call->connection->held;
    budget_hold(call->connection, (struct held){all.input + now.input - call->held.input,
                                                all.output + now.output - call->held.output,
                                                all.bulk + now.bulk - call->held.bulk,
                                                all.reserved + now.reserved - call->held.reserved});
    call->held = now;
}

static void relieve(struct rpc_call *call) {
    call->owes_drained = true;
    call_wake(call);
}

static void update_crowding(struct connection *connection) {
    size_t limit = budget_share(connection) / 2, usual = amount(connection->held, OUTPUT, 0);
    if (usual > limit) connection->is_crowded = true;
    if (!connection->is_crowded || usual > limit / 2) return;
    connection->is_crowded = false;
    for (GList *link = connection->calls.head; link != NULL; link = link->next) relieve(link->data);
}

void budget_update(struct rpc_call *call) {
    size_t output = call_output_bytes(call), counted = MAX(output, call->reserved_bytes);
    set_held(call, (struct held){sizeof *call + call->input.room + call->arena.block_bytes, counted,
                                 counted - MIN(counted, USUAL_BYTES),
                                 call->reserved_bytes > 0 ? counted : 0});
    if (output >= FULL_BYTES && !call->is_full) {
        metrics[COUNT_CONGESTIONS]++;
        call->is_full = true;
    } else if (output == 0 && call->is_full) {
        call->is_full = false;
        relieve(call);
    }
    update_crowding(call->connection);
}

void budget_reserve(struct rpc_call *call, size_t bytes) {
    call->reserved_bytes = bytes;
    budget_update(call);
}

void budget_return(struct rpc_call *call) {
    set_held(call, (struct held){0});
}

static bool is_within(size_t held, size_t limit, size_t own) {
    return held <= (own > SMALL_BYTES ? limit - limit / 8 : limit);
}

// ---------------------------------------------------------------- slow readers

// The connection that holds most among those that have not caught up for a while, or NULL.
// *leaving gets what those hold that are about to be closed.
static struct connection *find_slow_reader(const struct server *server, enum direction direction,
                                           size_t own, size_t *leaving) {
    struct connection *worst = NULL;
    uint64_t now_ns = clock_read_ns(CLOCK_MONOTONIC_COARSE);
    *leaving = 0;
    for (GList *link = server->connections.head; link != NULL; link = link->next) {
        struct connection *other = link->data;
        size_t held = amount(other->held, direction, own);
        if (other->stage == CONNECTION_BROKEN)
            *leaving += held;
        else if (held > (worst != NULL ? amount(worst->held, direction, own) : 0) &&
                 readable(other->held) > 0 && now_ns - other->behind_since_ns > CATCH_UP_NS)
            worst = other;
    }
    return worst;
}

// `own`: the bytes of the message that needs it.
static bool make_room(struct server *server, enum direction direction, size_t own) {
    size_t limit = server->options->buffer_bytes;
    if (is_within(amount(server->held, direction, own), limit, own)) return true;
    for (size_t leaving;;) {
        struct connection *worst = find_slow_reader(server, direction, own, &leaving);
        if (is_within(amount(server->held, direction, own) - leaving, limit, own)) return true;
        if (worst == NULL) return false;
        metrics[COUNT_SLOW_READERS]++;
        server_warn(server,
                    "disconnected a client that had not read %llu KiB, because [limits] buffers is "
                    "full",
                    readable(worst->held) / KIB);
        connection_break(worst);
    }
}

// ---------------------------------------------------------------- decisions

bool budget_is_within_share(const struct connection *connection, enum direction direction,
                            size_t own) {
    return is_within(amount(connection->held, direction, own), budget_share(connection), own);
}

// A response itself does not count, so one of any size can be sent.
bool budget_has_room(struct connection *connection, enum direction direction, size_t own) {
    if (direction == OUTPUT && own <= SMALL_BYTES &&
        amount(connection->held, OUTPUT, own) <= FULL_BYTES)
        return true;
    return budget_is_within_share(connection, direction, own) &&
           make_room(connection->server, direction, own);
}

bool budget_is_overrun(const struct connection *connection) {
    const struct server *server = connection->server;
    return connection->held.output > budget_share(connection) &&
           server->held.output > 2 * server->options->buffer_bytes;
}

bool budget_check_input(struct rpc_call *call) {
    budget_update(call);
    if (budget_has_room(call->connection, INPUT, call->held.input)) return true;
    call_fail(call, COUNT_REQUESTS_SHED, RPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
    return false;
}

bool rpc_is_congested(const struct rpc_call *call) {
    return call->is_full || (call->connection->is_crowded && !call_is_urgent(call));
}
