// Writes and reads backup files. See backup_file.h.
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <isa-l/crc64.h>

#include "backup_format.h"

static uint64_t header_crc(const struct backup_header *header) {
    return crc64_ecma_refl(0, (const uint8_t *)header, offsetof(struct backup_header, crc));
}

static uint64_t stream_offset(const struct backup_header *header, uint32_t group) {
    uint64_t offset = sizeof *header;
    for (uint32_t i = 0; i < group; i++) offset += header->streams[i].bytes;
    return offset;
}

// ---------------------------------------------------------------- reading

// NULL: the file is good.
static const char *find_fault(const struct backup_reader *reader) {
    const struct backup_header *header = reader->header;
    if (reader->bytes < sizeof header->magic ||
        memcmp(header->magic, BACKUP_MAGIC, sizeof header->magic) != 0)
        return "is not a backup of Conclave. If it is compressed or was copied as text, use the "
               "original";
    if (reader->bytes < sizeof *header) return "is incomplete: copy it again";
    if (header->version > BACKUP_VERSION)
        return "was written by a later release: use the 'conclave' of that release";
    if (header->crc != header_crc(header) || header->groups == 0 ||
        header->groups > SALVAGE_GROUPS_MAX)
        return "has a damaged header: use another copy";
    for (uint32_t i = 0; i < header->groups; i++) {
        uint64_t offset = stream_offset(header, i), bytes = header->streams[i].bytes;
        if (bytes == 0 || bytes > reader->bytes - offset) return "is incomplete: copy it again";
        if (crc64_ecma_refl(0, (const uint8_t *)header + offset, bytes) != header->streams[i].crc)
            return "is damaged (wrong checksum): use another copy";
    }
    return NULL;
}

enum salvage_result backup_map(struct backup_reader *reader, const char *path,
                               char error[SALVAGE_ERROR]) {
    struct stat info;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &info) != 0) {
        bool absent = errno == ENOENT;
        snprintf(error, SALVAGE_ERROR, "cannot be read: %s", strerror(errno));
        if (fd >= 0) close(fd);
        return absent ? SALVAGE_ABSENT : SALVAGE_FAILED;
    }
    bool plain = S_ISREG(info.st_mode) && info.st_size > 0;
    void *memory =
        plain ? mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    *reader = (struct backup_reader){memory, (uint64_t)info.st_size};
    close(fd);
    if (memory == MAP_FAILED) {
        snprintf(error, SALVAGE_ERROR, "%s",
                 plain ? "does not fit into memory" : "is empty, or is not a regular file");
        return plain ? SALVAGE_FAILED : SALVAGE_DAMAGED;
    }
    const char *fault = find_fault(reader);
    if (fault == NULL) return SALVAGE_DONE;
    snprintf(error, SALVAGE_ERROR, "%s", fault);
    backup_unmap(reader);
    return SALVAGE_DAMAGED;
}

void backup_unmap(struct backup_reader *reader) {
    munmap((void *)(uintptr_t)reader->header, reader->bytes);
}

bool backup_load(const struct backup_reader *reader, uint32_t group, struct salvage_state *state,
                 char error[SALVAGE_ERROR]) {
    const struct backup_header *header = reader->header;
    char why[SALVAGE_ERROR];
    memset(state, 0, sizeof *state);
    if (salvage_load_stream(state, (const uint8_t *)header + stream_offset(header, group),
                            header->streams[group].bytes, why))
        return true;
    snprintf(error, SALVAGE_ERROR, "cannot be loaded: %.360s", why);
    return false;
}

enum salvage_result backup_inspect(const char *path, struct backup_summary *summary,
                                   char error[SALVAGE_ERROR]) {
    struct backup_reader reader;
    enum salvage_result result = backup_map(&reader, path, error);
    if (result != SALVAGE_DONE) return result;
    *summary = (struct backup_summary){reader.header->cluster, reader.header->taken_s, reader.bytes,
                                       reader.header->groups};
    for (uint32_t i = 0; i < summary->groups && result == SALVAGE_DONE; i++) {
        struct salvage_state state;
        if (backup_load(&reader, i, &state, error))
            salvage_describe(&state, &summary->group[i]);
        else
            result = SALVAGE_FAILED;
        salvage_unload(&state);
    }
    backup_unmap(&reader);
    return result;
}

// ---------------------------------------------------------------- writing

struct backup_writer {
    int fd;
    const char *path;
    char temporary[PATH_MAX]; // "": it has been renamed
    struct backup_header header;
};

static bool cannot_write(char *error) {
    snprintf(error, SALVAGE_ERROR, "cannot be written: %s", strerror(errno));
    return false;
}

struct backup_writer *backup_create(const char *path, char error[SALVAGE_ERROR]) {
    struct stat info;
    if (stat(path, &info) == 0 && !S_ISREG(info.st_mode)) {
        snprintf(error, SALVAGE_ERROR, "is not a regular file: give the backup a name of its own");
        return NULL;
    }
    struct backup_writer *writer = calloc(1, sizeof *writer);
    if (writer != NULL) {
        snprintf(writer->temporary, sizeof writer->temporary, "%s.part-XXXXXX", path);
        writer->fd = mkostemp(writer->temporary, O_CLOEXEC);
        writer->path = path;
        writer->header.taken_s = time(NULL);
        if (writer->fd >= 0) return writer;
    }
    (void)cannot_write(error);
    free(writer);
    return NULL;
}

static bool write_at(int fd, uint64_t offset, const void *bytes, size_t length) {
    for (size_t done = 0; done < length;) {
        ssize_t wrote =
            pwrite(fd, (const uint8_t *)bytes + done, length - done, (off_t)(offset + done));
        if (wrote <= 0) return false;
        done += (size_t)wrote;
    }
    return true;
}

bool backup_write(struct backup_writer *writer, uint32_t group, uint64_t offset, const void *bytes,
                  size_t length, char error[SALVAGE_ERROR]) {
    struct backup_header *header = &writer->header;
    header->groups = group + 1;
    header->streams[group].bytes = offset + length;
    header->streams[group].crc =
        crc64_ecma_refl(offset == 0 ? 0 : header->streams[group].crc, bytes, length);
    return write_at(writer->fd, stream_offset(header, group) + offset, bytes, length) ||
           cannot_write(error);
}

static bool sync_directory_of(char *path) {
    int fd = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = fd >= 0 && (fsync(fd) == 0 || errno == EINVAL);
    if (fd >= 0) close(fd);
    return synced;
}

bool backup_finish(struct backup_writer *writer, uint64_t cluster, struct backup_summary *summary,
                   char error[SALVAGE_ERROR]) {
    struct backup_header *header = &writer->header;
    memcpy(header->magic, BACKUP_MAGIC, sizeof header->magic);
    header->version = BACKUP_VERSION;
    header->cluster = cluster;
    header->crc = header_crc(header);
    if (!write_at(writer->fd, 0, header, sizeof *header) ||
        ftruncate(writer->fd, (off_t)stream_offset(header, header->groups)) != 0 ||
        fsync(writer->fd) != 0)
        return cannot_write(error);
    if (backup_inspect(writer->temporary, summary, error) != SALVAGE_DONE) return false;
    if (rename(writer->temporary, writer->path) != 0) return cannot_write(error);
    bool synced = sync_directory_of(writer->temporary) || cannot_write(error);
    writer->temporary[0] = 0;
    return synced;
}

void backup_close(struct backup_writer *writer) {
    close(writer->fd);
    if (writer->temporary[0] != 0) unlink(writer->temporary);
    free(writer);
}
