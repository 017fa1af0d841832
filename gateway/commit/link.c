// See link.h.
#include "link.h"

#include "backlog.h"
#include "common/metrics.h"
#include "mirror/names.h"

#define RIGHTS_NS (30 * SECOND_NS) // for which they are current
#define LEADER_NS (3 * SECOND_NS)  // longer than an election, so that one does not end streams
#define STALL_NS  (500 * MS_NS)    // of a longer time between two ticks, only this much counts

void keyspace_set_birth(struct keyspace *keyspace, uint64_t birth) {
    if (keyspace->birth != birth) keyspace->acknowledged = 0;
    keyspace->birth = birth;
}

static uint64_t silence_ns(const struct keyspace *keyspace, uint64_t now_ns) {
    return keyspace->silent_ns + min_u64(now_ns - keyspace->awake_ns, STALL_NS);
}

void keyspace_tick(struct keyspace *keyspace) {
    uint64_t now_ns = keyspace->now_ns(keyspace->context);
    metrics[COUNT_STALLS] += keyspace->awake_ns != 0 && now_ns - keyspace->awake_ns > STALL_NS;
    keyspace->silent_ns = silence_ns(keyspace, now_ns);
    keyspace->awake_ns = now_ns;
}

bool keyspace_has_leader(const struct keyspace *keyspace) {
    return keyspace->barrier.birth != 0 &&
           silence_ns(keyspace, keyspace->now_ns(keyspace->context)) < LEADER_NS;
}

uint64_t keyspace_time_ns(const struct keyspace *keyspace) {
    return keyspace->barrier.time_ns + (keyspace->now_ns(keyspace->context) - keyspace->barrier_ns);
}

void link_clear(struct link *link) {
    rights_clear(&link->rights);
    rights_clear(&link->reading);
}

uint16_t link_call(struct link *link, const struct engine_call *call, engine_done_fn done,
                   void *context) {
    link->wake(link);
    return backlog_call(link, call, done, context);
}

static void enqueue(GQueue *queue, struct link *link, struct link_wait *wait) {
    wait->link = link;
    wait->node = (GList){.data = wait};
    g_queue_push_tail_link(queue, &wait->node);
}

// Those who are called back may wait again, and must get into the empty queue.
static GQueue take_all(GQueue *queue) {
    GQueue all = *queue;
    g_queue_init(queue);
    return all;
}

static void end_all(GQueue *queue, uint16_t status) {
    GQueue all = take_all(queue);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct link_wait *wait = node->data;
        wait->done(wait->context, status);
    }
}

// ---------------------------------------------------------------- rights

static bool rights_are_new_enough(const struct link *link) {
    return link->rights_access >= link->needed_access &&
           link->rights_access >= mirror_state(link->keyspace->mirror)->access;
}

bool link_rights_are_current(const struct link *link) {
    return !link->secure ||
           (link->rights_refusals == link->keyspace->refusals && rights_are_new_enough(link) &&
            link_now_ns(link) < link->rights_end_ns);
}

static bool is_refusal(uint16_t status) {
    return status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
}

static void distrust_rights(struct link *link, uint16_t status) {
    link->rights_ns = link->rights_end_ns = 0;
    if (!is_refusal(status)) return;
    link->keyspace->refusals += link == link->keyspace->own;
    if (!link->is_refused) link->rights_change = ++link->keyspace->rights_changes;
    link->is_refused = true;
}

static void trust_rights(struct link *link) {
    link->rights_ns = max_u64(link_now_ns(link), 1);
    link->rights_end_ns = link->rights_ns + RIGHTS_NS;
    if (link->accepted_until_ns != NULL)
        link->rights_end_ns = min_u64(link->rights_end_ns, link->accepted_until_ns(link));
    link->rights_refusals = link->keyspace->refusals;
    link->is_refused = false;
}

static void end_reading_rights(struct link *link, uint16_t status) {
    link->reads_rights = false;
    rights_clear(&link->reading);
    if (status != WIRE_OK) distrust_rights(link, status);
    GQueue all = take_all(&link->lack_rights);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct link_wait *wait = node->data;
        if (status != WIRE_OK || wait->only_rights)
            wait->done(wait->context, status);
        else
            link_await(link, wait, 0, 0); // so that they don't all run in one slice
    }
}

static void take_rights(void *context, const struct engine_result *result);

static void ask_for_rights(struct link *link) {
    const struct engine_call call = {.op = WIRE_OP_RIGHTS, .skip = rights_count(&link->reading)};
    link->reads_rights = true;
    metrics[COUNT_RIGHTS_READ]++;
    uint16_t status = link_call(link, &call, take_rights, link);
    if (status != WIRE_OK) end_reading_rights(link, status);
}

static void take_rights(void *context, const struct engine_result *result) {
    struct link *link = context;
    if (result->status != WIRE_OK) {
        end_reading_rights(link, result->status);
        return;
    }
    if (rights_count(&link->reading) > 0 && result->revision != link->reading_access) {
        rights_clear(&link->reading); // the roles have changed between two pages
        ask_for_rights(link);
        return;
    }
    link->reading_access = result->revision;
    uint32_t added =
        rights_add(&link->reading, (struct bytes){result->value, result->value_length});
    if (rights_count(&link->reading) < result->total) {
        if (added > 0)
            ask_for_rights(link);
        else
            end_reading_rights(link, WIRE_BAD_REQUEST);
        return;
    }
    if (link->rights.rules != NULL && !rights_equal(&link->rights, &link->reading))
        link->rights_change = ++link->keyspace->rights_changes;
    rights_clear(&link->rights);
    link->rights = link->reading;
    link->reading = (struct rights){0};
    share_set_quotas(link->share, rights_quotas(&link->rights));
    // If a second answer is not newer than the first, the mirror is from another cluster.
    bool outdated = link->rights_access != result->revision || link->rights_ns == 0;
    link->rights_access = result->revision;
    trust_rights(link);
    if (rights_are_new_enough(link))
        end_reading_rights(link, WIRE_OK);
    else if (outdated)
        ask_for_rights(link);
    else
        end_reading_rights(link, WIRE_BUSY);
}

static void await_rights(struct link *link, struct link_wait *wait, bool only_rights) {
    wait->only_rights = only_rights;
    if (link_rights_are_current(link)) {
        wait->done(wait->context, WIRE_OK);
        return;
    }
    enqueue(&link->lack_rights, link, wait);
    if (!link->reads_rights) ask_for_rights(link);
}

void link_await_rights(struct link *link, struct link_wait *wait) {
    await_rights(link, wait, true);
}

void link_refresh_rights(struct link *link) {
    if (!link->is_refused && !link->reads_rights && !link_rights_are_current(link))
        ask_for_rights(link);
}

struct whole_bounds {
    uint8_t from[NAMES_PREFIX_MAX + WIRE_NAME_MAX + 1], to[NAMES_PREFIX_MAX + WIRE_NAME_MAX + 1];
};

// Rules have at most WIRE_NAME_MAX bytes. Longer bounds can only be covered by the same rules as their first bytes.
static struct range whole_range(const struct link *link, struct range range,
                                struct whole_bounds *room) {
    struct bytes prefix = mirror_prefix(link->keyspace->mirror);
    return (struct range){names_join(prefix, range.from, room->from, sizeof room->from),
                          range.to.length > 0
                              ? names_join(prefix, range.to, room->to, sizeof room->to)
                              : range_of_prefix(prefix, room->to).to};
}

bool link_may(const struct link *link, uint8_t permission, struct range range) {
    if (!link->secure) return true;
    struct whole_bounds room;
    struct range whole = whole_range(link, range, &room);
    return rights_cover(&link->rights, permission, whole) &&
           (permission != WIRE_MAY_READ ||
            rights_cover(&link->keyspace->own->rights, permission, whole));
}

struct denial link_denial(const struct link *link, uint8_t permission, struct range range) {
    struct denial denial = {permission, !range_is_one_name(range)};
    struct whole_bounds room;
    uint8_t gap[WIRE_NAME_MAX];
    struct range rest = whole_range(link, range, &room);
    if (rights_skip_covered(&link->rights, permission, &rest, gap)) {
        denial.is_for_gateway = true;
        rest = whole_range(link, range, &room);
        (void)rights_skip_covered(&link->keyspace->own->rights, permission, &rest, gap);
    }
    struct bytes name = bytes_head(rest.from, WIRE_NAME_MAX);
    denial.name.length = (uint8_t)MAX(name.length, 1); // the lowest name is a zero byte
    if (name.length > 0) memcpy(denial.name.data, name.data, name.length);
    return denial;
}

// ---------------------------------------------------------------- the mirror

static void after_mirror(void *context, uint16_t status) {
    struct link_wait *wait = context;
    if (status == WIRE_OK)
        await_rights(wait->link, wait, false);
    else
        wait->done(wait->context, status);
}

static void prepare(struct link *link, struct link_wait *wait, uint64_t position,
                    uint64_t changed) {
    bool waits = position > mirror_state(link->keyspace->mirror)->complete;
    wait->link = link;
    wait->mirror = (struct mirror_wait){
        .position = position,
        .changed = changed,
        .deadline_ns = waits ? link_now_ns(link) + link->keyspace->timeout_ns : 0,
        .done = after_mirror,
        .context = wait,
        .share = link->share};
}

void link_await(struct link *link, struct link_wait *wait, uint64_t position, uint64_t changed) {
    prepare(link, wait, position, changed);
    mirror_await(link->keyspace->mirror, &wait->mirror);
}

void link_await_later(struct link *link, struct link_wait *wait, uint64_t position) {
    prepare(link, wait, position, 0);
    mirror_await_later(link->keyspace->mirror, &wait->mirror);
}

// ---------------------------------------------------------------- barriers

// The answers of different links can overtake each other. Time also passes between two entries.
static bool is_newest(const struct keyspace *keyspace, const struct wire_barrier *barrier,
                      uint64_t index) {
    if (barrier->birth != keyspace->barrier.birth) return true;
    if (index != keyspace->barrier_index) return index > keyspace->barrier_index;
    return barrier->time_ns >= keyspace->barrier.time_ns;
}

static void take_barrier(void *context, const struct engine_result *result) {
    struct link *link = context;
    struct keyspace *keyspace = link->keyspace;
    struct wire_barrier barrier;
    if (link->unsent.length > 0) link->wake(link);
    if (result->status != WIRE_OK || result->value_length < sizeof barrier) {
        metrics[COUNT_BARRIERS_FAILED]++;
        if (is_refusal(result->status)) distrust_rights(link, result->status);
        end_all(&link->sent, result->status != WIRE_OK ? result->status : WIRE_BAD_REQUEST);
        return;
    }
    memcpy(&barrier, result->value, sizeof barrier);
    link->needed_access = barrier.access;
    if (is_newest(keyspace, &barrier, result->index)) {
        keyspace->barrier = barrier;
        keyspace->barrier_index = result->index;
    }
    keyspace_tick(keyspace);
    keyspace->barrier_ns = keyspace->awake_ns;
    keyspace->silent_ns = 0;
    GQueue all = take_all(&link->sent);
    for (GList *node; (node = g_queue_pop_head_link(&all)) != NULL;) {
        struct link_wait *wait = node->data;
        if (wait->only_barrier)
            wait->done(wait->context, WIRE_OK);
        else if (barrier.birth != keyspace->birth)
            wait->done(wait->context, WIRE_COMPACTED);
        else
            link_await(link, wait, barrier.touched, barrier.changed);
    }
}

void link_flush(struct link *link) {
    backlog_flush(link);
    while (link->unsent.length > 0 && link->sent.length == 0) {
        link->sent = take_all(&link->unsent);
        metrics[COUNT_BARRIERS]++;
        uint16_t status =
            link_call(link, &(struct engine_call){.op = WIRE_OP_BARRIER}, take_barrier, link);
        if (status != WIRE_OK) end_all(&link->sent, status);
    }
}

static void await_barrier(struct link *link, struct link_wait *wait, bool only_barrier) {
    wait->only_barrier = only_barrier;
    enqueue(&link->unsent, link, wait);
    link->wake(link);
}

void link_sync(struct link *link, struct link_wait *wait) {
    await_barrier(link, wait, false);
}

void link_await_barrier(struct link *link, struct link_wait *wait) {
    await_barrier(link, wait, true);
}
