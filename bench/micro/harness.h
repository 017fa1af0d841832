// A C interface to Google Benchmark. Each C file has a table of benchmarks. The harness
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

#include <assert.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"

#ifdef __cplusplus
extern "C" {
#endif

struct bench {
    const char *name; // "area/what"; the argument follows it: "area/what/32"
    // Returns NULL after printing an error. The program then ends with status 1.
    void *(*setup)(uint64_t argument);
    void (*run)(void *context, uint64_t iterations);
    void (*teardown)(void *context);
    uint64_t items;        // per iteration; 0: the argument
    uint64_t arguments[4]; // up to three. {0}: one run, with argument 0
};

// The last entry of a table has no name. The tables run in the order of BENCH_TABLES.
extern const struct bench bench_ring[], bench_wire[], bench_raft[], bench_lock[], bench_key[],
    bench_commit[], bench_wal[], bench_client[], bench_node[];
#define BENCH_TABLES                                                                               \
    bench_ring, bench_wire, bench_raft, bench_lock, bench_key, bench_commit, bench_wal,            \
        bench_client, bench_node

// Attributes the work since the last call, or since run() began, to this many items with this name.
// Only instructions.c counts parts; times are always those of the whole run.
void bench_part(const char *name, uint64_t items);
// Prevents the compiler from removing the computation of what `pointer` points to.
static inline void bench_keep(const void *pointer) {
    __asm__ volatile("" : : "r"(pointer) : "memory");
}

// Returns zeroed memory for free(). Ends the program if there is none.
static inline void *bench_allocate(size_t alignment, size_t bytes) {
    void *memory;
    if (posix_memalign(&memory, alignment, bytes) != 0) errx(1, "not enough memory");
    return memset(memory, 0, bytes);
}
#define BENCH_NEW(type) ((type *)bench_allocate(64, sizeof(type)))

#ifdef __cplusplus
}
#endif

#endif
