// A port that uses a UDP socket of the kernel. It needs neither root, nor hugepages, nor DPDK.
//
// The way through the kernel costs more than anything else: 4 us per datagram over loopback. So
// datagrams of the same length to the same destination are sent together, as a GSO batch
// (UDP_SEGMENT). The network card splits the batch, or nothing does if it stays on this machine.
// The kernel also delivers received datagrams in batches (UDP_GRO), and this port splits them. In a
// batch of 16, a datagram costs a seventh.
//
// A received burst is one recvmmsg() into buffers of the port. A sent burst is one sendmmsg()
// directly from the caller's packets. The port allocates no memory after it is open, and never
// waits.
//
// On a socket bound to all addresses, the port chooses the source of each batch (udp_sources.h).
// Datagrams for dead hosts fill a socket, so the port then sends through another one (sender.h).
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base.h"
#include "capture_ring.h"
#include "gso.h"
#include "names.h"
#include "port/port.h"
#include "send_queue.h"
#include "sender.h"
#include "udp_sources.h"

// Control messages: SO_RXQ_OVFL and UDP_GRO come with received datagrams, UDP_SEGMENT goes with a
// sent batch. The local address goes both ways.
#define ADDRESS_CONTROL_BYTES CMSG_SPACE(sizeof(struct in6_pktinfo))
#define RX_CONTROL_BYTES                                                                           \
    (CMSG_SPACE(sizeof(uint32_t)) + CMSG_SPACE(sizeof(int)) + ADDRESS_CONTROL_BYTES)
#define TX_CONTROL_BYTES (CMSG_SPACE(sizeof(uint16_t)) + ADDRESS_CONTROL_BYTES)
// The longest UDP payload, and a little more, so that the buffers do not all begin in the same
// cache set.
#define RX_BUFFER_BYTES (65536u + 1472u)

struct gro_batch { // all its datagrams except the last have `segment` bytes
    uint64_t endpoint;
    const uint8_t *at; // the next datagram
    uint32_t left, segment;
};

struct gso_batch { // datagrams that are sent together. They are neighbours in tx_data
    uint64_t endpoint;
    uint32_t segment; // length of all datagrams except the last
    uint32_t first, count, bytes;
    bool closed; // its last datagram is shorter, so no other can follow
    bool to_node;
};

struct port_udp {
    struct port port; // first: ops get this
    int fd;
    struct sender sender;
    struct send_queue queue;     // of sender.fd
    int family;                  // AF_INET6 with address :: also serves IPv4
    bool takes_gso;              // the kernel can send GSO batches
    uint32_t overruns;           // the last total that SO_RXQ_OVFL has reported
    struct udp_sources *sources; // NULL: the socket is bound to one address
    struct gro_batch arrivals[PACKET_BURST];
    uint32_t arrived, taken; // batches of the last recvmmsg(), and how many the caller has
    struct gso_batch batches[PACKET_BURST];
    uint32_t batch_count;
    uint64_t now_ns;                         // of the burst that is being sent
    struct packet *tx_packets[PACKET_BURST]; // in the order of tx_data
    struct mmsghdr rx[PACKET_BURST];
    struct mmsghdr tx[PACKET_BURST];
    struct iovec rx_data[PACKET_BURST];
    struct iovec tx_data[PACKET_BURST];
    union socket_address rx_from[PACKET_BURST];
    union socket_address tx_to[PACKET_BURST];
    _Alignas(struct cmsghdr) uint8_t rx_control[PACKET_BURST][RX_CONTROL_BYTES];
    _Alignas(struct cmsghdr) uint8_t tx_control[PACKET_BURST][TX_CONTROL_BYTES];
    uint8_t rx_buffers[PACKET_BURST][RX_BUFFER_BYTES];
    struct gso_refusals refusals;
};

static void capture_packets(struct port *port, enum capture_direction direction,
                            struct packet *const *packets, uint32_t count) {
    struct capture_ring *ring = capture_ring_of(port);
    if (ring != NULL) capture_ring_put_packets(ring, port, direction, packets, count);
}

// ---------------------------------------------------------------- receiving

static void record_local_address(struct port_udp *udp, const struct cmsghdr *control,
                                 uint64_t from) {
    struct in6_pktinfo v6 = {.ipi6_addr.s6_addr = {[10] = 0xff, 0xff}};
    if (udp->family == AF_INET6) {
        memcpy(&v6, CMSG_DATA(control), sizeof v6);
    } else {
        struct in_pktinfo v4;
        memcpy(&v4, CMSG_DATA(control), sizeof v4);
        memcpy(v6.ipi6_addr.s6_addr + 12, &v4.ipi_spec_dst, sizeof v4.ipi_spec_dst);
    }
    udp_sources_note(udp->sources, from, &v6.ipi6_addr);
}

// The kernel reports the length of the datagrams in a batch. After the socket buffer was full, it
// also reports how many datagrams or batches were lost.
static void read_control(struct port_udp *udp, struct msghdr *message, struct gro_batch *arrival) {
    for (struct cmsghdr *c = CMSG_FIRSTHDR(message); c != NULL; c = CMSG_NXTHDR(message, c)) {
        uint32_t value;
        memcpy(&value, CMSG_DATA(c), sizeof value); // no message is shorter
        if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SO_RXQ_OVFL) {
            port_count(&udp->port, PORT_COUNT_RX_DROP_OVERRUN, value - udp->overruns);
            udp->overruns = value;
        } else if (c->cmsg_level == IPPROTO_UDP && c->cmsg_type == UDP_GRO) {
            arrival->segment = value;
        } else if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) ||
                   (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO)) {
            record_local_address(udp, c, arrival->endpoint);
        }
    }
}

static void receive_batches(struct port_udp *udp, uint32_t capacity) {
    for (uint32_t i = 0; i < capacity; i++) {
        udp->rx[i].msg_hdr.msg_namelen = sizeof udp->rx_from[i];
        udp->rx[i].msg_hdr.msg_controllen = RX_CONTROL_BYTES;
    }
    int received = recvmmsg(udp->fd, udp->rx, capacity, MSG_DONTWAIT, NULL);
    udp->taken = 0;
    udp->arrived = received > 0 ? (uint32_t)received : 0;
    if (received < 0 && errno != EAGAIN && errno != EINTR)
        port_count(&udp->port, PORT_COUNT_RX_ERRORS, 1);
    for (uint32_t i = 0; i < udp->arrived; i++) {
        uint32_t bytes = udp->rx[i].msg_len;
        udp->arrivals[i] = (struct gro_batch){.endpoint = endpoint_from_socket(&udp->rx_from[i]),
                                              .at = udp->rx_buffers[i],
                                              .left = bytes,
                                              .segment = bytes};
        if (udp->rx[i].msg_hdr.msg_controllen != 0)
            read_control(udp, &udp->rx[i].msg_hdr, &udp->arrivals[i]);
    }
}

// Copies the next datagram of the batch into the packet. False: it was dropped.
static bool take_datagram(struct port_udp *udp, struct gro_batch *arrival, struct packet *packet) {
    uint32_t bytes = arrival->left < arrival->segment ? arrival->left : arrival->segment;
    const uint8_t *from = arrival->at;
    arrival->at += bytes;
    arrival->left -= bytes;
    bool no_port = (uint16_t)arrival->endpoint == 0; // nowhere to reply to
    if (no_port || bytes > WIRE_FRAME_MAX) {
        port_count(&udp->port, no_port ? PORT_COUNT_RX_DROP_OTHER : PORT_COUNT_RX_DROP_OVERSIZE, 1);
        return false;
    }
    memcpy(packet->data, from, bytes);
    packet->endpoint = arrival->endpoint;
    packet->length = (uint16_t)bytes;
    return true;
}

// Datagrams that don't fit in the caller's packets stay here for the next call. So after a full
// burst, the caller must call again before it waits for the socket.
static uint32_t udp_rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                             uint32_t max) {
    struct port_udp *udp = (struct port_udp *)port;
    uint32_t capacity = max < PACKET_BURST ? max : PACKET_BURST;
    uint32_t filled = 0;
    uint64_t bytes = 0;
    if (udp->taken == udp->arrived) receive_batches(udp, capacity);
    while (udp->taken < udp->arrived && filled < capacity) {
        struct gro_batch *arrival = &udp->arrivals[udp->taken];
        if (take_datagram(udp, arrival, packets[filled])) bytes += packets[filled++]->length;
        if (arrival->left == 0) udp->taken++;
    }
    if (filled != 0) {
        port_count(port, PORT_COUNT_RX_PACKETS, filled);
        port_count(port, PORT_COUNT_RX_BYTES, bytes);
        capture_packets(port, CAPTURE_RECEIVED, packets, filled);
    }
    return filled;
}

// ---------------------------------------------------------------- sending

// The batch that this datagram can join. NULL: there is none. Only the last datagram of a batch may
// be shorter.
static struct gso_batch *batch_for(struct port_udp *udp, const struct packet *packet) {
    for (uint32_t i = udp->batch_count; i-- > 0;) {
        struct gso_batch *batch = &udp->batches[i];
        if (batch->endpoint != packet->endpoint) continue;
        bool joins = udp->takes_gso && !batch->closed && packet->length > 0 &&
                     packet->length <= batch->segment &&
                     !gso_is_paused(&udp->refusals, udp->now_ns, batch->endpoint);
        return joins ? batch : NULL;
    }
    return NULL;
}

static void set_source_address(struct port_udp *udp, const struct gso_batch *batch,
                               struct msghdr *message) {
    const struct in6_addr *source =
        udp_sources_choose(udp->sources, batch->endpoint, batch->to_node);
    if (source == NULL) return;
    if (udp->family == AF_INET6) {
        struct in6_pktinfo v6 = {.ipi6_addr = *source};
        socket_add_control(message, IPPROTO_IPV6, IPV6_PKTINFO, &v6, sizeof v6);
    } else {
        struct in_pktinfo v4 = {0};
        memcpy(&v4.ipi_spec_dst, source->s6_addr + 12, sizeof v4.ipi_spec_dst);
        socket_add_control(message, IPPROTO_IP, IP_PKTINFO, &v4, sizeof v4);
    }
}

static void prepare_batch(struct port_udp *udp, uint32_t number) {
    const struct gso_batch *batch = &udp->batches[number];
    struct msghdr *message = &udp->tx[number].msg_hdr;
    // Without an address, the kernel refuses the batch, and it is counted as an error.
    message->msg_namelen = endpoint_to_socket(batch->endpoint, udp->family, &udp->tx_to[number]);
    message->msg_iov = &udp->tx_data[batch->first];
    message->msg_iovlen = batch->count;
    message->msg_controllen = 0;
    uint16_t segment = (uint16_t)batch->segment;
    if (batch->count > 1)
        socket_add_control(message, IPPROTO_UDP, UDP_SEGMENT, &segment, sizeof segment);
    if (udp->sources != NULL) set_source_address(udp, batch, message);
}

// Distributes the packets over batches. Packets to the same destination keep their order.
static void arrange_batches(struct port_udp *udp, struct packet *const *packets, uint32_t total) {
    uint8_t batch_of[PACKET_BURST];
    udp->batch_count = 0;
    for (uint32_t i = 0; i < total; i++) {
        assert(packets[i]->length <= WIRE_FRAME_MAX);
        struct gso_batch *batch = batch_for(udp, packets[i]);
        if (batch == NULL) {
            batch = &udp->batches[udp->batch_count++];
            *batch = (struct gso_batch){.endpoint = packets[i]->endpoint,
                                        .segment = packets[i]->length,
                                        .to_node = packets[i]->to_node != 0};
        }
        batch->closed = packets[i]->length < batch->segment;
        batch->count++;
        batch->bytes += packets[i]->length;
        batch_of[i] = (uint8_t)(batch - udp->batches);
    }
    for (uint32_t i = 0, first = 0; i < udp->batch_count; first += udp->batches[i++].count) {
        udp->batches[i].first = first;
        prepare_batch(udp, i);
    }
    uint32_t placed[PACKET_BURST] = {0};
    for (uint32_t i = 0; i < total; i++) {
        uint32_t place = udp->batches[batch_of[i]].first + placed[batch_of[i]]++;
        udp->tx_packets[place] = packets[i];
        udp->tx_data[place] = (struct iovec){packets[i]->data, packets[i]->length};
    }
}

static bool is_full(int error) {
    return error == EAGAIN || error == ENOBUFS || error == ENOMEM;
}

// Counts sent batches, and returns the number of their datagrams.
static uint32_t count_sent(struct port_udp *udp, const struct gso_batch *batches, uint32_t number) {
    uint32_t packets = 0, bytes = 0;
    for (uint32_t i = 0; i < number; i++) {
        packets += batches[i].count;
        bytes += batches[i].bytes;
    }
    port_count(&udp->port, PORT_COUNT_TX_PACKETS, packets);
    port_count(&udp->port, PORT_COUNT_TX_BYTES, bytes);
    send_queue_note_sent(&udp->queue, packets, bytes);
    return packets;
}

// Sends batches from this one on. Returns their number, or -1 with errno.
static int send_from(struct port_udp *udp, uint32_t first) {
    const int flags = MSG_DONTWAIT | MSG_NOSIGNAL;
    int done = sendmmsg(udp->sender.fd, udp->tx + first, udp->batch_count - first, flags);
    if (done > 0 || errno != EAGAIN) return done;
    if (sender_replace(&udp->sender, udp->now_ns)) {
        port_count(&udp->port, PORT_COUNT_TX_SOCKETS_REPLACED, 1);
        send_queue_note_new_socket(&udp->queue);
    }
    return sendmmsg(udp->sender.fd, udp->tx + first, udp->batch_count - first, flags);
}

// Sends the batches, and skips any that the kernel refuses. Stops at a batch whose datagrams must
// go one by one. Returns how many datagrams have been sent or dropped.
static uint32_t send_batches(struct port_udp *udp, uint32_t total, uint32_t *sent) {
    for (uint32_t next = 0; next < udp->batch_count;) {
        const struct gso_batch *batch = &udp->batches[next];
        int done = send_from(udp, next);
        if (done > 0) {
            *sent += count_sent(udp, batch, (uint32_t)done);
            next += (uint32_t)done;
        } else if (is_full(errno)) {
            port_count(&udp->port, PORT_COUNT_TX_DROP_FULL, total - batch->first);
            return total;
        } else if (batch->count > 1 && udp->tx[next].msg_hdr.msg_namelen != 0 &&
                   gso_note_error(&udp->refusals, udp->now_ns, batch->endpoint, errno)) {
            port_count(&udp->port, PORT_COUNT_TX_GSO_REFUSED, 1);
            return batch->first;
        } else {
            port_count(&udp->port, PORT_COUNT_TX_ERRORS,
                       batch->count); // no route, not permitted ...
            if (udp->sources != NULL)
                udp_sources_note_refusal(udp->sources, udp->now_ns, batch->endpoint);
            next++;
        }
    }
    return total;
}

static uint32_t udp_tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                             uint32_t total) {
    struct port_udp *udp = (struct port_udp *)port;
    uint32_t sent = 0;
    udp->now_ns = now_ns;
    capture_packets(port, CAPTURE_SENT, packets, total);
    for (uint32_t first = 0; first < total; first += PACKET_BURST) {
        uint32_t left = total - first < PACKET_BURST ? total - first : PACKET_BURST;
        arrange_batches(udp, packets + first, left);
        // After a refusal, the rest begins with a single datagram, so the loop ends.
        for (uint32_t done; (done = send_batches(udp, left, &sent)) < left;) {
            struct packet *rest[PACKET_BURST];
            left -= done;
            memcpy(rest, udp->tx_packets + done, left * sizeof *rest);
            arrange_batches(udp, rest, left);
        }
    }
    return sent;
}

static bool udp_is_congested(struct port *port, uint64_t now_ns) {
    struct port_udp *udp = (struct port_udp *)port;
    return send_queue_is_long(&udp->queue, udp->sender.fd, now_ns);
}

static int udp_wait_fd(struct port *port) {
    return ((struct port_udp *)port)->fd;
}

static void udp_close(struct port *port) {
    struct port_udp *udp = (struct port_udp *)port;
    sender_end(&udp->sender);
    close(udp->fd);
    free(udp->sources);
    free(udp);
}

static const struct port_ops udp_ops = {
    .rx_burst = udp_rx_burst,
    .tx_burst = udp_tx_burst,
    .wait_fd = udp_wait_fd,
    .close = udp_close,
    .is_congested = udp_is_congested,
};

// ---------------------------------------------------------------- opening

static void prepare_messages(struct port_udp *udp) {
    for (uint32_t i = 0; i < PACKET_BURST; i++) {
        udp->rx_data[i] = (struct iovec){udp->rx_buffers[i], sizeof udp->rx_buffers[i]};
        udp->rx[i].msg_hdr = (struct msghdr){.msg_name = &udp->rx_from[i],
                                             .msg_iov = &udp->rx_data[i],
                                             .msg_iovlen = 1,
                                             .msg_control = udp->rx_control[i]};
        udp->tx[i].msg_hdr =
            (struct msghdr){.msg_name = &udp->tx_to[i], .msg_control = udp->tx_control[i]};
    }
}

// The kernel may allow less: sizes above net.core.rmem_max and wmem_max need CAP_NET_ADMIN.
static void set_buffers(int fd, uint32_t bytes) {
    int value = bytes > INT32_MAX / 2 ? INT32_MAX / 2 : (int)bytes;
    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &value, sizeof value) != 0) {
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &value, sizeof value);
    }
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &value, sizeof value) != 0) {
        setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &value, sizeof value);
    }
}

// The kernel reports twice the size that it has accepted.
uint32_t port_udp_buffer_bytes(const struct port *port) {
    int fd = ((const struct port_udp *)port)->fd, receive = 0, send = 0;
    getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &receive, &(socklen_t){sizeof receive});
    getsockopt(fd, SOL_SOCKET, SO_SNDBUF, &send, &(socklen_t){sizeof send});
    return min_u32((uint32_t)receive, (uint32_t)send) / 2;
}

// The DSCP is the upper six bits of the field. An IPv6 socket uses IP_TOS for IPv4 destinations.
static bool set_dscp(const struct port_udp *udp, uint8_t dscp, char error[256]) {
    int field = dscp << 2;
    if (setsockopt(udp->fd, IPPROTO_IP, IP_TOS, &field, sizeof field) == 0 &&
        (udp->family == AF_INET ||
         setsockopt(udp->fd, IPPROTO_IPV6, IPV6_TCLASS, &field, sizeof field) == 0))
        return true;
    snprintf(error, 256, "cannot set DSCP %u: %s; remove [port] dscp", dscp, strerror(errno));
    return false;
}

static const char *bind_advice(int error) {
    switch (error) {
    case EADDRINUSE:
        return "another process uses this port: stop it or choose another port";
    case EADDRNOTAVAIL:
        return "no interface of this machine has this address: see `ip address`, or set [node] "
               "listen";
    case EACCES:
        return "ports below 1024 need root or CAP_NET_BIND_SERVICE: choose a higher port";
    default:
        return "check the address and port in [cluster] nodes";
    }
}

static bool bind_socket(struct port_udp *udp, uint64_t requested, char error[256]) {
    union socket_address address;
    char text[ENDPOINT_TEXT_BYTES];
    socklen_t length = endpoint_to_socket(requested, udp->family, &address);
    int off = 0;
    if (udp->family == AF_INET6) setsockopt(udp->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (bind(udp->fd, &address.any, length) != 0 ||
        getsockname(udp->fd, &address.any, &length) != 0) {
        int reason = errno;
        snprintf(error, 256, "cannot bind UDP %s: %s; %s", endpoint_text(requested, text),
                 strerror(reason), bind_advice(reason));
        return false;
    }
    udp->port.endpoint = endpoint_from_socket(&address);
    return true;
}

static bool is_wildcard(uint64_t endpoint) {
    struct in6_addr ip;
    if (!(endpoint & ENDPOINT_IPV6)) return endpoint >> 16 == 0;
    return endpoint_ip(endpoint, ip.s6_addr) && IN6_IS_ADDR_UNSPECIFIED(&ip);
}

// An IPv6 socket also reports the addresses of IPv4 datagrams.
static bool track_sources(struct port_udp *udp, uint64_t published, char error[256]) {
    int on = 1;
    bool v6 = udp->family == AF_INET6;
    udp->sources = udp_sources_create(published);
    if (udp->sources != NULL && setsockopt(udp->fd, v6 ? IPPROTO_IPV6 : IPPROTO_IP,
                                           v6 ? IPV6_RECVPKTINFO : IP_PKTINFO, &on, sizeof on) == 0)
        return true;
    snprintf(error, 256, "cannot listen on all addresses: %s; set [node] listen to one address",
             strerror(errno));
    return false;
}

struct port *port_udp_open(const struct port_udp_options *options, char error[256]) {
    struct port_udp *udp = aligned_alloc(CACHE_LINE_BYTES, ROUND_UP(sizeof *udp, CACHE_LINE_BYTES));
    if (udp == NULL) {
        snprintf(error, 256, "not enough memory for a UDP port");
        return NULL;
    }
    memset(udp, 0, sizeof *udp);
    udp->port.ops = &udp_ops;
    udp->family = options->endpoint & ENDPOINT_IPV6 ? AF_INET6 : AF_INET;
    udp->fd = socket(udp->family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (udp->fd < 0) {
        snprintf(error, 256, "cannot open a UDP socket: %s; check `ulimit -n` and permissions",
                 strerror(errno));
        free(udp);
        return NULL;
    }
    sender_begin(&udp->sender, udp->fd);
    if (options->buffer_bytes != 0) set_buffers(udp->fd, options->buffer_bytes);
    // This may fail. It only counts lost datagrams.
    setsockopt(udp->fd, SOL_SOCKET, SO_RXQ_OVFL, &(int){1}, sizeof(int));
    udp->takes_gso = gso_enable(udp->fd, options->gso);
    if ((options->dscp != 0 && !set_dscp(udp, options->dscp, error)) ||
        (is_wildcard(options->endpoint) && !track_sources(udp, options->published, error)) ||
        !bind_socket(udp, options->endpoint, error)) {
        udp_close(&udp->port);
        return NULL;
    }
    prepare_messages(udp);
    return &udp->port;
}
