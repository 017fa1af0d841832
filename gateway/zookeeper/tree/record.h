// How the cluster stores ZooKeeper's nodes. All gateways and all releases must agree on this.
//
// A node is a key with its data, and an internal key with its *record*. The node exists if and only
// if the record does. Both are bound to the lease of an ephemeral node's session.
//
//   the key           [zookeeper] prefix, and the path without its first slash
//   the record        the key's name and a slash, so that a role for a subtree covers its root. If
//                     that has more than 255 bytes, the same stored name as the key
//   a part of an ACL  the key's name, a slash, 0xff, 'a', and the part's number in one byte
//
// Long names are stored as in mirror/names.h, but internal keys have no header.
//
// A record is the byte 'Z', the numbers of struct zk_record in their order, and its ACL. Each
// number has 7 bits in a byte, the lowest first, and the highest bit of a byte says that another
// follows. Zxids are first rotated left by one bit. The ACL is encoded as on the wire. If it is
// longer than ZK_ACL_PART_BYTES, it is in parts of that size instead.
//
// A zxid is a revision times 256, plus the request's index in its commit (transaction). A record
// cannot know its own revision, so it has ZXID_PENDING instead.
//
// A session is a lease with an id (mirror/names.h) of the kind 'z', whose scope is the prefix. Its
// record is a struct zk_session_record.
#ifndef CONCLAVE_GATEWAY_ZOOKEEPER_RECORD_H
#define CONCLAVE_GATEWAY_ZOOKEEPER_RECORD_H

#include "commit/store.h"

#define ZK_PREFIX_MAX     64u
#define ZK_PATH_MAX       (16 * KIB)
#define ZK_ACL_MAX        (64 * KIB)
#define ZK_ACL_PART_BYTES 576u // so that a record and the longest name fit into one step

#define ZXID_INDEX_BITS 8u
#define ZXID_PENDING    (1ull << 63) // with an index. So it is higher than all other zxids

static inline uint64_t zxid_of(uint64_t revision) {
    return revision << ZXID_INDEX_BITS;
}
static inline uint64_t zxid_resolve(uint64_t zxid, uint64_t revision) {
    return zxid & ZXID_PENDING ? zxid_of(revision) | (uint8_t)zxid : zxid;
}

// ---------------------------------------------------------------- paths and names

bool zk_path_is_valid(struct bytes path); // by ZooKeeper's rules, and within ZK_PATH_MAX
// For a path with a slash. The parent of "/" is "/".
struct bytes zk_path_parent(struct bytes path);
struct bytes zk_path_label(struct bytes path); // what follows the last slash
// "/", "/zookeeper" and its two children always exist, even without a record.
bool zk_path_is_built_in(struct bytes path);
extern const char *const zk_built_in_paths[4];

struct zk_layout {
    struct bytes mirror_prefix;
    struct bytes prefix; // [zookeeper] prefix, which ends with a slash
};

// These take a valid path, and return a name for a store. Free it with g_free().
struct bytes *zk_name_of_key(const struct zk_layout *layout, struct bytes path);
struct bytes *zk_name_of_record(const struct zk_layout *layout, struct bytes path);
struct bytes *zk_name_of_part(const struct zk_layout *layout, struct bytes path, uint8_t part);
// The inverse of zk_name_of_key(). False: the key belongs to no valid path.
bool zk_path_of_key(const struct zk_layout *layout, struct bytes name, struct bytes *path);

static inline struct lease_name zk_name_of_session(const struct zk_layout *layout, int64_t id) {
    return (struct lease_name){'z', layout->prefix, id};
}

// ---------------------------------------------------------------- records

enum zk_record_flag {
    ZK_RECORD_CONTAINER = 1,
    ZK_RECORD_NULL_DATA = 2,
};

struct zk_record {
    uint64_t created, modified, children_changed; // zxids
    uint64_t imported; // the zxid at which an import has written the key. 0: as `modified`
    uint64_t created_ms, modified_ms;
    uint64_t owner; // the session of an ephemeral node
    uint64_t flags;
    uint64_t version, acl_version; // of 32 bits
    uint64_t key_version;          // that the key had with this `version`. 0: there was no key
    uint64_t creates;              // children ever created, which is the next sequence number
    uint64_t children;             // at this write. Ephemeral children end without a write
    uint64_t sets;                 // of the data, in the commit of this write
    uint64_t acl_bytes;            // 0: everybody may do everything
    struct bytes acl;              // empty if it is in parts
};

static inline uint32_t zk_record_parts(const struct zk_record *record) {
    if (record->acl_bytes <= ZK_ACL_PART_BYTES) return 0;
    return (uint32_t)(record->acl_bytes + ZK_ACL_PART_BYTES - 1) / ZK_ACL_PART_BYTES;
}
// The record points to the ACL, which has at most ZK_ACL_MAX bytes. The caller stores its parts.
void zk_record_set_acl(struct zk_record *record, struct bytes acl);
struct bytes zk_acl_part(struct bytes acl, uint8_t part);
struct bytes zk_open_acl(void);
struct zk_record zk_record_of_built_in(struct bytes path); // until it is written

struct bytes zk_record_write(const struct zk_record *record, uint8_t room[WIRE_VALUE_MAX]);
// With the revision of the write, or 0 to leave zxids pending. False: the value is no record.
bool zk_record_read(struct bytes value, uint64_t revision, struct zk_record *record);

// ---------------------------------------------------------------- sessions

#define ZK_HASH_BYTES 32u

struct zk_session_record {       // every identity can read it
    uint64_t connection;         // a random id of the connection that has the session
    uint64_t safe_timeout_ms;    // at most four fifths of its lease's TTL
    uint8_t hash[ZK_HASH_BYTES]; // the SHA-256 of its password
    // Stored records can end before this field. `safe_timeout_ms` is then the timeout.
    uint64_t timeout_ms;
};
static_assert(sizeof(struct zk_session_record) == 56, "no padding");

#define ZK_SLACK_MS_MAX 2000u // ZooKeeper's tick

// The TTL of a session's lease is its timeout and this slack. The client's activity renews the
// lease once the last renewal is older than the slack.
static inline uint64_t zk_slack_ms(uint64_t timeout_ms) {
    return MIN((timeout_ms + 3) / 4, ZK_SLACK_MS_MAX);
}

static inline bool zk_session_record_read(struct bytes bytes, struct zk_session_record *record) {
    if (bytes.length < offsetof(struct zk_session_record, timeout_ms)) return false;
    memcpy(record, bytes.data, MIN(bytes.length, sizeof *record));
    if (bytes.length < sizeof *record) record->timeout_ms = record->safe_timeout_ms;
    return true;
}

#endif
