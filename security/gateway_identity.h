// Which identities may act for their clients: those in [security] gateways, and one that needs no
// entry there. So a cluster gets its first gateway without a restart of its nodes.
//
// No client has that name by accident, because authority_certify() refuses it. It has no power
// until an administrator adds it to the cluster's identities, and it can be revoked like any other.
#ifndef CONCLAVE_SECURITY_GATEWAY_IDENTITY_H
#define CONCLAVE_SECURITY_GATEWAY_IDENTITY_H

#include "ticket.h"

#define GATEWAY_IDENTITY "conclave://gateway"

bool gateway_identity_is(const struct identity *listed, uint32_t count, const struct identity *one);
// The one with this identity_mark(). NULL: none.
const struct identity *gateway_identity_find(const struct identity *listed, uint32_t count,
                                             uint32_t mark);

#endif
