// See ring_devices.h.
#include "ring_devices.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include <rte_eth_ring.h>
#include <rte_mbuf.h>
#include <rte_ring.h>

#include "dpdk_eal.h"

// With these, DPDK's drivers raise events. Their header is not installed.
struct rte_eth_dev *rte_eth_dev_allocated(const char *name);
int rte_eth_dev_callback_process(struct rte_eth_dev *device, enum rte_eth_event_type event,
                                 void *result);

struct packet *packets[PACKET_BURST];
static struct packet store[PACKET_BURST];
static struct rte_ring *to_port[RING_WIRES_MAX], *from_port[RING_WIRES_MAX];
static struct rte_mempool *outside; // buffers of the frames that tests send
static uint32_t wire_count, device_count;

bool ring_devices_open(uint32_t wires, uint32_t slots, bool one_device) {
    char error[256] = "", name[32];
    if (!dpdk_eal_start(RING_DEVICES_EAL, error)) {
        print_error("%s\n", error);
        return false;
    }
    wire_count = wires;
    device_count = one_device ? 1 : wires;
    for (uint32_t i = 0; i < wires; i++) {
        snprintf(name, sizeof name, "to_%u", i);
        to_port[i] = rte_ring_create(name, slots, SOCKET_ID_ANY, 0);
        snprintf(name, sizeof name, "from_%u", i);
        from_port[i] = rte_ring_create(name, slots, SOCKET_ID_ANY, 0);
        if (to_port[i] == NULL || from_port[i] == NULL) return false;
    }
    uint32_t queues = wires / device_count;
    for (uint32_t i = 0; i < device_count; i++) {
        snprintf(name, sizeof name, "link%u", i);
        if (rte_eth_from_rings(name, &to_port[i], queues, &from_port[i], queues, 0) < 0)
            return false;
    }
    outside = rte_pktmbuf_pool_create("outside", 1023, 0, 0, 2048 + 128, SOCKET_ID_ANY);
    return outside != NULL;
}

void ring_devices_close(void) {
    rte_mempool_free(outside);
}

void ring_send(uint32_t wire, const uint8_t *frame, uint32_t length) {
    struct rte_mbuf *mbuf = rte_pktmbuf_alloc(outside);
    assert_non_null(mbuf);
    memcpy(rte_pktmbuf_append(mbuf, (uint16_t)length), frame, length);
    assert_int_equal(rte_ring_enqueue(to_port[wire], mbuf), 0);
}

uint32_t ring_receive(uint32_t wire, uint8_t out[2048]) {
    void *taken = NULL;
    if (rte_ring_dequeue(from_port[wire], &taken) != 0) return 0;
    struct rte_mbuf *mbuf = taken;
    uint32_t length = mbuf->data_len;
    memcpy(out, rte_pktmbuf_mtod(mbuf, void *), length);
    rte_pktmbuf_free(mbuf);
    return length;
}

uint32_t ring_waiting(uint32_t wire) {
    return rte_ring_count(to_port[wire]);
}

void ring_raise(uint32_t device, enum rte_eth_event_type event) {
    char name[32];
    snprintf(name, sizeof name, RING_DEVICES_NAME "%u", device);
    rte_eth_dev_callback_process(rte_eth_dev_allocated(name), event, NULL);
}

void ring_devices_clear(struct port *port) {
    for (uint32_t i = 0; i < PACKET_BURST; i++) packets[i] = &store[i];
    for (uint32_t i = 0; i < PORT_COUNTERS; i++) atomic_store(&port->counters[i], 0);
}

void ring_devices_check(void) {
    uint8_t frame[2048];
    for (uint32_t i = 0; i < wire_count; i++) {
        while (ring_receive(i, frame) != 0) {
        }
    }
    for (uint32_t i = 0; i < device_count; i++) {
        char name[32];
        snprintf(name, sizeof name, "conclave_port_%u", i);
        struct rte_mempool *inside = rte_mempool_lookup(name);
        assert_non_null(inside);
        assert_int_equal(rte_mempool_avail_count(inside), inside->size);
    }
    assert_int_equal(rte_mempool_avail_count(outside), outside->size);
}
