// Converts the calls of an agent to those of a handle. Items become grants and leases only here, so
// a write that has been parked is fenced by what holds now.
#include "extension.h"

static const char bad_steps[] =
    "A transaction has conditions, then actions. A put has either a lease or a TTL, and a range "
    "must not end before it begins.";

// A fence that has ended makes the handle refuse the write.
static const struct conclave_grant *grant_of(const conclave_agent_t *agent, uint64_t id) {
    static const struct conclave_grant ended;
    const struct agent_item *item = agent_item_find(agent, id);
    return item && item->state == AGENT_HELD ? &item->grant : &ended;
}

// False: it has ended. An id of 0 means no lease.
static bool find_lease(const conclave_agent_t *agent, uint64_t id, uint64_t *number) {
    *number = id;
    if (agent->is_extended) return true;
    const struct agent_item *item = id ? agent_item_find(agent, id) : NULL;
    bool is_alive = agent_hold_check(item) == CONCLAVE_OK;
    *number = is_alive ? item->lease->number : 0;
    return is_alive || id == 0;
}

// ---------------------------------------------------------------- keys

static uint32_t extended_flags(const struct agent_item *item,
                               const struct conclave_agent_call *call) {
    return item->agent->is_extended ? call->flags : 0;
}

// Writes them to agent->steps. False: the lease of a put has ended.
static bool convert_steps(const conclave_agent_t *agent, const struct conclave_agent_step *steps,
                          size_t count) {
    for (size_t i = 0; i < count; i++) {
        const struct conclave_agent_step *from = &steps[i];
        struct conclave_step *to = &agent->steps[i];
        *to = (struct conclave_step){from->kind,
                                     from->flags,
                                     .tag = agent->is_extended ? from->reserved[0] : 0,
                                     .name = from->name.data,
                                     .name_length = from->name.length,
                                     .value = from->value.data,
                                     .value_length = from->value.length,
                                     .revision = from->number,
                                     .addend = from->amount};
        to->relation = from->relation;
        if (from->kind == CONCLAVE_IF_GRANT) to->grant = grant_of(agent, from->number);
        if (from->kind == CONCLAVE_DO_PUT && !find_lease(agent, from->number, &to->lease))
            return false;
    }
    return true;
}

static enum conclave_status send_steps(struct agent_item *item,
                                       const struct conclave_agent_step *steps, size_t count,
                                       conclave_done_fn done) {
    if (!convert_steps(item->agent, steps, count)) return CONCLAVE_NO_LEASE;
    for (size_t i = 0; item->operation != CONCLAVE_AGENT_TRANSACT && i < count; i++) {
        if (handle_is_fence(steps[i].kind)) item->fences.steps[item->fences.count++] = (uint16_t)i;
    }
    return conclave_transact_start(item->group->handle, item->agent->steps, count, done, item);
}

static enum conclave_status send_fenced_add(struct agent_item *item,
                                            const struct conclave_agent_call *call,
                                            conclave_done_fn done) {
    const struct conclave_agent_step steps[] = {
        {CONCLAVE_IF_GRANT, .number = call->item},
        {CONCLAVE_DO_ADD, .name = call->name, .amount = call->addend},
    };
    return send_steps(item, steps, 2, done);
}

static enum conclave_status
send_write(struct agent_item *item, const struct conclave_agent_call *call, conclave_done_fn done) {
    conclave_t *handle = item->group->handle;
    struct conclave_write_options options = {.version = call->version, .ttl_ms = call->ttl_ms};
    if (call->flags & CONCLAVE_AGENT_IF_REVISION) options.revision = call->revision;
    if (call->item) options.grant = grant_of(item->agent, call->item);
    if (call->step_count > 0 && convert_steps(item->agent, call->steps, call->step_count)) {
        options.fences = item->agent->steps;
        options.fence_count = call->step_count;
    }
    if (call->operation == CONCLAVE_AGENT_DELETE)
        return conclave_key_delete_start(handle, call->name.data, call->name.length, &options, done,
                                         item);
    if (!find_lease(item->agent, call->lease, &options.lease)) return CONCLAVE_NO_LEASE;
    if (call->flags & AGENT_COMPARISONS && !options.version && !options.revision)
        options.how = CONCLAVE_PUT_CREATE;
    if (extended_flags(item, call) & AGENT_IF_EXISTS) options.how = CONCLAVE_PUT_REPLACE;
    if (call->flags & CONCLAVE_AGENT_SEQUENTIAL) options.how = CONCLAVE_PUT_SEQUENTIAL;
    return conclave_key_put_start(handle, call->name.data, call->name.length, call->value.data,
                                  call->value.length, &options, done, item);
}

static enum conclave_status
send_get(struct agent_item *item, const struct conclave_agent_call *call, conclave_done_fn done) {
    uint32_t given = extended_flags(item, call);
    uint32_t flags = (given & CONCLAVE_AGENT_NO_VALUES ? CONCLAVE_READ_NO_VALUES : 0) |
                     (given & AGENT_READ_DEADLINE ? CONCLAVE_READ_DEADLINE : 0);
    return conclave_key_get_start(item->group->handle, call->name.data, call->name.length, flags,
                                  done, item);
}

static enum conclave_status
send_list(struct agent_item *item, const struct conclave_agent_call *call, conclave_done_fn done) {
    struct conclave_list_options options = {
        .name = call->name.data,
        .name_length = call->name.length,
        .after = call->after.data,
        .after_length = call->after.length,
        .max = call->permits,
        .flags = call->flags & CONCLAVE_AGENT_NO_VALUES ? CONCLAVE_READ_NO_VALUES : 0,
    };
    if (call->flags & CONCLAVE_AGENT_RANGE) {
        options.end = call->value.length ? call->value.data : "";
        options.end_length = call->value.length;
    }
    return conclave_keys_list_start(item->group->handle, &options, done, item);
}

// ---------------------------------------------------------------- the rest

static enum conclave_status send_request(struct agent_item *item,
                                         const struct conclave_agent_call *call,
                                         struct conclave_request request, conclave_done_fn done) {
    request.name = call->name.data;
    request.name_length = call->name.length;
    request.value = call->value.data;
    request.value_length = call->value.length;
    return conclave_call(item->group->handle, &request, done, item);
}

static enum conclave_status send_about_grant(struct agent_item *item,
                                             const struct conclave_agent_call *call,
                                             conclave_done_fn done) {
    const struct agent_item *held = agent_item_find(item->agent, call->item);
    enum conclave_status status = agent_hold_check(held);
    if (status != CONCLAVE_OK) return status;
    if (call->operation == AGENT_REVOKE) return agent_pool_revoke(held->lease, done, item);
    if (call->operation == CONCLAVE_AGENT_DOWNGRADE)
        return conclave_grant_downgrade_start(&held->grant, done, item);
    if (held->claim.options.kind != CONCLAVE_LEADERSHIP) return CONCLAVE_MISMATCH;
    return conclave_proclaim_start(item->group->handle, held->claim.name, held->grant.token,
                                   call->value.data, (uint32_t)call->value.length, done, item);
}

#define REQUEST(name, ...)                                                                         \
    send_request(item, call, (struct conclave_request){.operation = name, __VA_ARGS__}, done)

static enum conclave_status send_extension(struct agent_item *item,
                                           const struct conclave_agent_call *call,
                                           conclave_done_fn done) {
    conclave_t *handle = item->group->handle;
    const char *program = item->agent->program;
    char name[CONCLAVE_NAME_MAX + 1], text[CONCLAVE_NAME_MAX + 1];
    switch (call->operation) {
    case AGENT_REQUEST:
        return REQUEST(call->kind, .mode = (uint16_t)call->policy, .space = (uint16_t)call->space,
                       .count = call->permits, .lease = call->lease, .token = call->token,
                       .addend = call->addend);
    case AGENT_DECISIONS:
        return conclave_decisions_start(handle, agent_copy_text(name, call->name),
                                        agent_copy_text(text, call->value), call->permits,
                                        call->flags & CONCLAVE_AGENT_NO_VALUES, done, item);
    case AGENT_PLACES:
        return conclave_places_start(handle, call->space == CONCLAVE_SPACE_ELECTION,
                                     agent_copy_text(name, call->name), call->token, done, item);
    case AGENT_LEASES:
        return conclave_lease_list_start(handle, call->token, done, item);
    case AGENT_TIME:
        return conclave_time_start(handle, done, item);
    case AGENT_DESCRIBE:
        const struct conclave_lease_options options = {.note = agent_copy_text(text, call->value),
                                                       .program = *program ? program : NULL};
        return conclave_lease_describe_start(handle, call->lease, &options, done, item);
    default:
        return send_about_grant(item, call, done);
    }
}

enum conclave_status agent_send(struct agent_item *item, const struct conclave_agent_call *call,
                                conclave_done_fn done, const char **reason) {
    enum conclave_status status;
    item->fences.count = 0;
    switch (call->operation) {
    case CONCLAVE_AGENT_RELEASE:
        return agent_hold_release(agent_item_find(item->agent, call->item), done, item);
    case CONCLAVE_AGENT_LEADER:
        return REQUEST(CONCLAVE_OP_LEADER);
    case CONCLAVE_AGENT_CHECK:
        return REQUEST(CONCLAVE_OP_CHECK, .token = call->token,
                       .space = call->flags & CONCLAVE_AGENT_ELECTION ? CONCLAVE_SPACE_ELECTION
                                                                      : CONCLAVE_SPACE_LOCK);
    case CONCLAVE_AGENT_GET:
        return send_get(item, call, done);
    case CONCLAVE_AGENT_LIST:
        return send_list(item, call, done);
    case CONCLAVE_AGENT_PUT:
    case CONCLAVE_AGENT_DELETE:
        return send_write(item, call, done);
    case CONCLAVE_AGENT_ADD:
        if (call->item) return send_fenced_add(item, call, done);
        return REQUEST(CONCLAVE_OP_ADD, .mode = CONCLAVE_ANY_BYTES, .addend = call->addend);
    case CONCLAVE_AGENT_TRANSACT:
    case CONCLAVE_AGENT_COMMIT:
        status = send_steps(item, call->steps, call->step_count, done);
        if (status == CONCLAVE_BAD_REQUEST) *reason = bad_steps;
        return status;
    case CONCLAVE_AGENT_DECIDE:
        return REQUEST(CONCLAVE_OP_DECIDE);
    case CONCLAVE_AGENT_DECIDED:
        return REQUEST(CONCLAVE_OP_GET, .space = CONCLAVE_SPACE_DECISION);
    default:
        return (agent_is_extension(call->operation) ? send_extension : send_about_grant)(item, call,
                                                                                         done);
    }
}
