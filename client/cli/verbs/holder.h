// Shows the program behind a lease: its host, process, user, name and note.
#ifndef CONCLAVE_CLI_HOLDER_H
#define CONCLAVE_CLI_HOLDER_H

#include "cli.h"

// The note comes last, because it can contain spaces.
// clang-format off
#define HOLDER_COLUMNS                                                                             \
    {"host", "HOST", COLUMN_TEXT, false},                                                          \
    {"pid", "PID", COLUMN_NUMBER, false},                                                          \
    {"user", "USER", COLUMN_TEXT, false},                                                          \
    {"program", "PROGRAM", COLUMN_TEXT, false},                                                    \
    {"note", "NOTE", COLUMN_TEXT, false}
// clang-format on
enum { HOLDER_HOST, HOLDER_PID, HOLDER_USER, HOLDER_PROGRAM, HOLDER_NOTE, HOLDER_CELLS };

// `cells` are those of HOLDER_COLUMNS. What is not known stays absent.
void holder_fill(struct cell *cells, const struct conclave_holder *holder);
// Asks the cluster, and fills the cells. *held, if not NULL: how many locks, waits and keys the lease has.
enum conclave_status holder_ask(struct cli *cli, uint64_t lease, struct cell *cells,
                                uint64_t *held);
// "backup.sh (process 4711 of root on db1, note: nightly)". The caller frees it.
char *holder_text(const struct cell *cells);

#endif
