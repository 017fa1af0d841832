// Durations as people write them on the command line and in files: 500ms, 1.5s, 2m, 1h30m.
#ifndef CONCLAVE_DURATION_H
#define CONCLAVE_DURATION_H

#include <stdckdint.h>
#include <stdint.h>
#include <string.h>

#define DURATION_TOO_LONG (UINT64_MAX / 2) // out of any range

static const struct {
    const char *name;
    uint64_t us;
} duration_units[] = {{"d", 86400000000}, {"h", 3600000000}, {"m", 60000000},
                      {"s", 1000000},     {"ms", 1000},      {"us", 1}};
#define DURATION_UNITS (sizeof duration_units / sizeof *duration_units)

// Moves *text behind its digits, and returns how many there are.
static inline size_t duration_take_digits(const char **text, uint64_t *number) {
    size_t digits = strspn(*text, "0123456789");
    *number = 0;
    for (size_t i = 0; i < digits; i++, ++*text)
        *number = *number >= DURATION_TOO_LONG / 10 ? DURATION_TOO_LONG
                                                    : *number * 10 + (uint64_t)(**text - '0');
    return digits;
}

// Adds one number with its unit to *steps. Units must get smaller: *unit is the first one that is
// allowed. False: the text does not begin with such a part.
static inline bool duration_take_part(const char **text, size_t *unit, uint64_t step_us,
                                      uint64_t *steps) {
    uint64_t whole, fraction = 0, scale = 1;
    if (duration_take_digits(text, &whole) == 0) return false;
    if (**text == '.') {
        ++*text;
        size_t digits = duration_take_digits(text, &fraction);
        if (digits == 0 || digits > 9) return false;
        while (digits--) scale *= 10;
    }
    size_t letters = strcspn(*text, "0123456789");
    for (; *unit < DURATION_UNITS && duration_units[*unit].us >= step_us; ++*unit) {
        const char *name = duration_units[*unit].name;
        if (strlen(name) != letters || memcmp(name, *text, letters) != 0) continue;
        uint64_t worth = duration_units[(*unit)++].us / step_us, part;
        uint64_t rest = worth / scale * fraction + worth % scale * fraction / scale;
        bool over = ckd_mul(&part, whole, worth);
        over |= ckd_add(&part, part, rest);
        over |= ckd_add(steps, *steps, part);
        if (over) *steps = DURATION_TOO_LONG;
        *text += letters;
        return true;
    }
    return false;
}

// Counts in steps of 1 or 1,000 us, and rounds down. False: the text is no duration, or has a unit
// that is smaller than a step.
static inline bool duration_parse(const char *text, uint64_t step_us, uint64_t *steps) {
    size_t unit = 0;
    bool good;
    *steps = 0;
    do good = duration_take_part(&text, &unit, step_us, steps);
    while (good && *text);
    return good;
}

#endif
