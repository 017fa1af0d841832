// Compares the answers to watches with a complete list of all events. Watchers of names and
// prefixes of all lengths ask again and again, always from the place in their last answer.
// Sometimes they ask twice, or ask another node that is behind. In the end, each watcher must have
// all its events in order, or the reply COMPACTED.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "suite.h"
#include "watch/watch_table.h"

#define NODES    2u
#define WATCHERS 60u
#define EVENTS   60000u
#define MANY     20000u // questions at the same time
#define ENDPOINT 7u
#define SECOND   1000000000ull

struct side { // the parts of a node that watchers need
    struct journal journal;
    struct watch_table table;
    void *ring, *memory;
    uint64_t applied;
    uint32_t events; // how much of the list it has applied
};

struct event {
    uint64_t revision;
    uint32_t number;
    uint8_t space;
    uint8_t length;
    uint8_t name[WIRE_NAME_MAX];
};

struct watcher {
    uint8_t mode;
    uint8_t length;
    uint8_t name[WIRE_NAME_MAX];
    struct journal_place place; // the next question asks from here
    uint64_t sequence;          // sequence of the open question
    uint32_t heard;             // it has got all its events before this place in the list
    uint32_t told, late;
};

static struct side sides[NODES];
static struct event *events;
static uint32_t event_count;
static struct watcher watchers[WATCHERS];
static uint64_t now_ns;
static uint64_t state_of_chance;

static uint32_t draw(uint32_t below) {
    state_of_chance = state_of_chance * 6364136223846793005ull + 1442695040888963407ull;
    return (uint32_t)((state_of_chance >> 33) % below);
}

static void open_side(struct side *side, uint32_t capacity, uint32_t bytes) {
    side->ring = calloc(1, bytes);
    side->memory = aligned_alloc(64, watch_table_bytes(capacity));
    memset(side->memory, 0, watch_table_bytes(capacity));
    uint8_t *at = side->memory;
    journal_create(&side->journal, side->ring, bytes);
    watch_table_create(&side->table, capacity, &side->journal, &at);
    assert_true(at == (uint8_t *)side->memory + watch_table_bytes(capacity));
    side->applied = 0;
    side->events = 0;
}

static int open_sides(uint32_t capacity, uint32_t bytes) {
    for (uint32_t i = 0; i < NODES; i++) open_side(&sides[i], capacity, bytes);
    events = calloc(EVENTS, sizeof *events);
    event_count = 0;
    now_ns = 5 * SECOND;
    state_of_chance = 3;
    memset(watchers, 0, sizeof watchers);
    return 0;
}
static int setup(void **state) {
    (void)state;
    return open_sides(2 * WATCHERS, JOURNAL_BYTES_MIN);
}
static int setup_many(void **state) {
    (void)state;
    return open_sides(MANY, JOURNAL_BYTES_MIN);
}
static int setup_large(void **state) {
    (void)state;
    return open_sides(MANY, 8u << 20); // large enough for all events
}
static int teardown(void **state) {
    (void)state;
    for (uint32_t i = 0; i < NODES; i++) {
        free(sides[i].ring);
        free(sides[i].memory);
    }
    free(events);
    return 0;
}

// ---------------------------------------------------------------- events

static void happen(uint64_t revision, uint8_t space, const void *name, uint32_t length) {
    assert_true(event_count < EVENTS);
    struct event *e = &events[event_count];
    bool same = event_count > 0 && e[-1].revision == revision;
    *e =
        (struct event){.revision = revision, .number = same ? e[-1].number + 1 : 0, .space = space};
    e->length = (uint8_t)length;
    memcpy(e->name, name, length);
    event_count++;
}

// Chooses one of a few names. Some of them are prefixes of others.
static uint8_t some_name(uint8_t name[WIRE_NAME_MAX]) {
    uint32_t length = draw(4) == 0 ? 1 + draw(WIRE_NAME_MAX) : 1 + draw(6);
    memset(name, 'a', length);
    if (draw(2) > 0) name[length - 1] = 'b';
    return (uint8_t)length;
}

static void apply_to(struct side *side, uint64_t revision) {
    for (; side->events < event_count && events[side->events].revision <= revision;
         side->events++) {
        const struct event *e = &events[side->events];
        struct wire_happened *out = journal_add(&side->journal, e->revision, e->length, 0);
        out->what = WIRE_WHAT_PUT;
        out->space = e->space;
        memcpy(out + 1, e->name, e->length);
    }
    if (revision > side->applied) side->applied = revision;
}

// ---------------------------------------------------------------- watchers

static bool ask(struct side *side, uint64_t endpoint, const struct watcher *w, uint64_t wait_ns) {
    struct {
        struct wire_request request;
        uint8_t name[WIRE_NAME_MAX + 1];
    } out = {.request = {.op = WIRE_OP_WATCH,
                         .sequence = w->sequence,
                         .mode = w->mode,
                         .name_length = w->length,
                         .token = w->place.revision,
                         .lease = w->place.number}};
    memcpy(out.name, w->name, w->length);
    return watch_table_ask(&side->table, endpoint, &out.request, side->applied, now_ns + wait_ns);
}

static bool concerns(const struct watcher *w, const struct event *e) {
    bool prefix = (w->mode & WIRE_WATCH_PREFIX) != 0;
    return e->space == (w->mode & 0x7f) &&
           (prefix ? e->length >= w->length : e->length == w->length) &&
           memcmp(e->name, w->name, w->length) == 0;
}

static bool before(const struct event *e, struct journal_place place) {
    return journal_before((struct journal_place){e->revision, e->number}, place);
}

// The answer must contain exactly the watcher's events between its last place and the answer's
// place.
static void hear(struct watcher *w, const struct watch_answer *answer) {
    assert_false(journal_before(answer->next, w->place));
    uint32_t at = 0;
    if (answer->status == WIRE_COMPACTED) {
        assert_int_equal(answer->bytes, 0);
        while (w->heard < event_count && before(&events[w->heard], answer->next)) w->heard++;
        w->late++;
    }
    for (; w->heard < event_count && before(&events[w->heard], answer->next); w->heard++) {
        const struct event *e = &events[w->heard];
        if (!concerns(w, e)) continue;
        const struct wire_happened *told = (const void *)(answer->value + at);
        assert_true(at < answer->bytes);
        assert_int_equal(told->revision, e->revision);
        assert_int_equal(told->number, e->number);
        assert_int_equal(told->name_length, e->length);
        assert_memory_equal(told + 1, e->name, e->length);
        at += journal_event_bytes(e->length, 0);
        w->told++;
    }
    assert_int_equal(at, answer->bytes);
    w->place = answer->next;
}

// One round of a node. Its answers go to the watchers, unless the network loses them.
static void round_of(struct side *side, uint32_t lost_of_10) {
    struct watch_answer answer;
    uint32_t budget = WATCH_BUDGET;
    watch_table_look(&side->table, side->applied, now_ns);
    while (watch_table_answer(&side->table, side->applied, &budget, &answer)) {
        struct watcher *w = &watchers[answer.endpoint - ENDPOINT];
        if (draw(10) < lost_of_10 || answer.sequence != w->sequence) continue;
        hear(w, &answer);
        w->sequence++;
        uint64_t wait_ns = draw(50) * 1000000ull; // compilers evaluate arguments in any order
        assert_true(ask(&sides[draw(NODES)], answer.endpoint, w, wait_ns));
    }
}

static void begin_watching(void) {
    for (uint32_t i = 0; i < WATCHERS; i++) {
        struct watcher *w = &watchers[i];
        w->length = some_name(w->name);
        if (draw(2) > 0) w->mode = WIRE_WATCH_PREFIX;
        if (w->mode != 0 && draw(8) == 0) w->length = 0;
        w->mode |= (uint8_t)draw(2);
        w->place = (struct journal_place){.revision = 1};
        w->sequence = 1;
        assert_true(ask(&sides[0], ENDPOINT + i, w, SECOND));
    }
}

static void run(uint32_t burst_of_1000, bool may_be_late) {
    uint64_t revision = 0;
    begin_watching();
    while (event_count + 3000 < EVENTS) {
        uint32_t count = draw(1000) < burst_of_1000 ? 2900 : draw(3);
        revision++;
        for (uint32_t i = 0; i < count; i++) {
            uint8_t name[WIRE_NAME_MAX], length = some_name(name);
            happen(revision, (uint8_t)draw(2), name, length);
        }
        apply_to(&sides[0], revision);
        if (draw(8) == 0) apply_to(&sides[1], revision - draw(3)); // this node is behind
        for (uint32_t i = 0; i < NODES; i++) round_of(&sides[i], 1);
        now_ns += 300000;
        if (draw(4) > 0) continue; // watchers without an answer ask again, perhaps another node
        uint32_t i = draw(WATCHERS);
        assert_true(ask(&sides[draw(NODES)], ENDPOINT + i, &watchers[i], SECOND / 10));
    }
    apply_to(&sides[1], revision);
    for (uint32_t i = 0; i < WATCHERS; i++) // the network may have lost all answers
        assert_true(ask(&sides[0], ENDPOINT + i, &watchers[i], 0));
    for (uint32_t i = 0; i < 2000; i++, now_ns += 300000)
        for (uint32_t n = 0; n < NODES; n++) round_of(&sides[n], 0);
    uint32_t told = 0, late = 0;
    for (uint32_t i = 0; i < WATCHERS; i++) {
        assert_true(watchers[i].place.revision == revision + 1);
        assert_int_equal(watchers[i].heard, event_count);
        told += watchers[i].told;
        late += watchers[i].late;
    }
    assert_true(told > 10000);
    assert_true((late > 0) == may_be_late);
}

static void test_nothing_is_lost_and_nothing_told_twice(void **state) {
    (void)state;
    run(0, false);
}

// Entries with more events than the history can hold.
static void test_who_is_overtaken_is_told(void **state) {
    (void)state;
    run(5, true);
}

// ---------------------------------------------------------------- single cases

static struct watcher on(const char *name, uint8_t mode, uint64_t revision) {
    struct watcher w = {.mode = mode, .length = (uint8_t)strlen(name), .place = {revision, 0}};
    memcpy(w.name, name, w.length);
    w.sequence = 1;
    return w;
}

static bool answered(struct side *side, struct watch_answer *answer) {
    uint32_t budget = WATCH_BUDGET;
    watch_table_look(&side->table, side->applied, now_ns);
    return watch_table_answer(&side->table, side->applied, &budget, answer);
}

static void test_a_revision_to_come_is_waited_for(void **state) {
    (void)state;
    struct watch_answer answer;
    struct watcher w = on("a", 0, 12);
    for (uint64_t revision = 1; revision <= 20; revision++) happen(revision, 0, "a", 1);
    apply_to(&sides[0], 5);
    assert_true(ask(&sides[0], ENDPOINT, &w, SECOND));
    assert_false(answered(&sides[0], &answer));
    apply_to(&sides[0], 11);
    assert_false(answered(&sides[0], &answer));
    assert_true(watch_table_wake_ns(&sides[0].table, 11) > now_ns);
    apply_to(&sides[0], 13);
    assert_true(answered(&sides[0], &answer));
    assert_int_equal(((const struct wire_happened *)answer.value)->revision, 12);
    assert_int_equal(answer.next.revision, 14);
}

static void test_a_wait_that_is_over_never_goes_back(void **state) {
    (void)state;
    struct watch_answer answer;
    struct watcher w = on("a", 0, 12);
    apply_to(&sides[0], 5);
    assert_true(ask(&sides[0], ENDPOINT, &w, SECOND));
    w = on("b", WIRE_WATCH_PREFIX, 6);
    assert_true(ask(&sides[0], ENDPOINT + 1, &w, SECOND));
    assert_false(answered(&sides[0], &answer));
    apply_to(&sides[0], 7);
    assert_false(answered(&sides[0], &answer));
    now_ns += SECOND;
    for (uint32_t i = 0; i < 2; i++) {
        assert_true(answered(&sides[0], &answer));
        assert_int_equal(answer.status, WIRE_OK);
        assert_int_equal(answer.bytes, 0);
        assert_int_equal(answer.next.revision, answer.endpoint == ENDPOINT ? 12 : 8);
    }
    assert_int_equal(sides[0].table.count, 0);
}

static void test_revision_0_asks_where_to_begin(void **state) {
    (void)state;
    struct watch_answer answer;
    struct watcher w = on("a", 0, 0);
    happen(4, 0, "a", 1);
    apply_to(&sides[0], 9);
    assert_true(ask(&sides[0], ENDPOINT, &w, SECOND));
    assert_true(answered(&sides[0], &answer));
    assert_int_equal(answer.bytes, 0);
    assert_int_equal(answer.next.revision, 10);
}

static void test_a_repeated_question_takes_its_own_place(void **state) {
    (void)state;
    struct watcher w = on("a", 0, 1);
    for (uint32_t i = 0; i < 2 * WATCHERS; i++, w.sequence++)
        assert_true(ask(&sides[0], ENDPOINT, &w, SECOND));
    assert_false(ask(&sides[0], ENDPOINT, &w, SECOND));
    w.sequence = 3;
    assert_true(ask(&sides[0], ENDPOINT, &w, SECOND));
    assert_false(ask(&sides[0], ENDPOINT + 1, &w, SECOND));
    assert_int_equal(sides[0].table.count, 2 * WATCHERS);
}

// 20,000 watchers, also of prefixes of all lengths, and an entry with 50,000 events. Each round
// does a limited amount of work, and in the end all watchers have an answer.
static void test_a_round_does_its_share(void **state) {
    (void)state;
    struct side *side = &sides[0];
    struct watch_answer answer;
    struct watcher w = {.place = {1, 0}, .sequence = 1};
    memset(w.name, 'a', sizeof w.name);
    for (uint32_t i = 0; i < MANY; i++) {
        w.mode = i % 2 ? 0 : WIRE_WATCH_PREFIX;
        w.length = (uint8_t)(1 + i % WIRE_NAME_MAX);
        assert_true(ask(side, ENDPOINT + i, &w, SECOND));
    }
    uint32_t rounds = 0, answers = 0;
    while (watch_table_wake_ns(&side->table, 0) == 0) assert_false(answered(side, &answer));
    for (uint32_t i = 0; i < 50000; i++) happen(1, 0, w.name, 1 + i % WIRE_NAME_MAX);
    apply_to(side, 1);
    for (; side->table.count > 0; rounds++) {
        uint32_t budget = WATCH_BUDGET;
        assert_true(watch_table_look(&side->table, 1, now_ns) <= WATCH_BUDGET);
        while (watch_table_answer(&side->table, 1, &budget, &answer)) answers++;
        assert_true(rounds < 100000);
    }
    assert_int_equal(answers, MANY);
    assert_true(rounds > 100);
}

static void many_wait_for(struct side *side, const char *name) {
    struct watch_answer answer;
    struct watcher w = on(name, 0, side->applied + 1);
    for (uint32_t i = 0; i < MANY; i++) assert_true(ask(side, ENDPOINT + i, &w, SECOND));
    while (watch_table_wake_ns(&side->table, side->applied) == 0)
        assert_false(answered(side, &answer));
    assert_int_equal(side->table.waiting, MANY);
}

// One event for 20,000 watchers. It takes many rounds to answer all of them. Watchers that already
// have the event and ask again meanwhile, with a short wait, must not get it twice.
static void test_all_hear_of_one_event_once(void **state) {
    (void)state;
    static uint8_t heard[MANY];
    struct side *side = &sides[0];
    struct watch_answer answer;
    struct watcher w = on("a", 0, 2);
    memset(heard, 0, sizeof heard);
    many_wait_for(side, "a");
    happen(1, 0, "a", 1);
    happen(1, 0, "b", 1);
    apply_to(side, 1);
    w.sequence = 2;
    for (uint32_t told = 0, rounds = 0; told < MANY; rounds++) {
        uint32_t budget = 64 * WATCH_BUDGET; // answering is faster than finding the questions
        assert_true(rounds < 5000);
        watch_table_look(&side->table, 1, now_ns);
        while (watch_table_answer(&side->table, 1, &budget, &answer)) {
            uint32_t who = (uint32_t)answer.endpoint - ENDPOINT;
            assert_int_equal(answer.next.revision, 2);
            assert_int_equal(answer.bytes, answer.sequence == 1 ? 48 : 0);
            if (answer.sequence > 1) continue;
            assert_int_equal(heard[who]++, 0);
            told++;
            assert_true(ask(side, answer.endpoint, &w, 5000));
        }
        now_ns += 10000;
    }
}

// An entry has so many events that the history loses the first of them at once. The watchers must
// hear that soon, and not only at the end of their wait. The same applies if another history
// replaces this one, and goes further back, but not far enough.
static void test_who_waits_is_told_of_a_loss(void **state) {
    (void)state;
    for (uint32_t replaced = 0; replaced < 2; replaced++) {
        struct side *side = &sides[replaced];
        struct watch_answer answer;
        many_wait_for(side, "a");
        for (uint32_t i = 0; i < 3000; i++) happen(1 + replaced, 0, i == 0 ? "a" : "b", 1);
        apply_to(side, 1 + replaced);
        watch_table_look(&side->table, side->applied, now_ns);
        if (replaced) journal_clear(&side->journal, (struct journal_place){side->applied, 1});
        for (uint32_t told = 0, rounds = 0; told < MANY; rounds++) {
            uint32_t budget = WATCH_BUDGET;
            assert_true(rounds < 5000);
            watch_table_look(&side->table, side->applied, now_ns);
            for (; watch_table_answer(&side->table, side->applied, &budget, &answer); told++)
                assert_int_equal(answer.status, WIRE_COMPACTED);
        }
    }
}

// One entry with twice as many events as the history holds, after `first` if that is not NULL.
static void flood(struct side *side, const char *first) {
    uint64_t revision = side->applied + 1;
    if (first != NULL) happen(revision, 0, first, (uint32_t)strlen(first));
    for (uint32_t i = 0; i < 3000; i++) happen(revision, 0, "other", 5);
    apply_to(side, revision);
}

// Of a question that does not wait. The watcher stays where it is, as if the answer were lost.
static enum wire_status_code status_for(struct side *side, const struct watcher *w) {
    struct watch_answer answer;
    assert_true(ask(side, ENDPOINT, w, 0));
    assert_true(answered(side, &answer));
    assert_true(answer.bytes == 0 && answer.next.revision == side->applied + 1);
    return answer.status;
}

static void test_other_names_end_no_question_that_waits(void **state) {
    struct side *side = &sides[0];
    struct watch_answer answer;
    struct watcher all[] = {on("a", 0, 1), on("a", WIRE_WATCH_PREFIX, 1), on("o", 0, 1),
                            on("", WIRE_WATCH_PREFIX | 1, 1)};
    for (uint32_t i = 0; i < 4; i++) assert_true(ask(side, ENDPOINT + i, &all[i], SECOND));
    assert_false(answered(side, &answer));
    flood(side, NULL);
    assert_false(answered(side, &answer));
    happen(2, 0, "a", 1);
    happen(2, 0, "o", 1);
    happen(2, 1, "x", 1);
    apply_to(side, 2);
    for (uint32_t i = 0; i < 4; i++) {
        assert_true(answered(side, &answer));
        struct watcher *w = &all[answer.endpoint - ENDPOINT];
        hear(w, &answer);
        assert_true(w->told == 1 && w->late == 0);
    }
}

// The watcher may be asking another node, or its datagram is lost.
static void test_other_names_end_no_watch_between_its_questions(void **state) {
    struct side *side = &sides[0];
    struct watcher whole = on("a", 0, 1), prefix = on("a", WIRE_WATCH_PREFIX, 1);
    for (uint32_t i = 0; i < 3; i++, now_ns += WATCH_SUBJECT_NS - 1) {
        if (i > 0) flood(side, NULL);
        assert_int_equal(status_for(side, &whole), WIRE_OK);
        assert_int_equal(status_for(side, &prefix), WIRE_OK);
    }
    flood(side, "ab");
    assert_int_equal(status_for(side, &whole), WIRE_OK);
    assert_int_equal(status_for(side, &prefix), WIRE_COMPACTED);
    prefix.place = (struct journal_place){side->applied, 1}; // another node has told it of "ab"
    assert_int_equal(status_for(side, &prefix), WIRE_OK);
}

static void test_a_node_skips_only_what_it_has_compared(void **state) {
    struct side *side = &sides[0];
    struct watcher known = on("a", 0, 1), unknown = on("b", 0, 1);
    assert_int_equal(status_for(side, &known), WIRE_OK);
    flood(side, "b");
    assert_int_equal(status_for(side, &unknown), WIRE_COMPACTED);
    journal_clear(&side->journal, (struct journal_place){.revision = ++side->applied + 1});
    flood(side, NULL);
    assert_int_equal(status_for(side, &known), WIRE_COMPACTED);
}

static void test_subjects_end_with_their_time_or_their_room(void **state) {
    struct side *side = &sides[0];
    struct watch_answer answer;
    struct watcher waits = on("w", 0, 1), first = on("a", 0, 1), w = on("name", 0, 1);
    assert_true(ask(side, ENDPOINT + 1, &waits, SECOND));
    assert_int_equal(status_for(side, &first), WIRE_OK);
    for (uint32_t i = 0; i < 3 * side->table.capacity; i++) {
        memcpy(w.name, &i, sizeof i);
        assert_int_equal(status_for(side, &w), WIRE_OK);
    }
    flood(side, NULL);
    assert_int_equal(status_for(side, &w), WIRE_OK);
    assert_int_equal(status_for(side, &first), WIRE_COMPACTED);
    now_ns += SECOND + WATCH_SUBJECT_NS;
    assert_true(answered(side, &answer) && answer.status == WIRE_OK);
    flood(side, NULL);
    assert_false(answered(side, &answer));
    assert_true(watch_table_is_empty(&side->table));
}

// A question that does not wait still gets the events that are already there.
static void test_the_past_is_looked_through_to_its_end(void **state) {
    (void)state;
    struct watch_answer answer;
    struct watcher w = on("a", 0, 1);
    for (uint64_t revision = 1; revision <= 600; revision++)
        happen(revision, 0, revision == 600 ? "a" : "ab", revision == 600 ? 1 : 2);
    apply_to(&sides[0], 600);
    assert_true(ask(&sides[0], ENDPOINT, &w, 0));
    while (!answered(&sides[0], &answer)) assert_int_equal(sides[0].table.count, 1);
    assert_int_equal(((const struct wire_happened *)answer.value)->revision, 600);
}

// Each of `count` watchers asks for the few events of its name among `total`. Returns the rounds
// until all have them.
static uint32_t rounds_to_catch_up(uint32_t count, uint32_t total) {
    struct side *side = &sides[0];
    uint64_t from = side->applied + 1;
    for (uint32_t i = 0; i < total; i++) happen(from + i, 0, &(uint32_t){i % (total / 3)}, 4);
    apply_to(side, from + total - 1);
    uint32_t rounds = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct watcher w = {.length = 4, .place = {from, 0}, .heard = event_count - total};
        memcpy(w.name, &(uint32_t){i * (total / 3) / count}, 4);
        for (struct watch_answer answer; w.heard < event_count; hear(&w, &answer)) {
            assert_true(ask(side, ENDPOINT, &w, 0));
            for (rounds++; !answered(side, &answer);) rounds++;
        }
        assert_int_equal(w.told, 3);
    }
    return rounds;
}

// The first watcher reads all events, which takes 15 rounds or more. The others need one round.
static void test_late_watchers_skip_other_names(void **state) {
    assert_in_range(rounds_to_catch_up(200, 30000), 200, 250);
}

// The index has 512 links, and the history about 1,300 events.
static void test_events_before_the_index_are_not_skipped(void **state) {
    for (uint32_t total = 300; total <= 1200; total += 3 * 53) {
        (void)rounds_to_catch_up(100, total);
        if (total % 2) journal_clear(&sides[0].journal, sides[0].journal.next);
    }
}

SUITE(watch_table) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_nothing_is_lost_and_nothing_told_twice, setup_large,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_who_is_overtaken_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_revision_to_come_is_waited_for, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wait_that_is_over_never_goes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_revision_0_asks_where_to_begin, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_repeated_question_takes_its_own_place, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_round_does_its_share, setup_large, teardown),
        cmocka_unit_test_setup_teardown(test_all_hear_of_one_event_once, setup_many, teardown),
        cmocka_unit_test_setup_teardown(test_who_waits_is_told_of_a_loss, setup_many, teardown),
        cmocka_unit_test_setup_teardown(test_other_names_end_no_question_that_waits, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_other_names_end_no_watch_between_its_questions, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_node_skips_only_what_it_has_compared, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_subjects_end_with_their_time_or_their_room, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_past_is_looked_through_to_its_end, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_late_watchers_skip_other_names, setup_large, teardown),
        cmocka_unit_test_setup_teardown(test_events_before_the_index_are_not_skipped, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
