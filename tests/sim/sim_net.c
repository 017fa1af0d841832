// A network that loses, repeats, delays, reorders and damages datagrams, and delivers old ones
// again. Links can be cut for each pair and direction, and two destinations can be swapped. Each
// destination has a heap of datagrams, ordered by arrival.
#include <stdlib.h>
#include <string.h>

#include "sim_internal.h"
#include "sim_net.h"
#include "wire.h"

#define NET_PLACES_MAX   (160u + SIM_CLIENTS_MAX) // with the crowd of test_crowd.c
#define NET_NARROW_BYTES 1100u
#define SECOND_PORT      500u // is added to the first
#define NET_QUEUE_MAX    8192u
#define NET_OLD          256u // datagrams that are kept to be delivered again

struct datagram {
    uint64_t due_ns;
    uint64_t order; // datagrams that arrive at the same time keep the order in which they were sent
    uint64_t from;
    struct datagram *next; // while it is in the free list
    uint32_t length;
    uint8_t bytes[WIRE_FRAME_MAX];
};

// Datagrams that have arrived go to the free list.
static struct datagram *spares;

static struct datagram *take_datagram(void) {
    struct datagram *datagram = spares;
    if (datagram == NULL) return malloc(sizeof *datagram);
    spares = datagram->next;
    return datagram;
}

static void give_datagram(struct datagram *datagram) {
    datagram->next = spares;
    spares = datagram;
}
struct old { // with sender and receiver
    uint64_t from, to;
    uint32_t length;
    uint8_t bytes[WIRE_FRAME_MAX];
};

struct place {
    struct port port; // must be first: the port's address is also the place's
    struct sim_net *net;
    uint64_t endpoint;
    uint32_t actor; // is told about datagrams on their way
    uint32_t count, room;
    struct datagram **heap;
    struct sim_dialer *dialer;                 // of a client in a sealed run
    const struct sim_credentials *credentials; // NULL: an administrator's
    struct place *second;                      // another socket of the same client; or NULL
    sim_net_reset_fn tell_reset;               // or NULL
    void *reset_context;
    struct sim_link link;
    uint64_t link_free_ns; // its queue is empty then
    uint64_t troubled_ns;
    bool narrow;
    bool cut_to[NET_PLACES_MAX]; // by place number
};

struct sim_net {
    struct sim *sim;
    sim_net_filter filter; // NULL: all datagrams pass
    void *filter_context;
    uint64_t order;
    uint32_t place_count;
    struct place *places[NET_PLACES_MAX];
    struct detour {
        uint64_t sender, a, b; // sender 0: none
        enum sim_disguise disguised;
    } detour;
    struct old old[NET_OLD];
};

static struct place *place_of(struct sim_net *net, uint64_t endpoint) {
    for (uint32_t i = 0; i < net->place_count; i++)
        if (net->places[i]->endpoint == endpoint) return net->places[i];
    return NULL;
}

static uint32_t number_of(const struct sim_net *net, const struct place *place) {
    uint32_t i = 0;
    while (net->places[i] != place) i++;
    return i;
}

static bool before(const struct datagram *a, const struct datagram *b) {
    return a->due_ns != b->due_ns ? a->due_ns < b->due_ns : a->order < b->order;
}

static void heap_push(struct place *place, struct datagram *datagram) {
    if (place->count == place->room) {
        place->room = place->room == 0 ? 64 : 2 * place->room;
        place->heap = realloc(place->heap, place->room * sizeof(struct datagram *));
    }
    uint32_t i = place->count++;
    for (; i > 0 && before(datagram, place->heap[(i - 1) / 2]); i = (i - 1) / 2)
        place->heap[i] = place->heap[(i - 1) / 2];
    place->heap[i] = datagram;
}

static struct datagram *heap_pop(struct place *place) {
    struct datagram *top = place->heap[0];
    struct datagram *last = place->heap[--place->count];
    uint32_t i = 0;
    for (;;) {
        uint32_t child = 2 * i + 1;
        if (child >= place->count) break;
        if (child + 1 < place->count && before(place->heap[child + 1], place->heap[child])) child++;
        if (!before(place->heap[child], last)) break;
        place->heap[i] = place->heap[child];
        i = child;
    }
    place->heap[i] = last;
    return top;
}

// When a datagram that is sent now has crossed the link to this place. UINT64_MAX: it is lost.
static uint64_t cross_link(struct place *to, uint64_t now_ns, uint32_t length) {
    const struct sim_link *link = &to->link;
    if (link->bits_per_second == 0 && link->datagram_ns == 0) return now_ns + link->delay_ns;
    if (to->link_free_ns > now_ns + link->queue_ns) return UINT64_MAX;
    to->link_free_ns = max_u64(to->link_free_ns, now_ns) + link->datagram_ns;
    if (link->bits_per_second != 0)
        to->link_free_ns += 8 * SECOND_NS * length / link->bits_per_second;
    return to->link_free_ns + link->delay_ns;
}

static void trouble(struct place *place, uint64_t until_ns) {
    place->troubled_ns = max_u64(place->troubled_ns, until_ns);
}

static void deliver(struct sim_net *net, struct place *to, uint64_t from, const void *bytes,
                    uint32_t length) {
    struct sim *sim = net->sim;
    uint64_t crossed_ns = cross_link(to, sim->now_ns, length);
    if (to->count == NET_QUEUE_MAX || crossed_ns == UINT64_MAX) {
        sim->stats.faults[SIM_LOSS]++;
        trouble(to, sim->now_ns);
        return;
    }
    struct datagram *datagram = take_datagram();
    datagram->from = from;
    datagram->order = net->order++;
    datagram->length = length;
    memcpy(datagram->bytes, bytes, length);
    datagram->due_ns = crossed_ns + 5000 + sim_draw(sim, 20000);
    if (sim_strikes(sim, SIM_DELAY)) trouble(to, datagram->due_ns += sim_draw(sim, 50 * SIM_MS));
    if (sim_strikes(sim, SIM_FLIP)) {
        trouble(to, sim->now_ns);
        uint32_t bit = (uint32_t)sim_draw(sim, length * 8u);
        datagram->bytes[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    }
    heap_push(to, datagram);
    sim_arrives(sim, to->actor, datagram->due_ns);
}

// Keeps one datagram in sixteen, at a random place, so that they become some seconds old. Sender
// and receiver may have crashed and restarted since then.
static void bring_old(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                      uint32_t length) {
    struct sim *sim = net->sim;
    if (sim->faults.rate[SIM_REPLAY] == 0) return;
    if (sim_draw(sim, 16) == 0) {
        struct old *kept = &net->old[sim_draw(sim, NET_OLD)];
        kept->from = from;
        kept->to = to;
        kept->length = length;
        memcpy(kept->bytes, bytes, length);
    }
    if (!sim_strikes(sim, SIM_REPLAY)) return;
    const struct old *again = &net->old[sim_draw(sim, NET_OLD)];
    if (again->length > 0 && place_of(net, again->to) != NULL)
        deliver(net, place_of(net, again->to), again->from, again->bytes, again->length);
}

static uint64_t swapped(const struct detour *detour, uint64_t endpoint) {
    return endpoint == detour->a ? detour->b : endpoint == detour->b ? detour->a : endpoint;
}

static bool is_disguised(const struct detour *detour, const void *bytes, uint32_t length) {
    enum sealed_kind kind = sealed_kind_of(bytes, length);
    bool answers = kind == SEALED_OUTWARD || kind == SEALED_ACCEPT || kind == SEALED_RESET ||
                   kind == SEALED_REFUSE || kind == SEALED_COOKIE || kind == SEALED_TLS_ANSWER;
    return detour->disguised == DISGUISE_ALL || (detour->disguised == DISGUISE_ANSWERS && answers);
}

static void transmit(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                     uint32_t length) {
    struct sim *sim = net->sim;
    const struct place *source = place_of(net, from);
    struct place *target =
        place_of(net, from == net->detour.sender ? swapped(&net->detour, to) : to);
    sim->stats.datagrams++;
    if (sim->seal == NULL) {
        sim_check_sent(sim, from, to, bytes, length);
    } else {
        sim_seal_sent(sim->seal, bytes, length);
        sim_stranger_hears(sim->stranger, from, to, bytes, length);
    }
    uint64_t sum = 0; // a part of the frame's checksum represents its content
    if (length >= sizeof(struct wire_frame))
        memcpy(&sum, (const uint8_t *)bytes + offsetof(struct wire_frame, tag), sizeof sum);
    sim_fold(sim, sum ^ from, sim->now_ns ^ to);
    if (sim->seal == NULL && !sim_net_passes(net, from, to, bytes, length)) return;
    if (target == NULL || source == NULL) return;
    if (to == net->detour.sender && is_disguised(&net->detour, bytes, length)) {
        from = swapped(&net->detour, from);
        trouble(target, sim->now_ns);
    }
    if (sim->bft != NULL && (from = sim_heard_as(sim, from, number_of(net, target))) == 0) return;
    bring_old(net, from, target->endpoint, bytes, length);
    if (source->cut_to[number_of(net, target)] ||
        ((source->narrow || target->narrow) && length > NET_NARROW_BYTES)) {
        sim->stats.cut_off++;
        trouble(target, sim->now_ns);
        return;
    }
    if (sim_strikes(sim, SIM_LOSS)) {
        trouble(target, sim->now_ns);
        return;
    }
    deliver(net, target, from, bytes, length);
    if (sim->bft != NULL) sim_net_inject(net, from, sim_twin_of(sim, to), bytes, length);
    if (sim_strikes(sim, SIM_DUPLICATE)) deliver(net, target, from, bytes, length);
}

static void send_for_dialer(void *context, uint64_t to, const void *bytes, uint32_t length) {
    struct place *place = context;
    transmit(place->net, place->endpoint, to, bytes, length);
}

void sim_net_send(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                  uint32_t length) {
    struct place *place = place_of(net, from);
    if (net->sim->seal == NULL) {
        transmit(net, from, to, bytes, length);
        return;
    }
    if (place->dialer == NULL)
        place->dialer =
            sim_dialer_create(net->sim->seal, place->credentials, send_for_dialer, place);
    sim_dialer_send(place->dialer, to, bytes, length);
}

void sim_net_give_credentials(struct sim_net *net, uint64_t endpoint,
                              const struct sim_credentials *credentials) {
    struct place *place = place_of(net, endpoint);
    place->credentials = credentials;
    free(place->dialer);
    place->dialer = NULL;
    if (place->second != NULL) sim_net_give_credentials(net, place->second->endpoint, credentials);
}

void sim_net_tell_resets(struct sim_net *net, uint64_t endpoint, sim_net_reset_fn tell,
                         void *context) {
    struct place *place = place_of(net, endpoint);
    place->tell_reset = tell;
    place->reset_context = context;
}

void sim_net_set_filter(struct sim_net *net, sim_net_filter filter, void *context) {
    net->filter = filter;
    net->filter_context = context;
}

bool sim_net_passes(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length) {
    return net->filter == NULL || net->filter(net->filter_context, from, to, bytes, length);
}

void sim_net_inject(struct sim_net *net, uint64_t from, uint64_t to, const void *bytes,
                    uint32_t length) {
    if (place_of(net, to) != NULL) deliver(net, place_of(net, to), from, bytes, length);
}

static uint32_t receive(struct place *place, uint64_t *from, void *bytes, uint32_t capacity) {
    if (place->count == 0 || place->heap[0]->due_ns > place->net->sim->now_ns) return 0;
    struct datagram *datagram = heap_pop(place);
    uint32_t length = datagram->length < capacity ? datagram->length : capacity;
    memcpy(bytes, datagram->bytes, length);
    *from = datagram->from;
    give_datagram(datagram);
    return length;
}

uint32_t sim_net_receive(struct sim_net *net, uint64_t to, uint64_t *from, void *bytes,
                         uint32_t capacity) {
    struct place *place = place_of(net, to);
    if (net->sim->seal == NULL) return receive(place, from, bytes, capacity);
    for (uint32_t length; (length = receive(place, from, bytes, capacity)) > 0;) {
        if (place->dialer == NULL) continue;
        uint64_t resets = sim_dialer_resets(place->dialer);
        if (sim_dialer_receive(place->dialer, *from, bytes, length))
            return wire_finish(&(struct wire_writer){bytes, capacity, length}); // adds the checksum
        if (place->tell_reset != NULL && sim_dialer_resets(place->dialer) != resets)
            place->tell_reset(place->reset_context, *from);
    }
    return 0;
}

static uint32_t net_rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                             uint32_t count) {
    struct place *place = (struct place *)port;
    uint32_t filled = 0;
    while (filled < count) {
        struct packet *packet = packets[filled];
        uint32_t length = receive(place, &packet->endpoint, packet->data, WIRE_FRAME_MAX);
        if (length == 0) break;
        packet->length = (uint16_t)length;
        filled++;
    }
    return filled;
}

static uint32_t net_tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                             uint32_t count) {
    struct place *place = (struct place *)port;
    (void)now_ns;
    for (uint32_t i = 0; i < count; i++)
        transmit(place->net, place->endpoint, packets[i]->endpoint, packets[i]->data,
                 packets[i]->length);
    return count;
}

static int net_wait_fd(struct port *port) {
    (void)port;
    return -1;
}
static void net_close(struct port *port) {
    (void)port;
} // the net owns its places

static const struct port_ops net_ops = {net_rx_burst, net_tx_burst, net_wait_fd, net_close};

struct sim_net *sim_net_create(struct sim *sim) {
    struct sim_net *net = calloc(1, sizeof *net);
    net->sim = sim;
    return net;
}

struct port *sim_net_port(struct sim_net *net, uint64_t endpoint, uint32_t actor) {
    struct place *place = place_of(net, endpoint);
    if (place == NULL) {
        place = calloc(1, sizeof *place);
        place->net = net;
        place->endpoint = endpoint;
        place->actor = actor;
        place->port.ops = &net_ops;
        place->port.endpoint = endpoint;
        net->places[net->place_count++] = place;
    }
    return &place->port;
}

struct port *sim_net_second_port(struct sim_net *net, uint64_t endpoint) {
    struct place *first = place_of(net, endpoint);
    if (first->second == NULL)
        first->second = (struct place *)sim_net_port(net, endpoint + SECOND_PORT, first->actor);
    first->second->credentials = first->credentials;
    first->second->narrow = first->narrow;
    sim_net_forget(net, first->second->endpoint);
    return &first->second->port;
}

uint64_t sim_net_next(const struct port *port) {
    const struct place *place = (const struct place *)port;
    return place->count > 0 ? place->heap[0]->due_ns : UINT64_MAX;
}

static void empty(struct place *place) {
    while (place->count > 0) give_datagram(place->heap[--place->count]);
    free(place->dialer);
    place->dialer = NULL;
}

void sim_net_forget(struct sim_net *net, uint64_t endpoint) {
    empty(place_of(net, endpoint));
}

void sim_net_clear(struct sim_net *net) {
    for (uint32_t i = 0; i < net->sim->node_count; i++)
        sim_net_forget(net, net->sim->machines[i].endpoint);
    memset(net->old, 0, sizeof net->old);
}

void sim_net_cut(struct sim_net *net, uint64_t a, uint64_t b, bool cut) {
    place_of(net, a)->cut_to[number_of(net, place_of(net, b))] = cut;
}

void sim_net_move(struct sim_net *net, uint64_t from, uint64_t to) {
    struct place *place = place_of(net, from);
    place->endpoint = place->port.endpoint = to;
}

bool sim_net_is_narrow(struct sim_net *net, uint64_t from, uint64_t to) {
    return place_of(net, from)->narrow || place_of(net, to)->narrow;
}

void sim_net_narrow(struct sim_net *net, uint64_t endpoint) {
    place_of(net, endpoint)->narrow = true;
}

uint64_t sim_net_troubled_ns(struct sim_net *net, uint64_t endpoint) {
    return place_of(net, endpoint)->troubled_ns;
}

struct sim_dialer *sim_net_dialer(struct sim_net *net, uint64_t endpoint) {
    return place_of(net, endpoint)->dialer;
}

void sim_net_set_link(struct sim_net *net, uint64_t endpoint, struct sim_link link) {
    place_of(net, endpoint)->link = link;
}

void sim_net_detour(struct sim_net *net, uint64_t sender, uint64_t a, uint64_t b,
                    enum sim_disguise disguised) {
    net->detour = (struct detour){sender, a, b, disguised};
}

void sim_net_heal(struct sim_net *net) {
    net->detour = (struct detour){0};
    for (uint32_t i = 0; i < net->place_count; i++)
        memset(net->places[i]->cut_to, 0, sizeof net->places[i]->cut_to);
}

void sim_net_destroy(struct sim_net *net) {
    for (uint32_t i = 0; i < net->place_count; i++) {
        struct place *place = net->places[i];
        empty(place);
        free(place->heap);
        free(place);
    }
    free(net);
}
