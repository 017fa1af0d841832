// A TCP connection, with or without TLS. The socket never blocks, and OpenSSL uses it directly.
#include "tcp.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <unistd.h>

#include "byte_array.h"
#include "clocks.h"
#include "texts.h"

struct tcp {
    int fd;
    SSL *tls; // NULL: none
    struct byte_array out;
    char trouble[112];
};

uint64_t tcp_now_ns(void) {
    return clock_read_ns(CLOCK_MONOTONIC);
}

// False: until_ns has come.
static bool await_events(int fd, short events, uint64_t until_ns) {
    struct pollfd file = {.fd = fd, .events = events};
    for (uint64_t now_ns; file.revents == 0 && (now_ns = tcp_now_ns()) < until_ns;)
        (void)poll(&file, 1, (int)min_u64((until_ns - now_ns) / MS_NS + 1, 1000));
    return file.revents != 0;
}

bool tcp_break(struct tcp *tcp, const char *why) {
    if (tcp->trouble[0] == 0) snprintf(tcp->trouble, sizeof tcp->trouble, "%s", why);
    return false;
}

const char *tcp_trouble(const struct tcp *tcp) {
    return tcp->trouble[0] != 0 ? tcp->trouble : NULL;
}

// ---------------------------------------------------------------- TLS

static const char *tls_reason(void) {
    unsigned long code = ERR_get_error();
    const char *reason =
        ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
    ERR_clear_error();
    return reason != NULL ? reason : "closed by the server";
}

// After a call of OpenSSL that has failed: the events to wait for. 0: the connection is broken.
static short tls_wants(struct tcp *tcp, int result) {
    int kind = SSL_get_error(tcp->tls, result);
    if (kind == SSL_ERROR_WANT_READ) return POLLIN;
    if (kind == SSL_ERROR_WANT_WRITE) return POLLOUT;
    long verdict = SSL_get_verify_result(tcp->tls);
    const char *reason = tls_reason();
    tcp_break(tcp, verdict != X509_V_OK ? X509_verify_cert_error_string(verdict) : reason);
    return 0;
}

static int no_passphrase(char *buffer, int size, int writing, void *context) {
    return -1;
}

static SSL_CTX *tls_context(const struct tcp_security *security, char error[256]) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    const char *key = security->key != NULL ? security->key : security->cert;
    if (context == NULL) abort();
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_default_passwd_cb(context, no_passphrase);
    if (security->cacert == NULL)
        SSL_CTX_set_default_verify_paths(context);
    else // as for etcdctl, the file need not have the root above an authority
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    if (security->cacert != NULL && !SSL_CTX_load_verify_file(context, security->cacert))
        remote_say(error, "cannot read authorities from %s: %s", security->cacert, tls_reason());
    else if (security->cert != NULL && !SSL_CTX_use_certificate_chain_file(context, security->cert))
        remote_say(error, "cannot read a certificate from %s: %s", security->cert, tls_reason());
    else if (key != NULL && !SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM))
        remote_say(error, "%s must have the certificate's key, without a passphrase: %s", key,
                   tls_reason());
    else
        return context;
    SSL_CTX_free(context);
    return NULL;
}

static bool shake_hands(struct tcp *tcp, SSL_CTX *context, const char *host, bool http2) {
    static const uint8_t h2[] = {2, 'h', '2'};
    uint64_t until_ns = tcp_now_ns() + TCP_TIMEOUT_NS;
    tcp->tls = SSL_new(context);
    if (tcp->tls == NULL || !SSL_set_fd(tcp->tls, tcp->fd)) abort();
    if (!X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tcp->tls), host)) {
        if (!X509_VERIFY_PARAM_set1_host(SSL_get0_param(tcp->tls), host, 0)) abort();
        SSL_ctrl(tcp->tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                 (void *)(uintptr_t)host);
    }
    if (http2) SSL_set_alpn_protos(tcp->tls, h2, sizeof h2);
    ERR_clear_error();
    for (int result; tcp_trouble(tcp) == NULL && (result = SSL_connect(tcp->tls)) != 1;) {
        short events = tls_wants(tcp, result);
        if (events != 0 && !await_events(tcp->fd, events, until_ns)) tcp_break(tcp, "no answer");
    }
    return tcp_trouble(tcp) == NULL;
}

// ---------------------------------------------------------------- opening

// Returns the socket, or -1 with errno.
static int connect_to(const struct addrinfo *address) {
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1;
    if (fd < 0) return -1;
    int failure = connect(fd, address->ai_addr, address->ai_addrlen) == 0 ? 0 : errno;
    socklen_t length = sizeof failure;
    if (failure == EINPROGRESS) {
        failure = ETIMEDOUT;
        if (await_events(fd, POLLOUT, tcp_now_ns() + TCP_TIMEOUT_NS))
            getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &length);
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (failure == 0) return fd;
    close(fd);
    errno = failure;
    return -1;
}

static int connect_by_name(const struct host_port *at, char error[256]) {
    struct addrinfo wanted = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    char port[8], text[ENDPOINTS_TEXT_BYTES];
    snprintf(port, sizeof port, "%u", at->port);
    int fd = -1, failure = getaddrinfo(at->host, port, &wanted, &found);
    if (failure != 0) {
        remote_say(error, "cannot resolve %s: %s", at->host, gai_strerror(failure));
        return -1;
    }
    for (const struct addrinfo *one = found; one != NULL && fd < 0; one = one->ai_next)
        fd = connect_to(one);
    const char *why = strerror(errno);
    if (fd < 0)
        remote_say(error, "cannot connect to %s: %s. Check the address, and that the server runs",
                   endpoints_text(at, text), why);
    freeaddrinfo(found);
    return fd;
}

struct tcp *tcp_open(const struct host_port *at, const struct tcp_security *security, bool http2,
                     char error[256]) {
    char text[ENDPOINTS_TEXT_BYTES];
    SSL_CTX *context = security->tls ? tls_context(security, error) : NULL;
    if (security->tls && context == NULL) return NULL;
    struct tcp *tcp = calloc(1, sizeof *tcp);
    if (tcp == NULL) abort();
    tcp->fd = connect_by_name(at, error);
    bool good = tcp->fd >= 0;
    if (good && context != NULL && !shake_hands(tcp, context, at->host, http2)) {
        remote_say(error,
                   "TLS with %s failed: %s. Check that the port uses TLS, and the certificates",
                   endpoints_text(at, text), tcp->trouble);
        good = false;
    }
    SSL_CTX_free(context); // the connection has its own reference
    if (good) return tcp;
    tcp_close(tcp);
    return NULL;
}

void tcp_close(struct tcp *tcp) {
    if (tcp == NULL) return;
    if (tcp->tls != NULL && tcp_trouble(tcp) == NULL && SSL_shutdown(tcp->tls) < 0)
        ERR_clear_error();
    SSL_free(tcp->tls);
    if (tcp->fd >= 0) close(tcp->fd);
    free(tcp->out.data);
    free(tcp);
}

// ---------------------------------------------------------------- sending and receiving

void tcp_queue(struct tcp *tcp, const void *data, size_t length) {
    array_append(&tcp->out, data, (uint32_t)length);
}

// `result` is that of a read or a write. Returns the number of bytes.
static size_t moved(struct tcp *tcp, ssize_t result) {
    if (result > 0) return (size_t)result;
    if (tcp->tls != NULL)
        (void)tls_wants(tcp, (int)result);
    else if (result == 0)
        tcp_break(tcp, "closed by the server");
    else if (errno != EAGAIN && errno != EINTR)
        tcp_break(tcp, strerror(errno));
    return 0;
}

bool tcp_send(struct tcp *tcp) {
    struct byte_array *out = &tcp->out;
    if (tcp_trouble(tcp) == NULL && out->length > 0) {
        if (tcp->tls != NULL) ERR_clear_error(); // as SSL_get_error() requires
        ssize_t sent = tcp->tls != NULL ? SSL_write(tcp->tls, out->data, (int)out->length)
                                        : send(tcp->fd, out->data, out->length, MSG_NOSIGNAL);
        array_drop_front(out, (uint32_t)moved(tcp, sent));
    }
    return tcp_trouble(tcp) == NULL && out->length > 0;
}

// The buffer holds a whole record of TLS, so nothing stays in OpenSSL where poll() cannot see it.
size_t tcp_receive(struct tcp *tcp, uint8_t buffer[TCP_READ_BYTES]) {
    if (tcp_trouble(tcp) != NULL) return 0;
    if (tcp->tls != NULL) ERR_clear_error();
    return moved(tcp, tcp->tls != NULL ? SSL_read(tcp->tls, buffer, TCP_READ_BYTES)
                                       : recv(tcp->fd, buffer, TCP_READ_BYTES, 0));
}

struct pollfd tcp_poll_for(const struct tcp *tcp) {
    return (struct pollfd){.fd = tcp_trouble(tcp) == NULL ? tcp->fd : -1,
                           .events = (short)(POLLIN | (tcp->out.length > 0 ? POLLOUT : 0))};
}

bool tcp_await(struct tcp *tcp, uint64_t until_ns) {
    (void)tcp_send(tcp);
    return tcp_trouble(tcp) == NULL && await_events(tcp->fd, tcp_poll_for(tcp).events, until_ns);
}
