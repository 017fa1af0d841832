// Neighbours and links of a port with two links. The worst bugs: a node keeps sending into a dead
// switch, and a node sends so many ARP requests that a switch shuts its port.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "net_links.h"
#include "suite.h"

#define HOSTS 10000u
#define PEER  0x0a000002u
#define BEAT  (30 * MS_NS)

static const uint8_t macs[2][NET_MAC_BYTES] = {{2, 0, 0, 0, 0, 0xa}, {2, 0, 0, 0, 0, 0xb}};
static struct net_neighbours *table;
static struct net_budget budget;
static struct net_links links;
static uint64_t now_ns;
static uint32_t probes[2], announcements[2], checks[2];

static int reset(void **state) {
    free(table);
    table = net_neighbours_create(calloc(1, net_neighbours_bytes(HOSTS)), HOSTS, 1);
    table->budget = &budget;
    table->silence_ns = BEAT;
    budget.full_ns = now_ns = 0;
    links = (struct net_links){.count = 2, .probes = true};
    for (uint32_t i = 0; i < 2; i++) probes[i] = announcements[i] = checks[i] = 0;
    return 0;
}

static enum net_move hear(uint64_t at_ns, uint8_t link, enum net_source source) {
    return net_neighbours_learn(table, at_ns, PEER, macs[link], link, source);
}

static struct net_route send_at(uint64_t at_ns) {
    return net_neighbours_find(table, at_ns, PEER, true);
}

static void a_silent_neighbour_is_asked_for_after_one_heartbeat(void **state) {
    for (; now_ns < SECOND_NS; now_ns += BEAT) {
        hear(now_ns, 0, NET_SOURCE_FRAME);
        assert_false(send_at(now_ns).ask);
        assert_false(hear(now_ns + BEAT, 1, NET_SOURCE_REQUEST)); // it checks its spare link
    }
    assert_true(send_at(now_ns).ask);
    assert_int_equal(hear(now_ns, 1, NET_SOURCE_ARP), NET_FOUND_ELSEWHERE);
    assert_false(hear(now_ns, 0, NET_SOURCE_ARP)); // the first reply wins
    assert_int_equal(send_at(now_ns).link, 1);
}

static void a_neighbour_on_a_lost_link_is_asked_for_at_once(void **state) {
    hear(0, 0, NET_SOURCE_FRAME);
    table->bad_links = 1;
    assert_true(send_at(1).ask);
}

static void datagrams_from_other_subnets_show_that_the_gateway_works(void **state) {
    hear(0, 0, NET_SOURCE_REQUEST);
    for (; now_ns < SECOND_NS; now_ns += BEAT) {
        assert_false(send_at(now_ns).ask);
        net_neighbours_learn(table, now_ns, PEER, macs[1], 0, NET_SOURCE_ROUTED);
    }
    assert_memory_equal(send_at(now_ns).mac, macs[0], NET_MAC_BYTES);
}

static void dead_neighbours_leave_room_for_a_failover(void **state) {
    uint32_t asked = 0;
    for (; now_ns < 60 * SECOND_NS; now_ns += BEAT) {
        hear(now_ns, 0, NET_SOURCE_FRAME);
        for (uint32_t i = 1; i <= 16; i++)
            asked += net_neighbours_find(table, now_ns, PEER + i, true).ask;
    }
    assert_in_range(asked, 60, NET_BUDGET_BURST + 3 * 60);
    send_at(now_ns);
    assert_true(send_at(now_ns + BEAT).ask);
}

static void a_host_that_answers_only_arp_is_asked_rarely(void **state) {
    uint32_t asked = 0;
    for (; now_ns < 60 * SECOND_NS; now_ns += BEAT) {
        if (!send_at(now_ns).ask) continue;
        asked++;
        hear(now_ns, 0, NET_SOURCE_ARP);
    }
    assert_in_range(asked, 25, 40);
}

// `down` and `reaches` have a bit for each link. The peer sends datagrams on the first that reaches it.
static void run(uint32_t seconds, uint32_t down, uint32_t reaches) {
    struct net_link_tasks tasks[NET_LINKS_MAX];
    net_links_note_peer(&links, 2, PEER);
    for (uint64_t end_ns = now_ns + seconds * SECOND_NS; now_ns < end_ns;
         now_ns += NET_LINKS_STEP_NS) {
        if (reaches != 0) hear(now_ns, reaches & 1 ? 0 : 1, NET_SOURCE_FRAME);
        net_links_step(&links, table, now_ns, down, tasks);
        for (uint32_t i = 0; i < 2; i++) {
            probes[i] += tasks[i].probe;
            announcements[i] += tasks[i].announce;
            checks[i] += tasks[i].ask != 0;
            bool answered = tasks[i].ask == PEER || tasks[i].announce; // the peer has started too
            if (answered && reaches >> i & 1) net_links_note_arp(&links, now_ns, i, PEER);
        }
    }
}

static void a_spare_link_is_checked(void **state) {
    run(20, 0, 3);
    assert_int_equal(checks[0], 0);
    assert_in_range(checks[1], 15, 20);
    assert_false(links.links[1].silent);
    run(6, 0, 1);
    assert_true(links.links[1].silent && !links.links[0].silent);
    run(2, 0, 3);
    assert_false(links.links[1].silent);
}

static void dead_nodes_and_links_to_clients_raise_no_alarm(void **state) {
    run(20, 0, 1);
    assert_int_equal(checks[1], 0);
    run(20, 0, 0);
    assert_false(links.links[0].silent || links.links[1].silent);
}

static void the_address_is_announced_when_a_link_changes(void **state) {
    run(5, 2, 1);
    assert_true(probes[0] == 1 && announcements[0] == 3 && probes[1] + announcements[1] == 0);
    run(5, 0, 3);
    assert_true(announcements[0] == 3 && probes[1] == 1 && announcements[1] == 3);
    run(5, 1, 2);
    assert_int_equal(announcements[1], 6);
}

static void nothing_is_announced_during_a_conflict(void **state) {
    net_links_note_conflict(&links, 0, 0);
    run(9, 0, 3);
    assert_true(probes[0] > 1 && announcements[0] == 0 && links.links[0].conflict);
    run(6, 0, 3);
    assert_true(announcements[0] == 3 && !links.links[0].conflict);
}

SUITE(net_links) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_silent_neighbour_is_asked_for_after_one_heartbeat, reset),
        cmocka_unit_test_setup(a_neighbour_on_a_lost_link_is_asked_for_at_once, reset),
        cmocka_unit_test_setup(datagrams_from_other_subnets_show_that_the_gateway_works, reset),
        cmocka_unit_test_setup(dead_neighbours_leave_room_for_a_failover, reset),
        cmocka_unit_test_setup(a_host_that_answers_only_arp_is_asked_rarely, reset),
        cmocka_unit_test_setup(a_spare_link_is_checked, reset),
        cmocka_unit_test_setup(dead_nodes_and_links_to_clients_raise_no_alarm, reset),
        cmocka_unit_test_setup(the_address_is_announced_when_a_link_changes, reset),
        cmocka_unit_test_setup(nothing_is_announced_during_a_conflict, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
