// Formats audit records as lines of the node's log. See daemon_internal.h.
#include "daemon_internal.h"

#include <stdarg.h>

#include "logging.h"
#include "names.h"
#include "operations.h"

struct line {
    char *text;
    size_t bytes;
    char room[LOG_NAME_BYTES];
};

__attribute__((format(printf, 2, 3))) static void say(struct line *line, const char *format, ...) {
    size_t used = strlen(line->text);
    va_list list;
    va_start(list, format);
    vsnprintf(line->text + used, line->bytes - used, format, list);
    va_end(list);
}

static const char *quote(struct line *line, const void *name, uint32_t length) {
    return log_quote(name, length, line->room);
}

static void say_who(struct line *line, const struct node_audit *record) {
    char address[ENDPOINT_TEXT_BYTES];
    say(line, "%s",
        record->who.name_length > 0 ? quote(line, record->who.name, record->who.name_length)
                                    : "an unsealed client");
    if (record->address != 0)
        say(line, " %s %s", record->relayed ? "through the node at" : "at",
            endpoint_text(record->address, address));
}

static void say_rules(struct line *line, const uint8_t *at, const uint8_t *end) {
    if (at == end) say(line, " nothing");
    for (const struct wire_rule *rule = (const void *)at; (const uint8_t *)rule < end;
         rule = wire_next_rule(rule)) {
        say(line, " ");
        for (uint32_t left = rule->permissions; left != 0; left &= left - 1)
            say(line, "%s%c", wire_permission_name(left), left & (left - 1) ? ',' : ':');
        say(line, "%s", quote(line, rule + 1, rule->length));
    }
}

static void say_access(struct line *line, const struct node_audit *record) {
    static const char *const actions[WIRE_ACCESSES] = {"set the role", "set the identity",
                                                       "removed the role", "removed the identity",
                                                       "revoked the credentials of"};
    static const char *const quotas[WIRE_QUOTAS] = WIRE_QUOTA_NAMES;
    const struct wire_request *request = &record->request;
    const uint8_t *value = record->text + request->name_length,
                  *end = value + request->value_length;
    say(line, " %s %s", actions[request->mode], quote(line, record->text, request->name_length));
    if (request->fingerprint != 0)
        say(line, " with the fingerprint %016" PRIx64, request->fingerprint);
    if (request->before_s != 0) say(line, " dated before %" PRIu64, request->before_s);
    if (request->mode > WIRE_ACCESS_IDENTITY) return;
    say(line, " to");
    for (uint32_t i = 0; i < WIRE_QUOTAS && request->mode == WIRE_ACCESS_IDENTITY;
         i++, value += sizeof(uint64_t)) {
        uint64_t quota;
        memcpy(&quota, value, sizeof quota);
        if (quota != 0) say(line, " %s=%" PRIu64, quotas[i], quota);
    }
    say_rules(line, value, end);
}

static void say_members(struct line *line, const struct node_audit *record) {
    static const char *const actions[WIRE_CHANGES] = {
        "", "add", "remove", "add", "move", "promote", "hand the lead to", "rank"};
    struct wire_member_change change;
    char address[ENDPOINT_TEXT_BYTES];
    memcpy(&change, record->text, sizeof change);
    say(line, " asked to %s node %u", actions[record->request.mode], change.id);
    if (change.port != 0)
        say(line, ", address %s", endpoint_text(endpoint_of_node(change.ip, change.port), address));
    if (record->request.mode == WIRE_CHANGE_RANK)
        change.rank != 0 ? say(line, " as %u", change.rank) : say(line, " as none");
    else if (change.old != 0)
        say(line, ", in place of node %u", change.old);
}

static void say_denial(struct line *line, const struct node_audit *record) {
    say(line, " was denied %s", wire_operation_name(record->request.op));
    if (record->request.name_length > 0)
        say(line, " %s", quote(line, record->text, record->request.name_length));
    if (record->denial < WIRE_DENIED_IDENTITY)
        say(line, ": it lacks the permission %s",
            wire_permission_name(wire_op_is_for_backups(record->request.op) ? WIRE_MAY_BACKUP
                                                                            : record->denial));
    else if (record->denial == WIRE_DENIED_UNAPPLIED)
        say(line, ": this node has not applied all changes of roles and identities");
    else
        say(line,
            record->denial == WIRE_DENIED_OWNER     ? ": the lease or session is another identity's"
            : record->denial == WIRE_DENIED_REVOKED ? ": its credentials are revoked"
                                                    : ": the cluster does not have this identity");
}

static void say_taken(struct line *line, const struct node_audit *record) {
    const struct wire_request *request = &record->request;
    say(line, "%s %s was %s: %s %" PRIu64 ", requested by session %" PRIu64 ", index %" PRIu64,
        request->mode == WIRE_SPACE_ELECTION ? "election" : "lock",
        quote(line, record->text, request->name_length),
        request->op == WIRE_OP_RELEASE ? "released by token from another session"
                                       : "force-released",
        request->token != 0 ? "token" : "holders",
        request->token != 0 ? request->token : record->holders, request->session, record->index);
    if (record->foreign) say(line, ", held by another identity");
}

static void say_foreign(struct line *line, const struct node_audit *record) {
    const struct wire_request *request = &record->request;
    say(line, " ran %s", wire_operation_name(request->op));
    if (request->name_length > 0) say(line, " %s", quote(line, record->text, request->name_length));
    say(line, " with lease %" PRIu64 " of another identity", request->lease);
}

void audit_text(const struct node_audit *record, char *text, size_t bytes) {
    struct line line = {text, bytes};
    uint16_t op = record->denial == 0 ? record->request.op : 0;
    bool takes = op == WIRE_OP_FORCE_RELEASE || op == WIRE_OP_RELEASE;
    text[0] = 0;
    if (takes && record->who.name_length == 0) { // as in an open cluster
        say_taken(&line, record);
        return;
    }
    say(&line, "audit: ");
    say_who(&line, record);
    if (record->denial != 0) {
        say_denial(&line, record);
    } else if (op == 0) { // see audit_doubt()
        say(&line, " has held up other clients: its requests reach some nodes late or never. For a "
                   "while, they wait until most nodes have them. If this goes on, check its "
                   "network, or revoke it");
    } else if (takes) {
        say(&line, ": ");
        say_taken(&line, record);
    } else if (op == WIRE_OP_ACCESS_CHANGE) {
        say_access(&line, record);
    } else if (op == WIRE_OP_MEMBER_CHANGE) {
        say_members(&line, record);
    } else if (op == WIRE_OP_LEASE_REVOKE) {
        say(&line, " revoked lease %" PRIu64 " of another identity", record->request.lease);
    } else if (op == WIRE_OP_BACKUP) {
        say(&line, " began a backup");
    } else if (op == WIRE_OP_LOCAL_BACKUP) {
        say(&line, " began a backup without a leader");
    } else if (op == WIRE_OP_CONFIRM_UPGRADE) {
        say(&line, " confirmed the upgrade, so the feature level rises");
    } else if (op == WIRE_OP_OPEN_LOCKS) {
        say(&line, " ended the lock-delay of a restore");
    } else if (op == WIRE_OP_INIT) {
        say(&line, " ordered it to found a new cluster");
    } else if (op == WIRE_OP_TRACES) {
        say(&line, " turned tracing on");
    } else if (record->foreign) {
        say_foreign(&line, record);
    } else { // any other operation whose row says AUDITED
        say(&line, " ran %s %s", wire_operation_name(op),
            quote(&line, record->text, record->request.name_length));
    }
}
