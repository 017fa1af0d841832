// Whether the gateway's own credentials are of use. The handle reads their file again by itself.
#include <conclave/access.h>
#include <sys/stat.h>

#include "cluster_internal.h"
#include "common/metrics.h"
#include "door.h"

// A pipe can be read only once, and the handle has done that.
static void read_end(struct cluster *cluster) {
    struct standing *standing = &cluster->standing;
    struct conclave_credentials credentials;
    struct stat file;
    const char *path = cluster->options->credentials;
    if (stat(path, &file) != 0 || !S_ISREG(file.st_mode) ||
        (file.st_ino == standing->inode &&
         memcmp(&file.st_ctim, &standing->changed, sizeof file.st_ctim) == 0))
        return;
    standing->inode = file.st_ino;
    standing->changed = file.st_ctim;
    if (conclave_credentials_read(path, &credentials, (char[CONCLAVE_ERROR_BYTES]){0}) ==
        CONCLAVE_OK)
        metrics[GAUGE_CREDENTIALS_EXPIRY] = standing->end_s = credentials.valid_until_s;
}

static bool is_served(const struct cluster *cluster) {
    return keyspace_has_leader(&cluster->keyspace) &&
           link_rights_are_current(cluster->keyspace.own);
}

void credentials_tick(struct cluster *cluster) {
    struct standing *standing = &cluster->standing;
    if (is_served(cluster)) standing->was_refused = false;
    if (handle_now_ns() < standing->look_ns) return;
    standing->look_ns = handle_now_ns() + SECOND_NS;
    read_end(cluster);
}

void credentials_note_failure(struct cluster *cluster, uint16_t status) {
    cluster->standing.was_refused = status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
}

enum cluster_credentials cluster_credentials(const struct cluster *cluster) {
    const struct standing *standing = &cluster->standing;
    if (standing->end_s != 0 && standing->end_s <= (uint64_t)time(NULL)) return CREDENTIALS_EXPIRED;
    return standing->was_refused && !is_served(cluster) ? CREDENTIALS_REFUSED : CREDENTIALS_GOOD;
}
