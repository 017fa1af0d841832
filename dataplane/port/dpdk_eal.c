// Starts DPDK's environment abstraction layer (EAL), once per process. See dpdk_eal.h.
//
// EAL keeps and reorders its arguments, so they are in static memory. rte_eal_init() can't be
// repeated after a failure, because it does not clean up. So this file remembers the failure.
#include "dpdk_eal.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_lcore.h>
#include <rte_log.h>

#include "dpdk_releases.h"

#define ARGUMENTS_MAX 64
#define TEXT_MAX      2048

static pthread_mutex_t start_lock = PTHREAD_MUTEX_INITIALIZER;
static enum { EAL_NEW, EAL_RUNNING, EAL_FAILED, EAL_STOPPED } state;
static char given[TEXT_MAX]; // the arguments of the first call
static char text[TEXT_MAX];  // the same, split into words
static char core[16];        // for --lcores
static char log_level[80];   // for --log-level
static char *words[DPDK_WORDS_MAX];
static char program[] = "conclave";

static bool has_word(int count, const char *prefix) {
    for (int i = 1; i < count; i++) {
        if (strncmp(words[i], prefix, strlen(prefix)) == 0) return true;
    }
    return false;
}

static int split_words(char error[256]) {
    int count = 0;
    words[count++] = program;
    char *rest = NULL;
    for (char *word = strtok_r(text, " \t\n", &rest); word; word = strtok_r(NULL, " \t\n", &rest)) {
        if (count > ARGUMENTS_MAX) {
            snprintf(error, 256, "[port] eal has more than %d arguments: use fewer", ARGUMENTS_MAX);
            return -1;
        }
        words[count++] = word;
    }
    return count;
}

static int add_defaults(int count) {
    static char flag_cores[] = "--lcores";
    if (!has_word(count, "-l") && !has_word(count, "-c") && !has_word(count, "--lcores")) {
        cpu_set_t allowed;
        int first = 0;
        if (pthread_getaffinity_np(pthread_self(), sizeof allowed, &allowed) == 0) {
            while (first < CPU_SETSIZE - 1 && !CPU_ISSET(first, &allowed)) first++;
        }
        snprintf(core, sizeof core, "0@%d", first); // -l accepts only CPUs below RTE_MAX_LCORE
        words[count++] = flag_cores;
        words[count++] = core;
    }
    if (!has_word(count, "--log-level")) {
        const char *level = getenv("CONCLAVE_EAL_LOG");
        if (level == NULL || *level == 0) {
            rte_log_set_global_level(RTE_LOG_WARNING);
            level = "warning";
        }
        snprintf(log_level, sizeof log_level, "--log-level=%s", level);
        words[count++] = log_level;
    }
    return count;
}

static void describe_failure(int reason, char error[256]) {
    char cause[DPDK_ADVICE_BYTES];
    if (reason == EALREADY)
        snprintf(error, 256, "the program has already started DPDK: pass a queue instead of eal");
    else if ((reason == ENOTSUP && dpdk_advise(NULL, cause)) || // a driver could not start its card
             (reason == EINVAL && dpdk_advise_on_addresses(cause)))
        snprintf(error, 256, "DPDK did not start: %s", cause);
    else if (reason == ENOTSUP && dpdk_eal_missing_module() != NULL)
        snprintf(error, 256, "DPDK did not start: %s", dpdk_eal_missing_module());
    else if (reason == ENODEV)
        snprintf(error, 256,
                 "DPDK did not start (%s): its message above says why. Check the names after -a "
                 "and --vdev in [port] eal, and that their drivers are installed",
                 rte_strerror(reason));
    else if (reason == EINVAL)
        snprintf(
            error, 256,
            "DPDK refused its arguments \"%.120s\": its message above says why. Correct [port] eal",
            given);
    else
        snprintf(error, 256,
                 "DPDK did not start (%s). Reserve hugepages (`conclave tune --config FILE --only "
                 "memory.hugepages --apply`) or use --no-huge. Each process needs its own "
                 "--file-prefix. Details: CONCLAVE_EAL_LOG=debug",
                 rte_strerror(reason));
}

// New threads inherit the mask. Faults stay unblocked: EAL catches SIGBUS when it tests hugepages.
static void block_signals(sigset_t *before) {
    sigset_t set;
    sigfillset(&set);
    sigdelset(&set, SIGBUS);
    sigdelset(&set, SIGSEGV);
    sigdelset(&set, SIGRTMIN); // with which a node makes its threads drop their capabilities
    pthread_sigmask(SIG_BLOCK, &set, before);
}

static bool asks_for_help(const char *before, const char *word) {
    bool is_short_form =
        strlen(word) >= strlen("--he") && strncmp(word, "--help", strlen(word)) == 0;
    return is_short_form || strcmp(word, "-h") == 0 || strcmp(word, "--log-level=help") == 0 ||
           (strcmp(before, "--log-level") == 0 && strcmp(word, "help") == 0);
}

// Only DPDK knows all options that take no value. These are the usual ones.
static bool may_take_value(const char *word) {
    return word[0] == '-' && strchr(word, '=') == NULL &&
           strncmp(word, "--no-", strlen("--no-")) != 0 && strcmp(word, "--in-memory") != 0;
}

// DPDK ignores a word that belongs to no option. So a card without its -a would open all cards.
static const char *find_stray_word(int count) {
    for (int i = 1; i < count && strcmp(words[i], "--") != 0; i++)
        if (words[i][0] != '-' && !may_take_value(words[i - 1])) return words[i];
    return NULL;
}

// False: DPDK would end the process, or ignore an argument.
static bool try_arguments(int count, char error[256]) {
    const char *stray = find_stray_word(count);
    if (stray != NULL) {
        snprintf(error, 256,
                 "[port] eal has the word \"%.90s\", which belongs to no option: put its option "
                 "before it, such as -a for a card, or remove it",
                 stray);
        return false;
    }
    char said[DPDK_SAID_BYTES] = "they ask for help";
    bool exits = false;
    for (int i = 1; i < count; i++) exits |= asks_for_help(words[i - 1], words[i]);
    if (!exits && !(DPDK_EXITS_ON_ERRORS && dpdk_eal_would_exit(count, words, said))) return true;
    snprintf(error, 256, "DPDK refused its arguments \"%.90s\" (%s). Correct [port] eal", given,
             said);
    return false;
}

static bool start_eal(const char *arguments, char error[256]) {
    if (strlen(arguments) >= sizeof text) {
        snprintf(error, 256, "[port] eal is longer than %zu bytes: shorten it", sizeof text - 1);
        return false;
    }
    snprintf(given, sizeof given, "%s", arguments);
    snprintf(text, sizeof text, "%s", arguments);
    int count = split_words(error);
    if (count < 0) return false;
    count = add_defaults(count);
    if (!try_arguments(count, error)) return false;
    cpu_set_t allowed;
    int known = pthread_getaffinity_np(pthread_self(), sizeof allowed, &allowed);
    sigset_t signals;
    block_signals(&signals);
    int result = rte_eal_init(count, words);
    int reason = rte_errno;
    pthread_sigmask(SIG_SETMASK, &signals, NULL);
    if (known == 0) pthread_setaffinity_np(pthread_self(), sizeof allowed, &allowed);
    state = result < 0 ? EAL_FAILED : EAL_RUNNING;
    if (result >= 0) return true;
    describe_failure(reason, error);
    return false;
}

bool dpdk_eal_start(const char *arguments, char error[256]) {
    bool good = false;
    pthread_mutex_lock(&start_lock);
    if (state == EAL_NEW) {
        good = start_eal(arguments ? arguments : "", error);
    } else if (state == EAL_FAILED) {
        snprintf(error, 256,
                 "DPDK has already failed to start in this process. Correct [port] eal, then "
                 "restart the process");
    } else if (state == EAL_STOPPED) {
        snprintf(error, 256, "DPDK can start only once in a process: restart the process");
    } else if (arguments != NULL && strcmp(arguments, given) != 0) {
        snprintf(error, 256,
                 "DPDK already runs in this process with other EAL arguments. Name all devices in "
                 "one [port] eal");
    } else {
        good = true;
    }
    pthread_mutex_unlock(&start_lock);
    return good;
}

void dpdk_eal_stop(void) {
    pthread_mutex_lock(&start_lock);
    if (state == EAL_RUNNING) {
        rte_eal_cleanup();
        state = EAL_STOPPED;
    }
    pthread_mutex_unlock(&start_lock);
}

void dpdk_eal_adopt_thread(void) {
    static _Thread_local bool tried;
    if (tried) return;
    tried = true;
    // This may fail. Memory pools then work without their caches.
    if (rte_lcore_id() == LCORE_ID_ANY) rte_thread_register();
}

void dpdk_eal_log_to(FILE *stream) {
    rte_openlog_stream(stream);
}

enum log_level dpdk_eal_log_level(void) {
    uint32_t level = (uint32_t)rte_log_cur_msg_loglevel();
    if (level <= RTE_LOG_ERR) return LEVEL_ERROR;
    return level == RTE_LOG_WARNING ? LEVEL_WARNING : LEVEL_INFO;
}
