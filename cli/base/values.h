// Converts arguments of the command line to numbers, durations, names and bytes, and durations back
// to text.
#ifndef CONCLAVE_CLI_VALUES_H
#define CONCLAVE_CLI_VALUES_H

#include <stddef.h>
#include <stdint.h>

#include "conclave.h"

// If an argument is invalid, these functions print an error and return false. `what` is its name in
// the error: "--ttl", "LEASE".

// Reads a duration such as "10ms", "1.5s", "2m" or "1h30m", and everything that duration_text()
// writes. It must be within the bounds.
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

#define VALUE_BYTES_MAX ((uint32_t)CONCLAVE_VALUE_MAX)

struct value {
    uint32_t length;
    char bytes[VALUE_BYTES_MAX + 1]; // followed by a zero, which `length` does not count
};
// Reads two hexadecimal digits for each byte; white space between them is allowed. `bytes` may be the text
// itself, and has room for `most` bytes and a zero. False: invalid, or too long.
bool bytes_of_hex(const char *text, size_t length, char *bytes, uint32_t most, uint32_t *count);
// Reads a value: "-" means standard input, "@FILE" that file, "@@x" the text "@x", and everything
// else itself. With `hex`, the content is hexadecimal digits, and white space between them is
// allowed.
bool read_value(const char *text, bool hex, struct value *value);
// The same for a value of at most `most` bytes. `bytes` has room for them and a zero.
bool read_bytes(const char *text, bool hex, char *bytes, uint32_t most, uint32_t *length);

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
