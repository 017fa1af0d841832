// Tickets and what is built on them. The first byte chooses a genuine datagram, and the rest is XORed onto
// it, so that inputs get past the first checks. Only an unchanged one may be accepted, no reply may be longer,
// and the channel must work afterwards.
#include <string.h>

#include "fuzz.h"
#include "parties.h"

#define ADDRESS 0x200u
#define NOW_NS  1000000000ull

enum { OPEN, ACCEPT, INWARD, OUTWARD, KINDS };

static bool to_node(struct acceptor *node, struct datagram *in) {
    uint64_t opens = node->counters[ACCEPTOR_COUNT_OPENS];
    switch ((int)sealed_kind_of(in->bytes, in->length)) {
    case SEALED_OPEN:
        (void)acceptor_on_open(node, NOW_NS, ADDRESS, (const void *)in->bytes);
        return node->counters[ACCEPTOR_COUNT_OPENS] > opens;
    case SEALED_INWARD:
    case SEALED_CLOSE:
        return acceptor_on_frame(node, NOW_NS, ADDRESS, in->bytes, in->length) != NULL;
    case SEALED_KNOCK:
        acceptor_on_knock(node, NOW_NS, ADDRESS, (const void *)in->bytes);
        return false;
    case SEALED_TLS_ASK:
        return acceptor_admits_handshake(node, NOW_NS, ADDRESS, (const void *)in->bytes);
    default:
        return false;
    }
}

static bool to_client(struct dialer *client, uint64_t from, struct datagram *in) {
    uint64_t channels = client->counters[DIALER_COUNT_CHANNELS];
    return dialer_receive(client, NOW_NS, from, in->bytes, in->length) ||
           client->counters[DIALER_COUNT_CHANNELS] > channels;
}

// The OPEN and its ACCEPT belong to a second link.
static void make_genuine(struct acceptor *node, struct dialer *client,
                         struct datagram genuine[KINDS]) {
    struct datagram first = parties_connect(node, client, ADDRESS, NOW_NS);
    uint64_t channel = acceptor_on_frame(node, NOW_NS, ADDRESS, first.bytes, first.length)->id;
    genuine[INWARD] = genuine[OUTWARD] = first = parties_frame(2);
    (void)dialer_seal(client, NOW_NS, PARTIES_ANY_NODE, first.bytes, first.length,
                      genuine[INWARD].bytes);
    (void)acceptor_seal(node, channel, genuine[OUTWARD].bytes, first.length);
    (void)dialer_seal(client, NOW_NS, (struct dialer_peer){PARTIES_NODE + 1}, first.bytes,
                      first.length, first.bytes);
    genuine[OPEN] = parties_sent;
    MUST(to_node(node, &genuine[OPEN]));
    genuine[ACCEPT] = parties_sent;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0 || size > WIRE_FRAME_MAX) return 0;
    struct acceptor *node = parties_node(&parties_secrets, PARTIES_CLUSTER, 1);
    struct dialer *client = parties_client(node, "alice", 86400, 1);
    struct datagram genuine[KINDS];
    make_genuine(node, client, genuine);
    uint32_t kind = data[0] % KINDS;
    struct datagram in = genuine[kind];
    memset(in.bytes + in.length, 0, sizeof in.bytes - in.length);
    for (size_t i = 1; i < size; i++) in.bytes[i - 1] ^= data[i];
    if (data[0] & 0x80) in.length = (uint32_t)size - 1;
    bool same =
        in.length == genuine[kind].length && memcmp(in.bytes, genuine[kind].bytes, in.length) == 0;
    parties_sent.length = 0;
    if (kind == OPEN || kind == INWARD) {
        MUST(to_node(node, &in) == same);
        MUST(parties_sent.length <= in.length);
    } else {
        MUST(to_client(client, PARTIES_NODE + (kind == ACCEPT), &in) == same);
    }
    MUST(to_node(node, &genuine[INWARD]) == !(same && kind == INWARD));
    MUST(to_client(client, PARTIES_NODE, &genuine[OUTWARD]) == !(same && kind == OUTWARD));
    free(client);
    free(node);
    return 0;
}
