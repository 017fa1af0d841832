// Fuzz target: recovery of the log. The input is a program for a tiny disk. It describes the
// contents of the files when the node starts, as operations, so that a mutated input is still
// meaningful.
//
// First the store itself creates a valid directory with the operations below, so magic numbers,
// checksums and the hash chain are right. Then bytes are damaged, blocks are moved, and raw bytes
// overwrite parts of files. Then the store opens the directory and replays it.
//
// clang-format off
//   'a' n b       append n entries (1 to 8) of length b * 5
//   'c' n         n + 1 writes are in flight; the bits of n tell which ones land; then a crash
//   's'           snapshot of all durable entries
//   'i'           install a snapshot that is newer than the log
//   'j' n         the same, but n writes land, then a crash
//   't'           higher term
//   'e'           write the mark beside the log
//   'b'           clean restart
//   'x' f o m     flip bits m at o * 61 in file f
//   'z' f o       clear the block
//   'd' f o       cut the file there; o is 0: remove it
//   'm' f o p     copy the block at o to p (misdirected or stale write)
//   'r' f o ...   overwrite file f from block o on with the rest of the input; the first byte tells
//                 whether its checksums are corrected
// clang-format on
//
// For all inputs: nothing crashes or reads out of bounds. Replay returns entries that were appended
// here (their contents show it), at consecutive indices, or reports that the directory is damaged.
// They are the newest entries, except as check_entries() says, and never a mix of two logs.
// Raw bytes with valid checksums may create new entries. Then only the first rule applies.
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "disk_memory.h"
#include "fuzz.h"
#include "store_internal.h"

#define SEGMENTS      3u
#define SEGMENT_BYTES (4u * STORE_BATCH_BYTES)
#define INDEX_MAX     4096u

struct contents {      // the beginning of an entry
    uint64_t body;     // made of its index and the number of its append
    uint64_t previous; // body of the entry that it followed
};

static struct {
    struct disk *disk;
    void *memory;
    struct store *store;
    struct store_recovered found;
    struct store_request append, hard, snapshot;
    uint64_t last, durable, term, body;
    uint64_t written; // end of the newest append: a cut only matters once it is overwritten
    uint64_t highest_snapshot;
    uint64_t bodies[INDEX_MAX]; // newest entry that was appended at an index
    bool damaged;               // something other than a crash has changed bytes
    bool invented;
    bool cut; // a start has found the log damaged, so the rest of an earlier log may be on the disk
    // Replay.
    uint64_t first_seen, last_seen;
    uint64_t seen[INDEX_MAX];
} f;

static const struct store_options options = {
    .cluster = 7, .node = 1, .segment_bytes = SEGMENT_BYTES, .segment_count = SEGMENTS};

static bool take(void *context, uint64_t index, const struct raft_entry *entry) {
    (void)context;
    uint8_t sum = 0;
    for (uint32_t i = 0; i < entry->length; i++) sum ^= ((const uint8_t *)entry->data)[i];
    __asm__ volatile("" : : "r"(sum)); // reads every byte
    MUST(entry->length <= RAFT_ENTRY_MAX);
    if (f.invented) return true;
    struct contents contents;
    MUST(index > 0 && index < INDEX_MAX && entry->length >= sizeof contents);
    memcpy(&contents, entry->data, sizeof contents);
    uint64_t body = contents.body;
    MUST(body % INDEX_MAX == index && body / INDEX_MAX <= f.body); // it was appended here
    f.seen[index] = body;
    uint64_t covered = f.found.snapshot_index; // earlier entries may be in the snapshot
    MUST(f.last_seen == 0 || index <= (f.last_seen > covered ? f.last_seen : covered) + 1);
    MUST(f.last_seen == 0 || index <= covered + 1 || contents.previous == f.seen[index - 1]);
    MUST(entry->term >= 1 && entry->term <= f.term);
    if (f.first_seen == 0 || index < f.first_seen) f.first_seen = index;
    f.last_seen = index;
    return true;
}

static void take_remnant(void *context, const struct store_remnant *remnant) {
    MUST(remnant->index > f.found.snapshot_index && remnant->entry.length <= RAFT_ENTRY_MAX);
}

// If damage cuts the log, and more damage hides what has replaced its rest, that rest can come back
// behind a snapshot. The store must then report the damage: see store_replay().
//
// A second flip can undo the first. The start then finds a snapshot that the last one had to skip.
static void check_entries(uint64_t reached) {
    uint64_t covered = f.found.snapshot_index;
    if (f.cut && covered <= f.highest_snapshot) f.written = max_u64(f.written, covered);
    bool newest = reached <= f.written, reported = f.store->shown.loss;
    MUST(f.first_seen <= covered + 1 || f.found.damaged);
    for (uint64_t i = f.first_seen; i > 0 && i <= f.last_seen; i++) {
        if (i <= covered) continue;
        newest &= f.seen[i] == f.bodies[i];
        f.bodies[i] = f.seen[i];
    }
    MUST(newest || (f.cut && covered > 0 && reported));
    if (!newest) f.written = reached;
    f.cut |= reported;
}

// False: the directory is refused.
static bool boot(void) {
    struct store_options o = options;
    char error[STORE_ERROR_BYTES] = "";
    o.disk = f.disk;
    f.first_seen = f.last_seen = 0;
    disk_memory_crash(f.disk);
    memset(f.memory, 0, store_bytes(&o));
    if (store_open(f.memory, &o, &f.store, &f.found, error) != 0) {
        MUST(error[0] != 0);
        MUST(f.damaged); // a crash alone never leads to a refusal
        return false;
    }
    if (store_replay(f.store, take, NULL) != 0) {
        MUST(f.damaged);
        return false;
    }
    if (f.found.floor_index != 0) store_remnants(f.store, take_remnant, NULL);
    uint8_t *chunk = f.snapshot.data;
    for (uint64_t at = 0; at < f.found.snapshot_bytes; at += STORE_SNAPSHOT_BYTES)
        if (store_snapshot_load(f.store, at, chunk, STORE_SNAPSHOT_BYTES) <= 0) {
            MUST(f.damaged);
            return false;
        }
    uint64_t reached = f.last_seen > f.found.snapshot_index ? f.last_seen : f.found.snapshot_index;
    if (!f.invented) check_entries(reached);
    if (!f.damaged) {
        MUST(!f.found.damaged && !f.cut);
        MUST(reached >= f.durable); // all acknowledged entries are there
    }
    f.last = f.durable = reached;
    if (f.found.term > f.term) f.term = f.found.term;
    return !f.invented && f.last + 64 < INDEX_MAX;
}

static void settle(void) {
    struct store_request *done[8];
    for (uint32_t quiet = 0; quiet < 3;) {
        uint32_t count = store_poll(f.store, done, 8);
        MUST(store_check(f.store) == NULL);
        quiet = count + disk_memory_pending(f.disk) > 0 ? 0 : quiet + 1;
        disk_memory_land_all(f.disk);
    }
}

static void append(uint32_t count, uint32_t length) {
    static uint8_t data[RAFT_ENTRY_MAX];
    store_batch_reset(&f.append);
    f.body++;
    if (length < sizeof(struct contents)) length = sizeof(struct contents);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t index = f.last + 1 + i;
        struct contents contents = {f.body * INDEX_MAX + index, f.bodies[index - 1]};
        f.bodies[index] = contents.body;
        memcpy(data, &contents, sizeof contents);
        struct raft_entry entry = {
            .term = f.term, .data = data, .length = (uint16_t)length, .type = RAFT_ENTRY_COMMAND};
        MUST(store_batch_add(&f.append, index, &entry));
    }
    f.append.append.last_index = f.last + count;
    if (store_submit(f.store, &f.append)) f.written = f.last += count;
}

static void hard_state(void) {
    f.hard.hard_state = (struct raft_hard_state){.term = ++f.term, .vote = 2};
    MUST(store_submit(f.store, &f.hard));
    settle();
}

static void snapshot(bool install, uint32_t writes) {
    uint64_t index = install ? f.last + 7 : f.durable;
    if (index == 0) return;
    memset(&f.snapshot.snapshot, 0, sizeof f.snapshot.snapshot);
    f.snapshot.snapshot.index = index;
    f.snapshot.snapshot.term = f.term;
    f.snapshot.snapshot.final = true;
    f.snapshot.snapshot.install = install;
    f.snapshot.bytes = 5000;
    MUST(store_submit(f.store, &f.snapshot));
    f.highest_snapshot = max_u64(f.highest_snapshot, index);
    if (install) f.written = f.last = index;
    if (writes == UINT32_MAX) {
        settle();
        if (install) f.durable = index;
        return;
    }
    struct store_request *done[8];
    for (uint32_t polls = 3 * writes; polls > 0 && writes > 0; polls--) {
        (void)store_poll(f.store, done, 8);
        if (disk_memory_pending(f.disk) == 0) continue;
        disk_memory_land(f.disk, 0);
        writes--;
    }
}

// Appends of which only some reach the disk. The store has at most 8 in flight.
static void crash(uint32_t which) {
    static struct store_request requests[4];
    struct store_request first = f.append;
    for (uint32_t i = 0; i < 4; i++) {
        requests[i].type = STORE_APPEND;
        if (requests[i].data == NULL) requests[i].data = aligned_alloc(4096, STORE_BATCH_BYTES);
    }
    uint32_t count = 1 + which % 4;
    for (uint32_t i = 0; i < count; i++) {
        f.append = requests[i];
        append(1 + (which >> 2) % 8, 1300);
        requests[i] = f.append;
    }
    f.append = first;
    uint32_t landed = 0;
    for (uint32_t i = 0; i < count && landed < disk_memory_pending(f.disk); i++)
        if (which & (8u << i))
            disk_memory_tear(f.disk, landed, (which & 1) * 512, 2048);
        else if (which & (1u << i))
            disk_memory_tear(f.disk, landed, 0, 4096);
        else
            landed++;
}

static uint32_t file_of(uint8_t file) {
    static const uint32_t files[] = {
        0, 1, 2, STORE_FILE_HARD, STORE_FILE_SNAP, STORE_FILE_SNAP + 1};
    return file == UINT8_MAX ? STORE_FILE_LOG_END : files[file % 6];
}

static uint8_t *block_of(uint8_t file, uint8_t block, uint64_t *size) {
    uint32_t number = file_of(file);
    *size = (uint64_t)f.disk->ops->size(f.disk, number);
    uint64_t blocks = *size / STORE_BLOCK;
    if (blocks == 0) return NULL;
    uint64_t at = block % blocks * STORE_BLOCK;
    *size -= at;
    return disk_memory_file(f.disk, number, 0) + at;
}

// Raw bytes, as anybody with access to the disk could write them.
static void lay_over(const uint8_t *data, size_t size) {
    uint64_t room;
    uint8_t *to = block_of(data[0], data[1], &room);
    uint8_t repair = data[2];
    data += 3;
    size -= 3;
    if (to == NULL) return;
    memcpy(to, data, size < room ? size : room);
    f.damaged = f.invented = true;
    if (repair % 4 == 1) {
        struct wal_batch_header *header = (struct wal_batch_header *)to;
        if (header->bytes <= room - sizeof *header && header->bytes < STORE_BATCH_BYTES)
            header->body_crc = store_crc(header + 1, header->bytes);
        header->header_crc = 0;
        header->header_crc = store_crc(header, sizeof *header);
    } else if (repair % 4 == 2) {
        struct snapshot_file_header *header = (struct snapshot_file_header *)to;
        header->crc = 0;
        header->crc = store_crc(header, sizeof *header);
    } else if (repair % 4 == 3) {
        struct hard_state_block *header = (struct hard_state_block *)to;
        header->crc = 0;
        header->crc = store_crc(header, sizeof *header);
    }
}

static void cut(uint8_t file, uint8_t block) {
    uint64_t rest, size = (uint64_t)f.disk->ops->size(f.disk, file_of(file));
    f.damaged = true;
    if (block == 0)
        disk_memory_remove(f.disk, file_of(file));
    else if (block_of(file, block, &rest) != NULL)
        disk_memory_truncate(f.disk, file_of(file), size - rest);
}

static bool operation(const uint8_t **data, const uint8_t *end) {
    const uint8_t *at = *data;
    size_t left = (size_t)(end - at);
    uint64_t size;
    uint8_t *block;
    *data = at + 1;
    switch (at[0]) {
    case 'a':
        if (left < 3) return false;
        append(1 + at[1] % 8, at[2] * 5u);
        settle();
        f.durable = f.last;
        *data = at + 3;
        return true;
    case 'c':
        if (left < 2) return false;
        crash(at[1]);
        *data = at + 2;
        return boot();
    case 's':
        snapshot(false, UINT32_MAX);
        return true;
    case 'i':
        snapshot(true, UINT32_MAX);
        return true;
    case 'j':
        if (left < 2) return false;
        snapshot(true, at[1] % 6);
        *data = at + 2;
        return boot();
    case 't':
        hard_state();
        return true;
    case 'b':
        return boot();
    case 'e':
        if (store_mark_due(f.store)) MUST(store_mark(f.store));
        settle();
        return true;
    case 'd':
        if (left < 3) return false;
        *data = at + 3;
        cut(at[1], at[2]);
        return true;
    case 'x':
    case 'z':
    case 'm':
        if (left < 4) return false;
        *data = at + 4;
        block = block_of(at[1], at[2], &size);
        f.damaged = true;
        if (block == NULL) return true;
        if (at[0] == 'x') block[at[2] * 61u % STORE_BLOCK] ^= at[3] ? at[3] : 1;
        if (at[0] == 'z') memset(block, 0, STORE_BLOCK);
        if (at[0] == 'm') {
            const uint8_t *from = block_of(at[1], at[3], &size);
            memmove(block, from, STORE_BLOCK);
        }
        return true;
    case 'r':
        if (left < 4) return false;
        lay_over(at + 1, left - 1);
        *data = end;
        return true;
    default:
        return true;
    }
}

static void prepare(void) {
    if (f.disk != NULL)
        disk_memory_erase(f.disk);
    else
        f.disk = disk_memory_create(); // kept, because clearing megabytes for each input is slow
    if (f.memory == NULL) {
        f.memory = aligned_alloc(4096, (store_bytes(&options) + 4095) & ~4095ull);
        f.append.data = aligned_alloc(4096, STORE_BATCH_BYTES);
        f.snapshot.data = aligned_alloc(4096, STORE_SNAPSHOT_BYTES);
        MUST(f.memory != NULL && f.append.data != NULL && f.snapshot.data != NULL);
    }
    f.append.type = STORE_APPEND;
    f.hard.type = STORE_HARD_STATE;
    f.snapshot.type = STORE_SNAPSHOT_WRITE;
    f.last = f.written = f.durable = f.body = f.highest_snapshot = 0;
    f.term = 1;
    f.damaged = f.invented = f.cut = false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const uint8_t *end = data + size;
    prepare();
    bool up = boot();
    if (up) hard_state();
    while (up && data < end) up = operation(&data, end);
    if (up) (void)boot();
    return 0;
}
