// The Byzantine mode: requests go to all nodes, and an answer counts when enough of them give it.
// The rest of the engine sees one node that never lies and always leads.
//
//   replies from the log, events, backups   f + 1 equal answers, so one is from a correct node
//   refusals before the log                 a quorum, because a correct node may be behind
//   watches                                 the events that f + 1 nodes report, see agree_watch.c
//                                           and, for answers of several frames, agree_feed.c
//   status, counters                        a single answer, which is only that node's word
//
// The caller must have proved the source of each frame.
#ifndef CONCLAVE_CLIENT_AGREE_H
#define CONCLAVE_CLIENT_AGREE_H

#include "byzantine.h"

struct engine_requests;
struct engine_request;
struct engine_datagram;

#define AGREE_EVENTS 1024u // events of one node that wait for the other nodes' copies

struct agree_value {
    _Alignas(8) uint8_t bytes[WIRE_ANSWER_MAX];
};

struct agreement {
    // For each request and voter. Most replies have no value, so those pages stay unused.
    struct wire_reply *replies;
    struct agree_value *values;
    struct wire_event *events;
    uint32_t length; // of the frame that is being sent to all nodes; 0: there is none
    uint32_t next;   // the endpoint that gets its next copy
    uint32_t probed; // counts the probes, which go round robin
    struct agreed {
        struct wire_reply reply;
        struct agree_value value;
    } * agreed;
    // WIRE_FEED_FRAMES_MAX frames of watches, which wait for the other nodes' copies.
    struct agreed *frames;
    struct frame_owner {
        const struct engine_request *request; // NULL: the frame was never used
        uint64_t order;
    } * frame_owners;
};

struct ballot { // the replies to one request, by voter
    struct wire_reply *replies;
    struct agree_value *values;
    const uint16_t *ids;
    uint32_t voters;              // a bit for each voter that has replied
    uint32_t weak_quorum, quorum; // numbers of voters; the weak quorum is f + 1
};

#define EACH_VOTER_IN(voters, voter)                                                               \
    for (uint32_t rest_##voter = (voters), voter;                                                  \
         rest_##voter != 0 && (voter = (uint32_t)__builtin_ctz(rest_##voter), true);               \
         rest_##voter &= rest_##voter - 1)

// Takes a reply or an event from *endpoint. Returns the message that enough nodes now agree on, or
// NULL. Sets *endpoint to the endpoint from which the engine expects that message.
const struct wire_head *agree_take(struct engine_requests *requests, uint32_t *endpoint,
                                   const struct wire_head *head);
// Fills in the next copy of requests.frame. False: all nodes have their copy.
bool agree_send(struct engine_requests *requests, struct engine_datagram *datagram);
bool agree_path_is_narrow(const struct engine_requests *requests); // small MTU to any node
uint32_t agree_frames_max(const struct engine_requests *requests); // of all watches, from one node

// Counts a vote. True: agreement.agreed has the answer.
bool agree_take_reply(struct engine_requests *requests, struct engine_request *request,
                      uint32_t voter, const struct wire_reply *reply);
// Takes a reply to a FEED that allows several frames, and gives the engine all that is now agreed.
void agree_take_frame(struct engine_requests *requests, struct engine_request *request,
                      uint32_t voter, const struct wire_reply *reply);

struct ballot ballot_of(const struct engine_requests *requests,
                        const struct engine_request *request);
void ballot_copy(const struct ballot *ballot, uint32_t voter, struct agreed *agreed);
uint32_t ballot_voters_with(const struct ballot *ballot,
                            enum wire_status_code status); // a bit for each
// Combines a quorum of answers to a watch, of which no f + 1 are equal. False: it needs more.
bool agree_on_watch(const struct ballot *ballot, const struct wire_request *question,
                    struct agreed *agreed);
// The answer to a question about the past lists *moments*: revisions with their ages. This reduces
// it to the one at which the watch starts.
void agree_reduce_moments(struct wire_reply *reply, struct agree_value *value, uint64_t ago_ns);

#endif
