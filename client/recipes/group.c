// Groups: each member has a key, which is deleted when the member's lease ends.
#include "blocking.h"
#include "recipe.h"

enum conclave_status conclave_group_join(conclave_t *handle, const char *group, const char *member,
                                         const void *value, uint32_t value_length, uint64_t lease) {
    char name[CONCLAVE_NAME_MAX + 1];
    if (!recipe_member(name, group, member) || lease == 0)
        return blocking_refuse(CONCLAVE_BAD_REQUEST);
    // A large value would end the followers of the group.
    if (value_length > CONCLAVE_VALUE_MAX) return blocking_refuse(CONCLAVE_TOO_LARGE);
    struct conclave_write_options options = {.how = CONCLAVE_PUT_CREATE, .lease = lease};
    enum conclave_status status =
        conclave_key_put(handle, name, strlen(name), value, value_length, &options, NULL);
    if (status != CONCLAVE_CONFLICT) return status;
    struct conclave_entry key;
    status = recipe_look_up(handle, name, &key);
    if (status != CONCLAVE_OK || key.lease != lease) return CONCLAVE_CONFLICT;
    options = (struct conclave_write_options){.revision = key.modified, .lease = lease};
    return conclave_key_put(handle, name, strlen(name), value, value_length, &options, NULL);
}

enum conclave_status conclave_group_leave(conclave_t *handle, const char *group,
                                          const char *member) {
    char name[CONCLAVE_NAME_MAX + 1];
    if (!recipe_member(name, group, member)) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    return conclave_key_delete(handle, name, strlen(name), NULL, NULL);
}

struct group_wait {
    const char *prefix;
    uint64_t count;
    uint64_t members;
};

static enum conclave_status group_is_complete(conclave_t *handle, void *context) {
    struct group_wait *wait = context;
    const struct conclave_list_options first = {RECIPE_NAMED(wait->prefix), .max = 1,
                                                .flags = CONCLAVE_READ_NO_VALUES};
    const struct conclave_result *page;
    enum conclave_status status = conclave_keys_list(handle, &first, &page);
    if (status == CONCLAVE_OK) wait->members = page->count;
    conclave_free(page);
    return status == CONCLAVE_OK && wait->members < wait->count ? CONCLAVE_QUEUED : status;
}

enum conclave_status conclave_group_wait(conclave_t *handle, const char *group, uint64_t count,
                                         uint64_t wait_ms, uint64_t *members) {
    char prefix[CONCLAVE_NAME_MAX + 1];
    int length = snprintf(prefix, sizeof prefix, "%s/", group);
    if (length > CONCLAVE_NAME_MAX) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    struct group_wait wait = {.prefix = prefix, .count = count};
    enum conclave_status status =
        recipe_wait(handle, prefix, true, wait_ms, group_is_complete, &wait);
    if (members) *members = wait.members;
    return status;
}
