// Converts the keys of answers and events. The results point into the engine's packet, so no zero
// follows their texts.
#ifndef CONCLAVE_CLIENT_COMMON_ENTRY_H
#define CONCLAVE_CLIENT_COMMON_ENTRY_H

#include "types.h"

struct entry_form { // what a struct conclave_entry does not say exactly
    uint64_t deadline_ns;
    struct wire_large large; // zeros unless the value is large
};

// Like entry_next(), for any bytes.
bool entry_read(const void *keys, size_t length, size_t *at, struct conclave_entry *entry,
                struct entry_form *form);
// Reads the key at *at, which starts at 0, and moves *at behind it. False: there are no more. If
// entry->value is NULL, *large says where the value is.
bool entry_next(const struct engine_result *answer, uint32_t *at, struct conclave_entry *entry,
                struct wire_large *large);
// Converts an event. An event with a large value becomes CONCLAVE_PUT_UNREAD.
struct conclave_event entry_event(const struct wire_happened *from, struct wire_large *large);
// The event for a key or decision that existed when a watch began.
struct conclave_event entry_present(const struct conclave_entry *entry, enum conclave_space space);

#endif
