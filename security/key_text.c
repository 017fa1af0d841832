// Reads a key file's text, checks its permissions, and caches that of a pipe. See key_text.h.
#include "key_text.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "undumped.h"

// ---------------------------------------------------------------- access

static enum { BY_VARIABLE, OWNER, GROUP } access_setting;

void key_text_set_group_access(bool allowed) {
    access_setting = allowed ? GROUP : OWNER;
}

// LoadCredential= gives the service access by an ACL, which shows as a permission of the group.
static bool is_from_systemd(const char *path) {
    const char *directory = secure_getenv("CREDENTIALS_DIRECTORY");
    size_t length = directory != NULL ? strlen(directory) : 0;
    return length > 0 && strncmp(path, directory, length) == 0 && path[length] == '/';
}

static bool group_may_read(const char *path) {
    const char *variable = secure_getenv("CONCLAVE_KEY_ACCESS");
    return access_setting == GROUP || is_from_systemd(path) ||
           (access_setting == BY_VARIABLE && variable != NULL &&
            strcasecmp(variable, "group") == 0);
}

enum secrecy { UNCHECKED, PUBLIC, PRIVATE };

static bool check_access(const char *path, enum secrecy secrecy, mode_t mode, char error[256]) {
    if (secrecy == PUBLIC && (mode & 022) != 0) {
        snprintf(error, 256, "other users can change %.150s (mode %03o): run chmod go-w on it",
                 path, mode & 0777);
        return false;
    }
    if (secrecy != PRIVATE || (mode & (group_may_read(path) ? 037 : 077)) == 0) return true;
    snprintf(error, 256,
             "other users have access to the key file %.100s (mode %03o): run chmod 600 on it. To "
             "let its group read it, use mode 640 and %s",
             path, mode & 0777,
             access_setting == BY_VARIABLE ? "CONCLAVE_KEY_ACCESS=group"
                                           : "[security] key_access = group");
    return false;
}

// ---------------------------------------------------------------- reading

static ssize_t report_errno(const char *path, char error[256]) {
    snprintf(error, 256, "cannot read the key file %.150s: %s", path, strerror(errno));
    return -1;
}

// A socket, or a pipe of another user, cannot be opened again through its name in /dev.
static int open_text(const char *path) {
    int fd;
    while ((fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY)) < 0 && errno == EINTR) continue;
    if (fd >= 0 || (errno != ENXIO && errno != EACCES)) return fd;
    if (strcmp(path, "/dev/stdin") == 0) path = "/dev/fd/0";
    if (strncmp(path, "/dev/fd/", 8) != 0) return -1;
    int inherited = (int)strtol(path + 8, NULL, 10);
    struct stat status;
    bool stream = fstat(inherited, &status) == 0 && !S_ISREG(status.st_mode);
    return stream && !S_ISDIR(status.st_mode) ? fcntl(inherited, F_DUPFD_CLOEXEC, 0) : -1;
}

// Appends to the `length` bytes that the text has.
static ssize_t read_all(int fd, const char *path, char text[KEY_TEXT_BYTES], size_t length,
                        char error[256]) {
    while (length < KEY_TEXT_BYTES) {
        ssize_t more = read(fd, text + length, KEY_TEXT_BYTES - length);
        if (more == 0) return (ssize_t)length;
        if (more > 0)
            length += (size_t)more;
        else if (errno == EAGAIN)
            (void)poll(&(struct pollfd){fd, POLLIN}, 1, -1);
        else if (errno != EINTR)
            return report_errno(path, error);
    }
    snprintf(error, 256, "%.150s is too long for a key file", path);
    return -1;
}

static ssize_t key_text_read_file(const char *path, enum secrecy secrecy, char text[KEY_TEXT_BYTES],
                                  size_t before, char error[256]) {
    struct stat status;
    ssize_t length = -1;
    int fd = open_text(path);
    if (fd < 0 || fstat(fd, &status) != 0)
        report_errno(path, error);
    else if (!S_ISREG(status.st_mode) || check_access(path, secrecy, status.st_mode, error))
        length = read_all(fd, path, text, before, error);
    if (fd >= 0) close(fd);
    return length;
}

// ---------------------------------------------------------------- directories

static const char *const parts[] = {"tls.key", "tls.crt", "authority.crt", "ca.crt"};
#define PARTS      (sizeof parts / sizeof *parts)
#define TRUSTED    2u // the first part with trusted certificates. Only one such part is read
#define PART_BYTES (PATH_MAX + sizeof "/authority.crt")
#define READS_MAX  4u // of a directory that changes meanwhile

// Adds all that shows a change of the file to a hash.
static uint64_t mix_in(uint64_t hash, const struct stat *file) {
    const uint64_t facts[] = {file->st_dev, file->st_ino, (uint64_t)file->st_size,
                              (uint64_t)file->st_ctim.tv_sec, (uint64_t)file->st_ctim.tv_nsec};
    for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
        hash = (hash ^ hash >> 32 ^ facts[i]) * 0x9e3779b97f4a7c15u;
    return hash;
}

static uint64_t version_of_directory(const char *directory) {
    uint64_t hash = 0;
    for (size_t i = 0; i < PARTS; i++) {
        char path[PART_BYTES];
        struct stat file;
        snprintf(path, sizeof path, "%s/%s", directory, parts[i]);
        if (stat(path, &file) != 0) file = (struct stat){0};
        hash = mix_in(hash, &file);
    }
    return hash;
}

bool key_text_has_changed(const char *path, uint64_t *version) {
    uint64_t before = *version;
    struct stat file;
    if (stat(path, &file) != 0)
        *version = KEY_TEXT_MISSING;
    else if (S_ISDIR(file.st_mode))
        *version = version_of_directory(path) | 1;
    else if (S_ISREG(file.st_mode))
        *version = mix_in(0, &file) | 1;
    return *version != before;
}

// Joins the texts of tls.key, tls.crt and the trusted certificates. Returns the length, or -1.
static ssize_t read_parts(const char *directory, enum secrecy of_key, char text[KEY_TEXT_BYTES],
                          char error[256]) {
    ssize_t length = 0;
    for (size_t i = 0; i < PARTS; i++) {
        char path[PART_BYTES];
        struct stat file;
        snprintf(path, sizeof path, "%s/%s", directory, parts[i]);
        const bool is_missing = stat(path, &file) == 0 ? !S_ISREG(file.st_mode) : errno == ENOENT;
        if (is_missing && i == TRUSTED) continue;
        if (is_missing) {
            snprintf(error, 256,
                     "the directory %.130s has no file %s. Name a key file, or a directory with "
                     "tls.key, tls.crt and ca.crt",
                     directory, parts[i]);
            return -1;
        }
        enum secrecy secrecy = i == 0 || of_key == UNCHECKED ? of_key : PUBLIC;
        if (i >= TRUSTED) // if it has no room, the text counts as too long
            length +=
                snprintf(text + length, KEY_TEXT_BYTES - (size_t)length, KEY_TEXT_AUTHORITIES);
        if ((length = key_text_read_file(path, secrecy, text, (size_t)length, error)) < 0)
            return -1;
        if (length > 0) text[length++] = '\n'; // a file may end without one
        if (i >= TRUSTED) break;
    }
    return length;
}

// Kubernetes replaces all files at once, by a link. The old key must not meet the new certificate.
static ssize_t read_directory(const char *path, enum secrecy of_key, char text[KEY_TEXT_BYTES],
                              char error[256]) {
    for (unsigned i = 0; i < READS_MAX; i++) {
        uint64_t version = version_of_directory(path);
        ssize_t length = read_parts(path, of_key, text, error);
        if (version == version_of_directory(path)) return length;
        explicit_bzero(text, KEY_TEXT_BYTES);
    }
    snprintf(error, 256, "the files in %.150s keep changing: try again", path);
    return -1;
}

// ---------------------------------------------------------------- kept texts

struct kept { // the cached text of a pipe. It never changes once it is in the list
    const struct kept *next;
    dev_t device;
    ino_t inode;
    ssize_t length;
    char name[160];
    char text[KEY_TEXT_BYTES];
};
static const struct kept *_Atomic kept_list;

// Two threads that read one pipe would each get a part of it. This lock holds the id of the process, so
// a child sees that the thread which held it during fork() does not exist there.
static _Atomic pid_t reader;

static void lock_reading(void) {
    while (atomic_exchange(&reader, getpid()) == getpid()) (void)poll(NULL, 0, 1);
}

static const struct kept *find_name(const char *name) {
    const struct kept *kept = kept_list;
    while (kept != NULL && strcmp(kept->name, name) != 0) kept = kept->next;
    return kept;
}

static const struct kept *find_file(const struct stat *file) {
    const struct kept *kept = kept_list;
    while (kept != NULL && (kept->device != file->st_dev || kept->inode != file->st_ino))
        kept = kept->next;
    return kept;
}

static const struct kept *read_and_cache_stream(const char *path, const struct stat *file,
                                                char error[256]) {
    struct kept *kept = undumped_alloc(sizeof *kept);
    if (kept == NULL) {
        report_errno(path, error);
        return NULL;
    }
    // This descriptor stays open, so that no later file gets the inode number of a named pipe.
    int pin = open(path, O_PATH | O_CLOEXEC);
    kept->length = key_text_read_file(path, PRIVATE, kept->text, 0, error);
    if (kept->length == 0)
        snprintf(error, 256,
                 "the key file %.120s is empty. If it is a pipe, another process may have read it: "
                 "give each process its own",
                 path);
    if (kept->length <= 0) {
        if (pin >= 0) close(pin);
        undumped_free(kept, sizeof *kept);
        return NULL;
    }
    kept->next = kept_list;
    kept->device = file->st_dev;
    kept->inode = file->st_ino;
    snprintf(kept->name, sizeof kept->name, "%.100s (stream %jx:%ju)", path,
             (uintmax_t)kept->device, (uintmax_t)kept->inode);
    kept_list = kept;
    return kept;
}

static const struct kept *find_or_keep(const char *path, const struct stat *file, char error[256]) {
    const struct kept *kept = find_file(file);
    if (kept != NULL) return kept; // without waiting for a thread that reads another pipe
    lock_reading();
    if ((kept = find_file(file)) == NULL) kept = read_and_cache_stream(path, file, error);
    reader = 0;
    return kept;
}

ssize_t key_text_read(const char *path, char text[KEY_TEXT_BYTES], char error[256]) {
    struct stat file;
    const struct kept *kept = find_name(path);
    if (kept == NULL) {
        if (stat(path, &file) != 0 || S_ISREG(file.st_mode))
            return key_text_read_file(path, PRIVATE, text, 0, error);
        if (S_ISDIR(file.st_mode)) return read_directory(path, PRIVATE, text, error);
        if ((kept = find_or_keep(path, &file, error)) == NULL) return -1;
    }
    memcpy(text, kept->text, (size_t)kept->length);
    return kept->length;
}

ssize_t key_text_inspect(const char *path, char text[KEY_TEXT_BYTES], char error[256]) {
    struct stat file;
    return stat(path, &file) == 0 && S_ISDIR(file.st_mode)
               ? read_directory(path, UNCHECKED, text, error)
               : key_text_read_file(path, UNCHECKED, text, 0, error);
}

const char *key_text_kept_name(const char *path) {
    struct stat file;
    const struct kept *kept = stat(path, &file) == 0 ? find_file(&file) : NULL;
    return kept != NULL ? kept->name : NULL;
}
