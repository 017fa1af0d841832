// A share is the account of what one identity takes from this gateway, with all its credentials and
// protocols. Three rules keep identities apart:
//
//   1. An identity's quotas `requests` and `watches` hold here as they do at a node.
//   2. Work that has to wait does so in a fair queue (fair_queue.h), where identities take turns.
//   3. One identity can use all of a limit. A *modest* identity, which holds at most half as much,
//      still gets room: from a reserve, or because the largest holder gives something back.
//
// NULL is the share of everything that has no identity: the gateway's own work, clients before
// their login, and all clients of a gateway without logins. That share has no quotas.
//
// The shares are global, like the metrics. Only the thread of the event loop uses them.
#ifndef CONCLAVE_GATEWAY_SHARE_H
#define CONCLAVE_GATEWAY_SHARE_H

#include <glib.h>
#include <stdint.h>

#include "base.h"

struct share;

struct share *share_open(const char *identity);    // the share copies the name
struct share *share_keep(struct share *share);     // needs another share_close()
void share_close(struct share *share);             // the share stays valid while it holds anything
uint32_t share_number(const struct share *share);  // small, and 0 only for NULL. Numbers are reused
const char *share_name(const struct share *share); // for the log: escaped and in quotes

struct share_quotas { // 0: none
    uint64_t requests_per_s, watches;
};
// Call this whenever the cluster has accepted the identity.
void share_set_quotas(struct share *share, struct share_quotas quotas);
bool shares_are_in_use(void); // has the cluster ever accepted an identity?

// ---------------------------------------------------------------- what a share holds

enum resource {
    SHARE_CONNECTIONS,
    SHARE_HANDLES,
    SHARE_INPUT_BYTES,
    SHARE_OUTPUT_BYTES,
    SHARE_UPLOAD_BYTES,  // of large commits in the identity's own budget
    SHARE_WATCHES,       // watches, observers, subscriptions, and the keys of blocked commands
    SHARE_WATCH_BYTES,   // of etcd's and ZooKeeper's watches
    SHARE_SEARCH_BYTES,  // of patterns with several stars
    SHARE_TRACKED_BYTES, // of CLIENT TRACKING
    SHARE_RESOURCES
};

#define SHARE_WATCH_BYTES_MAX (1024 * MIB) // for all shares together

void share_hold(struct share *share, enum resource resource, int64_t change);
uint64_t share_held(const struct share *share, enum resource resource);
uint64_t shares_total(enum resource resource);
struct share *shares_largest(enum resource resource); // the function looks at all shares
// With `more`, would the share hold at most half of what another holds? This looks at all shares.
bool share_is_modest(const struct share *share, enum resource resource, uint64_t more);

static inline uint64_t share_reserve(uint64_t limit) { // for modest shares, beyond the limit
    return limit / 4;
}
// `limit` is for all shares together.
bool share_has_room(const struct share *share, enum resource resource, uint64_t more,
                    uint64_t limit);
// Does the quota allow so many more SHARE_WATCHES? A refusal is counted and logged.
bool share_may_watch(struct share *share, uint64_t more);

// ---------------------------------------------------------------- the quota `requests`

#define SHARE_BURST_NS    (100 * MS_NS) // the share may use its rate this far ahead, as at a node
#define SHARE_DEBT_NS_MAX (10 * SECOND_NS) // the longest delay that past work can cause
#define SHARE_REQUEST_NS  (100 * US_NS)    // so much work counts as one more request
#define SHARE_BYTE_NS     2u               // the work for a byte of a request or a response
#define SHARE_VITAL_PER_S 10000u

enum pace { // which rate limit a request counts against
    PACE_ORDINARY,
    PACE_VITAL, // renewals and releases. Their rate is SHARE_VITAL_PER_S, or a higher quota
    PACES
};

struct share_wait { // the caller's memory. Start with zeros, apart from the first two fields
    // Called when the cost has been paid. The hook must only put the caller into a queue.
    void (*resume)(void *context);
    void *context;
    bool is_paid;  // the caller clears this before its next request
    GQueue *queue; // only share.c uses these two
    GList link;
};

bool share_is_paced(const struct share *share); // does the share have this quota?
// Pays for a request, unless the wait is paid already. False: the request waits for `resume`,
// behind the identity's earlier requests. Asking again keeps its place.
bool share_admit(struct share *share, enum pace pace, struct share_wait *wait);
bool share_admit_now(struct share *share);  // an ordinary request. False: nothing has happened
void share_cancel(struct share_wait *wait); // the caller need not be waiting
// For work that has been done. Less than half of SHARE_REQUEST_NS is included in its request.
void share_charge(struct share *share, uint64_t work_ns);
// For the work of a vital request. Such work gets a twentieth of the gateway's time.
void share_charge_vital(struct share *share, uint64_t work_ns);
// A clock for measuring work, which stops while other programs run. 0 without a quota.
uint64_t share_work_clock_ns(const struct share *share);

// ---------------------------------------------------------------- time

bool shares_need_time(void); // false: shares_work() has nothing to do
// Call this before the loop sleeps, and again after the time that it returns, unless that is 0.
uint64_t shares_work(uint64_t now_ns);
// How much of a slice of work to do at once. The amount is less while several identities are
// active, so that they wait less for each other.
uint64_t shares_slice(uint64_t whole);

#endif
