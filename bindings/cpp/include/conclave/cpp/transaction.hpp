/// @file
/// Transactions, and their conditions and actions.
#ifndef CONCLAVE_CPP_TRANSACTION_HPP
#define CONCLAVE_CPP_TRANSACTION_HPP

#include "guards.hpp"

namespace Conclave {
namespace detail {

inline conclave_agent_step step_of(conclave_step_kind kind, std::string_view name,
                                   std::string_view value = {}, std::uint64_t number = 0,
                                   std::int64_t amount = 0) noexcept {
    conclave_agent_step step{};
    step.kind = static_cast<std::uint8_t>(kind);
    step.name = bytes_of(name);
    step.value = bytes_of(value);
    step.number = number;
    step.amount = amount;
    return step;
}

constexpr std::int64_t amount_of(std::uint64_t number) noexcept {
    return number < INT64_MAX ? static_cast<std::int64_t>(number) : INT64_MAX;
}

// The amount of a put whose TTL is zero. For the agent, 0 would mean that the key never ends.
inline constexpr std::int64_t zero_ttl_amount = -1;

} // namespace detail

/// The parts of a Transaction. They only borrow their texts, so add them to it at once.
namespace txn {

/// Something that the cluster tests.
struct [[nodiscard]] Condition {
    conclave_agent_step step; ///< For the C library.
};

/// Something that the cluster does.
struct [[nodiscard]] Action {
    conclave_agent_step step; ///< For the C library.
};

/// A property of a key. Compare it with `==`, `!=`, `<` or `>` to get a Condition.
template <class Operand> class Field {
    /// @cond
  public:
    Field(conclave_step_kind kind, std::string_view key) noexcept : kind_(kind), key_(key) {}
    Condition operator==(Operand operand) const noexcept { return is(CONCLAVE_EQUAL, operand); }
    Condition operator!=(Operand operand) const noexcept { return is(CONCLAVE_NOT_EQUAL, operand); }
    Condition operator<(Operand operand) const noexcept { return is(CONCLAVE_LESS, operand); }
    Condition operator>(Operand operand) const noexcept { return is(CONCLAVE_GREATER, operand); }

  private:
    Condition is(conclave_relation relation, Operand operand) const noexcept {
        conclave_agent_step step = detail::step_of(kind_, key_);
        step.relation = static_cast<std::uint8_t>(relation);
        if constexpr (std::is_integral_v<Operand>)
            step.number = operand;
        else
            step.value = detail::bytes_of(operand);
        return {step};
    }

    conclave_step_kind kind_;
    std::string_view key_;
    /// @endcond
};

/// The version of a key. A missing key has version 0.
inline Field<std::uint64_t> version(std::string_view key) noexcept {
    return {CONCLAVE_IF_VERSION, key};
}

/// The revision of a key's last change. A missing key has revision 0.
inline Field<std::uint64_t> revision(std::string_view key) noexcept {
    return {CONCLAVE_IF_MODIFIED, key};
}

/// The value of a key. For a missing key, every comparison is false.
inline Field<std::string_view> value(std::string_view key) noexcept {
    return {CONCLAVE_IF_VALUE, key};
}

/// True if the range has `count` keys, and none is newer than `newest`. See erase_range().
inline Condition unchanged(std::string_view first, std::string_view end, std::uint64_t count,
                           std::uint64_t newest) noexcept {
    return {detail::step_of(CONCLAVE_IF_RANGE, first, end, newest, detail::amount_of(count))};
}

/// True while this lock or leadership of the same client holds.
inline Condition held(const Grant &grant) noexcept {
    return {detail::step_of(CONCLAVE_IF_GRANT, {}, {}, detail::Access::raw(grant))};
}

/// True while this token holds the lock. It may be the token of another process.
inline Condition holds(std::string_view name, std::uint64_t token) noexcept {
    return {detail::step_of(CONCLAVE_IF_LOCK, name, {}, token)};
}

/// True while this token holds the lock exclusively, which it does not after a downgrade.
inline Condition holds_exclusively(std::string_view name, std::uint64_t token) noexcept {
    return {detail::step_of(CONCLAVE_IF_EXCLUSIVE, name, {}, token)};
}

/// True while this token leads the election.
inline Condition leads(std::string_view name, std::uint64_t token) noexcept {
    return {detail::step_of(CONCLAVE_IF_LEADER, name, {}, token)};
}

/// Reads a key. It sees what the actions before it have done.
inline Action get(std::string_view key) noexcept {
    return {detail::step_of(CONCLAVE_DO_GET, key)};
}

/// Writes a key.
inline Action put(std::string_view key, std::string_view text) noexcept {
    return {detail::step_of(CONCLAVE_DO_PUT, key, text)};
}

/// Writes a key that ends with this lease.
inline Action put(std::string_view key, std::string_view text, const Lease &lease) noexcept {
    return {detail::step_of(CONCLAVE_DO_PUT, key, text, detail::Access::raw(lease))};
}

/// @cond
template <class Guard, std::enable_if_t<std::is_same_v<Guard, Lease>, int> = 0> // a temporary
Action put(std::string_view key, std::string_view text, Guard &&lease) noexcept {
    static_assert(!detail::is_guard<Guard>, CONCLAVE_TEMPORARY_GUARD);
    return put(key, text, lease);
}
/// @endcond

/// Writes a key that ends after this time, which must be more than zero.
inline Action put(std::string_view key, std::string_view text, Duration ttl) noexcept {
    const std::int64_t amount = ttl.ms() ? detail::amount_of(ttl.ms()) : detail::zero_ttl_amount;
    return {detail::step_of(CONCLAVE_DO_PUT, key, text, 0, amount)};
}

/// Adds to a key whose value is a decimal number.
inline Action add(std::string_view key, std::int64_t addend = 1) noexcept {
    return {detail::step_of(CONCLAVE_DO_ADD, key, {}, 0, addend)};
}

/// Deletes a key. A missing one is no error.
inline Action erase(std::string_view key) noexcept {
    return {detail::step_of(CONCLAVE_DO_DELETE, key)};
}

/// Deletes the keys from `first` up to, but not including, `end`. One of the two may be empty: no
/// bound. It leaves out the keys that other actions change.
inline Action erase_range(std::string_view first, std::string_view end) noexcept {
    return {detail::step_of(CONCLAVE_DO_DELETE_RANGE, first, end)};
}

/// Like erase_range(), for the keys that begin with `prefix`, which must not be empty.
inline Action erase_prefix(std::string_view prefix) noexcept {
    return {detail::step_of(CONCLAVE_DO_DELETE_PREFIX, prefix)};
}

/// Like erase_range(), for all keys.
inline Action erase_all() noexcept {
    return {detail::step_of(CONCLAVE_DO_DELETE_ALL, {})};
}

} // namespace txn

/// Conditions and actions, for Operations::transaction() and Operations::commit().
///
/// @code
/// Conclave::Transaction change;
/// change.when(txn::version("config") == 3)
///     .then(txn::put("config", "new"))
///     .otherwise(txn::get("config"));
/// @endcode
///
/// It copies the texts of its parts. You can call the three methods in any order.
class Transaction {
  public:
    /// Adds a condition.
    Transaction &when(const txn::Condition &condition) { return add(conditions_, condition.step); }
    /// Adds an action that runs if all conditions are true.
    Transaction &then(const txn::Action &action) { return add(successes_, action.step); }
    /// Adds an action that runs if a condition is false.
    Transaction &otherwise(txn::Action action) {
        action.step.flags |= CONCLAVE_STEP_ELSE;
        return add(failures_, action.step);
    }

    /// Removes all parts, but keeps the memory. So a PolledClient can use one object for many
    /// transactions without allocating.
    void clear() noexcept {
        for (Parts *parts : {&conditions_, &successes_, &failures_}) parts->clear();
        texts_.clear();
    }

  private:
    friend detail::Access;
    struct Part {
        conclave_agent_step step; // its pointers are out of date
        std::size_t offset;       // in texts_ of its name, which its value follows
    };
    using Parts = std::vector<Part>;

    Transaction &add(Parts &parts, const conclave_agent_step &step) {
        const std::size_t offset = texts_.size();
        for (conclave_bytes text : {step.name, step.value})
            texts_ += detail::view_of(text.data, text.length);
        parts.push_back({step, offset});
        return *this;
    }

    // Lists the steps in the order that the agent needs.
    void raw(std::vector<conclave_agent_step> &steps) const {
        steps.clear();
        for (const Parts *parts : {&conditions_, &successes_, &failures_}) {
            for (const Part &part : *parts) {
                conclave_agent_step &step = steps.emplace_back(part.step);
                step.name.data = texts_.data() + part.offset;
                step.value.data = texts_.data() + part.offset + step.name.length;
            }
        }
    }

    Parts conditions_, successes_, failures_;
    std::string texts_;
};

} // namespace Conclave

#endif
