// A channel is the transport of one handle on a DPDK port.
//
// Whichever handle polls the port receives the datagrams of all handles. So each channel has an
// inbox, like the buffer of a socket. A handle that nobody drives fills only its own inbox.
#include <unistd.h>

#include "base.h"
#include "dpdk_internal.h"

#define FORKED                                                                                     \
    "The DPDK port belongs to the parent process: use conclave_open() in a child process."

struct dpdk_channel {
    struct transport transport; // first: ops get this
    conclave_dpdk_t *dpdk;
    uint16_t port_offset;
    // The inbox is a ring with `count` packets from `first`. The handle still reads the first
    // `reading` of them.
    uint32_t first, count, reading;
    struct packet inbox[];
};

// ---------------------------------------------------------------- sending

static void channel_flush(struct transport *transport, uint64_t now_ns) {
    conclave_dpdk_t *dpdk = ((struct dpdk_channel *)transport)->dpdk;
    if (dpdk->staged_count == 0) return;
    uint32_t sent =
        dpdk->port->ops->tx_burst(dpdk->port, now_ns, dpdk->sending, dpdk->staged_count);
    transport->sends_failed += dpdk->staged_count - sent;
    dpdk->staged_count = 0;
}

static void channel_send(struct transport *transport, uint64_t now_ns,
                         const struct engine_datagram *datagram) {
    struct dpdk_channel *channel = (struct dpdk_channel *)transport;
    struct packet *packet = &channel->dpdk->staged[channel->dpdk->staged_count++];
    packet->endpoint = datagram->endpoint;
    packet->port_offset = channel->port_offset;
    packet->length = (uint16_t)datagram->length;
    memcpy(packet->data, datagram->bytes, datagram->length);
    if (channel->dpdk->staged_count == PACKET_BURST) channel_flush(transport, now_ns);
}

// ---------------------------------------------------------------- receiving

void channels_deliver(conclave_dpdk_t *dpdk, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        const struct packet *packet = &dpdk->received[i];
        struct dpdk_channel *channel = dpdk->channels[packet->port_offset];
        if (!channel) {
            port_count(dpdk->port, PORT_COUNT_RX_DROP_OTHER, 1);
        } else if (channel->count == INBOX_PACKETS) {
            port_count(dpdk->port, PORT_COUNT_RX_DROP_OVERRUN, 1);
        } else {
            uint32_t at = (channel->first + channel->count++) % INBOX_PACKETS;
            memcpy(&channel->inbox[at], packet, offsetof(struct packet, data) + packet->length);
        }
    }
}

static void poll_port(conclave_dpdk_t *dpdk, uint64_t now_ns) {
    // A port with the program's queue receives nothing here, but it announces its address.
    channels_deliver(dpdk,
                     dpdk->port->ops->rx_burst(dpdk->port, now_ns, dpdk->receiving, PACKET_BURST));
    if (dpdk->queue.poll) dpdk->queue.poll(dpdk->queue.context);
}

// Once for each pass over the handles, so that many handles do not nap many times. One of the users
// is the program.
static void let_others_run(conclave_dpdk_t *dpdk) {
    if (++dpdk->empty_polls + 1 < dpdk->users) return;
    dpdk->empty_polls = 0;
    yielding_try_or_nap(&dpdk->yielding);
}

static uint32_t channel_receive(struct transport *transport, uint64_t now_ns,
                                struct engine_datagram datagrams[TRANSPORT_BURST]) {
    struct dpdk_channel *channel = (struct dpdk_channel *)transport;
    channel->count -= channel->reading;
    // An empty ring starts again at its first packet, which is still in the CPU's cache.
    channel->first = channel->count ? (channel->first + channel->reading) % INBOX_PACKETS : 0;
    // Yielding before the poll, instead of after the last one, lets a reply be handled at once.
    if (channel->dpdk->yield && channel->reading + channel->count == 0)
        let_others_run(channel->dpdk);
    if (channel->count < TRANSPORT_BURST) poll_port(channel->dpdk, now_ns);
    channel->reading = channel->count < TRANSPORT_BURST ? channel->count : TRANSPORT_BURST;
    for (uint32_t i = 0; i < channel->reading; i++) {
        const struct packet *packet = &channel->inbox[(channel->first + i) % INBOX_PACKETS];
        datagrams[i] = (struct engine_datagram){
            .endpoint = packet->endpoint, .length = packet->length, .bytes = packet->data};
    }
    return channel->reading;
}

// ---------------------------------------------------------------- opening and closing

static bool channel_unshare(struct transport *transport) {
    transport->problem = FORKED;
    return false;
}

static void channel_close(struct transport *transport) {
    struct dpdk_channel *channel = (struct dpdk_channel *)transport;
    channel->dpdk->channels[channel->port_offset] = NULL;
    conclave_dpdk_stop(channel->dpdk); // only the last user stops it
    free(channel);
}

static const struct transport_ops channel_ops = {
    .send = channel_send,
    .flush = channel_flush,
    .receive = channel_receive,
    .unshare = channel_unshare,
    .close = channel_close,
};

// The UDP ports take turns, so that late replies to a closed handle seldom reach a new one.
static bool find_free_port(conclave_dpdk_t *dpdk, uint16_t *offset) {
    for (uint32_t i = 0; i < dpdk->channel_count; i++) {
        *offset = (uint16_t)dpdk->next_channel;
        dpdk->next_channel = (dpdk->next_channel + 1) % dpdk->channel_count;
        if (!dpdk->channels[*offset]) return true;
    }
    return false;
}

enum conclave_status channel_open(void *context, struct transport **transport,
                                  char error[CONCLAVE_ERROR_BYTES]) {
    conclave_dpdk_t *dpdk = context;
    uint16_t offset;
    if (dpdk->process != getpid()) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, FORKED);
        return CONCLAVE_BAD_REQUEST;
    }
    if (!find_free_port(dpdk, &offset)) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                       "All %u handles of this DPDK port are open: raise its limit of handles.",
                       dpdk->channel_count);
        return CONCLAVE_LIMIT;
    }
    struct dpdk_channel *channel = malloc(sizeof *channel + INBOX_PACKETS * sizeof *channel->inbox);
    if (!channel) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Not enough memory for a handle.");
        return CONCLAVE_SYSTEM;
    }
    *channel = (struct dpdk_channel){
        .transport = {.ops = &channel_ops, .fd = -1}, .dpdk = dpdk, .port_offset = offset};
    dpdk->channels[offset] = channel;
    dpdk->users++;
    *transport = &channel->transport;
    return CONCLAVE_OK;
}
