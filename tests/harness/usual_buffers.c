// For LD_PRELOAD: limits the buffers of sockets as net.core.rmem_max and wmem_max have long done by
// default. Recent kernels allow more, and a network namespace cannot have a limit of its own.
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#pragma GCC visibility push(default)

int setsockopt(int fd, int level, int name, const void *value, socklen_t length) {
    static const int most = 212992;
    int wanted = 0;
    if (level == SOL_SOCKET && (name == SO_SNDBUF || name == SO_RCVBUF) && length == sizeof wanted)
        memcpy(&wanted, value, sizeof wanted);
    return (int)syscall(SYS_setsockopt, fd, level, name, wanted > most ? &most : value, length);
}
