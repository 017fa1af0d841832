// Decides which of the command's processes must still get a signal, so that each gets the signal
// once.
//
// Three processes stand above the command (guard.h), each the parent of the next: `conclave`, which
// the user has started, the *reaper*, which kills everything if the guard dies, and the *guard*,
// which holds the lease. Only the guard leaves the job's process group.
//
// A signal can be sent to conclave alone, to the job's process group, or to every process, as by
// `systemctl stop`. Which of the three have got it tells these cases apart: only conclave, the
// reaper too, or all. A sender may signal them one after the other, so the decision waits
// for a moment. Then the guard sends a *flush*, a marker, through the other two. These report their
// pending signals before they pass the flush on, so a process that was slow or stopped cannot
// falsify the decision.
//
// A tool that selects processes by their program file also reaches all three, but not the command. So
// only an ancestor, such as a service manager, is taken to have signalled every process.
#ifndef CONCLAVE_CLI_RELAY_H
#define CONCLAVE_CLI_RELAY_H

#include <stdint.h>

#define RELAY_WAIT_MS 100u
#define RELAY_SIGNALS 32 // the standard ones

enum relay_source { // which process has received the signal
    RELAY_CONCLAVE = 1,
    RELAY_REAPER = 2,
    RELAY_GUARD = 4,
    RELAY_EARLY = 8,     // the guard, before the command existed
    RELAY_STRANGER = 16, // the guard, from a process that has not started it
};

struct relay { // starts as zeros
    struct {
        unsigned sources;  // bits of enum relay_source. 0: this signal is not under way
        uint64_t flush_ms; // when to send the flush. UINT64_MAX: it has been sent
    } signals[RELAY_SIGNALS];
};

void relay_note(struct relay *relay, int number, enum relay_source source, uint64_t now_ms);
bool relay_is_idle(const struct relay *relay); // no signal is under way
// Returns the signal for which the flush must be sent now. If that is 0, *next_ms is the time of
// the next flush, or UINT64_MAX.
int relay_next_flush(struct relay *relay, uint64_t now_ms, uint64_t *next_ms);

enum relay_missed_by { // which processes have not got the signal
    RELAY_NOBODY,
    RELAY_OTHER_GROUPS, // those outside the job's process group
    RELAY_EVERYBODY,
};
// Call this when the flush has come back. The relay then forgets the signal.
enum relay_missed_by relay_decide(struct relay *relay, int number);

#endif
