// Converts the results of the engine to those of the public API. Records and texts are stored on
// the stack, and are valid during the callback.
#include <assert.h>
#include <time.h>

#include "common/entry.h"
#include "feed.h"
#include "list_calls.h"
#include "node_report.h"
#include "operations.h"
#include "wire.h"

#define ROOM_RECORDS(type) (WIRE_ANSWER_MAX / sizeof(type))
static_assert(ROOM_RECORDS(struct wire_lease) <= CONCLAVE_LIST_MAX,
              "a lease is the smallest record");
// The bytes of a packet, a zero after each text, and the name of the request.
#define ROOM_TEXT_BYTES (WIRE_ANSWER_MAX + 2 * CONCLAVE_LIST_MAX + 2 * WIRE_NAME_MAX)

struct result_room {
    union {
        struct conclave_claim claims[ROOM_RECORDS(struct wire_claim)];
        struct conclave_counter counters[ROOM_RECORDS(struct wire_counter)];
        struct conclave_lease leases[ROOM_RECORDS(struct wire_lease)];
        struct conclave_entry entries[ROOM_RECORDS(struct wire_key)];
        struct conclave_trace traces[ROOM_RECORDS(struct wire_trace)];
        struct conclave_place places[ROOM_RECORDS(struct wire_place)];
        struct conclave_holder holder;
        struct {
            struct conclave_node node;
            struct conclave_health health;
            struct conclave_release release;
        };
    };
    uint32_t used;
    char text[ROOM_TEXT_BYTES];
};

// Copies a text to *next, adds a zero, and moves *next behind it.
static char *copy_text_to(char **next, const void *bytes, uint32_t length) {
    char *text = *next;
    *next += length + 1;
    if (length) memcpy(text, bytes, length);
    text[length] = 0;
    return text;
}

static char *copy_into_room(struct result_room *room, const void *bytes, uint32_t length) {
    char *next = room->text + room->used;
    assert(room->used + length + 1 <= sizeof room->text);
    room->used += length + 1;
    return copy_text_to(&next, bytes, length);
}

const char *handle_table_name(enum wire_status_code status, uint16_t detail) {
    static const char *const names[] = {
        [WIRE_TABLE_SESSION] = "sessions",
        [WIRE_TABLE_LEASE] = "leases",
        [WIRE_TABLE_LOCK] = "locks",
        [WIRE_TABLE_CLAIM] = "claims",
        [WIRE_TABLE_KEY] = "keys",
        [WIRE_TABLE_PIECE] = "pieces",
        [WIRE_TABLE_LEASE_CLAIMS] = "claims of this lease",
        [WIRE_TABLE_DECISION] = "decisions",
        [WIRE_TABLE_LEASE_KEYS] = "keys of this lease",
        [WIRE_TABLE_DISK] = "disk",
        [WIRE_TABLE_PRINCIPAL] = "roles and identities",
        [WIRE_TABLE_REVOCATION] = "revocations",
    };
    if (status != WIRE_FULL) return NULL;
    if (detail < sizeof names / sizeof *names && names[detail]) return names[detail];
    bool is_quota = detail >= WIRE_TABLE_QUOTA && detail < WIRE_TABLE_QUOTA + WIRE_QUOTAS;
    return is_quota ? "quota" : "unknown";
}

static const char *role_name(uint8_t role) {
    static const char *const names[] = {
        [WIRE_ROLE_FOLLOWER] = "follower",
        [WIRE_ROLE_PRECANDIDATE] = "precandidate",
        [WIRE_ROLE_CANDIDATE] = "candidate",
        [WIRE_ROLE_LEADER] = "leader",
    };
    return role < sizeof names / sizeof *names ? names[role] : "unknown";
}

static void take_node(struct conclave_node *to, const struct wire_status *from) {
    *to = (struct conclave_node){
        .cluster = from->cluster,
        .node = from->node,
        .leader = from->leader,
        .nodes = from->nodes,
        .role = role_name(from->role),
        .memory = (from->flags & WIRE_STATUS_MEMORY) != 0,
        .recovering = (from->flags & WIRE_STATUS_RECOVERING) != 0,
        .term = from->term,
        .commit = from->commit,
        .applied = from->applied,
        .durable = from->durable,
        .first = from->first,
        .snapshot = from->snapshot,
        .uptime_ms = from->uptime_ms,
        .sessions = from->sessions,
        .leases = from->leases,
        .locks = from->locks,
        .claims = from->claims,
        .keys = from->keys,
        .watches = from->watches,
        .state_hash = from->state_hash,
    };
}

static const char *wait_name(uint16_t wait) {
    static const char *const names[] = {
        [WIRE_WAIT_FIRST_START] = "first_start",   [WIRE_WAIT_COPY] = "copied_disk",
        [WIRE_WAIT_OPERATOR] = "most_disks_lost",  [WIRE_WAIT_MEMBERS] = "other_nodes",
        [WIRE_WAIT_CLUSTER_UID] = "other_cluster", [WIRE_WAIT_JOIN] = "not_added",
        [WIRE_WAIT_REMOVED] = "removed",           [WIRE_WAIT_ADDRESS] = "other_address",
        [WIRE_WAIT_ENTRIES] = "damaged_entries",   [WIRE_WAIT_SETTINGS] = "other_log_size",
        [WIRE_WAIT_RESTORE] = "quorum_lost",       [WIRE_WAIT_BOOTSTRAP] = "bootstrap_off",
    };
    if (wait == WIRE_WAIT_NOTHING) return NULL;
    return wait < sizeof names / sizeof *names && names[wait] ? names[wait] : "needs_leader";
}

static_assert(CONCLAVE_NODES_MAX == WIRE_HEALTH_NODES, "the same lists");
static void take_health(struct conclave_health *to, const struct wire_health *from) {
    *to = (struct conclave_health){.birth = from->cluster_uid,
                                   .disk = from->disk,
                                   .level = from->level,
                                   .closed_ms = from->closed_ms,
                                   .waits = wait_name(from->wait)};
    memcpy(to->waits_for, from->on, sizeof to->waits_for);
    memcpy(to->repairs, from->lost, sizeof to->repairs);
}

// ---------------------------------------------------------------- lists

static uint32_t records(const struct engine_result *from, size_t bytes) {
    return from->value_length / (uint32_t)bytes;
}

static const char *mode_name(bool of_election, uint8_t mode) {
    static const char *const modes[] = {"exclusive", "shared", "permit"};
    static const char *const policies[] = {"fifo", "priority", "preempt"};
    static_assert(sizeof modes / sizeof *modes == WIRE_MODES, "modes");
    static_assert(sizeof policies / sizeof *policies == WIRE_POLICIES, "policies");
    if (mode >= WIRE_MODES) return "unknown";
    return of_election ? policies[mode] : modes[mode];
}

static struct conclave_claim convert_claim(bool of_election, const struct wire_claim *claim) {
    return (struct conclave_claim){
        .claim = claim->claim,
        .lease = claim->lease,
        .token = claim->token,
        .session = claim->session,
        .since_ms = claim->since_ms,
        .mode = mode_name(of_election, claim->mode),
        .permits = claim->limit,
        .priority = claim->priority,
    };
}

static void take_claims(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    to->listed = records(from, sizeof(struct wire_claim));
    to->claims = room->claims;
    for (uint32_t i = 0; i < to->listed; i++) {
        struct wire_claim claim;
        memcpy(&claim, (const uint8_t *)from->value + i * sizeof claim, sizeof claim);
        room->claims[i] = convert_claim(from->mode == WIRE_SPACE_ELECTION, &claim);
    }
}

// If the last record is incomplete, the list ends before it. The texts take less than `length`.
static void convert_places(struct conclave_result *to, const uint8_t *bytes, size_t length,
                           bool of_elections, struct conclave_place *places, char *texts) {
    struct wire_place place;
    to->places = places;
    for (size_t at = 0; at + sizeof place <= length;) {
        memcpy(&place, bytes + at, sizeof place);
        const uint8_t *name = bytes + at + sizeof place;
        uint32_t own = (uint32_t)sizeof place + place.name_length + place.note_length;
        if (at + own > length) break;
        const char *note = copy_text_to(&texts, name + place.name_length, place.note_length);
        places[to->listed++] = (struct conclave_place){
            .name = copy_text_to(&texts, name, place.name_length),
            .claim = convert_claim(of_elections, &place.claim),
            .holder = holder_read(note, place.note_length),
        };
        at += PADDED(own);
    }
}

static void take_places(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    convert_places(to, from->value, from->value_length, from->mode == WIRE_SPACE_ELECTION,
                   room->places, room->text);
}

static void take_holder(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    room->holder =
        holder_read(copy_into_room(room, from->value, from->value_length), from->value_length);
    to->holder = &room->holder;
}

static void convert_leases(struct conclave_result *to, const uint8_t *bytes, size_t length,
                           struct conclave_lease *leases) {
    to->listed = (uint32_t)(length / sizeof(struct wire_lease));
    to->leases = leases;
    for (uint32_t i = 0; i < to->listed; i++) {
        struct wire_lease lease;
        memcpy(&lease, bytes + i * sizeof lease, sizeof lease);
        leases[i] = (struct conclave_lease){
            .lease = lease.lease,
            .remaining_ms = lease.remaining_ms,
            .ttl_ms = lease.ttl_ms,
            .delay_ms = lease.delay_ms,
            .claims = lease.claims,
            .keys = lease.keys,
        };
    }
}

static void take_leases(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    convert_leases(to, from->value, from->value_length, room->leases);
}

// NULL: the result is an error, or is one now.
static void *replace_records(struct conclave_result *result, size_t bytes) {
    void *memory = result->status == CONCLAVE_OK ? malloc(bytes + 1) : NULL;
    result->value = NULL;
    result->value_length = 0;
    if (memory || result->status != CONCLAVE_OK) return memory;
    *result = (struct conclave_result){.status = CONCLAVE_SYSTEM,
                                       .reason = "There is not enough memory for the list."};
    return NULL;
}

void *results_convert_places(struct conclave_result *result, bool of_elections) {
    const uint8_t *bytes = result->value;
    size_t length = result->value_length, most = length / sizeof(struct wire_place);
    struct conclave_place *places = replace_records(result, most * sizeof *places + length);
    if (places) convert_places(result, bytes, length, of_elections, places, (char *)&places[most]);
    return places;
}

void *results_convert_leases(struct conclave_result *result) {
    const uint8_t *bytes = result->value;
    size_t length = result->value_length;
    struct conclave_lease *leases =
        replace_records(result, length / sizeof(struct wire_lease) * sizeof *leases);
    if (leases) convert_leases(result, bytes, length, leases);
    return leases;
}

static void take_counters(struct conclave_result *to, const struct engine_result *from,
                          struct result_room *room) {
    to->listed = records(from, sizeof(struct wire_counter));
    to->counters = room->counters;
    for (uint32_t i = 0; i < to->listed; i++) {
        struct wire_counter counter;
        memcpy(&counter, (const uint8_t *)from->value + i * sizeof counter, sizeof counter);
        room->counters[i].value = counter.value;
        memcpy(room->counters[i].name, counter.name, sizeof counter.name);
        room->counters[i].name[sizeof counter.name] = 0;
    }
}

static_assert(CONCLAVE_HOPS == (int)WIRE_HOPS && CONCLAVE_HOP_ANSWER == (int)WIRE_HOP_ANSWER,
              "the same hops");
static void take_traces(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    to->listed = records(from, sizeof(struct wire_trace));
    to->count = to->listed;
    to->traces = room->traces;
    for (uint32_t i = 0; i < to->listed; i++) {
        struct wire_trace trace;
        memcpy(&trace, (const uint8_t *)from->value + i * sizeof trace, sizeof trace);
        room->traces[i] = (struct conclave_trace){.index = trace.index, .follower = trace.op == 0};
        memcpy(room->traces[i].hop_ns, trace.hop_ns, sizeof trace.hop_ns);
    }
}

const char *conclave_hop_name(enum conclave_hop hop) {
    static const char *const names[CONCLAVE_HOPS] = {"queue", "step",   "send",    "commit",
                                                     "apply", "answer", "replica", "disk"};
    return (unsigned)hop < CONCLAVE_HOPS ? names[hop] : "undefined_hop";
}

// ---------------------------------------------------------------- keys

static void take_keys(struct conclave_result *to, const struct engine_result *from,
                      struct result_room *room) {
    to->entries = room->entries;
    struct wire_large large;
    for (uint32_t at = 0; entry_next(from, &at, &room->entries[to->listed], &large); to->listed++) {
        struct conclave_entry *entry = &room->entries[to->listed];
        entry->name = copy_into_room(room, entry->name, entry->name_length);
        if (entry->value) entry->value = copy_into_room(room, entry->value, entry->value_length);
    }
}

static void results_take_key(struct conclave_result *to, const struct engine_result *from,
                             struct result_room *room) {
    take_keys(to, from, room);
    if (to->listed != 1) {
        to->status = CONCLAVE_BAD_REQUEST;
        to->entries = NULL;
        return;
    }
    to->revision = room->entries->modified;
    to->version = room->entries->version;
    if (from->mode != WIRE_SPACE_DECISION) return;
    to->value = room->entries->value;
    to->value_length = room->entries->value_length;
    to->entries = NULL;
    to->listed = 0;
}

static void take_value(struct conclave_result *to, const struct engine_result *from,
                       struct result_room *room) {
    to->value = copy_into_room(room, from->value, from->value_length);
    to->value_length = from->value_length;
}

static void take_time(struct conclave_result *to, const struct engine_result *from) {
    struct wire_barrier barrier = {0};
    memcpy(&barrier, from->value, min_u32(from->value_length, sizeof barrier));
    to->time_ms = barrier.time_ns / MS_NS;
}

// The name that was written. A sequential key's name ends with its revision.
static void take_name(struct conclave_result *to, const struct engine_result *from,
                      struct result_room *room) {
    char *name = copy_into_room(room, from->name, from->name_length);
    to->name = name;
    if (from->op != WIRE_OP_PUT || from->mode != WIRE_PUT_SEQUENTIAL) return;
    room->used += WIRE_SEQUENTIAL_DIGITS;
    char *digit = name + from->name_length + WIRE_SEQUENTIAL_DIGITS;
    *digit = 0;
    for (uint64_t rest = from->revision; digit > name + from->name_length; rest /= 10) {
        *--digit = (char)('0' + rest % 10);
    }
}

static void take_certificate(struct conclave_health *to, const struct wire_certificate *from) {
    if (from->end_s == WIRE_NO_CERTIFICATE) return;
    to->certificate_end_s = (uint32_t)min_u64(from->end_s, UINT32_MAX);
    to->certificate_ends_soon =
        from->end_s <= (uint64_t)time(NULL) + wire_certificate_notice_s(from);
}

static void take_release(struct conclave_release *to, uint64_t amount) {
    struct wire_release from = {.minor = 1};
    if (amount != 0) memcpy(&from, &amount, sizeof from);
    *to = (struct conclave_release){.level_newest = from.level_newest,
                                    .level_allowed = from.level_allowed,
                                    .holds = (from.flags & WIRE_RELEASE_HOLDS) != 0};
    (void)snprintf(to->version, sizeof to->version, "%u.%u.%u", from.major, from.minor, from.patch);
}

static void take_status(struct conclave_result *to, const struct engine_result *from,
                        struct result_room *room) {
    const uint8_t *value = from->value;
    if (from->value_length < sizeof(struct wire_status)) {
        to->status = CONCLAVE_BAD_REQUEST;
        return;
    }
    take_node(&room->node, from->value);
    to->node = &room->node;
    take_release(&room->release, from->amount);
    to->release = &room->release;
    if (from->value_length < sizeof(struct wire_status) + sizeof(struct wire_health)) return;
    take_health(&room->health, (const void *)(value + sizeof(struct wire_status)));
    uint8_t flags = ((const struct wire_status *)from->value)->flags;
    room->health.disk_full = (flags & WIRE_STATUS_DISK_FULL) != 0;
    room->health.security = flags & WIRE_STATUS_ONLY_SEALED ? "sealed"
                            : flags & WIRE_STATUS_SEALS     ? "both"
                                                            : "open";
    size_t used = sizeof(struct wire_status) + sizeof(struct wire_health);
    to->health = &room->health;
    if (from->value_length < used + sizeof(struct wire_certificate)) return;
    take_certificate(&room->health, (const void *)(value + used));
    used += sizeof(struct wire_certificate);
    if (from->value_length == used) return;
    to->value_length = from->value_length - (uint32_t)used;
    to->value = copy_into_room(room, value + used, to->value_length);
}

// ---------------------------------------------------------------- answers

static void take_number(struct conclave_result *to, enum wire_tells tells, uint64_t number) {
    switch (tells) {
    case TELL_TOKEN:
        to->token = number;
        break;
    case TELL_LEASE:
        to->lease = number;
        break;
    case TELL_TTL:
        to->ttl_ms = number;
        break;
    case TELL_REMAINING:
        to->remaining_ms = number;
        break;
    case TELL_REVISION:
        to->revision = number;
        break;
    case TELL_VERSION:
        to->version = number;
        break;
    case TELL_SUM:
        to->sum = (int64_t)number;
        break;
    case TELL_COUNT:
        to->count = number;
        break;
    case TELL_NEXT:
        to->next = number;
        break;
    case TELL_OURS:
        to->ours = number == 1;
        break;
    case TELL_RENEWED:
        to->renewed[0] = number;
        break;
    case TELL_RENEWED_MORE:
        to->renewed[1] = number;
        break;
    default:
        break;
    }
}

static void results_take_answer(struct conclave_result *to, const struct engine_result *from,
                                struct result_room *room) {
    static void (*const take[])(struct conclave_result *, const struct engine_result *,
                                struct result_room *) = {
        [TELL_VALUE] = take_value,   [TELL_NAME] = take_name,         [TELL_KEY] = results_take_key,
        [TELL_KEYS] = take_keys,     [TELL_CLAIMS] = take_claims,     [TELL_LEASES] = take_leases,
        [TELL_STATUS] = take_status, [TELL_COUNTERS] = take_counters, [TELL_TRACES] = take_traces,
        [TELL_PLACES] = take_places, [TELL_NOTE] = take_holder,
    };
    const struct wire_operation *operation = wire_operation(from->op);
    if (operation->must & WIRE_FIELD_LEASE) to->lease = from->lease;
    take_number(to, operation->tells.token, from->token);
    take_number(to, operation->tells.amount, from->amount);
    if (from->op == WIRE_OP_BARRIER)
        take_time(to, from);
    else if (operation->tells.value != TELL_NOTHING)
        take[operation->tells.value](to, from, room);
}

// Some errors have details beside their status.
static void take_refusal(struct conclave_result *to, const struct engine_result *from) {
    if (from->op == WIRE_OP_ACQUIRE_ALL || from->op == WIRE_OP_RELEASE) to->count = from->blocking;
    switch (from->status) {
    case WIRE_WOULD_BLOCK:
    case WIRE_STALE_TOKEN:
        to->token = from->token;
        break;
    case WIRE_CONFLICT:
        to->revision = from->revision;
        to->version = from->version;
        break;
    default:
        break;
    }
}

static bool can_have_reason(enum conclave_status status) {
    return status == CONCLAVE_TIMEOUT || status == CONCLAVE_UNKNOWN || status == CONCLAVE_BUSY ||
           status == CONCLAVE_FULL || status == CONCLAVE_DENIED ||
           status == CONCLAVE_UNAUTHENTICATED || status == CONCLAVE_BAD_REQUEST;
}

struct call_report {
    const struct handle_call *call;
    const struct conclave_result *result;
};

static inline void call_done(void *context) {
    const struct call_report *report = context;
    HANDLE_CALLBACK(report->call->handle);
    callback.filler.gain = report->call->gain;
    report->call->done(report->call->context, report->result);
}

void handle_report(struct handle_call *slot, struct conclave_result *result) {
    struct handle_call call = *slot;
    handle_free_call(slot);
    if (call.abandoned && call.gain == QUEUE_GAIN_LEASE && result->status == CONCLAVE_OK)
        handle_close_unwanted(call.handle, result->lease);
    if (call.abandoned) return;
    if (call.handle->closing) *result = (struct conclave_result){.status = CONCLAVE_CLOSED};
    if (result->status != CONCLAVE_OK && !result->reason && can_have_reason(result->status))
        result->reason = handle_problem(call.handle);
    if (call.waiter) { // the library's own function
        call.done(call.context, result);
        handle_wake(call.handle, call.waiter);
        return;
    }
    handle_call_back(call.handle, call_done, &(struct call_report){&call, result});
}

static void record_what_was_acquired(struct handle_call *call, struct conclave_result *to,
                                     const struct engine_result *from) {
    if (from->hold) to->grant = (struct conclave_grant){call->handle, from->hold, from->token};
    if (wire_operation(from->op)->call == WIRE_ACQUIRING_CALL && from->op != WIRE_OP_CONVERT_UP)
        call->gain = from->hold ? QUEUE_GAIN_HOLD : QUEUE_GAIN_TOKEN;
}

OUT_OF_LINE static void tell_anything(void *context, const struct engine_result *from) {
    struct result_room room;
    room.used = 0;
    struct conclave_result result = {
        .status = (enum conclave_status)from->status,
        .table = handle_table_name(from->status, from->detail),
        .index = from->index,
        .round_trip_us = from->round_trip_ns / 1000,
    };
    if (from->status == WIRE_OK) {
        results_take_answer(&result, from, &room);
        record_what_was_acquired(context, &result, from);
    } else {
        take_refusal(&result, from);
    }
    handle_report(context, &result);
}

// Would handle_report() only free the call and run its callback?
static bool is_reported_directly(const struct handle_call *call) {
    const conclave_t *handle = call->handle;
    return !call->abandoned && !handle->closing && !handle->queue && !handle->background &&
           !standby_is_shared(handle->standby);
}

// The success of an acquire or a release has only a few numbers. Zeroing all other fields would
// cost more than all the rest, so the handle has a result in which they stay zero.
void handle_tell(void *context, const struct engine_result *from) {
    struct handle_call *call = context;
    bool acquires = from->op == WIRE_OP_LOCK_ACQUIRE;
    if ((!acquires && from->op != WIRE_OP_RELEASE) || from->status != WIRE_OK ||
        !is_reported_directly(call)) {
        tell_anything(call, from);
        return;
    }
    struct conclave_result *result = &call->handle->lock_result;
    result->lease = acquires ? from->lease : 0;
    result->token = acquires ? from->token : 0;
    result->grant = (struct conclave_grant){};
    if (from->hold) result->grant = (struct conclave_grant){call->handle, from->hold, from->token};
    result->index = from->index;
    result->round_trip_us = from->round_trip_ns / US_NS;
    conclave_done_fn done = call->done;
    struct standby *standby = call->handle->standby;
    handle_free_call(call);
    uint32_t depth = standby_step_out(standby);
    done(call->context, result);
    standby_step_in(standby, depth);
}
