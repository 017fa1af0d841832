// When a gateway that has lost the cluster sends its clients away.
//
// It cannot tell whether the other gateways are better off. So it still accepts connections:
// clients need them to see what is wrong, and to come back at once after an outage. Those that stay
// are sent away again.
#ifndef CONCLAVE_GATEWAY_CONTACT_H
#define CONCLAVE_GATEWAY_CONTACT_H

#include <stdbool.h>
#include <stdint.h>

struct gateway_contact { // starts zeroed
    uint64_t due_ns;     // 0: it has a leader
    uint64_t last_ns;    // when it last sent clients away. 0: it has not
};

// Returns 0, or a time: the connections that were open then must go. It logs the changes.
uint64_t contact_check(struct gateway_contact *contact, bool has_leader, uint64_t ttl_ns,
                       uint64_t now_ns);

#endif
