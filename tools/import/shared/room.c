// Checks whether the cluster's fixed-size tables have room for an import. See room.h.
#include "room.h"

#include <glib.h>
#include <inttypes.h>

#include "commit.h"

// As in the state machine, which the importer does not link. A test compares the counts.
#define PIECE_BYTES      60
#define NAME_INLINE      38
#define RESERVE_MAX      65536        // pieces that large values must leave free
#define UPLOAD_BYTES_MAX (512u << 10) // the writer sends 256 packets at once

static int64_t pieces_for(size_t bytes) {
    return (int64_t)(bytes + PIECE_BYTES - 1) / PIECE_BYTES;
}

void room_count_key(struct room_need *need, size_t name_length, size_t value_length, int sign) {
    int64_t pieces = pieces_for(name_length - MIN(name_length, NAME_INLINE)) +
                     (int64_t)(value_length / WIRE_VALUE_MAX) * pieces_for(WIRE_VALUE_MAX) +
                     pieces_for(value_length % WIRE_VALUE_MAX);
    if (value_length > WIRE_VALUE_MAX) { // its upload has the name, and the key names the upload
        pieces += pieces_for(name_length) + pieces_for(sizeof(struct wire_large));
        need->records += sign * (1 + (int64_t)wire_large_parts((uint32_t)value_length));
    }
    need->keys += sign;
    need->pieces += sign * pieces;
}

void room_count_upload(struct room_need *need, size_t bytes) {
    int64_t parts = wire_large_parts((uint32_t)MIN(bytes, UPLOAD_BYTES_MAX));
    need->pieces += parts * pieces_for(WIRE_VALUE_MAX);
    need->records += parts;
}

// Appends advice to `text` if the table's limit is below `least`. `most` is its highest setting.
static void check(GString *text, const char *setting, int64_t least, struct wire_fill table,
                  int64_t most) {
    if (least <= table.limit) return;
    g_string_append_printf(text, "[limits] %s is %" PRIu32 ", and must be at least %" PRId64,
                           setting, table.limit, least);
    if (least > most)
        g_string_append_printf(text, ", but cannot be above %" PRId64 ": import less. ", most);
    else
        g_string_append_printf(text, "; %" PRId64 " leaves room to grow. ", MIN(2 * least, most));
}

char *room_shortage(const struct room_need *need, const struct wire_fill usage[WIRE_ALL_FILLS]) {
    GString *text = g_string_new(NULL);
    int64_t pieces = usage[WIRE_FILL_PIECES].used + need->pieces;
    if (need->records > 0)
        pieces = MAX(pieces + MIN(pieces / 63 + 1, RESERVE_MAX),
                     (usage[WIRE_FILL_RECORDS].used + need->records) * WIRE_PIECES_PER_RECORD);
    check(text, "keys", usage[WIRE_FILL_KEYS].used + need->keys, usage[WIRE_FILL_KEYS], 1 << 22);
    check(text, "pieces", pieces, usage[WIRE_FILL_PIECES], 1 << 26);
    check(text, "leases", usage[WIRE_FILL_LEASES].used + need->leases, usage[WIRE_FILL_LEASES],
          1 << 22);
    return g_string_free(text, text->len == 0);
}
