// What the gateways and the venue say to each other: one datagram and its answer, on a Unix socket.
#ifndef ORDER_GATEWAYS_WIRE_HPP
#define ORDER_GATEWAYS_WIRE_HPP

#include <sys/socket.h>
#include <sys/un.h>

#include <cstdint>
#include <cstring>

struct Request {
    enum Kind : std::uint64_t { Status, NewOrder } kind;
    std::uint64_t token; // of the gateway's lock
    std::uint64_t order; // its id, as a ClOrdID in FIX
};

enum class Response : char { Accepted, UnknownOrder, StaleToken, NoAnswer };

inline sockaddr_un address_of(const char *path) {
    sockaddr_un address{AF_UNIX, {}};
    std::strncpy(address.sun_path, path, sizeof address.sun_path - 1);
    return address;
}

#endif
