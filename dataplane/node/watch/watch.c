// Connects watch_table.h to the node: takes the requests, sends the answers, and limits how many a
// round sends.
#include "watch.h"

#include "watch_past.h"
#include "watch_proof.h"
#include "watch_table.h"

// The longest time that a watch waits before it is answered without events. A client that is still
// there then asks again. A client that is gone frees its place.
#define WAIT_MS_MAX 30000u
// Answers to watches use at most the other packets, which can wait long for a slow link. So they
// leave packets for grants and notices, and delay a reply only a little.
#define PACKETS_RESERVED (OUTBOX_PACKETS * 3 / 4)

// A client gets at most this many moments. On a busy cluster, they cover a tenth of a second.
#define MOMENTS_MAX 60u
static_assert(MOMENTS_MAX * sizeof(struct wire_moment) <= WIRE_VALUE_MAX,
              "the moments fit in one reply");

// Added to the times in watch_past, which can lie before the start of this machine's clock.
#define PAST_OFFSET_NS (1ull << 62)

// The ring's overflow (machine/journal.h) has room for the events of the largest entry: the end of
// a lease with all the keys and locks that it can have. A ring of this size needs none.
#define OVERFLOW_BYTES_MAX (64u << 20)
#define OVERFLOW_RINGS     16u

struct watches {
    struct core *core;
    struct comms *comms;
    const struct machine *machine;
    struct watch_table table;
    struct journal journal; // the history of events. The state machine adds to it
    struct watch_past past;
    struct { // the last entry of the log when the node started
        uint64_t index, term, time_ns;
    } logged;
    uint64_t refused_ns;
};

static bool add_overflow(struct watches *watches, uint32_t history_bytes, char error[256]) {
    if (history_bytes >= OVERFLOW_BYTES_MAX) return true;
    uint32_t bytes = min_u32(OVERFLOW_RINGS * history_bytes, OVERFLOW_BYTES_MAX);
    void *overflow = node_memory_reserve(&watches->core->memory, bytes, false, error);
    if (overflow != NULL) journal_set_overflow(&watches->journal, overflow, bytes);
    return overflow != NULL;
}

struct watches *watches_create(struct core *core, struct machine *machine, char error[256]) {
    const struct node_options *o = &core->options;
    uint32_t history_bytes = o->history_bytes != 0 ? o->history_bytes : JOURNAL_BYTES_MIN;
    struct watches *watches = core_take(core, sizeof *watches, error);
    void *history = o->history_grows
                        ? node_memory_reserve(&core->memory, history_bytes, false, error)
                        : core_take(core, history_bytes, error);
    uint8_t *table = core_take(core, watch_table_bytes(o->watches), error);
    if (watches == NULL || history == NULL || table == NULL) return NULL;
    watches->core = core;
    journal_create(&watches->journal, history, history_bytes);
    if (!add_overflow(watches, history_bytes, error)) return NULL;
    watch_table_create(&watches->table, o->watches, &watches->journal, &table);
    watches->machine = watches->table.machine = machine;
    machine_set_journal(machine, &watches->journal);
    return watches;
}

void watches_connect(struct watches *watches, struct comms *comms) {
    watches->comms = comms;
}

uint32_t watches_count(const struct watches *watches) {
    return watches->table.count;
}

uint64_t watches_refused_ns(const struct watches *watches) {
    return watches->refused_ns;
}

const char *watches_check(const struct watches *watches) {
    const struct watch_table *table = &watches->table;
    bool counted = table->waiting <= table->count && table->count <= table->used &&
                   table->used <= table->capacity;
    return counted ? NULL : "the numbers of watches contradict each other";
}

static void note_past(struct watches *watches, uint64_t time_ns) {
    watch_past_note(&watches->past, time_ns, machine_first_number(watches->machine),
                    machine_number(watches->machine));
}

void watches_begin(struct watches *watches) {
    const struct replica *replica = &watches->core->replica;
    uint64_t last = watches->logged.index = replica_last(replica);
    watches->logged.term = replica_term_at(replica, last);
    watches->logged.time_ns = last >= replica_first(replica)
                                  ? replica_entry_at(replica, last).time_ns
                                  : machine_time(watches->machine);
}

uint64_t watches_replay_end(const struct watches *watches) {
    return watches->logged.index + 1;
}

// Is the state still one that the log had when the node started?
static bool is_replaying(const struct watches *watches) {
    return machine_applied(watches->machine) <= watches->logged.index &&
           replica_term_at(&watches->core->replica, watches->logged.index) == watches->logged.term;
}

// Cluster time never runs faster than real time. So an entry is at least as much older than this
// node's start as it is older than the last entry of that log.
void watches_note_replay(struct watches *watches) {
    if (!is_replaying(watches)) return;
    uint64_t age_ns = watches->logged.time_ns - machine_time(watches->machine);
    note_past(watches, PAST_OFFSET_NS + watches->core->started_ns - age_ns);
}

void watches_note_past(struct watches *watches) {
    if (watches->core->restoring) return;
    if (is_replaying(watches))
        watches_note_replay(watches);
    else
        note_past(watches, PAST_OFFSET_NS + watches->core->now_ns);
}

static void answer_with_moments(struct watches *watches, uint64_t endpoint,
                                const struct wire_request *request) {
    struct wire_moment moments[MOMENTS_MAX];
    uint32_t count = watch_past_list(&watches->past, PAST_OFFSET_NS + watches->core->now_ns,
                                     request->ago_ns, moments, MOMENTS_MAX);
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = WIRE_OP_WATCH,
                                        .revision = machine_number(watches->machine) + 1};
    comms_send_reply(watches->comms, endpoint, &reply, machine_number(watches->machine), moments,
                     count * (uint32_t)sizeof *moments);
}

uint64_t watches_proof(const struct watches *watches, uint64_t endpoint) {
    return watch_proof(watches->core->options.watch_secret, endpoint, watches->core->now_ns) | 1;
}

// The question as the table gets it. Revision 1 means "from the beginning", but the numbers of this cluster may
// begin later. Several frames go only to an address that is known to be the client's.
static const struct wire_request *correct_question(struct watches *watches, uint64_t endpoint,
                                                   const struct wire_request *request,
                                                   uint8_t room[WIRE_COMMAND_MAX]) {
    struct wire_request *copy = memcpy(room, request, request->head.length);
    if (copy->revision == 1) copy->revision = machine_first_number(watches->machine) + 1;
    if (copy->count > 1 && !endpoint_is_channel(endpoint) &&
        wire_feed_question_of(copy).proof != watches_proof(watches, endpoint)) {
        core_count(watches->core, CONSENSUS_COUNT_FEEDS_UNPROVEN, 1);
        copy->count = 1;
    }
    return copy;
}

// Before this level, the state machine does not keep the numbers that a mirror relies on.
static bool is_too_early(const struct watches *watches, const struct wire_request *request) {
    return watches->core->restoring || (request->op == WIRE_OP_FEED &&
                                        wire_feed_question_of(request).flags & WIRE_FEED_MIRROR &&
                                        !machine_has(watches->machine, FEATURE_COMMITS));
}

static bool refuse_over_quota(struct watches *watches, uint64_t endpoint,
                              const struct wire_request *request) {
    uint64_t quota = machine_quota(watches->machine, request->head.flags, WIRE_QUOTA_WATCHES);
    if (quota == 0 || !watch_table_exceeds(&watches->table, endpoint, request, quota)) return false;
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = request->op,
                                        .status = WIRE_FULL,
                                        .detail = WIRE_TABLE_QUOTA + WIRE_QUOTA_WATCHES};
    core_count(watches->core, CONSENSUS_COUNT_OVER_QUOTA, 1);
    comms_send_reply(watches->comms, endpoint, &reply, 0, NULL, 0);
    return true;
}

void watches_ask(struct watches *watches, uint64_t endpoint, const struct wire_request *request) {
    _Alignas(8) uint8_t room[WIRE_COMMAND_MAX];
    request = correct_question(watches, endpoint, request, room);
    if (request->revision == 0 && request->ago_ns != 0 && !watches->core->restoring) {
        answer_with_moments(watches, endpoint, request);
        return;
    }
    if (request->head.flags != 0 && refuse_over_quota(watches, endpoint, request)) return;
    uint64_t wait_ms = request->wait_ms < WAIT_MS_MAX ? request->wait_ms : WAIT_MS_MAX;
    core_count(watches->core, CONSENSUS_COUNT_WATCHES, 1);
    bool early = is_too_early(watches, request);
    if (!early &&
        watch_table_ask(&watches->table, endpoint, request, machine_number(watches->machine),
                        watches->core->now_ns + wait_ms * MS_NS))
        return;
    if (!early) watches->refused_ns = watches->core->now_ns;
    core_count(watches->core, CONSENSUS_COUNT_BUSY_WATCHES, 1);
    comms_refuse(watches->comms, endpoint, request, WIRE_BUSY);
}

// Adds what the table does not know.
static void complete_frame(const struct watches *watches, bool leads, struct watch_answer *answer) {
    struct wire_feed *frame = (void *)answer->value;
    struct machine_changes changes = machine_changes(watches->machine);
    if (frame->flags & WIRE_FEED_NEWEST) frame->changed = changes.changed;
    frame->access = changes.access;
    if (leads) frame->flags |= WIRE_FEED_LEADS;
    frame->time_ns = machine_time(watches->machine);
    if (!endpoint_is_channel(answer->endpoint))
        frame->proof = watches_proof(watches, answer->endpoint);
}

static enum consensus_counter counter_of(enum wire_status_code status) {
    switch (status) {
    case WIRE_COMPACTED:
        return CONSENSUS_COUNT_WATCHES_COMPACTED;
    case WIRE_BUSY:
        return CONSENSUS_COUNT_BUSY_ROLES;
    case WIRE_TOO_LARGE:
        return CONSENSUS_COUNT_WATCHES_TOO_LARGE;
    default:
        return CONSENSUS_COUNT_WATCHES_ANSWERED;
    }
}

static void send_watch_answer(struct watches *watches, bool leads, struct watch_answer *answer) {
    const struct machine_reply reply = {.sequence = answer->sequence,
                                        .op = answer->op,
                                        .status = answer->status,
                                        .revision = answer->next.revision,
                                        .next_event = answer->next.number};
    if (answer->op == WIRE_OP_FEED && answer->status == WIRE_OK)
        complete_frame(watches, leads, answer);
    core_count(watches->core, counter_of(answer->status), 1);
    comms_send_reply(watches->comms, answer->endpoint, &reply, machine_number(watches->machine),
                     answer->value, answer->bytes);
}

uint32_t watches_answer(struct watches *watches, bool leads) {
    if (watch_table_is_empty(&watches->table) || watches->core->restoring) return 0;
    if (machine_is_unfinished(watches->machine)) return 0;
    uint64_t applied = machine_number(watches->machine);
    watches->table.touched = machine_changes(watches->machine).touched;
    uint32_t work = watch_table_look(&watches->table, applied, watches->core->now_ns),
             budget = WATCH_BUDGET;
    struct watch_answer answer;
    while (comms_free_packets(watches->comms) > PACKETS_RESERVED &&
           watch_table_answer(&watches->table, applied, &budget, &answer))
        send_watch_answer(watches, leads, &answer);
    return work + WATCH_BUDGET - budget;
}

uint64_t watches_wake_ns(const struct watches *watches) {
    if (watches->core->restoring) return UINT64_MAX;
    return watch_table_wake_ns(&watches->table, machine_number(watches->machine));
}
