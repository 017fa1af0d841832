// A holder hears of the loss of its grant within NOTICE_NS after the leader has applied it.
//
// The rule leaves out what the promise does. Meanwhile the leader and the client run, and no
// datagram for the client is lost or delayed. The leader has answered the lease's last renewal, and
// the client still has the channel of that answer. It may have replaced any number of others since
// it asked for the grant.
#include "machine/machine.h"
#include "serve/serve_internal.h"
#include "sim_client.h"
#include "sim_net.h"
#include "sim_security.h"

#define NOTICE_NS (30 * SIM_MS)

static struct sim_workload *observed; // NULL: a scenario runs

void notices_observe(struct sim_workload *workload) {
    observed = workload;
}

void notices_note_frame(struct client *client, uint64_t from) {
    struct sim *sim = client->sim;
    const struct sim_dialer *dialer = sim_net_dialer(sim->net, client->endpoint);
    for (struct lease *lease = client->leases; lease < client->leases + CLIENT_LEASES; lease++) {
        uint64_t clock_ns = client_clock(client),
                 left_ns = engine_lease_remaining_ns(client->engine, clock_ns, lease->id);
        if (left_ns == 0 || clock_ns + left_ns == lease->renewal.deadline_ns) continue;
        lease->renewal = (struct renewal){clock_ns + left_ns, sim->now_ns, from,
                                          dialer != NULL ? sim_dialer_last_channel(dialer) : 0};
    }
}

static void note_loss(struct task *task, uint16_t id) {
    struct sim *sim = task->client->sim;
    for (const struct sim_machine *m = sim->machines; m < sim->machines + sim->node_count; m++)
        if (m->id == id && m->node != NULL)
            task->loss = (struct loss){task->token, sim->now_ns, m, task->lease->renewal};
}

// A grant of several locks needs further requests to find out which one is lost.
static bool is_about(const struct task *task, const struct machine_notice *notice) {
    return task->stage == STAGE_HOLDING && task->more_count == 0 && !task->has_upgraded &&
           task->token == notice->token && task->lease->id == notice->lease;
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(service_on_notice) __real_service_on_notice, __wrap_service_on_notice;
void __wrap_service_on_notice(void *context, const struct machine_notice *notice) {
    const struct core *core = ((const struct service *)context)->core;
    __real_service_on_notice(context, notice);
    if (observed == NULL || observed->sim->bft != NULL || !replica_serves(&core->replica) ||
        (notice->status != WIRE_PREEMPTED && notice->status != WIRE_FORCED))
        return;
    for (struct client *c = observed->clients; c < observed->clients + observed->client_count; c++)
        for (struct task *task = c->tasks; task < c->tasks + c->task_count; task++)
            if (is_about(task, notice)) note_loss(task, core->options.id);
}
// NOLINTEND(bugprone-reserved-identifier)

static bool is_excused(const struct client *client, const struct loss *loss) {
    struct sim *sim = client->sim;
    const struct sim_dialer *dialer = sim_net_dialer(sim->net, client->endpoint);
    const struct renewal *renewal = &loss->renewal;
    return renewal->node != loss->leader->endpoint || loss->leader->away_ns >= renewal->at_ns ||
           !sim_machine_runs(sim, loss->leader) || client->suspended_ns >= loss->at_ns ||
           client->workload->healed_ns >= loss->at_ns || // that ends a suspension without a trace
           client->deputy.engine != NULL ||              // its renewals lead the notices to it
           sim_net_troubled_ns(sim->net, client->endpoint) >= loss->at_ns ||
           (sim->seal != NULL &&
            (dialer == NULL || !sim_dialer_has_channel(dialer, renewal->channel)));
}

void notices_check(struct client *client) {
    struct sim *sim = client->sim;
    for (struct task *task = client->tasks; task < client->tasks + client->task_count; task++) {
        struct loss *loss = &task->loss;
        if (loss->token == 0) continue;
        bool believes = task->stage == STAGE_HOLDING && task_token(task, task->name) == loss->token;
        if (believes && sim->now_ns <= loss->at_ns + NOTICE_NS) continue;
        if (!is_excused(client, loss)) {
            if (believes)
                sim_broken(sim, "client %u has not heard for %lu ms that token %lu is lost",
                           client->number, (unsigned long)((sim->now_ns - loss->at_ns) / SIM_MS),
                           (unsigned long)loss->token);
            sim->stats.delays[SIM_NOTICES_IN_TIME]++;
        }
        loss->token = 0;
    }
}
