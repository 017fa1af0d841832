// For dpdk.sh: takes a lock and writes a key over a DPDK port, and prints the token.
//
//     on_dpdk ADDRESS EAL-ARGUMENTS
#include <conclave.hpp>

using namespace std::chrono_literals;

static int fail(const char *message) {
    return std::fprintf(stderr, "%s\n", message), 1;
}

int main(int argc, char **argv) {
    if (argc != 3) return fail("usage: on_dpdk ADDRESS EAL-ARGUMENTS");
    conclave_dpdk_options device{};
    device.address = argv[1];
    device.eal = argv[2];
    device.yield = true;
    auto port = Conclave::DpdkPort::start(device);
    if (!port) return fail(port.error().message());

    Conclave::ClientOptions options;
    options.timeout = 90s;
    auto client = port->open(options).value();
    if (!client.descriptors().empty()) return fail("the client has a socket");
    port = Conclave::Error(CONCLAVE_CLOSED); // the client keeps the port running

    auto lock = client.lock("{cpp}", Conclave::LockOptions().ttl(1h)).value();
    bool is_written = false;
    auto note = [&](Conclave::Result<Conclave::Written> put) { is_written = put->version == 1; };
    const std::string token = std::to_string(lock.token());
    client.put("{cpp}/token", token, Conclave::PutOptions().if_token(lock), note).value();
    while (!is_written) client.poll().value();
    lock.release().value();
    std::puts(token.c_str());
}
