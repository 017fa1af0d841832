// A reader without a session. It asks one node after another for holders, waiters, leaders and
// keys. An answer must not be older than any answer that a client had got before the reader asked.
// So reads are linearizable, over every change of leader, partition and crash.
#include <stdlib.h>
#include <string.h>

#include "sim_idle.h"
#include "wire.h"

#define READER_OPEN  256u
#define READER_FLOOD 1500u

struct sim_reader {
    struct sim *sim;
    uint64_t endpoint; // client 0 of the history
    struct port *port;
    uint64_t next_ns;
    uint64_t pace_ns;
    uint64_t sequence;
    struct {
        uint64_t sequence;
        uint64_t answered; // index, when the reader asked
        uint64_t token;    // newest token of that name that a client had believed in
        uint32_t name;
    } asked[READER_OPEN];
    struct sim_idle idle;
};

struct sim_reader *sim_reader_create(struct sim *sim) {
    struct sim_reader *reader = calloc(1, sizeof *reader);
    reader->sim = sim;
    static const uint64_t paces_ns[] = {10 * SIM_MS, 50 * SIM_MS, 200 * SIM_MS};
    reader->pace_ns = paces_ns[sim_draw(sim, 3)];
    reader->endpoint = wire_endpoint_encode(0x0a000200u, 999);
    reader->port = sim_net_port(sim->net, reader->endpoint, SIM_ACTOR_READER);
    return reader;
}

void sim_reader_destroy(struct sim_reader *reader) {
    free(reader);
}

// Mostly asks for holders. All answers are checked in the history, and these also at once.
static uint16_t draw_question(struct sim *sim, uint8_t space) {
    if (sim_draw(sim, 4) == 0) return WIRE_OP_QUEUE;
    if (space == WIRE_SPACE_ELECTION && sim_draw(sim, 2) == 0) return WIRE_OP_LEADER;
    if (sim->faults.rate[SIM_KEYS] == 0 || sim_draw(sim, 8) != 0) return WIRE_OP_HOLDERS;
    return sim_draw(sim, 2) == 0 ? WIRE_OP_RANGE : WIRE_OP_LEASE_LIST;
}

static void send_question(struct sim_reader *reader, const struct sim_machine *to,
                          uint64_t sequence, const char *name, uint8_t space) {
    struct sim *sim = reader->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    struct wire_writer writer;
    wire_begin(&writer, bytes, sizeof bytes, SIM_CLUSTER, sim->group, 0);
    if (reader->sim->bft != NULL && reader->sim->bft->client_lies)
        ((struct wire_frame *)writer.data)->flags = WIRE_FRAME_TO_ALL;
    uint16_t op = draw_question(sim, space);
    if (op == WIRE_OP_RANGE || op == WIRE_OP_LEASE_LIST) name = "";
    struct wire_request *request =
        wire_add(&writer, WIRE_REQUEST, 0, (uint32_t)(sizeof *request + strlen(name)));
    request->op = op;
    if (op == WIRE_OP_QUEUE || op == WIRE_OP_HOLDERS) request->mode = space;
    request->sequence = sequence;
    request->name_length = (uint8_t)strlen(name);
    memcpy(request + 1, name, strlen(name));
    uint32_t length = wire_finish(&writer);
    if (sequence <= reader->sequence) recorder_sent(&sim->recorder, 0, sim->now_ns, bytes);
    sim_net_send(sim->net, reader->endpoint, to->endpoint, bytes, length);
}

static void ask_node(struct sim_reader *reader) {
    struct sim *sim = reader->sim;
    char name[16];
    uint64_t sequence = ++reader->sequence;
    bool more = sim->faults.rate[SIM_CAMPAIGN] != 0 || sim->faults.rate[SIM_PERMIT] != 0;
    uint32_t number = (uint32_t)sim_draw(sim, more ? SIM_TARGETS : SIM_NAMES);
    sim_workload_name(number, name);
    reader->asked[sequence % READER_OPEN].sequence = sequence;
    reader->asked[sequence % READER_OPEN].answered = sim->answered;
    reader->asked[sequence % READER_OPEN].token = sim_workload_token(sim->workload, number);
    reader->asked[sequence % READER_OPEN].name = number;
    send_question(reader, &sim->machines[sim_draw(sim, sim->node_count)], sequence, name,
                  sim_workload_space(number));
}

void sim_reader_flood(struct sim_reader *reader, const struct sim_machine *machine) {
    for (uint32_t i = 0; i < READER_FLOOD; i++)
        send_question(reader, machine, UINT64_MAX - i, "flood", 0); // nobody waits for the answer
}

static void on_reply(struct sim_reader *reader, uint64_t from, const struct wire_reply *reply) {
    struct sim *sim = reader->sim;
    uint32_t at = reply->sequence % READER_OPEN;
    if (reply->op == WIRE_OP_WATCH) sim_idle_check(&reader->idle, sim, from, reply);
    if (sim->bft != NULL) return; // one node's word proves nothing
    if (reply->status == WIRE_BUSY) sim->stats.busy++;
    if (reply->status != WIRE_OK || reader->asked[at].sequence != reply->sequence) return;
    sim->stats.reads++;
    if (reply->index < reader->asked[at].answered)
        sim_broken(sim,
                   "a read is answered as of index %lu, though %lu had been answered before it",
                   (unsigned long)reply->index, (unsigned long)reader->asked[at].answered);
    if (reply->op != WIRE_OP_HOLDERS || reply->value_length < sizeof(struct wire_claim)) return;
    struct wire_claim claim;
    memcpy(&claim, wire_reply_value(reply), sizeof claim);
    // A restored cluster has old holders again.
    if (claim.token < reader->asked[at].token && reader->asked[at].token > sim->restored.number)
        sim_broken(sim, "a read names token %lu for lock/%u, though %lu had been granted before it",
                   (unsigned long)claim.token, reader->asked[at].name,
                   (unsigned long)reader->asked[at].token);
}

uint64_t sim_reader_step(struct sim_reader *reader) {
    struct sim *sim = reader->sim;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
    uint64_t from;
    for (uint32_t length;
         (length = sim_net_receive(sim->net, reader->endpoint, &from, bytes, sizeof bytes)) > 0;) {
        const struct wire_head *head;
        uint32_t offset = 0;
        if (wire_check(bytes, length) != WIRE_VALID) continue; // damaged by the network
        if (sim->bft == NULL) recorder_received(&sim->recorder, 0, sim->now_ns, bytes, length);
        while ((head = wire_next(bytes, &offset)) != NULL)
            if (head->type == WIRE_REPLY) on_reply(reader, from, (const struct wire_reply *)head);
    }
    if (sim->now_ns >= reader->next_ns) {
        reader->next_ns = sim->now_ns + sim_draw(sim, reader->pace_ns);
        if (sim->bft != NULL)
            reader->next_ns += sim->bft->client_lies ? sim_draw(sim, 100 * SIM_MS) : SECOND_NS;
        ask_node(reader);
        sim_idle_ask(&reader->idle, sim, reader->endpoint);
    }
    uint64_t arrives_ns = sim_net_next(reader->port);
    return arrives_ns < reader->next_ns ? arrives_ns : reader->next_ns;
}
