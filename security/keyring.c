// The keys with which a node encrypts session tickets. Their file is encrypted with *wraps*:
// key-encryption keys that the other members hand out. See keyring.h.
#include <string.h>

#include "base.h"
#include "handshake.h"
#include "keyring.h"
#include "members.h"
#include "wire.h"

// Until the last ticket of a key has ended, also if the clocks differ.
#define LIFETIME_S (KEYRING_PERIOD_S + HANDSHAKE_TICKET_S + 3600)

#define EACH_KEY(ring, key)                                                                        \
    for (__typeof__(&(ring)->keys[0]) key = (ring)->keys; key < (ring)->keys + KEYRING_KEYS;       \
         key++)                                                                                    \
        if (key->id != 0)

void keyring_begin(struct keyring *ring, struct keyring_place place, struct cipher *cipher,
                   struct cipher_random *random) {
    *ring = (struct keyring){.place = place, .cipher = cipher};
    cipher_draw(random, ring->wrap_secret, sizeof ring->wrap_secret);
}

// ---------------------------------------------------------------- members

// Rises with each removal of a node that has run.
static uint16_t removals_of(const struct wire_members *members) {
    uint16_t removals = members->retired;
    for (uint32_t i = 0; i < members->count; i++)
        removals -= members->list[i].id <= members->retired;
    return removals;
}

// The removal of a member that was never heard retires no id. So it must not get any keys.
static bool shares_keys(const struct keyring *ring, uint32_t node) {
    const struct wire_member *member = members_find(&ring->roster.members, (uint16_t)node);
    return member != NULL && !member_is_unheard(member);
}

// Whether a node that is not a member, such as a removed one, may know this key.
static bool is_exposed(const struct keyring *ring, const struct keyring_key *key) {
    return key->removals < removals_of(&ring->roster.members) ||
           (key->owner != ring->place.node && !shares_keys(ring, key->owner));
}

static void end_after_grace(const struct keyring *ring, struct keyring_key *key) {
    key->end_s = min_u64(key->end_s, ring->removal_s + KEYRING_GRACE_S);
}

// A table that a removed node has made can have the same numbers, and still lack a removal.
static bool is_older(const struct wire_members *a, const struct wire_members *b) {
    bool revives = false;
    for (uint32_t i = 0; i < a->count; i++) revives |= members_have_retired(b, a->list[i].id);
    return revives || a->version < b->version || removals_of(a) < removals_of(b);
}

static void adopt_roster(struct keyring *ring, const struct keyring_roster *roster, bool is_new_uid,
                         uint64_t wall_s) {
    if (is_new_uid || removals_of(&roster->members) != removals_of(&ring->roster.members))
        ring->removal_s = wall_s;
    ring->roster = *roster;
    ring->changed = true;
    ring->unsaved_roster = roster->members.version != 0;
    EACH_KEY(ring, key) {
        if (key->owner != 0 && (is_new_uid || is_exposed(ring, key))) end_after_grace(ring, key);
    }
    for (struct keyring_wrap *wrap = ring->wraps; wrap < ring->wraps + WIRE_MEMBERS_MAX; wrap++)
        if (is_new_uid || !shares_keys(ring, wrap->node) || !shares_keys(ring, ring->place.node))
            explicit_bzero(wrap, sizeof *wrap);
}

// A node that is told of its removal makes the table from its own. If it has lost data, that table
// is older than the one from the ring's file, so only the removal is taken from it.
static bool adopt_own_removal(struct keyring *ring, const struct wire_members *older,
                              uint64_t wall_s) {
    uint16_t self = (uint16_t)ring->place.node;
    struct keyring_roster roster = ring->roster;
    if (!members_have_retired(older, self) || members_have_retired(&roster.members, self))
        return false;
    if (members_find(&roster.members, self) != NULL) members_drop(&roster.members, self);
    if (roster.members.retired < self) roster.members.retired = self;
    adopt_roster(ring, &roster, false, wall_s);
    return true;
}

bool keyring_set_roster(struct keyring *ring, const struct keyring_roster *roster,
                        uint64_t wall_s) {
    bool is_new_uid =
        ring->roster.cluster_uid != 0 && roster->cluster_uid != ring->roster.cluster_uid;
    if (roster->cluster_uid == 0 || memcmp(roster, &ring->roster, sizeof *roster) == 0)
        return false;
    if (!is_new_uid && is_older(&roster->members, &ring->roster.members))
        return adopt_own_removal(ring, &roster->members, wall_s);
    adopt_roster(ring, roster, is_new_uid, wall_s);
    return true;
}

// ---------------------------------------------------------------- keys

// A clock that was wrong may have left keys far in the future.
static bool has_ended(const struct keyring_key *key, uint64_t wall_s) {
    return wall_s >= key->end_s || key->from_s > wall_s + KEYRING_PERIOD_S ||
           wall_s >= key->from_s + LIFETIME_S ||
           (key->end_s != TICKET_NO_END && key->end_s > wall_s + 2 * KEYRING_GRACE_S);
}

static bool is_less_needed(const struct keyring_key *a, const struct keyring_key *b) {
    return b == NULL || (a->end_s != b->end_s ? a->end_s < b->end_s : a->from_s < b->from_s);
}

static struct keyring_key *slot_for_new_key(struct keyring *ring, uint16_t owner) {
    struct keyring_key *free = NULL, *of_owner = NULL, *of_all = NULL;
    uint32_t owned = 0;
    for (struct keyring_key *key = ring->keys; key < ring->keys + KEYRING_KEYS; key++) {
        if (key->id == 0 && free == NULL) free = key;
        if (key->id != 0 && is_less_needed(key, of_all)) of_all = key;
        if (key->id == 0 || key->owner != owner) continue;
        owned++;
        if (is_less_needed(key, of_owner)) of_owner = key;
    }
    return owned == KEYRING_PER_NODE ? of_owner : free != NULL ? free : of_all;
}

static bool has_id(const struct keyring *ring, uint32_t id) {
    EACH_KEY(ring, key) {
        if (key->id == id) return true;
    }
    return false;
}

// Does nothing if the ring already has the key, or if the key has ended.
static void keyring_add(struct keyring *ring, struct keyring_key key, uint64_t wall_s) {
    if (key.owner != 0 && is_exposed(ring, &key)) end_after_grace(ring, &key);
    if (key.id != 0 && !has_ended(&key, wall_s) && !has_id(ring, key.id)) {
        *slot_for_new_key(ring, key.owner) = key;
        ring->changed = true;
        ring->unsaved_keys |= key.owner != 0;
    }
    explicit_bzero(&key, sizeof key);
}

static void make_key(struct keyring *ring, struct cipher_random *random, uint16_t owner,
                     uint64_t from_s, uint64_t wall_s) {
    struct keyring_key key = {0, owner, removals_of(&ring->roster.members), from_s, TICKET_NO_END};
    while (key.id == 0 || has_id(ring, key.id)) {
        cipher_draw(random, &key.id, sizeof key.id);
        key.id = owner == 0 || ring->is_temporary ? key.id % TICKET_NODE_KEY_IDS
                                                  : key.id | TICKET_NODE_KEY_IDS;
    }
    cipher_draw(random, key.bytes, sizeof key.bytes);
    keyring_add(ring, key, wall_s);
    explicit_bzero(&key, sizeof key);
}

// The newest key of this owner that may seal at this time, or NULL.
static const struct keyring_key *key_at(const struct keyring *ring, uint32_t owner,
                                        uint64_t wall_s) {
    const struct keyring_key *found = NULL;
    EACH_KEY(ring, key) {
        if (key->owner == owner && key->end_s == TICKET_NO_END && key->from_s <= wall_s &&
            wall_s - key->from_s < KEYRING_PERIOD_S &&
            (found == NULL || key->from_s > found->from_s))
            found = key;
    }
    return found;
}

uint32_t keyring_tend(struct keyring *ring, struct cipher_random *random, uint64_t wall_s) {
    uint16_t self = (uint16_t)ring->place.node;
    uint32_t made = 0;
    EACH_KEY(ring, key) {
        if (!has_ended(key, wall_s)) continue;
        ring->changed = true;
        ring->unsaved_keys |= key->owner != 0;
        explicit_bzero(key, sizeof *key);
    }
    for (uint32_t i = 0; i < 2; i++) {
        if (key_at(ring, i * self, wall_s) != NULL) continue;
        make_key(ring, random, (uint16_t)(i * self), wall_s, wall_s);
        made++;
    }
    if (key_at(ring, self, wall_s + KEYRING_AHEAD_S) != NULL) return made;
    make_key(ring, random, self, key_at(ring, self, wall_s)->from_s + KEYRING_PERIOD_S, wall_s);
    return made + 1;
}

static struct ticket_key to_ticket_key(const struct keyring_key *key) {
    struct ticket_key result = {key->id, key->owner != 0 ? TICKET_FOR_CLIENTS : TICKET_FOR_NODES,
                                key->end_s};
    memcpy(result.bytes, key->bytes, sizeof result.bytes);
    return result;
}

struct ticket_key keyring_sealing_key(const struct keyring *ring, enum ticket_use use,
                                      uint64_t wall_s) {
    const struct keyring_key *key =
        key_at(ring, use == TICKET_FOR_NODES ? 0 : ring->place.node, wall_s);
    assert(key != NULL);
    return to_ticket_key(key);
}

bool keyring_has_key_of(const struct keyring *ring, uint16_t node, uint64_t wall_s) {
    return key_at(ring, node, wall_s) != NULL ||
           key_at(ring, node, wall_s + KEYRING_AHEAD_S / 2) != NULL;
}

uint32_t keyring_list(const struct keyring *ring, struct ticket_key *keys) {
    uint32_t count = 0;
    EACH_KEY(ring, key) keys[count++] = to_ticket_key(key);
    return count;
}

// ---------------------------------------------------------------- the file

// The wrap that this node gives to `node`.
static struct keyring_wrap keyring_wrap_for(const struct keyring *ring, uint16_t node) {
    struct keyring_wrap wrap = {(uint16_t)ring->place.node};
    cipher_derive(ring->wrap_secret, "wrap", &node, sizeof node, wrap.bytes, sizeof wrap.bytes);
    return wrap;
}

static uint32_t checksum_of(const struct keyring_file *file) {
    return wire_crc32c(0, file, offsetof(struct keyring_file, checksum));
}

// Hides the key of a file, or brings it back.
static void xor_with_wrap(const struct keyring_file *file, const struct keyring_wrap *wrap,
                          const uint8_t from[16], uint8_t to[16]) {
    cipher_derive(wrap->bytes, "slot", file->salt, sizeof file->salt, to, 16);
    for (uint32_t i = 0; i < 16; i++) to[i] ^= from[i];
}

// The file's keys as input for AES-GCM. Each file has a new key, so the IV can be the same.
static struct cipher_text text_of(const struct keyring_file *file, struct keyring_key *to) {
    static const uint8_t iv[CIPHER_IV_BYTES];
    return (struct cipher_text){iv,         file, offsetof(struct keyring_file, tag),
                                file->keys, to,   sizeof file->keys};
}

static bool is_only_voter(const struct keyring *ring) {
    const struct wire_members *members = &ring->roster.members;
    return members_voters(members) == 1 &&
           member_votes(members_find(members, (uint16_t)ring->place.node));
}

// ---------------------------------------------------------------- reading the file

bool keyring_awaits_wrap(const struct keyring *ring) {
    return ring->locked && !is_only_voter(ring);
}

// Adds the stored keys, if this wrap opens them.
static void keyring_unlock(struct keyring *ring, const struct keyring_wrap *wrap, uint64_t wall_s) {
    const struct keyring_file *file = &ring->stored;
    struct {
        struct cipher_key schedule;
        uint8_t key[16];
        struct keyring_key keys[KEYRING_KEYS];
    } decrypted;
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX && ring->locked; i++) {
        if (file->slots[i].node != wrap->node) continue;
        struct cipher_text text = text_of(file, decrypted.keys);
        xor_with_wrap(file, wrap, file->slots[i].key, decrypted.key);
        cipher_set_key(ring->cipher, &decrypted.schedule, decrypted.key);
        ring->locked = !cipher_open(ring->cipher, &decrypted.schedule, &text, file->tag);
        ring->changed |= !ring->locked;
        for (uint32_t k = 0; k < KEYRING_KEYS && !ring->locked; k++)
            keyring_add(ring, decrypted.keys[k], wall_s);
    }
    if (!ring->locked) explicit_bzero(&ring->stored, sizeof ring->stored);
    explicit_bzero(&decrypted, sizeof decrypted);
}

bool keyring_load(struct keyring *ring, const struct keyring_file *file, uint64_t cluster_uid,
                  uint64_t wall_s) {
    if (file->magic != KEYRING_FILE_MAGIC || file->checksum != checksum_of(file) ||
        memcmp(&file->place, &ring->place, sizeof ring->place) != 0 ||
        file->roster.cluster_uid != cluster_uid ||
        !members_are_sound(&file->roster.members, sizeof file->roster.members))
        return false;
    ring->stored = *file;
    ring->roster = file->roster;
    ring->removal_s = file->removal_s;
    ring->locked = file->slots[0].node != 0;
    ring->changed = true;
    memcpy(ring->wrap_secret, file->wrap_secret, sizeof ring->wrap_secret);
    const struct keyring_wrap own = keyring_wrap_for(ring, (uint16_t)ring->place.node);
    keyring_unlock(ring, &own, wall_s);
    return true;
}

// ---------------------------------------------------------------- writing the file

// The wraps that open the file. A sole voter uses its own: it runs alone, and can't be removed.
static uint32_t list_wraps(const struct keyring *ring,
                           struct keyring_wrap wraps[WIRE_MEMBERS_MAX]) {
    uint32_t count = 0;
    if (is_only_voter(ring)) {
        wraps[0] = keyring_wrap_for(ring, (uint16_t)ring->place.node);
        return 1;
    }
    for (uint32_t i = 0; i < WIRE_MEMBERS_MAX; i++)
        if (ring->wraps[i].node != 0) wraps[count++] = ring->wraps[i];
    return count;
}

static void seal_keys(const struct keyring *ring, struct cipher_random *random,
                      const struct keyring_wrap *wraps, uint32_t count, struct keyring_file *file) {
    struct cipher_key schedule;
    uint8_t key[16];
    cipher_draw(random, key, sizeof key);
    cipher_draw(random, file->salt, sizeof file->salt);
    for (uint32_t i = 0; i < count; i++) {
        file->slots[i].node = wraps[i].node;
        xor_with_wrap(file, &wraps[i], key, file->slots[i].key);
    }
    for (uint32_t i = 0; i < KEYRING_KEYS; i++)
        if (ring->keys[i].owner != 0) file->keys[i] = ring->keys[i];
    struct cipher_text text = text_of(file, file->keys);
    cipher_set_key(ring->cipher, &schedule, key);
    cipher_seal(ring->cipher, &schedule, &text, file->tag);
    explicit_bzero(&schedule, sizeof schedule);
    explicit_bzero(key, sizeof key);
}

// Without a wrap, a new file would only destroy the keys of the old one.
bool keyring_save(struct keyring *ring, struct cipher_random *random, struct keyring_file *file) {
    struct keyring_wrap wraps[WIRE_MEMBERS_MAX];
    if (!ring->unsaved_roster && !ring->unsaved_keys) return false;
    uint32_t count = list_wraps(ring, wraps);
    if (!ring->unsaved_roster && count == 0) return false;
    *file = (struct keyring_file){KEYRING_FILE_MAGIC, ring->place, ring->roster, ring->removal_s};
    memcpy(file->wrap_secret, ring->wrap_secret, sizeof file->wrap_secret);
    if (count > 0) seal_keys(ring, random, wraps, count, file);
    file->checksum = checksum_of(file);
    ring->unsaved_roster = ring->unsaved_keys = false;
    explicit_bzero(wraps, sizeof wraps);
    return true;
}

// ---------------------------------------------------------------- between nodes

void keyring_make_offer(const struct keyring *ring, uint16_t node, struct keyring_offer *offer) {
    uint32_t count = 0;
    *offer = (struct keyring_offer){ring->roster.cluster_uid};
    if (members_have_retired(&ring->roster.members, node)) offer->verdict = KEYRING_REMOVED;
    if (!shares_keys(ring, node)) return;
    offer->verdict = KEYRING_MEMBER;
    memcpy(offer->wrap, keyring_wrap_for(ring, node).bytes, sizeof offer->wrap);
    EACH_KEY(ring, key) {
        if (key->owner == ring->place.node) offer->keys[count++] = *key;
    }
}

static void store_wrap_and_unlock(struct keyring *ring, uint16_t node,
                                  const uint8_t bytes[CIPHER_SECRET_BYTES], uint64_t wall_s) {
    struct keyring_wrap *wrap = NULL;
    for (struct keyring_wrap *one = ring->wraps; one < ring->wraps + WIRE_MEMBERS_MAX; one++)
        if (one->node == node || (one->node == 0 && wrap == NULL)) wrap = one;
    assert(wrap != NULL); // only members have one
    ring->unsaved_keys |= memcmp(wrap->bytes, bytes, sizeof wrap->bytes) != 0;
    wrap->node = node;
    memcpy(wrap->bytes, bytes, sizeof wrap->bytes);
    keyring_unlock(ring, wrap, wall_s);
}

enum keyring_taken keyring_take_offer(struct keyring *ring, uint16_t node,
                                      const struct keyring_offer *offer, uint64_t wall_s) {
    if (ring->roster.cluster_uid != 0 && offer->cluster_uid != ring->roster.cluster_uid)
        return KEYRING_TAKEN_EARLY;
    if (offer->verdict == KEYRING_REMOVED && !members_have_retired(&ring->roster.members, node))
        return KEYRING_TAKEN_REMOVED;
    if (offer->verdict != KEYRING_MEMBER || !shares_keys(ring, node)) return KEYRING_TAKEN_EARLY;
    if (shares_keys(ring, ring->place.node)) store_wrap_and_unlock(ring, node, offer->wrap, wall_s);
    for (uint32_t i = 0; i < KEYRING_PER_NODE; i++)
        if (offer->keys[i].owner == node) keyring_add(ring, offer->keys[i], wall_s);
    return keyring_has_key_of(ring, node, wall_s) ? KEYRING_TAKEN_ALL : KEYRING_TAKEN_EARLY;
}
