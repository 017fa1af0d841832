// Keys, decisions and uploads: their changes and their reads.
// An *upload* brings a large value in parts. Its head and each part are *records* in the table of
// keys. A *retired* value is a superseded large value that stays readable for a while. A *decision*
// is a key that is written once. Values are stored in *pieces* of 60 bytes.
//
// This module changes the table of keys, its indexes and its wheel, the trees of names, the list of
// decisions, the retired values, and the counts of decisions and uploads, which have their own room
// in the pools. In a lease it changes only the list of keys. It uses access/, asks locks/ to
// recall caches, and knows nothing of sessions. Transactions and commits are in apply/, because
// they also compare locks.
#ifndef CONCLAVE_MACHINE_KEYS_H
#define CONCLAVE_MACHINE_KEYS_H

#include "machine/state/state.h"

// `hash` is label_hash() of the name.
__attribute__((always_inline)) static inline uint32_t
key_find_hashed(const struct machine *m, const struct index *index, uint32_t hash, uint8_t space,
                const void *name, uint32_t length) {
    for (struct index_at at = index_first(index, hash); at.slot != 0;
         at = index_next(index, hash, at))
        if (label_equals(m, &key_at(m, at.slot)->label, hash, space, name, length)) return at.slot;
    return 0;
}
__attribute__((always_inline)) static inline uint32_t key_find_in(const struct machine *m,
                                                                  const struct index *index,
                                                                  uint8_t space, const void *name,
                                                                  uint32_t length) {
    return key_find_hashed(m, index, (uint32_t)label_hash(space, name, length), space, name,
                           length);
}

// key.c
uint32_t key_find(const struct machine *m, uint8_t space, const void *name, uint32_t length);
void key_reset_history(struct machine *m, uint32_t slot); // as if new. A put must follow
enum wire_status_code key_check_change(const struct machine *m,
                                       struct key_change *change); // the status
enum wire_status_code key_check_found(const struct machine *m,
                                      struct key_change *change); // if `slot` is set
struct key_room key_room(const struct machine *m);
// Subtracts from `room` what the change needs. Returns 0, or the table that is full.
uint16_t key_reserve(const struct machine *m, const struct key_change *change,
                     struct key_room *room);
void key_change(struct machine *m, struct key_change *change);
command_fn key_put;
command_fn key_add;
command_fn key_raise;
command_fn key_decide;
void key_reply_value(struct machine *m, uint32_t slot, struct machine_reply *reply);
command_fn key_delete;
void key_destroy(struct machine *m, uint32_t slot, enum wire_what why); // not for a decision
void key_index(struct machine *m, uint32_t slot);
void key_sort(struct machine *m, uint32_t slot); // adds the key to the tree of names

// cached.c. Each of the first two recalls caches, and is true if their keys must not change now.
// They can stop as cache_recall() does, which also explains `writer` and `spared_lease`.
bool key_recall_change(struct machine *m, const struct key_change *change,
                       struct machine_reply *reply); // then it also sets the reply
bool key_recall(struct machine *m, uint64_t writer, uint32_t slot, uint32_t spared_lease);
// When to propose an expiry again that has had to wait. Every node moves its timer, so that a
// Byzantine backup does not take the expiry for omitted.
uint64_t key_expiry_again_ns(const struct machine *m, uint64_t deadline_ns);

// form.c. A key's *form* says whether its value is large, and whether it has a deadline.
struct wire_large key_large(const struct machine *m, const struct key *key); // names its upload
// Makes the key a plain one, and ends its upload unless `next` keeps it. `next` may be NULL.
void key_clear_form(struct machine *m, uint32_t slot, const struct key_change *next);
// For a key that has just been written as a plain one, and for the event that says so.
void key_set_form(struct machine *m, const struct key_change *change);
void key_set_deadline(struct machine *m, uint32_t slot, uint64_t deadline_ns); // 0: none
void key_index_deadline(struct machine *m, uint32_t slot);

// expiry.c
command_fn key_expire;

// upload.c. Slots are those of heads.
#define UPLOAD_FREED_AT_ONCE 64u // parts that one entry frees
// Uploads that end within this time are freed by the same entry.
#define UPLOAD_GATHERED_NS (10 * MS_NS)
uint32_t upload_find(const struct machine *m, uint64_t id, uint64_t part); // or UPLOAD_HEAD
static inline struct upload_name upload_name_of(const struct key *record) {
    struct upload_name name;
    memcpy(&name, record->label.bytes, sizeof name);
    return name;
}
bool upload_is_for(const struct machine *m, const struct key *head, const void *name,
                   uint32_t length);
static inline bool upload_is_private(const struct key *head) {
    return head->created == UPLOAD_PRIVATE;
}
static inline bool upload_is_retired(const struct key *head) {
    return head->created == UPLOAD_RETIRED;
}
static inline bool upload_is_pinned(const struct key *head) {
    return head->created == UPLOAD_PINNED;
}
static inline uint32_t upload_pieces(uint32_t length) { // of the parts of a value
    return length / WIRE_VALUE_MAX * text_pieces(WIRE_VALUE_MAX) +
           text_pieces(length % WIRE_VALUE_MAX);
}
static inline bool upload_has_records(const struct machine *m, uint32_t more) {
    return m->upload_records + more <= upload_records_max(m->head.agreed.pieces);
}
void upload_index(struct machine *m, uint32_t slot); // also of a part
// For a private upload or a pinned value that has an owner, in addition to owner_charge_key().
void upload_charge_private(struct machine *m, const struct key *head, int64_t sign);
// `may_grow`: the disks have room for another part.
void upload_run(struct machine *m, const struct wire_request *request, struct machine_reply *reply,
                bool may_grow);
// Finds a complete, open upload for the entry's commit, and renews it. 0: the reply says why there is none.
uint32_t upload_claim(struct machine *m, uint64_t id, enum wire_upload mode,
                      struct machine_reply *reply);
// Returns the length of the part, which must be there.
uint32_t upload_copy_part(const struct machine *m, uint32_t slot, uint32_t part, void *out);
void upload_bind(struct machine *m, uint32_t slot); // makes it the value of a key
void upload_end(struct machine *m, uint32_t slot);  // or retires it. Later entries free its parts
// Ends the upload, and frees up to *budget parts now. Later entries free the rest.
void upload_free(struct machine *m, uint32_t slot, uint32_t *budget);
query_fn upload_read_part;
// Like key_reserve(), for results of this length that the entry's commit will store.
// `stamp` is the identity of the commit's sender.
uint16_t upload_reserve_results(const struct machine *m, uint32_t stamp, uint32_t length,
                                struct key_room *room);
// Returns 0 if the entry's commit may pin values, or else the quota that is used up.
uint16_t upload_check_pins(const struct machine *m, uint32_t stamp);
uint64_t upload_store_results(struct machine *m, const uint8_t *results,
                              uint32_t length); // returns the id
query_fn upload_read_results;

// wrap.c. `steps` are the `value_length` bytes of a part.
// Changes the steps so that they can be stored, and keeps the replaced bytes in `part`.
void steps_wrap(struct key *part, uint8_t *steps);
void steps_unwrap(const struct key *part, uint8_t *steps); // for a part with `wrapped`

// retired.c. Slots are those of heads.
void retired_add(struct machine *m, uint32_t slot);   // a key's value has ended, with its deadline
bool retired_index(struct machine *m, uint32_t slot); // false: there are too many
void retired_unindex(struct machine *m, uint32_t slot);
// A GET has named the large value of this key, so it must stay readable for a while.
void retired_promise(struct machine *m, const struct key *key, bool pins);
void retired_drop_old_pins(struct machine *m, uint32_t slot); // while the upload is still bound
void retired_unpin(struct machine *m, uint32_t slot);
void retired_disown(struct machine *m,
                    uint32_t slot);         // a pinned value no longer counts for anybody
bool retired_free_first(struct machine *m); // completely. False: there is none

// reserve.c
bool reserve_is_intact(const struct machine *m); // is the room for replacing large values free?
// Would another key be refused, or another value of the largest size that a key has?
bool reserve_tables_are_full(const struct machine *m);

// decide.c
// A time as in key.forgotten_s. The result is never 0, which means "not forgotten".
static inline uint32_t decision_seconds(uint64_t time_ns) {
    return 1 + (uint32_t)(time_ns / SECOND_NS);
}
void decision_count_new(struct machine *m, uint32_t slot);
// Makes room for a new decision. Returns 0 or WIRE_TABLE_DECISION.
uint16_t decision_reserve(struct machine *m, const struct key_change *change);
command_fn decision_forget;
// Forgotten decisions that may be deleted now stop counting for their owners.
void decision_disown_forgotten(struct machine *m);
static inline void decision_update_quotas(struct machine *m) { // before a quota of keys is checked
    if (m->forgotten_owned != 0) decision_disown_forgotten(m);
}

// read_key.c
query_fn key_get;
query_fn key_range;
query_fn key_scan;
// Writes a struct wire_key with its form but without the name, the value, and zero padding to 8.
// Returns the length without the padding.
uint32_t key_describe(const struct machine *m, uint32_t slot, uint8_t *out);
// Writes the key as SCAN does, and returns the length. `stamp`: of the reader of an internal key.
uint32_t key_write_listed(const struct machine *m, uint32_t slot, bool with_value, uint32_t stamp,
                          void *out);
struct key_bounds { // as in SCAN
    const void *from, *to;
    uint32_t from_length, to_length;
    bool after;
};
// The keys between the bounds that the stamp may read: at most ACCESS_PREFIXES_MAX spans, in order.
// Returns their number. None of them is empty.
uint32_t key_readable_spans(const struct machine *m, const struct tree *tree, uint32_t stamp,
                            struct key_bounds bounds, struct tree_span *spans);
// The keys from `from` up to, but not including, `to`. An empty name means no bound.
struct tree_span key_span(const struct machine *m, const struct tree *tree, const void *from,
                          uint32_t from_length, const void *to, uint32_t to_length);

#endif
