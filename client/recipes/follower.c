// A follower reads the present keys page by page, and then watches them from the revision of the first
// page. A key that has changed since that revision is left to the watch. So nothing is reported twice,
// and no key goes back to an older value.
#include <string.h>

#include "handle.h"

static enum conclave_status read_page(struct conclave_follower *follower);

static void report_key(const struct conclave_follower *follower, const struct conclave_key *key) {
    bool decision = follower->space == CONCLAVE_SPACE_DECISION;
    struct conclave_event event = {
        .what = decision ? CONCLAVE_DECIDED : CONCLAVE_PUT,
        .space = follower->space,
        .name = key->name,
        .value = key->value,
        .value_length = key->value_length,
        .revision = key->modified,
        .version = decision ? 0 : key->version,
        .lease = key->lease,
    };
    follower->on_event(follower->context, &event);
}

static enum conclave_status open_watch(struct conclave_follower *follower) {
    struct conclave_watch watch = {
        .space = follower->space,
        .name = follower->name,
        .prefix = follower->prefix,
        .from = follower->revision + 1,
        .on_event = follower->on_event,
        .on_end = follower->on_end,
        .context = follower->context,
    };
    return conclave_watch_open(follower->handle, &watch, &follower->watch);
}

// CONCLAVE_QUEUED: it has asked for another page.
static enum conclave_status take_page(struct conclave_follower *follower,
                                      const struct conclave_result *page) {
    if (follower->revision == 0) follower->revision = page->index;
    const char *last = page->listed ? page->keys[page->listed - 1].name : "";
    // A name with a zero byte looks shorter than it is, so the next page contains it again.
    if (strcmp(last, follower->after) <= 0) return open_watch(follower);
    for (uint32_t i = 0; i < page->listed && !follower->stopped; i++) {
        const struct conclave_key *key = &page->keys[i];
        bool wanted = follower->prefix || strcmp(key->name, follower->name) == 0;
        if (wanted && key->modified <= follower->revision) report_key(follower, key);
    }
    if (follower->stopped) return CONCLAVE_OK;
    if (!follower->prefix || page->listed == page->count) return open_watch(follower);
    strcpy(follower->after, last);
    return read_page(follower);
}

// `reading` stays true during on_event, so that a callback which stops the follower does not free it.
static void on_page(void *context, const struct conclave_result *page) {
    struct conclave_follower *follower = context;
    enum conclave_status status = follower->stopped ? CONCLAVE_OK : page->status;
    if (status == CONCLAVE_TIMEOUT) // no majority of nodes at present
        status = read_page(follower);
    else if (status == CONCLAVE_OK && !follower->stopped)
        status = take_page(follower, page);
    follower->reading = status == CONCLAVE_QUEUED;
    if (status == CONCLAVE_OK || status == CONCLAVE_QUEUED || !follower->on_end) return;
    follower->on_end(follower->context, status, 0);
}

static enum conclave_status read_page(struct conclave_follower *follower) {
    bool decisions = follower->space == CONCLAVE_SPACE_DECISION;
    enum conclave_status status = (decisions ? conclave_decisions_start : conclave_range_start)(
        follower->handle, follower->name, follower->after, follower->prefix ? 0 : 1, false, on_page,
        follower);
    return status == CONCLAVE_OK ? CONCLAVE_QUEUED : status;
}

enum conclave_status conclave_follower_start(
    conclave_t *handle, enum conclave_space space, const char *name, bool prefix,
    struct conclave_follower *follower,
    void (*on_event)(void *context, const struct conclave_event *event),
    void (*on_end)(void *context, enum conclave_status status, uint64_t revision), void *context) {
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    bool named = name && strnlen(name, CONCLAVE_NAME_MAX + 1) <= CONCLAVE_NAME_MAX;
    bool listed = space == CONCLAVE_SPACE_KEY || space == CONCLAVE_SPACE_DECISION;
    if (!named || !(prefix || name[0]) || !listed || !on_event) return CONCLAVE_BAD_REQUEST;
    *follower = (struct conclave_follower){.handle = handle,
                                           .on_event = on_event,
                                           .on_end = on_end,
                                           .context = context,
                                           .space = space,
                                           .prefix = prefix};
    strcpy(follower->name, name);
    enum conclave_status status = read_page(follower);
    follower->reading = status == CONCLAVE_QUEUED;
    return follower->reading ? CONCLAVE_OK : status;
}

bool conclave_follower_stop(struct conclave_follower *follower) {
    HANDLE_USE(follower->handle, false);
    follower->stopped = true;
    if (follower->watch) (void)conclave_watch_close(follower->handle, follower->watch);
    follower->watch = 0;
    return !follower->reading;
}
