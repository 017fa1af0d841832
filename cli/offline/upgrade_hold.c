// conclave upgrade hold: leaves the order to hold the feature level in data directories. It cannot go over
// the network, because the nodes still run the older release when it is given.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "hold_file.h"
#include "offline.h"
#include "store.h"
#include "stored.h"

// The node may be running, so its store can't be opened.
static bool is_byzantine(int directory) {
    uint32_t group;
    int file = openat(directory, "members", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) return false;
    bool known = pread(file, &group, sizeof group, STORE_GROUP_AT) == sizeof group;
    close(file);
    return known && group == STORE_GROUP_BFT;
}

// An order in any other place would hold nothing, and nobody would notice before the level rises.
static enum exit_status check_directory(int directory, const char *path) {
    enum exit_status status = stored_check_node_directory(directory, path);
    if (status != EXIT_DONE || !is_byzantine(directory)) return status;
    return usage_error(
        "The Byzantine mode cannot hold the feature level: take a backup before the upgrade.");
}

// O_EXCL follows no link, because root may run this in a directory of the service's user.
static bool create_durably(int directory) {
    int file = openat(directory, HOLD_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (file < 0) return errno == EEXIST && fsync(directory) == 0;
    bool synced = fsync(file) == 0;
    return close(file) == 0 && synced && fsync(directory) == 0;
}

static enum exit_status hold_in(const char *path) {
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum exit_status status = check_directory(directory, path);
    if (status == EXIT_DONE && !create_durably(directory))
        status = stored_failed(path, "cannot get the file " HOLD_FILE ": ", RECOVERY_FAILED,
                               strerror(errno));
    if (directory >= 0) close(directory);
    return status;
}

int upgrade_hold_main(struct cli *cli, const struct words *words) {
    enum exit_status status = hold_in(words->word[0]);
    if (status != EXIT_DONE) return (int)status;
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:b}", "holds", true));
    else
        (void)puts("With a new release, this node will hold the feature level until you run "
                   "conclave upgrade confirm.");
    return EXIT_DONE;
}
