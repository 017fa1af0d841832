// Reads a stream of a backup from the cluster, one block at a time. The requests for the pieces of
// a block are open together. conclave_backup() and the gateway's etcd Snapshot call both use this
// code. Each of them asks the cluster for a stream, supplies `start`, and stores the blocks:
//
//     backup_download_begin(download, call, total);
//     while (backup_download_next_block(download)) {
//         while (!backup_download_fill(download)) ... wait for answers ...
//         if (download->status != WIRE_OK) ... fail; after WIRE_COMPACTED, begin again ...
//         ... store download->bytes of download->block ...
//     }
#ifndef CONCLAVE_CLIENT_BACKUP_DOWNLOAD_H
#define CONCLAVE_CLIENT_BACKUP_DOWNLOAD_H

#include <string.h>

#include "base.h"
#include "common/types.h"

#define BACKUP_BLOCK_PIECES ((WIRE_BACKUP_BLOCK + WIRE_BACKUP_BYTES - 1) / WIRE_BACKUP_BYTES)
// How long to wait for a snapshot while the cluster answers. Writing a snapshot takes longer with a
// larger state, and in the Byzantine mode so does the pause before it, whatever the timeout is.
#define BACKUP_WAIT_NS (300 * SECOND_NS)

struct backup_download { // the caller zeroes the struct, and sets the first four fields
    // Starts a request, as engine_start() does.
    enum wire_status_code (*start)(void *context, const struct engine_call *call,
                                   engine_done_fn done, void *piece);
    void (*on_answer)(void *context); // runs after each answer, and may free the download; or NULL
    void *context;
    uint32_t open_max; // requests

    struct engine_call call;      // the request for a piece, without its offset
    uint64_t total;               // bytes of the stream
    uint64_t offset;              // of the block in the stream
    uint32_t bytes, asked;        // the length of the block, and how much of it has been requested
    uint32_t open;                // requests
    enum wire_status_code status; // of the first request that failed
    struct backup_piece {
        struct backup_download *download;
        uint32_t at; // in the block
    } pieces[BACKUP_BLOCK_PIECES];
    uint8_t block[WIRE_BACKUP_BLOCK];
};

static inline void backup_download_begin(struct backup_download *download, struct engine_call call,
                                         uint64_t total) {
    download->call = call;
    download->total = total;
    download->offset = download->bytes = 0;
    download->status = WIRE_OK;
}

// False: the stream has no further block.
static inline bool backup_download_next_block(struct backup_download *download) {
    download->offset += download->bytes;
    download->bytes = (uint32_t)min_u64(download->total - download->offset, WIRE_BACKUP_BLOCK);
    download->asked = 0;
    return download->bytes > 0;
}

// An answer is longer than the piece if the stream has grown since the copy began.
static inline void backup_download_take_piece(void *context, const struct engine_result *result) {
    const struct backup_piece *piece = context;
    struct backup_download *download = piece->download;
    uint32_t bytes = min_u32(download->bytes - piece->at, WIRE_BACKUP_BYTES);
    if (download->status == WIRE_OK) download->status = result->status;
    if (download->status == WIRE_OK && result->value_length < bytes)
        download->status = WIRE_COMPACTED;
    if (download->status == WIRE_OK) memcpy(download->block + piece->at, result->value, bytes);
    download->open--;
    if (download->on_answer) download->on_answer(download->context);
}

// Requests as many further pieces as the limits allow. True: no request is open any more, because
// the block is complete or a request has failed.
static inline bool backup_download_fill(struct backup_download *download) {
    while (download->status == WIRE_OK && download->open < download->open_max &&
           download->asked < download->bytes) {
        struct backup_piece *piece = &download->pieces[download->asked / WIRE_BACKUP_BYTES];
        *piece = (struct backup_piece){download, download->asked};
        struct engine_call call = download->call;
        call.offset = download->offset + download->asked;
        enum wire_status_code status =
            download->start(download->context, &call, backup_download_take_piece, piece);
        if (status == ENGINE_LIMIT && download->open > 0) break;
        download->status = status;
        download->open += status == WIRE_OK;
        download->asked += WIRE_BACKUP_BYTES;
    }
    return download->open == 0;
}

#endif
