// What a client does with keys, decisions and transactions. It starts one operation and does not
// wait. The checkers find the answer in the history. Each value is written only once, so it
// identifies its write.
#include <stdio.h>
#include <string.h>

#include "sim_client.h"

#define DECISIONS 12u
#define TXN_NAMES 3u
#define TXN_STEPS (CONCLAVE_STEPS_MAX + 64u)

// The last one is long, so it does not fit into one record.
static uint32_t name_key(uint32_t number, char name[WIRE_NAME_MAX + 1]) {
    if (number + 1 < CLIENT_KEYS)
        return (uint32_t)snprintf(name, WIRE_NAME_MAX + 1, "key/%u", number);
    memset(name, 'k', WIRE_NAME_MAX - 55);
    memcpy(name, "key/", 4);
    return WIRE_NAME_MAX - 55;
}

static uint32_t write_value(struct client *client, char value[WIRE_VALUE_MAX]) {
    uint32_t length =
        (uint32_t)snprintf(value, 32, "%u.%lu", client->number, (unsigned long)++client->writes);
    if (sim_draw(client->sim, 8) != 0) return length;
    uint32_t longer = length + (uint32_t)sim_draw(client->sim, WIRE_VALUE_MAX - length + 1);
    memset(&value[length], '.', longer - length);
    return longer;
}

static void on_answer(void *context, const struct engine_result *result) {
    struct client *client = context;
    if (result->index > client->index) client->index = result->index;
}

static void on_result(struct client *client, const struct conclave_result *result) {
    if (result->index > client->index) client->index = result->index;
}

// Remembers the version for the next compare.
static void on_written(void *context, const struct engine_result *result) {
    struct client *client = context;
    on_answer(client, result);
    bool told = result->status == WIRE_OK || result->status == WIRE_CONFLICT;
    if (told && result->name_length == 5) // "key/N"
        client->versions[(uint32_t)(result->name[4] - '0') % CLIENT_KEYS] = result->amount;
}

static uint64_t some_lease(struct client *client) {
    return client->leases[sim_draw(client->sim, CLIENT_LEASES)].id;
}

static void put_key(struct client *client, uint8_t mode) {
    struct sim *sim = client->sim;
    char name[WIRE_NAME_MAX + 1], value[WIRE_VALUE_MAX];
    uint32_t number = (uint32_t)sim_draw(sim, CLIENT_KEYS);
    struct engine_call call = {.op = WIRE_OP_PUT, .mode = mode, .name = name, .value = value};
    call.name_length = (uint8_t)name_key(number, name);
    call.value_length = (uint16_t)write_value(client, value);
    if (sim_draw(sim, 4) == 0) call.lease = some_lease(client);
    if (mode == WIRE_PUT_ANY && sim_draw(sim, 3) == 0) call.token = client->versions[number];
    abandoned_start_call(client, &call, on_written);
}

static void delete (struct client *client) {
    char name[WIRE_NAME_MAX + 1];
    uint32_t number = (uint32_t)sim_draw(client->sim, CLIENT_KEYS);
    struct engine_call call = {.op = WIRE_OP_DELETE, .name = name};
    call.name_length = (uint8_t)name_key(number, name);
    if (sim_draw(client->sim, 2) == 0) call.token = client->versions[number];
    abandoned_start_call(client, &call, on_answer);
}

static void add_to_key(struct client *client) {
    static const int64_t addends[] = {1, 1, 2, -1, 1000000, INT64_MAX};
    struct sim *sim = client->sim;
    struct engine_call call = {.op = WIRE_OP_ADD,
                               .name = sim_draw(sim, 8) == 0 ? "key/0" : "count",
                               .name_length = 5,
                               .amount = (uint64_t)addends[sim_draw(sim, 6)]};
    if (call.addend == 1000000) call.op = WIRE_OP_RAISE; // `least` is at the same place
    abandoned_start_call(client, &call, on_answer);
}

static void get_key(struct client *client) {
    static const uint32_t flags[] = {0, 0, CONCLAVE_READ_DEADLINE, CONCLAVE_READ_NO_VALUES};
    char name[WIRE_NAME_MAX + 1];
    struct engine_get_options get = {.name = name, .flags = flags[sim_draw(client->sim, 4)]};
    get.name_length = name_key((uint32_t)sim_draw(client->sim, CLIENT_KEYS), name);
    (void)abandoned_get(client, &get, on_result);
}

static void list_keys(struct client *client) {
    static const char *const prefixes[] = {"", "key/", "job/", "k"};
    struct sim *sim = client->sim;
    static const enum wire_listing others[] = {WIRE_LISTING_LOCKS, WIRE_LISTING_ELECTIONS,
                                               WIRE_LISTING_LEASES, WIRE_LISTING_DECISIONS};
    if (sim_draw(sim, 4) == 0) {
        (void)abandoned_list(client, others[sim_draw(sim, 4)], &(struct conclave_list_options){},
                             on_result);
        return;
    }
    struct conclave_list_options list = {.name = prefixes[sim_draw(sim, 4)]};
    list.name_length = strlen(list.name);
    list.flags = sim_draw(sim, 3) == 0 ? CONCLAVE_READ_NO_VALUES : 0;
    list.max = sim_draw(sim, 2) == 0 ? 0 : (uint32_t)sim_draw(sim, 8);
    if (sim_draw(sim, 3) == 0) list.after = "key/2", list.after_length = 5;
    if (sim_draw(sim, 4) == 0) list.end = "key/c", list.end_length = 5;
    (void)abandoned_list(client, WIRE_LISTING_KEYS, &list, on_result);
}

// A work queue: the client that deletes the first item gets it.
static void on_jobs(struct client *client, const struct conclave_result *page) {
    on_result(client, page);
    if (page->listed == 0) return;
    struct engine_call call = {.op = WIRE_OP_DELETE,
                               .name = page->entries->name,
                               .name_length = (uint8_t)page->entries->name_length};
    abandoned_start_call(client, &call, on_answer);
}

static void work(struct client *client) {
    char value[WIRE_VALUE_MAX];
    struct engine_call call = {.name = "job/", .name_length = 4};
    if (sim_draw(client->sim, 5) < 2) {
        call.op = WIRE_OP_PUT;
        call.mode = WIRE_PUT_SEQUENTIAL;
        call.value = value;
        call.value_length = (uint16_t)write_value(client, value);
        abandoned_start_call(client, &call, on_answer);
        return;
    }
    const struct conclave_list_options first = {CONCLAVE_NAMED("job/"), .max = 1};
    (void)abandoned_list(client, WIRE_LISTING_KEYS, &first, on_jobs);
}

void keys_do(struct client *client) {
    switch (sim_draw(client->sim, 12)) {
    case 0:
    case 1:
    case 2:
        put_key(client, WIRE_PUT_ANY);
        return;
    case 3:
        put_key(client, WIRE_PUT_CREATE);
        return;
    case 4:
        put_key(client, WIRE_PUT_REPLACE);
        return;
    case 5:
        delete (client);
        return;
    case 6:
    case 7:
        add_to_key(client);
        return;
    case 8:
        list_keys(client);
        return;
    case 9:
    case 10:
        work(client);
        return;
    default:
        get_key(client);
        return;
    }
}

void keys_decide(struct client *client) {
    struct sim *sim = client->sim;
    char name[16], value[WIRE_VALUE_MAX];
    struct engine_call call = {.op = WIRE_OP_DECIDE, .name = name, .value = value};
    uint32_t number = (uint32_t)sim_draw(sim, DECISIONS);
    call.name_length = (uint8_t)snprintf(name, sizeof name, "fact/%u", number);
    if (sim_draw(sim, 3) == 0) {
        call.op = WIRE_OP_GET;
        call.mode = WIRE_SPACE_DECISION;
    } else {
        call.value_length = (uint16_t)write_value(client, value);
    }
    abandoned_start_call(client, &call, on_answer);
}

// ---------------------------------------------------------------- transactions

struct txn {
    uint32_t count;
    struct conclave_step steps[TXN_STEPS];
    uint32_t value_count;
    char values[2 * TXN_NAMES][32];
    struct conclave_grant grant;
};

static const char *const short_names[CLIENT_KEYS - 1] = {"key/0", "key/1", "key/2", "key/3",
                                                         "key/4"};

static struct conclave_step *add_step(struct txn *txn, uint8_t kind, const char *name) {
    struct conclave_step *step = &txn->steps[txn->count++];
    *step = (struct conclave_step){kind, .name = name, .name_length = strlen(name)};
    return step;
}

static void compare_key(struct client *client, struct txn *txn) {
    static const uint8_t kinds[] = {CONCLAVE_IF_VERSION, CONCLAVE_IF_MODIFIED, CONCLAVE_IF_VALUE};
    struct sim *sim = client->sim;
    uint32_t number = (uint32_t)sim_draw(sim, CLIENT_KEYS - 1);
    struct conclave_step *step = add_step(txn, kinds[sim_draw(sim, 3)], short_names[number]);
    step->relation = (uint8_t)sim_draw(sim, WIRE_RELATIONS);
    if (step->kind == CONCLAVE_IF_VERSION) step->version = client->versions[number];
    if (step->kind == CONCLAVE_IF_MODIFIED) step->revision = client->index;
    if (step->kind == CONCLAVE_IF_VALUE) step->value = "3", step->value_length = 1;
}

// Protects a resource: only while this grant or token holds the lock.
static void add_fence(struct client *client, struct txn *txn) {
    struct sim *sim = client->sim;
    const struct task *task = &client->tasks[sim_draw(sim, client->task_count)];
    if (task->hold != 0 && sim_draw(sim, 2) == 0) { // it may have ended
        txn->grant.id = task->hold;
        add_step(txn, CONCLAVE_IF_GRANT, "")->grant = &txn->grant;
        return;
    }
    uint32_t old = (uint32_t)sim_draw(sim, CLIENT_OLD);
    bool holds = task->stage == STAGE_HOLDING;
    const struct target *target = client_target(holds ? task->name : client->old[old].name);
    uint64_t token = holds ? task->token : client->old[old].token;
    uint8_t kind = target->space == WIRE_SPACE_ELECTION ? CONCLAVE_IF_LEADER : CONCLAVE_IF_LOCK;
    if (token != 0) add_step(txn, kind, target->name)->token = token;
}

static struct conclave_step *add_put(struct client *client, struct txn *txn, const char *name) {
    struct sim *sim = client->sim;
    struct conclave_step *put = add_step(txn, CONCLAVE_DO_PUT, name);
    char *value = txn->values[txn->value_count++];
    put->value = value;
    put->value_length = (size_t)snprintf(value, sizeof *txn->values, "%u.%lu", client->number,
                                         (unsigned long)++client->writes);
    if (sim_draw(sim, 6) == 0) put->how = (uint8_t)(1 + sim_draw(sim, 2));
    if (sim_draw(sim, 5) == 0) put->lease = some_lease(client);
    return put;
}

// Each action uses the next name, because a branch can change each name only once.
static void add_actions(struct client *client, struct txn *txn, uint8_t flags) {
    static const char *const counters[TXN_NAMES] = {"count", "countb", "countc"};
    struct sim *sim = client->sim;
    uint32_t first = (uint32_t)sim_draw(sim, CLIENT_KEYS);
    uint32_t count = (uint32_t)sim_draw(sim, TXN_NAMES + 1);
    for (uint32_t i = 0; i < count; i++) {
        const char *name = short_names[(first + i) % (CLIENT_KEYS - 1)];
        uint64_t dice = sim_draw(sim, 5);
        if (dice < 2)
            (void)add_put(client, txn, name);
        else if (dice == 2)
            add_step(txn, CONCLAVE_DO_ADD, counters[i])->addend = 1 + (int64_t)sim_draw(sim, 9);
        else
            (void)add_step(txn, dice == 3 ? CONCLAVE_DO_GET : CONCLAVE_DO_DELETE, name);
        txn->steps[txn->count - 1].flags = flags;
    }
}

// They all hold, and make the steps too long for one request, or for one upload.
static void add_many_conditions(struct txn *txn, uint32_t count) {
    while (count-- > 0) {
        struct conclave_step *step = add_step(txn, CONCLAVE_IF_VERSION, "key/0");
        step->relation = CONCLAVE_LESS;
        step->version = INT64_MAX;
    }
}

static void draw_transaction(struct client *client, struct txn *txn) {
    struct sim *sim = client->sim;
    uint64_t length = sim_draw(sim, 64);
    for (uint64_t left = sim_draw(sim, 3); left > 0; left--)
        (sim_draw(sim, 3) == 0 ? add_fence : compare_key)(client, txn);
    if (length < 4) add_many_conditions(txn, length == 0 ? CONCLAVE_STEPS_MAX : 40);
    add_actions(client, txn, 0);
    for (uint32_t i = 0; length >= 60 && i < 20; i++) // the results don't fit into the answer
        (void)add_step(txn, CONCLAVE_DO_GET, short_names[i % (CLIENT_KEYS - 1)]);
    if (sim_draw(sim, 2) == 0) add_actions(client, txn, CONCLAVE_STEP_ELSE);
}

// As conclave_key_put() and conclave_key_delete() with a fence, and perhaps a version.
static void draw_fenced_write(struct client *client, struct txn *txn) {
    struct sim *sim = client->sim;
    uint32_t number = (uint32_t)sim_draw(sim, CLIENT_KEYS - 1);
    bool compares = client->versions[number] != 0 && sim_draw(sim, 3) == 0;
    add_fence(client, txn);
    if (compares)
        add_step(txn, CONCLAVE_IF_VERSION, short_names[number])->version = client->versions[number];
    if (sim_draw(sim, 4) == 0) {
        (void)add_step(txn, CONCLAVE_DO_DELETE, short_names[number]);
        return;
    }
    struct conclave_step *put = add_put(client, txn, short_names[number]);
    if (compares) put->how = CONCLAVE_PUT_ANY;
}

void keys_transact(struct client *client) {
    static struct txn txn;
    txn.count = txn.value_count = 0;
    bool is_single = sim_draw(client->sim, 4) == 0;
    (is_single ? draw_fenced_write : draw_transaction)(client, &txn);
    const struct engine_transaction transaction = {txn.steps, txn.count, is_single};
    if (txn.count > 0) (void)abandoned_transact(client, &transaction, on_result);
}
