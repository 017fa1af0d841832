// See scan.h.
#include "scan.h"

#include "common/metrics.h"
#include "large.h"
#include "mirror/names.h"

#define LANES_MAX  32u
#define SPLIT_KEYS 64u // a lane with fewer keys keeps them

struct scan {
    struct upstream *upstream;
    struct scan **handle; // NULL: it has ended, and waits for its lanes
    void (*done)(void *context, uint16_t status);
    void *context;
    uint32_t lanes;
};

struct lane {
    struct scan *scan;
    uint8_t mode;
    struct stored_name from, to;
    uint64_t left; // keys, as far as the last page knew
    _Alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    uint32_t at, length;
    uint8_t *large; // the value of the key at `at`
};

static void read_page(struct lane *lane);

static void end_scan(struct scan *scan, uint16_t status) {
    if (scan->handle == NULL) return;
    scan_abandon(scan->handle);
    scan->done(scan->context, status);
}

static void leave(struct scan *scan) {
    g_assert(scan->lanes > 0);
    if (scan->lanes == 1) end_scan(scan, WIRE_OK);
    if (--scan->lanes == 0) g_free(scan);
}

static void end_lane(struct lane *lane, uint16_t status) {
    struct scan *scan = lane->scan;
    g_free(lane->large);
    g_free(lane);
    if (status != WIRE_OK) end_scan(scan, status);
    leave(scan);
}

static void begin_lane(struct scan *scan, uint8_t mode, struct range range) {
    struct lane *lane = g_new0(struct lane, 1);
    lane->scan = scan;
    lane->mode = mode;
    lane->from = names_store((struct bytes){0}, range.from);
    lane->to = names_store((struct bytes){0}, range.to);
    scan->lanes++;
    read_page(lane);
}

// ---------------------------------------------------------------- pages

// NULL at the end of the page.
static const struct wire_key *key_at(const uint8_t *page, uint32_t at, uint32_t length) {
    const struct wire_key *key = (const struct wire_key *)(const void *)(page + at);
    bool fits = at + sizeof *key <= length &&
                at + sizeof *key + key->name_length + key->value_length <= length;
    return fits ? key : NULL;
}

static struct bytes name_of(const struct wire_key *key) {
    return (struct bytes){(const uint8_t *)(key + 1), key->name_length};
}

static struct bytes value_of(const struct wire_key *key) {
    return (struct bytes){(const uint8_t *)(key + 1) + key->name_length, key->value_length};
}

static void load_key(struct lane *lane, const struct wire_key *key, struct bytes value) {
    bool is_large = (key->form & WIRE_FORM_LARGE) && value.length > 0; // and not gone
    const struct record record = {.name = name_of(key),
                                  .value = value,
                                  .created = key->created,
                                  .modified = key->modified,
                                  .number = key->version,
                                  .lease = key->lease,
                                  .form = key->form & ~WIRE_FORM_LARGE,
                                  .internal = (lane->mode & WIRE_SCAN_INTERNAL) != 0,
                                  .upload = is_large ? large_of(value_of(key)).upload : 0};
    mirror_load(lane->scan->upstream->keyspace->mirror, &record);
    lane->from = names_store((struct bytes){0}, record.name);
    lane->mode |= WIRE_SCAN_AFTER;
    lane->at += PADDED((uint32_t)sizeof *key + key->name_length + key->value_length);
    lane->left--;
}

static void ask(struct lane *lane, struct engine_call call, engine_done_fn done) {
    call.op = WIRE_OP_SCAN;
    call.mode |= lane->mode;
    call.name = (const char *)lane->from.data;
    call.name_length = lane->from.length;
    call.value = lane->to.data;
    call.value_length = lane->to.length;
    uint16_t status = upstream_call(lane->scan->upstream, &call, done, lane);
    if (status != WIRE_OK) end_lane(lane, status);
}

// False: the lane has ended, or asks for its page again.
static bool accept_result(struct lane *lane, uint16_t status) {
    if (lane->scan->handle != NULL && status == WIRE_OK) return true;
    if (lane->scan->handle == NULL || status != ENGINE_TIMEOUT) {
        end_lane(lane, status);
        return false;
    }
    metrics[COUNT_LOAD_RETRIES]++;
    read_page(lane);
    return false;
}

static void take_middle(void *context, const struct engine_result *result) {
    struct lane *lane = context;
    if (!accept_result(lane, result->status)) return;
    const struct wire_key *middle = key_at(result->value, 0, result->value_length);
    if (middle != NULL) {
        struct stored_name end = lane->to;
        lane->to = names_store((struct bytes){0}, name_of(middle));
        begin_lane(lane->scan, lane->mode & WIRE_SCAN_INTERNAL,
                   (struct range){stored_bytes(&lane->to), stored_bytes(&end)});
    }
    read_page(lane);
}

static void load_page(struct lane *lane);

// A value that is gone has been replaced, and the feed brings that change.
static void take_large(void *context, const struct engine_result *result) {
    struct lane *lane = context;
    bool gone = result->status == WIRE_NOT_FOUND;
    if (!accept_result(lane, gone ? WIRE_OK : result->status)) return;
    const struct wire_key *key = key_at(lane->page, lane->at, lane->length);
    load_key(lane, key, (struct bytes){lane->large, gone ? 0 : large_of(value_of(key)).length});
    load_page(lane);
}

static void fetch_large(struct lane *lane, const struct wire_key *key) {
    uint16_t status = large_fetch(lane->scan->upstream, name_of(key), large_of(value_of(key)),
                                  &lane->large, take_large, lane);
    if (status != WIRE_OK) end_lane(lane, status);
}

static void load_page(struct lane *lane) {
    for (const struct wire_key *key; (key = key_at(lane->page, lane->at, lane->length)) != NULL;) {
        if (key->form & WIRE_FORM_LARGE) {
            fetch_large(lane, key);
            return;
        }
        load_key(lane, key, value_of(key));
    }
    if (lane->left == 0 || lane->at == 0)
        end_lane(lane, WIRE_OK);
    else if (lane->left >= SPLIT_KEYS && lane->scan->lanes < LANES_MAX)
        ask(lane, (struct engine_call){.mode = WIRE_SCAN_NAMES, .count = 1, .skip = lane->left / 2},
            take_middle);
    else
        read_page(lane);
}

static void take_page(void *context, const struct engine_result *result) {
    struct lane *lane = context;
    if (!accept_result(lane, result->status)) return;
    lane->at = 0;
    lane->length = min_u32(result->value_length, sizeof lane->page);
    lane->left = result->total;
    if (lane->length > 0) memcpy(lane->page, result->value, lane->length);
    load_page(lane);
}

static void read_page(struct lane *lane) {
    ask(lane, (struct engine_call){0}, take_page);
}

// ---------------------------------------------------------------- the whole scan

static struct scan *create(struct upstream *upstream, struct scan **handle,
                           void (*done)(void *context, uint16_t status), void *context) {
    struct scan *scan = *handle = g_new(struct scan, 1);
    *scan = (struct scan){upstream, handle, done, context, .lanes = 1}; // it lives until leave()
    return scan;
}

void scan_begin_internal(struct upstream *upstream, struct bytes head, struct scan **handle,
                         void (*done)(void *context, uint16_t status), void *context) {
    struct scan *scan = create(upstream, handle, done, context);
    uint8_t end[WIRE_NAME_MAX];
    g_assert(head.length <= sizeof end);
    begin_lane(scan, WIRE_SCAN_INTERNAL, range_of_prefix(head, end));
    leave(scan);
}

void scan_begin(struct upstream *upstream, struct scan **handle,
                void (*done)(void *context, uint16_t status), void *context) {
    struct scan *scan = create(upstream, handle, done, context);
    uint8_t end[NAMES_PREFIX_MAX];
    begin_lane(scan, WIRE_SCAN_INTERNAL, (struct range){0});
    begin_lane(scan, 0, range_of_prefix(mirror_prefix(upstream->keyspace->mirror), end));
    leave(scan);
}

void scan_abandon(struct scan **handle) {
    if (*handle != NULL) (*handle)->handle = NULL;
    *handle = NULL;
}
