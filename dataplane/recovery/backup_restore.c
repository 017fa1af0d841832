// Restores a backup as the data directory of a new cluster's first node. As in recovery.c, the
// first group is begun first and finished last, so no node starts from half a restore.

#include "backup_reader.h"
#include "disk.h"
#include "recovery_internal.h"
#include "recovery_state.h"

// ---------------------------------------------------------------- leftovers
// Removes the files that a failed restore has created in one directory, and no others.

struct leftovers {
    struct dirent **before; // the names that the directory had
    int count;              // -1: they are not known, so nothing is removed
};

// The directory need not exist.
static void leftovers_begin(struct leftovers *leftovers, const char *directory) {
    leftovers->before = NULL;
    leftovers->count = scandir(directory, &leftovers->before, NULL, NULL);
    if (leftovers->count < 0 && errno == ENOENT) leftovers->count = 0;
}

// Without the lock file, a second process could lock the directory during the restore.
static bool must_keep_file(const struct leftovers *leftovers, const char *name) {
    for (int i = 0; i < leftovers->count; i++)
        if (strcmp(leftovers->before[i]->d_name, name) == 0) return true;
    return leftovers->count < 0 || strcmp(name, "lock") == 0;
}

// The caller must hold the lock of the node's directory.
static void leftovers_remove(const struct leftovers *leftovers, const char *directory) {
    DIR *files = opendir(directory);
    if (files == NULL) return;
    for (const struct dirent *entry; (entry = readdir(files)) != NULL;)
        if (!must_keep_file(leftovers, entry->d_name))
            (void)unlinkat(dirfd(files), entry->d_name, 0); // fails for directories
    (void)fsync(dirfd(files));
    closedir(files);
}

static void leftovers_end(struct leftovers *leftovers) {
    for (int i = 0; i < leftovers->count; i++) free(leftovers->before[i]);
    free(leftovers->before);
}

// ---------------------------------------------------------------- restoring

// Refuses a directory in use or with data. That of a node that only waited for its cluster is fine.
static enum recovery_result check_unused(const struct backup_target *target, uint32_t group,
                                         char *error) {
    char buffer[RECOVERY_PATH_BYTES], why[RECOVERY_ERROR];
    const char *directory = recovery_group_directory(target->directory, group, buffer);
    struct disk *disk = disk_view_open(directory, why);
    if (disk == NULL && errno == ENOENT) return RECOVERY_DONE;
    if (disk == NULL) {
        bool busy = errno == EBUSY;
        snprintf(error, RECOVERY_ERROR, "cannot be restored into %.150s: %.200s", directory, why);
        return busy ? RECOVERY_REFUSED : RECOVERY_FAILED;
    }
    struct recovery_state state;
    enum recovery_result found = recovery_load(&state, disk, why);
    bool unused = found == RECOVERY_ABSENT ||
                  (found == RECOVERY_NOTHING && state.store != NULL && !state.found.damaged);
    recovery_unload(&state);
    disk->ops->close(disk);
    if (unused) return RECOVERY_DONE;
    snprintf(error, RECOVERY_ERROR,
             "cannot be restored into %.200s, because it has the data of a node, or of a restore "
             "that did not finish: move that "
             "directory aside first",
             directory);
    return RECOVERY_REFUSED;
}

struct restoring {
    const struct backup_reader *reader;
    const struct backup_target *target;
    struct recovery_plan plan;
    uint64_t cluster_uid;
    struct backup_summary *restored;
    char *error;
};

struct restored_group {
    struct recovery_state state;
    struct disk *disk;
};

static bool cannot_restore(const struct restoring *r, const char *why) {
    snprintf(r->error, RECOVERY_ERROR, "cannot be restored into %.120s: %.240s",
             r->target->directory, why);
    return false;
}

static bool begin_group(const struct restoring *r, uint32_t group, struct restored_group *current) {
    const struct backup_target *target = r->target;
    struct store_owner *owner = &current->state.owner;
    char path[RECOVERY_PATH_BYTES], why[RECOVERY_ERROR];
    current->disk = NULL;
    if (!backup_load(r->reader, group, &current->state, r->error)) return false;
    *owner = (struct store_owner){.cluster = target->cluster,
                                  .group = wire_group_encode(group, target->groups) |
                                           (target->bft ? STORE_GROUP_BFT : 0),
                                  .node = target->node,
                                  .node_count = target->node_count,
                                  .segment_bytes = target->segment_bytes,
                                  .segment_count = target->segment_count};
    memcpy(owner->nodes, target->nodes, sizeof owner->nodes);
    current->disk = disk_uring_open(recovery_group_directory(target->directory, group, path), why);
    return (current->disk != NULL && recovery_open_store(&current->state, current->disk, why) &&
            recovery_begin(&current->state, r->cluster_uid, &r->plan, why)) ||
           cannot_restore(r, why);
}

static void list_old_members(const struct machine *machine, struct backup_summary *summary) {
    const struct wire_members *members = machine_members(machine);
    for (uint32_t i = 0; members != NULL && i < members->count; i++)
        summary->members[summary->member_count++] = members->list[i].id;
}

static bool finish_group(const struct restoring *r, uint32_t group,
                         struct restored_group *current) {
    struct machine *machine = current->state.machine;
    char why[RECOVERY_ERROR];
    if (group == 0) list_old_members(machine, r->restored);
    if (r->target->drop_leases) machine_drop_leases(machine);
    recovery_rebuild(&current->state, r->cluster_uid, &r->plan);
    recovery_describe(&current->state, &r->restored->group[group]);
    return recovery_finish(&current->state, r->cluster_uid, &r->plan, why) ||
           cannot_restore(r, why);
}

static void close_group(struct restored_group *current) {
    recovery_unload(&current->state);
    if (current->disk != NULL) current->disk->ops->close(current->disk);
}

static bool mark_directory(const struct restoring *r) {
    int failure = r->target->mark != NULL ? r->target->mark(r->target->directory) : 0;
    return failure == 0 || cannot_restore(r, strerror(failure));
}

static bool restore_groups(const struct restoring *r) {
    struct restored_group first, other;
    struct leftovers leftovers[RECOVERY_GROUPS_MAX];
    char path[RECOVERY_PATH_BYTES];
    time_t began = time(NULL);
    ownership_create(r->target->directory, r->target->user);
    for (uint32_t i = 0; i < r->target->groups; i++)
        leftovers_begin(&leftovers[i], recovery_group_directory(r->target->directory, i, path));
    bool good = begin_group(r, 0, &first) && mark_directory(r);
    for (uint32_t group = 1; good && group < r->target->groups; group++) {
        good = begin_group(r, group, &other) && finish_group(r, group, &other);
        close_group(&other);
    }
    good = good && finish_group(r, 0, &first);
    // The first group comes last, because its files keep a node from starting.
    for (uint32_t i = r->target->groups; i-- > 0;) {
        if (!good && first.disk != NULL)
            leftovers_remove(&leftovers[i],
                             recovery_group_directory(r->target->directory, i, path));
        leftovers_end(&leftovers[i]);
    }
    close_group(&first);
    ownership_transfer(r->target->directory, r->target->groups, began);
    return good;
}

static enum recovery_result check_all_unused(const struct backup_target *target, char *error) {
    enum recovery_result result = RECOVERY_DONE;
    for (uint32_t i = 0; i < target->groups && result == RECOVERY_DONE; i++)
        result = check_unused(target, i, error);
    return result;
}

static enum recovery_result check_restore(const struct backup_reader *reader,
                                          const struct backup_target *target,
                                          struct backup_summary *summary, char *error) {
    if (!backup_is_known(reader, error)) return RECOVERY_FAILED;
    if (reader->header->groups != target->groups) {
        snprintf(error, RECOVERY_ERROR, "needs [cluster] groups = %u, and the configuration has %u",
                 reader->header->groups, target->groups);
        return RECOVERY_REFUSED;
    }
    enum recovery_result result = check_all_unused(target, error);
    if (result != RECOVERY_DONE) return result;
    return backup_describe(reader, summary, error) ? RECOVERY_DONE : RECOVERY_FAILED;
}

enum recovery_result backup_prepare_restore(struct backup_reader *reader, const char *path,
                                            const struct backup_target *target,
                                            struct backup_summary *summary,
                                            char error[RECOVERY_ERROR]) {
    enum recovery_result result = backup_map(reader, path, error);
    if (result != RECOVERY_DONE) return result;
    result = check_restore(reader, target, summary, error);
    if (result != RECOVERY_DONE) backup_unmap(reader);
    return result;
}

enum recovery_result backup_restore(const struct backup_reader *reader,
                                    const struct backup_target *target, struct recovery_plan plan,
                                    struct backup_summary *summary, char error[RECOVERY_ERROR]) {
    // Again, because the caller may have waited for minutes.
    enum recovery_result result = check_all_unused(target, error);
    if (result != RECOVERY_DONE) return result;
    plan.nodes = target->nodes;
    plan.node_count = target->node_count;
    plan.backup_s = (uint32_t)summary->taken_s;
    summary->cluster = target->cluster;
    const struct restoring r = {reader,  target, plan, recovery_new_cluster_uid(error),
                                summary, error};
    summary->cluster_uid = r.cluster_uid;
    return r.cluster_uid != 0 && restore_groups(&r) ? RECOVERY_DONE : RECOVERY_FAILED;
}
