// Converts values from text and to text. The parser is strict: it refuses "64MB" or "1e6" instead
// of reading a part of them. Durations and sizes need a unit.
#include <ctype.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <string.h>

#include "base.h"
#include "duration.h"
#include "settings.h"

struct unit {
    const char *name;
    uint64_t worth;
};
// Ordered by size: the largest unit that divides a number is printed.
static const struct unit durations[] = {{"us", US_NS}, {"ms", MS_NS}, {"s", SECOND_NS}, {NULL, 0}};
static const struct unit sizes[] = {
    {"KiB", 1024}, {"MiB", 1048576}, {"GiB", 1073741824}, {NULL, 0}};
static const struct unit percents[] = {{"", 1}, {"%", 1}, {NULL, 0}};
static const struct unit plain[] = {{"", 1}, {NULL, 0}};

static const struct unit *units_of(enum config_kind kind) {
    switch (kind) {
    case CONFIG_KIND_DURATION:
        return durations;
    case CONFIG_KIND_SIZE:
        return sizes;
    case CONFIG_KIND_PERCENT:
        return percents;
    default:
        return plain;
    }
}

// ---------------------------------------------------------------- allowed values

static void print_number(uint64_t number, const struct unit *units, char *text, size_t bytes) {
    const struct unit *best = &units[0];
    for (const struct unit *u = units; u->name != NULL; u++)
        if (number % u->worth == 0 && (number != 0 || units == durations)) best = u;
    snprintf(text, bytes, "%" PRIu64 "%s", number / best->worth, best->name);
}

static void print_choices(const struct config_key *key, char *text, size_t bytes) {
    size_t used = 0;
    for (uint32_t i = 0; key->choices[i] != NULL && used < bytes; i++) {
        const char *between = i == 0 ? "" : key->choices[i + 1] != NULL ? ", " : " or ";
        used += (size_t)snprintf(text + used, bytes - used, "%s%s", between, key->choices[i]);
    }
}

void config_describe_range(const struct config_key *key, char *text, size_t bytes) {
    char low[32], high[32], multiple[32] = "", words[32] = "";
    const struct unit *units = units_of(key->kind);
    print_number(key->min, units, low, sizeof low);
    print_number(key->max, units, high, sizeof high);
    if (key->multiple != 0) print_number(key->multiple, units, multiple, sizeof multiple);
    switch (key->kind) {
    case CONFIG_KIND_CHOICE:
        print_choices(key, text, bytes);
        return;
    case CONFIG_KIND_NODES:
        snprintf(text, bytes, "%s to %s nodes as ID@HOST:PORT, separated by commas", low, high);
        return;
    case CONFIG_KIND_BEACONS:
        snprintf(text, bytes, "off, or up to %s beacons as ID@ADDRESS:PORT, separated by commas",
                 high);
        return;
    case CONFIG_KIND_ENDPOINT:
        snprintf(text, bytes, "IPV4:PORT or [IPV6]:PORT");
        return;
    case CONFIG_KIND_ADDRESS:
        snprintf(text, bytes, "an IPv4 or IPv6 address");
        return;
    case CONFIG_KIND_TEXT:
        snprintf(text, bytes, "%s to %s bytes", low, high);
        return;
    case CONFIG_KIND_CPUS:
        snprintf(text, bytes, "%s to %s, or one such number for each group, separated by commas",
                 low, high);
        return;
    case CONFIG_KIND_CLUSTER:
        snprintf(text, bytes, "%s to 2^64-1, decimal or 0x hexadecimal", low);
        return;
    default:
        print_choices(key, words, sizeof words);
        snprintf(text, bytes, "%s%s%s to %s%s%s%s", words, words[0] != 0 ? ", or " : "", low, high,
                 key->power_of_two ? ", a power of two" : "",
                 key->multiple != 0 ? ", a multiple of " : "", multiple);
    }
}

bool config_explain(const struct config_key *key, const char *value, const char *problem, char *why,
                    size_t bytes) {
    char range[128];
    config_describe_range(key, range, sizeof range);
    bool comment = strpbrk(value, ";#") != NULL;
    snprintf(why, bytes, "\"%.60s\" %s; allowed: %s%s%s", value, problem, range,
             key->kind == CONFIG_KIND_DURATION ? ", in us, ms, s, m, h or d"
             : key->kind == CONFIG_KIND_SIZE   ? ", in KiB, MiB or GiB"
                                               : "",
             comment ? "; a comment needs a blank before it" : "");
    return false;
}

// ---------------------------------------------------------------- numbers

// Accepts only digits. strtoull() would also accept blanks, signs and numbers that are too large.
static const char *take_digits(const char *text, uint32_t base, uint64_t *number, bool *overflow) {
    *number = 0;
    *overflow = false;
    const char *at = text;
    for (;; at++) {
        uint32_t digit = *at >= '0' && *at <= '9'   ? (uint32_t)(*at - '0')
                         : *at >= 'a' && *at <= 'f' ? (uint32_t)(*at - 'a' + 10)
                         : *at >= 'A' && *at <= 'F' ? (uint32_t)(*at - 'A' + 10)
                                                    : base;
        if (digit >= base) return at == text ? NULL : at;
        *overflow |= ckd_mul(number, *number, base);
        *overflow |= ckd_add(number, *number, digit);
    }
}

// As on the command line, but case does not matter, and a blank may stand before a unit.
static enum config_parsed parse_duration(const char *value, uint64_t *ns) {
    char text[CONFIG_LINE_BYTES];
    size_t length = 0;
    uint64_t us;
    for (const char *at = value; *at != 0 && length < sizeof text - 1; at++)
        if (*at != ' ' || at == value || !isdigit((unsigned char)at[-1]) ||
            !isalpha((unsigned char)at[1]))
            text[length++] = (char)tolower((unsigned char)*at);
    text[length] = 0;
    if (!duration_parse(text, 1, &us)) return CONFIG_PARSED_NOT;
    return ckd_mul(ns, us, US_NS) ? CONFIG_PARSED_OVERFLOW : CONFIG_PARSED;
}

enum config_parsed config_parse_number(enum config_kind kind, const char *value, uint64_t *number) {
    if (kind == CONFIG_KIND_DURATION) return parse_duration(value, number);
    bool hex = kind == CONFIG_KIND_CLUSTER && strncasecmp(value, "0x", 2) == 0;
    bool overflow;
    const char *rest = take_digits(hex ? value + 2 : value, hex ? 16 : 10, number, &overflow);
    if (rest == NULL) return CONFIG_PARSED_NOT;
    if (*rest == ' ') rest++;
    for (const struct unit *u = units_of(kind); u->name != NULL; u++) {
        if (strcasecmp(rest, u->name) != 0) continue;
        if (overflow || ckd_mul(number, *number, u->worth)) return CONFIG_PARSED_OVERFLOW;
        return CONFIG_PARSED;
    }
    return CONFIG_PARSED_NOT;
}

void config_store_number(void *config, const struct config_key *key, uint64_t number) {
    uint8_t *field = (uint8_t *)config + key->offset;
    // This works only on little-endian machines, like the wire format.
    memcpy(field, &number, key->width);
}

uint64_t config_number(const void *config, const struct config_key *key) {
    uint64_t number = 0;
    if (key->width <= sizeof number)
        memcpy(&number, (const uint8_t *)config + key->offset, key->width);
    return number;
}

static bool set_number(void *config, const struct config_key *key, const char *value, char *why,
                       size_t bytes) {
    static const char *const nouns[] = {[CONFIG_KIND_NUMBER] = "is not a whole number",
                                        [CONFIG_KIND_CLUSTER] = "is not a number",
                                        [CONFIG_KIND_DURATION] = "is not a duration",
                                        [CONFIG_KIND_SIZE] = "is not a size",
                                        [CONFIG_KIND_PERCENT] = "is not a percentage"};
    uint64_t number;
    const char *problem = NULL;
    switch (config_parse_number(key->kind, value, &number)) {
    case CONFIG_PARSED_NOT:
        problem = nouns[key->kind];
        break;
    case CONFIG_PARSED_OVERFLOW:
        problem = "is out of range";
        break;
    case CONFIG_PARSED:
        if (number < key->min || number > key->max)
            problem = "is out of range";
        else if (key->power_of_two && (number & (number - 1)) != 0)
            problem = "is not a power of two";
        else if (key->multiple != 0 && number % key->multiple != 0)
            problem = "is not a valid multiple";
    }
    if (problem == NULL)
        config_store_number(config, key, number);
    else
        config_explain(key, value, problem, why, bytes);
    return problem == NULL;
}

// ---------------------------------------------------------------- all plain kinds

static bool set_choice(void *config, const struct config_key *key, const char *value) {
    for (uint32_t i = 0; key->choices[i] != NULL; i++) {
        if (strcasecmp(key->choices[i], value) != 0) continue;
        config_store_number(config, key, i);
        return true;
    }
    return false;
}

static bool set_text(void *config, const struct config_key *key, const char *value, char *why,
                     size_t bytes) {
    size_t length = strlen(value);
    if (length < key->min || length > key->max)
        return config_explain(key, value, length == 0 ? "is empty" : "is too long", why, bytes);
    memcpy((uint8_t *)config + key->offset, value, length + 1);
    return true;
}

bool config_set_plain(void *config, const struct config_key *key, const char *value, char *why,
                      size_t bytes) {
    if (set_choice(config, key, value)) return true;
    if (key->kind == CONFIG_KIND_TEXT) return set_text(config, key, value, why, bytes);
    if (key->kind != CONFIG_KIND_CHOICE) return set_number(config, key, value, why, bytes);
    return config_explain(key, value, "is not a valid value", why, bytes);
}

void config_get_plain(const void *config, const struct config_key *key, char *text, size_t bytes) {
    uint64_t number = config_number(config, key);
    if (key->kind == CONFIG_KIND_TEXT)
        snprintf(text, bytes, "%s", (const char *)config + key->offset);
    else if (number < sizeof key->choices / sizeof *key->choices && key->choices[number] != NULL)
        snprintf(text, bytes, "%s", key->choices[number]);
    else if (key->kind == CONFIG_KIND_CLUSTER)
        snprintf(text, bytes, "0x%" PRIx64, number);
    else
        print_number(number, units_of(key->kind), text, bytes);
}
