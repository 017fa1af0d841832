// --apply and --undo. Each old value is in a record before the new one is written, so --undo also
// works after a crash. The record is in /run, because a reboot ends the changes too.
#ifndef CONCLAVE_TUNE_CHANGES_H
#define CONCLAVE_TUNE_CHANGES_H

#include "cli.h"
#include "report.h"

#define CHANGES_DIRECTORY "/run/conclave-tune"
#define CHANGES_RECORD    CHANGES_DIRECTORY "/undo.json"

struct changes {
    const char *root;
    int lock;       // the directory of the record
    json_t *record; // [{"path" or "pci", "from", "to"}], oldest first
    json_t *done;   // what was tried, for the output: [{"target", "from", "to", "error"}]
    bool failed, refused;
};

// Locks the record and reads it. Returns EXIT_DONE, or prints an error. Call changes_close() in both cases.
enum exit_status changes_open(struct changes *changes, const char *root);
void changes_apply(struct changes *changes, const struct tune_report *report);
// What cannot be restored stays in the record.
void changes_undo(struct changes *changes);
void changes_close(struct changes *changes);

#endif
