// Loads one Raft group's state, and writes it as the start of a new cluster. See recovery_state.h.
#include "recovery_state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

#include "backup_parts.h"
#include "base.h"

#define TOO_OLD                                                                                    \
    "was written by a later release, and this one is too old: use the 'conclave' of that release"

static void *allocate_zeroed(size_t bytes) {
    size_t rounded = ROUND_UP(bytes, 4096u);
    void *memory = aligned_alloc(4096, rounded);
    if (memory != NULL) memset(memory, 0, rounded);
    return memory;
}

static bool no_memory(char *error) {
    snprintf(error, RECOVERY_ERROR,
             "not enough memory for the state: run this command on a machine with more memory");
    return false;
}

// ---------------------------------------------------------------- the log

// If the log has an index twice, the later record replaces the earlier one and all entries after
// it. So the log is read twice: first to find out which records are valid, then to apply them.
struct log_reading {
    struct recovery_state *state;
    uint64_t base, last; // index of the snapshot, and of the newest entry so far
    uint64_t record;     // number of records read so far
    uint64_t *valid;     // the valid record of each index, from base + 1
    uint64_t capacity;
    struct machine_limits room; // the table sizes that the state machine needs
    bool gap;                   // an index is missing in the log
    bool stale;                 // these records are from a log that the snapshot has replaced
};

static bool index_valid_record(void *context, uint64_t index, const struct raft_entry *entry) {
    struct log_reading *r = context;
    r->record++;
    machine_room_for_entry(entry->type, entry->data, entry->length, &r->room);
    if (index <= r->base + 1)
        r->stale = index > r->base && entry->term < r->state->found.snapshot_term;
    if (index <= r->base || r->stale) {
        r->last = r->base;
        return true;
    }
    r->gap = index > r->last + 1;
    if (r->gap) return false;
    if (index - r->base > r->capacity) {
        uint64_t capacity = r->capacity > 0 ? 2 * r->capacity : 65536;
        uint64_t *valid = realloc(r->valid, capacity * sizeof *valid);
        if (valid == NULL) return false;
        r->valid = valid;
        r->capacity = capacity;
    }
    r->valid[index - r->base - 1] = r->record;
    r->last = index;
    return true;
}

static bool apply_entry(struct recovery_state *state, uint64_t index,
                        const struct raft_entry *entry) {
    struct machine_reply reply;
    bool has_no_effect = state->owner.group & STORE_GROUP_BFT && entry->type != RAFT_ENTRY_COMMAND;
    machine_apply(state->machine, index, entry->term, entry->time_ns,
                  has_no_effect ? RAFT_ENTRY_NOOP : entry->type, entry->data, entry->length,
                  &reply);
    return machine_fault(state->machine) == MACHINE_FAULT_NONE;
}

static bool cannot_apply(const struct recovery_state *state, char *error) {
    snprintf(error, RECOVERY_ERROR, "its log entry %llu %s",
             (unsigned long long)machine_applied(state->machine) + 1,
             machine_fault(state->machine) == MACHINE_FAULT_LEVEL
                 ? TOO_OLD
                 : "cannot be applied: use another copy, and report a bug");
    return false;
}

static bool apply_record(void *context, uint64_t index, const struct raft_entry *entry) {
    struct log_reading *r = context;
    r->record++;
    if (index <= r->base || index > r->last || r->valid[index - r->base - 1] != r->record)
        return true;
    r->state->last_term = entry->term;
    return apply_entry(r->state, index, entry);
}

// ---------------------------------------------------------------- loading

bool recovery_open_store(struct recovery_state *state, struct disk *disk,
                         char error[RECOVERY_ERROR]) {
    const struct store_owner *owner = &state->owner;
    struct store_options options = {.disk = disk,
                                    .cluster = owner->cluster,
                                    .group = owner->group,
                                    .node = owner->node,
                                    .node_count = owner->node_count,
                                    .segment_bytes = owner->segment_bytes,
                                    .segment_count = owner->segment_count,
                                    .random = recovery_new_cluster_uid(error),
                                    .rebuild = true};
    memcpy(options.nodes, owner->nodes, sizeof options.nodes);
    state->store_memory = allocate_zeroed(store_bytes(&options));
    state->buffer = allocate_zeroed(2 * (size_t)STORE_SNAPSHOT_BYTES);
    if (state->store_memory == NULL || state->buffer == NULL) return no_memory(error);
    return store_open(state->store_memory, &options, &state->store, &state->found, error) == 0;
}

static void free_machine(struct recovery_state *state) {
    if (state->machine_bytes > 0) munmap(state->machine_memory, state->machine_bytes);
    state->machine_bytes = 0;
}

// Most of the tables usually stay empty, so they get their pages only when they are used.
static bool make_machine(struct recovery_state *state, const struct machine_limits *room,
                         char *error) {
    free_machine(state);
    if (state->journal_memory == NULL) state->journal_memory = allocate_zeroed(JOURNAL_BYTES_MIN);
    if (state->journal_memory == NULL) return no_memory(error);
    state->machine_memory = mmap(NULL, machine_bytes(room), PROT_READ | PROT_WRITE,
                                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (state->machine_memory == MAP_FAILED) return no_memory(error);
    state->machine_bytes = machine_bytes(room);
    state->machine = machine_create(state->machine_memory, room);
    if (state->owner.group & STORE_GROUP_BFT) machine_set_uniform(state->machine, true);
    journal_create(&state->journal, state->journal_memory, JOURNAL_BYTES_MIN);
    machine_set_journal(state->machine, &state->journal);
    return true;
}

static bool restore_snapshot(struct recovery_state *state, char *error) {
    uint64_t offset = 0,
             total = state->stream != NULL ? state->stream_bytes : state->found.snapshot_bytes;
    int32_t bytes = 1;
    bool good = true;
    if (total == 0) return true;
    machine_restore_begin(state->machine);
    while (good && offset < total) {
        const uint8_t *chunk = state->stream != NULL ? state->stream + offset : state->buffer;
        bytes = (int32_t)min_u64(total - offset, STORE_SNAPSHOT_BYTES);
        if (state->stream == NULL)
            bytes = store_snapshot_load(state->store, offset, state->buffer, STORE_SNAPSHOT_BYTES);
        good = bytes > 0 && machine_restore_write(state->machine, chunk, (uint32_t)bytes);
        offset += bytes > 0 ? (uint64_t)bytes : 0;
    }
    if (good && machine_restore_end(state->machine)) return true;
    snprintf(error, RECOVERY_ERROR, "its snapshot %s",
             bytes < 0
                 ? "cannot be read: check the disk, or copy the readable files to another disk"
             : machine_restore_is_too_new(state->machine)
                 ? TOO_OLD
                 : "is not valid: use another copy, and report a bug");
    return false;
}

// Any part of the snapshot may need higher limits. Then loading starts again with a larger machine.
static bool load_snapshot(struct recovery_state *state, struct machine_limits *room, char *error) {
    while (make_machine(state, room, error)) {
        if (restore_snapshot(state, error)) return true;
        if (!machine_room_for_restore(state->machine, room)) break;
    }
    return false;
}

static bool load_state(struct recovery_state *state, struct log_reading *reading, char *error) {
    reading->base = reading->last = state->found.snapshot_index;
    state->last_term = state->found.snapshot_term;
    if (store_replay(state->store, index_valid_record, reading) != 0 || reading->gap) {
        snprintf(error, RECOVERY_ERROR, "its log cannot be read completely: check the disk");
        return false;
    }
    state->last_index = reading->last;
    if (reading->last == 0) return true;
    if (!load_snapshot(state, &reading->room, error)) return false;
    reading->record = 0;
    int result = store_replay(state->store, apply_record, reading);
    return (result == 0 && machine_applied(state->machine) == reading->last) ||
           cannot_apply(state, error);
}

enum recovery_result recovery_load(struct recovery_state *state, struct disk *disk,
                                   char error[RECOVERY_ERROR]) {
    struct log_reading reading = {.state = state};
    memset(state, 0, sizeof *state);
    if (!store_read_owner(disk, &state->owner)) {
        snprintf(error, RECOVERY_ERROR, "it is not the data directory of a node");
        return RECOVERY_ABSENT;
    }
    if (state->owner.memory || state->owner.segment_count == 0) {
        snprintf(error, RECOVERY_ERROR,
                 state->owner.memory ? "its node ran with durability = memory, so the state was "
                                       "never on this disk and is lost"
                                     : "it contains no log files");
        return RECOVERY_NOTHING;
    }
    bool loaded = recovery_open_store(state, disk, error) && load_state(state, &reading, error);
    free(reading.valid);
    if (!loaded) return RECOVERY_FAILED;
    if (state->last_index > 0) return RECOVERY_DONE;
    snprintf(error, RECOVERY_ERROR, "its log is empty: there is nothing to recover");
    return RECOVERY_NOTHING;
}

bool recovery_load_stream(struct recovery_state *state, const uint8_t *stream, uint64_t bytes,
                          char error[RECOVERY_ERROR]) {
    const struct backup_parts parts = backup_split(stream, bytes);
    struct machine_limits room = {0};
    struct backup_entry next;
    uint64_t offset = 0;
    state->stream = parts.snapshot;
    state->stream_bytes = parts.head.snapshot.bytes;
    if (parts.head.is_byzantine) state->owner.group = STORE_GROUP_BFT;
    while (backup_next_entry(&parts, &offset, &next))
        machine_room_for_entry(next.head.type, next.data, next.head.length, &room);
    if (!load_snapshot(state, &room, error)) return false;
    for (offset = 0; backup_next_entry(&parts, &offset, &next);) {
        const struct raft_entry entry = {next.head.term, next.head.time_ns, next.data,
                                         next.head.length, next.head.type};
        if (!apply_entry(state, machine_applied(state->machine) + 1, &entry))
            return cannot_apply(state, error);
    }
    state->last_index = machine_applied(state->machine);
    return (offset == parts.head.log.bytes && state->last_index > 0) || cannot_apply(state, error);
}

void recovery_describe(const struct recovery_state *state, struct recovery_group *group) {
    struct machine_sizes sizes = machine_sizes(state->machine);
    *group = (struct recovery_group){
        .last_term = state->last_term,
        .last_index = state->last_index,
        .number = machine_number(state->machine),
        .cluster_uid = machine_cluster_uid(state->machine),
        .level = machine_level(state->machine),
        .keys = sizes.keys,
        .locks = sizes.locks,
        .leases = sizes.leases,
        .sessions = sizes.sessions,
        .knows_identities = machine_knows_identities(state->machine),
        .has_old_gateways = recovery_finds_old_gateway(state->machine),
    };
    struct wire_revocation one;
    for (uint64_t at = 0; (at = machine_next_revocation(state->machine, at, &one)) != 0;
         group->revocations++)
        if (group->revocations < RECOVERY_REVOCATIONS_SHOWN)
            group->revocation[group->revocations] = one;
}

void recovery_unload(struct recovery_state *state) {
    if (state->store != NULL) store_close(state->store);
    free(state->store_memory);
    free_machine(state);
    free(state->journal_memory);
    free(state->buffer);
    memset(state, 0, sizeof *state);
}

// ---------------------------------------------------------------- writing

static int32_t submit_and_wait(struct store *store, struct store_request *request) {
    const struct timespec moment = {.tv_nsec = 20000};
    struct store_request *done;
    bool taken = false;
    for (;;) {
        taken = taken || store_submit(store, request);
        if (store_poll(store, &done, 1) > 0) return done->status;
        nanosleep(&moment, NULL);
    }
}

static bool write_part(struct recovery_state *state, struct store_request *request, uint32_t bytes,
                       bool final, char *error) {
    request->data = state->buffer;
    request->bytes = bytes;
    request->snapshot.final = final;
    int32_t status = submit_and_wait(state->store, request);
    request->snapshot.offset += bytes;
    if (status == 0) return true;
    snprintf(error, RECOVERY_ERROR, "writing the new state failed: %s", strerror(-status));
    return false;
}

// The store takes only whole chunks, except for the last one. The machine returns pieces of any
// size.
static bool write_state(struct recovery_state *state, uint64_t term, char *error) {
    uint32_t have = 0, read;
    static uint8_t rest[STORE_SNAPSHOT_BYTES];
    struct store_request request = {.type = STORE_SNAPSHOT_WRITE,
                                    .snapshot = {.index = state->last_index,
                                                 .term = term,
                                                 .time_ns = machine_time(state->machine),
                                                 .install = true}};
    machine_set_uniform(state->machine,
                        false); // a cluster begins with a snapshot that has no label
    machine_snapshot_begin(state->machine, NULL);
    while ((read = machine_snapshot_read(state->machine, state->buffer + have,
                                         2 * STORE_SNAPSHOT_BYTES - have)) > 0) {
        have += read;
        if (have <= STORE_SNAPSHOT_BYTES) continue;
        have -= STORE_SNAPSHOT_BYTES;
        memcpy(rest, state->buffer + STORE_SNAPSHOT_BYTES, have);
        if (!write_part(state, &request, STORE_SNAPSHOT_BYTES, false, error)) return false;
        memcpy(state->buffer, rest, have);
    }
    machine_snapshot_end(state->machine);
    return write_part(state, &request, have, true, error);
}

bool recovery_begin(struct recovery_state *state, uint64_t cluster_uid,
                    const struct recovery_plan *plan, char error[RECOVERY_ERROR]) {
    return store_rebuild_begin(state->store, cluster_uid, plan->nodes, plan->node_count, error) ==
           0;
}

static uint64_t highest_term(const struct recovery_state *state) {
    return max_u64(max_u64(state->found.term, state->found.floor_term), state->last_term);
}

void recovery_rebuild(struct recovery_state *state, uint64_t cluster_uid,
                      const struct recovery_plan *plan) {
    uint64_t number = machine_number(state->machine);
    uint64_t skip = max_u64(plan->first - min_u64(plan->first, number),
                            FIRST_NUMBER_LEAP_MIN + machine_sizes(state->machine).leases);
    const struct machine_rebuild rebuild = {.cluster_uid = cluster_uid,
                                            .skip = skip,
                                            .closed_ms = plan->closed_ms,
                                            .revoked_s = plan->revoked_s,
                                            .backup_s = plan->backup_s};
    machine_rebuild_cluster(state->machine, &rebuild);
}

bool recovery_finish(struct recovery_state *state, uint64_t cluster_uid,
                     const struct recovery_plan *plan, char error[RECOVERY_ERROR]) {
    uint64_t term = highest_term(state) + RECOVERY_TERMS;
    // After an interruption, this step must not run a second time.
    if (machine_cluster_uid(state->machine) != cluster_uid)
        recovery_rebuild(state, cluster_uid, plan);
    // A node whose snapshot is damaged falls back to the previous one. That snapshot must not be
    // the old cluster's, so a second copy takes its place.
    if (state->found.snapshot_index > 0 && !write_state(state, term, error)) return false;
    return write_state(state, term, error) && store_rebuild_end(state->store, term, error) == 0;
}
