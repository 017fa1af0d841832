// For a build without OpenSSL's headers: such a library uses only open clusters. No sealing exists in
// it, so the functions that take one are never called.
#include <conclave/access.h>
#include <errno.h>
#include <stdio.h>

#include "cleanup.h"
#include "sealing.h"

void openssl_before_cleanup(void (*stop)(void)) {}

static enum conclave_status refuse(char error[CONCLAVE_ERROR_BYTES]) {
    (void)snprintf(
        error, CONCLAVE_ERROR_BYTES,
        "This libconclave cannot use credentials: install libssl-dev, and build it again.");
    errno = EINVAL;
    return CONCLAVE_BAD_REQUEST;
}

enum conclave_status sealing_open(struct sealing **result, struct transport *transport,
                                  const char *credentials, const struct handshake_user *user,
                                  bool accepts_open, struct voter_list *voters,
                                  char error[CONCLAVE_ERROR_BYTES]) {
    return refuse(error);
}

enum conclave_status conclave_credentials_read(const char *path,
                                               struct conclave_credentials *credentials,
                                               char error[CONCLAVE_ERROR_BYTES]) {
    return refuse(error);
}

enum conclave_status conclave_verifier_open(const char *voters, conclave_verifier_t **verifier,
                                            char error[CONCLAVE_ERROR_BYTES]) {
    *verifier = NULL;
    return refuse(error);
}

void conclave_verifier_close(conclave_verifier_t *verifier) {}

enum conclave_status conclave_verifier_check(const conclave_verifier_t *verifier, const void *bytes,
                                             size_t length, struct conclave_proven *proven) {
    return CONCLAVE_DENIED;
}

const char *sealing_counter_name(uint32_t index) {
    return NULL;
}

void sealing_serve(struct sealing *sealing, struct engine *engine) {}
void sealing_close(struct sealing *sealing, bool openssl_is_gone) {}
void sealing_send(struct sealing *sealing, uint64_t now_ns,
                  const struct engine_datagram *datagram) {}
void sealing_leave(struct sealing *sealing, uint64_t now_ns) {}

uint32_t sealing_receive(struct sealing *sealing, uint64_t now_ns,
                         struct engine_datagram *datagrams, uint32_t count) {
    return 0;
}

uint64_t sealing_due_ns(const struct sealing *sealing) {
    return UINT64_MAX;
}

bool sealing_tick(struct sealing *sealing, uint64_t now_ns) {
    return false; // no credentials were refused
}

bool sealing_unshare(struct sealing *sealing) {
    return false;
}

const char *sealing_path(const struct sealing *sealing) {
    return NULL;
}

const char *sealing_share_credentials(const struct sealing *sealing, int copy) {
    return NULL;
}

uint64_t sealing_end_ns(const struct sealing *sealing) {
    return UINT64_MAX;
}

const char *sealing_problem(const struct sealing *sealing) {
    return NULL;
}

uint64_t sealing_counter(const struct sealing *sealing, uint32_t index) {
    return 0;
}
