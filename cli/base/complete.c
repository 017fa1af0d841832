// Completes a command line (see subcommand.h). The earlier words only tell what the last one can
// be: a subcommand, an option, the value of an option, or a name.
#include "subcommand.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

#include "context.h"

#define NAMES_TIMEOUT_MS 300u // nobody wants to wait longer for completion

struct completion {
    struct cli *cli;
    const char *typed; // the last word
    complete_fn found;
    void *context;
    // Found in the words before it.
    struct option_set sets[OPTION_SETS];
    const char *first;                   // word of the subcommand's name; NULL: none yet
    const struct subcommand *subcommand; // NULL: not known yet, or it takes a second word
    int names;                           // number of words after the subcommand
    bool command;                        // "--" was found
};

static void offer_candidate(const struct completion *completion, const char *candidate) {
    if (strncmp(candidate, completion->typed, strlen(completion->typed)) == 0)
        completion->found(completion->context, candidate);
}

static void offer_options(const struct completion *completion) {
    for (int i = 0; i < OPTION_SETS; i++) {
        for (const struct option_spec *spec = completion->sets[i].specs; spec && spec->name;
             spec++) {
            char option[40];
            (void)snprintf(option, sizeof option, "--%s", spec->name);
            offer_candidate(completion, option);
        }
    }
}

// Puts `before` in front of each choice: "", or "--write-out=".
static void offer_choices(const struct completion *completion, const char *before,
                          const char *choices) {
    char word[CHOICE_BYTES], whole[40 + CHOICE_BYTES];
    if (!strchr(choices, '|')) return; // a placeholder such as DURATION, not a list of words
    for (unsigned i = 0; choice_word(choices, i, word); i++) {
        (void)snprintf(whole, sizeof whole, "%s%s", before, word);
        offer_candidate(completion, whole);
    }
}

// The word is --OPTION=...
static void offer_attached(const struct completion *completion) {
    char before[40];
    size_t length = strcspn(completion->typed, "=") + 1;
    const struct option_spec *spec =
        option_find(completion->sets, completion->typed + 2, length - 3);
    if (!spec || !spec->value || length >= sizeof before) return;
    (void)snprintf(before, sizeof before, "%.*s", (int)length, completion->typed);
    offer_choices(completion, before, spec->value);
}

// Offers the keys that begin with the typed text, if the cluster answers quickly.
static void offer_read(void *context, const struct conclave_result *result) {
    for (uint32_t i = 0; i < result->listed; i++) offer_candidate(context, result->entries[i].name);
}

static void offer_keys(struct completion *completion) {
    struct cli cli = {.endpoints = completion->cli->endpoints, .timeout_ms = NAMES_TIMEOUT_MS};
    const struct conclave_list_options names = {.name = completion->typed,
                                                .name_length = strlen(completion->typed),
                                                .max = CONCLAVE_LIST_MAX,
                                                .flags = CONCLAVE_READ_NO_VALUES};
    if (cli_open_prefix(&cli, completion->typed) != EXIT_DONE) return;
    do {
        struct answer answer = {.read = offer_read, .context = completion};
        (void)answer_wait(&cli, &answer,
                          conclave_keys_list_start(cli.handle, &names, answer_told, &answer));
    } while (cli_next_group(&cli));
    conclave_close(cli.handle);
}

static void offer_paths(const struct completion *completion, bool files) {
    char pattern[512];
    glob_t found;
    (void)snprintf(pattern, sizeof pattern, "%s*", completion->typed);
    if (glob(pattern, GLOB_MARK | (files ? 0 : GLOB_ONLYDIR), NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++) offer_candidate(completion, found.gl_pathv[i]);
    globfree(&found);
}

// Offers the words that can follow `first` in the names of subcommands, or all first words if it is
// "".
static void offer_subcommands(const struct completion *completion, const char *first) {
    size_t length = strlen(first);
    char before[32] = "";
    for (const struct subcommand_entry *entry = completion->cli->subcommands; entry->subcommand;
         entry++) {
        const char *name = entry->subcommand->name;
        if (length && (strncmp(name, first, length) != 0 || name[length] != ' ')) continue;
        const char *rest = length ? name + length + 1 : name;
        char word[32];
        (void)snprintf(word, sizeof word, "%.*s", (int)strcspn(rest, " "), rest);
        if (strcmp(word, before) != 0)
            offer_candidate(completion, word); // equal first words are neighbours
        memcpy(before, word, sizeof before);
    }
}

static const struct subcommand *find_subcommand(const struct subcommand_entry *subcommands,
                                                const char *first, const char *second) {
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        char name[64];
        (void)snprintf(name, sizeof name, "%s%s%s", first, second ? " " : "", second ? second : "");
        if (strcmp(entry->subcommand->name, name) == 0) return entry->subcommand;
    }
    return NULL;
}

// The option in this word, if its value is the next word. NULL: none.
static const struct option_spec *awaits_value(const struct option_set *sets, const char *word) {
    if (word[0] != '-' || !word[1] || strchr(word, '=')) return NULL;
    const struct option_spec *spec = word[1] == '-' ? option_find(sets, word + 2, strlen(word + 2))
                                     : word[2]      ? NULL
                                                    : option_find_letter(sets, word[1]);
    return spec && spec->value ? spec : NULL;
}

// Reads the words before the last. Returns the option that the last word is the value of, or NULL.
static const struct option_spec *read_before(struct completion *completion, char **words,
                                             int count) {
    for (int i = 0; i < count; i++) {
        const struct option_spec *spec = awaits_value(completion->sets, words[i]);
        if (spec) {
            if (++i == count) return spec;
            if (strcmp(spec->name, "endpoints") == 0) completion->cli->endpoints = words[i];
        } else if (words[i][0] == '-') {
            completion->command |= strcmp(words[i], "--") == 0;
        } else if (completion->subcommand) {
            completion->names++;
        } else {
            const char *first = completion->first;
            completion->subcommand = find_subcommand(
                completion->cli->subcommands, first ? first : words[i], first ? words[i] : NULL);
            completion->first = words[i];
            if (completion->subcommand) completion->sets[0].specs = completion->subcommand->options;
        }
    }
    return NULL;
}

void complete(struct cli *cli, char **words, int count, complete_fn found, void *context) {
    if (count == 0) return;
    const char *typed = words[count - 1];
    struct completion completion = {
        .cli = cli,
        .typed = typed,
        .found = found,
        .context = context,
        .sets = {{NULL, NULL}, {cli_options, cli}, {output_options, NULL}},
    };
    const struct option_spec *option = read_before(&completion, words, count - 1);
    const struct subcommand *subcommand = completion.subcommand;
    struct subcommand_word word;
    if (option && (strcmp(option->value, "FILE") == 0 || strcmp(option->value, "DIR") == 0)) {
        offer_paths(&completion, strcmp(option->value, "FILE") == 0);
    } else if (option) {
        offer_choices(&completion, "", option->value);
    } else if (completion.command) {
        return; // a command: the shell completes it
    } else if (strncmp(typed, "--", 2) == 0 && strchr(typed, '=')) {
        offer_attached(&completion);
    } else if (typed[0] == '-') {
        offer_options(&completion);
    } else if (!subcommand) {
        offer_subcommands(&completion, completion.first ? completion.first : "");
    } else if (subcommand->names == NAMES_SUBCOMMANDS) {
        offer_subcommands(&completion, completion.names ? words[count - 2] : "");
    } else if (!subcommand_word(subcommand, completion.names, &word)) {
        offer_options(&completion);
    } else if (subcommand->names == NAMES_KEYS && completion.names == 0) {
        offer_keys(&completion);
    } else if (subcommand->names == NAMES_DIRECTORIES || subcommand->names == NAMES_FILES) {
        offer_paths(&completion, subcommand->names == NAMES_FILES);
    }
}

// ---------------------------------------------------------------- the subcommand

static void print_candidate(void *context, const char *candidate) {
    (void)puts(candidate);
}

static int run_complete(struct cli *cli, const struct words *words) {
    complete(cli, words->word, words->count, print_candidate, NULL);
    return EXIT_DONE;
}

const struct subcommand subcommand_complete = {
    .name = "complete",
    .words = "[WORD...]",
    .summary = "list possible next words, for scripts/completion.bash",
    .example = "  $ conclave complete -- lease gr\n"
               "  grant\n",
    .run_words = run_complete,
};
