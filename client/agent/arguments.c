// Checks the call of an agent, and finds its group. The sentences reach the users of every binding,
// so they name no field of C.
#include "extension.h"

#define NAME_OVERHEAD_BYTES 4u // of each of several names: see conclave_grant_options.more_names

struct call_review {
    conclave_agent_t *agent;
    struct agent_group *group; // NULL: nothing has chosen one yet
    enum conclave_status status;
    const char *reason;
};

// The first refusal counts. Returns `holds`.
static bool demand(struct call_review *review, bool holds, enum conclave_status status,
                   const char *reason) {
    if (holds || review->status != CONCLAVE_OK) return holds;
    review->status = status;
    review->reason = reason;
    return false;
}

static bool require(struct call_review *review, bool holds, const char *reason) {
    return demand(review, holds, CONCLAVE_BAD_REQUEST, reason);
}

// ---------------------------------------------------------------- texts

// The length of the character, or 0 if it is invalid or a zero (RFC 3629, section 4).
static size_t character_bytes(const uint8_t *text, size_t left) {
    if (text[0] < 0x80) return text[0] != 0;
    size_t bytes = text[0] < 0xe0 ? 2 : text[0] < 0xf0 ? 3 : 4;
    if (text[0] < 0xc2 || text[0] > 0xf4 || bytes > left) return 0;
    uint8_t least = text[0] == 0xe0 ? 0xa0 : text[0] == 0xf0 ? 0x90 : 0x80;
    uint8_t most = text[0] == 0xed ? 0x9f : text[0] == 0xf4 ? 0x8f : 0xbf;
    for (size_t i = 1; i < bytes; i++, least = 0x80, most = 0xbf) {
        if (text[i] < least || text[i] > most) return 0;
    }
    return bytes;
}

static bool is_text(struct conclave_bytes text) {
    size_t at = 0, bytes = 1;
    for (; at < text.length && bytes > 0; at += bytes)
        bytes = character_bytes((const uint8_t *)text.data + at, text.length - at);
    return bytes > 0;
}

static bool fits(struct conclave_bytes bytes, size_t least, size_t most) {
    return bytes.length >= least && bytes.length <= most && (bytes.data || bytes.length == 0);
}

static void check_value(struct call_review *review, struct conclave_bytes value, size_t most) {
    (void)require(review, value.data || value.length == 0, "A value is missing.");
    (void)demand(review, value.length <= most, CONCLAVE_TOO_LARGE,
                 most == CONCLAVE_LARGE_MAX ? "The value of a key has at most 1.5 MiB."
                                            : "This value may have at most 1,024 bytes.");
}

// ---------------------------------------------------------------- names and groups

static void join_group(struct call_review *review, struct agent_group *group) {
    (void)demand(review, !review->group || review->group == group, CONCLAVE_OTHER_GROUP,
                 "The names, locks and leases of one call must belong to one group: give their "
                 "names the same part in braces, such as {job7}/lock and {job7}/state.");
    review->group = group;
}

static struct agent_group *group_of(conclave_agent_t *agent, struct conclave_bytes name) {
    uint32_t groups = agent->group_count;
    return &agent->groups[groups > 1 ? conclave_group_of_bytes(name.data, name.length, groups) : 0];
}

static void join_group_of(struct call_review *review, struct conclave_bytes name) {
    join_group(review, group_of(review->agent, name));
}

static bool check_key(struct call_review *review, struct conclave_bytes name) {
    if (!require(review, fits(name, 1, CONCLAVE_NAME_MAX), "A name has 1 to 255 bytes."))
        return false;
    join_group_of(review, name);
    return true;
}

static void check_text(struct call_review *review, struct conclave_bytes text) {
    (void)require(review, review->agent->is_extended || is_text(text),
                  "Only the name of a key may have any bytes. Other names and notes must be UTF-8 "
                  "without a zero byte.");
}

static void check_name(struct call_review *review, struct conclave_bytes name) {
    if (check_key(review, name)) check_text(review, name);
}

static bool has_braces(struct conclave_bytes name) {
    const char *text = name.data, *open = name.length ? memchr(text, '{', name.length) : NULL;
    const char *close = open ? memchr(open, '}', name.length - (size_t)(open - text)) : NULL;
    return close && close > open + 1;
}

// A prefix, or one end of a range.
static bool check_bound(struct call_review *review, struct conclave_bytes bound) {
    if (!require(review, fits(bound, 0, CONCLAVE_NAME_MAX),
                 "A prefix, and each end of a range, has at most 255 bytes."))
        return false;
    if (review->agent->is_extended) return true; // the call names its group
    if (demand(review, review->agent->group_count == 1 || has_braces(bound), CONCLAVE_OTHER_GROUP,
               "This cluster has several groups, and this call works with only one: begin the "
               "prefix, or both ends of the range, with a part in braces, such as {job7}/."))
        join_group_of(review, bound);
    return true;
}

// An item that has ended is no wrong argument: the call fails later, with the reason.
static void check_item(struct call_review *review, uint64_t id,
                       enum conclave_agent_operation origin) {
    const struct agent_item *item = agent_item_find(review->agent, id);
    (void)require(review, !agent_item_is_foreign(review->agent, id),
                  "The lock or lease must be one of this client.");
    if (!item) return;
    (void)require(review, item->operation == origin, "This is not a lock, or not a lease.");
    join_group(review, item->group);
}

// ---------------------------------------------------------------- locks and leases

static void check_terms(struct call_review *review, const struct conclave_agent_call *call) {
    const struct agent_terms terms = agent_terms_of(call);
    (void)require(review,
                  terms.ttl_ms >= CONCLAVE_TTL_MS_MIN && terms.ttl_ms <= CONCLAVE_TTL_MS_MAX,
                  "The TTL of a lock or lease is 10 ms to 24 hours.");
    (void)require(review, terms.margin_ms <= terms.ttl_ms / 2,
                  "The margin is at most half the TTL.");
    (void)require(review, terms.delay_ms <= CONCLAVE_DELAY_MS_MAX,
                  "The delay is at most one minute.");
    if (require(review, fits(terms.note, 0, CONCLAVE_NOTE_MAX), "A note has at most 255 bytes."))
        check_text(review, terms.note);
}

static bool has_terms(const struct conclave_agent_call *call) {
    return call->ttl_ms || call->margin_ms || call->delay_ms || call->note.length;
}

static bool has_name_twice(const struct conclave_agent_call *call) {
    for (size_t i = 0; i < call->more_count; i++) {
        for (size_t k = 0; k < i; k++) {
            if (agent_bytes_equal(call->more_names[i], call->more_names[k])) return true;
        }
        if (agent_bytes_equal(call->more_names[i], call->name)) return true;
    }
    return false;
}

static void check_more_names(struct call_review *review, const struct conclave_agent_call *call) {
    size_t bytes = NAME_OVERHEAD_BYTES + call->name.length;
    if (!require(review,
                 call->kind == CONCLAVE_EXCLUSIVE && call->more_count < CONCLAVE_ALL_MAX &&
                     call->more_names,
                 "Only exclusive locks can be taken together, and at most 16."))
        return;
    for (size_t i = 0; i < call->more_count; i++) {
        check_name(review, call->more_names[i]);
        bytes += NAME_OVERHEAD_BYTES + call->more_names[i].length;
    }
    (void)demand(review, bytes <= CONCLAVE_VALUE_MAX, CONCLAVE_TOO_LARGE,
                 "Names that are taken together have at most 1,024 bytes, with 4 more for each.");
    if (review->status == CONCLAVE_OK)
        (void)require(review, !has_name_twice(call), "Names that are taken together must differ.");
}

static void check_acquire(struct call_review *review, const struct conclave_agent_call *call) {
    bool listens = call->keep_ms || call->flags & CONCLAVE_AGENT_TELL_WANTED;
    check_name(review, call->name);
    check_value(review, call->value, CONCLAVE_VALUE_MAX);
    check_terms(review, call);
    if (call->more_count > 0) check_more_names(review, call);
    if (call->lease) check_item(review, call->lease, CONCLAVE_AGENT_OPEN_LEASE);
    (void)require(review, !call->lease || !has_terms(call),
                  "A lock under a lease has the TTL, margin, delay and note of that lease.");
    (void)require(review, call->kind <= CONCLAVE_LEADERSHIP && call->policy <= CONCLAVE_PREEMPT,
                  "The kind of lock or the policy is unknown.");
    (void)require(review,
                  call->permits <= UINT16_MAX &&
                      (call->permits != 0) == (call->kind == CONCLAVE_PERMIT),
                  "A semaphore has 1 to 65,535 permits, and is not also shared.");
    (void)require(review, !listens || (call->kind <= CONCLAVE_SHARED && call->more_count == 0),
                  "Only one exclusive or shared lock can be kept, or hear that it is wanted.");
    (void)require(review,
                  call->kind == CONCLAVE_LEADERSHIP ||
                      !(call->policy || call->priority || call->value.length),
                  "Only a candidate has a policy, a priority and a value.");
}

static void check_release(struct call_review *review, const struct conclave_agent_call *call) {
    const struct agent_item *item = agent_item_find(review->agent, call->item);
    bool is_lease = item && item->operation == CONCLAVE_AGENT_OPEN_LEASE;
    check_item(review, call->item, is_lease ? CONCLAVE_AGENT_OPEN_LEASE : CONCLAVE_AGENT_ACQUIRE);
}

// ---------------------------------------------------------------- keys

// The keys of an extended agent name their leases by number.
static void check_lease_of_key(struct call_review *review, uint64_t lease) {
    if (lease && !review->agent->is_extended) check_item(review, lease, CONCLAVE_AGENT_OPEN_LEASE);
}

static void check_write(struct call_review *review, const struct conclave_agent_call *call) {
    bool compares = (call->flags & AGENT_COMPARISONS) != 0;
    uint64_t wanted = call->flags & CONCLAVE_AGENT_IF_REVISION ? call->revision : call->version;
    (void)check_key(review, call->name);
    check_value(review, call->value, CONCLAVE_LARGE_MAX);
    if (call->item) check_item(review, call->item, CONCLAVE_AGENT_ACQUIRE);
    check_lease_of_key(review, call->lease);
    (void)require(review, !call->lease || !call->ttl_ms, "A key has either a lease or a TTL.");
    (void)require(review, call->ttl_ms <= CONCLAVE_LONG_TTL_MS_MAX,
                  "The TTL of a key is at most 136 years.");
    (void)require(review, call->operation == CONCLAVE_AGENT_PUT || !(call->lease || call->ttl_ms),
                  "Only a put has a lease or a TTL.");
    (void)require(review, call->operation != CONCLAVE_AGENT_ADD || !compares,
                  "An add can't compare the key: use a transaction.");
    (void)require(review, call->operation == CONCLAVE_AGENT_PUT || !compares || wanted,
                  "A key that exists has a revision and a version of at least 1.");
    (void)require(review, (call->flags & AGENT_COMPARISONS) != AGENT_COMPARISONS,
                  "A write compares either the revision or the version.");
    if (!(call->flags & CONCLAVE_AGENT_SEQUENTIAL)) return;
    check_value(review, call->value, CONCLAVE_VALUE_MAX);
    (void)require(review,
                  call->name.length <= CONCLAVE_NAME_MAX - CONCLAVE_SEQUENTIAL_DIGITS &&
                      !(call->item || call->ttl_ms || compares),
                  "A sequential put takes a name of up to 235 bytes, and no option but a lease.");
}

static void check_token(struct call_review *review, uint64_t token) {
    (void)require(review, token != 0, "A token is never 0.");
}

static void check_step(struct call_review *review, const struct conclave_agent_step *step) {
    check_value(review, step->value, CONCLAVE_LARGE_MAX);
    if (step->kind == CONCLAVE_DO_DELETE_RANGE || step->kind == CONCLAVE_DO_DELETE_PREFIX)
        (void)require(review, step->name.length != 0 || step->value.length != 0,
                      "The prefix or range is empty, which selects all keys, so nothing was "
                      "deleted. If you mean that, use the action that deletes all keys.");
    if (step->kind == CONCLAVE_IF_GRANT) {
        (void)require(review, step->name.length == 0, "The fence of a grant has no name.");
        if (step->number || !review->agent->is_extended)
            check_item(review, step->number, CONCLAVE_AGENT_ACQUIRE);
    } else if (step->kind == CONCLAVE_IF_RANGE || step->kind == CONCLAVE_DO_DELETE_RANGE) {
        (void)check_bound(review, step->name);
        (void)check_bound(review, step->value);
    } else if (step->kind == CONCLAVE_DO_DELETE_PREFIX || step->kind == CONCLAVE_DO_DELETE_ALL) {
        (void)check_bound(review, step->name);
    } else if (handle_is_fence(step->kind)) {
        check_name(review, step->name);
        check_token(review, step->number);
    } else {
        (void)check_key(review, step->name);
    }
    if (step->kind == CONCLAVE_DO_PUT) check_lease_of_key(review, step->number);
}

static void check_steps(struct call_review *review, const struct conclave_agent_call *call) {
    size_t fences = 0, elses = 0;
    if (!require(review,
                 call->steps && call->step_count > 0 && call->step_count <= CONCLAVE_LONG_STEPS_MAX,
                 "A transaction has 1 to 8,192 conditions and actions."))
        return;
    for (size_t i = 0; i < call->step_count; i++) {
        check_step(review, &call->steps[i]);
        fences += handle_is_fence(call->steps[i].kind);
        elses += (call->steps[i].flags & CONCLAVE_STEP_ELSE) != 0;
    }
    (void)require(review,
                  call->operation == CONCLAVE_AGENT_TRANSACT ||
                      (fences <= CONCLAVE_FENCES_MAX && elses == 0),
                  "A commit has at most 32 fences, and no actions for a failure.");
}

static void check_list(struct call_review *review, const struct conclave_agent_call *call) {
    (void)check_bound(review, call->name);
    if (call->flags & CONCLAVE_AGENT_RANGE) (void)check_bound(review, call->value);
    (void)require(review, fits(call->after, 0, CONCLAVE_NAME_MAX), "A name has 1 to 255 bytes.");
}

static void check_watch(struct call_review *review, const struct conclave_agent_call *call) {
    bool has_name = call->flags & CONCLAVE_AGENT_PREFIX ? check_bound(review, call->name)
                                                        : check_key(review, call->name);
    if (has_name && call->space != CONCLAVE_SPACE_KEY) check_text(review, call->name);
    (void)require(review, call->space <= CONCLAVE_SPACE_DECISION, "The space is unknown.");
    (void)require(review,
                  !(call->flags & CONCLAVE_AGENT_PRESENT) ||
                      (call->space == CONCLAVE_SPACE_KEY && call->revision == 0),
                  "Only a watch of keys without a first revision can begin with those that exist. "
                  "To follow a leader, observe the election.");
}

// ---------------------------------------------------------------- the call

// A parked call is copied with all that it points to, so even unused fields must be sound.
static bool has_only_own_fields(const conclave_agent_t *agent,
                                const struct conclave_agent_call *call) {
    uint32_t operation = call->operation;
    bool has_steps = operation == CONCLAVE_AGENT_TRANSACT || operation == CONCLAVE_AGENT_COMMIT ||
                     (agent->is_extended &&
                      (operation == CONCLAVE_AGENT_PUT || operation == CONCLAVE_AGENT_DELETE));
    return fits(call->name, 0, SIZE_MAX) && fits(call->value, 0, SIZE_MAX) &&
           (operation == CONCLAVE_AGENT_LIST || call->after.length == 0) &&
           (operation == CONCLAVE_AGENT_ACQUIRE || call->more_count == 0) &&
           (operation != CONCLAVE_AGENT_OPEN_LEASE || call->value.length == 0) &&
           (has_steps || call->step_count == 0) &&
           call->reserved < (agent->is_extended ? agent->group_count : 1);
}

// The handle checks the rest.
static void check_extension(struct call_review *review, const struct conclave_agent_call *call) {
    bool has_text = call->operation != AGENT_REQUEST;
    (void)check_bound(review, call->name);
    if (has_text) (void)check_bound(review, call->value);
    if (call->operation == AGENT_REVOKE) check_item(review, call->item, CONCLAVE_AGENT_ACQUIRE);
}

static void check_operation(struct call_review *review, const struct conclave_agent_call *call) {
    switch (call->operation) {
    case CONCLAVE_AGENT_ACQUIRE:
        check_acquire(review, call);
        break;
    case CONCLAVE_AGENT_RELEASE:
        check_release(review, call);
        break;
    case CONCLAVE_AGENT_UPGRADE:
    case CONCLAVE_AGENT_DOWNGRADE:
    case CONCLAVE_AGENT_PROCLAIM:
        check_item(review, call->item, CONCLAVE_AGENT_ACQUIRE);
        check_value(review, call->value, CONCLAVE_VALUE_MAX);
        break;
    case CONCLAVE_AGENT_OPEN_LEASE:
        (void)check_key(review, call->name);
        check_terms(review, call);
        (void)require(review, !call->token || review->agent->is_extended, "A lease has no token.");
        break;
    case CONCLAVE_AGENT_CHECK:
        check_name(review, call->name);
        check_token(review, call->token);
        break;
    case CONCLAVE_AGENT_LEADER:
    case CONCLAVE_AGENT_OBSERVE:
    case CONCLAVE_AGENT_DECIDE:
    case CONCLAVE_AGENT_DECIDED:
        check_name(review, call->name);
        check_value(review, call->value, CONCLAVE_VALUE_MAX);
        break;
    case CONCLAVE_AGENT_GET:
    case CONCLAVE_AGENT_PUT:
    case CONCLAVE_AGENT_DELETE:
    case CONCLAVE_AGENT_ADD:
        check_write(review, call);
        if (call->step_count > 0) check_steps(review, call);
        break;
    case CONCLAVE_AGENT_LIST:
        check_list(review, call);
        break;
    case CONCLAVE_AGENT_TRANSACT:
    case CONCLAVE_AGENT_COMMIT:
        check_steps(review, call);
        break;
    case CONCLAVE_AGENT_WATCH:
        check_watch(review, call);
        break;
    default:
        if (require(review, review->agent->is_extended && agent_is_extension(call->operation),
                    "The operation is unknown."))
            check_extension(review, call);
    }
}

enum conclave_status agent_check_call(conclave_agent_t *agent,
                                      const struct conclave_agent_call *call,
                                      struct agent_group **group, const char **reason) {
    struct call_review review = {.agent = agent};
    if (require(&review, SIZED_FITS(call), SIZED_REFUSAL) &&
        require(&review, has_only_own_fields(agent, call),
                "The call has a field of another operation.") &&
        require(&review, handle_times_fit(call->wait_ms, call->keep_ms),
                "A time to wait or to keep is at most 24 hours, or for ever.")) {
        if (agent->is_extended) review.group = &agent->groups[call->reserved];
        check_operation(&review, call);
    }
    *group = review.group ? review.group : &agent->groups[0];
    *reason = review.reason;
    return review.status;
}

// A name and terms that match those of a kept lock have been checked before.
struct agent_group *agent_check_reuse(conclave_agent_t *agent,
                                      const struct conclave_agent_call *call) {
    bool is_kept_kind =
        call->operation == CONCLAVE_AGENT_ACQUIRE && call->keep_ms != 0 &&
        call->kind <= CONCLAVE_SHARED &&
        !(call->permits | call->more_count | call->policy | call->priority | call->value.length);
    bool is_sound = SIZED_FITS(call) && handle_times_fit(call->wait_ms, call->keep_ms) &&
                    fits(call->name, 1, CONCLAVE_NAME_MAX) &&
                    fits(call->note, 0, CONCLAVE_NOTE_MAX) && !(call->lease && has_terms(call));
    return is_kept_kind && is_sound ? group_of(agent, call->name) : NULL;
}
