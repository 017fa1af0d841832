// Why nothing goes forward, or why the cluster has refused a request, in words.
#include "private.h"

#define QUOTA(name)                                                                                \
    "This identity has used up its quota of " name ": free some, or ask the operator for more."
static const char *full_table(uint16_t table) {
    static const char *const quotas[] = {
        QUOTA("sessions"),
        QUOTA("leases"),
        QUOTA("claims"),
        QUOTA("keys") " A forgotten decision counts for 60 s.",
        QUOTA("bytes") " Values that a transaction has not fetched count for up to 60 s.",
        QUOTA("watches")};
    switch (table) {
    case WIRE_TABLE_SESSION:
        return "The cluster has reached its limit of clients ([limits] sessions): a client that "
               "ends makes room at once, a client that was killed after a minute.";
    case WIRE_TABLE_LEASE:
        return "The cluster has reached its limit of leases ([limits] leases): revoke some.";
    case WIRE_TABLE_LOCK:
        return "The cluster has reached its limit of names that are locked or waited for ([limits] "
               "locks): release some.";
    case WIRE_TABLE_CLAIM:
        return "The cluster has reached its limit of holders and waiters ([limits] claims): "
               "release some locks, or try without waiting.";
    case WIRE_TABLE_KEY:
        return "The cluster has reached its limit of keys ([limits] keys): delete "
               "some keys.";
    case WIRE_TABLE_DECISION:
        return "The cluster has reached its limit of decisions (an eighth of [limits] keys and "
               "pieces): forget some.";
    case WIRE_TABLE_PIECE:
        return "The cluster has no more space for values and long names ([limits] pieces): delete "
               "some keys.";
    case WIRE_TABLE_LEASE_CLAIMS:
        return "This lease has reached the limit of 65,536 locks, waits and candidacies: use "
               "several leases.";
    case WIRE_TABLE_LEASE_KEYS:
        return "This lease has reached the limit of 65,536 keys: use several leases.";
    case WIRE_TABLE_DISK:
        return "The disks of the cluster are full, so it takes no new data: free space on the "
               "nodes "
               "that 'conclave status' names, or delete keys.";
    case WIRE_TABLE_PRINCIPAL:
        return "The cluster has reached its limit of roles and identities: remove some.";
    case WIRE_TABLE_REVOCATION:
        return "The cluster has reached its limit of revocations: take all roles from the "
               "identity instead. If this was a fingerprint, you can also revoke the whole name.";
    default:
        return table >= WIRE_TABLE_QUOTA && table < WIRE_TABLE_QUOTA + WIRE_QUOTA_REQUESTS
                   ? quotas[table - WIRE_TABLE_QUOTA]
                   : NULL;
    }
}

#define LACKS(permission, what)                                                                    \
    "This identity lacks the permission '" permission "'" what                                     \
    ": an operator can add it with 'conclave role set'."
static const char *denial(uint16_t detail) {
    static const char *const permissions[] = {LACKS("read", " for this name"),
                                              LACKS("write", " for this name"),
                                              LACKS("lock", " for this name"),
                                              LACKS("force", " for this name"),
                                              LACKS("monitor", ""),
                                              LACKS("admin", "")};
    if (detail > 0 && detail < WIRE_DENIED_IDENTITY) return permissions[__builtin_ctz(detail)];
    if (detail == WIRE_DENIED_REVOKED)
        return "These credentials were revoked: ask the operator for new ones.";
    if (detail == WIRE_DENIED_IN_BFT)
        return "A cluster in the Byzantine mode cannot change its members, choose its leader, hold "
               "an upgrade or trace requests. 'conclave status' lists its nodes. For others, "
               "restore a backup into a new cluster.";
    if (detail == WIRE_DENIED_NO_VOTERS)
        return "The cluster is in the Byzantine mode, but these credentials lack its list of "
               "voters: append the cluster's file voters.pem to them, and restart the program.";
    if (detail == WIRE_DENIED_UNAPPLIED)
        return "The node cannot know this identity's permissions, because it has not applied all "
               "changes of roles and identities: use an administrator's credentials.";
    if (detail == WIRE_DENIED_OWNER)
        return "The lease belongs to another identity, and using it needs the permission 'admin'.";
    return "The credentials are valid, but the cluster does not have their identity: an operator "
           "can add it with 'conclave identity set'.";
}

const char *problem_sentence(const struct engine_requests *requests) {
    static const char *const sentences[] = {
        [TROUBLE_NONE] = NULL,
        [TROUBLE_SILENT] = "The last node that was asked is silent: check that the nodes run, that "
                           "the endpoints are right, and that no firewall blocks UDP.",
        [TROUBLE_NO_LEADER] =
            "Some nodes answer, but none of them leads: an election is in progress, or too few "
            "nodes can reach each other and write their logs. More than half are needed.",
        [TROUBLE_NO_AGREEMENT] =
            "Too few nodes have given the same answer. In the Byzantine mode, more than two thirds "
            "must run and reach each other, and the endpoints must name all nodes.",
        [TROUBLE_BUSY] = "The leader is overloaded, or this identity has reached its quota of "
                         "requests: send fewer.",
        [TROUBLE_CLUSTER] = "An endpoint belongs to another cluster: check the list of endpoints "
                            "and the cluster id.",
        [TROUBLE_NO_BACKUP] = LACKS("backup", ", which is part of 'admin'"),
        [TROUBLE_TOO_OLD] = PROBLEM_TOO_OLD,
        [TROUBLE_GROUP] = "The cluster has fewer groups than requested: use a lower number.",
    };
    if (requests->trouble == TROUBLE_BUSY && requests->detail == WIRE_BUSY_CACHED &&
        requests->cluster != 0)
        return "A client caches the key and does not answer, so changes wait until its lease ends: "
               "try again, or use a longer timeout. 'conclave holders KEY' shows that client.";
    if (requests->trouble == TROUBLE_BUSY && requests_agree(requests))
        return "The nodes are overloaded or not ready, or this identity has reached its quota of "
               "requests: see 'conclave status --check'.";
    if (requests->trouble == TROUBLE_DENIED) return denial(requests->detail);
    return requests->trouble == TROUBLE_FULL ? full_table(requests->detail)
                                             : sentences[requests->trouble];
}

// Were the credentials denied because their name is revoked up to a time after they were issued?
bool problem_is_outdated(const struct engine_requests *requests, uint64_t *issued_s,
                         uint64_t *before_s) {
    *issued_s = requests->dates >> 32;
    *before_s = (uint32_t)requests->dates;
    return requests->trouble == TROUBLE_DENIED && requests->detail == WIRE_DENIED_REVOKED &&
           requests->dates != 0;
}
