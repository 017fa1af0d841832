// The node's report for monitoring (protocol/wire/node_report.h).
#include "members.h"
#include "number_clock.h"
#include "serve_internal.h"

#define WINDOW_NS   SECOND_NS
#define REFUSING_NS (60 * SECOND_NS)
#define UNHEARD_NS  (2 * SECOND_NS)

// ---------------------------------------------------------------- the pace

static uint32_t percentile_ns(const struct histogram_copy *copy, uint32_t percent) {
    return (uint32_t)histogram_percentile_ns(copy, percent);
}

// How much `now` is above *before, which then becomes `now`.
static uint64_t take_rise(uint64_t *before, uint64_t now) {
    uint64_t rise = now - min_u64(*before, now);
    *before = now;
    return rise;
}

static uint64_t take_counted(uint64_t *before, const _Atomic uint64_t *counter) {
    return take_rise(before, atomic_load_explicit(counter, memory_order_relaxed));
}

static uint32_t per_second(uint64_t count, uint64_t window_ms) {
    return (uint32_t)min_u64((count * 1000 + window_ms / 2) / window_ms, UINT32_MAX);
}

static void measure_follower(struct follower_pace *pace, const struct follower_timing *timing) {
    uint32_t id = atomic_load_explicit(&timing->id, memory_order_relaxed);
    if (id != pace->id || histogram_copy(&timing->time).count < pace->before.count)
        *pace = (struct follower_pace){.id = id};
    const struct histogram_copy added = histogram_since(&timing->time, &pace->before);
    pace->p50_ns = percentile_ns(&added, 50);
    pace->p99_ns = percentile_ns(&added, 99);
}

static void end_window(struct service *service, uint64_t window_ms) {
    struct reporting *reporting = &service->reporting;
    struct pace_window *window = &reporting->window;
    const struct timings *timings = &service->core->timings;
    const struct histogram_copy request = histogram_since(&timings->request, &window->request),
                                disk = histogram_since(&timings->disk, &window->disk);
    uint64_t requests =
        take_counted(&window->requests, &service->core->counters[CONSENSUS_COUNT_REQUESTS]);
    uint64_t applied =
        take_counted(&window->applied, &service->core->counters[CONSENSUS_COUNT_APPLIED]);
    uint64_t traced = max_u64(take_counted(&window->traced, &timings->traced), 1);
    reporting->pace = (struct wire_pace){.window_ms = (uint32_t)min_u64(window_ms, UINT32_MAX),
                                         .requests_per_s = per_second(requests, window_ms),
                                         .entries_per_s = per_second(applied, window_ms),
                                         .samples = (uint32_t)min_u64(request.count, UINT32_MAX),
                                         .p50_ns = percentile_ns(&request, 50),
                                         .p99_ns = percentile_ns(&request, 99),
                                         .disk_p50_ns = percentile_ns(&disk, 50),
                                         .disk_p99_ns = percentile_ns(&disk, 99)};
    for (uint32_t hop = 0; hop < WIRE_HOPS; hop++)
        reporting->pace.hop_ns[hop] =
            (uint32_t)(take_counted(&window->hop_ns[hop], &timings->hop_ns[hop]) / traced);
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        measure_follower(&reporting->followers[i], &timings->followers[i]);
    window->began_ns = service->core->now_ns;
}

// ---------------------------------------------------------------- tables

// A refusal names the pieces also if the records have run out, because one setting limits both.
static bool records_are_fuller_than_pieces(const struct machine *machine) {
    struct wire_fill fills[WIRE_FILLS], records = machine_record_fill(machine);
    machine_fills(machine, fills);
    const struct wire_fill pieces = fills[WIRE_FILL_PIECES];
    return (uint64_t)records.used * pieces.limit > (uint64_t)pieces.used * records.limit;
}

void service_note_full(struct service *service, uint16_t table) {
    static const uint16_t tables[WIRE_FILLS] = {[WIRE_FILL_SESSIONS] = WIRE_TABLE_SESSION,
                                                [WIRE_FILL_LEASES] = WIRE_TABLE_LEASE,
                                                [WIRE_FILL_LOCKS] = WIRE_TABLE_LOCK,
                                                [WIRE_FILL_CLAIMS] = WIRE_TABLE_CLAIM,
                                                [WIRE_FILL_KEYS] = WIRE_TABLE_KEY,
                                                [WIRE_FILL_PIECES] = WIRE_TABLE_PIECE,
                                                [WIRE_FILL_DECISIONS] = WIRE_TABLE_DECISION,
                                                [WIRE_FILL_IDENTITIES] = WIRE_TABLE_PRINCIPAL,
                                                [WIRE_FILL_REVOCATIONS] = WIRE_TABLE_REVOCATION};
    for (uint32_t i = 0; i < WIRE_FILL_WATCHES; i++) {
        if (tables[i] != table) continue;
        service->reporting.refused_ns[i] = service->core->now_ns;
        core_count(service->core, CONSENSUS_COUNT_TABLE_FULL, 1);
    }
    if (table == WIRE_TABLE_PIECE && records_are_fuller_than_pieces(service->machine))
        service->reporting.refused_ns[WIRE_FILL_RECORDS] = service->core->now_ns;
}

static void report_tables(struct service *service, struct wire_report *report) {
    uint64_t *refused_ns = service->reporting.refused_ns;
    if (!service->core->restoring) {
        machine_fills(service->machine, report->fills);
        report->records = machine_record_fill(service->machine);
    }
    report->fills[WIRE_FILL_WATCHES] =
        (struct wire_fill){watches_count(service->watches), service->core->options.watches};
    refused_ns[WIRE_FILL_WATCHES] = watches_refused_ns(service->watches);
    for (uint32_t i = 0; i < WIRE_ALL_FILLS; i++)
        if (refused_ns[i] != 0 && service->core->now_ns - refused_ns[i] < REFUSING_NS)
            report->refusing |= 1u << i;
}

// ---------------------------------------------------------------- the report

static void report_followers(const struct service *service, struct wire_report *report) {
    for (uint32_t i = 0; i < report->members.count; i++) {
        const struct wire_member *member = &report->members.list[i];
        const struct follower_pace *pace = &service->reporting.followers[i];
        report->followers[i].progress =
            service->hooks->progress(service->context, &report->members, i);
        if (service->hooks->is_lossy(service->context, &report->members, i))
            report->lossy |= 1u << i;
        if (pace->id != member->id) continue;
        report->followers[i].p50_ns = pace->p50_ns;
        report->followers[i].p99_ns = pace->p99_ns;
    }
}

// A follower asks all members twice a second: see hello.c.
static void report_unheard(const struct service *service, struct wire_report *report) {
    for (uint32_t i = 0; i < report->members.count; i++) {
        const struct peer *peer = comms_find_peer(service->comms, report->members.list[i].id);
        if (peer != NULL && peer->heard_ns + UNHEARD_NS < service->core->now_ns)
            report->followers[i].progress.state = WIRE_PROGRESS_SILENT;
    }
}

bool service_find_silent(const struct service *service, uint16_t ids[WIRE_MEMBERS_MAX]) {
    const struct core *core = service->core;
    const struct wire_members *members = service->hooks->members(service->context);
    bool knows = service->hooks->knows_progress(service->context);
    memset(ids, 0, WIRE_MEMBERS_MAX * sizeof *ids);
    for (uint32_t i = 0; knows && i < members->count; i++) {
        const struct wire_member *member = &members->list[i];
        if (member->id == core->options.id || member->goal == WIRE_GOAL_GONE) continue;
        if (service->hooks->is_silent(service->context, members, i)) *ids++ = member->id;
    }
    return knows;
}

void service_find_lossy(const struct service *service, uint16_t ids[WIRE_MEMBERS_MAX]) {
    const struct wire_members *members = service->hooks->members(service->context);
    bool knows = service->hooks->knows_progress(service->context);
    memset(ids, 0, WIRE_MEMBERS_MAX * sizeof *ids);
    for (uint32_t i = 0; knows && i < members->count; i++)
        if (service->hooks->is_lossy(service->context, members, i)) *ids++ = members->list[i].id;
}

static uint32_t uncommitted_ms(const struct service *service) {
    const struct replica *replica = &service->core->replica;
    if (replica_commit(replica) == replica_last(replica)) return 0;
    uint64_t now_ns = replica_time(replica, service->core->now_ns);
    uint64_t since_ns =
        min_u64(replica_entry_at(replica, replica_commit(replica) + 1).time_ns, now_ns);
    return (uint32_t)min_u64((now_ns - since_ns) / MS_NS, UINT32_MAX);
}

static uint64_t ahead_number(const struct service *service) {
    uint64_t (*date_ns)(void) = service->core->options.date_ns;
    uint64_t number = machine_number(service->machine);
    return date_ns != NULL && number_ahead_s(number, date_ns()) > 0 ? number : 0;
}

void service_report(struct service *service, struct wire_report *report) {
    const struct core *core = service->core;
    uint64_t began_ns = max_u64(service->reporting.window.began_ns, core->started_ns);
    if (core->now_ns - began_ns >= WINDOW_NS)
        end_window(service, (core->now_ns - began_ns) / MS_NS);
    *report = (struct wire_report){
        .certificate = {core->certificate_begin_s, core->certificate_end_s},
        .trust = {core->issuers, core->trusted},
        .wall_s = (uint32_t)core->wall_s,
        .risks = (uint32_t)core->risks,
        .release = service_version(service),
        .state_bytes = machine_state_bytes(service->machine),
        .pace = service->reporting.pace,
        .backup_age_s = snapshots_backup_age_s(service->snapshots),
        .last_backup_s = machine_last_backup_s(service->machine),
        .ahead_number = ahead_number(service),
        .members = members_for_clients(service->hooks->members(service->context))};
    service_status(service, &report->status);
    service_health(service, &report->health);
    report_tables(service, report);
    if (service->hooks->knows_progress(service->context))
        report_followers(service, report);
    else
        report_unheard(service, report);
    if (report->status.role == WIRE_ROLE_LEADER) report->uncommitted_ms = uncommitted_ms(service);
}
