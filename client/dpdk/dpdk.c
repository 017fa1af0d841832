// Starts and stops the port of libconclave-dpdk, and opens handles on it. See conclave/dpdk.h.
#include <ctype.h>
#include <unistd.h>

#include "clocks.h"
#include "dpdk_internal.h"
#include "sized.h"

#define LINK_WAIT_MS 10000u // a network card can take several seconds
// Closing a device discards the frames that it has not sent yet, and the last ones close sessions.
#define LINGER_US 2000u

// Converts an error of a port to a sentence. A port names its settings as a node's configuration
// file does, for example "[port] eal".
static void reword_error(char error[CONCLAVE_ERROR_BYTES]) {
    static const char section[] = "[port]", option[] = "option";
    static_assert(sizeof section == sizeof option, "one replaces the other");
    for (char *at; (at = strstr(error, section));) memcpy(at, option, strlen(option));
    error[0] = (char)toupper((unsigned char)error[0]);
    size_t length = strlen(error);
    (void)snprintf(error + length, CONCLAVE_ERROR_BYTES - length, ".");
}

static struct port *open_port(const struct port_dpdk_options *options, char *error) {
    struct port *port = port_dpdk_open(options, error);
    if (!port) {
        reword_error(error);
        return NULL;
    }
    if (options->borrowed || port_dpdk_wait_for_links(port, LINK_WAIT_MS)) return port;
    (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                   "No DPDK device has a link after %u s: check the cable and its other end.",
                   LINK_WAIT_MS / 1000);
    port->ops->close(port);
    return NULL;
}

static conclave_dpdk_t *create(const struct conclave_dpdk_options *options, uint32_t channels) {
    conclave_dpdk_t *dpdk = calloc(1, sizeof *dpdk + channels * sizeof(struct dpdk_channel *));
    if (!dpdk) return NULL;
    if (options->queue) dpdk->queue = *options->queue;
    dpdk->yield = options->yield;
    dpdk->process = getpid();
    dpdk->users = 1;
    dpdk->channel_count = channels;
    for (uint32_t i = 0; i < PACKET_BURST; i++) {
        dpdk->receiving[i] = &dpdk->received[i];
        dpdk->sending[i] = &dpdk->staged[i];
    }
    return dpdk;
}

enum conclave_status conclave_dpdk_start(const struct conclave_dpdk_options *options,
                                         conclave_dpdk_t **result, char *error) {
    char sink[CONCLAVE_ERROR_BYTES];
    if (!error) error = sink;
    *result = NULL;
    struct port_dpdk_options port;
    struct port_dpdk_queue queue;
    if (!SIZED_FITS(options) || (options->queue && !SIZED_FITS(options->queue))) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, SIZED_REFUSAL);
        return CONCLAVE_BAD_REQUEST;
    }
    if (!options_convert(options, &port, &queue, error)) return CONCLAVE_BAD_REQUEST;
    conclave_dpdk_t *dpdk = create(options, port.more_ports + 1u);
    if (!dpdk) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Not enough memory for a DPDK port.");
        return CONCLAVE_SYSTEM;
    }
    dpdk->port = open_port(&port, error);
    if (!dpdk->port) {
        free(dpdk);
        return CONCLAVE_SYSTEM;
    }
    *result = dpdk;
    return CONCLAVE_OK;
}

void conclave_dpdk_stop(conclave_dpdk_t *dpdk) {
    if (!dpdk || --dpdk->users > 0) return;
    if (dpdk->process == getpid()) { // a child process shares DPDK's memory with its parent
        if (!dpdk->queue.poll) (void)usleep(LINGER_US);
        dpdk->port->ops->close(dpdk->port);
    }
    free(dpdk);
}

enum conclave_status conclave_dpdk_open(conclave_dpdk_t *dpdk,
                                        const struct conclave_options *options, conclave_t **handle,
                                        char *error) {
    struct transport_source source = {.open = channel_open, .context = dpdk};
    return conclave_private_open(&source, options, handle, error);
}

enum conclave_status conclave_dpdk_handles_open(conclave_dpdk_t *dpdk,
                                                const struct conclave_options *options,
                                                conclave_handles_t **handles, char *error) {
    struct transport_source source = {.open = channel_open, .context = dpdk};
    return conclave_private_handles_open(&source, options, handles, error);
}

uint16_t conclave_dpdk_input(conclave_dpdk_t *dpdk, struct rte_mbuf **frames, uint16_t count) {
    if (count == 0) return 0;
    static struct client_clock clock; // it shows the same time as that of the handles
    uint64_t now_ns = client_clock_ns(&clock);
    uint16_t others = 0;
    for (uint16_t i = 0; i < count; i++) {
        if (port_dpdk_take(dpdk->port, now_ns, frames[i], &dpdk->received[0])) {
            channels_deliver(dpdk, 1);
        } else {
            frames[others++] = frames[i];
        }
    }
    return others;
}

const char *conclave_dpdk_counter_name(uint32_t index) {
    return index < PORT_COUNTERS ? port_counter_name((enum port_counter)index) : NULL;
}

uint64_t conclave_dpdk_counter(const conclave_dpdk_t *dpdk, uint32_t index) {
    return index < PORT_COUNTERS ? dpdk->port->counters[index] : 0;
}
