// The acquires of a shared agent that wait for one of its `waits` places in the handle. Upgrades
// and leases that are opening count as acquires here.
//
// One queue for all would deadlock: the holder of a busy lock could not take a second one. So each
// name has a *line*, and no line waits for another:
//
//   - A line that has a place already gets further ones only while half of all places are free.
//   - If other names have all places, the first of a line only tries, at once and then in rotation.
//   - Tries and new leases take one round trip, so they have AGENT_TRIES further places.
//
// While half of the places are free and nothing waits here, acquires do not come here at all.
// Acquires leave only in expire_and_admit(), a timer callback, so no function runs inside another.
#include "agent_parts.h"

#define FIRST_CAPACITY 64u
#define ROTATION_TRIES 16u // the pool keeps as many idle leases
#define ROTATION_NS    (50 * MS_NS)

struct agent_line {
    struct list_link by_key;
    struct list_link link; // in `untried`, `rotating` or `placed`, if its first waiter can leave
    struct list waiters;
    uint64_t key;
    uint32_t places; // its waiters that are in the handle
    bool is_trying;  // one of those may come back, so nobody must overtake it
    bool is_busy;    // the last try has failed
};

struct agent_waiter {
    struct list_link link;       // in its line or in `tries`; in none while it is in the handle
    struct list_link by_subject; // in the `dependents` of its lease or grant
    struct timer timer;
    struct agent_item *item;
    struct agent_line *line; // NULL: it only tries
    uint64_t arrival, since_ns;
    struct agent_terms terms;
    char note[];
};

static void expire_and_admit(void *context);

static void schedule_admission(struct agent_group *group, uint64_t time_ns) {
    handle_call_at(group->handle, time_ns, expire_and_admit, group);
}

static uint32_t half_of_places(const struct agent_group *group) {
    return (group->agent->options.waits + 1) / 2;
}

// ---------------------------------------------------------------- lines

static uint64_t hash_bytes(uint64_t hash, struct conclave_bytes bytes) {
    for (size_t at = 0; at < bytes.length; at += sizeof(uint64_t)) {
        uint64_t word = 0;
        memcpy(&word, (const char *)bytes.data + at, min_u64(sizeof word, bytes.length - at));
        hash = hash_mix(hash ^ word);
    }
    return hash_mix(hash + bytes.length);
}

// Acquires share a line only if the cluster would serve them in their order. The hash begins with a
// random number, so nobody can choose two names with one key.
static uint64_t key_of(const struct agent_group *group, const struct conclave_agent_call *call) {
    uint64_t hash = hash_mix(group->waits.seed + call->operation);
    if (call->operation == CONCLAVE_AGENT_UPGRADE) {
        const char *name = agent_item_find(group->agent, call->item)->claim.name;
        return hash_bytes(hash, (struct conclave_bytes){name, strlen(name)});
    }
    if (call->kind == CONCLAVE_LEADERSHIP) hash = hash_mix(hash + 1 + call->priority);
    for (size_t i = 0; i < call->more_count; i++) hash = hash_bytes(hash, call->more_names[i]);
    return hash_bytes(hash, call->name);
}

static struct agent_line *find_line(const struct agent_waits *waits, uint64_t key) {
    EACH(agent_line, line, hash_bucket(&waits->lines, key), by_key) {
        if (line->key == key) return line;
    }
    return NULL;
}

static struct agent_line *add_line(struct agent_waits *waits, uint64_t key) {
    struct agent_line *line = calloc(1, sizeof *line);
    if (!line) return NULL;
    line->key = key;
    list_append(hash_bucket(&waits->lines, key), &line->by_key);
    return line;
}

// After any change: moves the line to the list that fits its state, or frees it if it is empty.
static void relist_line(struct agent_waits *waits, struct agent_line *line) {
    struct list *unplaced = line->is_busy ? &waits->rotating : &waits->untried;
    struct list *list = line->places > 0 ? &waits->placed : unplaced;
    if (!line->waiters.first || line->is_trying)
        list_remove(&line->link);
    else if (line->link.list != list)
        list_append(list, &line->link);
    if (line->waiters.first || line->places > 0) return;
    list_remove(&line->by_key);
    free(line);
}

// Grows the tables, so that one more waiter can have a line and a timer. False: there is no memory.
static bool make_room(struct agent_waits *waits) {
    if (waits->count < waits->lines.size) return true;
    struct hash_table lines = {.size = max_u32(2 * waits->lines.size, FIRST_CAPACITY)};
    struct timer_entry *heap = realloc(waits->timers.heap, (lines.size + 1) * sizeof *heap);
    if (!heap) return false;
    waits->timers.heap = heap;
    lines.buckets = calloc(lines.size, sizeof *lines.buckets);
    if (!lines.buckets) return false;
    if (waits->lines.size == 0) waits->seed = handle_draw_random(NULL);
    for (uint32_t i = 0; i < waits->lines.size; i++) {
        EACH(agent_line, line, &waits->lines.buckets[i], by_key) {
            list_append(hash_bucket(&lines, line->key), &line->by_key);
        }
    }
    free(waits->lines.buckets);
    waits->lines = lines;
    return true;
}

// ---------------------------------------------------------------- waiters

static struct agent_waiter *first_of(const struct list *list) {
    return OBJECT_OF(list->first, agent_waiter, link);
}

// One that comes back from the handle goes before those that have arrived later.
static void enqueue(struct agent_waiter *waiter, bool comes_back) {
    struct agent_item *item = waiter->item;
    struct agent_waits *waits = &item->group->waits;
    struct list *list = waiter->line ? &waiter->line->waiters : &waits->tries;
    struct list_link *next = comes_back ? list->first : NULL;
    while (next && OBJECT_OF(next, agent_waiter, link)->arrival < waiter->arrival)
        next = next->next;
    list_insert(list, &waiter->link, next);
    waits->queued++;
    item->state = AGENT_QUEUED;
    if (!waiter->line) return;
    struct agent_item *subject = agent_item_find(item->agent, item->claim.subject);
    if (subject) list_append(&subject->dependents, &waiter->by_subject);
    bool is_in_vain = agent_hold_check_subject(item) != CONCLAVE_OK;
    timer_wake_at(&waits->timers, &waiter->timer, is_in_vain ? 0 : item->claim.end_ns);
    relist_line(waits, waiter->line);
}

// Takes it out of its queue, or gives up its place. The caller then calls relist_line().
static void dequeue(struct agent_waiter *waiter) {
    struct agent_waits *waits = &waiter->item->group->waits;
    if (waiter->link.list) {
        list_remove(&waiter->link);
        list_remove(&waiter->by_subject);
        timer_stop(&waits->timers, &waiter->timer);
        waits->queued--;
        return;
    }
    bool has_tried = waiter->item->claim.only_tries;
    waits->trying -= has_tried;
    if (waiter->line) waiter->line->places--;
    if (waiter->line && has_tried) waiter->line->is_trying = false;
}

static void free_waiter(struct agent_waiter *waiter) {
    struct agent_waits *waits = &waiter->item->group->waits;
    dequeue(waiter);
    if (waiter->line) relist_line(waits, waiter->line);
    waiter->item->waiter = NULL;
    waits->count--;
    free(waiter);
}

static void fail(struct agent_waiter *waiter, enum conclave_status status, const char *reason) {
    struct agent_item *item = waiter->item;
    free_waiter(waiter);
    agent_finish(item, &(struct conclave_result){.status = status, .reason = reason});
}

// ---------------------------------------------------------------- arriving and leaving

bool agent_wait_is_needed(const struct agent_group *group) {
    return group->waiting >= half_of_places(group) || group->waits.queued + group->waits.trying > 0;
}

bool agent_wait_has_line(const struct agent_group *group, const struct conclave_agent_call *call) {
    const struct agent_line *line =
        group->waits.queued > 0 ? find_line(&group->waits, key_of(group, call)) : NULL;
    return line && line->waiters.first;
}

enum conclave_status agent_wait_begin(struct agent_item *item,
                                      const struct conclave_agent_call *call) {
    struct agent_waits *waits = &item->group->waits;
    if (!make_room(waits)) return CONCLAVE_LIMIT;
    uint64_t key = key_of(item->group, call);
    struct agent_line *line = find_line(waits, key);
    bool only_tries = item->claim.end_ns == 0;
    bool excludes = call->kind == CONCLAVE_EXCLUSIVE || call->kind == CONCLAVE_LEADERSHIP;
    if (line && call->operation == CONCLAVE_AGENT_UPGRADE) return CONCLAVE_CONFLICT;
    if (line && line->waiters.first && only_tries && excludes) return CONCLAVE_WOULD_BLOCK;
    struct agent_terms terms = {0};
    if (call->operation != CONCLAVE_AGENT_UPGRADE) terms = agent_terms_of(call);
    struct agent_waiter *waiter = malloc(sizeof *waiter + terms.note.length + 1);
    if (waiter && !line && !only_tries) line = add_line(waits, key);
    if (!waiter || (!line && !only_tries)) {
        free(waiter);
        return CONCLAVE_LIMIT;
    }
    *waiter = (struct agent_waiter){.item = item,
                                    .line = only_tries ? NULL : line,
                                    .arrival = waits->arrivals++,
                                    .since_ns = handle_now_ns(),
                                    .terms = terms};
    waiter->terms.note.data = agent_copy_text(waiter->note, terms.note);
    item->waiter = waiter;
    item->line_key = key;
    waits->count++;
    enqueue(waiter, false);
    schedule_admission(item->group, 0);
    engine_note(item->group->handle->engine, ENGINE_COUNT_CALLS_DELAYED);
    return CONCLAVE_OK;
}

void agent_wait_leave(struct agent_item *item) {
    if (item->waiter) free_waiter(item->waiter);
    if (item->group->waits.queued > 0) schedule_admission(item->group, 0);
}

// Cancelled acquires and their leases use the handle for a moment longer. If many were cancelled,
// it can refuse those that take their places. Only a refusal that lasts is the program's limit.
static bool pause_after_limit(struct agent_group *group) {
    struct agent_waits *waits = &group->waits;
    uint64_t now_ns = handle_now_ns();
    if (now_ns > waits->paused_until_ns + SECOND_NS) waits->refused_since_ns = now_ns;
    bool has_time_left = now_ns - waits->refused_since_ns < group->handle->timeout_ns;
    waits->paused_until_ns = now_ns;
    if (has_time_left) waits->paused_until_ns += ROTATION_NS;
    return has_time_left;
}

bool agent_wait_resume(struct agent_item *item, enum conclave_status status) {
    struct agent_waiter *waiter = item->waiter;
    struct agent_waits *waits = &item->group->waits;
    bool was_try = waiter->line && item->claim.only_tries;
    // After CONCLAVE_UNKNOWN, an upgrade has lost its lock.
    bool is_silent = status == CONCLAVE_TIMEOUT || status == CONCLAVE_UNKNOWN;
    bool is_temporary =
        status == CONCLAVE_WOULD_BLOCK || (is_silent && item->operation != CONCLAVE_AGENT_UPGRADE);
    waits->was_silent |= is_silent;
    if (status == CONCLAVE_OK) waits->refused_since_ns = handle_now_ns();
    if (waiter->line) waiter->line->is_busy = was_try && is_temporary;
    if (status == CONCLAVE_LIMIT ? !pause_after_limit(item->group) : !(was_try && is_temporary))
        return false;
    dequeue(waiter);
    enqueue(waiter, true);
    schedule_admission(item->group, 0);
    return true;
}

void agent_wait_note_end(struct agent_item *item) {
    struct agent_waits *waits = &item->group->waits;
    EACH(agent_waiter, waiter, &item->dependents, by_subject) {
        list_remove(&waiter->by_subject);
        timer_wake_at(&waits->timers, &waiter->timer, 0);
    }
    bool was_held = item->line_key && item->state == AGENT_HELD;
    struct agent_line *line = was_held ? find_line(waits, item->line_key) : NULL;
    item->line_key = 0;
    if (line) line->is_busy = false; // the next one need not wait for the rotation
    if (line) relist_line(waits, line);
    if (waits->queued > 0) schedule_admission(item->group, 0);
}

void agent_wait_close(struct agent_group *group) {
    free(group->waits.lines.buckets);
    free(group->waits.timers.heap);
}

// ---------------------------------------------------------------- admitting

static void admit(struct agent_waiter *waiter, bool only_tries) {
    struct agent_waits *waits = &waiter->item->group->waits;
    struct agent_line *line = waiter->line;
    dequeue(waiter);
    waits->trying += only_tries;
    if (line) {
        line->places++;
        line->is_trying = only_tries;
        list_remove(&line->link); // the other lines come first next time
        relist_line(waits, line);
    }
    agent_hold_admit(waiter->item, &waiter->terms, only_tries);
}

static struct agent_waiter *first_in_line(const struct list *lines) {
    return first_of(&OBJECT_OF(lines->first, agent_line, link)->waiters);
}

// False: nobody can leave now.
static bool admit_next(struct agent_group *group) {
    struct agent_waits *waits = &group->waits;
    uint32_t places = group->agent->options.waits, lasting = group->waiting - waits->trying;
    const struct list *unplaced = waits->rotating.first ? &waits->rotating : &waits->untried;
    if (group->waiting >= places + AGENT_TRIES) return false;
    if (unplaced->first && lasting < places) {
        admit(first_in_line(unplaced), false);
    } else if (waits->tries.first) {
        admit(first_of(&waits->tries), true);
    } else if (waits->untried.first) {
        admit(first_in_line(&waits->untried), true);
    } else if (waits->placed.first && lasting < half_of_places(group)) {
        admit(first_in_line(&waits->placed), false);
    } else if (waits->rotating.first && waits->rotation_left > 0) {
        waits->rotation_left--;
        admit(first_in_line(&waits->rotating), true);
    } else {
        return false;
    }
    return true;
}

// With nobody before it, the lock may be free. Then it gets a last try.
static void end_wait(struct agent_waiter *waiter, uint64_t now_ns) {
    struct agent_line *line = waiter->line;
    enum conclave_status status = agent_hold_check_subject(waiter->item);
    if (status != CONCLAVE_OK || line->places > 0 || first_of(&line->waiters) != waiter) {
        fail(waiter, status ?: CONCLAVE_WAIT_TIMEOUT, NULL);
        return;
    }
    dequeue(waiter);
    relist_line(&waiter->item->group->waits, line);
    waiter->line = NULL;
    waiter->since_ns = now_ns;
    enqueue(waiter, false);
}

// Otherwise each of them would wait for the timeouts of all tries before it.
static void expire_tries(struct agent_group *group, uint64_t now_ns) {
    EACH(agent_waiter, waiter, &group->waits.tries, link) {
        if (now_ns - waiter->since_ns < group->handle->timeout_ns / 2) return;
        fail(waiter, CONCLAVE_TIMEOUT, handle_problem(group->handle));
    }
}

static void expire_and_admit(void *context) {
    struct agent_group *group = context;
    struct agent_waits *waits = &group->waits;
    uint64_t now_ns = handle_now_ns();
    if (group->agent->has_ended) return;
    while (timers_next_ns(&waits->timers) <= now_ns)
        end_wait(OBJECT_OF(timers_take_next(&waits->timers), agent_waiter, timer), now_ns);
    if (waits->was_silent) expire_tries(group, now_ns);
    waits->was_silent = false;
    if (now_ns >= waits->rotation_ns) {
        waits->rotation_left = ROTATION_TRIES - min_u32(waits->trying, ROTATION_TRIES);
        waits->rotation_ns = now_ns + ROTATION_NS;
    }
    while (now_ns >= waits->paused_until_ns && admit_next(group)) continue;
    schedule_admission(group, timers_next_ns(&waits->timers));
    if (waits->rotating.first) schedule_admission(group, waits->rotation_ns);
    if (now_ns < waits->paused_until_ns) schedule_admission(group, waits->paused_until_ns);
}
