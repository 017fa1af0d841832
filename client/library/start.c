// What all asynchronous calls share: they reserve a slot for the caller's callback, start the
// operation in the engine, and send its packet. results.c passes the result to the callback.
#include <assert.h>

#include "clocks.h"
#include "handle.h"

OUT_OF_LINE static uint64_t read_start_clock(conclave_t *handle, uint64_t tick) {
    handle->start_tick = handle->timeout_ns >= SECOND_NS ? tick : 0; // else a tick matters
    return handle->start_ns = handle_now_ns();
}

uint64_t handle_start_ns(conclave_t *handle) {
    if (handle->gathered == 0) return read_start_clock(handle, 0);
    uint64_t tick = clock_read_ns(CLOCK_REALTIME_COARSE);
    return tick == handle->start_tick ? handle->start_ns : read_start_clock(handle, tick);
}

bool handle_take_call(conclave_t *handle, conclave_done_fn done, void *context,
                      struct handle_target *target) {
    handle_enter(handle);
    *target = (struct handle_target){0};
    if (!done) return true;
    struct handle_call *call = handle->free_calls;
    if (!call) return false;
    handle->free_calls = call->next_free;
    call->done = done;
    call->context = context;
    if (handle->starts_blocking) call->waiter = pthread_self();
    *target = (struct handle_target){.done = handle_tell, .call = call};
    return true;
}

enum conclave_status handle_started(conclave_t *handle, const struct handle_target *target,
                                    enum wire_status_code status) {
    if (status != WIRE_OK && target->call) handle_free_call(target->call);
    bool later = handle->calling_back || handle->batching || engine_postpone_send(handle->engine);
    if (!later)
        handle_flush(handle);
    else if (++handle->gathered >= HANDLE_GATHERED_MAX && !handle->calling_back)
        handle_send(handle);
    return (enum conclave_status)status;
}

FLATTENED enum conclave_status handle_start(conclave_t *handle,
                                            const struct engine_call *engine_call,
                                            conclave_done_fn done, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    struct handle_target target;
    if (!handle_take_call(handle, done, context, &target)) return CONCLAVE_LIMIT;
    return handle_started(handle, &target,
                          engine_start(handle->engine, handle_start_ns(handle), engine_call,
                                       target.done, target.call));
}

static void start_ignore_result(void *context, const struct conclave_result *result) {}

static bool is_waiter(pthread_t waiter, pthread_t thread) {
    return waiter != 0 && (thread == 0 || waiter == thread);
}

// This may free the slot.
static void give_up_call(conclave_t *handle, struct handle_call *call) {
    if (call->task)
        engine_give_up_task(call->task);
    else
        engine_give_up_call(handle->engine, call);
}

void handle_drop_blocking(conclave_t *handle, pthread_t thread) {
    for (struct handle_call *call = handle->calls; call < handle->calls + handle->call_count;
         call++) {
        if (!is_waiter(call->waiter, thread)) continue;
        call->done = start_ignore_result;
        call->context = NULL;
        give_up_call(handle, call); // it may use the thread's memory
    }
    for (struct handle_watch *watch = handle->watches;
         watch < handle->watches + handle->watch_count; watch++) {
        if (is_waiter(watch->waiter, thread) && watch->id != 0) handle_close_watch(watch);
    }
}

void handle_give_up(conclave_t *handle, bool leases_too) {
    for (struct handle_call *call = handle->calls; call < handle->calls + handle->call_count;
         call++) {
        if (call->waiter != pthread_self()) continue;
        (void)engine_give_up_claim(handle->engine, handle_now_ns(), call);
        if (leases_too) engine_give_up_lease(handle->engine, call);
    }
    handle_flush(handle);
}

void handle_close_unwanted(conclave_t *handle, uint64_t lease) {
    if (engine_lease_close(handle->engine, handle_now_ns(), lease, NULL, NULL) != WIRE_OK)
        (void)engine_lease_forget(handle->engine, handle_now_ns(), lease);
}

// A re-entry is counted when it starts, so its result must arrive. A new lease is closed when it
// arrives: see handle_report(). Each call of the engine below may free the slot.
static bool abandon_call(conclave_t *handle, struct handle_call *call) {
    if (engine_has_reentered(handle->engine, call)) return false;
    call->abandoned = true;
    (void)engine_give_up_claim(handle->engine, handle_now_ns(), call);
    if (call->gain == QUEUE_GAIN_ADOPTION) engine_give_up_lease(handle->engine, call);
    if (call->done) give_up_call(handle, call);
    return true;
}

static bool abandon_open(conclave_t *handle, const void *context) {
    for (struct handle_call *call = handle->calls; call < handle->calls + handle->call_count;
         call++) {
        if (call->done && call->context == context && !call->abandoned && !call->waiter)
            return abandon_call(handle, call);
    }
    return false;
}

static bool abandon_queued(conclave_t *handle, const void *context) {
    struct queue_gains gains;
    if (!handle->queue || !queue_withdraw(handle->queue, handle, context, &gains)) return false;
    if (gains.hold)
        (void)engine_hold_release(handle->engine, handle_now_ns(), gains.hold, NULL, NULL);
    if (gains.lease) handle_close_unwanted(handle, gains.lease);
    if (gains.adopted) (void)engine_lease_forget(handle->engine, handle_now_ns(), gains.adopted);
    return true;
}

enum conclave_status conclave_abandon(conclave_t *handle, const void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    handle_enter(handle);
    if (!abandon_open(handle, context) && !abandon_queued(handle, context))
        return CONCLAVE_NOT_FOUND;
    engine_note(handle->engine, ENGINE_COUNT_ABANDONED);
    handle_flush(handle);
    return CONCLAVE_OK;
}

void conclave_interrupt(conclave_t *handle) {
    static_assert(ATOMIC_BOOL_LOCK_FREE == 2, "for signal handlers");
    if (handle) atomic_store(&handle->interrupted, true);
}

void conclave_resume(conclave_t *handle) {
    atomic_store(&handle->interrupted, false);
}

void conclave_batch_begin(conclave_t *handle) {
    HANDLE_USE(handle);
    handle->batching = true;
}

void conclave_batch_end(conclave_t *handle) {
    HANDLE_USE(handle);
    handle->batching = false;
    handle_flush(handle);
}

bool handle_take_name(const char *name, uint32_t *length) {
    size_t bytes = name ? strnlen(name, CONCLAVE_NAME_MAX + 1) : 0;
    *length = (uint32_t)bytes;
    return bytes >= 1 && bytes <= CONCLAVE_NAME_MAX;
}
