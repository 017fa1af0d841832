// Reads of keys: a single one, or all with a prefix or in a range, in the order of their names.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

static struct wire_key head_of(const struct machine *m, const struct key *key) {
    return (struct wire_key){.created = key->created,
                             .modified = key->modified,
                             .version = key->version,
                             .lease = key->lease != 0 ? lease_at(m, key->lease)->id : 0};
}

// Writes a struct wire_key with name and value, and returns its length. If there is not enough room
// for all of it, writes nothing and returns 0.
static uint32_t write_key(const struct machine *m, uint32_t slot, bool with_value, uint8_t *out,
                          uint32_t room) {
    const struct key *key = key_at(m, slot);
    uint32_t value_length = with_value ? key->value_length : 0;
    uint32_t bytes = (uint32_t)sizeof(struct wire_key) + key->label.length + value_length;
    if (PADDED(bytes) > room) return 0;
    struct wire_key told = head_of(m, key);
    told.name_length = key->label.length;
    told.value_length = (uint16_t)value_length;
    memcpy(out, &told, sizeof told);
    label_copy(m, &key->label, out + sizeof told);
    text_copy(m, key->value, out + sizeof told + told.name_length, value_length);
    memset(out + bytes, 0, PADDED(bytes) - bytes);
    return PADDED(bytes);
}

uint32_t key_get(const struct machine *m, uint64_t time_ns, const struct wire_request *request,
                 struct machine_reply *reply, void *out) {
    uint32_t slot = key_find(m, request->mode, request + 1, request->name_length);
    if (slot == 0) {
        reply->status = WIRE_NOT_FOUND;
        return 0;
    }
    const struct key *key =
        key_at(m, slot); // for most, the first test is enough: it covers the form
    if (key->forgotten_s != 0 && (key_is_forgotten(key) || key->form & WIRE_FORM_LARGE)) {
        reply->status = key_is_forgotten(key) ? WIRE_COMPACTED : WIRE_TOO_LARGE;
        return 0;
    }
    return write_key(m, slot, true, out, WIRE_ANSWER_MAX);
}

// The first place at which a name differs from the key that has the longest common beginning.
static uint32_t differing_place(const struct machine *m, const struct tree *tree, const void *name,
                                uint32_t length) {
    const struct label *near = &key_at(m, tree_nearest(tree, name, length))->label;
    uint8_t other[WIRE_NAME_MAX];
    label_copy(m, near, other);
    return tree_place(name, length, other, near->length);
}

// The keys with this prefix.
static struct tree_span span_of_prefix(const struct machine *m, const struct tree *tree,
                                       const void *prefix, uint32_t length) {
    uint32_t end = tree_end(length);
    if (tree->root == 0 || differing_place(m, tree, prefix, length) < end)
        return (struct tree_span){0};
    return tree_span(tree, prefix, length, end);
}

// The number of keys whose names are before this one, or also equal to it.
static uint32_t count_before(const struct machine *m, const struct tree *tree, const void *name,
                             uint32_t length, bool or_equal) {
    if (tree->root == 0) return 0;
    uint32_t place = differing_place(m, tree, name, length);
    struct tree_span alike = tree_span(tree, name, length, place);
    bool behind = place == UINT32_MAX ? or_equal : tree_side(name, length, place);
    return alike.before + (behind ? alike.keys : 0);
}

// The keys of the span that have at least `first` and fewer than `end` keys before them.
static struct tree_span cut_span(struct tree_span span, uint32_t first, uint32_t end) {
    first = max_u32(first, span.before);
    end = min_u32(end, span.before + span.keys);
    return (struct tree_span){first, end > first ? end - first : 0};
}

struct tree_span key_span(const struct machine *m, const struct tree *tree, const void *from,
                          uint32_t from_length, const void *to, uint32_t to_length) {
    return cut_span(span_of_prefix(m, tree, "", 0), count_before(m, tree, from, from_length, false),
                    to_length > 0 ? count_before(m, tree, to, to_length, false) : UINT32_MAX);
}

uint32_t key_readable_spans(const struct machine *m, const struct tree *tree, uint32_t stamp,
                            struct key_bounds bounds, struct tree_span *spans) {
    struct prefix parts[ACCESS_PREFIXES_MAX];
    uint8_t space = tree == &m->internal ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
    uint32_t count = access_readable(m, stamp, space, (struct prefix){(const uint8_t *)""}, parts);
    uint32_t first = count_before(m, tree, bounds.from, bounds.from_length, bounds.after);
    uint32_t end = bounds.to_length > 0 ? count_before(m, tree, bounds.to, bounds.to_length, false)
                                        : UINT32_MAX;
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++) {
        spans[found] =
            cut_span(span_of_prefix(m, tree, parts[i].bytes, parts[i].length), first, end);
        found += spans[found].keys > 0;
    }
    return found;
}

struct page { // of a list
    uint8_t *out;
    uint32_t bytes;
    uint32_t left;  // keys that may follow
    uint32_t stamp; // of the reader, if the keys are internal. Otherwise 0
    bool values;
    bool forms;     // otherwise a large value ends the page
    bool too_large; // one has done so
};

static struct page begin_page(const struct wire_request *request, void *out, bool values) {
    return (struct page){.out = out,
                         .left = request->count != 0 ? request->count : UINT32_MAX,
                         .values = values,
                         .forms = request->op == WIRE_OP_SCAN};
}

static void add_form(const struct key *key, struct wire_key *told) {
    told->form = key->form;
    if (key->form & WIRE_FORM_EXPIRES) told->lease = key_deadline(key);
}

uint32_t key_describe(const struct machine *m, uint32_t slot, uint8_t *out) {
    const struct key *key = key_at(m, slot);
    struct wire_key told = head_of(m, key);
    uint32_t bytes = (uint32_t)sizeof told + key->value_length;
    told.value_length = key->value_length;
    add_form(key, &told);
    memcpy(out, &told, sizeof told);
    text_copy(m, key->value, out + sizeof told, key->value_length);
    memset(out + bytes, 0, PADDED(bytes) - bytes);
    return bytes;
}

// Returns the new length of what write_key() has written.
static uint32_t hide_grantor(const struct machine *m, uint32_t stamp, struct wire_key *told) {
    uint8_t *name = (uint8_t *)(told + 1);
    told->value_length = (uint16_t)machine_hide_grantor(
        m, stamp, name, told->name_length, name + told->name_length, told->value_length);
    return PADDED((uint32_t)sizeof *told + told->name_length + told->value_length);
}

uint32_t key_write_listed(const struct machine *m, uint32_t slot, bool with_value, uint32_t stamp,
                          void *out) {
    uint32_t bytes = write_key(m, slot, with_value, out, WIRE_ANSWER_MAX);
    if (key_form(key_at(m, slot)) != 0) add_form(key_at(m, slot), out);
    return stamp != 0 ? hide_grantor(m, stamp, out) : bytes;
}

static void list_span(const struct machine *m, const struct tree *tree, struct tree_span span,
                      struct page *page) {
    struct tree_walk walk;
    if (span.keys == 0 || page->left == 0) return;
    tree_walk(&walk, tree, span.before);
    for (uint32_t i = 0; i < span.keys && page->left > 0; i++) {
        uint32_t slot = tree_next(&walk);
        page->too_large =
            page->values && !page->forms && key_form(key_at(m, slot)) & WIRE_FORM_LARGE;
        uint32_t more = page->too_large ? 0
                                        : write_key(m, slot, page->values, page->out + page->bytes,
                                                    WIRE_ANSWER_MAX - page->bytes);
        struct wire_key *told = (void *)(page->out + page->bytes);
        if (more != 0 && page->forms) add_form(key_at(m, slot), told);
        if (more != 0 && page->stamp != 0) more = hide_grantor(m, page->stamp, told);
        page->left = more != 0 ? page->left - 1 : 0;
        page->bytes += more;
    }
}

uint32_t key_range(const struct machine *m, uint64_t time_ns, const struct wire_request *request,
                   struct machine_reply *reply, void *out) {
    const struct tree *tree = request->mode & WIRE_RANGE_DECISIONS ? &m->decided : &m->names;
    struct prefix asked = {wire_request_name(request), request->name_length},
                  parts[ACCESS_PREFIXES_MAX];
    struct page page = begin_page(request, out, !(request->mode & WIRE_RANGE_NAMES));
    uint32_t count = access_readable(m, request->head.flags, WIRE_SPACE_KEY, asked, parts);
    uint32_t first = request->value_length > 0 ? count_before(m, tree, wire_request_value(request),
                                                              request->value_length, true)
                                               : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct tree_span span = span_of_prefix(m, tree, parts[i].bytes, parts[i].length);
        reply->total += span.keys;
        list_span(m, tree, cut_span(span, first, UINT32_MAX), &page);
    }
    if (page.too_large && page.bytes == 0) reply->status = WIRE_TOO_LARGE;
    return page.bytes;
}

uint32_t key_scan(const struct machine *m, uint64_t time_ns, const struct wire_request *request,
                  struct machine_reply *reply, void *out) {
    uint8_t space = request->mode & WIRE_SCAN_INTERNAL ? WIRE_SPACE_INTERNAL : WIRE_SPACE_KEY;
    const struct tree *tree = space == WIRE_SPACE_INTERNAL ? &m->internal : &m->names;
    const struct key_bounds bounds = {wire_request_name(request), wire_request_value(request),
                                      request->name_length, request->value_length,
                                      request->mode & WIRE_SCAN_AFTER};
    struct tree_span spans[ACCESS_PREFIXES_MAX];
    struct page page = begin_page(request, out, !(request->mode & WIRE_SCAN_NAMES));
    uint32_t count = key_readable_spans(m, tree, request->head.flags, bounds, spans);
    uint64_t skip = request->skip;
    if (space == WIRE_SPACE_INTERNAL) page.stamp = request->head.flags;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t skipped = (uint32_t)min_u64(skip, spans[i].keys);
        skip -= skipped;
        reply->total += spans[i].keys;
        list_span(m, tree, cut_span(spans[i], spans[i].before + skipped, UINT32_MAX), &page);
    }
    return page.bytes;
}
