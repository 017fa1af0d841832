// Watches: clients that wait for events. Any node answers them from the entries that it has applied,
// without asking the others.
//
// This module owns the history of events and the questions that wait. It reads the state machine,
// which adds to that history, and it sends replies. It knows nothing of Raft.
#ifndef CONCLAVE_NODE_WATCH_H
#define CONCLAVE_NODE_WATCH_H

#include "comms/comms.h"

struct watches;

// Call this before the state is loaded. NULL: `error` says what to do.
struct watches *watches_create(struct core *core, struct machine *machine, char error[256]);
void watches_connect(struct watches *watches, struct comms *comms); // before the first request

void watches_ask(struct watches *watches, uint64_t endpoint, const struct wire_request *request);
void watches_begin(struct watches *watches);     // when the log has been read from disk
void watches_note_past(struct watches *watches); // notes the revision and its time, after applying
// Call watches_note_replay() before each entry up to the returned index is applied.
uint64_t watches_replay_end(const struct watches *watches);
void watches_note_replay(struct watches *watches);
uint32_t watches_answer(struct watches *watches, bool leads); // returns the work that was done
// With this number a client proves that it receives at its address. It is never 0.
uint64_t watches_proof(const struct watches *watches, uint64_t endpoint);
uint64_t watches_wake_ns(const struct watches *watches);
uint32_t watches_count(const struct watches *watches); // of the questions that wait
// When the table was last full. 0: never.
uint64_t watches_refused_ns(const struct watches *watches);
const char *watches_check(const struct watches *watches); // a broken invariant, or NULL

#endif
