// For tests/sim/engine_files. The compiler puts this header before each file of the engine, and
// calls the two hooks around each function (-finstrument-functions). They are static, so each file
// has its own.
#ifndef CONCLAVE_SIM_NOTE_RUN_H
#define CONCLAVE_SIM_NOTE_RUN_H

#include <stdio.h>

#define HOOK __attribute__((used, no_instrument_function)) static void

HOOK note_entry(void *function, void *caller) __asm__("__cyg_profile_func_enter");
HOOK note_exit(void *function, void *caller) __asm__("__cyg_profile_func_exit");

HOOK note_entry(void *function, void *caller) {
    static int has_run;
    if (!has_run) (void)fputs("runs " __BASE_FILE__ "\n", stderr);
    has_run = 1;
}

HOOK note_exit(void *function, void *caller) {}

#endif
