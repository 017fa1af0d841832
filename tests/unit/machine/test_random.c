// Random runs: thousands of commands, right and wrong, new and repeated. The reference model
// (tests/model) checks every answer, notice, event, size and read. Two more machines get the same
// entries:
//   - a twin with larger tables must answer the same, and have the same hash and digest;
//   - a third machine is restored from snapshots that were taken while entries were applied. From
//     then on it must answer the same too.
// Each seed always gives the same run. A failed test ends its output with the seed that failed.
#include "run.h"
#include "suite.h"

static uint64_t draw(struct run *r, uint64_t below) {
    r->chance ^= r->chance << 13; // xorshift64
    r->chance ^= r->chance >> 7;
    r->chance ^= r->chance << 17;
    return (r->chance >> 11) % below;
}

static bool one_in(struct run *r, uint64_t n) {
    return draw(r, n) == 0;
}

static uint64_t draw_for(void *run, uint64_t below) {
    return draw(run, below);
}

static bool has_commits(const struct run *r) {
    return r->kind->commits > 0 && r->model->level >= FEATURE_COMMITS;
}

// ---------------------------------------------------------------- sessions

static void open_session(struct run *r, struct actor *actor) {
    bool again = actor->client.nonce != 0 && one_in(r, 4);
    if (!again) actor->client.nonce = 1 + draw(r, UINT64_MAX >> 12);
    struct ask ask = {.op = WIRE_OP_SESSION_OPEN, .token = actor->client.nonce};
    struct machine_reply reply = settle(r, lab_apply(r->lab, &ask));
    if (reply.status != WIRE_OK || reply.token == actor->client.session) return;
    actor->client.session = reply.token;
    actor->client.sequence = 0; // old requests stay: copies of them are still in the network
    actor->lease_count = actor->grant_count = actor->claim_count = 0;
}

static void forget_lease(struct actor *actor, uint64_t lease) {
    for (uint32_t i = 0; i < actor->lease_count; i++)
        if (actor->leases[i] == lease) actor->leases[i] = actor->leases[--actor->lease_count];
}

static struct machine_reply send_new(struct run *r, struct actor *actor, struct ask ask) {
    struct sent *sent = &actor->sent[actor->sent_count++ % SENT];
    ask.session = actor->client.session;
    actor->client.sequence += one_in(r, 40) ? 1 + draw(r, 40) : 1; // some never arrive
    ask.sequence = actor->client.sequence;
    if (ask.sequence > 4 && one_in(r, 60)) ask.sequence -= draw(r, 4); // overtaken
    if (ask.value_length > 0) memcpy(sent->value, ask.value, ask.value_length);
    ask.value = sent->value;
    sent->ask = ask;
    struct machine_reply reply = settle(r, lab_apply(r->lab, &ask));
    if (reply.status == WIRE_NO_SESSION) open_session(r, actor);
    if (is_gone(reply.status) && !one_in(r, 6)) forget_lease(actor, ask.lease);
    return reply;
}

static void resend(struct run *r, struct actor *actor) {
    uint32_t count = actor->sent_count < SENT ? actor->sent_count : SENT;
    if (count > 0) settle(r, lab_apply(r->lab, &actor->sent[draw(r, count)].ask));
}

// Requests that are still on the way come to a session that is gone.
static void close_session(struct run *r, struct actor *actor) {
    send_new(r, actor, (struct ask){.op = WIRE_OP_SESSION_CLOSE});
    r->all->closed++;
}

// ---------------------------------------------------------------- names and leases

// Short and long names, most of which begin alike.
static struct ask named(uint32_t number, struct ask ask) {
    static const uint32_t lengths[] = {1, 2, 3, 37, 38, 39, 98, 99, 235, WIRE_NAME_MAX};
    static uint8_t names[NAMES][WIRE_NAME_MAX];
    uint32_t length = lengths[number % 10];
    if (names[number][0] == 0) memset(names[number], 'n', length);
    names[number][length - 1] = (uint8_t)('a' + number / 10);
    ask.name = names[number];
    ask.name_length = length;
    return ask;
}

static void remember(struct run *r, struct held *list, uint32_t *count, struct held held) {
    uint32_t at = *count < REMEMBER ? (*count)++ : (uint32_t)draw(r, REMEMBER);
    list[at] = held;
}

static uint64_t some_lease(struct run *r, const struct actor *actor) {
    if (actor->lease_count == 0 || one_in(r, 50)) return 1 + draw(r, r->lab->index + 3);
    return actor->leases[draw(r, actor->lease_count)];
}

static uint8_t some_timeout(struct run *r, uint64_t rarity) {
    return r->model->level >= FEATURE_PAUSABLE_LEASES && one_in(r, rarity) ? WIRE_LEASE_PAUSABLE
                                                                           : 0;
}

static void grant_some(struct run *r, struct actor *actor) {
    static const uint64_t ttls[] = {10, 400, 3000, 20000, 60000, 300000};
    uint64_t ttl_ms = ttls[draw(r, 6)] + draw(r, 500);
    uint8_t mode = some_timeout(r, 4);
    struct machine_reply reply = send_new(r, actor,
                                          (struct ask){.op = WIRE_OP_LEASE_GRANT,
                                                       .mode = mode,
                                                       .amount = ttl_ms,
                                                       .token = one_in(r, 4) ? draw(r, 3000) : 0});
    if (reply.status != WIRE_OK || reply.duplicate) return; // an overtaken number's old answer
    uint32_t at =
        actor->lease_count < REMEMBER ? actor->lease_count++ : (uint32_t)draw(r, REMEMBER);
    actor->leases[at] = reply.token;
}

static void renew_some(struct run *r, struct actor *actor) {
    struct ask ask = {.op = WIRE_OP_KEEPALIVE_MANY,
                      .value = actor->leases,
                      .value_length = actor->lease_count * (uint32_t)sizeof actor->leases[0]};
    if (one_in(r, 2) || actor->lease_count == 0)
        ask = (struct ask){
            .op = WIRE_OP_LEASE_KEEPALIVE, .lease = some_lease(r, actor), .token = r->keeps};
    if (ask.op == WIRE_OP_LEASE_KEEPALIVE) ask.mode = some_timeout(r, 20);
    send_new(r, actor, ask);
}

// ---------------------------------------------------------------- locks and elections

static void remember_answer(struct run *r, struct actor *actor, struct held held,
                            const struct machine_reply *reply) {
    held.token = reply->token;
    if (reply->duplicate) return; // an overtaken number's old answer
    if (reply->status == WIRE_OK) remember(r, actor->grants, &actor->grant_count, held);
    if (reply->status == WIRE_QUEUED) remember(r, actor->claims, &actor->claim_count, held);
}

static uint64_t some_wait(struct run *r) {
    static const uint64_t waits[] = {0, 0, WIRE_WAIT_FOREVER, 5, 300, 4000, 60000};
    return waits[draw(r, 7)];
}

// Locks and elections have few names, so that clients meet.
static uint32_t some_name(struct run *r) {
    return (uint32_t)draw(r, LOCK_NAMES);
}

// Most names are used in one way: as a lock, by readers and writers, or as a semaphore.
static void some_mode(struct run *r, uint32_t name, uint8_t *mode, uint16_t *count) {
    uint32_t kind = one_in(r, 12) ? (uint32_t)draw(r, 3) : name % 3;
    *mode = kind == 0 ? WIRE_MODE_EXCLUSIVE : kind == 1 ? !one_in(r, 4) : WIRE_MODE_PERMIT;
    *count = kind == 2 ? 1 + (uint16_t)name / 3 : 0;
}

static void acquire_some(struct run *r, struct actor *actor) {
    uint32_t name = some_name(r);
    struct ask ask = {
        .op = WIRE_OP_LOCK_ACQUIRE, .lease = some_lease(r, actor), .amount = some_wait(r)};
    some_mode(r, name, &ask.mode, &ask.count);
    if (r->keeps && ask.count == 0 && !one_in(r, 3)) ask.token = WIRE_ACQUIRE_LISTEN | draw(r, 4);
    struct machine_reply reply = send_new(r, actor, named(name, ask));
    remember_answer(r, actor, (struct held){.name = name, .lease = ask.lease}, &reply);
}

static void acquire_several(struct run *r, struct actor *actor) {
    uint8_t value[WIRE_VALUE_MAX];
    uint32_t length = 0, first = some_name(r), count = 1 + (uint32_t)draw(r, 3);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t number = (first + i * 5) % LOCK_NAMES;
        struct ask name = named(number, (struct ask){0});
        struct wire_wanted one = {.name_length = (uint8_t)name.name_length};
        some_mode(r, number, &one.mode, &one.count);
        memcpy(value + length, &one, sizeof one);
        memcpy(value + length + sizeof one, name.name, name.name_length);
        length += (uint32_t)sizeof one + name.name_length;
    }
    struct ask ask = {.op = WIRE_OP_ACQUIRE_ALL,
                      .lease = some_lease(r, actor),
                      .amount = r->model->level > 0 ? some_wait(r) : 0,
                      .value = value,
                      .value_length = length};
    struct machine_reply reply = send_new(r, actor, ask);
    r->all->together += reply.status == WIRE_QUEUED && count > 1;
    remember_answer(r, actor, (struct held){.name = first, .lease = ask.lease}, &reply);
}

// Often a number, so that something can be added to it.
static uint32_t some_value(struct run *r, uint8_t *value, uint32_t max) {
    uint32_t length = (uint32_t)(one_in(r, 8) ? draw(r, max + 1) : draw(r, 70));
    memset(value, 'a' + (int)draw(r, 3), length);
    if (one_in(r, 2)) return length;
    long long number = one_in(r, 9) ? INT64_MAX - (long long)draw(r, 2) : (long long)draw(r, 9);
    return (uint32_t)sprintf((char *)value, "%lld", number);
}

static void campaign_some(struct run *r, struct actor *actor) {
    uint8_t value[WIRE_VALUE_MAX];
    uint32_t name = some_name(r);
    struct ask ask = {.op = WIRE_OP_CAMPAIGN,
                      .mode = (uint8_t)(one_in(r, 12) ? draw(r, 3) : name % 3),
                      .lease = some_lease(r, actor),
                      .token = draw(r, 4),
                      .amount = some_wait(r),
                      .value = value,
                      .value_length = some_value(r, value, 150)};
    struct machine_reply reply = send_new(r, actor, named(name, ask));
    struct held held = {.name = name, .space = WIRE_SPACE_ELECTION, .lease = ask.lease};
    remember_answer(r, actor, held, &reply);
}

// Something that this client was granted, or any claim that there is: a token is enough.
static struct held some_grant(struct run *r, const struct actor *actor) {
    struct held held = {.name = some_name(r),
                        .space = (uint8_t)draw(r, 2),
                        .token = 1 + draw(r, r->lab->index + 2)};
    if (actor->grant_count > 0 && one_in(r, 3)) return actor->grants[draw(r, actor->grant_count)];
    if (one_in(r, 10) || r->model->claim_count == 0) return held;
    const struct model_claim *claim = &r->model->claims[draw(r, r->model->claim_count)];
    held.name = claim->name % NAMES; // in the order in which begin_run() gave them to the history
    held.space = (uint8_t)(claim->name / NAMES);
    held.lease = one_in(r, 2) ? claim->lease : 0;
    if (claim->token != 0) held.token = claim->token;
    return held;
}

static void release_some(struct run *r, struct actor *actor) {
    uint8_t value[WIRE_VALUE_MAX];
    struct held held = some_grant(r, actor);
    struct ask ask = {.op = WIRE_OP_RELEASE, .mode = held.space, .token = held.token};
    ask.lease = held.lease;
    if (one_in(r, 50)) {
        ask.op = WIRE_OP_FORCE_RELEASE;
        ask.lease = 0;
        if (one_in(r, 2)) ask.token = 0;
    } else if (one_in(r, 8) && held.space == WIRE_SPACE_ELECTION) {
        ask = (struct ask){.op = WIRE_OP_PROCLAIM, .token = held.token, .value = value};
        ask.value_length = some_value(r, value, 150);
    }
    send_new(r, actor, named(held.name, ask));
}

static void convert_some(struct run *r, struct actor *actor) {
    struct held held = some_grant(r, actor);
    if (held.lease == 0 || held.space != WIRE_SPACE_LOCK) return;
    bool up = one_in(r, 3);
    struct ask ask = {.op = up ? WIRE_OP_CONVERT_UP : WIRE_OP_CONVERT_DOWN,
                      .lease = held.lease,
                      .token = held.token,
                      .amount = up ? some_wait(r) : 0};
    struct machine_reply reply = send_new(r, actor, named(held.name, ask));
    remember_answer(r, actor, held, &reply);
}

static void cancel_some(struct run *r, struct actor *actor) {
    if (actor->claim_count == 0) return;
    struct held held = actor->claims[draw(r, actor->claim_count)];
    struct ask ask = {.op = WIRE_OP_CANCEL, .mode = held.space, .token = held.token};
    ask.lease = one_in(r, 20) ? some_lease(r, actor) : held.lease;
    send_new(r, actor, named(held.name, ask));
}

// ---------------------------------------------------------------- keys

static uint32_t add_part(struct run *r, uint8_t *at, const void *head, uint32_t head_bytes,
                         bool with_value) {
    struct ask name = named((uint32_t)draw(r, NAMES), (struct ask){0});
    uint8_t *value = at + head_bytes + name.name_length;
    uint16_t value_length = with_value ? (uint16_t)some_value(r, value, 60) : 0;
    memcpy(at, head, head_bytes);
    at[2] = (uint8_t)name.name_length;
    memcpy(at + 4, &value_length, sizeof value_length);
    memcpy(at + head_bytes, name.name, name.name_length);
    uint32_t end = head_bytes + name.name_length + value_length;
    while (end % 8 != 0) at[end++] = 0;
    return end;
}

static struct wire_compare some_compare(struct run *r, const struct actor *actor) {
    bool all = r->model->level >= FEATURE_EXCLUSIVE_GUARD;
    struct wire_compare c = {.what =
                                 (uint8_t)draw(r, all ? WIRE_COMPARES : WIRE_COMPARE_EXCLUSIVE)};
    bool token = c.what >= WIRE_COMPARE_LOCK;
    c.relation = (uint8_t)draw(r, token ? 2 : WIRE_RELATIONS);
    if (token) c.number = some_grant(r, actor).token;
    if (!token && c.what != WIRE_COMPARE_VALUE) c.number = draw(r, 4);
    return c;
}

static struct wire_action some_action(struct run *r, const struct actor *actor) {
    static const uint8_t ops[] = {WIRE_OP_GET, WIRE_OP_PUT, WIRE_OP_DELETE, WIRE_OP_ADD};
    struct wire_action a = {.op = ops[draw(r, 4)]};
    if (a.op == WIRE_OP_PUT && one_in(r, 2)) a.lease = some_lease(r, actor);
    if (a.op == WIRE_OP_PUT && one_in(r, 4)) a.mode = (uint8_t)draw(r, 3);
    if (a.op == WIRE_OP_ADD) a.amount = draw(r, 3);
    return a;
}

// Its form may be wrong, for example if it changes a name twice.
static uint32_t some_txn(struct run *r, const struct actor *actor, uint8_t *value) {
    struct wire_txn txn = {(uint8_t)draw(r, 3), (uint8_t)draw(r, 5), (uint8_t)draw(r, 5), {0}};
    uint32_t length = sizeof txn;
    memcpy(value, &txn, sizeof txn);
    for (int i = 0; i < txn.compares + txn.thens + txn.elses; i++) {
        if (WIRE_VALUE_MAX - length < 24 + WIRE_NAME_MAX + 70 + 8) return length; // cut short
        if (i < txn.compares) {
            struct wire_compare c = some_compare(r, actor);
            length += add_part(r, value + length, &c, sizeof c, c.what == WIRE_COMPARE_VALUE);
        } else {
            struct wire_action a = some_action(r, actor);
            length += add_part(r, value + length, &a, sizeof a, a.op == WIRE_OP_PUT);
        }
    }
    return length;
}

static struct ask some_change(struct run *r, const struct actor *actor, uint8_t *value) {
    static const uint16_t ops[] = {WIRE_OP_PUT,    WIRE_OP_PUT,    WIRE_OP_PUT,
                                   WIRE_OP_DELETE, WIRE_OP_DELETE, WIRE_OP_ADD,
                                   WIRE_OP_DECIDE, WIRE_OP_TXN,    WIRE_OP_TXN};
    struct ask ask = {.op = ops[draw(r, 9)], .value = value};
    const struct model_keys *keys = &r->model->keys;
    if (r->model->level > 0 && one_in(r, 30)) ask.op = WIRE_OP_FORGET;
    if (r->model->level > 1 && one_in(r, 20)) ask.op = WIRE_OP_RAISE;
    if (ask.op == WIRE_OP_TXN) {
        ask.value_length = some_txn(r, actor, value);
        return ask;
    }
    ask = named((uint32_t)draw(r, NAMES), ask);
    if (ask.op == WIRE_OP_FORGET && r->model->level >= FEATURE_FORGET_PREFIX && one_in(r, 4)) {
        ask.op = WIRE_OP_FORGET_PREFIX;
        ask.name_length -= ask.name_length > 1; // the names differ in their last byte
    }
    if (ask.op == WIRE_OP_DELETE && keys->count > 0 && one_in(r, 2)) { // perhaps a sequential one
        struct model_text name = keys->key[draw(r, keys->count)].name;
        ask.name = name.bytes;
        ask.name_length = name.length;
    }
    if (ask.op == WIRE_OP_PUT && one_in(r, 3)) ask.mode = (uint8_t)draw(r, WIRE_PUTS);
    if (ask.op == WIRE_OP_PUT && !one_in(r, 3)) ask.lease = some_lease(r, actor);
    if ((ask.op == WIRE_OP_PUT || ask.op == WIRE_OP_DELETE) && one_in(r, 3))
        ask.token = 1 + draw(r, 3);
    if (ask.op == WIRE_OP_PUT || ask.op == WIRE_OP_DECIDE)
        ask.value_length = some_value(r, value, WIRE_VALUE_MAX);
    if (ask.op == WIRE_OP_ADD || ask.op == WIRE_OP_RAISE) ask.amount = draw(r, 5) - 2;
    return ask;
}

static void change_some(struct run *r, struct actor *actor) {
    uint8_t value[WIRE_VALUE_MAX + 8];
    union command command;
    struct ask ask;
    if (actor->lease_count == 0 && one_in(r, 3)) grant_some(r, actor);
    do {
        ask = some_change(r, actor, value);
        ask.session = ask.sequence = 1;
        command_build(&command, &ask);
    } while (wire_request_check(&command.request, command.request.head.length, false) != WIRE_OK);
    send_new(r, actor, ask);
}

// ---------------------------------------------------------------- the leader

// A retry may be a little later than promised, since a timer has a grain.
#define RETRY_SLACK_NS (50 * MS)

static void take_due(struct run *r, uint64_t number, uint64_t until_ns) {
    struct given *given = &r->given[number];
    uint64_t now = r->lab->time_ns;
    assert_true(until_ns <= now);
    // Claims that were acquired together have one number.
    if (given->until_ns == until_ns && given->at_ns != now)
        assert_true(now - given->at_ns >= MACHINE_RETRY_NS);
    *given = (struct given){now, until_ns};
}

static bool was_due(const struct run *r, uint64_t number, uint64_t until_ns) {
    const struct given *given = &r->given[number];
    if (until_ns > r->lab->time_ns) return false;
    // A pausable lease can get another deadline while it waits for the leader's retry.
    const struct model_lease *lease = model_lease(r->model, number);
    if (lease == NULL || !lease->pausable)
        assert_int_equal(given->until_ns, until_ns); // else it was left out
    assert_true(r->lab->time_ns - given->at_ns <= MACHINE_RETRY_NS + RETRY_SLACK_NS);
    return true;
}

// The leader gets everything that is over, and nothing else.
static void oracle_due(struct run *r, const struct wire_expiry *leases, uint32_t lease_count,
                       const struct wire_wait_expiry *waits, uint32_t wait_count) {
    struct model *m = r->model;
    uint32_t due_leases = 0, due_waits = 0;
    for (uint32_t i = 0; i < lease_count; i++) {
        assert_non_null(model_lease(m, leases[i].lease));
        take_due(r, leases[i].lease, model_lease(m, leases[i].lease)->deadline_ns);
    }
    for (uint32_t i = 0; i < wait_count; i++) {
        const struct model_claim *claim = m->claims, *end = claim + m->claim_count;
        while (claim < end &&
               (claim->claim != waits[i].claim || claim->lease != waits[i].lease ||
                claim->until_ns == UINT64_MAX || m->locks[claim->name].created != waits[i].lock))
            claim++;
        assert_true(claim < end);
        take_due(r, claim->claim, claim->until_ns);
    }
    for (uint32_t i = 0; i < m->lease_count; i++)
        due_leases += was_due(r, m->leases[i].id, m->leases[i].deadline_ns);
    for (uint32_t i = 0; i < m->claim_count; i++)
        due_waits += was_due(r, m->claims[i].claim, m->claims[i].until_ns);
    assert_true(lease_count <= due_leases && wait_count <= due_waits); // each of them once
}

static void propose(struct run *r, struct proposal *proposal) {
    for (uint32_t i = 0; i < proposal->lease_count; i++) proposal->leases[i].term = proposal->term;
    if (proposal->lease_count > 0)
        settle(r, expire_leases(r->lab, proposal->leases, proposal->lease_count));
    if (proposal->wait_count > 0)
        settle(r, expire_waits(r->lab, proposal->waits, proposal->wait_count));
}

static void look_for_due(struct run *r) {
    struct wire_expiry leases[128];
    struct wire_wait_expiry waits[256];
    uint32_t lease_count = due_leases(r->lab, leases, 128);
    uint32_t wait_count = due_waits(r->lab, waits, 256);
    oracle_due(r, leases, lease_count, waits, wait_count);
    uint32_t lease_at = 0, wait_at = 0;
    while (lease_at < lease_count || wait_at < wait_count) {
        struct proposal proposal = {.term = r->lab->term};
        while (lease_at < lease_count && proposal.lease_count < 40)
            proposal.leases[proposal.lease_count++] = leases[lease_at++];
        while (wait_at < wait_count && proposal.wait_count < 40)
            proposal.waits[proposal.wait_count++] = waits[wait_at++];
        uint64_t fate = draw(r, 10);
        if (fate < 6)
            propose(r, &proposal);
        else if (fate < 9 && r->stalled_count < STALLED) // comes later, perhaps in another term
            r->stalled[r->stalled_count++] = proposal;
    }
}

// A proposal is applied at the next call, when its keys may have changed, or gets lost.
static void expire_some_keys(struct run *r) {
    uint32_t count;
    if (r->due_bytes > 0 && !one_in(r, 8))
        settle(r, lab_apply(r->lab, &(struct ask){WIRE_OP_EXPIRE_KEYS, .value = r->due_keys,
                                                  .value_length = r->due_bytes}));
    r->due_bytes = machine_due_keys(r->lab->machine, r->lab->time_ns, r->due_keys, &count);
}

// In the end, nothing is left that has a deadline. The restored machine must know that by itself.
static void expire_all_keys(struct run *r, struct lab *leader) {
    for (uint32_t round = 0, count; round < 200; round++) {
        lab_later(r->lab, SECOND);
        r->due_bytes = machine_due_keys(leader->machine, r->lab->time_ns, r->due_keys, &count);
        if (count == 0) continue;
        settle(r, lab_apply(r->lab, &(struct ask){WIRE_OP_EXPIRE_KEYS, .value = r->due_keys,
                                                  .value_length = r->due_bytes}));
        (void)lab_follow(leader, r->lab);
    }
    const struct model *m = r->model;
    for (uint32_t i = 0; i < m->keys.count; i++) assert_int_equal(m->keys.key[i].deadline_ns, 0);
    for (uint32_t i = 0; i < m->internal.count; i++)
        assert_int_equal(m->internal.key[i].deadline_ns, 0);
    for (uint32_t i = 0; i < m->upload_count; i++) assert_int_equal(m->uploads[i].deadline_ns, 0);
}

static void lead(struct run *r) {
    struct ask ask = {.op = WIRE_OP_TICK,
                      .amount = machine_applied(r->lab->machine),
                      .token = machine_hash(r->lab->machine)};
    switch (draw(r, 8)) {
    case 0:
        if (r->stalled_count > 0) propose(r, &r->stalled[--r->stalled_count]);
        break;
    case 1:
        if (one_in(r, 4)) r->lab->term++;
        settle(r, lab_noop(r->lab, NULL));
        break;
    case 2:
        settle(r, lab_apply(r->lab, &ask));
        break;
    default:
        look_for_due(r);
    }
}

// ---------------------------------------------------------------- reads

// Returns whether the answer is only a page, and another one follows.
static bool read_page(struct run *r, const struct ask *ask) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    uint32_t bytes;
    union command command;
    struct history_request asked = {0};
    command_build(&command, ask);
    history_take_request(r->history, &asked, &command.request);
    struct machine_reply reply = lab_query(r->lab, ask, value, &bytes);
    r->oracle.read_ns = r->lab->time_ns;
    struct history_operation o = oracle_reply(r, &asked, &reply, value, bytes, NULL);
    return ask->amount + o.list.count < o.amount;
}

static void read_claims(struct run *r, const struct actor *actor) {
    struct held held = {.name = some_name(r),
                        .space = (uint8_t)draw(r, 2),
                        .lease = some_lease(r, actor),
                        .token = 1 + draw(r, r->lab->index + 2)};
    if (actor->claim_count > 0 && !one_in(r, 5)) held = actor->claims[draw(r, actor->claim_count)];
    struct ask ask = named(held.name, (struct ask){.op = WIRE_OP_HOLDERS, .mode = held.space});
    while (read_page(r, &ask)) ask.amount += CLAIMS_PER_PAGE;
    ask.op = WIRE_OP_QUEUE;
    for (ask.amount = 0; read_page(r, &ask);) ask.amount += CLAIMS_PER_PAGE;
    ask.amount = 0;
    ask.op = WIRE_OP_CHECK;
    ask.token = one_in(r, 2) ? held.token : some_grant(r, actor).token;
    read_page(r, &ask);
    ask.op = WIRE_OP_CLAIM;
    ask.token = held.token;
    ask.lease = held.lease;
    read_page(r, &ask);
    read_page(r, &(struct ask){.op = WIRE_OP_LEASE_TTL, .lease = held.lease});
    if (one_in(r, 8)) read_page(r, &(struct ask){.op = WIRE_OP_LEASE_LIST});
    if (held.space == WIRE_SPACE_ELECTION)
        read_page(r, (struct ask[]){named(held.name, (struct ask){.op = WIRE_OP_LEADER})});
}

static void read_keys(struct run *r) {
    struct ask get = {.op = WIRE_OP_GET, .mode = (uint8_t)(WIRE_SPACE_KEY + draw(r, 2))};
    struct ask range = {.op = WIRE_OP_RANGE,
                        .count = (uint16_t)(draw(r, 2) * draw(r, 9)),
                        .mode = (uint8_t)draw(r, r->model->level > 0 ? 4 : 2)};
    get = named((uint32_t)draw(r, NAMES), get);
    read_page(r, &get);
    if (one_in(r, 2)) {
        range.value = get.name;
        range.value_length = get.name_length;
    }
    range = named((uint32_t)draw(r, NAMES), range);
    range.name_length = (uint32_t)draw(r, range.name_length + 1);
    if (range.name_length == 0) range.name = NULL;
    read_page(r, &range);
}

static void read_some(struct run *r) {
    // A leader's clock runs on between entries.
    uint64_t now = r->lab->time_ns;
    if (one_in(r, 3)) r->lab->time_ns += draw(r, 200 * MS);
    if (has_commits(r) && one_in(r, 2))
        read_page(r, (struct ask[]){draw_commit_read(&r->commits)});
    else if (draw(r, 100) < r->kind->keys)
        read_keys(r);
    else
        read_claims(r, &r->actors[draw(r, CLIENTS)]);
    r->lab->time_ns = now;
}

// ---------------------------------------------------------------- the third machine

static void catch_up(struct run *r) {
    if (r->third == NULL) return;
    while (machine_applied(r->third->machine) < r->lab->record_count) {
        uint64_t at = machine_applied(r->third->machine);
        struct machine_reply reply = lab_follow(r->third, r->lab);
        assert_same_reply(&reply, &r->replies[at]);
    }
    assert_equal_machines(r->third, r->lab);
}

static void snapshot_step(struct run *r) {
    if (!machine_snapshot_active(r->lab->machine)) {
        if (one_in(r, 100)) parts_begin(&r->parts, r->lab, &(struct machine_merging){0});
        return;
    }
    bool stored = !one_in(r, 30); // otherwise it is given up, before or after its end
    if (stream_pull(&r->parts.stream, r->lab) && stored) return;
    parts_end(&r->parts, r->lab, stored);
    if (!stored) return;
    catch_up(r);
    if (r->third != NULL) lab_close(r->third);
    r->third = lab_restored(&r->twin->limits, &r->parts.stream);
    r->all->restores++;
}

// ---------------------------------------------------------------- a run

static void pass_time(struct run *r) {
    uint64_t kind = draw(r, 1000);
    if (kind < 500) lab_later(r->lab, draw(r, 3 * MS));
    if (kind >= 500 && kind < 900) lab_later(r->lab, draw(r, 40 * MS));
    if (kind >= 970 && kind < 997) lab_later(r->lab, draw(r, 2 * SECOND));
    if (kind >= 997) lab_later(r->lab, draw(r, 80 * SECOND));
}

static void take_step(struct run *r) {
    pass_time(r);
    struct actor *actor = &r->actors[draw(r, CLIENTS)];
    uint64_t kind = draw(r, 100);
    if (actor->client.session == 0)
        open_session(r, actor);
    else if (has_commits(r) && one_in(r, 10))
        expire_some_keys(r);
    else if (has_commits(r) && draw(r, 100) < r->kind->commits)
        send_new(r, actor, draw_commit_request(&r->commits));
    else if (draw(r, 100) < r->kind->keys)
        change_some(r, actor);
    else if (r->model->level > 0 && one_in(r, 16))
        acquire_several(r, actor);
    else if (kind == 0 && r->model->level > 0 && one_in(r, 3))
        close_session(r, actor);
    else if (kind < 2)
        open_session(r, actor);
    else if (kind < 12)
        grant_some(r, actor);
    else if (kind < 24)
        renew_some(r, actor);
    else if (kind < 27)
        send_new(r, actor, (struct ask){.op = WIRE_OP_LEASE_REVOKE, .lease = some_lease(r, actor)});
    else if (kind < 44)
        acquire_some(r, actor);
    else if (kind < 55)
        campaign_some(r, actor);
    else if (kind < 58)
        acquire_several(r, actor);
    else if (kind < 78)
        release_some(r, actor);
    else if (kind < 80)
        cancel_some(r, actor);
    else if (kind < 88)
        resend(r, actor);
    else
        lead(r);
}

static struct run *begin_run(uint64_t seed) {
    static const struct kind kinds[] = {
        // Mostly locks and elections: sessions are scarce, then all other tables, then nothing.
        {5, {.sessions = 8, .leases = 60, .locks = 30, .claims = 120, .keys = 64, .pieces = 500}},
        {5, {.sessions = 14, .leases = 16, .locks = 6, .claims = 8, .keys = 64, .pieces = 18}},
        {5, {.sessions = 14, .leases = 60, .locks = 30, .claims = 120, .keys = 64, .pieces = 500}},
        // Mostly keys: keys are scarce, then pieces.
        {80, {.sessions = 14, .leases = 60, .locks = 12, .claims = 20, .keys = 20, .pieces = 500}},
        {80, {.sessions = 14, .leases = 60, .locks = 12, .claims = 20, .keys = 78, .pieces = 120}},
        // With commits: the same.
        {40,
         {.sessions = 14, .leases = 60, .locks = 12, .claims = 20, .keys = 16, .pieces = 4000},
         60},
        {40,
         {.sessions = 14, .leases = 60, .locks = 12, .claims = 20, .keys = 78, .pieces = 700},
         60},
    };
    static const struct machine_limits larger = {
        .sessions = 64, .leases = 100, .locks = 33, .claims = 257, .keys = 100, .pieces = 8192};
    struct run *r = calloc(1, sizeof *r);
    assert_non_null(r);
    r->keeps = seed > SEEDS + COMMIT_SEEDS;
    r->kind = &kinds[r->keeps ? seed % 3 : seed <= SEEDS ? seed % 5 : 5 + seed % 2];
    r->chance = seed * 0x9e3779b97f4a7c15ull + 1;
    r->replies = calloc(RECORDS, sizeof *r->replies);
    r->given = calloc(RECORDS, sizeof *r->given);
    assert_true(r->replies != NULL && r->given != NULL);
    r->history = history_create();
    r->model = model_create(r->history);
    r->model->watched = r->model->fed = r->model->knows_retired = true;
    r->commits.draw = draw_for, r->commits.context = r, r->commits.model = r->model;
    r->commits.named = named, r->commits.names = NAMES;
    r->oracle = (struct oracle){.history = r->history, .model = r->model, .verdict = &r->verdict};
    for (uint32_t i = 0; i < 2 * NAMES; i++) {
        struct ask name = named(i % NAMES, (struct ask){0});
        history_name(r->history, (uint8_t)(i / NAMES), name.name, name.name_length);
    }
    r->lab = lab_bare(&r->kind->limits);
    r->twin = lab_bare(&larger);
    r->twin->silent = true;
    return r;
}

static void end_run(struct run *r) {
    if (machine_snapshot_active(r->lab->machine)) machine_snapshot_end(r->lab->machine);
    stream_free(&r->parts.stream);
    if (r->third != NULL) lab_close(r->third);
    lab_close(r->twin);
    lab_close(r->lab);
    model_destroy(r->model);
    history_destroy(r->history);
    free(r->given);
    free(r->replies);
    free(r);
}

static void raise_level(struct run *r) {
    static const struct wire_level given = {.cluster_uid = LAB_CLUSTER_UID};
    struct ask ask = {.op = WIRE_OP_RAISE_LEVEL, .amount = FEATURE_LEVEL_NEWEST, .value = &given};
    ask.value_length = sizeof given;
    settle(r, lab_apply(r->lab, &ask));
}

// At any point of a run, also during a snapshot. The twin's tables stay, and the agreed limits too.
static void move_tables(struct run *r, uint32_t step) {
    const struct machine_limits *has = &r->lab->limits;
    uint32_t more = step < STEPS / 2 ? 1 : 40;
    lab_grow(r->lab, &(struct machine_limits){has->sessions + more, has->leases + more,
                                              has->locks + more, has->claims + more,
                                              has->keys + more, has->pieces + 8 * more});
}

static void run_once(uint64_t seed, struct happened *all) {
    struct run *r = begin_run(seed);
    r->all = all;
    print_message("seed %u\n", (unsigned)seed);
    settle(r, lab_noop(r->lab, NULL));
    // A third of them at the first release's level, a third at the newest, a third upgraded.
    uint32_t raised_at = seed / 5 % 3 == 0 ? STEPS : seed / 5 % 3 == 1 ? 0 : STEPS / 2;
    if (seed > SEEDS) raised_at = seed % 3 == 0 && !r->keeps ? STEPS / 4 : 0;
    for (uint32_t i = 0; i < STEPS; i++) {
        if (i == raised_at) raise_level(r);
        if (i > raised_at && i % 400 >= 340 && i % 20 == 0) // the disks are full for a while
            settle(r, lab_apply(r->lab,
                                &(struct ask){.op = WIRE_OP_LIMIT_STATE, .amount = i % 400 < 380}));
        take_step(r);
        struct actor *actor = &r->actors[i % CLIENTS];
        if (r->keeps && actor->client.session != 0) convert_some(r, actor);
        read_some(r);
        snapshot_step(r);
        if (seed % 2 == 0 && (i + seed) % (STEPS / 6) == 0) move_tables(r, i);
        if (i % 16 == 0) assert_equal_machines(r->lab, r->twin);
        if (i % 64 == 0) catch_up(r);
    }
    while (has_commits(r) && r->third == NULL) snapshot_step(r);
    catch_up(r);
    assert_equal_machines(r->lab, r->twin);
    if (has_commits(r)) expire_all_keys(r, r->third);
    end_run(r);
}

static void assert_often(const char *what, uint32_t which, uint64_t times, uint32_t least) {
    if (times < least * SEEDS) fail_msg("%s %u happened only %lu times", what, which, times);
}

// The runs are worth nothing if the interesting things did not happen in them.
static void assert_eventful(const struct happened *all) {
    static const uint16_t statuses[] = {
        WIRE_OK,         WIRE_QUEUED,      WIRE_NO_LEASE,   WIRE_LEASE_EXPIRED,
        WIRE_NOT_HOLDER, WIRE_WOULD_BLOCK, WIRE_NO_SESSION, WIRE_STALE_SEQUENCE,
        WIRE_MISMATCH,   WIRE_CONFLICT,    WIRE_NOT_FOUND,  WIRE_COMPACTED};
    static const uint16_t notices[] = {WIRE_OK,       WIRE_WAIT_TIMEOUT, WIRE_LEASE_EXPIRED,
                                       WIRE_NO_LEASE, WIRE_CANCELLED,    WIRE_PREEMPTED,
                                       WIRE_FORCED};
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++)
        assert_often("status", statuses[i], all->statuses[statuses[i]], 20);
    for (size_t i = 0; i < sizeof notices / sizeof notices[0]; i++)
        assert_often("notice", notices[i], all->notices[notices[i]], 2);
    for (uint32_t table = WIRE_TABLE_SESSION; table <= WIRE_TABLE_PIECE; table++)
        assert_often("full table", table, all->full[table], 2);
    assert_true(all->full[WIRE_TABLE_DECISION] > 5);
    assert_true(all->duplicates > 50 * SEEDS);
    assert_true(all->evicted > SEEDS / 2);
    assert_true(all->closed > 5 * SEEDS);
    assert_true(all->together > 10 * SEEDS);
    assert_true(all->granted_together > 3 * SEEDS);
    assert_true(all->restores > 5 * SEEDS);
}

static void random_runs_agree_with_the_model(void **state) {
    struct happened all = {0};
    for (uint64_t seed = 1; seed <= SEEDS; seed++) run_once(seed, &all);
    assert_eventful(&all);
}

static void runs_with_commits_agree_with_the_model(void **state) {
    static const uint16_t statuses[] = {WIRE_OK,          WIRE_CONFLICT, WIRE_NOT_FOUND,
                                        WIRE_BAD_REQUEST, WIRE_FULL,     WIRE_NO_LEASE};
    struct happened all = {0};
    for (uint64_t seed = SEEDS + 1; seed <= SEEDS + COMMIT_SEEDS; seed++) run_once(seed, &all);
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++)
        if (all.commits[statuses[i]] < COMMIT_SEEDS)
            fail_msg("few commits got status %u", statuses[i]);
    assert_true(all.commits[WIRE_OK] > 200 * COMMIT_SEEDS && all.expiries > 50 * COMMIT_SEEDS);
    assert_true(all.full[WIRE_TABLE_KEY] > 0 && all.full[WIRE_TABLE_PIECE] > 0 &&
                all.full[WIRE_TABLE_DISK] > 0);
    assert_true(all.commits[WIRE_MISMATCH] > COMMIT_SEEDS && all.elses > 10 * COMMIT_SEEDS);
    assert_true(all.stored_results > COMMIT_SEEDS && all.given_up > COMMIT_SEEDS);
}

static void runs_with_kept_locks_agree_with_the_model(void **state) {
    static const uint16_t at_once[] = {WIRE_OK,          WIRE_QUEUED,   WIRE_CONFLICT,
                                       WIRE_WOULD_BLOCK, WIRE_MISMATCH, WIRE_FULL};
    static const uint16_t later[] = {WIRE_OK, WIRE_NOT_HOLDER, WIRE_WAIT_TIMEOUT, WIRE_WANTED};
    struct happened all = {0};
    for (uint64_t seed = 1; seed <= KEPT_SEEDS; seed++) run_once(SEEDS + COMMIT_SEEDS + seed, &all);
    for (size_t i = 0; i < sizeof at_once / sizeof *at_once; i++)
        if (all.conversions[at_once[i]] == 0) fail_msg("no conversion got status %u", at_once[i]);
    for (size_t i = 0; i < sizeof later / sizeof *later; i++)
        if (all.converted_later[later[i]] == 0) fail_msg("no conversion got notice %u", later[i]);
    assert_true(all.notices[WIRE_STALE_TOKEN] > 0);
    assert_true(all.notices[WIRE_WANTED] > 50 * KEPT_SEEDS && all.restores > KEPT_SEEDS);
}

SUITE(machine_random) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_runs_agree_with_the_model),
                                       cmocka_unit_test(runs_with_kept_locks_agree_with_the_model),
                                       cmocka_unit_test(runs_with_commits_agree_with_the_model)};
    return cmocka_run_group_tests_name("machine_random", tests, NULL, NULL);
}
