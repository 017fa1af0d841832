// How events reach a client that sends nothing. While it has a lease or waits in a queue, the
// engine subscribes at all nodes (WIRE_OP_SUBSCRIBE). Each of them then tells it of a new leader,
// and the leader repeats its events until the engine acknowledges them.
//
// These messages are no requests: a node that is down must not look like trouble. Without a
// subscription at the leader, claims and renewals find out what was missed.
#include "private.h"

#define RENEW_NS     (5 * SECOND_NS) // a node keeps it for 10 s
#define FOLLOWERS_NS (10 * MS_NS)    // a program that ends at once needs no channels to them
#define TRIES_MAX    3u              // then the node is taken to have forgotten it
#define LEADER_NS    (750 * MS_NS)   // below a second, even with the jitter's quarter

// An acknowledgement of its own would delay each hand-over of a busy lock. So it waits this long
// for a request, once so many events in a row were followed by one. The program may not drive its
// handle meanwhile, and would then get copies.
#define DELAY_NS     (500 * US_NS)
#define FOLLOWED_MIN 32u
// For that delay, and for event loops that count in milliseconds.
#define TIMEOUT_NS_MIN (2 * MS_NS)

// ---------------------------------------------------------------- acknowledgements

// Only one node sends events at a time. An earlier leader repeats those that are dropped here.
void subscription_note_event(struct engine_requests *requests, uint32_t from, uint32_t id) {
    struct engine_acknowledgements *acks = &requests->acknowledgements;
    if (acks->endpoint != from) acks->count = 0;
    acks->endpoint = from;
    if (acks->count == 0) {
        if (acks->join_until_ns != 0) acks->followed = 0; // no request has followed the last one
        acks->join_until_ns = requests->now_ns + DELAY_NS;
        acks->due_ns = acks->followed >= FOLLOWED_MIN ? acks->join_until_ns : requests->now_ns;
    }
    if (acks->count < subscription_ids_max(&requests->options)) acks->ids[acks->count++] = id;
}

static void write_acknowledgement(struct engine_acknowledgements *acks,
                                  struct wire_writer *writer) {
    uint32_t bytes = min_u32(acks->count * (uint32_t)sizeof *acks->ids, PATH_NARROW_MAX / 2);
    struct wire_request *request = send_add_request(writer, WIRE_OP_ACKNOWLEDGE, bytes);
    if (!request) return;
    acks->count -= bytes / (uint32_t)sizeof *acks->ids;
    memcpy(request + 1, acks->ids + acks->count, bytes);
}

OUT_OF_LINE void subscription_join(struct engine_requests *requests, struct wire_writer *writer,
                                   uint32_t target) {
    struct engine_acknowledgements *acks = &requests->acknowledgements;
    if (target != acks->endpoint) return;
    acks->join_until_ns = 0;
    acks->followed += acks->followed < FOLLOWED_MIN;
    if (acks->count > 0) write_acknowledgement(acks, writer);
}

static void send_acknowledgement(struct engine_requests *requests,
                                 struct engine_datagram *datagram) {
    struct engine_acknowledgements *acks = &requests->acknowledgements;
    struct wire_writer writer;
    send_begin_frame(requests, &writer, 0);
    write_acknowledgement(acks, &writer);
    send_finish_datagram(requests, datagram, &writer, acks->endpoint);
}

// ---------------------------------------------------------------- subscribing

// All nodes can forget their subscribers at once, and this client can get another address. So the
// leader is asked at least once a second.
static uint64_t renewal_ns(const struct engine_requests *requests, uint32_t index) {
    return index == requests->leader ? LEADER_NS : RENEW_NS;
}

static void set_generation(struct engine_requests *requests, uint32_t index, uint16_t generation) {
    uint16_t before = requests->endpoints[index].generation;
    requests->endpoints[index].generation = generation;
    if (index != requests->leader || before == 0 || before == generation) return;
    requests_count(requests, ENGINE_COUNT_SUBSCRIPTIONS_LOST);
    requests->hooks->leader_changed(requests);
}

void subscription_reply(struct engine_requests *requests, uint32_t from,
                        const struct wire_reply *reply) {
    struct engine_endpoint *endpoint = &requests->endpoints[from];
    if (reply->sequence != requests->subscription.sequence) {
        requests_count(requests, ENGINE_COUNT_DROP_STALE);
        return;
    }
    if (endpoint->subscribe_tries > 0) // otherwise the node only tells of a new leader
        endpoint->subscribe_ns = requests_routine_time(requests, renewal_ns(requests, from));
    endpoint->subscribe_tries = 0;
    set_generation(requests, from, reply->status == WIRE_OK ? reply->detail : 0);
    if (reply->status != WIRE_OK || reply->term == 0) return;
    if (from == requests->leader) members_note_version(requests, reply->index);
    // Terms begin again after a restore.
    if (from == requests->leader_confirmed) requests->term = min_u64(requests->term, reply->term);
    (void)route_note_term(requests, reply->term, reply->leader_endpoint);
}

void subscription_renew(struct engine_requests *requests, uint32_t endpoint) {
    requests->endpoints[endpoint].subscribe_ns = requests->subscription.next_ns = 0;
    requests_wake_at(requests, requests->now_ns);
}

static void subscribe(struct engine_requests *requests, struct engine_datagram *datagram,
                      uint32_t index) {
    struct engine_endpoint *endpoint = &requests->endpoints[index];
    if (endpoint->subscribe_tries == TRIES_MAX) set_generation(requests, index, 0);
    uint64_t timeout_ns = round_trip_routine_ns(requests, index);
    endpoint->subscribe_ns =
        requests->now_ns + requests_backoff(requests, timeout_ns, renewal_ns(requests, index),
                                            endpoint->subscribe_tries++);
    struct wire_writer writer;
    send_begin_frame(requests, &writer, 0);
    struct wire_request *request = send_add_request(&writer, WIRE_OP_SUBSCRIBE, 0);
    request->sequence = requests->subscription.sequence;
    request->timeout_us = (TIMEOUT_NS_MIN + round_trip_longest_ns(requests)) / US_NS;
    send_finish_datagram(requests, datagram, &writer, index);
    requests_count(requests, ENGINE_COUNT_SUBSCRIPTIONS);
}

static bool subscribe_next(struct engine_requests *requests, struct engine_datagram *datagram) {
    struct engine_subscription *subscription = &requests->subscription;
    if (subscription->began_ns == 0) subscription->began_ns = requests->now_ns;
    uint64_t next_ns = requests->now_ns + RENEW_NS;
    for (uint32_t i = 0; i < requests->endpoint_count; i++) {
        uint64_t due_ns = requests->endpoints[i].subscribe_ns;
        if (i != requests->leader) due_ns = max_u64(due_ns, subscription->began_ns + FOLLOWERS_NS);
        if (!route_is_worth_trying(requests, i)) continue;
        next_ns = min_u64(next_ns, due_ns);
        if (due_ns > requests->now_ns) continue;
        subscribe(requests, datagram, i);
        return true;
    }
    subscription->next_ns = next_ns;
    requests_wake_at(requests, next_ns);
    return false;
}

OUT_OF_LINE bool subscription_send_next(struct engine_requests *requests,
                                        struct engine_datagram *datagram) {
    const struct engine_acknowledgements *acks = &requests->acknowledgements;
    requests->gso_batch.count = 0;
    if (acks->count > 0 && requests_is_due(requests, acks->due_ns)) {
        send_acknowledgement(requests, datagram);
        return true;
    }
    requests->subscription.is_due =
        requests->subscription.is_due && subscribe_next(requests, datagram);
    return requests->subscription.is_due;
}
