// Sends writes of single keys (*changes*), and pipelines them in a shell script. See change.h.
#include "change.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

void change_told(void *context, const struct conclave_result *result) {
    struct change *change = context;
    change->result = *result;
    failure_note(&change->cli.failure, result);
    change->told = true;
}

static int wait_and_finish(struct change *change) {
    while (!change->told) {
        struct pollfd socket = {.fd = conclave_fd(change->cli.handle), .events = POLLIN};
        (void)poll(&socket, 1, conclave_timeout_ms(change->cli.handle));
        conclave_process(change->cli.handle);
    }
    struct output_manner manner = output_manner;
    void (*catch_up)(void) = output_catch_up;
    output_manner = change->manner;
    output_catch_up = NULL; // this is the oldest result
    int exit_status = change->finish(&change->cli, change);
    output_manner = manner;
    output_catch_up = catch_up;
    return exit_status;
}

static struct change *change_at(struct pipeline *pipeline, uint32_t index) {
    return &pipeline->changes[(pipeline->first + index) % PIPELINE_DEPTH];
}

void pipeline_note(struct pipeline *pipeline, uint64_t line, int status) {
    if (status == EXIT_DONE || pipeline->failures.count++ > 0) return;
    pipeline->failures.first_line = line;
    pipeline->failures.first_status = status;
}

static void finish_oldest(struct pipeline *pipeline, uint32_t count) {
    // With several groups, the handles of the later changes must send now too.
    for (uint32_t i = 0; count > 0 && !change_at(pipeline, count - 1)->told && i < pipeline->count;
         i++)
        if (i == 0 || change_at(pipeline, i)->cli.handle != change_at(pipeline, i - 1)->cli.handle)
            conclave_batch_end(change_at(pipeline, i)->cli.handle);
    for (; count > 0; count--, pipeline->count--) {
        int status = wait_and_finish(change_at(pipeline, 0));
        pipeline_note(pipeline, change_at(pipeline, 0)->manner.line, status);
        pipeline->silent |= status == EXIT_UNSURE || status == EXIT_UNREACHABLE;
        pipeline->first = (pipeline->first + 1) % PIPELINE_DEPTH;
    }
}

void pipeline_drain(struct pipeline *pipeline) {
    if (pipeline) finish_oldest(pipeline, pipeline->count);
}

// The handle must outlive the line, and the next line must find it, which needs the number of groups.
static bool can_wait(const struct cli *cli) {
    return cli->pipeline && cli_keeps_handle(cli) && conclave_groups(cli->handle) != 0;
}

static struct change alone; // the one that is not in a pipeline

static struct change *prepare(struct change *change, const struct cli *cli, const char *name,
                              int (*finish)(struct cli *cli, const struct change *change)) {
    *change = (struct change){.finish = finish, .cli = *cli, .manner = output_manner};
    (void)snprintf(change->name, sizeof change->name, "%s", name);
    return change;
}

struct change *change_begin_alone(struct cli *cli, const char *name,
                                  int (*finish)(struct cli *cli, const struct change *change)) {
    pipeline_drain(cli->pipeline);
    return prepare(&alone, cli, name, finish);
}

struct change *change_begin(struct cli *cli, const char *name,
                            int (*finish)(struct cli *cli, const struct change *change)) {
    if (!can_wait(cli)) return change_begin_alone(cli, name, finish);
    struct pipeline *pipeline = cli->pipeline;
    uint32_t before = pipeline->count;
    while (before > 0 && strcmp(change_at(pipeline, before - 1)->name, name) != 0) before--;
    finish_oldest(pipeline, before == 0 && pipeline->count == PIPELINE_DEPTH ? 1 : before);
    conclave_batch_begin(cli->handle);
    return prepare(change_at(pipeline, pipeline->count), cli, name, finish);
}

int change_end(struct cli *cli, struct change *change, enum conclave_status started) {
    if (started != CONCLAVE_OK)
        change_told(change, &(struct conclave_result){.status = started,
                                                      .reason = conclave_problem(cli->handle)});
    if (change == &alone) return wait_and_finish(change);
    cli->pipeline->count++;
    return CHANGE_PENDING;
}
