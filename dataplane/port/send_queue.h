// Keeps a socket's send queue in the kernel short, as TCP small queues do. On a slow link, a long
// queue would delay the datagrams for members, and a full one would drop them.
//
// The kernel reports only the sum of a socket's bytes (SIOCOUTQ). That includes datagrams that wait
// for the ARP answer of a host that is off, and which delay nothing. So bytes that don't begin to
// leave within a short time no longer count.
#ifndef CONCLAVE_SEND_QUEUE_H
#define CONCLAVE_SEND_QUEUE_H

#include "base.h"

// As the kernel counts: about 30 full frames, or 35 ms at 10 Mbit/s.
#define SEND_QUEUE_BYTES (64u * 1024)
// How long nothing may leave: what a few full frames take at 10 Mbit/s, and much longer if the
// link has just been seen to be slow.
#define SEND_QUEUE_TIMEOUT_NS      (5 * MS_NS)
#define SEND_QUEUE_SLOW_TIMEOUT_NS (100 * MS_NS)

struct send_queue {  // all zeros at first
    uint64_t queued; // bytes at the last reading
    uint64_t added;  // an estimate of those that were sent since then
    uint64_t stuck;  // bytes that don't count
    // More of them. It grows while nothing leaves, and lasts while dead hosts fill their queues
    // again and again. So they seldom cause a wait.
    uint64_t extra, extra_until_ns;
    uint64_t drained;            // bytes that have left during this wait
    uint64_t began_ns, moved_ns; // when the wait began, and when bytes last left
    uint64_t slow_until_ns;      // until then, the link counts as slow
    bool waits;                  // the last reading has found the queue long
    bool is_certain;             // `stuck` has stayed for the long timeout
    bool is_raw;                 // set by the owner: nothing in this socket waits for ARP
};

static inline void send_queue_note_new_socket(struct send_queue *queue) {
    queue->queued = queue->added = queue->stuck = 0;
    queue->waits = false;
}
static inline void send_queue_note_sent(struct send_queue *queue, uint32_t datagrams,
                                        uint32_t bytes) {
    queue->added += bytes + datagrams * 1024u; // the kernel also counts its struct sk_buff
}
// True: datagrams for clients should wait. Asks the kernel only if the queue can be long.
bool send_queue_is_long(struct send_queue *queue, int fd, uint64_t now_ns);
// The pure part of that function, for a socket that has `queued` bytes now.
bool send_queue_evaluate(struct send_queue *queue, uint64_t now_ns, uint64_t queued);

#endif
