// What the files of tools/import/zookeeper share only with each other.
#ifndef CONCLAVE_GATEWAY_ZOOKEEPER_IMPORT_H
#define CONCLAVE_GATEWAY_ZOOKEEPER_IMPORT_H

#include "common/bytes.h"
#include "differences.h"
#include "earlier.h"
#include "import.h"
#include "questions.h"
#include "scratch.h"
#include "writer.h"
#include "zookeeper/tree/record.h"

// ---------------------------------------------------------------- znodes.c
// A copy of ZooKeeper's znodes in a temporary file, each after its parent. So ZooKeeper is read
// quickly and once. Only the count of each znode's children is in memory.

#define ZNODE_NO_PARENT UINT32_MAX

struct znode {
    struct bytes path, acl;
    struct bytes data; // data.data is NULL if ZooKeeper's data is null
    struct zk_stat stat;
    bool is_above; // an ancestor of the imported subtree
    // From znodes_next():
    uint32_t number;
    uint32_t children; // those that the cluster will have, and so without ephemeral ones
};

struct znodes { // only znodes.c changes the fields
    struct import_scratch file;
    GArray *children;
    uint32_t count;
    uint64_t bytes; // of paths and data
};

struct znodes znodes_open(void);
void znodes_close(struct znodes *znodes);
// Returns the znode's number. `parent` is such a number, or ZNODE_NO_PARENT.
uint32_t znodes_add(struct znodes *znodes, const struct znode *znode, uint32_t parent);
void znodes_count_child(struct znodes *znodes, uint32_t parent); // for a child that is not added

struct znode_cursor { // zeros, apart from the first field
    struct znodes *znodes;
    uint64_t offset;
    uint32_t number;
};
struct znode *znodes_next(struct znode_cursor *cursor); // NULL at the end. Free it with g_free()

// How many children the znode has ever had, which is its next sequence number. cversion counts
// their creations and deletions, so it can overflow although this number does not.
static inline uint32_t znode_creates(const struct zk_stat *stat) {
    return ((uint32_t)stat->children_version + (uint32_t)stat->children) / 2;
}

// ---------------------------------------------------------------- acls.c
// Checks whether ACLs from ZooKeeper mean the same at a gateway.

struct acl_findings { // start with zeros
    uint64_t foreign; // ACLs with a scheme that gateways lack
    char *first_path, *first_scheme;
};

// Takes a well-formed ACL, and returns the one to import. Ends the program if ZooKeeper has hidden
// a digest.
struct bytes acls_accept(struct acl_findings *findings, struct bytes path, struct bytes acl);
void acls_conclude(struct acl_findings *findings); // warns, and frees its texts

// ---------------------------------------------------------------- storing.c
// Converts znodes to the keys of zookeeper/tree/record.h. Each znode has a commit of its own, so
// wherever an import stops, the cluster has whole znodes, and each with its parent.

// The indexes of a znode's keys in its commit. The parts of a long ACL come last.
enum { STORED_RECORD, STORED_DATA, STORED_FIRST_PART };
#define STORED_KEYS_MAX (STORED_FIRST_PART + ZK_ACL_MAX / ZK_ACL_PART_BYTES + 1)

struct znode_plan {            // how to write a znode, given what the cluster has at its path
    uint64_t children_changed; // a zxid
    uint32_t creates;          // children ever created: the next sequence number
    uint8_t old_parts;         // the keys that its ACL takes in the cluster so far
    bool sets_data;            // so watchers get an event
    bool is_due;               // the znode must be written
};

struct znode_surplus { // a znode that only the cluster has
    struct bytes *path;
    uint32_t parts; // the keys into which its long ACL is split
};

struct zk_record storing_record(const struct znode *znode, const struct znode_plan *plan);
// Adds a struct import_put for each key. The puts point to the znode, and the first owns it.
void storing_add_puts(const struct target *target, const struct zk_layout *layout,
                      struct znode *znode, const struct znode_plan *plan, GArray *puts);

// Writes the znodes that are due. There is a plan for each znode.
struct written storing_write(struct target *target, const struct zk_layout *layout,
                             struct znodes *znodes, const struct znode_plan *plans);
// Deletes each struct znode_surplus, children before their parents. It reorders the array.
struct written storing_delete(struct target *target, const struct zk_layout *layout,
                              GArray *surplus);

// ---------------------------------------------------------------- comparison.c
// Compares the cluster with the copy of ZooKeeper's tree. The comparison runs before an import, to
// find out what must be done, and afterwards as the proof. It keeps 16 bytes for each znode.

struct tree_comparison {
    struct target *target;
    const struct zk_layout *layout;
    struct znodes *znodes;
    struct bytes top; // the root of the imported subtree
    bool is_exact;    // the cluster's tree is to be nothing but the copy
    struct differences *differences;
    struct earlier *earlier; // each znode is noted there
    // What the last run has found. Start with zeros.
    struct znode_plan *plans; // for each znode
    uint64_t due;             // the number of plans that are due
    GArray *surplus;          // struct znode_surplus
    struct room_need need;    // for the plans
};

// Replaces the differences of the kinds MISSING, CONTENT, COUNTS and EXTRA.
void comparison_run(struct tree_comparison *comparison, const char *phase);
void comparison_clear(struct tree_comparison *comparison);

// ---------------------------------------------------------------- ensemble.c
// The connection to the ZooKeeper that is imported. The import only reads, so any request can be
// repeated: after a broken connection, the next server gets a new session.

#define ENSEMBLE_QUESTIONS 512u // at once. A server stops reading at 1,000 open requests

struct ensemble;

// Ends the program if the options are wrong. Does not connect yet.
struct ensemble *ensemble_create(const struct import_options *options, uint32_t timeout_ms);
void ensemble_free(struct ensemble *ensemble);
// Returns the path that follows the list of servers, or "/". The path lasts as long as the
// ensemble.
struct bytes ensemble_top(const struct ensemble *ensemble);

// Tries each server once, and ends the program if none answers. Returns the id of the session.
int64_t ensemble_connect(struct ensemble *ensemble);
// Ends the session, which nothing would keep alive during a pause. The next question opens another.
void ensemble_leave(struct ensemble *ensemble);

// The error of the response is ZK_OK, ZK_NO_NODE or ZK_NO_AUTH. The callback must not use the
// ensemble.
typedef void ensemble_response_fn(void *context, const struct zk_question *question,
                                  const struct zk_response *response);
// Sends all questions at once, and calls `on_response` for each, in their order. Ends the program
// after any other error, and if no server answers within the timeout.
void ensemble_ask(struct ensemble *ensemble, const struct zk_question *questions, size_t count,
                  ensemble_response_fn *on_response, void *context);
uint64_t ensemble_retries(const struct ensemble *ensemble);

// ---------------------------------------------------------------- crawl.c
// Reads ZooKeeper's tree into a copy, and later finds out what ZooKeeper has changed since.
//
// ZooKeeper has no reads at a zxid, so the copy is only exact if nothing changes. Each part of a
// copied stat is no newer than what it describes. So a second reading of the stats shows each
// change that the copy lacks.

struct tree_copy {
    struct znodes znodes;
    uint64_t own;      // znodes that are neither built in nor above the subtree
    uint64_t left_out; // ephemeral znodes
    uint64_t newest;   // the newest zxid of any znode
    char *newest_path; // of shown_name(), or NULL
};

// Adds a DIFFERENCE_TOO_LARGE for each znode that a gateway cannot have, and leaves out its
// subtree. Ends the program at a znode that cannot be read.
struct tree_copy crawl_copy(struct ensemble *ensemble, struct differences *differences);
// Adds a DIFFERENCE_CHANGED for each znode that has changed, or has got a child. The end of an
// ephemeral child does not count, because its client has been stopped for the move.
void crawl_find_changes(struct ensemble *ensemble, struct tree_copy *copy,
                        struct differences *differences);
void crawl_free(struct tree_copy *copy);

// ---------------------------------------------------------------- surplus.c
// Finds the znodes of the imported subtree that only the cluster has. A key without a record is no
// znode, so it does not count.

GArray *surplus_new(void); // of struct znode_surplus. The array owns their paths
void surplus_find(struct target *target, const struct zk_layout *layout, struct znodes *znodes,
                  GArray *surplus);
// Subtracts the least that their deletion frees.
void surplus_count_room(const GArray *surplus, struct room_need *need);

// ---------------------------------------------------------------- verdict.c
// Decides what a znode of the copy needs, from what the cluster has at its path. The code is pure.

struct znode_found { // in the cluster
    bool has_record;
    struct zk_record record; // with its zxids resolved
    bool has_equal_parts;    // the cluster has all parts of the copy's ACL
    uint64_t key_modified;   // 0: the znode has no key for its data
    bool has_equal_value;    // in that key
};

// Sets the plan. If the plan is due, *why is DIFFERENCE_MISSING, _CONTENT or _COUNTS.
//
// A znode that stays in use must not repeat a sequence number. So the cluster's count of children
// never falls, unless `is_exact` says that its tree is to be nothing but the copy.
void verdict_reach(const struct znode *znode, const struct znode_found *found, bool is_exact,
                   struct znode_plan *plan, enum difference *why);

#endif
