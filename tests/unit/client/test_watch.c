// Watches of the engine: all events arrive, in order and once, although the network loses packets
// and nodes fail, are cut off, or no longer have old events.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"
#include "wire.h"

#define SEEN_MAX 1024u

struct seen {
    int count;
    uint64_t revisions[SEEN_MAX];
    uint32_t numbers[SEEN_MAX];
    uint64_t last_ns;
    int ended;
    uint16_t status;
    uint64_t oldest;
    uint64_t close; // close this watch at the first event
    struct harness *harness;
};

static void on_happened(void *context, const struct wire_happened *happened) {
    struct seen *seen = context;
    assert_false(seen->ended);
    assert_true(seen->count < (int)SEEN_MAX);
    seen->revisions[seen->count] = happened->revision;
    seen->numbers[seen->count++] = happened->number;
    seen->last_ns = seen->harness->now_ns;
    if (seen->close) assert_true(engine_watch_close(seen->harness->engine, seen->close));
}

static void on_end(void *context, enum wire_status_code status, uint64_t oldest) {
    struct seen *seen = context;
    assert_false(seen->ended);
    seen->ended = 1;
    seen->status = status;
    seen->oldest = oldest;
}

static uint64_t watch(struct harness *h, const char *name, bool prefix, uint64_t from,
                      struct seen *seen) {
    *seen = (struct seen){.harness = h};
    struct engine_watch_options look = {
        .space = WIRE_SPACE_KEY,
        .prefix = prefix,
        .name = name,
        .name_length = (uint32_t)strlen(name),
        .from = from,
        .on_event = on_happened,
        .on_end = on_end,
        .context = seen,
    };
    uint64_t id = 0;
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), WIRE_OK);
    return id;
}

// Compares with the journal of the cluster.
static void assert_complete(const struct harness *h, const struct seen *seen, uint64_t from,
                            const char *prefix) {
    int count = 0;
    uint64_t offset = journal_seek(&h->fake.journal, (struct journal_place){.revision = from});
    for (const struct wire_happened *event;
         (event = journal_next(&h->fake.journal, &offset)) != NULL;) {
        if (event->space != WIRE_SPACE_KEY || event->name_length < strlen(prefix)) continue;
        if (memcmp(event + 1, prefix, strlen(prefix)) != 0) continue;
        assert_true(count < seen->count);
        assert_int_equal(seen->revisions[count], event->revision);
        assert_int_equal(seen->numbers[count], event->number);
        count++;
    }
    assert_int_equal(seen->count, count);
}

static void all_events_arrive_once_and_in_order(void **state) {
    for (uint64_t seed = 0; seed < 30; seed++) {
        struct harness *h = harness_open(seed);
        struct seen all, some;
        uint64_t from = fake_revision(&h->fake) + 1;
        watch(h, "", true, from, &all);
        watch(h, "a/", true, from, &some);
        h->loss = 20;
        h->duplication = 20;
        h->reorder = 30;
        for (uint32_t i = 0; i < 200; i++) {
            const char *name = i % 3 ? "a/1" : "b";
            if (i % 7 == 0) {
                fake_put_both(&h->fake, name, "a/2");
            } else {
                fake_put(&h->fake, name);
            }
            harness_run(h, harness_random(h) % (40 * MS));
            uint32_t node = (uint32_t)(harness_random(h) % FAKE_NODES);
            if (i % 40 == 0) h->cut[node] = !h->cut[node];
            if (i % 50 == 0) h->fake.leader = (uint32_t)(harness_random(h) % FAKE_NODES);
        }
        memset(h->cut, 0, sizeof h->cut);
        h->loss = 0; // each lost question costs a second
        harness_run(h, 10 * SECOND);
        assert_complete(h, &all, from, "");
        assert_complete(h, &some, from, "a/");
        harness_close(h);
    }
}

// The worst bug here: the watch misses the first change after the call, because it had not started.
static void a_watch_reports_the_next_change_of_its_own_client(void **state) {
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct harness *h = harness_open(seed);
        fake_put(&h->fake, "x"); // before the longest delay of a reply: not wanted
        harness_run(h, 25 * MS);
        h->loss = seed % 2 ? 15 : 0;
        h->reorder = 50;
        struct seen seen;
        watch(h, "x", false, 0, &seen);
        struct outcome put = {0};
        struct engine_call call = {.op = WIRE_OP_PUT, .name = "x", .name_length = 1};
        assert_int_equal(engine_start(h->engine, h->now_ns, &call, outcome_done, &put), WIRE_OK);
        assert_true(harness_until(h, &put.told, 10 * SECOND));
        assert_int_equal(put.result.status, WIRE_OK);
        harness_run(h, 5 * SECOND);
        assert_int_equal(seen.count, 1);
        assert_int_equal(seen.revisions[0], put.result.token);
        harness_close(h);
    }
}

// The worst bug here: a program reads a value and waits for a change that the watch has missed.
static void no_change_is_missed_between_a_read_and_the_watch(void **state) {
    uint32_t gaps = 0; // runs in which a change could have been missed
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct harness *h = harness_open(seed);
        h->reorder = 70;
        h->loss = seed % 2 ? 5 : 0;
        struct seen seen;
        watch(h, "x", false, 0, &seen);
        struct outcome reading = {0};
        struct engine_call call = {
            .op = WIRE_OP_HOLDERS, .mode = WIRE_SPACE_LOCK, .name = "x", .name_length = 1};
        assert_int_equal(engine_start(h->engine, h->now_ns, &call, outcome_done, &reading),
                         WIRE_OK);
        for (uint32_t i = 0; i < 100; i++) { // another client
            harness_run(h, MS / 2);
            fake_put(&h->fake, "x");
        }
        assert_true(harness_until(h, &reading.told, 10 * SECOND));
        assert_int_equal(reading.result.status, WIRE_OK);
        harness_run(h, 5 * SECOND);
        if (reading.result.index < fake_revision(&h->fake)) { // else it showed all there was
            gaps++;
            assert_true(seen.count > 0);
            assert_true(seen.revisions[0] <= reading.result.index + 1);
        }
        harness_close(h);
    }
    assert_true(gaps > 50);
}

// A program may say "I am watching now" directly after the call. The watch must report what others
// change from then on, even before it has sent a packet, and nothing that they changed before.
static void what_others_do_after_the_call_is_told(void **state) {
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct engine_options options = harness_options();
        if (seed % 2) options.cluster = 0; // the engine must learn it first
        struct harness *h = harness_open_with(seed, &options);
        h->fake.leader = (uint32_t)(seed % FAKE_NODES);
        h->loss = seed % 5 == 0 ? 30 : 0;
        harness_run(h, 300 * MS);
        fake_put(&h->fake, "x");
        harness_run(h, 15 * MS); // a reply's delay, and what clocks may drift until it arrives
        struct seen seen;
        watch(h, "x", false, 0, &seen);
        uint64_t from = fake_revision(&h->fake) + 1;
        h->now_ns += harness_random(h) % (3 * SECOND); // the program is busy with something else
        fake_tick(&h->fake, h->now_ns);
        fake_put(&h->fake, "x");
        harness_run(h, 10 * SECOND);
        assert_complete(h, &seen, from, "x");
        harness_close(h);
    }
}

// The refusal arrives before the fake cluster's reply.
static void refuse_first_question(struct harness *h, uint32_t node,
                                  const struct wire_request *request) {
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct wire_writer writer;
    if (request->op != WIRE_OP_WATCH) return;
    wire_begin(&writer, frame, sizeof frame, FAKE_CLUSTER, 0, (uint16_t)(node + 1));
    struct wire_reply *reply = wire_add(&writer, WIRE_REPLY, 0, sizeof *reply);
    reply->sequence = request->sequence;
    reply->op = WIRE_OP_WATCH;
    reply->status = WIRE_BUSY;
    harness_inject(h, h->fake.endpoints[node], frame, wire_finish(&writer));
    h->watch = NULL;
}

// Requests take much longer than replies, from the beginning or from some moment on.
static void no_delay_makes_a_watch_start_late(void **state) {
    static const uint64_t delays_ms[] = {1, 30, 100, 700};
    static struct seen seen;
    for (uint32_t i = 0; i < 4 * 6; i++) {
        struct harness *h = harness_open(i);
        for (uint32_t k = 0; k < 400; k++) { // old changes, which it must not report
            fake_put(&h->fake, k < 10 ? "k" : "other");
            harness_run(h, 10 * MS);
        }
        if (i / 4 == 0) h->uplink_ns = delays_ms[i % 4] * MS;
        uint64_t from = fake_revision(&h->fake) + 1;
        (void)watch(h, "k", false, 0, &seen);
        for (uint32_t k = 0; k < 30; k++) {
            if (k == i / 4) h->uplink_ns = delays_ms[i % 4] * MS;
            harness_run(h, MS);
            fake_put(&h->fake, "k");
        }
        harness_run(h, 30 * SECOND);
        assert_complete(h, &seen, from, "k");
        harness_close(h);
    }
}

static void a_busy_node_does_not_make_a_watch_start_later(void **state) {
    struct harness *h = harness_open(13);
    struct seen seen;
    harness_run(h, 300 * MS);
    h->watch = refuse_first_question;
    watch(h, "x", false, 0, &seen);
    h->now_ns += 100 * MS;
    fake_tick(&h->fake, h->now_ns);
    fake_put(&h->fake, "x");
    harness_run(h, 2 * SECOND);
    assert_null(h->watch);
    assert_int_equal(seen.count, 1);
    harness_close(h);
}

static void a_node_that_is_cut_off_hides_nothing(void **state) {
    for (uint32_t node = 0; node < FAKE_NODES; node++) {
        for (uint64_t seed = 0; seed < 10; seed++) {
            struct harness *h = harness_open(seed);
            struct seen seen;
            watch(h, "x", false, fake_revision(&h->fake) + 1, &seen);
            harness_run(h, harness_random(h) % (3 * SECOND));
            h->fake.frozen[node] = fake_revision(&h->fake); // it answers, and knows of nothing new
            uint64_t began_ns = h->now_ns;
            fake_put(&h->fake, "x");
            assert_true(harness_until(h, &seen.count, 1100 * MS));
            assert_true(seen.last_ns - began_ns <= 1100 * MS);
            harness_close(h);
        }
    }
}

static void a_dead_node_delays_events_by_one_question(void **state) {
    for (uint32_t node = 0; node < FAKE_NODES; node++) {
        struct harness *h = harness_open(node);
        struct seen seen;
        watch(h, "x", false, fake_revision(&h->fake) + 1, &seen);
        harness_run(h, 10 * SECOND);
        uint64_t leader = engine_leader(h->engine);
        h->cut[node] = true;
        fake_put(&h->fake, "x");
        assert_true(harness_until(h, &seen.count, 1300 * MS));
        if (node != h->fake.leader) assert_int_equal(engine_leader(h->engine), leader);
        harness_close(h);
    }
}

static void the_problem_ends_when_nodes_answer_again(void **state) {
    struct harness *h = harness_open(11);
    struct seen seen;
    watch(h, "x", false, fake_revision(&h->fake) + 1, &seen);
    harness_run(h, SECOND);
    h->deaf = true;
    harness_run(h, 3 * SECOND);
    assert_non_null(engine_problem(h->engine));
    h->deaf = false;
    harness_run(h, 3 * SECOND);
    assert_null(engine_problem(h->engine));
    harness_close(h);
}

static void an_idle_watch_sends_about_one_request_a_second(void **state) {
    struct harness *h = harness_open(7);
    struct seen seen;
    watch(h, "x", false, fake_revision(&h->fake) + 1, &seen);
    harness_run(h, 30 * SECOND);
    uint64_t sum = 0;
    for (uint32_t node = 0; node < FAKE_NODES; node++) {
        assert_in_range(h->fake.questions[node], 8, 12); // one after the other
        sum += h->fake.questions[node];
    }
    assert_in_range(sum, 28, 32);
    harness_close(h);
}

static void events_that_one_node_has_forgotten_come_from_another(void **state) {
    struct harness *h = harness_open(8);
    struct seen seen;
    uint64_t from = fake_revision(&h->fake) + 1;
    for (uint32_t i = 0; i < 10; i++) fake_put(&h->fake, "x");
    h->fake.oldest[0] = h->fake.oldest[1] = from + 5;
    watch(h, "x", false, from, &seen);
    harness_run(h, 5 * SECOND);
    assert_int_equal(seen.ended, 0);
    assert_complete(h, &seen, from, "x");
    harness_close(h);
}

static void former_members_delay_a_watch_only_briefly(void **state) {
    struct harness *h = harness_open(7);
    struct seen seen;
    uint64_t addresses[8] = {h->fake.endpoints[2]};
    for (uint32_t i = 1; i < 8; i++) addresses[i] = wire_endpoint_encode(0x0a090000u + i, 7100);
    (void)harness_must_grant(h);
    engine_set_addresses(h->engine, 2, addresses, 8);
    watch(h, "x", false, fake_revision(&h->fake) + 1, &seen);
    for (uint32_t i = 1; i <= 3; i++) { // each time in another phase of its round
        harness_run(h, 2500 * MS);
        fake_put(&h->fake, "x");
        harness_run(h, 3 * SECOND);
        assert_int_equal(seen.count, i);
    }
    harness_close(h);
}

static void a_watch_ends_when_all_nodes_have_forgotten_its_next_event(void **state) {
    enum { WORKS, DEAD, BEHIND }; // the third node
    for (int third = WORKS; third <= BEHIND; third++) {
        struct harness *h = harness_open(9);
        struct seen seen;
        uint64_t from = fake_revision(&h->fake) + 1;
        for (uint32_t i = 0; i < 10; i++) fake_put(&h->fake, "x");
        for (uint32_t i = 0; i < FAKE_NODES; i++) h->fake.oldest[i] = from + 5 + i;
        h->cut[2] = third == DEAD;
        if (third == BEHIND) h->fake.frozen[2] = from - 1, h->fake.oldest[2] = 0;
        uint64_t id = watch(h, "x", false, from, &seen);
        assert_true(harness_until(h, &seen.ended, 5 * SECOND));
        assert_int_equal(seen.status, WIRE_COMPACTED);
        assert_int_equal(seen.oldest, from + 5);
        assert_int_equal(seen.count, 0);
        assert_false(engine_watch_close(h->engine, id));
        watch(h, "x", false, seen.oldest, &seen); // continue from there
        harness_run(h, 5 * SECOND);
        assert_int_equal(seen.count, 5);
        harness_close(h);
    }
}

// The cluster was set up again, and its revisions start from the beginning. Or some nodes are
// behind.
static void a_place_that_does_not_exist_ends_the_watch(void **state) {
    for (uint32_t lags = 0; lags < 2; lags++) {
        struct harness *h = harness_open(13);
        struct seen seen;
        uint64_t revision = fake_revision(&h->fake);
        watch(h, "x", false, revision + 1, &seen);
        harness_run(h, 2 * SECOND);
        if (lags) { // only some nodes are behind
            for (uint32_t i = 1; i < FAKE_NODES; i++) h->fake.frozen[i] = revision - 1;
        } else {
            fake_open(&h->fake, 20);
        }
        harness_run(h, 5 * SECOND);
        assert_int_equal(seen.ended, !lags);
        if (!lags) assert_int_equal(seen.status, WIRE_COMPACTED);
        if (!lags) assert_int_equal(seen.oldest, fake_revision(&h->fake) + 1);
        harness_close(h);
    }
}

// A new cluster at the same addresses has another id, as docs/reference/settings.md requires.
static void a_cluster_with_another_id_ends_the_watch(void **state) {
    for (uint32_t given = 0; given < 2; given++) {
        struct engine_options options = harness_options();
        if (!given) options.cluster = 0;
        struct harness *h = harness_open_with(14, &options);
        struct seen seen;
        watch(h, "x", false, 0, &seen);
        harness_run(h, SECOND);
        h->fake.renamed = true;
        h->fake.cluster = 77;
        h->cut[1] = true;
        harness_run(h, 10 * SECOND);
        assert_int_equal(seen.ended, !given); // if the caller gave the id, the watch waits
        if (!given) assert_int_equal(seen.status, ENGINE_TIMEOUT);
        if (!given) assert_non_null(strstr(engine_problem(h->engine), "another cluster"));
        assert_int_equal(engine_cluster(h->engine), FAKE_CLUSTER);
        harness_close(h);
    }
}

// Neither a node that was silent for long nor one wrong address is a reason to end the watch.
static void one_foreign_node_ends_no_watch(void **state) {
    struct engine_options options = harness_options();
    options.cluster = 0;
    struct harness *h = harness_open_with(15, &options);
    struct seen seen;
    watch(h, "x", false, 0, &seen);
    harness_run(h, SECOND);
    for (uint32_t i = 0; i < FAKE_NODES; i++) h->cut[i] = true;
    harness_run(h, 20 * SECOND);
    h->fake.renamed = true;
    h->fake.cluster = 77;
    h->cut[1] = false;
    harness_run(h, 20 * SECOND);
    h->cut[1] = true;
    h->fake.cluster = FAKE_CLUSTER;
    h->cut[0] = h->cut[2] = false;
    harness_run(h, 5 * SECOND);
    fake_put(&h->fake, "x");
    harness_run(h, 5 * SECOND);
    assert_int_equal(seen.ended, 0);
    assert_int_equal(seen.count, 1);
    harness_close(h);
}

static void a_closed_watch_reports_nothing(void **state) {
    struct harness *h = harness_open(10);
    struct seen seen;
    uint64_t from = fake_revision(&h->fake) + 1;
    for (uint32_t i = 0; i < 10; i++) fake_put(&h->fake, "x");
    seen.close = 0;
    uint64_t id = watch(h, "x", false, from, &seen);
    seen.close = id;
    harness_run(h, 5 * SECOND);
    assert_int_equal(seen.count, 1); // the reply had ten
    assert_int_equal(seen.ended, 0);
    struct engine_options options = harness_options();
    struct seen more[8];
    struct engine_watch_options look = {.name = "x", .name_length = 1, .on_event = on_happened};
    for (uint32_t i = 0; i < options.watches; i++) watch(h, "x", false, 0, &more[i]);
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &look, &id), ENGINE_LIMIT);
    engine_close(h->engine);
    for (uint32_t i = 0; i < options.watches; i++) assert_int_equal(more[i].status, ENGINE_CLOSED);
    harness_close(h);
}

SUITE(client_watch) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_events_arrive_once_and_in_order),
        cmocka_unit_test(a_watch_reports_the_next_change_of_its_own_client),
        cmocka_unit_test(no_change_is_missed_between_a_read_and_the_watch),
        cmocka_unit_test(what_others_do_after_the_call_is_told),
        cmocka_unit_test(no_delay_makes_a_watch_start_late),
        cmocka_unit_test(a_busy_node_does_not_make_a_watch_start_later),
        cmocka_unit_test(a_node_that_is_cut_off_hides_nothing),
        cmocka_unit_test(a_dead_node_delays_events_by_one_question),
        cmocka_unit_test(the_problem_ends_when_nodes_answer_again),
        cmocka_unit_test(an_idle_watch_sends_about_one_request_a_second),
        cmocka_unit_test(events_that_one_node_has_forgotten_come_from_another),
        cmocka_unit_test(former_members_delay_a_watch_only_briefly),
        cmocka_unit_test(a_watch_ends_when_all_nodes_have_forgotten_its_next_event),
        cmocka_unit_test(a_place_that_does_not_exist_ends_the_watch),
        cmocka_unit_test(a_cluster_with_another_id_ends_the_watch),
        cmocka_unit_test(one_foreign_node_ends_no_watch),
        cmocka_unit_test(a_closed_watch_reports_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
