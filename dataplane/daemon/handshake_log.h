// The lines of a node's log about handshakes. Their number is limited, so that nobody can fill the log.
#ifndef CONCLAVE_HANDSHAKE_LOG_H
#define CONCLAVE_HANDSHAKE_LOG_H

#include "handshaker.h"

#define HANDSHAKE_LOG_KNOWN 4096u

struct handshake_log { // zeroed, apart from the name
    const char *name;  // of the host
    struct handshake_log_limit {
        uint64_t second, lines, left_out;
    } served, refused;
    struct { // credentials get one line an hour for each network that they come from
        uint64_t mark, logged_s;
    } known[HANDSHAKE_LOG_KNOWN];
};

void handshake_log_report(struct handshake_log *log, const struct handshaker_report *report,
                          uint64_t wall_s);

#endif
