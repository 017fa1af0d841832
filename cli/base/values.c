// Parses arguments as numbers, durations, names and bytes, and formats times. See values.h.
#include "values.h"

#include <errno.h>
#include <fcntl.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "duration.h"
#include "output.h"

// ---------------------------------------------------------------- numbers

// A number that does not fit into 64 bits becomes UINT64_MAX.
bool number_of(const char *text, uint64_t *number) {
    size_t digits = 0;
    uint64_t value = 0;
    bool over = false;
    for (; text[digits] >= '0' && text[digits] <= '9'; digits++) {
        uint64_t digit = (uint64_t)(text[digits] - '0');
        over |= ckd_mul(&value, value, 10);
        over |= ckd_add(&value, value, digit);
    }
    *number = over ? UINT64_MAX : value;
    return digits > 0 && text[digits] == 0;
}

bool integer_of(const char *text, int64_t *number) {
    bool negative = text[0] == '-';
    uint64_t value;
    if (!number_of(text + (negative || text[0] == '+'), &value)) return false;
    if (value > (uint64_t)INT64_MAX + negative) return false;
    *number = (int64_t)(negative ? 0 - value : value);
    return true;
}

bool parse_number(const char *what, const char *text, uint64_t min, uint64_t max,
                  uint64_t *number) {
    uint64_t value;
    if (!number_of(text, &value))
        return usage_refuse("%s '%s' is not a whole decimal number: write, for example, %ju.", what,
                            text, (uintmax_t)(min ? min : 1));
    if (value < min || value > max)
        return usage_refuse("%s '%s' is out of range: it must be from %ju to %ju.", what, text,
                            (uintmax_t)min, (uintmax_t)max);
    *number = value;
    return true;
}

bool parse_integer(const char *what, const char *text, int64_t *number) {
    if (integer_of(text, number)) return true;
    return usage_refuse(
        "%s '%s' is not a whole number, or does not fit into 64 bits: write, for example, 1 or -5.",
        what, text);
}

// ---------------------------------------------------------------- durations

bool duration_of(const char *text, uint64_t *ms) {
    return duration_parse(text, 1000, ms);
}

bool parse_duration(const char *what, const char *text, uint64_t min_ms, uint64_t max_ms,
                    uint64_t *ms) {
    uint64_t value = 0;
    if (strcmp(text, "0") != 0 && !duration_of(text, &value)) {
        if (number_of(text, &value))
            return usage_refuse(
                "%s '%s' has no unit: write %ss for seconds, or %sms for milliseconds.", what, text,
                text, text);
        return usage_refuse("%s '%s' is not a duration: write numbers with the units d, h, m, s or "
                            "ms, for example 500ms, 1.5s, 2m or 1h30m.",
                            what, text);
    }
    if (value < min_ms || value > max_ms) {
        char least[DURATION_BYTES], most[DURATION_BYTES];
        return usage_refuse("%s '%s' is out of range: it must be from %s to %s.", what, text,
                            duration_text(min_ms, least), duration_text(max_ms, most));
    }
    *ms = value;
    return true;
}

const char *duration_text(uint64_t ms, char text[DURATION_BYTES]) {
    if (ms < 1000) {
        (void)snprintf(text, DURATION_BYTES, "%jums", (uintmax_t)ms);
        return text;
    }
    if (ms < 60000) {
        int length = snprintf(text, DURATION_BYTES, "%ju", (uintmax_t)(ms / 1000));
        uintmax_t tenths = ms % 1000 / 100;
        (void)snprintf(text + length, DURATION_BYTES - (size_t)length, tenths ? ".%jus" : "s",
                       tenths);
        return text;
    }
    size_t unit = ms < 3600000 ? 2 : ms < 172800000 ? 1 : 0; // days only from two days on
    uint64_t large_ms = duration_units[unit].us / 1000,
             small_ms = duration_units[unit + 1].us / 1000;
    uint64_t large = ms / large_ms, small = ms % large_ms / small_ms;
    int length =
        snprintf(text, DURATION_BYTES, "%ju%s", (uintmax_t)large, duration_units[unit].name);
    if (small) {
        (void)snprintf(text + length, DURATION_BYTES - (size_t)length, "%ju%s", (uintmax_t)small,
                       duration_units[unit + 1].name);
    }
    return text;
}

// ---------------------------------------------------------------- names

size_t shown_character(const char *text, size_t length) {
    const unsigned char *at = (const unsigned char *)text;
    if (length == 0) return 0;
    unsigned char c = at[0];
    if (c < 0x80) return c >= 0x20 && c != 0x7f;
    size_t bytes = c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : 2;
    if (c < 0xc2 || c > 0xf4 || bytes > length) return 0;
    for (size_t i = 1; i < bytes; i++) {
        if ((at[i] & 0xc0) != 0x80) return 0;
    }
    unsigned char d = at[1];
    bool overlong = (c == 0xe0 && d < 0xa0) || (c == 0xf0 && d < 0x90);
    bool not_unicode = (c == 0xed && d >= 0xa0) || (c == 0xf4 && d >= 0x90);
    bool control = c == 0xc2 && d < 0xa0; // C1: U+0080 to U+009F
    return overlong || not_unicode || control ? 0 : bytes;
}

bool check_prefix(const char *text) {
    size_t bytes = strlen(text);
    if (bytes > CONCLAVE_NAME_MAX)
        return usage_refuse("A name has at most %d bytes, this one has %zu: choose a shorter one.",
                            CONCLAVE_NAME_MAX, bytes);
    if (output_manner.escapes && strchr(text, '\\'))
        return usage_refuse("Only the names of keys can have escapes: leave out --escapes.");
    for (size_t at = 0, step; at < bytes; at += step) {
        step = shown_character(text + at, bytes - at);
        if (step > 0) continue;
        return usage_refuse(
            "The name has a control character or invalid UTF-8 at byte %zu: use printable "
            "characters.",
            at + 1);
    }
    return true;
}

bool check_name(const char *text) {
    if (*text) return check_prefix(text);
    return usage_refuse("The name is empty: a name has 1 to %d bytes.", CONCLAVE_NAME_MAX);
}

bool check_deleted_prefix(const char *text, bool all) {
    return *text || all ||
           usage_refuse("The name is empty, which selects all names, so nothing was deleted. "
                        "If you mean that, add --all.");
}

// ---------------------------------------------------------------- values

// Reads at most `room` bytes of a file. path NULL: standard input. Returns -1 after it printed an error.
static ssize_t read_file(const char *path, char *bytes, size_t room) {
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    size_t have = 0;
    ssize_t got = file < 0 ? -1 : 1;
    while (got > 0 && have < room) {
        got = read(file, bytes + have, room - have);
        if (got > 0) have += (size_t)got;
        if (got < 0 && errno == EINTR) got = 1;
    }
    int error = errno;
    if (path && file >= 0) (void)close(file);
    if (got >= 0) return (ssize_t)have;
    output_error("usage", "Cannot read the value from %s: %s.", path ? path : "standard input",
                 strerror(error));
    return -1;
}

int hex_digit(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

bool bytes_of_hex(const char *text, size_t length, char *bytes, uint32_t most, uint32_t *count) {
    size_t digits = 0;
    for (size_t i = 0; i < length; i++) {
        int digit = hex_digit(text[i]);
        if (text[i] && strchr(" \t\r\n", text[i])) continue;
        if (digit < 0 || digits == 2 * (size_t)most) return false;
        char *byte = &bytes[digits / 2];
        *byte = (char)(digits % 2 ? (unsigned char)*byte << 4 | digit : digit);
        digits++;
    }
    *count = (uint32_t)(digits / 2);
    bytes[*count] = 0;
    return digits % 2 == 0;
}

static bool take_bytes(const char *text, size_t size, bool hex, char *bytes, uint32_t most,
                       uint32_t *length) {
    if (hex) {
        if (bytes_of_hex(text, size, bytes, most, length)) return true;
        return usage_refuse(
            "With --hex, write a value with two hexadecimal digits for each byte, and at "
            "most %u bytes.",
            most);
    }
    if (size > most)
        return usage_refuse(
            "The value has more than %u bytes: store large data elsewhere, and keep only "
            "its location here.",
            most);
    memcpy(bytes, text, size);
    bytes[size] = 0;
    *length = (uint32_t)size;
    return true;
}

static bool is_input_forbidden;

void values_forbid_input(void) {
    is_input_forbidden = true;
}

// path NULL: standard input.
static bool take_file(const char *path, char *bytes, uint32_t most, uint32_t *length) {
    if (!path && is_input_forbidden)
        return usage_refuse("This line has no standard input to read the value - from. For the "
                            "text -, add --literal.");
    size_t room = 4 * ((size_t)most + 1); // two digits for each byte, and white space
    char *content = allocated(malloc(room));
    ssize_t got = read_file(path, content, room);
    bool hex = output_manner.hex && (size_t)got < room;
    bool good = got >= 0 && take_bytes(content, (size_t)got, hex, bytes, most, length);
    free(content);
    return good;
}

bool read_bytes(const struct words *words, int n, struct value_source source, char *bytes,
                uint32_t most, uint32_t *length) {
    const char *text = words->word[n];
    bool is_dash = strcmp(text, "-") == 0;
    if (source.literal && source.from_file)
        return usage_refuse("--literal and --from-file cannot be combined: choose one.");
    if (source.from_file) return take_file(is_dash ? NULL : text, bytes, most, length);
    if (!source.literal && (is_dash || text[0] == '@')) {
        if (n >= words->before_dashes)
            return usage_refuse("After --, the value - and values that begin with @ are ambiguous. "
                                "Add --literal to use the text itself, or --from-file to read a "
                                "file (without the @) or standard input.");
        if (is_dash || text[1] != '@')
            return take_file(is_dash ? NULL : text + 1, bytes, most, length);
        text++;
    }
    return take_bytes(text, strlen(text), output_manner.hex, bytes, most, length);
}

bool read_value(const struct words *words, int n, struct value_source source, struct value *value) {
    return read_bytes(words, n, source, value->bytes, VALUE_BYTES_MAX, &value->length);
}

const char *date_text(uint64_t seconds, char text[DATE_BYTES]) {
    time_t time = (time_t)(seconds < INT64_MAX ? seconds : INT64_MAX);
    struct tm parts;
    return gmtime_r(&time, &parts) && strftime(text, DATE_BYTES, "%FT%TZ", &parts) ? text
                                                                                   : "unknown";
}
