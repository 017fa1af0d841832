// The neighbour table. The worst bugs: a flood of invented senders replaces the other nodes, and an
// address that has moved to another machine is never found again.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "net_neighbours.h"
#include "net_pending.h"
#include "suite.h"

#define MS    1000000ull
#define HOSTS 10000u
#define PEER  0x0a000001u

static const uint8_t mac_a[6] = {2, 0, 0, 0, 0, 0xa};
static const uint8_t mac_b[6] = {2, 0, 0, 0, 0, 0xb};
static struct net_neighbours *table;

static int reset(void **state) {
    (void)state;
    free(table);
    table = net_neighbours_create(calloc(1, net_neighbours_bytes(HOSTS)), HOSTS, 1);
    return 0;
}

static void asked_at_once_then_rarely_until_answered(void **state) {
    (void)state;
    struct net_route route = net_neighbours_find(table, 0, PEER, true); // time may well be 0
    assert_true(route.ask && !route.ready);
    uint32_t asked = 0;
    for (uint64_t now = 0; now < 1000 * MS; now += MS / 10) {
        asked += net_neighbours_find(table, now, PEER, true).ask;
    }
    assert_int_equal(asked, 3); // at 100, 300 and 700 ms
    net_neighbours_learn(table, 1000 * MS, PEER, mac_a, 0, NET_SOURCE_ARP);
    route = net_neighbours_find(table, 1001 * MS, PEER, true);
    assert_true(route.ready && !route.ask);
    assert_memory_equal(route.mac, mac_a, 6);
}

static void other_peoples_arp_makes_no_entry(void **state) {
    (void)state;
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_ARP);
    assert_false(net_neighbours_find(table, 0, PEER, true).ready);
    net_neighbours_learn(table, 0, PEER + 1, mac_a, 0, NET_SOURCE_REQUEST);
    assert_true(net_neighbours_find(table, 0, PEER + 1, true).ready);
    net_neighbours_learn(table, 0, PEER + 2, mac_a, 0, NET_SOURCE_FRAME);
    assert_true(net_neighbours_find(table, 0, PEER + 2, true).ready);
}

// The same MAC behind another of our cables is another place.
static void a_datagram_moves_only_a_stale_entry_to_another_link(void **state) {
    (void)state;
    net_neighbours_learn(table, 0, PEER, mac_a, 3, NET_SOURCE_REQUEST);
    assert_int_equal(net_neighbours_find(table, 0, PEER, true).link, 3);
    net_neighbours_learn(table, MS, PEER, mac_a, 1, NET_SOURCE_FRAME);
    assert_int_equal(net_neighbours_find(table, MS, PEER, true).link, 3);
    net_neighbours_learn(table, MS, PEER, mac_a, 2, NET_SOURCE_ARP);
    assert_int_equal(net_neighbours_find(table, MS, PEER, true).link, 2);
    uint64_t later = MS + NET_NEIGHBOUR_STALE_NS;
    net_neighbours_learn(table, later, PEER, mac_a, 1, NET_SOURCE_FRAME);
    assert_int_equal(net_neighbours_find(table, later, PEER, true).link, 1);
}

static void a_datagram_moves_only_a_stale_entry(void **state) {
    (void)state;
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_REQUEST);
    net_neighbours_learn(table, MS, PEER, mac_b, 0, NET_SOURCE_FRAME);
    assert_memory_equal(net_neighbours_find(table, MS, PEER, true).mac, mac_a, 6);
    net_neighbours_learn(table, MS, PEER, mac_b, 0, NET_SOURCE_ARP); // ARP may
    assert_memory_equal(net_neighbours_find(table, MS, PEER, true).mac, mac_b, 6);
    uint64_t later = MS + NET_NEIGHBOUR_STALE_NS;
    net_neighbours_learn(table, later, PEER, mac_a, 0, NET_SOURCE_FRAME);
    assert_memory_equal(net_neighbours_find(table, later, PEER, true).mac, mac_a, 6);
}

static void stale_is_used_while_asked_for_then_forgotten(void **state) {
    (void)state;
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_REQUEST);
    assert_false(net_neighbours_find(table, NET_NEIGHBOUR_STALE_NS - 1, PEER, true).ask);
    // Idle for long: still used at first, and asked for.
    uint64_t now = 100 * NET_NEIGHBOUR_STALE_NS;
    struct net_route route = net_neighbours_find(table, now, PEER, true);
    assert_true(route.ready && route.ask);
    route = net_neighbours_find(table, now + 1, PEER, true);
    assert_true(route.ready && !route.ask);
    route = net_neighbours_find(table, now + NET_NEIGHBOUR_LOST_NS - 1, PEER, true);
    assert_true(route.ready && route.ask);
    route = net_neighbours_find(table, now + NET_NEIGHBOUR_LOST_NS, PEER, true);
    assert_false(route.ready);
    net_neighbours_learn(table, now + NET_NEIGHBOUR_LOST_NS, PEER, mac_b, 0, NET_SOURCE_ARP);
    route = net_neighbours_find(table, now + NET_NEIGHBOUR_LOST_NS, PEER, true);
    assert_true(route.ready && !route.ask);
    assert_memory_equal(route.mac, mac_b, 6);
}

static void frames_keep_an_entry_fresh(void **state) {
    (void)state;
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_REQUEST);
    for (uint64_t now = 0; now < 10 * NET_NEIGHBOUR_STALE_NS; now += 1000 * MS) {
        net_neighbours_learn(table, now, PEER, mac_a, 0, NET_SOURCE_FRAME);
        struct net_route route = net_neighbours_find(table, now, PEER, true);
        assert_true(route.ready && !route.ask);
    }
}

// Sends to PEER every 100 ms. Datagrams come from mac_b, unless `source` is that of ARP: then PEER
// only answers requests. Returns the milliseconds until a datagram goes to mac_b.
static uint64_t ms_to_follow(bool to_member, enum net_source source, bool answers) {
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_REQUEST);
    for (uint64_t now = 0;; now += 100 * MS) {
        struct net_route route = net_neighbours_find(table, now, PEER, to_member);
        if (memcmp(route.mac, mac_b, 6) == 0 || now == 60 * SECOND_NS) return now / MS;
        if (source != NET_SOURCE_ARP) net_neighbours_learn(table, now, PEER, mac_b, 0, source);
        if (route.ask && answers) net_neighbours_learn(table, now, PEER, mac_b, 0, NET_SOURCE_ARP);
    }
}

static void a_new_mac_is_found_without_an_announcement(void **state) {
    for (uint32_t links = 1; links <= 2; links++)
        for (enum net_source source = NET_SOURCE_ARP; source <= NET_SOURCE_ROUTED; source++) {
            reset(state);
            table->silence_ns = links == 1 ? 0 : 150 * MS;
            table->router = source == NET_SOURCE_ROUTED ? PEER : 0;
            assert_in_range(ms_to_follow(table->router == 0, source, true), 100, 2100);
        }
}

static void a_client_moves_even_if_no_request_is_answered(void **state) {
    assert_int_equal(ms_to_follow(false, NET_SOURCE_FRAME, false), 2100);
}

static void datagrams_alone_move_no_member_before_it_is_stale(void **state) {
    assert_in_range(ms_to_follow(true, NET_SOURCE_FRAME, false), 30000, 30100);
}

static void one_datagram_from_another_mac_only_causes_a_request(void **state) {
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_FRAME);
    assert_false(net_neighbours_find(table, 0, PEER, false).ask);
    assert_false(net_neighbours_find(table, 20 * SECOND_NS, PEER, false).ask);
    net_neighbours_learn(table, 20 * SECOND_NS, PEER, mac_b, 0, NET_SOURCE_FRAME);
    struct net_route route = net_neighbours_find(table, 25 * SECOND_NS, PEER, false);
    assert_true(route.ready && route.ask);
    assert_memory_equal(route.mac, mac_a, 6);
}

static void other_macs_cause_no_request_while_the_neighbour_is_heard(void **state) {
    for (uint64_t now = 0; now < 60 * SECOND_NS; now += 500 * MS) {
        net_neighbours_learn(table, now, PEER, mac_a, 0, NET_SOURCE_FRAME);
        net_neighbours_learn(table, now + MS, PEER, mac_b, 0, NET_SOURCE_FRAME);
        struct net_route route = net_neighbours_find(table, now + 2 * MS, PEER, false);
        assert_true(route.ready && !route.ask);
        assert_memory_equal(route.mac, mac_a, 6);
    }
}

static void routers_that_share_an_address_are_asked_rarely(void **state) {
    uint32_t asked = 0;
    table->router = PEER;
    for (uint64_t now = 0; now < 60 * SECOND_NS; now += 10 * MS) {
        net_neighbours_learn(table, now, PEER, mac_b, 0, NET_SOURCE_ROUTED);
        if (!net_neighbours_find(table, now, PEER, false).ask) continue;
        asked++;
        net_neighbours_learn(table, now, PEER, mac_a, 0, NET_SOURCE_ARP);
    }
    assert_int_equal(asked, 30);
}

static void peers_in_use_outlive_a_flood(void **state) {
    (void)state;
    for (uint32_t i = 0; i < 8; i++) {
        net_neighbours_find(table, 0, PEER + i, true);
        net_neighbours_learn(table, 0, PEER + i, mac_a, 0, NET_SOURCE_ARP);
    }
    uint32_t lost = 0;
    uint64_t now = MS;
    for (uint32_t flood = 0; flood < 100000; flood++) {
        now += MS / 100;
        net_neighbours_learn(table, now, 0x0b000000u + flood * 7919u, mac_b, 0, NET_SOURCE_FRAME);
        if (flood % 100 != 0) continue; // heartbeats each millisecond
        for (uint32_t i = 0; i < 8; i++)
            lost += !net_neighbours_find(table, now, PEER + i, true).ready;
    }
    assert_int_equal(lost, 0);
}

static uint32_t scattered(uint32_t i) {
    return 0x0b000000u + i * 7919u % 0x1000000u;
}

static void hear_hosts(uint32_t first, uint32_t count, uint64_t now_ns) {
    for (uint32_t i = first; i < first + count; i++)
        net_neighbours_learn(table, now_ns, scattered(i), mac_a, 0, NET_SOURCE_FRAME);
}

static uint32_t known_hosts(uint32_t first, uint32_t count) {
    uint32_t known = 0;
    for (uint32_t i = first; i < first + count; i++)
        known += net_neighbours_peek(table, scattered(i)) != NULL;
    return known;
}

static void all_hosts_fit_and_a_miss_evicts_none(void **state) {
    hear_hosts(0, HOSTS, 0);
    for (uint32_t i = 0; i < 3 * HOSTS; i++)
        assert_false(net_neighbours_find(table, MS, scattered(HOSTS + i), i % 2).ready);
    assert_int_equal(known_hosts(0, HOSTS), HOSTS);
    assert_int_equal(table->evictions, 0);
}

static void hosts_that_are_gone_make_room_first(void **state) {
    hear_hosts(0, HOSTS, 0);
    hear_hosts(0, HOSTS / 2, 60 * SECOND_NS);
    hear_hosts(HOSTS, HOSTS / 2, 61 * SECOND_NS);
    assert_int_equal(known_hosts(0, HOSTS / 2) + known_hosts(HOSTS, HOSTS / 2), HOSTS);
    assert_int_equal(table->evictions, 0);
    hear_hosts(2 * HOSTS, 3, 62 * SECOND_NS);
    assert_int_equal(table->evictions, 3);
}

static void idle_members_and_the_router_outlive_a_flood(void **state) {
    table->router = PEER + 9;
    net_neighbours_keep(table, PEER);
    net_neighbours_learn(table, 0, PEER, mac_a, 0, NET_SOURCE_ARP);
    net_neighbours_learn(table, 0, PEER + 1, mac_a, 0, NET_SOURCE_FRAME);
    net_neighbours_find(table, 0, PEER + 1, true);
    net_neighbours_learn(table, 0, table->router, mac_a, 0, NET_SOURCE_REQUEST);
    hear_hosts(0, 3 * HOSTS, 5 * SECOND_NS);
    assert_true(net_neighbours_peek(table, PEER) && net_neighbours_peek(table, PEER + 1));
    for (uint32_t i = 0; i < HOSTS; i++)
        net_neighbours_find(table, 6 * SECOND_NS, scattered(i), true);
    assert_non_null(net_neighbours_peek(table, table->router));
}

static void unknown_clients_leave_arp_requests_for_members(void **state) {
    struct net_budget budget = {0};
    table->budget = &budget;
    for (uint32_t i = 0; i < 100; i++) net_neighbours_find(table, MS, scattered(i), false);
    assert_true(net_neighbours_find(table, MS, PEER, true).ask);
}

static void a_larger_table_has_all_entries(void **state) {
    struct net_neighbours *old = table;
    old->router = PEER;
    hear_hosts(0, HOSTS, 0);
    table = net_neighbours_create(calloc(1, net_neighbours_bytes(2 * HOSTS)), 2 * HOSTS, 2);
    net_neighbours_copy(table, old);
    free(old);
    hear_hosts(HOSTS, HOSTS, 0);
    assert_int_equal(known_hosts(0, 2 * HOSTS), 2 * HOSTS);
    assert_int_equal(table->router, PEER);
}

static void waiting_datagrams_of_members_outlive_those_of_clients(void **state) {
    static struct net_pending pending;
    static struct packet packet;
    for (packet.length = 1; packet.length <= NET_PENDING_PER_HOP_MAX + 2; packet.length++)
        assert_int_equal(net_pending_add(&pending, 0, PEER, true, &packet),
                         packet.length <= NET_PENDING_PER_HOP_MAX);
    uint32_t dropped = 0;
    for (uint32_t i = 0; i < NET_PENDING_MAX; i++)
        dropped += !net_pending_add(&pending, 0, scattered(i), false, &packet);
    assert_int_equal(dropped, NET_PENDING_PER_HOP_MAX);
    for (uint32_t i = 0; i < NET_PENDING_PER_HOP_MAX; i++) // the newest, in their order
        assert_int_equal(pending.packets[pending.list[i].slot].length, i + 3);
    while (pending.count > 0) net_pending_remove(&pending, 0);
    assert_false(net_pending_awaits(&pending, PEER));
}

SUITE(net_neighbours) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(peers_in_use_outlive_a_flood, reset),
        cmocka_unit_test_setup(stale_is_used_while_asked_for_then_forgotten, reset),
        cmocka_unit_test_setup(asked_at_once_then_rarely_until_answered, reset),
        cmocka_unit_test_setup(other_peoples_arp_makes_no_entry, reset),
        cmocka_unit_test_setup(a_datagram_moves_only_a_stale_entry, reset),
        cmocka_unit_test_setup(a_datagram_moves_only_a_stale_entry_to_another_link, reset),
        cmocka_unit_test_setup(a_new_mac_is_found_without_an_announcement, reset),
        cmocka_unit_test_setup(a_client_moves_even_if_no_request_is_answered, reset),
        cmocka_unit_test_setup(datagrams_alone_move_no_member_before_it_is_stale, reset),
        cmocka_unit_test_setup(one_datagram_from_another_mac_only_causes_a_request, reset),
        cmocka_unit_test_setup(other_macs_cause_no_request_while_the_neighbour_is_heard, reset),
        cmocka_unit_test_setup(routers_that_share_an_address_are_asked_rarely, reset),
        cmocka_unit_test_setup(frames_keep_an_entry_fresh, reset),
        cmocka_unit_test_setup(all_hosts_fit_and_a_miss_evicts_none, reset),
        cmocka_unit_test_setup(hosts_that_are_gone_make_room_first, reset),
        cmocka_unit_test_setup(idle_members_and_the_router_outlive_a_flood, reset),
        cmocka_unit_test_setup(unknown_clients_leave_arp_requests_for_members, reset),
        cmocka_unit_test_setup(a_larger_table_has_all_entries, reset),
        cmocka_unit_test_setup(waiting_datagrams_of_members_outlive_those_of_clients, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
