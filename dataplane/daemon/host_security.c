// For a node with [security]: reads its key files, runs its thread for TLS handshakes, and stores
// its *keyring*, the keys that encrypt session tickets. See daemon_internal.h.
#include "daemon_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "base.h"
#include "clocks.h"
#include "key_text.h"
#include "logging.h"
#include "thread_limit.h"

#define DAY_S           86400u
#define WARN_DAYS       30u // before the node's certificate ends
#define REFUSAL_PAUSE_S 10u // between two lines about unsealed frames or tickets

struct host_security {
    const char *name;
    const struct config *config;
    struct node *node;
    bool is_for_probe; // then there is no node
    struct handshake_server *server;
    struct handshaker *handshaker;
    struct voter_keys voter; // these two only in the Byzantine mode
    struct signer signer;
    // Of the thread that calls host_security_maintain().
    uint64_t refusal_s[NODE_REFUSALS]; // when the last such line was written
    uint64_t expired_s;                // likewise
    struct keyring_file unstored;      // the keyring that is still to be written to disk
    bool has_unstored;
    uint64_t store_failed_s; // 0: the last write has worked
    // Between the two threads.
    pthread_mutex_t lock;
    struct handshaker_cluster cluster;
    struct keyring_file file;
    bool has_file;
    bool cluster_changed;
    atomic_bool stops;
    _Atomic uint64_t failures; // to use the current version of the credentials
    sem_t steps;               // wakes the handshaker's thread
    // Of the handshaker's thread.
    pthread_t thread;
    bool started;
    uint64_t credentials;        // their version when they were last read
    uint64_t looked_s, warned_s; // the last look at the credentials; the last expiry warning
    struct handshake_log log;
};

static uint64_t wall_s(void) {
    return (uint64_t)time(NULL);
}

static struct handshaker_time time_now(void) {
    return (struct handshaker_time){clock_read_ns(CLOCK_MONOTONIC), wall_s()};
}

// ---------------------------------------------------------------- the keyring's file

#define NEW_FILE KEYRING_FILE ".new"

static int replace_keyring_file(int directory, const struct keyring_file *file) {
    (void)unlinkat(directory, NEW_FILE, 0);
    int fd = openat(directory, NEW_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return errno;
    errno = ENOSPC; // for a short write
    bool written = write(fd, file, sizeof *file) == sizeof *file && fsync(fd) == 0 &&
                   renameat(directory, NEW_FILE, directory, KEYRING_FILE) == 0 &&
                   fsync(directory) == 0;
    int result = written ? 0 : errno;
    close(fd);
    if (!written) (void)unlinkat(directory, NEW_FILE, 0);
    return result;
}

// Returns 0 or an errno. EBADMSG: the file has the wrong length.
static int keyring_store_read(const char *directory, struct keyring_file *file) {
    char path[CONFIG_DATA_DIR_BYTES + sizeof "/" KEYRING_FILE];
    snprintf(path, sizeof path, "%s/" KEYRING_FILE, directory);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno;
    ssize_t bytes = read(fd, file, sizeof *file);
    int result = bytes < 0 ? errno : bytes == sizeof *file ? 0 : EBADMSG;
    close(fd);
    return result;
}

// Returns 0 or an errno. After a crash, the directory has either the old file or the new one.
static int keyring_store_write(const char *directory, const struct keyring_file *file) {
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int result = fd < 0 ? errno : replace_keyring_file(fd, file);
    if (fd >= 0) close(fd);
    return result;
}

// ---------------------------------------------------------------- the node's certificate

static bool credentials_have_changed(struct host_security *security) {
    return key_text_has_changed(security->config->security.credentials, &security->credentials);
}

static void publish_certificate(struct host_security *security) {
    const struct handshake_trust *trust = handshake_server_trust(security->server);
    node_set_certificate(security->node, trust->begin_s, trust->end_s);
    node_set_trust(security->node, (struct wire_trust){trust->above, trust->anchors});
}

bool host_security_has_bad_file(const struct host_security *security) {
    return security->failures >= 2;
}

// A file may be half written, or not valid yet. So it is read until it works, and only the second failure gets a line.
static void reload_credentials(struct host_security *security) {
    char error[256];
    if (credentials_have_changed(security))
        security->failures = 0;
    else if (security->failures == 0)
        return;
    bool read = handshake_server_reload(security->server, error);
    security->failures = read ? 0 : security->failures + 1;
    if (security->failures == 2)
        log_line(LEVEL_WARNING, "%s: goes on with its old certificate: %s", security->name, error);
    publish_certificate(security);
    if (!read) return;
    security->warned_s = 0;
    log_line(LEVEL_INFO,
             "%s: audit: has read its certificate again; the fingerprint is %016" PRIx64,
             security->name, handshake_server_trust(security->server)->fingerprint);
}

static void warn_of_expiry(struct host_security *security, uint64_t now_s) {
    uint64_t end_s = handshake_server_trust(security->server)->end_s;
    if (end_s == 0 || end_s > now_s + WARN_DAYS * DAY_S || now_s - security->warned_s < DAY_S)
        return;
    security->warned_s = now_s;
    log_line(
        LEVEL_WARNING,
        "%s: its certificate, or that of its authority, ends in less than %ju hours. Then clients "
        "and other nodes refuse it. "
        "Make a new one with 'conclave credentials node', or a new authority, and replace the file",
        security->name, (uintmax_t)(end_s > now_s ? (end_s - now_s) / 3600 + 1 : 1));
}

// ---------------------------------------------------------------- the handshaker's thread

// Once the kernel has given random numbers, it always does.
static void draw_seed(void *context, uint8_t seed[CIPHER_SECRET_BYTES]) {
    if (getrandom(seed, CIPHER_SECRET_BYTES, 0) != CIPHER_SECRET_BYTES) abort();
}

static void take_report(void *context, const struct handshaker_report *report) {
    struct host_security *security = context;
    if (security->is_for_probe) return; // the node will make the same handshakes
    if (report->event == HANDSHAKER_REMOVED) node_tell_removed(security->node);
    handshake_log_report(&security->log, report, wall_s());
}

static void wake(void *context) {
    sem_post(&((struct host_security *)context)->steps);
}

static void exchange_with_host(struct host_security *security, struct handshaker_time time) {
    pthread_mutex_lock(&security->lock);
    if (security->cluster_changed)
        handshaker_follow(security->handshaker, time, &security->cluster);
    security->cluster_changed = false;
    security->has_file |= handshaker_take_file(security->handshaker, &security->file);
    pthread_mutex_unlock(&security->lock);
}

static void *run_handshaker(void *context) {
    struct host_security *security = context;
    while (!atomic_load(&security->stops)) {
        struct handshaker_time time = time_now();
        if (time.wall_s != security->looked_s) {
            security->looked_s = time.wall_s;
            reload_credentials(security);
            warn_of_expiry(security, time.wall_s);
        }
        exchange_with_host(security, time);
        bool signed_one = signer_sign_next(&security->signer);
        if (handshaker_poll(security->handshaker, time) || signed_one) continue;
        uint64_t wake_ns =
            min_u64(handshaker_wake_ns(security->handshaker), time.now_ns + SECOND_NS / 2);
        const struct timespec until = {(time_t)(wake_ns / SECOND_NS), (long)(wake_ns % SECOND_NS)};
        (void)sem_clockwait(&security->steps, CLOCK_MONOTONIC, &until);
        while (sem_trywait(&security->steps) == 0) continue;
    }
    return NULL;
}

// ---------------------------------------------------------------- tending

static void log_refusals(struct host_security *security, uint64_t now_s) {
    static const char *const texts[NODE_REFUSALS] = {
        [NODE_REFUSED_CLIENT] = "a client without credentials",
        [NODE_REFUSED_NODE] =
            "unsealed frames of a node. If it is a member, it needs [security] too",
        [NODE_REFUSED_TICKET] =
            ("a ticket that has ended, or is of another cluster, or comes from "
             "a secret that this node does not accept. If one of the two is a new node, it has a "
             "wrong secret: with Raft, make its files with 'conclave cluster extend'")};
    for (uint32_t kind = 0; kind < NODE_REFUSALS; kind++) {
        char address[ENDPOINT_TEXT_BYTES];
        uint64_t from = now_s - security->refusal_s[kind] >= REFUSAL_PAUSE_S
                            ? node_take_refused(security->node, kind)
                            : 0;
        if (from == 0) continue;
        security->refusal_s[kind] = now_s;
        log_line(LEVEL_WARNING, "%s: audit: refused %s: %s", security->name,
                 endpoint_text(from, address), texts[kind]);
    }
}

static void log_expired_ticket(struct host_security *security, uint64_t now_s) {
    struct handshake_queue *queue = handshaker_queue(security->handshaker);
    char address[ENDPOINT_TEXT_BYTES], name[LOG_NAME_BYTES];
    if (queue->expired_address == 0 || now_s - security->expired_s < REFUSAL_PAUSE_S) return;
    security->expired_s = now_s;
    log_line(LEVEL_WARNING,
             "%s: audit: refused %s at %s: its ticket has ended. If no handshake follows, its "
             "credentials have expired",
             security->name, log_quote(queue->expired.name, queue->expired.name_length, name),
             endpoint_text(queue->expired_address, address));
    queue->expired_address = 0;
}

// After a failure, it is tried again once a second.
static void store_keyring(struct host_security *security, uint64_t now_s) {
    pthread_mutex_lock(&security->lock);
    if (security->has_file) security->unstored = security->file;
    security->has_unstored |= security->has_file;
    security->has_file = false;
    pthread_mutex_unlock(&security->lock);
    if (!security->has_unstored || now_s == security->store_failed_s) return;
    int failure = keyring_store_write(security->config->data_dir, &security->unstored);
    if (failure != 0 && security->store_failed_s == 0)
        log_line(
            LEVEL_WARNING,
            "%s: cannot write its file " KEYRING_FILE
            ": %s. It keeps trying. Until then, a restart makes clients repeat their handshakes",
            security->name, strerror(failure));
    security->has_unstored = failure != 0;
    security->store_failed_s = failure != 0 ? now_s : 0;
}

static void pass_cluster_to_handshaker(struct host_security *security,
                                       const struct handshaker_cluster *cluster) {
    if (memcmp(&security->cluster, cluster, sizeof *cluster) == 0) return;
    pthread_mutex_lock(&security->lock);
    security->cluster = *cluster;
    security->cluster_changed = true;
    pthread_mutex_unlock(&security->lock);
    wake(security);
}

void host_security_maintain(struct host_security *security,
                            const struct handshaker_cluster *cluster) {
    uint64_t now_s = wall_s();
    node_set_wall_clock(security->node, now_s);
    log_refusals(security, now_s);
    log_expired_ticket(security, now_s);
    pass_cluster_to_handshaker(security, cluster);
    store_keyring(security, now_s);
}

// ---------------------------------------------------------------- opening and closing

// The secret must be valid even with pre_shared = off, so that it can be turned on again.
static struct handshake_server *open_server(const struct config *config, struct secrets *secrets,
                                            char error[256]) {
    const __typeof__(config->security) *settings = &config->security;
    const struct node_security *names = &config->node.security;
    const struct handshake_server_options options = {
        .credentials = settings->credentials[0] != 0 ? settings->credentials : NULL,
        .secrets = secrets,
        .cluster = config->node.cluster,
        .node = config->node.id,
        .uri_prefix = settings->uri_prefix[0] != 0 ? settings->uri_prefix : NULL,
        .gateways = names->gateways,
        .gateway_count = names->gateway_count,
        .administrators = names->administrators,
        .administrator_count = names->administrator_count};
    if (settings->secret[0] != 0 && !handshake_read_secrets(settings->secret, secrets, error))
        return NULL;
    if (!settings->pre_shared) explicit_bzero(secrets, sizeof *secrets);
    return handshake_server_create(&options, error);
}

static bool read_bft_keys(const struct config *config, struct voter_keys *keys, char error[256]) {
    const struct node_options *o = &config->node;
    if (!config->consensus.bft) return true;
    if (!voter_keys_read(keys, config->consensus.key, o->cluster, o->id, error)) return false;
    bool same = keys->list.count == o->node_count;
    for (uint32_t i = 0; i < o->node_count; i++)
        same &= voter_index(&keys->list, o->nodes[i].id) >= 0;
    snprintf(
        error, 256,
        "[cluster] nodes has other ids than the list of voters in [consensus] key. The members of "
        "a cluster in the Byzantine mode cannot change: restore a backup into a new one");
    return same;
}

bool host_security_check(const struct config *config, char error[256]) {
    struct secrets secrets = {0};
    struct handshake_server *server = open_server(config, &secrets, error);
    explicit_bzero(&secrets, sizeof secrets);
    handshake_server_destroy(server);
    struct voter_keys keys;
    bool valid = server != NULL && read_bft_keys(config, &keys, error);
    explicit_bzero(&keys, sizeof keys);
    return valid;
}

static bool open_handshaker(struct host_security *security, char error[256]) {
    const struct node_options *node = &security->config->node;
    struct secrets secrets = {0};
    (void)credentials_have_changed(security);
    security->server = open_server(security->config, &secrets, error);
    struct handshaker_options options = {.place = {node->cluster, node->group, node->id},
                                         .server = security->server,
                                         .secrets = &secrets,
                                         .distrusts_nodes = security->config->consensus.bft ||
                                                            security->is_for_probe,
                                         .is_temporary = security->is_for_probe,
                                         .draw_seed = draw_seed,
                                         .report = take_report,
                                         .wake = wake,
                                         .context = security};
    for (uint32_t i = 0; i < node->node_count; i++) options.listed[i] = node->nodes[i].id;
    if (security->server != NULL) security->handshaker = handshaker_create(&options, error);
    explicit_bzero(&secrets, sizeof secrets);
    return security->handshaker != NULL;
}

static struct host_security *open_security(struct config *config, const char *name,
                                           bool is_for_probe, char error[256]) {
    struct node_security *options = &config->node.security;
    struct host_security *security = calloc(1, sizeof *security);
    if (security == NULL) {
        snprintf(error, 256, "not enough memory");
        return NULL;
    }
    security->name = security->log.name = name;
    security->config = config;
    security->is_for_probe = is_for_probe;
    if (config->consensus.bft) {
        security->signer = (struct signer){&security->voter, wake, security};
        config->node.bft.keys = &security->voter;
        config->node.bft.signer = &security->signer;
    }
    sem_init(&security->steps, 0, 0);
    pthread_mutex_init(&security->lock, NULL);
    snprintf(error, 256, "the kernel returned no random numbers");
    if (getrandom(options->seed, sizeof options->seed, 0) != sizeof options->seed ||
        !open_handshaker(security, error) || !read_bft_keys(config, &security->voter, error)) {
        host_security_close(security);
        return NULL;
    }
    options->handshakes = handshaker_queue(security->handshaker);
    options->accepts_open = config->security.accept == CONFIG_BOTH;
    return security;
}

struct host_security *host_security_open(struct config *config, const char *name, char error[256]) {
    return open_security(config, name, false, error);
}

// With the stored keys, the tickets that the members have from this node still work.
struct host_security *host_security_open_for_probe(struct config *config, char error[256]) {
    struct host_security *security = open_security(config, "", true, error);
    if (security == NULL) return NULL;
    const struct keyring_file *file = &security->file;
    if (keyring_store_read(config->data_dir, &security->file) == 0)
        security->cluster.roster.cluster_uid = file->roster.cluster_uid;
    else
        file = NULL;
    (void)handshaker_begin(security->handshaker, time_now(), &security->cluster, file);
    return security;
}

void host_security_poll(struct host_security *security) {
    (void)handshaker_poll(security->handshaker, time_now());
}

// A file with another cluster UID is no error: the cluster was restored or recovered.
static void begin_handshaker(struct host_security *security) {
    const struct keyring_file *file = &security->file;
    int failure = keyring_store_read(security->config->data_dir, &security->file);
    node_cluster(security->node, &security->cluster);
    bool used = handshaker_begin(security->handshaker, time_now(), &security->cluster,
                                 failure == 0 ? file : NULL);
    if (used || failure == ENOENT ||
        (failure == 0 && file->roster.cluster_uid != security->cluster.roster.cluster_uid))
        return;
    log_line(LEVEL_WARNING,
             "%s: cannot use its file " KEYRING_FILE
             " (%s), and makes a new one. Some clients will repeat their handshakes",
             security->name, strerror(failure != 0 ? failure : EBADMSG));
}

bool host_security_start(struct host_security *security, struct node *node, char error[256]) {
    security->node = node;
    node_set_wall_clock(node, wall_s());
    publish_certificate(security);
    begin_handshaker(security);
    int failed = pthread_create(&security->thread, NULL, run_handshaker, security);
    if (failed)
        snprintf(error, 256, "cannot create the thread for handshakes: %s",
                 thread_error_text(failed));
    if (!failed) pthread_setname_np(security->thread, "handshakes");
    return security->started = !failed;
}

void host_security_close(struct host_security *security) {
    if (security == NULL) return;
    atomic_store(&security->stops, true);
    wake(security);
    if (security->started) {
        pthread_join(security->thread, NULL);
        exchange_with_host(security, time_now());
        store_keyring(security, wall_s());
    }
    handshaker_destroy(security->handshaker);
    handshake_server_destroy(security->server);
    sem_destroy(&security->steps);
    pthread_mutex_destroy(&security->lock);
    explicit_bzero(security, sizeof *security);
    free(security);
}
