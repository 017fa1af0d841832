// Parses the options and arguments of a command line, from a table of options. See args.h.
#include "args.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "output.h"
#include "suggest.h"
#include "values.h"

const struct option_spec *option_find(const struct option_set sets[OPTION_SETS], const char *name,
                                      size_t length) {
    for (int i = 0; i < OPTION_SETS; i++) {
        for (const struct option_spec *spec = sets[i].specs; spec && spec->name; spec++) {
            if (strlen(spec->name) == length && memcmp(spec->name, name, length) == 0) return spec;
        }
    }
    return NULL;
}

const struct option_spec *option_find_letter(const struct option_set sets[OPTION_SETS],
                                             char letter) {
    for (int i = 0; i < OPTION_SETS; i++) {
        for (const struct option_spec *spec = sets[i].specs; spec && spec->name; spec++) {
            if (letter && spec->letter == letter) return spec;
        }
    }
    return NULL;
}

// Where this row's value is stored. NULL: nowhere.
static void *place_of(const struct args *args, const struct option_spec *wanted) {
    for (int i = 0; i < OPTION_SETS; i++) {
        for (const struct option_spec *spec = args->sets[i].specs; spec && spec->name; spec++) {
            if (spec == wanted && args->sets[i].into)
                return (char *)args->sets[i].into + spec->offset;
        }
    }
    return NULL;
}

// ---------------------------------------------------------------- refusals

static bool bad_option(const struct args *args, const char *word, const char *trouble) {
    const char *subcommand = args->subcommand ? args->subcommand : "";
    return usage_refuse("Option '%s' %s. See conclave %s%s--help.", word, trouble, subcommand,
                        *subcommand ? " " : "");
}

static bool unknown_option(const struct args *args, const char *word) {
    struct suggestion near = {.word = word + strspn(word, "-")};
    for (int i = 0; i < OPTION_SETS; i++) {
        for (const struct option_spec *spec = args->sets[i].specs; spec && spec->name; spec++) {
            suggest_consider(&near, spec->name);
        }
    }
    const char *meant = suggest_best(&near);
    char trouble[96] = "is unknown";
    if (meant) (void)snprintf(trouble, sizeof trouble, "is unknown; the closest is --%s", meant);
    return bad_option(args, word, trouble);
}

// ---------------------------------------------------------------- values

bool choice_word(const char *choices, unsigned n, char word[CHOICE_BYTES]) {
    for (; n > 0; n--) {
        choices += strcspn(choices, "|");
        if (!*choices++) return false;
    }
    (void)snprintf(word, CHOICE_BYTES, "%.*s", (int)strcspn(choices, "|"), choices);
    return true;
}

static bool store_choice(const char *what, const struct option_spec *spec, const char *text,
                         unsigned *chosen) {
    char word[CHOICE_BYTES];
    for (unsigned i = 0; choice_word(spec->value, i, word); i++) {
        if (strcmp(word, text) != 0) continue;
        *chosen = i;
        return true;
    }
    return usage_refuse("%s '%s' is not valid: choose one of %s.", what, text, spec->value);
}

static bool add_to_list(const char *what, const char *text, struct option_list *list) {
    if (list->count == OPTION_LIST_MAX)
        return usage_refuse("%s can be given at most %d times.", what, OPTION_LIST_MAX);
    list->texts[list->count++] = text;
    return true;
}

static bool note_given(struct args *args, const struct option_spec *spec, const char *text) {
    if (!spec->value || spec->kind == OPTION_LIST || spec->last_counts) return true;
    for (uint32_t i = 0; i < args->given_count; i++) {
        if (args->given[i].spec != spec) continue;
        return strcmp(args->given[i].text, text) == 0 ||
               usage_refuse("--%s is given twice, with different values: give it once.",
                            spec->name);
    }
    assert(args->given_count < OPTIONS_MAX);
    args->given[args->given_count].spec = spec;
    args->given[args->given_count++].text = text;
    return true;
}

static bool store_value(const struct args *args, const struct option_spec *spec, const char *text) {
    max_align_t discarded = {};
    void *place = place_of(args, spec) ?: &discarded;
    char what[40];
    (void)snprintf(what, sizeof what, "--%s", spec->name);
    switch (spec->kind) {
    case OPTION_FLAG:
        *(bool *)place = true;
        return true;
    case OPTION_TEXT:
        *(const char **)place = text;
        return true;
    case OPTION_MS:
        return parse_duration(what, text, spec->min, spec->max, place);
    case OPTION_NUMBER:
        return parse_number(what, text, spec->min, spec->max, place);
    case OPTION_LIST:
        return place == &discarded || add_to_list(what, text, place);
    default:
        return store_choice(what, spec, text, place);
    }
}

// ---------------------------------------------------------------- reading

static bool is_option(const char *word) { // "-" is standard input, "-5" a number
    return word[0] == '-' && word[1] != 0 && !(word[1] >= '0' && word[1] <= '9');
}

static bool take_option(struct args *args) {
    const char *word = args->words[args->at++];
    const struct option_spec *spec;
    const char *attached;
    if (word[1] == '-') {
        size_t length = strcspn(word + 2, "=");
        spec = option_find(args->sets, word + 2, length);
        attached = word[2 + length] ? word + 3 + length : NULL;
    } else { // one letter, its value attached or after it; flags are not bundled
        spec = option_find_letter(args->sets, word[1]);
        attached = word[2] ? word + 2 : NULL;
    }
    if (!spec) return unknown_option(args, word);
    if (!spec->value && attached) return bad_option(args, word, "takes no value");
    if (spec->value && !attached) {
        if (args->at >= args->count) return bad_option(args, word, "needs a value");
        attached = args->words[args->at++];
    }
    return note_given(args, spec, attached) && store_value(args, spec, attached);
}

bool args_read_options(struct args *args) {
    while (args->at < args->count && is_option(args->words[args->at])) {
        if (strcmp(args->words[args->at], "--") == 0) return true;
        if (!take_option(args)) return false;
    }
    return true;
}

bool args_read(struct args *args, bool command, struct words *words) {
    *words = (struct words){.word = args->words + args->at};
    for (bool options = true; args->at < args->count;) {
        char *word = args->words[args->at];
        if (options && strcmp(word, "--") == 0) {
            args->at++;
            options = false;
            if (command) {
                words->command = args->words + args->at;
                return true;
            }
        } else if (options && is_option(word)) {
            if (!take_option(args)) return false;
        } else { // to the front, over options read already
            words->word[words->count++] = word;
            words->before_dashes += options;
            args->at++;
        }
    }
    return true;
}
