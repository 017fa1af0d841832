// Reads and checks backup files. See backup_file.h.
#include <poll.h>

#include "backup_parts.h"
#include "backup_reader.h"
#include "recovery_internal.h"

#define COPY_BYTES 65536u

// ---------------------------------------------------------------- checking

// Both return what is wrong with the file, or NULL. `bytes` is the file's size.
static const char *find_header_fault(const struct backup_header *header, uint64_t bytes) {
    if (bytes < sizeof header->magic ||
        memcmp(header->magic, BACKUP_MAGIC, sizeof header->magic) != 0)
        return "is not a backup of Conclave. If it is compressed or was copied as text, use the "
               "original";
    if (bytes < sizeof *header) return "is incomplete: copy it again";
    if (header->crc == backup_header_crc(header) && header->groups > 0 &&
        header->groups <= RECOVERY_GROUPS_MAX)
        return NULL;
    return header->version > BACKUP_VERSION_NEWEST
               ? "has a damaged header, or was written by a later release: use another copy, or "
                 "the 'conclave' of that release"
               : "has a damaged header: use another copy";
}

// How many of the bytes after the last snapshot are BACKUP_SECURE_MARK, or else 0.
static uint64_t mark_bytes(const struct backup_reader *reader) {
    uint64_t end = backup_stream_offset(reader->header, reader->header->groups);
    uint64_t bytes = min_u64(reader->bytes - end, BACKUP_MARK_BYTES);
    return memcmp((const char *)reader->header + end, BACKUP_SECURE_MARK, bytes) == 0 ? bytes : 0;
}

static const char *find_fault(const struct backup_reader *reader) {
    const struct backup_header *header = reader->header;
    const char *fault = find_header_fault(header, reader->bytes);
    for (uint32_t i = 0; fault == NULL && i < header->groups; i++) {
        uint64_t offset = backup_stream_offset(header, i), bytes = header->streams[i].bytes;
        if (bytes == 0 || bytes > reader->bytes - offset) return "is incomplete: copy it again";
        if (backup_crc(0, (const uint8_t *)header + offset, bytes) != header->streams[i].crc)
            return "is damaged (wrong checksum): use another copy";
    }
    if (fault != NULL) return fault;
    if (mark_bytes(reader) % BACKUP_MARK_BYTES != 0) return "is incomplete: copy it again";
    // Other bytes may follow: tapes and some archives pad a file.
    uint64_t end = backup_stream_offset(header, header->groups) + mark_bytes(reader);
    bool another = reader->bytes - end >= sizeof header->magic &&
                   memcmp((const char *)header + end, BACKUP_MAGIC, sizeof header->magic) == 0;
    return another ? "contains several backups, because one was appended to another: separate them"
                   : NULL;
}

// ---------------------------------------------------------------- reading

static enum recovery_result refuse(enum recovery_result result, const char *why, char *error) {
    snprintf(error, RECOVERY_ERROR, "%s", why);
    return result;
}

static enum recovery_result cannot_read(char *error) {
    enum recovery_result result = errno == ENOENT ? RECOVERY_ABSENT : RECOVERY_FAILED;
    snprintf(error, RECOVERY_ERROR, "cannot be read: %s", strerror(errno));
    return result;
}

enum recovery_result backup_map_file(struct backup_reader *reader, int fd,
                                     char error[RECOVERY_ERROR]) {
    struct stat info;
    if (fstat(fd, &info) != 0) return cannot_read(error);
    if (info.st_size == 0)
        return refuse(RECOVERY_DAMAGED, "is empty: check the command that has written it", error);
    void *memory = mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (memory == MAP_FAILED) return refuse(RECOVERY_FAILED, "does not fit into memory", error);
    *reader = (struct backup_reader){memory, (uint64_t)info.st_size};
    const char *fault = find_fault(reader);
    if (fault == NULL) return RECOVERY_DONE;
    backup_unmap(reader);
    return refuse(RECOVERY_DAMAGED, fault, error);
}

// Copies `bytes` bytes, or fewer if the stream ends.
static bool copy_stream(int from, int to, uint64_t bytes) {
    uint8_t buffer[COPY_BYTES];
    while (bytes > 0) {
        ssize_t got = read(from, buffer, bytes < sizeof buffer ? bytes : sizeof buffer);
        if (got == 0) break;
        if (got > 0 && backup_write_all(to, buffer, (size_t)got))
            bytes -= (uint64_t)got;
        else if (errno == EAGAIN)
            (void)poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, -1);
        else if (errno != EINTR)
            return false;
    }
    return true;
}

// Reads only what the header announces, the mark, and the magic number of a second backup, because
// a stream that is no backup may never end.
static enum recovery_result map_stream(struct backup_reader *reader, int fd, char *error) {
    struct backup_header header;
    int copy = memfd_create("backup", MFD_CLOEXEC);
    if (copy < 0) return cannot_read(error);
    ssize_t got =
        copy_stream(fd, copy, sizeof header) ? pread(copy, &header, sizeof header, 0) : -1;
    bool copied = got >= 0;
    if (copied && find_header_fault(&header, (uint64_t)got) == NULL)
        copied = copy_stream(fd, copy,
                             backup_stream_offset(&header, header.groups) - sizeof header +
                                 BACKUP_MARK_BYTES + sizeof header.magic);
    enum recovery_result result =
        copied ? backup_map_file(reader, copy, error) : cannot_read(error);
    close(copy);
    return result;
}

static enum recovery_result map_input(struct backup_reader *reader, int fd, char *error) {
    struct stat info;
    errno = EBADF; // for the placeholder of a closed standard input
    if (fcntl(fd, F_GETFL) & O_PATH || fstat(fd, &info) != 0) return cannot_read(error);
    if (S_ISDIR(info.st_mode))
        return refuse(RECOVERY_DAMAGED, "is a directory: name the file of the backup", error);
    if (isatty(fd))
        return refuse(RECOVERY_FAILED, "is a terminal: take the backup from a file or a pipe",
                      error);
    bool whole_file = S_ISREG(info.st_mode) && lseek(fd, 0, SEEK_CUR) == 0;
    return (whole_file ? backup_map_file : map_stream)(reader, fd, error);
}

enum recovery_result backup_map(struct backup_reader *reader, const char *path,
                                char error[RECOVERY_ERROR]) {
    if (strcmp(path, BACKUP_STANDARD) == 0) return map_input(reader, STDIN_FILENO, error);
    int fd = open(path, O_RDONLY | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) return cannot_read(error);
    enum recovery_result result = map_input(reader, fd, error);
    close(fd);
    return result;
}

void backup_unmap(struct backup_reader *reader) {
    munmap((void *)(uintptr_t)reader->header, reader->bytes);
}

// ---------------------------------------------------------------- describing

struct backup_origin backup_origin_of(const struct backup_reader *reader) {
    const struct backup_header *header = reader->header;
    if (find_header_fault(header, reader->bytes) != NULL) return (struct backup_origin){0};
    uint64_t bytes = min_u64(header->streams[0].bytes, reader->bytes - sizeof *header);
    return (struct backup_origin){true, header->cluster,
                                  backup_cluster_uid((const uint8_t *)(header + 1), bytes)};
}

void backup_begin_summary(const struct backup_reader *reader, struct backup_summary *summary) {
    const struct backup_header *header = reader->header;
    *summary =
        (struct backup_summary){header->cluster,
                                backup_origin_of(reader).cluster_uid,
                                header->taken_s,
                                reader->bytes,
                                header->groups,
                                .may_be_outdated = header->version == BACKUP_VERSION_OUTDATED,
                                .is_secure = mark_bytes(reader) != 0};
}

bool backup_describe(const struct backup_reader *reader, struct backup_summary *summary,
                     char error[RECOVERY_ERROR]) {
    backup_begin_summary(reader, summary);
    for (uint32_t i = 0; i < summary->groups; i++) {
        if (!backup_describe_group(reader, i, summary, error)) return false;
        summary->is_secure |= summary->group[i].knows_identities;
    }
    return true;
}

enum recovery_result backup_inspect(const char *path, struct backup_summary *summary,
                                    char error[RECOVERY_ERROR]) {
    struct backup_reader reader;
    enum recovery_result result = backup_map(&reader, path, error);
    if (result != RECOVERY_DONE) return result;
    if (!backup_describe(&reader, summary, error)) result = RECOVERY_FAILED;
    backup_unmap(&reader);
    return result;
}
