// What the files of the health check share: health.c (the order of the checks), group.c, nodes.c
// (which nodes work), faulty.c, settings.c, resources.c (tables, disks, links and certificates),
// trust.c (CAs and clocks), releases.c, risks.c, gateways.c, and stopping.c (may a node stop?).
#ifndef CONCLAVE_HEALTH_CHECKER_H
#define CONCLAVE_HEALTH_CHECKER_H

#include <stdio.h>

#include "health.h"

struct node_set {
    uint16_t ids[2 * HEALTH_NODES_MAX];
    uint32_t count;
};
bool node_set_has(const struct node_set *set, uint16_t id);

struct checker {
    const struct health_cluster *cluster;
    const struct health_group *group;
    bool whole_nodes;            // the findings are not about this group alone
    const char *cause, *gateway; // of the next finding
    health_sink sink;
    void *context;
    struct health_verdict verdict;
    // The group's nodes with a finding that stops them serving. Its effects get no findings.
    struct node_set explained;
    struct node_set explained_first; // the same for the first group, once it has been checked
};

#define EACH_NODE(group, node)                                                                     \
    for (const struct health_node *node = (group)->nodes; node < (group)->nodes + (group)->count;  \
         node++)

// Both give the sink a finding: with the default severity of its kind, or with the given severity.
__attribute__((format(printf, 4, 5))) void checker_emit(struct checker *checker,
                                                        enum health_kind kind, uint16_t node,
                                                        const char *format, ...);
__attribute__((format(printf, 5, 6))) void checker_emit_as(struct checker *checker,
                                                           enum health_severity severity,
                                                           enum health_kind kind, uint16_t node,
                                                           const char *format, ...);
bool checker_has_explained(const struct checker *checker, uint16_t node);
// The node has links, and none of them works.
bool checker_is_cut_off(const struct health_node *node);
// The node reports this WIRE_PROGRESS_* state for the member `id`.
bool checker_sees(const struct health_node *node, uint16_t id, uint32_t state);

// How soon a certificate expires. Unless the result is END_FAR, `date` gets the expiry as text.
enum expiry { END_FAR, END_SOON, END_IMMINENT, END_PAST };
#define CHECKER_DATE_BYTES 32u
enum expiry expiry_of(const struct wire_certificate *certificate, uint64_t now_s,
                      char date[CHECKER_DATE_BYTES]);
// Describes the skew between two clocks: "2.0 h ahead of".
#define CHECKER_SKEW_BYTES 48u
const char *checker_skew_text(int64_t ahead_s, char text[CHECKER_SKEW_BYTES]);

// Each of these checks checker->group.
void check_contradictions(struct checker *checker); // the nodes' answers do not fit together
void check_faulty_nodes(struct checker *checker);
void check_waiting(struct checker *checker); // nodes that wait before they vote
void check_leader(struct checker *checker);
void check_progress(struct checker *checker); // stuck writes, and nodes that are behind
void check_losses(struct checker *checker);   // links that lose packets
void check_blocked_links(struct checker *checker);
void check_silence(struct checker *checker);         // nodes that do not answer
void check_further_silence(struct checker *checker); // the same in the groups after the first
void check_handshakes(struct checker *checker);      // nodes with which the handshake has failed
void check_risks(struct checker *checker);           // dangers to a node's data or next start
void check_settings(struct checker *checker);
void check_disks(struct checker *checker);
void check_tables(struct checker *checker);
void check_tokens(struct checker *checker); // tokens that are ahead of the wall clock
void check_backups(struct checker *checker);
void check_links(struct checker *checker);
void check_security(struct checker *checker);
void check_trust(struct checker *checker); // CAs and clocks that do not match
void check_old_releases(struct checker *checker);
void check_upgrade(struct checker *checker);

void check_gateways(struct checker *checker); // of all groups

#endif
