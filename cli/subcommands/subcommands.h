// The interface of cli/subcommands: the subcommands that work with a running cluster.
//
// A subcommand belongs here if the public API of libconclave is enough for it. It may use cli/base,
// cli/guard to hold a lock while a command runs, client/announce, protocol/names to resolve host
// names, and monitor/ to evaluate the nodes' reports. It may not use the server's modules. Declare
// a new subcommand below, and list it in cli/list.c.
#ifndef CONCLAVE_CLI_SUBCOMMANDS_H
#define CONCLAVE_CLI_SUBCOMMANDS_H

#include "cli.h"

extern const struct subcommand subcommand_lock, subcommand_locks, subcommand_release,
    subcommand_elections, subcommand_holders, subcommand_queue, subcommand_check_token,
    subcommand_force_release, subcommand_elect, subcommand_leader, subcommand_observe,
    subcommand_proclaim, subcommand_resign, subcommand_put, subcommand_get, subcommand_del,
    subcommand_cas, subcommand_add, subcommand_raise, subcommand_txn, subcommand_decide,
    subcommand_decided, subcommand_forget, subcommand_watch, subcommand_lease_list,
    subcommand_lease_grant, subcommand_lease_keepalive, subcommand_lease_revoke,
    subcommand_lease_ttl, subcommand_status, subcommand_counters, subcommand_trace, subcommand_top,
    subcommand_member_list, subcommand_member_add, subcommand_member_remove,
    subcommand_member_replace, subcommand_member_move, subcommand_member_promote,
    subcommand_member_lead, subcommand_member_rank, subcommand_role_set, subcommand_role_list,
    subcommand_role_remove, subcommand_identity_set, subcommand_identity_list,
    subcommand_identity_remove, subcommand_identity_revoke, subcommand_identity_revocations,
    subcommand_upgrade_status, subcommand_upgrade_confirm, subcommand_member_ok_to_stop,
    subcommand_proof_get, subcommand_proof_verify, subcommand_gateway_list,
    subcommand_gateway_forget, subcommand_internal_list, subcommand_internal_del,
    subcommand_credentials_show, subcommand_cluster_init, subcommand_cluster_open_locks;

#endif
