/// @file
/// Times, as the client takes them.
#ifndef CONCLAVE_CPP_DURATION_HPP
#define CONCLAVE_CPP_DURATION_HPP

#include <chrono>
#include <cstdint>

#include "c_library.hpp"

namespace Conclave {

/// Any `std::chrono::duration`, rounded up to milliseconds. A negative one counts as zero. The
/// `max()` of its type, and one that is too long for 63 bits, count as Conclave::forever.
class Duration {
  public:
    /// Converts implicitly, so that you can pass `500ms` or `2s`.
    template <class Rep, class Period>
    constexpr Duration(std::chrono::duration<Rep, Period> time) noexcept
        : ms_(time == time.max()
                  ? CONCLAVE_WAIT_FOREVER
                  : round_up(std::chrono::duration<double, std::milli>(time).count())) {}

    /// The number of milliseconds. `UINT64_MAX` means for ever.
    constexpr std::uint64_t ms() const noexcept { return ms_; }

  private:
    static constexpr std::uint64_t round_up(double ms) noexcept {
        if (ms >= 0x1p63) return CONCLAVE_WAIT_FOREVER;
        if (!(ms > 0)) return 0; // also if it is not a number
        auto whole = static_cast<std::uint64_t>(ms);
        return static_cast<double>(whole) < ms ? whole + 1 : whole;
    }

    std::uint64_t ms_;
};

/// No limit, for a time to wait or to keep a lock.
inline constexpr Duration forever = std::chrono::milliseconds::max();

namespace detail {

inline constexpr char zero_key_ttl[] = "The TTL of a key must be more than zero.";

// For fields in which 0 would select a default, or no limit at all.
constexpr std::uint64_t nonzero_ms(Duration time) noexcept {
    return time.ms() ? time.ms() : 1;
}

constexpr std::uint32_t saturate(std::uint64_t number) noexcept {
    return number < UINT32_MAX ? static_cast<std::uint32_t>(number) : UINT32_MAX;
}

} // namespace detail
} // namespace Conclave

#endif
