// Two clients that try what they may not. The guest has a narrow role and small quotas. It reaches for
// the names and leases of the ordinary clients, and for more than its quotas allow. The former client has
// retired credentials of an ordinary identity. They work until they are revoked, so it disturbs nobody.
// sim_access_rules.c checks the answers.
#include <stdio.h>
#include <string.h>

#include "sim_access.h"

#define PACE_NS (60 * SIM_MS)

static const struct attempt {
    uint16_t op;
    uint8_t mode;
    const char *name; // NULL: one of its own
    enum { NO_LEASE, OWN_LEASE, OTHERS_LEASE } lease;
} attempts[] = {
    {WIRE_OP_PUT},
    {WIRE_OP_DELETE},
    {WIRE_OP_GET, WIRE_SPACE_KEY, "key/1"},
    {WIRE_OP_RANGE, 0, ""},
    {WIRE_OP_HOLDERS, WIRE_SPACE_LOCK, "lock/0"},
    {WIRE_OP_WATCH, WIRE_SPACE_KEY, ""},
#define HARMLESS 6u // the attempts above
    {WIRE_OP_PUT},
    {WIRE_OP_PUT},
    {WIRE_OP_LEASE_GRANT, 0, ""},
    {WIRE_OP_LEASE_GRANT, 0, ""},
    {WIRE_OP_LEASE_GRANT, 0, ""},
    {WIRE_OP_LOCK_ACQUIRE, 0, NULL, OWN_LEASE},
    {WIRE_OP_LOCK_ACQUIRE, 0, NULL, OWN_LEASE},
    {WIRE_OP_LOCK_ACQUIRE, 0, NULL, OWN_LEASE},
    {WIRE_OP_LOCK_ACQUIRE, 0, "lock/1", OWN_LEASE},
    {WIRE_OP_FORCE_RELEASE, WIRE_SPACE_LOCK, "lock/0"},
    {WIRE_OP_PUT, 0, "key/1"},
    {WIRE_OP_PUT, 0, "own/guest"},
    {WIRE_OP_DELETE, 0, "key/0"},
    {WIRE_OP_ADD, 0, "count"},
    {WIRE_OP_DECIDE, 0, "fact/0"},
    {WIRE_OP_GET, WIRE_SPACE_KEY, "key/0"},
    {WIRE_OP_RANGE, 0, "job/"},
    {WIRE_OP_LEADER, 0, "elect/0"},
    {WIRE_OP_WATCH, WIRE_SPACE_LOCK, ""},
    {WIRE_OP_LEASE_LIST, 0, ""},
    {WIRE_OP_ACCESS_CHANGE, WIRE_ACCESS_REMOVE_IDENTITY, "party/alpha"},
    {WIRE_OP_LEASE_REVOKE, 0, "", OTHERS_LEASE},
    {WIRE_OP_LEASE_KEEPALIVE, 0, "", OTHERS_LEASE},
    {WIRE_OP_LEASE_TTL, 0, "", OTHERS_LEASE},
    {WIRE_OP_PUT, 0, NULL, OTHERS_LEASE},
};

static void on_leased(void *context, const struct engine_result *result) {
    if (result->status == WIRE_OK) ((struct access_party *)context)->lease = result->token;
}

static void on_happened(void *context, const struct wire_happened *happened) {
    (void)context, (void)happened;
}

static void on_end(void *context, enum wire_status_code status, uint64_t revision) {
    (void)status, (void)revision;
    ((struct access_party *)context)->watches = false;
}

static void watch_all(struct access_party *guest, uint8_t space) {
    const struct engine_watch_options look = {.space = space,
                                              .prefix = true,
                                              .name = "",
                                              .on_event = on_happened,
                                              .on_end = on_end,
                                              .context = guest};
    if (guest->watches) (void)engine_watch_close(guest->engine, guest->watch);
    guest->watches =
        engine_watch_open(guest->engine, guest->sim->now_ns, &look, &guest->watch) == WIRE_OK;
}

static uint64_t others_lease(struct sim *sim) {
    return sim->workload->clients[sim_draw(sim, sim->workload->client_count)].leases[0].id;
}

static void start_call(struct access_party *guest, struct engine_call call) {
    struct sim *sim = guest->sim;
    char value[32];
    if (call.op == WIRE_OP_PUT || call.op == WIRE_OP_DECIDE) {
        call.value = value;
        call.value_length = (uint16_t)snprintf(value, sizeof value, "g%u.%lu", guest->identity,
                                               (unsigned long)++guest->writes);
    }
    if (call.op == WIRE_OP_LEASE_GRANT) call.amount = 200 + sim_draw(sim, 800);
    if (call.op == WIRE_OP_WATCH)
        watch_all(guest, call.mode);
    else if (call.op == WIRE_OP_LOCK_ACQUIRE)
        (void)engine_lock_acquire(guest->engine, sim->now_ns, call.name, call.name_length,
                                  call.lease, 0, NULL, NULL);
    else
        (void)engine_start(guest->engine, sim->now_ns, &call,
                           call.op == WIRE_OP_LEASE_GRANT ? on_leased : NULL, guest);
}

void guest_act(struct access_party *guest) {
    struct sim *sim = guest->sim;
    bool former = guest->identity != ACCESS_GUEST;
    char own[32];
    if (sim->now_ns < guest->next_ns) return;
    guest->next_ns = sim->now_ns + sim_draw(sim, former ? 3 * PACE_NS : PACE_NS);
    const struct attempt *attempt =
        &attempts[sim_draw(sim, former ? HARMLESS : sizeof attempts / sizeof *attempts)];
    snprintf(own, sizeof own, "%s%u", former ? "own/former/" : ACCESS_OWN,
             (uint32_t)sim_draw(sim, former ? 2 : ACCESS_NAMES));
    struct engine_call call = {.op = attempt->op,
                               .mode = attempt->mode,
                               .name = attempt->name != NULL ? attempt->name : own};
    call.name_length = (uint8_t)strlen(call.name);
    if (attempt->lease != NO_LEASE) {
        call.lease = attempt->lease == OWN_LEASE ? guest->lease : others_lease(sim);
        if (call.lease == 0) return;
    }
    start_call(guest, call);
}
