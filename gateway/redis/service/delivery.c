// Brings the messages that the mirror hears to their subscribers. A subscriber that would miss one loses its connection,
// which is how Redis tells that.
#include "commit/denials.h"
#include "service.h"

#define UNREAD_BYTES_MAX (32 * MIB) // as in Redis
#define LETTER_COST      128u

struct letter { // a message that waits for the rights of its subscriber
    GBytes *encoded;
    enum topic_kind kind;
    struct bytes *topic_name;
};

static void free_letter(gpointer pointer) {
    struct letter *letter = pointer;
    g_bytes_unref(letter->encoded);
    g_free(letter->topic_name);
    g_free(letter);
}

void delivery_clear(struct subscriber *subscriber) {
    g_queue_clear_full(&subscriber->inbox, free_letter);
    subscriber->inbox_bytes = 0;
}

bool delivery_is_listening(const struct redis_session *session) {
    return !session->pipeline.is_over && session->flow.connection != NULL &&
           session->flow.connection->stage == CONNECTION_OPEN;
}

// Also if its session is over. That may still wait for a command, and its client cannot tell.
void delivery_drop(struct redis_session *session) {
    if (session->flow.connection == NULL || session->flow.connection->stage != CONNECTION_OPEN)
        return;
    metrics[COUNT_REDIS_SUBSCRIBERS_DROPPED]++;
    connection_break(session->flow.connection);
}

void delivery_write(struct redis_session *session, const struct topic *topic, enum topic_kind kind,
                    struct message message) {
    struct reply reply = {session->version};
    reply_push(&reply, kind == TOPIC_PATTERN ? 4 : 3);
    reply_text(&reply, kind == TOPIC_PATTERN ? "pmessage" : "message");
    if (kind == TOPIC_PATTERN) reply_string(&reply, topic->text);
    reply_string(&reply, message.channel);
    reply_string(&reply, message.text);
    metrics[COUNT_REDIS_MESSAGES]++;
    if (session->subscriber.held_change == 0) {
        session_send(session, &reply, 0);
        return;
    }
    reply_append(&session->subscriber.held, &reply);
    reply_clear(&reply);
    flow_account(&session->flow);
}

// A native client can write a message for one of Sentinel's channels.
static void write_message(struct redis_session *session, const struct topic *topic,
                          enum topic_kind kind, GBytes *encoded) {
    struct message message = message_decode(encoded);
    g_autofree struct bytes *name = store_copy_name(&message.channel);
    (void)layout_key(topic->space, *name, &message.channel);
    if (sentinel_owns_channel(message.channel)) return;
    if (store_may(session->pipeline.upstream, WIRE_MAY_READ, *name))
        delivery_write(session, topic, kind, message);
    else if (kind == TOPIC_CHANNEL &&
             !denials_check(session->pipeline.upstream, WIRE_MAY_READ, range_of_name(*name)))
        delivery_drop(session); // its roles have changed
}

// ---------------------------------------------------------------- waiting for rights

static void await_rights(struct redis_session *session);

static void on_rights(void *context, enum wire_status_code status) {
    struct redis_session *session = context;
    struct subscriber *subscriber = &session->subscriber;
    subscriber->awaits_rights = false;
    if (subscriber->inbox.length > 0 && status == WIRE_OK &&
        subscriber->wait.upstream != session->pipeline.upstream &&
        !upstream_rights_are_current(session->pipeline.upstream)) {
        await_rights(session); // another user has logged in meanwhile
        return;
    }
    if (status != WIRE_OK && subscriber->inbox.length > 0) delivery_drop(session);
    for (GList *link = subscriber->inbox.head; link != NULL && delivery_is_listening(session);
         link = link->next) {
        const struct letter *letter = link->data;
        const struct subscription *subscription =
            channels_find(session, letter->kind, letter->topic_name);
        if (subscription != NULL)
            write_message(session, subscription->topic, letter->kind, letter->encoded);
    }
    delivery_clear(subscriber);
    flow_account(&session->flow);
    session_poke(session); // it may be closed
}

static void await_rights(struct redis_session *session) {
    struct subscriber *subscriber = &session->subscriber;
    if (subscriber->awaits_rights) return;
    subscriber->awaits_rights = true;
    subscriber->wait = (struct upstream_wait){on_rights, session};
    upstream_await_rights(session->pipeline.upstream, &subscriber->wait);
}

// ---------------------------------------------------------------- what the mirror tells

// Sends a message to one subscriber, or queues it until the user's rights are current.
static void offer(void *context, struct redis_session *session, const struct topic *topic,
                  enum topic_kind kind) {
    struct subscriber *subscriber = &session->subscriber;
    GBytes *encoded = context;
    if (!delivery_is_listening(session)) return;
    if (session->flow.connection->held.output > UNREAD_BYTES_MAX ||
        !budget_has_room(session->flow.connection, OUTPUT, g_bytes_get_size(encoded))) {
        delivery_drop(session);
    } else if (subscriber->inbox.length == 0 &&
               upstream_rights_are_current(session->pipeline.upstream)) {
        write_message(session, topic, kind, encoded);
    } else {
        const struct letter letter = {g_bytes_ref(encoded), kind, bytes_copy(*topic->name)};
        g_queue_push_tail(&subscriber->inbox, g_memdup2(&letter, sizeof letter));
        subscriber->inbox_bytes += LETTER_COST + g_bytes_get_size(encoded);
        flow_account(&session->flow);
        await_rights(session);
    }
}

void delivery_on_event(void *context, const struct version *event) {
    struct redis *redis = context;
    g_autoptr(GBytes) encoded =
        message_read(&redis->channels.reader, mirror_prefix(redis->keyspace->mirror), event);
    remote_on_event(redis, event);
    if (encoded == NULL) return;
    count_sync_check_lease(redis->count_sync); // the gateway may have stood still
    (void)channels_visit(redis, message_decode(encoded).channel, offer, encoded);
}

void delivery_drop_all(struct redis *redis) {
    for (GList *link = redis->sessions.head; link != NULL; link = link->next)
        if (channels_count(link->data) > 0) delivery_drop(link->data);
}

void delivery_on_reset(void *context) {
    struct redis *redis = context;
    message_reader_clear(&redis->channels.reader);
    remote_forget(&redis->remote, redis->remote.own_lease);
    delivery_drop_all(redis);
}
