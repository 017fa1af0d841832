// An adversary's consensus core: it votes for everything, forgets its restarts, and proposes what
// it likes.
#include "adversary.h"
#include "operations.h"

const char *const lie_names[LIES] = {"replies", "shun",   "alter",      "macs",   "report",
                                     "commit",  "chunks", "equivocate", "censor", "forge",
                                     "time",    "delay",  "replay",     "early"};

static void make_tick(struct adversary *adversary, struct raft_entry *entry, uint64_t applied) {
    *(struct wire_request *)adversary->forged = (struct wire_request){
        {WIRE_REQUEST, sizeof(struct wire_request)}, .op = WIRE_OP_TICK, .applied = applied};
    *entry = (struct raft_entry){.data = adversary->forged,
                                 .length = sizeof(struct wire_request),
                                 .type = RAFT_ENTRY_COMMAND};
}

// The same request as the session's next one, or a tick that makes the state machine stop.
static void forge(struct adversary *adversary, struct raft_entry *entry) {
    const struct wire_request *request = entry->data;
    if (entry->length == 0 || request->session == 0) {
        if (adversary_draw(adversary, 8) == 0) make_tick(adversary, entry, UINT64_MAX);
        return;
    }
    entry->data = memcpy(adversary->forged, request, entry->length);
    ((struct wire_request *)adversary->forged)->sequence += 1 + adversary_draw(adversary, 3);
}

// For a batch of one entry. True: it has got a second one, which the backups have applied and still
// remember.
static bool replay(struct adversary *adversary, const struct bft *bft) {
    const struct raft_entry *entry = adversary->entries;
    const struct wire_request *request = entry->data, *kept = (const void *)adversary->replayed;
    if (entry->length > 0 && request->op == WIRE_OP_SESSION_OPEN && adversary->replay_ns == 0) {
        memcpy(adversary->replayed, request, entry->length);
        adversary->replay_ns = bft->now_ns + bft->options.timeout_ns / 8;
    }
    if (adversary->replay_ns == 0 || bft->now_ns < adversary->replay_ns ||
        bft_entry_weight(kept->head.length) + bft_entry_weight(entry->length) > bft_room(bft) ||
        !adversary_sometimes(adversary, LIE_REPLAY))
        return false;
    adversary->entries[1] =
        (struct raft_entry){.data = kept, .length = kept->head.length, .type = RAFT_ENTRY_COMMAND};
    return true;
}

static bool is_disliked(const struct adversary *adversary, const struct raft_entry *entry) {
    const struct wire_request *request = entry->data;
    return entry->length > 0 && request->op != WIRE_OP_TICK &&
           (request->session == 0 ? wire_op_is_internal(request->op)
                                  : random_mix(request->session) % 100 < adversary->percent);
}

static bool raises_level(const struct raft_entry *entry) {
    const struct wire_request *request = entry->data;
    return entry->length > 0 && request->op == WIRE_OP_RAISE_LEVEL;
}

static void alter_proposal(struct adversary *adversary, struct bft *bft, struct bft_event *event) {
    uint32_t count = 0;
    for (const struct raft_entry *entry = event->propose.entries;
         entry < event->propose.entries + event->propose.count; entry++)
        if (!is_disliked(adversary, entry) || !adversary_always(adversary, LIE_CENSOR))
            adversary->entries[count++] = *entry;
    if (count == 0)
        make_tick(adversary, &adversary->entries[count++], 0);
    else if (adversary_sometimes(adversary, LIE_FORGE))
        forge(adversary, &adversary->entries[adversary_draw(adversary, count)]);
    if (raises_level(adversary->entries) && adversary_always(adversary, LIE_EARLY)) {
        make_tick(adversary, adversary->entries, 0);
        ((struct wire_request *)adversary->forged)->count = 1;
    }
    count += count == 1 && replay(adversary, bft);
    event->propose.entries = adversary->entries;
    event->propose.count = count;
    if (!adversary_sometimes(adversary, LIE_TIME)) return;
    uint64_t ahead_ns = adversary_draw(adversary, 2) == 0
                            ? 0
                            : adversary_draw(adversary, MS_NS << adversary_draw(adversary, 13));
    bft->clock.offset_ns = bft->newest.point.time_ns + ahead_ns - bft->now_ns;
}

static void begin_view(struct adversary *adversary, const struct bft *bft) {
    adversary->view = bft->view;
    if (!adversary->keeps_victims)
        adversary->victims = (uint32_t)adversary_draw(adversary, 1u << BFT_NODES_MAX);
    if (adversary_draw(adversary, 4) == 0) adversary->old = bft->newest;
}

static void send_planned(void *io, const struct bft_message *message) {
    bft_io_send(io, message);
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(bft_step) __real_bft_step, __wrap_bft_step;
__typeof__(bft_room) __real_bft_room, __wrap_bft_room;

void __wrap_bft_step(struct bft *bft, uint64_t now_ns, const struct bft_event *events,
                     uint32_t count, struct bft_effects *effects) {
    struct adversary *adversary = adversary_of(bft->options.crypto.keys);
    if (adversary == NULL || (count == 0 && now_ns < bft->wake_ns)) {
        __real_bft_step(bft, now_ns, events, count, effects);
        return;
    }
    if (adversary->view != bft->view) begin_view(adversary, bft);
    bft->writes.hard_sequence += bft->recovering;
    bft->recovering = false;
    bft->first_view = min_u64(bft->first_view, bft->view + 1);
    bft->options.tenure_ns = 1000 * SECOND_NS;
    bft->accused = 0;
    if (bft->unchecked.height != 0) bft->approved = bft->unchecked;
    memcpy(adversary->events, events, count * sizeof *events);
    for (struct bft_event *event = adversary->events; event < adversary->events + count; event++) {
        if (event->type != BFT_EVENT_PROPOSE) continue;
        alter_proposal(adversary, bft, event);
        if (adversary_always(adversary, LIE_DELAY))
            adversary->next_batch_ns = now_ns + bft->options.timeout_ns / 4;
    }
    __real_bft_step(bft, now_ns, adversary->events, count, effects);
    void *io = (uint8_t *)effects - offsetof(struct bft_io, effects);
    plan_step(&adversary->planner, bft, events, count, effects,
              (struct plan_post){send_planned, io});
}

uint32_t __wrap_bft_room(const struct bft *bft) {
    const struct adversary *adversary = adversary_of(bft->options.crypto.keys);
    bool waits = adversary != NULL && (bft->now_ns < adversary->next_batch_ns ||
                                       !plan_lets_propose(&adversary->planner));
    return waits ? 0 : __real_bft_room(bft);
}
// NOLINTEND(bugprone-reserved-identifier)
