// Replaces backup_state.c in a build without the server, and needs only libc. Such a build has no state
// machine, so its backups keep the leader's snapshots as they are. A restore reads those too.
#include "backup_format.h"

#define POLYNOMIAL 0xc96c5795d7870f42ull // of ECMA-182, reflected

uint64_t backup_crc(uint64_t crc, const void *bytes, uint64_t length) {
    static uint64_t table[256];
    for (uint32_t i = 1; table[255] == 0; i++) {
        table[i] = i;
        for (int bit = 0; bit < 8; bit++)
            table[i] = table[i] >> 1 ^ (table[i] & 1 ? POLYNOMIAL : 0);
    }
    crc = ~crc;
    for (const uint8_t *at = bytes; length > 0; length--)
        crc = crc >> 8 ^ table[(crc ^ *at++) & 255];
    return ~crc;
}

bool backup_condense(const uint8_t *stream, uint64_t bytes, backup_sink_fn sink, void *context,
                     char error[SALVAGE_ERROR]) {
    return sink(context, stream, bytes, error);
}

bool backup_describe_group(const struct backup_reader *reader, uint32_t group,
                           struct backup_summary *summary, char error[SALVAGE_ERROR]) {
    summary->is_unread[group] = true;
    return true;
}
