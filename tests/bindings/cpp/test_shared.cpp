// What the conformance cases can't see of a Client: types, guards, callbacks and threads.
#include <dirent.h>
#include <sys/wait.h>

#include <future>

#include "full_heap.hpp"
#include "support.hpp"

namespace {

// Otherwise a function with such a parameter would not link with code that has only <conclave.h>.
static_assert(std::is_same_v<conclave_t, struct conclave>);
static_assert(!std::is_copy_constructible_v<Lock> && std::is_nothrow_move_constructible_v<Lock>);
static_assert(!std::is_copy_assignable_v<Lease> && std::is_nothrow_move_assignable_v<Leadership>);
static_assert(!std::is_copy_constructible_v<Client> && std::is_nothrow_move_assignable_v<Client>);
// Otherwise `if (client.check_token(name, stale))` would compile, and be true.
static_assert(!std::is_constructible_v<bool, decltype(std::declval<Client>().check_token("", 1))>);
static_assert(std::is_constructible_v<bool, Result<Lock> &>);
static_assert(Duration(1ns).ms() == 1 && Duration(1001us).ms() == 2 && Duration(0.1s).ms() == 100);
static_assert(Duration(-1h).ms() == 0 && Duration(1e30s).ms() == forever.ms());
static_assert(Duration(std::chrono::nanoseconds::max()).ms() == forever.ms());
static_assert(Duration(std::chrono::hours::max() - 1h).ms() == forever.ms());

int count_threads() {
    int count = 0;
    DIR *tasks = opendir("/proc/self/task");
    while (readdir(tasks)) count++;
    closedir(tasks);
    return count;
}

class Shared : public testing::Test {
  protected:
    // Until `resume` is set, all later callbacks wait.
    void stall() {
        is_stalled = true;
        eventually([this] { return resume.load(); });
    }
    void stall_callbacks() {
        client.check_token(name, 1, [this](const Result<bool> &) { stall(); }).value();
        ASSERT_TRUE(eventually([this] { return is_stalled.load(); }));
    }
    void await_callbacks() {
        std::atomic<bool> ran = false;
        client.check_token(name, 1, [&](const Result<bool> &) { ran = true; }).value();
        ASSERT_TRUE(eventually([&] { return ran.load(); }));
    }
    bool is_taken(const std::string &lock) { return status(other.try_lock(lock)) == "would_block"; }

    const std::string name = named();
    std::atomic<bool> is_stalled = false, resume = false;
    std::atomic<int> calls = 0;
    Client client = Client::open(long_timeout()).value(),
           other = Client::open(long_timeout()).value();
};

TEST_F(Shared, ResultsCarryErrors) {
    client.put(name, "1").value();
    auto refused = client.put(name, "2", PutOptions().if_version(7));
    const auto copy = refused;
    refused = client.put(name, "2", PutOptions().if_version(1));
    EXPECT_EQ(refused->version, 2u);
    EXPECT_EQ(copy.error().kind(), ErrorKind::Conflict);
    EXPECT_EQ(copy.error().version(), 1u);
    EXPECT_FALSE(copy.error().step());
    EXPECT_THROW((void)copy->version, Exception);
    EXPECT_EQ(status(client.lock(name, LockOptions().ttl(0s))), "bad_request");
    EXPECT_EQ(status(client.lock(name, LockOptions().shared().permits(2))), "bad_request");
    EXPECT_EQ(status(client.lock(name, LockOptions().permits(2).shared())), "bad_request");
    EXPECT_EQ(status(client.put_sequential(name + '\0', "")), "bad_request");
}

TEST_F(Shared, OnlyTheLastOwnerOfAGuardReleases) {
    Lock outer = client.lock(named("old"), lasting()).value();
    {
        Lock inner = client.lock_all({name, named("second")}, lasting()).value();
        outer = std::move(inner);
    }
    EXPECT_TRUE(other.lock(named("old"), lasting()));
    EXPECT_TRUE(outer.held() && outer.remaining() > 1min && is_taken(named("second")));
    outer = Lock();
    EXPECT_TRUE(other.lock(name, lasting()));
}

TEST_F(Shared, AnEmptyGuardIsNoWayAroundAFence) {
    Lock none;
    const Lease no_lease;
    EXPECT_EQ(status(client.put(name, "", PutOptions().if_token(none))), "bad_request");
    EXPECT_EQ(status(client.put(name, "", PutOptions().lease(no_lease))), "bad_request");
    EXPECT_FALSE(client.get(name).value());
    EXPECT_FALSE(none.held() || none.release() || none.upgrade() || none.token());
}

TEST_F(Shared, ASecondFenceIsRefused) {
    Lock lost = client.lock(named("lost"), lasting()).value();
    const Lock held = client.lock(name, lasting()).value();
    lost.release().value();
    client.put(name, "1").value();
    auto twice = [&](auto options) { return options.if_token(lost).if_token(held); };
    EXPECT_EQ(status(client.put(name, "2", twice(PutOptions()))), "bad_request");
    EXPECT_EQ(status(client.add(name, 1, twice(AddOptions()))), "bad_request");
    EXPECT_EQ(status(client.erase(name, twice(EraseOptions()))), "bad_request");
    EXPECT_EQ(client.get(name).value().value().value, "1");
}

TEST_F(Shared, AKeyWithATtlOfZeroIsRefused) {
    EXPECT_EQ(status(client.put(name, "", PutOptions().ttl(0s))), "bad_request");
    EXPECT_EQ(status(client.put_sequential(name, "", PutOptions().ttl(0s))), "bad_request");
    EXPECT_EQ(status(client.commit(Transaction().then(txn::put(name, "", -1s)))), "bad_request");
    EXPECT_EQ(status(client.put(name, "", PutOptions().ttl(0s).ttl(1ns))), "ok");
}

TEST_F(Shared, AnExceptionGivesAKeptLockBack) {
    const auto kept = lasting().keep();
    const std::uint64_t token = client.lock(name, kept).value().token();
    try {
        Lock lock = client.lock(name, kept).value();
        EXPECT_EQ(lock.token(), token);
        throw std::exception();
    } catch (const std::exception &) {
    }
    EXPECT_GT(client.lock(name, kept).value().token(), token);
}

TEST_F(Shared, TransactionsOwnTheirTexts) {
    Transaction first;
    for (int i = 0; i < 50; i++) {
        const std::string key = name + std::to_string(i);
        first.then(txn::put(key, key + " has a value")).when(txn::version(key) == 0);
    }
    const Transaction copy = first;
    first.clear();
    first.then(txn::put(name, std::string(2000, 'x')));
    EXPECT_EQ(client.commit(copy)->changed, 50u);
    EXPECT_EQ(client.get(name + "7").value().value().value, name + "7 has a value");
    EXPECT_TRUE(client.commit(copy).error().step());
}

// If each condition moved the actions, this would take several minutes.
TEST_F(Shared, ATransactionGrowsInLinearTime) {
    const auto end = std::chrono::steady_clock::now() + wait_limit;
    Transaction huge;
    for (int i = 0; i < 400'000; i++) {
        huge.then(txn::get("k")).when(txn::version("k") == 0);
        ASSERT_TRUE(std::chrono::steady_clock::now() < end);
    }
    EXPECT_EQ(status(client.commit(huge)), "bad_request");
}

// The callbacks run long after the library has reused its buffers.
TEST_F(Shared, CallbacksGetCopiesAndMayBlock) {
    client.put(name, "value").value();
    stall_callbacks();
    std::string seen;
    auto note = [&](const std::string &text) { seen += text + " ", calls++; };
    auto on_page = [&, owned = std::make_unique<int>(), large = std::array<char, 200>()](
                       Result<Page> page) { note(page->entries.at(0).value + large.data()); };
    auto on_outcome = [&](Result<Outcome> outcome) {
        client.put(name, "from a callback").value();
        note(outcome->results.at(0).value);
    };
    client.page(Range::prefix(name), std::move(on_page)).value();
    client.transaction(Transaction().then(txn::get(name)), on_outcome).value();
    for (int i = 0; i < 20; i++) client.put(named("filler"), std::string(1000, 'x')).value();
    resume = true;
    ASSERT_TRUE(eventually([&] { return calls == 2; }));
    EXPECT_EQ(seen, "value value ");
}

TEST_F(Shared, CancellingReleasesAGrantThatWaitsForItsCallback) {
    stall_callbacks();
    std::string seen;
    auto note = [&](const Result<Lock> &lock) { seen += status(lock); };
    const Call call = client.lock(name, lasting(), note).value();
    ASSERT_TRUE(eventually([&] { return is_taken(name); }));
    EXPECT_TRUE(call.cancel());
    EXPECT_FALSE(call.cancel());
    EXPECT_TRUE(other.lock(name, lasting()));
    resume = true;
    await_callbacks();
    EXPECT_EQ(seen, "cancelled");
}

TEST_F(Shared, CancellingTooLateLeavesTheLock) {
    Lock lock;
    auto keep = [&](Result<Lock> granted) { lock = std::move(*granted), calls++; };
    const Call call = client.lock(name, lasting(), keep).value();
    ASSERT_TRUE(eventually([&] { return calls == 1; }));
    EXPECT_FALSE(call.cancel());
    EXPECT_TRUE(lock.held());
}

TEST_F(Shared, AnEarlierLossIsReportedAtOnce) {
    const auto options = ElectOptions().policy(Policy::Preempt);
    Leadership lead = client.elect(name, "", options).value();
    Leadership usurper = other.elect(name, "", ElectOptions(options).priority(1)).value();
    ASSERT_TRUE(eventually([&] { return !lead.held(); }));
    await_callbacks();
    std::string seen;
    lead.when_lost([&](auto &loss) { seen += loss.status(); });
    EXPECT_EQ(seen, "preempted");
    usurper.release().value();
    usurper.when_lost([&](const Error &) { calls++; });
    EXPECT_EQ(calls, 0);
}

TEST_F(Shared, ACallbackDoesNotOutliveItsGuard) {
    Lock first = client.lock(name).value();
    std::atomic<bool> has_ended = false;
    auto linger = [&](const Error &) {
        calls++;
        eventually([&] { return resume.load(); });
        std::this_thread::sleep_for(50ms);
        has_ended = true;
    };
    first.when_lost(linger);
    client.close();
    ASSERT_TRUE(eventually([&] { return calls == 1; }));
    resume = true;
    first = Lock();
    EXPECT_TRUE(has_ended);
}

TEST_F(Shared, ALeaderThatWorksInsideItsCallbackIsTold) {
    const auto options = ElectOptions().policy(Policy::Preempt).ttl(1h);
    auto work = [&](Result<Leadership> lead) {
        lead->when_lost([&](const Error &) { resume = true; });
        stall();
        calls += resume ? 1 : 10;
    };
    client.elect(name, "", options, work).value();
    ASSERT_TRUE(eventually([&] { return is_stalled.load(); }));
    const Leadership usurper = other.elect(name, "", ElectOptions(options).priority(1)).value();
    eventually([&] { return calls != 0; });
    EXPECT_EQ(calls, 1);
}

TEST_F(Shared, TheDestructorReportsAllLossesAtOnceAndWaitsForThem) {
    std::atomic<int> ended = 0;
    Lock locks[] = {client.lock(name).value(), client.lock(named("second")).value()};
    for (Lock &lock : locks) {
        lock.when_lost([&](const Error &) {
            if (++calls == 2) resume = true;
            stall();
            std::this_thread::sleep_for(50ms);
            ended += resume;
        });
    }
    stall_callbacks();
    client = std::move(other);
    EXPECT_EQ(ended, 2);
}

TEST_F(Shared, TheCallbackForALossMayDestroyGuardAndClient) {
    const int before = count_threads();
    std::optional<Client> doomed = Client::open(long_timeout()).value();
    Lock lock = doomed->lock(name).value();
    lock.when_lost([&](const Error &) { stall(), lock = Lock(), doomed.reset(), calls++; });
    doomed->close();
    resume = true;
    EXPECT_TRUE(eventually([&] { return calls == 1 && count_threads() <= before; }));
}

// The library allocates with malloc(), which goes on working.
TEST_F(Shared, AFullHeapDelaysEventsAndLossesButDropsNone) {
    const std::string value(100, 'v');
    const auto start = WatchOptions().start(client.put(name, "")->revision + 1);
    Watch read = client.watch(name, start).value();
    Lock lock = client.lock(name, lasting()).value();
    lock.when_lost([&](const Error &) { calls += 10; });

    const int before = refused_allocations;
    is_heap_full = true;
    const bool is_written = client.put(name, value).has_value();
    const bool is_retried = eventually([&] { return refused_allocations > before + 2; });
    const ErrorKind unread = client.get(name).error().kind();
    client.close();
    is_heap_full = false;

    EXPECT_TRUE(is_written && is_retried);
    EXPECT_EQ(unread, ErrorKind::UnknownOutcome);
    EXPECT_EQ(read.next()->value, value);
    client = std::move(other);
    EXPECT_EQ(calls, 10);
}

TEST_F(Shared, AFullHeapRefusesACallThatNeedsMemory) {
    ClientOptions options = long_timeout();
    options.callbacks = 0;
    client = Client::open(options).value();
    const Lock first = client.lock(name, lasting()).value();
    const Call waiting = client.lock(name, lasting(), [](const Result<Lock> &) {}).value();
    is_heap_full = true;
    const auto refused = client.get(name, [](const auto &) {});
    const bool is_cancelled = waiting.cancel();
    is_heap_full = false;
    EXPECT_EQ(refused.error().kind(), ErrorKind::Other);
    EXPECT_FALSE(is_cancelled);
    EXPECT_TRUE(waiting.cancel());
}

TEST_F(Shared, ALockKeepsItsLeaseAlive) {
    Lock first = other.lock(named("busy"), lasting()).value(), lock;
    Call waiting;
    {
        const Lease lease = client.lease(name, LeaseOptions().ttl(1h)).value();
        client.put(name, "", PutOptions().lease(lease)).value();
        const auto under = LockOptions().lease(lease);
        lock = client.lock(name, under).value();
        EXPECT_EQ(status(client.try_lock(named("busy"), under)), "would_block");
        waiting = client.lock(named("busy"), under, [](const Result<Lock> &) {}).value();
    }
    client.put(named("fenced"), "", PutOptions().if_token(lock)).value();
    lock = Lock();
    EXPECT_TRUE(other.lock(name, lasting()));
    EXPECT_TRUE(client.get(name).value());
    EXPECT_TRUE(waiting.cancel());
    EXPECT_TRUE(eventually([&] { return !client.get(name).value(); }));
}

TEST_F(Shared, ALeaseEndsWithItsGuardOrItsRelease) {
    Lease lease = client.lease(name, LeaseOptions().ttl(1h)).value();
    client.put(name, "", PutOptions().lease(lease)).value();
    { const Lock brief = client.lock(name, LockOptions().lease(lease)).value(); }
    EXPECT_TRUE(lease.held());
    lease = client.lease(name, LeaseOptions().ttl(1h)).value();
    EXPECT_TRUE(eventually([&] { return !client.get(name).value(); }));
    const Lock lock = client.lock(name, LockOptions().lease(lease)).value();
    lease.release().value();
    EXPECT_FALSE(lock.held());
}

TEST_F(Shared, AFutureThatNobodyReadsReleasesItsLock) {
    Lock first = other.lock(name, lasting()).value();
    std::promise<Result<Lock>> promise;
    auto future = promise.get_future();
    auto tell = [&, to = std::move(promise)](Result<Lock> lock) mutable {
        calls += lock ? 1 : 0;
        to.set_value(std::move(lock));
    };
    client.lock(name, lasting(), std::move(tell)).value();
    EXPECT_EQ(future.wait_for(1ms), std::future_status::timeout);
    future = {};
    first = Lock();
    ASSERT_TRUE(eventually([&] { return calls == 1; }));
    EXPECT_TRUE(other.lock(name, lasting()));
}

TEST_F(Shared, TheLimitOfTheWatchdogIsChecked) {
    ClientOptions options = long_timeout();
    for (Duration limit : {Duration(0s), forever}) {
        options.watchdog = limit;
        EXPECT_EQ(status(Client::open(options)), "bad_request");
        EXPECT_EQ(status(PolledClient::open(options)), "bad_request");
    }
}

TEST_F(Shared, AWatchCallsBackBeyondItsBufferUntilItClosesItself) {
    const std::uint64_t start = client.put(named("start"), "")->revision;
    Subscription watch;
    auto count = [&](const Result<Event> &event) {
        if (event->value == "end") watch.close();
        calls++;
    };
    watch = client.watch(name, WatchOptions().start(start), count).value();
    for (int i = 1; i <= 10; i++) {
        client.put(name, std::string(500'000, 'x')).value();
        ASSERT_TRUE(eventually([&] { return calls == i; }));
    }
    stall_callbacks();
    Watch writes =
        client.watch(name, WatchOptions().start(client.put(name, "end")->revision + 1)).value();
    client.put(name, "too late").value();
    EXPECT_EQ(writes.next()->value, "too late");
    resume = true;
    ASSERT_TRUE(eventually([&] { return calls >= 11; }));
    await_callbacks();
    EXPECT_EQ(calls, 11);
}

TEST_F(Shared, AnExceptionInACallbackGoesToTheHandler) {
    ClientOptions options = long_timeout();
    options.on_exception = [&](const std::exception_ptr &thrown) { calls += thrown ? 1 : 0; };
    client = Client::open(options).value();
    client.add(name, 1, {}, [](const Result<std::int64_t> &) { throw 7; }).value();
    ASSERT_TRUE(eventually([&] { return calls == 1; }));
    await_callbacks();
}

TEST_F(Shared, TheDestructorEndsOpenCallsAndGuardsSurviveIt) {
    Lock lock = client.lock(name, lasting()).value();
    Watch watch = client.watch(name).value();
    std::string seen;
    Call call =
        client.lock(name, {}, [&](const Result<Lock> &late) { seen = status(late); }).value();
    { Client last = std::move(client); }
    EXPECT_EQ(seen, "closed");
    EXPECT_EQ(status(lock.check()) + status(watch.next()) + status(client.get(name)),
              "closedclosedclosed");
    EXPECT_FALSE(call.cancel());
}

TEST_F(Shared, ACallbackMayDestroyTheClientAndNoThreadRemains) {
    const int before = count_threads();
    std::optional<Client> doomed = Client::open(long_timeout()).value();
    EXPECT_GT(count_threads(), before);
    doomed->check_token(name, 1, [&](const Result<bool> &) { doomed.reset(), calls++; }).value();
    EXPECT_TRUE(eventually([&] { return calls == 1 && count_threads() <= before; }));
}

TEST_F(Shared, AChildOfForkCanDropWhatItHasInherited) {
    Lock lock = client.lock(name, lasting().on_wanted([this] { stall(); })).value();
    other.lock(name, lasting(), [](const Result<Lock> &) {}).value();
    ASSERT_TRUE(eventually([this] { return is_stalled.load(); }));
    const pid_t child = fork();
    if (child == 0) {
        alarm(90);
        { Client inherited = std::move(client); }
        lock = Lock();
        _exit(0);
    }
    resume = true;
    int ending = -1;
    waitpid(child, &ending, 0);
    EXPECT_EQ(ending, 0);
    EXPECT_TRUE(other.check_token(name, lock.token()).value());
}

} // namespace
