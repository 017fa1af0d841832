// Checks the answers to logged operations, events, and the size of the state. See oracle.h.
#include "oracle.h"

#include <stdarg.h>

#define U(number) ((unsigned long)(number))

bool verdict_refuse(struct verdict *verdict, const char *format, ...) {
    if (verdict->broken) return false;
    va_list list;
    va_start(list, format);
    vsnprintf(verdict->text, sizeof verdict->text, format, list);
    va_end(list);
    verdict->broken = true;
    return false;
}

static bool same_results(const struct oracle *oracle, const struct history_operation *o,
                         const struct model_answer *answer) {
    if (o->list.count != answer->result_count) return false;
    for (uint32_t i = 0; i < o->list.count; i++) {
        const struct history_part *told = &oracle->history->parts[o->list.first + i];
        const struct model_result *must = &oracle->model->results[answer->first_result + i];
        if (told->a != must->revision || told->b != must->number || told->what != must->status ||
            model_compare(model_text(oracle->model, told->text), must->value) != 0)
            return false;
    }
    return true;
}

// A refusal may name the token of any holder.
static bool names_holder(const struct oracle *oracle, const struct history_operation *o) {
    for (uint32_t i = 0; i < oracle->model->claim_count; i++)
        if (oracle->model->claims[i].token == o->token && o->token != 0) return true;
    return false;
}

static bool same_answer(const struct oracle *oracle, const struct history_operation *o,
                        const struct model_answer *answer) {
    if (o->status != answer->status || o->amount != answer->amount) return false;
    if (o->status == WIRE_WOULD_BLOCK && o->token != answer->token) return names_holder(oracle, o);
    if (o->status == WIRE_MISMATCH && o->asked.op == WIRE_OP_ACQUIRE_ALL) return true; // any token
    return o->token == answer->token && same_results(oracle, o, answer) &&
           model_compare(model_text(oracle->model, o->value), answer->value) == 0;
}

static bool check_logged(const struct oracle *oracle, const struct history_operation *o,
                         const struct model_answer *answer) {
    const struct history *h = oracle->history;
    const struct history_request *e = &h->entries[history_index(h, o->index) - 1].asked,
                                 *asked = &o->asked;
    struct model_text name = model_name(oracle->model, asked->name);
    if (!history_same_request(h, asked, e))
        return verdict_refuse(oracle->verdict,
                              "client %u: %s, sequence %lu, is answered for index %lu, which holds "
                              "another command (%s, session %lu, sequence %lu)",
                              o->client, history_op_name(asked->op), U(asked->sequence),
                              U(o->index), history_op_name(e->op), U(e->session), U(e->sequence));
    if (answer->misdated)
        return verdict_refuse(oracle->verdict,
                              "client %u: %s, sequence %lu, is answered for index %lu, which only "
                              "repeats an earlier entry",
                              o->client, history_op_name(asked->op), U(asked->sequence),
                              U(o->index));
    if (same_answer(oracle, o, answer)) return true;
    return verdict_refuse(
        oracle->verdict,
        "client %u: %s %.*s at index %lu answers status %u, token %lu, amount %lu, %u "
        "results, value \"%.*s\"; in log order it must be %u, %lu, %lu, %u, \"%.*s\"",
        o->client, history_op_name(asked->op), (int)name.length, name.bytes, U(o->index), o->status,
        U(o->token), U(o->amount), o->list.count, o->value.length > 40 ? 40 : (int)o->value.length,
        history_bytes(h, o->value), answer->status, U(answer->token), U(answer->amount),
        answer->result_count, answer->value.length > 40 ? 40 : (int)answer->value.length,
        answer->value.bytes);
}

// What a client is told about its claim without asking.
static bool check_notice(const struct oracle *oracle, const struct history_operation *o) {
    const struct model *m = oracle->model;
    for (uint32_t i = 0; i < m->notice_count; i++) {
        const struct model_notice *n = &m->notices[i];
        if (n->claim == o->asked.token && n->status == o->status && n->token == o->token &&
            n->session == o->asked.session && n->lease == o->asked.lease)
            return true;
    }
    return verdict_refuse(
        oracle->verdict,
        "client %u is told at index %lu that claim %lu has status %u, token %lu: that "
        "did not happen there",
        o->client, U(o->index), U(o->asked.token), o->status, U(o->token));
}

bool oracle_operation(const struct oracle *oracle, const struct history_operation *o,
                      const struct model_answer *answer) {
    if (o->is_cut) return true;
    oracle->verdict->checked++;
    if (o->asked.op == HISTORY_OP_EVENT) return check_notice(oracle, o);
    if (wire_op_is_read(o->asked.op)) return oracle_read(oracle, o);
    return check_logged(oracle, o, answer);
}

bool oracle_state(const struct oracle *oracle, const struct history_state *s) {
    const struct model *m = oracle->model;
    uint32_t keys = m->keys.count + m->decisions.count + m->internal.count;
    if (s->sessions == m->session_count && s->leases == m->lease_count &&
        s->locks == m->lock_count && s->claims == m->claim_count && s->keys == keys)
        return true;
    return verdict_refuse(
        oracle->verdict,
        "at index %lu a node has %u sessions, %u leases, %u locks, %u claims, %u keys; "
        "what was executed makes %u, %u, %u, %u, %u",
        U(s->index), s->sessions, s->leases, s->locks, s->claims, s->keys, m->session_count,
        m->lease_count, m->lock_count, m->claim_count, keys);
}

bool oracle_is_event(const struct oracle *oracle, const struct history_part *told,
                     const struct model_event *event) {
    return told->a == event->revision && told->b == event->lease && told->c == event->token &&
           told->what == event->what && told->how == event->space &&
           (!oracle->model->fed || told->more == event->form) &&
           model_compare(model_name(oracle->model, told->name), event->name) == 0 &&
           model_compare(model_text(oracle->model, told->text), event->value) == 0;
}
