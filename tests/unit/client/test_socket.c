// The socket of the library, with a kernel that refuses GSO batches to one address, and everything
// from a full socket. Nothing is really sent.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <netinet/udp.h>

#include "gso.h"
#include "names.h"
#include "transport.h"

#define NARROW wire_endpoint_encode(0x7f000002u, 7100)
#define WIDE   wire_endpoint_encode(0x7f000003u, 7100)

static uint32_t batches, singles;
static int full_fd = -1, last_fd;

ssize_t __wrap_sendto(int fd, const void *bytes, size_t length, int flags, const void *to,
                      socklen_t to_length);
ssize_t __wrap_sendto(int fd, const void *bytes, size_t length, int flags, const void *to,
                      socklen_t to_length) {
    errno = EAGAIN;
    if ((last_fd = fd) == full_fd) return -1;
    singles++;
    return (ssize_t)length;
}

ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags);
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags) {
    const struct cmsghdr *header = CMSG_FIRSTHDR(message);
    assert_true(header && header->cmsg_len == CMSG_LEN(sizeof(uint16_t)) &&
                header->cmsg_level == IPPROTO_UDP && header->cmsg_type == UDP_SEGMENT);
    errno = EMSGSIZE;
    if (endpoint_from_socket(message->msg_name) == NARROW) return -1;
    batches++;
    return (ssize_t)message->msg_iov->iov_len;
}

static void send_four(struct transport *transport, uint64_t now_ns, uint64_t endpoint) {
    static uint8_t bytes[64];
    for (uint32_t i = 0; i < 4; i++) {
        struct engine_datagram datagram = {
            .endpoint = endpoint, .length = sizeof bytes, .bytes = bytes, .joins = i > 0};
        transport->ops->send(transport, now_ns, &datagram);
    }
    transport->ops->flush(transport, now_ns);
}

static void a_refusal_pauses_gso_to_one_node(void **state) {
    char error[CONCLAVE_ERROR_BYTES];
    struct transport *transport;
    assert_int_equal(transport_sockets.open(NULL, &transport, error), CONCLAVE_OK);
    send_four(transport, 1, NARROW);
    send_four(transport, 2, WIDE);
    send_four(transport, 3, NARROW);
    assert_int_equal(batches, 1);
    assert_int_equal(singles, 8);
    assert_int_equal(transport->gso_refused, 1);
    send_four(transport, 1 + GSO_PAUSE_NS, NARROW);
    assert_int_equal(transport->gso_refused, 2);
    assert_int_equal(transport->sends_failed, 0);
    transport->ops->close(transport);
}

static struct transport *open_and_fill(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct transport *transport;
    const struct sockaddr_in own = {AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(transport_sockets.open(NULL, &transport, error), CONCLAVE_OK);
    assert_int_equal(bind(transport->fd, (const void *)&own, sizeof own), 0); // as by sending
    full_fd = transport->fd;
    singles = 0;
    send_four(transport, 1, NARROW);
    full_fd = -1;
    return transport;
}

static void a_full_socket_costs_no_datagram(void **state) {
    struct transport *transport = open_and_fill();
    assert_int_equal(singles, 4);
    assert_int_equal(transport->sends_failed, 0);
    assert_int_equal(transport->sockets_replaced, 1);
    transport->ops->close(transport);
    assert_int_equal(fcntl(last_fd, F_GETFD), -1);
}

// Otherwise the replies to a child would go to its parent.
static void after_fork_no_socket_of_the_parent_is_used(void **state) {
    struct transport *transport = open_and_fill();
    int parents = last_fd;
    assert_true(transport->ops->unshare(transport));
    assert_int_equal(fcntl(parents, F_GETFD), -1);
    send_four(transport, 2, NARROW);
    assert_int_equal(last_fd, transport->fd);
    transport->ops->close(transport);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refusal_pauses_gso_to_one_node),
        cmocka_unit_test(a_full_socket_costs_no_datagram),
        cmocka_unit_test(after_fork_no_socket_of_the_parent_is_used)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
