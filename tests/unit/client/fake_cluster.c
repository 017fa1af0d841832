// See fake_cluster.h.
#include "fake_cluster.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "operations.h"
#include "raft/raft.h"
#include "wire.h"

#define JOURNAL_BYTES (256u * 1024u)
#define TERM          1u

void fake_send(struct fake_cluster *fake, uint32_t node, uint64_t to, uint16_t type,
               const void *message, uint32_t length, const void *value, uint32_t bytes) {
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct wire_writer writer;
    wire_begin(&writer, frame, sizeof frame, fake->cluster, 0, (uint16_t)(node + 1));
    uint8_t *at = wire_add(&writer, type, 0, length + bytes);
    assert(at);
    memcpy(at + sizeof(struct wire_head), (const uint8_t *)message + sizeof(struct wire_head),
           length - sizeof(struct wire_head));
    if (bytes) memcpy(at + length, value, bytes);
    fake->emit(fake->context, node, to, frame, wire_finish(&writer));
}

// ---------------------------------------------------------------- the state machine

static void apply_entry(struct fake_cluster *fake, uint8_t type, const void *data, uint32_t length,
                        struct machine_reply *reply) {
    machine_apply(fake->machine, machine_applied(fake->machine) + 1, TERM, fake->now_ns, type, data,
                  length, reply);
    assert(machine_fault(fake->machine) == MACHINE_FAULT_NONE);
}

// Applies a command that does not come from the client under test.
static struct machine_reply apply_command(struct fake_cluster *fake, struct wire_request request,
                                          const char *name, const void *value) {
    _Alignas(8) uint8_t bytes[WIRE_COMMAND_MAX] = {0};
    struct machine_reply reply;
    request.name_length = name ? (uint8_t)strlen(name) : 0;
    uint32_t length =
        PADDED((uint32_t)sizeof request + request.name_length + (uint32_t)request.value_length);
    request.head = (struct wire_head){.type = WIRE_REQUEST, .length = (uint16_t)length};
    memcpy(bytes, &request, sizeof request);
    if (name) memcpy(bytes + sizeof request, name, request.name_length);
    if (value) memcpy(bytes + sizeof request + request.name_length, value, request.value_length);
    apply_entry(fake, RAFT_ENTRY_COMMAND, bytes, length, &reply);
    return reply;
}

// The same, in the session of another client.
static void apply_for_other(struct fake_cluster *fake, struct wire_request request,
                            const char *name, const void *value) {
    request.session = fake->session;
    request.sequence = ++fake->sequence;
    struct machine_reply reply = apply_command(fake, request, name, value);
    assert(reply.status == WIRE_OK);
    (void)reply;
}

static void on_notice(void *context, const struct machine_notice *notice) {
    struct fake_cluster *fake = context;
    const struct fake_waiter *waiter = &fake->waiters[notice->claim_slot];
    if (waiter->claim != notice->claim || fake->mute_events || fake->leader == FAKE_NOBODY) return;
    struct wire_event event = {
        .session = notice->session,
        .claim = notice->claim,
        .lease = notice->lease,
        .token = notice->token,
        .status = notice->status,
        .index = machine_number(fake->machine),
    };
    fake_send(fake, fake->leader, waiter->address, WIRE_EVENT, &event, sizeof event, NULL, 0);
}

static void *allocate(size_t bytes) {
    void *memory = aligned_alloc(64, (bytes + 63) & ~(size_t)63);
    assert(memory);
    return memset(memory, 0, bytes);
}

void fake_close(struct fake_cluster *fake) {
    free(fake->machine);
    free(fake->journal.bytes);
}

void fake_open(struct fake_cluster *fake, uint64_t first_number) {
    const struct machine_limits limits = {.sessions = 64,
                                          .leases = FAKE_LEASES,
                                          .locks = 64,
                                          .claims = FAKE_CLAIMS,
                                          .keys = max_u32(fake->limits.keys, 64),
                                          .pieces =
                                              fake->limits.pieces ? fake->limits.pieces : 1024};
    const struct wire_level level = {.cluster_uid = 1, .first_number = first_number};
    struct machine_reply reply;
    fake_close(fake);
    fake->machine = machine_create(allocate(machine_bytes(&limits)), &limits);
    journal_create(&fake->journal, allocate(JOURNAL_BYTES), JOURNAL_BYTES);
    machine_set_journal(fake->machine, &fake->journal);
    machine_set_notice(fake->machine, on_notice, fake);
    apply_entry(fake, RAFT_ENTRY_NOOP, &limits, sizeof limits, &reply);
    (void)apply_command(fake,
                        (struct wire_request){.op = WIRE_OP_RAISE_LEVEL,
                                              .amount = FEATURE_LEVEL_NEWEST,
                                              .value_length = sizeof level},
                        NULL, &level);
    fake->session =
        apply_command(fake, (struct wire_request){.op = WIRE_OP_SESSION_OPEN, .token = 0x07e4},
                      NULL, NULL)
            .token;
    fake->sequence = 0;
    watch_past_note(&fake->past, fake->now_ns, machine_first_number(fake->machine),
                    fake_revision(fake));
}

void fake_tick(struct fake_cluster *fake, uint64_t now_ns) {
    struct wire_expiry leases[8];
    struct wire_wait_expiry waits[8];
    watch_past_note(&fake->past, fake->now_ns, machine_first_number(fake->machine),
                    fake_revision(fake)); // as of the tick before
    fake->now_ns = now_ns;
    for (uint32_t due; (due = machine_due_leases(fake->machine, now_ns, leases, 8)) > 0;) {
        for (uint32_t i = 0; i < due; i++) leases[i].term = TERM;
        struct wire_request expire = {.op = WIRE_OP_EXPIRE_LEASES,
                                      .value_length = (uint16_t)(due * sizeof *leases)};
        (void)apply_command(fake, expire, NULL, leases);
    }
    for (uint32_t due; (due = machine_due_waits(fake->machine, now_ns, waits, 8)) > 0;) {
        struct wire_request expire = {.op = WIRE_OP_EXPIRE_WAITS,
                                      .value_length = (uint16_t)(due * sizeof *waits)};
        (void)apply_command(fake, expire, NULL, waits);
    }
    uint8_t keys[WIRE_VALUE_MAX];
    for (uint32_t length, count;
         (length = machine_due_keys(fake->machine, now_ns, keys, &count)) > 0;) {
        struct wire_request expire = {.op = WIRE_OP_EXPIRE_KEYS, .value_length = (uint16_t)length};
        (void)apply_command(fake, expire, NULL, keys);
    }
    fake_answer_watchers(fake);
}

// ---------------------------------------------------------------- what the cluster knows

static uint64_t query(const struct fake_cluster *fake, struct wire_request request,
                      const char *name, uint64_t time_ns, struct machine_reply *reply,
                      void *value) {
    _Alignas(8) uint8_t bytes[WIRE_COMMAND_MAX] = {0};
    request.name_length = (uint8_t)strlen(name);
    memcpy(bytes, &request, sizeof request);
    memcpy(bytes + sizeof request, name, request.name_length);
    const void *asked = bytes;
    return machine_query(fake->machine, time_ns, asked, reply, value);
}

uint64_t fake_revision(const struct fake_cluster *fake) {
    return machine_number(fake->machine);
}

bool fake_lease_is_alive(const struct fake_cluster *fake, uint64_t lease, uint64_t time_ns) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    struct wire_request request = {.op = WIRE_OP_LEASE_TTL, .lease = lease};
    (void)query(fake, request, "", time_ns, &reply, value);
    return reply.status == WIRE_OK;
}

uint64_t fake_holder(const struct fake_cluster *fake, const char *name) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply reply;
    struct wire_claim holder = {0};
    if (query(fake, (struct wire_request){.op = WIRE_OP_HOLDERS}, name, fake->now_ns, &reply,
              value) >= sizeof holder)
        memcpy(&holder, value, sizeof holder);
    return holder.token;
}

uint32_t fake_claims(const struct fake_cluster *fake, const char *name) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    struct machine_reply holders, waiters;
    (void)query(fake, (struct wire_request){.op = WIRE_OP_HOLDERS}, name, fake->now_ns, &holders,
                value);
    (void)query(fake, (struct wire_request){.op = WIRE_OP_QUEUE}, name, fake->now_ns, &waiters,
                value);
    return (uint32_t)(holders.amount + waiters.amount);
}

// ---------------------------------------------------------------- what others do

void fake_force(struct fake_cluster *fake, const char *name) {
    apply_for_other(fake, (struct wire_request){.op = WIRE_OP_FORCE_RELEASE}, name, NULL);
}

void fake_release(struct fake_cluster *fake, const char *name, uint64_t token, uint64_t lease) {
    struct wire_request release = {.op = WIRE_OP_RELEASE, .token = token, .lease = lease};
    apply_for_other(fake, release, name, NULL);
}

void fake_revoke(struct fake_cluster *fake, uint64_t lease) {
    apply_for_other(fake, (struct wire_request){.op = WIRE_OP_LEASE_REVOKE, .lease = lease}, NULL,
                    NULL);
}

void fake_put(struct fake_cluster *fake, const char *name) {
    fake_put_bytes(fake, name, 0);
}

void fake_fill_pieces(struct fake_cluster *fake) {
    char name[16];
    for (uint32_t i = 0, length = WIRE_VALUE_MAX; length >= 128; i++) {
        const struct wire_request put = {.session = fake->session,
                                         .sequence = ++fake->sequence,
                                         .op = WIRE_OP_PUT,
                                         .value_length = (uint16_t)length};
        (void)snprintf(name, sizeof name, "filler%u", i);
        if (apply_command(fake, put, name, NULL).status != WIRE_OK) length /= 2;
    }
}

void fake_put_bytes(struct fake_cluster *fake, const char *name, uint16_t length) {
    apply_for_other(fake, (struct wire_request){.op = WIRE_OP_PUT, .value_length = length}, name,
                    NULL);
}

void fake_put_both(struct fake_cluster *fake, const char *a, const char *b) {
    uint8_t value[128] = {0};
    const struct wire_txn txn = {.thens = 2};
    const char *const names[2] = {a, b};
    uint32_t at = sizeof txn;
    memcpy(value, &txn, sizeof txn);
    for (uint32_t i = 0; i < 2; i++) {
        struct wire_action put = {.op = WIRE_OP_PUT, .name_length = (uint8_t)strlen(names[i])};
        memcpy(value + at, &put, sizeof put);
        memcpy(value + at + sizeof put, names[i], put.name_length);
        at += PADDED((uint32_t)sizeof put + put.name_length);
    }
    apply_for_other(fake, (struct wire_request){.op = WIRE_OP_TXN, .value_length = (uint16_t)at},
                    NULL, value);
}

void fake_close_session(struct fake_cluster *fake, uint64_t session) {
    struct wire_request close = {
        .op = WIRE_OP_SESSION_CLOSE, .session = session, .sequence = UINT64_MAX};
    (void)apply_command(fake, close, NULL, NULL);
}

void fake_use_session(struct fake_cluster *fake, uint64_t session, uint64_t sequence) {
    struct wire_request put = {.op = WIRE_OP_PUT, .session = session, .sequence = sequence};
    (void)apply_command(fake, put, "copy", NULL);
}

// ---------------------------------------------------------------- requests

static uint32_t tell_status(const struct fake_cluster *fake, uint32_t node, void *value) {
    bool leads = fake->leader != FAKE_NOBODY;
    struct wire_status status = {
        .cluster = fake->cluster,
        .node = (uint16_t)(node + 1),
        .leader = leads ? (uint16_t)(fake->leader + 1) : 0,
        .role = node == fake->leader ? WIRE_ROLE_LEADER : WIRE_ROLE_FOLLOWER,
        .nodes = FAKE_NODES,
        .leader_endpoint = leads ? fake->endpoints[fake->leader] : 0,
    };
    memcpy(value, &status, sizeof status);
    return sizeof status;
}

static uint32_t execute(struct fake_cluster *fake, uint64_t from,
                        const struct wire_request *request, struct wire_reply *to, void *value) {
    struct machine_reply reply;
    uint32_t bytes = 0;
    if (wire_op_is_logged(request->op)) {
        apply_entry(fake, RAFT_ENTRY_COMMAND, request, request->head.length, &reply);
        bytes = reply.value_length;
        if (bytes) memcpy(value, reply.value, bytes);
    } else {
        bytes = machine_query(fake->machine, fake->now_ns, request, &reply, value);
    }
    bool refused = reply.status == WIRE_NO_SESSION || reply.status == WIRE_STALE_SEQUENCE;
    if (!reply.duplicate && !refused) fake->by_op[request->op]++;
    if (reply.claim_slot != UINT32_MAX)
        fake->waiters[reply.claim_slot] = (struct fake_waiter){reply.claim, from};
    to->status = reply.status;
    to->detail = reply.detail;
    to->token = reply.token;
    to->amount = reply.amount;
    to->index = fake_revision(fake);
    return bytes;
}

static void serve(struct fake_cluster *fake, uint32_t node, uint64_t from,
                  const struct wire_request *request, bool relays) {
    struct wire_reply reply = {
        .session = request->session, .sequence = request->sequence, .op = request->op};
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    uint32_t bytes = 0;
    if (request->op == WIRE_OP_SUBSCRIBE) { // promises no events: the simulator has nodes that do
        fake_send(fake, node, from, WIRE_REPLY, &reply, sizeof reply, NULL, 0);
        return;
    }
    if (request->op == WIRE_OP_MEMBERS) { // without a table, so the endpoints stay as they are
        fake_send(fake, node, from, WIRE_REPLY, &reply, sizeof reply, NULL, 0);
        return;
    }
    if (fake->before && fake->before(fake, node, request, &reply)) {
        // the hook has written the reply
    } else if (wire_op_watches(request->op)) {
        fake_watch(fake, node, from, request);
        return;
    } else if (request->op == WIRE_OP_STATUS) {
        bytes = tell_status(fake, node, value);
    } else if (node != fake->leader && !relays) {
        reply.status = WIRE_NOT_LEADER;
        if (fake->leader != FAKE_NOBODY) reply.amount = fake->endpoints[fake->leader];
    } else {
        bytes = execute(fake, from, request, &reply, value);
    }
    if (fake->after) fake->after(fake, node, request, &reply);
    reply.value_length = (uint16_t)bytes;
    fake_send(fake, node, from, WIRE_REPLY, &reply, sizeof reply, value, bytes);
}

void fake_receive(struct fake_cluster *fake, uint64_t now_ns, uint32_t node, uint64_t from,
                  const void *bytes, uint32_t length) {
    fake_tick(fake, now_ns);
    enum wire_verdict verdict = wire_check_for(bytes, length, fake->cluster, 0);
    if (fake->renamed && verdict == WIRE_BAD_CLUSTER) return;
    assert(verdict == WIRE_VALID); // the client under test must not send anything else
    (void)verdict;
    const struct wire_frame *frame = bytes;
    bool relays = frame->flags & WIRE_FRAME_RELAY && fake->leader != FAKE_NOBODY;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        const struct wire_request *request = (const struct wire_request *)(const void *)head;
        if (head->type == WIRE_PROBE) continue;
        assert(head->type == WIRE_REQUEST);
        assert(wire_request_check(request, head->length, false) == WIRE_OK);
        serve(fake, node, from, request, relays);
    }
}
