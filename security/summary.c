// Summarizes a file with credentials for an operator, without its secrets. See summary.h.
#include "summary.h"

#include <stdio.h>
#include <sys/stat.h>

#include "key_file.h"

const char *summary_of_file(const struct key_file *file, struct summary *summary) {
    if (file->has_pre_shared) {
        const struct pre_shared_key *key = &file->pre_shared;
        *summary = (struct summary){key->label.identity, key->label.expires_s,
                                    pre_shared_fingerprint(key), .pre_shared = true};
        return key->label.identity.name_length <= WIRE_IDENTITY_MAX ? NULL : "has a damaged name";
    }
    if (file->own == NULL && file->other_count == 0)
        return "has neither a certificate nor a pre-shared key";
    X509 *certificate = file->own != NULL ? file->own : file->others[0];
    *summary = (struct summary){.expires_s = key_file_end_s(file, certificate),
                                .fingerprint = certificate_fingerprint(certificate)};
    if (!certificate_identity(certificate, &summary->identity))
        return "has a certificate without a URI or a common name of at most 128 bytes";
    return summary->fingerprint != 0 ? NULL : "has a public key that cannot be read";
}

// A pipe can be read only once.
static bool find_cached_summary(const char *path, struct summary *summary) {
    struct credentials_digest digest;
    struct stat status;
    return stat(path, &status) == 0 && (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)) &&
           credentials_digest_read(path, &digest) &&
           credentials_cache_get_summary(&digest, summary);
}

bool summary_read(const char *path, struct summary *summary, char error[256]) {
    struct key_file file;
    if (find_cached_summary(path, summary)) return true;
    if (!key_file_inspect(&file, path, error)) return false;
    const char *wrong = summary_of_file(&file, summary);
    if (wrong != NULL) snprintf(error, 256, "the file %.150s %s", path, wrong);
    key_file_close(&file);
    return wrong == NULL;
}
