// A sender's new sockets must never take a datagram, a port or a descriptor from anybody.
// tests/cluster/test_dead_hosts.py fills real ones.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base.h"
#include "names.h"
#include "sender.h"

static union socket_address address_of(int fd) {
    union socket_address address = {0};
    assert_int_equal(getsockname(fd, &address.any, &(socklen_t){sizeof address}), 0);
    return address;
}

static int open_loopback(int family) {
    union socket_address address = {.any.sa_family = (sa_family_t)family};
    if (family == AF_INET) address.v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (family == AF_INET6) address.v6.sin6_addr = in6addr_loopback;
    int fd = socket(family, SOCK_DGRAM, 0);
    bool is_bound = bind(fd, &address.any, sizeof address) == 0;
    if (!is_bound && family == AF_INET6) skip(); // this kernel has no IPv6
    assert_true(is_bound);
    return fd;
}

static union socket_address receive(int fd) { // returns the source
    union socket_address from = {0};
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 10000), 1);
    assert_int_equal(recvfrom(fd, &(char){0}, 1, 0, &from.any, &(socklen_t){sizeof from}), 1);
    return from;
}

// Returns the source that the peer sees. Its reply must reach the home socket.
static uint64_t ask(const struct sender *sender, int family) {
    int peer = open_loopback(family);
    const union socket_address to = address_of(peer);
    assert_int_equal(sendto(sender->fd, "?", 1, 0, &to.any, sizeof to), 1);
    const union socket_address from = receive(peer);
    assert_int_equal(sendto(peer, "!", 1, 0, &from.any, sizeof from), 1);
    receive(sender->home);
    close(peer);
    return endpoint_from_socket(&from);
}

// The kernel would choose a socket by the peer's port, so there are many peers.
static void check_replacements(int home, int family) {
    struct sender sender;
    sender_begin(&sender, home);
    uint64_t source = ask(&sender, family);
    for (uint32_t i = 0; i < 3; i++) {
        assert_true(sender_replace(&sender, 0));
        assert_int_not_equal(sender.fd, home);
        for (uint32_t peer = 0; peer < 32; peer++) assert_int_equal(ask(&sender, family), source);
    }
    sender_end(&sender);
    assert_int_equal(ask(&sender, family), source);
    close(home);
}

static void the_source_stays_and_all_replies_come_home(void **state) {
    check_replacements(open_loopback(AF_INET), AF_INET);
    check_replacements(socket(AF_INET, SOCK_DGRAM, 0), AF_INET); // as a client's: without bind()
}

static void the_same_with_ipv6(void **state) {
    check_replacements(open_loopback(AF_INET6), AF_INET6);
    int both = socket(AF_INET6, SOCK_DGRAM, 0);
    assert_int_equal(setsockopt(both, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int)), 0);
    check_replacements(both, AF_INET);
}

static int option_of(int fd, int level, int name) {
    int value = 0;
    assert_int_equal(getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}), 0);
    return value;
}

static void the_options_stay_and_so_does_the_port(void **state) {
    struct sender sender;
    int home = open_loopback(AF_INET), other = socket(AF_INET, SOCK_DGRAM, 0);
    const union socket_address address = address_of(home);
    assert_int_equal(setsockopt(home, IPPROTO_IP, IP_TOS, &(int){46 << 2}, sizeof(int)), 0);
    assert_int_equal(setsockopt(home, SOL_SOCKET, SO_SNDBUF, &(int){50000}, sizeof(int)), 0);
    sender_begin(&sender, home);
    assert_true(sender_replace(&sender, 0));
    assert_int_equal(option_of(sender.fd, IPPROTO_IP, IP_TOS), 46 << 2);
    assert_int_equal(option_of(sender.fd, SOL_SOCKET, SO_SNDBUF), 100000);
    assert_true(fcntl(sender.fd, F_GETFD) & FD_CLOEXEC);
    assert_true(bind(other, &address.any, sizeof address) != 0 && errno == EADDRINUSE);
    sender_end(&sender);
    close(home);
    assert_int_equal(bind(other, &address.any, sizeof address), 0);
    close(other);
}

static void one_spare_descriptor_is_enough(void **state) {
    struct sender sender;
    struct rlimit usual;
    sender_begin(&sender, open_loopback(AF_INET));
    int spare = dup(sender.home);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    const struct rlimit tight = {(rlim_t)spare + 1, usual.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &tight), 0);
    assert_false(sender_replace(&sender, 0));
    assert_int_equal(sender.fd, sender.home);
    close(spare);
    assert_false(sender_replace(&sender, SECOND_NS - 1));
    for (uint32_t i = 0; i < 3; i++) assert_true(sender_replace(&sender, SECOND_NS));
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    sender_end(&sender);
    close(sender.home);
}

static void no_socket_is_taken_from_another_network(void **state) { // the last test
    struct sender sender;
    sender_begin(&sender, socket(AF_INET, SOCK_DGRAM, 0));
    ask(&sender, AF_INET);
    assert_true(sender_replace(&sender, 0));
    if (unshare(CLONE_NEWNET) != 0) skip();
    assert_false(sender_replace(&sender, 0));
    assert_int_equal(sender.fd, sender.home);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_source_stays_and_all_replies_come_home),
        cmocka_unit_test(the_same_with_ipv6),
        cmocka_unit_test(the_options_stay_and_so_does_the_port),
        cmocka_unit_test(one_spare_descriptor_is_enough),
        cmocka_unit_test(no_socket_is_taken_from_another_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
