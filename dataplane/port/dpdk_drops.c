// Counts the frames that a card drops because a receive queue is full. See dpdk_device.h.
#include "dpdk_device.h"

#include <dirent.h>
#include <linux/if_packet.h>
#include <linux/if_xdp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "interface.h"

// ---------------------------------------------------------------- cards

// The other drivers count such frames in imissed together with others, or not at all. gve counts
// nothing in DPDK 22.11, which does no harm here.
uint32_t dpdk_drops_of(const char *driver) {
    static const struct {
        const char *driver;
        uint32_t flags;
    } known[] = {{"net_ixgbe", DROPS_IN_QUEUES},
                 {"net_igc", DROPS_IN_QUEUES | DROPS_NEED_MAP},
                 {"net_e1000_igb", DROPS_NEED_BLOCK},
                 {"net_e1000_em"},
                 {"net_ice"},
                 {"net_ice_dcf"},
                 {"net_i40e"},
                 {"net_iavf"},
                 {"net_bnxt"},
                 {"net_ena"},
                 {"net_gve"},
                 {"net_vmxnet3"},
                 {"mlx5_pci"},
                 {"mlx5_auxiliary"}};
    for (size_t i = 0; i < RTE_DIM(known); i++) {
        if (strcmp(driver, known[i].driver) != 0) continue;
        bool hidden = known[i].flags & DROPS_IN_QUEUES && !DPDK_HAS_QUEUE_DROPS;
        return DROPS_EXACT | (hidden ? DROPS_NEED_BLOCK : known[i].flags);
    }
    return 0;
}

// With other drivers, q_errors has damaged frames, or repeats imissed.
uint64_t dpdk_drops_total(const char *driver, const struct rte_eth_stats *stats) {
    return stats->imissed + (dpdk_drops_of(driver) & DROPS_IN_QUEUES ? dpdk_queue_drops(stats) : 0);
}

// ---------------------------------------------------------------- virtual devices

// af_packet also has sockets for devices that the port does not use, and those always overflow.
static bool is_packet_socket_of(int fd, const struct dpdk_device *devices, uint32_t count) {
    struct sockaddr_ll bound = {0};
    if (getsockname(fd, (struct sockaddr *)&bound, &(socklen_t){sizeof bound}) != 0) return false;
    for (uint32_t i = 0; i < count; i++)
        if (bound.sll_family == AF_PACKET && (uint32_t)bound.sll_ifindex == devices[i].interface &&
            strcmp(devices[i].driver, "net_af_packet") == 0)
            return true;
    return false;
}

// The driver opens the sockets in the order of its queues.
int dpdk_packet_socket(const struct dpdk_device *device) {
    DIR *files = opendir("/proc/self/fd");
    int found = -1;
    uint32_t seen = 0;
    for (const struct dirent *entry;
         files != NULL && found < 0 && (entry = readdir(files)) != NULL;) {
        int fd = (int)strtol(entry->d_name, NULL, 10);
        if (entry->d_name[0] != '.' && is_packet_socket_of(fd, device, 1) &&
            seen++ == device->queue)
            found = fd;
    }
    if (files != NULL) closedir(files);
    return found;
}

// DPDK has no call for the sockets of its drivers.
void dpdk_kernel_drops_begin(struct dpdk_kernel_drops *drops, const struct dpdk_device *devices,
                             uint32_t count) {
    DIR *files = opendir("/proc/self/fd");
    for (const struct dirent *entry; files != NULL && (entry = readdir(files)) != NULL;) {
        int fd = (int)strtol(entry->d_name, NULL, 10), family = 0;
        if (entry->d_name[0] != '.' && drops->socket_count < RTE_DIM(drops->sockets) &&
            getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){sizeof family}) == 0 &&
            (family == AF_XDP || is_packet_socket_of(fd, devices, count)))
            drops->sockets[drops->socket_count++] = (struct dpdk_socket){fd, family == AF_XDP};
    }
    if (files != NULL) closedir(files);
    for (uint32_t i = 0; i < count; i++)
        if (devices[i].is_virtual) interface_read_missed(devices[i].interface, &drops->missed[i]);
}

// af_xdp's imissed is rx_dropped, which counts a lack of buffers. But its ring is full before that.
// A packet socket forgets its count when it is read, also if the driver reads it.
static uint64_t read_socket(const struct dpdk_socket *one) {
    struct xdp_statistics xdp = {.rx_ring_full = one->total};
    struct tpacket_stats packet = {0};
    if (one->is_xdp)
        getsockopt(one->fd, SOL_XDP, XDP_STATISTICS, &xdp, &(socklen_t){sizeof xdp});
    else
        getsockopt(one->fd, SOL_PACKET, PACKET_STATISTICS, &packet, &(socklen_t){sizeof packet});
    return xdp.rx_ring_full + packet.tp_drops;
}

static uint64_t take_rise(uint64_t *last, uint64_t now) {
    uint64_t rise = now > *last ? now - *last : 0;
    *last = now;
    return rise;
}

uint64_t dpdk_kernel_drops_take(struct dpdk_kernel_drops *drops, const struct dpdk_device *devices,
                                uint32_t count) {
    uint64_t dropped = 0, missed;
    for (struct dpdk_socket *one = drops->sockets; one < drops->sockets + drops->socket_count;
         one++)
        dropped += take_rise(&one->total, read_socket(one));
    for (uint32_t i = 0; i < count; i++)
        if (devices[i].is_virtual && interface_read_missed(devices[i].interface, &missed))
            dropped += take_rise(&drops->missed[i], missed);
    return dropped;
}
