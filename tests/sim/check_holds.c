// Checks the holds of each lock, and the writes to the key that the lock fences. A hold lasts from
// one acquire until its release. The rules are the same for ordinary and for kept locks, and for
// holds under one lease and under several.
//
//   1. Two holds overlap only if both are shared. No hold has a lower token than an earlier one
//      that it excludes.
//   2. A write of a hold does not take effect after a later hold has begun, unless that one has a
//      lower token. So no acknowledged write is replaced by that of an earlier hold, and the key
//      does not change under a reader.
//   3. A write that begins after the release of its hold was confirmed never takes effect.
//   4. A reader that finds a value cached under its token has the key's newest one.
//
// Exceptions:
//   - 1 and 4 do not apply after somebody has asked to release the lock by force, nor for a hold
//     during which a clock has broken its limits. 2 and 3 rest on tokens, and apply even then.
//   - A write that is open when its hold converts down may still take effect for that hold itself.
//   - sim_fenced.c makes a write as in 3 only if the engine can know that its hold has ended.
//   - Like all that needs the log, nothing is checked after a restore.
// Adversaries are no exception.
#include <stdlib.h>

#include "check.h"

#define U(number) ((unsigned long)(number))
#define NAME(h, hold)                                                                              \
    (int)(h)->names[(hold)->name].text.length, history_bytes(h, (h)->names[(hold)->name].text)

struct earlier { // among some holds of a lock
    const struct history_hold *longest, *highest;
};

struct lock {
    uint64_t forced_ns; // the first such request; 0: none
    struct earlier all, writers;
    const struct history_effect *newest;
};

struct holds {
    const struct history *h;
    struct verdict *verdict;
    struct lock *locks; // by name
};

static const struct history_hold *writer_of(const struct holds *u,
                                            const struct history_effect *effect) {
    return &u->h->holds[effect->hold - 1];
}

// A history that was cut may lack a forced release.
static bool is_trusted(const struct holds *u, const struct history_hold *hold) {
    uint64_t forced_ns = u->locks[hold->name].forced_ns;
    return u->h->lost == 0 && !hold->doubted && (forced_ns == 0 || forced_ns > hold->from_ns);
}

static bool may_change_under(const struct history_effect *effect,
                             const struct history_hold *reader) {
    return reader->origin == effect->hold;
}

static void add_earlier(struct earlier *earlier, const struct history_hold *hold) {
    if (earlier->longest == NULL || hold->to_ns > earlier->longest->to_ns) earlier->longest = hold;
    if (earlier->highest == NULL || hold->token > earlier->highest->token) earlier->highest = hold;
}

static bool is_alone(struct holds *u, const struct history_hold *hold) {
    struct lock *lock = &u->locks[hold->name];
    bool writes = hold->mode == WIRE_MODE_EXCLUSIVE;
    const struct earlier rivals = writes ? lock->all : lock->writers;
    add_earlier(&lock->all, hold);
    if (writes) add_earlier(&lock->writers, hold);
    if (rivals.longest == NULL) return true;
    if (rivals.longest->to_ns > hold->from_ns)
        return verdict_refuse(u->verdict,
                              "clients %u (token %lu) and %u (token %lu) both use %.*s at %lu us",
                              rivals.longest->client, U(rivals.longest->token), hold->client,
                              U(hold->token), NAME(u->h, hold), U(hold->from_ns / 1000));
    if (rivals.highest->token <= hold->token) return true;
    return verdict_refuse(u->verdict, "%.*s is used with token %lu after token %lu",
                          NAME(u->h, hold), U(hold->token), U(rivals.highest->token));
}

static bool is_fresh(struct holds *u, const struct history_hold *hold) {
    const struct history_effect *newest = u->locks[hold->name].newest;
    if (!hold->has_cache || newest == NULL || newest->revision <= hold->cached ||
        may_change_under(newest, hold))
        return true;
    return verdict_refuse(u->verdict,
                          "client %u reads revision %lu from its cache under token %lu of %.*s, "
                          "but the key has revision %lu",
                          hold->client, U(hold->cached), U(hold->token), NAME(u->h, hold),
                          U(newest->revision));
}

static bool is_in_time(struct holds *u, const struct history_effect *effect) {
    const struct history_hold *own = writer_of(u, effect), *end = u->h->holds + u->h->hold_count;
    if (effect->late)
        return verdict_refuse(u->verdict,
                              "client %u writes with token %lu of %.*s after its release, and "
                              "that takes effect",
                              own->client, U(own->token), NAME(u->h, own));
    for (const struct history_hold *later = own + 1; later < end && later->from_ns < effect->at_ns;
         later++) {
        if (later->name != own->name || later->token < own->token ||
            may_change_under(effect, later))
            continue;
        return verdict_refuse(u->verdict,
                              "a write of client %u with token %lu of %.*s takes effect at %lu us, "
                              "after a later hold has begun (client %u, token %lu)",
                              own->client, U(own->token), NAME(u->h, own), U(effect->at_ns / 1000),
                              later->client, U(later->token));
    }
    return true;
}

// Takes holds and effects in the order of their times.
static void check_in_time_order(struct holds *u) {
    const struct history *h = u->h;
    const struct history_hold *hold = h->holds, *holds_end = hold + h->hold_count;
    const struct history_effect *effect = h->effects, *effects_end = effect + h->effect_count;
    for (bool well = true; well && (hold < holds_end || effect < effects_end);) {
        if (effect == effects_end || (hold < holds_end && hold->from_ns < effect->at_ns)) {
            well = !is_trusted(u, hold) || (is_alone(u, hold) && is_fresh(u, hold));
            hold++;
            continue;
        }
        if (effect->hold != 0) {
            well = is_in_time(u, effect);
            u->locks[writer_of(u, effect)->name].newest = effect;
        }
        effect++;
    }
}

void check_holds(const struct history *h, struct verdict *verdict) {
    if (h->hold_count == 0) return;
    struct holds u = {h, verdict, calloc(h->name_count, sizeof *u.locks)};
    for (uint32_t i = h->operation_count; i-- > 0;) {
        const struct history_operation *o = &h->operations[i];
        if (o->asked.op == WIRE_OP_FORCE_RELEASE && o->asked.name != HISTORY_NO_NAME)
            u.locks[o->asked.name].forced_ns = o->invoked_ns;
    }
    check_in_time_order(&u);
    verdict->checked += h->hold_count + h->effect_count;
    free(u.locks);
}
