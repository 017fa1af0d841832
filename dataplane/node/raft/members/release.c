// The release of this node, and whether the cluster may rise to its feature level.
//
// An operator can tell a node to *hold* the level, so that the cluster can still return to the older
// release. Nodes tell each other so in their hello exchanges, and one member that holds is enough.
// The level then rises only when an operator confirms the upgrade. Neither the hold nor the
// confirmation is in the log, where the older release would have to read it: the entry that raises
// the level is all that remains.
//
// No hold and no silent member keeps a cluster below FEATURE_LEVEL_OLDEST_SERVED. Only a running
// member that does not support that level does.
#include "membership_internal.h"

// A confirmation asks all members anew, because one may just have returned to the older release.
#define SURVEY_WAITS_NS SECOND_NS       // for their answers
#define SURVEY_LASTS_NS (3 * SECOND_NS) // then the next request begins another one

bool release_has_hold(const struct membership *membership) {
    return atomic_load_explicit(&membership->core->holds_level, memory_order_relaxed);
}

// A new cluster has no older release to return to.
static bool has_level_to_hold(const struct membership *membership) {
    bool is_new = membership->hello_exchange.first_start && machine_level(membership->machine) == 0;
    return machine_level(membership->machine) < FEATURE_LEVEL_NEWEST && !is_new;
}

struct wire_release membership_version(const struct membership *membership) {
    struct wire_release release = core_own_version();
    if (!release_has_hold(membership) || !has_level_to_hold(membership)) return release;
    release.flags = WIRE_RELEASE_HOLDS;
    release.level_allowed =
        (uint16_t)max_u32(machine_level(membership->machine), FEATURE_LEVEL_OLDEST_SERVED);
    return release;
}

bool membership_level_is_held(const struct membership *membership) {
    if (!has_level_to_hold(membership)) return false;
    if (release_has_hold(membership)) return true;
    EACH_MEMBER(membership->comms, raft_members(membership->raft), member, peer) {
        if (peer->hello.holds) return true;
    }
    return false;
}

// The highest level that all members support, or 0. A node that has been silent for a while may
// come back with an older release, so only recent answers count. On the first start of the cluster,
// all answers count.
static uint32_t common_level(const struct membership *membership) {
    uint32_t level = FEATURE_LEVEL_NEWEST;
    EACH_MEMBER(membership->comms, raft_members(membership->raft), member, peer) {
        if (membership->core->options.all_new && peer->hello.heard_ns == 0) continue;
        bool heard = membership->hello_exchange.first_start ? peer->hello.heard_ns != 0
                                                            : hello_is_fresh(membership, peer);
        if (!heard) return 0;
        level = min_u32(level, peer->hello.said.level);
    }
    return level;
}

uint16_t membership_find_too_old(const struct membership *membership) {
    EACH_MEMBER(membership->comms, raft_members(membership->raft), member, peer) {
        bool runs =
            hello_is_fresh(membership, peer) || !comms_peer_is_silent(membership->comms, peer);
        bool has_answered = peer->hello.said.nonce != 0;
        if (runs && has_answered && peer->hello.said.level < FEATURE_LEVEL_OLDEST_SERVED)
            return peer->id;
    }
    return 0;
}

// True: a member sends frames, but has not told its level yet.
static bool awaits_answer(const struct membership *membership) {
    EACH_MEMBER(membership->comms, raft_members(membership->raft), member, peer) {
        if (peer->hello.said.nonce == 0 && !comms_peer_is_silent(membership->comms, peer))
            return true;
    }
    return false;
}

uint32_t membership_allowed_level(const struct membership *membership) {
    uint32_t level = membership_level_is_held(membership) ? 0 : common_level(membership);
    if (level >= FEATURE_LEVEL_OLDEST_SERVED) return level;
    if (membership_find_too_old(membership) != 0 || awaits_answer(membership)) return 0;
    return FEATURE_LEVEL_OLDEST_SERVED;
}

static struct release_survey survey_members(struct membership *membership) {
    struct release_survey survey = {.lowest = FEATURE_LEVEL_NEWEST,
                                    .highest = FEATURE_LEVEL_NEWEST,
                                    .oldest = membership->core->options.id};
    EACH_MEMBER(membership->comms, raft_members(membership->raft), member, peer) {
        if (!hello_answered_since(membership, peer, membership->survey_ns)) {
            survey.silent = peer->id;
            continue;
        }
        survey.highest = max_u32(survey.highest, peer->hello.said.level);
        if (peer->hello.said.level >= survey.lowest) continue;
        survey.lowest = peer->hello.said.level;
        survey.oldest = peer->id;
    }
    return survey;
}

bool membership_survey(struct membership *membership, struct release_survey *survey) {
    uint64_t now_ns = membership->core->now_ns;
    if (membership->survey_ns == 0 || now_ns - membership->survey_ns > SURVEY_LASTS_NS)
        membership->survey_ns = now_ns;
    *survey = survey_members(membership);
    if (survey->silent != 0 && now_ns - membership->survey_ns < SURVEY_WAITS_NS) return false;
    membership->survey_ns = 0;
    return true;
}
