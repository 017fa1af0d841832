// What the files of the service share. A session is a client's connection. Its requests run in
// order.
//
//   input.c -> session.c -> a command without keys runs at once
//                        -> batch.c: the commands of many sessions share a barrier or a commit
//
// Callbacks only put a session into the queue `ready`. The session goes on, and is freed, in
// redis_flush().
#ifndef CONCLAVE_GATEWAY_REDIS_SERVICE_H
#define CONCLAVE_GATEWAY_REDIS_SERVICE_H

#include "clocks.h"
#include "common/tables.h"
#include "flow/flow.h"
#include "redis/data/message.h"
#include "redis/data/run.h"
#include "redis/data/subscriber_count.h"
#include "redis/redis.h"
#include "redis/resp/reader.h"

// ---------------------------------------------------------------- pattern_index.c
// Finds the patterns that may match a channel, by the plain text at their beginning. So a message
// costs nothing for most other patterns.

#define PATTERN_INDEX_BYTES 64u // the most bytes of that text that the index uses

struct pattern_index {  // starts zeroed, and holds no memory while it is empty
    GHashTable *groups; // by their text
    uint32_t lengths[PATTERN_INDEX_BYTES + 1]; // the number of groups for each length
};

struct indexed_pattern {         // the caller's memory. Start with zeros
    struct pattern_group *group; // NULL: the pattern is in no index
    GList link;
};

void pattern_index_add(struct pattern_index *index, struct indexed_pattern *entry,
                       struct bytes pattern, void *data);
void pattern_index_remove(struct indexed_pattern *entry); // the entry need not be in an index
// Visits the data of the patterns that may match, until the time limit (watchdog.h) passes. `visit`
// must not change the index.
void pattern_index_visit(const struct pattern_index *index, struct bytes channel,
                         void (*visit)(void *context, void *data), void *context);

// ---------------------------------------------------------------- the state

struct instance { // one of the Redis servers that the gateway appears as, each on its own port
    struct redis *redis;
    uint8_t number;
};

struct slow_scripts {
    struct fair_queue sessions; // whose script has outlasted its short first attempt
    GHashTable *owners;    // shares with such a script running. NULL stands for all without a quota
    uint64_t pause_end_ns; // 0: there is no pause
    struct event *pause;
};

struct channels {
    GHashTable *topics[2]; // channels and patterns, by their names in the mirror
    struct mirror_listener listener;
    struct message_reader reader;
    GHashTable *audiences; // the patterns of each identity, by its share
    uint64_t visits;       // numbers the searches for patterns that match a channel
};

struct remote {            // the subscribers at other gateways
    GHashTable *topics[2]; // struct remote_topic, for channels and patterns
    struct pattern_index patterns;
    bool is_indexed;    // the tables have been filled from the mirror
    uint64_t own_lease; // of this gateway, whose counts are left out
};

struct review {          // a periodic check whether idle sessions have lost rights
    struct event *timer; // NULL: the cluster is open
    uint64_t changes;    // keyspace->rights_changes at the last review
    bool is_unfinished;  // a session that has lost its access is still to be closed
};

struct writers { // which client has last changed each key, for CONCLAVE.WRITER
    GHashTable *by_name_hash;
    struct mirror_listener listener;
};

struct redis {
    const struct redis_options *options;
    struct event_base *loop;
    struct keyspace *keyspace;
    struct users *users;
    struct registrar *registrar;
    GPtrArray *roster;    // the gateways, as sentinel.c has last seen them. Or NULL
    struct shared shared; // what the commands of all connections share
    struct instance instances[LAYOUT_INSTANCES];
    GQueue sessions;
    uint64_t first_id, last_id, last_ticket, started_ns;
    struct batcher batcher;
    struct slow_scripts slow;
    struct channels channels;
    struct count_sync *count_sync; // tells other gateways this one's subscriber counts
    struct remote remote;
    struct review review;
    struct writers writers;
    struct fair_queue tracked; // the keys of each identity, the oldest first
};

struct request {
    struct queued_request queued;
    struct arguments *arguments;   // NULL: the request could not be read
    const struct command *command; // NULL: the request gets `error`
    char *error;                   // without the code ERR
    bool is_last;                  // the connection ends after this request
    bool has_pace;                 // pace.c has decided whether the request may bypass the quota
    bool is_synced;                // the request's barrier has returned
    bool is_slow;                  // the request's scripts have outlasted their short first attempt
    uint8_t slow_attempts;         // of a slow script, that have ended in conflicts
    uint64_t deadline_ns;          // of a command that has blocked. 0: not blocked yet
    uint64_t wait_limit_ns;        // of its wait in count_sync_wait(). 0: no wait yet
    uint64_t ticket;               // the request's rank among all commands that have blocked
    uint64_t blocked_revision, blocked_generation; // of the mirror, when the command last blocked
};

enum session_label { LABEL_NAME, LABEL_LIBRARY, LABEL_LIBRARY_VERSION, LABELS };
enum address { ADDRESS_PEER, ADDRESS_OWN, ADDRESSES };

struct tracking_mode {
    bool is_on, is_opt_in, is_opt_out;
    bool skips_own;     // NOLOOP
    bool has_exception; // CLIENT CACHING, for the next command or transaction
};

struct tracking {
    struct tracking_mode mode;
    GHashTable *keys; // NULL, or by their names
    GQueue changed;   // the keys that have changed while the session was busy
};

struct transaction {
    bool is_open, is_spoiled; // after MULTI; a command was refused, so EXEC will abort
    GQueue requests;
    GHashTable *watched; // NULL, or the keys of WATCH
    size_t queued_bytes, watched_bytes;
    char *labels[LABELS];               // those of the session at MULTI
    struct tracking_mode tracking_mode; // likewise
};

struct subscriber {
    GHashTable *subscriptions[2]; // NULL, or by the names of channels and patterns
    size_t bytes;
    struct share *share; // that holds them
    GQueue inbox;        // messages that wait for the user's rights
    size_t inbox_bytes;
    bool awaits_rights;
    // Confirmations wait until the other gateways can count this change, and messages behind them.
    uint64_t held_change; // 0: nothing is held
    struct reply held;
    struct upstream_wait wait;
};

struct slices { // how far a session's oldest request is, if it runs in several batches
    struct progress progress;
    struct mirror_pin pin; // of progress.revision
    uint64_t generation;   // of the mirror
};

struct redis_session {
    struct request_pipeline pipeline;
    struct redis *redis;
    uint64_t id;
    struct redis_namespace space;
    uint8_t version;            // of RESP: 2 or 3
    char *labels[LABELS];       // NULL: not set
    char *addresses[ADDRESSES]; // NULL until clients_address() is asked
    uint64_t opened_ns, active_ns;

    struct flow_control flow;
    struct reader reader;

    GList in_all;
    struct {
        bool has_begun;
        bool had_grace;   // one more review, for its last output
    } dismissal;          // of a session whose user has lost all access
    uint64_t rights_seen; // the last change of the user's rights that was applied
    struct {
        uint64_t until_ns;
        uint32_t count;
    } greetings; // setup commands such as HELLO in this second. A few bypass the quota
    struct upstream_wait wait;
    struct blocking *blocking; // NULL: the session is not blocked
    uint32_t blocked_keys;     // that its first request holds as SHARE_WATCHES
    struct slices slices;
    struct {
        bool has_answer;
        char *error;
    } login;
    struct transaction transaction;
    struct subscriber subscriber;
    struct tracking tracking;
};

// ---------------------------------------------------------------- input.c

extern const struct connection_protocol redis_protocol;
extern const struct flow_hooks redis_flow_hooks;

void request_free(struct request *request);
size_t request_bytes(const struct request *request);

// ---------------------------------------------------------------- session.c

struct redis_session *session_create(const struct instance *instance,
                                     struct connection *connection);
// Runs the session's requests, and may free it. Only for redis_flush(). False: the call was quick.
bool session_advance(struct redis_session *session, uint64_t now_ns);

static inline void session_wait_in(struct redis_session *session, GQueue *queue) {
    pipeline_wait_in(&session->pipeline, queue);
}
static inline void session_resume(struct redis_session *session) {
    pipeline_resume(&session->pipeline);
}
// The session goes on, unless it waits for something.
void session_poke(struct redis_session *session);
void session_end(struct redis_session *session); // after the requests that have begun

static inline struct request *session_head(const struct redis_session *session) {
    return session->pipeline.requests.head != NULL ? session->pipeline.requests.head->data : NULL;
}
static inline struct share *session_share(const struct redis_session *session) {
    return pipeline_share(&session->pipeline);
}
struct run session_run(struct redis_session *session, const struct request *request,
                       struct reply *reply);
void session_send(struct redis_session *session, struct reply *reply,
                  uint64_t revision); // as reply_move()
// Do the buffers have space for this reply? Its first `from` bytes are those of earlier commands.
enum store_failure session_check_reply(struct redis_session *session, const struct reply *reply,
                                       size_t from);
void session_finish_head(struct redis_session *session);
// May the user read all keys or channels among the arguments? False: the reply has an error.
bool session_may_read(struct run *run, struct redis_namespace space, size_t name_bytes_max);
// The error for a status of the cluster with which nothing has changed.
void session_refuse(struct reply *reply, enum wire_status_code status);
// Does the quota `watches` allow so many more? False: the reply has an error.
bool session_may_watch(struct redis_session *session, uint32_t more, struct reply *reply);

// ---------------------------------------------------------------- pace.c

bool pace_pay(struct redis_session *session, struct request *request); // false: waits for the quota
bool pace_is_renewal(const struct run *run); // has the command, alone on its store, only set TTLs?

// ---------------------------------------------------------------- batch.c and slow.c

extern const struct batch_hooks redis_batch_hooks;

void slow_open(struct redis *redis);
void slow_close(struct redis *redis);
void slow_add(struct redis_session *session); // the session's first request is a slow script
bool slow_has_work(const struct redis *redis);
void slow_work(struct redis *redis);
// `owner` is the script's share if that was paced at its beginning, and otherwise NULL.
void slow_end(struct redis *redis, const struct share *owner, uint64_t busy_ns);

// ---------------------------------------------------------------- blocking.c

// Counts the keys as watches until the first request ends. False: the reply has an error.
bool blocking_admit(struct redis_session *session, uint32_t keys, struct reply *reply);
void blocking_release(struct redis_session *session); // the session need not be admitted
// Resumes the session when one of the first `keys` keys of its first request is written after `revision`, or at the
// request's deadline.
void blocking_begin(struct redis_session *session, uint32_t keys, uint64_t revision);
// Has the request missed an element that it would have got from Redis? Ask when a woken request
// finds none.
bool blocking_has_missed(const struct redis_session *session, const struct request *request,
                         uint32_t keys);
void blocking_end(struct redis_session *session); // the session need not be blocked

// ---------------------------------------------------------------- slices.c

// Where the session's first request goes on. After a reset of the mirror, the request begins again.
const struct progress *slices_progress(struct redis_session *session);
void slices_add(struct redis_session *session, struct progress *slice); // clears the slice
void slices_end(struct redis_session *session); // the session need not have slices

// ---------------------------------------------------------------- tracking.c

// Adds what the store's current request has done to *accesses, which is created if it is NULL. The
// accesses point into the store. `is_first`: the request is the session's first.
void tracking_note(const struct redis_session *session, const struct key_store *store,
                   bool is_first, GArray **accesses);
// After the replies of a batch, with the revisions of its job. `accesses` may be NULL.
void tracking_apply(struct redis_session *session, const GArray *accesses, uint64_t before,
                    uint64_t after);
void tracking_flush(struct redis_session *session);           // the session is not busy any more
void tracking_drop_unreadable(struct redis_session *session); // invalidates those keys
void tracking_end(struct redis_session *session);

// ---------------------------------------------------------------- clients.c and writers.c

char *clients_address(struct redis_session *session, enum address which); // a counted string

void writers_open(struct writers *writers);
void writers_close(struct writers *writers);
// Records the session's address as the key's last writer, after its change has been committed.
void writers_note(struct redis_session *session, const struct key_slot *slot, uint64_t revision);

// ---------------------------------------------------------------- transaction.c

void transaction_add(struct redis_session *session, struct request *request,
                     struct reply *reply);                        // takes the request
bool transaction_is_ready(const struct transaction *transaction); // EXEC would run commands
// Undoes what a run of EXEC has done to the session.
void transaction_rewind(struct redis_session *session);
void transaction_clear(struct transaction *transaction);

// ---------------------------------------------------------------- channels.c and delivery.c

struct topic { // a channel or a pattern that has subscribers at this gateway
    struct bytes *name;
    struct redis_namespace space;
    struct bytes text; // as the client has written it: the end of the name
    GQueue subscriptions;

    // Only patterns.c uses these.
    struct share *payer; // of its search bytes
    uint64_t visit;      // the search (channels.visits) whose result is in `matches`
    bool matches;
};

struct subscription {
    GList link; // the link's data is the session
    struct topic *topic;
    struct interest *interest; // of the user's identity in this pattern (patterns.c)
    GList in_interest;
};

void channels_open(struct redis *redis);
void channels_close(struct redis *redis);
uint32_t channels_count(const struct redis_session *session); // of its subscriptions
uint32_t channels_count_kind(const struct redis_session *session, enum topic_kind kind);
void channels_leave_all(struct redis_session *session);
void channels_change_user(struct redis_session *session); // after a change of its upstream
struct subscription *channels_find(const struct redis_session *session, enum topic_kind kind,
                                   const struct bytes *name);
// Visits each subscription that gets the messages of this channel, and returns their number. `visit` may be NULL.
typedef void subscription_visitor(void *context, struct redis_session *session,
                                  const struct topic *topic, enum topic_kind kind);
uint64_t channels_visit(struct redis *redis, struct bytes name, subscription_visitor *visit,
                        void *context);

void delivery_on_event(void *redis, const struct version *event);
void delivery_on_reset(void *redis);
void delivery_drop(struct redis_session *session); // closes a subscriber that would miss a message
void delivery_drop_all(struct redis *redis);
bool delivery_is_listening(const struct redis_session *session); // can it still get messages?
// The message has the channel as the client knows it. The permission is not checked.
void delivery_write(struct redis_session *session, const struct topic *topic, enum topic_kind kind,
                    struct message message);
void delivery_clear(struct subscriber *subscriber);

// ---------------------------------------------------------------- patterns.c

// May the user subscribe to the patterns among the arguments? False: the reply has an error.
bool patterns_check(struct run *run, struct redis_namespace space);
// Call these while the subscription is in its topic's list. It counts for subscriber.share.
void patterns_add(struct redis_session *session, struct subscription *subscription);
void patterns_remove(struct redis_session *session, struct subscription *subscription);
// The part of channels_visit() for patterns. Users who certainly may not read are left out.
uint64_t patterns_visit(struct redis *redis, struct bytes name, subscription_visitor *visit,
                        void *context);

// ---------------------------------------------------------------- count_sync.c and remote.c

struct count_sync *count_sync_create(struct redis *redis);
void count_sync_free(struct count_sync *count_sync);
void count_sync_work(struct count_sync *count_sync);
// Closes the subscribers if the gateway's lease may have ended.
void count_sync_check_lease(struct count_sync *count_sync);
// After each change of the topic's subscriptions. The changes are numbered from 1.
void count_sync_note(struct count_sync *count_sync, enum topic_kind kind, const struct topic *topic,
                     const struct share *share);
uint64_t count_sync_changes(const struct count_sync *count_sync);
// May the client be told that its subscription with this number has succeeded?
bool count_sync_may_confirm(struct count_sync *count_sync, uint64_t change);
// Does the cluster have this topic's changes up to `change`? That is enough to confirm them.
bool count_sync_has_told(const struct count_sync *count_sync, enum topic_kind kind,
                         const struct bytes *name, uint64_t change);
bool count_sync_is_listed(const struct count_sync *count_sync); // in the registry, when checked
// Are all subscribers of the other gateways known?
bool count_sync_is_complete(const struct count_sync *count_sync);
// The session's first request runs again soon. False: the request has waited for long enough.
bool count_sync_wait(struct run *run);

struct remote_topic {
    struct bytes key; // the id
    struct subscriber_count_id id;
    struct bytes *name;
    uint64_t count;
    struct indexed_pattern indexed;
};

void remote_open(struct remote *remote);
void remote_close(struct remote *remote);
void remote_forget(struct remote *remote, uint64_t own_lease);
void remote_on_event(struct redis *redis, const struct version *event);
GHashTable *remote_topics(struct redis *redis, enum topic_kind kind);
// The topic as a client in this namespace would write it. False: it belongs to another one.
bool remote_text(const struct remote_topic *topic, struct redis_namespace space,
                 struct bytes *text);
uint64_t remote_subscribers(struct redis *redis, struct bytes name); // of a channel
uint64_t remote_matches(struct redis *redis, struct redis_namespace space, struct bytes channel);

// ---------------------------------------------------------------- sentinel.c

bool sentinel_owns_channel(struct bytes channel); // as the client has written it
void sentinel_work(struct redis *redis);

// ---------------------------------------------------------------- about.c

bool about_can_serve(const struct redis *redis); // there is a leader, and the mirror is loaded

// ---------------------------------------------------------------- review.c

void review_open(struct redis *redis);
void review_close(struct redis *redis);

// ---------------------------------------------------------------- login.c

bool login_has_certificate(const struct redis_session *session);
// True if the session has a certificate but no user yet, or has a login's answer to collect.
bool login_needs_certificate(const struct redis_session *session);
// False: the session waits, and must ask again afterwards. Otherwise *error is NULL, or a whole error for g_free().
bool login_with_certificate(struct redis_session *session, char **error);
bool login_with_password(struct redis_session *session, struct bytes user, struct bytes password,
                         char **error);
void login_note_missing(const struct redis_session *session); // a command has needed a login
void login_reset(struct redis_session *session);              // as for a new connection
void login_end(struct redis_session *session);

#endif
