// A program with revoke_on_exit for test_revoker.py. It opens a handle, takes the steps that its
// arguments name, prints "ready" with its process id and its last lease, and waits for its end.
#include <conclave.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

void conclave_private_keep_code(void);

#define LARGE_BYTES (64u << 20)

static conclave_t *handle;
static struct conclave_lease_options terms = {.ttl_ms = 3600000};
static uint64_t lease;
static char *volatile large;

static void require(bool holds, const char *what) {
    if (holds) return;
    printf("failed: %s\n", what);
    exit(1);
}

static void open_handle(const char *name) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                       .name = name,
                                       .timeout_ms = 60000,
                                       .leases = 128,
                                       .background = true,
                                       .revoke_on_exit = true};
    require(conclave_open(&options, &handle, error) == CONCLAVE_OK, error);
    require(waitpid(-1, NULL, WNOHANG | __WALL) < 0 && errno == ECHILD, "it has no child");
}

static void lock(const char *name) {
    struct conclave_grant grant;
    require(conclave_lease_open(handle, &terms, &lease) == CONCLAVE_OK, "a lease");
    struct conclave_grant_options options = {.lease = lease};
    require(conclave_grant_acquire(handle, name, &options, &grant) == CONCLAVE_OK, "the lock");
}

static void adopt(uint64_t other) {
    require(conclave_lease_adopt(handle, other, &terms, NULL) == CONCLAVE_OK, "the adoption");
}

static void await_signal(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    puts("waits");
    sigwait(&set, &(int){0});
}

static void report_silence(void) {
    uint32_t index = 0;
    while (strcmp(conclave_client_counter_name(index), "revoker_silent") != 0) index++;
    printf("ready %d %ju\n", (int)getpid(), (uintmax_t)lease);
    while (conclave_client_counter(handle, index) == 0) conclave_pump(handle, 50);
    puts("silent");
}

// As a program would do that an attacker has taken over.
static void overwrite_table(void) {
    char line[512];
    FILE *maps = fopen("/proc/self/maps", "r");
    while (fgets(line, sizeof line, maps) && !(strstr(line, "rw-s") && strstr(line, "revoker")))
        continue;
    char *dash;
    uintptr_t start = strtoull(line, &dash, 16), end = strtoull(dash + 1, NULL, 16);
    require(!feof(maps), "the table");
    memset((void *)start, 0xff, end - start);
    fclose(maps);
}

static _Noreturn void stay(const char *word) {
    printf("%s %d %ju\n", word, (int)getpid(), (uintmax_t)lease);
    for (;;) pause();
}

static void take_step(char *program, const char *step, const char *value) {
    if (!strcmp(step, "subreaper")) require(prctl(PR_SET_CHILD_SUBREAPER, 1) == 0, step);
    if (!strcmp(step, "keep-code")) conclave_private_keep_code();
    if (!strcmp(step, "delete")) require(unlink(value) == 0, step);
    if (!strcmp(step, "grow")) large = memset(malloc(LARGE_BYTES), 1, LARGE_BYTES);
    if (!strcmp(step, "ttl")) terms.ttl_ms = strtoull(value, NULL, 10);
    if (!strcmp(step, "delay")) terms.delay_ms = (uint32_t)atoi(value);
    if (!strcmp(step, "open")) open_handle(value);
    if (!strcmp(step, "wait")) await_signal();
    if (!strcmp(step, "overwrite")) overwrite_table();
    if (!strcmp(step, "lock")) lock(value);
    if (!strcmp(step, "adopt")) adopt(strtoull(value, NULL, 10));
    if (!strcmp(step, "forget")) require(conclave_lease_forget(handle, lease) == CONCLAVE_OK, step);
    if (!strcmp(step, "report-silence")) report_silence();
    if (!strcmp(step, "close")) conclave_close(handle);
    if (!strcmp(step, "fork") && fork() != 0) stay("parent");
    if (!strcmp(step, "close-all"))
        for (int fd = STDERR_FILENO + 1; fd < 1024; fd++) close(fd);
    if (!strcmp(step, "exec")) require(execl(program, program, (char *)NULL) == 0, step);
}

int main(int argc, char **argv) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 1; i < argc; i++) {
        char *value = strchr(argv[i], '=');
        if (value) *value++ = 0;
        take_step(argv[0], argv[i], value);
    }
    stay("ready");
}
