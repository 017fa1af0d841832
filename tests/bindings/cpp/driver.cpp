// The driver of the C++ client: see tests/bindings/README.md. An acquire that waits for ever
// has a callback, so that it can be cancelled. All other calls block.
#include <conclave.hpp>

#include <iostream>
#include <random>
#include <stdexcept>

#include "full_heap.hpp"
#include "json.hpp"

using namespace Conclave;
using std::chrono::milliseconds;
using Answer = Result<Json>;

namespace {

// ---------------------------------------------------------------- what earlier commands have made

// Nothing is removed, so references stay valid.
template <class T> class Known {
  public:
    T &add(const Json &id, T object) {
        std::lock_guard lock(mutex_);
        added_.notify_all();
        return objects_.emplace(id.number(), std::move(object)).first->second;
    }
    T *find(const Json &id) {
        std::lock_guard lock(mutex_);
        auto found = objects_.find(id.number());
        return found == objects_.end() ? nullptr : &found->second;
    }
    // The command that makes it may still be running.
    T &at(const Json &id) {
        std::unique_lock lock(mutex_);
        while (!objects_.count(id.number())) added_.wait(lock);
        return objects_.at(id.number());
    }

  private:
    std::mutex mutex_;
    std::condition_variable added_;
    std::map<std::uint64_t, T> objects_;
};

Known<Client> clients;
Known<Lock> locks;
Known<Leadership> leaderships;
Known<Lease> leases;
Known<Watch> watches;
Known<Observer> observers;
Known<Call> calls;
Known<bool> blocked; // clients whose callbacks wait behind the command `block`

Client &client(const Json &command) {
    return clients.at(command["client"]);
}

Grant &grant(const Json &id) {
    if (Lock *lock = locks.find(id)) return *lock;
    return leaderships.at(id);
}

Hold &hold(const Json &id) {
    if (Lease *lease = leases.find(id)) return *lease;
    return grant(id);
}

Duration time_of(const Json &ms) {
    return !ms.exists() || ms.integer() == -1 ? forever : milliseconds(ms.integer());
}

Answer answer(const Result<void> &result) {
    return result ? Answer(Json()) : result.error();
}

// ---------------------------------------------------------------- locks, elections and leases

template <class Options> Options with_terms(const Json &command) {
    Options options;
    if (command["ttl_ms"].exists()) options.ttl(time_of(command["ttl_ms"]));
    options.margin(milliseconds(command["margin_ms"].integer()));
    options.delay(milliseconds(command["delay_ms"].integer()));
    return options.note(command["note"].text());
}

void notify(const char *notice, std::uint64_t id, const char *status) {
    Json().text("notice", notice).number("hold", id).text("status", status).print();
}

void report_loss(Hold &held, const Json &command) {
    const std::string manner = command["on_lost"].text();
    held.when_lost([command, manner](const Error &loss) {
        notify("lost", command["id"].number(), loss.status());
        if (manner == "slow")
            std::this_thread::sleep_for(milliseconds(command["sleep_ms"].integer()));
#ifdef __cpp_exceptions
        if (manner == "throw") throw std::runtime_error("as the runner has asked");
#endif
    });
}

// Passes a result from a callback to the thread that waits for it.
template <class T> class Mailbox {
  public:
    auto callback() {
        return [this](Result<T> result) {
            std::lock_guard lock(mutex_);
            result_.emplace(std::move(result));
            filled_.notify_one();
        };
    }
    Result<T> take() {
        std::unique_lock lock(mutex_);
        while (!result_) filled_.wait(lock);
        return std::move(*result_);
    }

  private:
    std::mutex mutex_;
    std::condition_variable filled_;
    std::optional<Result<T>> result_;
};

template <class T, class Start> Result<T> obtain(const Json &command, Start start) {
    if (command["wait_ms"].exists() || blocked.find(command["client"])) return start(Blocking());
    Mailbox<T> mailbox;
    Result<Call> call = start(mailbox.callback());
    if (!call) return call.error();
    calls.add(command["id"], *call);
    return mailbox.take();
}

template <class T, class Start> Answer acquire(const Json &command, Known<T> &known, Start start) {
    Result<T> granted = obtain<T>(command, start);
    if (!granted) return granted.error();
    T &held = known.add(command["id"], std::move(*granted));
    report_loss(held, command);
    return Json().number("token", held.token());
}

Answer do_lock(const Json &command) {
    auto options = with_terms<LockOptions>(command).wait(time_of(command["wait_ms"]));
    if (command["shared"].flag()) options.shared();
    if (command["permits"].exists())
        options.permits(static_cast<std::uint32_t>(command["permits"].number()));
    if (command["keep_ms"].exists()) options.keep(time_of(command["keep_ms"]));
    if (command["lease"].exists()) options.lease(leases.at(command["lease"]));
    if (command["tell_wanted"].flag())
        options.on_wanted([id = command["id"].number()] { notify("wanted", id, ""); });
    std::vector<std::string> names;
    for (const Json &name : command["names"].elements()) names.push_back(name.text());
    return acquire(command, locks, [&](auto done) {
        if (names.size() == 1) return client(command).lock(names[0], options, done);
        return client(command).lock_all(names, options, done);
    });
}

Answer do_elect(const Json &command) {
    auto options = with_terms<ElectOptions>(command).wait(time_of(command["wait_ms"]));
    if (command["policy"].text() == "priority") options.policy(Policy::Priority);
    if (command["policy"].text() == "preempt") options.policy(Policy::Preempt);
    options.priority(static_cast<std::uint32_t>(command["priority"].number()));
    return acquire(command, leaderships, [&](auto done) {
        return client(command).elect(command["name"].text(), command["value"].bytes(), options,
                                     done);
    });
}

Answer do_lease(const Json &command) {
    auto lease = client(command).lease(command["name"].text(), with_terms<LeaseOptions>(command));
    if (!lease) return lease.error();
    report_loss(leases.add(command["id"], std::move(*lease)), command);
    return Json();
}

Answer do_upgrade(const Json &command) {
    Lock &lock = locks.at(command["hold"]);
    auto token = lock.upgrade(time_of(command["wait_ms"]));
    if (!token) return token.error();
    return Json().number("token", lock.token() == *token ? *token : 0);
}

Answer do_leader(const Json &command) {
    auto leader = client(command).leader(command["name"].text());
    if (!leader) return leader.error();
    Leader found = leader->value_or(Leader{});
    return Json()
        .flag("found", leader->has_value())
        .number("token", found.token)
        .bytes("value", found.value);
}

Answer do_check(const Json &command) {
    const std::string name = command["name"].text();
    const std::uint64_t token = command["token"].number();
    auto valid = command["election"].flag() ? client(command).check_leader(name, token)
                                            : client(command).check_token(name, token);
    if (!valid.has_value()) return valid.error();
    return Json().flag("valid", *valid);
}

Answer do_block(const Json &command) {
    blocked.add(command["client"], true);
    Mailbox<bool> began;
    const milliseconds time(command["sleep_ms"].integer());
    auto call = client(command).get(command["key"].bytes(), [&began, time](const auto &) {
        began.callback()(true);
        std::this_thread::sleep_for(time);
    });
    if (!call) return call.error();
    (void)began.take();
    return Json();
}

// Json allocates with malloc(), which goes on working.
Answer do_fill_heap(const Json &command) {
    const Json id = command["hold"];
    const Hold &held = hold(id);
    is_heap_full = true;
    notify("full", id.number(), "");
    while (held.held()) std::this_thread::sleep_for(milliseconds(5));
    std::this_thread::sleep_for(milliseconds(command["sleep_ms"].integer()));
    is_heap_full = false;
    return Json();
}

Answer do_race(const Json &command) {
    using Clock = std::chrono::steady_clock;
    const std::string name = command["name"].text();
    std::minstd_rand random(static_cast<unsigned>(command["id"].number()));
    Clock::duration usual{};
    std::uint64_t granted = 0;
    for (int round = 0; round < 2; round++) { // the first one also opens the lease
        const auto began = Clock::now();
        auto lock = client(command).lock(name);
        usual = Clock::now() - began;
        if (!lock) return lock.error();
    }
    for (std::uint64_t i = 0; i < command["count"].number(); i++) {
        Mailbox<Lock> mailbox;
        auto call = client(command).lock(name, {}, mailbox.callback());
        if (!call) return call.error();
        std::this_thread::sleep_for(usual * (random() % 200) / 100);
        const bool is_cancelled = call->cancel();
        auto lock = mailbox.take();
        if (!lock && lock.error().kind() != ErrorKind::Cancelled) return lock.error();
        if (is_cancelled == lock.has_value()) return Error(CONCLAVE_SYSTEM, "cancel() was wrong.");
        if (lock) granted += lock->release().has_value();
    }
    const std::uint64_t cancelled = command["count"].number() - granted;
    return Json().number("granted", granted).number("cancelled", cancelled);
}

// ---------------------------------------------------------------- keys and decisions

Json json_of(const Entry &entry) {
    return Json()
        .bytes("key", entry.key)
        .bytes("value", entry.value)
        .number("version", entry.version)
        .number("created", entry.created)
        .number("modified", entry.modified);
}

Answer answer(const Result<Page> &page) {
    if (!page) return page.error();
    Json entries = Json::array();
    for (const Entry &entry : page->entries) entries.append(json_of(entry));
    return Json().list("entries", entries).number("revision", page->revision);
}

Answer do_get(const Json &command) {
    auto entry = client(command).get(command["key"].bytes());
    if (!entry) return entry.error();
    return json_of(entry->value_or(Entry{})).flag("found", entry->has_value());
}

template <class Options> Options fenced(const Json &command) {
    return command["fence"].exists() ? Options().if_token(grant(command["fence"])) : Options();
}

Answer do_put(const Json &command) {
    const std::string key = command["key"].bytes(), value = command["value"].bytes();
    auto options = fenced<PutOptions>(command);
    if (command["if_revision"].exists()) options.if_revision(command["if_revision"].number());
    if (command["if_version"].exists()) options.if_version(command["if_version"].number());
    if (command["lease"].exists()) options.lease(leases.at(command["lease"]));
    if (command["ttl_ms"].exists()) options.ttl(time_of(command["ttl_ms"]));
    if (command["sequential"].flag()) {
        auto created = client(command).put_sequential(key, value, options);
        if (!created) return created.error();
        return Json()
            .number("revision", created->revision)
            .number("version", created->version)
            .bytes("key", created->key);
    }
    auto put = [&](auto done) { return client(command).put(key, value, options, done); };
    auto written = command["cancellable"].flag() ? obtain<Written>(command, put) : put(Blocking());
    if (!written) return written.error();
    return Json().number("revision", written->revision).number("version", written->version);
}

Answer do_delete(const Json &command) {
    auto options = fenced<EraseOptions>(command);
    if (command["if_revision"].exists()) options.if_revision(command["if_revision"].number());
    if (command["if_version"].exists()) options.if_version(command["if_version"].number());
    auto found = client(command).erase(command["key"].bytes(), options);
    if (!found.has_value()) return found.error();
    return Json().flag("found", *found);
}

Answer do_add(const Json &command) {
    auto sum = client(command).add(command["key"].bytes(), command["addend"].integer(),
                                   fenced<AddOptions>(command));
    if (!sum) return sum.error();
    return Json().integer("sum", *sum);
}

Answer do_decide(const Json &command) {
    auto decision = client(command).decide(command["name"].text(), command["value"].bytes());
    if (!decision) return decision.error();
    return Json().bytes("value", decision->value).flag("ours", decision->ours);
}

Answer do_decided(const Json &command) {
    auto decision = client(command).decided(command["name"].text());
    if (!decision) return decision.error();
    return Json()
        .flag("found", decision->has_value())
        .bytes("value", decision->value_or(Decision{}).value);
}

// ---------------------------------------------------------------- transactions

template <class Operand>
txn::Condition compare(txn::Field<Operand> field, const Json &step, Operand operand) {
    const std::string relation = step["relation"].text();
    if (relation == "==") return field == operand;
    if (relation == "!=") return field != operand;
    return relation == "<" ? field < operand : field > operand;
}

Transaction &add_condition(Transaction &to, const Json &step) {
    const std::string kind = step["kind"].text(), key = step["key"].bytes();
    const std::uint64_t number = step["number"].number(), token = step["token"].number();
    if (kind == "version") return to.when(compare(txn::version(key), step, number));
    if (kind == "revision") return to.when(compare(txn::revision(key), step, number));
    if (kind == "value")
        return to.when(compare<std::string_view>(txn::value(key), step, step["value"].bytes()));
    if (kind == "unchanged")
        return to.when(txn::unchanged(key, step["end"].bytes(), step["count"].number(), number));
    if (kind == "holds") return to.when(txn::holds(step["name"].text(), token));
    if (kind == "leads") return to.when(txn::leads(step["name"].text(), token));
    return to.when(txn::held(grant(step["fence"])));
}

Transaction &add_action(Transaction &to, const Json &step, bool succeeds) {
    const std::string kind = step["kind"].text(), key = step["key"].bytes();
    const std::string value = step["value"].bytes();
    auto add = [&](const txn::Action &action) -> Transaction & {
        return succeeds ? to.then(action) : to.otherwise(action);
    };
    if (kind == "get") return add(txn::get(key));
    if (kind == "add") return add(txn::add(key, step["addend"].integer()));
    if (kind == "delete") return add(txn::erase(key));
    if (kind == "delete_all") return add(txn::erase_all());
    if (kind == "delete_prefix") return add(txn::erase_prefix(key));
    if (kind == "delete_range") return add(txn::erase_range(key, step["end"].bytes()));
    if (step["lease"].exists()) return add(txn::put(key, value, leases.at(step["lease"])));
    if (step["ttl_ms"].exists()) return add(txn::put(key, value, time_of(step["ttl_ms"])));
    return add(txn::put(key, value));
}

// In the opposite order, which a Transaction must put right.
Transaction transaction_of(const Json &command) {
    Transaction parts;
    for (const Json &step : command["failure"].elements()) add_action(parts, step, false);
    for (const Json &step : command["success"].elements()) add_action(parts, step, true);
    for (const Json &step : command["conditions"].elements()) add_condition(parts, step);
    return parts;
}

Answer do_transaction(const Json &command) {
    auto outcome = client(command).transaction(transaction_of(command));
    if (!outcome) return outcome.error();
    Json results = Json::array();
    for (const ActionResult &result : outcome->results) {
        results.append(Json()
                           .flag("found", result.found)
                           .bytes("value", result.value)
                           .number("version", result.version)
                           .integer("sum", result.sum));
    }
    return Json()
        .flag("succeeded", outcome->succeeded)
        .number("failed", outcome->failed.value_or(-1))
        .number("revision", outcome->revision)
        .number("changed", outcome->changed)
        .list("results", results);
}

Answer do_commit(const Json &command) {
    auto committed = client(command).commit(transaction_of(command));
    if (!committed) return committed.error();
    return Json().number("revision", committed->revision);
}

// ---------------------------------------------------------------- watches

Answer do_watch(const Json &command) {
    auto options = WatchOptions().start(command["start"].number());
    if (command["space"].text() == "lock") options.space(Space::Lock);
    if (command["space"].text() == "election") options.space(Space::Election);
    if (command["space"].text() == "decision") options.space(Space::Decision);
    if (command["is_prefix"].flag()) options.prefix();
    if (command["present"].flag()) options.present();
    if (command["require_quorum"].flag()) options.require_quorum();
    auto watch = client(command).watch(command["key"].bytes(), options);
    if (!watch) return watch.error();
    watches.add(command["id"], std::move(*watch));
    return Json();
}

Answer do_observe(const Json &command) {
    ObserveOptions options;
    if (command["require_quorum"].flag()) options.require_quorum();
    auto observer = client(command).observe(command["name"].text(), options);
    if (!observer) return observer.error();
    observers.add(command["id"], std::move(*observer));
    return Json();
}

Answer next_leader(Observer &observer, Duration wait) {
    auto next = observer.next(wait);
    if (!next) return next.error();
    if (!*next) return Json().flag("found", false);
    const Leader leader = (*next)->value_or(Leader{});
    return Json()
        .flag("found", true)
        .flag("known", observer.known())
        .number("token", leader.token)
        .bytes("value", leader.value);
}

Answer do_next(const Json &command) {
    if (Observer *observer = observers.find(command["watch"]))
        return next_leader(*observer, time_of(command["wait_ms"]));
    auto next = watches.at(command["watch"]).next(time_of(command["wait_ms"]));
    if (!next) return next.error();
    if (!*next) return Json().flag("found", false);
    const Event &event = **next;
    return Json()
        .flag("found", true)
        .text("what", to_string(event.what))
        .bytes("key", event.name)
        .bytes("value", event.value)
        .number("revision", event.revision)
        .number("token", event.token);
}

// ---------------------------------------------------------------- commands

Answer do_open(const Json &command) {
    ClientOptions options;
    options.endpoints = command["endpoints"].text();
    if (command["credentials"].exists()) options.credentials = command["credentials"].text();
    if (command["timeout_ms"].exists()) options.timeout = time_of(command["timeout_ms"]);
    options.revoke_on_exit = command["revoke_on_exit"].flag();
    if (command["watchdog_ms"].exists()) options.watchdog = time_of(command["watchdog_ms"]);
    options.on_exception = [](const std::exception_ptr &) {};
    auto opened = Client::open(options);
    if (!opened) return opened.error();
    clients.add(command["id"], std::move(*opened));
    return Json();
}

Answer execute(const Json &command) {
    static const std::map<std::string, Answer (*)(const Json &)> longer = {
        {"open", do_open},     {"lock", do_lock},       {"elect", do_elect},
        {"lease", do_lease},   {"upgrade", do_upgrade}, {"leader", do_leader},
        {"check", do_check},   {"race", do_race},       {"get", do_get},
        {"put", do_put},       {"delete", do_delete},   {"add", do_add},
        {"decide", do_decide}, {"decided", do_decided}, {"transaction", do_transaction},
        {"commit", do_commit}, {"watch", do_watch},     {"next", do_next},
        {"block", do_block},   {"observe", do_observe}, {"fill_heap", do_fill_heap},
    };
    const std::string op = command["op"].text();
    const Json id = command["hold"];
    if (auto found = longer.find(op); found != longer.end()) return found->second(command);
    if (op == "held") return Json().flag("held", hold(id).held());
    if (op == "release") return answer(hold(id).release());
    if (op == "downgrade") return answer(locks.at(id).downgrade());
    if (op == "proclaim") return answer(leaderships.at(id).proclaim(command["value"].bytes()));
    if (op == "keys") return answer(client(command).keys(command["prefix"].bytes()));
    if (op == "scan")
        return answer(client(command).scan(command["key"].bytes(), command["end"].bytes()));
    if (op == "invalid_text") return client(command).lock("half of \xc3").error();
    if (op == "close")
        client(command).close();
    else if (op == "give_back")
        locks.at(id).give_back();
    else if (op == "alive")
        client(command).alive();
    else if (op == "unwatch" && observers.find(command["watch"]))
        observers.at(command["watch"]).close();
    else if (op == "unwatch")
        watches.at(command["watch"]).close();
    else if (op == "cancel")
        calls.at(command["call"]).cancel();
    else
        return Error(CONCLAVE_SYSTEM, "The driver does not know this command.");
    return Json();
}

Json json_of(const Error &error) {
    static const std::map<ErrorKind, const char *> kinds = {
        {ErrorKind::InvalidArgument, "invalid_argument"},
        {ErrorKind::Busy, "busy"},
        {ErrorKind::LockLost, "lock_lost"},
        {ErrorKind::Unavailable, "unavailable"},
        {ErrorKind::UnknownOutcome, "unknown_outcome"},
        {ErrorKind::Conflict, "conflict"},
        {ErrorKind::NotFound, "not_found"},
        {ErrorKind::Mismatch, "mismatch"},
        {ErrorKind::Full, "full"},
        {ErrorKind::Compacted, "compacted"},
        {ErrorKind::Denied, "denied"},
        {ErrorKind::Closed, "closed"},
        {ErrorKind::Cancelled, "cancelled"},
        {ErrorKind::Other, "other"},
    };
    return Json()
        .text("error", kinds.at(error.kind()))
        .text("status", error.status())
        .text("message", error.message())
        .number("version", error.version());
}

} // namespace

int main() {
    std::ios::sync_with_stdio(false);
    for (std::string line; std::getline(std::cin, line);) {
        std::thread([line] {
            const Json command = Json::parse(line);
            const Answer result = execute(command);
            Json(result ? *result : json_of(result.error()))
                .number("id", command["id"].number())
                .print();
        }).detach();
    }
    std::_Exit(0); // the destructors of the tables would close what other threads still use
}
