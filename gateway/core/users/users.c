// Logs end users in, each with its own connection to the cluster. A user is found by its whole
// credentials, so a wrong password never meets the user whose name it has. It waits for its first
// handshake (trials.h), and is proved when the cluster has told its rights.
#include "users.h"

#include <arpa/inet.h>
#include <conclave/groups.h>
#include <event2/event.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cluster/handles.h"
#include "gateway_api.h"
#include "handshake.h"
#include "logging.h"
#include "password.h"
#include "trials.h"

#define MAINTAIN_US 100000

// Each kind has its own pause between two lines, so that many of one kind cannot hide another.
enum line { LINE_TROUBLE, LINE_PASSWORD, LINE_CERTIFICATE, LINE_STRANGER, LINES };

struct user_key {
    guint hash;
    struct handshake_user credentials;
};

struct user {
    struct user_key key;
    struct users *users;
    struct upstream *upstream;                      // NULL: it waits for its trial
    struct upstream *in_group[CONCLAVE_GROUPS_MAX]; // the other groups
    bool is_proved;
    uint32_t calls;    // that use the upstream, or wait for it
    uint64_t since_ns; // when it began to wait, or to be idle
    GArray *logins;    // struct user_login, without credentials. They wait for `wait`
    struct upstream_wait wait;
    struct trial trial;
    GList idle_node;
    char name[WIRE_IDENTITY_MAX + 1]; // as the credentials claim
    uint8_t bytes[];
};

struct users {
    const struct users_options *options;
    struct cluster *cluster;
    struct keyspace *keyspace;
    struct event *timer;
    uint64_t seed; // so that nobody can choose credentials with the same hash
    uint64_t quiet_ns[LINES];
    uint32_t proved;
    GHashTable *by_key, *by_upstream;
    GQueue idle;      // the oldest first
    GQueue ended;     // their handles cannot be closed in a callback
    struct user *own; // only for its upstreams to other groups
    struct trials trials;
};

static uint64_t now_ns(const struct users *users) {
    return keyspace_now_ns(users->keyspace);
}

static void maintain_soon(struct users *users, bool at_once) {
    if (at_once || !evtimer_pending(users->timer, NULL))
        evtimer_add(users->timer, &(struct timeval){.tv_usec = at_once ? 0 : MAINTAIN_US});
}

// ---------------------------------------------------------------- the log

// Probes without credentials can come all the time.
static bool may_log(struct users *users, enum line kind) {
    if (now_ns(users) < users->quiet_ns[kind]) return false;
    users->quiet_ns[kind] = now_ns(users) + (kind == LINE_STRANGER ? 60 : 1) * SECOND_NS;
    return true;
}

// The caller frees it. A network is an IPv4 address, or the inverted first half of one of IPv6.
static char *network_text(uint64_t network) {
    bool is_v4 = network <= UINT32_MAX;
    const uint64_t v6[2] = {~network};
    const uint32_t v4 = (uint32_t)network;
    char text[INET6_ADDRSTRLEN];
    inet_ntop(is_v4 ? AF_INET : AF_INET6, is_v4 ? (const void *)&v4 : v6, text, sizeof text);
    return g_strconcat(text, is_v4 ? "" : "/64", NULL);
}

static void log_refusal(struct users *users, const struct user_login *login, const char *reason) {
    if (!may_log(users, login->password != NULL ? LINE_PASSWORD : LINE_CERTIFICATE)) return;
    g_autofree char *from = network_text(login->network);
    log_line(LEVEL_WARNING, "audit: refused a %s from %s: %s",
             login->password != NULL ? "password" : "certificate", from, reason);
}

void users_note_anonymous(struct users *users, uint64_t network) {
    metrics[COUNT_LOGINS_MISSING]++;
    if (!may_log(users, LINE_STRANGER)) return;
    g_autofree char *from = network_text(network);
    log_line(LEVEL_WARNING, "audit: refused %s: a client without credentials", from);
}

// ---------------------------------------------------------------- handles

static struct upstream *open_upstream(struct user *user, uint32_t group) {
    struct users *users = user->users;
    const conclave_t *own = upstream_handle(users->keyspace->own);
    struct conclave_options options = cluster_handle_options(users->cluster);
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    options.name = NULL;
    options.cluster = conclave_cluster(own);
    options.groups = conclave_groups(own);
    options.group = group;
    options.operations = users->options->operations;
    options.leases = options.locks = options.watches = 1;
    if (handle_open_for(own, user != users->own ? &user->key.credentials : NULL, &options, &handle,
                        error) == CONCLAVE_OK)
        return cluster_adopt(users->cluster, handle, user->name);
    metrics[COUNT_USER_HANDLES_FAILED]++;
    if (may_log(users, LINE_TROUBLE))
        log_line(LEVEL_WARNING, "cannot open a handle for a user: %s", error);
    return NULL;
}

static uint32_t own_group(const struct users *users) {
    return conclave_group(upstream_handle(users->keyspace->own));
}

struct upstream *users_upstream_to_group(struct users *users, struct upstream *upstream,
                                         uint32_t group) {
    struct user *user = upstream == users->keyspace->own
                            ? users->own
                            : g_hash_table_lookup(users->by_upstream, upstream);
    g_assert(user != NULL && group < CONCLAVE_GROUPS_MAX);
    if (group == own_group(users)) return upstream;
    if (user->in_group[group] == NULL) user->in_group[group] = open_upstream(user, group);
    return user->in_group[group];
}

// ---------------------------------------------------------------- the table

static guint hash_key(gconstpointer key) {
    return ((const struct user_key *)key)->hash;
}

static gboolean keys_are_equal(gconstpointer one, gconstpointer other) {
    const struct handshake_user *a = &((const struct user_key *)one)->credentials,
                                *b = &((const struct user_key *)other)->credentials;
    if (a->kind != b->kind || a->length != b->length) return false;
    uint8_t difference = 0; // its time must not tell how much of a password is right
    for (uint32_t i = 0; i < a->length; i++) difference |= a->bytes[i] ^ b->bytes[i];
    return difference == 0;
}

static struct user *create_user(struct users *users, struct user_key key) {
    struct user *user = g_malloc0(sizeof *user + key.credentials.length);
    user->key = key;
    user->key.credentials.bytes =
        memcpy(user->bytes, key.credentials.bytes, key.credentials.length);
    user->users = users;
    user->since_ns = now_ns(users);
    user->logins = g_array_new(false, false, sizeof(struct user_login));
    user->idle_node.data = user->trial.node.data = user;
    return user;
}

static void free_user(struct user *user) {
    if (user->upstream != NULL) cluster_drop(user->upstream);
    for (uint32_t i = 0; i < CONCLAVE_GROUPS_MAX; i++)
        if (user->in_group[i] != NULL) cluster_drop(user->in_group[i]);
    g_array_unref(user->logins);
    explicit_bzero(user->bytes, user->key.credentials.length);
    g_free(user);
}

static void end_user(struct user *user) {
    struct users *users = user->users;
    g_hash_table_remove(users->by_key, &user->key);
    g_queue_push_tail(&users->ended, user);
    maintain_soon(users, true);
}

static void close_oldest(struct users *users) {
    struct user *user = g_queue_pop_head_link(&users->idle)->data;
    g_assert(user->is_proved && user->calls == 0);
    g_hash_table_remove(users->by_upstream, user->upstream);
    share_hold(user->upstream->share, SHARE_HANDLES, -1);
    metrics[GAUGE_USERS] = --users->proved;
    end_user(user);
}

static void add_call(struct user *user) {
    if (user->calls++ == 0 && user->is_proved) g_queue_unlink(&user->users->idle, &user->idle_node);
}

static void remove_call(struct user *user) {
    g_assert(user != NULL && user->calls > 0);
    if (--user->calls > 0 || !user->is_proved) return;
    user->since_ns = now_ns(user->users);
    g_queue_push_tail_link(&user->users->idle, &user->idle_node);
    maintain_soon(user->users, false);
}

void users_keep(struct users *users, struct upstream *upstream) {
    if (upstream != users->keyspace->own)
        add_call(g_hash_table_lookup(users->by_upstream, upstream));
}

void users_release(struct users *users, struct upstream *upstream) {
    if (upstream != users->keyspace->own)
        remove_call(g_hash_table_lookup(users->by_upstream, upstream));
}

// ---------------------------------------------------------------- logins

static void refuse(struct users *users, const struct user_login *login, enum login_result result,
                   const char *reason) {
    metrics[result == LOGIN_FULL          ? COUNT_LOGINS_OVER_LIMIT
            : result == LOGIN_UNAVAILABLE ? COUNT_LOGINS_UNAVAILABLE
                                          : COUNT_LOGINS_REFUSED]++;
    if (result != LOGIN_UNAVAILABLE)
        log_refusal(users, login, reason);
    else if (may_log(users, LINE_TROUBLE))
        log_line(LEVEL_WARNING, "could not check a client's credentials: %s", reason);
    login->done(login->context, result, NULL, reason);
}

static void answer_logins(struct user *user, enum login_result result, const char *reason) {
    g_autoptr(GArray) logins = user->logins;
    user->logins = g_array_new(false, false, sizeof(struct user_login));
    for (guint i = 0; i < logins->len; i++) {
        const struct user_login *login = &g_array_index(logins, struct user_login, i);
        if (result == LOGIN_ACCEPTED) {
            login->done(login->context, result, user->upstream, NULL);
        } else {
            remove_call(user);
            refuse(user->users, login, result, reason);
        }
    }
}

static void end_trial(struct user *user, enum login_result result, const char *reason) {
    struct users *users = user->users;
    g_assert(!user->is_proved && user->calls == user->logins->len);
    trials_end(&users->trials, &user->trial, now_ns(users), result != LOGIN_ACCEPTED);
    for (guint i = 0; i < user->logins->len; i++)
        trials_remove_call(&users->trials,
                           g_array_index(user->logins, struct user_login, i).network);
    if (result == LOGIN_ACCEPTED) {
        user->is_proved = true;
        g_hash_table_insert(users->by_upstream, user->upstream, user);
        share_hold(user->upstream->share, SHARE_HANDLES, 1);
        metrics[GAUGE_USERS] = ++users->proved;
        metrics[COUNT_USERS_OPENED]++;
        maintain_soon(users, true);
    } else {
        end_user(user);
    }
    answer_logins(user, result, reason);
}

static uint32_t count_refused(const struct users *users) {
    uint32_t count = 0;
    GHashTableIter each;
    g_hash_table_iter_init(&each, users->by_upstream);
    for (gpointer upstream; g_hash_table_iter_next(&each, &upstream, NULL);)
        count += ((const struct upstream *)upstream)->is_refused;
    return count;
}

// A call of a revoked user can stay open for as long as its client likes, so that has no place.
static bool make_room(struct users *users) {
    if (users->proved < users->options->limit) return true;
    if (users->idle.length == 0)
        return users->proved - count_refused(users) < users->options->limit;
    metrics[COUNT_USERS_EVICTED]++;
    close_oldest(users);
    return true;
}

static enum login_result evaluate(const struct user *user, enum wire_status_code status,
                                  const char **reason) {
    const char *problem =
        status != WIRE_OK ? conclave_problem(upstream_handle(user->upstream)) : NULL;
    *reason = problem != NULL ? problem : conclave_status_sentence((enum conclave_status)status);
    if (status == WIRE_OK) return LOGIN_ACCEPTED;
    if (status == WIRE_DENIED) return LOGIN_DENIED;
    if (status != WIRE_UNAUTHENTICATED) return LOGIN_UNAVAILABLE;
    bool has_password = user->key.credentials.kind == HANDSHAKE_USER_PRE_SHARED;
    return has_password && strstr(*reason, HANDSHAKE_PRE_SHARED_OFF) != NULL ? LOGIN_TURNED_OFF
                                                                             : LOGIN_REFUSED;
}

static void on_rights(void *context, enum wire_status_code status) {
    struct user *user = context;
    const char *reason;
    enum login_result result = evaluate(user, status, &reason);
    if (user->is_proved)
        answer_logins(user, result, reason);
    else if (result == LOGIN_ACCEPTED && !make_room(user->users) &&
             !share_has_room(user->upstream->share, SHARE_HANDLES, 1, user->users->options->limit))
        end_trial(user, LOGIN_FULL,
                  "The gateway serves as many users as [users] limit allows: raise it, or use "
                  "another gateway.");
    else
        end_trial(user, result, reason);
}

static void await_rights(struct user *user) {
    user->wait = (struct upstream_wait){.done = on_rights, .context = user};
    upstream_await_rights(user->upstream, &user->wait);
}

static void start_trials(struct users *users) {
    for (struct trial *trial; (trial = trials_start_next(&users->trials, now_ns(users))) != NULL;) {
        struct user *user = trial->node.data;
        handshake_name_user(&user->key.credentials, user->name);
        if ((user->upstream = open_upstream(user, own_group(users))) != NULL)
            await_rights(user);
        else
            end_trial(user, LOGIN_UNAVAILABLE,
                      "The gateway cannot open a handle: its log says why.");
    }
}

#define CROWDED "Too many logins are waiting at this gateway: try again."

static void wait_for_trial(struct users *users, struct user *user, struct user_key key,
                           const struct user_login *login) {
    if (!trials_add_call(&users->trials, login->network)) {
        refuse(users, login, LOGIN_UNAVAILABLE, CROWDED);
        return;
    }
    if (user == NULL) {
        user = create_user(users, key);
        user->trial.network = login->network;
        g_hash_table_insert(users->by_key, &user->key, user);
        trials_add(&users->trials, &user->trial);
        maintain_soon(users, users->trials.waiting.length <= TRIALS_SLOTS);
    }
    add_call(user);
    g_array_append_vals(user->logins, login, 1);
}

static void log_in(struct users *users, const struct user_login *login, struct bytes bytes) {
    const struct user_key key = {
        (guint)XXH3_64bits_withSeed(bytes.data, bytes.length, users->seed),
        {login->password != NULL ? HANDSHAKE_USER_PRE_SHARED : HANDSHAKE_USER_CERTIFICATES,
         (uint32_t)bytes.length, bytes.data}};
    struct user *user = g_hash_table_lookup(users->by_key, &key);
    bool is_proved = user != NULL && user->is_proved;
    if (bytes.length > HANDSHAKE_USER_MAX) {
        refuse(users, login, LOGIN_REFUSED,
               "The certificates have more than 8 KiB: use a shorter chain.");
    } else if (is_proved && upstream_rights_are_current(user->upstream)) {
        add_call(user);
        login->done(login->context, LOGIN_ACCEPTED, user->upstream, NULL);
    } else if (login->fails_fast && !keyspace_has_leader(users->keyspace)) {
        refuse(users, login, LOGIN_UNAVAILABLE,
               "No leader of the cluster answers this gateway: use another one, or try again.");
    } else if (!is_proved) {
        wait_for_trial(users, user, key, login);
    } else {
        add_call(user);
        if (g_array_append_vals(user->logins, login, 1)->len == 1) await_rights(user);
    }
}

static void log_in_with_password(struct users *users, const struct user_login *login) {
    struct password password;
    struct user_login lasting = *login; // it may wait for longer than the caller's text exists
    lasting.password = "";
    if (password_read(login->password, &password) &&
        (login->name == NULL || bytes_equal(password_name(&password), bytes_of_text(login->name))))
        log_in(users, &lasting, (struct bytes){password.bytes, password.length});
    else
        refuse(users, login, LOGIN_REFUSED, "It is no pre-shared key, or not one of that name.");
    explicit_bzero(&password, sizeof password);
}

void users_log_in(struct users *users, const struct user_login *login) {
    if (!users_must_log_in(users)) {
        login->done(login->context, LOGIN_ACCEPTED, users->keyspace->own, NULL);
    } else if (login->password != NULL) {
        log_in_with_password(users, login);
    } else if (login->certificates.length > 0) {
        log_in(users, login, login->certificates);
    } else {
        users_note_anonymous(users, login->network);
        login->done(login->context, LOGIN_MISSING, NULL,
                    "it has no certificate, which a secure cluster needs. Give it one, or set "
                    "[users] identity = gateway");
    }
}

// ---------------------------------------------------------------- time, beginning and end

static bool is_older(const struct users *users, const GQueue *queue, uint64_t age_ns) {
    return queue->head != NULL &&
           now_ns(users) - ((const struct user *)queue->head->data)->since_ns >= age_ns;
}

static void expire(struct users *users, uint64_t wait_ns, uint64_t idle_ns) {
    while (is_older(users, &users->trials.waiting, wait_ns))
        end_trial(users->trials.waiting.head->data, LOGIN_UNAVAILABLE, CROWDED);
    while (is_older(users, &users->idle, idle_ns)) close_oldest(users);
    while (users->ended.length > 0) free_user(g_queue_pop_head(&users->ended));
}

static void refresh_rights(gpointer upstream, gpointer user, gpointer unused) {
    if (((const struct user *)user)->calls > 0) upstream_refresh_rights(upstream);
}

static void maintain(int fd, short what, void *context) {
    struct users *users = context;
    expire(users, users->keyspace->timeout_ns, users->options->idle_ns);
    start_trials(users);
    g_hash_table_foreach(users->by_upstream, refresh_rights, NULL);
    if (users->trials.waiting.length + users->proved > 0) maintain_soon(users, false);
}

struct users *users_create(struct event_base *loop, struct cluster *cluster,
                           const struct users_options *options) {
    struct users *users = g_new(struct users, 1);
    *users = (struct users){options,
                            cluster,
                            cluster_keyspace(cluster),
                            evtimer_new(loop, maintain, users),
                            .seed = handle_draw_random(NULL),
                            .by_key = g_hash_table_new(hash_key, keys_are_equal),
                            .by_upstream = g_hash_table_new(NULL, NULL)};
    users->own = create_user(users, (struct user_key){.credentials.bytes = (const uint8_t *)""});
    return users;
}

bool users_must_log_in(const struct users *users) {
    return users->keyspace->own->secure && !users->options->as_gateway;
}

void users_end_logins(struct users *users) {
    expire(users, 0, UINT64_MAX);
}

void users_free(struct users *users) {
    expire(users, 0, 0);
    g_list_free_full(g_hash_table_get_values(users->by_key), (GDestroyNotify)free_user);
    free_user(users->own);
    trials_clear(&users->trials);
    g_hash_table_unref(users->by_key);
    g_hash_table_unref(users->by_upstream);
    event_free(users->timer);
    g_free(users);
}
