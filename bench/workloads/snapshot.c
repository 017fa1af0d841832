// snapshot: makes the leader take a snapshot, for `scripts/bench tail`. It begins a backup, and cancels it at the first block.
#include <conclave/admin.h>
#include <err.h>

static bool cancel(void *context, uint64_t offset, const void *bytes, size_t length) {
    return false;
}

int main(int argc, char **argv) {
    if (argc != 2) errx(2, "usage: snapshot HOST:PORT,...");
    struct conclave_options options = {.endpoints = argv[1], .timeout_ms = 60000};
    char error[CONCLAVE_ERROR_BYTES];
    conclave_t *handle;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) errx(1, "%s", error);
    struct conclave_backup_sink sink = {.size = sizeof sink, .write = cancel};
    enum conclave_status status = conclave_backup(handle, &sink);
    if (status != CONCLAVE_CANCELLED) errx(1, "no snapshot: %s", conclave_status_name(status));
    conclave_close(handle);
    return 0;
}
