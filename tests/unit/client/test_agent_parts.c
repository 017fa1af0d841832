// Parts of an agent, with answers that `conclave dev` does not give. The test plays the library.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent_parts.h"

#define QUOTA 2u

static struct agent_lease leases[QUOTA + 2];
static conclave_agent_t agent = {.leases_max = QUOTA + 2};
static struct agent_group group = {.agent = &agent, .leases = leases};
static struct {
    conclave_done_fn done; // of the lease that is opening
    void *context;
    uint32_t leases;
    enum conclave_status told;
} played;

enum conclave_status conclave_lease_open_start(conclave_t *handle,
                                               const struct conclave_lease_options *options,
                                               conclave_done_fn done, void *context) {
    played.done = done;
    played.context = context;
    return CONCLAVE_OK;
}

enum conclave_status conclave_lease_adopt_start(conclave_t *handle, uint64_t lease,
                                                const struct conclave_lease_options *options,
                                                conclave_done_fn done, void *context) {
    return conclave_lease_open_start(handle, options, done, context);
}

enum conclave_status conclave_lease_close_start(conclave_t *handle, uint64_t lease,
                                                conclave_done_fn done, void *context) {
    played.leases--;
    return CONCLAVE_OK;
}

enum conclave_status conclave_lease_forget(conclave_t *handle, uint64_t lease) {
    fail();
    return CONCLAVE_OK;
}

uint32_t conclave_lease_locks(const conclave_t *handle, uint64_t lease) {
    return 0;
}

void agent_hold_lose(struct agent_item *item, enum conclave_status reason) {
    fail();
}

void agent_hold_proceed(struct agent_item *item, const struct conclave_result *lease) {
    played.told = lease->status;
}

static struct agent_lease *open_lease(enum conclave_status expected) {
    struct agent_item waiter = {0};
    struct agent_lease *lease = agent_pool_open(&group, &(struct agent_terms){0}, true, NULL);
    agent_pool_use(lease);
    list_append(&lease->waiters, &waiter.link);
    while (waiter.link.list) {
        bool fits = played.leases < QUOTA;
        played.leases += fits;
        played.done(played.context, &(struct conclave_result){fits ? CONCLAVE_OK : CONCLAVE_FULL});
    }
    assert_int_equal(played.told, expected);
    return lease;
}

static void an_idle_lease_makes_room_in_the_quota(void **state) {
    (void)open_lease(CONCLAVE_OK);
    agent_pool_leave(open_lease(CONCLAVE_OK));
    (void)open_lease(CONCLAVE_OK);
    (void)open_lease(CONCLAVE_FULL);
}

static void only_a_fence_fails_as_a_loss(void **state) {
    struct agent_item commit = {.operation = CONCLAVE_AGENT_COMMIT,
                                .fences = {.count = 2, .steps = {0, 2}}};
    for (uint32_t step = 0; step < 3; step++) {
        struct conclave_result result = {.step = step};
        agent_adapt_result(&commit, &result);
        assert_int_equal(result.status, step == 1 ? CONCLAVE_CONFLICT : CONCLAVE_STALE_TOKEN);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_lease_makes_room_in_the_quota),
        cmocka_unit_test(only_a_fence_fails_as_a_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
