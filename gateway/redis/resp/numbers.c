// Numbers as text, in Redis' forms. The gateway sets no locale, so the decimal point is a point.
#include "numbers.h"

#include <errno.h>
#include <glib.h>
#include <math.h>
#include <stdckdint.h>
#include <stdlib.h>

bool number_read_integer(struct bytes text, int64_t *number) {
    bool is_negative = text.length > 0 && text.data[0] == '-';
    struct bytes digits = bytes_after(text, is_negative);
    if (digits.length == 0 || (digits.data[0] == '0' && text.length > 1)) return false;
    *number = 0;
    for (size_t i = 0; i < digits.length; i++) {
        int digit = digits.data[i] - '0';
        if (digit < 0 || digit > 9 || ckd_mul(number, *number, 10) ||
            ckd_add(number, *number, is_negative ? -digit : digit))
            return false;
    }
    return true;
}

static bool read_float(struct bytes text, bool is_long, long double *number) {
    char copy[NUMBER_LONG_BYTES], *end;
    if (text.length == 0 || text.length >= sizeof copy || g_ascii_isspace(text.data[0]))
        return false;
    memcpy(copy, text.data, text.length);
    copy[text.length] = 0;
    errno = 0;
    *number = is_long ? strtold(copy, &end) : strtod(copy, &end);
    return end == copy + text.length && !isnan(*number) &&
           !(errno == ERANGE && (isinf(*number) || *number == 0));
}

bool number_read_double(struct bytes text, double *number) {
    int64_t whole; // most scores are, and strtod() is slow
    if (number_read_integer(text, &whole)) {
        *number = (double)whole;
        return true;
    }
    long double read = 0;
    bool is_good = read_float(text, false, &read);
    *number = (double)read;
    return is_good;
}

bool number_read_long_double(struct bytes text, long double *number) {
    return read_float(text, true, number);
}

// Every reply has a number, and printf() would take longer than the rest of it.
struct bytes number_write_integer(int64_t number, char room[NUMBER_BYTES]) {
    size_t first = NUMBER_BYTES;
    uint64_t left = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do room[--first] = (char)('0' + left % 10);
    while ((left /= 10) != 0);
    if (number < 0) room[--first] = '-';
    return (struct bytes){(const uint8_t *)&room[first], NUMBER_BYTES - first};
}

struct bytes number_write_double(double number, char room[NUMBER_BYTES]) {
    if (number != 0 && fabs(number) < 1e17 && number == (double)(int64_t)number)
        return number_write_integer((int64_t)number, room);
    g_snprintf(room, NUMBER_BYTES, "%.17g", number);
    return bytes_of_text(room);
}

struct bytes number_write_long_double(long double number, char room[NUMBER_LONG_BYTES]) {
    g_snprintf(room, NUMBER_LONG_BYTES, "%.17Lf", number);
    struct bytes text = bytes_of_text(room);
    while (room[text.length - 1] == '0') text.length--;
    if (room[text.length - 1] == '.') text.length--;
    return bytes_after(text, bytes_equal(text, bytes_of_text("-0")));
}
