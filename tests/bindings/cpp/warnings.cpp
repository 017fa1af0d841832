// own.sh compiles this with gcc and clang. A line with a comment must cause a warning that contains
// the comment's text, and the other lines must cause none.
#include <conclave.hpp>

#include <algorithm>
#include <future>

using namespace Conclave;
void work();

void guards_that_end_at_once(Client &client, PolledClient &polled) {
    client.lock("x").value();                   // Keep it in a variable
    *client.lock("x");                          // Keep it in a variable
    client.elect("x", "").value();              // Keep it in a variable
    client.lease("x").value();                  // Keep it in a variable
    client.lock("x");                           // keep it in a variable
    client.watch("x", {}, [](auto) {}).value(); // Keep it in a variable
    polled.batch();                             // Keep it in a variable
}

void futures(std::future<Result<Lock>> &result, std::future<Lock> &lock) {
    result.get(); // keep it in a variable
    lock.get();   // Keep it in a variable
}

bool correct_code(Client &client, const Lease &lease, std::vector<Result<Lock>> &all) {
    if (auto lock = client.try_lock("x")) lock->when_lost([](const Error &) {});
    if (const auto lock = client.try_lock("x"); lock.has_value() && lock->held()) work();
    const Lock &lock = client.lock("x", LockOptions().lease(client.lease("x").value())).value();
    client.put("x", "", PutOptions().if_token(lock).lease(lease).lease(std::cref(lease))).value();
    if (client.put("x", "") && client.get("x").has_value() && client.get("x")->has_value()) work();
    client.put("x", "", PutOptions().lease({})).value();
    for (auto &entry : client.keys("x").value().entries) entry.key.clear();
    (void)client.observe("x", {}, [](auto, bool known) { known ? work() : void(); });
    (void)txn::put("x", "", lease);
    return std::all_of(all.begin(), all.end(), [](auto &each) { return each.has_value(); }) &&
           std::mem_fn(&Lock::held)(lock);
}

// The checks leave programs a way to take the addresses of these functions.
bool (Result<Lock>::*has_value)() const noexcept = &Result<Lock>::has_value;
bool (Result<Lock>::*is_true)() const noexcept = &Result<Lock>::operator bool;
Lock *(Result<Lock>::*arrow)() = &Result<Lock>::operator->;
const Page *(Result<Page>::*const_arrow)() const = &Result<Page>::operator->;
PutOptions &(PutOptions::*put_lease)(const Lease &) noexcept = &PutOptions::lease;
txn::Action (*put_action)(std::string_view, std::string_view, const Lease &) noexcept = &txn::put;
