// Scenarios of what a node tells a client whose rights have just changed.
#include "scenarios.h"

#define ISSUED_S 1u // the date of the clients' credentials

static void change(struct caller *admin, uint8_t mode, struct ask ask) {
    ask.op = WIRE_OP_ACCESS_CHANGE;
    ask.mode = mode;
    GIVEN(admin->scenario, caller_call(admin, &ask)->status == WIRE_OK);
}

// Returns the client "app", whose role does not exist yet.
static struct caller *begin(struct scenario *s, struct caller **admin) {
    const uint8_t value[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, 'r'};
    scenario_seal(s);
    *admin = scenario_cluster(s, 3, LARGE_LOGS, 1);
    change(*admin, WIRE_ACCESS_IDENTITY,
           (struct ask){.name = "app", .value = value, .value_length = sizeof value});
    sim_seal_name_clients(s->sim->seal, "app");
    return caller_join(s, 0);
}

static uint16_t ask_node(struct caller *c, uint16_t node, struct ask ask) {
    uint64_t sequence = caller_send(c, node, &ask);
    AWAIT(c->scenario, 100, caller_answer(c, sequence) != NULL);
    return caller_answer(c, sequence)->status;
}

// Node 1 hands over to node 2, and hears nothing more. Node 2 then creates the client's identity.
void play_old_leader_denies(struct scenario *s) {
    const uint8_t value[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, 'r'};
    const struct ask open = {WIRE_OP_SESSION_OPEN, .token = 1};
    struct caller *admin;
    (void)begin(s, &admin);
    sim_seal_name_clients(s->sim->seal, "new");
    struct caller *c = caller_create(s);
    GIVEN(s, caller_call(c, &open)->status == WIRE_DENIED);
    scenario_cut(s, 2, 1);
    scenario_cut(s, 3, 1);
    node_transfer_leadership(scenario_machine(s, 1)->node, 2);
    AWAIT(s, 50, scenario_leader(s) == 2);
    change(admin, WIRE_ACCESS_IDENTITY,
           (struct ask){.name = "new", .value = value, .value_length = sizeof value});
    uint16_t status = ask_node(c, 1, open);
    GIVEN(s, scenario_leads(s, 1));
    MUST(s, status == WIRE_BUSY, "a former leader answers a new identity with status %u", status);
    GIVEN(s, caller_call(c, &open)->status == WIRE_OK);
}

void play_follower_denies_too_soon(struct scenario *s) {
    const struct wire_rule all = {WIRE_MAY_READ};
    struct caller *admin, *app = begin(s, &admin);
    struct ask watch = {WIRE_OP_WATCH, WIRE_SPACE_KEY, .name = "k", .token = 1ull << 60};
    MUST(s, ask_node(app, 1, watch) == WIRE_DENIED, "a watch without permission is not denied");
    scenario_run(s, 20);
    scenario_cut(s, 1, 2);
    change(admin, WIRE_ACCESS_ROLE,
           (struct ask){.name = "r", .value = &all, .value_length = sizeof all});
    watch.token =
        caller_call(app, &(struct ask){WIRE_OP_GET, WIRE_SPACE_KEY, .name = "k"})->index + 1;
    MUST(s, ask_node(app, 2, watch) == WIRE_BUSY,
         "a watch is denied after its permission was confirmed");
    scenario_heal(s);
    scenario_settle(s);
}

void play_revoked_reads_members(struct scenario *s) {
    const struct ask members = {WIRE_OP_MEMBERS}, status = {WIRE_OP_STATUS};
    struct caller *admin, *app = begin(s, &admin);
    scenario_run(s, 20);
    GIVEN(s, ask_node(app, 2, members) == WIRE_OK);
    change(admin, WIRE_ACCESS_REVOKE, (struct ask){.name = "app", .amount = ISSUED_S + 1});
    scenario_run(s, 100);
    for (uint16_t node = 1; node <= 3; node++) {
        MUST(s, ask_node(app, node, members) == WIRE_NOT_FOUND,
             "a revoked client reads the members");
        MUST(s, ask_node(app, node, status) == WIRE_OK, "a revoked client cannot find the leader");
    }
    scenario_settle(s);
}

static bool ever_succeeds(struct caller *c, uint16_t node, struct ask ask, uint32_t ms) {
    for (uint64_t until_ns = c->scenario->sim->now_ns + ms * SIM_MS;
         c->scenario->sim->now_ns < until_ns; scenario_step(c->scenario)) {
        for (const struct answer *a = c->answers; a < c->answers + CALLER_ANSWERS; a++)
            if (a->op == ask.op && a->sequence != 0 && a->status == WIRE_OK) return true;
        (void)caller_send(c, node, &ask);
    }
    return false;
}

// Node 1 restarts, and leads before it has applied anything. It stays so while the rule holds.
static void lead_without_state(struct scenario *s) {
    scenario_crash(s, 1, ALL_LANDS);
    scenario_crash(s, 3, ALL_LANDS);
    scenario_restart(s, 1);
    scenario_rule(s, (struct scenario_rule){.to = 1, .type = WIRE_APPEND_REPLY, .action = DROP});
    scenario_elect(s, 1);
    GIVEN(s, scenario_applied(s, 1) == 0);
}

static bool succeeds_at_new_leader(struct caller *c, uint16_t node, struct ask ask) {
    lead_without_state(c->scenario);
    bool succeeds = ever_succeeds(c, node, ask, 20);
    scenario_no_rules(c->scenario);
    return ever_succeeds(c, node, ask, 50) || succeeds;
}

void play_new_leader_drops_stamp(struct scenario *s) {
    struct caller *admin, *app = begin(s, &admin);
    scenario_run(s, 50);
    GIVEN(s, ask_node(app, 2, (struct ask){WIRE_OP_STATUS}) == WIRE_OK);
    MUST(s, !succeeds_at_new_leader(app, 2, (struct ask){WIRE_OP_LEASE_LIST, .relayed = true}),
         "a request that a follower has passed on is not checked");
    scenario_settle(s);
}

static void revoke_administrator(struct caller *admin) {
    change(admin, WIRE_ACCESS_REVOKE, (struct ask){.name = "client", .amount = ISSUED_S + 1});
}

void play_new_leader_misses_revocation(struct scenario *s) {
    struct caller *admin;
    (void)begin(s, &admin);
    revoke_administrator(admin);
    scenario_run(s, 50);
    MUST(s, !succeeds_at_new_leader(admin, 1, (struct ask){WIRE_OP_LEASE_LIST}),
         "a revoked administrator is served");
}

void play_follower_misses_revocation(struct scenario *s) {
    struct caller *admin;
    (void)begin(s, &admin);
    scenario_run(s, 50);
    GIVEN(s, ask_node(admin, 2, (struct ask){WIRE_OP_PLACES, .relayed = true}) == WIRE_OK);
    scenario_rule(s, (struct scenario_rule){
                         .to = 2, .type = WIRE_APPEND, .what = WITH_ENTRIES, .action = DROP});
    revoke_administrator(admin);
    MUST(s, !ever_succeeds(admin, 2, (struct ask){WIRE_OP_LEASE_LIST, .relayed = true}, 20),
         "a revoked administrator is served through a follower that lags");
}

void play_revoked_administrator_watches(struct scenario *s) {
    struct caller *admin, *app = begin(s, &admin);
    const struct wire_rule all = {WIRE_MAY_WRITE};
    const struct ask role = {WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = "r", .value = &all,
                             .value_length = sizeof all};
    struct ask watch = {WIRE_OP_WATCH, WIRE_SPACE_KEY, .name = "k", .amount = 1000};
    watch.token = caller_call(admin, &role)->index + 1;
    uint64_t sequence = caller_send(admin, 2, &watch);
    scenario_run(s, 20);
    revoke_administrator(admin);
    GIVEN(s, caller_call(app, &(struct ask){WIRE_OP_PUT, .name = "k"})->status == WIRE_OK);
    AWAIT(s, 100, caller_answer(admin, sequence) != NULL);
    MUST(s, caller_answer(admin, sequence)->status == WIRE_BUSY,
         "a revoked administrator's watch reports a later event");
}

// Node 2 acknowledges the revocation, and then hears nothing more.
void play_follower_stores_revocation(struct scenario *s) {
    struct caller *admin;
    (void)begin(s, &admin);
    scenario_run(s, 50);
    GIVEN(s, ask_node(admin, 2, (struct ask){WIRE_OP_PLACES, .relayed = true}) == WIRE_OK);
    uint64_t last = raft_last(scenario_raft(s, 2));
    (void)caller_send(admin, 1,
                      &(struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REVOKE, .name = "client",
                                    .amount = ISSUED_S + 1});
    AWAIT(s, 20, raft_last(scenario_raft(s, 2)) > last);
    scenario_cut(s, 1, 2);
    AWAIT(s, 20, scenario_applied(s, 1) > last && raft_match(scenario_raft(s, 1), 2) > last);
    GIVEN(s, scenario_applied(s, 2) == last);
    uint64_t entries = raft_last(scenario_raft(s, 1));
    (void)caller_send(admin, 2, &(struct ask){WIRE_OP_PUT, .name = "k", .relayed = true});
    scenario_run(s, 20);
    MUST(s, raft_last(scenario_raft(s, 1)) == entries, "a revoked administrator has written");
}
