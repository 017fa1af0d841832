// Notes of leases, and lists of holders. See conclave/holders.h, and WIRE_NOTE_MAX for the format.
#include <errno.h>
#include <pwd.h>

#include "list_calls.h"

#define HOST_BYTES    64 // the limit of Linux. musl has a larger HOST_NAME_MAX
#define PROGRAM_BYTES 32
static_assert(sizeof "4294967295" + HOST_BYTES + 1 + HANDLE_USER_BYTES + PROGRAM_BYTES + 1 +
                      CONCLAVE_NOTE_MAX <
                  WIRE_NOTE_MAX,
              "all five texts fit");

void holder_find_user(char name[HANDLE_USER_BYTES]) {
    struct passwd entry, *found = NULL;
    char buffer[1024];
    (void)getpwuid_r(geteuid(), &entry, buffer, sizeof buffer, &found);
    if (found)
        (void)snprintf(name, HANDLE_USER_BYTES, "%s", found->pw_name);
    else
        (void)snprintf(name, HANDLE_USER_BYTES, "%u", (unsigned)geteuid());
}

uint16_t holder_write(const conclave_t *handle, const struct conclave_lease_options *options,
                      char note[WIRE_NOTE_MAX]) {
    if (!SIZED_FITS(options) || options->reserved != 0) return 0;
    const char *remark = options->note ? options->note : "";
    char host[HOST_BYTES + 1] = "";
    if (strlen(remark) > CONCLAVE_NOTE_MAX) return 0;
    (void)gethostname(host, sizeof host);
    return (uint16_t)snprintf(note, WIRE_NOTE_MAX, "%u%c%s%c%s%c%.*s%c%s",
                              options->process ? options->process : (uint32_t)getpid(), 0, host, 0,
                              handle->user_name, 0, PROGRAM_BYTES,
                              options->program ? options->program : program_invocation_short_name,
                              0, remark);
}

struct conclave_holder holder_read(const char *note, uint32_t length) {
    const char *texts[5], *end = note + length;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        texts[i] = note;
        note += strlen(note);
        if (note < end) note++;
    }
    return (struct conclave_holder){.process = (uint32_t)strtoul(texts[0], NULL, 10),
                                    .host = texts[1],
                                    .user = texts[2],
                                    .program = texts[3],
                                    .note = texts[4]};
}

enum conclave_status conclave_places_start(conclave_t *handle, bool elections, const char *prefix,
                                           uint64_t next, conclave_done_fn done, void *context) {
    size_t length = strlen(prefix);
    if (length > CONCLAVE_NAME_MAX) return CONCLAVE_BAD_REQUEST;
    const struct conclave_list_options all = {.name = prefix, .name_length = length};
    if (next == 0)
        return handle_start_list(handle, elections ? WIRE_LISTING_ELECTIONS : WIRE_LISTING_LOCKS,
                                 &all, done, context);
    struct engine_call call = {.op = WIRE_OP_PLACES,
                               .mode = elections ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
                               .name = prefix,
                               .name_length = (uint8_t)length,
                               .page = next};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_holder_start(conclave_t *handle, uint64_t lease,
                                                 conclave_done_fn done, void *context) {
    struct engine_call call = {.op = WIRE_OP_LEASE_NOTE, .lease = lease};
    return handle_start(handle, &call, done, context);
}

static_assert(CONCLAVE_IDENTITIES_AT_ONCE * sizeof(uint64_t) <= WIRE_VALUE_MAX, "the leases fit");
enum conclave_status conclave_lease_identities_start(conclave_t *handle, const uint64_t *leases,
                                                     uint32_t count, conclave_done_fn done,
                                                     void *context) {
    if (count == 0 || count > CONCLAVE_IDENTITIES_AT_ONCE) return CONCLAVE_BAD_REQUEST;
    struct engine_call call = {.op = WIRE_OP_LEASE_IDENTITIES,
                               .value = leases,
                               .value_length = (uint16_t)(count * sizeof *leases)};
    return handle_start(handle, &call, done, context);
}

enum conclave_status conclave_lease_describe_start(conclave_t *handle, uint64_t lease,
                                                   const struct conclave_lease_options *options,
                                                   conclave_done_fn done, void *context) {
    char note[WIRE_NOTE_MAX];
    struct engine_call call = {.op = WIRE_OP_LEASE_KEEPALIVE,
                               .lease = lease,
                               .value = note,
                               .value_length = holder_write(handle, options, note)};
    return call.value_length ? handle_start(handle, &call, done, context) : CONCLAVE_BAD_REQUEST;
}
