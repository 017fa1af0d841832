// Whole nodes and clients in the Byzantine mode, with one lie or accident at a time. Node 2 is the first primary, and would
// stay it for the whole run.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "machine/state/state.h"
#include "sim_internal.h"
#include "suite.h"

static struct sim *sim;
static void (*accident)(void);
static struct {
    uint64_t view, replaced_ns, snapshots, order[ORDER_COUNTERS], bft[BFT_COUNTERS];
} seen; // by node 1

static const struct core *core_of(uint32_t machine) {
    return node_replica(sim->machines[machine].node)->bft->options.crypto.keys;
}

static void observe_order(const struct counters *counters) {
    for (uint32_t k = 0; k < counters->group_count; k++) {
        const struct counter_group *group = &counters->groups[k];
        if (strcmp(group->prefix, "order") != 0) continue;
        for (uint32_t i = 0; i < ORDER_COUNTERS; i++) seen.order[i] = group->value(group->owner, i);
    }
}

static void observe(void) {
    if (accident != NULL) accident();
    const struct core *core = core_of(0);
    seen.view = bft_view(core->replica.bft);
    if (seen.view <= 1) seen.replaced_ns = sim->now_ns;
    seen.snapshots = core->counters[CONSENSUS_COUNT_SNAPSHOTS_RECEIVED];
    observe_order(node_counters(sim->machines[0].node));
    for (uint32_t i = 0; i < BFT_COUNTERS; i++) seen.bft[i] = bft_counter(core->replica.bft, i);
}

static struct sim_options calm_options(uint64_t seed) {
    sim_fault_set work = SIM_FAULT_BIT(SIM_KEYS) | SIM_FAULT_BIT(SIM_WATCH);
    return (struct sim_options){seed,       SECOND_NS,    6 * SECOND_NS, ~work,      work,
                                .nodes = 4, .clients = 6, .open = true,  .bft = true};
}

static void simulate(struct sim_bft_script script, void (*happens)(void)) {
    struct sim_options options = calm_options(1);
    if (script.client_lies) options.faulty_ns *= 2; // for more than four tenures
    script.observe = observe;
    options.script = &script;
    accident = happens;
    if (!sim_simulate(sim, &options)) fail_msg("%s", sim->broken_rule);
}

static void a_correct_primary_stays(void **state) {
    simulate((struct sim_bft_script){0}, NULL);
    assert_int_equal(seen.view, 1);
    assert_int_equal(seen.order[ORDER_COUNT_COPIES_SENT], 0);
}

static void false_answers_are_not_believed(void **state) {
    simulate((struct sim_bft_script){1u << LIE_REPLIES}, NULL);
    assert_true(sim->stats.lies[LIE_REPLIES] > 500);
}

static void a_primary_that_withholds_is_replaced(void **state) {
    simulate((struct sim_bft_script){1u << LIE_CENSOR}, NULL);
    assert_in_range(seen.replaced_ns, 1, 3 * SIM_ELECTION_NS);
    assert_int_equal(seen.view, 2);
}

// The first window has quick batches too, and two slow ones follow. Each ends with a batch, up to a timeout late.
static void a_primary_that_delays_is_replaced(void **state) {
    simulate((struct sim_bft_script){1u << LIE_DELAY}, NULL);
    assert_in_range(seen.replaced_ns, 1, 3 * 2 * SIM_ELECTION_NS);
    assert_int_equal(seen.view, 2);
}

static void a_forged_request_gets_no_vote(void **state) {
    simulate((struct sim_bft_script){1u << LIE_FORGE}, NULL);
    assert_int_equal(seen.view, 2);
}

static void a_lying_client_costs_each_primary_one_tenure(void **state) {
    simulate((struct sim_bft_script){.client_lies = true}, NULL);
    assert_in_range(seen.view, 2, 5);
}

static bool is_about_ms(uint64_t ms) {
    return sim->now_ns / SIM_MS - ms < 5;
}

static void fall_behind(void) {
    if (!is_about_ms(100)) return;
    for (uint32_t i = 1; i < 4; i++)
        sim_net_cut(sim->net, sim->machines[i].endpoint, sim->machines[0].endpoint, true);
}

static bool is_no_early_true_chunk(void *context, uint64_t from, uint64_t to, const void *bytes,
                                   uint32_t length) {
    _Alignas(8) uint8_t copy[WIRE_FRAME_MAX];
    const struct wire_frame *frame = memcpy(copy, bytes, length);
    uint32_t offset = 0;
    if (frame->source == 0 || from == sim->machines[1].endpoint ||
        to != sim->machines[0].endpoint || seen.order[ORDER_COUNT_FALSE_CHECKPOINTS] > 0)
        return true;
    for (const struct wire_head *head; (head = wire_next(copy, &offset)) != NULL;)
        if (head->type == WIRE_BFT_CHUNK) return false;
    return true;
}

static void fall_behind_and_hear_the_adversary(void) {
    sim_net_set_filter(sim->net, is_no_early_true_chunk, NULL);
    fall_behind();
}

// Node 1 is cut off until the end of the faults, and then gets a whole checkpoint from the adversary.
static void a_false_checkpoint_is_not_loaded(void **state) {
    simulate((struct sim_bft_script){1u << LIE_CHUNKS}, fall_behind_and_hear_the_adversary);
    assert_true(seen.snapshots > 0);
    assert_true(seen.bft[BFT_COUNT_LIES + BFT_LIE_CHECKPOINT] > 0);
}

static void damage_state(void) { // once: the repair can take less than this moment
    static bool is_done;
    if (is_done || !is_about_ms(500)) return;
    session_at(node_machine(sim->machines[0].node), 1)->nonce = 2;
    is_done = true;
}

static void a_damaged_state_is_repaired(void **state) {
    simulate((struct sim_bft_script){.may_diverge = true}, damage_state);
    assert_int_equal(seen.order[ORDER_COUNT_DIVERGED], 1);
    assert_true(seen.snapshots > 0);
}

// While node 1 is cut off, the adversary keeps node 3 at an old checkpoint. Then it falls silent.
static void split_checkpoints(void) {
    struct adversary *adversary = &sim->bft->minds[1];
    fall_behind();
    adversary->keeps_victims = true;
    if (sim->now_ns >= 500 * SIM_MS) adversary->victims = 1u << 2;
    if (sim->now_ns < 600 * SIM_MS) return;
    adversary->lies = 1u << LIE_SHUN;
    adversary->victims = UINT32_MAX;
}

static void some_stored_checkpoint_has_enough_vouchers(void **state) {
    simulate((struct sim_bft_script){1u << LIE_CHUNKS}, split_checkpoints);
    assert_true(seen.snapshots > 0);
}

static void a_replayed_request_gets_no_vote(void **state) {
    simulate((struct sim_bft_script){1u << LIE_REPLAY}, NULL);
    assert_int_equal(sim->stats.lies[LIE_REPLAY], 1);
    assert_int_equal(seen.view, 2);
}

// The simulator checks each view of a correct primary.
static void simulate_with_plans(uint32_t nodes, uint32_t plans, uint64_t seed) {
    struct sim_options options = calm_options(seed);
    options.nodes = nodes;
    options.clients = 2;
    options.faulty_ns = nodes * 300 * SIM_MS; // each node leads twice
    options.script = &(struct sim_bft_script){.plans = plans};
    if (!sim_simulate(sim, &options)) fail_msg("%s", sim->broken_rule);
    assert_true(sim->stats.checked_views >= nodes);
}

// The adversary rests from each plan in some views, so not every run has the whole stall.
static void a_false_commit_and_junk_stall_no_view(void **state) {
    for (uint64_t seed = 1; seed <= 4; seed++) {
        simulate_with_plans(4, PLANS_FETCH_STALL, seed);
        assert_true(sim->stats.plans[PLAN_UNEVEN] > 0 && sim->stats.plans[PLAN_JUNK] > 0);
    }
}

static void two_adversaries_of_seven_stop_no_view(void **state) {
    simulate_with_plans(7, PLANS_ALL, 1);
}

// The seed decides which rule breaks first.
static void find_out(enum lie lie, const char *rule) {
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct sim_options options = calm_options(seed);
        options.extra_adversary = true;
        options.script = &(struct sim_bft_script){1u << lie};
        assert_false(sim_simulate(sim, &options));
        print_message("%s\n", sim->broken_rule);
        if (strstr(sim->broken_rule, rule) != NULL) return;
    }
    fail_msg("no run breaks a rule about the %s", rule);
}

// Below its level, that tick would stop every node that applies it.
static void a_command_above_the_level_gets_no_vote(void **state) {
    simulate((struct sim_bft_script){1u << LIE_EARLY}, NULL);
    assert_true(sim->stats.lies[LIE_EARLY] > 0);
    assert_int_equal(seen.view, 2);
}

// This shows that the checkers can see what the other runs exclude.
static void two_adversaries_of_four_are_found_out(void **state) {
    find_out(LIE_REPLIES, "both hold");
    find_out(LIE_FORGE, "index");
}

SUITE(bft_nodes) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_correct_primary_stays),
        cmocka_unit_test(false_answers_are_not_believed),
        cmocka_unit_test(a_primary_that_withholds_is_replaced),
        cmocka_unit_test(a_primary_that_delays_is_replaced),
        cmocka_unit_test(a_forged_request_gets_no_vote),
        cmocka_unit_test(a_command_above_the_level_gets_no_vote),
        cmocka_unit_test(a_lying_client_costs_each_primary_one_tenure),
        cmocka_unit_test(a_false_checkpoint_is_not_loaded),
        cmocka_unit_test(a_damaged_state_is_repaired),
        cmocka_unit_test(some_stored_checkpoint_has_enough_vouchers),
        cmocka_unit_test(a_replayed_request_gets_no_vote),
        cmocka_unit_test(a_false_commit_and_junk_stall_no_view),
        cmocka_unit_test(two_adversaries_of_seven_stop_no_view),
        cmocka_unit_test(two_adversaries_of_four_are_found_out),
    };
    sim = calloc(1, sizeof *sim);
    return cmocka_run_group_tests_name("bft_nodes", tests, NULL, NULL);
}
