// The filter that chooses the members' socket. See udp_members.h.
#include "udp_members.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>

#include "address.h"
#include "base.h"

// Anybody can claim to be a member of an open cluster, and must not keep the kernel compiling.
#define LEARN_AGAIN_NS MS_NS
// The filter compares one number: the sender's port times this, plus the end of its address.
#define PORT_FACTOR 0x9e3779b1u

#define IP_HEADER(offset) ((uint32_t)SKF_NET_OFF + (uint32_t)(offset))

// Leaves that number in the accumulator. A datagram with IP options counts as a client's.
static const struct sock_filter read_sender[] = {
    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, IP_HEADER(0)),
    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 6 << 4, 5, 0), // the version of IP
    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, IP_HEADER(sizeof(struct ip))),
    BPF_STMT(BPF_ALU | BPF_MUL | BPF_K, PORT_FACTOR),
    BPF_STMT(BPF_MISC | BPF_TAX, 0),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, IP_HEADER(offsetof(struct ip, ip_src))),
    BPF_STMT(BPF_JMP | BPF_JA, 4),
    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, IP_HEADER(sizeof(struct ip6_hdr))),
    BPF_STMT(BPF_ALU | BPF_MUL | BPF_K, PORT_FACTOR),
    BPF_STMT(BPF_MISC | BPF_TAX, 0),
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, IP_HEADER(offsetof(struct ip6_hdr, ip6_src) + 12)),
    BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
};
#define READ_SENDER_LENGTH (sizeof read_sender / sizeof *read_sender)

static uint32_t number_of(uint64_t endpoint) {
    uint32_t address = (uint32_t)(endpoint >> 16);
    struct in6_addr ip;
    if (endpoint & ENDPOINT_IPV6 && endpoint_ip(endpoint, ip.s6_addr))
        address = ntohl(ip.s6_addr32[3]);
    return (uint16_t)endpoint * PORT_FACTOR + address;
}

// The filter returns a socket's place among those of the port. If the kernel refuses it, the
// earlier one stays, and the new member shares the clients' socket.
static void attach_filter(const struct udp_members *members) {
    struct sock_filter filter[READ_SENDER_LENGTH + UDP_MEMBERS_MAX + 2];
    struct sock_filter *next = mempcpy(filter, read_sender, sizeof read_sender);
    for (uint32_t left = min_u32(members->learned, UDP_MEMBERS_MAX); left > 0; left--) {
        uint32_t number = number_of(members->endpoints[left - 1]);
        *next++ = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, (uint8_t)left, 0);
    }
    *next++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 0);
    *next++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, 1);
    const struct sock_fprog program = {.len = (uint16_t)(next - filter), .filter = filter};
    (void)setsockopt(members->home, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program);
}

void udp_members_open(struct udp_members *members, struct sender *sender) {
    *members = (struct udp_members){.fd = sender_open_second(sender), .home = sender->home};
}

void udp_members_note(struct udp_members *members, uint64_t now_ns, uint64_t endpoint) {
    if (members->fd < 0 || now_ns < members->learn_ns) return;
    for (uint32_t i = 0; i < min_u32(members->learned, UDP_MEMBERS_MAX); i++)
        if (members->endpoints[i] == endpoint) return;
    members->endpoints[members->learned++ % UDP_MEMBERS_MAX] = endpoint;
    members->learn_ns = members->learned >= UDP_MEMBERS_MAX ? now_ns + LEARN_AGAIN_NS : 0;
    attach_filter(members);
}
