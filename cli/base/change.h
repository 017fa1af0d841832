// Pipelines the writes of single keys: put, del, add and raise. A *change* is one such write.
//
// Usually the subcommand waits for its answer. In `conclave shell --fail-at-end`, it goes on
// to the next line instead, with up to PIPELINE_DEPTH writes on their way. Results are printed in
// the order of the lines. A write waits for earlier writes of the same key, and every other line
// waits for all of them.
#ifndef CONCLAVE_CLI_CHANGE_H
#define CONCLAVE_CLI_CHANGE_H

#include "key_name.h"

#define PIPELINE_DEPTH 31u  // so many changes fit into one session
#define CHANGE_PENDING (-2) // returned instead of an exit status: see pipeline_note()

struct change {
    // Prints the result, and returns the exit status.
    int (*finish)(struct cli *cli, const struct change *change);
    const struct column *columns;  // for `finish`
    bool sequential;               // for `finish`: the cluster appends a number to the name
    uint64_t if_revision;          // for `finish`: the revision that the key must have, or 0
    char name[KEY_SHOWN_BYTES];    // as it is shown
    struct conclave_result result; // a copy, whose pointers are not valid
    bool told;                     // the result has arrived
    struct cli cli;                // a copy from when the write began, for `finish`
    struct output_manner manner;   // the output options of its line
};

struct pipeline {
    struct change changes[PIPELINE_DEPTH];
    uint32_t first, count; // `changes` is a ring: the oldest one, and how many are in use
    bool silent;           // the cluster did not answer some change
    struct failures {
        uint64_t count, first_line;
        int first_status;
    } failures; // of all lines
};

// Counts the result of a line. Call it in the order of the lines.
void pipeline_note(struct pipeline *pipeline, uint64_t line, int status);

// Begins a write, and returns the context for change_told(). cli->handle must be open.
struct change *change_begin(struct cli *cli, const char *name,
                            int (*finish)(struct cli *cli, const struct change *change));
// The same for a write that may take several requests. Later lines would overtake it, so they wait.
struct change *change_begin_alone(struct cli *cli, const char *name,
                                  int (*finish)(struct cli *cli, const struct change *change));
void change_told(void *change, const struct conclave_result *result); // a conclave_done_fn
// `started` is what the _start function returned. Returns the exit status, or CHANGE_PENDING.
int change_end(struct cli *cli, struct change *change, enum conclave_status started);
// Waits for all changes, and prints their results. NULL is allowed.
void pipeline_drain(struct pipeline *pipeline);

#endif
