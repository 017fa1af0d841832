// Starts and stops the polling threads (lcores). lcore_round() is their loop body. See topology.h.
#include "topology.h"

#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clocks.h"
#include "counters.h"
#include "thread_limit.h"
#include "yielding.h"

struct lcore {
    int cpu; // -1: not pinned
    enum topology_idle idle;
    uint32_t stage_count;
    struct topology_stage stages[TOPOLOGY_STAGES_MAX];
    pthread_t thread;
    bool started;
    struct topology *topology;
    bool fed_by_others;    // another thread runs a stage of the same owner
    bool real_time;        // its yields let no ordinary thread run
    bool waits_for_disk;   // one of its stages does
    uint32_t empty_rounds; // in a row
    struct yielding yielding;
    uint64_t busy_since_ns;    // start of the first round after it has idled
    uint64_t yielded_ns;       // only if it spins
    uint64_t last_ns;          // start of the previous round; 0: the thread has idled since then
    const uint64_t *allocated; // bytes, counted by jemalloc for this thread; NULL: unknown
    uint64_t allocated_at_start;
    _Alignas(64) _Atomic uint64_t counters[TOPOLOGY_COUNTERS];
};

struct topology {
    _Atomic bool stop;
    _Atomic uint32_t running;
    void (*on_start)(void);
    uint32_t lcore_count;
    uint32_t stage_count;
    _Alignas(64) _Atomic uint32_t disk_waiters; // lcores with waits_for_disk
    _Alignas(64) struct lcore lcores[TOPOLOGY_LCORES_MAX];
};

// ---------------------------------------------------------------- stages and lcores

struct topology *topology_create(void) {
    struct topology *topology = aligned_alloc(CACHE_LINE_BYTES, sizeof *topology);
    if (topology != NULL) memset(topology, 0, sizeof *topology);
    return topology;
}

void topology_destroy(struct topology *topology) {
    free(topology);
}

int topology_new_lcore(struct topology *topology, int cpu, enum topology_idle idle) {
    if (topology->lcore_count == TOPOLOGY_LCORES_MAX) return -1;
    struct lcore *lcore = &topology->lcores[topology->lcore_count];
    lcore->cpu = cpu;
    lcore->idle = idle;
    lcore->topology = topology;
    return (int)topology->lcore_count++;
}

int topology_lcore(struct topology *topology, int cpu, enum topology_idle idle) {
    for (uint32_t i = 0; i < topology->lcore_count && cpu >= 0; i++)
        if (topology->lcores[i].cpu == cpu) return (int)i;
    return topology_new_lcore(topology, cpu, idle);
}

bool topology_bind(struct topology *topology, int lcore, const struct topology_stage *stage) {
    if (topology->stage_count == TOPOLOGY_STAGES_MAX) return false;
    struct lcore *l = &topology->lcores[lcore];
    l->stages[l->stage_count++] = *stage;
    topology->stage_count++;
    return true;
}

void topology_on_start(struct topology *topology, void (*fn)(void)) {
    topology->on_start = fn;
}

// ---------------------------------------------------------------- one round

static void remove_failed_stages(struct lcore *lcore) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < lcore->stage_count; i++)
        if (lcore->stages[i].failure(lcore->stages[i].context) == NULL)
            lcore->stages[kept++] = lcore->stages[i];
    lcore->stage_count = kept;
}

static_assert(TOPOLOGY_SLEEP_MIN_NS << 4 <= TOPOLOGY_SLEEP_MAX_NS, "the sleep doubles four times");

// TOPOLOGY_SLEEP_MIN_NS in effect. A real-time thread has no timer slack, and would hardly sleep.
static uint64_t shortest_nap_ns(const struct lcore *lcore) {
    return lcore->real_time ? TOPOLOGY_SLEEP_MIN_NS : US_NS;
}

struct descriptors {
    struct pollfd fds[TOPOLOGY_STAGES_MAX];
    nfds_t count;
};

// False: a stage has no descriptor at the moment, so its work can't wake the thread.
static bool collect_descriptors(const struct lcore *lcore, struct descriptors *descriptors) {
    bool complete = true;
    descriptors->count = 0;
    for (uint32_t i = 0; i < lcore->stage_count; i++) {
        const struct topology_stage *stage = &lcore->stages[i];
        if (stage->wait_fd == NULL) continue;
        int fd = stage->wait_fd(stage->context);
        if (fd >= 0) descriptors->fds[descriptors->count++] = (struct pollfd){fd, POLLIN};
        complete = complete && fd >= 0;
    }
    return complete;
}

static void wait_for(struct lcore *lcore, enum topology_counter reason,
                     struct descriptors *descriptors, uint64_t ns) {
    struct timespec time_out = {.tv_nsec = (long)ns};
    COUNTER_ADD(lcore->counters[reason], 1);
    ppoll(descriptors->fds, descriptors->count, &time_out, NULL);
}

// `nap_ns`: how long at most, if work can arrive without waking the thread.
static void lcore_sleep(struct lcore *lcore, enum topology_counter reason, uint64_t nap_ns) {
    struct descriptors descriptors;
    bool wakes = collect_descriptors(lcore, &descriptors) && !lcore->fed_by_others;
    wait_for(lcore, reason, &descriptors, wakes ? TOPOLOGY_SLEEP_MAX_NS : nap_ns);
}

static void let_others_run(struct lcore *lcore) {
    enum yielding_result result = yielding_try(&lcore->yielding);
    if (result == YIELDING_LONG) COUNTER_ADD(lcore->counters[TOPOLOGY_COUNT_LONG_YIELDS], 1);
    if (result == YIELDING_PAUSED)
        lcore_sleep(lcore, TOPOLOGY_COUNT_AVOIDED_YIELDS, shortest_nap_ns(lcore));
}

// For a thread that cannot yield to the kernel's worker that finishes a write. That worker does not
// preempt a busy neighbour, but gets to run whenever this thread wakes up. So the nap is short,
// although the disk could wake the thread: a write then takes 0.3 ms instead of 1.2.
static void nap_for_disk(struct lcore *lcore) {
    struct descriptors descriptors;
    (void)collect_descriptors(lcore, &descriptors);
    wait_for(lcore, TOPOLOGY_COUNT_AVOIDED_YIELDS, &descriptors, shortest_nap_ns(lcore));
}

// For how long all stages permit the thread to sleep.
static uint64_t quiet_ns(const struct lcore *lcore, uint64_t now_ns) {
    uint64_t ns = TOPOLOGY_QUIET_MAX_NS;
    for (uint32_t i = 0; i < lcore->stage_count; i++) {
        const struct topology_stage *stage = &lcore->stages[i];
        if (stage->quiet_until_ns == NULL) return 0;
        uint64_t until_ns = stage->quiet_until_ns(stage->context, now_ns);
        if (until_ns <= now_ns) return 0;
        if (until_ns - now_ns < ns) ns = until_ns - now_ns;
    }
    return ns;
}

static void lcore_yield(struct lcore *lcore, uint64_t now_ns) {
    struct descriptors descriptors;
    uint64_t ns = quiet_ns(lcore, now_ns);
    if (ns >= TOPOLOGY_SLEEP_MIN_NS && collect_descriptors(lcore, &descriptors))
        wait_for(lcore, TOPOLOGY_COUNT_SLEEPS, &descriptors, ns);
    else
        let_others_run(lcore);
}

static void lcore_spin(struct lcore *lcore, uint64_t now_ns, bool kernel_has_work) {
    if (kernel_has_work || now_ns - lcore->yielded_ns >= TOPOLOGY_SPIN_MAX_NS) {
        lcore->yielded_ns = now_ns;
        let_others_run(lcore);
    } else {
#if defined(__x86_64__)
        __builtin_ia32_pause();
#endif
    }
}

static void lcore_idle(struct lcore *lcore, uint64_t now_ns) { // after a round without work
    uint32_t empty = lcore->empty_rounds++;
    bool has_busy_neighbour = yielding_is_paused(&lcore->yielding, now_ns);
    bool writes = atomic_load_explicit(&lcore->topology->disk_waiters, memory_order_relaxed) > 0;
    lcore->last_ns = 0;
    if (empty == 0) yielding_note_work(&lcore->yielding, now_ns - lcore->busy_since_ns);
    if (writes && (has_busy_neighbour || lcore->real_time)) {
        nap_for_disk(lcore);
    } else if (lcore->idle == TOPOLOGY_SPIN && !has_busy_neighbour) {
        lcore_spin(lcore, now_ns, writes);
    } else if (lcore->idle != TOPOLOGY_SLEEP) {
        lcore_yield(lcore, now_ns);
    } else if (empty < TOPOLOGY_YIELDS_FIRST) {
        let_others_run(lcore);
    } else {
        uint32_t doublings = empty - TOPOLOGY_YIELDS_FIRST;
        lcore_sleep(lcore, TOPOLOGY_COUNT_SLEEPS,
                    doublings > 4 ? TOPOLOGY_SLEEP_MAX_NS : TOPOLOGY_SLEEP_MIN_NS << doublings);
    }
}

// Tells the other threads whether a stage of this one waits for the disk.
static void publish_disk_wait(struct lcore *lcore) {
    bool waits = false;
    for (uint32_t i = 0; i < lcore->stage_count && !waits; i++) {
        const struct topology_stage *stage = &lcore->stages[i];
        waits = stage->waits_for_disk != NULL && stage->waits_for_disk(stage->context);
    }
    if (waits == lcore->waits_for_disk) return;
    lcore->waits_for_disk = waits;
    atomic_fetch_add_explicit(&lcore->topology->disk_waiters, waits ? 1 : -1u,
                              memory_order_relaxed);
}

static void record_round_time(struct lcore *lcore, uint64_t now_ns) {
    uint64_t us = lcore->last_ns != 0 ? (now_ns - lcore->last_ns) / 1000 : 0;
    if (lcore->last_ns == 0) lcore->busy_since_ns = now_ns;
    lcore->last_ns = now_ns;
    if (us >
        atomic_load_explicit(&lcore->counters[TOPOLOGY_COUNT_LONGEST_US], memory_order_relaxed))
        atomic_store_explicit(&lcore->counters[TOPOLOGY_COUNT_LONGEST_US], us,
                              memory_order_relaxed);
}

// Stage `i` had work. Lets the earlier stages of its owner handle what it has left for them.
static void finish_earlier_stages(const struct lcore *lcore, uint32_t i, uint64_t now_ns) {
    for (uint32_t k = i; k-- > 0 && lcore->stages[k].owner == lcore->stages[i].owner;) {
        const struct topology_stage *stage = &lcore->stages[k];
        if (stage->finish_round != NULL) stage->finish_round(stage->context, now_ns);
    }
}

static void lcore_round(struct lcore *lcore) {
    uint64_t now_ns = node_clock_ns();
    uint32_t work = 0;
    bool failed = false;
    record_round_time(lcore, now_ns);
    for (uint32_t i = 0; i < lcore->stage_count; i++) {
        const struct topology_stage *stage = &lcore->stages[i];
        uint32_t done = stage->poll(stage->context, now_ns);
        failed = failed || stage->failure(stage->context) != NULL;
        if (done > 0) finish_earlier_stages(lcore, i, now_ns);
        work += done;
    }
    COUNTER_ADD(lcore->counters[TOPOLOGY_COUNT_ROUNDS], 1);
    if (failed) remove_failed_stages(lcore);
    publish_disk_wait(lcore);
    if (work > 0) {
        lcore->empty_rounds = 0;
        return;
    }
    COUNTER_ADD(lcore->counters[TOPOLOGY_COUNT_EMPTY], 1);
    lcore_idle(lcore, now_ns);
}

// ---------------------------------------------------------------- threads

// A function of jemalloc. It is NULL in programs without jemalloc (sanitizers).
extern int mallctl(const char *name, void *old, size_t *old_bytes, void *new_value,
                   size_t new_bytes) __attribute__((weak));

// Shows that polling allocates no memory. The first rounds do not count, because io_uring and DPDK
// initialize themselves in them.
#define WARM_UP_ROUNDS 1000u

static void count_allocations(struct lcore *lcore) {
    uint64_t rounds =
        atomic_load_explicit(&lcore->counters[TOPOLOGY_COUNT_ROUNDS], memory_order_relaxed);
    if (lcore->allocated == NULL || rounds < WARM_UP_ROUNDS) return;
    if (rounds == WARM_UP_ROUNDS) lcore->allocated_at_start = *lcore->allocated;
    atomic_store_explicit(&lcore->counters[TOPOLOGY_COUNT_ALLOCATED_BYTES],
                          *lcore->allocated - lcore->allocated_at_start, memory_order_relaxed);
}

static void *lcore_run(void *argument) {
    struct lcore *lcore = argument;
    struct topology *topology = lcore->topology;
    if (topology->on_start != NULL) topology->on_start();
    int policy = sched_getscheduler(0) & ~SCHED_RESET_ON_FORK;
    lcore->real_time = policy == SCHED_FIFO || policy == SCHED_RR;
    size_t bytes = sizeof lcore->allocated;
    if (mallctl != NULL) mallctl("thread.allocatedp", (void *)&lcore->allocated, &bytes, NULL, 0);
    while (lcore->stage_count > 0 && !atomic_load_explicit(&topology->stop, memory_order_relaxed)) {
        lcore_round(lcore);
        count_allocations(lcore);
    }
    atomic_fetch_sub(&topology->running, 1);
    return NULL;
}

static int create_thread(struct lcore *lcore) {
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    int result = 0;
    if (lcore->cpu >= 0) {
        cpu_set_t cpus;
        CPU_ZERO(&cpus);
        CPU_SET(lcore->cpu, &cpus);
        result = pthread_attr_setaffinity_np(&attributes, sizeof cpus, &cpus);
    }
    if (result == 0) result = pthread_create(&lcore->thread, &attributes, lcore_run, lcore);
    pthread_attr_destroy(&attributes);
    return result;
}

static bool start_thread(struct lcore *lcore, uint32_t number, char error[256]) {
    int result = create_thread(lcore);
    if (result != 0) {
        atomic_fetch_sub(&lcore->topology->running, 1);
        if (lcore->cpu >= 0 && result != EAGAIN)
            snprintf(error, 256,
                     "cannot start a thread on CPU %d: %s; [topology] must name CPUs that are "
                     "online and that this process may use (see `nproc --all`, `taskset -p $$`)",
                     lcore->cpu, strerror(result));
        else
            snprintf(error, 256, "cannot start a thread: %s", thread_error_text(result));
        return false;
    }
    lcore->started = true;
    char name[16];
    snprintf(name, sizeof name, "lcore%u", number);
    pthread_setname_np(lcore->thread, name);
    return true;
}

static bool has_owner(const struct lcore *lcore, uint16_t owner) {
    for (uint32_t i = 0; i < lcore->stage_count; i++)
        if (lcore->stages[i].owner == owner) return true;
    return false;
}

static void mark_fed_lcores(struct topology *topology) { // those that share a node with others
    for (uint32_t i = 0; i < topology->lcore_count; i++)
        for (uint32_t k = 0; k < topology->lcore_count; k++)
            for (uint32_t s = 0; s < topology->lcores[k].stage_count && k != i; s++)
                if (has_owner(&topology->lcores[i], topology->lcores[k].stages[s].owner))
                    topology->lcores[i].fed_by_others = true;
}

bool topology_start(struct topology *topology, char error[256]) {
    sigset_t all, before;
    sigfillset(&all);
    sigdelset(&all, SIGRTMIN); // harden.c reaches each thread with it
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool good = true;
    mark_fed_lcores(topology);
    for (uint32_t i = 0; i < topology->lcore_count && good; i++) {
        atomic_fetch_add(&topology->running, 1);
        good = start_thread(&topology->lcores[i], i, error);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!good) topology_stop(topology);
    return good;
}

void topology_stop(struct topology *topology) {
    atomic_store(&topology->stop, true);
    for (uint32_t i = 0; i < topology->lcore_count; i++) {
        struct lcore *lcore = &topology->lcores[i];
        if (lcore->started) pthread_join(lcore->thread, NULL);
        lcore->started = false;
    }
}

uint32_t topology_running(const struct topology *topology) {
    return atomic_load(&topology->running);
}

// ---------------------------------------------------------------- descriptions and counters

uint32_t topology_lcores(const struct topology *topology) {
    return topology->lcore_count;
}

const char *topology_idle_name(enum topology_idle idle) {
    static const char *const names[] = {"spin", "yield", "sleep"};
    return names[idle];
}

void topology_describe(const struct topology *topology, uint32_t lcore, bool automatic, char *text,
                       uint32_t bytes) {
    static const char *const automatic_names[] = {"auto (spin)", "auto", "auto (sleep)"};
    const struct lcore *l = &topology->lcores[lcore];
    const char *idle = automatic ? automatic_names[l->idle] : topology_idle_name(l->idle);
    uint32_t used;
    if (l->cpu >= 0)
        used = (uint32_t)snprintf(text, bytes, "cpu %d, %s:", l->cpu, idle);
    else
        used = (uint32_t)snprintf(text, bytes, "any cpu, %s:", idle);
    for (uint32_t i = 0; i < l->stage_count && used < bytes; i++)
        used += (uint32_t)snprintf(text + used, bytes - used, "%s %s", i > 0 ? "," : "",
                                   l->stages[i].name);
}

uint64_t topology_counter(const struct topology *topology, uint32_t lcore,
                          enum topology_counter counter) {
    return atomic_load_explicit(&topology->lcores[lcore].counters[counter], memory_order_relaxed);
}

const char *topology_counter_name(enum topology_counter counter) {
    static const char *const names[TOPOLOGY_COUNTERS] = {TOPOLOGY_COUNTER_ROWS(COUNTER_NAME)};
    return names[counter];
}

bool topology_cpu_isolated(int cpu, const char *list) {
    char text[512] = "";
    if (list == NULL) {
        FILE *file = fopen("/sys/devices/system/cpu/isolated", "re");
        if (file == NULL) return false;
        if (fgets(text, sizeof text, file) == NULL) text[0] = 0;
        fclose(file);
        list = text;
    }
    while (*list >= '0' && *list <= '9') {
        char *end;
        long first = strtol(list, &end, 10), last = first;
        if (*end == '-') last = strtol(end + 1, &end, 10);
        if (cpu >= first && cpu <= last) return true;
        list = *end == ',' ? end + 1 : end;
    }
    return false;
}
