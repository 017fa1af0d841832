// The functions that programs call if they were built before the structs had a field `size`, or grew.
#include <conclave/admin.h>

#include "sized.h"

UNSIZED(enum conclave_status, conclave_open, const void *old, conclave_t **handle, char *error) {
    return conclave_open(SIZED_COPY(conclave_options, old), handle, error);
}

UNSIZED(enum conclave_status, conclave_handles_open, const void *old, conclave_handles_t **handles,
        char *error) {
    return conclave_handles_open(SIZED_COPY(conclave_options, old), handles, error);
}

UNSIZED(enum conclave_status, conclave_handles_lease, conclave_handles_t *handles, const char *name,
        const void *old, uint64_t *lease) {
    return conclave_handles_lease(handles, name, SIZED_COPY(conclave_lease_options, old), lease);
}

UNSIZED(enum conclave_status, conclave_lease_grant_with_start, conclave_t *handle, const void *old,
        conclave_done_fn done, void *context) {
    return conclave_lease_grant_with_start(handle, SIZED_COPY(conclave_lease_options, old), done,
                                           context);
}

UNSIZED(enum conclave_status, conclave_lease_grant_with, conclave_t *handle, const void *old,
        uint64_t *lease) {
    return conclave_lease_grant_with(handle, SIZED_COPY(conclave_lease_options, old), lease);
}

UNSIZED(enum conclave_status, conclave_lease_open_start, conclave_t *handle, const void *old,
        conclave_done_fn done, void *context) {
    return conclave_lease_open_start(handle, SIZED_COPY(conclave_lease_options, old), done,
                                     context);
}

UNSIZED(enum conclave_status, conclave_lease_open, conclave_t *handle, const void *old,
        uint64_t *lease) {
    return conclave_lease_open(handle, SIZED_COPY(conclave_lease_options, old), lease);
}

UNSIZED(enum conclave_status, conclave_lease_adopt_start, conclave_t *handle, uint64_t lease,
        const void *old, conclave_done_fn done, void *context) {
    return conclave_lease_adopt_start(handle, lease, SIZED_COPY(conclave_lease_options, old), done,
                                      context);
}

UNSIZED(enum conclave_status, conclave_lease_adopt, conclave_t *handle, uint64_t lease,
        const void *old, uint64_t *ttl_ms) {
    return conclave_lease_adopt(handle, lease, SIZED_COPY(conclave_lease_options, old), ttl_ms);
}

UNSIZED(enum conclave_status, conclave_campaign_start, conclave_t *handle, const char *name,
        uint64_t lease, const void *old, conclave_done_fn done, void *context) {
    return conclave_campaign_start(handle, name, lease, SIZED_COPY(conclave_campaign_options, old),
                                   done, context);
}

UNSIZED(enum conclave_status, conclave_campaign, conclave_t *handle, const char *name,
        uint64_t lease, const void *old, uint64_t *token) {
    return conclave_campaign(handle, name, lease, SIZED_COPY(conclave_campaign_options, old),
                             token);
}

UNSIZED(enum conclave_status, conclave_put_start, conclave_t *handle, const char *name,
        const void *value, uint32_t length, const void *old, conclave_done_fn done, void *context) {
    return conclave_put_start(handle, name, value, length,
                              old ? SIZED_COPY(conclave_put_options, old) : NULL, done, context);
}

UNSIZED(enum conclave_status, conclave_put, conclave_t *handle, const char *name, const void *value,
        uint32_t length, const void *old, uint64_t *revision, uint64_t *version) {
    return conclave_put(handle, name, value, length,
                        old ? SIZED_COPY(conclave_put_options, old) : NULL, revision, version);
}

UNSIZED(void, conclave_txn_put, struct conclave_txn *txn, const char *name, const void *value,
        uint32_t length, const void *old) {
    conclave_txn_put(txn, name, value, length, old ? SIZED_COPY(conclave_put_options, old) : NULL);
}

UNSIZED(enum conclave_status, conclave_watch_open, conclave_t *handle, const void *old,
        uint64_t *id) {
    return conclave_watch_open(handle, SIZED_COPY(conclave_watch, old), id);
}

UNSIZED(enum conclave_status, conclave_member_change, conclave_t *handle, const void *old,
        char *error) {
    return conclave_member_change(handle, SIZED_COPY(conclave_member_request, old), error);
}

struct old_backup {
    struct conclave_backup_sink *old, *copy;
};

// The program may read `bytes` and `revision` of its own struct in the callback.
static bool write_to_old(void *context, uint64_t offset, const void *bytes, size_t length) {
    const struct old_backup *backup = context;
    backup->old->bytes = backup->copy->bytes;
    backup->old->revision = backup->copy->revision;
    return backup->old->write(backup->old->context, offset, bytes, length);
}

UNSIZED(enum conclave_status, conclave_backup, conclave_t *handle,
        struct conclave_backup_sink *old) {
    struct conclave_backup_sink copy = {.write = write_to_old};
    struct old_backup backup = {old, &copy};
    copy.context = &backup;
    return conclave_backup(handle, &copy);
}

SIZED_V1(enum conclave_status, conclave_open, const void *old, conclave_t **handle, char *error) {
    return conclave_open(SIZED_OPTIONS(old), handle, error);
}

SIZED_V1(enum conclave_status, conclave_handles_open, const void *old, conclave_handles_t **handles,
         char *error) {
    return conclave_handles_open(SIZED_OPTIONS(old), handles, error);
}
