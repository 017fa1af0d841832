// See harness.h: takes snapshots and restores them in pieces.
#include "harness.h"

#define READ_BYTES 4096u

bool stream_pull(struct stream *stream, struct lab *lab) {
    if (stream->room - stream->length < READ_BYTES) {
        stream->room = stream->room * 2 + 4 * READ_BYTES;
        stream->bytes = realloc(stream->bytes, stream->room);
        assert_non_null(stream->bytes);
    }
    // The buffer has exactly this size, so that a sanitizer detects a write after its end.
    uint8_t *exact = malloc(READ_BYTES);
    assert_non_null(exact);
    uint32_t got = machine_snapshot_read(lab->machine, exact, READ_BYTES);
    assert_true(got <= READ_BYTES);
    memcpy(stream->bytes + stream->length, exact, got);
    free(exact);
    stream->length += got;
    return got > 0;
}

struct stream stream_of(struct lab *lab) {
    struct stream stream = {0};
    machine_snapshot_begin(lab->machine, NULL);
    assert_true(machine_snapshot_active(lab->machine));
    while (stream_pull(&stream, lab)) assert_true(stream.length < 1u << 30);
    machine_snapshot_end(lab->machine);
    assert_false(machine_snapshot_active(lab->machine));
    assert_true(stream.length > 0);
    return stream;
}

void stream_free(struct stream *stream) {
    free(stream->bytes);
    *stream = (struct stream){0};
}

void parts_begin(struct parts *parts, struct lab *lab, const struct machine_merging *rules) {
    parts->current = machine_snapshot_begin(lab->machine, rules);
    if (parts->stored == 0) return;
    memset(parts->stream.bytes + parts->stored, 0, PARTS_PADDING); // the last pull has left room
    parts->stream.length += PARTS_PADDING;
}

void parts_end(struct parts *parts, struct lab *lab, bool stored) {
    struct stream *stream = &parts->stream;
    machine_snapshot_end(lab->machine);
    if (!stored) {
        stream->length = parts->stored;
        return;
    }
    machine_snapshot_stored(lab->machine);
    if (parts->current.begins_merge && parts->stored > 0)
        parts->merge_from = parts->stored + PARTS_PADDING;
    if (parts->current.ends_merge) {
        stream->length -= parts->merge_from;
        memmove(stream->bytes, stream->bytes + parts->merge_from, stream->length);
    }
    parts->stored = stream->length;
}

bool lab_restore(struct lab *lab, const struct stream *stream, const uint32_t *pieces,
                 uint32_t piece_count) {
    memset(lab->slots, 0, lab->limits.claims * sizeof lab->slots[0]);
    lab->notice_count = 0;
    machine_restore_begin(lab->machine);
    uint32_t offset = 0;
    for (uint32_t i = 0; offset < stream->length; i++) {
        uint32_t take = pieces[i % piece_count];
        if (take > stream->length - offset) take = stream->length - offset;
        uint8_t *exact = malloc(take > 0 ? take : 1);
        assert_non_null(exact);
        memcpy(exact, stream->bytes + offset, take);
        bool good = machine_restore_write(lab->machine, exact, take);
        free(exact);
        if (!good) return false;
        offset += take;
    }
    bool good = machine_restore_end(lab->machine);
    assert_int_equal(lab->notice_count, 0); // nobody gets a notice again
    return good;
}

struct lab *lab_restored(const struct machine_limits *limits, const struct stream *stream) {
    static const uint32_t pieces[] = {1, 4096, 7, 63, 1000};
    struct lab *lab = lab_bare(limits);
    lab->silent = true;
    assert_true(lab_restore(lab, stream, pieces, sizeof pieces / sizeof pieces[0]));
    lab->index = machine_applied(lab->machine);
    lab->time_ns = machine_time(lab->machine);
    return lab;
}

struct lab *lab_restarted(struct lab *lab) {
    struct stream stream = stream_of(lab);
    struct lab *restored = lab_restored(&lab->limits, &stream);
    assert_equal_machines(lab, restored);
    restored->time_ns = lab->time_ns;
    stream_free(&stream);
    lab_close(lab);
    return restored;
}
