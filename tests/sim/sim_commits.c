// What a client does with large values. It has one write of them open at most.
// Their requests are checked against the model. This file checks what the engine makes of them: a
// value that is read is exactly one that was written, and never one whose commit was reported as
// not executed.
#include <string.h>

#include "sim_client.h"

#define NAMES      3u
#define NAME_BYTES 8u

struct stamp { // the beginning of each value. The other bytes follow from it
    uint16_t client, commit;
};

static const char *some_name(struct client *client) {
    static const char *const names[NAMES] = {"key/big0", "key/big1", "key/big2"};
    return names[sim_draw(client->sim, NAMES)];
}

static uint8_t byte_of(struct stamp stamp, uint32_t at) {
    return (uint8_t)(stamp.client * 131u + stamp.commit * 31u + at + at / WIRE_VALUE_MAX);
}

static void oracle(struct client *writer, uint16_t commit) {
    if (writer->commits.fates[commit] == (FATE_READ | FATE_REFUSED))
        sim_broken(writer->sim, "commit %u of client %u was refused, but its value was read",
                   commit, writer->number);
}

// ---------------------------------------------------------------- writing

static void on_committed(struct client *client, const struct conclave_result *result) {
    struct commits *commits = &client->commits;
    commits->writing = false;
    if (result->status == CONCLAVE_UNKNOWN || result->status == CONCLAVE_CLOSED) return;
    if (result->status == CONCLAVE_OK && result->step == CONCLAVE_NO_STEP) return;
    commits->fates[commits->count] |= FATE_REFUSED;
    oracle(client, commits->count);
}

static void check_value(struct client *client, const uint8_t *value, uint32_t length) {
    struct stamp stamp;
    memcpy(&stamp, value, sizeof stamp);
    for (uint32_t at = sizeof stamp; at < length; at++) {
        if (value[at] != byte_of(stamp, at))
            sim_broken(client->sim, "client %u reads a large value that is wrong at byte %u",
                       client->number, at);
    }
    struct client *writer = &client->workload->clients[stamp.client - 1];
    writer->commits.fates[stamp.commit] |= FATE_READ;
    oracle(writer, stamp.commit);
}

static void on_transacted(struct client *client, const struct conclave_result *result) {
    for (uint32_t i = 0; i < result->listed; i++) {
        const struct conclave_txn_result *action = &result->results[i];
        if (action->value_length > 0) check_value(client, action->value, action->value_length);
    }
    on_committed(client, result);
}

// The second put often needs a part of its own. The cluster must keep the value of the get until
// the client has read it.
static struct conclave_step draw_further_action(struct client *client, const uint8_t *value) {
    struct sim *sim = client->sim;
    uint64_t dice = sim_draw(sim, 4);
    if (dice == 0)
        return (struct conclave_step){CONCLAVE_DO_DELETE_PREFIX, CONCLAVE_NAMED("key/mo")};
    if (dice == 1)
        return (struct conclave_step){CONCLAVE_DO_GET, .name = some_name(client),
                                      .name_length = NAME_BYTES};
    return (struct conclave_step){CONCLAVE_DO_PUT, CONCLAVE_NAMED("key/more"), .value = value,
                                  .value_length = 900 + sim_draw(sim, 90), .ttl_ms = 60000};
}

static void write_large(struct client *client) {
    struct sim *sim = client->sim;
    struct commits *commits = &client->commits;
    if (commits->writing || commits->count + 1u == CLIENT_COMMITS) return;
    const struct stamp stamp = {(uint16_t)client->number, ++commits->count};
    uint32_t length = 900 + (uint32_t)sim_draw(sim, CLIENT_LARGE_BYTES - 900);
    uint8_t value[CLIENT_LARGE_BYTES];
    for (uint32_t at = 0; at < sizeof value; at++) value[at] = byte_of(stamp, at);
    memcpy(value, &stamp, sizeof stamp);
    struct conclave_step steps[3];
    uint32_t count = 0;
    if (sim_draw(sim, 4) == 0)
        steps[count++] = (struct conclave_step){CONCLAVE_IF_VERSION, .name = some_name(client),
                                                .name_length = NAME_BYTES};
    struct conclave_step *put = &steps[count++];
    *put =
        (struct conclave_step){CONCLAVE_DO_PUT, .name = some_name(client),
                               .name_length = NAME_BYTES, .value = value, .value_length = length};
    if (sim_draw(sim, 2) == 0) put->ttl_ms = sim_draw(sim, 2000);
    if (sim_draw(sim, 2) == 0) steps[count++] = draw_further_action(client, value);
    struct engine_transaction transaction = {steps, count, .is_single = count == 1};
    if (count > 1 && steps[count - 1].kind != CONCLAVE_DO_GET) // as a gateway does
        transaction.needs_no_results = sim_draw(sim, 2) == 0;
    commits->writing = abandoned_transact(client, &transaction, on_transacted);
}

// ---------------------------------------------------------------- reading

static void on_read(struct client *client, const struct conclave_result *result) {
    for (uint32_t i = 0; i < result->listed; i++)
        check_value(client, result->entries[i].value, result->entries[i].value_length);
}

static void read_large(struct client *client) {
    const char *name = some_name(client);
    if (sim_draw(client->sim, 2) == 0) {
        (void)abandoned_get(client, &(struct engine_get_options){name, NAME_BYTES}, on_read);
        return;
    }
    struct conclave_list_options list = {CONCLAVE_NAMED("key/big")};
    if (sim_draw(client->sim, 2) == 0)
        list = (struct conclave_list_options){
            .name = name, .name_length = NAME_BYTES, .end = "key/bih", .end_length = 7};
    (void)abandoned_list(client, WIRE_LISTING_KEYS, &list, on_read);
}

void commits_do(struct client *client) {
    if (sim_draw(client->sim, 2) == 0) {
        write_large(client);
    } else {
        read_large(client);
    }
}
