// A handle of the public API: the engine with a transport, a clock and the caller's callbacks.
#ifndef CONCLAVE_CLIENT_HANDLE_H
#define CONCLAVE_CLIENT_HANDLE_H

#include "endpoints.h"
#include "engine.h"
#include "owner.h"
#include "transport.h"

// A longer batch is sent in portions. The cluster then works while the program starts the rest, and
// the requests are still in the cache when they are sent.
#define HANDLE_GATHERED_MAX 256u

struct handle_call { // an operation of the caller, until its callback
    conclave_t *handle;
    struct handle_call *next_free;
    conclave_done_fn done;
    void *context;
};

struct handle_watch {
    uint64_t id; // as the engine calls it; 0: this slot is free
    void (*on_event)(void *context, const struct conclave_event *event);
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision);
    void *context;
};

struct conclave {
    struct engine *engine;
    conclave_t *next; // ring of the handles that are driven together; alone: itself
    void *memory;
    struct transport *transport;
    struct owner owner; // the process that uses this handle
    bool borrowed;      // the transport still belongs to the parent process: don't use it
    bool calling_back;  // inside conclave_process(), which sends at its end
    bool batching;      // after conclave_batch_begin()
    bool unread;        // the last round has left datagrams in the transport
    uint32_t gathered;  // operations that were started since the last packet was sent
    struct handle_call *calls;
    struct handle_call *free_calls;
    uint32_t watch_count;
    struct handle_watch *watches;
    void (*on_notice)(void *context, enum conclave_notice notice, uint64_t value);
    void (*on_taken)(void *context, const char *name, uint64_t token, enum conclave_status reason);
    void *context; // for both
    struct endpoints endpoints;
};

uint64_t handle_now_ns(void);
// Every function that drives or changes a handle calls this first. In a child process after fork(),
// the first call makes the handle the child's own: see client/engine/session.c.
void handle_enter(conclave_t *handle);
void handle_flush(conclave_t *handle); // sends packets, unless in a callback or a batch
void handle_send(conclave_t *handle);  // also in a batch, but never in a callback
// From now on, drives this handle together with `other` and its ring.
void handle_join(conclave_t *handle, conclave_t *other);
// Is a callback of this handle running, or of another one in its ring?
bool handle_calls_back(const conclave_t *handle);
// Waits for a packet or a timer of any handle in the ring, at most wait_ns, and processes all of
// them. False: a signal interrupted the wait.
bool handle_round(conclave_t *handle, uint64_t wait_ns);

// ---- start.c: starting operations
struct handle_target { // what the engine calls at the end of the operation
    engine_done_fn done;
    struct handle_call *call;
};
// Reserves a slot for the caller's callback. False: all slots are in use.
bool handle_take_call(conclave_t *handle, conclave_done_fn done, void *context,
                      struct handle_target *target);
static inline void handle_free_call(struct handle_call *call) {
    call->next_free = call->handle->free_calls;
    call->handle->free_calls = call;
}
// To be called with the status of the engine's start function. Frees the slot if the operation was
// not started, and sends packets.
enum conclave_status handle_started(conclave_t *handle, const struct handle_target *target,
                                    uint16_t status);
// Does all of this for engine_start().
enum conclave_status handle_start(conclave_t *handle, const struct engine_call *engine_call,
                                  conclave_done_fn done, void *context);
// Runs one request, and waits for its result. Copies at most `room` bytes of its value.
struct engine_result handle_await(conclave_t *handle, const struct engine_call *call, void *value,
                                  size_t room);
bool handle_take_name(const char *name, uint32_t *length); // false: its length is invalid

// ---- results.c
// Reports the result of an operation to the caller. context: its struct handle_call.
void handle_tell(void *context, const struct engine_result *from);

#endif
