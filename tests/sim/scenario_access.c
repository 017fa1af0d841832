// Scenarios of identities and roles that change while a client of a secure cluster uses them.
#include "scenarios.h"

#define KEEPS_VALID 1u // for a revocation: the clients' credentials were issued at this time
#define COVERS_ALL  2u

static struct ask revocation(uint64_t before_s) {
    return (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REVOKE, .name = "app",
                        .amount = before_s};
}

static void must_do(struct caller *c, struct ask ask) {
    GIVEN(c->scenario, caller_call(c, &ask)->status == WIRE_OK);
}

static void set_role(struct caller *admin, uint8_t permissions) {
    const struct wire_rule all = {permissions};
    must_do(admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_ROLE, .name = "r", .value = &all,
                                .value_length = sizeof all});
}

static void set_identity(struct caller *admin) {
    const uint8_t value[] = {[WIRE_QUOTA_BYTES_ALL + 1] = 1, 'r'};
    must_do(admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_IDENTITY, .name = "app",
                                .value = value, .value_length = sizeof value});
}

// Returns the client "app", which may read and write all keys.
static struct caller *begin(struct scenario *s, struct caller **admin) {
    scenario_seal(s);
    *admin = scenario_cluster(s, 3, LARGE_LOGS, 1);
    set_role(*admin, WIRE_MAY_READ | WIRE_MAY_WRITE);
    set_identity(*admin);
    sim_seal_name_clients(s->sim->seal, "app");
    return caller_join(s, 0);
}

static const struct ask put = {WIRE_OP_PUT, .name = "k", .value = "v", .value_length = 1};

// ---------------------------------------------------------------- watches

static struct ask begin_watch(struct caller *app, struct caller *admin) {
    struct ask watch = {WIRE_OP_WATCH, WIRE_SPACE_KEY, .name = "k",
                        .token = caller_call(admin, &put)->index + 1, .amount = 50};
    watch.sequence = caller_send(app, 2, &watch);
    scenario_run(app->scenario, 2);
    GIVEN(app->scenario, caller_answer(app, watch.sequence) == NULL);
    return watch;
}

// The client reacts as the library does: it asks again from where the node says, or after WIRE_BUSY from
// where it was.
static void must_report_event(struct caller *app, struct ask watch, const char *after) {
    struct scenario *s = app->scenario;
    AWAIT(s, 100, caller_answer(app, watch.sequence) != NULL);
    const struct answer *answer = caller_answer(app, watch.sequence);
    if (answer->status == WIRE_OK && answer->value_length == 0) watch.token = answer->token;
    if (answer->value_length == 0) answer = caller_call(app, &watch);
    MUST(s, answer->status == WIRE_OK && answer->value_length > 0,
         "a watch leaves out an event after %s", after);
}

void play_old_stamp_hides_events(struct scenario *s) {
    struct caller *admin, *app = begin(s, &admin);
    struct ask watch = begin_watch(app, admin);
    must_do(admin, revocation(KEEPS_VALID));
    must_do(admin, put);
    must_report_event(app, watch, "older credentials were revoked");

    watch = begin_watch(app, admin);
    must_do(admin, (struct ask){WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REMOVE_IDENTITY, .name = "app"});
    must_do(admin, put);
    scenario_run(s, 2);
    set_identity(admin);
    must_report_event(app, watch, "its identity was removed and set again");

    watch = begin_watch(app, admin);
    set_role(admin, WIRE_MAY_WRITE);
    must_do(admin, put);
    scenario_run(s, 2);
    set_role(admin, WIRE_MAY_READ);
    must_report_event(app, watch, "its role lacked the permission for a moment");

    watch = begin_watch(app, admin);
    must_do(admin, revocation(COVERS_ALL));
    must_do(admin, put);
    AWAIT(s, 100, caller_answer(app, watch.sequence) != NULL);
    MUST(s,
         caller_answer(app, watch.sequence)->value_length == 0 &&
             caller_call(app, &watch)->status == WIRE_DENIED,
         "a watch of revoked credentials goes on");
    scenario_settle(s);
}

// ---------------------------------------------------------------- commands and reads

// The request gets its stamp while the revocation is in the log, but not committed. Returns the status
// of its first answer that is not WIRE_BUSY.
static uint16_t overtake(struct caller *app, struct caller *admin, uint64_t before_s,
                         struct ask ask) {
    struct scenario *s = app->scenario;
    const struct ask revoke = revocation(before_s);
    s->paused[2] = s->paused[3] = true;
    (void)caller_send(admin, 1, &revoke);
    scenario_run(s, 2);
    // A read waits until its round is confirmed, which must come after the commit.
    scenario_cut(s, 1, 2);
    scenario_cut(s, 1, 3);
    ask.sequence = caller_send(app, 1, &ask);
    scenario_run(s, 2);
    s->paused[2] = s->paused[3] = false;
    scenario_run(s, 2);
    scenario_heal(s);
    AWAIT(s, 100, caller_answer(app, ask.sequence) != NULL);
    uint16_t status = caller_answer(app, ask.sequence)->status;
    GIVEN(s, status != WIRE_OK);
    return status == WIRE_BUSY ? caller_call(app, &ask)->status : status;
}

void play_old_stamp_is_denied(struct scenario *s) {
    struct caller *admin, *app = begin(s, &admin);
    MUST(s, overtake(app, admin, KEEPS_VALID, put) == WIRE_OK, "a valid client's write fails");
    MUST(s,
         overtake(app, admin, KEEPS_VALID,
                  (struct ask){WIRE_OP_GET, WIRE_SPACE_KEY, .name = "k"}) == WIRE_OK,
         "a valid client's read fails");
    MUST(s, overtake(app, admin, COVERS_ALL, put) == WIRE_DENIED, "a revoked client writes");
    scenario_settle(s);
}
