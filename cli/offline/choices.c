// What the operator must choose before a restore or a recovery. See loss.h.
#include <time.h>

#include "clocks.h"
#include "loss.h"

#define WAIT_TOLD_NS (3 * SECOND_NS)

enum choice { LOCKS, CREDENTIALS, SMALL_TOKENS, TOKENS_AHEAD, OUTDATED, CHOICES };

static const struct {
    const char *option;
    const char *answers[2]; // for the printed commands. The second can be NULL
    const char *why;        // in lines
} choices[CHOICES] = {
    [LOCKS] =
        {"--lock-delay DURATION",
         {"--lock-delay 1d1m", "--lock-delay 0s"},
         "Clients may hold locks that this data lacks, and those would get a second holder.\n"
         "The new cluster grants no lock for DURATION. Give the longest TTL in use, also of\n"
         "detached locks. 1d1m covers every lock that was not taken under a longer lease.\n"
         "Give 0s if all holders have stopped. 'conclave cluster open-locks' ends a delay early."},
    [CREDENTIALS] =
        {"--revoke-credentials or --keep-credentials",
         {"--revoke-credentials", "--keep-credentials"},
         "Credentials that were revoked after this data was written would work again.\n"
         "The first option revokes all except those of nodes, and you need the key of the\n"
         "CA to issue new ones. Choose the second if none were revoked, or if the cluster\n"
         "is open."},
    [SMALL_TOKENS] =
        {"--above TOKEN",
         {"--above TOKEN"},
         "With small numbers, tokens do not come from the date, so they could repeat.\n"
         "Replace TOKEN with the highest token or revision that a client has seen."},
    [TOKENS_AHEAD] =
        {"--above TOKEN",
         {"--above TOKEN"},
         "The data is ahead of this machine's clock, so tokens could fall. If the date here\n"
         "is wrong, correct it instead. Otherwise replace TOKEN with the highest token or\n"
         "revision that a client has seen, or that the old nodes have warned of."},
    [OUTDATED] = {"--accept-outdated",
                  {"--accept-outdated"},
                  "The backup was saved without a leader, so it can also lack changes that were\n"
                  "confirmed before its date."},
};

static struct first_number first_number_now(const struct loss *loss) {
    struct number_facts facts = {.written_s = loss->written_s,
                                 .above = loss->given.above,
                                 .are_small = loss->has_small_numbers};
    for (uint32_t i = 0; i < loss->group_count; i++) {
        facts.number = max_u64(facts.number, loss->groups[i].number + loss->groups[i].leases);
        facts.has_old_gateways |= loss->groups[i].has_old_gateways;
    }
    return first_number_choose(&facts, clock_read_ns(CLOCK_REALTIME));
}

// A bit for each enum choice.
static unsigned find_missing(const struct loss *loss) {
    const struct loss_options *given = &loss->given;
    enum number_doubt doubt = given->above == 0 ? first_number_now(loss).doubt : NUMBER_DOUBT_NONE;
    return (unsigned)(given->lock_delay_ms == LOCK_DELAY_NOT_GIVEN) << LOCKS |
           (unsigned)(loss->may_be_secure && !given->revokes && !given->keeps) << CREDENTIALS |
           (unsigned)(doubt == NUMBER_DOUBT_SMALL) << SMALL_TOKENS |
           (unsigned)(doubt == NUMBER_DOUBT_AHEAD) << TOKENS_AHEAD |
           (unsigned)(loss->may_be_outdated && !given->accepts_outdated) << OUTDATED;
}

// ---------------------------------------------------------------- the complete commands

// Quoted for a shell. Bytes that could harm a terminal need the form $'...'.
static void write_word(FILE *out, const char *word) {
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "_-+=.,:/@%";
    size_t length = strlen(word), shown = 0;
    if (length > 0 && strspn(word, plain) == length) {
        (void)fprintf(out, " %s", word);
        return;
    }
    for (size_t step; shown < length && (step = shown_character(word + shown, length - shown)) > 0;)
        shown += step;
    (void)fputs(shown == length ? " '" : " $'", out);
    for (const unsigned char *c = (const unsigned char *)word; *c != 0; c++) {
        if (shown < length && strchr(plain, *c) == NULL)
            (void)fprintf(out, "\\%03o", *c);
        else if (*c == '\'')
            (void)fputs("'\\''", out);
        else
            (void)fputc(*c, out);
    }
    (void)fputc('\'', out);
}

// `seconds` has a bit for each choice that gets its second answer. The caller frees the result.
static char *complete_command(const struct cli *cli, const struct loss *loss, unsigned missing,
                              unsigned seconds) {
    char *text, **word = cli->line;
    size_t length;
    FILE *out = allocated(open_memstream(&text, &length));
    (void)fputs("conclave", out);
    for (; *word != NULL && strcmp(*word, "--") != 0; word++) write_word(out, *word);
    for (unsigned i = 0; i < CHOICES; i++)
        if (missing >> i & 1) (void)fprintf(out, " %s", choices[i].answers[seconds >> i & 1]);
    if (loss->lacks_yes) (void)fputs(" --yes", out);
    for (; *word != NULL; word++) write_word(out, *word);
    if (fclose(out) != 0) output_no_memory();
    return text;
}

// ---------------------------------------------------------------- refusing

// Writes lines for people, or one line for JSON.
static void explain(FILE *out, unsigned missing) {
    bool has_lines = output_manner.format != OUTPUT_JSON;
    for (unsigned i = 0; i < CHOICES; i++) {
        if (!(missing >> i & 1)) continue;
        (void)fprintf(out, has_lines ? "\n  %s\n" : " %s:", choices[i].option);
        for (const char *line = choices[i].why; *line != 0; line += *line == '\n') {
            int length = (int)strcspn(line, "\n");
            (void)fprintf(out, has_lines ? "      %.*s\n" : " %.*s", length, line);
            line += length;
        }
    }
}

static void list_commands(FILE *out, const struct cli *cli, const struct loss *loss,
                          unsigned missing) {
    bool has_lines = output_manner.format != OUTPUT_JSON;
    unsigned open = missing & (1u << LOCKS | 1u << CREDENTIALS); // these have two answers
    (void)fprintf(out, has_lines ? "\n%s\n" : " %s", open != 0 ? "Run one of these:" : "Run:");
    for (unsigned seconds = 0; seconds <= open; seconds++) {
        if (seconds & ~open) continue;
        char *command = complete_command(cli, loss, missing, seconds);
        (void)fprintf(out, has_lines ? "  %s\n" : " `%s`", command);
        free(command);
    }
}

// `cli` is NULL if no commands are wanted.
static void print_choices(const char *kind, const char *lead, const struct cli *cli,
                          const struct loss *loss, unsigned missing) {
    char *text;
    size_t length;
    FILE *out = allocated(open_memstream(&text, &length));
    explain(out, missing);
    if (cli != NULL) list_commands(out, cli, loss, missing);
    if (fclose(out) != 0) output_no_memory();
    output_error(kind, "%s%s", lead, output_manner.format == OUTPUT_JSON ? text : "");
    if (output_manner.format != OUTPUT_JSON) (void)fputs(text, stderr);
    free(text);
}

enum exit_status choices_require(const struct cli *cli, const struct loss *loss) {
    if (loss->given.revokes && loss->given.keeps)
        return usage_error("Give either --revoke-credentials or --keep-credentials, not both.");
    unsigned missing = find_missing(loss);
    if (missing == 0) return EXIT_DONE;
    print_choices("usage",
                  "Nothing was changed. The data does not show what happened after it was written, "
                  "so you must choose:",
                  cli, loss, missing);
    return EXIT_USAGE;
}

void choices_preview(const struct loss *loss) {
    unsigned missing = find_missing(loss);
    if (missing != 0)
        print_choices("note", "Without --dry-run, you must also choose:", NULL, loss, missing);
}

// ---------------------------------------------------------------- the plan

struct recovery_plan choices_make_plan(const struct loss *loss) {
    const struct first_number first = first_number_now(loss);
    if (first.wait_ns > WAIT_TOLD_NS)
        output_error("note",
                     "Waiting %" PRIu64 " s until the clock has reached the first token. The old "
                     "cluster began only minutes before this data was written, and release 0.8.0 "
                     "or its gateways took part.",
                     (uint64_t)(first.wait_ns / SECOND_NS + 1));
    struct timespec rest = {(time_t)(first.wait_ns / SECOND_NS), (long)(first.wait_ns % SECOND_NS)};
    while (nanosleep(&rest, &rest) != 0) continue;
    return (struct recovery_plan){.closed_ms = loss->given.lock_delay_ms,
                                  .first = first.least,
                                  .revoked_s = loss->given.revokes ? (uint64_t)time(NULL) : 0};
}
