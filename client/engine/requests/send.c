// The datagrams that carry requests.
//
// All requests for the same node go together into one datagram, as many as fit.
#include "private.h"

// Only datagrams of equal length can form a GSO batch. So a frame is padded if more requests follow
// and at most this many bytes are left.
#define PADDING_MAX 256u

// When a request that is sent now, after so many attempts in vain, is sent again.
OUT_OF_LINE static uint64_t retry_time_ns(struct engine_requests *requests,
                                          const struct engine_request *request, uint32_t target,
                                          uint32_t attempts) {
    round_trip_forget_old(requests, target);
    uint64_t ns =
        requests_backoff(requests, round_trip_timeout_ns(requests), RETRY_NS_MAX, attempts);
    // A request that is redirected searches for a way, and must not linger at each dead node.
    uint64_t backoff_ns = request->redirects == 0 ? requests->endpoints[target].backoff_ns : 0;
    // A renewal must get several tries while its lease lasts.
    if (backoff_ns > ns && request_renews(request) && request->deadline_ns > requests->now_ns)
        backoff_ns = min_u64(backoff_ns, (request->deadline_ns - requests->now_ns) / 4);
    return requests->now_ns + (backoff_ns > ns ? requests_jitter(requests, backoff_ns) : ns);
}

// False: the frame is full.
static bool write_request(struct wire_writer *writer, const struct engine_request *request) {
    uint32_t name_length = request->wire.name_length, value_length = request->wire.value_length;
    struct wire_request *message = wire_add_unfilled(
        writer, WIRE_REQUEST, 0, (uint32_t)sizeof *message + name_length + value_length);
    if (!message) return false;
    const size_t head = sizeof message->head;
    memcpy((uint8_t *)message + head, (const uint8_t *)&request->wire + head,
           sizeof *message - head);
    text_copy((char *)(message + 1), request->name, name_length);
    if (value_length) memcpy((uint8_t *)(message + 1) + name_length, request->value, value_length);
    return true;
}

static void note_sent(struct engine_requests *requests, struct engine_request *request,
                      uint32_t target) {
    uint64_t now_ns = requests->now_ns;
    struct clist *silence = &requests->silences[target];
    requests_count(requests, ENGINE_COUNT_REQUESTS_SENT);
    if (request->attempts++ == 0) {
        request->first_sent_ns = now_ns;
    } else {
        requests_count(requests, ENGINE_COUNT_REQUESTS_RESENT);
        if (request_attempts_since_redirect(request) > 1) request->doubled = true;
        if (request->target != target) clist_remove(&request->silence);
        if (request->target != target || request_attempts_since_redirect(request) == 1)
            request->moved_ns = now_ns;
    }
    request->last_sent_ns = now_ns;
    request->target = target;
    request->awaiting = true;
    request->tests_gso = false;
    if (request->endpoint == ROUTE_MAX && !clist_is_linked(&request->silence)) {
        request->silent_ns = now_ns;
        clist_append(silence, &request->silence);
    }
}

void send_finish_datagram(struct engine_requests *requests, struct engine_datagram *datagram,
                          struct wire_writer *writer, uint32_t target) {
    datagram->endpoint = requests->endpoints[target].address;
    datagram->joins = false;
    datagram->bytes = requests->frame;
    bool sealed = requests->options.sealed && !paths_are_narrow(requests, target);
    datagram->length = sealed ? wire_finish_for_seal(writer) : wire_finish(writer);
    requests_count(requests, ENGINE_COUNT_DATAGRAMS_SENT);
}

// The engine knows a cluster id and asks for it again. So the frame must not contain the old one.
static void ask_for_cluster_again(struct engine_requests *requests,
                                  struct engine_datagram *datagram) {
    struct wire_writer writer;
    wire_begin(&writer, requests->frame, sizeof requests->frame, 0, 0, 0);
    (void)write_request(&writer, requests->learn_request);
    request_sleep(requests, requests->learn_request,
                  retry_time_ns(requests, requests->learn_request, requests->leader,
                                requests->learn_request->attempts));
    note_sent(requests, requests->learn_request, requests->leader);
    send_finish_datagram(requests, datagram, &writer, requests->leader);
}

// Requests that are sent together are also repeated together.
OUT_OF_LINE FLATTENED static void write_queue(struct engine_requests *requests,
                                              struct wire_writer *frame, struct list *queue,
                                              uint32_t target) {
    struct wire_writer writer = *frame; // a copy can stay in registers
    uint32_t attempts = UINT32_MAX;
    uint64_t retry_ns = NEVER;
    while (queue->first) {
        struct engine_request *request = request_in_queue(queue->first);
        if (!write_request(&writer, request)) break;
        if (request_attempts_since_redirect(request) - request->early_copies != attempts) {
            attempts = request_attempts_since_redirect(request) - request->early_copies;
            retry_ns = retry_time_ns(requests, request, target, attempts);
        }
        note_sent(requests, request, target);
        list_shift(queue);
        request_sleep(requests, request, request->sent_once ? NEVER : retry_ns);
    }
    *frame = writer;
    if (queue->first && wire_room(frame) <= PADDING_MAX) wire_fill(frame);
}

// A node for which there are requests. ROUTE_MAX: there is none.
static uint32_t next_target(const struct engine_requests *requests) {
    if (requests->to_send[ROUTE_MAX].first) return requests->leader;
    for (uint32_t i = 0; i < requests->endpoint_count; i++) {
        if (requests->to_send[i].first) return i;
    }
    return ROUTE_MAX;
}

static void begin_requests(struct engine_requests *requests, struct wire_writer *writer,
                           uint8_t flags) {
    send_begin_frame(requests, writer, flags);
    if (requests->pacing_secret == 0) return;
    struct wire_paced *paced = wire_add(writer, WIRE_PACED, 0, sizeof *paced);
    paced->secret = requests->pacing_secret;
}

static void send_requests(struct engine_requests *requests, struct engine_datagram *datagram,
                          uint32_t target) {
    struct list *to_leader = &requests->to_send[ROUTE_MAX], *to_node = &requests->to_send[target];
    struct engine_request *first = request_in_queue(to_leader->first);
    bool relayed = first && paths_relay_at(requests, target),
         narrow = paths_are_narrow(requests, target);
    struct wire_writer writer;
    begin_requests(requests, &writer,
                   (relayed ? WIRE_FRAME_RELAY : 0) | (narrow ? WIRE_FRAME_NARROW : 0));
    if (first) write_queue(requests, &writer, to_leader, target);
    if (to_node->first && !to_leader->first && !relayed)
        write_queue(requests, &writer, to_node, target);
    if (requests->now_ns < requests->acknowledgements.join_until_ns && !relayed)
        subscription_join(requests, &writer, target);
    send_finish_datagram(requests, datagram, &writer, target);
    if (narrow)
        paths_cut(requests, datagram, target);
    else if (first)
        datagram->joins = gso_add(requests, first, datagram->length, to_leader->first != NULL);
}

static bool send_to_all(struct engine_requests *requests, struct engine_datagram *datagram) {
    bool narrow = agree_path_is_narrow(requests);
    struct wire_writer writer;
    begin_requests(requests, &writer, WIRE_FRAME_TO_ALL | (narrow ? WIRE_FRAME_NARROW : 0));
    write_queue(requests, &writer, &requests->to_send[ROUTE_MAX], requests->leader);
    requests->agreement.length =
        requests->options.sealed && !narrow ? wire_finish_for_seal(&writer) : wire_finish(&writer);
    return agree_send(requests, datagram);
}

bool send_rest(struct engine_requests *requests, struct engine_datagram *datagram) {
    if (requests->agreement.length != 0 && agree_send(requests, datagram)) return true;
    return paths_have_work(requests) && paths_send(requests, datagram);
}

bool send_next(struct engine_requests *requests, struct engine_datagram *datagram) {
    admit_requests(requests);
    const struct list *to_leader = &requests->to_send[ROUTE_MAX];
    if (requests->learn_request && requests->cluster &&
        requests->learn_request->queue.list == to_leader) {
        ask_for_cluster_again(requests, datagram);
        return true;
    }
    uint32_t target = next_target(requests);
    if (target == ROUTE_MAX) {
        // What was sent may have started these timers.
        requests->early.due_ns = early_copy_due_ns(requests);
        requests_wake_at(requests, min_u64(seek_due_ns(requests), requests->early.due_ns));
        return subscription_send(requests, datagram);
    }
    if (requests_agree(requests) && to_leader->first) return send_to_all(requests, datagram);
    send_requests(requests, datagram, target);
    return true;
}
