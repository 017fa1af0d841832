// See harness.h.
#include "harness.h"

static const struct machine_limits *agreed_or_own(const struct lab *lab,
                                                  const struct machine_limits *limits) {
    return limits != NULL ? limits : &lab->limits;
}

static void on_notice(void *context, const struct machine_notice *notice) {
    struct lab *lab = context;
    assert_true(lab->notice_count < LAB_NOTICES);
    // The data plane stamps its events with machine_applied(): this entry, not the previous one.
    assert_int_equal(machine_applied(lab->machine), lab->index);
    assert_true(notice->claim_slot < lab->limits.claims);
    assert_true(notice->lease_slot < lab->limits.leases);
    if (notice->token != 0 && (is_gone(notice->status) || notice->status == WIRE_STALE_TOKEN)) {
        assert_true(machine_has(lab->machine, FEATURE_END_NOTICES));
        assert_true(notice->listens || notice->status == WIRE_NO_LEASE);
        lab->slots[notice->claim_slot] = 0;
        lab->notices[lab->notice_count++] = *notice;
        return;
    }
    if (notice->status == WIRE_WANTED) { // it can follow the grant
        assert_true(notice->token != 0 && notice->listens);
        lab->notices[lab->notice_count++] = *notice;
        return;
    }
    uint64_t *slot = &lab->slots[notice->claim_slot];
    if (*slot != 0) assert_int_equal(*slot, notice->claim);
    *slot = 0;
    bool holder = notice->status == WIRE_PREEMPTED || notice->status == WIRE_FORCED ||
                  notice->status == WIRE_NOT_HOLDER;
    if (notice->status == WIRE_OK) assert_int_equal(notice->token, machine_number(lab->machine));
    // A conversion that waits also ends with NOT_HOLDER.
    if (holder && notice->status != WIRE_NOT_HOLDER) assert_true(notice->token != 0);
    assert_true(holder || notice->status == WIRE_OK || notice->status == WIRE_WAIT_TIMEOUT ||
                notice->status == WIRE_CANCELLED || notice->status == WIRE_LEASE_EXPIRED ||
                notice->status == WIRE_NO_LEASE);
    // One entry gives at most one notice for each claim.
    for (uint32_t i = 0; i < lab->notice_count; i++)
        assert_int_not_equal(lab->notices[i].claim, notice->claim);
    lab->notices[lab->notice_count++] = *notice;
}

void command_build(union command *command, const struct ask *ask) {
    uint32_t name_length = ask->name_length;
    if (ask->name != NULL && name_length == 0) name_length = (uint32_t)strlen(ask->name);
    uint32_t length = (uint32_t)sizeof command->request + name_length + ask->value_length;
    assert(name_length <= WIRE_NAME_MAX && ask->value_length <= WIRE_VALUE_MAX);
    memset(command, 0, sizeof *command);
    command->request = (struct wire_request){
        .head = {.type = WIRE_REQUEST, .length = (uint16_t)((length + 7u) & ~7u)},
        .session = ask->session,
        .sequence = ask->sequence,
        .op = ask->op,
        .mode = ask->mode,
        .count = ask->count,
        .name_length = (uint8_t)name_length,
        .value_length = (uint16_t)ask->value_length,
        .lease = ask->lease,
        .token = ask->token,
        .amount = ask->amount,
    };
    uint8_t *at = command->bytes + sizeof command->request;
    if (name_length > 0) memcpy(at, ask->name, name_length);
    if (ask->value_length > 0) memcpy(at + name_length, ask->value, ask->value_length);
}

// ---------------------------------------------------------------- opening and closing

#define JOURNAL_BYTES (256u * 1024u) // more than one entry can tell

struct lab *lab_bare(const struct machine_limits *limits) {
    struct lab *lab = calloc(1, sizeof *lab);
    assert_non_null(lab);
    assert_true(limits->claims <= LAB_SLOTS);
    size_t bytes = machine_bytes(limits);
    assert_true(bytes > 0);
    assert_int_equal(bytes % 64, 0);
    lab->memory = aligned_alloc(64, bytes);
    assert_non_null(lab->memory);
    memset(lab->memory, 0, bytes);
    lab->limits = *limits;
    lab->machine = machine_create(lab->memory, limits);
    assert_non_null(lab->machine);
    machine_set_notice(lab->machine, on_notice, lab);
    void *journal = aligned_alloc(64, JOURNAL_BYTES);
    assert_non_null(journal);
    journal_create(&lab->journal, journal, JOURNAL_BYTES);
    machine_set_journal(lab->machine, &lab->journal);
    lab->term = 1;
    lab->time_ns = SECOND;
    return lab;
}

struct lab *lab_open(const struct machine_limits *limits) {
    struct lab *lab = lab_bare(limits);
    lab_noop(lab, NULL);
    return lab;
}

void lab_close(struct lab *lab) {
    for (uint64_t i = 0; i < lab->record_count; i++) free(lab->records[i]);
    free(lab->records);
    free(lab->journal.bytes);
    free(lab->memory);
    free(lab->tables);
    free(lab);
}

static void move_bytes(void *to, void *from, size_t bytes) {
    memcpy(to, from, bytes);
}

void lab_grow(void *context, const struct machine_limits *limits) {
    struct lab *lab = context;
    size_t bytes = machine_bytes(limits);
    void *tables = aligned_alloc(64, bytes);
    assert_non_null(tables);
    struct machine_region old =
        machine_move(lab->machine, memset(tables, 0, bytes), limits, move_bytes);
    memset(old.start, 0xa5, old.bytes);
    free(lab->tables);
    lab->tables = tables;
    lab->limits = *limits;
}

void lab_later(struct lab *lab, uint64_t ns) {
    lab->time_ns += ns;
}

// ---------------------------------------------------------------- applying

static void keep_record(struct lab *lab, uint8_t type, const void *data, uint32_t length) {
    if (lab->silent) return;
    if (lab->record_count == lab->record_room) {
        lab->record_room = lab->record_room * 2 + 256;
        lab->records = realloc(lab->records, lab->record_room * sizeof *lab->records);
        assert_non_null(lab->records);
    }
    struct record *record = calloc(1, sizeof *record);
    assert_non_null(record);
    record->term = lab->term;
    record->time_ns = lab->time_ns;
    record->type = type;
    record->length = length;
    memcpy(&record->command, data, length);
    lab->records[lab->record_count++] = record;
}

static uint32_t objects_of(const struct lab *lab) {
    return machine_sizes(lab->machine).keys + machine_sizes(lab->machine).claims;
}

static void note_slice(struct lab *lab, uint32_t objects, uint64_t work) {
    lab->slices++;
    lab->most_gone = max_u32(lab->most_gone, objects - min_u32(objects, objects_of(lab)));
    lab->most_work = max_u32(lab->most_work, (uint32_t)(machine_work(lab->machine) - work));
}

struct machine_reply lab_apply_raw(struct lab *lab, uint8_t type, const void *data,
                                   uint32_t length) {
    struct machine *m = lab->machine;
    struct machine_reply reply;
    uint64_t number = machine_number(m), hash = machine_hash(m), work = machine_work(m);
    uint32_t objects = objects_of(lab);
    void *copy = data != NULL ? memcpy(malloc(length + 1), data, length) : NULL;
    memset(&reply, 0xa5, sizeof reply); // every field must be set
    lab->notice_count = lab->slices = lab->most_gone = lab->most_work = 0;
    lab->events_from = lab->journal.last;
    lab->index = machine_applied(m) + 1;
    machine_set_slice(m, lab->slice ?: (lab->index + lab->silent) % 2 == 0 ? 1 : UINT32_MAX);
    machine_apply(m, lab->index, lab->term, lab->time_ns, type, copy, length, &reply);
    if (copy != NULL) explicit_bzero(copy, length); // later slices must not need it
    free(copy);
    for (note_slice(lab, objects, work); reply.unfinished; note_slice(lab, objects, work)) {
        assert_true(machine_is_unfinished(m) && machine_applied(m) == lab->index - 1);
        assert_true(machine_number(m) == number && machine_hash(m) == hash);
        objects = objects_of(lab);
        work = machine_work(m);
        (void)machine_resume(m, &reply);
    }
    machine_set_slice(m, lab->slice ?: UINT32_MAX);
    return reply;
}

static void check_slot(struct lab *lab, const struct machine_reply *reply) {
    if (reply->claim_slot == UINT32_MAX) {
        // A claim that was just queued always has a slot.
        if (reply->op == WIRE_OP_LOCK_ACQUIRE && reply->status == WIRE_QUEUED)
            assert_true(reply->duplicate);
        return;
    }
    assert_true(reply->op == WIRE_OP_LOCK_ACQUIRE || reply->op == WIRE_OP_CAMPAIGN ||
                reply->op == WIRE_OP_ACQUIRE_ALL || reply->op == WIRE_OP_CLAIM ||
                reply->op == WIRE_OP_CONVERT_UP);
    assert_true(reply->claim_slot < lab->limits.claims);
    uint64_t *slot = &lab->slots[reply->claim_slot];
    if (reply->status == WIRE_OK) { // it leads; there is no notice when a leader resigns
        assert_true(reply->op != WIRE_OP_LOCK_ACQUIRE && reply->claim <= reply->token);
        *slot = 0;
        return;
    }
    assert_int_equal(reply->status, WIRE_QUEUED);
    assert_int_equal(reply->claim, reply->token);
    if (reply->duplicate && reply->op == WIRE_OP_CAMPAIGN) return; // it may lead by now
    // Otherwise the slot waits for another claim's notice.
    if (*slot != 0) assert_int_equal(*slot, reply->claim);
    *slot = reply->claim;
}

static struct machine_reply apply_checked(struct lab *lab, uint8_t type, const void *data,
                                          uint32_t length) {
    keep_record(lab, type, data, length);
    struct machine_reply reply = lab_apply_raw(lab, type, data, length);
    assert_int_equal(machine_fault(lab->machine), MACHINE_FAULT_NONE);
    assert_int_equal(machine_applied(lab->machine), lab->index);
    assert_int_equal(machine_time(lab->machine), lab->time_ns);
    // For large tables, a check after each entry would take quadratic time.
    bool is_small = lab->limits.claims + lab->limits.leases <= 512;
    const char *broken =
        is_small || (lab->index & (lab->index - 1)) == 0 ? machine_check_locks(lab->machine) : NULL;
    if (broken != NULL) fail_msg("%s", broken);
    assert_true(reply.status < WIRE_STATUS_COUNT);
    if (reply.status == WIRE_FULL)
        assert_true(reply.detail >= WIRE_TABLE_SESSION && reply.detail <= WIRE_TABLE_REVOCATION);
    else if (reply.status == WIRE_BUSY)
        assert_int_equal(reply.detail, WIRE_BUSY_CACHED);
    else if (reply.op == WIRE_OP_COMMIT && reply.status == WIRE_NOT_FOUND)
        assert_true(reply.detail <= WIRE_DETAIL_UPLOAD);
    else if (reply.op != WIRE_OP_LEASE_KEEPALIVE || reply.status != WIRE_OK)
        assert_int_equal(reply.detail != 0, reply.status == WIRE_DENIED);
    if (type == RAFT_ENTRY_NOOP) {
        assert_int_equal(reply.claim_slot, UINT32_MAX);
        return reply;
    }
    const struct wire_request *request = data;
    // A stored answer belongs to the command that was executed, even if the repeated one is
    // different.
    if (!reply.duplicate) assert_int_equal(reply.op, request->op);
    if (wire_op_is_internal(request->op)) {
        assert_int_equal(reply.session, 0);
        assert_int_equal(reply.claim_slot, UINT32_MAX);
        return reply;
    }
    assert_int_equal(reply.sequence, request->sequence);
    if (request->op == WIRE_OP_SESSION_OPEN)
        assert_true(reply.session == 0 || reply.session == reply.token);
    else
        assert_int_equal(reply.session, request->session);
    check_slot(lab, &reply);
    return reply;
}

struct machine_reply lab_noop(struct lab *lab, const struct machine_limits *limits) {
    return apply_checked(lab, RAFT_ENTRY_NOOP, agreed_or_own(lab, limits), sizeof *limits);
}

struct machine_reply lab_apply(struct lab *lab, const struct ask *ask) {
    union command command;
    command_build(&command, ask);
    uint32_t length = command.request.head.length;
    bool internal = wire_op_is_internal(ask->op);
    assert_int_equal(wire_request_check(&command.request, length, internal), WIRE_OK);
    command.request.head.flags = ask->stamp;
    return apply_checked(lab, RAFT_ENTRY_COMMAND, &command, length);
}

void lab_raise(struct lab *lab, uint64_t first_number) {
    lab_raise_to(lab, FEATURE_LEVEL_NEWEST, first_number);
}

void lab_raise_to(struct lab *lab, uint32_t to, uint64_t first_number) {
    struct wire_level level = {.cluster_uid = LAB_CLUSTER_UID, .first_number = first_number};
    lab_apply(lab, &(struct ask){.op = WIRE_OP_RAISE_LEVEL,
                                 .amount = to,
                                 .value = &level,
                                 .value_length = sizeof level});
    assert_int_equal(machine_level(lab->machine), to);
}

struct machine_reply lab_follow(struct lab *lab, const struct lab *leader) {
    uint64_t next = machine_applied(lab->machine);
    assert_true(next < leader->record_count);
    const struct record *record = leader->records[next];
    lab->term = record->term;
    lab->time_ns = record->time_ns;
    return apply_checked(lab, record->type, &record->command, record->length);
}

// ---------------------------------------------------------------- clients

struct client client_open(struct lab *lab) {
    return client_open_as(lab, 0);
}

struct client client_open_as(struct lab *lab, uint32_t stamp) {
    static uint64_t nonce = 0x6e6f6e63650000ull;
    struct client client = {.nonce = ++nonce, .stamp = stamp};
    struct machine_reply reply = lab_apply(
        lab, &(struct ask){.op = WIRE_OP_SESSION_OPEN, .token = client.nonce, .stamp = stamp});
    assert_int_equal(reply.status, WIRE_OK);
    assert_true(reply.token != 0);
    client.session = reply.token;
    return client;
}

struct machine_reply client_do(struct lab *lab, struct client *client, struct ask ask) {
    ask.session = client->session;
    ask.stamp = client->stamp;
    ask.sequence = ++client->sequence;
    return lab_apply(lab, &ask);
}

struct machine_reply client_again(struct lab *lab, const struct client *client, struct ask ask,
                                  uint64_t sequence) {
    ask.session = client->session;
    ask.stamp = client->stamp;
    ask.sequence = sequence;
    return lab_apply(lab, &ask);
}

uint64_t grant(struct lab *lab, struct client *client, uint64_t ttl_ms) {
    struct machine_reply reply =
        client_do(lab, client, (struct ask){.op = WIRE_OP_LEASE_GRANT, .amount = ttl_ms});
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.amount, ttl_ms);
    assert_true(reply.token != 0);
    assert_false(reply.duplicate);
    return reply.token;
}

struct machine_reply keepalive(struct lab *lab, struct client *client, uint64_t lease) {
    return client_do(lab, client, (struct ask){.op = WIRE_OP_LEASE_KEEPALIVE, .lease = lease});
}

struct machine_reply revoke(struct lab *lab, struct client *client, uint64_t lease) {
    return client_do(lab, client, (struct ask){.op = WIRE_OP_LEASE_REVOKE, .lease = lease});
}

struct machine_reply acquire(struct lab *lab, struct client *client, const char *name,
                             uint64_t lease, uint64_t wait) {
    return client_do(
        lab, client,
        (struct ask){.op = WIRE_OP_LOCK_ACQUIRE, .name = name, .lease = lease, .amount = wait});
}

struct machine_reply acquire_as(struct lab *lab, struct client *client, const char *name,
                                uint64_t lease, uint64_t wait, uint8_t mode, uint16_t count) {
    return client_do(lab, client,
                     (struct ask){.op = WIRE_OP_LOCK_ACQUIRE,
                                  .name = name,
                                  .lease = lease,
                                  .amount = wait,
                                  .mode = mode,
                                  .count = count});
}

struct machine_reply release(struct lab *lab, struct client *client, const char *name,
                             uint64_t token) {
    return client_do(lab, client,
                     (struct ask){.op = WIRE_OP_RELEASE, .name = name, .token = token});
}

uint64_t must_hold(struct lab *lab, struct client *client, const char *name, uint64_t lease) {
    struct machine_reply reply = acquire(lab, client, name, lease, 0);
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(reply.token, lab->index);
    return reply.token;
}

uint64_t must_queue(struct lab *lab, struct client *client, const char *name, uint64_t lease,
                    uint64_t wait) {
    struct machine_reply reply = acquire(lab, client, name, lease, wait);
    assert_int_equal(reply.status, WIRE_QUEUED);
    assert_int_equal(reply.token, lab->index); // claim: log index of its request
    return reply.token;
}

void must_release(struct lab *lab, struct client *client, const char *name, uint64_t token) {
    assert_int_equal(release(lab, client, name, token).status, WIRE_OK);
}

// ---------------------------------------------------------------- reads

struct machine_reply lab_query(struct lab *lab, const struct ask *ask, void *value,
                               uint32_t *bytes) {
    union command command;
    command_build(&command, ask);
    assert_int_equal(wire_request_check(&command.request, command.request.head.length, false),
                     WIRE_OK);
    struct machine_reply reply;
    memset(&reply, 0xa5, sizeof reply);
    _Alignas(8) uint8_t room[WIRE_ANSWER_MAX];
    uint64_t hash = machine_hash(lab->machine);
    command.request.head.flags = ask->stamp;
    *bytes = machine_query(lab->machine, lab->time_ns, &command.request, &reply, room);
    assert_true(*bytes <= WIRE_ANSWER_MAX);
    memcpy(value, room, *bytes);
    assert_int_equal(machine_hash(lab->machine), hash);
    assert_int_equal(reply.op, ask->op);
    assert_int_equal(reply.sequence, ask->sequence);
    assert_int_equal(reply.session, 0);
    if (ask->op != WIRE_OP_CLAIM || reply.status != WIRE_OK)
        assert_int_equal(reply.detail != 0, reply.status == WIRE_DENIED);
    assert_false(reply.duplicate);
    check_slot(lab, &reply);
    if (ask->op == WIRE_OP_CLAIM && reply.status == WIRE_QUEUED)
        assert_true(reply.claim_slot != UINT32_MAX); // so that it gets a notice
    return reply;
}

uint64_t holder_token(struct lab *lab, const char *name) {
    struct wire_claim claims[CLAIMS_PER_PAGE];
    uint32_t bytes;
    struct machine_reply reply =
        lab_query(lab, &(struct ask){.op = WIRE_OP_HOLDERS, .name = name}, claims, &bytes);
    assert_int_equal(reply.status, WIRE_OK);
    assert_true(reply.amount <= 1);
    assert_int_equal(bytes, reply.amount * sizeof claims[0]);
    if (reply.amount == 1) assert_true(claims[0].token != 0);
    return reply.amount == 1 ? claims[0].token : 0;
}

uint32_t queue_of(struct lab *lab, const void *name, uint32_t name_length,
                  struct wire_claim *claims, uint32_t max) {
    uint32_t got = 0;
    for (;;) {
        struct wire_claim page[CLAIMS_PER_PAGE];
        uint32_t bytes;
        struct ask ask = {.op = WIRE_OP_QUEUE,
                          .name = name,
                          .name_length = name_length,
                          .amount = got,
                          .sequence = got + 7};
        struct machine_reply reply = lab_query(lab, &ask, page, &bytes);
        assert_int_equal(reply.status, WIRE_OK);
        assert_int_equal(bytes % sizeof page[0], 0);
        uint32_t count = bytes / (uint32_t)sizeof page[0];
        assert_true(got + count <= reply.amount);
        if (got == reply.amount) return got;
        assert_true(count > 0); // otherwise a reader never reaches the end
        assert_true(got + count <= max);
        memcpy(claims + got, page, bytes);
        got += count;
    }
}

struct machine_reply ttl_of(struct lab *lab, uint64_t lease) {
    uint8_t none[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct machine_reply reply =
        lab_query(lab, &(struct ask){.op = WIRE_OP_LEASE_TTL, .lease = lease}, none, &bytes);
    assert_int_equal(bytes, 0);
    return reply;
}

struct machine_reply claim_of(struct lab *lab, const char *name, uint64_t lease, uint64_t claim) {
    uint8_t none[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_CLAIM, .name = name, .lease = lease, .token = claim};
    struct machine_reply reply = lab_query(lab, &ask, none, &bytes);
    assert_int_equal(bytes, 0);
    return reply;
}

// ---------------------------------------------------------------- keys

struct machine_reply put(struct lab *lab, struct client *client, const char *name,
                         const char *value) {
    return client_do(lab, client,
                     (struct ask){.op = WIRE_OP_PUT,
                                  .name = name,
                                  .value = value,
                                  .value_length = (uint32_t)strlen(value)});
}

struct machine_reply del(struct lab *lab, struct client *client, const char *name) {
    return client_do(lab, client, (struct ask){.op = WIRE_OP_DELETE, .name = name});
}

uint32_t keys_told(const void *answer, uint32_t bytes, struct told_key *told, uint32_t max) {
    uint32_t count = 0;
    for (uint32_t at = 0; at < bytes; count++) {
        const uint8_t *from = (const uint8_t *)answer + at;
        assert_true(count < max && bytes - at >= sizeof told->key);
        struct told_key *one = &told[count];
        memset(one, 0, sizeof *one);
        memcpy(&one->key, from, sizeof one->key);
        assert_int_equal(one->key.form, 0);
        assert_int_equal(one->key.reserved, 0);
        uint32_t length = sizeof one->key + one->key.name_length + one->key.value_length;
        assert_true(one->key.name_length > 0 && one->key.value_length <= WIRE_VALUE_MAX);
        assert_true(bytes - at >= length);
        memcpy(one->name, from + sizeof one->key, one->key.name_length);
        memcpy(one->value, from + sizeof one->key + one->key.name_length, one->key.value_length);
        for (; length % 8 != 0; length++) assert_int_equal(from[length], 0);
        at += length;
    }
    return count;
}

bool get_key(struct lab *lab, uint8_t space, const void *name, uint32_t name_length,
             struct told_key *told) {
    uint8_t answer[WIRE_ANSWER_MAX];
    uint32_t bytes;
    struct ask ask = {.op = WIRE_OP_GET, .mode = space, .name = name, .name_length = name_length};
    struct machine_reply reply = lab_query(lab, &ask, answer, &bytes);
    if (reply.status == WIRE_NOT_FOUND || reply.status == WIRE_COMPACTED) {
        assert_int_equal(bytes, 0);
        return false;
    }
    assert_int_equal(reply.status, WIRE_OK);
    assert_int_equal(keys_told(answer, bytes, told, 1), 1);
    return true;
}

void assert_value(struct lab *lab, const char *name, const char *value) {
    struct told_key told;
    bool there = get_key(lab, WIRE_SPACE_KEY, name, (uint32_t)strlen(name), &told);
    assert_int_equal(there, value != NULL);
    if (!there) return;
    assert_string_equal((const char *)told.name, name);
    assert_int_equal(told.key.value_length, strlen(value));
    assert_string_equal((const char *)told.value, value);
}

// ---------------------------------------------------------------- what a leader does by itself

// A call does a limited amount of work and may return only a part. So continue while the machine
// says that something is due.
#define DUE_CALLS 200000u

uint32_t due_leases(struct lab *lab, struct wire_expiry *out, uint32_t max) {
    uint32_t count = 0;
    for (uint32_t calls = 0; calls < DUE_CALLS && count < max; calls++) {
        if (machine_next_due(lab->machine) > lab->time_ns) break;
        uint32_t room = max - count < 40 ? max - count : 40;
        uint32_t got = machine_due_leases(lab->machine, lab->time_ns, out + count, room);
        assert_true(got <= room);
        // A due wait that this function does not fetch may keep next_due low.
        if (got == 0 && calls > 1000) break;
        count += got;
    }
    for (uint32_t i = 0; i < count; i++) out[i].term = lab->term;
    return count;
}

uint32_t due_waits(struct lab *lab, struct wire_wait_expiry *out, uint32_t max) {
    uint32_t count = 0;
    for (uint32_t calls = 0; calls < DUE_CALLS && count < max; calls++) {
        if (machine_next_due(lab->machine) > lab->time_ns) break;
        uint32_t room = max - count < 40 ? max - count : 40;
        uint32_t got = machine_due_waits(lab->machine, lab->time_ns, out + count, room);
        assert_true(got <= room);
        if (got == 0 && calls > 1000) break;
        count += got;
    }
    return count;
}

struct machine_reply expire_leases(struct lab *lab, const struct wire_expiry *list,
                                   uint32_t count) {
    return lab_apply(lab, &(struct ask){.op = WIRE_OP_EXPIRE_LEASES,
                                        .value = list,
                                        .value_length = count * (uint32_t)sizeof *list});
}

struct machine_reply expire_waits(struct lab *lab, const struct wire_wait_expiry *list,
                                  uint32_t count) {
    return lab_apply(lab, &(struct ask){.op = WIRE_OP_EXPIRE_WAITS,
                                        .value = list,
                                        .value_length = count * (uint32_t)sizeof *list});
}

void tick(struct lab *lab) {
    lab_apply(lab, &(struct ask){.op = WIRE_OP_TICK,
                                 .amount = machine_applied(lab->machine),
                                 .token = machine_hash(lab->machine)});
}

// ---------------------------------------------------------------- comparing

const struct machine_notice *notice_of(const struct lab *lab, uint64_t claim) {
    for (uint32_t i = 0; i < lab->notice_count; i++)
        if (lab->notices[i].claim == claim) return &lab->notices[i];
    return NULL;
}

void assert_sizes(const struct lab *lab, uint32_t sessions, uint32_t leases, uint32_t locks,
                  uint32_t claims) {
    struct machine_sizes sizes = machine_sizes(lab->machine);
    assert_int_equal(sizes.sessions, sessions);
    assert_int_equal(sizes.leases, leases);
    assert_int_equal(sizes.locks, locks);
    assert_int_equal(sizes.claims, claims);
}

bool is_gone(uint16_t status) {
    return status == WIRE_NO_LEASE || status == WIRE_LEASE_EXPIRED;
}

void assert_same_reply(const struct machine_reply *a, const struct machine_reply *b) {
    assert_int_equal(a->session, b->session);
    assert_int_equal(a->sequence, b->sequence);
    assert_int_equal(a->token, b->token);
    assert_int_equal(a->amount, b->amount);
    assert_int_equal(a->op, b->op);
    assert_int_equal(a->status, b->status);
    assert_int_equal(a->detail, b->detail);
    assert_int_equal(a->duplicate, b->duplicate);
}

void assert_same_notices(const struct lab *a, const struct lab *b) {
    assert_int_equal(a->notice_count, b->notice_count);
    for (uint32_t i = 0; i < a->notice_count; i++) {
        const struct machine_notice *one = &a->notices[i];
        const struct machine_notice *other =
            one->token != 0 ? &b->notices[i] : notice_of(b, one->claim);
        assert_non_null(other);
        assert_int_equal(one->session, other->session);
        assert_int_equal(one->lease, other->lease);
        assert_int_equal(one->token, other->token);
        assert_int_equal(one->status, other->status);
    }
}

void assert_same_events(const struct lab *a, const struct lab *b) {
    uint64_t at_a = a->events_from, at_b = b->events_from;
    const struct wire_happened *one, *other;
    do {
        one = journal_next(&a->journal, &at_a);
        other = journal_next(&b->journal, &at_b);
        assert_int_equal(one == NULL, other == NULL);
        if (one == NULL) return;
        assert_int_equal(one->value_length, other->value_length);
        assert_memory_equal(one, other, journal_event_bytes(one->name_length, one->value_length));
    } while (true);
}

void assert_equal_machines(const struct lab *a, const struct lab *b) {
    assert_int_equal(machine_applied(a->machine), machine_applied(b->machine));
    assert_int_equal(machine_time(a->machine), machine_time(b->machine));
    assert_int_equal(machine_hash(a->machine), machine_hash(b->machine));
    assert_int_equal(machine_digest(a->machine), machine_digest(b->machine));
    struct machine_sizes sizes = machine_sizes(b->machine);
    assert_sizes(a, sizes.sessions, sizes.leases, sizes.locks, sizes.claims);
    assert_int_equal(machine_sizes(a->machine).keys, sizes.keys);
    assert_int_equal(machine_sizes(a->machine).pieces, sizes.pieces);
}

// ---------------------------------------------------------------- a party

int party_open(void **state, const struct machine_limits *limits, uint32_t leases) {
    struct party *s = calloc(1, sizeof *s);
    assert(s != NULL && leases <= PARTY_LEASES_MAX);
    s->lab = lab_open(limits);
    s->client = client_open(s->lab);
    for (uint32_t i = 0; i < leases; i++) s->lease[i] = grant(s->lab, &s->client, 3600000);
    *state = s;
    return 0;
}

int party_close(void **state) {
    struct party *s = *state;
    lab_close(s->lab);
    free(s);
    return 0;
}
