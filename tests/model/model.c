// See model.h: the table of operations, sessions and leases.
#include "model.h"

#include <stdlib.h>
#include <string.h>

#define MS              1000000ull
#define SESSION_IDLE_NS (60000 * MS) // a session idle for less is never removed to make room
// The model does not count bytes. A single session exceeds a limit for the state below the first, and no
// history reaches the second. In between, the model cannot tell.
#define ROOM_KIB_SOME  2u
#define ROOM_KIB_AMPLE 256u

struct model *model_create(const struct history *history) {
    struct model *m = malloc(sizeof *m);
    if (m == NULL) abort();
    memset(m, 0, offsetof(struct model, keys));
    m->keys.count = m->decisions.count = m->internal.count = 0;
    memset(m->locks, 0, sizeof m->locks);
    m->history = history;
    m->index = history->first_number;
    m->watched = history->watch_count > 0;
    m->full_at = MODEL_ROOM;
    return m;
}

void model_destroy(struct model *model) {
    free(model);
}

struct model_answer model_refusal(uint16_t status) {
    return (struct model_answer){.status = status};
}

static struct model_answer full(enum wire_table table) {
    return (struct model_answer){.status = WIRE_FULL, .full = 1u << table};
}

bool model_lacks_room(const struct model *m) {
    return m->full_at == m->action;
}

// ---------------------------------------------------------------- text

struct model_text model_text(const struct model *m, struct history_text text) {
    return (struct model_text){history_bytes(m->history, text), text.length};
}

struct model_text model_name(const struct model *m, uint16_t name) {
    if (name >= m->history->name_count) return (struct model_text){0};
    return model_text(m, m->history->names[name].text);
}

int model_compare(struct model_text a, struct model_text b) {
    uint32_t least = a.length < b.length ? a.length : b.length;
    int order = least == 0 ? 0 : memcmp(a.bytes, b.bytes, least);
    return order != 0 ? order : (a.length > b.length) - (a.length < b.length);
}

bool model_begins(struct model_text text, struct model_text prefix) {
    if (text.length > prefix.length) text.length = prefix.length;
    return model_compare(text, prefix) == 0;
}

struct model_text model_keep(struct model *m, const char *bytes, uint32_t length) {
    if (length > MODEL_TEXT - m->text_bytes) {
        m->beyond = true;
        return (struct model_text){0};
    }
    char *kept = &m->text[m->text_bytes];
    memcpy(kept, bytes, length);
    m->text_bytes += length;
    return (struct model_text){kept, length};
}

void model_happened(struct model *m, struct model_event event) {
    if (!m->watched) return;
    if (m->event_count == MODEL_EVENTS) {
        m->beyond = true;
        return;
    }
    event.revision = m->index;
    m->events[m->event_count++] = event;
}

// ---------------------------------------------------------------- leases

struct model_lease *model_lease(struct model *m, uint64_t id) {
    for (uint32_t i = 0; i < m->lease_count; i++)
        if (m->leases[i].id == id) return &m->leases[i];
    return NULL;
}

bool model_is_alive(const struct model *m, const struct model_lease *lease) {
    return lease != NULL && (lease->deadline_ns > m->time_ns || lease->pausable);
}

uint16_t model_lease_status(struct model *m, uint64_t id) {
    const struct model_lease *lease = model_lease(m, id);
    return lease == NULL ? WIRE_NO_LEASE : model_is_alive(m, lease) ? WIRE_OK : WIRE_LEASE_EXPIRED;
}

// The server adds 1/1000 to the TTL, because clocks may run at slightly different rates.
static void extend(const struct model *m, struct model_lease *lease) {
    lease->deadline_ns = m->time_ns + m->history->grace_ns + lease->ttl_ms * (MS + MS / 1000);
    lease->run_out_ns = lease->deadline_ns;
}

// An outage is a gap of a second, or with Raft a new leader. Its first 250 ms count for the leases.
static void note_outage(struct model *m, const struct history_entry *e) {
    uint64_t gap_ms = (e->time_ns - m->time_ns) / MS;
    if (gap_ms < 1000 && (e->asked.op != 0 || m->history->grace_ns != 0)) return;
    for (struct model_lease *lease = m->leases; lease < m->leases + m->lease_count; lease++) {
        if (!lease->pausable) continue;
        if (gap_ms > 250) lease->run_out_ns += (gap_ms - 250) * MS;
        uint64_t again_ns = min_u64(lease->ttl_ms, 300000) * MS;
        lease->deadline_ns = max_u64(lease->run_out_ns, e->time_ns + again_ns);
        lease->deadline_ns = min_u64(lease->deadline_ns, lease->run_out_ns + again_ns);
    }
}

// Everything under the lease ends with it. False: it must wait for the caches of its keys.
static bool end_lease(struct model *m, struct model_lease *lease, uint16_t status,
                      uint64_t session) {
    bool waits = false;
    for (const struct model_key *key = m->keys.key; key < m->keys.key + m->keys.count; key++)
        waits |= key->lease == lease->id && model_is_cached(m, key->name, lease->id);
    if (waits) return false;
    struct model_lease last = *lease;
    *lease = m->leases[--m->lease_count];
    model_end_claims(m, &last, status, session);
    model_end_keys(m, last.id);
    return true;
}

static struct model_answer grant_lease(struct model *m, const struct history_request *r) {
    if (model_cannot_grow(m)) return full(WIRE_TABLE_DISK);
    if (m->lease_count == MODEL_LEASES) m->beyond = true;
    if (m->lease_count >= m->limits.leases || m->beyond) return full(WIRE_TABLE_LEASE);
    struct model_lease *lease = &m->leases[m->lease_count++];
    uint64_t ttl_ms = r->ttl_ms > WIRE_TTL_MS_MAX ? (r->ttl_ms + 999) / 1000 * 1000 : r->ttl_ms;
    *lease = (struct model_lease){.id = m->index,
                                  .ttl_ms = ttl_ms,
                                  .delay_ms = r->delay_ms,
                                  .pausable = r->mode & WIRE_LEASE_PAUSABLE};
    extend(m, lease);
    return (struct model_answer){.new_lease = m->index, .ttl_ms = ttl_ms};
}

static struct model_answer renew_lease(struct model *m, const struct history_request *r) {
    uint16_t status = model_lease_status(m, r->lease);
    if (status != WIRE_OK) return model_refusal(status);
    struct model_lease *lease = model_lease(m, r->lease);
    extend(m, lease);
    lease->renewals++;
    lease->pausable |= r->mode & WIRE_LEASE_PAUSABLE;
    uint64_t recalled = r->acquire_flags != 0 ? model_recall_sum(m, r->lease) : 0;
    return (struct model_answer){.taken = recalled << 32 | lease->taken,
                                 .released = lease->released,
                                 .ttl_ms = lease->ttl_ms};
}

static struct model_answer renew_leases(struct model *m, const struct history_request *r) {
    uint64_t renewed[2] = {0};
    for (uint32_t i = 0; i < r->list.count; i++) {
        struct history_request one = {.lease = m->history->parts[r->list.first + i].a};
        if (renew_lease(m, &one).status == WIRE_OK) renewed[i / 64] |= 1ull << i % 64;
    }
    return (struct model_answer){.renewed = renewed[0], .renewed_more = renewed[1]};
}

static struct model_answer revoke_lease(struct model *m, const struct history_request *r) {
    uint16_t status = model_lease_status(m, r->lease);
    if (status == WIRE_OK && !end_lease(m, model_lease(m, r->lease), WIRE_NO_LEASE, r->session))
        status = WIRE_BUSY;
    return model_refusal(status);
}

static struct model_answer expire_leases(struct model *m, const struct history_request *r) {
    uint64_t dead[WIRE_VALUE_MAX / sizeof(struct wire_expiry)];
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->list.count; i++) {
        const struct history_part *part = &m->history->parts[r->list.first + i];
        struct model_lease *lease = model_lease(m, part->a);
        if (lease == NULL || part->b != m->term) continue;
        if (!lease->pausable && part->c != lease->renewals) continue;
        if (lease->deadline_ns > m->time_ns) continue;
        lease->pausable = false; // so it gets no lock of the others
        dead[count++] = lease->id;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct model_lease *lease = model_lease(m, dead[i]);
        if (lease != NULL && !end_lease(m, lease, WIRE_LEASE_EXPIRED, 0))
            model_end_claims(m, lease, WIRE_LEASE_EXPIRED, 0); // only its keys wait
    }
    return (struct model_answer){0};
}

// ---------------------------------------------------------------- sessions

static struct model_session *find_session(struct model *m, uint64_t id) {
    for (uint32_t i = 0; i < m->session_count; i++)
        if (m->sessions[i].id == id) return &m->sessions[i];
    return NULL;
}

// Removes the session that has been idle for longest, but none within SESSION_IDLE_NS.
static void make_room(struct model *m) {
    struct model_session *idle = &m->sessions[0];
    for (uint32_t i = 1; i < m->session_count; i++)
        if (m->sessions[i].last_index < idle->last_index) idle = &m->sessions[i];
    if (m->time_ns - idle->last_ns >= SESSION_IDLE_NS) *idle = m->sessions[--m->session_count];
}

static void touch(const struct model *m, struct model_session *session) {
    session->last_index = m->index;
    session->last_ns = m->time_ns;
}

static struct model_answer open_session(struct model *m, const struct history_request *r) {
    struct model_session *session = NULL;
    for (uint32_t i = 0; i < m->session_count; i++)
        if (m->sessions[i].nonce == r->nonce) session = &m->sessions[i];
    bool repeated = session != NULL;
    if (!repeated) {
        if (m->session_count > 0 && m->session_count >= m->limits.sessions) make_room(m);
        if (m->session_count == MODEL_SESSIONS) m->beyond = true;
        if (m->session_count >= m->limits.sessions || m->beyond) return full(WIRE_TABLE_SESSION);
        session = &m->sessions[m->session_count++];
        *session = (struct model_session){.id = m->index, .nonce = r->nonce};
    }
    touch(m, session);
    return (struct model_answer){.new_session = session->id, .repeated = repeated};
}

static struct model_answer close_session(struct model *m, const struct history_request *r) {
    struct model_session *session = find_session(m, r->session);
    if (session != NULL) *session = m->sessions[--m->session_count];
    return (struct model_answer){0};
}

// ---------------------------------------------------------------- limits and level

static struct model_answer set_limits(struct model *m, const struct history_request *r) {
    struct history_state raised = {.sessions = (uint32_t)r->session,
                                   .leases = (uint32_t)r->lease,
                                   .locks = (uint32_t)r->token,
                                   .claims = (uint32_t)r->amount,
                                   .keys = (uint32_t)r->sequence};
    if (raised.sessions >= m->limits.sessions && raised.leases >= m->limits.leases &&
        raised.locks >= m->limits.locks && raised.claims >= m->limits.claims &&
        raised.keys >= m->limits.keys)
        m->limits = raised;
    return (struct model_answer){0};
}

static struct model_answer begin_term(struct model *m, const struct history_request *r) {
    return m->limits.sessions == 0 ? set_limits(m, r) : (struct model_answer){0};
}

static struct model_answer raise_level(struct model *m, const struct history_request *r) {
    if (m->level < 10) m->changed = m->touched = m->index;
    if (r->level > m->level) m->level = (uint32_t)r->level;
    return (struct model_answer){0};
}

static struct model_answer limit_state(struct model *m, const struct history_request *r) {
    m->no_room = r->amount != 0 && r->amount < ROOM_KIB_SOME;
    m->beyond |= r->amount >= ROOM_KIB_SOME && r->amount < ROOM_KIB_AMPLE;
    return (struct model_answer){0};
}

static bool only_frees_or_renews(uint16_t op) {
    return op == WIRE_OP_LEASE_KEEPALIVE || op == WIRE_OP_KEEPALIVE_MANY ||
           op == WIRE_OP_LEASE_REVOKE || op == WIRE_OP_RELEASE || op == WIRE_OP_FORCE_RELEASE ||
           op == WIRE_OP_CANCEL || op == WIRE_OP_DELETE || op == WIRE_OP_FORGET;
}

static struct model_answer change_access(struct model *m, const struct history_request *r) {
    (void)r; // it ends no lease, and changes no name
    m->touched = m->index;
    return (struct model_answer){0};
}

static struct model_answer tick(struct model *m, const struct history_request *r) {
    (void)m, (void)r; // only time passes
    return (struct model_answer){0};
}

// ---------------------------------------------------------------- all operations

static const struct {
    uint16_t op;
    bool once; // its session executes it once, and repeats the answer
    model_operation apply;
} operations[] = {
    {0, false, begin_term},
    {WIRE_OP_SESSION_OPEN, false, open_session},
    {WIRE_OP_SESSION_CLOSE, false, close_session},
    {WIRE_OP_LEASE_GRANT, true, grant_lease},
    {WIRE_OP_LEASE_KEEPALIVE, true, renew_lease},
    {WIRE_OP_KEEPALIVE_MANY, true, renew_leases},
    {WIRE_OP_LEASE_REVOKE, true, revoke_lease},
    {WIRE_OP_LOCK_ACQUIRE, true, model_acquire},
    {WIRE_OP_CAMPAIGN, true, model_acquire},
    {WIRE_OP_ACQUIRE_ALL, true, model_acquire_all},
    {WIRE_OP_CONVERT_UP, true, model_convert},
    {WIRE_OP_CONVERT_DOWN, true, model_convert},
    {WIRE_OP_CACHE, true, model_cache},
    {WIRE_OP_RELEASE, true, model_release},
    {WIRE_OP_CANCEL, true, model_cancel},
    {WIRE_OP_FORCE_RELEASE, true, model_force},
    {WIRE_OP_PROCLAIM, true, model_proclaim},
    {WIRE_OP_PUT, true, model_put},
    {WIRE_OP_DELETE, true, model_delete},
    {WIRE_OP_ADD, true, model_add},
    {WIRE_OP_RAISE, true, model_raise},
    {WIRE_OP_TXN, true, model_txn},
    {WIRE_OP_DECIDE, true, model_decide},
    {WIRE_OP_FORGET, true, model_forget},
    {WIRE_OP_FORGET_PREFIX, true, model_forget_prefix},
    {WIRE_OP_UPLOAD, true, model_upload},
    {WIRE_OP_COMMIT, true, model_commit},
    {WIRE_OP_ACCESS_CHANGE, true, change_access},
    {WIRE_OP_EXPIRE_KEYS, false, model_expire_keys},
    {WIRE_OP_EXPIRE_LEASES, false, expire_leases},
    {WIRE_OP_EXPIRE_WAITS, false, model_expire_waits},
    {WIRE_OP_TICK, false, tick},
    {WIRE_OP_RAISE_LIMITS, false, set_limits},
    {WIRE_OP_RAISE_LEVEL, false, raise_level},
    {WIRE_OP_LIMIT_STATE, false, limit_state},
};

// The answer to the first request with this number. From level 1 on, a decision may have been
// forgotten since. Then its value cannot be repeated.
static struct model_answer repeat(struct model *m, const struct history_request *first,
                                  const struct history_request *r, struct model_answer answer) {
    answer.repeated = true;
    if (m->level == 0 || first->op != WIRE_OP_DECIDE || answer.status != WIRE_OK) return answer;
    const struct model_key *decision = model_key(&m->decisions, model_name(m, r->name));
    if (decision != NULL && decision->created == answer.revision && decision->forgotten_ns == 0)
        return answer;
    answer.status = WIRE_COMPACTED;
    answer.value = (struct model_text){0};
    return answer;
}

// Executes a request once, however often it is in the log.
static struct model_answer execute_once(struct model *m, const struct history_request *r,
                                        model_operation apply, uint16_t refusal) {
    struct model_session *session = find_session(m, r->session);
    if (session == NULL) return model_refusal(WIRE_NO_SESSION);
    touch(m, session);
    if (r->sequence + WIRE_SESSION_WINDOW <= session->highest)
        return model_refusal(WIRE_STALE_SEQUENCE);
    uint32_t at = r->sequence % WIRE_SESSION_WINDOW;
    if (session->cache[at].sequence == r->sequence) {
        const struct history_request *first = session->cache[at].asked;
        // Level 0 does not notice that another request has the same number.
        if (session->cache[at].level > 0 && !history_same_request(m->history, first, r))
            return model_refusal(WIRE_STALE_SEQUENCE);
        struct model_answer again = repeat(m, first, r, session->cache[at].answer);
        again.misdated =
            session->cache[at].level >= 7 && again.status == session->cache[at].answer.status;
        return again;
    }
    struct model_answer answer = refusal != 0 && refusal != WIRE_BUSY ? model_refusal(refusal)
                                 : m->no_room && m->level < 7 && !only_frees_or_renews(r->op)
                                     ? full(WIRE_TABLE_DISK)
                                     : apply(m, r);
    if (r->sequence > session->highest) session->highest = r->sequence;
    session->cache[at].sequence = answer.status != WIRE_BUSY ? r->sequence : 0; // or it comes again
    session->cache[at].asked = r;
    session->cache[at].level = m->level;
    session->cache[at].answer = answer;
    return answer;
}

struct model_answer model_apply(struct model *m, const struct history_entry *e) {
    note_outage(m, e);
    m->index++;
    m->term = e->term;
    m->time_ns = e->time_ns;
    m->notice_count = 0;
    m->action = 0;
    if (e->unseen) return model_refusal(e->refusal);
    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        if (operations[i].op != e->asked.op) continue;
        return operations[i].once ? execute_once(m, &e->asked, operations[i].apply, e->refusal)
                                  : operations[i].apply(m, &e->asked);
    }
    m->beyond = true; // the model does not know this operation
    return (struct model_answer){0};
}
