// Compares keys that came from a file or another gateway with those of the nodes, while serving.
#include "follow_internal.h"

#include "logging.h"
#include "scan.h"

#define FRAME_NS     (2 * MS_NS) // between two frames from the nodes, on average
#define BURST_FRAMES 2000u       // so a small mirror is done at once
#define RETRY_NS     SECOND_NS
#define WALK_KEYS    16384u // in one tick

enum verifier_phase { IDLE, MUST_SCAN, SCANS, MUST_SYNC, SYNCS, WALKS_KEYS, WALKS_INTERNAL };

struct verifier {
    struct keyspace *keyspace;
    enum verifier_phase phase;
    bool differs;
    uint64_t copied; // later versions have come from the nodes
    struct scan *scan;
    uint64_t paid_ns, retry_ns;
    struct upstream_wait wait;
    bool is_waiting;    // it can be the wait of a cancelled comparison
    struct bytes *next; // the name at which the walk goes on. NULL: the first
};

static void enter(struct verifier *verifier, enum verifier_phase phase) {
    verifier->phase = phase;
    g_clear_pointer(&verifier->next, g_free);
    metrics[GAUGE_MIRROR_VERIFYING] = phase != IDLE;
}

static void note_difference(struct verifier *verifier, struct bytes name, bool is_internal) {
    if (verifier->differs) return;
    char shown[LOG_NAME_BYTES];
    verifier->differs = true;
    metrics[COUNT_MIRROR_DIFFERENCES]++;
    log_line(LEVEL_WARNING,
             "the mirror differs from the nodes in the %skey %s, and clients may have read "
             "that. Check the memory and the disk of the gateway that the copy has come from",
             is_internal ? "internal " : "", log_quote(name.data, name.length, shown));
}

static void end_step(struct verifier *verifier, enum wire_status_code status,
                     enum verifier_phase next, enum verifier_phase again) {
    enter(verifier, status == WIRE_OK ? next : again);
    if (status == WIRE_OK) return;
    metrics[COUNT_LOAD_RETRIES]++;
    verifier->retry_ns = keyspace_now_ns(verifier->keyspace) + RETRY_NS;
}

// ---------------------------------------------------------------- the nodes' keys

static void on_key(void *context, const struct record *record, uint64_t min_revision) {
    struct verifier *verifier = context;
    if (!mirror_confirm(verifier->keyspace->mirror, record, min_revision))
        note_difference(verifier, record->name, record->internal);
}

static void on_end_of_scan(void *verifier, enum wire_status_code status) {
    end_step(verifier, status, MUST_SYNC, MUST_SCAN);
}

static void begin_scan(struct verifier *verifier, uint64_t now_ns) {
    enter(verifier, SCANS);
    verifier->paid_ns = now_ns;
    scan_begin_paced(verifier->keyspace->own, &verifier->scan, on_key, on_end_of_scan, verifier);
    scan_allow(verifier->scan, BURST_FRAMES, BURST_FRAMES);
}

static void pace_scan(struct verifier *verifier, uint64_t now_ns) {
    uint64_t frames = (now_ns - verifier->paid_ns) / FRAME_NS;
    verifier->paid_ns += frames * FRAME_NS;
    scan_allow(verifier->scan, (uint32_t)MIN(frames, BURST_FRAMES), BURST_FRAMES);
}

// ---------------------------------------------------------------- the mirror's keys

static void on_barrier(void *context, enum wire_status_code status) {
    struct verifier *verifier = context;
    verifier->is_waiting = false;
    if (verifier->phase == SYNCS) end_step(verifier, status, WALKS_KEYS, MUST_SYNC);
}

static void begin_sync(struct verifier *verifier) {
    if (verifier->is_waiting) return;
    enter(verifier, SYNCS);
    verifier->is_waiting = true;
    verifier->wait = (struct upstream_wait){.done = on_barrier, .context = verifier};
    upstream_sync(verifier->keyspace->own, &verifier->wait);
}

static void walk(struct verifier *verifier) { // looks for copied keys that no node has confirmed
    bool is_internal = verifier->phase == WALKS_INTERNAL;
    g_autofree struct bytes *from = g_steal_pointer(&verifier->next);
    const struct range rest = {from != NULL ? *from : (struct bytes){0}};
    struct cursor cursor = mirror_cursor(verifier->keyspace->mirror, rest, is_internal);
    const struct mirror_key *key = cursor_next_key(&cursor);
    for (uint32_t left = WALK_KEYS; key != NULL && left > 0; left--) {
        const struct version *version = key->newest;
        if (version->number != 0 && version->modified <= verifier->copied && !version->is_confirmed)
            note_difference(verifier, key->name, is_internal);
        key = cursor_next_key(&cursor);
    }
    if (key != NULL)
        verifier->next = bytes_copy(key->name);
    else
        enter(verifier, is_internal ? IDLE : WALKS_INTERNAL);
}

// ---------------------------------------------------------------- driving

struct verifier *verifier_create(struct keyspace *keyspace) {
    struct verifier *verifier = g_new(struct verifier, 1);
    *verifier = (struct verifier){keyspace};
    return verifier;
}

void verifier_begin(struct verifier *verifier) {
    verifier->copied = mirror_state(verifier->keyspace->mirror)->complete;
    begin_scan(verifier, keyspace_now_ns(verifier->keyspace));
}

void verifier_cancel(struct verifier *verifier) {
    scan_abandon(&verifier->scan);
    verifier->differs = false;
    enter(verifier, IDLE);
}

// False: the mirror differs from the keys of the nodes.
bool verifier_tick(struct verifier *verifier, uint64_t now_ns) {
    if (verifier->differs || now_ns < verifier->retry_ns) return !verifier->differs;
    if (verifier->phase == MUST_SCAN)
        begin_scan(verifier, now_ns);
    else if (verifier->phase == SCANS)
        pace_scan(verifier, MAX(now_ns, verifier->paid_ns));
    else if (verifier->phase == MUST_SYNC)
        begin_sync(verifier);
    else if (verifier->phase >= WALKS_KEYS)
        walk(verifier);
    return !verifier->differs;
}

void verifier_free(struct verifier *verifier) {
    g_free(verifier->next);
    g_free(verifier);
}
