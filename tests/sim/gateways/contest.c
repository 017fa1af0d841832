// Clients of three gateways compete for the same keys. Each sends its next request as soon as it
// has an answer. The rules are about fairness and rates, in simulated time.
#include <inttypes.h>
#include <stdio.h>

#include "commit/job.h"
#include "common/metrics.h"
#include "gateways.h"
#include "mirror/names.h"

#define CLIENTS_MAX 24u
#define FAR_NS      (10 * SIM_MS)
#define WAIT_MS_MAX 250u // of a request beside a far gateway

struct client {
    struct job job; // first, so that a job is a client
    struct contest *contest;
    struct upstream *upstream;
    // 'a' and 'b' raise that counter, and '2' both. 'p' puts to "a" without reading it. 'r' guards
    // the range with both, and writes elsewhere. 'o' raises a counter of its own.
    char kind;
    bool is_busy;
    uint64_t began_ns, values[2];
    char name[2];
};

struct contest {
    struct world *world;
    struct client clients[CLIENTS_MAX];
    uint32_t count;
    bool may_fail;
    GQueue travelling; // datagrams to and from the third gateway, when it is far away
    bool delivers;
    struct score {
        uint64_t writes, longest_ms, conflicts, reservations;
        uint64_t writes_at[HOSTS_MAX];
    } score;
};

// ---------------------------------------------------------------- distance

struct traveller {
    uint64_t arrival_ns, from, to;
    uint32_t length;
    _Alignas(8) uint8_t bytes[WIRE_FRAME_MAX];
};

static bool delay(void *context, uint64_t from, uint64_t to, const void *bytes, uint32_t length) {
    struct contest *contest = context;
    uint64_t far = contest->world->hosts[2].endpoint;
    if (contest->delivers || (from != far && to != far)) return true;
    struct traveller *traveller = g_new(struct traveller, 1);
    *traveller = (struct traveller){contest->world->sim->now_ns + FAR_NS / 2, from, to, length};
    memcpy(traveller->bytes, bytes, length);
    g_queue_push_tail(&contest->travelling, traveller);
    return false;
}

// The simulated network would reorder the frames of the feed, which then shrinks to one frame for
// each round trip. So the gateway gets them directly.
static void end_travels(struct contest *contest) {
    struct sim *sim = contest->world->sim;
    const struct host *far = &contest->world->hosts[2];
    contest->delivers = true;
    for (struct traveller *first; (first = g_queue_peek_head(&contest->travelling)) != NULL &&
                                  first->arrival_ns <= sim->now_ns;
         g_free(g_queue_pop_head(&contest->travelling))) {
        if (first->from == far->endpoint)
            sim_net_send(sim->net, first->from, first->to, first->bytes, first->length);
        else if (far->engine != NULL)
            engine_receive(far->engine, sim->now_ns, first->from, first->bytes, first->length);
    }
    contest->delivers = false;
}

// ---------------------------------------------------------------- clients

static void write_key(struct client *client, const char *name, bool reads, uint64_t *value) {
    struct plan *plan = &client->job.plan;
    const struct version *old = reads ? plan_read(plan, bytes_of_text(name)) : NULL;
    *value = 1 + (old != NULL ? names_read_number(version_value(old)) : 0);
    plan_put(plan, bytes_of_text(name), (struct bytes){(const uint8_t *)value, sizeof *value}, 0,
             0);
}

static void make_plan(struct job *job) {
    struct client *client = (struct client *)job;
    char kind = client->kind;
    if (strchr("b2", kind)) write_key(client, "kb", true, &client->values[1]);
    if (strchr("a2p", kind)) write_key(client, "ka", kind != 'p', client->values);
    if (kind == 'r')
        plan_guard_range(&job->plan, (struct range){bytes_of_text("k"), bytes_of_text("l")});
    if (strchr("ro", kind)) write_key(client, client->name, kind == 'o', client->values);
}

static void finish(struct job *job, enum wire_status_code status) {
    struct client *client = (struct client *)job;
    struct contest *contest = client->contest;
    struct world *world = contest->world;
    struct score *score = &contest->score;
    client->is_busy = false;
    if (contest->may_fail) return;
    RULE(world, status == WIRE_OK, "a client of the kind %c starves: status %u", client->kind,
         status);
    score->writes++;
    for (uint32_t i = 0; i < HOSTS_MAX; i++)
        score->writes_at[i] += job->upstream->keyspace == &world->hosts[i].keyspace;
    score->longest_ms =
        max_u64(score->longest_ms, (world->sim->now_ns - client->began_ns) / SIM_MS);
}

static void step(struct contest *contest, bool begins) {
    struct world *world = contest->world;
    scenario_step(world->scenario);
    truth_step(world);
    end_travels(contest);
    for (struct client *each = contest->clients; begins && each < contest->clients + contest->count;
         each++) {
        if (each->is_busy || each->upstream == NULL) continue;
        each->is_busy = true;
        each->began_ns = world->sim->now_ns;
        each->job = (struct job){each->upstream, make_plan, finish};
        job_run(&each->job);
    }
    for (uint32_t i = 0; i < HOSTS_MAX; i++) host_step(&world->hosts[i]);
}

static bool is_calm(const struct contest *contest) {
    for (uint32_t i = 0; i < contest->count; i++)
        if (contest->clients[i].is_busy) return false;
    for (uint32_t i = 0; i < HOSTS_MAX; i++)
        if (!host_serves(&contest->world->hosts[i]) &&
            contest->world->hosts[i].still_ns != UINT64_MAX)
            return false;
    return metrics[GAUGE_BUSY_KEYS] == 0;
}

static void calm_down(struct contest *contest) {
    struct world *world = contest->world;
    for (uint64_t end_ns = world->sim->now_ns + 3000 * SIM_MS; !is_calm(contest);
         step(contest, false))
        RULE(world, world->sim->now_ns < end_ns, "key queues outlast their clients");
}

// "aa|b|": two clients of the kind 'a' at the first gateway, and one of the kind 'b' at the second.
static void enter(struct contest *contest, const char *kinds) {
    contest->count = 0;
    contest->score = (struct score){.conflicts = metrics[COUNT_COMMIT_CONFLICTS],
                                    .reservations = metrics[COUNT_RESERVATIONS]};
    for (struct host *host = contest->world->hosts; *kinds != 0; kinds++) {
        if (*kinds == '|') {
            host++;
            continue;
        }
        contest->clients[contest->count] = (struct client){.contest = contest,
                                                           .upstream = &host->upstream,
                                                           .kind = *kinds,
                                                           .name = {(char)('A' + contest->count)}};
        contest->count++;
    }
}

static void go_on(struct contest *contest, uint32_t ms) {
    const struct sim *sim = contest->world->sim;
    for (uint64_t end_ns = sim->now_ns + ms * SIM_MS; sim->now_ns < end_ns;) step(contest, true);
}

static struct score leave(struct contest *contest, const char *title) {
    calm_down(contest);
    struct score score = contest->score;
    score.conflicts = metrics[COUNT_COMMIT_CONFLICTS] - score.conflicts;
    score.reservations = metrics[COUNT_RESERVATIONS] - score.reservations;
    printf("%-28s %4" PRIu64 " + %4" PRIu64 " + %4" PRIu64 " writes, %3" PRIu64
           " conflicts, %3" PRIu64 " reservations, the longest took %3" PRIu64 " ms\n",
           title, score.writes_at[0], score.writes_at[1], score.writes_at[2], score.conflicts,
           score.reservations, score.longest_ms);
    return score;
}

static struct score compete(struct contest *contest, const char *kinds, uint32_t ms) {
    enter(contest, kinds);
    go_on(contest, ms);
    return leave(contest, kinds);
}

// ---------------------------------------------------------------- the scripts

static void compare_rates(struct contest *contest) {
    struct world *world = contest->world;
    struct score apart = compete(contest, "oo|oo|oo", 20);
    RULE(world, apart.reservations == 0 && 10 * apart.conflicts <= apart.writes,
         "key queues cost without contention");
    struct score one = compete(contest, "aaaaaaaaaaaa||", 100);
    RULE(world, one.reservations == 0, "a gateway queues without a rival");
    for (const char *const *kinds =
             (const char *const[]){"aaaa|aaaa|aaaa", "a|a|a", "aaaaaaaaaaa|a|", NULL};
         *kinds != NULL; kinds++) {
        struct score three = compete(contest, *kinds, 100);
        RULE(world,
             10 * three.writes >= 8 * one.writes && 10 * three.conflicts <= three.writes &&
                 three.longest_ms <= 40,
             "gateways obstruct each other: %s", *kinds);
    }
}

static void expect_fairness(struct contest *contest, struct score score) {
    RULE(contest->world,
         score.longest_ms <= WAIT_MS_MAX && score.writes_at[0] >= score.writes_at[2],
         "a busy key is unfair: a request takes %" PRIu64 " ms", score.longest_ms);
}

static void compete_from_afar(struct contest *contest) {
    static const char *const kinds[] = {"aaaa||a", "aa|aa|aaaa", "pppp||a",
                                        "aa|bb|2", "2a|2b|2",    "ap||r"};
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
        expect_fairness(contest, compete(contest, kinds[i], 2 * WAIT_MS_MAX));
}

static void give_rights(struct upstream *upstream, uint8_t permissions, const char *name) {
    uint8_t rule[sizeof(struct wire_rule) + WIRE_NAME_MAX];
    struct bytes prefix = names_join(mirror_prefix(upstream->keyspace->mirror), bytes_of_text(name),
                                     rule + sizeof(struct wire_rule), WIRE_NAME_MAX);
    memcpy(rule, &(struct wire_rule){.permissions = permissions, .length = (uint8_t)prefix.length},
           sizeof(struct wire_rule));
    upstream->secure = true;
    upstream->rights_access = UINT64_MAX;
    upstream->rights_end_ns = UINT64_MAX;
    (void)rights_add(&upstream->rights,
                     (struct bytes){rule, sizeof(struct wire_rule) + prefix.length});
}

// The far gateway may only read, and its user may write only the busy key.
static void compete_with_narrow_roles(struct contest *contest) {
    struct upstream *own = &contest->world->hosts[2].upstream;
    struct upstream user = {own->keyspace, own->engine, .identity = "user", .wake = own->wake};
    give_rights(own, WIRE_MAY_READ, "");
    give_rights(&user, WIRE_MAY_READ | WIRE_MAY_WRITE, "ka");
    enter(contest, "aaaa||a");
    contest->clients[4].upstream = &user;
    go_on(contest, 2 * WAIT_MS_MAX);
    expect_fairness(contest, leave(contest, "with narrow roles"));
    upstream_clear(&user);
    own->secure = false;
}

static void kill_the_first_in_the_queue(struct contest *contest) {
    struct host *far = &contest->world->hosts[2];
    enter(contest, "aa|aa|aaaa");
    go_on(contest, 50);
    for (uint64_t writes = UINT64_MAX; writes != contest->score.writes; go_on(contest, 3))
        writes = contest->score.writes;
    contest->may_fail = true;
    host_crash(far);
    far->still_ns = UINT64_MAX;
    contest->may_fail = false;
    contest->count = 4;
    struct score score = leave(contest, "when a gateway dies");
    GIVEN(contest->world->scenario, score.longest_ms > 100);
    RULE(contest->world, score.longest_ms <= 400, "a dead gateway keeps its place in the queue");
}

// A gateway of an older release ignores reservations. It may win more often, but must not stop the
// others.
static void compete_with_an_older_gateway(struct contest *contest) {
    key_queues_stop(contest->world->hosts[1].keyspace.key_queues);
    struct score score = compete(contest, "aa|a|", 100);
    RULE(contest->world, score.writes_at[1] > 0 && score.writes_at[0] > 0,
         "an older gateway is in the way");
}

void contest_play(struct world *world) {
    g_autofree struct contest *contest = g_new0(struct contest, 1);
    contest->world = world;
    calm_down(contest);
    for (uint32_t i = 0; i < HOSTS_MAX; i++)
        mirror_set_slice(world->hosts[i].keyspace.mirror, SLICE_UNITS);
    compare_rates(contest);
    sim_net_set_filter(world->sim->net, delay, contest);
    compete_from_afar(contest);
    compete_with_narrow_roles(contest);
    kill_the_first_in_the_queue(contest);
    compete_with_an_older_gateway(contest);
    sim_net_set_filter(world->sim->net, NULL, NULL);
    g_queue_clear_full(&contest->travelling, g_free);
}
