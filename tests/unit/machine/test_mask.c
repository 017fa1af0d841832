// Streams of other releases: the masked backups of earlier ones, and the units of later ones.
#include "fixture.h"
#include "machine/snapshot/snapshot.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 8, .locks = 4, .claims = 8, .keys = 64, .pieces = 3000};

#define LEVEL_AT (2 * sizeof(struct snapshot_mark) + sizeof(struct snapshot_stream_header))

static struct machine_cluster *cluster_at(const struct stream *stream, uint32_t part_offset) {
    return (void *)(stream->bytes + part_offset + LEVEL_AT);
}

static void a_masked_stream_has_the_same_state(void **state) {
    open_lab(&limits, FEATURE_LEVEL_OLDEST_SERVED);
    OK(put(lab, &client, "a", "value"));
    struct stream stream = stream_of(lab);
    cluster_at(&stream, 0)->level = SNAPSHOT_MASK_LEVEL;
    struct machine_survey survey = machine_survey_stream(stream.bytes, stream.length);
    assert_true(survey.is_whole);
    assert_int_equal(survey.level, FEATURE_LEVEL_OLDEST_SERVED);
    struct lab *restored = lab_restored(&limits, &stream);
    assert_equal_machines(lab, restored);
    lab_close(restored);
    stream_free(&stream);
}

// Release 0.8.0 reads and counts these lengths. A struct that grows must leave them as they are.
static void released_records_and_units_keep_their_lengths(void **state) {
    static const uint32_t records[] = {64, 1584, 56, 80, 80, 96, 1168, 168};
    for (uint32_t table = 0; table < sizeof records / sizeof *records; table++)
        assert_int_equal(record_bytes(table, 14), records[table]);
    static const struct {
        uint32_t what, bytes;
    } units[] = {{TABLE_PIECE, 64},       {TABLE_SESSION, 1320},   {TABLE_LEASE, 56},
                 {TABLE_LOCK, 80},        {TABLE_CLAIM, 80},       {TABLE_KEY, 96},
                 {SNAPSHOT_HEAD, 80},     {SNAPSHOT_CLUSTER, 240}, {SNAPSHOT_LINK, 40},
                 {SNAPSHOT_MEMBERS, 376}, {SNAPSHOT_NEWEST, 24},   {SNAPSHOT_LABEL, 80},
                 {SNAPSHOT_PLACE, 16},    {SNAPSHOT_CLOSED, 8},    {SNAPSHOT_END, 8},
                 {SNAPSHOT_FILLER, 0},    {SNAPSHOT_REVOKED, 0},   {SNAPSHOT_FORMER, 0}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        assert_int_equal(unit_length(&(struct snapshot_mark){units[i].what, 1}),
                         sizeof(struct snapshot_mark) + units[i].bytes);
}

static void a_survey_finds_each_wrong_bit_and_each_missing_end(void **state) {
    OK(put(lab, &client, "a", "value"));
    lab->machine->cluster.level++;
    struct stream stream = stream_of(lab);
    struct machine_survey survey = machine_survey_stream(stream.bytes, stream.length);
    assert_true(survey.is_whole && machine_survey_is_too_new(&survey) && !survey.has_later_format);
    for (uint32_t at = 0; at < stream.length; at++) {
        assert_false(machine_survey_stream(stream.bytes, at).is_whole);
        stream.bytes[at] ^= (uint8_t)(1 << at % 8);
        assert_false(machine_survey_stream(stream.bytes, stream.length).is_whole);
        stream.bytes[at] ^= (uint8_t)(1 << at % 8);
    }
    cluster_at(&stream, 0)->level = 12;
    assert_false(lab_restore(lab, &stream, &(uint32_t){4096}, 1));
    assert_true(machine_restore_is_too_new(lab->machine));
    stream_free(&stream);
}

// One wrong bit makes 13 of 12.
static void the_mask_hides_no_damage_of_the_level(void **state) {
    open_lab(&limits, SNAPSHOT_MASK_LEVEL);
    struct stream stream = stream_of(lab);
    cluster_at(&stream, 0)->level++;
    assert_false(lab_restore(lab, &stream, &(uint32_t){4096}, 1));
    stream_free(&stream);
}

SUITE(machine_mask) {
    const struct CMUnitTest tests[] = {
        TEST(a_masked_stream_has_the_same_state),
        TEST(released_records_and_units_keep_their_lengths),
        TEST(a_survey_finds_each_wrong_bit_and_each_missing_end),
        TEST(the_mask_hides_no_damage_of_the_level),
    };
    return cmocka_run_group_tests_name("machine_mask", tests, NULL, NULL);
}
