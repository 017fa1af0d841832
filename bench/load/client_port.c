// See client_port.h.
#include "client_port.h"

#include <stdio.h>

#include "wire_client.h"

struct port *client_port_open(const char *own, const char *eal, const char *device,
                              char error[256]) {
    uint64_t endpoint = own != NULL ? wire_client_parse(own) : 0;
    if (endpoint == 0 && (own != NULL || eal != NULL)) {
        snprintf(error, 256, "the client's address must be an IPv4 ADDRESS:PORT, not '%s'%s",
                 own != NULL ? own : "", eal != NULL ? "; a DPDK port always needs it" : "");
        return NULL;
    }
    struct port_dpdk_options dpdk = {.endpoint = endpoint, .eal = eal, .device = device};
    struct port_udp_options udp = {.endpoint = endpoint, .buffer_bytes = 1u << 20};
    return eal != NULL ? port_dpdk_open(&dpdk, error) : port_udp_open(&udp, error);
}
