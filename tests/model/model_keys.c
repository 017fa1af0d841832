// See model.h: keys and decisions, each a list sorted by name; transactions.
#include "model.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <string.h>

#define SECOND 1000000000ull

// Place of the first key whose name is not before this one.
static uint32_t key_place(const struct model_keys *keys, struct model_text name) {
    uint32_t low = 0, high = keys->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (model_compare(keys->key[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct model_key *model_key(struct model_keys *keys, struct model_text name) {
    uint32_t at = key_place(keys, name);
    bool found = at < keys->count && model_compare(keys->key[at].name, name) == 0;
    return found ? &keys->key[at] : NULL;
}

// The tables that have no room for a new value (`creates`: for a new key). 0: none is full.
static uint32_t full_tables(struct model *m, const struct model_keys *keys, bool creates) {
    uint32_t count = m->keys.count + m->internal.count;
    uint32_t full = model_lacks_room(m) ? 1u << WIRE_TABLE_PIECE : 0;
    if (m->level == 0) count += m->decisions.count; // later these have room of their own
    if (keys->count == MODEL_KEYS) m->beyond = true;
    if (creates && ((keys == &m->keys || m->level == 0) && count >= m->limits.keys))
        full |= 1u << WIRE_TABLE_KEY;
    return full;
}

// Is a value of this length too much for full disks? A transaction counts as a whole.
static bool fills_disk(const struct model *m, const struct model_key *key, uint32_t length) {
    return model_cannot_grow(m) && !m->in_txn &&
           (key == NULL || model_pieces(length) > model_pieces(key->value.length));
}

// As docs/reference/data-directory.md counts them.
uint64_t model_key_bytes(struct model_text name, uint32_t value_length) {
    return 96 + 64 * (model_pieces(value_length) +
                      model_pieces(name.length > 38 ? name.length - 38 : 0));
}

static uint64_t bytes_of_keys(const struct model_keys *keys) {
    uint64_t bytes = 0;
    for (const struct model_key *key = keys->key; key < keys->key + keys->count; key++)
        bytes += model_key_bytes(key->name, key->value.length);
    return bytes;
}

static struct model_answer refuse_full(uint32_t full) {
    return (struct model_answer){.status = WIRE_FULL, .full = full};
}

static struct model_key *add_key(struct model *m, struct model_keys *keys, struct model_text name) {
    uint32_t at = key_place(keys, name);
    struct model_key *key = &keys->key[at];
    if (m->beyond) return key; // any: it no longer matters
    memmove(key + 1, key, (keys->count++ - at) * sizeof *key);
    *key = (struct model_key){.name = name, .created = m->index};
    return key;
}

uint8_t model_form(const struct model_key *key) {
    return key->tag | (key->upload != 0 ? WIRE_FORM_LARGE : 0) |
           (key->deadline_ns != 0 ? WIRE_FORM_EXPIRES : 0);
}

static void report_key(struct model *m, const struct model_key *key, uint8_t what, uint8_t space) {
    bool valued = what == WIRE_WHAT_PUT || what == WIRE_WHAT_DECIDED;
    bool formed = valued && m->fed;
    if (space == WIRE_SPACE_KEY) m->changed = m->index;
    if (space != WIRE_SPACE_DECISION) m->touched = m->index;
    model_happened(m, (struct model_event){.lease = key->lease + (formed ? key->deadline_ns : 0),
                                           .form = formed ? model_form(key) : 0,
                                           .token = key->version,
                                           .name = key->name,
                                           .value = valued ? key->value : (struct model_text){0},
                                           .what = what,
                                           .space = space});
}

static uint8_t space_of(const struct model *m, const struct model_keys *keys) {
    return keys == &m->internal ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
}

// A transaction may still be undone, so it ends its uploads when it is complete.
static void release_upload(struct model *m, const struct model_key *key, uint64_t next) {
    if (key->upload != 0 && key->upload != next && !m->in_txn)
        model_end_upload(m, model_find_upload(m, key->upload));
}

struct model_key *model_write_key(struct model *m, struct model_keys *keys, struct model_key to) {
    struct model_key *key = model_key(keys, to.name);
    if (keys->count == MODEL_KEYS) m->beyond = true;
    if (key == NULL) key = add_key(m, keys, to.name);
    if (m->beyond) return keys->key;
    release_upload(m, key, to.upload);
    to.created = key->created;
    to.modified = m->index;
    to.version = key->version + 1;
    *key = to;
    report_key(m, key, WIRE_WHAT_PUT, space_of(m, keys));
    return key;
}

static struct model_answer changed(struct model *m, struct model_key to) {
    const struct model_key *key = model_write_key(m, &m->keys, to);
    return (struct model_answer){.revision = m->index, .version = key->version};
}

// A transaction asks when it is complete.
static bool must_wait(struct model *m, struct model_text name) {
    return !m->in_txn && model_is_cached(m, name, 0);
}

static struct model_answer conflict(const struct model_key *key) {
    struct model_answer answer = {.status = WIRE_CONFLICT};
    if (key != NULL) answer.revision = key->modified, answer.version = key->version;
    return answer;
}

// ---------------------------------------------------------------- one key

struct put {
    struct model_text name, value;
    uint64_t lease, version;
    uint8_t mode;
};

static struct model_answer put_key(struct model *m, const struct put *p) {
    struct model_key *key = model_key(&m->keys, p->name);
    uint16_t status = p->lease != 0 ? model_lease_status(m, p->lease) : WIRE_OK;
    if (status != WIRE_OK) return model_refusal(status);
    if (p->mode == WIRE_PUT_REPLACE && key == NULL) return model_refusal(WIRE_NOT_FOUND);
    if (p->mode == WIRE_PUT_CREATE && key != NULL) return conflict(key);
    if (p->version != 0 && (key == NULL || key->version != p->version)) return conflict(key);
    if (fills_disk(m, key, p->value.length)) return refuse_full(MODEL_DISK_FULL);
    uint32_t full = full_tables(m, &m->keys, key == NULL);
    if (full != 0) return refuse_full(full);
    if (must_wait(m, p->name)) return model_refusal(WIRE_BUSY);
    return changed(m, (struct model_key){.name = p->name, .value = p->value, .lease = p->lease});
}

static void remove_key(struct model_keys *keys, struct model_key *key) {
    uint32_t behind = (uint32_t)(&keys->key[keys->count--] - key) - 1;
    memmove(key, key + 1, behind * sizeof *key);
}

void model_remove_key(struct model *m, struct model_keys *keys, struct model_key *key,
                      uint8_t what) {
    release_upload(m, key, 0);
    report_key(m, key, what, space_of(m, keys));
    remove_key(keys, key);
}

static struct model_answer delete (struct model *m, struct model_text name, uint64_t version) {
    struct model_key *key = model_key(&m->keys, name);
    if (key == NULL) return model_refusal(WIRE_NOT_FOUND);
    if (version != 0 && key->version != version) return conflict(key);
    if (must_wait(m, name)) return model_refusal(WIRE_BUSY);
    struct model_answer answer = {.revision = m->index, .version = key->version};
    model_remove_key(m, &m->keys, key, WIRE_WHAT_DELETED);
    return answer;
}

bool model_read_number(struct model_text text, int64_t *number) {
    char digits[24] = "", again[24];
    if (text.length == 0 || text.length >= sizeof digits) return false;
    memcpy(digits, text.bytes, text.length);
    if (sscanf(digits, "%" SCNd64, number) != 1) return false;
    snprintf(again, sizeof again, "%" PRId64, *number);
    return strcmp(digits, again) == 0 && strlen(digits) == text.length;
}

struct model_text model_number(struct model *m, int64_t number) {
    char digits[24];
    return model_keep(m, digits, (uint32_t)snprintf(digits, sizeof digits, "%" PRId64, number));
}

static struct model_answer set_number(struct model *m, struct model_text name, int64_t number) {
    struct model_key *key = model_key(&m->keys, name);
    if (fills_disk(m, key, 1)) return refuse_full(MODEL_DISK_FULL); // a number takes one piece
    uint32_t full = full_tables(m, &m->keys, key == NULL);
    if (full != 0) return refuse_full(full);
    if (must_wait(m, name)) return model_refusal(WIRE_BUSY);
    struct model_answer answer =
        changed(m, (struct model_key){.name = name,
                                      .value = model_number(m, number),
                                      .lease = key != NULL ? key->lease : 0,
                                      .deadline_ns = key != NULL ? key->deadline_ns : 0});
    answer.sum = (uint64_t)number;
    return answer;
}

static struct model_answer add_to_key(struct model *m, struct model_text name, int64_t addend) {
    const struct model_key *key = model_key(&m->keys, name);
    int64_t sum = 0;
    if (key != NULL && !model_read_number(key->value, &sum)) return model_refusal(WIRE_MISMATCH);
    if (ckd_add(&sum, sum, addend)) return model_refusal(WIRE_MISMATCH);
    return set_number(m, name, sum);
}

// ---------------------------------------------------------------- decisions

struct model_answer model_decide(struct model *m, const struct history_request *r) {
    struct model_text name = model_name(m, r->name);
    struct model_key *decision = model_key(&m->decisions, name);
    bool decides = decision == NULL;
    if (decides) {
        if (model_cannot_grow(m)) return refuse_full(MODEL_DISK_FULL);
        uint32_t full = full_tables(m, &m->decisions, true);
        if (full != 0) return refuse_full(full | 1u << WIRE_TABLE_DECISION);
        decision = add_key(m, &m->decisions, name);
        decision->value = model_text(m, r->value);
        decision->modified = m->index;
        decision->version = 1;
        report_key(m, decision, WIRE_WHAT_DECIDED, WIRE_SPACE_DECISION);
    }
    return (struct model_answer){.status = decision->forgotten_ns != 0 ? WIRE_COMPACTED : WIRE_OK,
                                 .revision = decision->created,
                                 .ours = decides,
                                 .value = decision->value};
}

// Deletes the value, but the name stays closed.
static void close_name(struct model *m, struct model_key *decision) {
    report_key(m, decision, WIRE_WHAT_DELETED, WIRE_SPACE_DECISION);
    decision->value = (struct model_text){0};
    decision->modified = m->index;
    decision->forgotten_ns = m->time_ns;
}

struct model_answer model_forget(struct model *m, const struct history_request *r) {
    struct model_key *decision = model_key(&m->decisions, model_name(m, r->name));
    if (decision == NULL || decision->forgotten_ns != 0) return model_refusal(WIRE_NOT_FOUND);
    struct model_answer answer = {.revision = decision->created};
    if (r->revision != 0 && r->revision != decision->created) {
        answer.status = WIRE_CONFLICT;
        return answer;
    }
    close_name(m, decision);
    return answer;
}

struct model_answer model_forget_prefix(struct model *m, const struct history_request *r) {
    struct model_answer answer = {0};
    for (struct model_key *key = m->decisions.key; key < m->decisions.key + m->decisions.count;
         key++) {
        if (key->forgotten_ns != 0 || !model_begins(key->name, model_name(m, r->name))) continue;
        if (answer.total == 1024) return (struct model_answer){.next_page = 1, .total = 1024};
        close_name(m, key);
        answer.total++;
    }
    return answer;
}

bool model_free_name(struct model *m) {
    struct model_key *first = NULL;
    for (struct model_key *key = m->decisions.key; key < m->decisions.key + m->decisions.count;
         key++)
        if (key->forgotten_ns != 0 && (first == NULL || key->modified < first->modified))
            first = key;
    // The service counts whole seconds.
    if (first == NULL || m->time_ns - first->forgotten_ns < 59 * SECOND) return false;
    remove_key(&m->decisions, first);
    return true;
}

// ---------------------------------------------------------------- transactions

bool model_relates(int order, uint8_t relation) {
    switch (relation) {
    case WIRE_EQUAL:
        return order == 0;
    case WIRE_NOT_EQUAL:
        return order != 0;
    case WIRE_LESS:
        return order < 0;
    default:
        return order > 0;
    }
}

bool model_token_holds(struct model *m, uint16_t name, uint64_t token, bool exclusively) {
    for (const struct model_claim *c = m->claims; c < m->claims + m->claim_count; c++)
        if (c->name == name && c->token == token && token != 0 &&
            (!exclusively || c->mode == WIRE_MODE_EXCLUSIVE) &&
            model_is_alive(m, model_lease(m, c->lease)))
            return true;
    return false;
}

// A value that is in no upload has one part. The parts after the last one are empty.
static struct model_text part_of(const struct model *m, struct model_text value, uint64_t upload,
                                 uint32_t number) {
    const struct model_part *part = model_find_part(m, upload, number);
    return part != NULL ? part->bytes : upload == 0 && number == 0 ? value : (struct model_text){0};
}

int model_compare_value(struct model *m, const struct model_key *key, struct model_text other,
                        uint64_t operand) {
    for (uint32_t number = 0;; number++) {
        struct model_text ours = part_of(m, key->value, key->upload, number);
        int order = model_compare(ours, part_of(m, other, operand, number));
        if (order != 0 || ours.length == 0) return order;
    }
}

static bool compare_holds(struct model *m, const struct history_part *part) {
    const struct model_key *key = model_key(&m->keys, model_name(m, part->name));
    uint64_t number = 0;
    switch (part->what) {
    case WIRE_COMPARE_LOCK:
    case WIRE_COMPARE_LEADER:
    case WIRE_COMPARE_EXCLUSIVE:
        return model_token_holds(m, part->name, part->a, part->what == WIRE_COMPARE_EXCLUSIVE) ==
               (part->how == WIRE_EQUAL);
    case WIRE_COMPARE_VALUE:
        return key != NULL &&
               model_relates(model_compare_value(m, key, model_text(m, part->text), 0), part->how);
    case WIRE_COMPARE_VERSION:
        if (key != NULL) number = key->version;
        break;
    default:
        if (key != NULL) number = key->modified;
        break;
    }
    return model_relates((number > part->a) - (number < part->a), part->how);
}

// What a GET finds. *room is what the answer has left for values.
static struct model_answer get_key(struct model *m, struct model_text name, uint32_t *room) {
    const struct model_key *key = model_key(&m->keys, name);
    if (key == NULL) return model_refusal(WIRE_NOT_FOUND);
    struct model_answer answer = {.revision = key->modified, .version = key->version};
    uint32_t bytes = (key->value.length + 7u) & ~7u;
    if (bytes > *room || key->upload != 0) {
        answer.status = WIRE_TOO_LARGE;
        return answer;
    }
    *room -= bytes;
    answer.value = key->value;
    return answer;
}

static struct model_answer act(struct model *m, const struct history_part *part, uint32_t *room) {
    struct model_text name = model_name(m, part->name);
    switch (part->what) {
    case WIRE_OP_PUT:
        return put_key(m, &(struct put){.name = name,
                                        .value = model_text(m, part->text),
                                        .lease = part->a,
                                        .mode = part->how});
    case WIRE_OP_ADD:
        return add_to_key(m, name, (int64_t)part->b);
    case WIRE_OP_DELETE:
        return delete (m, name, 0);
    default:
        return get_key(m, name, room);
    }
}

static void copy_keys(struct model_keys *to, const struct model_keys *from) {
    to->count = from->count;
    memcpy(to->key, from->key, from->count * sizeof from->key[0]);
}

static void release_uploads_after_txn(struct model *m) {
    for (const struct model_key *was = m->before.key; was < m->before.key + m->before.count;
         was++) {
        const struct model_key *key = was->upload != 0 ? model_key(&m->keys, was->name) : NULL;
        release_upload(m, was, key != NULL ? key->upload : 0);
    }
}

// From level 14 on, no action changes a key whose value an earlier GET could not return.
static bool would_lose_value(const struct model *m, const struct history_part *first,
                             const struct history_part *part, const struct model_answer *answer) {
    const struct model_result *result = &m->results[answer->first_result];
    for (const struct history_part *p = first; p < part; p++) {
        if (p->more == answer->succeeded) continue;
        if (result++->status == WIRE_TOO_LARGE &&
            model_compare(model_name(m, p->name), model_name(m, part->name)) == 0)
            return m->level >= 14 && part->what != WIRE_OP_GET;
    }
    return false;
}

static bool has_changed_cached_key(struct model *m) {
    bool found = false;
    for (const struct model_key *key = m->keys.key; key < m->keys.key + m->keys.count; key++)
        found |= key->modified == m->index && model_is_cached(m, key->name, 0);
    for (const struct model_key *was = m->before.key; was < m->before.key + m->before.count; was++)
        found |= model_key(&m->keys, was->name) == NULL && model_is_cached(m, was->name, 0);
    return found;
}

struct model_answer model_txn(struct model *m, const struct history_request *r) {
    const struct history_part *part = &m->history->parts[r->list.first],
                              *end = part + r->list.count;
    struct model_answer answer = {
        .revision = m->index, .succeeded = 1, .first_result = m->result_count};
    uint32_t events = m->event_count, room = WIRE_VALUE_MAX;
    uint64_t was_changed = m->changed, was_touched = m->touched;
    for (; part < end && part->what < WIRE_COMPARES; part++)
        if (!compare_holds(m, part)) answer.succeeded = 0;
    for (const struct history_part *p = part; p < end; p++)
        if (p->more != answer.succeeded) room -= sizeof(struct wire_result);
    copy_keys(&m->before, &m->keys); // all of a branch happens, or nothing
    struct model_answer failed = {0};
    for (const struct history_part *first = part; part < end; part++) {
        if (part->more == answer.succeeded) continue; // of the other branch
        m->action = answer.result_count;
        m->in_txn = true;
        struct model_answer one = would_lose_value(m, first, part, &answer)
                                      ? model_refusal(WIRE_TOO_LARGE)
                                      : act(m, part, &room);
        m->in_txn = false;
        // To read or delete a key that does not exist is no failure, nor is a value too long to
        // tell.
        bool may_miss = part->what == WIRE_OP_DELETE && one.status == WIRE_NOT_FOUND;
        if (one.status != WIRE_OK && part->what != WIRE_OP_GET && !may_miss) {
            failed = one;
            break;
        }
        if (m->result_count == MODEL_RESULTS) m->beyond = true;
        if (m->beyond) return answer;
        m->results[m->result_count++] =
            (struct model_result){one.revision, one.version, one.value, one.status};
        answer.result_count++;
    }
    m->action = answer.result_count; // the results need room too
    if (failed.status == WIRE_OK && model_lacks_room(m))
        failed = refuse_full(1u << WIRE_TABLE_PIECE);
    if (failed.status == WIRE_OK && model_cannot_grow(m) &&
        bytes_of_keys(&m->keys) > bytes_of_keys(&m->before))
        failed = refuse_full(MODEL_DISK_FULL);
    if (failed.status == WIRE_OK && has_changed_cached_key(m)) failed = model_refusal(WIRE_BUSY);
    if (failed.status == WIRE_OK) {
        release_uploads_after_txn(m);
        return answer;
    }
    m->changed = was_changed, m->touched = was_touched;
    copy_keys(&m->keys, &m->before);
    m->event_count = events;
    return (struct model_answer){
        .status = failed.status, .blocking = answer.result_count, .full = failed.full};
}

// ---------------------------------------------------------------- keys, one at a time

struct model_answer model_put(struct model *m, const struct history_request *r) {
    struct put p = {.name = model_name(m, r->name),
                    .value = model_text(m, r->value),
                    .lease = r->lease,
                    .version = r->version,
                    .mode = r->mode};
    if (r->mode == WIRE_PUT_SEQUENTIAL) {
        char name[WIRE_NAME_MAX + 1];
        memcpy(name, p.name.bytes, p.name.length);
        int digits = snprintf(&name[p.name.length], sizeof name - p.name.length, "%0*" PRIu64,
                              (int)WIRE_SEQUENTIAL_DIGITS, m->index);
        p.name = model_keep(m, name, p.name.length + (uint32_t)digits);
    }
    return put_key(m, &p);
}

struct model_answer model_delete(struct model *m, const struct history_request *r) {
    return delete (m, model_name(m, r->name), r->version);
}

struct model_answer model_add(struct model *m, const struct history_request *r) {
    return add_to_key(m, model_name(m, r->name), (int64_t)r->addend);
}

struct model_answer model_raise(struct model *m, const struct history_request *r) {
    struct model_text name = model_name(m, r->name);
    const struct model_key *key = model_key(&m->keys, name);
    int64_t least = (int64_t)r->amount, number = 0;
    if (key != NULL && !model_read_number(key->value, &number)) return model_refusal(WIRE_MISMATCH);
    if (key != NULL && number >= least)
        return (struct model_answer){.revision = key->modified, .sum = (uint64_t)number};
    return set_number(m, name, least);
}

static void end_keys(struct model *m, struct model_keys *keys, uint64_t lease) {
    for (uint32_t i = 0; i < keys->count;) {
        if (keys->key[i].lease == lease)
            model_remove_key(m, keys, &keys->key[i], WIRE_WHAT_ENDED);
        else
            i++;
    }
}

void model_end_keys(struct model *m, uint64_t lease) {
    end_keys(m, &m->keys, lease);
    end_keys(m, &m->internal, lease);
}
