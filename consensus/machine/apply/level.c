// Feature levels, and what a cluster stores about itself from level 1 on (struct machine_cluster).
//
// During an upgrade, nodes of two releases work in one cluster, and their states must be equal. So
// the additions of a release take effect with a log entry, RAISE_LEVEL. The leader proposes it when
// all nodes support the new level.
#include "machine/access/access.h"
#include "machine/apply/apply.h"
#include "machine/locks/locks.h"
#include "members.h"
#include "raft/raft.h"

// Of a COMMIT or an UPLOAD.
static uint32_t level_of_commit(const struct wire_request *request) {
    bool commits = request->op == WIRE_OP_COMMIT;
    if (request->mode == (commits ? WIRE_COMMIT_PINNED : WIRE_UPLOAD_UNPIN))
        return FEATURE_PINNED_VALUES; // no step needs more
    if (!commits && request->mode != WIRE_UPLOAD_STEPS)
        return request->mode == WIRE_UPLOAD_OPERAND ? FEATURE_COMMIT_RESULTS : FEATURE_COMMITS;
    uint32_t level = wire_steps_level(wire_request_value(request), request->value_length);
    if (commits && request->mode == WIRE_COMMIT_RESULTS)
        level = max_u32(level, FEATURE_COMMIT_RESULTS);
    return commits && request->count != 0 ? max_u32(level, FEATURE_LONG_COMMITS) : level;
}

uint32_t machine_level_of(const struct wire_request *request) {
    if (request->op == WIRE_OP_COMMIT || request->op == WIRE_OP_UPLOAD)
        return level_of_commit(request);
    uint32_t of_txn = request->op == WIRE_OP_TXN ? wire_txn_level(wire_request_value(request)) : 0;
    if (of_txn != FEATURE_ORIGINAL) return of_txn;
    if (request->op == WIRE_OP_TICK && request->count != 0) return FEATURE_LOG_SIZES;
    if (request->op == WIRE_OP_MEMBER_CHANGE && request->mode == WIRE_CHANGE_RANK)
        return FEATURE_RANKS;
    if (request->op == WIRE_OP_ACCESS_CHANGE && request->mode == WIRE_ACCESS_ROLE)
        return principal_role_level(wire_request_value(request), request->value_length);
    if ((request->op == WIRE_OP_LEASE_GRANT || request->op == WIRE_OP_LEASE_KEEPALIVE) &&
        request->mode != 0)
        return FEATURE_PAUSABLE_LEASES;
    if (request->op == WIRE_OP_LEASE_GRANT && request->ttl_ms > WIRE_TTL_MS_MAX)
        return FEATURE_COMMITS;
    if (request->op == WIRE_OP_LEASE_KEEPALIVE && request->acquire_flags != 0)
        return FEATURE_KEPT_LOCKS;
    if (request->head.flags != 0) return max_u32(FEATURE_ACCESS, wire_request_level(request));
    return wire_request_level(request);
}

enum machine_fault level_check(const struct wire_request *request) {
    return request->level <= FEATURE_LEVEL_NEWEST ? MACHINE_FAULT_NONE : MACHINE_FAULT_LEVEL;
}

enum machine_fault level_check_members(const struct machine *m, uint8_t type, const void *data,
                                       uint32_t length) {
    bool valid = type == RAFT_ENTRY_MEMBERS && machine_has(m, FEATURE_MEMBERS) &&
                 members_are_sound(data, length);
    return valid ? MACHINE_FAULT_NONE : MACHINE_FAULT_ENTRY;
}

// Numbers may jump only before the cluster has given any to a client. A client opens a session
// before it asks for anything else, and at level 0 the last session is never removed. So without a
// session no client has a number.
static bool no_numbers_given(const struct machine *m) {
    return !machine_has(m, FEATURE_CLUSTER_UID) && m->pools[TABLE_SESSION].used == 0;
}

static void count_everything_as_changed(struct machine *m) {
    m->newest = (struct machine_newest){m->number, m->number, m->number};
}

void level_skip_numbers(struct machine *m, uint64_t skip, uint64_t complete_from) {
    m->cluster.first_number += skip;
    m->number += skip;
    count_everything_as_changed(m);
    if (m->journal != NULL)
        journal_clear(m->journal, (struct journal_place){.revision = complete_from});
}

// Notes and values of candidates count from FEATURE_WHOLE_QUOTAS on, also those that exist already.
static void charge_texts(struct machine *m) {
    const struct pool *leases = &m->pools[TABLE_LEASE], *claims = &m->pools[TABLE_CLAIM];
    for (uint32_t slot = 1; slot <= leases->high; slot++)
        if (pool_is_live(leases, slot))
            owner_charge_text(m, lease_at(m, slot)->owner, lease_at(m, slot)->note_length);
    for (uint32_t slot = 1; slot <= claims->high; slot++)
        if (pool_is_live(claims, slot) && claim_at(m, slot)->value_length != 0)
            owner_charge_text(m, claim_owner(m, claim_at(m, slot)),
                              claim_at(m, slot)->value_length);
}

void level_reach(struct machine *m, uint32_t level) {
    bool had_revocations = machine_has(m, FEATURE_FINAL_REVOCATION),
         had_whole_quotas = machine_has(m, FEATURE_WHOLE_QUOTAS);
    if (!machine_has(m, FEATURE_COMMITS)) count_everything_as_changed(m);
    m->cluster.level = max_u32(m->cluster.level, level);
    limits_update_shared(m);
    if (!had_revocations && machine_has(m, FEATURE_FINAL_REVOCATION)) revocation_adopt_limits(m);
    if (!had_whole_quotas && machine_has(m, FEATURE_WHOLE_QUOTAS)) charge_texts(m);
}

void level_raise(struct machine *m, const struct wire_request *request,
                 struct machine_reply *reply) {
    struct machine_cluster *cluster = &m->cluster;
    struct wire_level given;
    memcpy(&given, request + 1, sizeof given);
    if (request->level <= cluster->level) return;
    if (no_numbers_given(m) && given.first_number != 0)
        level_skip_numbers(m, given.first_number, given.first_number + 1);
    if (cluster->cluster_uid == 0) cluster->cluster_uid = given.cluster_uid;
    level_reach(m, (uint32_t)request->level);
}

uint64_t machine_entry_cluster_uid(uint8_t type, const void *data, uint32_t length) {
    const struct wire_request *request = data;
    struct wire_level given;
    if (type != RAFT_ENTRY_COMMAND || length != sizeof *request + sizeof given ||
        request->op != WIRE_OP_RAISE_LEVEL)
        return 0;
    memcpy(&given, request + 1, sizeof given);
    return given.cluster_uid;
}

// ---------------------------------------------------------------- newest acknowledged entries

static bool is_newer(const struct wire_seen *a, const struct wire_seen *b) {
    return a->term > b->term || (a->term == b->term && a->index > b->index);
}

// The node's place in the table. A new node gets the place with the oldest entry: a free one, or
// that of a voter that was replaced long ago.
static struct wire_seen *acknowledged_place(struct machine_cluster *cluster, uint16_t node) {
    struct wire_seen *least = &cluster->seen[0];
    for (uint32_t i = 0; i < WIRE_SEEN_MAX; i++) {
        struct wire_seen *seen = &cluster->seen[i];
        if (seen->node == node) return seen;
        if (is_newer(least, seen)) least = seen;
    }
    return least;
}

void level_store_acknowledged(struct machine *m, const struct wire_request *request,
                              struct machine_reply *reply) {
    for (uint32_t i = 0; i < request->value_length / sizeof(struct wire_seen); i++) {
        struct wire_seen told;
        memcpy(&told, (const uint8_t *)(request + 1) + i * sizeof told, sizeof told);
        struct wire_seen *seen = acknowledged_place(&m->cluster, told.node);
        if (seen->node != told.node || is_newer(&told, seen)) *seen = told;
    }
}

bool machine_acknowledged(const struct machine *m, uint16_t node, uint64_t *term, uint64_t *index) {
    for (uint32_t i = 0; i < WIRE_SEEN_MAX; i++) {
        const struct wire_seen *seen = &m->cluster.seen[i];
        if (node == 0 || seen->node != node) continue;
        *term = seen->term;
        *index = seen->index;
        return true;
    }
    return false;
}
