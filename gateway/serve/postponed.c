// Reads whose responses had no room. Such a response is dropped, and its request is handled again
// when the room is there. Meanwhile it holds no memory but its request, and nothing of the service.
#include "serve/call.h"

#define RETRY_NS (10 * MS_NS)

void postponed_remove(struct room_wait *wait) {
    if (wait->link.data == NULL) return;
    g_queue_unlink(&wait->connection->server->postponed, &wait->link);
    wait->link.data = NULL;
}

static void retry(int fd, short what, void *context) {
    struct server *server = context;
    // By share: the bytes that the server as a whole has refused, which takes long to find out.
    g_autoptr(GHashTable) refused = g_hash_table_new(NULL, NULL);
    for (GList *link = server->postponed.head, *next; link != NULL; link = next) {
        struct room_wait *wait = link->data;
        struct connection *connection = wait->connection;
        size_t refused_bytes = GPOINTER_TO_SIZE(g_hash_table_lookup(refused, connection->share));
        next = link->next;
        if (connection->is_crowded || (refused_bytes != 0 && wait->bytes >= refused_bytes / 2) ||
            !budget_is_within_share(connection, OUTPUT, wait->bytes))
            continue;
        if (budget_has_room(connection, OUTPUT, wait->bytes)) {
            postponed_remove(wait);
            wait->resume(wait);
        } else {
            g_hash_table_insert(refused, connection->share, GSIZE_TO_POINTER(wait->bytes));
        }
    }
    if (server->postponed.length > 0) timer_start(server->retry, RETRY_NS);
}

void postponed_add(struct room_wait *wait) {
    struct server *server = wait->connection->server;
    metrics[COUNT_READS_POSTPONED]++;
    wait->link.data = wait;
    g_queue_push_tail_link(&server->postponed, &wait->link);
    if (server->retry == NULL) server->retry = evtimer_new(server->loop, retry, server);
    if (server->postponed.length == 1) timer_start(server->retry, RETRY_NS);
}
