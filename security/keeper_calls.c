// A node's own handshakes with the other nodes. The first one begins when the port stage wants a pass for a link.
// Later ones renew that pass, and fetch the other node's new keys.
//
// A node that accepts the secret makes the pass itself if the handshake fails, or if it has no certificate. The
// other node may run an older release, or have only the secret.
#include <string.h>

#include "base.h"
#include "keeper_internal.h"
#include "members.h"

#define PAUSE_NS     (20 * MS_NS) // before a step is repeated. It doubles while nothing works
#define PAUSE_NS_MAX (60 * SECOND_NS)
// The least time between two handshakes of a call, because anybody can forge the refusal of a pass.
#define REST_NS     (20 * MS_NS)
#define REST_NS_MAX SECOND_NS // after failures
#define RENEWAL_NS  (3600 * SECOND_NS)
static_assert(2 * RENEWAL_NS <= KEYRING_AHEAD_S * SECOND_NS, "a key is fetched before it seals");

#define EACH_CALL(keeper, call)                                                                    \
    for (__typeof__(&(keeper)->calls[0]) call = (keeper)->calls;                                   \
         call < (keeper)->calls + DIALER_LINKS; call++)                                            \
        if (call->peer.node != 0)

static void end_call(struct call *call) {
    handshake_abandon(&call->client);
    *call = (struct call){0};
}

void calls_end(struct keeper *keeper) {
    EACH_CALL(keeper, call) end_call(call);
}

static struct call *find_or_add(struct keeper *keeper, struct dialer_peer peer) {
    struct call *oldest = keeper->calls;
    for (struct call *call = keeper->calls; call < keeper->calls + DIALER_LINKS; call++) {
        if (call->peer.address == peer.address && call->peer.node == peer.node) return call;
        if (call->wanted_ns < oldest->wanted_ns) oldest = call;
    }
    end_call(oldest);
    *oldest =
        (struct call){peer, {NULL, &keeper->random, keeper_send, keeper}, UINT64_MAX, PAUSE_NS};
    return oldest;
}

static void hurry(const struct keeper *keeper, struct call *call) {
    call->due_ns = min_u64(call->due_ns, max_u64(keeper->time.now_ns, call->rest_ns));
}

static void report(const struct keeper *keeper, const struct call *call, enum keeper_event event,
                   const char *reason) {
    const struct keeper_report report = {event, call->peer.address,
                                         .outcome = {.node = call->peer.node, .reason = reason}};
    keeper->options.report(keeper->options.context, &report);
}

// ---------------------------------------------------------------- passes

static void give_pass(struct keeper *keeper, struct dialer_peer peer, const struct pass *pass) {
    struct handshake_step step = {.address = peer.address, .node = peer.node, .pass = *pass};
    handshake_queue_put_output(&keeper->queue, &step);
    explicit_bzero(&step.pass, sizeof step.pass);
}

static void give_secret_pass(struct keeper *keeper, struct dialer_peer peer) {
    const struct ticket own = {
        .expires_s = UINT64_MAX,
        .origin = {.node = (uint16_t)keeper->options.place.node, .version = 1}};
    struct pass pass;
    ticket_issue(&keeper->secret_keys[0], keeper->cipher, keeper_fresh_random(keeper), own, &pass);
    give_pass(keeper, peer, &pass);
    explicit_bzero(&pass, sizeof pass);
}

uint32_t calls_by_secret(const struct keeper *keeper) {
    const struct wire_members *members = &keeper->ring.roster.members;
    uint32_t count = 0;
    EACH_CALL(keeper, call) {
        count += call->uses_secret &&
                 (members->version == 0 || members_find(members, call->peer.node) != NULL);
    }
    return count;
}

// ---------------------------------------------------------------- what begins a handshake

void calls_want(struct keeper *keeper, struct dialer_peer peer) {
    struct call *call = find_or_add(keeper, peer);
    call->wanted = true;
    call->wanted_ns = keeper->time.now_ns;
    if (!call->failing) call->pause_ns = PAUSE_NS;
    hurry(keeper, call);
}

void calls_follow_roster(struct keeper *keeper) {
    EACH_CALL(keeper, call) {
        if (members_have_retired(&keeper->ring.roster.members, call->peer.node)) {
            end_call(call);
        } else if (!call->complete) {
            call->pause_ns = PAUSE_NS;
            hurry(keeper, call);
        }
    }
}

// After a removal, or when the clocks have jumped.
void calls_fetch_keys(struct keeper *keeper) {
    EACH_CALL(keeper, call) {
        if (!call->complete ||
            keyring_has_key_of(&keeper->ring, call->peer.node, keeper->time.wall_s))
            continue;
        call->complete = false;
        hurry(keeper, call);
    }
}

bool calls_reach_for(const struct keeper *keeper, uint16_t node) {
    EACH_CALL(keeper, call) {
        if (call->peer.node == node) return true;
    }
    return false;
}

// It may have been upgraded, or have a new certificate.
void calls_note_caller(struct keeper *keeper, uint16_t node) {
    EACH_CALL(keeper, call) {
        if (call->peer.node != node || !call->failing) continue;
        call->rest_ns = 0;
        call->pause_ns = PAUSE_NS;
        hurry(keeper, call);
    }
}

static void pause_call(const struct keeper *keeper, struct call *call) {
    call->due_ns = keeper->time.now_ns + call->pause_ns;
    call->pause_ns = min_u64(2 * call->pause_ns, PAUSE_NS_MAX);
}

static void do_without_handshake(struct keeper *keeper, struct call *call) {
    if (call->wanted && keeper->secret_count > 0) give_secret_pass(keeper, call->peer);
    call->wanted = false;
    call->due_ns = UINT64_MAX;
    call->rest_ns = keeper->time.now_ns + REST_NS;
}

void calls_pursue(struct keeper *keeper) {
    EACH_CALL(keeper, call) {
        if (keeper->time.now_ns < call->due_ns) continue;
        if (!keeper->keys.certified || keeper->removed ||
            members_have_retired(&keeper->ring.roster.members, call->peer.node)) {
            do_without_handshake(keeper, call);
            continue;
        }
        handshake_call_as_node(keeper->options.server, &call->client, call->peer.node);
        handshake_pursue(&call->client, keeper->time.now_ns, call->peer.address);
        pause_call(keeper, call);
    }
}

// ---------------------------------------------------------------- how it ends

// A failure can be forged, so the secret replaces no pass that still works.
static void on_failure(struct keeper *keeper, struct call *call, const struct handshake_end *end) {
    bool falls_back = call->wanted && keeper->secret_count > 0,
         is_news = !call->failing || (falls_back && !call->uses_secret);
    keeper->queue.counters[KEEPER_COUNT_CALLS_FAILED]++;
    if (falls_back) {
        give_secret_pass(keeper, call->peer);
        call->wanted = false;
        call->uses_secret = true;
        keeper->expects_keys_ns = 0;
    }
    if (is_news)
        report(keeper, call, call->uses_secret ? KEEPER_USES_SECRET : KEEPER_CALL_FAILED,
               end->error);
    call->failing = true;
    call->complete = false;
    call->rest_ns =
        keeper->time.now_ns + (end->uncertified ? REST_NS : min_u64(call->pause_ns, REST_NS_MAX));
    pause_call(keeper, call);
}

static enum keyring_taken take_offer(struct keeper *keeper, const struct call *call,
                                     const struct handshake_grant *grant) {
    struct keyring_offer offer = {0};
    if (keeper->options.distrusts_nodes) return KEYRING_TAKEN_ALL;
    memcpy(&offer, grant->extra, min_u64(grant->extra_bytes, sizeof offer));
    enum keyring_taken taken =
        keyring_take_offer(&keeper->ring, call->peer.node, &offer, keeper->time.wall_s);
    if (offer.verdict == KEYRING_MEMBER) keeper->expects_keys_ns = 0;
    explicit_bzero(&offer, sizeof offer);
    keeper_publish(keeper);
    return taken;
}

// The node has been found, so it is not looked for at its other addresses any longer.
static void on_success(struct keeper *keeper, struct call *call, const struct handshake_end *end) {
    keeper->queue.counters[KEEPER_COUNT_CALLS]++;
    give_pass(keeper, call->peer, &end->pass);
    if (call->failing) report(keeper, call, KEEPER_CALL_WORKS, NULL);
    call->wanted = call->failing = call->uses_secret = false;
    call->rest_ns = keeper->time.now_ns + REST_NS;
    pause_call(keeper, call);
    if (call->complete) {
        call->due_ns =
            keeper->time.now_ns + min_u64(RENEWAL_NS, (end->grant.valid_s + 1) * SECOND_NS / 2);
        call->pause_ns = PAUSE_NS;
    }
    EACH_CALL(keeper, other) {
        if (other != call && other->peer.node == call->peer.node) end_call(other);
    }
}

static void on_grant(struct keeper *keeper, struct call *call, struct handshake_end *end) {
    enum keyring_taken taken = take_offer(keeper, call, &end->grant);
    call->complete = taken == KEYRING_TAKEN_ALL;
    if (taken == KEYRING_TAKEN_REMOVED) {
        keeper->removed = true;
        report(keeper, call, KEEPER_REMOVED, NULL);
    } else if (end->pass.ticket.key != 0) {
        on_success(keeper, call, end);
    } else {
        strcpy(end->error, "it says that this node was removed from its cluster");
        on_failure(keeper, call, end);
    }
}

void calls_receive(struct keeper *keeper, const struct handshake_step *step) {
    struct call *call = NULL;
    struct handshake_end end;
    EACH_CALL(keeper, one) {
        if (one->peer.address == step->address && one->client.id != 0 &&
            one->client.id == step->datagram.head.id)
            call = one;
    }
    if (call == NULL) return;
    handshake_call_as_node(keeper->options.server, &call->client, call->peer.node);
    enum handshake_result result =
        handshake_receive(&call->client, keeper->time.now_ns, step->address, &step->datagram, &end);
    if (result == HANDSHAKE_DONE) on_grant(keeper, call, &end);
    if (result == HANDSHAKE_FAILED) on_failure(keeper, call, &end);
    if (result == HANDSHAKE_GOES_ON)
        call->due_ns = keeper->time.now_ns + min_u64(call->pause_ns, REST_NS_MAX / 4);
    keeper->queue.counters[KEEPER_COUNT_SECRET_LINKS] = calls_by_secret(keeper);
    explicit_bzero(&end, sizeof end);
}
