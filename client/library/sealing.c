// See sealing.h.
#include "sealing.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base.h"
#include "key_text.h"
#include "passes.h"
#include "search.h"
#include "tickets.h"
#include "wire.h"

// Between two looks at the file: usually, and while the credentials in use are of no use.
#define LOOK_NS      SECOND_NS
#define LOOK_SOON_NS (50 * MS_NS)
#define IDLE_NS      (3 * SECOND_NS) // after the engine's last frame, nothing more is done for it
// Operations do not fail for this long after the ticket has ended, or while the file may be half written.
#define GRACE_NS (2 * SECOND_NS)
// The longest pause between searches that fail: while operations wait for a ticket, and otherwise.
#define REST_NS         SECOND_NS
#define PATIENT_REST_NS (30 * SECOND_NS)

#define NO_HANDSHAKE                                                                               \
    "No node has answered the handshake: check that the nodes run and that the endpoints are "     \
    "right. If the "                                                                               \
    "cluster is open, use it without credentials."
#define FOREIGN "An endpoint belongs to another cluster or group than the options name: check them."

struct file_version {
    uint64_t device, inode, bytes;
    struct timespec changed;
};

struct sealing {
    struct transport *transport;
    struct engine *engine;
    uint64_t now_ns;
    uint64_t needed_ns; // when the engine last sent a frame
    uint64_t review_ns; // the first frame from this time on calls review()
    uint64_t looked_ns; // at the file
    uint64_t ended_ns;  // when the last ticket was dropped. 0: never
    uint64_t grace_ns;  // until then, a failed search ends no operation
    uint64_t refuser;   // the node that the search is for. 0: it is for all
    uint64_t foreign;   // dropped frames, when the last one arrived
    uint32_t group;     // whose node has issued the last ticket
    bool broke_train;   // the last datagram of the engine is not the last one that was sent
    bool sent;          // a datagram of its own, since the last flush()
    bool refused;       // a search has failed, and nothing else works
    bool replaced;      // the file has changed since the last ticket
    bool renamed;       // it is now another identity's
    char *path;
    struct file_version version;
    struct identity identity;                // of the tickets
    char failure[SEARCH_FAILURE_BYTES + 80]; // of a file that was to replace revoked credentials
    struct search search;
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct tickets tickets;
    struct handshake_user user;
    uint8_t user_bytes[HANDSHAKE_USER_MAX];
    bool bft; // then `passes` takes the place of `search` and `tickets`, but for its dialer
    struct passes passes;
};

static void transmit(struct sealing *sealing, const struct engine_datagram *datagram) {
    sealing->transport->ops->send(sealing->transport, sealing->now_ns, datagram);
}

static void send_control(void *context, uint64_t to, const void *bytes, uint32_t length) {
    struct sealing *sealing = context;
    transmit(sealing, &(struct engine_datagram){.endpoint = to, .length = length, .bytes = bytes});
    sealing->broke_train = sealing->sent = true;
}

static void flush(struct sealing *sealing) {
    if (sealing->sent) sealing->transport->ops->flush(sealing->transport, sealing->now_ns);
    sealing->sent = false;
}

// ---------------------------------------------------------------- the file

// A file that is missing for a moment has not changed.
static bool note_version(struct sealing *sealing) {
    struct stat status;
    if (key_text_stat(sealing->path, &status) != 0 || !S_ISREG(status.st_mode)) return false;
    const struct file_version version = {status.st_dev, status.st_ino, (uint64_t)status.st_size,
                                         status.st_ctim},
                              *old = &sealing->version;
    bool same = version.device == old->device && version.inode == old->inode &&
                version.bytes == old->bytes && version.changed.tv_sec == old->changed.tv_sec &&
                version.changed.tv_nsec == old->changed.tv_nsec;
    sealing->version = version;
    return !same;
}

static bool look_at_file(struct sealing *sealing) {
    sealing->looked_ns = sealing->now_ns;
    if (!note_version(sealing)) return false;
    search_forget(&sealing->search);
    engine_set_renewing(sealing->engine, true);
    sealing->grace_ns = sealing->now_ns + GRACE_NS;
    sealing->replaced = true;
    sealing->renamed = false;
    sealing->failure[0] = 0;
    if (sealing->bft) passes_renew(&sealing->passes, sealing->now_ns);
    return true;
}

// ---------------------------------------------------------------- getting tickets

static bool cannot_send(const struct sealing *sealing) {
    if (sealing->bft) return passes_are_refused(&sealing->passes);
    return !tickets_exist(&sealing->tickets) && !sealing->tickets.dialer.accepts_open;
}

static bool is_stuck(const struct sealing *sealing) {
    return engine_is_revoked(sealing->engine) || cannot_send(sealing);
}

static bool must_renew(const struct sealing *sealing) {
    return sealing->now_ns >= tickets_renew_ns(&sealing->tickets) ||
           (sealing->replaced && engine_is_revoked(sealing->engine));
}

// A failure can be forged, so it ends operations only while nothing else works.
static void on_given_up(struct sealing *sealing) {
    sealing->refuser = 0;
    if (look_at_file(sealing)) return;
    engine_set_renewing(sealing->engine, false);
    if (sealing->replaced)
        (void)snprintf(sealing->failure, sizeof sealing->failure,
                       "The credentials in use were revoked, and the new file does not work. %s",
                       sealing->search.failure);
    sealing->refused = cannot_send(sealing) && sealing->now_ns >= sealing->grace_ns;
}

static void seek_ticket(struct sealing *sealing, uint64_t node) {
    bool waits = !tickets_exist(&sealing->tickets) || sealing->refuser != 0;
    search_begin(&sealing->search, sealing->now_ns, node, waits ? REST_NS : PATIENT_REST_NS);
    if (search_tick(&sealing->search, sealing->now_ns) == SEARCH_GIVES_UP) on_given_up(sealing);
}

static void drop_ended_tickets(struct sealing *sealing) {
    uint64_t end_ns = sealing->tickets.end_ns;
    if (!tickets_exist(&sealing->tickets) || sealing->now_ns < end_ns) return;
    tickets_forget(&sealing->tickets);
    sealing->ended_ns = sealing->now_ns;
    sealing->grace_ns = max_u64(sealing->grace_ns, end_ns + GRACE_NS);
    if (sealing->search.handshake.id == 0) search_stop(&sealing->search); // it rests too long
}

// A handle learns its group from the first one. Nodes with certificates have other ticket keys in each group.
static void follow_group(struct sealing *sealing) {
    if (sealing->group == engine_group(sealing->engine) || sealing->tickets.issuers[0] == 0) return;
    sealing->group = engine_group(sealing->engine);
    sealing_leave(sealing, sealing->now_ns);
    tickets_forget(&sealing->tickets);
}

static void review_passes(struct sealing *sealing) {
    uint64_t now_ns = sealing->now_ns;
    if (now_ns - sealing->looked_ns >= LOOK_SOON_NS) (void)look_at_file(sealing);
    passes_tick(&sealing->passes, now_ns);
    sealing->ended_ns = sealing->passes.valid_ns;
    if (sealing->ended_ns != 0 && !cannot_send(sealing))
        sealing->grace_ns = max_u64(sealing->grace_ns, sealing->ended_ns + GRACE_NS);
    sealing->refused = cannot_send(sealing) && now_ns >= sealing->grace_ns;
    if (sealing->refused) passes_rest(&sealing->passes);
    sealing->review_ns = is_stuck(sealing) ? now_ns : now_ns + LOOK_NS;
}

// The leader's ticket is the one that most nodes accept.
static void review(struct sealing *sealing) {
    const struct tickets *tickets = &sealing->tickets;
    uint64_t now_ns = sealing->now_ns;
    if (sealing->bft) {
        review_passes(sealing);
        return;
    }
    drop_ended_tickets(sealing);
    follow_group(sealing);
    if (now_ns - sealing->looked_ns >= LOOK_SOON_NS) (void)look_at_file(sealing);
    if (must_renew(sealing) || (sealing->replaced && !sealing->renamed))
        seek_ticket(sealing, engine_leader(sealing->engine));
    bool unsettled = is_stuck(sealing) || engine_groups(sealing->engine) == 0;
    sealing->review_ns = unsettled ? now_ns : now_ns + LOOK_NS;
    if (tickets_exist(tickets))
        sealing->review_ns = min_u64(
            sealing->review_ns, now_ns < tickets->renew_ns ? tickets->renew_ns : tickets->end_ns);
}

// Sessions and leases belong to an identity, so the handle begins anew, as it does after fork().
static void change_identity(struct sealing *sealing) {
    uint64_t seed;
    sealing_leave(sealing, sealing->now_ns);
    tickets_forget(&sealing->tickets);
    cipher_draw(sealing->search.handshake.random, &seed, sizeof seed);
    engine_forked(sealing->engine, sealing->now_ns, seed);
}

// A file with another name may be a mistake. It costs the leases, so it is used only when it must be.
static void take_ticket(struct sealing *sealing, const struct handshake_end *end) {
    struct tickets *tickets = &sealing->tickets;
    bool first = tickets->newest == 0, due = must_renew(sealing);
    bool renamed = !first && (end->identity.name_length != sealing->identity.name_length ||
                              memcmp(end->identity.name, sealing->identity.name,
                                     end->identity.name_length) != 0);
    sealing->renamed = renamed && !due && sealing->refuser == 0;
    if (sealing->renamed) return;
    if (renamed) change_identity(sealing);
    bool replaced = sealing->replaced || renamed;
    tickets->replacements += replaced && !first;
    if (cannot_send(sealing)) engine_can_send_again(sealing->engine, sealing->now_ns);
    tickets_add(tickets, sealing->now_ns, end, due || replaced ? 0 : sealing->refuser);
    if (replaced && !first) engine_credentials_replaced(sealing->engine, sealing->now_ns);
    engine_set_renewing(sealing->engine, false);
    sealing->identity = end->identity;
    sealing->group = engine_group(sealing->engine);
    sealing->refuser = sealing->review_ns = 0;
    sealing->replaced = sealing->refused = false;
    sealing->failure[0] = 0;
}

static bool is_needed(const struct sealing *sealing, uint64_t now_ns) {
    return sealing->needed_ns != 0 && now_ns < sealing->needed_ns + IDLE_NS;
}

uint64_t sealing_due_ns(const struct sealing *sealing) {
    if (sealing->refused) return 0;
    uint64_t due_ns = sealing->search.active ? sealing->search.next_ns : UINT64_MAX;
    if (sealing->bft) due_ns = passes_due_ns(&sealing->passes);
    bool looks = is_stuck(sealing) && is_needed(sealing, sealing->looked_ns);
    return looks ? min_u64(due_ns, sealing->looked_ns + LOOK_SOON_NS) : due_ns;
}

bool sealing_tick(struct sealing *sealing, uint64_t now_ns) {
    if (now_ns < sealing_due_ns(sealing)) return false;
    sealing->now_ns = now_ns;
    if (sealing->refused) {
        sealing->refused = false;
        sealing->needed_ns = 0;
        engine_refuse_all(sealing->engine, sealing->ended_ns);
        return true;
    }
    if (!is_needed(sealing, now_ns)) {
        search_stop(&sealing->search);
        passes_rest(&sealing->passes);
        if (sealing->bft) passes_tick(&sealing->passes, now_ns);
        sealing->refuser = sealing->needed_ns = 0;
        return false;
    }
    review(sealing);
    if (search_tick(&sealing->search, now_ns) == SEARCH_GIVES_UP) on_given_up(sealing);
    flush(sealing);
    return false;
}

// ---------------------------------------------------------------- sending

void sealing_send(struct sealing *sealing, uint64_t now_ns,
                  const struct engine_datagram *datagram) {
    struct engine_datagram out = *datagram;
    sealing->now_ns = sealing->needed_ns = now_ns;
    if (now_ns >= sealing->review_ns) review(sealing);
    enum dialer_way way = sealing->bft
                              ? passes_seal(&sealing->passes, now_ns, datagram, sealing->frame)
                              : tickets_seal(&sealing->tickets, now_ns, datagram, sealing->frame);
    if (way == DIALER_SEALED) out.bytes = sealing->frame;
    if (sealing->broke_train) out.joins = false;
    sealing->broke_train = way == DIALER_TAKEN;
    if (way != DIALER_TAKEN) transmit(sealing, &out);
}

// ---------------------------------------------------------------- receiving

static void on_handshake(struct sealing *sealing, const struct engine_datagram *datagram) {
    struct handshake_end end;
    enum search_result result = search_receive(&sealing->search, sealing->now_ns, datagram, &end);
    if (result == SEARCH_GIVES_UP) on_given_up(sealing);
    if (result != SEARCH_FOUND) return;
    if (cannot_send(sealing)) engine_suggest_node(sealing->engine, datagram->endpoint);
    take_ticket(sealing, &end);
    explicit_bzero(&end, sizeof end);
}

// A node that has just become secure refuses the plain frames that were on their way.
static bool take_plain(struct sealing *sealing, const struct engine_datagram *datagram) {
    uint32_t offset = 0;
    if (!sealing->tickets.dialer.accepts_open ||
        wire_check(datagram->bytes, datagram->length) != WIRE_VALID)
        return false;
    const struct wire_reply *reply = (const struct wire_reply *)wire_next(datagram->bytes, &offset);
    if (reply == NULL || reply->head.type != WIRE_REPLY || reply->status != WIRE_UNAUTHENTICATED)
        return true;
    if (!tickets_exist(&sealing->tickets)) {
        search_hurry(&sealing->search, datagram->endpoint);
        seek_ticket(sealing, datagram->endpoint);
    }
    dialer_note_sealed_only(&sealing->tickets.dialer, sealing->now_ns,
                            (struct dialer_peer){datagram->endpoint});
    return false;
}

// True: it is for the engine.
static bool take_datagram(struct sealing *sealing, struct engine_datagram *datagram) {
    if (sealing->bft) return passes_receive(&sealing->passes, sealing->now_ns, datagram);
    enum sealed_kind kind = sealed_kind_of(datagram->bytes, datagram->length);
    if (kind == SEALED_COOKIE || kind == SEALED_TLS_ANSWER) {
        on_handshake(sealing, datagram);
        return false;
    }
    if (kind == 0 && take_plain(sealing, datagram)) return true;
    enum tickets_news news = tickets_receive(&sealing->tickets, sealing->now_ns, datagram);
    if (news == TICKETS_REFUSED && sealing->refuser == 0) {
        if (sealing->search.handshake.id == 0) search_stop(&sealing->search); // it rests too long
        seek_ticket(sealing, sealing->refuser = datagram->endpoint);
    }
    if (news != TICKETS_FOR_ENGINE) return false;
    if (datagram->length != 0)
        sealing->foreign = sealing->tickets.dialer.counters[DIALER_COUNT_DROP_FOREIGN];
    return true;
}

uint32_t sealing_receive(struct sealing *sealing, uint64_t now_ns,
                         struct engine_datagram *datagrams, uint32_t count) {
    uint32_t kept = 0;
    sealing->now_ns = now_ns;
    sealing->sent = false;
    // A denial must not reach a caller that has replaced the file before its call.
    if (engine_is_revoked(sealing->engine) && look_at_file(sealing)) review(sealing);
    for (uint32_t i = 0; i < count; i++)
        if (take_datagram(sealing, &datagrams[i])) datagrams[kept++] = datagrams[i];
    flush(sealing);
    return kept;
}

// ---------------------------------------------------------------- opening and closing

static bool draw_seed(struct sealing *sealing) {
    return getrandom(sealing->tickets.dialer.random.seed, CIPHER_SECRET_BYTES, 0) ==
           CIPHER_SECRET_BYTES;
}

// The child keeps the tickets. With the parent's channels, both would use the same IVs.
bool sealing_unshare(struct sealing *sealing) {
    if (sealing->bft) passes_forget(&sealing->passes);
    tickets_forget_channels(&sealing->tickets);
    search_stop(&sealing->search);
    sealing->refuser = sealing->review_ns = 0;
    return draw_seed(sealing);
}

void sealing_leave(struct sealing *sealing, uint64_t now_ns) {
    sealing->now_ns = now_ns;
    dialer_close_channels(&sealing->tickets.dialer);
}

void sealing_close(struct sealing *sealing, bool openssl_is_gone) {
    if (openssl_is_gone) {
        cipher_forget(sealing->tickets.dialer.cipher);
    } else {
        search_stop(&sealing->search);
        passes_rest(&sealing->passes);
        cipher_destroy(sealing->tickets.dialer.cipher);
    }
    free(sealing->path);
    (void)munmap(sealing, sizeof *sealing);
}

static enum conclave_status refuse(char *error, const char *reason, int number) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%c%.253s.", toupper((unsigned char)reason[0]),
                   reason + 1);
    errno = number;
    return number == EINVAL ? CONCLAVE_BAD_REQUEST : CONCLAVE_SYSTEM;
}

// The program may change its directory. Links are not resolved, because they may be replaced.
static char *absolute_path(const char *path) {
    const char *kept = key_text_kept_name(path);
    if (kept != NULL) return strdup(kept);
    char *directory = path[0] != '/' ? getcwd(NULL, 0) : NULL, *whole = NULL;
    if (asprintf(&whole, "%s%s%s", directory ? directory : "", directory ? "/" : "", path) < 0)
        whole = NULL;
    free(directory);
    return whole;
}

static void keep_user(struct sealing *sealing, const struct handshake_user *user) {
    assert(user->length <= sizeof sealing->user_bytes);
    sealing->user = *user;
    sealing->user.bytes = memcpy(sealing->user_bytes, user->bytes, user->length);
    sealing->search.handshake.user = &sealing->user;
}

// The keys get pages of their own, which are left out of core dumps.
enum conclave_status sealing_open(struct sealing **result, struct transport *transport,
                                  const char *credentials, const struct handshake_user *user,
                                  bool accepts_open, struct voter_list *voters,
                                  char error[CONCLAVE_ERROR_BYTES]) {
    char reason[256] = "not enough memory for the keys of a handle";
    if (user == NULL && !handshake_check_credentials(credentials, voters, reason))
        return refuse(error, reason, EINVAL);
    struct sealing *sealing =
        mmap(NULL, sizeof *sealing, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (sealing == MAP_FAILED) return refuse(error, reason, ENOMEM);
    (void)madvise(sealing, sizeof *sealing, MADV_DONTDUMP);
    (void)madvise(sealing, sizeof *sealing, MADV_NOHUGEPAGE);
    if (!(sealing->path = absolute_path(credentials)) || !draw_seed(sealing) ||
        !(sealing->tickets.dialer.cipher = cipher_create(CIPHER_FASTEST, reason))) {
        sealing_close(sealing, false);
        return refuse(error, reason, ENOMEM);
    }
    (void)note_version(sealing);
    sealing->transport = transport;
    struct dialer *dialer = &sealing->tickets.dialer;
    sealing->search.handshake =
        (struct handshake_client){sealing->path, &dialer->random, send_control, sealing};
    if (user != NULL) keep_user(sealing, user);
    dialer->send = send_control;
    dialer->context = sealing;
    sealing->bft = voters->count != 0;
    dialer->accepts_open = accepts_open && !sealing->bft;
    dialer->follows_leader = !sealing->bft;
    sealing->passes.dialer = dialer;
    sealing->passes.model = &sealing->search.handshake;
    sealing->passes.voters = voters;
    *result = sealing;
    return CONCLAVE_OK;
}

void sealing_serve(struct sealing *sealing, struct engine *engine) {
    sealing->engine = sealing->search.engine = sealing->tickets.engine = sealing->passes.engine =
        engine;
}

// ---------------------------------------------------------------- state

uint64_t sealing_end_ns(const struct sealing *sealing) {
    if (sealing->bft) return passes_end_ns(&sealing->passes);
    return tickets_exist(&sealing->tickets) ? sealing->tickets.end_ns : UINT64_MAX;
}

// A handshake that has failed explains nothing while a ticket works.
const char *sealing_problem(const struct sealing *sealing) {
    const struct tickets *tickets = &sealing->tickets;
    if (sealing->bft) return passes_failure(&sealing->passes);
    bool lacks_ticket = !tickets_exist(tickets) ||
                        (tickets_are_refused(tickets) && engine_misses_nodes(sealing->engine));
    if (lacks_ticket && sealing->search.failure[0]) return sealing->search.failure;
    if (engine_is_revoked(sealing->engine) && sealing->failure[0]) return sealing->failure;
    if (lacks_ticket && !sealing->tickets.dialer.accepts_open && sealing->search.active)
        return NO_HANDSHAKE;
    return sealing->foreign != tickets->dialer.counters[DIALER_COUNT_DROP_FOREIGN] ? FOREIGN : NULL;
}

const char *sealing_counter_name(uint32_t index) {
    return index < DIALER_COUNTERS ? dialer_counter_name(index) : NULL;
}

uint64_t sealing_counter(const struct sealing *sealing, uint32_t index) {
    return index < DIALER_COUNTERS ? sealing->tickets.dialer.counters[index] : 0;
}
