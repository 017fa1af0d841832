// Scenarios of snapshots. The logs are small, so a few dozen entries cause one.
#include "scenarios.h"

// Commits entries through this leader until it has removed `index` from its log.
static void compact(struct scenario *s, struct caller *c, uint16_t leader, uint64_t index) {
    for (uint32_t i = 0; i < 50 && raft_first(scenario_raft(s, leader)) <= index; i++) {
        caller_fill(c, leader, 4);
        scenario_run(s, 5);
    }
    GIVEN(s, raft_first(scenario_raft(s, leader)) > index);
}

static void level(struct scenario *s, uint16_t id, uint16_t with) {
    AWAIT(s, 2000, scenario_applied(s, id) == raft_commit(scenario_raft(s, with)));
}

// Node 3 has led alone. Its log contains entries that nobody committed, up to an index after that
// of the snapshot that it gets.
void play_snapshot_conflict(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 3);
    uint64_t base = raft_last(scenario_raft(s, 3));
    scenario_isolate(s, 3);
    caller_fill_entries(c, 3, 40);
    AWAIT(s, 90, raft_durable(scenario_raft(s, 3)) == base + 40);
    scenario_elect(s, 1);
    compact(s, c, 1, base + 2);
    GIVEN(s, scenario_snapshot(s, 1) <= base + 40);
    scenario_heal(s);
    level(s, 3, 1);
    GIVEN(s, scenario_counter(s, 3, "snapshots_received") > 0);
    scenario_settle(s);
}

// Node 3 gets a snapshot and installs it. The scenario keeps a copy of all its chunks.
static struct caller *with_kept_chunks(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    uint64_t base = raft_last(scenario_raft(s, 1));
    scenario_isolate(s, 3);
    compact(s, c, 1, base + 2);
    scenario_rule(
        s, (struct scenario_rule){.from = 1, .to = 3, .type = WIRE_SNAPSHOT, .action = KEEP_COPY});
    scenario_heal(s);
    level(s, 3, 1);
    scenario_no_rules(s);
    GIVEN(s, scenario_counter(s, 3, "snapshots_received") == 1 && s->kept_count > 0);
    return c;
}

void play_older_snapshot(struct scenario *s) {
    struct caller *c = with_kept_chunks(s);
    uint64_t snapshot = scenario_snapshot(s, 3);
    for (uint32_t i = 0; i < 3; i++) caller_fill(c, 1, 1);
    scenario_run(s, 50);
    level(s, 3, 1);
    uint64_t acknowledged = raft_durable(scenario_raft(s, 3));
    GIVEN(s, scenario_snapshot(s, 3) == snapshot && acknowledged > snapshot);
    scenario_deliver_kept(s);
    scenario_run(s, 50);
    scenario_crash(s, 3, ALL_LANDS);
    scenario_restart(s, 3);
    MUST(s, raft_last(scenario_raft(s, 3)) >= acknowledged,
         "node 3 had acknowledged up to %lu and restarts with %lu", (unsigned long)acknowledged,
         (unsigned long)raft_last(scenario_raft(s, 3)));
    scenario_settle(s);
}

void play_snapshot_index_back(struct scenario *s) {
    struct caller *c = with_kept_chunks(s);
    uint64_t snapshot = scenario_snapshot(s, 3);
    for (uint32_t i = 0; i < 50 && scenario_snapshot(s, 3) == snapshot; i++) {
        caller_fill(c, 1, 4);
        scenario_run(s, 5);
    }
    snapshot = scenario_snapshot(s, 3);
    level(s, 3, 1);
    scenario_deliver_kept(s);
    scenario_run(s, 50);
    MUST(s, scenario_snapshot(s, 3) >= snapshot, "node 3 had a snapshot at %lu, now at %lu",
         (unsigned long)snapshot, (unsigned long)scenario_snapshot(s, 3));
    scenario_crash(s, 3, ALL_LANDS);
    scenario_restart(s, 3);
    uint64_t found = node_recovered(scenario_machine(s, 3)->node)->snapshot_index;
    MUST(s, found >= snapshot, "node 3 had a snapshot at %lu and finds one at %lu",
         (unsigned long)snapshot, (unsigned long)found);
    scenario_settle(s);
}

// Node 1 leads, and its log disk hangs with two writes in flight. After the first one, a snapshot
// is due, of a state that is older than what the other nodes have committed.
void play_applied_apart(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    GIVEN(s, scenario_snapshot(s, 1) == 0);
    sim_disk_hold(scenario_machine(s, 1)->disk, "wal-");
    uint64_t base = raft_last(scenario_raft(s, 1));
    caller_fill(c, 1, 8); // four of them share an entry
    AWAIT(s, 50, scenario_applied(s, 1) == base + 2);
    caller_fill(c, 1, 4);
    AWAIT(s, 50, raft_commit(scenario_raft(s, 1)) == base + 3);
    sim_disk_let_go(scenario_machine(s, 1)->disk, 1);
    AWAIT(s, 200, scenario_snapshot(s, 1) != 0);
    GIVEN(s, raft_durable(scenario_raft(s, 1)) == base + 2);
    sim_disk_hold(scenario_machine(s, 1)->disk, NULL);
    AWAIT(s, 200, raft_durable(scenario_raft(s, 1)) == raft_last(scenario_raft(s, 1)));
    scenario_crash(s, 1, ALL_LANDS);
    scenario_restart(s, 1);
    scenario_settle(s);
}

void play_token_reuse_restore(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    caller_fill(c, 1, 30);
    scenario_run(s, 100);
    uint64_t token = caller_acquire(c, "a");
    caller_call(c, &(struct ask){.op = WIRE_OP_RELEASE, .name = "a", .token = token});
    compact(s, c, 1, token + 1);
    compact(s, c, 1, scenario_snapshot(s, 1)); // the followers may take theirs at other entries
    AWAIT(s, 500, scenario_snapshot(s, 2) > token && scenario_snapshot(s, 3) > token);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    for (uint16_t id = 1; id <= 3; id++) scenario_restart(s, id);
    (void)caller_acquire(c, "a");
    uint64_t next = caller_holder(c, "a");
    MUST(s, next > token, "the lock was granted with token %lu, and after a restore with %lu",
         (unsigned long)token, (unsigned long)next);
    scenario_settle(s);
}

// Nodes 3, 4 and 5 need a snapshot. The first two get all chunks, but their disks
// don't finish writing them.
void play_snapshots_in_turn(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 5, SMALL_LOGS, 1);
    uint64_t base = raft_last(scenario_raft(s, 1));
    for (uint16_t id = 3; id <= 4; id++) scenario_isolate(s, id);
    compact(s, c, 1, base + 2);
    scenario_crash(s, 5, ALL_LANDS);
    sim_disk_empty(scenario_machine(s, 5)->disk);
    for (uint16_t id = 3; id <= 4; id++) sim_disk_hold(scenario_machine(s, id)->disk, "snapshot");
    scenario_heal(s);
    scenario_run(s, 50);
    scenario_restart(s, 5);
    scenario_run(s, 100);
    GIVEN(s, scenario_leads(s, 1) && scenario_counter(s, 3, "snapshots_received") == 0 &&
                 scenario_counter(s, 4, "snapshots_received") == 0);
    MUST(s, scenario_counter(s, 5, "snapshots_received") == 1,
         "node 5 waits for its snapshot until other nodes have theirs");
    for (uint16_t id = 3; id <= 4; id++) sim_disk_hold(scenario_machine(s, id)->disk, NULL);
    scenario_settle(s);
}

static void put_large_keys(struct scenario *s, struct caller *c) {
    static const uint8_t value[1000];
    for (uint32_t i = 0; i < s->sim->options.more_keys; i++) {
        const char name[] = {(char)('a' + i / 20), (char)('a' + i % 20), 0};
        const struct ask put = {WIRE_OP_PUT, .name = name, .value = value,
                                .value_length = sizeof value};
        GIVEN(s, caller_call(c, &put)->status == WIRE_OK);
    }
}

// While node 3 is down, the leader's snapshot gets many parts.
static struct caller *make_long_snapshot(struct scenario *s) {
    s->sim->options.more_keys = 400;
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    put_large_keys(s, c);
    for (uint32_t i = 0; i < 100; i++) compact(s, c, 1, scenario_snapshot(s, 1));
    return c;
}

// Node 3 has reserved all that its state needs, and its disk has little more. The leader's state
// would fit too, but its snapshot has too many parts.
void play_snapshot_too_long(struct scenario *s) {
    (void)make_long_snapshot(s);
    struct sim_machine *late = scenario_machine(s, 3);
    sim_disk_set_room(late->disk, 11u << 19);
    scenario_restart(s, 3);
    AWAIT(s, 2000, scenario_counter(s, 3, "snapshots_failed") > 0);
    GIVEN(s, scenario_counter(s, 3, "snapshots_received") == 0);
    node_reserve_space(late->node, node_state_bytes(late->node));
    AWAIT(s, 60, scenario_counter(s, 3, "snapshots_received") == 1); // before the log fills again
    level(s, 3, 1);
    scenario_settle(s);
}

static bool is_merging(struct scenario *s, uint16_t id) {
    return machine_snapshot_is_merging(node_machine(scenario_machine(s, id)->node));
}

// After the node has tried to reserve space.
static bool reports_full_disk(struct scenario *s, uint16_t id) {
    struct node *node = scenario_machine(s, id)->node;
    struct wire_status status;
    node_reserve_space(node, node_state_bytes(node));
    node_status(node, &status);
    return (status.flags & WIRE_STATUS_DISK_FULL) != 0;
}

// Node 3 gets a snapshot in the middle of a merge. Then that file can grow no more.
static void fill_disk_in_merge(struct scenario *s, bool restarts) {
    struct caller *c = make_long_snapshot(s);
    struct sim_machine *late = scenario_machine(s, 3);
    for (uint32_t i = 0; i < 400 && !is_merging(s, 1); i++)
        compact(s, c, 1, scenario_applied(s, 1) + 1);
    compact(s, c, 1, scenario_applied(s, 1) + 1); // the merge's first part is on disk
    scenario_restart(s, 3);
    level(s, 3, 1);
    GIVEN(s, scenario_counter(s, 3, "snapshots_received") == 1 && is_merging(s, 3));
    sim_disk_set_room(late->disk, 11u << 19);
    if (restarts) {
        scenario_crash(s, 3, ALL_LANDS);
        scenario_restart(s, 3);
    }
    MUST(s, reports_full_disk(s, 3), "node 3 asks for no room to end the merge");
    AWAIT(s, 200, !reports_full_disk(s, 3)); // although its log is almost empty
    for (uint32_t i = 0; i < 5; i++) compact(s, c, 1, scenario_applied(s, 1) + 1);
    MUST(s,
         scenario_counter(s, 3, "snapshots") > 0 && scenario_counter(s, 3, "snapshots_failed") == 0,
         "node 3 cannot write a snapshot, although one of its files is free");
    scenario_settle(s);
}

void play_adopted_merge(struct scenario *s) {
    fill_disk_in_merge(s, false);
}

void play_adopted_merge_restart(struct scenario *s) {
    fill_disk_in_merge(s, true);
}

static struct caller *crash_node_2_in_long_merge(struct scenario *s) {
    struct caller *c = make_long_snapshot(s);
    uint64_t began = 0, written = 0;
    for (uint32_t i = 0; i < 1000 && written - began < 11u << 19; i++) {
        compact(s, c, 1, scenario_applied(s, 1) + 1);
        written = scenario_counter(s, 2, "snapshot_bytes_written");
        if (i == 0 || !is_merging(s, 2)) began = written;
    }
    GIVEN(s, written - began >= 11u << 19);
    scenario_crash(s, 2, ALL_LANDS);
    return c;
}

// A leader's snapshot would go behind the parts of this merge, so the node must know their size.
void play_own_merge_restart(struct scenario *s) {
    (void)crash_node_2_in_long_merge(s);
    sim_disk_set_room(scenario_machine(s, 2)->disk, 11u << 19);
    scenario_restart(s, 2);
    MUST(s, reports_full_disk(s, 2), "node 2 has forgotten how much room its merge takes");
}

void play_own_merge_on_tight_disk(struct scenario *s) {
    struct caller *c = crash_node_2_in_long_merge(s);
    sim_disk_tighten(scenario_machine(s, 2)->disk, SIM_ROOM_LEAST);
    scenario_restart(s, 2);
    GIVEN(s, is_merging(s, 2));
    for (uint32_t i = 0; i < 1000 && is_merging(s, 2); i++)
        compact(s, c, 1, scenario_applied(s, 1) + 1);
    MUST(s, !is_merging(s, 2) && scenario_counter(s, 2, "snapshots_failed") == 0,
         "node 2 does not end its merge in the room that is left");
}

// The backup stays alive, but makes no progress.
static void write_during_backup(struct scenario *s, struct caller *c) {
    caller_send(c, 1, &(struct ask){.op = WIRE_OP_BACKUP});
    caller_fill(c, 1, 1);
    scenario_run(s, 2);
}

// A backup keeps the leader from merging, until its file cannot grow. All disks are small, or the
// leader would hand over.
void play_backup_fills_disk(struct scenario *s) {
    s->sim->options.more_keys = 400;
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    for (uint16_t id = 1; id <= 3; id++) {
        scenario_crash(s, id, ALL_LANDS);
        sim_disk_set_room(scenario_machine(s, id)->disk, SIM_ROOM_LEAST);
        scenario_restart(s, id);
    }
    scenario_elect(s, 1);
    put_large_keys(s, c);
    uint64_t before = 0;
    for (uint32_t i = 0; i < 1000 && scenario_counter(s, 1, "snapshots_failed") == 0; i++) {
        before = scenario_snapshot(s, 1);
        write_during_backup(s, c);
    }
    GIVEN(s, scenario_counter(s, 1, "snapshots_failed") > 0);
    for (uint32_t i = 0; i < 10; i++) write_during_backup(s, c);
    MUST(s, scenario_snapshot(s, 1) > before && scenario_counter(s, 1, "snapshots_failed") == 1,
         "node 1 does not go on in its other file at once");
    scenario_settle(s);
}

void play_full_until_installed(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, SMALL_LOGS, 1);
    sim_disk_set_full(scenario_machine(s, 3)->disk, true);
    for (uint32_t i = 0; i < 8; i++) compact(s, c, 1, scenario_applied(s, 1) + 1);
    scenario_isolate(s, 3);
    for (uint32_t i = 0; i < 8; i++) compact(s, c, 1, scenario_applied(s, 1) + 1);
    GIVEN(s, reports_full_disk(s, 3));
    scenario_heal(s);
    sim_disk_set_full(scenario_machine(s, 3)->disk, false);
    AWAIT(s, 2000, scenario_counter(s, 3, "snapshots_received") > 0);
    MUST(s, !reports_full_disk(s, 3), "node 3 reports a full disk after it has stored a snapshot");
    scenario_settle(s);
}
