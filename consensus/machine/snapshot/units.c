// The units of a stream (snapshot_format.h) without their meaning: their lengths and their hash.
// That is enough to check the stream of a later release.
#include "machine/format/hash.h"
#include "machine/snapshot/snapshot.h"

#define SIZED_BY_MARK UINT32_MAX

static uint32_t content_bytes(uint32_t what) {
    if (what < TABLES_FIRST) return record_bytes(what, FEATURE_ORIGINAL);
    switch (what) {
    case SNAPSHOT_HEAD:
        return sizeof(struct snapshot_stream_header);
    case SNAPSHOT_CLUSTER:
        return sizeof(struct machine_cluster);
    case SNAPSHOT_LINK:
        return sizeof(struct snapshot_link);
    case SNAPSHOT_MEMBERS:
        return sizeof(struct wire_members);
    case SNAPSHOT_NEWEST:
        return sizeof(struct machine_newest);
    case SNAPSHOT_LABEL:
        return MACHINE_LABEL_BYTES;
    case SNAPSHOT_PLACE:
        return sizeof(struct journal_place);
    case SNAPSHOT_CLOSED:
    case SNAPSHOT_END:
        return sizeof(uint64_t);
    case SNAPSHOT_FILLER:
    case SNAPSHOT_REVOKED:
    case SNAPSHOT_FORMER:
        return 0;
    default:
        return SIZED_BY_MARK;
    }
}

bool unit_has_fixed_length(const struct snapshot_mark *mark) {
    return content_bytes(mark->what) != SIZED_BY_MARK;
}

uint64_t unit_length(const struct snapshot_mark *mark) {
    uint32_t content = unit_is_padding(mark) ? 0 : content_bytes(mark->what);
    return sizeof *mark + (uint64_t)(content != SIZED_BY_MARK ? content : mark->slot);
}

uint64_t unit_hash(uint64_t sum, const void *unit, uint64_t bytes) {
    struct {
        struct snapshot_mark mark;
        struct machine_cluster cluster;
    } masked;
    memcpy(&masked.mark, unit, sizeof masked.mark);
    if (masked.mark.what != SNAPSHOT_CLUSTER) return hash_bytes(sum, unit, bytes);
    memcpy(&masked, unit, sizeof masked);
    if (masked.cluster.level == masked.cluster.seen[0].reserved) // else the hash must show damage
        masked.cluster.level = min_u32(masked.cluster.level, SNAPSHOT_MASK_LEVEL);
    return hash_bytes(sum, &masked, sizeof masked);
}

// ---------------------------------------------------------------- surveying

static void survey_unit(struct machine_survey *survey, uint32_t what, const uint8_t *content) {
    struct snapshot_stream_header header;
    struct machine_cluster cluster;
    if (what == SNAPSHOT_HEAD) {
        memcpy(&header, content, sizeof header);
        survey->has_later_format |= header.format > SNAPSHOT_ENCODED;
    } else if (what == SNAPSHOT_CLUSTER) {
        memcpy(&cluster, content, sizeof cluster);
        survey->level = max_u32(survey->level, snapshot_level_of(&cluster));
    }
}

struct machine_survey machine_survey_stream(const void *stream, uint64_t bytes) {
    struct machine_survey survey = {0};
    struct snapshot_mark mark = {0};
    const uint8_t *at = stream;
    uint64_t sum = 0;
    bool inside = false; // a part
    for (; bytes >= sizeof mark; at += unit_length(&mark), bytes -= unit_length(&mark)) {
        memcpy(&mark, at, sizeof mark);
        if (!inside && unit_is_padding(&mark)) continue;
        if (unit_length(&mark) > bytes || inside == (mark.what == SNAPSHOT_HEAD)) return survey;
        survey_unit(&survey, mark.what, at + sizeof mark);
        inside = mark.what != SNAPSHOT_END;
        if (!inside && (mark.slot != 0 || memcmp(at + sizeof mark, &sum, sizeof sum) != 0))
            return survey;
        sum = inside ? unit_hash(sum, at, unit_length(&mark)) : 0;
    }
    survey.is_whole = bytes == 0 && mark.what == SNAPSHOT_END;
    return survey;
}
