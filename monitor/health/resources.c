// What can run out or fail without stopping a node: disks, tables, links and certificates.
#include <time.h>

#include "base.h"
#include "checker.h"

// ---------------------------------------------------------------- disks

void check_disks(struct checker *checker) {
    EACH_NODE(checker->group, node) {
        if (!health_has_answered(node)) continue;
        if (node->report.status.flags & WIRE_STATUS_DISK_FULL)
            checker_emit(
                checker, HEALTH_DISK_FULL, node->id,
                "The disk of node %u is full. If too many disks are full, the cluster refuses "
                "new keys and locks. Free some space: its log says how much. No restart is needed.",
                node->id);
        if (node->report.status.flags & WIRE_STATUS_UNWRITABLE)
            checker_emit(
                checker, HEALTH_SNAPSHOT_FAILED, node->id,
                "Node %u could not write a snapshot. Check its disk: its log names the error.",
                node->id);
        if (node->report.health.closed_ms != 0)
            checker_emit(
                checker, HEALTH_LOCKS_CLOSED, 0,
                "The cluster was restored with --lock-delay, and grants no lock for another "
                "%u s. If no former holder is left, 'conclave cluster open-locks' ends that early.",
                (node->report.health.closed_ms - 1) / 1000 + 1);
    }
}

// ---------------------------------------------------------------- tables

#define NEARLY_FULL_PERCENT 90u

static const struct {
    const char *name, *key, *remedy; // the key is in [limits]
    bool recycles;                   // it makes room by itself, so it is often full without harm
} tables[WIRE_ALL_FILLS] = {
    {"sessions", "sessions", "Find the clients that open too many handles", true},
    {"leases", "leases", "Find their owners with 'conclave lease list'"},
    {"locks", "locks", "Find their holders with 'conclave locks'"},
    {"claims", "claims", "Find the long queues with 'conclave top'"},
    {"keys", "keys", "Delete keys ('conclave internal list --count' counts those of gateways)"},
    {"pieces", "pieces", "Delete keys with long values"},
    {"decisions", "keys", "Forget decisions", true},
    {"identities", "sessions", "Remove identities and roles", true},
    {"revocations", "sessions", "See 'conclave identity revocations'", true},
    {"watches", "watches", "Spread the watches over the nodes"},
    {"records", "pieces", "Delete keys whose values have more than 1,024 bytes"},
};

const char *health_table_name(enum wire_fill_table table) {
    return tables[table].name;
}

static void report_refused_request(struct checker *checker, enum wire_fill_table table,
                                   struct wire_fill fill) {
    checker->cause = tables[table].name;
    checker_emit(checker, HEALTH_TABLE_REFUSED, 0,
                 "The table of %s (%u of %u) had no room for a request in the last minute. If that "
                 "repeats, make such requests smaller, or raise [limits] %s on all nodes.",
                 tables[table].name, fill.used, fill.limit, tables[table].key);
}

static void check_table(struct checker *checker, const struct health_node *node,
                        enum wire_fill_table table, uint32_t refusing_tables) {
    const struct wire_fill fill = wire_report_fill(&node->report, table);
    bool refusing = refusing_tables >> table & 1, own = table == WIRE_FILL_WATCHES;
    bool full = refusing || fill.used >= fill.limit;
    if (fill.limit == 0 || (tables[table].recycles && !refusing)) return;
    if (fill.used * 100ull < fill.limit * (uint64_t)NEARLY_FULL_PERCENT) {
        // A refusal for the records also names the pieces.
        bool is_second = table == WIRE_FILL_PIECES && refusing_tables >> WIRE_FILL_RECORDS & 1;
        if (refusing && !is_second && !own) report_refused_request(checker, table, fill);
        return;
    }
    checker->cause = tables[table].name;
    char where[24] = "";
    if (own) (void)sprintf(where, " of node %u", node->id);
    checker_emit(checker, full ? HEALTH_TABLE_FULL : HEALTH_TABLE_NEARLY_FULL, own ? node->id : 0,
                 "The table of %s%s is %s (%u of %u)%s. %s, or raise [limits] %s on all nodes.",
                 tables[table].name, where, full ? "full" : "nearly full", fill.used, fill.limit,
                 !full ? ""
                 : own ? ", so some watches get their events late"
                       : ", so requests that need room are refused",
                 tables[table].remedy, tables[table].key);
}

void check_tables(struct checker *checker) {
    const struct health_node *newest = NULL;
    uint32_t refusing = 0; // only the node that led knows it
    EACH_NODE(checker->group, node) {
        if (node->answer != HEALTH_REPORT) continue;
        check_table(checker, node, WIRE_FILL_WATCHES, node->report.refusing);
        refusing |= node->report.refusing;
        if (newest == NULL || node->report.status.applied > newest->report.status.applied)
            newest = node;
    }
    for (uint32_t table = 0; newest != NULL && table < WIRE_ALL_FILLS; table++)
        if (table != WIRE_FILL_WATCHES) check_table(checker, newest, table, refusing);
    if (newest == NULL && health_find_led(checker->group))
        checker_emit(checker, HEALTH_UNCHECKED, 0,
                     "How full the tables are was not checked: the nodes do not accept this "
                     "identity, or are older than 0.8.0.");
}

// ---------------------------------------------------------------- links

static const struct {
    const char *state;
    enum health_kind kind;
    const char *sentence;
} troubles[] = {
    {"down", HEALTH_LINK_DOWN,
     "has no carrier, or its card was reset: check the cable and the switch, and then the node's "
     "log"},
    {"silent", HEALTH_LINK_SILENT,
     "has a carrier, but the other nodes answer only on other links: check the switch and its "
     "VLANs"},
    {"conflict", HEALTH_ADDRESS_CONFLICT,
     "leads to another machine with the node's address: the node's log has its MAC"},
    {"deaf", HEALTH_LINK_DEAF, WIRE_LINK_DEAF_TEXT},
    {"failed", HEALTH_LINK_FAILED, "has failed: restart the node"},
};

bool health_next_link(const char **links, struct health_link *link) {
    while (*links != NULL && **links != 0) {
        const char *name = *links;
        size_t length = strcspn(name, ",");
        const char *equals = memrchr(name, '=', length);
        *links += length + (name[length] == ',');
        if (equals == NULL) continue;
        (void)snprintf(link->name, sizeof link->name, "%.*s", (int)(equals - name), name);
        (void)snprintf(link->state, sizeof link->state, "%.*s", (int)(name + length - equals - 1),
                       equals + 1);
        return true;
    }
    return false;
}

bool checker_is_cut_off(const struct health_node *node) {
    struct health_link link;
    bool any = false;
    for (const char *rest = node->links; health_next_link(&rest, &link); any = true)
        if (strcmp(link.state, "up") == 0 || strcmp(link.state, "conflict") == 0) return false;
    return any;
}

void check_links(struct checker *checker) {
    struct health_link link;
    EACH_NODE(checker->group, node) {
        for (const char *rest = node->links; health_next_link(&rest, &link);)
            for (size_t i = 0; i < sizeof troubles / sizeof *troubles; i++)
                if (strcmp(link.state, troubles[i].state) == 0)
                    checker_emit(checker, troubles[i].kind, node->id, "Link %s of node %u %s.",
                                 link.name, node->id, troubles[i].sentence);
    }
}

// ---------------------------------------------------------------- security

#define HOUR_S 3600u

// Expiry is imminent in the last hour, or in the last tenth of a lifetime of only a few hours.
enum expiry expiry_of(const struct wire_certificate *certificate, uint64_t now_s,
                      char date[CHECKER_DATE_BYTES]) {
    uint64_t end_s = certificate->end_s, left_s = end_s - min_u64(now_s, end_s);
    if (end_s == 0 || end_s > UINT32_MAX || left_s > wire_certificate_notice_s(certificate))
        return END_FAR;
    struct tm parts;
    date[0] = 0;
    if (gmtime_r(&(time_t){(time_t)end_s}, &parts))
        (void)strftime(date, CHECKER_DATE_BYTES, "%Y-%m-%d %H:%M UTC", &parts);
    uint64_t lifetime_s = end_s - min_u64(certificate->begin_s, end_s);
    return left_s == 0                                  ? END_PAST
           : left_s <= min_u64(HOUR_S, lifetime_s / 10) ? END_IMMINENT
                                                        : END_SOON;
}

static void check_certificate(struct checker *checker, const struct health_node *node) {
    char date[CHECKER_DATE_BYTES];
    enum expiry end = expiry_of(&node->report.certificate, checker->cluster->wall_s, date);
    if (end == END_FAR) return;
    checker_emit_as(
        checker, end == END_SOON ? HEALTH_WARNING : HEALTH_PROBLEM,
        end == END_PAST ? HEALTH_CERTIFICATE_ENDED : HEALTH_CERTIFICATE_ENDS, node->id,
        "The certificate of node %u %s at %s: make a new one with 'conclave credentials "
        "node %u', or replace the authority if that is what ends.",
        node->id, end == END_PAST ? "has expired" : "expires", date, node->id);
}

void check_security(struct checker *checker) {
    EACH_NODE(checker->group, node) {
        uint8_t flags = node->report.status.flags;
        if (!health_has_answered(node)) continue;
        check_certificate(checker, node);
        if (flags & WIRE_STATUS_SEALS && !(flags & WIRE_STATUS_ONLY_SEALED))
            checker_emit(checker, HEALTH_OPEN, node->id,
                         "Node %u has [security] accept = both, so anybody who reaches it can "
                         "change everything: set it to sealed when all clients have credentials.",
                         node->id);
    }
}
