// What the Python package calls beside libconclave. See mailbox.c.
#ifndef CONCLAVE_PYTHON_MAILBOX_H
#define CONCLAVE_PYTHON_MAILBOX_H

#include "conclave.h"

// Callbacks for libconclave.
void conclave_mailbox_done(void *context, const struct conclave_result *result);
void conclave_mailbox_event(void *context, const struct conclave_event *event);
void conclave_mailbox_end(void *context, enum conclave_status status, uint64_t revision);
void conclave_mailbox_lost(void *context, uint64_t lease, enum conclave_status reason);
void conclave_mailbox_taken(void *context, const char *name, uint64_t token,
                            enum conclave_status reason);

size_t conclave_mailbox_room(void); // the length of the longest message
// Waits for the next message, and copies it. Returns its length.
size_t conclave_mailbox_take(void *room);
void conclave_mailbox_forked(void); // in a child process: forgets the parent's messages

#endif
