// A new cluster from one node's disk (dataplane/recovery/recovery.h): what it begins with, and what
// is left when power goes meanwhile.
#include <stdio.h>

#include "machine/state/state.h"
#include "one_fixture.h"
#include "recovery.h"
#include "recovery_state.h"
#include "registry_format.h"
#include "suite.h"

#define CLUSTER_UID 0xb117u
#define KEYS        20u

// ---------------------------------------------------------------- a disk that does things at once

static struct disk_ops prompt;
static int32_t (*write_now)(struct disk *, uint32_t, uint64_t, const void *, uint32_t);
static struct disk_completion done[DISK_QUEUE];
static uint32_t done_count;

static bool submit_write(struct disk *disk, uint32_t file, uint64_t offset, const void *buffer,
                         uint32_t bytes, uint64_t cookie) {
    int32_t result = write_now(disk, file, offset, buffer, bytes);
    if (result >= 0) result = (int32_t)bytes;
    done[done_count++] = (struct disk_completion){.cookie = cookie, .result = result};
    return true;
}

static uint32_t poll_done(struct disk *disk, struct disk_completion *completions, uint32_t max) {
    (void)disk, (void)max;
    uint32_t count = done_count;
    memcpy(completions, done, count * sizeof *completions);
    done_count = 0;
    return count;
}

// Returns the operations that the disk had before.
static const struct disk_ops *make_prompt(struct disk *disk) {
    const struct disk_ops *was = disk->ops;
    prompt = *was;
    write_now = was->write;
    prompt.submit_write = submit_write;
    prompt.poll = poll_done;
    disk->ops = &prompt;
    return was;
}

static enum recovery_result build(struct disk *const *disks, uint32_t groups,
                                  char error[RECOVERY_ERROR]) {
    static const uint16_t nodes[] = {1, 2, 3};
    const struct disk_ops *was = make_prompt(disks[0]);
    for (uint32_t i = 1; i < groups; i++) disks[i]->ops = &prompt;
    enum recovery_result result =
        recovery_run_on(disks, groups, CLUSTER_UID, &(struct recovery_plan){nodes, 3}, error);
    for (uint32_t i = 0; i < groups; i++) disks[i]->ops = was;
    return result;
}

static void rebuild(struct disk *disk) {
    char error[RECOVERY_ERROR] = "";
    if (build(&disk, 1, error) != RECOVERY_DONE) fail_msg("%s", error);
}

// ---------------------------------------------------------------- with a node

static const struct wire_hello blank = {.state = WIRE_DISK_BLANK};

static bool is_seed_node(void) {
    const struct wire_hello *hello = one_newest(2, WIRE_HELLO);
    assert_non_null(hello);
    return hello->head.flags & WIRE_HELLO_SEED_NODE;
}

static uint64_t put_key(uint64_t session, uint64_t sequence, const char *name) {
    struct wire_request put = {.op = WIRE_OP_PUT, .session = session, .sequence = sequence};
    uint64_t revision = do_request(&put, name);
    assert_int_equal(answer()->status, WIRE_OK);
    return revision;
}

static void all_is_there_and_numbers_go_on_higher(void **state) {
    (void)state;
    one_others_are(&blank, true);
    one_lead(&term);
    one_run(5);
    one_ack_all(term);
    one_run(5);
    uint64_t session = open_session(77), last = 0;
    for (uint64_t i = 0; i < KEYS; i++) {
        char name[8];
        snprintf(name, sizeof name, "key%u", (unsigned)i);
        last = put_key(session, i + 1, name);
    }
    uint32_t keys = machine_sizes(node_machine(one_node())).keys;
    assert_int_equal(keys, KEYS);
    uint64_t index = raft_last(raft());
    one_restart_after(rebuild);
    assert_int_equal(machine_sizes(node_machine(one_node())).keys, keys);
    assert_true(machine_cluster_uid(node_machine(one_node())) == CLUSTER_UID);
    assert_true(raft_last(raft()) == index);
    assert_true(raft_term(raft()) > term);
    one_wait(5);
    assert_true(is_seed_node());
    one_restart(); // it does not forget that before the others have its state
    one_wait(5);
    assert_true(is_seed_node());
    one_lead(&term);
    one_run(5);
    one_ack_all(term);
    one_run(5);
    assert_true(put_key(session, KEYS + 1, "new") >
                last + FIRST_NUMBER_LEAP_MIN); // the session goes on
    one_run(50);
    one_restart();
    one_wait(5);
    assert_false(is_seed_node());
}

// ---------------------------------------------------------------- without one

struct look {
    struct store_recovered found;
    char error[STORE_ERROR_BYTES];
    int result;
};

static uint32_t protocol_mark; // in the group of new disks

static struct store_options options_of(struct disk *disk, uint32_t group) {
    return (struct store_options){.disk = disk,
                                  .cluster = 7,
                                  .group = wire_group_encode(group, 2) | protocol_mark,
                                  .node = 1,
                                  .node_count = 3,
                                  .nodes = {1, 2, 3},
                                  .segment_bytes = 1u << 20,
                                  .segment_count = 3};
}

static void finish(struct store *store, struct disk *disk, struct store_request *request) {
    struct store_request *back;
    assert_true(store_submit(store, request));
    while (store_poll(store, &back, 1) == 0) disk_memory_land_all(disk);
    assert_int_equal(back->status, 0);
}

static void add_sessions(struct store_request *append, uint64_t first, uint64_t last,
                         uint64_t led) {
    for (uint64_t i = first; i <= last; i++) {
        struct wire_request open = {.head = {.type = WIRE_REQUEST, .length = sizeof open},
                                    .op = WIRE_OP_SESSION_OPEN,
                                    .sequence = 1,
                                    .token = led * 100 + i};
        struct raft_entry entry = {
            .term = led, .data = &open, .length = sizeof open, .type = RAFT_ENTRY_COMMAND};
        assert_true(store_batch_add(append, i, &entry));
    }
    append->append.last_index = last;
}

// Of a node that voted in term 3, with the first no-op and some sessions in its log, two of which
// took the place of others.
static struct disk *make_disk(uint32_t group) {
    struct disk *disk = disk_memory_create();
    struct store_options options = options_of(disk, group);
    struct machine_limits limits = one_limits();
    struct store_recovered found;
    struct store *store;
    char error[STORE_ERROR_BYTES] = "";
    void *memory = aligned_alloc(4096, (store_bytes(&options) + 4095) & ~4095ull);
    assert_int_equal(store_open(memory, &options, &store, &found, error), 0);
    struct store_request hard = {.type = STORE_HARD_STATE, .hard_state = {.term = 3, .vote = 2}};
    struct store_request append = {.type = STORE_APPEND,
                                   .data = aligned_alloc(4096, STORE_BATCH_BYTES)};
    finish(store, disk, &hard);
    store_batch_reset(&append);
    struct raft_entry entry = {
        .term = 2, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    assert_true(store_batch_add(&append, 1, &entry));
    add_sessions(&append, 2, 7, 2);
    finish(store, disk, &append);
    store_batch_reset(&append); // another leader knows only three of them
    add_sessions(&append, 4, 5, 3);
    finish(store, disk, &append);
    store_rest(store);
    free(append.data);
    free(memory);
    return disk;
}

// As a node does.
static struct look start(struct disk *disk, uint32_t group) {
    struct store_options options = options_of(disk, group);
    struct store *store;
    struct look look = {0};
    void *memory = aligned_alloc(4096, (store_bytes(&options) + 4095) & ~4095ull);
    look.result = store_open(memory, &options, &store, &look.found, look.error);
    free(memory);
    return look;
}

static void is_old(const struct look *look) {
    assert_int_equal(look->result, 0);
    assert_false(look->found.seed_node);
    assert_int_equal(look->found.condition, STORE_WHOLE);
    assert_int_equal(look->found.term, 3);
    assert_int_equal(look->found.vote, 2);
    assert_int_equal(look->found.snapshot_index, 0);
    assert_int_equal(look->found.entries, 9);
}

static void is_new(const struct look *look) {
    assert_int_equal(look->result, 0);
    assert_true(look->found.seed_node);
    assert_true(look->found.cluster_uid == CLUSTER_UID);
    assert_int_equal(look->found.condition, STORE_WHOLE);
    assert_true(look->found.term >= 3 + RECOVERY_TERMS);
    assert_int_equal(look->found.vote, 1);
    assert_int_equal(look->found.snapshot_index, 5);
    assert_true(look->found.snapshot_term == look->found.term);
    assert_int_equal(look->found.entries, 0);
    assert_string_equal(look->found.trouble, "");
}

static void both_are_new(struct disk *const *disks) {
    struct recovery found;
    char error[RECOVERY_ERROR] = "";
    for (uint32_t i = 0; i < 2; i++) {
        struct look look = start(disks[i], i);
        is_new(&look);
    }
    assert_int_equal(recovery_inspect_on(disks, 2, &found, error), RECOVERY_DONE);
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(found.group[i].sessions, 4);
        assert_true(found.group[i].number ==
                    5 + FIRST_NUMBER_LEAP_MIN); // once, however often it was begun
    }
}

// Power goes at each write, with all, none or a half of that write done. A node that starts then
// has all of the old state or all of the new, or it says what to do; and then that works.
static void power_may_go_at_any_time(void **state) {
    (void)state;
    struct disk *disks[] = {make_disk(0), make_disk(1)};
    size_t points[2] = {disk_memory_point(disks[0]), disk_memory_point(disks[1])};
    char error[RECOVERY_ERROR] = "";
    static const uint8_t kept[] = {0, 0xff, 0x0f};
    uint32_t kinds[3] = {0}; // old, interrupted, new
    for (uint32_t run = 0; run < 2 * 3 * 24; run++) {
        uint32_t which = run % 2;
        disk_memory_cut_power(disks[which], run / 6, kept[run / 2 % 3]);
        bool whole = build(disks, 2, error) == RECOVERY_DONE;
        for (uint32_t i = 0; i < 2; i++) disk_memory_cut_power(disks[i], UINT32_MAX, 0);
        struct look first = start(disks[0], 0); // and only then the other one
        if (first.result != 0) {
            assert_non_null(strstr(first.error, "run it again"));
            kinds[1]++;
        } else if (first.found.seed_node) {
            both_are_new(disks);
            kinds[2]++;
        } else {
            struct look second = start(disks[1], 1);
            is_old(&first);
            is_old(&second);
            kinds[0]++;
        }
        assert_true(!whole || first.found.seed_node);
        if (build(disks, 2, error) != RECOVERY_DONE) fail_msg("%s", error);
        if (first.result != 0 || !first.found.seed_node) both_are_new(disks);
        for (uint32_t i = 0; i < 2; i++) disk_memory_rollback(disks[i], points[i]);
    }
    for (uint32_t i = 0; i < 3; i++) assert_true(kinds[i] > 0);
    for (uint32_t i = 0; i < 2; i++) disk_memory_destroy(disks[i]);
}

static int use_byzantine_mode(void **state) {
    protocol_mark = STORE_GROUP_BFT;
    return 0;
}

static int use_raft(void **state) {
    protocol_mark = 0;
    return 0;
}

// A node takes a snapshot with a label for a checkpoint of a cluster that has run.
static void is_first_checkpoint(struct disk *disk) {
    struct recovery_state loaded;
    uint8_t label[MACHINE_LABEL_BYTES];
    char error[RECOVERY_ERROR] = "";
    assert_int_equal(recovery_load(&loaded, disk, error), RECOVERY_DONE);
    assert_false(machine_restored_label(loaded.machine, label));
    assert_true(machine_number(loaded.machine) == 5 + FIRST_NUMBER_LEAP_MIN);
    recovery_unload(&loaded);
}

// If the first run has written the new state, the second one does not rebuild it.
static void an_interrupted_byzantine_recovery_is_finished(void **state) {
    struct disk *disk = make_disk(0);
    size_t point = disk_memory_point(disk);
    char error[RECOVERY_ERROR] = "";
    uint32_t rebuilt_before = 0;
    for (uint32_t writes = 0;; writes++) {
        struct recovery found;
        disk_memory_cut_power(disk, writes, 0);
        if (build(&disk, 1, error) == RECOVERY_DONE) break;
        disk_memory_cut_power(disk, UINT32_MAX, 0);
        assert_int_equal(recovery_inspect_on(&disk, 1, &found, error), RECOVERY_DONE);
        assert_true(found.bft);
        bool is_rebuilt = found.group[0].cluster_uid == CLUSTER_UID;
        rebuilt_before += is_rebuilt && found.unfinished;
        if (!is_rebuilt || found.unfinished) rebuild(disk);
        is_first_checkpoint(disk);
        disk_memory_rollback(disk, point);
    }
    assert_true(rebuilt_before > 0);
    disk_memory_destroy(disk);
}

static void what_is_lost_is_told(void **state) {
    (void)state;
    struct recovery found;
    char error[RECOVERY_ERROR] = "";
    struct disk *disks[] = {make_disk(0), disk_memory_create()};
    assert_int_equal(recovery_inspect_on(disks, 1, &found, error), RECOVERY_DONE);
    assert_int_equal(found.node, 1);
    assert_int_equal(found.node_count, 3);
    assert_int_equal(found.group[0].last_term, 3);
    assert_int_equal(found.group[0].last_index, 5);
    assert_int_equal(found.group[0].lost_index, 0);
    assert_string_equal(found.group[0].trouble, "");
    disk_memory_file(disks[0], 0, 0)[4096 + 200] ^= 1; // in the newest batch
    assert_int_equal(recovery_inspect_on(disks, 1, &found, error), RECOVERY_DONE);
    assert_int_equal(found.group[0].last_term, 2);
    assert_int_equal(found.group[0].lost_term, 3);
    assert_int_equal(found.group[0].lost_index, 5);
    assert_string_not_equal(found.group[0].trouble, "");
    assert_int_equal(recovery_inspect_on(disks + 1, 1, &found, error), RECOVERY_ABSENT);
    for (uint32_t i = 0; i < 2; i++) disk_memory_destroy(disks[i]);
}

// Power fails after a leader's snapshot is on disk, and before the log has started anew.
static void a_replaced_log_does_not_count(void **state) {
    struct disk *disk = make_disk(0);
    struct recovery_state loaded;
    struct recovery found;
    char error[RECOVERY_ERROR] = "";
    assert_int_equal(recovery_load(&loaded, disk, error), RECOVERY_DONE);
    struct store_request request = {.type = STORE_APPEND, .data = loaded.buffer};
    store_batch_reset(&request);
    add_sessions(&request, 6, 9, 3);
    finish(loaded.store, disk, &request);
    request = (struct store_request){.type = STORE_SNAPSHOT_WRITE,
                                     .data = loaded.buffer,
                                     .snapshot = {.index = 5, .term = 4, .final = true}};
    machine_snapshot_begin(loaded.machine, NULL);
    request.bytes = machine_snapshot_read(loaded.machine, loaded.buffer, STORE_SNAPSHOT_BYTES);
    finish(loaded.store, disk, &request);
    recovery_unload(&loaded);
    assert_int_equal(recovery_inspect_on(&disk, 1, &found, error), RECOVERY_DONE);
    assert_int_equal(found.group[0].last_index, 5);
    disk_memory_destroy(disk);
}

// Loads the state, and stores it as another part of the snapshot.
static void add_part(struct recovery_state *loaded, struct disk *disk, enum store_part part) {
    char error[RECOVERY_ERROR] = "";
    assert_int_equal(recovery_load(loaded, disk, error), RECOVERY_DONE);
    struct store_request request = {
        .type = STORE_SNAPSHOT_WRITE,
        .data = loaded->buffer,
        .snapshot = {.index = 5, .term = 3, .part = part, .final = true}};
    machine_snapshot_begin(loaded->machine, NULL);
    request.bytes = machine_snapshot_read(loaded->machine, loaded->buffer, STORE_SNAPSHOT_BYTES);
    machine_snapshot_end(loaded->machine);
    finish(loaded->store, disk, &request);
}

// The old cluster's snapshot has the index of the new one, so the new log would continue it.
static void no_snapshot_of_the_old_cluster_is_left(void **state) {
    const struct recovery_plan plan = {(const uint16_t[]){1, 2, 3}, 3};
    struct recovery_state loaded;
    char error[RECOVERY_ERROR] = "";
    for (uint32_t run = 0; run < 4; run++) {
        struct disk *disk = make_disk(0);
        add_part(&loaded, disk, STORE_PART_WHOLE);
        recovery_unload(&loaded);
        add_part(&loaded, disk, run < 2 ? STORE_PART_WHOLE : STORE_PART_MERGE_BEGIN);
        const struct disk_ops *was = make_prompt(disk);
        assert_true(recovery_begin(&loaded, CLUSTER_UID, &plan, error) &&
                    recovery_finish(&loaded, CLUSTER_UID, &plan, error));
        disk->ops = was;
        recovery_unload(&loaded);
        disk_memory_remove(disk, DISK_FILE_GROWING + run % 2);
        struct look look = start(disk, 0);
        assert_int_equal(look.result, 0);
        assert_true(look.found.snapshot_term == look.found.term);
        disk_memory_destroy(disk);
    }
}

static bool is_called_too_old(uint32_t level) {
    const struct {
        struct snapshot_mark head;
        struct snapshot_stream_header header;
        struct snapshot_mark next;
        struct machine_cluster cluster;
    } start = {{SNAPSHOT_HEAD},
               {SNAPSHOT_ENCODED, TABLES_FIRST},
               {SNAPSHOT_CLUSTER},
               {.level = level, .cluster_uid = 1}};
    struct recovery_state loaded = {0};
    char error[RECOVERY_ERROR];
    assert_false(recovery_load_stream(&loaded, (const uint8_t *)&start, sizeof start, error));
    recovery_unload(&loaded);
    return strstr(error, "too old") != NULL;
}

static void register_gateway(uint64_t session, uint64_t id, bool sees_small_leaps) {
    const struct registry_name name = registry_name_of_entry((const uint8_t *)"", 0, id);
    struct {
        struct wire_step step;
        uint8_t rest[REGISTRY_NAME_BYTES + REGISTRY_VALUE_BYTES];
    } put = {{WIRE_ACTION_PUT, WIRE_STEP_INTERNAL, name.length}};
    memcpy(put.rest, name.data, name.length);
    put.step.value_length = (uint16_t)registry_write_entry(
        &(struct registry_entry){"gateway", .sees_small_leaps = sees_small_leaps},
        put.rest + name.length);
    uint16_t bytes = (uint16_t)wire_step_length(&put.step);
    struct wire_request *request = one_say(ONE_CLIENT, WIRE_REQUEST, 0, sizeof *request + bytes);
    *request =
        (struct wire_request){request->head, session, id, WIRE_OP_COMMIT, .value_length = bytes};
    memcpy(request + 1, &put, bytes);
    one_run(3);
    one_ack_all(term);
    one_run(3);
}

static void a_gateway_of_the_last_release_is_found(void **state) {
    one_lead(&term);
    uint64_t session = open_session(77);
    for (uint64_t id = 1; id <= 40; id++) register_gateway(session, id, true); // several pages
    assert_false(recovery_finds_old_gateway(node_machine(one_node())));
    register_gateway(session, 41, false);
    assert_true(recovery_finds_old_gateway(node_machine(one_node())));
}

#define RELEASE_S 1797000000ull // December 2026, before release 0.7.0
#define DAY_S     86400ull

static uint64_t clock_at(uint64_t date_s) {
    return number_clock(date_s * SECOND_NS);
}

static struct first_number choose(uint64_t number, uint64_t written_s, uint64_t now_s,
                                  uint64_t above) {
    return first_number_choose(&(struct number_facts){number, (int64_t)written_s, above},
                               now_s * SECOND_NS);
}

static void the_clock_of_numbers_never_falls(void **state) {
    const uint64_t bends[] = {1, NUMBER_EPOCH_S, RELEASE_S, NUMBER_CLOCK_END_S - 513};
    for (const uint64_t *s = bends; s < bends + 4; s++)
        for (uint64_t ns = (*s - 1) * SECOND_NS; ns < (*s + 1) * SECOND_NS; ns += MS_NS)
            assert_true(number_clock(ns) < number_clock(ns + MS_NS));
    assert_true(number_clock(UINT64_MAX) == NUMBER_CLOCK_MAX);
    assert_true(choose(NUMBER_CLOCK_MAX, RELEASE_S, 1ull << 33, NUMBER_CLOCK_MAX).least <
                WIRE_FIRST_NUMBER_MAX);
}

// It began at its date << 20, ran at the clock's rate, and was restored 40 times.
static void the_clock_is_above_the_clusters_of_older_releases(void **state) {
    const uint64_t first = (RELEASE_S << 20) + 40 * (2ull << 40), ran_s = 1000 * DAY_S;
    assert_true(clock_at(RELEASE_S + ran_s) > first + ran_s * NUMBERS_PER_SECOND);
}

// A series of clusters on machines with the right date. Each runs, and saves its data.
struct lineage {
    uint64_t random;
    uint64_t now_ns, highest;      // of all numbers that any cluster has given out
    struct number_facts saved[16]; // backups and directories
    uint32_t count;
};

static uint64_t draw(struct lineage *l, uint64_t below) {
    l->random = l->random * 6364136223846793005u + 1442695040888963407u;
    return (l->random >> 11) % below;
}

// For a moment or for days, and idle or at the highest rate that a leader allows.
static void run_for_a_while(struct lineage *l) {
    l->now_ns += draw(l, 1ull << (20 + draw(l, 30)));
    l->highest = min_u64(l->highest + draw(l, 1ull << draw(l, 44)), number_clock(l->now_ns));
}

static void start_next_cluster(struct lineage *l) {
    uint64_t above = draw(l, 3) == 0 ? l->highest - draw(l, 1000) : 0, first;
    if (l->count == 0 || draw(l, 4) == 0) {
        l->now_ns += MS_NS;
        first = number_above(above, number_clock(l->now_ns));
    } else {
        struct number_facts facts = l->saved[draw(l, l->count)];
        facts.above = above;
        const struct first_number chosen = first_number_choose(&facts, l->now_ns);
        assert_int_equal(chosen.doubt, NUMBER_DOUBT_NONE);
        assert_true(chosen.wait_ns <= (facts.has_old_gateways ? 513 : 1) * SECOND_NS);
        assert_true(!facts.has_old_gateways || chosen.least >= facts.number + NUMBER_LEAP);
        assert_true(chosen.least >= l->highest + FIRST_NUMBER_LEAP_MIN);
        l->now_ns += chosen.wait_ns;
        first = chosen.least;
    }
    assert_true(first > l->highest && first <= number_clock(l->now_ns));
    l->highest = first;
}

static void tokens_rise_in_any_series_of_clusters(void **state) {
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        struct lineage l = {seed, RELEASE_S * SECOND_NS};
        for (; l.count < sizeof l.saved / sizeof *l.saved; l.count++) {
            start_next_cluster(&l);
            run_for_a_while(&l);
            l.saved[l.count] = (struct number_facts){l.highest, (int64_t)(l.now_ns / SECOND_NS),
                                                     .has_old_gateways = draw(&l, 4) == 0};
            run_for_a_while(&l);
        }
    }
}

// Release 0.8.0 began a new cluster NUMBER_LEAP below our clock, and a restored one at our clock.
static void the_clusters_of_the_last_release_are_followed(void **state) {
    const uint64_t clock = clock_at(RELEASE_S), now_ns = (RELEASE_S + 1) * SECOND_NS;
    struct number_facts facts = {clock - NUMBER_LEAP + 1000, RELEASE_S, .has_old_gateways = true};
    struct first_number first = first_number_choose(&facts, now_ns);
    assert_true(first.least > facts.number + NUMBER_LEAP && first.wait_ns < SECOND_NS);
    first = choose(clock + NUMBER_LEAP, RELEASE_S, RELEASE_S + 1, 0); // recovered after a restore
    assert_true(first.doubt == NUMBER_DOUBT_NONE && first.least > clock + NUMBER_LEAP);
    assert_true(number_clock(now_ns + first.wait_ns) >= first.least);
}

static void data_that_is_ahead_of_the_clock_needs_a_token(void **state) {
    const uint64_t ahead = clock_at(RELEASE_S + DAY_S), later_s = RELEASE_S + 2 * DAY_S;
    assert_int_equal(choose(ahead, RELEASE_S, RELEASE_S, 0).doubt, NUMBER_DOUBT_AHEAD);
    assert_int_equal(choose(ahead, RELEASE_S, later_s, 0).doubt, NUMBER_DOUBT_AHEAD);
    assert_true(choose(ahead, RELEASE_S, later_s, 1).least > clock_at(later_s + DAY_S));
    const struct first_number first = choose(5, RELEASE_S, RELEASE_S, ahead);
    assert_true(first.least == ahead + NUMBER_ABOVE_MARGIN && first.wait_ns == 0);
}

static void a_wrong_date_neither_lowers_nor_doubles_the_numbers(void **state) {
    const uint64_t now = clock_at(RELEASE_S), number = now - 1000;
    assert_true(choose(number, 5, RELEASE_S, 0).least == now + FIRST_NUMBER_LEAP_MIN);
    assert_true(choose(number, UINT64_MAX, RELEASE_S, 0).least == now + FIRST_NUMBER_LEAP_MIN);
    assert_int_equal(choose(number, RELEASE_S, 5, 0).doubt, NUMBER_DOUBT_AHEAD);
    assert_int_equal(choose(5, RELEASE_S, RELEASE_S - DAY_S, 0).doubt, NUMBER_DOUBT_AHEAD);
    assert_true(choose(number, RELEASE_S, 5, 1).least == now + NUMBER_LEAP);
    assert_true(choose(number, 5, 5, 1).least == number + NUMBER_LEAP);
}

static void a_later_level_is_told_from_damage(void **state) {
    assert_true(is_called_too_old(FEATURE_LEVEL_NEWEST + 1));
    assert_false(is_called_too_old(FEATURE_LEVEL_NEWEST));
}

SUITE(recovery) {
    const struct CMUnitTest tests[] = {
        THREE(all_is_there_and_numbers_go_on_higher),
        cmocka_unit_test(power_may_go_at_any_time),
        cmocka_unit_test_setup_teardown(an_interrupted_byzantine_recovery_is_finished,
                                        use_byzantine_mode, use_raft),
        cmocka_unit_test(a_later_level_is_told_from_damage),
        THREE(a_gateway_of_the_last_release_is_found),
        cmocka_unit_test(the_clock_of_numbers_never_falls),
        cmocka_unit_test(the_clock_is_above_the_clusters_of_older_releases),
        cmocka_unit_test(tokens_rise_in_any_series_of_clusters),
        cmocka_unit_test(the_clusters_of_the_last_release_are_followed),
        cmocka_unit_test(data_that_is_ahead_of_the_clock_needs_a_token),
        cmocka_unit_test(a_wrong_date_neither_lowers_nor_doubles_the_numbers),
        cmocka_unit_test(what_is_lost_is_told),
        cmocka_unit_test(a_replaced_log_does_not_count),
        cmocka_unit_test(no_snapshot_of_the_old_cluster_is_left),
    };
    return cmocka_run_group_tests_name("recovery", tests, NULL, NULL);
}
