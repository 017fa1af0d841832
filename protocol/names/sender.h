// The socket through which a node or a client sends, so that dead hosts cannot block the living.
//
// Linux holds up to 208 KiB of datagrams for each neighbour that does not answer ARP, for three
// seconds at a time, and charges them to the socket that has sent them. Two dead hosts thus fill
// the largest buffer that a process without privileges usually gets, and the socket then refuses
// datagrams for every host. The kernel does not say whose datagrams wait, and cannot discard them.
//
// So a sender leaves a full socket behind, and continues with a new one on the same address and
// port. Receivers see no difference. The waiting datagrams still leave if their host returns, and
// the kernel's limits for each neighbour and each link bound their memory.
//
// All datagrams keep arriving at the *home* socket. Until that is full for the first time, it is
// the only one, and a sender costs nothing. Afterwards a sender needs one more descriptor.
#ifndef CONCLAVE_SENDER_H
#define CONCLAVE_SENDER_H

#include <stdint.h>

struct sender {
    int fd;            // send through this one
    int home;          // the caller's
    uint64_t retry_ns; // after a failure, no attempt is made until then
    bool is_steered;   // the kernel delivers everything to `home`
};

// `home` is a UDP socket. It needs no address yet.
static inline void sender_begin(struct sender *sender, int home) {
    *sender = (struct sender){.fd = home, .home = home};
}

// Call it after EAGAIN from `fd`, and send again. It takes about ten short system calls, and never
// waits. False: `fd` is `home`, because the process has no descriptor to spare, may not bind to its
// port any more, or has a library that replaces the kernel's sockets.
bool sender_replace(struct sender *sender, uint64_t now_ns);

void sender_end(struct sender *sender); // leaves `home` open, and `fd` equal to it

#endif
