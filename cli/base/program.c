// Hands a command line over to another program. See program.h.
#include "program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "context.h"
#include "core_dumps.h"
#include "program_path.h"
#include "standard_files.h"

#define LINE_VARIABLE     "CONCLAVE_SHELL_LINE" // errors name the shell's input line
#define WANTED_VARIABLE   "CONCLAVE_PROGRAM"    // a link to `conclave` would start itself for ever
#define SHELL_OPTIONS_MAX 8

const struct program program_tools = {
    "conclave-tools", ".",
    "Install the package conclave, or build with -Dserver=enabled and install both programs.",
    EXIT_REFUSED};
const struct program program_import = {"conclave-import", "../gateway/import",
                                       "Install the package conclave-gateway.", EXIT_SYSTEM};

int program_main(struct cli *cli, int argc, char **argv) {
    standard_files_reserve();
    const char *endpoints = getenv("CONCLAVE_ENDPOINTS"), *line = getenv(LINE_VARIABLE);
    if (endpoints && *endpoints) cli->endpoints = endpoints;
    if (line) output_manner.line = strtoull(line, NULL, 10);
    (void)unsetenv(LINE_VARIABLE);
    const char *wanted = getenv(WANTED_VARIABLE);
    if (wanted && !cli->program)
        return (int)fail_with(EXIT_SYSTEM, "unsupported",
                              "The file %s is a link to conclave, or a copy of it. Install the "
                              "program of that name in its place.",
                              wanted);
    (void)unsetenv(WANTED_VARIABLE);
    return cli_main(cli, argc - 1, argv + 1);
}

struct invocation {
    const char **words;
    size_t count;
    char timeout[32], format[CHOICE_BYTES];
};

static void add_option(struct invocation *invocation, const char *option, const char *value) {
    invocation->words[invocation->count++] = option;
    if (value) invocation->words[invocation->count++] = value;
}

// The options of `conclave shell` apply to each of its lines, but are not among the line's words.
static void inherit_from_shell(const struct cli *cli, struct invocation *invocation) {
    char line[24];
    (void)snprintf(invocation->timeout, sizeof invocation->timeout, "%" PRIu64 "ms",
                   cli->timeout_ms);
    (void)choice_word(OUTPUT_FORMATS, output_manner.format, invocation->format);
    add_option(invocation, "--write-out", invocation->format);
    if (cli->endpoints) add_option(invocation, "--endpoints", cli->endpoints);
    if (cli->timeout_ms) add_option(invocation, "--timeout", invocation->timeout);
    if (output_manner.hex) add_option(invocation, "--hex", NULL);
    if (output_manner.escapes) add_option(invocation, "--escapes", NULL);
    (void)snprintf(line, sizeof line, "%" PRIu64, output_manner.line);
    if (setenv(LINE_VARIABLE, line, 1) != 0) output_no_memory();
}

// Returns only if the program cannot be started, with the errno.
static int become(const struct cli *cli, const struct program *program) {
    char path[PATH_MAX];
    size_t count = 0;
    while (cli->line[count]) count++;
    struct invocation invocation = {
        .words = allocated(calloc(1 + SHELL_OPTIONS_MAX + count + 1, sizeof(char *)))};
    invocation.words[invocation.count++] = program_invocation_name;
    if (cli->is_shell_line) inherit_from_shell(cli, &invocation);
    memcpy(invocation.words + invocation.count, cli->line, count * sizeof *cli->line);
    program_path(program->name, program->in_build, path);
    core_dumps_restore();
    if (setenv(WANTED_VARIABLE, program->name, 1) != 0) output_no_memory();
    (void)execvp(path, (char **)(void *)invocation.words);
    // execvp() also reports EACCES if the PATH has a directory that this user cannot search.
    int error = errno == EACCES && !strchr(path, '/') ? ENOENT : errno;
    (void)unsetenv(WANTED_VARIABLE);
    free(invocation.words);
    return error;
}

static int refuse(const struct program *program, int error) {
    return fail_with(program->if_missing, "unsupported", "Cannot start %s: %s. %s", program->name,
                     strerror(error), program->advice);
}

static int require(struct cli *cli, const struct program *program) {
    return program == cli->program ? -1 : refuse(program, become(cli, program));
}

// The other programs contain DPDK, and base/processor.c ends them on an old processor.
static bool processor_suffices(void) {
#if defined(__x86_64__)
    return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("popcnt");
#else
    return true;
#endif
}

int program_prefer(struct cli *cli, const struct program *program) {
    if (program == cli->program || !processor_suffices()) return -1;
    int error = become(cli, program);
    return error == ENOENT ? -1 : refuse(program, error);
}

int program_hand_over(struct cli *cli) {
    const struct subcommand *subcommand = cli->subcommand;
    if (!subcommand->run && !subcommand->run_words) return require(cli, subcommand->program);
    if (cli->network.options.eal) return require(cli, &program_tools);
    return subcommand->program ? program_prefer(cli, subcommand->program) : -1;
}
