// The functions of an extended agent, which Python's package calls. See extension.h.
#include "extension.h"

#include "gate.h"

enum conclave_status conclave_python_open(const struct conclave_agent_options *options,
                                          conclave_queue_t *queue, const char *program,
                                          conclave_agent_t **result, char *error) {
    enum conclave_status status = conclave_agent_open(options, result, error);
    conclave_agent_t *agent = *result;
    if (status != CONCLAVE_OK) return status;
    conclave_queue_close(agent->queue); // no item has used it
    agent->queue = queue;
    agent->is_extended = true;
    (void)snprintf(agent->program, sizeof agent->program, "%s", program ?: "");
    return CONCLAVE_OK;
}

void conclave_python_free(conclave_agent_t *agent) {
    if (!agent) return;
    conclave_agent_close(agent);
    agent->queue = NULL;
    conclave_agent_free(agent);
}

uint32_t conclave_python_groups(const conclave_agent_t *agent) {
    return agent->group_count;
}

// ---------------------------------------------------------------- calls

int conclave_python_run(conclave_agent_t *agent, struct conclave_python_call *call,
                        uint32_t wait_ms) {
    enum conclave_status status =
        conclave_agent_run(agent, &call->call, wait_ms, &call->receipt, &call->result);
    bool is_of_lock = call->call.operation == CONCLAVE_AGENT_ACQUIRE ||
                      call->call.operation == CONCLAVE_AGENT_RELEASE;
    if (!is_of_lock || !call->result || call->result->status != CONCLAVE_OK) return (int)status;
    call->receipt.token = call->result->token;
    conclave_free(call->result);
    call->result = NULL;
    return CONCLAVE_PYTHON_DONE;
}

enum conclave_status conclave_python_reuse(conclave_agent_t *agent,
                                           struct conclave_python_call *call) {
    return conclave_agent_reuse(agent, &call->call, &call->receipt);
}

void conclave_python_take(conclave_queue_t *queue, uint64_t wait_ms,
                          const struct conclave_completion **next) {
    if (!*next) *next = conclave_queue_take(queue, wait_ms);
}

// ---------------------------------------------------------------- leases

static bool has_lease(const struct agent_item *item) {
    return item && (item->state == AGENT_HELD || item->state == AGENT_PARTLY);
}

uint64_t conclave_python_lease(conclave_agent_t *agent, uint64_t id) {
    AGENT_USE(agent, 0, 0);
    const struct agent_item *item = agent_item_find(agent, id);
    if (!has_lease(item)) return 0;
    agent_pool_separate(item->lease);
    return item->lease->number;
}

void conclave_python_separate(conclave_agent_t *agent, uint32_t index, uint64_t number) {
    AGENT_USE(agent, NOTHING);
    if (index >= agent->group_count) return;
    struct agent_group *group = &agent->groups[index];
    if (conclave_lease_remaining_ms(group->handle, number) == 0) return; // saves the search
    struct agent_lease *lease = agent_pool_find_open(group, number);
    if (lease) agent_pool_separate(lease);
}

enum conclave_status conclave_python_detach(conclave_agent_t *agent, uint64_t id) {
    AGENT_USE_WITH_STATUS(agent);
    const struct agent_item *item = agent_item_find(agent, id);
    if (has_lease(item)) agent_pool_forget(item->lease);
    return conclave_agent_end(agent, id);
}

uint32_t conclave_python_lost_name(conclave_agent_t *agent, uint64_t id) {
    AGENT_USE(agent, 0, 0);
    const struct agent_item *item = agent_item_find(agent, id);
    if (!item || item->state != AGENT_PARTLY) return 0;
    for (uint32_t i = 0; i <= item->claim.options.more_count; i++) {
        if (conclave_grant_token(&item->grant, i) == 0) return i;
    }
    return 0;
}

void conclave_python_trim(conclave_agent_t *agent) {
    AGENT_USE(agent, NOTHING);
    for (uint32_t i = 0; i < agent->group_count; i++) agent_pool_trim(&agent->groups[i]);
}

void conclave_python_revoke_idle(conclave_agent_t *agent) {
    AGENT_USE(agent, NOTHING);
    for (uint32_t i = 0; i < agent->group_count; i++) agent_pool_revoke_idle(&agent->groups[i]);
}

// ---------------------------------------------------------------- questions to a handle

uint64_t conclave_python_kept(conclave_agent_t *agent, uint32_t group, const char *name,
                              uint64_t lease) {
    AGENT_USE(agent, 0, 0);
    return conclave_lock_kept(agent->groups[group].handle, name, lease);
}

void conclave_python_problem(conclave_agent_t *agent, uint32_t group,
                             char text[CONCLAVE_MESSAGE_BYTES]) {
    AGENT_USE(agent, NOTHING);
    const char *problem = handle_problem(agent->groups[group].handle);
    if (problem) (void)snprintf(text, CONCLAVE_MESSAGE_BYTES, "%s", problem);
}
