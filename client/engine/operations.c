// The entry points of engine.h. Each passes its call on to requests, locks, transfers or watches.
#include "parts.h"

static bool may_start(struct engine *engine, uint64_t now_ns) {
    requests_advance(&engine->requests, now_ns);
    return !engine->requests.closed;
}

// ---------------------------------------------------------------- requests

enum wire_status_code engine_start(struct engine *engine, uint64_t now_ns,
                                   const struct engine_call *call, engine_done_fn done,
                                   void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return request_start(&engine->requests, call, done, context);
}

// ---------------------------------------------------------------- transfers

enum wire_status_code engine_fetch(struct engine *engine, uint64_t now_ns, const char *name,
                                   uint32_t name_length, struct wire_large large, void *buffer,
                                   engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return fetch_start(&engine->transfers, name, name_length, large, buffer,
                       (struct transfer_parameters){done, context, .is_background = true});
}

void engine_give_up_call(struct engine *engine, const void *context) {
    transfer_give_up(&engine->transfers, context);
}

// ---------------------------------------------------------------- leases

enum wire_status_code engine_lease_keep(struct engine *engine, uint64_t now_ns,
                                        const struct engine_lease_options *options,
                                        engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return lease_keep(&engine->locks, options, done, context);
}

void engine_give_up_lease(struct engine *engine, const void *context) {
    lease_give_up(&engine->locks, context);
}

enum wire_status_code engine_lease_close(struct engine *engine, uint64_t now_ns, uint64_t lease,
                                         engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return lease_close(&engine->locks, lease, done, context);
}

bool engine_lease_forget(struct engine *engine, uint64_t now_ns, uint64_t lease) {
    requests_advance(&engine->requests, now_ns);
    return lease_forget(&engine->locks, lease);
}

void engine_tell_losses(struct engine *engine, uint64_t now_ns, bool closes) {
    if (may_start(engine, now_ns)) lease_tell_losses(&engine->locks, closes);
}

struct engine_cover engine_cover(struct engine *engine, struct engine *deputy, uint64_t now_ns) {
    if (!may_start(engine, now_ns)) return (struct engine_cover){NEVER};
    return cover_run(&engine->locks,
                     deputy && may_start(deputy, now_ns) ? &deputy->requests : NULL);
}

// A child of fork() has the same options, but another session.
void engine_appoint_deputy(const struct engine *engine, struct engine *deputy) {
    const struct engine_requests *requests = &engine->requests;
    deputy->requests.sessions->nonce =
        hash_mix(requests->options.nonce ^ requests->sessions->id) | 1;
}

bool engine_has_operations(const struct engine *engine) {
    return engine->requests.owned > 0;
}

uint32_t engine_lease_locks(const struct engine *engine, uint64_t lease) {
    return grant_count_of_lease(&engine->locks, lease);
}

uint64_t engine_lease_remaining_ns(const struct engine *engine, uint64_t now_ns, uint64_t lease) {
    return lease_remaining_ns(&engine->locks, now_ns, lease);
}

// ---------------------------------------------------------------- locks and elections

enum wire_status_code engine_acquire(struct engine *engine, uint64_t now_ns,
                                     const struct engine_acquire_options *options,
                                     engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return claim_start(&engine->locks, options, done, context);
}

enum wire_status_code engine_acquire_all(struct engine *engine, uint64_t now_ns, const void *list,
                                         uint32_t length, uint64_t lease, uint64_t wait_ms,
                                         const struct engine_user *user, engine_done_fn done,
                                         void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return acquire_all_start(&engine->locks, list, length, lease, wait_ms, user, done, context);
}

enum wire_status_code engine_release(struct engine *engine, uint64_t now_ns,
                                     const struct engine_release_options *options,
                                     engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return grant_release(&engine->locks, options, done, context);
}

bool engine_give_up_claim(struct engine *engine, uint64_t now_ns, const void *context) {
    requests_advance(&engine->requests, now_ns);
    return claim_give_up(&engine->locks, context);
}

bool engine_has_reentered(const struct engine *engine, const void *context) {
    EACH(engine_request, request, &engine->requests.finished, queue) {
        if (request->context == context)
            return wire_operation(request->result.op)->call == WIRE_ACQUIRING_CALL &&
                   request->result.status == WIRE_OK;
    }
    return false;
}

enum wire_status_code engine_convert(struct engine *engine, uint64_t now_ns,
                                     const struct engine_convert_options *options,
                                     engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return convert_start(&engine->locks, options, done, context);
}

enum wire_status_code engine_give_back(struct engine *engine, uint64_t now_ns, const char *name,
                                       uint32_t name_length, uint64_t lease) {
    requests_advance(&engine->requests, now_ns);
    return keep_no_longer(&engine->locks, name, name_length, lease);
}

enum wire_status_code engine_hold_release(struct engine *engine, uint64_t now_ns, uint64_t hold,
                                          engine_done_fn done, void *context) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return hold_release(&engine->locks, hold, done, context);
}

bool engine_hold_release_kept(struct engine *engine, uint64_t now_ns, uint64_t hold,
                              bool *goes_back) {
    return may_start(engine, now_ns) && hold_release_kept(&engine->locks, hold, goes_back);
}

bool engine_hold_is_held(const struct engine *engine, uint64_t now_ns, uint64_t hold) {
    return hold_is_held(&engine->locks, now_ns, hold);
}

uint64_t engine_hold_token(const struct engine *engine, uint64_t now_ns, uint64_t hold,
                           uint32_t index) {
    return hold_token(&engine->locks, now_ns, hold, index);
}

enum engine_standing engine_fence_begin(struct engine *engine, const char *name,
                                        uint32_t name_length, uint64_t token,
                                        struct grant_reference *fence) {
    return fence_begin(&engine->locks, name, name_length, token, fence);
}

void engine_fence_end(struct engine *engine, struct grant_reference fence,
                      enum wire_status_code status) {
    fence_end(&engine->locks, fence, status);
}

uint32_t engine_give_back_all(struct engine *engine, uint64_t now_ns) {
    requests_advance(&engine->requests, now_ns);
    keep_nothing(&engine->locks);
    return keep_returns_left(&engine->locks);
}

uint64_t engine_reuse_kept(struct engine *engine, uint64_t now_ns,
                           const struct engine_acquire_options *options, uint64_t *hold) {
    requests_advance(&engine->requests, now_ns);
    return keep_reuse(&engine->locks, options, hold);
}

// ---------------------------------------------------------------- watches

enum wire_status_code engine_watch_open(struct engine *engine, uint64_t now_ns,
                                        const struct engine_watch_options *options, uint64_t *id) {
    if (!may_start(engine, now_ns)) return ENGINE_CLOSED;
    return watch_open(&engine->watches, options, id);
}

bool engine_watch_close(struct engine *engine, uint64_t id) {
    return watch_close(&engine->watches, id);
}
