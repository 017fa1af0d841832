// See space.h.
#include "members.h"
#include "stage_consensus.h"

// A merge writes the whole state into one file, and what changes meanwhile. That is at most half as much
// in all but the last part, which can have the whole state again.
#define STATES_IN_FILE 3u
#define HEADROOM_MIN   (4u << 20)   // or a quarter of the state
#define EVENTS_BYTES   (320u << 10) // the newest events of watches, and headers, in each part

void stage_consensus_reserve_space(struct stage_consensus *stage, struct store *store,
                                   uint64_t state_bytes) {
    struct consensus_space *space = &stage->space;
    uint64_t headroom = state_bytes / 4 > HEADROOM_MIN ? state_bytes / 4 : HEADROOM_MIN;
    uint64_t enough = STATES_IN_FILE * (state_bytes + headroom / 2);
    // On a disk that is almost full, take what there is.
    for (uint64_t more = headroom; space->reserved < enough && more >= EVENTS_BYTES; more /= 2) {
        uint64_t wanted = STATES_IN_FILE * (state_bytes + more);
        if (wanted > space->reserved && store_reserve(store, wanted)) space->reserved = wanted;
    }
    uint64_t fits = space->reserved / STATES_IN_FILE;
    uint32_t room_kib = fits > EVENTS_BYTES + 1024 ? (uint32_t)((fits - EVENTS_BYTES) / 1024) : 1;
    if (space->reserved >= enough) room_kib = 0;
    if (atomic_exchange(&space->room_kib, room_kib) != room_kib)
        consensus_members_look_again(stage);
}

static uint32_t unlimited_if_0(uint32_t room_kib) {
    return room_kib != 0 ? room_kib : UINT32_MAX;
}

// The number of working voters that have at least this much room.
static uint32_t voters_with_room(const struct stage_consensus *stage, uint32_t room_kib) {
    uint32_t count = unlimited_if_0(space_room_kib(&stage->space)) >= room_kib;
    EACH_MEMBER(stage, raft_members(stage->raft), member, peer) {
        count += member_votes(member) && raft_peer_works(stage->raft, peer->id) &&
                 unlimited_if_0(peer->reported.room_kib) >= room_kib;
    }
    return count;
}

// On a slow disk, a limit can take effect after the room has come back.
static bool may_be_limited(struct stage_consensus *stage) {
    struct consensus_space *space = &stage->space;
    if (space->proposed) space->proposed_to = raft_last(stage->raft);
    space->proposed = false;
    return machine_room_kib(stage->machine) != 0 ||
           machine_applied(stage->machine) < space->proposed_to;
}

bool consensus_limit_state(struct stage_consensus *stage) {
    const struct wire_members *table = raft_members(stage->raft);
    uint32_t own = unlimited_if_0(space_room_kib(&stage->space)), half = members_voters(table) / 2;
    uint32_t limit =
        voters_with_room(stage, own) > half ? own : 0; // the leader needs the room itself
    uint16_t roomy = 0;
    bool lacking = may_be_limited(stage) || own != UINT32_MAX;
    EACH_MEMBER(stage, table, member, peer) {
        uint32_t room_kib = unlimited_if_0(peer->reported.room_kib);
        lacking |= room_kib != UINT32_MAX;
        if (!member_votes(member) || !raft_peer_works(stage->raft, peer->id) ||
            voters_with_room(stage, room_kib) <= half)
            continue;
        if (room_kib == UINT32_MAX) roomy = peer->id;
        if (room_kib > limit && room_kib < own) limit = room_kib;
    }
    if (own != UINT32_MAX && roomy != 0) consensus_hand_over(stage, roomy);
    if (limit == 0 || limit == unlimited_if_0(machine_room_kib(stage->machine))) return lacking;
    struct wire_request *request = consensus_propose_own(stage, WIRE_OP_LIMIT_STATE, 0);
    if (request != NULL) request->room_kib = limit != UINT32_MAX ? limit : 0;
    return stage->space.proposed = true;
}
