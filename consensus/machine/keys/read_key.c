// Reads of keys: a single one, or all with a prefix, in the order of their names.
#include "machine/access/access.h"
#include "machine/keys/keys.h"

// Writes a struct wire_key with name and value, and returns its length. If there is not enough room
// for all of it, writes nothing and returns 0.
static uint32_t write_key(const struct machine *m, uint32_t slot, bool with_value, uint8_t *out,
                          uint32_t room) {
    const struct key *key = key_at(m, slot);
    uint32_t value_length = with_value ? key->value_length : 0;
    uint32_t bytes = (uint32_t)sizeof(struct wire_key) + key->label.length + value_length;
    if (PADDED(bytes) > room) return 0;
    struct wire_key told = {.created = key->created,
                            .modified = key->modified,
                            .version = key->version,
                            .lease = key->lease != 0 ? lease_at(m, key->lease)->id : 0,
                            .name_length = key->label.length,
                            .value_length = (uint16_t)value_length};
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
    if (key_at(m, slot)->forgotten_s != 0) {
        reply->status = WIRE_COMPACTED;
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

// The number of keys whose names are not after this one.
static uint32_t count_up_to(const struct machine *m, const struct tree *tree, const void *name,
                            uint32_t length) {
    uint32_t place = differing_place(m, tree, name, length);
    struct tree_span alike = tree_span(tree, name, length, place);
    bool behind = place == UINT32_MAX || tree_side(name, length, place);
    return alike.before + (behind ? alike.keys : 0);
}

struct page { // of a range
    uint8_t *out;
    uint32_t bytes;
    uint32_t left; // keys that may follow
};

// Adds keys with this prefix to the page, and returns the number of all of them.
static uint32_t list_prefix(const struct machine *m, const struct wire_request *request,
                            struct prefix prefix, struct page *page) {
    const struct tree *tree = request->mode & WIRE_RANGE_DECISIONS ? &m->decided : &m->names;
    bool values = (request->mode & WIRE_RANGE_NAMES) == 0;
    struct tree_span span = span_of_prefix(m, tree, prefix.bytes, prefix.length);
    uint32_t at = span.before, end = span.before + span.keys, slot;
    if (span.keys == 0 || page->left == 0) return span.keys;
    if (request->value_length > 0) {
        uint32_t start = count_up_to(m, tree, wire_request_value(request), request->value_length);
        if (start > at) at = start;
    }
    struct tree_walk walk;
    for (tree_walk(&walk, tree, at); at < end && page->left > 0 && (slot = tree_next(&walk)) != 0;
         at++) {
        uint32_t more =
            write_key(m, slot, values, page->out + page->bytes, WIRE_ANSWER_MAX - page->bytes);
        page->left = more != 0 ? page->left - 1 : 0;
        page->bytes += more;
    }
    return span.keys;
}

uint32_t key_range(const struct machine *m, uint64_t time_ns, const struct wire_request *request,
                   struct machine_reply *reply, void *out) {
    struct prefix asked = {wire_request_name(request), request->name_length},
                  parts[ACCESS_PREFIXES_MAX];
    struct page page = {.out = out, .left = request->count != 0 ? request->count : UINT32_MAX};
    uint32_t count = access_readable(m, request->head.flags, WIRE_SPACE_KEY, asked, parts);
    for (uint32_t i = 0; i < count; i++) reply->total += list_prefix(m, request, parts[i], &page);
    return page.bytes;
}
