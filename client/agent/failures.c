// What the statuses mean for the user of a binding, who knows no handles.
#include "agent_parts.h"

void agent_adapt_result(const struct agent_item *item, struct conclave_result *result) {
    bool adds = item->operation == CONCLAVE_AGENT_ADD;
    if (result->status != CONCLAVE_OK || (adds && item->fences.count == 0)) return;
    if (result->succeeded) {
        if (adds) result->status = result->results[0].status;
        if (adds) result->sum = result->results[0].sum;
        return;
    }
    result->status = CONCLAVE_CONFLICT;
    for (uint32_t i = 0; i < item->fences.count; i++) {
        if (item->fences.steps[i] == result->step) result->status = CONCLAVE_STALE_TOKEN;
    }
}

enum conclave_failure conclave_failure_of(enum conclave_status status) {
    switch (status) {
    case CONCLAVE_OK:
        return CONCLAVE_FAILURE_NONE;
    case CONCLAVE_BAD_REQUEST:
    case CONCLAVE_TOO_LARGE:
    case CONCLAVE_OTHER_GROUP:
        return CONCLAVE_FAILURE_INVALID_ARGUMENT;
    case CONCLAVE_WOULD_BLOCK:
    case CONCLAVE_WAIT_TIMEOUT:
        return CONCLAVE_FAILURE_BUSY;
    case CONCLAVE_NO_LEASE:
    case CONCLAVE_LEASE_EXPIRED:
    case CONCLAVE_NOT_HOLDER:
    case CONCLAVE_STALE_TOKEN:
    case CONCLAVE_PREEMPTED:
    case CONCLAVE_FORCED:
        return CONCLAVE_FAILURE_LOCK_LOST;
    case CONCLAVE_TIMEOUT:
    case CONCLAVE_NOT_LEADER:
    case CONCLAVE_BUSY:
    case CONCLAVE_NO_SESSION:
        return CONCLAVE_FAILURE_UNAVAILABLE;
    case CONCLAVE_UNKNOWN:
    case CONCLAVE_STALE_SEQUENCE:
        return CONCLAVE_FAILURE_UNKNOWN_OUTCOME;
    case CONCLAVE_CONFLICT:
        return CONCLAVE_FAILURE_CONFLICT;
    case CONCLAVE_NOT_FOUND:
        return CONCLAVE_FAILURE_NOT_FOUND;
    case CONCLAVE_MISMATCH:
        return CONCLAVE_FAILURE_MISMATCH;
    case CONCLAVE_FULL:
    case CONCLAVE_LIMIT:
        return CONCLAVE_FAILURE_FULL;
    case CONCLAVE_COMPACTED:
        return CONCLAVE_FAILURE_COMPACTED;
    case CONCLAVE_DENIED:
    case CONCLAVE_UNAUTHENTICATED:
        return CONCLAVE_FAILURE_DENIED;
    case CONCLAVE_CLOSED:
        return CONCLAVE_FAILURE_CLOSED;
    case CONCLAVE_CANCELLED:
        return CONCLAVE_FAILURE_CANCELLED;
    default:
        return CONCLAVE_FAILURE_OTHER;
    }
}

static const char *sentence_of(enum conclave_status status) {
    switch (status) {
    case CONCLAVE_WOULD_BLOCK:
        return "Another client or thread holds it: try again later, or wait for it.";
    case CONCLAVE_WAIT_TIMEOUT:
        return "The time to wait is over: try again, or wait longer.";
    case CONCLAVE_NOT_HOLDER:
        return "The lock or lease was released before, or is lost: stop the work that it protects.";
    case CONCLAVE_LEASE_EXPIRED:
        return "The lock or lease was not renewed in time: stop the work that it protects. The "
               "cluster was out of reach or has refused this client, or the process was stopped, "
               "did not poll, or gave its watchdog no liveness signal.";
    case CONCLAVE_NO_LEASE:
        return "The lease, or that of the lock, was revoked, closed or has expired: stop the work "
               "that it protects.";
    case CONCLAVE_COMPACTED:
        return "This part of the history is no longer available: read the present state, and "
               "continue from there.";
    case CONCLAVE_UNAUTHENTICATED:
        return "The cluster is secure, and has not accepted this client. Ask its operator for a "
               "file with credentials, and name it in the client's options or in the variable "
               "CONCLAVE_CREDENTIALS.";
    case CONCLAVE_CANCELLED:
        return "The call was cancelled. It holds no lock, but a write may still happen.";
    case CONCLAVE_CLOSED:
        return "The client is closed. A change that was open at that time may have happened.";
    case CONCLAVE_LIMIT:
        return "The client has reached its limit of open calls, locks, leases or watches: end "
               "some, or raise the limit in its options.";
    case CONCLAVE_SYSTEM:
        return "The operating system has refused a call: check the limits of open files, threads "
               "and memory.";
    case CONCLAVE_OTHER_THREAD:
        return "Another thread is using this polled client: give each thread its own, or use a "
               "shared client.";
    default:
        return conclave_status_sentence(status);
    }
}

void conclave_failure_message(enum conclave_status status, const char *reason,
                              char message[CONCLAVE_MESSAGE_BYTES]) {
    // The general sentences of these name a cause, which may be the wrong one.
    bool is_replaced = reason && (status == CONCLAVE_FULL ||
                                  conclave_failure_of(status) == CONCLAVE_FAILURE_INVALID_ARGUMENT);
    (void)snprintf(message, CONCLAVE_MESSAGE_BYTES, "%s%s%s",
                   is_replaced ? reason : sentence_of(status), reason ? " " : "",
                   is_replaced ? "Nothing was changed." : reason ?: "");
}
