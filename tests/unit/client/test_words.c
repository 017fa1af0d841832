// Arguments of the command line: durations, values, quotes, transactions, and misspelled words.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "args.h"
#include "suggest.h"
#include "txn_text.h"
#include "values.h"

// ---------------------------------------------------------------- durations

static void printed_durations_can_be_read_again(void **state) {
    static const uint64_t times_ms[] = {0,       1,        999,       1000,      1500,
                                        59900,   60000,    61000,     245000,    3600000,
                                        3660000, 86400000, 172800000, 176400000, 8640000000};
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        char text[DURATION_BYTES];
        uint64_t ms = UINT64_MAX;
        assert_true(parse_duration("it", duration_text(times_ms[i], text), 0, UINT64_MAX, &ms));
        assert_int_equal(ms, times_ms[i]);
    }
}

static void common_forms_of_durations_are_accepted(void **state) {
    static const struct {
        const char *text;
        uint64_t ms;
    } good[] = {{"500ms", 500},     {"1.5s", 1500},    {"0.001s", 1},        {"90s", 90000},
                {"1h30m", 5400000}, {"2d", 172800000}, {"1m5s250ms", 65250}, {"1.5h", 5400000}};
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        uint64_t ms;
        assert_true(parse_duration("it", good[i].text, 0, UINT64_MAX, &ms));
        assert_int_equal(ms, good[i].ms);
    }
    static const char *const bad[] = {"",
                                      "5",
                                      "s",
                                      "5 s",
                                      "-5s",
                                      "5s1h",
                                      "1m1m",
                                      "1.s",
                                      ".5s",
                                      "5sm",
                                      "5min",
                                      "1e3s",
                                      "99999999999999999999s",
                                      "18446744073709551615d"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        uint64_t ms;
        assert_false(parse_duration("it", bad[i], 0, 1000000, &ms));
    }
}

// ---------------------------------------------------------------- values

static void integers_have_64_bits_and_a_sign(void **state) {
    int64_t number;
    assert_true(integer_of("-9223372036854775808", &number));
    assert_true(number == INT64_MIN);
    assert_true(integer_of("+9223372036854775807", &number));
    assert_true(number == INT64_MAX);
    assert_false(integer_of("9223372036854775808", &number));
    assert_false(integer_of("-9223372036854775809", &number));
    assert_false(integer_of("--5", &number));
    assert_false(integer_of("", &number));
    assert_false(integer_of("-", &number));
}

static void hexadecimal_values_are_whole_bytes(void **state) {
    struct value value;
    assert_true(bytes_of_hex("00 fF\n0a", 8, value.bytes, VALUE_BYTES_MAX, &value.length));
    assert_int_equal(value.length, 3);
    assert_memory_equal(value.bytes, "\x00\xff\x0a", 3);
    assert_true(bytes_of_hex("", 0, value.bytes, VALUE_BYTES_MAX, &value.length));
    assert_int_equal(value.length, 0);
    assert_false(bytes_of_hex("0", 1, value.bytes, VALUE_BYTES_MAX, &value.length));
    assert_false(bytes_of_hex("0g", 2, value.bytes, VALUE_BYTES_MAX, &value.length));
    assert_false(bytes_of_hex("00\0", 3, value.bytes, VALUE_BYTES_MAX, &value.length));
    char longest[2 * VALUE_BYTES_MAX + 2];
    memset(longest, '7', sizeof longest);
    assert_true(
        bytes_of_hex(longest, 2 * VALUE_BYTES_MAX, value.bytes, VALUE_BYTES_MAX, &value.length));
    assert_false(bytes_of_hex(longest, 2 * VALUE_BYTES_MAX + 2, value.bytes, VALUE_BYTES_MAX,
                              &value.length));
}

// Reads the only word of a command line, which may come after "--".
static bool value_of(const char *text, struct value_source source, bool after_dashes,
                     struct value *value) {
    char *word = strdupa(text);
    const struct words words = {.word = &word, .count = 1, .before_dashes = !after_dashes};
    return read_value(&words, 0, source, value);
}

static void an_at_sign_names_a_file_and_two_are_one(void **state) {
    const struct value_source plain = {0}, from_file = {.from_file = true};
    struct value value;
    char path[] = "@/tmp/conclave-words.XXXXXX";
    int file = mkstemp(path + 1);
    assert_int_equal(write(file, "a\0b\n", 4), 4);
    assert_true(value_of(path, plain, false, &value));
    assert_int_equal(value.length, 4);
    assert_memory_equal(value.bytes, "a\0b\n", 4);
    assert_false(value_of(path, plain, true, &value));
    assert_false(value_of(path, from_file, false, &value));
    assert_true(value_of(path + 1, from_file, true, &value));
    assert_int_equal(value.length, 4);
    (void)close(file);
    (void)unlink(path + 1);
    assert_false(value_of(path, plain, false, &value));
    assert_true(value_of("@@home", plain, false, &value));
    assert_string_equal(value.bytes, "@home");
}

static void a_value_after_dashes_is_literal_or_refused(void **state) {
    static const char *const texts[] = {"-", "@", "@/dev/null", "@@home", "", "--", "-x", "a@b"};
    struct value value;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(value_of(texts[i], (struct value_source){0}, true, &value), i >= 4);
        if (i >= 4) assert_string_equal(value.bytes, texts[i]);
        for (int after_dashes = 0; after_dashes < 2; after_dashes++) {
            assert_true(
                value_of(texts[i], (struct value_source){.literal = true}, after_dashes, &value));
            assert_string_equal(value.bytes, texts[i]);
        }
    }
    assert_false(value_of("/dev/null", (struct value_source){true, true}, false, &value));
}

// ---------------------------------------------------------------- quotes

static struct tokens read_words(const char *text, bool good) {
    struct tokens tokens;
    assert_int_equal(tokens_read(&tokens, text, strlen(text), ";"), good);
    return tokens;
}

static void words_are_split_like_in_a_shell(void **state) {
    struct tokens tokens =
        read_words("a 'b c' \"d\\te\\x41\\0\";f\\ g '' h'i'\"j\" # no\n k#l", true);
    static const char *const words[] = {"a", "b c", "d\teA", "f g", "", "hij", "k#l"};
    assert_int_equal(tokens.count, sizeof words / sizeof *words);
    for (int i = 0; i < tokens.count; i++) assert_string_equal(tokens.list[i].text, words[i]);
    assert_int_equal(tokens.list[2].length, 5); // including its zero
    assert_true(tokens.list[1].quoted && !tokens.list[0].quoted);
    assert_int_equal(tokens.list[6].line, 2);
    assert_int_equal(tokens.list[6].column, 2);
    tokens_free(&tokens);
}

static void an_unclosed_quote_is_reported_with_its_place(void **state) {
    struct tokens tokens = read_words("a\nю 'b", false);
    assert_int_equal(tokens.line, 2);
    assert_int_equal(tokens.column, 3); // characters, not bytes
    tokens_free(&tokens);
    static const char *const bad[] = {"\"\\x4\"", "a\\", "\"", "\"a\\"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        tokens = read_words(bad[i], false);
        assert_non_null(tokens.trouble);
        tokens_free(&tokens);
    }
}

// ---------------------------------------------------------------- transactions

static bool reads(const char *text, struct txn_text *txn, int *column) {
    struct tokens tokens = read_words(text, true);
    bool good = txn_text_read(txn, &tokens, false);
    *column = txn->where ? txn->where->column : 0;
    tokens_free(&tokens);
    return good;
}

static void each_form_of_a_transaction_is_read(void **state) {
    static const struct {
        const char *text;
        int compares, thens, elses;
    } good[] = {
        {"put a b", 0, 1, 0},
        {"then put a b; get a", 0, 2, 0},
        {"put a b lease 7 get lease", 0, 2, 0}, // a name may be any word
        {"if version a = 1 and revision b < 2 and value c != d then get a", 3, 1, 0},
        {"if lock l = 5 and leader e = 6 and exists a and missing b then del a else get a get b", 4,
         1, 2},
        {"if exists then then get else else add if -5", 1, 1, 1},
        {"if exclusive l = 5 then put exclusive 1", 1, 1, 0},
        {"create a 1 and replace b 2", 0, 2, 0},
    };
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        struct txn_text txn;
        int column;
        assert_true(reads(good[i].text, &txn, &column));
        assert_int_equal(txn.condition_count, good[i].compares);
        assert_int_equal(txn.then_count, good[i].thens);
        assert_int_equal(txn.else_count, good[i].elses);
        for (int k = 0; k < good[i].compares + good[i].thens + good[i].elses; k++)
            assert_int_equal(txn.steps[k].flags != 0, k >= good[i].compares + good[i].thens);
    }
}

static void errors_in_a_transaction_name_the_place(void **state) {
    static const struct {
        const char *text;
        int column; // 0: at the end
    } bad[] = {{"", 0},
               {"if", 0},
               {"frob a", 1},
               {"if frob a", 4},
               {"if version a then", 14},
               {"if version a = b then", 16},
               {"if lock a > 5 then", 11},
               {"if exclusive a != 5 then", 16},
               {"if exists a get b", 13},
               {"put a", 0},
               {"put '' b", 5},
               {"add a b", 7},
               {"get a else get b else get c", 18},
               {"'put' a b", 1}};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        struct txn_text txn;
        int column;
        assert_false(reads(bad[i].text, &txn, &column));
        assert_true(txn.trouble[0]);
        assert_int_equal(column, bad[i].column);
    }
}

// ---------------------------------------------------------------- misspelled words

static const char *meant(const char *word) {
    static const char *const subcommands[] = {"lock",   "leader", "holders",
                                              "status", "watch",  "timeout"};
    struct suggestion near = {.word = word};
    for (size_t i = 0; i < sizeof subcommands / sizeof *subcommands; i++)
        suggest_consider(&near, subcommands[i]);
    return suggest_best(&near);
}

static void misspelled_words_are_recognized(void **state) {
    assert_string_equal(meant("lokc"), "lock");
    assert_string_equal(meant("stats"), "status");
    assert_string_equal(meant("holder"), "holders");
    assert_string_equal(meant("tim"), "timeout");
    assert_null(meant("x"));
    assert_null(meant("frobnicate"));
    assert_null(meant("a-word-that-is-much-longer-than-any-subcommand"));
}

// ---------------------------------------------------------------- options

struct told {
    bool flag;
    uint64_t ms;
    unsigned choice;
};

static void options_can_follow_arguments_and_negative_numbers_are_not_options(void **state) {
    struct told told = {0};
    static const struct option_spec specs[] = {
        {'f', "flag", NULL, OPTION_FLAG, offsetof(struct told, flag), 0, 0, ""},
        {0, "ms", "DURATION", OPTION_MS, offsetof(struct told, ms), 0, 5000, ""},
        {'c', "choice", "one|two", OPTION_CHOICE, offsetof(struct told, choice), 0, 0, ""},
        {0},
    };
    char *line[] = {(char[]){"a"},         (char[]){"--ms=2s"},
                    (char[]){"-5"},        (char[]){"-"},
                    (char[]){"-ctwo"},     (char[]){"b"},
                    (char[]){"-f"},        (char[]){"--"},
                    (char[]){"--command"}, NULL};
    struct args args = {.count = 9, .words = line, .sets = {{specs, &told}}};
    struct words words;
    assert_true(args_read(&args, true, &words));
    assert_int_equal(words.count, 4);
    assert_string_equal(words.word[1], "-5");
    assert_string_equal(words.word[3], "b");
    assert_string_equal(words.command[0], "--command");
    assert_true(told.flag && told.ms == 2000 && told.choice == 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(printed_durations_can_be_read_again),
        cmocka_unit_test(common_forms_of_durations_are_accepted),
        cmocka_unit_test(integers_have_64_bits_and_a_sign),
        cmocka_unit_test(hexadecimal_values_are_whole_bytes),
        cmocka_unit_test(an_at_sign_names_a_file_and_two_are_one),
        cmocka_unit_test(a_value_after_dashes_is_literal_or_refused),
        cmocka_unit_test(words_are_split_like_in_a_shell),
        cmocka_unit_test(an_unclosed_quote_is_reported_with_its_place),
        cmocka_unit_test(each_form_of_a_transaction_is_read),
        cmocka_unit_test(errors_in_a_transaction_name_the_place),
        cmocka_unit_test(misspelled_words_are_recognized),
        cmocka_unit_test(options_can_follow_arguments_and_negative_numbers_are_not_options),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
