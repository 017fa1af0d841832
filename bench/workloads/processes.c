// processes: how many locks a crowd of real processes gets. Each has a handle with the default
// options and a lock of its own, and makes blocking calls. Prints one line of JSON.
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "tool.h"

#define WARM_US  300000u
#define LEASE_MS 30000u
#define ASK_US   50000u

static struct shared {
    _Atomic uint64_t ready, pairs, datagrams;
    _Atomic bool begun, ended;
} * shared;

static uint64_t datagrams_sent(conclave_t *handle) {
    for (uint32_t i = 0; conclave_client_counter_name(i) != NULL; i++)
        if (strcmp(conclave_client_counter_name(i), "datagrams_sent") == 0)
            return conclave_client_counter(handle, i);
    errx(1, "the library has no counter datagrams_sent");
}

static void make_pairs(const char *endpoints) {
    conclave_t *handle = workload_open((struct conclave_options){.endpoints = endpoints});
    const struct conclave_lease_options lease = {.ttl_ms = LEASE_MS};
    struct conclave_grant_options options = {};
    struct conclave_grant grant;
    char name[32];
    (void)snprintf(name, sizeof name, "processes/%d", getpid());
    workload_require(conclave_lease_open(handle, &lease, &options.lease), "a lease");
    for (shared->ready++; !shared->begun;) usleep(ASK_US);
    uint64_t before = datagrams_sent(handle);
    for (; !shared->ended; shared->pairs++) {
        workload_require(conclave_grant_acquire(handle, name, &options, &grant), "an acquire");
        workload_require(conclave_grant_release(&grant), "a release");
    }
    shared->datagrams += datagrams_sent(handle) - before;
    conclave_close(handle);
}

static void start_all(const char *endpoints, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        pid_t child = fork();
        if (child < 0) err(1, "cannot start a process");
        if (child > 0) continue;
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        make_pairs(endpoints);
        _exit(0);
    }
    for (; shared->ready < count; usleep(ASK_US))
        if (waitpid(-1, NULL, WNOHANG) > 0) errx(1, "a process has failed");
}

int main(int argc, char **argv) {
    if (argc != 4) tool_usage("usage: processes HOST:PORT,... COUNT SECONDS\n", false);
    uint32_t count = (uint32_t)tool_number("COUNT", argv[2], 1, 10000);
    double seconds = tool_number("SECONDS", argv[3], 0.1, 3600);
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) err(1, "cannot share memory");
    start_all(argv[1], count);
    shared->begun = true;
    usleep(WARM_US);
    uint64_t before = shared->pairs, began_ns = tool_now_ns();
    usleep((useconds_t)(seconds * 1e6));
    double rate = (double)(shared->pairs - before) * 1e9 / (double)(tool_now_ns() - began_ns);
    shared->ended = true;
    for (int status; wait(&status) > 0;)
        if (status != 0) errx(1, "a process has failed");
    printf("{\"processes\": %u, \"pairs_per_second\": %.0f, \"datagrams_per_pair\": %.2f}\n", count,
           rate, (double)shared->datagrams / (double)shared->pairs);
    return 0;
}
