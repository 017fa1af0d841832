// Fills a mirror as the feed would.
#ifndef TESTS_MIRROR_FILLING_H
#define TESTS_MIRROR_FILLING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "mirror/mirror.h"
#include "mirror/names.h"
#include "mirror/work.h"
#include "suite.h"

#define TEXT(text) bytes_of_text(text)

static inline struct mirror *open_mirror(uint64_t history_bytes) {
    struct mirror *mirror = mirror_create(TEXT(""), history_bytes);
    mirror_open(mirror, 1, 1);
    return mirror;
}

// value NULL: a deletion.
static inline void add(struct mirror *mirror, uint64_t revision, const char *name,
                       const char *value) {
    const struct version *before = mirror_get(mirror, TEXT(name), UINT64_MAX);
    const struct record record = {.name = TEXT(name),
                                  .value = TEXT(value != NULL ? value : ""),
                                  .modified = revision,
                                  .number = value == NULL    ? 0
                                            : before == NULL ? 1
                                                             : before->number + 1};
    mirror_apply(mirror, &record);
}

static inline void change(struct mirror *mirror, uint64_t revision, const char *name,
                          const char *value) {
    add(mirror, revision, name, value);
    mirror_advance(mirror, revision, 0, 0);
}

static inline void compact(struct mirror *mirror, uint64_t revision, uint64_t up_to) {
    struct stored_name name = names_of_compaction(mirror_prefix(mirror));
    const struct record record = {stored_bytes(&name),
                                  {(const uint8_t *)&up_to, sizeof up_to},
                                  .modified = revision,
                                  .number = 1,
                                  .internal = true};
    mirror_apply(mirror, &record);
    mirror_advance(mirror, revision, 0, 0);
}

static inline void work(struct mirror *mirror) {
    while (mirror_work(mirror)) continue;
}

// value NULL: the key is missing.
static inline bool has(const struct mirror *mirror, uint64_t revision, const char *name,
                       const char *value) {
    const struct version *version = mirror_get(mirror, TEXT(name), revision);
    if (version == NULL || value == NULL) return version == NULL && value == NULL;
    return bytes_equal(version_value(version), TEXT(value));
}

#endif
