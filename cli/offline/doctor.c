// conclave doctor: explains the data directory of a stopped node, and what to do about it.
#include <stdio.h>

#include "offline.h"
#include "stored.h"

enum verdict { HEALTHY, COPIED, REPAIRABLE, ONLY_COPY, UNFINISHED };
static const struct {
    const char *name, *advice;
} verdicts[] = {
    [HEALTHY] = {"healthy", "The directory is in order. Start the node."},
    [COPIED] =
        {"copied",
         "The directory is a copy, so it may lack newer entries. Start the node. It votes again\n"
         "when a leader has brought it up to date, or when all nodes run."},
    [REPAIRABLE] =
        {"repairable",
         "The directory is damaged, and the other nodes can repair it. Check the disk, then start\n"
         "the node while the cluster works. If most disks are damaged or lost, see\n"
         "conclave cluster recover --help."},
    [ONLY_COPY] =
        {"damaged",
         "The directory is damaged, and this cluster has no other node that could repair it.\n"
         "If the node does not lead after a start, restore a backup, or keep what is left with\n"
         "conclave cluster recover DIR."},
    [UNFINISHED] =
        {"unfinished",
         "A recovery or a restore was interrupted here. Run conclave cluster recover DIR again,\n"
         "or repeat conclave snapshot restore with an empty directory."},
};

static enum verdict verdict_of(const struct recovery *found) {
    enum verdict verdict = HEALTHY;
    for (const struct recovery_group *group = found->group; group < found->group + found->groups;
         group++) {
        if (group->copied && verdict == HEALTHY) verdict = COPIED;
        if (group->lost || group->lost_index || (group->trouble[0] && !group->copied))
            verdict = found->node_count == 1 ? ONLY_COPY : REPAIRABLE;
    }
    return found->unfinished ? UNFINISHED : verdict;
}

int doctor_main(struct cli *cli, const struct words *words) {
    struct recovery found;
    char error[RECOVERY_ERROR];
    const char *directory = words->word[0];
    enum recovery_result result = recovery_inspect(directory, &found, error);
    if (result != RECOVERY_DONE)
        return (int)stored_failed(directory, "cannot be examined: ", result, error);
    enum verdict verdict = verdict_of(&found);
    if (output_manner.format == OUTPUT_JSON) {
        struct records records;
        stored_records(&records, directory, &found);
        cli_print(&records,
                  json_pack("{s:s, s:s}", "verdict", verdicts[verdict].name, "advice",
                            verdicts[verdict].advice),
                  "groups");
    } else {
        stored_print_directory(directory, &found);
        (void)printf("\n%s\n", verdicts[verdict].advice);
    }
    return verdict <= COPIED ? EXIT_DONE : EXIT_DAMAGED;
}
