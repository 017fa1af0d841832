// Strings and arrays of `conclave tune`. All of them stay allocated until text_free_all(), so
// nothing else owns memory. If there is no memory left, the program ends.
#ifndef CONCLAVE_TUNE_TEXT_H
#define CONCLAVE_TUNE_TEXT_H

#include <sched.h>
#include <stddef.h>
#include <stdint.h>

void *text_allocate(size_t count, size_t each); // zeroed
void text_free_all(void);

__attribute__((format(printf, 1, 2), returns_nonnull)) char *text_of(const char *format, ...);
// "list" + between + "item", or only the item if the list is NULL.
const char *text_join(const char *list, const char *between, const char *item);
// One word for a shell, in printable ASCII.
const char *text_quoted(const char *word);
// Replaces bytes that could harm a terminal, or that JSON cannot hold, by question marks.
const char *text_shown(const char *text);
const char *text_size(uint64_t bytes);        // "4 MiB"
const char *text_cpus(const cpu_set_t *cpus); // "2-4,7"

struct texts {
    size_t count;
    const char **at;
};
// Leaves out empty parts. NULL counts as an empty text, also as the list of text_among().
struct texts text_split(const char *text, const char *separators);
bool text_starts(const char *text, const char *prefix);
// Is `word` one of the words in `list`, which blanks or commas separate?
bool text_among(const char *word, const char *list);

#endif
