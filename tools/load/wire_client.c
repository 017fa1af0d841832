// See wire_client.h. Requests share a datagram if they fit.
//
// A session can have WIRE_SESSION_WINDOW open sequence numbers. So SESSION_SLOTS slots share a
// session. If the oldest open sequence number blocks the window, a new request waits here.
//
// An event reports the grant to a waiting slot. Events can be lost, so the slot also asks from
// time to time.
#include "wire_client.h"

#include <assert.h>
#include <conclave.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "names.h"
#include "wire.h"
#include "yielding.h"

#define NODES_MAX     9u
#define SESSION_SLOTS 16u // half a window, so that one slow request does not soon block the others
#define SLOT_BITS     16u // of a sequence number outside a session; the other bits are a counter

#define TICK_NS        MS_NS         // between checks for requests that must be sent again
#define RETRY_NS       (100 * MS_NS) // much longer than a reply takes under full load
#define EAGER_RETRY_NS (20 * MS_NS)
#define ASK_NS         SECOND_NS     // between questions about a waiting claim
#define SILENCE_NS     (200 * MS_NS) // after this time without any reply, use another node

enum state { IDLE, DEFERRED, OPEN, QUEUED };

struct bare_client_slot {
    struct wire_request request;
    const char *name;
    const void *value;
    uint64_t claim; // the claim that waits
    enum state state;
    bool refused;      // by busy or not_leader; it is sent again soon
    uint32_t refusals; // consecutive ones
};

struct bare_client_session {
    uint64_t id;
    uint64_t oldest, next; // sequence numbers in [oldest, next) can be open
    uint32_t open;         // bit sequence % 32 is set while it is open
    uint32_t deferred;
    uint32_t slot[WIRE_SESSION_WINDOW]; // for each sequence number
};
static_assert(WIRE_SESSION_WINDOW == 32, "a window is one word");

struct bare_client_call { // of wire_client_call()
    struct wire_reply reply;
    void *value;
};

struct wire_client {
    struct wire_client_options options;
    struct wire_client_counts counts;
    struct port *port;
    uint64_t nodes[NODES_MAX];
    uint32_t node_count, at; // `at` is the node that gets the requests
    uint64_t leader;         // the node that has last answered as the leader
    uint64_t cluster;        // 0 until the first reply
    uint32_t group;          // from then on as wire_group_encode()
    char braces[4];
    struct bare_client_slot *slots;
    uint64_t *due_ns; // for each slot: when to send its request again; 0: never
    struct bare_client_session *sessions;
    uint32_t session_count;
    struct bare_client_call *call; // NULL: none waits
    uint64_t reads;
    uint64_t tick_ns, heard_ns;
    bool more; // the port may have more packets, although its descriptor is not ready
    struct yielding yielding;
    struct packet in[PACKET_BURST], out[PACKET_BURST];
    struct packet *burst[PACKET_BURST]; // points to `in`
    uint32_t out_count;                 // number of full packets; the next one is being written
    struct wire_writer writer;
};

static uint64_t clock_ns(void) {
    return clock_read_ns(CLOCK_MONOTONIC);
}

static bool is_in_session(uint16_t op) {
    return wire_op_is_logged(op) && op != WIRE_OP_SESSION_OPEN;
}

// ---------------------------------------------------------------- sending

static void begin_frame(struct wire_client *c) {
    wire_begin(&c->writer, c->out[c->out_count].data, WIRE_FRAME_MAX, c->cluster, c->group, 0);
}

static void send_frames(struct wire_client *c) {
    struct packet *burst[PACKET_BURST];
    for (uint32_t i = 0; i < c->out_count; i++) {
        burst[i] = &c->out[i];
        burst[i]->endpoint = c->nodes[c->at];
    }
    c->port->ops->tx_burst(c->port, clock_ns(), burst, c->out_count);
    c->out_count = 0;
}

static void end_frame(struct wire_client *c) {
    uint32_t length = wire_finish(&c->writer);
    if (length == 0) return;
    c->out[c->out_count++].length = (uint16_t)length;
    if (c->out_count == PACKET_BURST) send_frames(c);
    begin_frame(c);
}

static void flush(struct wire_client *c) {
    end_frame(c);
    if (c->out_count == 0) return;
    send_frames(c);
    begin_frame(c);
}

static void append_request(struct wire_client *c, uint32_t at) {
    const struct bare_client_slot *slot = &c->slots[at];
    const struct wire_request *request = &slot->request;
    uint32_t bytes = (uint32_t)sizeof *request + request->name_length + request->value_length;
    struct wire_request *out = wire_add(&c->writer, WIRE_REQUEST, 0, bytes);
    if (out == NULL) {
        wire_fill(&c->writer);
        end_frame(c);
        out = wire_add(&c->writer, WIRE_REQUEST, 0, bytes);
    }
    struct wire_head head = out->head;
    *out = *request;
    out->head = head;
    memcpy(mempcpy(out + 1, slot->name, request->name_length), slot->value, request->value_length);
    c->due_ns[at] = clock_ns() + (c->options.eager ? EAGER_RETRY_NS : RETRY_NS);
}

// Assigns a sequence number to the request. If the window is full, the request has to wait.
static void issue(struct wire_client *c, uint32_t at) {
    struct bare_client_slot *slot = &c->slots[at];
    slot->state = OPEN;
    if (!is_in_session(slot->request.op)) {
        slot->request.session = 0;
        slot->request.sequence = ++c->reads << SLOT_BITS | at;
    } else {
        struct bare_client_session *session = &c->sessions[at / SESSION_SLOTS];
        if (session->next - session->oldest == WIRE_SESSION_WINDOW) {
            slot->state = DEFERRED;
            session->deferred++;
            return;
        }
        uint32_t bit = (uint32_t)(session->next % WIRE_SESSION_WINDOW);
        session->slot[bit] = at;
        session->open |= 1u << bit;
        slot->request.session = session->id;
        slot->request.sequence = session->next++;
    }
    append_request(c, at);
}

void wire_client_start(struct wire_client *c, uint32_t at, const struct wire_request *request,
                       const char *name, const void *value) {
    assert(c->slots[at].state == IDLE);
    c->slots[at] = (struct bare_client_slot){.request = *request, .name = name, .value = value};
    issue(c, at);
}

// ---------------------------------------------------------------- receiving

// Sessions were opened one after the other, so their ids are sorted.
static struct bare_client_session *find_session(struct wire_client *c, uint64_t id) {
    uint32_t low = 0, high = c->session_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (c->sessions[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < c->session_count && c->sessions[low].id == id ? &c->sessions[low] : NULL;
}

// The slot no longer waits for a reply to its request.
static void close_sequence(struct wire_client *c, uint32_t at) {
    const struct wire_request *request = &c->slots[at].request;
    if (!is_in_session(request->op)) return;
    struct bare_client_session *session = &c->sessions[at / SESSION_SLOTS];
    session->open &= ~(1u << request->sequence % WIRE_SESSION_WINDOW);
    while (session->oldest < session->next &&
           !(session->open >> session->oldest % WIRE_SESSION_WINDOW & 1))
        session->oldest++;
    uint32_t first = at - at % SESSION_SLOTS;
    for (uint32_t i = first; session->deferred > 0 && i < first + SESSION_SLOTS; i++) {
        if (i >= c->options.slots || c->slots[i].state != DEFERRED) continue;
        session->deferred--;
        issue(c, i);
    }
}

static void finish(struct wire_client *c, uint32_t at, const struct wire_reply *reply) {
    c->slots[at].state = IDLE;
    c->due_ns[at] = 0;
    if (c->call == NULL || at != 0) {
        c->options.done(c->options.context, at, reply);
        return;
    }
    c->call->reply = *reply;
    if (c->call->value != NULL && reply->value_length <= WIRE_VALUE_MAX)
        memcpy(c->call->value, wire_reply_value(reply), reply->value_length);
}

// Finds the slot whose request this reply belongs to. UINT32_MAX: none, because the reply is a
// late duplicate.
static uint32_t find_slot(struct wire_client *c, const struct wire_reply *reply) {
    uint32_t at = (uint32_t)(reply->sequence & ((1u << SLOT_BITS) - 1));
    if (is_in_session(reply->op)) {
        const struct bare_client_session *session = find_session(c, reply->session);
        if (session == NULL) return UINT32_MAX;
        at = session->slot[reply->sequence % WIRE_SESSION_WINDOW];
    }
    if (at >= c->options.slots) return UINT32_MAX;
    const struct wire_request *request = &c->slots[at].request;
    bool answers = c->slots[at].state == OPEN && request->op == reply->op &&
                   request->sequence == reply->sequence &&
                   (request->session == reply->session || reply->op == WIRE_OP_SESSION_OPEN);
    return answers ? at : UINT32_MAX;
}

// Continues with the node that the refusal names as the leader, or with the next one.
static void follow(struct wire_client *c, const struct wire_reply *refusal) {
    uint32_t named = 0;
    while (named < c->node_count && c->nodes[named] != refusal->amount) named++;
    c->at = named < c->node_count ? named : (c->at + 1) % c->node_count;
}

static void on_refusal(struct wire_client *c, uint32_t at, const struct wire_reply *reply,
                       uint64_t from) {
    struct bare_client_slot *slot = &c->slots[at];
    // A late not_leader of another node says nothing about this one.
    if (reply->status == WIRE_NOT_LEADER && from == c->nodes[c->at]) follow(c, reply);
    // If many slots tried again at once, they would slow down the new leader.
    slot->refused = true;
    c->due_ns[at] = clock_ns() + (TICK_NS << slot->refusals);
    if (slot->refusals < 5 && !c->options.eager) slot->refusals++;
}

static void on_reply(struct wire_client *c, const struct wire_reply *reply, uint64_t from) {
    uint32_t at = find_slot(c, reply);
    if (at == UINT32_MAX) return;
    if (reply->status == WIRE_NOT_LEADER || reply->status == WIRE_BUSY) {
        on_refusal(c, at, reply, from);
        return;
    }
    c->counts.leader_changes += from != c->leader;
    c->leader = from;
    close_sequence(c, at);
    if (reply->status != WIRE_QUEUED) {
        finish(c, at, reply);
        return;
    }
    if (reply->op != WIRE_OP_CLAIM) c->slots[at].claim = reply->token;
    c->slots[at].state = QUEUED;
    c->due_ns[at] = clock_ns() + ASK_NS;
}

static void on_event(struct wire_client *c, const struct wire_event *event) {
    const struct bare_client_session *session = find_session(c, event->session);
    if (session == NULL) return;
    uint32_t first = (uint32_t)(session - c->sessions) * SESSION_SLOTS;
    for (uint32_t i = first; i < first + SESSION_SLOTS && i < c->options.slots; i++) {
        const struct bare_client_slot *slot = &c->slots[i];
        bool waits =
            slot->state == QUEUED || (slot->state == OPEN && slot->request.op == WIRE_OP_CLAIM);
        if (!waits || slot->claim != event->claim) continue;
        const struct wire_reply reply = {
            .op = slot->request.op, .status = event->status, .token = event->token};
        finish(c, i, &reply);
        return;
    }
}

static void on_packet(struct wire_client *c, const struct packet *packet) {
    const struct wire_frame *frame = (const struct wire_frame *)packet->data;
    if (wire_check(packet->data, packet->length) != WIRE_VALID) return;
    if (c->cluster == 0) {
        c->cluster = frame->cluster;
        c->group = frame->group;
        begin_frame(c); // the last one is still empty
    }
    if (frame->cluster != c->cluster || frame->group != c->group) return;
    uint32_t offset = 0;
    const struct wire_head *head;
    while ((head = wire_next(packet->data, &offset)) != NULL) {
        if (head->type == WIRE_REPLY)
            on_reply(c, (const struct wire_reply *)head, packet->endpoint);
        else if (head->type == WIRE_EVENT)
            on_event(c, (const struct wire_event *)head);
    }
}

// ---------------------------------------------------------------- time

static void ask_for_claim(struct wire_client *c, uint32_t at) {
    struct bare_client_slot *slot = &c->slots[at];
    bool election =
        slot->request.op == WIRE_OP_CAMPAIGN || slot->request.mode == WIRE_SPACE_ELECTION;
    slot->request = (struct wire_request){.op = WIRE_OP_CLAIM,
                                          .mode = election ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
                                          .name_length = slot->request.name_length,
                                          .lease = slot->request.lease,
                                          .token = slot->claim};
    issue(c, at);
}

static void tick(struct wire_client *c, uint64_t now_ns) { // sends again what is due
    if (now_ns < c->tick_ns && !c->options.eager) return;
    c->tick_ns = now_ns + TICK_NS;
    bool silent = now_ns - c->heard_ns > SILENCE_NS || c->options.eager, resent = false;
    for (uint32_t i = 0; i < c->options.slots; i++) {
        if (c->due_ns[i] == 0 || c->due_ns[i] > now_ns) continue;
        if (c->slots[i].state == QUEUED) {
            ask_for_claim(c, i);
            continue;
        }
        if (c->slots[i].refused) {
            c->slots[i].refused = false;
            c->counts.refused++;
            append_request(c, i);
            continue;
        }
        if (silent && !resent) {
            c->at = (c->at + 1) % c->node_count;
            c->heard_ns = now_ns;
        }
        resent = true;
        c->counts.resent++;
        append_request(c, i);
    }
}

void wire_client_poll(struct wire_client *c, uint64_t wait_ns) {
    flush(c);
    struct pollfd file = {.fd = c->port->ops->wait_fd(c->port), .events = POLLIN};
    bool sleeps = file.fd >= 0 && (!c->options.eager || c->slots[0].refused);
    if (sleeps && !c->more)
        (void)ppoll(&file, 1, &(struct timespec){.tv_nsec = (long)min_u64(wait_ns, TICK_NS)}, NULL);
    uint32_t count, rounds = 0;
    do {
        uint64_t now_ns = clock_ns();
        count = c->port->ops->rx_burst(c->port, now_ns, c->burst, PACKET_BURST);
        if (count > 0) c->heard_ns = now_ns;
        for (uint32_t i = 0; i < count; i++) on_packet(c, c->burst[i]);
        c->more = count == PACKET_BURST;
    } while (c->more && ++rounds < 4);
    if (count == 0 && !sleeps) yielding_try_or_nap(&c->yielding);
    tick(c, clock_ns());
}

struct wire_reply wire_client_call(struct wire_client *c, struct wire_request request,
                                   const char *name, void *value) {
    struct bare_client_call call = {.value = value};
    uint64_t until_ns = clock_ns() + c->options.timeout_ns;
    assert(strlen(name) <= WIRE_NAME_MAX && request.value_length == 0);
    request.name_length = (uint8_t)strlen(name);
    c->call = &call;
    wire_client_start(c, 0, &request, name, "");
    do wire_client_poll(c, TICK_NS);
    while (c->slots[0].state != IDLE && clock_ns() < until_ns);
    if (c->slots[0].state != IDLE) {
        close_sequence(c, 0);
        finish(c, 0, &(struct wire_reply){.status = WIRE_UNKNOWN});
    }
    c->call = NULL;
    return call.reply;
}

// ---------------------------------------------------------------- opening and closing

uint64_t wire_client_parse(const char *text) {
    struct host_port parsed;
    if (host_port_parse(text, &parsed) != HOST_PORT_GOOD) return 0;
    uint64_t endpoint = host_port_literal(&parsed);
    return endpoint & ENDPOINT_IPV6 ? 0 : endpoint;
}

static bool add_nodes(struct wire_client *c, char error[256]) {
    char list[1024], *rest, *part;
    snprintf(list, sizeof list, "%s", c->options.endpoints);
    for (part = strtok_r(list, ",", &rest); part != NULL; part = strtok_r(NULL, ",", &rest)) {
        uint64_t endpoint = wire_client_parse(part);
        if (endpoint == 0 || c->node_count == NODES_MAX) break;
        c->nodes[c->node_count++] = endpoint + c->options.group;
    }
    if (part == NULL && c->node_count > 0) return true;
    snprintf(error, 256, "endpoints are up to 9 IPv4 ADDRESS:PORT, not '%.200s'",
             part != NULL ? part : c->options.endpoints);
    return false;
}

static struct wire_reply open_session(struct wire_client *c) {
    struct wire_request request = {.op = WIRE_OP_SESSION_OPEN};
    while (request.token == 0) (void)!getrandom(&request.token, sizeof request.token, 0);
    return wire_client_call(c, request, "", NULL);
}

// The reply to a status tells the id of the cluster, and the number of its groups.
static bool open_sessions(struct wire_client *c, char error[256]) {
    enum wire_status_code status =
        wire_client_call(c, (struct wire_request){.op = WIRE_OP_STATUS}, "", NULL).status;
    uint32_t wanted = (c->options.slots + SESSION_SLOTS - 1) / SESSION_SLOTS;
    while (status == WIRE_OK && c->session_count < wanted) {
        struct wire_reply reply = open_session(c);
        status = reply.status;
        if (status != WIRE_OK) break;
        c->sessions[c->session_count++] =
            (struct bare_client_session){.id = reply.token, .oldest = 1, .next = 1};
    }
    if (status == WIRE_OK) return true;
    snprintf(error, 256, "session %u of %u could not be opened: %s", c->session_count + 1, wanted,
             status == WIRE_UNKNOWN ? "no answer; is a majority of the nodes running?"
                                    : conclave_status_name((enum conclave_status)status));
    return false;
}

static void choose_braces(struct wire_client *c) {
    uint32_t groups = wire_group_count(c->group);
    char letter = 'a';
    while (wire_name_hash(&letter, 1) % groups != wire_group_number(c->group)) letter++;
    if (groups > 1) snprintf(c->braces, sizeof c->braces, "{%c}", letter);
}

struct wire_client *wire_client_open(const struct wire_client_options *options, struct port *port,
                                     char error[256]) {
    struct wire_client *c = calloc(1, sizeof *c);
    if (c == NULL) abort();
    c->options = *options;
    c->port = port;
    c->group = options->group;
    c->slots = calloc(options->slots, sizeof *c->slots);
    c->due_ns = calloc(options->slots, sizeof *c->due_ns);
    c->sessions = calloc(options->slots / SESSION_SLOTS + 1, sizeof *c->sessions);
    if (c->slots == NULL || c->due_ns == NULL || c->sessions == NULL) abort();
    for (uint32_t i = 0; i < PACKET_BURST; i++) c->burst[i] = &c->in[i];
    begin_frame(c);
    if (!add_nodes(c, error) || !open_sessions(c, error)) {
        wire_client_close(c);
        return NULL;
    }
    choose_braces(c);
    c->counts = (struct wire_client_counts){0};
    return c;
}

// Like the library, this client does not wait for the replies that confirm the end of the sessions.
void wire_client_close(struct wire_client *c) {
    for (uint32_t i = 0; i < c->session_count; i++) {
        const struct wire_request request = {.op = WIRE_OP_SESSION_CLOSE,
                                             .session = c->sessions[i].id,
                                             .sequence = c->sessions[i].next};
        c->slots[0] = (struct bare_client_slot){.request = request, .name = "", .value = ""};
        append_request(c, 0);
    }
    flush(c);
    c->port->ops->close(c->port);
    free(c->slots);
    free(c->due_ns);
    free(c->sessions);
    free(c);
}

const char *wire_client_braces(const struct wire_client *c) {
    return c->braces;
}

const struct wire_client_counts *wire_client_counts(const struct wire_client *c) {
    return &c->counts;
}
