// Forbids core dumps through their limit. See core_dumps.h.
//
// Nodes use PR_SET_DUMPABLE. Here that is only the last resort: where /proc has `hidepid`, it hides
// the process from its own user, and so from the guard of a `conclave lock` that must stop it.
#include "core_dumps.h"

#include <sys/prctl.h>
#include <sys/resource.h>

// Too small for a file. Unlike 0, it also makes Linux skip a handler such as apport.
#define NO_DUMP_BYTES 1

static struct rlimit inherited;
static bool is_limited;

void core_dumps_forbid(void) {
    if (is_limited) return;
    is_limited = getrlimit(RLIMIT_CORE, &inherited) == 0 &&
                 setrlimit(RLIMIT_CORE, &(struct rlimit){NO_DUMP_BYTES, inherited.rlim_max}) == 0;
    if (!is_limited) (void)prctl(PR_SET_DUMPABLE, 0);
}

void core_dumps_restore(void) {
    if (is_limited) (void)setrlimit(RLIMIT_CORE, &inherited);
    is_limited = false;
}
