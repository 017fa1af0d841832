// The leader's probes of its paths to the other members (path.h).
#include "base.h"
#include "comms_internal.h"

#define AGAIN_NS SECOND_NS // a narrow path may become wide again

static void send_probe(struct comms *comms, const struct peer *peer, bool is_long) {
    struct route whole = {peer->endpoint, peer->id, peer->knows_target};
    struct wire_writer *writer = comms_own_frame(comms, whole);
    if (writer != NULL) path_write_probe(writer, is_long);
    comms_flush(comms);
    core_count(comms->core, CONSENSUS_COUNT_PROBES, 1);
}

static void probe(struct comms *comms, struct peer *peer) {
    if (peer->endpoint == 0 || endpoint_is_narrow(peer->endpoint)) return;
    peer->seen.probed_ns = comms->core->now_ns;
    core_count(comms->core, CONSENSUS_COUNT_PATHS_NARROW, path_begin_round(&peer->path));
    send_probe(comms, peer, true);
    send_probe(comms, peer, false);
}

// Every node sends long frames to every other, so it does not wait for a sign of trouble.
void comms_probe_seats(struct comms *comms) {
    uint64_t now_ns = comms->core->now_ns;
    if (now_ns < comms->probe_ns) return;
    comms->probe_ns = now_ns + comms->core->options.election_ns / 2;
    EACH_PEER(comms, peer) {
        bool known = peer->path.long_answered || peer->path.narrow;
        comms_try_named_address(comms, peer);
        if (!known || now_ns - peer->seen.probed_ns >= AGAIN_NS) probe(comms, peer);
    }
}

void comms_probe_paths(struct comms *comms) {
    EACH_MEMBER(comms, raft_members(comms->raft), member, peer) {
        // Older nodes know neither probes nor halves. The cluster's level can't tell: after a start, it
        // is only known when entries have got through.
        if (!comms->peers.have_table && peer->roll.said.level < FEATURE_MEMBERS) {
            peer->path = (struct path){0};
            continue;
        }
        uint64_t received = raft_received(comms->raft, peer->id);
        bool stuck = received == peer->seen.received && received < peer->seen.last;
        bool due = peer->path.narrow || comms_peer_is_silent(comms, peer)
                       ? comms->core->now_ns - peer->seen.probed_ns >= AGAIN_NS &&
                             (stuck || peer->path.narrow)
                       : stuck;
        peer->seen.received = received;
        peer->seen.last = raft_last(comms->raft);
        if (due) probe(comms, peer);
    }
}
