// Timing, waiting and threads for the measuring steps of `conclave qualify`. See run.h.
#include <stdio.h>
#include <time.h>

#include "run.h"

#define PAUSE_NS (20 * MS_NS)
// A step may take this much longer than planned: a slow disk has to prepare a file and finish a
// write.
#define LATE_NS (8 * SECOND_NS)

bool run_pause(const struct qualify_run *run, uint64_t until_ns) {
    if (run->stops || node_clock_ns() >= until_ns) return false;
    (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
    return true;
}

uint64_t run_begin_step(struct qualify_run *run, enum step step, uint32_t thirtieths) {
    uint64_t now_ns = node_clock_ns(), left_ns = run->end_ns - min_u64(run->end_ns, now_ns);
    uint64_t duration_ns =
        min_u64(run->measure_ns / 30 * thirtieths, left_ns - min_u64(left_ns, SECOND_NS));
    run->step = step;
    run->due_ns = min_u64(now_ns + duration_ns + LATE_NS, run->end_ns + SECOND_NS);
    return duration_ns;
}

void run_finish_step(struct qualify_run *run, enum step step) {
    struct exchange *exchange = &run->exchange;
    bool finished = false;
    pthread_mutex_lock(&exchange->lock);
    if (!run->stops) meeting_finish_step(&exchange->meeting, step, &run->results);
    pthread_mutex_unlock(&exchange->lock);
    run->due_ns = run->end_ns + SECOND_NS;
    while (!finished && run_pause(run, run->end_ns)) {
        pthread_mutex_lock(&exchange->lock);
        finished = meeting_all_finished(&exchange->meeting, step);
        pthread_mutex_unlock(&exchange->lock);
    }
}

void run_fail(struct qualify_run *run, const char *why) {
    char *failure = run->results.says.failure;
    if (failure[0] == 0) (void)snprintf(failure, sizeof run->results.says.failure, "%s", why);
}

bool run_allows_cluster(struct qualify_run *run) {
    pthread_mutex_lock(&run->exchange.lock);
    bool allows = meeting_allows_cluster(&run->exchange.meeting);
    pthread_mutex_unlock(&run->exchange.lock);
    return allows && !run->stops;
}

// ---------------------------------------------------------------- threads

static const char *no_failure(void *context) {
    return NULL;
}

int run_cpu(const struct config_cpus *cpus) {
    return cpus->count > 0 ? cpus->cpu[0] : -1;
}

struct topology *run_start_stages(const struct qualify_run *run,
                                  const struct topology_stage *stages, const int *cpus,
                                  uint32_t count, bool sleeps, char error[256]) {
    struct topology *topology = topology_create();
    (void)snprintf(error, 256, "not enough memory for threads");
    if (topology == NULL) return NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct topology_stage stage = stages[i];
        enum topology_idle idle = sleeps ? TOPOLOGY_SLEEP : host_idle(&run->first, cpus[i]);
        stage.failure = no_failure;
        (void)topology_bind(topology, topology_new_lcore(topology, cpus[i], idle), &stage);
    }
    if (!topology_start(topology, error)) run_stop_stages(&topology);
    return topology;
}

void run_stop_stages(struct topology **topology) {
    if (*topology != NULL) topology_stop(*topology);
    topology_destroy(*topology);
    *topology = NULL;
}

static int exchange_fd(void *context) {
    struct port *port = &((struct exchange *)context)->port;
    return port->ops->wait_fd(port);
}

void run_poll_exchange(struct qualify_run *run, bool as_stage) {
    const struct topology_stage stage = {
        .name = "port", .context = &run->exchange, .poll = exchange_poll, .wait_fd = exchange_fd};
    int cpu = as_stage ? run_cpu(&run->first.topology.port) : -1;
    char error[256];
    run_stop_stages(&run->poller);
    run->poller = run_start_stages(run, &stage, &cpu, 1, !as_stage, error);
    if (run->poller == NULL) run_fail(run, error);
}
