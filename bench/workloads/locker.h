// The client of `pairs` and `failover`: it acquires and releases one lock, one request at a time.
// There are two kinds: the public library (locker_library.c), and for comparison a bare client that
// writes packets itself (locker_bare.c).
//
// After a failure, all functions print a message and end the program.
#ifndef CONCLAVE_LOCKER_H
#define CONCLAVE_LOCKER_H

#include <stdbool.h>
#include <stdint.h>

#define LOCKER_LEASE_MS 60000u // longer than a failover; it is renewed during the run

enum { EXIT_DONE, EXIT_UNFINISHED, EXIT_USAGE, EXIT_BROKEN };

struct locker_options {
    const char *endpoints;
    const char *own, *eal, *device; // as for client_port_open()
    double patience;                // timeout of a request, in seconds
    bool bare;
};

void locker_open(const struct locker_options *options); // once per process
void locker_acquire(void);                              // also checks that the token rises
void locker_release(void);
uint64_t locker_resent(void);         // requests that were sent again
uint64_t locker_leader_changes(void); // rises when another node answers as the leader
void locker_close(void);

// ---------------------------------------------------------------- for the two kinds

// Statuses are those of enum conclave_status, which includes those of the wire format.
struct locker_kind {
    int (*open)(const struct locker_options *options, uint64_t *lease);
    int (*acquire)(const char *name, uint64_t lease, uint64_t *token);
    int (*release)(const char *name, uint64_t token);
    uint64_t (*resent)(void);
    uint64_t (*leader_changes)(void);
    int (*close)(uint64_t lease);
};
extern const struct locker_kind locker_library, locker_bare;

#endif
