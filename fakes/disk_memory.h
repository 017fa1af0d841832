// A disk in memory, for tests. The test can read and change every byte, and decides what happens to
// each submitted operation: it finishes, in any order, or is interrupted, or is lost.
#ifndef CONCLAVE_TEST_DISK_MEMORY_H
#define CONCLAVE_TEST_DISK_MEMORY_H

#include <stddef.h>

#include "disk.h"

struct disk *disk_memory_create(void);
void disk_memory_destroy(struct disk *disk);

// The bytes of a file, to read or to damage them. NULL: the file was never opened. A file shorter
// than `size` is extended with zeros.
uint8_t *disk_memory_file(struct disk *disk, uint32_t file, uint64_t size);
void disk_memory_erase(struct disk *disk); // removes all files
// Cut a file to `size` bytes, remove it, or exchange it with one of another disk.
void disk_memory_truncate(struct disk *disk, uint32_t file, uint64_t size);
void disk_memory_remove(struct disk *disk, uint32_t file);
void disk_memory_swap(struct disk *disk, uint32_t file, struct disk *other, uint32_t with);

// The result of disk_ops.identity. A new number means that the files were copied or restored.
void disk_memory_set_identity(struct disk *disk, uint64_t identity);

uint32_t disk_memory_pending(const struct disk *disk);
uint32_t disk_memory_pending_file(const struct disk *disk, uint32_t which);
// Finishes a pending operation (0: the oldest). The next poll reports it.
void disk_memory_land(struct disk *disk, uint32_t which);
// Interrupts a write, as a power failure does: only these bytes reach the file, and nothing is
// reported.
void disk_memory_tear(struct disk *disk, uint32_t which, uint32_t from, uint32_t to);
void disk_memory_fail(struct disk *disk, uint32_t which, int32_t result); // changes nothing
void disk_memory_land_all(struct disk *disk);
void disk_memory_crash(struct disk *disk); // loses all pending operations
// Writes that extend a file fail with -ENOSPC.
void disk_memory_set_full(struct disk *disk, bool full);
// Reads of this block fail with -EIO. UINT64_MAX: all reads work.
void disk_memory_unreadable(struct disk *disk, uint32_t file, uint64_t offset);

// disk_memory_rollback() restores the files as they were at a point. It does not undo changes that
// tests made through disk_memory_file(). Pending operations are lost, as in a crash.
size_t disk_memory_point(struct disk *disk);
void disk_memory_rollback(struct disk *disk, size_t point);

#define DISK_SECTOR 512u // devices write a sector completely or not at all
struct disk_memory_sector {
    uint32_t operation; // the pending write that it belongs to
    uint32_t file;
    uint64_t offset;
    uint8_t bytes[DISK_SECTOR];
};
// The sectors that pending writes will change. After a crash, each of them may have its old or its
// new content, independently of the others. Sectors whose content stays the same are left out.
uint32_t disk_memory_unsynced(const struct disk *disk, struct disk_memory_sector *out,
                              uint32_t max);
void disk_memory_put_sector(struct disk *disk, const struct disk_memory_sector *sector);

// Plans a power failure during a blocking write. The next `after_writes` blocking writes succeed.
// Of the one after them, only `sectors` (a bit for each of the first eight) reach the disk. From
// then on, all calls fail with -EIO. UINT32_MAX: no power failure.
void disk_memory_cut_power(struct disk *disk, uint32_t after_writes, uint8_t sectors);
// The number of blocking writes since then, and the sectors that the interrupted one would have
// changed.
uint32_t disk_memory_blocking_writes(const struct disk *disk);
uint8_t disk_memory_cut_sectors(const struct disk *disk);

#endif
