/// @file
/// Errors, and results that are either a value or an error.
#ifndef CONCLAVE_CPP_RESULT_HPP
#define CONCLAVE_CPP_RESULT_HPP

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <optional>
#include <type_traits>
#include <utility>

#include "values.hpp"

/// @cond
#if __has_cpp_attribute(nodiscard) < 201907L
#define CONCLAVE_NODISCARD(text) [[nodiscard]]
#elif defined(__clang__) // with -std=c++17 and -Wpedantic, the text is itself worth a warning
#define CONCLAVE_NODISCARD(text)                                                                   \
    _Pragma("clang diagnostic push") _Pragma("clang diagnostic ignored \"-Wc++20-extensions\"")    \
        [[nodiscard(text)]] _Pragma("clang diagnostic pop")
#else
#define CONCLAVE_NODISCARD(text) [[nodiscard(text)]]
#endif

#define CONCLAVE_TEMPORARY_GUARD                                                                   \
    "this guard ends before your work begins. Keep it in a variable, as in "                       \
    "`if (auto lock = client.try_lock(name))` or `auto lock = client.lock(name).value();`"
#define CONCLAVE_UNUSED_RESULT "test the result, and keep it in a variable if it has a guard"
/// @endcond

/// The C++ client. The name has a capital letter because `conclave` is a struct of the C library.
namespace Conclave {

class Client;
class Leadership;
class Lease;
class Lock;
class PolledClient;
class Subscription;

/// The failures that a program must tell apart.
enum class ErrorKind {
    /// A name, value or option is not allowed. Nothing was changed.
    InvalidArgument = CONCLAVE_FAILURE_INVALID_ARGUMENT,
    /// The time to wait is over, and the lock is not free.
    Busy = CONCLAVE_FAILURE_BUSY,
    /// The lock, leadership or lease is lost, or was released before.
    LockLost = CONCLAVE_FAILURE_LOCK_LOST,
    /// The cluster did not answer in time. Nothing was changed.
    Unavailable = CONCLAVE_FAILURE_UNAVAILABLE,
    /// No final answer came. The change may have happened.
    UnknownOutcome = CONCLAVE_FAILURE_UNKNOWN_OUTCOME,
    /// The key has another revision or version, or a condition of a commit is false.
    Conflict = CONCLAVE_FAILURE_CONFLICT,
    /// Something that the call needs does not exist.
    NotFound = CONCLAVE_FAILURE_NOT_FOUND,
    /// The name is in use as another kind of lock, or the value of a counter is not a number.
    Mismatch = CONCLAVE_FAILURE_MISMATCH,
    /// A table of the cluster, a quota or a limit of the client is full.
    Full = CONCLAVE_FAILURE_FULL,
    /// The cluster no longer has the events that a watch needs.
    Compacted = CONCLAVE_FAILURE_COMPACTED,
    /// The client has no valid credentials, or its roles do not allow this.
    Denied = CONCLAVE_FAILURE_DENIED,
    /// The client is closed. A change that was open may have happened.
    Closed = CONCLAVE_FAILURE_CLOSED,
    /// The call was cancelled. It holds no lock, but a write may still happen.
    Cancelled = CONCLAVE_FAILURE_CANCELLED,
    /// Anything else, such as a refusal by the operating system.
    Other = CONCLAVE_FAILURE_OTHER,
};

/// Why a call has failed. It contains its message, so it allocates nothing and you can keep it.
class Error {
  public:
    /// An error with this status of the C library, and perhaps a sentence that says more.
    explicit Error(conclave_status status, const char *reason = nullptr) noexcept
        : status_(status) {
        conclave_failure_message(status, reason, message_);
    }

    /// What the program should look at.
    ErrorKind kind() const noexcept { return static_cast<ErrorKind>(conclave_failure_of(status_)); }
    /// The name that the C library and the command line use, such as "wait_timeout".
    const char *status() const noexcept { return conclave_status_name(status_); }
    /// What has happened, and what to do.
    const char *message() const noexcept { return message_; }
    /// After a Conflict of a put or an erase: the version of the key, or 0 if it is missing.
    std::uint64_t version() const noexcept { return version_; }
    /// After such a Conflict: the key's last change. After Compacted: the cluster's oldest event.
    std::uint64_t revision() const noexcept { return revision_; }
    /// After a transaction or a commit: the position of the condition that was false, or of the
    /// action that was refused. The conditions count first.
    std::optional<std::size_t> step() const noexcept {
        return step_ == CONCLAVE_NO_STEP ? std::nullopt : std::optional<std::size_t>(step_);
    }

  private:
    friend detail::Access;
    explicit Error(const conclave_completion &failure) noexcept
        : Error(failure.status, failure.result ? failure.result->reason : nullptr) {
        revision_ = failure.result ? failure.result->revision : failure.revision;
        if (failure.result) version_ = failure.result->version;
    }
    Error(const conclave_completion &failure, std::uint32_t step) noexcept : Error(failure) {
        step_ = step;
    }

    conclave_status status_;
    std::uint32_t step_ = CONCLAVE_NO_STEP;
    std::uint64_t version_ = 0, revision_ = 0;
    char message_[CONCLAVE_MESSAGE_BYTES];
};

/// Thrown if you ask a Result for a value that it does not have.
class Exception : public std::exception {
  public:
    /// Copies the error.
    explicit Exception(const Error &error) noexcept : error_(error) {}
    /// What the Result had instead of a value.
    const Error &error() const noexcept { return error_; }
    /// The message of the error.
    const char *what() const noexcept override { return error_.message(); }

  private:
    Error error_;
};

namespace detail {

[[noreturn]] inline void lacks_value(const Error &error) {
#ifdef __cpp_exceptions
    throw Exception(error);
#else
    (void)std::fprintf(stderr, "conclave: a result was used without a test: %s\n", error.message());
    std::abort();
#endif
}

inline const Error &no_error() noexcept {
    static const Error none(CONCLAVE_OK);
    return none;
}

template <class T, class... Types> constexpr bool is_one_of = (std::is_same_v<T, Types> || ...);
template <class T> constexpr bool is_guard = is_one_of<T, Lock, Leadership, Lease, Subscription>;
template <class T> constexpr bool is_client = is_one_of<T, Client, PolledClient>;
template <class T> constexpr bool has_list = is_one_of<T, Page, Outcome>;

// Is `->` on a temporary Result allowed? The messages say what to write instead.
template <class T> constexpr bool outlasts_its_result() {
    static_assert(!is_guard<T>, CONCLAVE_TEMPORARY_GUARD);
    static_assert(!is_client<T>,
                  "this client closes at once, and loses its locks. Keep it in a variable");
    static_assert(!has_list<T>,
                  "this list ends before a loop over it begins. Write `.value().` for `->`");
    return true;
}

} // namespace detail

/// A value or an Error, like `std::expected`. Test it before you use the value.
///
/// If there is no value, value(), `*` and `->` throw an Exception. With `-fno-exceptions`, they
/// print the error and abort.
///
/// The compiler refuses to test a temporary Result whose guard ends at once, and a `->` that
/// reaches into a temporary guard, client or list.
template <class T> class CONCLAVE_NODISCARD(CONCLAVE_UNUSED_RESULT) Result {
  public:
    /// A success.
    Result(T &&value) noexcept : value_(std::move(value)), has_value_(true) {}
    /// A success.
    Result(const T &value) : value_(value), has_value_(true) {}
    /// A failure.
    Result(const Error &error) noexcept : error_(error), has_value_(false) {}

    /// @cond
    Result(Result &&other) noexcept { construct(std::move(other)); }
    Result(const Result &other) { construct(other); }
    Result &operator=(Result other) noexcept {
        destroy();
        construct(std::move(other));
        return *this;
    }
    ~Result() { destroy(); }

    // For temporaries. The general operators have other template parameters, so they need no `&`,
    // which would change the types of programs' pointers to them.
    template <class U = T, std::enable_if_t<detail::is_guard<U>, int> = 0>
    explicit operator bool() &&noexcept {
        static_assert(!detail::is_guard<U>, CONCLAVE_TEMPORARY_GUARD);
        return has_value_;
    }
    template <class U = T, std::enable_if_t<detail::is_guard<U>, int> = 0>
    bool has_value() &&noexcept {
        static_assert(!detail::is_guard<U>, CONCLAVE_TEMPORARY_GUARD);
        return has_value_;
    }
    T *operator->() && {
        static_assert(detail::outlasts_its_result<T>());
        return &value();
    }
    /// @endcond

    /// True if the call has succeeded.
    bool has_value() const noexcept { return has_value_; }
    /// True if the call has succeeded. A `Result<bool>` has no such conversion, because
    /// `if (client.check_token(name, stale))` would be true: ask has_value() and value() instead.
    template <class U = T, class = std::enable_if_t<!std::is_same_v<U, bool>>>
    explicit operator bool() const noexcept {
        return has_value_;
    }
    /// The error. After a success, it has the status "ok" and none of the kinds.
    const Error &error() const noexcept { return has_value_ ? detail::no_error() : error_; }

    /// @name The value
    /// @{

    /// The value. After a failure, it throws or aborts.
    T &value() & { return demand_value(), value_; }
    const T &value() const & { return demand_value(), value_; }
    T value() && { return std::move(value()); }
    T &operator*() & { return value(); }
    const T &operator*() const & { return value(); }
    T operator*() && { return std::move(value()); }
    template <class = void> T *operator->() { return &value(); }
    template <class = void> const T *operator->() const { return &value(); }
    /// @}

  private:
    void demand_value() const {
        if (!has_value_) detail::lacks_value(error_);
    }
    template <class Other> void construct(Other &&other) {
        has_value_ = other.has_value_;
        if (has_value_)
            new (&value_) T(std::forward<Other>(other).value_);
        else
            new (&error_) Error(other.error_);
    }
    void destroy() noexcept {
        if (has_value_) value_.~T();
    }

    union { // std::variant would take much longer to compile
        T value_;
        Error error_;
    };
    bool has_value_;
};

/// A success without a value, or an Error.
template <> class CONCLAVE_NODISCARD(CONCLAVE_UNUSED_RESULT) Result<void> {
  public:
    /// A success.
    Result() noexcept : content_(true) {}
    /// A failure.
    Result(const Error &error) noexcept : content_(error) {}

    /// True if the call has succeeded.
    bool has_value() const noexcept { return content_.has_value(); }
    /// True if the call has succeeded.
    explicit operator bool() const noexcept { return has_value(); }
    /// The error. After a success, it has the status "ok" and none of the kinds.
    const Error &error() const noexcept { return content_.error(); }
    /// After a failure, it throws or aborts as Result::value() does.
    void value() const { (void)content_.value(); }

  private:
    Result<bool> content_;
};

namespace detail {

inline Result<void> result_of(conclave_status status) noexcept {
    if (status == CONCLAVE_OK) return {};
    return Error(status);
}

inline Error error_of(const conclave_completion &failure) noexcept {
    return Access::make<Error>(failure);
}

} // namespace detail
} // namespace Conclave

#endif
