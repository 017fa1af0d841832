// Replaces a full socket with another one on the same port. See sender.h.
#include "sender.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gso.h"
#include "names.h"

#define SENDER_RETRY_NS SECOND_NS

#ifndef SO_NETNS_COOKIE
#define SO_NETNS_COOKIE 71 // since Linux 5.14
#endif

static bool set_socket_option(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

// What Conclave or the program may have set for sending. The kernel may also ask any socket of a
// port whether it takes GRO batches.
static bool copy_socket_options(int from, int to) {
    static const struct {
        int level, name;
    } options[] = {{IPPROTO_IPV6, IPV6_V6ONLY}, {IPPROTO_IPV6, IPV6_TCLASS},
                   {IPPROTO_IP, IP_TOS},        {SOL_SOCKET, SO_PRIORITY},
                   {SOL_SOCKET, SO_MARK},       {SOL_SOCKET, SO_BINDTOIFINDEX},
                   {IPPROTO_UDP, UDP_GRO}};
    int value = 0;
    if (getsockopt(from, SOL_SOCKET, SO_SNDBUF, &value, &(socklen_t){sizeof value}) == 0)
        (void)set_socket_option(to, SOL_SOCKET, SO_SNDBUF, value / 2); // the kernel doubles it
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        int level = options[i].level, name = options[i].name;
        if (getsockopt(from, level, name, &value, &(socklen_t){sizeof value}) != 0) continue;
        bool matters = value != 0 || name == IPV6_V6ONLY; // whose default is a sysctl
        if (matters && !set_socket_option(to, level, name, value)) return false;
    }
    return true;
}

static uint64_t network_of_socket(int fd) { // 0: the kernel does not say
    uint64_t cookie = 0;
    (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &(socklen_t){sizeof cookie});
    return cookie;
}

// `home` shares its port only for this moment, so the port stays taken for other programs.
static bool share_port(int home, int fd, const union socket_address *address, socklen_t length) {
    bool is_bound = set_socket_option(fd, SOL_SOCKET, SO_REUSEPORT, 1) &&
                    set_socket_option(home, SOL_SOCKET, SO_REUSEPORT, 1) &&
                    bind(fd, &address->any, length) == 0;
    (void)set_socket_option(home, SOL_SOCKET, SO_REUSEPORT, 0);
    return is_bound;
}

// Returns the new socket, or -1. The thread may have moved to another network namespace.
static int open_beside(int home) {
    union socket_address address;
    socklen_t length = sizeof address;
    if (getsockname(home, &address.any, &length) != 0) return -1;
    int fd = socket(address.any.sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    if (network_of_socket(fd) == network_of_socket(home) && copy_socket_options(home, fd) &&
        share_port(home, fd, &address, length))
        return fd;
    (void)close(fd);
    return -1;
}

// The kernel spreads arrivals over the sockets of a port, unless a program chooses one. This one
// chooses the oldest. The kernel accepts it only for a port that has been shared, and compiling it
// takes a while. So the first socket that shares the port is closed at once.
static bool steer_home(int home) {
    struct sock_filter oldest = BPF_STMT(BPF_RET | BPF_K, 0);
    const struct sock_fprog program = {.len = 1, .filter = &oldest};
    int fd = gso_sockets_are_imitated() ? -1 : open_beside(home);
    if (fd < 0) return false;
    (void)close(fd);
    return setsockopt(home, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program) == 0;
}

bool sender_replace(struct sender *sender, uint64_t now_ns) {
    if (now_ns < sender->retry_ns) return false;
    sender_end(sender);
    if (!sender->is_steered) sender->is_steered = steer_home(sender->home);
    int fd = sender->is_steered ? open_beside(sender->home) : -1;
    if (fd < 0) {
        sender->retry_ns = now_ns + SENDER_RETRY_NS;
        return false;
    }
    sender->fd = fd;
    return true;
}

void sender_end(struct sender *sender) {
    int fd = sender->fd;
    sender->fd = sender->home; // first, because another thread may fork
    if (fd != sender->home) (void)close(fd);
}
