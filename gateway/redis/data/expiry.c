// The commands for TTLs. The cluster's time is not the time of day, so the gateways' common clock
// converts a time of day to a TTL, and back.
#include <stdckdint.h>

#include "run.h"

static int64_t day_ms(const struct run *run) {
    return about_day_us(run) / 1000;
}

// The result is negative if the time has passed.
static bool read_ms(struct run *run, uint32_t at, enum ttl_form form, int64_t least, int64_t *ms) {
    bool is_relative = form == TTL_SECONDS || form == TTL_MS;
    int64_t unit = form == TTL_SECONDS || form == TTL_AT_SECONDS ? 1000 : 1, now_ms = day_ms(run);
    if (!run_read_integer(run, at, ms)) return false;
    if (*ms < least || ckd_mul(ms, *ms, unit) || (is_relative && *ms > INT64_MAX - now_ms))
        return reply_error(run->reply, "ERR invalid expire time in '%s' command",
                           run->command->name);
    if (!is_relative) *ms = MAX(*ms, 0) - now_ms;
    return true;
}

bool expiry_read(struct run *run, uint32_t at, enum ttl_form form, uint64_t *ttl_ms) {
    int64_t ms;
    if (!read_ms(run, at, form, 1, &ms)) return false;
    *ttl_ms = (uint64_t)MAX(ms, 0);
    return true;
}

void expiry_set(struct run *run, struct key_slot *slot, uint64_t ttl_ms) {
    if (ttl_ms == 0)
        store_delete(run->store, slot);
    else
        store_set_ttl(run->store, slot, ttl_ms);
}

// ---------------------------------------------------------------- setting

struct conditions {
    bool if_none, if_any, if_longer, if_shorter;
};

static bool read_conditions(struct run *run, struct conditions *conditions) {
    for (uint32_t at = 3; at < run->count; at++) {
        bool *condition = run_has_word(run, at, "nx")   ? &conditions->if_none
                          : run_has_word(run, at, "xx") ? &conditions->if_any
                          : run_has_word(run, at, "gt") ? &conditions->if_longer
                          : run_has_word(run, at, "lt") ? &conditions->if_shorter
                                                        : NULL;
        if (condition == NULL)
            return reply_error(run->reply, "ERR Unsupported option %.*s",
                               TEXT_OF(run->args[at], KIB));
        *condition = true;
    }
    if (conditions->if_none &&
        (conditions->if_any || conditions->if_longer || conditions->if_shorter))
        return reply_error(run->reply,
                           "ERR NX and XX, GT or LT options at the same time are not compatible");
    if (conditions->if_longer && conditions->if_shorter)
        return reply_error(run->reply, "ERR GT and LT options at the same time are not compatible");
    return true;
}

static bool conditions_hold(struct conditions conditions, int64_t left_ms, int64_t new_ms) {
    if (left_ms < 0) return !conditions.if_any && !conditions.if_longer;
    return !conditions.if_none && !(conditions.if_longer && new_ms <= left_ms) &&
           !(conditions.if_shorter && new_ms >= left_ms);
}

static void expire(struct run *run, enum ttl_form form) {
    struct conditions conditions = {0};
    int64_t ms;
    if (!read_conditions(run, &conditions) || !read_ms(run, 2, form, INT64_MIN, &ms)) return;
    struct key_slot *slot = run_read(run, run->args[1]);
    bool applies =
        slot->now.exists && conditions_hold(conditions, store_ttl_ms(run->store, slot), ms);
    if (applies) expiry_set(run, slot, (uint64_t)MAX(ms, 0));
    reply_integer(run->reply, applies);
}

void expiry_in_seconds(struct run *run) {
    expire(run, TTL_SECONDS);
}

void expiry_in_ms(struct run *run) {
    expire(run, TTL_MS);
}

void expiry_at_seconds(struct run *run) {
    expire(run, TTL_AT_SECONDS);
}

void expiry_at_ms(struct run *run) {
    expire(run, TTL_AT_MS);
}

void expiry_remove(struct run *run) {
    struct key_slot *slot = run_read(run, run->args[1]);
    bool has_ttl = store_ttl_ms(run->store, slot) >= 0;
    if (has_ttl) store_set_ttl(run->store, slot, 0);
    reply_integer(run->reply, has_ttl);
}

// ---------------------------------------------------------------- reading

// A key exists until a commit has ended it. Rate limiters take a PTTL of 0 for a key that is gone.
static void reply_end(struct run *run, int64_t since_ms, int64_t unit_ms) {
    const struct key_slot *slot = run_read(run, run->args[1]);
    int64_t left_ms = store_ttl_ms(run->store, slot);
    reply_integer(run->reply, !slot->now.exists ? -2
                              : left_ms < 0     ? -1
                                            : (since_ms + MAX(left_ms, 1) + unit_ms / 2) / unit_ms);
}

void expiry_seconds_left(struct run *run) {
    reply_end(run, 0, 1000);
}

void expiry_ms_left(struct run *run) {
    reply_end(run, 0, 1);
}

void expiry_time_seconds(struct run *run) {
    reply_end(run, day_ms(run), 1000);
}

void expiry_time_ms(struct run *run) {
    reply_end(run, day_ms(run), 1);
}
