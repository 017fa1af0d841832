// conclave role, conclave identity: who may do what in a secure cluster.
#include <conclave/access.h>
#include <conclave/groups.h>

#include "subcommands_internal.h"

#define PERMISSIONS "read, write, lock, force, monitor, admin and backup"

static bool is_word(const char *text, size_t length, const char *word) {
    return strlen(word) == length && strncasecmp(text, word, length) == 0;
}

// ---------------------------------------------------------------- also for revoke.c

bool access_take_name(const char *what, const char *text, char *name, size_t most) {
    if (!check_name(text)) return false;
    size_t length = strlen(text);
    if (length > most)
        return usage_refuse("The name of %s can have at most %zu bytes.", what, most);
    memcpy(name, text, length + 1);
    return true;
}

// A repetition does no harm, so after a failure the user can run the command again.
static void warn_of_partial_change(const struct cli *cli) {
    uint32_t failed = conclave_group(cli->handle), groups = conclave_groups(cli->handle);
    char reached[48] = "No group was changed before that";
    if (cli->one_group || groups < 2) return;
    if (failed == 1) (void)snprintf(reached, sizeof reached, "Group 0 has the change");
    if (failed > 1)
        (void)snprintf(reached, sizeof reached, "Groups 0 to %u have the change", failed - 1);
    output_error(
        "warning", "The command failed in group %u of groups 0 to %u. %s. %s", failed, groups - 1,
        reached,
        failed + 1 < groups
            ? "Later groups were not asked: repeat the command, or reach them with --group."
            : "Repeat the command.");
}

int access_in_all_groups(struct cli *cli, const char *what, void *change, access_change_fn *make) {
    bool found = false;
    enum exit_status ends = cli_open_prefix(cli, "");
    if (ends != EXIT_DONE) return (int)ends;
    do {
        enum conclave_status status = make(cli->handle, change);
        if (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND) {
            ends = cli_admin_failed(cli, what, status);
            warn_of_partial_change(cli);
            return (int)ends;
        }
        found |= status == CONCLAVE_OK;
    } while (cli_next_group(cli));
    return found ? EXIT_DONE : (int)cli_failed(cli, what, CONCLAVE_NOT_FOUND);
}

// ---------------------------------------------------------------- roles

static bool parse_rule(const char *text, struct conclave_rule *rule) {
    const char *at = text;
    do {
        size_t length = strcspn(at, ",:");
        uint32_t one = CONCLAVE_MAY_BACKUP;
        while (one != 0 && !is_word(at, length, conclave_permission_name(one))) one >>= 1;
        if (one == 0)
            return usage_refuse(
                "'%s' is not a rule. Example: read,write:team-a/. The permissions are " PERMISSIONS
                ".",
                text);
        rule->permissions |= one;
        at += length;
    } while (*at == ',' && ++at);
    if (*at == ':' && !check_prefix(++at)) return false;
    (void)snprintf(rule->prefix, sizeof rule->prefix, "%s", at);
    if (*at && at[strlen(at) - 1] == '*')
        return usage_refuse(
            "'%s' has a wildcard, but a rule takes a plain prefix: leave out the *.", text);
    if (*at && rule->permissions >= CONCLAVE_MAY_MONITOR)
        return usage_refuse("monitor, admin and backup concern the whole cluster: give them a "
                            "rule without a prefix.");
    return true;
}

static enum conclave_status set_role(conclave_t *handle, void *role) {
    return conclave_role_set(handle, role);
}

static int run_role_set(struct cli *cli, const struct words *words) {
    struct conclave_role role = {0};
    size_t bytes = 0;
    if (!access_take_name("a role", words->word[0], role.name, CONCLAVE_ROLE_MAX))
        return EXIT_USAGE;
    for (int i = 1; i < words->count && i <= CONCLAVE_RULES_MAX; i++) {
        if (!parse_rule(words->word[i], &role.rules[role.count])) return EXIT_USAGE;
        bytes += 2 + strlen(role.rules[role.count++].prefix);
    }
    if (words->count - 1 <= CONCLAVE_RULES_MAX && bytes <= CONCLAVE_VALUE_MAX)
        return access_in_all_groups(cli, "Setting the role", &role, set_role);
    return usage_error("A role takes at most 32 rules, with about 1,000 bytes of prefixes: "
                       "divide them among several roles.");
}

static enum conclave_status remove_role(conclave_t *handle, void *name) {
    return conclave_role_remove(handle, name);
}

static int run_role_remove(struct cli *cli, const struct words *words) {
    char name[CONCLAVE_ROLE_MAX + 1];
    return access_take_name("a role", words->word[0], name, CONCLAVE_ROLE_MAX)
               ? access_in_all_groups(cli, "Removing the role", name, remove_role)
               : EXIT_USAGE;
}

static void add_rule_row(struct records *records, const char *role,
                         const struct conclave_rule *rule) {
    struct cell *cells = records_add(records);
    char text[64] = "";
    for (uint32_t one = 1; one <= CONCLAVE_MAY_BACKUP; one <<= 1)
        if (rule->permissions & one)
            (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s",
                           *text ? "," : "", conclave_permission_name(one));
    cell_text(&cells[0], role);
    cell_text(&cells[1], text);
    cell_text(&cells[2], rule->prefix);
}

static int run_role_list(struct cli *cli, const struct words *words) {
    static const struct column columns[] = {{"role", "ROLE", COLUMN_TEXT, true},
                                            {"permissions", "PERMISSIONS", COLUMN_TEXT, false},
                                            {"prefix", "PREFIX", COLUMN_TEXT, false},
                                            {NULL, NULL, COLUMN_TEXT, false}};
    struct conclave_role role = {0};
    struct records records;
    enum conclave_status status;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&records, columns);
    while ((status = conclave_role_next(cli->handle, &role)) == CONCLAVE_OK) {
        if (role.count == 0) add_rule_row(&records, role.name, &(struct conclave_rule){0});
        for (uint32_t i = 0; i < role.count; i++) add_rule_row(&records, role.name, &role.rules[i]);
    }
    if (status == CONCLAVE_NOT_FOUND) cli_print(&records, json_object(), "rules");
    if (status == CONCLAVE_NOT_FOUND) return EXIT_DONE;
    records_end(&records);
    return (int)cli_admin_failed(cli, "Listing the roles", status);
}

// ---------------------------------------------------------------- identities

struct identity_change {
    const char *quota_text;
    bool keeps_roles;
    struct conclave_identity named; // what the command line says
    uint32_t named_quotas;          // a bit for each one, also for "none"
    uint64_t kept[CONCLAVE_QUOTAS]; // the other quotas, if the identity has them in any group
};

static bool parse_quotas(struct identity_change *change) {
    uint64_t *quotas = change->named.quotas;
    if (change->quota_text && !*change->quota_text)
        return usage_refuse("--quota is empty. To remove all quotas, write --quota none.");
    for (const char *at = change->quota_text; at && *at; at += *at == ',') {
        size_t length = strcspn(at, "=,"), whole = strcspn(at, ",");
        uint32_t quota = 0;
        char number[32] = "";
        if (is_word(at, whole, "none")) {
            change->named_quotas = UINT32_MAX;
            at += whole;
            continue;
        }
        while (quota < CONCLAVE_QUOTAS && !is_word(at, length, conclave_quota_name(quota))) quota++;
        if (length < whole)
            (void)snprintf(number, sizeof number, "%.*s", (int)(whole - length - 1),
                           at + length + 1);
        if (quota == CONCLAVE_QUOTAS || length == whole)
            return usage_refuse(
                "'%.*s' is not a quota. Example: keys=1000. The quotas are sessions, "
                "leases, claims, keys, bytes, watches and requests.",
                (int)whole, at);
        if (!is_word(number, strlen(number), "none") &&
            !parse_number(conclave_quota_name(quota), number, 1, 1ull << 53, &quotas[quota]))
            return false;
        change->named_quotas |= 1u << quota;
        at += whole;
    }
    return true;
}

// The cluster only lists identities, so this begins just before the name. A missing one is empty.
static enum conclave_status read_identity(conclave_t *handle, const char *name,
                                          struct conclave_identity *identity) {
    size_t length = strlen(name);
    *identity = (struct conclave_identity){0};
    memset(identity->name, 0xff, CONCLAVE_IDENTITY_MAX);
    memcpy(identity->name, name, length);
    identity->name[length - 1]--;
    enum conclave_status status = conclave_identity_next(handle, identity);
    if (status != CONCLAVE_OK || strcmp(identity->name, name) != 0)
        *identity = (struct conclave_identity){0};
    return status == CONCLAVE_NOT_FOUND ? CONCLAVE_OK : status;
}

static enum conclave_status set_identity(conclave_t *handle, void *context) {
    struct identity_change *change = context;
    struct conclave_identity before, after = change->named;
    enum conclave_status status = read_identity(handle, after.name, &before);
    if (status != CONCLAVE_OK) return status;
    for (uint32_t i = 0; i < CONCLAVE_QUOTAS; i++)
        if (!(change->named_quotas >> i & 1) && before.quotas[i] != 0)
            change->kept[i] = after.quotas[i] = before.quotas[i];
    if (change->keeps_roles) {
        after.count = before.count;
        memcpy(after.roles, before.roles, sizeof after.roles);
    }
    return conclave_identity_set(handle, &after);
}

// With quotas but no roles, one user means to keep the roles, and another to take them away. Either
// guess could do harm. Returns -1 to continue, or the exit status.
static int check_roles_are_meant(struct cli *cli, const struct identity_change *change) {
    struct conclave_identity before;
    if (!change->quota_text || change->named.count > 0 || change->keeps_roles) return -1;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    enum conclave_status status = read_identity(cli->handle, change->named.name, &before);
    if (status != CONCLAVE_OK) return (int)cli_admin_failed(cli, "Setting the identity", status);
    cli_close(cli);
    if (before.count == 0) return -1;
    return usage_error("Identity '%s' has roles, and the command names none, so nothing was "
                       "changed. To keep them, add --keep-roles. To take them away, first run "
                       "the command without --quota.",
                       before.name);
}

static void tell_kept_quotas(const struct identity_change *change) {
    char text[CONCLAVE_QUOTAS * 32] = "";
    for (uint32_t i = 0; i < CONCLAVE_QUOTAS; i++)
        if (change->kept[i] != 0)
            (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s=%ju",
                           *text ? "," : "", conclave_quota_name(i), (uintmax_t)change->kept[i]);
    if (*text)
        output_error("note", "Identity '%s' keeps the quotas %s. --quota none removes them.",
                     change->named.name, text);
}

// A mistyped role would silently allow nothing.
static void warn_of_missing_roles(struct cli *cli, const struct conclave_identity *identity) {
    struct conclave_role role = {0};
    uint32_t found = 0;
    enum conclave_status status = CONCLAVE_OK;
    while (found != (1u << identity->count) - 1 &&
           (status = conclave_role_next(cli->handle, &role)) == CONCLAVE_OK)
        for (uint32_t i = 0; i < identity->count; i++)
            found |= (uint32_t)(strcmp(identity->roles[i], role.name) == 0) << i;
    for (uint32_t i = 0; i < identity->count && status == CONCLAVE_NOT_FOUND; i++)
        if (!(found >> i & 1))
            output_error(
                "warning",
                "There is no role '%s', so it allows nothing until 'conclave role set' creates it.",
                identity->roles[i]);
}

static int run_identity_set(struct cli *cli, struct args *args) {
    struct identity_change change = {0};
    struct conclave_identity *identity = &change.named;
    struct words words;
    int ends = cli_read(cli, args, &change, &words);
    if (ends >= 0) return ends;
    if (!access_take_name("an identity", words.word[0], identity->name, CONCLAVE_IDENTITY_MAX) ||
        !parse_quotas(&change))
        return EXIT_USAGE;
    if (words.count - 1 > CONCLAVE_ROLES_MAX)
        return usage_error("An identity can have at most 16 roles: merge some of them.");
    if (words.count > 1 && change.keeps_roles)
        return usage_error("--keep-roles cannot be combined with a ROLE: name all roles, or none.");
    for (int i = 1; i < words.count; i++)
        if (!access_take_name("a role", words.word[i], identity->roles[identity->count++],
                              CONCLAVE_ROLE_MAX))
            return EXIT_USAGE;
    ends = check_roles_are_meant(cli, &change);
    if (ends < 0) ends = access_in_all_groups(cli, "Setting the identity", &change, set_identity);
    if (ends != EXIT_DONE) return ends;
    tell_kept_quotas(&change);
    warn_of_missing_roles(cli, identity);
    return EXIT_DONE;
}

static void add_identity_row(struct records *records, const struct conclave_identity *identity) {
    struct cell *cells = records_add(records);
    char text[sizeof identity->roles] = "";
    cell_text(&cells[0], identity->name);
    for (uint32_t i = 0; i < identity->count; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s", i > 0 ? "," : "",
                       identity->roles[i]);
    cell_text(&cells[1], text);
    if (identity->revoked_before_s != 0) cell_number(&cells[2], identity->revoked_before_s);
    for (uint32_t i = 0; i < CONCLAVE_QUOTAS; i++) {
        if (i < CONCLAVE_QUOTA_WATCHES) cell_number(&cells[3 + i], identity->used[i]);
        if (identity->quotas[i] != 0)
            cell_number(&cells[3 + CONCLAVE_QUOTA_WATCHES + i], identity->quotas[i]);
    }
}

// `identity list` shows only revocations by date, and only those of the identities in it.
static void warn_of_unlisted_revocations(struct cli *cli, uint32_t limits_shown) {
    struct conclave_revocation one = {0};
    while (conclave_revocation_next(cli->handle, &one) == CONCLAVE_OK) {
        if (one.fingerprint == 0 && one.name[0] && limits_shown-- > 0) continue;
        (void)fflush(stdout);
        output_error(
            "warning",
            "This list does not show all revocations: see 'conclave identity revocations'.");
        return;
    }
}

static int run_identity_list(struct cli *cli, const struct words *words) {
#define NUMBER(key, title)                                                                         \
    { key, title, COLUMN_NUMBER, false }
    static const struct column columns[] = {{"identity", "IDENTITY", COLUMN_TEXT, true},
                                            {"roles", "ROLES", COLUMN_TEXT, false},
                                            NUMBER("revoked_before", NULL),
                                            NUMBER("sessions", "SESSIONS"),
                                            NUMBER("leases", "LEASES"),
                                            NUMBER("claims", "CLAIMS"),
                                            NUMBER("keys", "KEYS"),
                                            NUMBER("bytes", "BYTES"),
                                            NUMBER("max_sessions", "MAX SESSIONS"),
                                            NUMBER("max_leases", "MAX LEASES"),
                                            NUMBER("max_claims", "MAX CLAIMS"),
                                            NUMBER("max_keys", "MAX KEYS"),
                                            NUMBER("max_bytes", "MAX BYTES"),
                                            NUMBER("max_watches", "MAX WATCHES"),
                                            NUMBER("max_requests", "MAX REQUESTS"),
                                            {NULL, NULL, COLUMN_TEXT, false}};
    struct conclave_identity identity = {0};
    uint32_t limits = 0;
    struct records records;
    enum conclave_status status;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&records, columns);
    while ((status = conclave_identity_next(cli->handle, &identity)) == CONCLAVE_OK) {
        add_identity_row(&records, &identity);
        limits += identity.revoked_before_s != 0;
    }
    if (status != CONCLAVE_NOT_FOUND) {
        records_end(&records);
        return (int)cli_admin_failed(cli, "Listing the identities", status);
    }
    cli_print(&records, json_object(), "identities");
    warn_of_unlisted_revocations(cli, limits);
    return EXIT_DONE;
}

// ---------------------------------------------------------------- subcommands

const struct subcommand subcommand_role_set = {
    .name = "role set",
    .words = "NAME [RULE...]",
    .summary = "create or replace a role: what may be done with which names",
    .help = "A RULE is PERMISSION,...:PREFIX. Without a prefix it covers all names.\n"
            "  read     get, list and watch; see who holds a lock\n"
            "  write    put, delete and forget; with read also add, raise and decide\n"
            "  lock     take locks, campaign, and see who holds them\n"
            "  force    force-release\n"
            "  monitor  counters, traces, members and leases (no prefix)\n"
            "  backup   snapshot save, which reads all data (no prefix)\n"
            "  admin    roles, members, backups, and the leases of others (no prefix)",
    .example = "  $ conclave role set team-a read,write,lock:team-a/ read:shared/\n",
    .exits = ACCESS_EXITS,
    .run_words = run_role_set,
};
const struct subcommand subcommand_role_list = {
    .name = "role list",
    .summary = "show the rules of all roles",
    .help = "Each rule has a line. With several groups, --group chooses whose roles are shown.",
    .example = "  $ conclave role list\n  team-a permissions=read,write,lock prefix=team-a/\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_role_list,
};
const struct subcommand subcommand_role_remove = {
    .name = "role remove",
    .words = "NAME",
    .summary = "remove a role",
    .help = "Its members lose it, and do not get a later role with this name.",
    .example = "  $ conclave role remove team-a\n",
    .exits = ACCESS_EXITS | 1u << EXIT_ABSENT,
    .run_words = run_role_remove,
};

static const struct option_spec set_options[] = {
    {0, "quota", "NAME=N,...", OPTION_TEXT, offsetof(struct identity_change, quota_text), 0, 0,
     "limits in each group: sessions, leases, claims, keys, bytes; and at each node: watches, "
     "requests (per second). NAME=none removes one quota, and none all that you don't name"},
    {0, "keep-roles", NULL, OPTION_FLAG, offsetof(struct identity_change, keeps_roles), 0, 0,
     "change only quotas"},
    {0},
};
const struct subcommand subcommand_identity_set = {
    .name = "identity set",
    .words = "NAME [ROLE...]",
    .summary = "create or change an identity: its roles and quotas",
    .options = set_options,
    .help = "NAME is the name in the client's credentials. The ROLEs replace its roles, so "
            "NAME alone suspends the identity. Quotas that you don't name stay.",
    .example = "  $ conclave identity set billing team-a --quota keys=100000,requests=50000\n",
    .exits = ACCESS_EXITS,
    .run = run_identity_set,
};
const struct subcommand subcommand_identity_list = {
    .name = "identity list",
    .summary = "show all identities, their quotas, and what they use",
    .help = "With several groups, --group chooses whose identities are shown.",
    .example = "  $ conclave identity list\n  billing roles=team-a sessions=1 leases=1 claims=0 "
               "keys=12 bytes=408\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_identity_list,
};
