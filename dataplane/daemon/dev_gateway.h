// The gateway of `conclave dev`. It is a program of its own, because it needs libraries that `conclave` can do
// without. It ends when this process ends, however that happens.
#ifndef CONCLAVE_DEV_GATEWAY_H
#define CONCLAVE_DEV_GATEWAY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "logging.h"

#define DEV_ETCD_PORT      2379
#define DEV_GATEWAY_PREFIX "{etcd}/" // with several groups

struct dev_gateway { // zero at first
    // Set these before dev_gateway_start().
    uint64_t wanted_port; // as in struct dev_options
    char endpoints[256], prefix[16], directory[512];

    enum { GATEWAY_NONE, GATEWAY_STARTING, GATEWAY_READY, GATEWAY_FAILED } stage;
    uint16_t port; // 0: the kernel is choosing one
    pid_t process;
    int log; // a pipe
    char line[LOG_TEXT_BYTES + 64];
    size_t line_bytes;
};

// Only the main thread may call these. They print what goes wrong.
void dev_gateway_start(struct dev_gateway *gateway);
void dev_gateway_tend(struct dev_gateway *gateway); // updates the stage, and does not wait
void dev_gateway_stop(struct dev_gateway *gateway);

#endif
