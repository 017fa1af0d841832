// Feeds a state machine with bursts of commands, as a loaded node does. See burst.h.
#include "burst.h"

#include <sys/mman.h>

#include "harness.h"
#include "raft/raft.h"

#define HISTORY_BYTES   (4u << 20) // the default of a node
#define HUGE_PAGE_BYTES (2u << 20)

uint64_t burst_draw(struct burst *b, uint64_t below) {
    b->random ^= b->random << 13;
    b->random ^= b->random >> 7;
    b->random ^= b->random << 17;
    return b->random % below;
}

struct wire_request *burst_command(struct burst *b, uint32_t position, uint16_t op) {
    struct wire_request *request = (struct wire_request *)b->commands[position];
    *request = (struct wire_request){
        .head = {.type = WIRE_REQUEST, .length = sizeof *request, .flags = b->stamp},
        .op = op,
        .session = b->session};
    return request;
}

void burst_name(struct wire_request *request, uint64_t number) {
    static const char beginning[] = "service/worker/", digits[] = "0123456789abcdef";
    const size_t length = sizeof beginning - 1;
    char *name = (char *)(request + 1);
    memcpy(name, beginning, length);
    for (uint32_t i = 0; i < 9; i++) name[length + i] = digits[number >> (32 - 4 * i) & 15];
    request->name_length = length + 9;
    request->head.length += 24;
}

void burst_value(struct wire_request *request, uint32_t bytes) {
    memset((char *)(request + 1) + request->name_length, 'v', bytes);
    request->value_length = (uint16_t)bytes;
    request->head.length += (uint16_t)bytes;
}

static struct machine_reply apply(struct burst *b, const void *data, uint32_t length,
                                  uint8_t type) {
    struct machine_reply reply;
    b->time_ns += 1000;
    b->index++;
    machine_apply(b->machine, b->index, 1, b->time_ns, type, data, length, &reply);
    assert(reply.status == WIRE_OK);
    return reply;
}

void burst_apply(struct burst *b, uint32_t count) {
    machine_warm(b->machine, b->requests, count);
    for (uint32_t i = 0; i < count; i++) {
        struct wire_request *request = (struct wire_request *)b->commands[i];
        request->sequence = ++b->sequence;
        b->replies[i] = apply(b, request, request->head.length, RAFT_ENTRY_COMMAND);
    }
}

void *burst_memory(size_t bytes) {
    size_t rounded = (bytes + HUGE_PAGE_BYTES - 1) & ~(size_t)(HUGE_PAGE_BYTES - 1);
    void *memory = aligned_alloc(HUGE_PAGE_BYTES, rounded);
    if (memory == NULL) errx(1, "not enough memory");
    madvise(memory, rounded, MADV_HUGEPAGE);
    return memset(memory, 0, rounded);
}

// Raises the feature level, as a cluster does when all its nodes run this release.
static void raise_level(struct burst *b) {
    struct {
        struct wire_request request;
        struct wire_level level;
    } command = {.request = {.head = {.type = WIRE_REQUEST, .length = sizeof command},
                             .op = WIRE_OP_RAISE_LEVEL,
                             .value_length = sizeof command.level,
                             .amount = FEATURE_LEVEL_NEWEST},
                 .level = {.cluster_uid = 1}};
    (void)apply(b, &command, sizeof command, RAFT_ENTRY_COMMAND);
}

struct burst *burst_open(uint64_t locks, uint64_t keys) {
    uint32_t lock_room = (uint32_t)locks + 2 * BURST, key_room = (uint32_t)keys + 2 * BURST;
    struct machine_limits limits = {.sessions = 16,
                                    .leases = lock_room,
                                    .locks = lock_room,
                                    .claims = lock_room,
                                    .keys = key_room,
                                    .pieces = key_room};
    struct burst *b = BENCH_NEW(struct burst);
    b->machine = machine_create(burst_memory(machine_bytes(&limits)), &limits);
    b->history = burst_memory(HISTORY_BYTES);
    journal_create(&b->journal, b->history, HISTORY_BYTES);
    machine_set_journal(b->machine, &b->journal);
    b->random = 1;
    for (uint32_t i = 0; i < BURST; i++)
        b->requests[i] = (const struct wire_request *)b->commands[i];
    (void)apply(b, &limits, sizeof limits, RAFT_ENTRY_NOOP);
    raise_level(b);
    struct wire_request *open = burst_command(b, 0, WIRE_OP_SESSION_OPEN);
    open->token = 4711;
    b->session = apply(b, open, open->head.length, RAFT_ENTRY_COMMAND).token;
    return b;
}

// The role and the identity have the same name. The value ends with one rule.
static void set_principal(struct burst *b, uint8_t kind, uint8_t permissions, const char *text) {
    struct wire_request *request = burst_command(b, 0, WIRE_OP_ACCESS_CHANGE);
    uint32_t quotas = kind == WIRE_ACCESS_IDENTITY ? WIRE_QUOTA_BYTES_ALL : 0;
    const struct wire_rule rule = {permissions, (uint8_t)strlen(text)};
    request->mode = kind;
    request->name_length = 1;
    request->value_length = (uint16_t)(quotas + sizeof rule + rule.length);
    uint32_t bytes = PADDED(1u + request->value_length);
    uint8_t *name = memset(request + 1, 0, bytes);
    *name = 'w';
    memcpy(mempcpy(name + 1 + quotas, &rule, sizeof rule), text, rule.length);
    request->head.length += (uint16_t)bytes;
    burst_apply(b, 1);
}

void burst_take_role(struct burst *b) {
    b->stamp = WIRE_OWNER_ADMINISTRATOR;
    set_principal(b, WIRE_ACCESS_ROLE, WIRE_MAY_READ | WIRE_MAY_WRITE | WIRE_MAY_LOCK, "service/");
    set_principal(b, WIRE_ACCESS_IDENTITY, 0, "w");
    b->stamp = machine_find_identity(b->machine, "w", 1).stamp;
}

void burst_close(void *burst) {
    struct burst *b = burst;
    free(b->machine); // the machine is at the start of its memory
    free(b->history);
    free(b);
}
