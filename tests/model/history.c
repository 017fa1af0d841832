// See history.h: the arrays.
#include "history.h"

#include <stdlib.h>
#include <string.h>

#include "operations.h"

struct history *history_create(void) {
    struct history *history = malloc(sizeof *history);
    if (history == NULL) abort();
    memset(history, 0, offsetof(struct history, names));
    return history; // the rest is written before it is read
}

void history_destroy(struct history *history) {
    free(history);
}

struct history_text history_text(struct history *history, const void *bytes, uint32_t length) {
    struct history_text text = {history->text_bytes, length};
    if (length > HISTORY_TEXT - history->text_bytes) {
        history->lost++;
        return (struct history_text){0};
    }
    if (length > 0) memcpy(&history->text[text.at], bytes, length);
    history->text_bytes += length;
    return text;
}

uint16_t history_name(struct history *history, uint8_t space, const void *name, uint32_t length) {
    uint32_t hash = 2166136261u ^ space; // FNV-1a
    for (uint32_t i = 0; i < length; i++) hash = (hash ^ ((const uint8_t *)name)[i]) * 16777619u;
    uint32_t at = hash % (2 * HISTORY_NAMES);
    for (; history->places[at] != 0; at = (at + 1) % (2 * HISTORY_NAMES)) {
        const struct history_name *known = &history->names[history->places[at] - 1];
        if (known->space == space && known->text.length == length &&
            memcmp(history_bytes(history, known->text), name, length) == 0)
            return (uint16_t)(history->places[at] - 1);
    }
    if (history->name_count == HISTORY_NAMES) {
        history->lost++;
        return HISTORY_NO_NAME;
    }
    history->names[history->name_count] =
        (struct history_name){history_text(history, name, length), space};
    history->places[at] = (uint16_t)++history->name_count;
    return (uint16_t)(history->name_count - 1);
}

struct history_operation *history_add_operation(struct history *history) {
    if (history->operation_count == HISTORY_OPERATIONS) {
        history->lost++;
        return NULL;
    }
    struct history_operation *operation = &history->operations[history->operation_count++];
    *operation = (struct history_operation){.asked.name = HISTORY_NO_NAME};
    return operation;
}

struct history_belief *history_add_belief(struct history *history) {
    if (history->belief_count == HISTORY_BELIEFS) {
        history->lost++;
        return NULL;
    }
    struct history_belief *belief = &history->beliefs[history->belief_count++];
    *belief = (struct history_belief){0};
    return belief;
}

struct history_hold *history_add_hold(struct history *history) {
    if (history->hold_count < HISTORY_HOLDS) return &history->holds[history->hold_count++];
    history->lost++;
    return NULL;
}

struct history_effect *history_add_effect(struct history *history) {
    if (history->effect_count < HISTORY_HOLDS) return &history->effects[history->effect_count++];
    history->lost++;
    return NULL;
}

struct history_state *history_add_state(struct history *history) {
    if (history->state_count == HISTORY_STATES) return NULL; // samples: enough is enough
    return &history->states[history->state_count++];
}

struct history_watch *history_add_watch(struct history *history) {
    if (history->watch_count == HISTORY_WATCHES) {
        history->lost++;
        return NULL;
    }
    struct history_watch *watch = &history->watches[history->watch_count++];
    *watch = (struct history_watch){.name = HISTORY_NO_NAME};
    return watch;
}

struct history_told *history_add_told(struct history *history) {
    if (history->told_count == HISTORY_TOLD) {
        history->lost++;
        return NULL;
    }
    return &history->told[history->told_count++];
}

struct history_entry *history_put_entry(struct history *history, uint64_t index) {
    if (index == 0 || index > HISTORY_ENTRIES) {
        history->lost++;
        return NULL;
    }
    while (history->entry_count < index)
        history->entries[history->entry_count++] = (struct history_entry){0};
    struct history_entry *entry = &history->entries[index - 1];
    *entry = (struct history_entry){.asked.name = HISTORY_NO_NAME};
    return entry;
}

struct history_part *history_add_part(struct history *history, struct history_list *list) {
    if (history->part_count == HISTORY_PARTS) {
        history->lost++;
        return NULL;
    }
    if (list->count++ == 0) list->first = history->part_count;
    struct history_part *part = &history->parts[history->part_count++];
    *part = (struct history_part){.name = HISTORY_NO_NAME};
    return part;
}

uint8_t history_space(uint16_t op, uint8_t mode) {
    if (op == HISTORY_OP_EVENT) return mode;
    if (op == WIRE_OP_UPLOAD || op == WIRE_OP_SCAN || op == WIRE_OP_LIST) return WIRE_SPACE_KEY;
    if (op == WIRE_OP_FORGET_PREFIX) return WIRE_SPACE_DECISION;
    if (op == WIRE_OP_RANGE)
        return mode & WIRE_RANGE_DECISIONS ? WIRE_SPACE_DECISION : WIRE_SPACE_KEY;
    return wire_request_space(&(struct wire_request){.op = op, .mode = mode});
}

uint8_t history_part_space(uint16_t op, const struct history_part *part) {
    if (op == WIRE_OP_ACQUIRE_ALL) return WIRE_SPACE_LOCK;
    if (op != WIRE_OP_TXN) return WIRE_SPACE_KEY;
    if (part->what == WIRE_COMPARE_LOCK || part->what == WIRE_COMPARE_EXCLUSIVE)
        return WIRE_SPACE_LOCK;
    return part->what == WIRE_COMPARE_LEADER ? WIRE_SPACE_ELECTION : WIRE_SPACE_KEY;
}

static bool same_text(const struct history *history, struct history_text a, struct history_text b) {
    return a.length == b.length &&
           memcmp(history_bytes(history, a), history_bytes(history, b), a.length) == 0;
}

static bool same_part(const struct history *history, const struct history_part *a,
                      const struct history_part *b) {
    return a->a == b->a && a->b == b->b && a->c == b->c && a->d == b->d && a->count == b->count &&
           a->more == b->more && a->name == b->name && a->what == b->what && a->how == b->how &&
           same_text(history, a->text, b->text);
}

bool history_same_request(const struct history *history, const struct history_request *a,
                          const struct history_request *b) {
    // A session that is being opened has no sequence yet. The random nonce identifies the request.
    if (a->op == WIRE_OP_SESSION_OPEN) return b->op == a->op && b->token == a->token;
    bool same = a->op == b->op && a->session == b->session && a->sequence == b->sequence &&
                a->lease == b->lease && a->token == b->token && a->amount == b->amount &&
                a->name == b->name && a->mode == b->mode && a->count == b->count &&
                a->list.count == b->list.count && same_text(history, a->value, b->value);
    for (uint32_t i = 0; same && i < a->list.count; i++)
        same = same_part(history, &history->parts[a->list.first + i],
                         &history->parts[b->list.first + i]);
    return same;
}
