/// @file
/// What calls return.
///
/// A type with names or values has two forms. In the usual one, `Text` is `std::string`. The
/// callbacks of a PolledClient get *views* with `std::string_view`, which are valid until the
/// callback returns.
#ifndef CONCLAVE_CPP_VALUES_HPP
#define CONCLAVE_CPP_VALUES_HPP

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "c_library.hpp"

namespace Conclave {

/// The same name in two spaces means two different things.
enum class Space {
    Lock = CONCLAVE_SPACE_LOCK,         ///< Locks and semaphores.
    Election = CONCLAVE_SPACE_ELECTION, ///< Elections.
    Key = CONCLAVE_SPACE_KEY,           ///< Keys.
    Decision = CONCLAVE_SPACE_DECISION, ///< Decisions.
};

/// What an event reports.
enum class What {
    Granted = CONCLAVE_GRANTED,         ///< A client has got the lock, or was elected.
    Released = CONCLAVE_RELEASED,       ///< The holder has released it, or the leader resigned.
    Ended = CONCLAVE_ENDED,             ///< The lease of a grant or key, or a key's TTL, is over.
    Forced = CONCLAVE_WAS_FORCED,       ///< An operator has released it by force.
    Preempted = CONCLAVE_WAS_PREEMPTED, ///< A higher priority has replaced the leader.
    Proclaimed = CONCLAVE_PROCLAIMED,   ///< The leader has changed its value.
    Put = CONCLAVE_PUT,                 ///< The key was written.
    Deleted = CONCLAVE_DELETED,         ///< The key was deleted.
    Decided = CONCLAVE_DECIDED,         ///< The decision was made.
    PutUnread = CONCLAVE_PUT_UNREAD,    ///< A put whose large value has been replaced since.
};

/// A short name for logs, such as "granted".
inline const char *to_string(What what) noexcept {
    return conclave_what_name(static_cast<conclave_what>(what));
}

/// The release of the library that the program runs with, such as "0.8.0".
inline const char *version() noexcept {
    return conclave_version();
}

/// A key as it was read.
template <class Text> struct BasicEntry {
    Text key;               ///< Its name.
    Text value;             ///< Its value.
    std::uint64_t version;  ///< 1 after its creation. Each change adds 1.
    std::uint64_t created;  ///< The revision that has created it.
    std::uint64_t modified; ///< The revision of its last change.
    std::uint64_t lease;    ///< The cluster's number of its lease, or 0.
};

/// The result of a put.
struct Written {
    std::uint64_t revision; ///< Of the change.
    std::uint64_t version;  ///< Of the key now.
};

/// The result of a sequential put.
template <class Text> struct BasicCreated {
    Text key;               ///< The whole name of the new key.
    std::uint64_t revision; ///< Of the change.
    std::uint64_t version;  ///< Of the key.
};

/// The leader of an election.
template <class Text> struct BasicLeader {
    Text value;          ///< What it has published.
    std::uint64_t token; ///< Its fencing token.
    std::uint64_t lease; ///< The cluster's number of its lease.
};

/// A value that was decided.
template <class Text> struct BasicDecision {
    Text value;             ///< The first value that was proposed.
    std::uint64_t revision; ///< Of the decision.
    bool ours;              ///< This call has made the decision.
};

/// The result of one action of a transaction.
template <class Text> struct BasicActionResult {
    bool complete;          ///< Always true, because a transaction fails if it has lost a result.
    bool found;             ///< False if a get or an erase has found no key.
    Text value;             ///< Of a get.
    std::uint64_t version;  ///< Of the key, but not after an add.
    std::uint64_t revision; ///< Of the key's last change.
    std::int64_t sum;       ///< Of an add. For a range or a prefix: the number of deleted keys.
};

/// The result of a commit.
struct Committed {
    std::uint64_t revision; ///< Of the changes.
    std::uint64_t changed;  ///< The number of keys that have changed.
};

/// A change that a watch reports.
template <class Text> struct BasicEvent {
    What what;              ///< What has happened.
    Text name;              ///< Of the key, lock, election or decision.
    Text value;             ///< Of the key, leader or decision.
    std::uint64_t revision; ///< The events of one transaction share it.
    std::uint64_t version;  ///< Of a key.
    std::uint64_t token;    ///< Of a lock or leader.
    std::uint64_t lease;    ///< The cluster's number of the lease, or 0.
};

namespace detail {

template <class Text> Text text_of(const void *data, std::size_t length) {
    return Text(view_of(data, length));
}

template <class Text> BasicEntry<Text> convert(const conclave_entry &entry) {
    return {text_of<Text>(entry.name, entry.name_length),
            text_of<Text>(entry.value, entry.value_length),
            entry.version,
            entry.created,
            entry.modified,
            entry.lease};
}

template <class Text> BasicActionResult<Text> convert(const conclave_txn_result &action) {
    bool found = action.status != CONCLAVE_NOT_FOUND;
    return {action.status == CONCLAVE_OK || !found,
            found,
            text_of<Text>(action.value, action.value_length),
            action.version,
            action.revision,
            action.sum};
}

template <class Text> BasicEvent<Text> convert(const conclave_event &event) {
    return {static_cast<What>(event.what),
            text_of<Text>(event.name, event.name_length),
            text_of<Text>(event.value, event.value_length),
            event.revision,
            event.version,
            event.token,
            event.lease};
}

} // namespace detail

/// A borrowed list of views. It has `size()`, `empty()`, `[]`, `begin()` and `end()`.
template <class T, class Record> class ListView {
    /// @cond
  public:
    struct iterator {
        using iterator_category = std::input_iterator_tag;
        using value_type = T;
        using difference_type = std::ptrdiff_t;
        using pointer = void;
        using reference = T;

        T operator*() const { return detail::convert<std::string_view>(*record); }
        iterator &operator++() noexcept { return ++record, *this; }
        iterator operator++(int) noexcept { return {record++}; }
        bool operator==(iterator other) const noexcept { return record == other.record; }
        bool operator!=(iterator other) const noexcept { return record != other.record; }

        const Record *record;
    };

    ListView(const Record *records, std::size_t size) noexcept : records_(records), size_(size) {}
    std::size_t size() const noexcept { return size_; }
    bool empty() const noexcept { return size_ == 0; }
    T operator[](std::size_t index) const { return *iterator{records_ + index}; }
    iterator begin() const noexcept { return {records_}; }
    iterator end() const noexcept { return {records_ + size_}; }

  private:
    const Record *records_;
    std::size_t size_;
    /// @endcond
};

/// A `std::vector` of `T<std::string>`, or a ListView of `T<std::string_view>`.
template <template <class> class T, class Text, class Record>
using List = std::conditional_t<std::is_same_v<Text, std::string>, std::vector<T<Text>>,
                                ListView<T<Text>, Record>>;

/// Keys in the order of their names.
template <class Text> struct BasicPage {
    List<BasicEntry, Text, conclave_entry> entries; ///< The keys.
    /// A watch that starts at `revision + 1` reports every change that the list lacks.
    std::uint64_t revision;
    bool more; ///< Another page may follow. It is never true after keys() and scan().
};

/// The result of a transaction.
template <class Text> struct BasicOutcome {
    bool succeeded;                    ///< All conditions were true.
    std::optional<std::size_t> failed; ///< Otherwise the position of a false one, if it is known.
    std::uint64_t revision;            ///< Of the changes.
    std::uint64_t changed;             ///< The number of keys that have changed.
    /// One for each action that has run.
    List<BasicActionResult, Text, conclave_txn_result> results;
};

/// @name Values that own their texts
/// @{

/// What a blocking call returns, and what the callback of a Client gets.
using Entry = BasicEntry<std::string>;
using Created = BasicCreated<std::string>;
using Leader = BasicLeader<std::string>;
using Decision = BasicDecision<std::string>;
using ActionResult = BasicActionResult<std::string>;
using Event = BasicEvent<std::string>;
using Page = BasicPage<std::string>;
using Outcome = BasicOutcome<std::string>;
/// @}

/// @name Views, for the callbacks of a PolledClient
/// @{

/// Valid until the callback returns.
using EntryView = BasicEntry<std::string_view>;
using CreatedView = BasicCreated<std::string_view>;
using LeaderView = BasicLeader<std::string_view>;
using DecisionView = BasicDecision<std::string_view>;
using ActionResultView = BasicActionResult<std::string_view>;
using EventView = BasicEvent<std::string_view>;
using PageView = BasicPage<std::string_view>;
using OutcomeView = BasicOutcome<std::string_view>;
/// @}

// The type that a call returns selects the fields of the C result that are read.
namespace detail {

template <class T> struct As {};

template <template <class> class T, class Text, class Record>
List<T, Text, Record> list_of(const Record *records, std::size_t count) {
    if constexpr (std::is_same_v<Text, std::string>) {
        std::vector<T<Text>> list;
        list.reserve(count);
        for (std::size_t i = 0; i < count; i++) list.push_back(convert<Text>(records[i]));
        return list;
    } else {
        return {records, count};
    }
}

inline bool read(As<bool>, const conclave_result &) noexcept {
    return true;
}

inline std::int64_t read(As<std::int64_t>, const conclave_result &result) noexcept {
    return result.sum;
}

inline std::uint64_t read(As<std::uint64_t>, const conclave_result &result) noexcept {
    return result.token;
}

inline Written read(As<Written>, const conclave_result &result) noexcept {
    return {result.revision, result.version};
}

inline Committed read(As<Committed>, const conclave_result &result) noexcept {
    return {result.revision, result.count};
}

template <class Text> BasicEntry<Text> read(As<BasicEntry<Text>>, const conclave_result &result) {
    return convert<Text>(result.entries[0]);
}

template <class Text>
BasicCreated<Text> read(As<BasicCreated<Text>>, const conclave_result &result) {
    return {Text(result.name), result.revision, result.version};
}

template <class Text> BasicLeader<Text> read(As<BasicLeader<Text>>, const conclave_result &result) {
    return {text_of<Text>(result.value, result.value_length), result.token, result.lease};
}

template <class Text>
BasicDecision<Text> read(As<BasicDecision<Text>>, const conclave_result &result) {
    return {text_of<Text>(result.value, result.value_length), result.revision, result.ours};
}

template <class Text> BasicPage<Text> read(As<BasicPage<Text>>, const conclave_result &result) {
    return {list_of<BasicEntry, Text>(result.entries, result.listed), result.index,
            result.more != 0};
}

template <class Text>
BasicOutcome<Text> read(As<BasicOutcome<Text>>, const conclave_result &result) {
    std::optional<std::size_t> failed;
    if (!result.succeeded && result.step != CONCLAVE_NO_STEP) failed = result.step;
    return {result.succeeded, failed, result.revision, result.count,
            list_of<BasicActionResult, Text>(result.results, result.listed)};
}

template <class T> bool lacks_part(As<T>, const conclave_result *) noexcept {
    return false;
}
template <class Text>
bool lacks_part(As<BasicOutcome<Text>>, const conclave_result *result) noexcept {
    for (std::size_t i = 0; i < result->listed; i++) {
        if (!convert<std::string_view>(result->results[i]).complete) return true;
    }
    return false;
}

template <class T> std::optional<T> read(As<std::optional<T>>, const conclave_result &result) {
    return read(As<T>{}, result);
}

} // namespace detail
} // namespace Conclave

#endif
