// A queue of commands that must not be proposed yet. Commands wait in three cases:
//   - A snapshot is being written, and the log is ahead of it (raft/snapshot/pace.c).
//   - Commits have stalled. An entry gets its time when it is appended, but clients can act only
//     when it is committed. Without new entries, the stall leaves a gap in cluster time, which the
//     state machine takes for an outage (sessions/outage.c). So it ends no living client's session.
//   - Tokens rise faster than the clock from which the next cluster would take its first token
//     (number_clock.h), and have caught up with it.
#include "number_clock.h"
#include "raft_service_internal.h"

#define COMMANDS_PER_CHECK 1024u // the leader reads the date once for so many
// A little longer than a number lasts on that clock, because the node's own clock may run fast.
#define COMMAND_NS (SECOND_NS / NUMBERS_PER_SECOND + 2)

static bool tokens_are_ahead(const struct raft_service *service) {
    return service->core->options.date_ns != NULL && !service->core->restoring &&
           machine_number(service->machine) + raft_service_unapplied(service) >
               core_number_clock(service->core);
}

// Tokens can be far ahead, after `--above` or with a wrong date. So commands never wait until the
// date has caught up, but only long enough that the gap does not grow.
void raft_service_limit_token_rate(struct raft_service *service, uint32_t proposed) {
    struct token_rate *rate = &service->paced.rate;
    rate->commands += proposed;
    if (rate->commands < COMMANDS_PER_CHECK) return;
    uint64_t due_ns = tokens_are_ahead(service) ? rate->from_ns + rate->commands * COMMAND_NS : 0;
    *rate = (struct token_rate){.from_ns = max_u64(due_ns, service->core->now_ns)};
}

bool raft_service_is_stalled(const struct raft_service *service) {
    return raft_commit_is_overdue(service->raft, service->core->now_ns, service->paced.stall_ns);
}

static bool must_wait(const struct raft_service *service) {
    return raft_snapshots_log_is_ahead(service->raft_snapshots) || raft_service_is_stalled(service);
}

uint64_t raft_service_paced_wake_ns(const struct raft_service *service) {
    const struct paced_commands *paced = &service->paced;
    return paced->first < paced->end && !must_wait(service) ? paced->rate.from_ns : UINT64_MAX;
}

// Proposes the queued commands once they need not wait, and notes whether new ones must queue.
void raft_service_release_paced(struct raft_service *service) {
    struct paced_commands *paced = &service->paced;
    bool for_clock = service->core->now_ns < paced->rate.from_ns;
    bool waits = for_clock || must_wait(service);
    if (!waits && !paced->pacing) return;
    if (waits) paced->for_clock = for_clock;
    // Only now: the proposals of a round point into the queue.
    if (paced->first >= paced->end - paced->first) {
        memcpy(paced->queue, paced->queue + paced->first, paced->end - paced->first);
        paced->end -= paced->first;
        paced->first = 0;
    }
    while (!waits && paced->first < paced->end && raft_service_may_release(service)) {
        const uint64_t *endpoint = (const void *)(paced->queue + paced->first);
        const struct wire_request *request = (const void *)(endpoint + 1);
        raft_service_add_proposal(service, *endpoint, request);
        paced->first += (uint32_t)sizeof *endpoint + PADDED(request->head.length);
    }
    paced->pacing = waits || paced->first < paced->end;
}

bool raft_service_pace(struct raft_service *service, uint64_t endpoint,
                       const struct wire_request *request) {
    struct paced_commands *paced = &service->paced;
    uint32_t bytes = (uint32_t)sizeof endpoint + PADDED(request->head.length);
    if (paced->end + bytes > PACED_BYTES(service->core->options.log_bytes)) return false;
    memcpy(paced->queue + paced->end, &endpoint, sizeof endpoint);
    memcpy(paced->queue + paced->end + sizeof endpoint, request, request->head.length);
    paced->end += bytes;
    core_count(service->core,
               paced->for_clock ? CONSENSUS_COUNT_PACED_TOKENS : CONSENSUS_COUNT_PACED, 1);
    return true;
}
