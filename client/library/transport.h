// A transport carries the datagrams of one handle. libconclave has one kind, a UDP socket
// (transport_socket.c). libconclave-dpdk adds another one (client/dpdk). Neither knows whether
// the datagrams are encrypted (sealing.h).
//
// No function of a transport waits. A transport drops and counts a datagram that it cannot send,
// and the engine sends the datagram again later, like a lost packet.
#ifndef CONCLAVE_CLIENT_TRANSPORT_H
#define CONCLAVE_CLIENT_TRANSPORT_H

#include "engine.h"

#define TRANSPORT_BURST 32u // the most datagrams that one call receives

struct transport;

struct transport_ops {
    // Sends the datagram, or copies it and sends it with the next flush() at the latest.
    void (*send)(struct transport *transport, uint64_t now_ns,
                 const struct engine_datagram *datagram);
    // Ends a burst of send() calls. The burst may be empty.
    void (*flush)(struct transport *transport, uint64_t now_ns);
    // Returns the number of datagrams. Fewer than TRANSPORT_BURST: no more are waiting, unless
    // `more` is set. Their bytes are aligned to 8, and valid until the next receive() of this
    // transport.
    uint32_t (*receive)(struct transport *transport, uint64_t now_ns,
                        struct engine_datagram datagrams[TRANSPORT_BURST]);
    // In a child process after fork(): stops sharing the transport with the parent. False:
    // `problem` says why that failed, and only unshare() and close() may be called.
    bool (*unshare)(struct transport *transport);
    void (*close)(struct transport *transport); // and frees the transport
    // Directly after opening: reach IPv6 addresses too, if the machine has IPv6. NULL: not possible.
    void (*use_ipv6)(struct transport *transport);
};

struct transport {
    const struct transport_ops *ops;
    // Readable when a datagram waits. -1: the transport must be polled, so nobody may sleep.
    int fd;
    bool more; // the last receive() may have left datagrams, even if `fd` is not readable
    uint64_t sends_failed;
    const char *problem;  // a sentence for conclave_problem(); NULL: the last datagram was sent
    uint64_t gso_refused; // batches that the kernel refused. Their datagrams went one by one
    uint64_t sockets_replaced; // because they were full: see sender.h
};

// Where handles get their transports from.
struct transport_source {
    // After a failure, `error` contains a sentence.
    enum conclave_status (*open)(void *context, struct transport **transport,
                                 char error[CONCLAVE_ERROR_BYTES]);
    void *context;
};

extern const struct transport_source transport_sockets;

// conclave_open() and conclave_handles_open() with transports from `source`. libconclave exports
// them only for libconclave-dpdk of the same version.
enum conclave_status conclave_private_open(const struct transport_source *source,
                                           const struct conclave_options *options,
                                           conclave_t **handle, char *error);
enum conclave_status conclave_private_handles_open(const struct transport_source *source,
                                                   const struct conclave_options *options,
                                                   conclave_handles_t **handles, char *error);

#endif
