// Collects what the nodes say about themselves, in the form that monitor/health evaluates.
#ifndef CONCLAVE_CLI_SURVEY_H
#define CONCLAVE_CLI_SURVEY_H

#include "fanout.h"

struct survey_answers { // of one node, besides its status
    struct fanout_node *from;
    bool has_report, denies_report, denies_settings, has_waits; // denies: we lack the permission
    struct wire_report report;
    struct waited_locks waits; // the locks with the longest waits
    char settings[CONCLAVE_VALUE_MAX + 1];
};

struct survey { // too large for the stack
    struct cli *cli;
    struct fanouts fanouts;
    // The results. nodes[i] of a group is about nodes[i] of its fanout.
    struct health_cluster cluster;
    struct health_group groups[CONCLAVE_GROUPS_MAX];
    // Private.
    bool is_byzantine;
    struct health_gateways gateways;
    struct survey_answers answers[CONCLAVE_GROUPS_MAX][FANOUT_NODES_MAX];
};

// Asks the endpoints for their status. Returns as fanout_ask() does. Always call survey_end() afterwards.
enum exit_status survey_begin(struct survey *survey, struct cli *cli);
// Finds all members, and asks them for their reports.
void survey_members(struct survey *survey);
void survey_reports(struct survey *survey);  // asks the same nodes again
void survey_gateways(struct survey *survey); // only if all groups have a leader
// Replaces survey_members() for a thorough health check. Nodes get a second to catch up.
void survey_check(struct survey *survey);
// For a live view: asks everything again. Call it about once a second. Meanwhile the nodes trace requests,
// and search for the longest waits.
void survey_again(struct survey *survey);
// Lists the voters in the Byzantine mode, after survey_reports(). There each node hears from all
// others, so the list comes from the leader's report, or else from the first node with a report.
// False: no node has sent a report.
bool survey_voters(const struct survey *survey, struct conclave_members *voters);
void survey_end(struct survey *survey);

// survey_status.c: builds a partial report from the answer to STATUS, for nodes that send none.
struct wire_report survey_report_from_status(const struct fanout_node *from);

#endif
