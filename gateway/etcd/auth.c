// The methods of Auth for users and roles. A user is an identity. Each method is a task, whose steps are written
// here from the last to the first.
#include "auth.pb-c.h"
#include "auth_task.h"

#define ROLE WIRE_ACCESS_ROLE
#define USER WIRE_ACCESS_IDENTITY

static struct bytes gateway_prefix(const struct task *task) {
    return mirror_prefix(((const struct etcd *)rpc_context(task->call))->mirror);
}

static const char *name_in(const struct task *task) {
    return ((const Etcd__AuthNameRequest *)task->request)->name;
}

static const char *role_in(const struct task *task) {
    return ((const Etcd__AuthRoleRequest *)task->request)->role;
}

static void store(struct task *task) {
    task_store(task, task_succeed);
}

static void store_or_fail(struct task *task, bool stores, enum etcd_error error) {
    if (stores)
        store(task);
    else
        task_end(task, error);
}

static void remove_it(struct task *task) {
    task_remove(task, task_succeed);
}

// ---------------------------------------------------------------- lists of names

// Clients reject a whole response if one of its texts is not UTF-8.
static void add_name(struct task *task, struct bytes name) {
    g_ptr_array_add(task->names, g_utf8_make_valid((const char *)name.data, (gssize)name.length));
}

static void reply_with_roles(struct task *task) {
    Etcd__ResponseHeader header = etcd_current_header(rpc_context(task->call));
    Etcd__AuthRolesResponse response = ETCD__AUTH_ROLES_RESPONSE__INIT;
    response.header = &header;
    response.n_roles = task->names->len;
    response.roles = (char **)task->names->pdata;
    task_reply(task, &response.base);
}

static void reply_with_users(struct task *task) {
    Etcd__ResponseHeader header = etcd_current_header(rpc_context(task->call));
    Etcd__AuthUserListResponse response = ETCD__AUTH_USER_LIST_RESPONSE__INIT;
    response.header = &header;
    response.n_users = task->names->len;
    response.users = (char **)task->names->pdata;
    task_reply(task, &response.base);
}

static void list(struct task *task) {
    if (task->principal.name[0] != 0) add_name(task, bytes_of_text(task->principal.name));
    task_next(task, list, task->principal.kind == ROLE ? reply_with_roles : reply_with_users);
}

static void list_users(struct task *task) {
    task->principal.kind = USER;
    list(task);
}

static void list_roles(struct task *task) {
    task->principal.kind = ROLE;
    list(task);
}

// ---------------------------------------------------------------- users

static void add_user(struct task *task) {
    const Etcd__AuthUserAddRequest *request = task->request;
    bool has_password = (request->password[0] != 0 || request->hashedpassword[0] != 0) &&
                        !(request->options != NULL && request->options->no_password);
    if (has_password)
        task_end(task, ETCD_PASSWORD_REFUSED);
    else
        task_make(task, USER, request->name, store);
}

static void tell_user(struct task *task) {
    for (const struct wire_rule *role = NULL; (role = rules_next(&task->principal, role)) != NULL;)
        add_name(task, rule_text(role));
    reply_with_roles(task);
}

static void get_user(struct task *task) {
    task_get(task, USER, name_in(task), tell_user);
}

// Otherwise its credentials would work again for the next user with this name.
static void revoke_and_remove(struct task *task) {
    task_revoke(task, remove_it);
}

static void delete_user(struct task *task) {
    task_get(task, USER, name_in(task), revoke_and_remove);
}

static void give_role(struct task *task) {
    struct bytes role =
        bytes_of_text(((const Etcd__AuthUserGrantRoleRequest *)task->request)->role);
    (void)rules_remove(&task->principal, role);
    store_or_fail(task, rules_add(&task->principal, role, 0), ETCD_NO_ROOM_FOR_RULE);
}

static void find_grantee(struct task *task) {
    task_get(task, USER, ((const Etcd__AuthUserGrantRoleRequest *)task->request)->user, give_role);
}

static void grant_role(struct task *task) {
    task_get(task, ROLE, ((const Etcd__AuthUserGrantRoleRequest *)task->request)->role,
             find_grantee);
}

static void take_role(struct task *task) {
    const char *role = ((const Etcd__AuthUserRevokeRoleRequest *)task->request)->role;
    store_or_fail(task, rules_remove(&task->principal, bytes_of_text(role)), ETCD_ROLE_NOT_GRANTED);
}

static void revoke_role(struct task *task) {
    task_get(task, USER, ((const Etcd__AuthUserRevokeRoleRequest *)task->request)->name, take_role);
}

// ---------------------------------------------------------------- roles

static void add_role(struct task *task) {
    task_make(task, ROLE, name_in(task), store);
}

// NULL: the rule does not concern this gateway's keys.
static Etcd__Permission *describe(struct view *view, const struct wire_rule *rule,
                                  struct bytes served) {
    const ProtobufCBinaryData zero = etcd_data((struct bytes){(const uint8_t *)"", 1});
    struct bytes prefix = rule_text(rule);
    if (!(rule->permissions & RULES_OF_ETCD) ||
        !(bytes_begin_with(prefix, served) || bytes_begin_with(served, prefix)))
        return NULL;
    prefix = bytes_after(prefix, MIN(prefix.length, served.length));
    struct bytes end = range_of_prefix(prefix, view_alloc(view, WIRE_NAME_MAX)).to;
    Etcd__Permission *permission = view_alloc(view, sizeof *permission);
    etcd__permission__init(permission);
    permission->permtype = !(rule->permissions & WIRE_MAY_WRITE) ? ETCD__PERMISSION__TYPE__READ
                           : rule->permissions & WIRE_MAY_READ   ? ETCD__PERMISSION__TYPE__READWRITE
                                                                 : ETCD__PERMISSION__TYPE__WRITE;
    permission->key = prefix.length > 0 ? etcd_data(prefix) : zero;
    permission->range_end = end.length > 0 ? etcd_data(end) : zero;
    return permission;
}

static void tell_role(struct task *task) {
    struct view view = {0};
    Etcd__Permission *permissions[WIRE_RULES_MAX];
    Etcd__ResponseHeader header = etcd_current_header(rpc_context(task->call));
    Etcd__AuthRoleGetResponse response = ETCD__AUTH_ROLE_GET_RESPONSE__INIT;
    response.header = &header;
    response.perm = permissions;
    for (const struct wire_rule *rule = NULL; (rule = rules_next(&task->principal, rule)) != NULL;)
        if ((permissions[response.n_perm] = describe(&view, rule, gateway_prefix(task))) != NULL)
            response.n_perm++;
    task_reply(task, &response.base);
    view_clear(&view);
}

static void get_role(struct task *task) {
    task_get(task, ROLE, role_in(task), tell_role);
}

static void remove_role(struct task *task) {
    (void)principal_begin(&task->principal, ROLE, role_in(task));
    remove_it(task);
}

static void visit_user(struct task *task);

static void visit_next_user(struct task *task) {
    task_next(task, visit_user, remove_role);
}

// Below FEATURE_ROLE_REMOVAL, identities would keep the name of the role, and get its permissions if
// it were added again.
static void visit_user(struct task *task) {
    if (rules_remove(&task->principal, bytes_of_text(role_in(task))))
        task_store(task, visit_next_user);
    else
        visit_next_user(task);
}

static void visit_first_user(struct task *task) {
    task->principal = (struct auth_principal){USER};
    visit_next_user(task);
}

static void delete_role(struct task *task) {
    task_get(task, ROLE, role_in(task), visit_first_user);
}

// ---------------------------------------------------------------- permissions

// The prefix in the cluster. NULL: the range is none.
static GByteArray *prefix_in_cluster(const struct task *task, ProtobufCBinaryData key,
                                     ProtobufCBinaryData range_end) {
    struct bytes served = gateway_prefix(task), prefix;
    if (!rules_prefix_of(etcd_bytes(key), etcd_bytes(range_end), &prefix)) return NULL;
    GByteArray *whole =
        g_byte_array_append(g_byte_array_sized_new(1), served.data, (guint)served.length);
    return g_byte_array_append(whole, prefix.data, (guint)prefix.length);
}

static void give_permission(struct task *task) {
    static const uint8_t permissions[] = {[ETCD__PERMISSION__TYPE__READ] = WIRE_MAY_READ,
                                          [ETCD__PERMISSION__TYPE__WRITE] = WIRE_MAY_WRITE,
                                          [ETCD__PERMISSION__TYPE__READWRITE] = RULES_OF_ETCD};
    const Etcd__Permission *given =
        ((const Etcd__AuthRoleGrantPermissionRequest *)task->request)->perm;
    g_autoptr(GByteArray) whole = prefix_in_cluster(task, given->key, given->range_end);
    if (whole == NULL) {
        task_end(task, ETCD_RANGE_REFUSED);
        return;
    }
    const struct bytes prefix = {whole->data, whole->len};
    (void)rules_remove(&task->principal, prefix);
    store_or_fail(task, rules_add(&task->principal, prefix, permissions[given->permtype]),
                  ETCD_NO_ROOM_FOR_RULE);
}

static void grant_permission(struct task *task) {
    const Etcd__AuthRoleGrantPermissionRequest *request = task->request;
    if (request->perm == NULL ||
        (unsigned)request->perm->permtype > ETCD__PERMISSION__TYPE__READWRITE)
        task_end(task, ETCD_PERMISSION_NOT_GIVEN);
    else
        task_get(task, ROLE, request->name, give_permission);
}

static void take_permission(struct task *task) {
    const Etcd__AuthRoleRevokePermissionRequest *request = task->request;
    g_autoptr(GByteArray) whole = prefix_in_cluster(task, request->key, request->range_end);
    store_or_fail(task,
                  whole != NULL &&
                      rules_remove(&task->principal, (struct bytes){whole->data, whole->len}),
                  ETCD_PERMISSION_NOT_GRANTED);
}

static void revoke_permission(struct task *task) {
    task_get(task, ROLE, ((const Etcd__AuthRoleRevokePermissionRequest *)task->request)->role,
             take_permission);
}

// ---------------------------------------------------------------- methods

#define HANDLER(first_step, changes)                                                               \
    void auth_##first_step(struct rpc_call *call, const ProtobufCMessage *request) {               \
        task_begin(call, request, changes, first_step);                                            \
    }

HANDLER(list_users, false)
HANDLER(get_user, false)
HANDLER(add_user, true)
HANDLER(delete_user, true)
HANDLER(grant_role, true)
HANDLER(revoke_role, true)
HANDLER(list_roles, false)
HANDLER(get_role, false)
HANDLER(add_role, true)
HANDLER(delete_role, true)
HANDLER(grant_permission, true)
HANDLER(revoke_permission, true)

void auth_change_password(struct rpc_call *call, const ProtobufCMessage *request) {
    etcd_finish(call, ETCD_PASSWORD_REFUSED);
}
