// Writes the records of one revision into the stream of a list, while the state changes.
//
// A list walks through the names of keys, or through the slots of claims or leases, as far as its
// client has asked. It leaves out whatever is newer than its revision. Before an entry first
// changes a record that the walk has not reached, that record is written at once (copy on
// write). So each record is written once, and no writer ever waits for a reader.
#include "machine/access/access.h"
#include "machine/apply/list_private.h"
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"
#include "machine/sessions/sessions.h"

// One call looks at no more than this many records. Each can cost a few cache misses.
#define LOOKED_AT_MAX  4096u
#define BYTES_PER_WORK 512u

bool list_is_outdated(const struct machine *m, const struct open_list *list, uint64_t time_ns) {
    bool has_roles = wire_stamp_owner(list->stamp) >= WIRE_OWNER_FIRST;
    return time_ns > list->used_ns + WIRE_LIST_IDLE_MS * MS_NS ||
           (list->is_copying && has_roles && m->newest.access > list->revision);
}

// ---------------------------------------------------------------- keys

static uint8_t space_of(const struct open_list *list) {
    return list->listing == WIRE_LISTING_RANGE ? WIRE_SPACE_KEY : list->listing;
}

static const struct tree *tree_of(const struct machine *m, const struct open_list *list) {
    return space_of(list) == WIRE_SPACE_KEY        ? &m->names
           : space_of(list) == WIRE_SPACE_DECISION ? &m->decided
                                                   : &m->internal;
}

static uint64_t revision_of(const struct key *key) { // a new key gets `modified` after `created`
    return max_u64(key->created, key->modified);
}

static void set_bound(struct list_bound *bound, const void *name, uint32_t length) {
    bound->length = (uint8_t)length;
    memcpy(bound->bytes, name, length);
}

static void set_bound_to_key(const struct machine *m, struct list_bound *bound, uint32_t slot) {
    bound->length = key_at(m, slot)->label.length;
    label_copy(m, &key_at(m, slot)->label, bound->bytes);
}

static int compare_bounds(const struct list_bound *a, const struct list_bound *b) {
    int order = memcmp(a->bytes, b->bytes, min_u32(a->length, b->length));
    return order != 0 ? order : a->length - b->length;
}

// The keys between the bounds that the client may read. Returns the number of spans.
static uint32_t find_spans(const struct machine *m, const struct open_list *list,
                           struct tree_span spans[ACCESS_PREFIXES_MAX]) {
    const struct key_bounds bounds = {list->from.bytes, list->to.bytes, list->from.length,
                                      list->to.length, list->flags & WIRE_LISTING_AFTER};
    return key_readable_spans(m, tree_of(m, list), list->stamp, bounds, spans);
}

static uint32_t count_keys(const struct machine *m, const struct open_list *list) {
    struct tree_span spans[ACCESS_PREFIXES_MAX];
    uint32_t keys = 0;
    for (uint32_t i = find_spans(m, list, spans); i-- > 0;) keys += spans[i].keys;
    return keys;
}

static void keep_first_keys(const struct machine *m, struct open_list *list, uint32_t most) {
    struct tree_span spans[ACCESS_PREFIXES_MAX], *span = spans;
    struct tree_walk walk;
    (void)find_spans(m, list, spans);
    list->left = most;
    list->more = true;
    for (; most >= span->keys; span++) most -= span->keys;
    tree_walk(&walk, tree_of(m, list), span->before + most);
    set_bound_to_key(m, &list->to, tree_next(&walk));
}

static void bound_prefix(const struct machine *m, struct open_list *list,
                         const struct list_bound *after) {
    struct list_bound *to = &list->to;
    *to = list->from;
    while (to->length > 0 && to->bytes[to->length - 1] == UINT8_MAX) to->length--;
    if (to->length > 0) to->bytes[to->length - 1]++;
    list->total = count_keys(m, list);
    if (compare_bounds(after, &list->from) < 0) return;
    list->from = *after;
    list->flags |= WIRE_LISTING_AFTER;
}

static void begin_keys(const struct machine *m, struct open_list *list,
                       const struct wire_request *request) {
    struct list_bound value;
    set_bound(&value, wire_request_value(request), request->value_length);
    if (wire_listing_is_range(list->listing))
        list->to = value;
    else
        bound_prefix(m, list, &value);
    list->left = count_keys(m, list);
    if (wire_listing_is_range(list->listing)) list->total = list->left;
    if (request->most != 0 && request->most < list->left)
        keep_first_keys(m, list, (uint32_t)request->most);
}

static void append_large(struct machine *m, struct open_list *list, struct wire_large large) {
    uint8_t bytes[WIRE_VALUE_MAX];
    uint32_t head = upload_find(m, large.upload, UPLOAD_HEAD);
    for (uint32_t part = 0; part < wire_large_parts(large.length); part++) {
        uint32_t length = upload_copy_part(m, head, part, bytes);
        memset(bytes + length, 0, PADDED(length) - length);
        list_append(m, list, bytes, PADDED(length));
    }
}

// This and the next functions return false if the list has ended.
static bool append_key(struct machine *m, struct open_list *list, uint32_t slot) {
    _Alignas(8) uint8_t record[WIRE_ANSWER_MAX];
    const struct key *key = key_at(m, slot);
    uint32_t bytes =
        key_write_listed(m, slot, !(list->flags & WIRE_LISTING_NAMES),
                         space_of(list) == WIRE_SPACE_INTERNAL ? list->stamp : 0, record);
    bool has_large = key_form(key) & WIRE_FORM_LARGE &&
                     !(list->flags & (WIRE_LISTING_NAMES | WIRE_LISTING_NO_LARGE));
    struct wire_large large = has_large ? key_large(m, key) : (struct wire_large){};
    if (!list_reserve(m, list, bytes + PADDED(large.length))) return false;
    list_append(m, list, record, bytes);
    if (has_large) append_large(m, list, large);
    if (--list->left == 0) list_stop_copying(m, list);
    return true;
}

static bool copy_keys(struct machine *m, struct open_list *list, uint64_t length) {
    struct tree_span spans[ACCESS_PREFIXES_MAX];
    struct tree_walk walk;
    uint32_t count = find_spans(m, list, spans), slot = 0, looked_at = 0;
    for (const struct tree_span *span = spans; span < spans + count; span++) {
        tree_walk(&walk, tree_of(m, list), span->before);
        for (uint32_t i = 0; i < span->keys && list->is_copying && list->length < length &&
                             looked_at < LOOKED_AT_MAX;
             i++, looked_at++) {
            slot = tree_next(&walk);
            if (revision_of(key_at(m, slot)) <= list->revision && !append_key(m, list, slot))
                return false;
        }
    }
    assert(slot != 0 && "a key that is not in the stream still exists");
    set_bound_to_key(m, &list->from, slot);
    list->flags |= WIRE_LISTING_AFTER;
    m->lists.work += looked_at;
    return true;
}

static bool lacks_key(const struct machine *m, const struct open_list *list, uint32_t slot) {
    struct list_bound name;
    if (key_at(m, slot)->label.space != space_of(list)) return false;
    set_bound_to_key(m, &name, slot);
    return compare_bounds(&name, &list->from) >= (list->flags & WIRE_LISTING_AFTER ? 1 : 0) &&
           (list->to.length == 0 || compare_bounds(&name, &list->to) < 0) &&
           machine_may_read(m, list->stamp, space_of(list), name.bytes, name.length);
}

// ---------------------------------------------------------------- claims and leases

static uint64_t revision_in(const struct machine *m, enum machine_table table, uint32_t slot) {
    if (table == TABLE_KEY) return revision_of(key_at(m, slot));
    const struct list_table *lists = &m->lists;
    uint64_t id = table == TABLE_CLAIM ? claim_at(m, slot)->id : lease_at(m, slot)->id;
    if (!lists->has_changes) return id;
    return max_u64(id, (table == TABLE_CLAIM ? lists->claim_changes : lists->lease_changes)[slot]);
}

static bool append_slot(struct machine *m, struct open_list *list, uint32_t slot) {
    _Alignas(8) uint8_t record[WIRE_ANSWER_MAX];
    uint32_t bytes = 0;
    if (list->listing == WIRE_LISTING_LEASES) {
        const struct wire_lease lease = lease_describe(m, slot, list->time_ns);
        memcpy(record, &lease, bytes = sizeof lease);
    } else if (claim_is_listed(m, slot, list->stamp, list->listing,
                               (struct prefix){list->from.bytes, list->from.length})) {
        bytes = claim_write_place(m, list->time_ns, slot, record, sizeof record);
    }
    if (!list_reserve(m, list, bytes)) return false;
    list_append(m, list, record, bytes);
    if (--list->left == 0) list_stop_copying(m, list);
    return true;
}

// A free slot costs far less than a record.
static bool copy_slots(struct machine *m, struct open_list *list, uint64_t length) {
    enum machine_table table = list_table_of(list);
    uint32_t cost = 0;
    while (list->is_copying && list->length < length && cost < 16 * LOOKED_AT_MAX) {
        uint32_t slot = list->slot++;
        assert(slot <= m->pools[table].high && "a record that is not in the stream still exists");
        bool is_live = pool_is_live(&m->pools[table], slot);
        cost += is_live ? 16 : 1;
        if (is_live && revision_in(m, table, slot) <= list->revision && !append_slot(m, list, slot))
            return false;
    }
    m->lists.work += cost / 16;
    return true;
}

// ---------------------------------------------------------------- all kinds

// The entry is about to change this record, or to free it.
static void save_record(struct machine *m, enum machine_table table, uint32_t slot) {
    struct list_table *lists = &m->lists;
    uint64_t revision = revision_in(m, table, slot);
    bool is_lacked = false;
    EACH_LIST(m, list) {
        if (!list->is_copying || list_table_of(list) != table) continue;
        if (list_is_outdated(m, list, m->head.time_ns)) {
            list_end(m, list);
        } else if (revision <= list->revision &&
                   (table == TABLE_KEY ? lacks_key(m, list, slot) : slot >= list->slot)) {
            uint64_t before = list->length;
            (void)(table == TABLE_KEY ? append_key : append_slot)(m, list, slot);
            m->work += (list->length - before) / BYTES_PER_WORK;
            is_lacked = true;
        }
    }
    if (!is_lacked || table == TABLE_KEY) return;
    (table == TABLE_CLAIM ? lists->claim_changes : lists->lease_changes)[slot] = m->number;
    lists->has_changes = true;
}

void list_begin(struct machine *m, struct open_list *list, const struct wire_request *request,
                uint64_t time_ns) {
    *list = (struct open_list){.revision = m->number,
                               .time_ns = time_ns,
                               .used_ns = time_ns,
                               .stamp = request->head.flags,
                               .slot = 1,
                               .listing = request->mode,
                               .flags = (uint8_t)request->count};
    set_bound(&list->from, wire_request_name(request), request->name_length);
    enum machine_table table = list_table_of(list);
    if (table == TABLE_KEY)
        begin_keys(m, list, request);
    else
        list->left = m->pools[table].used;
    if (table == TABLE_LEASE) list->total = list->left;
    list->is_copying = list->left > 0;
    m->lists.copying[table] += list->is_copying;
    m->lists.save = save_record;
}

bool list_copy(struct machine *m, struct open_list *list, uint64_t length) {
    if (!list->is_copying || list->length >= length) return true;
    uint64_t before = list->length;
    bool is_open = (list_table_of(list) == TABLE_KEY ? copy_keys : copy_slots)(m, list, length);
    m->lists.work += (list->length - before) / BYTES_PER_WORK;
    return is_open;
}
