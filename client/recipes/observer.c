// An observer of an election reads the present leader, and watches the election from that revision
// on. If the cluster no longer has the next events, the observer starts again with reading. It
// also does so after a silence of the cluster, during which it names no leader.
#include "handle.h"

static void on_leader(void *context, const struct conclave_result *result);

static void set_leader(struct conclave_observer *observer, uint64_t token, uint64_t lease,
                       const void *value, uint32_t value_length) {
    observer->token = token;
    observer->lease = lease;
    observer->value_length = value_length;
    if (value_length) memcpy(observer->value, value, value_length);
    observer->value[value_length] = 0;
}

// Has the observer already reported this leader with this value? The same leader may have
// proclaimed another value during a gap.
static bool is_known(const struct conclave_observer *observer,
                     const struct conclave_result *result) {
    return observer->known && observer->token == result->token &&
           observer->value_length == result->value_length &&
           (result->value_length == 0 ||
            memcmp(observer->value, result->value, result->value_length) == 0);
}

static void report_end(struct conclave_observer *observer, enum conclave_status status) {
    observer->status = status;
    observer->on_change(observer->context, observer);
}

static enum conclave_status start_reading(struct conclave_observer *observer) {
    enum conclave_status status =
        conclave_leader_start(observer->handle, observer->name, on_leader, observer);
    observer->reading = status == CONCLAVE_OK;
    return status;
}

static void read_leader(struct conclave_observer *observer) {
    enum conclave_status status = start_reading(observer);
    if (status != CONCLAVE_OK) report_end(observer, status);
}

static void report_silence(struct conclave_observer *observer) {
    if (observer->is_cut_off) return;
    observer->is_cut_off = true;
    observer->known = false;
    set_leader(observer, 0, 0, NULL, 0);
    observer->on_change(observer->context, observer);
}

// The watch stays open during a silence, because it ends if another cluster answers.
static void observer_on_quorum(void *context, bool has_answered) {
    struct conclave_observer *observer = context;
    if (!has_answered) {
        report_silence(observer);
    } else if (observer->is_cut_off) {
        (void)conclave_watch_close(observer->handle, observer->watch);
        observer->watch = 0;
        read_leader(observer);
    }
}

static void observer_on_event(void *context, const struct conclave_event *event) {
    struct conclave_observer *observer = context;
    if (observer->is_cut_off) return; // the event may be old
    switch (event->what) {
    case CONCLAVE_GRANTED:
    case CONCLAVE_PROCLAIMED:
        set_leader(observer, event->token, event->lease, event->value, event->value_length);
        break;
    case CONCLAVE_RELEASED:
    case CONCLAVE_ENDED:
    case CONCLAVE_WAS_FORCED:
    case CONCLAVE_WAS_PREEMPTED:
        if (event->token != observer->token) return; // the event of the new leader came first
        set_leader(observer, 0, 0, NULL, 0);
        break;
    default:
        return;
    }
    observer->on_change(observer->context, observer);
}

static void observer_on_end(void *context, enum conclave_status status, uint64_t revision) {
    struct conclave_observer *observer = context;
    (void)revision;
    observer->watch = 0;
    if (status == CONCLAVE_COMPACTED) {
        read_leader(observer);
    } else {
        report_end(observer, status);
    }
}

static void on_leader(void *context, const struct conclave_result *result) {
    struct conclave_observer *observer = context;
    observer->reading = false;
    if (observer->stopped) return;
    if (result->status == CONCLAVE_TIMEOUT && !observer->requires_quorum) {
        enum conclave_status status = start_reading(observer); // on_change may stop the observer
        if (status == CONCLAVE_OK)
            report_silence(observer);
        else
            report_end(observer, status);
        return;
    }
    if (result->status != CONCLAVE_OK && result->status != CONCLAVE_NOT_FOUND) {
        report_end(observer, result->status);
        return;
    }
    struct conclave_watch watch = {
        .space = CONCLAVE_SPACE_ELECTION,
        .name = observer->name,
        .from = result->index + 1,
        .on_event = observer_on_event,
        .on_end = observer_on_end,
        .context = observer,
    };
    observer->status = conclave_watch_open(observer->handle, &watch, &observer->watch);
    handle_tell_quorum(observer->handle, observer->watch, observer_on_quorum);
    if (observer->requires_quorum) conclave_observer_require_quorum(observer);
    bool changed = !is_known(observer, result);
    observer->known = true;
    observer->is_cut_off = false;
    set_leader(observer, result->token, result->lease, result->value, result->value_length);
    if (changed || observer->status != CONCLAVE_OK) {
        observer->on_change(observer->context, observer);
    }
}

enum conclave_status
conclave_observer_start(conclave_t *handle, const char *name, struct conclave_observer *observer,
                        void (*on_change)(void *context, const struct conclave_observer *observer),
                        void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    if (!name || strnlen(name, CONCLAVE_NAME_MAX + 1) > CONCLAVE_NAME_MAX) {
        return CONCLAVE_BAD_REQUEST;
    }
    memset(observer, 0, sizeof *observer);
    strcpy(observer->name, name);
    observer->handle = handle;
    observer->on_change = on_change;
    observer->context = context;
    return start_reading(observer);
}

void conclave_observer_require_quorum(struct conclave_observer *observer) {
    HANDLE_USE(observer->handle);
    observer->requires_quorum = true;
    if (observer->watch) (void)conclave_watch_require_quorum(observer->handle, observer->watch);
}

bool conclave_observer_stop(struct conclave_observer *observer) {
    HANDLE_USE(observer->handle, false);
    observer->stopped = true;
    if (observer->watch) (void)conclave_watch_close(observer->handle, observer->watch);
    observer->watch = 0;
    return !observer->reading;
}
