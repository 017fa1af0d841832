// Keeps a command that has a private key from dumping core, but not the programs that it starts.
#ifndef CONCLAVE_CLI_CORE_DUMPS_H
#define CONCLAVE_CLI_CORE_DUMPS_H

// Call it before the first key is read. It also holds for the children of fork().
void core_dumps_forbid(void);
// Restores the limit that this process was started with. Call it only just before exec().
void core_dumps_restore(void);

#endif
