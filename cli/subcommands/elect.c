// conclave elect: leads while a command runs, or until a signal.
#include <limits.h>

#include "hold.h"
#include "subcommands.h"

#define LOOK_EVERY_MS 50u // during --hold-off: whether the leader is still there

struct elect {
    struct hold hold;
    unsigned policy; // enum conclave_policy; UINT_MAX: not given
    uint64_t priority;
    uint64_t hold_off_ms;
    struct value_source source;
    struct value value;
};

static const struct option_spec options[] = {
    {0, "policy", "fifo|priority|preempt", OPTION_CHOICE, offsetof(struct elect, policy), 0, 0,
     "who leads next. fifo (default): the first in the queue. priority (default with --priority): "
     "the highest priority, when nobody leads. preempt: the highest priority at once, even if "
     "another candidate leads. All candidates must use the same policy"},
    {0, "priority", "P", OPTION_NUMBER, offsetof(struct elect, priority), 0, UINT32_MAX,
     "a candidate with a higher priority leads first (default 0)"},
    {0, "hold-off", "DURATION", OPTION_MS, offsetof(struct elect, hold_off_ms), 0,
     CONCLAVE_TTL_MS_MAX,
     "with --policy preempt: wait this long before replacing a leader, so that a candidate that "
     "keeps failing does not disturb it all the time. If nobody leads, the candidate leads at "
     "once"},
    VALUE_OPTIONS(struct elect),
    HOLD_OPTIONS,
    {0},
};

// Does not campaign while that would replace a leader, until --hold-off is over.
static enum conclave_status hold_off(struct hold *hold, uint64_t end_ms) {
    const struct elect *elect = (const struct elect *)hold; // its first member
    const struct conclave_claim *leader = &hold->getting.first_claim;
    uint64_t over_ms = loop_now_ms() + elect->hold_off_ms;
    for (uint64_t now_ms; (now_ms = loop_now_ms()) < over_ms && !hold->end_signal;) {
        if (hold->lost) return CONCLAVE_LEASE_EXPIRED;
        hold->getting = (struct outcome){0};
        enum conclave_status status = conclave_election_holders_start(
            hold->cli->handle, hold->names[0], outcome_told, &hold->getting);
        status = outcome_wait(&hold->getting, &hold->loop, status, UINT64_MAX, &hold->end_signal);
        if (status == CONCLAVE_OK && (leader->lease == 0 || leader->priority >= elect->priority))
            break;
        if (hold->wait_ms == 0) {
            hold->token = leader->token;
            return status == CONCLAVE_OK ? CONCLAVE_WOULD_BLOCK : status;
        }
        if (now_ms >= end_ms) return CONCLAVE_WAIT_TIMEOUT;
        struct outcome pause = {0};
        if (!hold->end_signal)
            (void)outcome_wait(&pause, &hold->loop, CONCLAVE_OK, now_ms + LOOK_EVERY_MS,
                               &hold->end_signal);
    }
    return CONCLAVE_OK;
}

static bool options_fit(struct elect *elect, const struct words *words) {
    if (elect->policy == UINT_MAX)
        elect->policy = elect->priority ? CONCLAVE_PRIORITY : CONCLAVE_FIFO;
    if (elect->policy == CONCLAVE_FIFO && elect->priority)
        return usage_refuse("--policy fifo ignores priorities: leave out --policy or --priority.");
    if (elect->hold_off_ms && elect->policy != CONCLAVE_PREEMPT)
        return usage_refuse("--hold-off needs --policy preempt: with other policies, no "
                            "candidate replaces a leader.");
    return check_name(words->word[0]) && read_value(words, 1, elect->source, &elect->value);
}

static int run_elect(struct cli *cli, struct args *args) {
    struct elect elect = {
        .hold = {HOLD_DEFAULTS, .cli = cli, .kind = "Leadership of",
                 .space = CONCLAVE_SPACE_ELECTION, .variable = "CONCLAVE_ELECTION",
                 .holder_subcommand = "leader", .settings = "policy",
                 .settings_subcommand = "holders --election", .prepare = hold_off},
        .policy = UINT_MAX,
    };
    struct words words;
    int ends = hold_read(&elect.hold, args, &words);
    if (ends >= 0) return ends;
    if (!options_fit(&elect, &words)) return hold_exit(&elect.hold, EXIT_USAGE);
    elect.hold.names = words.word;
    elect.hold.name_count = 1;
    elect.hold.wanted = (struct conclave_grant_options){
        .kind = CONCLAVE_LEADERSHIP,
        .policy = (enum conclave_policy)elect.policy,
        .priority = (uint32_t)elect.priority,
        .value = elect.value.bytes,
        .value_length = elect.value.length,
    };
    return hold_run(&elect.hold);
}

const struct subcommand subcommand_elect = {
    .name = "elect",
    .words = "NAME VALUE [-- CMD]",
    .summary = "run CMD while leading, or just lead",
    .options = options,
    .help = hold_help,
    .example = "  $ conclave elect scheduler \"$(hostname)\" -- ./scheduler\n"
               "  $ conclave elect db 10.0.0.5 --priority 10 --policy preempt -- ./primary\n",
    .exits = HOLD_EXITS,
    .run = run_elect,
};
