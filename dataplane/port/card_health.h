// Decides whether a network card has failed although its driver has raised no event. This is a pure
// function of one reading per second. Times are counted in readings, so that a pause of the whole
// process does not count.
//
// A card has failed if no frame arrives while its driver's queries fail for 10 s, or while it drops
// frames for lack of descriptors for 5 s (if its driver counts only such drops). It has also
// failed if it sends nothing for 5 s, although it has a carrier and frames to send. dpdk_watch.c
// adds a reported reset or removal, and 60 s of repair, or of a last link without an XDP program.
//
// A missing carrier alone is never a failure: a switch that restarts would end all nodes.
#ifndef CONCLAVE_CARD_HEALTH_H
#define CONCLAVE_CARD_HEALTH_H

#include <stdint.h>

struct card_reading {
    bool down;                // the card has no carrier, or the driver cannot tell
    bool link_known, counted; // the driver could read the link state, and the counters
    bool polled;              // each receive queue was polled since the last reading
    uint64_t sent, missed;    // totals of the card; missed: for lack of room. Only if `counted`
    uint64_t offered;         // total of the port: bursts that it has tried to send
    uint64_t accepted;        // frames that the send queues have taken
    uint64_t arrived;         // frames that the receive queues have delivered
};

struct card_health { // zero at first, and after a repair
    struct card_reading last;
    bool knew_link, has_counted, has_sent; // ever. A driver may lack each of these abilities
    bool has_heard;                        // a frame has arrived since the carrier came back
    uint32_t idle, stuck; // readings in a row with nothing to send, and with nothing sent
    uint32_t refusals;    // of the `stuck` readings, those with new frames to send
    uint32_t mute;        // readings in a row with a failed query and no frame
    uint32_t deaf, calm;  // readings with missed frames but no arrival; later ones without misses
};

struct card_verdict {
    const char *failure; // continues the sentence "the card ...". NULL: no failure
    bool wants_frame;    // the card should get a frame to send, so that a hang shows
};

struct card_verdict card_evaluate(struct card_health *card, const struct card_reading *now);

#endif
