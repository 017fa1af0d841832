// Compares a node's configuration with its addresses and its data directory. See start_check.h.
#include "start_check.h"

#include <libgen.h>
#include <string.h>

#include "disk.h"
#include "secure_mark.h"

bool start_check_security(const struct config *config, char why[START_CHECK_BYTES]) {
    if (config_is_secure(config)) return true;
    enum secure_mark mark = secure_mark_read(config->data_dir);
    if (mark == SECURE_MARK_SET || (mark == SECURE_MARK_TRACE && !config->security.is_open)) {
        snprintf(why, START_CHECK_BYTES,
                 "%s has the data of a secure node, but [security] names no credentials and no "
                 "secret, so anybody could read that data. Put the section back. To make the node "
                 "open on purpose, set [security] open = on%s",
                 config->data_dir,
                 mark == SECURE_MARK_SET ? ", and delete the file '" SECURE_MARK_FILE
                                           "' in that directory"
                                         : "");
        return false;
    }
    if (config->security.is_open || config_is_local(config)) return true;
    snprintf(why, START_CHECK_BYTES,
             "other machines can reach this node, and it has no security, so they could read and "
             "change everything. Make the files of a secure cluster with 'conclave cluster new'. "
             "To keep the cluster open, set [security] open = on");
    return false;
}

// The node creates a missing directory in its parent.
static struct disk_findings examine_nearest(const char *directory) {
    char path[CONFIG_DATA_DIR_BYTES];
    struct disk_findings findings = disk_examine(directory);
    if (findings.weakness != DISK_UNKNOWN) return findings;
    snprintf(path, sizeof path, "%s", directory);
    return disk_examine(dirname(path));
}

bool start_check_durability(const struct config *config, char why[START_CHECK_BYTES]) {
    for (uint32_t group = 0; group < config->groups && !config->node.memory; group++) {
        struct config part;
        config_of_group(config, group, &part);
        struct disk_findings findings = examine_nearest(part.data_dir);
        if (findings.weakness != DISK_IN_MEMORY) continue;
        snprintf(why, START_CHECK_BYTES,
                 "%s is on %s, so a restart of the machine would lose acknowledged writes. Mount "
                 "the data disk, or move [node] data_dir to a disk. If the cluster may lose its "
                 "state, set [node] durability = memory",
                 part.data_dir, findings.file_system);
        return false;
    }
    return true;
}
