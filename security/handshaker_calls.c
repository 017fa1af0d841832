// A node's own handshakes with the other nodes. The first one begins when the port stage wants a
// ticket for a link. Later ones renew that ticket, and fetch the other node's new keys.
//
// A node that accepts the secret makes the ticket itself if the handshake fails, or if it has no
// certificate. The other node may have only the secret.
#include <string.h>

#include "base.h"
#include "handshaker_internal.h"
#include "members.h"

#define PAUSE_NS     (20 * MS_NS) // before a step is repeated. It doubles while nothing works
#define PAUSE_NS_MAX (60 * SECOND_NS)
// The least time between two handshakes of a call, because anybody can forge a refusal.
#define REST_NS     (20 * MS_NS)
#define REST_NS_MAX SECOND_NS // after failures
#define RENEWAL_NS  (3600 * SECOND_NS)
static_assert(2 * RENEWAL_NS <= KEYRING_AHEAD_S * SECOND_NS, "a key is fetched before it seals");

#define EACH_CALL(handshaker, call)                                                                \
    for (__typeof__(&(handshaker)->calls[0]) call = (handshaker)->calls;                           \
         call < (handshaker)->calls + DIALER_LINKS; call++)                                        \
        if (call->peer.node != 0)

static void end_call(struct call *call) {
    handshake_abandon(&call->client);
    *call = (struct call){0};
}

void calls_end(struct handshaker *handshaker) {
    EACH_CALL(handshaker, call) end_call(call);
}

static struct call *find_or_add(struct handshaker *handshaker, struct dialer_peer peer) {
    struct call *oldest = handshaker->calls;
    for (struct call *call = handshaker->calls; call < handshaker->calls + DIALER_LINKS; call++) {
        if (call->peer.address == peer.address && call->peer.node == peer.node) return call;
        if (call->wanted_ns < oldest->wanted_ns) oldest = call;
    }
    end_call(oldest);
    *oldest = (struct call){
        peer, {NULL, &handshaker->random, handshaker_send, handshaker}, UINT64_MAX, PAUSE_NS};
    return oldest;
}

static void make_due_soon(const struct handshaker *handshaker, struct call *call) {
    call->due_ns = min_u64(call->due_ns, max_u64(handshaker->time.now_ns, call->rest_ns));
}

static void report(const struct handshaker *handshaker, const struct call *call,
                   enum handshaker_event event, const char *reason) {
    const struct handshaker_report report = {
        event, call->peer.address, .outcome = {.node = call->peer.node, .reason = reason}};
    handshaker->options.report(handshaker->options.context, &report);
}

// ---------------------------------------------------------------- tickets

static void give_ticket(struct handshaker *handshaker, struct dialer_peer peer,
                        const struct held_ticket *held_ticket) {
    struct handshake_step step = {
        .address = peer.address, .node = peer.node, .held_ticket = *held_ticket};
    handshake_queue_put_output(&handshaker->queue, &step);
    explicit_bzero(&step.held_ticket, sizeof step.held_ticket);
}

static void give_secret_ticket(struct handshaker *handshaker, struct dialer_peer peer) {
    const struct ticket own = {
        .expires_s = UINT64_MAX,
        .origin = {.node = (uint16_t)handshaker->options.place.node, .version = 1}};
    struct held_ticket held_ticket;
    ticket_issue(&handshaker->secret_keys[0], handshaker->cipher,
                 handshaker_fresh_random(handshaker), own, &held_ticket);
    give_ticket(handshaker, peer, &held_ticket);
    explicit_bzero(&held_ticket, sizeof held_ticket);
}

uint32_t calls_count_using_secret(const struct handshaker *handshaker) {
    const struct wire_members *members = &handshaker->ring.roster.members;
    uint32_t count = 0;
    EACH_CALL(handshaker, call) {
        count += call->uses_secret &&
                 (members->version == 0 || members_find(members, call->peer.node) != NULL);
    }
    return count;
}

// ---------------------------------------------------------------- what begins a handshake

void calls_want(struct handshaker *handshaker, struct dialer_peer peer) {
    struct call *call = find_or_add(handshaker, peer);
    call->wanted = true;
    call->wanted_ns = handshaker->time.now_ns;
    if (!call->failing) call->pause_ns = PAUSE_NS;
    make_due_soon(handshaker, call);
}

void calls_follow_roster(struct handshaker *handshaker) {
    EACH_CALL(handshaker, call) {
        if (members_have_retired(&handshaker->ring.roster.members, call->peer.node)) {
            end_call(call);
        } else if (!call->complete) {
            call->pause_ns = PAUSE_NS;
            make_due_soon(handshaker, call);
        }
    }
}

// Calls each node whose current key is missing: after a removal, or when the clocks have jumped.
void calls_fetch_keys(struct handshaker *handshaker) {
    EACH_CALL(handshaker, call) {
        if (!call->complete ||
            keyring_has_key_of(&handshaker->ring, call->peer.node, handshaker->time.wall_s))
            continue;
        call->complete = false;
        make_due_soon(handshaker, call);
    }
}

bool calls_exist_for(const struct handshaker *handshaker, uint16_t node) {
    EACH_CALL(handshaker, call) {
        if (call->peer.node == node) return true;
    }
    return false;
}

// `node` has reached this one, so failed calls to it are retried: it may have a new certificate.
void calls_note_caller(struct handshaker *handshaker, uint16_t node) {
    EACH_CALL(handshaker, call) {
        if (call->peer.node != node || !call->failing) continue;
        call->rest_ns = 0;
        call->pause_ns = PAUSE_NS;
        make_due_soon(handshaker, call);
    }
}

static void back_off(const struct handshaker *handshaker, struct call *call) {
    call->due_ns = handshaker->time.now_ns + call->pause_ns;
    call->pause_ns = min_u64(2 * call->pause_ns, PAUSE_NS_MAX);
}

static void do_without_handshake(struct handshaker *handshaker, struct call *call) {
    if (call->wanted && handshaker->secret_count > 0) give_secret_ticket(handshaker, call->peer);
    call->wanted = false;
    call->due_ns = UINT64_MAX;
    call->rest_ns = handshaker->time.now_ns + REST_NS;
}

void calls_advance(struct handshaker *handshaker) {
    EACH_CALL(handshaker, call) {
        if (handshaker->time.now_ns < call->due_ns) continue;
        if (!handshaker->keys.certified || handshaker->removed ||
            members_have_retired(&handshaker->ring.roster.members, call->peer.node)) {
            do_without_handshake(handshaker, call);
            continue;
        }
        handshake_call_as_node(handshaker->options.server, &call->client, call->peer.node);
        handshake_pursue(&call->client, handshaker->time.now_ns, call->peer.address);
        back_off(handshaker, call);
    }
}

// ---------------------------------------------------------------- how it ends

// A failure can be forged, so the secret replaces no ticket that still works.
static void on_failure(struct handshaker *handshaker, struct call *call,
                       const struct handshake_end *end) {
    bool falls_back = call->wanted && handshaker->secret_count > 0,
         is_news = !call->failing || (falls_back && !call->uses_secret);
    handshaker->queue.counters[HANDSHAKER_COUNT_CALLS_FAILED]++;
    if (falls_back) {
        give_secret_ticket(handshaker, call->peer);
        call->wanted = false;
        call->uses_secret = true;
        handshaker->expects_keys_ns = 0;
    }
    if (is_news)
        report(handshaker, call,
               call->uses_secret ? HANDSHAKER_USES_SECRET : HANDSHAKER_CALL_FAILED, end->error);
    call->failing = true;
    call->complete = false;
    call->rest_ns = handshaker->time.now_ns +
                    (end->uncertified ? REST_NS : min_u64(call->pause_ns, REST_NS_MAX));
    back_off(handshaker, call);
}

static enum keyring_taken adopt_offered_keys(struct handshaker *handshaker, const struct call *call,
                                             const struct handshake_grant *grant) {
    struct keyring_offer offer = {0};
    if (handshaker->options.distrusts_nodes) return KEYRING_TAKEN_ALL;
    memcpy(&offer, grant->extra, min_u64(grant->extra_bytes, sizeof offer));
    enum keyring_taken taken =
        keyring_take_offer(&handshaker->ring, call->peer.node, &offer, handshaker->time.wall_s);
    if (offer.verdict == KEYRING_MEMBER) handshaker->expects_keys_ns = 0;
    explicit_bzero(&offer, sizeof offer);
    handshaker_publish(handshaker);
    return taken;
}

// The node has been found, so it is not looked for at its other addresses any longer.
static void on_success(struct handshaker *handshaker, struct call *call,
                       const struct handshake_end *end) {
    handshaker->queue.counters[HANDSHAKER_COUNT_CALLS]++;
    give_ticket(handshaker, call->peer, &end->held_ticket);
    if (call->failing) report(handshaker, call, HANDSHAKER_CALL_WORKS, NULL);
    call->wanted = call->failing = call->uses_secret = false;
    call->rest_ns = handshaker->time.now_ns + REST_NS;
    back_off(handshaker, call);
    if (call->complete) {
        call->due_ns =
            handshaker->time.now_ns + min_u64(RENEWAL_NS, (end->grant.valid_s + 1) * SECOND_NS / 2);
        call->pause_ns = PAUSE_NS;
    }
    EACH_CALL(handshaker, other) {
        if (other != call && other->peer.node == call->peer.node) end_call(other);
    }
}

static void on_grant(struct handshaker *handshaker, struct call *call, struct handshake_end *end) {
    enum keyring_taken taken = adopt_offered_keys(handshaker, call, &end->grant);
    call->complete = taken == KEYRING_TAKEN_ALL;
    if (taken == KEYRING_TAKEN_REMOVED) {
        handshaker->removed = true;
        report(handshaker, call, HANDSHAKER_REMOVED, NULL);
    } else if (end->held_ticket.ticket.key != 0) {
        on_success(handshaker, call, end);
    } else {
        strcpy(end->error, "it says that this node was removed from its cluster");
        on_failure(handshaker, call, end);
    }
}

void calls_receive(struct handshaker *handshaker, const struct handshake_step *step) {
    struct call *call = NULL;
    struct handshake_end end;
    EACH_CALL(handshaker, one) {
        if (one->peer.address == step->address && one->client.id != 0 &&
            one->client.id == step->datagram.head.id)
            call = one;
    }
    if (call == NULL) return;
    handshake_call_as_node(handshaker->options.server, &call->client, call->peer.node);
    enum handshake_result result = handshake_receive(&call->client, handshaker->time.now_ns,
                                                     step->address, &step->datagram, &end);
    if (result == HANDSHAKE_DONE) on_grant(handshaker, call, &end);
    if (result == HANDSHAKE_FAILED) on_failure(handshaker, call, &end);
    if (result == HANDSHAKE_GOES_ON)
        call->due_ns = handshaker->time.now_ns + min_u64(call->pause_ns, REST_NS_MAX / 4);
    handshaker->queue.counters[HANDSHAKER_COUNT_SECRET_LINKS] =
        calls_count_using_secret(handshaker);
    explicit_bzero(&end, sizeof end);
}
