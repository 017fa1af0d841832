// Scenarios of the disk: power failures, damage, failed writes and lost file names.
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "durable_names.h"
#include "scenarios.h"
#include "store.h"
#include "wal_format.h"

// Power fails while node 2 writes. The first sector of each write survives.
void play_torn_tail_boots(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    uint64_t base = raft_last(scenario_raft(s, 2));
    sim_disk_hold(scenario_machine(s, 2)->disk, "wal-");
    caller_fill_entries(c, 1, 8);
    AWAIT(s, 50, raft_last(scenario_raft(s, 2)) == base + 8);
    scenario_crash(s, 2, 1);
    scenario_restart(s, 2);
    const struct store_recovered *found = node_recovered(scenario_machine(s, 2)->node);
    GIVEN(s, found->torn_bytes > 0);
    MUST(s, !found->damaged, "a torn write that nobody was told of is called damage");
    MUST(s, raft_last(scenario_raft(s, 2)) >= base, "entries from before the torn write are gone");
    scenario_settle(s);
}

static void rot(struct scenario *s, uint16_t id, const char *what) {
    for (uint32_t i = 0; i < 8; i++) {
        static uint8_t bytes[1u << 20]; // a segment
        char name[16];
        snprintf(name, sizeof name, "wal-%02u.seg", i);
        struct disk *disk = scenario_machine(s, id)->disk;
        uint64_t size = sim_disk_peek(disk, name, bytes, sizeof bytes);
        const uint8_t *at = memmem(bytes, size, what, strlen(what));
        if (at == NULL) continue;
        sim_disk_poke(disk, name, (uint64_t)(at - bytes), *at ^ 0x10);
        return;
    }
    scenario_broken(s, "%s is not in the log of node %u", what, id);
}

// Nodes 2 and 3 start, and later node 1, which has the only intact copy of the grant.
static void start_without_the_grant(struct scenario *s, struct caller *c, uint64_t token) {
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    scenario_run(s, 1000);
    MUST(s, scenario_leader(s) == 0 || caller_holder(c, "the-lock-that-rots") == token,
         "a majority with a damaged log has elected an acknowledged grant away");
    scenario_restart(s, 1);
    MUST(s, caller_holder(c, "the-lock-that-rots") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// Nodes 1 and 2 have a grant that node 3 never got. All nodes stop. The grant is damaged in the
// middle of node 2's log.
void play_damage_is_no_crash(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    uint64_t token = caller_acquire(c, "the-lock-that-rots");
    caller_acquire(c, "b");
    caller_acquire(c, "c");
    scenario_crash(s, 1, ALL_LANDS);
    scenario_crash(s, 2, ALL_LANDS);
    rot(s, 2, "the-lock-that-rots");
    start_without_the_grant(s, c, token);
}

static void rot_newer_mark(struct scenario *s, uint16_t id) {
    struct disk *disk = scenario_machine(s, id)->disk;
    union {
        struct log_end_block mark;
        uint8_t block[STORE_BLOCK];
    } copies[2];
    GIVEN(s, sim_disk_peek(disk, "log-end", copies, sizeof copies) == sizeof copies);
    sim_disk_poke(disk, "log-end", (copies[1].mark.number > copies[0].mark.number) * STORE_BLOCK,
                  0);
}

// The same in node 2's newest batch. The only copy of log-end that shows this batch is damaged too.
void play_damaged_mark_hides_loss(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    uint64_t token = caller_acquire(c, "the-lock-that-rots");
    scenario_crash(s, 1, ALL_LANDS);
    scenario_run(s, 10); // for the mark
    scenario_crash(s, 2, ALL_LANDS);
    rot(s, 2, "the-lock-that-rots");
    rot_newer_mark(s, 2);
    start_without_the_grant(s, c, token);
}

// The only node has nobody to ask. It must not stop for a damaged copy of log-end.
void play_damaged_mark_alone(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 1, LARGE_LOGS, 1);
    uint64_t token = caller_acquire(c, "a");
    scenario_crash(s, 1, ALL_LANDS);
    rot_newer_mark(s, 1);
    scenario_restart(s, 1);
    GIVEN(s, node_recovered(scenario_machine(s, 1)->node)->trouble[0] != 0);
    AWAIT(s, 500, scenario_leader(s) == 1);
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// Each log is damaged in four places, in two terms. Each of these six grants is intact on one disk only.
void play_remnants_not_offered(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    char names[6][16];
    uint64_t tokens[6];
    for (uint32_t i = 0; i < 6; i++) {
        snprintf(names[i], sizeof names[i], "rotting-%u", i);
        tokens[i] = caller_acquire(c, names[i]);
        scenario_run(s, 5); // so that all nodes write it as a batch of its own
        if (i != 2) continue;
        scenario_crash(s, 1, ALL_LANDS);
        scenario_restart(s, 1);
        AWAIT(s, 3000, scenario_leader(s) != 0);
        scenario_run(s, 200);
    }
    (void)caller_acquire(c, "last");
    scenario_run(s, 50);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, ALL_LANDS);
    for (uint16_t id = 1; id <= 3; id++) {
        for (uint32_t i = 0; i < 6; i++)
            if (i % 3 + 1 != id) rot(s, id, names[i]);
        scenario_restart(s, id);
        GIVEN(s, raft_below_floor(scenario_raft(s, id)));
    }
    AWAIT(s, 3000, scenario_leader(s) != 0);
    for (uint32_t i = 0; i < 6; i++)
        MUST(s, caller_holder(c, names[i]) == tokens[i], "an acknowledged grant is gone");
    scenario_settle(s);
}

// The only node is killed while its disk holds back a write to the log, and starts again at once. It
// acknowledges more grants, and restarts after the time at which the old write was going to land.
void play_late_write_lands(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 1, LARGE_LOGS, 1);
    struct sim_machine *machine = scenario_machine(s, 1);
    sim_disk_hold(machine->disk, "wal-");
    (void)caller_send(c, 1, &(struct ask){.op = WIRE_OP_LOCK_ACQUIRE, .name = "unanswered"});
    scenario_run(s, 20);
    GIVEN(s, sim_kill(s->sim, machine, s->sim->now_ns + 1000 * SIM_MS));
    sim_disk_hold(machine->disk, NULL);
    AWAIT(s, 500, scenario_leader(s) == 1);
    uint64_t token = caller_acquire(c, "a");
    scenario_run(s, 1100);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_restart(s, 1);
    MUST(s, !node_recovered(machine->node)->damaged,
         "a write of a dead process has overwritten acknowledged entries");
    MUST(s, caller_holder(c, "a") == token, "an acknowledged grant is gone");
    scenario_settle(s);
}

// The disk of node 2 fails one write of the log. Nodes 1 and 2 are a majority if node 2 ignores
// that.
void play_fsync_failure(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    s->may_fail[2] = true;
    sim_disk_fail_next(scenario_machine(s, 2)->disk, "wal-");
    struct ask ask = {.op = WIRE_OP_LOCK_ACQUIRE, .name = "a"};
    uint64_t asked = caller_send(c, 1, &ask);
    scenario_run(s, 50);
    bool answered = caller_answer(c, asked) != NULL;
    bool stopped = node_failure(scenario_machine(s, 2)->node) != NULL;
    scenario_crash(s, 1, ALL_LANDS);
    scenario_crash(s, 2, ALL_LANDS);
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    uint64_t held = caller_holder(c, "a");
    MUST(s, held != 0 || !answered, "a grant was acknowledged on the word of a write that failed");
    MUST(s, stopped, "a node whose log write failed goes on");
    scenario_settle(s);
}

// Node 2 votes for node 1, which leads. Then the newest copy of the vote is damaged, and node 3
// asks for a vote in the same term.
void play_single_vote_copy(struct scenario *s) {
    (void)scenario_cluster(s, 3, LARGE_LOGS, 3);
    uint64_t term = scenario_vote(s);
    struct disk *disk = scenario_machine(s, 2)->disk;
    uint8_t bytes[2 * STORE_BLOCK];
    GIVEN(s, sim_disk_peek(disk, "hard-state", bytes, sizeof bytes) == sizeof bytes);
    struct hard_state_block copies[2];
    for (uint32_t i = 0; i < 2; i++) memcpy(&copies[i], bytes + i * STORE_BLOCK, sizeof copies[i]);
    uint32_t newest = copies[1].sequence > copies[0].sequence ? STORE_BLOCK + 32 : 32;
    sim_disk_poke(disk, "hard-state", newest, bytes[newest] ^ 1);
    scenario_restart(s, 2);
    scenario_restart(s, 3);
    scenario_elect(s, 3);
    MUST(s, raft_term(scenario_raft(s, 3)) > term, "node 2 has voted twice in term %lu",
         (unsigned long)term);
    scenario_settle(s);
}

static void write_small_entries(struct scenario *s, struct caller *c, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        (void)caller_send(c, 1, &(struct ask){.op = WIRE_OP_LOCK_ACQUIRE, .name = "a"});
    scenario_run(s, 1);
}

// Small writes fill the log on node 2's disk, and it falls behind by several windows. Node 3 gets the
// same entries in few writes. Neither has a snapshot, so after a restart they know of no commit.
void play_full_log_behind_window(struct scenario *s) {
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    scenario_crash(s, 3, ALL_LANDS);
    sim_disk_hold(scenario_machine(s, 2)->disk, "snapshot");
    for (uint32_t i = 0; i < 1000 && scenario_counter(s, 2, "wal_full") == 0; i++)
        write_small_entries(s, c, 1);
    GIVEN(s, scenario_counter(s, 2, "wal_full") > 0);
    scenario_restart(s, 3);
    sim_disk_hold(scenario_machine(s, 3)->disk, "snapshot");
    AWAIT(s, 500, scenario_applied(s, 3) == raft_last(scenario_raft(s, 1)));
    for (uint32_t i = 0; i < 100; i++) write_small_entries(s, c, 8);
    for (uint16_t id = 1; id <= 3; id++) scenario_crash(s, id, NOTHING_LANDS);
    for (uint16_t id = 2; id <= 3; id++) scenario_restart(s, id);
    const struct raft *ahead = scenario_raft(s, 3);
    GIVEN(s, raft_commit(ahead) == 0);
    GIVEN(s, raft_commands(ahead, raft_last(scenario_raft(s, 2)), raft_last(ahead)) > 2 * 256);
    scenario_run(s, 1000);
    MUST(s, scenario_leader(s) == 3,
         "the leader and a follower with a full log wait for each other");
    scenario_settle(s);
}

// ---------------------------------------------------------------- names, on real files

static bool write_term(struct store *store, struct store_request *request) {
    struct timespec rest = {.tv_nsec = 100000};
    if (!store_submit(store, request)) return false;
    for (uint32_t i = 0; i < 20000; i++) {
        struct store_request *done[1];
        if (store_poll(store, done, 1) == 1) return done[0]->status == 0;
        nanosleep(&rest, NULL);
    }
    return false;
}

// This uses a real disk, because it creates files. Power fails: a file loses its name if no fsync
// of its directory made the name durable.
void play_wal_directory_fsync(struct scenario *s) {
    char top[] = "/tmp/conclave-scenario-XXXXXX", data[64], error[STORE_ERROR_BYTES] = "";
    GIVEN(s, mkdtemp(top) != NULL);
    snprintf(data, sizeof data, "%s/data", top);
    struct store_options options = {
        .cluster = 7, .node = 1, .segment_bytes = 1u << 20, .segment_count = 3};
    struct store_recovered found = {0};
    for (uint32_t start = 0; start < 2; start++) {
        options.disk = disk_uring_open(data, error);
        if (options.disk == NULL) scenario_broken(s, "no disk to play on: %s", error);
        size_t bytes = (store_bytes(&options) + 4095u) & ~(size_t)4095u;
        void *memory = aligned_alloc(4096, bytes);
        memset(memory, 0, bytes);
        struct store *store;
        if (store_open(memory, &options, &store, &found, error) != 0)
            scenario_broken(s, "the store does not open: %s", error);
        struct store_request term = {.type = STORE_HARD_STATE,
                                     .hard_state = {.term = 5, .vote = 2, .sequence = 1}};
        if (start == 0) GIVEN(s, write_term(store, &term));
        store_close(store);
        options.disk->ops->close(options.disk);
        free(memory);
        if (start == 0) durable_names_power_cut(top);
    }
    durable_names_remove(top);
    MUST(s, found.term == 5 && found.vote == 2,
         "a vote in term 5 was acknowledged; after a power cut the files have no names");
}
