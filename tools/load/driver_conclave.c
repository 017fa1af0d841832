// Driver for Conclave. It uses the public library, as a program with an event loop would. All
// slots share one handle, unless they are separate, or more than a handle can have operations.
#include <conclave/dpdk.h>
#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "byzantine.h"
#include "driver.h"

#define HANDLE_SLOTS 4096u                             // the limit of conclave_options.operations
#define SHARED_MAX   (DRIVER_SLOTS_MAX / HANDLE_SLOTS) // handles, if slots share them
#define HANDLES_MAX  (DRIVER_CONNECTIONS_MAX + 1u)
#define TIMEOUT_MS   10000u

struct library_slot {
    struct library *library;
    conclave_t *handle;
    enum load_op op;
    uint64_t *lease;
    struct conclave_grant grant;
    uint32_t name; // number of the name below
    char text[DRIVER_NAME_BYTES];
};

struct library_visit { // what a handle said after the last call into it
    bool is_outdated;  // there has been another call, so the handle is in the queue `called`
    uint64_t resent, refused;
};

struct library {
    struct load_driver driver; // must be first: the interface uses a pointer to it
    struct driver_options options;
    conclave_t *handles[HANDLES_MAX]; // with watch_at, the last one is for that node
    uint32_t handle_count;
    uint32_t handle_slots; // that share a handle
    // A round calls only the handles that have work, or separate slots would measure this driver.
    int epoll; // with their sockets. -1: each round processes all handles
    uint32_t called[HANDLES_MAX];
    uint64_t called_first, called_last; // ring, without modulo
    struct library_visit visits[HANDLES_MAX];
    uint64_t due_ns[HANDLES_MAX]; // for conclave_process()
    uint64_t resent;              // by all handles, for any reason
    struct library_slot *slots;
    uint64_t *leases;
    uint64_t revision; // of the last put
    char base[DRIVER_BASE_BYTES];
    char braces[8];    // with several groups: the part of all names that chooses the group
    bool is_byzantine; // known only for describe()
    uint32_t resent_counter, busy_counter, not_leader_counter, leader_counter;
};

static conclave_dpdk_t *dpdk; // NULL: sockets

// ---------------------------------------------------------------- operations

static conclave_t *call_handle(struct library *library, uint32_t number) {
    if (!library->visits[number].is_outdated)
        library->called[library->called_last++ % HANDLES_MAX] = number;
    library->visits[number].is_outdated = true;
    return library->handles[number];
}

static void say_status(char message[DRIVER_TROUBLE_BYTES], const conclave_t *handle,
                       enum conclave_status status) {
    const char *problem = conclave_problem(handle);
    remote_say(message, "%s. %s%s",
               status == CONCLAVE_TIMEOUT ? "no answer" : conclave_status_name(status),
               problem != NULL ? problem : conclave_status_sentence(status),
               status == CONCLAVE_DENIED ? " Or choose other names with --prefix." : "");
}

static void on_result(void *context, const struct conclave_result *result) {
    struct library_slot *slot = context;
    struct load_driver *driver = &slot->library->driver;
    enum conclave_status status = result->status;
    if (status == CONCLAVE_CLOSED) return; // the run is over
    if (slot->op == LOAD_GRANT) *slot->lease = result->lease;
    if (slot->op == LOAD_PUT) slot->library->revision = result->revision;
    if (slot->op == LOAD_RENEW_MANY && status == CONCLAVE_OK &&
        (result->renewed[0] & result->renewed[1]) != UINT64_MAX)
        status = CONCLAVE_NO_LEASE;
    if (slot->op == LOAD_REVOKE && status == CONCLAVE_NO_LEASE) status = CONCLAVE_OK;
    if (result->grant.id != 0) slot->grant = result->grant;
    enum load_outcome outcome = driver_conclave_outcome(driver, status, result->token);
    uint32_t at = (uint32_t)(slot - slot->library->slots);
    if (outcome == LOAD_FAILED) say_status(driver->trouble, slot->handle, status);
    driver->done(driver->context, at, outcome);
}

static void set_name(struct library_slot *slot, uint32_t number) {
    if (slot->text[0] != 0 && slot->name == number) return;
    slot->name = number;
    driver_name(slot->text, slot->library->base, slot->library->braces, number);
}

static void on_event(void *slot, const struct conclave_event *event) {
    on_result(slot, &(struct conclave_result){.status = CONCLAVE_OK});
}

// A watch from a known revision does not ask the leader, so it stays with its one node.
static enum conclave_status open_watch(struct library *library, struct library_slot *slot) {
    const struct conclave_watch watch = {.space = CONCLAVE_SPACE_KEY,
                                         .name = slot->text,
                                         .from = library->revision,
                                         .on_event = on_event,
                                         .context = slot};
    return conclave_watch_open(call_handle(library, library->handle_count - 1), &watch, NULL);
}

static enum conclave_status start_lease(struct library_slot *slot) {
    const struct driver_options *given = &slot->library->options;
    const struct conclave_lease_options lease = {.ttl_ms = given->ttl_ms};
    if (given->renews)
        return conclave_lease_grant_with_start(slot->handle, &lease, on_result, slot);
    return conclave_lease_open_start(slot->handle, &lease, on_result, slot);
}

static enum conclave_status start_acquire(struct library_slot *slot) {
    struct conclave_grant_options options = {.lease = *slot->lease};
    if (slot->op == LOAD_WAIT || slot->op == LOAD_CAMPAIGN) options.wait_ms = CONCLAVE_WAIT_FOREVER;
    if (slot->op == LOAD_CAMPAIGN) {
        options.kind = CONCLAVE_LEADERSHIP;
        options.value = DRIVER_VALUE;
        options.value_length = sizeof DRIVER_VALUE - 1;
    }
    return conclave_grant_acquire_start(slot->handle, slot->text, &options, on_result, slot);
}

static enum conclave_status start_call(struct library_slot *slot) {
    conclave_t *handle = slot->handle;
    const uint64_t *lease = slot->lease;
    const char *name = slot->text;
    switch (slot->op) {
    case LOAD_GRANT:
        return start_lease(slot);
    case LOAD_RENEW:
        return conclave_lease_keepalive_start(handle, *lease, on_result, slot);
    case LOAD_RENEW_MANY:
        return conclave_lease_keepalive_many_start(handle, lease, DRIVER_MANY, on_result, slot);
    case LOAD_REVOKE:
        return conclave_lease_revoke_start(handle, *lease, on_result, slot);
    case LOAD_TAKE:
    case LOAD_TRY:
    case LOAD_WAIT:
    case LOAD_CAMPAIGN:
        return start_acquire(slot);
    case LOAD_RELEASE:
    case LOAD_RESIGN:
        return conclave_grant_release_start(&slot->grant, on_result, slot);
    case LOAD_WATCH:
        return open_watch(slot->library, slot);
    case LOAD_HOLDER:
        return conclave_lock_holders_start(handle, name, on_result, slot);
    default:
        return conclave_key_put_start(
            handle, name, strlen(name), DRIVER_VALUE, sizeof DRIVER_VALUE - 1,
            &(struct conclave_write_options){.lease = *lease}, on_result, slot);
    }
}

// For driver_options.blocks. The library renews such a lease itself.
static void call_blocking(struct library_slot *slot) {
    conclave_t *handle = slot->handle;
    const struct conclave_grant_options lock = {.lease = *slot->lease};
    const struct conclave_lease_options lease = {.ttl_ms = slot->library->options.ttl_ms};
    struct conclave_result result = {.status = CONCLAVE_OK};
    if (slot->op == LOAD_GRANT)
        result.status = conclave_lease_open(handle, &lease, &result.lease);
    else if (slot->op == LOAD_TAKE)
        result.status = conclave_grant_acquire(handle, slot->text, &lock, &result.grant);
    else if (slot->op == LOAD_RELEASE)
        result.status = conclave_grant_release(&slot->grant);
    else if (slot->op == LOAD_REVOKE)
        result.status = conclave_lease_close(handle, *slot->lease);
    else
        assert(slot->op == LOAD_RENEW);
    result.token = result.grant.token;
    on_result(slot, &result);
}

static void library_start(struct load_driver *driver, const struct load_call *call) {
    struct library *library = (struct library *)driver;
    struct library_slot *slot = &library->slots[call->slot];
    slot->library = library;
    slot->handle = call_handle(library, call->slot / library->handle_slots);
    slot->op = call->op;
    slot->lease = &library->leases[call->lease];
    if (call->op > LOAD_REVOKE) set_name(slot, call->name);
    if (library->options.blocks) {
        call_blocking(slot);
        return;
    }
    conclave_batch_begin(slot->handle);
    enum conclave_status status = start_call(slot);
    if (status != CONCLAVE_OK) on_result(slot, &(struct conclave_result){.status = status});
}

// ---------------------------------------------------------------- polling

static uint64_t sum_counter(const struct library *library, uint32_t counter) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < library->handle_count; i++)
        sum += conclave_client_counter(library->handles[i], counter);
    return sum;
}

// The library counts a refusal at once, and the repetition that it causes only later.
static void count_repetitions(struct library *library, uint32_t number) {
    struct load_driver *driver = &library->driver;
    struct library_visit *visit = &library->visits[number];
    const conclave_t *handle = library->handles[number];
    uint64_t resent = conclave_client_counter(handle, library->resent_counter);
    uint64_t refused = conclave_client_counter(handle, library->busy_counter) +
                       conclave_client_counter(handle, library->not_leader_counter);
    library->resent += resent - visit->resent;
    driver->refused += refused - visit->refused;
    visit->resent = resent;
    visit->refused = refused;
}

// Sends what the called handles have gathered, and notes their deadlines and counters.
static void visit_called(struct library *library, uint64_t now_ns) {
    struct load_driver *driver = &library->driver;
    while (library->called_first != library->called_last) {
        uint32_t number = library->called[library->called_first++ % HANDLES_MAX];
        library->visits[number].is_outdated = false;
        conclave_batch_end(library->handles[number]);
        int timeout_ms = conclave_timeout_ms(library->handles[number]);
        library->due_ns[number] =
            timeout_ms < 0 ? UINT64_MAX : now_ns + (uint64_t)timeout_ms * MS_NS;
        count_repetitions(library, number);
    }
    if (library->resent > driver->refused + driver->resent)
        driver->resent = library->resent - driver->refused;
}

static void process_all(struct library *library, uint64_t wait_ns) {
    struct pollfd files[HANDLES_MAX];
    for (uint32_t i = 0; i < library->handle_count && wait_ns > 0; i++)
        files[i] = (struct pollfd){.fd = conclave_fd(library->handles[i]), .events = POLLIN};
    if (wait_ns > 0) driver_wait(files, library->handle_count, wait_ns);
    for (uint32_t i = 0; i < library->handle_count; i++) conclave_process(call_handle(library, i));
}

// epoll_wait() cannot wait for less than a millisecond, but its descriptor can be polled.
static void process_ready(struct library *library, uint64_t wait_ns) {
    struct epoll_event events[HANDLES_MAX];
    int count = epoll_wait(library->epoll, events, HANDLES_MAX, 0);
    if (count == 0 && wait_ns > 0) {
        driver_wait(&(struct pollfd){.fd = library->epoll, .events = POLLIN}, 1, wait_ns);
        count = epoll_wait(library->epoll, events, HANDLES_MAX, 0);
    }
    for (int i = 0; i < count; i++) library->due_ns[events[i].data.u32] = 0;
    uint64_t now_ns = driver_now_ns();
    for (uint32_t i = 0; i < library->handle_count; i++)
        if (library->due_ns[i] <= now_ns) conclave_process(call_handle(library, i));
}

static void library_poll(struct load_driver *driver, uint64_t wait_ns) {
    struct library *library = (struct library *)driver;
    uint64_t now_ns = driver_now_ns();
    visit_called(library, now_ns);
    for (uint32_t i = 0; i < library->handle_count && wait_ns > 0; i++)
        wait_ns = min_u64(wait_ns, max_u64(library->due_ns[i], now_ns) - now_ns);
    (library->epoll >= 0 ? process_ready : process_all)(library, wait_ns);
}

int driver_conclave_fd(const struct load_driver *driver, uint32_t slot) {
    return conclave_fd(((const struct library *)driver)->slots[slot].handle);
}

static uint64_t library_leader_changes(struct load_driver *driver) {
    const struct library *library = (struct library *)driver;
    return sum_counter(library, library->leader_counter);
}

// ---------------------------------------------------------------- opening

static void library_close(struct load_driver *driver) {
    struct library *library = (struct library *)driver;
    for (uint32_t i = 0; i < library->handle_count; i++) conclave_close(library->handles[i]);
    if (library->epoll >= 0) close(library->epoll);
    free(library->slots);
    free(library->leases);
    free(library);
}

void driver_conclave_end(void) {
    conclave_dpdk_stop(dpdk);
    dpdk = NULL;
}

static uint32_t find_counter(const char *name) {
    uint32_t counter = 0;
    while (strcmp(conclave_client_counter_name(counter), name) != 0) counter++;
    return counter;
}

static uint32_t slots_of_handle(const struct driver_options *given) {
    return given->separate ? 1 : min_u32(given->slots, HANDLE_SLOTS);
}

static conclave_t *open_handle(const struct driver_options *given, uint32_t group,
                               char error[256]) {
    uint32_t slots = slots_of_handle(given);
    struct conclave_options options = {.endpoints = given->endpoints,
                                       .polled = true, // no thread for each of many handles
                                       .group = group,
                                       .credentials = given->credentials,
                                       .revoke_on_exit = given->revoke_on_exit,
                                       .timeout_ms = given->timeout_ms ?: TIMEOUT_MS,
                                       .operations =
                                           slots + (given->describe ? CONCLAVE_ENDPOINTS_MAX : 0),
                                       .leases = slots,
                                       .locks = slots};
    if (given->blocks || given->separate)
        options.operations = options.leases = options.locks = 0; // the defaults
    conclave_t *handle = NULL;
    if (dpdk != NULL)
        (void)conclave_dpdk_open(dpdk, &options, &handle, error);
    else
        (void)conclave_open(&options, &handle, error);
    return handle;
}

// Any read makes the handle learn the number of groups.
static bool answers(conclave_t *handle, char error[256]) {
    enum conclave_status status = conclave_lease_ttl(handle, 1, NULL, NULL);
    bool good = status != CONCLAVE_TIMEOUT && status != CONCLAVE_UNAUTHENTICATED &&
                conclave_groups(handle) > 0;
    if (!good) say_status(error, handle, status);
    return good;
}

// Asks group 0, because a handle would wait in vain for a group that does not exist.
static bool has_group(const struct driver_options *given, char error[256]) {
    conclave_t *handle = open_handle(given, 0, error);
    uint32_t groups = handle != NULL && answers(handle, error) ? conclave_groups(handle) : 0;
    conclave_close(handle);
    if (groups > 0 && given->group >= groups)
        remote_say(error, "--group takes a number from 0 to %u for this cluster", groups - 1);
    return given->group < groups;
}

static bool open_handles(struct library *library, char error[256]) {
    const struct driver_options *given = &library->options;
    struct conclave_dpdk_options port = {.address = given->own,
                                         .gateway = given->gateway,
                                         .vlan = (uint16_t)given->vlan,
                                         .dscp = (uint8_t)given->dscp,
                                         .take_over = given->take_over,
                                         .handles = given->separate ? HANDLES_MAX : SHARED_MAX,
                                         .yield = !given->yields,
                                         .eal = given->eal,
                                         .device = given->device};
    if (given->eal != NULL && dpdk == NULL &&
        conclave_dpdk_start(&port, &dpdk, error) != CONCLAVE_OK)
        return false;
    if (given->group > 0 && !has_group(given, error)) return false;
    for (uint32_t i = 0; i < library->handle_count; i++) {
        library->handles[i] = open_handle(given, given->group, error);
        if (library->handles[i] == NULL) return false;
    }
    if (given->watch_at != NULL) {
        conclave_t **watcher = &library->handles[library->handle_count++];
        const struct conclave_options options = {.endpoints = given->watch_at};
        if (conclave_open(&options, watcher, error) != CONCLAVE_OK) return false;
    }
    return answers(library->handles[0], error);
}

// One call that finds the readable sockets costs less than reading many.
static bool open_epoll(struct library *library, char error[256]) {
    if (!library->options.separate || dpdk != NULL) return true;
    bool good = (library->epoll = epoll_create1(EPOLL_CLOEXEC)) >= 0;
    for (uint32_t i = 0; i < library->handle_count && good; i++)
        good = epoll_ctl(library->epoll, EPOLL_CTL_ADD, conclave_fd(library->handles[i]),
                         &(struct epoll_event){EPOLLIN, {.u32 = i}}) == 0;
    if (!good)
        remote_say(error, "cannot wait for the handles with epoll: %s. Use fewer clients",
                   strerror(errno));
    return good;
}

// With several groups, names need a part in braces that belongs to ours.
static void choose_braces(struct library *library) {
    uint32_t groups = conclave_groups(library->handles[0]);
    for (uint16_t tag = 0; groups > 1; tag++) {
        snprintf(library->braces, sizeof library->braces, "{%x}", tag);
        if (conclave_group_of(library->braces, groups) == library->options.group) break;
    }
}

static void on_status(void *context, const struct conclave_result *result) {
    struct library *library = context;
    struct driver_about *about = &library->driver.about;
    if (result->status != CONCLAVE_OK) return;
    driver_set_version(about, result->release->version, strlen(result->release->version));
    about->sync = result->node->memory ? SYNC_MEMORY : SYNC_DISK;
    uint32_t nodes = result->node->nodes;
    about->copies = library->is_byzantine ? bft_quorum_of(nodes) : nodes / 2 + 1;
}

// The status does not tell. But for a cluster that runs Raft, the library refuses to ask for a
// proof.
static bool gives_proofs(conclave_t *handle, const char *name) {
    struct conclave_proof proof;
    return conclave_proof_of_lock(handle, name, 1, &proof) != CONCLAVE_BAD_REQUEST;
}

// Takes the status of whichever endpoint answers first. The other questions stay open.
static void describe(struct library *library) {
    struct driver_about *about = &library->driver.about;
    conclave_t *handle = library->handles[0];
    const char *credentials = library->options.credentials;
    if (credentials == NULL) credentials = getenv("CONCLAVE_CREDENTIALS");
    about->encrypted = credentials != NULL && credentials[0] != 0;
    about->polls = dpdk != NULL;
    library->is_byzantine = gives_proofs(handle, library->base);
    if (conclave_groups(handle) > 1)
        remote_say(about->remark, "only group %u of its %u groups is measured",
                   conclave_group(handle), conclave_groups(handle));
    for (uint32_t i = 0; i < conclave_endpoint_count(handle); i++)
        (void)conclave_node_status_start(handle, i, on_status, library);
    uint64_t until_ns = driver_now_ns() + TIMEOUT_MS * MS_NS;
    while (about->copies == 0 && driver_now_ns() < until_ns) conclave_pump(handle, 1);
}

static struct load_driver *library_open(const struct driver_options *options, char error[256]) {
    struct library *library = driver_allocate(1, sizeof *library);
    library->options = *options;
    library->handle_slots = slots_of_handle(options);
    library->handle_count = (options->slots - 1) / library->handle_slots + 1;
    library->slots = driver_allocate(options->slots, sizeof *library->slots);
    library->leases = driver_allocate(options->leases, sizeof *library->leases);
    library->resent_counter = find_counter("requests_resent");
    library->busy_counter = find_counter("busy");
    library->not_leader_counter = find_counter("not_leader");
    library->leader_counter = find_counter("leader_changes");
    driver_base(library->base, options);
    library->epoll = -1;
    if (open_handles(library, error) && open_epoll(library, error)) {
        for (uint32_t i = 0; i < library->handle_count; i++) (void)call_handle(library, i);
        choose_braces(library);
        if (options->describe) describe(library);
        return &library->driver;
    }
    library_close(&library->driver);
    return NULL;
}

const struct driver_kind driver_conclave = {
    .name = "conclave",
    .summary = "libconclave over UDP or DPDK; acquire: a lock under a lease, by quorum",
    .open = library_open,
    .start = library_start,
    .poll = library_poll,
    .leader_changes = library_leader_changes,
    .close = library_close,
};
