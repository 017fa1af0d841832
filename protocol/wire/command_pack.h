// Packs: several commands of clients in one log entry. Replication then costs little for each
// command, and a command takes about a third of its bytes.
//
// A pack begins with one byte, the number of its commands. Each command has three bytes: a set of
// enum wire_packed, the operation, and the length of its name. Then come the fields in that set, in
// its order, and the name and the value. Nothing is aligned.
//
// Reading a pack gives exactly the bytes of the requests that were added. So a session recognizes a
// retry, whether its first copy was packed or not.
#ifndef CONCLAVE_COMMAND_PACK_H
#define CONCLAVE_COMMAND_PACK_H

#include <stdint.h>

#include "base.h"
#include "conclave_ops.h"

#define WIRE_PACK_BYTES    1344u // the longest log entry
#define WIRE_PACK_COMMANDS 64u

// Fields that are left out are 0, unless another value is named here. Before the first command,
// stamp (which identity has sent it), session, sequence and lease are 0.
enum wire_packed {
    WIRE_PACKED_STAMP = 1,    // 4 bytes. Left out: that of the command before
    WIRE_PACKED_SESSION = 2,  // 8 bytes. Left out: that of the command before
    WIRE_PACKED_SEQUENCE = 4, // 8 bytes. Left out: one more than that of the command before
    WIRE_PACKED_LEASE = 8,    // 8 bytes. Left out: that of the command before
    WIRE_PACKED_TOKEN = 16,   // 8 bytes
    WIRE_PACKED_AMOUNT = 32,  // 8 bytes
    WIRE_PACKED_MODE = 64,    // 1 byte of mode, and 2 of count
    WIRE_PACKED_VALUE = 128,  // 2 bytes of value_length
};

// Nodes search the log for changes of access, so those have entries of their own.
static inline bool wire_op_may_be_packed(uint16_t op) {
    return wire_op_is_logged(op) && op != WIRE_OP_ACCESS_CHANGE;
}

struct wire_pack_writer {
    uint8_t *bytes;
    uint32_t length;
    uint32_t stamp; // these four: of the last command
    uint64_t session, sequence, lease;
};
// The pack is built in the caller's `bytes`, and is complete after each call.
void wire_pack_begin(struct wire_pack_writer *writer, uint8_t bytes[WIRE_PACK_BYTES]);
// For a checked request that may be packed. False: there is no room. There is always room for two
// requests that have at most WIRE_PACK_BYTES together.
bool wire_pack_add(struct wire_pack_writer *writer, const struct wire_request *request);

struct wire_pack {
    uint32_t count;
    const struct wire_request *commands[WIRE_PACK_COMMANDS]; // the commands lie in `bytes`
    _Alignas(
        8) uint8_t bytes[WIRE_PACK_COMMANDS * (sizeof(struct wire_request) + 8) + WIRE_PACK_BYTES];
};
// False: these bytes are not a pack. Otherwise each command has a correct head and padding, and may
// be packed. The caller checks its other fields.
bool wire_pack_read(struct wire_pack *pack, const void *bytes, uint32_t length);

#endif
