// Gets what the gateway denies into the cluster's audit log, by a request that the leader denies.
#include "denials.h"

#include "backlog.h"
#include "logging.h"

#define DENIAL_NS (100 * MS_NS) // as at a node: one line for each of these times, apart from bursts
#define BURST     20u

#define UNREACHED_REVISION (UINT64_MAX / 2)

struct report { // a request that is sent only so that the leader denies and logs it
    struct upstream *upstream;
    struct denial denial;
    struct key_task *task; // NULL: it is a read
};

// The lines so far have used up the time until *used_ns. False: there is none left for this one.
static bool take_allowance(uint64_t *used_ns, uint64_t now_ns) {
    bool is_due = *used_ns < now_ns + BURST * DENIAL_NS;
    if (is_due) *used_ns = max_u64(*used_ns, now_ns) + DENIAL_NS;
    metrics[COUNT_DENIALS_UNTOLD] += !is_due;
    return is_due;
}

// ---------------------------------------------------------------- the gateway's log

// Writes the denial to the gateway's own log, worded as in a node's audit log.
static void log_here(struct upstream *upstream, const struct denial *denial) {
    if (!take_allowance(&upstream->keyspace->denials_ns, upstream_now_ns(upstream))) return;
    const char *permission = denial->permission == WIRE_MAY_READ ? "read" : "write";
    char who[LOG_NAME_BYTES] = "a client with the gateway's identity", name[LOG_NAME_BYTES];
    if (upstream != upstream->keyspace->own)
        (void)log_quote(upstream->identity, strlen(upstream->identity), who);
    log_line(LEVEL_WARNING, "audit: %s was denied %s %s: %s lacks the permission %s", who,
             permission, log_quote(denial->name.data, denial->name.length, name),
             denial->is_for_gateway ? "the gateway's own identity" : "it", permission);
}

// ---------------------------------------------------------------- the cluster's log

static void finish(struct report *report, enum wire_status_code status) {
    if (status != WIRE_DENIED) log_here(report->upstream, &report->denial);
    g_free(report->task);
    g_free(report);
}

static void on_read(void *report, const struct engine_result *result) {
    finish(report, result->status);
}

static void on_commit(void *report, struct conclave_result *result, uint16_t detail) {
    finish(report, (enum wire_status_code)result->status);
}

static enum wire_status_code ask_to_read(struct report *report) {
    const struct engine_call call = {.op = WIRE_OP_GET,
                                     .mode = WIRE_SPACE_KEY,
                                     .name = (const char *)report->denial.name.data,
                                     .name_length = report->denial.name.length};
    return upstream_call(report->upstream, &call, on_read, report);
}

// The user may have just got the permission. So there is a condition, which everybody may ask for
// and which never holds.
static enum wire_status_code ask_to_write(struct report *report) {
    static const uint8_t shared[] = {WIRE_INTERNAL_SHARED};
    const struct conclave_step steps[] = {{.kind = CONCLAVE_IF_MODIFIED,
                                           .flags = CONCLAVE_STEP_INTERNAL,
                                           .name = shared,
                                           .name_length = sizeof shared,
                                           .revision = UNREACHED_REVISION},
                                          {.kind = CONCLAVE_DO_DELETE,
                                           .name = report->denial.name.data,
                                           .name_length = report->denial.name.length}};
    report->task = g_malloc(engine_task_bytes());
    return backlog_transact(report->upstream, steps, G_N_ELEMENTS(steps),
                            &(struct engine_task){report->task, on_commit, report});
}

void denials_report(struct upstream *upstream, const struct denial *denial) {
    g_assert(denial->permission == WIRE_MAY_READ || denial->permission == WIRE_MAY_WRITE);
    metrics[COUNT_DENIALS]++;
    if (!take_allowance(&upstream->denials_ns, upstream_now_ns(upstream))) return;
    if (denial->is_for_gateway || !keyspace_has_leader(upstream->keyspace)) {
        log_here(upstream, denial);
        return;
    }
    struct report *report = g_new(struct report, 1);
    *report = (struct report){upstream, *denial};
    enum wire_status_code status =
        (denial->permission == WIRE_MAY_READ ? ask_to_read : ask_to_write)(report);
    if (status != WIRE_OK) finish(report, status);
}

bool denials_check(struct upstream *upstream, uint8_t permission, struct range range) {
    if (upstream_may(upstream, permission, range)) return true;
    const struct denial denial = upstream_denial(upstream, permission, range);
    denials_report(upstream, &denial);
    return false;
}
