// Runs a *task*: a call of etcd's Auth that reads or changes roles and identities in steps.
#include "auth_task.h"

#include <conclave/groups.h>

#include "cluster/handles.h"

static struct etcd *etcd_of(const struct task *task) {
    return rpc_context(task->call);
}

static bool is_role(const struct task *task) {
    return task->principal.kind == WIRE_ACCESS_ROLE;
}

// ---------------------------------------------------------------- beginning and end

// A task may end at once, so this is a loop and no recursion.
static void start_changes(struct etcd *etcd) {
    if (etcd->starts_changes) return;
    etcd->starts_changes = true;
    while (etcd->change == NULL && etcd->changes.length > 0) {
        struct task *task = g_queue_pop_head_link(&etcd->changes)->data;
        etcd->change = task;
        task->then(task);
    }
    etcd->starts_changes = false;
}

// Whoever is no administrator only gets the cluster's denial, and must not delay the others.
void task_begin(struct rpc_call *call, const ProtobufCMessage *request, bool changes,
                task_step *first) {
    struct task *task = g_new(struct task, 1);
    *task = (struct task){call, request, .names = g_ptr_array_new_with_free_func(g_free),
                          .then = first, .node.data = task};
    if (changes && upstream_may(rpc_user(call), WIRE_MAY_ADMIN, (struct range){0})) {
        g_queue_push_tail_link(&etcd_of(task)->changes, &task->node);
        start_changes(etcd_of(task));
    } else {
        first(task);
    }
}

void task_end(struct task *task, enum etcd_error error) {
    struct etcd *etcd = etcd_of(task);
    if (etcd->change == task) etcd->change = NULL;
    etcd_finish(task->call, error);
    g_ptr_array_unref(task->names);
    g_free(task);
    start_changes(etcd);
}

void task_reply(struct task *task, const ProtobufCMessage *response) {
    rpc_send(task->call, response);
    task_end(task, ETCD_OK);
}

void task_succeed(struct task *task) {
    Etcd__ResponseHeader header = etcd_current_header(etcd_of(task));
    Etcd__HeaderResponse response = ETCD__HEADER_RESPONSE__INIT;
    response.header = &header;
    task_reply(task, &response.base);
}

// ---------------------------------------------------------------- reading

static void read_after(struct task *task, const char *name, size_t length);

static void on_principal(void *context, const struct engine_result *result) {
    struct task *task = context;
    enum wire_status_code status = result->status;
    if (status == WIRE_OK &&
        !principal_read(&task->principal, (struct bytes){result->value, result->value_length}))
        status = WIRE_BAD_REQUEST;
    if (status != WIRE_OK && status != WIRE_NOT_FOUND) {
        task_end(task, etcd_error_of(status));
        return;
    }
    if (status == WIRE_OK && strcmp(task->principal.name, task->wanted) < 0) {
        read_after(task, task->principal.name, strlen(task->principal.name));
        return;
    }
    bool found = status == WIRE_OK &&
                 (task->wanted[0] == 0 || strcmp(task->wanted, task->principal.name) == 0);
    if (!found) (void)principal_begin(&task->principal, task->principal.kind, task->wanted);
    task_step *step = found ? task->then : task->otherwise;
    if (step != NULL)
        step(task);
    else
        task_end(task, task->error);
}

static void read_after(struct task *task, const char *name, size_t length) {
    const struct engine_call call = {.op = WIRE_OP_ACCESS_LIST,
                                     .mode = (uint8_t)task->principal.kind,
                                     .name = name,
                                     .name_length = (uint8_t)length};
    enum wire_status_code status = upstream_call(rpc_user(task->call), &call, on_principal, task);
    if (status != WIRE_OK) task_end(task, etcd_error_of(status));
}

// The cluster only tells which name follows another one. So the search begins at the name without its last byte.
static void find(struct task *task, enum wire_access kind, const char *name) {
    size_t length = strlen(name);
    if (!principal_begin(&task->principal, kind, name)) {
        task_end(task, length > 0      ? ETCD_NAME_TOO_LONG
                       : is_role(task) ? ETCD_ROLE_EMPTY
                                       : ETCD_USER_EMPTY);
        return;
    }
    memcpy(task->wanted, name, length + 1);
    read_after(task, name, length - 1);
}

void task_get(struct task *task, enum wire_access kind, const char *name, task_step *then) {
    task->then = then;
    task->otherwise = NULL;
    task->error = kind == WIRE_ACCESS_ROLE ? ETCD_ROLE_NOT_FOUND : ETCD_USER_NOT_FOUND;
    find(task, kind, name);
}

void task_make(struct task *task, enum wire_access kind, const char *name, task_step *then) {
    task->then = NULL;
    task->otherwise = then;
    task->error = kind == WIRE_ACCESS_ROLE ? ETCD_ROLE_EXISTS : ETCD_USER_EXISTS;
    find(task, kind, name);
}

void task_next(struct task *task, task_step *then, task_step *at_end) {
    task->then = then;
    task->otherwise = at_end;
    task->wanted[0] = 0;
    read_after(task, task->principal.name, strlen(task->principal.name));
}

// ---------------------------------------------------------------- changing

static void change_next_group(struct task *task);

static void on_change(void *context, const struct engine_result *result) {
    struct task *task = context;
    if (result->status != WIRE_OK && result->status != WIRE_NOT_FOUND)
        task_end(task, etcd_error_of(result->status));
    else if (task->groups_left > 0)
        change_next_group(task);
    else
        task->then(task);
}

// Tasks read the gateway's own group. That one is changed last, so a call that has failed can be repeated.
static void change_next_group(struct task *task) {
    const conclave_t *handle = upstream_handle(rpc_user(task->call));
    uint32_t group = (conclave_group(handle) + --task->groups_left) % conclave_groups(handle);
    struct upstream *upstream =
        users_upstream_to_group(etcd_of(task)->users, rpc_user(task->call), group);
    const struct auth_principal *principal = &task->principal;
    const struct engine_call call = {
        .op = WIRE_OP_ACCESS_CHANGE,
        .mode = (uint8_t)task->mode,
        .name = principal->name,
        .name_length = (uint8_t)strlen(principal->name),
        .now_s = task->mode == WIRE_ACCESS_REVOKE ? task->now_s : 0,
        .value = principal->value,
        .value_length = task->mode == principal->kind ? (uint16_t)principal->length : 0};
    enum wire_status_code status =
        upstream != NULL ? upstream_call(upstream, &call, on_change, task) : ENGINE_LIMIT;
    if (status != WIRE_OK) task_end(task, etcd_error_of(status));
}

static void change(struct task *task, enum wire_access mode, task_step *then) {
    task->mode = mode;
    task->then = then;
    task->groups_left = conclave_groups(upstream_handle(rpc_user(task->call)));
    change_next_group(task);
}

void task_store(struct task *task, task_step *then) {
    change(task, task->principal.kind, then);
}

void task_remove(struct task *task, task_step *then) {
    change(task, is_role(task) ? WIRE_ACCESS_REMOVE_ROLE : WIRE_ACCESS_REMOVE_IDENTITY, then);
}

static void on_standing(void *context, const struct engine_result *result) {
    struct task *task = context;
    struct wire_standing standing;
    if (result->status != WIRE_OK || result->value_length != sizeof standing) {
        task_end(task, etcd_error_of(result->status ?: WIRE_BAD_REQUEST));
        return;
    }
    memcpy(&standing, result->value, sizeof standing);
    task->now_s = standing.now_s ?: (uint64_t)g_get_real_time() / G_USEC_PER_SEC;
    if (standing.is_administrator)
        task->then(task);
    else
        change(task, WIRE_ACCESS_REVOKE, task->then);
}

void task_revoke(struct task *task, task_step *then) {
    const struct engine_call call = {.op = WIRE_OP_ACCESS_LIST,
                                     .mode = WIRE_LIST_STANDING,
                                     .name = task->principal.name,
                                     .name_length = (uint8_t)strlen(task->principal.name)};
    task->then = then;
    enum wire_status_code status = upstream_call(rpc_user(task->call), &call, on_standing, task);
    if (status != WIRE_OK) task_end(task, etcd_error_of(status));
}
