// The plan and the figures of a comparison, and what may be concluded from them. Nothing here
// measures or prints.
#ifndef CONCLAVE_LOAD_COMPARISON_H
#define CONCLAVE_LOAD_COMPARISON_H

#include "run.h"

#define SYSTEMS_MAX 5u // Conclave, etcd, ZooKeeper, Redis, Consul
#define ROUNDS_MAX  100u

struct load_target {          // a system to measure
    const char *name, *title; // of the system: as in options, and as in text
    const struct driver_kind *kind;
    struct driver_options options; // measure() adds those that depend on the load
};

struct load_arguments {                      // what the command line asks for
    struct load_target targets[SYSTEMS_MAX]; // in a comparison, the first is Conclave
    uint32_t target_count;
    struct run_options run; // in a comparison, `slots` and `rate` are for the loads that have them
    uint32_t rounds;        // 0: one measurement, no comparison
    const char *plot;       // a file, or NULL
    bool html;              // the plot is an HTML page
    bool json;
};

// The loads of a comparison: one client, a fixed rate, and many clients.
enum load_shape { SHAPE_ONE, SHAPE_RATE, SHAPE_MANY, SHAPES };

struct measurement {
    struct run_options run; // with the defaults that depend on the number of slots
    struct run_result result;
    struct driver_about about;
    char trouble[DRIVER_TROUBLE_BYTES]; // why there is no result, or the last failed operation
};

struct round_figures {
    double p50_us;                     // of the first step
    double rate;                       // whole operations per second
    double steal_percent, own_percent; // CPU time of other virtual machines, and of this program
};

struct load_series { // one system under one load
    uint32_t rounds;
    struct round_figures round[ROUNDS_MAX];
    struct latency_histogram first; // of the operations' first step, in all rounds
    uint64_t errors, late;          // late: operations that were due, but never started
};

struct compared { // one system in a comparison
    const struct load_target *target;
    struct driver_about about;
    char left_out[DRIVER_TROUBLE_BYTES]; // why its measurements are missing; "": none are
    char last_error[DRIVER_TROUBLE_BYTES];
    bool left_behind; // the system has not confirmed that the run's data is removed
    struct load_series series[SHAPES];
};

struct comparison {
    const struct load_arguments *arguments;
    uint32_t count;
    struct compared systems[SYSTEMS_MAX]; // the first is Conclave
    bool interrupted;
};

struct load_spread { // a figure over all rounds
    uint32_t count;  // 0: the other fields mean nothing
    double median, least, most;
};

#define COMPARISON_NOTES_MAX  40u
#define COMPARISON_TEXT_BYTES 400u

struct notes { // sentences about what makes the figures less reliable
    uint32_t count;
    char text[COMPARISON_NOTES_MAX][COMPARISON_TEXT_BYTES];
};

struct run_options comparison_load(const struct load_arguments *arguments, enum load_shape shape);
const char *comparison_load_text(const struct load_arguments *arguments, enum load_shape shape,
                                 char text[COMPARISON_TEXT_BYTES]);
// Adds a round. Returns false, and adds only the errors, if no operation has succeeded.
bool comparison_add(struct load_series *series, const struct measurement *measurement);

// The rounds' rate for SHAPE_MANY, and otherwise their p50: the main figure of such a load. The
// series may be that of any load.
struct load_spread comparison_figure(const struct load_series *series, enum load_shape shape);
// How many times as fast Conclave was in the same rounds: by rate with many clients, else by p50.
struct load_spread comparison_ratio(const struct comparison *comparison, uint32_t system,
                                    enum load_shape shape);
// Whether there are at least three rounds, and all agree on which system is faster.
bool comparison_is_clear(struct load_spread ratio);

const char *comparison_durability(const struct driver_about *about,
                                  char text[COMPARISON_TEXT_BYTES]);
// Writes a sentence for each circumstance that makes the figures less reliable.
void comparison_notes(const struct comparison *comparison, struct notes *notes);
// Whether every system was measured to the end, without errors, and has been cleaned up.
bool comparison_is_complete(const struct comparison *comparison);

#endif
