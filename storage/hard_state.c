// The hard state: term and vote, and what else a node must not forget (struct
// hard_state_extension).
//
// There are two copies in separate blocks, written one after the other. So a power failure leaves
// at least one whole. Before a hard state is reported as durable, both copies have it, so it
// survives damage to one of them. The valid copy with the higher sequence counts. A start makes the
// other one equal to it.
//
// The first start writes a hard state with sequence 1 and no term. Otherwise a log whose hard state
// was deleted would look like a log whose first entry was durable before the first term.
#include "store_internal.h"

struct hard_state_copy {
    struct hard_state_block block;
    struct hard_state_extension more; // zeros: written by format 1
};
static_assert(offsetof(struct hard_state_copy, more) == sizeof(struct hard_state_block),
              "the extension follows the block on disk");
static_assert(sizeof(struct hard_state_copy) <= HARD_STATE_SECTOR,
              "devices write a sector completely or not at all");

// `sector` starts with struct hard_state_copy. Later releases may have added fields after it.
static bool extension_sound(const uint8_t sector[HARD_STATE_SECTOR]) {
    struct hard_state_copy copy;
    uint8_t plain[HARD_STATE_SECTOR];
    memcpy(&copy, sector, sizeof copy);
    memcpy(plain, sector, sizeof plain);
    uint32_t bytes = (uint32_t)sizeof copy.block + copy.more.bytes;
    if (copy.more.magic != HARD_EXTENSION_MAGIC || bytes < sizeof copy || bytes > sizeof plain)
        return false;
    memset(plain + offsetof(struct hard_state_copy, more.crc), 0, sizeof copy.more.crc);
    return store_crc(plain, bytes) == copy.more.crc;
}

static bool all_zero(const uint8_t *bytes, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (bytes[i] != 0) return false;
    return true;
}

static bool read_copy(struct disk *disk, uint8_t *bytes, uint32_t number,
                      struct hard_state_copy *copy, bool *blank) {
    int32_t got =
        disk->ops->read(disk, STORE_FILE_HARD, (uint64_t)number * STORE_BLOCK, bytes, STORE_BLOCK);
    *blank = got == (int32_t)STORE_BLOCK && all_zero(bytes, STORE_BLOCK);
    if (got != (int32_t)STORE_BLOCK) return false;
    memcpy(copy, bytes, sizeof *copy);
    struct hard_state_block plain = copy->block;
    plain.crc = 0;
    if (copy->block.magic != HARD_STATE_MAGIC || copy->block.version != WAL_VERSION ||
        copy->block.crc != store_crc(&plain, sizeof plain))
        return false;
    // If the extension is damaged, the whole copy is invalid: the other one has both.
    const uint8_t *behind = bytes + sizeof copy->block;
    if (all_zero(behind, HARD_STATE_SECTOR - (uint32_t)sizeof copy->block)) return true;
    return extension_sound(bytes);
}

static uint32_t newest_of(const struct hard_state_copy copies[2], const bool valid[2]) {
    return !valid[0] || (valid[1] && copies[1].block.sequence > copies[0].block.sequence);
}

bool hard_state_read(struct disk *disk, uint8_t *block, struct hard_state_block *state,
                     struct hard_state_extension *more) {
    struct hard_state_copy copies[2];
    bool blank, valid[2];
    for (uint32_t i = 0; i < 2; i++) valid[i] = read_copy(disk, block, i, &copies[i], &blank);
    if (!valid[0] && !valid[1]) return false;
    uint32_t newest = newest_of(copies, valid);
    *state = copies[newest].block;
    *more = copies[newest].more;
    return true;
}

static void fill_block(struct store *store, uint64_t sequence, uint64_t term, uint16_t vote,
                       uint16_t flags) {
    struct hard_state_copy copy = {
        .block = {.magic = HARD_STATE_MAGIC,
                  .version = WAL_VERSION,
                  .node = store->options.node,
                  .cluster = store->options.cluster,
                  .group = store->options.group,
                  .sequence = sequence,
                  .term = term,
                  .vote = vote,
                  .flags = flags},
        .more = store->more,
    };
    copy.block.crc = store_crc(&copy.block, sizeof copy.block);
    copy.more.crc = 0;
    copy.more.crc = store_crc(&copy, sizeof copy);
    memset(store->hard_block, 0, STORE_BLOCK);
    memcpy(store->hard_block, &copy, sizeof copy);
    store->hard_sequence = sequence;
}

// The copies take turns, so the older one is overwritten first.
static uint64_t copy_offset(const struct store *store, uint32_t copies) {
    return (store->hard_sequence + copies) % 2 * STORE_BLOCK;
}

// Blocks. Writes both copies, first over the older or damaged one.
static int write_both(struct store *store, char *error) {
    for (uint32_t i = 0; i < 2; i++) {
        uint64_t offset = (store->found.hard_first + i) % 2 * STORE_BLOCK;
        int32_t put = store->disk->ops->write(store->disk, STORE_FILE_HARD, offset,
                                              store->hard_block, STORE_BLOCK);
        if (put == (int32_t)STORE_BLOCK) continue;
        snprintf(error, STORE_ERROR_BYTES, "cannot write hard-state: %s: check the disk",
                 strerror(put < 0 ? -put : EIO));
        return put < 0 ? put : -EIO;
    }
    return 0;
}

int hard_state_open(struct store *store, struct store_recovered *recovered, char *error) {
    int result = store_open_file(store, STORE_FILE_HARD, "hard-state", 2ull * STORE_BLOCK, error);
    if (result < 0) return result;
    struct hard_state_copy copies[2];
    bool blank[2], valid[2];
    for (uint32_t i = 0; i < 2; i++)
        valid[i] = read_copy(store->disk, store->hard_block, i, &copies[i], &blank[i]);
    // No valid copy, and one is all zeros: either the first write was interrupted, and the
    // directory was never used, or both copies are damaged. The other files show which: see
    // condition.c.
    store->found.hard_blank = blank[0] || blank[1];
    store->found.hard_known = valid[0] || valid[1];
    if (!store->found.hard_known) return 0;
    uint32_t newest = newest_of(copies, valid);
    const struct hard_state_block *best = &copies[newest].block;
    store->found.hard_first = 1 - newest;
    store->found.hard_same =
        valid[0] && valid[1] && memcmp(&copies[0], &copies[1], sizeof copies[0]) == 0;
    store->found.hard_flags = best->flags;
    store->found.more = copies[newest].more;
    store->hard_sequence = best->sequence;
    recovered->existed = best->sequence > 1;
    recovered->term = store->found.term = best->term;
    recovered->vote = best->vote;
    return 0;
}

// At start: records the directory's condition in both copies, before damage can be overwritten.
int hard_state_settle(struct store *store, const struct store_recovered *recovered, char *error) {
    struct hard_state_copy was, now;
    bool unsafe = recovered->condition == STORE_LOST || recovered->condition == STORE_MOVED ||
                  recovered->floor_index > 0;
    uint16_t flags = store->found.hard_flags | (unsafe ? HARD_STATE_RECOVERING : 0);
    uint64_t sequence = store->hard_sequence;
    // Sequence 1 means that the node has not voted or acknowledged anything yet.
    if (sequence == 0) sequence = recovered->existed ? 2 : 1;
    memcpy(&was, store->hard_block, sizeof was); // only used if both copies are equal
    fill_block(store, sequence, recovered->term, recovered->vote, flags);
    memcpy(&now, store->hard_block, sizeof now);
    // With a new sequence, the mark of the last stop is never final again.
    bool outdates_mark = sequence > 1 && (store->end.mark.flags & LOG_END_FINAL);
    if (store->found.hard_same && memcmp(&was, &now, sizeof now) == 0 && !outdates_mark) return 0;
    if (sequence > 1) fill_block(store, sequence + 1, recovered->term, recovered->vote, flags);
    return write_both(store, error);
}

int hard_state_put(struct store *store, uint64_t term, uint16_t vote, uint16_t flags, char *error) {
    assert(store->hard_request == NULL && "a write in flight uses the same block");
    fill_block(store, store->hard_sequence + 1, term, vote, flags);
    int result = write_both(store, error);
    if (result == 0) store->hard_durable = store->hard_sequence;
    return result;
}

// A node that takes back its term or its vote can help to elect two leaders. Only the Byzantine mode
// begins again with view 0, if the disk is blank or has no log.
static void assert_keeps_promises(const struct store *store, const struct raft_hard_state *next) {
    const struct hard_state_block *last = (const void *)store->hard_block;
    if (store->options.group & STORE_GROUP_BFT &&
        (store->options.memory || store->more.condition == STORE_BLANK))
        return;
    assert(next->term >= last->term && "the term never goes back");
    assert((next->term > last->term || last->vote == 0 || next->vote == last->vote) &&
           "a node votes once in a term");
}

bool hard_state_write(struct store *store, struct store_request *request) {
    if (store->hard_request != NULL) return false;
    const struct raft_hard_state *wanted = &request->hard_state;
    assert_keeps_promises(store, wanted);
    // Programs of format 1 do not know floors. With this flag, they wait for a leader.
    bool unsafe = wanted->recovering || wanted->floor_index > 0;
    uint16_t flags = (uint16_t)((unsafe ? HARD_STATE_RECOVERING : 0) |
                                (store->options.memory ? HARD_STATE_MEMORY : 0));
    store->more.condition = (uint16_t)condition_after(store, wanted->recovering);
    store->more.promise_us = wanted->promise_us;
    store->more.cluster_uid = wanted->cluster_uid;
    store->more.floor_term = wanted->floor_term;
    store->more.floor_index = wanted->floor_index;
    store->more.flags = wanted->seed_node ? HARD_SEED_NODE : 0;
    fill_block(store, store->hard_sequence + 1, wanted->term, wanted->vote, flags);
    store->hard_request = request;
    store->hard_copies = 0;
    hard_state_move(store);
    STORE_COUNT(store, HARD_STATES, 1);
    return true;
}

void hard_state_move(struct store *store) { // submits the write of the next copy, if one is due
    if (store->hard_request == NULL || store->hard_moving) return;
    store->hard_moving = store->disk->ops->submit_write(
        store->disk, STORE_FILE_HARD, copy_offset(store, store->hard_copies), store->hard_block,
        STORE_BLOCK, COOKIE(COOKIE_HARD, 0));
}

void hard_state_landed(struct store *store, int32_t result) {
    struct store_request *request = store->hard_request;
    assert(request != NULL && store->hard_moving);
    store->hard_moving = false;
    if (result == (int32_t)STORE_BLOCK && ++store->hard_copies < 2) {
        hard_state_move(store);
        return;
    }
    store->hard_request = NULL;
    if (result == (int32_t)STORE_BLOCK)
        store->hard_durable = store->hard_sequence;
    else
        store_failed(store, result);
    store_finish(store, request, result == (int32_t)STORE_BLOCK ? 0 : result < 0 ? result : -EIO);
}
