// Compares a mirror that was filled from a file or by another gateway with the nodes, while it
// serves clients. It has no sockets and no clock. Old versions cannot be compared.
//
// It scans the nodes' keys at a bounded rate, and confirms each in the mirror. Behind a barrier, it
// then looks for keys of the copy that the nodes have neither listed nor changed.
#ifndef CONCLAVE_GATEWAY_VERIFIER_H
#define CONCLAVE_GATEWAY_VERIFIER_H

#include "commit/upstream.h"

struct verifier;

struct verifier *verifier_create(struct keyspace *keyspace);
void verifier_begin(struct verifier *verifier);  // when the mirror has opened
void verifier_cancel(struct verifier *verifier); // before its reset. It need not be at work
// Call this several times a second. False: the mirror differs, and the log names the key.
bool verifier_tick(struct verifier *verifier, uint64_t now_ns);
void verifier_free(struct verifier *verifier); // after the engine is closed

#endif
