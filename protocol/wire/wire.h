// Builds and checks frames in the format of conclave_wire.h. Nodes and the client library use it.
//
// If wire_check() returns WIRE_VALID, every message in the frame is well formed: its length fits
// its type, its counts fit its length, and its padding is zero. So readers need no further bounds
// checks. Any other input results in one of the errors below. Nothing here allocates memory.
#ifndef CONCLAVE_WIRE_CODEC_H
#define CONCLAVE_WIRE_CODEC_H

#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "base.h"
#include "conclave_ops.h"

enum wire_verdict {
    WIRE_VALID = 0,
    WIRE_BAD_SHORT, // shorter than a frame header and one message head
    WIRE_BAD_MAGIC,
    WIRE_BAD_VERSION,
    WIRE_BAD_FLAGS,
    WIRE_BAD_LENGTH, // the header contains another length than the datagram has
    WIRE_BAD_CHECKSUM,
    WIRE_BAD_KEY, // a client has set `target` or `counter`
    WIRE_BAD_CLUSTER,
    WIRE_BAD_GROUP,
    WIRE_BAD_TYPE,    // unknown message type
    WIRE_BAD_MESSAGE, // a message contradicts itself or its frame
    WIRE_VERDICTS
};
// Such as "bad_magic".
const char *wire_verdict_name(enum wire_verdict verdict);

// The usual CRC32C (Castagnoli), with inversion before and after. `crc` is 0, or the result for the
// bytes before these.
uint32_t wire_crc32c(uint32_t crc, const void *bytes, uint32_t length);

// ---------------------------------------------------------------- building
// wire_begin(), wire_add() for each message, wire_finish(). The frame is built in the caller's
// buffer, which must be aligned to 8.
struct wire_writer {
    uint8_t *data;
    uint32_t capacity; // at most WIRE_FRAME_MAX
    uint32_t length;
};
void wire_begin(struct wire_writer *writer, void *data, uint32_t capacity, uint64_t cluster,
                uint32_t group, uint16_t source);
// Adds a message of `length` bytes, rounded up to 8. The head is set and the rest is zero, for the
// caller to fill in. NULL: the frame has no room for it.
void *wire_add(struct wire_writer *writer, uint16_t type, uint32_t flags, uint32_t length);
// The length of the longest message that still fits, including its head.
static inline uint32_t wire_room(const struct wire_writer *writer) {
    return writer->capacity - writer->length;
}
// Like wire_add(), but only the head and the padding are set. The caller writes all other bytes.
static inline void *wire_add_unfilled(struct wire_writer *writer, uint16_t type, uint32_t flags,
                                      uint32_t length) {
    assert(length >= sizeof(struct wire_head));
    if (length > wire_room(writer)) return NULL; // first, so that rounding cannot wrap
    uint32_t padded = PADDED(length);            // room is a multiple of 8, so this fits too
    struct wire_head *head = (struct wire_head *)(void *)(writer->data + writer->length);
    memset((uint8_t *)head + padded - 8, 0, 8);
    *head = (struct wire_head){type, (uint16_t)padded, flags};
    writer->length += padded;
    return head;
}
// Fills the rest of the frame with padding, so that all full frames have the same length.
void wire_fill(struct wire_writer *writer);
// Writes length and checksum. Returns the length of the frame, or 0 if it has no message.
uint32_t wire_finish(struct wire_writer *writer);
// The same without a checksum, for a frame that will be sealed as a whole. A frame that is cut in
// halves needs the checksum.
uint32_t wire_finish_for_seal(struct wire_writer *writer);

// ---------------------------------------------------------------- reading
// `data` must be aligned to 8.

// Checks everything except cluster and group. A client may not know these yet. `opened`: the frame was
// sealed, so it has no checksum.
enum wire_verdict wire_check_as(const void *data, uint32_t length, bool opened);
static inline enum wire_verdict wire_check(const void *data, uint32_t length) {
    return wire_check_as(data, length, false);
}
// Checks cluster and group of a checked frame. A frame with cluster 0 is valid only if all its
// messages are requests for WIRE_OP_STATUS. Then only the number of the group has to match, and not
// the number of groups.
enum wire_verdict wire_check_place(const void *data, uint64_t cluster, uint32_t group);
static inline enum wire_verdict wire_check_for(const void *data, uint32_t length, uint64_t cluster,
                                               uint32_t group) {
    enum wire_verdict verdict = wire_check(data, length);
    return verdict != WIRE_VALID ? verdict : wire_check_place(data, cluster, group);
}
// The next message of a checked frame. Skips padding. *offset starts at 0. NULL: there are no more.
static inline const struct wire_head *wire_next(const void *data, uint32_t *offset) {
    const struct wire_frame *frame = data;
    if (*offset == 0) *offset = sizeof *frame;
    const struct wire_head *head;
    do {
        assert(*offset <= frame->length);
        if (*offset >= frame->length) return NULL;
        head = (const struct wire_head *)(const void *)((const uint8_t *)data + *offset);
        *offset += head->length;
    } while (head->type == WIRE_PADDING);
    return head;
}
// The next entry of a checked message. *offset starts at 0. NULL: there are no more. The bytes of
// the entry follow the returned struct.
const struct wire_entry *wire_next_entry(const struct wire_append *append, uint32_t *offset);
const struct wire_entry *wire_next_repaired(const struct wire_repair *repair, uint32_t *offset);

// ---------------------------------------------------------------- groups (group.c)

// The group of a name is wire_name_hash() modulo the number of groups.
uint64_t wire_name_hash(const void *name, uint32_t length);
// Do all names in this request, which wire_request_check() has accepted, belong to this group
// (wire_group_encode)? Prefixes belong to every group.
bool wire_request_is_of(const struct wire_request *request, uint32_t group);

#endif
