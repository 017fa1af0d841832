// See model.h: locks, semaphores and elections. One list has all claims, in the order in which they
// came. A claim that holds its name has a token; one that waits has none.
#include "model.h"

#include <string.h>

#define MS 1000000ull

static bool holds(const struct model_claim *c, uint16_t name) {
    return c->name == name && c->token != 0;
}

static bool is_election(const struct model *m, uint16_t name) {
    return m->history->names[name].space == WIRE_SPACE_ELECTION;
}

static uint64_t newest_holder(const struct model *m, uint16_t name) {
    uint64_t newest = 0;
    for (uint32_t i = 0; i < m->claim_count; i++)
        if (holds(&m->claims[i], name) && m->claims[i].token > newest) newest = m->claims[i].token;
    return newest;
}

// Could this claim hold its name beside the present holders?
static bool fits(const struct model *m, const struct model_claim *wanted) {
    uint32_t holders = 0;
    bool exclusive = is_election(m, wanted->name) || wanted->mode == WIRE_MODE_EXCLUSIVE;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        if (!holds(&m->claims[i], wanted->name)) continue;
        exclusive |= m->claims[i].mode == WIRE_MODE_EXCLUSIVE;
        holders++;
    }
    if (holders == 0) return true;
    return !exclusive && (wanted->mode == WIRE_MODE_SHARED || holders < wanted->limit);
}

// Does this claim go before another one that came earlier?
static bool ranks_before(const struct model *m, const struct model_claim *c,
                         const struct model_claim *other) {
    if (c->converts) return true;
    return is_election(m, c->name) && c->mode != WIRE_POLICY_FIFO && c->priority > other->priority;
}

// Finds the claim that is next in the queue. False: none waits.
static bool find_next(const struct model *m, uint16_t name, uint32_t *at) {
    bool found = false;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *c = &m->claims[i];
        if (c->name != name || c->token != 0) continue;
        if (found && !ranks_before(m, c, &m->claims[*at])) continue;
        *at = i;
        found = true;
    }
    return found;
}

uint32_t model_list(const struct model *m, uint16_t name, bool holders,
                    const struct model_claim *list[MODEL_CLAIMS]) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *c = &m->claims[i];
        if (c->name != name || (c->token != 0) != holders) continue;
        uint32_t at = count++;
        for (; !holders && at > 0 && ranks_before(m, c, list[at - 1]); at--)
            list[at] = list[at - 1];
        list[at] = c;
    }
    return count;
}

static void report_claim(struct model *m, const struct model_claim *c, uint8_t what) {
    model_happened(m, (struct model_event){.lease = c->lease,
                                           .token = c->token,
                                           .name = model_name(m, c->name),
                                           .value = c->value,
                                           .what = what,
                                           .space = m->history->names[c->name].space});
}

static void notify(struct model *m, const struct model_claim *c, uint16_t status) {
    if (m->notice_count == MODEL_NOTICES) {
        m->beyond = true;
        return;
    }
    m->notices[m->notice_count++] = (struct model_notice){.claim = c->claim,
                                                          .session = c->session,
                                                          .lease = c->lease,
                                                          .token = c->token,
                                                          .status = status};
}

// This lease wants the name: the other holders that listen are told, once.
static void recall(struct model *m, uint16_t name, uint64_t lease) {
    for (struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++) {
        if (!holds(c, name) || !c->listens || c->recalled || c->lease == 0 || c->lease == lease)
            continue;
        c->recalled = true;
        notify(m, c, WIRE_WANTED);
    }
}

static void recall_for_waiters(struct model *m, uint16_t name) {
    for (const struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++)
        if (c->name == name && c->token == 0) recall(m, name, c->lease);
}

uint32_t model_recall_sum(const struct model *m, uint64_t lease) {
    uint32_t sum = 0;
    for (const struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++)
        if (c->lease == lease && c->recalled) sum += wire_recall_mark(c->token);
    return sum;
}

// Returns the number of holders. *at is the one with this lease, or claim_count.
static uint32_t find_holder(const struct model *m, uint16_t name, uint64_t lease, uint32_t *at) {
    uint32_t holders = 0;
    *at = m->claim_count;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        holders += holds(&m->claims[i], name);
        if (holds(&m->claims[i], name) && m->claims[i].lease == lease) *at = i;
    }
    return holders;
}

static void grant(struct model *m, struct model_claim *c) {
    c->converts = false;
    c->token = m->index;
    c->since_ns = m->time_ns;
    c->until_ns = UINT64_MAX;
    report_claim(m, c, WIRE_WHAT_GRANTED);
}

static void end_claim(struct model *m, uint32_t at) {
    struct model_claim *c = &m->claims[at];
    if (--m->locks[c->name].claims == 0) m->lock_count--;
    m->claim_count--;
    memmove(c, c + 1, (m->claim_count - at) * sizeof *c);
}

static struct model_claim *first_of(struct model *m, const struct model_claim *one) {
    for (uint32_t i = 0; i < m->claim_count; i++)
        if (m->claims[i].claim == one->claim && m->claims[i].place == 0) return &m->claims[i];
    return NULL;
}

static void grant_next(struct model *m, uint16_t name);

// Grants a wait (WIRE_OK) or ends it, with all claims that wait together. Then each of their names
// may have another next claim.
static void settle_wait(struct model *m, uint32_t at, uint16_t status) {
    uint64_t claim = m->claims[at].claim;
    uint16_t names[WIRE_WANTED_MAX], count = 0;
    bool together = m->claims[at].together != 0;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        struct model_claim *c = &m->claims[i];
        if (c->claim != claim || c->token != 0) continue;
        names[count++] = c->name;
        c->together = 0;
        if (status == WIRE_OK) grant(m, c);
        if (c->place == 0) notify(m, c, status);
        if (status != WIRE_OK) end_claim(m, i--);
    }
    for (uint32_t i = 0; i < count && together; i++) grant_next(m, names[i]);
}

static bool can_hold(const struct model *m, const struct model_claim *c) {
    uint32_t next;
    if (c->converts) return find_holder(m, c->name, c->lease, &next) == 1 || next == m->claim_count;
    if (c->together == 0) return fits(m, c);
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *other = &m->claims[i];
        if (other->claim != c->claim) continue;
        if (!find_next(m, other->name, &next) || next != i || !fits(m, other)) return false;
    }
    return true;
}

// A conversion from this session ends the grant.
static void report_converted(struct model *m, const struct model_claim *old, uint64_t session) {
    if (m->level >= 13 && session != old->session) {
        model_lease(m, old->lease)->released++;
        if (old->listens) notify(m, old, WIRE_STALE_TOKEN);
    }
    report_claim(m, old, WIRE_WHAT_RELEASED);
}

static void settle_conversion(struct model *m, uint32_t at, uint16_t status) {
    uint32_t old;
    (void)find_holder(m, m->claims[at].name, m->claims[at].lease, &old);
    if (old == m->claim_count) status = WIRE_NOT_HOLDER;
    if (status == WIRE_OK) report_converted(m, &m->claims[old], m->claims[at].session);
    settle_wait(m, at, status);
    if (status == WIRE_OK) end_claim(m, old);
}

// Grants the name in turn to all that can hold it now. Ends waits that are over on the way.
static void grant_next(struct model *m, uint16_t name) {
    uint32_t at = 0;
    while (find_next(m, name, &at) && can_hold(m, &m->claims[at])) {
        bool over = first_of(m, &m->claims[at])->until_ns <= m->time_ns;
        bool dead = !model_is_alive(m, model_lease(m, m->claims[at].lease));
        uint16_t status = dead ? WIRE_LEASE_EXPIRED : over ? WIRE_WAIT_TIMEOUT : WIRE_OK;
        (m->claims[at].converts ? settle_conversion : settle_wait)(m, at, status);
    }
    recall_for_waiters(m, name);
}

static void end_wait(struct model *m, uint32_t at, uint16_t status) {
    uint16_t name = m->claims[at].name;
    settle_wait(m, at, status);
    grant_next(m, name);
}

// ---------------------------------------------------------------- asking for it

// Do others hold the name or wait for it in a different way?
static bool is_mismatch(const struct model *m, const struct model_claim *wanted) {
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *c = &m->claims[i];
        if (c->name != wanted->name) continue;
        if (is_election(m, c->name)) return c->mode != wanted->mode;
        bool permits = c->mode == WIRE_MODE_PERMIT, wants = wanted->mode == WIRE_MODE_PERMIT;
        return permits != wants || (permits && c->limit != wanted->limit);
    }
    return false;
}

// The tables that lack room for these claims; 0: none does.
static uint32_t full_tables(struct model *m, const struct model_claim *wants, uint32_t count) {
    uint32_t locks = 0, full = model_lacks_room(m) ? 1u << WIRE_TABLE_PIECE : 0;
    if (model_cannot_grow(m)) return MODEL_DISK_FULL;
    for (uint32_t i = 0; i < count; i++) locks += m->locks[wants[i].name].claims == 0;
    if (m->claim_count + count > MODEL_CLAIMS) m->beyond = true;
    if (m->claim_count + count > m->limits.claims || m->beyond) full |= 1u << WIRE_TABLE_CLAIM;
    if (m->lock_count + locks > m->limits.locks) full |= 1u << WIRE_TABLE_LOCK;
    return full;
}

static struct model_claim *add_claim(struct model *m, const struct model_claim *wanted) {
    if (m->locks[wanted->name].claims++ == 0) {
        m->locks[wanted->name].created = m->index;
        m->lock_count++;
    }
    m->claims[m->claim_count] = *wanted;
    m->claims[m->claim_count].since_ns = m->time_ns;
    return &m->claims[m->claim_count++];
}

static void take_away(struct model *m, uint32_t at, uint8_t what, uint16_t status) {
    struct model_lease *lease = model_lease(m, m->claims[at].lease);
    if (lease != NULL) lease->taken++;
    if (lease != NULL) notify(m, &m->claims[at], status);
    report_claim(m, &m->claims[at], what);
    end_claim(m, at);
}

// WIRE_POLICY_PREEMPT: finds the leader that loses to this candidate, before all that wait. False:
// there is none.
static bool find_victim(const struct model *m, const struct model_claim *wanted, uint32_t *at) {
    if (!is_election(m, wanted->name) || wanted->mode != WIRE_POLICY_PREEMPT) return false;
    for (*at = 0; *at < m->claim_count; ++*at) {
        const struct model_claim *c = &m->claims[*at];
        if (holds(c, wanted->name) && c->lease != 0 && c->priority < wanted->priority) return true;
    }
    return false;
}

static struct model_answer would_block(const struct model *m, uint16_t name) {
    return (struct model_answer){.status = WIRE_WOULD_BLOCK, .token = newest_holder(m, name)};
}

static struct model_answer try_in_vain(struct model *m, const struct model_claim *wanted) {
    recall(m, wanted->name, wanted->lease);
    return would_block(m, wanted->name);
}

// The lease already has a claim on this name. The answer says what became of it.
static struct model_answer ask_again(struct model *m, uint32_t at, const struct model_claim *wanted,
                                     uint64_t wait_ms) {
    struct model_claim *c = &m->claims[at];
    if (c->mode != wanted->mode || c->together != 0) return model_refusal(WIRE_MISMATCH);
    if (c->token == 0 && wait_ms == 0) {
        struct model_answer answer = would_block(m, wanted->name);
        end_wait(m, at, WIRE_WAIT_TIMEOUT);
        return answer;
    }
    if ((c->keeps || wanted->keeps) && c->session != wanted->session)
        return (struct model_answer){.status = WIRE_MISMATCH, .token = c->token};
    c->keeps |= wanted->keeps;
    c->session = wanted->session;
    c->listens |= wanted->listens;
    recall_for_waiters(m, c->name);
    if (c->token != 0) return (struct model_answer){.token = c->token};
    c->until_ns = wanted->until_ns;
    return (struct model_answer){.status = WIRE_QUEUED, .queued_claim = c->claim};
}

static uint64_t wait_end(const struct model *m, uint64_t wait_ms) {
    return wait_ms == WIRE_WAIT_FOREVER ? UINT64_MAX : m->time_ns + wait_ms * MS;
}

struct model_answer model_acquire(struct model *m, const struct history_request *r) {
    uint16_t status = model_lease_status(m, r->lease);
    if (status != WIRE_OK) return model_refusal(status);
    const struct model_claim wanted = {
        .claim = m->index,
        .lease = r->lease,
        .session = r->session,
        .until_ns = wait_end(m, r->wait_ms),
        .value = model_text(m, r->value),
        .priority = r->op == WIRE_OP_CAMPAIGN ? (uint32_t)r->priority : 0,
        .limit = r->count,
        .name = r->name,
        .mode = r->mode,
        .listens = r->op == WIRE_OP_LOCK_ACQUIRE && r->acquire_flags != 0,
        .keeps = r->op == WIRE_OP_LOCK_ACQUIRE && r->acquire_flags & WIRE_ACQUIRE_KEEP,
    };
    if (is_mismatch(m, &wanted)) return model_refusal(WIRE_MISMATCH);
    for (uint32_t i = 0; i < m->claim_count; i++)
        if (m->claims[i].name == r->name && m->claims[i].lease == r->lease)
            return ask_again(m, i, &wanted, r->wait_ms);
    uint32_t before, full;
    bool preempts = find_victim(m, &wanted, &before);
    bool now = preempts || (fits(m, &wanted) && !find_next(m, r->name, &before));
    if (!now) recall(m, r->name, r->lease);
    if (!now && r->wait_ms == 0) return would_block(m, r->name);
    if ((full = full_tables(m, &wanted, 1)) != 0)
        return (struct model_answer){.status = WIRE_FULL, .full = full};
    (void)add_claim(m, &wanted); // last: the others keep their places
    if (!now) return (struct model_answer){.status = WIRE_QUEUED, .queued_claim = m->index};
    if (preempts) take_away(m, before, WIRE_WHAT_PREEMPTED, WIRE_PREEMPTED);
    grant(m, &m->claims[m->claim_count - 1]);
    return (struct model_answer){.token = m->index};
}

// ---------------------------------------------------------------- several at once

static const struct model_claim *own(const struct model *m, const struct model_claim *want) {
    for (uint32_t i = 0; i < m->claim_count; i++)
        if (m->claims[i].name == want->name && m->claims[i].lease == want->lease)
            return &m->claims[i];
    return NULL;
}

// Has the lease just these already, held with one token or waiting as one?
static bool has_all(const struct model *m, const struct model_claim *wants, uint32_t count,
                    bool holding) {
    const struct model_claim *first = own(m, &wants[0]);
    for (uint32_t i = 0; i < count; i++) {
        const struct model_claim *c = own(m, &wants[i]);
        if (c == NULL || c->mode != wants[i].mode || c->limit != wants[i].limit ||
            (c->token != 0) != holding || c->token != first->token)
            return false;
        if (!holding &&
            (c->claim != first->claim || c->place != i || c->together != (count > 1 ? count : 0)))
            return false;
    }
    return true;
}

static struct model_answer wait_again(struct model *m, const struct model_claim *wants,
                                      uint32_t count, uint64_t wait_ms) {
    uint32_t place = 0, next = 0;
    for (; place + 1 < count; place++)
        if (!find_next(m, wants[place].name, &next) ||
            m->claims[next].lease != wants[place].lease || !fits(m, &wants[place]))
            break;
    struct model_claim *first = first_of(m, own(m, &wants[0]));
    struct model_answer answer = would_block(m, wants[place].name);
    answer.blocking = place;
    if (wait_ms == 0) {
        end_wait(m, (uint32_t)(first - m->claims), WIRE_WAIT_TIMEOUT);
        return answer;
    }
    first->until_ns = wants[0].until_ns;
    for (uint32_t i = 0; i < m->claim_count; i++)
        if (m->claims[i].claim == first->claim) m->claims[i].session = wants[0].session;
    return (struct model_answer){
        .status = WIRE_QUEUED, .queued_claim = first->claim, .blocking = place};
}

// The first name that cannot be granted now; `count`: all can. To use a name in another way is a
// mistake, and so is to wait for a name that the lease itself has.
static uint32_t in_the_way(const struct model *m, const struct model_claim *wants, uint32_t count,
                           bool waits, bool *mistaken) {
    uint32_t first = count, next;
    *mistaken = false;
    for (uint32_t i = 0; i < count; i++) {
        bool mine = own(m, &wants[i]) != NULL;
        if (is_mismatch(m, &wants[i]) || (mine && waits)) {
            *mistaken = true;
            return i;
        }
        if (!mine && fits(m, &wants[i]) && !find_next(m, wants[i].name, &next)) continue;
        if (first == count) first = i;
        if (!waits) break;
    }
    return first;
}

// Grants all names or none. From level 1 on the request can wait in the queue of each name.
struct model_answer model_acquire_all(struct model *m, const struct history_request *r) {
    const struct history_part *parts = &m->history->parts[r->list.first];
    struct model_claim wants[WIRE_WANTED_MAX];
    uint32_t count = r->list.count, full;
    bool waits = r->wait_ms != 0, mistaken;
    uint16_t status = model_lease_status(m, r->lease);
    if (status != WIRE_OK) return model_refusal(status);
    for (uint32_t i = 0; i < count; i++)
        wants[i] = (struct model_claim){.claim = m->index,
                                        .lease = r->lease,
                                        .session = r->session,
                                        .until_ns = i > 0 ? UINT64_MAX : wait_end(m, r->wait_ms),
                                        .name = parts[i].name,
                                        .mode = parts[i].what,
                                        .limit = (uint16_t)parts[i].count,
                                        .place = (uint8_t)i};
    if (has_all(m, wants, count, true))
        return (struct model_answer){.token = own(m, &wants[0])->token};
    if (m->level > 0 && has_all(m, wants, count, false))
        return wait_again(m, wants, count, r->wait_ms);
    uint32_t place = in_the_way(m, wants, count, waits, &mistaken);
    if (mistaken) return (struct model_answer){.status = WIRE_MISMATCH, .blocking = place};
    if (place < count && !waits) {
        struct model_answer answer = try_in_vain(m, &wants[place]);
        answer.blocking = place;
        return answer;
    }
    if ((full = full_tables(m, wants, count)) != 0)
        return (struct model_answer){.status = WIRE_FULL, .full = full};
    for (uint32_t i = 0; i < count; i++) {
        struct model_claim *c = add_claim(m, &wants[i]);
        if (place == count) grant(m, c);
        if (place < count && count > 1) c->together = (uint8_t)count;
        recall_for_waiters(m, c->name);
    }
    if (place == count) return (struct model_answer){.token = m->index};
    return (struct model_answer){
        .status = WIRE_QUEUED, .queued_claim = m->index, .blocking = place};
}

// ---------------------------------------------------------------- conversions

static struct model_answer convert_up(struct model *m, const struct history_request *r,
                                      uint32_t old, bool alone) {
    const struct model_claim wanted = {.claim = m->index,
                                       .lease = r->lease,
                                       .session = r->session,
                                       .until_ns = wait_end(m, r->wait_ms),
                                       .name = r->name,
                                       .listens = m->claims[old].listens,
                                       .keeps = m->claims[old].keeps,
                                       .converts = true};
    uint32_t next, full;
    if (find_next(m, r->name, &next) && m->claims[next].converts)
        return model_refusal(WIRE_CONFLICT);
    if (!alone && r->wait_ms == 0) return try_in_vain(m, &wanted);
    if (!alone && (full = full_tables(m, &wanted, 1)) != 0)
        return (struct model_answer){.status = WIRE_FULL, .full = full};
    struct model_claim *added = add_claim(m, &wanted);
    if (alone) {
        report_converted(m, &m->claims[old], r->session);
        grant(m, added);
        end_claim(m, old);
    }
    recall_for_waiters(m, r->name);
    return (struct model_answer){.status = alone ? WIRE_OK : WIRE_QUEUED, .token = m->index};
}

struct model_answer model_convert(struct model *m, const struct history_request *r) {
    uint16_t status = model_lease_status(m, r->lease);
    if (status != WIRE_OK) return model_refusal(status);
    uint32_t at, holders = find_holder(m, r->name, r->lease, &at);
    if (at == m->claim_count || m->claims[at].token != r->token)
        return model_refusal(WIRE_NOT_HOLDER);
    if (m->claims[at].mode == WIRE_MODE_PERMIT) return model_refusal(WIRE_MISMATCH);
    if (r->op == WIRE_OP_CONVERT_UP) return convert_up(m, r, at, holders == 1);
    if (m->claims[at].mode == WIRE_MODE_EXCLUSIVE) m->claims[at].recalled = false;
    m->claims[at].mode = WIRE_MODE_SHARED;
    grant_next(m, r->name);
    return (struct model_answer){.token = r->token};
}

// ---------------------------------------------------------------- caches

// The service may also refuse a mark for a waiting writer. The model is told of that.
struct model_answer model_cache(struct model *m, const struct history_request *r) {
    uint16_t status = model_lease_status(m, r->lease);
    if (status != WIRE_OK) return model_refusal(status);
    for (struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++) {
        if (c->token != r->token || c->lease != r->lease || is_election(m, c->name) ||
            model_compare(model_name(m, c->name), model_name(m, r->name)) != 0)
            continue;
        if (!c->listens || c->recalled)
            return model_refusal(c->listens ? WIRE_WOULD_BLOCK : WIRE_MISMATCH);
        c->caches = true;
        return model_refusal(WIRE_OK);
    }
    return model_refusal(WIRE_NOT_HOLDER);
}

bool model_is_cached(struct model *m, struct model_text key, uint64_t spared_lease) {
    bool found = false;
    for (struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++) {
        if (!c->caches || c->lease == spared_lease ||
            !model_is_alive(m, model_lease(m, c->lease)) ||
            model_compare(model_name(m, c->name), key) != 0)
            continue;
        found = c->recalled = true;
    }
    return found;
}

// ---------------------------------------------------------------- letting it go

struct model_answer model_release(struct model *m, const struct history_request *r) {
    uint32_t found = 0, at = 0;
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *c = &m->claims[i];
        if (!holds(c, r->name) || c->token != r->token || c->lease == 0) continue;
        if (r->lease != 0 && c->lease != r->lease) continue;
        found++;
        at = i;
    }
    if (found != 1) return model_refusal(found == 0 ? WIRE_NOT_HOLDER : WIRE_MISMATCH);
    if (m->level >= 7 && r->session != m->claims[at].session) { // perhaps not the holder
        model_lease(m, m->claims[at].lease)->released++;
        if (r->lease == 0) notify(m, &m->claims[at], WIRE_NOT_HOLDER);
        if (r->lease != 0 && m->level >= 13 && m->claims[at].listens)
            notify(m, &m->claims[at], WIRE_STALE_TOKEN);
    }
    report_claim(m, &m->claims[at], WIRE_WHAT_RELEASED);
    end_claim(m, at);
    grant_next(m, r->name);
    return (struct model_answer){0};
}

struct model_answer model_cancel(struct model *m, const struct history_request *r) {
    for (uint32_t i = 0; i < m->claim_count; i++) {
        const struct model_claim *c = &m->claims[i];
        if (c->name != r->name || c->lease != r->lease || c->claim != r->claim) continue;
        if (c->token != 0) return (struct model_answer){.token = c->token};
        end_wait(m, i, WIRE_CANCELLED);
        break;
    }
    return (struct model_answer){0};
}

struct model_answer model_force(struct model *m, const struct history_request *r) {
    struct model_answer answer = {0};
    for (uint32_t i = 0; i < m->claim_count;) {
        const struct model_claim *c = &m->claims[i];
        if (holds(c, r->name) && (r->token == 0 || c->token == r->token)) {
            take_away(m, i, WIRE_WHAT_FORCED, WIRE_FORCED);
            answer.total++;
        } else {
            i++;
        }
    }
    grant_next(m, r->name);
    return answer;
}

struct model_answer model_proclaim(struct model *m, const struct history_request *r) {
    for (uint32_t i = 0; i < m->claim_count; i++) {
        struct model_claim *c = &m->claims[i];
        if (!holds(c, r->name) || c->token != r->token || c->lease == 0) continue;
        if (!model_is_alive(m, model_lease(m, c->lease))) return model_refusal(WIRE_LEASE_EXPIRED);
        if (model_cannot_grow(m) && model_pieces(r->value.length) > model_pieces(c->value.length))
            return (struct model_answer){.status = WIRE_FULL, .full = MODEL_DISK_FULL};
        if (model_lacks_room(m))
            return (struct model_answer){.status = WIRE_FULL, .full = 1u << WIRE_TABLE_PIECE};
        c->value = model_text(m, r->value);
        report_claim(m, c, WIRE_WHAT_PROCLAIMED);
        return (struct model_answer){0};
    }
    return model_refusal(WIRE_NOT_HOLDER);
}

// ---------------------------------------------------------------- what ends by itself

// Ends the newest claim first. An older claim of the lease then never becomes the next one for its
// name, so nothing is granted to a lease that ends.
void model_end_claims(struct model *m, const struct model_lease *lease, uint16_t status,
                      uint64_t session) {
    for (uint32_t i = m->claim_count; i-- > 0;) {
        struct model_claim *c = &m->claims[i];
        uint16_t name = c->name;
        if (c->lease != lease->id) continue;
        if (c->token == 0) {
            settle_wait(m, i, status);
        } else {
            bool told = status == WIRE_NO_LEASE ? c->session != session : c->listens;
            if (told && m->level >= 13) notify(m, c, status);
            report_claim(m, c, WIRE_WHAT_ENDED);
            c->lease = 0;
            c->until_ns = m->time_ns + lease->delay_ms * MS;
            if (lease->delay_ms == 0) end_claim(m, i);
        }
        grant_next(m, name);
        i = m->claim_count; // other claims may have ended too: start again
    }
}

// Ends waits and lock-delays. Claims that were acquired together have one number, and their
// lock-delays end together.
struct model_answer model_expire_waits(struct model *m, const struct history_request *r) {
    for (uint32_t p = 0; p < r->list.count; p++) {
        const struct history_part *part = &m->history->parts[r->list.first + p];
        for (uint32_t i = 0; i < m->claim_count;) {
            const struct model_claim *c = &m->claims[i];
            uint16_t name = c->name;
            if (c->claim != part->a || m->locks[name].created != part->b || c->lease != part->c ||
                c->until_ns > m->time_ns) {
                i++;
                continue;
            }
            if (c->token == 0)
                settle_wait(m, i, WIRE_WAIT_TIMEOUT);
            else
                end_claim(m, i);
            grant_next(m, name);
            i = 0;
        }
    }
    return (struct model_answer){0};
}
