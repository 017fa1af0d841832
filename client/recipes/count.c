// Counters and latches. Each is a key whose value is a decimal number.
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "blocking.h"
#include "recipe.h"

enum conclave_status conclave_count(conclave_t *handle, const char *name, int64_t *value) {
    struct conclave_key key;
    char room[CONCLAVE_ROOM_BYTES];
    enum conclave_status status = conclave_get(handle, name, &key, room, sizeof room);
    if (status != CONCLAVE_OK) return status == CONCLAVE_TOO_LARGE ? CONCLAVE_MISMATCH : status;
    const char *text = key.value;
    char *end;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    if (key.value_length == 0 || end != text + key.value_length || errno) return CONCLAVE_MISMATCH;
    *value = number;
    return CONCLAVE_OK;
}

enum conclave_status conclave_latch_set(conclave_t *handle, const char *name, int64_t count) {
    char text[24];
    int length = snprintf(text, sizeof text, "%" PRId64, count);
    struct conclave_put_options options = {.how = CONCLAVE_PUT_CREATE};
    return conclave_put(handle, name, text, (uint32_t)length, &options, NULL, NULL);
}

// If the latch does not exist yet, this must not create it: it would be below 0, and so open.
enum conclave_status conclave_latch_count_down(conclave_t *handle, const char *name,
                                               int64_t *left) {
    struct conclave_txn txn = {0};
    struct conclave_txn_result result = {0};
    char room[CONCLAVE_ROOM_BYTES];
    bool counted = false;
    conclave_txn_if_version(&txn, name, CONCLAVE_GREATER, 0);
    conclave_txn_add(&txn, name, -1);
    enum conclave_status status =
        conclave_txn_run(handle, &txn, &counted, &result, 1, room, sizeof room, NULL);
    if (status != CONCLAVE_OK) return status;
    if (counted && left) *left = result.sum;
    return counted ? CONCLAVE_OK : CONCLAVE_NOT_FOUND;
}

static enum conclave_status latch_is_open(conclave_t *handle, void *context) {
    int64_t value = 0;
    enum conclave_status status = conclave_count(handle, context, &value);
    return status == CONCLAVE_OK && value > 0 ? CONCLAVE_QUEUED : status;
}

enum conclave_status conclave_latch_wait(conclave_t *handle, const char *name, uint64_t wait_ms) {
    char copy[CONCLAVE_NAME_MAX + 1];
    if (snprintf(copy, sizeof copy, "%s", name) > CONCLAVE_NAME_MAX)
        return blocking_refuse(CONCLAVE_BAD_REQUEST);
    return recipe_wait(handle, name, false, wait_ms, latch_is_open, copy);
}
