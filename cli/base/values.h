// Converts arguments of the command line to numbers, durations, names and bytes, and durations back
// to text.
#ifndef CONCLAVE_CLI_VALUES_H
#define CONCLAVE_CLI_VALUES_H

#include <stddef.h>
#include <stdint.h>

#include "args.h"
#include "conclave.h"

// If an argument is invalid, these functions print an error and return false. `what` is its name in
// the error: "--ttl", "LEASE".

// Reads a duration such as "10ms", "1.5s", "2m" or "1h30m", and everything that duration_text()
// writes. Only 0 needs no unit. It must be within the bounds.
bool parse_duration(const char *what, const char *text, uint64_t min_ms, uint64_t max_ms,
                    uint64_t *ms);
// Like parse_duration(), parse_number() and parse_integer(), but without a message.
bool duration_of(const char *text, uint64_t *ms);
bool number_of(const char *text, uint64_t *number);
bool integer_of(const char *text, int64_t *number);
// Reads a decimal number within [min, max].
bool parse_number(const char *what, const char *text, uint64_t min, uint64_t max, uint64_t *number);
// Reads a decimal number of 64 bits, with or without a sign.
bool parse_integer(const char *what, const char *text, int64_t *number);
// Checks a name: 1 to 255 bytes of UTF-8 without control characters, so that it can be printed. A
// prefix can be empty.
bool check_name(const char *text);
bool check_prefix(const char *text);
// Checks a prefix whose names are about to be deleted. An unset variable makes it empty, and so it
// covers all names. That needs the option --all.
bool check_deleted_prefix(const char *text, bool all);

#define VALUE_BYTES_MAX ((uint32_t)CONCLAVE_VALUE_MAX)

struct value {
    uint32_t length;
    char bytes[VALUE_BYTES_MAX + 1]; // followed by a zero, which `length` does not count
};
// Reads two hexadecimal digits for each byte; white space between them is allowed. `bytes` may be the text
// itself, and has room for `most` bytes and a zero. False: invalid, or too long.
bool bytes_of_hex(const char *text, size_t length, char *bytes, uint32_t most, uint32_t *count);

struct value_source { // what the VALUE arguments of a subcommand are
    bool literal, from_file;
};
// For a subcommand whose options are in `type`, which has a field `source`.
// clang-format off
#define VALUE_OPTIONS(type)                                                                        \
    {0, "literal", NULL, OPTION_FLAG, offsetof(type, source.literal), 0, 0,                        \
     "take each value as it is written, also @x and -"},                                           \
    {0, "from-file", NULL, OPTION_FLAG, offsetof(type, source.from_file), 0, 0,                    \
     "take each value as a file to read, and - as standard input"}
// clang-format on

// Reads the n-th word as a value. Unless `source` says otherwise, "-" means standard input, "@FILE"
// that file, "@@x" the text "@x", and everything else itself. After "--", these three forms are
// refused. With --hex, the content is hexadecimal digits, and white space between them is allowed.
bool read_value(const struct words *words, int n, struct value_source source, struct value *value);
// The same for a value of at most `most` bytes. `bytes` has room for them and a zero.
bool read_bytes(const struct words *words, int n, struct value_source source, char *bytes,
                uint32_t most, uint32_t *length);
// From now on, a value from standard input is refused, because that is not the user's any more.
void values_forbid_input(void);

int hex_digit(char c); // the value of the digit; -1: not a hexadecimal digit
// Returns the length of the UTF-8 character at `text`, or 0 if it is invalid or a control
// character.
size_t shown_character(const char *text, size_t length);

#define DURATION_BYTES 24
// Writes a duration for people: "950ms", "12.3s", "4m5s", "2h10m", "3d4h", and "1m" instead of
// "1m0s".
const char *duration_text(uint64_t ms, char text[DURATION_BYTES]);

#define DATE_BYTES 32
const char *date_text(uint64_t seconds, char text[DATE_BYTES]); // "2026-09-21T14:13:20Z"

#endif
