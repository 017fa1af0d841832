// What a client shares with its guards, calls and watches: the agent of the C library, and the
// listeners. SharedCore and PolledCore decide where the listeners run.
//
// A listener is the program's code, and so is its destructor. Neither runs under the mutex.
#ifndef CONCLAVE_CPP_CORE_HPP
#define CONCLAVE_CPP_CORE_HPP

#include <semaphore.h>
#include <unistd.h>

#include <condition_variable>
#include <mutex>
#include <thread>

#include "client_options.hpp"
#include "listeners.hpp"
#include "result.hpp"

namespace Conclave::detail {

// False if `work` could not allocate. Without exceptions, that ends the process.
template <class Work> bool has_memory_for(Work work) noexcept {
#ifdef __cpp_exceptions
    try {
        work();
    } catch (const std::bad_alloc &) {
        return false;
    }
#else
    work();
#endif
    return true;
}

inline void wait_for_memory() noexcept {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
}

// A result that the agent does not send: that of a cancelled call, or of a lock that was kept.
struct OwnAnswer {
    std::uint64_t item;
    conclave_status status;
    std::uint64_t token;

    // Fills in `result`, to which the completion points.
    conclave_completion completion(conclave_result &result) const noexcept {
        result = {};
        result.status = status;
        result.token = token;
        result.step = CONCLAVE_NO_STEP;
        conclave_completion done{};
        done.kind = CONCLAVE_COMPLETION_DONE;
        done.status = status;
        done.result = &result;
        done.item = item;
        return done;
    }
};

inline std::uint64_t lease_of_acquire(const conclave_agent_call &call) noexcept {
    return call.operation == CONCLAVE_AGENT_ACQUIRE ? call.lease : 0;
}

class Core : public std::enable_shared_from_this<Core> {
  public:
    Core(const Core &) = delete;
    Core &operator=(const Core &) = delete;
    virtual ~Core() { conclave_agent_free(agent_); }

    conclave_agent_t *agent() const noexcept { return agent_; }
    virtual void close() noexcept = 0;
    // The client is destroyed, so no callback may run after this.
    virtual void finish() noexcept = 0;
    virtual bool may_block() const noexcept = 0;
    virtual void await(sem_t &answered) noexcept = 0;
    // Memory for the steps of a transaction until it has started. Null: the caller allocates it.
    virtual std::vector<conclave_agent_step> *room_for_steps() noexcept { return nullptr; }

    // Both listeners may be empty. A token in the receipt means that the lock was kept: then
    // call.done does not run.
    conclave_status start(const conclave_agent_call &call, conclave_receipt &receipt, Topic topic,
                          Listener &&listener, Listener &&wanted) noexcept {
        if (is_shared_ && call.done && !wanted) return start_and_receive(call, receipt);
        const std::uint64_t lease = lease_of_acquire(call);
        const std::size_t slots = std::size_t{bool(listener)} + bool(wanted) + bool(lease);
        auto lock = slots ? guard() : std::unique_lock<std::mutex>();
        if (slots && !has_memory_for([&] { listeners_.make_room(slots); })) return refuse(receipt);
        bool kept = call.keep_ms && conclave_agent_reuse(agent_, &call, &receipt) == CONCLAVE_OK;
        conclave_status status = kept ? CONCLAVE_OK : conclave_agent_start(agent_, &call, &receipt);
        if (status != CONCLAVE_OK) return status;
        if (kept && listener && !try_to_defer({receipt.item, CONCLAVE_OK, receipt.token})) {
            (void)conclave_agent_end(agent_, receipt.item);
            return refuse(receipt);
        }
        if (listener) listeners_.add(topic, receipt.item, std::move(listener));
        if (wanted) listeners_.add(Topic::Stream, receipt.item, std::move(wanted));
        if (lease) use_lease(lease);
        return status;
    }

    // A lease is used by its guard, and by each acquire under it. The last of them ends the lease.
    void leave_lease(std::uint64_t lease) noexcept {
        if (has_lost_threads()) return;
        auto lock = guard();
        Listeners::Slot *slot = listeners_.find(Topic::Lease, lease);
        if (!slot)
            (void)conclave_agent_end(agent_, lease);
        else if (--slot->locks == 0)
            (void)listeners_.take(Topic::Lease, lease);
    }

    // If the result is on its way already, the agent gives up what the call has got.
    bool cancel(std::uint64_t item) noexcept {
        auto lock = guard();
        Listeners::Slot *slot = listeners_.find(Topic::Answer, item);
        if (!slot || slot->cancelled) return false;
        if (!try_to_defer({item, CONCLAVE_CANCELLED, 0})) return false;
        slot->cancelled = true;
        (void)conclave_agent_end(agent_, item);
        return true;
    }

    // The agent is asked only after the listener was added, so no loss can slip in between.
    void listen_for_loss(std::uint64_t item, Listener &&listener) {
        Listeners::Slot replaced;
        {
            auto lock = guard();
            listeners_.make_room(1);
            replaced = listeners_.take(Topic::Loss, item);
            listeners_.add(Topic::Loss, item, std::move(listener));
        }
        conclave_completion loss{};
        loss.status = conclave_agent_check(agent_, item);
        if (loss.status == CONCLAVE_OK) return;
        if (Listener untold = take(Topic::Loss, item).listener) run(untold, loss);
    }

    // Removes the listeners of a guard or a watch, and waits if another thread is running one.
    void forget(std::uint64_t item) noexcept {
        if (has_lost_threads()) return;
        for (Topic topic : {Topic::Loss, Topic::Stream, Topic::Inbox}) (void)take(topic, item);
        auto runs_elsewhere = [item](const Running &each) {
            return each.item == item && each.thread != std::this_thread::get_id();
        };
        if (auto lock = guard()) has_run_.wait(lock, [&] { return !is_running(runs_elsewhere); });
    }

  protected:
    explicit Core(bool is_shared) noexcept : is_shared_(is_shared) {}

    // In a child of fork(), a thread that is gone may have the mutex, or be in a listener.
    bool has_lost_threads() const noexcept { return is_shared_ && process_ != getpid(); }

    // `raw` has the fields that depend on the form of the client.
    Result<void> open(const ClientOptions &options, conclave_agent_options raw) {
        if (options.endpoints.find('\0') != std::string::npos ||
            options.credentials.value_or("").find('\0') != std::string::npos)
            return Error(CONCLAVE_BAD_REQUEST, "Endpoints and credentials contain no zero byte.");
        if (options.callbacks > 1'000'000)
            return Error(CONCLAVE_BAD_REQUEST, "The option `callbacks` is at most a million.");
        raw.endpoints = options.endpoints.c_str();
        raw.credentials = options.credentials ? options.credentials->c_str() : nullptr;
        raw.cluster = options.cluster;
        raw.timeout_ms = options.timeout ? saturate(nonzero_ms(*options.timeout)) : 0;
        raw.accept_open = options.accept_open;
        raw.revoke_on_exit = options.revoke_on_exit;
        raw.operations = options.limits.operations;
        raw.waits = options.limits.waits;
        raw.locks = options.limits.locks;
        raw.watches = options.limits.watches;
        raw.polled = !is_shared_;
        on_exception_ = options.on_exception;
        listeners_.make_room(options.callbacks);
        char reason[CONCLAVE_ERROR_BYTES] = "";
        conclave_status status = conclave_agent_open(&raw, &agent_, reason);
        if (status != CONCLAVE_OK) return Error(status, *reason ? reason : nullptr);
        if (!options.watchdog) return {};
        status = conclave_agent_use_watchdog(agent_, nonzero_ms(*options.watchdog));
        if (status == CONCLAVE_OK) return {};
        conclave_agent_close(agent_);
        return Error(status, "The watchdog's limit is 10 ms to 24 hours.");
    }

    // Has deliver() get the answer soon. The caller has the mutex.
    virtual void defer(const OwnAnswer &answer) = 0;

    void deliver(const conclave_completion &completion) noexcept {
        if (completion.kind == CONCLAVE_COMPLETION_DONE)
            deliver_answer(completion);
        else
            deliver_notice(completion);
    }

    // After the close. A callback that owns a guard would otherwise keep the core alive.
    void drop_listeners() noexcept {
        Listeners dropped;
        auto lock = guard();
        std::swap(dropped, listeners_);
    }

    std::unique_lock<std::mutex> guard() noexcept {
        return is_shared_ ? std::unique_lock(mutex_) : std::unique_lock<std::mutex>();
    }
    Listeners &listeners() noexcept { return listeners_; }

    bool is_inside_notice() noexcept {
        auto lock = guard();
        return is_running(
            [](const Running &each) { return each.thread == std::this_thread::get_id(); });
    }

  private:
    // A listener of a guard or a watch while it runs. The list lies on the stacks of the threads.
    struct Running {
        std::uint64_t item;
        std::thread::id thread;
        Running *next;
    };
    template <class Condition> bool is_running(Condition condition) const noexcept {
        const Running *each = running_;
        while (each && !condition(*each)) each = each->next;
        return each != nullptr;
    }

    static conclave_status refuse(conclave_receipt &receipt) noexcept {
        receipt.reason = "There is no memory for the call.";
        return CONCLAVE_SYSTEM;
    }

    // The caller has the mutex, and has made room.
    void use_lease(std::uint64_t lease) noexcept {
        Listeners::Slot *slot = listeners_.find(Topic::Lease, lease);
        (slot ? *slot : listeners_.add(Topic::Lease, lease, {})).locks++;
    }

    // The thread may receive its own answer, so it must not have the mutex meanwhile.
    conclave_status start_and_receive(const conclave_agent_call &call,
                                      conclave_receipt &receipt) noexcept {
        const std::uint64_t lease = lease_of_acquire(call);
        if (lease) {
            auto lock = guard();
            if (!has_memory_for([&] { listeners_.make_room(1); })) return refuse(receipt);
            use_lease(lease);
        }
        if (call.keep_ms && conclave_agent_reuse(agent_, &call, &receipt) == CONCLAVE_OK)
            return CONCLAVE_OK;
        conclave_status status = conclave_agent_run(agent_, &call, UINT32_MAX, &receipt, nullptr);
        if (status != CONCLAVE_OK && lease) leave_lease(lease);
        return status;
    }

    bool try_to_defer(const OwnAnswer &answer) noexcept {
        return has_memory_for([&] { defer(answer); });
    }

    Listeners::Slot take(Topic topic, std::uint64_t item) noexcept {
        auto lock = guard();
        return listeners_.take(topic, item);
    }

    void deliver_answer(const conclave_completion &completion) noexcept {
        Listeners::Slot slot = take(Topic::Answer, completion.item);
        if (!slot.listener) return;
        if (!slot.cancelled) return run(slot.listener, completion);
        conclave_result result;
        run(slot.listener, OwnAnswer{completion.item, CONCLAVE_CANCELLED, 0}.completion(result));
    }

    // The listener leaves its slot while it runs, because it may end its own guard or watch.
    void deliver_notice(const conclave_completion &completion) noexcept {
        const Topic topic = topic_of(completion);
        Listener listener;
        auto lock = guard();
        Listeners::Slot *slot = listeners_.find(topic, completion.item);
        if (!slot || !slot->listener) return;
        listener = std::move(slot->listener);
        bool is_last = topic == Topic::Loss || completion.kind == CONCLAVE_COMPLETION_END;
        if (is_last) (void)listeners_.take(topic, completion.item);
        Running running{completion.item, std::this_thread::get_id(), running_};
        running_ = &running;
        lock = {};

        run(listener, completion);

        lock = guard();
        slot = is_last ? nullptr : listeners_.find(topic, completion.item);
        if (slot) {
            slot->listener = std::move(listener);
        } else { // whoever waits in forget() also waits for its destructor
            lock = {};
            listener.reset();
            lock = guard();
        }
        Running **link = &running_;
        while (*link != &running) link = &(*link)->next;
        *link = running.next;
        if (lock) has_run_.notify_all();
    }

    void run(Listener &listener, const conclave_completion &completion) noexcept {
#ifdef __cpp_exceptions
        try {
            listener(*this, completion);
        } catch (...) {
            report_exception();
        }
#else
        listener(*this, completion);
#endif
    }

#ifdef __cpp_exceptions
    void report_exception() const noexcept {
        static const char line[] = "conclave: a callback has thrown an exception: %s\n";
        try {
            if (!on_exception_) throw;
            on_exception_(std::current_exception());
        } catch (const std::exception &exception) {
            (void)std::fprintf(stderr, line, exception.what());
        } catch (...) {
            (void)std::fprintf(stderr, line, "its type is unknown");
        }
    }
#endif

    const bool is_shared_;
    const pid_t process_ = getpid();
    conclave_agent_t *agent_ = nullptr;
    std::function<void(std::exception_ptr)> on_exception_;
    std::mutex mutex_; // guards the rest. The library's thread never takes it
    Listeners listeners_;
    Running *running_ = nullptr;
    std::condition_variable has_run_;
};

} // namespace Conclave::detail

#endif
