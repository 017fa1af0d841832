// Waits for a condition on some keys. The watch is opened before each check, so that no change is
// missed between the two.
#include "handle.h"
#include "recipe.h"

struct seen_changes {
    bool any;
    bool watch_ended;            // open another one, if reason is CONCLAVE_OK
    enum conclave_status reason; // else the wait ends with it
};

static void wait_on_event(void *context, const struct conclave_event *event) {
    (void)event;
    ((struct seen_changes *)context)->any = true;
}

static void wait_on_end(void *context, enum conclave_status status, uint64_t revision) {
    (void)revision;
    *(struct seen_changes *)context =
        (struct seen_changes){.any = true,
                              .watch_ended = true,
                              .reason = status == CONCLAVE_COMPACTED ? CONCLAVE_OK : status};
}

// CONCLAVE_QUEUED: something has changed. Meanwhile this also drives the handles of the other groups,
// because their leases would be lost otherwise.
static enum conclave_status wait_for_change(conclave_t *handle, const struct seen_changes *changes,
                                            uint64_t end_ns) {
    while (!atomic_load(&handle->interrupted)) {
        if (changes->any) return CONCLAVE_QUEUED;
        uint64_t now_ns = handle_now_ns();
        if (now_ns >= end_ns) return CONCLAVE_WAIT_TIMEOUT;
        handle_await(handle, min_u64(end_ns - now_ns, HANDLE_ROUND_NS));
    }
    return CONCLAVE_CANCELLED;
}

enum conclave_status recipe_wait(conclave_t *handle, const char *name, bool prefix,
                                 uint64_t wait_ms, recipe_check_fn check, void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    RECIPE_INTERRUPTIBLE(handle);
    enum conclave_status status = check(handle, context); // often it holds already
    if (status != CONCLAVE_QUEUED) return status;
    if (wait_ms == 0) return CONCLAVE_WAIT_TIMEOUT;
    uint64_t now_ns = handle_now_ns();
    bool limited = wait_ms < (UINT64_MAX - now_ns) / MS_NS;
    uint64_t end_ns = limited ? now_ns + wait_ms * MS_NS : UINT64_MAX;
    struct seen_changes changes = {.watch_ended = true};
    uint64_t watch = 0;
    struct conclave_keys_watch_options wanted = {
        .name = name,
        .name_length = strlen(name),
        .prefix = prefix,
        .on_event = wait_on_event,
        .on_end = wait_on_end,
        .context = &changes,
        .flags = CONCLAVE_READ_NO_LARGE,
    };
    do {
        if (changes.reason != CONCLAVE_OK) return changes.reason;
        if (changes.watch_ended) {
            handle->starts_blocking = true;
            status = conclave_keys_watch(handle, &wanted, &watch);
            handle->starts_blocking = false;
            if (status != CONCLAVE_OK) return status;
        }
        changes = (struct seen_changes){0};
        status = check(handle, context);
        if (status == CONCLAVE_QUEUED) status = wait_for_change(handle, &changes, end_ns);
    } while (status == CONCLAVE_QUEUED);
    if (!changes.watch_ended) (void)conclave_watch_close(handle, watch);
    return status;
}

enum conclave_status recipe_look_up(conclave_t *handle, const char *name,
                                    struct conclave_entry *key) {
    const struct conclave_entry *copy;
    enum conclave_status status =
        conclave_key_get(handle, name, recipe_length(name), CONCLAVE_READ_NO_VALUES, &copy);
    *key = copy ? *copy : (struct conclave_entry){0};
    key->name = key->value = NULL;
    conclave_free(copy);
    return status;
}

bool recipe_member(char name[CONCLAVE_NAME_MAX + 1], const char *group, const char *member) {
    if (!group || !member || !group[0] || !member[0]) return false;
    int length = snprintf(name, CONCLAVE_NAME_MAX + 1, "%s/%s", group, member);
    return length > 0 && length <= CONCLAVE_NAME_MAX;
}
