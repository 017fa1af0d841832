// Parses the options and arguments of a command line.
//
// Each option is one row of a table: its name, the name of its value, its help text, and where the
// value is stored. Parsing, --help and completion all read these rows, so they always agree.
//
// Options may appear anywhere before "--": `conclave status -w json` and `conclave -w json status`
// mean the same. Long options can't be abbreviated, so new options don't break scripts. An error
// message names the argument, what is wrong with it, and what is allowed.
//
// No option is dropped silently: a second, different value is refused, unless the row collects all
// values, or says that the last one counts.
#ifndef CONCLAVE_CLI_ARGS_H
#define CONCLAVE_CLI_ARGS_H

#include <stddef.h>
#include <stdint.h>

enum option_kind {
    OPTION_FLAG = 0, // bool
    OPTION_TEXT,     // const char *
    OPTION_MS,       // uint64_t, written as a duration
    OPTION_NUMBER,   // uint64_t
    OPTION_CHOICE,   // unsigned: which of the words in `value`, from 0
    OPTION_LIST,     // struct option_list
};

#define OPTION_LIST_MAX 32
struct option_list { // each value of an option that may be repeated
    uint32_t count;
    const char *texts[OPTION_LIST_MAX];
};

struct option_spec {
    char letter;       // 0: none
    const char *name;  // without dashes; NULL ends a list
    const char *value; // the name of its value: "DURATION", "simple|table|json"; NULL: a flag
    enum option_kind kind;
    size_t offset;     // of the value in option_set.into
    uint64_t min, max; // OPTION_MS, OPTION_NUMBER
    const char *help;
    bool last_counts; // a later value replaces an earlier one, such as that of an alias
};

struct option_set { // options, and the struct they are stored in
    const struct option_spec *specs;
    void *into; // NULL: the values are only checked
};
#define OPTION_SETS 3
#define OPTIONS_MAX 64 // in all sets together

struct args {
    int count;
    char **words;
    int at;                 // the next word to read
    const char *subcommand; // for messages; NULL before it is known
    struct option_set sets[OPTION_SETS];
    uint32_t given_count;
    struct { // the options with a single value that were read so far
        const struct option_spec *spec;
        const char *text;
    } given[OPTIONS_MAX];
};

struct words { // arguments that are not options
    char **word;
    int count;
    int before_dashes; // so many of them came before "--", or all if there was none
    char **command;    // the words after "--"; NULL: there was no "--"
};

// Reads options up to the first word that is not an option. False: an error was printed.
bool args_read_options(struct args *args);
// Reads all remaining options and words. With `command`, everything after "--" is a command;
// without it, these are words that may begin with a dash. False: an error was printed.
bool args_read(struct args *args, bool command, struct words *words);

const struct option_spec *option_find(const struct option_set sets[OPTION_SETS], const char *name,
                                      size_t length);
const struct option_spec *option_find_letter(const struct option_set sets[OPTION_SETS],
                                             char letter);

// Copies the n-th word of a list like "simple|table|json" to `word`. False: the list is shorter.
#define CHOICE_BYTES 24
bool choice_word(const char *choices, unsigned n, char word[CHOICE_BYTES]);

#endif
