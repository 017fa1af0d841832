// The engine has shortcuts for a change that succeeds, and for a lock that is granted at once. The
// same run with and without them must send, report and count exactly the same.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "conclave_random.h"
#include "harness.h"
#include "suite.h"
#include "wire.h"

#define ACTORS 48u // more than the window of a session
#define NAMES  32u

struct actor { // starts one operation after the other, in the callback of the last
    char name[48];
    uint64_t token, hold, lease;
    bool is_busy;
};

static struct {
    struct harness *harness;
    struct actor actors[ACTORS];
    uint64_t leases[2];
    uint64_t random;
    uint64_t digest; // of all that has happened
    uint64_t grants;
    bool has_rivals; // actors want the same names, and take turns inside the engine
    bool is_over;
} run;

static uint64_t draw(uint64_t below) {
    return random_next(&run.random) % below;
}

static void note(const void *bytes, size_t length) {
    for (size_t i = 0; i < length; i++)
        run.digest = (run.digest ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3ull;
}

static void note_request(struct harness *h, uint32_t node, const struct wire_request *request) {
    note((uint64_t[]){h->now_ns, node}, 2 * sizeof(uint64_t));
    note(request, request->head.length);
}

static void act(struct actor *actor);

static void on_done(void *context, const struct engine_result *r) {
    struct actor *actor = context;
    const struct harness *h = run.harness;
    uint64_t held = harness_held(h, WIRE_SPACE_LOCK, actor->name);
    const uint64_t numbers[] = {h->now_ns,
                                (uint64_t)(actor - run.actors),
                                r->op,
                                r->status,
                                r->detail,
                                r->mode,
                                r->session,
                                r->sequence,
                                r->lease,
                                r->token,
                                r->amount,
                                r->index,
                                r->hold,
                                r->first_sent_ns,
                                r->round_trip_ns,
                                r->attempts,
                                held};
    note(numbers, sizeof numbers);
    note(r->name, r->name_length);
    note(r->value, r->value_length);
    bool granted = r->op == WIRE_OP_LOCK_ACQUIRE && r->status == WIRE_OK;
    run.grants += granted;
    actor->token = granted ? r->token : 0;
    actor->hold = granted ? r->hold : 0;
    actor->is_busy = false;
    if (!run.is_over && r->attempts > 0) act(actor);
}

static uint16_t start_acquire(struct actor *actor) {
    const struct harness *h = run.harness;
    static const struct engine_user user;
    bool wants_hold = draw(3) > 0, keeps = wants_hold && run.has_rivals && draw(2) == 0;
    actor->lease = run.leases[draw(2)];
    const struct engine_acquire_options options = {
        .mode = draw(2) == 0 ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE,
        .name = actor->name,
        .name_length = (uint32_t)strlen(actor->name),
        .lease = actor->lease,
        .wait_ms = draw(2) * 30,
        .user = wants_hold ? &user : NULL,
        .keep_ns = keeps ? 5 * MS : 0,
    };
    return engine_acquire(h->engine, h->now_ns, &options, on_done, actor);
}

static void act(struct actor *actor) {
    const struct harness *h = run.harness;
    uint16_t status;
    if (actor->hold != 0) {
        status = engine_hold_release(h->engine, h->now_ns, actor->hold, on_done, actor);
        actor->token = actor->hold = 0;
    } else if (actor->token != 0) {
        status = engine_lock_release(h->engine, h->now_ns, actor->name,
                                     (uint32_t)strlen(actor->name), actor->token, on_done, actor);
    } else {
        int number = (int)(run.has_rivals ? draw(NAMES) : (uint64_t)(actor - run.actors));
        (void)snprintf(actor->name, sizeof actor->name, "%0*d", number % 40 + 1, number);
        const struct engine_call add = {
            .op = WIRE_OP_ADD, .name = "n", .name_length = 1, .addend = 1};
        status = draw(8) == 0 ? engine_start(h->engine, h->now_ns, &add, on_done, actor)
                              : start_acquire(actor);
    }
    note(&status, sizeof status);
    actor->is_busy = status == WIRE_OK;
}

static bool refuse_all(struct fake_cluster *fake, uint32_t node, const struct wire_request *request,
                       struct wire_reply *reply) {
    reply->status = WIRE_BUSY;
    return true;
}

static void disturb(struct harness *h) {
    const struct actor *actor = &run.actors[draw(ACTORS)];
    uint64_t fault = draw(16);
    h->deaf = fault == 0;
    h->fake.before = fault == 1 ? refuse_all : NULL;
    if (fault == 2) h->fake.leader = (h->fake.leader + 1) % FAKE_NODES;
    if (fault == 3 || fault == 4) (void)engine_give_up_claim(h->engine, h->now_ns, actor);
    if (fault != 5 && fault != 6) return;
    // Grants may be on their way when a lease ends or is handed over.
    uint64_t old = run.leases[0];
    if (fault == 5)
        (void)engine_lease_close(h->engine, h->now_ns, old, NULL, NULL);
    else
        (void)engine_lease_forget(h->engine, h->now_ns, old);
    run.leases[0] = run.leases[1];
    run.leases[1] = harness_keep(h, 60000);
    if (fault == 6) fake_revoke(&h->fake, old);
}

static uint64_t digest_of_run(uint64_t seed, bool takes_no_shortcuts) {
    struct engine_options options = harness_options();
    options.operations = options.locks = 4 * ACTORS;
    options.more_sessions = 4;
    options.takes_no_shortcuts = takes_no_shortcuts;
    memset(&run, 0, sizeof run);
    struct harness *h = run.harness = harness_open_with(seed, &options);
    run.random = seed;
    run.has_rivals = seed % 2 == 0;
    for (uint32_t i = 0; i < 2; i++) run.leases[i] = harness_keep(h, 60000);
    h->loss = h->duplication = seed % 3 * 3;
    h->reorder = seed % 5 * 5;
    h->watch = note_request;
    for (uint32_t step = 0; step < 20; step++) {
        for (struct actor *actor = run.actors; actor < run.actors + ACTORS; actor++)
            if (!actor->is_busy) act(actor);
        disturb(h);
        harness_run(h, draw(10 * MS));
    }
    run.is_over = true;
    for (uint32_t i = 0; i < ENGINE_COUNTERS; i++)
        note(&(uint64_t){engine_counter(h->engine, (enum engine_counter)i)}, sizeof(uint64_t));
    harness_close(h);
    return run.digest;
}

static void shortcuts_change_nothing(void **state) {
    uint64_t grants = 0;
    for (uint64_t seed = 1; seed <= 24; seed++) {
        if (digest_of_run(seed, false) != digest_of_run(seed, true)) fail_msg("seed %d", (int)seed);
        grants += run.grants;
    }
    assert_true(grants > 1000);
}

SUITE(client_shortcuts) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(shortcuts_change_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
