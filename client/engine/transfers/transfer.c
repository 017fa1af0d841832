// Transfers share a fixed number of *slots*, each for one open request. The oldest transfer of a
// queue gets a free slot first, but it never gets all of them. Background transfers have a queue of
// their own, and the two queues are served alternately.
//
// A *window* says how many slots may be in use. It starts small and doubles with each round trip,
// as in TCP's slow start. A part is answered when it is committed, so the window also limits what
// this client has in the log before the commands of others. On a slow line, or with a slow disk,
// the parts would queue up there, and renewals would wait behind them. So the window shrinks while
// answers take much longer than the fastest ones, as in LEDBAT (RFC 6817).
//
// A transfer counts as one operation of the caller, and has a deadline. Its requests have none.
// Each of its answers restarts its timeout. While it waits for a slot, so do the answers of the
// transfers before it. A transfer has a limited number of requests, so it always ends.
#include "private.h"

#define WINDOW_FIRST    16u
#define WINDOW_MIN      2u
#define QUEUEING_NS_MAX (30 * MS_NS)
// Other changes of the handle queue behind the parts that wait, for example for room in a session.
// So many are enough to make the engine open the next session.
#define UNSENT_MAX WIRE_SESSION_WINDOW

void transfers_place(struct engine_transfers *transfers, struct layout *layout,
                     struct engine_requests *requests) {
    uint32_t count = transfer_slots(&requests->options);
    transfers->requests = requests;
    transfers->window = WINDOW_FIRST;
    transfers->slots = layout_array(layout, count, sizeof *transfers->slots);
    cleanup_place(transfers, layout);
    while (transfers->slots && count-- > 0)
        list_append(&transfers->free_slots, &transfers->slots[count].link);
}

// The search is short, because most transfers have the whole timeout.
static void insert_by_deadline(struct engine_transfers *transfers, struct transfer *transfer) {
    struct list_link *next = NULL;
    for (struct list_link *before = transfers->all.last;
         before && OBJECT_OF(before, transfer, by_deadline)->deadline_ns > transfer->deadline_ns;
         before = before->previous)
        next = before;
    list_insert(&transfers->all, &transfer->by_deadline, next);
}

// From the latest answer to any transfer. Only a result ends the wait for `kept_until_ns`.
static void restart_timeout(struct engine_transfers *transfers, struct transfer *transfer) {
    const struct engine_requests *requests = transfers->requests;
    uint64_t deadline_ns = time_add(transfers->answered_ns, requests->options.timeout_ns);
    if (transfers->answered_ns == 0 || (deadline_ns <= transfer->deadline_ns && !transfer->decided))
        return;
    transfer->deadline_ns = deadline_ns;
    list_remove(&transfer->by_deadline);
    insert_by_deadline(transfers, transfer);
}

void *transfer_create(struct engine_transfers *transfers, const struct transfer_kind *kind,
                      size_t bytes, struct transfer_parameters order) {
    if (transfers->requests->owned >= transfers->requests->options.operations) {
        requests_count(transfers->requests, ENGINE_COUNT_LIMIT);
        return NULL;
    }
    transfers->requests->owned++;
    struct transfer *transfer = memset(requests_take_block(transfers->requests), 0, bytes);
    transfer->kind = kind;
    transfer->transfers = transfers;
    transfer->order = ++transfers->requests->order;
    transfer->deadline_ns =
        order.deadline_ns != 0
            ? order.deadline_ns
            : time_add(transfers->requests->now_ns, transfers->requests->options.timeout_ns);
    transfer->deadline_ns = max_u64(transfer->deadline_ns, order.kept_until_ns);
    transfer->task_deadline_ns = order.task_deadline_ns;
    transfer->is_background = order.is_background;
    transfer->done = order.done;
    transfer->context = order.context;
    insert_by_deadline(transfers, transfer);
    list_append(&transfers->ready[transfer->is_background], &transfer->ready);
    requests_wake_at(transfers->requests, transfer->deadline_ns);
    return transfer;
}

// ---------------------------------------------------------------- ending

void transfer_decide(struct transfer *transfer, const struct engine_result *answer) {
    transfer->decided = true;
    transfer->result = (struct engine_result){.op = transfer->kind->op,
                                              .status = answer->status,
                                              .detail = answer->detail,
                                              .token = answer->token,
                                              .amount = answer->amount,
                                              .index = answer->index,
                                              .attempts = answer->attempts};
    transfer->trouble = transfer->transfers->requests->trouble;
    transfer->dates = transfer->transfers->requests->dates;
}

static void set_status(struct transfer *transfer, enum wire_status_code status) {
    transfer_decide(transfer, &(struct engine_result){.status = status});
}

static void free_slot(struct engine_transfers *transfers, struct engine_slot *slot) {
    transfers->reads -= slot->reads;
    list_remove(&slot->unsent);
    list_append(&transfers->free_slots, &slot->link);
}

static void cancel_requests(struct engine_transfers *transfers, struct transfer *transfer) {
    EACH(engine_slot, slot, &transfer->slots, link) {
        request_cancel(transfers->requests, slot->request);
        free_slot(transfers, slot);
    }
    list_remove(&transfer->ready);
}

static void end_transfer(struct engine_transfers *transfers, struct transfer *transfer) {
    const struct transfer ended = *transfer;
    cancel_requests(transfers, transfer);
    list_remove(&transfer->by_deadline);
    requests_free_block(transfers->requests, transfer);
    transfers->requests->owned--;
    if (ended.trouble != TROUBLE_NONE) { // later answers have cleared it
        transfers->requests->trouble = ended.trouble;
        transfers->requests->detail = ended.result.detail;
        transfers->requests->dates = ended.dates;
    }
    // A task begins again if a value is gone, and that could go on for ever.
    if (ended.task_deadline_ns && ended.result.status != WIRE_NOT_FOUND)
        *ended.task_deadline_ns = max_u64(*ended.task_deadline_ns, ended.deadline_ns);
    if (ended.done) ended.done(ended.context, &ended.result);
}

// Ends it without waiting for answers. `status` is for a transfer that has certainly changed
// nothing.
static void stop_transfer(struct engine_transfers *transfers, struct transfer *transfer,
                          enum wire_status_code status) {
    bool may_have_happened = false;
    EACH(engine_slot, slot, &transfer->slots, link) {
        const struct engine_request *request = slot->request;
        if (request->wire.op == WIRE_OP_COMMIT && request->attempts > 0) may_have_happened = true;
        if (request->awaiting && status == ENGINE_TIMEOUT)
            route_silence(transfers->requests, request->target, request->last_sent_ns);
    }
    if (may_have_happened) {
        set_status(transfer, status == ENGINE_CLOSED ? ENGINE_CLOSED : WIRE_UNKNOWN);
        requests_count(transfers->requests, ENGINE_COUNT_UNKNOWN);
    } else if (!transfer->decided) {
        set_status(transfer, status);
        if (status == ENGINE_TIMEOUT) requests_count(transfers->requests, ENGINE_COUNT_TIMEOUTS);
    }
    end_transfer(transfers, transfer);
}

static struct transfer *next_due(const struct engine_transfers *transfers) {
    return OBJECT_OF(transfers->all.first, transfer, by_deadline);
}

void transfer_tick(struct engine_transfers *transfers) {
    struct transfer *due;
    while ((due = next_due(transfers)) && requests_is_due(transfers->requests, due->deadline_ns)) {
        if (due->ready.list && due->slots.count == 0) restart_timeout(transfers, due);
        if (due->deadline_ns <= transfers->requests->now_ns)
            stop_transfer(transfers, due, ENGINE_TIMEOUT);
    }
}

void transfer_close_all(struct engine_transfers *transfers) {
    while (next_due(transfers)) stop_transfer(transfers, next_due(transfers), ENGINE_CLOSED);
    cleanup_drop_all(transfers);
}

void transfer_give_up(struct engine_transfers *transfers, const void *context) {
    EACH(transfer, transfer, &transfers->all, by_deadline) {
        if (transfer->context != context) continue;
        stop_transfer(transfers, transfer, WIRE_CANCELLED);
        return;
    }
    request_abandon(transfers->requests, context);
}

void transfer_leave_changes_to_parent(struct engine_transfers *transfers) {
    struct list *all = &transfers->all;
    transfers->forks++;
    EACH(transfer, transfer, all, by_deadline) {
        if (!wire_op_is_logged(transfer->kind->op)) continue;
        cancel_requests(transfers, transfer);
        set_status(transfer, WIRE_UNKNOWN);
        transfer->deadline_ns = 0;
        if (all->first != &transfer->by_deadline)
            list_insert(all, &transfer->by_deadline, all->first);
    }
    cleanup_drop_all(transfers);
}

// ---------------------------------------------------------------- requests

// Few transfers are older than one that has had a slot, so the search is short.
static void make_ready(struct engine_transfers *transfers, struct transfer *transfer) {
    if (transfer->ready.list) return;
    struct list *queue = &transfers->ready[transfer->is_background];
    struct list_link *next = queue->first;
    while (next && OBJECT_OF(next, transfer, ready)->order < transfer->order) next = next->next;
    list_insert(queue, &transfer->ready, next);
}

static uint32_t slots_in_use(const struct engine_transfers *transfers) {
    return transfer_slots(&transfers->requests->options) - transfers->free_slots.count;
}

// With the smallest window, a delay is not our own doing: a disk or the path has become slower.
static void adapt_window(struct engine_transfers *transfers, const struct engine_slot *slot,
                         const struct engine_result *answer) {
    if (answer->attempts == 0) return;
    uint64_t ns = transfers->requests->now_ns - answer->first_sent_ns;
    uint64_t *shortest_ns = &transfers->shortest_ns[slot->reads];
    if (*shortest_ns == 0 || ns < *shortest_ns || transfers->window == WINDOW_MIN)
        *shortest_ns = ns;
    if (ns > 2 * *shortest_ns + QUEUEING_NS_MAX)
        transfers->window =
            max_u32(min_u32(transfers->window, slots_in_use(transfers)), WINDOW_MIN + 1) - 1;
    else if (2 * slots_in_use(transfers) >= transfers->window)
        transfers->window++;
}

static void transfer_on_answer(void *context, const struct engine_result *answer) {
    struct engine_slot *slot = context;
    struct transfer *transfer = OBJECT_OF(slot->link.list, transfer, slots);
    struct engine_transfers *transfers = transfer->transfers;
    adapt_window(transfers, slot, answer);
    free_slot(transfers, slot);
    bool has_ended = transfer->kind->answered(transfer, slot->label, answer);
    transfers->answered_ns = transfers->requests->now_ns;
    restart_timeout(transfers, transfer);
    if (has_ended)
        end_transfer(transfers, transfer);
    else
        make_ready(transfers, transfer);
}

static bool has_share_of_slots(const struct engine_transfers *transfers,
                               const struct transfer *transfer) {
    const struct engine_slot *first = OBJECT_OF(transfer->slots.first, engine_slot, link);
    uint32_t slots = min_u32(transfers->window, transfer_slots(&transfers->requests->options));
    if (first && first->reads) slots = min_u32(slots, TRANSFER_READS_MAX);
    return transfer->slots.count >= slots * 3 / 4;
}

// False: it has to wait for an answer.
static bool start_request(struct engine_transfers *transfers, struct transfer *transfer) {
    if (has_share_of_slots(transfers, transfer)) return false;
    _Alignas(8) uint8_t room[WIRE_VALUE_MAX];
    struct engine_slot *slot = OBJECT_OF(transfers->free_slots.last, engine_slot, link);
    struct engine_call call;
    if (!transfer->kind->next(transfer, &call, &slot->label, room)) return false;
    if (transfer->slots.count == 0) restart_timeout(transfers, transfer);
    call.timeout_ns = NEVER;
    list_append(&transfers->unsent, &slot->unsent);
    slot->reads = !wire_op_is_logged(call.op);
    transfers->reads += slot->reads;
    list_append(&transfer->slots, &slot->link);
    slot->request = request_create(transfers->requests, &call, false, transfer_on_answer, slot);
    return true;
}

static bool may_start_request(struct engine_transfers *transfers) {
    if (!transfers->free_slots.first || slots_in_use(transfers) >= transfers->window ||
        transfers->reads == TRANSFER_READS_MAX)
        return false;
    if (transfers->unsent.count < UNSENT_MAX) return true;
    EACH(engine_slot, slot, &transfers->unsent, unsent) {
        if (slot->request->attempts > 0) list_remove(&slot->unsent);
    }
    return transfers->unsent.count < UNSENT_MAX;
}

void transfer_start_requests(struct engine_transfers *transfers) {
    while (transfers_are_ready(transfers) && may_start_request(transfers)) {
        if (transfers->ready[!transfers->last_served].first)
            transfers->last_served = !transfers->last_served;
        struct transfer *transfer =
            OBJECT_OF(transfers->ready[transfers->last_served].first, transfer, ready);
        if (!start_request(transfers, transfer)) list_remove(&transfer->ready);
    }
}
