// Prints what a backup contains. See stored.h.
#include "stored.h"

static const struct column columns[] = {
    {"file", "FILE", COLUMN_TEXT, true},
    {"taken", "TAKEN", COLUMN_TEXT, false},
    {"revision", "REVISION", COLUMN_NUMBER, false},
    {"keys", "KEYS", COLUMN_NUMBER, false},
    {"locks", "LOCKS", COLUMN_NUMBER, false},
    {"leases", "LEASES", COLUMN_NUMBER, false},
    {"bytes", "BYTES", COLUMN_NUMBER, false},
    {"cluster", NULL, COLUMN_HEX, false},
    {"level", NULL, COLUMN_NUMBER, false},
    {"group", "GROUP", COLUMN_NUMBER, false, true, true},
    {"may_be_outdated", "MAY BE OUTDATED", COLUMN_FLAG, false, true, true},
    {"uid", NULL, COLUMN_HEX, false},
    {NULL, NULL, COLUMN_TEXT, false},
};
enum {
    FILE_NAME,
    TAKEN,
    REVISION,
    KEYS,
    LOCKS,
    LEASES,
    BYTES,
    CLUSTER,
    LEVEL,
    GROUP,
    OUTDATED,
    UID
};

void stored_print_backup(const char *path, const struct backup_summary *summary) {
    struct records records;
    char time[STORED_TIME_BYTES];
    records_begin(&records, columns);
    for (uint32_t i = 0; i < summary->groups; i++) {
        const struct recovery_group *group = &summary->group[i];
        struct cell *cells = records_add(&records);
        cell_text(&cells[FILE_NAME], path);
        cell_text(&cells[TAKEN], stored_time_text(summary->taken_s, time));
        cell_number(&cells[BYTES], summary->bytes);
        cell_number(&cells[CLUSTER], summary->cluster);
        if (summary->cluster_uid != 0) cell_number(&cells[UID], summary->cluster_uid);
        if (summary->groups > 1) cell_number(&cells[GROUP], i);
        if (summary->may_be_outdated) cell_number(&cells[OUTDATED], 1);
        if (!summary->is_unread[i] || group->level != 0) cell_number(&cells[LEVEL], group->level);
        if (summary->is_unread[i]) continue;
        cell_number(&cells[REVISION], group->number);
        cell_number(&cells[KEYS], group->keys);
        cell_number(&cells[LOCKS], group->locks);
        cell_number(&cells[LEASES], group->leases);
    }
    cli_print(&records, json_object(), "groups");
}

void stored_warn_of_backup(const struct backup_summary *summary) {
    if (summary->may_be_outdated)
        output_error("warning",
                     "The backup was saved without a leader, and may be outdated: it can lack "
                     "changes and revocations that were confirmed before its date.");
    if (summary->unchecked[0] != 0) output_error("warning", "The backup %s.", summary->unchecked);
}
