// Micro benchmark of commits in the state machine: a single put as a gateway sends it, 128 puts in one commit,
// and the whole life of the largest value.
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "burst.h"
#include "commit.h"
#include "harness.h"

#define NAME_BYTES     24u // of burst_name()
#define VALUE_BYTES    32u
#define STEP_BYTES     ((uint32_t)sizeof(struct wire_step) + NAME_BYTES + VALUE_BYTES)
#define STEPS_PER_PART (WIRE_VALUE_MAX / STEP_BYTES)
#define LONG_STEPS     128u

struct world {
    struct burst *burst;
    uint64_t count; // of keys
};

static struct wire_step *add_put(struct wire_request *request, uint64_t number,
                                 uint16_t value_length) {
    struct {
        struct wire_request head;
        char name[NAME_BYTES];
    } named = {0};
    struct wire_step *step = (void *)((uint8_t *)(request + 1) + request->value_length);
    burst_name(&named.head, number);
    *step = (struct wire_step){WIRE_ACTION_PUT, .name_length = NAME_BYTES,
                               .value_length = value_length};
    memset(mempcpy(step + 1, named.name, NAME_BYTES), 'v', value_length);
    request->value_length += (uint16_t)wire_step_length(step);
    request->head.length += (uint16_t)wire_step_length(step);
    return step;
}

static void teardown(void *context) {
    struct world *w = context;
    burst_close(w->burst);
    free(w);
}

static void *setup(uint64_t keys) {
    struct world *w = calloc(1, sizeof *w);
    if (w == NULL) return NULL;
    w->burst = burst_open(0, keys + WIRE_LARGE_MAX / 50); // with the pieces of one large value
    w->count = keys;
    if (w->burst == NULL) {
        free(w);
        return NULL;
    }
    for (uint64_t i = 0; i < keys; i++) {
        (void)add_put(burst_command(w->burst, 0, WIRE_OP_COMMIT), i * 0x9e3779b1u % keys,
                      VALUE_BYTES);
        burst_apply(w->burst, 1);
    }
    return w;
}

static void commit_one(void *context, uint64_t iterations) {
    struct world *w = context;
    while (iterations-- > 0) {
        for (uint32_t i = 0; i < BURST; i++)
            (void)add_put(burst_command(w->burst, i, WIRE_OP_COMMIT),
                          burst_draw(w->burst, w->count), VALUE_BYTES);
        burst_apply(w->burst, BURST);
    }
}

static void commit_long(void *context, uint64_t iterations) {
    struct world *w = context;
    const uint32_t parts = LONG_STEPS / STEPS_PER_PART; // the commit itself has the rest
    while (iterations-- > 0) {
        uint64_t first = burst_draw(w->burst, w->count);
        for (uint32_t part = 0, i = 0; part <= parts; part++) {
            struct wire_request *request =
                burst_command(w->burst, part, part < parts ? WIRE_OP_UPLOAD : WIRE_OP_COMMIT);
            request->upload = 1;
            if (part < parts)
                request->mode = WIRE_UPLOAD_STEPS, request->count = (uint16_t)part,
                request->total = parts;
            for (; i < LONG_STEPS && i < (part + 1) * STEPS_PER_PART; i++)
                (void)add_put(request, (first + i * 7919) % w->count, VALUE_BYTES);
        }
        burst_apply(w->burst, parts + 1);
    }
}

static void upload_largest(struct burst *b) {
    for (uint32_t part = 0; part < wire_large_parts(WIRE_LARGE_MAX); part++) {
        struct wire_request *request = burst_command(b, part % BURST, WIRE_OP_UPLOAD);
        request->upload = 1, request->total = WIRE_LARGE_MAX, request->count = (uint16_t)part;
        burst_name(request, 0);
        burst_value(request, WIRE_VALUE_MAX);
        if (part % BURST < BURST - 1) continue;
        burst_apply(b, BURST);
        bench_part("machine/upload_part", BURST);
    }
}

static void free_uploads(struct burst *b) {
    b->time_ns += WIRE_UPLOAD_IDLE_MS * MS_NS;
    while (machine_has_deadlines(b->machine)) {
        uint32_t count;
        struct wire_request *request = burst_command(b, 0, WIRE_OP_EXPIRE_KEYS);
        uint32_t bytes = machine_due_keys(b->machine, b->time_ns,
                                          memset(request + 1, 0, WIRE_VALUE_MAX), &count);
        assert(count > 0);
        request->session = 0;
        request->value_length = (uint16_t)bytes;
        request->head.length += (uint16_t)PADDED(bytes);
        burst_apply(b, 1);
        bench_part("machine/free_parts", 1);
    }
}

static void large_value(void *context, uint64_t iterations) {
    struct burst *b = ((struct world *)context)->burst;
    const struct wire_large large = {1, WIRE_LARGE_MAX};
    while (iterations-- > 0) {
        upload_largest(b);
        struct wire_step *put = add_put(burst_command(b, 0, WIRE_OP_COMMIT), 0, sizeof large);
        put->form = WIRE_FORM_LARGE;
        memcpy((uint8_t *)(put + 1) + NAME_BYTES, &large, sizeof large);
        (void)add_put(burst_command(b, 1, WIRE_OP_COMMIT), 0, VALUE_BYTES);
        burst_apply(b, 2);
        bench_part("machine/bind_replace", 1);
        free_uploads(b);
    }
}

void bench_commit(void) {
    static const struct bench benches[] = {
        {.name = "machine/commit",
         .setup = setup,
         .run = commit_one,
         .teardown = teardown,
         .items = BURST,
         .argument_count = 2,
         .arguments = {1000, 1000000}},
        {.name = "machine/commit_128",
         .setup = setup,
         .run = commit_long,
         .teardown = teardown,
         .items = 1,
         .argument_count = 2,
         .arguments = {1000, 1000000}},
        {.name = "machine/large_value",
         .setup = setup,
         .run = large_value,
         .teardown = teardown,
         .items = 1,
         .argument_count = 1,
         .arguments = {1000}},
    };
    for (uint32_t i = 0; i < sizeof benches / sizeof benches[0]; i++) bench_register(&benches[i]);
}
