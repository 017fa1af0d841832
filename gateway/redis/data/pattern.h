// The patterns of KEYS, SCAN and PSUBSCRIBE: *, ?, [a-z], [^a], and \ before a byte that means itself.
#ifndef CONCLAVE_GATEWAY_REDIS_PATTERN_H
#define CONCLAVE_GATEWAY_REDIS_PATTERN_H

#include "common/bytes.h"

#define PATTERN_BYTES_MAX 1024u // a match takes the product of both lengths at most

bool pattern_matches(struct bytes pattern, struct bytes text);
struct bytes pattern_prefix(struct bytes pattern); // of all texts that match

#endif
