// Opens, closes and drives a handle. It never waits, except in conclave_pump() and in the blocking
// calls.
#include "handle.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "wire.h"

#define MS_NS (1000ull * 1000ull)
// Datagrams received in one round. The limit keeps a flood of them from delaying the timers.
#define RECEIVE_MAX 256u
// After this time, a child process that could not open a socket tries again.
#define BORROWED_NS (20ull * MS_NS)

uint64_t handle_now_ns(void) {
    struct timespec now;
    int failed = clock_gettime(CLOCK_BOOTTIME, &now);
    assert(!failed); // every supported Linux has this clock
    (void)failed;
    return (uint64_t)now.tv_sec * 1000000000ull + (uint64_t)now.tv_nsec;
}

// ---------------------------------------------------------------- opening

static void tell_notice(void *context, enum engine_notice notice, uint64_t value) {
    conclave_t *handle = context;
    if (handle->on_notice) {
        handle->on_notice(handle->context, (enum conclave_notice)notice, value);
    }
}

static void tell_taken(void *context, uint8_t space, const char *name, uint32_t name_length,
                       uint64_t token, uint16_t reason) {
    conclave_t *handle = context;
    char text[CONCLAVE_NAME_MAX + 1] = {0};
    memcpy(text, name, name_length);
    if (handle->on_taken) {
        handle->on_taken(handle->context, text, token, (enum conclave_status)reason);
    }
}

// A random number that a copy of this process does not get, too.
static uint64_t draw_random(void *context) {
    uint64_t number = 0;
    (void)context;
    if (getrandom(&number, sizeof number, 0) == sizeof number) return number;
    return handle_now_ns() * 0x9e3779b97f4a7c15ull + (uint64_t)getpid();
}

static uint32_t or_default(uint32_t value, uint32_t otherwise) {
    return value ? value : otherwise;
}

static bool set_error(char *error, const char *sentence) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%s", sentence);
    return false;
}

static bool convert_options(conclave_t *handle, const struct conclave_options *from,
                            struct engine_options *to, char *error) {
    if (!endpoints_parse(&handle->endpoints, from->endpoints, error)) return false;
    *to = (struct engine_options){
        .endpoint_count = handle->endpoints.count,
        .cluster = from->cluster,
        .groups = from->groups,
        .group = from->group,
        .name_hash = from->name ? wire_name_hash(from->name, (uint32_t)strlen(from->name)) : 0,
        .timeout_ns = or_default(from->timeout_ms, 5000) * MS_NS,
        .operations = or_default(from->operations, 64),
        .leases = or_default(from->leases, 64),
        .locks = or_default(from->locks, 256),
        .watches = or_default(from->watches, 64),
        .draw_random = draw_random,
        .notice = tell_notice,
        .taken = tell_taken,
        .context = handle,
    };
    // Twice as many as fit, because one late reply keeps the whole window of its session closed.
    to->more_sessions = 2 * (to->operations / WIRE_SESSION_WINDOW);
    memcpy(to->endpoints, handle->endpoints.address, sizeof to->endpoints);
    if (from->timeout_ms > CONCLAVE_TTL_MS_MAX) {
        return set_error(error, "The timeout is too long: use at most 24 hours.");
    }
    if (to->operations > ENGINE_OPERATIONS_MAX) {
        return set_error(error, "The limit of operations is too high: use at most 4096.");
    }
    if (to->leases > ENGINE_LEASES_MAX) {
        return set_error(error, "The limit of leases is too high: use at most 4096.");
    }
    if (to->locks > ENGINE_LOCKS_MAX) {
        return set_error(error, "The limit of locks is too high: use at most 65536.");
    }
    if (to->watches > ENGINE_WATCHES_MAX) {
        return set_error(error, "The limit of watches is too high: use at most 4096.");
    }
    return true;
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
    handle->calls = calloc(options->operations, sizeof *handle->calls);
    handle->watch_count = options->watches;
    handle->watches = calloc(handle->watch_count, sizeof *handle->watches);
    size_t bytes = engine_bytes(options);
    handle->memory = aligned_alloc(64, bytes);
    if (!handle->calls || !handle->watches || !handle->memory) {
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
    memset(handle->memory, 0, bytes);
    handle->engine = engine_create(handle->memory, options, handle_now_ns());
    owner_take(&handle->owner);
    return CONCLAVE_OK;
}

enum conclave_status conclave_private_open(const struct transport_source *source,
                                           const struct conclave_options *options,
                                           conclave_t **result, char *error) {
    char sink[CONCLAVE_ERROR_BYTES];
    if (!error) error = sink;
    *result = NULL;
    conclave_t *handle = calloc(1, sizeof *handle);
    if (!handle) {
        (void)set_error(error, "Not enough memory for a handle.");
        return CONCLAVE_SYSTEM;
    }
    handle->next = handle;
    handle->on_notice = options->on_notice;
    handle->on_taken = options->on_taken;
    handle->context = options->context;
    struct engine_options engine_options;
    enum conclave_status status = CONCLAVE_BAD_REQUEST;
    if (convert_options(handle, options, &engine_options, error)) {
        status = source->open(source->context, &handle->transport, error);
    }
    if (status == CONCLAVE_OK && handle->endpoints.may_use_ipv6 && handle->transport->ops->use_ipv6)
        handle->transport->ops->use_ipv6(handle->transport);
    if (status == CONCLAVE_OK) status = create_engine(handle, &engine_options, error);
    if (status != CONCLAVE_OK) {
        int saved = errno;
        conclave_close(handle);
        errno = saved;
        return status;
    }
    *result = handle;
    return CONCLAVE_OK;
}

enum conclave_status conclave_open(const struct conclave_options *options, conclave_t **handle,
                                   char *error) {
    return conclave_private_open(&transport_sockets, options, handle, error);
}

// Not in a child process that never used the handle: the sessions belong to its parent.
static void close_sessions(conclave_t *handle) {
    struct engine_datagram datagram;
    if (!owner_is_here(&handle->owner) || handle->borrowed) return;
    uint64_t now_ns = handle_now_ns();
    while (engine_close_session(handle->engine, &datagram))
        handle->transport->ops->send(handle->transport, now_ns, &datagram);
    handle->transport->ops->flush(handle->transport, now_ns);
}

void conclave_close(conclave_t *handle) {
    if (!handle) return;
    assert(!handle->calling_back);
    conclave_t *before = handle;
    while (before->next != handle) before = before->next;
    before->next = handle->next;
    if (handle->engine) {
        close_sessions(handle);
        handle->calling_back = true;
        engine_close(handle->engine);
    }
    if (handle->transport) handle->transport->ops->close(handle->transport);
    names_end(handle->endpoints.lookup);
    owner_end(&handle->owner);
    free(handle->calls);
    free(handle->watches);
    free(handle->memory);
    free(handle);
}

// ---------------------------------------------------------------- what the handle knows

uint64_t conclave_cluster(const conclave_t *handle) {
    return engine_cluster(handle->engine);
}

uint32_t conclave_endpoint_count(const conclave_t *handle) {
    return handle->endpoints.count;
}

const char *conclave_endpoint_name(const conclave_t *handle, uint32_t endpoint) {
    return endpoint < handle->endpoints.count ? handle->endpoints.name[endpoint] : NULL;
}

const char *conclave_problem(const conclave_t *handle) {
    if (handle->transport->problem) return handle->transport->problem;
    return engine_problem(handle->engine);
}

const char *conclave_client_counter_name(uint32_t index) {
    return engine_counter_name(index);
}

uint64_t conclave_client_counter(const conclave_t *handle, uint32_t index) {
    if (index == ENGINE_COUNT_SENDS_FAILED) return handle->transport->sends_failed;
    return index < ENGINE_COUNTERS ? engine_counter(handle->engine, (enum engine_counter)index) : 0;
}

// ---------------------------------------------------------------- driving

void handle_enter(conclave_t *handle) {
    if ((owner_is_here(&handle->owner) && !handle->borrowed) || handle->calling_back) return;
    if (!owner_is_here(&handle->owner)) {
        engine_forked(handle->engine, handle_now_ns(), draw_random(NULL));
        names_end(handle->endpoints.lookup); // its thread is in the parent
        handle->endpoints.lookup = NULL;
        owner_take(&handle->owner);
    }
    handle->borrowed = !handle->transport->ops->unshare(handle->transport); // the next call retries
}

void handle_send(conclave_t *handle) {
    if (handle->borrowed) return;
    handle->gathered = 0;
    uint64_t now_ns = handle_now_ns();
    struct engine_datagram datagram;
    struct transport *transport = handle->transport;
    while (engine_send(handle->engine, now_ns, &datagram))
        if (datagram.endpoint >> 16 != 0) transport->ops->send(transport, now_ns, &datagram);
    transport->ops->flush(transport, now_ns);
}

void handle_flush(conclave_t *handle) {
    handle_enter(handle);
    if (!handle->calling_back && !handle->batching) handle_send(handle);
}

static void receive_packets(conclave_t *handle, uint64_t now_ns) {
    if (handle->borrowed) return;
    struct engine_datagram burst[TRANSPORT_BURST];
    handle->unread = true;
    for (uint32_t total = 0, count; handle->unread && total < RECEIVE_MAX; total += count) {
        count = handle->transport->ops->receive(handle->transport, now_ns, burst);
        handle->unread = count == TRANSPORT_BURST || handle->transport->more;
        for (uint32_t i = 0; i < count; i++) {
            engine_receive(handle->engine, handle_now_ns(), burst[i].endpoint, burst[i].bytes,
                           burst[i].length);
        }
        if (handle->gathered >= HANDLE_GATHERED_MAX) handle_send(handle);
    }
}

int conclave_fd(const conclave_t *handle) {
    return handle->transport->fd;
}

static uint64_t timeout_ns(const conclave_t *handle) {
    if (!owner_is_here(&handle->owner)) return 0;
    if (handle->borrowed) return BORROWED_NS;
    if (conclave_fd(handle) < 0) return 0; // the transport must be polled
    if (handle->unread || handle->batching) return 0;
    uint64_t next_ns = engine_next_timeout(handle->engine);
    if (next_ns == UINT64_MAX) return UINT64_MAX;
    uint64_t now_ns = handle_now_ns();
    return next_ns > now_ns ? next_ns - now_ns : 0;
}

int conclave_timeout_ms(const conclave_t *handle) {
    uint64_t ns = timeout_ns(handle);
    if (ns == UINT64_MAX) return -1;
    uint64_t ms = (ns + MS_NS - 1) / MS_NS; // rounded up: a wake-up that is too early is of no use
    return ms < INT_MAX ? (int)ms : INT_MAX;
}

void conclave_process(conclave_t *handle) {
    assert(!handle->calling_back);
    handle_enter(handle);
    handle->calling_back = true;
    uint64_t now_ns = handle_now_ns();
    if (handle->endpoints.has_names) endpoints_refresh(&handle->endpoints, handle->engine, now_ns);
    engine_tick(handle->engine, now_ns);
    receive_packets(handle, now_ns);
    engine_tick(handle->engine, handle_now_ns());
    handle->calling_back = false;
    conclave_batch_end(handle);
}

void handle_join(conclave_t *handle, conclave_t *other) {
    if (handle == other) return;
    handle->next = other->next;
    other->next = handle;
}

bool handle_calls_back(const conclave_t *handle) {
    const conclave_t *each = handle;
    do {
        if (each->calling_back) return true;
        each = each->next;
    } while (each != handle);
    return false;
}

static void process_all(conclave_t *handle) {
    conclave_t *each = handle;
    do {
        conclave_process(each);
        each = each->next;
    } while (each != handle);
}

// False: a signal interrupted the wait.
static bool wait_for_work(const conclave_t *handle, uint64_t wait_ns) {
    struct pollfd polls[CONCLAVE_GROUPS_MAX];
    nfds_t count = 0;
    uint64_t ns = wait_ns;
    const conclave_t *each = handle;
    do {
        uint64_t timer_ns = timeout_ns(each);
        if (timer_ns < ns) ns = timer_ns;
        polls[count++] = (struct pollfd){.fd = conclave_fd(each), .events = POLLIN};
        each = each->next;
    } while (each != handle);
    if (ns == 0) return true;
    struct timespec time = {
        .tv_sec = (time_t)(ns / 1000000000ull),
        .tv_nsec = (long)(ns % 1000000000ull),
    };
    return ppoll(polls, count, &time, NULL) >= 0 || errno != EINTR;
}

bool handle_round(conclave_t *handle, uint64_t wait_ns) {
    bool uninterrupted = wait_for_work(handle, wait_ns);
    process_all(handle);
    return uninterrupted;
}

void conclave_pump(conclave_t *handle, uint32_t wait_ms) {
    uint64_t end_ns = handle_now_ns() + wait_ms * MS_NS;
    process_all(handle);
    for (uint64_t now_ns; (now_ns = handle_now_ns()) < end_ns;) {
        if (!handle_round(handle, end_ns - now_ns)) return;
    }
}
