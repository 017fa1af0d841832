// Reads the lines of `conclave shell` from a file or a pipe. See shell_internal.h.
#include "shell_internal.h"

#include <poll.h>

#define READ_BYTES 65536u

static void read_more(struct input *input) {
    input->end -= input->begin;
    if (input->begin > 0) memmove(input->bytes, input->bytes + input->begin, input->end);
    input->begin = 0;
    if (input->room <= input->end + READ_BYTES) {
        input->room = 2 * input->end + READ_BYTES + 1;
        input->bytes = allocated(realloc(input->bytes, input->room));
    }
    struct pollfd readable = {.fd = input->fd, .events = POLLIN};
    if (poll(&readable, 1, 0) != 1) input->idle();
    ssize_t got = read(input->fd, input->bytes + input->end, READ_BYTES);
    if (got < 0) input->error = errno;
    if (got < 0) input->end = 0; // half a line must not run
    if (got > 0) input->end += (size_t)got;
    input->ended = got <= 0;
}

const char *input_line(struct input *input, size_t *length) {
    for (size_t searched = 0;; read_more(input)) {
        size_t have = input->end - input->begin;
        if (have == 0 && input->ended) return NULL;
        if (have == 0) continue;
        char *line = input->bytes + input->begin,
             *newline = memchr(line + searched, '\n', have - searched);
        searched = have;
        *length = newline ? (size_t)(newline - line) : have;
        input->has_long_line = *length > INPUT_LINE_MIB << 20;
        if (input->has_long_line) return NULL;
        if (!newline && !input->ended) continue;
        line[*length] = 0;
        input->begin += *length + (newline != NULL);
        return line;
    }
}

void input_end(struct input *input) {
    free(input->bytes);
    (void)close(input->fd);
}
