// machine_apply() executes committed entries, and machine_query() answers reads.
#include "machine/access/access.h"
#include "machine/apply/apply.h"
#include "machine/format/hash.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"
#include "raft/raft.h"

// Tables never shrink. A leader that does not know the newest limits may propose smaller ones,
// which have no effect.
static void raise_limits(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply) {
    const struct machine_limits *limits = wire_request_value(request);
    if (limits_fit(&m->head.agreed, limits)) machine_set_limits(m, limits);
}

static enum machine_fault check_noop(struct machine *m, const void *data, uint32_t length) {
    struct machine_limits wanted;
    if (limits_known(m)) return MACHINE_FAULT_NONE; // only the first NOOP sets the limits
    if (length != sizeof wanted) return MACHINE_FAULT_ENTRY;
    memcpy(&wanted, data, sizeof wanted);
    if (wanted.sessions == 0 || wanted.leases == 0 || wanted.locks == 0 || wanted.claims == 0 ||
        wanted.keys == 0 || wanted.pieces == 0)
        return MACHINE_FAULT_ENTRY;
    return machine_admit_limits(m, &wanted) ? MACHINE_FAULT_NONE : MACHINE_FAULT_LIMITS;
}

static enum machine_fault check_tick(const struct machine *m, uint64_t index,
                                     const struct wire_request *request) {
    if (request->applied >= index) return MACHINE_FAULT_ENTRY;
    if (request->applied < m->hashes_from || m->head.applied - request->applied >= MACHINE_HASHES)
        return MACHINE_FAULT_NONE; // this node lacks that hash
    uint64_t ours = m->hashes[request->applied % MACHINE_HASHES];
    return ours == request->state_hash ? MACHINE_FAULT_NONE : MACHINE_FAULT_DIVERGED;
}

// Single entries and packs share this, execute_command() and roll_hash(). A call would cost each
// single entry 15 instructions.
__attribute__((always_inline)) static inline bool
command_is_valid(const struct machine *m, const struct wire_request *request, uint32_t length) {
    if (wire_request_check(request, length, true) != WIRE_OK || !wire_op_is_command(request->op))
        return false;
    // Older nodes could not apply a request for which the cluster's feature level is too low.
    return m->cluster.level >= FEATURE_LEVEL_NEWEST ||
           machine_level_of(request) <= m->cluster.level;
}

static bool entry_is_next(const struct machine *m, uint64_t index, uint64_t time_ns) {
    assert(m->unfinished.next == NULL && "entries do not overlap");
    return index == m->head.applied + 1 && time_ns >= m->head.time_ns;
}

// Finds everything that can be wrong with an entry, before the entry changes anything.
static enum machine_fault check_entry(struct machine *m, uint64_t index, uint64_t time_ns,
                                      uint8_t type, const void *data, uint32_t length) {
    if (!entry_is_next(m, index, time_ns)) return MACHINE_FAULT_ENTRY;
    if (type == RAFT_ENTRY_NOOP) return check_noop(m, data, length);
    if (type != RAFT_ENTRY_COMMAND) return level_check_members(m, type, data, length);
    if (!limits_known(m) || !command_is_valid(m, data, length)) return MACHINE_FAULT_ENTRY;
    const struct wire_request *request = data;
    if (wire_op_is_logged(request->op)) return MACHINE_FAULT_NONE;
    switch (request->op) {
    case WIRE_OP_RAISE_LIMITS:
        return machine_admit_limits(m, (const void *)(request + 1)) ? MACHINE_FAULT_NONE
                                                                    : MACHINE_FAULT_LIMITS;
    case WIRE_OP_RAISE_LEVEL:
        return level_check(request);
    case WIRE_OP_TICK:
        return check_tick(m, index, request);
    default:
        return MACHINE_FAULT_NONE;
    }
}

// A new role or identity can take the number of a removed one, whose sessions must end first.
static void change_access(struct machine *m, const struct wire_request *request,
                          struct machine_reply *reply) {
    if (request->mode == WIRE_ACCESS_REVOKE && machine_has(m, FEATURE_FINAL_REVOCATION))
        revocation_add(m, request, reply);
    else if (!principal_change(m, request, reply, session_close_all_of))
        m->unfinished.next = change_access;
    if (reply->status == WIRE_OK && m->unfinished.next == NULL) m->newest.access = m->number;
}

// Time passes in an idle cluster too, and `identity list` must show that.
static void tick(struct machine *m, const struct wire_request *request,
                 struct machine_reply *reply) {
    level_store_acknowledged(m, request, reply);
    m->log_size = request->count;
    decision_update_quotas(m);
    cache_forget_gone_writers(m);
}

static void note_backup(struct machine *m, const struct wire_request *request,
                        struct machine_reply *reply) {
    m->last_backup_s = (uint32_t)request->taken_s;
}

static uint32_t barrier_read(const struct machine *m, uint64_t time_ns,
                             const struct wire_request *request, struct machine_reply *reply,
                             void *out) {
    struct machine_changes changes = machine_changes(m);
    bool full = reserve_tables_are_full(m) || growth_has_stopped(m);
    *(struct wire_barrier *)out = (struct wire_barrier){
        .changed = changes.changed,
        .access = changes.access,
        .touched = changes.touched,
        .cluster_uid = m->cluster.cluster_uid,
        .term = m->term,
        .time_ns = time_ns,
        .state_bytes = needed_bytes(m),
        .flags = (full ? WIRE_BARRIER_FULL : 0) |
                 (time_ns < m->closed_until_ns ? WIRE_BARRIER_CLOSED : 0) |
                 (machine_has(m, FEATURE_PUT_ANEW) ? WIRE_BARRIER_ANEW : 0),
        .level = m->cluster.level >= WIRE_BARRIER_LEVEL_MIN ? m->cluster.level : 0};
    return sizeof(struct wire_barrier);
}

// The column `run` of operations.def. A row has one of the three functions, or none.
static const struct operation_run {
    command_fn *in_session, *direct;
    query_fn *query;
} runs[256] = {
#define IN_SESSION(function, growth, retry) .in_session = function
#define DIRECT(function)                    .direct = function
#define QUERY(function, reading)            .query = function
#define IN_NODE                             NULL
#define OPERATION(symbol, number, name, feature, served_by, run, ...)                              \
    [WIRE_OPERATION_ROW(number)] = {run},
#include "operations.def"
};

// An identity that has lost the permission `lock` must still be able to give up what it has.
__attribute__((cold, noinline)) static bool
is_excused(const struct machine *m, const struct wire_request *request, uint16_t denial) {
    return denial == WIRE_MAY_LOCK && machine_has(m, FEATURE_LEASE_RIGHTS) &&
           lock_request_is_own(m, request);
}

static void execute_if_allowed(struct machine *m, const struct wire_request *request,
                               struct machine_reply *reply) {
    uint16_t denial = m->owner >= WIRE_OWNER_FIRST ? access_check_names(m, request) : 0;
    command_fn *execute = runs[WIRE_OPERATION_ROW(request->op)].in_session;
    if (denial != 0 && !is_excused(m, request, denial)) {
        access_deny(reply, denial);
        return;
    }
    if (m->retired.count != 0) growth_make_room(m, request);
    if (m->cluster.room_kib != 0)
        growth_execute(m, request, reply, execute);
    else
        execute(m, request, reply);
}

__attribute__((always_inline)) static inline void
execute_command(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    const struct operation_run *run = &runs[WIRE_OPERATION_ROW(request->op)];
    reply->session = request->session;
    reply->sequence = request->sequence;
    reply->op = request->op;
    m->owner = wire_stamp_owner(request->head.flags);
    m->foreign = 0;
    bool unlimited = (m->cluster.room_kib | m->retired.count) == 0 && m->owner < WIRE_OWNER_FIRST;
    if (request->head.flags != 0 && access_check_stamp(m, request->head.flags) != 0)
        access_deny(reply, WIRE_DENIED_IDENTITY);
    else if (run->direct != NULL)
        run->direct(m, request, reply);
    else
        session_run(m, request, reply, unlimited ? run->in_session : execute_if_allowed);
    reply->foreign = m->foreign;
}

__attribute__((always_inline)) static inline void roll_hash(struct machine *m, uint8_t type,
                                                            const void *data, uint32_t length,
                                                            const struct machine_reply *reply) {
    // Whole words only: if a word is stored in parts and read at once, the read has to wait until
    // all parts are in the cache.
    uint64_t kind = type | (uint64_t)reply->status << 32 | (uint64_t)reply->detail << 48, hash;
    uint64_t facts[] = {m->head.applied, m->term, m->head.time_ns, reply->token,
                        reply->amount,   kind,    m->entry_hash};
    if (m->entry_hash != 0) {
        hash = hash_bytes(m->head.hash, facts, sizeof facts);
    } else { // at level 0
        hash = hash_bytes(m->head.hash, facts, sizeof facts - sizeof facts[0]);
        hash = hash_bytes(hash, data, length);
    }
    if (reply->value_length > 0) hash = hash_bytes(hash, reply->value, reply->value_length);
    m->head.hash = hash;
    m->hashes[m->head.applied % MACHINE_HASHES] = m->head.hash;
}

static void begin_entry(struct machine *m, uint64_t index, uint64_t term, uint64_t time_ns,
                        uint8_t type) {
    m->head.applied = index;
    m->number = index + m->cluster.first_number;
    outage_note_entry(m, type == RAFT_ENTRY_NOOP, time_ns);
    m->head.time_ns = time_ns;
    m->term = term;
    m->slice_end = m->work + m->slice;
}

__attribute__((cold, noinline)) static void keep_unfinished(struct machine *m,
                                                            const struct wire_request *request,
                                                            bool is_packed,
                                                            struct machine_reply *reply) {
    memmove(m->unfinished.command, request, request->head.length);
    m->unfinished.is_packed = is_packed;
    m->unfinished.reply = *reply;
    reply->unfinished = true;
}

// ---------------------------------------------------------------- packs

// Checks and hashes all commands. The index of locks has the size of their limit, so even a few
// locks miss the cache there. Their buckets are loaded meanwhile.
static bool read_pack(struct machine *m, const void *data, uint32_t length) {
    struct wire_pack *pack = &m->pack.read;
    uint64_t plain = 0;
    if (!machine_has(m, FEATURE_PACKS) || !wire_pack_read(pack, data, length)) return false;
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct wire_request *request = pack->commands[i];
        uint32_t hash = m->pack.text_hashes[i] = hash_of_text(request);
        if (wire_request_is_plain_lock(request)) {
            plain |= 1ull << i;
            __builtin_prefetch(index_home(&m->locks, hash));
        } else if (!command_is_valid(m, request, request->head.length)) {
            return false;
        }
    }
    m->pack.plain = plain;
    return true;
}

const struct wire_pack *machine_begin_pack(struct machine *m, uint64_t index, uint64_t term,
                                           uint64_t time_ns, const void *data, uint32_t length) {
    const struct wire_pack *pack = &m->pack.read;
    if (m->fault == MACHINE_FAULT_NONE &&
        !(entry_is_next(m, index, time_ns) && read_pack(m, data, length)))
        m->fault = MACHINE_FAULT_ENTRY;
    if (m->fault != MACHINE_FAULT_NONE) return NULL;
    begin_entry(m, index, term, time_ns, RAFT_ENTRY_PACK);
    m->pack.next = 0;
    m->pack.sum = hash_bytes(0, data, length);
    m->pack.session = m->pack.lease = (struct found_slot){0};
    for (uint32_t i = 0; i < pack->count; i += MACHINE_WARM_MAX)
        machine_warm(m, pack->commands + i, min_u32(pack->count - i, MACHINE_WARM_MAX));
    return pack;
}

// Like execute_command(). False: nothing has changed, because the command needs that function.
static inline bool execute_fast_path(struct machine *m, const struct wire_request *request,
                                     uint32_t name_hash, struct machine_reply *reply) {
    uint32_t stamp = request->head.flags;
    m->owner = wire_stamp_owner(stamp);
    if ((m->cluster.room_kib | m->retired.count) != 0) return false;
    if (stamp != 0 && (access_check_stamp(m, stamp) != 0 ||
                       (m->owner >= WIRE_OWNER_FIRST && access_check_names(m, request) != 0)))
        return false;
    return session_run_fast_path(m, request, name_hash, reply);
}

// Not inline, so that the fast path stays short. False: the command is unfinished.
__attribute__((noinline)) static bool
execute_packed(struct machine *m, const struct wire_request *request, struct machine_reply *reply) {
    execute_command(m, request, reply);
    m->pack.session = m->pack.lease = (struct found_slot){0};
    if (m->unfinished.next != NULL) keep_unfinished(m, request, true, reply);
    return !reply->unfinished;
}

// The state's hash advances once for a pack. It must not show which path a command has taken: that
// differs between a node that has restarted and the others.
static inline void add_to_sum(struct machine *m, const struct machine_reply *reply) {
    uint64_t sum = (m->pack.sum ^ reply->token) * 0x9e3779b97f4a7c15ull + reply->amount +
                   (reply->status | (uint64_t)reply->detail << 16);
    m->pack.sum =
        reply->value_length > 0 ? hash_bytes(sum, reply->value, reply->value_length) : sum;
}

__attribute__((always_inline)) static inline void end_packed(struct machine *m,
                                                             const struct machine_reply *reply) {
    add_to_sum(m, reply);
    if (m->pack.next < m->pack.read.count) return;
    m->entry_hash = m->pack.sum | 1;
    roll_hash(m, RAFT_ENTRY_PACK, NULL, 0, reply);
}

void machine_apply_packed(struct machine *m, struct machine_reply *reply) {
    uint32_t place = m->pack.next++;
    assert(place < m->pack.read.count);
    const struct wire_request *request = m->pack.read.commands[place];
    uint32_t hash = m->pack.text_hashes[place];
    if (place > 0) {
        m->number++;
        m->cluster.first_number++;
        m->packed++;
    }
    *reply = (struct machine_reply){.session = request->session,
                                    .sequence = request->sequence,
                                    .number = m->number,
                                    .op = request->op,
                                    .claim_slot = UINT32_MAX};
    m->entry_hash = session_mark_packed(request, hash);
    if ((m->pack.plain >> place & 1 && execute_fast_path(m, request, hash, reply)) ||
        execute_packed(m, request, reply))
        end_packed(m, reply);
}

static void apply_whole_pack(struct machine *m, const struct wire_pack *pack,
                             struct machine_reply *reply) {
    if (pack == NULL) reply->status = WIRE_BAD_REQUEST;
    m->slice_end = SLICE_ENDLESS; // the caller could not continue with the other commands
    for (uint32_t i = 0; pack != NULL && i < pack->count; i++) machine_apply_packed(m, reply);
}

// ---------------------------------------------------------------- entries and reads

void machine_apply(struct machine *m, uint64_t index, uint64_t term, uint64_t time_ns, uint8_t type,
                   const void *data, uint32_t length, struct machine_reply *reply) {
    *reply = (struct machine_reply){.claim_slot = UINT32_MAX};
    if (type == RAFT_ENTRY_PACK) {
        apply_whole_pack(m, machine_begin_pack(m, index, term, time_ns, data, length), reply);
        return;
    }
    if (m->fault == MACHINE_FAULT_NONE)
        m->fault = check_entry(m, index, time_ns, type, data, length);
    if (m->fault != MACHINE_FAULT_NONE) {
        reply->status = WIRE_BAD_REQUEST;
        return;
    }
    begin_entry(m, index, term, time_ns, type);
    reply->number = m->number;
    bool stamped = type == RAFT_ENTRY_COMMAND && ((const struct wire_head *)data)->flags != 0;
    m->entry_hash = stamped                                 ? session_hash_stamped(data)
                    : machine_has(m, FEATURE_COMMAND_MARKS) ? hash_bytes(0, data, length)
                                                            : 0;
    if (type == RAFT_ENTRY_COMMAND) {
        execute_command(m, data, reply);
    } else if (type == RAFT_ENTRY_MEMBERS) {
        memcpy(&m->members, data, sizeof m->members);
    } else if (!limits_known(m)) {
        struct machine_limits limits;
        memcpy(&limits, data, sizeof limits);
        machine_set_limits(m, &limits);
    }
    if (m->unfinished.next != NULL)
        keep_unfinished(m, data, false, reply);
    else
        roll_hash(m, type, data, length, reply);
}

// growth_execute() has ended with the first slice. It can run a command as if the tables were full.
// That command has passed its checks by then, so its later slices need no such limits.
const struct wire_request *machine_resume(struct machine *m, struct machine_reply *reply) {
    const struct wire_request *request = (const void *)m->unfinished.command;
    command_fn *next = m->unfinished.next;
    assert(next != NULL);
    m->unfinished.next = NULL;
    m->slice_end = m->work + m->slice;
    *reply = m->unfinished.reply;
    next(m, request, reply);
    if (m->unfinished.next != NULL) {
        keep_unfinished(m, request, m->unfinished.is_packed, reply);
        return request;
    }
    if (runs[WIRE_OPERATION_ROW(request->op)].direct == NULL) session_finish(m, request, reply);
    reply->foreign = m->foreign;
    if (m->unfinished.is_packed)
        end_packed(m, reply);
    else
        roll_hash(m, RAFT_ENTRY_COMMAND, request, request->head.length, reply);
    return request;
}

__attribute__((noinline)) static bool deny_query(const struct machine *m,
                                                 const struct wire_request *request,
                                                 struct machine_reply *reply) {
    uint16_t denial = machine_denial(m, request);
    if (denial == 0 || is_excused(m, request, denial)) return false;
    access_deny(reply, denial);
    return true;
}

uint32_t machine_query(const struct machine *m, uint64_t time_ns,
                       const struct wire_request *request, struct machine_reply *reply,
                       void *value) {
    query_fn *query =
        wire_operation_exists(request->op) ? runs[WIRE_OPERATION_ROW(request->op)].query : NULL;
    *reply = (struct machine_reply){.session = request->session,
                                    .sequence = request->sequence,
                                    .op = request->op,
                                    .claim_slot = UINT32_MAX};
    if (request->head.flags != 0 && deny_query(m, request, reply)) return 0;
    if (query != NULL) return query(m, time_ns, request, reply, value);
    reply->status = WIRE_BAD_REQUEST;
    return 0;
}
