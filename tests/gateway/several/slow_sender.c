// For LD_PRELOAD: while the file $SLOW_WHILE exists, a program stands still before each datagram
// that it sends, as on a machine with too much load.
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_US 110000

// glibc declares the address as a union, so its header is left out.
__attribute__((visibility("default"))) ssize_t
sendto(int fd, const void *data, size_t length, int flags, const void *to, socklen_t to_length);

ssize_t sendto(int fd, const void *data, size_t length, int flags, const void *to,
               socklen_t to_length) {
    if (to != NULL && access(getenv("SLOW_WHILE"), F_OK) == 0) usleep(DELAY_US);
    return syscall(SYS_sendto, fd, data, length, flags, to, to_length);
}
