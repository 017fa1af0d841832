// What the program around the library does: fork(), exit(), signals and pthread_cancel(). Each case runs in
// a process of its own, because a failure may be a crash or a deadlock.
#include <dlfcn.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/opensslv.h>

#include "conclave/admin.h"
#include "conclave/agent.h"
#include "live.h"
#include "suite.h"

#define TIMEOUT_S  20
#define OWN_STATUS 5
#define TTL_MS     60000

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (condition) break;                                                                      \
        (void)fprintf(stderr, "line %d: %s\n", __LINE__, #condition);                              \
        _exit(1);                                                                                  \
    } while (0)
#define UNTIL(condition)                                                                           \
    while (!(condition)) usleep(1000)

#ifdef LIVE_SANITIZED
#define SKIP_IF_SANITIZED() skip() // their own locks and stacks do not survive this
#else
#define SKIP_IF_SANITIZED() (void)0
#endif

static bool background;
static conclave_t *handles[2];

static int status_of(pid_t process) {
    int status = 0;
    if (waitpid(process, &status, 0) != process) return -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// A deadlock ends with SIGALRM, also in a child of a thread that blocks signals.
static pid_t fork_with_alarm(void) {
    pid_t process = fork();
    if (process != 0) return process;
    sigset_t none;
    (void)sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGSEGV, SIG_DFL);
    (void)alarm(TIMEOUT_S);
    return 0;
}

static int run(void (*program)(void), bool with_background) {
    (void)fflush(NULL);
    background = with_background;
    pid_t process = fork_with_alarm();
    if (process != 0) return status_of(process);
    program();
    _exit(0);
}

static conclave_t *open_handle(void) {
    struct conclave_options options = {.endpoints = live_endpoints(), .background = background};
    conclave_t *handle;
    CHECK(conclave_open(&options, &handle, NULL) == CONCLAVE_OK);
    return handle;
}

static uint64_t open_lease(conclave_t *handle, conclave_lost_fn on_lost) {
    struct conclave_lease_options options = {.ttl_ms = TTL_MS, .on_lost = on_lost};
    uint64_t lease;
    CHECK(conclave_lease_open(handle, &options, &lease) == CONCLAVE_OK);
    return lease;
}

static uint64_t waiters_for(conclave_t *handle, const char *name) {
    uint64_t count;
    CHECK(conclave_lock_queue(handle, name, 0, NULL, 0, NULL, &count) == CONCLAVE_OK);
    return count;
}

// ---------------------------------------------------------------- callbacks and fork()

static atomic_int entered, finished;
static atomic_bool forking;

// Runs the callback in the threads of both handles. Its context is the other handle.
static void call_back_in_both(conclave_done_fn callback) {
    for (int i = 0; i < 2; i++) handles[i] = open_handle();
    for (int i = 0; i < 2; i++)
        CHECK(live_get_start(handles[i], "k", callback, handles[1 - i]) == CONCLAVE_OK);
}

static void meet(void) {
    entered++;
    UNTIL(entered == 2);
}

static void count_finished(void *context, const struct conclave_result *result) {
    finished += result->status == CONCLAVE_OK;
}

static void use_the_other(void *other, const struct conclave_result *result) {
    meet();
    CHECK(conclave_key_put_start(other, "k", 1, "", 0, NULL, count_finished, NULL) == CONCLAVE_OK);
}

static void crosswise_program(void) {
    call_back_in_both(use_the_other);
    UNTIL(finished == 2);
    for (int i = 0; i < 2; i++) conclave_close(handles[i]);
}

static void callbacks_use_each_others_handle(void **state) {
    assert_int_equal(run(crosswise_program, true), 0);
}

static void use_the_waiting_one(void *other, const struct conclave_result *result) {
    entered++;
    CHECK(conclave_key_put_start(other, "k", 1, "", 0, NULL, count_finished, NULL) == CONCLAVE_OK);
}

static void wait_on_the_other(void *other, const struct conclave_result *result) {
    uint64_t lease = open_lease(other, NULL);
    CHECK(live_lock(other, "held", lease, CONCLAVE_WAIT_FOREVER, NULL) == CONCLAVE_OK);
    CHECK(conclave_lease_close_start(other, lease, count_finished, NULL) == CONCLAVE_OK);
}

// A callback of `handle` waits in a blocking call of `other`, until the returned lease is closed.
static uint64_t make_callback_wait(conclave_t *handle, conclave_t *other) {
    uint64_t lease = open_lease(other, NULL);
    CHECK(live_lock(other, "held", lease, TTL_MS, NULL) == CONCLAVE_OK);
    CHECK(live_get_start(handle, "k", wait_on_the_other, other) == CONCLAVE_OK);
    UNTIL(waiters_for(other, "held") == 1);
    return lease;
}

static void blocking_crosswise_program(void) {
    conclave_t *first = open_handle(), *second = open_handle();
    uint64_t lease = make_callback_wait(first, second);
    CHECK(live_get_start(second, "k", use_the_waiting_one, first) == CONCLAVE_OK);
    UNTIL(entered == 1);
    CHECK(conclave_lease_close(second, lease) == CONCLAVE_OK);
    UNTIL(finished == 2);
}

static void a_callback_waits_in_a_handle_whose_callback_uses_its_own(void **state) {
    assert_int_equal(run(blocking_crosswise_program, true), 0);
}

static void write_with_the_other(void *other, const struct conclave_result *result) {
    entered++;
    CHECK(live_put(other, "k", "") == CONCLAVE_OK);
    finished++;
}

static void chain_program(void) {
    conclave_t *first = open_handle(), *second = open_handle(), *third = open_handle();
    uint64_t lease = make_callback_wait(second, third);
    CHECK(live_get_start(first, "k", write_with_the_other, second) == CONCLAVE_OK);
    UNTIL(entered == 1);
    usleep(50000);
    CHECK(conclave_lease_close(third, lease) == CONCLAVE_OK);
    UNTIL(finished == 2);
}

static void callbacks_that_form_no_circle_wait_for_each_other(void **state) {
    assert_int_equal(run(chain_program, true), 0);
}

static void must_work_in_a_child(conclave_t *handle) {
    pid_t child = fork_with_alarm();
    if (child == 0) {
        CHECK(live_put(handle, "child", "") == CONCLAVE_OK);
        _exit(0);
    }
    CHECK(status_of(child) == 0);
}

static pthread_mutex_t programs_mutex = PTHREAD_MUTEX_INITIALIZER;

static void use_the_other_during_fork(void *other, const struct conclave_result *result) {
    pthread_mutex_lock(&programs_mutex);
    entered++;
    UNTIL(forking);
    usleep(20000);
    CHECK(conclave_key_put_start(other, "k", 1, "", 0, NULL, count_finished, NULL) == CONCLAVE_OK);
    pthread_mutex_unlock(&programs_mutex);
}

static void forking_program(void) {
    for (int i = 0; i < 2; i++) handles[i] = open_handle();
    for (int i = 0; i < 2; i++) { // in both orders of the locks
        forking = false;
        CHECK(live_get_start(handles[i], "k", use_the_other_during_fork, handles[1 - i]) == 0);
        UNTIL(entered == i + 1);
        forking = true;
        pid_t child = fork_with_alarm();
        if (child == 0) _exit(pthread_mutex_trylock(&programs_mutex)); // the callback has ended
        CHECK(status_of(child) == 0);
        UNTIL(finished == i + 1);
    }
}

static void fork_waits_for_a_callback_that_uses_another_handle(void **state) {
    SKIP_IF_SANITIZED();
    assert_int_equal(run(forking_program, true), 0);
}

static void fork_in_callback(void *other, const struct conclave_result *result) {
    meet();
    must_work_in_a_child(other);
    finished++;
}

static void two_forks_program(void) {
    call_back_in_both(fork_in_callback);
    UNTIL(finished == 2);
}

static void two_callbacks_fork(void **state) {
    SKIP_IF_SANITIZED();
    assert_int_equal(run(two_forks_program, true), 0);
}

static void wait_for_the_program(void *context, const struct conclave_result *result) {
    entered++;
    pthread_mutex_lock(&programs_mutex);
    pthread_mutex_unlock(&programs_mutex);
}

static void fork_with_mutex_program(void) {
    conclave_t *handle = open_handle();
    pthread_mutex_lock(&programs_mutex);
    CHECK(live_get_start(handle, "k", wait_for_the_program, NULL) == CONCLAVE_OK);
    UNTIL(entered == 1);
    must_work_in_a_child(handle);
    pthread_mutex_unlock(&programs_mutex);
    conclave_close(handle);
}

static void fork_does_without_a_callback_that_waits_for_it(void **state) {
    SKIP_IF_SANITIZED();
    assert_int_equal(run(fork_with_mutex_program, true), 0);
}

static void be_slow(void *context, const struct conclave_result *result) {
    entered++;
    usleep(50000);
    finished++;
}

static void slow_callback_program(void) {
    conclave_t *handle = open_handle();
    CHECK(live_get_start(handle, "k", be_slow, NULL) == CONCLAVE_OK);
    UNTIL(entered == 1);
    CHECK(conclave_lease_forget(handle, 1) == CONCLAVE_NO_LEASE && finished == 1);
    conclave_close(handle);
}

static void a_call_waits_for_a_running_callback(void **state) {
    assert_int_equal(run(slow_callback_program, true), 0);
}

static bool end_during_a_callback(void *handle, uint64_t offset, const void *bytes, size_t length) {
    if (offset > 0) return true;
    CHECK(live_put(handle, "k", "") == CONCLAVE_OK);
    CHECK(live_get_start(handle, "k", be_slow, NULL) == CONCLAVE_OK);
    UNTIL(entered > 0);
    return true;
}

static void backup_program(void) {
    conclave_t *handle = open_handle();
    struct conclave_backup_sink sink = {.write = end_during_a_callback, .context = handle};
    CHECK(conclave_backup(handle, &sink) == CONCLAVE_OK);
    CHECK(live_put(handle, "k", "") == CONCLAVE_OK && finished > 0);
    conclave_close(handle);
}

static void a_backup_waits_for_a_callback_that_began_during_its_write(void **state) {
    assert_int_equal(run(backup_program, true), 0);
}

// ---------------------------------------------------------------- exit()

static void close_handles(void) {
    for (int i = 0; i < 2; i++) conclave_close(handles[i]);
}

static void exit_on_lost(void *context, uint64_t lease, enum conclave_status reason) {
    exit(OWN_STATUS);
}

static void lost_program(void) {
    handles[0] = open_handle();
    CHECK(atexit(close_handles) == 0);
    uint64_t lease = open_lease(handles[0], exit_on_lost);
    CHECK(conclave_lease_revoke(handles[0], lease) == CONCLAVE_OK);
    (void)live_lock(handles[0], "lost", lease, 0, NULL);
}

static void exit_in_on_lost_keeps_its_status(void **state) {
    assert_int_equal(run(lost_program, false), OWN_STATUS);
    assert_int_equal(run(lost_program, true), OWN_STATUS);
}

static void exit_or_stall(void *other, const struct conclave_result *result) {
    meet();
    if (other == handles[0]) exit(OWN_STATUS);
    for (;;) pause();
}

static void stalled_program(void) {
    CHECK(atexit(close_handles) == 0);
    call_back_in_both(exit_or_stall);
    for (;;) pause();
}

static void exit_in_a_callback_waits_for_no_other_callback(void **state) {
    assert_int_equal(run(stalled_program, true), OWN_STATUS);
}

// The process of the test has taken this lock, so others wait for it.
static const char *taken;
// The handle has no thread, because ThreadSanitizer starts none in the child of such a process.
static conclave_t *take(const char *name) {
    conclave_t *handle;
    ok(conclave_open(&(struct conclave_options){live_endpoints(), .polled = true}, &handle, NULL));
    ok(live_lock(handle, taken = name, live_lease(handle, TTL_MS), 0, NULL));
    return handle;
}

static void *signal_the_waiter(void *thread) {
    conclave_t *own = open_handle();
    UNTIL(waiters_for(own, taken) == 1);
    conclave_close(own);
    pthread_kill((pthread_t)thread, SIGUSR1);
    return NULL;
}

static enum conclave_status wait_until_signal(uint64_t lease, void (*handler)(int)) {
    pthread_t thread;
    (void)signal(SIGUSR1, handler);
    CHECK(pthread_create(&thread, NULL, signal_the_waiter, (void *)pthread_self()) == 0);
    CHECK(pthread_detach(thread) == 0);
    return live_lock(handles[0], taken, lease, CONCLAVE_WAIT_FOREVER, NULL);
}

static void exit_on_signal(int number) {
    exit(OWN_STATUS); // NOLINT: not allowed, but common
}

static void signalled_program(void) {
    handles[0] = open_handle();
    CHECK(atexit(close_handles) == 0);
    (void)wait_until_signal(open_lease(handles[0], NULL), exit_on_signal);
}

static void exit_in_a_signal_handler_keeps_its_status(void **state) {
    SKIP_IF_SANITIZED();
    for (int i = 0; i < 2; i++) {
        conclave_t *holder = take(i ? "exit/background" : "exit");
        assert_int_equal(run(signalled_program, i), OWN_STATUS);
        conclave_close(holder);
    }
}

static conclave_agent_t *agent;

static void free_agent(void) {
    conclave_agent_close(agent);
    CHECK(conclave_agent_take(agent, 0)->status == CONCLAVE_CLOSED); // a dispatcher would end
    conclave_agent_free(agent);
}

static void signalled_agent_program(void) {
    const struct conclave_agent_options options = {.endpoints = live_endpoints()};
    const struct conclave_agent_call call = {.operation = CONCLAVE_AGENT_ACQUIRE,
                                             .name = {taken, strlen(taken)},
                                             .wait_ms = CONCLAVE_WAIT_FOREVER};
    const struct conclave_result *result;
    struct conclave_receipt receipt;
    pthread_t thread;
    CHECK(conclave_agent_open(&options, &agent, NULL) == CONCLAVE_OK && atexit(free_agent) == 0);
    (void)signal(SIGUSR1, exit_on_signal);
    CHECK(pthread_create(&thread, NULL, signal_the_waiter, (void *)pthread_self()) == 0);
    CHECK(conclave_agent_run(agent, &call, UINT32_MAX, &receipt, &result) == CONCLAVE_OK);
}

static void exit_in_a_signal_handler_closes_the_agent_that_waits(void **state) {
    SKIP_IF_SANITIZED();
    conclave_t *holder = take("exit/agent");
    assert_int_equal(run(signalled_agent_program, false), OWN_STATUS);
    conclave_close(holder);
}

static char directory[] = "/tmp/conclave-test-XXXXXX";
static bool program_uses_openssl;

static bool openssl_works(void) {
    char file[32];
    (void)snprintf(file, sizeof file, "libcrypto.so.%d", OPENSSL_SHLIB_VERSION);
    void *library = dlopen(file, RTLD_NOW);
    int (*init)(uint64_t, const void *) = library ? dlsym(library, "OPENSSL_init_crypto") : NULL;
    return init && init(2, NULL); // OPENSSL_INIT_LOAD_CRYPTO_STRINGS
}

// The cluster is open, so it ignores the handshake.
static void use_handle_at_exit(void) {
    bool is_gone = program_uses_openssl && OPENSSL_VERSION_MAJOR < 4;
    CHECK(openssl_works() == !is_gone);
    CHECK(live_put(handles[0], "k", "") == CONCLAVE_TIMEOUT);
    const char *problem = conclave_problem(handles[0]);
    CHECK((problem && strstr(problem, "handshake")) == !is_gone);
    conclave_close(handles[0]);
}

static void secure_program(void) {
    char path[100];
    (void)snprintf(path, sizeof path, "%s/cluster/admin/admin.pem", directory);
    struct conclave_options options = {.endpoints = live_endpoints(),
                                       .background = background,
                                       .credentials = path,
                                       .timeout_ms = 100};
    CHECK(atexit(use_handle_at_exit) == 0);
    CHECK(!program_uses_openssl || openssl_works());
    CHECK(conclave_open(&options, &handles[0], NULL) == CONCLAVE_OK);
    exit(OWN_STATUS);
}

static void openssl_is_not_used_after_its_cleanup(void **state) {
    char command[4200], *conclave = realpath(live_conclave, NULL);
    assert_non_null(mkdtemp(directory));
    (void)snprintf(command, sizeof command,
                   "cd %s && '%s' cluster new --nodes 1@127.0.0.1:1 > /dev/null", directory,
                   conclave);
    free(conclave);
    assert_int_equal(system(command), 0);
    int statuses[4];
    for (int i = 0; i < 4; i++) {
        program_uses_openssl = i / 2;
        statuses[i] = run(secure_program, i % 2);
    }
    (void)snprintf(command, sizeof command, "rm -r %s", directory);
    assert_int_equal(system(command), 0);
    for (int i = 0; i < 4; i++) assert_int_equal(statuses[i], OWN_STATUS);
}

// ---------------------------------------------------------------- ending a wait

static void must_leave_the_queue(conclave_t *handle) {
    UNTIL(waiters_for(handle, taken) == 0);
}

static void interrupt(int number) {
    conclave_interrupt(handles[0]);
}

static void interrupted_program(void) {
    conclave_t *handle = handles[0] = open_handle();
    uint64_t lease = open_lease(handle, NULL);
    CHECK(wait_until_signal(lease, interrupt) == CONCLAVE_CANCELLED);
    must_leave_the_queue(handle);
    CHECK(live_lock(handle, taken, lease, TTL_MS, NULL) == CONCLAVE_CANCELLED);
    CHECK(conclave_barrier_set(handle, taken, lease) == CONCLAVE_OK);
    CHECK(conclave_barrier_wait(handle, taken, CONCLAVE_WAIT_FOREVER) == CONCLAVE_CANCELLED);
    conclave_resume(handle);
    CHECK(live_lock(handle, taken, lease, 10, NULL) == CONCLAVE_WAIT_TIMEOUT);
    conclave_close(handle);
}

static void a_signal_handler_ends_a_wait(void **state) {
    for (int i = 0; i < 2; i++) {
        conclave_t *holder = take(i ? "interrupt/background" : "interrupt");
        assert_int_equal(run(interrupted_program, i), 0);
        conclave_close(holder);
    }
}

// No node listens on this socket, and no request times out before the program's alarm.
static void silent_program(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof address;
    int silent = socket(AF_INET, SOCK_DGRAM, 0);
    CHECK(bind(silent, (struct sockaddr *)&address, length) == 0);
    CHECK(getsockname(silent, (struct sockaddr *)&address, &length) == 0);
    char endpoint[32];
    (void)snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", ntohs(address.sin_port));
    struct conclave_options options = {
        .endpoints = endpoint, .background = background, .timeout_ms = TTL_MS, .leases = 1};
    conclave_t *handle;
    uint64_t round, ever = CONCLAVE_WAIT_FOREVER;
    CHECK(conclave_open(&options, &handle, NULL) == CONCLAVE_OK);
    conclave_interrupt(handle);
    CHECK(conclave_latch_wait(handle, "a", ever) == CONCLAVE_CANCELLED);
    CHECK(conclave_barrier_wait(handle, "a", ever) == CONCLAVE_CANCELLED);
    CHECK(conclave_group_wait(handle, "a", 1, ever, NULL) == CONCLAVE_CANCELLED);
    for (int i = 0; i < 2; i++) // the first one keeps no lease
        CHECK(conclave_rate_take(handle, "a", 1, 1000, ever) == CONCLAVE_CANCELLED);
    CHECK(conclave_double_barrier_enter(handle, "a", "m", 2, 0, ever, &round) == CONCLAVE_UNKNOWN);
    CHECK(conclave_double_barrier_leave(handle, "a", "m", 1, ever) == CONCLAVE_UNKNOWN);
    conclave_close(handle);
}

static void an_interrupt_ends_recipes_while_the_cluster_is_silent(void **state) {
    for (int i = 0; i < 2; i++) assert_int_equal(run(silent_program, i), 0);
}

static void *wait_for_lock(void *lease) {
    (void)live_lock(handles[0], taken, (uintptr_t)lease, CONCLAVE_WAIT_FOREVER, NULL);
    return NULL;
}

static void *wait_at_barrier(void *unused) {
    (void)conclave_barrier_wait(handles[0], taken, CONCLAVE_WAIT_FOREVER);
    return NULL;
}

static void *keep_writing(void *unused) {
    for (;;) (void)live_put(handles[0], "k", "");
    return NULL;
}

static void cancel(pthread_t thread) {
    void *result;
    CHECK(pthread_cancel(thread) == 0 && pthread_join(thread, &result) == 0);
    CHECK(result == PTHREAD_CANCELED);
}

static void cancelled_program(void) {
    conclave_t *handle = handles[0] = open_handle(), *other = open_handle();
    uint64_t lease = open_lease(handle, NULL);
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, wait_for_lock, (void *)(uintptr_t)lease) == 0);
    UNTIL(waiters_for(other, taken) == 1);
    cancel(thread);
    must_leave_the_queue(handle);
    CHECK(conclave_barrier_set(handle, taken, lease) == CONCLAVE_OK);
    for (unsigned i = 0; i < 100; i++) { // more often than the handle has operations
        CHECK(pthread_create(&thread, NULL, i < 3 ? wait_at_barrier : keep_writing, NULL) == 0);
        usleep(i < 3 ? 20000 : 10 * i);
        cancel(thread);
        CHECK(conclave_lease_keepalive(handle, lease, NULL) == CONCLAVE_OK);
    }
    CHECK(conclave_lease_close(handle, lease) == CONCLAVE_OK); // lifts the barrier
    conclave_close(handle);
    conclave_close(other);
}

static void a_cancelled_thread_leaves_the_handle_usable(void **state) {
    SKIP_IF_SANITIZED();
    for (int i = 0; i < 2; i++) {
        conclave_t *holder = take(i ? "cancel/background" : "cancel");
        assert_int_equal(run(cancelled_program, i), 0);
        conclave_close(holder);
    }
}

static void *wait_for_rate(void *unused) {
    (void)conclave_rate_take(handles[0], taken, 1, TTL_MS, CONCLAVE_WAIT_FOREVER);
    return NULL;
}

static void cancelled_rate_program(void) {
    conclave_t *handle = handles[0] = open_handle(), *other = open_handle();
    struct conclave_claim waiter;
    pthread_t thread;
    taken = background ? "rate/background" : "rate";
    CHECK(conclave_rate_take(other, taken, 1, TTL_MS, 0) == CONCLAVE_OK);
    CHECK(pthread_create(&thread, NULL, wait_for_rate, NULL) == 0);
    UNTIL(waiters_for(other, taken) == 1);
    CHECK(conclave_lock_queue(other, taken, 0, &waiter, 1, NULL, NULL) == CONCLAVE_OK);
    cancel(thread);
    CHECK(conclave_lease_remaining_ms(handle, waiter.lease) == 0);
    must_leave_the_queue(handle);
}

static void a_cancelled_rate_limit_keeps_no_lease(void **state) {
    SKIP_IF_SANITIZED();
    for (int i = 0; i < 2; i++) assert_int_equal(run(cancelled_rate_program, i), 0);
}

SUITE(client_program) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(callbacks_use_each_others_handle),
        cmocka_unit_test(a_callback_waits_in_a_handle_whose_callback_uses_its_own),
        cmocka_unit_test(callbacks_that_form_no_circle_wait_for_each_other),
        cmocka_unit_test(fork_waits_for_a_callback_that_uses_another_handle),
        cmocka_unit_test(two_callbacks_fork),
        cmocka_unit_test(fork_does_without_a_callback_that_waits_for_it),
        cmocka_unit_test(a_call_waits_for_a_running_callback),
        cmocka_unit_test(a_backup_waits_for_a_callback_that_began_during_its_write),
        cmocka_unit_test(exit_in_on_lost_keeps_its_status),
        cmocka_unit_test(exit_in_a_callback_waits_for_no_other_callback),
        cmocka_unit_test(exit_in_a_signal_handler_keeps_its_status),
        cmocka_unit_test(exit_in_a_signal_handler_closes_the_agent_that_waits),
        cmocka_unit_test(openssl_is_not_used_after_its_cleanup),
        cmocka_unit_test(a_signal_handler_ends_a_wait),
        cmocka_unit_test(an_interrupt_ends_recipes_while_the_cluster_is_silent),
        cmocka_unit_test(a_cancelled_thread_leaves_the_handle_usable),
        cmocka_unit_test(a_cancelled_rate_limit_keeps_no_lease),
    };
    if (argc != 2) return 2;
    live_conclave = argv[1];
    return cmocka_run_group_tests(tests, live_start, live_stop);
}
