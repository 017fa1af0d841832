// conclave lock: holds a lock while a command runs, or until a signal.
#include <string.h>

#include "hold.h"
#include "subcommands.h"

struct lock_options {
    struct hold hold;
    bool shared;
    uint64_t permits; // 0: a lock, not a semaphore
};

static const struct option_spec options[] = {
    {0, "shared", NULL, OPTION_FLAG, offsetof(struct lock_options, shared), 0, 0,
     "hold the lock together with other --shared holders; clients without --shared wait for all of "
     "them"},
    {0, "permits", "N", OPTION_NUMBER, offsetof(struct lock_options, permits), 1, UINT16_MAX,
     "use NAME as a semaphore with up to N holders; all clients must use the same N"},
    HOLD_OPTIONS,
    {0},
};

// flock(1) takes its command without "--". Here that command would be the name of a second lock,
// and would never run.
static bool is_forgotten_command(const struct words *words) {
    if (words->command || words->count < 2 || command_find(words->word[1]) != 0) return false;
    output_error("usage",
                 "'%s' is a command, but here it would be the name of a second lock. Put -- before "
                 "the command: conclave lock %s -- %s",
                 words->word[1], words->word[0], words->word[1]);
    return true;
}

static bool options_fit(const struct lock_options *lock, const struct words *words) {
    if (is_forgotten_command(words)) return false;
    for (int i = 0; i < words->count; i++) {
        if (!check_name(words->word[i])) return false;
        for (int j = 0; j < i; j++) {
            if (strcmp(words->word[i], words->word[j]) != 0) continue;
            return usage_refuse("Lock '%s' is named twice: name each lock once.", words->word[i]);
        }
    }
    if (lock->shared && lock->permits)
        return usage_refuse(
            "--shared and --permits cannot be combined: a name is either a lock or a semaphore.");
    if (words->count > CONCLAVE_ALL_MAX)
        return usage_refuse("At most %d locks can be acquired together: use fewer locks, each of "
                            "which protects more.",
                            CONCLAVE_ALL_MAX);
    if (words->count > 1 && (lock->shared || lock->permits))
        return usage_refuse("Several names can only be locked exclusively: leave out --shared "
                            "and --permits, or run one conclave lock inside another.");
    return true;
}

static int run_lock(struct cli *cli, struct args *args) {
    struct lock_options lock = {
        .hold = {HOLD_DEFAULTS, .cli = cli, .kind = "Lock", .space = CONCLAVE_SPACE_LOCK,
                 .variable = "CONCLAVE_LOCK", .holder_subcommand = "holders",
                 .settings = "mode or number of permits", .settings_subcommand = "holders"},
    };
    struct words words;
    int ends = hold_read(&lock.hold, args, &words);
    if (ends >= 0) return ends;
    if (!options_fit(&lock, &words)) return hold_exit(&lock.hold, EXIT_USAGE);
    lock.hold.names = words.word;
    lock.hold.name_count = words.count;
    lock.hold.wanted.kind = lock.shared    ? CONCLAVE_SHARED
                            : lock.permits ? CONCLAVE_PERMIT
                                           : CONCLAVE_EXCLUSIVE;
    lock.hold.wanted.permits = (uint32_t)lock.permits;
    return hold_run(&lock.hold);
}

const struct subcommand subcommand_lock = {
    .name = "lock",
    .words = "NAME... [-- CMD]",
    .summary = "run CMD while holding a lock, or just hold it",
    .options = options,
    .help = hold_help,
    .example = "  $ conclave lock nightly-backup --ttl 10s --wait 1m -- ./backup.sh /srv\n"
               "  $ conclave lock accounts/7 accounts/12 -- ./transfer.sh    # both, or none\n"
               "  $ conclave lock downloads --permits 4 -- ./download.sh     # four at a time\n"
               "  $ TOKEN=$(conclave lock deploy --detach --ttl 30m --note 'release 4.2')\n",
    .exits = HOLD_EXITS,
    .run = run_lock,
};
