// Probes of the paths to the other members (path.h). The protocol decides when one is due.
#include "comms_internal.h"

static void send_probe(struct comms *comms, const struct peer *peer, bool is_long) {
    struct route whole = {peer->endpoint, peer->id, peer->knows_target};
    struct wire_writer *writer = comms_own_frame(comms, whole);
    if (writer != NULL) path_write_probe(writer, is_long);
    comms_flush(comms);
    core_count(comms->core, CONSENSUS_COUNT_PROBES, 1);
}

void comms_probe(struct comms *comms, struct peer *peer) {
    if (peer->endpoint == 0 || endpoint_is_narrow(peer->endpoint)) return;
    peer->seen.probed_ns = comms->core->now_ns;
    core_count(comms->core, CONSENSUS_COUNT_PATHS_NARROW, path_begin_round(&peer->path));
    send_probe(comms, peer, true);
    send_probe(comms, peer, false);
}
