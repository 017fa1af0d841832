// Makes sure that overwriting a file needs no new space. On XFS and Btrfs, `cp` (a reflink),
// snapshots and deduplication share blocks, and the first write to such a block needs a new one.
#include "disk_internal.h"

#include <limits.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "logging.h"
#include "store_internal.h"

#define EXTENTS      64u         // for each question to the file system
#define SPARE_BYTES  (16u << 20) // unsharing leaves so much free
#define ZFS_MAGIC    0x2fc12fc1u
#define BCACHE_MAGIC 0xca451a4eu

static uint32_t type_of(int fd) {
    struct statfs system;
    return fstatfs(fd, &system) == 0 ? (uint32_t)system.f_type : 0;
}

void disk_blocks_keep_in_place(int fd) {
    int flags = 0;
    if (type_of(fd) != BTRFS_SUPER_MAGIC || ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags); // disk_examine() finds out if this has failed
}

// 0 also if the file system does not tell.
static uint64_t shared_bytes(int fd) {
    union {
        struct fiemap map;
        uint8_t room[sizeof(struct fiemap) + EXTENTS * sizeof(struct fiemap_extent)];
    } answer = {.room = {0}};
    struct fiemap *map = &answer.map;
    uint64_t shared = 0, at = 0;
    do {
        *map = (struct fiemap){
            .fm_start = at, .fm_length = FIEMAP_MAX_OFFSET - at, .fm_extent_count = EXTENTS};
        if (ioctl(fd, FS_IOC_FIEMAP, map) != 0) break;
        for (uint32_t i = 0; i < map->fm_mapped_extents; i++) {
            const struct fiemap_extent *extent = &map->fm_extents[i];
            if (extent->fe_flags & FIEMAP_EXTENT_SHARED) shared += extent->fe_length;
            at = extent->fe_logical + extent->fe_length;
        }
    } while (map->fm_mapped_extents == EXTENTS);
    return shared;
}

// XFS copies through the page cache, so the blocks are the file's own only after a sync.
bool disk_blocks_unshare(int fd, const char *directory) {
    struct statfs system;
    struct stat file;
    if (fstatfs(fd, &system) != 0 || (uint32_t)system.f_type == BTRFS_SUPER_MAGIC) return false;
    uint64_t shared = shared_bytes(fd);
    if (shared == 0 || fstat(fd, &file) != 0 ||
        (uint64_t)system.f_bavail * (uint64_t)system.f_bsize < shared + SPARE_BYTES)
        return false;
    if (shared >= 1u << 20)
        log_line(LEVEL_INFO, "preparing %s: copying %llu MiB that a file shares with its copy",
                 directory, (unsigned long long)(shared >> 20));
    if (fallocate(fd, FALLOC_FL_UNSHARE_RANGE | FALLOC_FL_KEEP_SIZE, 0, file.st_size) == 0)
        (void)fdatasync(fd);
    return true;
}

static enum disk_weakness examine_file(int fd) {
    int flags = 0;
    if (type_of(fd) == BTRFS_SUPER_MAGIC && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 &&
        !(flags & FS_NOCOW_FL))
        return DISK_COPIES_ON_WRITE;
    return shared_bytes(fd) > 0 ? DISK_SHARES_BLOCKS : DISK_SOUND;
}

static enum disk_weakness examine_log(int directory_fd) {
    enum disk_weakness weakness = DISK_SOUND;
    for (uint32_t i = 0; i < STORE_SEGMENTS_MAX && weakness == DISK_SOUND; i++) {
        char name[16];
        snprintf(name, sizeof name, WAL_SEGMENT_NAME, i);
        int fd = openat(directory_fd, name, O_RDONLY | O_CLOEXEC);
        if (fd < 0) break;
        weakness = examine_file(fd);
        close(fd);
    }
    return weakness;
}

// The kernel names such a device ramN or zramN.
static bool is_on_ram_disk(int fd) {
    char path[48], device[PATH_MAX] = "";
    struct stat info;
    if (fstat(fd, &info) != 0) return false;
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u", major(info.st_dev), minor(info.st_dev));
    return readlink(path, device, sizeof device - 1) > 0 &&
           (strstr(device, "/block/ram") != NULL || strstr(device, "/block/zram") != NULL);
}

struct disk_findings disk_examine(const char *directory) {
    static const struct {
        uint32_t type;
        struct disk_findings findings;
    } known[] = {{TMPFS_MAGIC, {DISK_IN_MEMORY, "tmpfs"}},
                 {RAMFS_MAGIC, {DISK_IN_MEMORY, "ramfs"}},
                 {HUGETLBFS_MAGIC, {DISK_IN_MEMORY, "hugetlbfs"}},
                 {ZFS_MAGIC, {DISK_COPIES_ON_WRITE, "ZFS"}},
                 {BCACHE_MAGIC, {DISK_COPIES_ON_WRITE, "bcachefs"}},
                 {NILFS_SUPER_MAGIC, {DISK_COPIES_ON_WRITE, "NILFS"}},
                 {BTRFS_SUPER_MAGIC, {DISK_SOUND, "Btrfs"}},
                 {XFS_SUPER_MAGIC, {DISK_SOUND, "XFS"}}};
    struct disk_findings findings = {DISK_UNKNOWN, "the file system"};
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return findings;
    uint32_t type = type_of(fd);
    findings.weakness = DISK_SOUND;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i].type == type) findings = known[i].findings;
    if (is_on_ram_disk(fd)) findings = (struct disk_findings){DISK_IN_MEMORY, "a RAM disk"};
    if (findings.weakness == DISK_SOUND) findings.weakness = examine_log(fd);
    close(fd);
    return findings;
}
