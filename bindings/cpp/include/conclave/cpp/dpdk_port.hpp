/// @file
/// A DPDK port for polled clients.
#ifndef CONCLAVE_CPP_DPDK_PORT_HPP
#define CONCLAVE_CPP_DPDK_PORT_HPP

#include "polled_client.hpp"

#include <conclave/dpdk.h>

namespace Conclave {

/// A DPDK port, on which polled clients bypass the kernel. It can be moved, but not copied.
///
/// A program that uses this class needs an installed libconclave-dpdk: build it with
/// `pkg-config --cflags --libs conclave-dpdk`. One thread at a time may use the port and all its
/// clients. The port stops when this object and its last client are gone.
///
/// @code
/// conclave_dpdk_options options{};
/// options.address = "10.0.0.9";
/// options.eal = "-a 0000:01:00.0";
/// auto port = Conclave::DpdkPort::start(options);
/// if (!port) return fail(port.error());
/// auto client = port->open();
/// @endcode
class DpdkPort {
  public:
    /// Starts a port on devices of its own, or on a queue of the program. `<conclave/dpdk.h>`
    /// describes the options.
    static Result<DpdkPort> start(const conclave_dpdk_options &options) {
        conclave_dpdk_t *port = nullptr;
        char reason[CONCLAVE_ERROR_BYTES] = "";
        conclave_status status = conclave_dpdk_start(&options, &port, reason);
        if (status != CONCLAVE_OK) return Error(status, reason);
        return DpdkPort(port);
    }

    /// Opens a client on this port, and waits until the cluster answers.
    Result<PolledClient> open(const ClientOptions &options = {}) {
        if (!port_) return Error(CONCLAVE_BAD_REQUEST, "This DPDK port has been moved away.");
        conclave_agent_options raw{};
        raw.port = port_.get();
        raw.open_on_port = conclave_dpdk_handles_open;
        return PolledClient::open(options, raw);
    }

    /// For `conclave_dpdk_input()` and `conclave_dpdk_counter()`.
    conclave_dpdk_t *native_handle() const noexcept { return port_.get(); }

  private:
    explicit DpdkPort(conclave_dpdk_t *port) noexcept : port_(port, conclave_dpdk_stop) {}

    std::unique_ptr<conclave_dpdk_t, void (*)(conclave_dpdk_t *)> port_;
};

} // namespace Conclave

#endif
