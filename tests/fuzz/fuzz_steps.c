// Fuzz target: uploads, commits and their reads, with steps of any bytes. The input is a list of requests: a
// struct given, then name and value. Those that wire_request_check() accepts go to a machine. Afterwards:
//   - a snapshot is accepted, and has the same digest;
//   - when all keys are deleted and all deadlines have passed, nothing is left.
#include <string.h>

#include "feed.h"
#include "fuzz.h"
#include "machine/machine.h"
#include "operations.h"
#include "raft/raft.h"

#define REQUESTS_MAX 64u
#define STREAM_MAX   (256u << 10)

static const struct machine_limits limits = {
    .sessions = 1, .leases = 1, .locks = 1, .claims = 1, .keys = 6, .pieces = 256};

struct given {
    uint8_t op, mode, count, upload;
    uint8_t seconds; // that pass before it
    uint8_t name_length;
    uint16_t value_length, amount;
};

static struct machine *machine;
static uint64_t session, time_ns;
static _Alignas(8) uint8_t answer[WIRE_ANSWER_MAX];

// `text` is name and value. Returns the length of the answer to a read.
static uint32_t run(struct wire_request head, const void *text) {
    _Alignas(8) uint8_t bytes[WIRE_COMMAND_MAX] = {0};
    struct wire_request *request = memcpy(bytes, &head, sizeof head);
    struct machine_reply reply;
    uint32_t length = PADDED((uint32_t)sizeof head + head.name_length + head.value_length);
    memcpy(request + 1, text, head.name_length + head.value_length);
    request->head = (struct wire_head){.type = WIRE_REQUEST, .length = (uint16_t)length};
    request->session = wire_op_is_logged(head.op) ? session : 0;
    request->sequence = machine_applied(machine);
    if (wire_request_check(request, length, true) != WIRE_OK) return 0;
    if (wire_op_is_read(head.op)) return machine_query(machine, time_ns, request, &reply, answer);
    machine_apply(machine, machine_applied(machine) + 1, 1, time_ns, RAFT_ENTRY_COMMAND, request,
                  length, &reply);
    MUST(machine_fault(machine) == MACHINE_FAULT_NONE);
    if (head.op == WIRE_OP_SESSION_OPEN) session = reply.new_session;
    return 0;
}

static void pass_time(uint64_t ns) {
    uint8_t due[WIRE_VALUE_MAX];
    time_ns += ns;
    for (uint32_t count; machine_next_due(machine) <= time_ns;) {
        uint16_t bytes = (uint16_t)machine_due_keys(machine, time_ns, due, &count);
        if (count == 0) return;
        (void)run((struct wire_request){.op = WIRE_OP_EXPIRE_KEYS, .value_length = bytes}, due);
    }
}

static void begin(void) {
    static void *memory;
    struct machine_reply reply;
    if (memory == NULL) memory = aligned_alloc(64, machine_bytes(&limits));
    MUST(memory != NULL);
    machine = machine_create(memset(memory, 0, machine_bytes(&limits)), &limits);
    session = time_ns = 0;
    machine_apply(machine, 1, 1, 0, RAFT_ENTRY_NOOP, &limits, sizeof limits, &reply);
    (void)run((struct wire_request){.op = WIRE_OP_RAISE_LEVEL,
                                    .level = FEATURE_LEVEL_NEWEST,
                                    .value_length = sizeof(struct wire_level)},
              &(struct wire_level){.cluster_uid = 1});
    (void)run((struct wire_request){.op = WIRE_OP_SESSION_OPEN, .nonce = 1}, "");
}

static void restart(void) {
    static _Alignas(8) uint8_t stream[STREAM_MAX];
    uint64_t digest = machine_digest(machine);
    uint32_t length = 0;
    (void)machine_snapshot_begin(machine, NULL);
    for (uint32_t more;
         (more = machine_snapshot_read(machine, stream + length, STREAM_MAX - length)) > 0;)
        length += more;
    machine_snapshot_end(machine);
    machine_restore_begin(machine);
    MUST(machine_restore_write(machine, stream, length) && machine_restore_end(machine));
    MUST(machine_digest(machine) == digest);
}

static void delete_all(uint8_t mode, uint8_t flags) {
    while (run((struct wire_request){.op = WIRE_OP_SCAN, .mode = mode, .count = 1}, "") > 0) {
        const struct wire_key *key = (const void *)answer;
        _Alignas(8) uint8_t list[WIRE_VALUE_MAX] = {0};
        struct wire_step *step = (void *)list;
        *step = (struct wire_step){WIRE_ACTION_DELETE, flags, key->name_length};
        memcpy(step + 1, key + 1, key->name_length);
        (void)run((struct wire_request){.op = WIRE_OP_COMMIT,
                                        .value_length = (uint16_t)wire_step_length(step)},
                  list);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const uint16_t ops[] = {WIRE_OP_UPLOAD,      WIRE_OP_COMMIT, WIRE_OP_SCAN,
                                   WIRE_OP_READ_PART,   WIRE_OP_PUT,    WIRE_OP_EXPIRE_KEYS,
                                   WIRE_OP_READ_RESULTS};
    struct given given;
    begin();
    for (uint32_t i = 0; i < REQUESTS_MAX && size >= sizeof given; i++) {
        memcpy(&given, data, sizeof given);
        // The value of a part ends with zeros that are not in the input, so that inputs can be short.
        uint8_t text[WIRE_NAME_MAX + WIRE_VALUE_MAX] = {0};
        uint16_t op = ops[given.op % (sizeof ops / sizeof *ops)],
                 value_length = given.value_length % (WIRE_VALUE_MAX + 1);
        bool zeros = op == WIRE_OP_UPLOAD &&
                     (given.mode == WIRE_UPLOAD_VALUE || given.mode == WIRE_UPLOAD_OPERAND);
        size_t length =
            min_u64(given.name_length + (zeros ? 0u : value_length), size - sizeof given);
        memcpy(text, data + sizeof given, length);
        data += sizeof given + length;
        size -= sizeof given + length;
        pass_time(given.seconds * SECOND_NS);
        (void)run((struct wire_request){.op = op,
                                        .mode = given.mode,
                                        .count = given.count,
                                        .upload = op == WIRE_OP_READ_RESULTS
                                                      ? ~(uint64_t)given.upload
                                                      : given.upload,
                                        .amount = given.amount,
                                        .name_length = given.name_length,
                                        .value_length = value_length},
                  text);
    }
    restart();
    delete_all(0, 0);
    delete_all(WIRE_SCAN_INTERNAL, WIRE_STEP_INTERNAL);
    (void)run((struct wire_request){.op = WIRE_OP_SESSION_CLOSE}, ""); // it has the outcomes
    pass_time(WIRE_UPLOAD_IDLE_MS * MS_NS);
    pass_time(SECOND_NS); // an upload with many parts is freed by several entries, after a pause
    MUST(machine_sizes(machine).keys + machine_sizes(machine).pieces == 0 &&
         !machine_has_deadlines(machine));
    return 0;
}
