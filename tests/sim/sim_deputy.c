// A busy client: nobody drives its engine, so a deputy renews its leases and returns its unused
// locks, as the library's standby thread does (client/library/standby.c). The client goes on
// believing what the engine says, so the checks of beliefs and holds cover the deputy too.
#include <stdlib.h>

#include "sim_client.h"
#include "sim_net.h"

#define DEPUTY_OPERATIONS 32u

static void open_deputy(struct client *client) {
    struct sim *sim = client->sim;
    struct deputy *deputy = &client->deputy;
    struct engine_options options = client_draw_options(sim);
    options.timeout_ns = 2000 * SIM_MS;
    options.operations = DEPUTY_OPERATIONS;
    options.leases = options.locks = options.watches = 1;
    deputy->port = sim_net_second_port(sim->net, client->endpoint);
    deputy->engine = client_open_engine(client, &options, deputy->port, &deputy->owner);
    engine_appoint_deputy(client->engine, deputy->engine);
    sim_trace(sim, "client %u opens its deputy", client->number);
}

void deputy_end(struct client *client) {
    if (client->deputy.engine == NULL) return;
    free(client->deputy.engine);
    client->deputy = (struct deputy){0};
}

static void receive_answers(struct client *client) {
    struct sim *sim = client->sim;
    struct deputy *deputy = &client->deputy;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from, endpoint = deputy->port->endpoint;
    if (deputy->new_credentials) engine_credentials_replaced(deputy->engine, client_clock(client));
    deputy->new_credentials = false;
    for (uint32_t length;
         (length = sim_net_receive(sim->net, endpoint, &from, bytes, sizeof bytes)) > 0;) {
        recorder_received(&sim->recorder, (uint8_t)client->number, sim->now_ns, bytes, length);
        engine_receive(deputy->engine, client_clock(client), from, bytes, length);
    }
    engine_tick(deputy->engine, client_clock(client));
}

static void send_requests(struct client *client) {
    struct sim *sim = client->sim;
    const struct deputy *deputy = &client->deputy;
    struct engine_datagram datagram;
    while (engine_send(deputy->engine, client_clock(client), &datagram)) {
        recorder_sent(&sim->recorder, (uint8_t)client->number, sim->now_ns, datagram.bytes);
        sim_net_send(sim->net, deputy->port->endpoint, datagram.endpoint, datagram.bytes,
                     datagram.length);
    }
    const char *broken = engine_check(deputy->engine);
    if (broken != NULL) sim_broken(sim, "in the deputy of client %u, %s", client->number, broken);
}

static void note_beliefs(struct client *client) {
    belief_note(client);
    if (client->program != NULL) program_note(client->program);
}

void deputy_step(struct client *client) {
    struct deputy *deputy = &client->deputy;
    bool is_covered = client_is_covered(client);
    struct engine *covering = is_covered ? deputy->engine : NULL;
    deputy->cover_ns = UINT64_MAX;
    if (deputy->engine != NULL) {
        (void)engine_cover(client->engine, covering, client_clock(client));
        receive_answers(client);
    }
    if (is_covered) {
        struct engine_cover cover = engine_cover(client->engine, covering, client_clock(client));
        deputy->cover_ns = cover.next_ns;
        if (cover.has_renewals && deputy->engine == NULL) open_deputy(client);
        note_beliefs(client);
        if (cover.has_losses) engine_tell_losses(client->engine, client_clock(client), false);
        note_beliefs(client);
    }
    if (deputy->engine != NULL) send_requests(client);
}

uint64_t deputy_wakes(const struct client *client) {
    const struct deputy *deputy = &client->deputy;
    uint64_t due_ns = deputy->cover_ns;
    if (deputy->engine == NULL) return client_when(client, due_ns);
    if (deputy->new_credentials) return 0;
    due_ns = min_u64(due_ns, engine_next_timeout(deputy->engine));
    return min_u64(client_when(client, due_ns), sim_net_next(deputy->port));
}
