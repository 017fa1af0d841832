// See plan.h.
#include "plan.h"

#include "mirror/names.h"

// Keys in a part of a deletion that is cut. Others can be added before it runs, so this is well below the limit.
#define RANGE_PART (CONCLAVE_RANGE_KEYS_MAX / 2)
#define NAMES_PART (CONCLAVE_STEPS_MAX - 1)

void plan_clear(struct plan *plan) {
    if (plan->steps != NULL) g_array_unref(plan->steps);
    if (plan->memory != NULL) g_ptr_array_unref(plan->memory);
    *plan = (struct plan){.mirror = plan->mirror};
}

uint64_t plan_bytes(const struct plan *plan) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < plan->guards + plan->actions; i++) {
        const struct conclave_step *step = &g_array_index(plan->steps, struct conclave_step, i);
        bytes += step->name_length + step->value_length;
    }
    return bytes;
}

static struct bytes adopt(struct plan *plan, uint8_t *data, size_t length) {
    if (plan->memory == NULL) plan->memory = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(plan->memory, data);
    return (struct bytes){data, length};
}

static struct bytes copy(struct plan *plan, struct bytes bytes) {
    return adopt(plan, g_memdup2(bytes.data, bytes.length), bytes.length);
}

static void add_step(struct plan *plan, struct conclave_step step, struct bytes name,
                     struct bytes value) {
    step.name = name.data;
    step.name_length = name.length;
    step.value = value.data;
    step.value_length = value.length;
    if (plan->steps == NULL) plan->steps = g_array_sized_new(FALSE, FALSE, sizeof step, 2);
    if (step.kind < CONCLAVE_DO_PUT) {
        g_array_insert_val(plan->steps, plan->guards, step);
        plan->guards++;
    } else {
        g_array_append_val(plan->steps, step);
        plan->actions++;
    }
}

static uint64_t newest(const struct plan *plan) {
    return mirror_state(plan->mirror)->revision;
}

// ---------------------------------------------------------------- names

static struct bytes store_name(struct plan *plan, struct bytes name) {
    struct stored_name stored = names_store(mirror_prefix(plan->mirror), name);
    return copy(plan, stored_bytes(&stored));
}

// Stored names are in the order of the whole ones only as far as their first bytes decide.
static bool has_long_bound(const struct mirror *mirror, struct range range) {
    return mirror_prefix(mirror).length + max_u64(range.from.length, range.to.length) >
           NAMES_LONG_HEAD;
}

// The smallest range without a long bound that contains this one. `end` needs NAMES_LONG_HEAD bytes.
static struct range widen(const struct mirror *mirror, struct range range, uint8_t *end) {
    size_t most = NAMES_LONG_HEAD - mirror_prefix(mirror).length;
    range.from = bytes_head(range.from, most);
    if (range.to.length > most) range.to = range_of_prefix(bytes_head(range.to, most), end).to;
    return range;
}

static void add_range(struct plan *plan, struct conclave_step step, struct range range) {
    struct bytes prefix = mirror_prefix(plan->mirror);
    uint8_t end[NAMES_PREFIX_MAX];
    struct bytes from = store_name(plan, range.from);
    add_step(plan, step, from,
             range.to.length > 0 ? store_name(plan, range.to)
                                 : copy(plan, range_of_prefix(prefix, end).to));
}

// ---------------------------------------------------------------- guards

static void guard(struct plan *plan, struct bytes stored, const struct version *version,
                  uint8_t flags) {
    const struct conclave_step step = {.kind = CONCLAVE_IF_MODIFIED,
                                       .flags = flags,
                                       .revision = version != NULL ? version->modified : 0};
    add_step(plan, step, stored, (struct bytes){0});
}

void plan_guard(struct plan *plan, struct bytes name, const struct version *version) {
    guard(plan, store_name(plan, name), version, 0);
}

const struct version *plan_read(struct plan *plan, struct bytes name) {
    const struct version *version = mirror_get(plan->mirror, name, newest(plan));
    plan_guard(plan, name, version);
    return version;
}

const struct version *plan_read_internal(struct plan *plan, struct bytes name) {
    const struct version *version = mirror_get_internal(plan->mirror, name);
    guard(plan, copy(plan, name), version, CONCLAVE_STEP_INTERNAL);
    return version;
}

void plan_guard_range(struct plan *plan, struct range range) {
    if (range_is_empty(range)) return;
    if (range_is_one_name(range)) {
        (void)plan_read(plan, range.from);
        return;
    }
    uint8_t end[NAMES_LONG_HEAD];
    range = widen(plan->mirror, range, end);
    struct conclave_step step = {.kind = CONCLAVE_IF_RANGE, .revision = newest(plan)};
    struct cursor cursor = mirror_cursor(plan->mirror, range, false);
    while (cursor_next(&cursor, step.revision) != NULL) step.count++;
    add_range(plan, step, range);
}

// ---------------------------------------------------------------- actions

void plan_put(struct plan *plan, struct bytes name, struct bytes value, uint64_t lease,
              uint8_t flags) {
    plan_put_as(plan, name, value, (struct conclave_step){.flags = flags, .lease = lease});
}

void plan_put_as(struct plan *plan, struct bytes name, struct bytes value,
                 struct conclave_step step) {
    struct bytes prefix = mirror_prefix(plan->mirror);
    step.kind = CONCLAVE_DO_PUT;
    if (step.flags & CONCLAVE_STEP_INTERNAL) {
        name = copy(plan, name);
        add_step(plan, step, name, copy(plan, value));
        return;
    }
    if (names_is_long(prefix, name) && !(step.flags & CONCLAVE_STEP_KEEP_VALUE)) {
        size_t length;
        uint8_t *stored = names_add_header(prefix, name, value, &length);
        value = adopt(plan, stored, length);
        step.tag |= NAMES_TAG_LONG;
    }
    bool same = prefix.length == 0 && !names_is_long(prefix, name);
    add_step(plan, step, same ? name : store_name(plan, name), value);
}

static bool deletes(const struct conclave_step *step, struct bytes stored) {
    const struct range range = {{step->name, step->name_length}, {step->value, step->value_length}};
    return step->kind == CONCLAVE_DO_DELETE_RANGE
               ? range_contains(range, stored)
               : step->kind == CONCLAVE_DO_DELETE && bytes_equal(stored, range.from);
}

// Deletions may overlap. The cluster accepts each name only once, and the event belongs to the first deletion.
static void delete_name(struct plan *plan, struct bytes name) {
    if (plan->actions > CONCLAVE_STEPS_MAX) return; // the plan will be refused
    struct bytes stored = store_name(plan, name);
    for (uint32_t i = plan->guards; i < plan->guards + plan->actions; i++)
        if (deletes(&g_array_index(plan->steps, struct conclave_step, i), stored)) return;
    add_step(plan, (struct conclave_step){.kind = CONCLAVE_DO_DELETE}, stored, (struct bytes){0});
}

void plan_delete(struct plan *plan, struct range range) {
    if (range_is_empty(range)) return;
    if (range_is_one_name(range)) {
        delete_name(plan, range.from);
    } else if (!has_long_bound(plan->mirror, range)) {
        add_range(plan, (struct conclave_step){.kind = CONCLAVE_DO_DELETE_RANGE}, range);
    } else {
        plan_guard_range(plan, range);
        struct cursor cursor = mirror_cursor(plan->mirror, range, false);
        for (const struct version *version; (version = cursor_next(&cursor, newest(plan))) != NULL;)
            delete_name(plan, version->key->name);
    }
}

// A cut is moved back to a short bound if that leaves keys before it, since long bounds are slow.
const struct bytes *plan_deletion_end(const struct mirror *mirror, struct range range) {
    bool by_names = has_long_bound(mirror, range);
    uint32_t most = by_names ? NAMES_PART : CONCLAVE_RANGE_KEYS_MAX;
    const struct bytes *end = NULL, *end_by_names = NULL;
    struct cursor cursor = mirror_cursor(mirror, range, false);
    for (uint32_t count = 0; count <= most; count++) {
        const struct version *version = cursor_next(&cursor, mirror_state(mirror)->revision);
        if (version == NULL) return NULL;
        const struct bytes *name = &version->key->name;
        if (count == NAMES_PART) end_by_names = name;
        if (count > NAMES_PART && count <= RANGE_PART &&
            !has_long_bound(mirror, (struct range){*name}))
            end = name;
    }
    return end != NULL ? end : end_by_names;
}
