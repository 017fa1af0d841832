// One handle for each group of a cluster. handle_round() drives all of them together.
#include "handle.h"
#include "wire.h"

static_assert(CONCLAVE_GROUPS_MAX == WIRE_GROUPS_MAX, "groups");

struct conclave_handles {
    uint32_t count;
    conclave_t *handle[CONCLAVE_GROUPS_MAX];
    uint64_t lease[CONCLAVE_GROUPS_MAX]; // 0: not opened yet
};

uint32_t conclave_groups(const conclave_t *handle) {
    HANDLE_READ(handle);
    return engine_groups(handle->engine);
}
uint32_t conclave_group(const conclave_t *handle) {
    HANDLE_READ(handle);
    return engine_group(handle->engine);
}
uint32_t conclave_group_of(const char *name, uint32_t groups) {
    return conclave_group_of_bytes(name, strlen(name), groups);
}

uint32_t conclave_group_of_bytes(const void *name, size_t length, uint32_t groups) {
    return (uint32_t)(wire_name_hash(name, (uint32_t)length) % groups);
}

// ---------------------------------------------------------------- opening

static enum conclave_status wait_for_groups(conclave_t *handle, uint64_t timeout_ms, char *error) {
    uint64_t end_ns = handle_now_ns() + timeout_ms * MS_NS;
    engine_learn_cluster(handle->engine);
    handle_process(handle);
    for (uint64_t now_ns; conclave_groups(handle) == 0;
         (void)handle_round(handle, end_ns - now_ns)) {
        now_ns = handle_now_ns();
        if (now_ns < end_ns && !handle->refused) continue;
        const char *problem = conclave_problem(handle);
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%s",
                       problem ? problem : conclave_status_sentence(CONCLAVE_TIMEOUT));
        return handle->refused ? CONCLAVE_UNAUTHENTICATED : CONCLAVE_TIMEOUT;
    }
    return CONCLAVE_OK;
}

static enum conclave_status open_all(conclave_handles_t *all, const struct transport_source *source,
                                     struct conclave_options options, char *error) {
    options.name = NULL;
    options.size = 0;
    options.background = false;
    do {
        conclave_t **handle = &all->handle[all->count];
        options.group = all->count;
        enum conclave_status status = conclave_private_open(source, &options, handle, error);
        if (status != CONCLAVE_OK) return status;
        if (all->count++ == 0)
            status =
                wait_for_groups(*handle, options.timeout_ms ? options.timeout_ms : 5000, error);
        if (status != CONCLAVE_OK) return status;
        handle_join(*handle, all->handle[0]);
        options.cluster = conclave_cluster(all->handle[0]);
        options.groups = conclave_groups(all->handle[0]);
    } while (all->count < options.groups);
    return CONCLAVE_OK;
}

enum conclave_status conclave_private_handles_open(const struct transport_source *source,
                                                   const struct conclave_options *options,
                                                   conclave_handles_t **handles, char *error) {
    POSTPONE_CANCEL();
    char sink[CONCLAVE_ERROR_BYTES];
    if (!error) error = sink;
    *handles = NULL;
    if (!SIZED_FITS(options)) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, SIZED_REFUSAL);
        return CONCLAVE_BAD_REQUEST;
    }
    conclave_handles_t *all = calloc(1, sizeof *all);
    if (!all) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Not enough memory for handles.");
        return CONCLAVE_SYSTEM;
    }
    enum conclave_status status = open_all(all, source, *options, error);
    if (status == CONCLAVE_OK && options->background)
        status = handle_start_background(all->handle[0], error);
    if (status == CONCLAVE_OK) {
        *handles = all;
    } else {
        conclave_handles_close(all);
    }
    return status;
}

enum conclave_status conclave_handles_open(const struct conclave_options *options,
                                           conclave_handles_t **handles, char *error) {
    return conclave_private_handles_open(&transport_sockets, options, handles, error);
}

void conclave_handles_close(conclave_handles_t *handles) {
    if (!handles) return;
    for (uint32_t i = 0; i < handles->count; i++) conclave_close(handles->handle[i]);
    free(handles);
}

// ---------------------------------------------------------------- using the handles

uint32_t conclave_handles_count(const conclave_handles_t *handles) {
    return handles->count;
}
conclave_t *conclave_handles_at(const conclave_handles_t *handles, uint32_t group) {
    return group < handles->count ? handles->handle[group] : NULL;
}
conclave_t *conclave_handles_for(const conclave_handles_t *handles, const char *name) {
    return handles->handle[conclave_group_of(name, handles->count)];
}

enum conclave_status conclave_handles_lease(conclave_handles_t *handles, const char *name,
                                            const struct conclave_lease_options *options,
                                            uint64_t *lease) {
    uint32_t group = conclave_group_of(name, handles->count);
    conclave_t *handle = handles->handle[group];
    HANDLE_USE(handle, CONCLAVE_OTHER_THREAD);
    uint64_t *current = &handles->lease[group], opened = 0;
    if (conclave_lease_remaining_ms(handle, *current) == 0) {
        enum conclave_status status = conclave_lease_open(handle, options, &opened);
        if (status != CONCLAVE_OK) return status;
        // Another thread may have opened one during the wait.
        if (conclave_lease_remaining_ms(handle, *current) == 0)
            *current = opened;
        else
            (void)conclave_lease_close_start(handle, opened, NULL, NULL);
    }
    if (lease) *lease = *current;
    return CONCLAVE_OK;
}
