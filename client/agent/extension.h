// What an *extended* agent offers beyond conclave/agent.h. Python's package has such agents,
// because it offers most of the C library, and shows programs the leases of their locks. This
// interface is not released: only that package links extension.c.
//
// An extended agent is shared, and differs from others like this:
//
//   - Its completions go to a queue of the caller, which may serve several agents.
//   - Each lock that is not kept has a sole lease. The lease returns to the pool with the release,
//     unless it was *separated*. Then it ends with its lock, and the release waits for that.
//   - `reserved` of a call is its group, so prefixes and ranges need no part in braces.
//   - The lease of a put is a number of the cluster, and not an item.
//   - Names and notes need not be UTF-8. The caller keeps zero bytes out of them.
//
// These operations take further fields:
//
//   OPEN_LEASE   token: a lease to adopt, instead of a new one
//   GET          CONCLAVE_AGENT_NO_VALUES, AGENT_READ_DEADLINE
//   LIST         permits: the most keys
//   PUT          AGENT_IF_EXISTS
//   PUT, DELETE  steps: fences. With CONCLAVE_STALE_TOKEN, result.count is the index of one
//   TRANSACT     reserved[0] of a put: its tag. IF_GRANT with the item 0 never holds
#ifndef CONCLAVE_CLIENT_AGENT_EXTENSION_H
#define CONCLAVE_CLIENT_AGENT_EXTENSION_H

#include "agent_parts.h"

#define AGENT_READ_DEADLINE (1u << 16) // CONCLAVE_READ_DEADLINE
#define AGENT_IF_EXISTS     (1u << 17) // CONCLAVE_PUT_REPLACE

enum agent_extended_operation {
    // conclave_call(), but no acquire. `kind` is its operation, `policy` its mode, and `permits`
    // its count. name, value, space, lease, token and addend keep their names.
    AGENT_REQUEST = 128,
    AGENT_DECISIONS, // name, value (after this name), permits [NO_VALUES] (conclave_decisions)
    AGENT_PLACES,    // name, space, token (the page) (conclave_places)
    AGENT_LEASES,    // token (the page) (conclave_lease_list)
    AGENT_TIME,      // (conclave_time)
    AGENT_DESCRIBE,  // lease (a number), value (the note) (conclave_lease_describe)
    AGENT_REVOKE,    // item: ends a grant and its keys in one step, by closing its sole lease
};

static inline bool agent_is_extension(uint32_t operation) {
    return operation >= AGENT_REQUEST && operation <= AGENT_REVOKE;
}

// ---- pool.c
struct agent_lease *agent_pool_find_open(struct agent_group *group, uint64_t number); // or NULL
// A sole lease leaves the pool, and is revoked when it has no user. Others stay as they are.
void agent_pool_separate(struct agent_lease *lease);
void agent_pool_forget(struct agent_lease *lease); // stops renewing it, and does not revoke it
void agent_pool_trim(struct agent_group *group);

// ---- extension.c
// Any thread may call these, also beside conclave_agent_close() and in a child of fork(). They then
// do nothing, and return 0. So Python needs no mutex, which a signal handler could find locked.

// conclave_agent_open(). `program` is the name that its leases show, or NULL.
enum conclave_status conclave_python_open(const struct conclave_agent_options *options,
                                          conclave_queue_t *queue, const char *program,
                                          conclave_agent_t **agent, char *error);
void conclave_python_free(conclave_agent_t *agent); // conclave_agent_free(); the queue remains
uint32_t conclave_python_groups(const conclave_agent_t *agent);

// A call with room for what it returns. An exception in Python can lose a function's result, but
// not these.
struct conclave_python_call {
    struct conclave_agent_call call;
    struct conclave_receipt receipt;
    const struct conclave_result *result;
};
// conclave_agent_run(). If an acquire or a release has succeeded, it instead returns
// CONCLAVE_PYTHON_DONE and sets receipt.token, because Python needs long to read a whole result.
#define CONCLAVE_PYTHON_DONE (-1)
int conclave_python_run(conclave_agent_t *agent, struct conclave_python_call *call,
                        uint32_t wait_ms);
enum conclave_status conclave_python_reuse(conclave_agent_t *agent,
                                           struct conclave_python_call *call);
// Takes a completion, unless *next still has one. A result would be lost if ctypes had no memory to
// wrap it.
void conclave_python_take(conclave_queue_t *queue, uint64_t wait_ms,
                          const struct conclave_completion **next);

// Separates the lease of an item, and returns its number. 0: the item holds nothing.
uint64_t conclave_python_lease(conclave_agent_t *agent, uint64_t item);
// Separates the lease with this number, if the agent has it.
void conclave_python_separate(conclave_agent_t *agent, uint32_t group, uint64_t lease);
// As conclave_agent_end(), but what the item holds stays at the cluster until its lease expires.
enum conclave_status conclave_python_detach(conclave_agent_t *agent, uint64_t item);
// The index of the name that a grant with several names has lost.
uint32_t conclave_python_lost_name(conclave_agent_t *agent, uint64_t item);

// Call this twice a second. It revokes the leases whose kept locks have all gone back, and the idle
// ones that a burst of locks has left.
void conclave_python_trim(conclave_agent_t *agent);
void conclave_python_revoke_idle(conclave_agent_t *agent); // all, and so the unused kept locks too

uint64_t conclave_python_kept(conclave_agent_t *agent, uint32_t group, const char *name,
                              uint64_t lease); // conclave_lock_kept()
// conclave_problem(). It leaves `text` as it is if there is none.
void conclave_python_problem(conclave_agent_t *agent, uint32_t group,
                             char text[CONCLAVE_MESSAGE_BYTES]);

#endif
