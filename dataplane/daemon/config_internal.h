// What the files of the configuration share: config.c (reads the lines of a file), config_keys.c
// (the table of keys), config_text.c (comments and quotes), config_value.c (converts values from and to text), config_check.c (finds
// values that contradict each other).
#ifndef CONCLAVE_CONFIG_INTERNAL_H
#define CONCLAVE_CONFIG_INTERNAL_H

#include "config.h"

// The directory of each group except the first, below data_dir.
#define CONFIG_GROUP_DIR       "/group-%u"
#define CONFIG_GROUP_DIR_BYTES (sizeof "/group-15" - 1)

struct config_reader {
    struct config *config;
    struct config_errors *errors;
    const char *name; // of the file
    const char *text; // the rest of the file
    size_t bytes;
    uint32_t line; // the current line
    bool unknown;  // in an unknown section, whose keys are not checked
    uint64_t bad;  // bit i: the value of key i in the table was refused
};
static_assert(CONFIG_KEYS_MAX <= 64, "a bit for each key");

// Adds an error. section and key may be "". line 0: the error belongs to no line.
void config_error(struct config_reader *reader, uint32_t line, const char *section, const char *key,
                  const char *format, ...) __attribute__((format(printf, 5, 6)));

// [port] eal is the longest value. The rest is for its name, "\r\n" and the terminating zero.
#define CONFIG_LINE_BYTES (CONFIG_EAL_BYTES + 128u)
// Turns the text after "key =" into the value. False, with the reason in `why`.
bool config_read_value(const struct config_key *key, const char *text,
                       char value[CONFIG_LINE_BYTES], char *why, size_t bytes);
bool config_needs_quotes(const char *value); // to be read again as it is
// Parses a value and stores it. False, with the reason and the allowed values in `why`.
bool config_set(struct config *config, const struct config_key *key, const char *value, char *why,
                size_t bytes);
// The value as text, which config_set() can read; "": no value.
void config_get(const struct config *config, const struct config_key *key, char *text,
                size_t bytes);
uint64_t config_number(const struct config *config, const struct config_key *key);
bool config_same_host(const struct config *config, uint32_t a, uint32_t b); // places in node.nodes
bool config_key_applies(const struct config *config, const struct config_key *key);
const struct config_key *config_find(const char *section, const char *name);
uint32_t config_key_line(const struct config *config, const char *section, const char *name);

void config_fill_profile(struct config *config); // sets the times that the file does not set
void config_check(struct config_reader *reader);

#endif
