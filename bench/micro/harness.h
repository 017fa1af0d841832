// A C interface to Google Benchmark. A C file describes and registers its benchmarks. The harness
// runs each for as long as needed, and prints a table. harness.cc is the only C++ file of the
// project.
//
// run() contains the loop of a benchmark and gets the number of iterations. So there is no call for
// each iteration that would be measured too. The harness calls setup() once for each argument, and
// then run() several times with rising numbers, until the time is long enough. So run() must leave
// the context ready for the next call.
//
// The reported times are wall times, because some benchmarks have a second thread or wait for a
// disk.
#ifndef CONCLAVE_BENCH_HARNESS_H
#define CONCLAVE_BENCH_HARNESS_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define BENCH_ARGUMENTS_MAX 4u

struct bench {
    const char *name; // "area/what"; the argument follows it: "area/what/32"
    // Returns NULL after printing an error. The program then ends with status 1.
    void *(*setup)(uint64_t argument);
    void (*run)(void *context, uint64_t iterations);
    void (*teardown)(void *context); // NULL: uses free()
    uint64_t items;                  // per iteration; 0: the argument
    uint32_t argument_count;         // 0: runs once, with argument 0
    uint64_t arguments[BENCH_ARGUMENTS_MAX];
};

// `bench` must stay valid.
void bench_register(const struct bench *bench);
// Everything since the last call, or since run() began, was this many items with this name. Only
// instructions.c uses it; times are always those of the whole run.
void bench_part(const char *name, uint64_t items);
// Prevents the compiler from removing the computation of what `pointer` points to.
static inline void bench_keep(const void *pointer) {
    __asm__ volatile("" : : "r"(pointer) : "memory");
}

// Each C file has one. main() in harness.cc calls them in this order.
void bench_ring(void);
void bench_wire(void);
void bench_raft(void);
void bench_lock(void);
void bench_key(void);
void bench_commit(void);
void bench_wal(void);
void bench_client(void);
void bench_node(void);

#ifdef __cplusplus
}
#endif

#endif
