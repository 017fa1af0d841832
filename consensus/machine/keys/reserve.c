// The reserve for replacing large values, and when the cluster counts as full.
//
// A new large value is stored before the old one is freed. So if large values could take all room,
// none of them could be replaced. From FEATURE_VALUE_RESERVE on, a commit that makes a large value
// grow must leave a 64th of the pieces free. Small values may use that room too.
#include "machine/keys/keys.h"

#define RESERVE_PIECES_MAX 65536u // two values of the largest size
// Beside the value: the name in its upload and in its key, and a struct wire_large.
#define NAME_PIECES (2 * text_pieces(WIRE_NAME_MAX))

// Pieces hold 60 bytes of a value each. Those of retired (superseded) large values count as free,
// because they are freed on demand.
static uint32_t free_pieces(const struct machine *m) {
    return key_room(m).pieces + m->retired.pieces;
}

// Would the reserve stay free after so many more pieces, and records (heads and parts of uploads)?
static bool leaves_reserve(const struct machine *m, uint32_t pieces, uint32_t records) {
    uint32_t limit = m->head.agreed.pieces; // the same on all nodes
    uint32_t reserve = min_u32(limit / 64, RESERVE_PIECES_MAX);
    uint32_t used_records = m->upload_records - m->retired.records;
    return free_pieces(m) >= pieces + reserve &&
           used_records + records + reserve / WIRE_PIECES_PER_RECORD <= upload_records_max(limit);
}

bool reserve_is_intact(const struct machine *m) {
    return !machine_has(m, FEATURE_VALUE_RESERVE) || leaves_reserve(m, 0, 0);
}

static bool large_value_would_fit(const struct machine *m, uint32_t parts) {
    return leaves_reserve(m, upload_pieces(parts * WIRE_VALUE_MAX) + NAME_PIECES, 1 + parts);
}

bool reserve_tables_are_full(const struct machine *m) {
    uint32_t small = text_pieces(WIRE_VALUE_MAX);
    if (key_room(m).keys == 0 || free_pieces(m) < small) return true;
    if (!machine_has(m, FEATURE_VALUE_RESERVE)) return false;
    if (free_pieces(m) < 2 * small + NAME_PIECES) return true; // such a value needs an upload too
    for (uint32_t parts = LARGE_PARTS_MAX; parts > 0 && !large_value_would_fit(m, parts); parts--)
        if (m->large_values[parts] > 0) return true;
    return false;
}
