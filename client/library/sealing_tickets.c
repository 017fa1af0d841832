// Sealing with Raft. search.h finds a node for the handshake, and tickets.h has the tickets and
// channels. This file decides when a new ticket is needed: after half of its lifetime, when a node
// asks for one, and when the file has changed. See sealing_scheme.h.
//
// A handle without any ticket first asks the cache of its process (credentials_cache.h). It renews
// and replaces its tickets by itself.
#include <stdio.h>
#include <string.h>

#include "conclave_random.h"
#include "sealing_scheme.h"
#include "search.h"
#include "tickets.h"
#include "wire.h"

// The longest pause between searches that fail: while operations wait for a ticket, and otherwise.
#define SEALING_TICKETS_REST_NS SECOND_NS
#define IDLE_REST_NS            (30 * SECOND_NS)

// Between two looks into the cache, while another handle fetches the ticket.
#define CACHE_LOOK_NS MS_NS

#define NO_HANDSHAKE                                                                               \
    "No node has answered the handshake: check that the nodes run and that the endpoints are "     \
    "right. If the cluster is open, use it without credentials."
#define FOREIGN "An endpoint belongs to another cluster or group than the options name: check them."

struct ticket_sharing { // begins anew whenever the handle lacks a ticket
    enum { SHARING_NOT_BEGUN, SHARING_SEEKS, SHARING_OFF } state;
    struct cached_ticket_key key;
    uint64_t wait_until_ns; // until then, the handle waits for the handshake of another one
    uint64_t look_ns;       // the next look into the cache. 0: the handle does not wait
    bool is_cached;         // the handle's ticket is from the cache
    uint64_t channels;      // that nodes had accepted before that ticket
};

struct ticket_sealing {
    struct sealing shared;
    uint64_t refuser;                        // the node that the search is for. 0: it is for all
    uint64_t foreign;                        // dropped frames, when the last one arrived
    uint32_t group;                          // whose node has issued the last ticket
    bool replaced;                           // the file has changed since the last ticket
    bool renamed;                            // it is now another identity's
    struct identity identity;                // of the tickets
    char failure[SEARCH_FAILURE_BYTES + 80]; // of a file that was to replace revoked credentials
    struct ticket_sharing sharing;
    struct search search;
    struct tickets tickets;
};

// ---------------------------------------------------------------- getting tickets

static bool sealing_tickets_cannot_send(const void *context) {
    const struct ticket_sealing *sealing = context;
    return !tickets_exist(&sealing->tickets) && !sealing->tickets.dialer.accepts_open;
}

static void sealing_tickets_file_changed(void *context) {
    struct ticket_sealing *sealing = context;
    search_forget(&sealing->search);
    sealing->sharing.state = SHARING_NOT_BEGUN;
    sealing->replaced = true;
    sealing->renamed = false;
    sealing->failure[0] = 0;
}

static bool must_renew(const struct ticket_sealing *sealing) {
    return sealing->shared.now_ns >= tickets_renew_ns(&sealing->tickets) ||
           (sealing->replaced && engine_is_revoked(sealing->shared.engine));
}

// A failure can be forged, so it ends operations only while nothing else works.
static void on_given_up(struct ticket_sealing *sealing) {
    sealing->refuser = 0;
    if (sealing->sharing.state == SHARING_SEEKS) credentials_cache_give_up(&sealing->sharing.key);
    sealing->sharing.state = SHARING_OFF;
    if (sealing_look_at_file(&sealing->shared)) return;
    engine_set_renewing(sealing->shared.engine, false);
    if (sealing->replaced)
        (void)snprintf(sealing->failure, sizeof sealing->failure,
                       "The credentials in use were revoked, and the new file does not work. %s",
                       sealing->search.failure);
    sealing->shared.refused =
        sealing_tickets_cannot_send(sealing) && sealing->shared.now_ns >= sealing->shared.grace_ns;
}

static void seek_ticket(struct ticket_sealing *sealing, uint64_t node) {
    bool waits = !tickets_exist(&sealing->tickets) || sealing->refuser != 0;
    search_begin(&sealing->search, sealing->shared.now_ns, node,
                 waits ? SEALING_TICKETS_REST_NS : IDLE_REST_NS);
    if (search_tick(&sealing->search, sealing->shared.now_ns) == SEARCH_GIVES_UP)
        on_given_up(sealing);
}

static void drop_ended_tickets(struct ticket_sealing *sealing) {
    uint64_t end_ns = sealing->tickets.end_ns;
    if (!tickets_exist(&sealing->tickets) || sealing->shared.now_ns < end_ns) return;
    tickets_forget(&sealing->tickets);
    sealing->shared.ended_ns = sealing->shared.now_ns;
    sealing->shared.grace_ns = max_u64(sealing->shared.grace_ns, end_ns + GRACE_NS);
    if (sealing->search.handshake.id == 0) search_stop(&sealing->search); // it rests too long
}

// A handle learns its group from the first one. Nodes with certificates have other ticket keys in
// each group.
static void follow_group(struct ticket_sealing *sealing) {
    if (sealing->group == engine_group(sealing->shared.engine) || sealing->tickets.issuers[0] == 0)
        return;
    sealing->group = engine_group(sealing->shared.engine);
    sealing_leave(&sealing->shared, sealing->shared.now_ns);
    tickets_forget(&sealing->tickets);
}

// Sessions and leases belong to an identity, so the handle begins anew, as it does after fork().
static void change_identity(struct ticket_sealing *sealing) {
    uint64_t seed;
    sealing_leave(&sealing->shared, sealing->shared.now_ns);
    tickets_forget(&sealing->tickets);
    cipher_draw(sealing->search.handshake.random, &seed, sizeof seed);
    engine_forked(sealing->shared.engine, sealing->shared.now_ns, seed);
}

// A file with another name may be a mistake. It costs the leases, so it is used only when it must
// be.
static void sealing_tickets_take_ticket(struct ticket_sealing *sealing,
                                        const struct handshake_end *end) {
    struct tickets *tickets = &sealing->tickets;
    bool first = tickets->newest == 0, due = must_renew(sealing);
    bool renamed = !first && (end->identity.name_length != sealing->identity.name_length ||
                              memcmp(end->identity.name, sealing->identity.name,
                                     end->identity.name_length) != 0);
    sealing->renamed = renamed && !due && sealing->refuser == 0;
    if (sealing->renamed) return;
    if (renamed) change_identity(sealing);
    bool replaced = sealing->replaced || renamed;
    tickets->replacements += replaced && !first;
    if (sealing_tickets_cannot_send(sealing))
        engine_can_send_again(sealing->shared.engine, sealing->shared.now_ns);
    tickets_add(tickets, sealing->shared.now_ns, end, due || replaced ? 0 : sealing->refuser);
    if (replaced && !first)
        engine_credentials_replaced(sealing->shared.engine, sealing->shared.now_ns);
    engine_set_renewing(sealing->shared.engine, false);
    sealing->identity = end->identity;
    sealing->group = engine_group(sealing->shared.engine);
    sealing->refuser = sealing->shared.review_ns = 0;
    sealing->replaced = sealing->shared.refused = false;
    sealing->failure[0] = 0;
    sealing->sharing = (struct ticket_sharing){.key = sealing->sharing.key};
}

// ---------------------------------------------------------------- sharing tickets

// A gateway tests the credentials of each of its clients with a handshake, so these are not shared.
static void begin_sharing(struct ticket_sealing *sealing) {
    struct ticket_sharing *sharing = &sealing->sharing;
    uint64_t nodes[ENGINE_NODES_MAX];
    *sharing = (struct ticket_sharing){SHARING_OFF};
    if (sealing->search.handshake.user != NULL ||
        !credentials_digest_read(sealing->shared.path, &sharing->key.digest))
        return;
    for (uint32_t i = engine_nodes(sealing->shared.engine, nodes); i > 0; i--)
        sharing->key.endpoints += random_mix(nodes[i - 1]); // a sum, so their order does not matter
    sharing->state = SHARING_SEEKS;
    sharing->wait_until_ns = sealing->shared.now_ns + CREDENTIALS_CACHE_WAIT_NS;
    sharing->look_ns = sealing->shared.now_ns; // not now: the engine may be sending
}

static void share_ticket(struct ticket_sealing *sealing, const struct handshake_end *end) {
    if (sealing->sharing.state != SHARING_SEEKS) return;
    struct cached_ticket cached = {end->held_ticket, end->identity, sealing->shared.now_ns,
                                   end->grant.valid_s, end->node};
    sealing->sharing.key.digest = end->digest; // the file may have changed in between
    credentials_cache_put_ticket(&sealing->sharing.key, &cached);
    explicit_bzero(&cached, sizeof cached);
}

static void take_cached_ticket(struct ticket_sealing *sealing, const struct cached_ticket *cached) {
    uint64_t age_ns = max_u64(sealing->shared.now_ns, cached->from_ns) - cached->from_ns;
    uint64_t age_s = (age_ns + SECOND_NS - 1) / SECOND_NS;
    struct handshake_end end = {cached->held_ticket, cached->issuer,
                                .grant.valid_s = cached->valid_s - age_s,
                                .identity = cached->identity};
    search_forget(&sealing->search);
    sealing_tickets_take_ticket(sealing, &end);
    sealing->sharing.is_cached = true;
    sealing->sharing.channels = sealing->tickets.dialer.counters[DIALER_COUNT_CHANNELS];
    explicit_bzero(&end, sizeof end);
}

// Takes a ticket from the cache, or sets look_ns if another handle is about to put one there.
static void look_into_cache(struct ticket_sealing *sealing) {
    struct ticket_sharing *sharing = &sealing->sharing;
    struct cached_ticket cached;
    uint64_t now_ns = sealing->shared.now_ns;
    sharing->look_ns = 0;
    if (sharing->state != SHARING_SEEKS || sealing->search.handshake.talk != NULL) return;
    enum cached_ticket_state state = credentials_cache_get_ticket(&sharing->key, now_ns, &cached);
    if (state == CACHED_TICKET_FOUND && !engine_has_retired(sealing->shared.engine, cached.issuer))
        take_cached_ticket(sealing, &cached);
    if (state == CACHED_TICKET_AWAITED && !sealing->search.active &&
        now_ns < sharing->wait_until_ns)
        sharing->look_ns = now_ns + CACHE_LOOK_NS;
    explicit_bzero(&cached, sizeof cached);
}

// After a refusal. The cluster may have changed since a cached ticket was issued. If no node has
// accepted the ticket, the handle begins again without it. So it fails like any new handle if its
// credentials no longer work.
static bool drop_cached_ticket(struct ticket_sealing *sealing) {
    struct ticket_sharing *sharing = &sealing->sharing;
    if (!sharing->is_cached ||
        sharing->channels != sealing->tickets.dialer.counters[DIALER_COUNT_CHANNELS])
        return false;
    credentials_cache_drop_ticket(&sharing->key, &sealing->tickets.newest_ticket.ticket);
    tickets_forget(&sealing->tickets);
    begin_sharing(sealing);
    sealing->shared.review_ns = 0;
    return true;
}

// ---------------------------------------------------------------- timers

// The leader's ticket is the one that most nodes accept.
static void sealing_tickets_review(void *context) {
    struct ticket_sealing *sealing = context;
    const struct tickets *tickets = &sealing->tickets;
    uint64_t now_ns = sealing->shared.now_ns;
    drop_ended_tickets(sealing);
    follow_group(sealing);
    if (now_ns - sealing->shared.looked_ns >= LOOK_SOON_NS)
        (void)sealing_look_at_file(&sealing->shared);
    if (!tickets_exist(tickets) && sealing->sharing.state == SHARING_NOT_BEGUN)
        begin_sharing(sealing);
    if (sealing->sharing.look_ns == 0 &&
        (must_renew(sealing) || (sealing->replaced && !sealing->renamed)))
        seek_ticket(sealing, engine_leader(sealing->shared.engine));
    bool unsettled =
        sealing_is_stuck(&sealing->shared) || engine_groups(sealing->shared.engine) == 0;
    sealing->shared.review_ns = unsettled ? now_ns : now_ns + LOOK_NS;
    if (tickets_exist(tickets))
        sealing->shared.review_ns =
            min_u64(sealing->shared.review_ns,
                    now_ns < tickets->renew_ns ? tickets->renew_ns : tickets->end_ns);
}

static uint64_t sealing_tickets_due_ns(const void *context) {
    const struct ticket_sealing *sealing = context;
    if (sealing->search.active) return sealing->search.next_ns;
    return sealing->sharing.look_ns ?: UINT64_MAX;
}

static void tick(void *context) {
    struct ticket_sealing *sealing = context;
    look_into_cache(sealing);
    sealing_tickets_review(sealing);
    if (search_tick(&sealing->search, sealing->shared.now_ns) == SEARCH_GIVES_UP)
        on_given_up(sealing);
}

static void sealing_tickets_stop(void *context) {
    struct ticket_sealing *sealing = context;
    search_stop(&sealing->search);
    sealing->refuser = sealing->sharing.look_ns = 0;
    sealing->sharing.state = SHARING_NOT_BEGUN;
}

// The child keeps the tickets.
static void unshare_channels(void *context) {
    struct ticket_sealing *sealing = context;
    tickets_forget_channels(&sealing->tickets);
    sealing_tickets_stop(sealing);
}

// ---------------------------------------------------------------- datagrams

static enum dialer_way sealing_tickets_seal(void *context, const struct engine_datagram *datagram) {
    struct ticket_sealing *sealing = context;
    return tickets_seal(&sealing->tickets, sealing->shared.now_ns, datagram, sealing->shared.frame);
}

static void sealing_tickets_on_handshake(struct ticket_sealing *sealing,
                                         const struct engine_datagram *datagram) {
    struct handshake_end end;
    enum search_result result =
        search_receive(&sealing->search, sealing->shared.now_ns, datagram, &end);
    if (result == SEARCH_GIVES_UP) on_given_up(sealing);
    if (result != SEARCH_FOUND) return;
    if (sealing_tickets_cannot_send(sealing))
        engine_suggest_node(sealing->shared.engine, datagram->endpoint);
    share_ticket(sealing, &end);
    sealing_tickets_take_ticket(sealing, &end);
    explicit_bzero(&end, sizeof end);
}

// A node that has just become secure refuses the unsealed frames that were on their way.
static bool accept_unsealed_frame(struct ticket_sealing *sealing,
                                  const struct engine_datagram *datagram) {
    uint32_t offset = 0;
    if (!sealing->tickets.dialer.accepts_open ||
        wire_check(datagram->bytes, datagram->length) != WIRE_VALID)
        return false;
    const struct wire_reply *reply = (const struct wire_reply *)wire_next(datagram->bytes, &offset);
    if (reply == NULL || reply->head.type != WIRE_REPLY || reply->status != WIRE_UNAUTHENTICATED)
        return true;
    if (!tickets_exist(&sealing->tickets)) {
        search_hurry(&sealing->search, datagram->endpoint);
        seek_ticket(sealing, datagram->endpoint);
    }
    dialer_note_sealed_only(&sealing->tickets.dialer, sealing->shared.now_ns,
                            (struct dialer_peer){datagram->endpoint});
    return false;
}

static bool sealing_tickets_take_datagram(void *context, struct engine_datagram *datagram) {
    struct ticket_sealing *sealing = context;
    enum sealed_kind kind = sealed_kind_of(datagram->bytes, datagram->length);
    if (kind == SEALED_COOKIE || kind == SEALED_TLS_ANSWER) {
        sealing_tickets_on_handshake(sealing, datagram);
        return false;
    }
    if (kind == 0 && accept_unsealed_frame(sealing, datagram)) return true;
    enum tickets_news news = tickets_receive(&sealing->tickets, sealing->shared.now_ns, datagram);
    if (news == TICKETS_REFUSED && !drop_cached_ticket(sealing) && sealing->refuser == 0) {
        if (sealing->search.handshake.id == 0) search_stop(&sealing->search); // it rests too long
        seek_ticket(sealing, sealing->refuser = datagram->endpoint);
    }
    if (news != TICKETS_FOR_ENGINE) return false;
    if (datagram->length != 0)
        sealing->foreign = sealing->tickets.dialer.counters[DIALER_COUNT_DROP_FOREIGN];
    return true;
}

// ---------------------------------------------------------------- state, and opening

static uint64_t last_end_ns(const void *context) {
    const struct ticket_sealing *sealing = context;
    return tickets_exist(&sealing->tickets) ? sealing->tickets.end_ns : UINT64_MAX;
}

// A handshake that has failed explains nothing while a ticket works.
static const char *sealing_tickets_problem(const void *context) {
    const struct ticket_sealing *sealing = context;
    const struct tickets *tickets = &sealing->tickets;
    bool lacks_ticket = !tickets_exist(tickets) || (tickets_are_refused(tickets) &&
                                                    engine_misses_nodes(sealing->shared.engine));
    if (lacks_ticket && sealing->search.failure[0]) return sealing->search.failure;
    if (engine_is_revoked(sealing->shared.engine) && sealing->failure[0]) return sealing->failure;
    if (lacks_ticket && !sealing->tickets.dialer.accepts_open &&
        (sealing->search.active || sealing->sharing.look_ns != 0))
        return NO_HANDSHAKE;
    return sealing->foreign != tickets->dialer.counters[DIALER_COUNT_DROP_FOREIGN] ? FOREIGN : NULL;
}

static void open_tickets(void *context, bool accepts_open, const struct voter_list *voters) {
    struct ticket_sealing *sealing = context;
    sealing->shared.dialer = &sealing->tickets.dialer;
    sealing->shared.handshake = &sealing->search.handshake;
    sealing->tickets.dialer.accepts_open = accepts_open;
    sealing->tickets.dialer.follows_leader = true;
}

static void sealing_tickets_serve(void *context) {
    struct ticket_sealing *sealing = context;
    sealing->search.engine = sealing->tickets.engine = sealing->shared.engine;
}

const struct sealing_scheme sealing_with_tickets = {
    .bytes = sizeof(struct ticket_sealing),
    .open = open_tickets,
    .serve = sealing_tickets_serve,
    .file_changed = sealing_tickets_file_changed,
    .review = sealing_tickets_review,
    .tick = tick,
    .due_ns = sealing_tickets_due_ns,
    .rest = sealing_tickets_stop,
    .stop = sealing_tickets_stop,
    .unshare = unshare_channels,
    .seal = sealing_tickets_seal,
    .receive = sealing_tickets_take_datagram,
    .cannot_send = sealing_tickets_cannot_send,
    .end_ns = last_end_ns,
    .problem = sealing_tickets_problem,
};
