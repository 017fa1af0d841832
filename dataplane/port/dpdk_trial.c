// Finds out in a child process whether EAL's arguments would make DPDK call exit(). See dpdk_eal.h.
//
// The child gets one more argument, which DPDK parses but cannot apply. So rte_eal_init() returns
// before it touches a device or any hugepage. That holds only with DPDK_EXITS_ON_ERRORS.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <rte_eal.h>
#include <rte_log.h>

#include "dpdk_eal.h"

// It runs before the program's own handlers, which must not run in the child.
static void note_exit(void) {
    _exit(write(STDERR_FILENO, "\n", 1) != 1);
}

// Leaves `report` empty, unless DPDK calls exit().
[[noreturn]] static void run_child(int count, char **words, int report) {
    static char stop[] = "--log-level=no-such-level";
    char *trial[DPDK_WORDS_MAX + 3] = {0};
    int used = 0;
    for (; used < count && strcmp(words[used], "--") != 0; used++) trial[used] = words[used];
    trial[used++] = stop; // the last option may take this one as its value
    trial[used++] = stop;
    if (dup2(report, STDERR_FILENO) < 0 || dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO) < 0 ||
        atexit(note_exit) != 0)
        _exit(1);
    rte_openlog_stream(stderr);
    (void)rte_eal_init(used, trial);
    _exit(ftruncate(STDERR_FILENO, 0) != 0);
}

// The program may reap the child itself, so its status tells nothing.
bool dpdk_eal_would_exit(int count, char **words, char said[DPDK_SAID_BYTES]) {
    int report = memfd_create("eal", MFD_CLOEXEC);
    if (report < 0) return false;
    pid_t child = fork();
    if (child == 0) run_child(count, words, report);
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
    ssize_t length = pread(report, said, DPDK_SAID_BYTES - 1, 0);
    close(report);
    if (length <= 0) return false;
    said[length] = 0;
    said[strcspn(said, "\n")] = 0;
    return true;
}
