// See report.h.
#include "report.h"

#include <stdio.h>

#include "accounts.h"

static const char *const kinds[DIFFERENCE_KINDS] = {
    [DIFFERENCE_MISSING] = "missing",     [DIFFERENCE_CONTENT] = "different",
    [DIFFERENCE_ORDER] = "out_of_order",  [DIFFERENCE_EXTRA] = "only_in_cluster",
    [DIFFERENCE_TOO_LARGE] = "too_large", [DIFFERENCE_CHANGED] = "changed_in_etcd",
};

static const struct column columns[] = {
    {"result", "RESULT", COLUMN_TEXT, .bare = true},
    {"keys", "KEYS", COLUMN_NUMBER},
    {"bytes", "BYTES", COLUMN_NUMBER},
    {"leases", "LEASES", COLUMN_NUMBER},
    {"etcd_revision", "ETCD REVISION", COLUMN_NUMBER},
    {"written", "WRITTEN", COLUMN_NUMBER},
    {"overwritten", "OVERWRITTEN", COLUMN_NUMBER},
    {"deleted", "DELETED", COLUMN_NUMBER},
    {"left_out", "LEFT OUT", COLUMN_NUMBER},
    {"expired_in_etcd", "EXPIRED IN ETCD", COLUMN_NUMBER},
    {"etcd_retries", NULL, COLUMN_NUMBER},
    {"commits_repeated", NULL, COLUMN_NUMBER},
    {0},
};

static void add_summary(struct records *records, const struct import_report *report) {
    const struct copy *copy = report->copy;
    const uint64_t numbers[] = {copy->spool.keys,
                                copy->spool.bytes,
                                copy->leases.wanted->len,
                                (uint64_t)copy->revision,
                                report->written.keys,
                                report->overwritten,
                                report->deleted,
                                copy->left_out,
                                copy->expired,
                                source_retries(copy->source) + copy->restarts,
                                report->written.repeated};
    static_assert(G_N_ELEMENTS(numbers) + 2 == G_N_ELEMENTS(columns), "one for each column");
    struct cell *cells = records_add(records);
    cell_text(&cells[0], report->result);
    for (size_t i = 0; i < G_N_ELEMENTS(numbers); i++) cell_number(&cells[1 + i], numbers[i]);
}

static json_t *differences_json(const struct differences *all) {
    json_t *object = json_object();
    for (size_t kind = 0; kind < DIFFERENCE_KINDS; kind++) {
        json_t *keys = json_array();
        for (size_t i = 0; i < DIFFERENCES_NAMED && all->names[kind][i] != NULL; i++)
            json_array_append_new(keys, json_string(all->names[kind][i]));
        json_object_set_new(
            object, kinds[kind],
            json_pack("{s:I, s:o}", "count", (json_int_t)all->counts[kind], "keys", keys));
    }
    return object;
}

static void print_differences(const struct differences *all) {
    for (size_t kind = 0; kind < DIFFERENCE_KINDS; kind++) {
        if (all->counts[kind] == 0) continue;
        printf("%s keys=%" PRIu64 "\n", kinds[kind], all->counts[kind]);
        for (size_t i = 0; i < DIFFERENCES_NAMED && all->names[kind][i] != NULL; i++)
            printf("  %s\n", all->names[kind][i]);
        if (all->counts[kind] > DIFFERENCES_NAMED) puts("  ...");
    }
}

void report_print(const struct import_report *report) {
    struct records records;
    records_begin(&records, columns);
    add_summary(&records, report);
    if (output_manner.format == OUTPUT_JSON) {
        json_t *array = records_json(&records), *object = json_incref(json_array_get(array, 0));
        json_object_set_new(object, "differences", differences_json(&report->differences));
        json_object_update(object, report->accounts);
        output_json(object);
        json_decref(array);
        records_end(&records);
    } else {
        cli_print(&records, NULL, NULL);
        print_differences(&report->differences);
        accounts_print(report->accounts);
    }
    (void)fflush(stdout);
}
