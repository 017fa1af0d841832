// Watches. Any node answers them from the entries that it has applied, without asking the others.
// This file connects watch_table.h to the stage: it takes the requests, sends the answers, and
// limits how many a round sends.
#include <string.h>

#include "stage_consensus.h"

// The longest time that a watch waits before it is answered without events. A client that is still
// there then asks again. A client that is gone frees its place.
#define WAIT_MS_MAX 30000u
// Answers to watches use at most the other packets. Otherwise, a thousand watchers of one name
// could delay a heartbeat.
#define PACKETS_RESERVED (OUTBOX_PACKETS / 2)

// A client gets at most this many moments. On a busy cluster, they cover a tenth of a second.
#define MOMENTS_MAX 60u
static_assert(MOMENTS_MAX * sizeof(struct wire_moment) <= WIRE_VALUE_MAX,
              "the moments fit in one reply");

void consensus_note_past(struct stage_consensus *stage) {
    if (stage->core.restoring) return;
    watch_past_note(&stage->watches.past, stage->core.now_ns, machine_applied(stage->machine),
                    machine_number(stage->machine), raft_last(stage->raft));
}

static void answer_with_moments(struct stage_consensus *stage, uint64_t endpoint,
                                const struct wire_request *request) {
    struct wire_moment moments[MOMENTS_MAX];
    uint32_t count = watch_past_list(&stage->watches.past, stage->core.now_ns, request->ago_ns,
                                     moments, MOMENTS_MAX);
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = WIRE_OP_WATCH,
                                        .revision = machine_number(stage->machine) + 1};
    comms_send_reply(stage->comms, endpoint, &reply, machine_number(stage->machine), moments,
                     count * (uint32_t)sizeof *moments);
}

// Revision 1 means "from the beginning". If the numbers of this cluster begin later, this returns a
// copy of the request with the first revision.
static const struct wire_request *correct_first_revision(const struct stage_consensus *stage,
                                                         const struct wire_request *request,
                                                         uint8_t room[WIRE_COMMAND_MAX]) {
    uint64_t first = machine_number(stage->machine) - machine_applied(stage->machine) + 1;
    if (request->revision != 1 || first == 1) return request;
    memcpy(room, request, request->head.length);
    ((struct wire_request *)room)->revision = first;
    return (const struct wire_request *)room;
}

static bool refuse_over_quota(struct stage_consensus *stage, uint64_t endpoint,
                              const struct wire_request *request) {
    uint64_t quota = machine_quota(stage->machine, request->head.flags, WIRE_QUOTA_WATCHES);
    if (quota == 0 || !watch_table_exceeds(&stage->watches.table, endpoint, request, quota))
        return false;
    const struct machine_reply reply = {.sequence = request->sequence,
                                        .op = WIRE_OP_WATCH,
                                        .status = WIRE_FULL,
                                        .detail = WIRE_TABLE_QUOTA + WIRE_QUOTA_WATCHES};
    core_count(&stage->core, CONSENSUS_COUNT_OVER_QUOTA, 1);
    comms_send_reply(stage->comms, endpoint, &reply, 0, NULL, 0);
    return true;
}

void consensus_watch(struct stage_consensus *stage, uint64_t endpoint,
                     const struct wire_request *request) {
    _Alignas(8) uint8_t room[WIRE_COMMAND_MAX];
    request = correct_first_revision(stage, request, room);
    if (request->revision == 0 && request->ago_ns != 0 && !stage->core.restoring) {
        answer_with_moments(stage, endpoint, request);
        return;
    }
    if (request->head.flags != 0 && refuse_over_quota(stage, endpoint, request)) return;
    uint64_t wait_ms = request->wait_ms < WAIT_MS_MAX ? request->wait_ms : WAIT_MS_MAX;
    core_count(&stage->core, CONSENSUS_COUNT_WATCHES, 1);
    if (!stage->core.restoring &&
        watch_table_ask(&stage->watches.table, endpoint, request, machine_number(stage->machine),
                        stage->core.now_ns + wait_ms * MS_NS))
        return;
    core_count(&stage->core, CONSENSUS_COUNT_BUSY_WATCHES, 1);
    comms_refuse(stage->comms, endpoint, request, WIRE_BUSY);
}

static void send_watch_answer(struct stage_consensus *stage, const struct watch_answer *answer) {
    const struct machine_reply reply = {.sequence = answer->sequence,
                                        .op = WIRE_OP_WATCH,
                                        .status = answer->status,
                                        .revision = answer->next.revision,
                                        .next_event = answer->next.number};
    enum consensus_counter counter =
        answer->status == WIRE_COMPACTED ? CONSENSUS_COUNT_WATCHES_COMPACTED
        : answer->status == WIRE_BUSY    ? CONSENSUS_COUNT_BUSY_ROLES
                                         : CONSENSUS_COUNT_WATCHES_ANSWERED;
    core_count(&stage->core, counter, 1);
    comms_send_reply(stage->comms, answer->endpoint, &reply, machine_number(stage->machine),
                     answer->value, answer->bytes);
}

uint32_t consensus_answer_watches(struct stage_consensus *stage) {
    if (stage->core.restoring) return 0;
    uint64_t applied = machine_number(stage->machine);
    uint32_t work = watch_table_look(&stage->watches.table, applied, stage->core.now_ns),
             budget = WATCH_BUDGET;
    struct watch_answer answer;
    while (comms_free_packets(stage->comms) > PACKETS_RESERVED &&
           watch_table_answer(&stage->watches.table, applied, &budget, &answer))
        send_watch_answer(stage, &answer);
    return work + WATCH_BUDGET - budget;
}

uint64_t consensus_watches_wake_ns(const struct stage_consensus *stage) {
    if (stage->core.restoring) return UINT64_MAX;
    return watch_table_wake_ns(&stage->watches.table, machine_number(stage->machine));
}
