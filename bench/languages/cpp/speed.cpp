// The driver for C++: see bench/languages/README.md.
#include <conclave.hpp>

#include <algorithm>
#include <future>
#include <iostream>

namespace {

namespace txn = Conclave::txn;
using std::chrono::nanoseconds;

constexpr std::size_t samples_max = 100'000, listed_keys = 1000;
const std::string small(16, 'v');

struct Request {
    std::string operation;
    std::size_t size;
    double seconds;

    nanoseconds median(auto step) const {
        std::vector<nanoseconds> samples;
        auto now = std::chrono::steady_clock::now();
        const auto end = now + std::chrono::duration<double>(seconds);
        do {
            const auto began = now;
            step();
            now = std::chrono::steady_clock::now();
            samples.push_back(now - began);
        } while (now < end && samples.size() < samples_max);
        std::ranges::sort(samples);
        return samples[samples.size() / 2];
    }
};

nanoseconds hold(Conclave::Client &client) {
    std::promise<nanoseconds> lost;
    auto lock = client.lock("held").value();
    lock.when_lost([&](const Conclave::Error &) {
        lost.set_value(std::chrono::system_clock::now().time_since_epoch());
    });
    std::cout << 0 << std::endl;
    return lost.get_future().get();
}

nanoseconds fence(Conclave::Client &client, const Request &request) {
    std::vector<Conclave::Lock> locks;
    Conclave::Transaction fenced;
    for (std::size_t i = 0; i < request.size; i++)
        fenced.when(
            txn::held(locks.emplace_back(client.lock("fence/" + std::to_string(i)).value())));
    fenced.then(txn::put("key", small));
    const auto options = Conclave::PutOptions().if_token(locks.at(0));
    const auto time = request.size == 1
                          ? request.median([&] { client.put("key", small, options).value(); })
                          : request.median([&] { client.commit(fenced).value(); });
    for (auto &lock : locks) lock.release().value();
    return time;
}

nanoseconds serve(Conclave::Client &client, const Request &request) {
    const std::string &name = request.operation;
    const std::string value(request.size, 'v');
    const std::string prefix = "list/" + std::to_string(request.size) + "/";
    if (name == "hold") return hold(client);
    if (name == "fence") return fence(client, request);
    if (name == "put") return request.median([&] { client.put("key", value).value(); });
    if (name == "get") return request.median([&] { client.get("key").value().value(); });
    if (name == "lock" || name == "kept") {
        Conclave::LockOptions options;
        if (name == "kept") options.keep();
        return request.median([&] { client.lock(name, options).value().release().value(); });
    }
    if (name == "cas")
        return request.median([&] {
            const std::uint64_t seen = client.get("key").value().value().modified;
            client.put("key", value, Conclave::PutOptions().if_revision(seen)).value();
        });
    if (name == "txn")
        return request.median([&] {
            Conclave::Transaction puts;
            for (std::size_t i = 0; i < request.size; i++)
                puts.then(txn::put("txn/" + std::to_string(i), small));
            client.commit(puts).value();
        });
    if (name == "list")
        return request.median([&] {
            if (client.keys(prefix).value().entries.size() != listed_keys)
                throw std::runtime_error("the list lacks keys");
        });
    if (name == "delete")
        return request.median([&] {
            client.commit(Conclave::Transaction().then(txn::erase_prefix(prefix))).value();
        });
    if (name == "watch") {
        auto changes = client.watch("watched").value();
        return request.median([&] {
            client.put("watched", small).value();
            changes.next().value();
        });
    }
    return nanoseconds(-1);
}

} // namespace

int main() {
    auto client = Conclave::Client::open().value();
    for (Request request; std::cin >> request.operation >> request.size >> request.seconds;)
        std::cout << serve(client, request).count() << std::endl;
}
