// Keys and decisions: their changes and their reads.
//
// This part changes the table of keys, its index, the two trees of names, and the counts and the list of
// decisions, which have their own room in the pools. In a lease it changes only the list of keys. It
// uses access/, and knows nothing of locks or sessions. Transactions are in apply/, because they also
// compare locks.
#ifndef CONCLAVE_MACHINE_KEYS_H
#define CONCLAVE_MACHINE_KEYS_H

#include "machine/state/state.h"

// key.c
uint32_t key_find(const struct machine *m, uint8_t space, const void *name, uint32_t length);
// A change of one key. key_check_change(), key_reserve() and key_change() must follow each other in
// the same entry, without another change of the same key in between.
struct key_change {
    const uint8_t *name;
    const uint8_t *value;
    uint64_t lease;
    uint64_t version; // the key must have this version; 0: any
    uint64_t addend;
    bool absolute; // ADD: `addend` is the new number, not added
    uint16_t op;   // WIRE_OP_PUT, DELETE or ADD
    uint16_t value_length;
    uint8_t name_length;
    uint8_t mode;  // enum wire_put
    uint8_t space; // enum wire_space
    // key_check_change() sets these to the current state of the key, and key_change() to the new
    // one. For an ADD, `value` points to `sum`, so do not move the struct in between.
    uint32_t slot, lease_slot;
    uint64_t revision;
    uint64_t number; // version; ADD: the sum
    uint8_t sum[TEXT_NUMBER_MAX];
};
struct key_room { // what the next changes of an entry can still use
    uint32_t keys;
    uint32_t pieces;
    uint32_t bound;                // keys that this entry has bound to any lease so far
    int32_t more_keys, more_bytes; // that its owner has so far
};
uint16_t key_check_change(const struct machine *m, struct key_change *change); // the status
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
void key_delete_all_of_lease(struct machine *m, uint32_t lease);
void key_index(struct machine *m, uint32_t slot);
void key_sort(struct machine *m, uint32_t slot); // adds the key to the tree of names

// decide.c
// A time as in key.forgotten_s. It is never 0, which means "not forgotten".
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
// The keys from `from` up to, but not including, `to`. An empty name means no bound.
struct tree_span key_span(const struct machine *m, const struct tree *tree, const void *from,
                          uint32_t from_length, const void *to, uint32_t to_length);

#endif
