/// @file
/// The C++17 client of Conclave. Include only this header.

/// @mainpage Conclave for C++
///
/// Locks, elections, keys, transactions and watches of a Conclave cluster.
///
/// @code
/// auto client = Conclave::Client::open();
/// if (!client) return fail(client.error());
/// auto lock = client->lock("backup");
/// if (!lock) return fail(lock.error());
/// while (lock->held() && work(lock->token())) continue;
/// @endcode
///
/// - Conclave::Client is for any number of threads. Conclave::PolledClient belongs to one thread,
///   and allocates no memory for a request. Conclave::Operations lists what both can do.
/// - Each call returns a Conclave::Result. No failure of a call is an exception.
/// - Conclave::Lock, Conclave::Leadership and Conclave::Lease are guards.
///
/// docs/guides/cpp.md has complete programs, and docs/reference/clients.md the rules that all
/// clients share.
#ifndef CONCLAVE_HPP
#define CONCLAVE_HPP

#if __cplusplus < 201703L
#error "<conclave.hpp> needs C++17 or later: compile with -std=c++17."
#endif

#include "conclave/cpp/client.hpp"
#include "conclave/cpp/polled_client.hpp"

// A program needs libconclave-dpdk only if it starts a port.
#if __has_include(<conclave/dpdk.h>)
#include "conclave/cpp/dpdk_port.hpp"
#endif

#endif
