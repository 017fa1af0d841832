// Configuration files in the INI format, for nodes and gateways.
//
// One table has every key with its kind, default and range. The parser, the output of --check, the
// error messages and the tests of the manual use this table. A typing error must not silently select
// a default. So the parser refuses unknown sections and keys, keys that are set twice, and values out
// of range. It reports all errors of a file at once:
//
//   FILE:LINE: [section] key: what is wrong; what is allowed
#ifndef CONCLAVE_SETTINGS_H
#define CONCLAVE_SETTINGS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

// Enough for a file with the longest value of every key. A larger file is not a configuration.
#define CONFIG_FILE_BYTES (64u * 1024u)
// Further errors are only counted.
#define CONFIG_ERRORS_MAX 20u
#define CONFIG_PATH_BYTES 1024u // of a key file
// A value has at most 2 KiB. The rest is for its name, "\r\n" and the terminating zero.
#define CONFIG_LINE_BYTES (2048u + 128u)
#define CONFIG_WHY_BYTES  256u

enum config_kind {
    CONFIG_KIND_NUMBER,
    CONFIG_KIND_CLUSTER, // decimal or 0x hexadecimal
    CONFIG_KIND_DURATION,
    CONFIG_KIND_SIZE,
    CONFIG_KIND_PERCENT,
    CONFIG_KIND_CHOICE,
    CONFIG_KIND_TEXT,
    // Only nodes have these, and convert them themselves.
    CONFIG_KIND_NODES,
    CONFIG_KIND_BEACONS,
    CONFIG_KIND_ADDRESS,
    CONFIG_KIND_ENDPOINT,
    CONFIG_KIND_CPUS,
};

struct config_key {
    const char *section;
    const char *name;
    enum config_kind kind;
    bool required;
    uint16_t width;       // bytes of the field
    uint32_t offset;      // of the field in the struct of values
    const char *fallback; // the default, as text; NULL: none, or it depends on other keys
    uint64_t min, max;    // of a number, or of a text's length
    bool power_of_two;
    uint32_t multiple;      // the value must be a multiple of it; 0: any value
    const char *choices[5]; // stored as their index. A number may have some too, below its `min`
    enum { CONFIG_ANY_PORT, CONFIG_UDP_ONLY, CONFIG_DPDK_ONLY } port; // its [port] type
    bool secure;                                                      // only for a secure node
    // A later line may replace it. For keys that `cluster new` writes, and that scripts for a
    // release which did not write them may append.
    bool replaceable;
};

struct config_table {
    const struct config_key *keys; // at most 64, and those of a section together
    uint32_t count;
    // Stores the text after "key =". False, with the reason in `why`.
    bool (*store)(void *values, const struct config_key *key, const char *text,
                  char why[CONFIG_WHY_BYTES]);
};

struct config_errors {
    uint32_t count; // of all errors. The list has the first CONFIG_ERRORS_MAX, ordered by line
    struct {
        uint32_t line; // 0: the error belongs to no line
        char text[640];
    } list[CONFIG_ERRORS_MAX];
};

struct config_reader {
    struct config_table table;
    void *config;    // the struct of values
    uint32_t *lines; // of each key, in the order of the table. 0: the file does not set it
    struct config_errors *errors;
    const char *name; // of the file
    const char *text; // the rest of the file
    size_t bytes;
    uint32_t line; // the current line
    bool unknown;  // in an unknown section, whose keys are not checked
    uint64_t bad;  // bit i: the value of key i in the table was refused
};

// ---------------------------------------------------------------- file.c

// The content of the file `name`, which the caller frees. NULL: it has added an error.
char *config_load(struct config_reader *reader, size_t *bytes);
// Reads all lines of `text`. False: it is not text at all, so further checks would only add noise.
bool config_read_lines(struct config_reader *reader);
// Adds an error. section and key may be "". line 0: the error belongs to no line.
void config_error(struct config_reader *reader, uint32_t line, const char *section, const char *key,
                  const char *format, ...) __attribute__((format(printf, 5, 6)));
void config_print_errors(const struct config_errors *errors, FILE *out);
const struct config_key *config_find_in(const struct config_table *table, const char *section,
                                        const char *name);
// Makes a relative path relative to the file's directory, or to the copies that systemd has made.
void config_resolve_path(struct config_reader *reader, const char *section, const char *key,
                         char path[CONFIG_PATH_BYTES]);
// Prints a line, after the key's section if that differs from *section, which is "" at first.
void config_print_key(const struct config_key *key, const char *value, const char **section,
                      FILE *out);

// ---------------------------------------------------------------- text.c

// Converts the text after "key =" into the value. False, with the reason in `why`.
bool config_read_value(const struct config_key *key, const char *text, bool is_path,
                       char value[CONFIG_LINE_BYTES], char *why, size_t bytes);
// The length of the text before a comment that begins with one of `marks`, without blanks at the end.
size_t config_before_comment(const char *text, const char *marks);
bool config_needs_quotes(const char *value); // to be read again as it is

// ---------------------------------------------------------------- value.c

// Parses and stores a number, choice or text. False: `why` has the reason and the allowed values.
bool config_set_plain(void *config, const struct config_key *key, const char *value, char *why,
                      size_t bytes);
void config_get_plain(const void *config, const struct config_key *key, char *text, size_t bytes);
uint64_t config_number(const void *config, const struct config_key *key);
void config_store_number(void *config, const struct config_key *key, uint64_t number);

enum config_parsed { CONFIG_PARSED, CONFIG_PARSED_NOT, CONFIG_PARSED_OVERFLOW };
enum config_parsed config_parse_number(enum config_kind kind, const char *value, uint64_t *number);
// For example "10ms to 60s", as in error messages and docs/reference/settings.md.
void config_describe_range(const struct config_key *key, char *text, size_t bytes);
// Writes what is wrong with a value, which values are allowed, and a hint for a common mistake.
// Returns false.
bool config_explain(const struct config_key *key, const char *value, const char *problem, char *why,
                    size_t bytes);

#endif
