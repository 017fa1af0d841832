// What the drivers in C share. bench/languages/README.md describes the requests.
#ifndef CONCLAVE_BENCH_DRIVER_H
#define CONCLAVE_BENCH_DRIVER_H

#include "tool.h"

#define SAMPLES_MAX 100000u
#define SMALL_BYTES 16u

static size_t size;    // of the present request
static double seconds; // the same
static char value[CONCLAVE_LARGE_MAX];

struct operation {
    const char *name;
    void (*step)(void);   // the loop times it, unless the operation has ...
    int64_t (*own)(void); // ... this function, which returns the answer
};

static int64_t median_ns(void (*step)(void)) {
    static double samples[SAMPLES_MAX];
    size_t count = 0;
    uint64_t now_ns = tool_now_ns(), end_ns = now_ns + (uint64_t)(seconds * 1e9);
    do {
        uint64_t began_ns = now_ns;
        step();
        now_ns = tool_now_ns();
        samples[count++] = (double)(now_ns - began_ns);
    } while (now_ns < end_ns && count < SAMPLES_MAX);
    return (int64_t)tool_median(samples, count);
}

static void answer(int64_t number) {
    printf("%" PRId64 "\n", number);
    if (fflush(stdout) != 0) err(1, "cannot answer");
}

// `operations` ends with an empty one. False: the input has ended.
static bool serve_request(const struct operation *operations) {
    char name[16];
    if (!value[0]) memset(value, 'v', sizeof value);
    if (scanf("%15s %zu %lf", name, &size, &seconds) != 3) return false;
    if (size > sizeof value) errx(2, "usage: a size is at most %zu", sizeof value);
    while (operations->name && strcmp(operations->name, name) != 0) operations++;
    if (!operations->name)
        answer(-1);
    else
        answer(operations->step ? median_ns(operations->step) : operations->own());
    return true;
}

#endif
