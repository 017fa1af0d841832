// What the kernel sockets of nodes and clients share: control messages, whether they use GSO and
// GRO (UDP_SEGMENT and UDP_GRO), and the destinations for which the kernel refuses GSO. A refusal
// depends on the route, so it can end. A *GSO batch* is several datagrams that one call sends.
#ifndef CONCLAVE_GSO_H
#define CONCLAVE_GSO_H

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "base.h"

// Appends a control message. msg_control must be aligned for a cmsghdr, and have room for it.
static inline void socket_add_control(struct msghdr *message, int level, int type,
                                      const void *value, uint32_t bytes) {
    struct cmsghdr *header = (void *)((uint8_t *)message->msg_control + message->msg_controllen);
    memset(header, 0, CMSG_SPACE(bytes));
    header->cmsg_len = CMSG_LEN(bytes);
    header->cmsg_level = level;
    header->cmsg_type = type;
    memcpy(CMSG_DATA(header), value, bytes);
    message->msg_controllen += CMSG_SPACE(bytes);
}

enum gso_setting { GSO_AUTO, GSO_ON, GSO_OFF }; // auto: on, except under VMA and XLIO
#define GSO_SETTING_NAMES "auto", "on", "off"

// True: the process has NVIDIA's VMA or XLIO. These libraries let the kernel accept the option
// UDP_SEGMENT, but then send a GSO batch as one long datagram.
bool gso_accelerator_is_loaded(void);
bool gso_sockets_are_imitated(void); // by one of these, or by Onload
// Prepares a new UDP socket. True: the socket may send GSO batches.
bool gso_enable(int fd, enum gso_setting setting);

#define GSO_PAUSE_NS  (10 * SECOND_NS)
#define GSO_SLOT_BITS 8u

// Starts zeroed. If a destination loses its slot, that costs one more refused system call.
struct gso_refusals {
    uint64_t until_ns; // the latest of all slots
    struct gso_refusal {
        uint64_t address, until_ns;
    } slots[1u << GSO_SLOT_BITS];
};

static inline uint32_t gso_slot(uint64_t endpoint) {
    return (uint32_t)((endpoint >> 16) * 0x9e3779b97f4a7c15ull >> (64 - GSO_SLOT_BITS));
}

static inline bool gso_is_paused(const struct gso_refusals *refusals, uint64_t now_ns,
                                 uint64_t endpoint) {
    if (now_ns >= refusals->until_ns) return false;
    const struct gso_refusal *slot = &refusals->slots[gso_slot(endpoint)];
    return slot->address == endpoint >> 16 && now_ns < slot->until_ns;
}

// Call this with the errno of a GSO batch that was not sent. True: the device can't split batches,
// or the MTU is too small. GSO to this address is now paused, and the caller sends the datagrams
// one by one.
static inline bool gso_note_error(struct gso_refusals *refusals, uint64_t now_ns, uint64_t endpoint,
                                  int error) {
    if (error != EIO && error != EINVAL && error != EMSGSIZE) return false;
    refusals->until_ns = now_ns + GSO_PAUSE_NS;
    refusals->slots[gso_slot(endpoint)] =
        (struct gso_refusal){.address = endpoint >> 16, .until_ns = refusals->until_ns};
    return true;
}

#endif
