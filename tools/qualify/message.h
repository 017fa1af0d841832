// The datagrams between the hosts. Nodes and clients drop them, because they have another magic
// number. All integers are little-endian. Only probes are longer than 512 bytes, so the hosts can
// also work together on a path whose MTU is too low for a cluster.
#ifndef CONCLAVE_QUALIFY_MESSAGE_H
#define CONCLAVE_QUALIFY_MESSAGE_H

#include <stddef.h>

#include "results.h"

#define MESSAGE_MAGIC   0x51434e43u // "CNCQ" in memory
#define MESSAGE_VERSION 2u
// The client of the temporary cluster shares an endpoint with a node. So these numbers replace the
// magic number of its frames on their way.
#define MESSAGE_MAGIC_REQUEST 0x3e434e43u
#define MESSAGE_MAGIC_REPLY   0x3c434e43u

enum message_type { MESSAGE_STATE = 1, MESSAGE_PIECE, MESSAGE_PROBE, MESSAGE_ANSWER };

struct message_head { // the same in all versions
    uint32_t magic;
    uint32_t checksum; // CRC32C of all that follows
    uint16_t version, type;
    uint16_t from, to; // node ids
    uint64_t run;      // the sender's random number for this run, not 0
    // The receiver's number, as far as the sender knows. 0: the sender leaves the receiver out.
    uint64_t your_run;
};
static_assert(sizeof(struct message_head) == 32, "no padding");

#define STATE_BEGUN   1u // the host waits for no further host
#define STATE_REFUSES 2u // the host cannot be a node of the temporary cluster
#define STATE_LEAVES  4u // the host is ending its run

struct message_state { // sent to each host again and again
    struct message_head head;
    uint64_t settings; // a hash of texts.settings
    uint64_t pieces;   // a bit for each piece of the receiver's results that the sender has
    uint32_t done;     // the number of finished steps
    uint32_t flags;
    uint64_t measure_ns; // the sender's --time
};
static_assert(sizeof(struct message_state) == 64, "no padding");

#define PIECE_BYTES 472u
#define PIECES      ((sizeof(struct results) + PIECE_BYTES - 1) / PIECE_BYTES)
static_assert(offsetof(struct results, write_budget) > (PIECES - 1) * PIECE_BYTES,
              "it needs no further piece");
static_assert(PIECES < 64, "sets of pieces are 64-bit masks");

struct message_piece { // of the sender's results
    struct message_head head;
    uint64_t number;
    uint8_t bytes[PIECE_BYTES];
};
static_assert(sizeof(struct message_piece) == 512, "no padding");

struct message_probe { // zeros follow. An answer has the same fields, and nothing follows
    struct message_head head;
    uint64_t sent_ns; // by the clock of the host that probes
    enum probe_kind kind;
    uint16_t bytes;   // of the probe
    uint32_t is_last; // of its burst
};
static_assert(sizeof(struct message_probe) == 48, "no padding");

// Sets magic number, version and checksum.
void message_finish(struct message_head *head, uint32_t bytes);

enum message_verdict { MESSAGE_VALID, MESSAGE_GARBAGE, MESSAGE_OTHER_VERSION };
// `data` is aligned to 8. In a valid message, the length fits the type, and numbers fit their
// arrays. A message of another version has a whole head.
enum message_verdict message_check(const void *data, uint32_t bytes);

#endif
