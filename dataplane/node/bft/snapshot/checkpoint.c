// Takes checkpoints, and compares them with those of the other nodes. See checkpoint.h.
#include "checkpoint_internal.h"

#define PAUSE_NS_PER_BYTE 25u // of the state: several times what a checkpoint takes

static_assert(sizeof(struct bft_point) == MACHINE_LABEL_BYTES, "the snapshot carries its point");

bool checkpoints_open(struct snapshots *snapshots, char error[256]) {
    snapshots->checkpoints = core_take(snapshots->core, sizeof *snapshots->checkpoints, error);
    return snapshots->checkpoints != NULL;
}

void checkpoints_begin(struct snapshots *snapshots, const struct bft_checkpoint *loaded) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    checkpoints->own = &checkpoints->offers[snapshots->core->replica.seat];
    *checkpoints->own =
        (struct wire_bft_offer){{WIRE_BFT_OFFER, sizeof *checkpoints->own}, *loaded, {*loaded}};
    checkpoints->last = loaded->point;
    checkpoints->asked = UINT64_MAX;
}

// ---------------------------------------------------------------- when

static const struct bft_point *next_point(const struct snapshots *snapshots) {
    const struct checkpoints *checkpoints = snapshots->checkpoints;
    return bft_next_checkpoint(snapshots->core->replica.bft, &checkpoints->last,
                               checkpoints->asked);
}

// The log has room to leave out one checkpoint. The state then stays at the next one until that is stored.
static bool must_stay(const struct snapshots *snapshots) {
    return snapshots->checkpoints->failures +
               (snapshots->job == JOB_TAKE && !snapshots->taker.failed) >
           1;
}

uint64_t checkpoints_apply_limit(const struct snapshots *snapshots) {
    if (snapshots->core->restoring || snapshots->checkpoints->diverged || must_stay(snapshots))
        return 0;
    const struct bft_point *next = next_point(snapshots);
    return next != NULL ? next->index : bft_commit(snapshots->core->replica.bft);
}

// The cluster time from which a primary may ask for another one. A liar must not keep the nodes busy with them.
static uint64_t pause_end_ns(const struct snapshots *snapshots) {
    const struct bft_point *last = &snapshots->checkpoints->last;
    if (last->index == 0) return 0;
    return last->time_ns + SECOND_NS + machine_state_bytes(snapshots->machine) * PAUSE_NS_PER_BYTE;
}

void checkpoints_note_asked(struct snapshots *snapshots) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    if (machine_time(snapshots->machine) >= pause_end_ns(snapshots))
        checkpoints->asked = machine_applied(snapshots->machine);
}

uint64_t checkpoints_wanted_ns(const struct snapshots *snapshots) {
    bool wanted =
        snapshots->unreadable ||
        max_u64(snapshots->backup.wanted, snapshots->scrub.wanted) > snapshots->newest.index;
    if (!wanted || snapshots->job != JOB_NONE) return UINT64_MAX;
    return pause_end_ns(snapshots);
}

// NULL: the state is not at a checkpoint that still has to be taken.
static const struct bft_point *point_to_take(const struct snapshots *snapshots) {
    if (snapshots->checkpoints->diverged) return NULL;
    const struct bft_point *point =
        must_stay(snapshots) ? &snapshots->checkpoints->last : next_point(snapshots);
    return point != NULL && point->index == machine_applied(snapshots->machine) ? point : NULL;
}

bool checkpoint_holds_up_entries(const struct snapshots *snapshots) {
    return point_to_take(snapshots) != NULL;
}

// ---------------------------------------------------------------- taking

static void begin_taking(struct snapshots *snapshots, const struct bft_point *point) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    checkpoints->last = *point;
    checkpoints->asked = UINT64_MAX;
    checkpoints->hashed_bytes = 0;
    cipher_hash_begin(&checkpoints->hash);
    machine_set_label(snapshots->machine, point);
    snapshot_take_begin(snapshots, true);
    (void)core_add_bft_event(snapshots->core, BFT_EVENT_RECORD_COMMIT);
}

void checkpoint_hash_slice(struct snapshots *snapshots, const void *bytes, uint32_t length) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    struct bft_checkpoint *hashed = checkpoints->own->hashed;
    cipher_hash_add(&checkpoints->hash, bytes, length);
    checkpoints->hashed_bytes += length;
    if (length > 0) return;
    if (hashed[0].point.index != checkpoints->last.index) hashed[1] = hashed[0];
    hashed[0] = (struct bft_checkpoint){checkpoints->last, checkpoints->hashed_bytes};
    cipher_hash_end(&checkpoints->hash, hashed[0].digest);
    checkpoints->offer_ns = 0;
}

bool checkpoint_stream_stays(const struct snapshots *snapshots) {
    return !snapshots->checkpoints->replaces && !snapshots->checkpoints->diverged;
}

uint64_t checkpoint_stream_id(const struct snapshots *snapshots) {
    uint64_t id;
    memcpy(&id, snapshots->checkpoints->own->stored.digest, sizeof id);
    return id | 1;
}

// Only then is it certain that f + 1 correct nodes will vouch for it. The commit alone is not enough, because a liar can
// keep some of them at the previous checkpoint.
static bool is_stable(const struct snapshots *snapshots) {
    const struct checkpoints *checkpoints = snapshots->checkpoints;
    const struct replica *replica = &snapshots->core->replica;
    uint32_t hashed = 0;
    for (uint32_t seat = 0; seat < replica->seats.count; seat++)
        hashed += checkpoints->offers[seat].hashed[0].point.index >= checkpoints->last.index;
    return hashed >= bft_quorum_of(replica->seats.count) &&
           bft_is_stable(replica->bft, checkpoints->last.index);
}

// Whoever reads the old one gets time until the next one is due. A liar could read for ever, so a backup waits less.
static void finish_taking(struct snapshots *snapshots) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    const struct core *core = snapshots->core;
    bool awaited = snapshots->backup.wanted > snapshots->newest.index;
    bool is_sent = core->now_ns < checkpoints->asked_ns + core->options.election_ns;
    bool is_read = awaited ? is_sent && machine_time(snapshots->machine) < pause_end_ns(snapshots)
                           : is_sent || snapshot_backup_runs(snapshots);
    if (snapshots->taker.filling == NULL || machine_snapshot_active(snapshots->machine) ||
        !is_stable(snapshots) || (is_read && !checkpoint_holds_up_entries(snapshots)))
        return;
    checkpoints->replaces = true;
    snapshot_take_finish(snapshots);
}

void checkpoint_stored(struct snapshots *snapshots, const struct bft_checkpoint *checkpoint) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    checkpoints->own->stored = *checkpoint;
    checkpoints->failures = 0;
    checkpoints->offer_ns = 0;
    core_add_bft_event(snapshots->core, BFT_EVENT_CHECKPOINT)->point = checkpoint->point;
}

// Other nodes need this one's word on the digest, even if its disk is full.
static void on_written(struct snapshots *snapshots, struct store_request *request) {
    struct snapshot_taker *taker = &snapshots->taker;
    if (request->status != 0 && !taker->failed) {
        snapshots->checkpoints->failures++;
        while (machine_snapshot_active(snapshots->machine) && snapshot_take_slice(snapshots) > 0)
            continue;
    }
    if (request->status == 0 && request->snapshot.final)
        checkpoint_stored(snapshots, &snapshots->checkpoints->own->hashed[0]);
    snapshot_take_written(snapshots, request);
}

// ---------------------------------------------------------------- comparing

uint32_t checkpoint_vouchers(const struct checkpoints *checkpoints,
                             const struct bft_checkpoint *checkpoint) {
    uint32_t count = 0;
    for (const struct wire_bft_offer *offer = checkpoints->offers;
         offer < checkpoints->offers + BFT_NODES_MAX; offer++)
        count += memcmp(&offer->stored, checkpoint, sizeof *checkpoint) == 0 ||
                 memcmp(&offer->hashed[0], checkpoint, sizeof *checkpoint) == 0 ||
                 memcmp(&offer->hashed[1], checkpoint, sizeof *checkpoint) == 0;
    return count;
}

static void compare(struct snapshots *snapshots, const struct bft_checkpoint *theirs) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    const struct bft_checkpoint *own = &checkpoints->own->hashed[0];
    if (own->bytes == 0 || checkpoints->diverged ||
        !bft_point_equals(&own->point, &theirs->point) || memcmp(own, theirs, sizeof *own) == 0 ||
        checkpoint_vouchers(checkpoints, theirs) <=
            bft_faults_of(snapshots->core->replica.seats.count))
        return;
    checkpoints->diverged = true;
    core_count_order(snapshots->core, ORDER_COUNT_DIVERGED);
}

// ---------------------------------------------------------------- the round

void checkpoints_on_message(struct snapshots *snapshots, uint32_t seat,
                            const struct wire_head *head) {
    struct wire_bft_offer *offer = &snapshots->checkpoints->offers[seat];
    if (head->type == WIRE_BFT_CHUNK) {
        transfer_on_chunk(snapshots, seat, (const struct wire_bft_chunk *)head);
        return;
    }
    *offer = *(const struct wire_bft_offer *)head;
    compare(snapshots, &offer->hashed[0]);
    compare(snapshots, &offer->hashed[1]);
    transfer_choose(snapshots);
}

void checkpoints_completed(void *context, struct store_request *request) {
    struct snapshots *snapshots = context;
    if (request->type == STORE_SNAPSHOT_WRITE) {
        if (request->snapshot.final) snapshots->checkpoints->replaces = false;
        (snapshots->job == JOB_TAKE ? on_written : transfer_written)(snapshots, request);
    } else if (request->type == STORE_SNAPSHOT_READ && request->snapshot.peer != 0 &&
               request->snapshot.peer != snapshots->core->options.id) {
        transfer_read(snapshots, request);
    } else {
        snapshots_completed(snapshots, request);
    }
}

static void send_offer(struct snapshots *snapshots) {
    struct checkpoints *checkpoints = snapshots->checkpoints;
    struct wire_bft_offer offer = *checkpoints->own;
    if (snapshots->unreadable) offer.stored = (struct bft_checkpoint){0};
    comms_send_to_seats(snapshots->comms,
                        &(struct bft_message){.seats = UINT32_MAX, .head = &offer.head});
    checkpoints->offer_ns = snapshots->core->now_ns + snapshots->core->options.election_ns / 2;
}

static uint64_t job_wake_ns(const struct snapshots *snapshots) {
    switch (snapshots->job) {
    case JOB_NONE:
        return point_to_take(snapshots) != NULL ? snapshots->taker.retry_ns : UINT64_MAX;
    case JOB_TAKE:
        return snapshot_take_wake_ns(snapshots);
    case JOB_RESTORE:
        return snapshot_restore_wake_ns(snapshots);
    default:
        return snapshots->checkpoints->transfer.ask_ns;
    }
}

uint32_t checkpoints_step(struct snapshots *snapshots, bool busy) {
    uint32_t work = 0;
    transfer_serve(snapshots);
    if (snapshots->job == JOB_NONE && snapshots->core->now_ns >= job_wake_ns(snapshots))
        begin_taking(snapshots, point_to_take(snapshots));
    if (snapshots->job == JOB_TAKE) {
        work = snapshot_take_step(snapshots, busy);
        finish_taking(snapshots);
    } else if (snapshots->job == JOB_RESTORE) {
        work = snapshot_restore_step(snapshots);
    } else if (snapshots->job == JOB_RECEIVE) {
        transfer_step(snapshots);
    }
    if (snapshots->core->now_ns >= snapshots->checkpoints->offer_ns) send_offer(snapshots);
    return work + snapshots_scrub(snapshots);
}

uint64_t checkpoints_wake_ns(const struct snapshots *snapshots) {
    return min_u64(min_u64(job_wake_ns(snapshots), snapshots->checkpoints->offer_ns),
                   snapshots->scrub.due_ns);
}
