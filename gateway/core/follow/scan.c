// Reads all keys from the cluster, in parallel pages, for the mirror (the local copy). See scan.h.
#include "scan.h"

#include "follow_internal.h"

#define SCANNERS_MAX 32u
#define SPLIT_KEYS   64u // a scanner with fewer keys keeps them

struct scan {
    struct upstream *upstream;
    struct scan **handle; // NULL: it has ended, and waits for its scanners
    void (*done)(void *context, enum wire_status_code status);
    void *context;
    uint32_t scanners;
    GQueue fetching; // the scanners that read a large value
    // Only for a paced one
    scan_key_fn *on_key;
    int64_t allowance; // requests that it may still send
    GQueue resting;    // the scanners that wait for it
};

struct scanner { // reads one range of the scan, page by page
    struct scan *scan;
    uint8_t mode;
    struct stored_name from, to;
    uint64_t left;         // keys, as far as the last page knew
    uint64_t min_revision; // the mirror's `complete`, before the page was read
    _Alignas(8) uint8_t page[WIRE_ANSWER_MAX];
    uint32_t at, length;
    uint8_t *large; // the value of the key at `at`
};

static void read_page(struct scanner *scanner);

static void end_scan(struct scan *scan, enum wire_status_code status) {
    if (scan->handle == NULL) return;
    scan_abandon(scan->handle);
    scan->done(scan->context, status);
}

static void release_scan(struct scan *scan) {
    g_assert(scan->scanners > 0);
    if (scan->scanners == 1) end_scan(scan, WIRE_OK);
    if (--scan->scanners == 0) g_free(scan);
}

static void end_scanner(struct scanner *scanner, enum wire_status_code status) {
    struct scan *scan = scanner->scan;
    g_free(scanner->large);
    g_free(scanner);
    if (status != WIRE_OK) end_scan(scan, status);
    release_scan(scan);
}

static void begin_scanner(struct scan *scan, uint8_t mode, struct range range) {
    struct scanner *scanner = g_new0(struct scanner, 1);
    scanner->scan = scan;
    scanner->mode = mode;
    scanner->from = names_store((struct bytes){0}, range.from);
    scanner->to = names_store((struct bytes){0}, range.to);
    scan->scanners++;
    read_page(scanner);
}

// False: the scanner rests, and then reads its page again.
static bool spend_allowance(struct scanner *scanner, uint32_t requests) {
    struct scan *scan = scanner->scan;
    if (scan->on_key == NULL) return true;
    if (scan->allowance > 0) {
        scan->allowance -= requests;
        return true;
    }
    g_queue_push_tail(&scan->resting, scanner);
    return false;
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

static void load_key(struct scanner *scanner, const struct wire_key *key, struct bytes value) {
    const struct scan *scan = scanner->scan;
    bool is_large = (key->form & WIRE_FORM_LARGE) && value.length > 0; // and not gone
    const struct record record = {.name = name_of(key),
                                  .value = value,
                                  .created = key->created,
                                  .modified = key->modified,
                                  .number = key->version,
                                  .lease = key->lease,
                                  .form = key->form & ~WIRE_FORM_LARGE,
                                  .internal = (scanner->mode & WIRE_SCAN_INTERNAL) != 0,
                                  .upload = is_large ? large_of(value_of(key)).upload : 0};
    if (scan->on_key == NULL)
        mirror_load(scan->upstream->keyspace->mirror, &record);
    else if (is_large || !(key->form & WIRE_FORM_LARGE))
        scan->on_key(scan->context, &record, scanner->min_revision);
    scanner->from = names_store((struct bytes){0}, record.name);
    scanner->mode |= WIRE_SCAN_AFTER;
    scanner->at += PADDED((uint32_t)sizeof *key + key->name_length + key->value_length);
    scanner->left--;
}

static void ask(struct scanner *scanner, struct engine_call call, engine_done_fn done) {
    call.op = WIRE_OP_SCAN;
    call.mode |= scanner->mode;
    call.name = (const char *)scanner->from.data;
    call.name_length = scanner->from.length;
    call.value = scanner->to.data;
    call.value_length = scanner->to.length;
    enum wire_status_code status = upstream_call(scanner->scan->upstream, &call, done, scanner);
    if (status != WIRE_OK) end_scanner(scanner, status);
}

// False: the scanner has ended, or asks for its page again.
static bool accept_result(struct scanner *scanner, enum wire_status_code status) {
    if (scanner->scan->handle != NULL && status == WIRE_OK) return true;
    if (scanner->scan->handle == NULL || status != ENGINE_TIMEOUT) {
        end_scanner(scanner, status);
        return false;
    }
    metrics[COUNT_LOAD_RETRIES]++;
    read_page(scanner);
    return false;
}

// Has the middle key of the scanner's range, and gives the second half to a new scanner.
static void on_middle(void *context, const struct engine_result *result) {
    struct scanner *scanner = context;
    if (!accept_result(scanner, result->status)) return;
    const struct wire_key *middle = key_at(result->value, 0, result->value_length);
    if (middle != NULL) {
        struct stored_name end = scanner->to;
        scanner->to = names_store((struct bytes){0}, name_of(middle));
        begin_scanner(scanner->scan, scanner->mode & WIRE_SCAN_INTERNAL,
                      (struct range){stored_bytes(&scanner->to), stored_bytes(&end)});
    }
    read_page(scanner);
}

static void load_page(struct scanner *scanner);

// A value that is gone has been replaced, and the feed brings that change.
static void on_large(void *context, const struct engine_result *result) {
    struct scanner *scanner = context;
    g_queue_remove(&scanner->scan->fetching, scanner);
    bool gone = result->status == WIRE_NOT_FOUND;
    if (!accept_result(scanner, gone ? WIRE_OK : result->status)) return;
    const struct wire_key *key = key_at(scanner->page, scanner->at, scanner->length);
    load_key(scanner, key,
             (struct bytes){scanner->large, gone ? 0 : large_of(value_of(key)).length});
    load_page(scanner);
}

static void fetch_large(struct scanner *scanner, const struct wire_key *key) {
    enum wire_status_code status =
        large_fetch(scanner->scan->upstream, name_of(key), large_of(value_of(key)), &scanner->large,
                    on_large, scanner);
    if (status == WIRE_OK)
        g_queue_push_tail(&scanner->scan->fetching, scanner);
    else
        end_scanner(scanner, status);
}

static void load_page(struct scanner *scanner) {
    for (const struct wire_key *key;
         (key = key_at(scanner->page, scanner->at, scanner->length)) != NULL;) {
        if (key->form & WIRE_FORM_LARGE) {
            if (spend_allowance(scanner, 1 + large_of(value_of(key)).length / WIRE_VALUE_MAX))
                fetch_large(scanner, key);
            return;
        }
        load_key(scanner, key, value_of(key));
    }
    if (scanner->left == 0 || scanner->at == 0)
        end_scanner(scanner, WIRE_OK);
    else if (scanner->left >= SPLIT_KEYS && scanner->scan->scanners < SCANNERS_MAX &&
             scanner->scan->on_key == NULL)
        ask(scanner,
            (struct engine_call){.mode = WIRE_SCAN_NAMES, .count = 1, .skip = scanner->left / 2},
            on_middle);
    else
        read_page(scanner);
}

static void on_page(void *context, const struct engine_result *result) {
    struct scanner *scanner = context;
    if (!accept_result(scanner, result->status)) return;
    scanner->at = 0;
    scanner->length = min_u32(result->value_length, sizeof scanner->page);
    scanner->left = result->total;
    if (scanner->length > 0) memcpy(scanner->page, result->value, scanner->length);
    load_page(scanner);
}

static void read_page(struct scanner *scanner) {
    scanner->min_revision = mirror_state(scanner->scan->upstream->keyspace->mirror)->complete;
    if (spend_allowance(scanner, 1)) ask(scanner, (struct engine_call){0}, on_page);
}

// ---------------------------------------------------------------- the whole scan

static struct scan *create(struct upstream *upstream, struct scan **handle,
                           void (*done)(void *context, enum wire_status_code status),
                           void *context) {
    struct scan *scan = *handle = g_new(struct scan, 1);
    *scan = (struct scan){upstream, handle, done, context,
                          .scanners = 1}; // keeps the scan until release_scan()
    return scan;
}

void scan_begin_internal(struct upstream *upstream, struct bytes head, struct scan **handle,
                         void (*done)(void *context, enum wire_status_code status), void *context) {
    struct scan *scan = create(upstream, handle, done, context);
    uint8_t end[WIRE_NAME_MAX];
    g_assert(head.length <= sizeof end);
    begin_scanner(scan, WIRE_SCAN_INTERNAL, range_of_prefix(head, end));
    release_scan(scan);
}

void scan_begin_paced(struct upstream *upstream, struct scan **handle, scan_key_fn *on_key,
                      void (*done)(void *context, enum wire_status_code status), void *context) {
    struct scan *scan = create(upstream, handle, done, context);
    scan->on_key = on_key;
    uint8_t end[NAMES_PREFIX_MAX];
    const uint8_t shared[] = {WIRE_INTERNAL_SHARED, WIRE_INTERNAL_SHARED + 1};
    struct range own = range_of_prefix(mirror_prefix(upstream->keyspace->mirror), end);
    if (own.from.length > 0)
        begin_scanner(scan, WIRE_SCAN_INTERNAL, (struct range){{shared, 1}, {shared + 1, 1}});
    begin_scanner(scan, WIRE_SCAN_INTERNAL, own);
    begin_scanner(scan, 0, own);
    release_scan(scan);
}

void scan_begin(struct upstream *upstream, struct scan **handle,
                void (*done)(void *context, enum wire_status_code status), void *context) {
    scan_begin_paced(upstream, handle, NULL, done, context);
}

void scan_allow(struct scan *scan, uint32_t more, uint32_t most) {
    scan->allowance = MIN(scan->allowance + more, most);
    scan->scanners++; // keeps the scan until release_scan()
    while (scan->allowance > 0 && scan->resting.length > 0)
        read_page(g_queue_pop_head(&scan->resting));
    release_scan(scan);
}

void scan_abandon(struct scan **handle) {
    struct scan *scan = g_steal_pointer(handle);
    if (scan == NULL) return;
    scan->handle = NULL;
    scan->scanners++; // keeps the scan until release_scan()
    while (scan->resting.length > 0) end_scanner(g_queue_pop_head(&scan->resting), WIRE_OK);
    for (guint left = scan->fetching.length; left > 0; left--)
        engine_give_up_call(scan->upstream->engine, g_queue_peek_head(&scan->fetching));
    release_scan(scan);
}
