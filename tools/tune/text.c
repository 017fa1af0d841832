// Strings and arrays of `conclave tune`, which live until text_free_all(). See text.h.
#include "text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli.h"

static struct text_block {
    struct text_block *next;
    max_align_t content[];
} * blocks;

void *text_allocate(size_t count, size_t each) {
    struct text_block *block = allocated(calloc(1, sizeof *block + count * each));
    block->next = blocks;
    blocks = block;
    return block->content;
}

void text_free_all(void) {
    while (blocks) {
        struct text_block *next = blocks->next;
        free(blocks);
        blocks = next;
    }
}

char *text_of(const char *format, ...) {
    char *made;
    va_list list;
    va_start(list, format);
    int length = vasprintf(&made, format, list);
    va_end(list);
    if (length < 0) output_no_memory();
    char *text = memcpy(text_allocate((size_t)length + 1, 1), made, (size_t)length);
    free(made);
    return text;
}

const char *text_join(const char *list, const char *between, const char *item) {
    return list ? text_of("%s%s%s", list, between, item) : item;
}

static bool is_printable(char c) {
    return c >= ' ' && c <= '~';
}

const char *text_quoted(const char *word) {
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@";
    if (*word && !word[strspn(word, plain)]) return word;
    bool escapes = false;
    for (const char *c = word; *c; c++) escapes |= !is_printable(*c);
    char *quoted = text_allocate(strlen(word) + 1, 4), *to = stpcpy(quoted, escapes ? "$'" : "'");
    for (const char *c = word; *c; c++) {
        if (escapes && !strchr(plain, *c))
            to += sprintf(to, "\\%03o", (unsigned char)*c);
        else if (*c == '\'')
            to = stpcpy(to, "'\\''");
        else
            *to++ = *c;
    }
    *to = '\'';
    return quoted;
}

const char *text_shown(const char *text) {
    char *shown = text_of("%s", text);
    for (size_t at = 0, length = strlen(shown); at < length;) {
        size_t step = shown_character(shown + at, length - at);
        if (step == 0) shown[at++] = '?';
        at += step;
    }
    return shown;
}

const char *text_size(uint64_t bytes) {
    if (bytes == UINT64_MAX) return "unlimited";
    if (bytes >= 10ull << 30) return text_of("%" PRIu64 " GiB", bytes >> 30);
    if (bytes >= 10u << 20 || bytes % (1u << 20) == 0)
        return text_of("%" PRIu64 " MiB", bytes >> 20);
    return text_of("%" PRIu64 " KiB", bytes >> 10);
}

const char *text_cpus(const cpu_set_t *cpus) {
    const char *list = NULL;
    for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
        if (!CPU_ISSET(cpu, cpus)) continue;
        int first = cpu;
        while (cpu + 1 < CPU_SETSIZE && CPU_ISSET(cpu + 1, cpus)) cpu++;
        list =
            text_join(list, ",", first == cpu ? text_of("%d", cpu) : text_of("%d-%d", first, cpu));
    }
    return list ? list : "none";
}

struct texts text_split(const char *text, const char *separators) {
    if (!text) text = "";
    struct texts parts = {.at = text_allocate(strlen(text) / 2 + 1, sizeof *parts.at)};
    char *rest = NULL;
    for (char *part = strtok_r(text_of("%s", text), separators, &rest); part;
         part = strtok_r(NULL, separators, &rest))
        parts.at[parts.count++] = part;
    return parts;
}

bool text_starts(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool text_among(const char *word, const char *list) {
    struct texts words = text_split(list, " ,");
    for (size_t i = 0; i < words.count; i++)
        if (strcmp(words.at[i], word) == 0) return true;
    return false;
}
