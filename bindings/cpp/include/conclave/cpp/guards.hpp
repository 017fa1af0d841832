/// @file
/// Locks, leaderships and leases that the program holds.
#ifndef CONCLAVE_CPP_GUARDS_HPP
#define CONCLAVE_CPP_GUARDS_HPP

#include <atomic>

#include "call.hpp"

namespace Conclave {
namespace detail {

// Threads may use one guard together, and it can still be moved.
template <class T> class Relaxed {
  public:
    Relaxed(T value = {}) noexcept : value_(value) {}
    Relaxed(const Relaxed &other) noexcept : value_(other) {}
    Relaxed &operator=(const Relaxed &other) noexcept { return *this = T(other); }
    Relaxed &operator=(T value) noexcept {
        value_.store(value, std::memory_order_relaxed);
        return *this;
    }
    operator T() const noexcept { return value_.load(std::memory_order_relaxed); }

  private:
    std::atomic<T> value_;
};

} // namespace detail

/// What Lock, Leadership and Lease have in common: a guard that can be moved, but not copied.
///
/// Its destructor releases without waiting for the cluster, and does not report a loss. A guard
/// may outlive its client. One that is default-constructed or moved from holds nothing. With a
/// Client, several threads may call the methods of one guard.
///
/// A static or global guard does not release at exit: the process ends before the release is sent,
/// and others wait for the TTL. Call release() before you exit.
class Hold {
  public:
    /// True while the lock or lease is certainly yours. Reads the clock, and sends nothing.
    bool held() const noexcept { return status() == CONCLAVE_OK; }

    /// The same as held(), but with the reason of a loss.
    Result<void> check() const noexcept { return detail::result_of(status()); }

    /// For how long the lock or lease is certainly yours, even without a renewal. 0 after its end.
    std::chrono::milliseconds remaining() const noexcept {
        return std::chrono::milliseconds(core_ ? conclave_agent_remaining_ms(agent(), item_) : 0);
    }

    /// Calls `callback(const Error &)` once, if this is lost or its client is closed before you
    /// release it. If that has happened already, the callback runs inside this call. It replaces an
    /// earlier callback.
    ///
    /// A Client runs the callback on a thread of its own, at the same time as other callbacks. So
    /// none of them can delay it, and it may block. A PolledClient runs it inside poll().
    ///
    /// The callback does not begin after the guard's destructor, and the destructor waits for it if
    /// it is running on another thread. So it may capture whatever outlives the guard, but must not
    /// wait for a thread that destroys the guard.
    template <class Callback> void when_lost(Callback callback) & {
        if (!core_ || is_released_) return;
        listens_ = true;
        const auto core = core_; // the callback may destroy this guard
        detail::Listener listener(
            [tell = std::move(callback)](detail::Core &, const conclave_completion &loss) mutable {
                const Error error = detail::error_of(loss); // `auto &` can't take a temporary
                tell(error);
            });
        core->listen_for_loss(item_, std::move(listener));
    }

    /// Releases the guard, which then holds nothing, and reports the cluster's answer. A loss,
    /// and a second release, give ErrorKind::LockLost. Without a callback, the release of a kept
    /// lock does not wait.
    template <class Done = Blocking> Reply<void, Done> release(Done done = {}) {
        if (!core_) return Error(CONCLAVE_NOT_HOLDER);
        if constexpr (std::is_same_v<Done, Blocking>) {
            if (is_kept_) {
                is_released_ = true;
                return detail::result_of(conclave_agent_end(agent(), item_));
            }
            if (!core_->may_block()) return Error(CONCLAVE_BAD_REQUEST, detail::blocks_in_callback);
        }
        is_released_ = true;
        return submit<void>(detail::call_of(CONCLAVE_AGENT_RELEASE), std::move(done));
    }

    /// @cond
    template <class Callback> void when_lost(Callback) && = delete; // keep the guard in a variable

  protected:
    Hold() noexcept = default;
    explicit Hold(detail::Granted &&granted) noexcept
        : core_(std::move(granted.core)), item_(granted.item), lease_(granted.facts.lease),
          exceptions_(granted.facts.is_kept ? std::uncaught_exceptions() : 0),
          is_kept_(granted.facts.is_kept), listens_(granted.facts.tells_wanted) {}
    Hold(Hold &&) noexcept = default;
    Hold &operator=(Hold &&other) noexcept {
        Hold before(std::move(other));
        std::swap(core_, before.core_);
        std::swap(item_, before.item_);
        std::swap(lease_, before.lease_);
        std::swap(exceptions_, before.exceptions_);
        std::swap(is_kept_, before.is_kept_);
        std::swap(listens_, before.listens_);
        std::swap(is_released_, before.is_released_);
        return *this;
    }
    ~Hold() {
        if (!core_) return;
        if (!is_released_ && item_ != lease_) {
            // After an exception, a write under the present token may still be on its way.
            if (is_kept_ && std::uncaught_exceptions() > exceptions_)
                conclave_agent_give_back(agent(), item_);
            (void)conclave_agent_end(agent(), item_);
        }
        if (lease_) core_->leave_lease(lease_);
        if (listens_) core_->forget(item_);
    }

    conclave_agent_t *agent() const noexcept { return core_ ? core_->agent() : nullptr; }

    // In a call, item 0 would mean no fence or no lease. The agent refuses this number instead.
    std::uint64_t raw() const noexcept { return core_ ? item_ : UINT64_MAX; }

    template <class T, class Done> Reply<T, Done> submit(conclave_agent_call call, Done done) {
        if (!core_) return Error(CONCLAVE_NOT_HOLDER);
        call.item = item_;
        return detail::submit<T>(core_, call, std::move(done));
    }
    /// @endcond

  private:
    friend detail::Access;
    conclave_status status() const noexcept {
        return core_ ? conclave_agent_check(agent(), item_) : CONCLAVE_NOT_HOLDER;
    }

    std::shared_ptr<detail::Core> core_;
    std::uint64_t item_ = 0;
    std::uint64_t lease_ = 0; // the item of the Lease that it uses, or is
    int exceptions_ = 0;      // that were in flight when it began
    bool is_kept_ = false;
    detail::Relaxed<bool> listens_, is_released_;
};

/// A Lock or a Leadership: it has a token, and can fence writes.
class Grant : public Hold {
  public:
    /// The fencing token, which rises with every grant of the name. Send it with all that you
    /// write to other systems. It stays readable after a loss or a release.
    std::uint64_t token() const noexcept {
        if (may_change_ && agent()) {
            if (std::uint64_t present = conclave_agent_token(agent(), raw())) token_ = present;
        }
        return token_;
    }

    /// @cond
  protected:
    Grant() noexcept = default;
    explicit Grant(detail::Granted &&granted) noexcept : Hold(std::move(granted)) {
        token_ = granted.token; // NOLINT(bugprone-use-after-move): only the core has moved
    }
    Grant(Grant &&) noexcept = default;
    Grant &operator=(Grant &&) noexcept = default;
    ~Grant() = default;

    void expect_new_token() noexcept { may_change_ = true; }
    /// @endcond

  private:
    detail::Relaxed<bool> may_change_;
    mutable detail::Relaxed<std::uint64_t> token_;
};

/// One or several locks, or a permit of a semaphore.
class CONCLAVE_NODISCARD(CONCLAVE_TEMPORARY_GUARD) Lock : public Grant {
  public:
    /// Holds nothing.
    Lock() noexcept = default;

    /// Makes a shared lock exclusive, and gives the new token. It waits for the other holders. With
    /// ErrorKind::Conflict, one of them is upgrading too: release the lock, and take it again.
    template <class Done = Blocking>
    Reply<std::uint64_t, Done> upgrade(Duration wait = forever, Done done = {}) {
        expect_new_token();
        auto call = detail::call_of(CONCLAVE_AGENT_UPGRADE);
        call.wait_ms = wait.ms();
        auto reply = submit<std::uint64_t>(call, std::move(done));
        if constexpr (std::is_same_v<Done, Blocking>) (void)token(); // it outlasts a loss
        return reply;
    }

    /// Makes an exclusive lock shared, with the same token. From now on, you may only read.
    template <class Done = Blocking> Reply<void, Done> downgrade(Done done = {}) {
        return submit<void>(detail::call_of(CONCLAVE_AGENT_DOWNGRADE), std::move(done));
    }

    /// For a lock with LockOptions::keep(): don't keep it after this release, so that the next
    /// acquire gets a new token. The destructor does this itself if an exception ends the guard.
    void give_back() noexcept {
        if (agent()) conclave_agent_give_back(agent(), raw());
    }

  private:
    friend detail::Access;
    explicit Lock(detail::Granted &&granted) noexcept : Grant(std::move(granted)) {}
};

/// The lead in an election. Releasing it resigns.
class CONCLAVE_NODISCARD(CONCLAVE_TEMPORARY_GUARD) Leadership : public Grant {
  public:
    /// Holds nothing.
    Leadership() noexcept = default;

    /// Changes the value that other clients read.
    template <class Done = Blocking>
    Reply<void, Done> proclaim(std::string_view value, Done done = {}) {
        return submit<void>(detail::call_of(CONCLAVE_AGENT_PROCLAIM, {}, value), std::move(done));
    }

  private:
    friend detail::Access;
    explicit Leadership(detail::Granted &&granted) noexcept : Grant(std::move(granted)) {}
};

/// A lease that the client renews. Its keys and locks end with it.
///
/// release() ends the lease at once. After the destructor, it lasts as long as a guard or an open
/// acquire under it.
class CONCLAVE_NODISCARD(CONCLAVE_TEMPORARY_GUARD) Lease : public Hold {
  public:
    /// Holds nothing.
    Lease() noexcept = default;

  private:
    friend detail::Access;
    explicit Lease(detail::Granted &&granted) noexcept : Hold(using_itself(std::move(granted))) {}
    static detail::Granted using_itself(detail::Granted granted) noexcept {
        granted.facts.lease = granted.item;
        return granted;
    }
};

} // namespace Conclave

#endif
