// conclave tune: reads the host, checks it, and prints the result. See tune.h.
#include "tune.h"

#include <limits.h>

#include "host_subcommands.h"
#include "tune_internal.h"

static struct tune_report examine(const struct source *source, const char *only) {
    struct facts *facts = text_allocate(1, sizeof *facts);
    read_cpus(source, &facts->cpus);
    read_net(source, &facts->net);
    read_disk(source, &facts->disk);
    read_system(source, &facts->net, &facts->system);
    struct tune_report report = {0};
    layout_propose(source->config, facts, &report);
    layout_suggest(source->config, facts, &report);
    check_host_cpus(source->config, facts, &report);
    check_net(source->config, &facts->net, &report);
    check_disk(source->config, &facts->disk, &report);
    check_system(source->config, facts, &report);
    if (only) report_keep(&report, only);
    return report;
}

static enum exit_status status_of_report(const struct tune_report *report, bool strict) {
    if (report_count(report, GRADE_BROKEN) > 0 ||
        (strict && report_count(report, GRADE_IMPROVABLE) > 0))
        return EXIT_UNHEALTHY;
    return report_count(report, GRADE_UNKNOWN) > 0 ? EXIT_ABSENT : EXIT_DONE;
}

// With `changes`, it applies the fixes first, and reports on the host as it is afterwards.
static enum exit_status report_on_host(const struct source *source,
                                       const struct tune_options *given, struct changes *changes) {
    struct tune_report report = examine(source, given->only);
    if (!report.first)
        return usage_error("No check '%s' applies to this configuration. Without --only, the "
                           "command lists those that do.",
                           text_shown(given->only));
    if (changes) {
        changes_apply(changes, &report);
        report = examine(source, given->only);
    }
    print_result(&report, changes ? changes->done : NULL);
    return status_of_report(&report, given->strict);
}

static enum exit_status change_host(const struct source *source, const struct tune_options *given) {
    struct changes changes;
    enum exit_status status = changes_open(&changes, source->root);
    if (status == EXIT_DONE && given->undo) {
        changes_undo(&changes);
        print_result(NULL, changes.done);
    } else if (status == EXIT_DONE) {
        status = report_on_host(source, given, &changes);
    }
    changes_close(&changes);
    return changes.failed ? EXIT_SYSTEM : changes.refused ? EXIT_REFUSED : status;
}

static const struct config *read_config(const char *path) {
    struct config *config = text_allocate(1, sizeof *config);
    struct config_errors *errors = text_allocate(1, sizeof *errors);
    if (config_read(config, path, errors)) return config;
    for (uint32_t i = 0; i < errors->count && i < CONFIG_ERRORS_MAX; i++)
        output_error("usage", "%s", errors->list[i].text);
    return NULL;
}

// Returns NULL, or what is wrong. An empty --root is an error, because it is usually a variable
// that was not set, and must not select this host.
static const char *find_source(const struct tune_options *given, struct source *source) {
    char real[PATH_MAX] = "/";
    if (given->apply && given->undo) return "Give only one of --apply and --undo.";
    if (given->only && given->undo) return "--undo restores everything: leave out --only.";
    if (!given->config && !given->undo)
        return "--config FILE is missing: see conclave tune --help.";
    if (given->root && !realpath(given->root, real))
        return text_of("Cannot use --root '%s': %s.", given->root, strerror(errno));
    source->root = strcmp(real, "/") == 0 ? "" : text_of("%s", real);
    source->process = given->pid ? text_of("/proc/%d", (int)given->pid) : "/proc/self";
    if (given->pid && !root_has(source->root, source->process))
        return text_of("There is no process %d. Is the node running?", (int)given->pid);
    return NULL;
}

static enum exit_status tune(const struct tune_options *given) {
    struct source source = {0};
    const char *mistake = find_source(given, &source);
    if (mistake) return usage_error("%s", mistake);
    if (!given->undo && !(source.config = read_config(given->config))) return EXIT_USAGE;
    if (given->apply || given->undo) return change_host(&source, given);
    return report_on_host(&source, given, NULL);
}

int tune_main(struct cli *cli, struct args *args) {
    struct tune_options given = {0};
    struct words words;
    int ends = cli_read(cli, args, &given, &words);
    if (ends >= 0) return ends;
    enum exit_status status = tune(&given);
    text_free_all();
    return (int)status;
}
