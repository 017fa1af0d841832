// Prints the help texts, which all fit 80 columns. See subcommand.h.
#include "subcommand.h"

#include <stdio.h>
#include <string.h>

#include "context.h"

#define WIDTH             79
#define SUBCOMMAND_COLUMN 31 // where summaries begin in the overview
#define VALUE_COLUMN      22 // where an option's explanation begins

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

void help_overview(const struct subcommand_entry *subcommands) {
    (void)puts("conclave: locks, leaders and shared values that survive machine failures.");
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        const struct subcommand *subcommand = entry->subcommand;
        if (entry->heading) (void)printf("\n%s\n", entry->heading);
        int at = printf("  %s%s%s", subcommand->name, subcommand->words ? " " : "",
                        subcommand->words ? subcommand->words : "");
        print_wrapped(subcommand->summary, SUBCOMMAND_COLUMN, at);
    }
    (void)puts("\n`conclave SUBCOMMAND --help` explains each one, with an example. To try it:\n"
               "  $ conclave dev                                # starts a cluster here\n"
               "  $ conclave lock nightly-backup -- ./backup.sh\n"
               "\nOptions for every subcommand");
    print_options(cli_options);
    print_options(output_options);
    (void)puts("Durations are numbers with units: 500ms, 1.5s, 2m, 1h30m. A NAME has 1 to 255\n"
               "bytes. A VALUE has up to 1024, or 1.5 MiB for a key. The VALUE - is read from\n"
               "standard input, @FILE from a file, unless you give --literal.\n");
    exit_status_help();
}

// ---------------------------------------------------------------- one

static void print_title(const struct subcommand *subcommand) {
    (void)printf("conclave %s%s%s\n", subcommand->name, subcommand->words ? " " : "",
                 subcommand->words ? subcommand->words : "");
}

void help_subcommand(const struct subcommand *subcommand) {
    print_title(subcommand);
    print_wrapped(subcommand->summary, 4, 0);
    if (subcommand->options) {
        (void)putchar('\n');
        print_options(subcommand->options);
    }
    if (subcommand->help) {
        (void)putchar('\n');
        print_wrapped(subcommand->help, 0, 0);
    }
    if (subcommand->exits) {
        (void)puts("\nExit status, in addition to those of every subcommand (conclave --help)");
        exit_status_list(subcommand->exits);
    }
    if (subcommand->example) (void)printf("\nExample\n%s", subcommand->example);
}

bool help_group(const struct subcommand_entry *subcommands, const char *first) {
    size_t length = strlen(first);
    bool any = false;
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        const char *name = entry->subcommand->name;
        if (strncmp(name, first, length) != 0 || name[length] != ' ') continue;
        print_title(entry->subcommand);
        print_wrapped(entry->subcommand->summary, 4, 0);
        any = true;
    }
    if (any) (void)printf("\n`conclave %s ... --help` explains each of them.\n", first);
    return any;
}

// ---------------------------------------------------------------- the subcommand

static int run_help(struct cli *cli, const struct words *words) {
    if (words->count == 0) {
        help_overview(cli->subcommands);
        return EXIT_DONE;
    }
    if (words->count == 1 && help_group(cli->subcommands, words->word[0])) return EXIT_DONE;
    struct args named = {.count = words->count, .words = words->word};
    const struct subcommand *subcommand = subcommand_find(cli->subcommands, &named);
    if (!subcommand) return EXIT_USAGE;
    help_subcommand(subcommand);
    return EXIT_DONE;
}

const struct subcommand subcommand_help = {
    .name = "help",
    .words = "[SUBCOMMAND...]",
    .summary = "explain a subcommand, with an example",
    .example = "  $ conclave help lock\n",
    .names = NAMES_SUBCOMMANDS,
    .run_words = run_help,
};
