/// @file
/// The options of calls. Their setters can be chained, as in `LockOptions().ttl(2s).wait(10s)`.
/// You can use one object for many calls.
#ifndef CONCLAVE_CPP_CALL_OPTIONS_HPP
#define CONCLAVE_CPP_CALL_OPTIONS_HPP

#include "guards.hpp"

namespace Conclave {

/// The terms of a lease. Locks and leaderships have one too.
template <class Self> class Terms {
  public:
    /// If the process dies, others get the lock after this time. Default: 5 seconds.
    Self &ttl(Duration time) noexcept { return call_.ttl_ms = detail::nonzero_ms(time), self(); }
    /// Without renewals, the lock counts as lost this long before others can get it. The default
    /// depends on the TTL.
    Self &margin(Duration time) noexcept { return call_.margin_ms = time.ms(), self(); }
    /// After a loss, keep others out for this much longer.
    Self &delay(Duration time) noexcept { return call_.delay_ms = time.ms(), self(); }
    /// What `conclave locks` shows beside host, process and user.
    Self &note(std::string_view text) { return note_ = text, self(); }

    /// @cond
  protected:
    Terms(conclave_agent_operation operation, conclave_grant_kind kind) noexcept
        : call_(detail::call_of(operation)) {
        call_.kind = kind;
        if (operation == CONCLAVE_AGENT_ACQUIRE) call_.wait_ms = CONCLAVE_WAIT_FOREVER;
    }
    Self &self() noexcept { return static_cast<Self &>(*this); }
    conclave_agent_call raw() const noexcept {
        conclave_agent_call call = call_;
        call.note = detail::bytes_of(note_);
        return call;
    }

    conclave_agent_call call_;
    /// @endcond

  private:
    friend detail::Access;
    std::string note_;
};

/// For Operations::lease().
class LeaseOptions : public Terms<LeaseOptions> {
  public:
    LeaseOptions() noexcept : Terms(CONCLAVE_AGENT_OPEN_LEASE, CONCLAVE_EXCLUSIVE) {}
};

/// What locks and elections have in common.
template <class Self> class AcquireOptions : public Terms<Self> {
  public:
    /// Give up after this time: with ErrorKind::Busy if the lock is taken, and Unavailable if the
    /// cluster is silent. At most 24 hours. Default: Conclave::forever.
    Self &wait(Duration time) noexcept { return this->call_.wait_ms = time.ms(), this->self(); }
    /// Hold it under this lease, which then decides all the terms. The guard keeps the lease alive.
    Self &lease(const Lease &under) noexcept {
        return this->call_.lease = detail::Access::raw(under), this->self();
    }

    /// @cond
  protected:
    explicit AcquireOptions(conclave_grant_kind kind) noexcept
        : Terms<Self>(CONCLAVE_AGENT_ACQUIRE, kind) {}
    /// @endcond
};

/// For Operations::lock(). By default, a lock is exclusive.
class LockOptions : public AcquireOptions<LockOptions> {
  public:
    LockOptions() noexcept : AcquireOptions(CONCLAVE_EXCLUSIVE) {}

    /// Hold the lock together with other shared holders.
    LockOptions &shared() noexcept { return call_.kind = CONCLAVE_SHARED, *this; }
    /// Take one permit of a semaphore that has this many.
    LockOptions &permits(std::uint32_t count) noexcept {
        if (call_.kind != CONCLAVE_SHARED) call_.kind = CONCLAVE_PERMIT; // or the agent refuses
        return call_.permits = count, *this;
    }
    /// After the release, the client keeps the lock for this time, or until another client wants
    /// it. Taking it again then needs no packet, and gives the same token.
    LockOptions &keep(Duration time = forever) noexcept { return call_.keep_ms = time.ms(), *this; }
    /// Call this when another client or thread wants the lock. It may run before a blocking lock()
    /// has returned. The guard's destructor waits for it, as for that of Hold::when_lost().
    LockOptions &on_wanted(std::function<void()> callback) {
        call_.flags = callback ? CONCLAVE_AGENT_TELL_WANTED : 0;
        on_wanted_ = std::make_shared<std::function<void()>>(std::move(callback));
        return *this;
    }

  private:
    friend detail::Access;
    detail::Listener wanted() const {
        if (!call_.flags) return {};
        return detail::Listener(
            [tell = on_wanted_](detail::Core &, const conclave_completion &) { (*tell)(); });
    }

    std::shared_ptr<std::function<void()>> on_wanted_; // shared, so that a call allocates nothing
};

/// Selects the next leader. All candidates must use the same policy.
enum class Policy {
    Fifo = CONCLAVE_FIFO,         ///< The candidate that has waited longest.
    Priority = CONCLAVE_PRIORITY, ///< The highest priority.
    Preempt = CONCLAVE_PREEMPT,   ///< The same, and a higher one replaces the leader at once.
};

/// For Operations::elect().
class ElectOptions : public AcquireOptions<ElectOptions> {
  public:
    ElectOptions() noexcept : AcquireOptions(CONCLAVE_LEADERSHIP) {}

    /// Default: Policy::Fifo.
    ElectOptions &policy(Policy which) noexcept {
        return call_.policy = static_cast<std::uint32_t>(which), *this;
    }
    /// A higher number wins.
    ElectOptions &priority(std::uint32_t number) noexcept { return call_.priority = number, *this; }
};

/// What all writes have in common.
template <class Self> class WriteOptions {
  public:
    /// Write only while this lock or leadership holds, as the cluster sees it. Otherwise the call
    /// fails with ErrorKind::LockLost. The guard must be one of the same client.
    ///
    /// A write takes one fence. With a second one, it fails with ErrorKind::InvalidArgument: use
    /// Operations::commit() for several.
    Self &if_token(const Grant &grant) noexcept {
        has_second_fence_ = call_.item != 0;
        return call_.item = detail::Access::raw(grant), self();
    }
    /// Removes the fence. To use these options with another, call `without_token().if_token(next)`.
    Self &without_token() noexcept { return call_.item = 0, has_second_fence_ = false, self(); }

    /// @cond
  protected:
    explicit WriteOptions(conclave_agent_operation operation) noexcept
        : call_(detail::call_of(operation)) {}
    Self &self() noexcept { return static_cast<Self &>(*this); }
    Self &compare_revision(std::uint64_t revision) noexcept {
        call_.flags |= CONCLAVE_AGENT_IF_REVISION;
        return call_.revision = revision, self();
    }
    Self &compare(std::uint64_t version) noexcept {
        call_.flags |= CONCLAVE_AGENT_IF_VERSION;
        return call_.version = version, self();
    }
    conclave_agent_call raw() const noexcept { return call_; }

    conclave_agent_call call_;
    bool has_zero_ttl_ = false;
    /// @endcond

  private:
    friend detail::Access;
    // A mistake that the agent can't see in the call, or null.
    const char *refusal() const noexcept {
        if (has_second_fence_)
            return "A write takes one if_token(): use commit() for several, or call "
                   "without_token() first to replace it.";
        return has_zero_ttl_ ? detail::zero_key_ttl : nullptr;
    }

    bool has_second_fence_ = false;
};

/// For Operations::put().
class PutOptions : public WriteOptions<PutOptions> {
  public:
    PutOptions() noexcept : WriteOptions(CONCLAVE_AGENT_PUT) {}

    /// Compare and swap: write only if the key's last change has this revision, such as
    /// Entry::modified, and otherwise fail with ErrorKind::Conflict. With 0, the key must be new.
    PutOptions &if_revision(std::uint64_t revision) noexcept { return compare_revision(revision); }
    /// The same for the key's version, which comes again after a deletion or a restore.
    PutOptions &if_version(std::uint64_t version) noexcept { return compare(version); }
    /// The cluster deletes the key when this lease ends.
    PutOptions &lease(const Lease &under) noexcept {
        return call_.lease = detail::Access::raw(under), *this;
    }
    /// The cluster deletes the key after this time, which must be more than zero.
    PutOptions &ttl(Duration time) noexcept {
        has_zero_ttl_ = time.ms() == 0;
        return call_.ttl_ms = time.ms(), *this;
    }
};

/// For Operations::erase().
class EraseOptions : public WriteOptions<EraseOptions> {
  public:
    EraseOptions() noexcept : WriteOptions(CONCLAVE_AGENT_DELETE) {}

    /// As PutOptions::if_revision().
    EraseOptions &if_revision(std::uint64_t revision) noexcept {
        return compare_revision(revision);
    }
    /// As PutOptions::if_version().
    EraseOptions &if_version(std::uint64_t version) noexcept { return compare(version); }
};

/// For Operations::add().
class AddOptions : public WriteOptions<AddOptions> {
  public:
    AddOptions() noexcept : WriteOptions(CONCLAVE_AGENT_ADD) {}
};

/// The keys that Operations::page() lists. Unlike the options, it only borrows its texts.
class Range {
  public:
    /// The keys that begin with `text`.
    static Range prefix(std::string_view text) noexcept { return {text, {}, 0}; }
    /// The keys from `first` up to, but not including, `end`. An empty bound means no bound.
    static Range between(std::string_view first, std::string_view end) noexcept {
        return {first, end, CONCLAVE_AGENT_RANGE};
    }
    /// Leave out the keys up to and including this one, such as the last of the page before.
    Range &after(std::string_view key) noexcept {
        return call_.after = detail::bytes_of(key), *this;
    }
    /// Read only the names.
    Range &without_values() noexcept { return call_.flags |= CONCLAVE_AGENT_NO_VALUES, *this; }

  private:
    friend detail::Access;
    Range(std::string_view first, std::string_view end, std::uint32_t flags) noexcept
        : call_(detail::call_of(CONCLAVE_AGENT_LIST, first, end)) {
        call_.flags = flags;
    }
    conclave_agent_call raw() const noexcept { return call_; }

    conclave_agent_call call_;
};

/// For Operations::watch(). By default, a watch reports the changes of one key from now on.
class WatchOptions {
  public:
    WatchOptions() noexcept : call_(detail::call_of(CONCLAVE_AGENT_WATCH)) { space(Space::Key); }

    /// Watch all names that begin with the given one.
    WatchOptions &prefix() noexcept { return call_.flags |= CONCLAVE_AGENT_PREFIX, *this; }
    /// Begin with a put for each key that exists.
    WatchOptions &present() noexcept { return call_.flags |= CONCLAVE_AGENT_PRESENT, *this; }
    /// The first revision to report.
    WatchOptions &start(std::uint64_t revision) noexcept {
        return call_.revision = revision, *this;
    }
    /// Watch locks, elections or decisions instead of keys.
    WatchOptions &space(Space which) noexcept {
        return call_.space = static_cast<std::uint32_t>(which), *this;
    }
    /// End with ErrorKind::Unavailable if the majority of the cluster does not answer within the
    /// client's timeout. Otherwise a silent cluster looks like a name that does not change.
    WatchOptions &require_quorum() noexcept {
        return call_.flags |= CONCLAVE_AGENT_REQUIRE_QUORUM, *this;
    }

  private:
    friend detail::Access;
    conclave_agent_call raw() const noexcept { return call_; }

    conclave_agent_call call_;
};

/// For Operations::observe().
class ObserveOptions {
  public:
    /// As WatchOptions::require_quorum().
    ObserveOptions &require_quorum() noexcept {
        return call_.flags |= CONCLAVE_AGENT_REQUIRE_QUORUM, *this;
    }

  private:
    friend detail::Access;
    conclave_agent_call raw() const noexcept { return call_; }

    conclave_agent_call call_ = detail::call_of(CONCLAVE_AGENT_OBSERVE);
};

} // namespace Conclave

#endif
