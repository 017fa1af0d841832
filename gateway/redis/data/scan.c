// KEYS, DBSIZE, SCAN, and the scans of collections.
//
// Keys are visited in the order of their names. A cursor must be a number, so the gateway remembers for the newest
// ones of each identity at which name they continue. KEYS and DBSIZE run in slices, which all read
// the revision of the first one.
#include <errno.h>
#include <stdlib.h>

#include "collection.h"
#include "user_caches.h"

#define CURSOR_BYTES_MAX (24 * MIB) // of all
#define COUNT_DEFAULT    10
#define SEARCH_WORK      8u // trying a byte of a pattern takes that much longer than copying one

struct cursors {
    struct caches *names; // struct bytes, by their numbers
    uint64_t last;
};

// Numbers of other gateways must not look valid. They stay below 2^53, which some clients need.
struct cursors *cursors_create(void) {
    struct cursors *cursors = g_new(struct cursors, 1);
    *cursors = (struct cursors){user_caches_create(CURSOR_BYTES_MAX, g_free),
                                ((uint64_t)g_random_int() + 1) << 20};
    return cursors;
}

void cursors_free(struct cursors *cursors) {
    user_caches_free(cursors->names);
    g_free(cursors);
}

static struct bytes key_of(const uint64_t *number) {
    return (struct bytes){(const uint8_t *)number, sizeof *number};
}

static uint64_t add_cursor(const struct run *run, struct bytes name) {
    struct cursors *cursors = run->shared->cursors;
    uint64_t number = ++cursors->last;
    (void)user_caches_add(cursors->names, run->upstream, key_of(&number), bytes_copy(name),
                          name.length);
    return number;
}

static const struct bytes *find_cursor(const struct run *run, uint64_t number) {
    return user_caches_find(run->shared->cursors->names, run->upstream, key_of(&number));
}

// ---------------------------------------------------------------- keys

struct scan_command {
    struct run *run;
    struct bytes pattern;
    uint32_t type_at;   // the argument that names a type, or 0
    int64_t left;       // how many more keys it looks at
    struct reply *keys; // NULL: it only counts
    size_t found;
};

static struct scan_command whole_scan(struct run *run) {
    return (struct scan_command){run, bytes_of_text("*"), .left = INT64_MAX};
}

static bool visit(void *context, struct bytes name, enum value_type type) {
    struct scan_command *scan = context;
    struct bytes key;
    if (scan->left-- == 0) return false;
    if (!layout_key(*scan->run->space, name, &key) || !pattern_matches(scan->pattern, key))
        return true;
    if (scan->type_at != 0 && !run_has_word(scan->run, scan->type_at, type_names[type]))
        return true;
    if (scan->keys != NULL) reply_string(scan->keys, key);
    scan->found++;
    return true;
}

static struct store_walk slice_of(struct scan_command *scan) {
    const struct mirror *mirror = scan->run->store->upstream->keyspace->mirror;
    return (struct store_walk){visit, scan, mirror_state(mirror)->revision, STORE_SLICE_KEYS,
                               1 + SEARCH_WORK * pattern_search_bytes(scan->pattern)};
}

// It begins at `from`, unless that is NULL. False: keys are left.
static bool visit_keys(const struct scan_command *scan, struct store_walk *walk,
                       const struct bytes *from) {
    struct ranges ranges;
    layout_ranges(*scan->run->space, pattern_prefix(scan->pattern), &ranges);
    for (struct range *range = ranges.items; range < ranges.items + ranges.count; range++) {
        if (from != NULL && bytes_compare(range->from, *from) < 0) range->from = *from;
        if (!store_visit(scan->run->store, *range, walk)) return false;
    }
    return true;
}

// In a script or a transaction it is one slice, which the watchdog limits.
static void reply_all(struct run *run, struct bytes pattern, bool with_names) {
    const struct progress none = {0}, *done = run->is_nested ? &none : run->progress;
    struct progress slice = {0};
    struct scan_command scan = {run, pattern, .left = INT64_MAX, with_names ? &slice.keys : NULL,
                                done->count};
    struct store_walk walk = slice_of(&scan);
    if (done->revision != 0) walk.revision = done->revision;
    if (run->is_nested) walk.work = INT64_MAX;
    bool is_over = visit_keys(&scan, &walk, done->next);
    if (reply_length(&done->keys) + reply_length(&slice.keys) > REPLY_BYTES_MAX) {
        store_fail(run->store, STORE_REPLY_TOO_LONG);
    } else if (!is_over) {
        run->slice =
            (struct progress){bytes_copy(walk.next), scan.found, walk.revision, .keys = slice.keys};
        run->outcome = RUN_UNFINISHED;
        return;
    } else {
        if (with_names)
            reply_array(run->reply, scan.found);
        else
            reply_integer(run->reply, (int64_t)scan.found);
        reply_append(run->reply, &done->keys);
        reply_append(run->reply, &slice.keys);
    }
    progress_clear(&slice);
}

void scan_all(struct run *run) {
    if (run_check_pattern(run, run->args[1])) reply_all(run, run->args[1], true);
}

void scan_count(struct run *run) {
    reply_all(run, bytes_of_text("*"), false);
}

// ---------------------------------------------------------------- cursors

static bool read_cursor(struct run *run, uint32_t at, int64_t *cursor) {
    struct bytes text = run->args[at];
    g_autofree char *copy = g_strndup(text.length > 0 ? (const char *)text.data : "", text.length);
    char *end;
    errno = 0;
    *cursor = (int64_t)strtoull(copy, &end, 10);
    if (*end == 0 && errno != ERANGE && !g_ascii_isspace(copy[0])) return true;
    return reply_error(run->reply, "ERR invalid cursor");
}

static bool read_options(struct run *run, uint32_t first, bool takes_type,
                         struct scan_command *scan) {
    scan->left = COUNT_DEFAULT;
    for (uint32_t at = first; at < run->count; at += 2) {
        bool is_good = at + 1 < run->count;
        if (is_good && run_has_word(run, at, "count")) {
            if (!run_read_integer(run, at + 1, &scan->left)) return false;
            is_good = scan->left > 0;
        } else if (is_good && run_has_word(run, at, "match")) {
            scan->pattern = run->args[at + 1];
        } else {
            is_good &= takes_type && run_has_word(run, at, "type");
            scan->type_at = at + 1;
        }
        if (!is_good) return run_refuse_syntax(run);
    }
    return run_check_pattern(run, scan->pattern);
}

// It clears the strings.
static void reply_page(struct reply *reply, uint64_t cursor, struct reply *strings, size_t count) {
    reply_array(reply, 2);
    reply_string(reply, number_write_integer((int64_t)cursor, (char[NUMBER_BYTES]){0}));
    reply_array(reply, count);
    reply_append(reply, strings);
    reply_clear(strings);
}

void scan_some(struct run *run) {
    struct reply keys = {0};
    struct scan_command scan = whole_scan(run);
    int64_t cursor;
    if (!read_cursor(run, 1, &cursor) || !read_options(run, 2, true, &scan)) return;
    const struct bytes *from = find_cursor(run, (uint64_t)cursor);
    if (cursor != 0 && from == NULL) {
        reply_error(run->reply, "ERR invalid cursor: it is too old, or from another gateway or "
                                "user. Begin again with 0");
        return;
    }
    scan.keys = &keys;
    struct store_walk walk = slice_of(&scan);
    bool is_over = visit_keys(&scan, &walk, from);
    reply_page(run->reply, is_over ? 0 : add_cursor(run, walk.next), &keys, scan.found);
}

// It comes as one page, like a small collection of Redis.
void scan_collection(struct run *run) {
    SCOPED_COLLECTION(collection);
    enum value_type type = run->command->type;
    struct reply strings = {0};
    struct scan_command scan = whole_scan(run);
    int64_t cursor;
    if (!read_cursor(run, 2, &cursor) || !collection_open(&collection, run, run->args[1], type) ||
        (collection_length(&collection) > 0 && !read_options(run, 3, false, &scan)))
        return;
    for (size_t i = 0; i < collection_length(&collection) && store_may_go_on(run->store); i++) {
        const struct item *item = items_at(collection.items, i);
        if (!pattern_matches(scan.pattern, item->name)) continue;
        reply_string(&strings, item->name);
        if (type != TYPE_SET) reply_string(&strings, item->value);
        scan.found += type != TYPE_SET ? 2 : 1;
    }
    reply_page(run->reply, 0, &strings, scan.found);
}
