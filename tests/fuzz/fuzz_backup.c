// Any bytes as a backup file. The checksums are corrected first, so that the fuzzer gets past them. The
// snapshots in an accepted file must lie within it; fuzz_machine.c tests what they contain. The same bytes
// are also read as a local backup.
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <isa-l/crc64.h>

#include "backup_parts.h"
#include "backup_reader.h"
#include "fuzz.h"

static void correct_checksums(struct backup_header *header, const uint8_t *data, size_t size) {
    uint64_t offset = sizeof *header;
    for (uint32_t i = 0; i < RECOVERY_GROUPS_MAX && header->streams[i].bytes <= size - offset;
         i++) {
        header->streams[i].crc = crc64_ecma_refl(0, data + offset, header->streams[i].bytes);
        offset += header->streams[i].bytes;
    }
    header->crc = backup_header_crc(header);
}

static void read_parts(const uint8_t *data, size_t size) {
    const struct backup_parts parts = backup_split(data, size);
    struct backup_entry entry;
    MUST(parts.head.snapshot.bytes <= size && parts.head.snapshot.bytes + parts.head.log.bytes ==
                                                  size - (size_t)(parts.snapshot - data));
    (void)backup_cluster_uid(data, size);
    for (uint64_t offset = 0; backup_next_entry(&parts, &offset, &entry);)
        MUST(offset <= parts.head.log.bytes && entry.head.length <= sizeof entry.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct backup_header header;
    struct backup_reader reader;
    char error[RECOVERY_ERROR] = "";
    read_parts(data, size);
    int fd = memfd_create("backup", 0);
    MUST(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    if (size >= sizeof header) {
        correct_checksums(memcpy(&header, data, sizeof header), data, size);
        MUST(pwrite(fd, &header, sizeof header, 0) == (ssize_t)sizeof header);
    }
    if (backup_map_file(&reader, fd, error) == RECOVERY_DONE) {
        for (uint32_t i = 0; i < reader.header->groups; i++)
            MUST(reader.header->streams[i].bytes <= size &&
                 backup_stream_offset(reader.header, i + 1) <= size);
        backup_begin_summary(&reader, &(struct backup_summary){});
        MUST(backup_origin_of(&reader).is_backup);
        backup_unmap(&reader);
    } else {
        MUST(error[0] != 0);
    }
    close(fd);
    return 0;
}
