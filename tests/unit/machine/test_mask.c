// Streams for backups: masking their level, and checking those of later releases.
#include "fixture.h"
#include "machine/state/state.h"

static const struct machine_limits limits = {
    .sessions = 4, .leases = 8, .locks = 4, .claims = 8, .keys = 64, .pieces = 3000};

#define LEVEL_AT (2 * sizeof(struct snapshot_mark) + sizeof(struct snapshot_stream_header))

static void add_part(struct parts *parts) {
    parts_begin(parts, lab, &(struct machine_merging){.postpone = true});
    while (stream_pull(&parts->stream, lab)) continue;
    parts_end(parts, lab, true);
}

static struct machine_cluster *cluster_at(const struct stream *stream, uint32_t part_offset) {
    return (void *)(stream->bytes + part_offset + LEVEL_AT);
}

// An upgrade from the first format. A value in the events looks like the beginning of a part.
static struct stream upgraded_stream(uint32_t *last_part) {
    struct parts parts = {0};
    open_lab(&limits, 2);
    for (char name[] = "a"; name[0] <= 'z'; name[0]++) OK(put(lab, &client, name, name));
    (void)must_hold(lab, &client, "lock", grant(lab, &client, 1000));
    add_part(&parts);
    lab_raise(lab, 0);
    add_part(&parts);
    struct stream own = stream_of(lab);
    OK(client_do(
        lab, &client,
        (struct ask){WIRE_OP_PUT, .name = "8 bytes.", .value = own.bytes, .value_length = 512}));
    stream_free(&own);
    *last_part = parts.stream.length + PARTS_PADDING;
    add_part(&parts);
    return parts.stream;
}

static void a_masked_stream_has_level_12_and_the_same_state(void **state) {
    static struct machine_mask mask;
    for (uint32_t block = 8; block <= 4096; block *= 8) {
        uint32_t last_part;
        struct stream stream = upgraded_stream(&last_part);
        assert_int_equal(cluster_at(&stream, last_part)->level, FEATURE_LEVEL_NEWEST);
        mask.next = mask.count = 0;
        for (uint32_t at = 0; at < stream.length; at += block)
            for (uint32_t again = 0; again < 2; again++)
                machine_mask_block(&mask, at, stream.bytes + at,
                                   min_u32(block, stream.length - at));
        assert_int_equal(mask.count, 3);
        assert_int_equal(cluster_at(&stream, 0)->level, 2);
        assert_int_equal(cluster_at(&stream, last_part)->level, 12);
        struct machine_survey survey = machine_survey_stream(stream.bytes, stream.length);
        assert_true(survey.is_whole && survey.level == FEATURE_LEVEL_NEWEST);
        struct lab *restored = lab_restored(&limits, &stream);
        assert_equal_machines(lab, restored);
        lab_close(restored);
        stream_free(&stream);
    }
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
        TEST(a_masked_stream_has_level_12_and_the_same_state),
        TEST(a_survey_finds_each_wrong_bit_and_each_missing_end),
        TEST(the_mask_hides_no_damage_of_the_level),
    };
    return cmocka_run_group_tests_name("machine_mask", tests, NULL, NULL);
}
