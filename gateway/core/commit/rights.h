// What an identity may do: the rules of its roles, as the cluster has reported them (WIRE_OP_RIGHTS).
#ifndef CONCLAVE_GATEWAY_RIGHTS_H
#define CONCLAVE_GATEWAY_RIGHTS_H

#include <glib.h>

#include "common/bytes.h"
#include "conclave_ops.h"
#include "shares/share.h"

struct rights {       // all zeros: no permissions
    GPtrArray *rules; // struct wire_rule, sorted by their prefixes
};

// Adds a list of struct wire_rule. Returns their number, or 0 if the list is malformed.
uint32_t rights_add(struct rights *rights, struct bytes list);
void rights_clear(struct rights *rights);
bool rights_equal(const struct rights *a, const struct rights *b);
uint32_t rights_count(const struct rights *rights);
// Nodes send the quotas in the prefix field of a rule without permissions.
struct share_quotas rights_quotas(const struct rights *rights);
bool rights_have_any(const struct rights *rights, uint8_t permission); // for some name
// Do the rules together give this one permission for every name of the range?
bool rights_cover(const struct rights *rights, uint8_t permission, struct range range);
// The same, but after false, range->from is the first name that lacks the permission. It may point
// into `room`.
bool rights_skip_covered(const struct rights *rights, uint8_t permission, struct range *range,
                         uint8_t room[WIRE_NAME_MAX]);
// The prefixes of the names that both may read, as struct bytes that point into the rules. They
// are sorted, and none begins with another. The caller frees the array.
GArray *rights_both_read(const struct rights *a, const struct rights *b);
// A hash that is equal for rights whose rules allow reading the same names with this prefix. 0: all
// these names may be read.
uint64_t rights_hash(const struct rights *rights, struct bytes prefix);

#endif
