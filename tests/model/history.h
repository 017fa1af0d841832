// A history of one simulated run: what clients asked, what they were answered, what they believed,
// and which log entries the cluster committed. The checkers (tests/sim/check.h) take a history as
// their input. It can also be written and read as JSON lines, so that other programs can check it.
//
// An operation is one request of a client. It begins when the client sends its first packet, and
// ends with the first final answer. Retries belong to the same operation. An operation without an
// answer has no end: it may have taken effect, or still do so, or never.
//
// All arrays have a fixed size. The history counts what does not fit in `lost`.
#ifndef CONCLAVE_TEST_HISTORY_H
#define CONCLAVE_TEST_HISTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "conclave_ops.h"

#define HISTORY_NAMES      2048u
#define HISTORY_NO_NAME    UINT16_MAX
#define HISTORY_OPERATIONS 65536u
#define HISTORY_ENTRIES    65536u
#define HISTORY_BELIEFS    16384u
#define HISTORY_HOLDS      16384u // and as many effects
#define HISTORY_PARTS      131072u
#define HISTORY_STATES     256u
#define HISTORY_WATCHES    1024u
#define HISTORY_TOLD       65536u
#define HISTORY_TEXT       (8u << 20)
// An operation besides those of enum wire_op: a node told the client what happened to its claim.
#define HISTORY_OP_EVENT 1000u
// Another one: a transaction, or a key that was read, as the program saw it. It has the lists of a
// TXN, and no index. A put has its TTL in the place of the addend.
#define HISTORY_OP_CALL 1001u

struct history_text { // bytes in the history's `text`
    uint32_t at, length;
};

struct history_name { // the same text in two spaces is two names, with two numbers
    struct history_text text;
    uint8_t space; // enum wire_space
};

// One record of a list in a request or an answer. Fields that the table does not name are 0.
//
// clang-format off
//               a        b         c         d        count    more     what    how       name  text
// in requests:
//   expiry      lease    term      renewals
//   wait        claim    lock      lease
//   renewal     lease                                                                              (KEEPALIVE_MANY)
//   wanted                                            permits           mode              x        (ACQUIRE_ALL)
//   compare     number                                                  what    relation  x     x  (TXN)
//   action      lease    addend                                else     op      mode      x     x  (TXN)
// in answers:
//   result      revision number                                         status                  x
//   claim       claim    lease     token     session  permits, since_ms mode
//                                                     priority
//   key         created  modified  version   lease                                        x     x
//   lease       lease    left_ms   ttl_ms    delay_ms claims   keys
// in watches:
//   happened    revision lease     token     number            form     what    space     x     x
// clang-format on
struct history_part {
    uint64_t a, b, c, d;
    uint32_t count, more;
    struct history_text text;
    uint16_t name;
    uint8_t what, how;
};

struct history_list {
    uint32_t first, count; // in the history's `parts`
};

struct history_request { // as the client sent it, and as the log contains it
    uint64_t session, sequence;
    WIRE_REQUEST_NUMBERS;
    struct history_list list;  // TXN, ACQUIRE_ALL, KEEPALIVE_MANY, EXPIRE_*
    struct history_text value; // of all others
    uint16_t op;               // enum wire_op or HISTORY_OP_EVENT; 0: a new leader's first entry
    uint16_t count;
    uint16_t name; // or HISTORY_NO_NAME
    uint8_t mode;
};

struct history_operation {
    struct history_request asked; // HISTORY_OP_EVENT: token is the claim
    uint64_t invoked_ns;
    uint64_t returned_ns; // 0: no answer
    WIRE_REPLY_NUMBERS;
    uint64_t index;
    struct history_list list;  // HOLDERS, QUEUE, GET, RANGE, TXN, LEASE_LIST
    struct history_text value; // of all others
    uint16_t status;           // enum wire_status_code
    uint8_t client;
    bool is_cut; // a part of the answer did not fit into the history
};

struct history_entry { // committed; its place in the array is index - 1
    uint64_t term;     // 0: not recorded
    uint64_t time_ns;  // cluster time
    struct history_request asked;
    // The model knows no roles and quotas. It is told the status of a command that they have refused, and
    // whether that happened before the session saw the command. It is also told of a mark that a waiting
    // writer has kept out. WIRE_BUSY is only for check_once.c: the model must find that itself.
    uint16_t refusal;
    bool unseen;
};

struct history_belief { // a client believed from .. to that it held the lock, or led
    uint64_t from_ns, to_ns;
    uint64_t token;
    uint16_t name;
    uint16_t permits; // WIRE_MODE_PERMIT: total number
    uint8_t mode;     // of a candidate: enum wire_policy
    uint8_t client;
};

// One task of a client has held a lock from .. to, in one mode. Holds are numbered from 1, in the
// order of from_ns. Several can have the same token.
struct history_hold {
    uint64_t from_ns, to_ns;
    uint64_t token;
    uint64_t cached; // with has_cache: it has taken this revision of the lock's key for the newest
    uint32_t origin; // the hold that it continues after a conversion down; 0: none
    uint16_t name;
    uint8_t mode;
    uint8_t client;
    bool has_cache;
    bool doubted; // a clock has broken its limits
};

struct history_effect { // a fenced write has changed the key of its lock. In the order of at_ns
    uint64_t at_ns, revision;
    uint32_t hold; // that has written; 0: it is not recorded
    bool late;     // it has begun after the release of its hold was confirmed
};

struct history_state { // sizes of a node's state at an index
    uint64_t index;
    uint32_t sessions, leases, locks, claims, keys;
};

struct history_watch {
    uint64_t from;      // first revision that the client wants
    uint64_t next;      // the client was told everything before this revision
    uint64_t opened_ns; // the array is sorted by this
    uint64_t compacted; // the watch ended with WIRE_COMPACTED: the oldest revision then; else 0
    uint16_t name;      // with `prefix`: the beginning of names
    uint8_t client;
    bool prefix;
    bool now; // the client wants new events only; `from` is where they began
};

struct history_told { // an event that a watch reported
    uint64_t at_ns;
    uint32_t watch; // its place in the array
    uint32_t part;  // "happened"
};

struct history {
    uint32_t operation_count, entry_count, belief_count, part_count, state_count, name_count;
    uint32_t watch_count, told_count, hold_count, effect_count, text_bytes;
    uint64_t lost; // records that did not fit
    // Tokens, revisions, ids and the index of an answer are numbers: the index of an entry plus
    // this first number (struct wire_level). In a history, each command of a pack is an entry.
    uint64_t first_number;
    bool named;        // a client knows a number already, so first_number cannot change
    uint64_t grace_ns; // what the Byzantine mode adds to each TTL
    bool early;        // a node's clock has jumped: leases and waits may end before their time
    uint16_t places[2 * HISTORY_NAMES]; // hash table of the names: number + 1
    struct history_name names[HISTORY_NAMES];
    struct history_operation operations[HISTORY_OPERATIONS]; // in the order of invoked_ns
    struct history_entry entries[HISTORY_ENTRIES];
    struct history_belief beliefs[HISTORY_BELIEFS];
    struct history_hold holds[HISTORY_HOLDS];
    struct history_effect effects[HISTORY_HOLDS];
    struct history_part parts[HISTORY_PARTS];
    struct history_state states[HISTORY_STATES];
    struct history_watch watches[HISTORY_WATCHES];
    struct history_told told[HISTORY_TOLD];
    char text[HISTORY_TEXT];
};

struct history *history_create(void);
void history_destroy(struct history *history);
// The number of a name; a new name gets the next one. HISTORY_NO_NAME: no room. An empty name is a
// prefix.
uint16_t history_name(struct history *history, uint8_t space, const void *name, uint32_t length);
struct history_text history_text(struct history *history, const void *bytes, uint32_t length);
// Return NULL when the array is full.
struct history_operation *history_add_operation(struct history *history);
struct history_belief *history_add_belief(struct history *history);
struct history_hold *history_add_hold(struct history *history);
struct history_effect *history_add_effect(struct history *history);
struct history_state *history_add_state(struct history *history);
struct history_watch *history_add_watch(struct history *history);
struct history_told *history_add_told(struct history *history);
// Adds the entry with this index. NULL: no room.
struct history_entry *history_put_entry(struct history *history, uint64_t index);
// Adds a part to the list that was begun last. NULL: no room.
struct history_part *history_add_part(struct history *history, struct history_list *list);

// Adds what the service sends and stores (history_values.c): a request, the value of an answer, an
// event, and the next committed entry (type: enum raft_entry_type).
void history_take_request(struct history *history, struct history_request *r,
                          const struct wire_request *request);
void history_take_answer(struct history *history, struct history_operation *o, const void *value,
                         uint32_t length);
void history_take_happened(struct history *history, struct history_part *part,
                           const struct wire_happened *happened);
void history_commit(struct history *history, uint64_t index, uint64_t term, uint64_t time_ns,
                    uint8_t type, const void *data);

// The index of the entry that has this number. A read before the numbers jumped gives the index
// itself.
static inline uint64_t history_index(const struct history *history, uint64_t number) {
    return number > history->first_number ? number - history->first_number : number;
}

// The space of a request's name, by operation and mode. WIRE_SPACES: the operation has no name.
uint8_t history_space(uint16_t op, uint8_t mode);
// The same for the name in a part of a request.
uint8_t history_part_space(uint16_t op, const struct history_part *part);
static inline const char *history_bytes(const struct history *history, struct history_text text) {
    return &history->text[text.at];
}
bool history_same_request(const struct history *history, const struct history_request *a,
                          const struct history_request *b);

// JSON lines: each line is one record, and "kind" is operation, entry, hold, use, effect, state,
// watch or told. The kind "hold" is a struct history_belief, and "use" is a struct history_hold.
// Names and values are written as text. A part is an array: its numbers in the order of the table
// above, without the zeros at the end, then its name, then its text.
bool history_write(const struct history *history, FILE *file); // history_write.c
// False: line number *line is not a valid record.
bool history_read(struct history *history, FILE *file, uint32_t *line); // history_read.c
const char *history_op_name(uint16_t op);
bool history_op_by_name(const char *name, uint16_t *op); // false: unknown name

#endif
