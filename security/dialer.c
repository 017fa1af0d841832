// The side that opens encrypted channels to nodes. It has one *link* for each peer, and opens the
// link's channel with a *ticket*, the result of an earlier TLS handshake. See dialer.h.
#include "dialer.h"

#include <stdatomic.h>
#include <string.h>

#include "base.h"
#include "operations.h"
#include "wire.h"

// The least time between two OPENs for one address. It grows only if frames go out unsealed meanwhile:
// that node may stay open for days.
#define DIALER_PAUSE_NS (2 * MS_NS)
#define PAUSE_NS_MAX    SECOND_NS
#define HELD_NS         SECOND_NS // an older frame is of no use any more
#define DIALER_IDLE_NS  (10 * MS_NS)
// Unsealed frames may still be on their way for this long after a channel was opened.
#define SETTLE_NS SECOND_NS
// A refusal of an unsealed frame can be forged, and the cluster may be opened again. So it counts only this long.
#define SEALED_ONLY_NS SECOND_NS

const char *dialer_counter_name(uint32_t counter) {
    static const char *const names[DIALER_COUNTERS] = {DIALER_COUNTER_ROWS(COUNTER_NAME)};
    return names[counter];
}

static void count(struct dialer *dialer, enum dialer_counter counter) {
    atomic_fetch_add_explicit(&dialer->counters[counter], 1, memory_order_relaxed);
}

// ---------------------------------------------------------------- links

static inline struct dialer_link *find_link(struct dialer *dialer, struct dialer_peer peer) {
    for (uint32_t i = 0; i < dialer->link_count; i++)
        if (dialer->peers[i].address == peer.address && dialer->peers[i].node == peer.node)
            return &dialer->links[i];
    return NULL;
}

static struct dialer_peer peer_of(const struct dialer *dialer, const struct dialer_link *link) {
    return dialer->peers[link - dialer->links];
}

static struct dialer_link *add_link(struct dialer *dialer, struct dialer_peer peer) {
    uint32_t at = dialer->link_count < DIALER_LINKS ? dialer->link_count++ : 0;
    for (uint32_t i = 0; i < dialer->link_count; i++)
        if (dialer->links[i].used_ns < dialer->links[at].used_ns) at = i;
    dialer->peers[at] = peer;
    return memset(&dialer->links[at], 0, offsetof(struct dialer_link, channels));
}

// Gives up the newest channel for sending, so that a new one is opened. It can still receive.
static void stop_sending(struct dialer_link *link) {
    if (link->id[link->newest] == 0) return;
    link->newest ^= 1;
    link->id[link->newest] = 0;
}

static const struct held_ticket *ticket_of(const struct dialer *dialer,
                                           const struct dialer_link *link) {
    return link->has_ticket ? &link->held_ticket : dialer->has_ticket ? &dialer->held_ticket : NULL;
}

// A repeated OPEN is the same one, so a late answer counts too.
static void send_open(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns) {
    struct sealed_open *open = &link->open;
    const struct held_ticket *held_ticket = ticket_of(dialer, link);
    if ((held_ticket == NULL && dialer->want_ticket == NULL) || now_ns < link->next_open_ns) return;
    link->pause_ns =
        dialer->accepts_open && link->pause_ns != 0 ? 2 * link->pause_ns : DIALER_PAUSE_NS;
    if (link->pause_ns > PAUSE_NS_MAX) link->pause_ns = PAUSE_NS_MAX;
    link->next_open_ns = now_ns + link->pause_ns;
    if (held_ticket == NULL) {
        dialer->want_ticket(dialer->context, peer_of(dialer, link));
        return;
    }
    if (open->head.id == 0) {
        *open = (struct sealed_open){sealed_head(SEALED_OPEN, 0), dialer->incarnation,
                                     .ticket = held_ticket->ticket};
        cipher_draw(&dialer->random, &open->head.id, sizeof open->head.id);
        open->head.id |= 1;
        cipher_draw(&dialer->random, open->nonce, sizeof open->nonce);
        channel_prove_open(held_ticket->secret, open, open->proof);
    }
    count(dialer, DIALER_COUNT_OPENS);
    dialer->send(dialer->context, peer_of(dialer, link).address, open, sizeof *open);
}

static void use_new_ticket(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns) {
    link->doubted = true; // it ends with the old ticket
    link->open.head.id = link->next_open_ns = link->pause_ns = 0;
    if (link->held_count > 0) send_open(dialer, link, now_ns);
}

void dialer_set_ticket(struct dialer *dialer, uint64_t now_ns,
                       const struct held_ticket *held_ticket) {
    dialer->held_ticket = *held_ticket;
    dialer->has_ticket = true;
    dialer->refused = false;
    for (uint32_t i = 0; i < dialer->link_count; i++)
        use_new_ticket(dialer, &dialer->links[i], now_ns);
}

void dialer_set_link_ticket(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer,
                            const struct held_ticket *held_ticket) {
    struct dialer_link *link = find_link(dialer, peer);
    if (link == NULL) return;
    link->held_ticket = *held_ticket;
    link->has_ticket = true;
    use_new_ticket(dialer, link, now_ns);
}

uint16_t dialer_node_at(const struct dialer *dialer, uint64_t address) {
    for (uint32_t i = 0; i < dialer->link_count; i++)
        if (dialer->peers[i].address == address) return dialer->peers[i].node;
    return 0;
}

// ---------------------------------------------------------------- sending

// If too many frames wait, the oldest is dropped.
static void hold_until_channel_opens(struct dialer *dialer, struct dialer_link *link,
                                     uint64_t now_ns, const void *frame, uint32_t length) {
    if (link->held_count >= DIALER_HELD) count(dialer, DIALER_COUNT_DROP_WAITING);
    uint32_t at = link->held_count++ % DIALER_HELD;
    link->held[at].since_ns = now_ns;
    memcpy(link->held[at].frame, frame, length);
}

// The node may have restarted during a pause. The first frame after it is then sent again: some requests are
// otherwise repeated only after seconds. The same goes for an unsealed frame that the node refuses.
//
// A client must know of each copy of its requests: a node can deny one and execute another, because
// no session records the denial of an identity. So a node keeps no copy of a frame that it relays.
static void keep_copy(struct dialer_link *link, uint64_t now_ns, const void *frame,
                      uint32_t length) {
    const struct wire_frame *head = frame;
    link->has_copy = head->source == 0 || !(head->flags & WIRE_FRAME_RELAY);
    link->copy_channel = link->id[link->newest];
    link->held[0].since_ns = now_ns;
    memcpy(link->held[0].frame, frame, length);
}

// False: the channel leads to another cluster or group. A sealed frame names neither, so the node
// could not refuse it. If only the OPEN went astray, the next channel is the right one.
static inline bool seal_for(struct dialer *dialer, struct dialer_link *link, const void *frame,
                            uint32_t length, void *sealed) {
    const struct wire_frame *plain = frame;
    struct channel *channel = &link->channels[link->newest];
    if (plain->cluster != 0 &&
        (plain->cluster != channel->cluster || plain->group != channel->group)) {
        count(dialer, DIALER_COUNT_DROP_FOREIGN);
        link->doubted = true;
        return false;
    }
    channel_seal(channel, dialer->cipher, SEALED_INWARD, frame, length, sealed);
    return true;
}

static inline bool is_past_key_limit(const struct dialer_link *link, uint64_t now_ns,
                                     uint32_t limit_factor) {
    const struct channel *channel = &link->channels[link->newest];
    return now_ns - link->opened_ns >= limit_factor * CHANNEL_NS ||
           (channel->sent | channel->highest) >= limit_factor * CHANNEL_FRAMES;
}

static bool may_send_unsealed(const struct dialer *dialer, const struct dialer_link *link,
                              uint64_t now_ns) {
    return dialer->accepts_open && (now_ns >= dialer->sealed_until_ns ||
                                    ticket_of(dialer, link) == NULL || dialer->refused);
}

// A client's copied frame got a RESET, and nothing has arrived on its channel since. Another attempt
// would be lost there, and the client would turn to the next node just as this one accepts its OPEN.
static bool awaits_new_channel(const struct dialer *dialer, const struct dialer_link *link) {
    return dialer->incarnation == 0 && link->held_count > 0 && link->has_copy &&
           link->id[link->newest] != 0;
}

enum dialer_way dialer_seal(struct dialer *dialer, uint64_t now_ns, struct dialer_peer to,
                            const void *frame, uint32_t length, void *sealed) {
    struct dialer_link *link = find_link(dialer, to);
    if (link == NULL) link = add_link(dialer, to);
    bool was_idle = now_ns - link->used_ns >= DIALER_IDLE_NS;
    link->used_ns = now_ns;
    if (link->id[link->newest] == 0 || link->doubted || is_past_key_limit(link, now_ns, 1)) {
        if (link->id[link->newest] != 0 && is_past_key_limit(link, now_ns, 2)) stop_sending(link);
        send_open(dialer, link, now_ns);
    }
    if (was_idle && awaits_new_channel(dialer, link)) {
        hold_until_channel_opens(dialer, link, now_ns, frame, length);
        return DIALER_TAKEN;
    }
    if (was_idle && link->held_count == 0) keep_copy(link, now_ns, frame, length);
    if (link->id[link->newest] != 0)
        return seal_for(dialer, link, frame, length, sealed) ? DIALER_SEALED : DIALER_TAKEN;
    if (may_send_unsealed(dialer, link, now_ns)) return DIALER_PLAIN;
    hold_until_channel_opens(dialer, link, now_ns, frame, length);
    return DIALER_TAKEN;
}

static void send_held(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns) {
    uint32_t end = link->held_count;
    link->held_count = 0;
    link->has_copy &= end == 0; // its RESET or refusal may come after the ACCEPT
    for (uint32_t i = end > DIALER_HELD ? end - DIALER_HELD : 0; i < end; i++) {
        void *frame = link->held[i % DIALER_HELD].frame;
        uint32_t length = ((const struct wire_frame *)frame)->length;
        if (now_ns > link->held[i % DIALER_HELD].since_ns + HELD_NS)
            count(dialer, DIALER_COUNT_DROP_WAITING);
        else if (seal_for(dialer, link, frame, length, frame))
            dialer->send(dialer->context, peer_of(dialer, link).address, frame, length);
    }
}

// ---------------------------------------------------------------- receiving

static void dialer_on_accept(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns,
                             const struct sealed_accept *accept) {
    const struct held_ticket *held_ticket = ticket_of(dialer, link);
    uint8_t proof[16];
    channel_prove_accept(held_ticket->secret, &link->open, accept, proof);
    if (!cipher_equal(proof, accept->proof) ||
        (held_ticket->cluster != 0 && accept->cluster != held_ticket->cluster)) {
        count(dialer, DIALER_COUNT_DROP_FORGED);
        return;
    }
    uint16_t meant = peer_of(dialer, link).node;
    if (meant != 0 && accept->node != meant) {
        count(dialer, DIALER_COUNT_OTHER_NODE);
        return;
    }
    stop_sending(link);
    channel_begin(&link->channels[link->newest], dialer->cipher, held_ticket->secret, &link->open,
                  accept, true, accept->node);
    link->id[link->newest] = link->open.head.id;
    link->open.head.id = link->pause_ns = 0;
    link->doubted = false;
    link->opened_ns = now_ns;
    link->incarnation = accept->incarnation;
    count(dialer, DIALER_COUNT_CHANNELS);
    send_held(dialer, link, now_ns);
}

// Decrypts a frame in place. It may be the final answer to the copied one, so the copy is dropped,
// unless that went out unsealed: such a frame is not answered on a channel.
static bool dialer_on_frame(struct dialer *dialer, struct dialer_link *link, void *data,
                            uint32_t length) {
    struct channel *channel = &link->channels[((struct sealed_head *)data)->id == link->id[1]];
    enum channel_verdict verdict = channel_unseal(channel, dialer->cipher, data, length);
    if (verdict != CHANNEL_OPENED) {
        count(dialer,
              verdict == CHANNEL_FORGED ? DIALER_COUNT_DROP_FORGED : DIALER_COUNT_DROP_REPLAYED);
        return false;
    }
    if (link->has_copy && link->copy_channel != 0) link->has_copy = false;
    return true;
}

static bool is_only_for_leader(const void *frame) {
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(frame, &offset)) != NULL;) {
        const struct wire_request *request = (const struct wire_request *)head;
        if (head->type != WIRE_REQUEST || wire_op_is_for_any_node(request->op)) return false;
    }
    return true;
}

// The node does not know the channel, or wants it replaced: opens a new one. But after a pause, a
// client does not open a channel only to hear that another node leads.
static void on_reset(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns,
                     const struct sealed_reset *reset) {
    bool first = !link->doubted, resends = link->held_count == 0 && link->has_copy;
    count(dialer, first || resends ? DIALER_COUNT_RESETS : DIALER_COUNT_DROP_REPLAYED);
    link->doubted = true;
    dialer->leader = 0;
    if (first && resends && dialer->follows_leader && reset->leader != 0 &&
        link->held[0].since_ns == link->used_ns && is_only_for_leader(link->held[0].frame)) {
        dialer->leader = reset->leader;
        link->has_copy = false;
        stop_sending(link);
        return;
    }
    if (resends) link->held_count = 1;
    send_open(dialer, link, now_ns);
}

// The copied frame has followed an OPEN, so its channel was replaced before this RESET came.
static bool is_late_reset(const struct dialer_link *link, const struct sealed_head *reset) {
    uint32_t older = link->newest ^ 1;
    return link->has_copy && link->held_count == 0 && link->copy_channel != 0 &&
           link->copy_channel == link->id[older] && reset->id == link->channels[older].peer_id;
}

static void on_late_reset(struct dialer *dialer, struct dialer_link *link, uint64_t now_ns) {
    count(dialer, DIALER_COUNT_RESETS);
    dialer->leader = 0;
    link->held_count = 1;
    send_held(dialer, link, now_ns);
}

static inline bool is_expected(const struct dialer_link *link, const struct sealed_head *head) {
    switch (head->kind) {
    case SEALED_OUTWARD:
        return head->id == link->id[0] || head->id == link->id[1];
    case SEALED_ACCEPT:
    case SEALED_REFUSE:
        return head->id == link->open.head.id;
    case SEALED_RESET:
        return link->id[link->newest] != 0 &&
               (head->id == link->channels[link->newest].peer_id || is_late_reset(link, head));
    default:
        return false;
    }
}

// An address has several links while a node that it had before is still a member.
static inline struct dialer_link *find_link_for_datagram(struct dialer *dialer, uint64_t from,
                                                         const void *data, uint32_t length) {
    const struct sealed_head *head = data;
    if (sealed_kind_of(data, length) == 0 || head->id == 0) return NULL;
    for (uint32_t i = 0; i < dialer->link_count; i++)
        if (dialer->peers[i].address == from && is_expected(&dialer->links[i], head))
            return &dialer->links[i];
    return NULL;
}

bool dialer_receive(struct dialer *dialer, uint64_t now_ns, uint64_t from, void *data,
                    uint32_t length) {
    const struct sealed_head *head = data;
    struct dialer_link *link = find_link_for_datagram(dialer, from, data, length);
    if (link == NULL) {
        count(dialer, DIALER_COUNT_DROP_UNKNOWN);
    } else if (head->kind == SEALED_OUTWARD) {
        return dialer_on_frame(dialer, link, data, length);
    } else if (head->kind == SEALED_ACCEPT) {
        dialer_on_accept(dialer, link, now_ns, data);
    } else if (head->kind == SEALED_RESET && is_late_reset(link, head)) {
        on_late_reset(dialer, link, now_ns);
    } else if (head->kind == SEALED_RESET) {
        on_reset(dialer, link, now_ns, data);
    } else {
        count(dialer, DIALER_COUNT_REFUSALS);
        dialer->refused = true;
        link->has_copy &= link->held_count == 0; // no new channel is near, so try the old one again
        if (dialer->want_ticket != NULL)
            dialer->want_ticket(dialer->context, peer_of(dialer, link));
    }
    return false;
}

void dialer_note_node(struct dialer *dialer, struct dialer_peer peer, uint64_t incarnation) {
    struct dialer_link *link = find_link(dialer, peer);
    if (link == NULL || link->incarnation == incarnation) return;
    stop_sending(link);
    link->next_open_ns = link->pause_ns = 0;
}

void dialer_note_sealed_only(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer) {
    struct dialer_link *link = find_link(dialer, peer);
    if (link == NULL) return;
    dialer->sealed_until_ns = now_ns + SEALED_ONLY_NS;
    link->next_open_ns = link->pause_ns = 0;
    if (!link->has_copy || link->copy_channel != 0 || link->held_count > 0) return;
    link->held_count = 1;
    if (link->id[link->newest] != 0)
        send_held(dialer, link, now_ns);
    else
        send_open(dialer, link, now_ns);
}

void dialer_note_plain(struct dialer *dialer, uint64_t now_ns, struct dialer_peer peer) {
    struct dialer_link *link = find_link(dialer, peer);
    if (link != NULL && now_ns - link->opened_ns > SETTLE_NS) stop_sending(link);
}

// ---------------------------------------------------------------- the end

void dialer_close_channels(struct dialer *dialer) {
    for (struct dialer_link *link = dialer->links; link < dialer->links + dialer->link_count;
         link++) {
        struct wire_frame frame = {0};
        if (link->id[link->newest] == 0) continue;
        channel_seal(&link->channels[link->newest], dialer->cipher, SEALED_CLOSE, &frame,
                     sizeof frame, &frame);
        dialer->send(dialer->context, peer_of(dialer, link).address, &frame, sizeof frame);
    }
}

void dialer_drop_frames(struct dialer *dialer) {
    for (uint32_t i = 0; i < dialer->link_count; i++) {
        dialer->links[i].held_count = 0;
        dialer->links[i].has_copy = false;
    }
}

void dialer_forget_links(struct dialer *dialer) {
    for (uint32_t i = 0; i < dialer->link_count; i++)
        explicit_bzero(&dialer->links[i], offsetof(struct dialer_link, held));
    dialer->link_count = 0;
}
