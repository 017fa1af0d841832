// Loads OpenSSL when it is first needed. See libraries.h.
#include "libraries.h"

#include <pthread.h>
#include <stdio.h>

#include "cleanup.h"

struct openssl openssl;
static char libraries_problem[256]; // "": none

static void libraries_load(void) {
    openssl_find(libraries_problem);
    if (libraries_problem[0] == 0)
        (void)openssl.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL); // cleanup.h
}

bool openssl_load(char error[256]) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, libraries_load);
    if (libraries_problem[0] != 0) snprintf(error, 256, "%s", libraries_problem);
    return libraries_problem[0] == 0;
}

void openssl_before_cleanup(void (*stop)(void)) {
    IF_OPENSSL_CLEANS_UP(if (openssl_load((char[256]){}))(void) openssl.OPENSSL_atexit(stop));
}
