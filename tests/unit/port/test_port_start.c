// How DPDK is started and stopped on hosts that a test cannot have: with many CPUs, and with a missing
// module. The linker replaces the calls.
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rte_eal.h>
#include <rte_errno.h>

#include "dpdk_eal.h"
#include "ring_devices.h"

static char arguments[512]; // of rte_eal_init()
static int failure;         // its rte_errno. 0: it succeeds
static bool has_type1;
static uint32_t cleanups;

#define WRAP(name) __typeof__(name) __wrap_##name
WRAP(rte_eal_init);
WRAP(rte_eal_cleanup);
WRAP(access);
WRAP(pthread_getaffinity_np);
WRAP(pthread_setaffinity_np);

int __wrap_rte_eal_init(int count, char **words) {
    if (count > 1 && strcmp(words[1], "--typo") == 0) exit(fputs("unknown\nUsage", stderr));
    for (int i = 0; i < count; i++) {
        size_t used = strlen(arguments);
        snprintf(arguments + used, sizeof arguments - used, "%s ", words[i]);
    }
    rte_errno = failure;
    return failure != 0 ? -1 : 0;
}

int __wrap_rte_eal_cleanup(void) {
    cleanups++;
    return 0;
}

int __wrap_access(const char *path, int mode) {
    bool there = strcmp(path, "/sys/module/vfio_pci") == 0 ||
                 (has_type1 && strcmp(path, "/sys/module/vfio_iommu_type1") == 0);
    return there ? 0 : -1;
}

int __wrap_pthread_getaffinity_np(pthread_t thread, size_t bytes, cpu_set_t *cpus) {
    CPU_ZERO(cpus);
    CPU_SET(200, cpus);
    return 0;
}

int __wrap_pthread_setaffinity_np(pthread_t thread, size_t bytes, const cpu_set_t *cpus) {
    return 0;
}

static pid_t program;

static void at_exit(void) {
    if (getpid() != program) kill(program, SIGKILL);
}

static void arguments_that_end_dpdk_do_not_end_the_program(void **state) {
    char error[256];
    program = getpid();
    atexit(at_exit);
    signal(SIGCHLD, SIG_IGN);
    assert_true(dpdk_eal_would_exit(2, (char *[]){(char[]){"a"}, (char[]){"--typo"}}, error));
    assert_string_equal(error, "unknown");
    assert_false(dpdk_eal_would_exit(1, (char *[]){(char[]){"a"}}, error));
    assert_false(dpdk_eal_start("--no-huge --help", error) ||
                 dpdk_eal_start("--log-level help", error));
    assert_non_null(strstr(error, "(they ask for help). Correct [port] eal"));
    assert_string_equal(arguments, "");
}

static void a_word_without_an_option_is_refused(void **state) {
    static const char *const wrong[] = {"1:0.0", "--in-memory 1:0.0", "-a 2:0.0 1:0.0",
                                        "--no-huge 1:0.0 -m 96", "--allow=2:0.0 1:0.0"};
    char error[256];
    for (size_t i = 0; i < RTE_DIM(wrong); i++) {
        assert_false(dpdk_eal_start(wrong[i], error));
        assert_non_null(strstr(error, "\"1:0.0\", which belongs to no option"));
    }
    assert_string_equal(arguments, "");
}

static void a_high_cpu_becomes_lcore_0(void **state) {
    char error[256];
    assert_true(dpdk_eal_start("--no-huge", error));
    assert_non_null(strstr(arguments, " --lcores 0@200 "));
}

static void a_missing_card_names_the_missing_module(void **state) {
    char error[256];
    const struct port_dpdk_options options = {.endpoint = wire_endpoint_encode(0x0a4d0001u, 7000),
                                              .eal = "--no-huge"};
    assert_null(port_dpdk_open(&options, error));
    assert_non_null(strstr(error, "modprobe vfio_iommu_type1"));
    has_type1 = true;
    assert_null(dpdk_eal_missing_module());
}

static void dpdk_is_cleaned_up_once(void **state) {
    char error[256];
    dpdk_eal_stop();
    dpdk_eal_stop();
    assert_int_equal(cleanups, 1);
    assert_false(dpdk_eal_start("--no-huge", error));
    assert_non_null(strstr(error, "only once"));
}

static void a_failed_start_names_the_missing_module(void **state) {
    char error[256];
    failure = ENOTSUP;
    assert_false(dpdk_eal_start("", error));
    assert_non_null(strstr(error, "modprobe vfio_iommu_type1"));
    dpdk_eal_stop();
    assert_int_equal(cleanups, 0);
}

static void an_unknown_device_gets_no_advice_on_hugepages(void **state) {
    char error[256];
    failure = ENODEV;
    assert_false(dpdk_eal_start("--vdev net_af_paket0 -m 96", error));
    assert_non_null(strstr(error, "Check the names after -a and --vdev"));
}

// DPDK starts only once in a process. With an argument, that start fails.
int main(int count, char **words) {
    const struct CMUnitTest failing[] = {cmocka_unit_test(a_failed_start_names_the_missing_module)};
    const struct CMUnitTest unknown[] = {
        cmocka_unit_test(an_unknown_device_gets_no_advice_on_hugepages)};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_word_without_an_option_is_refused),
        cmocka_unit_test(arguments_that_end_dpdk_do_not_end_the_program),
        cmocka_unit_test(a_high_cpu_becomes_lcore_0),
        cmocka_unit_test(a_missing_card_names_the_missing_module),
        cmocka_unit_test(dpdk_is_cleaned_up_once),
    };
    if (count > 1 && strcmp(words[1], "unknown") == 0)
        return cmocka_run_group_tests(unknown, NULL, NULL);
    return count > 1 ? cmocka_run_group_tests(failing, NULL, NULL)
                     : cmocka_run_group_tests(tests, NULL, NULL);
}
