// What a secure node can still do after its start. This program hardens itself, so it is not a suite.
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/netlink.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <seccomp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "disk.h"
#include "harden.h"

static char directory[] = "/var/tmp/conclave-harden-XXXXXX";
static struct disk *disk;

#define assert_forbidden(call) assert_true((call) == -1 && errno == EPERM)

static void other_calls_are_forbidden(void **state) {
    assert_forbidden(syscall(SYS_io_uring_setup, 1, NULL));
    assert_forbidden(syscall(SYS_bpf, -1, NULL, 0));
    assert_forbidden(unshare(0));
    // Without the filter, the kernel would answer these flags with EINVAL.
    assert_forbidden(syscall(SYS_clone, CLONE_SIGHAND, 0, 0, 0, 0));
    assert_forbidden(syscall(SYS_clone, CLONE_THREAD | CLONE_NEWNET, 0, 0, 0, 0));
    assert_true(syscall(SYS_clone3, NULL, 0) == -1 && errno == ENOSYS);
}

static void only_common_sockets_can_be_opened(void **state) {
    for (int family = 0; family < 64; family++) {
        bool needed =
            family == AF_UNIX || family == AF_INET || family == AF_INET6 || family == AF_NETLINK;
        int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        assert_int_equal(fd < 0 && errno == EPERM, !needed);
        if (fd >= 0) close(fd);
    }
    assert_int_equal(close(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, IPPROTO_TCP)), 0);
    assert_forbidden(socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER));
    assert_forbidden(socket(AF_INET, SOCK_STREAM, IPPROTO_SCTP));
    assert_forbidden(socket(AF_INET6, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
}

static void *resolve(void *context) {
    struct addrinfo *found;
    if (getaddrinfo("localhost", NULL, NULL, &found) != 0) return NULL;
    freeaddrinfo(found);
    return context;
}

static void *write_block(void *context) {
    static _Alignas(4096) uint8_t block[4096];
    struct disk_completion done;
    if (!disk->ops->submit_write(disk, 0, 0, block, sizeof block, 1)) return NULL;
    while (disk->ops->poll(disk, &done, 1) == 0) sched_yield();
    return done.result == sizeof block ? context : NULL;
}

static void a_new_thread_resolves_names_and_starts_the_disk(void **state) {
    void *(*const jobs[])(void *) = {resolve, write_block};
    for (size_t i = 0; i < 2; i++) {
        pthread_t thread;
        void *result = NULL;
        assert_int_equal(pthread_create(&thread, NULL, jobs[i], directory), 0);
        pthread_join(thread, &result);
        assert_non_null(result);
    }
}

static void files_can_be_replaced(void **state) {
    int folder = open(directory, O_RDONLY), fd = openat(folder, "new", O_CREAT | O_WRONLY, 0600);
    assert_true(write(fd, "x", 1) == 1 && fsync(fd) == 0);
    assert_int_equal(renameat(folder, "new", folder, "old"), 0);
}

static void a_refusal_to_turn_off_dumps_is_reported(void **state) {
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    assert_int_equal(seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(prctl), 1,
                                      SCMP_A0(SCMP_CMP_EQ, PR_SET_DUMPABLE)),
                     0);
    assert_int_equal(seccomp_load(filter), 0);
    seccomp_release(filter);
    assert_true(!harden_memory() && errno == EPERM);
}

static int remove_one(const char *path, const struct stat *file, int kind, struct FTW *place) {
    return remove(path);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_calls_are_forbidden),
        cmocka_unit_test(only_common_sockets_can_be_opened),
        cmocka_unit_test(a_new_thread_resolves_names_and_starts_the_disk),
        cmocka_unit_test(files_can_be_replaced),
        cmocka_unit_test(a_refusal_to_turn_off_dumps_is_reported),
    };
    char error[256] = "cannot create a file in /var/tmp";
    bool created;
    bool ready = mkdtemp(directory) != NULL && (disk = disk_uring_open(directory, error)) != NULL &&
                 disk->ops->open(disk, 0, "file", 4096, &created) == 0 && harden_process(error);
    if (!ready) puts(error);
    int failed = ready ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
    nftw(directory, remove_one, 4, FTW_DEPTH);
    fflush(NULL);
    _exit(failed); // at exit, LeakSanitizer would need a process of its own
}
