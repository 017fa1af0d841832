// See help.h. Everything fits 80 columns.
#include "help.h"

#include <stdio.h>
#include <string.h>

#include "context.h"

#define WIDTH        79
#define VERB_COLUMN  31 // where summaries begin in the overview
#define VALUE_COLUMN 22 // where an option's explanation begins

// Prints text with line breaks, indented to column `indent`. The cursor is at column `at`. Line
// breaks in the text are kept, and so are spaces at the beginning of a line.
static void print_wrapped(const char *text, int indent, int at) {
    if (at > 0 && at + 2 > indent) at = (putchar('\n'), 0);
    (void)printf("%*s", indent - at, "");
    at = indent;
    while (*text) {
        if (*text == '\n') {
            (void)printf("\n%*s", text[1] && text[1] != '\n' ? indent : 0, "");
            at = indent;
            text++;
            continue;
        }
        int spaces = (int)strspn(text, " ");
        int word = (int)strcspn(text + spaces, " \n");
        if (at + spaces + word > WIDTH && at > indent) {
            (void)printf("\n%*s", indent, "");
            text += spaces;
            at = indent;
            continue;
        }
        (void)printf("%.*s", spaces + word, text);
        text += spaces + word;
        at += spaces + word;
    }
    (void)putchar('\n');
}

static void print_options(const struct option_spec *spec) {
    for (; spec && spec->name; spec++) {
        char letter[5] = "";
        if (spec->letter) (void)snprintf(letter, sizeof letter, "-%c, ", spec->letter);
        int at = printf("  %s--%s%s%s", letter, spec->name, spec->value ? " " : "",
                        spec->value ? spec->value : "");
        print_wrapped(spec->help, VALUE_COLUMN, at);
    }
}

// ---------------------------------------------------------------- all

void help_overview(const struct verb_entry *verbs) {
    (void)puts("conclave: locks, leaders and shared values that survive machine failures.");
    for (const struct verb_entry *entry = verbs; entry->verb; entry++) {
        const struct verb *verb = entry->verb;
        if (entry->heading) (void)printf("\n%s\n", entry->heading);
        int at =
            printf("  %s%s%s", verb->name, verb->words ? " " : "", verb->words ? verb->words : "");
        print_wrapped(verb->summary, VERB_COLUMN, at);
    }
    (void)puts("\n`conclave VERB --help` explains a verb, with an example. To try it:\n"
               "  $ conclave dev                                # starts a cluster here\n"
               "  $ conclave lock nightly-backup -- ./backup.sh\n"
               "\nOptions for every verb");
    print_options(cli_options);
    print_options(output_options);
    (void)puts("Durations are numbers with units: 500ms, 1.5s, 2m, 1h30m. A NAME has 1 to 255\n"
               "bytes. A VALUE has up to 1024, or 1.5 MiB for a key. The VALUE - is read from\n"
               "standard input, @FILE from a file.\n");
    exit_status_help();
}

// ---------------------------------------------------------------- one

static void print_exits(const struct verb *verb) {
    if (!verb->exits) return;
    (void)puts("\nExit status, in addition to those of every verb (conclave --help)");
    exit_status_list(verb->exits);
}

static void print_title(const struct verb *verb) {
    (void)printf("conclave %s%s%s\n", verb->name, verb->words ? " " : "",
                 verb->words ? verb->words : "");
}

void help_verb(const struct verb *verb) {
    print_title(verb);
    print_wrapped(verb->summary, 4, 0);
    if (verb->options) {
        (void)putchar('\n');
        print_options(verb->options);
    }
    if (verb->help) {
        (void)putchar('\n');
        print_wrapped(verb->help, 0, 0);
    }
    print_exits(verb);
    if (verb->example) (void)printf("\nExample\n%s", verb->example);
}

bool help_group(const struct verb_entry *verbs, const char *first) {
    size_t length = strlen(first);
    bool any = false;
    for (const struct verb_entry *entry = verbs; entry->verb; entry++) {
        const char *name = entry->verb->name;
        if (strncmp(name, first, length) != 0 || name[length] != ' ') continue;
        print_title(entry->verb);
        print_wrapped(entry->verb->summary, 4, 0);
        any = true;
    }
    if (any) (void)printf("\n`conclave %s ... --help` explains each of them.\n", first);
    return any;
}

// ---------------------------------------------------------------- the verb

static int run_help(struct cli *cli, struct args *args) {
    struct words words;
    int ends = cli_read(cli, args, NULL, &words);
    if (ends >= 0) return ends;
    if (words.count == 0) {
        help_overview(cli->verbs);
        return EXIT_DONE;
    }
    if (words.count == 1 && help_group(cli->verbs, words.word[0])) return EXIT_DONE;
    struct args named = {.count = words.count, .words = words.word};
    const struct verb *verb = verb_find(cli->verbs, &named);
    if (!verb) return EXIT_USAGE;
    help_verb(verb);
    return EXIT_DONE;
}

const struct verb verb_help = {
    .name = "help",
    .words = "[VERB...]",
    .summary = "explain a verb, with an example",
    .example = "  $ conclave help lock\n",
    .names = NAMES_VERBS,
    .run = run_help,
};
