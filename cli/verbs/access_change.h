// What the verbs for roles, identities and revocations share.
#ifndef CONCLAVE_CLI_ACCESS_CHANGE_H
#define CONCLAVE_CLI_ACCESS_CHANGE_H

#include "cli.h"

#define ACCESS_EXITS (1u << EXIT_UNSURE | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED)

// Copies the name of `what` ("a role"). False: an error was printed.
bool access_take_name(const char *what, const char *text, char *name, size_t most);
// Makes the change in each group, and returns the exit status. A group that lacks what is removed is no
// failure, unless all lack it.
typedef enum conclave_status access_change_fn(conclave_t *handle, void *change);
int access_in_all_groups(struct cli *cli, const char *what, void *change, access_change_fn *make);

#endif
