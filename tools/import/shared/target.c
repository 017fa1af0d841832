// Opens and reads the *target*: the cluster that an import writes to. See target.h.
#include "target.h"

#include <poll.h>
#include <unistd.h>

#define TIMEOUT_MS       30000u
#define LEVEL_TIMEOUT_MS 5000u
#define AGAIN            " After that, run the command again: it continues where it has stopped."

static _Noreturn void fail(const char *what, enum conclave_status status, const char *reason) {
    bool lease_ended = status == CONCLAVE_NO_LEASE || status == CONCLAVE_LEASE_EXPIRED;
    // The usual sentence and exit status of TIMEOUT say that nothing was changed.
    if (status == CONCLAVE_TIMEOUT || status == CONCLAVE_UNKNOWN)
        import_fail(EXIT_UNSURE, "unknown", "%s: The cluster does not answer. %s" AGAIN, what,
                    reason != NULL ? reason : "Check it with conclave status.");
    import_fail(lease_ended ? EXIT_LOST : EXIT_REFUSED, conclave_status_name(status), "%s: %s%s",
                what, reason != NULL ? reason : conclave_status_sentence(status),
                lease_ended ? " Run the command again." : AGAIN);
}

void target_require(const char *what, enum conclave_status status) {
    if (status != CONCLAVE_OK) fail(what, status, conclave_reason());
}

// ---------------------------------------------------------------- opening

enum conclave_status target_read_internal(struct target *target, struct stored_name name,
                                          uint64_t *revision, uint64_t *modified,
                                          uint64_t *number) {
    const struct conclave_step get = {CONCLAVE_DO_GET, CONCLAVE_STEP_INTERNAL, .name = name.data,
                                      .name_length = name.length};
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(target->handle, &get, 1, &result);
    if (status == CONCLAVE_OK) {
        const struct conclave_txn_result *key = &result->results[0];
        *revision = result->index;
        *modified = key->revision;
        *number = names_read_number((struct bytes){key->value, key->value_length});
    }
    conclave_free(result);
    return status;
}

// Every identity may read this shared key. A new cluster refuses this get until its first leader
// has raised the feature level.
uint64_t target_read_revision(struct target *target) {
    const struct stored_name name = {{WIRE_INTERNAL_SHARED}, 1};
    uint64_t revision = 0, unused, until_ms = loop_now_ms() + LEVEL_TIMEOUT_MS;
    enum conclave_status status;
    while ((status = target_read_internal(target, name, &revision, &unused, &unused)) ==
           CONCLAVE_BAD_REQUEST) {
        if (loop_now_ms() >= until_ms) _exit(cli_admin_failed(target->cli, "An import", status));
        conclave_pump(target->handle, 100);
    }
    if (status != CONCLAVE_OK) _exit(cli_failed(target->cli, "The import", status));
    return revision;
}

uint32_t target_timeout_ms(const struct cli *cli) {
    return cli_timeout_ms(cli, TIMEOUT_MS);
}

void target_open(struct target *target, struct cli *cli, const struct key_name *mirror,
                 struct bytes prefix, const char *prefix_words) {
    if (mirror->length > NAMES_PREFIX_MAX || mirror->length + prefix.length > NAMES_LONG_HEAD)
        import_fail(EXIT_USAGE, "usage",
                    "--mirror-prefix can have %u bytes, and %u together with %s.", NAMES_PREFIX_MAX,
                    NAMES_LONG_HEAD, prefix_words);
    const struct conclave_options wanted = {.name = mirror->length > 0 ? mirror->bytes : NULL,
                                            .operations = TARGET_OPERATIONS};
    cli->timeout_ms = target_timeout_ms(cli);
    enum exit_status opened = cli_open_with(cli, wanted);
    if (opened != EXIT_DONE) _exit((int)opened);
    *target = (struct target){cli, cli->handle, bytes_of_name(mirror)};
    target->prefix = names_store(target->mirror_prefix, prefix);
    target->start = target_read_revision(target);
    if (conclave_groups(cli->handle) > 1 &&
        key_require_group(cli, mirror->bytes, mirror->length) != EXIT_DONE)
        import_fail(EXIT_REFUSED, "other_group",
                    "Give the [mirror] prefix of your gateways with --mirror-prefix.");
}

// ---------------------------------------------------------------- many operations at once

static void keep_first_failure(struct target *target, enum conclave_status status,
                               const char *reason) {
    if (target->failure != CONCLAVE_OK || status == CONCLAVE_OK) return;
    target->failure = status;
    target->reason = g_strdup(reason);
}

void target_started(struct target *target, enum conclave_status status) {
    target->open += status == CONCLAVE_OK;
    keep_first_failure(target, status, NULL);
}

void target_ended(struct target *target, const struct conclave_result *result) {
    target->open--;
    if (result != NULL) keep_first_failure(target, result->status, result->reason);
}

void target_start_internal(struct target *target, const struct stored_name *name,
                           conclave_done_fn done, void *context) {
    char end[CONCLAVE_NAME_MAX];
    const struct conclave_list_options options = {
        .name = name->data,
        .name_length = name->length,
        .end = end,
        .end_length = conclave_name_end(name->data, name->length, end),
        .flags = CONCLAVE_READ_INTERNAL};
    target_started(target, conclave_keys_list_start(target->handle, &options, done, context));
}

void target_wait(struct target *target, const char *what) {
    for (conclave_process(target->handle); target->open > 0; conclave_process(target->handle))
        (void)poll(&(struct pollfd){conclave_fd(target->handle), POLLIN}, 1,
                   conclave_timeout_ms(target->handle));
    if (target->failure != CONCLAVE_OK) fail(what, target->failure, target->reason);
}

// ---------------------------------------------------------------- room

struct asking { // requests to all nodes for a report, of which the first is kept
    uint32_t open;
    bool is_known;
    struct wire_report report;
};

static void on_report(void *context, const struct conclave_result *result) {
    struct asking *asking = context;
    asking->open--;
    if (result->status == CONCLAVE_OK && !asking->is_known)
        asking->is_known = wire_report_read(&asking->report, result->value, result->value_length);
}

// The first node that answers will do, because all have the same tables. False: none has.
static bool read_fills(struct target *target, struct wire_fill fills[WIRE_ALL_FILLS]) {
    struct asking asking = {0};
    struct conclave_request request = {.operation = CONCLAVE_OP_NODE_REPORT};
    for (; request.endpoint < conclave_endpoint_count(target->handle); request.endpoint++)
        asking.open += conclave_call(target->handle, &request, on_report, &asking) == CONCLAVE_OK;
    while (asking.open > 0 && !asking.is_known) conclave_pump(target->handle, 1);
    while (conclave_abandon(target->handle, &asking) == CONCLAVE_OK) continue;
    for (int table = 0; table < WIRE_ALL_FILLS; table++)
        fills[table] = wire_report_fill(&asking.report, (enum wire_fill_table)table);
    return asking.is_known;
}

char *target_find_shortage(struct target *target, const struct room_need *need) {
    struct wire_fill fills[WIRE_ALL_FILLS];
    if (!read_fills(target, fills)) {
        import_warn("No node has told its limits, so the cluster may fill up during the import.");
        return NULL;
    }
    g_autofree char *shortage = room_shortage(need, fills);
    if (shortage == NULL) return NULL;
    return g_strdup_printf("The cluster is too small. Nothing was written. %sChange the files of "
                           "all nodes, and restart one after the other.",
                           shortage);
}

// ---------------------------------------------------------------- keys

struct stored_key stored_key_make(const struct target *target, struct bytes name,
                                  struct bytes value) {
    struct stored_key key = {name, names_store(target->mirror_prefix, name), value};
    if (names_is_long(target->mirror_prefix, name)) {
        key.tag = NAMES_TAG_LONG;
        key.value.data = key.memory =
            names_add_header(target->mirror_prefix, name, value, &key.value.length);
    }
    return key;
}

void stored_key_clear(struct stored_key *key) {
    g_clear_pointer(&key->source, g_free);
    g_clear_pointer(&key->memory, g_free);
}
