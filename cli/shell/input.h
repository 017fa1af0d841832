// Reads lines from a file or a pipe, and tells the caller before it has to wait for more.
#ifndef CONCLAVE_CLI_INPUT_H
#define CONCLAVE_CLI_INPUT_H

#include <stdbool.h>
#include <stddef.h>

struct input { // start with `fd`, `idle` and zeros
    int fd;
    void (*idle)(void);
    char *bytes;
    size_t room, begin, end;
    bool ended;
    int error; // errno of the read that has ended it, or 0
};

// The next line, without its newline and followed by a zero; valid until the next call. NULL: the end of
// the input, an error or a signal.
const char *input_line(struct input *input, size_t *length);
void input_end(struct input *input);

#endif
