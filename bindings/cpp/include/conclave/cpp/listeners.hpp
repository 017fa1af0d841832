// The callbacks of a client, by the item of the agent that they wait for. Items are not reused, so
// a completion that comes too late finds no listener.
#ifndef CONCLAVE_CPP_LISTENERS_HPP
#define CONCLAVE_CPP_LISTENERS_HPP

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

#include "c_library.hpp"

namespace Conclave::detail {

class Core;

// Unlike std::function, this class takes move-only callbacks, and stores larger ones inline.
class Listener {
  public:
    Listener() noexcept : kind_(nullptr) {}
    template <class F> explicit Listener(F function) : Listener() {
        if constexpr (sizeof(F) <= sizeof storage_ && alignof(F) <= alignof(std::max_align_t) &&
                      std::is_nothrow_move_constructible_v<F>) {
            new (storage_) F(std::move(function));
            kind_ = &kind_of<F>;
        } else {
            *this = Listener([boxed = std::make_unique<F>(std::move(function))](
                                 Core &core, const conclave_completion &completion) {
                (*boxed)(core, completion);
            });
        }
    }
    Listener(Listener &&other) noexcept : Listener() { *this = std::move(other); }
    Listener &operator=(Listener &&other) noexcept {
        reset();
        kind_ = std::exchange(other.kind_, nullptr);
        if (kind_) kind_->relocate(other.storage_, storage_);
        return *this;
    }
    ~Listener() { reset(); }

    explicit operator bool() const noexcept { return kind_ != nullptr; }
    void operator()(Core &core, const conclave_completion &completion) {
        kind_->call(storage_, core, completion);
    }
    void reset() noexcept {
        if (kind_) std::exchange(kind_, nullptr)->destroy(storage_);
    }

  private:
    struct Kind {
        void (*call)(void *function, Core &core, const conclave_completion &completion);
        void (*relocate)(void *from, void *to);
        void (*destroy)(void *function);
    };
    template <class F> static F &as(void *storage) noexcept {
        return *std::launder(static_cast<F *>(storage));
    }
    template <class F>
    static constexpr Kind kind_of = {
        [](void *function, Core &core, const conclave_completion &completion) {
            as<F>(function)(core, completion);
        },
        [](void *from, void *to) {
            new (to) F(std::move(as<F>(from)));
            as<F>(from).~F();
        },
        [](void *function) { as<F>(function).~F(); },
    };

    // The program's 64 bytes, and what the client captures beside them.
    alignas(std::max_align_t) unsigned char storage_[80];
    const Kind *kind_;
};

enum class Topic {
    Answer, // the result of a call
    Loss,
    Stream, // the events of a watch, or the news that a lock is wanted
    Inbox,  // the events of a watch that the program reads by itself
    Lease,  // no listener: the slot counts the locks under a lease
};

inline Topic topic_of(const conclave_completion &completion) noexcept {
    if (completion.kind == CONCLAVE_COMPLETION_DONE) return Topic::Answer;
    bool is_loss = completion.kind == CONCLAVE_COMPLETION_GRANT_LOST ||
                   completion.kind == CONCLAVE_COMPLETION_LEASE_LOST;
    return is_loss ? Topic::Loss : Topic::Stream;
}

// The table reuses its nodes, and allocates only for more listeners than it has reserved.
class Listeners {
  public:
    struct Slot {
        Listener listener; // empty while it runs
        bool cancelled = false;
        std::uint32_t locks = 0;
    };

    // Allocates all that `count` calls of add() need.
    void make_room(std::size_t count) {
        if (spare_.size() < count) grow(count);
    }

    // The caller has made room. The item must have no slot for this topic.
    Slot &add(Topic topic, std::uint64_t item, Listener &&listener) noexcept {
        Map::node_type &node = spare_.back();
        node.key() = item;
        Slot &slot = map_of(topic).insert(std::move(node)).position->second;
        spare_.pop_back();
        slot.listener = std::move(listener);
        slot.cancelled = false;
        slot.locks = 0;
        return slot;
    }

    Slot *find(Topic topic, std::uint64_t item) noexcept {
        auto found = map_of(topic).find(item);
        return found == map_of(topic).end() ? nullptr : &found->second;
    }

    // The result is empty if there is none.
    Slot take(Topic topic, std::uint64_t item) noexcept {
        Slot slot;
        if (Map::node_type node = map_of(topic).extract(item)) {
            slot = std::move(node.mapped());
            if (spare_.size() < spare_.capacity()) spare_.push_back(std::move(node));
        }
        return slot;
    }

  private:
    using Map = std::unordered_map<std::uint64_t, Slot>;
    Map &map_of(Topic topic) noexcept { return maps_[static_cast<std::size_t>(topic)]; }

    // Each map gets buckets for all nodes, so that inserting one never allocates.
    void grow(std::size_t spares) {
        std::size_t nodes = spares;
        for (const Map &map : maps_) nodes += map.size();
        for (Map &map : maps_) {
            if (map.bucket_count() <= nodes) map.reserve(nodes + map.bucket_count());
        }
        while (spare_.size() < spares)
            spare_.push_back(maps_[0].extract(maps_[0].try_emplace(0).first));
    }

    std::array<Map, 5> maps_;
    std::vector<Map::node_type> spare_;
};

} // namespace Conclave::detail

#endif
