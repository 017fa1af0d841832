// A client for scenarios that runs the real client engine. A scenario can drop or delay the
// client's datagrams.
#ifndef CONCLAVE_SIM_SCENARIO_PROGRAM_H
#define CONCLAVE_SIM_SCENARIO_PROGRAM_H

#include "engine.h"
#include "scenario.h"

#define PROGRAM_KEPT       16u
#define PROGRAM_TIMEOUT_MS 2000u

struct program {
    struct scenario *scenario;
    struct engine *engine;
    uint64_t endpoint;
    uint16_t keeps; // holds back packets with this operation; 0: none
    struct kept kept[PROGRAM_KEPT];
    uint32_t kept_count;
    bool only_asks_for_id; // all other packets are lost
    // So many of the next datagrams with a message of this type are lost.
    uint16_t loses_type;
    uint32_t losses;
    struct engine_result result; // newest
    uint64_t result_ns;
    uint32_t results;
    uint32_t taken, wanted; // grants
};

void program_open(struct program *e, struct scenario *s);
void program_open_for(struct program *e, struct scenario *s, uint32_t operations);
void program_open_at(struct program *e, struct scenario *s, uint16_t port); // beside another one
uint64_t program_open_with_lease(struct program *e, struct scenario *s);    // of a minute
void program_step(struct program *e);                                       // also of the nodes
void program_run(struct program *e, uint32_t ms);
void program_deliver_kept(struct program *e);
void program_answered(void *program, const struct engine_result *result);
void program_task_done(void *program, struct conclave_result *result, uint16_t detail);
// Runs until the operation that has just begun with this status has succeeded. Returns the
// microseconds.
uint64_t program_finish(struct program *e, uint16_t started);

#endif
