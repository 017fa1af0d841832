// A test bench for the replicated state machine. It applies entries to one machine one by one, and
// keeps the replies and notices. All tests in this folder use it, because it checks these rules at
// each entry, whatever the command is:
//   - the reply repeats session, sequence and operation; its detail is 0, except with FULL, DENIED,
//     BUSY, renewals and missing uploads;
//   - applied index and time are those of the entry, also during a notice;
//   - the slot of a waiting claim belongs to this claim only, until its notice. The data plane has
//     a table of addresses with the same slots;
//   - machine_check_locks() finds nothing wrong;
//   - slices change nothing, and between them the machine tells the index before the entry;
//   - every command passes wire_request_check() first, as in a leader.
//
// The tests are written from machine.h, conclave_wire.h and docs/reference/semantics.md, not from
// the implementation. If these allow several answers, a test accepts all of them.
#ifndef MACHINE_HARNESS_H
#define MACHINE_HARNESS_H

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "machine/journal.h"
#include "machine/machine.h"
#include "operations.h"
#include "raft/raft.h"

#define MS     1000000ull
#define SECOND (1000 * MS)

// The server adds 1 part in MACHINE_DRIFT_DIVISOR to a TTL.
#define TTL_NS(ttl_ms) ((ttl_ms)*MS + (ttl_ms)*MS / MACHINE_DRIFT_DIVISOR)

#define LAB_NOTICES     512u
#define LAB_SLOTS       (1u << 17)
#define CLAIMS_PER_PAGE (WIRE_ANSWER_MAX / sizeof(struct wire_claim))

// A command or a read. Fields that a test does not set are 0.
struct ask {
    uint16_t op;
    uint8_t mode;
    uint16_t count;
    uint64_t session;
    uint64_t sequence;
    uint64_t lease;
    uint64_t token;
    uint64_t amount;
    const void *name;
    uint32_t name_length; // 0 with a name: strlen
    const void *value;
    uint32_t value_length;
    uint32_t stamp;
};

union command {
    struct wire_request request;
    uint8_t bytes[WIRE_COMMAND_MAX];
};

struct record { // an applied entry
    uint64_t term;
    uint64_t time_ns;
    uint32_t length;
    uint8_t type;
    union command command;
};

struct lab {
    void *memory;
    void *tables; // NULL: they have never moved
    struct machine *machine;
    struct machine_limits limits; // allocated
    uint64_t index;
    uint64_t term;
    uint64_t time_ns; // of the next entry
    bool silent;      // keeps no records (for machines that follow another one)
    uint32_t slice;   // 0: every other entry runs in the shortest slices, and followers alternate
    uint32_t slices;  // of the newest entry
    uint32_t most_gone, most_work; // in one of these: keys and claims, and work
    // Notices of the newest entry.
    struct machine_notice notices[LAB_NOTICES];
    uint32_t notice_count;
    // Events of the newest entry begin at `events_from`, an offset in the journal.
    struct journal journal;
    uint64_t events_from;
    uint64_t slots[LAB_SLOTS]; // claim that waits in each slot, if known; otherwise 0
    struct record **records;   // records[i] is entry i + 1 (only while not silent)
    uint64_t record_count;
    uint64_t record_room;
};

struct client {
    uint64_t session;
    uint64_t sequence; // last used
    uint64_t nonce;
    uint32_t stamp;
};

void command_build(union command *command, const struct ask *ask);

// Creates a machine and applies a first NOOP (index 1, term 1, time 1 s) with these limits.
struct lab *lab_open(const struct machine_limits *limits);
// Creates a machine without any entry.
struct lab *lab_bare(const struct machine_limits *limits);
void lab_close(struct lab *lab);
// A machine_grow_fn for a lab. It overwrites the old tables, so that any further use of them shows.
void lab_grow(void *lab, const struct machine_limits *limits);
// Raises the feature level to the newest one, as a leader does.
#define LAB_CLUSTER_UID 0xb1127ull
void lab_raise(struct lab *lab, uint64_t first_number);
void lab_raise_to(struct lab *lab, uint32_t level, uint64_t first_number);

struct machine_reply lab_noop(struct lab *lab, const struct machine_limits *limits);
struct machine_reply lab_apply(struct lab *lab, const struct ask *ask);
// Applies the next entry of another lab.
struct machine_reply lab_follow(struct lab *lab, const struct lab *leader);
// Calls machine_apply() for the next index, without any checks.
struct machine_reply lab_apply_raw(struct lab *lab, uint8_t type, const void *data,
                                   uint32_t length);
void lab_later(struct lab *lab, uint64_t ns);

// Clients: each call uses a new sequence.
struct client client_open(struct lab *lab);
struct client client_open_as(struct lab *lab, uint32_t stamp);
struct machine_reply client_do(struct lab *lab, struct client *client, struct ask ask);
struct machine_reply client_again(struct lab *lab, const struct client *client, struct ask ask,
                                  uint64_t sequence);
uint64_t grant(struct lab *lab, struct client *client, uint64_t ttl_ms);
struct machine_reply keepalive(struct lab *lab, struct client *client, uint64_t lease);
struct machine_reply revoke(struct lab *lab, struct client *client, uint64_t lease);
struct machine_reply acquire(struct lab *lab, struct client *client, const char *name,
                             uint64_t lease, uint64_t wait);
// With a mode, and a count for PERMIT.
struct machine_reply acquire_as(struct lab *lab, struct client *client, const char *name,
                                uint64_t lease, uint64_t wait, uint8_t mode, uint16_t count);
struct machine_reply release(struct lab *lab, struct client *client, const char *name,
                             uint64_t token);
// The same; the request must be granted at once, queued or released.
uint64_t must_hold(struct lab *lab, struct client *client, const char *name, uint64_t lease);
uint64_t must_queue(struct lab *lab, struct client *client, const char *name, uint64_t lease,
                    uint64_t wait);
void must_release(struct lab *lab, struct client *client, const char *name, uint64_t token);

// Reads at lab->time_ns.
struct machine_reply lab_query(struct lab *lab, const struct ask *ask, void *value,
                               uint32_t *bytes);
uint64_t holder_token(struct lab *lab, const char *name); // 0: nobody
// Reads all pages. Returns the number of waiting claims.
uint32_t queue_of(struct lab *lab, const void *name, uint32_t name_length,
                  struct wire_claim *claims, uint32_t max);
struct machine_reply ttl_of(struct lab *lab, uint64_t lease);
struct machine_reply claim_of(struct lab *lab, const char *name, uint64_t lease, uint64_t claim);

// Keys. The parts of a record:
struct told_key {
    struct wire_key key;
    uint8_t name[WIRE_NAME_MAX + 1]; // with a 0 at the end
    uint8_t value[WIRE_VALUE_MAX + 1];
};
struct machine_reply put(struct lab *lab, struct client *client, const char *name,
                         const char *value);
struct machine_reply del(struct lab *lab, struct client *client, const char *name);
// False: no such key.
bool get_key(struct lab *lab, uint8_t space, const void *name, uint32_t name_length,
             struct told_key *told);
void assert_value(struct lab *lab, const char *name, const char *value); // NULL: no such key
// Reads the records of an answer. Returns their number.
uint32_t keys_told(const void *answer, uint32_t bytes, struct told_key *told, uint32_t max);

// Everything that is due at lab->time_ns, with as many calls as necessary. Fills in the term.
uint32_t due_leases(struct lab *lab, struct wire_expiry *out, uint32_t max);
uint32_t due_waits(struct lab *lab, struct wire_wait_expiry *out, uint32_t max);
struct machine_reply expire_leases(struct lab *lab, const struct wire_expiry *list, uint32_t count);
struct machine_reply expire_waits(struct lab *lab, const struct wire_wait_expiry *list,
                                  uint32_t count);
void tick(struct lab *lab); // with the machine's own index and hash

const struct machine_notice *notice_of(const struct lab *lab, uint64_t claim); // of the last entry
void assert_sizes(const struct lab *lab, uint32_t sessions, uint32_t leases, uint32_t locks,
                  uint32_t claims);
bool is_gone(uint16_t status); // NO_LEASE or LEASE_EXPIRED
void assert_same_reply(const struct machine_reply *a, const struct machine_reply *b);
void assert_same_notices(const struct lab *a, const struct lab *b);
void assert_same_events(const struct lab *a, const struct lab *b); // in the same order
void assert_equal_machines(const struct lab *a, const struct lab *b);

// Snapshots. The stream is allocated with malloc. Each read has a capacity of 4096 bytes.
struct stream {
    uint8_t *bytes;
    uint32_t length;
    uint32_t room;
};
// One read; false: complete.
bool stream_pull(struct stream *stream, struct lab *lab);
struct stream stream_of(struct lab *lab);
void stream_free(struct stream *stream);
// The parts of a snapshot that are still needed, as a store keeps them. Between the two calls, the
// test pulls the next part into `stream`.
#define PARTS_PADDING 16u
struct parts {
    struct stream stream;
    uint32_t stored, merge_from; // offsets
    struct machine_part current;
};
void parts_begin(struct parts *parts, struct lab *lab, const struct machine_merging *rules);
void parts_end(struct parts *parts, struct lab *lab, bool stored);
// Restores in pieces with these sizes, repeated in a cycle. Returns what the machine returns.
bool lab_restore(struct lab *lab, const struct stream *stream, const uint32_t *pieces,
                 uint32_t piece_count);
// A new lab with this state; its next entry is the one after it. Fails the test if refused.
struct lab *lab_restored(const struct machine_limits *limits, const struct stream *stream);
// Closes the lab, and returns one with the same state from its snapshot.
struct lab *lab_restarted(struct lab *lab);

// A client with some leases that outlive the test. Many tests of claims begin with it. For cmocka's
// setup and teardown.
#define PARTY_LEASES_MAX 100u
struct party {
    struct lab *lab;
    struct client client;
    uint64_t lease[PARTY_LEASES_MAX];
};
int party_open(void **state, const struct machine_limits *limits, uint32_t leases);
int party_close(void **state);

#endif
