// Scenarios of long lists and large values (lists.h), with the real engine and real nodes.
#include <stdlib.h>
#include <string.h>

#include "scenario_program.h"
#include "scenarios.h"

#define KEYS         1000u
#define VALUE_BYTES  256u
#define ARRIVALS_MAX (WIRE_PART_FRAMES_MAX + 8) // with a few other replies
#define LARGE_BYTES  (400u * 1024u)

static struct {
    struct program program;
    _Alignas(8) char task[8192];
    bool is_done, is_uniform;
    struct conclave_result result;
    char generation;     // the first byte of the first value
    uint32_t lost_every; // of the datagrams that arrive. 0: none is lost
    uint32_t arrived;
    bool reorders; // the engine gets datagrams in the order of the simulated network
    char value[LARGE_BYTES];
} world;

static void on_done(void *context, struct conclave_result *result, uint16_t detail) {
    world.is_done = world.is_uniform = true;
    world.result = *result;
    for (uint32_t i = 0; result->entries && i < result->listed; i++) {
        const struct conclave_entry *key = &result->entries[i];
        const char *value = key->value;
        if (i == 0) world.generation = value[0];
        for (uint32_t at = 0; at < key->value_length; at++)
            world.is_uniform &= value[at] == (char)(world.generation + at / 100);
        world.is_uniform &= value[key->value_length] == 0 && strlen(key->name) == key->name_length;
        world.is_uniform &= i == 0 || strcmp(key[-1].name, key->name) < 0;
    }
}

static const struct engine_task *new_task(void) {
    static const struct engine_task task = {(void *)world.task, on_done};
    assert(engine_task_bytes() <= sizeof world.task);
    world.is_done = false;
    return &task;
}

struct arrival {
    uint64_t from;
    uint32_t length;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
};

static int by_sending(const void *one, const void *other) {
    const size_t at = sizeof(struct wire_frame);
    const struct wire_reply *a = (const void *)(((const struct arrival *)one)->bytes + at),
                            *b = (const void *)(((const struct arrival *)other)->bytes + at);
    if (a->sequence != b->sequence) return a->sequence < b->sequence ? -1 : 1;
    return (a->part > b->part) - (a->part < b->part);
}

// The engine sends all that it can, and gets the answers when the nodes have sent them all.
static void run_round_trip(struct scenario *s) {
    static struct arrival all[ARRIVALS_MAX];
    struct program *e = &world.program;
    struct arrival *end = all;
    engine_tick(e->engine, s->sim->now_ns);
    for (struct engine_datagram out; engine_send(e->engine, s->sim->now_ns, &out);)
        sim_net_send(s->sim->net, e->endpoint, out.endpoint, out.bytes, out.length);
    scenario_run(s, 2);
    while ((end->length = sim_net_receive(s->sim->net, e->endpoint, &end->from, end->bytes,
                                          sizeof end->bytes)) > 0) {
        end++;
        MUST(s, end < all + ARRIVALS_MAX, "more frames come than a socket has room for");
    }
    if (!world.reorders) qsort(all, (size_t)(end - all), sizeof *all, by_sending);
    for (const struct arrival *next = all; next < end; next++)
        if (world.lost_every == 0 || ++world.arrived % world.lost_every != 0)
            engine_receive(e->engine, s->sim->now_ns, next->from, next->bytes, next->length);
}

static uint32_t count_round_trips(struct scenario *s, enum wire_status_code started) {
    uint32_t trips = 0;
    GIVEN(s, started == WIRE_OK);
    for (; !world.is_done; trips++) run_round_trip(s);
    MUST(s, world.result.status == CONCLAVE_OK, "a call ends with status %u", world.result.status);
    MUST(s, world.is_uniform, "the keys are not those of one transaction, in order");
    return trips;
}

// Gives all keys the same value in one transaction, from a task of its own.
static void write_keys(struct scenario *s, char generation, uint32_t count, uint32_t length) {
    static char names[KEYS][16];
    static struct conclave_step steps[KEYS];
    static struct program writer;
    for (uint32_t at = 0; at < length; at++) world.value[at] = (char)(generation + at / 100);
    for (uint32_t i = 0; i < count; i++)
        steps[i] = (struct conclave_step){
            CONCLAVE_DO_PUT, .name = names[i],
            .name_length = (size_t)snprintf(names[i], sizeof names[i], "a/%06u", i),
            .value = world.value, .value_length = length};
    program_open_at(&writer, s, (uint16_t)generation);
    void *memory = malloc(engine_task_bytes());
    const struct engine_transaction all = {steps, count, .needs_no_results = true};
    (void)program_finish(
        &writer, engine_transact(writer.engine, s->sim->now_ns, &all,
                                 &(struct engine_task){memory, program_task_done, &writer}));
    free(memory);
    free(writer.engine);
}

static struct caller *begin(struct scenario *s, uint32_t count, uint32_t length) {
    memset(&world, 0, sizeof world);
    s->sim->options.more_keys = KEYS;
    s->sim->options.more_pieces = 8192;
    struct caller *c = scenario_cluster(s, 3, LARGE_LOGS, 1);
    write_keys(s, 'a', count, length);
    program_open(&world.program, s);
    engine_learn_cluster(world.program.engine);
    for (uint32_t i = 0; i < 3; i++) run_round_trip(s);
    return c;
}

static enum wire_status_code start_list(struct scenario *s) {
    const struct conclave_list_options options = {CONCLAVE_NAMED("a/")};
    return engine_list(world.program.engine, s->sim->now_ns, WIRE_LISTING_KEYS, &options,
                       new_task());
}

static uint64_t counted(enum engine_counter counter) {
    return engine_counter(world.program.engine, counter);
}

static void end(struct scenario *s) {
    free(world.program.engine);
    scenario_settle(s);
}

void play_list_takes_few_round_trips(struct scenario *s) {
    (void)begin(s, KEYS, VALUE_BYTES);
    uint32_t trips = count_round_trips(s, start_list(s));
    MUST(s, world.result.listed == KEYS && !world.result.more, "the list is not whole");
    MUST(s, trips == 4, "a list of 1,000 keys takes %u round trips instead of 4", trips);
    world.reorders = true;
    trips = count_round_trips(s, start_list(s));
    GIVEN(s, counted(ENGINE_COUNT_FEED_GAPS) > 0);
    MUST(s, trips <= 10, "if frames overtake each other, it takes %u round trips", trips);
    end(s);
}

void play_large_value_takes_few_round_trips(struct scenario *s) {
    (void)begin(s, 1, LARGE_BYTES);
    const struct engine_get_options key = {"a/000000", 8};
    uint32_t trips =
        count_round_trips(s, engine_get(world.program.engine, s->sim->now_ns, &key, new_task()));
    MUST(s, trips == 7, "a get of 400 KiB takes %u round trips instead of 7", trips);
    trips = count_round_trips(s, start_list(s));
    MUST(s, trips == 5, "a list with that value takes %u round trips instead of 5", trips);
    end(s);
}

void play_list_outlasts_writers_and_losses(struct scenario *s) {
    (void)begin(s, KEYS, VALUE_BYTES);
    world.lost_every = 7;
    enum wire_status_code started = start_list(s);
    for (uint32_t i = 0; i < 2; i++) run_round_trip(s);
    write_keys(s, 'b', KEYS, VALUE_BYTES);
    (void)count_round_trips(s, started);
    GIVEN(s, counted(ENGINE_COUNT_FEED_GAPS) > 0);
    MUST(s, world.generation == 'a' && counted(ENGINE_COUNT_READS_REPEATED) == 0,
         "a writer makes a list begin again");
    MUST(s, world.arrived < 2 * 228, "228 parts take %u datagrams", world.arrived);

    world.lost_every = 0;
    started = start_list(s);
    for (uint32_t i = 0; i < 2; i++) run_round_trip(s);
    scenario_crash(s, 1, ALL_LANDS);
    scenario_elect(s, 2);
    write_keys(s, 'c', KEYS, VALUE_BYTES);
    (void)count_round_trips(s, started);
    MUST(s, world.generation == 'c' && world.result.listed == KEYS,
         "a list does not begin again at a new leader");
    scenario_restart(s, 1);
    end(s);
}

// Returns the number of replies.
static uint32_t read_parts(struct caller *c, uint64_t list, uint64_t proof) {
    uint32_t before = c->answer_count;
    (void)caller_send(
        c, 1,
        &(struct ask){WIRE_OP_READ_LIST, 19, .token = list, .amount = proof, .other_lease = true});
    scenario_run(c->scenario, 2);
    return c->answer_count - before;
}

void play_many_frames_need_a_proof(struct scenario *s) {
    struct caller *c = begin(s, KEYS, VALUE_BYTES), *other = caller_create(s);
    struct wire_list_head head;
    const struct answer *answer = caller_call(
        c, &(struct ask){WIRE_OP_LIST, WIRE_LISTING_KEYS, .token = 1, .other_lease = true});
    const uint64_t proof = answer->token;
    memcpy(&head, answer->value, sizeof head);
    MUST(s, read_parts(c, head.id, 0) == 1 && read_parts(c, head.id, proof ^ 2) == 1,
         "a request without a proof gets several frames");
    MUST(s, read_parts(other, head.id, proof) == 1, "a proof holds for another address");
    MUST(s, read_parts(c, head.id, proof) == 20, "a client does not get the frames that it allows");
    GIVEN(s, scenario_counter(s, 1, "reads_unproven") == 3);
    end(s);
}
