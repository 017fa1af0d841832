// Finds the handler of a call, and answers those that have none.
#include "service.h"

enum { FOR_GET, FOR_PUT, FOR_DELETE, FOR_METHODS };
static const char *const methods[FOR_METHODS] = {"GET", "PUT", "DELETE"};

struct consul_route {
    const char *path;    // with a slash at its end, it is a prefix
    const char *missing; // the refusal if nothing follows that. NULL: none
    const struct consul_handler *handlers[FOR_METHODS];
};

// Some clients register their node before they create a session. Sessions accept any node here.
static void register_node(struct consul_call *call) {
    const struct consul_refusal refusal = consul_check_registration(call->request.body);
    if (refusal.status != 0)
        consul_refuse(call, refusal.status, "%s", refusal.text);
    else
        consul_reply_json(call, "true");
    g_free(refusal.text);
}

static const struct consul_handler put_node = {sizeof(struct consul_call), register_node};

static const struct consul_route routes[] = {
    {"/v1/kv/", NULL, {&consul_get_keys, &consul_put_key, &consul_delete_keys}},
    {"/v1/txn", NULL, {[FOR_PUT] = &consul_put_txn}},
    {"/v1/session/create", NULL, {[FOR_PUT] = &consul_create_session}},
    {"/v1/session/renew/", "Missing session", {[FOR_PUT] = &consul_renew_session}},
    {"/v1/session/destroy/", "Missing session", {[FOR_PUT] = &consul_destroy_session}},
    {"/v1/session/info/", "Missing session", {&consul_get_session}},
    {"/v1/session/node/", "Missing node name", {&consul_get_sessions}},
    {"/v1/session/list", NULL, {&consul_get_sessions}},
    {"/v1/catalog/register", NULL, {[FOR_PUT] = &put_node}},
    {"/v1/agent/self", NULL, {&consul_get_self}},
    {"/v1/status/leader", NULL, {&consul_get_leader}},
    {"/v1/status/peers", NULL, {&consul_get_peers}},
};

// ---------------------------------------------------------------- calls without a handler

static void redirect(struct consul_call *call, const char *path) {
    g_autofree char *location = consul_target_with_path(&call->target, path);
    consul_reply(call, &(struct rest_response){301, .headers = {"Location", location}});
}

static void refuse_path(struct consul_call *call) {
    static const char *const absent[] = {
        "acl",   "agent",  "catalog",  "config",   "connect", "coordinate", "discovery-chain",
        "event", "health", "internal", "operator", "peering", "query",      "snapshot"};
    const char *path = call->target.path;
    for (size_t i = 0; g_str_has_prefix(path, "/v1/") && i < G_N_ELEMENTS(absent); i++) {
        if (!g_str_has_prefix(path + strlen("/v1/"), absent[i])) continue;
        consul_refuse(call, 501,
                      "Conclave serves Consul's keys, sessions and transactions, but not /v1/%s. "
                      "Turn off what needs it, such as the registration of a service",
                      absent[i]);
        return;
    }
    consul_refuse(call, 404, "Invalid URL path: not a recognized HTTP API endpoint");
}

static void refuse_method(struct consul_call *call, const struct consul_route *route) {
    g_autoptr(GString) allowed = g_string_new("OPTIONS");
    for (size_t i = 0; i < FOR_METHODS; i++)
        if (route->handlers[i] != NULL) g_string_append_printf(allowed, ",%s", methods[i]);
    bool asks = strcmp(call->request.method, "OPTIONS") == 0;
    struct rest_response response = {asks ? 200 : 405, .headers = {"Allow", allowed->str}};
    if (!asks) buffer_print(&response.body, "method %s not allowed", call->request.method);
    consul_reply(call, &response);
}

// ---------------------------------------------------------------- calls with one

static bool is_other(const char *value, const char *own) {
    return value != NULL && value[0] != 0 && strcmp(value, own) != 0;
}

static bool names_tenant(const struct consul_call *call) {
    char *const *headers = call->request.more_headers;
    return is_other(consul_parameter(&call->target, "ns"), "") ||
           is_other(consul_parameter(&call->target, "partition"), "default") ||
           is_other(headers[CONSUL_HEADER_NAMESPACE], "") ||
           is_other(headers[CONSUL_HEADER_PARTITION], "default");
}

// A call without a login can only have a path for the status.
static void begin(struct consul_call *call, const struct consul_route *route,
                  const struct consul_handler *handler) {
    const struct consul *consul = call->consul;
    call->subject = call->target.path + strlen(route->path);
    if (names_tenant(call)) {
        consul_refuse(call, 400, "Bad request: Conclave has no namespaces and no partitions");
    } else if (route->missing != NULL && call->subject[0] == 0) {
        consul_refuse(call, 400, "%s", route->missing);
    } else if (is_other(consul_parameter(&call->target, "dc"), consul->options->datacenter)) {
        consul_refuse(call, 500, "No path to datacenter");
    } else {
        call = g_realloc(call, handler->bytes);
        memset(call + 1, 0, handler->bytes - sizeof *call);
        call->pipeline.in_queue.data = call;
        call->queued = (struct queued_request){{&call->queued}, .is_paid = true};
        g_queue_push_tail_link(&call->pipeline.requests, &call->queued.link);
        handler->begin(call);
    }
}

// It also finds a prefix whose last slash is missing.
static const struct consul_route *find_route(const char *path) {
    for (const struct consul_route *route = routes; route < routes + G_N_ELEMENTS(routes);
         route++) {
        bool is_prefix = g_str_has_suffix(route->path, "/");
        size_t length = strlen(route->path) - is_prefix;
        if (strncmp(path, route->path, length) == 0 &&
            (path[length] == 0 || (is_prefix && path[length] == '/')))
            return route;
    }
    return NULL;
}

static void dispatch(struct consul_call *call) {
    g_autofree char *clean = consul_clean_path(call->target.path);
    const struct consul_route *route = find_route(clean);
    const char *path = route != NULL && strlen(clean) < strlen(route->path) ? route->path : clean;
    size_t method = 0;
    while (method < FOR_METHODS && strcmp(methods[method], call->request.method) != 0) method++;
    if (strcmp(path, call->target.path) != 0)
        redirect(call, path);
    else if (route == NULL)
        refuse_path(call);
    else if (method == FOR_METHODS || route->handlers[method] == NULL)
        refuse_method(call, route);
    else
        begin(call, route, route->handlers[method]);
}

void consul_route(struct rpc_call *rpc, const ProtobufCMessage *message) {
    struct consul *consul = rpc_context(rpc);
    const struct rest_request request = rest_request(rpc);
    if (request.body.length > consul->options->body_bytes) {
        consul_refuse_size(consul, rpc, request.body.length);
        return;
    }
    struct consul_call *call = g_new(struct consul_call, 1);
    *call = (struct consul_call){
        {&consul->batcher, rpc_user(rpc)}, .consul = consul, .rpc = rpc, .request = request};
    if (consul_target_read(request.target, &call->target))
        dispatch(call);
    else
        consul_refuse(call, 400,
                      "The URL has a bad escape or more than %u parameters, or its path is not "
                      "printable UTF-8",
                      CONSUL_PARAMETERS_MAX);
}
