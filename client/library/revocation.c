// Shuts a client out: revokes its credentials, and ends its leases. See conclave/access.h.
#include <conclave/access.h>
#include <time.h>

#include "blocking.h"

// Completes the call with the name, and runs it.
static struct engine_result ask_about(conclave_t *handle, const char *name, struct engine_call call,
                                      void *value, size_t room) {
    size_t length = name ? strnlen(name, CONCLAVE_IDENTITY_MAX + 1) : 0;
    if (length == 0 || length > CONCLAVE_IDENTITY_MAX)
        return (struct engine_result){
            .status = (enum wire_status_code)blocking_refuse(CONCLAVE_BAD_REQUEST)};
    call.name = name;
    call.name_length = (uint8_t)length;
    return blocking_request(handle, &call, value, room);
}

// ---------------------------------------------------------------- standing

enum conclave_status conclave_standing_get(conclave_t *handle, const char *name,
                                           struct conclave_standing *standing) {
    const struct engine_call call = {.op = WIRE_OP_ACCESS_LIST, .mode = WIRE_LIST_STANDING};
    struct wire_standing told = {0};
    struct engine_result result = ask_about(handle, name, call, &told, sizeof told);
    *standing = (struct conclave_standing){told.is_identity != 0, told.is_administrator != 0,
                                           told.now_s ?: (uint64_t)time(NULL), told.before_s};
    return (enum conclave_status)result.status;
}

// ---------------------------------------------------------------- revoking

static struct engine_result add_revocation(conclave_t *handle, const char *name,
                                           struct engine_call call) {
    call.op = WIRE_OP_ACCESS_CHANGE;
    call.mode = WIRE_ACCESS_REVOKE;
    return ask_about(handle, name, call, NULL, 0);
}

enum conclave_status conclave_identity_revoke(conclave_t *handle, const char *name,
                                              uint64_t before_s) {
    if (before_s == 0) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    const struct engine_call call = {.before_s = before_s};
    return (enum conclave_status)add_revocation(handle, name, call).status;
}

enum conclave_status conclave_revoke_all(conclave_t *handle, const char *name, uint64_t *before_s) {
    struct conclave_standing standing;
    enum conclave_status status = conclave_standing_get(handle, name, &standing);
    if (status != CONCLAVE_OK) return status;
    struct engine_result result =
        add_revocation(handle, name, (struct engine_call){.now_s = standing.now_s});
    return store_if_ok((enum conclave_status)result.status, before_s,
                       max_u64(result.before_s, standing.revoked_before_s));
}

enum conclave_status conclave_revoke_fingerprint(conclave_t *handle, const char *name,
                                                 uint64_t fingerprint) {
    const struct engine_call call = {.fingerprint = fingerprint};
    return (enum conclave_status)add_revocation(handle, name, call).status;
}

enum conclave_status conclave_revocation_next(conclave_t *handle,
                                              struct conclave_revocation *revocation) {
    const struct engine_call call = {
        .op = WIRE_OP_ACCESS_LIST, .mode = WIRE_LIST_REVOCATIONS, .page = revocation->position};
    struct wire_revocation told;
    struct engine_result result = blocking_request(handle, &call, &told, sizeof told);
    if (result.status != WIRE_OK) return (enum conclave_status)result.status;
    if (result.value_length != sizeof told || told.name_length > WIRE_IDENTITY_MAX ||
        result.next_page <= revocation->position)
        return CONCLAVE_BAD_REQUEST;
    *revocation = (struct conclave_revocation){
        .before_s = told.before_s, .fingerprint = told.fingerprint, .position = result.next_page};
    memcpy(revocation->name, told.name, told.name_length);
    return CONCLAVE_OK;
}

// ---------------------------------------------------------------- leases

// One log entry for each lease, so that other clients are served in between.
enum conclave_status conclave_revoke_leases(conclave_t *handle, const char *name, uint64_t *ended) {
    struct engine_call call = {.op = WIRE_OP_ACCESS_LIST, .mode = WIRE_LIST_LEASES};
    uint64_t ids[WIRE_VALUE_MAX / sizeof(uint64_t)], count = 0;
    store(ended, 0);
    for (;;) {
        struct engine_result page = ask_about(handle, name, call, ids, sizeof ids);
        call.page = page.status == WIRE_OK ? page.next_page : 0;
        if (page.status == WIRE_COMPACTED) continue; // the leader has changed
        if (page.status != WIRE_OK) return (enum conclave_status)page.status;
        for (uint32_t i = 0; i < min_u64(page.value_length, sizeof ids) / sizeof *ids; i++) {
            enum conclave_status status = conclave_lease_revoke(handle, ids[i]);
            if (status == CONCLAVE_OK)
                store(ended, ++count);
            else if (status != CONCLAVE_NO_LEASE && status != CONCLAVE_LEASE_EXPIRED)
                return status;
        }
        if (call.page == 0) return CONCLAVE_OK;
    }
}

// ---------------------------------------------------------------- the client's side

#define DATE_BYTES 32
static const char *date_text(uint64_t seconds, char text[DATE_BYTES]) {
    const time_t time = (time_t)seconds;
    struct tm parts;
    bool known = gmtime_r(&time, &parts) && strftime(text, DATE_BYTES, "%FT%TZ", &parts);
    return known ? text : "unknown";
}

const char *revocation_sentence(uint64_t issued_s, uint64_t before_s) {
    static _Thread_local char sentence[512];
    char issued[DATE_BYTES], before[DATE_BYTES];
    (void)snprintf(sentence, sizeof sentence,
                   "These credentials were revoked: ask the operator for new ones. They are dated "
                   "%s, and this name needs a date from %s on. If they are new, their issuer "
                   "backdates or its clock is behind, or the leader's clock was ahead at the "
                   "revocation ('conclave status --check' compares clocks). Issue them later, and "
                   "in future revoke by fingerprint.",
                   date_text(issued_s, issued), date_text(before_s, before));
    return sentence;
}
