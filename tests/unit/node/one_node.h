// One whole node, with its three stages and its store. The test plays everything else. It sends the
// messages of the other nodes and of the clients, reads what the node sends, and decides when disk
// operations complete.
#ifndef CONCLAVE_TEST_ONE_NODE_H
#define CONCLAVE_TEST_ONE_NODE_H

#include <stdbool.h>
#include <stdint.h>

#include "node.h"
#include "wire.h"

#define ONE_ID      1u
#define ONE_CLUSTER 0x10de1u
#define ONE_MS      1000000ull
#define ONE_CLIENT  9u // as `who`: the client. 2 to 5 are the other nodes
#define ONE_WATCHES 8u // watches that can wait

// Opens node 1 of a cluster with this number of nodes. It has term 0 and no leader. Its disk is
// empty, and completes all writes at once. The disks of the other nodes are blank as well, so this
// is the first start. They support the newest feature level.
void one_open(uint32_t nodes);
void one_open_long(uint32_t nodes, uint32_t log_entries); // instead of 256
void one_close(void);
void one_restart_with_scrub(void); // the scrub then runs all the time
void one_restart(void);            // after a power failure
void one_restart_after(void (*meanwhile)(struct disk *disk));
const char *one_restart_refused(void); // returns why. Then the node starts with an empty disk
void one_replace_disk(void);           // with an empty one, while the node is down
void one_forbid_founding(void);        // bootstrap = off, from the node's next start
// How the other nodes answer hello exchanges from now on. NULL: they don't answer. `members` 0:
// they have the same list of nodes as this one. `level` 0: they support the newest one. `keep`:
// one_count() and one_newest() include the node's HELLO messages.
void one_others_are(const struct wire_hello *hello, bool keep);
void one_is_silent(uint32_t who); // node `who` does not answer hello exchanges. 0: all nodes do
void one_is_old(uint32_t who, uint8_t level); // node `who` answers with this level
struct node *one_node(void);
struct disk *one_disk(void);
void one_hold_disk(bool hold); // true: writes wait until it is called with false
void one_may_fail(void);       // without this, the test fails if the node fails
uint64_t one_now(void);
void one_set_date(uint64_t date_ns); // the node has no date until it restarts after such a call
uint64_t one_date_ns(void);
uint64_t one_counter(const char *name); // for example "node.snapshots"
uint64_t one_who(uint32_t number);      // its endpoint

// Sends a message to the node. one_say() returns a zeroed message with its head filled in. The
// frame is sent at the next one_run(), or when the test sends a message of another sender.
void *one_say(uint32_t who, uint16_t type, uint32_t flags, uint32_t length);
void one_run(uint32_t rounds); // 20 us each
void one_wait(uint64_t ms);    // a round every 500 us
// Interrupts the next round for this time, after it has read the clock and before it takes
// messages.
void one_hold_up(uint64_t ns);

// Messages of this type that the node has sent to `who` since one_forget(): their number, and the
// newest one (NULL: none).
uint32_t one_count(uint32_t who, uint16_t type);
const void *one_newest(uint32_t who, uint16_t type);
void one_forget(void);
uint64_t one_applied_at_last_burst(void); // the last applied entry when the port last sent

// An AppendEntries of the leader of `term`, with one entry (NULL: none) after `prev`.
void one_append(uint32_t who, uint64_t term, uint64_t prev, uint64_t prev_term, uint64_t commit,
                const struct raft_entry *entry);
// The node wins an election with the vote of node 2, and of node 3 in a cluster of 5. They
// acknowledge its first entry.
void one_win(uint64_t *term);
// The same, and they acknowledge more, until the node has a feature level at which it serves.
void one_lead(uint64_t *term);
void one_ack(uint32_t who, uint64_t term, uint64_t match); // acknowledges the newest AppendEntries
void one_ack_all(uint64_t term); // all voting nodes acknowledge the whole log
void one_request(const struct wire_request *request, const char *name); // from ONE_CLIENT
struct machine_limits one_limits(void); // the content of the first no-op

#endif
