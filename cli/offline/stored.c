// Checks and describes data directories. See stored.h.
#include "stored.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

const char *stored_time_text(int64_t seconds, char text[STORED_TIME_BYTES]) {
    time_t time = (time_t)seconds;
    struct tm local;
    if (!localtime_r(&time, &local) ||
        !strftime(text, STORED_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", &local))
        return "unknown";
    return text;
}

const char *stored_nodes_text(const uint16_t *ids, uint16_t count, uint16_t but,
                              char text[STORED_NODES_BYTES]) {
    int length = sprintf(text, count - (but != 0) == 1 ? "node" : "nodes");
    for (int i = 0, listed = 0; i < count; i++)
        if (ids[i] != but) length += sprintf(text + length, "%s %u", listed++ ? "," : "", ids[i]);
    return text;
}

enum exit_status stored_failed(const char *path, const char *between, enum recovery_result result,
                               const char *reason) {
    static const struct {
        const char *kind;
        enum exit_status status;
    } kinds[] = {
        [RECOVERY_REFUSED] = {"busy", EXIT_REFUSED},
        [RECOVERY_ABSENT] = {"not_found", EXIT_ABSENT},
        [RECOVERY_NOTHING] = {"not_found", EXIT_ABSENT},
        [RECOVERY_FAILED] = {"system", EXIT_SYSTEM},
        [RECOVERY_DAMAGED] = {"damaged", EXIT_DAMAGED},
    };
    return fail_with(kinds[result].status, kinds[result].kind, "%s %s%s.", path, between, reason);
}

// ---------------------------------------------------------------- a data directory

enum exit_status stored_check_node_directory(int directory, const char *path) {
    if (directory < 0 || faccessat(directory, STORED_NODE_FILE, F_OK, AT_EACCESS) != 0)
        return errno == ENOENT || errno == ENOTDIR
                   ? stored_failed(path, "", RECOVERY_ABSENT,
                                   "is not the data directory of a node: see data_dir in its "
                                   "configuration")
                   : stored_failed(path, "cannot be read: ", RECOVERY_FAILED, strerror(errno));
    if (faccessat(directory, "../" STORED_NODE_FILE, F_OK, AT_EACCESS) == 0)
        return stored_failed(path, "", RECOVERY_ABSENT,
                             "has only one group of a node: give the directory above it");
    return EXIT_DONE;
}

static const struct column columns[] = {
    {"directory", "DIRECTORY", COLUMN_TEXT, true},
    {"node", "NODE", COLUMN_NUMBER, false},
    {"term", "TERM", COLUMN_NUMBER, false},
    {"index", "INDEX", COLUMN_NUMBER, false},
    {"newest", "NEWEST", COLUMN_FLAG, false},
    {"written", "WRITTEN", COLUMN_TEXT, false},
    {"lost_term", NULL, COLUMN_NUMBER, false}, // newest entry that the disk has lost
    {"lost_index", "LOST", COLUMN_NUMBER, false},
    {"number", NULL, COLUMN_NUMBER, false},
    {"keys", NULL, COLUMN_NUMBER, false},
    {"locks", NULL, COLUMN_NUMBER, false},
    {"leases", NULL, COLUMN_NUMBER, false},
    {"cluster", NULL, COLUMN_HEX, false},
    {"damage", "DAMAGE", COLUMN_TEXT, false},
    {"group", "GROUP", COLUMN_NUMBER, false},
    {NULL, NULL, COLUMN_TEXT, false},
};
enum {
    DIRECTORY,
    NODE,
    TERM,
    INDEX,
    NEWEST,
    WRITTEN,
    LOST_TERM,
    LOST_INDEX,
    NUMBER,
    KEYS,
    LOCKS,
    LEASES,
    CLUSTER,
    DAMAGE,
    GROUP, // only if there are several
};

static const char *damage_text(const struct recovery_group *group) {
    if (group->trouble[0]) return group->trouble;
    return group->lost ? "the end of its log is not known" : "none";
}

struct cell *stored_add_group(struct records *records, const char *directory,
                              const struct recovery *found, uint32_t number) {
    const struct recovery_group *group = &found->group[number];
    struct cell *cells = records_add(records);
    char time[STORED_TIME_BYTES];
    cell_text(&cells[DIRECTORY], directory);
    cell_number(&cells[NODE], found->node);
    cell_number(&cells[TERM], group->last_term);
    cell_number(&cells[INDEX], group->last_index);
    cell_text(&cells[WRITTEN], stored_time_text(found->written_s, time));
    if (group->lost_index) {
        cell_number(&cells[LOST_TERM], group->lost_term);
        cell_number(&cells[LOST_INDEX], group->lost_index);
    }
    cell_number(&cells[NUMBER], group->number);
    cell_number(&cells[KEYS], group->keys);
    cell_number(&cells[LOCKS], group->locks);
    cell_number(&cells[LEASES], group->leases);
    cell_number(&cells[CLUSTER], found->cluster);
    cell_text(&cells[DAMAGE], damage_text(group));
    if (records->column_count > GROUP) cell_number(&cells[GROUP], number);
    return &cells[NEWEST];
}

void stored_begin_records(struct records *records, uint32_t groups) {
    records_begin(records, columns);
    if (groups < 2) records->column_count = GROUP;
}

void stored_records(struct records *records, const char *directory, const struct recovery *found) {
    stored_begin_records(records, found->groups);
    for (uint32_t i = 0; i < found->groups; i++)
        (void)stored_add_group(records, directory, found, i);
}

static void print_group(const struct recovery_group *group) {
    (void)printf("  newest entry  term %" PRIu64 ", index %" PRIu64 "\n", group->last_term,
                 group->last_index);
    if (group->snapshot_index)
        (void)printf("  snapshot      index %" PRIu64 ", %" PRIu64 " bytes\n",
                     group->snapshot_index, group->snapshot_bytes);
    (void)printf("  state         keys %u, locks %u, leases %u, sessions %u\n", group->keys,
                 group->locks, group->leases, group->sessions);
    if (group->torn_bytes)
        (void)printf("  torn write    %" PRIu64
                     " bytes that were never acknowledged. This is harmless\n",
                     group->torn_bytes);
    (void)printf("  damage        %s\n", damage_text(group));
    if (group->lost_index)
        (void)printf("  LOST          entries up to term %" PRIu64 ", index %" PRIu64
                     " were once on this disk\n",
                     group->lost_term, group->lost_index);
}

void stored_print_directory(const char *directory, const struct recovery *found) {
    char time[STORED_TIME_BYTES];
    (void)printf("%s: node %u of cluster 0x%" PRIx64 "\n", directory, found->node, found->cluster);
    (void)printf("  last written  %s\n", stored_time_text(found->written_s, time));
    for (uint32_t i = 0; i < found->groups; i++) {
        if (found->groups > 1) (void)printf("  group         %u\n", i);
        print_group(&found->group[i]);
    }
}
