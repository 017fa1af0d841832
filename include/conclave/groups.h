// Clusters that divide their names among several Raft groups (docs/reference/semantics.md,
// "Groups"). Most clusters have a single group and don't need this header.
//
// Each name belongs to one group, and each handle works with one group. If your program uses one
// name, or only names with the same part in braces, put that name into conclave_options.name. If it
// uses many names, open one handle for each group:
//
//     conclave_handles_t *all = NULL;
//     if (conclave_handles_open(&options, &all, error) != CONCLAVE_OK) return puts(error), 1;
//     conclave_t *c = conclave_handles_for(all, "accounts/7");
//     enum conclave_status s = conclave_handles_lease(all, "accounts/7", &keep, &lock.lease);
//     if (s == CONCLAVE_OK) s = conclave_grant_acquire(c, "accounts/7", &lock, &grant);
//
// A blocking call or conclave_pump() on one of these handles renews the leases and calls the
// callbacks of all of them. For threads they count as one handle, and with `background` they share
// one thread. With an event loop, each handle has its own conclave_fd() and conclave_process().
#ifndef CONCLAVE_GROUPS_H
#define CONCLAVE_GROUPS_H

#include "../conclave.h"

#ifdef __cplusplus
extern "C" {
#endif

#define CONCLAVE_GROUPS_MAX 16

// The number of groups in the cluster, and the number of this handle's group, counted from 0. Both
// are 0 before the first answer of the cluster.
uint32_t conclave_groups(const conclave_t *handle);
uint32_t conclave_group(const conclave_t *handle);
// The group that `name` belongs to in a cluster with `groups` groups.
uint32_t conclave_group_of(const char *name, uint32_t groups);

typedef struct conclave_handles conclave_handles_t;

// Opens a handle for each group. It ignores `name` and `group` of the options. Unlike
// conclave_open() it first asks the cluster for the number of groups and waits for the answer:
// CONCLAVE_TIMEOUT if there is none within timeout_ms. Other statuses as for conclave_open().
enum conclave_status conclave_handles_open(const struct conclave_options *options,
                                           conclave_handles_t **handles, char *error)
    CONCLAVE_SIZED_2(conclave_handles_open);
// Closes all handles, as conclave_close() does, and frees them. NULL is allowed.
void conclave_handles_close(conclave_handles_t *handles);
// The number of groups, the handle of one group (NULL: there is no such group), and the handle for
// a name. These handles belong to `handles`: don't close them yourself.
uint32_t conclave_handles_count(const conclave_handles_t *handles);
conclave_t *conclave_handles_at(const conclave_handles_t *handles, uint32_t group);
conclave_t *conclave_handles_for(const conclave_handles_t *handles, const char *name);

// Returns the lease to use for this name. There is one lease for each group. The first call for a
// group opens it and keeps it alive; the first call after its loss opens a new one. on_lost runs
// for each lease separately: locks in other groups are still held. Statuses as for
// conclave_lease_open().
enum conclave_status conclave_handles_lease(conclave_handles_t *handles, const char *name,
                                            const struct conclave_lease_options *options,
                                            uint64_t *lease) CONCLAVE_SIZED(conclave_handles_lease);

#ifdef __cplusplus
}
#endif

#endif
