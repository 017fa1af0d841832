// What endangers a node's data or its next start, although the node works. Each node finds that out
// about itself (dataplane/daemon/risks.c).
#include "checker.h"

static const struct {
    enum wire_risk risk;
    enum health_kind kind;
    const char *sentence; // follows the node's name
} risks[] = {
    {WIRE_RISK_FILES_DELETED, HEALTH_FILES_DELETED,
     "writes to files that were deleted, moved or replaced, so it loses its data when it stops. "
     "Save a backup now, with 'conclave snapshot save'. Then move the files back, or restart one "
     "node at a time, each after 'conclave member ok-to-stop'. With fewer than three voters, "
     "restore the backup instead."},
    {WIRE_RISK_DATA_IN_MEMORY, HEALTH_DATA_IN_MEMORY,
     "has its data directory on tmpfs or ramfs, so a restart of its machine loses its data, in "
     "spite of durability = disk. Put [node] data_dir on a disk, or releases after 0.8.0 refuse "
     "to start."},
    {WIRE_RISK_LISTS_ONLY_ITSELF, HEALTH_SECOND_CLUSTER,
     "would found a second, empty cluster if it lost its disk, because [cluster] nodes names no "
     "other member. Set [cluster] bootstrap = off in its file. No restart is needed."},
    {WIRE_RISK_FIRST_START, HEALTH_SECOND_CLUSTER,
     "is still started with --first-start, so it could found a second, empty cluster if it lost "
     "its disk. Remove that option, and set [cluster] bootstrap = off. No restart is needed."},
    {WIRE_RISK_BAD_CONFIG, HEALTH_CONFIG_UNUSABLE,
     "could not start again, because its configuration file is gone, has an error, or no longer "
     "fits its data. Its log says which. Repair the file before the node restarts."},
    {WIRE_RISK_COPY_ON_WRITE, HEALTH_COPY_ON_WRITE,
     "needs new blocks to overwrite its log, so it stops if its disk becomes full. Keep space "
     "free, and see docs/reference/data-directory.md."},
    {WIRE_RISK_FILE_LIMIT, HEALTH_FILE_SIZE_LIMIT,
     "has a limit on the size of files, so writes can fail although its disk has space. Remove "
     "the limit of ulimit -f or LimitFSIZE."},
    {WIRE_RISK_HOST_NEIGHBOURS, HEALTH_NEIGHBOURS_FULL,
     "runs on a host whose table of neighbours was full in the last minute, so the kernel drops "
     "datagrams for further hosts. Raise the sysctl net.ipv4.neigh.default.gc_thresh3, or that of "
     "ipv6, on the host. 'conclave tune' has the command."},
    {WIRE_RISK_OWN_NEIGHBOURS, HEALTH_NEIGHBOURS_FULL,
     "had to forget MAC addresses of active clients in the last minute, so their datagrams are "
     "late or lost. More hosts talk to it than [limits] sessions and watches together allow. "
     "Raise them, and restart the node."},
    {WIRE_RISK_OPEN, HEALTH_OPEN_BY_CHOICE,
     "has [security] open = on, so whoever reaches its port can read and change everything. To "
     "change that, see docs/operating/open-to-secure.md."},
};

void check_risks(struct checker *checker) {
    EACH_NODE(checker->group, node) {
        for (size_t i = 0; i < sizeof risks / sizeof *risks; i++)
            if (node->report.risks & risks[i].risk)
                checker_emit(checker, risks[i].kind, node->id, "Node %u %s", node->id,
                             risks[i].sentence);
    }
}

void health_evaluate_risks(const struct wire_report *report, health_sink sink, void *context) {
    const struct health_group group = {
        .count = 1,
        .nodes = {{.id = report->status.node, .answer = HEALTH_REPORT, .report = *report}}};
    struct checker checker = {&(struct health_cluster){&group, 1}, &group, .whole_nodes = true,
                              .sink = sink, .context = context};
    check_risks(&checker);
    check_losses(&checker);
}
