// Damage without a trace. No reader of one disk can notice two kinds of loss, because the disk
// looks as if power had failed before the write was acknowledged:
//
//   - the newest batches of the log are lost, and neither a later batch nor the mark beside the log
//     says that they had been durable;
//   - both copies of a hard state are lost, but an older one is still there.
//
// A mark after each write would show it, but would cost a second write. The existing mark is
// written a little later. The ledger knows when a disk is in this state. Then the run does not let
// its machine stop until a later batch has left evidence.
//
// A mark that is damaged or missing still counts as evidence, because its node notices the damage.
#include "sim_ledger.h"

#include <stdlib.h>
#include <string.h>

static bool later(struct ledger_batch a, struct ledger_batch b) {
    return a.boot_count > b.boot_count || (a.boot_count == b.boot_count && a.sequence > b.sequence);
}

// The number of the segment; -1: the ledger does not track this file.
static int segment_of(const char *file) {
    int segment = strncmp(file, "wal-", 4) == 0 ? atoi(file + 4) : -1;
    return segment < (int)LEDGER_SEGMENTS ? segment : -1;
}

static const struct wal_batch_header *batch_in(const void *content) {
    const struct wal_batch_header *header = content;
    return header->magic == WAL_MAGIC ? header : NULL;
}

static const struct hard_state_block *hard_in(const void *content) {
    const struct hard_state_block *block = content;
    return block->magic == HARD_STATE_MAGIC ? block : NULL;
}

static struct ledger_batch marked_in(const void *content) {
    const struct log_end_block *block = content;
    if (block->magic != LOG_END_MAGIC) return (struct ledger_batch){0};
    return (struct ledger_batch){block->boot_count, block->sequence};
}

static bool is_mark(const char *file, uint64_t offset) {
    return strcmp(file, "log-end") == 0 && offset < 2ull * STORE_BLOCK;
}

void ledger_landed(struct sim_ledger *ledger, const char *file, uint64_t offset,
                   const void *content, uint32_t bytes) {
    int segment = segment_of(file);
    if (strcmp(file, "hard-state") == 0 && offset < 2ull * STORE_BLOCK) {
        const struct hard_state_block *block = hard_in(content);
        ledger->hard_copy[offset / STORE_BLOCK] = block != NULL ? block->sequence : 0;
    }
    if (is_mark(file, offset)) ledger->mark[offset / STORE_BLOCK] = marked_in(content);
    const struct wal_batch_header *header = batch_in(content);
    if (segment < 0 || header == NULL) return;
    struct ledger_batch batch = {header->boot_count, header->sequence};
    for (uint64_t at = offset; at < offset + bytes && at / STORE_BLOCK < LEDGER_BLOCKS;
         at += STORE_BLOCK) {
        ledger->owner[segment][at / STORE_BLOCK] = batch;
        ledger->proof[segment][at / STORE_BLOCK] = (struct ledger_batch){0};
    }
    if (offset / STORE_BLOCK < LEDGER_BLOCKS)
        ledger->proof[segment][offset / STORE_BLOCK] =
            (struct ledger_batch){header->boot_count, header->durable};
}

// The newest batch that an existing one proves to have been durable.
static struct ledger_batch evidence(const struct sim_ledger *ledger) {
    struct ledger_batch newest = ledger->mark[later(ledger->mark[1], ledger->mark[0])];
    for (uint32_t s = 0; s < LEDGER_SEGMENTS; s++)
        for (uint32_t b = 0; b < LEDGER_BLOCKS; b++)
            if (later(ledger->proof[s][b], newest)) newest = ledger->proof[s][b];
    return newest;
}

void ledger_unreadable(struct sim_ledger *ledger, const char *file, uint64_t offset) {
    int segment = segment_of(file);
    uint64_t block = offset / STORE_BLOCK;
    if (segment >= 0 && block < LEDGER_BLOCKS)
        ledger->proof[segment][block] = (struct ledger_batch){0};
}

void ledger_reported(struct sim_ledger *ledger, const char *file, const void *content) {
    const struct hard_state_block *block = hard_in(content);
    if (strcmp(file, "hard-state") != 0 || block == NULL) return;
    ledger->hard_copies = block->sequence == ledger->hard_written ? ledger->hard_copies + 1 : 1;
    ledger->hard_written = block->sequence;
    if (ledger->hard_copies != 2) return;
    ledger->hard_durable = block->sequence;
    ledger->hard_term = block->term;
    ledger->hard_recovering = (block->flags & HARD_STATE_RECOVERING) != 0;
}

static void note_damaged(struct sim_ledger *ledger, struct ledger_batch batch) {
    if (later(batch, ledger->damaged)) ledger->damaged = batch;
}

void ledger_missing(struct sim_ledger *ledger, const char *file, const void *content) {
    const struct wal_batch_header *header = batch_in(content);
    if (segment_of(file) < 0 || header == NULL) return;
    note_damaged(ledger, (struct ledger_batch){header->boot_count, header->sequence});
}

void ledger_damaged(struct sim_ledger *ledger, const char *file, uint64_t offset, uint32_t bytes) {
    int segment = segment_of(file);
    for (uint64_t at = offset & ~(uint64_t)(STORE_BLOCK - 1); at < offset + bytes;
         at += STORE_BLOCK) {
        uint64_t block = at / STORE_BLOCK;
        if (segment >= 0 && block < LEDGER_BLOCKS) {
            note_damaged(ledger, ledger->owner[segment][block]);
            ledger->proof[segment][block] = (struct ledger_batch){0};
        }
        if (strcmp(file, "hard-state") == 0 && block < 2) ledger->hard_copy[block] = 0;
    }
}

void ledger_gone(struct sim_ledger *ledger, const char *file, uint64_t offset) {
    int segment = segment_of(file);
    for (uint64_t block = offset / STORE_BLOCK; segment >= 0 && block < LEDGER_BLOCKS; block++)
        ledger->owner[segment][block] = ledger->proof[segment][block] = (struct ledger_batch){0};
    for (uint64_t copy = offset / STORE_BLOCK; copy < 2 && strcmp(file, "hard-state") == 0; copy++)
        ledger->hard_copy[copy] = 0;
}

void ledger_set_back(struct sim_ledger *ledger, const struct sim_ledger *copy, const char *file) {
    int segment = segment_of(file);
    if (segment >= 0) {
        memcpy(ledger->owner[segment], copy->owner[segment], sizeof ledger->owner[segment]);
        memcpy(ledger->proof[segment], copy->proof[segment], sizeof ledger->proof[segment]);
    }
    if (strcmp(file, "log-end") == 0) memcpy(ledger->mark, copy->mark, sizeof ledger->mark);
    if (strcmp(file, "hard-state") != 0) return;
    memcpy(ledger->hard_copy, copy->hard_copy, sizeof ledger->hard_copy);
    ledger->hard_durable = copy->hard_durable;
}

bool ledger_newest(const struct sim_ledger *ledger, bool proved, uint32_t *segment,
                   uint64_t *offset) {
    struct ledger_batch newest = {0}, known = evidence(ledger);
    for (uint32_t s = 0; s < LEDGER_SEGMENTS; s++)
        for (uint32_t b = 0; b < LEDGER_BLOCKS; b++) {
            struct ledger_batch batch = ledger->owner[s][b];
            if (!later(batch, newest) || (proved && later(batch, known))) continue;
            newest = batch;
            *segment = s;
            *offset = (uint64_t)b * STORE_BLOCK;
        }
    return newest.boot_count > 0;
}

bool ledger_blind(const struct sim_ledger *ledger) {
    uint64_t a = ledger->hard_copy[0], b = ledger->hard_copy[1];
    uint64_t best = a > b ? a : b;
    if (best > 0 && best < ledger->hard_durable) return true;
    return ledger->damaged.boot_count > 0 && later(ledger->damaged, evidence(ledger));
}
