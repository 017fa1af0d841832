// Snapshots that a node receives from its leader, or sends to a follower. The test plays the other
// nodes.
#include "conclave_random.h"
#include "machine/state/state.h"
#include "one_fixture.h"
#include "raft/snapshot/raft_snapshots_internal.h"
#include "suite.h"

// ---------------------------------------------------------------- a snapshot received

static uint8_t stream[1u << 18];
static uint32_t stream_bytes;

// Makes the snapshot of a state at this index: the first no-op, and then sessions.
static void make_snapshot(uint64_t index) {
    struct machine_limits limits = one_limits();
    void *memory = aligned_alloc(64, machine_bytes(&limits));
    memset(memory, 0, machine_bytes(&limits));
    struct machine *machine = machine_create(memory, &limits);
    struct machine_reply reply;
    machine_apply(machine, 1, 1, 0, RAFT_ENTRY_NOOP, &limits, sizeof limits, &reply);
    for (uint64_t i = 2; i <= index; i++) {
        struct wire_request open = {.head = {.type = WIRE_REQUEST, .length = sizeof open},
                                    .op = WIRE_OP_SESSION_OPEN,
                                    .sequence = 1,
                                    .token = i};
        machine_apply(machine, i, 1, 0, RAFT_ENTRY_COMMAND, &open, sizeof open, &reply);
        assert_int_equal(reply.status, WIRE_OK);
    }
    machine_snapshot_begin(machine, NULL);
    uint32_t got;
    for (stream_bytes = 0;
         (got = machine_snapshot_read(machine, stream + stream_bytes, 16384)) > 0;)
        stream_bytes += got;
    machine_snapshot_end(machine);
    free(memory);
}

#define CHUNK 1344u

// Sends a chunk of it from node 2, the leader of term 1. It can be changed until the next run.
static struct wire_snapshot *send_chunk(uint64_t index, uint64_t offset, uint64_t context) {
    uint32_t bytes = stream_bytes - (uint32_t)offset;
    uint32_t in_block = 65536 - (uint32_t)offset % 65536;
    if (bytes > CHUNK) bytes = CHUNK;
    if (bytes > in_block) bytes = in_block;
    struct wire_snapshot *chunk = one_say(2, WIRE_SNAPSHOT, 0, (uint32_t)sizeof *chunk + bytes);
    chunk->term = 1;
    chunk->last_index = index;
    chunk->last_term = 1;
    chunk->offset = offset;
    chunk->total = stream_bytes;
    chunk->context = context;
    chunk->bytes = bytes;
    memcpy(chunk + 1, stream + offset, bytes);
    return chunk;
}

static const struct wire_snapshot_reply *how_far(void) {
    return one_newest(2, WIRE_SNAPSHOT_REPLY);
}

// Sends the chunks that the node asks for, until it has everything before offset `until`.
static void send_until(uint64_t index, uint64_t until) {
    for (uint64_t offset = 0; offset < until;) {
        send_chunk(index, offset, 0);
        one_run(4);
        assert_non_null(how_far());
        if (offset + CHUNK >= stream_bytes) return;
        assert_true(how_far()->offset > offset);
        offset = how_far()->offset;
    }
}

static void a_snapshot_is_acknowledged_when_durable(void **state) {
    (void)state;
    make_snapshot(100);
    assert_true(stream_bytes > 65536 + CHUNK);
    send_until(100, stream_bytes - CHUNK);
    uint64_t left = how_far()->offset;
    one_hold_disk(true);
    for (uint32_t i = 0; i < 10; i++) {
        send_chunk(100, left, 0);
        one_run(3);
        if (how_far()->offset != left) left = how_far()->offset;
        assert_true(how_far()->offset < stream_bytes);
    }
    assert_int_equal(machine_applied(node_machine(one_node())), 0);
    one_hold_disk(false);
    one_run(20);
    send_chunk(100, left, 0);
    one_run(3);
    assert_int_equal(how_far()->offset, stream_bytes);
    assert_int_equal(machine_applied(node_machine(one_node())), 100);
}

// The sender need not ask again. It would do so only after a while.
static void the_whole_is_acknowledged_at_once(void **state) {
    (void)state;
    make_snapshot(100);
    send_until(100, stream_bytes);
    one_run(10);
    assert_int_equal(how_far()->offset, stream_bytes);
}

static void two_snapshots_of_one_entry_are_not_mixed(void **state) {
    make_snapshot(100);
    send_until(100, 2 * CHUNK);
    send_chunk(100, 0, 0)->edition = 1;
    one_run(4);
    assert_int_equal(how_far()->offset, CHUNK);
    send_until(100, 2 * CHUNK);
    send_chunk(100, 0, 0)->term = 2;
    one_run(4);
    assert_int_equal(how_far()->offset, CHUNK);
}

// Only the beginning of a snapshot: this release cannot know what follows.
static void receive_later_snapshot(uint32_t format, uint32_t level) {
    const struct {
        struct snapshot_mark head;
        struct snapshot_stream_header header;
        struct snapshot_mark next;
        struct machine_cluster cluster;
    } start = {{SNAPSHOT_HEAD},
               {format, TABLES_FIRST, {.applied = 100}},
               {SNAPSHOT_CLUSTER},
               {.level = level, .cluster_uid = 1}};
    memcpy(stream, &start, sizeof start);
    stream_bytes = sizeof start;
    one_may_fail();
    send_chunk(100, 0, 0);
    one_run(20);
    assert_non_null(node_failure(one_node()));
    assert_non_null(strstr(node_failure(one_node()), "this release is too old"));
    assert_non_null(strstr(one_restart_refused(), "this release is too old"));
}

static void a_snapshot_of_a_later_level_needs_a_later_release(void **state) {
    receive_later_snapshot(SNAPSHOT_ENCODED, FEATURE_LEVEL_NEWEST + 1);
}

static void a_snapshot_of_a_later_format_needs_a_later_release(void **state) {
    receive_later_snapshot(SNAPSHOT_ENCODED + 1, FEATURE_LEVEL_NEWEST);
}

// The write fails that restarts the log after a received snapshot. The node must stop at once,
// because its log on disk is no longer valid. It must not wait for the next write, which may come
// much later.
static void a_failed_restart_of_the_log_stops_the_node(void **state) {
    (void)state;
    make_snapshot(100);
    one_hold_disk(true);
    one_may_fail();
    static struct disk_memory_sector sectors[1024]; // the first one belongs to the oldest write
    sectors[0].file = UINT32_MAX;
    for (uint64_t offset = 0; sectors[0].file != 0; one_run(3)) {
        if (how_far() != NULL) offset = how_far()->offset;
        send_chunk(100, offset, 0);
        one_run(3);
        assert_null(node_failure(one_node()));
        while (disk_memory_pending(one_disk()) > 0) {
            sectors[0].file = UINT32_MAX;
            (void)disk_memory_unsynced(one_disk(), sectors, 1024);
            if (sectors[0].file == 0) break; // the first segment of the log
            disk_memory_land(one_disk(), 0);
        }
    }
    disk_memory_fail(one_disk(), 0, -EROFS);
    one_run(3);
    assert_non_null(node_failure(one_node()));
    assert_non_null(strstr(node_failure(one_node()), strerror(EROFS)));
}

static void refuse_snapshot(uint64_t index, int32_t error) {
    make_snapshot(index);
    send_chunk(index, 0, 0);
    one_wait(10); // its term is on the disk
    one_hold_disk(true);
    while (disk_memory_pending(one_disk()) == 0) {
        send_chunk(index, how_far()->offset, 0);
        one_run(3);
    }
    disk_memory_fail(one_disk(), 0, -error);
    one_hold_disk(false);
    one_run(10);
}

// The leader does not send it again, so no stored snapshot ends the report.
static void a_refused_snapshot_is_reported_for_a_minute(void **state) {
    refuse_snapshot(100, EROFS);
    assert_int_equal(one_counter("wal.io_errors"), 1);
    for (uint32_t s = 0; s < 59; s++) {
        one_wait(1000);
        one_forget();
    }
    assert_int_equal(node_snapshot_error(one_node()), EROFS);
    one_wait(2000);
    assert_int_equal(node_snapshot_error(one_node()), 0);
}

static void a_stored_snapshot_ends_the_report(void **state) {
    refuse_snapshot(100, EIO);
    assert_int_equal(node_snapshot_error(one_node()), EIO);
    send_until(100, stream_bytes);
    one_run(10);
    assert_int_equal(node_snapshot_error(one_node()), 0);
}

static void watch_from(uint64_t revision) {
    one_request(&(struct wire_request){.op = WIRE_OP_WATCH,
                                       .mode = WIRE_WATCH_PREFIX,
                                       .sequence = revision,
                                       .token = revision,
                                       .amount = 10000},
                NULL);
    one_run(2);
}

// A received snapshot replaces entries, so this node never applies them and has no events of them.
// Watches from a revision in the snapshot get COMPACTED, and watches from later revisions continue
// to wait.
static void watchers_hear_that_their_place_is_gone(void **state) {
    (void)state;
    make_snapshot(100);
    watch_from(1);
    watch_from(60);
    watch_from(101);
    send_until(100, stream_bytes);
    one_run(20);
    assert_int_equal(machine_applied(node_machine(one_node())), 100);
    assert_int_equal(one_count(ONE_CLIENT, WIRE_REPLY), 2);
    assert_int_equal(answer()->status, WIRE_COMPACTED);
    assert_int_equal(answer()->token, 101);
    struct wire_status status;
    node_status(one_node(), &status);
    assert_int_equal(status.watches, 1);
}

// A chunk also counts as a heartbeat (conclave_wire.h), so the reply repeats its context.
static void a_chunk_is_answered_with_its_context(void **state) {
    (void)state;
    make_snapshot(100);
    send_chunk(100, 0, 4711);
    one_run(3);
    assert_int_equal(how_far()->context, 4711);
}

// The node has restarted, and has none of the chunks that it had acknowledged. The leader must
// begin again.
static void a_receiver_that_lost_its_beginning_says_so(void **state) {
    (void)state;
    make_snapshot(100);
    send_chunk(100, 3 * CHUNK, 0);
    one_run(3);
    assert_non_null(how_far());
    assert_int_equal(how_far()->last_index, 100);
    assert_int_equal(how_far()->offset, 0);
}

// Sends entry `index` of the state in make_snapshot(), from node 2, the leader of term 1.
static void append_entry(uint64_t index) {
    struct machine_limits limits = one_limits();
    struct wire_request open = {.head = {.type = WIRE_REQUEST, .length = sizeof open},
                                .op = WIRE_OP_SESSION_OPEN,
                                .sequence = 1,
                                .token = index};
    struct raft_entry entry = {
        .term = 1, .data = &open, .length = sizeof open, .type = RAFT_ENTRY_COMMAND};
    if (index == 1)
        entry = (struct raft_entry){
            .term = 1, .data = &limits, .length = sizeof limits, .type = RAFT_ENTRY_NOOP};
    one_append(2, 1, index - 1, index > 1, 0, &entry);
}

// In one round, the node gets the last chunk of a snapshot, the entries that the snapshot contains,
// and one entry more. If it installed the snapshot now, it would lose that last entry, after it has
// acknowledged it.
static void an_overtaken_snapshot_voids_nothing(void **state) {
    (void)state;
    make_snapshot(3);
    uint64_t offset = 0;
    while (offset + CHUNK < stream_bytes) {
        send_chunk(3, offset, 0);
        one_run(4);
        offset = how_far()->offset;
    }
    append_entry(1); // the first entry of a term is written alone
    one_run(4);
    send_chunk(3, offset, 0);
    for (uint64_t index = 2; index <= 4; index++) append_entry(index);
    one_run(20);
    one_append(2, 1, 4, 1, 4, NULL);
    one_run(5);
    const struct wire_append_reply *reply = one_newest(2, WIRE_APPEND_REPLY);
    assert_int_equal(reply->match, 4);
    one_restart();
    assert_int_equal(raft_last(raft()), 4);
}

// The entries arrive while the snapshot is being installed. The node keeps its state, so it must keep
// the entries until it has applied them.
static void entries_beside_an_installed_snapshot_are_applied(void **state) {
    make_snapshot(40);
    for (uint64_t index = 1; index <= 30; index++) append_entry(index);
    one_run(20);
    one_hold_disk(true);
    send_until(40, stream_bytes);
    for (uint64_t index = 31; index <= 41; index++) append_entry(index);
    one_run(4);
    one_hold_disk(false);
    for (uint32_t i = 0; i < 40; i++) { // each round has a reply, which comes before applying
        one_append(2, 1, 41, 1, 0, NULL);
        one_run(1);
    }
    one_run(5);
    assert_int_equal(one_counter("node.snapshots_received"), 1);
    assert_int_equal(machine_applied(node_machine(one_node())), 40);
    assert_int_equal(one_counter("node.applied"), 40);
}

static void run_without_log_writes(uint32_t rounds) {
    for (; rounds > 0; rounds--) {
        one_run(1);
        for (uint32_t i = disk_memory_pending(one_disk()); i-- > 0;)
            if (disk_memory_pending_file(one_disk(), i) != 0) disk_memory_land(one_disk(), i);
    }
}

// The same, but the scrub finds the installed snapshot damaged while the state is still behind it.
// The log on disk has restarted after that snapshot, so it would not continue one of this state.
static void a_damaged_snapshot_is_not_replaced_by_an_older_one(void **state) {
    one_restart_with_scrub();
    one_run(5); // for the hello exchange
    make_snapshot(40);
    for (uint64_t index = 1; index <= 30; index++) append_entry(index);
    one_append(2, 1, 30, 1, 30, NULL);
    one_run(20);
    one_hold_disk(true);
    send_until(40, stream_bytes);
    for (uint64_t index = 31; index <= 41; index++) append_entry(index);
    one_run(4);
    for (uint32_t i = 0; one_counter("node.snapshots_received") == 0; i++) {
        assert_true(i < 100);
        disk_memory_land_all(one_disk());
        one_run(1);
    }
    disk_memory_file(one_disk(), DISK_FILE_GROWING, 0)[STORE_BLOCK] ^= 1;
    run_without_log_writes(100);
    assert_true(one_counter("node.scrub_damage") > 0);
    assert_int_equal(machine_applied(node_machine(one_node())), 30);
    assert_int_equal(one_counter("node.snapshots"), 0);
    one_hold_disk(false);
    one_run(100);
    one_restart();
    assert_false(node_recovered(one_node())->damaged);
    assert_int_equal(node_recovered(one_node())->snapshot_index, 40);
    assert_int_equal(raft_last(raft()), 41);
}

// ---------------------------------------------------------------- a snapshot sent

// Opens sessions until the node has taken another snapshot. The voting nodes acknowledge
// everything.
static void until_next_snapshot(void) {
    static uint64_t nonce = 1000;
    struct wire_status status;
    node_status(one_node(), &status);
    uint64_t before = status.snapshot;
    for (uint32_t i = 0; i < 2000 && status.snapshot == before; i++) {
        // Only a few clients, so that the table of sessions does not become full.
        one_request(&(struct wire_request){.op = WIRE_OP_SESSION_OPEN,
                                           .sequence = 1,
                                           .token = 1 + nonce++ % 90},
                    NULL);
        one_run(2);
        one_ack_all(term);
        one_run(2);
        if (one_count(3, WIRE_SNAPSHOT) == 0) one_forget();
        node_status(one_node(), &status);
    }
    assert_true(status.snapshot > before);
}

// Waits a while, in which the voting nodes reply and node `who` does not. Returns the newest chunk
// for `who`.
static const struct wire_snapshot *chunk_to(uint32_t who, uint32_t ms) {
    one_forget();
    for (uint32_t i = 0; i < ms / 5 + 1; i++) {
        one_wait(5);
        if (one_newest(2, WIRE_APPEND) != NULL) one_ack_all(term);
    }
    one_run(3);
    return one_newest(who, WIRE_SNAPSHOT);
}

static void reply_chunk(uint32_t who, uint64_t index, uint64_t offset) {
    struct wire_snapshot_reply *reply = one_say(who, WIRE_SNAPSHOT_REPLY, 0, sizeof *reply);
    reply->term = term;
    reply->last_index = index;
    reply->offset = offset;
}

// If the disk has no room for a snapshot, the node tries again later. It must not lose any request,
// however often that happens.
static void failed_snapshots_cost_nothing(void **state) {
    (void)state;
    one_lead(&term);
    for (uint64_t i = 1; i <= 90; i++) open_session(i);
    uint64_t failed = one_counter("node.snapshots_failed");
    disk_memory_set_full(one_disk(), true);
    for (uint64_t i = 91; i <= 112; i++) open_session(i);
    for (uint32_t i = 0; i < 2000 && one_counter("node.snapshots_failed") < failed + 8; i++) {
        one_wait(5);
        if (one_newest(2, WIRE_APPEND) != NULL) one_ack_all(term);
        one_forget();
    }
    assert_true(one_counter("node.snapshots_failed") >= failed + 8);
    disk_memory_set_full(one_disk(), false);
    assert_non_null(chunk_to(3, 1500));
    until_next_snapshot(); // while it sends the previous one
}

// The leader fails while the node receives its snapshot. The node must not wait for the rest: while
// it waits, it can't take a snapshot of its own, even if its log is full.
static void half_a_snapshot_holds_up_none(void **state) {
    (void)state;
    make_snapshot(100);
    send_chunk(100, 0, 0);
    one_run(10);
    assert_int_equal(how_far()->offset, CHUNK);
    one_lead(&term);
    until_next_snapshot();
}

#define FILE_SNAPSHOT 37u // the number of snapshot-a in the store. snapshot-b has the next one

// The node can't read its own snapshot. It takes a new one for the followers that need it, although
// its log is almost empty. The first replacements rot too. Returns the edition that it then sends.
static uint32_t replace_rotten_snapshots(void) {
    until_next_snapshot();
    uint64_t enough = one_counter("node.snapshots") + 3;
    // Until the transfer ends and begins again from the disk, the node resends from memory.
    for (uint32_t ms = 0; ms < 7000 && one_counter("node.snapshots") < enough; ms++) {
        for (uint32_t i = 0; i < 2; i++)
            disk_memory_file(one_disk(), FILE_SNAPSHOT + i, 2 * STORE_BLOCK)[STORE_BLOCK + 10] = 9;
        if (one_newest(2, WIRE_APPEND) != NULL) one_ack_all(term);
        one_forget();
        one_wait(1);
    }
    assert_int_equal(one_counter("node.snapshots"), enough);
    const struct wire_snapshot *chunk = chunk_to(3, 1000);
    assert_non_null(chunk);
    return chunk->edition;
}

static void a_rotten_snapshot_is_replaced_by_the_next_edition(void **state) {
    one_lead(&term);
    assert_int_not_equal(replace_rotten_snapshots(), 0);
}

static void a_replaced_snapshot_is_not_sent_on(void **state) {
    (void)state;
    one_lead(&term);
    until_next_snapshot();
    const struct wire_snapshot *chunk = chunk_to(3, 30);
    assert_non_null(chunk);
    uint64_t old = chunk->last_index;
    for (uint32_t i = 0; i < 10 && chunk->last_index == old; i++) { // until its parts are merged
        until_next_snapshot();
        chunk = chunk_to(3, 30);
        assert_non_null(chunk);
    }
    assert_true(chunk->last_index > old);
    assert_int_equal(chunk->offset / 65536, 0);
}

// The node leads, and has values that cannot be compressed, so that a snapshot takes many chunks.
static void lead_with_large_state(void) {
    uint64_t random = 1;
    one_lead(&term);
    uint64_t session = open_session(200);
    for (uint64_t sequence = 1; sequence <= 40; sequence++) {
        uint64_t text[WIRE_VALUE_MAX / 8]; // the name and the value
        for (uint32_t i = 0; i < WIRE_VALUE_MAX / 8; i++) text[i] = random_next(&random);
        struct wire_request *put = one_say(ONE_CLIENT, WIRE_REQUEST, 0, sizeof *put + sizeof text);
        *put =
            (struct wire_request){put->head,   session,          sequence,
                                  WIRE_OP_PUT, .name_length = 8, .value_length = sizeof text - 8};
        memcpy(put + 1, text, sizeof text);
        one_run(3);
        one_ack_all(term);
        one_run(3);
        assert_int_equal(answer()->status, WIRE_OK);
    }
}

static void a_sender_starts_over_when_told(void **state) {
    (void)state;
    lead_with_large_state();
    until_next_snapshot();
    const struct wire_snapshot *chunk = chunk_to(3, 30);
    assert_non_null(chunk);
    uint64_t index = chunk->last_index;
    for (uint64_t have = CHUNK; have <= 8 * CHUNK; have += CHUNK) {
        reply_chunk(3, index, have);
        one_run(2);
    }
    one_forget();
    reply_chunk(3, index, 0); // the receiver has restarted
    one_run(6);
    chunk = one_newest(3, WIRE_SNAPSHOT);
    assert_non_null(chunk);
    assert_true(chunk->offset < 8 * CHUNK || one_count(3, WIRE_SNAPSHOT) >= 16);
    chunk = chunk_to(3, 30);
    assert_non_null(chunk);
    assert_true(chunk->offset < 16 * CHUNK);
    assert_int_equal(chunk->last_index, index);
}

// The receiver has restarted, and the network has delivered some old chunks a second time. So it
// never reports offset 0. A single lower offset can be an old packet. But if the receiver repeats
// it in reply to new chunks, it is true.
static void a_sender_believes_what_it_is_told_again_and_again(void **state) {
    (void)state;
    lead_with_large_state();
    until_next_snapshot();
    const struct wire_snapshot *chunk = chunk_to(3, 30);
    assert_non_null(chunk);
    uint64_t index = chunk->last_index;
    for (uint64_t have = CHUNK; have <= 8 * CHUNK; have += CHUNK) {
        reply_chunk(3, index, have);
        one_run(2);
    }
    one_forget();
    reply_chunk(3, index, 2 * CHUNK);
    one_run(2);
    reply_chunk(3, index, 3 * CHUNK);
    one_run(4);
    chunk = one_newest(3, WIRE_SNAPSHOT);
    assert_true(chunk == NULL ||
                chunk->offset >= 8 * CHUNK); // the sender must assume that these reports are old
    one_forget();
    for (uint32_t i = 0; i < 12 && one_count(3, WIRE_SNAPSHOT) == 0; i++) {
        reply_chunk(3, index, 2 * CHUNK);
        one_run(2); // much shorter than the time after which the sender starts again by itself
    }
    assert_true(one_count(3, WIRE_SNAPSHOT) >= 6); // it sends everything after this offset again
    assert_int_equal(((const struct wire_snapshot *)one_newest(3, WIRE_SNAPSHOT))->last_index,
                     index);
}

// Node 4 of 5 is dead, and node 5 needs a snapshot. The dead node must not block it for long.
static void the_dead_do_not_keep_others_waiting(void **state) {
    (void)state;
    one_lead(&term);
    until_next_snapshot();
    assert_non_null(chunk_to(4, 30));
    assert_non_null(chunk_to(5, 1000));
}

// A node that replies, but never gets to the end because it has no room, must not block it either.
static void who_never_gets_on_does_not_keep_others_waiting(void **state) {
    (void)state;
    one_lead(&term);
    until_next_snapshot();
    const struct wire_snapshot *chunk = chunk_to(4, 30);
    assert_non_null(chunk);
    uint64_t index = chunk->last_index;
    one_forget();
    for (uint32_t ms = 0; ms < 1000 && one_count(5, WIRE_SNAPSHOT) == 0; ms++) {
        reply_chunk(4, index, ms % 5 * CHUNK);
        one_wait(1);
        if (one_newest(2, WIRE_APPEND) != NULL) one_ack_all(term);
        if (one_count(5, WIRE_SNAPSHOT) == 0) one_forget();
    }
    assert_true(one_count(5, WIRE_SNAPSHOT) > 0);
}

// Otherwise its transfer would never be given up, and would hold back merges for ever.
static void repeating_old_chunks_is_no_progress(void **state) {
    const uint64_t second_ns = 1000 * 1000 * 1000;
    struct chunk_window window;
    window_begin(&window, second_ns);
    window_report(&window, 2 * CHUNK_BYTES, 2 * second_ns);
    assert_int_equal(window_report(&window, 0, 4 * second_ns), WINDOW_WENT_BACK);
    window_report(&window, 2 * CHUNK_BYTES, 5 * second_ns);
    assert_int_equal(window.best_ns, 2 * second_ns);
    window_report(&window, 3 * CHUNK_BYTES, 6 * second_ns);
    assert_int_equal(window.best_ns, 6 * second_ns);
}

SUITE(one_snapshot) {
    const struct CMUnitTest tests[] = {
        THREE(a_snapshot_is_acknowledged_when_durable),
        THREE(the_whole_is_acknowledged_at_once),
        THREE(a_snapshot_of_a_later_level_needs_a_later_release),
        THREE(a_snapshot_of_a_later_format_needs_a_later_release),
        THREE(a_failed_restart_of_the_log_stops_the_node),
        THREE(a_refused_snapshot_is_reported_for_a_minute),
        THREE(a_stored_snapshot_ends_the_report),
        THREE(watchers_hear_that_their_place_is_gone),
        THREE(a_chunk_is_answered_with_its_context),
        THREE(a_receiver_that_lost_its_beginning_says_so),
        THREE(an_overtaken_snapshot_voids_nothing),
        THREE(entries_beside_an_installed_snapshot_are_applied),
        THREE(a_damaged_snapshot_is_not_replaced_by_an_older_one),
        THREE(failed_snapshots_cost_nothing),
        THREE(half_a_snapshot_holds_up_none),
        THREE(a_rotten_snapshot_is_replaced_by_the_next_edition),
        THREE(two_snapshots_of_one_entry_are_not_mixed),
        THREE(a_replaced_snapshot_is_not_sent_on),
        THREE(a_sender_believes_what_it_is_told_again_and_again),
        THREE(a_sender_starts_over_when_told),
        cmocka_unit_test(repeating_old_chunks_is_no_progress),
        FIVE(the_dead_do_not_keep_others_waiting),
        FIVE(who_never_gets_on_does_not_keep_others_waiting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
