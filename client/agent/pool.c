// The leases of an agent. Locks with the same terms share one, so an acquire takes one round trip.
//
// A lease has one permit of a semaphore at a time, and under it a leadership or several names can't
// wait for another grant of that name. So those get a *sole* lease, which returns to the pool when
// their grant ends. So do all locks of an extended agent that are not kept.
#include "extension.h"

#define DEFAULT_TTL_MS 5000u
#define IDLE_MAX       16u  // further leases without users are revoked, unless they keep locks
#define BURST_MAX      256u // the same for an extended agent, until agent_pool_trim()

struct agent_terms agent_terms_of(const struct conclave_agent_call *call) {
    return (struct agent_terms){call->ttl_ms ? call->ttl_ms : DEFAULT_TTL_MS, call->margin_ms,
                                call->delay_ms, call->note,
                                call->operation == CONCLAVE_AGENT_OPEN_LEASE ? call->token : 0};
}

static bool terms_equal(const struct agent_terms *a, const struct agent_terms *b) {
    return a->ttl_ms == b->ttl_ms && a->margin_ms == b->margin_ms && a->delay_ms == b->delay_ms &&
           agent_bytes_equal(a->note, b->note);
}

static bool has_locks(const struct agent_lease *lease) {
    return conclave_lease_locks(lease->group->handle, lease->number) > 0;
}

struct agent_lease *agent_pool_find(struct agent_group *group, const struct agent_terms *terms,
                                    bool sole) {
    for (struct list_link *link = group->pool.last; link; link = link->previous) {
        struct agent_lease *lease = OBJECT_OF(link, agent_lease, link);
        if (lease->sole == sole && terms_equal(&lease->terms, terms) && !(sole && has_locks(lease)))
            return lease;
    }
    return NULL;
}

struct agent_lease *agent_pool_find_open(struct agent_group *group, uint64_t number) {
    for (uint32_t i = 0; i < group->leases_made; i++) {
        struct agent_lease *lease = &group->leases[i];
        if (lease->state == AGENT_LEASE_OPEN && lease->number == number) return lease;
    }
    return NULL;
}

// ---------------------------------------------------------------- ending

void agent_pool_retire(struct agent_lease *lease) {
    lease->pooled = false;
    list_remove(&lease->link);
    list_remove(&lease->idle);
}

static void mark_ended(struct agent_lease *lease) {
    agent_pool_retire(lease);
    lease->state = AGENT_LEASE_ENDED;
    if (lease->users == 0) list_append(&lease->group->free_leases, &lease->link);
}

enum conclave_status agent_pool_revoke(struct agent_lease *lease, conclave_done_fn done,
                                       void *context) {
    conclave_t *handle = lease->group->handle;
    enum conclave_status status = conclave_lease_close_start(handle, lease->number, done, context);
    if (status != CONCLAVE_OK && done) return status;
    if (status != CONCLAVE_OK) (void)conclave_lease_forget(handle, lease->number);
    mark_ended(lease);
    return CONCLAVE_OK;
}

void agent_pool_forget(struct agent_lease *lease) {
    (void)conclave_lease_forget(lease->group->handle, lease->number);
    mark_ended(lease);
}

void agent_pool_separate(struct agent_lease *lease) {
    if (!lease->sole || !lease->pooled) return;
    agent_pool_retire(lease);
    if (lease->users == 0) (void)agent_pool_revoke(lease, NULL, NULL);
}

// Leases with kept locks come last. False: all leases have users.
static bool revoke_oldest_idle(struct agent_group *group) {
    struct list_link *oldest = group->idle_leases.first ?: group->keeping_leases.first;
    if (oldest) (void)agent_pool_revoke(OBJECT_OF(oldest, agent_lease, idle), NULL, NULL);
    return oldest != NULL;
}

void agent_pool_revoke_idle(struct agent_group *group) {
    while (revoke_oldest_idle(group)) continue;
}

static void list_idle(struct agent_lease *lease) {
    struct agent_group *group = lease->group;
    list_append(lease->keeps ? &group->keeping_leases : &group->idle_leases, &lease->idle);
    if (group->idle_leases.count > (group->agent->is_extended ? BURST_MAX : IDLE_MAX))
        (void)revoke_oldest_idle(group);
}

// Nothing tells when a kept lock has gone back, and asking is too slow for a release. So each new
// lease pays for a look at two old ones.
static void review_keeping(struct agent_group *group, uint32_t most) {
    for (uint32_t left = min_u32(most, group->keeping_leases.count); left > 0; left--) {
        struct agent_lease *lease = OBJECT_OF(group->keeping_leases.first, agent_lease, idle);
        lease->keeps = has_locks(lease);
        if (lease->keeps || !group->agent->is_extended)
            list_idle(lease);
        else // there, only kept locks could use it
            (void)agent_pool_revoke(lease, NULL, NULL);
    }
}

void agent_pool_trim(struct agent_group *group) {
    review_keeping(group, UINT32_MAX);
    while (group->idle_leases.count > IDLE_MAX) (void)revoke_oldest_idle(group);
}

// ---------------------------------------------------------------- users

void agent_pool_use(struct agent_lease *lease) {
    lease->users++;
    list_remove(&lease->idle);
    if (lease->sole) list_remove(&lease->link);
}

void agent_pool_leave(struct agent_lease *lease) {
    struct agent_group *group = lease->group;
    if (--lease->users > 0) return;
    if (lease->pooled && lease->sole) list_append(&group->pool, &lease->link);
    if (lease->state == AGENT_LEASE_OPENING) return; // on_opened() comes here again
    if (lease->state == AGENT_LEASE_ENDED) {
        list_append(&group->free_leases, &lease->link);
    } else if (lease->terms.adopted) { // the adoption was cancelled
        agent_pool_forget(lease);
    } else if (!lease->pooled) {
        (void)agent_pool_revoke(lease, NULL, NULL);
    } else {
        list_idle(lease);
    }
}

// ---------------------------------------------------------------- opening

// It is not revoked, because its holders may go on working during the margin.
static void pool_on_lost(void *context, uint64_t number, enum conclave_status reason) {
    struct agent_lease *lease = context;
    if (lease->group->agent->has_ended) return;
    mark_ended(lease);
    if (lease->owner) agent_hold_lose(lease->owner, reason);
}

static void on_opened(void *context, const struct conclave_result *result);

static bool ask_for_lease(struct agent_lease *lease) {
    conclave_t *handle = lease->group->handle;
    const char *program = lease->group->agent->program;
    const struct conclave_lease_options options = {.ttl_ms = lease->terms.ttl_ms,
                                                   .margin_ms = lease->terms.margin_ms,
                                                   .delay_ms = (uint32_t)lease->terms.delay_ms,
                                                   .on_lost = pool_on_lost,
                                                   .context = lease,
                                                   .note = lease->note,
                                                   .program = *program ? program : NULL};
    uint64_t adopted = lease->terms.adopted;
    if (adopted) (void)conclave_lease_forget(handle, adopted); // the handle may have lost it before
    return (adopted ? conclave_lease_adopt_start(handle, adopted, &options, on_opened, lease)
                    : conclave_lease_open_start(handle, &options, on_opened, lease)) == CONCLAVE_OK;
}

static void on_opened(void *context, const struct conclave_result *result) {
    struct agent_lease *lease = context;
    if (lease->group->agent->has_ended) return;
    // Idle leases may be what has used up the quota.
    if (result->status == CONCLAVE_FULL && revoke_oldest_idle(lease->group) && ask_for_lease(lease))
        return;
    agent_pool_use(lease);
    lease->state = AGENT_LEASE_OPEN;
    lease->number = result->lease;
    if (result->status != CONCLAVE_OK) mark_ended(lease);
    while (lease->waiters.first) {
        struct agent_item *item = OBJECT_OF(lease->waiters.first, agent_item, link);
        list_remove(&item->link);
        agent_hold_proceed(item, result);
    }
    agent_pool_leave(lease);
}

static struct agent_lease *take_slot(struct agent_group *group) {
    if (!group->free_leases.last && group->leases_made < group->agent->leases_max)
        return &group->leases[group->leases_made++];
    if (!group->free_leases.last) (void)revoke_oldest_idle(group);
    return OBJECT_OF(list_pop(&group->free_leases), agent_lease, link);
}

struct agent_lease *agent_pool_open(struct agent_group *group, const struct agent_terms *terms,
                                    bool sole, struct agent_item *owner) {
    review_keeping(group, 2);
    struct agent_lease *lease = take_slot(group);
    if (!lease) return NULL;
    *lease = (struct agent_lease){
        .group = group, .owner = owner, .pooled = !owner, .sole = sole, .terms = *terms};
    lease->terms.note.data = agent_copy_text(lease->note, terms->note);
    if (!ask_for_lease(lease)) {
        mark_ended(lease);
        return NULL;
    }
    if (lease->pooled) list_append(&group->pool, &lease->link);
    return lease;
}
