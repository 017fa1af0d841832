// Copies the leader's snapshot, or a local backup, to the caller's sink. See conclave/admin.h.
#include <conclave/admin.h>

#include "backup_download.h"
#include "blocking.h"
#include "local_backup.h"

// A copy begins again after a change of leader, and when the parts of a snapshot had to be merged.
#define ATTEMPTS_MAX 8u
#define ROUND_NS     SECOND_NS

static enum wire_status_code start_piece(void *context, const struct engine_call *call,
                                         engine_done_fn done, void *piece) {
    const conclave_t *handle = context;
    return engine_start(handle->engine, handle_now_ns(), call, done, piece);
}

// The caller frees the download. NULL: there is no memory.
static struct backup_download *new_download(conclave_t *handle) {
    struct backup_download *download = calloc(1, sizeof *download);
    if (!download) return NULL;
    download->start = start_piece;
    download->context = handle;
    download->open_max = BACKUP_BLOCK_PIECES;
    return download;
}

static bool write_block(conclave_t *handle, struct conclave_backup_sink *backup, uint64_t offset,
                        const void *block, uint32_t bytes) {
    const struct handle_absence absence = handle_step_out(handle);
    bool written = backup->write(backup->context, offset, block, bytes);
    handle_step_in(absence);
    return written;
}

// The sink gets the stream from the offset `base` on.
static enum wire_status_code copy_blocks(conclave_t *handle, struct conclave_backup_sink *backup,
                                         struct backup_download *download, uint64_t base) {
    while (backup_download_next_block(download)) {
        while (!backup_download_fill(download)) {
            handle_flush(handle);
            (void)handle_round(handle, ROUND_NS);
        }
        if (download->status != WIRE_OK) return download->status;
        if (!write_block(handle, backup, base + download->offset, download->block, download->bytes))
            return WIRE_CANCELLED;
    }
    return WIRE_OK;
}

// ---------------------------------------------------------------- from the leader

// Any read tells a revision that contains all that was acknowledged before it. Index 0: it failed.
static struct engine_result read_revision(conclave_t *handle) {
    return blocking_request(
        handle, &(struct engine_call){.op = WIRE_OP_LEASE_TTL, .lease = UINT64_MAX}, NULL, 0);
}

// Waits for a snapshot with this revision, for as long as the cluster answers reads.
static struct engine_result await_stream(conclave_t *handle, uint64_t revision) {
    for (uint64_t until_ns = handle_now_ns() + BACKUP_WAIT_NS;;) {
        struct engine_result result = blocking_request(
            handle, &(struct engine_call){.op = WIRE_OP_BACKUP, .revision = revision}, NULL, 0);
        if (result.status != ENGINE_TIMEOUT || handle_now_ns() >= until_ns) return result;
        result = read_revision(handle);
        if (result.index == 0) return result;
    }
}

static enum wire_status_code copy_stream(conclave_t *handle, struct conclave_backup_sink *backup,
                                         struct backup_download *download, uint64_t revision) {
    struct engine_result result = await_stream(handle, revision);
    backup->bytes = result.total;
    backup->revision = result.index;
    if (result.status != WIRE_OK) return result.status;
    const struct engine_call call = {.op = WIRE_OP_BACKUP, .stream = result.stream};
    backup_download_begin(download, call, result.total);
    return copy_blocks(handle, backup, download, 0);
}

enum conclave_status conclave_backup(conclave_t *handle, struct conclave_backup_sink *backup) {
    if (!SIZED_FITS(backup)) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    POSTPONE_CANCEL();
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct backup_download *download = new_download(handle);
    if (!download) return CONCLAVE_SYSTEM;
    // All attempts ask for the same revision. A newer one would need yet another snapshot, and two
    // backups would replace each other's.
    const struct engine_result read = read_revision(handle);
    enum wire_status_code status = read.index != 0 ? WIRE_COMPACTED : read.status;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == WIRE_COMPACTED; i++)
        status = copy_stream(handle, backup, download, read.index);
    free(download);
    return (enum conclave_status)status;
}

enum conclave_status conclave_backup_saved(conclave_t *handle, uint64_t taken_s) {
    const struct engine_call call = {.op = WIRE_OP_BACKUP_SAVED, .taken_s = taken_s};
    return (enum conclave_status)blocking_request(handle, &call, NULL, 0).status;
}

enum conclave_status conclave_open_locks(conclave_t *handle, uint64_t *left_ms) {
    const struct engine_call call = {.op = WIRE_OP_OPEN_LOCKS};
    const struct engine_result result = blocking_request(handle, &call, NULL, 0);
    if (left_ms != NULL) *left_ms = result.status == WIRE_OK ? result.remaining_ms : 0;
    return (enum conclave_status)result.status;
}

// ---------------------------------------------------------------- without a leader

struct local_choice {
    uint32_t open;                // requests
    enum wire_status_code status; // of `endpoint`. WIRE_OK: that is the newest node so far
    uint32_t endpoint;
    struct wire_local_head head;
};

struct local_question {
    struct local_choice *choice;
    uint32_t endpoint;
};

// A node that has data and refuses says more than one without data, and that more than silence.
static int weight_of(enum wire_status_code status) {
    return status == WIRE_OK ? 3 : status == ENGINE_TIMEOUT ? 0 : status == WIRE_NOT_FOUND ? 1 : 2;
}

static void on_description(void *context, const struct engine_result *result) {
    const struct local_question *question = context;
    struct local_choice *choice = question->choice;
    struct wire_local_head head;
    choice->open--;
    if (result->status == WIRE_OK && result->value_length < sizeof head) return;
    if (weight_of(result->status) > weight_of(choice->status)) {
        choice->status = result->status;
        choice->endpoint = question->endpoint;
    }
    if (result->status != WIRE_OK) return;
    memcpy(&head, result->value, sizeof head);
    if (head.last_term != choice->head.last_term ? head.last_term < choice->head.last_term
                                                 : head.last_index <= choice->head.last_index)
        return;
    choice->head = head;
    choice->endpoint = question->endpoint;
}

static struct local_choice choose_newest_node(conclave_t *handle) {
    struct local_choice choice = {.status = ENGINE_TIMEOUT};
    struct local_question questions[CONCLAVE_ENDPOINTS_MAX];
    for (uint32_t i = 0; i < conclave_endpoint_count(handle); i++) {
        const struct engine_call call = {
            .op = WIRE_OP_LOCAL_BACKUP, .mode = WIRE_LOCAL_DESCRIBE, .endpoint = i};
        questions[i] = (struct local_question){&choice, i};
        enum wire_status_code status =
            engine_start(handle->engine, handle_now_ns(), &call, on_description, &questions[i]);
        choice.open += status == WIRE_OK;
        if (status != WIRE_OK) choice.status = status;
    }
    handle_flush(handle);
    while (choice.open > 0) (void)handle_round(handle, ROUND_NS);
    return choice;
}

// Waits for a snapshot, for as long as the node answers.
static enum wire_status_code await_head(conclave_t *handle, uint32_t endpoint,
                                        struct wire_local_head *head) {
    struct engine_call call = {.op = WIRE_OP_LOCAL_BACKUP, .endpoint = endpoint};
    for (uint64_t until_ns = handle_now_ns() + BACKUP_WAIT_NS;;) {
        call.mode = WIRE_LOCAL_BEGIN;
        enum wire_status_code status = blocking_request(handle, &call, head, sizeof *head).status;
        if (status != ENGINE_TIMEOUT || handle_now_ns() >= until_ns) return status;
        call.mode = WIRE_LOCAL_DESCRIBE;
        status = blocking_request(handle, &call, head, sizeof *head).status;
        if (status != WIRE_OK) return status;
    }
}

static enum wire_status_code copy_local(conclave_t *handle, struct conclave_backup_sink *backup,
                                        struct backup_download *download, uint32_t endpoint) {
    struct wire_local_head head = {0};
    enum wire_status_code status = await_head(handle, endpoint, &head);
    if (status != WIRE_OK) return status;
    backup->bytes = sizeof head + head.snapshot.bytes + head.log.bytes;
    backup->revision = 0;
    if (!write_block(handle, backup, 0, &head, sizeof head)) return WIRE_CANCELLED;
    struct engine_call call = {.op = WIRE_OP_LOCAL_BACKUP,
                               .mode = WIRE_LOCAL_READ,
                               .endpoint = endpoint,
                               .stream = head.snapshot.id};
    backup_download_begin(download, call, head.snapshot.bytes);
    status = copy_blocks(handle, backup, download, sizeof head);
    if (status != WIRE_OK) return status;
    call.stream = head.log.id;
    backup_download_begin(download, call, head.log.bytes);
    return copy_blocks(handle, backup, download, sizeof head + head.snapshot.bytes);
}

enum conclave_status conclave_backup_without_leader(conclave_t *handle,
                                                    struct conclave_backup_sink *backup,
                                                    uint16_t *node) {
    if (!SIZED_FITS(backup)) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    POSTPONE_CANCEL();
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (handle_calls_back(handle)) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    struct backup_download *download = new_download(handle);
    if (!download) return CONCLAVE_SYSTEM;
    const struct local_choice choice = choose_newest_node(handle);
    // A node that has denied it is asked again, so that conclave_problem() explains its answer.
    bool asks = choice.status == WIRE_OK || choice.status == WIRE_DENIED;
    enum wire_status_code status = asks ? WIRE_COMPACTED : choice.status;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == WIRE_COMPACTED; i++)
        status = copy_local(handle, backup, download, choice.endpoint);
    free(download);
    if (node) *node = choice.head.node;
    return (enum conclave_status)status;
}
