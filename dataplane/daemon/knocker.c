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

// A new socket gets no late refusals from the former leader.
void knocker_aim(struct knocker *knocker, uint64_t beacon) {
    if (knocker->fd >= 0) close(knocker->fd);
    knocker->beacon = beacon;
    knocker->missed_ns = knocker->knock_ns = knocker->look_ns = 0;
    knocker->fd = beacon != 0 ? open_socket(beacon, false) : -1;
    if (knocker->fd >= 0) (void)knock(knocker);
}

uint64_t knocker_due_ns(const struct knocker *knocker, uint64_t missed_ns) {
    return knocker->fd >= 0 ? max_u64(missed_ns, knocker->look_ns) : UINT64_MAX;
}

bool knocker_step(struct knocker *knocker, uint64_t now_ns, uint64_t missed_ns) {
    if (knocker->missed_ns != missed_ns && take_refusal(knocker)) {
        atomic_store(&knocker->distrusted, knocker->beacon);
        knocker_aim(knocker, 0);
        return false;
    }
    bool knocks = now_ns >= knocker->knock_ns;
    if (knocks) knocker->knock_ns = now_ns + KNOCK_NS;
    knocker->look_ns = now_ns + LOOK_NS;
    knocker->missed_ns = missed_ns;
    return (knocks && knock(knocker)) || take_refusal(knocker);
}

int beacon_open(uint64_t endpoint) {
    return open_socket(endpoint, true);
}

void beacon_drain(int fd) {
    for (uint32_t i = 0; i < DRAINED_MAX && recv(fd, &(char){0}, 1, 0) >= 0; i++) continue;
}
