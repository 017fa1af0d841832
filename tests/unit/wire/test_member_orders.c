// Every sequence of four commands, with any number of the leader's steps after each one. The cluster
// begins with nodes 1 to 3. Any of the nodes 3 to 6 may never run. A second group follows the first,
// at once or late. The rules:
//   - There are never fewer working voters than before, unless a command has removed one.
//   - An id that never ran is not used up, and one that may have been whole is never used again.
//   - When nothing is left to do, only members that wait for a node that does not run miss their
//     goals, and both groups have the same voters.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "conclave_random.h"
#include "members.h"
#include "suite.h"

#define COMMANDS   4u
#define SEED_NODES 3u
#define LAST_ID    6u

struct group {
    struct wire_members table;
    uint64_t leader;
};

struct world { // sets of nodes have bit N for the id N
    struct group first;
    struct wire_members prompt, late; // the second group: with all steps taken, and with none
    uint32_t removed;                 // by a command
    uint32_t used;                    // they have left after they were heard
    uint32_t promised, fewest;        // working voters: now, and the lowest number so far
    uint64_t highest;                 // id that a command has added
    char story[160];
};

static uint32_t running;
static struct wire_members founded;
static uint64_t endings; // different worlds after the last command

#define MUST(world, condition)                                                                     \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("%s, with the nodes %#x, after%s", #condition, running, (world)->story);      \
    } while (0)

static uint32_t voters_of(const struct wire_members *table) {
    uint32_t set = 0;
    for (uint32_t i = 0; i < table->count; i++)
        set |= (uint32_t)member_votes(&table->list[i]) << table->list[i].id;
    return set;
}

static uint32_t working_voters(const struct wire_members *table, uint32_t without) {
    return (uint32_t)__builtin_popcount(voters_of(table) & running & ~without);
}

static struct members_view view_of(const struct group *group) {
    struct members_view view = {.leader = (uint16_t)group->leader};
    for (uint32_t i = 0; i < group->table.count; i++) {
        uint32_t bit = (running >> group->table.list[i].id & 1) << i;
        view.answer |= bit;
        if (!member_is_unheard(&group->table.list[i])) view.work |= bit;
    }
    view.caught_up = view.work;
    return view;
}

// False: the leader has nothing to do.
static bool step(struct group *group, bool first) {
    const struct members_view view = view_of(group);
    const struct wire_members before = group->table;
    if (first) members_note_answers(&group->table, &view);
    if (memcmp(&before, &group->table, sizeof before) != 0) return true;
    uint32_t next_leaders = members_step(&group->table, &view);
    if (next_leaders != 0) group->leader = group->table.list[__builtin_ctz(next_leaders)].id;
    return next_leaders != 0 || memcmp(&before, &group->table, sizeof before) != 0;
}

// The second group follows the first as far as it can. Its new voters catch up last.
static struct wire_members settle_second(const struct world *w, const struct wire_members *from) {
    struct group second = {*from, (uint64_t)__builtin_ctz(voters_of(from) & running)};
    if (members_lag(from, &w->first.table)) members_follow(&second.table, &w->first.table);
    for (bool moved = true; moved;) {
        struct members_view slow = view_of(&second);
        uint32_t count = second.table.count;
        slow.caught_up = 0;
        (void)members_step(&second.table, &slow);
        moved = second.table.count != count || step(&second, false);
        MUST(w, working_voters(&second.table, 0) >= w->fewest);
    }
    MUST(w, members_are_sound(&second.table, sizeof second.table));
    MUST(w, second.table.retired <= w->first.table.retired);
    return second.table;
}

static void check_at_rest(struct world *w, const struct wire_members *second) {
    const struct wire_members *table = &w->first.table;
    uint32_t voters = members_voters(table), working = working_voters(table, 0);
    if (working - 1 <= (voters - 1) / 2) return; // a removal may have to wait for a majority
    for (const struct wire_member *m = table->list; m < table->list + table->count; m++) {
        if (m->goal == WIRE_GOAL_GONE)
            MUST(w, members_find(table, m->successor) != NULL && !(running >> m->successor & 1));
        if (m->goal == WIRE_GOAL_VOTER) MUST(w, member_votes(m) || !(running >> m->id & 1));
    }
    MUST(w, voters_of(second) == voters_of(table) && second->count == table->count);
}

static void try_commands(const struct world *w, uint32_t left);

static void note_step(struct world *w, const struct wire_members *before) {
    const struct wire_members *table = &w->first.table;
    for (const struct wire_member *m = before->list; m < before->list + before->count; m++)
        if (members_find(table, m->id) == NULL && !member_is_unheard(m)) w->used |= 1u << m->id;
    MUST(w, working_voters(table, 0) >= w->promised);
    MUST(w, members_are_sound(table, sizeof *table));
    MUST(w, table->retired <= SEED_NODES || running >> table->retired & 1);
}

// Many sequences lead to the same world. It is enough to go on from there once.
static bool is_new(const struct world *w, uint32_t left) {
    static uint64_t seen[1u << 20];
    uint64_t words[offsetof(struct world, story) / 8], hash = running << 8 | left;
    memcpy(words, w, sizeof words);
    for (uint32_t i = 0; i < sizeof words / 8; i++)
        hash = ((hash ^ hash >> 29) + words[i]) * RANDOM_STEP;
    uint64_t *slot = &seen[hash >> 44];
    bool known = *slot == hash;
    *slot = hash;
    return !known;
}

// Goes on with the next command after each step of the leader.
static void try_steps(struct world *w, uint32_t left) {
    for (bool moved = true; moved;) {
        members_follow(&w->late, &w->first.table);
        w->prompt = settle_second(w, &w->prompt);
        if (!is_new(w, left)) return;
        struct world now = *w;
        const struct wire_members late = settle_second(w, &w->late),
                                  latest = settle_second(w, &founded);
        moved = step(&w->first, true);
        if (moved) {
            note_step(w, &now.first.table);
            strcat(w->story, ".");
        } else {
            check_at_rest(w, &now.prompt);
            check_at_rest(w, &late);
            check_at_rest(w, &latest);
            if (members_voters(&now.first.table) == working_voters(&now.first.table, w->removed))
                now.promised = members_voters(&now.first.table);
        }
        try_commands(&now, left);
    }
}

static void try_command(const struct world *from, uint32_t left, uint8_t mode,
                        struct wire_member_change change) {
    static const char *const names[] = {"", "add", "remove", "replace", "move", "promote"};
    const struct members_rules rules = {.groups = 1};
    const struct members_view view = view_of(&from->first);
    struct wire_members table = from->first.table;
    if (members_apply_change(&table, mode, &change, rules) != 0 ||
        members_check_change(&from->first.table, &view, mode, &change) != 0 ||
        table.version == from->first.table.version)
        return;
    struct world w = *from;
    uint32_t bit = 1u << change.id;
    w.first.table = table;
    sprintf(strchr(w.story, 0), " %s %u (old %u, flags %u)", names[mode], change.id, change.old,
            change.flags);
    MUST(&w, !(w.used & bit));
    if (change.id > w.highest) w.highest = change.id;
    if (mode == WIRE_CHANGE_REMOVE && voters_of(&table) & bit & ~w.removed) {
        w.removed |= bit;
        if (running & bit && w.promised > 0) w.promised--;
        if (w.promised < w.fewest) w.fewest = w.promised;
    }
    try_steps(&w, left - 1);
}

// New ids come in rising order, or a second time.
static void try_commands(const struct world *w, uint32_t left) {
    endings += left == 0;
    for (uint16_t id = 1; left > 0 && id <= w->highest + 1u && id <= LAST_ID; id++) {
        struct wire_member_change change = {.id = id};
        try_command(w, left, WIRE_CHANGE_REMOVE, change);
        try_command(w, left, WIRE_CHANGE_PROMOTE, change);
        change.port = id;
        try_command(w, left, WIRE_CHANGE_ADD, change);
        for (change.old = 1; change.old <= w->highest; change.old++)
            if (change.old != id) try_command(w, left, WIRE_CHANGE_REPLACE, change);
        try_command(
            w, left, WIRE_CHANGE_ADD,
            (struct wire_member_change){.id = id, .port = id, .flags = WIRE_CHANGE_LEARNER});
    }
}

static void never_fewer_working_voters_unless_ordered(void **state) {
    founded = (struct wire_members){.version = 1, .count = SEED_NODES};
    for (uint16_t id = 1; id <= SEED_NODES; id++)
        founded.list[id - 1] = (struct wire_member){
            .id = id, .port = id, .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
    for (uint32_t others = 0; others < 1u << (LAST_ID - 2); others++) {
        running = others << 3 | 1u << 2 | 1u << 1;
        struct world w = {{founded, 1}, founded, founded, .highest = SEED_NODES};
        w.promised = w.fewest = working_voters(&founded, 0);
        try_commands(&w, COMMANDS);
    }
    assert_true(endings > 100000);
}

SUITE(member_orders) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(never_fewer_working_voters_unless_ordered),
    };
    return cmocka_run_group_tests_name("member_orders", tests, NULL, NULL);
}
