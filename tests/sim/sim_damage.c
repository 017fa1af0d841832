// Damaged sectors, and sectors that are unreadable until they are written again. The ledger records
// which damage leaves no trace.
#include <string.h>

#include "sim_disk.h"

// Is all its data in the first sector of each block?
static bool is_small(const struct sim_file *f) {
    return strcmp(f->name, "hard-state") == 0 || strcmp(f->name, "log-end") == 0 ||
           strcmp(f->name, "members") == 0;
}

// Chooses a place: mostly in the log, sometimes in a snapshot or in one of the small files.
static struct sim_file *pick_place(struct sim_disk *d, uint64_t *offset) {
    uint64_t kind = sim_draw(d->sim, 10);
    for (uint32_t tries = 0; tries < 400; tries++) {
        struct sim_file *f = &d->on.files[sim_draw(d->sim, DISK_FILES_MAX)];
        bool small = is_small(f);
        bool wanted = kind < 6 ? is_log(f) : kind < 9 ? is_snapshot(f) : small;
        if (!wanted || f->size < STORE_BLOCK) continue;
        *offset = sim_draw(d->sim, f->size / SIM_SECTOR) * SIM_SECTOR;
        if (small) *offset -= *offset % STORE_BLOCK; // the rest of the block is padding
        uint8_t sector[SIM_SECTOR];
        (void)sim_file_read(f, *offset, sector, SIM_SECTOR);
        for (uint32_t i = 0; i < SIM_SECTOR; i++)
            if (sector[i] != 0) return f;
    }
    return NULL;
}

static void damage_sector(struct sim_disk *d, struct sim_file *f, uint64_t offset, bool rot) {
    uint8_t sector[SIM_SECTOR];
    (void)sim_file_read(f, offset, sector, SIM_SECTOR);
    uint64_t how = sim_draw(d->sim, 3);
    uint32_t struck = (uint32_t)sim_draw(d->sim, sizeof(struct hard_state_block));
    sim_trace(d->sim, "node %u: sector at %lu of %s %s", d->machine->id, (unsigned long)offset,
              f->name, rot ? "rots" : "cannot be read any more");
    d->on.faulty = d->on.damaged = true;
    if (!rot) {
        ledger_unreadable(&d->on.ledger, f->name, offset);
        uint32_t i = (uint32_t)sim_draw(d->sim, UNREADABLE_MAX);
        d->on.unreadable[i].file = disk_place(d, f);
        d->on.unreadable[i].offset = offset;
    } else if (how == 0) { // at the front, where every block has important data
        sector[struck] ^= (uint8_t)(1u << sim_draw(d->sim, 8));
    } else {
        for (uint32_t i = 0; i < SIM_SECTOR; i++)
            sector[i] = how == 1 ? 0 : (uint8_t)sim_draw(d->sim, 256);
    }
    if (rot) sim_file_write(f, offset, sector, SIM_SECTOR);
}

bool sim_disk_damage(struct disk *disk, bool rot) {
    struct sim_disk *d = (struct sim_disk *)disk;
    uint64_t offset;
    struct sim_file *f = pick_place(d, &offset);
    if (f == NULL || d->doomed) return false;
    struct sim_ledger before = d->on.ledger;
    // An unreadable sector is a trace in itself, but it may have been the evidence of other damage.
    if (rot)
        ledger_damaged(&d->on.ledger, f->name, offset, SIM_SECTOR);
    else
        ledger_unreadable(&d->on.ledger, f->name, offset);
    if (d->machine->node == NULL && ledger_blind(&d->on.ledger)) { // a crash could not be prevented
        d->on.ledger = before;
        return false;
    }
    damage_sector(d, f, offset, rot);
    sim_damage_done(d->sim, d->machine);
    return true;
}

// The range of entries in the batch that begins there. False: none begins there.
static bool entries_at(const struct sim_file *f, uint64_t offset, struct sim_disk_range *range) {
    struct wal_batch_header header;
    (void)sim_file_read(f, offset, &header, sizeof header);
    if (header.magic != WAL_MAGIC || header.entries == 0) return false;
    *range = (struct sim_disk_range){header.first_index, header.first_index + header.entries - 1};
    return true;
}

bool sim_disk_damage_apart(struct disk *disk, bool rot, bool spare_newest,
                           struct sim_disk_range *ranges, uint32_t count) {
    struct sim_disk *d = (struct sim_disk *)disk;
    uint32_t segment;
    uint64_t newest;
    spare_newest = spare_newest && ledger_newest(&d->on.ledger, false, &segment, &newest);
    for (uint32_t tries = 0; tries < 400; tries++) {
        struct sim_file *f = &d->on.files[sim_draw(d->sim, DISK_FILES_MAX)];
        if (!is_log(f) || f->size < STORE_BLOCK) continue;
        uint64_t offset = sim_draw(d->sim, f->size / STORE_BLOCK) * STORE_BLOCK;
        bool apart = entries_at(f, offset, &ranges[count]) &&
                     !(spare_newest && offset == newest && f == disk_file(d, segment));
        for (uint32_t i = 0; i < count && apart; i++)
            apart = ranges[count].to < ranges[i].from || ranges[count].from > ranges[i].to;
        if (!apart) continue;
        struct sim_ledger before = d->on.ledger;
        ledger_damaged(&d->on.ledger, f->name, offset, SIM_SECTOR);
        if (!ledger_blind(&d->on.ledger)) {
            damage_sector(d, f, offset, rot);
            return true;
        }
        d->on.ledger = before;
    }
    return false;
}

// Is the batch part of the log, with none of its entries written again since?
static bool is_final(const struct sim_disk *d, const struct wal_batch_header *batch) {
    struct wal_batch_header other;
    for (const struct sim_file *f = d->on.files; f < d->on.files + DISK_FILES_MAX; f++)
        for (uint64_t at = 0; is_log(f) && at + STORE_BLOCK <= f->size; at += STORE_BLOCK) {
            (void)sim_file_read(f, at, &other, sizeof other);
            bool later =
                other.boot_count > batch->boot_count ||
                (other.boot_count == batch->boot_count && other.sequence > batch->sequence);
            if (other.magic == WAL_MAGIC && later &&
                other.first_index < batch->first_index + batch->entries)
                return false;
        }
    return true;
}

bool sim_disk_damage_entry(struct disk *disk, uint64_t index, bool rot, sim_batch_fn allowed,
                           void *context) {
    struct sim_disk *d = (struct sim_disk *)disk;
    struct wal_batch_header header;
    uint32_t segment;
    uint64_t newest;
    if (!ledger_newest(&d->on.ledger, false, &segment, &newest)) return false;
    for (struct sim_file *f = d->on.files; f < d->on.files + DISK_FILES_MAX; f++)
        for (uint64_t at = 0; is_log(f) && at + STORE_BLOCK <= f->size; at += STORE_BLOCK) {
            (void)sim_file_read(f, at, &header, sizeof header);
            if (header.magic != WAL_MAGIC || index - header.first_index >= header.entries ||
                !is_final(d, &header))
                continue;
            struct sim_batch batch = {{header.first_index, header.first_index + header.entries - 1},
                                      header.term,
                                      at == newest && f == disk_file(d, segment)};
            struct sim_ledger before = d->on.ledger;
            ledger_damaged(&d->on.ledger, f->name, at, SIM_SECTOR);
            bool struck = !ledger_blind(&d->on.ledger) && allowed(context, &batch);
            if (struck)
                damage_sector(d, f, at, rot);
            else
                d->on.ledger = before;
            return struck;
        }
    return false;
}

bool sim_disk_damage_newest(struct disk *disk, bool rot) {
    struct sim_disk *d = (struct sim_disk *)disk;
    uint32_t segment;
    uint64_t offset;
    if (d->doomed || ledger_blind(&d->on.ledger) ||
        !ledger_newest(&d->on.ledger, rot, &segment, &offset))
        return false;
    struct sim_file *f = disk_file(d, segment);
    if (rot) ledger_damaged(&d->on.ledger, f->name, offset, SIM_SECTOR);
    damage_sector(d, f, offset, rot);
    return true;
}

uint64_t sim_disk_peek(struct disk *disk, const char *name, void *buffer, uint32_t bytes) {
    const struct sim_file *f = disk_named((struct sim_disk *)disk, name);
    if (f == NULL) return 0;
    return sim_file_read(f, 0, buffer, bytes < f->size ? bytes : (uint32_t)f->size);
}

void sim_disk_poke(struct disk *disk, const char *name, uint64_t offset, uint8_t byte) {
    struct sim_disk *d = (struct sim_disk *)disk;
    sim_file_write(disk_named(d, name), offset, &byte, 1);
    d->on.faulty = d->on.damaged = true;
}

uint64_t sim_disk_snapshot_index(struct disk *disk) {
    struct snapshot_file_header header;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) {
        const struct sim_file *f = &((struct sim_disk *)disk)->on.files[i];
        for (uint64_t at = 0; is_snapshot(f) && at + STORE_BLOCK <= f->size; at += STORE_BLOCK) {
            (void)sim_file_read(f, at, &header, sizeof header);
            if (header.magic == SNAPSHOT_MAGIC && header.index > highest) highest = header.index;
        }
    }
    return highest;
}
