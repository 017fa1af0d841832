// The transport of libconclave: a UDP socket of the kernel.
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "transport.h"

#define REFUSED                                                                                    \
    "The system refused to send the last packet: check routes and firewall of this machine."

struct transport_socket {
    struct transport transport; // first: ops get this
    // Each is larger than a frame, to notice longer packets.
    _Alignas(8) uint8_t frames[TRANSPORT_BURST][WIRE_FRAME_MAX + 8];
};
static_assert(WIRE_FRAME_MAX % 8 == 0, "every frame is aligned");

static int create_socket(void) {
    return socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static void socket_send(struct transport *transport, uint64_t now_ns,
                        const struct engine_datagram *datagram) {
    struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)(datagram->endpoint & 0xffff)),
        .sin_addr.s_addr = htonl((uint32_t)(datagram->endpoint >> 16)),
    };
    ssize_t sent = sendto(transport->fd, datagram->bytes, datagram->length, MSG_NOSIGNAL,
                          (const struct sockaddr *)&to, sizeof to);
    transport->problem = sent < 0 && errno != EAGAIN && errno != EINTR ? REFUSED : NULL;
    if (sent < 0) transport->sends_failed++;
}

static void socket_flush(struct transport *transport, uint64_t now_ns) {
    // socket_send() keeps nothing back.
}

static uint32_t socket_receive(struct transport *transport, uint64_t now_ns,
                               struct engine_datagram datagrams[TRANSPORT_BURST]) {
    struct transport_socket *udp = (struct transport_socket *)transport;
    uint32_t count = 0;
    for (; count < TRANSPORT_BURST; count++) {
        struct sockaddr_in from = {0};
        socklen_t from_bytes = sizeof from;
        ssize_t length = recvfrom(transport->fd, udp->frames[count], sizeof udp->frames[count], 0,
                                  (struct sockaddr *)&from, &from_bytes);
        if (length < 0) break;
        datagrams[count] = (struct engine_datagram){
            .endpoint = wire_endpoint_pack(ntohl(from.sin_addr.s_addr), ntohs(from.sin_port)),
            .length = (uint32_t)length,
            .bytes = udp->frames[count],
        };
    }
    return count;
}

// The new socket gets the old descriptor's number, because the program may have given that number
// to an event loop.
static bool socket_unshare(struct transport *transport) {
    int fd = create_socket();
    bool replaced = fd >= 0 && dup3(fd, transport->fd, O_CLOEXEC) >= 0;
    if (fd >= 0) (void)close(fd);
    transport->problem = replaced ? NULL : REFUSED;
    return replaced;
}

static void socket_close(struct transport *transport) {
    (void)close(transport->fd);
    free(transport);
}

static const struct transport_ops socket_ops = {
    .send = socket_send,
    .flush = socket_flush,
    .receive = socket_receive,
    .unshare = socket_unshare,
    .close = socket_close,
};

static enum conclave_status socket_open(void *context, struct transport **transport,
                                        char error[CONCLAVE_ERROR_BYTES]) {
    struct transport_socket *udp = malloc(sizeof *udp);
    int fd = udp ? create_socket() : -1;
    if (fd < 0) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "Cannot open a UDP socket: %s. Check the limit of open files.",
                       strerror(errno));
        free(udp);
        return CONCLAVE_SYSTEM;
    }
    udp->transport = (struct transport){.ops = &socket_ops, .fd = fd};
    *transport = &udp->transport;
    return CONCLAVE_OK;
}

const struct transport_source transport_sockets = {.open = socket_open};
