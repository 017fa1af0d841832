// Uploads: large values and long lists of steps, which arrive in parts (commit.h).
//
// The head and the parts of an upload are records in the table of keys, so snapshots need nothing new for them.
// They have their own room and index, and are in no tree. A commit binds an upload to a key by changing only
// the head. Unless it is bound, the head has a deadline, and EXPIRE_KEYS frees it, a few parts at a time.
//
// An open upload counts for its owner as one key with its whole length. For that, an identity may use twice
// its quotas, so that it can replace what it has. The commit then checks the quotas themselves.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

// Uploads that end within this time are freed by the same entry.
#define GATHERED_NS (10 * MS_NS)

uint32_t upload_find(const struct machine *m, uint64_t id, uint64_t part) {
    const struct upload_name name = {id, part};
    return key_find_in(m, &m->uploads, WIRE_SPACE_UPLOAD, &name, sizeof name);
}

bool upload_is_for(const struct machine *m, const struct key *head, const void *name,
                   uint32_t length) {
    return head->value_length == length && text_equals(m, head->value, name, length);
}

// ---------------------------------------------------------------- records

void upload_index(struct machine *m, uint32_t slot) {
    index_add(&m->uploads, key_at(m, slot)->label.hash, slot);
    m->upload_records++;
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
    if (m->journal == NULL || head->upload.kind != WIRE_UPLOAD_VALUE ||
        head->length <= WIRE_VALUE_MAX)
        return;
    struct wire_happened *event = journal_add(m->journal, m->number, head->value_length, length);
    event->what = (uint8_t)what;
    event->space = WIRE_SPACE_KEY;
    event->lease = upload_name_of(head).id;
    event->token = wire_part_pack(head->length, part);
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
    if (head->upload.stage == UPLOAD_OPEN) write_event(m, head, WIRE_WHAT_DROPPED, 0, "", 0);
    enter_stage(m, slot, UPLOAD_ENDED, m->head.time_ns + GATHERED_NS);
}

void upload_free(struct machine *m, uint32_t slot, uint32_t *budget) {
    upload_end(m, slot);
    struct key *head = key_edit(m, slot);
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

// The steps of one commit come on top, so that an identity with small quotas can still send them.
static uint16_t check_quotas(const struct machine *m, const struct wire_request *request) {
    const struct owner *own = &m->owners[m->owner];
    bool steps = request->mode == WIRE_UPLOAD_STEPS;
    uint64_t after[WIRE_QUOTAS_COUNTED] = {[WIRE_QUOTA_KEYS] = own->used[WIRE_QUOTA_KEYS] + !steps,
                                           [WIRE_QUOTA_BYTES] = own->used[WIRE_QUOTA_BYTES] +
                                                                (steps ? 0 : request->total)};
    for (uint16_t quota = WIRE_QUOTA_KEYS; quota <= WIRE_QUOTA_BYTES; quota++) {
        uint64_t most = own->quotas[quota];
        if (most != 0 && after[quota] > most && after[quota] - most > most)
            return WIRE_TABLE_QUOTA + quota;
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
    bool fits = text_room(m, pieces) &&
                m->upload_records + begins < upload_records_max(m->head.agreed.pieces);
    return fits ? 0 : WIRE_TABLE_PIECE; // the room for records follows from [limits] pieces too
}

static uint32_t begin(struct machine *m, const struct wire_request *request) {
    uint32_t slot = record_create(m, (struct upload_name){request->upload, UPLOAD_HEAD},
                                  wire_request_name(request), request->name_length);
    struct key *head = key_at(m, slot);
    head->upload.kind = request->mode;
    head->form = WIRE_FORM_LARGE;
    head->length = length_of(request) & KEY_LENGTH_MASK;
    head->owner = (uint16_t)m->owner;
    owner_charge_key(m, head, 1);
    return slot;
}

static void add_part(struct machine *m, uint32_t slot, const struct wire_request *request) {
    const void *bytes = wire_request_value(request);
    if (request->mode == WIRE_UPLOAD_STEPS) m->step_pieces += text_pieces(request->value_length);
    (void)record_create(m, (struct upload_name){request->upload, request->count}, bytes,
                        request->value_length);
    key_edit(m, slot)->upload.present++;
    renew(m, slot);
    write_event(m, key_at(m, slot), WIRE_WHAT_PART, request->count, bytes, request->value_length);
}

static bool continues(const struct machine *m, const struct key *head,
                      const struct wire_request *request) {
    return head->upload.stage == UPLOAD_OPEN && head->upload.kind == request->mode &&
           head->length == length_of(request) &&
           upload_is_for(m, head, wire_request_name(request), request->name_length);
}

void upload_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                bool may_grow) {
    uint32_t slot = upload_find(m, request->upload, UPLOAD_HEAD);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    decision_update_quotas(m);
    if (head != NULL && access_is_foreign(m->owner, head->owner)) {
        access_deny(reply, WIRE_DENIED_OWNER);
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

uint32_t upload_claim(struct machine *m, uint64_t id, enum wire_upload kind,
                      struct machine_reply *reply) {
    uint32_t slot = upload_find(m, id, UPLOAD_HEAD);
    const struct key *head = slot != 0 ? key_at(m, slot) : NULL;
    if (head != NULL && access_is_foreign(m->owner, head->owner)) {
        access_deny(reply, WIRE_DENIED_OWNER);
    } else if (head == NULL || head->upload.stage != UPLOAD_OPEN ||
               head->upload.present < wire_large_parts(head->length)) {
        reply->status = WIRE_NOT_FOUND;
        reply->detail = WIRE_DETAIL_UPLOAD;
    } else if (head->upload.kind != kind || head->modified == m->number) { // or it is named twice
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
    return record->value_length;
}

uint32_t upload_read_part(const struct machine *m, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out) {
    uint32_t slot = upload_find(m, request->upload, UPLOAD_HEAD);
    if (slot != 0 && key_at(m, slot)->upload.stage == UPLOAD_BOUND &&
        request->count < key_at(m, slot)->upload.present &&
        upload_is_for(m, key_at(m, slot), wire_request_name(request), request->name_length))
        return upload_copy_part(m, slot, request->count, out);
    reply->status = WIRE_NOT_FOUND;
    return 0;
}
