// own.sh compiles this with gcc and clang. Each line with a comment must cause an error, and the
// compiler must print the comment's text. It reports a template only once, so the lines differ.
#include <conclave.hpp>

using namespace Conclave;
void work();

void forms_that_hold_nothing(Client &client, Transaction &parts) {
    if (client.try_lock("x")) work();                                // Keep it in a variable
    if (!client.elect("x", "")) return;                              // Keep it in a variable
    if (client.observe("x", {}, [](auto) {})) work();                // Keep it in a variable
    if (client.try_lock("x").has_value()) work();                    // Keep it in a variable
    if (client.lock("x")->held()) work();                            // Keep it in a variable
    parts.then(txn::put("x", "", client.lease("x").value()));        // Keep it in a variable
    auto lock = Client::open()->lock("x");                           // this client closes at once
    for (auto &entry : client.keys("x")->entries) entry.key.clear(); // Write `.value().`
    for (auto &one : client.transaction(parts)->results) one = {};   // Write `.value().`
}
