// A completion queue, for bindings and event loops. It takes the place of your callbacks, so none
// of your code runs on the library's thread.
//
//     conclave_queue_open(&queue);
//     conclave_use_queue(c, queue);
//     conclave_grant_acquire_start(c, "backup", &options, conclave_queue_done, (void *)7);
//     next = conclave_queue_take(queue, 10000); // next->context is 7
//
// The queue copies all that it gets, keeps the order, and drops nothing. While it has more than
// CONCLAVE_QUEUE_BYTES, the watches that fill it pause. If they fall too far behind, they end with
// CONCLAVE_COMPACTED. It allocates memory only when it grows, and for large values. Without memory,
// it waits until you have taken the earlier completions.
//
// What is in the queue stays there. So a loss or an event can still arrive after you have released
// or abandoned its grant, or closed its lease, watch or handle. Use numbers as contexts, and ignore
// those that you have given up.
//
// Several handles and threads can fill one queue. One thread at a time takes from it. In a child of
// fork(), it begins empty, and its descriptor keeps its number.
#ifndef CONCLAVE_QUEUE_H
#define CONCLAVE_QUEUE_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_QUEUE_BYTES (4u << 20)

typedef struct conclave_queue conclave_queue_t;
struct conclave_event; // conclave/watch.h

// CONCLAVE_OK or _SYSTEM.
enum conclave_status conclave_queue_open(conclave_queue_t **queue);
// Close the queue's handles first. NULL is allowed.
void conclave_queue_close(conclave_queue_t *queue);
// Chooses the queue for this handle, and for the other groups' handles that were opened with it.
// Call it once, before you pass one of the callbacks below: otherwise they abort the program.
// In a child of fork(), the queue fills only after a call that uses the handle.
void conclave_use_queue(conclave_t *handle, conclave_queue_t *queue);

// Pass these wherever a handle takes a callback of their type. Don't call them yourself, except
// from such a callback.
void conclave_queue_done(void *context, const struct conclave_result *result);
void conclave_queue_event(void *context, const struct conclave_event *event);
void conclave_queue_end(void *context, enum conclave_status status, uint64_t revision);
void conclave_queue_lease_lost(void *context, uint64_t lease, enum conclave_status reason);
void conclave_queue_grant_lost(void *context, const struct conclave_grant *grant,
                               enum conclave_status reason);
void conclave_queue_wanted(void *context, const struct conclave_grant *grant);
void conclave_queue_taken(void *context, const char *name, uint64_t token,
                          enum conclave_status reason);
// Adds a completion of your own, for example to wake the thread that takes them.
void conclave_queue_post(conclave_queue_t *queue, void *context);

enum conclave_completion_kind {     // named after the function that has added it
    CONCLAVE_COMPLETION_DONE = 1,   // status, result
    CONCLAVE_COMPLETION_EVENT,      // event
    CONCLAVE_COMPLETION_END,        // status, revision
    CONCLAVE_COMPLETION_LEASE_LOST, // status, lease
    CONCLAVE_COMPLETION_GRANT_LOST, // status, grant
    CONCLAVE_COMPLETION_WANTED,     // grant
    CONCLAVE_COMPLETION_TAKEN,      // status, name, grant.token
    CONCLAVE_COMPLETION_POST,
};

struct conclave_completion { // later releases may add fields
    enum conclave_completion_kind kind;
    enum conclave_status status;
    void *context;
    const struct conclave_result *result;
    const struct conclave_event *event;
    const char *name;
    uint64_t lease;
    uint64_t revision;
    struct conclave_grant grant;
    uint64_t item; // these two only from conclave/agent.h
    size_t bytes;
};

// The oldest completion. It is valid, with all that it points to, until the next call. If there is
// none, the call waits for wait_ms (CONCLAVE_WAIT_FOREVER: without a limit) or a signal, and then
// returns NULL. It drives no handle, and is no cancellation point: end a wait with
// conclave_queue_post().
const struct conclave_completion *conclave_queue_take(conclave_queue_t *queue, uint64_t wait_ms);
// An eventfd for poll(2) and similar calls. When it is readable, take completions until you get
// NULL. Don't read from it. The first call creates it, or returns -1 and sets errno. Until then the
// queue has no descriptor, so it survives in a daemon that closes them all.
int conclave_queue_fd(conclave_queue_t *queue);

#ifdef __cplusplus
}
#endif

#endif
