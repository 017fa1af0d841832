// conclave shell: runs subcommands at a prompt, with history and completion.
//
// At a terminal, no line runs in the shell's own process. So Ctrl-C ends the running line but not the shell, and a
// held lock is released as usual. Short requests share one process (worker.c). Every other line has
// its own process, as in a terminal. A line that ends with & runs in the background. When the shell
// ends, it stops everything that still runs.
//
// Without a terminal, the input is a *script*, which ends at its first failure. The shell runs its
// short requests itself. With --fail-at-end it runs all lines, and pipelines writes (change.h).
#include <editline/readline.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "shell.h"
#include "shell_internal.h"

#define JOBS_MAX    64
#define HISTORY_MAX 1000

struct shell {
    struct cli *cli;
    bool terminal;
    bool stops, runs_on; // the options --stop-on-error and --fail-at-end
    int status;          // exit status of the last line, or CHANGE_PENDING
    bool done;
    struct worker worker;     // with a terminal
    struct kept_handles kept; // without one
    struct pipeline pipeline;
    struct {
        pid_t process; // 0: free
        char *line;
        uint64_t number; // of the line in the script
    } jobs[JOBS_MAX];
};
static struct shell *running; // for callbacks without a context
static volatile sig_atomic_t interrupted;

static void finish_line(struct shell *shell, int status) {
    shell->status = status;
    if (status == EXIT_DONE || status == CHANGE_PENDING) return;
    pipeline_drain(&shell->pipeline);
    pipeline_note(&shell->pipeline, output_manner.line, status);
    shell->done |= !shell->runs_on && !shell->terminal;
}

// ---------------------------------------------------------------- background

// In a script, a line that has lost its lock, or never got it, counts like any other failure.
static void note_ended_job(struct shell *shell, int i, int status) {
    uint64_t line = output_manner.line;
    if (shell->terminal) {
        (void)printf("[%d] ended: %s\n", i + 1, shell->jobs[i].line);
    } else if (status != 0) {
        output_manner.line = shell->jobs[i].number;
        finish_line(shell, command_exit_status(status));
        output_manner.line = line;
    }
}

static void reap_jobs(struct shell *shell) {
    for (int i = 0; i < JOBS_MAX; i++) {
        int status;
        if (!shell->jobs[i].process || waitpid(shell->jobs[i].process, &status, WNOHANG) <= 0)
            continue;
        note_ended_job(shell, i, status);
        free(shell->jobs[i].line);
        shell->jobs[i].process = 0;
    }
}

static void add_background_job(struct shell *shell, pid_t process, const char *line) {
    for (int i = 0; i < JOBS_MAX; i++) {
        if (shell->jobs[i].process) continue;
        shell->jobs[i].process = process;
        shell->jobs[i].line = allocated(strdup(line));
        shell->jobs[i].number = output_manner.line;
        (void)printf("[%d] in the background; `end %d` ends it\n", i + 1, i + 1);
        return;
    }
    output_error("usage", "This line was stopped, because %d lines already run in the background.",
                 JOBS_MAX);
    (void)kill(process, SIGTERM);
    finish_line(shell, EXIT_USAGE);
}

static void end_job(struct shell *shell, int i) {
    if (!shell->jobs[i].process) return;
    (void)kill(shell->jobs[i].process, SIGTERM);
    (void)waitpid(shell->jobs[i].process, NULL, 0);
    free(shell->jobs[i].line);
    shell->jobs[i].process = 0;
}

static void end_jobs(struct shell *shell, const char *which) { // NULL: all
    uint64_t number = 0;
    if (which && !parse_number("The number of the line", which, 1, JOBS_MAX, &number)) {
        finish_line(shell, EXIT_USAGE);
        return;
    }
    for (int i = 0; i < JOBS_MAX; i++) {
        if (!which || number == (uint64_t)i + 1) end_job(shell, i);
    }
}

// ---------------------------------------------------------------- a line

static _Noreturn void run_here(const struct shell *shell, char **words, int count, bool behind) {
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM); // releases what the line holds, however the shell ends
    (void)signal(SIGINT, behind ? SIG_IGN : SIG_DFL);
    if (behind) take_input_away();
    words[count] = NULL; // a CMD must not get the &
    struct cli cli = {.subcommands = shell->cli->subcommands,
                      .program = shell->cli->program,
                      .work = shell->cli->work,
                      .network.driver = shell->cli->network.driver,
                      .endpoints = shell->cli->endpoints,
                      .timeout_ms = shell->cli->timeout_ms,
                      .is_shell_line = true};
    int status = cli_main(&cli, count, words);
    (void)fflush(stdout);
    _exit(status);
}

static void take_status(struct shell *shell, int status) {
    finish_line(shell, command_exit_status(status));
    if (WIFSIGNALED(status)) (void)putchar('\n'); // after ^C
}

static void run_apart(struct shell *shell, char **words, int count, const char *line, bool behind) {
    int status = 0;
    (void)fflush(stdout);
    if (!behind && shell->terminal && worker_can_run(words, count) &&
        worker_run(&shell->worker, shell->cli, words, count, &status)) {
        take_status(shell, status);
        return;
    }
    pid_t process = fork();
    if (process == 0) run_here(shell, words, count - behind, behind);
    if (process < 0) {
        output_error("system", "Cannot start a process: %s.", strerror(errno));
        finish_line(shell, EXIT_SYSTEM);
    } else if (behind) {
        add_background_job(shell, process, line);
    } else {
        while (waitpid(process, &status, 0) < 0 && errno == EINTR) continue;
        take_status(shell, status);
    }
}

// behind: the last word is an & without quotes.
static void run_words(struct shell *shell, char **words, int count, const char *line, bool behind) {
    if (strcmp(words[0], "conclave") == 0 && count > 1) { // the line was copied from a terminal
        words++;
        count--;
    }
    if (!shell->terminal && worker_can_run(words, count) && !behind) {
        struct pipeline *pipeline = shell->runs_on ? &shell->pipeline : NULL;
        finish_line(shell, worker_run_here(shell->cli, &shell->kept, pipeline, words, count));
        return;
    }
    pipeline_drain(&shell->pipeline);
    if (strcmp(words[0], "exit") == 0 || strcmp(words[0], "quit") == 0) {
        shell->done = true;
    } else if (strcmp(words[0], "end") == 0) {
        end_jobs(shell, count > 1 ? words[1] : NULL);
    } else {
        run_apart(shell, words, count, line, behind && count > 1);
    }
}

static bool has_zero_byte(const struct tokens *tokens) {
    for (int i = 0; i < tokens->count; i++)
        if (strlen(tokens->list[i].text) != tokens->list[i].length) return true;
    return false;
}

static void run_line(struct shell *shell, const char *line) {
    struct tokens tokens;
    if (!tokens_read(&tokens, line, strlen(line), "")) {
        output_error("usage", "Character %d: %s", tokens.column, tokens.trouble);
        finish_line(shell, EXIT_USAGE);
    } else if (tokens.count >= LINE_WORDS_MAX) {
        output_error("usage", "The line has more than %d words.", LINE_WORDS_MAX - 1);
        finish_line(shell, EXIT_USAGE);
    } else if (has_zero_byte(&tokens)) {
        output_error("usage", "A word cannot contain a zero byte. For a value, use --hex. For a "
                              "name, use --escapes and single quotes.");
        finish_line(shell, EXIT_USAGE);
    } else if (tokens.count > 0) {
        const struct token *last = &tokens.list[tokens.count - 1];
        char *words[LINE_WORDS_MAX] = {0};
        for (int i = 0; i < tokens.count; i++) words[i] = tokens.list[i].text;
        run_words(shell, words, tokens.count, line, !last->quoted && strcmp(last->text, "&") == 0);
    }
    tokens_free(&tokens);
}

// ---------------------------------------------------------------- completion

struct candidates {
    char **list;
    size_t count;
};

static void add_candidate(void *context, const char *candidate) {
    struct candidates *candidates = context;
    candidates->list =
        allocated(reallocarray(candidates->list, candidates->count + 1, sizeof *candidates->list));
    candidates->list[candidates->count++] = allocated(strdup(candidate));
}

static char *next_candidate(const char *text, int again) { // the caller's
    static struct candidates candidates;
    static size_t at;
    if (!again) {
        candidates = (struct candidates){0};
        at = 0;
        struct tokens tokens;
        char *words[LINE_WORDS_MAX];
        int count = 0;
        size_t before = (size_t)rl_point - strlen(text);
        if (tokens_read(&tokens, rl_line_buffer, before, "") && tokens.count < LINE_WORDS_MAX - 1) {
            for (; count < tokens.count; count++) words[count] = tokens.list[count].text;
            words[count++] = strdupa(text);
            complete(running->cli, words, count, add_candidate, &candidates);
        }
        tokens_free(&tokens);
    }
    if (at < candidates.count) return candidates.list[at++];
    free(candidates.list);
    candidates = (struct candidates){0};
    return NULL;
}

static char **candidates_for(const char *text, int start, int end) {
    rl_attempted_completion_over = 1; // no file names
    return rl_completion_matches(text, next_candidate);
}

// ---------------------------------------------------------------- the prompt

static char *history_path(void) { // the caller frees it; NULL: there is no home directory
    const char *home = getenv("HOME");
    char *path;
    if (!home || !*home || asprintf(&path, "%s/.conclave_history", home) < 0) return NULL;
    return path;
}

static void on_interrupt(int number) {
    interrupted = number; // also interrupts waiting calls; the process of the line ends
}

static void run_prompt(struct shell *shell) {
    char *path = history_path();
    rl_readline_name = "conclave";
    rl_attempted_completion_function = candidates_for;
    rl_basic_word_break_characters = " \t\n\"'";
    using_history();
    (void)rl_parse_and_bind("settc bl '\033[m'"); // otherwise libedit rings the bell at every Tab
    stifle_history(HISTORY_MAX);
    if (path) (void)read_history(path);
    (void)printf(
        "conclave " CONCLAVE_VERSION " on %s\n"
        "`help` lists the subcommands, Tab completes words, & at the end of a line runs it\n"
        "in the background, Ctrl-D ends the shell.\n",
        cli_endpoints(shell->cli));
    while (!shell->done) {
        reap_jobs(shell);
        char *line = readline("conclave> ");
        if (!line) {
            (void)putchar('\n');
            break;
        }
        if (*line) (void)add_history(line);
        run_line(shell, line);
        free(line);
    }
    mode_t before = umask(077); // values may be secrets
    if (path) (void)write_history(path);
    (void)umask(before);
    free(path);
}

// ---------------------------------------------------------------- a file or a pipe

static void catch_up(void) {
    pipeline_drain(&running->pipeline);
    (void)fflush(stdout);
}

// Its end may never come, so the script ends here even with --fail-at-end.
static void refuse_long_line(struct shell *shell) {
    output_manner.line++;
    output_error("usage",
                 "The line is longer than %u MiB, so the script ends here. Check that the input is "
                 "a script, with one subcommand on each line.",
                 INPUT_LINE_MIB);
    finish_line(shell, EXIT_USAGE);
}

static void run_lines(struct shell *shell, struct input *input) {
    size_t length;
    for (const char *line; !shell->done && !interrupted && (line = input_line(input, &length));) {
        output_manner.line++;
        reap_jobs(shell);
        if (shell->done) break;
        if (strlen(line) == length && !is_utf16(line, length)) {
            run_line(shell, line);
            continue;
        }
        output_error("usage", "The input is UTF-16, or is not text: save it as UTF-8.");
        finish_line(shell, EXIT_USAGE);
        break;
    }
    if (input->has_long_line) refuse_long_line(shell);
    catch_up();
    reap_jobs(shell);
    output_manner.line = 0;
}

static void tell_failures(const struct shell *shell) {
    const struct failures *failures = &shell->pipeline.failures;
    if (failures->count == 0) return;
    if (shell->runs_on)
        output_error("failed", "Failed lines: %" PRIu64 ". The first one is line %" PRIu64 ".",
                     failures->count, failures->first_line);
    else
        output_error("failed",
                     "Line %" PRIu64 " has failed, so the script has stopped. To run all lines "
                     "anyway, add --fail-at-end.",
                     failures->first_line);
}

static void run_input(struct shell *shell) {
    struct input input = {.fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1),
                          .idle = catch_up};
    take_input_away(); // `put NAME -` must not read the following lines
    output_catch_up = catch_up;
    run_lines(shell, &input);
    output_catch_up = NULL;
    if (!interrupted && (shell->runs_on || !input.has_long_line)) tell_failures(shell);
    shell->status = shell->pipeline.failures.first_status;
    if (interrupted) {
        shell->status = EXIT_SIGNAL_BASE + interrupted;
    } else if (input.error != 0 && input.error != EBADF) { // a closed input is an empty one
        output_error("system", "Cannot read the input: %s.", strerror(input.error));
        shell->status = EXIT_SYSTEM;
    }
    cli_close_kept(&shell->kept);
    input_end(&input);
}

// ---------------------------------------------------------------- the subcommand

static int run_shell(struct cli *cli, struct args *args) {
    struct shell shell = {.cli = cli, .terminal = isatty(STDIN_FILENO)};
    struct words words;
    int ends = cli_read(cli, args, &shell, &words);
    if (ends >= 0) return ends;
    shell.runs_on &= !shell.stops;
    if (cli->group)
        return usage_error(
            "The shell does not pass --group on: give it in the lines that need it.");
    if (cli->network.options.eal)
        return usage_error("The shell runs several processes, which cannot share a DPDK port: "
                           "use --eal with single subcommands.");
    // Credentials from a pipe stay in this process's memory, which a line loses if it hands over.
    if (network_has_piped_credentials(&cli->network)) ends = program_prefer(cli, &program_tools);
    if (ends >= 0) return ends;
    if (cli->network.credentials &&
        setenv("CONCLAVE_CREDENTIALS", cli->network.credentials, 1) != 0)
        output_no_memory();
    network_share_credentials(&cli->network);
    running = &shell;
    struct sigaction interrupt = {.sa_handler = on_interrupt};
    (void)sigaction(SIGINT, &interrupt, NULL);
    if (shell.terminal) {
        run_prompt(&shell);
    } else {
        run_input(&shell);
    }
    end_jobs(&shell, NULL);
    worker_end(&shell.worker);
    running = NULL;
    return shell.status;
}

static const struct option_spec options[] = {
    {0, "stop-on-error", NULL, OPTION_FLAG, offsetof(struct shell, stops), 0, 0,
     "without a terminal: end at the first line that fails (the default)"},
    {0, "fail-at-end", NULL, OPTION_FLAG, offsetof(struct shell, runs_on), 0, 0,
     "for bulk loads: run all lines, and send put, del, add and raise without waiting for each "
     "answer. Writes of different keys can then overtake each other"},
    {0},
};

const struct subcommand subcommand_shell = {
    .name = "shell",
    .summary = "use all subcommands at a prompt",
    .options = options,
    .help =
        "Quotes and comments work as in other shells: quotes keep words together, # starts a "
        "comment. A line that ends with & runs in the background; `end N` stops background "
        "line N, and `end` stops all of them. `exit` or Ctrl-D ends the shell and everything "
        "that still runs in it. The history is kept in ~/.conclave_history.\n"
        "\n"
        "Without a terminal, the shell reads a script from standard input. Each line runs when "
        "the one before it has succeeded. Errors name their line, and the exit status is that of "
        "the first line that has failed.",
    .example = "  $ conclave shell\n"
               "  conclave> lock printer &\n"
               "  conclave> holders printer\n",
    .run = run_shell,
};
