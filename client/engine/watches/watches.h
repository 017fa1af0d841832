// Watches: streams of events, without gaps and repetitions.
//
//   watch.c   their position and their events
//   feed.c    their questions, and answers that have several frames
//   mirror.c  watches that must have each event at once
#ifndef CONCLAVE_CLIENT_WATCHES_WATCHES_H
#define CONCLAVE_CLIENT_WATCHES_WATCHES_H

#include "state.h"

static inline struct requests_room watches_room(const struct engine_options *options) {
    return (struct requests_room){.requests = options->watches + 1}; // one more finds the leader
}
static inline void watches_place(struct engine_watches *watches, struct layout *layout,
                                 struct engine_requests *requests) {
    watches->requests = requests;
    watches->slots = layout_array(layout, requests->options.watches, sizeof *watches->slots);
    watches->timers = layout_timers(layout, requests->options.watches);
}

// engine.h describes these two.
uint16_t watch_open(struct engine_watches *watches, const struct engine_watch_options *options,
                    uint64_t *id);
bool watch_close(struct engine_watches *watches, uint64_t id);
void watch_tick(struct engine_watches *watches, struct timer *timer);
void watch_end_all(struct engine_watches *watches, uint16_t status);
void watch_ask_again(struct engine_watches *watches); // the answers go to the parent process
const char *watch_check_all(const struct engine_watches *watches); // see engine_check()
void feed_take_frame(struct engine_watches *watches, struct engine_request *request,
                     const struct wire_reply *reply);
uint64_t watch_opened_ago_ns(const void *watch); // as the replying node sees it

#endif
