// Checks struct conclave_dpdk_options, and converts it to the options of a port.
#include <arpa/inet.h>
#include <ctype.h>

#include "dpdk_internal.h"

#define FIRST_PORT_DEFAULT 7200u
#define HANDLES_DEFAULT    16u

#define REFUSE(error, ...) ((void)snprintf(error, CONCLAVE_ERROR_BYTES, __VA_ARGS__), false)

// Reads the address of one host, so neither 0.0.0.0 nor multicast, and advances *text.
static bool read_ipv4(const char **text, uint32_t *address) {
    char digits[INET_ADDRSTRLEN] = {0};
    struct in_addr parsed;
    size_t length = strcspn(*text, "/:");
    if (length >= sizeof digits) return false;
    memcpy(digits, *text, length);
    if (inet_pton(AF_INET, digits, &parsed) != 1) return false;
    *text += length;
    *address = ntohl(parsed.s_addr);
    return *address != INADDR_ANY && *address < INADDR_UNSPEC_GROUP;
}

// If *text begins with `mark`, reads the number after it, from 1 to `max`, and advances *text.
static bool read_suffix(const char **text, char mark, uint32_t max, uint32_t *number) {
    if (**text != mark) return true;
    if (!isdigit((unsigned char)(*text)[1])) return false;
    char *end;
    unsigned long value = strtoul(*text + 1, &end, 10);
    *text = end;
    *number = (uint32_t)value;
    return value >= 1 && value <= max;
}

static bool convert_address(const char *text, struct port_dpdk_options *to, char *error) {
    if (!text) return REFUSE(error, "A DPDK port needs an IPv4 address of its own: set one.");
    uint32_t address, bits = 0, port = FIRST_PORT_DEFAULT;
    const char *at = text;
    if (!read_ipv4(&at, &address) || !read_suffix(&at, '/', 32, &bits) ||
        !read_suffix(&at, ':', UINT16_MAX, &port) || *at) {
        return REFUSE(error,
                      "Address '%.80s' is not valid: write ADDRESS[/BITS][:PORT], for example "
                      "10.0.0.9 or 10.0.0.9/24:7200.",
                      text);
    }
    to->endpoint = wire_endpoint_encode(address, (uint16_t)port);
    to->prefix_length = (uint8_t)bits;
    return true;
}

static bool convert_gateway(const char *text, struct port_dpdk_options *to, char *error) {
    const char *at = text;
    if (!text) return true;
    uint32_t gateway;
    if (!read_ipv4(&at, &gateway) || *at)
        return REFUSE(error, "Gateway '%.80s' is not valid: write an IPv4 address.", text);
    if (to->prefix_length == 0)
        return REFUSE(error, "A gateway needs a subnet: write the address like 10.0.0.9/24.");
    to->gateway = gateway;
    uint32_t difference = gateway ^ (uint32_t)(to->endpoint >> 16);
    if (difference == 0 || difference >> (32 - to->prefix_length) != 0)
        return REFUSE(error, "Gateway %s is not another host of this subnet: correct it.", text);
    return true;
}

static bool convert_handles(uint32_t handles, struct port_dpdk_options *to, char *error) {
    if (handles > CONCLAVE_DPDK_HANDLES_MAX)
        return REFUSE(error, "The limit of handles is too high: use at most 4096.");
    to->more_ports = (uint16_t)(handles - 1);
    if ((uint16_t)to->endpoint + to->more_ports <= UINT16_MAX) return true;
    return REFUSE(error, "The client needs %u UDP ports in a row: use a port of at most %u.",
                  handles, UINT16_MAX - (handles - 1));
}

static bool convert_link(const struct conclave_dpdk_options *from, struct port_dpdk_options *to,
                         char *error) {
    uint32_t descriptors = from->rx_descriptors;
    if (from->vlan > 4094)
        return REFUSE(error, "VLAN %u does not exist: use 1 to 4094, or 0 for none.", from->vlan);
    if (from->dscp > 63) return REFUSE(error, "DSCP %u does not exist: use 0 to 63.", from->dscp);
    if (descriptors && (descriptors < 64 || descriptors > 32768 || descriptors & (descriptors - 1)))
        return REFUSE(error, "A queue cannot have %u descriptors: use a power of two, 64 to 32768.",
                      descriptors);
    if (from->queue && (from->take_over || descriptors))
        return REFUSE(error, "With a queue, the program starts the device: leave out take_over and "
                             "rx_descriptors.");
    to->vlan = from->vlan;
    to->dscp = from->dscp;
    to->take_over = from->take_over;
    to->rx_queue_descriptors = descriptors;
    return true;
}

bool options_convert(const struct conclave_dpdk_options *from, struct port_dpdk_options *to,
                     struct port_dpdk_queue *queue, char error[CONCLAVE_ERROR_BYTES]) {
    *to = (struct port_dpdk_options){.eal = from->eal, .device = from->device, .of_client = true};
    if (!convert_address(from->address, to, error) || !convert_gateway(from->gateway, to, error) ||
        !convert_handles(from->handles ? from->handles : HANDLES_DEFAULT, to, error) ||
        !convert_link(from, to, error))
        return false;
    if (!from->queue)
        return from->eal ||
               REFUSE(error, "A DPDK port needs EAL arguments or a queue: set one of them.");
    if (from->eal || from->device)
        return REFUSE(error, "With a queue, the program starts DPDK: leave out eal and device.");
    if (!from->queue->pool || !from->queue->poll)
        return REFUSE(error, "A queue needs a pool and a poll function: set both.");
    *queue = (struct port_dpdk_queue){.device = from->queue->port_id,
                                      .tx_queue = from->queue->tx_queue,
                                      .pool = from->queue->pool};
    to->borrowed = queue;
    return true;
}
