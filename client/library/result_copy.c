// Deep copies of results and events. Static texts, such as the names of modes, are not copied.
#include "result_copy.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"

// A zero follows the copy.
static void *copy_bytes(struct copier *copier, const void *bytes, size_t length) {
    if (!bytes) return NULL;
    char *copy = copier->memory ? copier->memory + copier->bytes : NULL;
    copier->bytes += ROUND_UP(length + 1, sizeof(uint64_t));
    if (copy) ((char *)memcpy(copy, bytes, length))[length] = 0;
    return copy;
}
#define COPY(copier, pointer, count) copy_bytes(copier, pointer, (count) * sizeof *(pointer))

const char *copy_text(struct copier *copier, const char *text) {
    return text ? copy_bytes(copier, text, strlen(text)) : NULL;
}

// Defines a function that copies an array. The statements replace the pointers of one `item`.
#define ARRAY_COPIER(function, type, ...)                                                          \
    static const struct type *function(struct copier *copier, const struct type *items,            \
                                       uint32_t count) {                                           \
        struct type *copies = COPY(copier, items, count);                                          \
        for (uint32_t i = 0; items && i < count; i++) {                                            \
            struct type item = items[i];                                                           \
            __VA_ARGS__;                                                                           \
            if (copies) copies[i] = item;                                                          \
        }                                                                                          \
        return copies;                                                                             \
    }

static struct conclave_holder with_own_texts(struct copier *copier, struct conclave_holder holder) {
    holder.host = copy_text(copier, holder.host);
    holder.user = copy_text(copier, holder.user);
    holder.program = copy_text(copier, holder.program);
    holder.note = copy_text(copier, holder.note);
    return holder;
}

// clang-format off
ARRAY_COPIER(copy_entries, conclave_entry,
             item.name = copy_bytes(copier, item.name, item.name_length);
             item.value = copy_bytes(copier, item.value, item.value_length))
ARRAY_COPIER(copy_actions, conclave_txn_result,
             item.value = copy_bytes(copier, item.value, item.value_length))
ARRAY_COPIER(copy_places, conclave_place,
             item.name = copy_text(copier, item.name);
             item.holder = with_own_texts(copier, item.holder))
ARRAY_COPIER(copy_holders, conclave_holder,
             item = with_own_texts(copier, item))
// clang-format on

static_assert(sizeof(struct conclave_result) ==
                  offsetof(struct conclave_result, more) + sizeof(uint32_t),
              "a new field may have to be copied below");

const struct conclave_result *copy_result(struct copier *copier,
                                          const struct conclave_result *result) {
    struct conclave_result to = *result;
    to.name = copy_text(copier, to.name);
    to.reason = copy_text(copier, to.reason);
    to.value = copy_bytes(copier, to.value, to.value_length);
    to.claims = COPY(copier, to.claims, to.listed);
    to.leases = COPY(copier, to.leases, to.listed);
    to.counters = COPY(copier, to.counters, to.listed);
    to.traces = COPY(copier, to.traces, to.listed);
    to.node = COPY(copier, to.node, 1);
    to.health = COPY(copier, to.health, 1);
    to.release = COPY(copier, to.release, 1);
    to.entries = copy_entries(copier, to.entries, to.listed);
    to.results = copy_actions(copier, to.results, to.listed);
    to.places = copy_places(copier, to.places, to.listed);
    to.holder = copy_holders(copier, to.holder, 1);
    return COPY(copier, &to, 1);
}

const struct conclave_event *copy_event(struct copier *copier, const struct conclave_event *event) {
    struct conclave_event to = *event;
    to.name = copy_bytes(copier, to.name, to.name_length);
    to.value = copy_bytes(copier, to.value, to.value_length);
    return COPY(copier, &to, 1);
}

const struct conclave_result *copy_result_to_heap(const struct conclave_result *result) {
    struct copier copier = {.bytes = sizeof *result};
    (void)copy_result(&copier, result);
    struct conclave_result *copy = malloc(copier.bytes);
    if (!copy) return NULL;
    copier = (struct copier){(char *)copy, sizeof *result};
    *copy = *copy_result(&copier, result);
    return copy;
}

// An array is copied before its texts.
const struct conclave_entry *copy_entry_to_heap(const struct conclave_entry *entry) {
    struct copier copier = {0};
    (void)copy_entries(&copier, entry, 1);
    copier = (struct copier){malloc(copier.bytes)};
    return copy_entries(&copier, entry, 1);
}
