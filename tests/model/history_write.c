// See history.h: writes a history as JSON lines, without fields that are 0 or empty.
#include <inttypes.h>
#include <string.h>

#include "history.h"
#include "operations.h"

const char *history_op_name(uint16_t op) {
    if (op == HISTORY_OP_CALL) return "call";
    return op == 0 ? "noop" : op == HISTORY_OP_EVENT ? "event" : wire_operation_name(op);
}

bool history_op_by_name(const char *name, uint16_t *op) {
    *op = strcmp(name, "event") == 0 ? HISTORY_OP_EVENT : 0;
    if (strcmp(name, "call") == 0) *op = HISTORY_OP_CALL;
    return *op != 0 || strcmp(name, "noop") == 0 || wire_operation_by_name(name, op);
}

static void write_number(FILE *file, const char *key, uint64_t value) {
    // Signed, because JSON readers do not support larger numbers. So a wait without a limit is -1.
    if (value != 0) fprintf(file, ",\"%s\":%" PRId64, key, (int64_t)value);
}

static void write_quoted(const struct history *history, FILE *file, struct history_text text) {
    const char *bytes = history_bytes(history, text);
    fputc('"', file);
    for (uint32_t i = 0; i < text.length; i++) {
        uint8_t c = (uint8_t)bytes[i];
        if (c < ' ' || c == '"' || c == '\\' || c > '~')
            fprintf(file, "\\u%04x", c);
        else
            fputc(c, file);
    }
    fputc('"', file);
}

static void write_text(const struct history *history, FILE *file, const char *key,
                       struct history_text text) {
    if (text.length == 0) return;
    fprintf(file, ",\"%s\":", key);
    write_quoted(history, file, text);
}

static void write_name(const struct history *history, FILE *file, uint16_t name) {
    if (name < history->name_count) write_text(history, file, "name", history->names[name].text);
}

static void write_part(const struct history *history, FILE *file, const struct history_part *p) {
    const uint64_t numbers[] = {p->a, p->b, p->c, p->d, p->count, p->more, p->what, p->how};
    uint32_t count = sizeof numbers / sizeof numbers[0];
    while (count > 0 && numbers[count - 1] == 0) count--;
    fputc('[', file);
    for (uint32_t i = 0; i < count; i++)
        fprintf(file, "%s%" PRId64, i == 0 ? "" : ",", (int64_t)numbers[i]);
    bool named = p->name < history->name_count;
    if (named || p->text.length > 0) {
        if (count > 0) fputc(',', file);
        write_quoted(history, file,
                     named ? history->names[p->name].text : (struct history_text){0});
    }
    if (p->text.length > 0) {
        fputc(',', file);
        write_quoted(history, file, p->text);
    }
    fputc(']', file);
}

static void write_list(const struct history *history, FILE *file, const char *key,
                       struct history_list list) {
    if (list.count == 0) return;
    fprintf(file, ",\"%s\":", key);
    for (uint32_t i = 0; i < list.count; i++) {
        fputc(i == 0 ? '[' : ',', file);
        write_part(history, file, &history->parts[list.first + i]);
    }
    fputc(']', file);
}

static void write_request(const struct history *history, FILE *file,
                          const struct history_request *r) {
    fprintf(file, ",\"op\":\"%s\"", history_op_name(r->op));
    write_name(history, file, r->name);
    write_number(file, "session", r->session);
    write_number(file, "sequence", r->sequence);
    write_number(file, "mode", r->mode);
    write_number(file, "count", r->count);
    write_number(file, "lease", r->lease);
    write_number(file, "token", r->token);
    write_number(file, "amount", r->amount);
    write_text(history, file, "value", r->value);
    write_list(history, file, "list", r->list);
}

static void write_operation(const struct history *history, FILE *file,
                            const struct history_operation *o) {
    fprintf(file, "{\"kind\":\"operation\",\"client\":%u", o->client);
    write_request(history, file, &o->asked);
    fprintf(file, ",\"invoked\":%" PRIu64, o->invoked_ns);
    if (o->returned_ns != 0) {
        fprintf(file, ",\"returned\":%" PRIu64 ",\"status\":%u", o->returned_ns, o->status);
        write_number(file, "answer_token", o->token);
        write_number(file, "answer_amount", o->amount);
        write_text(history, file, "answer", o->value);
        write_list(history, file, "parts", o->list);
        write_number(file, "index", o->index);
    }
    fprintf(file, "}\n");
}

static void write_entry(const struct history *history, FILE *file, uint32_t at) {
    const struct history_entry *e = &history->entries[at];
    if (e->term == 0) return;
    fprintf(file, "{\"kind\":\"entry\",\"index\":%u,\"term\":%" PRIu64, at + 1, e->term);
    write_request(history, file, &e->asked);
    write_number(file, "time", e->time_ns);
    write_number(file, "refusal", e->refusal);
    write_number(file, "unseen", e->unseen);
    fprintf(file, "}\n");
}

static void write_belief(const struct history *history, FILE *file,
                         const struct history_belief *h) {
    fprintf(file, "{\"kind\":\"hold\",\"client\":%u", h->client);
    write_name(history, file, h->name);
    write_number(file, "space", history->names[h->name].space);
    write_number(file, "mode", h->mode);
    write_number(file, "permits", h->permits);
    fprintf(file, ",\"token\":%" PRIu64 ",\"from\":%" PRIu64 ",\"to\":%" PRIu64 "}\n", h->token,
            h->from_ns, h->to_ns);
}

static void write_hold(const struct history *history, FILE *file, const struct history_hold *u) {
    fprintf(file, "{\"kind\":\"use\",\"client\":%u", u->client);
    write_name(history, file, u->name);
    write_number(file, "mode", u->mode);
    write_number(file, "origin", u->origin);
    write_number(file, "doubted", u->doubted);
    if (u->has_cache) fprintf(file, ",\"cached\":%" PRIu64, u->cached);
    fprintf(file, ",\"token\":%" PRIu64 ",\"from\":%" PRIu64 ",\"to\":%" PRIu64 "}\n", u->token,
            u->from_ns, u->to_ns);
}

static void write_effect(FILE *file, const struct history_effect *e) {
    fprintf(file, "{\"kind\":\"effect\",\"use\":%u", e->hold);
    write_number(file, "late", e->late);
    fprintf(file, ",\"revision\":%" PRIu64 ",\"at\":%" PRIu64 "}\n", e->revision, e->at_ns);
}

static void write_state(FILE *file, const struct history_state *s) {
    fprintf(file,
            "{\"kind\":\"state\",\"index\":%" PRIu64
            ",\"sessions\":%u,\"leases\":%u,\"locks\":%u,\"claims\":%u,\"keys\":%u}\n",
            s->index, s->sessions, s->leases, s->locks, s->claims, s->keys);
}

static void write_watch(const struct history *history, FILE *file, const struct history_watch *w) {
    fprintf(file, "{\"kind\":\"watch\",\"client\":%u", w->client);
    write_name(history, file, w->name);
    write_number(file, "space", history->names[w->name].space);
    write_number(file, "prefix", w->prefix);
    write_number(file, "now", w->now);
    write_number(file, "from", w->from);
    write_number(file, "next", w->next);
    write_number(file, "compacted", w->compacted);
    fprintf(file, ",\"opened\":%" PRIu64 "}\n", w->opened_ns);
}

static void write_told(const struct history *history, FILE *file, const struct history_told *t) {
    fprintf(file, "{\"kind\":\"told\",\"watch\":%u,\"at\":%" PRIu64 ",\"event\":", t->watch,
            t->at_ns);
    write_part(history, file, &history->parts[t->part]);
    fprintf(file, "}\n");
}

bool history_write(const struct history *history, FILE *file) {
    for (uint32_t i = 0; i < history->entry_count; i++) write_entry(history, file, i);
    for (uint32_t i = 0; i < history->operation_count; i++)
        write_operation(history, file, &history->operations[i]);
    for (uint32_t i = 0; i < history->belief_count; i++)
        write_belief(history, file, &history->beliefs[i]);
    for (uint32_t i = 0; i < history->hold_count; i++)
        write_hold(history, file, &history->holds[i]);
    for (uint32_t i = 0; i < history->effect_count; i++) write_effect(file, &history->effects[i]);
    for (uint32_t i = 0; i < history->state_count; i++) write_state(file, &history->states[i]);
    for (uint32_t i = 0; i < history->watch_count; i++)
        write_watch(history, file, &history->watches[i]);
    for (uint32_t i = 0; i < history->told_count; i++) write_told(history, file, &history->told[i]);
    return !ferror(file);
}
