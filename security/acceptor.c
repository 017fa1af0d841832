// A node's side of the encrypted channels that others open with a session ticket. See acceptor.h.
#include "acceptor.h"

#include <stdatomic.h>
#include <string.h>

#include "base.h"

#define COOKIE_NS     (15 * SECOND_NS) // a cookie is valid for one to two of these
#define NODE_CHANNELS 16u              // of one node: it may know this one by several addresses
#define ACCOUNT_TRIES 32u              // places in the table at which an account may be
#define SWEPT_AT_ONCE 4u
#define REVIEW_NS     SECOND_NS
#define RENEWAL_NS    (4 * SECOND_NS) // between two requests to replace a ticket

const char *acceptor_counter_name(uint32_t counter) {
    static const char *const names[ACCEPTOR_COUNTERS] = {ACCEPTOR_COUNTER_ROWS(COUNTER_NAME)};
    return names[counter];
}

static void count(struct acceptor *acceptor, enum acceptor_counter counter) {
    atomic_fetch_add_explicit(&acceptor->counters[counter], 1, memory_order_relaxed);
}

static uint64_t wall_clock_s(const struct acceptor *acceptor) {
    return atomic_load_explicit(&acceptor->wall_s, memory_order_relaxed);
}

// ---------------------------------------------------------------- memory

static uint32_t accounts_for(uint32_t channels) {
    uint32_t accounts = 64;
    while (accounts < channels && accounts < 4 * WIRE_PRINCIPALS_MAX) accounts *= 2;
    return accounts;
}

size_t acceptor_bytes(uint32_t channels) {
    return ((size_t)channels + 1) * sizeof(struct accepted) +
           accounts_for(channels) * sizeof(struct account);
}

void acceptor_begin(struct acceptor *acceptor, void *memory,
                    const struct acceptor_options *options) {
    assert(options->channels >= 16 && options->channels >> ACCEPTOR_SLOT_BITS == 0);
    *acceptor = (struct acceptor){.options = *options, .slots = memory};
    explicit_bzero(acceptor->options.seed, sizeof options->seed);
    memcpy(acceptor->random.seed, options->seed, sizeof options->seed);
    acceptor->accounts = (struct account *)(acceptor->slots + options->channels + 1);
    acceptor->account_mask = accounts_for(options->channels) - 1;
    cipher_draw(&acceptor->random, acceptor->local_secret, sizeof acceptor->local_secret);
}

// An account keeps its distance from the place that its name gives it, so no two meet.
static struct account *move_account(const struct acceptor *acceptor, const struct account *old,
                                    struct account *accounts, uint32_t mask) {
    uint64_t distance = ((uint64_t)(old - acceptor->accounts) - old->name) & acceptor->account_mask;
    struct account *account = &accounts[(old->name + distance) & mask];
    *account = (struct account){old->name, old->count, old->first, old->last, old->per_second};
    memcpy(account->busy_until_ns, old->busy_until_ns, sizeof old->busy_until_ns);
    return account;
}

void acceptor_move(struct acceptor *acceptor, void *memory, uint32_t channels) {
    assert(channels >= acceptor->options.channels && channels >> ACCEPTOR_SLOT_BITS == 0);
    struct accepted *slots = memory;
    struct account *accounts = (struct account *)(slots + channels + 1);
    uint32_t mask = accounts_for(channels) - 1;
    for (uint32_t slot = 1; slot <= acceptor->high; slot++) {
        struct accepted *old = &acceptor->slots[slot];
        slots[slot] = *old;
        explicit_bzero(&old->channel, sizeof old->channel);
    }
    for (const struct account *old = acceptor->accounts;
         old <= acceptor->accounts + acceptor->account_mask; old++) {
        struct account *account = move_account(acceptor, old, accounts, mask);
        for (uint32_t slot = account->first; slot != 0; slot = slots[slot].next)
            slots[slot].account = account;
    }
    acceptor->accounts = accounts;
    acceptor->account_mask = mask;
    __atomic_store_n(&acceptor->slots, slots, __ATOMIC_RELEASE);
    __atomic_store_n(&acceptor->options.channels, channels, __ATOMIC_RELEASE);
}

// ---------------------------------------------------------------- slots and accounts

static void add_to_account(struct acceptor *acceptor, struct accepted *one,
                           struct account *account) {
    uint32_t slot = (uint32_t)(one - acceptor->slots);
    one->account = account;
    one->prev = account->last;
    one->next = 0;
    *(account->last != 0 ? &acceptor->slots[account->last].next : &account->first) = slot;
    account->last = slot;
    account->count++;
    acceptor->definite += account != &acceptor->tentative;
}

static void remove_from_account(struct acceptor *acceptor, const struct accepted *one) {
    struct account *account = one->account;
    *(one->prev != 0 ? &acceptor->slots[one->prev].next : &account->first) = one->next;
    *(one->next != 0 ? &acceptor->slots[one->next].prev : &account->last) = one->prev;
    account->count--;
    acceptor->definite -= account != &acceptor->tentative;
}

static void end_channel(struct acceptor *acceptor, struct accepted *one) {
    remove_from_account(acceptor, one);
    atomic_store(&one->id, 0);
    explicit_bzero(&one->channel, sizeof one->channel);
    one->next = acceptor->free;
    acceptor->free = (uint32_t)(one - acceptor->slots);
}

// If the other side still needs the channel, it gets a RESET and opens another one.
static void evict(struct acceptor *acceptor, uint32_t slot) {
    count(acceptor, ACCEPTOR_COUNT_EVICTED);
    end_channel(acceptor, &acceptor->slots[slot]);
}

static struct accepted *advance_hand(struct acceptor *acceptor) { // visits the slots round robin
    acceptor->hand = acceptor->hand % acceptor->high + 1;
    return &acceptor->slots[acceptor->hand];
}

static struct accepted *allocate_slot(struct acceptor *acceptor, uint64_t now_ns) {
    for (uint32_t i = 0; i < SWEPT_AT_ONCE && acceptor->high > 0; i++) {
        struct accepted *one = advance_hand(acceptor);
        if (one->id != 0 && now_ns >= one->expires_ns) end_channel(acceptor, one);
    }
    if (acceptor->tentative.count >= acceptor->options.channels / 4)
        evict(acceptor, acceptor->tentative.first);
    if (acceptor->free == 0) return &acceptor->slots[++acceptor->high];
    struct accepted *one = &acceptor->slots[acceptor->free];
    acceptor->free = one->next;
    return one;
}

// An account without channels stays until its place is needed, so closing them all resets no limit.
static struct account *find_account(struct acceptor *acceptor, const struct accepted *one) {
    struct account *unused = NULL;
    uint64_t name;
    if (one->channel.source != 0)
        cipher_derive(acceptor->local_secret, "node", &one->channel.source,
                      sizeof one->channel.source, &name, sizeof name);
    else
        cipher_derive(acceptor->local_secret, "client", one->identity.name,
                      one->identity.name_length, &name, sizeof name);
    for (uint32_t i = 0; i < ACCOUNT_TRIES; i++) {
        struct account *account = &acceptor->accounts[(name + i) & acceptor->account_mask];
        if (account->name == name) return account;
        if (account->count == 0 && (unused == NULL || (account->name == 0 && unused->name != 0)))
            unused = account;
    }
    if (unused == NULL) return NULL;
    unused->name = name;
    memset(unused->busy_until_ns, 0, sizeof unused->busy_until_ns);
    atomic_store_explicit(&unused->per_second, 0, memory_order_relaxed);
    return unused;
}

// Moves a tentative channel to its owner's account, after its first frame. An identity never has
// more channels than are left for the others. Beyond that it loses its oldest.
static bool make_definite(struct acceptor *acceptor, struct accepted *one) {
    struct account *account = find_account(acceptor, one);
    if (account == NULL) return false;
    uint32_t left =
        acceptor->options.channels - acceptor->options.channels / 4 - acceptor->definite;
    if (account->count > 0 &&
        (left == 0 || account->count >= (one->channel.source != 0 ? NODE_CHANNELS : left))) {
        evict(acceptor, account->first);
    } else if (left == 0) {
        const struct accepted *other = advance_hand(acceptor);
        while (other->id == 0 || other->account == &acceptor->tentative)
            other = advance_hand(acceptor);
        evict(acceptor, acceptor->hand);
    }
    remove_from_account(acceptor, one);
    add_to_account(acceptor, one, account);
    count(acceptor, ACCEPTOR_COUNT_CHANNELS);
    return true;
}

// ---------------------------------------------------------------- opening

// When the channel expires. Never for other nodes: they keep idle channels for the next election.
static uint64_t end_of(const struct ticket *ticket, uint64_t now_ns, uint64_t wall_s) {
    uint64_t left_s = ticket->expires_s - min_u64(wall_s, ticket->expires_s);
    if (ticket->origin.node != 0) return UINT64_MAX;
    return now_ns + (left_s < 2 * CHANNEL_NS / SECOND_NS ? left_s * SECOND_NS : 2 * CHANNEL_NS);
}

static void accept_open(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                        const struct sealed_open *open, const struct ticket *ticket,
                        uint64_t hint_ns) {
    const struct acceptor_options *o = &acceptor->options;
    struct accepted *one = allocate_slot(acceptor, now_ns);
    struct sealed_accept accept = {sealed_head(SEALED_ACCEPT, open->head.id),
                                   .incarnation = o->incarnation, .cluster = o->cluster,
                                   .group = o->group, .node = o->node};
    uint64_t random[3];
    cipher_draw(&acceptor->random, random, sizeof random);
    memcpy(accept.nonce, random, sizeof accept.nonce);
    accept.channel = random[2] >> (64 - ACCEPTOR_ID_BITS + ACCEPTOR_SLOT_BITS)
                                      << ACCEPTOR_SLOT_BITS |
                     (uint64_t)(one - acceptor->slots);
    channel_prove_accept(ticket->secret, open, &accept, accept.proof);
    channel_begin(&one->channel, o->cipher, ticket->secret, open, &accept, false,
                  ticket->origin.node);
    one->origin = ticket->origin;
    one->review_ns = now_ns + REVIEW_NS;
    one->hint_ns = hint_ns;
    one->expires_ns = end_of(ticket, now_ns, wall_clock_s(acceptor));
    one->incarnation = open->incarnation;
    one->fingerprint = ticket->fingerprint;
    one->identity = ticket->identity;
    atomic_store(&one->address, from);
    atomic_store(&one->id, accept.channel);
    add_to_account(acceptor, one, &acceptor->tentative);
    count(acceptor, ACCEPTOR_COUNT_OPENS);
    o->send(o->context, from, &accept, sizeof accept);
}

static void send_refusal(struct acceptor *acceptor, enum acceptor_counter reason, uint64_t to,
                         const struct sealed_open *open) {
    struct sealed_head refusal = sealed_head(SEALED_REFUSE, open->head.id);
    count(acceptor, reason);
    acceptor->options.send(acceptor->options.context, to, &refusal, sizeof refusal);
}

// No key opens the ticket. While keys are still expected after a start, a client gets no refusal:
// that would send all clients into handshakes. Returns what acceptor_on_open() does.
static bool on_unknown_ticket(struct acceptor *acceptor, uint64_t from,
                              const struct sealed_open *open) {
    if (open->ticket.key < TICKET_NODE_KEY_IDS) {
        send_refusal(acceptor, ACCEPTOR_COUNT_RENEWALS_ASKED, from, open);
    } else if (acceptor->keys.incomplete && open->incarnation == 0) {
        count(acceptor, ACCEPTOR_COUNT_DROP_EARLY);
    } else {
        send_refusal(acceptor, ACCEPTOR_COUNT_BAD_TICKET, from, open);
        return false;
    }
    return true;
}

static bool on_ticket(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                      const struct sealed_open *open, const struct ticket *ticket) {
    uint64_t wall_s = wall_clock_s(acceptor);
    enum ticket_standing standing = ticket_evaluate(&acceptor->keys, ticket->origin, wall_s);
    uint8_t proof[16];
    if (standing == TICKET_VOID || ticket->expires_s <= wall_s) {
        if (ticket->expires_s <= wall_s && ticket->origin.node == 0)
            acceptor->expired = ticket->identity;
        send_refusal(acceptor, ACCEPTOR_COUNT_EXPIRED_TICKET, from, open);
        return false;
    }
    channel_prove_open(ticket->secret, open, proof);
    if (!cipher_equal(proof, open->proof)) {
        count(acceptor, ACCEPTOR_COUNT_DROP_FORGED);
        return true;
    }
    // A dialer heeds a refusal only until it has the ACCEPT.
    if (standing == TICKET_ENDING)
        send_refusal(acceptor, ACCEPTOR_COUNT_RENEWALS_ASKED, from, open);
    accept_open(acceptor, now_ns, from, open, ticket,
                standing == TICKET_ENDING ? now_ns + RENEWAL_NS : 0);
    return true;
}

bool acceptor_on_open(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                      const struct sealed_open *open) {
    struct ticket ticket;
    acceptor->expired.name_length = 0;
    bool is_harmless =
        ticket_open(&acceptor->keys, acceptor->options.cipher, &open->ticket, &ticket)
            ? on_ticket(acceptor, now_ns, from, open, &ticket)
            : on_unknown_ticket(acceptor, from, open);
    explicit_bzero(&ticket, sizeof ticket);
    return is_harmless;
}

// ---------------------------------------------------------------- frames

static inline struct accepted *find_channel(const struct acceptor *acceptor, uint64_t id) {
    uint32_t slot = (uint32_t)id & ((1u << ACCEPTOR_SLOT_BITS) - 1);
    bool exists = slot != 0 && slot <= acceptor->options.channels && acceptor->slots[slot].id == id;
    return exists ? &acceptor->slots[slot] : NULL;
}

static void send_reset(struct acceptor *acceptor, uint64_t to, uint64_t channel, uint64_t leader) {
    struct sealed_reset reset = {sealed_head(SEALED_RESET, channel), leader};
    acceptor->options.send(acceptor->options.context, to, &reset, sizeof reset);
}

// False: the channel has ended.
static bool recheck_ticket(struct acceptor *acceptor, uint64_t now_ns, struct accepted *one) {
    enum ticket_standing standing =
        ticket_evaluate(&acceptor->keys, one->origin, wall_clock_s(acceptor));
    bool renews =
        standing != TICKET_GOOD || (one->channel.sent | one->channel.highest) >= CHANNEL_FRAMES;
    one->review_ns = now_ns + REVIEW_NS;
    if (!renews || (standing != TICKET_VOID && now_ns < one->hint_ns)) return true;
    one->hint_ns = now_ns + RENEWAL_NS;
    count(acceptor,
          standing == TICKET_VOID ? ACCEPTOR_COUNT_CHANNELS_VOID : ACCEPTOR_COUNT_RENEWALS_ASKED);
    send_reset(acceptor, one->address, one->id, 0);
    if (standing == TICKET_VOID) end_channel(acceptor, one);
    return standing != TICKET_VOID;
}

struct accepted *acceptor_on_frame(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                                   void *data, uint32_t length) {
    const struct sealed_head head = *(const struct sealed_head *)data;
    struct accepted *one = find_channel(acceptor, head.id);
    if (one == NULL || one->address != from || now_ns >= one->expires_ns) {
        count(acceptor, ACCEPTOR_COUNT_DROP_UNKNOWN);
        if (head.kind != SEALED_CLOSE) send_reset(acceptor, from, head.id, acceptor->leader);
        return NULL;
    }
    if (now_ns >= one->review_ns && !recheck_ticket(acceptor, now_ns, one)) return NULL;
    enum channel_verdict verdict =
        channel_unseal(&one->channel, acceptor->options.cipher, data, length);
    if (verdict != CHANNEL_OPENED)
        count(acceptor, verdict == CHANNEL_FORGED ? ACCEPTOR_COUNT_DROP_FORGED
                                                  : ACCEPTOR_COUNT_DROP_REPLAYED);
    else if (head.kind == SEALED_CLOSE)
        end_channel(acceptor, one);
    else if (one->account != &acceptor->tentative || make_definite(acceptor, one))
        return one;
    else
        count(acceptor, ACCEPTOR_COUNT_DROP_CROWDED);
    return NULL;
}

uint64_t acceptor_seal(struct acceptor *acceptor, uint64_t channel, void *frame, uint32_t length) {
    struct accepted *one = find_channel(acceptor, channel);
    if (one == NULL) {
        count(acceptor, ACCEPTOR_COUNT_DROP_GONE);
        return 0;
    }
    channel_seal(&one->channel, acceptor->options.cipher, SEALED_OUTWARD, frame, length, frame);
    return one->address;
}

uint64_t acceptor_address_of(const struct acceptor *acceptor, uint64_t channel) {
    uint32_t slot = (uint32_t)channel & ((1u << ACCEPTOR_SLOT_BITS) - 1);
    // In this order, because of acceptor_move().
    if (slot == 0 || slot > __atomic_load_n(&acceptor->options.channels, __ATOMIC_ACQUIRE))
        return 0;
    const struct accepted *one = __atomic_load_n(&acceptor->slots, __ATOMIC_ACQUIRE) + slot;
    uint64_t address = one->id == channel ? one->address : 0;
    return one->id == channel ? address : 0; // the slot may have been reused meanwhile
}

// ---------------------------------------------------------------- cookies

static void make_cookie(const struct acceptor *acceptor, uint64_t period, uint64_t from,
                        uint64_t id, uint8_t cookie[16]) {
    const uint64_t facts[] = {period, from, id};
    cipher_derive(acceptor->local_secret, "cookie", facts, sizeof facts, cookie, 16);
}

void acceptor_on_knock(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                       const struct sealed_cookie *knock) {
    struct sealed_cookie answer = {sealed_head(SEALED_COOKIE, knock->head.id)};
    bool has_secret = acceptor->keys.list[0].use == TICKET_FOR_ALL; // such keys come first
    uint16_t facts = SEALED_BETWEEN_NODES | (has_secret ? 0 : SEALED_NO_PRE_SHARED);
    if (acceptor->keys.certified) answer.head.flags = knock->cookie[0] & facts;
    make_cookie(acceptor, now_ns / COOKIE_NS, from, knock->head.id, answer.cookie);
    count(acceptor, ACCEPTOR_COUNT_COOKIES);
    acceptor->options.send(acceptor->options.context, from, &answer, sizeof answer);
}

bool acceptor_admits_handshake(struct acceptor *acceptor, uint64_t now_ns, uint64_t from,
                               const struct sealed_tls *ask) {
    uint8_t cookie[16];
    for (uint64_t age = 0; age < 2; age++) {
        make_cookie(acceptor, now_ns / COOKIE_NS - age, from, ask->head.id, cookie);
        if (cipher_equal(cookie, ask->cookie)) return true;
    }
    count(acceptor, ACCEPTOR_COUNT_BAD_COOKIE);
    return false;
}
