// Turns one operation of etcd into the plan of a job, in slices. All comparisons see the revision
// job->before, and choose the branches. The operations of those branches become the actions.
#ifndef CONCLAVE_GATEWAY_ETCD_PLANNER_H
#define CONCLAVE_GATEWAY_ETCD_PLANNER_H

#include "commit/job.h"
#include "view.h"

struct planner { // start with zeros
    enum etcd_error error;
    GByteArray *branches; // whether each transaction has succeeded, outer ones before inner ones

    // Only planner.c uses these.
    struct job *job;
    const Etcd__RequestOp *root, *op; // `op` is being planned. NULL: the top frame has the next
    GArray *frames;                   // transactions that have begun
    uint64_t keys;                    // in all ranges, or more
    struct view view;                 // only for its memory
    struct planner_survey {           // of the range of a comparison or an operation
        enum { SURVEY_NEW, SURVEY_CHARGES, SURVEY_CHARGED, SURVEY_COMPARES } stage;
        struct range range;
        struct walk walk;
        uint64_t keys; // in the range that the cluster guards
        bool has_compared, has_failed;
    } survey;
};

void planner_begin(struct planner *planner, struct job *job, const Etcd__RequestOp *op);
// True: it has ended. After an error the plan is empty.
bool planner_continue(struct planner *planner, struct slice *slice);
void planner_clear(struct planner *planner);

#endif
