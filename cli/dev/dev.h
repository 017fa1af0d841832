// `conclave dev`: a complete test cluster in this process. Begin with dev.c.
#ifndef CONCLAVE_CLI_DEV_H
#define CONCLAVE_CLI_DEV_H

#include "dev_options.h"

// Runs until SIGINT, SIGTERM or SIGHUP. Returns the exit code: 0 stopped by a signal, 1 could not
// start or all nodes failed, 2 invalid options.
int dev_run(const struct dev_options *options);

#endif
