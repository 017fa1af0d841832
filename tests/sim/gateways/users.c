// Clients that send etcd's transactions to either gateway. Each answer must be what the truth says for its
// revision, and that revision must not be older than one that any client had seen before the request began.
#include <inttypes.h>

#include "gateways.h"
#include "service.h"

// A few names are busy. Some are long, and differ only after the bytes that the cluster stores.
struct bytes users_draw_name(struct world *world, uint8_t room[NAME_BYTES]) {
    uint64_t number = DRAW(world, 2) ? DRAW(world, 3) : DRAW(world, 250);
    size_t length = number % 10 == 2 ? 215 + number % 7 * 20 : 1;
    memset(room, length > 1 ? 'm' : 'a' + (int)(number % 23), length);
    room[length] = (uint8_t)number;
    return (struct bytes){room, length + 1};
}

static struct range range_of(struct view *view, const Etcd__RangeRequest *request) {
    return view_range(view, request->key, request->range_end);
}

// ---------------------------------------------------------------- rules

static GTreeNode *first_in(const struct state *state, struct range range, GTreeNode *after) {
    GTreeNode *node =
        after != NULL ? g_tree_node_next(after) : g_tree_lower_bound(state->facts, &range.from);
    return node != NULL && range_ends_after(range, *(const struct bytes *)g_tree_node_key(node))
               ? node
               : NULL;
}

static void check_read(struct user *user, const struct state *state,
                       const Etcd__RangeResponse *response) {
    struct view view = {0};
    struct range range = range_of(&view, &user->read);
    size_t count = 0;
    bool same = true;
    for (GTreeNode *node = NULL; same && (node = first_in(state, range, node)) != NULL; count++) {
        const struct fact *fact = g_tree_node_value(node);
        const Etcd__KeyValue *key = count < response->n_kvs ? response->kvs[count] : NULL;
        same = key != NULL &&
               bytes_equal(etcd_bytes(key->key), *(const struct bytes *)g_tree_node_key(node)) &&
               (uint64_t)key->mod_revision == fact->modified &&
               truth_hash(etcd_bytes(key->value)) == fact->value_hash;
    }
    view_clear(&view);
    RULE(user->world, same && count == response->n_kvs,
         "a range differs from the keys at revision %" PRIu64, state->revision);
}

// It asks whether all keys are older than a revision.
static bool comparison_holds(const struct user *user, const struct state *state) {
    struct view view = {0};
    struct range range = view_range(&view, user->compare.key, user->compare.range_end);
    bool holds = true;
    for (GTreeNode *node = NULL; holds && (node = first_in(state, range, node)) != NULL;)
        holds = (int64_t)((struct fact *)g_tree_node_value(node))->modified <
                user->compare.mod_revision;
    view_clear(&view);
    return holds || user->txn.n_compare == 0;
}

// True: the request has changed keys.
static bool check_write(struct user *user, const Etcd__ResponseOp *response, uint64_t revision) {
    const struct state *after = truth_at(user->world, revision);
    if (response->response_case == ETCD__RESPONSE_OP__RESPONSE_RESPONSE_PUT) {
        const struct fact *fact = truth_of(after, etcd_bytes(user->put.key));
        RULE(user->world,
             fact != NULL && fact->modified == revision &&
                 (user->put.ignore_value ||
                  fact->value_hash == truth_hash(etcd_bytes(user->put.value))),
             "a put is not in its revision %" PRIu64, revision);
        user->world->totals[TOTAL_LARGE] += user->put.value.len > WIRE_VALUE_MAX;
        return true;
    }
    struct view view = {0};
    struct range range = view_range(&view, user->deletion.key, user->deletion.range_end);
    bool gone = first_in(after, range, NULL) == NULL;
    view_clear(&view);
    int64_t deleted = response->response_delete_range->deleted;
    RULE(user->world,
         gone && (deleted == 0 || g_tree_nnodes(truth_at(user->world, revision - 1)->facts) ==
                                      g_tree_nnodes(after->facts) + deleted),
         "a deletion is not in its revision %" PRIu64, revision);
    return deleted > 0;
}

static void check_txn(struct user *user, const Etcd__TxnResponse *response) {
    struct world *world = user->world;
    uint64_t revision = (uint64_t)response->header->revision;
    bool writes = response->succeeded && user->txn.n_success > 0 && user->txn.success == user->list;
    bool changed = writes && check_write(user, response->responses[0], revision);
    RULE(world, revision >= user->least + changed,
         "an answer has revision %" PRIu64 ", but a client had seen %" PRIu64, revision,
         user->least);
    RULE(world, response->succeeded == comparison_holds(user, truth_at(world, revision - changed)),
         "a comparison is wrong at revision %" PRIu64, revision);
    if (response->n_responses > writes)
        check_read(
            user,
            truth_at(world, user->read.revision > 0 ? (uint64_t)user->read.revision : revision),
            response->responses[writes]->response_range);
    world->newest_seen = max_u64(world->newest_seen, revision);
    world->totals[changed ? TOTAL_WRITES : TOTAL_READS]++;
}

static void finish(struct user *user, enum etcd_error error) {
    struct world *world = user->world;
    RULE(world, error != ETCD_UNEXPECTED && error != ETCD_FUTURE_REVISION,
         "a request ends with: %s", etcd_error_text(error));
    if (error == ETCD_OK) user->done_ns = world->sim->now_ns;
    user->host = NULL;
    user->next_ns = world->sim->now_ns + DRAW(world, 2) * DRAW(world, 10 * SIM_MS);
    g_clear_pointer(&user->value, g_free);
}

static void take_txn(void *user, enum etcd_error error, const Etcd__ResponseOp *response) {
    if (error == ETCD_OK) check_txn(user, response->response_txn);
    finish(user, error);
}

static void take_lease(void *user, enum wire_status_code status, int64_t id, uint64_t ttl_ms) {
    enum etcd_error error = status == WIRE_CONFLICT ? ETCD_LEASE_EXISTS : etcd_error_of(status);
    if (error == ETCD_OK) ((struct user *)user)->world->lease = (uint64_t)id;
    finish(user, error);
}

static void take_revoked(void *user, enum wire_status_code status, int64_t id,
                         const struct engine_result *result) {
    finish(user, etcd_error_of(status));
}

// ---------------------------------------------------------------- requests

// A range of a few names, or one name.
static void draw_range(struct user *user, uint8_t room[NAME_BYTES], uint8_t end[NAME_BYTES],
                       ProtobufCBinaryData *key, ProtobufCBinaryData *range_end) {
    struct bytes name = users_draw_name(user->world, room);
    *key = etcd_data(name);
    if (DRAW(user->world, 4) != 0) return;
    key->len--;
    *range_end = etcd_data(range_of_prefix(etcd_bytes(*key), end).to);
}

static Etcd__RequestOp draw_write(struct user *user) {
    struct world *world = user->world;
    etcd__delete_range_request__init(&user->deletion);
    etcd__put_request__init(&user->put);
    if (DRAW(world, 10) == 0) {
        draw_range(user, user->names[0], user->names[1], &user->deletion.key,
                   &user->deletion.range_end);
        return txn_op_of_delete(&user->deletion);
    }
    user->put.key = etcd_data(users_draw_name(world, user->names[0]));
    user->put.lease = DRAW(world, 8) == 0 ? (int64_t)world->lease : 0;
    user->put.ignore_value = DRAW(world, 20) == 0;
    if (user->put.ignore_value) return txn_op_of_put(&user->put);
    size_t length =
        DRAW(world, 12) != 0 ? DRAW(world, 40) : 700 + DRAW(world, 2) * DRAW(world, 9000);
    user->value = g_malloc(length);
    for (size_t i = 0; i < length; i++) user->value[i] = (uint8_t)DRAW(world, 256);
    user->put.value = (ProtobufCBinaryData){length, user->value};
    return txn_op_of_put(&user->put);
}

static void send_txn(struct user *user) {
    static uint8_t lowest;
    struct world *world = user->world;
    etcd__compare__init(user->compares[0] = &user->compare);
    draw_range(user, user->names[2], user->names[3], &user->compare.key, &user->compare.range_end);
    user->compare.target = ETCD__COMPARE__COMPARE_TARGET__MOD;
    user->compare.result = ETCD__COMPARE__COMPARE_RESULT__LESS;
    user->compare.target_union_case = ETCD__COMPARE__TARGET_UNION_MOD_REVISION;
    user->compare.mod_revision = (int64_t)(user->least + 1 + DRAW(world, 2) * DRAW(world, 50));
    etcd__range_request__init(&user->read);
    user->read.key = user->read.range_end = (ProtobufCBinaryData){1, &lowest};
    if (DRAW(world, 8) == 0) user->read.revision = (int64_t)user->least;
    user->ops[0] = draw_write(user);
    user->ops[1] = txn_op_of_range(&user->read);
    user->list[0] = &user->ops[0];
    user->list[1] = &user->ops[1];
    etcd__txn_request__init(&user->txn);
    bool writes = DRAW(world, 4) != 0;
    user->txn.compare = user->compares;
    user->txn.n_compare = DRAW(world, 2);
    user->txn.success = user->list + !writes;
    user->txn.n_success = 1 + (writes && DRAW(world, 3) == 0);
    user->txn.failure = user->list + 1;
    user->txn.n_failure = 1;
    txn_start(&user->host->etcd, &user->host->upstream, txn_op_of_txn(&user->txn), take_txn, user);
}

void user_step(struct user *user) {
    struct world *world = user->world;
    if (user->host != NULL || world->rests || world->sim->now_ns < user->next_ns) return;
    struct host *host = &world->hosts[DRAW(world, HOSTS)];
    if (!host_serves(host)) return;
    user->host = host;
    user->least = world->newest_seen;
    uint64_t what = DRAW(world, 100);
    if (what == 0)
        lease_grant_id(&host->upstream, -1 - (int64_t)DRAW(world, 3), 2, NULL, take_lease, user);
    else if (what == 1)
        lease_send(&host->upstream, WIRE_OP_LEASE_REVOKE,
                   names_of_etcd(-1 - (int64_t)DRAW(world, 3)), take_revoked, user);
    else
        send_txn(user);
}
