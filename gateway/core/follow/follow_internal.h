// What the files of gateway/core/follow share only with each other.
#ifndef CONCLAVE_GATEWAY_FOLLOW_INTERNAL_H
#define CONCLAVE_GATEWAY_FOLLOW_INTERNAL_H

#include "commit/upstream.h"

// ---------------------------------------------------------------- stream.c
// Brings the cluster's events into the mirror, in their order and with whole values.
//
// Events wait in a queue while the stream is held. They also wait while the stream fetches a large
// value whose upload began before the stream did.

struct stream_hooks { // the hooks may close the stream
    // In place of mirror_advance(): all events up to progress->complete are in the mirror.
    void (*progress)(void *context, const struct engine_progress *progress);
    // A large value was replaced before it could be read. Unless the hook closes the stream, the
    // key gets an empty value.
    void (*missed)(void *context);
    void (*ended)(void *context, enum wire_status_code status); // the hook must close the stream
};

struct stream;

// NULL: the engine has refused the watch.
struct stream *stream_open(struct upstream *upstream, uint64_t from, bool held,
                           const struct stream_hooks *hooks, void *context);
void stream_release(struct stream *stream); // the stream is not held any more
void stream_close(struct stream *stream);

// ---------------------------------------------------------------- large.c
// Large values: joins the parts that came as events, or reads them from the cluster.

// Reads the value of a key or an event with WIRE_FORM_LARGE. All zeros if it is malformed.
struct wire_large large_of(struct bytes value);
// engine_fetch() into a new *buffer. The old buffer is freed.
enum wire_status_code large_fetch(struct upstream *upstream, struct bytes name,
                                  struct wire_large large, uint8_t **buffer, engine_done_fn done,
                                  void *context);

GHashTable *uploads_create(void); // large values whose parts are arriving, and that no key has yet
void uploads_add_part(GHashTable *uploads, const struct wire_happened *event);
void uploads_drop(GHashTable *uploads, uint64_t id);
// Drops the upload, and returns its value, which the caller frees. NULL: a part is missing.
uint8_t *uploads_take(GHashTable *uploads, struct wire_large large);

// ---------------------------------------------------------------- verifier.c
// Compares a mirror that was filled from a file or by another gateway with the nodes, while the
// gateway serves clients. The verifier has no sockets and no clock. Old versions cannot be
// compared.
//
// The verifier scans the nodes' keys at a bounded rate, and confirms each in the mirror. Behind a
// barrier, it then looks for keys of the copy that the nodes have neither listed nor changed.

struct verifier;

struct verifier *verifier_create(struct keyspace *keyspace);
void verifier_begin(struct verifier *verifier);  // when the mirror has opened
void verifier_cancel(struct verifier *verifier); // before the mirror's reset. It may be idle
// Call this several times a second. False: the mirror differs, and the log names the key.
bool verifier_tick(struct verifier *verifier, uint64_t now_ns);
void verifier_free(struct verifier *verifier); // after the engine is closed

#endif
