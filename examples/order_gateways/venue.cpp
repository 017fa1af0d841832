// A trading venue that refuses stale tokens. It knows nothing of Conclave, and it executes an order
// again if it gets it again. It prints "MICROSECONDS accepted|refused ORDER TOKEN" for each order.
//
//     venue SOCKET [no-fence]
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <set>

#include "wire.hpp"

namespace {

bool checks_tokens = true;
std::uint64_t highest_token = 0; // a real venue stores it with the orders
std::set<std::uint64_t> executed;

void record(const char *what, const Request &request) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    std::printf("%ld %s %lu %lu\n", now / std::chrono::microseconds(1), what, request.order,
                request.token);
    std::fflush(stdout);
}

// A question raises the fence too. So no older gateway can make "unknown order" untrue afterwards.
Response serve(const Request &request) {
    const bool is_stale = checks_tokens && request.token < highest_token;
    highest_token = std::max(highest_token, request.token);
    if (request.kind == Request::NewOrder) record(is_stale ? "refused" : "accepted", request);
    if (is_stale) return Response::StaleToken;
    if (request.kind == Request::NewOrder) executed.insert(request.order);
    return executed.count(request.order) ? Response::Accepted : Response::UnknownOrder;
}

} // namespace

int main(int argc, char **argv) {
    if (argc < 2) return std::fputs("usage: venue SOCKET [no-fence]\n", stderr), 2;
    checks_tokens = argc < 3 || std::strcmp(argv[2], "no-fence") != 0;
    const sockaddr_un own = address_of(argv[1]);
    const int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    if (bind(fd, reinterpret_cast<const sockaddr *>(&own), sizeof own) != 0)
        return std::perror(argv[1]), 1;
    for (;;) {
        Request request{};
        sockaddr_un gateway{};
        auto *sender = reinterpret_cast<sockaddr *>(&gateway);
        socklen_t length = sizeof gateway;
        if (recvfrom(fd, &request, sizeof request, 0, sender, &length) != sizeof request) continue;
        const Response response = serve(request);
        sendto(fd, &response, sizeof response, MSG_DONTWAIT, sender, length);
    }
}
