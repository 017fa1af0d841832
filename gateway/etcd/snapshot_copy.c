// Copies a backup of all Raft groups into a file. Unlike conclave_backup(), it never blocks.
#include "snapshot_copy.h"

#include <conclave/groups.h>
#include <errno.h>
#include <unistd.h>

#include "backup_download.h"
#include "backup_format.h"
#include "cluster/handles.h"
#include "common/metrics.h"

#define OPEN_MAX    32u // the user's other calls need operations too
#define REPEATS_MAX 8u

struct snapshot_copy {
    struct snapshot_parameters *parameters;
    struct upstream *upstream; // to the group header.groups
    int file;
    struct backup_header header; // its last stream grows
    uint32_t repeats;
    uint64_t revision; // that the group's snapshot must have. 0: it is not known yet
    uint64_t until_ns; // of the wait for that snapshot
    struct backup_download download;
};

static void begin_group(struct snapshot_copy *copy);
static void begin_attempt(struct snapshot_copy *copy);

static struct backup_stream *copied(struct snapshot_copy *copy) {
    return &copy->header.streams[copy->header.groups];
}

static uint64_t file_bytes(struct snapshot_copy *copy) {
    uint64_t bytes = sizeof copy->header;
    for (uint32_t i = 0; i < BACKUP_GROUPS_MAX; i++) bytes += copy->header.streams[i].bytes;
    return bytes;
}

static void end(struct snapshot_copy *copy, enum wire_status_code status) {
    copy->parameters->done(copy->parameters->context, status, file_bytes(copy));
    g_free(copy);
}

// True: the copy has ended, or has begun the group again.
static bool has_failed(struct snapshot_copy *copy, enum wire_status_code status) {
    if (copy->parameters->is_cancelled) status = WIRE_CANCELLED;
    if (status == WIRE_COMPACTED && copy->repeats++ < REPEATS_MAX) {
        metrics[COUNT_SNAPSHOT_REPEATS]++;
        begin_attempt(copy);
    } else if (status != WIRE_OK) {
        end(copy, status);
    }
    return status != WIRE_OK;
}

static enum wire_status_code write_at(const struct snapshot_copy *copy, uint64_t offset,
                                      const void *bytes, size_t length) {
    errno = ENOSPC; // the reason for a short write
    return pwrite(copy->file, bytes, length, (off_t)offset) == (ssize_t)length ? WIRE_OK
                                                                               : ENGINE_SYSTEM;
}

static void end_group(struct snapshot_copy *copy) {
    const conclave_t *handle = upstream_handle(copy->parameters->upstream);
    if (++copy->header.groups < conclave_groups(handle)) {
        begin_group(copy);
        return;
    }
    backup_complete_header(&copy->header, conclave_cluster(handle), BACKUP_VERSION_USUAL);
    end(copy, write_at(copy, 0, &copy->header, sizeof copy->header));
}

// ---------------------------------------------------------------- blocks

static enum wire_status_code start_piece(void *context, const struct engine_call *call,
                                         engine_done_fn done, void *piece) {
    const struct snapshot_copy *copy = context;
    return upstream_call(copy->upstream, call, done, piece);
}

// Requests pieces and writes each complete block, until the copy must wait for an answer.
static void copy_blocks(void *context) {
    struct snapshot_copy *copy = context;
    struct backup_download *download = &copy->download;
    do {
        if (!backup_download_fill(download) || has_failed(copy, download->status) ||
            has_failed(copy, write_at(copy, file_bytes(copy), download->block, download->bytes)))
            return;
        copied(copy)->crc = backup_crc(copied(copy)->crc, download->block, download->bytes);
        copied(copy)->bytes += download->bytes;
    } while (backup_download_next_block(download));
    end_group(copy);
}

// ---------------------------------------------------------------- groups

static void ask_barrier(struct snapshot_copy *copy);

static void on_stream(void *context, const struct engine_result *result) {
    struct snapshot_copy *copy = context;
    if (result->status == ENGINE_TIMEOUT && upstream_now_ns(copy->upstream) < copy->until_ns) {
        ask_barrier(copy);
        return;
    }
    if (has_failed(copy, result->status)) return;
    if (copy->file < 0 && (copy->file = copy->parameters->open(copy->parameters->context)) < 0) {
        end(copy, ENGINE_SYSTEM);
        return;
    }
    const struct engine_call call = {.op = WIRE_OP_BACKUP, .stream = result->stream};
    backup_download_begin(&copy->download, call, result->total);
    (void)backup_download_next_block(&copy->download);
    copy_blocks(copy);
}

// The snapshot must have all that was acknowledged before the first barrier. A newer revision would
// need yet another snapshot, and two copies would replace each other's.
static void on_barrier(void *context, const struct engine_result *result) {
    struct snapshot_copy *copy = context;
    if (has_failed(copy, result->status)) return;
    if (copy->revision == 0) copy->revision = result->index;
    const struct engine_call call = {.op = WIRE_OP_BACKUP, .revision = copy->revision};
    (void)has_failed(copy, upstream_call(copy->upstream, &call, on_stream, copy));
}

static void ask_barrier(struct snapshot_copy *copy) {
    enum wire_status_code status = upstream_call(
        copy->upstream, &(struct engine_call){.op = WIRE_OP_BARRIER}, on_barrier, copy);
    if (status != WIRE_OK) end(copy, status);
}

static void begin_attempt(struct snapshot_copy *copy) {
    *copied(copy) = (struct backup_stream){0};
    copy->until_ns = upstream_now_ns(copy->upstream) + BACKUP_WAIT_NS;
    ask_barrier(copy);
}

static void begin_group(struct snapshot_copy *copy) {
    copy->revision = 0;
    copy->upstream = users_upstream_to_group(copy->parameters->users, copy->parameters->upstream,
                                             copy->header.groups);
    if (copy->upstream != NULL)
        begin_attempt(copy);
    else
        end(copy, ENGINE_SYSTEM);
}

void snapshot_copy(struct snapshot_parameters *parameters) {
    struct snapshot_copy *copy = g_new0(struct snapshot_copy, 1);
    copy->parameters = parameters;
    copy->file = -1;
    copy->download.start = start_piece;
    copy->download.on_answer = copy_blocks;
    copy->download.context = copy;
    copy->download.open_max = OPEN_MAX;
    copy->header.taken_s = time(NULL);
    begin_group(copy);
}
