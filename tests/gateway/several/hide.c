// hide ENDPOINTS GROUP: writes what the command line cannot. Each line of its input is
//
//   NAME LEASE TTL_MS [VALUE]   an internal key. Either number can be 0
//   NAME                        a decision, whose name can have zero bytes
//
// Names and values are hexadecimal. It leaves out what the cluster has no room for.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "blocking.h"

#define LINE_BYTES (4 * CONCLAVE_NAME_MAX)

static size_t read_hexadecimal(const char *text, char *bytes) {
    size_t length = strcspn(text, " \n") / 2;
    for (size_t i = 0; i < length; i++)
        bytes[i] = (char)strtoul((char[]){text[2 * i], text[2 * i + 1], 0}, NULL, 16);
    return length;
}

static enum conclave_status write_line(conclave_t *handle, const char *line) {
    char name[LINE_BYTES], value[LINE_BYTES];
    size_t length = read_hexadecimal(line, name);
    if (line[2 * length] != ' ') {
        const struct engine_call call = {
            .op = WIRE_OP_DECIDE, .name = name, .name_length = (uint8_t)length};
        return (enum conclave_status)blocking_request(handle, &call, NULL, 0).status;
    }
    struct conclave_step step = {CONCLAVE_DO_PUT, CONCLAVE_STEP_INTERNAL, .name = name,
                                 .name_length = length};
    char *rest;
    step.lease = strtoull(line + 2 * length, &rest, 10);
    step.ttl_ms = strtoull(rest, &rest, 10);
    step.value = value;
    step.value_length = read_hexadecimal(rest + strspn(rest, " "), value);
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(handle, &step, 1, &result);
    conclave_free(result);
    return status;
}

int main(int argc, char **argv) {
    struct conclave_options options = {.endpoints = argv[1], .timeout_ms = 90000};
    char line[LINE_BYTES], error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    options.group = (uint32_t)strtoul(argv[2], NULL, 10);
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) {
        (void)fprintf(stderr, "hide: %s\n", error);
        return 1;
    }
    enum conclave_status status = CONCLAVE_OK;
    while (status == CONCLAVE_OK && fgets(line, sizeof line, stdin))
        if ((status = write_line(handle, line)) == CONCLAVE_FULL) status = CONCLAVE_OK;
    if (status != CONCLAVE_OK) (void)fprintf(stderr, "hide: status %d for %s", status, line);
    conclave_close(handle);
    return status != CONCLAVE_OK;
}
