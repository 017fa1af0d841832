// conclave watch, observe: print changes when they happen.
//
// The library delivers all events in order, each of them once, even if packets are lost. With a
// command, events that arrive together are stored, and the command runs for each of them. Meanwhile
// no further events are requested. So a slow command only slows down its own watch, and does not
// fill the memory.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "hold.h"
#include "subcommands.h"

// A dead node delays a watch by about a second. This is longer than a minority of them can take.
#define LOST_MS 6000u
// The system does not start a command with a much longer variable.
#define VARIABLE_BYTES_MAX 65536u

#define CONFIRM_MS 1000u // between the reads of an observer

// A watch cannot tell a quiet election from a silent cluster, so `observe` also reads the leader.
struct observation {
    bool is_on;      // the first state was printed
    bool is_unknown; // so says the last line
    bool is_asking;
    uint64_t ask_ms; // when to read again
    uint64_t token;  // of the last state that was known. 0: nobody leads
    struct value value;
};

struct watch_options {
    bool prefix, lock, election, decision, present;
    uint64_t from, count;
    struct key_name name;
    struct cli *cli;
    char **command;
    struct loop loop;
    struct outcome reading; // observe: the present leader
    struct observation observed;
    struct records waiting; // events for which the command must still run
    uint64_t seen;
    uint64_t unread; // events whose value was gone
    int failed;      // exit status of the last command that failed
    bool over;
    uint64_t trouble_ms; // since then the handle has a problem. 0: it has none
    bool lost;           // the user was told of it
    enum conclave_status reason;
    uint64_t oldest; // oldest revision that is available, with CONCLAVE_COMPACTED
    uint64_t newest; // newest revision that was delivered
};

// ---------------------------------------------------------------- following

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    struct watch_options *watch = context;
    watch->over = true;
    watch->reason = status;
    watch->oldest = revision;
}

static int ended(const struct watch_options *watch) { // prints why; returns the exit status
    if (watch->reason != CONCLAVE_COMPACTED)
        return (int)cli_failed(watch->cli, "The watch ended", watch->reason);
    if (watch->present)
        return fail_with(EXIT_COMPACTED, "compacted",
                         "Some changes are no longer available, or the cluster was restored from a "
                         "backup or set up again. Run the watch again with --present.");
    if (watch->oldest <= watch->newest)
        return fail_with(
            EXIT_COMPACTED, "compacted",
            "The next revision of this cluster is only %ju, so the cluster was set up again or "
            "restored from a backup. Read the current state, then continue with --from %ju.",
            (uintmax_t)watch->oldest, (uintmax_t)watch->oldest);
    if (watch->oldest < watch->from)
        return fail_with(EXIT_COMPACTED, "compacted",
                         "Revision %ju does not exist yet: the next one is %ju.",
                         (uintmax_t)watch->from, (uintmax_t)watch->oldest);
    return fail_with(EXIT_COMPACTED, "compacted",
                     "Changes before revision %ju are no longer available: read the current state, "
                     "then continue with --from %ju.",
                     (uintmax_t)watch->oldest, (uintmax_t)watch->oldest);
}

// Runs the command for one event and waits for it. Returns the signal that arrived meanwhile and
// must end this program, or 0.
static int run_for(struct watch_options *watch, const struct cell *cells,
                   const struct column *columns) {
    for (size_t i = 0; columns[i].key; i++) {
        char variable[40] = "CONCLAVE_", number[24];
        for (size_t j = 0; columns[i].key[j]; j++) {
            variable[9 + j] = (char)(columns[i].key[j] - 'a' + 'A');
        }
        (void)snprintf(number, sizeof number, "%ju", (uintmax_t)cells[i].number);
        const char *text = cells[i].text ? cells[i].text : number;
        if (cells[i].present ? setenv(variable, text, 1) : unsetenv(variable)) output_no_memory();
    }
    pid_t process;
    int status, ending = 0,
                error = command_start(watch->command, &watch->loop.before, NULL, &process);
    if (error) {
        watch->failed = command_refuse(watch->command[0], error);
        return 0;
    }
    while (waitpid(process, &status, WNOHANG) == 0) {
        int came = loop_signal(&watch->loop);
        if (!came || came == SIGCHLD) continue;
        ending = came;
        struct posix_job job = job_of_this_process();
        if (!descendants_signal(came, watch->loop.typed ? REACH_OTHER_GROUPS : REACH_SESSION, &job))
            (void)kill(process, came);
    }
    if (status == 0 || ending) return ending;
    watch->failed = command_exit_status(status);
    output_error("command",
                 "Command '%s' failed with exit status %d, for the event '%s %s' at revision %ju.",
                 watch->command[0], watch->failed, cells[0].text, cells[1].text,
                 (uintmax_t)cells[3].number);
    return 0;
}

static int run_waiting(struct watch_options *watch) {
    struct records *waiting = &watch->waiting;
    int ending = 0;
    for (size_t i = 0; i < waiting->count && !ending; i++) {
        ending = run_for(watch, &waiting->cells[i * waiting->column_count], waiting->columns);
    }
    records_cut(waiting, 0);
    return ending;
}

// A watch follows one group only, because revisions of different groups can't be compared. The
// number of groups is known before the first event arrives.
static bool is_of_one_group(const struct watch_options *watch) {
    uint32_t groups = conclave_groups(watch->cli->handle);
    if (!watch->prefix || watch->cli->one_group || groups <= 1) return true;
    output_error("other_group",
                 "This cluster divides its names among %u groups, and a watch can only follow one "
                 "group: begin the prefix with a part in braces, for example {job7}/, or add "
                 "--group N, from 0 to %u.",
                 groups, groups - 1);
    return false;
}

// Without a word, a watch that has lost its cluster would look like one without events. Returns when
// to look again.
static uint64_t tell_of_contact(struct watch_options *watch) {
    const char *problem = conclave_problem(watch->cli->handle);
    if (!problem) {
        if (watch->lost) output_error("connected", "The cluster answers again.");
        watch->lost = false;
        watch->trouble_ms = 0;
        return UINT64_MAX;
    }
    if (watch->lost) return UINT64_MAX;
    if (watch->trouble_ms == 0) watch->trouble_ms = loop_now_ms();
    if (loop_now_ms() < watch->trouble_ms + LOST_MS) return watch->trouble_ms + LOST_MS;
    output_error("waiting",
                 "The watch has lost contact with the cluster, and keeps trying. %s If all nodes "
                 "have new addresses, start it again with these.",
                 problem);
    watch->lost = true;
    return UINT64_MAX;
}

static uint64_t confirm_leader(struct watch_options *watch);

// Waits until a signal arrives, --count is reached, or the watch ends. Returns the exit status, or
// -1 if the watch has ended.
static int wait_for_events(struct watch_options *watch) {
    while (!watch->over) {
        uint64_t confirm_ms = confirm_leader(watch), tell_ms = tell_of_contact(watch);
        int came = loop_wait(&watch->loop, confirm_ms < tell_ms ? confirm_ms : tell_ms);
        if (!is_of_one_group(watch)) return EXIT_REFUSED;
        int passed_on = run_waiting(watch); // a signal that the command got too
        if (passed_on || (came && came != SIGCHLD)) return EXIT_DONE;
        if (watch->count && watch->seen >= watch->count) return watch->failed;
        if (!output_flush()) return EXIT_SYSTEM;
    }
    return -1;
}

static enum conclave_status open_key_watch(struct watch_options *watch,
                                           const struct conclave_watch *wanted, uint64_t *id) {
    const struct conclave_keys_watch_options keys = {.name = watch->name.bytes,
                                                     .name_length = watch->name.length,
                                                     .prefix = wanted->prefix,
                                                     .present = watch->present,
                                                     .from = wanted->from,
                                                     .on_event = wanted->on_event,
                                                     .on_end = wanted->on_end,
                                                     .context = watch};
    return conclave_keys_watch(watch->cli->handle, &keys, id);
}

static int follow_watch(struct watch_options *watch, const struct conclave_watch *wanted) {
    uint64_t id;
    watch->over = false;
    enum conclave_status status = wanted->space == CONCLAVE_SPACE_KEY
                                      ? open_key_watch(watch, wanted, &id)
                                      : conclave_watch_open(watch->cli->handle, wanted, &id);
    if (status != CONCLAVE_OK) return (int)cli_failed(watch->cli, "Cannot start the watch", status);
    int exit_status = wait_for_events(watch);
    if (!watch->over) (void)conclave_watch_close(watch->cli->handle, id);
    return exit_status;
}

static int follow_decisions(struct watch_options *watch, const struct conclave_watch *wanted) {
    struct conclave_follower follower;
    enum conclave_status status =
        conclave_follower_start(watch->cli->handle, wanted->space, wanted->name, wanted->prefix,
                                &follower, wanted->on_event, wanted->on_end, watch);
    if (status != CONCLAVE_OK) return (int)cli_failed(watch->cli, "Cannot start the watch", status);
    int exit_status = wait_for_events(watch);
    if (!conclave_follower_stop(&follower)) cli_close(watch->cli); // an open read still uses it
    return exit_status;
}

// ---------------------------------------------------------------- watch

static const struct column columns[] = {
    {"event", NULL, COLUMN_TEXT, true},
    {"name", NULL, COLUMN_TEXT, true},
    {"space", NULL, COLUMN_TEXT, false},
    {"revision", NULL, COLUMN_NUMBER, false},
    {"version", NULL, COLUMN_NUMBER, false},
    {"token", NULL, COLUMN_NUMBER, false},
    {"lease", NULL, COLUMN_NUMBER, false},
    {"value", NULL, COLUMN_BYTES, false},
    {"length", NULL, COLUMN_NUMBER, .rare = true},
    {NULL, NULL, COLUMN_TEXT, false},
};

static bool fits_variable(const struct conclave_event *event) {
    if (output_manner.hex) return 2 * event->value_length <= VARIABLE_BYTES_MAX;
    return event->value_length == 0 || (event->value_length <= VARIABLE_BYTES_MAX &&
                                        !memchr(event->value, 0, event->value_length));
}

static void add_event(struct records *records, const struct conclave_event *event, bool raw) {
    static const char *const spaces[] = {[CONCLAVE_SPACE_LOCK] = "lock",
                                         [CONCLAVE_SPACE_ELECTION] = "election",
                                         [CONCLAVE_SPACE_KEY] = "key",
                                         [CONCLAVE_SPACE_DECISION] = "decision"};
    struct cell *cells = records_add(records);
    bool lacks_value = event->what == CONCLAVE_PUT_UNREAD || (raw && !fits_variable(event));
    bool is_unread = lacks_value && event->space == CONCLAVE_SPACE_KEY;
    cell_text(&cells[0], conclave_what_name(is_unread ? CONCLAVE_PUT_UNREAD : event->what));
    char *name = output_name(event->name, event->name_length);
    (raw ? cell_raw : cell_text)(&cells[1], name);
    free(name);
    cell_text(&cells[2], spaces[event->space]);
    cell_number(&cells[3], event->revision);
    if (event->version) cell_number(&cells[4], event->version);
    bool granted = event->space == CONCLAVE_SPACE_LOCK || event->space == CONCLAVE_SPACE_ELECTION;
    if (granted) cell_number(&cells[5], event->token);
    if (event->lease) cell_number(&cells[6], event->lease);
    bool valued = event->space != CONCLAVE_SPACE_LOCK && event->what != CONCLAVE_DELETED;
    if (!valued) return;
    if (lacks_value) {
        cell_number(&cells[8], event->value_length + event->unread_length);
    } else if (raw && !output_manner.hex) {
        cell_raw(&cells[7], event->value ? event->value : "");
    } else {
        cell_bytes(&cells[7], event->value, event->value_length);
    }
}

static void on_event(void *context, const struct conclave_event *event) {
    struct watch_options *watch = context;
    if (watch->count && watch->seen >= watch->count) return;
    if (event->revision > watch->newest) watch->newest = event->revision;
    watch->seen++;
    if (event->what == CONCLAVE_PUT_UNREAD) {
        watch->unread++;
        output_error("compacted", "The value of revision %ju was replaced before it could be read.",
                     (uintmax_t)event->revision);
    }
    if (watch->command) {
        add_event(&watch->waiting, event, true);
        return;
    }
    struct records records;
    records_begin(&records, columns);
    add_event(&records, event, false);
    cli_print_lines(&records);
}

static const struct option_spec options[] = {
    {0, "prefix", NULL, OPTION_FLAG, offsetof(struct watch_options, prefix), 0, 0,
     "watch all names that begin with NAME; without NAME, all names"},
    {0, "lock", NULL, OPTION_FLAG, offsetof(struct watch_options, lock), 0, 0,
     "watch locks instead of keys"},
    {0, "election", NULL, OPTION_FLAG, offsetof(struct watch_options, election), 0, 0,
     "watch elections instead of keys"},
    {0, "decision", NULL, OPTION_FLAG, offsetof(struct watch_options, decision), 0, 0,
     "watch decisions instead of keys"},
    {0, "from", "REVISION", OPTION_NUMBER, offsetof(struct watch_options, from), 1, UINT64_MAX,
     "start with this revision (default: only new changes)"},
    {0, "present", NULL, OPTION_FLAG, offsetof(struct watch_options, present), 0, 0,
     "start with an event for each key or decision that exists"},
    {0, "count", "N", OPTION_NUMBER, offsetof(struct watch_options, count), 1, UINT64_MAX,
     "exit after N events"},
    {0},
};

static int begin_watch(struct watch_options *watch, struct args *args, struct words *words) {
    int ends = cli_read(watch->cli, args, watch, words);
    if (ends >= 0) return ends;
    watch->command = words->command;
    if (watch->lock + watch->election + watch->decision > 1)
        return usage_error("--lock, --election and --decision cannot be combined: a watch "
                           "follows one kind of name.");
    if (watch->present && (watch->from || watch->lock || watch->election))
        return usage_error("--present is for keys and decisions, and cannot be combined with "
                           "--from. For the present leader, use conclave observe.");
    if (!words->count && !watch->prefix)
        return usage_error("NAME is missing. To watch all names: conclave watch --prefix.");
    const char *name = words->count ? words->word[0] : "";
    bool of_keys = !watch->lock && !watch->election && !watch->decision;
    if ((!of_keys && !check_prefix(name)) || !key_name_read(name, watch->prefix, &watch->name))
        return EXIT_USAGE;
    enum exit_status opened = (watch->prefix ? key_open_prefix : key_open_for)(
        watch->cli, watch->name.bytes, watch->name.length);
    if (opened != EXIT_DONE) return (int)opened;
    return loop_begin(&watch->loop, watch->cli->handle) ? -1 : EXIT_SYSTEM;
}

static int run_watch(struct cli *cli, struct args *args) {
    struct watch_options watch = {.cli = cli};
    struct words words;
    int ends = begin_watch(&watch, args, &words);
    if (ends >= 0) return ends;
    struct conclave_watch wanted = {
        .space = watch.lock       ? CONCLAVE_SPACE_LOCK
                 : watch.election ? CONCLAVE_SPACE_ELECTION
                 : watch.decision ? CONCLAVE_SPACE_DECISION
                                  : CONCLAVE_SPACE_KEY,
        .name = words.count ? words.word[0] : "",
        .prefix = watch.prefix,
        .from = watch.from,
        .on_event = on_event,
        .on_end = on_end,
        .context = &watch,
    };
    records_begin(&watch.waiting, columns);
    int exit_status =
        (watch.present && watch.decision ? follow_decisions : follow_watch)(&watch, &wanted);
    records_end(&watch.waiting);
    if (exit_status == EXIT_DONE && watch.unread > 0) return EXIT_COMPACTED;
    return exit_status >= 0 ? exit_status : ended(&watch);
}

const struct subcommand subcommand_watch = {
    .name = "watch",
    .words = "[NAME] [-- CMD]",
    .summary = "print each change of a key when it happens",
    .options = options,
    .help = "Prints each event once and in order, until a signal. With -w json, each event is an "
            "object on its own line. With --present, the keys that exist come first, as put events "
            "in the order of their names.\n"
            "\n"
            "CMD runs once for each event, one after the other. It gets the event in environment "
            "variables: CONCLAVE_EVENT (put, deleted, ended; granted, released, forced, preempted, "
            "proclaimed; decided), CONCLAVE_NAME and CONCLAVE_REVISION, and, if the event has "
            "them, CONCLAVE_VALUE, CONCLAVE_VERSION, CONCLAVE_TOKEN and CONCLAVE_LEASE. If CMD "
            "fails, conclave reports that and continues. With --count, its exit status is that of "
            "the last CMD that failed.\n"
            "\n"
            "The event put_unread has a length instead of a value. CMD gets it for a value of more "
            "than 64 KiB, or with a zero byte and without --hex. "
            "Otherwise it is rare: a large value was replaced before the watch could read it. The "
            "watch then goes on, but ends with status 12.",
    .example = "  $ conclave watch config/ --prefix\n"
               "  put config/mode space=key revision=1885657522765966 version=1 value=blue\n"
               "  $ conclave watch config/mode -- sh -c './reload.sh \"$CONCLAVE_VALUE\"'\n",
    .exits = 1u << EXIT_COMPACTED,
    .names = NAMES_KEYS,
    .run = run_watch,
};

// ---------------------------------------------------------------- observe

static const struct column leader_columns[] = {
    {"state", NULL, COLUMN_TEXT, true},       {"reason", NULL, COLUMN_TEXT, false},
    {"revision", NULL, COLUMN_NUMBER, false}, {"token", NULL, COLUMN_NUMBER, false},
    {"lease", NULL, COLUMN_NUMBER, false},    {"value", NULL, COLUMN_BYTES, false},
    {NULL, NULL, COLUMN_TEXT, false},
};

// token 0: nobody leads.
static void print_leader(struct observation *observed, const char *reason, uint64_t revision,
                         uint64_t token, uint64_t lease, const void *value, uint32_t length) {
    observed->is_on = true;
    observed->is_unknown = false;
    observed->token = token;
    observed->value.length = token ? length : 0;
    if (observed->value.length) memcpy(observed->value.bytes, value, length);
    struct records records;
    struct cell *cells = records_begin_one(&records, leader_columns);
    cell_text(&cells[0], token ? "leader" : "vacant");
    cell_text(&cells[1], reason);
    cell_number(&cells[2], revision);
    if (token) {
        cell_number(&cells[3], token);
        cell_number(&cells[4], lease);
        cell_bytes(&cells[5], value, length);
    }
    cli_print_lines(&records);
}

static void print_present(struct observation *observed, const struct conclave_result *result) {
    print_leader(observed, "present", result->index, result->token, result->lease, result->value,
                 result->value_length);
}

static void print_unknown(struct observation *observed, enum conclave_status status) {
    if (observed->is_unknown) return;
    observed->is_unknown = true;
    struct records records;
    struct cell *cells = records_begin_one(&records, leader_columns);
    cell_text(&cells[0], "unknown");
    cell_text(&cells[1], conclave_status_name(status));
    cli_print_lines(&records);
}

static bool is_last_known(const struct observation *observed,
                          const struct conclave_result *result) {
    if (result->token != observed->token) return false;
    return result->token == 0 ||
           (result->value_length == observed->value.length &&
            (!result->value_length ||
             memcmp(result->value, observed->value.bytes, result->value_length) == 0));
}

// If the state has changed meanwhile, the watch is about to report how.
static void on_confirmation(void *context, const struct conclave_result *result) {
    struct observation *observed = context;
    observed->is_asking = false;
    observed->ask_ms = loop_now_ms() + CONFIRM_MS;
    if (result->status == CONCLAVE_CLOSED) return;
    if (result->status != CONCLAVE_OK && result->status != CONCLAVE_NOT_FOUND)
        print_unknown(observed, result->status);
    else if (observed->is_unknown && is_last_known(observed, result))
        print_present(observed, result);
}

// Returns when to call it again.
static uint64_t confirm_leader(struct watch_options *watch) {
    struct observation *observed = &watch->observed;
    if (!observed->is_on || observed->is_asking) return UINT64_MAX;
    if (loop_now_ms() < observed->ask_ms) return observed->ask_ms;
    observed->is_asking = true;
    enum conclave_status status =
        conclave_leader_start(watch->cli->handle, watch->name.bytes, on_confirmation, observed);
    if (status != CONCLAVE_OK)
        on_confirmation(observed, &(struct conclave_result){.status = status});
    return observed->is_asking ? UINT64_MAX : observed->ask_ms;
}

static void on_leader(void *context, const struct conclave_event *event) {
    struct watch_options *watch = context;
    bool leads = event->what == CONCLAVE_GRANTED || event->what == CONCLAVE_PROCLAIMED;
    watch->seen++;
    print_leader(&watch->observed, conclave_what_name(event->what), event->revision,
                 leads ? event->token : 0, event->lease, event->value, event->value_length);
}

static void on_present(void *context, const struct conclave_result *result) {
    struct watch_options *watch = context;
    outcome_told(&watch->reading, result);
    watch->observed.ask_ms = loop_now_ms() + CONFIRM_MS;
    if (result->status == CONCLAVE_OK || result->status == CONCLAVE_NOT_FOUND)
        print_present(&watch->observed, result);
    else if (result->status == CONCLAVE_TIMEOUT && watch->observed.is_on)
        print_unknown(&watch->observed, result->status);
}

static int run_observe(struct cli *cli, struct args *args) {
    struct watch_options watch = {.cli = cli, .election = true};
    struct words words;
    int ends = begin_watch(&watch, args, &words);
    bool told = false;
    while (ends < 0) { // start again if we missed history that is no longer available
        watch.reading = (struct outcome){0};
        int ending = 0;
        enum conclave_status status =
            conclave_leader_start(cli->handle, words.word[0], on_present, &watch);
        status = outcome_wait(&watch.reading, &watch.loop, status, UINT64_MAX, &ending);
        if (ending) {
            ends = EXIT_DONE;
            break;
        }
        if (status == CONCLAVE_TIMEOUT && (!cli->timeout_ms || watch.observed.is_on)) {
            if (!told) cli_tell_waiting(cli);
            told = true;
            continue;
        }
        if (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND) {
            ends = (int)cli_failed(cli, "Cannot read the leader", status);
            break;
        }
        struct conclave_watch wanted = {
            .space = CONCLAVE_SPACE_ELECTION,
            .name = words.word[0],
            .from = watch.reading.result.index + 1,
            .on_event = on_leader,
            .on_end = on_end,
            .context = &watch,
        };
        ends = follow_watch(&watch, &wanted);
        if (ends < 0 && watch.reason != CONCLAVE_COMPACTED) ends = ended(&watch);
    }
    cli_close(cli); // here, because an open operation still uses `watch`
    return ends;
}

static const struct option_spec observe_options[] = {
    {0, "count", "N", OPTION_NUMBER, offsetof(struct watch_options, count), 1, UINT64_MAX,
     "exit after N changes"},
    {0},
};
const struct subcommand subcommand_observe = {
    .name = "observe",
    .words = "NAME",
    .summary = "print the leader, and each change",
    .options = observe_options,
    .help = "The first line shows the current state. A new value of the same leader is a change "
            "too. With -w json, each line is an object. The command runs until a signal. If "
            "the cluster is silent for --timeout, the state is unknown until it answers again.",
    .example = "  $ conclave observe db\n"
               "  leader reason=present ... token=1885657522765966 ... value=10.0.0.5\n"
               "  vacant reason=ended revision=1885657522766071\n"
               "  leader reason=granted ... token=1885657522766071 ... value=10.0.0.6\n",
    .run = run_observe,
};
