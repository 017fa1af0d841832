// Large values: joins the parts that the feed has brought, or reads them from the cluster.
#ifndef CONCLAVE_GATEWAY_LARGE_H
#define CONCLAVE_GATEWAY_LARGE_H

#include "commit/upstream.h"

// Reads the value of a key or an event with WIRE_FORM_LARGE. All zeros if it is malformed.
struct wire_large large_of(struct bytes value);
// engine_fetch() into a new *buffer. It frees the old one.
uint16_t large_fetch(struct upstream *upstream, struct bytes name, struct wire_large large,
                     uint8_t **buffer, engine_done_fn done, void *context);

GHashTable *uploads_create(void); // those that no key has yet
void uploads_add_part(GHashTable *uploads, const struct wire_happened *event);
void uploads_drop(GHashTable *uploads, uint64_t id);
// Drops the upload, and returns its value, which the caller frees. NULL: a part is missing.
uint8_t *uploads_take(GHashTable *uploads, struct wire_large large);

#endif
