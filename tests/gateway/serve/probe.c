// See probe.h.
#include "probe.h"

#include <glib.h>
#include <openssl/err.h>
#include <openssl/x509.h>

#include "probe.pb-c.h"

#define FLOOD_BYTES 50000u

unsigned probe_users;
static GQueue waiting, lists;

static const Probe__Thing *thing(const ProtobufCMessage *request) {
    return (const Probe__Thing *)request;
}

static void echo(struct rpc_call *call, const ProtobufCMessage *request) {
    rpc_reply(call, request);
}

// With the code in `small`.
static void fail(struct rpc_call *call, const ProtobufCMessage *request) {
    rpc_finish(call, (unsigned)thing(request)->small % (RPC_UNAUTHENTICATED + 1),
               thing(request)->text);
}

static void give_up(void *call) {
    rpc_finish(call, RPC_CANCELLED, NULL);
}

static void hold(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct rpc_hooks hooks = {.gone = give_up};
    rpc_set_state(call, &hooks, call);
}

static void send_zeros(struct rpc_call *call, size_t bytes, int64_t number) {
    static uint8_t zeros[1 << 22];
    Probe__Thing response = PROBE__THING__INIT;
    response.raw_bytes = (ProtobufCBinaryData){bytes % sizeof zeros, zeros};
    response.number = number;
    rpc_send(call, &response.base);
}

// With `hash` bytes. With `flag`, it leaves an error in OpenSSL's queue.
static void large(struct rpc_call *call, const ProtobufCMessage *request) {
    if (thing(request)->flag) ERR_raise(ERR_LIB_SSL, ERR_R_INTERNAL_ERROR);
    send_zeros(call, thing(request)->hash, 0);
    rpc_finish(call, RPC_OK, NULL);
}

struct list {
    struct rpc_call *call;
    Probe__Thing response, inner;
    Probe__Leaf leaf, **leaves;
    int32_t slices_left; // until it fails. 0: it does not. -1: it stalls
    bool is_whole;
};

static void queue_list(void *list) {
    g_queue_push_tail(&lists, list);
}

// The request, but with an `inner` that has `number` leaves of `hash` bytes. It is sent in slices,
// and fails after `small` of them. With -1, it stalls after the first one until its client has
// gone. With `flag`, it is sent in one piece.
static void list(struct rpc_call *call, const ProtobufCMessage *request) {
    static uint8_t zeros[1 << 20];
    struct list *list = g_new(struct list, 1);
    size_t count = (size_t)thing(request)->number % 1000000;
    *list = (struct list){call,
                          *thing(request),
                          PROBE__THING__INIT,
                          .leaf = PROBE__LEAF__INIT,
                          .leaves = g_new(Probe__Leaf *, count),
                          .slices_left = thing(request)->small};
    list->leaf.raw_bytes = (ProtobufCBinaryData){thing(request)->hash % sizeof zeros, zeros};
    for (size_t i = 0; i < count; i++) list->leaves[i] = &list->leaf;
    list->inner.leaves = list->leaves;
    list->inner.n_leaves = count;
    list->response.choice_case = PROBE__THING__CHOICE_INNER;
    list->response.inner = &list->inner;
    list->response.flag = false;
    list->leaf.number = 7;
    list->is_whole = thing(request)->flag;
    queue_list(list);
}

bool probe_work(void) {
    static const struct rpc_hooks stalled = {.gone = queue_list};
    struct list *list = g_queue_pop_head(&lists);
    if (list == NULL) return false;
    bool fails = list->slices_left > 0 && --list->slices_left == 0;
    if (list->is_whole) {
        rpc_send(list->call, &list->response.base);
    } else if (!fails && !rpc_send_slice(list->call, &list->response.base)) {
        if (list->slices_left == -1)
            rpc_set_state(list->call, &stalled, list);
        else
            queue_list(list);
        return true;
    }
    rpc_finish(list->call, fails ? RPC_ABORTED : RPC_OK, NULL);
    g_free(list->leaves);
    g_free(list);
    return true;
}

// A request with an ID stands for a write.
static bool only_reads(const ProtobufCMessage *request) {
    return thing(request)->id == 0;
}

static void about(struct rpc_call *call, const ProtobufCMessage *request) {
    char name[80] = "-";
    struct bytes chain = rpc_certificates(call);
    X509 *own = chain.length > 0 ? d2i_X509(NULL, &chain.data, (long)chain.length) : NULL;
    if (own != NULL) X509_NAME_oneline(X509_get_subject_name(own), name, sizeof name);
    X509_free(own);
    g_autofree char *text = g_strdup_printf("%s %s %s", rpc_own_url(call), name,
                                            rpc_token(call) != NULL ? rpc_token(call) : "-");
    Probe__Thing response = PROBE__THING__INIT;
    response.text = text;
    response.flag = rpc_requires_leader(call);
    response.number = (int64_t)rpc_request_bytes(call);
    rpc_reply(call, &response.base);
}

static void end_chat(void *call) {
    rpc_finish(call, RPC_OK, NULL);
}

// Echoes each message. It fails at one with `small`, and pauses after one with `flag`.
static void chat(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct rpc_hooks hooks = {.ended = end_chat, .gone = give_up};
    if (rpc_state(call) == NULL) rpc_set_state(call, &hooks, call);
    rpc_pause(call, thing(request)->flag);
    if (thing(request)->small != 0)
        fail(call, request);
    else
        rpc_send(call, request);
}

struct flood {
    struct rpc_call *call;
    int64_t sent, wanted;
};

static void end_flood(void *state) {
    g_autofree struct flood *flood = state;
    rpc_finish(flood->call, RPC_OK, NULL);
}

static void continue_flood(void *state) {
    struct flood *flood = state;
    // A call whose client is gone is never congested.
    for (unsigned i = 0; i < 100 && flood->sent < flood->wanted; i++)
        if (!rpc_is_congested(flood->call)) send_zeros(flood->call, FLOOD_BYTES, ++flood->sent);
    if (flood->sent >= flood->wanted) end_flood(flood);
}

// Sends `number` numbered messages, as fast as the client takes them.
static void flood(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct rpc_hooks hooks = {.drained = continue_flood, .gone = end_flood};
    struct flood *state = g_new(struct flood, 1);
    *state = (struct flood){.call = call, .wanted = thing(request)->number};
    rpc_set_state(call, &hooks, state);
    continue_flood(state);
}

static void accept_call(struct rpc_call *call) {
    probe_users++;
    rpc_admit(call, &probe_users);
}

static void admit(void *context, struct rpc_call *call) {
    if (g_strcmp0(rpc_token(call), "bad") == 0)
        rpc_finish(call, RPC_UNAUTHENTICATED, "bad token");
    else if (g_strcmp0(rpc_token(call), "later") == 0)
        g_queue_push_tail(&waiting, call);
    else
        accept_call(call);
}

void probe_admit_waiting(void) {
    while (waiting.length > 0) accept_call(g_queue_pop_head(&waiting));
}

static void release(void *context, void *user) {
    --*(unsigned *)user;
}

static bool get(void *context, const char *path, const char *query, struct rpc_page *page) {
    if (strcmp(path, "/admit") != 0) return false;
    *page = (struct rpc_page){200, "text/plain", g_strdup_printf("%u %s", waiting.length, query)};
    probe_admit_waiting();
    return true;
}

#define METHOD(name, kind, handler, ...)                                                           \
    {                                                                                              \
        "/probe.Probe/" name, {G_STRINGIFY(handler)}, kind, &probe__thing__descriptor, 0, handler, \
            __VA_ARGS__                                                                            \
    }

static const struct rpc_method methods[] = {METHOD("Echo", RPC_UNARY, echo),
                                            METHOD("Fail", RPC_UNARY, fail),
                                            METHOD("Hold", RPC_UNARY, hold),
                                            METHOD("Large", RPC_UNARY, large, only_reads),
                                            METHOD("List", RPC_UNARY, list, only_reads),
                                            METHOD("About", RPC_UNARY, about, .is_urgent = true),
                                            METHOD("Chat", RPC_STREAM, chat),
                                            METHOD("Flood", RPC_SERVER_STREAM, flood)};

const struct rpc_service probe_service = {methods, G_N_ELEMENTS(methods), NULL, admit, release,
                                          get};
