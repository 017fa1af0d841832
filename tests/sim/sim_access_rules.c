// The rules of roles, quotas and revocations. A ledger follows the operator's changes in the order of the
// log, and checks each answer that a client gets against the policy at the answer's index:
//
//   - nothing is executed, read or reported for credentials that are revoked, or whose identity is removed;
//   - nor outside the identity's role, or with another identity's lease;
//   - a client is denied only for a reason of its own, so never because others were revoked;
//   - the guest never gets more than its quotas, and no other client is refused for a quota.
//
// For the reference model, the operator's changes do nothing. So the replay fails if one of them ends a
// lease or hides an event. The replay also fails if a refused command has changed anything.
#include <stdlib.h>
#include <string.h>

#include "feed.h"
#include "lists.h"
#include "machine/machine.h"
#include "operations.h"
#include "sim_access.h"

#define U(number) ((unsigned long)(number))
#define VERSIONS  4096u
#define LEASES    4096u
#define NAME_KEPT 16u // longer than any prefix of a rule

struct asked {
    uint64_t session, sequence, lease;
    uint64_t sent_ns; // for the first time
    uint16_t op;
    uint8_t client; // 0: a free place
    uint8_t space;
    bool for_moments; // a watch asks where to start
    bool lists_leases;
    char name[NAME_KEPT];
};

struct access_ledger {
    struct sim *sim;
    struct sim_access *access;
    uint64_t number; // of the newest entry that a node has applied
    uint32_t version_count, lease_count;
    struct version {
        uint64_t from; // number of an entry
        struct access_policy policy;
    } versions[VERSIONS];
    // By identity: the last change of it or its role, and the last time when a node had not applied that.
    uint64_t changed[ACCESS_IDENTITIES], unsettled_ns[ACCESS_IDENTITIES];
    struct {
        uint64_t id;
        uint32_t identity;
    } leases[LEASES]; // that were granted
    // A hash table of all requests. It drops none, because an answer can be delayed for any time.
    struct asked *asked;
    uint32_t asked_count, asked_room;
    uint8_t refusals[HISTORY_ENTRIES]; // the status, by index - 1
    bool unseen[HISTORY_ENTRIES];
};

static struct access_ledger
    *current; // for the function that the linker puts in machine_apply()'s place

// ---------------------------------------------------------------- policies

const struct access_policy *ledger_policy(const struct access_ledger *ledger) {
    return &ledger->versions[ledger->version_count - 1].policy;
}

static const struct access_policy *policy_at(const struct access_ledger *ledger, uint64_t number) {
    const struct version *version = &ledger->versions[ledger->version_count - 1];
    while (version->from > number) version--;
    return &version->policy;
}

static struct access_policy *add_version(struct access_ledger *ledger) {
    if (ledger->version_count == VERSIONS) sim_broken(ledger->sim, "too many changes of access");
    ledger->versions[ledger->version_count] =
        (struct version){ledger->number, *ledger_policy(ledger)};
    return &ledger->versions[ledger->version_count++].policy;
}

static void unsettle(struct access_ledger *ledger, uint32_t identity) {
    ledger->changed[identity] = ledger->number;
    ledger->unsettled_ns[identity] = ledger->sim->now_ns;
}

static bool is_call(const struct wire_request *request, struct engine_call call) {
    return request->mode == call.mode && request->name_length == call.name_length &&
           request->value_length == call.value_length &&
           memcmp(wire_request_name(request), call.name, call.name_length) == 0 &&
           memcmp(wire_request_value(request), call.value, call.value_length) == 0;
}

static uint32_t find_identity(const void *name, uint32_t length) { // ACCESS_IDENTITIES: none
    uint32_t i = 0;
    while (i < ACCESS_IDENTITIES && (strlen(access_identities[i]) != length ||
                                     memcmp(access_identities[i], name, length) != 0))
        i++;
    return i;
}

// A late revocation with an earlier date takes nothing back.
static void take_revocation(struct access_revoked *revoked, const struct wire_request *request) {
    revoked->before_s = max_u64(revoked->before_s, request->before_s);
    if (request->fingerprint != 0)
        revoked->fingerprints[access_place_of(revoked, request->fingerprint)] =
            request->fingerprint;
}

static void take_change(struct access_ledger *ledger, const struct wire_request *request,
                        bool takes_role) {
    struct access_policy *policy = add_version(ledger);
    uint8_t value[WIRE_VALUE_MAX];
    sim_trace(ledger->sim, "access change %u is applied at %lu (date %lu)", request->mode,
              U(ledger->number), U(request->before_s));
    ledger->sim->stats.access[SIM_ACCESS_CHANGED]++;
    if (request->mode == WIRE_ACCESS_REVOKE) {
        take_revocation(
            &policy->revoked[find_identity(wire_request_name(request), request->name_length)],
            request);
        return;
    }
    for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++)
        for (uint8_t variant = 0; variant < VARIANTS; variant++) {
            if (is_call(request, access_set_identity(i, variant, value))) {
                policy->identities[i] = variant;
                policy->lost_role[i] = false;
            } else if (is_call(request, access_set_role(access_role_of(i), variant, value))) {
                policy->roles[access_role_of(i)] = variant;
                policy->lost_role[i] |= takes_role;
            } else {
                continue;
            }
            unsettle(ledger, i);
        }
}

void ledger_step(struct access_ledger *ledger) {
    const struct sim *sim = ledger->sim;
    for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++) {
        uint64_t number = m->node != NULL ? machine_number(node_machine(m->node)) : UINT64_MAX;
        for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++)
            if (number < ledger->changed[i]) ledger->unsettled_ns[i] = sim->now_ns;
    }
}

void sim_access_restored(struct sim_access *access) {
    struct access_ledger *ledger = access->ledger;
    ledger->number = access->sim->restored.number;
    struct access_policy *policy = add_version(ledger);
    memset(policy->roles, VARIANT_UNKNOWN, sizeof policy->roles);
    memset(policy->identities, VARIANT_UNKNOWN, sizeof policy->identities);
    memset(policy->revoked, 0, sizeof policy->revoked);
    memset(policy->lost_role, 0, sizeof policy->lost_role);
    for (uint32_t i = 0; i < ACCESS_IDENTITIES; i++) unsettle(ledger, i);
}

// ---------------------------------------------------------------- what a role allows

// As docs/reference/permissions.md says. Requests without a name need no more than some role.
static uint8_t needs_of(uint16_t op) {
    switch (op) {
    case WIRE_OP_GET:
    case WIRE_OP_HOLDERS:
    case WIRE_OP_QUEUE:
    case WIRE_OP_LEADER:
    case WIRE_OP_CHECK:
        return WIRE_MAY_READ;
    case WIRE_OP_PUT:
    case WIRE_OP_DELETE:
        return WIRE_MAY_WRITE;
    case WIRE_OP_ADD:
    case WIRE_OP_RAISE:
    case WIRE_OP_DECIDE:
        return WIRE_MAY_READ | WIRE_MAY_WRITE;
    case WIRE_OP_LOCK_ACQUIRE:
    case WIRE_OP_CAMPAIGN:
    case WIRE_OP_RELEASE:
    case WIRE_OP_CONVERT_UP:
    case WIRE_OP_CONVERT_DOWN:
    case WIRE_OP_PROCLAIM:
    case WIRE_OP_CANCEL:
    case WIRE_OP_CLAIM:
        return WIRE_MAY_LOCK;
    case WIRE_OP_CACHE:
        return WIRE_MAY_READ | WIRE_MAY_LOCK;
    case WIRE_OP_FORCE_RELEASE:
        return WIRE_MAY_FORCE;
    case WIRE_OP_LEASE_LIST:
        return WIRE_MAY_MONITOR;
    case WIRE_OP_ACCESS_CHANGE:
        return WIRE_MAY_ADMIN;
    default:
        return 0;
    }
}

static bool begins(const char *name, size_t length, const char *prefix) {
    return length >= strlen(prefix) && memcmp(name, prefix, strlen(prefix)) == 0;
}

// If the role is not known: what any of its variants allows.
static uint8_t permissions_for(const struct access_policy *policy, uint32_t identity, uint8_t space,
                               const char *name, size_t length) {
    uint32_t role = access_role_of(identity);
    uint8_t has = 0;
    if (policy->lost_role[identity]) return 0;
    for (uint8_t variant = 0; variant < VARIANTS; variant++) {
        if (policy->roles[role] != variant && policy->roles[role] != VARIANT_UNKNOWN) continue;
        for (const struct access_rule *rule = access_rules[role][variant]; rule->permissions != 0;
             rule++)
            if (begins(name, length, rule->prefix)) has |= rule->permissions;
    }
    return has & WIRE_MAY_LOCK && space <= WIRE_SPACE_ELECTION ? has | WIRE_MAY_READ : has;
}

static bool role_allows(const struct access_policy *policy, uint32_t identity,
                        const struct asked *asked) {
    uint8_t needs = needs_of(asked->lists_leases ? WIRE_OP_LEASE_LIST : asked->op);
    return (needs & ~permissions_for(policy, identity, asked->space, asked->name,
                                     strlen(asked->name))) == 0;
}

// An identity that has lost the permission may still give up what it has.
static bool is_about_own_claim(uint16_t op) {
    return op == WIRE_OP_RELEASE || op == WIRE_OP_CANCEL || op == WIRE_OP_CLAIM ||
           op == WIRE_OP_CONVERT_DOWN;
}

static bool is_admitted(const struct access_policy *policy, const struct access_party *party) {
    return policy->identities[party->identity] != VARIANT_ABSENT &&
           !access_covers(&policy->revoked[party->identity], &party->credentials);
}

static bool is_others_lease(const struct access_ledger *ledger, uint32_t identity, uint64_t lease) {
    for (uint32_t i = ledger->lease_count; lease != 0 && i-- > 0;)
        if (ledger->leases[i].id == lease) return ledger->leases[i].identity != identity;
    return false;
}

// ---------------------------------------------------------------- answers

// The place of this request, or else the free one that it would get.
static struct asked *place_of(struct access_ledger *ledger, uint8_t client, uint16_t op,
                              uint64_t session, uint64_t sequence) {
    for (uint64_t at = (session * 65599 + sequence) * 0x9e3779b97f4a7c15ull >> 32;; at++) {
        struct asked *asked = &ledger->asked[at % ledger->asked_room];
        if (asked->client == 0 || (asked->client == client && asked->op == op &&
                                   asked->session == session && asked->sequence == sequence))
            return asked;
    }
}

static void make_room(struct access_ledger *ledger) {
    struct asked *old = ledger->asked;
    uint32_t old_room = ledger->asked_room;
    ledger->asked_room = old_room != 0 ? 4 * old_room : 4096;
    ledger->asked = calloc(ledger->asked_room, sizeof *old);
    for (uint32_t i = 0; i < old_room; i++)
        if (old[i].client != 0)
            *place_of(ledger, old[i].client, old[i].op, old[i].session, old[i].sequence) = old[i];
    free(old);
}

static void note_request(void *context, uint8_t client, const struct wire_request *request) {
    struct access_ledger *ledger = context;
    if (client == 0 || client == PARTY_OPERATOR) return; // administrators
    if (ledger->asked_count >= ledger->asked_room / 2) make_room(ledger);
    struct asked *asked =
        place_of(ledger, client, request->op, request->session, request->sequence);
    bool again = asked->client != 0;
    if (!again) ledger_step(ledger); // the last step can be more than 2 * SIM_FAULTS_NS ago
    ledger->asked_count += !again;
    *asked = (struct asked){request->session,
                            request->sequence,
                            request->lease,
                            again ? asked->sent_ns : ledger->sim->now_ns,
                            request->op,
                            client,
                            wire_request_space(request),
                            request->op == WIRE_OP_WATCH && request->revision == 0,
                            request->op == WIRE_OP_LIST && request->mode == WIRE_LISTING_LEASES};
    memcpy(asked->name, wire_request_name(request),
           request->name_length < NAME_KEPT ? request->name_length : NAME_KEPT - 1);
}

static void check_told(struct access_ledger *ledger, uint8_t client, const struct wire_reply *reply,
                       uint8_t space, const char *name, uint8_t length) {
    const struct access_party *party = &ledger->access->parties[client];
    const struct access_policy *policy = policy_at(ledger, reply->index);
    if (!is_admitted(policy, party) ||
        !(permissions_for(policy, party->identity, space, name, length) & WIRE_MAY_READ))
        sim_broken(ledger->sim, "client %u is told of %.*s at index %lu, which it may not read",
                   client, length, name, U(reply->index));
}

static void check_listed(struct access_ledger *ledger, uint8_t client,
                         const struct wire_reply *reply) {
    const char *at = (const char *)wire_reply_value(reply), *end = at + reply->value_length;
    while (at < end && reply->op == WIRE_OP_RANGE) {
        const struct wire_key *key = (const void *)at;
        check_told(ledger, client, reply, WIRE_SPACE_KEY, at + sizeof *key, key->name_length);
        at += PADDED(sizeof *key + key->name_length + key->value_length);
    }
    if (reply->op == WIRE_OP_FEED) at += sizeof(struct wire_feed);
    while (at < end && wire_op_watches(reply->op)) {
        const struct wire_happened *event = (const void *)at;
        check_told(ledger, client, reply, event->space, at + sizeof *event, event->name_length);
        at += PADDED(sizeof *event + event->name_length + event->value_length);
    }
}

static void check_served(struct access_ledger *ledger, uint8_t client, const struct asked *asked,
                         const struct wire_reply *reply) {
    const struct access_party *party = &ledger->access->parties[client];
    const struct access_policy *policy = policy_at(ledger, reply->index);
    if (!is_admitted(policy, party))
        sim_broken(ledger->sim, "client %u is revoked or removed at index %lu, but %s answers %u",
                   client, U(reply->index), history_op_name(reply->op), reply->status);
    if (reply->status == WIRE_NO_SESSION || reply->status == WIRE_STALE_SEQUENCE) return;
    if (!role_allows(policy, party->identity, asked) && !is_about_own_claim(asked->op))
        sim_broken(ledger->sim, "client %u: %s %s is outside its role at index %lu, but answers %u",
                   client, history_op_name(reply->op), asked->name, U(reply->index), reply->status);
    if (reply->status == WIRE_OK && client == PARTY_GUEST &&
        is_others_lease(ledger, party->identity, asked->lease))
        sim_broken(ledger->sim, "client %u: %s uses lease %lu of another identity", client,
                   history_op_name(reply->op), U(asked->lease));
}

static bool has_reason(const struct access_ledger *ledger, const struct access_party *party,
                       const struct asked *asked, uint16_t detail) {
    const struct access_policy *policy = ledger_policy(ledger);
    uint8_t variant = policy->identities[party->identity],
            role = policy->roles[access_role_of(party->identity)];
    // A recovered log can have entries that were never committed. The id of a session from before
    // can then be that of another identity's session.
    if (detail == WIRE_DENIED_OWNER && asked->session != 0 &&
        asked->session <= ledger->sim->restored.number)
        return true;
    if (detail ==
        WIRE_DENIED_OWNER) // without a lease, a token may be that of another client's grant too
        return asked->lease != 0 ? is_others_lease(ledger, party->identity, asked->lease)
                                 : asked->op == WIRE_OP_RELEASE || asked->op == WIRE_OP_PROCLAIM;
    if (detail >= WIRE_DENIED_IDENTITY &&
        (asked->sent_ns <= party->rotated_ns ||
         access_covers(&ledger->access->desired.revoked[party->identity], &party->credentials)))
        return true;
    if (detail == WIRE_DENIED_REVOKED) return false;
    if (variant == VARIANT_ABSENT || variant == VARIANT_UNKNOWN || role == VARIANT_UNKNOWN ||
        asked->sent_ns <= ledger->unsettled_ns[party->identity] + 2 * SIM_FAULTS_NS)
        return true;
    if (detail == WIRE_DENIED_IDENTITY) return false;
    // A list or a watch of the guest may find no readable name, and it may have no role for a lease.
    return !role_allows(policy, party->identity, asked) ||
           (party->identity == ACCESS_GUEST && needs_of(asked->op) == 0);
}

static void check_denied(struct access_ledger *ledger, uint8_t client, const struct asked *asked,
                         uint16_t detail) {
    ledger->sim->stats.access[detail < WIRE_DENIED_IDENTITY   ? SIM_DENIED_ROLE
                              : detail == WIRE_DENIED_OWNER   ? SIM_DENIED_LEASE
                              : detail == WIRE_DENIED_REVOKED ? SIM_DENIED_REVOKED
                                                              : SIM_DENIED_IDENTITY]++;
    if (!has_reason(ledger, &ledger->access->parties[client], asked, detail))
        sim_broken(ledger->sim, "client %u is denied %s %s without a reason (detail %u)", client,
                   history_op_name(asked->op), asked->name, detail);
}

static void check_reply(void *context, uint8_t client, const struct wire_reply *reply) {
    struct access_ledger *ledger = context;
    if (client == 0 || client == PARTY_OPERATOR || wire_op_is_local(reply->op)) return;
    uint64_t session = reply->op == WIRE_OP_SESSION_OPEN ? 0 : reply->session;
    const struct asked *asked = place_of(ledger, client, reply->op, session, reply->sequence);
    if (reply->status == WIRE_FULL && reply->detail >= WIRE_TABLE_QUOTA) {
        ledger->sim->stats.access[SIM_OVER_QUOTA]++;
        if (client != PARTY_GUEST)
            sim_broken(ledger->sim, "client %u is refused for quota %u, which it has not used up",
                       client, reply->detail - WIRE_TABLE_QUOTA);
    }
    if (asked->client == 0) return;
    if (reply->status == WIRE_OK && !asked->for_moments) check_listed(ledger, client, reply);
    if (reply->status == WIRE_DENIED)
        check_denied(ledger, client, asked, reply->detail);
    else if (!wire_op_watches(reply->op) && reply->index != 0 && !reply_is_refusal(reply))
        check_served(ledger, client, asked, reply);
}

// ---------------------------------------------------------------- quotas

struct question {
    struct wire_request request;
    char name[NAME_KEPT];
};

static struct question about_own(uint16_t op, uint8_t mode, uint32_t number) {
    struct question question = {{.op = op, .mode = mode, .name_length = sizeof ACCESS_OWN},
                                ACCESS_OWN};
    question.name[sizeof ACCESS_OWN - 1] = (char)('0' + number);
    return question;
}

// Counts what the guest visibly has, without the product's own accounts, which may count more.
static void count_used(const struct access_ledger *ledger, const struct machine *m,
                       uint64_t used[WIRE_QUOTAS]) {
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
    const struct wire_key *key = (const void *)value;
    struct machine_reply reply;
    for (uint32_t i = 0; i < ACCESS_NAMES; i++) {
        struct question question = about_own(WIRE_OP_HOLDERS, WIRE_SPACE_LOCK, i);
        used[WIRE_QUOTA_CLAIMS] +=
            machine_query(m, machine_time(m), &question.request, &reply, value) /
            sizeof(struct wire_claim);
        question = about_own(WIRE_OP_GET, WIRE_SPACE_KEY, i);
        if (machine_query(m, machine_time(m), &question.request, &reply, value) == 0) continue;
        used[WIRE_QUOTA_KEYS]++;
        used[WIRE_QUOTA_BYTES] += key->name_length + key->value_length;
    }
    for (uint32_t i = 0; i < ledger->lease_count; i++) {
        if (ledger->leases[i].identity != ACCESS_GUEST) continue;
        const struct wire_request ttl = {.op = WIRE_OP_LEASE_TTL, .lease = ledger->leases[i].id};
        (void)machine_query(m, machine_time(m), &ttl, &reply, value);
        used[WIRE_QUOTA_LEASES] += reply.status == WIRE_OK;
    }
}

// A quota may have been lowered below the usage. So only a command that adds to the usage is
// checked.
static void check_quotas(struct access_ledger *ledger, const struct machine *m,
                         const uint64_t before[WIRE_QUOTAS]) {
    static const char *const names[] = WIRE_QUOTA_NAMES;
    uint8_t variant = ledger_policy(ledger)->identities[ACCESS_GUEST];
    uint64_t used[WIRE_QUOTAS] = {0};
    if (variant == VARIANT_UNKNOWN) return;
    count_used(ledger, m, used);
    for (uint32_t i = 0; i < WIRE_QUOTAS; i++) {
        uint64_t quota = access_quotas[ROLE_GUEST][variant][i];
        if (quota != 0 && used[i] > quota && used[i] > before[i])
            sim_broken(ledger->sim, "the guest has %lu %s at index %lu, and a quota of %lu",
                       U(used[i]), names[i], U(ledger->number), U(quota));
    }
}

// ---------------------------------------------------------------- the log

static void take_entry(struct access_ledger *ledger, const struct machine *m, uint64_t index,
                       uint32_t identity, const struct wire_request *request,
                       const struct machine_reply *reply) {
    bool denied = reply->status == WIRE_DENIED, changes = request->op == WIRE_OP_ACCESS_CHANGE;
    bool refused = denied || (reply->status == WIRE_FULL && reply->detail >= WIRE_TABLE_QUOTA) ||
                   (changes && reply->status != WIRE_OK);
    if (refused && index <= HISTORY_ENTRIES && ledger->sim->restored.at_ns == 0) {
        ledger->refusals[index - 1] = (uint8_t)reply->status;
        ledger->unseen[index - 1] =
            (denied && denial_is_of_client(reply->detail)) || request->op == WIRE_OP_SESSION_OPEN;
    }
    if (reply->duplicate) return;
    if (changes && (reply->status == WIRE_OK || reply->status == WIRE_NOT_FOUND)) {
        if (identity != ACCESS_IDENTITIES)
            sim_broken(ledger->sim, "%s changes access", access_identities[identity]);
        take_change(ledger, request,
                    request->mode == WIRE_ACCESS_REMOVE_ROLE && reply->status == WIRE_OK &&
                        machine_has(m, FEATURE_ROLE_REMOVAL));
    }
    if (request->op != WIRE_OP_LEASE_GRANT || reply->status != WIRE_OK ||
        ledger->lease_count == LEASES)
        return;
    ledger->leases[ledger->lease_count].id = reply->new_lease;
    ledger->leases[ledger->lease_count++].identity = identity;
}

static uint32_t sender_of(const struct machine *m, const struct wire_request *request) {
    char name[WIRE_IDENTITY_MAX];
    return find_identity(name, machine_identity_name(m, request->head.flags, name));
}

struct coming_command {
    bool is_first; // no other node has applied it
    uint32_t identity;
    uint64_t used[WIRE_QUOTAS];
};

// The ledger takes each command from the first node that applies it.
static struct coming_command before_command(const struct machine *m,
                                            const struct wire_request *command, uint64_t number) {
    struct coming_command coming = {.is_first = current != NULL && number > current->number};
    coming.identity = coming.is_first ? sender_of(m, command) : ACCESS_IDENTITIES;
    if (coming.identity == ACCESS_GUEST) count_used(current, m, coming.used);
    return coming;
}

// For an unfinished command. Another node may finish it first.
static struct coming_command *coming_at(const struct machine *m) {
    static struct coming_command all[SIM_MACHINES_MAX + 1];
    uint32_t i = 0;
    for (; current != NULL && i < current->sim->node_count; i++) {
        const struct node *node = current->sim->machines[i].node;
        if (node != NULL && node_machine(node) == m) break;
    }
    return &all[i];
}

static void after_command(const struct machine *m, const struct wire_request *command,
                          const struct coming_command *coming, const struct machine_reply *reply) {
    if (reply->unfinished) {
        *coming_at(m) = *coming;
        return;
    }
    uint64_t index = machine_number(m) - machine_first_number(m); // in the history
    sim_fenced_applied(m, index, command, reply);
    if (!coming->is_first) return;
    current->number = machine_number(m);
    take_entry(current, m, index, coming->identity, command, reply);
    if (coming->identity == ACCESS_GUEST) check_quotas(current, m, coming->used);
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(machine_apply) __real_machine_apply, __wrap_machine_apply;
__typeof__(machine_apply_packed) __real_machine_apply_packed, __wrap_machine_apply_packed;

void __wrap_machine_apply(struct machine *m, uint64_t index, uint64_t term, uint64_t time_ns,
                          uint8_t type, const void *data, uint32_t length,
                          struct machine_reply *reply) {
    struct coming_command coming = {0};
    if (type == RAFT_ENTRY_COMMAND) coming = before_command(m, data, machine_number(m) + 1);
    __real_machine_apply(m, index, term, time_ns, type, data, length, reply);
    if (type == RAFT_ENTRY_COMMAND) after_command(m, data, &coming, reply);
}

void __wrap_machine_apply_packed(struct machine *m, struct machine_reply *reply) {
    uint64_t number;
    const struct wire_request *command = sim_next_packed(m, &number);
    struct coming_command coming = before_command(m, command, number);
    __real_machine_apply_packed(m, reply);
    after_command(m, command, &coming, reply);
}

__typeof__(machine_resume) __real_machine_resume, __wrap_machine_resume;

const struct wire_request *__wrap_machine_resume(struct machine *m, struct machine_reply *reply) {
    const struct wire_request *command = __real_machine_resume(m, reply);
    struct coming_command coming = *coming_at(m);
    coming.is_first = coming.is_first && machine_number(m) > current->number;
    after_command(m, command, &coming, reply);
    return command;
}
// NOLINTEND(bugprone-reserved-identifier)

void sim_access_mark_refusals(const struct sim_access *access, struct history *history) {
    for (uint32_t i = 0; i < history->entry_count; i++) {
        history->entries[i].refusal = access->ledger->refusals[i];
        history->entries[i].unseen = access->ledger->unseen[i];
    }
}

struct access_ledger *ledger_create(struct sim_access *access) {
    current = calloc(1, sizeof *current);
    current->sim = access->sim;
    current->access = access;
    current->version_count = 1;
    make_room(current);
    access->sim->recorder.observer = (struct recorder_observer){note_request, check_reply, current};
    return current;
}

void ledger_destroy(struct access_ledger *ledger) {
    free(ledger->asked);
    free(ledger);
    current = NULL;
}
