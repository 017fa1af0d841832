// Packet capture into pipes. A writer thread fills them, and the caller's thread looks for them.
#include "capture.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "capture_ring.h"
#include "clocks.h"
#include "net_frame.h"
#include "pcapng.h"

#define BUFFER_BYTES (256u * 1024)
#define PIPE_BYTES   (1024 * 1024) // the most that Linux gives everybody
#define PAUSE_MS     1             // when the rings are empty, or the pipe is full
#define TIMEOUT_NS   SECOND_NS     // with the reader, after the end
static_assert(CAPTURE_FRAME_MAX <= PCAPNG_FRAME_MAX, "a frame fits in a block");

struct capture_sources { // one for each group
    uint32_t count;
    struct port *ports[WIRE_GROUPS_MAX];
    struct capture_ring *rings[WIRE_GROUPS_MAX];
};

// The thread of one capture. It writes the frames of all rings to the pipe, oldest first.
struct capture_writer {
    struct capture_sources sources;
    int pipe;
    pthread_t thread;
    _Atomic uint64_t ended_ns; // 0: not yet
    _Atomic bool done;         // the thread has finished, or the pipe has lost its reader
    uint64_t frames, dropped_before;
    uint32_t interfaces; // that have a block so far
    uint32_t used;
    uint8_t buffer[BUFFER_BYTES];
};

static void set_rings(const struct capture_sources *sources, bool on) {
    for (uint32_t i = 0; i < sources->count; i++)
        atomic_store(&sources->ports[i]->capture, on ? sources->rings[i] : NULL);
}

static uint64_t dropped_by_ports(const struct capture_sources *sources) {
    uint64_t dropped = 0;
    for (uint32_t i = 0; i < sources->count; i++)
        dropped += atomic_load(&sources->ports[i]->counters[PORT_COUNT_CAPTURE_DROPS]);
    return dropped;
}

// ---------------------------------------------------------------- blocks

// A kernel socket has no links, and a DPDK port can have more devices than links.
static void describe_interfaces(struct capture_writer *writer, uint32_t count) {
    const struct port *port = writer->sources.ports[0];
    for (; writer->interfaces < count; writer->interfaces++) {
        const char *name = writer->interfaces < port->link_count
                               ? port->links[writer->interfaces].name
                           : port->link_count == 0 ? "udp"
                                                   : "further device";
        writer->used += pcapng_write_interface(writer->buffer + writer->used, name);
    }
}

// Puts headers before the payload of a kernel socket, with zeros for what only the kernel knows:
// MAC addresses, and this node's address if the socket has several.
static uint32_t add_headers(const struct captured_frame *frame, uint64_t own, uint8_t *out) {
    static const uint8_t no_mac[NET_MAC_BYTES], no_ipv6[16];
    uint64_t peer = frame->peer;
    if ((own ^ peer) & ENDPOINT_IPV6)
        own = peer & ENDPOINT_IPV6 ? endpoint_of_node(no_ipv6, (uint16_t)own) : (uint16_t)own;
    uint64_t from = frame->direction == CAPTURE_SENT ? own : peer;
    uint64_t to = frame->direction == CAPTURE_SENT ? peer : own;
    struct net_host host = {.address = net_address_of(from), .port = (uint16_t)from};
    (void)endpoint_ip(from, host.ipv6);
    memcpy(out + net_headers_bytes(&host), frame->bytes, frame->length);
    return net_build_udp(&host, no_mac, to, frame->length, NET_CHECKSUM_FULL, out);
}

static void add_frame(struct capture_writer *writer, const struct port *port,
                      const struct captured_frame *frame) {
    uint8_t with_headers[CAPTURE_FRAME_MAX];
    struct pcapng_frame block = {.interface = frame->link,
                                 .direction = frame->direction,
                                 .time_ns = frame->time_ns,
                                 .bytes = frame->bytes,
                                 .length = frame->length,
                                 .whole_length = frame->whole_length};
    if (frame->peer != 0) {
        block.bytes = with_headers;
        block.length = block.whole_length = add_headers(frame, port->endpoint, with_headers);
    }
    describe_interfaces(writer, frame->link + 1u);
    writer->used += pcapng_write_frame(writer->buffer + writer->used, &block);
    writer->frames++;
}

// False: all rings are empty.
static bool add_oldest_frame(struct capture_writer *writer) {
    const struct capture_sources *sources = &writer->sources;
    const struct captured_frame *oldest = NULL;
    uint32_t group = 0;
    for (uint32_t i = 0; i < sources->count; i++) {
        const struct captured_frame *frame = capture_ring_oldest(sources->rings[i]);
        if (frame == NULL || (oldest != NULL && oldest->time_ns <= frame->time_ns)) continue;
        oldest = frame;
        group = i;
    }
    if (oldest == NULL) return false;
    add_frame(writer, sources->ports[group], oldest);
    capture_ring_remove(sources->rings[group]);
    return true;
}

// True: the rings may have more.
static bool fill_buffer(struct capture_writer *writer) {
    const uint32_t largest_addition =
        PCAPNG_BLOCK_MAX + PORT_DPDK_DEVICES_MAX * PCAPNG_SMALL_BLOCK_MAX;
    while (writer->used + largest_addition <= BUFFER_BYTES)
        if (!add_oldest_frame(writer)) return false;
    return true;
}

// ---------------------------------------------------------------- the pipe

// Waits for these events, or for a moment. False: nobody reads any more.
static bool await_reader(const struct capture_writer *writer, short events) {
    struct pollfd pipe = {.fd = writer->pipe, .events = events};
    uint64_t ended_ns = writer->ended_ns;
    if (ended_ns != 0 && node_clock_ns() - ended_ns > TIMEOUT_NS) return false;
    return poll(&pipe, 1, PAUSE_MS) <= 0 || !(pipe.revents & POLLERR);
}

static bool flush_to_pipe(struct capture_writer *writer) {
    for (uint32_t at = 0; at < writer->used;) {
        ssize_t written = write(writer->pipe, writer->buffer + at, writer->used - at);
        if (written > 0)
            at += (uint32_t)written;
        else if (errno != EAGAIN || !await_reader(writer, POLLOUT))
            return false;
    }
    writer->used = 0;
    return true;
}

// False: nobody reads any more.
static bool write_frames(struct capture_writer *writer) {
    for (;;) {
        bool ended = writer->ended_ns != 0, more = fill_buffer(writer);
        if (!flush_to_pipe(writer)) return false;
        if (more) continue;
        if (ended) return true;
        if (!await_reader(writer, 0)) return false;
    }
}

static void *write_capture(void *context) {
    struct capture_writer *writer = context;
    pthread_setname_np(pthread_self(), "capture");
    writer->used = pcapng_write_section(writer->buffer, "conclaved " CONCLAVE_VERSION_TEXT);
    describe_interfaces(writer, max_u32(writer->sources.ports[0]->link_count, 1));
    if (write_frames(writer)) {
        uint64_t dropped = dropped_by_ports(&writer->sources) - writer->dropped_before;
        writer->used =
            pcapng_write_statistics(writer->buffer, clock_read_ns(CLOCK_REALTIME), dropped);
        flush_to_pipe(writer);
    }
    set_rings(&writer->sources, false);
    close(writer->pipe);
    writer->done = true;
    return NULL;
}

// ---------------------------------------------------------------- starting and ending the writer

// Makes the ports fill their rings, and starts the thread. `pipe` must be non-blocking, and the
// writer closes it at the end. NULL: see errno.
static struct capture_writer *capture_writer_start(const struct capture_sources *sources,
                                                   int pipe) {
    struct capture_writer *writer = calloc(1, sizeof *writer);
    if (writer == NULL) return NULL;
    writer->sources = *sources;
    writer->pipe = pipe;
    writer->dropped_before = dropped_by_ports(sources);
    for (uint32_t i = 0; i < sources->count; i++) // what the last capture has left
        while (capture_ring_oldest(sources->rings[i]) != NULL)
            capture_ring_remove(sources->rings[i]);
    (void)fcntl(pipe, F_SETPIPE_SZ, PIPE_BYTES);
    set_rings(sources, true);
    int error = pthread_create(&writer->thread, NULL, write_capture, writer);
    if (error == 0) return writer;
    set_rings(sources, false);
    free(writer);
    errno = error;
    return NULL;
}

// Asks the writer to finish. It first drains the rings, unless the reader stalls.
static void capture_writer_end(struct capture_writer *writer) {
    set_rings(&writer->sources, false);
    if (writer->ended_ns == 0) writer->ended_ns = node_clock_ns();
}

// ---------------------------------------------------------------- looking for the pipe

struct capture {
    char path[PATH_MAX + sizeof CAPTURE_PIPE];
    // The rings are created for the first capture, and then stay: a port may still be writing to
    // its ring when a capture has ended.
    struct capture_sources sources;
    struct capture_writer *writer; // NULL: no capture is running
    uint64_t began_ns;
    // Each pipe is used once, so that its reader gets one file. This descriptor neither reads nor
    // writes. It keeps the file system from giving the pipe's number to the next one. -1: none.
    int used;
};

struct capture *capture_create(const char *directory, struct port *const *ports, uint32_t count) {
    struct capture *capture = calloc(1, sizeof *capture);
    if (capture == NULL) return NULL;
    snprintf(capture->path, sizeof capture->path, "%s/" CAPTURE_PIPE, directory);
    capture->used = -1;
    capture->sources.count = count;
    for (uint32_t i = 0; i < count; i++) capture->sources.ports[i] = ports[i];
    return capture;
}

static bool create_rings(struct capture_sources *sources) {
    for (uint32_t i = 0; i < sources->count; i++) {
        if (sources->rings[i] != NULL) continue;
        sources->rings[i] = aligned_alloc(CACHE_LINE_BYTES, sizeof *sources->rings[i]);
        if (sources->rings[i] == NULL) return false;
        memset(sources->rings[i], 0, sizeof *sources->rings[i]); // so the port has no page faults
    }
    return true;
}

// -1: see errno.
static int open_pipe(const char *path) {
    struct stat info;
    int pipe = open(path, O_WRONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (pipe < 0 || (fstat(pipe, &info) == 0 && S_ISFIFO(info.st_mode))) return pipe;
    close(pipe);
    errno = ENOENT;
    return -1;
}

static void begin(struct capture *capture, uint64_t now_ns) {
    int pipe = open_pipe(capture->path), error = errno;
    if (pipe < 0 && (error == ENXIO || error == ENOENT)) return; // it has no reader, or is gone
    capture->used = open(capture->path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    capture->began_ns = now_ns;
    if (pipe >= 0) {
        if (create_rings(&capture->sources))
            capture->writer = capture_writer_start(&capture->sources, pipe);
        error = errno;
    }
    if (capture->writer != NULL) {
        log_line(LEVEL_INFO, "capture: writing all frames to the reader of %s", capture->path);
        return;
    }
    if (pipe >= 0) close(pipe);
    log_line(LEVEL_WARNING,
             "capture: cannot write frames to %s: %s. The node needs the right to write to that "
             "pipe, 7 MiB of memory for each group, and one more thread",
             capture->path, strerror(error));
}

// Ends the writer, waits for its thread, and frees it.
static void finish(struct capture *capture) {
    struct capture_writer *writer = capture->writer;
    capture_writer_end(writer);
    pthread_join(writer->thread, NULL);
    log_line(LEVEL_INFO, "capture: ended after %" PRIu64 " frames; %" PRIu64 " were left out",
             writer->frames, dropped_by_ports(&writer->sources) - writer->dropped_before);
    free(writer);
    capture->writer = NULL;
}

void capture_poll(struct capture *capture, uint64_t now_ns) {
    struct stat found, used;
    bool exists = lstat(capture->path, &found) == 0 && S_ISFIFO(found.st_mode);
    bool is_used = exists && capture->used >= 0 && fstat(capture->used, &used) == 0 &&
                   used.st_ino == found.st_ino;
    if (capture->writer != NULL) {
        if (!is_used || now_ns - capture->began_ns > CAPTURE_LONGEST_NS)
            capture_writer_end(capture->writer);
        if (!capture->writer->done) return;
        finish(capture);
    }
    if (is_used) return;
    if (capture->used >= 0) close(capture->used);
    capture->used = -1;
    if (exists) begin(capture, now_ns);
}

void capture_destroy(struct capture *capture) {
    if (capture == NULL) return;
    if (capture->writer != NULL) finish(capture);
    if (capture->used >= 0) close(capture->used);
    for (uint32_t i = 0; i < capture->sources.count; i++) free(capture->sources.rings[i]);
    free(capture);
}
