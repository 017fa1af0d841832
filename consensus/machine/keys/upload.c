// Uploads: large values and long lists of steps, which arrive in parts (commit.h).
//
// The head and the parts of an upload are records in the table of keys, so snapshots need nothing new for them.
// They have their own room and index, and are in no tree. A commit binds an upload to a key by changing only
// the head. Unless it is bound, the head has a deadline, and EXPIRE_KEYS frees it, a few parts at a time.
//
// An open upload counts for its owner as one key with its whole length. For that, an identity may use twice
// its quotas, so that it can replace what it has. The commit then checks the quotas themselves.
//
// Operands and stored results have the kind WIRE_UPLOAD_VALUE and the role UPLOAD_PRIVATE.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

// Stored results are for no key, but the head of a value needs a name.
static const uint8_t results_name[] = {0};

uint32_t upload_find(const struct machine *m, uint64_t id, uint64_t part) {
    const struct upload_name name = {id, part};
    return key_find_in(m, &m->uploads, WIRE_SPACE_UPLOAD, &name, sizeof name);
}

bool upload_is_for(const struct machine *m, const struct key *head, const void *name,
                   uint32_t length) {
    return head->value_length == length && text_equals(m, head->value, name, length);
}

// The `mode` of the requests that could have made it.
static enum wire_upload mode_of(const struct key *head) {
    bool operand = head->upload.kind == WIRE_UPLOAD_VALUE && upload_is_private(head);
    return operand ? WIRE_UPLOAD_OPERAND : head->upload.kind;
}

// A pinned value only counts for its owner. It can have other readers.
static bool is_foreign(const struct machine *m, const struct key *head) {
    return access_is_foreign(m->owner, head->owner) && !upload_is_pinned(head);
}

// ---------------------------------------------------------------- records

void upload_index(struct machine *m, uint32_t slot) {
    index_add(&m->uploads, key_at(m, slot)->label.hash, slot);
    m->upload_records++;
}

void upload_charge_private(struct machine *m, const struct key *head, int64_t sign) {
    if (head->owner == 0 || !(upload_is_private(head) || upload_is_pinned(head))) return;
    m->owners[head->owner].private_keys += (uint64_t)sign;
    m->owners[head->owner].private_bytes += (uint64_t)(sign * key_bytes(head));
}

static uint32_t record_create(struct machine *m, struct upload_name name, const void *value,
                              uint16_t length) {
    limits_update_shared(m);
    m->pools[TABLE_KEY].limit++; // like limits_update_shared() after upload_index()
    uint32_t slot = pool_take(&m->pools[TABLE_KEY]);
    struct key *record = key_at(m, slot);
    *record = (struct key){.created = m->number,
                           .modified = m->number,
                           .value = text_store(m, value, length),
                           .value_length = length};
    label_store(m, &record->label, label_hash(WIRE_SPACE_UPLOAD, &name, sizeof name),
                WIRE_SPACE_UPLOAD, &name, sizeof name);
    upload_index(m, slot);
    return slot;
}

// The caller updates the limits.
static void record_destroy(struct machine *m, uint32_t slot) {
    index_remove(&m->uploads, key_at(m, slot)->label.hash, slot);
    text_free(m, key_at(m, slot)->value);
    pool_free(&m->pools[TABLE_KEY], slot);
    m->upload_records--;
}

// No key ever refers to an upload with one part, so nobody needs its events.
static void write_event(struct machine *m, const struct key *head, enum wire_what what,
                        uint32_t part, const void *bytes, uint32_t length) {
    if (m->journal == NULL || mode_of(head) != WIRE_UPLOAD_VALUE || head->length <= WIRE_VALUE_MAX)
        return;
    struct wire_happened *event = journal_add(m->journal, m->number, head->value_length, length);
    event->what = (uint8_t)what;
    event->space = WIRE_SPACE_KEY;
    event->lease = upload_name_of(head).id;
    event->token = wire_part_encode(head->length, part);
    text_copy(m, head->value, event + 1, head->value_length);
    memcpy((uint8_t *)(event + 1) + head->value_length, bytes, length);
}

// ---------------------------------------------------------------- stages

static void renew(struct machine *m, uint32_t slot) {
    key_edit(m, slot)->modified = m->number;
    key_set_deadline(m, slot, m->head.time_ns + WIRE_UPLOAD_IDLE_MS * MS_NS);
}

static void enter_stage(struct machine *m, uint32_t slot, enum upload_stage stage,
                        uint64_t deadline_ns) {
    struct key *head = key_edit(m, slot);
    owner_charge_key(m, head, -1);
    upload_charge_private(m, head, -1);
    if (head->upload.stage == UPLOAD_BOUND) m->large_values[wire_large_parts(head->length)]--;
    if (stage == UPLOAD_BOUND) m->large_values[wire_large_parts(head->length)]++;
    head->owner = 0;
    head->form = 0;
    head->upload.stage = stage;
    key_set_deadline(m, slot, deadline_ns);
}

void upload_bind(struct machine *m, uint32_t slot) {
    enter_stage(m, slot, UPLOAD_BOUND, 0);
}

void upload_end(struct machine *m, uint32_t slot) {
    const struct key *head = key_at(m, slot);
    if (head->upload.stage == UPLOAD_ENDED) return;
    if (head->upload.stage == UPLOAD_BOUND && machine_has(m, FEATURE_RETIRED_VALUES)) {
        uint64_t until_ns = m->head.time_ns + wire_retired_ms(head->length) * MS_NS;
        retired_drop_old_pins(m, slot);
        enter_stage(m, slot, UPLOAD_ENDED, max_u64(until_ns, key_deadline(head)));
        retired_add(m, slot);
        return;
    }
    if (head->upload.stage == UPLOAD_OPEN) write_event(m, head, WIRE_WHAT_DROPPED, 0, "", 0);
    enter_stage(m, slot, UPLOAD_ENDED, m->head.time_ns + UPLOAD_GATHERED_NS);
}

void upload_free(struct machine *m, uint32_t slot, uint32_t *budget) {
    upload_end(m, slot);
    retired_disown(m, slot);
    struct key *head = key_edit(m, slot);
    if (upload_is_retired(head)) retired_unindex(m, slot);
    for (; head->upload.present > 0 && *budget > 0; --*budget) {
        uint32_t part = upload_find(m, upload_name_of(head).id, head->upload.freed++);
        if (part == 0) continue;
        if (head->upload.kind == WIRE_UPLOAD_STEPS)
            m->step_pieces -= text_pieces(key_at(m, part)->value_length);
        record_destroy(m, part);
        head->upload.present--;
    }
    if (head->upload.present > 0) {
        key_index_deadline(m, slot); // the leader has postponed it until a retry
        if (upload_is_retired(head)) (void)retired_index(m, slot);
    } else {
        key_set_deadline(m, slot, 0);
        record_destroy(m, slot);
    }
    limits_update_shared(m);
}

// ---------------------------------------------------------------- UPLOAD

static uint32_t length_of(const struct wire_request *request) {
    return (uint32_t)request->total * (request->mode == WIRE_UPLOAD_STEPS ? WIRE_VALUE_MAX : 1);
}

static bool may_write(const struct machine *m, uint32_t stamp) {
    return m->owner < WIRE_OWNER_FIRST || access_has_any(m, stamp, WIRE_MAY_WRITE);
}

static bool begins_private(const struct machine *m, const struct wire_request *request) {
    return request->mode == WIRE_UPLOAD_OPERAND || !may_write(m, request->head.flags);
}

// An identity that may write nothing must not be able to fill the tables, even without a quota.
static uint16_t check_private_quotas(const struct machine *m, uint32_t stamp, uint32_t length) {
    const struct owner *own = &m->owners[m->owner];
    for (uint16_t quota = WIRE_QUOTA_KEYS; quota <= WIRE_QUOTA_BYTES; quota++) {
        bool keys = quota == WIRE_QUOTA_KEYS;
        uint64_t most = max_u64(own->quotas[quota], keys ? WIRE_PRIVATE_KEYS : WIRE_PRIVATE_BYTES);
        if (owner_private_use(own, quota) + (keys ? 1 : length) > most &&
            (own->quotas[quota] != 0 || !may_write(m, stamp)))
            return WIRE_TABLE_QUOTA + quota;
    }
    return 0;
}

// What the earlier uploads of a long commit count for, if `id` continues one.
static uint64_t use_of_earlier_steps(const struct machine *m, uint64_t id, enum wire_quota quota) {
    uint64_t use = 0;
    for (uint32_t i = 1; i < WIRE_STEP_UPLOADS_MAX && machine_has(m, FEATURE_LONG_COMMITS); i++) {
        uint32_t slot = upload_find(m, id - i, UPLOAD_HEAD);
        const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
        if (head == NULL || head->owner != m->owner || upload_is_private(head) ||
            head->upload.kind != WIRE_UPLOAD_STEPS ||
            wire_large_parts(head->length) != WIRE_STEPS_MAX)
            break;
        use += quota == WIRE_QUOTA_KEYS ? 1 : (uint64_t)key_bytes(head);
    }
    return use;
}

// The steps of one commit come on top, so that an identity with small quotas can still send them.
static uint16_t check_quotas(const struct machine *m, const struct wire_request *request) {
    const struct owner *own = &m->owners[m->owner];
    if (begins_private(m, request))
        return check_private_quotas(m, request->head.flags, length_of(request));
    for (uint16_t quota = WIRE_QUOTA_KEYS; quota <= WIRE_QUOTA_BYTES; quota++) {
        uint64_t most = own->quotas[quota], after = owner_shared_use(own, quota);
        if (request->mode == WIRE_UPLOAD_VALUE)
            after += quota == WIRE_QUOTA_KEYS ? 1 : request->total;
        else if (most != 0)
            after -= use_of_earlier_steps(m, request->upload, quota);
        if (most != 0 && after > most && after - most > most) return WIRE_TABLE_QUOTA + quota;
    }
    return 0;
}

// For a part, and for the head if it `begins`. Returns 0, or what is full.
static uint16_t check_room(const struct machine *m, const struct wire_request *request,
                           bool begins) {
    uint32_t pieces =
        text_pieces(request->value_length) + (begins ? text_pieces(request->name_length) : 0);
    uint32_t for_steps = step_pieces_max(m->head.agreed.pieces);
    uint16_t quota = begins ? check_quotas(m, request) : 0;
    if (quota != 0) return quota;
    if (request->mode == WIRE_UPLOAD_STEPS)
        pieces -= min_u32(pieces, for_steps - min_u32(for_steps, m->step_pieces));
    bool fits = text_room(m, pieces) && upload_has_records(m, 1 + begins);
    return fits ? 0 : WIRE_TABLE_PIECE; // the room for records follows from [limits] pieces too
}

struct beginning {
    uint64_t id;
    const void *name;
    uint8_t name_length;
    uint32_t length;
    uint16_t kind;
    bool is_private;
};

static uint32_t create_head(struct machine *m, const struct beginning *upload) {
    uint32_t slot = record_create(m, (struct upload_name){upload->id, UPLOAD_HEAD}, upload->name,
                                  upload->name_length);
    struct key *head = key_at(m, slot);
    if (upload->is_private) head->created = UPLOAD_PRIVATE;
    head->upload.kind = upload->kind;
    head->form = WIRE_FORM_LARGE;
    head->length = upload->length & KEY_LENGTH_MASK;
    head->owner = (uint16_t)m->owner;
    owner_charge_key(m, head, 1);
    upload_charge_private(m, head, 1);
    return slot;
}

static uint32_t begin(struct machine *m, const struct wire_request *request) {
    bool steps = request->mode == WIRE_UPLOAD_STEPS;
    return create_head(m, &(struct beginning){.id = request->upload,
                                              .name = wire_request_name(request),
                                              .name_length = request->name_length,
                                              .length = length_of(request),
                                              .kind = steps ? WIRE_UPLOAD_STEPS : WIRE_UPLOAD_VALUE,
                                              .is_private = begins_private(m, request)});
}

__attribute__((noinline)) static void wrap_part(struct machine *m, struct key *part,
                                                const void *bytes) {
    uint8_t steps[WIRE_VALUE_MAX];
    steps_wrap(part, memcpy(steps, bytes, part->value_length));
    part->value = text_replace(m, part->value, steps, part->value_length);
}

static void add_part(struct machine *m, uint32_t slot, const struct wire_request *request) {
    const void *bytes = wire_request_value(request);
    bool steps = request->mode == WIRE_UPLOAD_STEPS;
    if (steps) m->step_pieces += text_pieces(request->value_length);
    uint32_t part = record_create(m, (struct upload_name){request->upload, request->count}, bytes,
                                  request->value_length);
    if (steps && wire_steps_level(bytes, request->value_length) > SNAPSHOT_MASK_LEVEL)
        wrap_part(m, key_at(m, part), bytes);
    key_edit(m, slot)->upload.present++;
    renew(m, slot);
    write_event(m, key_at(m, slot), WIRE_WHAT_PART, request->count, bytes, request->value_length);
}

static bool continues(const struct machine *m, const struct key *head,
                      const struct wire_request *request) {
    return head->upload.stage == UPLOAD_OPEN && mode_of(head) == request->mode &&
           head->length == length_of(request) &&
           upload_is_for(m, head, wire_request_name(request), request->name_length);
}

void upload_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                bool may_grow) {
    uint32_t slot = upload_find(m, request->upload, UPLOAD_HEAD);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    decision_update_quotas(m);
    if (head != NULL && is_foreign(m, head)) {
        access_deny(reply, WIRE_DENIED_OWNER);
    } else if (request->mode == WIRE_UPLOAD_UNPIN) {
        if (head != NULL) retired_unpin(m, slot);
    } else if (request->mode == WIRE_UPLOAD_DROP) {
        if (head != NULL && head->upload.stage == UPLOAD_BOUND)
            reply->status = WIRE_CONFLICT;
        else if (head != NULL)
            upload_end(m, slot);
    } else if (head != NULL && !continues(m, head, request)) {
        reply->status = WIRE_CONFLICT;
    } else if (head != NULL && upload_find(m, request->upload, request->count) != 0) {
        renew(m, slot);
    } else if ((reply->detail =
                    may_grow ? check_room(m, request, head == NULL) : WIRE_TABLE_DISK) != 0) {
        reply->status = WIRE_FULL;
    } else {
        add_part(m, head != NULL ? slot : begin(m, request), request);
    }
}

// ---------------------------------------------------------------- commits and reads

// Finds a complete, open upload for the running commit, and renews it. 0: the reply says why not.
uint32_t upload_claim(struct machine *m, uint64_t id, enum wire_upload mode,
                      struct machine_reply *reply) {
    uint32_t slot = upload_find(m, id, UPLOAD_HEAD);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    if (head != NULL && is_foreign(m, head)) {
        access_deny(reply, WIRE_DENIED_OWNER);
    } else if (head == NULL || head->upload.stage != UPLOAD_OPEN ||
               head->upload.present < wire_large_parts(head->length)) {
        reply->status = WIRE_NOT_FOUND;
        reply->detail = WIRE_DETAIL_UPLOAD;
    } else if (mode_of(head) != mode || head->modified == m->number) { // or it is named twice
        reply->status = WIRE_BAD_REQUEST;
    } else {
        renew(m, slot);
        return slot;
    }
    return 0;
}

uint32_t upload_copy_part(const struct machine *m, uint32_t slot, uint32_t part, void *out) {
    const struct key *record = key_at(m, upload_find(m, upload_name_of(key_at(m, slot)).id, part));
    text_copy(m, record->value, out, record->value_length);
    if (record->wrapped != 0) steps_unwrap(record, out);
    return record->value_length;
}

// `allowed`: the request may read this upload.
static uint32_t answer_part(const struct machine *m, const struct wire_request *request,
                            bool allowed, struct machine_reply *reply, void *out) {
    uint32_t part = allowed ? upload_find(m, request->upload, request->count) : 0;
    if (part == 0) {
        reply->status = WIRE_NOT_FOUND;
        return 0;
    }
    text_copy(m, key_at(m, part)->value, out, key_at(m, part)->value_length);
    return key_at(m, part)->value_length;
}

uint32_t upload_read_part(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out) {
    uint32_t slot = upload_find(m, request->upload, UPLOAD_HEAD);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    bool allowed =
        head != NULL &&
        (head->upload.stage == UPLOAD_BOUND || upload_is_retired(head) || upload_is_pinned(head)) &&
        upload_is_for(m, head, wire_request_name(request), request->name_length);
    return answer_part(m, request, allowed, reply, out);
}

// ---------------------------------------------------------------- results

uint16_t upload_reserve_results(const struct machine *m, uint32_t stamp, uint32_t length,
                                struct key_room *room) {
    uint32_t pieces = text_pieces(sizeof results_name) + upload_pieces(length);
    uint16_t quota = check_private_quotas(m, stamp, length);
    if (quota != 0) return quota;
    room->records = 1 + wire_large_parts(length);
    if (room->pieces < pieces || !upload_has_records(m, room->records)) return WIRE_TABLE_PIECE;
    room->pieces -= pieces;
    return 0;
}

// One commit may go beyond the amounts, so that a worker with small quotas can take a large job.
uint16_t upload_check_pins(const struct machine *m, uint32_t stamp) {
    return machine_has(m, FEATURE_PIN_QUOTAS) ? check_private_quotas(m, stamp, 1) : 0;
}

uint64_t upload_store_results(struct machine *m, const uint8_t *results, uint32_t length) {
    uint64_t id = ~m->number; // far above the ids that libconclave draws
    while (upload_find(m, id, UPLOAD_HEAD) != 0) id--;
    uint32_t slot = create_head(m, &(struct beginning){.id = id,
                                                       .name = results_name,
                                                       .name_length = sizeof results_name,
                                                       .length = length,
                                                       .kind = WIRE_UPLOAD_VALUE,
                                                       .is_private = true});
    for (uint32_t at = 0; at < length; at += WIRE_VALUE_MAX)
        (void)record_create(m, (struct upload_name){id, key_at(m, slot)->upload.present++},
                            results + at, (uint16_t)min_u32(length - at, WIRE_VALUE_MAX));
    renew(m, slot);
    return id;
}

// Their ids are easy to guess. So an identity can't read those of an unsealed request either.
uint32_t upload_read_results(const struct machine *m, uint64_t time_ns,
                             const struct wire_request *request, struct machine_reply *reply,
                             void *out) {
    uint32_t slot = upload_find(m, request->upload, UPLOAD_HEAD);
    uint32_t caller = wire_stamp_owner(request->head.flags);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    bool there =
        head != NULL && head->upload.stage == UPLOAD_OPEN && mode_of(head) == WIRE_UPLOAD_OPERAND;
    if (!there && machine_has(m, FEATURE_PINNED_VALUES)) reply->amount = m->cluster.level;
    if (!there || caller == 0 || caller == head->owner)
        return answer_part(m, request, there, reply, out);
    access_deny(reply, WIRE_DENIED_OWNER);
    return 0;
}
