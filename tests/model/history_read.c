// See history.h: reads a history from its JSON lines. The records may have any order, but
// operations, holds and effects must each be sorted by time, and an effect must follow its hold.
// Lines that begin with # are comments.
#include <jansson.h>
#include <string.h>

#include "history.h"

static bool take_op(const json_t *record, uint16_t *op) {
    const char *text = json_string_value(json_object_get(record, "op"));
    return text != NULL && history_op_by_name(text, op);
}

// A missing number is 0. Numbers from 2^63 on are written as negative ones.
static uint64_t read_number(const json_t *record, const char *key) {
    return (uint64_t)json_integer_value(json_object_get(record, key));
}

static struct history_text read_text(struct history *history, const json_t *string) {
    return history_text(history, json_string_value(string), (uint32_t)json_string_length(string));
}

static uint16_t read_name(struct history *history, uint8_t space, const json_t *string) {
    if (string == NULL || space >= WIRE_SPACES) return HISTORY_NO_NAME;
    return history_name(history, space, json_string_value(string),
                        (uint32_t)json_string_length(string));
}

// `space` is that of the part's name; WIRE_SPACES: the part itself determines it.
static void read_part(struct history *history, uint16_t op, uint8_t space,
                      struct history_part *part, const json_t *record) {
    uint64_t numbers[8] = {0};
    size_t at = 0, count = json_array_size(record);
    for (; at < count && at < 8 && json_is_integer(json_array_get(record, at)); at++)
        numbers[at] = (uint64_t)json_integer_value(json_array_get(record, at));
    part->a = numbers[0], part->b = numbers[1], part->c = numbers[2], part->d = numbers[3];
    part->count = (uint32_t)numbers[4], part->more = (uint32_t)numbers[5];
    part->what = (uint8_t)numbers[6], part->how = (uint8_t)numbers[7];
    const json_t *named = json_array_get(record, at);
    if (space == WIRE_SPACES) space = history_part_space(op, part);
    if (json_string_length(named) > 0) part->name = read_name(history, space, named);
    part->text = read_text(history, json_array_get(record, at + 1));
}

static struct history_list read_list(struct history *history, uint16_t op, uint8_t space,
                                     const json_t *records) {
    struct history_list list = {0};
    for (size_t i = 0; i < json_array_size(records); i++) {
        struct history_part *part = history_add_part(history, &list);
        if (part != NULL) read_part(history, op, space, part, json_array_get(records, i));
    }
    return list;
}

static bool take_request(struct history *history, struct history_request *r, const json_t *record) {
    if (!take_op(record, &r->op)) return false;
    r->mode = (uint8_t)read_number(record, "mode");
    r->name = read_name(history, history_space(r->op, r->mode), json_object_get(record, "name"));
    r->session = read_number(record, "session");
    r->sequence = read_number(record, "sequence");
    r->count = (uint16_t)read_number(record, "count");
    r->lease = read_number(record, "lease");
    r->token = read_number(record, "token");
    r->amount = read_number(record, "amount");
    r->value = read_text(history, json_object_get(record, "value"));
    r->list = read_list(history, r->op, WIRE_SPACES, json_object_get(record, "list"));
    return true;
}

static bool take_operation(struct history *history, const json_t *record) {
    uint64_t invoked = read_number(record, "invoked");
    uint32_t count = history->operation_count;
    if (count > 0 && history->operations[count - 1].invoked_ns > invoked) return false;
    struct history_operation *o = history_add_operation(history);
    if (o == NULL || !take_request(history, &o->asked, record)) return false;
    uint8_t space = history_space(o->asked.op, o->asked.mode);
    o->invoked_ns = invoked;
    o->returned_ns = read_number(record, "returned");
    o->client = (uint8_t)read_number(record, "client");
    o->status = (uint16_t)read_number(record, "status");
    o->token = read_number(record, "answer_token");
    o->amount = read_number(record, "answer_amount");
    o->value = read_text(history, json_object_get(record, "answer"));
    o->list = read_list(history, o->asked.op, space, json_object_get(record, "parts"));
    o->index = read_number(record, "index");
    return true;
}

static bool take_entry(struct history *history, const json_t *record) {
    struct history_entry *e = history_put_entry(history, read_number(record, "index"));
    if (e == NULL || !take_request(history, &e->asked, record)) return false;
    e->term = read_number(record, "term");
    e->time_ns = read_number(record, "time");
    e->refusal = (uint16_t)read_number(record, "refusal");
    e->unseen = read_number(record, "unseen") != 0;
    if (e->asked.op == WIRE_OP_RAISE_LEVEL) history->first_number += e->asked.token;
    return e->term != 0;
}

static bool take_belief(struct history *history, const json_t *record) {
    struct history_belief *h = history_add_belief(history);
    if (h == NULL) return false;
    h->client = (uint8_t)read_number(record, "client");
    h->name =
        read_name(history, (uint8_t)read_number(record, "space"), json_object_get(record, "name"));
    h->mode = (uint8_t)read_number(record, "mode");
    h->permits = (uint16_t)read_number(record, "permits");
    h->token = read_number(record, "token");
    h->from_ns = read_number(record, "from");
    h->to_ns = read_number(record, "to");
    return h->name != HISTORY_NO_NAME;
}

static bool take_hold(struct history *history, const json_t *record) {
    struct history_hold *u = history_add_hold(history);
    if (u == NULL) return false;
    u->client = (uint8_t)read_number(record, "client");
    u->name = read_name(history, WIRE_SPACE_LOCK, json_object_get(record, "name"));
    u->mode = (uint8_t)read_number(record, "mode");
    u->token = read_number(record, "token");
    u->from_ns = read_number(record, "from");
    u->to_ns = read_number(record, "to");
    u->origin = (uint32_t)read_number(record, "origin");
    u->has_cache = json_object_get(record, "cached") != NULL;
    u->cached = read_number(record, "cached");
    u->doubted = read_number(record, "doubted") != 0;
    return u->name != HISTORY_NO_NAME && u->origin < history->hold_count;
}

static bool take_effect(struct history *history, const json_t *record) {
    struct history_effect *e = history_add_effect(history);
    if (e == NULL) return false;
    e->hold = (uint32_t)read_number(record, "use");
    e->at_ns = read_number(record, "at");
    e->revision = read_number(record, "revision");
    e->late = read_number(record, "late") != 0;
    return e->hold <= history->hold_count;
}

static bool take_state(struct history *history, const json_t *record) {
    struct history_state *s = history_add_state(history);
    if (s == NULL) return false;
    s->index = read_number(record, "index");
    s->sessions = (uint32_t)read_number(record, "sessions");
    s->leases = (uint32_t)read_number(record, "leases");
    s->locks = (uint32_t)read_number(record, "locks");
    s->claims = (uint32_t)read_number(record, "claims");
    s->keys = (uint32_t)read_number(record, "keys");
    return true;
}

static bool take_watch(struct history *history, const json_t *record) {
    struct history_watch *w = history_add_watch(history);
    if (w == NULL) return false;
    const json_t *named = json_object_get(record, "name");
    uint8_t space = (uint8_t)read_number(record, "space");
    w->name =
        named == NULL ? history_name(history, space, "", 0) : read_name(history, space, named);
    w->client = (uint8_t)read_number(record, "client");
    w->prefix = read_number(record, "prefix") != 0;
    w->now = read_number(record, "now") != 0;
    w->from = read_number(record, "from");
    w->next = read_number(record, "next");
    w->compacted = read_number(record, "compacted");
    w->opened_ns = read_number(record, "opened");
    return w->name != HISTORY_NO_NAME;
}

static bool take_told(struct history *history, const json_t *record) {
    struct history_told *t = history_add_told(history);
    struct history_list one = {0};
    struct history_part *part = history_add_part(history, &one);
    const json_t *event = json_object_get(record, "event");
    if (t == NULL || part == NULL) return false;
    uint8_t space = (uint8_t)json_integer_value(json_array_get(event, 7));
    t->watch = (uint32_t)read_number(record, "watch");
    t->at_ns = read_number(record, "at");
    t->part = one.first;
    read_part(history, 0, space, part, event);
    return t->watch < history->watch_count;
}

static bool take_record(struct history *history, const json_t *record) {
    static const struct {
        const char *kind;
        bool (*take)(struct history *history, const json_t *record);
    } kinds[] = {{"operation", take_operation}, {"entry", take_entry},
                 {"hold", take_belief},         {"use", take_hold},
                 {"effect", take_effect},       {"state", take_state},
                 {"watch", take_watch},         {"told", take_told}};
    const char *kind = json_string_value(json_object_get(record, "kind"));
    for (size_t i = 0; kind != NULL && i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kind, kinds[i].kind) == 0) return kinds[i].take(history, record);
    return false;
}

bool history_read(struct history *history, FILE *file, uint32_t *line) {
    char text[65536];
    for (*line = 1; fgets(text, sizeof text, file) != NULL; ++*line) {
        if (text[0] == '#' || text[0] == '\n') continue;
        json_t *record = json_loads(text, 0, NULL);
        bool well = record != NULL && take_record(history, record);
        json_decref(record);
        if (!well) return false;
    }
    return true;
}
