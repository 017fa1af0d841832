/// @file
/// Watches: with a callback, or read by the program.
#ifndef CONCLAVE_CPP_WATCH_HPP
#define CONCLAVE_CPP_WATCH_HPP

#include <deque>

#include "core.hpp"
#include "guards.hpp"
#include "values.hpp"

namespace Conclave {
namespace detail {

// Tells the agent how much of a watch the program has got, so that it can go on.
class ReadBytes {
  public:
    // The bytes to report now, usually none.
    std::size_t add(std::size_t bytes) noexcept {
        bytes_ += bytes;
        return bytes_ < (64u << 10) ? 0 : std::exchange(bytes_, 0);
    }

  private:
    std::size_t bytes_ = 0;
};

// An event of an observer is the state of its election.
template <class Text> std::optional<BasicLeader<Text>> leader_of(BasicEvent<Text> &&state) {
    if (!state.token) return std::nullopt;
    return BasicLeader<Text>{std::move(state.value), state.token, state.lease};
}

template <class Text> bool is_known(const BasicEvent<Text> &state) noexcept {
    return state.what != static_cast<What>(CONCLAVE_LEADER_UNKNOWN);
}

// The callback gets a Result of what `adapt` makes of each event, and perhaps `known`.
template <class Text, class Callback, class Adapt>
Listener listener_for_events(Callback callback, Adapt adapt) {
    using Next = Result<decltype(adapt(BasicEvent<Text>()))>;
    static_assert(std::disjunction_v<std::is_invocable<Callback &, Next>,
                                     std::is_invocable<Callback &, Next, bool>>,
                  "The callback must take a Result<Event>, or that of an observer a "
                  "Result<std::optional<Leader>>. If it is polled: EventView or LeaderView.");
    return Listener([tell = std::move(callback), adapt,
                     got = ReadBytes()](Core &core, const conclave_completion &next) mutable {
        if (std::size_t bytes = got.add(next.bytes))
            conclave_agent_read(core.agent(), next.item, bytes);
        BasicEvent<Text> event{};
        while (next.event && !has_memory_for([&] { event = convert<Text>(*next.event); }))
            wait_for_memory();
        [[maybe_unused]] const bool known = next.event && is_known(event);
        Next result = next.event ? Next(adapt(std::move(event))) : Next(error_of(next));
        if constexpr (std::is_invocable_v<Callback &, Next>)
            tell(std::move(result));
        else
            tell(std::move(result), known);
    });
}

// The events that wait for Watch::next().
struct Inbox {
    void add(const conclave_completion &next) {
        std::lock_guard lock(mutex);
        if (end) return;
        if (next.event)
            events.emplace_back(convert<std::string>(*next.event), next.bytes);
        else
            end = error_of(next);
        has_news.notify_all();
    }

    std::mutex mutex;
    std::condition_variable has_news;
    std::deque<std::pair<Event, std::size_t>> events; // with the bytes that the agent counts
    std::optional<Error> end;
    ReadBytes got;
};

} // namespace detail

/// A watch with a callback. It can be moved, and ends with close() or its destructor.
class CONCLAVE_NODISCARD(CONCLAVE_TEMPORARY_GUARD) Subscription {
  public:
    /// Watches nothing.
    Subscription() noexcept = default;
    /// Takes over the other watch.
    Subscription(Subscription &&) noexcept = default;
    /// Closes this watch, and takes over the other one.
    Subscription &operator=(Subscription &&other) noexcept {
        Subscription before(std::move(other));
        std::swap(core_, before.core_);
        std::swap(item_, before.item_);
        return *this;
    }
    ~Subscription() { close(); }

    /// Ends the watch. The callback does not begin again. If it is running on another thread, this
    /// waits for it.
    void close() noexcept {
        const auto core = core_; // the callback may own this object
        if (!core) return;
        (void)conclave_agent_end(core->agent(), item_);
        core->forget(item_);
    }

  private:
    friend detail::Access;
    friend class Watch;
    Subscription(std::shared_ptr<detail::Core> core, std::uint64_t item) noexcept
        : core_(std::move(core)), item_(item) {}

    std::shared_ptr<detail::Core> core_;
    std::uint64_t item_ = 0;
};

/// A watch whose events you read. It can be moved, and ends with close() or its destructor.
///
/// Events come in order, and each one once. The watch pauses while 4 MiB of them are unread. If it
/// falls too far behind, it ends with ErrorKind::Compacted.
class Watch {
  public:
    /// Watches nothing.
    Watch() noexcept = default;

    /// Waits for the next event. An error means that the watch has ended.
    Result<Event> next() {
        auto event = next(forever);
        if (!event) return event.error();
        return std::move(**event);
    }

    /// The same, but it gives nothing if no event comes in time.
    Result<std::optional<Event>> next(Duration wait) {
        if (!inbox_) return closed();
        std::unique_lock lock(inbox_->mutex);
        auto has_news = [this] { return !inbox_->events.empty() || inbox_->end; };
        if (wait.ms() > CONCLAVE_LONG_TTL_MS_MAX) // more would overflow the clock
            inbox_->has_news.wait(lock, has_news);
        else if (!inbox_->has_news.wait_for(lock, std::chrono::milliseconds(wait.ms()), has_news))
            return std::optional<Event>();
        if (inbox_->events.empty()) return *inbox_->end;
        std::optional<Event> event = std::move(inbox_->events.front().first);
        std::size_t bytes = inbox_->got.add(inbox_->events.front().second);
        inbox_->events.pop_front();
        lock.unlock();
        if (bytes) conclave_agent_read(source_.core_->agent(), source_.item_, bytes);
        return event;
    }

    /// Ends the watch, and drops its unread events. From now on next() gives ErrorKind::Cancelled,
    /// also in a thread that is waiting.
    void close() noexcept {
        if (!inbox_) return;
        source_.close();
        std::lock_guard lock(inbox_->mutex);
        inbox_->events.clear();
        inbox_->end = closed();
        inbox_->has_news.notify_all();
    }

  private:
    friend detail::Access;
    Watch(Subscription source, std::shared_ptr<detail::Inbox> inbox) noexcept
        : source_(std::move(source)), inbox_(std::move(inbox)) {}
    static Error closed() noexcept { return Error(CONCLAVE_CANCELLED, "The watch is closed."); }

    Subscription source_;
    std::shared_ptr<detail::Inbox> inbox_;
};

/// Follows an election: first its present leader, and then each change of the leader or its value.
/// It can be moved, and ends with close() or its destructor.
class Observer {
  public:
    /// Observes nothing.
    Observer() noexcept = default;

    /// Waits for the next leader, which is empty while nobody leads, or none is known(). An error
    /// means that the observer has ended.
    Result<std::optional<Leader>> next() {
        auto state = watch_.next();
        if (!state) return state.error();
        return leader_of(std::move(*state));
    }

    /// The same, inside an optional that is empty if nothing changes in time.
    Result<std::optional<std::optional<Leader>>> next(Duration wait) {
        auto state = watch_.next(wait);
        if (!state) return state.error();
        std::optional<std::optional<Leader>> change;
        if (*state) change.emplace(leader_of(std::move(**state)));
        return change;
    }

    /// False if the last leader was empty because the cluster has been silent for the client's
    /// timeout. The observer goes on, and reports the leader when the cluster answers.
    bool known() const noexcept { return known_; }

    /// As Watch::close().
    void close() noexcept { watch_.close(); }

  private:
    friend detail::Access;
    explicit Observer(Watch watch) noexcept : watch_(std::move(watch)) {}
    std::optional<Leader> leader_of(Event &&state) {
        known_ = detail::is_known(state);
        return detail::leader_of(std::move(state));
    }

    Watch watch_;
    detail::Relaxed<bool> known_ = true;
};

} // namespace Conclave

#endif
