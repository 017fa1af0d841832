// What only the files of the part "watches" share.
#ifndef CONCLAVE_CLIENT_WATCHES_PRIVATE_H
#define CONCLAVE_CLIENT_WATCHES_PRIVATE_H

#include "watches.h"

// ---- watch.c
static inline bool watch_has_reached(const struct engine_watch *watch, uint64_t revision,
                                     uint64_t number) {
    return revision < watch->revision || (revision == watch->revision && number <= watch->number);
}
struct engine_request *watch_read_revision(struct engine_watches *watches, engine_done_fn done,
                                           void *context);
// Prepares the watch's next question. An open question is cancelled.
void watch_ask_next(struct engine_watch *watch);
// Reports the events of an answer. The question stays open until its last frame.
void watch_take_events(struct engine_watch *watch, const struct engine_result *answer,
                       const struct wire_feed *frame);

// ---- feed.c: a FEED is a request for events whose answer has several frames
#define FEED_FRAMES_FIRST 32u // the window of a new watch
#define FEED_WAIT_MS      10u // of a question while events keep coming
// Sets the frames and the times of the question.
void feed_prepare(const struct engine_watch *watch, struct watch_question *question);
void feed_note_timeout(struct engine_watch *watch);
void feed_set_busy(struct engine_watch *watch, bool busy);

// ---- mirror.c: a mirror is a watch that feeds a local copy of the keys
static inline bool watch_mirrors(const struct engine_watch *watch) {
    return (watch->feed.flags & WIRE_FEED_MIRROR) != 0;
}
uint64_t mirror_wait_ms(const struct engine_watch *watch); // of its next question
void mirror_note_frame(struct engine_watch *watch, const struct wire_feed *frame, bool has_events);
void mirror_find_leader(struct engine_watches *watches); // unless that was just done
// After the last frame of an answer. False: the mirror knows no better node than other watches.
bool mirror_choose_node(struct engine_watch *watch, const struct wire_feed *frame);

#endif
