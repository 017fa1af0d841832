// As much JSON as the driver needs, on jansson. A field that is missing reads as empty or 0.
#ifndef CONCLAVE_TESTS_JSON_HPP
#define CONCLAVE_TESTS_JSON_HPP

#include <jansson.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

class Json {
  public:
    Json() : Json(json_object()) {}
    Json(const Json &other) : Json(json_incref(other.value_)) {}
    Json &operator=(const Json &) = delete;
    ~Json() { json_decref(value_); }

    static Json parse(const std::string &line) {
        return Json(json_loads(line.c_str(), JSON_ALLOW_NUL, nullptr));
    }
    static Json array() { return Json(json_array()); }

    Json operator[](const char *field) const {
        return Json(json_incref(json_object_get(value_, field)));
    }
    bool exists() const { return value_ && !json_is_null(value_); }
    bool flag() const { return json_is_true(value_); }
    std::int64_t integer() const { return json_integer_value(value_); }
    std::uint64_t number() const { return static_cast<std::uint64_t>(integer()); }
    std::string text() const {
        return exists() ? std::string(json_string_value(value_), json_string_length(value_)) : "";
    }
    std::string bytes() const {
        auto value = [](char digit) { return digit <= '9' ? digit - '0' : digit - 'a' + 10; };
        std::string result(json_string_length(value_) / 2, 0);
        const char *hex = json_string_value(value_);
        for (char &byte : result) {
            byte = static_cast<char>(value(hex[0]) << 4 | value(hex[1]));
            hex += 2;
        }
        return result;
    }
    std::vector<Json> elements() const {
        std::vector<Json> all;
        all.reserve(json_array_size(value_));
        for (std::size_t i = 0; i < json_array_size(value_); i++)
            all.push_back(Json(json_incref(json_array_get(value_, i))));
        return all;
    }

    Json &flag(const char *field, bool value) { return set(field, json_boolean(value)); }
    Json &integer(const char *field, std::int64_t value) { return set(field, json_integer(value)); }
    Json &number(const char *field, std::uint64_t value) {
        return integer(field, static_cast<std::int64_t>(value));
    }
    Json &text(const char *field, const char *value) { return set(field, json_string(value)); }
    Json &bytes(const char *field, const std::string &value) {
        std::string hex(2 * value.size(), 0);
        char *digit = hex.data();
        for (char byte : value) {
            *digit++ = "0123456789abcdef"[(byte >> 4) & 15];
            *digit++ = "0123456789abcdef"[byte & 15];
        }
        return text(field, hex.c_str());
    }
    Json &list(const char *field, const Json &all) { return set(field, json_incref(all.value_)); }
    void append(const Json &element) { json_array_append(value_, element.value_); }

    // One call of printf() writes a whole line, even beside other threads.
    void print() const {
        char *line = json_dumps(value_, JSON_COMPACT);
        std::printf("%s\n", line);
        std::fflush(stdout);
        std::free(line);
    }

  private:
    explicit Json(json_t *owned) : value_(owned) {}
    Json &set(const char *field, json_t *owned) {
        json_object_set_new(value_, field, owned);
        return *this;
    }

    json_t *value_;
};

#endif
