// See probes.h.
#include "base.h"
#include "stage_consensus.h"

#define AGAIN_NS SECOND_NS // a narrow path may become wide again

static void send_probe(struct stage_consensus *stage, const struct consensus_peer *peer,
                       bool is_long) {
    struct consensus_route whole = {peer->endpoint, peer->id, peer->knows_target};
    struct wire_writer *writer = consensus_own_frame(stage, whole);
    if (writer != NULL) path_write_probe(writer, is_long);
    consensus_flush(stage);
    core_count(&stage->core, CONSENSUS_COUNT_PROBES, 1);
}

void consensus_probe_paths(struct stage_consensus *stage) {
    EACH_MEMBER(stage, raft_members(stage->raft), member, peer) {
        // Older nodes know neither probes nor halves. The cluster's level can't tell: after a start, it
        // is only known when entries have got through.
        if (!stage->peers.have_table && peer->roll.said.level < MACHINE_LEVEL_MEMBERS) {
            peer->path = (struct path){0};
            continue;
        }
        uint64_t received = raft_received(stage->raft, peer->id);
        bool stuck = received == peer->seen.received && received < peer->seen.last;
        bool due = peer->path.narrow || consensus_peer_is_silent(stage, peer)
                       ? stage->core.now_ns - peer->seen.probed_ns >= AGAIN_NS &&
                             (stuck || peer->path.narrow)
                       : stuck;
        peer->seen.received = received;
        peer->seen.last = raft_last(stage->raft);
        if (!due || peer->endpoint == 0 || endpoint_is_narrow(peer->endpoint)) continue;
        peer->seen.probed_ns = stage->core.now_ns;
        core_count(&stage->core, CONSENSUS_COUNT_PATHS_NARROW, path_begin_round(&peer->path));
        send_probe(stage, peer, true);
        send_probe(stage, peer, false);
    }
}
