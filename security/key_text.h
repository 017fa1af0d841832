// Reads the text of a key file, checks its permissions, and caches it if it can be read only once.
//
// A directory stands for its files tls.key, tls.crt and ca.crt, which are the parts of a secret in
// Kubernetes. Others may read the last two, but not write them. If it has an authority.crt, that
// takes the place of ca.crt, which is then for the TLS of gateways.
//
// A process reads a pipe, a terminal or a socket once, and keeps the text until it exits, in pages
// that core dumps leave out. Any thread may call these functions, also in the child after fork().
#ifndef CONCLAVE_SECURITY_KEY_TEXT_H
#define CONCLAVE_SECURITY_KEY_TEXT_H

#include <stdint.h>
#include <sys/types.h>

#define KEY_TEXT_BYTES (64u << 10)
// In the text of a directory, this line stands before the trusted certificates.
#define KEY_TEXT_AUTHORITIES "(the directory's authorities)\n"

// Sets whether a key file may be readable by its group. A node calls this before it reads a key.
// Other programs follow the variable CONCLAVE_KEY_ACCESS.
void key_text_set_group_access(bool allowed);
// Returns the length, or -1: `error` says why. The caller wipes `text` in both cases.
ssize_t key_text_read(const char *path, char text[KEY_TEXT_BYTES], char error[256]);
// The same for a file that is only inspected: no permissions are checked, and nothing is kept.
ssize_t key_text_inspect(const char *path, char text[KEY_TEXT_BYTES], char error[256]);
// Whether the file has changed since the last call. *version is 0 at first, and this updates it.
// Links are followed, because tools that hand out certificates replace links. A directory changes
// with each of its files. A pipe never changes.
#define KEY_TEXT_MISSING 0u // the version of a path that leads nowhere
bool key_text_has_changed(const char *path, uint64_t *version);
// A path such as /dev/fd/5 can lead elsewhere later. If the text of `path` is kept, this returns a
// name that key_text_read() always resolves to that text, and otherwise NULL. The name stays valid.
const char *key_text_kept_name(const char *path);

#endif
