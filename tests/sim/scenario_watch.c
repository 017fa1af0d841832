// Scenarios in which a client only listens, while time passes and others work.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scenario_program.h"
#include "scenarios.h"
#include "sim_net.h"
#include "sim_security.h"

struct listener {
    uint32_t events, ends;
};

static void on_event(void *listener, const struct wire_happened *event) {
    ((struct listener *)listener)->events++;
}

static void on_end(void *listener, enum wire_status_code status, uint64_t revision) {
    ((struct listener *)listener)->ends++;
}

static void put_long(struct caller *writer, const char *name) {
    static const char value[1000];
    const struct ask put = {WIRE_OP_PUT, .name = name, .value = value,
                            .value_length = sizeof value};
    GIVEN(writer->scenario, caller_call(writer, &put)->status == WIRE_OK);
}

// The history wraps while a question waits, and again while the watch's datagrams are lost.
void play_others_end_idle_watch(struct scenario *s) {
    struct caller *writer = scenario_cluster(s, 3, LARGE_LOGS, 1);
    struct program e;
    struct listener heard = {0};
    const struct engine_watch_options watch = {.space = WIRE_SPACE_KEY,
                                               .prefix = true,
                                               .name = "quiet/",
                                               .name_length = 6,
                                               .on_event = on_event,
                                               .on_end = on_end,
                                               .context = &heard};
    program_open(&e, s);
    GIVEN(s, engine_watch_open(e.engine, s->sim->now_ns, &watch, &(uint64_t){0}) == WIRE_OK);
    program_run(&e, 100);
    for (uint32_t round = 0; round < 2; round++) {
        e.loses_type = WIRE_REPLY;
        e.losses = round;
        for (uint32_t i = 0; i < 2 * JOURNAL_BYTES_MIN / 1000; i++) put_long(writer, "busy");
        program_run(&e, 1500);
        GIVEN(s, e.losses == 0);
    }
    put_long(writer, "quiet/1");
    program_run(&e, 20);
    MUST(s, heard.ends == 0 && heard.events == 1, "the watch has %u events, and %u ends",
         heard.events, heard.ends);
    free(e.engine);
}

// The leader's next renewal is far away. Each hour brings it a new channel, and it keeps only two.
void play_notice_to_old_channel(struct scenario *s) {
    scenario_seal(s);
    struct caller *rival = scenario_cluster(s, 3, LARGE_LOGS, 1);
    struct program e;
    struct engine_acquire_options campaign = {.space = WIRE_SPACE_ELECTION,
                                              .mode = WIRE_POLICY_PREEMPT,
                                              .name = "e",
                                              .name_length = 1,
                                              .lease = program_open_with_lease(&e, s)};
    (void)program_finish(&e,
                         engine_acquire(e.engine, s->sim->now_ns, &campaign, program_answered, &e));
    uint64_t first = sim_dialer_last_channel(sim_net_dialer(s->sim->net, e.endpoint));
    for (uint32_t hour = 0; hour < 2; hour++) {
        sim_dialer_pass_hour(sim_net_dialer(s->sim->net, e.endpoint));
        program_run(&e, 2000);
    }
    GIVEN(s, !sim_dialer_has_channel(sim_net_dialer(s->sim->net, e.endpoint), first));
    const struct ask force = {WIRE_OP_FORCE_RELEASE, WIRE_SPACE_ELECTION, .name = "e"};
    GIVEN(s, caller_call(rival, &force)->status == WIRE_OK);
    program_run(&e, 2);
    MUST(s, e.taken == 1, "the leader does not hear that it has lost");
    free(e.engine);
}
