// Lost, cut, exchanged and restored files and disks: a device fails, an operator makes a mistake,
// or a backup or a virtual machine's snapshot replaces a data directory. The disk's machine is down
// meanwhile.
//
// Each file has its own number, like an inode. It stays while the file stays in place, and changes
// when the file is copied or restored. The directory's identity (disk_ops.identity) changes when a
// node finds a number that it has not seen and did not create itself.
#include <stdlib.h>

#include "sim_disk.h"

static void clear(struct sim_platter *platter) {
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) sim_file_clear(&platter->files[i]);
    memset(platter, 0, sizeof *platter);
}

static void copy(struct sim_platter *to, const struct sim_platter *from) {
    clear(to);
    *to = *from;
    memset(to->files, 0, sizeof to->files);
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++)
        if (from->files[i].name[0] != 0) sim_file_copy(&to->files[i], &from->files[i]);
}

static void renumber(struct sim_disk *d) {
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) d->on.files[i].inode = ++d->sim->inodes;
}

uint64_t sim_disk_identity(struct disk *disk) {
    struct sim_disk *d = (struct sim_disk *)disk;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++) {
        struct sim_file *f = &d->on.files[i];
        if (is_scratch(f) || f->inode == f->known) continue;
        f->known = f->inode;
        d->on.identity = ++d->sim->inodes;
    }
    return d->on.identity != 0 ? d->on.identity : 1;
}

void sim_disk_empty(struct disk *disk) {
    clear(&((struct sim_disk *)disk)->on);
}

void sim_disk_remember(struct disk *disk) {
    struct sim_disk *d = (struct sim_disk *)disk;
    if (d->copy == NULL) d->copy = calloc(1, sizeof *d->copy);
    copy(d->copy, &d->on);
}

bool sim_disk_remembers(const struct disk *disk) {
    return ((const struct sim_disk *)disk)->copy != NULL;
}

void sim_disk_set_back(struct disk *disk, bool in_place) {
    struct sim_disk *d = (struct sim_disk *)disk;
    copy(&d->on, d->copy);
    if (!in_place) renumber(d);
}

void sim_disk_copy(struct disk *to, const struct disk *from) {
    copy(&((struct sim_disk *)to)->on, &((const struct sim_disk *)from)->on);
    sim_disk_move(to);
}

void sim_disk_move(struct disk *disk) {
    renumber((struct sim_disk *)disk);
}

void sim_disk_exchange(struct disk *a, struct disk *b) {
    struct sim_disk *one = (struct sim_disk *)a, *other = (struct sim_disk *)b;
    struct sim_platter *spare = malloc(sizeof *spare);
    memcpy(spare, &one->on, sizeof *spare);
    memcpy(&one->on, &other->on, sizeof *spare);
    memcpy(&other->on, spare, sizeof *spare);
    free(spare);
}

void sim_disk_drop_copy(struct disk *disk) {
    struct sim_disk *d = (struct sim_disk *)disk;
    if (d->copy != NULL) clear(d->copy);
    free(d->copy);
    d->copy = NULL;
}

void sim_disk_forget(struct disk *disk) {
    sim_disk_empty(disk);
    sim_disk_drop_copy(disk);
}

// ---------------------------------------------------------------- single files

bool sim_disk_some_file(const struct disk *disk, char name[64]) {
    const struct sim_disk *d = (const struct sim_disk *)disk;
    for (uint32_t tries = 0; tries < 1000; tries++) {
        const struct sim_file *f = &d->on.files[sim_draw(d->sim, DISK_FILES_MAX)];
        if (f->name[0] == 0 || is_scratch(f)) continue;
        memcpy(name, f->name, sizeof f->name);
        return true;
    }
    return false;
}

// Nothing after `size` can be read or proves anything.
static void forget(struct sim_disk *d, const struct sim_file *f, uint64_t size) {
    ledger_gone(&d->on.ledger, f->name, size);
    for (uint32_t i = 0; i < UNREADABLE_MAX; i++)
        if (d->on.unreadable[i].file == disk_place(d, f) && d->on.unreadable[i].offset >= size)
            d->on.unreadable[i].file = 0;
}

bool sim_disk_lose_file(struct disk *disk, const char *name) {
    struct sim_disk *d = (struct sim_disk *)disk;
    struct sim_file *f = disk_named(d, name);
    if (f == NULL) return false;
    d->on.faulty = true;
    forget(d, f, 0);
    sim_file_clear(f);
    return true;
}

bool sim_disk_cut_file(struct disk *disk, const char *name, uint64_t size) {
    struct sim_disk *d = (struct sim_disk *)disk;
    struct sim_file *f = disk_named(d, name);
    if (f == NULL || size >= f->size) return false;
    d->on.faulty = true;
    forget(d, f, size);
    sim_file_cut(f, size);
    return true;
}

uint64_t sim_disk_file_size(struct disk *disk, const char *name) {
    const struct sim_file *f = disk_named((struct sim_disk *)disk, name);
    return f != NULL ? f->size : 0;
}

// `from` replaces the disk's own file of that name. In place: the old file was overwritten.
static bool take_file(struct sim_disk *d, const struct sim_platter *from, const char *name,
                      bool in_place) {
    struct sim_file *f = disk_named(d, name);
    const struct sim_file *other = NULL;
    for (uint32_t i = 0; i < DISK_FILES_MAX; i++)
        if (strcmp(from->files[i].name, name) == 0) other = &from->files[i];
    if (f == NULL || other == NULL) return false;
    uint64_t known = f->known, inode = in_place ? f->inode : ++d->sim->inodes;
    d->on.faulty = true;
    forget(d, f, 0);
    sim_file_copy(f, other);
    f->inode = inode;
    f->known = known;
    return true;
}

bool sim_disk_take_others_file(struct disk *disk, const struct disk *other, const char *name,
                               bool in_place) {
    return take_file((struct sim_disk *)disk, &((const struct sim_disk *)other)->on, name,
                     in_place);
}

bool sim_disk_set_back_file(struct disk *disk, const char *name, bool in_place) {
    struct sim_disk *d = (struct sim_disk *)disk;
    if (d->copy == NULL || !take_file(d, d->copy, name, in_place)) return false;
    ledger_set_back(&d->on.ledger, &d->copy->ledger, name);
    return true;
}
