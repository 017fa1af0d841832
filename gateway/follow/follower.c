// See follower.h.
#include "follower.h"

#include "commit/turns.h"
#include "common/metrics.h"
#include "mirror/work.h"
#include "scan.h"
#include "stream.h"

#define HEARTBEAT_NS (500 * MS_NS) // between barriers while no client causes any
#define RETRY_NS     (200 * MS_NS)

enum way { CONTINUE, REPLAY, BORROW, SCAN_FROM_CHANGE, SCAN_FROM_NOW };

enum phase {
    ASKS, // for a barrier, with which it can begin
    BORROWS,
    SCANS,
    SETTLES, // waits for a later barrier, and then for the events up to it
    FOLLOWS, // the mirror is open
    STOPPED,
};

struct follower {
    struct keyspace *keyspace;
    follower_news_fn tell;
    void *context;
    enum phase phase;
    enum way way;
    struct image_content content;
    struct follower_source source;
    uint64_t loan_term; // of the cluster, when this load last began to borrow. 0: it has not
    bool has_gap;       // it cannot continue. The next barrier tells why
    struct stream *stream;
    struct scan *scan;
    uint64_t from;              // the first revision of the stream
    uint64_t access;            // when the gateway's rights were last compared with the mirror's
    struct wire_barrier target; // while it settles. birth 0: not known yet
    // One barrier is asked for at a time. It is of use only if nothing has happened since.
    struct link_wait wait;
    bool asking, answer_counts;
    uint64_t retry_ns;
};

static struct mirror *mirror_of(const struct follower *follower) {
    return follower->keyspace->mirror;
}

static void ask(struct follower *follower);

static void enter(struct follower *follower, enum phase phase) {
    if (follower->phase == BORROWS) follower->source.cancel(follower->source.context);
    follower->phase = phase;
    follower->target = (struct wire_barrier){0};
    follower->answer_counts = false;
    if (phase != ASKS && phase != STOPPED) return;
    g_clear_pointer(&follower->stream, stream_close);
    scan_abandon(&follower->scan);
}

static void start_over(struct follower *follower, enum way way, bool other_cluster) {
    enter(follower, ASKS);
    follower->way = way;
    follower->has_gap = false;
    follower->content = (struct image_content){0};
    mirror_reset(mirror_of(follower), other_cluster);
    ask(follower);
}

static void lose_mirror(struct follower *follower, enum follower_news why) {
    metrics[COUNT_MIRROR_RELOADS]++;
    follower->tell(follower->context, why, WIRE_OK);
    follower->loan_term = 0;
    start_over(follower, REPLAY, why == FOLLOWER_OTHER_CLUSTER);
}

static void note_gap(struct follower *follower) {
    enter(follower, ASKS);
    follower->has_gap = true;
    ask(follower);
}

static void note_failure(struct follower *follower, uint16_t status) {
    metrics[COUNT_LOAD_RETRIES]++;
    follower->retry_ns = link_now_ns(follower->keyspace->own) + RETRY_NS;
    follower->tell(follower->context, FOLLOWER_FAILED, status);
}

static void try_opening(struct follower *follower) {
    struct mirror *mirror = mirror_of(follower);
    const struct wire_barrier *target = &follower->target;
    g_assert(follower->phase == SETTLES);
    if (target->birth == 0 || mirror_state(mirror)->complete < target->touched) return;
    mirror_advance(mirror, 0, target->changed, target->access);
    uint64_t revision = mirror_state(mirror)->revision;
    if (follower->way >= SCAN_FROM_CHANGE) {
        follower->content.horizon = revision;
        follower->content.floor = follower->from <= revision ? revision : revision + 1;
    }
    mirror_open(mirror, follower->content.horizon, follower->content.floor);
    follower->way = CONTINUE;
    enter(follower, FOLLOWS);
    follower->tell(follower->context, FOLLOWER_OPENED, WIRE_OK);
}

// ---------------------------------------------------------------- the stream and the scan

// The cluster leaves out what the gateway may not read. A change of roles can so have hidden keys, even if it was
// undone at once. The feed says when it has left something out, but that tells nothing new to a gateway that may read
// only a part of its prefix.
static bool may_lack_keys(const struct follower *follower, const struct engine_progress *progress) {
    return follower->content.origin.rights == 0 ? progress->has_hidden
                                                : progress->access > follower->access;
}

static void on_progress(void *context, const struct engine_progress *progress) {
    struct follower *follower = context;
    if (may_lack_keys(follower, progress)) {
        lose_mirror(follower, FOLLOWER_OTHER_RIGHTS);
        return;
    }
    mirror_advance(mirror_of(follower), progress->complete, progress->changed, progress->access);
    if (follower->phase == SETTLES) try_opening(follower);
    if (progress->access > follower->access && follower->retry_ns == 0) ask(follower);
}

// After a scan, only the versions at the horizon and later ones are ever shown. So it must move past this one.
static void on_missed(void *context) {
    struct follower *follower = context;
    if (follower->way == CONTINUE) {
        note_gap(follower);
    } else if (follower->way < SCAN_FROM_CHANGE) {
        start_over(follower, follower->way + 1, false);
    } else {
        enter(follower, SETTLES);
        ask(follower);
    }
}

static void on_ended(void *context, uint16_t status) {
    struct follower *follower = context;
    if (status != WIRE_COMPACTED) note_failure(follower, status);
    if (status == WIRE_COMPACTED && follower->way == CONTINUE)
        note_gap(follower);
    else if (status == WIRE_COMPACTED)
        start_over(follower, MIN(follower->way + 1, SCAN_FROM_NOW), false);
    else if (follower->way != CONTINUE && follower->way != BORROW)
        start_over(follower, follower->way, false);
    else
        enter(follower, ASKS);
}

static void on_scanned(void *context, uint16_t status) {
    struct follower *follower = context;
    if (status != WIRE_OK) {
        on_ended(follower, status);
        return;
    }
    enter(follower, SETTLES);
    ask(follower);
    stream_release(follower->stream);
}

static uint64_t first_revision(const struct follower *follower) {
    switch (follower->way) {
    case CONTINUE:
    case BORROW:
        return mirror_state(mirror_of(follower))->complete + 1;
    case REPLAY:
        return 1;
    case SCAN_FROM_CHANGE:
        return follower->keyspace->barrier.changed;
    case SCAN_FROM_NOW:
        break;
    }
    return follower->keyspace->barrier_index + 1;
}

// The next barrier shows whether the image was made with the same rights.
static void on_borrowed(void *context, struct image_content content) {
    struct follower *follower = context;
    g_assert(follower->phase == BORROWS);
    if (content.origin.birth != follower->keyspace->birth) {
        start_over(follower, BORROW, false);
        return;
    }
    follower->content = content;
    enter(follower, ASKS);
    ask(follower);
}

// A loan needs the cluster, so an election can spoil it. Only then is it tried again.
static bool try_borrowing(struct follower *follower) {
    uint64_t term = follower->keyspace->barrier.term;
    if (follower->source.borrow == NULL || follower->loan_term == term) return false;
    follower->loan_term = term;
    enter(follower, BORROWS);
    follower->source.borrow(follower->source.context, on_borrowed, follower);
    return true;
}

static void begin(struct follower *follower, struct origin origin) {
    static const struct stream_hooks hooks = {on_progress, on_missed, on_ended};
    struct keyspace *keyspace = follower->keyspace;
    bool is_empty = follower->content.origin.birth == 0;
    g_assert(follower->stream == NULL && follower->scan == NULL);
    keyspace_set_birth(keyspace, origin.birth);
    if (follower->way == BORROW && is_empty) {
        if (try_borrowing(follower)) return;
        follower->way = SCAN_FROM_CHANGE;
    }
    bool scans = follower->way >= SCAN_FROM_CHANGE;
    if (is_empty) follower->content = (struct image_content){origin, 1, 1};
    follower->from = max_u64(first_revision(follower), 1);
    if (scans) mirror_advance(keyspace->mirror, follower->from - 1, 0, 0);
    enter(follower, scans ? SCANS : SETTLES);
    follower->stream = stream_open(keyspace->own, follower->from, scans, &hooks, follower);
    if (follower->stream == NULL)
        on_ended(follower, ENGINE_LIMIT);
    else if (scans)
        scan_begin(keyspace->own, &follower->scan, on_scanned, follower);
    else
        follower->target = keyspace->barrier;
}

// ---------------------------------------------------------------- barriers

static void use_answer(struct follower *follower) {
    struct keyspace *keyspace = follower->keyspace;
    const struct link *own = keyspace->own;
    const struct origin had = follower->content.origin;
    const struct origin origin = {
        keyspace->barrier.birth,
        own->secure ? rights_mark(&own->rights, mirror_prefix(keyspace->mirror)) : 0};
    if (keyspace->birth != 0 && keyspace->birth != origin.birth) {
        keyspace_set_birth(keyspace, origin.birth);
        lose_mirror(follower, FOLLOWER_OTHER_CLUSTER);
    } else if (follower->has_gap) {
        lose_mirror(follower, FOLLOWER_BEHIND);
    } else if (had.birth != 0 && had.rights != origin.rights) {
        lose_mirror(follower, FOLLOWER_OTHER_RIGHTS);
    } else if (follower->phase == ASKS) {
        follower->access = own->secure ? own->rights_access : keyspace->barrier.access;
        begin(follower, origin);
    } else if (origin.rights == 0) {
        follower->access = own->secure ? own->rights_access : keyspace->barrier.access;
    }
    if (follower->phase != SETTLES) return;
    if (follower->target.birth == 0) follower->target = keyspace->barrier;
    try_opening(follower);
}

static void take_answer(void *context, uint16_t status) {
    struct follower *follower = context;
    follower->asking = false;
    if (follower->phase == STOPPED) return;
    if (status != WIRE_OK)
        note_failure(follower, status);
    else if (follower->answer_counts)
        use_answer(follower);
    else
        ask(follower);
}

static void take_barrier(void *context, uint16_t status) {
    struct follower *follower = context;
    if (status != WIRE_OK) {
        take_answer(follower, status);
        return;
    }
    follower->wait = (struct link_wait){.done = take_answer, .context = follower};
    link_await_rights(follower->keyspace->own, &follower->wait);
}

static void ask(struct follower *follower) {
    if (follower->asking || follower->retry_ns != 0) return;
    follower->asking = follower->answer_counts = true;
    follower->wait = (struct link_wait){.done = take_barrier, .context = follower};
    link_await_barrier(follower->keyspace->own, &follower->wait);
}

// ---------------------------------------------------------------- driving

struct follower *follower_create(struct keyspace *keyspace, struct image_content content,
                                 struct follower_source source, follower_news_fn tell,
                                 void *context) {
    struct follower *follower = g_new(struct follower, 1);
    enum way way = content.origin.birth != 0 ? CONTINUE : REPLAY;
    *follower = (struct follower){keyspace, tell, context, ASKS, way, content, source};
    keyspace_set_birth(keyspace, content.origin.birth);
    keyspace->turns = turns_create(keyspace);
    return follower;
}

void follower_tick(struct follower *follower) {
    struct keyspace *keyspace = follower->keyspace;
    uint64_t now_ns = link_now_ns(keyspace->own);
    if (follower->phase == STOPPED) return;
    keyspace_tick(keyspace);
    turns_tick(keyspace->turns);
    if (now_ns >= follower->retry_ns) follower->retry_ns = 0;
    if (follower->phase == ASKS || (follower->phase == SETTLES && follower->target.birth == 0) ||
        now_ns >= keyspace->barrier_ns + HEARTBEAT_NS ||
        keyspace->barrier.birth != keyspace->birth || !link_rights_are_current(keyspace->own))
        ask(follower);
    mirror_end_late_waits(keyspace->mirror, now_ns);
}

struct origin follower_origin(const struct follower *follower) {
    return follower->content.origin;
}

void follower_stop(struct follower *follower) {
    enter(follower, STOPPED);
    turns_stop(follower->keyspace->turns);
    mirror_stop(mirror_of(follower));
}

void follower_free(struct follower *follower) {
    g_clear_pointer(&follower->keyspace->turns, turns_free);
    g_free(follower);
}
