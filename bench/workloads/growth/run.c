// See run.h.
#include "run.h"

#include <stdlib.h>
#include <sys/mman.h>

#define OBJECTS_PER_LISTENER 1024u
#define SLOTS_AHEAD          16u
#define WARM_S               0.2
#define PATIENCE_S           60u // for one operation

struct run run;

uint32_t run_number(const struct object *object) {
    return (uint32_t)(object - run.objects);
}

conclave_t *run_writer(void) {
    return run.handles[0];
}

conclave_t *run_listener(const struct object *object) {
    return run.handles[1 + run_number(object) / OBJECTS_PER_LISTENER];
}

// ---------------------------------------------------------------- the loop

static struct slot *slot_of(const struct object *object) {
    return &run.slots[run_number(object) % RUN_SLOTS];
}

static struct object *choose_object(uint32_t slot) {
    uint32_t owned = (run.count - slot + RUN_SLOTS - 1) / RUN_SLOTS;
    return &run.objects[slot + (uint32_t)lrand48() % owned * RUN_SLOTS];
}

static void start_next(struct slot *slot) {
    uint32_t number = (uint32_t)(slot - run.slots);
    struct object *object = slot->current = slot->next;
    run.in_flight++;
    if (run.filled) {
        slot->next = choose_object(number);
        run.kind->write(object);
    } else {
        bool more = run_number(object) + RUN_SLOTS < run.count;
        slot->next = more ? object + RUN_SLOTS : NULL;
        run.kind->create(object);
    }
}

// Replies come in the order of the slots. So the client prefetches, and its own cache misses don't count.
static void prefetch_objects(const struct object *object) {
    if (run_number(object) % SLOTS_AHEAD != 0) return;
    for (uint32_t i = 1; i <= SLOTS_AHEAD; i++) {
        const struct slot *soon = &run.slots[(run_number(object) + i) % RUN_SLOTS];
        __builtin_prefetch(soon->current);
        __builtin_prefetch(soon->next);
    }
    __asm__ volatile(""); // or gcc removes the call
}

void run_count(struct object *object) {
    struct slot *slot = slot_of(object);
    if (!run.kind->stateless) prefetch_objects(object);
    double at_s = workload_now_s(), waited_s = at_s - slot->sent_s;
    slot->sent_s = at_s;
    run.figures.all++;
    if (at_s < run.from_s) return;
    if (at_s < run.until_s) run.figures.operations++;
    if (waited_s > run.figures.longest_s) run.figures.longest_s = waited_s;
}

void run_finish(struct object *object) {
    struct slot *slot = slot_of(object);
    run_count(object);
    run.in_flight--;
    if (run.filled ? slot->sent_s < run.until_s : slot->next != NULL) start_next(slot);
}

static void process_handles(void) {
    int wait_ms = 100;
    for (uint32_t i = 0; i < run.handle_count; i++) {
        int timeout_ms = conclave_timeout_ms(run.handles[i]);
        if (timeout_ms >= 0 && timeout_ms < wait_ms) wait_ms = timeout_ms;
    }
    (void)poll(run.polls, run.handle_count, wait_ms);
    for (uint32_t i = 0; i < run.handle_count; i++) {
        if (run.polls[i].revents != 0 || conclave_timeout_ms(run.handles[i]) == 0)
            conclave_process(run.handles[i]);
    }
}

// Starts all slots, and returns when all have stopped.
static void run_slots(void) {
    for (uint32_t i = 0; i < RUN_SLOTS; i++) {
        run.slots[i].next = run.filled ? choose_object(i) : &run.objects[i];
        run.slots[i].sent_s = workload_now_s();
        start_next(&run.slots[i]);
    }
    for (double progress_s = workload_now_s(); run.in_flight > 0;) {
        uint64_t before = run.figures.all;
        process_handles();
        if (run.figures.all != before) progress_s = workload_now_s();
        if (workload_now_s() > progress_s + PATIENCE_S)
            errx(1, "%u writes did not finish within %u s", run.in_flight, PATIENCE_S);
    }
}

struct figures run_measure(double seconds) {
    workload_require(conclave_put(run.handles[0], "ready", "", 0, NULL, NULL, NULL), "put");
    run.figures = (struct figures){0};
    run.from_s = workload_now_s() + WARM_S;
    run.until_s = run.from_s + seconds;
    run_slots();
    return run.figures;
}

// ---------------------------------------------------------------- opening and closing

static void *allocate(size_t count, size_t bytes) {
    void *memory = calloc(count, bytes);
    if (!memory) errx(1, "not enough memory: use fewer objects");
    return memory;
}

static void open_handles(const char *endpoints) {
    uint32_t listeners = (run.count + OBJECTS_PER_LISTENER - 1) / OBJECTS_PER_LISTENER;
    run.handle_count = 1 + (run.kind->listens ? listeners : 0);
    run.handles = allocate(run.handle_count, sizeof *run.handles);
    run.polls = allocate(run.handle_count, sizeof *run.polls);
    for (uint32_t i = 0; i < run.handle_count; i++) {
        // A callback starts the next operation while its own one is still open.
        uint32_t room = (i == 0 ? RUN_SLOTS : OBJECTS_PER_LISTENER) + 1;
        struct conclave_options options = {.endpoints = endpoints,
                                           .timeout_ms = PATIENCE_S * 1000,
                                           .operations = room,
                                           .locks = room,
                                           .watches = room};
        run.handles[i] = workload_open(options);
        run.polls[i] = (struct pollfd){.fd = conclave_fd(run.handles[i]), .events = POLLIN};
    }
}

void run_open(const char *endpoints, const struct kind *kind, uint32_t count) {
    run = (struct run){.kind = kind, .count = count > RUN_SLOTS ? count : RUN_SLOTS};
    run.objects = allocate(run.count, sizeof *run.objects);
    // Huge pages make the client's own random reads cheaper. It shares the CPUs with the nodes.
    madvise((char *)run.objects - (uintptr_t)run.objects % 4096, run.count * sizeof *run.objects,
            MADV_HUGEPAGE);
    open_handles(endpoints);
    for (uint32_t i = 0; kind->needs_leases && i < RUN_LEASES; i++)
        workload_require(conclave_lease_grant(run.handles[0], RUN_TTL_MS, &run.leases[i]), "grant");
    run_slots();
    run.filled = true;
}

void run_close(void) {
    for (uint32_t i = 0; i < run.handle_count; i++) conclave_close(run.handles[i]);
    free(run.handles);
    free(run.polls);
    free(run.objects);
}
