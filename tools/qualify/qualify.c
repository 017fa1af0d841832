// conclave qualify: measures, and prints the report. See qualify.h.
#include "qualify.h"

#include <ctype.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host_subcommands.h"
#include "print.h"
#include "run.h"

// Hosts may start a minute apart, and the first one still ends within two minutes.
#define WAIT_MS 65000u
#define TIME_MS 30000u
static_assert((WAIT_MS + TIME_MS) * MS_NS + RUN_SPARE_NS <= 115 * SECOND_NS, "as the help says");

static bool read_config(struct config *config, const char *path) {
    static struct config_errors errors;
    if (path == NULL) return usage_refuse("--config FILE is missing: see conclave qualify --help.");
    if (config_read(config, path, &errors)) return true;
    for (uint32_t i = 0; i < errors.count && i < CONFIG_ERRORS_MAX; i++)
        output_error("usage", "%s", errors.list[i].text);
    return false;
}

static bool refuse_page(const char *path) {
    output_error("system", "Cannot write '%s': %s. Give --html another file.", path,
                 strerror(errno));
    return false;
}

// Nobody wants to hear this after two minutes. It creates nothing yet, because the run may be
// stopped.
static bool can_write_page(const char *path) {
    char copy[PATH_MAX];
    struct stat file;
    (void)snprintf(copy, sizeof copy, "%s", path);
    bool exists = stat(path, &file) == 0;
    if (exists ? S_ISDIR(file.st_mode) : path[0] != 0 && path[strlen(path) - 1] == '/')
        errno = EISDIR;
    else if (exists ? access(path, W_OK) == 0
                    : errno == ENOENT && path[0] != 0 && access(dirname(copy), W_OK | X_OK) == 0)
        return true;
    return refuse_page(path);
}

static bool write_page(const struct qualify_report *report, const char *path) {
    FILE *file = fopen(path, "we");
    if (file == NULL) return refuse_page(path);
    print_html(report, file);
    bool failed = ferror(file) != 0;
    return (fclose(file) == 0 && !failed) || refuse_page(path);
}

// The temporary node would complain that it cannot store its keyring, and announce its files.
static const struct qualify_run *logging_run;
static void write_log(enum log_level level, const char *text) {
    if (level == LEVEL_ERROR || (level == LEVEL_WARNING && logging_run->step < STEP_CLUSTER))
        output_error("warning", "%s", text);
}

static int measure(struct qualify_run *run, struct gathered *gathered) {
    char error[256];
    logging_run = run;
    log_set_writer(write_log);
    (void)signal(SIGXFSZ, SIG_IGN); // beyond `ulimit -f`, a write then fails with a message
    enum run_opening opening = run_open(run, error);
    if (opening != RUN_OPEN) {
        output_error(opening == RUN_IN_USE ? "refused" : "system", "%c%s.",
                     toupper((unsigned char)error[0]), error + 1);
        return opening == RUN_IN_USE ? EXIT_REFUSED : EXIT_SYSTEM;
    }
    int number = run_all(run, gathered);
    if (number == 0) return EXIT_DONE;
    output_error("cancelled", "Stopped before the end, so there is no report.");
    return EXIT_SIGNAL_BASE + number;
}

int qualify_main(struct cli *cli, struct args *args) {
    static struct qualify_run run;
    static struct qualify_report report;
    static struct gathered gathered;
    struct qualify_options given = {.wait_ms = WAIT_MS, .time_ms = TIME_MS};
    struct words words;
    int ends = cli_read(cli, args, &given, &words);
    if (ends >= 0) return ends;
    if (!read_config(&run.config, given.config)) return EXIT_USAGE;
    if (given.html != NULL && !can_write_page(given.html)) return EXIT_SYSTEM;
    run.wait_ns = given.wait_ms * MS_NS;
    run.measure_ns = given.time_ms * MS_NS;
    ends = measure(&run, &gathered);
    if (ends != EXIT_DONE) return ends;
    report_make(&report, &gathered);
    if (output_manner.format == OUTPUT_JSON)
        output_json(print_json(&report));
    else
        print_text(&report, stdout);
    (void)fflush(stdout); // the page may be on a disk that hangs
    if (given.html != NULL && !write_page(&report, given.html)) return EXIT_SYSTEM;
    bool fails = report_grade(&report) >= (given.strict ? GRADE_IMPROVABLE : GRADE_BROKEN);
    return fails ? EXIT_UNHEALTHY : EXIT_DONE;
}
