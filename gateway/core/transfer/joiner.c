// Fetches the keys and their history from another gateway, the *donor*. See joiner.h.
#include "joiner.h"

#include <event2/event.h>

#include "commit/backlog.h"
#include "follow/scan.h"
#include "logging.h"
#include "state_transfer.h"

#define TICK_US    100000
#define CHECK_PORT "Check that it runs, and that this gateway can reach that port"

enum step {
    RESTS,
    LISTS,    // reads the registry
    GREETS,   // waits for the donor's nonce
    ASKS,     // creates the receipt
    AWAITS,   // the first bytes of the image
    VERIFIES, // deletes the receipt
    READS,
};

struct receipt_commit {    // is kept until the engine has answered
    struct joiner *joiner; // NULL: the answer is of no interest any more
    struct transfer_receipt receipt;
    struct conclave_step steps[2];
    uint64_t task[]; // engine_task_bytes()
};

struct joiner {
    struct event_base *loop;
    struct keyspace *keyspace;
    const struct joiner_options *options;
    struct event *tick;
    enum step step;
    syncer_transfer_fn done;
    void *context;
    uint64_t deadline_ns;
    struct scan *scan;
    GPtrArray *donors; // struct registry_member, the best first
    guint tried;

    // Of the present try.
    const struct registry_member *donor;
    struct dial *dial;
    const char *ending; // why the connection has ended, or NULL
    struct state_transfer_terms terms;
    struct transfer_receipt receipt;
    struct receipt_commit *commit;
    GByteArray *input;
    struct image_reader reader;
    uint64_t silent_ns; // how long the donor has been silent, counted in ticks
};

static void ask_next(struct joiner *joiner);
static void work(void *context);

static const struct registry_address *address_of(const struct joiner *joiner,
                                                 const struct registry_member *member) {
    return transfer_address(joiner->options->own, &member->entry, joiner->options->needs_tls);
}

// ---------------------------------------------------------------- ends

static void end_try(struct joiner *joiner) {
    if (joiner->commit != NULL) joiner->commit->joiner = NULL;
    joiner->commit = NULL;
    g_clear_pointer(&joiner->dial, dial_close);
    g_clear_pointer(&joiner->input, g_byte_array_unref);
}

static void cancel(void *context) {
    struct joiner *joiner = context;
    end_try(joiner);
    scan_abandon(&joiner->scan);
    g_clear_pointer(&joiner->donors, g_ptr_array_unref);
    (void)event_del(joiner->tick);
    joiner->step = RESTS;
}

static void finish(struct joiner *joiner, struct image_content content) {
    g_assert(joiner->step != RESTS);
    cancel(joiner);
    joiner->done(joiner->context, content);
}

static void fail(struct joiner *joiner, const char *why, const char *advice) {
    const struct registry_address *address = address_of(joiner, joiner->donor);
    metrics[COUNT_TRANSFERS_FAILED]++;
    log_line(LEVEL_WARNING,
             "cannot take the history from the gateway %s at port %u of %s: %s. Without it, old "
             "revisions count as compacted here. %s",
             joiner->donor->entry.name, address->port, address->host, why, advice);
    end_try(joiner);
    ask_next(joiner);
}

// ---------------------------------------------------------------- the receipt

static void fail_in_cluster(struct joiner *joiner, enum wire_status_code status) {
    joiner->tried = JOINER_TRIES; // the others would fare no better
    if (status == WIRE_DENIED)
        fail(joiner, "this identity may not register", "Add it to the nodes' [security] gateways");
    else if (status == WIRE_FULL)
        fail(joiner, "the cluster is full, or this identity has reached a quota",
             "Leave room for one key");
    else
        fail(joiner, "the cluster has not answered", "`conclave status` shows why");
}

static void on_answer(void *context, struct conclave_result *result, uint16_t detail) {
    g_autofree struct receipt_commit *commit = context;
    struct joiner *joiner = commit->joiner;
    if (joiner == NULL) return;
    joiner->commit = NULL;
    if (result->status != CONCLAVE_OK) {
        fail_in_cluster(joiner, (enum wire_status_code)result->status);
    } else if (!result->succeeded) {
        fail(joiner, "what answers there is not that gateway", CHECK_PORT);
    } else {
        joiner->step = joiner->step == ASKS ? AWAITS : READS;
        work(joiner);
    }
}

// Runs the action on the receipt if that has this version.
static void commit_receipt(struct joiner *joiner, uint64_t version, uint8_t action) {
    struct upstream *upstream = joiner->keyspace->own;
    struct receipt_commit *commit = joiner->commit = g_malloc(sizeof *commit + engine_task_bytes());
    *commit = (struct receipt_commit){joiner, joiner->receipt};
    const struct conclave_step named = {.flags = CONCLAVE_STEP_INTERNAL,
                                        .name = commit->receipt.name.data,
                                        .name_length = commit->receipt.name.length};
    struct conclave_step *guard = &commit->steps[0], *change = &commit->steps[1];
    *guard = *change = named;
    guard->kind = CONCLAVE_IF_VERSION;
    guard->version = version;
    change->kind = action;
    if (action == CONCLAVE_DO_PUT) {
        change->value = commit->receipt.value;
        change->value_length = sizeof commit->receipt.value;
        change->ttl_ms = TRANSFER_RECEIPT_MS;
    }
    const struct engine_task task = {(void *)commit->task, on_answer, commit};
    enum wire_status_code status =
        backlog_transact(upstream, commit->steps, G_N_ELEMENTS(commit->steps), &task);
    if (status != WIRE_OK)
        on_answer(commit, &(struct conclave_result){.status = (enum conclave_status)status}, 0);
}

static void ask_for_image(struct joiner *joiner) {
    memcpy(joiner->terms.donor, joiner->input->data, TRANSFER_NONCE_BYTES);
    g_byte_array_remove_range(joiner->input, 0, TRANSFER_NONCE_BYTES);
    if (!transfer_make_receipt(mirror_prefix(joiner->keyspace->mirror), &joiner->terms,
                               dial_tls(joiner->dial), &joiner->receipt)) {
        fail(joiner, "TLS has failed", CHECK_PORT);
        return;
    }
    joiner->step = ASKS;
    commit_receipt(joiner, 0, CONCLAVE_DO_PUT);
}

// ---------------------------------------------------------------- one donor

// True: the image is complete.
static bool take_input(struct joiner *joiner) {
    GByteArray *input = joiner->input;
    struct bytes left = {input->data, input->len};
    if (image_read_part(&joiner->reader, &left)) return true;
    g_byte_array_remove_range(input, 0, input->len - (guint)left.length);
    return false;
}

static void succeed(struct joiner *joiner) {
    metrics[COUNT_TRANSFERS_TAKEN]++;
    log_line(LEVEL_INFO, "took the keys and their history from the gateway %s",
             joiner->donor->entry.name);
    finish(joiner, joiner->reader.content);
}

// Never called while a commit is open.
static void work(void *context) {
    struct joiner *joiner = context;
    g_assert(joiner->commit == NULL);
    guint had = joiner->input->len;
    if (joiner->ending == NULL) joiner->ending = dial_work(joiner->dial, joiner->input);
    if (joiner->input->len > had) joiner->silent_ns = 0;
    if (joiner->step == GREETS && joiner->input->len >= TRANSFER_NONCE_BYTES) {
        ask_for_image(joiner);
    } else if (joiner->step == AWAITS && joiner->input->len > 0) {
        joiner->step = VERIFIES;
        commit_receipt(joiner, 2, CONCLAVE_DO_DELETE);
    } else if (joiner->step == READS && take_input(joiner)) {
        succeed(joiner);
    } else if (joiner->input->len > IMAGE_RECORD_MAX) {
        fail(joiner, "its image is damaged, or from another release", "Upgrade both");
    } else if (joiner->ending != NULL) {
        fail(joiner, joiner->ending, CHECK_PORT);
    } else {
        dial_await(joiner->dial);
    }
}

static bool is_late(const struct joiner *joiner) {
    return keyspace_now_ns(joiner->keyspace) >= joiner->deadline_ns;
}

static void ask_next(struct joiner *joiner) {
    if (joiner->tried >= MIN(joiner->donors->len, JOINER_TRIES) || is_late(joiner)) {
        finish(joiner, (struct image_content){0});
        return;
    }
    mirror_reset(joiner->keyspace->mirror, false);
    joiner->donor = joiner->donors->pdata[joiner->tried++];
    joiner->step = GREETS;
    joiner->ending = NULL;
    joiner->silent_ns = 0;
    joiner->input = g_byte_array_new();
    joiner->reader = (struct image_reader){joiner->keyspace->mirror};
    joiner->terms = (struct state_transfer_terms){.lease = joiner->donor->lease};
    transfer_draw_nonce(joiner->terms.joiner);
    uint8_t greeting[TRANSFER_GREETING_BYTES] = SERVER_PEER_NAME;
    memcpy(greeting + strlen(SERVER_PEER_NAME), joiner->terms.joiner, TRANSFER_NONCE_BYTES);
    joiner->dial = dial_open(joiner->loop, address_of(joiner, joiner->donor),
                             (struct bytes){greeting, sizeof greeting}, work, joiner);
}

// Silence is counted in ticks, so the time in which this gateway stood still does not count.
static void tick(evutil_socket_t fd, short what, void *context) {
    struct joiner *joiner = context;
    if (joiner->step == LISTS || joiner->commit != NULL) return; // it waits for the cluster
    joiner->silent_ns += TICK_US * US_NS;
    if (is_late(joiner))
        fail(joiner, "it has taken too long", "Raise [service] history_timeout");
    else if (joiner->silent_ns > joiner->keyspace->timeout_ns)
        fail(joiner, "it does not answer", CHECK_PORT);
}

// ---------------------------------------------------------------- choosing donors

static gint compare_horizons(gconstpointer left, gconstpointer right) {
    const struct registry_member *a = *(void *const *)left, *b = *(void *const *)right;
    return ORDER_OF(a->entry.horizon, b->entry.horizon);
}

static void on_registry(void *context, enum wire_status_code status) {
    struct joiner *joiner = context;
    GPtrArray *donors = joiner->donors = registry_read_members(joiner->keyspace->mirror);
    for (guint i = donors->len; i-- > 0;)
        if (address_of(joiner, donors->pdata[i]) == NULL) g_ptr_array_remove_index(donors, i);
    g_ptr_array_sort(donors, compare_horizons);
    joiner->deadline_ns = keyspace_now_ns(joiner->keyspace) + joiner->options->timeout_ns;
    joiner->tried = 0;
    ask_next(joiner);
}

static void fetch(void *context, syncer_transfer_fn done, void *done_context) {
    struct joiner *joiner = context;
    struct upstream *upstream = joiner->keyspace->own;
    g_assert(joiner->step == RESTS);
    if (!upstream_may(upstream, WIRE_MAY_READ, (struct range){0})) {
        done(done_context, (struct image_content){0});
        return;
    }
    joiner->step = LISTS;
    joiner->done = done;
    joiner->context = done_context;
    (void)event_add(joiner->tick, &(struct timeval){.tv_usec = TICK_US});
    struct bytes prefix = mirror_prefix(joiner->keyspace->mirror);
    struct registry_name head = registry_name_of_entries(prefix.data, prefix.length);
    scan_begin_internal(upstream, (struct bytes){head.data, head.length}, &joiner->scan,
                        on_registry, joiner);
}

struct joiner *joiner_create(struct event_base *loop, struct keyspace *keyspace,
                             const struct joiner_options *options) {
    struct joiner *joiner = g_new(struct joiner, 1);
    *joiner =
        (struct joiner){loop, keyspace, options, event_new(loop, -1, EV_PERSIST, tick, joiner)};
    return joiner;
}

struct syncer_source joiner_source(struct joiner *joiner) {
    return (struct syncer_source){fetch, cancel, joiner};
}

void joiner_free(struct joiner *joiner) {
    g_assert(joiner->step == RESTS);
    event_free(joiner->tick);
    g_free(joiner);
}
