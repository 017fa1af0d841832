// Lists and changes the members of a cluster. See conclave/admin.h.
#include "members.h"

#include <conclave/admin.h>

#include "blocking.h"

static_assert(CONCLAVE_MEMBERS_MAX == WIRE_MEMBERS_MAX && CONCLAVE_VOTERS_MAX == WIRE_VOTERS_MAX &&
                  CONCLAVE_RANK_MAX == WIRE_RANK_MAX &&
                  (int)CONCLAVE_GOAL_GONE == (int)WIRE_GOAL_GONE &&
                  (int)CONCLAVE_MEMBER_LEAD == (int)WIRE_CHANGE_LEAD &&
                  (int)CONCLAVE_MEMBER_CATCHES_UP == (int)WIRE_PROGRESS_CATCHES_UP,
              "the same numbers");

static enum conclave_status ask_for_list(conclave_t *handle, struct wire_member_list *list) {
    struct engine_result result = blocking_request(
        handle, &(struct engine_call){.op = WIRE_OP_MEMBER_CHANGE}, list, sizeof *list);
    if (result.status != WIRE_OK) return (enum conclave_status)result.status;
    bool sound = result.value_length >= sizeof *list &&
                 members_are_sound(&list->members, sizeof list->members);
    return sound ? CONCLAVE_OK : CONCLAVE_BAD_REQUEST;
}

enum conclave_status conclave_member_list(conclave_t *handle, struct conclave_members *members) {
    struct wire_member_list list;
    enum conclave_status status = ask_for_list(handle, &list);
    if (status != CONCLAVE_OK) return status;
    *members = (struct conclave_members){.version = list.members.version,
                                         .retired = list.members.retired,
                                         .count = list.members.count};
    for (uint32_t i = 0; i < members->count; i++) {
        const struct wire_member *from = &list.members.list[i];
        members->list[i] =
            (struct conclave_member){.id = from->id,
                                     .successor = from->successor,
                                     .votes = member_votes(from),
                                     .at_old_address = list.at_old_address >> i & 1,
                                     .goal = (enum conclave_member_goal)from->goal,
                                     .state = (enum conclave_member_state)list.progress[i].state,
                                     .behind = list.progress[i].behind};
        if (from->port != 0)
            endpoint_text(endpoint_of_node(from->ip, from->port), members->list[i].address);
    }
    return CONCLAVE_OK;
}

enum conclave_status conclave_member_ranks(conclave_t *handle, struct conclave_ranks *ranks) {
    static const char *const texts[WIRE_OBSTACLE_TIME] = {
        [WIRE_OBSTACLE_NONE] = "",
        [WIRE_OBSTACLE_ABSENT] = "the node to work",
        [WIRE_OBSTACLE_VOTE] = "the node to be a voter",
        [WIRE_OBSTACLE_DISK] = "room on its disk",
        [WIRE_OBSTACLE_LINKS] = "sound links to all voters",
        [WIRE_OBSTACLE_LAG] = "the node to keep up",
        [WIRE_OBSTACLE_OPERATOR] = "the next election, because of 'member lead'",
        [WIRE_OBSTACLE_COPY] = "the end of a backup or snapshot"};
    struct wire_member_list list;
    enum conclave_status status = ask_for_list(handle, &list);
    if (status != CONCLAVE_OK) return status;
    *ranks = (struct conclave_ranks){0};
    for (uint32_t i = 0; i < list.members.count; i++) {
        const struct wire_precedence *from = &list.precedence[i];
        if (from->rank == 0) continue;
        struct conclave_rank *to = &ranks->list[ranks->count++];
        *to = (struct conclave_rank){.id = list.members.list[i].id, .rank = from->rank};
        if (from->obstacle == WIRE_OBSTACLE_TIME)
            (void)snprintf(to->waits_for, sizeof to->waits_for, "%u s of good health",
                           from->wait_s);
        else
            (void)snprintf(to->waits_for, sizeof to->waits_for, "%s",
                           from->obstacle < WIRE_OBSTACLE_TIME ? texts[from->obstacle]
                                                               : "the leader");
    }
    return CONCLAVE_OK;
}

// Continues the sentence in `error` with the lowest id that a new member can have.
static void suggest_id(conclave_t *handle, char *error) {
    struct wire_member_list list;
    size_t used = strlen(error), room = CONCLAVE_ERROR_BYTES - used;
    if (ask_for_list(handle, &list) != CONCLAVE_OK) {
        (void)snprintf(error + used, room, ": choose a higher id.");
        return;
    }
    uint16_t id = members_lowest_free_id(&list.members);
    if (id != 0)
        (void)snprintf(error + used, room, ": the lowest id for a new node is %u.", id);
    else
        (void)snprintf(error + used, room,
                       ": no id is left, so restore a backup into a cluster with lower ids.");
}

// False: the new node does not replace another member than the one in this request.
static bool explain_other_replacement(conclave_t *handle,
                                      const struct conclave_member_request *change, char *error) {
    struct wire_member_list list;
    if (change->old == 0 || ask_for_list(handle, &list) != CONCLAVE_OK) return false;
    uint16_t replaced = 0;
    for (uint32_t i = 0; i < list.members.count; i++) {
        const struct wire_member *member = &list.members.list[i];
        if (member->successor != change->id) continue;
        if (member->id == change->old) return false;
        replaced = member->id;
    }
    if (replaced == 0) return false;
    (void)snprintf(error, CONCLAVE_ERROR_BYTES,
                   "Node %u is already replacing node %u. To cancel that, run 'conclave member "
                   "remove %u'. Then repeat this command, with a new id if node %u has run.",
                   change->id, replaced, change->id, change->id);
    return true;
}

static void explain_refusal(conclave_t *handle, const struct conclave_member_request *change,
                            uint16_t refusal, char *error) {
    static const char *const texts[] = {
        [WIRE_REFUSAL_NO_MEMBER] = "is not a member: see 'conclave member list'",
        [WIRE_REFUSAL_ID_IN_USE] =
            "is a member already, with another address or role. To correct "
            "its address, use 'conclave member move'. Otherwise choose another id",
        [WIRE_REFUSAL_ID_RETIRED] =
            "cannot be added, because a new id must be higher than those of all former members",
        [WIRE_REFUSAL_ADDRESS] = "cannot have this address, because another member has it, or the "
                                 "ports of its groups do not fit: choose another port",
        [WIRE_REFUSAL_MEMBERS] =
            "cannot be added, because a cluster has at most 15 members: remove one first",
        [WIRE_REFUSAL_VOTERS] = "cannot vote, because a cluster has at most 9 voters: remove one "
                                "first, or keep the node as a learner",
        [WIRE_REFUSAL_LAST_VOTER] =
            "is the last voter, and cannot be removed: add another one first",
        [WIRE_REFUSAL_LEAVING] = "is already leaving the cluster. To correct a replacement, "
                                 "replace or remove the new node: see 'conclave member list'",
        [WIRE_REFUSAL_MAJORITY] = "cannot be removed, because too few of the other voters work, "
                                  "and the cluster would stop: start them or remove them first",
        [WIRE_REFUSAL_CANNOT_LEAD] =
            "cannot lead, because it is not a voter that works: see 'conclave member list'",
    };
    if (refusal == WIRE_REFUSAL_ID_IN_USE && explain_other_replacement(handle, change, error))
        return;
    bool known = refusal < sizeof texts / sizeof *texts && texts[refusal];
    bool about_old =
        change->old != 0 && (refusal == WIRE_REFUSAL_NO_MEMBER || refusal == WIRE_REFUSAL_LEAVING);
    bool needs_id = refusal == WIRE_REFUSAL_ID_IN_USE || refusal == WIRE_REFUSAL_ID_RETIRED;
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "Node %u %s%s",
                   (unsigned)(about_old ? change->old : change->id),
                   known ? texts[refusal] : "cannot be changed in this way", needs_id ? "" : ".");
    if (needs_id) suggest_id(handle, error);
}

static enum conclave_status send_change(conclave_t *handle, uint8_t mode,
                                        const struct wire_member_change *value,
                                        const struct conclave_member_request *change, char *error) {
    struct engine_call call = {.op = WIRE_OP_MEMBER_CHANGE,
                               .mode = mode,
                               .value = value,
                               .value_length = sizeof *value,
                               .version = change->version};
    struct engine_result result = blocking_request(handle, &call, NULL, 0);
    if (result.status == WIRE_MISMATCH) explain_refusal(handle, change, result.detail, error);
    return (enum conclave_status)result.status;
}

enum conclave_status conclave_member_rank(conclave_t *handle, uint16_t id, uint32_t rank,
                                          uint64_t version, char error[CONCLAVE_ERROR_BYTES]) {
    const struct wire_member_change value = {.id = id, .rank = (uint16_t)rank};
    const struct conclave_member_request change = {.id = id, .version = version};
    error[0] = 0;
    if (rank > CONCLAVE_RANK_MAX) return blocking_refuse(CONCLAVE_BAD_REQUEST);
    return send_change(handle, WIRE_CHANGE_RANK, &value, &change, error);
}

enum conclave_status conclave_member_change(conclave_t *handle,
                                            const struct conclave_member_request *change,
                                            char error[CONCLAVE_ERROR_BYTES]) {
    struct wire_member_change value = {.id = change->id,
                                       .old = change->old,
                                       .flags = (change->learner ? WIRE_CHANGE_LEARNER : 0) |
                                                (change->force ? WIRE_CHANGE_FORCE : 0)};
    uint64_t endpoint;
    error[0] = 0;
    if (!SIZED_FITS(change) || change->action < CONCLAVE_MEMBER_ADD ||
        change->action > CONCLAVE_MEMBER_LEAD)
        return blocking_refuse(CONCLAVE_BAD_REQUEST);
    if (change->address) {
        if (!endpoints_parse_one(change->address, handle->endpoints.timeout_ns, &endpoint, error))
            return blocking_refuse(CONCLAVE_BAD_REQUEST);
        (void)endpoint_ip(endpoint, value.ip);
        value.port = (uint16_t)endpoint;
    }
    return send_change(handle, (uint8_t)change->action, &value, change, error);
}
