// See capture.h. This file looks for the pipe; capture_writer.c fills it.
#include "capture.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "capture_writer.h"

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

static void finish(struct capture *capture) {
    struct capture_totals totals = capture_writer_close(capture->writer);
    capture->writer = NULL;
    log_line(LEVEL_INFO, "capture: ended after %" PRIu64 " frames; %" PRIu64 " were left out",
             totals.frames, totals.dropped);
}

void capture_tend(struct capture *capture, uint64_t now_ns) {
    struct stat found, used;
    bool exists = lstat(capture->path, &found) == 0 && S_ISFIFO(found.st_mode);
    bool is_used = exists && capture->used >= 0 && fstat(capture->used, &used) == 0 &&
                   used.st_ino == found.st_ino;
    if (capture->writer != NULL) {
        if (!is_used || now_ns - capture->began_ns > CAPTURE_LONGEST_NS)
            capture_writer_end(capture->writer);
        if (!capture_writer_is_done(capture->writer)) return;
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
