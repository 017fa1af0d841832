// Checks the answer to a read against the model's state after the newest entry. See oracle.h.
#include <string.h>

#include "lists.h"
#include "oracle.h"

#define U(number) ((unsigned long)(number))

static bool is_text(const struct oracle *oracle, struct history_text told,
                    struct model_text there) {
    return model_compare(model_text(oracle->model, told), there) == 0;
}

static bool wrong(const struct oracle *oracle, const struct history_operation *o, const char *there,
                  uint64_t a, uint64_t b) {
    struct model_text name = model_name(oracle->model, o->asked.name);
    return verdict_refuse(
        oracle->verdict,
        "client %u reads %s %.*s at index %lu and is told status %u, token %lu, amount "
        "%lu, a list of %u; there: %s (%lu, %lu)",
        o->client, history_op_name(o->asked.op), (int)name.length, name.bytes, U(o->index),
        o->status, U(o->token), U(o->amount), o->list.count, there, U(a), U(b));
}

// Is the lease over for this read? If the time is not known, the client may have been told so.
static bool is_over(const struct oracle *oracle, const struct model_lease *lease, bool told) {
    if (lease->pausable) return false;
    return oracle->read_ns != 0 ? lease->deadline_ns <= oracle->read_ns
                                : told || !model_is_alive(oracle->model, lease);
}

// Does the claim hold its name now?
static bool holds(const struct oracle *oracle, const struct model_claim *c) {
    return c->lease != 0 &&
           (oracle->read_ns == 0 || !is_over(oracle, model_lease(oracle->model, c->lease), false));
}

// ---------------------------------------------------------------- leases

static bool check_ttl(const struct oracle *oracle, const struct history_operation *o) {
    const struct model_lease *lease = model_lease(oracle->model, o->asked.lease);
    if (lease == NULL) return o->status == WIRE_NO_LEASE || wrong(oracle, o, "no such lease", 0, 0);
    bool expired = o->status == WIRE_LEASE_EXPIRED;
    if (is_over(oracle, lease, expired))
        return expired || wrong(oracle, o, "the lease has expired", 0, 0);
    bool exact = oracle->read_ns != 0;
    uint64_t now_ns = exact ? oracle->read_ns : oracle->model->time_ns;
    uint64_t left_ms = (max_u64(lease->deadline_ns, now_ns) - now_ns) / 1000000;
    return (o->status == WIRE_OK && o->granted_ms == lease->ttl_ms && o->remaining_ms <= left_ms &&
            (!exact || o->remaining_ms + left_ms / 1000 + 1 >= left_ms)) ||
           wrong(oracle, o, "TTL, time left", lease->ttl_ms, left_ms);
}

static uint32_t claims_of(const struct model *m, uint64_t lease) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->claim_count; i++) count += m->claims[i].lease == lease;
    return count;
}

static uint32_t keys_of(const struct model *m, uint64_t lease) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->keys.count; i++) count += m->keys.key[i].lease == lease;
    for (uint32_t i = 0; i < m->internal.count; i++) count += m->internal.key[i].lease == lease;
    return count;
}

static bool check_leases(const struct oracle *oracle, const struct history_operation *o) {
    struct model *m = oracle->model;
    if (o->status == WIRE_COMPACTED) return true;
    bool well = o->status == WIRE_OK && o->total == m->lease_count;
    for (uint32_t i = 0; well && i < o->list.count; i++) {
        const struct history_part *part = &oracle->history->parts[o->list.first + i];
        const struct model_lease *lease = model_lease(m, part->a);
        well = lease != NULL && part->c == min_u64(lease->ttl_ms, UINT32_MAX) &&
               part->d == lease->delay_ms && part->count == claims_of(m, part->a) &&
               part->more == keys_of(m, part->a);
    }
    return well ||
           wrong(oracle, o, "wrong number of leases, or one of them differs", m->lease_count, 0);
}

// ---------------------------------------------------------------- claims

static bool check_claim(const struct oracle *oracle, const struct history_operation *o) {
    struct model *m = oracle->model;
    const struct model_lease *lease = model_lease(m, o->asked.lease);
    uint16_t status = WIRE_WAIT_TIMEOUT;
    uint64_t token = 0;
    if (lease == NULL)
        status = WIRE_NO_LEASE;
    else if (is_over(oracle, lease, o->status == WIRE_LEASE_EXPIRED))
        status = WIRE_LEASE_EXPIRED;
    for (uint32_t i = 0; i < m->claim_count && status == WIRE_WAIT_TIMEOUT; i++) {
        const struct model_claim *c = &m->claims[i];
        if (c->name != o->asked.name || c->lease != o->asked.lease) continue;
        if (c->claim != o->asked.claim && c->token != o->asked.claim) continue;
        status = c->token == 0 ? WIRE_QUEUED : WIRE_OK;
        token = c->token == 0 ? c->claim : c->token;
    }
    return (status == o->status && token == o->token) ||
           wrong(oracle, o, "status and token", status, token);
}

static bool is_claim(const struct oracle *oracle, const struct history_part *part,
                     const struct model_claim *c) {
    bool candidate = oracle->history->names[c->name].space == WIRE_SPACE_ELECTION;
    uint32_t count = candidate ? c->priority : c->limit;
    if (oracle->read_ns != 0 && part->more != (oracle->read_ns - c->since_ns) / 1000000)
        return false;
    return part->a == c->claim && part->b == c->lease && part->c == c->token &&
           part->d == c->session && part->what == c->mode &&
           (part->count == count || (!candidate && c->mode != WIRE_MODE_PERMIT));
}

static bool check_claims(const struct oracle *oracle, const struct history_operation *o) {
    const struct model_claim *claims[MODEL_CLAIMS];
    bool holders = o->asked.op == WIRE_OP_HOLDERS;
    uint32_t count = model_list(oracle->model, o->asked.name, holders, claims);
    uint64_t skip = o->asked.skip;
    bool well = o->status == WIRE_OK && o->total == count;
    if (skip + o->list.count > count || (o->list.count == 0 && skip < count)) well = false;
    for (uint32_t i = 0; well && i < o->list.count; i++) {
        const struct history_part *part = &oracle->history->parts[o->list.first + i];
        uint32_t at = (uint32_t)skip + i;
        if (holders) // in whatever order
            for (at = 0; at + 1 < count && claims[at]->claim != part->a;) at++;
        well = is_claim(oracle, part, claims[at]);
    }
    return well || wrong(oracle, o, "so many, the first with claim", count,
                         count > 0 ? claims[0]->claim : 0);
}

static bool check_token(const struct oracle *oracle, const struct history_operation *o) {
    const struct model_claim *holders[MODEL_CLAIMS];
    uint32_t count = model_list(oracle->model, o->asked.name, true, holders);
    uint64_t newest = 0;
    bool held = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!holds(oracle, holders[i])) continue;
        held |= holders[i]->token == o->asked.token;
        if (holders[i]->token > newest) newest = holders[i]->token;
    }
    bool well = held ? o->status == WIRE_OK : o->status == WIRE_STALE_TOKEN && o->token == newest;
    return well || wrong(oracle, o, "it holds, the newest", held, newest);
}

static bool check_leader(const struct oracle *oracle, const struct history_operation *o) {
    const struct model_claim *leader[MODEL_CLAIMS];
    uint32_t count = model_list(oracle->model, o->asked.name, true, leader);
    bool none = count == 0 || !holds(oracle, leader[0]);
    if (none || (oracle->read_ns == 0 && o->status == WIRE_NOT_FOUND))
        return o->status == WIRE_NOT_FOUND || wrong(oracle, o, "no leader", 0, 0);
    return (o->status == WIRE_OK && o->token == leader[0]->token &&
            o->leader_lease == leader[0]->lease && is_text(oracle, o->value, leader[0]->value)) ||
           wrong(oracle, o, "token and lease of the leader, or its value", leader[0]->token,
                 leader[0]->lease);
}

// ---------------------------------------------------------------- keys

static bool is_key(const struct oracle *oracle, const struct history_part *part,
                   const struct model_key *key, bool values) {
    return part->a == key->created && part->b == key->modified && part->c == key->version &&
           part->d == key->lease &&
           model_compare(model_name(oracle->model, part->name), key->name) == 0 &&
           (values ? is_text(oracle, part->text, key->value) : part->text.length == 0);
}

static bool check_get(const struct oracle *oracle, const struct history_operation *o) {
    bool decision = o->asked.mode == WIRE_SPACE_DECISION;
    struct model_keys *keys = decision ? &oracle->model->decisions : &oracle->model->keys;
    const struct model_key *key = model_key(keys, model_name(oracle->model, o->asked.name));
    if (key == NULL) return o->status == WIRE_NOT_FOUND || wrong(oracle, o, "no such key", 0, 0);
    if (key->forgotten_ns != 0)
        return o->status == WIRE_COMPACTED || wrong(oracle, o, "it is forgotten", 0, 0);
    if (key->upload != 0)
        return o->status == WIRE_TOO_LARGE || wrong(oracle, o, "it is large", 0, 0);
    return (o->status == WIRE_OK && o->list.count == 1 &&
            is_key(oracle, &oracle->history->parts[o->list.first], key, true)) ||
           wrong(oracle, o, "revision and version, or value", key->modified, key->version);
}

// Keys in order, as many as were asked for and fit.
static bool check_range(const struct oracle *oracle, const struct history_operation *o) {
    bool decisions = (o->asked.mode & WIRE_RANGE_DECISIONS) != 0;
    bool values = (o->asked.mode & WIRE_RANGE_NAMES) == 0, full = false;
    const struct model_keys *keys = decisions ? &oracle->model->decisions : &oracle->model->keys;
    struct model_text prefix = model_name(oracle->model, o->asked.name);
    struct model_text after = model_text(oracle->model, o->asked.value);
    uint32_t all = 0, listed = 0, room = WIRE_ANSWER_MAX;
    uint16_t status = WIRE_OK;
    bool well = true;
    for (uint32_t i = 0; i < keys->count; i++) {
        const struct model_key *key = &keys->key[i];
        if (key->forgotten_ns != 0 || !model_begins(key->name, prefix)) continue;
        all++;
        if (after.length > 0 && model_compare(key->name, after) <= 0) continue;
        uint32_t bytes = (uint32_t)sizeof(struct wire_key) + key->name.length;
        bytes = (bytes + (values ? key->value.length : 0) + 7u) & ~7u;
        if (values && key->upload != 0 && listed == 0) status = WIRE_TOO_LARGE;
        full |= (values && key->upload != 0) || bytes > room ||
                (o->asked.count != 0 && listed == o->asked.count);
        if (full) continue;
        room -= bytes;
        well = well && listed < o->list.count &&
               is_key(oracle, &oracle->history->parts[o->list.first + listed], key, values);
        listed++;
    }
    return (well && o->status == status && o->total == all && listed == o->list.count) ||
           wrong(oracle, o, "so many keys, so many of them listed", all, listed);
}

// Appends the key as SCAN lists it. False: it does not fit.
static bool append_key(const struct model_key *key, bool values, char page[WIRE_ANSWER_MAX],
                       uint32_t *bytes) {
    const struct wire_key told = {key->created,
                                  key->modified,
                                  key->version,
                                  key->lease + key->deadline_ns,
                                  (uint8_t)key->name.length,
                                  model_form(key),
                                  (uint16_t)(values ? key->value.length : 0)};
    uint32_t length = PADDED((uint32_t)sizeof told + told.name_length + told.value_length);
    if (length > WIRE_ANSWER_MAX - *bytes) return false;
    memcpy(page + *bytes, &told, sizeof told);
    memcpy(page + *bytes + sizeof told, key->name.bytes, told.name_length);
    if (told.value_length > 0)
        memcpy(page + *bytes + sizeof told + told.name_length, key->value.bytes, told.value_length);
    *bytes += length;
    return true;
}

static bool check_scan(const struct oracle *oracle, const struct history_operation *o) {
    const struct history_request *asked = &o->asked;
    const struct model_keys *keys =
        asked->mode & WIRE_SCAN_INTERNAL ? &oracle->model->internal : &oracle->model->keys;
    struct model_text from = model_name(oracle->model, asked->name),
                      to = model_text(oracle->model, asked->value);
    char page[WIRE_ANSWER_MAX] = {0};
    uint32_t all = 0, bytes = 0;
    bool full = false;
    for (const struct model_key *key = keys->key; key < keys->key + keys->count; key++) {
        if (model_compare(key->name, from) < (asked->mode & WIRE_SCAN_AFTER ? 1 : 0) ||
            (to.length > 0 && model_compare(key->name, to) >= 0) || all++ < asked->skip)
            continue;
        full = full || (asked->count != 0 && all - asked->skip > asked->count) ||
               !append_key(key, !(asked->mode & WIRE_SCAN_NAMES), page, &bytes);
    }
    return (o->status == WIRE_OK && o->total == all &&
            is_text(oracle, o->value, (struct model_text){page, bytes})) ||
           wrong(oracle, o, "so many keys, so many bytes of them listed", all, bytes);
}

static bool check_bytes_of_part(const struct oracle *oracle, const struct history_operation *o,
                                bool readable) {
    const struct model_part *part = model_find_part(oracle->model, o->asked.upload, o->asked.count);
    if (!readable || part == NULL)
        return o->status == WIRE_NOT_FOUND || wrong(oracle, o, "no such part", 0, 0);
    return (o->status == WIRE_OK && is_text(oracle, o->value, part->bytes)) ||
           wrong(oracle, o, "other bytes", part->bytes.length, 0);
}

static bool check_part(const struct oracle *oracle, const struct history_operation *o) {
    struct model_text name = model_name(oracle->model, o->asked.name);
    const struct model_key *key = model_key(&oracle->model->keys, name);
    const struct model_upload *upload = model_find_upload(oracle->model, o->asked.upload);
    bool retired = upload != NULL && upload->retired && model_compare(upload->name, name) == 0;
    if (retired && !oracle->model->knows_retired && o->status == WIRE_NOT_FOUND) return true;
    return check_bytes_of_part(oracle, o,
                               retired || (key != NULL && key->upload == o->asked.upload));
}

static bool check_results(const struct oracle *oracle, const struct history_operation *o) {
    const struct model_upload *upload = model_find_upload(oracle->model, o->asked.upload);
    return check_bytes_of_part(
        oracle, o, upload != NULL && upload->kind == WIRE_UPLOAD_OPERAND && !upload->ended);
}

static bool check_barrier(const struct oracle *oracle, const struct history_operation *o) {
    struct wire_barrier told = {0};
    if (o->value.length == sizeof told)
        memcpy(&told, history_bytes(oracle->history, o->value), sizeof told);
    return (told.changed == oracle->model->changed && told.touched == oracle->model->touched) ||
           wrong(oracle, o, "changed, touched", oracle->model->changed, oracle->model->touched);
}

// ---------------------------------------------------------------- lists, as in sim_told.c

static bool check_listed_keys(const struct oracle *oracle, const struct history_operation *o) {
    const struct model *m = oracle->model;
    const struct model_keys *keys =
        o->asked.mode == WIRE_LISTING_DECISIONS ? &m->decisions : &m->keys;
    const struct history_part *parts = oracle->history->parts;
    struct model_text from = model_name(m, o->asked.name), to = model_text(m, o->asked.value);
    struct model_text after = model_text(m, parts[o->asked.list.first].text);
    bool is_range = wire_listing_is_range(o->asked.mode);
    uint32_t all = 0, later = 0, listed = 0;
    for (const struct model_key *key = keys->key; key < keys->key + keys->count; key++) {
        bool is_inside = is_range ? model_compare(key->name, from) >= 0 &&
                                        (to.length == 0 || model_compare(key->name, to) < 0)
                                  : model_begins(key->name, from);
        all += is_inside && key->forgotten_ns == 0;
        if (!is_inside || key->forgotten_ns != 0 || model_compare(key->name, after) <= 0) continue;
        if (++later > o->asked.most && o->asked.most != 0) continue;
        const struct history_part *part = &parts[o->list.first + listed];
        if (++listed > o->list.count || !is_text(oracle, part->text, key->name) ||
            part->a != key->created || part->b != key->modified || part->c != key->version ||
            part->d != key->lease)
            return wrong(oracle, o, "another key at this place, with revision", listed,
                         key->modified);
    }
    return (listed == o->list.count && o->total == (is_range ? later : all) &&
            o->next_page == (listed < later)) ||
           wrong(oracle, o, "so many keys, so many of them listed", all, listed);
}

static bool check_listed_claims(const struct oracle *oracle, const struct history_operation *o) {
    const struct model *m = oracle->model;
    const struct history_part *parts = &oracle->history->parts[o->list.first];
    uint32_t count = 0;
    for (const struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++) {
        if (oracle->history->names[c->name].space != o->asked.mode) continue;
        uint32_t at = 0;
        while (at < o->list.count && !(is_claim(oracle, &parts[at], c) &&
                                       is_text(oracle, parts[at].text, model_name(m, c->name))))
            at++;
        if (at == o->list.count)
            return wrong(oracle, o, "a further claim, token", c->claim, c->token);
        count++;
    }
    return count == o->list.count || wrong(oracle, o, "so many claims", count, 0);
}

static bool check_list(const struct oracle *oracle, const struct history_operation *o) {
    if (wire_listing_has_keys(o->asked.mode)) return check_listed_keys(oracle, o);
    if (o->asked.mode != WIRE_LISTING_LEASES) return check_listed_claims(oracle, o);
    return check_leases(oracle, o) &&
           (o->list.count == o->total || wrong(oracle, o, "so many leases", o->total, 0));
}

// ---------------------------------------------------------------- all reads

static const struct {
    uint16_t op;
    bool (*oracle)(const struct oracle *oracle, const struct history_operation *o);
} reads[] = {
    {WIRE_OP_LEASE_TTL, check_ttl},        {WIRE_OP_LEASE_LIST, check_leases},
    {WIRE_OP_HOLDERS, check_claims},       {WIRE_OP_QUEUE, check_claims},
    {WIRE_OP_CLAIM, check_claim},          {WIRE_OP_CHECK, check_token},
    {WIRE_OP_LEADER, check_leader},        {WIRE_OP_GET, check_get},
    {WIRE_OP_RANGE, check_range},          {WIRE_OP_SCAN, check_scan},
    {WIRE_OP_READ_PART, check_part},       {WIRE_OP_BARRIER, check_barrier},
    {WIRE_OP_READ_RESULTS, check_results}, {WIRE_OP_LIST, check_list},
};

bool oracle_read(const struct oracle *oracle, const struct history_operation *o) {
    if (o->asked.name == HISTORY_NO_NAME && oracle->history->lost > 0)
        return true; // no room for it
    for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++)
        if (reads[i].op == o->asked.op) return reads[i].oracle(oracle, o);
    return verdict_refuse(oracle->verdict, "the model does not know the read %s",
                          history_op_name(o->asked.op));
}
