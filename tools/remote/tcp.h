// A TCP connection to another system, with or without TLS. This folder connects the importers and
// the load generator to etcd, ZooKeeper and Redis. Begin here, and then read grpc.h. Only
// tcp_open() and tcp_await() wait. A program that uses TLS must ignore SIGPIPE.
#ifndef CONCLAVE_REMOTE_TCP_H
#define CONCLAVE_REMOTE_TCP_H

#include <poll.h>
#include <stddef.h>

#include "endpoints.h"

#define TCP_READ_BYTES 65536u
#define TCP_TIMEOUT_NS 3000000000u // for each address, for the handshake, and for a first reply

struct tcp_security {
    bool tls;
    const char *cacert;     // file with the authorities; NULL: those of the system
    const char *cert, *key; // files of this client, or NULL. Without `key`, `cert` has the key
};

struct tcp;

// Tries each address of the host. With TLS, the server's certificate must be for that host.
// Returns NULL with a sentence in error.
struct tcp *tcp_open(const struct host_port *at, const struct tcp_security *security, bool http2,
                     char error[256]);
void tcp_close(struct tcp *tcp); // NULL is allowed

void tcp_queue(struct tcp *tcp, const void *data, size_t length);
bool tcp_send(struct tcp *tcp); // true: call it again when the socket is writable
// Returns the number of bytes. 0: there are none now, or the connection is broken.
size_t tcp_receive(struct tcp *tcp, uint8_t buffer[TCP_READ_BYTES]);
struct pollfd tcp_poll_for(const struct tcp *tcp);
// Sends, and waits for something to read. False: the connection is broken, or until_ns has come.
bool tcp_await(struct tcp *tcp, uint64_t until_ns);
uint64_t tcp_now_ns(void); // CLOCK_MONOTONIC

bool tcp_break(struct tcp *tcp, const char *why); // for errors of the protocol above. Returns false
const char *tcp_trouble(const struct tcp *tcp);   // why the connection is broken; NULL: it works

#endif
