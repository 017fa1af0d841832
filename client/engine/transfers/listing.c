// Reads a list of keys, decisions, claims or leases: the state of one revision (lists.h).
//
// A cluster below FEATURE_LISTS refuses that. The caller then gets a *page*, which is one answer to
// RANGE, SCAN, PLACES or LEASE_LIST. A page ends before a large value. If it would begin with one,
// it has only that key.
#include <stdlib.h>

#include "task.h"

// After a refusal, the further pages of a list do not try LIST for this time.
#define PAGES_NS SECOND_NS

static void go_on(struct key_task *task, enum wire_status_code started) {
    if (started != WIRE_OK) task_finish(task, started);
}

static bool continues_range(const struct conclave_list_options *options) {
    return options->end && options->after_length > 0 &&
           range_order(options->after, options->after_length, options->name,
                       options->name_length) >= 0;
}

// Sets the name and the value, which LIST has in common with RANGE and SCAN.
static struct engine_call with_bounds(const struct conclave_list_options *options,
                                      struct engine_call call) {
    bool continues = continues_range(options);
    call.name = continues ? options->after : options->name;
    call.name_length = (uint8_t)(continues ? options->after_length : options->name_length);
    call.value = options->end ?: options->after;
    call.value_length = (uint16_t)(options->end ? options->end_length : options->after_length);
    return call;
}

static void finish_with_records(struct key_task *task, const void *records, size_t length) {
    if (length > UINT32_MAX) {
        task_finish(task, ENGINE_SYSTEM);
        return;
    }
    task->result.value = records;
    task->result.value_length = (uint32_t)length;
    task_finish(task, WIRE_OK);
}

// ---------------------------------------------------------------- pages

static void on_page(void *context, const struct engine_result *page);
static void on_large_name(void *context, const struct engine_result *page);

static enum wire_status_code ask_for_prefix(struct key_task *task, bool names_only, uint16_t max,
                                            engine_done_fn done) {
    bool of_decisions = task->listing.kind == WIRE_LISTING_DECISIONS;
    const struct engine_call call = {.op = WIRE_OP_RANGE,
                                     .mode = (names_only ? WIRE_RANGE_NAMES : 0) |
                                             (of_decisions ? WIRE_RANGE_DECISIONS : 0),
                                     .count = max};
    return task_ask(task, with_bounds(&task->listing.options, call), done);
}

static void on_page_of_records(void *context, const struct engine_result *page) {
    struct key_task *task = context;
    task_take_numbers(task, page);
    if (page->status != WIRE_OK) {
        task_finish(task, page->status);
        return;
    }
    task->result.next = page->next_page;
    task->result.count = page->total;
    finish_with_records(task, page->value, page->value_length);
}

static enum wire_status_code ask_for_page(struct key_task *task) {
    const struct conclave_list_options *options = &task->listing.options;
    enum wire_listing kind = task->listing.kind;
    if (kind == WIRE_LISTING_LEASES)
        return task_ask(task, (struct engine_call){.op = WIRE_OP_LEASE_LIST}, on_page_of_records);
    if (!wire_listing_has_keys(kind))
        return task_ask(task, with_bounds(options, (struct engine_call){WIRE_OP_PLACES, kind}),
                        on_page_of_records);
    bool names_only = options->flags & CONCLAVE_READ_NO_VALUES;
    uint16_t max = (uint16_t)(options->max < CONCLAVE_LIST_MAX ? options->max : 0); // no more fit
    if (!options->end) return ask_for_prefix(task, names_only, max, on_page);
    const struct engine_call call = {
        .op = WIRE_OP_SCAN,
        .mode = (uint8_t)((continues_range(options) ? WIRE_SCAN_AFTER : 0) |
                          (names_only ? WIRE_SCAN_NAMES : 0) |
                          (kind == WIRE_LISTING_INTERNAL ? WIRE_SCAN_INTERNAL : 0)),
        .count = max};
    return task_ask(task, with_bounds(options, call), on_page);
}

static void report_page(struct key_task *task, struct conclave_entry *keys,
                        const struct entry_form *forms, uint32_t count) {
    task->result.more = count > 0 && count < task->result.count;
    if (task->listing.for_mirror) task->result.value = forms;
    task_finish_with_keys(task, keys, count);
}

static void on_large_key(struct key_task *task, enum wire_status_code status,
                         const struct conclave_entry *key) {
    if (!key) {
        go_on(task, status == WIRE_NOT_FOUND ? ask_for_page(task) : status);
        return;
    }
    struct conclave_entry copy = *key;
    const struct entry_form form = task->lookup.form;
    report_page(task, &copy, &form, 1);
}

// is_large: its first key is, although the page does not show that.
static void take_page(struct key_task *task, const struct engine_result *page, bool is_large) {
    struct conclave_entry keys[CONCLAVE_LIST_MAX];
    struct entry_form forms[CONCLAVE_LIST_MAX];
    uint32_t count = 0, flags = task->listing.options.flags;
    task_take_numbers(task, page);
    if (page->status != WIRE_OK) {
        task_finish(task, page->status);
        return;
    }
    task->result.count = page->total;
    for (size_t at = 0;
         entry_read(page->value, page->value_length, &at, &keys[count], &forms[count]); count++) {
        if (!is_large && (keys[count].value || flags & CONCLAVE_READ_NO_LARGE)) continue;
        if (count > 0) break;
        go_on(task, lookup_start(task, keys->name, keys->name_length,
                                 flags | CONCLAVE_READ_DEADLINE, on_large_key));
        return;
    }
    report_page(task, keys, forms, count);
}

static void on_large_name(void *context, const struct engine_result *page) {
    take_page(context, page, true);
}

static void on_page(void *context, const struct engine_result *page) {
    if (page->status == WIRE_TOO_LARGE)
        go_on(context, ask_for_prefix(context, true, 1, on_large_name));
    else
        take_page(context, page, false);
}

// ---------------------------------------------------------------- the keys of a whole list

// Like entry_read(), but a large value follows its key unless the caller has left it out.
static bool read_listed(const struct task_listing *listing, const struct list_bytes *list,
                        size_t *at, struct conclave_entry *key, struct entry_form *form) {
    if (!entry_read(list->bytes, list->length, at, key, form)) return false;
    if (!listing->options.end) key->deadline_ms = key->tag = 0;
    if (key->value || listing->options.flags & CONCLAVE_READ_NO_LARGE) return true;
    key->value = list->bytes + *at;
    *at += PADDED((size_t)key->value_length);
    return *at <= list->length;
}

// Puts a zero after each text without copying the values. The heads of the keys have been read, so
// a name can move into its own, and the zero after a value can overwrite the next.
static void end_texts(struct list_bytes *list, struct conclave_entry *key) {
    char *name = list->bytes + (key->name - list->bytes) - 1;
    key->name = memmove(name, name + 1, key->name_length);
    name[key->name_length] = 0;
    if (key->value) list->bytes[(const char *)key->value - list->bytes + key->value_length] = 0;
}

static int compare_keys(const void *one, const void *other) {
    const struct conclave_entry *a = one, *b = other;
    return range_order(a->name, a->name_length, b->name, b->name_length);
}

// `keys` has room for all, and `forms` too unless it is NULL.
static void report_keys(struct key_task *task, struct list_bytes *list, struct conclave_entry *keys,
                        struct entry_form *forms, uint32_t count) {
    struct entry_form unused;
    bool is_sorted = true;
    size_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        (void)read_listed(&task->listing, list, &at, &keys[i], forms ? &forms[i] : &unused);
        if (i == 0) continue;
        is_sorted &= compare_keys(&keys[i - 1], &keys[i]) < 0;
        end_texts(list, &keys[i - 1]);
    }
    if (count > 0) end_texts(list, &keys[count - 1]);
    if (!is_sorted && !forms) qsort(keys, count, sizeof *keys, compare_keys);
    task->result.entries = keys;
    task->result.listed = count;
    task->result.value = forms;
    task_finish(task, WIRE_OK);
}

static void take_listed_keys(struct key_task *task, struct list_bytes *list) {
    struct conclave_entry few[CONCLAVE_LIST_MAX], *keys = few;
    struct entry_form few_forms[CONCLAVE_LIST_MAX], *forms = few_forms;
    bool has_forms = task->listing.for_mirror;
    uint32_t count = 0;
    size_t at = 0;
    while (read_listed(&task->listing, list, &at, few, few_forms)) count++;
    if (count > CONCLAVE_LIST_MAX) {
        keys = scratch_allocate(&task->scratch, count * sizeof *keys);
        if (has_forms) forms = scratch_allocate(&task->scratch, count * sizeof *forms);
    }
    if (at != list->length)
        task_finish(task, WIRE_MISMATCH);
    else if (!keys || !forms)
        task_finish(task, ENGINE_SYSTEM);
    else
        report_keys(task, list, keys, has_forms ? forms : NULL, count);
}

// ---------------------------------------------------------------- a whole list

static void on_head(void *context, const struct engine_result *answer);

static enum wire_status_code request_list(struct key_task *task) {
    const struct conclave_list_options *options = &task->listing.options;
    const struct engine_call call = {
        .op = WIRE_OP_LIST,
        .mode = task->listing.kind,
        .count = (options->flags & CONCLAVE_READ_NO_VALUES ? WIRE_LISTING_NAMES : 0) |
                 (options->flags & CONCLAVE_READ_NO_LARGE ? WIRE_LISTING_NO_LARGE : 0) |
                 (continues_range(options) ? WIRE_LISTING_AFTER : 0) |
                 (task->listing.for_mirror ? WIRE_LISTING_PAGE : 0),
        .nonce = requests_random(task->transfers->requests) | 1,
        .most = options->max};
    return task_ask(task, with_bounds(options, call), on_head);
}

// The bytes have room for one more.
static void take_list(struct key_task *task, struct list_bytes list) {
    const struct wire_list_head *head = &task->listing.head;
    task->result.index = head->revision;
    task->result.count = head->total;
    task->result.more = head->more != 0;
    if (wire_listing_has_keys(task->listing.kind))
        take_listed_keys(task, &list);
    else
        finish_with_records(task, list.bytes, list.length);
}

// The timeout begins again only if this attempt has got further than the earlier ones.
static void begin_again(struct key_task *task, size_t reached) {
    const struct engine_requests *requests = task->transfers->requests;
    struct task_listing *listing = &task->listing;
    task_note(task, ENGINE_COUNT_READS_REPEATED);
    task_free_buffer(task);
    if (reached > listing->reached) {
        listing->reached = reached;
        listing->deadline_ns = time_add(requests->now_ns, requests->options.timeout_ns);
    }
    task->deadline_ns = listing->deadline_ns;
    enum wire_status_code status = request_list(task);
    go_on(task, status == ENGINE_TIMEOUT ? WIRE_BUSY : status);
}

static void on_parts(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    const struct list_bytes list = task->listing.fetched;
    task->buffer = list.bytes;
    task->detail = answer->detail;
    if (answer->status == WIRE_OK)
        take_list(task, list);
    else if (answer->status == WIRE_COMPACTED)
        begin_again(task, list.length);
    else
        task_finish(task, answer->status);
}

// A list can have any length, so the timeout counts from its latest part.
static enum wire_status_code fetch_parts(struct key_task *task, uint64_t proof) {
    struct transfer_parameters order;
    enum wire_status_code status = task_order_results(task, on_parts, &order);
    if (status != WIRE_OK) return status;
    order.kept_until_ns = 0;
    task->listing.fetched = (struct list_bytes){};
    return fetch_list_start(task->transfers, &task->listing.head, proof, &task->listing.fetched,
                            order);
}

static void on_head(void *context, const struct engine_result *answer) {
    struct key_task *task = context;
    struct task_listing *listing = &task->listing;
    if (answer->status == WIRE_BAD_REQUEST) {
        *listing->pages_until_ns = task->transfers->requests->now_ns + PAGES_NS;
        go_on(task, ask_for_page(task));
        return;
    }
    task_take_numbers(task, answer);
    if (answer->status != WIRE_OK || answer->value_length < sizeof listing->head) {
        task_finish(task, answer->status != WIRE_OK ? answer->status : WIRE_MISMATCH);
        return;
    }
    *listing->pages_until_ns = 0;
    memcpy(&listing->head, answer->value, sizeof listing->head);
    if (listing->head.id != 0) {
        go_on(task, fetch_parts(task, answer->proof));
        return;
    }
    char records[WIRE_ANSWER_MAX]; // the caller's callback may use the task's memory again
    size_t length = answer->value_length - sizeof listing->head;
    memcpy(records, (const char *)answer->value + sizeof listing->head, length);
    take_list(task, (struct list_bytes){records, length, sizeof records});
}

enum wire_status_code listing_start(struct key_task *task, struct task_listing listing) {
    static_assert(TASK_ROOM_BYTES >= 3 * (WIRE_NAME_MAX + 1), "the copies need no allocation");
    const struct conclave_list_options *options = &listing.options;
    uint32_t known = CONCLAVE_READ_NO_VALUES | CONCLAVE_READ_NO_LARGE |
                     (options->end ? CONCLAVE_READ_INTERNAL : 0);
    if (!name_fits(options->name, options->name_length) ||
        !name_fits(options->end, options->end_length) ||
        !name_fits(options->after, options->after_length) || options->flags & ~known)
        return WIRE_BAD_REQUEST;
    if (options->end)
        listing.kind =
            options->flags & CONCLAVE_READ_INTERNAL ? WIRE_LISTING_INTERNAL : WIRE_LISTING_RANGE;
    listing.deadline_ns = task->deadline_ns;
    task->listing = listing;
    struct conclave_list_options *copy = &task->listing.options;
    copy->name = scratch_copy(&task->scratch, options->name, options->name_length);
    copy->after = scratch_copy(&task->scratch, options->after, options->after_length);
    if (options->end) copy->end = scratch_copy(&task->scratch, options->end, options->end_length);
    bool is_further_page =
        options->after_length > 0 && task->transfers->requests->now_ns < *listing.pages_until_ns;
    return is_further_page ? ask_for_page(task) : request_list(task);
}
