// Backups: a client reads the leader's snapshot from its disk. The node goes on as usual, but does not
// merge the parts of that snapshot meanwhile.
//
// The node keeps one block of the stream. Questions for another block wait for the disk.
#include "snapshot_internal.h"

#define RUNS_NS (2 * SECOND_NS) // after the last request
static_assert(WIRE_BACKUP_BLOCK == STORE_SNAPSHOT_BYTES && WIRE_BACKUP_BYTES <= WIRE_ANSWER_MAX,
              "answers fit");

uint64_t snapshot_backup_ends_ns(const struct snapshots *snapshots) {
    return snapshots->backup.stream != 0 ? snapshots->backup.heard_ns + RUNS_NS : 0;
}

bool snapshot_backup_runs(const struct snapshots *snapshots) {
    return snapshots->core->now_ns < snapshot_backup_ends_ns(snapshots);
}

uint32_t snapshots_backup_age_s(const struct snapshots *snapshots) {
    uint64_t ended_ns = snapshots->backup.ended_ns;
    return ended_ns != 0 ? max_u32((uint32_t)((snapshots->core->now_ns - ended_ns) / SECOND_NS), 1)
                         : 0;
}

void snapshot_backup_answer(struct snapshots *snapshots, const struct backup_question *question,
                            enum wire_status_code status, const void *value, uint32_t bytes) {
    const struct machine_reply reply = {.sequence = question->sequence,
                                        .op = question->op,
                                        .status = status,
                                        .detail = status == WIRE_FULL ? WIRE_TABLE_DISK : 0,
                                        .stream = snapshots->backup.stream};
    comms_send_reply(snapshots->comms, question->endpoint, &reply, 0, value, bytes);
    core_count(snapshots->core,
               status == WIRE_OK ? CONSENSUS_COUNT_BACKUP_BYTES : CONSENSUS_COUNT_BACKUP_REFUSED,
               status == WIRE_OK ? bytes : 1);
}

static void answer(struct snapshots *snapshots, const struct backup_question *question,
                   enum wire_status_code status) {
    struct snapshot_backup *backup = &snapshots->backup;
    uint64_t at = status == WIRE_OK ? question->offset - backup->block_offset : 0;
    uint32_t bytes =
        status == WIRE_OK ? (uint32_t)min_u64(backup->block_bytes - at, WIRE_BACKUP_BYTES) : 0;
    snapshot_backup_answer(snapshots, question, status, backup->block + at, bytes);
    if (question->op == WIRE_OP_BACKUP && question->offset < backup->total &&
        question->offset + bytes >= backup->total)
        backup->ended_ns = snapshots->core->now_ns;
}

static bool block_covers(const struct snapshot_backup *backup, uint64_t offset) {
    return offset >= backup->block_offset && offset - backup->block_offset < backup->block_bytes;
}

static void refuse_waiting(struct snapshots *snapshots, enum wire_status_code status) {
    struct snapshot_backup *backup = &snapshots->backup;
    for (uint32_t i = 0; i < backup->waiting_count; i++)
        answer(snapshots, &backup->waiting[i], status);
    backup->waiting_count = 0;
}

static void read_next_block(struct snapshots *snapshots) {
    struct snapshot_backup *backup = &snapshots->backup;
    if (backup->reading != 0 || backup->waiting_count == 0) return;
    struct store_request *request = writer_take_request(snapshots->writer);
    if (request == NULL) {
        refuse_waiting(snapshots, WIRE_BUSY);
        return;
    }
    request->type = STORE_SNAPSHOT_READ;
    request->snapshot.offset =
        backup->waiting[0].offset / STORE_SNAPSHOT_BYTES * STORE_SNAPSHOT_BYTES;
    request->snapshot.peer = snapshots->core->options.id;
    backup->reading = backup->stream;
    writer_submit(snapshots->writer, request);
}

void snapshot_backup_read(struct snapshots *snapshots, struct store_request *request) {
    struct snapshot_backup *backup = &snapshots->backup;
    bool current = backup->reading == backup->stream;
    backup->reading = 0;
    if (current && request->status != 0) {
        snapshots->unreadable = true;
        backup->stream = 0;
    }
    if (current && request->status == 0) {
        backup->block_offset = request->snapshot.offset;
        backup->block_bytes = request->bytes;
        memcpy(backup->block, request->data, request->bytes);
    } else {
        refuse_waiting(snapshots, WIRE_COMPACTED);
    }
    writer_return_request(snapshots->writer, request);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < backup->waiting_count; i++)
        if (block_covers(backup, backup->waiting[i].offset))
            answer(snapshots, &backup->waiting[i], WIRE_OK);
        else
            backup->waiting[kept++] = backup->waiting[i];
    backup->waiting_count = kept;
    read_next_block(snapshots);
}

void snapshot_backup_open_stream(struct snapshots *snapshots) {
    struct snapshot_backup *backup = &snapshots->backup;
    if (backup->stream != 0) return;
    backup->stream = snapshots->hooks->new_stream_id(snapshots->context);
    backup->block_bytes = 0;
}

// False: there is no such snapshot yet.
static bool announce_stream(struct snapshots *snapshots, uint64_t endpoint,
                            const struct wire_request *request) {
    struct snapshot_backup *backup = &snapshots->backup;
    uint64_t number = machine_number(snapshots->machine),
             applied = machine_applied(snapshots->machine);
    if (!snapshots->hooks->may_begin_backup(snapshots->context) || snapshots->core->restoring ||
        request->revision > number)
        return false;
    if (snapshots->newest.index == applied) snapshots->newest_number = number;
    bool reaches = snapshots->newest_number >= max_u64(request->revision, 1);
    if (!reaches && backup->wanted <= snapshots->newest.index) backup->wanted = applied;
    if (!reaches || !snapshot_stream_stays(snapshots)) return false;
    snapshot_backup_open_stream(snapshots);
    backup->total = snapshots->newest.bytes;
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = WIRE_OP_BACKUP,
                                        .stream = backup->stream,
                                        .total = backup->total};
    comms_send_reply(snapshots->comms, endpoint, &reply, snapshots->newest_number, NULL, 0);
    return true;
}

void snapshot_backup_ask(struct snapshots *snapshots, const struct backup_question *question,
                         uint64_t stream) {
    struct snapshot_backup *backup = &snapshots->backup;
    if (stream == 0 || stream != backup->stream) {
        answer(snapshots, question, WIRE_COMPACTED);
    } else if (question->offset >= snapshots->newest.bytes) {
        answer(snapshots, question, WIRE_BAD_REQUEST);
    } else if (block_covers(backup, question->offset)) {
        answer(snapshots, question, WIRE_OK);
    } else if (backup->waiting_count == BACKUP_WAITING_MAX) {
        answer(snapshots, question, WIRE_BUSY);
    } else {
        backup->waiting[backup->waiting_count++] = *question;
        read_next_block(snapshots);
    }
}

bool snapshots_backup(struct snapshots *snapshots, uint64_t endpoint,
                      const struct wire_request *request) {
    const struct backup_question question = {endpoint, request->sequence, request->offset,
                                             request->op};
    snapshots->backup.heard_ns = snapshots->core->now_ns;
    if (request->op == WIRE_OP_LOCAL_BACKUP)
        return snapshot_backup_locally(snapshots, &question, request);
    if (request->stream != 0)
        snapshot_backup_ask(snapshots, &question, request->stream);
    else if (announce_stream(snapshots, endpoint, request))
        return true;
    else
        answer(snapshots, &question, WIRE_BUSY);
    return false;
}
