// See locker.h.
#include "locker.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>

#include "conclave.h"

static const struct locker_kind *kind;
static double patience;
static char name[40]; // of the lock; unique, also among earlier runs
static uint64_t lease, token;

static void must_be_ok(int status, const char *what) {
    if (status == CONCLAVE_OK) return;
    if (status == CONCLAVE_UNKNOWN || status == CONCLAVE_TIMEOUT) {
        errx(EXIT_UNFINISHED,
             "%s: no answer for %g s, so its outcome is unknown; is a majority of the nodes "
             "running?",
             what, patience);
    }
    bool broken = status == CONCLAVE_NOT_HOLDER || status == CONCLAVE_WOULD_BLOCK;
    errx(broken ? EXIT_BROKEN : EXIT_UNFINISHED, "%s was refused: %s", what,
         conclave_status_name((enum conclave_status)status));
}

void locker_open(const struct locker_options *options) {
    kind = options->bare ? &locker_bare : &locker_library;
    patience = options->patience;
    must_be_ok(kind->open(options, &lease), "a lease");
    snprintf(name, sizeof name, "bench/pairs/%" PRIu64, lease);
}

void locker_acquire(void) {
    uint64_t last = token;
    must_be_ok(kind->acquire(name, lease, &token), "acquire");
    if (token > last) return;
    errx(EXIT_BROKEN,
         "token %" PRIu64 " after %" PRIu64
         ": tokens must rise; this must never happen, please report it",
         token, last);
}

void locker_release(void) {
    must_be_ok(kind->release(name, token), "release");
}

uint64_t locker_resent(void) {
    return kind->resent();
}

uint64_t locker_leader_changes(void) {
    return kind->leader_changes();
}

void locker_close(void) {
    must_be_ok(kind->close(lease), "revoke");
}
