// Lets writers that conflict on a busy key take turns, within and between gateways. review() makes
// all decisions about a queue, and runs after each change. See key_queues.h.
#include "key_queues.h"

#include <sys/random.h>

#include "reservations.h"

#define TENURE_NS  (5 * MS_NS)  // for which a gateway keeps a key that other gateways wait for
#define PACED_NS   (50 * MS_NS) // for which others wait for a holder that has the quota `requests`
#define LOSSES_MAX 3u // failed guards at the first place. A commit in flight can cause one

struct key_queue {
    struct reservations reservations;
    struct key_queues *key_queues;
    struct bytes *name;
    struct contender *holder;
    GQueue waiting, writers; // contenders that guard the key, and those that only write it
    uint64_t begun_ns;       // when the gateway has begun to use its reservation
    uint64_t begun_position; // of that reservation
    uint64_t held_ns;        // when the holder got the queue
    uint32_t losses;         // failed guards of the holder
    bool needs_reservation;  // the holder's guard has failed, so the rival is elsewhere
};

struct key_queues {
    struct reserver reserver;
    struct mirror_listener listener;
    GHashTable *by_name;
    uint32_t prefixes, lengths[WIRE_NAME_MAX + 1]; // queues for prefixes: all, and by length
    bool has_stopped;
};

static uint64_t now_ns(const struct key_queues *key_queues) {
    return keyspace_now_ns(key_queues->reserver.keyspace);
}

// ---------------------------------------------------------------- the table

static void count(struct key_queues *key_queues, struct bytes name, uint32_t change) {
    struct bytes stem;
    metrics[GAUGE_BUSY_KEYS] += (uint64_t)(int32_t)change;
    if (!names_read_key_queue(name, &stem)) return;
    key_queues->prefixes += change;
    key_queues->lengths[stem.length] += change;
}

static struct key_queue *obtain(struct key_queues *key_queues, struct bytes name) {
    struct key_queue *key_queue = g_hash_table_lookup(key_queues->by_name, &name);
    if (key_queue != NULL) return key_queue;
    key_queue = g_new0(struct key_queue, 1);
    key_queue->key_queues = key_queues;
    key_queue->reservations.reserver = &key_queues->reserver;
    key_queue->reservations.queue_name = key_queue->name = bytes_copy(name);
    g_hash_table_insert(key_queues->by_name, key_queue->name, key_queue);
    count(key_queues, name, 1);
    return key_queue;
}

static void free_queue(gpointer value) {
    struct key_queue *key_queue = value;
    g_assert(key_queue->holder == NULL &&
             key_queue->waiting.length + key_queue->writers.length == 0);
    count(key_queue->key_queues, *key_queue->name, UINT32_MAX);
    reservations_forget(&key_queue->reservations);
    g_free(key_queue->name);
    g_free(key_queue);
}

static struct stored_name name_for_guard(const struct key_queues *key_queues,
                                         const struct conclave_step *guard) {
    const struct range range = {{guard->name, guard->name_length},
                                {guard->value, guard->value_length}};
    if (guard->kind != CONCLAVE_IF_RANGE) return names_of_key_queue(range.from, false);
    size_t least = mirror_prefix(key_queues->reserver.keyspace->mirror).length;
    return names_of_key_queue(bytes_head(range.from, MAX(names_shared_prefix(range).length, least)),
                              true);
}

// ---------------------------------------------------------------- deciding

static struct contender *first_waiter(struct key_queue *key_queue) {
    return g_queue_peek_head(key_queue->waiting.length > 0 ? &key_queue->waiting
                                                           : &key_queue->writers);
}

static void wake_first(GQueue *queue) {
    struct contender *contender = g_queue_pop_head_link(queue)->data;
    contender->wake(contender);
}

static gint compare_queues(const struct key_queue *a, const struct key_queue *b) {
    return bytes_compare(*a->name, *b->name);
}

static void hold(struct key_queue *key_queue, struct contender *contender) {
    g_assert(key_queue->holder == NULL);
    key_queue->holder = contender;
    key_queue->held_ns = now_ns(key_queue->key_queues);
    key_queue->losses = 0;
    if (contender->held == NULL) contender->held = g_ptr_array_new();
    guint at = contender->held->len;
    while (at > 0 && compare_queues(contender->held->pdata[at - 1], key_queue) > 0) at--;
    g_ptr_array_insert(contender->held, (gint)at, key_queue);
}

// Will the gateway's time with the key be over after `more_ns`?
static bool tenure_is_over(const struct key_queue *key_queue, uint64_t more_ns) {
    return key_queue->reservations.position == key_queue->begun_position &&
           reservations_have_others(&key_queue->reservations) &&
           now_ns(key_queue->key_queues) + more_ns >= key_queue->begun_ns + TENURE_NS;
}

// A gateway that can't write a reservation does not wait for others, or it would starve.
static bool waits_for_others(struct key_queue *key_queue, struct upstream *upstream) {
    struct reservations *reservations = &key_queue->reservations;
    if (reservations->is_asking) return true;
    if (reservations->position != 0 && reservations_are_ahead(reservations)) return true;
    bool asks = reservations->position != 0
                    ? tenure_is_over(key_queue, 0)
                    : key_queue->needs_reservation || reservations_have_others(reservations);
    return asks && reservations_ask(reservations, upstream);
}

static void grant(struct key_queue *key_queue) { // wakes all writers, and the next holder
    if (key_queue->begun_position != key_queue->reservations.position)
        key_queue->begun_ns = now_ns(key_queue->key_queues);
    key_queue->begun_position = key_queue->reservations.position;
    key_queue->needs_reservation = false;
    for (; key_queue->writers.length > 0; wake_first(&key_queue->writers))
        ((struct contender *)key_queue->writers.head->data)->may_write = true;
    if (key_queue->waiting.length == 0) return;
    hold(key_queue, key_queue->waiting.head->data);
    wake_first(&key_queue->waiting);
}

// May free the queue. `upstream` is that of the job that has just held the queue, or NULL.
static void review(struct key_queue *key_queue, struct upstream *upstream) {
    struct reservations *reservations = &key_queue->reservations;
    struct contender *first = first_waiter(key_queue);
    if (key_queue->holder != NULL || key_queue->key_queues->has_stopped) return;
    if (first != NULL) {
        upstream = first->upstream;
        if (waits_for_others(key_queue, upstream)) return;
        grant(key_queue);
        if (key_queue->holder != NULL) return;
    }
    if (reservations->position != 0 && !reservations->is_asking &&
        !reservations_are_ahead(reservations))
        reservations_withdraw(reservations, upstream);
    if (reservations_are_idle(reservations))
        g_hash_table_remove(key_queue->key_queues->by_name, key_queue->name);
}

// ---------------------------------------------------------------- contenders

// Releases all queues if `first` is NULL, and otherwise `first` and those with later names.
static void release_from(struct contender *contender, const struct key_queue *first) {
    GPtrArray *held = contender->held;
    if (held == NULL) return;
    while (held->len > 0 &&
           (first == NULL || compare_queues(held->pdata[held->len - 1], first) >= 0)) {
        struct key_queue *key_queue = g_ptr_array_steal_index(held, held->len - 1);
        g_assert(key_queue->holder == contender);
        key_queue->holder = NULL;
        if (key_queue != first) review(key_queue, contender->upstream);
    }
    if (held->len == 0) g_clear_pointer(&contender->held, g_ptr_array_unref);
}

void key_queues_release(struct contender *contender) {
    release_from(contender, NULL);
}

static void wait_in(struct contender *contender, struct key_queue *key_queue, GQueue *queue) {
    contender->node = (GList){.data = contender};
    (key_queue->holder == contender ? g_queue_push_head_link
                                    : g_queue_push_tail_link)(queue, &contender->node);
    release_from(contender, key_queue);
    review(key_queue, NULL);
}

struct queue_need { // a key queue that a plan must pass
    struct key_queue *key_queue;
    bool guards; // the plan guards the key, and does not only write it
};

static gint compare_needs(gconstpointer left, gconstpointer right) {
    const struct queue_need *a = left, *b = right;
    return a->key_queue != b->key_queue ? compare_queues(a->key_queue, b->key_queue)
                                        : b->guards - a->guards;
}

static void add_need(GArray *needs, const struct key_queues *key_queues, struct stored_name stored,
                     bool guards) {
    struct bytes name = stored_bytes(&stored);
    const struct queue_need need = {g_hash_table_lookup(key_queues->by_name, &name), guards};
    if (need.key_queue != NULL) g_array_append_val(needs, need);
}

// The deletion of a range counts as a write of its first name.
static GArray *find_needs(const struct key_queues *key_queues, const struct plan *plan) {
    GArray *needs = g_array_new(FALSE, FALSE, sizeof(struct queue_need));
    for (uint32_t i = 0; i < plan->guards + plan->actions; i++) {
        const struct conclave_step *step = &g_array_index(plan->steps, struct conclave_step, i);
        const struct bytes name = {step->name, step->name_length};
        add_need(needs, key_queues, name_for_guard(key_queues, step), i < plan->guards);
        for (size_t k = 0; i >= plan->guards && key_queues->prefixes > 0 && k <= name.length; k++)
            if (key_queues->lengths[k] > 0)
                add_need(needs, key_queues, names_of_key_queue(bytes_head(name, k), true), false);
    }
    g_array_sort(needs, compare_needs);
    return needs;
}

static struct key_queues *key_queues_of(const struct contender *contender) {
    struct key_queues *key_queues = contender->upstream->keyspace->key_queues;
    return key_queues != NULL && !key_queues->has_stopped ? key_queues : NULL;
}

bool key_queues_take(struct contender *contender, const struct plan *plan) {
    struct key_queues *key_queues = key_queues_of(contender);
    if (key_queues == NULL || g_hash_table_size(key_queues->by_name) == 0) return true;
    g_autoptr(GArray) needs = find_needs(key_queues, plan);
    for (guint i = 0; i < needs->len; i++) {
        const struct queue_need *need = &g_array_index(needs, struct queue_need, i);
        struct key_queue *key_queue = need->key_queue;
        if (key_queue->holder == contender ||
            (!need->guards &&
             (contender->may_write || reservations_are_idle(&key_queue->reservations))))
            continue;
        if (key_queue->holder == NULL && first_waiter(key_queue) == NULL &&
            !reservations_have_others(&key_queue->reservations)) {
            if (need->guards) hold(key_queue, contender);
            continue;
        }
        metrics[COUNT_COMMITS_QUEUED]++;
        wait_in(contender, key_queue, need->guards ? &key_queue->waiting : &key_queue->writers);
        return false;
    }
    return true;
}

bool key_queues_lose(struct contender *contender, const struct conclave_step *guard) {
    struct key_queues *key_queues = key_queues_of(contender);
    if (key_queues == NULL) return false;
    struct stored_name name = name_for_guard(key_queues, guard);
    struct key_queue *key_queue = obtain(key_queues, stored_bytes(&name));
    if (key_queue->holder == contender && key_queue->reservations.position != 0 &&
        ++key_queue->losses < LOSSES_MAX)
        return false;
    key_queue->needs_reservation |= key_queue->holder == contender;
    wait_in(contender, key_queue, &key_queue->waiting);
    return true;
}

// A gateway that has no more jobs for the key usually gets one soon. So it reserves a new place,
// unless a reservation that it does not use would hold up the others for long.
static void hand_over(struct key_queue *key_queue, bool is_first, struct plan *plan) {
    struct reservations *reservations = &key_queue->reservations;
    const struct reserver *reserver = reservations->reserver;
    bool has_waiters = first_waiter(key_queue) != NULL;
    bool expects_more = is_first && reservations_have_others(reservations) &&
                        reserver->round_trip_ns < TENURE_NS &&
                        reservations_may_write(reservations, reserver->keyspace->own);
    if (has_waiters && !tenure_is_over(key_queue, reserver->round_trip_ns)) return;
    if (has_waiters || expects_more)
        reservations_plan_asking(reservations, plan);
    else
        reservations_plan_withdrawal(reservations, plan);
}

void key_queues_hand_over(const struct contender *contender, struct plan *plan) {
    for (guint i = 0; contender->held != NULL && i < contender->held->len; i++) {
        struct key_queue *key_queue = contender->held->pdata[i];
        if (key_queue->reservations.position != 0 && plan_fits(plan, WIRE_LONG_STEPS_MAX - 1) &&
            reservations_may_write(&key_queue->reservations, contender->upstream))
            hand_over(key_queue, i == 0, plan);
    }
}

// ---------------------------------------------------------------- the gateway

static void on_internal_event(void *context, const struct version *event) {
    struct key_queues *key_queues = context;
    struct bytes name;
    uint64_t gateway;
    if (key_queues->has_stopped ||
        !names_read_reservation(mirror_prefix(key_queues->reserver.keyspace->mirror),
                                event->key->name, &name, &gateway))
        return;
    struct key_queue *key_queue = obtain(key_queues, name);
    reservations_on_event(&key_queue->reservations, gateway, event);
    review(key_queue, NULL);
}

static void on_reservation_done(struct reservations *reservations) {
    review(OBJECT_OF(reservations, key_queue, reservations), NULL);
}

static void wake_overdue(GQueue *queue, uint64_t time_ns) {
    while (queue->length > 0 && ((struct contender *)queue->head->data)->deadline_ns <= time_ns)
        wake_first(queue);
}

// Moves the contenders of this identity to the back. Returns whether other identities wait.
static bool let_others_pass(GQueue *queue, const struct share *share) {
    guint own = 0;
    GList *next = queue->head;
    for (guint left = queue->length; left > 0; left--) {
        GList *node = next;
        next = next->next;
        if (((struct contender *)node->data)->upstream->share != share) continue;
        g_queue_unlink(queue, node);
        g_queue_push_tail_link(queue, node);
        own++;
    }
    return own < queue->length;
}

// The holder's quota can make a commit take seconds. That commit goes on without the queue.
static void evict_slow_holder(struct key_queue *key_queue) {
    struct contender *holder = key_queue->holder;
    if (holder == NULL || !share_is_paced(holder->upstream->share) ||
        now_ns(key_queue->key_queues) < key_queue->held_ns + PACED_NS)
        return;
    bool has_rivals = let_others_pass(&key_queue->waiting, holder->upstream->share);
    if (!let_others_pass(&key_queue->writers, holder->upstream->share) && !has_rivals) return;
    metrics[COUNT_KEY_QUEUES_YIELDED]++;
    g_ptr_array_remove(holder->held, key_queue);
    if (holder->held->len == 0) g_clear_pointer(&holder->held, g_ptr_array_unref);
    key_queue->holder = NULL;
}

// The next tick frees the queues.
static void forget_all(void *context) {
    GHashTableIter each;
    g_hash_table_iter_init(&each, ((struct key_queues *)context)->by_name);
    for (gpointer value; g_hash_table_iter_next(&each, NULL, &value);) {
        struct key_queue *key_queue = value;
        reservations_forget(&key_queue->reservations);
        wake_overdue(&key_queue->waiting, UINT64_MAX);
        wake_overdue(&key_queue->writers, UINT64_MAX);
    }
}

struct key_queues *key_queues_create(struct keyspace *keyspace) {
    struct key_queues *key_queues = g_new0(struct key_queues, 1);
    while (keyspace->id == 0) (void)!getrandom(&keyspace->id, sizeof keyspace->id, 0);
    key_queues->reserver = (struct reserver){keyspace, .on_commit_done = on_reservation_done};
    key_queues->listener = (struct mirror_listener){on_internal_event, forget_all, key_queues};
    key_queues->by_name = table_of_bytes_with_values(NULL, free_queue);
    mirror_listen(keyspace->mirror, &key_queues->listener);
    return key_queues;
}

void key_queues_tick(struct key_queues *key_queues) {
    g_autoptr(GList) all = g_hash_table_get_values(key_queues->by_name);
    for (GList *each = all; each != NULL; each = each->next) {
        struct key_queue *key_queue = each->data;
        wake_overdue(&key_queue->waiting, now_ns(key_queues));
        wake_overdue(&key_queue->writers, now_ns(key_queues));
        evict_slow_holder(key_queue);
        const struct contender *first = first_waiter(key_queue);
        reservations_tick(&key_queue->reservations, first != NULL ? first->upstream : NULL);
        review(key_queue, NULL);
    }
}

void key_queues_stop(struct key_queues *key_queues) {
    key_queues->has_stopped = true;
    forget_all(key_queues);
}

void key_queues_free(struct key_queues *key_queues) {
    mirror_unlisten(key_queues->reserver.keyspace->mirror, &key_queues->listener);
    g_hash_table_unref(key_queues->by_name);
    g_free(key_queues);
}
