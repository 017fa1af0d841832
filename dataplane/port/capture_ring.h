// A ring that carries copies of a port's frames to a capture (capture/capture.h). The thread that
// polls the port puts frames in, and one other thread takes them out. Neither waits.
#ifndef CONCLAVE_CAPTURE_RING_H
#define CONCLAVE_CAPTURE_RING_H

#include <stdatomic.h>
#include <stdint.h>

#include "port/port.h"

#define CAPTURE_FRAME_MAX   1576u // longer frames are cut. A port drops them anyway
#define CAPTURE_RING_FRAMES 4096u // 8 ms at 500,000 frames a second

enum capture_direction : uint8_t {
    CAPTURE_RECEIVED = 1,
    CAPTURE_SENT
}; // the same numbers as in pcapng

struct captured_frame {
    uint64_t time_ns; // since 1970
    // A kernel socket has only the payload of a datagram, and the endpoint of the other side.
    // 0: `bytes` is an Ethernet frame.
    uint64_t peer;
    uint32_t whole_length;
    uint16_t length; // of `bytes`
    uint8_t link;
    enum capture_direction direction;
    uint8_t bytes[CAPTURE_FRAME_MAX];
};

struct capture_ring { // starts zeroed. The two counts only rise
    _Alignas(64) _Atomic uint32_t put;
    _Alignas(64) _Atomic uint32_t taken;
    _Alignas(64) struct captured_frame frames[CAPTURE_RING_FRAMES];
};

// NULL: no capture is running. This load is then all that capturing costs a port.
static inline struct capture_ring *capture_ring_of(struct port *port) {
    return atomic_load_explicit(&port->capture, memory_order_acquire);
}

// For the polling thread. If the ring is full, these functions only count the drop in `port`.
__attribute__((cold)) void capture_ring_put_frame(struct capture_ring *ring, struct port *port,
                                                  enum capture_direction direction, uint32_t link,
                                                  const void *bytes, uint32_t length,
                                                  uint32_t whole_length);
__attribute__((cold)) void capture_ring_put_packets(struct capture_ring *ring, struct port *port,
                                                    enum capture_direction direction,
                                                    struct packet *const *packets, uint32_t count);

// For the other thread. The oldest frame stays valid until it is removed. NULL: there is none.
const struct captured_frame *capture_ring_oldest(const struct capture_ring *ring);
void capture_ring_remove(struct capture_ring *ring);

#endif
