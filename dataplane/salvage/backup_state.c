// Loads the snapshots in a backup into a state machine. See backup_format.h.
#include <stdio.h>
#include <string.h>

#include <isa-l/crc64.h>

#include "backup_format.h"
#include "salvage_state.h"

uint64_t backup_crc(uint64_t crc, const void *bytes, uint64_t length) {
    return crc64_ecma_refl(crc, bytes, length);
}

static bool load_stream(const uint8_t *stream, uint64_t bytes, struct salvage_state *state,
                        char error[SALVAGE_ERROR]) {
    char why[SALVAGE_ERROR];
    memset(state, 0, sizeof *state);
    if (salvage_load_stream(state, stream, bytes, why)) return true;
    snprintf(error, SALVAGE_ERROR, "cannot be loaded: %.360s", why);
    return false;
}

bool backup_load(const struct backup_reader *reader, uint32_t group, struct salvage_state *state,
                 char error[SALVAGE_ERROR]) {
    const struct backup_header *header = reader->header;
    return load_stream((const uint8_t *)header + backup_stream_offset(header, group),
                       header->streams[group].bytes, state, error);
}

bool backup_describe_group(const struct backup_reader *reader, uint32_t group,
                           struct backup_summary *summary, char error[SALVAGE_ERROR]) {
    struct salvage_state state;
    bool loaded = backup_load(reader, group, &state, error);
    if (loaded) salvage_describe(&state, &summary->group[group]);
    salvage_unload(&state);
    return loaded;
}

static bool write_whole(struct salvage_state *state, backup_sink_fn sink, void *context,
                        char *error) {
    struct machine *machine = state->machine;
    _Alignas(8) uint8_t slice[STORE_SNAPSHOT_BYTES];
    bool written = true;
    // Not the next revision: `restore --drop-leases` adds events to this one.
    journal_clear(&state->journal, (struct journal_place){.revision = machine_number(machine)});
    machine_snapshot_begin(machine, NULL);
    for (uint32_t bytes; written && (bytes = machine_snapshot_read(machine, slice, sizeof slice));)
        written = sink(context, slice, bytes, error);
    machine_snapshot_end(machine);
    return written;
}

// The leader's snapshot has several parts, with old versions of objects and with events for watches. The
// backup gets one whole snapshot without events.
bool backup_condense(const uint8_t *stream, uint64_t bytes, backup_sink_fn sink, void *context,
                     char error[SALVAGE_ERROR]) {
    struct salvage_state state;
    bool done =
        load_stream(stream, bytes, &state, error) && write_whole(&state, sink, context, error);
    salvage_unload(&state);
    return done;
}
