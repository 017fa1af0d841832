// Acquires, and the grants and leases that the program holds.
//
//   QUEUED <--> LEASING <--> ACQUIRING --> HELD --> LOST
//                  |                        ^ +---> PARTLY
//                  +---- OPEN_LEASE --------+
//
// An upgrade is an acquire that needs no lease, and whose item ends with its result.
#include "extension.h"

static bool is_lease(const struct agent_item *item) {
    return item->operation == CONCLAVE_AGENT_OPEN_LEASE;
}

static bool is_upgrade(const struct agent_item *item) {
    return item->operation == CONCLAVE_AGENT_UPGRADE;
}

// ---------------------------------------------------------------- losses

void agent_hold_lose(struct agent_item *item, enum conclave_status reason) {
    bool keeps_others = reason == CONCLAVE_FORCED && item->claim.options.more_count > 0;
    item->loss = reason == CONCLAVE_UNKNOWN ? CONCLAVE_LEASE_EXPIRED : reason;
    if (keeps_others)
        item->state = AGENT_PARTLY;
    else
        agent_item_remember(item);
    const struct conclave_completion completion = agent_completion(
        item, is_lease(item) ? CONCLAVE_COMPLETION_LEASE_LOST : CONCLAVE_COMPLETION_GRANT_LOST,
        item->loss);
    agent_tell(item->agent, &completion);
}

static void on_lost(void *context, const struct conclave_grant *grant,
                    enum conclave_status reason) {
    struct agent_item *item = context;
    if (!item->agent->has_ended) agent_hold_lose(item, reason);
}

static void on_wanted(void *context, const struct conclave_grant *grant) {
    struct agent_item *item = context;
    const struct conclave_completion completion =
        agent_completion(item, CONCLAVE_COMPLETION_WANTED, CONCLAVE_OK);
    if (!item->agent->has_ended) agent_tell(item->agent, &completion);
}

static conclave_grant_wanted_fn wanted_callback(const struct conclave_agent_call *call) {
    return call->flags & CONCLAVE_AGENT_TELL_WANTED ? on_wanted : NULL;
}

// ---------------------------------------------------------------- acquiring

static void copy_claim_from_call(struct agent_item *item, const struct conclave_agent_call *call) {
    struct agent_claim *claim = &item->claim;
    uint64_t wait_ms = is_lease(item) ? 0 : call->wait_ms;
    bool is_timed = wait_ms != 0 && wait_ms != CONCLAVE_WAIT_FOREVER;
    claim->end_ns = is_timed ? handle_now_ns() + wait_ms * MS_NS : wait_ms;
    claim->subject = is_lease(item) ? 0 : is_upgrade(item) ? call->item : call->lease;
    claim->chooses_lease = item->operation == CONCLAVE_AGENT_ACQUIRE && call->lease == 0;
    claim->only_tries = false;
    if (is_upgrade(item)) return;
    claim->options = (struct conclave_grant_options){
        .kind = (enum conclave_grant_kind)call->kind,
        .permits = call->permits,
        .on_lost = on_lost,
        .context = item,
        .on_wanted = wanted_callback(call),
        .keep_ms = call->keep_ms,
        .more_names = claim->more_names,
        .more_count = (uint32_t)call->more_count,
        .policy = (enum conclave_policy)call->policy,
        .priority = call->priority,
        .value_length = (uint32_t)call->value.length,
        .value = claim->text,
    };
    (void)agent_copy_text(claim->name, call->name);
    if (call->value.length > 0) memcpy(claim->text, call->value.data, call->value.length);
    char *text = claim->text;
    for (size_t i = 0; i < call->more_count; text += call->more_names[i++].length + 1)
        claim->more_names[i] = agent_copy_text(text, call->more_names[i]);
}

static void use_lease(struct agent_item *item, struct agent_lease *lease) {
    struct agent_lease *before = item->lease;
    item->lease = lease;
    lease->keeps |= item->claim.options.keep_ms != 0;
    agent_pool_use(lease);
    if (before) agent_pool_leave(before);
}

static bool choose_lease(struct agent_item *item, const struct agent_terms *terms) {
    const struct conclave_grant_options *options = &item->claim.options;
    bool sole = options->kind > CONCLAVE_SHARED || options->more_count > 0 ||
                (item->agent->is_extended && options->keep_ms == 0);
    struct agent_lease *lease = agent_pool_find(item->group, terms, sole);
    if (!lease) lease = agent_pool_open(item->group, terms, sole, NULL);
    if (lease) use_lease(item, lease);
    return lease != NULL;
}

static void on_acquired(void *context, const struct conclave_result *result);

static uint64_t wait_left_ms(const struct agent_claim *claim) {
    if (claim->only_tries || claim->end_ns == 0) return 0;
    if (claim->end_ns == UINT64_MAX) return CONCLAVE_WAIT_FOREVER;
    uint64_t now_ns = min_u64(handle_now_ns(), claim->end_ns - 1);
    return (claim->end_ns - now_ns + MS_NS - 1) / MS_NS;
}

static enum conclave_status ask(struct agent_item *item) {
    struct agent_claim *claim = &item->claim;
    if (item->lease->state == AGENT_LEASE_ENDED) return CONCLAVE_NO_LEASE;
    if (item->lease->state == AGENT_LEASE_OPENING) {
        item->state = AGENT_LEASING;
        claim->has_new_lease = true;
        list_append(&item->lease->waiters, &item->link);
        return CONCLAVE_OK;
    }
    item->state = AGENT_ACQUIRING;
    claim->options.wait_ms = wait_left_ms(claim);
    claim->options.lease = item->lease->number;
    return conclave_grant_acquire_start(item->group->handle, claim->name, &claim->options,
                                        on_acquired, item);
}

static bool is_end_of_lease(enum conclave_status status) {
    return status == CONCLAVE_LEASE_EXPIRED || status == CONCLAVE_NO_LEASE;
}

// Can another attempt succeed? After CONCLAVE_UNKNOWN, the handle gives back what it may have got.
static bool can_try_again(const struct agent_item *item, enum conclave_status status) {
    return status == CONCLAVE_TIMEOUT || status == CONCLAVE_UNKNOWN ||
           (is_end_of_lease(status) && item->claim.chooses_lease);
}

// All leases of the pool can have ended before the call, so even a try goes on until it has had a
// new one.
static bool has_time(const struct agent_item *item, enum conclave_status status) {
    return (!item->claim.only_tries && handle_now_ns() < item->claim.end_ns) ||
           (is_end_of_lease(status) && !item->claim.has_new_lease);
}

// CONCLAVE_OK: the acquire goes on. Otherwise its status.
static enum conclave_status retry(struct agent_item *item, enum conclave_status status) {
    while (can_try_again(item, status)) {
        if (is_end_of_lease(status)) agent_pool_retire(item->lease);
        if (!has_time(item, status)) return CONCLAVE_TIMEOUT;
        engine_note(item->group->handle->engine, ENGINE_COUNT_ACQUIRES_REPEATED);
        bool needs_lease = item->claim.chooses_lease && !item->lease->pooled;
        if (needs_lease && !choose_lease(item, &item->lease->terms)) return CONCLAVE_LIMIT;
        status = ask(item);
    }
    return status;
}

// CONCLAVE_BUSY would blame the cluster.
static enum conclave_status explain(const struct agent_item *item, enum conclave_status status,
                                    const char **reason) {
    if (status != CONCLAVE_BUSY || item->operation != CONCLAVE_AGENT_ACQUIRE) return status;
    *reason = "Under one lease, a leadership or a lock with several names can't take turns with "
              "another acquire of the same name: give each a lease of its own.";
    return CONCLAVE_WOULD_BLOCK;
}

static void finish_acquire(struct agent_item *item, const struct conclave_result *result) {
    item->group->waiting--;
    agent_wait_leave(item);
    item->grant = result->grant;
    if (result->status == CONCLAVE_OK && !is_upgrade(item)) item->state = AGENT_HELD;
    agent_finish(item, result);
}

// An acquire that has waited for its place may only have tried.
static void finish_attempt(struct agent_item *item, const struct conclave_result *result) {
    if (!item->waiter) {
        finish_acquire(item, result);
    } else if (agent_wait_resume(item, result->status)) {
        item->group->waiting--;
        agent_item_leave_lease(item);
    } else {
        struct conclave_result last = *result;
        bool has_waited = last.status == CONCLAVE_WOULD_BLOCK && item->claim.end_ns != 0;
        last.status = has_waited ? CONCLAVE_WAIT_TIMEOUT : explain(item, last.status, &last.reason);
        finish_acquire(item, &last);
    }
}

static void retry_or_fail(struct agent_item *item, const struct conclave_result *failure) {
    struct conclave_result result = *failure;
    result.status = retry(item, failure->status);
    if (result.status == CONCLAVE_TIMEOUT && is_end_of_lease(failure->status))
        result.reason = "The lease has ended during the wait. The TTL may be too short.";
    if (result.status != CONCLAVE_OK) finish_attempt(item, &result);
}

static void on_acquired(void *context, const struct conclave_result *result) {
    struct agent_item *item = context;
    if (item->agent->has_ended) return;
    if (result->status == CONCLAVE_OK || is_upgrade(item))
        finish_attempt(item, result);
    else
        retry_or_fail(item, result);
}

void agent_hold_proceed(struct agent_item *item, const struct conclave_result *lease) {
    if (is_lease(item)) {
        finish_attempt(item, lease);
    } else if (lease->status != CONCLAVE_OK) {
        retry_or_fail(item, lease);
    } else {
        enum conclave_status status = ask(item);
        if (status != CONCLAVE_OK) retry_or_fail(item, &(struct conclave_result){.status = status});
    }
}

enum conclave_status agent_hold_check_subject(const struct agent_item *item) {
    if (item->claim.subject == 0 && !is_upgrade(item)) return CONCLAVE_OK;
    enum conclave_status status =
        agent_hold_check(agent_item_find(item->agent, item->claim.subject));
    return status == CONCLAVE_OK || is_upgrade(item) ? status : CONCLAVE_NO_LEASE;
}

static bool find_first_lease(struct agent_item *item, const struct agent_terms *terms) {
    if (item->claim.chooses_lease) return choose_lease(item, terms);
    struct agent_lease *lease = is_lease(item)
                                    ? agent_pool_open(item->group, terms, false, item)
                                    : agent_item_find(item->agent, item->claim.subject)->lease;
    if (lease) use_lease(item, lease);
    return lease != NULL;
}

static enum conclave_status begin_attempt(struct agent_item *item,
                                          const struct agent_terms *terms) {
    enum conclave_status status = agent_hold_check_subject(item);
    if (status != CONCLAVE_OK) return status;
    item->claim.has_new_lease = false;
    if (terms->adopted && agent_pool_find_open(item->group, terms->adopted))
        return CONCLAVE_BAD_REQUEST;
    if (!is_upgrade(item))
        return find_first_lease(item, terms) ? retry(item, ask(item)) : CONCLAVE_LIMIT;
    item->state = AGENT_ACQUIRING;
    return conclave_grant_upgrade_start(&agent_item_find(item->agent, item->claim.subject)->grant,
                                        wait_left_ms(&item->claim), on_acquired, item);
}

void agent_hold_admit(struct agent_item *item, const struct agent_terms *terms, bool only_tries) {
    item->group->waiting++;
    item->claim.only_tries = only_tries;
    enum conclave_status status = begin_attempt(item, terms);
    if (status != CONCLAVE_OK) finish_attempt(item, &(struct conclave_result){.status = status});
}

enum conclave_status agent_hold_start(struct agent_item *item,
                                      const struct conclave_agent_call *call, const char **reason) {
    const struct conclave_agent_options *limits = &item->agent->options;
    if (limits->polled && item->group->waiting >= limits->waits) {
        *reason = "It is the limit of waits, which counts open acquires.";
        return CONCLAVE_LIMIT;
    }
    copy_claim_from_call(item, call);
    if (!limits->polled && agent_wait_is_needed(item->group))
        return agent_hold_check_subject(item) ?: agent_wait_begin(item, call);
    const struct agent_terms terms = agent_terms_of(call);
    enum conclave_status status = begin_attempt(item, &terms);
    item->group->waiting += status == CONCLAVE_OK;
    return explain(item, status, reason);
}

static struct agent_lease *lease_to_reuse(struct agent_group *group,
                                          const struct conclave_agent_call *call) {
    if (call->lease == 0) {
        const struct agent_terms terms = agent_terms_of(call);
        return agent_pool_find(group, &terms, false);
    }
    const struct agent_item *given = agent_item_find(group->agent, call->lease);
    return given && is_lease(given) && given->group == group ? given->lease : NULL;
}

bool agent_hold_reuse(struct agent_item *item, const struct conclave_agent_call *call) {
    struct agent_lease *lease = lease_to_reuse(item->group, call);
    if (!lease || lease->state != AGENT_LEASE_OPEN) return false;
    if (agent_wait_has_line(item->group, call)) return false;
    const struct engine_user user = {on_lost, wanted_callback(call), item};
    const struct engine_acquire_options acquire = {
        .mode = (uint8_t)call->kind,
        .name = call->name.data,
        .name_length = (uint32_t)call->name.length,
        .lease = lease->number,
        .keep_ns = handle_keep_ns(call->keep_ms),
        .user = &user,
    };
    if (!handle_reuse_grant(item->group->handle, &acquire, &item->grant)) return false;
    // A grant needs only these parts of its claim.
    item->claim.options.kind = (enum conclave_grant_kind)call->kind;
    item->claim.options.keep_ms = call->keep_ms;
    item->claim.options.more_count = 0;
    (void)agent_copy_text(item->claim.name, call->name);
    use_lease(item, lease);
    item->state = AGENT_HELD;
    return true;
}

void agent_hold_cancel(struct agent_item *item) {
    if (item->state == AGENT_ACQUIRING) (void)conclave_abandon(item->group->handle, item);
    if (item->state != AGENT_QUEUED) item->group->waiting--;
    agent_wait_leave(item);
    agent_item_free(item);
}

// ---------------------------------------------------------------- holding

enum conclave_status agent_hold_check(const struct agent_item *item) {
    if (item && (item->state == AGENT_LOST || item->state == AGENT_PARTLY)) return item->loss;
    if (!item || item->state != AGENT_HELD) return CONCLAVE_NOT_HOLDER;
    bool holds = is_lease(item)
                     ? conclave_lease_remaining_ms(item->group->handle, item->lease->number) > 0
                     : conclave_grant_held(&item->grant);
    return holds ? CONCLAVE_OK : CONCLAVE_LEASE_EXPIRED;
}

static enum conclave_status end_held(struct agent_item *item) {
    if (!is_lease(item) && item->lease->keeps && handle_leave_kept_grant(&item->grant))
        return CONCLAVE_OK;
    enum conclave_status status = agent_hold_check(item);
    if (is_lease(item))
        (void)agent_pool_revoke(item->lease, NULL, NULL);
    else
        (void)conclave_grant_release_start(&item->grant, NULL, NULL);
    return status;
}

enum conclave_status agent_hold_end(struct agent_item *item) {
    if (!item || item->state < AGENT_HELD || item->state > AGENT_LOST) return CONCLAVE_NOT_HOLDER;
    enum conclave_status status = item->state == AGENT_LOST ? item->loss : end_held(item);
    agent_item_free(item);
    return status;
}

enum conclave_status agent_hold_release(struct agent_item *item, conclave_done_fn done,
                                        struct agent_item *release) {
    // Only the handle's answer tells an extended agent's caller which name was lost.
    bool names_loss = item && item->state == AGENT_PARTLY && item->agent->is_extended;
    if (agent_hold_check(item) != CONCLAVE_OK && !names_loss) return agent_hold_end(item);
    enum conclave_status status = is_lease(item)
                                      ? agent_pool_revoke(item->lease, done, release)
                                      : conclave_grant_release_start(&item->grant, done, release);
    if (status != CONCLAVE_OK) return status;
    // The revocation of an idle lease must not overtake the release.
    release->lease = item->lease;
    release->loss = names_loss ? item->loss : CONCLAVE_OK;
    agent_pool_use(item->lease);
    agent_item_free(item);
    return CONCLAVE_OK;
}
