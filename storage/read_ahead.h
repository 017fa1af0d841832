// Reads ahead of large blocking reads, so that the disk works while a start checks what it has read.
// The kernel does not do that for files with O_DIRECT.
#ifndef CONCLAVE_READ_AHEAD_H
#define CONCLAVE_READ_AHEAD_H

#include "disk.h"

struct read_ahead;

// One for each open file. Nothing may write to the file until it is closed. NULL: not available.
struct read_ahead *read_ahead_open(int fd);
void read_ahead_close(struct read_ahead *ahead); // accepts NULL
// False: not all bytes could be read this way. The caller reads them itself, and learns why.
bool read_ahead_get(struct read_ahead *ahead, uint64_t offset, uint8_t *buffer, uint32_t bytes);

#endif
