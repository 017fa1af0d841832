// Completes a login to etcd, ZooKeeper or Redis with its password and defaults. See login.h.
#include "login.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

static void default_to(const char **field, const char *variable) {
    const char *value = getenv(variable);
    if (*field == NULL && value != NULL && value[0] != 0) *field = value;
}

// Reads only one line, because the file may be a pipe or a terminal that stays open.
static bool read_password(struct login *login, char error[256]) {
    char line[LOGIN_TEXT_MAX + 8];
    size_t length = 0;
    FILE *file = fopen(login->password_file, "re");
    for (int c; file != NULL && length < sizeof line && (c = getc(file)) != EOF && c != '\n';)
        line[length++] = (char)c;
    if (file == NULL || ferror(file)) {
        remote_say(error, "cannot read %s: %s", login->password_file, strerror(errno));
        if (file != NULL) fclose(file);
        return false;
    }
    fclose(file);
    if (!parse_password(line, length, login->password))
        return remote_say(error,
                          "the first line of %s must be a password of 1 to 255 bytes, in UTF-8",
                          login->password_file);
    login->remote.password = login->password;
    return true;
}

static void default_to_etcdctl(struct login *login) {
    struct remote_login *remote = &login->remote;
    bool has_user = remote->user != NULL;
    default_to(&remote->user, "ETCDCTL_USER");
    if (remote->user != NULL) default_to(&remote->password, "ETCDCTL_PASSWORD");
    const char *colon = !has_user && remote->user != NULL ? strchr(remote->user, ':') : NULL;
    if (colon != NULL && remote->password == NULL) { // USER:PASSWORD
        snprintf(login->user, sizeof login->user, "%.*s", (int)(colon - remote->user),
                 remote->user);
        remote->user = login->user;
        remote->password = colon + 1;
    }
    default_to(&remote->cacert, "ETCDCTL_CACERT");
    default_to(&remote->cert, "ETCDCTL_CERT");
    default_to(&remote->key, "ETCDCTL_KEY");
}

bool login_complete(struct login *login, const char *system, char error[256]) {
    struct remote_login *remote = &login->remote;
    bool redis = strcmp(system, "redis") == 0;
    remote->needs_tls = remote->cacert != NULL || remote->cert != NULL;
    if (login->password_file != NULL && !read_password(login, error)) return false;
    if (strcmp(system, "etcd") == 0) default_to_etcdctl(login);
    if (redis) default_to(&remote->password, "REDISCLI_AUTH");
    if (remote->password != NULL || remote->cert != NULL)
        (void)prctl(PR_SET_DUMPABLE, 0); // a core dump would have the password or the key
    if (!redis && (remote->user == NULL) != (remote->password == NULL))
        remote_say(error, "a login needs both --%s-user and --%s-password-file", system, system);
    else if (remote->key != NULL && remote->cert == NULL)
        remote_say(error, "--%s-key needs --%s-cert", system, system);
    else if ((remote->user != NULL && strlen(remote->user) > LOGIN_TEXT_MAX) ||
             (remote->password != NULL && strlen(remote->password) > LOGIN_TEXT_MAX))
        remote_say(error, "the user and the password for %s can have at most 255 bytes", system);
    else
        return true;
    return false;
}

bool login_endpoints(const struct remote_login *login, const char *text,
                     const struct endpoints_style *style, struct endpoints *endpoints,
                     struct tcp_security *security, char error[256]) {
    const char *problem = endpoints_parse(text, style, endpoints);
    bool has_files = login->cacert != NULL || login->cert != NULL;
    *security = (struct tcp_security){.tls = endpoints->scheme == SCHEME_TLS ||
                                             (endpoints->scheme == SCHEME_NONE && has_files),
                                      .cacert = login->cacert,
                                      .cert = login->cert,
                                      .key = login->key};
    if (problem != NULL)
        remote_say(error, "the endpoints are not valid: %s", problem);
    else if (endpoints->scheme == SCHEME_PLAIN && login->needs_tls)
        remote_say(error,
                   "%s is not encrypted, but an option names a certificate. Write %s, or leave out "
                   "that option",
                   style->plain, style->tls);
    else
        return true;
    return false;
}
