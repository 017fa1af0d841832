// Decides whether a socket's send queue is long. See send_queue.h.
#include "send_queue.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#define EXTRA_MAX (4 * SEND_QUEUE_BYTES) // so the limit stays below the usual buffer of a socket
#define MEMORY_NS (10 * SECOND_NS)       // of dead hosts, and of a slow link

static bool is_over_limit(const struct send_queue *queue) {
    return queue->queued >= SEND_QUEUE_BYTES + queue->stuck + queue->extra;
}

// The bytes that have left may have been those that seemed stuck. A fast link ends a wait at once.
static void note_drain(struct send_queue *queue, uint64_t now_ns, uint64_t bytes) {
    queue->moved_ns = now_ns;
    queue->drained += bytes;
    if (now_ns < queue->began_ns + SEND_QUEUE_TIMEOUT_NS / 4) return;
    queue->slow_until_ns = now_ns + MEMORY_NS;
    if (!queue->is_certain) queue->stuck -= min_u64(queue->stuck, bytes);
    queue->extra = 0;
}

static bool has_waited_in_vain(const struct send_queue *queue, uint64_t now_ns) {
    bool is_slow = queue->is_raw || now_ns < queue->slow_until_ns;
    return now_ns >=
           queue->moved_ns + (is_slow ? SEND_QUEUE_SLOW_TIMEOUT_NS : SEND_QUEUE_TIMEOUT_NS);
}

bool send_queue_evaluate(struct send_queue *queue, uint64_t now_ns, uint64_t queued) {
    if (queue->waits && queued < queue->queued) note_drain(queue, now_ns, queue->queued - queued);
    queue->queued = queued;
    queue->added = 0;
    queue->stuck = min_u64(queue->stuck, queued);
    if (now_ns >= queue->extra_until_ns) queue->extra = 0;
    if (queued >= SEND_QUEUE_BYTES) queue->extra_until_ns = now_ns + MEMORY_NS;
    bool is_long = is_over_limit(queue);
    if (is_long && !queue->waits) {
        queue->began_ns = queue->moved_ns = now_ns;
        queue->drained = 0;
    }
    if (is_long && has_waited_in_vain(queue, now_ns)) {
        if (!queue->is_raw) queue->extra = min_u64(2 * queue->extra + SEND_QUEUE_BYTES, EXTRA_MAX);
        queue->stuck = queued;
        queue->is_certain = now_ns >= queue->moved_ns + SEND_QUEUE_SLOW_TIMEOUT_NS;
        queue->slow_until_ns = 0;
        is_long = false;
    }
    // Members alone can keep the queue long, as with a snapshot. Clients then get a small share.
    queue->waits = is_long && queue->drained < 4 * SEND_QUEUE_BYTES;
    return queue->waits;
}

bool send_queue_is_long(struct send_queue *queue, int fd, uint64_t now_ns) {
    // `stuck` and `extra` are only as new as the last reading, so they don't count here.
    if (queue->queued + queue->added < SEND_QUEUE_BYTES) return false;
    int queued = 0;
    if (ioctl(fd, SIOCOUTQ, &queued) != 0 || queued < 0) queued = 0;
    return send_queue_evaluate(queue, now_ns, (uint64_t)queued);
}
