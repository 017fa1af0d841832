// Encodes a large message in slices, as protobuf or as JSON, with the same result as in one piece.
//
// It walks the message twice. The first walk finds the lengths, which protobuf puts before each
// part. The second one writes. A slice is about a millisecond of work, counted and not timed.
#ifndef CONCLAVE_GATEWAY_ENCODER_H
#define CONCLAVE_GATEWAY_ENCODER_H

#include "serve/message.h"

struct encoder;

bool encoder_is_needed(const ProtobufCMessage *message); // false: one slice would do
// The message must not change, and is read only in the next two functions.
struct encoder *encoder_create(const ProtobufCMessage *message, bool as_json);
// Each does one slice, and returns true after its last one. Measure first.
bool encoder_measure(struct encoder *encoder, size_t *packed_bytes);
bool encoder_write(struct encoder *encoder, struct buffer *out);
void encoder_free(struct encoder *encoder);

#endif
