// Completes the login for etcd, ZooKeeper or Redis: reads the password, and takes defaults from the
// variables that etcdctl and redis-cli read.
#ifndef CONCLAVE_LOAD_LOGIN_H
#define CONCLAVE_LOAD_LOGIN_H

#include "driver.h"
#include "parse.h"

#define LOGIN_TEXT_MAX PARSE_PASSWORD_MAX // of a user, and of a password

struct login { // as the options give it
    struct driver_login driver;
    const char *password_file;
    char user[LOGIN_TEXT_MAX + 1], password[LOGIN_TEXT_MAX + 1]; // `driver` may point here
};

// system: "etcd", "zookeeper" or "redis". Returns false with a sentence in error.
bool login_complete(struct login *login, const char *system, char error[256]);

#endif
