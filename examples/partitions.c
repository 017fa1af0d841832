// Work partitioning: divides eight partitions evenly among all running processes. Only one process
// at a time works on a partition.
//
//     ./partitions ann & ./partitions bob &
//
// The processes form a group. A partition belongs to the member with the index (partition %
// members) in the list of members. The processes don't see changes of that list at the same moment,
// so each partition is also a lock: its new owner waits until the old owner has released it.
//
// After any error the program exits, and closing its lease releases all its partitions. Start it
// again.
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PARTITIONS 8

// Finds our index in the first page of the list of members, and the number of members.
// CONCLAVE_NOT_FOUND: our lease has ended.
static enum conclave_status find_place(conclave_t *c, const char *me, uint32_t *place,
                                       uint64_t *members) {
    const struct conclave_list_options options = {CONCLAVE_NAMED("resizers/"),
                                                  .flags = CONCLAVE_READ_NO_VALUES};
    const struct conclave_result *page;
    enum conclave_status status = conclave_keys_list(c, &options, &page);
    if (status == CONCLAVE_OK) {
        *members = page->count;
        for (*place = 0; *place < page->listed; ++*place) {
            if (strcmp(page->entries[*place].name + strlen("resizers/"), me) == 0) break;
        }
        if (*place == page->listed) status = CONCLAVE_NOT_FOUND;
    }
    conclave_free(page);
    return status;
}

// Releases partitions that now belong to others, and acquires ours. CONCLAVE_QUEUED: another
// process still holds one of ours.
static enum conclave_status share_out(conclave_t *c, const char *me, uint64_t lease, char *mine) {
    static struct conclave_grant grants[PARTITIONS];
    const struct conclave_grant_options lock = {.lease = lease};
    uint64_t members = 0;
    uint32_t place = 0;
    bool settled = true;
    enum conclave_status status = find_place(c, me, &place, &members);
    for (unsigned i = 0; i < PARTITIONS && status == CONCLAVE_OK; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "resize-partition/%u", i);
        bool ours = i % members == place, held = conclave_grant_held(&grants[i]);
        if (held && !ours) status = conclave_grant_release(&grants[i]);
        if (!held && ours) status = conclave_grant_acquire(c, name, &lock, &grants[i]);
        if (status == CONCLAVE_WOULD_BLOCK) {
            settled = false;
            status = CONCLAVE_OK;
        } else if (ours && status == CONCLAVE_OK) {
            mine += sprintf(mine, " %u", i); // do a little work on it here, with its token
        }
    }
    return status == CONCLAVE_OK && !settled ? CONCLAVE_QUEUED : status;
}

int main(int argc, char **argv) {
    char error[CONCLAVE_ERROR_BYTES], told[PARTITIONS * 4] = "";
    const char *me = argc > 1 ? argv[1] : "ann";
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct conclave_lease_options keep = {.ttl_ms = 3000};
    uint64_t lease = 0;
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    enum conclave_status status = conclave_lease_open(c, &keep, &lease);
    if (status == CONCLAVE_OK) status = conclave_group_join(c, "resizers", me, NULL, 0, lease);
    while (status == CONCLAVE_OK || status == CONCLAVE_QUEUED) {
        char mine[PARTITIONS * 4] = "";
        status = share_out(c, me, lease, mine);
        if (status == CONCLAVE_OK && strcmp(mine, told) != 0)
            fprintf(stderr, "%s has%s\n", me, strcpy(told, mine));
        conclave_pump(c, 50); // renews the lease
        if (conclave_lease_remaining_ms(c, lease) == 0) status = CONCLAVE_LEASE_EXPIRED;
    }
    fprintf(stderr, "%s ends: %s\n", me, conclave_status_sentence(status));
    (void)conclave_lease_close(c, lease);
    conclave_close(c);
    return 1;
}
