// Reads a page of keys: a prefix with RANGE, and a range with SCAN.
// A page ends before a large value. If it would begin with one, it has only that key.
#include "common/entry.h"
#include "task.h"

static void on_page(void *context, const struct engine_result *page);
static void on_large_name(void *context, const struct engine_result *page);

static enum wire_status_code ask_for_prefix(struct key_task *task, bool names_only, uint16_t max,
                                            engine_done_fn done) {
    const struct conclave_list_options *options = &task->listing;
    const struct engine_call call = {.op = WIRE_OP_RANGE,
                                     .mode = names_only ? WIRE_RANGE_NAMES : 0,
                                     .count = max,
                                     .name = options->name,
                                     .name_length = (uint8_t)options->name_length,
                                     .value = options->after,
                                     .value_length = (uint16_t)options->after_length};
    return task_ask(task, call, done);
}

static enum wire_status_code ask_for_page(struct key_task *task) {
    const struct conclave_list_options *options = &task->listing;
    bool names_only = options->flags & CONCLAVE_READ_NO_VALUES;
    uint16_t max = (uint16_t)(options->max < CONCLAVE_LIST_MAX ? options->max : 0); // no more fit
    if (!options->end) return ask_for_prefix(task, names_only, max, on_page);
    bool continues =
        options->after_length > 0 && range_order(options->after, options->after_length,
                                                 options->name, options->name_length) >= 0;
    const struct engine_call call = {
        .op = WIRE_OP_SCAN,
        .mode = (uint8_t)((continues ? WIRE_SCAN_AFTER : 0) | (names_only ? WIRE_SCAN_NAMES : 0) |
                          (options->flags & CONCLAVE_READ_INTERNAL ? WIRE_SCAN_INTERNAL : 0)),
        .count = max,
        .name = continues ? options->after : options->name,
        .name_length = (uint8_t)(continues ? options->after_length : options->name_length),
        .value = options->end,
        .value_length = (uint16_t)options->end_length};
    return task_ask(task, call, on_page);
}

static void go_on(struct key_task *task, enum wire_status_code started) {
    if (started != WIRE_OK) task_finish(task, started);
}

static void report_page(struct key_task *task, struct conclave_entry *keys, uint32_t count) {
    task->result.more = count > 0 && count < task->result.count;
    task_finish_with_keys(task, keys, count);
}

static void on_large_key(struct key_task *task, enum wire_status_code status,
                         const struct conclave_entry *key) {
    if (!key) {
        go_on(task, status == WIRE_NOT_FOUND ? ask_for_page(task) : status);
        return;
    }
    struct conclave_entry copy = *key;
    report_page(task, &copy, 1);
}

// is_large: its first key is, although the page does not show that.
static void take_page(struct key_task *task, const struct engine_result *page, bool is_large) {
    struct conclave_entry keys[CONCLAVE_LIST_MAX];
    struct wire_large large;
    uint32_t count = 0, flags = task->listing.flags;
    task_take_numbers(task, page);
    if (page->status != WIRE_OK) {
        task_finish(task, page->status);
        return;
    }
    task->result.count = page->total;
    for (uint32_t at = 0; entry_next(page, &at, &keys[count], &large); count++) {
        if (!is_large && (keys[count].value || flags & CONCLAVE_READ_NO_LARGE)) continue;
        if (count > 0) break;
        go_on(task, lookup_start(task, keys->name, keys->name_length,
                                 flags | CONCLAVE_READ_DEADLINE, on_large_key));
        return;
    }
    report_page(task, keys, count);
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

enum wire_status_code listing_start(struct key_task *task,
                                    const struct conclave_list_options *options) {
    static_assert(TASK_ROOM_BYTES >= 3 * (WIRE_NAME_MAX + 1), "the copies need no allocation");
    uint32_t known = CONCLAVE_READ_NO_VALUES | CONCLAVE_READ_NO_LARGE |
                     (options->end ? CONCLAVE_READ_INTERNAL : 0);
    if (!name_fits(options->name, options->name_length) ||
        !name_fits(options->end, options->end_length) ||
        !name_fits(options->after, options->after_length) || options->flags & ~known)
        return WIRE_BAD_REQUEST;
    struct conclave_list_options *copy = &task->listing;
    *copy = *options;
    copy->name = scratch_copy(&task->scratch, options->name, options->name_length);
    copy->after = scratch_copy(&task->scratch, options->after, options->after_length);
    if (options->end) copy->end = scratch_copy(&task->scratch, options->end, options->end_length);
    return ask_for_page(task);
}
