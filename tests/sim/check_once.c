// Exactly once. The network loses, repeats and delays requests, so the log may contain one
// (session, sequence) several times. Only the first of them takes effect, all its answers are
// equal, and every request in the log was sent by a client.
#include <stdlib.h>

#include "check.h"
#include "conclave_ops.h"

#define U(number) ((unsigned long)(number))

struct asked { // one request in the log, or one that a client sent
    uint64_t session, sequence;
    uint32_t at; // place in its array
};

static int by_sequence(const void *a, const void *b) {
    const struct asked *x = a, *y = b;
    if (x->session != y->session) return x->session < y->session ? -1 : 1;
    if (x->sequence != y->sequence) return x->sequence < y->sequence ? -1 : 1;
    return x->at < y->at ? -1 : x->at > y->at;
}

// A request that opens a session has no session yet. The random nonce takes its place.
static struct asked asked_at(const struct history_request *r, uint32_t at) {
    bool opens = r->op == WIRE_OP_SESSION_OPEN;
    return (struct asked){opens ? 0 : r->session, opens ? r->token : r->sequence, at};
}

static bool executed(const struct history_operation *o) {
    return o->returned_ns != 0 && o->status != WIRE_NO_SESSION &&
           o->status != WIRE_STALE_SEQUENCE && o->status != WIRE_BAD_REQUEST &&
           o->status != WIRE_NOT_LEADER && o->status != WIRE_BUSY && o->status != WIRE_TOO_LARGE;
}

static bool same_key(const struct asked *a, const struct asked *b) {
    return a->session == b->session && a->sequence == b->sequence;
}

// All answers to one request are equal.
static bool answers_agree(const struct history *h, const struct asked *asked, uint32_t count,
                          struct verdict *verdict) {
    const struct history_operation *known = NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct history_operation *o = &h->operations[asked[i].at];
        if (i > 0 && !same_key(&asked[i - 1], &asked[i])) known = NULL;
        if (!executed(o)) continue;
        if (known != NULL && (known->asked.op != o->asked.op || known->status != o->status ||
                              known->token != o->token || known->amount != o->amount))
            return verdict_refuse(verdict,
                                  "session %lu, sequence %lu (%s) is answered twice, and not the "
                                  "same: status %u, token %lu; then %u, %lu",
                                  U(o->asked.session), U(o->asked.sequence),
                                  history_op_name(o->asked.op), known->status, U(known->token),
                                  o->status, U(o->token));
        known = o;
    }
    return true;
}

enum makes { NOTHING, SOMETHING_NEW, WHAT_IT_WANTS };

// Does the token in the answer tell when the operation took effect?
static enum makes makes(const struct history_operation *o) {
    switch (o->asked.op) {
    case WIRE_OP_LEASE_GRANT:
    case WIRE_OP_SESSION_OPEN:
    case WIRE_OP_PUT:
    case WIRE_OP_DELETE:
    case WIRE_OP_ADD:
    case WIRE_OP_TXN:
    case WIRE_OP_CONVERT_UP:
        return SOMETHING_NEW;
    case WIRE_OP_DECIDE:
        return o->amount == 1 ? SOMETHING_NEW : NOTHING;
    case WIRE_OP_LOCK_ACQUIRE:
    case WIRE_OP_CAMPAIGN:
    case WIRE_OP_ACQUIRE_ALL:
        return WHAT_IT_WANTS;
    default:
        return NOTHING;
    }
}

// The token of a new object is the index of the first log entry with this request. An acquire that
// found its lock already granted gets the index of another request.
static bool made_once(const struct history *h, const struct asked *entries, uint32_t entry_count,
                      const struct asked *asked, struct verdict *verdict) {
    const struct history_operation *o = &h->operations[asked->at];
    if (!executed(o) || makes(o) == NOTHING) return true;
    if (o->status != WIRE_OK && o->status != WIRE_QUEUED) return true;
    uint32_t low = 0, high = entry_count; // first entry that is not before this request
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        struct asked key = {asked->session, asked->sequence, 0};
        if (by_sequence(&entries[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    verdict->checked++;
    if (low == entry_count || !same_key(&entries[low], asked))
        return verdict_refuse(verdict,
                              "session %lu, sequence %lu (%s) is answered with token %lu, but is "
                              "nowhere in the log",
                              U(o->asked.session), U(o->asked.sequence),
                              history_op_name(o->asked.op), U(o->token));
    uint64_t made = entries[low].at + 1 + h->first_number;
    bool must = makes(o) == SOMETHING_NEW;
    for (uint32_t i = low; !must && i < entry_count && same_key(&entries[i], asked); i++)
        must = entries[i].at + 1 + h->first_number == o->token;
    if (!must || o->token == made) return true;
    return verdict_refuse(verdict,
                          "session %lu, sequence %lu (%s) took effect at index %lu and again at "
                          "%lu: a retry was executed twice",
                          U(o->asked.session), U(o->asked.sequence), history_op_name(o->asked.op),
                          U(made), U(o->token));
}

static bool asked_before(const struct history *h, const struct asked *entry,
                         const struct asked *asked, uint32_t count, struct verdict *verdict) {
    const struct history_request *e = &h->entries[entry->at].asked;
    uint32_t low = 0, high = count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        struct asked key = {entry->session, entry->sequence, 0};
        if (by_sequence(&asked[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low < count && same_key(&asked[low], entry)) {
        const struct history_request *sent = &h->operations[asked[low].at].asked;
        if (history_same_request(h, sent, e)) return true;
    }
    return verdict_refuse(verdict,
                          "index %u holds a command nobody sent: %s, session %lu, sequence %lu",
                          entry->at + 1, history_op_name(e->op), U(e->session), U(e->sequence));
}

void check_once(const struct history *h, struct verdict *verdict) {
    struct asked *asked = malloc((h->operation_count + 1) * sizeof *asked);
    struct asked *entries = malloc((h->entry_count + 1) * sizeof *entries);
    uint32_t asked_count = 0, entry_count = 0;
    for (uint32_t i = 0; i < h->operation_count; i++)
        if (wire_op_is_logged(h->operations[i].asked.op))
            asked[asked_count++] = asked_at(&h->operations[i].asked, i);
    bool whole = h->lost == 0 && h->entry_count > 0; // missing records prove nothing
    for (uint32_t i = 0; i < h->entry_count; i++) {
        if (wire_op_is_logged(h->entries[i].asked.op) && !h->entries[i].unseen &&
            h->entries[i].refusal != WIRE_BUSY)
            entries[entry_count++] = asked_at(&h->entries[i].asked, i);
        whole &= h->entries[i].term != 0;
    }
    qsort(asked, asked_count, sizeof *asked, by_sequence);
    qsort(entries, entry_count, sizeof *entries, by_sequence);
    bool well = answers_agree(h, asked, asked_count, verdict);
    for (uint32_t i = 0; i < asked_count && well && whole; i++)
        well = made_once(h, entries, entry_count, &asked[i], verdict);
    for (uint32_t i = 0; i < entry_count && well && whole; i++)
        well = asked_before(h, &entries[i], asked, asked_count, verdict);
    if (!whole) verdict->undecided += asked_count;
    free(asked);
    free(entries);
}
