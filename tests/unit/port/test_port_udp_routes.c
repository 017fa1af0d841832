// What the UDP port decides for each destination. All of 127.0.0.0/8 is local, so loopback has many addresses.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "gso.h"
#include "names.h"
#include "port/port.h"
#include "port/udp_sources.h"

#define LOCAL(n) wire_endpoint_encode(0x7f000000u + (n), 0)

static struct packet store[PACKET_BURST];
static struct packet *packets[PACKET_BURST];
static uint32_t refused_below; // the kernel refuses GSO batches to lower addresses
static uint32_t batches_sent;

int sendmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags) {
    (void)count;
    bool is_batch = messages->msg_hdr.msg_iovlen > 1;
    if (is_batch && endpoint_from_socket(messages->msg_hdr.msg_name) >> 16 < refused_below) {
        errno = EIO;
        return -1;
    }
    batches_sent += is_batch;
    return (int)syscall(SYS_sendmmsg, fd, messages, 1, flags);
}

static struct port *open_with(struct port_udp_options options) {
    char error[256];
    struct port *port = port_udp_open(&options, error);
    if (port == NULL && options.endpoint & ENDPOINT_IPV6) skip(); // this kernel has no IPv6
    assert_non_null(port);
    return port;
}

static struct port *open_at(uint64_t endpoint) {
    return open_with((struct port_udp_options){.endpoint = endpoint});
}

// Returns the sender of all of them.
static uint64_t receive(struct port *port, uint32_t count) {
    struct pollfd wait = {.fd = port->ops->wait_fd(port), .events = POLLIN};
    for (uint32_t got = 0; got < count;) {
        assert_int_equal(poll(&wait, 1, 10000), 1);
        got += port->ops->rx_burst(port, 0, packets + got, count - got);
    }
    for (uint32_t i = 1; i < count; i++) assert_int_equal(store[i].endpoint, store[0].endpoint);
    return store[0].endpoint;
}

static void send_four_to_each(struct port *from, uint64_t now_ns, struct port *to[3]) {
    for (uint32_t i = 0; i < 12; i++)
        store[i] = (struct packet){.endpoint = to[i % 3]->endpoint, .length = 64};
    batches_sent = 0;
    assert_int_equal(from->ops->tx_burst(from, now_ns, packets, 12), 12);
    for (uint32_t i = 0; i < 3; i++) receive(to[i], 4);
}

static void a_refusal_pauses_gso_to_one_address(void **state) {
    (void)state;
    struct port *port = open_at(LOCAL(1));
    struct port *to[3] = {open_at(LOCAL(2)), open_at(LOCAL(4)), open_at(LOCAL(3))};
    refused_below = 0x7f000004u;
    for (uint64_t now_ns = 0; now_ns < 2; now_ns++) {
        send_four_to_each(port, now_ns, to);
        assert_int_equal(batches_sent, 1);
        assert_int_equal(port->counters[PORT_COUNT_TX_GSO_REFUSED], 2);
    }
    refused_below = 0;
    send_four_to_each(port, GSO_PAUSE_NS, to);
    assert_int_equal(batches_sent, 3);
    for (uint32_t i = 0; i < 3; i++) to[i]->ops->close(to[i]);
    port->ops->close(port);
}

static uint64_t at(uint32_t host, const struct port *port) {
    return LOCAL(host) | (uint16_t)port->endpoint;
}

static uint64_t any_ipv6(void) {
    return endpoint_of_node(in6addr_any.s6_addr, 0);
}

// Sends a GSO batch, and returns the sender that its receiver sees.
static uint64_t pass(struct port *from, struct port *to, uint64_t endpoint, uint16_t to_node) {
    for (uint32_t i = 0; i < 4; i++)
        store[i] = (struct packet){.endpoint = endpoint, .length = 64, .to_node = to_node};
    batches_sent = 0;
    assert_int_equal(from->ops->tx_burst(from, 0, packets, 4), 4);
    assert_int_equal(batches_sent, 1);
    return receive(to, 4);
}

static void check_sources(uint64_t wildcard, uint64_t published, uint32_t for_nodes) {
    struct port *node =
        open_with((struct port_udp_options){.endpoint = wildcard, .published = published});
    struct port *a = open_at(LOCAL(1)), *b = open_at(LOCAL(1));
    assert_int_equal(pass(node, a, a->endpoint, 2), at(for_nodes != 0 ? for_nodes : 1, node));
    pass(a, node, at(2, node), 0);
    pass(b, node, at(3, node), 0);
    assert_int_equal(pass(node, a, a->endpoint, 0), at(2, node));
    assert_int_equal(pass(node, b, b->endpoint, 0), at(3, node));
    assert_int_equal(pass(node, a, a->endpoint, 2), at(for_nodes != 0 ? for_nodes : 2, node));
    pass(a, node, at(4, node), 0);
    assert_int_equal(pass(node, a, a->endpoint, 0), at(4, node));
    a->ops->close(a);
    b->ops->close(b);
    node->ops->close(node);
}

static void answers_come_from_the_address_that_was_asked(void **state) {
    (void)state;
    check_sources(0, LOCAL(9), 9);
    check_sources(any_ipv6(), LOCAL(9), 9);
}

static void a_published_address_of_another_machine_is_not_used(void **state) {
    (void)state;
    check_sources(0, wire_endpoint_encode(0xc0000201u, 7100), 0); // 192.0.2.1, RFC 5737
}

static void recent_senders_keep_their_places(void **state) {
    (void)state;
    struct udp_sources *sources = udp_sources_create(0);
    for (uint64_t other = 2; other < 200000; other++) {
        udp_sources_note(sources, 1, &in6addr_loopback);
        udp_sources_note(sources, other, &in6addr_any);
        assert_true(IN6_IS_ADDR_LOOPBACK(udp_sources_choose(sources, 1, false)));
    }
    assert_null(udp_sources_choose(sources, 2, false));
    udp_sources_note_refusal(sources, 0, 1);
    assert_null(udp_sources_choose(sources, 1, false));
    free(sources);
}

static void the_published_address_may_come_and_go(void **state) {
    (void)state;
    uint64_t published = wire_endpoint_encode(0xc0000201u, 7100), peer = published + (1 << 16);
    struct udp_sources *sources = udp_sources_create(published);
    struct in6_addr ip;
    assert_true(endpoint_ip(published, ip.s6_addr));
    udp_sources_note(sources, 1, &ip);
    assert_non_null(udp_sources_choose(sources, peer, true));
    udp_sources_note_refusal(sources, 0, peer);
    assert_null(udp_sources_choose(sources, peer, true));
    free(sources);
}

// The TOS or traffic class with which a datagram of the port arrives at this address.
static int class_at(struct port *from, uint64_t address) {
    struct port *to = open_at(address);
    int fd = to->ops->wait_fd(to), on = 1;
    bool v6 = address & ENDPOINT_IPV6;
    assert_int_equal(setsockopt(fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP,
                                v6 ? IPV6_RECVTCLASS : IP_RECVTOS, &on, sizeof on),
                     0);
    store[0] = (struct packet){.endpoint = to->endpoint, .length = 8};
    assert_int_equal(from->ops->tx_burst(from, 0, packets, 1), 1);
    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 10000), 1);
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))] = {0};
    struct msghdr message = {.msg_control = control, .msg_controllen = sizeof control};
    assert_int_equal(recvmsg(fd, &message, 0), 0);
    to->ops->close(to);
    return control[CMSG_LEN(0)];
}

static void datagrams_of_both_families_carry_the_dscp(void **state) {
    (void)state;
    struct port *port = open_with((struct port_udp_options){.endpoint = LOCAL(1), .dscp = 46});
    assert_int_equal(class_at(port, LOCAL(1)), 0xb8);
    port->ops->close(port);
    port = open_with((struct port_udp_options){.endpoint = any_ipv6(), .dscp = 63});
    assert_int_equal(class_at(port, LOCAL(1)), 0xfc);
    assert_int_equal(class_at(port, endpoint_of_node(in6addr_loopback.s6_addr, 0)), 0xfc);
    port->ops->close(port);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refusal_pauses_gso_to_one_address),
        cmocka_unit_test(answers_come_from_the_address_that_was_asked),
        cmocka_unit_test(a_published_address_of_another_machine_is_not_used),
        cmocka_unit_test(recent_senders_keep_their_places),
        cmocka_unit_test(the_published_address_may_come_and_go),
        cmocka_unit_test(datagrams_of_both_families_carry_the_dscp),
    };
    for (uint32_t i = 0; i < PACKET_BURST; i++) packets[i] = &store[i];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
