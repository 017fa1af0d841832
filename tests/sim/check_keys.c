// What keys and decisions promise, checked only against what clients were told. Each answer that
// names a key's revision is a fact: (name, revision) has this version, value and lease. Facts must
// not contradict each other, and must not go back in real time. An acknowledged key exists until a
// client could have deleted it. A key goes with its lease. A decision never changes.
#include <stdlib.h>
#include <string.h>

#include "check.h"
#include "commit.h"
#include "model.h"

#define U(number) ((unsigned long)(number))
#define NAME(h, number)                                                                            \
    (int)(h)->names[number].text.length, history_bytes(h, (h)->names[number].text)

struct fact {
    uint64_t revision, version, lease; // version 0: unknown
    uint64_t told_ns, asked_ns;
    const struct history_text *value; // NULL: unknown
    uint16_t name;
    uint8_t client;
    bool gone; // deleted at that revision
};

struct keys {
    const struct history *h;
    struct verdict *verdict;
    struct fact *facts;
    uint32_t fact_count;
    uint64_t *takes_ns; // by name: first request that may remove the key
    uint64_t *over_ns;  // by lease: known to be over since then; 0: not known
};

// ---------------------------------------------------------------- gathering

static struct fact *add_fact(struct keys *k, const struct history_operation *o, uint16_t name,
                             uint64_t revision) {
    struct fact *fact = &k->facts[k->fact_count];
    if (name == HISTORY_NO_NAME || revision == 0) return fact; // the next fact overwrites it
    *fact = (struct fact){.revision = revision,
                          .told_ns = o->returned_ns,
                          .asked_ns = o->invoked_ns,
                          .name = name,
                          .client = o->client};
    k->fact_count++;
    return fact;
}

static void add_listed(struct keys *k, const struct history_operation *o) {
    for (uint32_t i = 0; i < o->list.count; i++) {
        const struct history_part *part = &k->h->parts[o->list.first + i];
        struct fact *fact = add_fact(k, o, part->name, part->b);
        fact->version = part->c;
        fact->lease = part->d;
        if (o->asked.op != WIRE_OP_RANGE || o->asked.mode == 0) fact->value = &part->text;
    }
}

static void add_results(struct keys *k, const struct history_operation *o) {
    const struct history_part *asked = &k->h->parts[o->asked.list.first];
    uint32_t at = 0, result = 0;
    while (at < o->asked.list.count && asked[at].what < WIRE_COMPARES) at++;
    for (; at < o->asked.list.count && result < o->list.count; at++) {
        if (asked[at].more == o->amount) continue; // of the other branch
        const struct history_part *told = &k->h->parts[o->list.first + result++];
        if (told->what != WIRE_OK) continue;
        struct fact *fact = add_fact(k, o, asked[at].name, told->a);
        fact->version = asked[at].what == WIRE_OP_ADD ? 0 : told->b;
        fact->gone = asked[at].what == WIRE_OP_DELETE;
        if (asked[at].what == WIRE_OP_PUT) fact->value = &asked[at].text;
        if (asked[at].what == WIRE_OP_GET) fact->value = &told->text;
    }
}

static void gather_answer(struct keys *k, const struct history_operation *o) {
    struct fact *fact;
    switch (o->asked.op) {
    case WIRE_OP_GET:
    case WIRE_OP_RANGE:
        add_listed(k, o);
        return;
    case WIRE_OP_TXN:
    case HISTORY_OP_CALL:
        add_results(k, o);
        return;
    case WIRE_OP_PUT:
        if (o->asked.mode == WIRE_PUT_SEQUENTIAL) return; // the revision is part of its name
        fact = add_fact(k, o, o->asked.name, o->token);
        fact->version = o->amount;
        fact->value = &o->asked.value;
        return;
    case WIRE_OP_DECIDE:
        fact = add_fact(k, o, o->asked.name, o->token);
        fact->version = 1;
        fact->value = &o->value;
        return;
    case WIRE_OP_DELETE:
        fact = add_fact(k, o, o->asked.name, o->token);
        fact->version = o->amount;
        fact->gone = true;
        return;
    case WIRE_OP_ADD:
        (void)add_fact(k, o, o->asked.name, o->token);
        return;
    default:
        return;
    }
}

static void may_take(struct keys *k, uint16_t name, uint64_t at_ns) {
    if (name != HISTORY_NO_NAME && k->takes_ns[name] == 0) k->takes_ns[name] = at_ns;
}

static bool may_be_taken_by(const struct wire_step *step, const char *text, struct model_text key) {
    const struct model_text name = {text, step->name_length};
    const struct model_text end = {text + name.length, step->value_length};
    if (step->kind == WIRE_ACTION_DELETE_RANGE)
        return model_compare(key, name) >= 0 && (end.length == 0 || model_compare(key, end) < 0);
    bool expires = step->kind == WIRE_ACTION_PUT && (step->number | step->amount) != 0;
    return (expires || step->kind == WIRE_ACTION_DELETE) && model_compare(key, name) == 0;
}

// The commits of programs are not recorded as calls.
static void gather_commit(struct keys *k, const struct history_operation *o) {
    const char *steps = history_bytes(k->h, o->asked.value);
    struct wire_step step;
    for (uint32_t at = 0; at < o->asked.value.length; at += wire_step_length(&step)) {
        memcpy(&step, steps + at, sizeof step);
        for (uint16_t name = 0; name < k->h->name_count; name++) {
            const struct history_text text = k->h->names[name].text;
            const struct model_text key = {history_bytes(k->h, text), text.length};
            if (k->h->names[name].space == WIRE_SPACE_KEY &&
                may_be_taken_by(&step, steps + at + sizeof step, key))
                may_take(k, name, o->invoked_ns);
        }
    }
}

static void gather(struct keys *k, const struct history_operation *o) {
    const struct history_request *asked = &o->asked;
    if (asked->op == WIRE_OP_DELETE || (asked->op == WIRE_OP_PUT && asked->lease != 0))
        may_take(k, asked->name, o->invoked_ns);
    if (asked->op == WIRE_OP_COMMIT) gather_commit(k, o);
    bool has_steps = asked->op == WIRE_OP_TXN || asked->op == HISTORY_OP_CALL;
    for (uint32_t i = 0; has_steps && i < asked->list.count; i++) {
        const struct history_part *part = &k->h->parts[asked->list.first + i];
        bool expires = part->what == WIRE_OP_PUT && (part->a != 0 || part->b != 0);
        if (part->what == WIRE_OP_DELETE || expires) may_take(k, part->name, o->invoked_ns);
    }
    if (o->returned_ns == 0) return;
    bool over = o->status == WIRE_NO_LEASE || (asked->op == WIRE_OP_LEASE_REVOKE && o->status == 0);
    uint64_t lease = history_index(k->h, asked->lease);
    if (over && lease != 0 && lease <= HISTORY_ENTRIES &&
        (k->over_ns[lease] == 0 || o->returned_ns < k->over_ns[lease]))
        k->over_ns[lease] = o->returned_ns;
    if (o->status == WIRE_OK) gather_answer(k, o);
}

// ---------------------------------------------------------------- the rules

static int by_revision(const void *a, const void *b) {
    const struct fact *x = a, *y = b;
    if (x->name != y->name) return x->name < y->name ? -1 : 1;
    return x->revision < y->revision ? -1 : x->revision > y->revision;
}

// A text that did not fit into the history is empty.
static bool has_value(const struct history *h, const struct fact *fact) {
    return fact->value != NULL && (h->lost == 0 || fact->value->length > 0);
}

static bool same_value(const struct history *h, const struct fact *a, const struct fact *b) {
    if (!has_value(h, a) || !has_value(h, b)) return true;
    return a->value->length == b->value->length &&
           memcmp(history_bytes(h, *a->value), history_bytes(h, *b->value), a->value->length) == 0;
}

static bool agree(struct keys *k) {
    for (uint32_t i = 1; i < k->fact_count; i++) {
        const struct fact *a = &k->facts[i - 1], *b = &k->facts[i];
        if (a->name != b->name) continue;
        bool decision = k->h->names[a->name].space == WIRE_SPACE_DECISION;
        if (decision && (a->revision != b->revision || !same_value(k->h, a, b)))
            return verdict_refuse(k->verdict,
                                  "%.*s was decided twice: at index %lu, and otherwise at %lu",
                                  NAME(k->h, a->name), U(a->revision), U(b->revision));
        if (a->revision != b->revision) continue;
        bool versions = a->version == 0 || b->version == 0 || a->version == b->version;
        if (versions && same_value(k->h, a, b) && a->gone == b->gone) continue;
        return verdict_refuse(
            k->verdict,
            "clients %u and %u were told different things of %.*s at revision %lu: "
            "version %lu, \"%.*s\"; version %lu, \"%.*s\"",
            a->client, b->client, NAME(k->h, a->name), U(a->revision), U(a->version),
            a->value == NULL ? 0 : (int)a->value->length,
            a->value == NULL ? "" : history_bytes(k->h, *a->value), U(b->version),
            b->value == NULL ? 0 : (int)b->value->length,
            b->value == NULL ? "" : history_bytes(k->h, *b->value));
    }
    return true;
}

static int by_telling(const void *a, const void *b) {
    const struct fact *x = a, *y = b;
    return x->told_ns < y->told_ns ? -1 : x->told_ns > y->told_ns;
}

static int by_asking(const void *a, const void *b) {
    const struct fact *const *x = a, *const *y = b;
    return (*x)->asked_ns < (*y)->asked_ns ? -1 : (*x)->asked_ns > (*y)->asked_ns;
}

// Once a client was told a revision, no later request is answered with an older one.
static bool none_goes_back(struct keys *k, uint64_t *newest) {
    const struct fact **asked = malloc((k->fact_count + 1) * sizeof *asked);
    uint32_t at = 0;
    bool well = true;
    for (uint32_t i = 0; i < k->fact_count; i++) asked[i] = &k->facts[i];
    qsort(asked, k->fact_count, sizeof *asked, by_asking);
    for (uint32_t i = 0; i < k->fact_count && well; i++) {
        const struct fact *fact = asked[i];
        for (; at < k->fact_count && k->facts[at].told_ns < fact->asked_ns; at++)
            if (k->facts[at].revision > newest[k->facts[at].name])
                newest[k->facts[at].name] = k->facts[at].revision;
        if (fact->revision >= newest[fact->name]) continue;
        well = verdict_refuse(
            k->verdict,
            "%.*s goes back: client %u is told revision %lu, though %lu had been told "
            "before it asked",
            NAME(k->h, fact->name), fact->client, U(fact->revision), U(newest[fact->name]));
    }
    free(asked);
    return well;
}

// A key that existed is found, unless a client could have removed it.
static bool none_lost(struct keys *k, uint64_t *known_ns) {
    for (uint32_t i = 0; i < k->fact_count; i++) {
        const struct fact *fact = &k->facts[i];
        if (known_ns[fact->name] == 0 || fact->told_ns < known_ns[fact->name])
            known_ns[fact->name] = fact->told_ns;
    }
    for (uint32_t i = 0; i < k->h->operation_count; i++) {
        const struct history_operation *o = &k->h->operations[i];
        uint16_t name = o->asked.name;
        if (o->asked.op != WIRE_OP_GET || o->returned_ns == 0 || o->status != WIRE_NOT_FOUND ||
            name == HISTORY_NO_NAME)
            continue;
        bool known = known_ns[name] != 0 && known_ns[name] < o->invoked_ns;
        bool taken = k->takes_ns[name] != 0 && k->takes_ns[name] < o->returned_ns;
        if (known && !taken)
            return verdict_refuse(
                k->verdict,
                "%.*s was lost: client %u does not find it, though it was there and "
                "nobody asked for its end",
                NAME(k->h, name), o->client);
    }
    return true;
}

static bool goes_with_its_lease(struct keys *k) {
    for (uint32_t i = 0; i < k->fact_count; i++) {
        const struct fact *fact = &k->facts[i];
        uint64_t lease = history_index(k->h, fact->lease);
        if (lease == 0 || lease > HISTORY_ENTRIES) continue;
        uint64_t over_ns = k->over_ns[lease];
        if (over_ns != 0 && over_ns < fact->asked_ns)
            return verdict_refuse(
                k->verdict,
                "%.*s outlives its lease: client %u reads it under lease %lu, which was "
                "known to be over before it asked",
                NAME(k->h, fact->name), fact->client, U(fact->lease));
    }
    return true;
}

void check_keys(const struct history *h, struct verdict *verdict) {
    struct keys k = {.h = h, .verdict = verdict};
    k.facts = malloc((h->operation_count + h->part_count + 1) * sizeof *k.facts);
    k.takes_ns = calloc(HISTORY_NAMES, sizeof *k.takes_ns);
    k.over_ns = calloc(HISTORY_ENTRIES + 1, sizeof *k.over_ns);
    uint64_t *newest = calloc(HISTORY_NAMES, sizeof *newest);
    uint64_t *known_ns = calloc(HISTORY_NAMES, sizeof *known_ns);
    for (uint32_t i = 0; i < h->operation_count; i++) gather(&k, &h->operations[i]);
    verdict->checked += k.fact_count;
    qsort(k.facts, k.fact_count, sizeof *k.facts, by_revision);
    if (agree(&k)) {
        qsort(k.facts, k.fact_count, sizeof *k.facts, by_telling);
        if (none_goes_back(&k, newest) && none_lost(&k, known_ns)) goes_with_its_lease(&k);
    }
    free(k.facts);
    free(k.takes_ns);
    free(k.over_ns);
    free(newest);
    free(known_ns);
}
