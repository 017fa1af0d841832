// The transport of libconclave: a UDP socket of the kernel.
//
// The way through the kernel costs more than all the rest of a request. So datagrams of the same
// length for the same node take it together, as a batch (UDP_SEGMENT and UDP_GRO). The engine says
// which datagrams may share a batch.
//
// Datagrams for dead nodes fill a socket, so the transport then sends through another (sender.h).
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gso.h"
#include "names.h"
#include "sender.h"
#include "transport.h"

#define REFUSED                                                                                    \
    "The system refused to send the last packet: check routes and firewall of this machine."

#define ARRIVALS      4u     // GRO batches that one system call receives
#define ARRIVAL_BYTES 65536u // the longest batch
// The kernel may queue this much, if net.core.rmem_max and wmem_max allow it.
#define QUEUE_BYTES (4 << 20)

struct socket_batch { // all its datagrams except the last have `segment` bytes
    uint64_t endpoint;
    uint8_t *bytes;
    uint32_t length;
    uint32_t segment;
};

struct control { // the length of a batch's segments, for the kernel or from it
    _Alignas(struct cmsghdr) uint8_t bytes[CMSG_SPACE(sizeof(int))];
};

struct transport_socket {
    struct transport transport; // first: ops get this
    struct sender sender;
    int family;
    enum gso_setting gso; // from the environment
    bool sends_gso;
    struct gso_refusals refusals;
    struct socket_batch departure;
    struct socket_batch arrivals[ARRIVALS];
    uint32_t arrived, taken; // batches of the last system call, and how many the handle has
    // Pages of these buffers use memory only when a batch is long enough to reach them.
    uint8_t departure_bytes[TRANSPORT_BURST * WIRE_FRAME_MAX];
    _Alignas(8) uint8_t arrival_bytes[ARRIVALS][ARRIVAL_BYTES];
};

static struct engine_datagram transport_socket_take_datagram(struct socket_batch *batch) {
    uint32_t length = batch->length < batch->segment ? batch->length : batch->segment;
    struct engine_datagram datagram = {batch->endpoint, length, batch->bytes};
    batch->bytes += length;
    batch->length -= length;
    return datagram;
}

// ---------------------------------------------------------------- sending

// Returns 0 or an errno.
static int send_gso(const struct transport_socket *udp, const struct socket_batch *batch) {
    union socket_address to;
    socklen_t to_length = endpoint_to_socket(batch->endpoint, udp->family, &to);
    int fd = udp->sender.fd;
    if (to_length == 0) return EAFNOSUPPORT;
    if (batch->length <= batch->segment)
        return sendto(fd, batch->bytes, batch->length, MSG_NOSIGNAL, &to.any, to_length) < 0 ? errno
                                                                                             : 0;
    uint16_t segment = (uint16_t)batch->segment;
    struct control control;
    struct iovec data = {batch->bytes, batch->length};
    struct msghdr message = {.msg_name = &to,
                             .msg_namelen = to_length,
                             .msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = &control};
    socket_add_control(&message, IPPROTO_UDP, UDP_SEGMENT, &segment, sizeof segment);
    return sendmsg(fd, &message, MSG_NOSIGNAL) < 0 ? errno : 0;
}

static void socket_flush(struct transport *transport, uint64_t now_ns) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    while (udp->departure.length > 0) {
        struct socket_batch part = udp->departure;
        if (part.length > part.segment &&
            (!udp->sends_gso || gso_is_paused(&udp->refusals, now_ns, part.endpoint)))
            part.length = part.segment;
        int error = send_gso(udp, &part);
        if (error == EAGAIN) {
            transport->sockets_replaced += sender_replace(&udp->sender, now_ns);
            error = send_gso(udp, &part);
        }
        if (part.length > part.segment &&
            gso_note_error(&udp->refusals, now_ns, part.endpoint, error)) {
            transport->gso_refused++;
            continue;
        }
        transport->problem = error != 0 && error != EAGAIN && error != EINTR ? REFUSED : NULL;
        if (error != 0) transport->sends_failed += (part.length + part.segment - 1) / part.segment;
        udp->departure.bytes += part.length;
        udp->departure.length -= part.length;
    }
}

static void socket_send(struct transport *transport, uint64_t now_ns,
                        const struct engine_datagram *datagram) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    struct socket_batch *batch = &udp->departure;
    if (!datagram->joins || batch->length == 0 ||
        batch->length >= TRANSPORT_BURST * batch->segment) {
        socket_flush(transport, now_ns);
        *batch = (struct socket_batch){.endpoint = datagram->endpoint,
                                       .bytes = udp->departure_bytes,
                                       .segment = datagram->length};
    }
    assert(batch->endpoint == datagram->endpoint && datagram->length <= batch->segment);
    memcpy(batch->bytes + batch->length, datagram->bytes, datagram->length);
    batch->length += datagram->length;
}

// ---------------------------------------------------------------- receiving

// The length of a frame is a multiple of 8. A batch of other datagrams is not split, so that all
// datagrams are aligned. The engine drops it.
static uint32_t segment_of(const struct mmsghdr *message) {
    const struct cmsghdr *header = CMSG_FIRSTHDR(&message->msg_hdr);
    uint32_t segment = 0;
    if (header && header->cmsg_level == IPPROTO_UDP && header->cmsg_type == UDP_GRO)
        memcpy(&segment, CMSG_DATA(header), sizeof segment);
    return segment > 0 && segment % 8 == 0 ? segment : message->msg_len;
}

static void receive_gro(struct transport_socket *udp) {
    struct mmsghdr messages[ARRIVALS];
    union socket_address from[ARRIVALS];
    struct iovec data[ARRIVALS];
    struct control controls[ARRIVALS];
    for (uint32_t i = 0; i < ARRIVALS; i++) {
        data[i] = (struct iovec){udp->arrival_bytes[i], ARRIVAL_BYTES};
        messages[i].msg_hdr = (struct msghdr){.msg_name = &from[i],
                                              .msg_namelen = sizeof from[i],
                                              .msg_iov = &data[i],
                                              .msg_iovlen = 1,
                                              .msg_control = &controls[i],
                                              .msg_controllen = sizeof controls[i]};
    }
    int received = recvmmsg(udp->transport.fd, messages, ARRIVALS, MSG_DONTWAIT, NULL);
    udp->arrived = received > 0 ? (uint32_t)received : 0;
    udp->taken = 0;
    for (uint32_t i = 0; i < udp->arrived; i++) {
        udp->arrivals[i] = (struct socket_batch){
            .endpoint = endpoint_from_socket(&from[i]),
            .bytes = udp->arrival_bytes[i],
            .length = messages[i].msg_len,
            .segment = segment_of(&messages[i]),
        };
    }
}

static uint32_t socket_receive(struct transport *transport, uint64_t now_ns,
                               struct engine_datagram datagrams[TRANSPORT_BURST]) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    bool left_over = udp->taken < udp->arrived;
    if (!left_over) receive_gro(udp);
    uint32_t count = 0;
    while (count < TRANSPORT_BURST && udp->taken < udp->arrived) {
        struct socket_batch *batch = &udp->arrivals[udp->taken];
        datagrams[count++] = transport_socket_take_datagram(batch);
        if (batch->length == 0) udp->taken++;
    }
    transport->more = left_over || udp->arrived == ARRIVALS;
    return count;
}

// ---------------------------------------------------------------- opening and closing

// False: the variable has a wrong value.
static bool read_gso_setting(enum gso_setting *setting) {
    static const char *const names[] = {GSO_SETTING_NAMES};
    const char *text = secure_getenv("CONCLAVE_TRAINS");
    *setting = GSO_AUTO;
    if (!text || !*text) return true;
    for (; *setting <= GSO_OFF; (*setting)++)
        if (strcasecmp(text, names[*setting]) == 0) return true;
    return false;
}

// The socket also works without its options.
static int create_socket(struct transport_socket *udp) {
    int fd = socket(udp->family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return fd;
    const int off = 0, bytes = QUEUE_BYTES;
    if (udp->family == AF_INET6) (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    udp->sends_gso = gso_enable(fd, udp->gso);
    udp->refusals = (struct gso_refusals){0};
    udp->departure.length = udp->arrived = udp->taken = 0;
    return fd;
}

// The new socket gets the old descriptor's number, because the program may have given that number
// to an event loop.
static bool socket_unshare(struct transport *transport) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    sender_end(&udp->sender);
    sender_begin(&udp->sender, transport->fd);
    int fd = create_socket(udp);
    bool replaced = fd >= 0 && dup3(fd, transport->fd, O_CLOEXEC) >= 0;
    if (fd >= 0) (void)close(fd);
    transport->problem = replaced ? NULL : REFUSED;
    return replaced;
}

static void socket_use_ipv6(struct transport *transport) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    udp->family = AF_INET6;
    if (!socket_unshare(transport)) udp->family = AF_INET;
    transport->problem = NULL;
}

static void socket_close(struct transport *transport) {
    sender_end(&((struct transport_socket *)transport)->sender);
    (void)close(transport->fd);
    free(transport);
}

static const struct transport_ops socket_ops = {
    .send = socket_send,
    .flush = socket_flush,
    .receive = socket_receive,
    .unshare = socket_unshare,
    .close = socket_close,
    .use_ipv6 = socket_use_ipv6,
};

static enum conclave_status socket_open(void *context, struct transport **transport,
                                        char error[CONCLAVE_ERROR_BYTES]) {
    enum gso_setting gso;
    if (!read_gso_setting(&gso)) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "The variable CONCLAVE_TRAINS is wrong: use 'auto', 'on' or 'off'.");
        errno = EINVAL;
        return CONCLAVE_BAD_REQUEST;
    }
    struct transport_socket *udp = malloc(sizeof *udp);
    if (udp) {
        udp->family = AF_INET;
        udp->gso = gso;
    }
    int fd = udp ? create_socket(udp) : -1;
    if (fd < 0) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "Cannot open a UDP socket: %s. Check the limit of open files.",
                       strerror(errno));
        free(udp);
        return CONCLAVE_SYSTEM;
    }
    udp->transport = (struct transport){.ops = &socket_ops, .fd = fd};
    sender_begin(&udp->sender, fd);
    *transport = &udp->transport;
    return CONCLAVE_OK;
}

const struct transport_source transport_sockets = {.open = socket_open};
