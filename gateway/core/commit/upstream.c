// An *upstream* is one identity's connection to the cluster. Its requests wait here for a barrier
// (a linearizable read), for the mirror (the local copy of the keys), and for current permissions.
#include "upstream.h"

#include "backlog.h"

#define RIGHTS_NS (30 * SECOND_NS) // for which they are current
#define LEADER_NS (3 * SECOND_NS)  // longer than an election, so that one does not end streams
#define STALL_NS  (500 * MS_NS)    // of a longer time between two ticks, only this much counts

void keyspace_set_cluster_uid(struct keyspace *keyspace, uint64_t cluster_uid) {
    if (keyspace->cluster_uid != cluster_uid) keyspace->acknowledged = 0;
    keyspace->cluster_uid = cluster_uid;
}

static uint64_t silence_ns(const struct keyspace *keyspace, uint64_t now_ns) {
    return keyspace->silent_ns + min_u64(now_ns - keyspace->awake_ns, STALL_NS);
}

void keyspace_tick(struct keyspace *keyspace) {
    uint64_t now_ns = keyspace_now_ns(keyspace);
    metrics[COUNT_STALLS] += keyspace->awake_ns != 0 && now_ns - keyspace->awake_ns > STALL_NS;
    keyspace->silent_ns = silence_ns(keyspace, now_ns);
    keyspace->awake_ns = now_ns;
}

bool keyspace_has_leader(const struct keyspace *keyspace) {
    return keyspace->barrier.cluster_uid != 0 &&
           silence_ns(keyspace, keyspace_now_ns(keyspace)) < LEADER_NS;
}

uint64_t keyspace_time_ns(const struct keyspace *keyspace) {
    return keyspace->barrier.time_ns + (keyspace_now_ns(keyspace) - keyspace->barrier_ns);
}

void upstream_clear(struct upstream *upstream) {
    rights_clear(&upstream->rights);
    rights_clear(&upstream->reading);
}

enum wire_status_code upstream_call(struct upstream *upstream, const struct engine_call *call,
                                    engine_done_fn done, void *context) {
    upstream->wake(upstream);
    return backlog_call(upstream, call, done, context);
}

static void enqueue(GQueue *queue, struct upstream *upstream, struct upstream_wait *wait) {
    wait->upstream = upstream;
    wait->node = (GList){.data = wait};
    g_queue_push_tail_link(queue, &wait->node);
}

// Those who are called back may wait again, and must get into the empty queue.
static GQueue take_all(GQueue *queue) {
    GQueue all = *queue;
    g_queue_init(queue);
    return all;
}

static void end_all(GQueue *queue, enum wire_status_code status) {
    GQueue all = take_all(queue);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct upstream_wait *wait = node->data;
        wait->done(wait->context, status);
    }
}

// ---------------------------------------------------------------- rights

static bool rights_are_new_enough(const struct upstream *upstream) {
    return upstream->rights_access >= upstream->needed_access &&
           upstream->rights_access >= mirror_state(upstream->keyspace->mirror)->access;
}

bool upstream_rights_are_current(const struct upstream *upstream) {
    return !upstream->secure ||
           (upstream->rights_refusals == upstream->keyspace->refusals &&
            rights_are_new_enough(upstream) && upstream_now_ns(upstream) < upstream->rights_end_ns);
}

static bool is_refusal(enum wire_status_code status) {
    return status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
}

static void distrust_rights(struct upstream *upstream, enum wire_status_code status) {
    upstream->rights_ns = upstream->rights_end_ns = 0;
    if (!is_refusal(status)) return;
    upstream->keyspace->refusals += upstream == upstream->keyspace->own;
    if (!upstream->is_refused) upstream->rights_change = ++upstream->keyspace->rights_changes;
    upstream->is_refused = true;
}

static void trust_rights(struct upstream *upstream) {
    upstream->rights_ns = max_u64(upstream_now_ns(upstream), 1);
    upstream->rights_end_ns = upstream->rights_ns + RIGHTS_NS;
    if (upstream->accepted_until_ns != NULL)
        upstream->rights_end_ns =
            min_u64(upstream->rights_end_ns, upstream->accepted_until_ns(upstream));
    upstream->rights_refusals = upstream->keyspace->refusals;
    upstream->is_refused = false;
}

static void end_reading_rights(struct upstream *upstream, enum wire_status_code status) {
    upstream->reads_rights = false;
    rights_clear(&upstream->reading);
    if (status != WIRE_OK) distrust_rights(upstream, status);
    GQueue all = take_all(&upstream->lack_rights);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct upstream_wait *wait = node->data;
        if (status != WIRE_OK || wait->only_rights)
            wait->done(wait->context, status);
        else
            upstream_await(upstream, wait, 0, 0); // so that they don't all run in one slice
    }
}

static void on_rights(void *context, const struct engine_result *result);

static void ask_for_rights(struct upstream *upstream) {
    const struct engine_call call = {.op = WIRE_OP_RIGHTS,
                                     .skip = rights_count(&upstream->reading)};
    upstream->reads_rights = true;
    metrics[COUNT_RIGHTS_READ]++;
    enum wire_status_code status = upstream_call(upstream, &call, on_rights, upstream);
    if (status != WIRE_OK) end_reading_rights(upstream, status);
}

static void on_rights(void *context, const struct engine_result *result) {
    struct upstream *upstream = context;
    if (result->status != WIRE_OK) {
        end_reading_rights(upstream, result->status);
        return;
    }
    if (rights_count(&upstream->reading) > 0 && result->revision != upstream->reading_access) {
        rights_clear(&upstream->reading); // the roles have changed between two pages
        ask_for_rights(upstream);
        return;
    }
    upstream->reading_access = result->revision;
    uint32_t added =
        rights_add(&upstream->reading, (struct bytes){result->value, result->value_length});
    if (rights_count(&upstream->reading) < result->total) {
        if (added > 0)
            ask_for_rights(upstream);
        else
            end_reading_rights(upstream, WIRE_BAD_REQUEST);
        return;
    }
    if (upstream->rights.rules != NULL && !rights_equal(&upstream->rights, &upstream->reading))
        upstream->rights_change = ++upstream->keyspace->rights_changes;
    rights_clear(&upstream->rights);
    upstream->rights = upstream->reading;
    upstream->reading = (struct rights){0};
    const struct share_quotas quotas = rights_quotas(&upstream->rights);
    upstream->requests_per_s = quotas.requests_per_s;
    share_set_quotas(upstream->share, quotas);
    // If a second answer is not newer than the first, the mirror is from another cluster.
    bool may_ask_again = upstream->rights_access != result->revision || upstream->rights_ns == 0;
    upstream->rights_access = result->revision;
    trust_rights(upstream);
    if (rights_are_new_enough(upstream))
        end_reading_rights(upstream, WIRE_OK);
    else if (may_ask_again)
        ask_for_rights(upstream);
    else
        end_reading_rights(upstream, WIRE_BUSY);
}

static void await_rights(struct upstream *upstream, struct upstream_wait *wait, bool only_rights) {
    wait->only_rights = only_rights;
    if (upstream_rights_are_current(upstream)) {
        wait->done(wait->context, WIRE_OK);
        return;
    }
    enqueue(&upstream->lack_rights, upstream, wait);
    if (!upstream->reads_rights) ask_for_rights(upstream);
}

void upstream_await_rights(struct upstream *upstream, struct upstream_wait *wait) {
    await_rights(upstream, wait, true);
}

void upstream_refresh_rights(struct upstream *upstream) {
    if (!upstream->is_refused && !upstream->reads_rights && !upstream_rights_are_current(upstream))
        ask_for_rights(upstream);
}

struct whole_bounds { // memory for a range with the mirror's prefix, as rules see names
    uint8_t from[NAMES_PREFIX_MAX + WIRE_NAME_MAX + 1], to[NAMES_PREFIX_MAX + WIRE_NAME_MAX + 1];
};

// Rules have at most WIRE_NAME_MAX bytes. Longer bounds can only be covered by the same rules as
// their first bytes.
static struct range whole_range(const struct upstream *upstream, struct range range,
                                struct whole_bounds *room) {
    struct bytes prefix = mirror_prefix(upstream->keyspace->mirror);
    return (struct range){names_join(prefix, range.from, room->from, sizeof room->from),
                          range.to.length > 0
                              ? names_join(prefix, range.to, room->to, sizeof room->to)
                              : range_of_prefix(prefix, room->to).to};
}

bool upstream_may(const struct upstream *upstream, uint8_t permission, struct range range) {
    if (!upstream->secure) return true;
    struct whole_bounds room;
    struct range whole = whole_range(upstream, range, &room);
    return rights_cover(&upstream->rights, permission, whole) &&
           (permission != WIRE_MAY_READ ||
            rights_cover(&upstream->keyspace->own->rights, permission, whole));
}

struct denial upstream_denial(const struct upstream *upstream, uint8_t permission,
                              struct range range) {
    struct denial denial = {permission, !range_is_one_name(range)};
    struct whole_bounds room;
    uint8_t gap[WIRE_NAME_MAX];
    struct range rest = whole_range(upstream, range, &room);
    if (rights_skip_covered(&upstream->rights, permission, &rest, gap)) {
        denial.is_for_gateway = true;
        rest = whole_range(upstream, range, &room);
        (void)rights_skip_covered(&upstream->keyspace->own->rights, permission, &rest, gap);
    }
    struct bytes name = bytes_head(rest.from, WIRE_NAME_MAX);
    denial.name.length = (uint8_t)MAX(name.length, 1); // the lowest name is a zero byte
    if (name.length > 0) memcpy(denial.name.data, name.data, name.length);
    return denial;
}

// ---------------------------------------------------------------- the mirror

static void after_mirror(void *context, enum wire_status_code status) {
    struct upstream_wait *wait = context;
    if (status == WIRE_OK)
        await_rights(wait->upstream, wait, false);
    else
        wait->done(wait->context, status);
}

static void prepare_mirror_wait(struct upstream *upstream, struct upstream_wait *wait,
                                uint64_t awaited_revision, uint64_t changed_revision) {
    bool waits = awaited_revision > mirror_state(upstream->keyspace->mirror)->complete;
    wait->upstream = upstream;
    wait->mirror = (struct mirror_wait){
        .awaited_revision = awaited_revision,
        .changed_revision = changed_revision,
        .deadline_ns = waits ? upstream_now_ns(upstream) + upstream->keyspace->timeout_ns : 0,
        .done = after_mirror,
        .context = wait,
        .share = upstream->share};
}

void upstream_await(struct upstream *upstream, struct upstream_wait *wait,
                    uint64_t awaited_revision, uint64_t changed_revision) {
    prepare_mirror_wait(upstream, wait, awaited_revision, changed_revision);
    mirror_await(upstream->keyspace->mirror, &wait->mirror);
}

void upstream_await_later(struct upstream *upstream, struct upstream_wait *wait,
                          uint64_t awaited_revision) {
    prepare_mirror_wait(upstream, wait, awaited_revision, 0);
    mirror_await_later(upstream->keyspace->mirror, &wait->mirror);
}

// ---------------------------------------------------------------- barriers

// The answers of different upstreams can overtake each other. Time also passes between two entries.
static bool is_newest(const struct keyspace *keyspace, const struct wire_barrier *barrier,
                      uint64_t index) {
    if (barrier->cluster_uid != keyspace->barrier.cluster_uid) return true;
    if (index != keyspace->barrier_index) return index > keyspace->barrier_index;
    return barrier->time_ns >= keyspace->barrier.time_ns;
}

static void on_barrier(void *context, const struct engine_result *result) {
    struct upstream *upstream = context;
    struct keyspace *keyspace = upstream->keyspace;
    struct wire_barrier barrier;
    if (upstream->unsent.length > 0) upstream->wake(upstream);
    if (result->status != WIRE_OK || result->value_length < sizeof barrier) {
        metrics[COUNT_BARRIERS_FAILED]++;
        if (is_refusal(result->status)) distrust_rights(upstream, result->status);
        end_all(&upstream->sent, result->status != WIRE_OK ? result->status : WIRE_BAD_REQUEST);
        return;
    }
    memcpy(&barrier, result->value, sizeof barrier);
    upstream->needed_access = barrier.access;
    if (is_newest(keyspace, &barrier, result->index)) {
        keyspace->barrier = barrier;
        keyspace->barrier_index = result->index;
    }
    keyspace_tick(keyspace);
    keyspace->barrier_ns = keyspace->awake_ns;
    keyspace->silent_ns = 0;
    GQueue all = take_all(&upstream->sent);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct upstream_wait *wait = node->data;
        if (wait->only_barrier)
            wait->done(wait->context, WIRE_OK);
        else if (barrier.cluster_uid != keyspace->cluster_uid)
            wait->done(wait->context, WIRE_COMPACTED);
        else // revisions: the last change of anything mirrored, and that of a client's key
            upstream_await(upstream, wait, barrier.touched, barrier.changed);
    }
}

// If the node applied the quota again, what several gateways have admitted would time out there.
static bool sends_pacing_secret(const struct upstream *upstream) {
    bool is_own = upstream == upstream->keyspace->own;
    return is_own ? shares_are_in_use() : share_is_paced(upstream->share);
}

void upstream_flush(struct upstream *upstream) {
    engine_mark_paced(upstream->engine,
                      sends_pacing_secret(upstream) ? upstream->keyspace->pacing_secret : 0);
    backlog_flush(upstream);
    while (upstream->unsent.length > 0 && upstream->sent.length == 0) {
        upstream->sent = take_all(&upstream->unsent);
        metrics[COUNT_BARRIERS]++;
        enum wire_status_code status = upstream_call(
            upstream, &(struct engine_call){.op = WIRE_OP_BARRIER}, on_barrier, upstream);
        if (status != WIRE_OK) end_all(&upstream->sent, status);
    }
}

static void await_barrier(struct upstream *upstream, struct upstream_wait *wait,
                          bool only_barrier) {
    wait->only_barrier = only_barrier;
    enqueue(&upstream->unsent, upstream, wait);
    upstream->wake(upstream);
}

void upstream_sync(struct upstream *upstream, struct upstream_wait *wait) {
    await_barrier(upstream, wait, false);
}

void upstream_await_barrier(struct upstream *upstream, struct upstream_wait *wait) {
    await_barrier(upstream, wait, true);
}
