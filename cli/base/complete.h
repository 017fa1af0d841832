// Lists what the user can type next, for `conclave shell` and for bash. Bash calls `conclave
// complete` (scripts/completion.bash), so its completion always fits the installed program.
#ifndef CONCLAVE_CLI_COMPLETE_H
#define CONCLAVE_CLI_COMPLETE_H

struct cli;

typedef void (*complete_fn)(void *context, const char *candidate);
// Calls `found` for each possible last word. `words` are the words after "conclave". The last one
// is being typed, and may be empty.
void complete(struct cli *cli, char **words, int count, complete_fn found, void *context);

#endif
