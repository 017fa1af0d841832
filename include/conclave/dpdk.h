// libconclave-dpdk: handles that use a DPDK port instead of a kernel socket
// (docs/guides/dpdk-client.md). Build with `pkg-config --cflags --libs conclave-dpdk`.
//
//     struct conclave_dpdk_options port = {.address = "10.0.0.9", .eal = "-a 0000:01:00.0"};
//     conclave_dpdk_t *dpdk = NULL;
//     if (conclave_dpdk_start(&port, &dpdk, error) != CONCLAVE_OK) return puts(error), 1;
//     if (conclave_dpdk_open(dpdk, &options, &c, error) != CONCLAVE_OK) return puts(error), 1;
//     ... all functions of conclave.h work with c ...
//     conclave_close(c);
//     conclave_dpdk_stop(dpdk);
//
// These handles differ from those of conclave_open() in three ways:
//
// Waiting. A port has to be polled. conclave_fd() is -1 and conclave_timeout_ms() is 0. Blocking
// calls and conclave_pump() poll instead of sleeping, and a signal does not end conclave_pump().
//
// Threads. Only one thread at a time may use a port and all its handles. So
// conclave_options.background is refused, and the handles are always `polled`.
//
// Processes. After fork(), the port belongs to the parent. The child's operations time out, and
// conclave_problem() says why. The child may close the handles and stop the port; that does not
// affect the parent.
#ifndef CONCLAVE_DPDK_H
#define CONCLAVE_DPDK_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

struct rte_mbuf;
struct rte_mempool;

typedef struct conclave_dpdk conclave_dpdk_t;

#define CONCLAVE_DPDK_HANDLES_MAX 4096

// A device that your program has started and polls. The library does not configure, read or stop
// it. It only sends on one queue, and gets its frames from you through conclave_dpdk_input().
struct conclave_dpdk_queue {
    uint16_t port_id;
    uint16_t tx_queue;        // you may send on it too, from the same thread
    struct rte_mempool *pool; // for frames to send; a buffer needs 1514 bytes, 1518 with a VLAN
    // Required: one round of your receive loop, which calls conclave_dpdk_input(). The library
    // calls it whenever a handle looks for replies, so your other traffic goes on during a blocking
    // call. Like every callback, it may start operations, but must not wait or drive a handle.
    void (*poll)(void *context);
    void *context;
    size_t size;
};

// Zero or NULL selects the default of a field.
struct conclave_dpdk_options {
    // Required: the client's own IPv4 address, as "ADDRESS[/BITS][:PORT]". Each handle gets a UDP
    // port from PORT to PORT + handles - 1; the default PORT is 7200. BITS is the length of the
    // subnet's prefix, which only a gateway needs.
    const char *address;
    const char *gateway; // IPv4 address of the router; NULL: all nodes are in this subnet
    uint32_t handles;    // most handles open at once; default 16
    bool yield;          // let other threads run after an empty poll; for CPUs that are shared

    // Either the library starts EAL and the devices ...
    const char *eal;    // EAL arguments, separated by spaces, without the program's name
    const char *device; // names, separated by commas; default: the only device
    // ... or your program has done that.
    const struct conclave_dpdk_queue *queue;
    size_t size;

    uint16_t vlan; // 1 to 4094: tag all frames, and accept only frames with this tag
    uint8_t dscp;  // 0 to 63, for all IP packets that the port sends
    // The other two are for devices that the library starts.
    bool take_over; // also use a ConnectX port that the host uses, and so cut the host off
    // The length of the receive queue: a power of two, 64 to 32768; default 512.
    uint32_t rx_descriptors;
};

// Starts a port. Without `queue`, it waits up to 10 s for the links of the devices. EAL starts only
// once in a process: another port needs the same `eal`, and other devices. Returns CONCLAVE_OK,
// _BAD_REQUEST (an option is wrong) or _SYSTEM (DPDK refused). After an error, *dpdk is NULL and
// `error` contains a sentence. `error` has CONCLAVE_ERROR_BYTES bytes, or is NULL.
enum conclave_status conclave_dpdk_start(const struct conclave_dpdk_options *options,
                                         conclave_dpdk_t **dpdk, char *error)
    CONCLAVE_SIZED_2(conclave_dpdk_start);
// Frees the port as soon as all its handles are closed. Devices that the library has started are
// closed then, and this process cannot start them again. NULL is allowed.
void conclave_dpdk_stop(conclave_dpdk_t *dpdk);

// Like conclave_open() and conclave_handles_open(), but on this port. CONCLAVE_LIMIT: the port has
// no room for another handle. Each handle reserves 1 MiB for datagrams that wait to be processed.
enum conclave_status conclave_dpdk_open(conclave_dpdk_t *dpdk,
                                        const struct conclave_options *options, conclave_t **handle,
                                        char *error) CONCLAVE_SIZED_2(conclave_dpdk_open);
enum conclave_status conclave_dpdk_handles_open(conclave_dpdk_t *dpdk,
                                                const struct conclave_options *options,
                                                conclave_handles_t **handles, char *error)
    CONCLAVE_SIZED_2(conclave_dpdk_handles_open);

// For a port with a `queue`: pass every burst that you receive. The library takes and frees the
// datagrams for its address and UDP ports. It moves all other frames to the front of the array,
// unchanged and in order, and returns their number. They include ARP frames, which the library
// reads too; it answers requests for its address. No callback runs before conclave_process().
uint16_t conclave_dpdk_input(conclave_dpdk_t *dpdk, struct rte_mbuf **frames, uint16_t count);

// The port's counters: packets, and drops by reason. Indices start at 0; the name is NULL after the
// last counter.
const char *conclave_dpdk_counter_name(uint32_t index);
uint64_t conclave_dpdk_counter(const conclave_dpdk_t *dpdk, uint32_t index);

#ifdef __cplusplus
}
#endif

#endif
