// Questions of watches (WIRE_OP_WATCH and _FEED) that wait for events, and the answers from the history
// of events (machine/journal.h). This file knows nothing of clocks, packets or Raft.
//
// A question asks for the events of a name or a prefix, from a place (revision and event number) in
// the history on. It is in one of four states:
//   running   There are events after its place that it has not looked at yet. It looks at a few of
//             them per slice. A question for a whole name skips other names (watch_index.h).
//   waiting   It has looked at all events, and is in the list of its subject (watch_subjects.h). So
//             a new event is compared only with the questions for this name, however many others
//             there are.
//   mirroring The same for a client that copies all keys (feed.h). Each event wakes it.
//   ahead     It asks from a revision that this node has not applied yet.
//
// Each call does a limited amount of work, and the next one continues there. An answer contains all
// matching events between the question's place and the answer's place. So a client that asks again
// from the answer's place misses no event and gets none twice. A question of FEED stays in the table
// until the last frame of its answer. Here each frame counts as an answer.
//
// The history is a ring, so it can lose events that a question has not looked at. But the table
// compares each event with the subjects before that, if need be in the middle of an entry. So a
// question skips what did not concern its subject, also if the history no longer has it. A snapshot
// from the leader replaces the whole history, and nothing is known about the events in between. The
// answer is WIRE_COMPACTED if the question may have missed an event.
//
// While a question waits, its stamp (its sender's identity) can become invalid, or lose the
// permission. The question would then skip all events. So its answer is WIRE_BUSY, without a place.
// The client asks again, and is stamped anew or denied.
#ifndef CONCLAVE_WATCH_TABLE_H
#define CONCLAVE_WATCH_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "containers/index.h"
#include "containers/wheel.h"
#include "feed.h"
#include "machine/journal.h"
#include "machine/machine.h"
#include "watch_index.h"
#include "watch_subjects.h"

// The work per round, in steps of about 10 ns. A round has this budget twice: to wake the questions
// that new events concern, and to answer questions. Together, this takes at most about 50 us.
#define WATCH_BUDGET 2048u
// The cost of single operations in steps, as measured.
#define WATCH_STEPS_LOOKUP 4u // find a bucket: a cache miss
#define WATCH_STEPS_WAKE   8u // move a question to another list
#define WATCH_STEPS_ANSWER 32u
// A question looks at this many events in one slice of work.
#define WATCH_SLICE 128u
// Comparing events with the subjects has no budget, because it must keep up with the entries. It
// costs a few nanoseconds for each byte of a name, and leaves at most about this much to a round.
#define WATCH_LAG_BYTES (4u * JOURNAL_BLOCK_BYTES)
static_assert(2 * WATCH_LAG_BYTES <= JOURNAL_BYTES_MIN, "events are compared before they go");

struct waiting_question;
struct watch_list {
    uint32_t first, last;
};

struct watch_table {
    struct journal *journal;
    const struct machine *machine;      // says what a stamp may read. NULL: no question has a stamp
    struct waiting_question *questions; // by slot, from 1
    struct watch_list
        *lists;    // a bucket for each subject, a list for each other state, and the free ones
    uint32_t mask; // buckets - 1
    uint32_t capacity;
    uint32_t used;             // slots that have ever held a question
    uint32_t count;            // all questions
    uint32_t waiting;          // questions in the state `waiting`
    struct index askers;       // all questions, by client and sequence
    struct wheel deadlines;    // all questions
    struct wheel revisions;    // the questions that are ahead
    struct watch_index events; // filled only when a question is far behind
    struct watch_subjects subjects;
    // All events before this place have been compared with the subjects and the waiting questions.
    uint64_t shown_offset;
    struct journal_place shown;
    struct journal_place unbroken; // ... if they are at or after this one
    // The history was replaced before its events were compared. Questions that have waited since
    // before `gap_offset` may have missed events after `gap`. They have to run again, and this is
    // done bucket by bucket. gap_bucket > mask: all have been woken.
    uint64_t gap_offset;
    struct journal_place gap;
    uint32_t gap_bucket;
    uint64_t touched;                         // set by the caller: last change of keys or rights
    uint32_t of_owner[1u << WIRE_OWNER_BITS]; // number of questions of each identity
};

struct watch_answer {
    uint64_t endpoint;
    uint64_t sequence;
    uint16_t op;
    enum wire_status_code status; // WIRE_OK, WIRE_COMPACTED, WIRE_BUSY, or for WATCH WIRE_TOO_LARGE
    uint16_t bytes; // of the value. With FEED it begins with a wire_feed's place and flags
    struct journal_place next; // where the client asks from next
    _Alignas(8) uint8_t value[WIRE_ANSWER_MAX];
};

size_t watch_table_bytes(uint32_t capacity);
// Takes watch_table_bytes() of zeroed memory from *memory, and moves *memory behind them. From now
// on the journal calls the table, which must not move.
void watch_table_create(struct watch_table *table, uint32_t capacity, struct journal *journal,
                        uint8_t **memory);

static inline bool watch_table_is_empty(const struct watch_table *table) {
    return (table->count | table->subjects.count) == 0;
}

// Adds a valid WIRE_OP_WATCH or WIRE_OP_FEED. It is answered at `until_ns` at the latest. It replaces an older
// question of the same client with the same sequence. False: the table is full.
bool watch_table_ask(struct watch_table *table, uint64_t endpoint,
                     const struct wire_request *request, uint64_t applied, uint64_t until_ns);
// Would this question give its identity more than `quota` questions?
bool watch_table_exceeds(const struct watch_table *table, uint64_t endpoint,
                         const struct wire_request *request, uint64_t quota);
// Finds the questions that new events and deadlines concern. Call this after entries were applied,
// and when watch_table_wake_ns() says so. Returns the work that was done.
uint32_t watch_table_look(struct watch_table *table, uint64_t applied, uint64_t now_ns);
// Takes the next answer. False: there is none, or the budget is used up.
bool watch_table_answer(struct watch_table *table, uint64_t applied, uint32_t *budget,
                        struct watch_answer *answer);
// The time at which the two functions above next have something to do. 0: now. UINT64_MAX: never.
uint64_t watch_table_wake_ns(const struct watch_table *table, uint64_t applied);

#endif
