// Serves a node's TLS handshakes, issues session tickets, and manages their keys. See handshaker.h.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"
#include "handshaker_internal.h"
#include "members.h"

// A node that has restarted waits this long for another member, before it refuses tickets that it
// can't open.
#define EXPECT_KEYS_NS (30 * SECOND_NS)

static_assert(KEYRING_KEYS + SECRETS_MAX <= TICKET_KEYS_MAX, "room for all keys");
static_assert(sizeof(struct keyring_offer) <= HANDSHAKE_EXTRA_MAX, "and for an offer");

struct cipher_random *handshaker_fresh_random(struct handshaker *handshaker) {
    handshaker->options.draw_seed(handshaker->options.context, handshaker->random.seed);
    return &handshaker->random;
}

void handshaker_send(void *handshaker, uint64_t to, const void *bytes, uint32_t length) {
    struct handshake_step step = {.address = to, .length = length};
    memcpy(&step.datagram, bytes, length);
    handshake_queue_put_output(handshaker_queue(handshaker), &step);
}

// ---------------------------------------------------------------- what the port stage accepts

void handshaker_publish(struct handshaker *handshaker) {
    struct ticket_keys *keys = &handshaker->keys;
    bool incomplete = keys->certified && keyring_awaits_wrap(&handshaker->ring) &&
                      handshaker->time.now_ns < handshaker->expects_keys_ns;
    handshaker->unpublished |= handshaker->ring.changed || incomplete != keys->incomplete;
    handshaker->ring.changed = false;
    struct ticket_keys *outgoing =
        handshaker->unpublished ? handshake_queue_room_for_keys(&handshaker->queue) : NULL;
    if (outgoing == NULL) return;
    keys->incomplete = incomplete;
    keys->members = handshaker->ring.roster.members;
    *outgoing = *keys;
    memcpy(outgoing->list, handshaker->secret_keys, sizeof handshaker->secret_keys);
    outgoing->count = handshaker->secret_count;
    if (keys->certified)
        outgoing->count += keyring_list(&handshaker->ring, outgoing->list + outgoing->count);
    handshake_queue_put_keys(&handshaker->queue);
    handshaker->unpublished = false;
}

static bool is_trusted(const struct handshake_trust *trust, uint64_t issuer) {
    for (uint32_t i = 0; i < trust->issuer_count; i++)
        if (trust->issuers[i] == issuer) return true;
    return false;
}

// The clients of an authority that is no longer trusted may have new credentials, and get time to
// use them.
static void update_accepted_issuers(struct handshaker *handshaker,
                                    const struct handshake_trust *trust) {
    struct ticket_keys *keys = &handshaker->keys;
    struct ticket_issuer issuers[TICKET_ISSUERS_MAX] = {0};
    uint32_t count = 0;
    for (; count < trust->issuer_count; count++)
        issuers[count] = (struct ticket_issuer){trust->issuers[count], TICKET_NO_END};
    for (uint32_t i = 0; i < keys->issuer_count && count < TICKET_ISSUERS_MAX; i++) {
        struct ticket_issuer old = keys->issuers[i];
        old.end_s = min_u64(old.end_s, handshaker->time.wall_s + KEYRING_GRACE_S);
        if (!is_trusted(trust, old.id) && old.end_s > handshaker->time.wall_s)
            issuers[count++] = old;
    }
    memcpy(keys->issuers, issuers, sizeof issuers);
    keys->issuer_count = count;
    keys->certified = trust->end_s != 0;
    handshaker->trust = *trust;
    handshaker->unpublished = true;
    handshaker->queue.counters[HANDSHAKER_COUNT_CERTIFICATE_END_S] = trust->end_s;
}

static void maintain_keys(struct handshaker *handshaker) {
    const struct handshake_trust *trust = handshake_server_trust(handshaker->options.server);
    handshaker->maintained_s = handshaker->time.wall_s;
    if (trust->end_s != handshaker->trust.end_s ||
        trust->issuer_count != handshaker->trust.issuer_count ||
        memcmp(trust->issuers, handshaker->trust.issuers, sizeof trust->issuers) != 0)
        update_accepted_issuers(handshaker, trust);
    if (handshaker->keys.certified)
        handshaker->queue.counters[HANDSHAKER_COUNT_KEYS_MADE] += keyring_tend(
            &handshaker->ring, handshaker_fresh_random(handshaker), handshaker->time.wall_s);
    if (!handshaker->options.distrusts_nodes) calls_fetch_keys(handshaker);
    handshaker->queue.counters[HANDSHAKER_COUNT_SECRET_LINKS] =
        calls_count_using_secret(handshaker);
    handshaker_publish(handshaker);
}

void handshaker_follow(struct handshaker *handshaker, struct handshaker_time time,
                       const struct handshaker_cluster *cluster) {
    handshaker->time = time;
    handshaker->unretired_from = cluster->unretired_from;
    if (!keyring_set_roster(&handshaker->ring, &cluster->roster, time.wall_s)) return;
    calls_follow_roster(handshaker);
    maintain_keys(handshaker);
}

// ---------------------------------------------------------------- serving

struct serving { // the context of grant_ticket()
    struct handshaker *handshaker;
    bool expelled; // the other side has the certificate of a removed node
};
#define EXPELLED "it has the certificate of a node that was removed"

// A member that is reached by the secret can't get this node's random keys.
static struct ticket_key choose_key(const struct handshaker *handshaker, enum ticket_use use) {
    if (use == TICKET_FOR_CLIENTS &&
        (!handshaker->keys.certified || calls_count_using_secret(handshaker) > 0))
        return handshaker->secret_keys[0];
    return keyring_sealing_key(&handshaker->ring, use, handshaker->maintained_s);
}

static bool is_in_configuration(const struct handshaker *handshaker, uint16_t node) {
    bool listed = false;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++) listed |= handshaker->options.listed[i] == node;
    return listed;
}

// A node without data does not know who was removed. So it talks to the nodes of its configuration,
// and to those that it has learned of from them and calls itself. A node with all its data may lack
// a committed table too, but its log has every removal that it was told of. It must accept newer
// members, because they may need its vote before any leader can send it a table.
static bool may_talk_to(const struct handshaker *handshaker, uint16_t node) {
    bool unretired = handshaker->unretired_from != 0 && node >= handshaker->unretired_from;
    return is_in_configuration(handshaker, node) || handshaker->ring.roster.members.version != 0 ||
           unretired || handshaker->secret_count > 0 || calls_exist_for(handshaker, node);
}

// It is not told that it was removed, because the operator may be about to add it.
static bool is_from_before_restore(const struct handshaker *handshaker, uint16_t node) {
    const struct keyring_roster *roster = &handshaker->ring.roster;
    return node != 0 && node <= roster->former && !is_in_configuration(handshaker, node) &&
           members_find(&roster->members, node) == NULL &&
           !members_have_retired(&roster->members, node);
}

// A removed node's table of members may be out of date, so it must not check other nodes by it.
static bool is_removed(const struct handshaker *handshaker) {
    return handshaker->removed || members_have_retired(&handshaker->ring.roster.members,
                                                       (uint16_t)handshaker->options.place.node);
}

// Seals the ticket into the grant, and adds keys for a node. Returns NULL, or why it is refused.
// A removed node is told so within TLS, because it would not believe anything else.
static const char *grant_ticket(void *context, const struct ticket *ticket, uint16_t node,
                                struct handshake_grant *grant) {
    struct serving *serving = context;
    struct handshaker *handshaker = serving->handshaker;
    bool to_node = ticket->origin.node != 0;
    if (to_node && is_removed(handshaker)) return "this node was removed from its cluster";
    if (to_node && !may_talk_to(handshaker, node))
        return "it is not in [cluster] nodes, and this node does not know the members yet";
    if (is_from_before_restore(handshaker, node))
        return "it has the id of a node from before a restore, and is neither a member nor in "
               "[cluster] nodes";
    serving->expelled = node != 0 && members_have_retired(&handshaker->ring.roster.members, node);
    if (to_node) {
        struct keyring_offer offer = {0};
        if (!handshaker->options.distrusts_nodes)
            keyring_make_offer(&handshaker->ring, node, &offer);
        memcpy(grant->extra, &offer, grant->extra_bytes = sizeof offer);
        explicit_bzero(&offer, sizeof offer);
    }
    if (serving->expelled) return to_node ? NULL : EXPELLED;
    struct ticket_key key = choose_key(handshaker, to_node ? TICKET_FOR_NODES : TICKET_FOR_CLIENTS);
    ticket_seal(&key, handshaker->cipher, handshaker_fresh_random(handshaker), ticket,
                &grant->ticket);
    explicit_bzero(&key, sizeof key);
    return NULL;
}

static void answer_tls_datagram(struct handshaker *handshaker, struct handshake_step *step) {
    struct serving serving = {handshaker};
    const struct handshake_ask ask = {step->address, step->network, handshaker->time.wall_s,
                                      grant_ticket, &serving};
    struct handshaker_report report = {.address = step->address, .network = step->network};
    if (handshake_serve(handshaker->options.server, &ask, &step->datagram, &report.outcome))
        handshaker_send(handshaker, step->address, &step->datagram, sizeof step->datagram);
    if (report.outcome.result == HANDSHAKE_GOES_ON) return;
    bool served = report.outcome.result == HANDSHAKE_DONE && !serving.expelled;
    if (serving.expelled) report.outcome.reason = EXPELLED;
    handshaker->queue.counters[HANDSHAKER_COUNT_EXPELLED] += serving.expelled;
    handshaker->queue
        .counters[served ? HANDSHAKER_COUNT_HANDSHAKES : HANDSHAKER_COUNT_HANDSHAKES_FAILED]++;
    if (served && report.outcome.node != 0) calls_note_caller(handshaker, report.outcome.node);
    report.event = served ? HANDSHAKER_SERVED : HANDSHAKER_REFUSED;
    handshaker->options.report(handshaker->options.context, &report);
}

bool handshaker_poll(struct handshaker *handshaker, struct handshaker_time time) {
    handshaker->time = time;
    if (time.wall_s != handshaker->maintained_s) maintain_keys(handshaker);
    handshaker_publish(handshaker);
    struct handshake_step *step = handshake_queue_next(&handshaker->queue);
    if (step != NULL && step->node != 0)
        calls_want(handshaker, (struct dialer_peer){step->address, step->node});
    else if (step != NULL && step->datagram.head.kind == SEALED_TLS_ASK)
        answer_tls_datagram(handshaker, step);
    else if (step != NULL)
        calls_receive(handshaker, step);
    calls_advance(handshaker);
    if (step != NULL) handshake_queue_end(&handshaker->queue, step);
    return step != NULL;
}

uint64_t handshaker_wake_ns(const struct handshaker *handshaker) {
    uint64_t wake_ns = handshaker->unpublished ? handshaker->time.now_ns + MS_NS : UINT64_MAX;
    for (const struct call *call = handshaker->calls; call < handshaker->calls + DIALER_LINKS;
         call++)
        if (call->peer.node != 0) wake_ns = min_u64(wake_ns, call->due_ns);
    return wake_ns;
}

bool handshaker_take_file(struct handshaker *handshaker, struct keyring_file *file) {
    const struct keyring *ring = &handshaker->ring;
    return handshaker->keys.certified && !handshaker->options.distrusts_nodes &&
           (ring->unsaved_keys || ring->unsaved_roster) &&
           keyring_save(&handshaker->ring, handshaker_fresh_random(handshaker), file);
}

// ---------------------------------------------------------------- beginning and end

struct handshaker *handshaker_create(const struct handshaker_options *options, char error[256]) {
    struct handshaker *handshaker = calloc(1, sizeof *handshaker);
    snprintf(error, 256, "not enough memory for handshakes");
    if (handshaker == NULL || (handshaker->cipher = cipher_create(CIPHER_FASTEST, error)) == NULL) {
        free(handshaker);
        return NULL;
    }
    handshaker->options = *options;
    handshaker->options.secrets = NULL;
    handshaker->queue.wake = options->wake;
    handshaker->queue.context = options->context;
    handshaker->secret_count = options->secrets->count;
    handshaker->queue.counters[HANDSHAKER_COUNT_PRE_SHARED] = handshaker->secret_count > 0;
    for (uint32_t i = 0; i < handshaker->secret_count; i++)
        handshaker->secret_keys[i] =
            ticket_key_of_secret(options->secrets->list[i], options->place.cluster);
    keyring_begin(&handshaker->ring, options->place, handshaker->cipher,
                  handshaker_fresh_random(handshaker));
    handshaker->ring.is_temporary = options->is_temporary;
    return handshaker;
}

bool handshaker_begin(struct handshaker *handshaker, struct handshaker_time time,
                      const struct handshaker_cluster *cluster, const struct keyring_file *file) {
    bool loaded = file != NULL &&
                  keyring_load(&handshaker->ring, file, cluster->roster.cluster_uid, time.wall_s);
    handshaker->expects_keys_ns = time.now_ns + EXPECT_KEYS_NS;
    handshaker_follow(handshaker, time, cluster);
    maintain_keys(handshaker);
    return loaded;
}

void handshaker_destroy(struct handshaker *handshaker) {
    if (handshaker == NULL) return;
    calls_end(handshaker);
    cipher_destroy(handshaker->cipher);
    explicit_bzero(handshaker, offsetof(struct handshaker, queue.inward));
    free(handshaker);
}

struct handshake_queue *handshaker_queue(struct handshaker *handshaker) {
    return &handshaker->queue;
}
