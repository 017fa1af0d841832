// What a request may do. An identity may do only what a rule of one of its roles allows. Administrators and
// unsealed requests may do everything.
//
// operations.def says what an operation refers to, and what it needs. The names in its value are checked here:
// in a transaction those of both branches, so that the answer does not depend on the state.
#include "machine/access/access.h"

static bool is_limited(uint32_t stamp) { // by roles: neither unsealed nor an administrator
    return stamp != 0 && wire_stamp_owner(stamp) != WIRE_OWNER_ADMINISTRATOR;
}

static bool has_prefix(struct prefix text, struct prefix prefix) {
    return prefix.length == 0 ||
           (text.length >= prefix.length && memcmp(text.bytes, prefix.bytes, prefix.length) == 0);
}

static struct prefix prefix_of(const struct wire_rule *rule) {
    return (struct prefix){(const uint8_t *)(rule + 1), rule->length};
}

static uint32_t permissions_of(const struct wire_rule *rule, uint8_t space) {
    bool reads_claims = rule->permissions & WIRE_MAY_LOCK && space <= WIRE_SPACE_ELECTION;
    return rule->permissions | (reads_claims ? WIRE_MAY_READ : 0);
}

// Visits the rules of a valid stamp.
#define EACH_RULE(m, stamp, rule)                                                                  \
    for (const uint16_t *role_ = (m)->owners[wire_stamp_owner(stamp)].roles,                       \
                        *last_ = role_ + (m)->owners[wire_stamp_owner(stamp)].role_count;          \
         role_ < last_; role_++)                                                                   \
        for (const struct wire_rule *rule = (const void *)principal_at(m, *role_)->value,          \
                                    *end_ = (const void *)((const uint8_t *)rule +                 \
                                                           principal_at(m, *role_)->value_length); \
             rule < end_; rule = wire_next_rule(rule))

static const struct prefix shared = {(const uint8_t[]){WIRE_INTERNAL_SHARED}, 1};

static bool is_shared(uint8_t space, struct prefix name) {
    return space == WIRE_SPACE_INTERNAL && has_prefix(name, shared);
}

// The first of the needed permissions that is missing, or 0.
static uint16_t missing(const struct machine *m, uint32_t stamp, uint32_t needed, uint8_t space,
                        struct prefix name) {
    EACH_RULE(m, stamp, rule) {
        if (has_prefix(name, prefix_of(rule)) && (needed &= ~permissions_of(rule, space)) == 0)
            return 0;
    }
    return (uint16_t)(needed & -needed);
}

static uint16_t missing_for_cluster(const struct machine *m, uint32_t stamp, uint32_t needed) {
    if (needed == WIRE_MAY_MONITOR && access_has_any(m, stamp, WIRE_MAY_ADMIN)) return 0;
    if (needed == WIRE_MAY_BACKUP)
        return access_has_any(m, stamp, WIRE_MAY_BACKUP | WIRE_MAY_ADMIN) ? 0 : WIRE_MAY_ADMIN;
    return missing(m, stamp, needed, WIRE_SPACES, (struct prefix){0});
}

bool access_has_any(const struct machine *m, uint32_t stamp, uint32_t permissions) {
    EACH_RULE(m, stamp, rule) {
        if (rule->permissions & permissions) return true;
    }
    return false;
}

bool machine_may_read(const struct machine *m, uint32_t stamp, uint8_t space, const void *name,
                      uint32_t length) {
    return !is_limited(stamp) ||
           (access_check_stamp(m, stamp) == 0 &&
            (is_shared(space, (struct prefix){name, length}) ||
             missing(m, stamp, WIRE_MAY_READ, space, (struct prefix){name, length}) == 0));
}

struct rule_page {
    uint8_t *out;
    uint64_t skip, total;
    uint32_t bytes;
    bool is_full;
};

static void add_rule(struct rule_page *page, struct wire_rule rule, const void *prefix) {
    if (page->total++ < page->skip) return;
    page->is_full |= page->bytes + sizeof rule + rule.length > WIRE_VALUE_MAX;
    if (page->is_full) return;
    memcpy(page->out + page->bytes, &rule, sizeof rule);
    memcpy(page->out + page->bytes + sizeof rule, prefix, rule.length);
    page->bytes += (uint32_t)sizeof rule + rule.length;
}

uint32_t access_read_rights(const struct machine *m, uint64_t time_ns,
                            const struct wire_request *request, struct machine_reply *reply,
                            void *out) {
    const struct wire_rule everything = {.permissions = WIRE_MAY_ALL};
    uint32_t stamp = request->head.flags;
    reply->revision = m->newest.access;
    if (!is_limited(stamp)) {
        reply->total = 1;
        memcpy(out, &everything, sizeof everything);
        return request->skip == 0 ? sizeof everything : 0;
    }
    struct rule_page page = {out, request->skip};
    EACH_RULE(m, stamp, rule) {
        add_rule(&page, *rule, rule + 1);
    }
    // Gateways apply these two quotas. The answer has no field for them, so a last pseudo-rule
    // without permissions carries the array of all quotas where its prefix would be. That needs a
    // feature level, because replicas of different releases must give the same answer.
    const uint64_t *quotas = m->owners[wire_stamp_owner(stamp)].quotas;
    if ((quotas[WIRE_QUOTA_WATCHES] != 0 || quotas[WIRE_QUOTA_REQUESTS] != 0) &&
        machine_has(m, FEATURE_TOLD_QUOTAS))
        add_rule(&page, (struct wire_rule){.length = WIRE_QUOTA_BYTES_ALL}, quotas);
    reply->total = page.total;
    return page.bytes;
}

// ---------------------------------------------------------------- prefixes

// Keeps the list sorted, and without a part that lies within another one.
static uint32_t add_part(struct prefix *parts, uint32_t count, struct prefix part) {
    uint32_t at = 0, kept = 0;
    for (uint32_t i = 0; i < count; i++)
        if (has_prefix(part, parts[i])) return count;
    for (uint32_t i = 0; i < count; i++) {
        if (has_prefix(parts[i], part)) continue;
        at += memcmp(parts[i].bytes, part.bytes,
                     part.length < parts[i].length ? part.length : parts[i].length) < 0;
        parts[kept++] = parts[i];
    }
    memmove(parts + at + 1, parts + at, (kept - at) * sizeof *parts);
    parts[at] = part;
    return kept + 1;
}

uint32_t access_readable(const struct machine *m, uint32_t stamp, uint8_t space,
                         struct prefix prefix, struct prefix parts[ACCESS_PREFIXES_MAX]) {
    uint32_t count = 0;
    parts[0] = prefix;
    if (machine_may_read(m, stamp, space, prefix.bytes, prefix.length)) return 1;
    if (space == WIRE_SPACE_INTERNAL && prefix.length == 0) parts[count++] = shared;
    EACH_RULE(m, stamp, rule) {
        if (permissions_of(rule, space) & WIRE_MAY_READ && has_prefix(prefix_of(rule), prefix))
            count = add_part(parts, count, prefix_of(rule));
    }
    return count;
}

// A list or a watch is allowed if any name with the prefix is. It then leaves out the others.
static uint16_t missing_for_prefix(const struct machine *m, uint32_t stamp, uint8_t space,
                                   struct prefix prefix) {
    EACH_RULE(m, stamp, rule) {
        if (permissions_of(rule, space) & WIRE_MAY_READ &&
            (has_prefix(prefix, prefix_of(rule)) || has_prefix(prefix_of(rule), prefix)))
            return 0;
    }
    return WIRE_MAY_READ;
}

// As for SCAN, LEASE_LIST, RANGE and PLACES.
static uint16_t missing_for_list(const struct machine *m, uint32_t stamp, enum wire_listing listing,
                                 struct prefix prefix) {
    if (wire_listing_is_range(listing)) return 0;
    if (listing == WIRE_LISTING_LEASES) return missing_for_cluster(m, stamp, WIRE_MAY_MONITOR);
    return missing_for_prefix(m, stamp, listing, prefix);
}

static uint16_t missing_for_watch(const struct machine *m, uint32_t stamp, uint8_t mode,
                                  struct prefix name) {
    uint8_t space = mode & (uint8_t)~WIRE_WATCH_PREFIX;
    return mode & WIRE_WATCH_PREFIX ? missing_for_prefix(m, stamp, space, name)
                                    : missing(m, stamp, WIRE_MAY_READ, space, name);
}

bool machine_may_watch(const struct machine *m, uint32_t stamp, uint8_t mode, const void *name,
                       uint32_t length) {
    return !is_limited(stamp) ||
           (access_check_stamp(m, stamp) == 0 &&
            missing_for_watch(m, stamp, mode, (struct prefix){name, length}) == 0);
}

// ---------------------------------------------------------------- leases

bool access_may_use(const struct machine *m, uint32_t stamp, uint32_t owner) {
    return !is_limited(stamp) || !access_is_foreign(wire_stamp_owner(stamp), owner) ||
           missing_for_cluster(m, stamp, WIRE_MAY_ADMIN) == 0;
}

bool access_may_name(const struct machine *m, uint32_t stamp, uint32_t owner) {
    return !is_limited(stamp) || wire_stamp_owner(stamp) == owner ||
           missing_for_cluster(m, stamp, WIRE_MAY_MONITOR) == 0;
}

// Only claims and keys can be bound to a lease.
static uint16_t check_grant(const struct machine *m, uint32_t stamp, uint8_t flags) {
    uint32_t enough =
        WIRE_MAY_LOCK | WIRE_MAY_WRITE | (flags & WIRE_LEASE_FOR_SHARED ? WIRE_MAY_READ : 0);
    bool allowed = !machine_has(m, FEATURE_LEASE_RIGHTS) || access_has_any(m, stamp, enough);
    return allowed ? 0 : WIRE_MAY_LOCK;
}

static uint16_t check_lease(const struct machine *m, uint32_t stamp, uint64_t id) {
    uint32_t slot = id != 0 ? lease_find(m, id) : 0;
    return slot == 0 || access_may_use(m, stamp, lease_at(m, slot)->owner) ? 0 : WIRE_DENIED_OWNER;
}

static uint16_t check_leases(const struct machine *m, uint32_t stamp,
                             const struct wire_request *request) {
    uint16_t denial = 0;
    for (uint32_t at = 0; at < request->value_length && denial == 0; at += sizeof(uint64_t)) {
        uint64_t id;
        memcpy(&id, (const uint8_t *)wire_request_value(request) + at, sizeof id);
        denial = check_lease(m, stamp, id);
    }
    return denial;
}

// ---------------------------------------------------------------- names in values

static uint16_t check_lock_names(const struct machine *m, uint32_t stamp,
                                 const struct wire_request *request) {
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    uint16_t denial = 0;
    for (struct wire_wanted one; at < end && denial == 0; at += sizeof one + one.name_length) {
        memcpy(&one, at, sizeof one);
        denial = missing(m, stamp, WIRE_MAY_LOCK, WIRE_SPACE_LOCK,
                         (struct prefix){at + sizeof one, one.name_length});
    }
    return denial;
}

static uint16_t check_txn(const struct machine *m, uint32_t stamp, const struct wire_txn *txn) {
    const uint8_t *at = (const uint8_t *)(txn + 1);
    uint16_t denial = 0;
    for (uint32_t i = 0; i < txn->compares && denial == 0; i++) {
        const struct wire_compare *compare = (const void *)at;
        uint8_t space = compare->what >= WIRE_COMPARE_LOCK ? WIRE_SPACE_LOCK : WIRE_SPACE_KEY;
        denial = missing(m, stamp, WIRE_MAY_READ, space,
                         (struct prefix){at + sizeof *compare, compare->name_length});
        at += wire_part_bytes(at, sizeof *compare);
    }
    for (uint32_t i = 0; i < (uint32_t)txn->thens + txn->elses && denial == 0; i++) {
        const struct wire_action *action = (const void *)at;
        denial = missing(m, stamp, wire_operation(action->op)->needs, WIRE_SPACE_KEY,
                         (struct prefix){at + sizeof *action, action->name_length});
        if (denial == 0) denial = check_lease(m, stamp, action->lease);
        at += wire_part_bytes(at, sizeof *action);
    }
    return denial;
}

// ---------------------------------------------------------------- commits

static bool is_before(struct prefix a, struct prefix b) {
    int order = memcmp(a.bytes, b.bytes, min_u32(a.length, b.length));
    return order != 0 ? order < 0 : a.length < b.length;
}

// The length of the shortest prefix of the name for which a rule gives the permission. UINT32_MAX: none does.
static uint32_t shortest_prefix(const struct machine *m, uint32_t stamp, uint32_t permission,
                                struct prefix name) {
    uint32_t shortest = UINT32_MAX;
    EACH_RULE(m, stamp, rule) {
        if (rule->permissions & permission && has_prefix(name, prefix_of(rule)))
            shortest = min_u32(shortest, rule->length);
    }
    return shortest;
}

// Several rules may cover a range together. So this goes from the end of one rule's names to the next rule.
static uint16_t missing_for_range(struct machine *m, uint32_t stamp, uint16_t needed,
                                  struct prefix from, struct prefix to) {
    uint8_t bytes[WIRE_NAME_MAX] = {0};
    struct prefix next = {memcpy(bytes, from.bytes, from.length), max_u32(from.length, 1)};
    for (; to.length == 0 || is_before(next, to); m->work++) {
        next.length = shortest_prefix(m, stamp, needed, next);
        if (next.length == UINT32_MAX) return needed;
        while (next.length > 0 && bytes[next.length - 1] == UINT8_MAX) next.length--;
        if (next.length == 0) break;
        bytes[next.length - 1]++;
    }
    return 0;
}

uint16_t access_check_step(struct machine *m, uint32_t stamp, const struct wire_step *step,
                           const struct key *key) {
    if (!is_limited(stamp)) return 0;
    struct prefix name = {(const uint8_t *)(step + 1), step->name_length};
    uint16_t needed = wire_step_only_reads(step) ? WIRE_MAY_READ : WIRE_MAY_WRITE;
    if (step->kind == WIRE_ACTION_ADD) needed |= WIRE_MAY_READ; // it answers the sum
    uint8_t space = wire_step_space(step);
    if (wire_step_is_range(step))
        return missing_for_range(m, stamp, needed, name,
                                 (struct prefix){name.bytes + name.length, step->value_length});
    bool reads_value = step->kind == WIRE_ACTION_GET || step->kind == WIRE_GUARD_VALUE;
    if (reads_value && is_shared(space, name) && grantor_is_private(m, stamp, name))
        return WIRE_MAY_MONITOR;
    if (is_shared(space, name) &&
        (needed == WIRE_MAY_READ || shared_may_change(m, stamp, step, key)))
        return 0;
    uint16_t denial = missing(m, stamp, needed, space, name);
    if (denial == 0 && is_shared(space, name) && shared_needs_read(m, stamp, step))
        return WIRE_MAY_READ;
    if (denial == WIRE_MAY_WRITE && shared_is_hidden(step) &&
        shared_may_change(m, stamp, step, key))
        return 0;
    return denial == 0 && step->kind == WIRE_ACTION_PUT ? check_lease(m, stamp, step->number)
                                                        : denial;
}

// A stamp that is not valid yet may be when the request is applied.
static bool step_needs_gateway(const struct machine *m, uint32_t stamp,
                               const struct wire_step *step) {
    struct prefix scope;
    if (step->flags & WIRE_STEP_KEEP_OWNER &&
        (step->amount != 0 || !(step->flags & WIRE_STEP_KEEP_LEASE)))
        return true;
    return step->flags & WIRE_STEP_INTERNAL && !wire_step_only_reads(step) &&
           shared_find_scope(step, &scope) &&
           (access_check_stamp(m, stamp) != 0 ||
            missing(m, stamp, WIRE_MAY_WRITE, WIRE_SPACE_KEY, scope) != 0);
}

bool machine_needs_gateway(const struct machine *m, const struct wire_request *request) {
    bool has_steps = request->op == WIRE_OP_COMMIT ||
                     (request->op == WIRE_OP_UPLOAD && request->mode == WIRE_UPLOAD_STEPS);
    uint32_t stamp = request->head.flags;
    if (!has_steps || !is_limited(stamp)) return false;
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    for (; at < end; at += wire_step_length((const void *)at))
        if (step_needs_gateway(m, stamp, (const void *)at)) return true;
    return false;
}

static bool steps_need_no_write(const struct wire_request *request) {
    static_assert(FEATURE_SHARED_KEYS == FEATURE_COMMIT_RESULTS,
                  "both kinds of steps share a level");
    const uint8_t *at = wire_request_value(request), *end = at + request->value_length;
    for (; at < end; at += wire_step_length((const void *)at)) {
        const struct wire_step *step = (const void *)at;
        struct prefix name = {at + sizeof *step, step->name_length};
        if (!wire_step_only_reads(step) && !is_shared(wire_step_space(step), name) &&
            !shared_is_hidden(step))
            return false;
    }
    return true;
}

// The commit checks each step, because only then can the answer say which one was denied.
static uint16_t check_upload(const struct machine *m, uint32_t stamp,
                             const struct wire_request *request) {
    struct prefix name = {wire_request_name(request), request->name_length};
    if (request->mode == WIRE_UPLOAD_VALUE)
        return missing(m, stamp, WIRE_MAY_WRITE, WIRE_SPACE_KEY, name);
    if (request->mode == WIRE_UPLOAD_OPERAND)
        return missing(m, stamp, WIRE_MAY_READ, WIRE_SPACE_KEY, name);
    if (wire_upload_only_frees(request->mode) || access_has_any(m, stamp, WIRE_MAY_WRITE)) return 0;
    if (!machine_has(m, FEATURE_COMMIT_RESULTS) || !steps_need_no_write(request))
        return WIRE_MAY_WRITE;
    return access_has_any(m, stamp, WIRE_MAY_READ | WIRE_MAY_LOCK) ? 0 : WIRE_MAY_READ;
}

// ---------------------------------------------------------------- requests

// The switch has no default, so the compiler demands a case for each kind of names.
uint16_t access_check_names(const struct machine *m, const struct wire_request *request) {
    uint32_t stamp = request->head.flags;
    const struct wire_operation *operation = wire_operation(request->op);
    struct prefix name = {wire_request_name(request), request->name_length};
    uint32_t needs = operation->needs;
    uint16_t denial = WIRE_MAY_ADMIN;
    switch (operation->names) {
    case WIRE_CLUSTER:
        if (request->op == WIRE_OP_LEASE_GRANT) return check_grant(m, stamp, request->mode);
        return needs == 0 ? 0 : missing_for_cluster(m, stamp, needs);
    case WIRE_MEMBER_TABLE:
        return missing_for_cluster(m, stamp,
                                   request->mode == WIRE_CHANGE_NOTHING ? WIRE_MAY_MONITOR : needs);
    case WIRE_OWN_LEASES:
        return check_leases(m, stamp, request);
    case WIRE_TXN_PARTS:
        return check_txn(m, stamp, wire_request_value(request));
    case WIRE_UPLOADED:
        return check_upload(m, stamp, request);
    case WIRE_COMMIT_STEPS:
        return 0;
    case WIRE_KEY_PREFIX:
        return missing_for_prefix(m, stamp, WIRE_SPACE_KEY, name);
    case WIRE_CLAIM_PREFIX:
        return missing_for_prefix(m, stamp, request->mode, name);
    case WIRE_LISTED:
        return missing_for_list(m, stamp, request->mode, name);
    case WIRE_WATCHED:
        return missing_for_watch(m, stamp, request->mode, name);
    case WIRE_INSPECTED_LEASE: // who may list leases may also read each one
        if (missing_for_cluster(m, stamp, WIRE_MAY_MONITOR) == 0) return 0;
        return check_lease(m, stamp, request->lease);
    case WIRE_OWN_LEASE:
        return check_lease(m, stamp, request->lease);
    case WIRE_ONE_NAME:
    case WIRE_NAME_OR_SEQUENCE:
        denial = missing(m, stamp, needs, wire_request_space(request), name);
        break;
    case WIRE_WANTED_LOCKS:
        denial = check_lock_names(m, stamp, request);
        break;
    }
    return denial != 0 ? denial : check_lease(m, stamp, request->lease);
}

uint16_t machine_denial(const struct machine *m, const struct wire_request *request) {
    uint32_t stamp = request->head.flags;
    if (!is_limited(stamp)) return 0;
    uint16_t denial = access_check_stamp(m, stamp);
    return denial != 0 ? denial : access_check_names(m, request);
}
