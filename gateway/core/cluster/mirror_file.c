// Caches the mirror (the local copy of the keys) in a file, so that watches survive a restart.
#include "cluster_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME       "mirror"
#define NEW_NAME   "mirror.new"
#define SECURE     "secure" // an empty file: the mirror is from a secure cluster
#define STEP_BYTES (128 * KIB)
#define GROWTH_MIN (64 * MIB) // before a file is replaced
#define RETRY_NS   (10 * SECOND_NS)

struct mirror_output {
    struct image_writer *writer; // NULL: it is not open
    int fd;
    uint64_t bytes;
};

struct mirror_file {
    const char *path; // of the directory
    int directory;
    struct mirror *mirror;
    uint64_t generation;
    struct mirror_output present, next;
    uint64_t first_bytes; // of `present`
    uint64_t retry_ns;    // 0: the last attempt has not failed
    GByteArray *buffer;
};

// ---------------------------------------------------------------- reading

struct image_content mirror_file_read(struct mirror_file *file, const struct image_pause *pause) {
    struct image_content content = {0};
    struct stat facts;
    int fd = openat(file->directory, NAME, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return content;
    void *image = fd >= 0 && fstat(fd, &facts) == 0
                      ? mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE, fd, 0)
                      : MAP_FAILED;
    if (image != MAP_FAILED) {
        content = image_read(file->mirror, (struct bytes){image, (size_t)facts.st_size}, pause);
        (void)munmap(image, (size_t)facts.st_size);
    }
    if (fd >= 0) (void)close(fd);
    if (content.origin.cluster_uid == 0)
        log_line(LEVEL_WARNING,
                 "%s/" NAME " is unreadable, damaged, or from another prefix or release. The "
                 "gateway loads the keys from the cluster, and replaces it",
                 file->path);
    return content;
}

bool cluster_mirror_was_secure(const char *directory) {
    g_autofree char *path = g_build_filename(directory, SECURE, NULL);
    return access(path, F_OK) == 0;
}

static bool remove_name(int directory, const char *name) {
    return unlinkat(directory, name, 0) == 0 || errno == ENOENT;
}

// An open gateway must not serve the history of a secure cluster. False: see errno.
static bool note_security(int directory, bool is_secure) {
    if (is_secure) {
        // On a full disk, this fails like the mirror's own file, without which the gateway works.
        int fd = openat(directory, SECURE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (fd >= 0) (void)close(fd);
        return true;
    }
    return faccessat(directory, SECURE, F_OK, 0) != 0 ||
           (remove_name(directory, NAME) && remove_name(directory, NEW_NAME) &&
            remove_name(directory, SECURE));
}

struct mirror_file *mirror_file_open(const char *directory, bool is_secure, struct mirror *mirror,
                                     char error[256]) {
    int fd = g_mkdir_with_parents(directory, 0700) == 0
                 ? open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                 : -1;
    if (fd < 0 || access(directory, W_OK) != 0 || flock(fd, LOCK_EX | LOCK_NB) != 0 ||
        !note_security(fd, is_secure)) {
        (void)snprintf(error, 256, "The mirror's directory %s cannot be used: %s.", directory,
                       errno == EWOULDBLOCK ? "another gateway has it. Give each its own"
                                            : strerror(errno));
        if (fd >= 0) (void)close(fd);
        return NULL;
    }
    struct mirror_file *file = g_new(struct mirror_file, 1);
    *file = (struct mirror_file){directory, fd, mirror, .buffer = g_byte_array_new()};
    return file;
}

// ---------------------------------------------------------------- writing

static void close_output(struct mirror_output *output) {
    if (output->writer == NULL) return;
    image_end(output->writer);
    (void)close(output->fd);
    *output = (struct mirror_output){0};
}

static void close_outputs(struct mirror_file *file) {
    if (file->next.writer != NULL) (void)unlinkat(file->directory, NEW_NAME, 0);
    close_output(&file->present);
    close_output(&file->next);
}

// False after an error. Sets *more if the output lacks more.
static bool write_step(struct mirror_file *file, struct mirror_output *output, bool *more) {
    g_byte_array_set_size(file->buffer, 0);
    if (output->writer == NULL) return true;
    if (!image_write(output->writer, file->buffer, STEP_BYTES)) *more = true;
    for (size_t at = 0; at < file->buffer->len;) {
        ssize_t written = write(output->fd, file->buffer->data + at, file->buffer->len - at);
        if (written < 0 && errno != EINTR) return false;
        at += written > 0 ? (size_t)written : 0;
    }
    output->bytes += file->buffer->len;
    return true;
}

static bool begin_next(struct mirror_file *file, struct origin origin) {
    (void)unlinkat(file->directory, NEW_NAME, 0);
    file->next.fd =
        openat(file->directory, NEW_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file->next.fd < 0) return false;
    file->next.writer = image_begin(file->mirror, origin);
    return true;
}

// Freeing a large file's blocks takes a while, and happens when its last descriptor is closed.
static gpointer close_descriptor(gpointer fd) {
    (void)close(GPOINTER_TO_INT(fd));
    return NULL;
}

// The old name is removed first: ext4 would write the new file to the disk before it lets it replace another one.
static bool adopt_next(struct mirror_file *file) {
    g_assert(file->next.writer != NULL);
    int old = openat(file->directory, NAME, O_RDONLY | O_CLOEXEC);
    close_output(&file->present);
    (void)unlinkat(file->directory, NAME, 0);
    if (old >= 0) g_thread_unref(g_thread_new("close", close_descriptor, GINT_TO_POINTER(old)));
    if (renameat(file->directory, NEW_NAME, file->directory, NAME) != 0) return false;
    file->present = file->next;
    file->next = (struct mirror_output){0};
    file->first_bytes = file->present.bytes;
    if (file->retry_ns != 0) log_line(LEVEL_INFO, "%s/" NAME " is written again", file->path);
    file->retry_ns = 0;
    return true;
}

static bool needs_next(const struct mirror_file *file) {
    return file->next.writer == NULL &&
           (file->present.writer == NULL ||
            file->present.bytes > file->first_bytes + max_u64(file->first_bytes, GROWTH_MIN));
}

static void note_error(struct mirror_file *file, uint64_t now_ns) {
    if (file->retry_ns == 0)
        log_line(LEVEL_WARNING,
                 "%s/" NAME " cannot be written: %s. The gateway works without it, but after a "
                 "restart, watches from old revisions would end as compacted. It tries again",
                 file->path, strerror(errno));
    metrics[COUNT_MIRROR_FILE_ERRORS]++;
    file->retry_ns = now_ns + RETRY_NS;
    close_outputs(file);
}

bool mirror_file_work(struct mirror_file *file, struct origin origin, uint64_t now_ns) {
    const struct mirror_state *state = mirror_state(file->mirror);
    if (state->generation != file->generation) close_outputs(file);
    file->generation = state->generation;
    if (!state->open || now_ns < file->retry_ns) return false;
    bool more = false, next_lacks = false;
    bool done = (!needs_next(file) || begin_next(file, origin)) &&
                write_step(file, &file->present, &more) &&
                write_step(file, &file->next, &next_lacks) &&
                (file->next.writer == NULL || next_lacks || adopt_next(file));
    if (!done) note_error(file, now_ns);
    metrics[GAUGE_MIRROR_FILE_BYTES] = file->present.bytes;
    return done && (more || next_lacks);
}

void mirror_file_close(struct mirror_file *file) {
    bool more = mirror_state(file->mirror)->generation == file->generation;
    while (more) {
        more = false;
        if (!write_step(file, &file->present, &more)) break;
    }
    close_outputs(file);
    (void)close(file->directory);
    g_byte_array_unref(file->buffer);
    g_free(file);
}
