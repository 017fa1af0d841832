// Sessions: each command is executed exactly once, although the network can lose, repeat and delay
// packets (thesis 6.3).
//
// A session caches the replies to its newest WIRE_SESSION_WINDOW sequence numbers. A command in
// this window is executed once, and retries get the cached reply. Commands below the window are
// never executed. If the table of sessions is full, a new session replaces the one that has been
// idle longest, if that is longer than any client retries.
//
// A retry gets the same value as the first request, and the number of the entry that executed it: a
// client may watch from there, and must not miss what has changed since. The results of a
// transaction and the outcome of a commit are stored in pieces until the cache needs their place
// for another reply. The value of a decision is read again: it never changes, but it may have been
// forgotten.
#include "machine/access/access.h"
#include "machine/format/hash.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"

// An identity that may change nothing needs sessions only to be told so, and to end its leases. It gets
// this many, and one for each lease.
#define SESSIONS_WITHOUT_RIGHTS 16u
// A search reads so many slots for one unit of work. It cannot stop, but it ends its slice.
#define SLOTS_PER_WORK 512u

static uint32_t session_find(const struct machine *m, uint64_t id) {
    return index_find(&m->sessions, &m->pools[TABLE_SESSION], id);
}

static uint32_t session_find_nonce(const struct machine *m, uint64_t nonce) {
    uint32_t hash = (uint32_t)index_hash(nonce);
    for (struct index_at at = index_first(&m->nonces, hash); at.slot != 0;
         at = index_next(&m->nonces, hash, at))
        if (session_at(m, at.slot)->nonce == nonce) return at.slot;
    return 0;
}

bool session_is_unique(const struct machine *m, const struct session *session) {
    return session_find(m, session->id) == 0 && session_find_nonce(m, session->nonce) == 0;
}

void session_index(struct machine *m, uint32_t slot) {
    const struct session *session = session_at(m, slot);
    index_add(&m->sessions, index_hash_id(&m->sessions, session->id), slot);
    index_add(&m->nonces, (uint32_t)index_hash(session->nonce), slot);
    m->session_last[slot] = session->last_index;
    m->session_owners[slot] = (uint16_t)session->owner;
    owner_charge(m, session->owner, WIRE_QUOTA_SESSIONS, 1);
}

static inline struct session *session_touch(struct machine *m, uint32_t slot) {
    struct session *session = pool_edit(&m->pools[TABLE_SESSION], slot);
    session->last_index = m->session_last[slot] = m->number;
    session->last_ns = m->head.time_ns;
    return session;
}

static void free_cached_value(struct machine *m, const struct cached_reply *cached) {
    if (cached->value_length != 0) text_free(m, cached->value); // else `value` is no piece
}

static void session_destroy(struct machine *m, uint32_t slot) {
    struct session *session = pool_edit(&m->pools[TABLE_SESSION], slot);
    for (uint32_t i = 0; i < WIRE_SESSION_WINDOW; i++) {
        m->work += session->replies[i].value_length != 0;
        free_cached_value(m, &session->replies[i]);
    }
    index_remove(&m->sessions, index_hash_id(&m->sessions, session->id), slot);
    index_remove(&m->nonces, (uint32_t)index_hash(session->nonce), slot);
    m->session_last[slot] = UINT64_MAX;
    owner_charge(m, session->owner, WIRE_QUOTA_SESSIONS, -1);
    pool_free(&m->pools[TABLE_SESSION], slot);
}

// Removes the session that has been idle longest. No two sessions have the same last index, so all
// replicas remove the same one.
bool session_evict_idle(struct machine *m) {
    uint32_t idle = 0;
    uint64_t least = UINT64_MAX;
    for (uint32_t slot = 1; slot <= m->pools[TABLE_SESSION].high; slot++) {
        if (m->session_last[slot] >= least) continue;
        least = m->session_last[slot];
        idle = slot;
    }
    m->work += m->pools[TABLE_SESSION].high / SLOTS_PER_WORK;
    if (idle == 0) return false;
    bool evicts = m->head.time_ns - session_at(m, idle)->last_ns >= MACHINE_SESSION_IDLE_NS;
    if (evicts) session_destroy(m, idle);
    return evicts;
}

// Removes the owner's sessions that have been idle for so long. False: the slice has ended.
static bool evict_all_of(struct machine *m, uint32_t owner, uint64_t idle_ns) {
    uint32_t slot = max_u32(m->unfinished.sessions.slot, 1), high = m->pools[TABLE_SESSION].high;
    for (; slot <= high && m->owners[owner].used[WIRE_QUOTA_SESSIONS] > 0; slot++) {
        if (slice_has_ended(m)) {
            m->unfinished.sessions.slot = slot;
            return false;
        }
        bool is_own = m->session_last[slot] != UINT64_MAX && m->session_owners[slot] == owner;
        m->work += is_own || slot % SLOTS_PER_WORK == 0;
        if (is_own && m->head.time_ns - session_at(m, slot)->last_ns >= idle_ns)
            session_destroy(m, slot);
    }
    m->unfinished.sessions.slot = 0;
    return true;
}

// Like session_evict_idle(), among the sessions of the entry's owner, which may have `most`. If its
// quota was lowered, all idle ones go: it would otherwise be refused once for each session too
// many. False: the slice has ended.
static bool evict_own_idle(struct machine *m, uint64_t most) {
    struct owner *owner = &m->owners[m->owner];
    uint32_t idle = 0;
    uint64_t least = UINT64_MAX;
    if (m->head.time_ns < owner->busy_until_ns) return true; // this only saves the search
    for (uint32_t slot = 1; slot <= m->pools[TABLE_SESSION].high; slot++) {
        if (m->session_last[slot] >= least || m->session_owners[slot] != m->owner) continue;
        least = m->session_last[slot];
        idle = slot;
    }
    m->work += m->pools[TABLE_SESSION].high / SLOTS_PER_WORK;
    owner->busy_until_ns = session_at(m, idle)->last_ns + MACHINE_SESSION_IDLE_NS;
    if (m->head.time_ns < owner->busy_until_ns) return true;
    if (owner->used[WIRE_QUOTA_SESSIONS] > most && machine_has(m, FEATURE_WHOLE_QUOTAS))
        return evict_all_of(m, m->owner, MACHINE_SESSION_IDLE_NS);
    session_destroy(m, idle);
    return true;
}

// 0: there is no limit.
static uint64_t sessions_allowed(const struct machine *m, uint32_t stamp) {
    const struct owner *owner = &m->owners[m->owner];
    uint64_t quota = owner->quotas[WIRE_QUOTA_SESSIONS];
    if (m->owner < WIRE_OWNER_FIRST || !machine_has(m, FEATURE_LEASE_RIGHTS) ||
        access_has_any(m, stamp, WIRE_MAY_WRITE | WIRE_MAY_LOCK | WIRE_MAY_FORCE | WIRE_MAY_ADMIN))
        return quota;
    uint64_t few = SESSIONS_WITHOUT_RIGHTS + owner->used[WIRE_QUOTA_LEASES];
    return quota != 0 ? min_u64(quota, few) : few;
}

// Sets *allowed. An optional session counts twice, so that half of the quota is left for first
// ones. False: the slice has ended.
static bool check_quota(struct machine *m, const struct wire_request *request, bool *allowed) {
    struct ending_sessions *ending = &m->unfinished.sessions;
    const uint64_t *used = &m->owners[m->owner].used[WIRE_QUOTA_SESSIONS];
    uint64_t most = sessions_allowed(m, request->head.flags);
    if (ending->slot == 0) {
        ending->wanted = 1 + (request->sequence & WIRE_SESSION_OPTIONAL ? *used : 0);
        if (most != 0 && *used + ending->wanted > most && !evict_own_idle(m, most)) return false;
    } else if (!evict_all_of(m, m->owner, MACHINE_SESSION_IDLE_NS)) {
        return false;
    }
    *allowed = most == 0 || *used + ending->wanted <= most;
    return true;
}

bool session_close_all_of(struct machine *m, uint32_t owner) {
    return evict_all_of(m, owner, 0);
}

// True: the session is another identity's, and the reply says so.
static inline bool deny_foreign(const struct machine *m, uint32_t slot,
                                struct machine_reply *reply) {
    bool foreign = m->owner != 0 && access_is_foreign(m->owner, session_at(m, slot)->owner);
    if (foreign) access_deny(reply, WIRE_DENIED_OWNER);
    return foreign;
}

// Idle sessions stay until their room is needed, so the number of all sessions does not tell.
bool machine_sessions_are_scarce(const struct machine *m) {
    enum { SAMPLES = 64 };
    const struct pool *pool = &m->pools[TABLE_SESSION];
    uint32_t recent = 0;
    for (uint32_t i = 0; i < SAMPLES && pool->used >= pool->limit / 2; i++) {
        uint32_t slot = 1 + (uint32_t)((uint64_t)i * pool->limit / SAMPLES);
        recent += pool_is_live(pool, slot) &&
                  m->head.time_ns - session_at(m, slot)->last_ns < MACHINE_SESSION_IDLE_NS;
    }
    return recent >= SAMPLES / 2;
}

// Later commands of the session, including retries, get NO_SESSION and are not executed, because
// ids are never used again.
void session_close(struct machine *m, const struct wire_request *request,
                   struct machine_reply *reply) {
    uint32_t slot = session_find(m, request->session);
    if (slot != 0 && !deny_foreign(m, slot, reply)) session_destroy(m, slot);
}

bool session_open(struct machine *m, const struct wire_request *request, uint32_t limit,
                  struct machine_reply *reply) {
    struct pool *pool = &m->pools[TABLE_SESSION];
    uint32_t slot = session_find_nonce(m, request->nonce);
    if (slot != 0 && deny_foreign(m, slot, reply)) return true;
    reply->duplicate = slot != 0;
    if (slot == 0) {
        bool allowed;
        if (!check_quota(m, request, &allowed)) return false;
        if (allowed && pool->used >= limit) (void)session_evict_idle(m);
        slot = allowed && pool->used < limit ? pool_take(pool) : 0;
        if (slot == 0) {
            reply->status = WIRE_FULL;
            reply->detail = allowed ? WIRE_TABLE_SESSION : WIRE_TABLE_QUOTA + WIRE_QUOTA_SESSIONS;
            return true;
        }
        struct session *session = session_at(m, slot);
        *session = (struct session){
            .id = m->number, .nonce = request->nonce, .last_index = m->number, .owner = m->owner};
        session_index(m, slot);
    }
    reply->new_session = session_touch(m, slot)->id;
    return true;
}

// Adds the claim to the reply to a retry. Its slot differs between nodes, so it can't be cached.
static void add_current_claim(const struct machine *m, const struct wire_request *request,
                              const struct cached_reply *cached, struct machine_reply *reply) {
    struct machine_reply now = *reply;
    uint32_t slot = 0;
    enum wire_retry retry = session_retry_of(cached);
    if (retry == WIRE_RETRY_CLAIMS && reply->status == WIRE_QUEUED) {
        slot = claim_find(m, reply->token, 0);
    } else if (retry == WIRE_RETRY_CLAIM && reply->status <= WIRE_QUEUED) {
        uint32_t lock =
            lock_find(m, wire_operation(cached->op)->space, request + 1, request->name_length);
        slot = lock != 0 ? claim_find_on_lock(m, reply->token, lock) : 0;
    }
    if (slot == 0) return;
    claim_reply(m, slot, &now);
    reply->claim = now.claim;
    reply->claim_slot = now.claim_slot;
}

static void cache_value(struct machine *m, const struct wire_request *request,
                        const struct machine_reply *reply, struct cached_reply *cached) {
    uint8_t retry = wire_operation(request->op)->retry;
    assert(reply->value_length == 0 || retry == WIRE_RETRY_VALUE || retry == WIRE_RETRY_DECISION);
    if (retry == WIRE_RETRY_DECISION && reply->status == WIRE_OK &&
        !machine_has(m, FEATURE_COMMAND_MARKS))
        cached->value = key_find(m, WIRE_SPACE_DECISION, request + 1, request->name_length);
    if (retry != WIRE_RETRY_VALUE || reply->value_length == 0) return;
    cached->op = WIRE_OP_TXN; // in a snapshot, no other one has a value
    cached->value = text_store(m, reply->value, reply->value_length);
    cached->value_length = (uint16_t)reply->value_length;
}

// Replies with the decision, or WIRE_COMPACTED if it has been forgotten. At level 0, the machine
// does not notice if a retry contains another name, so it uses the slot of the decision.
static void reply_decision(struct machine *m, const struct wire_request *request,
                           const struct cached_reply *cached, struct machine_reply *reply) {
    uint32_t slot = cached->value;
    if (machine_has(m, FEATURE_COMMAND_MARKS))
        slot = key_find(m, WIRE_SPACE_DECISION, request + 1, request->name_length);
    const struct key *key = slot != 0 ? key_at(m, slot) : NULL;
    if (key == NULL || key->created != cached->token || key->forgotten_s != 0)
        reply->status = WIRE_COMPACTED;
    else
        key_reply_value(m, slot, reply);
}

static void reply_cached_value(struct machine *m, const struct wire_request *request,
                               const struct cached_reply *cached, struct machine_reply *reply) {
    if (session_retry_of(cached) == WIRE_RETRY_DECISION && cached->status == WIRE_OK)
        reply_decision(m, request, cached, reply);
    if (session_retry_of(cached) != WIRE_RETRY_VALUE) return;
    text_copy(m, cached->value, m->answer, cached->value_length);
    reply->value = m->answer;
    reply->value_length = cached->value_length;
}

// If two processes use the same session, for example after fork(), they can send different commands
// with the same sequence number. The second command is not executed, and must not get the reply to
// the first. This hash distinguishes them. It is 0 at level 0, where all commands count as equal.
static uint32_t command_mark(const struct machine *m) {
    return (uint32_t)m->entry_hash;
}

uint64_t session_hash_stamped(const struct wire_request *request) {
    return hash_bytes(0, &request->head + 1, request->head.length - sizeof request->head);
}

// One copy of a command can be in a pack, and another not. And while a cluster becomes secure, one
// can have a stamp, and another none.
static bool was_marked_otherwise(const struct wire_request *request, uint32_t mark) {
    _Alignas(8) uint8_t copy[WIRE_COMMAND_MAX];
    ((struct wire_request *)memcpy(copy, request, request->head.length))->head.flags = 0;
    return mark == (uint32_t)hash_bytes(0, copy, request->head.length) ||
           mark == (uint32_t)session_hash_stamped(request) ||
           mark == session_mark_packed(request, hash_of_text(request));
}

static void reply_from_cache(struct machine *m, const struct wire_request *request,
                             const struct cached_reply *cached, struct machine_reply *reply) {
    if (cached->command != 0 && cached->command != command_mark(m) &&
        !was_marked_otherwise(request, cached->command)) {
        reply->status = WIRE_STALE_SEQUENCE;
        return;
    }
    reply->status = cached->status;
    reply->detail = cached->detail;
    reply->token = cached->token;
    reply->amount = cached->amount;
    if (request->op != WIRE_OP_COMMIT || cached->command == 0) reply->op = cached->op;
    reply->duplicate = true;
    add_current_claim(m, request, cached, reply);
    reply_cached_value(m, request, cached, reply);
}

__attribute__((always_inline)) static inline void cache_reply(struct machine *m,
                                                              struct session *session,
                                                              const struct wire_request *request,
                                                              const struct machine_reply *reply) {
    uint64_t sequence = request->sequence;
    struct cached_reply *cached = &session->replies[sequence % WIRE_SESSION_WINDOW];
    uint64_t *executed = &session->executed[sequence % WIRE_SESSION_WINDOW];
    if (sequence > session->highest) session->highest = sequence;
    if (m->writers.used != 0) {
        if (reply->status == WIRE_BUSY) { // it waits for caches, and its retry is a new command
            *cached = (struct cached_reply){0};
            *executed = 0;
            return;
        }
        cache_end_wait(m, cache_writer_of(reply));
    }
    *cached = (struct cached_reply){
        .sequence = sequence,
        .token = reply->token,
        .amount = reply->amount,
        .op = request->op,
        .status = reply->status,
        .detail = reply->detail,
        .command = command_mark(m),
    };
    if (machine_has(m, FEATURE_RETRY_NUMBERS)) *executed = m->number;
    cache_value(m, request, reply, cached);
}

void session_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                 command_fn *execute) {
    uint32_t slot = session_find(m, request->session);
    if (slot == 0) {
        reply->status = WIRE_NO_SESSION;
        return;
    }
    if (deny_foreign(m, slot, reply)) return;
    struct session *session = session_touch(m, slot);
    uint64_t sequence = request->sequence;
    struct cached_reply *cached = &session->replies[sequence % WIRE_SESSION_WINDOW];
    uint64_t *executed = &session->executed[sequence % WIRE_SESSION_WINDOW];
    // Check this before the cache: if a client skips sequence numbers, the cache still contains
    // replies from below the window.
    if (session->highest >= WIRE_SESSION_WINDOW &&
        sequence <= session->highest - WIRE_SESSION_WINDOW) {
        reply->status = WIRE_STALE_SEQUENCE;
        return;
    }
    if (cached->sequence == sequence) {
        reply_from_cache(m, request, cached, reply);
        if (reply->duplicate && reply->status == cached->status && *executed != 0)
            reply->number = *executed;
        return;
    }
    free_cached_value(m, cached); // before the command is executed, which may need the pieces
    execute(m, request, reply);
    if (m->unfinished.next == NULL) cache_reply(m, session, request, reply);
}

void session_finish(struct machine *m, const struct wire_request *request,
                    const struct machine_reply *reply) {
    cache_reply(m, session_touch(m, session_find(m, request->session)), request, reply);
}

bool session_run_fast_path(struct machine *restrict m, const struct wire_request *restrict request,
                           uint32_t name_hash, struct machine_reply *restrict reply) {
    uint32_t slot =
        find_again(&m->pack.session, &m->sessions, &m->pools[TABLE_SESSION], request->session);
    if (slot == 0) return false;
    struct session *session = session_at(m, slot);
    uint64_t sequence = request->sequence;
    struct cached_reply *cached = &session->replies[sequence % WIRE_SESSION_WINDOW];
    if (session->owner != m->owner || sequence <= session->highest || cached->value_length != 0)
        return false;
    bool acquires = request->op == WIRE_OP_LOCK_ACQUIRE;
    if (!(acquires ? lock_acquire_fast_path(m, request, name_hash)
                   : lock_release_fast_path(m, request, name_hash)))
        return false;
    reply->token = acquires ? m->number : 0;
    session_touch(m, slot)->highest = sequence;
    session->executed[sequence % WIRE_SESSION_WINDOW] = m->number;
    *cached = (struct cached_reply){
        .sequence = sequence, .token = reply->token, .op = request->op, .command = command_mark(m)};
    return true;
}
