// Identities and their operator. In most sealed runs the clients have roles and quotas, and several
// of them share a name. The operator sets all this up through the log, over the faulty network, and
// again after a restore. Then it changes roles and quotas, removes identities for a while, hands
// out new credentials, and revokes retired ones and ones that are in use, by date and by
// fingerprint.
#include "sim_access.h"

#include <stdlib.h>
#include <string.h>

#define READ         WIRE_MAY_READ
#define WRITE        WIRE_MAY_WRITE
#define LOCK         WIRE_MAY_LOCK
#define FORCE        WIRE_MAY_FORCE
#define FIRST_DAY_S  1000u
#define DAY_S        100u // leaves dates for revocations in between
#define REPAIR_STEPS 60u  // on average, until a client that is locked out gets help

const struct access_rule access_rules[ACCESS_ROLES][VARIANTS][ACCESS_RULES] =
    {
        [ROLE_STAFF] =
            {
                [1] = {{READ | WRITE | LOCK | FORCE, ""}},
                [2] = {{READ, ""},
                       {WRITE, "key/"},
                       {WRITE, "count"},
                       {WRITE, "lock/f"},
                       {WRITE, "job/"},
                       {WRITE, "fact/"},
                       {LOCK | FORCE, "lock/"},
                       {LOCK | FORCE, "sema/"},
                       {LOCK | FORCE, "elect/"},
                       {WRITE, "own/former/"}},
                [3] = {{READ | WRITE | LOCK, ""},
                       {FORCE, "lock/"},
                       {FORCE, "sema/"},
                       {FORCE, "elect/"}},
            },
        [ROLE_GUEST] =
            {
                [1] = {{READ | WRITE | LOCK, ACCESS_OWN}},
                [2] = {{READ | WRITE | LOCK, ACCESS_OWN}, {READ, "key/1"}, {READ, "lock/"}},
                [3] = {{WRITE, ACCESS_OWN}, {READ, "key/"}},
            },
};

const uint64_t access_quotas[ACCESS_ROLES][VARIANTS][WIRE_QUOTAS] = {
    [ROLE_STAFF] = {[2] = {1000, 1000, 1000, 1000, 1u << 24, 1000, 1000000},
                    [3] = {[WIRE_QUOTA_KEYS] = 1000, [WIRE_QUOTA_CLAIMS] = 1000}},
    [ROLE_GUEST] = {[1] = {4, 1, 1, 2, 4096, 1, 0},
                    [2] = {4, 2, 2, 4, 48, 4, 1000},
                    [3] = {0, 3, 1, 1, 0, 0, 50}},
};

const char *const access_identities[ACCESS_IDENTITIES] = {"party/alpha", "party/beta",
                                                          "party/gamma", "party/guest"};
static const char *const role_names[ACCESS_ROLES] = {"staff", "guests"};

// ---------------------------------------------------------------- commands

static struct engine_call change_of(uint8_t mode, const char *name, const uint8_t *value) {
    return (struct engine_call){.op = WIRE_OP_ACCESS_CHANGE,
                                .mode = mode,
                                .name = name,
                                .name_length = (uint8_t)strlen(name),
                                .value = value};
}

static uint16_t write_rule(uint8_t *at, uint8_t permissions, const char *text) {
    const struct wire_rule rule = {permissions, (uint8_t)strlen(text)};
    memcpy(at, &rule, sizeof rule);
    memcpy(at + sizeof rule, text, rule.length);
    return (uint16_t)(sizeof rule + rule.length);
}

struct engine_call access_set_role(uint32_t role, uint8_t variant, uint8_t value[WIRE_VALUE_MAX]) {
    struct engine_call call =
        change_of(variant == VARIANT_ABSENT ? WIRE_ACCESS_REMOVE_ROLE : WIRE_ACCESS_ROLE,
                  role_names[role], value);
    for (const struct access_rule *rule = access_rules[role][variant]; rule->permissions != 0;
         rule++)
        call.value_length += write_rule(value + call.value_length, rule->permissions, rule->prefix);
    return call;
}

struct engine_call access_set_identity(uint32_t identity, uint8_t variant,
                                       uint8_t value[WIRE_VALUE_MAX]) {
    const char *name = access_identities[identity];
    uint32_t role = access_role_of(identity);
    if (variant == VARIANT_ABSENT) return change_of(WIRE_ACCESS_REMOVE_IDENTITY, name, value);
    struct engine_call call = change_of(WIRE_ACCESS_IDENTITY, name, value);
    memcpy(value, access_quotas[role][variant], WIRE_QUOTA_BYTES_ALL);
    call.value_length =
        WIRE_QUOTA_BYTES_ALL + write_rule(value + WIRE_QUOTA_BYTES_ALL, 0, role_names[role]);
    return call;
}

static bool choose_revocation(const struct access_revoked *has,
                              const struct access_revoked *desired, struct engine_call *call) {
    for (uint32_t i = 0; i < ACCESS_FINGERPRINTS && desired->fingerprints[i] != 0; i++) {
        if (access_lists(has, desired->fingerprints[i])) continue;
        call->fingerprint = desired->fingerprints[i];
        return true;
    }
    call->before_s = desired->before_s;
    return has->before_s != desired->before_s;
}

// The first difference between the desired policy and the cluster's. Its op is 0 if there is none.
static struct engine_call next_change(const struct sim_access *access,
                                      uint8_t value[WIRE_VALUE_MAX]) {
    const struct access_policy *desired = &access->desired, *has = ledger_policy(access->ledger);
    for (uint32_t i = 0; i < ACCESS_ROLES; i++)
        if (has->roles[i] != desired->roles[i]) return access_set_role(i, desired->roles[i], value);
    for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++)
        if (has->identities[i] != desired->identities[i] ||
            (has->lost_role[i] && has->roles[access_role_of(i)] != VARIANT_ABSENT))
            return access_set_identity(i, desired->identities[i], value);
    for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++) {
        struct engine_call call = change_of(WIRE_ACCESS_REVOKE, access_identities[i], value);
        if (choose_revocation(&has->revoked[i], &desired->revoked[i], &call)) return call;
    }
    return (struct engine_call){0};
}

static void on_changed(void *context, const struct engine_result *result) {
    struct access_party *admin = context;
    admin->waits = false;
    admin->next_ns = admin->sim->now_ns + (result->status == WIRE_OK ? 0 : 20 * SIM_MS);
}

static void send_next_change(struct sim_access *access) {
    struct access_party *admin = &access->parties[PARTY_OPERATOR];
    uint8_t value[WIRE_VALUE_MAX];
    if (admin->waits || access->sim->now_ns < admin->next_ns) return;
    struct engine_call call = next_change(access, value);
    if (call.op == 0) return;
    admin->waits =
        engine_start(admin->engine, access->sim->now_ns, &call, on_changed, admin) == WIRE_OK;
}

// ---------------------------------------------------------------- what the operator decides

static void issue(struct sim_access *access, struct access_party *party, uint64_t issued_s) {
    struct sim *sim = access->sim;
    const char *name = access_identities[party->identity];
    party->credentials =
        (struct sim_credentials){{issued_s, (uint8_t)strlen(name)}, 1 + sim_draw(sim, UINT64_MAX)};
    memcpy(party->credentials.identity.name, name, strlen(name));
    party->rotated_ns = sim->now_ns;
    sim_net_give_credentials(sim->net, party->endpoint, &party->credentials);
    sim_trace(sim, "client %u gets credentials of %s with date %lu",
              (uint32_t)(party - access->parties), name, (unsigned long)issued_s);
}

// Like the library, it tells the engine, whose denied requests wait for new credentials.
static void rotate(struct sim_access *access, struct access_party *party) {
    struct sim *sim = access->sim;
    sim->stats.access[SIM_ROTATED]++;
    issue(access, party, access->today_s += DAY_S);
    if (party->engine != NULL)
        engine_credentials_replaced(party->engine, sim->now_ns);
    else
        sim_workload_replace_credentials(sim->workload, (uint32_t)(party - access->parties) - 1);
}

static void revoke(struct sim_access *access, uint32_t identity, uint64_t before_s,
                   enum sim_access_count kind) {
    if (before_s <= access->desired.revoked[identity].before_s) return;
    access->desired.revoked[identity].before_s = before_s;
    access->sim->stats.access[kind]++;
}

// The date lies after the last revocation, and covers no client but the former one.
static void revoke_retired(struct sim_access *access, uint32_t identity) {
    uint64_t before_s =
        access->desired.revoked[identity].before_s + 1 + sim_draw(access->sim, DAY_S);
    for (const struct access_party *p = access->parties; p <= &access->parties[PARTY_GUEST]; p++)
        if (p->endpoint != 0 && p->identity == identity &&
            p->credentials.identity.issued_s < before_s)
            before_s = p->credentials.identity.issued_s;
    if (before_s <= access->today_s) revoke(access, identity, before_s, SIM_REVOKED_RETIRED);
}

static void revoke_fingerprint(struct sim_access *access, const struct access_party *party) {
    struct access_revoked *revoked = &access->desired.revoked[party->identity];
    uint32_t place = access_place_of(revoked, party->credentials.fingerprint);
    if (place == ACCESS_FINGERPRINTS) return;
    revoked->fingerprints[place] = party->credentials.fingerprint;
    access->sim->stats.access[SIM_REVOKED_FINGERPRINT]++;
}

static uint8_t some_variant(struct sim *sim) {
    return (uint8_t)(VARIANT_FIRST + sim_draw(sim, VARIANTS - VARIANT_FIRST));
}

static void decide(struct sim_access *access) {
    struct sim *sim = access->sim;
    uint64_t number = sim_draw(sim, 4) == 0
                          ? PARTY_GUEST
                          : 1 + sim_draw(sim, sim_workload_clients(sim->workload));
    struct access_party *party = &access->parties[number];
    uint64_t dice = sim_draw(sim, 20);
    if (dice < 2)
        revoke_fingerprint(access, dice == 0 ? party : &access->parties[PARTY_FORMER]);
    else if (dice < 9)
        revoke_retired(access, party->identity);
    else if (dice < 12)
        rotate(access, party);
    else if (dice < 14)
        access->desired.identities[party->identity] = some_variant(sim);
    else if (dice < 16)
        access->desired.roles[access_role_of(party->identity)] = some_variant(sim);
    else if (dice < 17)
        access->desired.roles[ROLE_GUEST] = (uint8_t)sim_draw(sim, VARIANTS);
    else if (dice < 18)
        access->desired.identities[party->identity] = VARIANT_ABSENT;
    else
        revoke(access, party->identity, party->credentials.identity.issued_s + 1,
               SIM_REVOKED_IN_USE);
}

static void let_back_in(struct sim_access *access) {
    struct sim *sim = access->sim;
    for (struct access_party *p = access->parties; p <= &access->parties[PARTY_GUEST]; p++) {
        if (p->endpoint == 0) continue;
        uint8_t *variant = &access->desired.identities[p->identity];
        bool revoked = access_covers(&access->desired.revoked[p->identity], &p->credentials);
        if (!revoked && *variant != VARIANT_ABSENT) continue;
        if (sim->liveness.healed_ns == 0 && sim_draw(sim, REPAIR_STEPS) != 0) continue;
        if (revoked) rotate(access, p);
        if (*variant == VARIANT_ABSENT) *variant = some_variant(sim);
    }
}

// ---------------------------------------------------------------- the round

static void receive_all(struct access_party *party, uint8_t number) {
    struct sim *sim = party->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    for (uint32_t i = 0; i < sim->node_count; i++) sim_tell_address(sim, party->engine, i);
    for (uint32_t length;
         (length = sim_net_receive(sim->net, party->endpoint, &from, bytes, sizeof bytes)) > 0;) {
        recorder_received(&sim->recorder, number, sim->now_ns, bytes, length);
        engine_receive(party->engine, sim->now_ns, from, bytes, length);
    }
    engine_tick(party->engine, sim->now_ns);
}

static void send_all(struct access_party *party, uint8_t number) {
    struct sim *sim = party->sim;
    for (struct engine_datagram datagram; engine_send(party->engine, sim->now_ns, &datagram);) {
        recorder_sent(&sim->recorder, number, sim->now_ns, datagram.bytes);
        sim_net_send(sim->net, party->endpoint, datagram.endpoint, datagram.bytes, datagram.length);
    }
}

// One party acts in each step, which saves time.
void sim_access_step(struct sim_access *access) {
    struct sim *sim = access->sim;
    uint8_t number = (uint8_t)(PARTY_GUEST + sim->now_ns / SIM_FAULTS_NS % (PARTIES - PARTY_GUEST));
    struct access_party *party = &access->parties[number];
    ledger_step(access->ledger);
    if (sim_strikes(sim, SIM_ACCESS)) decide(access);
    let_back_in(access);
    receive_all(party, number);
    if (number == PARTY_OPERATOR)
        send_next_change(access);
    else
        guest_act(party);
    send_all(party, number);
}

static void start_engine(struct sim *sim, struct access_party *party, uint8_t number) {
    struct engine_options options = {.seed = number,
                                     .nonce = number,
                                     .timeout_ns = 500 * SIM_MS,
                                     .operations = 8,
                                     .leases = 1,
                                     .locks = 2 * ACCESS_NAMES,
                                     .watches = 1};
    party->endpoint = wire_endpoint_encode(0x0a000300u + number, 997);
    (void)sim_net_port(sim->net, party->endpoint, SIM_ACTOR_FAULTS);
    sim_tell_endpoints(sim, &options);
    size_t bytes = (engine_bytes(&options) + 63u) & ~(size_t)63u;
    party->engine =
        engine_create(memset(aligned_alloc(64, bytes), 0, bytes), &options, sim->now_ns);
    sim->recorder.clients[number].changes_only = true;
}

struct sim_access *sim_access_create(struct sim *sim) {
    struct sim_access *access = calloc(1, sizeof *access);
    uint64_t names = 1 + sim_draw(sim, ACCESS_STAFF);
    *access = (struct sim_access){sim, .today_s = FIRST_DAY_S};
    access->ledger = ledger_create(access);
    for (uint32_t i = 0; i < ACCESS_ROLES; i++) access->desired.roles[i] = some_variant(sim);
    for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++)
        if (i < names || i == ACCESS_GUEST) access->desired.identities[i] = some_variant(sim);
    for (uint8_t number = 1; number < PARTIES; number++) {
        struct access_party *party = &access->parties[number];
        party->sim = sim;
        party->identity = number == PARTY_GUEST ? ACCESS_GUEST : (uint32_t)sim_draw(sim, names);
        party->endpoint = sim_workload_endpoint(sim->workload, number - 1u);
        if (number >= PARTY_GUEST) start_engine(sim, party, number);
        if (party->endpoint != 0 && number != PARTY_OPERATOR)
            issue(access, party,
                  number == PARTY_FORMER ? 1 + sim_draw(sim, DAY_S) : (access->today_s += DAY_S));
    }
    return access;
}

void sim_access_destroy(struct sim_access *access) {
    for (uint32_t i = 0; i < PARTIES; i++) free(access->parties[i].engine);
    ledger_destroy(access->ledger);
    free(access);
}
