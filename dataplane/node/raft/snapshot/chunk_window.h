// The sender's side of a reliable transfer of chunks: what to send next, and what to send again.
//
// Chunks may arrive in any order. The receiver reports up to where it has all of them. The sender
// keeps up to WINDOW_CHUNKS chunks in flight. If the receiver repeats its report, the next chunk was
// lost or overtaken, and the sender sends it again. If there is no progress, it starts again from
// what the receiver has.
#ifndef CONCLAVE_NODE_CHUNK_WINDOW_H
#define CONCLAVE_NODE_CHUNK_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define CHUNK_BYTES   1344u // a chunk and its header fill a frame
#define WINDOW_CHUNKS 16u

struct chunk_window {
    uint64_t acked, sent;          // offsets: the receiver has all before, and all before was sent
    uint64_t began_ns;             // when the first chunk was acknowledged. 0: not yet
    uint64_t progress_ns, sent_ns; // when `acked` last rose, and when a chunk was last sent
    uint64_t best, best_ns;        // the highest `acked` ever, and when it was reached
    uint32_t repeats;              // how often the receiver has repeated `acked`
    // The receiver has reported less than `acked`: this offset, this many times in a row.
    uint64_t lower;
    uint32_t lower_repeats;
    uint64_t again;           // 1 + offset of the last chunk that was sent again alone
    uint64_t timed, timed_ns; // the chunk whose round trip is measured: its end. 0: none
    uint64_t trip_ns;         // smoothed round trip time. 0: not known
};

enum window_action {
    WINDOW_CONTINUE,
    WINDOW_RESEND_ONE, // the caller sends the chunk at `acked` again
    WINDOW_WENT_BACK,  // `sent` is lower than before
};

void window_begin(struct chunk_window *window, uint64_t now_ns);
bool window_is_open(const struct chunk_window *window); // may the chunk at `sent` go out?
void window_sent(struct chunk_window *window, uint32_t bytes, uint64_t now_ns); // it has
enum window_action window_report(struct chunk_window *window, uint64_t offset, uint64_t now_ns);
// When the chunks in flight count as lost. UINT64_MAX: there are none.
uint64_t window_timeout_ns(const struct chunk_window *window);
enum window_action window_tick(struct chunk_window *window, uint64_t now_ns);

#endif
