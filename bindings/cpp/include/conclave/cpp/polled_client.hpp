/// @file
/// The client that one thread polls.
#ifndef CONCLAVE_CPP_POLLED_CLIENT_HPP
#define CONCLAVE_CPP_POLLED_CLIENT_HPP

#include "operations.hpp"
#include "polled_core.hpp"

namespace Conclave {

/// While it exists, the calls of a PolledClient gather, and share packets. A poll also sends them.
class CONCLAVE_NODISCARD(CONCLAVE_TEMPORARY_GUARD) Batch {
  public:
    Batch(const Batch &) = delete;
    Batch &operator=(const Batch &) = delete;
    /// Sends the calls.
    ~Batch() {
        if (core_) conclave_agent_batch(core_->agent(), false);
    }

  private:
    friend class PolledClient;
    explicit Batch(std::shared_ptr<detail::Core> core) noexcept : core_(std::move(core)) {
        if (core_) conclave_agent_batch(core_->agent(), true);
    }

    std::shared_ptr<detail::Core> core_;
};

/// A client without threads, for the lowest latency. It can be moved, but not copied.
///
/// It belongs to one thread at a time, and so do its guards, calls and watches. It works only
/// inside poll(), so poll many times in each TTL, or you lose your locks.
///
/// A call with a callback of up to 64 bytes allocates no memory, within ClientOptions::callbacks.
/// The callback runs inside poll() or close(), and gets views that are valid until it returns.
///
/// A call without a callback polls until it has its result, and returns copies. Other callbacks
/// run meanwhile. Inside a callback, such a call gives ErrorKind::InvalidArgument.
class PolledClient : public Operations<std::string_view> {
  public:
    /// Opens a client with a socket, and waits until the cluster answers. For a client without a
    /// socket, see DpdkPort::open().
    static Result<PolledClient> open(const ClientOptions &options = {}) {
        return open(options, {});
    }

    /// Receives answers, repeats requests, renews leases and runs callbacks. If nothing is due, it
    /// first sleeps until a packet arrives, for at most `wait`. It fails after the close, and
    /// inside a callback.
    Result<void> poll(Duration wait = std::chrono::milliseconds(0)) noexcept {
        const auto core = core_;
        if (!core) return Error(CONCLAVE_CLOSED);
        if (!core->may_block()) return Error(CONCLAVE_BAD_REQUEST, detail::blocks_in_callback);
        return detail::result_of(polled().poll(detail::saturate(wait.ms())));
    }

    /// Begins a batch, which lasts as long as the result.
    Batch batch() noexcept { return Batch(core_); }

    /// For an event loop: call poll() when one of these is readable, or timeout_ms() has passed.
    /// Don't read from them. They stay the same until the close. A DPDK port has none.
    std::vector<int> descriptors() const {
        std::vector<int> all;
        for (std::uint32_t group = 0; core_; group++) {
            int descriptor = conclave_agent_fd(core_->agent(), group);
            if (descriptor < 0) break;
            all.push_back(descriptor);
        }
        return all;
    }

    /// The time until poll() must run, as `poll(2)` takes it: -1 means never. Ask again after each
    /// use of the client.
    int timeout_ms() const noexcept { return core_ ? polled().timeout_ms() : -1; }

  private:
    friend class DpdkPort;
    using Operations::Operations;

    static Result<PolledClient> open(const ClientOptions &options, conclave_agent_options raw) {
        auto core = detail::PolledCore::make(options, raw);
        if (!core) return core.error();
        return PolledClient(std::move(*core));
    }

    detail::PolledCore &polled() const noexcept {
        return static_cast<detail::PolledCore &>(*core_);
    }
};

} // namespace Conclave

#endif
