// Opens and drives the gateway's connection to the cluster, which feeds its copy of the keys.
#include <event2/event.h>
#include <inttypes.h>
#include <stdio.h>

#include "cluster_internal.h"
#include "commit/leases.h"
#include "feature_levels.h"

static uint64_t now_ns(void *context) {
    return handle_now_ns();
}

struct keyspace *cluster_keyspace(struct cluster *cluster) {
    return &cluster->keyspace;
}

struct conclave_options cluster_handle_options(const struct cluster *cluster) {
    const struct cluster_options *options = cluster->options;
    return (struct conclave_options){.endpoints = options->endpoints,
                                     .cluster = options->id,
                                     .name = cluster->group_name,
                                     .timeout_ms = options->timeout_ms,
                                     .operations = ENGINE_OPERATIONS_MAX,
                                     .leases = 1,
                                     .locks = 1,
                                     .watches = 2,
                                     .polled = true,
                                     .credentials = options->credentials,
                                     .size = sizeof(struct conclave_options)};
}

// ---------------------------------------------------------------- what the operator hears

static void fail(struct cluster *cluster, const char *text) {
    if (!cluster->has_failed) cluster->options->failed(cluster->options->context, text);
    cluster->has_failed = true;
}

// Only text in braces puts all names with a prefix into the same group.
static bool fits_groups(struct cluster *cluster) {
    uint32_t groups = engine_groups(cluster->keyspace.own->engine);
    const char *name = cluster->group_name, *open = name != NULL ? strchr(name, '{') : NULL,
               *close = open != NULL ? strchr(open, '}') : NULL;
    if (groups <= 1 || (close != NULL && close > open + 1)) return true;
    g_autofree char *text = g_strdup_printf(
        "The cluster has %u groups, but revisions and transactions do not span groups. Set "
        "[mirror] prefix or --prefix to a text with a part in braces, such as {etcd}/.",
        groups);
    fail(cluster, text);
    return false;
}

static void tell_opened(struct cluster *cluster) {
    const struct mirror_state *state = mirror_state(cluster->keyspace.mirror);
    if (!fits_groups(cluster)) return;
    if (cluster->was_ready && cluster->generation == state->generation) {
        log_line(LEVEL_INFO, "the gateway follows the cluster again");
        return;
    }
    cluster->generation = state->generation;
    log_line(LEVEL_INFO,
             "the mirror has %" PRIu64 " keys after %" PRIu64 " ms: revision %" PRIu64
             ", history from %" PRIu64,
             metrics[GAUGE_MIRROR_KEYS], (uint64_t)((handle_now_ns() - cluster->began_ns) / MS_NS),
             state->revision, state->floor);
    if (!cluster->was_ready) cluster->options->ready(cluster->options->context);
    cluster->was_ready = true;
}

static void tell_failure(struct cluster *cluster, enum wire_status_code status) {
    const char *problem = conclave_problem(upstream_handle(cluster->keyspace.own));
    bool lacks_level = cluster_lacks_level(cluster);
    // A new cluster reaches its level a moment after its first election.
    if (lacks_level && handle_now_ns() < cluster->began_ns + LOG_PAUSE_NS) return;
    if (cluster->failed_ns != 0 && handle_now_ns() < cluster->failed_ns + LOG_PAUSE_NS) return;
    cluster->failed_ns = handle_now_ns();
    if (lacks_level)
        log_line(LEVEL_WARNING,
                 "the cluster has not reached feature level %u, so the gateway waits, and serves "
                 "no clients. Upgrade all nodes; `conclave upgrade status` shows them",
                 FEATURE_LEVEL_OLDEST_SERVED);
    else
        log_line(LEVEL_WARNING, "the gateway cannot follow the cluster, and tries again. %s %s",
                 conclave_status_sentence((enum conclave_status)status),
                 problem != NULL ? problem : "");
}

static void update_gauges(struct cluster *cluster) {
    metrics[GAUGE_MIRROR_OPEN] = mirror_state(cluster->keyspace.mirror)->open;
    metrics[GAUGE_HAS_LEADER] = keyspace_has_leader(&cluster->keyspace);
    metrics[GAUGE_CREDENTIALS_REFUSED] = cluster_credentials(cluster) != CREDENTIALS_GOOD;
}

static void tell(void *context, enum syncer_news news, enum wire_status_code status) {
    static const char *const reasons[] = {
        [SYNCER_BEHIND] = "the nodes no longer have the events that it lacks. If that happens "
                          "often, raise their [limits] history",
        [SYNCER_OTHER_CLUSTER] = "the cluster has been restored or set up again",
        [SYNCER_OTHER_RIGHTS] = "roles have changed, and may have hidden keys from the gateway",
        [SYNCER_WRONG_COPY] = "it differs from the nodes"};
    struct cluster *cluster = context;
    if (news == SYNCER_OPENED) {
        update_gauges(cluster);
        tell_opened(cluster);
    } else if (news == SYNCER_FAILED) {
        credentials_note_failure(cluster, status);
        tell_failure(cluster, status);
    } else {
        log_line(LEVEL_WARNING, "the mirror is loaded again: %s", reasons[news]);
        cluster->began_ns = cluster->told_ns = handle_now_ns();
    }
}

static void tell_progress(struct cluster *cluster) {
    if (mirror_state(cluster->keyspace.mirror)->open || metrics[GAUGE_MIRROR_KEYS] == 0 ||
        handle_now_ns() < cluster->told_ns + LOG_PAUSE_NS)
        return;
    cluster->told_ns = handle_now_ns();
    log_line(LEVEL_INFO, "the mirror is loading, and has %" PRIu64 " keys so far",
             metrics[GAUGE_MIRROR_KEYS]);
}

// ---------------------------------------------------------------- work

// Long work is done in slices, with an iteration of the loop between them.
static void continue_soon(struct cluster *cluster) {
    (void)event_add(cluster->more_work, &(struct timeval){0});
}

static void write_file(evutil_socket_t fd, short what, void *context) {
    struct cluster *cluster = context;
    if (cluster->file != NULL &&
        mirror_file_work(cluster->file, syncer_origin(cluster->syncer), handle_now_ns()))
        continue_soon(cluster);
}

static void tick(evutil_socket_t fd, short what, void *context) {
    struct cluster *cluster = context;
    syncer_tick(cluster->syncer);
    credentials_tick(cluster);
    tell_progress(cluster);
    write_file(fd, what, cluster);
    update_gauges(cluster);
}

void cluster_flush(struct cluster *cluster) {
    if (mirror_work(cluster->keyspace.mirror)) continue_soon(cluster);
    handles_flush(cluster);
}

// ---------------------------------------------------------------- opening and closing

static bool open_parts(struct cluster *cluster, char error[256]) {
    const struct cluster_options *options = cluster->options;
    struct conclave_options own = cluster_handle_options(cluster);
    conclave_t *handle;
    if (options->directory != NULL) {
        cluster->file = mirror_file_open(options->directory, options->credentials[0] != 0,
                                         cluster->keyspace.mirror, error);
        if (cluster->file == NULL) return false;
    }
    if (conclave_open(&own, &handle, error) != CONCLAVE_OK) return false;
    cluster->keyspace.own = cluster_adopt(cluster, handle, "");
    return true;
}

struct cluster *cluster_open(struct event_base *loop, const struct cluster_options *options,
                             char error[256]) {
    struct bytes prefix = options->prefix;
    if (prefix.length > NAMES_PREFIX_MAX || (prefix.length > 0 && prefix.data[0] == 0)) {
        (void)snprintf(error, 256, "The prefix must be text of at most %u bytes.",
                       NAMES_PREFIX_MAX);
        return NULL;
    }
    struct cluster *cluster = g_new(struct cluster, 1);
    *cluster = (struct cluster){
        .options = options,
        .loop = loop,
        .keyspace = {.mirror = mirror_create(prefix, options->history_bytes),
                     .timeout_ns = options->timeout_ms * MS_NS,
                     .now_ns = now_ns,
                     .pacing_secret = (uint64_t)lease_draw_id()},
        .tick = event_new(loop, -1, EV_PERSIST, tick, cluster),
        .more_work = evtimer_new(loop, write_file, cluster),
        .group_name =
            prefix.length > 0 ? g_strndup((const char *)prefix.data, prefix.length) : NULL,
        .began_ns = handle_now_ns(),
        .told_ns = handle_now_ns()};
    if (!open_parts(cluster, error)) {
        cluster_free(cluster);
        return NULL;
    }
    return cluster;
}

struct origin cluster_origin(const struct cluster *cluster) {
    return syncer_origin(cluster->syncer);
}

bool cluster_lacks_level(const struct cluster *cluster) {
    return cluster->syncer != NULL && syncer_lacks_level(cluster->syncer);
}

void cluster_start(struct cluster *cluster, struct syncer_source source,
                   void (*meanwhile)(void *context)) {
    const struct image_pause pause = {meanwhile, cluster->options->context};
    struct image_content content = {0};
    g_assert(cluster->syncer == NULL);
    if (cluster->file != NULL) content = mirror_file_read(cluster->file, &pause);
    cluster->syncer = syncer_create(&cluster->keyspace, content, source, tell, cluster);
    (void)event_add(cluster->tick, &(struct timeval){.tv_usec = SYNCER_TICK_NS / US_NS});
    syncer_tick(cluster->syncer);
}

void cluster_close(struct cluster *cluster) {
    (void)event_del(cluster->tick);
    if (cluster->syncer != NULL) syncer_stop(cluster->syncer);
    handles_close(cluster);
    g_clear_pointer(&cluster->file, mirror_file_close);
}

void cluster_free(struct cluster *cluster) {
    g_clear_pointer(&cluster->file, mirror_file_close);
    while (cluster->handles.length > 0) cluster_drop(g_queue_peek_head(&cluster->handles));
    g_clear_pointer(&cluster->syncer, syncer_free);
    event_free(cluster->tick);
    event_free(cluster->more_work);
    mirror_free(cluster->keyspace.mirror);
    fair_clear(&cluster->keyspace.uploaders);
    fair_clear(&cluster->keyspace.paced_uploaders);
    g_free(cluster->group_name);
    g_free(cluster);
}
