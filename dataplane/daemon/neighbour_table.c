// Asks the kernel about its table of neighbours. See neighbour_table.h.
#include "neighbour_table.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ATTRIBUTES_AT NLMSG_SPACE(sizeof(struct ndtmsg))

static struct neighbour_table read_attributes(const struct rtattr *attribute, int bytes) {
    struct neighbour_table table = {0};
    const size_t overflows_at = offsetof(struct ndt_stats, ndts_table_fulls);
    while (RTA_OK(attribute, bytes)) {
        const uint8_t *start = (const uint8_t *)attribute, *value = start + RTA_LENGTH(0);
        size_t length = attribute->rta_len - RTA_LENGTH(0);
        if (attribute->rta_type == NDTA_THRESH3 && length >= sizeof table.limit)
            memcpy(&table.limit, value, sizeof table.limit);
        if (attribute->rta_type == NDTA_STATS && length >= overflows_at + sizeof table.overflows)
            memcpy(&table.overflows, value + overflows_at, sizeof table.overflows);
        bytes -= (int)RTA_ALIGN(attribute->rta_len);
        attribute = (const void *)(start + RTA_ALIGN(attribute->rta_len));
    }
    return table;
}

// The first message of the answer describes the table, and the others its interfaces.
struct neighbour_table neighbour_table_read(int family) {
    const struct {
        struct nlmsghdr header;
        struct ndtmsg table;
    } question = {{sizeof question, RTM_GETNEIGHTBL, NLM_F_REQUEST | NLM_F_DUMP},
                  {.ndtm_family = (uint8_t)family}};
    union {
        struct nlmsghdr header;
        uint8_t bytes[4096];
    } answer;
    ssize_t length = 0;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0) return (struct neighbour_table){0};
    if (send(fd, &question, sizeof question, 0) > 0) length = recv(fd, &answer, sizeof answer, 0);
    close(fd);
    if (length < (ssize_t)ATTRIBUTES_AT || answer.header.nlmsg_type != RTM_NEWNEIGHTBL ||
        answer.header.nlmsg_len > length || answer.header.nlmsg_len < ATTRIBUTES_AT)
        return (struct neighbour_table){0};
    return read_attributes((const void *)(answer.bytes + ATTRIBUTES_AT),
                           (int)(answer.header.nlmsg_len - ATTRIBUTES_AT));
}
