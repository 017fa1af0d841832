// Watches: streams of events, without gaps and repetitions.
//
//   watch.c   the position of a watch, and its events
//   feed.c    its *questions* (long polls for events), and answers that have several frames
//   mirror.c  watches that feed a local copy of the keys, and must have each event at once
#ifndef CONCLAVE_CLIENT_WATCHES_WATCHES_H
#define CONCLAVE_CLIENT_WATCHES_WATCHES_H

#include "requests/requests.h"

enum watch_state : uint8_t {
    WATCH_FREE = 0,
    WATCH_READING,  // asks for the present revision ...
    WATCH_LOCATING, // ... and then for the revision at the time when the watch was opened
    WATCH_RUNNING,
    WATCH_CHECKING, // a node has not reached our revision yet: has the leader?
};

struct watch_feed {    // feed.c
    uint8_t flags;     // of its questions
    uint8_t window;    // the watch asks for at most this many frames
    uint8_t timeouts;  // in a row
    bool has_hidden;   // a node has left out events whose keys the client may not read
    bool busy;         // an answer has needed several frames ...
    uint64_t busy_ns;  // ... at this recent time
    uint64_t delay_ns; // by which recent answers came after the end of their wait
    uint64_t until_ns; // when the open question times out, unless a frame is overdue before
};

struct watch_mirror {   // mirror.c
    bool hurries;       // the mirror does not know yet that it has all events
    uint64_t events_ns; // when the mirror last got events
};

struct engine_watch {
    enum watch_state state;
    bool prefix;
    uint8_t locate_attempts;
    uint8_t compacted; // how many nodes have said that they no longer have the next event
    bool unanswered;   // the last question got no answer
    bool served;       // a node has answered a question
    uint32_t endpoint; // the node asked last
    uint64_t id;
    uint64_t revision; // position of the next event: this revision or later ...
    uint64_t number;   // ... and this number in it, or later
    uint64_t oldest;   // the oldest revision that some node still has
    uint64_t ask_ns;   // the next question is not sent before
    uint64_t opened_ns;
    uint64_t asked_ago_ns;          // LOCATING: how far back the list was to begin ...
    uint64_t slack_ns;              // ... of which this is for the round trip
    uint64_t known_revision;        // the newest revision known to be older than the watch
    struct engine_request *request; // or NULL
    struct timer timer;
    engine_event_fn on_event;
    engine_watch_end_fn on_end;
    engine_progress_fn on_progress;
    bool (*is_paused)(void *context);
    struct watch_feed feed;
    struct watch_mirror mirror;
    void *context;
    struct engine_watches *watches;
    struct engine_name name;
};

struct engine_watches {
    struct engine_requests *requests;
    struct engine_watch *slots;
    struct timers timers;
    uint32_t busy_watches;                 // whose recent answers needed several frames
    struct engine_request *mirror_request; // finds the leader for mirrors; or NULL
    uint64_t mirror_asked_ns;
};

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
enum wire_status_code watch_open(struct engine_watches *watches,
                                 const struct engine_watch_options *options, uint64_t *id);
bool watch_close(struct engine_watches *watches, uint64_t id);
void watch_tick(struct engine_watches *watches, struct timer *timer);
void watch_end_all(struct engine_watches *watches, enum wire_status_code status);
void watch_ask_again(struct engine_watches *watches); // after fork(): the parent gets the answers
const char *watch_check_all(const struct engine_watches *watches); // a broken invariant, or NULL
void feed_take_frame(struct engine_watches *watches, struct engine_request *request,
                     const struct wire_reply *reply);
void feed_ended(void *watch);
uint64_t watch_opened_ago_ns(const void *watch); // as the replying node sees it

#endif
