// When a request is sent again.
//
// If the leader stalls or refuses, thousands of requests may be affected at the same moment.
// Sending all of them again would multiply its load when it can least bear it. So only a few, the
// *probes*, are repeated by their own timers. The engine holds the others back:
//
//   unanswered   These are probably just late. When the leader answers again, and their replies
//                have stopped coming, the remaining ones were lost and are sent again.
//   refused      Each request that the leader completes lets one of them go, and sometimes two, so
//                that the load rises again. New requests wait behind them. Reads and changes have
//                separate queues, because the leader has separate limits for them.
//
// A new leader gets all of these at once. Renewals of leases are never held back. Neither are the
// requests of the first session and spare calls, which are few. Nor are changes that wait for
// caches: the requests behind them might include the release of such a cache.
#include "private.h"

#define PROBES_MAX 16u
#define RISE_EVERY 4u // so many completed requests let one more refused request go
// Late replies postpone the repetition of unanswered requests at most by this time.
#define POSTPONE_NS_MAX (250 * MS_NS)
#define CROWD_NS        (400 * MS_NS) // for a node to open the channels of 10,000 clients

// May this request be repeated by its own timer? It becomes a probe if necessary and possible.
static bool retry_take_turn(struct engine_requests *requests, struct engine_request *request) {
    if (request->endpoint != ROUTE_MAX || request->session == requests->sessions) return true;
    if (request->wire.op == WIRE_OP_SESSION_OPEN &&
        !(request->wire.sequence & WIRE_SESSION_OPTIONAL))
        return true;
    if (request_renews(request) || request->spare || request->meets_caches) return true;
    if (!request->probe.list && requests->retry.probes.count < PROBES_MAX)
        list_append(&requests->retry.probes, &request->probe);
    return request->probe.list != NULL;
}

static void hold_back(struct engine_requests *requests, struct engine_request *request,
                      struct list *queue) {
    requests_count(requests, ENGINE_COUNT_RETRIES_HELD);
    list_append(queue, &request->queue);
}

static struct list *refused_like(struct engine_requests *requests,
                                 const struct engine_request *request) {
    return wire_op_is_logged(request->wire.op) ? &requests->retry.refused_changes
                                               : &requests->retry.refused_reads;
}

static bool any_is_held(const struct engine_retry *retry) {
    return (retry->unanswered.count | retry->refused_changes.count | retry->refused_reads.count) !=
           0;
}

// False: no refused request goes before it.
OUT_OF_LINE static bool hold_behind_refused(struct engine_requests *requests,
                                            struct engine_request *request) {
    struct list *refused = refused_like(requests, request);
    if (!refused->first || retry_take_turn(requests, request)) return false;
    if (request_in_queue(refused->first)->is_excluded) congestion_exclude(requests, request);
    hold_back(requests, request, refused);
    return true;
}

static void send_unless_held(struct engine_requests *requests, struct engine_request *request) {
    if (!any_is_held(&requests->retry) || !hold_behind_refused(requests, request))
        send_enqueue(requests, request);
}

void retry_first_attempt(struct engine_requests *requests, struct engine_request *request) {
    bool has_room = requests->for_leader <= requests->congestion.free_up_to;
    if (has_room || !congestion_holds(requests, request)) send_unless_held(requests, request);
}

OUT_OF_LINE void retry_pass_window(struct engine_requests *requests) {
    for (struct engine_request *request; (request = congestion_next(requests)) != NULL;)
        send_unless_held(requests, request);
}

void retry_now(struct engine_requests *requests, struct engine_request *request) {
    request->awaiting = false;
    send_enqueue(requests, request);
}

void retry_refused(struct engine_requests *requests, struct engine_request *request,
                   uint64_t pause_ns) {
    request->awaiting = false;
    clist_remove(&request->silence);
    // A node that does not lead refuses all requests alike, so none gains from more room.
    if (request_attempts_since_redirect(request) > 0) congestion_exclude(requests, request);
    if (pause_ns == 0) {
        retry_now(requests, request);
    } else if (retry_take_turn(requests, request)) {
        request_sleep(requests, request, requests->now_ns + pause_ns);
    } else {
        hold_back(requests, request, refused_like(requests, request));
    }
}

OUT_OF_LINE static void let_held_go(struct engine_requests *requests,
                                    struct engine_request *request) {
    struct engine_retry *retry = &requests->retry;
    const struct list *refused = refused_like(requests, request);
    if (refused->first) retry_now(requests, request_in_queue(refused->first));
    if (refused->first && ++retry->completed % RISE_EVERY == 0)
        retry_now(requests, request_in_queue(refused->first));
    if (!retry->unanswered.first) return;
    bool late = request->queue.list == &retry->unanswered;
    bool resumes = retry->resumed_ns == 0 && (late || request->probe.list);
    if (resumes) retry->resumed_ns = requests->now_ns;
    if (resumes || (late && requests->now_ns - retry->resumed_ns < POSTPONE_NS_MAX))
        retry->lost_ns = requests->now_ns + round_trip_timeout_ns(requests);
}

void retry_answered(struct engine_requests *requests, struct engine_request *request) {
    if (any_is_held(&requests->retry)) let_held_go(requests, request);
}

static bool is_for_leader(const struct engine_request *request) {
    return request->state == REQUEST_OPEN && request->endpoint == ROUTE_MAX;
}

static void redirect(struct engine_requests *requests, const struct clist *list, uint32_t leader) {
    CLIST_EACH(engine_request, request, list, by_age) {
        if (!is_for_leader(request) || congestion_is_holding(requests, request)) continue;
        if (request->target != leader || !request->awaiting) retry_now(requests, request);
    }
}

void retry_all_at(struct engine_requests *requests, uint32_t leader) {
    redirect(requests, &requests->old_requests, leader);
    redirect(requests, &requests->young_requests, leader);
}

// The node has probably restarted, and all its clients return with this one. If they took the delay
// for a dead leader, each would open channels to all nodes. The next answers correct the estimate.
void retry_after_reset(struct engine_requests *requests, uint32_t endpoint, uint64_t leader) {
    if (requests->variation_ns < CROWD_NS / 4) requests->variation_ns = CROWD_NS / 4;
    uint64_t next_ns = requests->now_ns + round_trip_timeout_ns(requests);
    if (requests->seek_request && requests->leaderless_ns == 0) {
        request_cancel(requests, requests->seek_request);
        requests->seek_request = NULL;
    }
    members_begin(requests); // the question for them can wait
    if (leader != 0 && requests->leader == endpoint && route_find(requests, leader) != ROUTE_MAX)
        (void)route_follow(requests, endpoint, leader);
    CLIST_EACH(engine_request, request, &requests->silences[endpoint], silence) {
        request->doubled = true; // its frame may go out again, and the node may have got the first
        bool timed = !request->queue.list || request->queue.list == &requests->retry.due;
        if (request->awaiting && leader != 0)
            retry_refused(requests, request, 0);
        else if (request->awaiting && timed && request->next_ns < next_ns)
            request_sleep(requests, request, next_ns);
    }
    requests_wake_at(requests, requests->now_ns);
}

// A request that was sent only once is still with the caller, who sends it on the new channel.
// But the caller keeps only a few frames, and the engine sends many to probe a silent node.
static void repeat_lost(struct engine_requests *requests, const struct clist *list) {
    bool probed = requests->trouble == TROUBLE_SILENT || requests->trouble == TROUBLE_NO_AGREEMENT;
    uint32_t kept = probed ? 0 : 1;
    CLIST_EACH(engine_request, request, list, by_age) {
        if (is_for_leader(request) && request->attempts > request->redirects + kept)
            retry_now(requests, request);
    }
}

void retry_can_send_again(struct engine_requests *requests, uint64_t now_ns) {
    requests_advance(requests, now_ns);
    requests->sendable_ns = requests->now_ns;
    for (uint32_t i = 0; i < requests->endpoint_count; i++) requests->endpoints[i].silent = 0;
    repeat_lost(requests, &requests->old_requests);
    repeat_lost(requests, &requests->young_requests);
    requests_wake_at(requests, now_ns);
}

// The request goes before younger ones, because an overloaded leader refuses the end of a burst.
static void repeat(struct engine_requests *requests, struct engine_request *request) {
    if (request->awaiting) {
        congestion_note_repeat(requests, request);
        round_trip_back_off(requests, request);
        route_silence(requests, request->target, request->last_sent_ns);
    }
    request->awaiting = false;
    if (request->owned && request->endpoint != ROUTE_MAX)
        request->endpoint = route_to_node(requests, request->configured, request->attempts);
    request_enqueue(&requests->to_send[request->endpoint], request);
}

// Replaces probes that have ended.
static void add_probes(struct engine_requests *requests, const struct list *held) {
    EACH(engine_request, request, held, queue) {
        if (!retry_take_turn(requests, request)) return;
        repeat(requests, request);
    }
}

void retry_requests(struct engine_requests *requests) {
    struct engine_retry *retry = &requests->retry;
    if (requests->early.is_due) early_copy_enqueue(requests);
    if (retry->resumed_ns != 0 && requests_is_due(requests, retry->lost_ns)) {
        EACH(engine_request, request, &retry->unanswered, queue) {
            congestion_note_loss(requests, request);
            retry_now(requests, request);
        }
    }
    if (!retry->unanswered.first) {
        retry->resumed_ns = 0;
    } else if (retry->resumed_ns == 0) {
        add_probes(requests, &retry->unanswered);
    }
    if (retry->refused_reads.first) add_probes(requests, &retry->refused_reads);
    if (retry->refused_changes.first) add_probes(requests, &retry->refused_changes);
    EACH(engine_request, request, &retry->due, queue) {
        if (request->tests_gso && request->awaiting) gso_test_unanswered(requests, request);
        if (retry_take_turn(requests, request)) {
            repeat(requests, request);
        } else {
            hold_back(requests, request, &retry->unanswered);
        }
    }
}
