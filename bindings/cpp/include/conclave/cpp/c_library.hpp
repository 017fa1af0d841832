// The headers of the C library, and the conversion of its texts.
#ifndef CONCLAVE_CPP_C_LIBRARY_HPP
#define CONCLAVE_CPP_C_LIBRARY_HPP

#include <conclave/agent.h>

#include <string_view>

namespace Conclave::detail {

inline conclave_bytes bytes_of(std::string_view text) noexcept {
    return {text.data(), text.size()};
}

inline std::string_view view_of(const void *data, std::size_t length) noexcept {
    return data ? std::string_view(static_cast<const char *>(data), length) : std::string_view();
}

inline conclave_agent_call call_of(conclave_agent_operation operation, std::string_view name = {},
                                   std::string_view value = {}) noexcept {
    conclave_agent_call call{};
    call.operation = operation;
    call.name = bytes_of(name);
    call.value = bytes_of(value);
    return call;
}

// Lets the parts of the client read what the public classes keep private.
struct Access {
    template <class T, class... Room> static auto raw(const T &object, Room &...room) {
        return object.raw(room...);
    }
    template <class T> static decltype(auto) wanted(const T &options) { return options.wanted(); }
    template <class T> static const char *refusal(const T &options) { return options.refusal(); }
    template <class T, class... Parts> static T make(Parts &&...parts) {
        return T(static_cast<Parts &&>(parts)...);
    }
};

} // namespace Conclave::detail

#endif
