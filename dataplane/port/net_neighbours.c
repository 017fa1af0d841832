// The neighbour (ARP) table: a hash table with chains, and a ring for each class in the order of
// use. See net_neighbours.h.
#include "net_neighbours.h"

#include <assert.h>
#include <string.h>

#include "conclave_random.h"

// ---------------------------------------------------------------- memory

static uint32_t entries_for(uint32_t hosts) {
    return NET_CLASSES + NET_NEIGHBOURS_KEPT_MAX + NET_NEIGHBOURS_WANTED_MAX + hosts;
}

static uint32_t bucket_bits_for(uint32_t hosts) {
    return 32 - (uint32_t)__builtin_clz(entries_for(hosts));
}

size_t net_neighbours_bytes(uint32_t hosts) {
    return sizeof(struct net_neighbours) + entries_for(hosts) * sizeof(struct net_neighbour) +
           (sizeof(uint32_t) << bucket_bits_for(hosts));
}

struct net_neighbours *net_neighbours_create(void *memory, uint32_t hosts, uint64_t seed) {
    assert(hosts > 0);
    struct net_neighbours *table = memory;
    table->multiplier = random_mix(seed + RANDOM_STEP) | 1;
    table->hosts = hosts;
    table->used = NET_CLASSES;
    table->bucket_shift = 64 - bucket_bits_for(hosts);
    table->buckets = (void *)(table->entries + entries_for(hosts));
    for (uint32_t i = 0; i < NET_CLASSES; i++)
        table->entries[i].older = table->entries[i].newer = i;
    return table;
}

// ---------------------------------------------------------------- entries

// The second product breaks up the regular steps between the addresses of a subnet.
static uint32_t *bucket_of(const struct net_neighbours *table, uint64_t address) {
    uint64_t hash = address * table->multiplier;
    return &table->buckets[(hash ^ hash >> 32) * table->multiplier >> table->bucket_shift];
}

static struct net_neighbour *find_entry(struct net_neighbours *table, uint64_t address) {
    for (uint32_t at = *bucket_of(table, address); at != 0; at = table->entries[at].next)
        if (table->entries[at].address == address) return &table->entries[at];
    return NULL;
}

static void leave_class(struct net_neighbours *table, const struct net_neighbour *entry) {
    table->entries[entry->older].newer = entry->newer;
    table->entries[entry->newer].older = entry->older;
    table->counts[entry->class]--;
}

static void join_class(struct net_neighbours *table, struct net_neighbour *entry,
                       enum net_class class) { // as its newest entry
    struct net_neighbour *head = &table->entries[class];
    entry->class = class;
    entry->newer = class;
    entry->older = head->older;
    table->entries[head->older].newer = (uint32_t)(entry - table->entries);
    head->older = (uint32_t)(entry - table->entries);
    table->counts[class]++;
}

static struct net_neighbour *oldest_of(struct net_neighbours *table, enum net_class class) {
    return &table->entries[table->entries[class].newer];
}

// Frees the oldest entry of the class if that is full.
static void make_room(struct net_neighbours *table, enum net_class class, uint64_t now_ns) {
    uint32_t most = class == NET_CLASS_KNOWN  ? table->hosts
                    : class == NET_CLASS_KEPT ? NET_NEIGHBOURS_KEPT_MAX
                                              : NET_NEIGHBOURS_WANTED_MAX;
    if (table->counts[class] < most) return;
    struct net_neighbour *victim = oldest_of(table, class);
    if (victim->address == table->router) victim = &table->entries[victim->newer];
    table->evictions +=
        class == NET_CLASS_KNOWN && now_ns < victim->used_s * SECOND_NS + NET_NEIGHBOUR_STALE_NS;
    uint32_t *link = bucket_of(table, victim->address);
    while (&table->entries[*link] != victim) link = &table->entries[*link].next;
    *link = victim->next;
    leave_class(table, victim);
    join_class(table, victim, NET_CLASS_FREE);
}

static struct net_neighbour *add_entry(struct net_neighbours *table, struct net_neighbour new,
                                       uint64_t now_ns) {
    if (new.address == table->router) new.class = NET_CLASS_KEPT;
    make_room(table, new.class, now_ns);
    bool reuses = table->counts[NET_CLASS_FREE] > 0;
    struct net_neighbour *entry =
        reuses ? oldest_of(table, NET_CLASS_FREE) : &table->entries[table->used++];
    assert(table->used <= entries_for(table->hosts));
    if (reuses) leave_class(table, entry);
    uint32_t *bucket = bucket_of(table, new.address);
    *entry = new;
    entry->next = *bucket;
    *bucket = (uint32_t)(entry - table->entries);
    join_class(table, entry, new.class);
    return entry;
}

// The order is exact only to a second, so that most datagrams touch no other entry.
static void use_entry(struct net_neighbours *table, struct net_neighbour *entry, uint64_t now_ns,
                      enum net_class class) {
    uint32_t now_s = (uint32_t)(now_ns / SECOND_NS);
    if (entry->class == class && entry->used_s == now_s) return;
    entry->used_s = now_s;
    leave_class(table, entry);
    make_room(table, class, now_ns);
    join_class(table, entry, class);
}

void net_neighbours_copy(struct net_neighbours *to, const struct net_neighbours *from) {
    assert(to->hosts >= from->hosts && to->used == NET_CLASSES);
    memcpy(to, from, offsetof(struct net_neighbours, multiplier));
    for (enum net_class class = NET_CLASS_KEPT; class < NET_CLASSES; class ++)
        for (uint32_t at = from->entries[class].newer; at != class; at = from->entries[at].newer)
            add_entry(to, from->entries[at], 0);
}

void net_neighbours_keep(struct net_neighbours *table, uint64_t address) {
    if (find_entry(table, address) == NULL)
        add_entry(table, (struct net_neighbour){address, .class = NET_CLASS_KEPT}, 0);
}

const struct net_neighbour *net_neighbours_peek(struct net_neighbours *table, uint64_t address) {
    const struct net_neighbour *entry = find_entry(table, address);
    return entry != NULL && entry->resolved ? entry : NULL;
}

// ---------------------------------------------------------------- asking

#define URGENT_REQUESTS 3u
#define DOUBLINGS_MAX   8u

static bool take_from_budget(struct net_budget *budget, uint64_t now_ns, bool urgent) {
    if (budget == NULL) return true;
    uint64_t limit_ns =
        now_ns + (urgent ? NET_BUDGET_BURST : NET_BUDGET_BURST / 2) * NET_BUDGET_GAP_NS;
    uint64_t full_ns = atomic_load_explicit(&budget->full_ns, memory_order_relaxed), next_ns;
    do {
        next_ns = max_u64(full_ns, now_ns) + NET_BUDGET_GAP_NS;
        if (next_ns > limit_ns) return false;
    } while (!atomic_compare_exchange_weak(&budget->full_ns, &full_ns, next_ns));
    return true;
}

static bool is_on_bad_link(const struct net_neighbours *table, const struct net_neighbour *entry) {
    return (table->bad_links >> entry->link & 1) != 0;
}

static bool is_stale(const struct net_neighbour *entry, uint64_t now_ns) {
    return now_ns >= entry->confirmed_ns + NET_NEIGHBOUR_STALE_NS;
}

// Longer than the gap between two heartbeats, so that a leader's followers stay where they are.
static uint64_t link_lock_ns(const struct net_neighbours *table) {
    return table->silence_ns * 3 / 2;
}

// A client need not answer a datagram, so its silence says nothing.
static bool may_have_other_mac(const struct net_neighbours *table,
                               const struct net_neighbour *entry, uint64_t now_ns) {
    if (now_ns < entry->confirmed_ns + max_u64(NET_NEIGHBOUR_DELAY_NS, link_lock_ns(table)))
        return false;
    return entry->doubted || (entry->class == NET_CLASS_KEPT && entry->waiting &&
                              now_ns >= entry->sent_ns + NET_NEIGHBOUR_DELAY_NS);
}

static bool needs_arp_request(const struct net_neighbours *table, const struct net_neighbour *entry,
                              uint64_t now_ns) {
    if (!entry->resolved || is_stale(entry, now_ns) || may_have_other_mac(table, entry, now_ns))
        return true;
    if (table->silence_ns == 0) return false;
    return is_on_bad_link(table, entry) ||
           (entry->waiting && now_ns >= entry->sent_ns + table->silence_ns);
}

static void ask_if_due(struct net_neighbours *table, struct net_neighbour *entry, uint64_t now_ns,
                       struct net_route *route) {
    if (!entry->asking && now_ns >= entry->asked_ns + 2 * NET_NEIGHBOUR_ASK_MAX_NS)
        entry->requests = 0;
    if (entry->requests > 0) {
        uint64_t gap_ns =
            min_u64(NET_NEIGHBOUR_ASK_NS << (entry->requests - 1), NET_NEIGHBOUR_ASK_MAX_NS);
        if (now_ns < entry->asked_ns + gap_ns) return;
    }
    bool urgent = entry->requests < URGENT_REQUESTS && entry->class == NET_CLASS_KEPT;
    route->ask = take_from_budget(table->budget, now_ns, urgent);
    route->postponed = !route->ask;
    if (!route->ask) return;
    if (!entry->asking) entry->first_asked_ns = now_ns;
    entry->asking = true;
    entry->asked_ns = now_ns;
    entry->requests += entry->requests < DOUBLINGS_MAX;
}

struct net_route net_neighbours_find(struct net_neighbours *table, uint64_t now_ns,
                                     uint64_t address, bool to_member) {
    assert(address != 0);
    struct net_neighbour *entry = find_entry(table, address);
    if (entry == NULL) {
        enum net_class class = to_member ? NET_CLASS_KEPT : NET_CLASS_WANTED;
        entry = add_entry(table, (struct net_neighbour){address, .class = class}, now_ns);
    }
    use_entry(table, entry, now_ns, to_member ? NET_CLASS_KEPT : entry->class);
    if (entry->asking && now_ns >= entry->first_asked_ns + NET_NEIGHBOUR_LOST_NS &&
        is_stale(entry, now_ns))
        entry->resolved = false;
    struct net_route route = {.ready = entry->resolved, .link = entry->link};
    memcpy(route.mac, entry->mac, NET_MAC_BYTES);
    if (needs_arp_request(table, entry, now_ns)) ask_if_due(table, entry, now_ns, &route);
    if (!entry->waiting) entry->sent_ns = now_ns;
    entry->waiting = true;
    return route;
}

// ---------------------------------------------------------------- learning

// Whether a frame from another link or MAC changes a resolved entry.
static bool may_move(const struct net_neighbours *table, const struct net_neighbour *entry,
                     uint64_t now_ns, uint8_t link, enum net_source source) {
    bool arp = source != NET_SOURCE_FRAME;
    if (table->silence_ns == 0)
        return arp || is_stale(entry, now_ns) ||
               (entry->class != NET_CLASS_KEPT && entry->doubted &&
                now_ns >= entry->doubted_ns + NET_NEIGHBOUR_DELAY_NS);
    if (entry->asking || (link == entry->link ? arp : is_on_bad_link(table, entry))) return true;
    return now_ns >= entry->confirmed_ns + link_lock_ns(table);
}

static bool has_other_mac(const struct net_neighbour *entry, const uint8_t mac[NET_MAC_BYTES]) {
    return entry->resolved && memcmp(entry->mac, mac, NET_MAC_BYTES) != 0;
}

static void doubt(struct net_neighbour *entry, uint64_t now_ns) {
    if (!entry->doubted) entry->doubted_ns = now_ns;
    entry->doubted = true;
}

static void confirm(struct net_neighbour *entry, uint64_t now_ns) {
    entry->resolved = true;
    entry->asking = entry->waiting = entry->doubted = false;
    entry->confirmed_ns = now_ns;
}

enum net_move net_neighbours_learn(struct net_neighbours *table, uint64_t now_ns, uint64_t address,
                                   const uint8_t mac[NET_MAC_BYTES], uint8_t link,
                                   enum net_source source) {
    assert(address != 0);
    struct net_neighbour *entry = find_entry(table, address);
    if (entry != NULL && has_other_mac(entry, mac)) doubt(entry, now_ns);
    if (source == NET_SOURCE_ROUTED) {
        if (entry == NULL || entry->link != link) return NET_STAYED;
        entry->waiting = false;
        if (!entry->asking) entry->requests = 0;
        return NET_STAYED;
    }
    if (entry == NULL && source == NET_SOURCE_ARP) return NET_STAYED;
    if (entry == NULL)
        entry = add_entry(table, (struct net_neighbour){address, .class = NET_CLASS_KNOWN}, now_ns);
    bool other_link = entry->resolved && entry->link != link;
    bool elsewhere = other_link || has_other_mac(entry, mac);
    if (source == NET_SOURCE_FRAME) entry->waiting = false;
    if (elsewhere && !may_move(table, entry, now_ns, link, source)) return NET_STAYED;
    if (source == NET_SOURCE_FRAME) entry->requests = 0;
    memcpy(entry->mac, mac, NET_MAC_BYTES);
    entry->link = link;
    enum net_move move = !other_link ? NET_STAYED : entry->asking ? NET_FOUND_ELSEWHERE : NET_MOVED;
    confirm(entry, now_ns);
    use_entry(table, entry, now_ns,
              entry->class == NET_CLASS_KEPT ? NET_CLASS_KEPT : NET_CLASS_KNOWN);
    return move;
}
