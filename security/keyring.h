// The random keys with which a node seals and opens tickets. No allocations or system calls.
//
// Each node makes its own keys, so the nodes need not agree on any. A node gives its keys to the
// other members at the end of their handshakes, and never forwards another node's key. A key
// records how many removals of members its owner knew of. A node that knows of more removals stops
// using the key, because a removed node may have it.
//
// Tickets must survive a restart of all nodes, so the keys are also kept in a file. A stolen disk
// must not reveal them. So the file is encrypted with *wraps*: key-encryption keys that the other
// members derive from their own secrets and hand out with their keys. A node keeps wraps only in
// memory. After a restart, one other member is enough to open the file, and no member gives a wrap
// to a removed node.
#ifndef CONCLAVE_SECURITY_KEYRING_H
#define CONCLAVE_SECURITY_KEYRING_H

#include "ticket.h"

#define KEYRING_PERIOD_S (6ull * 3600) // a key seals for this long,
#define KEYRING_AHEAD_S  (2ull * 3600) // and the other nodes can have it this much earlier
#define KEYRING_GRACE_S  60u           // for clients to get new tickets, when theirs are withdrawn
#define KEYRING_PER_NODE 8u // each start makes a key. Beyond this number, the oldest goes
#define KEYRING_KEYS     ((WIRE_MEMBERS_MAX + 1) * KEYRING_PER_NODE)

struct keyring_key {
    uint32_t id;       // 0: none
    uint16_t owner;    // 0: the key seals the tickets of other nodes, and never leaves this process
    uint16_t removals; // how many removals of members its owner knew of
    uint64_t from_s;   // the key seals from then on
    uint64_t end_s;    // TICKET_NO_END, unless it was withdrawn
    uint8_t bytes[16];
};
static_assert(sizeof(struct keyring_key) == 40, "no padding");

struct keyring_roster {          // what the node knows about its cluster
    uint64_t cluster_uid;        // 0: not known yet
    struct wire_members members; // committed. Version 0: not known yet
    uint64_t former;             // the highest node id from before a restore or a recovery
};

enum keyring_verdict {
    KEYRING_STRANGER, // the receiver is not known as a member, and gets no keys
    KEYRING_MEMBER,
    KEYRING_REMOVED, // the node gets no ticket either
};
struct keyring_offer { // the extra bytes of a grant to another node. Later versions may append more
    uint64_t cluster_uid;
    uint64_t verdict; // enum keyring_verdict
    uint8_t wrap[CIPHER_SECRET_BYTES];
    struct keyring_key keys[KEYRING_PER_NODE];
};
static_assert(sizeof(struct keyring_offer) == 368, "no padding");

struct keyring_place { // whose keyring it is
    uint64_t cluster;
    uint32_t group;
    uint32_t node;
};

#define KEYRING_FILE       "ticket-keys"         // in the data directory
#define KEYRING_FILE_MAGIC 0x315359454b4c4e43ull // "CNLKEYS1"
struct keyring_file {
    uint64_t magic;
    struct keyring_place place;
    // A restarted node learns the committed members only from a leader.
    struct keyring_roster roster;
    uint64_t removal_s; // when the node learned of the last removal
    uint8_t wrap_secret[CIPHER_SECRET_BYTES];
    uint8_t salt[16];
    struct keyring_slot {
        uint64_t node;   // the node whose wrap opens this slot. 0: none
        uint8_t key[16]; // of `keys`, combined with the hash of wrap and salt
    } slots[WIRE_MEMBERS_MAX];
    uint8_t tag[CIPHER_TAG_BYTES]; // AES-GCM. All fields before it are the associated data
    struct keyring_key keys[KEYRING_KEYS];
    uint64_t checksum; // CRC32C of all other fields
};
static_assert(sizeof(struct keyring_file) == 5976, "no padding");

struct keyring {
    struct keyring_place place;
    struct cipher *cipher;
    struct keyring_roster roster;
    uint64_t removal_s; // when the node learned of the last removal
    bool changed;       // keyring_list() has a new result. The caller clears this
    bool unsaved_keys, unsaved_roster;
    bool locked;       // `stored` has keys that no wrap has opened yet
    bool is_temporary; // nobody will get the keys that it makes. The caller sets this
    uint8_t wrap_secret[CIPHER_SECRET_BYTES];
    struct keyring_wrap {
        uint16_t node; // 0: none
        uint8_t bytes[CIPHER_SECRET_BYTES];
    } wraps[WIRE_MEMBERS_MAX];
    struct keyring_key keys[KEYRING_KEYS];
    struct keyring_file stored;
};

void keyring_begin(struct keyring *ring, struct keyring_place place, struct cipher *cipher,
                   struct cipher_random *random);
// Updates the roster. From an older roster with the same cluster UID, takes only this node's own
// removal. True: the ring's roster has changed. Call keyring_tend() before sealing the next ticket.
bool keyring_set_roster(struct keyring *ring, const struct keyring_roster *roster, uint64_t wall_s);
// Rotates keys: drops the expired ones, and makes those that are due. Returns the number made.
uint32_t keyring_tend(struct keyring *ring, struct cipher_random *random, uint64_t wall_s);

// The key that seals new tickets of clients, or of nodes. `wall_s`: as in the last keyring_tend().
struct ticket_key keyring_sealing_key(const struct keyring *ring, enum ticket_use use,
                                      uint64_t wall_s);
// Whether the ring has the key with which `node` seals now, as far as the clocks agree.
bool keyring_has_key_of(const struct keyring *ring, uint16_t node, uint64_t wall_s);
// Writes all keys that open tickets, at most KEYRING_KEYS, and returns their number.
uint32_t keyring_list(const struct keyring *ring, struct ticket_key *keys);

// Fills in the keys and the wrap for `node`, which has proved its id in a handshake.
void keyring_make_offer(const struct keyring *ring, uint16_t node, struct keyring_offer *offer);
enum keyring_taken { // the result of adding another node's keys and wrap to the ring
    KEYRING_TAKEN_ALL,
    KEYRING_TAKEN_EARLY,   // one of the two nodes does not know the newest members yet: ask again
    KEYRING_TAKEN_REMOVED, // the answer says that this node was removed
};
enum keyring_taken keyring_take_offer(struct keyring *ring, uint16_t node,
                                      const struct keyring_offer *offer, uint64_t wall_s);

// ---------------------------------------------------------------- the file

// Call this after keyring_begin(). False: the file is damaged, or is from another node or cluster
// UID, and nothing has changed.
bool keyring_load(struct keyring *ring, const struct keyring_file *file, uint64_t cluster_uid,
                  uint64_t wall_s);
// Whether the stored keys are still locked, and this node can expect a wrap before it serves.
bool keyring_awaits_wrap(const struct keyring *ring);
// Encrypts the keys into `file`. False: the last file is still good enough.
bool keyring_save(struct keyring *ring, struct cipher_random *random, struct keyring_file *file);

#endif
