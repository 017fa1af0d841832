// A small gRPC client: calls and streams on one HTTP/2 connection, with nghttp2.
// Only grpc_connect() and grpc_ask() wait. Calls are queued, grpc_send() writes all of
// them, and grpc_receive() reads the replies and calls the callbacks.
#ifndef CONCLAVE_REMOTE_GRPC_H
#define CONCLAVE_REMOTE_GRPC_H

#include <stdint.h>

#include "byte_array.h"
#include "tcp.h"
#include "texts.h"

#define GRPC_OK            0u
#define GRPC_NOT_FOUND     5u
#define GRPC_DENIED        7u
#define GRPC_EXHAUSTED     8u // also if a server finds its own reply too long
#define GRPC_OUT_OF_RANGE  11u
#define GRPC_UNIMPLEMENTED 12u
#define GRPC_UNAVAILABLE   14u // also if the connection or the stream failed
#define GRPC_NO_LOGIN      16u
#define GRPC_TOO_LONG      100u // no status of gRPC: see grpc_limit_replies()

struct grpc;
struct grpc_stream;

// Called for the reply to a call, and for each message of a stream. message is NULL if there is
// none, and only valid during the call. The callback may start calls, but must not send, receive or
// close.
typedef void (*grpc_reply_fn)(void *context, uint64_t tag, uint32_t status, const uint8_t *message,
                              uint32_t length);

// Returns NULL with a sentence in error.
struct grpc *grpc_connect(const struct host_port *at, const struct tcp_security *security,
                          grpc_reply_fn reply, void *context, char error[256]);
void grpc_close(struct grpc *grpc); // without further callbacks; NULL is allowed
// Later calls carry the token in the header "token", as etcd requires.
void grpc_set_token(struct grpc *grpc, const void *token, uint32_t length);
// A call whose reply grows beyond this is cancelled with GRPC_TOO_LONG. The default is 1 MiB.
void grpc_limit_replies(struct grpc *grpc, uint32_t bytes);
// A call that waits, without the callback. Returns its status, and puts the message into `reply`.
// Without an answer in time, the connection is broken off.
uint32_t grpc_ask(struct grpc *grpc, const char *path, const void *message, uint32_t length,
                  struct byte_array *reply);
void grpc_call(struct grpc *grpc, const char *path, uint64_t tag, const void *message,
               uint32_t length);
// Opens a stream for many messages. The stream lasts as long as the connection.
struct grpc_stream *grpc_open_stream(struct grpc *grpc, const char *path, uint64_t tag);
void grpc_stream_send(struct grpc *grpc, struct grpc_stream *stream, const void *message,
                      uint32_t length);

struct tcp *grpc_tcp(const struct grpc *grpc); // for polling, and to see whether it is broken
bool grpc_send(struct grpc *grpc);             // true: call it again when the socket is writable
void grpc_receive(struct grpc *grpc);
const char *grpc_trouble(const struct grpc *grpc); // the message of the last error; may be ""

// Writes the prefix of a message. parse_grpc_frame() reads it.
void grpc_frame(uint8_t frame[GRPC_FRAME_BYTES], uint32_t length);

#endif
