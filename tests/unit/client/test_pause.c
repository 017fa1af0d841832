// A holder is stopped for longer than its TTL, and must hear of the loss as soon as it continues.
// Each pause begins early in a sleep of almost a second, which the kernel would resume.
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "clocks.h"
#include "expiry.h"
#include "live.h"
#include "loop.h"
#include "output.h"

#define TTL_MS  3000u
#define LATE_MS 500u

enum way { THREAD, PUMP, PUMP_BESIDE_THREAD, COMMAND_LINE, CHILD, NO_DESCRIPTOR, WAYS };

// As on arm64, where it is no system call of its own.
int poll(struct pollfd *fds, nfds_t count, int wait_ms) {
    const struct timespec wait = {wait_ms / 1000, wait_ms % 1000 * 1000000L};
    return ppoll(fds, count, wait_ms < 0 ? NULL : &wait, NULL);
}

void expiry_check(void) {}
void failure_note(struct failure *failure, const struct conclave_result *result) {}
void output_error(const char *word, const char *format, ...) {}

static int to_parent;

static void end_now(void *context, uint64_t lease, enum conclave_status reason) {
    _exit(0);
}

static void open_lease(conclave_t *handle, conclave_lost_fn on_lost) {
    uint64_t lease;
    const struct conclave_lease_options options = {.ttl_ms = TTL_MS, .on_lost = on_lost};
    if (conclave_lease_open(handle, &options, &lease) != CONCLAVE_OK) _exit(1);
}

static conclave_t *open_handle(bool background) {
    conclave_t *handle;
    const struct conclave_options options = {live_endpoints(), .timeout_ms = 60000,
                                             .background = background};
    if (conclave_open(&options, &handle, NULL) != CONCLAVE_OK) _exit(1);
    return handle;
}

static _Noreturn void hold(enum way way, conclave_t *inherited) {
    conclave_t *handle =
        way == CHILD ? inherited : open_handle(way == THREAD || way == PUMP_BESIDE_THREAD);
    struct loop loop;
    if (way == COMMAND_LINE && !loop_begin(&loop, handle)) _exit(1);
    if (way == NO_DESCRIPTOR) { // all numbers below the lowest free one are in use
        int lowest = dup(0);
        (void)close(lowest);
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)lowest, (rlim_t)lowest});
    }
    open_lease(handle, way == PUMP_BESIDE_THREAD ? NULL : end_now);
    (void)!write(to_parent, "", 1);
    while (way == COMMAND_LINE) (void)loop_wait(&loop, UINT64_MAX);
    conclave_pump(handle, way == PUMP_BESIDE_THREAD ? TTL_MS : 60000);
    _exit(way != PUMP_BESIDE_THREAD);
}

static void a_holder_hears_of_its_loss_when_it_continues(void **state) {
    pid_t holders[WAYS];
    int ready[2], status;
    assert_int_equal(pipe(ready), 0);
    to_parent = ready[1];
    conclave_t *inherited = open_handle(true); // its thread goes on setting its own alarm
    open_lease(inherited, NULL);
    conclave_pump(inherited, 20);
    for (enum way way = 0; way < WAYS; way++) {
        if ((holders[way] = fork()) == 0) hold(way, inherited);
        assert_int_equal(read(ready[0], &(char){0}, 1), 1);
        (void)usleep(50000);
        assert_int_equal(kill(holders[way], SIGSTOP), 0);
    }
    (void)usleep(TTL_MS * 1000);
    uint32_t late_ways = 0;
    for (enum way way = 0; way < WAYS; way++) {
        uint64_t began_ns = clock_read_ns(CLOCK_MONOTONIC);
        assert_int_equal(kill(holders[way], SIGCONT), 0);
        assert_int_equal(waitpid(holders[way], &status, 0), holders[way]);
        assert_int_equal(status, 0);
        bool is_late = clock_read_ns(CLOCK_MONOTONIC) - began_ns > LATE_MS * MS_NS;
        if (is_late && way != NO_DESCRIPTOR) late_ways |= 1u << way;
    }
    conclave_close(inherited);
    assert_int_equal(late_ways, 0);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_holder_hears_of_its_loss_when_it_continues),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
