// The *book* finds an IPv6 address by its hash in an endpoint (address.h). An entry is only the
// address. A reader hashes it again, so it notices an entry that another thread is overwriting.
//
// The book has three tables. Any datagram can enter `senders`. Only endpoint_keep() writes to `proved`,
// and only endpoint_of_node() to `nodes`.
#include "address.h"

#include <string.h>

#include "conclave_random.h"

#define HASH_MASK      ((1ull << (ENDPOINT_RELAY_SHIFT - 16)) - 1)
#define WAYS           8u // with four, 10,000 hosts would overflow some buckets
#define NODE_BUCKETS   256u
#define SENDER_BUCKETS 16384u

struct ip {
    uint64_t high, low;
};
struct address_bucket {
    struct ip ways[WAYS];
};

static struct address_bucket nodes[NODE_BUCKETS], proved[SENDER_BUCKETS], senders[SENDER_BUCKETS];
static const uint8_t ipv4_prefix[12] = {[10] = 0xff, [11] = 0xff};

static uint64_t hash_of(struct ip ip) {
    return random_mix(random_mix(ip.high + RANDOM_STEP) ^ ip.low) & HASH_MASK;
}

static struct ip read_way(const struct ip *way) {
    return (struct ip){__atomic_load_n(&way->high, __ATOMIC_RELAXED),
                       __atomic_load_n(&way->low, __ATOMIC_RELAXED)};
}

static bool is_free(struct ip way) {
    return (way.high | way.low) == 0;
}

// Ways fill in order. Returns the number of the way, or WAYS.
static uint32_t find_way(const struct address_bucket *bucket, uint64_t hash, struct ip *found) {
    for (uint32_t i = 0; i < WAYS; i++) {
        *found = read_way(&bucket->ways[i]);
        if (hash_of(*found) == hash) return i;
        if (is_free(*found)) break;
    }
    return WAYS;
}

static bool find_hash(const struct address_bucket *book, uint32_t buckets, uint64_t hash,
                      struct ip *found) {
    return find_way(&book[hash % buckets], hash, found) < WAYS;
}

static bool has_ip(const struct address_bucket *bucket, struct ip ip) {
    for (uint32_t i = 0; i < WAYS; i++) {
        struct ip there = read_way(&bucket->ways[i]);
        if (there.high == ip.high && there.low == ip.low) return true;
    }
    return false;
}

// Takes the way of another address with this hash, which would hide the new one. Otherwise takes a free
// way, or one that depends on the port. So two hosts don't always replace each other.
static void insert(struct address_bucket *bucket, struct ip ip, uint16_t port) {
    struct ip other;
    uint32_t way = find_way(bucket, hash_of(ip), &other);
    for (uint32_t i = 0; i < WAYS && way == WAYS; i++)
        if (is_free(read_way(&bucket->ways[i]))) way = i;
    if (way == WAYS) way = port % WAYS;
    __atomic_store_n(&bucket->ways[way].high, ip.high, __ATOMIC_RELAXED);
    __atomic_store_n(&bucket->ways[way].low, ip.low, __ATOMIC_RELAXED);
}

static inline uint64_t enter(const uint8_t bytes[16], uint16_t port, bool of_node) {
    if (memcmp(bytes, ipv4_prefix, sizeof ipv4_prefix) == 0) {
        uint32_t address;
        memcpy(&address, bytes + sizeof ipv4_prefix, sizeof address);
        return wire_endpoint_encode(__builtin_bswap32(address), port);
    }
    struct ip ip;
    memcpy(&ip, bytes, sizeof ip);
    uint64_t hash = hash_of(ip);
    struct address_bucket *bucket =
        of_node ? &nodes[hash % NODE_BUCKETS] : &senders[hash % SENDER_BUCKETS];
    bool is_proved = !of_node && has_ip(&proved[hash % SENDER_BUCKETS], ip);
    if (!is_proved && !has_ip(bucket, ip)) insert(bucket, ip, port);
    return ENDPOINT_IPV6 | hash << 16 | port;
}

uint64_t endpoint_of_node(const uint8_t ip[16], uint16_t port) {
    return enter(ip, port, true);
}

uint64_t endpoint_of_sender(const uint8_t ip[16], uint16_t port) {
    return enter(ip, port, false);
}

void endpoint_keep_ipv6(uint64_t endpoint) {
    uint64_t hash = endpoint >> 16 & HASH_MASK;
    struct ip ip;
    if (!find_hash(proved, SENDER_BUCKETS, hash, &ip) &&
        find_hash(senders, SENDER_BUCKETS, hash, &ip))
        insert(&proved[hash % SENDER_BUCKETS], ip, (uint16_t)endpoint);
}

bool endpoint_ip(uint64_t endpoint, uint8_t ip[16]) {
    if (!(endpoint & ENDPOINT_IPV6)) {
        uint32_t address = __builtin_bswap32((uint32_t)(endpoint >> 16));
        memcpy(ip, ipv4_prefix, sizeof ipv4_prefix);
        memcpy(ip + sizeof ipv4_prefix, &address, sizeof address);
        return true;
    }
    uint64_t hash = endpoint >> 16 & HASH_MASK;
    struct ip found;
    if (!find_hash(nodes, NODE_BUCKETS, hash, &found) &&
        !find_hash(proved, SENDER_BUCKETS, hash, &found) &&
        !find_hash(senders, SENDER_BUCKETS, hash, &found))
        return false;
    memcpy(ip, &found, sizeof found);
    return true;
}

uint64_t endpoint_network(uint64_t endpoint) {
    uint8_t ip[16];
    uint64_t prefix;
    if (!(endpoint & ENDPOINT_IPV6) || !endpoint_ip(endpoint, ip)) return endpoint >> 16;
    memcpy(&prefix, ip, sizeof prefix);
    return ~prefix;
}
