// Prints records, the rows of a result, in one of three formats.
//
//   simple   a line per record: field=value field=value ..., for scripts and people
//   table    columns under a heading, aligned, coloured on a terminal (not with NO_COLOR or TERM=dumb)
//   json     objects whose names are the columns' keys; durations in milliseconds, hashes as text
//            because readers of JSON lose digits beyond 2^53
//
// Values are bytes. In the simple and table formats, unprintable characters are escaped (\n, \x1b),
// because they could be misread or could harm a terminal. In JSON, "value" is the text and
// "value_hex" is null. If the value is not text, or with --hex, "value" is null and "value_hex" has
// the hexadecimal digits.
//
// Field names are part of the interface: new ones can be added, but none can be renamed.
#ifndef CONCLAVE_CLI_OUTPUT_H
#define CONCLAVE_CLI_OUTPUT_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "exit_status.h"

enum { OUTPUT_SIMPLE, OUTPUT_TABLE, OUTPUT_JSON }; // in the order of OUTPUT_FORMATS
#define OUTPUT_FORMATS "simple|table|json"

// How the whole program prints: the output options of the command line, and where errors go.
extern struct output_manner {
    unsigned format; // -w: OUTPUT_SIMPLE, _TABLE or _JSON
    bool hex;        // --hex: values as hexadecimal digits
    bool escapes;    // --escapes: names of keys are read and printed with \n, \xHH and so on
    bool one_line;   // JSON without line breaks
    bool syslog;     // errors go there, because nobody reads stderr any more
    uint64_t line;   // the shell's current input line, which errors name. 0: there is none
} output_manner;

enum column_kind {
    COLUMN_TEXT,
    COLUMN_BYTES, // a value
    COLUMN_NUMBER,
    COLUMN_SIGNED, // number, in two's complement
    COLUMN_HEX,    // 64 bits
    COLUMN_MS,     // a duration in milliseconds
    COLUMN_NS,     // a duration in nanoseconds, shown in microseconds except in JSON
    COLUMN_SHARE,  // percent, shown with a bar except in JSON
    COLUMN_FLAG,   // number: 0 or 1
    COLUMN_DATE,   // seconds since 1970, shown as a date in a table
    COLUMN_LIST,   // text: numbers with commas between; in JSON an array
};
enum colour { COLOUR_NONE, COLOUR_GOOD, COLOUR_BAD, COLOUR_DIM };

struct column {
    const char *key;   // name in JSON; simple drops its ending "_ms" or "_ns". NULL ends a list
    const char *title; // heading in a table; NULL: not shown there, to save width
    enum column_kind kind;
    bool bare;     // simple format: prints the value without its name
    bool optional; // a table leaves the column out if all its cells are absent
    bool rare;     // JSON leaves the field out where the cell is absent
};
struct cell {
    bool present;
    enum colour colour;
    uint64_t number; // COLUMN_BYTES: 1 if text is hexadecimal digits
    char *text;      // owned
};

struct records {
    const struct column *columns; // not owned
    size_t column_count;
    size_t count;
    struct cell *cells; // count * column_count
};

// Out of memory: prints an error and exits with EXIT_SYSTEM. The functions below do the same.
void records_begin(struct records *records, const struct column *columns);
// Appends a record in which all cells are absent. The index of a cell is its column number. The
// pointer is valid until the next record is added.
struct cell *records_add(struct records *records);
// Both in one call, for a result that is a single record.
struct cell *records_begin_one(struct records *records, const struct column *columns);
void cell_number(struct cell *cell, uint64_t number);
// Copies the text. If it has characters that could harm a terminal, they are escaped as in a value.
void cell_text(struct cell *cell, const char *text);
// The same, for an untrusted text on which scripts base decisions. Except in JSON, blanks and
// backslashes are escaped too, so it is always one word, and no two texts look the same.
void cell_word(struct cell *cell, const char *text);
void cell_name(struct cell *cell, const char *name, size_t length); // of a key
void cell_raw(struct cell *cell, const char *text); // never escaped: for cells that are not printed
void cell_bytes(struct cell *cell, const void *bytes, size_t length); // escaped, or hexadecimal
void records_cut(struct records *records, size_t count); // keeps only the first `count`
// Sorts the records by the text in their first column, and keeps the first `limit` of them (0:
// all).
void records_merge(struct records *records, size_t limit);
void records_print_simple(const struct records *records);
void records_print_table(const struct records *records);
json_t *records_json(const struct records *records); // a new array, absent cells are null
void records_end(struct records *records);

bool output_has_colours(void); // standard output is a terminal that wants them

// Print the JSON value and free it; output_json_line() prints it on one line, for streams.
void output_json(json_t *json);
void output_json_line(json_t *json);
// Returns the bytes in a printable form: escaped, or as hexadecimal digits. The caller frees it.
char *output_shown(const char *bytes, size_t length);
// Returns the name of a key as a C string: escaped with --escapes, or if it has a zero byte. The caller frees it.
char *output_name(const char *name, size_t length);
// Prints the bytes unchanged, or as hexadecimal digits with --hex.
void output_bytes(const char *bytes, size_t length);
// The same with a newline, for subcommands that print only a value, so that $( ) gets the value.
void output_value(const char *bytes, size_t length);
// Prints an error on stderr: "conclave: ..."; with -w json {"error": KIND, "message": ...} on one
// line, also with "line" if there is one. KIND is the name of a library status, or another word such as "usage" or "lost".
__attribute__((format(printf, 2, 3))) void output_error(const char *kind, const char *format, ...);
// The same, and returns `status`.
__attribute__((format(printf, 3, 4))) enum exit_status
fail_with(enum exit_status status, const char *kind, const char *format, ...);
// Prints an error of the kind "usage", and returns EXIT_USAGE.
__attribute__((format(printf, 1, 2))) enum exit_status usage_error(const char *format, ...);
// Prints the same error, and returns false.
__attribute__((format(printf, 1, 2))) bool usage_refuse(const char *format, ...);
// If this hook is set, it runs before each error is printed, so that earlier output comes first.
extern void (*output_catch_up)(void);
// Flushes the output. False: an error was printed, for example because the disk is full or the pipe
// is closed. Call it once, at the end.
bool output_flush(void);
_Noreturn void output_no_memory(void);
// Returns the result of an allocation, or calls output_no_memory() if it is NULL.
void *allocated(void *memory);

#endif
