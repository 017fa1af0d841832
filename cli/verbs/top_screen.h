// One screen of `conclave top`, as text. It makes no system call apart from writing to `out`.
#ifndef CONCLAVE_CLI_TOP_SCREEN_H
#define CONCLAVE_CLI_TOP_SCREEN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

struct top_screen {
    FILE *out;
    unsigned width; // sentences are broken to fit; the rows of tables are not
    bool colours;
};

// `view` comes from view_cluster(), so its texts have no control characters.
void top_screen_print(const struct top_screen *screen, const json_t *view);

#endif
