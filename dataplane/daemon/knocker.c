// See knocker.h.
#include "knocker.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base.h"
#include "names.h"

#define KNOCK_NS    MS_NS // a killed process keeps its port until the kernel has freed its memory
#define LOOK_NS     (200 * US_NS)
#define DRAINED_MAX 256u

static int open_socket(uint64_t endpoint, bool is_own) {
    union socket_address address;
    int family = endpoint & ENDPOINT_IPV6 ? AF_INET6 : AF_INET;
    socklen_t length = endpoint_to_socket(endpoint, family, &address);
    int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 ||
        (is_own ? bind(fd, &address.any, length) : connect(fd, &address.any, length)) == 0)
        return fd;
    int reason = errno;
    close(fd);
    errno = reason;
    return -1;
}

// Each of these calls reports the refusal of an earlier knock.
static bool knock(const struct knocker *knocker) {
    return send(knocker->fd, "", 0, 0) < 0 && errno == ECONNREFUSED;
}

static bool take_refusal(const struct knocker *knocker) {
    return recv(knocker->fd, &(char){0}, 1, 0) < 0 && errno == ECONNREFUSED;
}

void knocker_init(struct knocker *knocker, struct knocker_refusals *refusals, uint64_t valid_ns) {
    *knocker = (struct knocker){.refusals = refusals, .valid_ns = valid_ns, .fd = -1};
}

void knocker_close(struct knocker *knocker) {
    if (knocker->fd >= 0) close(knocker->fd);
    knocker->fd = -1;
}

// A new socket gets no late refusals from the former leader.
bool knocker_aim(struct knocker *knocker, uint64_t now_ns, uint16_t leader, uint64_t beacon) {
    knocker_close(knocker);
    knocker->leader = leader;
    knocker->beacon = beacon;
    knocker->aimed_ns = now_ns;
    knocker->knock_ns = knocker->look_ns = 0;
    if (beacon == 0) return true;
    knocker->fd = open_socket(beacon, false);
    if (knocker->fd >= 0) (void)knock(knocker);
    return knocker->fd >= 0;
}

uint64_t knocker_due_ns(const struct knocker *knocker, uint64_t missed_ns) {
    return knocker->fd >= 0 ? max_u64(missed_ns, knocker->look_ns) : UINT64_MAX;
}

static void share_refusal(const struct knocker *knocker, uint64_t now_ns) {
    atomic_store(&knocker->refusals->last[knocker->leader % KNOCKER_SLOTS],
                 (now_ns & ~(uint64_t)UINT16_MAX) | knocker->leader);
}

// A refusal from before this term may be about an earlier process of the same node.
static bool has_shared_refusal(const struct knocker *knocker, uint64_t now_ns) {
    uint64_t last = atomic_load(&knocker->refusals->last[knocker->leader % KNOCKER_SLOTS]);
    return (uint16_t)last == knocker->leader && last > knocker->aimed_ns &&
           now_ns < last + knocker->valid_ns;
}

// A late message of a dead leader interrupts a series. The refusal of its last knock is true all the same.
static bool continues_series(const struct knocker *knocker, uint64_t missed_ns) {
    return knocker->knock_ns != 0 && missed_ns < knocker->knock_ns + knocker->valid_ns;
}

bool knocker_step(struct knocker *knocker, uint64_t now_ns, uint64_t missed_ns) {
    if (!continues_series(knocker, missed_ns) && take_refusal(knocker)) {
        atomic_store(&knocker->distrusted, knocker->beacon);
        knocker_close(knocker);
        return false;
    }
    bool knocks = now_ns >= knocker->knock_ns;
    if (knocks) knocker->knock_ns = now_ns + KNOCK_NS;
    knocker->look_ns = now_ns + LOOK_NS;
    bool is_refused = (knocks && knock(knocker)) || take_refusal(knocker);
    if (is_refused) share_refusal(knocker, now_ns);
    return is_refused || has_shared_refusal(knocker, now_ns);
}

int beacon_open(uint64_t endpoint) {
    return open_socket(endpoint, true);
}

void beacon_drain(int fd) {
    for (uint32_t i = 0; i < DRAINED_MAX && recv(fd, &(char){0}, 1, 0) >= 0; i++) continue;
}
