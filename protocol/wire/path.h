// Paths that carry less than 1,500 bytes: tunnels, some clouds, IPv6. Many drop longer packets without
// a message. So a sender that misses answers probes its path with a long and a short frame. If only
// the short ones come back, the path is *narrow*: its MTU is too low. Long frames then travel in
// two halves, which need an MTU of 1,072.
#ifndef CONCLAVE_PATH_H
#define CONCLAVE_PATH_H

#include "wire.h"

#define PATH_NARROW_MAX 1024u // the longest frame that travels whole on a narrow path

struct path { // to one endpoint. All zero at first
    bool narrow;
    bool short_answered, long_answered; // in this round
    uint8_t missed;                     // rounds in a row in which only the short probe came back
};

// Call this before each round of probes. True: the path has just turned out to be narrow.
bool path_begin_round(struct path *path);
void path_note_answer(struct path *path, uint32_t frame_length); // a probe has come back
// Adds a probe to an empty frame.
void path_write_probe(struct wire_writer *writer, bool is_long);

// Writes one half of a finished frame as a frame of its own, and returns its length.
uint32_t path_cut(const void *frame, bool second, void *to);

struct path_half {   // that waits for the other one
    uint64_t from;   // 0: this slot is free
    uint64_t serial; // higher for later halves; 0 if the slot is free
    uint32_t checksum;
    uint16_t length;
    uint16_t source; // of its frame. Unlike the address, a seal proves it
    bool second;
    uint8_t bytes[WIRE_HALF_MAX];
};
// Takes a checked frame with a WIRE_HALF. If the other half is in one of the slots, replaces the
// frame by the whole one, which the caller must check, and returns its length. Otherwise returns 0.
uint32_t path_join(struct path_half *slots, uint32_t count, uint64_t from, void *frame);

#endif
