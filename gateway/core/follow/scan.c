// Reads all keys from the cluster, page by page, for the mirror (the local copy). See scan.h.
#include "scan.h"

#include "follow_internal.h"

#define RANGES_MAX 3u

struct scanner { // reads one range of the scan
    struct scan *scan;
    bool is_internal;
    bool asks, rests; // it waits for a page, or for an allowance
    struct stored_name from, to, after;
    uint64_t min_revision; // the mirror's `complete`, before the page was read
    struct key_task *task;
};

struct scan {
    struct upstream *upstream;
    struct scan **handle; // NULL: it has ended, and waits for its scanners
    void (*done)(void *context, enum wire_status_code status);
    void *context;
    uint32_t users; // scanners that have not ended, and functions that need the scan
    uint32_t count;
    struct scanner scanners[RANGES_MAX];
    // Only for a paced one
    scan_key_fn *on_key;
    int64_t allowance; // frames that it may still read
};

static void read_page(struct scanner *scanner);

static void end_scan(struct scan *scan, enum wire_status_code status) {
    if (scan->handle == NULL) return;
    scan_abandon(scan->handle);
    scan->done(scan->context, status);
}

static void release_scan(struct scan *scan) {
    g_assert(scan->users > 0);
    if (scan->users == 1) end_scan(scan, WIRE_OK);
    if (--scan->users > 0) return;
    for (uint32_t i = 0; i < scan->count; i++) g_free(scan->scanners[i].task);
    g_free(scan);
}

static void end_scanner(struct scanner *scanner, enum wire_status_code status) {
    if (status != WIRE_OK) end_scan(scanner->scan, status);
    release_scan(scanner->scan);
}

static void begin_scanner(struct scan *scan, bool is_internal, struct range range) {
    if (scan->handle == NULL) return;
    struct scanner *scanner = &scan->scanners[scan->count++];
    *scanner = (struct scanner){.scan = scan,
                                .is_internal = is_internal,
                                .from = names_store((struct bytes){0}, range.from),
                                .to = names_store((struct bytes){0}, range.to),
                                .task = g_malloc(engine_task_bytes())};
    scan->users++;
    read_page(scanner);
}

// ---------------------------------------------------------------- pages

// Returns the bytes that the key has taken in its page.
static size_t load_key(struct scanner *scanner, const struct conclave_entry *key,
                       const struct entry_form *form) {
    const struct scan *scan = scanner->scan;
    const struct record record = {
        .name = {(const uint8_t *)key->name, key->name_length},
        .value = {key->value, key->value_length},
        .created = key->created,
        .modified = key->modified,
        .number = key->version,
        .lease = form->deadline_ns ?: key->lease,
        .form = (uint8_t)(key->tag | (form->deadline_ns != 0 ? WIRE_FORM_EXPIRES : 0)),
        .internal = scanner->is_internal,
        .upload = form->large.upload};
    if (scan->on_key == NULL)
        mirror_load(scan->upstream->keyspace->mirror, &record);
    else
        scan->on_key(scan->context, &record, scanner->min_revision);
    scanner->after = names_store((struct bytes){0}, record.name);
    return sizeof(struct wire_key) + key->name_length + key->value_length;
}

static void on_page(void *context, struct conclave_result *page, uint16_t detail) {
    struct scanner *scanner = context;
    struct scan *scan = scanner->scan;
    enum wire_status_code status = (enum wire_status_code)page->status;
    const struct entry_form *forms = page->value;
    scanner->asks = false;
    if (scan->handle != NULL && (status == ENGINE_TIMEOUT || status == WIRE_BUSY)) {
        metrics[COUNT_LOAD_RETRIES]++;
        read_page(scanner);
        return;
    }
    size_t bytes = 0;
    for (uint32_t i = 0; i < page->listed && scan->handle != NULL; i++)
        bytes += load_key(scanner, &page->entries[i], &forms[i]);
    scan->allowance -= (int64_t)(1 + bytes / WIRE_LIST_PART_BYTES);
    if (status == WIRE_OK && page->more && scan->handle != NULL)
        read_page(scanner);
    else
        end_scanner(scanner, status);
}

// A paced scan runs beside the gateway's clients. If they fill the engine, it rests too.
static void read_page(struct scanner *scanner) {
    const struct scan *scan = scanner->scan;
    struct upstream *upstream = scan->upstream;
    const struct conclave_list_options options = {
        .name = scanner->from.data,
        .name_length = scanner->from.length,
        .end = scanner->to.data,
        .end_length = scanner->to.length,
        .after = scanner->after.data,
        .after_length = scanner->after.length,
        .flags = scanner->is_internal ? CONCLAVE_READ_INTERNAL : 0};
    scanner->rests = scan->on_key != NULL && scan->allowance <= 0;
    if (scanner->rests) return;
    scanner->min_revision = mirror_state(upstream->keyspace->mirror)->complete;
    upstream->wake(upstream);
    enum wire_status_code status =
        engine_list_for_mirror(upstream->engine, upstream_now_ns(upstream), &options,
                               &(struct engine_task){scanner->task, on_page, scanner});
    scanner->asks = status == WIRE_OK;
    scanner->rests = status == ENGINE_LIMIT && scan->on_key != NULL;
    if (!scanner->asks && !scanner->rests) end_scanner(scanner, status);
}

// ---------------------------------------------------------------- the whole scan

static struct scan *create(struct upstream *upstream, struct scan **handle,
                           void (*done)(void *context, enum wire_status_code status),
                           void *context) {
    struct scan *scan = *handle = g_new(struct scan, 1);
    *scan = (struct scan){upstream, handle, done, context,
                          .users = 1}; // keeps the scan until release_scan()
    return scan;
}

void scan_begin_internal(struct upstream *upstream, struct bytes head, struct scan **handle,
                         void (*done)(void *context, enum wire_status_code status), void *context) {
    struct scan *scan = create(upstream, handle, done, context);
    uint8_t end[WIRE_NAME_MAX];
    g_assert(head.length <= sizeof end);
    begin_scanner(scan, true, range_of_prefix(head, end));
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
        begin_scanner(scan, true, (struct range){{shared, 1}, {shared + 1, 1}});
    begin_scanner(scan, true, own);
    begin_scanner(scan, false, own);
    release_scan(scan);
}

void scan_begin(struct upstream *upstream, struct scan **handle,
                void (*done)(void *context, enum wire_status_code status), void *context) {
    scan_begin_paced(upstream, handle, NULL, done, context);
}

void scan_allow(struct scan *scan, uint32_t more, uint32_t most) {
    scan->allowance = MIN(scan->allowance + more, most);
    scan->users++;
    for (uint32_t i = 0; i < scan->count; i++)
        if (scan->scanners[i].rests) read_page(&scan->scanners[i]);
    release_scan(scan);
}

void scan_abandon(struct scan **handle) {
    struct scan *scan = g_steal_pointer(handle);
    if (scan == NULL) return;
    scan->handle = NULL;
    scan->users++;
    for (struct scanner *scanner = scan->scanners; scanner < scan->scanners + scan->count;
         scanner++) {
        if (scanner->asks) engine_give_up_task(scanner->task);
        scan->users -= scanner->rests;
        scanner->rests = false;
    }
    release_scan(scan);
}
