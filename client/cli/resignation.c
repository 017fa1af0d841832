// See resignation.h.
#include "resignation.h"

#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "descendants.h"

#define PATIENCE_S 5 // for a guard that is stopped
#define BACKLOG    8

// A name can be longer than an address, so the address has its hash (FNV-1a).
static socklen_t make_address(const char *name, uint64_t token, struct sockaddr_un *address) {
    uint64_t hash = 0xcbf29ce484222325u;
    for (; *name; name++) hash = (hash ^ (uint8_t)*name) * 0x100000001b3u;
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    int length = snprintf(address->sun_path + 1, sizeof address->sun_path - 1,
                          "conclave-guard/%ju/%jx", (uintmax_t)token, (uintmax_t)hash);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
}

int resignation_listen(const char *name, uint64_t token) {
    struct sockaddr_un address;
    socklen_t length = make_address(name, token, &address);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (bind(fd, (struct sockaddr *)&address, length) == 0 && listen(fd, BACKLOG) == 0))
        return fd;
    (void)close(fd);
    return -1;
}

bool resignation_take(int listener) {
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0) return false;
    struct ucred peer;
    socklen_t length = sizeof peer;
    bool own = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 &&
               descendants_include(peer.pid);
    (void)close(fd);
    return own;
}

void resignation_announce(const char *name, uint64_t token) {
    struct sockaddr_un address;
    socklen_t length = make_address(name, token, &address);
    struct timeval patience = {.tv_sec = PATIENCE_S};
    char nothing;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (connect(fd, (struct sockaddr *)&address, length) == 0) (void)recv(fd, &nothing, 1, 0);
    (void)close(fd);
}
