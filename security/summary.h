// Summarizes a file with credentials for an operator. A summary contains no secret.
#ifndef CONCLAVE_SECURITY_SUMMARY_H
#define CONCLAVE_SECURITY_SUMMARY_H

#include "ticket.h"

struct summary {
    struct identity identity;
    uint64_t expires_s, fingerprint;
    bool pre_shared; // false: a certificate
};
struct key_file;
// Returns NULL, or what is wrong with the file.
const char *summary_of_file(const struct key_file *file, struct summary *summary);
// If the file has no private key, describes its first certificate. False: see `error`.
bool summary_read(const char *path, struct summary *summary, char error[256]);

#endif
