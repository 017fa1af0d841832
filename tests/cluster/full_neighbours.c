// For LD_PRELOAD: the kernel's table of neighbours seems to overflow while the file $FULL_WHILE
// exists. A test cannot fill the real one, because all network namespaces share it.
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#pragma GCC visibility push(default)

ssize_t recv(int fd, void *bytes, size_t room, int flags) {
    static uint64_t overflows = 1000; // from before the node's start
    ssize_t length = syscall(SYS_recvfrom, fd, bytes, room, flags, NULL, NULL);
    struct nlmsghdr *header = bytes;
    if (length < (ssize_t)sizeof *header || header->nlmsg_type != RTM_NEWNEIGHTBL) return length;
    overflows += access(getenv("FULL_WHILE"), F_OK) == 0;
    int left = (int)NLMSG_PAYLOAD(header, sizeof(struct ndtmsg));
    struct rtattr *attribute = (void *)((char *)bytes + NLMSG_SPACE(sizeof(struct ndtmsg)));
    for (; RTA_OK(attribute, left); attribute = RTA_NEXT(attribute, left))
        if (attribute->rta_type == NDTA_STATS)
            memcpy((char *)RTA_DATA(attribute) + offsetof(struct ndt_stats, ndts_table_fulls),
                   &overflows, sizeof overflows);
    return length;
}
