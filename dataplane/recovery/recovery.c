// Offline recovery of the directories of all Raft groups. recovery_state.c handles one of them.
//
// The first group's directory is marked as unfinished before any other directory changes, and it is
// finished last. A node opens this directory first. So a node never starts with the new state in
// some groups and the old state in others.
#include "recovery.h"

#include <sys/random.h>

#include "disk.h"
#include "members.h"
#include "recovery_internal.h"
#include "recovery_state.h"

static_assert(RECOVERY_NODES_MAX == RAFT_NODES_MAX, "the limits are the same");
static_assert(RECOVERY_GROUPS_MAX == WIRE_GROUPS_MAX, "the limits are the same");

// ---------------------------------------------------------------- open disks

static void prefix_error_with_group(uint32_t group, uint32_t groups, char error[RECOVERY_ERROR]) {
    char sentence[RECOVERY_ERROR];
    if (groups == 1) return;
    snprintf(sentence, sizeof sentence, "%s", error);
    snprintf(error, RECOVERY_ERROR, "group %u: %.360s", group, sentence);
}

static void describe_group(const struct recovery_state *state, struct recovery_group *group) {
    const struct store_recovered *found = &state->found;
    recovery_describe(state, group);
    group->snapshot_index = found->snapshot_index;
    group->snapshot_bytes = found->snapshot_bytes;
    group->torn_bytes = found->torn_bytes;
    group->lost = found->condition == STORE_LOST;
    group->copied = found->copied;
    snprintf(group->trouble, sizeof group->trouble, "%.*s", (int)strcspn(found->trouble, ":;"),
             found->trouble);
    if (found->floor_term < state->last_term ||
        (found->floor_term == state->last_term && found->floor_index <= state->last_index))
        return;
    group->lost_term = found->floor_term;
    group->lost_index = found->floor_index;
}

// An interrupted recovery has recorded its own nodes.
static void copy_voters_from_state(const struct recovery_state *state, struct recovery *found) {
    const struct wire_members *members = machine_members(state->machine);
    if (members == NULL || found->unfinished) return;
    found->node_count = 0;
    for (const struct wire_member *m = members->list; m < members->list + members->count; m++)
        if (member_votes(m)) found->nodes[found->node_count++] = m->id;
}

enum recovery_result recovery_inspect_on(struct disk *const *disks, uint32_t groups,
                                         struct recovery *found, char error[RECOVERY_ERROR]) {
    *found = (struct recovery){.groups = groups};
    for (uint32_t i = 0; i < groups; i++) {
        struct recovery_state state;
        enum recovery_result result = recovery_load(&state, disks[i], error);
        if (result == RECOVERY_DONE) describe_group(&state, &found->group[i]);
        if (i == 0) {
            found->cluster = state.owner.cluster;
            found->node = state.owner.node;
            found->bft = (state.owner.group & STORE_GROUP_BFT) != 0;
            found->node_count = state.owner.node_count;
            memcpy(found->nodes, state.owner.nodes, sizeof found->nodes);
            found->unfinished = state.found.unfinished;
            if (result == RECOVERY_DONE) copy_voters_from_state(&state, found);
        }
        recovery_unload(&state);
        if (result == RECOVERY_DONE) continue;
        prefix_error_with_group(i, groups, error);
        return result;
    }
    return RECOVERY_DONE;
}

// For the groups after the first.
static enum recovery_result rebuild_group(struct disk *disk, uint64_t cluster_uid,
                                          const struct recovery_plan *plan, char *error) {
    struct recovery_state state;
    enum recovery_result result = recovery_load(&state, disk, error);
    bool done = state.found.seed_node &&
                state.found.cluster_uid == cluster_uid; // by an interrupted recovery
    if (result == RECOVERY_DONE && !done &&
        (!recovery_begin(&state, cluster_uid, plan, error) ||
         !recovery_finish(&state, cluster_uid, plan, error)))
        result = RECOVERY_FAILED;
    recovery_unload(&state);
    return result;
}

enum recovery_result recovery_run_on(struct disk *const *disks, uint32_t groups,
                                     uint64_t cluster_uid, const struct recovery_plan *plan,
                                     char error[RECOVERY_ERROR]) {
    struct recovery_state first;
    enum recovery_result result = recovery_load(&first, disks[0], error);
    if (first.found.unfinished) cluster_uid = first.found.cluster_uid;
    if (result == RECOVERY_DONE && !recovery_begin(&first, cluster_uid, plan, error))
        result = RECOVERY_FAILED;
    uint32_t at = 0;
    while (result == RECOVERY_DONE && ++at < groups)
        result = rebuild_group(disks[at], cluster_uid, plan, error);
    if (result == RECOVERY_DONE && !recovery_finish(&first, cluster_uid, plan, error))
        result = RECOVERY_FAILED;
    recovery_unload(&first);
    if (result != RECOVERY_DONE) prefix_error_with_group(at < groups ? at : 0, groups, error);
    return result;
}

// ---------------------------------------------------------------- directories

typedef struct disk *(*open_fn)(const char *directory, char error[256]);

static void close_groups(struct disk **disks, uint32_t groups) {
    for (uint32_t i = groups; i-- > 0;) disks[i]->ops->close(disks[i]);
}

const char *recovery_group_directory(const char *directory, uint32_t group,
                                     char path[RECOVERY_PATH_BYTES]) {
    if (group == 0) return directory;
    snprintf(path, RECOVERY_PATH_BYTES, "%.490s/group-%u", directory,
             group); // as in config_of_group()
    return path;
}

// Opens the disks of all groups. The first group's disk says how many there are. Returns that
// number, or 0 with a sentence in error.
static uint32_t open_groups(const char *directory, open_fn open, struct disk *disks[],
                            char error[RECOVERY_ERROR]) {
    struct store_owner owner;
    char path[RECOVERY_PATH_BYTES];
    disks[0] = open(directory, error);
    if (disks[0] == NULL) return 0;
    uint32_t groups = 1;
    if (store_read_owner(disks[0], &owner)) groups = wire_group_count(owner.group);
    for (uint32_t i = 1; i < groups; i++) {
        disks[i] = open(recovery_group_directory(directory, i, path), error);
        if (disks[i] != NULL) continue;
        int reason = errno;
        close_groups(disks, i);
        errno = reason;
        return 0;
    }
    return groups;
}

static int64_t newest_write_s(const char *directory, uint32_t groups) {
    int64_t newest = 0;
    for (uint32_t i = 0; i < groups; i++) {
        char path[RECOVERY_PATH_BYTES];
        struct stat info;
        DIR *files = opendir(recovery_group_directory(directory, i, path));
        if (files == NULL) continue;
        for (const struct dirent *entry; (entry = readdir(files)) != NULL;)
            if (strcmp(entry->d_name, "lock") != 0 &&
                fstatat(dirfd(files), entry->d_name, &info, 0) == 0 && S_ISREG(info.st_mode) &&
                info.st_mtime > newest)
                newest = info.st_mtime;
        closedir(files);
    }
    return newest;
}

static enum recovery_result result_for_errno(int reason) {
    if (reason == EBUSY) return RECOVERY_REFUSED;
    return reason == ENOENT || reason == ENOTDIR ? RECOVERY_ABSENT : RECOVERY_FAILED;
}

enum recovery_result recovery_inspect(const char *directory, struct recovery *found,
                                      char error[RECOVERY_ERROR]) {
    struct disk *disks[RECOVERY_GROUPS_MAX];
    uint32_t groups = open_groups(directory, disk_view_open, disks, error);
    *found = (struct recovery){0};
    if (groups == 0) return result_for_errno(errno);
    enum recovery_result result = recovery_inspect_on(disks, groups, found, error);
    found->written_s = newest_write_s(directory, groups);
    close_groups(disks, groups);
    return result;
}

uint64_t recovery_new_cluster_uid(char error[RECOVERY_ERROR]) {
    uint64_t cluster_uid = 0;
    if (getrandom(&cluster_uid, sizeof cluster_uid, 0) == sizeof cluster_uid && cluster_uid != 0)
        return cluster_uid;
    snprintf(error, RECOVERY_ERROR, "the kernel returned no random numbers");
    return 0;
}

enum recovery_result recovery_run(const char *directory, const struct recovery_plan *plan,
                                  char error[RECOVERY_ERROR]) {
    struct disk *disks[RECOVERY_GROUPS_MAX];
    uint64_t cluster_uid = recovery_new_cluster_uid(error);
    if (cluster_uid == 0) return RECOVERY_FAILED;
    time_t began = time(NULL);
    uint32_t groups = open_groups(directory, disk_uring_open, disks, error);
    if (groups == 0) return RECOVERY_FAILED;
    enum recovery_result result = recovery_run_on(disks, groups, cluster_uid, plan, error);
    close_groups(disks, groups);
    ownership_transfer(directory, groups, began);
    return result;
}
