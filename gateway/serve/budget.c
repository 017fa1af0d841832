// Limits the memory that requests and responses hold while they wait.
//
// Output slows its source down first: a call is congested if it has much output, or if its connection has.
// Calls are refused only beyond that. Large messages are refused earlier than small ones, so that locks and
// leases keep working. If all memory for output is taken, slow readers lose their connections.
#include "clocks.h"
#include "serve/call.h"

#define FULL_BYTES  (256 * KIB) // of one call's output
#define CATCH_UP_NS SECOND_NS
#define SMALL_BYTES (16 * KIB)

size_t budget_share(const struct connection *connection) {
    return connection->server->options->buffer_bytes / 4;
}

void budget_hold(struct connection *connection, struct held now) {
    struct held *total = &connection->server->held;
    if (now.output > 0 && connection->held.output == 0)
        connection->behind_since_ns = clock_read_ns(CLOCK_MONOTONIC_COARSE);
    metrics[GAUGE_REQUEST_BYTES] = total->input += now.input - connection->held.input;
    metrics[GAUGE_RESPONSE_BYTES] = total->output += now.output - connection->held.output;
    connection->held = now;
}

static void set_held(struct rpc_call *call, struct held now) {
    struct held all = call->connection->held;
    budget_hold(call->connection, (struct held){all.input + now.input - call->held.input,
                                                all.output + now.output - call->held.output});
    call->held = now;
}

static void relieve(struct rpc_call *call) {
    call->owes_drained = true;
    call_wake(call);
}

static void update_crowding(struct connection *connection) {
    size_t limit = budget_share(connection) / 2;
    if (connection->held.output > limit) connection->is_crowded = true;
    if (!connection->is_crowded || connection->held.output > limit / 2) return;
    connection->is_crowded = false;
    for (GList *link = connection->calls.head; link != NULL; link = link->next) relieve(link->data);
}

void budget_update(struct rpc_call *call) {
    size_t output = buffer_length(&call->output);
    set_held(call,
             (struct held){sizeof *call + call->input.room + call->arena.block_bytes, output});
    if (output >= FULL_BYTES && !call->is_full) {
        metrics[COUNT_CONGESTIONS]++;
        call->is_full = true;
    } else if (output == 0 && call->is_full) {
        call->is_full = false;
        relieve(call);
    }
    update_crowding(call->connection);
}

void budget_return(struct rpc_call *call) {
    set_held(call, (struct held){0});
}

static bool is_within(size_t held, size_t limit, size_t own) {
    return held <= (own > SMALL_BYTES ? limit - limit / 8 : limit);
}

// ---------------------------------------------------------------- slow readers

static size_t amount(struct held held, enum direction direction) {
    return direction == INPUT ? held.input : held.output;
}

// The connection that holds most among those that have not caught up for a while, or NULL. *leaving gets what those
// hold that are about to be closed.
static struct connection *find_slow_reader(const struct server *server, enum direction direction,
                                           size_t *leaving) {
    struct connection *worst = NULL;
    uint64_t now_ns = clock_read_ns(CLOCK_MONOTONIC_COARSE);
    *leaving = 0;
    for (GList *link = server->connections.head; link != NULL; link = link->next) {
        struct connection *other = link->data;
        if (other->stage == CONNECTION_BROKEN)
            *leaving += amount(other->held, direction);
        else if (amount(other->held, direction) >
                     (worst != NULL ? amount(worst->held, direction) : 0) &&
                 other->held.output > 0 && now_ns - other->behind_since_ns > CATCH_UP_NS)
            worst = other;
    }
    return worst;
}

// `own`: the bytes of the message that needs it.
static bool make_room(struct server *server, enum direction direction, size_t own) {
    size_t limit = server->options->buffer_bytes;
    if (is_within(amount(server->held, direction), limit, own)) return true;
    for (size_t leaving;;) {
        struct connection *worst = find_slow_reader(server, direction, &leaving);
        if (is_within(amount(server->held, direction) - leaving, limit, own)) return true;
        if (worst == NULL) return false;
        metrics[COUNT_SLOW_READERS]++;
        server_warn(server,
                    "disconnected a client that had not read %llu KiB, because [limits] buffers is "
                    "full",
                    worst->held.output / KIB);
        connection_break(worst);
    }
}

// ---------------------------------------------------------------- decisions

bool budget_has_room(struct connection *connection, enum direction direction, size_t own) {
    if (direction == OUTPUT && own <= SMALL_BYTES && connection->held.output <= FULL_BYTES)
        return true;
    return is_within(amount(connection->held, direction), budget_share(connection), own) &&
           make_room(connection->server, direction, own);
}

bool budget_check_input(struct rpc_call *call) {
    budget_update(call);
    if (budget_has_room(call->connection, INPUT, call->held.input)) return true;
    call_fail(call, COUNT_REQUESTS_SHED, RPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
    return false;
}

// The response itself does not count, so one of any size can be sent.
bool budget_allows_output(const struct rpc_call *call, size_t bytes) {
    return budget_has_room(call->connection, OUTPUT, bytes);
}

bool rpc_is_congested(const struct rpc_call *call) {
    return call->is_full || call->connection->is_crowded;
}
