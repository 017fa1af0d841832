// The consensus stage in the Byzantine mode: how it opens, and its round. See stage_consensus.h.
#include <stdio.h>

#include "bft/serve/bft_service.h"
#include "members.h"

// ---------------------------------------------------------------- opening

static void hash_batch(const struct bft_point *parent, const void *batch, uint32_t bytes,
                       uint8_t digest[BFT_DIGEST_BYTES]) {
    struct cipher_hash hash;
    cipher_hash_begin(&hash);
    cipher_hash_add(&hash, parent, sizeof *parent);
    cipher_hash_add(&hash, batch, bytes);
    cipher_hash_end(&hash, digest);
}

static void mac_vote(const void *keys, uint32_t from, uint32_t to, const struct bft_point *point,
                     uint8_t mac[BFT_MAC_BYTES]) {
    const struct core *core = keys;
    const struct vote_text text = {*point, core->options.group, (uint16_t)from, (uint16_t)to};
    voters_mac(core->options.bft.keys, from == core->replica.seat ? to : from, &text, mac);
}

static enum bft_disk disk_of(const struct store_recovered *found, bool memory) {
    if (memory || found->condition == STORE_BLANK) return BFT_DISK_BLANK;
    if (found->damaged) return BFT_DISK_DAMAGED;
    return found->condition == STORE_MOVED ? BFT_DISK_COPIED : BFT_DISK_WHOLE;
}

static void take_seats(struct core *core) {
    struct wire_members *seats = &core->replica.seats;
    seats->count = core->options.node_count;
    for (const struct node_peer *node = core->options.nodes;
         node < core->options.nodes + seats->count; node++) {
        uint32_t seat = 0;
        for (uint32_t i = 0; i < seats->count; i++) seat += core->options.nodes[i].id < node->id;
        seats->list[seat] = (struct wire_member){
            .id = node->id, .goal = WIRE_GOAL_VOTER, .flags = WIRE_MEMBER_VOTES};
        if (node->id == core->options.id) core->replica.seat = seat;
    }
}

static bool open_core(struct stage_consensus *stage, const struct store_recovered *found,
                      char error[256]) {
    struct core *core = &stage->core;
    const struct node_options *o = &core->options;
    take_seats(core);
    const struct bft_options options = {
        .seat = core->replica.seat,
        .node_count = o->node_count,
        .timeout_ns = o->election_ns,
        .heartbeat_ns = o->heartbeat_ns,
        .turn_ns = o->bft.turn_ns,
        .idle_ns = BFT_SERVICE_TICK_NS,
        .tolerance_ns = MACHINE_GRACE_NS,
        .log_bytes = o->log_bytes,
        .limits = core->limits_mark,
        .start = core_random(core),
        .memory = o->memory,
        .disk = disk_of(found, o->memory),
        .view = found->term,
        .noop = &o->limits,
        .noop_length = sizeof o->limits,
        .crypto = {hash_batch, mac_vote, core},
    };
    void *memory = core_take(core, bft_bytes(&options), error);
    void *draft = node_memory_reserve(&core->memory, bft_draft_bytes(&options), false, error);
    core->bft = core_take(core, sizeof *core->bft, error);
    if (memory == NULL || draft == NULL || core->bft == NULL) return false;
    core->replica.bft = bft_create(memory, draft, &options);
    if (core->replica.bft == NULL)
        snprintf(error, 256,
                 "[consensus] protocol = bft needs 4 to 9 nodes, and [raft] log_size of at least "
                 "256KiB");
    return core->replica.bft != NULL;
}

static bool open_own_parts(struct stage_consensus *stage, char error[256]) {
    stage->order = order_open(&stage->core, stage->comms, stage->machine, error);
    stage->checkpoints = checkpoints_open(stage, error);
    if (stage->order == NULL || stage->checkpoints == NULL) return false;
    const struct bft_service_parts parts = {.order = stage->order,
                                            .checkpoints = stage->checkpoints};
    stage->bft_service = bft_service_open(stage, &parts, error);
    return stage->bft_service != NULL;
}

// A snapshot without a label is a restored backup, with which the cluster begins.
static void restore_snapshot(struct stage_consensus *stage, const struct store_recovered *found) {
    struct bft_checkpoint *loaded = &stage->checkpoint;
    if (!machine_restored_label(stage->machine, &loaded->point))
        loaded->point = (struct bft_point){.view = found->snapshot_term,
                                           .height = 1,
                                           .index = found->snapshot_index,
                                           .time_ns = found->snapshot_time_ns};
    loaded->bytes = found->snapshot_bytes;
    cipher_hash_end(&stage->load_hash, loaded->digest);
    bft_restore_checkpoint(stage->core.replica.bft, &loaded->point);
}

static bool restore_entry(struct stage_consensus *stage, uint64_t index,
                          const struct raft_entry *entry) {
    return bft_restore_entry(stage->core.replica.bft, index, entry);
}

static void start(struct stage_consensus *stage, struct store *store,
                  const struct store_recovered *found) {
    bft_start(stage->core.replica.bft, stage->core.now_ns);
    comms_begin(stage->comms);
    checkpoints_begin(stage->checkpoints, &stage->checkpoint);
}

// ---------------------------------------------------------------- receiving

static void take_message(struct stage_consensus *stage, struct peer *peer, uint32_t seat,
                         const struct wire_head *head) {
    if (head->type >= WIRE_BFT_STATE && head->type <= WIRE_BFT_FETCH) {
        struct bft_event *event = core_add_bft_event(&stage->core, BFT_EVENT_MESSAGE);
        event->seat = seat;
        event->message = head;
    } else if (head->type == WIRE_BFT_COPY) {
        order_on_copy(stage->order, seat, (const struct wire_bft_copy *)head);
    } else if (head->type == WIRE_BFT_OFFER || head->type == WIRE_BFT_CHUNK) {
        checkpoints_on_message(stage->checkpoints, seat, head);
    } else if (head->type == WIRE_REPORT) {
        reports_on_message(&stage->reports, peer, head);
    } else if (head->type == WIRE_PROBE) {
        path_note_answer(&peer->path, comms_current_packet(stage->comms)->length);
    } else {
        core_count(&stage->core, CONSENSUS_COUNT_DROP_TYPE, 1);
    }
}

// No node speaks for a client, so nothing is relayed.
static void take_frame(struct stage_consensus *stage, struct packet *packet) {
    struct wire_frame *frame = (struct wire_frame *)packet->data;
    const struct wire_members *seats = &stage->core.replica.seats;
    const struct wire_member *member =
        frame->source != 0 ? members_find(seats, frame->source) : NULL;
    uint32_t offset = 0;
    frame->flags &= (uint8_t)~WIRE_FRAME_RELAY;
    if (frame->source == 0) {
        service_take_frame(stage->service, packet);
        return;
    }
    const struct wire_head *head = wire_next(frame, &offset);
    struct peer *peer =
        head != NULL && member != NULL ? comms_admit_sender(stage->comms, packet, head) : NULL;
    core_count(&stage->core, CONSENSUS_COUNT_DROP_SOURCE, member == NULL);
    for (; peer != NULL && head != NULL; head = wire_next(frame, &offset))
        take_message(stage, peer, (uint32_t)(member - seats->list), head);
}

static uint32_t receive(struct stage_consensus *stage) {
    uint32_t count = 0;
    for (struct packet *packet;
         stage->core.bft->event_count + INBOX_FRAME_EVENTS <= RAFT_EVENTS_MAX &&
         (packet = comms_next_packet(stage->comms)) != NULL;
         count++)
        take_frame(stage, packet);
    return count;
}

// ---------------------------------------------------------------- the round

static uint32_t step(struct stage_consensus *stage) {
    struct core_bft *round = stage->core.bft;
    bft_step(stage->core.replica.bft, stage->core.now_ns, round->events, round->event_count,
             &round->effects);
    uint32_t work = round->event_count + round->effects.message_count;
    round->event_count = 0;
    for (uint32_t i = 0; i < round->effects.message_count; i++)
        comms_send_to_seats(stage->comms, &round->effects.messages[i]);
    order_stepped(stage->order);
    return work;
}

// A vote can complete a certificate, and then the next batch may be waiting already.
static uint32_t propose_and_vote(struct stage_consensus *stage) {
    for (uint32_t work = 0;; work += step(stage)) {
        bft_service_upkeep(stage->bft_service);
        order_step(stage->order);
        if (stage->core.bft->event_count == 0) return work;
    }
}

static void take_command(struct stage_consensus *stage) {
    if (atomic_load_explicit(&stage->command, memory_order_relaxed) != 0 &&
        atomic_exchange(&stage->command, 0) != 0 &&
        replica_role(&stage->core.replica) == WIRE_ROLE_LEADER)
        (void)core_add_bft_event(&stage->core, BFT_EVENT_SUSPECT);
}

static uint32_t poll_round(struct stage_consensus *stage) {
    struct core *core = &stage->core;
    uint32_t work = writer_collect(stage->writer, checkpoints_completed, stage->checkpoints);
    if (core->failure != NULL) return work;
    take_command(stage);
    uint32_t received = receive(stage);
    if (received > 0) stage_consensus_read_clock(stage);
    work += received + step(stage);
    work += propose_and_vote(stage);
    comms_flush(stage->comms);
    work += writer_persist_batches(
        stage->writer, (struct writer_rules){checkpoints_replace_log(stage->checkpoints)});
    uint32_t applied = bft_service_apply(stage->bft_service);
    if (applied > 0) watches_note_past(stage->watches, bft_last(core->replica.bft));
    work += applied + bft_service_send_proofs(stage->bft_service) +
            watches_answer(stage->watches, false);
    bool restoring = core->restoring;
    work += checkpoints_step(stage->checkpoints, work > 0);
    stage->has_more = applied > 0 || restoring != core->restoring;
    comms_probe_seats(stage->comms);
    service_search_waits(stage->service);
    if (core->now_ns >= stage->reports.due_ns) reports_step(&stage->reports);
    return work;
}

static uint64_t round_wake_ns(const struct stage_consensus *stage) {
    if (stage->core.bft->event_count > 0 || stage->has_more) return 0;
    uint64_t wake_ns =
        min_u64(bft_wake_ns(stage->core.replica.bft), bft_service_wake_ns(stage->bft_service));
    return min_u64(min_u64(wake_ns, order_wake_ns(stage->order)),
                   checkpoints_wake_ns(stage->checkpoints));
}

static const char *check_parts(const struct stage_consensus *stage) {
    bool early = !stage->core.restoring &&
                 machine_applied(stage->machine) > bft_commit(stage->core.replica.bft);
    return early ? "an entry was applied before it was committed" : NULL;
}

const struct protocol protocol_bft = {open_core, open_own_parts, restore_snapshot, restore_entry,
                                      start,     poll_round,     round_wake_ns,    check_parts};
