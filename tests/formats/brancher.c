// Sends the requests of the feature levels 13 and 14 as they are.
//
//     brancher begin KEY     takes this large key with a commit, and leaves all that such commits
//                            can leave: a retired value, stored results, an outcome, and new steps.
//                            Prints the id of the results
//     brancher pausable      grants a pausable lease of an hour
//     brancher finish KEY ID reads the results and the value, and runs the steps: KEY becomes 42
//     brancher pin KEY       takes this large key, leaves its value pinned, and prints its id
//     brancher unpin KEY ID  reads that value, and ends the pin
//     brancher empty KEY     empties this key, which stays with its owner
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "blocking.h"
#include "commit.h"

static conclave_t *c;
static const char *key;
static _Alignas(8) uint8_t steps[WIRE_VALUE_MAX], answer[WIRE_ANSWER_MAX];
static uint16_t steps_length;

static void add_step(struct wire_step step) {
    step.name_length = (uint8_t)strlen(key);
    memset(steps + steps_length, 0, wire_step_length(&step));
    memcpy(mempcpy(steps + steps_length, &step, sizeof step), key, step.name_length);
    steps_length += (uint16_t)wire_step_length(&step);
}

// The steps so far become the value of the request.
static void expect(uint16_t status, struct engine_call call) {
    if (steps_length > 0) call.value = steps, call.value_length = steps_length;
    struct engine_result result = blocking_request(c, &call, answer, sizeof answer);
    steps_length = 0;
    if (result.status == status && (result.index == 0) == (status != WIRE_OK)) return;
    (void)fprintf(stderr, "operation %u has the status %u and the index %" PRIu64 "\n", call.op,
                  result.status, result.index);
    exit(1);
}

static void begin(void) {
    struct wire_outcome outcome;
    for (uint32_t i = 0; i < 16; i++) add_step((struct wire_step){WIRE_ACTION_GET});
    add_step((struct wire_step){WIRE_ACTION_DELETE});
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_COMMIT, .mode = WIRE_COMMIT_RESULTS});
    memcpy(&outcome, answer, sizeof outcome);
    add_step((struct wire_step){WIRE_ACTION_ADD, .amount = 42});
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_UPLOAD,
                                         .mode = WIRE_UPLOAD_STEPS,
                                         .upload = ~outcome.upload,
                                         .total = 1});
    (void)printf("%" PRIu64 "\n", outcome.upload);
}

// Of the value that the first of these results names.
static uint64_t value_id(const uint8_t *results) {
    struct wire_large large;
    memcpy(&large, results + sizeof(struct wire_result) + sizeof(struct wire_key), sizeof large);
    return large.upload;
}

static void read_value(uint64_t id) {
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_READ_PART,
                                         .upload = id,
                                         .count = 1,
                                         .name = key,
                                         .name_length = (uint8_t)strlen(key)});
}

static void finish(uint64_t results) {
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_READ_RESULTS, .upload = results});
    read_value(value_id(answer));
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_COMMIT, .upload = ~results});
}

static void pin(void) {
    add_step((struct wire_step){WIRE_ACTION_GET});
    add_step((struct wire_step){WIRE_ACTION_DELETE});
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_COMMIT, .mode = WIRE_COMMIT_PINNED});
    (void)printf("%" PRIu64 "\n", value_id(answer + sizeof(struct wire_outcome)));
}

static void unpin(uint64_t id) {
    read_value(id);
    expect(WIRE_OK,
           (struct engine_call){.op = WIRE_OP_UPLOAD, .mode = WIRE_UPLOAD_UNPIN, .upload = id});
}

static void empty_for_owner(void) {
    add_step((struct wire_step){WIRE_ACTION_PUT, WIRE_STEP_KEEP_OWNER | WIRE_STEP_KEEP_LEASE});
    expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_COMMIT});
}

int main(int argc, char **argv) {
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                       .timeout_ms = 30000};
    if (argc < 2 || argc > 4 || conclave_open(&options, &c, NULL) != CONCLAVE_OK) return 2;
    key = argc > 2 ? argv[2] : "a";
    if (strcmp(argv[1], "pausable") == 0)
        expect(WIRE_OK, (struct engine_call){.op = WIRE_OP_LEASE_GRANT,
                                             .mode = WIRE_LEASE_PAUSABLE,
                                             .ttl_ms = 3600000});
    uint64_t id = argc > 3 ? strtoull(argv[3], NULL, 10) : 0;
    if (strcmp(argv[1], "begin") == 0) begin();
    if (strcmp(argv[1], "finish") == 0) finish(id);
    if (strcmp(argv[1], "pin") == 0) pin();
    if (strcmp(argv[1], "unpin") == 0) unpin(id);
    if (strcmp(argv[1], "empty") == 0) empty_for_owner();
    (void)fflush(stdout);
    _Exit(0); // closing would end the session, which has the outcome
}
