// See libraries.h.
#include "libraries.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>

#include "cleanup.h"

struct openssl openssl;
static const char *missing;

// libssl brings libcrypto with it. Neither is ever unloaded.
static void load(void) {
    static const struct {
        const char *name;
        void **function;
    } all[] = {
#define FUNCTION(name) {#name, (void **)&openssl.name},
#include "openssl.def"
#undef FUNCTION
    };
    void *library = dlopen("libssl.so.3", RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) missing = "libssl.so.3";
    for (size_t i = 0; i < sizeof all / sizeof *all && missing == NULL; i++)
        if ((*all[i].function = dlsym(library, all[i].name)) == NULL) missing = all[i].name;
    if (missing == NULL)
        (void)openssl.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL); // cleanup.h
}

bool openssl_load(char error[256]) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    if (missing != NULL)
        snprintf(error, 256, "security needs OpenSSL 3, but %s was not found: install libssl3",
                 missing);
    return missing == NULL;
}

void openssl_before_cleanup(void (*stop)(void)) {
    char error[256];
    if (openssl_load(error)) (void)openssl.OPENSSL_atexit(stop);
}
