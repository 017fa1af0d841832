// Runs one command line: reads the options before the subcommand, finds the subcommand and runs it.
// See subcommand.h.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "context.h"
#include "suggest.h"

// Suggestions for people who type the name that another program uses.
static const struct {
    const char *foreign, *ours;
} elsewhere[] = {
    {"acquire", "lock"},
    {"semaphore", "lock NAME --permits N"},
    {"unlock", "release NAME TOKEN"},
    {"campaign", "elect"},
    {"election", "elect"},
    {"kv", "put, or conclave get"},
    {"set", "put"},
    {"setnx", "put --create"},
    {"create", "put --create"},
    {"exists", "get"},
    {"delete", "del"},
    {"rm", "del"},
    {"incr", "add"},
    {"incrby", "add"},
    {"ls", "get --prefix --keys-only"},
    {"keys", "get --prefix --keys-only"},
    {"list", "get --prefix"},
    {"scan", "get --prefix"},
    {"subscribe", "watch"},
    {"keepalive", "lease keepalive"},
    {"leases", "lease list"},
    {"recover", "cluster recover DIR"},
    {"backup", "snapshot save FILE"},
    {"restore", "snapshot restore FILE"},
    {"members", "member list"},
    {"user", "identity list"},
    {"auth", "cluster new"},
    {"move-leader", "member lead ID"},
    {"endpoint", "status"},
    {"health", "status --check"},
    {"ping", "status"},
    {"info", "status"},
    {"metrics", "counters"},
    {"version", "--version"},
};

static bool is_named(const struct subcommand *subcommand, const char *first, const char *second,
                     int *used) {
    size_t length = strlen(first);
    *used = 1;
    if (strncmp(subcommand->name, first, length) != 0) return false;
    if (subcommand->name[length] == 0) return true;
    *used = 2;
    return subcommand->name[length] == ' ' && second &&
           strcmp(subcommand->name + length + 1, second) == 0;
}

// `first` is the first word of a subcommand with two words. The second one is wrong or missing.
static bool refuse_second(const struct subcommand_entry *subcommands, const char *first,
                          const char *second) {
    char list[160] = "";
    size_t length = strlen(first);
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        const char *name = entry->subcommand->name;
        if (strncmp(name, first, length) != 0 || name[length] != ' ') continue;
        size_t used = strlen(list);
        (void)snprintf(list + used, sizeof list - used, "%s%s", used ? ", " : "",
                       name + length + 1);
    }
    if (!*list) return false;
    if (second) {
        output_error("usage", "There is no '%s %s': choose one of %s.", first, second, list);
    } else {
        output_error("usage", "'%s' needs a second word: choose one of %s.", first, list);
    }
    return true;
}

static void report_unknown_subcommand(const struct subcommand_entry *subcommands, const char *first,
                                      const char *second) {
    if (refuse_second(subcommands, first, second)) return;
    struct suggestion near = {.word = first};
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        suggest_consider(&near, entry->subcommand->name);
    }
    const char *meant = suggest_best(&near);
    for (size_t i = 0; i < sizeof elsewhere / sizeof *elsewhere; i++) {
        if (strcmp(elsewhere[i].foreign, first) == 0) meant = elsewhere[i].ours;
    }
    if (meant) {
        output_error("usage", "There is no subcommand '%s'. Did you mean: conclave %s?", first,
                     meant);
    } else {
        output_error("usage", "There is no subcommand '%s': see conclave --help.", first);
    }
}

const struct subcommand *subcommand_find(const struct subcommand_entry *subcommands,
                                         struct args *args) {
    const char *first = args->words[args->at];
    const char *second = args->at + 1 < args->count ? args->words[args->at + 1] : NULL;
    int used;
    for (const struct subcommand_entry *entry = subcommands; entry->subcommand; entry++) {
        if (!is_named(entry->subcommand, first, second, &used)) continue;
        args->at += used;
        return entry->subcommand;
    }
    if (is_named(&subcommand_complete, first, NULL, &used)) { // for programs, so not listed
        args->at++;
        return &subcommand_complete;
    }
    report_unknown_subcommand(subcommands, first, second);
    return NULL;
}

static struct subcommand_work find_work(const struct cli *cli) {
    const struct subcommand *subcommand = cli->subcommand;
    for (const struct subcommand_work *work = cli->work; work && work->subcommand; work++)
        if (work->subcommand == subcommand) return *work;
    return (struct subcommand_work){subcommand, subcommand->run, subcommand->run_words};
}

// If this program has no code for the subcommand, cli_read() hands over, or fails.
static int read_and_run(struct cli *cli, struct args *args) {
    const struct subcommand_work work = find_work(cli);
    if (work.run) return work.run(cli, args);
    struct words words;
    int ends = cli_read(cli, args, NULL, &words);
    return ends >= 0 ? ends : work.run_words(cli, &words);
}

int subcommand_run(const struct subcommand *subcommand, struct cli *cli, struct args *args) {
    cli->subcommand = subcommand;
    args->subcommand = subcommand->name;
    cli->line = allocated(calloc((size_t)args->count + 1, sizeof *cli->line));
    memcpy(cli->line, args->words, (size_t)args->count * sizeof *cli->line);
    int status = read_and_run(cli, args);
    free(cli->line);
    cli->line = NULL;
    cli_close(cli);
    network_end(&cli->network);
    return !output_flush() && status == EXIT_DONE ? EXIT_SYSTEM : status;
}

// ---------------------------------------------------------------- a whole command line

// With -w json, errors are JSON too, including errors in the command line itself. So look for this
// option before reading the others.
static bool wants_json(int argc, char **argv) {
    for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "-wjson") == 0 || strcmp(argv[i], "--write-out=json") == 0) return true;
        bool option = strcmp(argv[i], "-w") == 0 || strcmp(argv[i], "--write-out") == 0;
        if (option && i + 1 < argc && strcmp(argv[i + 1], "json") == 0) return true;
    }
    return false;
}

static bool asks_for_help(const struct args *args) {
    if (args->at + 1 >= args->count) return false;
    const char *second = args->words[args->at + 1];
    return strcmp(second, "--help") == 0 || strcmp(second, "-h") == 0;
}

static int end_output(void) {
    return output_flush() ? EXIT_DONE : EXIT_SYSTEM;
}

int cli_main(struct cli *cli, int count, char **words) {
    bool version = false;
    static const struct option_spec own[] = {
        {0, "version", NULL, OPTION_FLAG, 0, 0, 0, "print the version"},
        {0},
    };
    struct args args = {
        .count = count,
        .words = words,
        .sets = {{own, &version}, {cli_options, cli}, {output_options, &output_manner}},
    };
    if (wants_json(count, words)) output_manner.format = OUTPUT_JSON;
    if (!args_read_options(&args)) return EXIT_USAGE;
    if (version) {
        (void)puts("conclave " CONCLAVE_VERSION);
        return end_output();
    }
    if (cli->help) {
        help_overview(cli->subcommands);
        return end_output();
    }
    if (args.at == args.count)
        return usage_error("A subcommand is missing. Example: conclave lock NAME -- CMD. See "
                           "conclave --help.");
    if (asks_for_help(&args) && help_group(cli->subcommands, args.words[args.at]))
        return end_output();
    const struct subcommand *subcommand = subcommand_find(cli->subcommands, &args);
    return subcommand ? subcommand_run(subcommand, cli, &args) : EXIT_USAGE;
}

// ---------------------------------------------------------------- the words that follow

bool subcommand_word(const struct subcommand *subcommand, int n, struct subcommand_word *word) {
    const char *at = subcommand->words ? subcommand->words : "";
    for (;;) {
        size_t length = strcspn(at, " ");
        if (length == 0 || strncmp(at, "--", 2) == 0 || strncmp(at, "[--", 3) == 0) return false;
        if (n-- == 0) {
            word->optional = at[0] == '[';
            word->name = at + word->optional;
            word->length = (int)strcspn(word->name, " .]");
            word->many = word->name[word->length] == '.';
            return true;
        }
        at += length + (at[length] == ' ');
    }
}

bool subcommand_takes_command(const struct subcommand *subcommand) {
    return subcommand->words && strstr(subcommand->words, "-- CMD");
}
