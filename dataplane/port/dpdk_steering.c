// Flow rules for groups and for members. See dpdk_device.h.
#include <string.h>

#include <rte_errno.h>
#include <rte_flow.h>

#include "dpdk_device.h"

// Other drivers get no further queue, because some would spread all frames over their queues.
bool dpdk_steers_members(const char *driver) {
    static const char *const drivers[] = {"mlx5_pci", "mlx5_auxiliary", "net_bnxt",  "net_i40e",
                                          "net_iavf", "net_ice",        "net_ixgbe", "net_sfc_efx"};
    for (size_t i = 0; i < RTE_DIM(drivers); i++)
        if (strcmp(driver, drivers[i]) == 0) return true;
    return false;
}

struct rule {
    uint16_t group, queue;
    uint64_t sender;   // an endpoint. 0: any
    uint32_t priority; // the lowest wins
};

// A rule for a sender has both addresses and both ports, as most cards require.
static struct rte_flow *create_rule(const struct dpdk_device *device, struct rule rule,
                                    const char **why) {
    const struct net_host *host = &device->host;
    struct rte_flow_item_udp udp_mask = {
        .hdr = {.src_port = rule.sender != 0 ? UINT16_MAX : 0, .dst_port = UINT16_MAX}};
    struct rte_flow_item_udp udp = {
        .hdr = {.src_port = rte_cpu_to_be_16((uint16_t)rule.sender),
                .dst_port = rte_cpu_to_be_16((uint16_t)(host->port + rule.group))}};
    struct rte_flow_item_ipv4 ipv4 = {
        .hdr = {.src_addr = rte_cpu_to_be_32((uint32_t)(rule.sender >> 16)),
                .dst_addr = rte_cpu_to_be_32((uint32_t)host->address)}};
    struct rte_flow_item_ipv6 ipv6 = {0};
    uint8_t sender[16] = {0};
    endpoint_ip(rule.sender, sender);
    memcpy(&ipv6.hdr.src_addr, sender, sizeof sender);
    memcpy(&ipv6.hdr.dst_addr, host->ipv6, sizeof host->ipv6);
    struct rte_flow_item ip = {RTE_FLOW_ITEM_TYPE_IPV4, &ipv4, .mask = &rte_flow_item_ipv4_mask};
    if (net_is_ipv6(host->address))
        ip = (struct rte_flow_item){RTE_FLOW_ITEM_TYPE_IPV6, &ipv6,
                                    .mask = &rte_flow_item_ipv6_mask};
    if (rule.sender == 0) ip.spec = ip.mask = NULL;
    const struct rte_flow_item pattern[] = {
        {.type = RTE_FLOW_ITEM_TYPE_ETH},
        {.type = host->vlan != 0 ? RTE_FLOW_ITEM_TYPE_VLAN : RTE_FLOW_ITEM_TYPE_VOID},
        ip,
        {.type = RTE_FLOW_ITEM_TYPE_UDP, .spec = &udp, .mask = &udp_mask},
        {.type = RTE_FLOW_ITEM_TYPE_END}};
    struct rte_flow_action_queue queue = {.index = rule.queue};
    const struct rte_flow_action actions[] = {{.type = RTE_FLOW_ACTION_TYPE_QUEUE, .conf = &queue},
                                              {.type = RTE_FLOW_ACTION_TYPE_END}};
    struct rte_flow_attr attributes = {.ingress = 1, .priority = rule.priority};
    struct rte_flow_error error = {0};
    struct rte_flow *flow = rte_flow_create(device->id, &attributes, pattern, actions, &error);
    *why = flow != NULL ? NULL : error.message != NULL ? error.message : rte_strerror(rte_errno);
    return flow;
}

// The rules for members must win. A card without priorities may choose either queue of the group.
const char *dpdk_steer_groups(const struct dpdk_device *device, uint16_t *group) {
    for (*group = 1; *group < device->receives; ++*group) {
        const char *why;
        struct rule rule = {*group, .queue = *group, .priority = 1};
        if (device->has_member_queues && create_rule(device, rule, &why) != NULL) continue;
        rule.priority = 0;
        if (create_rule(device, rule, &why) == NULL) return why;
    }
    return NULL;
}

const char *dpdk_steer_member(const struct dpdk_device *device, uint16_t group,
                              struct dpdk_member_rule *rule, uint64_t endpoint) {
    struct rte_flow_error ignored;
    const char *why = NULL;
    if (rule->flow != NULL) rte_flow_destroy(device->id, rule->flow, &ignored);
    *rule = (struct dpdk_member_rule){endpoint};
    if (endpoint != 0)
        rule->flow = create_rule(
            device, (struct rule){group, (uint16_t)(device->receives + group), endpoint}, &why);
    return why;
}
