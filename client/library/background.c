// See background.h.
#include "background.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "handle.h"

struct background {
    pthread_mutex_t mutex;
    pthread_cond_t processed;
    _Atomic pthread_t user; // holds the mutex; 0: nobody
    uint32_t depth;
    conclave_t *ring;
    pthread_t thread;
    bool running, stopping;
    int wake_fd;
    uint64_t sleeps_until_ns; // 0: the thread is awake, or has been woken
    struct background *next;  // in `all`
};

static pthread_mutex_t all_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct background *all;

// ---------------------------------------------------------------- the lock

void background_lock(struct background *background) {
    if (atomic_load(&background->user) != pthread_self()) {
        (void)pthread_mutex_lock(&background->mutex);
        atomic_store(&background->user, pthread_self());
    }
    background->depth++;
}

static void wake_thread(struct background *background) {
    background->sleeps_until_ns = 0;
    (void)eventfd_write(background->wake_fd, 1);
}

static void wake_if_needed(struct background *background) {
    if (background->sleeps_until_ns != 0 &&
        handle_ring_due_ns(background->ring) < background->sleeps_until_ns)
        wake_thread(background);
}

void background_unlock(struct background *background) {
    if (--background->depth > 0) return;
    wake_if_needed(background);
    atomic_store(&background->user, 0);
    (void)pthread_mutex_unlock(&background->mutex);
}

void background_wait(struct background *background, uint64_t wait_ns) {
    const uint64_t second_ns = 1000000000ull;
    struct timespec end;
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    uint64_t ns = (uint64_t)end.tv_nsec + (wait_ns < second_ns ? wait_ns : second_ns);
    end.tv_sec += (time_t)(ns / second_ns);
    end.tv_nsec = (long)(ns % second_ns);
    uint32_t depth = background->depth;
    wake_if_needed(background);
    background->depth = 0;
    atomic_store(&background->user, 0);
    (void)pthread_cond_timedwait(&background->processed, &background->mutex, &end);
    atomic_store(&background->user, pthread_self());
    background->depth = depth;
}

static void init_lock(struct background *background) {
    pthread_condattr_t monotonic;
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&background->processed, &monotonic);
    (void)pthread_condattr_destroy(&monotonic);
    (void)pthread_mutex_init(&background->mutex, NULL);
}

// ---------------------------------------------------------------- the thread

static void *drive(void *context) {
    struct background *background = context;
    struct pollfd polls[CONCLAVE_GROUPS_MAX + 1] = {{.fd = background->wake_fd, .events = POLLIN}};
    (void)pthread_setname_np(pthread_self(), "conclave");
    background_lock(background);
    while (!background->stopping) {
        background->sleeps_until_ns = 0;
        handle_process_ring(background->ring);
        (void)pthread_cond_broadcast(&background->processed);
        nfds_t count = 1 + handle_ring_polls(background->ring, polls + 1);
        uint64_t due_ns = background->sleeps_until_ns = handle_ring_due_ns(background->ring);
        background_unlock(background);
        eventfd_t wakes;
        (void)handle_sleep(polls, count, due_ns);
        if (polls[0].revents) (void)eventfd_read(polls[0].fd, &wakes);
        background_lock(background);
    }
    background_unlock(background);
    return NULL;
}

// The thread blocks all signals, so that they go to the program's own threads.
bool background_revive(struct background *background) {
    if (background->running) return true;
    if (background->wake_fd < 0) background->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (background->wake_fd < 0) return false;
    sigset_t everything, before;
    (void)sigfillset(&everything);
    (void)pthread_sigmask(SIG_SETMASK, &everything, &before);
    int failed = pthread_create(&background->thread, NULL, drive, background);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed) errno = failed;
    return background->running = !failed;
}

// ---------------------------------------------------------------- fork()

static void before_fork(void) {
    (void)pthread_mutex_lock(&all_mutex);
    for (struct background *each = all; each; each = each->next) background_lock(each);
}

static void after_fork_in_parent(void) {
    for (struct background *each = all; each; each = each->next) background_unlock(each);
    (void)pthread_mutex_unlock(&all_mutex);
}

// The old condition still counts the parent's threads as waiting.
static void after_fork_in_child(void) {
    for (struct background *each = all; each; each = each->next) {
        if (each->wake_fd >= 0) (void)close(each->wake_fd);
        each->wake_fd = -1;
        each->running = false;
        each->sleeps_until_ns = 0;
        conclave_t *handle = each->ring;
        do handle_drop_blocking(handle);
        while ((handle = handle->next) != each->ring);
        background_unlock(each);
        if (each->depth == 0) init_lock(each);
    }
    (void)pthread_mutex_unlock(&all_mutex);
}

static void watch_forks(void) {
    (void)pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);
}

// ---------------------------------------------------------------- starting and stopping

static void assign(conclave_t *ring, struct background *background) {
    conclave_t *each = ring;
    do {
        each->background = background;
        each = each->next;
    } while (each != ring);
}

enum conclave_status background_start(conclave_t *ring, char *error) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, watch_forks);
    struct background *background = calloc(1, sizeof *background);
    if (background) {
        background->ring = ring;
        background->wake_fd = -1;
        init_lock(background);
        assign(ring, background);
        (void)pthread_mutex_lock(&all_mutex);
        background->next = all;
        all = background;
        background_lock(background); // or the thread would find `running` false, and start another
        bool started = background_revive(background);
        background_unlock(background);
        (void)pthread_mutex_unlock(&all_mutex);
        if (started) return CONCLAVE_OK;
    }
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Cannot start the background thread: %s.",
                   strerror(errno));
    return CONCLAVE_SYSTEM;
}

void background_stop(struct background *background) {
    background_lock(background);
    background->stopping = true;
    if (background->running) wake_thread(background);
    background_unlock(background);
    if (background->running) (void)pthread_join(background->thread, NULL);
    (void)pthread_mutex_lock(&all_mutex);
    struct background **link = &all;
    while (*link != background) link = &(*link)->next;
    *link = background->next;
    (void)pthread_mutex_unlock(&all_mutex);
    assign(background->ring, NULL);
    if (background->wake_fd >= 0) (void)close(background->wake_fd);
    (void)pthread_cond_destroy(&background->processed);
    (void)pthread_mutex_destroy(&background->mutex);
    free(background);
}
