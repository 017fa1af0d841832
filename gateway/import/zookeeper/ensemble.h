// The connection to the ZooKeeper that is imported. It only reads, so any request can be repeated:
// after a broken connection, it opens a new session at the next server.
#ifndef CONCLAVE_IMPORT_ENSEMBLE_H
#define CONCLAVE_IMPORT_ENSEMBLE_H

#include "import.h"
#include "questions.h"

#define ENSEMBLE_QUESTIONS 512u // at once. A server stops reading at 1,000 open requests

struct ensemble;

// Ends the program if the options are wrong. It does not connect yet.
struct ensemble *ensemble_create(const struct import_options *options, uint32_t timeout_ms);
void ensemble_free(struct ensemble *ensemble);
// The path at the end of the servers, or "/". It lasts as long as the ensemble.
struct bytes ensemble_top(const struct ensemble *ensemble);

// Tries each server once, and ends the program if none answers. Returns the id of the session.
int64_t ensemble_connect(struct ensemble *ensemble);
// Ends the session, which nothing would keep alive during a pause. The next question opens another.
void ensemble_leave(struct ensemble *ensemble);

// The error of the response is ZK_OK, ZK_NO_NODE or ZK_NO_AUTH. It must not use the ensemble.
typedef void ensemble_take_fn(void *context, const struct zk_question *question,
                              const struct zk_response *response);
// Sends all questions at once, and calls `take` for each, in their order. It ends the program after
// any other error, and if no server answers within the timeout.
void ensemble_ask(struct ensemble *ensemble, const struct zk_question *questions, size_t count,
                  ensemble_take_fn *take, void *context);
uint64_t ensemble_retries(const struct ensemble *ensemble);

#endif
