// The core of a PolledClient: its listeners run inside poll() and close().
#ifndef CONCLAVE_CPP_POLLED_CORE_HPP
#define CONCLAVE_CPP_POLLED_CORE_HPP

#include "core.hpp"

namespace Conclave::detail {

// A callback may destroy the client. So whoever calls poll(), close() or await() holds a share.
class PolledCore final : public Core {
  public:
    PolledCore() noexcept : Core(false) {}

    // `raw` may name a DPDK port.
    static Result<std::shared_ptr<Core>> make(const ClientOptions &options,
                                              conclave_agent_options raw) {
        auto core = std::make_shared<PolledCore>();
        raw.context = core.get();
        raw.deliver = [](void *context, const conclave_completion *completion) {
            static_cast<PolledCore *>(context)->deliver(*completion);
        };
        if (auto opened = core->open(options, raw); !opened) return opened.error();
        core->deferred_.reserve(options.callbacks);
        core->due_.reserve(options.callbacks);
        core->steps_.reserve(CONCLAVE_LONG_STEPS_MAX);
        return std::shared_ptr<Core>(std::move(core));
    }

    // The caller has checked may_block().
    conclave_status poll(std::uint32_t wait_ms) noexcept {
        is_inside_ = true;
        if (!deferred_.empty()) {
            deliver_deferred();
            wait_ms = 0;
        }
        conclave_status status = conclave_agent_poll(agent(), wait_ms);
        if (status == CONCLAVE_CLOSED) {
            while (!deferred_.empty()) deliver_deferred();
            drop_listeners();
        }
        is_inside_ = false;
        return status;
    }

    int timeout_ms() const noexcept {
        return deferred_.empty() ? conclave_agent_timeout_ms(agent()) : 0;
    }

    void close() noexcept override {
        bool was_inside = std::exchange(is_inside_, true);
        conclave_agent_close(agent());
        if (!was_inside) (void)poll(0);
    }

    void finish() noexcept override { close(); }
    bool may_block() const noexcept override { return !is_inside_; }
    std::vector<conclave_agent_step> *room_for_steps() noexcept override { return &steps_; }

    void await(sem_t &answered) noexcept override {
        while (sem_trywait(&answered) != 0) (void)poll(UINT32_MAX);
    }

  private:
    void defer(const OwnAnswer &answer) override { deferred_.push_back(answer); }

    // What these callbacks defer waits for the next poll, so that they can't starve the renewals.
    void deliver_deferred() noexcept {
        due_.swap(deferred_);
        for (const OwnAnswer &answer : due_) {
            conclave_result result;
            deliver(answer.completion(result));
        }
        due_.clear();
    }

    bool is_inside_ = false; // a callback may be running
    std::vector<OwnAnswer> deferred_, due_;
    std::vector<conclave_agent_step> steps_;
};

} // namespace Conclave::detail

#endif
