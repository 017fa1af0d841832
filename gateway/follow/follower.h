// Fills the mirror, and keeps it up to date. It has no sockets and no clock.
//
// It tries these ways in their order, and takes the next one if the nodes' history does not go back far enough:
//   - It continues what the mirror has, from its file or from before an interruption.
//   - It replays all events since the cluster began. The mirror then has the whole history.
//   - It borrows the image of another gateway, and continues that.
//   - It follows the events from the newest change on, and reads all keys meanwhile.
//   - The same, from now on.
// The mirror opens when it has reached a barrier that was sent after that.
#ifndef CONCLAVE_GATEWAY_FOLLOWER_H
#define CONCLAVE_GATEWAY_FOLLOWER_H

#include "commit/link.h"
#include "mirror/image.h"

#define FOLLOWER_TICK_NS (50 * MS_NS)

enum follower_news {
    FOLLOWER_OPENED,
    FOLLOWER_FAILED,        // a request has ended with `status`. It tries again
    FOLLOWER_BEHIND,        // the mirror is emptied, since the nodes no longer have its next events
    FOLLOWER_OTHER_CLUSTER, // ... since the cluster has been restored or set up again
    FOLLOWER_OTHER_RIGHTS,  // ... since the gateway may have missed keys, after a change of roles
};
typedef void (*follower_news_fn)(void *context, enum follower_news news, uint16_t status);

struct follower;

typedef void (*follower_loan_fn)(void *context, struct image_content content);
struct follower_source { // of the images of other gateways
    // Fills the empty mirror, and calls `done` once, perhaps at once. With zeros, it has failed,
    // and the mirror may have anything. It may reset the mirror, but not open it.
    void (*borrow)(void *context, follower_loan_fn done, void *done_context);
    void (*cancel)(void *context); // `done` is not called. It need not be borrowing
    void *context;
};

// `content` is what the mirror has been filled with, or zeros. `source` may be all zeros. Nothing
// happens before the first tick.
struct follower *follower_create(struct keyspace *keyspace, struct image_content content,
                                 struct follower_source source, follower_news_fn tell,
                                 void *context);
void follower_tick(struct follower *follower); // at least every FOLLOWER_TICK_NS
struct origin follower_origin(const struct follower *follower);
void follower_stop(struct follower *follower); // before the engine is closed
void follower_free(struct follower *follower); // after that

#endif
