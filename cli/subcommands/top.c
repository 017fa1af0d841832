// conclave top: the cluster's health, pace and longest waits, once a second.
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "survey.h"
#include "view.h"

#define EVERY_MS      1050u // the nodes measure their pace over at least a second
#define DEFAULT_WIDTH 80u

struct top {
    bool once;
    bool redraws; // each screen replaces the previous one
    bool reads_keys;
    struct termios terminal; // as it was
    struct loop loop;
};

// ---------------------------------------------------------------- the terminal

// Also after Ctrl-Z, because the shell has then set its own modes.
static void take_single_keys(const struct top *top) {
    struct termios modes = top->terminal;
    modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    modes.c_cc[VMIN] = 1;
    if (top->reads_keys) (void)tcsetattr(STDIN_FILENO, TCSANOW, &modes);
}

static void begin_terminal(struct top *top) {
    const char *kind = getenv("TERM");
    top->redraws = !top->once && output_manner.format != OUTPUT_JSON && isatty(STDOUT_FILENO) &&
                   !(kind && strcmp(kind, "dumb") == 0);
    top->reads_keys = top->redraws && tcgetpgrp(STDIN_FILENO) == getpgrp() &&
                      tcgetattr(STDIN_FILENO, &top->terminal) == 0;
    if (top->reads_keys) top->loop.other = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    if (top->redraws) (void)puts("\033[H\033[2JMeasuring for a second.");
    take_single_keys(top);
}

static struct winsize terminal_size(void) {
    struct winsize size = {0};
    (void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    if (size.ws_col == 0) size.ws_col = DEFAULT_WIDTH;
    if (size.ws_row < 2) size.ws_row = UINT16_MAX;
    return size;
}

// The terminal cuts long lines, and the last row stays free for the cursor.
static void redraw(const char *lines, unsigned rows) {
    (void)fputs("\033[H\033[?7l", stdout);
    for (unsigned row = 1; *lines && row < rows; row++) {
        int length = (int)strcspn(lines, "\n");
        (void)printf("\033[K%.*s\n", length, lines);
        lines += length + (lines[length] != 0);
    }
    (void)printf("\033[m\033[J%s\r\033[?7h",
                 *lines ? "The window is too small for the rest. --once prints all." : "");
}

static void show_text(const struct top *top, const json_t *view) {
    const struct winsize size = terminal_size();
    char *lines = NULL;
    size_t length;
    const struct top_screen screen = {allocated(open_memstream(&lines, &length)), size.ws_col,
                                      output_has_colours()};
    top_screen_print(&screen, view);
    if (fclose(screen.out) != 0) output_no_memory();
    if (top->redraws)
        redraw(lines, size.ws_row);
    else
        (void)printf("%s%s", lines, top->once ? "" : "\n");
    free(lines);
}

// ---------------------------------------------------------------- the subcommand

static void show_cluster(const struct top *top, const struct survey *survey) {
    json_t *view = allocated(view_cluster(&survey->cluster, true));
    if (output_manner.format == OUTPUT_JSON) {
        (top->once ? output_json : output_json_line)(view);
        return;
    }
    show_text(top, view);
    json_decref(view);
}

// False: the user wants to end. It looks for that even if the time is over.
static bool pause_until(struct top *top, uint64_t until_ms) {
    do {
        char key = 0;
        int signal = loop_wait(&top->loop, until_ms);
        if (signal != 0 && signal != SIGCHLD) return false;
        if (top->loop.other.revents && (read(STDIN_FILENO, &key, 1) != 1 || key == 'q'))
            return false;
    } while (loop_now_ms() < until_ms);
    return true;
}

// A node that does not answer delays a round by a second, which then replaces the pause.
static void follow_cluster(struct top *top, struct survey *survey) {
    for (uint64_t asked_ms = loop_now_ms(); pause_until(top, asked_ms + EVERY_MS);) {
        asked_ms = loop_now_ms();
        survey_again(survey);
        show_cluster(top, survey);
        take_single_keys(top);
        if (top->once || fflush(stdout) != 0) return;
    }
}

static enum exit_status watch_cluster(struct top *top, struct survey *survey) {
    enum exit_status reached = fanout_reached(survey->cli, &survey->fanouts);
    if (reached != EXIT_DONE) return reached;
    survey_again(survey);
    if (!loop_begin(&top->loop, survey->cli->handle)) return EXIT_SYSTEM;
    begin_terminal(top);
    follow_cluster(top, survey);
    if (top->reads_keys) (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &top->terminal);
    return EXIT_DONE;
}

static int run_top(struct cli *cli, struct args *args) {
    static struct survey survey;
    struct top top = {0};
    struct words words;
    int ends = cli_read(cli, args, &top, &words);
    if (ends >= 0) return ends;
    enum exit_status exit_status = survey_begin(&survey, cli);
    if (exit_status == EXIT_DONE) exit_status = watch_cluster(&top, &survey);
    survey_end(&survey);
    return (int)exit_status;
}

static const struct option_spec options[] = {
    {0, "once", NULL, OPTION_FLAG, offsetof(struct top, once), 0, 0,
     "measure for a second, print one screen, and end"},
    {0},
};
const struct subcommand subcommand_top = {
    .name = "top",
    .summary = "watch health, speed and the longest waits",
    .options = options,
    .help =
        "Shows the problems that status --check finds, all members, and the locks that are waited "
        "for "
        "longest. It is updated once a second, until you press q or Ctrl-C.\n"
        "  BEHIND   committed entries that the node lacks\n"
        "  ACK-99   p99 of the time until the node confirms a new entry\n"
        "  DISK-99  p99 of the time until an entry is on its disk\n"
        "  STEP     the steps of a write in the leader: see conclave trace --help\n"
        "With -w json, it prints one line a second. In a secure cluster, the waits need the "
        "permission 'monitor'. The exit status does not tell whether the cluster is healthy.",
    .example = "  $ conclave top\n"
               "  $ conclave top --once -w json | jq '.groups[0].pace.p99_ns'\n",
    .exits = 1u << EXIT_UNREACHABLE,
    .run = run_top,
};
