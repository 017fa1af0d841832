// The syncer fills the mirror (the gateway's copy of the keys), and keeps it up to date. It has no
// sockets and no clock. It drives scan.h, which reads all keys, and stream.c, which follows events.
//
// The syncer tries these ways in their order, and takes the next one if the nodes' history does not
// go back far enough:
//   - Continue what the mirror has, from its file or from before an interruption.
//   - Replay all events since the cluster began. The mirror then has the whole history.
//   - Fetch the image of another gateway (a state transfer), and continue from there.
//   - Follow the events from the newest change on, and read all keys meanwhile.
//   - The same, but follow only future events.
// The mirror opens when it has reached a barrier that was sent after the load. What has come from a
// file or another gateway is then compared with the nodes (verifier.c).
//
// No load begins while the cluster is below FEATURE_LEVEL_OLDEST_SERVED. A cluster's level never
// falls, so whoever finds the mirror open may use all features up to that level.
#ifndef CONCLAVE_GATEWAY_SYNCER_H
#define CONCLAVE_GATEWAY_SYNCER_H

#include "commit/upstream.h"
#include "mirror/image.h"

#define SYNCER_TICK_NS (50 * MS_NS)

enum syncer_news {
    SYNCER_OPENED,        // the mirror is loaded, and can be read
    SYNCER_FAILED,        // a request has ended with `status`. The syncer retries
    SYNCER_BEHIND,        // the mirror is emptied, since the nodes no longer have its next events
    SYNCER_OTHER_CLUSTER, // ... since the cluster has been restored or set up again
    SYNCER_OTHER_RIGHTS,  // ... since the gateway may have missed keys, after a change of roles
    SYNCER_WRONG_COPY,    // ... since the mirror differs from the nodes
};
typedef void (*syncer_news_fn)(void *context, enum syncer_news news, enum wire_status_code status);

struct syncer;

typedef void (*syncer_transfer_fn)(void *context, struct image_content content);
struct syncer_source { // of the images of other gateways
    // Fills the empty mirror, and calls `done` once, perhaps at once. Zeros mean a failure, after
    // which the mirror may have anything. The hook may reset the mirror, but not open it.
    void (*fetch)(void *context, syncer_transfer_fn done, void *done_context);
    void (*cancel)(void *context); // `done` is not called. No fetch need be running
    void *context;
};

// `content` is what the mirror has been filled with, or zeros. `source` may be all zeros. Nothing
// happens before the first tick.
struct syncer *syncer_create(struct keyspace *keyspace, struct image_content content,
                             struct syncer_source source, syncer_news_fn on_news, void *context);
void syncer_tick(struct syncer *syncer); // at least every SYNCER_TICK_NS
struct origin syncer_origin(const struct syncer *syncer);
// Has the cluster's last answer shown that its level is too low? The syncer then keeps asking.
bool syncer_lacks_level(const struct syncer *syncer);
void syncer_stop(struct syncer *syncer); // before the engine is closed
void syncer_free(struct syncer *syncer); // after the engine is closed

#endif
