// Moves a checkpoint to a node that is far behind, or whose state is wrong. It asks one other node for one block after
// the other. The last block is written only if the digest of all is right, so nothing false is ever loaded.
#include "checkpoint_internal.h"

#define BLOCK_PARTS ((STORE_SNAPSHOT_BYTES + WIRE_BFT_CHUNK_BYTES - 1) / WIRE_BFT_CHUNK_BYTES)
static_assert(BLOCK_PARTS < 64, "a bit for each");

// ---------------------------------------------------------------- sending

// A wrong byte would get this node accused. So nothing is sent from a file that may have been replaced.
static bool can_answer(const struct checkpoints *checkpoints,
                       const struct wire_bft_chunk *question) {
    return question->index == checkpoints->shared->newest.index &&
           question->offset < checkpoints->shared->newest.bytes &&
           question->offset % STORE_SNAPSHOT_BYTES == 0 &&
           snapshot_stream_stays(checkpoints->shared);
}

void transfer_serve(struct checkpoints *checkpoints) {
    const struct wire_members *voters = &checkpoints->core->replica.voters;
    for (uint32_t i = 1; i <= voters->count && !checkpoints->transfers.reads &&
                         writer_can_lend(checkpoints->writer);
         i++) {
        uint32_t voter = (checkpoints->transfers.served + i) % voters->count;
        struct wire_bft_chunk *question = &checkpoints->transfers.questions[voter];
        if (question->wanted == 0) continue;
        if (can_answer(checkpoints, question)) {
            struct store_request *request = writer_lend(checkpoints->writer);
            request->type = STORE_SNAPSHOT_READ;
            request->snapshot.offset = question->offset;
            request->snapshot.peer = voters->list[voter].id;
            writer_submit(checkpoints->writer, request);
            checkpoints->transfers.reads = true;
            checkpoints->transfers.served = voter;
            checkpoints->transfers.answering = *question;
            checkpoints->asked_ns = checkpoints->core->now_ns;
        } else {
            core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
        }
        question->wanted = 0;
    }
}

void transfer_read(struct checkpoints *checkpoints, struct store_request *request) {
    const struct wire_bft_chunk *question = &checkpoints->transfers.answering;
    checkpoints->transfers.reads = false;
    if (request->status != 0 && can_answer(checkpoints, question))
        checkpoints->shared->unreadable = true;
    for (uint32_t at = 0; at < request->bytes && can_answer(checkpoints, question);
         at += WIRE_BFT_CHUNK_BYTES) {
        uint32_t bytes = min_u32(request->bytes - at, WIRE_BFT_CHUNK_BYTES);
        const struct wire_bft_chunk part = {{WIRE_BFT_CHUNK, (uint16_t)(sizeof part + bytes)},
                                            question->index,
                                            question->offset + at};
        if (question->wanted >> at / WIRE_BFT_CHUNK_BYTES & 1)
            bft_io_send(checkpoints->io,
                        &(struct bft_message){1u << checkpoints->transfers.served, bytes,
                                              &part.head, request->data + at});
    }
    writer_take_back(checkpoints->writer, request);
}

// ---------------------------------------------------------------- receiving

static bool is_needed(const struct checkpoints *checkpoints, const struct bft_checkpoint *offered) {
    uint64_t index = offered->point.index;
    return checkpoints->diverged ? index >= checkpoints->last.index
                                 : index > bft_commit(checkpoints->core->replica.bft);
}

// The nodes take turns, so a liar costs one attempt.
void transfer_choose(struct checkpoints *checkpoints) {
    const struct core *core = checkpoints->core;
    if (checkpoints->shared->job != JOB_NONE ||
        !(checkpoints->diverged || bft_needs_checkpoint(core->replica.bft, core->now_ns)))
        return;
    for (uint32_t i = 1; i <= core->replica.voters.count; i++) {
        uint32_t voter = (checkpoints->transfers.in.source + i) % core->replica.voters.count;
        const struct bft_checkpoint *offered = &checkpoints->offers[voter].stored;
        if (voter == core->replica.voter || offered->bytes == 0 ||
            !is_needed(checkpoints, offered) ||
            bft_peer(core->replica.bft, voter, core->now_ns) == NULL ||
            checkpoint_vouchers(checkpoints, offered) <
                bft_vouchers_needed(core->replica.bft, &offered->point))
            continue;
        checkpoints->transfers.in = (struct checkpoint_transfer){.goal = *offered, .source = voter};
        checkpoints->transfers.in.until_ns = core->now_ns + 2 * core->options.election_ns;
        cipher_hash_begin(&checkpoints->hash);
        checkpoints->shared->job = JOB_RECEIVE;
        return;
    }
}

static bool has_right_digest(struct checkpoints *checkpoints) {
    uint8_t digest[BFT_DIGEST_BYTES];
    cipher_hash_end(&checkpoints->hash, digest);
    return memcmp(digest, checkpoints->transfers.in.goal.digest, sizeof digest) == 0;
}

static void write_block(struct checkpoints *checkpoints) {
    struct checkpoint_transfer *transfer = &checkpoints->transfers.in;
    const struct bft_point *point = &transfer->goal.point;
    struct store_request *block = transfer->block;
    uint64_t offset = transfer->offset;
    bool final = (transfer->offset += block->bytes) == transfer->goal.bytes;
    cipher_hash_add(&checkpoints->hash, block->data, block->bytes);
    if (final && !has_right_digest(checkpoints)) {
        bft_io_accuse(checkpoints->io, transfer->source, BFT_LIE_CHECKPOINT);
        transfer->failed = true;
        return;
    }
    block->snapshot.install = !bft_has(checkpoints->core->replica.bft, point);
    snapshot_submit(checkpoints->shared, block,
                    &(struct snapshot_id){point->index, point->view, point->time_ns}, offset,
                    final);
    transfer->block = NULL;
    transfer->in_flight++;
    transfer->ask_ns = UINT64_MAX;
    // A source that is slower than this on average is given up.
    transfer->until_ns = min_u64(transfer->until_ns + checkpoints->core->options.election_ns / 2,
                                 checkpoints->core->now_ns + SNAPSHOT_GIVE_UP_NS);
    checkpoints->replaces = final;
    if (final) checkpoints->shared->job = JOB_INSTALL;
}

static bool take_part(struct checkpoint_transfer *transfer, const struct wire_bft_chunk *chunk) {
    uint64_t at = chunk->offset - transfer->offset;
    if (transfer->block == NULL || chunk->index != transfer->goal.point.index ||
        at >= transfer->block->bytes || at % WIRE_BFT_CHUNK_BYTES != 0)
        return false;
    uint32_t bytes = min_u32(transfer->block->bytes - (uint32_t)at, WIRE_BFT_CHUNK_BYTES);
    if (chunk->head.length != sizeof *chunk + bytes) return false;
    memcpy(transfer->block->data + at, chunk + 1, bytes);
    transfer->missing &= ~(1ull << at / WIRE_BFT_CHUNK_BYTES);
    return true;
}

void transfer_on_chunk(struct checkpoints *checkpoints, uint32_t voter,
                       const struct wire_bft_chunk *chunk) {
    if (chunk->wanted != 0)
        checkpoints->transfers.questions[voter] = *chunk;
    else if (voter != checkpoints->transfers.in.source ||
             !take_part(&checkpoints->transfers.in, chunk))
        core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
}

static void ask_for_block(struct checkpoints *checkpoints) {
    struct checkpoint_transfer *transfer = &checkpoints->transfers.in;
    uint64_t now_ns = checkpoints->core->now_ns;
    if (transfer->block != NULL && now_ns < transfer->ask_ns) return;
    transfer->ask_ns = now_ns + checkpoints->core->options.election_ns / 16;
    if (transfer->block == NULL) {
        if ((transfer->block = writer_lend(checkpoints->writer)) == NULL) return;
        transfer->block->bytes =
            (uint32_t)min_u64(transfer->goal.bytes - transfer->offset, STORE_SNAPSHOT_BYTES);
        transfer->missing =
            (1ull << (transfer->block->bytes + WIRE_BFT_CHUNK_BYTES - 1) / WIRE_BFT_CHUNK_BYTES) -
            1;
    }
    const struct wire_bft_chunk question = {{WIRE_BFT_CHUNK, sizeof question},
                                            transfer->goal.point.index,
                                            transfer->offset,
                                            transfer->missing};
    bft_io_send(checkpoints->io,
                &(struct bft_message){.voters = 1u << transfer->source, .head = &question.head});
}

void transfer_step(struct checkpoints *checkpoints) {
    struct checkpoint_transfer *transfer = &checkpoints->transfers.in;
    const struct bft_checkpoint *offered = &checkpoints->offers[transfer->source].stored;
    transfer->failed |= !is_needed(checkpoints, &transfer->goal);
    if (!transfer->failed && transfer->block != NULL && transfer->missing == 0)
        write_block(checkpoints);
    if (checkpoints->shared->job == JOB_INSTALL) return;
    transfer->failed |= checkpoints->core->now_ns >= transfer->until_ns ||
                        offered->point.index > transfer->goal.point.index;
    if (!transfer->failed) {
        ask_for_block(checkpoints);
        return;
    }
    writer_take_back(checkpoints->writer, transfer->block);
    transfer->block = NULL;
    transfer->ask_ns = UINT64_MAX;
    if (transfer->in_flight > 0) return;
    checkpoints->shared->job = JOB_NONE;
    core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
}

uint64_t transfer_wake_ns(const struct checkpoints *checkpoints) {
    return checkpoints->transfers.in.ask_ns;
}

void transfer_written(struct checkpoints *checkpoints, struct store_request *request) {
    struct checkpoint_transfer *transfer = &checkpoints->transfers.in;
    transfer->in_flight--;
    if (request->status != 0) {
        core_count(checkpoints->core, CONSENSUS_COUNT_SNAPSHOTS_FAILED, !transfer->failed);
        transfer->failed = true;
        if (request->snapshot.final) checkpoints->shared->job = JOB_RECEIVE;
    } else if (request->snapshot.final) {
        snapshot_set_newest(checkpoints->shared, request);
        checkpoints_begin(checkpoints, &transfer->goal);
        checkpoint_stored(checkpoints, &transfer->goal);
        checkpoints->diverged = false;
        snapshot_restore_begin(checkpoints->shared);
        core_count(checkpoints->core, CONSENSUS_COUNT_SNAPSHOTS_RECEIVED, 1);
    }
    writer_take_back(checkpoints->writer, request);
}
