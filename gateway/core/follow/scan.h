// Loads the mirror (the gateway's copy of the keys) from the cluster: all keys with its prefix, and
// all internal keys, which are hidden from clients.
//
// Each page is read at its own revision, so the result is exact only together with the events since
// the start. In return, the nodes keep nothing for a whole load, and no writer or new leader makes
// it begin again.
#ifndef CONCLAVE_GATEWAY_SCAN_H
#define CONCLAVE_GATEWAY_SCAN_H

#include "commit/upstream.h"

struct scan;

// `done` is called once, perhaps at once. *handle is the scan until then, and NULL afterwards.
void scan_begin(struct upstream *upstream, struct scan **handle,
                void (*done)(void *context, enum wire_status_code status), void *context);
// The same for only the internal keys that begin with `head`.
void scan_begin_internal(struct upstream *upstream, struct bytes head, struct scan **handle,
                         void (*done)(void *context, enum wire_status_code status), void *context);
// Like scan_begin(), but `on_key` gets the keys instead of the mirror, and must not end the scan.
// The key was read at `min_revision` or later: the mirror had all events up to that revision when
// the page was requested. The scan reads only as much as scan_allow() allows.
typedef void scan_key_fn(void *context, const struct record *record, uint64_t min_revision);
void scan_begin_paced(struct upstream *upstream, struct scan **handle, scan_key_fn *on_key,
                      void (*done)(void *context, enum wire_status_code status), void *context);
// Allows `more` further frames. A page may overdraw them. The scan saves up at most `most`.
void scan_allow(struct scan *scan, uint32_t more, uint32_t most);
void scan_abandon(struct scan **handle); // `done` is not called. *handle may be NULL

#endif
