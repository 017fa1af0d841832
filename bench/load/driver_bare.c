// The bare client for Conclave, which shows what the library costs (load --bare). It uses the wire
// format directly, over any port, with one socket. Requests share a datagram if they fit.
//
// A session can have WIRE_SESSION_WINDOW open sequence numbers. So LANE_PLACES places share a
// session (a *lane*). If the oldest open sequence number blocks the window, a new request waits
// here. A request without a reply is sent again with the same sequence number, so it is not
// executed twice.
//
// An event reports the grant to a waiting place. Events can be lost, so the place also asks from
// time to time.
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_port.h"
#include "wire_client.h"
#include "driver.h"
#include "wire.h"

#define LANE_PLACES 16u // half a window, so that one slow request does not block the others at once
#define TICK_NS     1000000u    // interval between checks for requests that must be sent again
#define RETRY_NS    100000000u  // much longer than a reply takes under full load
#define ASK_NS      1000000000u // interval between questions about a waiting claim
#define SILENCE_NS  200000000u  // after this time without any reply, use another node
#define BEGIN_NS    5000000000u // timeout for opening the sessions
#define PLACE_BITS  16u         // of the sequence number of a read; the other bits are a counter

enum state { IDLE, DEFERRED, OPEN, QUEUED };

struct place {
    struct wire_request request;
    uint64_t claim; // the claim that waits
    uint64_t token; // the token of the grant
    uint32_t lease; // number of the lease that is being granted
    enum state state;
    bool refused;      // by busy or not_leader; it is sent again soon
    uint32_t refusals; // consecutive ones
    uint32_t name;     // number of the name below
    char text[DRIVER_NAME_BYTES];
};

struct lane {
    uint64_t session;
    uint64_t oldest, next; // sequence numbers in [oldest, next) can be open
    uint32_t open;         // bit sequence % 32 is set while it is open
    uint32_t deferred;
    uint32_t place[WIRE_SESSION_WINDOW]; // for each sequence number
};
static_assert(WIRE_SESSION_WINDOW == 32, "a window is one word");

struct bare {
    struct driver driver; // must be first: the interface uses a pointer to it
    struct driver_options options;
    struct wire_client
        client; // opens the sessions; this driver also uses its port, nodes and packets
    struct place *places;
    uint64_t *due_ns; // for each place: when to send its request again; 0: never
    uint64_t *leases;
    struct lane *lanes;
    uint32_t lane_count;
    uint64_t reads;
    uint64_t tick_ns, heard_ns;
    bool more; // the port may have more packets, although its descriptor is not ready
    struct packet out[PACKET_BURST];
    uint32_t out_count; // number of full packets; the next one is being written
    struct wire_writer writer;
};

static_assert(WIRE_SPACE_LOCK == 0, "requests for locks need no mode");

// ---------------------------------------------------------------- sending

static void begin_frame(struct bare *c) {
    wire_begin(&c->writer, c->out[c->out_count].data, WIRE_FRAME_MAX, c->client.cluster,
               c->client.group, 0);
}

static void send_frames(struct bare *c) {
    struct packet *burst[PACKET_BURST];
    for (uint32_t i = 0; i < c->out_count; i++) {
        burst[i] = &c->out[i];
        burst[i]->endpoint = c->client.nodes[c->client.at];
    }
    struct port *port = c->client.port;
    if (c->out_count > 0) port->ops->tx_burst(port, driver_now_ns(), burst, c->out_count);
    c->out_count = 0;
}

static void end_frame(struct bare *c) {
    uint32_t length = wire_finish(&c->writer);
    if (length == 0) return;
    c->out[c->out_count++].length = (uint16_t)length;
    if (c->out_count == PACKET_BURST) send_frames(c);
    begin_frame(c);
}

static void flush(struct bare *c) {
    end_frame(c);
    if (c->out_count == 0) return;
    send_frames(c);
    begin_frame(c);
}

static void emit(struct bare *c, uint32_t at) {
    const struct place *place = &c->places[at];
    const struct wire_request *request = &place->request;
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
    memcpy(out + 1, place->text, request->name_length);
    bool many = request->op == WIRE_OP_KEEPALIVE_MANY;
    memcpy((uint8_t *)(out + 1) + request->name_length,
           many ? (const void *)&c->leases[place->lease] : DRIVER_VALUE, request->value_length);
    c->due_ns[at] = driver_now_ns() + RETRY_NS;
}

// Assigns a sequence number to the request. If the window is full, the request has to wait.
static void issue(struct bare *c, uint32_t at) {
    struct place *place = &c->places[at];
    place->state = OPEN;
    if (!wire_op_is_logged(place->request.op)) {
        place->request.session = 0;
        place->request.sequence = ++c->reads << PLACE_BITS | at;
    } else {
        struct lane *lane = &c->lanes[at / LANE_PLACES];
        if (lane->next - lane->oldest == WIRE_SESSION_WINDOW) {
            place->state = DEFERRED;
            lane->deferred++;
            return;
        }
        uint32_t bit = (uint32_t)(lane->next % WIRE_SESSION_WINDOW);
        lane->place[bit] = at;
        lane->open |= 1u << bit;
        place->request.session = lane->session;
        place->request.sequence = lane->next++;
    }
    emit(c, at);
}

// ---------------------------------------------------------------- operations

static void name_place(struct bare *c, struct place *place, uint32_t number) {
    if (place->text[0] == 0 || place->name != number) {
        char base[DRIVER_BASE_BYTES], braces[4] = "";
        if (wire_group_count(c->client.group) > 1) // then the name needs a part in braces
            snprintf(braces, sizeof braces, "{%c}", wire_client_letter(&c->client));
        driver_name(place->text, driver_base(base, &c->options), braces, number);
        place->name = number;
    }
    place->request.name_length = (uint8_t)strlen(place->text);
}

static void bare_start(struct driver *driver, const struct load_call *call) {
    struct bare *c = (struct bare *)driver;
    struct place *place = &c->places[call->place];
    struct wire_request *request = &place->request;
    assert(place->state == IDLE);
    *request = (struct wire_request){0};
    if (call->op > LOAD_REVOKE) name_place(c, place, call->name);
    switch (call->op) {
    case LOAD_GRANT:
        request->op = WIRE_OP_LEASE_GRANT;
        request->amount = c->options.ttl_ms;
        place->lease = call->lease;
        break;
    case LOAD_RENEW:
    case LOAD_REVOKE:
        request->op = call->op == LOAD_RENEW ? WIRE_OP_LEASE_KEEPALIVE : WIRE_OP_LEASE_REVOKE;
        request->lease = c->leases[call->lease];
        break;
    case LOAD_RENEW_MANY:
        request->op = WIRE_OP_KEEPALIVE_MANY;
        request->value_length = DRIVER_MANY * sizeof *c->leases;
        place->lease = call->lease;
        break;
    case LOAD_TAKE:
    case LOAD_TRY:
    case LOAD_WAIT:
        request->op = WIRE_OP_LOCK_ACQUIRE;
        request->lease = c->leases[call->lease];
        request->amount = call->op == LOAD_WAIT ? WIRE_WAIT_FOREVER : 0;
        break;
    case LOAD_CAMPAIGN:
        request->op = WIRE_OP_CAMPAIGN;
        request->lease = c->leases[call->lease];
        request->amount = WIRE_WAIT_FOREVER;
        request->value_length = sizeof DRIVER_VALUE - 1;
        break;
    case LOAD_RELEASE:
    case LOAD_RESIGN:
        request->op = WIRE_OP_RELEASE;
        request->mode = call->op == LOAD_RESIGN ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK;
        request->token = place->token;
        break;
    case LOAD_HOLDER:
        request->op = WIRE_OP_HOLDERS;
        break;
    default:
        assert(call->op == LOAD_PUT);
        request->op = WIRE_OP_PUT;
        request->lease = c->leases[call->lease];
        request->value_length = sizeof DRIVER_VALUE - 1;
    }
    issue(c, call->place);
}

static void end_operation(struct bare *c, uint32_t at, uint16_t status, uint64_t token) {
    struct place *place = &c->places[at];
    if (place->request.op == WIRE_OP_LEASE_REVOKE && status == WIRE_NO_LEASE) status = WIRE_OK;
    enum load_outcome outcome = status == WIRE_OK            ? LOAD_DONE
                                : status == WIRE_WOULD_BLOCK ? LOAD_HELD
                                                             : LOAD_FAILED;
    place->state = IDLE;
    place->refusals = 0;
    c->due_ns[at] = 0;
    if (place->request.op == WIRE_OP_LEASE_GRANT) c->leases[place->lease] = token;
    place->token = token;
    if (outcome == LOAD_FAILED)
        snprintf(c->driver.trouble, sizeof c->driver.trouble, "operation %u was answered with %s",
                 place->request.op, wire_client_status_name(status));
    c->driver.done(c->driver.context, at, outcome);
}

// ---------------------------------------------------------------- receiving

// Sessions were opened one after the other, so their ids are sorted.
static struct lane *find_lane(struct bare *c, uint64_t session) {
    uint32_t low = 0, high = c->lane_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (c->lanes[middle].session < session)
            low = middle + 1;
        else
            high = middle;
    }
    return low < c->lane_count && c->lanes[low].session == session ? &c->lanes[low] : NULL;
}

static void close_sequence(struct bare *c, struct lane *lane, uint64_t sequence) {
    lane->open &= ~(1u << sequence % WIRE_SESSION_WINDOW);
    while (lane->oldest < lane->next && !(lane->open >> lane->oldest % WIRE_SESSION_WINDOW & 1))
        lane->oldest++;
    uint32_t at = (uint32_t)(lane - c->lanes) * LANE_PLACES;
    for (uint32_t i = at; lane->deferred > 0 && i < at + LANE_PLACES; i++) {
        if (i >= c->options.places || c->places[i].state != DEFERRED) continue;
        lane->deferred--;
        issue(c, i);
    }
}

// Finds the place whose request this reply belongs to. UINT32_MAX: none, because the reply is a
// late duplicate.
static uint32_t find_place(struct bare *c, const struct wire_reply *reply, struct lane **lane) {
    uint32_t at = (uint32_t)(reply->sequence & ((1u << PLACE_BITS) - 1));
    *lane = NULL;
    if (wire_op_is_logged(reply->op)) {
        *lane = find_lane(c, reply->session);
        if (*lane == NULL) return UINT32_MAX;
        at = (*lane)->place[reply->sequence % WIRE_SESSION_WINDOW];
    }
    if (at >= c->options.places) return UINT32_MAX;
    const struct place *place = &c->places[at];
    bool answers = place->state == OPEN && place->request.sequence == reply->sequence &&
                   place->request.session == reply->session && place->request.op == reply->op;
    return answers ? at : UINT32_MAX;
}

static void on_reply(struct bare *c, const struct wire_reply *reply, uint64_t from) {
    struct lane *lane;
    uint32_t at = find_place(c, reply, &lane);
    if (at == UINT32_MAX) return;
    if (reply->status == WIRE_NOT_LEADER || reply->status == WIRE_BUSY) {
        bool asked = from == c->client.nodes[c->client.at];
        if (reply->status == WIRE_NOT_LEADER && asked) wire_client_follow(&c->client, reply);
        struct place *place = &c->places[at];
        // Send it again later. If all places did so at once, they would slow down the new leader.
        place->refused = true;
        c->due_ns[at] =
            driver_now_ns() + (TICK_NS << (place->refusals < 5 ? place->refusals++ : 5));
        return;
    }
    if (lane != NULL) close_sequence(c, lane, reply->sequence);
    if (reply->status != WIRE_QUEUED) {
        bool lost = reply->op == WIRE_OP_KEEPALIVE_MANY && reply->status == WIRE_OK &&
                    (reply->token & reply->amount) != UINT64_MAX;
        end_operation(c, at, lost ? WIRE_NO_LEASE : reply->status, reply->token);
        return;
    }
    if (reply->op != WIRE_OP_CLAIM) c->places[at].claim = reply->token;
    c->places[at].state = QUEUED;
    c->due_ns[at] = driver_now_ns() + ASK_NS;
}

static void on_event(struct bare *c, const struct wire_event *event) {
    const struct lane *lane = find_lane(c, event->session);
    if (lane == NULL) return;
    uint32_t first = (uint32_t)(lane - c->lanes) * LANE_PLACES;
    for (uint32_t i = first; i < first + LANE_PLACES && i < c->options.places; i++) {
        const struct place *place = &c->places[i];
        bool waits =
            place->state == QUEUED || (place->state == OPEN && place->request.op == WIRE_OP_CLAIM);
        if (!waits || place->claim != event->claim) continue;
        end_operation(c, i, event->status, event->token);
        return;
    }
}

static void on_packet(struct bare *c, const struct packet *packet) {
    if (wire_check_for(packet->data, packet->length, c->client.cluster, c->client.group) !=
        WIRE_VALID)
        return;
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

static void ask_for_claim(struct bare *c, uint32_t at) {
    struct place *place = &c->places[at];
    bool election =
        place->request.op == WIRE_OP_CAMPAIGN || place->request.mode == WIRE_SPACE_ELECTION;
    place->request = (struct wire_request){.op = WIRE_OP_CLAIM,
                                           .mode = election ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
                                           .name_length = place->request.name_length,
                                           .lease = place->request.lease,
                                           .token = place->claim};
    issue(c, at);
}

static void tick(struct bare *c, uint64_t now_ns) {
    if (now_ns < c->tick_ns) return;
    c->tick_ns = now_ns + TICK_NS;
    bool silent = now_ns - c->heard_ns > SILENCE_NS, resent = false;
    for (uint32_t i = 0; i < c->options.places; i++) {
        if (c->due_ns[i] == 0 || c->due_ns[i] > now_ns) continue;
        if (c->places[i].state == QUEUED) {
            ask_for_claim(c, i);
            continue;
        }
        if (c->places[i].refused) {
            c->places[i].refused = false;
            c->driver.refused++;
            emit(c, i);
            continue;
        }
        if (silent && !resent) {
            c->client.at = (c->client.at + 1) % c->client.node_count;
            c->heard_ns = now_ns;
        }
        resent = true;
        c->driver.resent++;
        emit(c, i);
    }
}

static void bare_poll(struct driver *driver, uint64_t wait_ns) {
    struct bare *c = (struct bare *)driver;
    struct port *port = c->client.port;
    flush(c);
    struct pollfd file = {.fd = port->ops->wait_fd(port), .events = POLLIN};
    if (file.fd >= 0 && !c->more) driver_wait(&file, 1, wait_ns < TICK_NS ? wait_ns : TICK_NS);
    uint32_t count, rounds = 0;
    do {
        uint64_t now_ns = driver_now_ns();
        count = port->ops->rx_burst(port, now_ns, c->client.burst, PACKET_BURST);
        if (count > 0) c->heard_ns = now_ns;
        for (uint32_t i = 0; i < count; i++) on_packet(c, c->client.burst[i]);
        c->more = count == PACKET_BURST;
    } while (c->more && ++rounds < 4);
    if (count == 0 && file.fd < 0) yielding_try_or_nap(&c->client.yielding);
    tick(c, driver_now_ns());
}

// ---------------------------------------------------------------- opening

// Like the library, it does not wait for the replies.
static void close_sessions(struct bare *c) {
    begin_frame(c);
    for (uint32_t i = 0; i < c->lane_count && c->lanes[i].session != 0; i++) {
        c->places[0].request = (struct wire_request){.op = WIRE_OP_SESSION_CLOSE,
                                                     .session = c->lanes[i].session,
                                                     .sequence = c->lanes[i].next};
        emit(c, 0);
    }
    flush(c);
}

static void bare_close(struct driver *driver) {
    struct bare *c = (struct bare *)driver;
    if (c->client.port != NULL) close_sessions(c);
    if (c->client.port != NULL) c->client.port->ops->close(c->client.port);
    free(c->places);
    free(c->due_ns);
    free(c->leases);
    free(c->lanes);
    free(c);
}

static bool open_sessions(struct bare *c, char error[256]) {
    char list[1024];
    snprintf(list, sizeof list, "%s", c->options.endpoints);
    c->client.group = c->options.group;
    const char *bad = wire_client_add_nodes(&c->client, list);
    if (bad != NULL || c->client.node_count == 0) {
        snprintf(error, 256, "endpoints are up to 9 IPv4 ADDRESS:PORT, not '%s'",
                 bad != NULL ? bad : c->options.endpoints);
        return false;
    }
    for (uint32_t i = 0; i < c->lane_count; i++) {
        uint16_t status = i == 0 ? wire_client_begin(&c->client) : wire_client_session(&c->client);
        if (status != WIRE_OK) {
            snprintf(error, 256, "session %u of %u could not be opened: %s", i + 1, c->lane_count,
                     status == WIRE_UNKNOWN ? "no answer; is a majority of the nodes running?"
                                            : wire_client_status_name(status));
            return false;
        }
        c->lanes[i] = (struct lane){.session = c->client.session, .oldest = 1, .next = 1};
    }
    return true;
}

static struct driver *bare_open(const struct driver_options *options, char error[256]) {
    struct bare *c = calloc(1, sizeof *c);
    if (c == NULL) abort();
    c->options = *options;
    c->lane_count = (options->places + LANE_PLACES - 1) / LANE_PLACES;
    c->places = calloc(options->places, sizeof *c->places);
    c->due_ns = calloc(options->places, sizeof *c->due_ns);
    c->leases = calloc(options->leases, sizeof *c->leases);
    c->lanes = calloc(c->lane_count, sizeof *c->lanes);
    if (c->places == NULL || c->due_ns == NULL || c->leases == NULL || c->lanes == NULL) abort();
    c->client.retry_ns = RETRY_NS;
    c->client.patience_ns = BEGIN_NS;
    c->client.port = client_port_open(options->own, options->eal, options->device, error);
    if (c->client.port == NULL || !open_sessions(c, error)) {
        bare_close(&c->driver);
        return NULL;
    }
    c->heard_ns = driver_now_ns();
    begin_frame(c);
    return &c->driver;
}

const struct driver_kind driver_bare = {
    .name = "conclave",
    .summary = "UDP or DPDK, many requests to a datagram; acquire: a lock under a lease, by quorum",
    .open = bare_open,
    .start = bare_start,
    .poll = bare_poll,
    .close = bare_close,
};
