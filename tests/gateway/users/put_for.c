// put_for ENDPOINTS CREDENTIALS CERTIFICATE.der: a gateway without checks of its own. With these credentials,
// it changes a key in the name of the certificate's owner for each line of its input, and prints how that has ended.
#include <conclave/keys.h>
#include <stdio.h>

#include "handle.h"
#include "handshake.h"

int main(int argc, char **argv) {
    static uint8_t bytes[HANDSHAKE_USER_MAX];
    char line[CONCLAVE_ERROR_BYTES] = "usage: put_for ENDPOINTS CREDENTIALS CERTIFICATE.der";
    FILE *file = argc == 4 ? fopen(argv[3], "r") : NULL;
    conclave_t *own, *handle;
    if (file == NULL) return puts(line), 2;
    const struct handshake_user user = {HANDSHAKE_USER_CERTIFICATES,
                                        (uint32_t)fread(bytes, 1, sizeof bytes, file), bytes};
    const struct conclave_options options = {
        .endpoints = argv[1], .credentials = argv[2], .timeout_ms = 60000};
    fclose(file);
    if (conclave_open(&options, &own, line) != CONCLAVE_OK ||
        handle_open_for(own, &user, &options, &handle, line) != CONCLAVE_OK)
        return puts(line), 1;
    while (fgets(line, sizeof line, stdin) != NULL) {
        enum conclave_status status = conclave_add(handle, "team-a/count", 1, NULL);
        const char *problem = status != CONCLAVE_OK ? conclave_problem(handle) : NULL;
        printf("%s %s\n", conclave_status_name(status), problem != NULL ? problem : "");
        fflush(stdout);
    }
    conclave_close(handle);
    conclave_close(own);
    return 0;
}
