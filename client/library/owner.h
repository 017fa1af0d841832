// Does a handle belong to this process, or did fork() copy it from the parent?
//
// The kernel fills a page with zeros in every child process (MADV_WIPEONFORK, Linux 4.14). So one
// read answers the question, while getpid() would be a system call. It also works after clone(),
// which pthread_atfork() does not notice.
#ifndef CONCLAVE_CLIENT_OWNER_H
#define CONCLAVE_CLIENT_OWNER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>
#include <unistd.h>

struct handle_owner {
    atomic_uint *mark; // 1, or 0 in a child; NULL: the kernel does not support this
    pid_t process;
};

// This process becomes the owner.
void owner_take(struct handle_owner *owner);
void owner_end(struct handle_owner *owner);

static inline bool owner_is_here(const struct handle_owner *owner) {
    if (owner->mark) return atomic_load_explicit(owner->mark, memory_order_relaxed) != 0;
    return owner->process == getpid();
}

#endif
