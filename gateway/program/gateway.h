// Puts the parts of a gateway together, and runs its event loop.
#ifndef CONCLAVE_GATEWAY_GATEWAY_H
#define CONCLAVE_GATEWAY_GATEWAY_H

#include "program/configuration.h"

// They are also in --help and docs/reference/statuses.md.
enum gateway_exit { EXIT_OK = 0, EXIT_START = 1, EXIT_USAGE = 2, EXIT_FAILED = 3 };

// Runs until a signal stops it, or until it fails.
enum gateway_exit gateway_run(const struct configuration *configuration);
// Reads the credentials and the files of [tls]. False: it has printed the reason.
bool gateway_check_files(const struct configuration *configuration);

#endif
