// Runs one operation and waits for its result. `read` is called from the operation's callback,
// while all pointers in the result are still valid. So keys, claims and values need not be copied.
#ifndef CONCLAVE_CLI_ANSWER_H
#define CONCLAVE_CLI_ANSWER_H

#include "context.h"

struct answer {
    void (*read)(void *context,
                 const struct conclave_result *result); // called only with CONCLAVE_OK
    void *context;
    bool told;
    struct conclave_result result; // only its numbers are valid
};

void answer_told(void *answer, const struct conclave_result *result); // a conclave_done_fn
// Waits for the operation. `started` is the result of its _start function. Returns the status.
enum conclave_status answer_wait(struct cli *cli, struct answer *answer,
                                 enum conclave_status started);

#endif
