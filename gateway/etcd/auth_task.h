// A call that reads or changes roles and identities, step by step, through its caller's upstreams.
// The cluster checks each step, and its audit log names the caller.
//
// A step is a function that either starts one of the operations below, or ends the task. If an operation fails,
// the task ends with its error.
#ifndef CONCLAVE_GATEWAY_AUTH_TASK_H
#define CONCLAVE_GATEWAY_AUTH_TASK_H

#include "auth_rules.h"
#include "service.h"

struct task;
typedef void task_step(struct task *task);

struct task {
    struct rpc_call *call;
    const void *request;
    struct auth_principal principal; // that the last operation has read, or the next one writes
    GPtrArray *names;                // for the steps. The task frees them

    // Only auth_task.c uses these.
    task_step *then, *otherwise;        // the next step if the name is found, and if it is not
    enum etcd_error error;              // ends the task if the chosen one of these two is NULL
    char wanted[WIRE_IDENTITY_MAX + 1]; // the name that is looked up. "": the next one
    enum wire_access mode;              // of the change that is being sent
    uint64_t now_s;                     // of a revocation: the leader's wall clock
    uint32_t groups_left;               // Raft groups that the change must still go to
    GList node;
};

// The cluster cannot compare and set a role. So the tasks that change something run one after the other.
void task_begin(struct rpc_call *call, const ProtobufCMessage *request, bool changes,
                task_step *first);
void task_end(struct task *task, enum etcd_error error);
void task_reply(struct task *task, const ProtobufCMessage *response);
task_step task_succeed; // replies with a header

// Reads the role or identity. The task fails if it does not exist.
void task_get(struct task *task, enum wire_access kind, const char *name, task_step *then);
// The task fails if the name exists. Otherwise `principal` becomes a new one with this name.
void task_make(struct task *task, enum wire_access kind, const char *name, task_step *then);
// Replaces `principal` by the role or identity with the next name.
void task_next(struct task *task, task_step *then, task_step *at_end);
// These three change all groups.
void task_store(struct task *task, task_step *then);
void task_remove(struct task *task, task_step *then);
// Revokes all credentials of the identity, unless the nodes' settings make it an administrator.
void task_revoke(struct task *task, task_step *then);

#endif
