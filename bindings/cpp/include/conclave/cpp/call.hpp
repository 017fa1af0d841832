/// @file
/// The two ways to make a call: by waiting, and with a callback.
#ifndef CONCLAVE_CPP_CALL_HPP
#define CONCLAVE_CPP_CALL_HPP

#include "core.hpp"
#include "values.hpp"

namespace Conclave {

class Hold;

/// A call with a callback that has started. Dropping this object does not cancel the call.
class Call {
  public:
    /// Refers to no call.
    Call() noexcept = default;

    /// Gives up the call, and never waits.
    ///
    /// @return True if the callback will get ErrorKind::Cancelled. A lock that the cluster grants
    /// all the same is released, but a write may still happen. False if it is too late, because
    /// the callback has begun or the call was cancelled before, and if the heap is full.
    bool cancel() const noexcept {
        auto core = core_.lock();
        return core && core->cancel(item_);
    }

  private:
    friend detail::Access;
    Call(const std::shared_ptr<detail::Core> &core, std::uint64_t item) noexcept
        : core_(core), item_(item) {}

    std::weak_ptr<detail::Core> core_;
    std::uint64_t item_ = 0;
};

/// The default of each parameter `done`: the call has no callback, and waits for its result.
struct Blocking {};

/// What a call returns: `Result<T>` if it waits, and `Result<Call>` if it has a callback.
///
/// The callback gets the `Result<T>`. It runs exactly once, and never inside the call that starts
/// it. If that call returns an error, nothing has started, and the callback does not run.
template <class T, class Done>
using Reply = Result<std::conditional_t<std::is_same_v<Done, Blocking>, T, Call>>;

namespace detail {

inline constexpr char blocks_in_callback[] =
    "A callback of a polled client can't poll or wait: give the call a callback of its own.";

// What the reader of a result must remember of the call.
struct CallFacts {
    explicit CallFacts(const conclave_agent_call &call) noexcept
        : lease(lease_of_acquire(call)), is_kept(call.keep_ms != 0),
          tells_wanted(call.flags & CONCLAVE_AGENT_TELL_WANTED), has_steps(call.step_count != 0) {}

    // After a failure, no guard takes over what Core::start() has added.
    void clean_up(Core &core, std::uint64_t item) const noexcept {
        if (tells_wanted) core.forget(item);
        if (lease) core.leave_lease(lease);
    }

    std::uint64_t lease;
    bool is_kept, tells_wanted, has_steps;
};

// What a guard is made from.
struct Granted {
    std::shared_ptr<Core> core;
    std::uint64_t item, token;
    CallFacts facts;
};

// The library's thread may call this, and can't wait until memory is free.
template <class T> Result<T> copy_of(const conclave_result &result) noexcept {
    std::optional<T> copy;
    if (has_memory_for([&] { copy.emplace(read(As<T>{}, result)); })) return std::move(*copy);
    return Error(CONCLAVE_UNKNOWN, "The call has run, but there is no memory for its result.");
}

// The status `Absent` is no error, but an empty optional or false.
template <class T, conclave_status Absent>
Result<T> decode(Core &core, const conclave_completion &done, CallFacts facts) {
    if constexpr (Absent != CONCLAVE_OK) {
        if (done.status == Absent) return T{};
    }
    if (done.status != CONCLAVE_OK)
        return Access::make<Error>(done, facts.has_steps ? done.result->step : CONCLAVE_NO_STEP);
    if (lacks_part(As<T>{}, done.result))
        return Error(CONCLAVE_UNKNOWN, "The transaction has run, but a result could not be read.");
    if constexpr (std::is_void_v<T>)
        return {};
    else if constexpr (std::is_base_of_v<Hold, T>)
        return Access::make<T>(
            Granted{core.shared_from_this(), done.item, done.result->token, facts});
    else
        return copy_of<T>(*done.result);
}

// A blocked thread. Whichever thread receives the result writes it, and wakes only this thread.
template <class T, conclave_status Absent> class Waiter {
  public:
    Waiter(Core &core, conclave_agent_call &call) noexcept : core_(core), facts_(call) {
        (void)sem_init(&answered_, 0, 0);
        call.context = this;
        call.done = [](void *context, const conclave_completion *done) noexcept {
            auto *self = static_cast<Waiter *>(context);
            self->result_.emplace(decode<T, Absent>(self->core_, *done, self->facts_));
            (void)sem_post(&self->answered_);
        };
    }
    Waiter(const Waiter &) = delete;
    Waiter &operator=(const Waiter &) = delete;
    ~Waiter() { (void)sem_destroy(&answered_); }

    Result<T> wait(std::uint64_t item) {
        core_.await(answered_);
        if (!result_->has_value()) facts_.clean_up(core_, item);
        return std::move(*result_);
    }

  private:
    Core &core_;
    CallFacts facts_;
    sem_t answered_;
    std::optional<Result<T>> result_;
};

template <class T, conclave_status Absent>
Result<T> call_and_wait(std::shared_ptr<Core> &core, conclave_agent_call &call, Listener &&wanted) {
    if (!core->may_block()) return Error(CONCLAVE_BAD_REQUEST, blocks_in_callback);
    Waiter<T, Absent> waiter(*core, call);
    conclave_receipt receipt;
    conclave_status status = core->start(call, receipt, Topic::Answer, {}, std::move(wanted));
    if (status != CONCLAVE_OK) return Error(status, receipt.reason);
    if constexpr (std::is_base_of_v<Hold, T>) {
        if (receipt.token)
            return Access::make<T>(
                Granted{std::move(core), receipt.item, receipt.token, CallFacts(call)});
    }
    return waiter.wait(receipt.item);
}

template <class T, conclave_status Absent, class Done>
Result<Call> call_back(const std::shared_ptr<Core> &core, const conclave_agent_call &call,
                       Done done, Listener &&wanted) {
    static_assert(std::is_invocable_v<Done &, Result<T>>,
                  "The callback must take the Result that the call returns without a callback. "
                  "That of a PolledClient has views, such as EntryView instead of Entry.");
    Listener listener([callback = std::move(done), facts = CallFacts(call)](
                          Core &from, const conclave_completion &answer) mutable {
        if (answer.status != CONCLAVE_OK) facts.clean_up(from, answer.item);
        callback(decode<T, Absent>(from, answer, facts));
    });
    conclave_receipt receipt;
    conclave_status status =
        core->start(call, receipt, Topic::Answer, std::move(listener), std::move(wanted));
    if (status != CONCLAVE_OK) return Error(status, receipt.reason);
    return Access::make<Call>(core, receipt.item);
}

// The function shares the core, because a callback may destroy the client or guard meanwhile.
template <class T, conclave_status Absent = CONCLAVE_OK, class Done>
// NOLINTNEXTLINE(performance-unnecessary-value-param)
Reply<T, Done> submit(std::shared_ptr<Core> core, conclave_agent_call &call, Done done,
                      Listener &&wanted = {}) {
    if (!core) return Error(CONCLAVE_CLOSED);
    if constexpr (std::is_same_v<Done, Blocking>)
        return call_and_wait<T, Absent>(core, call, std::move(wanted));
    else
        return call_back<T, Absent>(core, call, std::move(done), std::move(wanted));
}

} // namespace detail
} // namespace Conclave

#endif
