// Frees what the cluster keeps for a transaction whose caller no longer waits: pinned values, and
// stored results. Otherwise they would take room and count against this identity for a minute.
//
// Only the results say which values are pinned. So stored results are read before they are dropped,
// and the reply to a commit that was given up is still looked at if it comes.
//
// Pins are only counted, so a second UNPIN would end that of another reader. Nothing is tried twice
// here, and whatever fails is left to the cluster's deadline.
#include "common/entry.h"
#include "private.h"

struct engine_cleanup {
    struct list_link link; // in engine_cleanups.waiting or .running
    struct engine_transfers *transfers;
    struct engine_request *request;
    uint64_t until_ns; // then the cluster has freed it
    uint64_t upload;
    uint32_t length, received; // of stored results. 0: it is a pin
    uint8_t results[];
};

static void start_waiting(struct engine_transfers *transfers);

void cleanup_place(struct engine_transfers *transfers, struct layout *layout) {
    struct engine_cleanups *all = &transfers->cleanups;
    all->capacity = min_u32(max_u32(transfers->requests->options.operations, 16), 1024);
    all->commits = layout_array(layout, all->capacity, sizeof *all->commits);
}

static void add_cleanup(struct engine_transfers *transfers, uint64_t upload, uint32_t length) {
    struct engine_requests *requests = transfers->requests;
    if (requests->closed || !requests->options.allocate || upload == 0 || length > WIRE_RESULTS_MAX)
        return;
    struct engine_cleanup *cleanup = requests->options.allocate(sizeof *cleanup + length);
    if (!cleanup) return;
    *cleanup = (struct engine_cleanup){.transfers = transfers,
                                       .until_ns = requests->now_ns + WIRE_UPLOAD_IDLE_MS * MS_NS,
                                       .upload = upload,
                                       .length = length};
    list_append(&transfers->cleanups.waiting, &cleanup->link);
}

static void end_cleanup(struct engine_cleanup *cleanup) {
    list_remove(&cleanup->link);
    cleanup->transfers->requests->options.release(cleanup);
}

// ---------------------------------------------------------------- results

// Moves *at behind the next result. *large is set if it names a large value. False: there is none.
static bool next_result(const uint8_t *results, uint32_t length, uint32_t *at,
                        struct wire_result *result, struct wire_large *large) {
    if (*at + sizeof *result > length) return false;
    memcpy(result, results + *at, sizeof *result);
    *at += (uint32_t)sizeof *result;
    if (*at + result->value_length > length) return false;
    const struct engine_result key = {.value = results + *at, .value_length = result->value_length};
    *large = (struct wire_large){0};
    (void)entry_next(&key, &(uint32_t){0}, &(struct conclave_entry){0}, large);
    *at += PADDED((uint32_t)result->value_length);
    return true;
}

// A branch with only gets pins nothing. A delete that has found no key looks like a get.
static void add_pins(struct engine_transfers *transfers, const uint8_t *results, uint32_t length) {
    struct wire_result result;
    struct wire_large large;
    bool pins = false;
    for (uint32_t at = 0; !pins && next_result(results, length, &at, &result, &large);)
        pins = result.status == WIRE_OK && result.value_length == 0;
    for (uint32_t at = 0; pins && next_result(results, length, &at, &result, &large);)
        add_cleanup(transfers, large.upload, 0);
}

// ---------------------------------------------------------------- requests

// False: it is not the next part of the results.
static bool take_results(struct engine_cleanup *cleanup, const struct engine_result *answer) {
    if (answer->op != WIRE_OP_READ_RESULTS || answer->status != WIRE_OK ||
        answer->value_length != min_u32(WIRE_VALUE_MAX, cleanup->length - cleanup->received))
        return false;
    memcpy(cleanup->results + cleanup->received, answer->value, answer->value_length);
    cleanup->received += answer->value_length;
    if (cleanup->received == cleanup->length)
        add_pins(cleanup->transfers, cleanup->results, cleanup->length);
    return true;
}

static void start_step_of(struct engine_cleanup *cleanup);

static void on_cleanup_answer(void *context, const struct engine_result *answer) {
    struct engine_cleanup *cleanup = context;
    struct engine_transfers *transfers = cleanup->transfers;
    if (take_results(cleanup, answer) && transfers->requests->now_ns < cleanup->until_ns)
        start_step_of(cleanup);
    else
        end_cleanup(cleanup);
    start_waiting(transfers);
}

static void start_step_of(struct engine_cleanup *cleanup) {
    struct engine_requests *requests = cleanup->transfers->requests;
    struct engine_call call = {.upload = cleanup->upload,
                               .timeout_ns = cleanup->until_ns - requests->now_ns};
    if (cleanup->received < cleanup->length) {
        call.op = WIRE_OP_READ_RESULTS;
        call.count = (uint16_t)(cleanup->received / WIRE_VALUE_MAX);
    } else {
        call.op = WIRE_OP_UPLOAD;
        call.mode = cleanup->length > 0 ? WIRE_UPLOAD_DROP : WIRE_UPLOAD_UNPIN;
        requests_count(requests, ENGINE_COUNT_UPLOADS_DROPPED);
    }
    cleanup->request = request_create(requests, &call, false, on_cleanup_answer, cleanup);
}

static void start_waiting(struct engine_transfers *transfers) {
    struct engine_cleanups *all = &transfers->cleanups;
    EACH(engine_cleanup, cleanup, &all->waiting, link) {
        if (all->running.count == CLEANUPS_AT_ONCE) return;
        if (cleanup->until_ns <= transfers->requests->now_ns) {
            end_cleanup(cleanup);
            continue;
        }
        list_append(&all->running, &cleanup->link);
        start_step_of(cleanup);
    }
}

// ---------------------------------------------------------------- for the other files

void cleanup_pin(struct engine_transfers *transfers, uint64_t upload) {
    add_cleanup(transfers, upload, 0);
    start_waiting(transfers);
}

void cleanup_results(struct engine_transfers *transfers, struct wire_outcome outcome) {
    if (outcome.length > 0) add_cleanup(transfers, outcome.upload, outcome.length);
    start_waiting(transfers);
}

void cleanup_await_commit(struct engine_transfers *transfers, const struct wire_request *commit) {
    struct engine_cleanups *all = &transfers->cleanups;
    if (commit->mode != WIRE_COMMIT_PINNED) return;
    all->commits[all->noted++ % all->capacity] =
        (struct abandoned_commit){commit->session, commit->sequence};
}

// True: it answers one of those commits, and is the first to do so.
static bool take_commit(struct engine_cleanups *all, const struct wire_reply *reply) {
    for (uint64_t i = 0; i < min_u64(all->noted, all->capacity); i++) {
        struct abandoned_commit *commit = &all->commits[i];
        if (commit->session != reply->session || commit->sequence != reply->sequence) continue;
        commit->session = 0;
        return true;
    }
    return false;
}

void cleanup_take_reply(struct engine_transfers *transfers, const struct wire_reply *reply) {
    struct wire_outcome outcome;
    if (reply->status != WIRE_OK || reply->session == 0 || reply->value_length < sizeof outcome ||
        !take_commit(&transfers->cleanups, reply))
        return;
    const uint8_t *value = (const uint8_t *)wire_reply_value(reply);
    memcpy(&outcome, value, sizeof outcome);
    add_pins(transfers, value + sizeof outcome, reply->value_length - (uint32_t)sizeof outcome);
    cleanup_results(transfers, outcome);
}

void cleanup_drop_all(struct engine_transfers *transfers) {
    struct engine_requests *requests = transfers->requests;
    struct engine_cleanups *all = &transfers->cleanups;
    EACH(engine_cleanup, cleanup, &all->waiting, link) requests->options.release(cleanup);
    EACH(engine_cleanup, cleanup, &all->running, link) {
        request_cancel(requests, cleanup->request);
        requests->options.release(cleanup);
    }
    all->waiting = all->running = (struct list){0};
    all->noted = 0;
}
