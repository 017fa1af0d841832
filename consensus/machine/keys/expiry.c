// The end of keys and uploads whose deadline has passed.
//
// Unlike a lease, a key exists until EXPIRE_KEYS deletes it, so that all copies of the keys agree. That entry
// looks at the deadline again, and so a delayed proposal can't delete a key that has been written since.
#include "machine/keys/keys.h"
#include "machine/locks/locks.h"

// The work of one entry: a key counts 1, and an upload 1 for each part.
#define EXPIRED_AT_ONCE UPLOAD_FREED_AT_ONCE

// False: the slice has ended.
static bool expire_key(struct machine *m, uint32_t slot, struct machine_reply *reply) {
    const struct key *key = key_at(m, slot);
    uint64_t writer = cache_writer(key->created, key->label.hash);
    if (m->caches != 0 && key_recall(m, writer, slot, 0)) {
        wheel_put(&m->key_wheel, slot, key_expiry_again_ns(m, key_deadline(key)));
        cache_postpone(reply);
        return true;
    }
    if (lock_walk_has_stopped(m)) return false;
    if (m->writers.used != 0) cache_end_wait(m, writer);
    key_destroy(m, slot, WIRE_WHAT_ENDED);
    return true;
}

void key_expire(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    struct expiring_keys *before = &m->unfinished.keys;
    const uint8_t *list = wire_request_value(request), *at = list + before->done;
    const uint8_t *end = list + request->value_length;
    uint32_t budget = UPLOAD_FREED_AT_ONCE - before->freed;
    *before = (struct expiring_keys){0};
    for (struct wire_key_expiry one; at < end; at += sizeof one + one.name_length) {
        memcpy(&one, at, sizeof one);
        bool upload = one.space == WIRE_SPACE_UPLOAD;
        uint32_t slot = key_find_in(m, upload ? &m->uploads : &m->keys, one.space, at + sizeof one,
                                    one.name_length);
        if (slot == 0 || !(key_at(m, slot)->form & WIRE_FORM_EXPIRES) ||
            key_deadline(key_at(m, slot)) > m->head.time_ns)
            continue;
        if (upload) {
            upload_free(m, slot, &budget);
        } else if (!expire_key(m, slot, reply)) {
            *before = (struct expiring_keys){(uint32_t)(at - list), UPLOAD_FREED_AT_ONCE - budget};
            m->unfinished.next = key_expire;
            return;
        }
    }
}

uint32_t machine_due_keys(struct machine *m, uint64_t time_ns, uint8_t out[WIRE_VALUE_MAX],
                          uint32_t *count) {
    uint32_t bytes = 0, work = 0, slot, budget = MACHINE_WHEEL_BUDGET;
    *count = 0;
    while (work < EXPIRED_AT_ONCE &&
           bytes + sizeof(struct wire_key_expiry) + WIRE_NAME_MAX <= WIRE_VALUE_MAX &&
           (slot = wheel_pop(&m->key_wheel, time_ns, &budget)) != 0) {
        const struct key *key = key_at(m, slot);
        if (key_deadline(key) > time_ns) { // it has been renewed
            wheel_put(&m->key_wheel, slot, key_deadline(key));
            continue;
        }
        const struct wire_key_expiry one = {key->label.space, key->label.length};
        memcpy(out + bytes, &one, sizeof one);
        label_copy(m, &key->label, out + bytes + sizeof one);
        bytes += (uint32_t)sizeof one + one.name_length;
        work += one.space == WIRE_SPACE_UPLOAD ? key->upload.present : 1;
        ++*count;
        wheel_put(&m->key_wheel, slot, time_ns + MACHINE_RETRY_NS);
    }
    return bytes;
}
