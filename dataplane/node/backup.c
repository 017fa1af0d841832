// See backup.h. The node keeps one block of the stream. Questions for another block wait for the disk.
#include <string.h>

#include "base.h"
#include "stage_consensus.h"

#define RUNS_NS (2 * SECOND_NS) // after the last request
static_assert(WIRE_BACKUP_BLOCK == STORE_SNAPSHOT_BYTES && WIRE_BACKUP_BYTES <= WIRE_ANSWER_MAX,
              "answers fit");

bool consensus_backup_runs(const struct stage_consensus *stage) {
    return stage->backup.stream != 0 && stage->core.now_ns - stage->backup.heard_ns < RUNS_NS;
}

static void answer(struct stage_consensus *stage, const struct backup_question *question,
                   uint16_t status) {
    const struct consensus_backup *backup = &stage->backup;
    const struct machine_reply reply = {.sequence = question->sequence,
                                        .op = WIRE_OP_BACKUP,
                                        .status = status,
                                        .stream = backup->stream};
    uint64_t at = status == WIRE_OK ? question->offset - backup->block_offset : 0;
    uint32_t bytes =
        status == WIRE_OK ? (uint32_t)min_u64(backup->block_bytes - at, WIRE_BACKUP_BYTES) : 0;
    comms_send_reply(stage->comms, question->endpoint, &reply, 0, backup->block + at, bytes);
    core_count(&stage->core,
               status == WIRE_OK ? CONSENSUS_COUNT_BACKUP_BYTES : CONSENSUS_COUNT_BACKUP_REFUSED,
               status == WIRE_OK ? bytes : 1);
}

static bool block_covers(const struct consensus_backup *backup, uint64_t offset) {
    return offset >= backup->block_offset && offset - backup->block_offset < backup->block_bytes;
}

static void refuse_waiting(struct stage_consensus *stage, uint16_t status) {
    struct consensus_backup *backup = &stage->backup;
    for (uint32_t i = 0; i < backup->waiting_count; i++) answer(stage, &backup->waiting[i], status);
    backup->waiting_count = 0;
}

static void read_next_block(struct stage_consensus *stage) {
    struct consensus_backup *backup = &stage->backup;
    if (backup->reading != 0 || backup->waiting_count == 0) return;
    struct store_request *request = writer_lend(stage->writer);
    if (request == NULL) {
        refuse_waiting(stage, WIRE_BUSY);
        return;
    }
    request->type = STORE_SNAPSHOT_READ;
    request->snapshot.offset =
        backup->waiting[0].offset / STORE_SNAPSHOT_BYTES * STORE_SNAPSHOT_BYTES;
    request->snapshot.peer = stage->core.options.id;
    backup->reading = backup->stream;
    writer_submit(stage->writer, request);
}

void consensus_backup_read(struct stage_consensus *stage, struct store_request *request) {
    struct consensus_backup *backup = &stage->backup;
    bool current = backup->reading == backup->stream;
    backup->reading = 0;
    if (current && request->status != 0) {
        stage->snapshots.unreadable = true;
        backup->stream = 0;
    }
    if (current && request->status == 0) {
        backup->block_offset = request->snapshot.offset;
        backup->block_bytes = request->bytes;
        memcpy(backup->block, request->data, request->bytes);
    } else {
        refuse_waiting(stage, WIRE_COMPACTED);
    }
    writer_take_back(stage->writer, request);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < backup->waiting_count; i++)
        if (block_covers(backup, backup->waiting[i].offset))
            answer(stage, &backup->waiting[i], WIRE_OK);
        else
            backup->waiting[kept++] = backup->waiting[i];
    backup->waiting_count = kept;
    read_next_block(stage);
}

// False: there is no such snapshot yet.
static bool announce_stream(struct stage_consensus *stage, uint64_t endpoint,
                            const struct wire_request *request) {
    struct consensus_backup *backup = &stage->backup;
    uint64_t number = machine_number(stage->machine), applied = machine_applied(stage->machine);
    if (!raft_leader_ready(stage->raft) || stage->core.restoring || request->revision > number)
        return false;
    uint64_t index = applied - min_u64(number - request->revision, applied - 1);
    if (index > backup->wanted) backup->wanted = index;
    if (stage->snapshots.newest.index < index || !snapshot_stream_stays(stage)) return false;
    if (backup->stream == 0) {
        backup->stream = core_random(&stage->core);
        backup->block_bytes = 0;
    }
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = WIRE_OP_BACKUP,
                                        .stream = backup->stream,
                                        .total = stage->snapshots.newest.bytes};
    comms_send_reply(stage->comms, endpoint, &reply,
                     number - applied + stage->snapshots.newest.index, NULL, 0);
    return true;
}

void consensus_backup(struct stage_consensus *stage, uint64_t endpoint,
                      const struct wire_request *request) {
    struct consensus_backup *backup = &stage->backup;
    const struct backup_question question = {endpoint, request->sequence, request->offset};
    backup->heard_ns = stage->core.now_ns;
    if (request->stream == 0) {
        if (!announce_stream(stage, endpoint, request)) answer(stage, &question, WIRE_BUSY);
    } else if (request->stream != backup->stream) {
        answer(stage, &question, WIRE_COMPACTED);
    } else if (request->offset >= stage->snapshots.newest.bytes) {
        answer(stage, &question, WIRE_BAD_REQUEST);
    } else if (block_covers(backup, request->offset)) {
        answer(stage, &question, WIRE_OK);
    } else if (backup->waiting_count == BACKUP_WAITING_MAX) {
        answer(stage, &question, WIRE_BUSY);
    } else {
        backup->waiting[backup->waiting_count++] = question;
        read_next_block(stage);
    }
}
