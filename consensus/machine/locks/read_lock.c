// Reads of locks and elections. They don't change the state, and are not in the log.
#include "byzantine.h"
#include "machine/locks/locks.h"

// One PLACES looks at no more than this many slots. Each slot that is in use can cost two cache misses.
#define CLAIMS_LOOKED_AT 1024u

static uint64_t ms_since(uint64_t time_ns, uint64_t since_ns) {
    return time_ns > since_ns ? (time_ns - since_ns) / MS_NS : 0;
}

static struct wire_claim describe_claim(const struct machine *m, uint64_t time_ns, uint32_t slot) {
    const struct claim *claim = claim_at(m, slot);
    const struct lock *lock = lock_at(m, claim->lock);
    bool candidate = lock->label.space == WIRE_SPACE_ELECTION;
    return (struct wire_claim){.claim = claim->id,
                               .lease = claim_lease_id(m, slot),
                               .token = claim->token,
                               .session = claim->session,
                               .since_ms = ms_since(time_ns, claim->since_ns),
                               .priority = claim->priority,
                               .limit = lock->limit,
                               .mode = candidate ? lock->policy : claim->mode};
}

bool claim_is_listed(const struct machine *m, uint32_t slot, uint32_t stamp, uint8_t space,
                     struct prefix prefix) {
    const struct label *label = &lock_at(m, claim_at(m, slot)->lock)->label;
    uint8_t name[WIRE_NAME_MAX];
    if (label->space != space || label->length < prefix.length) return false;
    label_copy(m, label, name);
    return memcmp(name, prefix.bytes, prefix.length) == 0 &&
           machine_may_read(m, stamp, space, name, label->length);
}

uint32_t claim_write_place(const struct machine *m, uint64_t time_ns, uint32_t slot, uint8_t *out,
                           uint32_t room) {
    const struct claim *claim = claim_at(m, slot);
    const struct label *label = &lock_at(m, claim->lock)->label;
    const struct lease *lease = claim->lease != 0 ? lease_at(m, claim->lease) : NULL;
    struct wire_place place = {.claim = describe_claim(m, time_ns, slot),
                               .name_length = label->length,
                               .note_length = lease != NULL ? lease->note_length : 0};
    uint32_t bytes = PADDED((uint32_t)sizeof place + place.name_length + place.note_length);
    if (bytes > room) return 0;
    memset(out, 0, bytes);
    memcpy(out, &place, sizeof place);
    label_copy(m, label, out + sizeof place);
    if (lease != NULL)
        text_copy(m, lease->note, out + sizeof place + place.name_length, place.note_length);
    return bytes;
}

uint32_t lock_list_places(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *value) {
    uint8_t *out = value;
    const struct pool *pool = &m->pools[TABLE_CLAIM];
    uint32_t slot = first_slot_of_page(m, request, reply), end = slot + CLAIMS_LOOKED_AT, bytes = 0;
    const struct prefix prefix = {wire_request_name(request), request->name_length};
    if (slot == 0) return 0;
    for (; slot <= pool->high && slot < end; slot++) {
        if (!pool_is_live(pool, slot) ||
            !claim_is_listed(m, slot, request->head.flags, request->mode, prefix))
            continue;
        uint32_t more = claim_write_place(m, time_ns, slot, out + bytes, WIRE_ANSWER_MAX - bytes);
        if (more == 0) break;
        bytes += more;
    }
    if (slot <= pool->high) reply->next_page = m->term << 32 | slot;
    return bytes;
}

// Lists holders or waiters. Leaves out the first `skip`, and lists as many as fit into the answer.
uint32_t lock_list_claims(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *value) {
    struct wire_claim *out = value;
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length), listed = 0;
    if (slot == 0) return 0;
    const struct lock *lock = lock_at(m, slot);
    bool holders = request->op == WIRE_OP_HOLDERS;
    reply->total = holders ? lock->holders : lock->waiters;
    if (request->skip >= reply->total) return 0;
    uint32_t skip = (uint32_t)request->skip, at = listing_seek(m, slot, holders, skip);
    for (; at != 0 && listed < WIRE_ANSWER_MAX / sizeof *out; at = claim_at(m, at)->next)
        out[listed++] = describe_claim(m, time_ns, at);
    listing_end_page(m, slot, holders, at, skip + listed);
    return listed * (uint32_t)sizeof *out;
}

// Answers like a repeated LOCK_ACQUIRE: the token of a holder, QUEUED for a waiter, or WAIT_TIMEOUT
// if the claim has ended. A holder may send its token instead of the claim's id: if it missed the
// reply with the id, and then acquired the lock again, it knows only the token.
uint32_t lock_read_claim(const struct machine *m, uint64_t time_ns,
                         const struct wire_request *request, struct machine_reply *reply,
                         void *out) {
    uint32_t lease;
    reply->status = lease_check(m, request->lease, time_ns, &lease);
    if (reply->status != WIRE_OK) return 0;
    uint32_t lock = lock_find(m, request->mode, request + 1, request->name_length);
    uint32_t slot = lock != 0 ? claim_find_on_lock(m, request->claim, lock) : 0;
    if (lock != 0 && slot == 0) slot = lock_find_by_lease(m, lock, lease);
    const struct claim *claim = slot != 0 ? claim_at(m, slot) : NULL;
    if (claim != NULL && claim->lease == lease &&
        (claim->id == request->claim || claim->token == request->claim))
        claim_reply(m, slot, reply);
    else
        reply->status = WIRE_WAIT_TIMEOUT;
    if (claim != NULL && reply->status == WIRE_OK)
        reply->detail = (claim->flags & CLAIM_RECALLED) != 0;
    return 0;
}

uint32_t lock_check_token(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out) {
    uint32_t slot = lock_find(m, request->mode, request + 1, request->name_length);
    if (slot != 0 && lock_holds(m, slot, request->token, time_ns)) return 0;
    reply->status = WIRE_STALE_TOKEN;
    uint32_t newest = slot != 0 ? lock_at(m, slot)->first_holder : 0;
    while (newest != 0 && !claim_alive(m, newest, time_ns)) newest = claim_at(m, newest)->next;
    if (newest != 0) reply->token = claim_at(m, newest)->token;
    return 0;
}

// There is no leader if its lease is past its deadline, or has ended and the lock-delay still runs.
uint32_t lock_read_leader(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out) {
    uint32_t slot = lock_find(m, WIRE_SPACE_ELECTION, request + 1, request->name_length);
    uint32_t leader = slot != 0 ? lock_at(m, slot)->first_holder : 0;
    if (leader == 0 || !claim_alive(m, leader, time_ns)) {
        reply->status = WIRE_NOT_FOUND;
        return 0;
    }
    const struct claim *claim = claim_at(m, leader);
    reply->token = claim->token;
    reply->leader_lease = lease_at(m, claim->lease)->id;
    text_copy(m, claim->value, out, claim->value_length);
    return claim->value_length;
}

uint32_t lock_state_holder(const struct machine *m, uint64_t time_ns,
                           const struct wire_request *request, struct machine_reply *reply,
                           void *out) {
    (void)lock_check_token(m, time_ns, request, reply, out);
    if (reply->status != WIRE_OK) return 0;
    uint32_t lock = lock_find(m, request->mode, request + 1, request->name_length);
    const struct claim *claim = claim_at(m, lock_find_by_token(m, lock, request->token));
    struct wire_statement *statement = out;
    *statement =
        (struct wire_statement){WIRE_STATEMENT_MAGIC,    .cluster_uid = m->cluster.cluster_uid,
                                .token = request->token, .space = request->mode,
                                .mode = claim->mode,     .name_length = request->name_length};
    memcpy(statement->name, request + 1, request->name_length);
    if (claim->next != 0 && claim_at(m, claim->next)->token == request->token)
        return sizeof *statement;
    statement->lease = lease_at(m, claim->lease)->id;
    (void)access_name_owner(m, request->head.flags, statement->lease, statement->holder);
    return sizeof *statement;
}
