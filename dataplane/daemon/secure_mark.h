// A data directory remembers that a secure node has used it, so that a configuration which has lost
// its [security] does not serve the data to anybody.
//
// The mark is an empty file, which release 0.8.0 ignores. That release sets no mark, but its secure
// nodes leave the keys of their tickets. `directory` is the node's data_dir: one mark stands for
// all groups.
#ifndef CONCLAVE_SECURE_MARK_H
#define CONCLAVE_SECURE_MARK_H

#define SECURE_MARK_FILE "secure"

enum secure_mark {
    SECURE_MARK_NONE,
    // Only the keys of tickets: from release 0.8.0, or from a node with accept = both.
    SECURE_MARK_TRACE,
    SECURE_MARK_SET,
};

// A directory that does not exist, or cannot be read, has none.
enum secure_mark secure_mark_read(const char *directory);
// Both are durable, and can be repeated. They return 0, or an errno.
int secure_mark_set(const char *directory);
int secure_mark_remove(const char *directory);

#endif
