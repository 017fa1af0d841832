// conclave capture: copies the frames of a node on this host from its pipe to a file, until the
// time is over or the file is large enough.
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "capture.h"
#include "offline_internal.h"
#include "pcapng.h"

#define WAIT_LIMIT_MS 5000u // for the node to begin, and for the node and the output to finish
#define PROGRESS_MS   1000u
#define BUFFER_BYTES  (256u * 1024)
// For the blocks that are kept although the file is full: those of interfaces, and the statistics.
#define RESERVE_BYTES (16 * PCAPNG_SMALL_BLOCK_MAX)
static_assert(CAPTURE_DURATION_MS_MAX == CAPTURE_LONGEST_MS, "the node ends a longer capture");

enum ending {
    RUNNING,
    ENDED_BY_TIME,
    ENDED_BY_SIZE,
    ENDED_BY_SIGNAL,
    ENDED_BY_READER,
    ENDED_BY_NODE
};

struct capturing {
    struct capture_options given;
    const char *directory, *path;
    struct capture_pipe pipe;
    struct loop loop;
    int out; // -1: not open yet
    enum ending ending;
    uint64_t until_ms; // of the present phase: waiting for the node, capturing, or finishing
    uint64_t shown_ms;
    uint64_t frames, bytes, dropped;
    bool complete; // the statistics have come
    size_t used;
    uint8_t buffer[BUFFER_BYTES];
};

static bool goes_to_standard_output(const struct capturing *c) {
    return strcmp(c->path, "-") == 0;
}

static void end_capture(struct capturing *c, enum ending ending) {
    if (c->ending != RUNNING) return;
    c->ending = ending;
    c->until_ms = loop_now_ms() + WAIT_LIMIT_MS;
    capture_pipe_remove(&c->pipe);
}

// Waits until the descriptor is ready, and meanwhile ends the capture when that is due. False: it
// has not become ready in time.
static bool await_ready(struct capturing *c, int fd, short events) {
    for (;;) {
        if (loop_now_ms() >= c->until_ms) {
            if (c->ending != RUNNING || c->out < 0) return false;
            end_capture(c, ENDED_BY_TIME);
        }
        struct signalfd_siginfo info;
        struct pollfd fds[] = {{fd, events}, {c->loop.signals, POLLIN}};
        int ready = poll(fds, 2, (int)loop_safe_wait_ms(c->until_ms));
        if (ready < 0 && errno != EINTR) return false;
        if (ready <= 0) continue;
        if (fds[1].revents != 0 && read(c->loop.signals, &info, sizeof info) == sizeof info) {
            if (c->ending != RUNNING || c->out < 0) c->until_ms = 0;
            if (c->out >= 0) end_capture(c, ENDED_BY_SIGNAL);
        }
        if (fds[0].revents == 0) continue;
        if (c->ending != RUNNING && c->until_ms != 0) c->until_ms = loop_now_ms() + WAIT_LIMIT_MS;
        return true;
    }
}

// ---------------------------------------------------------------- the output

static enum exit_status output_failed(const struct capturing *c, const char *reason) {
    return stored_failed(goes_to_standard_output(c) ? "Standard output" : c->path,
                         "cannot be written: ", RECOVERY_FAILED, reason);
}

// A file that existed keeps its mode when it is opened. Some file systems have no modes.
static void make_private(int fd) {
    struct stat info;
    if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) (void)fchmod(fd, 0600);
}

// Runs only when the node has begun, so that a mistake leaves an older file as it is.
static enum exit_status open_output(struct capturing *c) {
    c->out = goes_to_standard_output(c)
                 ? STDOUT_FILENO
                 : open(c->path, O_WRONLY | O_CREAT | O_TRUNC | O_NONBLOCK | O_CLOEXEC, 0600);
    if (c->out < 0) return output_failed(c, errno == ENXIO ? "it has no reader" : strerror(errno));
    if (!goes_to_standard_output(c)) make_private(c->out);
    c->shown_ms = loop_now_ms();
    c->until_ms = c->shown_ms + c->given.duration_ms;
    return EXIT_DONE;
}

// A pipe that is ready takes PIPE_BUF bytes without blocking.
static enum exit_status write_output(struct capturing *c, size_t length) {
    for (size_t at = 0; at < length;) {
        if (!await_ready(c, c->out, POLLOUT)) return output_failed(c, "its reader has stopped");
        ssize_t written = write(c->out, c->buffer + at, min_u64(length - at, PIPE_BUF));
        if (written < 0 && errno == EPIPE) {
            c->ending = ENDED_BY_READER;
            break;
        }
        if (written < 0 && errno != EAGAIN) return output_failed(c, strerror(errno));
        if (written > 0) at += (size_t)written;
    }
    return EXIT_DONE;
}

static void show_progress(struct capturing *c) {
    if (loop_now_ms() - c->shown_ms < PROGRESS_MS || !isatty(STDERR_FILENO) ||
        goes_to_standard_output(c))
        return;
    c->shown_ms = loop_now_ms();
    (void)fprintf(stderr, "%" PRIu64 " frames, %" PRIu64 " KiB\n", c->frames, c->bytes >> 10);
}

// ---------------------------------------------------------------- copying

static bool keeps_block(struct capturing *c, struct pcapng_block block, bool *full) {
    if (block.kind == PCAPNG_STATISTICS) {
        c->dropped = block.dropped;
        c->complete = true;
    }
    if (block.kind == PCAPNG_FRAME) {
        *full = *full || c->bytes + block.length + RESERVE_BYTES > c->given.size_mib << 20;
        if (*full) return false;
        c->frames++;
    }
    c->bytes += block.length;
    return true;
}

// Writes the whole blocks of the buffer, and keeps the rest for the next call.
static enum exit_status copy_blocks(struct capturing *c, bool *full) {
    size_t at = 0, kept = 0;
    struct pcapng_block block;
    for (; (block = pcapng_read(c->buffer + at, c->used - at)).length != 0; at += block.length) {
        if (!keeps_block(c, block, full)) continue;
        memmove(c->buffer + kept, c->buffer + at, block.length);
        kept += block.length;
    }
    if (*full) end_capture(c, ENDED_BY_SIZE);
    enum exit_status status = write_output(c, kept);
    c->used -= at;
    memmove(c->buffer, c->buffer + at, c->used);
    if (status != EXIT_DONE || block.kind != PCAPNG_DAMAGED) return status;
    return stored_failed(c->directory, "", RECOVERY_DAMAGED,
                         "has sent something that is not pcapng: make sure that no other program "
                         "uses its pipe '" CAPTURE_PIPE "'");
}

static enum exit_status copy_capture(struct capturing *c) {
    enum exit_status status = EXIT_DONE;
    bool full = false;
    c->until_ms = loop_now_ms() + WAIT_LIMIT_MS;
    while (status == EXIT_DONE && c->ending != ENDED_BY_READER &&
           await_ready(c, c->pipe.fd, POLLIN)) {
        ssize_t got = read(c->pipe.fd, c->buffer + c->used, sizeof c->buffer - c->used);
        if (got < 0 && errno == EAGAIN) continue;
        if (got <= 0) break;
        c->used += (size_t)got;
        if (c->out < 0) status = open_output(c);
        if (status == EXIT_DONE) status = copy_blocks(c, &full);
        show_progress(c);
    }
    end_capture(c, ENDED_BY_NODE);
    if (status != EXIT_DONE) return status;
    if (c->out >= 0)
        return goes_to_standard_output(c) || close(c->out) == 0 ? EXIT_DONE
                                                                : output_failed(c, strerror(errno));
    return fail_with(EXIT_UNREACHABLE, "unreachable",
                     "No node has begun a capture in %s. Check that the node is running, and "
                     "what its log says.",
                     c->directory);
}

// ---------------------------------------------------------------- the subcommand

static void print_summary(const struct capturing *c) {
    static const struct column columns[] = {
        {"file", "FILE", COLUMN_TEXT, true},   {"frames", "FRAMES", COLUMN_NUMBER},
        {"bytes", "BYTES", COLUMN_NUMBER},     {"dropped", "DROPPED", COLUMN_NUMBER},
        {"ended_by", "ENDED BY", COLUMN_TEXT}, {0}};
    static const char *const endings[] = {[ENDED_BY_TIME] = "time",
                                          [ENDED_BY_SIZE] = "size",
                                          [ENDED_BY_SIGNAL] = "signal",
                                          [ENDED_BY_READER] = "reader",
                                          [ENDED_BY_NODE] = "node"};
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], c->path);
    cell_number(&cells[1], c->frames);
    cell_number(&cells[2], c->bytes);
    if (c->complete) cell_number(&cells[3], c->dropped);
    cell_text(&cells[4], endings[c->ending]);
    cli_print(&records, NULL, NULL);
}

static enum exit_status capture_to_file(struct capturing *c) {
    if (goes_to_standard_output(c) && isatty(STDOUT_FILENO))
        return usage_error("A capture is not text: name a file, or pipe it to tshark -r -.");
    const sigset_t signals = loop_signals((const int[]){SIGINT, SIGTERM, SIGHUP, SIGQUIT, 0});
    (void)signal(SIGPIPE, SIG_IGN); // both would leave the pipe behind
    (void)signal(SIGXFSZ, SIG_IGN);
    if (!loop_begin_with(&c->loop, NULL, &signals)) return EXIT_SYSTEM;
    enum exit_status status = capture_pipe_open(&c->pipe, c->directory);
    if (status != EXIT_DONE) return status;
    status = copy_capture(c);
    capture_pipe_close(&c->pipe);
    if (status != EXIT_DONE) return status;
    if (!goes_to_standard_output(c)) print_summary(c);
    bool may_lack = !c->complete && c->ending != ENDED_BY_READER;
    if (c->dropped > 0)
        (void)fprintf(stderr,
                      "conclave: The capture lacks %" PRIu64
                      " frames: write it to a faster place, such as /dev/shm.\n",
                      c->dropped);
    else if (may_lack)
        (void)fputs("conclave: The capture may lack frames: the node has ended or paused, or the "
                    "output was too slow.\n",
                    stderr);
    return c->given.strict && (c->dropped > 0 || may_lack) ? EXIT_SYSTEM : EXIT_DONE;
}

int capture_main(struct cli *cli, struct args *args) {
    static struct capturing capturing;
    struct words words;
    capturing = (struct capturing){.given = {.duration_ms = 10000, .size_mib = 100}, .out = -1};
    int ends = cli_read(cli, args, &capturing.given, &words);
    if (ends >= 0) return ends;
    capturing.directory = words.word[0];
    capturing.path = words.word[1];
    return (int)capture_to_file(&capturing);
}
