// A call passes the *gate* of its agent before it touches a handle. A close waits for it.
#ifndef CONCLAVE_CLIENT_AGENT_GATE_H
#define CONCLAVE_CLIENT_AGENT_GATE_H

#include "agent_parts.h"

struct passage {
    conclave_agent_t *counted; // NULL for a polled agent, which has only one thread
    bool refused;
};

static inline struct passage pass_gate(conclave_agent_t *agent) {
    if (agent->options.polled)
        return (struct passage){.refused = atomic_load(&agent->gate) == AGENT_CLOSED};
    // Calls that keep coming after the close must not delay it.
    if (atomic_load(&agent->gate) & AGENT_CLOSED) return (struct passage){.refused = true};
    return (struct passage){agent, (atomic_fetch_add(&agent->gate, 1) & AGENT_CLOSED) != 0};
}

static inline void leave_gate(const struct passage *passage) {
    if (passage->counted) atomic_fetch_sub(&passage->counted->gate, 1);
}

// A child of fork() must not touch the handles. They would become its own, and the agent would
// repeat the parent's acquires and send its parked writes a second time.
static inline bool is_inherited(const conclave_agent_t *agent) {
    return !owner_is_here(&agent->groups[0].handle->owner);
}

// This thread has the agent until the end of the block. The arguments are what the function returns
// if the agent is closed, and if another thread has it.
#define AGENT_USE(agent, closed, ...)                                                              \
    __attribute__((cleanup(leave_gate))) struct passage passage = pass_gate(agent);                \
    if (passage.refused || is_inherited(agent)) return closed;                                     \
    HANDLE_USE((agent)->groups[0].handle, ##__VA_ARGS__)
#define AGENT_USE_WITH_STATUS(agent) AGENT_USE(agent, CONCLAVE_CLOSED, CONCLAVE_OTHER_THREAD)
#define NOTHING

#endif
