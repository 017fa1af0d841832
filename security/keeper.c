// See keeper.h.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"
#include "feature_levels.h"
#include "keeper_internal.h"
#include "members.h"

// A node that has restarted waits this long for another member, before it refuses tickets that it can't open.
#define EXPECT_KEYS_NS (30 * SECOND_NS)
#define REPLAY_NS      (10 * SECOND_NS) // a level that it reaches so soon after its start may be old

static_assert(KEYRING_KEYS + SECRETS_MAX <= TICKET_KEYS_MAX, "room for all keys");
static_assert(sizeof(struct keyring_offer) <= HANDSHAKE_EXTRA_MAX, "and for an offer");

struct cipher_random *keeper_fresh_random(struct keeper *keeper) {
    keeper->options.draw_seed(keeper->options.context, keeper->random.seed);
    return &keeper->random;
}

void keeper_send(void *keeper, uint64_t to, const void *bytes, uint32_t length) {
    struct handshake_step step = {.address = to, .length = length};
    memcpy(&step.datagram, bytes, length);
    handshake_queue_put_output(keeper_queue(keeper), &step);
}

// ---------------------------------------------------------------- what the port stage accepts

void keeper_publish(struct keeper *keeper) {
    struct ticket_keys *keys = &keeper->keys;
    bool incomplete = keys->certified && keyring_awaits_wrap(&keeper->ring) &&
                      keeper->time.now_ns < keeper->expects_keys_ns;
    keeper->unpublished |= keeper->ring.changed || incomplete != keys->incomplete;
    keeper->ring.changed = false;
    struct ticket_keys *room =
        keeper->unpublished ? handshake_queue_room_for_keys(&keeper->queue) : NULL;
    if (room == NULL) return;
    keys->incomplete = incomplete;
    keys->members = keeper->ring.roster.members;
    *room = *keys;
    memcpy(room->list, keeper->secret_keys, sizeof keeper->secret_keys);
    room->count = keeper->secret_count;
    if (keys->certified) room->count += keyring_list(&keeper->ring, room->list + room->count);
    handshake_queue_put_keys(&keeper->queue);
    keeper->unpublished = false;
}

static bool is_trusted(const struct handshake_trust *trust, uint64_t issuer) {
    for (uint32_t i = 0; i < trust->issuer_count; i++)
        if (trust->issuers[i] == issuer) return true;
    return false;
}

// The clients of an authority that is no longer trusted may have new credentials, and get time to use them.
static void follow_trust(struct keeper *keeper, const struct handshake_trust *trust) {
    struct ticket_keys *keys = &keeper->keys;
    struct ticket_issuer issuers[TICKET_ISSUERS_MAX] = {0};
    uint32_t count = 0;
    for (; count < trust->issuer_count; count++)
        issuers[count] = (struct ticket_issuer){trust->issuers[count], TICKET_NO_END};
    for (uint32_t i = 0; i < keys->issuer_count && count < TICKET_ISSUERS_MAX; i++) {
        struct ticket_issuer old = keys->issuers[i];
        old.end_s = min_u64(old.end_s, keeper->time.wall_s + KEYRING_GRACE_S);
        if (!is_trusted(trust, old.id) && old.end_s > keeper->time.wall_s) issuers[count++] = old;
    }
    memcpy(keys->issuers, issuers, sizeof issuers);
    keys->issuer_count = count;
    keys->certified = trust->end_s != 0;
    keeper->trust = *trust;
    keeper->unpublished = true;
    keeper->queue.counters[KEEPER_COUNT_CERTIFICATE_END_S] = trust->end_s;
}

static void tend(struct keeper *keeper) {
    const struct handshake_trust *trust = handshake_server_trust(keeper->options.server);
    keeper->tended_s = keeper->time.wall_s;
    if (trust->end_s != keeper->trust.end_s || trust->issuer_count != keeper->trust.issuer_count ||
        memcmp(trust->issuers, keeper->trust.issuers, sizeof trust->issuers) != 0)
        follow_trust(keeper, trust);
    if (keeper->keys.certified)
        keeper->queue.counters[KEEPER_COUNT_KEYS_MADE] +=
            keyring_tend(&keeper->ring, keeper_fresh_random(keeper), keeper->time.wall_s);
    if (!keeper->options.distrusts_nodes) calls_fetch_keys(keeper);
    keeper->queue.counters[KEEPER_COUNT_SECRET_LINKS] = calls_by_secret(keeper);
    keeper_publish(keeper);
}

// Tickets of older releases have no fingerprint, so a revocation could miss them. They get their grace when the level
// rises, and not again at each start.
void keeper_follow(struct keeper *keeper, struct keeper_time time,
                   const struct keeper_cluster *cluster) {
    keeper->time = time;
    keeper->may_go_back =
        cluster->holds && cluster->level < FEATURE_RANDOM_KEYS && keeper->secret_count > 0;
    if (cluster->level >= FEATURE_FINAL_REVOCATION &&
        keeper->keys.unversioned_end_s == TICKET_NO_END) {
        bool has_run = time.now_ns > keeper->began_ns + REPLAY_NS;
        keeper->keys.unversioned_end_s = time.wall_s + (has_run ? KEYRING_GRACE_S : 0);
        keeper->unpublished = true;
    }
    if (!keyring_set_roster(&keeper->ring, &cluster->roster, time.wall_s)) return;
    calls_follow_roster(keeper);
    tend(keeper);
}

// ---------------------------------------------------------------- serving

struct serving {
    struct keeper *keeper;
    bool expelled;
};
#define EXPELLED "it has the certificate of a node that was removed"

// A member that is reached by the secret can't get this node's random keys, and neither can one that
// returns to an older release.
static struct ticket_key choose_key(const struct keeper *keeper, enum ticket_use use) {
    if (use == TICKET_FOR_CLIENTS &&
        (!keeper->keys.certified || keeper->may_go_back || calls_by_secret(keeper) > 0))
        return keeper->secret_keys[0];
    return keyring_sealing_key(&keeper->ring, use, keeper->tended_s);
}

static bool is_listed(const struct keeper *keeper, uint16_t node) {
    bool listed = false;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) listed |= keeper->options.listed[i] == node;
    return listed;
}

// A node without data does not know who was removed. So it talks to the nodes of its configuration, and to
// those that it has learned of from them and calls itself.
static bool may_talk_to(const struct keeper *keeper, uint16_t node) {
    return is_listed(keeper, node) || keeper->ring.roster.members.version != 0 ||
           keeper->secret_count > 0 || calls_reach_for(keeper, node);
}

// It is not told that it was removed, because the operator may be about to add it.
static bool is_left_behind(const struct keeper *keeper, uint16_t node) {
    const struct keyring_roster *roster = &keeper->ring.roster;
    return node != 0 && node <= roster->former && !is_listed(keeper, node) &&
           members_find(&roster->members, node) == NULL &&
           !members_have_retired(&roster->members, node);
}

// Its table may be out of date, so it must not judge other nodes by it.
static bool is_removed(const struct keeper *keeper) {
    return keeper->removed ||
           members_have_retired(&keeper->ring.roster.members, (uint16_t)keeper->options.place.node);
}

// A removed node is told so within TLS, because it would not believe anything else.
static const char *grant_ticket(void *context, const struct ticket *ticket, uint16_t node,
                                struct handshake_grant *grant) {
    struct serving *serving = context;
    struct keeper *keeper = serving->keeper;
    bool to_node = ticket->origin.node != 0;
    if (to_node && is_removed(keeper)) return "this node was removed from its cluster";
    if (to_node && !may_talk_to(keeper, node))
        return "it is not in [cluster] nodes, and this node does not know the members yet";
    if (is_left_behind(keeper, node))
        return "it has the id of a node from before a restore, and is neither a member nor in "
               "[cluster] nodes";
    serving->expelled = node != 0 && members_have_retired(&keeper->ring.roster.members, node);
    if (to_node) {
        struct keyring_offer offer = {0};
        if (!keeper->options.distrusts_nodes) keyring_make_offer(&keeper->ring, node, &offer);
        memcpy(grant->extra, &offer, grant->extra_bytes = sizeof offer);
        explicit_bzero(&offer, sizeof offer);
    }
    if (serving->expelled) return to_node ? NULL : EXPELLED;
    struct ticket_key key = choose_key(keeper, to_node ? TICKET_FOR_NODES : TICKET_FOR_CLIENTS);
    ticket_seal(&key, keeper->cipher, keeper_fresh_random(keeper), ticket, &grant->ticket);
    explicit_bzero(&key, sizeof key);
    return NULL;
}

static void serve(struct keeper *keeper, struct handshake_step *step) {
    struct serving serving = {keeper};
    const struct handshake_ask ask = {step->address, step->network, keeper->time.wall_s,
                                      grant_ticket, &serving};
    struct keeper_report report = {.address = step->address, .network = step->network};
    if (handshake_serve(keeper->options.server, &ask, &step->datagram, &report.outcome))
        keeper_send(keeper, step->address, &step->datagram, sizeof step->datagram);
    if (report.outcome.result == HANDSHAKE_GOES_ON) return;
    bool served = report.outcome.result == HANDSHAKE_DONE && !serving.expelled;
    if (serving.expelled) report.outcome.reason = EXPELLED;
    keeper->queue.counters[KEEPER_COUNT_EXPELLED] += serving.expelled;
    keeper->queue.counters[served ? KEEPER_COUNT_HANDSHAKES : KEEPER_COUNT_HANDSHAKES_FAILED]++;
    if (served && report.outcome.node != 0) calls_note_caller(keeper, report.outcome.node);
    report.event = served ? KEEPER_SERVED : KEEPER_REFUSED;
    keeper->options.report(keeper->options.context, &report);
}

bool keeper_poll(struct keeper *keeper, struct keeper_time time) {
    keeper->time = time;
    if (time.wall_s != keeper->tended_s) tend(keeper);
    keeper_publish(keeper);
    struct handshake_step *step = handshake_queue_next(&keeper->queue);
    if (step != NULL && step->node != 0)
        calls_want(keeper, (struct dialer_peer){step->address, step->node});
    else if (step != NULL && step->datagram.head.kind == SEALED_TLS_ASK)
        serve(keeper, step);
    else if (step != NULL)
        calls_receive(keeper, step);
    calls_pursue(keeper);
    if (step != NULL) handshake_queue_end(&keeper->queue, step);
    return step != NULL;
}

uint64_t keeper_wake_ns(const struct keeper *keeper) {
    uint64_t wake_ns = keeper->unpublished ? keeper->time.now_ns + MS_NS : UINT64_MAX;
    for (const struct call *call = keeper->calls; call < keeper->calls + DIALER_LINKS; call++)
        if (call->peer.node != 0) wake_ns = min_u64(wake_ns, call->due_ns);
    return wake_ns;
}

bool keeper_take_file(struct keeper *keeper, struct keyring_file *file) {
    const struct keyring *ring = &keeper->ring;
    return keeper->keys.certified && !keeper->options.distrusts_nodes &&
           (ring->unsaved_keys || ring->unsaved_roster) &&
           keyring_save(&keeper->ring, keeper_fresh_random(keeper), file);
}

// ---------------------------------------------------------------- beginning and end

struct keeper *keeper_create(const struct keeper_options *options, char error[256]) {
    struct keeper *keeper = calloc(1, sizeof *keeper);
    snprintf(error, 256, "not enough memory for handshakes");
    if (keeper == NULL || (keeper->cipher = cipher_create(CIPHER_FASTEST, error)) == NULL) {
        free(keeper);
        return NULL;
    }
    keeper->options = *options;
    keeper->options.secrets = NULL;
    keeper->queue.wake = options->wake;
    keeper->queue.context = options->context;
    keeper->keys.unversioned_end_s = TICKET_NO_END;
    keeper->secret_count = options->secrets->count;
    keeper->queue.counters[KEEPER_COUNT_PRE_SHARED] = keeper->secret_count > 0;
    for (uint32_t i = 0; i < keeper->secret_count; i++)
        keeper->secret_keys[i] =
            ticket_key_of_secret(options->secrets->list[i], options->place.cluster);
    keyring_begin(&keeper->ring, options->place, keeper->cipher, keeper_fresh_random(keeper));
    return keeper;
}

bool keeper_begin(struct keeper *keeper, struct keeper_time time,
                  const struct keeper_cluster *cluster, const struct keyring_file *file) {
    bool loaded =
        file != NULL && keyring_load(&keeper->ring, file, cluster->roster.birth, time.wall_s);
    keeper->began_ns = time.now_ns;
    keeper->expects_keys_ns = time.now_ns + EXPECT_KEYS_NS;
    keeper_follow(keeper, time, cluster);
    tend(keeper);
    return loaded;
}

void keeper_destroy(struct keeper *keeper) {
    if (keeper == NULL) return;
    calls_end(keeper);
    cipher_destroy(keeper->cipher);
    explicit_bzero(keeper, offsetof(struct keeper, queue.inward));
    free(keeper);
}

struct handshake_queue *keeper_queue(struct keeper *keeper) {
    return &keeper->queue;
}
