// Full disks. If nodes can't reserve the space for their snapshots, the leader limits the size of the
// state to what a majority can store. Snapshots then go on, and so does everything that does not add
// to the state.
#include "members.h"
#include "space_limit.h"
#include "stage_consensus.h"

static uint32_t unlimited_if_0(uint32_t room_kib) {
    return room_kib != 0 ? room_kib : ROOM_UNLIMITED;
}

// True: some member lacks space.
static bool collect_rooms(const struct stage_consensus *stage, struct rooms *rooms) {
    const struct wire_members *table = raft_members(stage->raft);
    *rooms = (struct rooms){.voters = members_voters(table),
                            .own_kib = unlimited_if_0(snapshots_room_kib(stage->snapshots))};
    bool lacking = rooms->own_kib != ROOM_UNLIMITED;
    EACH_MEMBER(stage->comms, table, member, peer) {
        lacking |= peer->reported.room_kib != 0;
        if (!member_votes(member) || !raft_peer_works(stage->raft, peer->id, stage->core.now_ns))
            continue;
        rooms->others[rooms->count].id = peer->id;
        rooms->others[rooms->count++].kib = unlimited_if_0(peer->reported.room_kib);
    }
    return lacking;
}

// On a slow disk, a limit can take effect after the room has come back.
static bool may_be_limited(struct stage_consensus *stage) {
    struct state_limit *limit = &stage->limit;
    if (limit->proposed) limit->proposed_to = raft_last(stage->raft);
    limit->proposed = false;
    return machine_room_kib(stage->machine) != 0 ||
           machine_applied(stage->machine) < limit->proposed_to;
}

bool consensus_limit_state(struct stage_consensus *stage) {
    struct rooms rooms;
    bool lacking = collect_rooms(stage, &rooms);
    lacking |= may_be_limited(stage);
    const struct space_verdict verdict = space_limit(&rooms);
    uint32_t kib = verdict.limit_kib;
    if (verdict.successor != 0) membership_hand_over(stage->membership, verdict.successor);
    if (kib == 0 || kib == unlimited_if_0(machine_room_kib(stage->machine))) return lacking;
    struct wire_request *request = consensus_propose_own(stage, WIRE_OP_LIMIT_STATE, 0);
    if (request != NULL) request->room_kib = kib != ROOM_UNLIMITED ? kib : 0;
    return stage->limit.proposed = true;
}
