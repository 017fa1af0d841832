// What a task does with kept locks and conversions, and what is checked about them during the run:
//   - two tasks that use one grant do not exclude each other;
//   - a lock that was wanted is not taken from the engine again;
//   - a conversion up brings a higher token.
// sim_belief.c checks that nobody waits long for a lock that its keeper does not use.
#include <string.h>

#include "sim_client.h"
#include "wire.h"

static void ignore_wanted(void *context, const struct conclave_grant *grant) {}

void kept_draw_flags(struct task *task, struct engine_acquire_options *want,
                     struct engine_user *user) {
    static const uint64_t keeps_ns[] = {0, 30 * SIM_MS, 500 * SIM_MS, UINT64_MAX, UINT64_MAX};
    uint64_t keep_ns = keeps_ns[sim_draw(task->client->sim, 5)];
    want->keep_ns = keep_ns;
    user->on_wanted = ignore_wanted;
}

static const struct wire_event *next_wanted(const void *frame, uint32_t *offset) {
    for (const struct wire_head *head; (head = wire_next(frame, offset)) != NULL;) {
        const struct wire_event *event = (const void *)head;
        if (head->type == WIRE_EVENT && event->status == WIRE_WANTED) return event;
    }
    return NULL;
}

// An event does not name its lock, and one log entry can grant several with the same token.
static void note_event(struct client *client, const struct wire_event *event) {
    struct lease *lease = client_lease(client, event->lease);
    uint32_t matches = 0, name = 0;
    for (uint32_t i = 0; i < SIM_NAMES && lease != NULL; i++) {
        if (lease->granted[i] != event->token) continue;
        matches++;
        name = i;
    }
    if (matches != 1) return;
    sim_trace(client->sim, "client %u: %s with token %lu is wanted", client->number,
              client_target(name)->name, (unsigned long)event->token);
    lease->wanted[name] = event->token;
}

// A lock that is only kept has no grant that could be told. So this looks at the events.
void kept_note_wanted(struct client *client, const void *frame, uint64_t count) {
    uint32_t offset = 0, events = 0;
    while (next_wanted(frame, &offset) != NULL) events++;
    if (events != count) return; // the engine has ignored some
    offset = 0;
    for (const struct wire_event *event; (event = next_wanted(frame, &offset)) != NULL;)
        note_event(client, event);
}

void kept_check_grant(struct task *task, uint64_t token) {
    struct client *client = task->client;
    if (task->name >= SIM_NAMES) return;
    const char *name = client_target(task->name)->name;
    if (task->lease->wanted[task->name] == token)
        sim_broken(client->sim, "client %u takes %s again although it is wanted", client->number,
                   name);
    for (const struct task *other = client->tasks; other < client->tasks + client->task_count;
         other++) {
        if (other == task || other->stage != STAGE_HOLDING || other->name != task->name) continue;
        if (other->mode != WIRE_MODE_SHARED || task->mode != WIRE_MODE_SHARED)
            sim_broken(client->sim, "two tasks of client %u hold %s", client->number, name);
    }
}

static void on_converted_up(void *context, const struct engine_result *result) {
    const struct call *call = context;
    struct task *task = call->task;
    struct sim *sim = task->client->sim;
    if (!call_is_open(call, STAGE_HOLDING)) return;
    sim_trace(sim, "client %u: conversion of token %lu answered %u", task->client->number,
              (unsigned long)task->token, result->status);
    task->converts = false;
    if (result->status != WIRE_OK) return;
    if (result->token <= task->token) sim_broken(sim, "a conversion has brought no new token");
    task->mode = WIRE_MODE_EXCLUSIVE;
    task_on_granted(task, result);
}

static void convert(struct task *task) {
    static const uint64_t waits_ms[] = {0, 20, 500, WIRE_WAIT_FOREVER};
    struct client *client = task->client;
    const char *name = client_target(task->name)->name;
    bool up = task->mode == WIRE_MODE_SHARED;
    struct engine_convert_options options = {.hold = task->hold,
                                             .mode = up ? WIRE_MODE_EXCLUSIVE : WIRE_MODE_SHARED,
                                             .wait_ms = waits_ms[sim_draw(client->sim, 4)]};
    sim_trace(client->sim, "client %u converts %s %s", client->number, name, up ? "up" : "down");
    if (engine_convert(client->engine, client_clock(client), &options, up ? on_converted_up : NULL,
                       task_begin_call(task)) != WIRE_OK)
        return;
    task->converts = up;
    task->has_upgraded |= up;
    task->mode = WIRE_MODE_SHARED;
    if (!up) task->lease->wanted[task->name] = 0;
}

bool kept_converts(struct task *task) {
    struct client *client = task->client;
    if (task->name >= SIM_NAMES || task->more_count > 0 || task->bare) return false;
    if (task->converts && sim_strikes(client->sim, SIM_CANCEL))
        (void)engine_give_up_claim(client->engine, client_clock(client),
                                   &task->calls[task->call_number % CLIENT_CALLS]);
    if (!task->converts && !sim_strikes(client->sim, SIM_CONVERT)) return false;
    if (!task->converts) convert(task);
    task->next_ns = client->sim->now_ns + sim_draw(client->sim, 40 * SIM_MS);
    return true;
}

bool kept_is_converted(const struct machine *machine, struct client *client, uint32_t target) {
    const struct task *task = client_holds(client, target);
    struct wire_claim holders[SIM_HOLDERS_MAX];
    return task->has_upgraded && sim_holders(machine, target, holders) == 1 &&
           holders[0].lease == task->lease->id && holders[0].token > task->token;
}

void kept_lose_wanted(uint8_t *bytes, uint32_t length) {
    if (wire_check(bytes, length) != WIRE_VALID) return;
    uint32_t offset = 0;
    for (const struct wire_head *head; (head = wire_next(bytes, &offset)) != NULL;) {
        struct wire_event *event = (void *)(bytes + ((const uint8_t *)head - bytes));
        if (head->type == WIRE_EVENT && event->status == WIRE_WANTED) event->token = 0;
    }
    struct wire_writer writer = {bytes, length, length};
    (void)wire_finish(&writer);
}
