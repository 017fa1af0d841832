// See txn_text.h. Each rule of the language has one function.
#include "txn_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli.h"

struct reader {
    struct txn_text *text;
    const struct token *at, *end;
    bool hex;
    int parts;
};

__attribute__((format(printf, 3, 4))) static bool
fail(struct reader *reader, const struct token *where, const char *format, ...) {
    va_list list;
    va_start(list, format);
    (void)vsnprintf(reader->text->trouble, sizeof reader->text->trouble, format, list);
    va_end(list);
    reader->text->where = where < reader->end ? where : NULL;
    return false;
}

static bool word_is(const struct reader *reader, const char *word) {
    return reader->at < reader->end && !reader->at->quoted && strcmp(reader->at->text, word) == 0;
}

static bool take_word(struct reader *reader, const char *word) {
    if (!word_is(reader, word)) return false;
    reader->at++;
    return true;
}

// ---------------------------------------------------------------- words of any kind

static const struct token *take_any(struct reader *reader, const char *what, const char *after) {
    if (reader->at < reader->end) return reader->at++;
    (void)fail(reader, reader->at, "%s is missing after '%s'.", what, after);
    return NULL;
}

static const char *take_name(struct reader *reader, const char *after) {
    const struct token *token = take_any(reader, "A name", after);
    if (!token) return NULL;
    bool good = token->length > 0 && token->length <= CONCLAVE_NAME_MAX &&
                strlen(token->text) == token->length;
    if (good) return token->text;
    (void)fail(reader, token, "A name has 1 to %d bytes, none of them zero.", CONCLAVE_NAME_MAX);
    return NULL;
}

static bool take_number(struct reader *reader, const char *after, uint64_t *number) {
    const struct token *token = take_any(reader, "A number", after);
    if (!token) return false;
    return number_of(token->text, number) ||
           fail(reader, token, "'%s' is not a whole number, or does not fit into 64 bits.",
                token->text);
}

static bool take_value(struct reader *reader, const char *after, struct value *value) {
    const struct token *token = take_any(reader, "A value", after);
    if (!token) return false;
    if (token->length > (reader->hex ? 2 : 1) * VALUE_BYTES_MAX)
        return fail(reader, token, "A value has at most %u bytes.", VALUE_BYTES_MAX);
    if (reader->hex) {
        return bytes_of_hex(token->text, token->length, value) ||
               fail(reader, token,
                    "With --hex, write a value with two hexadecimal digits for each byte.");
    }
    memcpy(value->bytes, token->text, token->length + 1);
    value->length = (uint32_t)token->length;
    return true;
}

// ---------------------------------------------------------------- compares

static bool take_relation(struct reader *reader, const char *after,
                          enum conclave_relation *relation) {
    static const char *const signs[] = {[CONCLAVE_EQUAL] = "=",
                                        [CONCLAVE_NOT_EQUAL] = "!=",
                                        [CONCLAVE_LESS] = "<",
                                        [CONCLAVE_GREATER] = ">"};
    for (unsigned i = 0; i < sizeof signs / sizeof *signs; i++) {
        if (!take_word(reader, signs[i])) continue;
        *relation = (enum conclave_relation)i;
        return true;
    }
    return fail(reader, reader->at, "Expected =, !=, < or > after '%s'.", after);
}

enum compared { VERSION, REVISION, VALUE, LOCK, LEADER, EXISTS, MISSING, NO_COMPARE };
static const char *const compares[] = {"version", "revision", "value",  "lock",
                                       "leader",  "exists",   "missing"};

// Reads what follows the name: the relation and the operand.
static bool read_operands(struct reader *reader, enum compared what, const char *name) {
    struct conclave_txn *txn = &reader->text->txn;
    const struct token *sign = reader->at;
    enum conclave_relation relation = CONCLAVE_EQUAL;
    struct value value;
    uint64_t number = 0;
    if (!take_relation(reader, name, &relation)) return false;
    if ((what == LOCK || what == LEADER) && relation != CONCLAVE_EQUAL)
        return fail(reader, sign, "A token can only be compared with =.");
    if (what == VALUE) {
        if (!take_value(reader, sign->text, &value)) return false;
        conclave_txn_if_value(txn, name, relation, value.bytes, value.length);
        return true;
    }
    if (!take_number(reader, sign->text, &number)) return false;
    if (what == VERSION) conclave_txn_if_version(txn, name, relation, number);
    if (what == REVISION) conclave_txn_if_revision(txn, name, relation, number);
    if (what == LOCK) conclave_txn_if_lock(txn, name, number);
    if (what == LEADER) conclave_txn_if_leader(txn, name, number);
    return true;
}

static bool read_compare(struct reader *reader) {
    const struct token *begin = reader->at;
    enum compared what = VERSION;
    while (what < NO_COMPARE && !take_word(reader, compares[what])) what++;
    if (what == NO_COMPARE) {
        return fail(
            reader, begin,
            "Expected a condition: version, revision, value, exists, missing, lock or leader.");
    }
    const char *name = take_name(reader, begin->text);
    if (!name) return false;
    reader->text->name = name;
    if (what != EXISTS && what != MISSING) return read_operands(reader, what, name);
    conclave_txn_if_version(&reader->text->txn, name,
                            what == EXISTS ? CONCLAVE_GREATER : CONCLAVE_EQUAL, 0);
    return true;
}

// ---------------------------------------------------------------- actions

static bool read_put(struct reader *reader, const char *name, enum conclave_put how) {
    struct conclave_put_options options = {.how = how};
    struct value value;
    if (!take_value(reader, name, &value)) return false;
    if (take_word(reader, "lease") && !take_number(reader, "lease", &options.lease)) return false;
    conclave_txn_put(&reader->text->txn, name, value.bytes, value.length, &options);
    return true;
}

static bool read_add(struct reader *reader, const char *name) {
    const struct token *token = take_any(reader, "A number", name);
    int64_t addend;
    if (!token) return false;
    if (!integer_of(token->text, &addend))
        return fail(reader, token, "'%s' is not a whole number, or does not fit into 64 bits.",
                    token->text);
    conclave_txn_add(&reader->text->txn, name, addend);
    return true;
}

static bool read_action(struct reader *reader, struct txn_action *action) {
    struct conclave_txn *txn = &reader->text->txn;
    const struct token *begin = reader->at;
    bool put = take_word(reader, "put"), create = !put && take_word(reader, "create");
    bool replace = !put && !create && take_word(reader, "replace");
    bool add = begin == reader->at && take_word(reader, "add");
    bool get = begin == reader->at && take_word(reader, "get");
    if (begin == reader->at && !take_word(reader, "del")) {
        return fail(reader, begin, "Expected %sput, create, replace, get, del or add.",
                    reader->parts ? "" : "'if' or an action: ");
    }
    const char *name = take_name(reader, begin->text);
    if (!name) return false;
    *action = (struct txn_action){begin->text, name};
    reader->text->name = name;
    if (add) return read_add(reader, name);
    if (put) return read_put(reader, name, CONCLAVE_PUT_ANY);
    if (create) return read_put(reader, name, CONCLAVE_PUT_CREATE);
    if (replace) return read_put(reader, name, CONCLAVE_PUT_REPLACE);
    if (get) {
        conclave_txn_get(txn, name);
    } else {
        conclave_txn_delete(txn, name);
    }
    return true;
}

// ---------------------------------------------------------------- the whole

// Did the library accept the part that began at `begin`?
static bool was_accepted(struct reader *reader, const struct token *begin) {
    reader->parts++;
    if (reader->text->txn.status == CONCLAVE_OK) return true;
    return fail(reader, begin,
                "The transaction is too long from here on: it can have at most %d conditions and "
                "actions, and about 1000 bytes.",
                TXN_PARTS);
}

static bool read_actions(struct reader *reader, struct txn_action *actions, int *count) {
    while (reader->at < reader->end && !word_is(reader, "else")) {
        const struct token *begin = reader->at;
        if (*count > 0 && take_word(reader, "and")) continue;
        struct txn_action action;
        if (!read_action(reader, &action) || !was_accepted(reader, begin)) return false;
        actions[(*count)++] = action;
    }
    return true;
}

static bool read_conditions(struct reader *reader) {
    do {
        const struct token *begin = reader->at;
        if (!read_compare(reader) || !was_accepted(reader, begin)) return false;
    } while (take_word(reader, "and"));
    return word_is(reader, "then") ||
           fail(reader, reader->at, "Expected 'and' or 'then' after a condition.");
}

bool txn_text_read(struct txn_text *text, const struct tokens *tokens, bool hex) {
    *text = (struct txn_text){0};
    struct reader reader = {.text = text, .at = tokens->list, .end = tokens->list, .hex = hex};
    if (tokens->count > 0) reader.end += tokens->count; // an empty list is NULL
    if (take_word(&reader, "if") && !read_conditions(&reader)) return false;
    (void)take_word(&reader, "then");
    if (!read_actions(&reader, text->thens, &text->then_count)) return false;
    if (take_word(&reader, "else")) {
        conclave_txn_else(&text->txn);
        if (!read_actions(&reader, text->elses, &text->else_count)) return false;
    }
    if (reader.at < reader.end)
        return fail(&reader, reader.at, "A transaction can have only one 'else'.");
    return reader.parts > 0 ||
           fail(&reader, reader.at,
                "The transaction has no conditions and no actions: see conclave txn --help.");
}
