// Opens and closes a handle, and tells what it knows.
#include "handle.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/random.h>

#include "announce.h"
#include "cleanup.h"
#include "clocks.h"
#include "common/capacity.h"
#include "release_number.h"
#include "wire.h"

#define HUGE_PAGE_BYTES (2u << 20)

uint64_t handle_now_ns(void) {
    static struct client_clock clock;
    return client_clock_ns(&clock);
}

// ---------------------------------------------------------------- opening

struct news { // the arguments of a callback. Each uses only some of them
    conclave_t *handle;
    enum conclave_status reason;
    enum conclave_notice notice;
    uint64_t number; // the value of a notice, a token or a lease
    uint64_t hold;
    const char *name;
    conclave_lost_fn on_lost;
    void *context; // of on_lost
    const struct engine_user *user;
};

static void call_on_notice(void *context) {
    const struct news *news = context;
    HANDLE_CALLBACK(news->handle);
    news->handle->on_notice(news->handle->context, news->notice, news->number);
}

static void tell_notice(void *context, enum engine_notice notice, uint64_t value) {
    conclave_t *handle = context;
    struct news news = {handle, .notice = (enum conclave_notice)notice, .number = value};
    if (handle->on_notice && !handle->closing) handle_call_back(handle, call_on_notice, &news);
}

static void call_on_taken(void *context) {
    const struct news *news = context;
    HANDLE_CALLBACK(news->handle);
    news->handle->on_taken(news->handle->context, news->name, news->number, news->reason);
}

static void tell_taken(void *context, uint8_t space, const char *name, uint32_t name_length,
                       uint64_t token, enum wire_status_code reason) {
    conclave_t *handle = context;
    char text[CONCLAVE_NAME_MAX + 1] = {0};
    memcpy(text, name, name_length);
    struct news news = {handle, (enum conclave_status)reason, .number = token, .name = text};
    if (handle->on_taken && !handle->closing) handle_call_back(handle, call_on_taken, &news);
}

static void call_on_lost(void *context) {
    const struct news *news = context;
    HANDLE_CALLBACK_OF(news->handle, true);
    news->on_lost(news->context, news->number, news->reason);
}

static void handle_tell_lost(void *context, conclave_lost_fn lost, void *lost_context,
                             uint64_t lease, enum wire_status_code reason) {
    conclave_t *handle = context;
    struct news news = {handle, (enum conclave_status)reason, .number = lease, .on_lost = lost,
                        .context = lost_context};
    if (!handle->closing) handle_call_back(handle, call_on_lost, &news);
}

static void call_user(void *context) {
    const struct news *news = context;
    const struct conclave_grant grant = {news->handle, news->hold, news->number};
    bool is_wanted = (int)news->reason == (int)WIRE_WANTED;
    HANDLE_CALLBACK_OF(news->handle, !is_wanted);
    if (is_wanted)
        news->user->on_wanted(news->user->context, &grant);
    else if (news->user->on_lost)
        news->user->on_lost(news->user->context, &grant, news->reason);
}

static void tell_user(void *context, const struct engine_user *user, uint64_t hold, uint64_t token,
                      enum wire_status_code reason) {
    conclave_t *handle = context;
    const struct engine_user copy = *user;
    struct news news = {handle, (enum conclave_status)reason, .number = token, .hold = hold,
                        .user = &copy};
    if (!handle->closing) handle_call_back(handle, call_user, &news);
}

static struct engine_watchdog read_watchdog(void *context) {
    const conclave_t *handle = context;
    uint64_t limit_ns = atomic_load(&handle->watchdog_ms) * MS_NS;
    return (struct engine_watchdog){limit_ns, atomic_load(&handle->alive_ns)};
}

uint64_t handle_draw_random(void *context) {
    uint64_t number = 0;
    (void)context;
    POSTPONE_CANCEL(); // a call that starts an upload draws a number while it has the guard
    if (getrandom(&number, sizeof number, 0) == sizeof number) return number;
    return handle_now_ns() * 0x9e3779b97f4a7c15ull + (uint64_t)getpid();
}

static bool handle_set_error(char *error, const char *sentence) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%s", sentence);
    return false;
}

struct opening {
    const struct transport_source *source;
    const conclave_t *own; // these two are NULL, except in handle_open_for()
    const struct handshake_user *user;
};

static bool convert_options(conclave_t *handle, const struct opening *opening,
                            const struct conclave_options *from, struct engine_options *to,
                            char *error) {
    if (!SIZED_FITS(from)) return handle_set_error(error, SIZED_REFUSAL);
    if (from->timeout_ms > CONCLAVE_TTL_MS_MAX) {
        return handle_set_error(error, "The timeout is too long: use at most 24 hours.");
    }
    uint64_t timeout_ns = (from->timeout_ms ?: 5000) * MS_NS;
    if (opening->own)
        endpoints_copy(&handle->endpoints, &opening->own->endpoints);
    else if (!endpoints_parse(&handle->endpoints, from->endpoints,
                              from->timeout_ms != 0 ? timeout_ns : NAMES_TIMEOUT_MS * MS_NS, error))
        return false;
    *to = (struct engine_options){
        .endpoint_count = handle->endpoints.count,
        .cluster = from->cluster,
        .groups = from->groups,
        .group = from->group,
        .name_hash = from->name ? wire_name_hash(from->name, (uint32_t)strlen(from->name)) : 0,
        .timeout_ns = timeout_ns,
        .operations = from->operations ?: 64,
        .leases = from->leases ?: 64,
        .locks = from->locks ?: 256,
        .watches = from->watches ?: 64,
        .draw_random = handle_draw_random,
        .notice = tell_notice,
        .taken = tell_taken,
        .tell_lost = handle_tell_lost,
        .tell_user = tell_user,
        .note_lease = from->revoke_on_exit ? revoker_note_lease : NULL,
        .note_opened = standby_note_opened,
        .read_watchdog = read_watchdog,
        .context = handle,
        .allocate = malloc,
        .release = free,
    };
    to->more_sessions = capacity_more_sessions(to->operations);
    memcpy(to->endpoints, handle->endpoints.address, sizeof to->endpoints);
    if (to->operations > ENGINE_OPERATIONS_MAX) {
        return handle_set_error(error, "The limit of operations is too high: use at most 4096.");
    }
    if (to->leases > ENGINE_LEASES_MAX) {
        return handle_set_error(error, "The limit of leases is too high: use at most 8192.");
    }
    if (to->locks > ENGINE_LOCKS_MAX) {
        return handle_set_error(error, "The limit of locks is too high: use at most 65536.");
    }
    if (to->watches > ENGINE_WATCHES_MAX) {
        return handle_set_error(error, "The limit of watches is too high: use at most 4096.");
    }
    return true;
}

// With thousands of operations, each one would miss the TLB several times on small pages.
static void *allocate_tables(size_t bytes) {
    void *memory = NULL;
    bool huge = bytes >= HUGE_PAGE_BYTES;
    if (posix_memalign(&memory, huge ? HUGE_PAGE_BYTES : 64, bytes) != 0) return NULL;
    if (huge) (void)madvise(memory, bytes, MADV_HUGEPAGE);
    return memory;
}

static enum conclave_status create_engine(conclave_t *handle, struct engine_options *options,
                                          char *error) {
    uint64_t random[2];
    if (getrandom(random, sizeof random, 0) != sizeof random) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "Cannot get random numbers from the system: %s.", strerror(errno));
        return CONCLAVE_SYSTEM;
    }
    options->seed = random[0];
    options->nonce = random[1];
    handle->call_count = options->operations;
    handle->calls = calloc(options->operations, sizeof *handle->calls);
    handle->tasks = malloc(options->operations * engine_task_bytes()); // touched only when used
    handle->timeout_ns = options->timeout_ns;
    handle->watch_count = options->watches;
    handle->key_watches = calloc(handle->watch_count, sizeof *handle->key_watches);
    handle->watches = calloc(handle->watch_count, sizeof *handle->watches);
    size_t bytes = engine_bytes(options);
    handle->memory = allocate_tables(bytes);
    if (!handle->calls || !handle->tasks || !handle->watches || !handle->key_watches ||
        !handle->memory) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "Not enough memory: %zu bytes are needed, lower the limits in the options.",
                       bytes);
        errno = ENOMEM;
        return CONCLAVE_SYSTEM;
    }
    for (uint32_t i = 0; i < options->operations; i++) {
        handle->calls[i].handle = handle;
        handle_free_call(&handle->calls[i]);
    }
    memset(handle->memory, 0, engine_bytes_to_zero(options));
    handle->engine = engine_create(handle->memory, options, handle_now_ns());
    if (handle->sealing) sealing_serve(handle->sealing, handle->engine);
    for (uint32_t i = 0; i < handle->endpoints.count; i++) {
        const struct resolved *found = &handle->endpoints.found[i];
        engine_note_addresses(handle->engine, i, found->endpoints, found->count);
    }
    owner_take(&handle->owner);
    // A program that ends at once would only risk giving a time slice to a busy neighbour.
    handle->yielding.paused_until_ns = handle_now_ns() + YIELDING_PAUSE_MIN_NS;
    handle->guarded_token = announce_guarded_token();
    return CONCLAVE_OK;
}

enum conclave_status handle_start_background(conclave_t *handle, char *error) {
    if (!handle->is_polled) return background_start(handle, error);
    (void)handle_set_error(error, "A handle that is `polled`, or on a DPDK port, cannot have a "
                                  "background thread: drive it with conclave_process().");
    return CONCLAVE_BAD_REQUEST;
}

atomic_bool handle_openssl_is_gone;

static void stop_sealing(void) {
    atomic_store(&handle_openssl_is_gone, true);
    background_synchronize();
}

static void watch_openssl(void) {
    openssl_before_cleanup(stop_sealing);
}

static enum conclave_status use_credentials(conclave_t *handle, const struct handshake_user *user,
                                            const struct conclave_options *options,
                                            bool *only_sealed, char *error) {
    const char *path =
        options->credentials ? options->credentials : secure_getenv("CONCLAVE_CREDENTIALS");
    const char *accept = secure_getenv("CONCLAVE_ACCEPT");
    if (!path || !*path) return CONCLAVE_OK;
    if (accept && *accept && strcasecmp(accept, "both") != 0 && strcasecmp(accept, "sealed") != 0) {
        (void)handle_set_error(error,
                               "The variable CONCLAVE_ACCEPT is wrong: use 'sealed' or 'both'.");
        errno = EINVAL;
        return CONCLAVE_BAD_REQUEST;
    }
    *only_sealed = user || (!options->accept_open && !(accept && strcasecmp(accept, "both") == 0));
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, watch_openssl);
    if (atomic_load(&handle_openssl_is_gone)) {
        (void)handle_set_error(
            error, "OpenSSL has cleaned up because the program exits: open the handle earlier.");
        errno = ESHUTDOWN;
        return CONCLAVE_SYSTEM;
    }
    return sealing_open(&handle->sealing, handle->transport, path, user, !*only_sealed,
                        &handle->voters, error);
}

// No node's word counts here, not even about the cluster's id.
static enum conclave_status use_voters(const struct voter_list *voters,
                                       struct engine_options *options, char *error) {
    if ((options->cluster != 0 && options->cluster != voters->cluster) || options->group != 0) {
        (void)handle_set_error(error,
                               "The credentials are for a cluster in the Byzantine mode. It has "
                               "only group 0, and the options must not name another cluster.");
        errno = EINVAL;
        return CONCLAVE_BAD_REQUEST;
    }
    options->cluster = voters->cluster;
    options->groups = 1;
    options->sealed = true;
    options->voter_count = (uint32_t)voters->count;
    for (uint32_t voter = 0; voter < voters->count; voter++)
        options->voters[voter] = (uint16_t)voters->voters[voter].id;
    return CONCLAVE_OK;
}

// The members may have changed since the other handle was opened.
static void learn_nodes(conclave_t *handle, const conclave_t *own) {
    uint64_t nodes[ENGINE_NODES_MAX];
    uint32_t count = engine_nodes(own->engine, nodes);
    for (uint32_t i = 0; i < count; i++) nodes[i] -= engine_group(own->engine);
    if (count > 0) engine_set_addresses(handle->engine, 0, nodes, count);
}

static enum conclave_status open_handle(const struct opening *opening,
                                        const struct conclave_options *options, conclave_t **result,
                                        char *error) {
    POSTPONE_CANCEL();
    char sink[CONCLAVE_ERROR_BYTES];
    if (!error) error = sink;
    *result = NULL;
    conclave_t *handle = calloc(1, sizeof *handle);
    if (!handle) {
        (void)handle_set_error(error, "Not enough memory for a handle.");
        return CONCLAVE_SYSTEM;
    }
    handle->next = handle;
    handle->standby = &handle->own_standby;
    handle->holder_due_ns = UINT64_MAX;
    handle->accepts_open = options->accept_open;
    if (opening->own) handle->voters = opening->own->voters;
    handle->on_notice = options->on_notice;
    handle->on_taken = options->on_taken;
    handle->context = options->context;
    struct engine_options engine_options;
    enum conclave_status status = CONCLAVE_BAD_REQUEST;
    if (convert_options(handle, opening, options, &engine_options, error)) {
        status = opening->source->open(opening->source->context, &handle->transport, error);
    } else {
        errno = handle->endpoints.unresolved ? EHOSTUNREACH : EINVAL;
    }
    if (status == CONCLAVE_OK) handle->is_polled = options->polled || handle->transport->fd < 0;
    if (status == CONCLAVE_OK && handle->endpoints.may_use_ipv6 && handle->transport->ops->use_ipv6)
        handle->transport->ops->use_ipv6(handle->transport);
    if (status == CONCLAVE_OK)
        status = use_credentials(handle, opening->user, options, &engine_options.sealed, error);
    if (status == CONCLAVE_OK && handle->voters.count != 0)
        status = use_voters(&handle->voters, &engine_options, error);
    if (status == CONCLAVE_OK) status = create_engine(handle, &engine_options, error);
    if (status == CONCLAVE_OK && opening->own) learn_nodes(handle, opening->own);
    if (status == CONCLAVE_OK && !opening->own) holder_find_user(handle->user_name); // it can block
    if (status == CONCLAVE_OK && options->revoke_on_exit)
        status = revoker_open(handle, engine_options.leases, options->accept_open, error);
    if (status == CONCLAVE_OK && options->background)
        status = handle_start_background(handle, error);
    if (status != CONCLAVE_OK) {
        int saved = errno;
        conclave_close(handle);
        errno = saved;
        return status;
    }
    *result = handle;
    return CONCLAVE_OK;
}

enum conclave_status handle_open_for(const conclave_t *own, const struct handshake_user *user,
                                     const struct conclave_options *options, conclave_t **result,
                                     char *error) {
    return open_handle(&(struct opening){&transport_sockets, own, user}, options, result, error);
}

enum conclave_status conclave_private_open(const struct transport_source *source,
                                           const struct conclave_options *options,
                                           conclave_t **result, char *error) {
    return open_handle(&(struct opening){source}, options, result, error);
}

enum conclave_status conclave_open(const struct conclave_options *options, conclave_t **handle,
                                   char *error) {
    return conclave_private_open(&transport_sockets, options, handle, error);
}

// Not in a child process that never used the handle: the sessions belong to its parent.
static void close_sessions(conclave_t *handle) {
    struct engine_datagram datagram;
    if (!owner_is_here(&handle->owner) || handle->shares_transport) return;
    uint64_t now_ns = handle_now_ns();
    while (engine_close_session(handle->engine, &datagram))
        handle_transmit(handle, now_ns, &datagram);
    if (handle->sealing && !atomic_load(&handle_openssl_is_gone))
        sealing_leave(handle->sealing, now_ns);
    handle->transport->ops->flush(handle->transport, now_ns);
}

// A callback or a signal handler may call exit(), and an atexit() handler then closes a handle that is in
// use. It stays allocated, because the interrupted call might still continue.
void handle_end_work(conclave_t *handle) {
    if (!handle->engine || handle->closed) return;
    close_sessions(handle);
    handle->closed = handle->calling_back = true;
    engine_close(handle->engine);
    handle->calling_back = false;
}

// background_stop() has done this already, unless the handle has no lock.
static void tell_closed(conclave_t *handle) {
    if (!owner_is_here(&handle->owner) || !handle->has_had_lease) return;
    handle->calling_back = true;
    engine_tell_losses(handle->engine, handle_now_ns(), true);
    handle->calling_back = false;
}

enum conclave_status conclave_report_all_losses(conclave_t *handle) {
    return CONCLAVE_OK;
}

void conclave_close(conclave_t *handle) {
    if (!handle) return;
    POSTPONE_CANCEL();
    if (!standby_stop(handle)) {
        atomic_store(&handle->abandoned, true);
        return;
    }
    conclave_t *before = handle;
    while (before->next != handle) before = before->next;
    before->next = handle->next;
    handle->next = handle;
    if (handle->engine && !handle->closed) {
        tell_closed(handle);
        handle_give_back_all(handle);
    }
    handle_end_work(handle);
    revoker_close(handle->revoker);
    if (handle->sealing) sealing_close(handle->sealing, atomic_load(&handle_openssl_is_gone));
    if (handle->transport) handle->transport->ops->close(handle->transport);
    names_end(&handle->endpoints.lookup);
    alarm_close(&handle->alarm);
    handle_close_epoll(handle);
    owner_end(&handle->owner);
    free(handle->calls);
    free(handle->tasks);
    free(handle->watches);
    free(handle->key_watches);
    free(handle->memory);
    free(handle);
}

// ---------------------------------------------------------------- what the handle knows

struct engine *handle_engine(const conclave_t *handle) {
    return handle->engine;
}

bool handle_is_secure(const conclave_t *handle) {
    return handle->sealing != NULL;
}

uint64_t handle_ticket_end_ns(const conclave_t *handle) {
    return handle->sealing != NULL ? sealing_end_ns(handle->sealing) : UINT64_MAX;
}

bool handle_has_ended_work(const conclave_t *handle) {
    return handle->closed;
}

uint64_t conclave_cluster(const conclave_t *handle) {
    HANDLE_READ(handle);
    return engine_cluster(handle->engine);
}

uint32_t conclave_endpoint_count(const conclave_t *handle) {
    return handle->endpoints.count;
}

const char *conclave_endpoint_name(const conclave_t *handle, uint32_t endpoint) {
    return endpoint < handle->endpoints.count ? handle->endpoints.name[endpoint] : NULL;
}

const char *handle_problem(const conclave_t *handle) {
    if (handle->transport->problem) return handle->transport->problem;
    const char *problem = handle->sealing ? sealing_problem(handle->sealing) : NULL;
    uint64_t issued_s, before_s;
    if (!problem && engine_is_outdated(handle->engine, &issued_s, &before_s))
        return revocation_sentence(issued_s, before_s);
    return problem ? problem : engine_problem(handle->engine);
}

const char *conclave_problem(const conclave_t *handle) {
    if (atomic_load(&handle->contested)) return conclave_status_sentence(CONCLAVE_OTHER_THREAD);
    HANDLE_READ(handle);
    return handle_problem(handle);
}

static_assert(CONCLAVE_VERSION_MAJOR == RELEASE_MAJOR && CONCLAVE_VERSION_MINOR == RELEASE_MINOR &&
                  CONCLAVE_VERSION_PATCH == RELEASE_PATCH,
              "conclave.h must have the version of meson.build");

const char *conclave_version(void) {
    return CONCLAVE_VERSION;
}

// The counters of the engine come first, and then those of sealing.
const char *conclave_client_counter_name(uint32_t index) {
    return index < ENGINE_COUNTERS ? engine_counter_name(index)
                                   : sealing_counter_name(index - ENGINE_COUNTERS);
}

uint64_t conclave_client_counter(const conclave_t *handle, uint32_t index) {
    HANDLE_READ(handle);
    if (index >= ENGINE_COUNTERS)
        return handle->sealing ? sealing_counter(handle->sealing, index - ENGINE_COUNTERS) : 0;
    if (index == ENGINE_COUNT_SENDS_FAILED) return handle->transport->sends_failed;
    if (index == ENGINE_COUNT_GSO_REFUSED) return handle->transport->gso_refused;
    if (index == ENGINE_COUNT_SOCKETS_REPLACED) return handle->transport->sockets_replaced;
    return engine_counter(handle->engine, (enum engine_counter)index);
}
