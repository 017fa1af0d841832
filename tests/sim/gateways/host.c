// A gateway's machine: what gateway/core/cluster does with sockets, timers and a file.
#include <inttypes.h>
#include <stdlib.h>

#include "gateways.h"

#define TIMEOUT_NS (600 * SIM_MS)

static uint64_t now_ns(void *world) {
    return ((struct world *)world)->sim->now_ns;
}

static void wake(struct upstream *upstream) {}

static void tell(void *context, enum syncer_news news, enum wire_status_code status) {
    struct host *host = context;
    const struct mirror_state *state = mirror_state(host->keyspace.mirror);
    sim_trace(host->world->sim, "gateway %u: news %u, status %u, revision %lu",
              (unsigned)(host - host->world->hosts), news, status, (unsigned long)state->revision);
    RULE(host->world, news <= SYNCER_BEHIND, "a gateway loads again without a reason");
    if (news != SYNCER_OPENED) return;
    host->world->totals[TOTAL_SCANNED] += state->horizon == state->revision;
    truth_compare(host->world, host->keyspace.mirror, state->horizon);
    truth_compare(host->world, host->keyspace.mirror, state->revision);
}

static struct engine *create_engine(struct world *world) {
    struct engine_options options = {.seed = DRAW(world, UINT32_MAX),
                                     .nonce = DRAW(world, UINT64_MAX - 1) + 1,
                                     .timeout_ns = TIMEOUT_NS,
                                     .operations = 64,
                                     .leases = 1,
                                     .locks = 1,
                                     .watches = 2,
                                     .allocate = malloc,
                                     .release = free};
    sim_tell_endpoints(world->sim, &options);
    size_t bytes = ROUND_UP(engine_bytes(&options), 64);
    return engine_create(memset(aligned_alloc(64, bytes), 0, bytes), &options, now_ns(world));
}

void host_begin(struct host *host) {
    struct world *world = host->world;
    (void)sim_net_port(world->sim->net, host->endpoint, SIM_ACTORS);
    sim_net_forget(world->sim->net, host->endpoint);
    host->engine = create_engine(world);
    struct mirror *mirror = mirror_create(world->prefix, DRAW(world, 2) ? 20 * KIB : 64 * MIB);
    mirror_set_slice(mirror, DRAW(world, 2) ? 8 + (uint32_t)DRAW(world, 100) : SLICE_UNITS);
    host->keyspace = (struct keyspace){mirror, &host->upstream, TIMEOUT_NS, now_ns, world};
    host->keyspace.id = 1 + DRAW(world, UINT64_MAX - 1);
    host->upstream = (struct upstream){&host->keyspace, host->engine, false, "", wake};
    host->etcd = (struct etcd){.keyspace = &host->keyspace, .mirror = mirror};
    struct image_content content =
        image_read(mirror, (struct bytes){host->file->data, host->file->len}, NULL);
    world->totals[TOTAL_FROM_FILE] += content.origin.cluster_uid != 0;
    host->syncer = syncer_create(&host->keyspace, content, transfers_source(host), tell, host);
}

static void end_writing(struct host *host) {
    g_clear_pointer(&host->writer, image_end);
    g_clear_pointer(&host->new_file, g_byte_array_unref);
}

static void spoil_file(struct world *world, GByteArray *file) {
    uint64_t how = DRAW(world, 6), at = DRAW(world, file->len);
    if (how == 0) g_byte_array_set_size(file, 0);
    if (how == 1) g_byte_array_set_size(file, (guint)at);
    if (how == 2 && file->len > 0) file->data[at] ^= 1u << DRAW(world, 8);
}

void host_crash(struct host *host) {
    struct world *world = host->world;
    for (uint32_t i = 0; i < WATCHINGS; i++)
        if (world->watchings[i].host == host) watching_disconnect(&world->watchings[i]);
    syncer_stop(host->syncer);
    engine_close(host->engine);
    upstream_flush(&host->upstream);
    for (uint32_t i = 0; i < USERS; i++)
        RULE(world, world->users[i].host != host, "a request outlives its gateway");
    end_writing(host);
    transfers_forget_donor(host);
    syncer_free(host->syncer);
    upstream_clear(&host->upstream);
    counts_clear(&host->etcd.counts);
    mirror_free(host->keyspace.mirror);
    g_clear_pointer(&host->engine, free);
    spoil_file(world, host->file);
    world->totals[TOTAL_CRASHES]++;
}

bool host_serves(const struct host *host) {
    return host->engine != NULL && host->world->sim->now_ns >= host->still_ns &&
           mirror_state(host->keyspace.mirror)->open;
}

// A new image is written in small steps, while the mirror changes.
static void write_file(struct host *host) {
    struct mirror *mirror = host->keyspace.mirror;
    if (mirror_state(mirror)->generation != host->writer_generation || DRAW(host->world, 400) == 0)
        end_writing(host);
    if (!mirror_state(mirror)->open) return;
    if (host->writer == NULL) {
        host->writer = image_begin(mirror, syncer_origin(host->syncer));
        host->writer_generation = mirror_state(mirror)->generation;
        host->new_file = g_byte_array_new();
    }
    if (!image_write(host->writer, host->new_file, 1 + DRAW(host->world, 20000))) return;
    g_byte_array_unref(host->file);
    host->file = g_byte_array_ref(host->new_file);
}

static void compare_some_revision(struct host *host) {
    const struct mirror_state *state = mirror_state(host->keyspace.mirror);
    if (!state->open) return;
    uint64_t oldest = min_u64(state->horizon, state->revision);
    truth_compare(host->world, host->keyspace.mirror,
                  oldest + DRAW(host->world, state->revision - oldest + 1));
    RULE(host->world, truth_at(host->world, state->complete)->revision <= state->revision,
         "a mirror is complete up to %" PRIu64 ", but shows only %" PRIu64, state->complete,
         state->revision);
}

void host_step(struct host *host) {
    struct sim *sim = host->world->sim;
    if (sim->now_ns < host->still_ns) return;
    if (host->engine == NULL) host_begin(host);
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    for (uint32_t length;
         (length = sim_net_receive(sim->net, host->endpoint, &from, bytes, sizeof bytes)) > 0;)
        engine_receive(host->engine, sim->now_ns, from, bytes, length);
    if (sim->now_ns >= host->tick_ns) {
        host->tick_ns = sim->now_ns + SYNCER_TICK_NS / 10;
        syncer_tick(host->syncer);
        write_file(host);
        compare_some_revision(host);
    }
    transfers_step(host);
    (void)mirror_work(host->keyspace.mirror);
    upstream_flush(&host->upstream);
    engine_tick(host->engine, sim->now_ns);
    for (struct engine_datagram out; engine_send(host->engine, sim->now_ns, &out);)
        sim_net_send(sim->net, host->endpoint, out.endpoint, out.bytes, out.length);
}
