// Reads password files and the frames of gRPC, and formats errors. These functions are pure, and
// accept any bytes.
#ifndef CONCLAVE_REMOTE_TEXTS_H
#define CONCLAVE_REMOTE_TEXTS_H

#include <stddef.h>
#include <stdint.h>

#define REMOTE_TROUBLE_BYTES 256u
#define PARSE_PASSWORD_MAX   255u
#define GRPC_FRAME_BYTES     5u // precede each message: whether it is compressed, and its length

// Copies the first line of a file, without a byte order mark and the line end. False: the line is
// empty, too long, or in UTF-16.
bool parse_password(const char *file, size_t length, char password[PARSE_PASSWORD_MAX + 1]);

// Whether the bytes begin with a whole message of gRPC that is not compressed. The message then
// follows the frame, and has *message_length bytes.
bool parse_grpc_frame(const uint8_t *data, size_t length, uint32_t *message_length);

// Formats a message. A peer's text stays text: bytes other than printable ASCII become '?'.
// Returns false, for a caller that fails with this message.
bool remote_say(char message[REMOTE_TROUBLE_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
