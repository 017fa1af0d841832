// A program that writes one key with a background thread, for programs.sh. That test links it in several ways.
// With an argument, it first loads that library itself. Exit status 3: conclave_open() has refused.
#include <conclave.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>

#ifdef FOREIGN // like another TLS library, or another version of ipsec-mb
#define TRAP(name)                                                                                 \
    void name(void);                                                                               \
    void name(void) {                                                                              \
        abort();                                                                                   \
    }
TRAP(CRYPTO_free)
TRAP(SSL_new)
TRAP(alloc_mb_mgr)
TRAP(init_mb_mgr_avx2)
TRAP(init_mb_mgr_avx512)
#endif

int main(int argc, char **argv) {
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    struct conclave_options options = {
        .endpoints = getenv("CONCLAVE_ENDPOINTS"), .background = true, .timeout_ms = 90000};
    if (argc > 1 && dlopen(argv[1], RTLD_NOW) == NULL) return 2;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) {
        puts(error);
        return 3;
    }
    enum conclave_status status = conclave_key_put(handle, "x", 1, "1", 1, NULL, NULL);
    puts(conclave_status_name(status));
    conclave_close(handle);
    return status != CONCLAVE_OK;
}
