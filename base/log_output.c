// Writes the log to standard error, and drops lines rather than wait. See log_output.h.
#include "log_output.h"

#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define LINE_BYTES (LOG_TEXT_BYTES + 80)
static_assert(LINE_BYTES <= PIPE_BUF, "a pipe takes a line completely, or not at all");

static struct {
    pthread_mutex_t mutex;
    int fd;
    bool socket, journal;
    bool cut; // the last line was written only in part
    uint64_t dropped, reported;
} sink = {.mutex = PTHREAD_MUTEX_INITIALIZER, .fd = STDERR_FILENO};

static int write_head(enum log_level level, char *line, size_t bytes) {
    static const struct {
        const char *name;
        int priority; // of syslog
    } levels[] = {
        [LEVEL_INFO] = {"info", 6}, [LEVEL_WARNING] = {"warning", 4}, [LEVEL_ERROR] = {"error", 3}};
    if (sink.journal) return snprintf(line, bytes, "<%d>", levels[level].priority);
    struct timespec now;
    struct tm local;
    char clock[32];
    clock_gettime(CLOCK_REALTIME, &now);
    localtime_r(&now.tv_sec, &local);
    strftime(clock, sizeof clock, "%Y-%m-%dT%H:%M:%S", &local);
    long minutes = labs(local.tm_gmtoff) / 60;
    return snprintf(line, bytes, "%s.%03ld%c%02ld:%02ld %-7s ", clock, now.tv_nsec / 1000000,
                    local.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60,
                    levels[level].name);
}

static bool write_line(enum log_level level, const char *text, size_t length) {
    char line[LINE_BYTES] = "\n";
    size_t used = sink.cut;
    used += (size_t)write_head(level, line + used, sizeof line - used);
    for (size_t i = 0; i < length && i < LOG_TEXT_BYTES; i++)
        line[used++] = (unsigned char)text[i] < ' ' && text[i] != '\t' ? '?' : text[i];
    line[used++] = '\n';
    struct pollfd room = {.fd = sink.fd, .events = POLLOUT};
    if (sink.fd == STDERR_FILENO && !sink.socket && poll(&room, 1, 0) != 1) return false;
    ssize_t written =
        sink.socket ? send(sink.fd, line, used, MSG_DONTWAIT) : write(sink.fd, line, used);
    if (written > 0) sink.cut = (size_t)written < used;
    return written == (ssize_t)used;
}

static void log_text(enum log_level level, const char *text, size_t length) {
    char note[96];
    pthread_mutex_lock(&sink.mutex);
    if (sink.dropped > sink.reported) {
        int bytes =
            snprintf(note, sizeof note,
                     "%ju lines of this log were dropped, because they could not be written",
                     (uintmax_t)(sink.dropped - sink.reported));
        if (write_line(LEVEL_WARNING, note, (size_t)bytes)) sink.reported = sink.dropped;
    }
    if (!write_line(level, text, length)) sink.dropped++;
    pthread_mutex_unlock(&sink.mutex);
}

static void log_string(enum log_level level, const char *text) {
    log_text(level, text, strlen(text));
}

uint64_t log_dropped(void) {
    pthread_mutex_lock(&sink.mutex);
    uint64_t dropped = sink.dropped;
    pthread_mutex_unlock(&sink.mutex);
    return dropped;
}

// ---------------------------------------------------------------- streams for libraries

static ssize_t write_stream(void *cookie, const char *bytes, size_t length) {
    const struct log_source *source = cookie;
    for (const char *at = bytes, *end = bytes + length; at < end;) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        size_t line = (size_t)((newline != NULL ? newline : end) - at);
        if (line > 0) log_text(source->level(), at, line);
        at += line + (newline != NULL);
    }
    return (ssize_t)length;
}

FILE *log_open_stream(struct log_source *source) {
    FILE *stream = fopencookie(source, "w", (cookie_io_functions_t){.write = write_stream});
    if (stream != NULL) setvbuf(stream, NULL, _IOLBF, 0);
    return stream;
}

// Libraries use stderr when something is wrong, such as an argument or an assertion.
static enum log_level level_of_stderr(void) {
    return LEVEL_WARNING;
}

// ---------------------------------------------------------------- the start

// The variable is inherited, even by a program whose output goes elsewhere.
static bool is_journal(const struct stat *file) {
    char own[48];
    const char *journal = getenv("JOURNAL_STREAM");
    snprintf(own, sizeof own, "%ju:%ju", (uintmax_t)file->st_dev, (uintmax_t)file->st_ino);
    return journal != NULL && strcmp(journal, own) == 0;
}

void log_begin(void) {
    struct stat file = {0};
    signal(SIGPIPE, SIG_IGN);
    tzset();
    if (fstat(STDERR_FILENO, &file) != 0)
        sink.fd = -1; // closed: the number will belong to another file
    sink.journal = is_journal(&file);
    sink.socket = S_ISSOCK(file.st_mode);
    // O_NONBLOCK on the descriptor itself would affect all programs that share it.
    bool may_block = S_ISFIFO(file.st_mode) || S_ISCHR(file.st_mode);
    int own =
        may_block ? open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC) : -1;
    if (own >= 0) sink.fd = own;
    log_set_writer(log_string);
    static struct log_source libraries = {level_of_stderr};
    FILE *stream = log_open_stream(&libraries);
    if (stream != NULL) stderr = stream;
}
