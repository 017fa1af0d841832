// The steps and the end of a call. See service.h.
#include "service.h"

#define TOO_SLOW_TEXT "The cluster has a leader, but has not answered in time"

// ---------------------------------------------------------------- steps

void consul_later(struct consul_call *call, void (*step)(struct consul_call *call)) {
    call->step = step;
    pipeline_resume(&call->pipeline);
}

bool consul_advance(struct request_pipeline *pipeline, uint64_t now_ns) {
    struct consul_call *call = (struct consul_call *)pipeline;
    pipeline_wait_in(pipeline, NULL);
    call->step(call);
    return true;
}

static void on_wait(void *context, enum wire_status_code status) {
    struct consul_call *call = context;
    if (status == WIRE_OK)
        call->step(call);
    else
        consul_fail(call, status);
}

void consul_sync(struct consul_call *call, void (*step)(struct consul_call *call)) {
    call->step = step;
    call->wait = (struct upstream_wait){on_wait, call};
    upstream_sync(call->pipeline.upstream, &call->wait);
}

void consul_await_rights(struct consul_call *call, void (*step)(struct consul_call *call)) {
    call->step = step;
    call->wait = (struct upstream_wait){on_wait, call};
    upstream_await_rights(call->pipeline.upstream, &call->wait);
}

// ---------------------------------------------------------------- waiting for sessions

struct consul_line {
    int64_t number;
    GQueue calls;
};

void consul_await_session(struct consul_call *call, int64_t number) {
    struct consul_line *line = g_hash_table_lookup(call->consul->waiting, &number);
    if (line == NULL) {
        line = g_memdup2(&(struct consul_line){number}, sizeof *line);
        g_hash_table_insert(call->consul->waiting, &line->number, line);
    }
    call->awaited_session = number;
    call->in_waiting.data = call;
    g_queue_push_tail_link(&line->calls, &call->in_waiting);
}

void consul_wake(struct consul_call *call) {
    GHashTable *waiting = call->consul->waiting;
    pipeline_resume(&call->pipeline);
    if (g_steal_pointer(&call->in_waiting.data) == NULL) return;
    struct consul_line *line = g_hash_table_lookup(waiting, &call->awaited_session);
    g_queue_unlink(&line->calls, &call->in_waiting);
    if (line->calls.length == 0) g_hash_table_remove(waiting, &call->awaited_session);
}

void consul_wake_for_session(struct consul *consul, int64_t number) {
    for (struct consul_line *line; (line = g_hash_table_lookup(consul->waiting, &number)) != NULL;)
        consul_wake(line->calls.head->data);
}

// ---------------------------------------------------------------- the end

// Browsers must not take the text of a user for a page.
static void respond(struct rpc_call *rpc, struct rest_response *response) {
    const char **end = response->headers;
    while (*end != NULL) end++;
    g_assert(end + 2 < response->headers + G_N_ELEMENTS(response->headers));
    end[0] = "X-Content-Type-Options";
    end[1] = "nosniff";
    if (response->content_type == NULL) response->content_type = REST_TEXT_TYPE;
    int status = rpc_is_abandoned(rpc) ? 0 : response->status;
    metrics[COUNT_CONSUL_MALFORMED] += status == 400 || status == 405;
    metrics[COUNT_CONSUL_DENIED] += status == 403;
    metrics[COUNT_CONSUL_OVERSIZED] += status == 413 || status == 429;
    metrics[COUNT_CONSUL_FAILED] += status == 500;
    metrics[COUNT_CONSUL_UNIMPLEMENTED] += status == 501;
    rest_respond(rpc, response);
}

void consul_respond_text(struct rpc_call *rpc, int status, const char *text) {
    struct rest_response response = {status};
    buffer_add_text(&response.body, text);
    respond(rpc, &response);
}

void consul_finish(struct consul_call *call) {
    if (call->clear != NULL) call->clear(call);
    consul_target_clear(&call->target);
    rpc_finish(call->rpc, RPC_OK, NULL);
    g_free(call);
}

void consul_reply(struct consul_call *call, struct rest_response *response) {
    if (g_strcmp0(response->content_type, CONSUL_JSON_TYPE) == 0 && consul_has(call, "pretty"))
        consul_indent(&response->body);
    respond(call->rpc, response);
    consul_finish(call);
}

void consul_reply_json(struct consul_call *call, const char *text) {
    struct rest_response response = {200, CONSUL_JSON_TYPE};
    buffer_add_text(&response.body, text);
    consul_reply(call, &response);
}

void consul_refuse(struct consul_call *call, int status, const char *format, ...) {
    va_list list;
    va_start(list, format);
    g_autofree char *text = g_strdup_vprintf(format, list);
    va_end(list);
    consul_respond_text(call->rpc, status, text);
    consul_finish(call);
}

// Clients look for the first words of these texts.
void consul_fail(struct consul_call *call, enum wire_status_code status) {
    bool has_leader =
        keyspace_has_leader(call->consul->keyspace) && !consul_has_lost_cluster(call->consul);
    if (status == WIRE_DENIED)
        consul_refuse(call, 403, "Permission denied");
    else if (status == WIRE_UNAUTHENTICATED)
        consul_refuse(call, 403, CONSUL_UNKNOWN_USER);
    else if (status == WIRE_FULL)
        consul_refuse(call, 500,
                      "The cluster is full, or your identity has reached a quota. Delete some keys "
                      "or sessions");
    else if (status == WIRE_TOO_LARGE)
        consul_refuse(call, 413, "The request concerns more than one commit can. Split it");
    else if (status == WIRE_UNKNOWN)
        consul_refuse(call, 500, "%s. The request may have had its effect",
                      has_leader ? TOO_SLOW_TEXT : "leadership lost while committing log");
    else if (status == WIRE_COMPACTED)
        consul_refuse(call, 500, "The gateway is loading its keys again. Use another one");
    else if (has_leader)
        consul_refuse(call, 500, TOO_SLOW_TEXT);
    else
        consul_refuse(call, 500, "No cluster leader");
}

void consul_refuse_size(struct consul *consul, struct rpc_call *rpc, uint64_t bytes) {
    g_autofree char *text =
        g_strdup_printf("Request body(%" PRIu64 " bytes) too large, max size: %" PRIu64
                        " bytes. See [consul] body of the gateway.",
                        bytes, consul->options->body_bytes);
    consul_respond_text(rpc, 413, text);
    rpc_finish(rpc, RPC_OK, NULL);
}
