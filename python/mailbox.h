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
void conclave_mailbox_wanted(void *context, const char *name, uint64_t token);

// Posts a message with nothing but its context. Python can make this the callback of a weak
// reference, and passes that reference as `unused`.
void conclave_mailbox_post(uint64_t context, const void *unused);
size_t conclave_mailbox_room(void); // the length of the longest message
// Waits for the next message, and copies it. Returns its length, or 0 after wait_ms; -1: no limit.
size_t conclave_mailbox_take(void *room, int64_t wait_ms);

// Any thread may ask about a lease while another one closes the handles. After that, *handles is NULL
// and no lease has time left.
uint64_t conclave_mailbox_remaining_ms(conclave_handles_t *const *handles, uint32_t group,
                                       uint64_t lease);
void conclave_mailbox_close(conclave_handles_t **handles);

const char *conclave_mailbox_version(void);

#endif
