// The name of the file in a data directory that makes the node hold the feature level. See host_hold.c.
#ifndef CONCLAVE_HOLD_FILE_H
#define CONCLAVE_HOLD_FILE_H

#define HOLD_FILE "hold-level"

#endif
