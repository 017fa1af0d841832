/// @file
/// The client that threads share.
#ifndef CONCLAVE_CPP_CLIENT_HPP
#define CONCLAVE_CPP_CLIENT_HPP

#include "operations.hpp"
#include "shared_core.hpp"

namespace Conclave {

/// A client for any number of threads. It can be moved, but not copied.
///
/// A thread of the library renews its leases, whatever the program does, unless you set
/// ClientOptions::watchdog. Callbacks run on another thread of the client, one after the other,
/// with signals blocked. They may make blocking calls. A slow callback delays only other
/// callbacks, and never one of Hold::when_lost().
///
/// The destructor closes the client, and waits for its last callbacks, unless one of them has
/// called it. After `fork()`, the child must open a client of its own.
class Client : public Operations<std::string> {
  public:
    /// Opens a client, and waits until the cluster answers.
    static Result<Client> open(const ClientOptions &options = {}) {
        auto core = detail::SharedCore::make(options);
        if (!core) return core.error();
        return Client(std::move(*core));
    }

    using Operations::observe;
    using Operations::watch;

    /// Opens a watch whose events you read with Watch::next().
    Result<Watch> watch(std::string_view name, const WatchOptions &options = {}) {
        return open_watch(name, options);
    }

    /// Follows an election, whose leaders you read with Observer::next().
    Result<Observer> observe(std::string_view name, const ObserveOptions &options = {}) {
        auto states = open_watch(name, options);
        if (!states) return states.error();
        return detail::Access::make<Observer>(std::move(*states));
    }

  private:
    using Operations::Operations;

    template <class Options>
    Result<Watch> open_watch(std::string_view name, const Options &options) {
        auto inbox = std::make_shared<detail::Inbox>();
        detail::Listener fill(
            [inbox](detail::Core &, const conclave_completion &next) { inbox->add(next); });
        auto source = subscribe(name, options, detail::Topic::Inbox, std::move(fill));
        if (!source) return source.error();
        return detail::Access::make<Watch>(std::move(*source), std::move(inbox));
    }
};

} // namespace Conclave

#endif
