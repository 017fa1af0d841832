// A holder hears of the loss of its grant within NOTICE_NS after enough *senders* have applied it:
// Raft's leader, or f + 1 correct nodes in the Byzantine mode.
//
// The rule leaves out what the promise does. Meanwhile the sender and the client run, and no
// datagram for the client is lost or delayed. The sender has answered a renewal of the lease, with
// Raft the last one, and the client still has the channel of that answer. It may have replaced any
// number of others since it asked for the grant.
#include "machine/machine.h"
#include "serve/serve_internal.h"
#include "sim_client.h"
#include "sim_net.h"
#include "sim_security.h"
#include "wire.h"

#define NOTICE_NS (30 * SIM_MS)

static struct sim_workload *observed; // NULL: a scenario runs

void notices_observe(struct sim_workload *workload) {
    observed = workload;
}

void notices_note_sent(struct client *client, const void *frame) {
    const struct wire_head *head;
    for (uint32_t offset = 0; (head = wire_next(frame, &offset)) != NULL;) {
        const struct wire_request *request = (const void *)head;
        if (head->type != WIRE_REQUEST || request->op != WIRE_OP_LEASE_KEEPALIVE) continue;
        struct lease *lease = client_lease(client, request->lease);
        if (lease == NULL) continue;
        lease->renewal.session = request->session;
        lease->renewal.sequence = request->sequence;
    }
}

static void note_answer(struct lease *lease, uint64_t from) {
    struct sim *sim = lease->client->sim;
    const struct sim_dialer *dialer = sim_net_dialer(sim->net, lease->client->endpoint);
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->machines[i].endpoint == from)
            lease->renewal.answers[i] = (struct lease_answer){
                lease->id, sim->now_ns, from, dialer != NULL ? sim_dialer_last_channel(dialer) : 0};
}

// A follower that relays the answer learns nothing from it, so it owes no notice if it leads later.
static void note_leader(struct lease *lease, uint64_t from, const struct wire_frame *frame) {
    struct client *client = lease->client;
    uint64_t clock_ns = client_clock(client),
             left_ns = engine_lease_remaining_ns(client->engine, clock_ns, lease->id);
    if (left_ns == 0 || clock_ns + left_ns == lease->renewal.deadline_ns) return;
    lease->renewal = (struct renewal){clock_ns + left_ns};
    if (!(frame->flags & WIRE_FRAME_RELAY)) note_answer(lease, from);
}

static bool extends(const struct wire_reply *reply, const struct lease *lease) {
    if (reply->status != WIRE_OK) return false;
    if (reply->op == WIRE_OP_LEASE_GRANT) return reply->new_lease == lease->id;
    return reply->op == WIRE_OP_LEASE_KEEPALIVE && reply->session == lease->renewal.session &&
           reply->sequence == lease->renewal.sequence;
}

// Each node answers, but only one of the answers moves the deadline.
static void note_voter(struct lease *lease, uint64_t from, const void *frame) {
    const struct wire_head *head;
    for (uint32_t offset = 0; (head = wire_next(frame, &offset)) != NULL;)
        if (head->type == WIRE_REPLY && extends((const void *)head, lease))
            note_answer(lease, from);
}

void notices_note_frame(struct client *client, uint64_t from, const void *frame, uint32_t length) {
    bool is_bft = client->sim->bft != NULL;
    if (is_bft && wire_check(frame, length) != WIRE_VALID) return;
    for (struct lease *lease = client->leases; lease < client->leases + CLIENT_LEASES; lease++) {
        if (is_bft)
            note_voter(lease, from, frame);
        else
            note_leader(lease, from, frame);
    }
}

// The dialer still knows the channel, also after it has opened the next one. But the node does not.
void notices_note_reset(struct client *client, uint64_t from) {
    for (uint32_t i = 0; i < client->sim->node_count; i++) {
        if (client->sim->machines[i].endpoint != from) continue;
        for (uint32_t k = 0; k < CLIENT_LEASES; k++) client->leases[k].renewal.answers[i].lease = 0;
        for (uint32_t k = 0; k < client->task_count; k++)
            client->tasks[k].loss.senders[i].at_ns = 0;
    }
}

static void note_sender(struct task *task, const struct sim_machine *machine) {
    const struct sim *sim = machine->sim;
    size_t at = (size_t)(machine - sim->machines);
    const struct lease_answer *answer = &task->lease->renewal.answers[at];
    if (answer->lease != task->lease->id) return;
    if (task->loss.token != task->token) task->loss = (struct loss){task->token};
    task->loss.senders[at] = (struct loss_sender){sim->now_ns, *answer};
}

// One entry can grant several locks to the same lease, and a notice does not name its lock.
static bool shares_token(const struct task *task) {
    const struct client *client = task->client;
    for (const struct task *other = client->tasks; other < client->tasks + client->task_count;
         other++)
        if (other != task && other->token == task->token && other->lease == task->lease &&
            other->name != task->name)
            return true;
    return false;
}

// A grant of several locks needs further requests to find out which one is lost.
static bool is_about(const struct task *task, const struct machine_notice *notice) {
    return task->stage == STAGE_HOLDING && task->more_count == 0 && !task->has_upgraded &&
           task->token == notice->token && task->lease->id == notice->lease && !shares_token(task);
}

// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(service_on_notice) __real_service_on_notice, __wrap_service_on_notice;
void __wrap_service_on_notice(void *context, const struct machine_notice *notice) {
    const struct core *core = ((const struct service *)context)->core;
    __real_service_on_notice(context, notice);
    const struct sim_machine *machine = core->options.clock_context;
    if (observed == NULL || sim_lies(observed->sim, machine) || !replica_serves(&core->replica) ||
        (notice->status != WIRE_PREEMPTED && notice->status != WIRE_FORCED))
        return;
    for (struct client *c = observed->clients; c < observed->clients + observed->client_count; c++)
        for (struct task *task = c->tasks; task < c->tasks + c->task_count; task++)
            if (is_about(task, notice)) note_sender(task, machine);
}
// NOLINTEND(bugprone-reserved-identifier)

static bool is_excused(const struct client *client, const struct sim_machine *machine,
                       const struct loss_sender *sender) {
    struct sim *sim = client->sim;
    const struct sim_dialer *dialer = sim_net_dialer(sim->net, client->endpoint);
    const struct lease_answer *answer = &sender->answer;
    return answer->node != machine->endpoint || machine->away_ns >= answer->at_ns ||
           !sim_machine_runs(sim, machine) || client->suspended_ns >= sender->at_ns ||
           client->workload->healed_ns >= sender->at_ns || // that ends a suspension without a trace
           client->deputy.engine != NULL ||                // its renewals lead the notices to it
           sim_net_troubled_ns(sim->net, client->endpoint) >= sender->at_ns ||
           (sim->seal != NULL &&
            (dialer == NULL || !sim_dialer_has_channel(dialer, answer->channel)));
}

// Of those that have applied the loss before this time. Forgets the ones that are excused.
static bool has_enough_senders(const struct client *client, struct loss *loss, uint64_t before_ns) {
    const struct sim *sim = client->sim;
    uint32_t count = 0;
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct loss_sender *sender = &loss->senders[i];
        if (sender->at_ns == 0 || sender->at_ns >= before_ns) continue;
        if (is_excused(client, &sim->machines[i], sender)) sender->at_ns = 0;
        count += sender->at_ns != 0;
    }
    return count > (sim->bft != NULL ? bft_faults_of(sim->bft->voters) : 0);
}

void notices_check(struct client *client) {
    struct sim *sim = client->sim;
    for (struct task *task = client->tasks; task < client->tasks + client->task_count; task++) {
        struct loss *loss = &task->loss;
        if (loss->token == 0) continue;
        if (task->stage != STAGE_HOLDING || task_token(task, task->name) != loss->token) {
            sim->stats.delays[SIM_NOTICES_IN_TIME] += has_enough_senders(client, loss, UINT64_MAX);
            loss->token = 0;
        } else if (has_enough_senders(client, loss, max_u64(sim->now_ns, NOTICE_NS) - NOTICE_NS)) {
            sim_broken(sim, "client %u has not heard for %lu ms that token %lu is lost",
                       client->number, (unsigned long)(NOTICE_NS / SIM_MS),
                       (unsigned long)loss->token);
        }
    }
}
