// Queues gateways for a busy key. A *reservation* is a hidden key with a short TTL that holds one
// gateway's position: a revision, of which the lowest goes first. See reservations.h.
#include "reservations.h"

#define TTL_NS_MIN  (250 * MS_NS)
#define TTL_NS_MAX  (2 * SECOND_NS) // a reservation that stays unchanged for longer is ignored
#define ROUND_TRIPS 4u              // that a reservation lasts beyond the minimum
#define REFUSED_NS  SECOND_NS // for which the gateway does without a reservation after a failure

struct reservation { // of another gateway
    uint64_t gateway, position, heard_ns;
};

struct reservation_request {
    struct reservations *reservations;
    struct plan plan;
    void *task;
};

static struct upstream *own_upstream(const struct reservations *reservations) {
    return reservations->reserver->keyspace->own;
}

static uint64_t now_ns(const struct reservations *reservations) {
    return keyspace_now_ns(reservations->reserver->keyspace);
}

static uint64_t ttl_ns(const struct reservations *reservations) {
    return min_u64(TTL_NS_MIN + ROUND_TRIPS * reservations->reserver->round_trip_ns, TTL_NS_MAX);
}

static struct stored_name own_name(const struct reservations *reservations) {
    return names_of_reservation(*reservations->queue_name, reservations->reserver->keyspace->id);
}

// ---------------------------------------------------------------- reading

static guint count_others(const struct reservations *reservations) {
    return reservations->others != NULL ? reservations->others->len : 0;
}

static struct reservation *other_at(const struct reservations *reservations, guint index) {
    return &g_array_index(reservations->others, struct reservation, index);
}

void reservations_on_event(struct reservations *reservations, uint64_t gateway,
                           const struct version *event) {
    uint64_t position = names_read_number(version_value(event));
    if (position == 0 && event->number != 0) position = event->modified;
    if (gateway == reservations->reserver->keyspace->id) {
        if (position > reservations->position && reservations->written_ns != 0) {
            reservations->reserver->round_trip_ns = now_ns(reservations) - reservations->written_ns;
            reservations->is_asking = false;
        }
        reservations->position = position;
        return;
    }
    for (guint i = count_others(reservations); i-- > 0;)
        if (other_at(reservations, i)->gateway == gateway)
            g_array_remove_index_fast(reservations->others, i);
    if (position == 0) return;
    const struct reservation reservation = {gateway, position, now_ns(reservations)};
    if (reservations->others == NULL)
        reservations->others = g_array_new(FALSE, FALSE, sizeof reservation);
    g_array_append_val(reservations->others, reservation);
}

void reservations_forget(struct reservations *reservations) {
    g_clear_pointer(&reservations->others, g_array_unref);
    reservations->position = 0;
    reservations->is_asking = false;
}

bool reservations_have_others(const struct reservations *reservations) {
    return count_others(reservations) > 0;
}

bool reservations_are_ahead(const struct reservations *reservations) {
    for (guint i = 0; i < count_others(reservations); i++)
        if (reservations->position == 0 ||
            other_at(reservations, i)->position < reservations->position)
            return true;
    return false;
}

bool reservations_are_idle(const struct reservations *reservations) {
    return !reservations_have_others(reservations) && reservations->position == 0 &&
           !reservations->is_asking && reservations->commits == 0;
}

// ---------------------------------------------------------------- writing

// Every identity could read a reservation whose name is that of a shared internal key.
bool reservations_may_write(const struct reservations *reservations,
                            const struct upstream *upstream) {
    struct stored_name stored = own_name(reservations);
    if (upstream == NULL || stored.data[0] == WIRE_INTERNAL_SHARED) return false;
    uint8_t end[WIRE_NAME_MAX];
    struct bytes name =
        bytes_after(stored_bytes(&stored), mirror_prefix(upstream->keyspace->mirror).length);
    return upstream_may(upstream, WIRE_MAY_WRITE, range_of_prefix(name, end));
}

static struct upstream *choose_upstream(const struct reservations *reservations,
                                        struct upstream *upstream) {
    if (reservations->refused_ns != 0 &&
        now_ns(reservations) < reservations->refused_ns + REFUSED_NS)
        return NULL;
    if (reservations_may_write(reservations, own_upstream(reservations)))
        return own_upstream(reservations);
    return reservations_may_write(reservations, upstream) ? upstream : NULL;
}

static void plan_reservation(struct reservations *reservations, struct plan *plan,
                             uint64_t position) {
    struct stored_name name = own_name(reservations);
    reservations->written_ns = now_ns(reservations);
    plan_put_as(plan, stored_bytes(&name),
                (struct bytes){(const uint8_t *)&position, sizeof position},
                (struct conclave_step){.flags = CONCLAVE_STEP_INTERNAL,
                                       .ttl_ms = ttl_ns(reservations) / MS_NS});
}

void reservations_plan_asking(struct reservations *reservations, struct plan *plan) {
    metrics[COUNT_RESERVATIONS]++;
    plan_reservation(reservations, plan, 0);
}

void reservations_plan_withdrawal(const struct reservations *reservations, struct plan *plan) {
    struct stored_name name = own_name(reservations);
    plan_delete_internal(plan, stored_bytes(&name));
}

static void note_refusal(struct reservations *reservations) {
    metrics[COUNT_RESERVATIONS_FAILED]++;
    reservations->refused_ns = max_u64(now_ns(reservations), 1);
    reservations->is_asking = false;
}

static void end_sending(struct reservation_request *sending, enum wire_status_code status) {
    g_assert(sending->reservations->commits > 0);
    sending->reservations->commits--;
    if (status != WIRE_OK) note_refusal(sending->reservations);
    plan_clear(&sending->plan);
    g_free(sending->task);
    g_free(sending);
}

static void on_commit_done(void *context, struct conclave_result *result, uint16_t detail) {
    struct reservation_request *sending = context;
    struct reservations *reservations = sending->reservations;
    end_sending(sending, (enum wire_status_code)result->status);
    reservations->reserver->on_commit_done(reservations);
}

// Owns the plan. A reservation bypasses the upstream's backlog, where it would get too old.
static void send_plan(struct reservations *reservations, struct upstream *upstream,
                      struct plan plan) {
    struct reservation_request *sending = g_new(struct reservation_request, 1);
    *sending = (struct reservation_request){reservations, plan, g_malloc(engine_task_bytes())};
    const struct engine_transaction transaction = {
        .steps = (const void *)plan.steps->data, .count = 1, .needs_no_results = true};
    reservations->commits++;
    upstream->wake(upstream);
    enum wire_status_code status =
        engine_transact(upstream->engine, now_ns(reservations), &transaction,
                        &(struct engine_task){sending->task, on_commit_done, sending});
    if (status != WIRE_OK) end_sending(sending, status);
}

bool reservations_ask(struct reservations *reservations, struct upstream *upstream) {
    if ((upstream = choose_upstream(reservations, upstream)) == NULL) return false;
    struct plan plan = {upstream->keyspace->mirror};
    reservations_plan_asking(reservations, &plan);
    reservations->is_asking = true;
    send_plan(reservations, upstream, plan);
    return reservations->is_asking;
}

// If no upstream can delete the reservation, it expires.
void reservations_withdraw(struct reservations *reservations, struct upstream *upstream) {
    reservations->position = 0;
    if ((upstream = choose_upstream(reservations, upstream)) == NULL) return;
    struct plan plan = {upstream->keyspace->mirror};
    reservations_plan_withdrawal(reservations, &plan);
    send_plan(reservations, upstream, plan);
}

void reservations_tick(struct reservations *reservations, struct upstream *upstream) {
    uint64_t age_ns = now_ns(reservations) - reservations->written_ns;
    for (guint i = count_others(reservations); i-- > 0;)
        if (now_ns(reservations) > other_at(reservations, i)->heard_ns + TTL_NS_MAX)
            g_array_remove_index_fast(reservations->others, i);
    if (reservations->is_asking && age_ns > TTL_NS_MAX) note_refusal(reservations);
    if (upstream == NULL || reservations->position == 0 || reservations->is_asking ||
        age_ns < ttl_ns(reservations) / 2 || !reservations_are_ahead(reservations) ||
        (upstream = choose_upstream(reservations, upstream)) == NULL)
        return;
    struct plan plan = {upstream->keyspace->mirror};
    plan_reservation(reservations, &plan, reservations->position);
    send_plan(reservations, upstream, plan);
}
