// Admits heavy commands only as fast as they are applied (work_ahead.h). The others get WIRE_BUSY.
//
// A client that has just got its reply would always be the first to ask again. So refused clients
// stand in a line, each with one place. A client's weight is reserved against those that have not
// waited half as long. In a strict order, the node would idle until the first one asks again.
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

// heavy->count: the client has none.
static uint32_t find_place(struct heavy_commands *heavy, uint64_t endpoint, uint64_t now_ns) {
    uint32_t place = 0;
    while (place < heavy->count && heavy->line[place].endpoint != endpoint) {
        if (has_given_up(&heavy->line[place], now_ns))
            leave_line(heavy, place);
        else
            place++;
    }
    return place;
}

static uint64_t reserved_before(const struct heavy_commands *heavy, uint32_t place,
                                uint64_t now_ns) {
    uint64_t waited_ns = place < heavy->count ? now_ns - heavy->line[place].since_ns : 0, sum = 0;
    for (uint32_t i = 0; i < place; i++)
        if (now_ns - heavy->line[i].since_ns >= 2 * waited_ns) sum += heavy->line[i].weight;
    return sum;
}

bool raft_service_admit_weight(struct raft_service *service, uint64_t endpoint,
                               const struct wire_request *request) {
    struct heavy_commands *heavy = &service->heavy;
    uint32_t weight = service_weigh(service->shared, request);
    if (weight < work_heavy_weight(service->core)) return true;
    uint64_t now_ns = service->core->now_ns;
    uint32_t place = find_place(heavy, endpoint, now_ns);
    uint64_t reserved = reserved_before(heavy, place, now_ns);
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
