// Names and sentences of the public status codes. Assertions prove that their numbers are those of
// the wire format.
#include <assert.h>
#include <stddef.h>

#include "engine.h"

#define STATUS_SAME(name) static_assert((int)CONCLAVE_##name == (int)WIRE_##name, #name)
STATUS_SAME(OK);
STATUS_SAME(QUEUED);
STATUS_SAME(NOT_LEADER);
STATUS_SAME(BUSY);
STATUS_SAME(NO_LEASE);
STATUS_SAME(LEASE_EXPIRED);
STATUS_SAME(NOT_HOLDER);
STATUS_SAME(WOULD_BLOCK);
STATUS_SAME(WAIT_TIMEOUT);
STATUS_SAME(STALE_TOKEN);
STATUS_SAME(TOO_LARGE);
STATUS_SAME(FULL);
STATUS_SAME(COMPACTED);
STATUS_SAME(BAD_REQUEST);
STATUS_SAME(UNAUTHENTICATED);
STATUS_SAME(DENIED);
STATUS_SAME(UNKNOWN);
STATUS_SAME(NO_SESSION);
STATUS_SAME(STALE_SEQUENCE);
STATUS_SAME(MISMATCH);
STATUS_SAME(CONFLICT);
STATUS_SAME(NOT_FOUND);
STATUS_SAME(CANCELLED);
STATUS_SAME(PREEMPTED);
STATUS_SAME(FORCED);
STATUS_SAME(OTHER_GROUP);
STATUS_SAME(NAME_MAX);
STATUS_SAME(TTL_MS_MIN);
STATUS_SAME(TTL_MS_MAX);
static_assert(CONCLAVE_LONG_TTL_MS_MAX == WIRE_LONG_TTL_MS_MAX, "long TTLs");
static_assert(CONCLAVE_WAIT_FOREVER == WIRE_WAIT_FOREVER, "waiting for ever");
static_assert(WIRE_STATUS_COUNT == 26, "a new wire status needs its twin in conclave.h");
static_assert((int)CONCLAVE_TIMEOUT == (int)ENGINE_TIMEOUT, "TIMEOUT");
static_assert((int)CONCLAVE_CLOSED == (int)ENGINE_CLOSED, "CLOSED");
static_assert((int)CONCLAVE_LIMIT == (int)ENGINE_LIMIT, "LIMIT");
static_assert((int)CONCLAVE_SYSTEM == (int)ENGINE_SYSTEM, "SYSTEM");
static_assert((int)CONCLAVE_TIMEOUT > (int)WIRE_STATUS_COUNT,
              "the library's own numbers stay apart");
static_assert((int)CONCLAVE_NOTICE_SESSION_OPENED == (int)ENGINE_NOTICE_SESSION_OPENED, "notice");
static_assert((int)CONCLAVE_NOTICE_SESSION_LOST == (int)ENGINE_NOTICE_SESSION_LOST, "notice");
static_assert((int)CONCLAVE_NOTICE_LEADER == (int)ENGINE_NOTICE_LEADER, "notice");
static_assert(CONCLAVE_ENDPOINTS_MAX == ENGINE_ENDPOINTS_MAX, "endpoints");

static const struct {
    enum conclave_status status;
    const char *name;
    const char *sentence;
} table[] = {
    {CONCLAVE_OK, "ok", "Done."},
    {CONCLAVE_QUEUED, "queued", "The request waits in the lock's queue: wait for the grant."},
    {CONCLAVE_NOT_LEADER, "not_leader",
     "This node is not the leader: try again, the library finds the leader."},
    {CONCLAVE_BUSY, "busy",
     "The cluster is too busy and refused the request, so nothing was changed: try again in a "
     "moment."},
    {CONCLAVE_NO_LEASE, "no_lease",
     "The lease does not exist: it has expired, was revoked, or never existed. Create a new one."},
    {CONCLAVE_LEASE_EXPIRED, "lease_expired",
     "The lease has expired, and everything held under it is lost: stop the work that it "
     "protected, then create a new lease and start again."},
    {CONCLAVE_NOT_HOLDER, "not_holder",
     "This token does not hold the lock, or does not lead, so nothing was changed: it was given up "
     "before, or its lease has ended."},
    {CONCLAVE_WOULD_BLOCK, "would_block",
     "Another client holds the lock: try again later, or wait for it."},
    {CONCLAVE_WAIT_TIMEOUT, "wait_timeout", "The wait timed out: try again, or wait longer."},
    {CONCLAVE_STALE_TOKEN, "stale_token",
     "This token no longer holds the lock: stop the work that the lock protects."},
    {CONCLAVE_TOO_LARGE, "too_large",
     "The name or value is too long: a name has at most 255 bytes, a value 1024. The value of a "
     "key can have 1.5 MiB with the functions of conclave/keys.h."},
    {CONCLAVE_FULL, "full",
     "A table of the cluster is full, so nothing was changed: remove leases, locks and keys that "
     "are no longer needed."},
    {CONCLAVE_COMPACTED, "compacted",
     "This part of the history is no longer available: read the current state and continue from "
     "there."},
    {CONCLAVE_BAD_REQUEST, "bad_request",
     "An argument is out of range, so nothing was changed: see the limits in the description of "
     "the call."},
    {CONCLAVE_UNAUTHENTICATED, "unauthenticated",
     "The cluster is secure, and has not accepted this client. Ask its operator for a file with "
     "credentials ('conclave credentials new NAME' makes one), and name that file in the variable "
     "CONCLAVE_CREDENTIALS."},
    {CONCLAVE_DENIED, "denied",
     "This client is not allowed to do that: ask the operator of the cluster."},
    {CONCLAVE_UNKNOWN, "unknown",
     "No final answer came in time: the change may have happened, may still happen, or may never "
     "happen. Check the current state before you continue."},
    {CONCLAVE_NO_SESSION, "no_session",
     "The cluster no longer knows this client's session: try again, the library opens a new one."},
    {CONCLAVE_STALE_SEQUENCE, "stale_sequence",
     "The request arrived too late and was not executed now, but it may have been executed before: "
     "check the current state before you continue."},
    {CONCLAVE_MISMATCH, "mismatch",
     "The name is in use with another mode, number of permits or policy, or its value is not a "
     "number, so nothing was changed: use the same settings, or another name."},
    {CONCLAVE_CONFLICT, "conflict",
     "The key has changed, or already exists, so nothing was written: read it before you try "
     "again."},
    {CONCLAVE_NOT_FOUND, "not_found", "Nothing exists under this name."},
    {CONCLAVE_CANCELLED, "cancelled", "The wait was cancelled before the lock was granted."},
    {CONCLAVE_PREEMPTED, "preempted",
     "A candidate with a higher priority leads now: stop leading at once."},
    {CONCLAVE_FORCED, "forced",
     "It was released by force, or by another client with its token: stop the work that it "
     "protected at once."},
    {CONCLAVE_OTHER_GROUP, "other_group",
     "A name belongs to another group of the cluster, so nothing was changed: names that are used "
     "together need the same part in braces, for example {job7}/in and {job7}/out."},
    {CONCLAVE_TIMEOUT, "timeout",
     "No answer came in time; nothing was changed. Check with `conclave status` that enough "
     "nodes run and can be reached, then try again."},
    {CONCLAVE_CLOSED, "closed",
     "The handle was closed before the answer came: the change may have happened."},
    {CONCLAVE_LIMIT, "limit",
     "Too much is open on this handle at the same time: wait until something finishes, or raise "
     "the limits in the options of the handle."},
    {CONCLAVE_SYSTEM, "system", "The operating system refused a call of the library: see errno."},
    {CONCLAVE_OTHER_THREAD, "other_thread",
     "Two threads used the handle at the same time, so the second call did nothing: open the "
     "handle with the option `background`, or give each thread its own."},
};
#define ROWS (sizeof table / sizeof *table)

const char *conclave_status_name(enum conclave_status status) {
    for (size_t i = 0; i < ROWS; i++) {
        if (table[i].status == status) return table[i].name;
    }
    return "undefined_status";
}

const char *conclave_status_sentence(enum conclave_status status) {
    for (size_t i = 0; i < ROWS; i++) {
        if (table[i].status == status) return table[i].sentence;
    }
    return "Unknown status: the library may be older than the program.";
}
