// A restore or a recovery goes back to an older state, and so undoes later revocations. This tells the operator.
#ifndef CONCLAVE_CLI_UNDONE_H
#define CONCLAVE_CLI_UNDONE_H

#include "stored.h"

// `offset` is that of a bool.
#define UNDONE_REVOKE_OPTION(offset)                                                               \
    {                                                                                              \
        0, "revoke-credentials", NULL, OPTION_FLAG, offset, 0, 0,                                  \
            "revoke all credentials of clients and administrators that were issued so far"         \
    }

// Warns on standard error. The state is from `when_s`; 0: that is not known.
void undone_warn(const struct salvage_group *groups, uint32_t count, int64_t when_s);
// Instead, if everything was revoked at this time. Returns when new credentials would be accepted.
void undone_tell_all_revoked(uint64_t revoked_s);

#endif
