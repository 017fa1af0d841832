// Local backups (local_backup.h): the snapshot that the node has, and the log after it.
//
// Without a leader, a node does not learn which entries are committed, so it must not apply them.
// The client does that instead. The node then needs no vote for a checkpoint and no space on its
// disk. Only a node without a log on disk may have to take a snapshot first.
#include "local_backup.h"
#include "snapshot_internal.h"

#define MEASURED_MAX 65536u // entries for one request, so that the round stays short

static uint32_t bytes_at(const struct replica *replica, uint64_t index) {
    return (uint32_t)sizeof(struct wire_entry) + PADDED(replica_entry_at(replica, index).length);
}

// Logs with the same term at an index are equal up to there.
static bool log_is_unchanged(const struct backup_log *log, const struct replica *replica) {
    return log->stream != 0 && log->after + 1 >= replica_first(replica) &&
           (log->last == log->after || (log->last <= replica_last(replica) &&
                                        replica_term_at(replica, log->last) == log->last_term));
}

// A received snapshot can be newer than the whole log.
static uint64_t last_index(const struct snapshots *snapshots) {
    const struct replica *replica = &snapshots->core->replica;
    uint64_t last = replica_last(replica);
    bool is_newer =
        last > snapshots->newest.index && replica_term_at(replica, last) >= snapshots->newest.term;
    return is_newer ? last : snapshots->newest.index;
}

// The stream only grows, so that backups do not end each other. False: it needs another call.
static bool measure_log(struct snapshots *snapshots) {
    struct backup_log *log = &snapshots->backup.log;
    const struct replica *replica = &snapshots->core->replica;
    uint64_t after = snapshots->newest.index, last = last_index(snapshots);
    if (log->after != after || !log_is_unchanged(log, replica))
        *log =
            (struct backup_log){core_random(snapshots->core) | 1, after, after, .index = after + 1};
    for (uint32_t i = 0; i < MEASURED_MAX && log->last < last; i++)
        log->bytes += bytes_at(replica, ++log->last);
    log->last_term = replica_term_at(replica, log->last);
    return log->last >= last;
}

static enum wire_status_code open_streams(struct snapshots *snapshots,
                                          struct wire_local_head *head) {
    struct snapshot_backup *backup = &snapshots->backup;
    if (snapshots->core->restoring) return WIRE_BUSY;
    if (snapshots->newest.index + 1 < replica_first(&snapshots->core->replica)) {
        if (backup->wanted <= snapshots->newest.index)
            backup->wanted = machine_applied(snapshots->machine);
        return snapshots->taker.failed ? WIRE_FULL : WIRE_BUSY;
    }
    if (snapshots->newest.index != 0) {
        if (!snapshot_stream_stays(snapshots)) return WIRE_BUSY;
        snapshot_backup_open_stream(snapshots);
    }
    if (!measure_log(snapshots)) return WIRE_BUSY;
    head->snapshot = (struct wire_local_stream){backup->stream, snapshots->newest.bytes};
    head->log = (struct wire_local_stream){backup->log.stream, backup->log.bytes};
    return WIRE_OK;
}

// Requests come almost in order, so the entry is near the one that was read last.
static uint32_t read_log(struct backup_log *log, const struct replica *replica, uint64_t offset,
                         uint8_t piece[WIRE_BACKUP_BYTES]) {
    uint8_t record[WIRE_APPEND_ENTRY_BYTES];
    uint32_t length = 0;
    while (log->offset > offset && log->index > log->after + 1)
        log->offset -= bytes_at(replica, --log->index);
    for (; log->index <= log->last; log->offset += bytes_at(replica, log->index++)) {
        uint64_t from = offset + length - log->offset;
        uint32_t bytes = bytes_at(replica, log->index);
        if (from >= bytes) continue;
        struct raft_entry entry = replica_entry_at(replica, log->index);
        const struct wire_entry head = {entry.term, entry.time_ns, entry.length, entry.type};
        memset(record, 0, bytes);
        memcpy(record, &head, sizeof head);
        if (entry.length > 0) memcpy(record + sizeof head, entry.data, entry.length);
        uint32_t taken = min_u32(bytes - (uint32_t)from, WIRE_BACKUP_BYTES - length);
        memcpy(piece + length, record + from, taken);
        length += taken;
        if (length == WIRE_BACKUP_BYTES) break;
    }
    return length;
}

static void answer_piece(struct snapshots *snapshots, const struct backup_question *question,
                         uint64_t stream) {
    struct backup_log *log = &snapshots->backup.log;
    const struct replica *replica = &snapshots->core->replica;
    uint8_t piece[WIRE_BACKUP_BYTES];
    if (stream != log->stream)
        snapshot_backup_ask(snapshots, question, stream);
    else if (!log_is_unchanged(log, replica))
        snapshot_backup_answer(snapshots, question, WIRE_COMPACTED, NULL, 0);
    else if (question->offset >= log->bytes)
        snapshot_backup_answer(snapshots, question, WIRE_BAD_REQUEST, NULL, 0);
    else
        snapshot_backup_answer(snapshots, question, WIRE_OK, piece,
                               read_log(log, replica, question->offset, piece));
}

bool snapshot_backup_locally(struct snapshots *snapshots, const struct backup_question *question,
                             const struct wire_request *request) {
    const struct replica *replica = &snapshots->core->replica;
    if (request->mode == WIRE_LOCAL_READ) {
        answer_piece(snapshots, question, request->stream);
        return false;
    }
    uint64_t last = last_index(snapshots);
    struct wire_local_head head = {
        WIRE_LOCAL_MAGIC,
        snapshots->core->options.id,
        FEATURE_LEVEL_NEWEST,
        .is_byzantine = replica_is_byzantine(replica),
        .last_term = max_u64(replica_term_at(replica, last), snapshots->newest.term),
        .last_index = last};
    bool begins = request->mode == WIRE_LOCAL_BEGIN;
    enum wire_status_code status = last == 0 ? WIRE_NOT_FOUND
                                   : begins  ? open_streams(snapshots, &head)
                                             : WIRE_OK;
    snapshot_backup_answer(snapshots, question, status, &head, status == WIRE_OK ? sizeof head : 0);
    return begins && status == WIRE_OK;
}
