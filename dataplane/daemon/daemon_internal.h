// What the files of dataplane/daemon share only with each other.
#ifndef CONCLAVE_DATAPLANE_DAEMON_INTERNAL_H
#define CONCLAVE_DATAPLANE_DAEMON_INTERNAL_H

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "disk.h"
#include "groups.h"
#include "handshaker.h"
#include "node.h"

// ---------------------------------------------------------------- audit_text.c
// The lines of the audit log.

// The line begins with who acted, so only the end of a very long list of rules can be cut off.
void audit_text(const struct node_audit *record, char *text, size_t bytes);

// ---------------------------------------------------------------- handshake_log.c
// Logs a node's handshakes. The rate of lines is limited, so that nobody can fill the log.

#define HANDSHAKE_LOG_KNOWN 4096u

struct handshake_log { // zeroed, apart from the name
    const char *name;  // of the host
    struct handshake_log_limit {
        uint64_t second, lines, left_out; // the lines written in that second; those dropped
    } served, refused;
    struct { // credentials get one line an hour for each network that they come from
        uint64_t mark, logged_s; // a hash of both; the time of their last line
    } known[HANDSHAKE_LOG_KNOWN];
};

void handshake_log_report(struct handshake_log *log, const struct handshaker_report *report,
                          uint64_t wall_s);

// ---------------------------------------------------------------- health_text.c
// Explains in a node's log why the node does not vote, and what to do.

#define HEALTH_TEXT_BYTES 1100u

// Writes one or more sentences without the node's name; "" if the node votes. trouble: what the
// store found at start (struct store_recovered), or "".
void health_text_wait(const struct node_options *options, const struct wire_health *health,
                      const char *trouble, char text[HEALTH_TEXT_BYTES]);

// ---------------------------------------------------------------- host_security.c
// The part of a host that only a node with [security] has. It reads the key files, runs the thread
// of the node's handshaker (security/handshaker.h), and stores the keyring in the data directory.

struct host_security;

// Reads the key files into config->node.security. Keeps `config` and `name`. NULL: see `error`.
struct host_security *host_security_open(struct config *config, const char *name, char error[256]);
// The same for a release probe, which has no node. It has no thread, and neither stores nor shares
// keys. host_security_poll() does its handshakes.
struct host_security *host_security_open_for_probe(struct config *config, char error[256]);
void host_security_poll(struct host_security *security);
// Reads the keyring and starts the thread. Call it between the node's recovery and its first poll.
bool host_security_start(struct host_security *security, struct node *node, char error[256]);
// Call it after the last poll, and before node_close().
void host_security_close(struct host_security *security);
// Call this often. Sets the node's wall clock, tells the handshaker about the cluster, stores the
// keyring, and logs refusals. It may block.
void host_security_maintain(struct host_security *security,
                            const struct handshaker_cluster *cluster);
// The credentials file has become unusable, so the node keeps its old certificate.
bool host_security_has_bad_file(const struct host_security *security);
bool host_security_check(const struct config *config, char error[256]); // only reads the files

// ---------------------------------------------------------------- risks.c
// Looks for what endangers a node's data or its next start: enum wire_risk. The node's report
// carries the result to the health check, and the log gets the same finding when a risk begins.

#define RISK_DETAIL_BYTES 700u

struct risks {
    const struct config *started; // the configuration that the node runs with
    uint64_t config_version;      // of the file when it was last read: see key_text_has_changed()
    struct config config;         // the last content without errors, which a start would use
    char config_fault[RISK_DETAIL_BYTES]; // the error in the file as it is now. "": none
    struct disk_findings disk;            // at the start
    uint64_t due_ns;                      // the next check
    uint32_t found;                       // enum wire_risk, at the last check
    uint16_t lossy[WIRE_MEMBERS_MAX];     // ids of members whose links lose packets. 0: a free slot
    struct risks_neighbours {             // the table that the port uses: its own, or the kernel's
        uint64_t overflows;               // at the last check
        uint64_t full_until_ns;           // a minute after they have last risen
        uint32_t limit;                   // of the kernel's
    } neighbours;
};

void risks_begin(struct risks *risks, const struct config *config); // before the groups open
// Call it often, after host_tend() and on the same thread. Checks once a second, and may block.
void risks_watch(struct risks *risks, struct groups *groups, uint64_t now_ns);

#endif
