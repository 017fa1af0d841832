// Encrypts (seals) and decrypts the frames of a handle. See sealing.h and sealing_scheme.h.
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#include "engine.h"
#include "key_text.h"
#include "sealing_scheme.h"
#include "voters.h"

#define IDLE_NS (3 * SECOND_NS) // after the engine's last frame, nothing more is done for it

static void transmit(struct sealing *sealing, const struct engine_datagram *datagram) {
    sealing->transport->ops->send(sealing->transport, sealing->now_ns, datagram);
}

static void send_control(void *context, uint64_t to, const void *bytes, uint32_t length) {
    struct sealing *sealing = context;
    transmit(sealing, &(struct engine_datagram){.endpoint = to, .length = length, .bytes = bytes});
    sealing->broke_gso_batch = sealing->sent = true;
}

static void flush(struct sealing *sealing) {
    if (sealing->sent) sealing->transport->ops->flush(sealing->transport, sealing->now_ns);
    sealing->sent = false;
}

// The dialer keeps a few frames for a new channel. They may have a change that must not be sent any
// more. The engine repeats their other requests.
static void drop_frames_of_abandoned_changes(struct sealing *sealing) {
    uint64_t abandoned = engine_counter(sealing->engine, ENGINE_COUNT_CHANGES_ABANDONED);
    if (abandoned != sealing->abandoned) dialer_drop_frames(sealing->dialer);
    sealing->abandoned = abandoned;
}

// ---------------------------------------------------------------- the file

// A file that is missing for a moment has not changed.
static bool note_version(struct sealing *sealing) {
    uint64_t version = sealing->version;
    if (!key_text_has_changed(sealing->path, &version) || version == KEY_TEXT_MISSING) return false;
    sealing->version = version;
    return true;
}

bool sealing_look_at_file(struct sealing *sealing) {
    sealing->looked_ns = sealing->now_ns;
    if (!note_version(sealing)) return false;
    engine_set_renewing(sealing->engine, true);
    sealing->grace_ns = sealing->now_ns + GRACE_NS;
    sealing->scheme->file_changed(sealing);
    return true;
}

static bool is_own_path(const char *path) {
    static const char *const prefixes[] = {"/dev/fd/", "/dev/stdin", "/proc/self/"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncmp(path, prefixes[i], strlen(prefixes[i])) == 0) return true;
    return access(path, F_OK) != 0; // the name of a kept text
}

const char *sealing_path(const struct sealing *sealing) {
    return sealing->path;
}

const char *sealing_share_credentials(const struct sealing *sealing, int copy) {
    if (!is_own_path(sealing->path)) return sealing->path;
    char text[KEY_TEXT_BYTES], error[256];
    ssize_t length = key_text_read(sealing->path, text, error);
    if (length > 0) (void)!write(copy, text, (size_t)length); // its reader notices a failure
    explicit_bzero(text, sizeof text);
    return NULL;
}

// ---------------------------------------------------------------- timers

bool sealing_is_stuck(const struct sealing *sealing) {
    return engine_is_revoked(sealing->engine) || sealing->scheme->cannot_send(sealing);
}

static bool is_needed(const struct sealing *sealing, uint64_t now_ns) {
    return sealing->needed_ns != 0 && now_ns < sealing->needed_ns + IDLE_NS;
}

uint64_t sealing_due_ns(const struct sealing *sealing) {
    if (sealing->refused) return 0;
    uint64_t due_ns = sealing->scheme->due_ns(sealing);
    bool looks = sealing_is_stuck(sealing) && is_needed(sealing, sealing->looked_ns);
    return looks ? min_u64(due_ns, sealing->looked_ns + LOOK_SOON_NS) : due_ns;
}

// True: the credentials were refused, and all operations have just failed.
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
        sealing->scheme->rest(sealing);
        sealing->needed_ns = 0;
        return false;
    }
    drop_frames_of_abandoned_changes(sealing);
    sealing->scheme->tick(sealing);
    flush(sealing);
    return false;
}

// ---------------------------------------------------------------- sending

void sealing_send(struct sealing *sealing, uint64_t now_ns,
                  const struct engine_datagram *datagram) {
    struct engine_datagram out = *datagram;
    sealing->now_ns = sealing->needed_ns = now_ns;
    drop_frames_of_abandoned_changes(sealing);
    if (now_ns >= sealing->review_ns) sealing->scheme->review(sealing);
    enum dialer_way way = sealing->scheme->seal(sealing, datagram);
    if (way == DIALER_SEALED) out.bytes = sealing->frame;
    if (sealing->broke_gso_batch) out.joins = false;
    sealing->broke_gso_batch = way == DIALER_TAKEN;
    if (way != DIALER_TAKEN) transmit(sealing, &out);
}

// ---------------------------------------------------------------- receiving

uint32_t sealing_receive(struct sealing *sealing, uint64_t now_ns,
                         struct engine_datagram *datagrams, uint32_t count) {
    uint32_t kept = 0;
    sealing->now_ns = now_ns;
    sealing->sent = false;
    drop_frames_of_abandoned_changes(sealing);
    // A denial must not reach a caller that has replaced the file before its call.
    if (engine_is_revoked(sealing->engine) && sealing_look_at_file(sealing))
        sealing->scheme->review(sealing);
    for (uint32_t i = 0; i < count; i++)
        if (sealing->scheme->receive(sealing, &datagrams[i])) datagrams[kept++] = datagrams[i];
    flush(sealing);
    return kept;
}

// ---------------------------------------------------------------- opening and closing

static bool draw_seed(struct sealing *sealing) {
    return getrandom(sealing->dialer->random.seed, CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES;
}

// With the parent's channels, parent and child would use the same IVs.
bool sealing_unshare(struct sealing *sealing) {
    sealing->scheme->unshare(sealing);
    sealing->review_ns = 0;
    return draw_seed(sealing);
}

void sealing_leave(struct sealing *sealing, uint64_t now_ns) {
    sealing->now_ns = now_ns;
    dialer_close_channels(sealing->dialer);
}

void sealing_close(struct sealing *sealing, bool openssl_is_gone) {
    if (openssl_is_gone) {
        cipher_forget(sealing->dialer->cipher);
    } else {
        sealing->scheme->stop(sealing);
        cipher_destroy(sealing->dialer->cipher);
    }
    free(sealing->path);
    (void)munmap(sealing, sealing->scheme->bytes);
}

static enum conclave_status sealing_refuse(char *error, const char *reason, int number) {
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
    sealing->handshake->user = &sealing->user;
}

// The keys get pages of their own, which are left out of core dumps.
enum conclave_status sealing_open(struct sealing **result, struct transport *transport,
                                  const char *credentials, const struct handshake_user *user,
                                  bool accepts_open, struct voter_list *voters,
                                  char error[CONCLAVE_ERROR_BYTES]) {
    char reason[256] = "not enough memory for the keys of a handle";
    if (user == NULL && !handshake_check_credentials(credentials, voters, reason))
        return sealing_refuse(error, reason, EINVAL);
    const struct sealing_scheme *scheme =
        voters->count != 0 ? &sealing_with_node_tickets : &sealing_with_tickets;
    struct sealing *sealing =
        mmap(NULL, scheme->bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (sealing == MAP_FAILED) return sealing_refuse(error, reason, ENOMEM);
    (void)madvise(sealing, scheme->bytes, MADV_DONTDUMP);
    (void)madvise(sealing, scheme->bytes, MADV_NOHUGEPAGE);
    sealing->scheme = scheme;
    scheme->open(sealing, accepts_open, voters);
    if (!(sealing->path = absolute_path(credentials)) || !draw_seed(sealing) ||
        !(sealing->dialer->cipher = cipher_create(CIPHER_FASTEST, reason))) {
        sealing_close(sealing, false);
        return sealing_refuse(error, reason, ENOMEM);
    }
    (void)note_version(sealing);
    sealing->transport = transport;
    struct dialer *dialer = sealing->dialer;
    *sealing->handshake =
        (struct handshake_client){sealing->path, &dialer->random, send_control, sealing};
    if (user != NULL) keep_user(sealing, user);
    dialer->send = send_control;
    dialer->context = sealing;
    *result = sealing;
    return CONCLAVE_OK;
}

void sealing_serve(struct sealing *sealing, struct engine *engine) {
    sealing->engine = engine;
    sealing->scheme->serve(sealing);
}

// ---------------------------------------------------------------- state

uint64_t sealing_end_ns(const struct sealing *sealing) {
    return sealing->scheme->end_ns(sealing);
}

const char *sealing_problem(const struct sealing *sealing) {
    return sealing->scheme->problem(sealing);
}

const char *sealing_counter_name(uint32_t index) {
    return index < DIALER_COUNTERS ? dialer_counter_name(index) : NULL;
}

uint64_t sealing_counter(const struct sealing *sealing, uint32_t index) {
    return index < DIALER_COUNTERS ? sealing->dialer->counters[index] : 0;
}
