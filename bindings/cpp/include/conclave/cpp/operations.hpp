/// @file
/// The calls that both kinds of client have.
#ifndef CONCLAVE_CPP_OPERATIONS_HPP
#define CONCLAVE_CPP_OPERATIONS_HPP

#include <initializer_list>
#include <map>

#include "call_options.hpp"
#include "transaction.hpp"
#include "watch.hpp"

namespace Conclave {

/// The calls of a Client and of a PolledClient.
///
/// Most have a last parameter `done`. Without it, the call waits for its result. With it, the call
/// returns at once, and `done` gets that result: see Conclave::Reply. A callback may be move-only,
/// and may use, close or destroy the client. A call copies its arguments before it returns.
///
/// `pthread_cancel()` does not end a call that waits. Limit its time, close() the client, or use a
/// callback and Call::cancel().
///
/// The name of a key, and any value, may have any bytes. Other names are UTF-8 without a zero byte.
///
/// @tparam CallbackText The type of the names and values that callbacks get.
template <class CallbackText> class Operations {
  public:
    /// `std::string` for a call that waits, and otherwise `CallbackText`.
    template <class Done>
    using Text = std::conditional_t<std::is_same_v<Done, Blocking>, std::string, CallbackText>;

    /// @name Locks, elections and leases
    /// @{

    /// Takes a lock. By default it waits for ever, also for a cluster that does not answer. Locks
    /// are not re-entrant, and threads of one process exclude each other too.
    template <class Done = Blocking>
    Reply<Lock, Done> lock(std::string_view name, const LockOptions &options = {}, Done done = {}) {
        auto call = call_of(options, name);
        return detail::submit<Lock>(core_, call, std::move(done), detail::Access::wanted(options));
    }

    /// Takes a lock if it is free, and otherwise gives ErrorKind::Busy.
    template <class Done = Blocking>
    Reply<Lock, Done> try_lock(std::string_view name, const LockOptions &options = {},
                               Done done = {}) {
        auto call = call_of(options, name);
        call.wait_ms = 0;
        return detail::submit<Lock>(core_, call, std::move(done), detail::Access::wanted(options));
    }

    /// Takes up to 16 exclusive locks at the same moment and with one token, or none of them.
    /// `names` is a list in braces, or a container of strings.
    template <class Names = std::initializer_list<std::string_view>, class Done = Blocking>
    Reply<Lock, Done> lock_all(const Names &names, const LockOptions &options = {},
                               Done done = {}) {
        conclave_bytes all[CONCLAVE_ALL_MAX] = {};
        std::size_t count = 0;
        for (const auto &name : names) {
            if (count < CONCLAVE_ALL_MAX) all[count] = detail::bytes_of(name);
            count++; // the agent refuses too many before it reads them
        }
        auto call = call_of(options, {});
        call.name = all[0];
        call.more_names = all + 1;
        call.more_count = count ? count - 1 : 0;
        return detail::submit<Lock>(core_, call, std::move(done), detail::Access::wanted(options));
    }

    /// Waits until this candidate leads. Other clients can then read `value`.
    template <class Done = Blocking>
    Reply<Leadership, Done> elect(std::string_view name, std::string_view value,
                                  const ElectOptions &options = {}, Done done = {}) {
        return submit<Leadership>(call_of(options, name, value), std::move(done));
    }

    /// Reads who leads an election. It gives nothing while nobody does.
    template <class Done = Blocking>
    Reply<std::optional<BasicLeader<Text<Done>>>, Done> leader(std::string_view name,
                                                               Done done = {}) {
        return submit<std::optional<BasicLeader<Text<Done>>>, CONCLAVE_NOT_FOUND>(
            detail::call_of(CONCLAVE_AGENT_LEADER, name), std::move(done));
    }

    /// Opens a lease for keys and locks. `name` only selects the group of the cluster.
    template <class Done = Blocking>
    Reply<Lease, Done> lease(std::string_view name, const LeaseOptions &options = {},
                             Done done = {}) {
        return submit<Lease>(call_of(options, name), std::move(done));
    }

    /// Asks the cluster whether this token holds the lock. The answer is the result's value().
    template <class Done = Blocking>
    Reply<bool, Done> check_token(std::string_view name, std::uint64_t token, Done done = {}) {
        return check(name, token, 0, std::move(done));
    }

    /// Asks the cluster whether this token leads the election.
    template <class Done = Blocking>
    Reply<bool, Done> check_leader(std::string_view name, std::uint64_t token, Done done = {}) {
        return check(name, token, CONCLAVE_AGENT_ELECTION, std::move(done));
    }

    /// @}
    /// @name Keys
    /// @{

    /// Reads a key. It gives nothing if the key is missing.
    template <class Done = Blocking>
    Reply<std::optional<BasicEntry<Text<Done>>>, Done> get(std::string_view key, Done done = {}) {
        return submit<std::optional<BasicEntry<Text<Done>>>, CONCLAVE_NOT_FOUND>(
            detail::call_of(CONCLAVE_AGENT_GET, key), std::move(done));
    }

    /// Reads keys as they were at one revision. Below feature level 15, that can be only a page.
    /// While `more` is true, ask for the page Range::after() its last key.
    template <class Done = Blocking>
    Reply<BasicPage<Text<Done>>, Done> page(const Range &range, Done done = {}) {
        return submit<BasicPage<Text<Done>>>(detail::Access::raw(range), std::move(done));
    }

    /// Reads all pages of the keys with a prefix, and waits. The revision is that of the first.
    Result<Page> keys(std::string_view prefix) { return all_pages(Range::prefix(prefix)); }

    /// The same for the keys from `first` up to, but not including, `end`. Empty means no bound.
    Result<Page> scan(std::string_view first, std::string_view end) {
        return all_pages(Range::between(first, end));
    }

    /// Writes a key. Its value has up to 1.5 MiB.
    template <class Done = Blocking>
    Reply<Written, Done> put(std::string_view key, std::string_view value,
                             const PutOptions &options = {}, Done done = {}) {
        return submit_write<Written>(options, call_of(options, key, value), std::move(done));
    }

    /// Creates a key whose name is `prefix` and the revision, so that names sort by age. The only
    /// option that it allows is a lease. The prefix must not contain a zero byte.
    template <class Done = Blocking>
    Reply<BasicCreated<Text<Done>>, Done>
    put_sequential(std::string_view prefix, std::string_view value, const PutOptions &options = {},
                   Done done = {}) {
        if (prefix.find('\0') != prefix.npos) // the name in the result would end there
            return Error(CONCLAVE_BAD_REQUEST,
                         "The prefix of a sequential key must not contain a zero byte.");
        auto call = call_of(options, prefix, value);
        call.flags |= CONCLAVE_AGENT_SEQUENTIAL;
        return submit_write<BasicCreated<Text<Done>>>(options, call, std::move(done));
    }

    /// Deletes a key, and gives false if it was missing.
    template <class Done = Blocking>
    Reply<bool, Done> erase(std::string_view key, const EraseOptions &options = {},
                            Done done = {}) {
        return submit_write<bool, CONCLAVE_NOT_FOUND>(options, call_of(options, key),
                                                      std::move(done));
    }

    /// Adds to a key whose value is a decimal number, and gives the sum. A missing key counts as 0.
    template <class Done = Blocking>
    Reply<std::int64_t, Done> add(std::string_view key, std::int64_t addend = 1,
                                  const AddOptions &options = {}, Done done = {}) {
        auto call = call_of(options, key);
        call.addend = addend;
        return submit_write<std::int64_t>(options, call, std::move(done));
    }

    /// Runs one of the two lists of actions, in one revision. A false condition is no error.
    /// ErrorKind::UnknownOutcome also means that it has run, but a result could not be read.
    template <class Done = Blocking>
    Reply<BasicOutcome<Text<Done>>, Done> transaction(const Transaction &parts, Done done = {}) {
        return transact<BasicOutcome<Text<Done>>>(CONCLAVE_AGENT_TRANSACT, parts, std::move(done));
    }

    /// Runs a transaction without Transaction::otherwise() and without results. A false condition
    /// gives ErrorKind::Conflict, or LockLost if it is about a token.
    template <class Done = Blocking>
    Reply<Committed, Done> commit(const Transaction &parts, Done done = {}) {
        return transact<Committed>(CONCLAVE_AGENT_COMMIT, parts, std::move(done));
    }

    /// @}
    /// @name Decisions
    /// @{

    /// Proposes a value. The first proposal for a name is the decision, which all callers get.
    template <class Done = Blocking>
    Reply<BasicDecision<Text<Done>>, Done> decide(std::string_view name, std::string_view value,
                                                  Done done = {}) {
        return submit<BasicDecision<Text<Done>>>(
            detail::call_of(CONCLAVE_AGENT_DECIDE, name, value), std::move(done));
    }

    /// Reads a decision. It gives nothing if none has been made.
    template <class Done = Blocking>
    Reply<std::optional<BasicDecision<Text<Done>>>, Done> decided(std::string_view name,
                                                                  Done done = {}) {
        return submit<std::optional<BasicDecision<Text<Done>>>, CONCLAVE_NOT_FOUND>(
            detail::call_of(CONCLAVE_AGENT_DECIDED, name), std::move(done));
    }

    /// @}

    /// Calls `callback(Result<BasicEvent<CallbackText>>)` for each change, until the Subscription
    /// ends. An error is the last call: it says why the watch has ended by itself.
    template <class Callback>
    Result<Subscription> watch(std::string_view name, const WatchOptions &options,
                               Callback callback) {
        auto unchanged = [](BasicEvent<CallbackText> &&event) { return std::move(event); };
        return subscribe(name, options, detail::Topic::Stream,
                         detail::listener_for_events<CallbackText>(std::move(callback), unchanged));
    }

    /// Calls `callback(Result<std::optional<BasicLeader<CallbackText>>>)` with the present leader
    /// of an election, and after each change of the leader or its value. The optional is empty
    /// while nobody leads, or none is known. A second parameter `bool known` tells these apart, as
    /// Observer::known() does. It ends as a watch does.
    template <class Callback>
    Result<Subscription> observe(std::string_view name, const ObserveOptions &options,
                                 Callback callback) {
        auto leader = [](BasicEvent<CallbackText> &&state) {
            return detail::leader_of(std::move(state));
        };
        return subscribe(name, options, detail::Topic::Stream,
                         detail::listener_for_events<CallbackText>(std::move(callback), leader));
    }

    /// A liveness signal for ClientOptions::watchdog. Call it from the loop that does your work.
    /// It never waits, and does nothing without that option.
    void alive() noexcept {
        if (core_) conclave_agent_alive(core_->agent());
    }

    /// The counters of the library by their names: packets, retries, drops and so on.
    std::map<std::string, std::uint64_t> counters() const {
        std::map<std::string, std::uint64_t> all;
        for (std::uint32_t i = 0; core_ && conclave_client_counter_name(i); i++)
            all[conclave_client_counter_name(i)] = conclave_agent_counter(core_->agent(), i);
        return all;
    }

    /// Ends all open calls and watches with ErrorKind::Closed, which later calls get too. What the
    /// client still holds counts as lost, and others get it after its TTL. The destructor closes
    /// the client too.
    void close() noexcept {
        if (const auto core = core_) core->close();
    }

    /// @cond
  protected:
    explicit Operations(std::shared_ptr<detail::Core> core) noexcept : core_(std::move(core)) {}
    Operations(Operations &&) noexcept = default;
    Operations &operator=(Operations &&other) noexcept {
        Operations before(std::move(other));
        core_.swap(before.core_);
        return *this;
    }
    ~Operations() {
        if (core_) core_->finish();
    }

    template <class Options>
    Result<Subscription> subscribe(std::string_view name, const Options &options,
                                   detail::Topic topic, detail::Listener &&listener) {
        auto core = core_;
        if (!core) return Error(CONCLAVE_CLOSED);
        conclave_receipt receipt;
        conclave_status status =
            core->start(call_of(options, name), receipt, topic, std::move(listener), {});
        if (status != CONCLAVE_OK) return Error(status, receipt.reason);
        return detail::Access::make<Subscription>(std::move(core), receipt.item);
    }

    std::shared_ptr<detail::Core> core_;
    /// @endcond

  private:
    template <class Options>
    static conclave_agent_call call_of(const Options &options, std::string_view name,
                                       std::string_view value = {}) noexcept {
        conclave_agent_call call = detail::Access::raw(options);
        call.name = detail::bytes_of(name);
        call.value = detail::bytes_of(value);
        return call;
    }

    template <class T, class Done>
    Reply<T, Done> transact(conclave_agent_operation operation, const Transaction &parts,
                            Done done) {
        std::vector<conclave_agent_step> own;
        auto &steps = core_ && core_->room_for_steps() ? *core_->room_for_steps() : own;
        detail::Access::raw(parts, steps);
        for (const conclave_agent_step &step : steps) {
            if (step.kind == CONCLAVE_DO_PUT && step.amount == detail::zero_ttl_amount)
                return Error(CONCLAVE_BAD_REQUEST, detail::zero_key_ttl);
        }
        auto call = detail::call_of(operation);
        call.steps = steps.data();
        call.step_count = steps.size();
        return submit<T>(call, std::move(done));
    }

    template <class T, conclave_status Absent = CONCLAVE_OK, class Done>
    Reply<T, Done> submit(conclave_agent_call call, Done done) {
        return detail::submit<T, Absent>(core_, call, std::move(done));
    }

    template <class T, conclave_status Absent = CONCLAVE_OK, class Options, class Done>
    Reply<T, Done> submit_write(const Options &options, conclave_agent_call call, Done done) {
        if (const char *reason = detail::Access::refusal(options))
            return Error(CONCLAVE_BAD_REQUEST, reason);
        return submit<T, Absent>(call, std::move(done));
    }

    template <class Done>
    Reply<bool, Done> check(std::string_view name, std::uint64_t token, std::uint32_t flags,
                            Done done) {
        auto call = detail::call_of(CONCLAVE_AGENT_CHECK, name);
        call.token = token;
        call.flags = flags;
        return submit<bool, CONCLAVE_STALE_TOKEN>(call, std::move(done));
    }

    Result<Page> all_pages(Range range) {
        // During a page, a callback may destroy this object.
        auto read = [core = core_](const Range &part) {
            auto call = detail::Access::raw(part);
            return detail::submit<Page>(core, call, Blocking());
        };
        Result<Page> all = read(range);
        while (all && all->more && !all->entries.empty()) {
            Result<Page> next = read(range.after(all->entries.back().key));
            if (!next) return next;
            all->more = next->more && !next->entries.empty();
            for (Entry &entry : next->entries) all->entries.push_back(std::move(entry));
        }
        if (all) all->more = false;
        return all;
    }
};

} // namespace Conclave

#endif
