// See keeper.h.
#include "keeper.h"

#define TICK_MS  100u
#define OPEN_MAX 32u

struct keeper {
    conclave_t *handle;
    const GPtrArray *leases;
    uint64_t *due_ms; // for each of them
    uint32_t open;
    uint64_t failures; // requests of the present round
    atomic_bool stops;
    GThread *thread;
};

// A lease that no longer exists is no failure: its client may have returned and revoked it.
// Before that, the comparison shows the loss.
static void take_result(void *context, const struct conclave_result *result) {
    struct keeper *keeper = context;
    keeper->open--;
    keeper->failures += result->status != CONCLAVE_OK;
}

static void wait_for_room(struct keeper *keeper, uint32_t open_max) {
    while (keeper->open > open_max) conclave_pump(keeper->handle, 1);
}

static void renew(struct keeper *keeper, const uint64_t *natives, uint32_t count) {
    if (count == 0) return;
    wait_for_room(keeper, OPEN_MAX - 1);
    if (conclave_lease_keepalive_many_start(keeper->handle, natives, count, take_result, keeper) ==
        CONCLAVE_OK)
        keeper->open++;
    else
        keeper->failures++;
}

static void run_round(struct keeper *keeper, bool renews_all) {
    uint64_t natives[CONCLAVE_KEEPALIVE_MAX], now_ms = loop_now_ms();
    uint32_t count = 0;
    keeper->failures = 0;
    for (guint i = 0; i < keeper->leases->len; i++) {
        const struct lease *lease = keeper->leases->pdata[i];
        if (lease->native == 0 || (!renews_all && now_ms < keeper->due_ms[i])) continue;
        keeper->due_ms[i] = now_ms + (uint64_t)lease->ttl_s * 1000 / 4;
        natives[count++] = lease->native;
        if (count < CONCLAVE_KEEPALIVE_MAX) continue;
        renew(keeper, natives, count);
        count = 0;
    }
    renew(keeper, natives, count);
    wait_for_room(keeper, 0);
}

static gpointer run(gpointer context) {
    struct keeper *keeper = context;
    for (; !keeper->stops; conclave_pump(keeper->handle, TICK_MS))
        run_round(keeper, keeper->failures > 0);
    run_round(keeper, true);
    return NULL;
}

struct keeper *keeper_start(const struct target *target, const struct leases *leases) {
    const struct conclave_options options = {.endpoints = cli_endpoints(target->cli),
                                             .cluster = conclave_cluster(target->handle),
                                             .group = conclave_group(target->handle),
                                             .groups = conclave_groups(target->handle),
                                             .timeout_ms = cli_timeout_ms(target->cli, 0),
                                             .credentials = target->cli->network.credentials};
    char error[CONCLAVE_ERROR_BYTES];
    struct keeper *keeper = g_new0(struct keeper, 1);
    if (conclave_open(&options, &keeper->handle, error) != CONCLAVE_OK)
        import_fail(EXIT_SYSTEM, "system", "%s", error);
    keeper->leases = leases->wanted;
    keeper->due_ms = g_new0(uint64_t, leases->wanted->len);
    keeper->thread = g_thread_new("leases", run, keeper);
    return keeper;
}

void keeper_stop(struct keeper *keeper) {
    keeper->stops = true;
    g_thread_join(keeper->thread);
    if (keeper->failures > 0)
        import_warn("The last renewal of the leases has failed, so they can end early. Check the "
                    "cluster with conclave status.");
    conclave_close(keeper->handle);
    g_free(keeper->due_ms);
    g_free(keeper);
}
