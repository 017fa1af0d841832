// Names the [limits] that are too small for the cluster's state.
#include <stdio.h>

#include "core.h"

bool core_limits_text(const struct core *core, const struct machine *machine,
                      char text[LIMITS_TEXT_BYTES]) {
    struct machine_limits need = machine_limits_refused(machine), have = core->options.limits;
    const struct {
        const char *name;
        uint32_t need, have;
    } tables[] = {
        {"sessions", need.sessions, have.sessions},
        {"leases", need.leases, have.leases},
        {"locks", need.locks, have.locks},
        {"claims", need.claims, have.claims},
        {"keys", need.keys, have.keys},
        {"pieces", need.pieces, have.pieces},
    };
    int start = sprintf(text, "its [limits] are smaller than the cluster's. Set at least"),
        used = start;
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (tables[i].need > tables[i].have)
            used += sprintf(text + used, "%s %s = %u", used > start ? "," : "", tables[i].name,
                            tables[i].need);
    return used > start;
}
