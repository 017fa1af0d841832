// Fills the mirror (the local copy of the keys), and keeps it up to date. See syncer.h.
#include "syncer.h"

#include "commit/key_queues.h"
#include "follow_internal.h"
#include "mirror/work.h"
#include "scan.h"

#define HEARTBEAT_NS (500 * MS_NS) // between barriers while no client causes any
#define RETRY_NS     (200 * MS_NS)

enum way { CONTINUE, REPLAY, FETCH, SCAN_FROM_CHANGE, SCAN_FROM_NOW }; // to fill the mirror

enum phase {
    ASKS, // for a barrier, from which the load can begin
    FETCHES,
    SCANS,
    CATCHES_UP, // waits for a later barrier, and then for the events up to it
    FOLLOWS,    // the mirror is open
    STOPPED,
};

struct syncer {
    struct keyspace *keyspace;
    syncer_news_fn on_news;
    void *context;
    enum phase phase;
    enum way way;
    struct image_content content;
    struct syncer_source source;
    uint64_t transfer_term; // of the cluster, at this load's last state transfer. 0: none yet
    bool has_gap;           // the stream cannot continue. The next barrier tells why
    bool is_copy; // the mirror has come from a file or a state transfer, and has not opened yet
    bool avoids_transfers; // the last copy was wrong, and the other gateways may have the same
    bool lacks_level;      // see syncer_lacks_level()
    struct verifier *verifier;
    struct stream *stream;
    struct scan *scan;
    uint64_t from;              // the first revision of the stream
    uint64_t access;            // when the gateway's rights were last compared with the mirror's
    struct wire_barrier target; // in CATCHES_UP. cluster_uid 0: not known yet
    // One barrier is asked for at a time. Its answer counts only if the phase has not changed
    // since.
    struct upstream_wait wait;
    bool asking, answer_counts;
    uint64_t retry_ns;
};

static struct mirror *mirror_of(const struct syncer *syncer) {
    return syncer->keyspace->mirror;
}

static void ask(struct syncer *syncer);

static void enter(struct syncer *syncer, enum phase phase) {
    if (syncer->phase == FETCHES) syncer->source.cancel(syncer->source.context);
    syncer->phase = phase;
    syncer->target = (struct wire_barrier){0};
    syncer->answer_counts = false;
    if (phase != ASKS && phase != STOPPED) return;
    g_clear_pointer(&syncer->stream, stream_close);
    scan_abandon(&syncer->scan);
}

static void start_over(struct syncer *syncer, enum way way, bool other_cluster) {
    enter(syncer, ASKS);
    syncer->way = way;
    syncer->has_gap = syncer->is_copy = false;
    verifier_cancel(syncer->verifier);
    syncer->content = (struct image_content){0};
    mirror_reset(mirror_of(syncer), other_cluster);
    ask(syncer);
}

static void lose_mirror(struct syncer *syncer, enum syncer_news why) {
    metrics[COUNT_MIRROR_RELOADS]++;
    syncer->on_news(syncer->context, why, WIRE_OK);
    syncer->transfer_term = 0;
    syncer->avoids_transfers = why == SYNCER_WRONG_COPY;
    start_over(syncer, REPLAY, why == SYNCER_OTHER_CLUSTER);
}

static void stop_at_gap(struct syncer *syncer) {
    enter(syncer, ASKS);
    syncer->has_gap = true;
    ask(syncer);
}

static void report_and_retry(struct syncer *syncer, enum wire_status_code status) {
    metrics[COUNT_LOAD_RETRIES]++;
    syncer->retry_ns = keyspace_now_ns(syncer->keyspace) + RETRY_NS;
    syncer->on_news(syncer->context, SYNCER_FAILED, status);
}

static void try_opening(struct syncer *syncer) { // once the mirror has reached `target`
    struct mirror *mirror = mirror_of(syncer);
    const struct wire_barrier *target = &syncer->target;
    g_assert(syncer->phase == CATCHES_UP);
    if (target->cluster_uid == 0 || mirror_state(mirror)->complete < target->touched) return;
    mirror_advance(mirror, 0, target->changed, target->access);
    uint64_t revision = mirror_state(mirror)->revision;
    if (syncer->way >= SCAN_FROM_CHANGE) {
        syncer->content.horizon = revision;
        syncer->content.floor = syncer->from <= revision ? revision : revision + 1;
    }
    mirror_open(mirror, syncer->content.horizon, syncer->content.floor);
    syncer->way = CONTINUE;
    enter(syncer, FOLLOWS);
    if (syncer->is_copy) verifier_begin(syncer->verifier);
    syncer->is_copy = false;
    syncer->on_news(syncer->context, SYNCER_OPENED, WIRE_OK);
}

// ---------------------------------------------------------------- the stream and the scan

// The cluster leaves out what the gateway may not read. A change of roles can so have hidden keys,
// even if it was undone at once. The feed says when it has left something out, but that tells
// nothing new to a gateway that may read only a part of its prefix.
static bool may_lack_keys(const struct syncer *syncer, const struct engine_progress *progress) {
    return syncer->content.origin.rights == 0 ? progress->has_hidden
                                              : progress->access > syncer->access;
}

static void on_progress(void *context, const struct engine_progress *progress) {
    struct syncer *syncer = context;
    if (may_lack_keys(syncer, progress)) {
        lose_mirror(syncer, SYNCER_OTHER_RIGHTS);
        return;
    }
    mirror_advance(mirror_of(syncer), progress->complete, progress->changed, progress->access);
    if (syncer->phase == CATCHES_UP) try_opening(syncer);
    if (progress->access > syncer->access && syncer->retry_ns == 0) ask(syncer);
}

// After a scan, only the versions at the horizon and later ones are ever shown. So the horizon must
// move past the missed version.
static void on_missed(void *context) {
    struct syncer *syncer = context;
    if (syncer->way == CONTINUE) {
        stop_at_gap(syncer);
    } else if (syncer->way < SCAN_FROM_CHANGE) {
        start_over(syncer, syncer->way + 1, false);
    } else {
        enter(syncer, CATCHES_UP);
        ask(syncer);
    }
}

static void on_ended(void *context, enum wire_status_code status) {
    struct syncer *syncer = context;
    if (status != WIRE_COMPACTED) report_and_retry(syncer, status);
    if (status == WIRE_COMPACTED && syncer->way == CONTINUE)
        stop_at_gap(syncer);
    else if (status == WIRE_COMPACTED)
        start_over(syncer, MIN(syncer->way + 1, SCAN_FROM_NOW), false);
    else if (syncer->way != CONTINUE && syncer->way != FETCH)
        start_over(syncer, syncer->way, false);
    else
        enter(syncer, ASKS);
}

static void on_scanned(void *context, enum wire_status_code status) {
    struct syncer *syncer = context;
    if (status != WIRE_OK) {
        on_ended(syncer, status);
        return;
    }
    enter(syncer, CATCHES_UP);
    ask(syncer);
    stream_release(syncer->stream);
}

static uint64_t first_revision(const struct syncer *syncer) {
    switch (syncer->way) {
    case CONTINUE:
    case FETCH:
        return mirror_state(mirror_of(syncer))->complete + 1;
    case REPLAY:
        return 1;
    case SCAN_FROM_CHANGE:
        return syncer->keyspace->barrier.changed;
    case SCAN_FROM_NOW:
        break;
    }
    return syncer->keyspace->barrier_index + 1;
}

// The next barrier shows whether the image was made with the same rights.
static void on_fetched(void *context, struct image_content content) {
    struct syncer *syncer = context;
    g_assert(syncer->phase == FETCHES);
    if (content.origin.cluster_uid != syncer->keyspace->cluster_uid) {
        start_over(syncer, FETCH, false);
        return;
    }
    syncer->content = content;
    syncer->is_copy = true;
    enter(syncer, ASKS);
    ask(syncer);
}

// A state transfer needs the cluster, so an election can spoil it. It is repeated only in a new
// term.
static bool try_fetching(struct syncer *syncer) {
    uint64_t term = syncer->keyspace->barrier.term;
    if (syncer->source.fetch == NULL || syncer->avoids_transfers || syncer->transfer_term == term)
        return false;
    syncer->transfer_term = term;
    enter(syncer, FETCHES);
    syncer->source.fetch(syncer->source.context, on_fetched, syncer);
    return true;
}

static void begin(struct syncer *syncer, struct origin origin) {
    static const struct stream_hooks hooks = {on_progress, on_missed, on_ended};
    struct keyspace *keyspace = syncer->keyspace;
    bool is_empty = syncer->content.origin.cluster_uid == 0;
    g_assert(syncer->stream == NULL && syncer->scan == NULL);
    keyspace_set_cluster_uid(keyspace, origin.cluster_uid);
    if (syncer->way == FETCH && is_empty) {
        if (try_fetching(syncer)) return;
        syncer->way = SCAN_FROM_CHANGE;
    }
    bool scans = syncer->way >= SCAN_FROM_CHANGE;
    if (is_empty) syncer->content = (struct image_content){origin, 1, 1};
    syncer->from = max_u64(first_revision(syncer), 1);
    if (scans) mirror_advance(keyspace->mirror, syncer->from - 1, 0, 0);
    enter(syncer, scans ? SCANS : CATCHES_UP);
    syncer->stream = stream_open(keyspace->own, syncer->from, scans, &hooks, syncer);
    if (syncer->stream == NULL)
        on_ended(syncer, ENGINE_LIMIT);
    else if (scans)
        scan_begin(keyspace->own, &syncer->scan, on_scanned, syncer);
    else
        syncer->target = keyspace->barrier;
}

// ---------------------------------------------------------------- barriers

// After a barrier: resets a mirror that is no longer valid, or else takes the load a step further.
static void use_answer(struct syncer *syncer) {
    struct keyspace *keyspace = syncer->keyspace;
    const struct upstream *own = keyspace->own;
    const struct origin had = syncer->content.origin;
    const struct origin origin = {
        keyspace->barrier.cluster_uid,
        own->secure ? rights_hash(&own->rights, mirror_prefix(keyspace->mirror)) : 0};
    if (keyspace->cluster_uid != 0 && keyspace->cluster_uid != origin.cluster_uid) {
        keyspace_set_cluster_uid(keyspace, origin.cluster_uid);
        lose_mirror(syncer, SYNCER_OTHER_CLUSTER);
    } else if (syncer->lacks_level) {
        report_and_retry(syncer, WIRE_BAD_REQUEST);
    } else if (syncer->has_gap) {
        lose_mirror(syncer, SYNCER_BEHIND);
    } else if (had.cluster_uid != 0 && had.rights != origin.rights) {
        lose_mirror(syncer, SYNCER_OTHER_RIGHTS);
    } else if (syncer->phase == ASKS) {
        syncer->access = own->secure ? own->rights_access : keyspace->barrier.access;
        begin(syncer, origin);
    } else if (origin.rights == 0) {
        syncer->access = own->secure ? own->rights_access : keyspace->barrier.access;
    }
    if (syncer->phase != CATCHES_UP) return;
    if (syncer->target.cluster_uid == 0) syncer->target = keyspace->barrier;
    try_opening(syncer);
}

// At the lowest levels, the cluster refuses the barrier itself.
static bool shows_low_level(const struct keyspace *keyspace, enum wire_status_code status) {
    if (status != WIRE_OK) return status == WIRE_BAD_REQUEST;
    return keyspace->barrier.level < FEATURE_LEVEL_OLDEST_SERVED;
}

static void on_answer(void *context, enum wire_status_code status) {
    struct syncer *syncer = context;
    syncer->asking = false;
    syncer->lacks_level = shows_low_level(syncer->keyspace, status);
    if (syncer->phase == STOPPED) return;
    if (status != WIRE_OK)
        report_and_retry(syncer, status);
    else if (syncer->answer_counts)
        use_answer(syncer);
    else
        ask(syncer);
}

static void on_barrier(void *context, enum wire_status_code status) {
    struct syncer *syncer = context;
    if (status != WIRE_OK) {
        on_answer(syncer, status);
        return;
    }
    syncer->wait = (struct upstream_wait){.done = on_answer, .context = syncer};
    upstream_await_rights(syncer->keyspace->own, &syncer->wait);
}

static void ask(struct syncer *syncer) { // for a barrier, and then for current rights
    if (syncer->asking || syncer->retry_ns != 0) return;
    syncer->asking = syncer->answer_counts = true;
    syncer->wait = (struct upstream_wait){.done = on_barrier, .context = syncer};
    upstream_await_barrier(syncer->keyspace->own, &syncer->wait);
}

// ---------------------------------------------------------------- driving

struct syncer *syncer_create(struct keyspace *keyspace, struct image_content content,
                             struct syncer_source source, syncer_news_fn on_news, void *context) {
    struct syncer *syncer = g_new(struct syncer, 1);
    enum way way = content.origin.cluster_uid != 0 ? CONTINUE : REPLAY;
    *syncer = (struct syncer){keyspace, on_news, context, ASKS, way, content, source};
    syncer->is_copy = way == CONTINUE;
    syncer->verifier = verifier_create(keyspace);
    keyspace_set_cluster_uid(keyspace, content.origin.cluster_uid);
    keyspace->key_queues = key_queues_create(keyspace);
    return syncer;
}

void syncer_tick(struct syncer *syncer) {
    struct keyspace *keyspace = syncer->keyspace;
    uint64_t now_ns = keyspace_now_ns(keyspace);
    if (syncer->phase == STOPPED) return;
    keyspace_tick(keyspace);
    key_queues_tick(keyspace->key_queues);
    if (!verifier_tick(syncer->verifier, now_ns)) lose_mirror(syncer, SYNCER_WRONG_COPY);
    if (now_ns >= syncer->retry_ns) syncer->retry_ns = 0;
    if (syncer->phase == ASKS || (syncer->phase == CATCHES_UP && syncer->target.cluster_uid == 0) ||
        now_ns >= keyspace->barrier_ns + HEARTBEAT_NS ||
        keyspace->barrier.cluster_uid != keyspace->cluster_uid ||
        !upstream_rights_are_current(keyspace->own))
        ask(syncer);
    mirror_end_late_waits(keyspace->mirror, now_ns);
}

struct origin syncer_origin(const struct syncer *syncer) {
    return syncer->content.origin;
}

bool syncer_lacks_level(const struct syncer *syncer) {
    return syncer->lacks_level;
}

void syncer_stop(struct syncer *syncer) {
    enter(syncer, STOPPED);
    verifier_cancel(syncer->verifier);
    key_queues_stop(syncer->keyspace->key_queues);
    mirror_stop(mirror_of(syncer));
}

void syncer_free(struct syncer *syncer) {
    g_clear_pointer(&syncer->keyspace->key_queues, key_queues_free);
    verifier_free(syncer->verifier);
    g_free(syncer);
}
