// Caches the local address that each peer has sent to, as the source of replies. See udp_sources.h.
#include "udp_sources.h"

#include <stdlib.h>
#include <string.h>

#include "base.h"
#include "names.h"

#define SET_BITS       12u
#define WAYS           8u // 32,768 senders in 768 KiB
#define CHECK_AGAIN_NS SECOND_NS

struct udp_source {
    uint64_t endpoint;     // 0: the place is free
    struct in6_addr asked; // the local address that it has sent to
};

struct udp_sources {
    uint64_t published;
    struct in6_addr published_ip;
    bool has_published; // this machine has that address
    uint64_t check_ns;  // the kernel is not asked about it before this time
    struct udp_source sets[1u << SET_BITS][WAYS]; // the latest sender first
};

static uint32_t set_of(uint64_t endpoint) {
    return (uint32_t)(endpoint * 0x9e3779b97f4a7c15ull >> (64 - SET_BITS));
}

// The last way, if the set does not have the endpoint.
static uint32_t way_of(const struct udp_source *set, uint64_t endpoint) {
    uint32_t way = 0;
    while (way < WAYS - 1 && set[way].endpoint != endpoint) way++;
    return way;
}

struct udp_sources *udp_sources_create(uint64_t published) {
    struct udp_sources *sources = calloc(1, sizeof *sources);
    if (sources == NULL || published == 0) return sources;
    sources->published = published;
    sources->has_published =
        endpoint_ip(published, sources->published_ip.s6_addr) && endpoint_is_here(published);
    return sources;
}

void udp_sources_note(struct udp_sources *sources, uint64_t from, const struct in6_addr *asked) {
    struct udp_source *set = sources->sets[set_of(from)];
    memmove(set + 1, set, way_of(set, from) * sizeof *set);
    set[0] = (struct udp_source){.endpoint = from, .asked = *asked};
    // The address may come later than the node.
    if (sources->published != 0 && IN6_ARE_ADDR_EQUAL(asked, &sources->published_ip))
        sources->has_published = true;
}

static bool published_reaches(const struct udp_sources *sources, uint64_t to) {
    return sources->has_published && ((sources->published ^ to) & ENDPOINT_IPV6) == 0 &&
           (!endpoint_is_loopback(sources->published) || endpoint_is_loopback(to));
}

const struct in6_addr *udp_sources_choose(const struct udp_sources *sources, uint64_t to,
                                          bool is_node) {
    if (is_node && published_reaches(sources, to)) return &sources->published_ip;
    const struct udp_source *set = sources->sets[set_of(to)], *sender = &set[way_of(set, to)];
    if (sender->endpoint == to) return &sender->asked;
    return published_reaches(sources, to) ? &sources->published_ip : NULL;
}

void udp_sources_note_refusal(struct udp_sources *sources, uint64_t now_ns, uint64_t to) {
    struct udp_source *set = sources->sets[set_of(to)], *sender = &set[way_of(set, to)];
    if (sender->endpoint == to) sender->endpoint = 0;
    if (!sources->has_published || now_ns < sources->check_ns) return;
    sources->check_ns = now_ns + CHECK_AGAIN_NS;
    sources->has_published = endpoint_is_here(sources->published);
}
