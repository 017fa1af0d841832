// Admits heavy commands only as fast as they are applied (work_ahead.h). The others get WIRE_BUSY.
//
// A client that has just got its reply would always be the first to ask again. So refused clients
// stand in a line, each with one place, and their weights are reserved against those behind them.
#include "raft_service_internal.h"

// A client repeats a request after about a quarter of the time that it has waited.
#define PLACE_NS (50 * MS_NS) // and half of that time: then it has given up

static void leave_line(struct heavy_commands *heavy, uint32_t place) {
    memmove(&heavy->line[place], &heavy->line[place + 1],
            (--heavy->count - place) * sizeof *heavy->line);
}

static bool has_given_up(const struct heavy_client *client, uint64_t now_ns) {
    return now_ns - client->asked_ns > PLACE_NS + (client->asked_ns - client->since_ns) / 2;
}

bool raft_service_admit_weight(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request) {
    struct heavy_commands *heavy = &service->heavy;
    uint32_t weight = service_weigh(service->shared, request), place = 0;
    uint64_t now_ns = service->core->now_ns, reserved = 0;
    if (weight < work_heavy_weight(service->core)) return true;
    while (place < heavy->count && heavy->line[place].endpoint != endpoint) {
        if (has_given_up(&heavy->line[place], now_ns))
            leave_line(heavy, place);
        else
            reserved += heavy->line[place++].weight;
    }
    if (!work_ahead_is_full_with(&heavy->ahead, service->core, service->machine, reserved)) {
        work_ahead_add(&heavy->ahead, service->core, service->machine, weight);
        if (place < heavy->count) leave_line(heavy, place);
        return true;
    }
    if (place < heavy->count)
        heavy->line[place].asked_ns = now_ns;
    else if (place < HEAVY_LINE_MAX)
        heavy->line[heavy->count++] = (struct heavy_client){endpoint, now_ns, now_ns, weight};
    return false;
}
