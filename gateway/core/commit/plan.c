// Builds a *plan*: the guards (preconditions), puts and deletions of one transaction. See plan.h.
#include "plan.h"

#include "mirror/names.h"

// Keys in a part of a deletion that is cut. Others can be added before it runs, so this is well below the limit.
#define RANGE_PART (CONCLAVE_RANGE_KEYS_MAX / 2)
// Keys of a range with a long bound. So many steps also work with full disks.
#define NAMES_PART (CONCLAVE_STEPS_MAX - 1)

void plan_clear(struct plan *plan) {
    if (plan->steps != NULL) g_array_unref(plan->steps);
    if (plan->late_guards != NULL) g_array_unref(plan->late_guards);
    range_set_clear(&plan->deleted);
    if (plan->memory != NULL) g_ptr_array_unref(plan->memory);
    *plan = (struct plan){.mirror = plan->mirror};
}

void plan_close(struct plan *plan) {
    GArray *late = g_steal_pointer(&plan->late_guards);
    if (late == NULL) return;
    g_array_insert_vals(plan->steps, plan->guards - late->len, late->data, late->len);
    g_array_unref(late);
}

bool plan_fits(const struct plan *plan, uint32_t steps_max) {
    return !plan->lacks_names && plan->guards + plan->actions <= steps_max &&
           plan->guarded_keys <= CONCLAVE_RANGE_KEYS_MAX;
}

uint64_t plan_bytes(const struct plan *plan) {
    g_assert(plan->late_guards == NULL);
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
    bool is_guard = step.kind < CONCLAVE_DO_PUT;
    GArray **list = is_guard && plan->actions > 0 ? &plan->late_guards : &plan->steps;
    if (*list == NULL) *list = g_array_sized_new(FALSE, FALSE, sizeof step, 2);
    g_array_append_val(*list, step);
    ++*(is_guard ? &plan->guards : &plan->actions);
}

static uint64_t revision_of(const struct plan *plan) {
    return plan->revision != 0 ? plan->revision : mirror_state(plan->mirror)->revision;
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

// The smallest range without a long bound that contains this one.
struct range plan_widen(struct plan *plan, struct range range) {
    uint8_t end[NAMES_LONG_HEAD];
    size_t most = NAMES_LONG_HEAD - mirror_prefix(plan->mirror).length;
    if (range.to.length > most) range.to = range_of_prefix(bytes_head(range.to, most), end).to;
    return (struct range){copy(plan, bytes_head(range.from, most)), copy(plan, range.to)};
}

// Returns the stored range.
static struct range add_range(struct plan *plan, struct conclave_step step, struct range range) {
    uint8_t end[NAMES_PREFIX_MAX];
    struct range stored = {store_name(plan, range.from)};
    stored.to = range.to.length > 0
                    ? store_name(plan, range.to)
                    : copy(plan, range_of_prefix(mirror_prefix(plan->mirror), end).to);
    add_step(plan, step, stored.from, stored.to);
    return stored;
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
    const struct version *version = mirror_get(plan->mirror, name, revision_of(plan));
    plan_guard(plan, name, version);
    return version;
}

void plan_guard_internal(struct plan *plan, struct bytes name, const struct version *version) {
    guard(plan, copy(plan, name), version, CONCLAVE_STEP_INTERNAL);
}

const struct version *plan_read_internal(struct plan *plan, struct bytes name) {
    const struct version *version = mirror_get_internal(plan->mirror, name);
    plan_guard_internal(plan, name, version);
    return version;
}

void plan_guard_counted(struct plan *plan, struct range widened, uint64_t keys) {
    g_assert(!has_long_bound(plan->mirror, widened));
    const struct conclave_step step = {
        .kind = CONCLAVE_IF_RANGE, .revision = revision_of(plan), .count = keys};
    plan->guarded_keys += keys;
    (void)add_range(plan, step, widened);
}

void plan_guard_range(struct plan *plan, struct range range) {
    if (range_is_empty(range)) return;
    if (range_is_one_name(range)) {
        (void)plan_read(plan, range.from);
        return;
    }
    range = plan_widen(plan, range);
    struct cursor cursor = mirror_cursor(plan->mirror, range, false);
    uint64_t keys = 0;
    while (plan->guarded_keys + keys <= CONCLAVE_RANGE_KEYS_MAX &&
           cursor_next(&cursor, revision_of(plan)) != NULL)
        keys++;
    plan_guard_counted(plan, range, keys);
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

// Deletions may overlap. The cluster accepts each name only once, and the event belongs to the first deletion.
static void delete_name(struct plan *plan, struct bytes name) {
    uint8_t end[WIRE_NAME_MAX + 1];
    struct bytes stored = store_name(plan, name), zero = {(const uint8_t *)"", 1};
    if (range_set_contains(&plan->deleted, stored)) return;
    range_set_add(&plan->deleted,
                  (struct range){stored, names_join(stored, zero, end, sizeof end)});
    add_step(plan, (struct conclave_step){.kind = CONCLAVE_DO_DELETE}, stored, (struct bytes){0});
}

static void delete_by_names(struct plan *plan, struct range range) {
    plan_guard_range(plan, range);
    struct cursor cursor = mirror_cursor(plan->mirror, range, false);
    const struct version *version = cursor_next(&cursor, revision_of(plan));
    for (uint32_t count = 0; version != NULL && count < NAMES_PART; count++) {
        delete_name(plan, version->key->name);
        version = cursor_next(&cursor, revision_of(plan));
    }
    plan->lacks_names |= version != NULL;
}

void plan_delete(struct plan *plan, struct range range) {
    if (range_is_empty(range)) return;
    if (range_is_one_name(range)) {
        delete_name(plan, range.from);
    } else if (!has_long_bound(plan->mirror, range)) {
        const struct conclave_step step = {.kind = CONCLAVE_DO_DELETE_RANGE};
        range_set_add(&plan->deleted, add_range(plan, step, range));
    } else {
        delete_by_names(plan, range);
    }
}

void plan_delete_internal(struct plan *plan, struct bytes name) {
    const struct conclave_step step = {.kind = CONCLAVE_DO_DELETE, .flags = CONCLAVE_STEP_INTERNAL};
    add_step(plan, step, copy(plan, name), (struct bytes){0});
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
