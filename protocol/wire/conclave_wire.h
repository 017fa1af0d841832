// Conclave's wire format: the layout of all network packets, and of the commands in the log.
//
// This header is internal: programs that use Conclave include conclave.h.
//
// Each UDP datagram is one frame: a `wire_frame` header, followed by one or more messages. Each
// message starts with a `wire_head`, and its length is a multiple of 8 bytes. All integers are
// little-endian. No struct contains padding; the asserts below check sizes and offsets.
//
//   +-------------+------------------+------------------+----
//   | wire_frame  | wire_head + body | wire_head + body | ...
//   +-------------+------------------+------------------+----
//
// Nodes send each other Raft's RPCs (Ongaro's thesis, figure 3.1 and sections 4 to 6 and 9.6).
// Clients and nodes exchange requests and replies: conclave_ops.h, which includes this header.
//
// Integrity: the first 4 bytes of `tag` contain the CRC32C of the whole frame, computed with a zeroed
// `tag`. The other 12 bytes are zero. In a secure cluster, frames travel sealed: see security/sealed.h.
//
// This header only defines the layout. protocol/wire/wire.h encodes frames and checks them.
#ifndef CONCLAVE_WIRE_H
#define CONCLAVE_WIRE_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#define WIRE_MAGIC   0x4c434e43u // "CNCL" in memory
#define WIRE_VERSION 1

// A frame must fit an Ethernet MTU of 1500 without IP fragmentation: 1500 - 20 (IPv4) - 8 (UDP).
#define WIRE_FRAME_MAX 1472u
// A name has 1 to 255 bytes and a value up to 1024, so one log entry always fits into one frame.
#define WIRE_NAME_MAX  255u
#define WIRE_VALUE_MAX 1024u

// Flags of frames.
//
// RELAY: the client can't reach the leader. A follower passes the frame on to the leader, and the
// leader's replies back to the client. The flag stays set all the way.
#define WIRE_FRAME_RELAY  1u
#define WIRE_FRAME_NARROW 2u // from a client: its path loses long frames (path.h)
#define WIRE_FRAME_TO_ALL 4u // from a client of the Byzantine mode: it sends to all nodes

struct wire_frame {
    uint32_t magic;
    uint8_t version;
    uint8_t flags;    // WIRE_FRAME_*
    uint16_t length;  // bytes of the whole frame, including this header
    uint64_t cluster; // 0 only in a client's WIRE_OP_STATUS, which asks for the cluster's id
    uint32_t group;   // wire_group_encode(): number of the Raft group, and number of groups
    uint16_t source;  // node id of the sender, 0 for a client
    // Node id of the receiver; other nodes drop the frame. 0: not named. Only nodes name it.
    uint16_t target;
    // Between nodes: the sender's cluster UID, 0 if it has none yet. In relayed
    // frames between nodes: the client's endpoint. From and to clients: 0.
    uint64_t counter;
    uint8_t tag[16];
};
static_assert(sizeof(struct wire_frame) == 48, "frame header is 48 bytes");
static_assert(offsetof(struct wire_frame, cluster) == 8, "no padding");
static_assert(offsetof(struct wire_frame, counter) == 24, "no padding");
static_assert(offsetof(struct wire_frame, tag) == 32, "no padding");

enum wire_type : uint16_t {
    WIRE_VOTE = 1, // RequestVote; with WIRE_VOTE_PREVOTE: PreVote
    WIRE_VOTE_REPLY = 2,
    WIRE_APPEND = 3, // AppendEntries; without entries it is a heartbeat
    WIRE_APPEND_REPLY = 4,
    WIRE_SNAPSHOT = 5, // one chunk of InstallSnapshot
    WIRE_SNAPSHOT_REPLY = 6,
    WIRE_HELLO = 7,      // asks for or reports the state of a node's disk
    WIRE_REPAIR = 8,     // asks for or brings entries that damage cut from a log; ignored likewise
    WIRE_MEMBERS = 9,    // the sender's table of members, for a node that has another one
    WIRE_PROBE = 10,     // finds out whether a path carries long frames (path.h)
    WIRE_HALF = 11,      // half of a frame that is too long for its path
    WIRE_REPORT = 12,    // asks for or brings what a node says about itself (node_report.h)
    WIRE_BFT_STATE = 13, // this one and the next eight: byzantine.h
    WIRE_BFT_VOTE = 14,
    WIRE_BFT_REPORT = 15,
    WIRE_BFT_ENDORSE = 16,
    WIRE_BFT_BATCH = 17,
    WIRE_BFT_FETCH = 18,
    WIRE_BFT_COPY = 19,
    WIRE_BFT_OFFER = 20,
    WIRE_BFT_CHUNK = 21,
    WIRE_PACED = 30, // from a gateway: it applies the rate limit (quota `requests`) itself
    // A head followed by zeros, to be ignored. It makes all full frames equally long, so that
    // UDP_SEGMENT can send many of them with one call.
    WIRE_PADDING = 31,
    WIRE_REQUEST = 32,
    WIRE_REPLY = 33,
    WIRE_EVENT = 34, // sent without a request: the state of a claim has changed
};

struct wire_head {
    enum wire_type type;
    uint16_t length; // bytes of the whole message, including this head; a multiple of 8
    uint32_t flags;  // depends on the type; undefined bits must be 0
};
static_assert(sizeof(struct wire_head) == 8, "message head is 8 bytes");

// The first message of a frame with requests. With a gateway's own
// credentials, the message tells the node the secret. With those of a user, the secret shows that
// this gateway has applied the user's quota, so the node does not. A password alone would not show
// that.
struct wire_paced {
    struct wire_head head;
    uint64_t secret; // random, for each run of a gateway
};
static_assert(sizeof(struct wire_paced) == 16, "no padding");

// ---------------------------------------------------------------- node to node

#define WIRE_VOTE_PREVOTE  1u // flags of WIRE_VOTE and WIRE_VOTE_REPLY: nothing is persisted
#define WIRE_VOTE_GRANTED  2u // flags of WIRE_VOTE_REPLY
#define WIRE_VOTE_TRANSFER 4u // flags of WIRE_VOTE: the leader asked for this election (3.10)

struct wire_vote { // thesis 3.4, PreVote 9.6
    struct wire_head head;
    uint64_t term; // PreVote: the term the candidate would start
    uint64_t last_index;
    uint64_t last_term;
};
static_assert(sizeof(struct wire_vote) == 32, "vote is 32 bytes");

struct wire_vote_reply {
    struct wire_head head;
    uint64_t term; // granted: the candidate's term; else the voter's term
};
static_assert(sizeof(struct wire_vote_reply) == 16, "vote reply is 16 bytes");

struct wire_append { // thesis 3.5; followed by `count` entries, each wire_entry + bytes padded to 8
    struct wire_head head;
    uint64_t term;
    uint64_t prev_index;
    uint64_t prev_term;
    uint64_t commit;
    uint64_t context; // the reply repeats it; ReadIndex and CheckQuorum count rounds with it (6.4)
    uint32_t count;
    uint32_t incarnation; // with WIRE_APPEND_RECOVERED: from the receiver's last reply; else 0
};
static_assert(sizeof(struct wire_append) == 56, "append is 56 bytes");

#define WIRE_APPEND_RECOVERED   1u // flags of WIRE_APPEND: the receiver may vote again
#define WIRE_APPEND_TIMEOUT_NOW 2u // flags of WIRE_APPEND: TimeoutNow (thesis 3.10)
#define WIRE_APPEND_DEFERRED    4u // flags of WIRE_APPEND: no commit waits for the receiver

// Space for entries in a WIRE_APPEND that is the only message of its frame.
#define WIRE_APPEND_ENTRY_BYTES (WIRE_FRAME_MAX - 48u - 56u)

struct wire_entry {
    uint64_t term;
    uint64_t time_ns; // cluster time at proposal, see consensus/raft/raft.h
    uint16_t length;  // of the bytes that follow, before padding to 8
    uint8_t type;     // enum raft_entry_type
    uint8_t reserved8;
    uint32_t reserved;
};
static_assert(sizeof(struct wire_entry) == 24, "entry is 24 bytes");

#define WIRE_APPEND_REJECTED   1u // flags: prev_index/prev_term did not match, see `hint`
#define WIRE_APPEND_RECOVERING 2u // flags: this node is recovering and does not vote
#define WIRE_APPEND_DEFERRABLE 4u // flags, from level 13 on: this node may get its entries late
#define WIRE_APPEND_COMMITTED                                                                      \
    8u // flags, from level 14 on: this node knows that `prev` is committed
// Flags, only if members have ranks: whether this node could lead (raft/members/ranking.c).
#define WIRE_APPEND_UNSTEADY      16u // the node has just started, refills its disk, or is stopping
#define WIRE_APPEND_BAD_DISK      32u // the node's disk is full, or fails to take a snapshot
#define WIRE_APPEND_REACHES_SHIFT 8u  // 4 bits: the voters that answer it, and itself
#define WIRE_APPEND_FITNESS       0xf30u // all three
// From level 14 on, the upper half of the flags is the wire_log_size() of this node. 0: not told.
#define WIRE_APPEND_LOG_SIZE_SHIFT 16u

// The size of a log in memory: the exponents of its entries and of its bytes, in a byte each.
static inline uint16_t wire_log_size(uint32_t entries, uint32_t bytes) {
    return (uint16_t)(__builtin_ctz(entries) << 8 | __builtin_ctz(bytes));
}
static inline uint32_t wire_log_entries(uint16_t size) {
    return 1u << (size >> 8) % 32;
}
static inline uint32_t wire_log_bytes(uint16_t size) {
    return 1u << size % 32;
}

struct wire_append_reply {
    struct wire_head head;
    uint64_t term;
    uint64_t match;       // highest index that is durable here and equal to the leader's log
    uint64_t hint;        // accepted: last index received in order; rejected: try prev_index = hint
    uint64_t prev;        // prev_index of the request, which identifies outdated rejections
    uint64_t context;     // repeated from the request
    uint32_t incarnation; // with WIRE_APPEND_RECOVERING: random number of this start, not 0; else 0
    uint32_t promise_us;  // time after the request in which it votes for nobody else (6.4.1)
    uint32_t limits;      // a hash of its [limits], which the leader compares between nodes
    uint32_t room_kib;    // from level 4 on: the largest state that its disk can take. 0: no limit
};
static_assert(sizeof(struct wire_append_reply) == 64, "append reply is 64 bytes");

struct wire_snapshot { // thesis 5.3; followed by the chunk's bytes, padded to 8
    struct wire_head head;
    uint64_t term;
    uint64_t last_index;
    uint64_t last_term;
    uint64_t offset;
    uint64_t total;   // bytes of the whole snapshot
    uint64_t time_ns; // cluster time of the entry at last_index
    uint64_t context; // as in wire_append: each chunk is also a heartbeat
    uint32_t bytes;
    uint32_t edition; // tells a leader's snapshots with one last_index apart. 0 below level 13
};
static_assert(sizeof(struct wire_snapshot) == 72, "snapshot is 72 bytes");

struct wire_snapshot_reply {
    struct wire_head head;
    uint64_t term;
    uint64_t last_index; // of the snapshot being received
    uint64_t offset;     // next byte expected; `total` when the whole snapshot is durable
    uint64_t context;
};
static_assert(sizeof(struct wire_snapshot_reply) == 40, "snapshot reply is 40 bytes");

enum wire_role : uint8_t {
    WIRE_ROLE_FOLLOWER = 0,
    WIRE_ROLE_PRECANDIDATE,
    WIRE_ROLE_CANDIDATE,
    WIRE_ROLE_LEADER
};

// The state of a node's disk. A node whose disk is not whole is *recovering*: it does not vote.
enum wire_disk : uint16_t {
    WIRE_DISK_WHOLE = 1, // it has all that the node has voted for and acknowledged
    WIRE_DISK_BLANK = 2, // new or emptied: the node never voted or acknowledged anything with it
    WIRE_DISK_MOVED = 3, // the data directory is a copy, perhaps an old one
    WIRE_DISK_LOST = 4,  // used before, but the node's vote or the end of its log is lost
};

#define WIRE_HELLO_ANSWER    1u // flags of WIRE_HELLO: an answer; without it, a question
#define WIRE_HELLO_SEED_NODE 2u // an operator restarted the cluster with this node's data

// The hello is always the only message of its frame. An answer is as long as its question.
struct wire_hello {
    struct wire_head head;
    // Random number of the question; the answer repeats it. Its lowest 16 bits are the id of the
    // node that is asked. The frame names no node, so that whoever has the address answers.
    uint64_t nonce;
    uint64_t disk;        // id of the sender's data directory
    uint64_t cluster_uid; // 0: unknown
    uint64_t term;        // highest term that the sender knows
    uint64_t last_term;   // newest entry that the sender has, or has lost; 0: it never had one
    uint64_t last_index;
    uint64_t seen_term; // newest entry that the receiver acknowledged, as far as the sender knows
    uint64_t seen_index;
    uint32_t members; // hash of the sender's voters, see hello_hash()
    uint8_t level;    // highest feature level that it supports
    uint8_t holds;    // 1: the sender keeps the cluster's level from rising
    enum wire_disk state;
};
static_assert(sizeof(struct wire_hello) == 80, "hello is 80 bytes");
static_assert(offsetof(struct wire_hello, members) == 72, "no padding");

#define WIRE_REPAIR_ANSWER 1u // flags of WIRE_REPAIR: an answer; without it, a question

// Asks other nodes for the entries from `first` up to `next` that damage has removed from the sender's
// log, in which entry `next` had the term `next_term`. A node answers with the oldest of them that it has,
// as many as fit, in the format of WIRE_APPEND. The answer's `first` may be higher than the question's, and
// its `prev_term` is 0 if the node does not know it. An answer without entries means that entry first - 1
// of that log has not the question's `prev_term`. A repair message is always alone in its frame.
struct wire_repair {
    struct wire_head head;
    uint64_t first;
    uint64_t prev_term; // of entry first - 1
    uint64_t next;
    uint64_t next_term;
    // The UID of the sender's cluster, 0: unknown. Nodes ignore other clusters.
    uint64_t cluster_uid;
    uint32_t count; // of the entries that follow; a question has none
    uint32_t reserved;
};
static_assert(sizeof(struct wire_repair) == 56,
              "repair is as long as append, so the same entries fit");

// ---------------------------------------------------------------- members

// Voters and learners. Nine voters tolerate four failures. More would cost the leader more messages
// than the additional safety is worth.
#define WIRE_MEMBERS_MAX 15u
#define WIRE_VOTERS_MAX  9u
#define WIRE_RANK_MAX    9u

enum wire_goal : uint8_t { // what the operator wants a member to be
    WIRE_GOAL_VOTER = 1,
    WIRE_GOAL_LEARNER = 2,
    WIRE_GOAL_GONE = 3,
};
#define WIRE_MEMBER_VOTES  1u // flags: the member is a voter now
#define WIRE_MEMBER_FORCED 2u // flags: the member leaves even if no working majority remains
// flags, from level 7 on: no leader has heard from the member yet. Clients don't get this flag.
#define WIRE_MEMBER_UNHEARD 4u

struct wire_member {
    uint8_t ip[16]; // IPv6, or IPv4 as ::ffff:a.b.c.d
    uint16_t port;  // of the first group. 0: the address is not known
    uint16_t id;
    union {                 // earlier releases check every other field when they save a backup
        uint16_t successor; // with WIRE_GOAL_GONE: it stays until this member votes. 0: none
        uint16_t rank;      // otherwise, from level 14 on: 1 leads first. 0: none. Clients get 0
    };
    enum wire_goal goal;
    uint8_t flags;
};
static_assert(sizeof(struct wire_member) == 24, "member is 24 bytes");

// The table of members: the content of a log entry (thesis chapter 4), and a part of each snapshot.
struct wire_members {
    uint64_t version; // rises when goals or addresses change. 0: from a configuration file
    uint16_t count;
    uint16_t retired;   // the highest id that was removed. New members need a higher one
    uint16_t withdrawn; // the last id that left while unheard, and so stays free. Clients get 0
    uint16_t reserved;
    struct wire_member list[WIRE_MEMBERS_MAX]; // the rest is zero
};
static_assert(sizeof(struct wire_members) == 376, "members are 376 bytes");

#define WIRE_MEMBERS_COMMITTED 1u // flags of WIRE_MEMBERS

// Follows the answer to a WIRE_HELLO, in a frame of its own.
struct wire_members_message {
    struct wire_head head;
    uint64_t last_term; // as in wire_hello
    uint64_t last_index;
    struct wire_members members;
};
static_assert(sizeof(struct wire_members_message) == 400, "no padding");

// ---------------------------------------------------------------- paths

// WIRE_PROBE is only a head. Padding makes its frame long. The answer is equally long.
#define WIRE_PROBE_ANSWER 1u // flags of WIRE_PROBE

#define WIRE_HALF_SECOND 1u // flags of WIRE_HALF
#define WIRE_HALF_MAX    (WIRE_FRAME_MAX / 2)
struct wire_half { // followed by the bytes. It is always the only message of its frame
    struct wire_head head;
    uint32_t checksum; // of the whole frame: it tells which halves belong together
    uint32_t reserved;
};
static_assert(sizeof(struct wire_half) == 16, "half is 16 bytes");

// ---------------------------------------------------------------- groups and endpoints

// A cluster has one or more Raft groups, each with its own log, leader and names. Group g of a node
// uses the UDP port (port of the node) + g, so a network card can separate the groups. Frames and
// disks contain the group's number and the number of groups in one field, so that clients and nodes
// with a different number of groups are refused. With a single group the field is 0. 16 groups with
// three threads each (port, consensus, WAL) already need 48 cores.
#define WIRE_GROUPS_MAX 16u
static inline uint32_t wire_group_encode(uint32_t number, uint32_t groups) {
    return number | (groups - 1) << 16;
}
static inline uint32_t wire_group_number(uint32_t group) {
    return group & 0xffff;
}
static inline uint32_t wire_group_count(uint32_t group) {
    return (group >> 16) + 1;
}

// An IPv4 address and a UDP port, both in host byte order, as one number: (address << 16) | port.
// address.h explains the other kinds of endpoints.
static inline uint64_t wire_endpoint_encode(uint32_t address, uint16_t port) {
    return ((uint64_t)address << 16) | port;
}

#endif
