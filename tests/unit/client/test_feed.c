// Watches of the engine whose answers have several frames, and mirrors.
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "harness.h"
#include "suite.h"

#define HALF_A_FRAME 600u

static struct seen {
    struct harness *h;
    uint64_t offset; // in the cluster's journal, after the last reported event
    int events, reports;
    struct engine_progress progress;
    int ended;
    uint16_t status;
} seen;

// Each event must be the next one of the journal.
static void on_event(void *context, const struct wire_happened *event) {
    const struct wire_happened *expected = journal_next(&seen.h->fake.journal, &seen.offset);
    assert_non_null(expected);
    assert_memory_equal(event, expected, sizeof *event + event->name_length + event->value_length);
    assert_true(event->revision > seen.progress.complete);
    seen.events++;
}

static void on_progress(void *context, const struct engine_progress *progress) {
    assert_true(progress->complete >= seen.progress.complete);
    assert_true(progress->changed <= progress->complete);
    seen.progress = *progress;
    seen.reports++;
}

static void on_end(void *context, enum wire_status_code status, uint64_t oldest) {
    seen.ended++;
    seen.status = status;
}

static struct harness *open_watch_in(struct harness *h, bool mirrors) {
    seen = (struct seen){.h = h, .offset = h->fake.journal.last};
    const struct engine_watch_options options = {.space = WIRE_SPACE_KEY,
                                                 .prefix = true,
                                                 .name = "k",
                                                 .name_length = 1,
                                                 .from = fake_revision(&h->fake) + 1,
                                                 .on_event = on_event,
                                                 .on_end = on_end,
                                                 .mirrors = mirrors,
                                                 .on_progress = on_progress};
    assert_int_equal(engine_watch_open(h->engine, h->now_ns, &options, &(uint64_t){0}), WIRE_OK);
    return h;
}

static struct harness *open_watch(uint64_t seed, bool mirrors) {
    struct harness *h = harness_open(seed);
    (void)harness_must_grant(h); // the engine measures the round trip
    return open_watch_in(h, mirrors);
}

static void put_many(struct harness *h, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) fake_put_bytes(&h->fake, "k", HALF_A_FRAME);
}

// Returns the time until the watch has had so many events.
static uint64_t await_events(struct harness *h, int count) {
    uint64_t began_ns = h->now_ns;
    while (seen.events < count && h->now_ns - began_ns < 60 * SECOND) harness_run(h, MS);
    assert_int_equal(seen.events, count);
    return h->now_ns - began_ns;
}

static uint64_t questions(const struct harness *h) {
    return engine_counter(h->engine, ENGINE_COUNT_WATCH_QUESTIONS);
}

static void frames_are_lost_repeated_and_reordered(void **state) {
    uint64_t gaps = 0, repeated = 0;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct harness *h = open_watch(seed, seed % 2);
        h->loss = 10;
        h->duplication = 15;
        h->reorder = 20;
        for (uint32_t burst = 0; burst < 10; burst++) {
            put_many(h, 29);
            fake_put_both(&h->fake, "k1", "k2");
            harness_run(h, harness_random(h) % (100 * MS));
            if (burst % 4 == 0) h->fake.leader = (uint32_t)(harness_random(h) % FAKE_NODES);
        }
        (void)await_events(h, 310);
        assert_int_equal(seen.progress.complete, fake_revision(&h->fake));
        gaps += engine_counter(h->engine, ENGINE_COUNT_FEED_GAPS);
        repeated += engine_counter(h->engine, ENGINE_COUNT_WATCH_REPEATED);
        harness_close(h);
    }
    assert_true(gaps > 20 && repeated > 20);
}

static void one_question_brings_many_frames(void **state) {
    struct harness *h = open_watch(1, false);
    put_many(h, 130);
    (void)await_events(h, 130);
    assert_in_range(questions(h), 3, 4); // the first one has no proof; the last one waits
    harness_run(h, 3 * SECOND);
    assert_int_equal(h->fake.frames_asked, 1);
    harness_close(h);
}

static void a_lost_frame_is_asked_for_soon(void **state) {
    enum { FRAMES = 10 };
    for (uint32_t lost = 3; lost <= FRAMES; lost++) {
        struct harness *h = open_watch(lost, false);
        put_many(h, 2 * FRAMES);
        h->fake.frames_to_loss = lost;
        assert_true(await_events(h, 2 * FRAMES) < (lost < FRAMES ? 10 : 40) * MS);
        assert_int_equal(engine_counter(h->engine, ENGINE_COUNT_FEED_GAPS), lost < FRAMES);
        assert_true(h->fake.frames_asked < 24);
        harness_close(h);
    }
}

static void a_lost_question_delays_a_busy_watch_briefly(void **state) {
    struct harness *h = open_watch(9, false);
    put_many(h, 20);
    (void)await_events(h, 20);
    h->fake.frames_to_loss = 1;
    put_many(h, 1);
    assert_true(await_events(h, 21) < 40 * MS);
    harness_close(h);
}

static void a_busy_watch_gets_used_to_a_slow_node(void **state) {
    struct harness *h = open_watch(10, false);
    put_many(h, 4);
    (void)await_events(h, 4);
    h->latency_ns = 35 * MS;
    for (int i = 1; i <= 10; i++) {
        put_many(h, 30);
        (void)await_events(h, 4 + 30 * i);
    }
    assert_in_range(engine_counter(h->engine, ENGINE_COUNT_TIMEOUTS), 1, 6);
    harness_close(h);
}

// As behind the queue of a busy link.
static void late_answers_give_later_questions_more_time(void **state) {
    struct harness *h = open_watch(11, false);
    uint64_t usual_ns = h->latency_ns;
    h->latency_ns = 800 * MS;
    put_many(h, 1);
    assert_true(await_events(h, 1) < 5 * SECOND);
    h->latency_ns = usual_ns;
    harness_run(h, 10 * SECOND);
    h->fake.frames_to_loss = 1;
    put_many(h, 1);
    assert_true(await_events(h, 2) < 1300 * MS); // the extra time has ended
    harness_close(h);
}

static void a_watch_that_falls_behind_the_history_ends(void **state) {
    for (uint32_t mirrors = 0; mirrors < 2; mirrors++) {
        struct harness *h = open_watch(2, mirrors);
        put_many(h, 300);
        assert_true(harness_until(h, &seen.events, SECOND));
        for (uint32_t i = 0; i < FAKE_NODES; i++) h->fake.oldest[i] = fake_revision(&h->fake);
        assert_true(harness_until(h, &seen.ended, SECOND));
        assert_int_equal(seen.status, WIRE_COMPACTED);
        harness_close(h);
    }
}

// ---------------------------------------------------------------- mirrors

static void a_mirror_hears_of_progress_without_events(void **state) {
    struct harness *h = open_watch(6, true);
    assert_true(harness_until(h, &seen.reports, 5 * MS));
    assert_int_equal(seen.progress.complete, fake_revision(&h->fake));
    harness_run(h, 250 * MS);
    fake_put(&h->fake, "other");
    harness_run(h, 5 * MS);
    assert_int_equal(seen.events, 0);
    assert_int_equal(seen.progress.complete, fake_revision(&h->fake));
    assert_int_equal(seen.progress.changed, fake_revision(&h->fake));
    harness_close(h);
}

static void a_mirror_follows_the_leader(void **state) {
    struct harness *h = open_watch(7, true);
    for (uint32_t leader = 0; leader < FAKE_NODES; leader++) {
        h->fake.leader = leader;
        harness_run(h, 500 * MS);
        memset(h->fake.questions, 0, sizeof h->fake.questions);
        uint64_t before = questions(h);
        harness_run(h, SECOND);
        assert_in_range(h->fake.questions[leader], 9, 11);
        assert_int_equal(h->fake.questions[leader], questions(h) - before);
    }
    harness_close(h);
}

static void a_mirror_gets_events_without_asking_for_each(void **state) {
    struct harness *h = open_watch(8, true);
    harness_run(h, 510 * MS);
    uint64_t before = questions(h);
    for (int i = 1; i <= 20; i++) {
        put_many(h, 1);
        (void)await_events(h, i);
    }
    assert_true(questions(h) - before <= 4);
    harness_close(h);
}

static void a_loss_or_a_dead_leader_delays_a_mirror_briefly(void **state) {
    for (uint64_t seed = 0; seed < 10; seed++) {
        struct harness *h = open_watch(seed, true);
        harness_run(h, SECOND + harness_random(h) % (100 * MS));
        h->fake.frames_to_loss = 1;
        put_many(h, 1);
        assert_true(await_events(h, 1) < 130 * MS);
        for (int i = 2; i <= 200; i++) { // a mirror that is in use notices it sooner
            put_many(h, 1);
            (void)await_events(h, i);
        }
        h->fake.frames_to_loss = 1;
        put_many(h, 1);
        assert_true(await_events(h, 201) < 40 * MS);
        harness_run(h, SECOND);
        h->cut[h->fake.leader] = true;
        h->fake.leader = (h->fake.leader + 1 + (uint32_t)seed % 2) % FAKE_NODES;
        put_many(h, 1);
        assert_true(await_events(h, 202) < 130 * MS);
        harness_close(h);
    }
}

// ---------------------------------------------------------------- the Byzantine mode

// The fourth node is silent. The first has one event in each frame, and the others have two.
static struct harness *open_byzantine_watch(uint64_t seed, bool mirrors, uint64_t latency_ns) {
    struct engine_options options = harness_options();
    options.voter_count = 4;
    for (uint16_t i = 0; i < 4; i++) options.voters[i] = i + 1;
    struct harness *h = harness_open_with(seed, &options);
    h->latency_ns = latency_ns;
    h->fake.byzantine = true;
    h->fake.spare[0] = HALF_A_FRAME;
    return open_watch_in(h, mirrors);
}

static void a_distant_byzantine_watch_keeps_up(void **state) {
    for (uint32_t mirrors = 0; mirrors < 2; mirrors++) {
        struct harness *h = open_byzantine_watch(1, mirrors, 5 * MS);
        harness_run(h, SECOND);
        for (int written = 1; written <= 2000; written++) {
            put_many(h, 1);
            harness_run(h, MS);
            assert_in_range(written - seen.events, 0, 60);
        }
        assert_true(await_events(h, 2000) < 30 * MS);
        assert_int_equal(seen.progress.complete, fake_revision(&h->fake));
        harness_run(h, 3 * SECOND);
        assert_int_equal(h->fake.frames_asked, 1);
        harness_close(h);
    }
}

// A gateway's reads wait for these reports.
static void a_busy_byzantine_mirror_hears_of_each_frame(void **state) {
    struct harness *h = open_byzantine_watch(1, true, MS / 10);
    put_many(h, 9);
    (void)await_events(h, 9);
    harness_run(h, MS);
    h->fake.frozen[1] = h->fake.frozen[2] = fake_revision(&h->fake);
    put_many(h, 8);
    h->fake.frozen[1] += 3; // no two nodes have the same newest entry
    h->fake.frozen[2] += 1;
    fake_answer_watchers(&h->fake);
    assert_true(await_events(h, 12) <= MS);
    assert_int_equal(seen.progress.complete, h->fake.frozen[1]);
    harness_close(h);
}

static void falsify_frame(uint32_t node, struct wire_reply *reply, uint8_t *value) {
    struct wire_feed *frame = (void *)value;
    if (node != 2) return;
    uint64_t choice = harness_random(seen.h) % 8, number = harness_random(seen.h);
    if (choice == 0) value[number % reply->value_length] ^= 1;
    if (choice == 1) reply->value_length = (uint16_t)(number % reply->value_length);
    if (choice == 2) reply->value_length = sizeof *frame;
    if (choice == 3) reply->revision += number % 5;
    if (choice == 4) frame->from_revision -= number % 5;
    if (choice == 5) frame->flags ^= (uint32_t)number % 32;
}

static void a_faulty_node_changes_no_event(void **state) {
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct harness *h = open_byzantine_watch(seed, seed % 2, MS);
        h->fake.alter_frame = falsify_frame;
        h->loss = seed % 4 < 2 ? 0 : 5;
        h->duplication = 15;
        h->reorder = 20;
        for (uint32_t burst = 0; burst < 10; burst++) {
            put_many(h, 29);
            fake_put_both(&h->fake, "k1", "k2");
            harness_run(h, harness_random(h) % (100 * MS));
        }
        (void)await_events(h, 310);
        assert_false(seen.progress.has_hidden);
        harness_close(h);
    }
}

static void claim_last_frame(uint32_t node, struct wire_reply *reply, uint8_t *value) {
    if (node != 2) return;
    ((struct wire_feed *)(void *)value)->flags |= WIRE_FEED_FIRST | WIRE_FEED_LAST;
    reply->value_length = sizeof(struct wire_feed);
}

static void a_faulty_node_ends_no_answer(void **state) {
    struct harness *h = open_byzantine_watch(1, false, MS);
    h->fake.alter_frame = claim_last_frame;
    put_many(h, 130);
    assert_true(await_events(h, 130) < 40 * MS);
    assert_in_range(questions(h), 6, 7); // one frame, then 32 each time, and the last one waits
    harness_close(h);
}

SUITE(client_feed) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_are_lost_repeated_and_reordered),
        cmocka_unit_test(one_question_brings_many_frames),
        cmocka_unit_test(a_lost_frame_is_asked_for_soon),
        cmocka_unit_test(a_lost_question_delays_a_busy_watch_briefly),
        cmocka_unit_test(a_busy_watch_gets_used_to_a_slow_node),
        cmocka_unit_test(late_answers_give_later_questions_more_time),
        cmocka_unit_test(a_watch_that_falls_behind_the_history_ends),
        cmocka_unit_test(a_mirror_hears_of_progress_without_events),
        cmocka_unit_test(a_mirror_follows_the_leader),
        cmocka_unit_test(a_mirror_gets_events_without_asking_for_each),
        cmocka_unit_test(a_loss_or_a_dead_leader_delays_a_mirror_briefly),
        cmocka_unit_test(a_distant_byzantine_watch_keeps_up),
        cmocka_unit_test(a_busy_byzantine_mirror_hears_of_each_frame),
        cmocka_unit_test(a_faulty_node_changes_no_event),
        cmocka_unit_test(a_faulty_node_ends_no_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
