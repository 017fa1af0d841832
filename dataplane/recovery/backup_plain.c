// Replaces backup_state.c in the program `conclave`, and needs only libc. That program has no
// state machine, so its backups keep the leader's snapshots unchanged. A restore reads those too.
#include "backup_reader.h"

bool backup_condense(const uint8_t *stream, uint64_t bytes, backup_sink_fn sink, void *context,
                     char error[RECOVERY_ERROR]) {
    return sink(context, stream, bytes, error);
}

bool backup_describe_group(const struct backup_reader *reader, uint32_t group,
                           struct backup_summary *summary, char error[RECOVERY_ERROR]) {
    summary->is_unread[group] = true;
    return true;
}
