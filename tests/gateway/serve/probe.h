// A small service for tests of the gateway's server. probe.c describes its methods.
#ifndef TESTS_PROBE_H
#define TESTS_PROBE_H

#include "serve/server.h"

extern const struct rpc_service probe_service;
extern unsigned probe_users; // calls that were admitted and not yet released

// Admits the calls with the token "later".
void probe_admit_waiting(void);
// Does one slice of a large response. False: there is none.
bool probe_work(void);

#endif
