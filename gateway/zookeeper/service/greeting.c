// The beginning of a connection: a login with its certificate, a barrier, and then a new session or
// the client's old one. Whatever fails on the way closes the connection, so the client tries
// another gateway. Only a barrier can show that a session has expired.
#include <sys/random.h>

#include "service.h"

struct zk_greeting {
    struct job job;
    struct zk_client *client;
    struct zk_hello hello;
    uint8_t password[ZK_PASSWORD_BYTES]; // of a new session
};

static struct zookeeper *zookeeper_of(const struct zk_greeting *greeting) {
    return greeting->client->zookeeper;
}

static struct upstream *upstream_of(const struct zk_greeting *greeting) {
    return greeting->client->pipeline.upstream;
}

static struct lease_name name_of(const struct zk_greeting *greeting) {
    return zk_name_of_session(&zookeeper_of(greeting)->tree.layout, greeting->client->session.id);
}

static struct bytes record_of(const struct zk_greeting *greeting) {
    const struct zk_session_record *record = &greeting->client->session.record;
    return (struct bytes){(const uint8_t *)record, sizeof *record};
}

static void hash_password(struct bytes password, uint8_t hash[ZK_HASH_BYTES]) {
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
    g_checksum_update(sum, password.data, (gssize)password.length);
    g_checksum_get_digest(sum, hash, &(gsize){ZK_HASH_BYTES});
}

// ---------------------------------------------------------------- the three ends

static void finish(struct zk_greeting *greeting) {
    pipeline_resume(&greeting->client->pipeline);
    explicit_bzero(greeting->password, sizeof greeting->password);
    g_free(greeting);
}

// `why` is for the log. NULL: the gateway's health says it.
static void refuse(struct zk_greeting *greeting, const char *why) {
    struct zk_client *client = greeting->client;
    if (why != NULL && client->flow.connection != NULL)
        server_warn(client->flow.connection->server, "refused a ZooKeeper client: %s", why);
    zk_end_for(client, why != NULL ? COUNT_ZOOKEEPER_REFUSED : COUNT_ZOOKEEPER_UNAVAILABLE);
    finish(greeting);
}

static void tell_expired(struct zk_greeting *greeting) {
    static const uint8_t zeros[ZK_PASSWORD_BYTES];
    struct zk_client *client = greeting->client;
    zk_write_welcome(client->output, &(struct zk_hello){.password = {zeros, sizeof zeros},
                                                        greeting->hello.knows_read_only});
    zk_send(client);
    zk_end_for(client, COUNT_ZOOKEEPER_EXPIRED);
    finish(greeting);
}

static void welcome(struct zk_greeting *greeting) {
    struct zk_client *client = greeting->client;
    struct zk_session *session = &client->session;
    struct zk_hello *hello = &greeting->hello;
    if (client->pipeline.is_over || !zk_session_is_own(client)) {
        refuse(greeting, NULL);
        return;
    }
    metrics[hello->session == 0 ? COUNT_ZOOKEEPER_OPENED : COUNT_ZOOKEEPER_RESUMED]++;
    if (hello->session == 0)
        hello->password = (struct bytes){greeting->password, ZK_PASSWORD_BYTES};
    hello->session = session->id;
    hello->timeout_ms = (int32_t)session->record.timeout_ms;
    zk_write_welcome(client->output, hello);
    zk_finish_head(client);
    client->is_served = true;
    if (session->lease != 0) zk_session_follow(client);
    if (client->flow.connection != NULL) connection_set_waiting(client->flow.connection, false);
    zk_session_touch(client);
    zk_send(client);
    finish(greeting);
}

// ---------------------------------------------------------------- a new session

// In a full cluster the session opens without being stored, so that its client can read and delete.
static void on_stored(void *greeting, enum wire_status_code status) {
    metrics[COUNT_ZOOKEEPER_UNSTORED] += status == WIRE_FULL;
    if (status == WIRE_OK || status == WIRE_FULL)
        welcome(greeting);
    else
        refuse(greeting, NULL);
}

static void open_session(struct zk_greeting *greeting) {
    hash_password((struct bytes){greeting->password, ZK_PASSWORD_BYTES},
                  greeting->client->session.record.hash);
    zk_session_store(greeting->client, on_stored, greeting);
}

// ---------------------------------------------------------------- an old session

static void on_renewal(void *context, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    if (status == WIRE_OK)
        welcome(context);
    else if (lease_is_gone(status))
        tell_expired(context);
    else
        refuse(context, NULL);
}

// The new record takes the session from its last connection, whose writes all guard the old one.
static void plan_move(struct job *job) {
    struct zk_greeting *greeting = (struct zk_greeting *)job;
    struct zk_session *session = &greeting->client->session;
    const struct version *key = lease_plan_read(&job->plan, name_of(greeting));
    struct zk_session_record old;
    session->lease = lease_find_usable(job->plan.mirror, name_of(greeting));
    if (zk_has_left(greeting->client) || session->lease == 0 ||
        !zk_session_record_read(lease_record(key), &old) ||
        memcmp(old.hash, session->record.hash, sizeof old.hash) != 0)
        return;
    session->record.timeout_ms = old.timeout_ms; // the lease's TTL cannot change
    session->record.safe_timeout_ms = old.safe_timeout_ms;
    lease_plan_record(&job->plan, name_of(greeting), session->lease, record_of(greeting));
}

// The cluster denies the session of another identity.
static void finish_move(struct job *job, enum wire_status_code status) {
    struct zk_greeting *greeting = (struct zk_greeting *)job;
    greeting->client->session.renewed_ns = keyspace_now_ns(zookeeper_of(greeting)->keyspace);
    if (zk_has_left(greeting->client))
        refuse(greeting, NULL);
    else if (status == WIRE_OK && job->committed)
        renewals_start(job->upstream->keyspace->renewals, job->upstream, name_of(greeting),
                       on_renewal, greeting);
    else if (status == WIRE_OK || lease_is_gone(status) ||
             (status == WIRE_DENIED && !job->committed))
        tell_expired(greeting);
    else
        refuse(greeting, NULL);
}

static void resume_session(struct zk_greeting *greeting) {
    hash_password(greeting->hello.password, greeting->client->session.record.hash);
    greeting->job =
        (struct job){upstream_of(greeting),  plan_move,     finish_move, .wants_view = true,
                     .views_internal = true, .synced = true};
    job_run(&greeting->job);
}

// ---------------------------------------------------------------- the beginning

// The cluster gives a user who may only read no lease for this. Such a session can own nothing, so
// its password is no secret. It names the cluster, because the session must end with a restore.
static void admit_reader(struct zk_greeting *greeting) {
    const uint64_t cluster_uid[ZK_PASSWORD_BYTES / sizeof(uint64_t)] = {
        zookeeper_of(greeting)->keyspace->cluster_uid};
    memcpy(greeting->password, cluster_uid, sizeof cluster_uid);
    if (greeting->hello.session == 0 ||
        bytes_equal(greeting->hello.password,
                    (struct bytes){greeting->password, sizeof cluster_uid}))
        welcome(greeting);
    else
        tell_expired(greeting);
}

static void choose_session(struct zk_greeting *greeting) {
    const struct zookeeper_options *options = zookeeper_of(greeting)->options;
    const struct upstream *upstream = upstream_of(greeting);
    const struct zk_hello *hello = &greeting->hello;
    struct zk_session *session = &greeting->client->session;
    bool only_reads = upstream->secure && !rights_have_any(&upstream->rights, WIRE_MAY_WRITE);
    int64_t new_id = (lease_draw_id() & ~(int64_t)ZK_READING_SESSION) | 2 | only_reads;
    session->id = hello->session != 0 ? hello->session : new_id;
    session->record.connection = (uint64_t)lease_draw_id();
    session->record.timeout_ms = CLAMP((uint32_t)MAX(hello->timeout_ms, 0), options->min_timeout_ms,
                                       options->max_timeout_ms);
    if (getrandom(greeting->password, ZK_PASSWORD_BYTES, 0) != ZK_PASSWORD_BYTES)
        refuse(greeting, "the system gives no random numbers");
    else if (only_reads != (session->id & ZK_READING_SESSION))
        tell_expired(greeting);
    else if (only_reads)
        admit_reader(greeting);
    else if (hello->session == 0)
        open_session(greeting);
    else
        resume_session(greeting);
}

static void on_barrier(void *context, enum wire_status_code status) {
    struct zk_greeting *greeting = context;
    int64_t seen = greeting->hello.last_zxid >> ZXID_INDEX_BITS;
    if (status != WIRE_OK || zk_has_left(greeting->client))
        refuse(greeting, NULL);
    else if (seen > (int64_t)zookeeper_of(greeting)->keyspace->barrier_index)
        refuse(greeting, "it has seen a higher zxid than this cluster has. Restart the client");
    else
        choose_session(greeting);
}

static void on_login(void *context, enum login_result result, struct upstream *upstream,
                     const char *reason) {
    struct zk_greeting *greeting = context;
    struct zk_client *client = greeting->client;
    client->pipeline.upstream = upstream;
    client->wait = (struct upstream_wait){on_barrier, greeting};
    if (result != LOGIN_ACCEPTED)
        refuse(greeting, result != LOGIN_UNAVAILABLE ? reason : NULL);
    else if (client->flow.connection == NULL ||
             !slots_identify(client->flow.connection, upstream->share))
        refuse(greeting, NULL);
    else
        upstream_sync(upstream, &client->wait);
}

static void identify(struct zk_client *client) { // gives it the ids that ACLs can name
    const char *super_user = client->zookeeper->options->super_user;
    g_autofree char *host = connection_peer_host(client->flow.connection);
    g_autofree char *subject = connection_peer_subject(client->flow.connection);
    (void)zk_caller_add(&client->caller, "ip", host, super_user);
    if (subject != NULL) (void)zk_caller_add(&client->caller, "x509", subject, super_user);
}

// A session opens before its client can send a password.
static void log_in(struct zk_greeting *greeting) {
    struct connection *connection = greeting->client->flow.connection;
    identify(greeting->client);
    users_log_in(zookeeper_of(greeting)->users,
                 &(struct user_login){on_login, greeting, connection->network,
                                      connection_certificates(connection), .fails_fast = true});
}

void zk_greet(struct zk_client *client) {
    const struct zk_request *request = zk_head(client);
    struct zk_greeting *greeting = g_new0(struct zk_greeting, 1);
    greeting->client = client;
    client->pipeline.is_busy = true;
    if (!zk_read_hello((struct bytes){request->packet, request->length}, &greeting->hello)) {
        metrics[COUNT_ZOOKEEPER_MALFORMED] += request->form == ZK_WELL_FORMED;
        zk_end(client);
        finish(greeting);
    } else if (client->flow.connection == NULL || !zk_can_serve(client->zookeeper)) {
        refuse(greeting, NULL);
    } else {
        log_in(greeting);
    }
}
