// See login.h.
#include "login.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void default_to(const char **field, const char *variable) {
    const char *value = getenv(variable);
    if (*field == NULL && value != NULL && value[0] != 0) *field = value;
}

// It reads only one line, because the file may be a pipe or a terminal that stays open.
static bool read_password(struct login *login, char error[256]) {
    char line[LOGIN_TEXT_MAX + 8];
    size_t length = 0;
    FILE *file = fopen(login->password_file, "re");
    for (int c; file != NULL && length < sizeof line && (c = getc(file)) != EOF && c != '\n';)
        line[length++] = (char)c;
    if (file == NULL || ferror(file)) {
        driver_say(error, "cannot read %s: %s", login->password_file, strerror(errno));
        if (file != NULL) fclose(file);
        return false;
    }
    fclose(file);
    if (!parse_password(line, length, login->password)) {
        driver_say(error, "the first line of %s must be a password of 1 to 255 bytes, in UTF-8",
                   login->password_file);
        return false;
    }
    login->driver.password = login->password;
    return true;
}

static void default_to_etcdctl(struct login *login) {
    struct driver_login *driver = &login->driver;
    bool has_user = driver->user != NULL;
    default_to(&driver->user, "ETCDCTL_USER");
    if (driver->user != NULL) default_to(&driver->password, "ETCDCTL_PASSWORD");
    const char *colon = !has_user && driver->user != NULL ? strchr(driver->user, ':') : NULL;
    if (colon != NULL && driver->password == NULL) { // USER:PASSWORD
        snprintf(login->user, sizeof login->user, "%.*s", (int)(colon - driver->user),
                 driver->user);
        driver->user = login->user;
        driver->password = colon + 1;
    }
    default_to(&driver->cacert, "ETCDCTL_CACERT");
    default_to(&driver->cert, "ETCDCTL_CERT");
    default_to(&driver->key, "ETCDCTL_KEY");
}

bool login_complete(struct login *login, const char *system, char error[256]) {
    struct driver_login *driver = &login->driver;
    bool redis = strcmp(system, "redis") == 0;
    driver->needs_tls = driver->cacert != NULL || driver->cert != NULL;
    if (login->password_file != NULL && !read_password(login, error)) return false;
    if (strcmp(system, "etcd") == 0) default_to_etcdctl(login);
    if (redis) default_to(&driver->password, "REDISCLI_AUTH");
    if (!redis && (driver->user == NULL) != (driver->password == NULL))
        driver_say(error, "a login needs both --%s-user and --%s-password-file", system, system);
    else if (driver->key != NULL && driver->cert == NULL)
        driver_say(error, "--%s-key needs --%s-cert", system, system);
    else if ((driver->user != NULL && strlen(driver->user) > LOGIN_TEXT_MAX) ||
             (driver->password != NULL && strlen(driver->password) > LOGIN_TEXT_MAX))
        driver_say(error, "the user and the password for %s can have at most 255 bytes", system);
    else
        return true;
    return false;
}
