// The transport of a handle with credentials. It gets a ticket by a handshake, opens a channel to each node
// that the engine sends to, and seals and opens the frames. Another transport carries the datagrams.
//
// It has no timers: the engine repeats what gets no answer, and that repeats the step that is due here.
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#include "dialer.h"
#include "handshake.h"
#include "transport.h"
#include "wire.h"

#define SECOND_NS (1000ull * 1000 * 1000)
// Between two attempts at a handshake while frames get through without it.
#define PATIENT_NS SECOND_NS

#define NO_HANDSHAKE                                                                               \
    "No node has answered the handshake: check that the nodes run and that the endpoints are "     \
    "right. If the "                                                                               \
    "cluster is open, use it without credentials."
#define FOREIGN "An endpoint belongs to another cluster or group than the options name: check them."

struct transport_sealed {
    struct transport transport; // first: ops get this
    struct transport *inner;
    uint64_t now_ns;
    uint64_t renew_ns; // the ticket is replaced from this time on
    uint64_t next_attempt_ns;
    uint64_t foreign; // dropped frames, at the last flush
    bool broke_train; // the last datagram of the engine is not the last one that was sent
    bool sent;        // something that the inner transport has to flush
    char *path;
    char failure[CONCLAVE_ERROR_BYTES + 64]; // of the last handshake. "": none
    struct handshake_client handshake;
    _Alignas(8) uint8_t frame[WIRE_FRAME_MAX];
    struct dialer dialer;
};

static void send_inner(struct transport_sealed *sealed, const struct engine_datagram *datagram) {
    sealed->inner->ops->send(sealed->inner, sealed->now_ns, datagram);
}

static void send_control(void *context, uint64_t to, const void *bytes, uint32_t length) {
    struct transport_sealed *sealed = context;
    send_inner(sealed, &(struct engine_datagram){.endpoint = to, .length = length, .bytes = bytes});
    sealed->broke_train = sealed->sent = true;
}

static void show_state(struct transport_sealed *sealed) {
    const struct dialer *dialer = &sealed->dialer;
    struct transport *transport = &sealed->transport;
    bool awaits = !dialer->has_pass && !dialer->accepts_open && sealed->handshake.id != 0;
    transport->sends_failed = sealed->inner->sends_failed;
    transport->problem = sealed->inner->problem ? sealed->inner->problem
                         : sealed->failure[0]   ? sealed->failure
                         : awaits               ? NO_HANDSHAKE
                         : sealed->foreign != dialer->counters[DIALER_COUNT_DROP_FOREIGN] ? FOREIGN
                                                                                          : NULL;
}

// ---------------------------------------------------------------- sending

static void seek_ticket(struct transport_sealed *sealed, uint64_t node) {
    const struct dialer *dialer = &sealed->dialer;
    bool urgent = dialer->has_pass ? dialer->refused && !sealed->failure[0] : !dialer->accepts_open;
    if (!urgent && sealed->now_ns < sealed->next_attempt_ns) return;
    sealed->next_attempt_ns = sealed->now_ns + PATIENT_NS;
    handshake_pursue(&sealed->handshake, sealed->now_ns, node);
}

static void sealed_send(struct transport *transport, uint64_t now_ns,
                        const struct engine_datagram *datagram) {
    struct transport_sealed *sealed = (struct transport_sealed *)transport;
    struct engine_datagram out = *datagram;
    sealed->now_ns = now_ns;
    if (now_ns >= sealed->renew_ns || sealed->dialer.refused) seek_ticket(sealed, out.endpoint);
    enum dialer_way way =
        dialer_seal(&sealed->dialer, now_ns, out.endpoint, out.bytes, out.length, sealed->frame);
    if (way == DIALER_SEALED) out.bytes = sealed->frame;
    if (sealed->broke_train) out.joins = false;
    sealed->broke_train = way == DIALER_TAKEN;
    if (way != DIALER_TAKEN) send_inner(sealed, &out);
}

static void sealed_flush(struct transport *transport, uint64_t now_ns) {
    struct transport_sealed *sealed = (struct transport_sealed *)transport;
    sealed->inner->ops->flush(sealed->inner, now_ns);
    sealed->sent = false;
    show_state(sealed);
}

// ---------------------------------------------------------------- receiving

// A failure can be forged, so it ends operations only while nothing else works.
static void on_handshake(struct transport_sealed *sealed, const struct engine_datagram *datagram) {
    struct handshake_end end;
    enum handshake_result result = handshake_receive(&sealed->handshake, sealed->now_ns,
                                                     datagram->endpoint, datagram->bytes, &end);
    if (result == HANDSHAKE_DONE) {
        dialer_set_pass(&sealed->dialer, sealed->now_ns, &end.pass);
        sealed->renew_ns = sealed->now_ns + end.valid_s * SECOND_NS / 2;
        sealed->failure[0] = 0;
        explicit_bzero(&end, sizeof end);
    } else if (result == HANDSHAKE_FAILED) {
        (void)snprintf(sealed->failure, sizeof sealed->failure, "The handshake has failed: %s.",
                       end.error);
        sealed->transport.refused = !sealed->dialer.has_pass && !sealed->dialer.accepts_open;
    }
}

// A node that has just become secure refuses the plain frames that were on their way.
static bool take_plain(struct transport_sealed *sealed, const struct engine_datagram *datagram) {
    uint32_t offset = 0;
    if (!sealed->dialer.accepts_open || wire_check(datagram->bytes, datagram->length) != WIRE_VALID)
        return false;
    const struct wire_reply *reply = (const struct wire_reply *)wire_next(datagram->bytes, &offset);
    if (reply == NULL || reply->head.type != WIRE_REPLY || reply->status != WIRE_UNAUTHENTICATED)
        return true;
    if (!sealed->failure[0]) sealed->next_attempt_ns = 0;
    dialer_note_sealed_only(&sealed->dialer, datagram->endpoint);
    return false;
}

// True: it is for the engine.
static bool take_datagram(struct transport_sealed *sealed, struct engine_datagram *datagram) {
    enum sealed_kind kind = sealed_kind_of(datagram->bytes, datagram->length);
    if (kind == SEALED_COOKIE || kind == SEALED_TLS_ANSWER) {
        on_handshake(sealed, datagram);
        return false;
    }
    if (kind == 0 && take_plain(sealed, datagram)) return true;
    uint64_t resets = sealed->dialer.counters[DIALER_COUNT_RESETS];
    // The bytes are in the inner transport's own buffer.
    datagram->opened = dialer_receive(&sealed->dialer, sealed->now_ns, datagram->endpoint,
                                      (void *)(uintptr_t)datagram->bytes, datagram->length);
    if (kind == SEALED_REFUSE && sealed->dialer.refused) seek_ticket(sealed, datagram->endpoint);
    if (datagram->opened) sealed->foreign = sealed->dialer.counters[DIALER_COUNT_DROP_FOREIGN];
    if (resets == sealed->dialer.counters[DIALER_COUNT_RESETS]) return datagram->opened;
    datagram->length = 0;
    datagram->leader = sealed->dialer.leader;
    return datagram->opened = true;
}

static uint32_t sealed_receive(struct transport *transport, uint64_t now_ns,
                               struct engine_datagram datagrams[TRANSPORT_BURST]) {
    struct transport_sealed *sealed = (struct transport_sealed *)transport;
    uint32_t count = sealed->inner->ops->receive(sealed->inner, now_ns, datagrams), kept = 0;
    sealed->now_ns = now_ns;
    for (uint32_t i = 0; i < count; i++)
        if (take_datagram(sealed, &datagrams[i])) datagrams[kept++] = datagrams[i];
    transport->more = sealed->inner->more || count == TRANSPORT_BURST;
    if (sealed->sent) sealed_flush(transport, now_ns);
    if (count > 0) show_state(sealed);
    return kept;
}

// ---------------------------------------------------------------- opening and closing

static bool draw_seed(struct transport_sealed *sealed) {
    return getrandom(sealed->dialer.random.seed, CIPHER_SECRET_BYTES, 0) == CIPHER_SECRET_BYTES;
}

// The child keeps the ticket. With the parent's channels, both would use the same IVs.
static bool sealed_unshare(struct transport *transport) {
    struct transport_sealed *sealed = (struct transport_sealed *)transport;
    dialer_forget_links(&sealed->dialer);
    handshake_abandon(&sealed->handshake);
    bool own = draw_seed(sealed) && sealed->inner->ops->unshare(sealed->inner);
    show_state(sealed);
    return own;
}

static void sealed_leave(struct transport *transport, uint64_t now_ns) {
    struct transport_sealed *sealed = (struct transport_sealed *)transport;
    sealed->now_ns = now_ns;
    dialer_close_channels(&sealed->dialer);
}

static void destroy(struct transport_sealed *sealed) {
    handshake_abandon(&sealed->handshake);
    cipher_destroy(sealed->dialer.cipher);
    free(sealed->path);
    (void)munmap(sealed, sizeof *sealed);
}

static void sealed_close(struct transport *transport) {
    struct transport *inner = ((struct transport_sealed *)transport)->inner;
    destroy((struct transport_sealed *)transport);
    inner->ops->close(inner);
}

static const struct transport_ops sealed_ops = {
    .send = sealed_send,
    .flush = sealed_flush,
    .receive = sealed_receive,
    .unshare = sealed_unshare,
    .leave = sealed_leave,
    .close = sealed_close,
};

static enum conclave_status refuse(char *error, const char *reason, int number) {
    (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%c%.253s.", toupper((unsigned char)reason[0]),
                   reason + 1);
    errno = number;
    return number == EINVAL ? CONCLAVE_BAD_REQUEST : CONCLAVE_SYSTEM;
}

// The program may change its directory. Links are not resolved, because they may be replaced.
static char *absolute_path(const char *path) {
    char *directory = path[0] != '/' ? getcwd(NULL, 0) : NULL, *whole = NULL;
    if (asprintf(&whole, "%s%s%s", directory ? directory : "", directory ? "/" : "", path) < 0)
        whole = NULL;
    free(directory);
    return whole;
}

// The keys get pages of their own, which are left out of core dumps.
enum conclave_status transport_seal(struct transport **transport, const char *credentials,
                                    bool accepts_open, char error[CONCLAVE_ERROR_BYTES]) {
    char reason[256] = "not enough memory for the keys of a handle";
    if (!handshake_check_credentials(credentials, reason)) return refuse(error, reason, EINVAL);
    struct transport_sealed *sealed =
        mmap(NULL, sizeof *sealed, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (sealed == MAP_FAILED) return refuse(error, reason, ENOMEM);
    (void)madvise(sealed, sizeof *sealed, MADV_DONTDUMP);
    (void)madvise(sealed, sizeof *sealed, MADV_NOHUGEPAGE);
    if (!(sealed->path = absolute_path(credentials)) || !draw_seed(sealed) ||
        !(sealed->dialer.cipher = cipher_create(CIPHER_FASTEST, reason))) {
        destroy(sealed);
        return refuse(error, reason, ENOMEM);
    }
    sealed->transport = (struct transport){.ops = &sealed_ops, .fd = (*transport)->fd};
    sealed->inner = *transport;
    sealed->handshake =
        (struct handshake_client){sealed->path, &sealed->dialer.random, send_control, sealed};
    sealed->dialer.send = send_control;
    sealed->dialer.context = sealed;
    sealed->dialer.accepts_open = accepts_open;
    sealed->dialer.follows_leader = true;
    *transport = &sealed->transport;
    return CONCLAVE_OK;
}

const char *transport_counter_name(uint32_t index) {
    return index < DIALER_COUNTERS ? dialer_counter_name(index) : NULL;
}

uint64_t transport_counter(const struct transport *transport, uint32_t index) {
    bool counts = transport->ops == &sealed_ops && index < DIALER_COUNTERS;
    return counts ? ((const struct transport_sealed *)transport)->dialer.counters[index] : 0;
}
