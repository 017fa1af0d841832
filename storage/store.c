// Opens the store, and passes requests to the file that handles them. See store.h.
#include <isa-l/crc.h>

#include "store_internal.h"

uint32_t store_crc(const void *bytes, uint32_t length) {
    union { // the library's prototype lacks a const
        const void *in;
        unsigned char *out;
    } cast = {.in = bytes};
    return ~crc32_iscsi(cast.out, (int)length, 0xffffffffu);
}

#define BLOCKS      4u // for the hard state, WAL_RESET, a snapshot's header and log-end
#define TABLE_BYTES ((size_t)STORE_CHUNKS_MAX * sizeof(uint32_t))

static size_t struct_bytes(void) {
    return store_padded(sizeof(struct store));
}

size_t store_bytes(const struct store_options *options) {
    return struct_bytes() + BLOCKS * STORE_BLOCK + STORE_BATCH_BYTES + STORE_WINDOW_BYTES +
           2 * TABLE_BYTES;
}

static bool options_valid(const struct store_options *o, char *error) {
    if (o->memory ||
        (o->segment_count >= 3 && o->segment_count <= STORE_SEGMENTS_MAX &&
         o->segment_bytes % STORE_BLOCK == 0 && o->segment_bytes >= 4 * STORE_BATCH_BYTES))
        return true;
    snprintf(error, STORE_ERROR_BYTES,
             "the log needs 3 to %u segments, each of at least %u bytes and a multiple of %u",
             STORE_SEGMENTS_MAX, 4 * STORE_BATCH_BYTES, STORE_BLOCK);
    return false;
}

int store_open_file(struct store *store, uint32_t file, const char *name, uint64_t bytes,
                    char *error) {
    bool created;
    int result = store->disk->ops->open(store->disk, file, name, bytes, &created);
    if (result != 0)
        snprintf(error, STORE_ERROR_BYTES, "cannot create %s: %s: check free space and permissions",
                 name, strerror(-result));
    return result;
}

static int open_segments(struct store *store, char *error) {
    for (uint32_t i = 0; i < store->options.segment_count; i++) {
        char name[16];
        snprintf(name, sizeof name, WAL_SEGMENT_NAME, i % STORE_SEGMENTS_MAX);
        int result = store_open_file(store, i, name, store->options.segment_bytes, error);
        if (result != 0) return result;
    }
    return 0;
}

static void recover_log(struct store *store, struct store_recovered *recovered) {
    const struct store_loader *loader = &store->options.loader;
    if (recovered->snapshot_index != 0 && loader->end != NULL) loader->end(loader->context);
    wal_recover(store, recovered);
}

int store_open(void *memory, const struct store_options *options, struct store **opened,
               struct store_recovered *recovered, char error[STORE_ERROR_BYTES]) {
    struct store *store = memory;
    uint8_t *at = (uint8_t *)memory + struct_bytes();
    memset(store, 0, sizeof *store);
    memset(recovered, 0, sizeof *recovered);
    if (!options_valid(options, error)) return -EINVAL;
    store->options = *options;
    store->disk = options->disk;
    store->hard_block = at;
    store->reset_block = at + STORE_BLOCK;
    store->snapshot.block = at + 2 * STORE_BLOCK;
    store->end.block = at + 3 * STORE_BLOCK;
    store->scan = at + BLOCKS * STORE_BLOCK;
    store->window.bytes = store->scan + STORE_BATCH_BYTES;
    store->snapshot.table = (uint32_t *)(store->window.bytes + STORE_WINDOW_BYTES);
    store->snapshot.next_table =
        (uint32_t *)(store->window.bytes + STORE_WINDOW_BYTES + TABLE_BYTES);
    wal_init(store);

    int result = survey_await_writes(store->disk, error);
    if (result == 0) result = survey_files(store, error);
    if (result == 0) result = hard_state_open(store, recovered, error);
    if (result == 0) result = rebuild_check(store, recovered, error);
    if (result == 0) result = survey_evaluate(store, recovered, error);
    if (result == 0) result = snapshot_open(store, recovered, error);
    if (result == 0 && !options->memory) result = open_segments(store, error);
    if (result == 0 && !options->memory) result = log_end_open(store, error);
    if (result == 0) snapshot_check_mark(store, recovered);
    if (result == 0) result = members_open(store, recovered, error);
    recovered->node_count = store->options.node_count;
    memcpy(recovered->nodes, store->options.nodes, sizeof recovered->nodes);
    if (result == 0 && store->disk->ops->identity != NULL)
        store->found.identity = store->disk->ops->identity(store->disk);
    if (result == 0 && !options->memory) recover_log(store, recovered);
    recovered->sizes = (struct store_sizes){store->options.segment_bytes, store->options.log_bytes,
                                            store->options.log_entries};
    if (result == 0) condition_evaluate(store, recovered);
    if (result == 0) result = hard_state_settle(store, recovered, error);
    if (result == 0 && !options->memory) result = log_end_settle(store, error);
    if (result == 0) result = members_settle(store, error);
    if (result != 0) return result;
    if (store->disk->ops->unshare != NULL) store->disk->ops->unshare(store->disk);
    // Records the identity again, after the blocking writes.
    if (store->disk->ops->identity != NULL) (void)store->disk->ops->identity(store->disk);
    *opened = store;
    return 0;
}

void store_close(struct store *store) {
    store->state = STORE_FAILED;
}

int store_replay(struct store *store, store_entry_fn fn, void *context) {
    return wal_replay(store, fn, context);
}

int store_register_buffers(struct store *store, struct store_request **requests, uint32_t count) {
    void *buffers[STORE_DONE_MAX];
    uint32_t bytes[STORE_DONE_MAX], n = 0;
    for (uint32_t i = 0; i < count && n < STORE_DONE_MAX - 3; i++) {
        if (requests[i]->type == STORE_HARD_STATE) continue; // uses store->hard_block
        buffers[n] = requests[i]->data;
        bytes[n++] = STORE_BATCH_BYTES;
    }
    buffers[n] = store->hard_block; // and the blocks after it
    bytes[n++] = BLOCKS * STORE_BLOCK;
    return store->disk->ops->register_buffers(store->disk, buffers, bytes, n);
}

void store_failed(struct store *store, int32_t result) {
    STORE_COUNT(store, IO_ERRORS, 1);
    if (store->state == STORE_RUNNING) store->failed_result = result;
    store->state = STORE_FAILED;
}

void store_finish(struct store *store, struct store_request *request, int32_t status) {
    assert(store->done_last - store->done_first < STORE_DONE_MAX);
    request->status = status;
    store->done[store->done_last++ % STORE_DONE_MAX] = request;
}

bool store_submit(struct store *store, struct store_request *request) {
    if (store->done_last - store->done_first == STORE_DONE_MAX) return false;
    if (store->state == STORE_FAILED) {
        store_finish(store, request, -EIO);
        return true;
    }
    switch (request->type) {
    case STORE_APPEND:
        assert(!store->options.memory && "there is no log on disk");
        return wal_append(store, request);
    case STORE_HARD_STATE:
        return hard_state_write(store, request);
    case STORE_SNAPSHOT_WRITE:
        return snapshot_write(store, request);
    case STORE_SNAPSHOT_READ:
        return snapshot_read(store, request);
    case STORE_SCRUB:
        return scrub_read(store, request);
    }
    return false;
}

static void on_disk_completion(struct store *store, const struct disk_completion *completion) {
    uint64_t number = completion->cookie & ((1ull << 56) - 1);
    STORE_COUNT(store, IO_RETRIES, completion->retries);
    switch (completion->cookie >> 56) {
    case COOKIE_APPEND:
        wal_landed(store, number, completion->result);
        return;
    case COOKIE_HARD:
        hard_state_landed(store, completion->result);
        return;
    case COOKIE_SNAPSHOT:
        snapshot_landed(store, completion->result, (int32_t)number);
        return;
    case COOKIE_READ:
        snapshot_read_landed(store, completion->result);
        return;
    case COOKIE_SCRUB:
        scrub_landed(store, completion->result);
        return;
    case COOKIE_LOG_END:
        log_end_landed(store, completion->result);
        return;
    default:
        assert(!"a completion without a request");
    }
}

uint32_t store_poll(struct store *store, struct store_request **done, uint32_t max) {
    struct disk_completion completions[DISK_QUEUE];
    (void)snapshot_move(store);
    hard_state_move(store);
    uint32_t count = store->disk->ops->poll(store->disk, completions, DISK_QUEUE);
    for (uint32_t i = 0; i < count; i++) on_disk_completion(store, &completions[i]);
    store->landed += count;
    uint32_t given = 0;
    while (given < max && store->done_first != store->done_last)
        done[given++] = store->done[store->done_first++ % STORE_DONE_MAX];
    return given;
}

bool store_busy(const struct store *store) {
    const struct snapshot_file *s = &store->snapshot;
    return store->done_first != store->done_last || (s->request != NULL && !s->moving) ||
           (store->hard_request != NULL && !store->hard_moving);
}

uint64_t store_landed(const struct store *store) { // the number of finished disk operations
    return store->landed;
}

enum store_state store_state(const struct store *store) {
    return store->state;
}

int32_t store_error(const struct store *store) {
    if (store->state != STORE_FAILED) return 0;
    return store->failed_result < 0 ? -store->failed_result : EIO;
}

bool store_wal_full(const struct store *store) {
    return !store->options.memory && wal_room(store) < wal_reserve(store) + STORE_BATCH_BYTES;
}

uint32_t store_wal_used_percent(const struct store *store) {
    if (store->options.memory) return 0;
    uint64_t earlier = 0;
    for (uint32_t i = 0; i < store->options.segment_count; i++)
        if (i != store->wal.current && !wal_segment_free(store, i))
            earlier += store->options.segment_bytes;
    if (earlier == 0) return 0;
    uint64_t used = earlier + store->wal.offset;
    uint64_t room = (uint64_t)store->options.segment_bytes * store->options.segment_count;
    uint64_t percent = used * 100 / (room - wal_reserve(store));
    return percent < 100 ? (uint32_t)percent : 100;
}

uint64_t store_counter(const struct store *store, enum store_counter counter) {
    return store->counters[counter];
}

const char *store_counter_name(enum store_counter counter) {
    static const char *const names[STORE_COUNTERS] = {STORE_COUNTER_ROWS(COUNTER_NAME)};
    return names[counter];
}
