// A simulated client's channels and tickets. It gets a ticket from the first node that it sends to, and from
// each node that refuses its ticket. Like a dialer it has no timers: the engine's next frame repeats a step.
#include <stdlib.h>
#include <string.h>

#include "dialer.h"
#include "sim_security.h"

#define KNOCK_NS (5 * SIM_MS) // at least, between two at one node

struct sim_dialer {
    struct sim_seal *seal;
    sealed_send_fn send;
    void *context;
    struct sim_credentials credentials;
    struct sim_key_file file;
    struct errand {
        uint64_t address, knock_ns;
        struct handshake_client handshake;
    } errands[SIM_MACHINES_MAX];
    uint64_t last_channel, skipped_s; // the second one of the wall clock, at the last frame
    struct dialer dialer;
};

static void send_datagram(void *context, uint64_t to, const void *bytes, uint32_t length) {
    const struct sim_dialer *own = context;
    own->send(own->context, to, bytes, length);
}

// The file is read for each step of a handshake.
static struct errand *errand_for(struct sim_dialer *own, uint64_t address) {
    struct errand *errand = own->errands;
    for (struct errand *one = own->errands; one < own->errands + SIM_MACHINES_MAX; one++)
        if (errand->address != address &&
            (one->address == address || one->knock_ns < errand->knock_ns))
            errand = one;
    if (errand->address != address)
        *errand = (struct errand){address, 0, {NULL, &own->dialer.random, send_datagram, own}};
    own->file = sim_key_file_now(own->seal, &own->credentials, 0);
    if (own->seal->keying != KEYING_CERTIFICATES) own->file.authority = 0;
    sim_handshake_use(&errand->handshake, &own->file, 0);
    return errand;
}

static void want_ticket(void *context, struct dialer_peer peer) {
    struct sim_dialer *own = context;
    struct errand *errand = errand_for(own, peer.address);
    uint64_t now_ns = own->seal->sim->now_ns;
    if (peer.address == 0 || now_ns < errand->knock_ns) return;
    errand->knock_ns = now_ns + KNOCK_NS;
    handshake_pursue(&errand->handshake, now_ns, peer.address);
}

static void on_handshake(struct sim_dialer *own, uint64_t from, const void *bytes) {
    uint64_t now_ns = own->seal->sim->now_ns;
    struct handshake_end end;
    bool expected = false;
    for (uint32_t i = 0; i < SIM_MACHINES_MAX; i++) expected |= own->errands[i].address == from;
    if (!expected || handshake_receive(&errand_for(own, from)->handshake, now_ns, from, bytes,
                                       &end) != HANDSHAKE_DONE)
        return;
    if (own->dialer.has_ticket)
        dialer_set_link_ticket(&own->dialer, now_ns, (struct dialer_peer){from}, &end.held_ticket);
    else
        dialer_set_ticket(&own->dialer, now_ns, &end.held_ticket);
}

struct sim_dialer *sim_dialer_create(struct sim_seal *seal,
                                     const struct sim_credentials *credentials, sealed_send_fn send,
                                     void *context) {
    struct sim_dialer *own = aligned_alloc(_Alignof(struct sim_dialer), sizeof *own);
    struct dialer *dialer = &own->dialer;
    memset(own, 0, offsetof(struct sim_dialer, dialer.links));
    for (uint32_t i = 0; i < DIALER_LINKS; i++) dialer->links[i].used_ns = 0;
    own->seal = seal;
    own->skipped_s = seal->skipped_s;
    own->send = send;
    own->context = context;
    own->credentials =
        credentials != NULL ? *credentials : (struct sim_credentials){seal->identity, UINT32_MAX};
    dialer->cipher = seal->cipher;
    dialer->send = send_datagram;
    dialer->want_ticket = want_ticket;
    dialer->context = own;
    cipher_draw(&seal->random, dialer->random.seed, sizeof dialer->random.seed);
    return own;
}

// The dialer's clock stays, because its other times are short.
static void age_channels(struct sim_dialer *own, uint64_t older_than_ns) {
    struct sim *sim = own->seal->sim;
    for (uint32_t i = 0; i < own->dialer.link_count; i++) {
        struct dialer_link *link = &own->dialer.links[i];
        uint64_t age_ns = sim->now_ns - link->opened_ns;
        if (link->id[link->newest] == 0 || age_ns < older_than_ns || age_ns >= CHANNEL_NS) continue;
        link->opened_ns -= CHANNEL_NS;
        sim->stats.delays[SIM_CHANNELS_AGED]++;
    }
}

void sim_dialer_pass_hour(struct sim_dialer *own) {
    age_channels(own, 0);
}

static void pass_time(struct sim_dialer *own) {
    const struct sim *sim = own->seal->sim;
    if (own->skipped_s != own->seal->skipped_s) sim_dialer_pass_hour(own);
    own->skipped_s = own->seal->skipped_s;
    if (sim_channels_age_fast(sim)) age_channels(own, (60 + sim->options.seed % 101) * SIM_MS);
}

void sim_dialer_send(struct sim_dialer *own, uint64_t to, const void *frame, uint32_t length) {
    _Alignas(8) uint8_t sealed[WIRE_FRAME_MAX];
    pass_time(own);
    if (dialer_seal(&own->dialer, own->seal->sim->now_ns, (struct dialer_peer){to}, frame, length,
                    sealed) == DIALER_SEALED)
        send_datagram(own, to, sealed, length);
}

bool sim_dialer_receive(struct sim_dialer *own, uint64_t from, void *bytes, uint32_t length) {
    enum sealed_kind kind = sealed_kind_of(bytes, length);
    uint64_t hash = sim_seal_hash(bytes, length);
    if (kind == SEALED_COOKIE || kind == SEALED_TLS_ANSWER) {
        on_handshake(own, from, bytes);
        return false;
    }
    uint64_t channel = kind != 0 ? ((const struct sealed_head *)bytes)->id : 0;
    if (!dialer_receive(&own->dialer, own->seal->sim->now_ns, from, bytes, length)) return false;
    sim_seal_opened(own->seal, hash);
    own->last_channel = channel;
    return true;
}

uint64_t sim_dialer_resets(const struct sim_dialer *own) {
    return own->dialer.counters[DIALER_COUNT_RESETS];
}

uint64_t sim_dialer_last_channel(const struct sim_dialer *own) {
    return own->last_channel;
}

// The node may have ended a channel that is doubted.
bool sim_dialer_has_channel(const struct sim_dialer *own, uint64_t id) {
    for (uint32_t i = 0; i < own->dialer.link_count; i++) {
        const struct dialer_link *link = &own->dialer.links[i];
        if (link->id[0] == id || link->id[1] == id) return !link->doubted;
    }
    return false;
}
