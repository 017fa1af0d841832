// Writes backup files. See backup_file.h.

#include "backup_reader.h"
#include "recovery_internal.h"

struct backup_writer {
    struct backup_output output;
    int file;                // the backup, with header.groups complete groups
    int received;            // what a node has sent of the next group
    uint64_t received_bytes; // 0: none has arrived
    struct backup_header header;
    enum backup_version version;
    bool is_secure;
};

struct backup_writer *backup_create(const char *path, bool may_be_outdated, bool is_secure,
                                    char error[RECOVERY_ERROR]) {
    struct backup_writer *writer = calloc(1, sizeof *writer);
    if (writer == NULL) (void)backup_cannot_write(error);
    if (writer == NULL || !backup_output_open(&writer->output, path, error)) {
        free(writer);
        return NULL;
    }
    writer->version = may_be_outdated ? BACKUP_VERSION_OUTDATED : BACKUP_VERSION_USUAL;
    writer->is_secure = is_secure;
    writer->header.taken_s = time(NULL);
    writer->file = backup_output_scratch(&writer->output, error);
    writer->received = backup_output_scratch(&writer->output, error);
    if (writer->file >= 0 && writer->received >= 0) return writer;
    backup_close(writer);
    return NULL;
}

void backup_close(struct backup_writer *writer) {
    if (writer->file >= 0) close(writer->file);
    if (writer->received >= 0) close(writer->received);
    backup_output_close(&writer->output);
    free(writer);
}

static bool write_at(int fd, uint64_t offset, const void *bytes, size_t length, char *error) {
    return (lseek(fd, (off_t)offset, SEEK_SET) >= 0 && backup_write_all(fd, bytes, length)) ||
           backup_cannot_write(error);
}

static bool append_to_group(void *context, const void *bytes, size_t length, char *error) {
    struct backup_writer *writer = context;
    struct backup_header *header = &writer->header;
    struct backup_stream *stream = &header->streams[header->groups];
    uint64_t offset = backup_stream_offset(header, header->groups) + stream->bytes;
    stream->crc = backup_crc(stream->crc, bytes, length);
    stream->bytes += length;
    return write_at(writer->file, offset, bytes, length, error);
}

static bool finish_group(struct backup_writer *writer, char *error) {
    void *stream = mmap(NULL, writer->received_bytes, PROT_READ, MAP_PRIVATE, writer->received, 0);
    if (stream == MAP_FAILED) return backup_cannot_write(error);
    bool done = backup_condense(stream, writer->received_bytes, append_to_group, writer, error);
    munmap(stream, writer->received_bytes);
    writer->header.groups++;
    writer->received_bytes = 0;
    return done && (ftruncate(writer->received, 0) == 0 || backup_cannot_write(error));
}

bool backup_write(struct backup_writer *writer, uint32_t group, uint64_t offset, const void *bytes,
                  size_t length, char error[RECOVERY_ERROR]) {
    if (group > writer->header.groups && !finish_group(writer, error)) return false;
    writer->received_bytes = offset + length;
    return write_at(writer->received, offset, bytes, length, error);
}

// False: see errno. A missing or empty file is no backup.
static bool read_origin(const char *path, struct backup_origin *origin) {
    struct stat info = {};
    *origin = (struct backup_origin){};
    int fd = open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno == ENOENT;
    void *memory = fstat(fd, &info) != 0 ? MAP_FAILED
                   : info.st_size == 0
                       ? NULL
                       : mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    if (memory == NULL || memory == MAP_FAILED) return memory == NULL;
    struct backup_reader reader = {memory, (uint64_t)info.st_size};
    *origin = backup_origin_of(&reader);
    backup_unmap(&reader);
    return true;
}

// A cluster that was founded again, restored or recovered has the same id, but another UID.
static enum recovery_result check_older_file(const struct backup_output *output,
                                             struct backup_origin ours, char *error) {
    struct backup_origin older;
    if (output->stream >= 0) return RECOVERY_DONE;
    if (!read_origin(output->path, &older)) {
        snprintf(error, RECOVERY_ERROR,
                 "was not replaced, because it cannot be read to see whose backup it is: %s",
                 strerror(errno));
        return RECOVERY_FAILED;
    }
    bool has_our_uid = older.cluster_uid == ours.cluster_uid || older.cluster_uid == 0;
    if (!older.is_backup || (older.cluster == ours.cluster && has_our_uid)) return RECOVERY_DONE;
    snprintf(error, RECOVERY_ERROR,
             "is a backup of another cluster, and was not replaced. %sTo save this cluster, choose "
             "another name, or move that file away",
             older.cluster == ours.cluster
                 ? "This one has the same id, but was founded, restored or recovered separately. "
                   "If it should have that data, the file may be the only copy. "
                 : "");
    return RECOVERY_REFUSED;
}

static enum recovery_result check_and_deliver(struct backup_writer *writer,
                                              const struct backup_reader *reader,
                                              struct backup_summary *summary, char *error) {
    if (!backup_describe(reader, summary, error)) return RECOVERY_FAILED;
    enum recovery_result result =
        check_older_file(&writer->output, backup_origin_of(reader), error);
    if (result != RECOVERY_DONE) return result;
    return backup_output_deliver(&writer->output, writer->file, reader->header, reader->bytes,
                                 error)
               ? RECOVERY_DONE
               : RECOVERY_FAILED;
}

enum recovery_result backup_finish(struct backup_writer *writer, uint64_t cluster,
                                   struct backup_summary *summary, char error[RECOVERY_ERROR]) {
    struct backup_header *header = &writer->header;
    struct backup_reader reader;
    if (!finish_group(writer, error)) return RECOVERY_FAILED;
    backup_complete_header(header, cluster, writer->version);
    if (!write_at(writer->file, 0, header, sizeof *header, error) ||
        !write_at(writer->file, backup_stream_offset(header, header->groups), BACKUP_SECURE_MARK,
                  writer->is_secure ? BACKUP_MARK_BYTES : 0, error) ||
        backup_map_file(&reader, writer->file, error) != RECOVERY_DONE)
        return RECOVERY_FAILED;
    enum recovery_result result = check_and_deliver(writer, &reader, summary, error);
    backup_unmap(&reader);
    return result;
}
