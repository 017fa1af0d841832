// Prints errors, and the rows of a result (*records*) as lines, a table or JSON. See output.h.
#include "output.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "values.h"

#define CELL_BYTES 32 // enough for any number, hash, duration or bar
#define SHARE_MARK 5  // percent for each mark of a bar

struct output_manner output_manner;
void (*output_catch_up)(void);

static bool is_printable(const char *text);
static char *escaped(const char *bytes, size_t length);

void output_no_memory(void) {
    output_error("system", "Out of memory.");
    exit(EXIT_SYSTEM);
}

void *allocated(void *memory) {
    if (!memory) output_no_memory();
    return memory;
}

__attribute__((format(printf, 2, 0))) static void print_error(const char *kind, const char *format,
                                                              va_list list) {
    char *message;
    int length = vasprintf(&message, format, list);
    if (output_catch_up) output_catch_up();
    (void)fflush(stdout); // keeps the order if stdout and stderr go to the same place
    if (length < 0) {
        (void)fputs("conclave: Out of memory.\n", stderr);
        return;
    }
    json_t *json = output_manner.format == OUTPUT_JSON
                       ? json_pack("{s:s, s:s}", "error", kind, "message", message)
                       : NULL; // also if the message is not valid UTF-8
    char place[CELL_BYTES] = "";
    if (output_manner.line != 0) {
        (void)snprintf(place, sizeof place, "line %" PRIu64 ": ", output_manner.line);
        (void)json_object_set_new(json, "line", json_integer((json_int_t)output_manner.line));
    }
    if (output_manner.syslog) {
        syslog(LOG_USER | LOG_ERR, "%s", message);
    } else if (json) {
        (void)json_dumpf(json, stderr, JSON_COMPACT);
        (void)fputc('\n', stderr);
    } else {
        char *shown = is_printable(message) ? NULL : escaped(message, (size_t)length);
        (void)fprintf(stderr, "conclave: %s%s\n", place, shown ? shown : message);
        free(shown);
    }
    json_decref(json);
    free(message);
}

void output_error(const char *kind, const char *format, ...) {
    va_list list;
    va_start(list, format);
    print_error(kind, format, list);
    va_end(list);
}

enum exit_status fail_with(enum exit_status status, const char *kind, const char *format, ...) {
    va_list list;
    va_start(list, format);
    print_error(kind, format, list);
    va_end(list);
    return status;
}

enum exit_status usage_error(const char *format, ...) {
    va_list list;
    va_start(list, format);
    print_error("usage", format, list);
    va_end(list);
    return EXIT_USAGE;
}

bool usage_refuse(const char *format, ...) {
    va_list list;
    va_start(list, format);
    print_error("usage", format, list);
    va_end(list);
    return false;
}

// After an earlier write has failed, errno no longer says why.
bool output_flush(void) {
    if (fflush(stdout) != 0)
        output_error("system", "Cannot write the output: %s.", strerror(errno));
    else if (ferror(stdout))
        output_error("system", "Cannot write the output: a part of it is lost. Check that its disk "
                               "has space, or that its reader still runs.");
    return !ferror(stdout);
}

// ---------------------------------------------------------------- records

void records_begin(struct records *records, const struct column *columns) {
    *records = (struct records){.columns = columns};
    while (columns[records->column_count].key) records->column_count++;
}

struct cell *records_add(struct records *records) {
    size_t columns = records->column_count, count = records->count;
    if ((count & (count - 1)) == 0) // the room doubles at each power of two
        records->cells = allocated(reallocarray(
            records->cells, (count > 0 ? 2 * count : 1) * columns, sizeof *records->cells));
    struct cell *added = records->cells + records->count++ * columns;
    memset(added, 0, columns * sizeof *added);
    return added;
}

struct cell *records_begin_one(struct records *records, const struct column *columns) {
    records_begin(records, columns);
    return records_add(records);
}

void cell_number(struct cell *cell, uint64_t number) {
    cell->present = true;
    cell->number = number;
}

void cell_raw(struct cell *cell, const char *text) {
    cell->present = true;
    free(cell->text);
    cell->text = allocated(strdup(text));
}

static int compare_records(const void *a, const void *b) {
    return strcmp(((const struct cell *)a)->text, ((const struct cell *)b)->text);
}

void records_cut(struct records *records, size_t count) {
    for (size_t i = count * records->column_count; i < records->count * records->column_count; i++)
        free(records->cells[i].text);
    records->count = count;
}

void records_merge(struct records *records, size_t limit) {
    size_t bytes = records->column_count * sizeof *records->cells;
    qsort(records->cells, records->count, bytes, compare_records);
    if (limit && limit < records->count) records_cut(records, limit);
}

void records_end(struct records *records) {
    records_cut(records, 0);
    free(records->cells);
    *records = (struct records){0};
}

// ---------------------------------------------------------------- bytes

static char *hex_of(const char *bytes, size_t length) { // the caller's
    char *hex = allocated(malloc(2 * length + 1));
    hex[0] = 0;
    for (size_t i = 0; i < length; i++) {
        (void)snprintf(hex + 2 * i, 3, "%02x", (unsigned char)bytes[i]);
    }
    return hex;
}

void output_bytes(const char *bytes, size_t length) {
    if (!output_manner.hex) {
        (void)fwrite(bytes, 1, length, stdout);
        return;
    }
    char *hex = hex_of(bytes, length);
    (void)fputs(hex, stdout);
    free(hex);
}

void output_value(const char *bytes, size_t length) {
    output_bytes(bytes, length);
    (void)putchar('\n');
}

// The letter that follows the backslash in the escape of this character; 0: none.
static char escape_of(char c) {
    return c == '\n' ? 'n' : c == '\t' ? 't' : c == '\r' ? 'r' : c == '\\' ? '\\' : 0;
}

static bool is_text(const char *bytes, size_t length) {
    for (size_t i = 0, step; i < length; i += step) {
        step = escape_of(bytes[i]) ? 1 : shown_character(bytes + i, length - i);
        if (step == 0) return false;
    }
    return true;
}

static bool is_printable(const char *text) {
    for (size_t left = strlen(text), step; left > 0; left -= step, text += step) {
        step = *text >= ' ' && *text <= '~' ? 1 : shown_character(text, left);
        if (step == 0) return false;
    }
    return true;
}

// Like shown_character(), but also 0 for a character at which some language splits words or lines,
// or that changes the direction of the text.
static size_t word_character(const char *text, size_t length) {
    static const uint16_t blanks[][2] = {
        {0x20, 0x20},     {0xa0, 0xa0},     {0x1680, 0x1680}, {0x180e, 0x180e}, {0x2000, 0x200b},
        {0x2028, 0x202f}, {0x205f, 0x205f}, {0x2066, 0x2069}, {0x3000, 0x3000}, {0xfeff, 0xfeff}};
    size_t step = shown_character(text, length);
    uint32_t code = (unsigned char)text[0] & (step > 1 ? 0x7fu >> step : 0x7fu);
    for (size_t i = 1; i < step; i++) code = code << 6 | ((unsigned char)text[i] & 0x3f);
    for (size_t i = 0; i < sizeof blanks / sizeof *blanks; i++)
        if (code >= blanks[i][0] && code <= blanks[i][1]) return 0;
    return step;
}

// Escapes each byte for which `plain` returns 0. The caller frees the result.
static char *escaped_unless(size_t (*plain)(const char *, size_t), const char *bytes,
                            size_t length) {
    char *text = allocated(malloc(4 * length + 1)), *to = text;
    for (size_t i = 0, step; i < length; i += step) {
        step = plain(bytes + i, length - i);
        if (escape_of(bytes[i])) {
            *to++ = '\\';
            *to++ = escape_of(bytes[i]);
            step = 1;
        } else if (step > 0) {
            memcpy(to, bytes + i, step);
            to += step;
        } else {
            to += snprintf(to, 5, "\\x%02x", (unsigned char)bytes[i]);
            step = 1;
        }
    }
    *to = 0;
    return text;
}

static char *escaped(const char *bytes, size_t length) { // the caller's
    return escaped_unless(shown_character, bytes, length);
}

char *output_shown(const char *bytes, size_t length) {
    return output_manner.hex ? hex_of(bytes, length) : escaped(bytes, length);
}

static bool fits_json(const char *text) {
    json_t *string = output_manner.format == OUTPUT_JSON ? json_string(text) : NULL;
    json_decref(string);
    return string != NULL;
}

void cell_text(struct cell *cell, const char *text) {
    char *shown = is_printable(text) || fits_json(text) ? NULL : escaped(text, strlen(text));
    cell_raw(cell, shown ? shown : text);
    free(shown);
}

void cell_word(struct cell *cell, const char *text) {
    char *shown = fits_json(text) ? NULL : escaped_unless(word_character, text, strlen(text));
    cell_raw(cell, shown ? shown : text);
    free(shown);
}

char *output_name(const char *name, size_t length) {
    if (output_manner.escapes || memchr(name, 0, length)) return escaped(name, length);
    return allocated(strndup(name, length));
}

void cell_name(struct cell *cell, const char *name, size_t length) {
    char *text = output_name(name, length);
    cell_text(cell, text);
    free(text);
}

void cell_bytes(struct cell *cell, const void *bytes, size_t length) {
    bool json = output_manner.format == OUTPUT_JSON;
    bool hex = output_manner.hex || (json && !is_text(bytes, length));
    free(cell->text);
    cell->present = true;
    cell->number = hex;
    if (hex) {
        cell->text = hex_of(bytes, length);
    } else if (json) {
        cell->text = allocated(strndup(bytes, length));
    } else {
        cell->text = output_shown(bytes, length);
    }
}

// ---------------------------------------------------------------- cells

// Long lists would spend most of their time in printf().
static const char *decimal_text(uint64_t number, char buffer[CELL_BYTES]) {
    char *digit = &buffer[CELL_BYTES - 1];
    *digit = 0;
    do {
        *--digit = (char)('0' + number % 10);
    } while ((number /= 10) > 0);
    return digit;
}

// The text of a cell, in `buffer` unless it is stored as text.
static const char *cell_shown(const struct column *column, const struct cell *cell,
                              char buffer[CELL_BYTES]) {
    if (!cell->present) return "-";
    switch (column->kind) {
    case COLUMN_TEXT:
    case COLUMN_BYTES:
    case COLUMN_LIST:
        return cell->text;
    case COLUMN_HEX:
        (void)snprintf(buffer, CELL_BYTES, "0x%016" PRIx64, cell->number);
        return buffer;
    case COLUMN_SIGNED:
        (void)snprintf(buffer, CELL_BYTES, "%" PRId64, (int64_t)cell->number);
        return buffer;
    case COLUMN_MS:
        return duration_text(cell->number, buffer);
    case COLUMN_NS:
        (void)snprintf(buffer, CELL_BYTES, "%.1fus", (double)cell->number / 1000);
        return buffer;
    case COLUMN_SHARE:
        (void)snprintf(buffer, CELL_BYTES, "%3u%%%s%.*s", (unsigned)cell->number,
                       cell->number >= SHARE_MARK ? " " : "", (int)(cell->number / SHARE_MARK),
                       "####################");
        return buffer;
    case COLUMN_FLAG:
        return cell->number ? "yes" : "no";
    default:
        return decimal_text(cell->number, buffer);
    }
}
_Static_assert(CELL_BYTES >= DURATION_BYTES, "a duration fits a cell");

// ---------------------------------------------------------------- simple

void records_print_simple(const struct records *records) {
    char buffer[CELL_BYTES];
    for (size_t row = 0; row < records->count; row++) {
        const char *between = "";
        for (size_t i = 0; i < records->column_count; i++) {
            const struct column *column = &records->columns[i];
            const struct cell *cell = &records->cells[row * records->column_count + i];
            if (!cell->present) continue;
            const char *shown = cell_shown(column, cell, buffer);
            size_t key = strlen(column->key);
            if ((column->kind == COLUMN_MS || column->kind == COLUMN_NS) && key > 3)
                key -= 3; // "_ms": the unit is in the value
            (void)fputs_unlocked(between, stdout);
            if (!column->bare) {
                (void)fwrite_unlocked(column->key, 1, key, stdout);
                (void)putchar_unlocked('=');
            }
            (void)fputs_unlocked(shown, stdout);
            between = " ";
        }
        (void)putchar('\n');
    }
}

// ---------------------------------------------------------------- table

bool output_has_colours(void) {
    const char *no = getenv("NO_COLOR"), *terminal = getenv("TERM");
    return isatty(STDOUT_FILENO) && (!no || !*no) && !(terminal && strcmp(terminal, "dumb") == 0);
}

static size_t shown_width(const char *text) { // in characters, not bytes
    size_t width = 0;
    for (; *text; text++) width += ((unsigned char)*text & 0xc0) != 0x80;
    return width;
}

static void print_cell(const char *text, size_t width, bool right, const char *colour) {
    int pad = (int)(width - shown_width(text));
    (void)printf("%*s%s%s%s%*s", right ? pad : 0, "", colour, text, *colour ? "\033[0m" : "",
                 right ? 0 : pad, "");
}

static bool is_right_aligned(enum column_kind kind) {
    return kind == COLUMN_NUMBER || kind == COLUMN_SIGNED || kind == COLUMN_MS || kind == COLUMN_NS;
}

static const char *cell_in_table(const struct column *column, const struct cell *cell,
                                 char buffer[CELL_BYTES]) {
    return cell->present && column->kind == COLUMN_DATE ? date_text(cell->number, buffer)
                                                        : cell_shown(column, cell, buffer);
}
_Static_assert(CELL_BYTES >= DATE_BYTES, "a date fits a cell");

static bool is_shown(const struct records *records, size_t i) {
    bool shown = !records->columns[i].optional;
    for (size_t row = 0; row < records->count && !shown; row++)
        shown = records->cells[row * records->column_count + i].present;
    return shown && records->columns[i].title;
}

// 0: the table does not have this column.
static size_t column_width(const struct records *records, size_t i) {
    char buffer[CELL_BYTES];
    if (!is_shown(records, i)) return 0;
    size_t width = shown_width(records->columns[i].title);
    for (size_t row = 0; row < records->count; row++) {
        const struct cell *cell = &records->cells[row * records->column_count + i];
        size_t shown = shown_width(cell_in_table(&records->columns[i], cell, buffer));
        if (shown > width) width = shown;
    }
    return width > 0 ? width : 1;
}

// The last column needs no padding.
static size_t last_shown(const struct records *records, const size_t *widths) {
    size_t i = records->column_count - 1;
    while (i > 0 && widths[i] == 0) i--;
    return i;
}

// Prints row `row`, or the heading for SIZE_MAX.
static void print_row(const struct records *records, const size_t *widths, size_t row,
                      bool colours) {
    static const char *const codes[] = {[COLOUR_NONE] = "",
                                        [COLOUR_GOOD] = "\033[32m",
                                        [COLOUR_BAD] = "\033[31m",
                                        [COLOUR_DIM] = "\033[2m"};
    const char *between = "";
    for (size_t i = 0; i < records->column_count; i++) {
        const struct column *column = &records->columns[i];
        if (widths[i] == 0) continue;
        char buffer[CELL_BYTES];
        const char *text = column->title;
        enum colour colour = COLOUR_DIM;
        if (row != SIZE_MAX) {
            const struct cell *cell = &records->cells[row * records->column_count + i];
            text = cell_in_table(column, cell, buffer);
            colour = cell->present ? cell->colour : COLOUR_DIM;
        }
        bool last = i == last_shown(records, widths);
        bool right = is_right_aligned(column->kind);
        (void)fputs(between, stdout);
        print_cell(text, last && !right ? shown_width(text) : widths[i], right,
                   colours ? codes[colour] : "");
        between = "  ";
    }
    (void)putchar('\n');
}

void records_print_table(const struct records *records) {
    size_t *widths = allocated(calloc(records->column_count, sizeof *widths));
    for (size_t i = 0; i < records->column_count; i++) widths[i] = column_width(records, i);
    bool colours = output_has_colours();
    print_row(records, widths, SIZE_MAX, colours);
    for (size_t row = 0; row < records->count; row++) print_row(records, widths, row, colours);
    free(widths);
}

// ---------------------------------------------------------------- JSON

// A value has two members in JSON. One of them is null.
static void add_bytes(json_t *object, const char *key, const struct cell *cell) {
    char hex_key[CELL_BYTES];
    (void)snprintf(hex_key, sizeof hex_key, "%s_hex", key);
    bool hex = cell->present && cell->number;
    int failed = json_object_set_new(
                     object, key, cell->present && !hex ? json_string(cell->text) : json_null()) |
                 json_object_set_new(object, hex_key, hex ? json_string(cell->text) : json_null());
    if (failed) output_no_memory();
}

static json_t *numbers_json(const char *text) {
    json_t *array = json_array();
    for (char *end; *text; text = *end == ',' ? end + 1 : end) {
        json_int_t number = strtoll(text, &end, 10);
        if (end == text || json_array_append_new(array, json_integer(number)) != 0)
            output_no_memory();
    }
    return array;
}

static json_t *cell_json(const struct column *column, const struct cell *cell) {
    char buffer[CELL_BYTES];
    if (!cell->present) return json_null();
    switch (column->kind) {
    case COLUMN_NUMBER:
    case COLUMN_DATE:
    case COLUMN_SIGNED:
    case COLUMN_MS:
    case COLUMN_NS:
    case COLUMN_SHARE:
        return json_integer((json_int_t)cell->number);
    case COLUMN_FLAG:
        return json_boolean(cell->number != 0);
    case COLUMN_LIST:
        return numbers_json(cell->text);
    default:
        return json_string(cell_shown(column, cell, buffer));
    }
}

json_t *records_json(const struct records *records) {
    json_t *array = json_array();
    for (size_t row = 0; row < records->count; row++) {
        json_t *object = json_object();
        for (size_t i = 0; i < records->column_count; i++) {
            const struct cell *cell = &records->cells[row * records->column_count + i];
            if (records->columns[i].rare && !cell->present) continue;
            if (records->columns[i].kind == COLUMN_BYTES) {
                add_bytes(object, records->columns[i].key, cell);
                continue;
            }
            json_t *value = cell_json(&records->columns[i], cell);
            if (!value || json_object_set_new(object, records->columns[i].key, value) != 0) {
                output_no_memory();
            }
        }
        if (json_array_append_new(array, object) != 0) output_no_memory();
    }
    return array;
}

static void print_json_value(json_t *json, size_t flags) {
    if (!json) output_no_memory();
    (void)json_dumpf(json, stdout, flags);
    (void)putchar('\n');
    json_decref(json);
}

void output_json(json_t *json) {
    print_json_value(json, output_manner.one_line ? JSON_COMPACT : JSON_INDENT(2));
}

void output_json_line(json_t *json) {
    print_json_value(json, JSON_COMPACT);
}
