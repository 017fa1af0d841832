// An imitation of VMA and XLIO, for LD_PRELOAD. Like them, it lets the kernel accept the option
// UDP_SEGMENT, and then sends without control messages. With API_FD, it also answers their question
// for extra functions on that descriptor.
#include <stddef.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#pragma GCC visibility push(default)

ssize_t sendmsg(int fd, const struct msghdr *message, int flags) {
    struct msghdr plain = *message;
    plain.msg_control = NULL;
    plain.msg_controllen = 0;
    return syscall(SYS_sendmsg, fd, &plain, flags);
}

int sendmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags) {
    for (unsigned int i = 0; i < count; i++) {
        ssize_t sent = sendmsg(fd, &messages[i].msg_hdr, flags);
        if (sent < 0) return i > 0 ? (int)i : -1;
        messages[i].msg_len = (unsigned int)sent;
    }
    return (int)count;
}

#ifdef API_FD
int getsockopt(int fd, int level, int name, void *value, socklen_t *length) {
    if (fd == API_FD && level == SOL_SOCKET && name == 2800 && *length >= sizeof(void *)) return 0;
    return (int)syscall(SYS_getsockopt, fd, level, name, value, length);
}
#endif

#pragma GCC visibility pop
