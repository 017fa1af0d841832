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
    int parts, steps; // read so far, and what they would need in a commit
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

static bool take_name(struct reader *reader, const char *after, const char **name,
                      uint32_t *length) {
    const struct token *token = take_any(reader, "A name", after);
    if (!token) return false;
    *name = token->text;
    *length = (uint32_t)token->length;
    return (token->length > 0 && token->length <= CONCLAVE_NAME_MAX) ||
           fail(reader, token, "A name has 1 to %d bytes.", CONCLAVE_NAME_MAX);
}

static bool take_number(struct reader *reader, const char *after, uint64_t *number) {
    const struct token *token = take_any(reader, "A number", after);
    if (!token) return false;
    return number_of(token->text, number) ||
           fail(reader, token, "'%s' is not a whole number, or does not fit into 64 bits.",
                token->text);
}

static bool take_value(struct reader *reader, const char *after, struct txn_part *part) {
    const struct token *token = take_any(reader, "A value", after);
    if (!token) return false;
    if (token->length > (reader->hex ? 2u : 1u) * CONCLAVE_LARGE_MAX)
        return fail(reader, token, "A value has at most %d bytes.", CONCLAVE_LARGE_MAX);
    part->value = token->text;
    part->value_length = (uint32_t)token->length;
    return !reader->hex ||
           bytes_of_hex(token->text, token->length, token->text, CONCLAVE_LARGE_MAX,
                        &part->value_length) ||
           fail(reader, token,
                "With --hex, write a value with two hexadecimal digits for each byte.");
}

// Reads the keyword of a part, one from `first` to `last`. False: it is none of these.
static bool take_kind(struct reader *reader, enum txn_kind first, enum txn_kind last,
                      struct txn_part *part) {
    static const char *const words[TXN_KINDS] = {
        "version", "revision", "value", "lock", "leader", "exists",     "missing",  "put",
        "create",  "replace",  "get",   "del",  "add",    "del-prefix", "del-range"};
    *part = (struct txn_part){.word = reader->at, .kind = first};
    while (part->kind <= last && !take_word(reader, words[part->kind])) part->kind++;
    return part->kind <= last;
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

static bool read_compare(struct reader *reader, struct txn_part *part) {
    if (!take_kind(reader, TXN_VERSION, TXN_MISSING, part)) {
        return fail(
            reader, part->word,
            "Expected a condition: version, revision, value, exists, missing, lock or leader.");
    }
    if (!take_name(reader, part->word->text, &part->name, &part->name_length)) return false;
    if (part->kind == TXN_EXISTS || part->kind == TXN_MISSING) return true;
    const struct token *sign = reader->at;
    if (!take_relation(reader, part->name, &part->relation)) return false;
    if ((part->kind == TXN_LOCK || part->kind == TXN_LEADER) && part->relation != CONCLAVE_EQUAL)
        return fail(reader, sign, "A token can only be compared with =.");
    return part->kind == TXN_VALUE ? take_value(reader, sign->text, part)
                                   : take_number(reader, sign->text, &part->number);
}

// ---------------------------------------------------------------- actions

static bool read_put(struct reader *reader, struct txn_part *part) {
    if (!take_value(reader, part->name, part)) return false;
    if (take_word(reader, "lease")) return take_number(reader, "lease", &part->lease);
    if (!take_word(reader, "ttl")) return true;
    const struct token *token = take_any(reader, "A duration", "ttl");
    if (!token) return false;
    return (duration_of(token->text, &part->ttl_ms) && part->ttl_ms > 0 &&
            part->ttl_ms <= CONCLAVE_LONG_TTL_MS_MAX) ||
           fail(reader, token, "'%s' is not a TTL: write, for example, 500ms, 30s or 1h30m.",
                token->text);
}

static bool read_add(struct reader *reader, struct txn_part *part) {
    const struct token *token = take_any(reader, "A number", part->name);
    int64_t addend;
    if (!token) return false;
    if (!integer_of(token->text, &addend))
        return fail(reader, token, "'%s' is not a whole number, or does not fit into 64 bits.",
                    token->text);
    part->number = (uint64_t)addend;
    return true;
}

static bool read_action(struct reader *reader, struct txn_part *part) {
    if (!take_kind(reader, TXN_PUT, TXN_DEL_RANGE, part)) {
        return fail(reader, part->word, "Expected %sput, create, replace, get, del or add.",
                    reader->parts ? "" : "'if' or an action: ");
    }
    if (!take_name(reader, part->word->text, &part->name, &part->name_length)) return false;
    if (part->kind == TXN_ADD) return read_add(reader, part);
    if (part->kind == TXN_DEL_RANGE)
        return take_name(reader, part->name, &part->value, &part->value_length);
    return part->kind > TXN_REPLACE || read_put(reader, part);
}

// ---------------------------------------------------------------- parts

bool txn_add_part(struct conclave_txn *txn, const struct txn_part *part) {
    const char *name = part->name;
    if (strlen(name) != part->name_length || part->ttl_ms || part->kind >= TXN_DEL_PREFIX)
        return false;
    const struct conclave_put_options options = {
        .how = part->kind == TXN_CREATE    ? CONCLAVE_PUT_CREATE
               : part->kind == TXN_REPLACE ? CONCLAVE_PUT_REPLACE
                                           : CONCLAVE_PUT_ANY,
        .lease = part->lease};
    if (part->kind == TXN_VERSION || part->kind == TXN_MISSING)
        conclave_txn_if_version(txn, name, part->relation, part->number);
    if (part->kind == TXN_EXISTS) conclave_txn_if_version(txn, name, CONCLAVE_GREATER, 0);
    if (part->kind == TXN_REVISION)
        conclave_txn_if_revision(txn, name, part->relation, part->number);
    if (part->kind == TXN_VALUE)
        conclave_txn_if_value(txn, name, part->relation, part->value, part->value_length);
    if (part->kind == TXN_LOCK) conclave_txn_if_lock(txn, name, part->number);
    if (part->kind == TXN_LEADER) conclave_txn_if_leader(txn, name, part->number);
    if (part->kind >= TXN_PUT && part->kind <= TXN_REPLACE)
        conclave_txn_put(txn, name, part->value, part->value_length, &options);
    if (part->kind == TXN_GET) conclave_txn_get(txn, name);
    if (part->kind == TXN_DEL) conclave_txn_delete(txn, name);
    if (part->kind == TXN_ADD) conclave_txn_add(txn, name, (int64_t)part->number);
    return txn->status == CONCLAVE_OK;
}

size_t txn_part_shared_length(const struct txn_part *part) {
    if (part->kind != TXN_DEL_RANGE) return part->name_length;
    const uint8_t *from = (const uint8_t *)part->name, *to = (const uint8_t *)part->value;
    size_t length = 0;
    while (length < part->name_length && length < part->value_length && from[length] == to[length])
        length++;
    // From "ab" up to "ac" are the names that begin with "ab".
    return length + (length < part->name_length && length + 1 == part->value_length &&
                     from[length] + 1 == to[length]);
}

// ---------------------------------------------------------------- the whole

static bool read_part(struct reader *reader, bool (*read)(struct reader *, struct txn_part *),
                      int *count) {
    struct txn_text *text = reader->text;
    struct txn_part part;
    if (!read(reader, &part)) return false;
    reader->steps += part.kind == TXN_CREATE || part.kind == TXN_REPLACE ? 2 : 1;
    if (reader->steps > CONCLAVE_STEPS_MAX)
        return fail(reader, part.word,
                    "The transaction is too long from here on: it can have at most %d conditions "
                    "and actions. Create and replace count twice.",
                    CONCLAVE_STEPS_MAX);
    text->parts[reader->parts++] = part;
    ++*count;
    if (!txn_add_part(&text->txn, &part)) text->is_long = true;
    return true;
}

static bool read_actions(struct reader *reader, int *count) {
    while (reader->at < reader->end && !word_is(reader, "else")) {
        if (*count > 0 && take_word(reader, "and")) continue;
        if (!read_part(reader, read_action, count)) return false;
    }
    return true;
}

static bool read_conditions(struct reader *reader) {
    do {
        if (!read_part(reader, read_compare, &reader->text->condition_count)) return false;
    } while (take_word(reader, "and"));
    return word_is(reader, "then") ||
           fail(reader, reader->at, "Expected 'and' or 'then' after a condition.");
}

static bool fits_commit(struct reader *reader) {
    const struct txn_text *text = reader->text;
    for (int i = text->condition_count; i < reader->parts; i++) {
        const struct txn_part *part = &text->parts[i];
        if (part->kind != TXN_GET && part->kind != TXN_ADD && i < reader->parts - text->else_count)
            continue;
        return fail(reader, part->word,
                    "A transaction with get, add or else can have at most 32 conditions and "
                    "actions, about 1000 bytes, and no ttl, range or zero byte in a name.");
    }
    return true;
}

bool txn_text_read(struct txn_text *text, const struct tokens *tokens, bool hex) {
    memset(text, 0, sizeof *text);
    struct reader reader = {.text = text, .at = tokens->list, .end = tokens->list, .hex = hex};
    if (tokens->count > 0) reader.end += tokens->count; // an empty list is NULL
    if (take_word(&reader, "if") && !read_conditions(&reader)) return false;
    (void)take_word(&reader, "then");
    if (!read_actions(&reader, &text->then_count)) return false;
    if (take_word(&reader, "else")) {
        conclave_txn_else(&text->txn);
        if (!read_actions(&reader, &text->else_count)) return false;
    }
    if (reader.at < reader.end)
        return fail(&reader, reader.at, "A transaction can have only one 'else'.");
    if (reader.parts == 0)
        return fail(&reader, reader.at,
                    "The transaction has no conditions and no actions: see conclave txn --help.");
    return !text->is_long || fits_commit(&reader);
}
