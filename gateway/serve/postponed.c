// Reads whose responses had no room. Such a response is dropped, and its request is handled again
// when the room is there. Meanwhile it holds no memory but its request, and nothing of the service.
#include "serve/call.h"

#define RETRY_NS (10 * MS_NS)

static void leave(struct rpc_call *call) {
    g_queue_unlink(&call->connection->server->postponed, &call->postponed_link);
    call->postponed_link.data = NULL;
}

// The room is reserved, or all that wait would run, and most of them in vain.
static void resume(struct rpc_call *call) {
    g_assert(call->stage == CALL_POSTPONED);
    leave(call);
    budget_reserve(call, call->wanted_bytes);
    call->wanted_bytes = 0;
    call->stage = CALL_RESUMED;
    call_wake(call);
}

static void retry(int fd, short what, void *context) {
    struct server *server = context;
    // By share: the bytes that the server as a whole has refused, which takes long to find out.
    g_autoptr(GHashTable) refused = g_hash_table_new(NULL, NULL);
    for (GList *link = server->postponed.head, *next; link != NULL; link = next) {
        struct rpc_call *call = link->data;
        size_t bytes = call->wanted_bytes;
        size_t refused_bytes =
            GPOINTER_TO_SIZE(g_hash_table_lookup(refused, call->connection->share));
        next = link->next;
        if (call->is_answered || call->connection->is_crowded ||
            (refused_bytes != 0 && bytes >= refused_bytes / 2) ||
            !budget_is_within_share(call->connection, OUTPUT, bytes))
            continue;
        if (budget_has_room(call->connection, OUTPUT, bytes))
            resume(call);
        else
            g_hash_table_insert(refused, call->connection->share, GSIZE_TO_POINTER(bytes));
    }
    if (server->postponed.length > 0) timer_start(server->retry, RETRY_NS);
}

void postponed_add(struct rpc_call *call) {
    struct server *server = call->connection->server;
    g_assert(call->stage == CALL_HANDLED && !call_streams(call) && call_output_bytes(call) == 0);
    metrics[COUNT_READS_POSTPONED]++;
    call->stage = CALL_POSTPONED;
    call->hooks = NULL;
    call->state = NULL;
    call->postponed_link.data = call;
    g_queue_push_tail_link(&server->postponed, &call->postponed_link);
    if (server->retry == NULL) server->retry = evtimer_new(server->loop, retry, server);
    if (server->postponed.length == 1) timer_start(server->retry, RETRY_NS);
}

void postponed_remove(struct rpc_call *call) {
    if (call->postponed_link.data != NULL) leave(call);
}
