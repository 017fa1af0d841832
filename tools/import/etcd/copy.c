// Copies etcd's keys to a temporary file, and finds what has changed since. See etcd_import.h.

#include "etcd_import.h"

#define RESTARTS_MAX 3u

static void count_restart_or_fail(struct copy *copy) {
    if (copy->restarts++ == RESTARTS_MAX)
        import_fail(EXIT_COMPACTED, "compacted",
                    "etcd keeps compacting the revision that is being read. Stop its clients, and "
                    "run the command again.");
    import_warn("etcd has compacted the revision that was being read. Reading begins again.");
}

static void on_key(void *context, const struct etcd_key *key) {
    struct copy *copy = context;
    if (key->lease == 0 || leases_want(&copy->leases, copy->source, key->lease)) {
        spool_add(&copy->spool, key);
    } else if (copy->left_out++ < DIFFERENCES_NAMED) {
        g_autofree char *name = shown_name(key->name);
        import_warn("The key '%s' is left out, because etcd does not know its lease. If etcd still "
                    "has the key, put it again without a lease, and repeat the command with "
                    "--overwrite.",
                    name);
    }
}

void copy_create(struct copy *copy, struct import_source *source, struct bytes prefix) {
    *copy = (struct copy){source, prefix};
    for (;; count_restart_or_fail(copy)) {
        copy->left_out = 0;
        copy->spool = spool_open();
        copy->leases = leases_read(source, prefix.length == 0);
        progress_begin("reading keys");
        copy->newest = copy->revision =
            pages_read(&(struct pages){source, prefix, .on_key = on_key, .context = copy});
        if (copy->revision != 0) break;
        copy_free(copy);
    }
    progress_end();
}

void copy_free(struct copy *copy) {
    spool_close(&copy->spool);
    leases_free(&copy->leases);
}

struct stored_key copy_read_stored(struct copy *copy, const struct target *target,
                                   uint64_t offset) {
    struct etcd_key *from = spool_read(&copy->spool, offset);
    struct stored_key key = stored_key_make(target, from->name, from->value);
    key.source = from;
    if (from->lease != 0) key.lease = leases_find(&copy->leases, from->lease)->native;
    return key;
}

// ---------------------------------------------------------------- changes

struct merge {
    struct copy *copy;
    struct differences *differences;
    uint64_t offset; // of the first key of the spool that etcd has not listed yet
};

// Passes the keys of the spool up to this name, or all of them.
static void pass_deleted(struct merge *merge, const struct bytes *name) {
    struct copy *copy = merge->copy;
    while (merge->offset < copy->spool.file.length) {
        g_autofree struct etcd_key *key = spool_read(&copy->spool, merge->offset);
        int order = name != NULL ? bytes_compare(key->name, *name) : -1;
        if (order <= 0) merge->offset = key->next;
        if (order >= 0) return;
        if (key->lease != 0 &&
            lease_has_ended(leases_find(&copy->leases, key->lease), copy->source))
            copy->expired++;
        else
            differences_add(merge->differences, DIFFERENCE_CHANGED, key->name);
    }
}

static void on_present_key(void *context, const struct etcd_key *key) {
    struct merge *merge = context;
    pass_deleted(merge, &key->name);
    if (key->modified > merge->copy->revision)
        differences_add(merge->differences, DIFFERENCE_CHANGED, key->name);
}

void copy_find_changes(struct copy *copy, struct differences *differences) {
    if (pages_newest_revision(copy->source, copy->prefix) == copy->revision) return;
    struct merge merge = {copy, differences};
    const struct pages pages = {copy->source, copy->prefix, true, on_present_key, &merge};
    for (;; count_restart_or_fail(copy)) {
        merge.offset = copy->expired = 0;
        differences_forget(differences, DIFFERENCE_CHANGED);
        progress_begin("reading etcd again");
        copy->newest = pages_read(&pages);
        if (copy->newest != 0) break;
    }
    pass_deleted(&merge, NULL);
    progress_end();
}
