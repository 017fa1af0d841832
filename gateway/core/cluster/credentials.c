// Whether the gateway's own credentials are of use. The handle reads their file again by itself.
#include <conclave/access.h>

#include "cluster_internal.h"
#include "key_text.h"

// A new handle reads its credentials, but sends nothing. So any address will do.
bool cluster_can_use_credentials(const char *path, char error[CONCLAVE_ERROR_BYTES]) {
    const struct conclave_options options = {.endpoints = "127.0.0.1:7100", .credentials = path};
    conclave_t *handle;
    bool good = conclave_open(&options, &handle, error) == CONCLAVE_OK;
    conclave_close(handle);
    return good;
}

// A file may be half written, so only the second failure counts.
static void read_file(struct cluster *cluster) {
    struct credentials_state *state = &cluster->credentials;
    struct conclave_credentials credentials;
    char error[CONCLAVE_ERROR_BYTES];
    const char *path = cluster->options->credentials;
    if (!key_text_has_changed(path, &state->version) && state->failures == 0) return;
    if (conclave_credentials_read(path, &credentials, error) == CONCLAVE_OK) {
        metrics[GAUGE_CREDENTIALS_BEGIN] = credentials.valid_from_s;
        metrics[GAUGE_CREDENTIALS_EXPIRY] = state->end_s = credentials.valid_until_s;
    }
    state->failures = cluster_can_use_credentials(path, error) ? 0 : state->failures + 1;
    own_warning_set(WARNING_CREDENTIALS_FILE, state->failures >= 2);
    if (state->failures == 2)
        log_line(LEVEL_WARNING, "the gateway could not start with its [security] credentials: %s",
                 error);
}

static bool is_served(const struct cluster *cluster) {
    return keyspace_has_leader(&cluster->keyspace) &&
           upstream_rights_are_current(cluster->keyspace.own);
}

void credentials_tick(struct cluster *cluster) {
    struct credentials_state *state = &cluster->credentials;
    if (is_served(cluster)) state->was_refused = false;
    if (handle_now_ns() < state->look_ns) return;
    state->look_ns = handle_now_ns() + SECOND_NS;
    read_file(cluster);
}

void credentials_note_failure(struct cluster *cluster, enum wire_status_code status) {
    cluster->credentials.was_refused = status == WIRE_DENIED || status == WIRE_UNAUTHENTICATED;
}

enum cluster_credentials cluster_credentials(const struct cluster *cluster) {
    const struct credentials_state *state = &cluster->credentials;
    if (state->end_s != 0 && state->end_s <= (uint64_t)time(NULL)) return CREDENTIALS_EXPIRED;
    return state->was_refused && !is_served(cluster) ? CREDENTIALS_REFUSED : CREDENTIALS_GOOD;
}
